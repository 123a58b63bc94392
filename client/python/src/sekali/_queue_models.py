"""The values that the calls of `client.queue` take and return."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, fields
from typing import Any, Literal, TypedDict

State = Literal["scheduled", "waiting", "held", "retrying", "dead", "done", "skipped", "unknown"]
Discardable = Literal["scheduled", "waiting", "retrying", "dead"]


class GroupSettings(TypedDict, total=False):
    start: Literal["first", "now"] | int
    order: Literal["none", "topic", "source"]
    per_key: int
    fair: bool
    """A free slot goes to the source with the fewest running messages."""
    max_deliveries: int
    retry_seconds: Sequence[int]
    change_order: bool
    """Allows `order` to differ from that of the existing group, which keeps its progress."""
    allow_overlap: bool
    """Creates the group although one of this name has an overlapping topic."""
    exclusive: bool
    """Deprecated, and without effect: an overlap is refused unless `allow_overlap` is set."""


class Rate(TypedDict):
    count: int
    seconds: int


class SetUpOptions(GroupSettings, total=False):
    paused: bool
    rate: Rate | None


class Which(TypedDict, total=False):
    event_id: str
    topic: str
    """With `event_id`, in a group over a pattern: the topic of the event."""
    positions: Iterable[int]
    shard: int
    """With `positions`, in a group over several shards: the shard that they belong to."""


class DiscardOptions(Which, total=False):
    source: str
    """In place of the others: the waiting, retrying and scheduled messages of this source."""
    state: Discardable | Sequence[Discardable]
    """Only the messages in this state, or in one of these. A `source` needs it for dead ones."""


@dataclass(slots=True)
class Steered:
    """How many messages a call has changed."""

    count: int
    maybe_more: bool = False
    """An attempt got no response. What it has changed is not in `count`."""
    stopped_early: bool = False
    """The group had no room for the rest of a redrive. Repeat it after workers catch up."""


@dataclass(slots=True)
class GroupInfo:
    """The settings and counts of a consumer group in one shard."""

    topic: str
    group: str
    shard: int
    start: str | int | dict[str, str]
    order: str
    per_key: int
    max_deliveries: int
    retry_seconds: list[int]
    waiting: int
    held: int
    retrying: int
    dead: int
    oldest_seconds: float | None
    oldest_unfinished_seconds: float | None = None
    done: int | None = None
    forgotten: int = 0
    scheduled: int = 0
    paused: bool = False
    rate: Rate | None = None
    stalled: bool = False
    """Nothing is running, although messages have waited for a minute without a reason."""
    counted_at: str | None = None
    """Only for a group over many topics, whose counts can be a minute old."""
    fair: bool = False
    discarded: int = 0
    """Those of `done` that are known to be discarded."""


@dataclass(slots=True)
class MessageInfo:
    """The state of an event in one consumer group."""

    topic: str
    event_id: str
    position: int
    shard: int
    key: str
    received_at: str
    group: str
    group_topic: str
    state: State
    failures: int = 0
    reason: str | None = None
    due_at: str | None = None
    replay: str | None = None
    discarded: bool = False
    """With the state `done`: it was discarded, and no worker has finished it."""
    maybe_discarded: bool = False
    """The group does not know whether it was acknowledged or discarded."""


@dataclass(slots=True)
class MessagesPage:
    messages: list[MessageInfo]
    next: str | None
    """For `after`. It is None at the end, and a page before the end can be short or empty."""


@dataclass(slots=True)
class Reason:
    pattern: str
    count: int
    example: str


@dataclass(slots=True)
class Reasons:
    reasons: list[Reason]
    others: int
    """Dead messages with a rarer pattern than these."""


@dataclass(slots=True)
class Source:
    source: str
    waiting: int
    held: int
    retrying: int


@dataclass(slots=True)
class Sources:
    sources: list[Source]
    others: int
    """Unfinished messages of sources with a smaller backlog."""
    uncounted: int
    """Unfinished messages whose source the node has not read."""


def read_all[T](kind: type[T], items: list[dict[str, Any]], shard: int) -> list[T]:
    """Leaves out the fields that a newer node may add."""
    names = {each.name for each in fields(kind)}  # type: ignore[arg-type]
    whole = (item | {"shard": shard, "event_id": item.get("id")} for item in items)
    return [kind(**{name: item[name] for name in names & item.keys()}) for item in whole]
