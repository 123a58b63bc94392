"""Workers."""

import asyncio
import json
import sys
import threading

import httpx
import pytest
import sekali
from sekali import Event
from sekali._models import STORED_FIELDS
from sekali._on_threads import OnThreads, run

from fakes import NODES, LosesFirstResponse, ok, problem
from support import PATIENCE_SECONDS, until


def work_once(client, topic, handler, before=lambda: None, **options):
    """Returns the reported errors."""
    stop, errors = threading.Event(), []

    def handle(message):
        before()
        stop.set()
        return handler(message)

    client.work(topic, handle, stop=stop, on_error=lambda error, _: errors.append(error), **options)
    return errors


def dead(nodes, topic):
    response = httpx.get(f"{nodes[0]}/queue/dead", params={"topic": topic}, trust_env=False)
    return [message["reason"] for message in response.json()["messages"]]


def test_handlers_run_together_and_lost_responses_repeat_no_work(nodes, topic):
    together, keys = threading.Barrier(4, timeout=PATIENCE_SECONDS), []

    def handle(message):
        keys.append((message.key, message.deliveries))
        return [None, Event(f"{topic}.done")]

    transport = LosesFirstResponse("/queue/consume", "/queue/ack")
    with sekali.Sekali(nodes, transport=transport) as client:
        client.publish_many(Event(topic) for _ in range(6))

        assert work_once(client, topic, handle, together.wait, concurrency=4, group="g") == []

        ids = {event.event_id for event in client.events(f"{topic}.done")}
    assert [deliveries for _, deliveries in keys] == [1] * 4
    assert ids == {f"g/{key}/1" for key, _ in keys}


def test_a_failing_message_is_retried_until_it_is_dead(client, nodes, topic):
    client.publish(topic)

    def fail(message):
        raise OSError(f"try {message.deliveries} " + "😀" * 300)

    for _ in range(2):
        assert [type(each) for each in work_once(client, topic, fail, max_deliveries=2)] == [
            OSError
        ]
    assert dead(nodes, topic)[0].startswith("OSError: try 2 😀")


@pytest.mark.parametrize("result", [{"a": 1}, Event("a..b"), Event("a", {"x": object()})])
def test_a_result_that_cannot_be_stored_is_dead_at_once(client, nodes, topic, result):
    client.publish(topic)

    [error] = work_once(client, topic, lambda _: result)

    assert error.code == "result_refused"
    assert len(dead(nodes, topic)) == 1


@pytest.mark.parametrize(("seconds", "waits"), [(0, 20_000), (1e-6, 4_000)])
def test_a_wait_whose_timeout_ends_at_once_returns(seconds, waits):
    runtime = OnThreads(False, None)

    assert not any(run(runtime.channel().get(seconds)) for _ in range(waits))


def test_a_conflicting_result_is_reported(client, topic):
    client.publish(topic, event_id="1")

    [error] = work_once(client, topic, lambda _: Event(topic, {"n": 1}, event_id="1"))

    assert error.code == "result_conflict"


def test_a_slow_handler_keeps_its_message(client, nodes, topic):
    client.publish(topic)
    rival = {"topic": topic, "wait_sec": 9}

    def handle(message):
        taken = httpx.post(f"{nodes[0]}/queue/consume", json=rival, timeout=60, trust_env=False)
        assert taken.json()["messages"] == []
        message.lease.check()

    assert work_once(client, topic, handle, visibility_timeout=6) == []


def test_an_ack_whose_response_is_lost_late_is_no_failure(nodes, topic):
    messages = []

    class LosesLate(LosesFirstResponse):
        def handle_request(self, request):
            try:
                return super().handle_request(request)
            except httpx.ReadError:
                until(lambda: messages[0].lease.lost)
                raise

    with sekali.Sekali(nodes, transport=LosesLate("/queue/ack")) as client:
        client.publish(topic)

        assert work_once(client, topic, messages.append, visibility_timeout=3) == []


