"""Erasure, retention, `seen`, `topics` and `count`, in one cluster and in two shards."""

import asyncio
import time
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta

import httpx
import pytest
import sekali
from sekali import Event, Rule
from sekali._counts import Total
from sekali._on_threads import run
from sekali._retention import AsyncRetention

from fakes import NODES, World, ok, problem
from support import example, real_cluster, until

DAY = 86_400
START = datetime(2026, 1, 1, tzinfo=UTC)


@pytest.fixture(scope="module", params=[[{}], [{"SHARD": "0/2"}, {"SHARD": "1/2"}]], ids=len)
def nodes(request, tmp_path_factory):
    with ExitStack() as stack:
        places = {"SHARD_PLACES": "left:0,right:1"} if len(request.param) > 1 else {}
        clusters = [
            real_cluster(tmp_path_factory.mktemp("own"), 1, **places, **env)
            for env in request.param
        ]
        yield [stack.enter_context(each)("heal") for each in clusters]


def test_seen_keeps_the_order_of_more_ids_than_a_request_takes(client, topic):
    events = [Event(f"{('left', 'right')[n % 2]}.{topic}") for n in range(2_100)]
    positions = [each.position for each in client.publish_many(events)]
    ids = [(each.topic, each.event_id) for each in events]

    assert client.seen([("left.none", "1"), *ids]) == [None, *positions]
    assert client.seen([]) == []


def test_topics_come_in_the_order_of_their_names_in_both_clients(client, nodes, topic):
    names = [f"{side}.{topic}.{n:04}" for side in ("left", "right") for n in range(1_001)]
    client.publish_many(map(Event, [*reversed(names), names[0]]))

    async def read():
        async with sekali.AsyncSekali(nodes) as own:
            return [each async for each in own.topics(consistency="linearizable")]

    found = list(client.topics())
    assert [each.topic for each in found if topic in each.topic] == names
    assert [each.events for each in found if topic in each.topic][:2] == [2, 1]
    assert asyncio.run(read()) == found


def test_forget_erases_only_the_named_events_whose_ids_stay(client, topic):
    left, right = f"left.{topic}", f"right.{topic}"
    one, two, _ = client.publish_many(
        Event(name, event_id=each) for name, each in ((right, "1"), (left, "2"), (left, "3"))
    )

    erased = client.retention.forget([(right, "1"), (left, "none"), client.get(left, "2")])

    assert erased == [one.position, None, two.position]
    assert [each.event_id for name in (left, right) for each in client.events(name)] == ["3"]
    assert client.publish(right, event_id="1").outcome == "duplicate"
    assert client.retention.forget([]) == []


def test_a_pattern_is_previewed_erased_and_purged(client, topic):
    left, right, below = f"left.{topic}", f"right.{topic}", f"left.{topic}.below"
    client.publish_many(map(Event, [left, left, right, below]))

    preview = client.retention.preview_forget(f"*.{topic}")
    client.retention.forget_topic(f"*.{topic}")

    assert (preview.topics, preview.below) == ({left: 2, right: 1}, {below: 1})
    assert [len(list(client.events(each))) for each in (left, right, below)] == [0, 0, 1]
    first = client.retention.purge_progress()
    later = lambda: client.retention.purge_progress(first)  # noqa: E731
    until(lambda: all(set(each.states.values()) == {"done"} for each in later()))
    assert [each.index for each in later()] == [each.index for each in first]


def test_rules_are_tried_set_changed_and_sent_back(client, nodes):
    retention, shards = client.retention, len(nodes)
    wide = Rule("*.old", max_age_sec=DAY, exceptions=["left.old"])
    rules = [Rule("right.logs", max_bytes=2**30), wide]

    tried = retention.set_rules(rules, dry_run=True)
    assert {each.would_forget["events"] for each in tried} == {0}
    assert retention.rules() == []

    retention.set_rules(rules)
    [changed] = retention.change_rule("right.logs", max_age_sec=DAY, max_bytes=None)
    assert (changed.shard, changed.before.max_bytes) == (shards - 1, 2**30)
    assert (changed.after.max_age_sec, changed.after.max_bytes) == (DAY, None)

    retention.set_rules(retention.rules())
    removed = retention.change_rule("*.old", remove=True)
    assert [(each.before.exceptions, each.after) for each in removed] == [
        (["left.old"], None)
    ] * shards
    assert [each.topic for each in retention.rules()] == ["right.logs"]
    assert retention.set_rules([]) == []


def test_the_ages_of_a_rule_may_be_timedeltas(client):
    day, retention = timedelta(days=1), client.retention

    [rule] = retention.set_rules(
        [Rule("right.a", max_age_sec=day, max_id_age_sec=2 * day)], dry_run=True
    )
    [changed] = retention.change_rule(
        "right.a", max_age_sec=day, max_id_age_sec=2 * day, dry_run=True
    )

    for each in (rule, changed.after):
        assert (each.max_age_sec, each.max_id_age_sec) == (DAY, 2 * DAY)


