"""Decides which runs of a recurring job an instance publishes now. Times are seconds since 1970.

The TypeScript client decides alike, by the plans in tests/client/schedule-cases.json.

Instances share their progress through checkpoints, which are events of a topic of their own. The
runs cannot tell it: there may be none yet, and rules delete them and let their ids expire.

An instance skips a run only if a checkpoint of its own schedule covers it, or if it reports it.
"""

from dataclasses import dataclass
from itertools import islice

from ._schedule import Schedule

# In one publish, so that a long outage fills no memory.
RUNS_AT_ONCE = 100
# A checkpoint is renewed at this age, so that a retention rule leaves a rare schedule its last one.
RENEWAL_SECONDS = 3_600


@dataclass(frozen=True)
class Progress:
    """Each run after `since`, up to and including `until`, is stored or was reported as missed."""

    since: int
    until: int


@dataclass(frozen=True)
class Checkpoint(Progress):
    received: int
    """By the clock of a node."""


@dataclass(frozen=True)
class Plan:
    missed: tuple[int, int] | None
    """The first of the runs that are too old, and the time up to which they are."""
    runs: list[int]
    progress: Progress
    """When the runs are stored."""
    needs_checkpoint: bool


def plan_of(
    schedule: Schedule,
    catch_up: int,
    own: Progress,
    is_first: bool,
    is_unsaved: bool,
    shared: Checkpoint | None,
    now: int,
) -> Plan:
    """`shared` is the newest checkpoint if it belongs to this schedule. `now` is a whole minute.

    Before the first round, both times of `own` are the start of this instance.
    With `is_unsaved`, the last checkpoint that it tried to write was forbidden.
    """
    done = _resumed(own, is_first, is_unsaved, shared, now)
    oldest = now - catch_up
    first = next(schedule.runs(done.until, oldest), None)
    missed = None if first is None else (first, oldest)
    runs = list(islice(schedule.runs(max(done.until, oldest), now), RUNS_AT_ONCE))
    # If the clock was set back, the progress falls with it.
    until = runs[-1] if len(runs) == RUNS_AT_ONCE else now
    is_stale = (
        shared is None
        or shared.until <= now - RENEWAL_SECONDS
        or any(schedule.runs(shared.until, until))
    )
    progress = Progress(min(done.since, until), until)
    return Plan(missed, runs, progress, is_stale or bool(missed or runs))


def _resumed(
    own: Progress, is_first: bool, is_unsaved: bool, shared: Checkpoint | None, now: int
) -> Progress:
    # Its writer began later, and knows nothing of the runs in between.
    if shared is None or shared.since > own.until:
        return own
    since = min(own.since, shared.since)
    # The clock of its writer is ahead, perhaps by years.
    if shared.until > now:
        return Progress(since, min(own.until, shared.received)) if is_first else own
    # A restore puts the checkpoint back, and takes the later runs with it. Their ids make a repeat
    # safe. But an instance that cannot move the checkpoint would repeat the same runs for ever.
    return Progress(since, max(own.until, shared.until) if is_unsaved else shared.until)
