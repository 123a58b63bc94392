"""The failed attempts of one call, and the error that follows from them."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

import httpx

from ._errors import OutcomeUnknown, SekaliError, Unavailable, is_from_node, meaning_of

# A call without a deadline may fail for days. Beyond this, it forgets the older half.
KEPT_ATTEMPTS_MAX = 256

# lost: no response, and no timeout. proxy: a response that is not sekali's. foreign: one of another
# cluster. outdated: only the identity or session was refused. For the others, see `meaning_of`.
Outcome = Literal["timeout", "lost", "proxy", "foreign", "outdated", "refused", "outage"]
# cut: by the deadline.
Length = Literal["short", "full", "cut"]
# awaits_token: a new token may be on its way. agreed: the nodes have just agreed on this refusal.
Refusal = Literal["awaits_token", "agreed", "new"]


@dataclass(frozen=True, slots=True)
class Attempt:
    node: int
    outcome: Outcome
    error: SekaliError
    length: Length
    body_bytes: int
    token: str | None
    barred_until: float
    """A Retry-After holds only for its node and its call."""
    refusal: Refusal | None


class Attempts:
    """Only the cluster changes them. Other threads may look."""

    def __init__(self, in_doubt: bool = False) -> None:
        self.failed: tuple[Attempt, ...] = ()
        self.in_doubt = in_doubt
        """Whether one of them, or an earlier request, may have had an effect."""
        self.place: tuple[int, str | None] | None = None
        """The node that was asked last, and the address of its name."""

    @property
    def last(self) -> SekaliError | None:
        return next((each.error for each in self.failed[::-1] if each.outcome != "outdated"), None)

    def add(self, attempt: Attempt) -> None:
        is_full = len(self.failed) == KEPT_ATTEMPTS_MAX
        self.failed = (*self.failed[KEPT_ATTEMPTS_MAX // 2 if is_full else 0 :], attempt)

    def given_up(self, reason: SekaliError | None = None) -> SekaliError:
        return given_up(self.failed, self.in_doubt, reason)


def outcome_of(error: SekaliError) -> Outcome:
    if "identity" in error.facts:
        return "foreign"
    if is_from_node(error):
        return "refused" if meaning_of(error) == "refused" else "outage"
    if "status" in error.facts:
        return "proxy"
    return "timeout" if isinstance(error.__cause__, httpx.TimeoutException) else "lost"


def latest_by_node(attempts: Sequence[Attempt]) -> dict[int, Attempt]:
    """The last attempt at each node, the latest last."""
    latest: dict[int, Attempt] = {}
    for attempt in attempts:
        latest.pop(attempt.node, None)
        latest[attempt.node] = attempt
    return latest


def given_up(
    attempts: Sequence[Attempt], in_doubt: bool, reason: SekaliError | None = None
) -> SekaliError:
    """`Unavailable` means that no attempt had an effect."""
    error = cause = reason or _most_telling(attempts)
    if in_doubt:
        detail = f"the request may or may not have taken effect ({cause})"
        error = OutcomeUnknown("outcome_unknown", detail)
        error.__cause__ = cause
    elif isinstance(cause, OutcomeUnknown):
        error = Unavailable("unreachable", cause.detail)
        error.__cause__ = cause.__cause__
    return error


def _most_telling(attempts: Sequence[Attempt]) -> SekaliError:
    telling = [each for each in attempts if each.outcome != "outdated"]
    if not telling:
        return Unavailable("unreachable", "no node could be asked in time")
    last = telling[-1]
    refusals = [each for each in telling if (each.outcome, each.token) == ("refused", last.token)]
    if refusals and all(each.outcome != "outage" for each in latest_by_node(attempts).values()):
        return refusals[-1].error
    # The status of a proxy says more than an attempt that the deadline has cut short.
    is_cut = (last.outcome, last.length) == ("timeout", "cut") and len(telling) > 1
    return telling[-2].error if is_cut and telling[-2].outcome == "proxy" else last.error
