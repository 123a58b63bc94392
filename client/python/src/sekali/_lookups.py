"""Asks which ids and topics the cluster has."""

import heapq
from collections.abc import AsyncIterator, Iterable, Iterator
from dataclasses import dataclass
from itertools import batched
from typing import Any, Literal

from ._cluster import Cluster, Fields
from ._models import _Stored
from ._read import PAGE_EVENTS_MAX, fresh, pages
from ._router import Router
from ._wire import plain

# Even the longest ids fit into a request then.
IDS_MAX = 1_000

Consistency = Literal["local", "linearizable"]
# A topic and an event id, or an event that was read.
EventId = tuple[str, str] | _Stored[Any]


@dataclass(slots=True)
class TopicSummary:
    topic: str
    events: int
    last_position: int


async def seen(router: Router, ids: Iterable[EventId], consistency: str) -> list[int | None]:
    named = [{"topic": each["topic"], "event_id": each["event_id"]} for each in fields_of(ids)]
    positions: list[int | None] = [None] * len(named)
    for cluster, places in await in_parts(router, named):
        body = {"ids": [named[place] for place in places]}
        query = fresh(cluster, {"consistency": consistency})
        reply = await cluster.call("POST /seen", body, query=query)
        for place, result in zip(places, reply.body["results"], strict=True):
            positions[place] = result["position"]
    return positions


async def topics(router: Router, consistency: str) -> AsyncIterator[TopicSummary]:
    """Each shard lists its own in the order of their names."""
    query = plain({"consistency": consistency, "limit": PAGE_EVENTS_MAX})
    shards = [_topics_of(cluster, query) for cluster in await router.clusters_of("**")]
    heads: list[tuple[str, int, TopicSummary]] = []

    async def advance(shard: int) -> None:
        if head := await anext(shards[shard], None):
            heapq.heappush(heads, (head.topic, shard, head))

    for shard in range(len(shards)):
        await advance(shard)
    while heads:
        _, shard, head = heapq.heappop(heads)
        yield head
        await advance(shard)


def fields_of(ids: Iterable[EventId]) -> Iterator[Fields]:
    for each in ids:
        match each:
            case _Stored():
                yield {"topic": each.topic, "event_id": each.event_id, "position": each.position}
            case (str(topic), str(event_id)):
                yield {"topic": topic, "event_id": event_id}
            case _:
                raise TypeError(f"expected (topic, event_id) or a stored event, not {each!r}")


async def in_parts(router: Router, ids: list[Fields]) -> list[tuple[Cluster, tuple[int, ...]]]:
    """The places of the ids for each request."""
    shards: dict[Cluster, list[int]] = {}
    for place, each in enumerate(ids):
        shards.setdefault(await router.cluster_of(each["topic"]), []).append(place)
    return [
        (shard, part)
        for shard, own in shards.items()
        for part in batched(own, IDS_MAX, strict=False)
    ]


async def _topics_of(cluster: Cluster, query: Fields) -> AsyncIterator[TopicSummary]:
    async for page in pages(cluster, "GET /topics", query):
        for each in page["topics"]:
            yield TopicSummary(each["topic"], each["events"], each["last_position"])
