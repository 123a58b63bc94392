"""Counts events. A response covers what its node had time for, so all pages and shards add up."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, TypedDict

from ._cluster import Fields
from ._intervals import STEP_DAYS_MAX, range_before, runs_of_days
from ._read import filters_of, pages
from ._router import Router
from ._settings import in_range
from ._wire import plain, seconds_of

# The extremes of RFC 3339, and the step that makes them one interval.
_ALL_TIME = {"since": "0000-01-01T00:00:00+23:59", "until": "9999-12-31T23:59:59.999-23:59"}
_ENDLESS_STEP_MS = 2**53 - 1
# The buckets of a node's DDSketch grow by this factor, and the number 1 has this key.
_GROWTH = 1.02
_KEY_OF_ONE = 40_000


class CountOptions(TypedDict, total=False):
    source: str | None
    since: datetime | str | None
    until: datetime | str | None
    q: str | None
    contains: str | Sequence[str] | None
    where: Mapping[str, str | int | float | bool | None] | None
    consistency: Literal["local", "linearizable"]
    by: str | None
    of: str | None
    mask: bool
    step: float | timedelta | None
    step_days: int | None


@dataclass(slots=True)
class Numbers:
    """Of some events. All but `count` need `of`, and each percentile is within 1 %."""

    count: int
    without_number: int | None = None
    sum: float | None = None
    min: float | None = None
    max: float | None = None
    p50: float | None = None
    p95: float | None = None
    p99: float | None = None


@dataclass(slots=True)
class CountedGroup(Numbers):
    value: str | None = None
    """None for the events without the field, and for all events without `by`."""
    example: str | None = None
    """With `mask`, a value that has this pattern."""
    new: bool | None = None
    """With `mask` and `since`: the range of the same length before lacks it. None if unknown."""
    count_max: int | None = None
    """If `count` may be too low, the most events that can have this value."""
    intervals: list[Numbers] = field(default_factory=list)
    """With `step` or `step_days`, beginning at `since`."""


@dataclass(slots=True)
class Counts:
    count: int
    """All matching events. It is always exact."""
    groups: list[CountedGroup]
    """The largest first."""
    other: CountedGroup | None
    """If there were too many values, the events of the rarer ones."""


async def count(router: Router, topic: str, options: Mapping[str, Any]) -> Counts:
    query = filters_of(options, CountOptions)
    step, days = query.pop("step", None), query.pop("step_days", None)
    if step is not None and "since" not in query:
        raise TypeError("step needs since")
    if days is not None and (step is not None or "since" not in query):
        raise TypeError("step_days needs since, and no step")
    if query.pop("mask", False):
        if "by" not in query:
            raise TypeError("mask needs by, such as 'message'")
        query["mask"] = "true"
    if "since" in query:  # All pages and shards must count the same intervals.
        query.setdefault("until", datetime.fromtimestamp(router.runtime.wall(), UTC))
    query["step"] = _ENDLESS_STEP_MS
    if step is not None:
        query["step"] = round(1_000 * in_range("step", seconds_of(step), 0.001, 10**12))
    query = plain(_ALL_TIME | query | {"topic": topic})
    since, until = str(query["since"]), str(query["until"])
    runs: list[tuple[int, Fields]] = [(0, {})]
    if days is not None:
        in_range("step_days", days, 1, STEP_DAYS_MAX, whole=True)
        runs = runs_of_days(since, until, days)
    total = await _total(router, query, runs)
    counts = total.counts("of" in query, has_intervals=step is not None or days is not None)
    if counts.groups and "mask" in query and (before := range_before(since, until)):
        query.pop("of", None)
        earlier = await _total(router, query, [(0, before | {"step": _ENDLESS_STEP_MS})])
        for group in counts.groups:
            group.new = earlier.lacks(group.value)
    return counts


async def _total(router: Router, query: Fields, runs: list[tuple[int, Fields]]) -> Total:
    total = Total()
    for cluster in await router.clusters_of(query["topic"]):
        for first, own in runs:
            async for page in pages(cluster, "GET /histogram", query | plain(own)):
                total.add(page, first)
    return total


class Total:
    """A value has at most `_unlisted_max` events that are counted in `other` instead."""

    def __init__(self) -> None:
        self._count = self._intervals = self._unlisted_max = 0
        self._groups: dict[str | None, _Group] = {}
        self._other = _Group(0)

    def add(self, page: Fields, first: int = 0) -> None:
        """`first` is the number of the page's first interval."""
        self._count += sum(page["counts"])
        self._intervals = max(self._intervals, first + len(page["counts"]))
        levels = page.get("by_level", {"none": page["counts"]}).items()
        by_level = [{"value": None if one == "none" else one, "counts": own} for one, own in levels]
        listed = {series["value"]: series for series in page.get("groups", by_level)}
        for value, series in listed.items():
            missed_max = 0 if value is None else self._unlisted_max
            self._groups.setdefault(value, _Group(missed_max)).add(series, first)
        if "other" in page:
            self._other.add(page["other"], first)
        for value in self._groups.keys() - listed.keys() - {None}:
            self._groups[value].missed_max += page.get("unlisted_max", 0)
        self._unlisted_max += page.get("unlisted_max", 0)

    def lacks(self, value: str | None) -> bool | None:
        """None if it may be among the rarer values."""
        if value in self._groups and self._groups[value].cells:
            return False
        return None if self._other.cells else True

    def counts(self, has_numbers: bool, has_intervals: bool) -> Counts:
        shape = has_numbers, self._intervals if has_intervals else 0
        groups = [one.counted(value, *shape) for value, one in self._groups.items() if one.cells]
        groups.sort(key=lambda group: (-group.count, group.value is None, group.value))
        other = self._other.counted(None, *shape) if self._other.cells else None
        return Counts(self._count, groups, other)


