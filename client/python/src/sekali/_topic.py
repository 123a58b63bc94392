"""A topic with the class of its payloads: a thin layer over `publish`, `work` and `follow`."""

import inspect
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any, TypedDict, Unpack

from ._errors import InvalidRequest
from ._lease import Lock
from ._message import Message
from ._models import Event, Published, StoredEvent
from ._read import FollowOptions
from ._recurring import CATCH_UP_SECONDS, Recurring
from ._results import Results
from ._router import WILDCARDS, Router, levels
from ._schedule import Schedule
from ._schema import PayloadError, checked_json, loader_of
from ._wire import encode, event_fields, without_none
from ._work_options import Topics, WorkerOptions, checked_topics
lazy from ._async import AsyncSekali
lazy from ._sync import Sekali


class _Fields(TypedDict, total=False):
    source: str | None
    timestamp: datetime | str | None
    run_at: datetime | str | None
    delay_sec: float | timedelta | None


class EventOptions(_Fields, total=False):
    event_id: str


class PublishOptions(_Fields, total=False):
    if_held: Lock | None


class _Typed[P]:
    def __init__(
        self, router: Router, name: Topics, model: type[P] | None, omit_unset: bool
    ) -> None:
        if omit_unset and model is None:
            raise TypeError("omit_unset needs a model, whose defaults say what is unset")
        self._router = router
        self._names = checked_topics(name)
        self._load = None if model is None else loader_of(model)
        self._omit_unset = omit_unset

    def event(self, payload: P, **options: Unpack[EventOptions]) -> Event:
        """An event for a handler to return. It is checked as in `publish`, and nothing is sent."""
        event = Event(self._name, self._stored(payload), **options)
        if not isinstance(event.event_id, str):
            detail = "event_id must be a str; to get the default id, leave it out"
            raise InvalidRequest("invalid_event", detail, {"field": "event_id"})
        encode(event_fields(event))
        return event

    def recur(
        self,
        name: str,
        payload: P,
        *,
        cron: str,
        time_zone: str = "UTC",
        catch_up_seconds: float | timedelta = CATCH_UP_SECONDS,
    ) -> Recurring:
        """Publishes the payload whenever the cron expression falls due, from a thread or task.

        Every instance of a program may call it: each run is stored once, under the id NAME/TIME.
        """
        event, schedule = self.event(payload), Schedule(cron, time_zone)
        return Recurring(self._router, name, event, schedule, catch_up_seconds)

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
        return checked_json(payload, self._load, self._omit_unset)

    def _typed[Item: (Message[Any], StoredEvent[Any])](self, item: Item) -> Item:
        if self._load is None:
            return item
        try:
            return replace(item, payload=self._load(item.payload, "payload"))
        except PayloadError as error:
            error.position = item.position
            raise


class Topic[P = dict[str, Any]](_Typed[P]):
    def __init__(
        self, client: Sekali, name: Topics, model: type[P] | None, omit_unset: bool = False
    ) -> None:
        super().__init__(client._router, name, model, omit_unset)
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
        self._client.work(
            self._names, lambda message: handler(self._typed(message)), **_of_worker(group, options)
        )

    def follow(self, **options: Unpack[FollowOptions]) -> Iterator[StoredEvent[P]]:
        """Raises PayloadError at an event that does not fit."""
        return (self._typed(event) for event in self._client.follow(self._name, **options))


class AsyncTopic[P = dict[str, Any]](_Typed[P]):
    def __init__(
        self, client: AsyncSekali, name: Topics, model: type[P] | None, omit_unset: bool = False
    ) -> None:
        super().__init__(client._router, name, model, omit_unset)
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
        await self._client.work(
            self._names, lambda message: handler(self._typed(message)), **_of_worker(group, options)
        )

    def follow(self, **options: Unpack[FollowOptions]) -> AsyncIterator[StoredEvent[P]]:
        """Raises PayloadError at an event that does not fit."""
        return (self._typed(event) async for event in self._client.follow(self._name, **options))


def _of_worker(group: str, options: WorkerOptions) -> dict[str, Any]:
    if not isinstance(group, str):
        raise TypeError("group must be a str")
    return {**without_none(**options), "group": group}
