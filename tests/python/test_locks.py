"""Locks at real nodes."""

import asyncio
import threading

import anyio
import httpx
import pytest
import sekali

from support import PATIENCE_SECONDS, python


def test_readers_share_a_lock_and_an_exception_releases_it(client, topic):
    with pytest.raises(KeyError), client.lock(topic, shared=True) as first:
        with client.lock(topic, shared=True, wait=0) as second:
            assert second.token > first.token
        with pytest.raises(sekali.Locked), client.lock(topic, wait=0):
            pass
        raise KeyError

    with client.lock(topic, wait=0) as third:
        assert client.publish(topic, if_held=third).outcome == "accepted"


def test_a_lock_is_renewed_beyond_its_ttl(nodes, topic):
    told = []

    async def main():
        async with sekali.AsyncSekali(nodes) as client:
            async with client.lock(topic, ttl=6, on_lost=lambda: told.append(1)) as first:
                with pytest.raises(sekali.Locked):
                    async with client.lock(topic, wait=9):
                        pass
            async with client.lock(topic, wait=0) as second:
                assert second.token > first.token

    asyncio.run(main())
    assert told == []


def test_a_holder_that_is_cut_off_is_told_and_fenced(client, nodes, topic):
    class NoRenewal(httpx.HTTPTransport):
        def handle_request(self, request):
            if request.url.path == "/locks/renew":
                raise httpx.ConnectError("cut off")
            return super().handle_request(request)

    told = threading.Event()
    with (
        sekali.Sekali(nodes, transport=NoRenewal()) as holder,
        pytest.raises(sekali.LeaseLost, match=topic),
        holder.lock(topic, ttl=1, on_lost=told.set) as lock,
        client.lock(topic),
    ):
        assert lock.lost
        with pytest.raises(sekali.LeaseLost):
            holder.publish(topic, if_held=lock)

    assert told.wait(PATIENCE_SECONDS)
    assert list(client.events(topic)) == []


def test_a_forked_child_leaves_the_lock_to_its_parent(nodes, topic):
    code = f"""
import os, sys, sekali
with sekali.Sekali() as client, client.lock("{topic}") as lock:
    if os.fork() == 0:
        sys.exit()
    os.wait()
    client.publish("{topic}", if_held=lock)
"""
    with python(nodes, "-c", code) as program:
        assert program.wait() == 0


async def cancelled_by_a_scope(client, name):
    with anyio.CancelScope() as scope:
        async with client.lock(name, ttl=900):
            scope.cancel()
            await asyncio.Future()


async def cancelled_during_the_release(client, name):
    async with client.lock(name, ttl=900):
        asyncio.get_running_loop().call_soon(asyncio.current_task().cancel)


@pytest.mark.parametrize("hold", [cancelled_by_a_scope, cancelled_during_the_release])
def test_a_cancelled_holder_frees_its_lock_before_the_client_closes(client, nodes, topic, hold):
    async def main():
        async with sekali.AsyncSekali(nodes) as own:
            await asyncio.wait([asyncio.create_task(hold(own, topic))])

    asyncio.run(main())
    with client.lock(topic, wait=0) as lock:
        assert not lock.lost
