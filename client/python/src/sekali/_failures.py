"""What a handler raises, and the nack that follows from it."""

import math
from datetime import timedelta
from typing import Any

from ._errors import ResultError
from ._log_record import text_of
from ._settings import in_range
from ._wire import seconds_of

VISIBILITY_SECONDS_MAX = 43_200
REASON_BYTES_MAX = 200


class RetryLater(Exception):
    """Raise it in a handler to get the message again later. It counts as no failure."""

    def __init__(self, seconds: float | timedelta, reason: str = "put off by its handler") -> None:
        super().__init__(seconds, reason)
        wait = in_range("seconds", seconds_of(seconds), -math.inf, math.inf)
        self.seconds = math.ceil(min(max(1, wait), VISIBILITY_SECONDS_MAX))
        self.reason = reason


class GiveUp(Exception):
    """Raise it in a handler, with a reason, if no retry can help. The message is dead at once."""


def how_back(error: Exception) -> dict[str, Any]:
    if isinstance(error, RetryLater):
        return {"mode": "later", "delay_sec": error.seconds, "reason": _cut(text_of(error.reason))}
    if isinstance(error, GiveUp):
        return {"mode": "dead", "reason": _cut(text_of(error)) or "its handler gave up"}
    return {"mode": "dead" if isinstance(error, ResultError) else "retry", "reason": _reason(error)}


def _reason(error: BaseException) -> str:
    own = _described(error)
    root = _root(error)
    if root is error or (text_of(root) or type(root).__name__) in _cut(own):
        return _cut(own)
    cause = f"; caused by {_described(root)}"
    # A long message leaves half of the room to its cause.
    room = max(REASON_BYTES_MAX // 2, REASON_BYTES_MAX - len(cause.encode()))
    return _cut(_cut(own, room) + cause)


def _root(error: BaseException) -> BaseException:
    seen = set()
    while id(error) not in seen:
        seen.add(id(error))
        members = getattr(error, "exceptions", None)  # of an ExceptionGroup
        causes = (
            members[0] if isinstance(members, tuple) and members else None,
            error.__cause__,
            *error.args,  # HTTP libraries wrap an error this way, and hide its context.
            None if error.__suppress_context__ else error.__context__,
        )
        error = next((each for each in causes if isinstance(each, Exception)), error)
    return error


def _described(error: BaseException) -> str:
    return f"{type(error).__name__}: {text_of(error)}".removesuffix(": ")


def _cut(text: str, size: int = REASON_BYTES_MAX) -> str:
    return text.encode()[:size].decode(errors="ignore")
