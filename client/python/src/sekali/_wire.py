"""Converts between Python values and the JSON of the API."""

import json
from datetime import date, datetime
from decimal import Decimal
from typing import Any
from uuid import UUID

from ._errors import InvalidRequest
from ._models import Event

NAME_LENGTH_MAX = 255


def encode(value: object) -> bytes:
    try:
        return _ENCODER.encode(value).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise InvalidRequest("malformed_json", str(error)) from error


def decode(content: bytes) -> Any:
    """Returns None for what is not JSON."""
    try:
        return json.loads(content)
    except (json.JSONDecodeError, UnicodeDecodeError):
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
        fields["timestamp"] = time_text(event.timestamp)
    return fields


def time_text(time: datetime | str | None) -> str | None:
    if not isinstance(time, datetime):
        return time
    if time.utcoffset() is None:
        raise InvalidRequest("invalid_request", f"{time} has no time zone; call astimezone()")
    return time.isoformat()


def without_none(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _as_text(value: object) -> str:
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, UUID | Decimal):
        return str(value)
    raise TypeError(f"a value of type {type(value).__name__} cannot be written as JSON")


def _long_integer(digits: str) -> int | Decimal:
    try:
        return int(digits)
    except ValueError:
        return Decimal(digits)


_ENCODER = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_as_text
)
