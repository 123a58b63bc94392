"""The client for asyncio."""

from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from ssl import SSLContext
from types import EllipsisType
from typing import Any, Self, Unpack

import httpx

from ._counts import CountOptions, Counts, count
from ._lease import Lock
from ._lock import LOCK_TTL_SECONDS, Hold
from ._lookups import Consistency, EventId, TopicSummary, seen, topics
from ._message import Message
from ._models import Event, Published, StoredEvent, new_id
from ._on_asyncio import OnAsyncio
from ._publish import publish
from ._queue import AsyncQueue
from ._read import EventsOptions, Follower, FollowOptions, Reader
from ._results import Results
from ._retention import AsyncRetention
from ._router import Router
from ._settings import ATTEMPT_SECONDS, TIMEOUT_SECONDS, Nodes, Settings
from ._token import TokenSource
from ._topic import AsyncTopic
from ._work import Worker
from ._work_options import Topics, WorkOptions


class AsyncSekali:
    """A client for one event loop. It takes the same arguments as Sekali."""

    def __init__(
        self,
        nodes: Nodes | None = None,
        *,
        token: TokenSource | None = None,
        timeout: float = TIMEOUT_SECONDS,
        attempt_timeout: float = ATTEMPT_SECONDS,
        verify: SSLContext | bool = True,
        transport: httpx.AsyncBaseTransport | None = None,
    ) -> None:
        settings = Settings(nodes, token, timeout, attempt_timeout)
        self._runtime = OnAsyncio(verify, transport)
        self._router = Router(self._runtime, settings)
        self.queue = AsyncQueue(self._router)
        self.retention = AsyncRetention(self._router)

    async def publish(
        self,
        topic: str,
        payload: dict[str, Any] | None = None,
        *,
        event_id: str | EllipsisType = ...,
        source: str | None = None,
        timestamp: datetime | str | None = None,
        run_at: datetime | str | None = None,
        delay_sec: float | timedelta | None = None,
        if_held: Lock | None = None,
    ) -> Published:
        """Stores an event once for its topic and id. Without an id, one is generated."""
        event_id = new_id() if event_id is ... else event_id
        event = Event(
            topic,
            payload,
            event_id=event_id,
            source=source,
            timestamp=timestamp,
            run_at=run_at,
            delay_sec=delay_sec,
        )
        return (await self.publish_many([event], if_held=if_held))[0]

    async def publish_many(
        self, events: Iterable[Event], *, if_held: Lock | None = None
    ) -> list[Published]:
        """Stores a batch, and returns its results in order."""
        return await publish(self._router, events, if_held)

    async def get(self, topic: str, event_id: str) -> StoredEvent | None:
        """Returns the event, or None if it was never stored or is forgotten."""
        found = [event async for event in self.events(topic, event_id=event_id)]
        return found[0] if found else None

    def events(
        self, topic: str = "**", **options: Unpack[EventsOptions]
    ) -> AsyncIterator[StoredEvent]:
        """Iterates over the stored events that match a topic or pattern, and all filters."""
        return _iterate(Reader(self._router, topic, options))

    def follow(
        self, topic: str = "**", **options: Unpack[FollowOptions]
    ) -> AsyncIterator[StoredEvent]:
        """Iterates without end over new events, or over all from `after` or `since`."""
        return _iterate(Follower(self._router, topic, options))

    async def seen(
        self, ids: Iterable[EventId], *, consistency: Consistency = "local"
    ) -> list[int | None]:
        """The position of each `(topic, event_id)`. None means that it was never accepted."""
        return await seen(self._router, ids, consistency)

    def topics(self, *, consistency: Consistency = "local") -> AsyncIterator[TopicSummary]:
        """Iterates over all topics, in the order of their names."""
        return topics(self._router, consistency)

    async def count(self, topic: str = "**", **options: Unpack[CountOptions]) -> Counts:
        """Counts the matching events by the values of a field, with percentiles of another."""
        return await count(self._router, topic, options)

    async def work(
        self,
        topic: Topics,
        handler: Callable[[Message], Awaitable[Results]],
        **options: Unpack[WorkOptions],
    ) -> None:
        """Handles messages until `stop` is set, and stores the events that `handler` returns."""
        await Worker(self._router, topic, handler, **options).run()

    def topic[P = dict[str, Any]](
        self, name: Topics, model: type[P] | None = None, *, omit_unset: bool = False
    ) -> AsyncTopic[P]:
        """A topic or pattern whose payloads are instances of a dataclass or a pydantic model.

        With `omit_unset`, a field that is None, and None by default, is not stored.
        """
        return AsyncTopic(self, name, model, omit_unset)

    @asynccontextmanager
    async def lock(
        self,
        resource: str,
        *,
        wait: float | None = None,
        ttl: float = LOCK_TTL_SECONDS,
        shared: bool = False,
        on_lost: Callable[[], object] | None = None,
    ) -> AsyncIterator[Lock]:
        """Holds and renews a lock for a block, whose end raises LeaseLost if it was lost.

        Raises Locked after `wait` seconds. By default it waits until the lock is free.
        """
        hold = Hold(self._router, resource, ttl, shared)
        lease = await hold.acquire(wait, on_lost)
        try:
            yield lease
            lease.check()
        finally:
            await hold.release()

    async def aclose(self) -> None:
        """Releases locks and messages. Running calls fail, so stop workers first."""
        await self._runtime.close()

    async def __aenter__(self) -> Self:
        """Opens a closed client again, also on another event loop."""
        self._runtime.open()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.aclose()


async def _iterate(reader: Reader) -> AsyncIterator[StoredEvent]:
    while reader.has_more:
        for event in await reader.next_page():
            yield event
