"""Turns a record of `logging` into a payload, with the field names that searches know."""

import json
import logging
import traceback
from collections.abc import Mapping
from contextlib import suppress
from decimal import Decimal
from typing import Any

from ._errors import InvalidRequest
from ._wire import encode

TEXT_LENGTH_MAX = 65_536
FIELD_DEPTH_MAX = 8
MESSAGE_DEPTH_MAX = 32

_USUAL_LEVELS = {"debug", "info", "warning", "error", "critical"}
# To a search, these outrank `level`.
_LEVEL_FIELDS = {"severity_number", "severity", "levelname"}

_STANDARD = {*vars(logging.LogRecord("", 0, "", 0, "", (), None)), "message", "asctime"}


def payload_of(record: logging.LogRecord, message: str, host: str) -> dict[str, Any]:
    structured = _structure_of(record, message)
    texts = (structured.get(name) for name in ("message", "msg", "event"))
    payload: dict[str, Any] = {
        "level": record.levelname.lower(),
        "message": _cut(next((text for text in texts if isinstance(text, str)), message)),
        "logger": record.name,
        "host": host,
        "pid": record.process,
        "caller": f"{record.filename}:{record.lineno}",
    }
    if record.exc_info and record.exc_info[1] is not None:
        payload["exception"] = {
            "type": type(record.exc_info[1]).__qualname__,
            "message": text_of(record.exc_info[1]),
            "stacktrace": _cut("".join(traceback.format_exception(*record.exc_info))),
        }
    elif record.exc_text:
        payload["exception"] = {"stacktrace": _cut(record.exc_text)}
    if record.stack_info:
        payload["stack"] = _cut(record.stack_info)
    extra = {name: value for name, value in vars(record).items() if name not in _STANDARD}
    if payload["level"] not in _USUAL_LEVELS or _LEVEL_FIELDS & {*extra, *structured}:
        # OpenTelemetry has four numbers for each of Python's tens.
        payload["severity_number"] = 1 + 4 * max(0, min((record.levelno or 0) // 10, 5))
    for key, value in (*extra.items(), *structured.items()):
        name = text_of(key)
        field = _field(value)
        while name in payload and payload[name] != field:
            name = f"extra_{name}"
        payload[name] = field
    return payload


def _structure_of(record: logging.LogRecord, message: str) -> Mapping[Any, Any]:
    """The fields of a message that is a JSON object or a dict, as structlog makes them."""
    if not message.startswith("{") or len(message) > TEXT_LENGTH_MAX:
        return {}
    with suppress(ValueError, ArithmeticError, RecursionError):
        fields: Any = record.msg
        # A formatter may have removed a secret.
        if not isinstance(fields, Mapping) or message != str(fields):
            fields = json.loads(message, parse_float=_exact)
        if _depth_of(fields) <= MESSAGE_DEPTH_MAX:
            return dict(fields)
    return {}


def _exact(digits: str) -> float | str:
    return float(digits) if Decimal(repr(float(digits))) == Decimal(digits) else digits


def _depth_of(value: object) -> int:
    inner = list(value.values()) if isinstance(value, Mapping) else value
    return 1 + max(map(_depth_of, inner), default=0) if isinstance(inner, list | tuple) else 0


def _field(value: object) -> object:
    """One value that is huge or has no JSON form must not cost the whole record."""
    plain = _plain(value, ())
    return plain if len(encode(plain)) <= TEXT_LENGTH_MAX else text_of(value)


def _plain(value: object, parents: tuple[int, ...]) -> object:
    with suppress(InvalidRequest):
        encode(value)
        return value
    if len(parents) < FIELD_DEPTH_MAX and id(value) not in parents:
        parents = (*parents, id(value))
        if isinstance(value, dict):
            return {text_of(key): _plain(inner, parents) for key, inner in value.items()}
        if isinstance(value, list | tuple | set | frozenset):
            return [_plain(inner, parents) for inner in value]
    return text_of(value)


def text_of(value: object) -> str:
    try:
        return _cut(str(value))
    except Exception:
        return f"<unprintable {type(value).__name__}>"


def _cut(text: str) -> str:
    """Keeps both ends, because a traceback has its cause last."""
    # Nodes refuse lone surrogates, which stand for the undecodable bytes of a file name.
    text = text.encode(errors="backslashreplace").decode()
    if len(text) <= TEXT_LENGTH_MAX:
        return text
    half = TEXT_LENGTH_MAX // 2
    return f"{text[:half]}[{len(text) - TEXT_LENGTH_MAX} characters cut]{text[-half:]}"
