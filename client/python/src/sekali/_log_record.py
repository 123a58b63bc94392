"""Turns a record of `logging` into a payload, with the field names that searches know."""

import logging
import traceback
from typing import Any

from ._errors import InvalidRequest
from ._wire import encode

TEXT_LENGTH_MAX = 65_536

_STANDARD = {*vars(logging.LogRecord("", 0, "", 0, "", (), None)), "message", "asctime"}


def payload_of(record: logging.LogRecord, message: str, host: str) -> dict[str, Any]:
    payload: dict[str, Any] = {
        "level": record.levelname.lower(),
        "message": _cut(message),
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
    for name, value in vars(record).items():
        if name not in _STANDARD:
            while name in payload:
                name = f"extra_{name}"
            payload[name] = _field(value)
    return payload


def _field(value: object) -> object:
    """One value that is huge or has no JSON form must not cost the whole record."""
    try:
        return value if len(encode(value)) <= TEXT_LENGTH_MAX else text_of(value)
    except InvalidRequest:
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
