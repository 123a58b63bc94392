"""Takes the messages of one consumer group, as many as its worker has free slots."""

import os
import threading
from asyncio import CancelledError
from collections.abc import Coroutine
from contextlib import suppress
from typing import Any

from ._errors import SekaliError
from ._job import Job
from ._lease import Keeper, Lease, stopwatch
from ._membership import Membership
from ._message import message_of
from ._models import new_id
from ._reporter import Reporter
from ._router import Router
from ._runtime import Channel
from ._slots import Slots
from ._work_options import WorkSettings

# A node that hangs is noticed only after it, and an idle thread needs this long to stop.
WORK_POLL_SECONDS = 2

# A suspect may be what has killed its earlier workers, so each process (the key) holds only one.
_suspects: dict[int, Lease] = {}


class Consumer:
    def __init__(
        self,
        router: Router,
        topic: str,
        settings: WorkSettings,
        reporter: Reporter,
        slots: Slots,
    ) -> None:
        self._runtime = router.runtime
        self._topic = topic
        self._settings = settings
        self._membership = Membership(router, topic, settings, reporter)
        self._slots = slots
        self._held: dict[Keeper, set[Job]] = {}
        self._lock = threading.Lock()
        self._surplus: set[Job] = set()
        # The last poll that can take messages, until they are held.
        self._wanted: dict[str, Any] | None = None

    async def run(self, arrivals: Channel[Job | None], is_alone: bool) -> None:
        if not self._settings.is_stopping():
            await self._membership.join()
        while not self._settings.is_stopping():
            free = await self._slots.claim(self)
            jobs = await self._take(free, WORK_POLL_SECONDS if is_alone else 0)
            self._wanted = None
            fitting = self._slots.enter(self, len(jobs))
            self._surplus = set(jobs[fitting:])
            for job in jobs[:fitting]:
                arrivals.put(job)
            for job in jobs[fitting:]:
                await job.release()
            # A long poll would keep its slots from the other topics, so this one takes nothing.
            if len(jobs) < free and not is_alone:
                await self._take(0, WORK_POLL_SECONDS)

    @property
    def is_empty(self) -> bool:
        return not self._held

    def abandon(self) -> None:
        with self._lock:
            for keeper in list(self._held):
                self._let_go(keeper)

    def give_back(self) -> list[Coroutine[Any, Any, None]]:
        """The client closes."""
        works = [] if (wanted := self._wanted) is None else [self._membership.withdraw(wanted)]
        for keeper in list(self._held):
            keeper.lose("the client was closed")
            works.append(self._membership.give_back(keeper.lease))
        return works

    async def _take(self, free: int, wait: int) -> list[Job]:
        if self._settings.is_stopping():
            return []
        ttl = self._settings.visibility_timeout
        wanted: dict[str, Any] = {
            "max": free,
            "wait_sec": wait,
            "attempt_id": new_id(),
            "visibility_timeout_sec": ttl,
            "skip_suspects": os.getpid() in _suspects,
        }
        self._wanted = wanted if free else None
        age = stopwatch(self._runtime)
        try:
            cluster, taken = await self._membership.poll(wanted)
        except CancelledError, SekaliError:
            if not self._settings.is_stopping():
                raise
            if free and not self._runtime.closed:
                await self._membership.withdraw(wanted)
            return []
        if not (messages := taken["messages"]):
            return []
        lease = Lease(cluster, f"a message of {self._topic}", taken["token"], ttl, age)
        renewal = {"token": lease.token, "visibility_timeout_sec": ttl}
        keeper = Keeper(
            lease, "POST /queue/extend", renewal, self._membership.reporter.span(lambda: False)
        )
        with suppress(CancelledError):  # The worker is stopping then.
            await keeper.confirm()
        if self._settings.is_stopping() or (
            "suspect" in messages[0] and _suspects.setdefault(os.getpid(), lease) is not lease
        ):
            await self._membership.nack(lease, None, {"mode": "release"})
            return []
        keeper.start()
        group = self._settings.group
        jobs = [
            Job(message_of(each, group, lease), keeper, self._membership, self._forget)
            for each in messages
        ]
        self._held[keeper] = set(jobs)
        return jobs

    def _forget(self, job: Job) -> None:
        with self._lock:
            if (jobs := self._held.get(job.keeper)) is not None:
                jobs.remove(job)
                if not jobs:
                    self._let_go(job.keeper)
        if job not in self._surplus:
            self._slots.leave()

    def _let_go(self, keeper: Keeper) -> None:
        keeper.end()
        if _suspects.get(os.getpid()) is keeper.lease:
            del _suspects[os.getpid()]
        del self._held[keeper]