def test_a_handler_whose_message_another_has_done_is_told(client, nodes, topic):
    client.publish(topic, event_id="1")

    def handle(message):
        httpx.post(f"{nodes[0]}/queue/ack", json={"topic": topic, "id": "1"}, trust_env=False)
        until(lambda: message.lease.lost)
        return Event(f"{topic}.done")

    [error] = work_once(client, topic, handle, visibility_timeout=3)

    assert isinstance(error, sekali.LeaseLost)
    assert list(client.events(f"{topic}.done")) == []


def test_an_exit_in_a_handler_ends_the_worker(client, topic):
    client.publish(topic)

    with pytest.raises(SystemExit):
        client.work(topic, lambda _: sys.exit())


def test_a_process_holds_one_suspect_and_a_refusal_ends_the_worker():
    message = dict.fromkeys([*STORED_FIELDS, "id", "key", "deliveries", "suspect"], 1)
    offers = [ok({"messages": [message], "token": token}) for token in (1, 2)]
    sent = {"groups": [], "consume": [], "ack": [], "nack": []}

    def respond(request):
        name = request.url.path.removeprefix("/queue/")
        sent[name].append(json.loads(request.content))
        if name != "consume":
            return ok({"acked": [1]})
        return offers.pop(0) if offers else problem(403, "forbidden")

    def handle(_):
        until(lambda: sent["nack"])

    with pytest.raises(sekali.AccessDenied):
        client = sekali.Sekali(NODES, transport=httpx.MockTransport(respond))
        client.work("a", handle, concurrency=2)

    assert [each["skip_suspects"] for each in sent["consume"][:2]] == [False, True]
    assert [(each["token"], each["mode"]) for each in sent["nack"]] == [(2, "release")]
    assert [each["token"] for each in sent["ack"]] == [1]


def test_cancelling_an_async_worker_leaves_no_task(nodes, topic):
    async def main():
        began = asyncio.Event()

        async def handle(_):
            began.set()
            await asyncio.Future()

        async with sekali.AsyncSekali(nodes) as client:
            await client.publish(topic)
            worker = asyncio.create_task(client.work(topic, handle, concurrency=2))
            await began.wait()
            worker.cancel()
            with pytest.raises(asyncio.CancelledError):
                await worker
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(main())


def test_finished_work_is_acknowledged_after_an_outage_that_outlasts_the_lease(nodes, topic):
    stop, outage, handled = threading.Event(), threading.Event(), []

    class Link(httpx.HTTPTransport):
        def handle_request(self, request):
            if outage.is_set():
                raise httpx.ConnectError("cut off")
            if handled:
                stop.set()
            return super().handle_request(request)

    def handle(message):
        outage.set()
        handled.append(message)
        # The cluster keeps the message, as it does while it has no leader.
        longer = {"token": message.lease.token, "visibility_timeout_sec": 600}
        httpx.post(f"{nodes[0]}/queue/extend", json=longer, trust_env=False)
        until(lambda: message.lease.lost)
        return Event(f"{topic}.done")

    with sekali.Sekali(nodes, transport=Link(), timeout=3) as client:
        client.publish(topic)
        client.work(
            topic, handle, stop=stop, visibility_timeout=2, on_error=lambda *_: outage.clear()
        )

        assert (len(handled), len(list(client.events(f"{topic}.done")))) == (1, 1)


@pytest.mark.parametrize(
    "kind", [asyncio.CancelledError, type("Odd", (Exception,), {"__str__": 1})]
)
def test_an_odd_exception_fails_its_message_and_not_the_worker(nodes, topic, kind):
    stop = asyncio.Event()

    async def handle(_):
        stop.set()
        raise kind

    async def main():
        async with sekali.AsyncSekali(nodes) as client:
            await client.publish(topic)
            await client.work(topic, handle, stop=stop, max_deliveries=1)

    asyncio.run(main())
    assert len(dead(nodes, topic)) == 1
