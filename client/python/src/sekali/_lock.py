"""Acquires and releases one lock."""

import math
import os
from collections.abc import Callable

from ._cluster import Cluster
from ._errors import LeaseLost, Locked, OutcomeUnknown, SekaliError, log
from ._lease import Keeper, Lock, stopwatch
from ._models import new_id
from ._router import Router
from ._settings import in_range

LOCK_TTL_SECONDS = 15.0
LOCK_TTL_SECONDS_MAX = 3_600
LOCK_POLL_SECONDS = 10


class Hold:
    _cluster: Cluster
    _keeper: Keeper

    def __init__(self, router: Router, resource: str, ttl: float, shared: bool) -> None:
        self._router = router
        self._resource = resource
        self._pid = os.getpid()
        self._ttl = in_range("ttl", ttl, 1, LOCK_TTL_SECONDS_MAX)
        # No other hold has this id, so a delayed release cannot end a later one.
        self._names = {"resource": resource, "client_id": new_id()}
        self._terms = {"mode": "shared" if shared else "exclusive", "ttl_ms": round(ttl * 1_000)}

    async def acquire(self, wait: float | None, on_lost: Callable[[], object] | None) -> Lock:
        seconds = math.inf if wait is None else in_range("wait", wait, 0, math.inf)
        if on_lost is not None and not callable(on_lost):
            raise TypeError("on_lost must be a function")
        self._cluster = await self._router.cluster_of(self._resource)
        try:
            lock, self._keeper = await self._wait_in_line(seconds)
        except BaseException as error:
            # Unless it was refused, the lock may have been granted with nobody to use it.
            if isinstance(error, OutcomeUnknown | LeaseLost) or not isinstance(error, SekaliError):
                await self._give_back(self._cluster.settings.attempt_timeout)
            raise
        self._keeper.start(on_lost)
        return lock

    async def release(self) -> None:
        self._keeper.end()
        if os.getpid() == self._pid:  # A forked child leaves the block while its parent is in it.
            await self._give_back(min(self._ttl, self._cluster.settings.timeout))

    async def _wait_in_line(self, seconds: float) -> tuple[Lock, Keeper]:
        runtime = self._router.runtime
        deadline = runtime.monotonic() + seconds
        while True:
            wait = max(0, min(deadline - runtime.monotonic(), LOCK_POLL_SECONDS))
            body = {**self._names, **self._terms, "wait_ms": math.ceil(wait * 1_000)}
            age = stopwatch(runtime)
            try:
                reply = await self._cluster.call("POST /locks/acquire", body, wait=wait)
                lease = Lock(self._cluster, self._resource, reply.body["token"], self._ttl, age)
                keeper = Keeper(lease, "POST /locks/renew", {"tokens": [lease.token]})
                await keeper.confirm()
                lease.check()
                return lease, keeper
            except (Locked, LeaseLost):
                if runtime.monotonic() >= deadline:
                    raise

    async def _give_back(self, seconds: float) -> None:
        await self._router.runtime.clean_up(self._send_release(seconds))

    async def _send_release(self, seconds: float) -> None:
        try:
            await self._cluster.call("POST /locks/release", self._names, timeout=seconds)
        except SekaliError as error:
            # The work under the lock is valid, so an exception would only invite its repetition.
            log.warning("the lock %s was not released, and will expire: %s", self._resource, error)
