"""A worker to be killed. Its results have random ids, so deduplication cannot hide a second one."""

import asyncio
import os
import signal
import sys
import uuid

import sekali

flavour, topic = sys.argv[1:]
options = {"concurrency": 8, "visibility_timeout": 3, "retry_seconds": [1]}


def handle(message):
    if message.payload["kills"] and message.deliveries == 1:
        os.kill(os.getpid(), signal.SIGKILL)
    return sekali.Event(f"{topic}.done", message.payload, event_id=str(uuid.uuid4()))


async def handle_async(message):
    return handle(message)


if flavour == "threads":
    sekali.Sekali().work(topic, handle, **options)
else:
    asyncio.run(sekali.AsyncSekali().work(topic, handle_async, **options))
