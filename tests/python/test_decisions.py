"""Retries, errors, leases and cursors, in virtual time."""

import itertools
import pickle
import threading

import httpx
import pytest
import sekali
from sekali._lease import Keeper, Lease, stopwatch
from sekali._lock import Hold
from sekali._on_threads import run
from sekali._publish import publish
from sekali._read import Follower, Reader

from fakes import NODES, World, ok, problem


def test_a_silent_node_delays_one_call_and_the_retry_has_the_same_bytes():
    world = World(httpx.ReadTimeout, ok())

    replies = [run(world.cluster.call("POST /publish", {"n": n})) for n in range(3)]

    assert world.hosts == ["n1", "n2", "n2", "n2"]
    assert world.requests[0].content == world.requests[1].content
    assert [reply.repeated for reply in replies] == [True, False, False]
    assert world.now == pytest.approx(3.025)


def test_attempts_grow_until_the_deadline_and_a_read_is_never_in_doubt():
    world = World(httpx.ReadTimeout)

    with pytest.raises(sekali.Unavailable):
        run(world.cluster.call("GET /events"))

    assert [each.extensions["timeout"]["read"] for each in world.requests[:3]] == [3, 6, 12]
    assert world.now == pytest.approx(30)


@pytest.mark.parametrize(("refusals", "seconds"), [(2, 0), (3, 5)])
def test_retry_after_holds_only_for_the_node_that_sent_it(refusals, seconds):
    world = World(*[problem(429, "overloaded", {"retry-after": "5"})] * refusals, ok())

    run(world.cluster.call("POST /publish", {}))

    assert world.now == pytest.approx(seconds, abs=0.1)


UNKNOWN = sekali.OutcomeUnknown, "outcome_unknown", True


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ([httpx.ConnectError], (sekali.Unavailable, "unreachable", True)),
        ([problem(503, "no_leader")], (sekali.Unavailable, "no_leader", True)),
        ([httpx.ReadError, httpx.ConnectError], UNKNOWN),
        ([httpx.ReadError, problem(401, "unauthenticated")], UNKNOWN),
        ([problem(503, "outcome_unknown"), problem(503, "no_leader")], UNKNOWN),
        ([httpx.ReadError, httpx.Response(404)], UNKNOWN),
        ([httpx.Response(404), problem(503, "no_leader")], UNKNOWN),
        ([problem(421, "wrong_host")], (sekali.SekaliError, "wrong_host", False)),
        ([problem(500, "internal")], UNKNOWN),
        ([httpx.Response(503, text="a proxy")], UNKNOWN),
        ([httpx.Response(200, json={})], UNKNOWN),
        ([httpx.Response(413), ok()], (sekali.InvalidRequest, "bad_response", False)),
        ([problem(403, "forbidden")], (sekali.AccessDenied, "forbidden", False)),
        ([problem(409, "new_code"), ok()], (sekali.SekaliError, "new_code", False)),
    ],
)
def test_an_error_says_what_is_known_also_in_another_process(script, expected):
    events = [sekali.Event("orders")]

    with pytest.raises(sekali.SekaliError) as caught:
        run(publish(World(*script).router, events))

    error = pickle.loads(pickle.dumps(caught.value))
    assert (type(error), error.code, error.retryable) == expected
    assert (error.events, error.results) == (events, [None])


@pytest.mark.parametrize("clock", ["now", "suspended"])
def test_a_lease_is_lost_before_its_ttl_by_either_clock_and_stays_lost(clock):
    world = World()
    lease = Lease(world.cluster, "a", 1, 10, stopwatch(world))

    for seconds, is_lost in [(8.9, False), (9, True), (0, True)]:
        setattr(world, clock, seconds)
        assert lease.lost == is_lost


@pytest.mark.parametrize("silent", [1, 3])
def test_a_renewal_gets_past_silent_nodes_and_counts_from_its_start(silent):
    thaw, requests = threading.Event(), itertools.count()

    def respond(_):
        if next(requests) < silent:
            thaw.wait()
        return ok({"gone": []})

    cluster = sekali.Sekali(NODES[0], transport=httpx.MockTransport(respond))._router.shards[0]
    lease = Lease(cluster, "a", 1, 5, lambda: 100)

    run(Keeper(lease, "POST /locks/renew", {}).confirm())
    thaw.set()

    assert not lease.lost
    assert lease._age() >= silent * 0.75


