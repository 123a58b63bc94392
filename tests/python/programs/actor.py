"""A worker for test_workers.py. Each payload says what its handler does, as in actor.ts."""

import asyncio
import contextvars
import importlib
import json
import os
import signal
import sys
import threading
import time
from contextlib import suppress

import pydantic
import sekali
from sekali._on_threads import run

options = json.loads(sys.argv[1])
is_async = sys.argv[2] == "asyncio"
topic = options.pop("topic")
tenant = contextvars.ContextVar("tenant", default=None)
del sys.modules["sekali._failures"]
copy = importlib.import_module("sekali._failures")


class Order(pydantic.BaseModel):
    amount: int
    email: str


def say(*words):
    os.write(1, f"{json.dumps(words)}\n".encode())


async def sleep(seconds):
    await asyncio.sleep(seconds) if is_async else time.sleep(seconds)


async def throw(error):
    raise error


async def together(error):
    if not is_async:
        return asyncio.run(in_task_group(error))
    await in_task_group(error)


async def in_task_group(error):
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(throw(error))
        tasks.create_task(asyncio.sleep(600))


async def until_signal(message):
    while True:
        message.lease.check()
        await sleep(0.05)


async def act(message):
    say("began", message.event_id)
    payload = message.payload
    match payload["act"]:
        case "block":
            time.sleep(payload["seconds"])
        case "sleep":
            await sleep(payload["seconds"])
        case "hang":
            with suppress(asyncio.CancelledError):
                await sleep(1e6)
            await sleep(1e6)
        case "fail":
            raise OSError("no paper")
        case "throw no error":
            raise BaseException
        case "throw the unprintable":
            raise type("Odd", (Exception,), {"__str__": 1, "__repr__": 1})
        case "give up from a copy":
            raise copy.GiveUp("gone")
        case "retry later from a copy":
            raise copy.RetryLater(600)
        case "give up together":
            await together(sekali.GiveUp("gone"))
        case "retry later together":
            await together(sekali.RetryLater(600))
        case "give up as a cause":
            raise OSError("wrapped") from sekali.GiveUp("gone")
        case "return at the signal":
            with suppress(sekali.LeaseLost, asyncio.CancelledError):
                await until_signal(message)
        case "throw at the signal":
            await until_signal(message)
        case "leave a tenant":
            say("found", tenant.get())
            tenant.set("acme")
        case "log":
            await sleep(0.01)
            job = sekali.current_job()
            say("job", job.event_id, job.topic, job.group)
        case "publish a promise":
            await client.publish(topic, {"user": {"name": sleep(0)}})
        case "publish a set":
            await client.publish(topic, {"user": {"roles": {1}}})
        case "validate":
            Order.model_validate(payload)
        case "give up the invalid":
            try:
                Order.model_validate(payload)
            except pydantic.ValidationError as error:
                raise sekali.GiveUp(error) from None


def adapted(function):
    return function if is_async else lambda *arguments: run(function(*arguments))


callbacks = {
    "throw": lambda *_: 1 / 0,
    "reject": adapted(lambda *_: throw(BaseException())),
    "hang": adapted(lambda *_: sleep(1e6)),
}
options["on_error"] = callbacks.get(options.get("on_error"))
stop = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stop.set())
client = sekali.AsyncSekali() if is_async else sekali.Sekali()
working = client.work(topic, adapted(act), stop=stop, **options)
if is_async:
    asyncio.run(working)
