"""The token of a client. A function is asked before the first request, and after a refusal."""

import logging
import math
import os
import re
from collections.abc import Awaitable, Callable

from ._errors import Unavailable, closed_error
from ._runtime import Channel, Runtime, Task

TokenSource = str | Callable[[], str] | Callable[[], Awaitable[str]]

# Later refusals of one call ask the function at most this often. So does a failure of the function.
ASK_AGAIN_SECONDS = 1
# After so long without a result, the earlier token is sent, which may still be good.
PATIENCE_SECONDS = 1
ASK_SECONDS_MAX = 30


class NoToken(Exception):
    """The function has given none yet. For the call, that is an outage."""

    def __init__(self, failure: Exception | None) -> None:
        what = "has not returned" if failure is None else f"has failed: {failure!r}"
        self.error = Unavailable("unreachable", f"the function for the token {what}")
        self.error.__cause__ = failure


class _Ask:
    """One call of the function, which all calls of the client share."""

    def __init__(self, began: float) -> None:
        self.began = began
        self.task: Task | None = None
        self.failure: Exception | None = None
        self.waiting: set[Channel[bool]] = set()
        self._has_ended = False

    @property
    def is_running(self) -> bool:
        """A task also ends with its client, and a thread at a fork."""
        return not self._has_ended and not (self.task and self.task.done())

    def end(self) -> None:
        self._has_ended = True
        for each in self.waiting.copy():
            each.put(True)


class Token:
    def __init__(self, source: TokenSource | None) -> None:
        self._function = source if callable(source) else None
        self._due_at = -math.inf
        self._ask = _Ask(-math.inf)
        self.value: str | None = None
        # True while the value stands in for a token that the function has failed to give.
        self.is_stand_in = False
        if not callable(source):
            self.value = _checked(os.environ.get("SEKALI_TOKEN", "") if source is None else source)

    async def current(
        self, runtime: Runtime, until: float, step: Callable[[], float]
    ) -> tuple[str, bool]:
        """Also returns whether a newer token is awaited. A first one is awaited `until`.

        `step` returns how long one wait may be, or raises if the caller is over.
        """
        now = runtime.monotonic
        if self._function is not None and now() >= self._due_at:
            step()
            if runtime.closed and self.value is None:
                raise closed_error()  # Nothing was ever sent, so there is nothing to clean up.
            ask = self._shared_ask(runtime, self._function)
            end = until if self.value is None else ask.began + PATIENCE_SECONDS
            ended: Channel[bool] = runtime.channel()
            ask.waiting.add(ended)
            try:
                while ask.is_running and (left := end - now()) > 0:
                    await ended.get(min(left, step()))
            finally:
                ask.waiting.discard(ended)
            is_awaited = ask.is_running
            if self.value is None:
                raise NoToken(ask.failure)
            return self.value, is_awaited
        return self.value or "", False

    def note_refusal(self, refused: str, is_first_of_call: bool, now: float) -> bool:
        """Returns False if there is no function to ask."""
        if self._function is None:
            return False
        if refused == self.value and (
            is_first_of_call or now - self._ask.began >= ASK_AGAIN_SECONDS
        ):
            self._due_at = -math.inf
        return True

    def _shared_ask(self, runtime: Runtime, function: Callable[[], object]) -> _Ask:
        last, ask = self._ask, _Ask(runtime.monotonic())
        if last.is_running and ask.began - last.began < ASK_SECONDS_MAX:
            return last
        # No call stands between the test and the store, so no other thread does either.
        if self._ask is not last or self._due_at > ask.began:
            return self._ask
        self._ask = ask
        if last.task is not None and last.is_running:
            last.task.cancel()
        ask.task = runtime.beside(self._run(runtime, function, ask))
        return ask

    async def _run(self, runtime: Runtime, function: Callable[[], object], ask: _Ask) -> None:
        try:
            value = _checked(await runtime.invoke(function))
            if ask is self._ask:
                self.value, self._due_at = value, math.inf
                self.is_stand_in = False
        except Exception as cause:
            ask.failure = cause
            if ask is self._ask and self.value is not None:
                self._due_at = runtime.monotonic() + ASK_AGAIN_SECONDS
                if not self.is_stand_in:
                    text = "the client sends its earlier token, because the function has failed: %r"
                    logging.getLogger("sekali").warning(text, cause)
                self.is_stand_in = True
        finally:
            ask.end()


def _checked(token: object) -> str:
    if not isinstance(token, str) or not re.fullmatch("[!-~]*", token.strip()):
        raise ValueError("the token must be a str of printable ASCII without spaces")
    return token.strip()
