"""Scheduling and steering, and what a handler can say. Most tests run on both clients."""

import asyncio
import inspect
import socket
import threading
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal

import anyio
import httpx
import pytest
import sekali
from sekali import Event, GiveUp, Message, RetryLater, Steered
from sekali._failures import how_back

from fakes import NODES, LosesFirstResponse, ok
from support import PATIENCE_SECONDS


@pytest.fixture(params=["threads", "asyncio"])
def call(request, nodes):
    """Runs a function of a client, and returns its result or its items."""

    def blocking(use):
        with sekali.Sekali(nodes) as client:
            result = use(client)
            return list(result) if inspect.isgenerator(result) else result

    async def awaiting(use):
        async with sekali.AsyncSekali(nodes) as client:
            result = use(client)
            return [each async for each in result] if inspect.isasyncgen(result) else await result

    return blocking if request.param == "threads" else lambda use: asyncio.run(awaiting(use))


def work(call, topic, handler, count=1, **options):
    """Returns the messages and the reported errors."""
    stop = threading.Event()
    got = []
    errors = []

    def handle(message):
        got.append(message)
        if len(got) == count:
            stop.set()
        return handler(message)

    options = {"stop": stop, "on_error": lambda error, _: errors.append(error)} | options
    call(lambda client: client.work(topic, handle, **options))
    return got, errors


def raising(error):
    def handle(_):
        raise error

    return handle


def test_a_copy_keeps_what_the_key_is_made_of(call, topic):
    call(lambda own: own.publish(topic, event_id="a"))
    [stored] = call(lambda own: own.events(topic))
    copy = Event(topic, event_id="b", timestamp=stored.timestamp, key_from=stored.key_from)

    call(lambda own: own.publish_many([copy]))

    assert [each.key_from for each in call(lambda own: own.events(topic))] == ["content"] * 2


def test_an_event_and_its_result_wait_for_their_times(call, client, topic):
    due = datetime.now(timezone(timedelta(hours=7))) + timedelta(seconds=2)
    call(lambda own: own.publish(topic, event_id="a", run_at=due))

    [message], _ = work(call, topic, lambda _: Event(topic, event_id="b", delay_sec=timedelta(3)))

    assert datetime.now(UTC) >= due
    assert message.run_at == client.get(topic, "a").run_at is not None
    [status] = call(lambda own: own.queue.states(topic, "b"))
    assert status.state == "scheduled"
    assert (datetime.fromisoformat(status.due_at.replace("Z", "+00:00")) - due).days == 3


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("run_at", datetime(2030, 1, 1)),
        ("run_at", timedelta(1)),
        ("run_at", 17),
        ("delay_sec", timedelta(-1)),
        ("delay_sec", float("nan")),
    ],
)
def test_a_bad_time_is_refused_by_its_name(client, topic, field, value):
    with pytest.raises(sekali.InvalidRequest, match=field) as refusal:
        client.publish(topic, **{field: value})
    assert refusal.value.facts["field"] == field


def test_a_group_is_steered_and_listed(call, client, topic):
    def group(name, *arguments, **options):
        return call(lambda own: getattr(own.queue.group(topic), name)(*arguments, **options))

    for name in ("pause", "redrive"):
        with pytest.raises(sekali.SekaliError, match="group_not_found"):
            group(name)
    group("set_up")
    stored = client.publish_many(Event(topic, event_id=str(n), delay_sec=900) for n in range(1_200))
    group("pause")
    group("set_rate", 5, timedelta(minutes=1))

    assert group("discard", positions=(each.position for each in stored[150:])) == Steered(1_050)
    assert group("redrive", "scheduled", positions=[]) == Steered(0)
    with pytest.raises(TypeError, match="event_id"):
        group("redrive", "scheduled", event_id=None)
    assert group("redrive", "scheduled", event_id="0") == Steered(1)
    assert [int(each.event_id) for each in group("messages", "scheduled")] == list(range(1, 150))
    assert group("info")[0].paused
    group("resume")
    work(call, topic, raising(GiveUp("no customer 17")), max_deliveries=5)
    assert group("reasons").reasons == [sekali.Reason("no customer <*>", 1, "no customer 17")]
    assert group("info")[0].rate == {"count": 5, "seconds": 60}


def test_a_group_with_unfinished_jobs_is_removed_only_by_force(call, client, topic):
    client.queue.group(topic).set_up()
    client.publish(topic, delay_sec=3_600)

    with pytest.raises(sekali.InvalidRequest, match=r"unfinished jobs \(1 scheduled\)"):
        call(lambda each: each.queue.group(topic).remove())
    [removed] = call(lambda each: each.queue.group(topic).remove(force=True))

    assert (removed.scheduled, client.queue.groups(topic)) == (1, [])
    with pytest.raises(sekali.SekaliError, match="does not exist"):
        call(lambda each: each.queue.group(topic).remove())


