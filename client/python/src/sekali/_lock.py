"""Acquires and releases one lock."""

import math
import os
from collections.abc import Callable, Coroutine
from functools import partial
from typing import Any

from ._cluster import Cluster
from ._errors import LeaseLost, Locked, OutcomeUnknown, SekaliError, closed_error, log
from ._lease import Keeper, Lock, stopwatch
from ._models import new_id
from ._overlapping import Overlapping, hedged
from ._router import Router
from ._settings import CLEAN_UP_SECONDS, in_range
from ._span import USUAL, Span

LOCK_TTL_SECONDS = 15.0
LOCK_TTL_SECONDS_MAX = 3_600
# A node that hangs is noticed only after its poll.
LOCK_POLL_SECONDS = 4
# The next poll begins earlier, to keep the place in the line.
NEXT_POLL_SECONDS = 3


class Hold:
    _cluster: Cluster

    def __init__(self, router: Router, resource: str, ttl: float, shared: bool) -> None:
        self._router = router
        self._resource = resource
        self._pid = os.getpid()
        self._ttl = in_range("ttl", ttl, 1, LOCK_TTL_SECONDS_MAX)
        # No other hold has this id, so a delayed release cannot end a later one.
        self._names = {"resource": resource, "client_id": new_id()}
        self._terms = {"mode": "shared" if shared else "exclusive", "ttl_ms": round(ttl * 1_000)}
        self._keeper: Keeper | None = None
        self._polls: Overlapping | None = None

    async def acquire(self, wait: float | None, on_lost: Callable[[], object] | None) -> Lock:
        seconds = math.inf if wait is None else in_range("wait", wait, 0, math.inf)
        if on_lost is not None and not callable(on_lost):
            raise TypeError("on_lost must be a function")
        self._cluster = await self._router.cluster_of(self._resource)
        runtime = self._router.runtime
        runtime.hold(self._give_up)
        try:
            lock, keeper = await self._wait_in_line(runtime.monotonic() + seconds)
        except BaseException as error:
            # Unless it was refused, the lock may have been granted with nobody to use it.
            may_hold = isinstance(error, OutcomeUnknown | LeaseLost) or not isinstance(
                error, SekaliError
            )
            if runtime.let_go(self._give_up) and (may_hold or self._has_open_polls):
                await runtime.clean_up(self._send_release(self._cluster.settings.attempt_timeout))
            raise
        keeper.start(on_lost)
        return lock

    async def release(self) -> None:
        runtime = self._router.runtime
        if self._keeper is not None:
            self._keeper.end()
        # A forked child leaves the block while its parent is in it.
        if os.getpid() == self._pid and runtime.let_go(self._give_up):
            await runtime.clean_up(
                self._send_release(min(self._ttl, self._cluster.settings.timeout))
            )

    @property
    def _has_open_polls(self) -> bool:
        return self._polls is not None and self._polls.running > 0

    async def _wait_in_line(self, deadline: float) -> tuple[Lock, Keeper]:
        runtime = self._router.runtime
        while True:
            lease = await self._poll_until(deadline)
            self._keeper = Keeper(lease, "POST /locks/renew", {"tokens": [lease.token]})
            await self._keeper.confirm()
            if runtime.closed:
                raise closed_error()
            if not lease.lost or runtime.monotonic() >= deadline:
                lease.check()
                return lease, self._keeper

    async def _poll_until(self, deadline: float) -> Lock:
        now = self._router.runtime.monotonic
        self._polls = polls = Overlapping(self._cluster, USUAL)
        try:
            while True:
                left = max(0, deadline - now())
                polls.start(partial(self._poll, min(left, LOCK_POLL_SECONDS)))
                is_last = left <= LOCK_POLL_SECONDS
                try:
                    seconds = math.inf if is_last else NEXT_POLL_SECONDS
                    lease: Lock | None = await polls.first(
                        seconds, lambda error: isinstance(error, Locked)
                    )
                except Locked:
                    if is_last:
                        raise
                else:
                    if lease is not None:
                        return lease
        finally:
            polls.end()

    async def _poll(self, wait: float, span: Span) -> Lock:
        def body(seconds: float) -> dict[str, object]:
            return {**self._names, **self._terms, "wait_ms": math.ceil(seconds * 1_000)}

        age = stopwatch(self._router.runtime)
        reply = await self._cluster.call("POST /locks/acquire", body, wait=wait, span=span)
        return Lock(self._cluster, self._resource, reply.body["token"], self._ttl, age)

    def _give_up(self) -> list[Coroutine[Any, Any, None]]:
        """The client closes."""
        if self._keeper is not None:
            self._keeper.lose("the client was closed")
        if self._polls is not None:
            self._polls.end()
            self._polls.interrupt(closed_error())
        return [self._send_release(min(self._ttl, CLEAN_UP_SECONDS))]

    async def _send_release(self, seconds: float) -> None:
        session = self._cluster.nodes.lock_session
        if self._has_open_polls:
            session.abandon(session.text)
        try:
            span = Span(seconds, is_clean_up=True)
            await hedged(self._cluster, "POST /locks/release", self._names, span)
        except SekaliError as error:
            # The work under the lock is valid, so an exception would only invite its repetition.
            log.warning("the lock %s was not released, and will expire: %s", self._resource, error)
