"""What a failure means, which cluster a client uses, and what it fences, in virtual time."""

import asyncio
import json
import math
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import httpx
import pytest
import sekali
from sekali._attempts import Attempt, Attempts
from sekali._cluster import Cluster
from sekali._lease import Lock, stopwatch
from sekali._models import STORED_FIELDS
from sekali._on_threads import OnThreads, run
from sekali._overlapping import hedged
from sekali._publish import publish
from sekali._read import Follower
from sekali._retry import Known, Terms, next_step
from sekali._settings import Settings
from sekali._span import Span

from fakes import NODES, World, ok, problem
from support import ROOT

CASES = json.loads((ROOT / "tests/client/failure-cases.json").read_text())
REFUSED = problem(401, "unauthenticated")
OWN = ok(identity="x")
FOREIGN = problem(400, "bad_parameter", {"sekali-identity": "y"}, field="if_identity")


def write(world, route="POST /publish"):
    return run(world.cluster.call(route, {}))


def params(world, name):
    return [each.url.params.get(name) for each in world.requests]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
def test_a_failure_means_what_it_means_in_typescript(case):
    response = httpx.Response(case["status"], json=case["body"])
    one, every = World(response, ok()), World(response)

    with pytest.raises(sekali.SekaliError) as caught:
        write(every)
    if case["meaning"] != "wrong":
        write(one)

    asked = {"wrong": 1, "refused": 3}.get(case["meaning"])
    assert len(every.requests) == asked if asked else every.now == pytest.approx(30)
    assert isinstance(caught.value, sekali.OutcomeUnknown) == case["may_have_effect"]


def test_a_node_that_lacks_the_token_does_not_end_the_wait_for_a_leader():
    world = World(REFUSED, REFUSED, problem(503, "no_leader"), REFUSED, REFUSED, ok())

    write(world)

    assert world.hosts == ["n1", "n2", "n3"] * 2


@pytest.mark.parametrize(("refusals", "requests"), [(11, 12), (13, 12)])
def test_behind_one_address_twelve_connections_must_refuse(refusals, requests):
    world = World(*[REFUSED] * refusals, ok(), nodes=NODES[:1])

    with pytest.raises(sekali.AccessDenied) if refusals > 11 else nullcontext():
        write(world)

    assert (len(world.requests), world.now < 1) == (requests, True)


def test_a_function_for_the_token_is_asked_at_first_and_after_a_refusal():
    tokens = iter(["one", "two\n"])
    world = World(ok(), ok(), REFUSED, ok(), token=lambda: next(tokens))

    for _ in range(3):
        write(world)

    sent = [each.headers["authorization"].split()[1] for each in world.requests]
    assert sent == ["one", "one", "one", "two"]


def test_tokens_that_are_all_refused_end_the_call_even_if_each_is_new():
    world = World(REFUSED, token=lambda: f"t{len(world.requests)}")

    with pytest.raises(sekali.AccessDenied):
        write(world)

    assert world.now < 1


def test_a_function_for_the_token_that_fails_is_an_outage():
    world = World(ok(), token=lambda: "good" if world.now > 5 else 1 / 0)

    write(world)

    assert len(world.requests) == 1


def test_while_the_function_fails_the_earlier_token_is_sent_and_it_is_asked_each_second():
    asked = []

    def token():
        asked.append(world.now)
        return "one" if len(asked) == 1 else "two" if world.now > 1 else 1 / 0

    world = World(REFUSED, ok(), token=token)

    for seconds in (0, 0.5, 0.6, 5):
        world.now += seconds
        write(world)

    sent = [each.headers["authorization"].split()[1] for each in world.requests]
    assert (sent, len(asked)) == (["one", "one", "one", "two", "two"], 3)


def test_a_refusal_is_not_final_while_a_slow_function_may_bring_a_new_token():
    nodes = [f"http://127.0.0.{n}" for n in (1, 2, 3)]
    world = World(*[REFUSED] * 9, ok(), nodes=nodes, token=lambda: f"t{len(world.requests)}")
    held, beside, send = [], world.beside, world.send

    def slowly(work):
        if not world.requests:
            return beside(work)
        held.append(work)
        world.now += 2

    async def returning_late(request):
        if len(world.requests) == 8:
            beside(held.pop())
            world.beside = beside
        return await send(request)

    world.beside, world.send = slowly, returning_late

    write(world)

    sent = [each.headers["authorization"].split()[1] for each in world.requests]
    assert sent[:9] == ["t0"] * 9 and sent[9] != "t0"


