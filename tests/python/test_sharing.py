"""Calls and acks that share requests, at a node whose responses the test gives."""

import asyncio
import json
import queue
import threading
import time
from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from subprocess import PIPE

import httpx
import pytest
import sekali
from sekali import Event
from sekali._models import STORED_FIELDS
from sekali._on_asyncio import OnAsyncio
from sekali._on_threads import run

from fakes import NODES, ok, problem
from support import PATIENCE_SECONDS, PROGRAMS, python, until

flavours = pytest.mark.parametrize("flavour", ["threads", "asyncio"])


@dataclass
class Asked:
    path: str
    body: object
    response: Future = field(default_factory=Future)

    @property
    def ids(self):
        return [each["event_id"] for each in self.body]

    def store(self, outcome="accepted"):
        results = [
            each | {"outcome": outcome, "position": place} for place, each in enumerate(self.body)
        ]
        self.response.set_result(ok({"results": results}))


class Program:
    """Makes calls in the background, and shows their requests."""

    def __init__(self, flavour, transport=None, nodes=NODES, **options):
        self.is_async = flavour == "asyncio"
        self.requests = []
        self._calls = []
        self._unread = queue.SimpleQueue()
        self._pool = ThreadPoolExecutor(100)
        self._loop = asyncio.new_event_loop()
        self._pool.submit(self._loop.run_forever)
        kind = sekali.AsyncSekali if self.is_async else sekali.Sekali
        self.client = kind(nodes, transport=transport or self._scripted(), **options)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.call("aclose" if self.is_async else "close")
        until(lambda: self.client._runtime.closed)
        until(lambda: self._refuse_all() or all(each.done() for each in self._calls))
        self._refuse_all()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._pool.shutdown()
        self._loop.close()

    @property
    def publisher(self):
        return self.client._router.publisher_of(self.client._router.shards[0])

    def call(self, name, *arguments, **options):
        method = getattr(self.client, name)
        if self.is_async:
            call = asyncio.run_coroutine_threadsafe(method(*arguments, **options), self._loop)
        else:
            call = self._pool.submit(method, *arguments, **options)
        self._calls.append(call)
        return call

    def work(self, topic, handler, **options):
        own = handler if self.is_async else lambda message: run(handler(message))
        return self.call("work", topic, own, **options)

    async def wait_for(self, future):
        await asyncio.wrap_future(future) if self.is_async else future.result(PATIENCE_SECONDS)

    def next(self):
        return self._unread.get(timeout=PATIENCE_SECONDS)

    def occupy(self):
        """Returns three requests: of a call that was alone, and of both senders."""
        return [self.call("publish", "a", event_id=f"first{n}") and self.next() for n in range(3)]

    def line_up(self, *ids, payload=None):
        waiting = self.publisher._sharing._waiting
        calls = []
        for each in ids:
            count = len(waiting) + 1
            calls.append(self.call("publish", "a", payload, event_id=each))
            until(lambda count=count: len(waiting) == count)
        return calls

    def _scripted(self):
        def ask(request):
            self.requests.append(asked := Asked(request.url.path, json.loads(request.content)))
            self._unread.put(asked)
            return asked.response

        async def suspend(request):
            return await asyncio.shield(asyncio.wrap_future(ask(request)))

        def block(request):
            return ask(request).result(PATIENCE_SECONDS)

        return httpx.MockTransport(suspend if self.is_async else block)

    def _refuse_all(self):
        for each in self.requests:
            if not each.response.done():
                each.response.set_result(problem(400, "invalid_request"))


@flavours
def test_calls_share_a_request_and_each_gets_its_own_results(flavour):
    with Program(flavour) as program:
        _, first, _ = program.occupy()
        [one] = program.line_up("a")
        many = program.call("publish_many", [Event("a", event_id=each) for each in "bc"])
        until(lambda: len(program.publisher._sharing._waiting) == 2)

        first.store()
        program.next().store()

        found = [(each.event_id, each.position) for each in (one.result(), *many.result())]
        assert found == [("a", 0), ("b", 1), ("c", 2)]


@flavours
def test_calls_that_wake_one_another_all_get_their_results(flavour):
    with Program(flavour, timeout=2 * PATIENCE_SECONDS) as program:
        program.client._runtime.woken_at_once = 2
        _, first, _ = program.occupy()
        calls = program.line_up(*"abcdefg")
        first.store()
        shared = program.next()
        if calls[2].cancel():  # A thread cannot be cancelled.
            until(lambda: len(program.publisher._calls) == 8)
            del calls[2]

        shared.store()

        found = [each.result(PATIENCE_SECONDS).event_id for each in calls]
        assert "".join(found) == ("abdefg" if flavour == "asyncio" else "abcdefg")


