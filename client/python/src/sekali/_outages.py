"""Says when calls have had no success for a while, then once a minute, and when they work again."""

import math
import threading
from collections.abc import Awaitable, Callable

from ._errors import SekaliError

# There is no timer, so an outage is told before the attempt that may end after this time.
OUTAGE_SECONDS = 13
REMINDER_SECONDS = 60

# It gets a predicate, such as "works again", and the last error of an outage.
Say = Callable[[str, SekaliError | None], Awaitable[None]]


class Outages:
    def __init__(self, now: Callable[[], float], say: Say) -> None:
        self._now = now
        self._say = say
        self._lock = threading.RLock()
        self._stalled: set[object] = set()
        # For reads (False) and writes, the first and the last failure without a success between.
        # They may belong to many calls with short timeouts.
        self._runs: dict[bool, tuple[float, float]] = {}
        self._reported_at = -math.inf

    async def failed(
        self, call: object, writes: bool, began: float, error: SekaliError, next_seconds: float
    ) -> None:
        """`next_seconds` is how long the next attempt may take."""
        now = self._now()
        with self._lock:
            since, last = self._runs.get(writes, (now, now))
            since = since if now - last < REMINDER_SECONDS else now
            self._runs[writes] = since, now
            if now + next_seconds < min(began, since) + OUTAGE_SECONDS:
                return
            self._stalled.add(call)
            if now - self._reported_at < REMINDER_SECONDS:
                return
            self._reported_at = now
        address = f"{error.facts['url']}: " if "url" in error.facts else ""
        await self._say(f"cannot work, and keeps trying: {address}{error}", error)

    async def succeeded(self, call: object, writes: bool) -> None:
        if not self._runs and self._reported_at == -math.inf:
            return
        with self._lock:
            self._stalled.discard(call)
            # Reads go on without a majority, so their success says nothing about writes.
            self._runs = {} if writes else {kind: run for kind, run in self._runs.items() if kind}
            if self._runs or self._stalled or self._reported_at == -math.inf:
                return
            self._reported_at = -math.inf
        await self._say("works again", None)

    def ended(self, call: object) -> None:
        self._stalled.discard(call)
