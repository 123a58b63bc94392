"""The values that a program gives and gets."""

import os
import time
from dataclasses import KW_ONLY, dataclass, field, fields
from datetime import datetime, timedelta
from typing import Any, Literal


def new_id() -> str:
    """Ids ascend for the store's sake. They have no state, so a fork cannot repeat one.

    uuid.uuid7() has a counter: after 28 of 200 forks, only 32 random bits told the next ids apart.
    """
    return f"{time.time_ns():016x}{os.urandom(8).hex()}"


class GeneratedId(str):
    """An id that the program has not chosen, so a worker may replace it with a stable one."""

    __slots__ = ()


@dataclass(slots=True, eq=False)
class Event:
    """An event to publish. It has its id from the start, so publishing it twice stores it once."""

    topic: str
    payload: dict[str, Any] | None = None
    _: KW_ONLY
    event_id: str = field(default_factory=lambda: GeneratedId(new_id()))
    source: str | None = None
    timestamp: datetime | str | None = None
    run_at: datetime | str | None = None
    """No consumer group gets the event before this time. `delay_sec` is the alternative."""
    delay_sec: float | timedelta | None = None
    key_from: str | None = None
    """For a copy of a stored event: its `key_from`, so that the copy has the same `key`."""

    def __post_init__(self) -> None:
        """A model that cannot be stored raises here, where a handler's unit test sees it."""
        if not isinstance(self.payload, dict | None):
            from ._schema import without_models  # It imports this module.

            self.payload = without_models(self.payload)

    def __eq__(self, other: object) -> bool:
        """Two generated ids count as equal, so that a test can compare a handler's result."""
        if not isinstance(other, Event) or type(other) is not type(self):
            return NotImplemented
        names = {each.name for each in fields(self)}
        if isinstance(self.event_id, GeneratedId) and isinstance(other.event_id, GeneratedId):
            names.remove("event_id")
        return all(getattr(self, name) == getattr(other, name) for name in names)


@dataclass(slots=True)
class Published:
    """The result of publishing one event."""

    topic: str
    event_id: str
    outcome: Literal["accepted", "duplicate"]
    position: int
    conflict: bool
    """The stored event has other content, and this one was discarded."""
    maybe_own: bool
    """This duplicate may have been stored by an earlier attempt of the same call."""


@dataclass(slots=True)
class _Stored[P]:
    topic: str
    event_id: str
    payload: P
    position: int
    source: str
    timestamp: str
    received_at: str


STORED_FIELDS = tuple(_Stored.__annotations__)


@dataclass(slots=True)
class StoredEvent[P = dict[str, Any]](_Stored[P]):
    """An event as it is read. To resume after it, save `position` and `history`."""

    history: str
    cloudevent: bool
    run_at: str | None = None
    key_from: str | None = None
