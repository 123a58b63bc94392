"""Takes the messages of one consumer group, as many as its worker has free slots."""

import os
import threading
from asyncio import CancelledError
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from ._acks import Acks, Send, Spawn
from ._arrivals import Arrivals
from ._cluster import Cluster, Fields, Reply
from ._errors import SekaliError
from ._job import Job
from ._lease import Keeper, Lease, stopwatch
from ._membership import Membership
from ._models import new_id
from ._reporter import Reporter
from ._router import Router
from ._sharing import SharedRequest, half_of
from ._slots import Refills, Slots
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
        arrivals: Arrivals[Job | None],
        spawn: Spawn,
        is_alone: bool,
    ) -> None:
        """Unless it `is_alone`, other consumers share its slots, and it must wait for its turn."""
        self._runtime = router.runtime
        self._topic = topic
        self._settings = settings
        self._membership = Membership(router, topic, settings, reporter)
        self._acks = Acks(router, self._membership, self._take_with, spawn)
        self._slots = slots
        self._arrivals = arrivals
        self._is_alone = is_alone
        count = settings.concurrency
        self._take_max = half_of(count, self._runtime) if is_alone else count
        self._refills = Refills(slots, self._take_max)
        self._held: dict[Keeper, set[Job]] = {}
        self._lock = threading.Lock()
        # The requests that can take messages, by their attempt id, until those are held.
        self._wanted: dict[str, Fields] = {}

    async def run(self) -> None:
        if not self._settings.is_stopping():
            await self._membership.join()
        while not self._settings.is_stopping():
            free = min(await self._slots.claim(self), self._take_max)
            jobs = await self._poll(free, WORK_POLL_SECONDS if self._is_alone else 0)
            fitting = self._slots.enter(self, len(jobs))
            self._start(jobs[:fitting])
            for job in jobs[fitting:]:
                await job.release()
            # A long poll would keep its slots from the other topics, so this one takes nothing.
            if len(jobs) < free and not self._is_alone:
                await self._poll(0, WORK_POLL_SECONDS)

    @property
    def is_empty(self) -> bool:
        return not self._held

    @property
    def is_reporting(self) -> bool:
        with self._lock:
            return any(job.has_returned for jobs in self._held.values() for job in jobs)

    def abandon(self) -> None:
        self._acks.is_abandoned = True
        with self._lock:
            for keeper in list(self._held):
                self._let_go(keeper)

    def give_back(self) -> list[Coroutine[Any, Any, None]]:
        """The client closes."""
        works = [self._membership.withdraw(wanted) for wanted in self._wanted.copy().values()]
        for keeper in list(self._held):
            keeper.lose("the client was closed")
            works.append(self._membership.give_back(keeper.lease))
        return works

    async def _poll(self, free: int, wait: int) -> list[Job]:
        if self._settings.is_stopping():
            return []
        wanted, age = self._want(free, wait), stopwatch(self._runtime)
        try:
            try:
                cluster, taken = await self._membership.poll(wanted)
            except CancelledError, SekaliError:
                if not self._settings.is_stopping():
                    raise
                if free and not self._runtime.closed:
                    await self._membership.withdraw(wanted)
                return []
            return await self._hold(cluster, taken, age)
        finally:
            self._wanted.pop(wanted["attempt_id"], None)

    async def _take_with(self, request: SharedRequest[Job], send: Send) -> Reply:
        """Sends an ack, whose messages pass their slots on to those that it takes."""
        if not self._is_alone:
            return await send(None)
        ending = [share.item for share in request.shares]
        count, borrowed = self._refills.begin(len(ending), bool(self._wanted))
        is_taking = count and not self._settings.is_stopping()
        wanted, age = self._want(count, 0) if is_taking else None, stopwatch(self._runtime)
        unused = borrowed
        try:
            reply = await send(wanted)
            jobs = await self._hold(ending[0].message.lease._cluster, reply.body, age)
            for job in ending:
                unused += job.has_slot
                job.has_slot = False
            unused -= len(jobs)
            self._start(jobs)
            return reply
        except SekaliError:
            if wanted and request.may_take_effect and not self._runtime.closed:
                await self._membership.withdraw(wanted)
            raise
        finally:
            if wanted:
                self._wanted.pop(wanted["attempt_id"])
            self._refills.end(unused, self._acks.has_waiting)

    def _want(self, count: int, wait: int) -> Fields:
        wanted: Fields = {
            "max": count,
            "wait_sec": wait,
            "attempt_id": new_id(),
            "visibility_timeout_sec": self._settings.visibility_timeout,
            "skip_suspects": os.getpid() in _suspects,
        }
        if count:
            self._wanted[wanted["attempt_id"]] = wanted
        return wanted

    async def _hold(self, cluster: Cluster, taken: Fields, age: Callable[[], float]) -> list[Job]:
        if not (messages := taken.get("messages")):
            return []
        ttl = self._settings.visibility_timeout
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
        jobs = [Job(each, keeper, self._membership, self._acks, self._forget) for each in messages]
        with self._lock:
            self._held[keeper] = set(jobs)
        return jobs

    def _start(self, jobs: list[Job]) -> None:
        for job in jobs:
            job.has_slot = True
        self._arrivals.put(jobs)

    def _forget(self, job: Job) -> None:
        with self._lock:
            if (jobs := self._held.get(job.keeper)) is not None:
                jobs.discard(job)
                if not jobs:
                    self._let_go(job.keeper)
        if job.has_slot:
            job.has_slot = False
            self._slots.leave(1)

    def _let_go(self, keeper: Keeper) -> None:
        keeper.end()
        if _suspects.get(os.getpid()) is keeper.lease:
            del _suspects[os.getpid()]
        del self._held[keeper]
