"""Calls one Raft group: chooses the node, retries, and says what is known at the deadline.

All retries of the client are here.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._attempts import BALANCED_REFUSALS, Attempts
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
from ._runtime import Runtime
from ._settings import Settings
from ._span import USUAL, Span
from ._token import NoToken
from ._wire import encode

# Behind one address, so many connections must reach another cluster, and none this one.
BALANCED_RESPONSES = 24
# For so long, the same refusal needs no second opinion.
AGREED_SECONDS = 1
# A node is asked again at once with a newer identity or session, but only so often.
IMMEDIATE_REPEATS = 3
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
    repeats: int = 0
    address: str | None = None
    """Of the latest attempt."""
    awaits_token: bool = False
    """The latest attempt had an earlier token, because the function had not returned yet."""

    @property
    def writes(self) -> bool:
        return not self.route.startswith("GET") and self.route != "POST /seen"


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
        self._agreed = ("", "", 0.0)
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
            attempts or self.new_attempts(timeout),
            began,
            began + wait + timeout,
            self.runtime.life,
        )
        try:
            while (reply := await self._attempt(call)) is None:
                pass
            return reply
        finally:
            call.outages.ended(call.attempts)

    def new_attempts(self, timeout: float, in_doubt: bool = False) -> Attempts:
        """For a caller that watches its call, or whose earlier request may have had an effect."""
        attempts = Attempts(self.nodes.roster, has_deadline=timeout < math.inf)
        attempts.in_doubt = in_doubt
        return attempts

    def note_response(self, url: str, headers: Headers) -> None:
        """Tokens and positions mean something else in another shard, so a list must not mix."""
        number, count = map(int, headers.get("sekali-shard", "0/1").split("/"))
        if self.shard is not None and self.shard[0] != number:
            detail = f"{url} is in shard {number}, but is listed for shard {self.shard[0]}"
            raise ShardError("wrong_shards", detail)
        self.shard = number, count
        self.nodes.note_own(headers.get("sekali-identity"))

    def leave_node(self) -> None:
        """The next call begins at another node."""
        self._leave(self._current, self.nodes.addresses[self._current].in_use)

    def _begin_at(self, node: int) -> None:
        self._current = node

    def _leave(self, node: int, address: str | None) -> None:
        """Calls that fail together move on by one node and one address, not by one each."""
        if self._current == node or self._current not in self.nodes.roster.in_use:
            self._current = self.nodes.roster.after(node)[0]
        self.nodes.addresses[node].leave(address)

    async def _attempt(self, call: _Call) -> Reply | None:
        """Returns None if the attempt has failed and can be repeated."""
        attempts, now = call.attempts, self.runtime.monotonic
        node = attempts.next_node(self._current, now())
        if attempts.last is not None and not call.repeats:
            await self._pause(call, attempts.pause(node, now(), self.runtime.random()))
        wait = 0 if attempts.has_timed_out else call.wait
        given = call.body(wait) if callable(call.body) else call.body
        content = encode(given) if isinstance(given, dict) else given
        query = call.query(wait) if callable(call.query) else call.query
        factor = attempts.time_factor(node, len(content or b""))
        limit = self.settings.attempt_timeout * factor
        try:
            token, call.awaits_token = await self.settings.token.current(
                self.runtime, min(call.deadline, now() + limit), lambda: self._step(call)
            )
        except NoToken as no_token:
            await self._failed(call, node, no_token.error, factor)
            return None
        # A lookup that hangs leaves half of the time, in which an open connection may serve.
        began = now()
        call.address = await self.nodes.addresses[node].choose(
            min(call.deadline - began, limit) / 2
        )
        limit = max(limit - (now() - began), limit / 2)
        # Whoever cancels a call then raises the epoch. So the session is read before the test.
        session = self.nodes.session_for(call.route)
        self._raise_if_over(call)
        seconds = min(call.deadline - now(), limit + wait)
        request = Request(
            call.route, content, query, token, session, seconds, call.deadline, call.address
        )
        try:
            body, headers = await self.nodes.send(node, request)
        except Failed as caught:
            failed = caught  # Judged outside this block, so that it is not the context of an error.
        else:
            await self._served(call, node, headers)
            if self.nodes.identity is not None and "sekali-node" in headers:
                self.nodes.roster.note_id(node, headers["sekali-node"])
                await self._discovery.after_response(node, request)
            history = self.nodes.identity or headers.get("sekali-history", "first")
            return Reply(body, int(headers["sekali-position"]), history, attempts.in_doubt)
        await self._judge(call, node, request, failed, factor)
        return None

    async def _judge(
        self, call: _Call, node: int, request: Request, failed: Failed, factor: float
    ) -> None:
        """Raises the final error of the call, or notes a failure."""
        error, repeats = failed.error, call.repeats
        self.runtime.failure = str(error)
        call.attempts.in_doubt |= call.writes and isinstance(error, OutcomeUnknown)
        call.repeats = 0
        if meaning_of(error) == "outage" and is_fault_of_node(error):
            self._discovery.after_failure(node, request.token, self._begin_at)
        if self.nodes.was_outdated(request, error):
            if repeats < IMMEDIATE_REPEATS:
                call.repeats = repeats + 1
            else:
                await self._failed(call, node, error, factor)
        elif "identity" in error.facts:
            await self._foreign(call, node, error, factor)
        elif meaning_of(error) == "refused":
            await self._refused(call, node, error, request.token)
        elif meaning_of(error) == "outage" and error.code not in call.final:
            await self._failed(call, node, error, factor)
        else:
            if "sekali-position" in failed.headers:
                await self._served(call, node, failed.headers)
            # It is another cluster, without an identity. Later reads start from there.
            self.position = error.facts.get("last_position", self.position)
            raise error

    async def _served(self, call: _Call, node: int, headers: Headers) -> None:
        self.note_response(self.nodes.urls[node], headers)
        position = int(headers["sekali-position"])
        # No call stands between the test and the store, so no other thread does either.
        if position > self.position:
            self.position = position
        self.runtime.failure = ""
        self.nodes.roster.failing.clear()
        for other, failure in call.attempts.failed.items():
            is_stranger = (
                failure.error.facts.get("identity", self.nodes.identity) != self.nodes.identity
            )
            if is_stranger and other not in self._warned_of:
                self._warned_of.add(other)
                await self._say(f"does not use a node: {failure.error.detail}", None)
        await call.outages.succeeded(call.attempts, call.writes)

    async def _failed(
        self, call: _Call, node: int, error: SekaliError, factor: float, is_quick: bool = False
    ) -> None:
        call.attempts.note(node, error, factor, self.runtime.monotonic(), is_quick)
        if is_fault_of_node(error):
            self._leave(node, call.address)
        attempts = call.attempts
        next_node = attempts.next_node(self._current, self.runtime.monotonic())
        seconds = self.settings.attempt_timeout * attempts.time_factor(next_node, 0)
        if not attempts.has_timed_out:
            seconds = min(seconds, LOOK_AHEAD_SECONDS_MAX)
        await self._report(call, error, seconds)

    async def _report(self, call: _Call, error: SekaliError, next_seconds: float) -> None:
        await call.outages.failed(call.attempts, call.writes, call.began, error, next_seconds)

    async def _refused(self, call: _Call, node: int, error: SekaliError, token: str) -> None:
        """One node may have an old clients file, so the others must agree."""
        attempts, now = call.attempts, self.runtime.monotonic()
        is_first = attempts.token is None
        may_change = self.settings.token.note_refusal(token, is_first, now) and is_first
        attempts.note_refusal(token)
        await self._failed(call, node, error, 1, attempts.refusals <= 2 * BALANCED_REFUSALS)
        is_known = self._agreed[:2] == (token, error.detail) and now < self._agreed[2]
        may_change |= error.code == "unauthenticated" and self.settings.token.is_stand_in
        if may_change or call.awaits_token or not (is_known or attempts.is_refusal_agreed):
            return
        if not is_known:
            self._agreed = token, error.detail, now + AGREED_SECONDS
        if call.span.outlasts_refusals:
            return await self._report(call, error, math.inf)
        # Whoever has no deadline repeats its call anyway, and needs the cause.
        raise error if call.deadline == math.inf else attempts.given_up(error)

    async def _foreign(self, call: _Call, node: int, error: SekaliError, factor: float) -> None:
        """The client stays with its cluster as long as one of its nodes responds."""
        nodes, attempts = self.nodes, call.attempts
        tenure, foreign, count = nodes.tenure, nodes.foreign, len(nodes.roster.given)
        await self._failed(call, node, error, factor, is_quick=count == 1)
        is_most = (
            2 * len(foreign) >= count if count > 1 else foreign.get(0, 0) >= BALANCED_RESPONSES
        )
        is_gone = attempts.have_all_failed and not attempts.has_own_responded
        if is_most and is_gone and foreign is nodes.foreign and not tenure.has_ended:
            nodes.move_to(error.facts["identity"])
            self._discovery.suspect_change()
            self.position = 0
            text = (
                "finds another cluster at its addresses, or a restored one, and uses it from now on"
            )
            await self._say(f"{text}. Its locks and deliveries are lost", None)

    async def _pause(self, call: _Call, seconds: float) -> None:
        now = self.runtime.monotonic
        end = min(now() + seconds, call.deadline)
        while not (call.span.until() and call.attempts.have_had_their_chance):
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