class _Group:
    def __init__(self, missed_max: int) -> None:
        self.missed_max = missed_max
        self.cells: dict[int, _Cell] = {}
        """Of the intervals that have events."""
        self._all = _Cell()
        self._example: str | None = None

    def add(self, series: Fields, first: int) -> None:
        sketches = series.get("sketches") or [None] * len(series["counts"])
        for interval, (events, sketch) in enumerate(zip(series["counts"], sketches, strict=True)):
            if events:
                self.cells.setdefault(first + interval, _Cell()).add(events, sketch)
                self._all.add(events, sketch)
        if "count_max" in series:
            self.missed_max += series["count_max"] - series["count"]
        self._example = self._example or series.get("example")

    def counted(self, value: str | None, has_numbers: bool, intervals: int) -> CountedGroup:
        cells = (self.cells.get(interval) or _Cell() for interval in range(intervals))
        return CountedGroup(
            **self._all.numbers(has_numbers),
            value=value,
            example=self._example,
            count_max=self._all.events + self.missed_max if self.missed_max else None,
            intervals=[Numbers(**cell.numbers(has_numbers)) for cell in cells],
        )


class _Cell:
    def __init__(self) -> None:
        self.events = self._with_number = 0
        self._sum, self._min, self._max = 0.0, math.inf, -math.inf
        self._buckets: Counter[int] = Counter()

    def add(self, events: int, sketch: Fields | None) -> None:
        self.events += events
        if sketch is not None:
            self._with_number += sketch.get("events", sum(sketch["counts"]))
            self._sum += sketch["sum"]
            self._min, self._max = min(self._min, sketch["min"]), max(self._max, sketch["max"])
            self._buckets.update(dict(zip(sketch["keys"], sketch["counts"], strict=True)))

    def numbers(self, has_numbers: bool) -> Fields:
        numbers: Fields = {"count": self.events}
        if has_numbers:
            numbers.update(without_number=self.events - self._with_number, sum=self._sum)
        if self._buckets:
            numbers.update(min=self._min, max=self._max)
            numbers.update({f"p{percent}": self._percentile(percent) for percent in (50, 95, 99)})
        return numbers

    def _percentile(self, percent: int) -> float:
        """By the nearest rank: the least number that at least this share does not exceed."""
        rank = math.ceil(percent * self._buckets.total() / 100)
        if rank <= 1 or rank >= self._buckets.total():
            return self._min if rank <= 1 else self._max
        keys = iter(sorted(self._buckets))
        while rank > 0:
            rank -= self._buckets[key := next(keys)]
        middle = _GROWTH ** (abs(key) - _KEY_OF_ONE - 1) * (2 * _GROWTH / (1 + _GROWTH))
        return min(max(math.copysign(middle, key) if key else 0, self._min), self._max)