def test_a_call_that_is_alone_sends_from_its_own_thread():
    threads = []

    def respond(request):
        threads.append(threading.current_thread())
        [event] = json.loads(request.content)
        return ok({"results": [event | {"outcome": "accepted", "position": 1}]})

    client = sekali.Sekali(NODES, transport=httpx.MockTransport(respond))
    for _ in range(3):
        client.publish("a")

    assert threads == [threading.current_thread()] * 3


@flavours
def test_a_refused_event_fails_only_its_own_call(flavour):
    with Program(flavour) as program:
        _, first, _ = program.occupy()
        a, bad, c = program.line_up("a", "bad", "c")
        first.store()

        program.next().response.set_result(problem(422, "invalid_event", index=1))
        alone, shared = sorted([program.next(), program.next()], key=lambda each: len(each.ids))
        alone.response.set_result(problem(422, "invalid_event", index=0))
        shared.store()

        assert (alone.ids, shared.ids) == (["bad"], ["a", "c"])
        assert [a.result().outcome, c.result().outcome] == ["accepted"] * 2
        error = bad.exception()
        assert (error.facts["index"], [each.event_id for each in error.events]) == (0, ["bad"])


@pytest.mark.parametrize("refusal", [(422, "invalid_event"), (403, "forbidden")])
@pytest.mark.parametrize("is_bad", [lambda n: n % 2 == 1, lambda n: n < 1_990])
def test_many_refused_events_do_not_use_up_the_time_of_the_valid_ones(refusal, is_bad):
    now = 0

    async def sleep(seconds):
        nonlocal now
        end = now + seconds
        await asyncio.sleep(0)
        now = max(now, end)

    async def respond(request):
        events = json.loads(request.content)
        await sleep(0.2)
        for index, event in enumerate(events):
            if is_bad(int(event["event_id"])):
                return problem(*refusal, index=index)
        return ok({"results": [each | {"outcome": "accepted", "position": 1} for each in events]})

    async def main():
        transport = httpx.MockTransport(respond)
        async with sekali.AsyncSekali(NODES, transport=transport, timeout=4) as client:
            client._runtime.monotonic, client._runtime.sleep = lambda: now, sleep
            calls = [client.publish("a", event_id=str(n)) for n in range(2_000)]
            return await asyncio.gather(*calls, return_exceptions=True)

    ends = [getattr(each, "code", None) or each.outcome for each in asyncio.run(main())]

    found = Counter((is_bad(n), end) for n, end in enumerate(ends))
    assert found.keys() == {(True, refusal[1]), (False, "accepted")}, found


def test_after_a_second_refused_result_each_ack_goes_alone():
    async def handle(message):
        return Event("done", event_id=str(message.position))

    with Program("asyncio") as program:
        begin_work(program, handle, *range(1, 9), on_error=lambda *_: None)
        sizes = []
        while sizes.count(1) < 8:
            if (asked := program.next()).path == "/queue/ack":
                sizes.append(len(asked.body["positions"]))
                asked.response.set_result(problem(422, "invalid_event", index=0))

        assert max(sizes) > 1 and sum(sizes) <= 3 * 8


@flavours
@pytest.mark.parametrize(
    "refusal", [httpx.Response(413), problem(429, "limit_reached"), ok({"results": []})]
)
def test_after_a_refusal_that_names_no_event_each_call_goes_alone(flavour, refusal):
    with Program(flavour) as program:
        _, first, _ = program.occupy()
        calls = program.line_up("a", "b")
        first.store()

        program.next().response.set_result(refusal)
        own = [program.next(), program.next()]
        for each in own:
            each.store()

        assert sorted(each.ids for each in own) == [["a"], ["b"]]
        assert [each.result().event_id for each in calls] == ["a", "b"]


@flavours
def test_a_lost_response_is_remembered_by_each_call_also_in_a_later_request(flavour):
    with Program(flavour) as program:
        _, first, _ = program.occupy()
        calls = program.line_up("a", "b")
        first.store()

        program.next().response.set_exception(httpx.ReadError("lost"))
        program.next().response.set_result(problem(429, "limit_reached", index=0))
        for _ in calls:
            program.next().store("duplicate")

        assert [each.result().maybe_own for each in calls] == [True, True]


