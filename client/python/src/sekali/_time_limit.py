"""Calls a handler with a time limit, in a thread or task that can be left behind.

A runner serves call after call until one is late, so a handler keeps what belongs to its thread.
"""

from asyncio import CancelledError
from collections.abc import Callable
from dataclasses import replace

from ._lease import Lease
from ._message import Message
from ._runtime import Channel, Runtime

HANDLER_SECONDS_MAX = 604_800
HUNG_HANDLERS_MAX = 100

Handler = Callable[[Message], object]
Outcome = tuple[object, BaseException | None]


class TimeLimit:
    def __init__(self, runtime: Runtime, handler: Handler, seconds: float) -> None:
        self._runtime = runtime
        self._handler = handler
        self._seconds = seconds
        self._idle: list[_Runner] = []
        self._alive: set[_Runner] = set()

    async def call(self, message: Message) -> object:
        try:
            runner = self._idle.pop()
        except IndexError:
            runner = _Runner(self._runtime, self._handler, self._alive)
        lease = _LimitedLease(message.lease, self._seconds)
        outcomes: Channel[Outcome] = self._runtime.channel()
        runner.calls.put((replace(message, lease=lease), outcomes))
        outcome = None
        try:
            while outcome is None and (left := lease.left()) > 0:
                outcome = await outcomes.get(left)
        except CancelledError:
            runner.abandon()
            await runner.task.join()
            raise
        if outcome is None or lease.left() <= 0:
            runner.abandon()
            raise TimeoutError(f"not done after {self._seconds:g} s")
        self._idle.append(runner)
        returned, error = outcome
        if error is not None:
            raise error
        return returned

    def check(self, concurrency: int) -> None:
        """Threads cannot be stopped, so they would fill the memory."""
        if len(self._alive) > concurrency + HUNG_HANDLERS_MAX:
            raise RuntimeError(f"over {HUNG_HANDLERS_MAX} handlers still run after max_seconds")

    def close(self) -> None:
        for runner in self._idle:
            runner.abandon()


class _Runner:
    def __init__(self, runtime: Runtime, handler: Handler, alive: "set[_Runner]") -> None:
        self.calls: Channel[tuple[Message, Channel[Outcome]] | None] = runtime.channel()
        self.task = runtime.spawn(self._serve(runtime, handler, alive))

    def abandon(self) -> None:
        self.calls.put(None)
        self.task.cancel()

    async def _serve(self, runtime: Runtime, handler: Handler, alive: "set[_Runner]") -> None:
        alive.add(self)
        try:
            while call := await self.calls.get():
                message, outcomes = call
                try:
                    outcomes.put((await runtime.invoke(handler, message), None))
                except (Exception, CancelledError, SystemExit, KeyboardInterrupt) as error:
                    outcomes.put((None, error))
        finally:
            alive.remove(self)


class _LimitedLease(Lease):
    """Messages share the lease of their response, but each has its own time."""

    def __init__(self, shared: Lease, seconds: float) -> None:
        super().__init__(shared._cluster, shared.name, shared.token, shared._ttl, shared._age)
        self._shared = shared
        self._deadline = self._cluster.runtime.monotonic() + seconds

    def left(self) -> float:
        return self._deadline - self._cluster.runtime.monotonic()

    @property
    def lost(self) -> bool:
        if self.left() <= 0:
            self._why_lost = "max_seconds are over"
        elif self._shared.lost:
            self._why_lost = self._shared._why_lost
        return self._why_lost is not None
