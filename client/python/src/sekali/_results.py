"""Turns what a handler has returned into events, and explains why one is not stored."""

from dataclasses import replace
from hashlib import sha256

from ._errors import LeaseLost, ResultError
from ._message import Message
from ._models import Event, GeneratedId
from ._schema import without_models
from ._wire import NAME_LENGTH_MAX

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
            event.event_id = prefix + rest
        events.append(event)
    return events


def lateness(message: Message) -> LeaseLost:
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
