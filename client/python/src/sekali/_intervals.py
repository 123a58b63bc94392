"""The ranges of `count`. A node knows only steps of one length, so calendar days are counted in
runs, between which lies the day on which summer time begins or ends."""

from datetime import UTC, datetime, timedelta
from itertools import groupby, pairwise

from ._cluster import Fields

INTERVALS_MAX = 1_000
STEP_DAYS_MAX = 36_600


def runs_of_days(since: str, until: str, days: int) -> list[tuple[int, Fields]]:
    """The number of each run's first interval, and the part of the query that it replaces."""
    try:
        starts = _starts(_time_of(since), _time_of(until), days)
    except (ValueError, OverflowError) as error:
        raise ValueError(f"step_days cannot divide {since} to {until}: {error}") from None
    runs: list[tuple[int, Fields]] = []
    first = 0
    for step, same in groupby(end - start for start, end in pairwise(starts)):
        last = first + len(list(same))
        if step:  # A zone that has moved across the date line lacks a day.
            end = until if last == len(starts) - 1 else starts[last]
            milliseconds = step // timedelta(milliseconds=1)
            runs.append((first, {"since": starts[first], "until": end, "step": milliseconds}))
        first = last
    return runs


def range_before(since: str, until: str) -> Fields | None:
    """It has the same length, and ends at `since`. None if Python's calendar lacks it."""
    try:
        start = _time_of(since)
        return {"since": start - (_time_of(until) - start), "until": since}
    except ValueError, OverflowError:
        return None


def _starts(since: datetime, until: datetime, days: int) -> list[datetime]:
    """In the time zone of the process. The last one is not before `until`."""
    if until <= since:
        raise ValueError("until must be after since")
    local = since.astimezone().replace(tzinfo=None)
    midnight = local.replace(hour=0, minute=0, second=0, microsecond=0)
    # Where summer time begins at midnight, that day begins at one o'clock.
    if midnight.timestamp() == since.timestamp():
        local = midnight
    starts = [since]
    while starts[-1] < until:
        if len(starts) > INTERVALS_MAX:
            raise ValueError(f"that gives more than {INTERVALS_MAX} intervals")
        following = local + timedelta(days * len(starts))
        starts.append(datetime.fromtimestamp(following.timestamp(), UTC))
    return starts


def _time_of(text: str) -> datetime:
    if (time := datetime.fromisoformat(text.upper())).utcoffset() is None:
        raise ValueError(f"{text} has no offset")
    return time.astimezone(UTC)
