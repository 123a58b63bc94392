"""Decides what a call does next. It reads no clock, changes nothing and sends nothing.

The TypeScript client has the same function, and tests/client/retry-histories.json tests both.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from ._attempts import Attempt, Length, Outcome, given_up, latest_by_node
from ._errors import SekaliError

# The longest pause in the first round of failures. It doubles with each further round.
FIRST_PAUSE_SECONDS = 0.05
PAUSE_SECONDS_MAX = 2.0
# Behind one address, a retry may reach the same silent node. Short attempts give more chances.
SHORT_SHARE = 1 / 3
SHORT_ATTEMPTS_MAX = 6
SHORT_BODY_BYTES_MAX = 32 * 1024
# A node responds within its deadline of 10 s, so a longer attempt helps only on a slow link.
DOUBLINGS_AFTER_RESPONSE_MAX = 2
# Without a deadline, a long attempt at a node that hangs would outlast the outage.
ENDLESS_FACTOR_MAX = 2
# A commit may need the node's 10 s, so some attempts of a publish get them all the same.
LONG_SECONDS = 12
LONG_EVERY = 4
# Behind one address, so many connections must be refused.
BALANCED_REFUSALS = 12
# Behind one address, so many connections must reach another cluster, and none this one.
BALANCED_SIGHTINGS = 24
# A node is asked again at once with a newer identity or session, but only so often.
IMMEDIATE_REPEATS = 3


class Sighting(NamedTuple):
    responses: int
    """Of another cluster. 0 if the node has failed otherwise."""
    identity: str | None


@dataclass(slots=True)
class Known:
    """What the client knows, beyond this call."""

    nodes: Sequence[int]
    """In the order in which the client prefers them."""
    named: Sequence[int]
    member_count: int | None
    sightings: Mapping[int, Sighting]
    """The nodes that have failed since another cluster was met, if this one has not responded."""
    token: str | None

    @property
    def is_balanced(self) -> bool:
        """Whether the program has named one address, behind which there may be several nodes."""
        return len(self.named) == 1 and self.member_count != 1


@dataclass(slots=True)
class Terms:
    now: float
    left: float
    random: float
    """From 0 up to 1, so that clients which have failed together do not return together."""
    attempt_timeout: float
    wait: float
    """How much longer a node may hold a long poll."""
    is_publish: bool
    outlasts_refusals: bool
    in_doubt: bool
    has_moved: bool
    """Whether the step before was a `Move`."""


@dataclass(slots=True)
class Ask:
    node: int
    pause: float
    timeout: float
    """The wait comes on top of it, within the deadline."""
    wait: float
    length: Length
    is_refused: bool = False
    """The nodes agree on a refusal, which this call outlasts."""


@dataclass(slots=True)
class Move:
    identity: str | None


@dataclass(slots=True)
class Stop:
    error: SekaliError
    is_refused: bool = False
    """Otherwise, no attempt fits into the time that is left."""


def next_step(attempts: Sequence[Attempt], known: Known, terms: Terms) -> Ask | Move | Stop:
    if not attempts or terms.has_moved:
        return _ask(attempts, known, terms, known.nodes[0], 0)
    last = attempts[-1]
    if last.outcome == "outdated":
        return _ask(attempts, known, terms, last.node, 0)
    if successor := _successor(known):
        return Move(successor.identity)
    is_refused = _is_refusal_final(attempts, known)
    if is_refused and not terms.outlasts_refusals:
        # Whoever has no deadline repeats its call anyway, and needs the cause.
        return Stop(given_up(attempts, terms.in_doubt and terms.left < math.inf, last.error), True)

    latest = latest_by_node(attempts)
    barred = {node: max(0, each.barred_until - terms.now) for node, each in latest.items()}
    order = {node: place for place, node in enumerate(latest)}
    failures, is_quick = _backoff(attempts, known.named if known.is_balanced else None)
    # One call asks every node before it asks one of them again.
    node = min(known.nodes, key=lambda one: (barred.get(one, 0), order.get(one, -1)))
    # A verdict needs many responses of the named address.
    if is_quick and known.is_balanced and {*latest, *known.sightings} >= {*known.nodes}:
        node = known.named[0]
    rounds = 0 if is_quick or barred.get(node) else max(0, failures - 1) // len(known.nodes)
    jitter = terms.random * min(PAUSE_SECONDS_MAX, FIRST_PAUSE_SECONDS * 2.0**rounds)
    return _ask(attempts, known, terms, node, barred.get(node, 0) + jitter, is_refused)


def may_repeat(attempts: Sequence[Attempt]) -> bool:
    """False if one more outdated request counts as an outage."""
    return _count(attempts[-IMMEDIATE_REPEATS:], "outdated") < IMMEDIATE_REPEATS


def have_had_their_chance(attempts: Sequence[Attempt], nodes: Sequence[int]) -> bool:
    return {each.node for each in attempts} >= {*nodes} and _backoff(attempts)[0] > 1


def _ask(
    attempts: Sequence[Attempt],
    known: Known,
    terms: Terms,
    node: int,
    pause: float,
    is_refused: bool = False,
) -> Ask | Stop:
    if (left := terms.left - pause) <= 0:
        return Stop(given_up(attempts, terms.in_doubt))
    factor = _time_factor(attempts, known, terms, node) if attempts else 1
    full = terms.attempt_timeout * factor
    length: Length = "cut" if left < full else "short" if factor < 1 else "full"
    # After a timeout, a long poll would hide for as long that the next node hangs, too.
    wait = 0 if attempts and attempts[-1].outcome == "timeout" else terms.wait
    return Ask(node, pause, min(left, full), wait, length, is_refused)


def _backoff(attempts: Sequence[Attempt], named: Sequence[int] | None = None) -> tuple[int, bool]:
    """The failures that lengthen the pause, and whether the last attempt needs a quick sequel.

    Behind one address, a call needs many chances, which growing pauses would take away again.
    """
    failures, votes, is_quick = 0, 0, False
    for each in attempts:
        is_vote = each.outcome in ("refused", "foreign")
        # Only the named address leads to another cluster.
        is_counted = is_vote and (each.outcome == "refused" or named is None or each.node in named)
        votes = 0 if each.outcome == "outage" else votes + is_counted
        is_quick = is_vote and votes <= BALANCED_SIGHTINGS
        is_short = (each.outcome, each.length) == ("timeout", "short")
        failures += not (is_quick or is_short or each.outcome == "outdated")
    return failures, is_quick


def _time_factor(attempts: Sequence[Attempt], known: Known, terms: Terms, node: int) -> float:
    """If the disks need 5 s, each first attempt is too short, so a timeout doubles it."""
    doublings = shorts = 0
    for each in attempts:
        if (each.outcome, each.length) == ("timeout", "short"):
            shorts += 1
        elif each.outcome == "timeout":
            doublings += 1
        elif each.outcome == "outage" and doublings >= DOUBLINGS_AFTER_RESPONSE_MAX:
            doublings, shorts = DOUBLINGS_AFTER_RESPONSE_MAX, 0
    is_small = attempts[-1].body_bytes <= SHORT_BODY_BYTES_MAX
    may_be_short = is_small and doublings > 0 and shorts < SHORT_ATTEMPTS_MAX
    if may_be_short and known.is_balanced and node in known.named:
        return SHORT_SHARE
    if not is_small or terms.left < math.inf:
        return 2.0**doublings
    is_long = terms.is_publish and doublings % LONG_EVERY == DOUBLINGS_AFTER_RESPONSE_MAX
    longest = max(ENDLESS_FACTOR_MAX, LONG_SECONDS / terms.attempt_timeout if is_long else 0)
    return min(2.0**doublings, longest)


def _is_refusal_final(attempts: Sequence[Attempt], known: Known) -> bool:
    """One node may have an old clients file, so the others must agree, also on a new token."""
    last = attempts[-1]
    if last.outcome != "refused" or last.refusal == "awaits_token":
        return False
    refusals = [each for each in attempts if each.outcome == "refused"]
    # Only one change counts: a function may return another token each time.
    change = next((at for at, each in enumerate(refusals) if each.token != refusals[0].token), 0)
    if not change and last.token != known.token:
        return False
    if last.refusal == "agreed":
        return True

    of_old_token = set(refusals[:change])
    current = [each for each in attempts if each not in of_old_token]
    latest = latest_by_node(current)
    if _count([*latest.values()], "outage") or not latest.keys() >= {*known.nodes}:
        return False
    if known.is_balanced:
        since = max((at for at, each in enumerate(current) if each.outcome == "outage"), default=0)
        return _count(current[since:], "refused") >= BALANCED_REFUSALS
    # A named address may have left the cluster.
    voters = min(len(known.nodes), known.member_count or len(known.nodes))
    return 2 * _count([latest[node] for node in known.nodes], "refused") > voters


def _successor(known: Known) -> Sighting | None:
    """The client stays with its cluster as long as one of its nodes responds."""
    if not known.sightings.keys() >= {*known.nodes}:
        return None
    needed = BALANCED_SIGHTINGS if known.is_balanced else 1
    foreign = [one for node in known.named if (one := known.sightings[node]).responses >= needed]
    return foreign[0] if 2 * len(foreign) >= len(known.named) else None


def _count(attempts: Sequence[Attempt], outcome: Outcome) -> int:
    return sum(each.outcome == outcome for each in attempts)
