"""Converts between Python values and the JSON of the API."""

import json
import math
from collections.abc import Mapping
from datetime import date, datetime, timedelta
from decimal import Decimal
from itertools import dropwhile
from typing import Any
from uuid import UUID

from ._errors import InvalidRequest
from ._models import Event

NAME_LENGTH_MAX = 255


def encode(value: object) -> bytes:
    try:
        return _ENCODER.encode(value).encode()
    except _NoJsonForm as error:
        field = ".".join(map(str, dropwhile(lambda step: step != "payload", error.path_in(value))))
        detail = f"a value of type {type(error.args[0]).__name__} cannot be written as JSON"
        raise InvalidRequest(
            "malformed_json", f"{field}: {detail}".removeprefix(": "), {"field": field}
        ) from None
    except (TypeError, ValueError, RecursionError) as error:
        raise InvalidRequest("malformed_json", str(error)) from error


def decode(content: bytes) -> Any:
    """Returns None for what is not JSON."""
    try:
        return json.loads(content)
    except json.JSONDecodeError, UnicodeDecodeError:
        return None
    except ValueError:
        # Python limits the digits of an int. One such number must not make its page unreadable.
        return json.loads(content, parse_int=_long_integer)


def event_fields(event: Event) -> dict[str, Any]:
    fields: dict[str, Any] = {"topic": event.topic, "event_id": event.event_id}
    if event.payload is not None:
        fields["payload"] = event.payload
    if event.source is not None:
        fields["source"] = event.source
    if event.timestamp is not None:
        fields["timestamp"] = time_text(event.timestamp, "timestamp")
    if event.run_at is not None:
        fields["run_at"] = time_text(event.run_at, "run_at")
    if event.key_from is not None:
        fields["key_from"] = event.key_from
    if event.delay_sec is not None:
        delay = fields["delay_sec"] = seconds_of(event.delay_sec)
        if not isinstance(delay, int | float) or not 0 <= delay < math.inf:
            detail = f"delay_sec must be seconds or a timedelta, and not negative: {delay!r}"
            raise InvalidRequest("invalid_event", detail, {"field": "delay_sec"})
    return fields


def time_text(time: datetime | timedelta | str | None, field: str) -> str | None:
    if not isinstance(time, datetime | timedelta):
        return time
    if isinstance(time, timedelta):
        fault = "is a span, and no point in time"
    elif time.utcoffset() is None:
        fault = "has no time zone; call astimezone()"
    else:
        return time.isoformat()
    raise InvalidRequest("invalid_request", f"{field} {time} {fault}", {"field": field})


def seconds_of(span: float | timedelta) -> float:
    return span.total_seconds() if isinstance(span, timedelta) else span


def plain(query: Mapping[str, Any]) -> Any:
    """httpx would write the name of an enum's member, where a publish has stored its value."""
    return decode(encode(without_none(**query)))


def without_none(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _as_text(value: object) -> str:
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, UUID | Decimal):
        return str(value)
    raise _NoJsonForm(value)


class _NoJsonForm(Exception):
    def path_in(self, outer: object) -> list[object]:
        """It searches in the encoder's order, so it meets no cycle before the value."""
        if isinstance(outer, dict | list | tuple):
            for step, inner in outer.items() if isinstance(outer, dict) else enumerate(outer):
                if inner is self.args[0]:
                    return [step]
                if rest := self.path_in(inner):
                    return [step, *rest]
        return []


def _long_integer(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)


_ENCODER = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_as_text
)
