"""After close(), a client holds nothing in the cluster, and `with` opens it again."""

import asyncio
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import httpx
import pytest
import sekali

from support import until


def line_of(nodes, resource):
    query = {"resource": resource, "consistency": "linearizable"}
    state = httpx.get(f"{nodes[0]}/locks/state", params=query, trust_env=False).json()
    return [
        *(each for lock in state["locks"].values() for each in lock["holders"]),
        *state["wait_for"],
    ]


def test_close_releases_a_lock_and_ends_the_wait_for_it(nodes, topic):
    client = sekali.Sekali(nodes)

    def wait():
        with client.lock(topic):
            pytest.fail("it has got the lock")

    is_lost = pytest.raises(sekali.LeaseLost, match="closed")
    with ThreadPoolExecutor() as pool, is_lost, client.lock(topic, ttl=600):
        waiter = pool.submit(wait)
        until(lambda: len(line_of(nodes, topic)) == 2)
        client.close()

    assert waiter.exception().code == "closed"
    assert line_of(nodes, topic) == []


def test_aclose_releases_a_lock_and_ends_the_wait_for_it(nodes, topic):
    async def main():
        client = sekali.AsyncSekali(nodes)
        held, wanted = client.lock(topic, ttl=600), client.lock(topic)
        await held.__aenter__()
        waiter = asyncio.create_task(wanted.__aenter__())
        await asyncio.to_thread(until, lambda: len(line_of(nodes, topic)) == 2)
        await client.aclose()
        with pytest.raises(sekali.SekaliError, match="closed"):
            await waiter

    asyncio.run(main())

    assert line_of(nodes, topic) == []


def test_close_ends_a_worker_and_releases_its_message(client, nodes, topic):
    client.publish(topic, event_id="a")
    own, began = sekali.Sekali(nodes), threading.Event()

    def handle(message):
        began.set()
        until(lambda: message.lease.lost)

    with ThreadPoolExecutor() as pool:
        worker = pool.submit(own.work, topic, handle, visibility_timeout=900, concurrency=2)
        began.wait()
        own.close()
        states = [(each.state, each.failures) for each in client.queue.states(topic, "a")]

    assert (states, worker.exception().code) == ([("waiting", 0)], "closed")


def test_a_closed_client_opens_again_on_another_loop_with_its_topics(nodes, topic):
    client = sekali.AsyncSekali(nodes)
    orders = client.topic(topic)

    async def lifespan(event_id):
        async with client:
            async with client.lock(topic):
                await asyncio.gather(*(orders.publish(f"{event_id}{n}", {}) for n in range(40)))
            return len([each async for each in client.events(topic)])

    assert [asyncio.run(lifespan(each)) for each in "ab"] == [40, 80]
    with pytest.raises(sekali.SekaliError, match="closed"):
        asyncio.run(client.publish(topic))


def test_publishes_that_queue_behind_others_end_at_their_own_deadline():
    def refuse(request):
        raise httpx.ConnectError("refused")

    async def main():
        transport = httpx.MockTransport(refuse)
        async with sekali.AsyncSekali("http://n1.invalid", timeout=0.5, transport=transport) as own:
            calls = [own.publish("a") for _ in range(640)]
            return await asyncio.gather(*calls, return_exceptions=True)

    start = time.monotonic()
    errors = asyncio.run(main())

    assert {type(each) for each in errors} == {sekali.Unavailable}
    assert time.monotonic() - start < 5
