"""The attempts of one call so far: which node is next, for how long, and what is known."""

from dataclasses import dataclass

import httpx

from ._errors import OutcomeUnknown, SekaliError, Unavailable, is_from_node, meaning_of
from ._roster import Roster

FIRST_PAUSE_SECONDS = 0.05
PAUSE_SECONDS_MAX = 2.0
# Behind one address, a retry may reach the same silent node. Short attempts give more chances.
SHORT_SHARE = 1 / 3
SHORT_ATTEMPTS_MAX = 6
SHORT_BODY_BYTES_MAX = 32 * 1024
# A node responds within its deadline of 10 s, so a longer attempt helps only on a slow link.
DOUBLINGS_AFTER_RESPONSE_MAX = 2
# Without a deadline, a long outage would leave an attempt that outlasts the recovery by as long.
ENDLESS_FACTOR_MAX = 2
# Behind one address, so many connections must be refused. After twice as many, the pause grows.
BALANCED_REFUSALS = 12


@dataclass
class Failure:
    error: SekaliError
    barred_until: float
    """A Retry-After holds only for its node and its call."""


class Attempts:
    def __init__(self, roster: Roster, has_deadline: bool) -> None:
        self.last: SekaliError | None = None
        self.in_doubt = False
        self.failed: dict[int, Failure] = {}
        """The last failure of each node, the latest last."""
        self.refusals = 0
        """Of the client with `token`, since a node has last let it in."""
        self.token: str | None = None
        self._has_changed_token = False
        self._roster = roster
        self._has_deadline = has_deadline
        self._failures = 0
        self._was_quick = False
        self._doublings: dict[int, int] = {}
        self._short = 0

    @property
    def has_timed_out(self) -> bool:
        return self.last is not None and isinstance(self.last.__cause__, httpx.TimeoutException)

    @property
    def have_all_failed(self) -> bool:
        return all(node in self.failed for node in self._roster.in_use)

    @property
    def have_had_their_chance(self) -> bool:
        return self.have_all_failed and self._failures > 1

    def next_node(self, usual: int, now: float) -> int:
        """One call asks every node before it asks one of them again."""
        in_use = self._roster.in_use
        if usual in in_use and usual not in self.failed:
            return usual
        for node in self._roster.after(usual):
            if node not in self.failed:
                return node
        failed = (node for node in self.failed if node in in_use)
        return min(failed, key=lambda node: max(now, self.failed[node].barred_until))

    def pause(self, node: int, now: float, random: float) -> float:
        rounds = 0 if self._was_quick else min(max(0, self._failures - 1) // self._nodes, 16)
        barred = self.failed[node].barred_until - now if node in self.failed else 0
        return max(0, barred) + random * min(FIRST_PAUSE_SECONDS * 2.0**rounds, PAUSE_SECONDS_MAX)

    def time_factor(self, node: int, body_bytes: int) -> float:
        """Without doubling, a slow cluster would never respond in time."""
        doublings = self._doublings.get(node, 0)
        may_be_short = doublings > 0 and self._short < SHORT_ATTEMPTS_MAX
        is_small = body_bytes <= SHORT_BODY_BYTES_MAX
        if self._nodes == 1 and may_be_short and is_small:
            return SHORT_SHARE
        factor = float(2 ** min(doublings, 16))
        return min(factor, ENDLESS_FACTOR_MAX) if is_small and not self._has_deadline else factor

    def note(
        self, node: int, error: SekaliError, factor: float, now: float, is_quick: bool
    ) -> None:
        """`is_quick` keeps the pause short, for a verdict that needs many responses."""
        self.last = error
        self._was_quick = is_quick
        self.failed.pop(node, None)
        self.failed[node] = Failure(error, now + error.facts.get("retry_after", 0))
        # Short attempts are to give many chances, which growing pauses would take away again.
        is_short = self.has_timed_out and factor < 1
        self._failures += not (is_quick or is_short)
        if is_short:
            self._short += 1
        elif self.has_timed_out:
            self._doublings[node] = self._doublings.get(node, 0) + 1
        elif is_from_node(error) and meaning_of(error) == "outage":
            self.refusals = 0
            self._doublings = {
                one: min(each, DOUBLINGS_AFTER_RESPONSE_MAX)
                for one, each in self._doublings.items()
            }
            if DOUBLINGS_AFTER_RESPONSE_MAX in self._doublings.values():
                self._short = 0

    def note_refusal(self, token: str) -> None:
        # Only once: a function may return another token each time.
        if self.token not in (None, token) and not self._has_changed_token:
            self._has_changed_token = True
            self.refusals = 0
            self.failed = {
                node: each
                for node, each in self.failed.items()
                if meaning_of(each.error) != "refused"
            }
        self.token = token
        self.refusals += 1

    @property
    def is_refusal_agreed(self) -> bool:
        meanings = self._meanings
        if not self.have_all_failed or "outage" in meanings:
            return False
        if self._nodes == 1:
            return self.refusals >= BALANCED_REFUSALS
        return 2 * len(meanings) > self._roster.count

    @property
    def has_own_responded(self) -> bool:
        return bool(self._meanings)

    def given_up(self, last: SekaliError | None = None) -> SekaliError:
        """`Unavailable` means that no attempt had an effect."""
        if last is None and set(self._meanings) == {"refused"}:
            last = next(each.error for each in self.failed.values() if is_from_node(each.error))
        last = last or self.last or Unavailable("unreachable", "no node could be asked in time")
        error = last
        if self.in_doubt:
            detail = f"the request may or may not have taken effect ({last})"
            error = OutcomeUnknown("outcome_unknown", detail)
            error.__cause__ = last
        elif isinstance(last, OutcomeUnknown):
            error = Unavailable("unreachable", last.detail)
            error.__cause__ = last.__cause__
        return error

    @property
    def _nodes(self) -> int:
        return len(self._roster.in_use)

    @property
    def _meanings(self) -> list[str]:
        return [meaning_of(each.error) for each in self.failed.values() if is_from_node(each.error)]
