"""The times at which a cron expression falls due in a time zone, in seconds since 1970.

Cron libraries disagree on the days when clocks change. So the library only lists the readings of a
clock that match, and one rule, which the TypeScript client has too, turns them into instants. Both
are tested with tests/client/schedule-cases.json.
"""

import re
from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import count
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from cronsim import CronSim, CronSimError

MINUTE = 60
DAY = 86_400

_VALUE = "(?:[0-9]{1,2}|[A-Z]{3})"
_ITEM = rf"(?:{_VALUE}|(?:\*|{_VALUE}-{_VALUE})/[0-9]{{1,2}}|{_VALUE}-{_VALUE})"
_ITEMS = _ITEM, _ITEM, f"(?:{_ITEM}|L)", _ITEM, f"(?:{_ITEM}|{_VALUE}#[1-5])"
# What the libraries of both clients read alike.
_SYNTAX = re.compile(" ".join(rf"(?:\*|{item}(?:,{item})*)" for item in _ITEMS))
_VALUES_PER_FIELD = 60, 24, 31, 12, 7
# They mislead: EST, for one, has no summer time.
_ABBREVIATION = re.compile("(?!UTC|GMT)[A-Z]{3}", re.IGNORECASE)


class Schedule:
    def __init__(self, cron: str, time_zone: str) -> None:
        if not isinstance(cron, str) or not isinstance(time_zone, str):
            raise TypeError("cron and time_zone must each be a str")
        no_zone = ValueError(f"{time_zone} is no time zone, such as UTC or Europe/Berlin")
        if _ABBREVIATION.fullmatch(time_zone):
            raise no_zone
        try:
            self._zone = UTC if time_zone == "UTC" else ZoneInfo(time_zone)
        except ZoneInfoNotFoundError, ValueError, OSError:
            raise no_zone from None
        fields = cron.upper().split()
        self.cron = " ".join(fields).replace("-SUN", "-7")
        self.time_zone = time_zone
        if fault := _fault_of(self.cron):
            raise ValueError(f'cron "{self.cron}" {fault}')
        # It names times of day, which come once a day however the clocks change.
        self._has_fixed_times = "*" not in fields[0] + fields[1]

    def runs(self, after: int, until: int) -> Iterator[int]:
        """The runs after `after`, up to and including `until`, in order."""
        for start in range(after, until, DAY):
            yield from self._runs_of_day(start, min(start + DAY, until))

    def _runs_of_day(self, after: int, until: int) -> list[int]:
        """No zone changes its offset twice within three days."""
        offsets = [self._offset(after - DAY), self._offset(until + DAY)]
        runs: set[int] = set()
        for reading in CronSim(self.cron, datetime.fromtimestamp(after + min(offsets), UTC)):
            if reading.timestamp() > until + max(offsets):
                break
            runs.update(self._instants(int(reading.timestamp()), offsets))
        return sorted(at for at in runs if after < at <= until)

    def _instants(self, reading: int, offsets: list[int]) -> list[int]:
        """A fixed time counts when the clock first shows it, or jumps over it.

        Others count whenever it shows them.
        """
        each_minute = (
            [shown - offset for offset in offsets if self._offset(shown - offset) == offset]
            for shown in count(reading, MINUTE)
        )
        return next(filter(None, each_minute))[:1] if self._has_fixed_times else next(each_minute)

    def _offset(self, at: int) -> int:
        return int(datetime.fromtimestamp(at, self._zone).replace(tzinfo=UTC).timestamp()) - at


def _fault_of(cron: str) -> str | None:
    if not _SYNTAX.fullmatch(cron):
        return 'must have five fields: minute, hour, day, month and weekday, as in "0 9 * * 1-5"'
    _, _, day, _, weekday = fields = cron.split()
    # Some crons then want both to match, and others either.
    if "*" not in (day, weekday) and "*" in day + weekday:
        return "has both days and weekdays, so write a range in place of */"
    for field, values in zip(fields, _VALUES_PER_FIELD, strict=True):
        if any(int(step) > values for step in re.findall("/([0-9]+)", field)):
            return f"is wrong: the step of {field} is longer than its field"
    try:
        first = next(CronSim(cron, datetime.fromtimestamp(0, UTC)), None)
    except CronSimError as error:
        return f"is wrong: {error}"
    return None if first else "never falls due"
