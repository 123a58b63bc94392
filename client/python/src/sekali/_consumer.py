"""Takes the messages of one consumer group, and holds at most `concurrency` of them."""

import math
import os
import threading
from asyncio import CancelledError
from collections import deque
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
from ._work_options import WorkSettings

# A blocking request cannot be interrupted, so an idle worker needs this long to stop.
WORK_POLL_SECONDS = 2
# A message that gets no slot for so long is offered to other workers.
SLOT_WAIT_SECONDS_MAX = 10
# For so long, a delivery counts as current.
FRESH_SECONDS = 1

# A suspect may be what has killed its earlier workers, so each process (the key) holds only one.
_suspects: dict[int, Lease] = {}


class Consumer:
    def __init__(
        self,
        router: Router,
        topic: str,
        settings: WorkSettings,
        reporter: Reporter,
        arrivals: Channel[bool | None],
    ) -> None:
        self._runtime = router.runtime
        self._topic = topic
        self._settings = settings
        self._membership = Membership(router, topic, settings, reporter)
        self._arrivals = arrivals
        self._waiting: deque[Job] = deque()
        self._held: dict[Keeper, set[Job]] = {}
        self._lock = threading.Lock()
        self._finished: Channel[bool] = self._runtime.channel()

    async def run(self) -> None:
        free = self._settings.concurrency
        while not self._settings.is_stopping():
            if free:
                free -= await self._take(free)
            while await self._finished.get(0 if free else FRESH_SECONDS):
                free += 1
            # Each delivery counts for a rate, so releasing could use all of it up.
            if self._is_hoarding() and not (await self._membership.group()).get("rate"):
                await self._release_waiting()
        await self._release_waiting()

    @property
    def is_empty(self) -> bool:
        return not self._held

    def next_job(self) -> Job | None:
        with suppress(IndexError):
            return self._waiting.popleft()
        return None

    async def fresh(self, job: Job | None) -> Job | None:
        """Releases a job whose group was paused while it waited, or whose rate window has passed.

        The slot then waits a moment for the next one, which would go stale in line, too.
        """
        if job is None or job.age <= FRESH_SECONDS:
            return job
        group = await self._membership.group()
        window = (group.get("rate") or {}).get("seconds", math.inf)
        if not group.get("paused") and job.age <= window:
            return job
        await job.release()
        await self._release_waiting()
        end = self._runtime.monotonic() + FRESH_SECONDS
        while not (job := self.next_job()) and self._runtime.monotonic() < end:
            await self._runtime.sleep(FRESH_SECONDS / 100)
        return job

    def abandon(self) -> None:
        with self._lock:
            for keeper in list(self._held):
                self._let_go(keeper)

    async def _take(self, free: int) -> int:
        ttl = self._settings.visibility_timeout
        wanted: dict[str, Any] = {
            "max": free,
            "wait_sec": WORK_POLL_SECONDS,
            "attempt_id": new_id(),
            "visibility_timeout_sec": ttl,
            "skip_suspects": os.getpid() in _suspects,
        }
        age = stopwatch(self._runtime)
        try:
            cluster, taken = await self._membership.poll(wanted)
        except (CancelledError, SekaliError):
            if not self._settings.is_stopping():
                raise
            await self._membership.withdraw(wanted)
            return 0
        if not (messages := taken["messages"]):
            return 0
        lease = Lease(cluster, f"a message of {self._topic}", taken["token"], ttl, age)
        renewal = {"token": lease.token, "visibility_timeout_sec": ttl}
        keeper = Keeper(lease, "POST /queue/extend", renewal)
        with suppress(CancelledError):  # The worker is stopping then.
            await keeper.confirm()
        if self._settings.is_stopping() or (
            "suspect" in messages[0] and _suspects.setdefault(os.getpid(), lease) is not lease
        ):
            await self._membership.nack(lease, None, {"mode": "release"})
            return 0
        keeper.start()
        group = self._settings.group
        jobs = [
            Job(message_of(each, group, lease), keeper, self._membership, self._forget)
            for each in messages
        ]
        self._held[keeper] = set(jobs)
        self._waiting.extend(jobs)
        for _ in jobs:
            self._arrivals.put(True)
        return len(jobs)

    def _is_hoarding(self) -> bool:
        with suppress(IndexError):
            return self._waiting[0].age > SLOT_WAIT_SECONDS_MAX
        return False

    async def _release_waiting(self) -> None:
        for _ in range(len(self._waiting)):
            if job := self.next_job():
                await job.release()

    def _forget(self, job: Job) -> None:
        with self._lock:
            if (jobs := self._held.get(job.keeper)) is not None:
                jobs.remove(job)
                if not jobs:
                    self._let_go(job.keeper)
        self._finished.put(True)

    def _let_go(self, keeper: Keeper) -> None:
        keeper.end()
        if _suspects.get(os.getpid()) is keeper.lease:
            del _suspects[os.getpid()]
        del self._held[keeper]