def test_calls_share_one_call_of_a_function_that_hangs_and_end_with_their_client():
    steps = []

    async def token():
        steps.append("asked")
        try:
            await asyncio.Event().wait()
        finally:
            steps.append("ended")

    async def main():
        client = sekali.AsyncSekali(NODES, token=token, transport=httpx.MockTransport(print))
        call = client._router.shards[0].call
        endless = asyncio.create_task(call("GET /stats", span=Span(math.inf)))
        with pytest.raises(sekali.Unavailable):
            await call("GET /stats", span=Span(0.1))
        await client.aclose()
        with pytest.raises(sekali.SekaliError, match="closed"):
            await endless
        assert steps == ["asked", "ended"]

    asyncio.run(main())


def test_a_function_that_blocks_does_not_outlast_the_timeout():
    thaw = threading.Event()
    client = sekali.Sekali(
        NODES, token=thaw.wait, timeout=0.2, transport=httpx.MockTransport(print)
    )

    with pytest.raises(sekali.Unavailable, match="token has not returned"):
        client.publish("a")

    thaw.set()


def test_a_call_that_fails_for_hours_keeps_a_bounded_history_and_knows_of_its_lost_attempt():
    world, attempts = World(httpx.ReadError, httpx.ConnectError, nodes=NODES[:1]), Attempts()

    with pytest.raises(sekali.OutcomeUnknown):
        run(world.cluster.call("POST /publish", {}, span=Span(600), attempts=attempts))

    assert 600 < len(world.requests) < 610
    assert len(attempts.failed) <= 256


def test_after_an_outage_one_address_moves_to_a_restored_cluster_with_short_pauses():
    outage = [httpx.ConnectError] * 10
    before = World(*outage, ok(), nodes=NODES[:1])
    world = World(OWN, *outage, *[FOREIGN] * 24, ok(identity="y"), nodes=NODES[:1])
    write(before)
    write(world)

    assert write(world).history == "y"
    assert world.now - before.now == pytest.approx(23 * 0.025)


def test_one_refused_connection_is_no_outage_however_long_an_attempt_may_be(caplog):
    world = World(httpx.ConnectError, ok())
    world.cluster.settings.attempt_timeout = 15

    write(world)

    assert caplog.messages == []


def test_at_a_single_address_short_attempts_come_first_and_do_not_wait():
    world = World(httpx.ReadTimeout, nodes=NODES[:1])

    with pytest.raises(sekali.Unavailable):
        run(world.cluster.call("GET /events", query=lambda wait: {"wait": wait}, wait=2))

    seconds = [each.extensions["timeout"]["read"] for each in world.requests]
    assert seconds[:8] == [5, 1, 1, 1, 1, 1, 1, 6]
    assert params(world, "wait")[:2] == ["2", "0"]


def test_short_attempts_do_not_lengthen_the_pause():
    world = World(*[httpx.ReadTimeout] * 7, ok(), nodes=NODES[:1])

    write(world)

    assert world.now == pytest.approx(3 + 6 * 1 + 7 * 0.025)


@pytest.mark.parametrize("status", [200, 502])
def test_a_proxys_own_response_is_closed_unread_which_ends_its_connection(status):
    steps = []

    class Body(httpx.SyncByteStream):
        def __iter__(self):
            steps.append("read")
            yield b"<p>"

        def close(self):
            steps.append("closed")

    script = [httpx.Response(status, headers={"content-type": "text/html"}, stream=Body()), ok()]
    runtime = OnThreads(True, httpx.MockTransport(lambda _: script.pop(0)))

    run(Cluster(runtime, Settings(NODES, None, 30, 3), NODES).call("GET /stats"))

    assert steps == ["closed"]


def test_calls_that_fail_together_move_on_by_one_address():
    world = World(httpx.ReadTimeout, ok(), nodes=NODES[:1])
    world.addresses = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
    send = world.send

    async def overtaken(request):
        world.send = send
        await world.cluster.call("GET /stats")
        raise httpx.ReadTimeout("scripted")

    world.send = overtaken

    write(world)

    assert [each.url.host for each in world.requests] == ["n1.invalid", "127.0.0.2", "127.0.0.2"]


