"""What a program gives to `work`."""

import math
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from itertools import combinations, zip_longest
from typing import Any, Protocol

from ._failures import VISIBILITY_SECONDS_MAX
from ._message import Message
from ._queue_models import GroupSettings
from ._router import WILDCARDS, levels
from ._settings import in_range
from ._wire import seconds_of

CONCURRENCY_MAX = 1_000
HANDLER_SECONDS_MAX = 604_800
VISIBILITY_SECONDS = 30

Topics = str | Sequence[str]
OnError = Callable[[Exception, Message | None], object]


class Flag(Protocol):
    def is_set(self) -> bool: ...


class WorkerOptions(GroupSettings, total=False):
    concurrency: int
    visibility_timeout: int
    max_seconds: float | timedelta | None
    grace_seconds: float | timedelta | None
    stop: Flag
    on_error: OnError


class WorkOptions(WorkerOptions, total=False):
    group: str


class WorkSettings:
    def __init__(
        self,
        *,
        group: str = "default",
        concurrency: int = 1,
        visibility_timeout: int = VISIBILITY_SECONDS,
        max_seconds: float | timedelta | None = None,
        grace_seconds: float | timedelta | None = None,
        stop: Flag | None = None,
        on_error: OnError | None = None,
        **of_group: Any,
    ) -> None:
        if unknown := of_group.keys() - GroupSettings.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        for name in ("allow_overlap", "exclusive", "change_order", "fair"):
            if not isinstance(of_group.get(name, False), bool):
                raise TypeError(f"{name} must be True or False")
        if not (on_error is None or callable(on_error)):
            raise TypeError("on_error must be a function")
        in_range("concurrency", concurrency, 1, CONCURRENCY_MAX, whole=True)
        in_range("visibility_timeout", visibility_timeout, 1, VISIBILITY_SECONDS_MAX, whole=True)
        self.group = group
        self.concurrency = concurrency
        self.visibility_timeout = visibility_timeout
        self.max_seconds = _limit("max_seconds", max_seconds, 0.001)
        self.grace_seconds = _limit("grace_seconds", grace_seconds, 0)
        self.on_error = on_error
        self.of_group = of_group
        self.is_ending = False
        """The worker stops, whatever the program's flag says."""
        self._stop = stop

    def is_stopping(self) -> bool:
        if self._stop is not None and self._stop.is_set():
            self.is_ending = True
        return self.is_ending


def with_overlap_check(settings: Mapping[str, object]) -> dict[str, object]:
    """During an upgrade, a node of 0.8 refuses an overlap only if it is asked to."""
    others = {name: one for name, one in settings.items() if name != "allow_overlap"}
    return others | {"allow_overlap" if settings.get("allow_overlap") else "exclusive": True}


def checked_topics(given: Topics) -> list[str]:
    topics = list(given) if isinstance(given, Sequence) and not isinstance(given, str) else [given]
    if not topics or not all(isinstance(topic, str) for topic in topics):
        raise TypeError(f"a topic must be a str, or a list with at least one, not {given!r}")
    for one, other in combinations(topics, 2):
        if _overlap(one, other):
            raise ValueError(
                f"the topics {one} and {other} overlap, so jobs would run twice; "
                "list only topics that have no event in common"
            )
    return topics


def _overlap(one: str, other: str) -> bool:
    if set(levels(one) + levels(other)).isdisjoint(WILDCARDS):
        return one == other
    # Without a leading "/", only a wildcard at the beginning matches a topic that has one.
    bare = [topic for topic in (one, other) if not topic.startswith("/")]
    if len(bare) == 1 and levels(bare[0])[0] not in WILDCARDS:
        return False
    for pair in zip_longest(levels(one), levels(other)):
        if "**" in pair or (">" in pair and None not in pair):
            return True
        if None in pair or ("*" not in pair and pair[0] != pair[1]):
            return False
    return True


def _limit(name: str, span: float | timedelta | None, least: float) -> float:
    if span is None:
        return math.inf
    return in_range(name, seconds_of(span), least, HANDLER_SECONDS_MAX)