def test_an_interrupted_acquire_gives_the_lock_back():
    world = World(problem(409, "locked"), KeyboardInterrupt, ok())

    with pytest.raises(KeyboardInterrupt):
        run(Hold(world.router, "a", 15, False).acquire(None, None))

    assert [each.url.path for each in world.requests] == ["/locks/acquire"] * 2 + ["/locks/release"]


def test_an_empty_page_is_not_the_end_and_the_next_node_must_be_as_fresh():
    first = ok({"events": [], "next": "5"}, history="h")
    world = World(first, httpx.ConnectError, ok({"events": [], "next": None}))
    reader = Reader(world.router, "a", {})

    while reader.has_more:
        run(reader.next_page())

    query = world.requests[-1].url.params
    assert (query["after"], query["history"], query["min_position"]) == ("5", "h", "7")


def test_follow_keeps_its_place_through_an_outage_and_warns(caplog):
    world = World(*[httpx.ConnectError] * 200, ok({"events": [], "next": "3"}))

    assert run(Follower(world.router, "a", {"after": 3}).next_page()) == []

    assert {each.url.params["after"] for each in world.requests} == {"3"}
    assert 130 < world.now < 190
    assert [each.split(":")[0] for each in caplog.messages] == [
        *["the client cannot work, and keeps trying"] * 3,
        "the client works again",
    ]


def test_nodes_and_token_come_from_the_environment(monkeypatch):
    monkeypatch.setenv("SEKALI_NODES", "http://n1.invalid/, http://n2.invalid")
    monkeypatch.setenv("SEKALI_TOKEN", "secret\n")
    seen = []

    def respond(request):
        seen.append((request.url.host, request.url.path, request.headers["authorization"]))
        return ok({"events": [], "next": None})

    assert sekali.Sekali(transport=httpx.MockTransport(respond)).get("a", "1") is None
    assert seen == [("n1.invalid", "/events", "Bearer secret")]


@pytest.mark.parametrize(
    ("call", "text"),
    [
        (lambda _: sekali.Sekali(), "SEKALI_NODES"),
        (lambda _: sekali.Sekali("n1.invalid:8001"), "not the URL"),
        (lambda _: sekali.Sekali("http://a:b@n1.invalid"), "credentials"),
        (lambda _: sekali.Sekali(NODES, token="a\nb"), "printable"),
        (lambda _: sekali.Sekali(NODES, timeout=float("nan")), "timeout must"),
        (lambda _: sekali.LogHandler(NODES, topic="logs.*"), "wildcard"),
        (lambda c: c.publish("a", {"x": float("inf")}), "event 0"),
        (lambda c: c.publish("a", {"x": {1}}), "type set"),
        (lambda c: c.publish("a", {"x": "\udc80"}), "surrogates"),
        (lambda c: c.publish("a", if_held=1), "if_held"),
        (lambda c: c.publish_many([{"topic": "a"}]), "sekali.Event"),
        (lambda c: c.get("a", None), "event_id"),
        (lambda c: c.follow("a", after=None), "after"),
        (lambda c: c.follow("a", until="x"), "until"),
        (lambda c: c.events("a", where={"x": [1]}), "where"),
        (lambda c: c.work("a", print, concurrency=0), "concurrency"),
        (lambda c: c.work("a", print, grup="b"), "grup"),
        (lambda c: c.work("a", World.sleep), "AsyncSekali"),
        (lambda c: c.lock("a", ttl=0.5).__enter__(), "ttl"),
    ],
)
def test_bad_input_is_explained_and_nothing_is_sent(call, text):
    client = sekali.Sekali(NODES, transport=httpx.MockTransport(lambda _: pytest.fail("sent")))

    with pytest.raises((TypeError, ValueError), match=text):
        call(client)


def test_a_query_that_is_too_long_for_a_url_is_an_invalid_request():
    with pytest.raises(sekali.InvalidRequest, match="too long"):
        run(World(ok()).cluster.call("GET /events", query={"q": "x" * 70_000}))
