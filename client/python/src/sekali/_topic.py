"""A topic with the class of its payloads: a thin layer over `publish`, `work` and `follow`."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Generic, TypedDict, TypeVar

from ._errors import InvalidRequest
from ._lease import Lock
from ._message import Message
from ._models import P, Published, StoredEvent
from ._read import FollowOptions
from ._results import Results
from ._router import WILDCARDS, levels
from ._schema import PayloadError, dump, loader_of, need_same
from ._wire import decode, encode
from ._work_options import Topics, WorkerOptions, checked_topics

if TYPE_CHECKING:
    from typing_extensions import Unpack

    from ._async import AsyncSekali
    from ._sync import Sekali

Item = TypeVar("Item", Message[Any], StoredEvent[Any])


class PublishOptions(TypedDict, total=False):
    source: str | None
    timestamp: datetime | str | None
    run_at: datetime | str | None
    delay_sec: float | timedelta | None
    if_held: Lock | None


class _Typed:
    def __init__(self, name: Topics, model: type | None) -> None:
        self._names = checked_topics(name)
        self._load = None if model is None else loader_of(model)

    @property
    def _name(self) -> str:
        if len(self._names) > 1:
            raise ValueError(f"this call needs one topic; call topic() with one of {self._names}")
        return self._names[0]

    def _stored(self, payload: object) -> Any:
        """Checks the payload as a worker will see it."""
        if any(level in WILDCARDS for level in levels(self._name)):
            detail = f"{self._name} is a pattern; publish to one of its topics"
            raise InvalidRequest("invalid_event", detail, {"field": "topic"})
        if self._load is None:
            return payload
        try:
            stored = dump(payload)
            loaded = self._load(decode(encode({"payload": stored}))["payload"], "payload")
            need_same(payload, loaded, "payload")
        except PayloadError as error:
            raise InvalidRequest("invalid_event", str(error), {"field": error.field}) from None
        return stored

    def _typed(self, item: Item) -> Item:
        if self._load is None:
            return item
        try:
            return replace(item, payload=self._load(item.payload, "payload"))
        except PayloadError as error:
            error.position = item.position
            raise


class Topic(_Typed, Generic[P]):
    def __init__(self, client: Sekali, name: Topics, model: type[P] | None) -> None:
        super().__init__(name, model)
        self._client = client

    def publish(self, event_id: str, payload: P, **options: Unpack[PublishOptions]) -> Published:
        """Stores the payload once under this id. Raises InvalidRequest if it does not fit."""
        return self._client.publish(self._name, self._stored(payload), event_id=event_id, **options)

    def work(
        self,
        handler: Callable[[Message[P]], Results],
        *,
        group: str,
        **options: Unpack[WorkerOptions],
    ) -> None:
        """A message that does not fit fails with a PayloadError, and is retried like any other."""
        if not callable(handler) or inspect.iscoroutinefunction(handler):
            raise TypeError("the handler must be a function, and an async one needs AsyncSekali")
        options.setdefault("exclusive", True)
        self._client.work(
            self._names, lambda message: handler(self._typed(message)), group=group, **options
        )

    def follow(self, **options: Unpack[FollowOptions]) -> Iterator[StoredEvent[P]]:
        """Raises PayloadError at an event that does not fit."""
        return (self._typed(event) for event in self._client.follow(self._name, **options))


class AsyncTopic(_Typed, Generic[P]):
    def __init__(self, client: AsyncSekali, name: Topics, model: type[P] | None) -> None:
        super().__init__(name, model)
        self._client = client

    async def publish(
        self, event_id: str, payload: P, **options: Unpack[PublishOptions]
    ) -> Published:
        """Stores the payload once under this id. Raises InvalidRequest if it does not fit."""
        stored = self._stored(payload)
        return await self._client.publish(self._name, stored, event_id=event_id, **options)

    async def work(
        self,
        handler: Callable[[Message[P]], Awaitable[Results]],
        *,
        group: str,
        **options: Unpack[WorkerOptions],
    ) -> None:
        """A message that does not fit fails with a PayloadError, and is retried like any other."""
        if not callable(handler):
            raise TypeError("the handler must be a function")
        options.setdefault("exclusive", True)
        await self._client.work(
            self._names, lambda message: handler(self._typed(message)), group=group, **options
        )

    def follow(self, **options: Unpack[FollowOptions]) -> AsyncIterator[StoredEvent[P]]:
        """Raises PayloadError at an event that does not fit."""
        return (self._typed(event) async for event in self._client.follow(self._name, **options))
