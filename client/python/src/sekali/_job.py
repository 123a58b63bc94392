"""One delivery of a message: the call of its handler, and then its ack or nack."""

import math
import threading
from collections.abc import Callable
from typing import Any

from ._acks import Acks
from ._failures import how_back
from ._lease import Keeper, Lease
from ._membership import Membership
from ._message import Message, message_of, running_job


class Job:
    def __init__(
        self,
        delivered: dict[str, Any],
        keeper: Keeper,
        membership: Membership,
        acks: Acks,
        on_finished: Callable[[Job], None],
    ) -> None:
        self.keeper = keeper
        self.message = message_of(delivered, membership.settings.group, keeper.lease)
        self.has_slot = False
        self._delivered = delivered
        self._acks = acks
        self._membership = membership
        self._settings = membership.settings
        self._on_finished = on_finished
        self._runtime = keeper.lease._cluster.runtime
        self._signal = _Signal(keeper.lease)
        self._cancel: Callable[[], object] = lambda: None
        # The slot and the supervisor race for it. The winner finishes the job.
        self._outcome = threading.Lock()
        self.has_returned = False

    async def run(self, handler: Callable[[Message], object]) -> bool:
        """Returns False if the handler was late, so that another slot has taken over."""
        async with self._runtime.turn():
            if not self.keeper.lease.lost:
                await self.keeper.confirm()
            may_begin = not (self._settings.is_stopping() or self.keeper.lease.lost)
            if may_begin:
                call = self._runtime.isolated(lambda: self._call(handler))
                self._cancel = call.cancel
        if not may_begin:
            await self.release()
            return True
        returned, error = await call.outcome()
        if not self._outcome.acquire(blocking=False):
            return False
        if isinstance(error, SystemExit | KeyboardInterrupt):
            self._settings.is_ending = True
            await self.finish(None, error)
            raise error
        await self.finish(returned, error)
        return True

    def expire(self) -> TimeoutError | None:
        """If the handler runs beyond its limit, the caller must finish the job with this error."""
        if self.has_returned or not self._signal.is_late:
            return None
        if not self._outcome.acquire(blocking=False):
            return None
        self._cancel()
        return self._timeout()

    def interrupt(self) -> None:
        if not self.has_returned:
            self._signal.is_interrupted = True
            self._cancel()

    async def finish(self, returned: object, error: BaseException | None) -> None:
        """It does not wait for an ack, so that its slot can take a job that has arrived."""
        if error is None:
            try:
                return await self._acks.begin(self, returned)
            except Exception as refusal:
                error = refusal
            except BaseException:
                self.end()
                raise
        await self.fail(error)

    async def fail(self, error: BaseException) -> None:
        try:
            await self._give_back(error)
        finally:
            self.end()

    def end(self) -> None:
        self._on_finished(self)

    async def release(self) -> None:
        try:
            if not self.keeper.lease.lost:
                await self._membership.nack(self.keeper.lease, self.message, {"mode": "release"})
        finally:
            self.end()

    async def _call(self, handler: Callable[[Message], object]) -> object:
        message = message_of(self._delivered, self._settings.group, self._signal)
        running_job.set(message)
        self._signal.deadline = self._runtime.monotonic() + self._settings.max_seconds
        try:
            return await self._runtime.invoke(handler, message)
        finally:
            self.has_returned = True
            if self._signal.is_late:
                raise self._timeout() from None

    async def _give_back(self, error: BaseException) -> None:
        lease = self.keeper.lease
        if not isinstance(error, Exception):
            cause = error
            error = RuntimeError(f"the handler has ended with {type(cause).__name__}")
            error.__cause__ = cause
        how = how_back(error)
        if how["mode"] == "retry" and self._signal.is_interrupted:
            how = {"mode": "release"}
        if how["mode"] in ("retry", "dead"):
            await self._membership.reporter.error(error, self.message)
        # After a lost lease, a nack would clear the suspicion of a message that blocks workers.
        if how["mode"] == "dead" or not lease.lost:
            await self._membership.nack(lease, self.message, how)

    def _timeout(self) -> TimeoutError:
        return TimeoutError(f"not done after {self._settings.max_seconds:g} s")


class _Signal(Lease):
    """The lease as a handler sees it: it also ends with its time limit and with the grace time."""

    def __init__(self, shared: Lease) -> None:
        super().__init__(shared._cluster, shared.name, shared.token, shared._ttl, shared._age)
        self.deadline = math.inf
        self.is_interrupted = False
        self._shared = shared
        self._tenure = shared._tenure

    @property
    def is_late(self) -> bool:
        return self._cluster.runtime.monotonic() >= self.deadline

    @property
    def lost(self) -> bool:
        if self.is_late:
            self._why_lost = "max_seconds are over"
        elif self.is_interrupted:
            self._why_lost = "the worker stops"
        elif self._shared.lost:
            self._why_lost = self._shared._why_lost
        return self._why_lost is not None
