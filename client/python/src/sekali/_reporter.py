"""Tells the program of failed messages and of outages. No `on_error` can hold a worker up."""

import math
import threading
from collections.abc import Awaitable, Callable

from ._errors import SekaliError, is_outage, log
from ._message import Message, running_job
from ._runtime import Channel, Runtime, T, Task
from ._work_options import OnError, WorkSettings

OUTAGE_SECONDS = 10
REMINDER_SECONDS = 60
PAUSE_SECONDS = 0.5
# After so long, the slot goes on beside the callback.
ON_ERROR_SECONDS_MAX = 1
HUNG_CALLBACKS_MAX = 100


class Reporter:
    def __init__(
        self,
        runtime: Runtime,
        topic: str,
        settings: WorkSettings,
        on_exit: Callable[[BaseException], None],
    ) -> None:
        self.name = f"the worker of {topic}, group {settings.group},"
        self._runtime = runtime
        self._topic = topic
        self._settings = settings
        self._on_exit = on_exit
        self._callbacks: list[Task] = []
        self._lock = threading.Lock()
        # The calls that have had no success for OUTAGE_SECONDS.
        self._stalled: set[object] = set()
        self._reported_at = -math.inf
        self._is_closed = False

    @property
    def is_idle(self) -> bool:
        return all(task.done() for task in self._callbacks)

    def close(self) -> None:
        self._is_closed = True
        for task in self._callbacks:
            task.cancel()

    async def persist(self, call: Callable[[float], Awaitable[T]], until: Callable[[], bool]) -> T:
        """Repeats a call, which gets its timeout, through an outage."""
        now = self._runtime.monotonic
        due = now() + OUTAGE_SECONDS
        try:
            while True:
                try:
                    result = await call(due - now() + 1 if now() < due else OUTAGE_SECONDS)
                    break
                except SekaliError as error:
                    if not is_outage(error) or until() or self._is_closed:
                        raise
                    if now() >= due:
                        await self._stall(call, error)
                await self._runtime.sleep(PAUSE_SECONDS)
        finally:
            self._stalled.discard(call)
        with self._lock:
            if self._stalled or self._reported_at == -math.inf:
                return result
            self._reported_at = -math.inf
        log.warning("%s works again", self.name)
        return result

    async def error(self, error: Exception, message: Message | None) -> None:
        on_error = self._settings.on_error
        if self._is_closed:
            return
        ended: Channel[bool] = self._runtime.channel()
        with self._lock:
            self._callbacks = [task for task in self._callbacks if not task.done()]
            if len(self._callbacks) >= self._settings.concurrency + HUNG_CALLBACKS_MAX:
                on_error = None
            if on_error is not None:
                call = self._call(on_error, error, message, ended)
                self._callbacks.append(self._runtime.spawn(call))
        if on_error is None:
            self._log(error, message)
        else:
            await ended.get(ON_ERROR_SECONDS_MAX)

    async def _stall(self, call: object, error: SekaliError) -> None:
        with self._lock:
            self._stalled.add(call)
            if self._runtime.monotonic() - self._reported_at < REMINDER_SECONDS:
                return
            self._reported_at = self._runtime.monotonic()
        address = f"{error.facts['url']}: " if "url" in error.facts else ""
        log.error("%s cannot work, and keeps trying: %s%s", self.name, address, error)
        if self._settings.on_error is not None:
            await self.error(error, None)

    async def _call(
        self, on_error: OnError, error: Exception, message: Message | None, ended: Channel[bool]
    ) -> None:
        async def call() -> None:
            running_job.set(message)
            try:
                raise error
            except Exception:  # So that logging.exception() finds it.
                await self._runtime.invoke(on_error, error, message)

        _, failure = await self._runtime.isolated(call).outcome()
        if isinstance(failure, SystemExit | KeyboardInterrupt):
            self._on_exit(failure)
        elif failure is not None:
            log.error("on_error has failed", exc_info=failure)
            self._log(error, message)
        ended.put(True)

    def _log(self, error: Exception, message: Message | None) -> None:
        facts: dict[str, object] = {"topic": self._topic, "group": self._settings.group}
        text = "a request of the worker of %(topic)s, group %(group)s, failed"
        if message is not None:
            facts.update(
                topic=message.topic, event_id=message.event_id, delivery=message.deliveries
            )
            text = (
                "message %(event_id)s of %(topic)s, group %(group)s, delivery %(delivery)d failed"
            )
        outer = running_job.set(message)
        log.error(text, facts, exc_info=error, extra=facts)
        running_job.reset(outer)
