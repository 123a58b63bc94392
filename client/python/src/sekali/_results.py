"""Stores what a handler has returned, and acknowledges its message.

Results of the message's shard go into the ack, atomically. Others are published before it, and
their stable ids deduplicate them after a redelivery.
"""

from dataclasses import replace
from hashlib import sha256

from ._errors import InvalidRequest, LeaseLost, ResultError, SekaliError
from ._message import Message
from ._models import Event, GeneratedId
from ._publish import publish
from ._router import Router
from ._schema import without_models
from ._span import Span
from ._wire import NAME_LENGTH_MAX, event_fields, without_none

Results = Event | list[Event] | tuple[Event, ...] | None


def result_events(returned: object, group: str, message: Message) -> list[Event]:
    """The default ids are those of the TypeScript client, so that both can share a group."""
    events = []
    for index, event in enumerate(returned if isinstance(returned, list | tuple) else [returned]):
        if event is None:
            continue
        if not isinstance(event, Event):
            detail = f"a handler must return sekali.Event or None, not {type(event).__name__}"
            raise ResultError("result_refused", detail)
        try:
            event = replace(event, payload=without_models(event.payload))
        except Exception as error:  # A model runs the program's code.
            raise ResultError("result_refused", f"the result cannot be stored: {error}") from error
        if isinstance(event.event_id, GeneratedId):
            rest = f"/{message.key}/{index}" + (f"@{message.replay}" if message.new_results else "")
            fits = len(group + rest) <= NAME_LENGTH_MAX
            prefix = group if fits else sha256(group.encode()).hexdigest()
            event = replace(event, event_id=prefix + rest)
        events.append(event)
    return events


async def acknowledge(
    router: Router,
    names: dict[str, str],
    message: Message,
    events: list[Event],
    is_late: bool,
    span: Span,
) -> list[str]:
    """Returns the ids of results that conflict with a stored event. It is safe to repeat."""
    cluster = message.lease._cluster
    here: list[Event] = []
    elsewhere: list[Event] = []
    try:
        for event in events:
            is_here = await router.cluster_of(event.topic, span) is cluster
            (here if is_here else elsewhere).append(event)
        results = without_none(publish=[event_fields(event) for event in here] or None)
        published = await publish(router, elsewhere, span=span)
        conflicts = [each.event_id for each in published if each.conflict]
        body = {**names, **results, "token": message.lease.token, "positions": [message.position]}
        ack = (
            await cluster.call(
                "POST /queue/ack", body, span=replace(span, tenure=message.lease._tenure)
            )
        ).body
    except SekaliError as error:
        if error.code == "not_held" and is_late:
            raise _lateness(message) from error
        is_misplaced = error.code in ("forbidden", "other_shard", "spans_shards")
        if events and (is_misplaced or isinstance(error, InvalidRequest)):
            raise ResultError("result_refused", f"the result cannot be stored: {error}") from error
        raise
    if is_late and not ack["acked"]:
        raise _lateness(message)
    return conflicts + [each["event_id"] for each in ack.get("results", ()) if "conflict" in each]


def _lateness(message: Message) -> LeaseLost:
    detail = (
        "done too late: the lease had expired, and another worker has got the job as well "
        f"({message.lease._why_lost}). A lease cannot be renewed while handlers block the event "
        "loop, so use a lower concurrency or a longer visibility_timeout, or compute in a thread"
    )
    return LeaseLost("not_held", detail)


def conflict_of(event_id: str, message: Message) -> ResultError:
    detail = f"the result {event_id} is not stored: an event with other content has its id"
    if message.replay is not None:
        is_default = f"/{message.key}/" in event_id
        remedy = "replay under a new name, with new_results" if is_default else "change its id"
        detail += f". To store the correction of the replay {message.replay}, {remedy}"
    return ResultError("result_conflict", detail)
