"""A call that cannot wait for the timeout of an attempt: further ones start beside it.

Shorter attempts would never succeed on slow disks, and would lose the place in a lock's line.
"""

import math
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from ._attempts import Attempts
from ._cluster import Cluster, Reply
from ._errors import SekaliError
from ._runtime import Channel, Task
from ._span import Span

# So many calls start within the timeout. Behind a balancer, one in 700 sets meets only the silent
# node of three.
HEDGES = 6
HEDGE_SECONDS_MAX = 1


class Overlapping:
    """The first reply wins. Afterwards, no attempt begins."""

    def __init__(self, cluster: Cluster, span: Span) -> None:
        self.running = 0
        self._cluster = cluster
        self._is_over = False
        self._span = replace(span, is_cancelled=lambda: self._is_over or span.is_cancelled())
        self._ends: Channel[Any] = cluster.runtime.channel()
        self._tasks: list[Task] = []

    def start(self, call: Callable[[Span], Awaitable[Any]]) -> None:
        async def run() -> None:
            try:
                self._ends.put(await call(self._span))
            except (Exception, SystemExit, KeyboardInterrupt) as error:
                self._ends.put(error)

        self.running += 1
        self._tasks = [task for task in self._tasks if not task.done()]
        self._tasks.append(self._cluster.runtime.spawn(run()))

    def interrupt(self, error: SekaliError) -> None:
        self.running += 1
        self._ends.put(error)

    async def first(self, seconds: float, goes_on: Callable[[SekaliError], bool]) -> Any:
        """Returns None after `seconds`. An error that `goes_on` takes counts only as the last."""
        now = self._cluster.runtime.monotonic
        end = now() + seconds
        while (left := end - now()) > 0:
            if (result := await self._ends.get(None if left == math.inf else left)) is None:
                continue
            self.running -= 1
            if not isinstance(result, BaseException):
                return result
            if not (self.running and isinstance(result, SekaliError) and goes_on(result)):
                raise result
        return None

    def end(self) -> None:
        self._is_over = True
        for task in self._tasks:
            task.cancel()


async def hedged(cluster: Cluster, route: str, body: dict[str, Any], span: Span) -> Reply:
    assert span.timeout is not None
    now = cluster.runtime.monotonic
    deadline, pause = now() + span.timeout, min(HEDGE_SECONDS_MAX, span.timeout / HEDGES)
    calls = Overlapping(cluster, span)

    def start() -> Attempts:
        attempts = Attempts()

        async def call(own: Span) -> Reply:
            timed = replace(own, timeout=deadline - now())
            return await cluster.call(route, body, span=timed, attempts=attempts)

        calls.start(call)
        return attempts

    try:
        latest = start()
        while True:
            seconds = pause if calls.running < HEDGES and now() + pause < deadline else math.inf
            reply: Reply | None = await calls.first(seconds, lambda error: error.retryable)
            if reply is not None:
                return reply
            cluster.leave(latest)
            latest = start()
    finally:
        calls.end()
