"""Tells the program of failed messages and of outages. No `on_error` can hold a worker up."""

import logging
import math
import threading
from collections.abc import Callable

from ._errors import SekaliError, log
from ._message import Message, running_job
from ._outages import Outages
from ._runtime import Channel, Runtime, Task
from ._span import Span
from ._work_options import OnError, WorkSettings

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
        self._outages = Outages(runtime.monotonic, self._say)
        self._is_closed = False

    @property
    def is_idle(self) -> bool:
        return all(task.done() for task in self._callbacks)

    def close(self) -> None:
        self._is_closed = True
        for task in self._callbacks:
            task.cancel()

    def span(self, until: Callable[[], bool]) -> Span:
        """For a call that waits out any outage, and has it reported as one of the worker."""
        return Span(math.inf, lambda: self._is_closed or until(), outages=self._outages)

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

    async def _say(self, text: str, error: SekaliError | None) -> None:
        log.log(logging.WARNING if error is None else logging.ERROR, "%s %s", self.name, text)
        if error is not None and self._settings.on_error is not None:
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
