"""Publishing and reading at real nodes."""

import asyncio
from datetime import UTC, datetime
from decimal import Decimal
from enum import Enum
from subprocess import PIPE

import httpx
import pytest
import sekali
from sekali import Event

from fakes import LosesFirstResponse
from support import python, until


def test_a_lost_response_stores_once_and_other_content_is_a_conflict(nodes, topic):
    with sekali.Sekali(nodes, transport=LosesFirstResponse("/publish")) as client:
        result = client.publish(topic, {"n": 1})

        assert (result.outcome, result.maybe_own) == ("duplicate", True)
        assert client.publish(topic, {"n": 2}, event_id=result.event_id).conflict
        assert [event.payload for event in client.events(topic)] == [{"n": 1}]
    with pytest.raises(sekali.SekaliError, match="closed"):
        client.publish(topic)


def test_large_integers_and_odd_text_come_back_unchanged(client, nodes, topic):
    payload = {"id": 2**53 + 1, "huge": -(10**400) - 1, "text": "é😀\u2028\0"}
    digits = "7" * 5_000
    body = f'{{"topic":"{topic}","event_id":"long","payload":{{"n":{digits}}}}}'
    headers = {"content-type": "application/json"}
    httpx.post(f"{nodes[0]}/publish", content=body, headers=headers, trust_env=False)

    client.publish(topic, payload | {"price": Decimal("0.10")}, event_id="a/b c+&")

    assert client.get(topic, "a/b c+&").payload == payload | {"price": "0.10"}
    assert str(client.get(topic, "long").payload["n"]) == digits
    assert client.get(topic, "none") is None


def test_filters_hold_across_pages(client, topic):
    days = [datetime(2026, 1, 9 - n, tzinfo=UTC) for n in range(4)]
    client.publish_many(
        Event(topic, {"n": n, "odd": n % 2 == 1, "t": f"w{n}"}, source=f"s{n}", timestamp=day)
        for n, day in enumerate(days)
    )

    def found(**filters):
        return [event.payload["n"] for event in client.events(topic, page_size=1, **filters)]

    assert found(where={"odd": True}) == [1, 3]
    assert found(q="n:>=2", order="desc") == [3, 2]
    assert found(contains=["w2", "odd"]) == found(source="s2") == [2]
    assert found(since=days[2], until=days[0], sort="time") == [2, 1]
    assert next(client.follow(topic, since=days[0])).payload["n"] == 0
    assert next(client.events(order="desc")).topic == topic
    with pytest.raises(sekali.InvalidRequest, match="time zone"):
        found(since=datetime(2026, 1, 1))


def test_a_long_batch_blames_the_right_event_and_can_be_sent_again(client, topic):
    events = [*(Event(topic) for _ in range(10_001)), Event(topic, event_id=None)]

    with pytest.raises(sekali.InvalidRequest) as caught:
        client.publish_many(events)
    again = client.publish_many(caught.value.events[:-1])

    assert caught.value.facts["index"] == 10_001
    assert [each.event_id for each in again] == [each.event_id for each in events[:-1]]
    stored = [each is not None for each in caught.value.results[:-1]]
    assert [each.outcome == "duplicate" for each in again] == stored
    assert client.publish_many([]) == []


def test_a_batch_larger_than_a_request_is_split(nodes, topic):
    # On a busy machine, 8 MB outlast the usual attempt, and its retry finds duplicates.
    with sekali.Sekali(nodes, timeout=120, attempt_timeout=120) as client:
        results = client.publish_many(Event(topic, {"t": "x" * 900_000}) for _ in range(10))

    assert [each.outcome for each in results] == ["accepted"] * 10


def test_follow_tells_of_forgotten_events_and_foreign_positions(client, nodes, topic):
    first, second = client.publish_many([Event(topic), Event(topic)])
    httpx.post(f"{nodes[0]}/forget", json={"topic": topic}, trust_env=False)
    last, told = client.publish(topic), []

    event = next(client.follow(topic, after=first.position, on_forgotten=told.append))

    assert (event.position, told) == (last.position, [second.position])
    with pytest.raises(sekali.PositionError):
        next(client.follow(topic, after=10**12))


def test_the_async_client_follows_only_new_events_of_many_tasks(nodes, topic):
    queries = []

    class Watched(httpx.AsyncHTTPTransport):
        async def handle_async_request(self, request):
            queries.extend(request.url.params)
            return await super().handle_async_request(request)

    async def main():
        async with sekali.AsyncSekali(nodes, transport=Watched()) as client:
            await client.publish(topic, {"n": 1}, event_id="old")
            stream = client.follow(topic)
            first = asyncio.ensure_future(anext(stream))
            await asyncio.to_thread(until, lambda: "wait" in queries)

            results = await asyncio.gather(*(client.publish(topic) for _ in range(100)))

            seen = [await first] + [await anext(stream) for _ in range(99)]
            assert [each.position for each in seen] == sorted(each.position for each in results)
            assert (await client.get(topic, "old")).payload == {"n": 1}

    asyncio.run(main())


def test_a_forked_child_shares_no_connection_of_a_given_transport(nodes, topic):
    code = f"""
import os, httpx, sekali
class Watched(httpx.HTTPTransport):
    def handle_request(self, request):
        response = super().handle_request(request)
        print(response.extensions["network_stream"].get_extra_info("client_addr")[1], flush=True)
        return response
client = sekali.Sekali(transport=Watched())
client.publish("{topic}")
os.wait() if os.fork() else client.publish("{topic}")
"""
    with python(nodes, "-c", code, stdout=PIPE) as program:
        *_, parent, child = program.communicate()[0].split()

    assert parent != child


def test_a_member_of_an_enum_is_read_as_it_was_published(client, topic):
    name = Enum("Name", {"A": topic}, type=str).A
    client.publish(name, {"state": name}, event_id=name, source=name)

    assert client.get(name, name)
    assert list(client.events(name, where={"state": name}, source=name, contains=[name]))


def test_a_node_that_refuses_the_host_name_is_passed_over(nodes, topic):
    misnamed = []

    class Misnamed(httpx.HTTPTransport):
        def handle_request(self, request):
            if request.url.host == "localhost":
                request.headers["host"] = "n1.example.com"
                misnamed.append(request)
            return super().handle_request(request)

    first = nodes[0].replace("127.0.0.1", "localhost")
    with sekali.Sekali([first, nodes[-1]], transport=Misnamed()) as client:
        assert client.publish(topic).position
    assert misnamed


def test_a_second_event_loop_is_refused_before_anything_is_sent(client, nodes, topic):
    shared = sekali.AsyncSekali(nodes)
    asyncio.run(shared.publish(topic))

    with pytest.raises(RuntimeError, match="one event loop"):
        asyncio.run(shared.publish(topic))

    assert len(list(client.events(topic, consistency="linearizable"))) == 1
