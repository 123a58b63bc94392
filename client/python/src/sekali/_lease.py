"""Renews a lock or a delivery in the background.

The holder must stop before the cluster gives the lease to another. So it counts from the moment
at which it asked, and relies on only a part of the time. A lease that was lost stays lost.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from ._cluster import Cluster
from ._errors import LeaseLost, SekaliError, log
from ._overlapping import hedged
from ._runtime import Runtime, Task
from ._span import USUAL, Span, Tenure

# Fractions of the TTL.
RENEWED_AFTER = 1 / 3
RELIED_ON = 0.9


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
        self._tenure = cluster.nodes.tenure if cluster else Tenure()  # A test has no cluster.
        self._ttl = ttl
        self._age = age
        self._why_lost: str | None = None

    @property
    def lost(self) -> bool:
        """Whether another client may have it. This reads the clock, so it holds after a pause."""
        if self._why_lost is None and self._tenure.has_ended:
            self._why_lost = "its cluster has been replaced"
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
    def __init__(self, lease: Lease, route: str, body: dict[str, Any], span: Span = USUAL) -> None:
        self.lease = lease
        self._span = replace(span, tenure=lease._tenure, is_cancelled=lambda: self._is_released)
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

    def lose(self, why: str) -> None:
        self.lease._why_lost = self.lease._why_lost or why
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
        try:
            reply = await hedged(
                lease._cluster, *self._renewal, replace(self._span, timeout=seconds)
            )
            if reply.body.get("gone"):
                raise LeaseLost("not_held", "the cluster has ended it")
            lease._age = age
        except SekaliError as error:
            lease._why_lost = lease._why_lost or f"its renewal failed ({error})"
