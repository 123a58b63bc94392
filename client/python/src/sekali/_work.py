"""A worker of the queue: one dispatcher takes messages, and `concurrency` slots handle them.

The dispatcher takes no more than there are free slots, and it alone changes the counts. Slots last
as long as the worker, so a handler keeps what belongs to its thread, such as a database connection.
"""

import os
import sys
from asyncio import CancelledError
from collections.abc import Callable
from datetime import timedelta
from typing import Any, Protocol

from ._errors import SekaliError, log
from ._failures import VISIBILITY_SECONDS_MAX, how_back
from ._lease import Keeper, Lease, stopwatch
from ._membership import Membership
from ._message import Message, message_of
from ._models import new_id
from ._queue_models import GroupSettings
from ._results import acknowledge, conflict_of, result_events
from ._router import Router
from ._runtime import Channel, Task
from ._settings import in_range
from ._time_limit import HANDLER_SECONDS_MAX, TimeLimit
from ._wire import seconds_of

CONCURRENCY_MAX = 1_000
VISIBILITY_SECONDS = 30
# A blocking request cannot be interrupted, so an idle worker needs this long to stop.
WORK_POLL_SECONDS = 2

# A suspect may be what has killed its earlier workers, so each process (the key) holds only one.
_suspects: dict[int, Lease] = {}


class Flag(Protocol):
    def is_set(self) -> bool: ...


class WorkOptions(GroupSettings, total=False):
    group: str
    concurrency: int
    visibility_timeout: int
    max_seconds: float | timedelta | None
    stop: Flag
    on_error: Callable[[Exception, Message | None], object]


