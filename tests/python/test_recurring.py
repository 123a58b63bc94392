"""Recurring jobs: the table that TypeScript runs too, and both runtimes against real nodes."""

import asyncio
import json
import threading
import time
from datetime import UTC, datetime, timedelta

import httpx
import pytest
import sekali
from sekali._recurring_plan import Checkpoint, Plan, Progress, plan_of
from sekali._schedule import Schedule

from fakes import NODES, problem
from support import ROOT, until

CASES = json.loads((ROOT / "tests/client/schedule-cases.json").read_text())
PLANS = CASES["plans"]
HOURLY = "0 * * * *"


def seconds(text):
    return int(datetime.fromisoformat(text).timestamp())


def iso(at):
    return datetime.fromtimestamp(at, UTC).isoformat(timespec="milliseconds")[:-6] + "Z"


@pytest.mark.parametrize("case", CASES["runs"], ids=lambda case: case["name"])
def test_the_runs_of_a_schedule(case):
    runs = Schedule(case["cron"], case["zone"]).runs(seconds(case["after"]), seconds(case["until"]))

    assert list(runs) == [seconds(run) for run in case["runs"]]


@pytest.mark.parametrize(("cron", "zone"), CASES["refused"])
def test_a_wrong_schedule_is_refused(cron, zone):
    with pytest.raises(ValueError, match=r"^cron |is no time zone"):
        Schedule(cron, zone)


@pytest.mark.parametrize("case", PLANS["cases"], ids=lambda case: case["name"])
def test_the_plan_of_a_round(case):
    def times(*texts):
        return [seconds(f"{PLANS['day']}T{text}Z") for text in texts]

    plan = plan_of(
        Schedule(PLANS["cron"], "UTC"),
        PLANS["catchUpSeconds"],
        Progress(*times(*case["own"])),
        case["isFirst"],
        case.get("isUnsaved", False),
        case["shared"] and Checkpoint(*times(*case["shared"])),
        *times(case["now"]),
    )

    missed = case["missed"] and tuple(times(*case["missed"]))
    progress = Progress(*times(*case["progress"]))
    assert plan == Plan(missed, times(*case["runs"]), progress, case["needsCheckpoint"])


@pytest.fixture
def hour():
    return int(time.time()) // 3_600 * 3_600


@pytest.fixture
def other(nodes):
    with sekali.Sekali(nodes) as client:
        yield client


def stored(client, topic):
    return list(client.events(topic, consistency="linearizable"))


def test_a_task_catches_up_where_a_thread_has_stopped(client, nodes, topic, hour, caplog):
    checkpoints = f"sekali-recurring.{topic}.tick"
    with sekali.Sekali(nodes) as earlier:
        earlier._runtime.wall = lambda: hour - 200 * 3_600
        earlier.topic(topic).recur("tick", {}, cron=HOURLY)
        [first] = until(lambda: stored(client, checkpoints))

    async def restart():
        async with sekali.AsyncSekali(nodes) as later:
            later._runtime.wall = lambda: hour
            window = timedelta(hours=150)
            later.topic(topic).recur("tick", {"a": 1}, cron=HOURLY, catch_up_seconds=window)
            await asyncio.to_thread(until, lambda: len(stored(client, checkpoints)) == 3)
        await asyncio.sleep(0)
        return asyncio.all_tasks() - {asyncio.current_task()}

    assert asyncio.run(restart()) == set()
    start = iso(hour - 200 * 3_600)
    assert first.payload == {"cron": HOURLY, "time_zone": "UTC", "since": start, "until": start}
    times = [iso(hour - ago * 3_600) for ago in range(149, -1, -1)]
    runs = [(run.event_id, run.run_at, run.payload) for run in stored(client, topic)]
    assert runs == [(f"tick/{at}", at, {"a": 1}) for at in times]
    missed = f"from {iso(hour - 199 * 3_600)} to {iso(hour - 150 * 3_600)}"
    assert caplog.messages == [f"the recurring job tick of {topic} has missed its runs {missed}"]