def test_count_adds_up_shards_and_intervals(client, topic):
    client.publish_many(
        Event(
            f"{('left', 'right')[n % 2]}.{topic}",
            {"path": f"/orders/{n}", "level": "error"} | ({"ms": n} if n else {}),
            timestamp=START + timedelta(hours=n // 101),
        )
        for n in range(202)
    )
    pattern, hours = f"*.{topic}", {"since": START, "until": START + timedelta(hours=3)}

    [group] = client.count(pattern, by="path", mask=True, of="ms", step=3_600, **hours).groups

    assert (group.value, group.count, group.without_number) == ("/orders/<*>", 202, 1)
    assert (group.sum, group.min, group.max) == (sum(range(202)), 1, 201)
    assert (group.p50, group.p95) == pytest.approx((101, 191), rel=0.01)
    assert [(each.count, each.max) for each in group.intervals] == [
        (101, 100),
        (101, 201),
        (0, None),
    ]
    assert client.count(pattern, q="ms:>=200").count == 2
    levels = client.count(pattern, by="level", since=START).groups
    assert [(each.value, each.count) for each in levels] == [("error", 202)]
    assert client.count(f"left.none{topic}") == sekali.Counts(0, [], None)


def test_a_pattern_is_new_if_the_preceding_period_lacks_it(client, topic):
    hours = {"gone 1": -3, "known 1": -1, "known 2": 1, "gone 2": 1}
    client.publish_many(
        Event(topic, {"text": text}, timestamp=START + timedelta(hours=each))
        for text, each in hours.items()
    )
    period = {"since": START, "until": START + timedelta(hours=2)}

    marked = client.count(topic, by="text", mask=True, **period).groups
    unmarked = client.count(topic, by="text", mask=True).groups

    assert {each.value: each.new for each in marked} == {"known <*>": False, "gone <*>": True}
    assert [each.new for each in unmarked] == [None, None]


@pytest.mark.parametrize(
    ("zone", "since", "hours"),
    [
        ("CET-1CEST,M3.5.0,M10.5.0/3", "2026-03-27T00:00:00+01:00", [24, 24, 23, 24, 5]),
        ("CET-1CEST,M3.5.0,M10.5.0/3", "2026-10-24T00:00:00+02:00", [24, 25, 24, 24, 3]),
        ("CST5CDT,M3.2.0/0,M11.1.0/1", "2026-03-08T01:00:00-04:00", [23, 24, 24, 24, 5]),
    ],
)
def test_calendar_days_follow_summer_time(client, topic, zone, since, hours):
    start = datetime.fromisoformat(since)
    client.publish_many(Event(topic, timestamp=start + timedelta(hours=n)) for n in range(101))

    try:
        with pytest.MonkeyPatch.context() as patch:
            patch.setenv("TZ", zone)
            time.tzset()
            counts = client.count(
                topic, since=since, until=start + timedelta(hours=100), step_days=1
            )
    finally:
        time.tzset()

    assert [each.count for each in counts.groups[0].intervals] == hours


def test_the_examples_of_the_manual_run(client):
    client.publish("customers.4711", event_id="address")

    for name in ("count.py", "erase.py"):
        exec(example(name), {"client": client, "sekali": sekali})

    assert client.get("customers.4711", "address") is None
    assert {each.topic for each in client.retention.rules()} == {"logs.**"}
    client.retention.set_rules([])


def test_a_value_that_a_page_has_cut_gets_an_upper_bound():
    total = Total()
    for value in "ab":
        groups = [{"value": value, "count": 5, "counts": [5]}]
        total.add({"counts": [8], "groups": groups, "other": {"counts": [3]}, "unlisted_max": 2})

    counts = total.counts(False, False)

    assert [(each.value, each.count, each.count_max) for each in counts.groups] == [
        ("a", 5, 7),
        ("b", 5, 7),
    ]
    assert (counts.count, counts.other.count) == (16, 6)
    assert (total.lacks("a"), total.lacks("c")) == (False, None)


def test_an_erasure_that_was_given_up_cannot_arrive_later():
    world = World(httpx.ReadTimeout, ok())

    run(AsyncRetention(world.router).forget_topic("a"))

    assert [each.url.params["session"][-1] for each in world.requests] == ["0", "1"]


def test_an_erasure_that_fails_halfway_does_not_claim_to_have_had_no_effect():
    world = World(ok({"results": [{"position": 1}] * 1_000}), problem(503, "no_leader"))

    with pytest.raises(sekali.OutcomeUnknown, match="some of the events"):
        run(AsyncRetention(world.router).forget([("a", str(n)) for n in range(1_001)]))


@pytest.mark.parametrize(
    ("call", "text"),
    [
        (lambda c: c.retention.forget(("orders", "o-1")), "topic, event_id"),
        (lambda c: c.retention.forget([("orders", "o-1"), ("orders", None)]), "topic, event_id"),
        (lambda c: c.retention.forget_topic(None), "must be a str"),
        (lambda c: c.retention.set_rules([], dry_run=None), "dry_run"),
        (lambda c: c.retention.change_rule("a", max_age=60), "max_age"),
        (lambda c: c.count("a", step=60), "since"),
        (lambda c: c.count("a", step_days=1), "since"),
        (lambda c: c.count("a", step_days=0.5, since=START), "integer"),
        (lambda c: c.count("a", step_days=1, since="yesterday"), "yesterday"),
        (lambda c: c.count("a", step_days=1, since="1970-01-01T00:00:00Z"), "1000 intervals"),
        (lambda c: c.count("a", mask=True), "by"),
        (lambda c: c.count("a", after=1), "after"),
    ],
)
def test_bad_input_is_explained_and_nothing_is_sent(call, text):
    client = sekali.Sekali(NODES, transport=httpx.MockTransport(lambda _: pytest.fail("sent")))

    with pytest.raises((TypeError, ValueError), match=text):
        call(client)
