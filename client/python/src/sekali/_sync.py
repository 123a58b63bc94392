"""The blocking client."""

import inspect
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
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
from ._on_threads import OnThreads, each_of, run
from ._publish import publish
from ._queue import AsyncQueue
from ._read import EventsOptions, Follower, FollowOptions, Reader
from ._results import Results
from ._retention import AsyncRetention
from ._router import Router
from ._settings import ATTEMPT_SECONDS, TIMEOUT_SECONDS, Nodes, Settings
from ._sync_queue import Queue
from ._sync_retention import Retention
from ._topic import Topic
from ._work import Worker
from ._work_options import Topics, WorkOptions


class Sekali:
    """A client that threads can share, and that survives a fork.

    `nodes` and `token` default to SEKALI_NODES and SEKALI_TOKEN. `timeout` is the seconds for a
    request with all its retries, and `attempt_timeout` those after which a silent node is left.
    A function for the token is asked again after a refusal.
    """

    def __init__(
        self,
        nodes: Nodes | None = None,
        *,
        token: str | Callable[[], str] | None = None,
        timeout: float = TIMEOUT_SECONDS,
        attempt_timeout: float = ATTEMPT_SECONDS,
        verify: SSLContext | bool = True,
        transport: httpx.BaseTransport | None = None,
    ) -> None:
        settings = Settings(nodes, token, timeout, attempt_timeout)
        self._runtime = OnThreads(verify, transport)
        self._router = Router(self._runtime, settings)
        self.queue = Queue(AsyncQueue(self._router))
        self.retention = Retention(AsyncRetention(self._router))

    def publish(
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
        return self.publish_many([event], if_held=if_held)[0]

    def publish_many(
        self, events: Iterable[Event], *, if_held: Lock | None = None
    ) -> list[Published]:
        """Stores a batch, and returns its results in order."""
        return run(publish(self._router, events, if_held))

    def get(self, topic: str, event_id: str) -> StoredEvent | None:
        """Returns the event, or None if it was never stored or is forgotten."""
        return next(self.events(topic, event_id=event_id), None)

    def events(self, topic: str = "**", **options: Unpack[EventsOptions]) -> Iterator[StoredEvent]:
        """Iterates over the stored events that match a topic or pattern, and all filters."""
        return _iterate(Reader(self._router, topic, options))

    def follow(self, topic: str = "**", **options: Unpack[FollowOptions]) -> Iterator[StoredEvent]:
        """Iterates without end over new events, or over all from `after` or `since`."""
        return _iterate(Follower(self._router, topic, options))

    def seen(
        self, ids: Iterable[EventId], *, consistency: Consistency = "local"
    ) -> list[int | None]:
        """The position of each `(topic, event_id)`. None means that it was never accepted."""
        return run(seen(self._router, ids, consistency))

    def topics(self, *, consistency: Consistency = "local") -> Iterator[TopicSummary]:
        """Iterates over all topics, in the order of their names."""
        return each_of(topics(self._router, consistency))

    def count(self, topic: str = "**", **options: Unpack[CountOptions]) -> Counts:
        """Counts the matching events by the values of a field, with percentiles of another."""
        return run(count(self._router, topic, options))

    def work(
        self, topic: Topics, handler: Callable[[Message], Results], **options: Unpack[WorkOptions]
    ) -> None:
        """Handles messages until `stop` is set, and stores the events that `handler` returns."""
        if inspect.iscoroutinefunction(handler):
            raise TypeError("an async handler needs AsyncSekali")
        run(Worker(self._router, topic, handler, **options).run())

    def topic[P = dict[str, Any]](
        self, name: Topics, model: type[P] | None = None, *, omit_unset: bool = False
    ) -> Topic[P]:
        """A topic or pattern whose payloads are instances of a dataclass or a pydantic model.

        With `omit_unset`, a field that is None, and None by default, is not stored.
        """
        return Topic(self, name, model, omit_unset)

    @contextmanager
    def lock(
        self,
        resource: str,
        *,
        wait: float | None = None,
        ttl: float = LOCK_TTL_SECONDS,
        shared: bool = False,
        on_lost: Callable[[], object] | None = None,
    ) -> Iterator[Lock]:
        """Holds and renews a lock for a block, whose end raises LeaseLost if it was lost.

        Raises Locked after `wait` seconds. By default it waits until the lock is free.
        """
        hold = Hold(self._router, resource, ttl, shared)
        lease = run(hold.acquire(wait, on_lost))
        try:
            yield lease
            lease.check()
        finally:
            run(hold.release())

    def close(self) -> None:
        """Releases locks and messages. Running calls fail, so stop workers first."""
        self._runtime.close()

    def __enter__(self) -> Self:
        """Opens a closed client again."""
        self._runtime.open()
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _iterate(reader: Reader) -> Iterator[StoredEvent]:
    while reader.has_more:
        yield from run(reader.next_page())