@flavours
def test_at_its_deadline_a_call_knows_whether_it_was_sent(flavour):
    with Program(flavour, timeout=60) as program:
        skipped = []
        program.client._runtime.monotonic = lambda: time.monotonic() + sum(skipped)
        _, first, second = program.occupy()
        sent, *_ = program.line_up("sent")
        skipped.append(30)
        later, *_ = program.line_up("later")
        first.store()
        shared = program.next()
        skipped.append(45)

        shared.response.set_exception(httpx.ConnectError("refused"))
        again = program.next()
        again.store()

        assert (shared.ids, again.ids) == (["sent", "later"], ["later"])
        assert type(sent.exception()) is sekali.Unavailable
        assert later.result().outcome == "accepted"
        assert not second.response.done()


@flavours
def test_no_call_outlasts_its_deadline_behind_a_request_that_hangs(flavour):
    with Program(flavour, timeout=2) as program:
        calls = [(program.call("publish", "a"), program.next())[0] for _ in range(3)]
        calls += [program.call("publish", "a", event_id=each) for each in "ab"]

        errors = [each.exception(PATIENCE_SECONDS) for each in calls[1:]]

        unknown, unsent = sekali.OutcomeUnknown, sekali.Unavailable
        assert [type(each) for each in errors] == [unknown, unknown, unsent, unsent]
        assert [each.events[0].event_id for each in errors[2:]] == ["a", "b"]


def test_a_cancelled_call_leaves_its_request_and_the_others_go_on():
    with Program("asyncio") as program:
        _, first, _ = program.occupy()
        unsent, sent, kept = program.line_up("unsent", "sent", "kept")
        unsent.cancel()
        first.store()
        shared = program.next()

        sent.cancel()
        shared.response.set_exception(httpx.ConnectError("refused"))
        again = program.next()
        again.store()

        assert (shared.ids, again.ids) == (["sent", "kept"], ["kept"])
        assert (kept.result().outcome, kept.result().maybe_own) == ("accepted", False)


@flavours
def test_a_shared_request_stays_small_and_a_large_call_waits_for_none(flavour):
    with Program(flavour) as program:
        _, first, _ = program.occupy()
        program.line_up("a", "b", "c", payload={"text": "x" * 200_000})

        program.call("publish", "a", {"text": "x" * 600_000}, event_id="large")
        assert program.next().ids == ["large"]
        first.store()
        assert program.next().ids == ["a", "b"]


@flavours
def test_closing_ends_the_calls_that_wait(flavour):
    with Program(flavour) as program:
        program.occupy()
        calls = program.line_up("a", "b")

    assert [each.exception().code for each in calls] == ["closed"] * 2
    assert len(program.requests) == 3


def test_a_fork_neither_sends_nor_loses_what_its_parent_has_queued(client, nodes, topic):
    with python(nodes, PROGRAMS / "queued_fork.py", topic, stdout=PIPE) as program:
        lines = program.communicate()[0].splitlines()

    sent = [json.loads(line) for line in lines]
    own = {who: sorted(each for name, each in sent if name == who) for who in ("parent", "child")}
    assert own == {who: [f"{who}{n}" for n in range(8)] for who in own}
    stored = client.events(topic, consistency="linearizable")
    assert (program.returncode, len(list(stored))) == (0, 16)


def test_greenlets_that_survive_a_fork_leave_their_events_to_the_parent():
    with python(NODES, PROGRAMS / "gevent_fork.py", stdout=PIPE, stderr=PIPE) as program:
        printed, errors = program.communicate(timeout=PATIENCE_SECONDS / 2)

    assert printed.splitlines() == ["child 0 outcome_unknown", "parent 8 accepted"], errors


def delivery(token, *positions):
    names = *STORED_FIELDS, "id", "key", "deliveries"
    return {"token": token, "messages": [dict.fromkeys(names, each) for each in positions]}


def begin_work(program, handler, *positions, **options):
    worker = program.work("a", handler, concurrency=len(positions), **options)
    program.next().response.set_result(ok())
    program.next().response.set_result(ok(delivery(1, *positions)))
    return worker


@flavours
def test_no_ack_waits_for_another_handler_and_it_takes_the_next_message(flavour):
    slow, began = Future(), []
    with Program(flavour) as program:

        async def handle(message):
            began.append(message.position)
            if message.position > 1:
                await program.wait_for(slow)

        begin_work(program, handle, 1, 2)
        ack = program.next()
        ack.response.set_result(ok({"acked": [1], **delivery(2, 3)}))
        until(lambda: len(began) == 3)

        assert (ack.body["positions"], ack.body["consume"]["max"]) == ([1], 1)
        assert len(program.requests) == 3
        slow.set_result(None)