def test_a_removal_without_a_response_is_fenced_and_in_doubt(client, nodes, topic):
    sessions = []

    class LosesRemovals(httpx.HTTPTransport):
        def handle_request(self, request):
            if request.method != "DELETE":
                return super().handle_request(request)
            sessions.append(request.url.params["session"])
            raise httpx.ReadTimeout("no response")

    client.queue.group(topic).set_up()
    # The read before the removal has the same deadline, and needs the real nodes.
    lossy = sekali.Sekali(nodes, transport=LosesRemovals(), timeout=5)
    with lossy, pytest.raises(sekali.OutcomeUnknown):
        lossy.queue.group(topic).remove()

    assert len(set(sessions)) == len(sessions) > 1


def test_a_redrive_that_stops_early_says_so_and_sends_no_later_positions():
    transport = httpx.MockTransport(lambda _: ok({"redriven": 7, "stopped_early": True}))

    with sekali.Sekali(NODES[:1], transport=transport) as client:
        steered = client.queue.group("jobs").redrive(positions=range(1, 1_500))

    assert steered == Steered(7, stopped_early=True)


def test_a_discard_and_a_replay_survive_lost_responses(nodes, topic):
    with sekali.Sekali(
        nodes, transport=LosesFirstResponse("/queue/discard", "/queue/replay")
    ) as client:
        client.publish(topic, event_id="a")
        group = client.queue.group(topic)
        group.set_up()

        assert group.discard(event_id="a") == Steered(0, maybe_more=True)
        assert group.replay("fix", event_id="a") == Steered(0, maybe_more=True)
        assert [each.replay for each in group.messages("waiting")] == ["fix"]


def test_a_replay_stores_its_correction_only_with_new_results(call, client, topic):
    client.publish(topic, event_id="a")
    name = "g" * 218

    def errors():
        return work(call, topic, lambda got: Event(f"{topic}.out", {"by": got.replay}), group=name)[
            1
        ]

    assert errors() == []
    client.queue.group(topic, name).replay("plain", event_id="a")
    assert "new_results" in str(errors()[0])
    client.queue.group(topic, name).replay("fix", event_id="a", new_results=True)
    assert errors() == []
    results = client.events(f"{topic}.out", consistency="linearizable")
    assert [each.event_id.split("/")[2] for each in results] == ["0", "0@fix"]


def test_retry_later_counts_no_failure(call, client, topic):
    client.publish(topic)

    got, errors = work(call, topic, raising(RetryLater(0)), count=2, max_deliveries=1)

    assert [each.deliveries for each in got] == [1, 1]
    assert errors == []
    assert [RetryLater(wait).seconds for wait in (-1, 1.2, timedelta(2))] == [1, 2, 43_200]


def test_max_seconds_fails_a_hung_handler_and_the_worker_goes_on(call, client, topic):
    client.publish_many(Event(topic, event_id=name) for name in ("hung", "quick"))
    next_began = threading.Event()

    def handle(message):
        if message.event_id == "quick":
            next_began.set()
        elif threading.current_thread() is threading.main_thread():
            return asyncio.Future()
        next_began.wait(PATIENCE_SECONDS)
        return Event(f"{topic}.out", event_id=message.event_id)

    got, _ = work(call, topic, handle, count=2, max_seconds=2, max_deliveries=1)

    with pytest.raises(sekali.LeaseLost, match="max_seconds"):
        got[0].lease.check()
    assert client.queue.states(topic, "hung")[0].reason == "TimeoutError: not done after 2 s"
    assert [each.event_id for each in client.events(f"{topic}.out")] == ["quick"]


def test_too_many_hung_threads_end_the_worker(client, topic):
    client.publish_many(Event(topic) for _ in range(200))
    end = threading.Event()

    with pytest.raises(RuntimeError, match="still run"):
        client.work(topic, lambda _: end.wait(), concurrency=20, max_seconds=0.01)
    end.set()


@pytest.mark.parametrize("settings", [{}, {"start": "now"}])
def test_a_busy_worker_ends_when_its_group_is_removed(client, nodes, topic, settings):
    client.publish(topic, event_id="old")
    client.queue.group(topic).set_up(start="now")
    client.publish(topic, event_id="new")

    def remove(_):
        httpx.delete(f"{nodes[0]}/queue/groups", params={"topic": topic}, trust_env=False)

    with pytest.raises(sekali.SekaliError, match="group_not_found"):
        work(lambda use: use(client), topic, remove, count=2, **settings)
    assert client.queue.groups(topic) == []


def test_a_failure_is_logged_with_its_names_and_traceback(call, client, topic, caplog):
    client.publish(f"{topic}.paid", event_id="evt_%d")

    work(call, f"{topic}.*", raising(KeyError("vat")), group="mail", on_error=None)

    assert f"message evt_%d of {topic}.paid, group mail" in caplog.text
    assert "Traceback" in caplog.text
    assert caplog.records[0].event_id == "evt_%d"


