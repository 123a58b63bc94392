"""A worker of the queue: one dispatcher takes messages, and `concurrency` slots handle them.

The dispatcher takes no more than there are free slots, and it alone changes the counts. Slots last
as long as the worker, so a handler keeps what belongs to its thread, such as a database connection.
"""

import os
from asyncio import CancelledError
from collections.abc import Callable, Sequence
from typing import Any, Literal, Protocol, TypedDict

from ._errors import ResultError, SekaliError, log
from ._lease import Keeper, Lease, stopwatch
from ._log_record import text_of
from ._models import STORED_FIELDS, Message, new_id
from ._results import acknowledge, result_events
from ._router import Router
from ._runtime import Channel
from ._settings import in_range

CONCURRENCY_MAX = 1_000
VISIBILITY_SECONDS = 30
VISIBILITY_SECONDS_MAX = 43_200
REASON_BYTES_MAX = 200
# A blocking request cannot be interrupted, so an idle worker needs this long to stop.
WORK_POLL_SECONDS = 2

# A suspect may be what has killed its earlier workers, so each process (the key) holds only one.
_suspects: dict[int, Lease] = {}


class Flag(Protocol):
    def is_set(self) -> bool: ...


class WorkOptions(TypedDict, total=False):
    start: Literal["first", "now"] | int
    order: Literal["none", "topic", "source"]
    per_key: int
    max_deliveries: int
    retry_seconds: Sequence[int]
    group: str
    concurrency: int
    visibility_timeout: int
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
        self._settings = settings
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
        if self._settings:
            await cluster.call("PUT /queue/groups", self._names | self._settings)
            self._settings = {}
        visibility = {"visibility_timeout_sec": self._ttl}
        wanted = {"max": self._free, "wait_sec": WORK_POLL_SECONDS, "attempt_id": new_id()}
        body = {**self._names, **visibility, **wanted, "skip_suspects": os.getpid() in _suspects}
        age = stopwatch(self._runtime)
        taken = (await cluster.call("POST /queue/consume", body, wait=WORK_POLL_SECONDS)).body
        if not (messages := taken["messages"]):
            return
        lease = Lease(cluster, f"a message of {topic}", taken["token"], self._ttl, age)
        if self._is_stopping() or (
            "suspect" in messages[0] and _suspects.setdefault(os.getpid(), lease) is not lease
        ):
            return await self._nack(lease, mode="release")
        keeper = Keeper(lease, "POST /queue/extend", {"token": lease.token, **visibility})
        self._held[lease] = keeper, {each["position"] for each in messages}
        await keeper.confirm()
        keeper.start()
        self._free -= len(messages)
        for each in messages:
            each["event_id"] = each["id"]
            fields = {name: each[name] for name in (*STORED_FIELDS, "key", "deliveries")}
            self._jobs.put(Message(**fields, lease=lease))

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
            await self._finish(message, await self._runtime.invoke(self._handler, message))
        except (Exception, CancelledError) as error:
            if isinstance(error, CancelledError):
                if self._is_ending:
                    raise
                error = RuntimeError("the handler has awaited something that was cancelled")
            await self._report(error, message)
            mode = "dead" if isinstance(error, ResultError) else "retry"
            # After a lost lease, a nack would clear the suspicion of a message that blocks workers.
            if mode == "dead" or not message.lease.lost:
                text = f"{type(error).__name__}: {text_of(error)}".encode()
                reason = text[:REASON_BYTES_MAX].decode(errors="ignore")
                positions = [message.position]
                await self._nack(message.lease, mode=mode, reason=reason, positions=positions)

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
            detail = f"the result {event_id} is not stored: an event with other content has its id"
            await self._report(ResultError("result_conflict", detail), message)

    async def _nack(self, lease: Lease, **how: object) -> None:
        body = {**self._names, "token": lease.token, **how}
        try:
            await lease._cluster.call("POST /queue/nack", body)
        except SekaliError as error:
            if error.code != "not_held":
                await self._report(error, None)

    async def _report(self, error: Exception, message: Message | None) -> None:
        try:
            await self._runtime.invoke(self._on_error, error, message)
        except Exception:
            log.exception("on_error failed for %r", error)

    def _log(self, error: Exception, message: Message | None) -> None:
        what = "a request" if message is None else f"message {message.event_id!r}"
        log.error("worker of %s: %s failed", self._names["topic"], what, exc_info=error)
