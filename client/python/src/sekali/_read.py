"""Reads events page by page. A cursor holds at every node, so a failover skips and repeats none."""

import math
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from datetime import datetime
from typing import Any, Literal, TypedDict

from ._cluster import Cluster, Fields
from ._errors import PositionError, log
from ._models import STORED_FIELDS, StoredEvent
from ._router import Router
from ._span import USUAL, Span
from ._wire import encode, plain, time_text, without_none

PAGE_EVENTS_MAX = 1_000
# A node that hangs is noticed only after its poll.
FOLLOW_POLL_SECONDS = 2
LINEARIZABLE = {"consistency": "linearizable"}


class FollowOptions(TypedDict, total=False):
    after: int
    history: str
    source: str | None
    since: datetime | str | None
    q: str | None
    contains: str | Sequence[str] | None
    where: Mapping[str, str | int | float | bool | None] | None
    page_size: int
    on_forgotten: Callable[[int], object] | None


class EventsOptions(FollowOptions, total=False):
    until: datetime | str | None
    event_id: str
    order: Literal["asc", "desc"]
    sort: Literal["position", "time"]
    consistency: Literal["local", "linearizable"]


class Reader:
    _options: type = EventsOptions

    def __init__(self, router: Router, topic: str, options: Mapping[str, Any]) -> None:
        query = filters_of(options, self._options)
        # To ignore a missing value would skip the stored events, or return another event.
        for name in ("after", "event_id"):
            if name in options and options[name] is None:
                raise TypeError(f"{name} must not be None")
        self._on_forgotten = query.pop("on_forgotten", None) or self._warn
        query["limit"] = query.pop("page_size", PAGE_EVENTS_MAX)
        self._query = plain({"topic": topic, **query})
        self._router = router
        self._topic = self._query.get("topic")
        self._forgotten_to = 0
        self.has_more = True

    async def next_page(self) -> list[StoredEvent]:
        return await self._page(lambda cluster, _: {"min_position": cluster.position})

    async def _page(
        self, extra: Callable[[Cluster, float], dict[str, Any]], wait: float = 0, span: Span = USUAL
    ) -> list[StoredEvent]:
        cluster = await self._router.cluster_of(self._topic, span)
        reply = await cluster.call(
            "GET /events",
            query=lambda seconds: self._query | extra(cluster, seconds),
            wait=wait,
            span=span,
        )
        await self._router.cluster_of(self._topic)  # The cluster may have become a shard.
        page = reply.body
        if "after" in self._query and page.get("forgotten_to", 0) > self._forgotten_to:
            self._forgotten_to = page["forgotten_to"]
            await cluster.runtime.invoke(self._on_forgotten, self._forgotten_to)
        self._query.update(after=page["next"], history=reply.history)
        self.has_more = page["next"] is not None
        return [
            StoredEvent(
                **{name: event[name] for name in STORED_FIELDS},
                history=reply.history,
                cloudevent="cloudevent" in event,
                run_at=event.get("run_at"),
                key_from=event.get("key_from"),
            )
            for event in page["events"]
        ]

    def _warn(self, position: int) -> None:
        log.warning("events of %s up to position %d were forgotten unread", self._topic, position)


class Follower(Reader):
    _options = FollowOptions
    _yielded_to: int | None = None
    """The last event's position, or else the start. Empty pages move only the cursor."""

    async def next_page(self) -> list[StoredEvent]:
        if "after" not in self._query and "since" not in self._query:
            # A failure is raised here: to begin later would skip the events in between.
            cluster = await self._router.cluster_of(self._topic)
            newest = {"topic": self._topic, "order": "desc", "limit": 1, **LINEARIZABLE}
            reply = await cluster.call("GET /events", query=newest)
            self._query.update(after=reply.position, history=reply.history)
        if self._yielded_to is None:
            self._yielded_to = self._query.get("after", 0)
        while True:
            try:
                events = await self._page(_poll, FOLLOW_POLL_SECONDS, Span(math.inf))
            except PositionError as error:
                # Another cluster shares the position 0, so only a reader without a past goes on.
                shared = error.facts.get("shared_position", -1)
                if shared < int(self._yielded_to) or shared == self._query.get("after"):
                    raise
                # The old history stays until a page arrives, so a further restore is noticed.
                self._query["after"] = shared
                self._forgotten_to = min(self._forgotten_to, shared)
            else:
                self._yielded_to = events[-1].position if events else self._yielded_to
                return events


def filters_of(options: Mapping[str, Any], known: type) -> Fields:
    """The options that are given, with the filters as the API takes them."""
    if unknown := options.keys() - known.__annotations__.keys():
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
    query = without_none(**options)
    query["where"] = _conditions(query.get("where") or {})
    for name in query.keys() & {"since", "until"}:
        query[name] = time_text(query[name], name)
    if not isinstance(query.get("contains"), str | None):
        query["contains"] = list(query["contains"])
    return query


def fresh(cluster: Cluster, query: Fields) -> Callable[[float], Fields]:
    """A node that lags waits until it has what the client has seen."""
    return lambda _: query | {"min_position": cluster.position}


async def pages(
    cluster: Cluster, route: str, query: Fields, is_fresh: bool = True
) -> AsyncIterator[Fields]:
    while True:
        page = (await cluster.call(route, query=fresh(cluster, query) if is_fresh else query)).body
        yield page
        if page["next"] is None:
            return
        query = query | {"after": page["next"]}


def _poll(_: Cluster, seconds: float) -> dict[str, Any]:
    return {"wait": round(seconds * 1_000)}


def _conditions(where: Mapping[str, object]) -> list[str]:
    if not isinstance(where, Mapping) or not all(
        isinstance(path, str) and ":" not in path and isinstance(value, str | int | float | None)
        for path, value in where.items()
    ):
        raise TypeError("where must map paths without a colon to a str, a number, a bool or None")
    return [
        path + ":" + (value if isinstance(value, str) else encode(value).decode())
        for path, value in where.items()
    ]