class Worker:
    def __init__(
        self,
        router: Router,
        topic: str,
        handler: Callable[[Message], object],
        *,
        group: str = "default",
        concurrency: int = 1,
        visibility_timeout: int = VISIBILITY_SECONDS,
        max_seconds: float | timedelta | None = None,
        stop: Flag | None = None,
        on_error: Callable[[Exception, Message | None], object] | None = None,
        **settings: Any,
    ) -> None:
        if unknown := settings.keys() - WorkOptions.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        if not callable(handler) or not (on_error is None or callable(on_error)):
            raise TypeError("handler and on_error must be functions")
        in_range("concurrency", concurrency, 1, CONCURRENCY_MAX, whole=True)
        in_range("visibility_timeout", visibility_timeout, 1, VISIBILITY_SECONDS_MAX, whole=True)
        self._router = router
        self._runtime = router.runtime
        self._names = {"topic": topic, "group": group}
        self._handler = handler
        self._on_error = on_error or self._log
        self._membership = Membership(self._names, settings)
        self._limit: TimeLimit | None = None
        if max_seconds is not None:
            seconds = in_range("max_seconds", seconds_of(max_seconds), 0.001, HANDLER_SECONDS_MAX)
            self._limit = TimeLimit(self._runtime, handler, seconds)
        self._concurrency = concurrency
        self._ttl = visibility_timeout
        self._is_ending = False
        self._stop = stop
        self._free = concurrency
        self._held: dict[Lease, tuple[Keeper, set[int]]] = {}
        self._jobs: Channel[Message | None] = self._runtime.channel()
        self._done: Channel[Message | BaseException] = self._runtime.channel()

    async def run(self) -> None:
        slots = [self._runtime.spawn(self._slot()) for _ in range(self._free)]
        try:
            await self._dispatch()
        except BaseException as error:
            if not isinstance(error, Exception):
                for slot in slots:
                    slot.cancel()
            raise
        finally:
            self._is_ending = True
            for _ in slots:
                self._jobs.put(None)
            try:
                while slots:
                    await slots[-1].join()
                    slots.pop()
            finally:
                for slot in slots:
                    slot.cancel()
                for lease in list(self._held):
                    self._let_go(lease)
                if self._limit:
                    self._limit.close()
                if slots and isinstance(sys.exc_info()[1], CancelledError):
                    # The slots release their messages, so the client must stay open for them.
                    await self._runtime.clean_up(_join(slots))

    def _is_stopping(self) -> bool:
        return self._is_ending or (self._stop is not None and self._stop.is_set())

    async def _dispatch(self) -> None:
        while True:
            while done := await self._done.get(0 if self._free else WORK_POLL_SECONDS):
                if isinstance(done, BaseException):
                    raise done
                self._free += 1
                _, positions = self._held[done.lease]
                positions.remove(done.position)
                if not positions:
                    self._let_go(done.lease)
            if self._is_stopping():
                return
            if self._limit:
                self._limit.check(self._concurrency)
            try:
                if self._free:
                    await self._take()
            except SekaliError as error:
                if not error.retryable:
                    raise
                await self._report(error, None)

    async def _take(self) -> None:
        topic = self._names["topic"]
        cluster = await self._router.cluster_of(topic)
        visibility = {"visibility_timeout_sec": self._ttl}
        wanted = {"max": self._free, "wait_sec": WORK_POLL_SECONDS, "attempt_id": new_id()}
        body = {**visibility, **wanted, "skip_suspects": os.getpid() in _suspects}
        age = stopwatch(self._runtime)
        taken = await self._membership.consume(cluster, body)
        if not (messages := taken["messages"]):
            return
        lease = Lease(cluster, f"a message of {topic}", taken["token"], self._ttl, age)
        if self._is_stopping() or (
            "suspect" in messages[0] and _suspects.setdefault(os.getpid(), lease) is not lease
        ):
            return await self._release(lease)
        keeper = Keeper(lease, "POST /queue/extend", {"token": lease.token, **visibility})
        self._held[lease] = keeper, {each["position"] for each in messages}
        await keeper.confirm()
        keeper.start()
        self._free -= len(messages)
        for each in messages:
            self._jobs.put(message_of(each, lease))

    def _let_go(self, lease: Lease) -> None:
        keeper, _ = self._held.pop(lease)
        keeper.end()
        if _suspects.get(os.getpid()) is lease:
            del _suspects[os.getpid()]

    async def _slot(self) -> None:
        try:
            while message := await self._jobs.get():
                await self._handle(message)
                self._done.put(message)
        except BaseException as error:
            self._done.put(error)  # SystemExit in a handler must end the worker, not only a slot.

    async def _handle(self, message: Message) -> None:
        try:
            message.lease.check()
            if self._limit:
                returned = await self._limit.call(message)
            else:
                returned = await self._runtime.invoke(self._handler, message)
            await self._finish(message, returned)
        except (Exception, CancelledError) as error:
            if isinstance(error, CancelledError):
                if self._is_ending:
                    await self._release(message.lease, message)
                    raise
                error = RuntimeError("the handler has awaited something that was cancelled")
            await self._fail(message, error)

    async def _fail(self, message: Message, error: Exception) -> None:
        how = how_back(error)
        if how["mode"] != "later":
            await self._report(error, message)
        # After a lost lease, a nack would clear the suspicion of a message that blocks workers.
        if how["mode"] == "dead" or not message.lease.lost:
            await self._nack(message.lease, message, how)

    async def _finish(self, message: Message, returned: object) -> None:
        events = result_events(returned, self._names["group"], message)
        is_late = message.lease.lost  # An ack ends the lease, so a later loss proves nothing.
        while True:
            try:
                conflicts = await acknowledge(self._router, self._names, message, events, is_late)
                break
            except SekaliError as error:
                # Timeouts pause without a leader, so even a lease that seems lost may still hold.
                if not error.retryable or self._is_stopping():
                    raise
                await self._report(error, message)
        for event_id in conflicts:
            await self._report(conflict_of(event_id, message), message)

    async def _release(self, lease: Lease, message: Message | None = None) -> None:
        await self._nack(
            lease, message, {"mode": "release"}, lease._cluster.settings.attempt_timeout
        )

    async def _nack(
        self,
        lease: Lease,
        message: Message | None,
        how: dict[str, Any],
        timeout: float | None = None,
    ) -> None:
        """Without a message, it returns all of the lease."""
        body = how | {"token": lease.token} | ({"positions": [message.position]} if message else {})

        async def send() -> None:
            try:
                await self._membership.nack(lease._cluster, body, timeout)
            except SekaliError as error:
                if error.code != "not_held":
                    await self._report(error, message if error.code == "upgrading" else None)

        await self._runtime.clean_up(send())

    async def _report(self, error: Exception, message: Message | None) -> None:
        try:
            await self._runtime.invoke(self._on_error, error, message)
        except Exception:
            log.exception("on_error failed for %r", error)

    def _log(self, error: Exception, message: Message | None) -> None:
        facts: dict[str, object] = dict(self._names)
        text = "a request of the worker of %(topic)s, group %(group)s, failed"
        if message is not None:
            facts.update(
                topic=message.topic, event_id=message.event_id, delivery=message.deliveries
            )
            text = (
                "message %(event_id)s of %(topic)s, group %(group)s, delivery %(delivery)d failed"
            )
        log.error(text, facts, exc_info=error, extra=facts)


async def _join(tasks: list[Task]) -> None:
    for task in tasks:
        await task.join()
