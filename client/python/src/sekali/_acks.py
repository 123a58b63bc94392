"""Acknowledges finished messages, and stores their results.

Those of one delivery that end together share a request, which may also take the next messages.
Results of the message's shard go into the ack, atomically. Others are published before it, and
their stable ids deduplicate them after a redelivery.
"""

from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any

from ._attempts import Attempts
from ._cluster import Fields, Reply
from ._errors import InvalidRequest, ResultError, SekaliError
from ._lease import Lease
from ._membership import Membership
from ._message import Message
from ._models import Event
from ._publish import publish
from ._results import conflict_of, lateness, result_events
from ._router import Router
from ._sharing import Share, SharedRequest, Sharing
from ._span import Span
from ._wire import encode, event_fields
lazy from ._job import Job

# Sends an ack, with the wish for further messages if there is one.
Send = Callable[[Fields | None], Awaitable[Reply]]
TakeWith = Callable[["SharedRequest[Job]", Send], Awaitable[Reply]]
Spawn = Callable[[Coroutine[Any, Any, None]], object]


class _Ack(Share["Job"]):
    has_results = False
    conflicts: Sequence[str] = ()
    """The ids of results in other shards that were not stored."""

    def __init__(self, job: Job, on_end: Callable[[_Ack], None]) -> None:
        super().__init__(job, b"", 0, job.message.lease)
        self.on_end = on_end
        self.is_late = job.message.lease.lost
        """An ack ends the lease, so a later loss proves nothing."""


class Acks:
    def __init__(
        self, router: Router, membership: Membership, take_with: TakeWith, spawn: Spawn
    ) -> None:
        self.is_abandoned = False
        """The worker has ended, so nothing follows the acks that are on their way."""
        self._router = router
        self._runtime = router.runtime
        self._membership = membership
        self._take_with = take_with
        self._spawn = spawn
        self._sharing: Sharing[Job] = Sharing(router.runtime, self._send_shared)

    @property
    def has_waiting(self) -> bool:
        return self._sharing.has_waiting

    async def begin(self, job: Job, returned: object) -> None:
        """Raises if the message must go back to the queue. Otherwise the ack ends the job."""
        message = job.message
        events = [] if returned is None else result_events(returned, message.group, message)
        ack = _Ack(job, self._after_sharing)
        if events:
            ack.has_results = True
            with self._reporting(ack):
                await self._add_results(ack, events)
        self._runtime.count_reports(1)
        self._sharing.add(ack)

    def _after_sharing(self, ack: _Ack) -> None:
        """Whatever may wait gets a task of its own, because the sender calls this."""
        self._runtime.count_reports(-1)
        is_done = ack.reply is not None and not (ack.is_late or _conflicts_of(ack))
        if is_done or self.is_abandoned:
            ack.item.end()
        else:
            self._spawn(self._conclude(ack))

    async def _conclude(self, ack: _Ack) -> None:
        job, message = ack.item, ack.item.message
        try:
            with self._reporting(ack):
                reply = ack.reply or await self._send_alone(ack)
            if ack.is_late and message.position not in reply.body["acked"]:
                raise lateness(message)
            for event_id in _conflicts_of(ack):
                await self._membership.reporter.error(conflict_of(event_id, message), message)
        except Exception as refusal:
            await job.fail(refusal)
        finally:
            job.end()

    @contextmanager
    def _reporting(self, ack: _Ack) -> Iterator[None]:
        """Surrounds the requests of one ack, and explains their errors."""
        try:
            with self._runtime.reporting():
                yield
        except SekaliError as error:
            if error.code == "not_held" and ack.is_late:
                raise lateness(ack.item.message) from error
            is_misplaced = error.code in ("forbidden", "other_shard", "spans_shards")
            if ack.has_results and (is_misplaced or isinstance(error, InvalidRequest)):
                detail = f"the result cannot be stored: {error}"
                raise ResultError("result_refused", detail) from error
            raise

    async def _add_results(self, ack: _Ack, events: list[Event]) -> None:
        """Publishes those for other shards."""
        lease = ack.item.message.lease
        span = self._span(lease)
        here: list[Event] = []
        elsewhere: list[Event] = []
        for event in events:
            is_here = await self._router.cluster_of(event.topic, span) is lease._cluster
            (here if is_here else elsewhere).append(event)
        ack.events, ack.count = encode([event_fields(each) for each in here])[1:-1], len(here)
        if elsewhere:
            published = await publish(self._router, elsewhere, span=span)
            ack.conflicts = [each.event_id for each in published if each.conflict]

    async def _send_shared(self, request: SharedRequest[Job]) -> Reply:
        lease = request.shares[0].item.message.lease
        span = replace(self._span(lease), tenure=lease._tenure)

        async def send(wanted: Fields | None) -> Reply:
            def body_of(shares: list[Share[Job]], events: bytes) -> bytes:
                return self._body(lease, [share.item.message for share in shares], events, wanted)

            return await request.send(lease._cluster, "POST /queue/ack", body_of, span)

        return await self._take_with(request, send)

    async def _send_alone(self, share: Share[Job]) -> Reply:
        lease = share.item.message.lease
        reply = await lease._cluster.call(
            "POST /queue/ack",
            self._body(lease, [share.item.message], share.events, None),
            span=replace(self._span(lease), tenure=lease._tenure),
            attempts=Attempts(share.in_doubt),
        )
        share.results = reply.body.get("results", [])
        return reply

    def _body(
        self, lease: Lease, messages: list[Message], events: bytes, wanted: Fields | None
    ) -> bytes:
        positions = [message.position for message in messages]
        fields: Fields = {**self._membership.names, "token": lease.token, "positions": positions}
        head = encode(fields if wanted is None else fields | {"consume": wanted})
        return b'%b,"publish":[%b]}' % (head[:-1], events) if events else head

    def _span(self, lease: Lease) -> Span:
        """Timeouts pause without a leader, so even a lease that seems lost may still hold."""
        settings = self._membership.settings
        return self._membership.reporter.span(lambda: settings.is_stopping() and lease.lost)


def _conflicts_of(ack: _Ack) -> Sequence[str]:
    if not ack.has_results:
        return ()
    return [*ack.conflicts, *(each["event_id"] for each in ack.results if "conflict" in each)]
