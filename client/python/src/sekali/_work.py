"""A worker of the queue: one consumer for each topic takes messages, and slots handle them.

The caller of `run` only supervises: it watches the stop and the time limits, and makes no request.
A slot lasts until one of its handlers is late, so a handler keeps what belongs to its thread, such
as a database connection.
"""

import math
import threading
from asyncio import CancelledError
from collections.abc import Callable, Coroutine
from typing import Any

from ._arrivals import Arrivals
from ._consumer import Consumer
from ._errors import closed_error, log
from ._job import Job
from ._message import Message
from ._reporter import Reporter
from ._router import Router
from ._runtime import Task
from ._settings import ATTEMPT_SECONDS
from ._slots import Slots
from ._wire import without_none
from ._work_options import Topics, WorkSettings, checked_topics

HUNG_HANDLERS_MAX = 100
# After its signal, a handler has so long to end, and its message to be acknowledged or released.
WIND_DOWN_SECONDS_MAX = 3
# Any object with `is_set` can be the stop, so it must be polled.
TICK_SECONDS = 0.05


class Worker:
    def __init__(
        self, router: Router, topic: Topics, handler: Callable[[Message], object], **options: Any
    ) -> None:
        if not callable(handler):
            raise TypeError("the handler must be a function")
        topics = checked_topics(topic)
        self._runtime = router.runtime
        self._handler = handler
        self._settings = settings = WorkSettings(**without_none(**options))
        self._failures: list[BaseException] = []
        self._reporter = Reporter(self._runtime, " and ".join(topics), settings, self._fail)
        # None ends a slot.
        self._arrivals = Arrivals[Job | None](self._runtime)
        self._slots = Slots(self._runtime, settings.concurrency)
        shared = self._reporter, self._slots, self._arrivals, self._spawn
        self._consumers = [
            Consumer(router, each, settings, *shared, is_alone=len(topics) == 1) for each in topics
        ]
        self._lock = threading.Lock()
        self._tasks: list[Task] = []
        self._running: set[Job] = set()
        self._interrupt_at = math.inf

    async def run(self) -> None:
        consuming = [self._spawn(each.run()) for each in self._consumers]
        grace = self._settings.grace_seconds
        self._runtime.hold(self._give_back)
        try:
            for _ in range(self._settings.concurrency):
                self._spawn(self._slot())
            await self._supervise(self._settings.is_stopping)
        except CancelledError:
            grace = 0
            for task in consuming:
                task.cancel()
            raise
        finally:
            self._settings.is_ending = True
            self._interrupt_at = self._runtime.monotonic() + grace
            try:
                await self._runtime.clean_up(self._wind_down(consuming))
            finally:
                self._interrupt_at = -math.inf  # A cancellation ends the grace time.
                self._runtime.let_go(self._give_back)
        if self._failures:
            raise self._failures[0]

    def _give_back(self) -> list[Coroutine[Any, Any, None]]:
        """The client closes."""
        if not self._settings.is_stopping():
            self._fail(closed_error())
        return [work for consumer in self._consumers for work in consumer.give_back()]

    async def _supervise(self, is_over: Callable[[], bool]) -> None:
        while not is_over():
            await self._runtime.sleep(TICK_SECONDS)
            self._slots.tick()
            for job in self._running.copy():
                if timeout := job.expire():
                    self._spawn(self._replace_slot(job, timeout))
            # Threads cannot be stopped, so they would fill the memory.
            if len(self._running) > self._settings.concurrency + HUNG_HANDLERS_MAX:
                detail = f"over {HUNG_HANDLERS_MAX} handlers still run after max_seconds"
                self._fail(RuntimeError(detail))

    async def _wind_down(self, consuming: list[Task]) -> None:
        now = self._runtime.monotonic

        def is_drained() -> bool:
            is_empty = all(consumer.is_empty for consumer in self._consumers)
            return is_empty and all(task.done() for task in consuming)

        try:
            await self._supervise(lambda: is_drained() or now() >= self._interrupt_at)
            for job in self._running.copy():
                job.interrupt()
            end = now() + WIND_DOWN_SECONDS_MAX
            await self._supervise(lambda: (is_drained() and self._reporter.is_idle) or now() >= end)
            # An ack or release that has met a hung node gets the time to reach another.
            end += ATTEMPT_SECONDS
            await self._supervise(lambda: not self._is_reporting() or now() >= end)
            if not all(consumer.is_empty for consumer in self._consumers):
                text = "%s has stopped with unfinished messages, whose leases will expire"
                log.warning(text, self._reporter.name)
        finally:
            self._reporter.close()
            self._slots.close()
            for consumer in self._consumers:
                consumer.abandon()
            self._arrivals.put([None] * len(self._tasks))
            for task in self._tasks:
                task.cancel()
        await self._runtime.sleep(0)  # The cancelled tasks end.

    def _is_reporting(self) -> bool:
        return any(consumer.is_reporting for consumer in self._consumers)

    async def _slot(self) -> None:
        while job := await self._arrivals.get():
            self._running.add(job)
            try:
                is_in_time = await job.run(self._handler)
            except (SystemExit, KeyboardInterrupt) as error:
                self._fail(error)
                is_in_time = True
            self._running.remove(job)
            if not is_in_time:
                return

    async def _replace_slot(self, late: Job, timeout: TimeoutError) -> None:
        await late.finish(None, timeout)
        await self._slot()

    def _spawn(self, work: Coroutine[Any, Any, None]) -> Task:
        async def guarded() -> None:
            try:
                await work
            except (Exception, SystemExit, KeyboardInterrupt) as error:
                self._fail(error)

        task = self._runtime.spawn(guarded())
        with self._lock:
            self._tasks = [*(each for each in self._tasks if not each.done()), task]
        return task

    def _fail(self, error: BaseException) -> None:
        # `run` raises it, but perhaps into a task that nobody awaits before the program ends.
        if not self._failures and isinstance(error, Exception):
            log.error("%s ends: %s", self._reporter.name, error)
        self._failures = self._failures or [error]
        self._settings.is_ending = True
