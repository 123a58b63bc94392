"""Renews a lock or a delivery in the background.

The holder must stop before the cluster gives the lease to another. So it counts from the moment
at which it asked, and relies on only a part of the time. A lease that was lost stays lost.
"""

from collections.abc import Awaitable, Callable
from typing import Any

from ._cluster import Cluster
from ._errors import LeaseLost, SekaliError, is_outage, log
from ._runtime import Runtime, Task

# Fractions of the TTL. An attempt is so short that a frozen node leaves time for the others.
RENEWED_AFTER = 1 / 3
RELIED_ON = 0.9
ATTEMPT = 1 / 6

Attempt = Callable[[float], Awaitable[Any]]
# Repeats an attempt, which gets its timeout, until the second function returns true.
Persist = Callable[[Attempt, Callable[[], bool]], Awaitable[Any]]


def stopwatch(runtime: Runtime) -> Callable[[], float]:
    """Believes the clock that shows more, because the monotonic one stops in a suspend."""
    monotonic, wall = runtime.monotonic(), runtime.wall()
    return lambda: max(runtime.monotonic() - monotonic, runtime.wall() - wall)


class Lease:
    """The hold on a lock or message."""

    def __init__(
        self, cluster: Cluster, name: str, token: int, ttl: float, age: Callable[[], float]
    ) -> None:
        self.name = name
        self.token = token
        self._cluster = cluster
        self._ttl = ttl
        self._age = age
        self._why_lost: str | None = None

    @property
    def lost(self) -> bool:
        """Whether another client may have it. This reads the clock, so it holds after a pause."""
        if self._why_lost is None and self._age() >= self._ttl * RELIED_ON:
            self._why_lost = "it was not renewed in time"
        return self._why_lost is not None

    def check(self) -> None:
        """Raises LeaseLost if the lease is lost."""
        if self.lost:
            raise LeaseLost("not_held", f"the lease on {self.name} has ended: {self._why_lost}")


class Lock(Lease):
    """The lease on a lock. Its `token` is a fencing token, higher than all earlier ones."""


class Keeper:
    def __init__(
        self, lease: Lease, route: str, body: dict[str, Any], persist: Persist | None = None
    ) -> None:
        self.lease = lease
        self._persist = persist
        self._renewal = route, body
        self._runtime = lease._cluster.runtime
        self._ended = self._runtime.channel()
        self._is_released = False
        self._task: Task | None = None

    async def confirm(self) -> None:
        """After a long wait it is unknown when the lease began, so it is renewed before use."""
        if self.lease._age() >= self.lease._ttl * RENEWED_AFTER:
            await self._renew(self.lease._ttl * RELIED_ON)

    def start(self, on_lost: Callable[[], object] | None = None) -> None:
        self._task = self._runtime.spawn(self._keep(on_lost))

    def end(self) -> None:
        if not self.lease.lost:
            self._is_released = True
            self.lease._why_lost = "it was released"
            if self._task is not None:
                self._task.cancel()
        self._ended.put(True)

    async def _keep(self, on_lost: Callable[[], object] | None) -> None:
        lease = self.lease
        while not lease.lost:
            await self._ended.get(max(0, lease._ttl * RENEWED_AFTER - lease._age()))
            if not lease.lost:
                await self._renew(lease._ttl * RELIED_ON - lease._age())
        if on_lost is not None and not self._is_released:
            try:
                await self._runtime.invoke(on_lost)
            except Exception:
                log.exception("on_lost failed for %s", lease.name)

    async def _renew(self, seconds: float) -> None:
        lease, age = self.lease, stopwatch(self._runtime)
        cluster = lease._cluster
        attempt = min(lease._ttl * ATTEMPT, cluster.settings.attempt_timeout)

        async def call(timeout: float) -> Any:
            left = max(0.001, min(timeout, seconds - age()))
            return await cluster.call(*self._renewal, timeout=left, attempt_timeout=attempt)

        try:
            if self._persist is None:
                reply = await call(seconds)
            else:
                reply = await self._persist(call, lambda: self._is_released or age() >= seconds)
            if reply.body.get("gone"):
                raise LeaseLost("not_held", "the cluster has ended it")
            lease._age = age
        except SekaliError as error:
            if is_outage(error) and lease._age() < lease._ttl * RELIED_ON:
                await self._runtime.sleep(min(attempt / 4, lease._ttl * (1 - RELIED_ON) / 4))
            else:
                lease._why_lost = lease._why_lost or f"its renewal failed ({error})"
