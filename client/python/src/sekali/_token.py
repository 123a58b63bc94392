"""The token of a client. A function is asked before the first request, and after a refusal."""

import math
import os
import re
from collections.abc import Awaitable, Callable

from ._errors import Unavailable
from ._runtime import Runtime

TokenSource = str | Callable[[], str] | Callable[[], Awaitable[str]]

# Later refusals of one call ask the function at most this often.
ASK_AGAIN_SECONDS = 1


class Token:
    def __init__(self, source: TokenSource | None) -> None:
        self._function = source if callable(source) else None
        self._is_due = callable(source)
        self._asked_at = -math.inf
        self._value = ""
        if not callable(source):
            self._value = _checked(os.environ.get("SEKALI_TOKEN", "") if source is None else source)

    async def current(self, runtime: Runtime) -> str:
        if self._is_due and self._function is not None:
            self._asked_at = runtime.monotonic()
            try:
                self._value = _checked(await runtime.invoke(self._function))
            except Exception as cause:
                detail = f"the function for the token has failed: {cause!r}"
                raise Unavailable("unreachable", detail) from cause
            self._is_due = False
        return self._value

    def note_refusal(self, refused: str, is_first_of_call: bool, now: float) -> bool:
        """Returns False if there is no function to ask."""
        if self._function is None:
            return False
        if refused == self._value and (
            is_first_of_call or now - self._asked_at >= ASK_AGAIN_SECONDS
        ):
            self._is_due = True
        return True


def _checked(token: object) -> str:
    if not isinstance(token, str) or not re.fullmatch("[!-~]*", token.strip()):
        raise ValueError("the token must be a str of printable ASCII without spaces")
    return token.strip()