def test_a_reason_has_the_root_cause():
    async def fetch(port):
        async with httpx.AsyncClient(trust_env=False) as http, anyio.create_task_group() as tasks:
            tasks.start_soon(http.get, f"http://127.0.0.1:{port}")

    with socket.socket() as closed, pytest.raises(Exception, match="TaskGroup") as failure:
        closed.bind(("127.0.0.1", 0))
        asyncio.run(fetch(closed.getsockname()[1]))
    wordy = ValueError("é" * 500)
    wordy.__cause__ = failure.value

    for error in (failure.value, wordy):
        assert "caused by ConnectionRefusedError" in how_back(error)["reason"]
        assert len(how_back(error)["reason"].encode()) <= 200


@pytest.mark.parametrize("max_seconds", [None, 600])
def test_a_cancelled_worker_releases_its_message(client, nodes, topic, max_seconds):
    client.publish(topic, event_id="a")

    async def main():
        async def handle(_):
            scope.cancel()
            await asyncio.Future()

        async with sekali.AsyncSekali(nodes) as own:
            with anyio.CancelScope() as scope:
                await own.work(topic, handle, visibility_timeout=900, max_seconds=max_seconds)

    asyncio.run(main())
    assert [(each.state, each.failures) for each in client.queue.states(topic, "a")] == [
        ("waiting", 0)
    ]


def test_a_handler_is_tested_without_a_cluster():
    def invoice(message):
        message.lease.check()
        return Event("invoices", {"amount": message.payload["amount"]})

    assert invoice(Message.of({"amount": Decimal("1.50")})) == Event("invoices", {"amount": "1.50"})
    assert Message.of({}, deliveries=3) == Message.of({}, deliveries=3) != Message.of({})
    assert Message.of({"n": 1}).key != Message.of({"n": 2}).key
    assert Event("a") != Event("a", event_id="1") != Event("a", event_id="2")
    assert Event("a") != Event("a", delay_sec=1)


def test_a_worker_makes_its_group_fair(call, client, topic):
    client.publish_many(Event(topic, source=source) for source in "aaab")
    group = client.queue.group(topic)

    got, _ = work(call, topic, lambda _: None, count=4, fair=True)

    assert [each.source for each in got] == list("abaa")
    group.set_up(fair=None, max_deliveries=3)
    assert group.info()[0].fair
    call(lambda own: own.queue.group(topic).set_up(fair=False))
    assert not group.info()[0].fair


def test_the_jobs_of_one_source_are_counted_listed_and_discarded(call, client, topic):
    client.publish(topic, source="big")
    work(call, topic, raising(GiveUp("no")))
    client.publish_many(Event(topic, source=source) for source in ["big", "big", "small", ""])
    client.publish(topic, source="big", delay_sec=3_600)
    group = client.queue.group(topic)

    def discard(**which):
        return call(lambda own: own.queue.group(topic).discard(**which)).count

    assert call(lambda own: own.queue.group(topic).sources(limit=1)) == sekali.Sources(
        [sekali.Source("big", waiting=2, held=0, retrying=0)], others=2, uncounted=0
    )
    assert len(call(lambda own: own.queue.group(topic).messages("waiting", source=""))) == 1
    for unclear in ({}, {"state": "waiting"}, {"source": 7}, {"source": "big", "event_id": "a"}):
        with pytest.raises(TypeError, match="source"):
            discard(**{"source": None} | unclear)
    assert discard(source="big") == 3
    assert discard(source="big", state="dead") == 1
    assert [each.source for each in group.sources().sources] == ["small", ""]


def test_a_discard_leaves_other_states_alone_and_is_listed(call, client, topic):
    client.queue.group(topic).set_up()
    client.publish(topic, event_id="a")

    def discard(state):
        return call(lambda own: own.queue.group(topic).discard(event_id="a", state=state)).count

    def listed(discarded):
        found = call(lambda own: own.queue.group(topic).messages("done", discarded=discarded))
        return [(each.event_id, each.discarded) for each in found]

    for wrong in ("held", []):
        with pytest.raises(ValueError, match="state must be"):
            discard(wrong)
    assert [discard("dead"), discard(["dead", "waiting"])] == [0, 1]
    assert (listed(True), listed(False)) == ([("a", True)], [])
    assert client.queue.group(topic).info()[0].discarded == 1


def test_a_discard_of_a_source_gets_ahead_of_busy_workers(client, nodes, topic):
    class TakesBeforeEachDiscard(httpx.HTTPTransport):
        def handle_request(self, request):
            if request.url.path == "/queue/discard":
                wanted = {"topic": topic, "max": 5, "visibility_timeout_sec": 3_600}
                httpx.post(f"{nodes[0]}/queue/consume", json=wanted, trust_env=False)
            return super().handle_request(request)

    client.queue.group(topic).set_up(fair=True)
    client.publish_many(Event(topic, source="big") for _ in range(1_500))

    with sekali.Sekali(nodes, transport=TakesBeforeEachDiscard()) as own:
        count = own.queue.group(topic).discard(source="big").count

    [info] = client.queue.group(topic).info()
    assert (info.waiting, info.held) == (0, 1_500 - count)
    assert 0 < info.held < 200