def test_a_hedge_begins_at_the_next_address_of_a_name():
    world = World(ok(), nodes=NODES[:1])
    world.addresses = ["127.0.0.1", "127.0.0.2"]
    send, has_ended = world.send, threading.Event()

    async def frozen_at_first(request):
        if request.url.host != "127.0.0.2":
            has_ended.wait()
        return await send(request)

    world.send = frozen_at_first
    world.monotonic = time.monotonic

    run(hedged(world.cluster, "POST /locks/renew", {}, Span(60)))

    assert world.requests[0].url.host == "127.0.0.2"
    has_ended.set()


def test_the_hedges_of_three_calls_do_not_lead_back_to_the_frozen_address():
    world = World(ok(), nodes=NODES[:1])
    world.addresses = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
    send, has_ended, all_wait = world.send, threading.Event(), threading.Barrier(3)

    async def frozen_at_first(request):
        if request.url.host == "n1.invalid":
            has_ended.wait()
        return await send(request)

    def renew():
        all_wait.wait()
        run(hedged(world.cluster, "POST /locks/renew", {}, Span(60)))

    world.send, world.monotonic = frozen_at_first, time.monotonic
    with ThreadPoolExecutor(3) as pool:
        for each in [pool.submit(renew) for _ in range(3)]:
            each.result()

    assert [each.url.host for each in world.requests] == ["127.0.0.2"] * 3
    has_ended.set()


def test_after_a_failure_a_name_is_tried_at_its_next_address():
    world = World(httpx.ReadTimeout, httpx.ReadTimeout, ok(), nodes=["https://n1.invalid:8001"])
    world.addresses = ["127.0.0.2", "127.0.0.3", "127.0.0.1"]

    write(world)

    assert [each.url.host for each in world.requests] == ["n1.invalid", "127.0.0.3", "127.0.0.1"]
    assert world.requests[-1].headers["host"] == "n1.invalid:8001"
    assert world.requests[-1].extensions["sni_hostname"] == "n1.invalid"


def test_after_its_last_address_a_name_is_left_to_the_system_again():
    world = World(*[httpx.ConnectError] * 4, ok(), nodes=NODES[:1])
    world.addresses = ["::2", "::3", "::1"]

    write(world)

    hosts = [each.url.host for each in world.requests]
    assert hosts == ["n1.invalid", "::3", "::1", "n1.invalid", "::3"]


@pytest.mark.parametrize(("failures", "lookups"), [(3, []), (4, ["n1.invalid"])])
def test_only_a_name_is_looked_up_and_only_when_it_is_tried_again(failures, lookups):
    nodes = ["http://127.0.0.1:1", NODES[0], "http://[::1]:1"]
    world = World(*[httpx.ConnectError] * failures, ok(), nodes=nodes)

    write(world)

    assert world.lookups == lookups


def test_a_lookup_that_hangs_takes_half_of_an_attempt():
    world = World(httpx.ConnectError, ok(), nodes=NODES[:1])

    class Silent:
        def put(self, _):
            pass

        async def get(self, seconds):
            world.now += seconds

    world.channel = Silent

    write(world)

    assert world.now == pytest.approx(0.025 + 1.5)
    assert world.requests[1].extensions["timeout"]["read"] == pytest.approx(1.5)


@pytest.mark.parametrize(
    ("options", "yielded", "shared", "goes_on"),
    [
        ({"after": 0}, [4], 4, True),
        ({"after": 0}, [4], 3, False),
        ({"after": 0}, [4], 0, False),
        ({"after": 0}, [], 0, True),
        ({"after": 5}, [], 5, True),
        ({"after": 5}, [], 4, False),
        ({}, [], 7, True),
        ({}, [], 6, False),
    ],
)
def test_follow_goes_on_after_a_restore_that_keeps_what_it_has_yielded(
    options, yielded, shared, goes_on
):
    events = [dict.fromkeys(STORED_FIELDS) | {"position": each} for each in yielded]
    empty = ok({"events": [], "next": "9"})
    restored = problem(409, "history_changed", shared_position=shared)
    start = [] if options else [ok()]
    world = World(*start, ok({"events": events, "next": "8"}), empty, restored, empty)
    follower = Follower(world.router, "a", options)

    with nullcontext() if goes_on else pytest.raises(sekali.PositionError):
        for _ in range(3):
            run(follower.next_page())

    assert params(world, "after")[-1] == (str(shared) if goes_on else "9")


def test_the_client_stays_with_its_cluster_while_one_of_its_nodes_responds(caplog):
    electing = problem(503, "no_leader", {"sekali-identity": "x"})
    world = World(OWN, *[FOREIGN, FOREIGN, electing] * 3, FOREIGN, FOREIGN, OWN)

    write(world)

    assert write(world).history == "x"
    assert params(world, "if_identity") == [None] + ["x"] * 12
    assert "n1.invalid belongs to another cluster" in caplog.text


