"""The guarantees, while the leader is killed and frozen in turn."""

import asyncio
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import repeat, takewhile

import httpx
import pytest
import sekali
from sekali import Event

from support import PROGRAMS, python, real_cluster, until, volume

FAULTS = ["kill", "freeze"] * volume(1, 2)
MESSAGES = volume(400, 5_000)


@pytest.fixture
def cluster(tmp_path):
    with real_cluster(tmp_path, 3) as command:
        yield command


@pytest.fixture
def nodes(cluster):
    return cluster("heal")


def test_a_frozen_node_delays_one_call(cluster, nodes, topic):
    asked, seconds = [], []

    class Watched(httpx.AsyncHTTPTransport):
        async def handle_async_request(self, request):
            asked.append(str(request.url))
            return await super().handle_async_request(request)

    async def main():
        async with sekali.AsyncSekali(nodes, transport=Watched()) as client:
            for _ in range(20):
                start = time.monotonic()
                await client.publish(topic)
                seconds.append(time.monotonic() - start)

    cluster("freeze")
    asyncio.run(main())

    print(f"first call {seconds[0]:.2f} s, slowest of the other 19 {max(seconds[1:]):.3f} s")
    assert asked.count(f"{nodes[0]}/publish") == 1


class Workers(ExitStack):
    """One process of each flavour, which `revive` replaces after its death."""

    def __init__(self, nodes, topic):
        super().__init__()
        self.kills = 0
        self._program = lambda flavour: python(nodes, PROGRAMS / "worker.py", flavour, topic)
        self._running = {}

    def revive(self):
        for flavour in ("threads", "asyncio"):
            if process := self._running.get(flavour):
                if process.poll() is None:
                    continue
                assert process.returncode == -signal.SIGKILL
                self.kills += 1
            self._running[flavour] = self.enter_context(self._program(flavour))


def count_under_lock(client, topic, stop, increments):
    while not stop.is_set():
        # A fenced write fails without an effect, and is not counted.
        with suppress(sekali.LeaseLost), client.lock(topic, ttl=4) as lock:
            newest = client.events(topic, order="desc", page_size=1, consistency="linearizable")
            value = next(newest).payload["value"] + 1
            client.publish(topic, {"value": value, "token": lock.token}, if_held=lock)
            increments.append(value)


def follow_to_the_end(client, topic, seen):
    for event in takewhile(lambda each: each.event_id != "end", client.follow(topic, after=0)):
        seen.append(event)


def test_results_a_counter_and_a_follower_stay_exact(cluster, client, nodes, topic):
    done, counter = f"{topic}.done", f"{topic}.counter"
    stop, seen, increments = threading.Event(), [], []
    share = MESSAGES // len(FAULTS)
    client.publish(counter, {"value": 0, "token": 0})

    with ThreadPoolExecutor(4) as pool, Workers(nodes, topic) as workers, ExitStack() as clients:
        own = [clients.enter_context(sekali.Sekali(nodes)) for _ in range(4)]
        tasks = [pool.submit(follow_to_the_end, own.pop(), done, seen)]
        tasks += [pool.submit(count_under_lock, each, counter, stop, increments) for each in own]

        def reach(results, counted):
            def is_reached():
                workers.revive()
                assert [task.result() for task in tasks if task.done()] == []
                return len(seen) >= results and len(increments) >= counted

            until(is_reached)

        for turn, fault in enumerate(FAULTS):
            numbers = range(turn * share, (turn + 1) * share)
            client.publish_many(Event(topic, {"n": n, "kills": n % 200 == 150}) for n in numbers)
            reach(numbers.start + 10, len(increments) + 1)
            cluster(fault)
            reach(numbers.stop, len(increments) + 10)
            cluster("heal")
        stop.set()
        until(lambda: is_drained(nodes[0], topic))
        client.publish(done, event_id="end")
        for task in tasks:
            task.result()

    counts = [each.payload for each in client.events(counter, consistency="linearizable")]
    print(f"{len(seen)} results, {workers.kills} killed workers, counter {len(increments)}", FAULTS)
    assert seen == list(client.events(done))[:-1]
    assert sorted(each.payload["n"] for each in seen) == list(range(MESSAGES))
    assert workers.kills > 0
    assert [each["value"] for each in counts] == list(range(len(increments) + 1))
    assert [each["token"] for each in counts] == sorted({each["token"] for each in counts})


def is_drained(node, topic):
    [group] = httpx.get(f"{node}/queue/groups?topic={topic}", trust_env=False).json()["groups"]
    return not any(group[state] for state in ("waiting", "held", "retrying", "dead"))


def test_a_response_that_trickles_ends_at_the_timeout_of_its_call():
    node = {"sekali-node": "n1"}
    endless = httpx.MockTransport(lambda _: httpx.Response(200, headers=node, content=repeat(b"")))
    client = sekali.Sekali(["http://n1"], timeout=0.5, transport=endless)

    with client, pytest.raises(sekali.OutcomeUnknown, match="too slowly"):
        client.publish("orders", {})
