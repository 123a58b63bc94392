"""What a handler raises, and the nack that follows from it."""

import math
import re
from contextlib import suppress
from datetime import timedelta
from typing import Any

from ._errors import ResultError
from ._log_record import text_of
from ._settings import in_range
from ._wire import seconds_of

VISIBILITY_SECONDS_MAX = 43_200
REASON_BYTES_MAX = 200
# A first line that only announces the others.
HEADING = re.compile(r"([:\[{(]|\d validation errors? for \S+)\s*$")


class RetryLater(Exception):
    """Raise it in a handler to get the message again later. It counts as no failure."""

    _sekali_mode = "later"

    def __init__(self, seconds: float | timedelta, reason: str = "put off by its handler") -> None:
        super().__init__(seconds, reason)
        wait = in_range("seconds", seconds_of(seconds), -math.inf, math.inf)
        self.seconds = math.ceil(min(max(1, wait), VISIBILITY_SECONDS_MAX))
        self.reason = reason


class GiveUp(Exception):
    """Raise it in a handler, with a reason, if no retry can help. The message is dead at once."""

    # `isinstance` would fail for the classes of another copy of this package.
    _sekali_mode = "dead"


def how_back(error: Exception) -> dict[str, Any]:
    mode = "dead" if isinstance(error, ResultError) else "retry"
    try:
        return _requested_by(error) or {"mode": mode, "reason": _reason(error)}
    except Exception:
        return {"mode": mode, "reason": type(error).__name__}


def first_issue(error: Any) -> tuple[list[str], str]:
    """The path and the message of the first fault in a ValidationError of pydantic."""
    issue = error.errors()[0]
    return [str(step) for step in issue["loc"]], issue["msg"]


def _requested_by(error: Any) -> dict[str, Any] | None:
    """In a group, an ordinary error outranks GiveUp, which outranks the longest RetryLater."""
    mode = getattr(type(error), "_sekali_mode", None)
    if mode == "later":
        return {"mode": mode, "delay_sec": error.seconds, "reason": _cut(text_of(error.reason))}
    if mode == "dead":
        return {"mode": mode, "reason": _cut(_message(error)) or "its handler gave up"}
    requests = [how for member in _members(error) if (how := _requested_by(member))]
    if not requests or len(requests) < len(_members(error)):
        return None
    return max(requests, key=lambda how: how.get("delay_sec", math.inf))


def _members(error: BaseException) -> tuple[BaseException, ...]:
    """Of an ExceptionGroup, or of its backport."""
    members = getattr(error, "exceptions", None)
    return members if isinstance(members, tuple) else ()


def _reason(error: BaseException) -> str:
    while members := _members(error):
        error = next((each for each in members if not _requested_by(each)), members[0])
    own = _described(error)
    root = _root(error)
    if root is error or (text_of(root) or type(root).__name__) in _cut(own):
        return _cut(own)
    own = own.partition("\n")[0]
    cause = f"; caused by {_described(root)}"
    # A long message leaves half of the room to its cause.
    room = max(REASON_BYTES_MAX // 2, REASON_BYTES_MAX - len(cause.encode()))
    return _cut(_cut(own, room) + cause)


def _root(error: BaseException) -> BaseException:
    seen = set()
    while id(error) not in seen:
        seen.add(id(error))
        causes = (
            *_members(error),
            error.__cause__,
            *error.args,  # HTTP libraries wrap an error this way, and hide its context.
            None if error.__suppress_context__ else error.__context__,
        )
        error = next((each for each in causes if isinstance(each, Exception)), error)
    return error


def _message(error: BaseException) -> str:
    """Dead messages are grouped by the first line of their reason, so it must tell them apart."""
    text = text_of(error).strip()
    return " ".join(text.split()) if HEADING.search(text.partition("\n")[0][-200:]) else text


def _described(error: BaseException) -> str:
    text = _message(error)
    with suppress(AttributeError, TypeError, LookupError):
        steps, fault = first_issue(error)
        text = f"{'.'.join(steps)}: {fault}".removeprefix(": ")
    return f"{type(error).__name__}: {text}".removesuffix(": ")


def _cut(text: str, size: int = REASON_BYTES_MAX) -> str:
    return text.encode()[:size].decode(errors="ignore")
