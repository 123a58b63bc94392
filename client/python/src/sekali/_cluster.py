"""Calls one Raft group: performs each step that `next_step` decides, and records what came of it.

All retries of the client are here.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._attempts import Attempt, Attempts, Refusal, outcome_of
from ._discovery import Discovery
from ._errors import (
    LeaseLost,
    OutcomeUnknown,
    SekaliError,
    ShardError,
    closed_error,
    is_fault_of_node,
    meaning_of,
)
from ._nodes import Failed, Headers, Nodes, Request
from ._outages import Outages
from ._retry import Ask, Known, Move, Stop, Terms, have_had_their_chance, may_repeat, next_step
from ._runtime import Runtime
from ._settings import Settings
from ._span import USUAL, Span
from ._token import NoToken
from ._wire import encode

# For so long, the same refusal needs no second opinion.
AGREED_SECONDS = 1
# No sleep is longer, so that a call notices its end.
SLEEP_STEP_SECONDS = 0.25
# Unless the last attempt has timed out, little suggests that the next will take all its time.
LOOK_AHEAD_SECONDS_MAX = 3

Fields = dict[str, Any]
# It is called for each attempt, with the seconds that the node may wait.
PerAttempt = Callable[[float], Fields]
Body = Callable[[float], Fields | bytes]


@dataclass
class Reply:
    body: Fields
    position: int
    history: str
    repeated: bool = False
    """An earlier attempt may have had an effect."""


@dataclass
class _Call:
    route: str
    body: bytes | Body | None
    query: Fields | PerAttempt
    wait: float
    final: tuple[str, ...]
    span: Span
    outages: Outages
    attempts: Attempts
    began: float
    deadline: float
    life: int
    awaits_token: bool = False
    """The latest attempt had an earlier token, because the function had not returned yet."""

    @property
    def writes(self) -> bool:
        is_dry = isinstance(self.query, dict) and "dry_run" in self.query
        return not (self.route.startswith("GET") or self.route == "POST /seen" or is_dry)


class Cluster:
    def __init__(self, runtime: Runtime, settings: Settings, urls: list[str]) -> None:
        self.runtime = runtime
        self.settings = settings
        self.nodes = Nodes(runtime, settings, urls)
        self.position = 0
        """The highest position seen. A read waits for it, so it never goes back in time."""
        self.shard: tuple[int, int] | None = None
        """The number of this shard and the count of all, as last reported."""
        self._current = 0
        self._discovery = Discovery(runtime, self.nodes, settings.attempt_timeout)
        self._outages = Outages(runtime.monotonic, self._say)
        self._agreed: tuple[str | None, str, float] = (None, "", 0.0)
        self._warned_of: set[int] = set()

    @property
    def number(self) -> int:
        return self.shard[0] if self.shard else 0

    async def call(
        self,
        route: str,
        body: Fields | bytes | Body | None = None,
        *,
        query: Fields | PerAttempt | None = None,
        wait: float = 0,
        final: tuple[str, ...] = (),
        span: Span = USUAL,
        attempts: Attempts | None = None,
    ) -> Reply:
        """`wait` is the seconds that the node may hold a long poll, except after a timeout.

        `final` has the codes of retryable refusals that end this call all the same.
        """
        began = self.runtime.monotonic()
        timeout = self.settings.timeout if span.timeout is None else span.timeout
        call = _Call(
            route,
            encode(body) if isinstance(body, dict) else body,
            query or {},
            wait,
            final,
            span,
            span.outages or self._outages,
            attempts or Attempts(),
            began,
            began + wait + timeout,
            self.runtime.life,
        )
        try:
            while True:
                step = self._next_step(call)
                while isinstance(step, Move):
                    await self._move_to(step.identity)
                    step = self._next_step(call, has_moved=True)
                if call.attempts.failed:
                    await self._after_failure(call, step)
                if isinstance(step, Stop):
                    self._raise_if_over(call)
                    raise step.error
                if (reply := await self._attempt(call, step)) is not None:
                    return reply
        finally:
            call.outages.ended(call.attempts)
            self._warn_of_strangers(call.attempts)

    def note_response(self, url: str, headers: Headers) -> None:
        """Tokens and positions mean something else in another shard, so a list must not mix."""
        number, count = map(int, headers.get("sekali-shard", "0/1").split("/"))
        if self.shard is not None and self.shard[0] != number:
            detail = f"{url} is in shard {number}, but is listed for shard {self.shard[0]}"
            raise ShardError("wrong_shards", detail)
        self.shard = number, count
        self.nodes.note_own(headers.get("sekali-identity"))

    def _begin_at(self, node: int) -> None:
        self._current = node

    def leave(self, attempts: Attempts) -> None:
        """Further calls avoid the place of the latest attempt.

        Calls that leave it together move on by one node and one address. By one each, three of
        them would lead back to it.
        """
        if attempts.place is None:
            return
        node, address = attempts.place
        if self._current == node or self._current not in self.nodes.roster.in_use:
            self._current = self.nodes.roster.after(node)
        self.nodes.addresses[node].leave(address)

    def _next_step(self, call: _Call, has_moved: bool = False) -> Ask | Move | Stop:
        roster, failed, now = self.nodes.roster, call.attempts.failed, self.runtime.monotonic()
        known = Known(
            roster.beginning_at(self._current),
            roster.given,
            roster.member_count,
            self.nodes.sightings,
            self.settings.token.value,
        )
        terms = Terms(
            now,
            call.deadline - now,
            self.runtime.random() if failed else 0,
            self.settings.attempt_timeout,
            call.wait,
            call.route == "POST /publish",
            call.span.outlasts_refusals,
            call.attempts.in_doubt,
            has_moved,
        )
        return next_step(failed, known, terms)

    async def _after_failure(self, call: _Call, step: Ask | Stop) -> None:
        """Reports an outage, and pauses. Unless it is refused, a call takes all its time."""
        last = call.attempts.failed[-1]
        if last.outcome == "outdated":
            return
        if step.is_refused and last.refusal == "new":
            self._agreed = last.token, last.error.detail, self.runtime.monotonic() + AGREED_SECONDS
        if isinstance(step, Stop) and step.is_refused:
            raise step.error
        ahead = step.timeout if isinstance(step, Ask) else self.settings.attempt_timeout
        if last.outcome != "timeout":
            ahead = math.inf if step.is_refused else min(ahead, LOOK_AHEAD_SECONDS_MAX)
        await call.outages.failed(call.attempts, call.writes, call.began, last.error, ahead)
        await self._pause(call, step.pause if isinstance(step, Ask) else math.inf)

    async def _attempt(self, call: _Call, step: Ask) -> Reply | None:
        """Returns the reply, raises the final error of the call, or adds a failure."""
        attempts, now, node = call.attempts, self.runtime.monotonic, step.node
        given = call.body(step.wait) if callable(call.body) else call.body
        content = encode(given) if isinstance(given, dict) else given
        query = call.query(step.wait) if callable(call.query) else call.query
        addresses = self.nodes.addresses[node]
        attempts.place = node, addresses.in_use
        try:
            token, call.awaits_token = await self.settings.token.current(
                self.runtime, min(call.deadline, now() + step.timeout), lambda: self._step(call)
            )
        except NoToken as no_token:
            self._add(call, Attempt(node, "lost", no_token.error, step.length, 0, None, 0, None))
            return None
        # A lookup that hangs leaves half of the time, in which an open connection may serve.
        began = now()
        address = await addresses.choose(min(call.deadline - began, step.timeout) / 2)
        attempts.place = node, address
        limit = max(step.timeout - (now() - began), step.timeout / 2)
        # Whoever cancels a call then raises the epoch. So the session is read before the test.
        session = self.nodes.session_for(call.route)
        self._raise_if_over(call)
        seconds = min(call.deadline - now(), limit + step.wait)
        request = Request(
            call.route, content, query, token, session, seconds, call.deadline, address
        )
        try:
            body, headers = await self.nodes.send(node, request)
        except Failed as caught:
            failed = caught  # Judged outside this block, so that it is not the context of an error.
        else:
            await self._served(call, node, headers)
            if self.nodes.identity is not None and "sekali-node" in headers:
                self.nodes.roster.note_id(node, headers["sekali-node"])
                self._discovery.after_response(node, request)
            history = self.nodes.identity or headers.get("sekali-history", "first")
            return Reply(body, int(headers["sekali-position"]), history, attempts.in_doubt)
        self._add(call, await self._failure_of(call, step, request, failed))
        return None

    async def _failure_of(self, call: _Call, step: Ask, sent: Request, failed: Failed) -> Attempt:
        """Raises the error if it is the cluster's answer to the call."""
        error, node, refusal = failed.error, step.node, None
        outcome, size = outcome_of(error), len(sent.content or b"")
        barred_until = self.runtime.monotonic() + error.facts.get("retry_after", 0)
        self.runtime.failure = str(error)
        call.attempts.in_doubt |= call.writes and isinstance(error, OutcomeUnknown)
        if meaning_of(error) == "outage" and is_fault_of_node(error):
            self._discovery.after_failure(node, sent.token, self._begin_at)
        if self.nodes.was_outdated(sent, error):
            outcome = "outdated" if may_repeat(call.attempts.failed) else "outage"
            barred_until = 0
        elif outcome == "refused":
            refusal = self._note_refusal(call, error, sent.token)
        elif meaning_of(error) == "wrong" or error.code in call.final:
            if "sekali-position" in failed.headers:
                await self._served(call, node, failed.headers)
            # It is another cluster, without an identity. Later reads start from there.
            self.position = error.facts.get("last_position", self.position)
            raise error
        return Attempt(node, outcome, error, step.length, size, sent.token, barred_until, refusal)

    def _note_refusal(self, call: _Call, error: SekaliError, sent: str) -> Refusal:
        token, now = self.settings.token, self.runtime.monotonic()
        is_first = all(each.outcome != "refused" for each in call.attempts.failed)
        may_change = token.note_refusal(sent, is_first, now) and is_first
        if (
            may_change
            or call.awaits_token
            or (token.is_stand_in and error.code == "unauthenticated")
        ):
            return "awaits_token"
        is_agreed = self._agreed[:2] == (sent, error.detail) and now < self._agreed[2]
        return "agreed" if is_agreed else "new"

    def _add(self, call: _Call, attempt: Attempt) -> None:
        call.attempts.add(attempt)
        if attempt.outcome != "outdated" and is_fault_of_node(attempt.error):
            self.nodes.note_failure(attempt)
            self.leave(call.attempts)

    async def _served(self, call: _Call, node: int, headers: Headers) -> None:
        self.note_response(self.nodes.urls[node], headers)
        position = int(headers["sekali-position"])
        # No call stands between the test and the store, so no other thread does either.
        if position > self.position:
            self.position = position
        self.runtime.failure = ""
        self.nodes.roster.failing.clear()
        await call.outages.succeeded(call.attempts, call.writes)

    def _warn_of_strangers(self, attempts: Attempts) -> None:
        own = self.nodes.identity
        for each in attempts.failed:
            if each.error.facts.get("identity", own) != own and each.node not in self._warned_of:
                self._warned_of.add(each.node)
                self.settings.warn(f"the client does not use a node: {each.error.detail}")

    async def _move_to(self, identity: str | None) -> None:
        if self.nodes.move_to(identity):
            self._discovery.suspect_change()
            self.position = 0
            text = (
                "finds another cluster at its addresses, or a restored one, and uses it from now on"
            )
            await self._say(f"{text}. Its locks and deliveries are lost", None)

    async def _pause(self, call: _Call, seconds: float) -> None:
        now = self.runtime.monotonic
        end = min(now() + seconds, call.deadline)
        may_end = have_had_their_chance(call.attempts.failed, self.nodes.roster.in_use)
        while not (may_end and call.span.until()):
            if (left := end - now()) <= 1e-9:
                return
            self._raise_if_over(call)
            await self.runtime.sleep(min(left, SLEEP_STEP_SECONDS))
        raise call.attempts.given_up()

    def _step(self, call: _Call) -> float:
        """The seconds for which the call may wait before it looks again whether it is over."""
        self._raise_if_over(call)
        return min(max(0, call.deadline - self.runtime.monotonic()), SLEEP_STEP_SECONDS)

    def _raise_if_over(self, call: _Call) -> None:
        span, runtime = call.span, self.runtime
        if span.tenure is not None and span.tenure.has_ended:
            raise LeaseLost("not_held", "it belongs to a cluster that has been replaced")
        if (runtime.closed and not span.is_clean_up) or runtime.life != call.life:
            raise call.attempts.given_up(closed_error())
        if span.is_cancelled() or runtime.monotonic() >= call.deadline - 1e-9:
            raise call.attempts.given_up()

    async def _say(self, text: str, _: SekaliError | None) -> None:
        self.settings.warn(f"the client {text}")
