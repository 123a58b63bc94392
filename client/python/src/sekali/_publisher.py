"""Chooses the request for each publish of one process to one cluster: its own, or a shared one."""

import math
import os
from dataclasses import replace

from ._attempts import Attempts
from ._cluster import Cluster, Fields, Reply
from ._errors import OutcomeUnknown, SekaliError, Unavailable
from ._sharing import SHARED_EVENTS_MAX, Share, SharedRequest, Sharing, half_of
from ._span import USUAL, Span


class Publisher:
    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._pid = os.getpid()
        self._timeout = cluster.settings.timeout
        self._sharing = Sharing(
            cluster.runtime,
            self._send_shared,
            self._timeout,
            self._half,
            cluster.runtime.woken_at_once,
        )
        self._calls: set[Share[None]] = set()
        self._moved_at = -math.inf

    async def send(
        self, body: bytes, count: int, query: Fields | None, span: Span
    ) -> tuple[list[Fields], bool]:
        """Returns the results, and whether an earlier attempt may have stored the events.

        A call without company sends its own request, so a program without threads needs none.
        """
        share = Share(None, body[1:-1], count)
        try:
            self._calls.add(share)
            if query is None and len(self._calls) > 1:
                await self._sharing.join(share)
            else:
                share.deadline = self._cluster.runtime.monotonic() + self._timeout
            if share.reply is not None:
                return share.results, share.in_doubt
            reply = await self._send_alone(share, body, query, span)
            return reply.body["results"], reply.repeated
        finally:
            self._calls.discard(share)

    def _is_inherited(self) -> bool:
        """Greenlets survive a fork, and only the parent may send their events."""
        return self._pid != os.getpid()

    def _half(self) -> int:
        return min(half_of(len(self._calls), self._cluster.runtime), SHARED_EVENTS_MAX)

    async def _send_shared(self, request: SharedRequest[None]) -> Reply:
        return await request.send(
            self._cluster, "POST /publish", lambda _, events: b"[%b]" % events, USUAL
        )

    async def _send_alone(
        self, share: Share[None], body: bytes, query: Fields | None, span: Span
    ) -> Reply:
        cluster, now = self._cluster, self._cluster.runtime.monotonic
        if self._is_inherited():
            raise OutcomeUnknown("outcome_unknown", "the call belongs to the parent of this fork")
        if (arrived_at := now()) >= share.deadline:
            raise _timed_out(self._sharing.last_failure, share.in_doubt)
        async with cluster.runtime.own_publish():
            # The wait behind other publishes counts only while no node judges their events.
            has_moved = self._moved_at > arrived_at
            left = (self._moved_at + self._timeout if has_moved else share.deadline) - now()
            span = replace(span, timeout=left, is_cancelled=self._is_inherited)
            attempts = Attempts(share.in_doubt)
            try:
                reply = await cluster.call(
                    "POST /publish", body, query=query, span=span, attempts=attempts
                )
            except SekaliError as error:
                if not error.retryable and "index" in error.facts:
                    self._moved_at = now()
                raise
            self._moved_at = now()
            return reply


def _timed_out(last: SekaliError | None, in_doubt: bool) -> SekaliError:
    """Each call gets an error of its own, because it adds its events."""
    error: SekaliError
    why = "no node has responded in time"
    if in_doubt:
        detail = f"the request may or may not have taken effect ({last or why})"
        error = OutcomeUnknown("outcome_unknown", detail)
    elif isinstance(last, Unavailable):
        error = Unavailable(last.code, last.detail, last.facts)
    else:
        error = Unavailable("unreachable", last.detail if last else why)
    error.__cause__ = last
    return error
