"""Acknowledges finished messages, and stores their results.

Those of one delivery that end together share a request, which may also take the next messages.
Results of the message's shard go into the ack, atomically. Others are published before it, and
their stable ids deduplicate them after a redelivery.
"""

from collections.abc import Awaitable, Callable
from dataclasses import replace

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


class Acks:
    def __init__(self, router: Router, membership: Membership, take_with: TakeWith) -> None:
        self._router = router
        self._membership = membership
        self._take_with = take_with
        self._sharing: Sharing[Job] = Sharing(router.runtime, self._send_shared)

    @property
    def has_waiting(self) -> bool:
        return self._sharing.has_waiting

    async def acknowledge(self, job: Job, returned: object) -> None:
        """Raises if the message must go back to the queue. It is safe to repeat."""
        message = job.message
        events = [] if returned is None else result_events(returned, message.group, message)
        is_late = message.lease.lost  # An ack ends the lease, so a later loss proves nothing.
        try:
            with self._router.runtime.reporting():
                share, conflicts = await self._prepare(job, events) if events else (_bare(job), [])
                await self._sharing.join(share)
                reply = share.reply or await self._send_alone(share)
        except SekaliError as error:
            if error.code == "not_held" and is_late:
                raise lateness(message) from error
            is_misplaced = error.code in ("forbidden", "other_shard", "spans_shards")
            if events and (is_misplaced or isinstance(error, InvalidRequest)):
                detail = f"the result cannot be stored: {error}"
                raise ResultError("result_refused", detail) from error
            raise
        if is_late and message.position not in reply.body["acked"]:
            raise lateness(message)
        if events:
            conflicts += [each["event_id"] for each in share.results if "conflict" in each]
            for event_id in conflicts:
                await self._membership.reporter.error(conflict_of(event_id, message), message)

    async def _prepare(self, job: Job, events: list[Event]) -> tuple[Share[Job], list[str]]:
        """Publishes the results for other shards, and also returns the ids of their conflicts."""
        lease = job.message.lease
        span = self._span(lease)
        here: list[Event] = []
        elsewhere: list[Event] = []
        for event in events:
            is_here = await self._router.cluster_of(event.topic, span) is lease._cluster
            (here if is_here else elsewhere).append(event)
        share = Share(job, encode([event_fields(each) for each in here])[1:-1], len(here), lease)
        published = await publish(self._router, elsewhere, span=span) if elsewhere else []
        return share, [each.event_id for each in published if each.conflict]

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


def _bare(job: Job) -> Share[Job]:
    return Share(job, b"", 0, job.message.lease)