@flavours
def test_jobs_that_arrive_together_all_begin_although_none_ends(flavour):
    slow, began = Future(), []
    with Program(flavour) as program:

        async def handle(message):
            began.append(message.position)
            await program.wait_for(slow)

        begin_work(program, handle, *range(1, 16))

        until(lambda: sorted(began) == list(range(1, 16)))
        slow.set_result(None)


@flavours
def test_a_worker_stops_only_when_its_acks_are_answered_and_a_refused_one_goes_back(flavour):
    stop, errors = threading.Event(), []

    async def handle(_):
        stop.set()

    with Program(flavour) as program:
        worker = begin_work(program, handle, 1, stop=stop, on_error=lambda e, _: errors.append(e))
        for _ in ("shared", "alone"):
            ack = program.next()
            assert (ack.path, worker.done()) == ("/queue/ack", False)
            ack.response.set_result(problem(400, "invalid_request"))
        nack = program.next()
        assert (nack.path, nack.body["positions"], worker.done()) == ("/queue/nack", [1], False)
        nack.response.set_result(ok())

        worker.result(PATIENCE_SECONDS)
        assert [each.code for each in errors] == ["invalid_request"]


def test_waits_that_share_a_timer_each_end_in_time():
    async def main():
        runtime = OnAsyncio(False, None)
        long, answered, short, other = (runtime.channel() for _ in range(4))
        times = zip(
            (long, answered, short, other), (2 * PATIENCE_SECONDS, 0.2, 0.2, 0.2), strict=True
        )
        first, *waits = [asyncio.create_task(each.get(seconds)) for each, seconds in times]
        await asyncio.sleep(0)
        answered.put("item")
        async with asyncio.timeout(PATIENCE_SECONDS):
            return await asyncio.gather(*waits), first.done()

    assert asyncio.run(main()) == (["item", None, None], False)


def test_a_refused_ack_gives_back_what_its_lost_attempt_may_have_taken():
    async def handle(_):
        pass

    with Program("asyncio") as program:
        begin_work(program, handle, 1)
        ack = program.next()
        ack.response.set_exception(httpx.ReadError("lost"))
        program.next().response.set_result(problem(409, "not_held"))

        poll = program.next()
        poll.response.set_result(ok(delivery(2, 2)))
        nack = program.next()

        assert poll.body["attempt_id"] == ack.body["consume"]["attempt_id"]
        assert (nack.body["token"], nack.body["mode"]) == (2, "release")


class Counts(httpx.HTTPTransport, httpx.AsyncHTTPTransport):
    def __init__(self, flavour):
        (httpx.AsyncHTTPTransport if flavour == "asyncio" else httpx.HTTPTransport).__init__(self)
        self.paths = []

    def handle_request(self, request):
        self.paths.append(request.url.path)
        return super().handle_request(request)

    async def handle_async_request(self, request):
        self.paths.append(request.url.path)
        return await super().handle_async_request(request)


@flavours
def test_of_many_events_and_results_only_the_wrong_ones_fail(flavour, client, nodes, topic):
    jobs, transport, stop, errors = 400, Counts(flavour), threading.Event(), {}
    running, most = set(), []

    async def handle(message):
        running.add(number := message.payload["n"])
        most.append(len(running))
        await asyncio.sleep(0) if flavour == "asyncio" else None
        running.remove(number)
        own = {"topic": "a..b" if number == 7 else f"{topic}.done", "event_id": str(number)}
        return Event(payload=message.payload, **own)

    def note(error, message):
        errors[message.payload["n"]] = error.code

    client.publish(f"{topic}.done", {"other": True}, event_id="9")
    with Program(flavour, transport, nodes) as program:
        calls = [
            program.call("publish", "a..b" if n == 5 else topic, {"n": n}) for n in range(jobs)
        ]
        assert [n for n, each in enumerate(calls) if each.exception()] == [5]
        worker = program.work(topic, handle, concurrency=40, stop=stop, on_error=note)
        until(lambda: len(most) == jobs - 1)
        stop.set()
        worker.result()

    done = client.events(f"{topic}.done", consistency="linearizable")
    assert sorted(int(each.event_id) for each in done) == sorted(set(range(jobs)) - {5, 7})
    assert errors == {7: "result_refused", 9: "result_conflict"}
    assert len(most) == jobs - 1 and max(most) <= 40
    assert transport.paths.count("/publish") < jobs / 2 > transport.paths.count("/queue/ack")