def test_one_foreign_address_of_three_does_not_win_while_the_others_are_down():
    world = World(OWN, *[FOREIGN, httpx.ConnectError, httpx.ConnectError] * 100)
    write(world)

    with pytest.raises(sekali.Unavailable):
        write(world)

    assert set(params(world, "if_identity")) == {None, "x"}


@pytest.mark.parametrize(("nodes", "responses"), [(NODES, 3), (NODES[:1], 24)])
def test_new_calls_go_to_a_new_cluster_where_no_old_lock_counts(caplog, nodes, responses):
    world = World(OWN, *[FOREIGN] * responses, ok(identity="y", position="1"), nodes=nodes)
    write(world)
    lock = Lock(world.cluster, "a", 1, 15, stopwatch(world))

    with pytest.raises(sekali.LeaseLost):
        run(publish(world.router, [sekali.Event("a")], lock))

    assert (write(world).history, world.cluster.position, lock.lost) == ("y", 1, True)
    assert params(world, "if_held")[-2:] == ["1", None]
    assert caplog.text.count("finds another cluster") == 1


@pytest.mark.parametrize(
    ("failure", "epoch"),
    [
        (httpx.ReadTimeout, "1"),
        (httpx.Response(502), "1"),
        (problem(503, "outcome_unknown"), "1"),
        (httpx.ConnectError, "0"),
        (problem(503, "no_leader"), "0"),
    ],
)
def test_the_epoch_rises_exactly_when_a_request_may_still_arrive(failure, epoch):
    world = World(failure, OWN)

    write(world, "POST /locks/acquire")

    assert [each.split(".")[1:] for each in params(world, "session")] == [["0", "0"], ["0", epoch]]


def test_a_session_that_the_cluster_has_forgotten_is_replaced_at_once():
    world = World(problem(503, "behind", {"retry-after": "2"}, field="session", generation=4), OWN)

    write(world, "POST /locks/acquire")

    assert (params(world, "session")[1][-4:], world.hosts, world.now) == (".4.0", ["n1", "n1"], 0)


def test_a_function_that_fails_once_during_a_rotation_ends_no_follower(caplog):
    tokens, valid = ["old", None, "new"], ["old"]

    def token():
        if (value := tokens.pop(0) if len(tokens) > 1 else tokens[0]) is None:
            raise OSError("the vault is busy")
        return value

    async def send(request):
        if request.headers["authorization"] == f"Bearer {valid[0]}":
            return ok({"events": [], "next": "7"})
        return problem(401, "unauthenticated")

    world = World(ok(), token=token)
    world.send = send
    follower = Follower(world.router, "a", {"after": 0})
    run(follower.next_page())
    valid[0] = "new"

    run(follower.next_page())

    assert "the vault is busy" in caplog.text


@pytest.mark.parametrize(
    ("query", "code"), [({}, "outcome_unknown"), ({"dry_run": 1}, "no_leader")]
)
def test_a_lost_response_leaves_the_outcome_unknown_except_in_a_dry_run(query, code):
    world = World(httpx.ReadError, problem(503, "no_leader"))

    with pytest.raises(sekali.SekaliError) as raised:
        run(world.cluster.call("PUT /retention", {}, query=query, span=Span(1)))

    assert raised.value.code == code


def test_an_abandoned_request_for_a_lock_fences_no_redrive():
    world = World(OWN, httpx.ReadTimeout, OWN)

    for route in ("POST /queue/redrive", "POST /locks/acquire", "POST /queue/redrive"):
        write(world, route)

    before, abandoned, repeated, after = params(world, "session")
    assert (after, repeated) == (before, abandoned[:-1] + "1")


def test_behind_one_address_foreign_responses_of_discovered_nodes_use_up_no_quick_attempts():
    error = sekali.Unavailable("unreachable", "")
    history = [(0, "lost")] * 20 + [(1, "foreign"), (2, "foreign")] + [(0, "foreign")] * 23
    attempts = [Attempt(*each, error, "full", 2, None, 0, None) for each in history]
    terms = Terms(0, 30, 0.5, 3, 0, False, False, False, False)

    step = next_step(attempts, Known([0, 1, 2], [0], 3, {}, None), terms)

    assert (step.node, step.pause) == (0, 0.025)