def test_two_threads_store_a_run_once_when_it_is_due_and_then_stop(client, other, topic, hour):
    now = hour - 0.01
    client._runtime.wall = other._runtime.wall = lambda: now
    before = set(threading.enumerate())
    both = [each.topic(topic).recur("tick", {}, cron=HOURLY) for each in (client, other)]
    threads = set(threading.enumerate()) - before
    until(lambda: stored(client, f"sekali-recurring.{topic}.tick"))
    assert stored(client, topic) == []

    now = hour
    until(lambda: stored(client, topic))
    for recurring in both:
        recurring.stop()

    until(lambda: not any(thread.is_alive() for thread in threads))
    assert [run.event_id for run in stored(client, topic)] == [f"tick/{iso(hour)}"]


def test_a_client_runs_a_name_once_until_it_is_stopped():
    transport = httpx.MockTransport(lambda _: problem(403, "forbidden"))
    client = sekali.Sekali(NODES[:1], transport=transport)

    def recur(topic, tenant):
        return client.topic(topic).recur("a", {"tenant": tenant}, cron=HOURLY)

    with client:
        first = recur("orders", 1)
        recur("users", 1)
        with pytest.raises(ValueError, match="the recurring job a of orders already runs"):
            recur("orders", 2)
        first.stop()
        recur("orders", 2)
        first.stop()
        with pytest.raises(ValueError, match="already runs"):
            recur("orders", 3)
    with client:
        recur("orders", 3)


def test_a_run_that_is_stored_with_another_payload_is_reported(client, topic, hour, caplog):
    now = hour - 0.01
    client._runtime.wall = lambda: now
    client.publish(topic, {"tenant": "a"}, event_id=f"tick/{iso(hour)}")
    client.topic(topic).recur("tick", {"tenant": "b"}, cron=HOURLY)

    now = hour

    until(lambda: f"tick of {topic} has lost its run tick/{iso(hour)} to" in caplog.text)


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_the_runs_go_on_without_a_right_for_checkpoints(client, nodes, topic, hour, caplog, method):
    class Forbidding(httpx.HTTPTransport):
        def handle_request(self, request):
            text = request.url.query + request.read()
            if request.method == method and b"sekali-recurring" in text:
                return problem(403, "forbidden")
            return super().handle_request(request)

    now = hour - 120 * 60 - 0.01
    client._runtime.wall = lambda: now
    earlier = client.topic(topic).recur("tick", {}, cron="* * * * *")
    until(lambda: stored(client, f"sekali-recurring.{topic}.tick"))
    earlier.stop()

    with sekali.Sekali(nodes, transport=Forbidding()) as limited:
        limited._runtime.wall = lambda: now
        limited.topic(topic).recur("tick", {}, cron="* * * * *")
        now = hour
        until(lambda: len(stored(client, topic)) == 121)

    [warning] = caplog.messages
    assert warning.endswith(f"needs the rights publish and read for sekali-recurring.{topic}.*")


def test_a_missing_right_for_the_runs_is_reported(caplog, hour):
    transport = httpx.MockTransport(lambda _: problem(403, "forbidden"))
    now = hour - 0.01

    with sekali.Sekali(NODES[:1], transport=transport) as client:
        client._runtime.wall = lambda: now
        client.topic("reports").recur("tick", {}, cron=HOURLY)
        now = hour

        until(lambda: "tick of reports cannot publish, and keeps trying: forbidden" in caplog.text)


def test_an_async_client_without_a_loop_names_the_lifespan():
    transport = httpx.MockTransport(lambda _: problem(403, "forbidden"))
    client = sekali.AsyncSekali(NODES[:1], transport=transport)

    async def lifespan():
        async with client:
            client.topic("reports").recur("tick", {}, cron=HOURLY)

    with pytest.raises(RuntimeError, match="call it in your application's lifespan"):
        client.topic("reports").recur("tick", {}, cron=HOURLY)
    asyncio.run(lifespan())


@pytest.mark.parametrize(
    ("topic", "name", "options", "text"),
    [
        ("reports", "a.b", {}, "the name a.b must have"),
        ("reports", "a", {"catch_up_seconds": 0}, "at least 60"),
        ("reports.*", "a", {}, "is a pattern"),
        ("r" * 250, "a", {}, "checkpoints"),
    ],
)
def test_a_mistake_is_found_in_the_call(topic, name, options, text):
    with sekali.Sekali(NODES) as client, pytest.raises(ValueError, match=text):
        client.topic(topic).recur(name, {}, cron=HOURLY, **options)
