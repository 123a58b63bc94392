"""Calls one Raft group: chooses the node, retries, and says what is known at the deadline.

Every attempt of a call sends the same bytes. `Unavailable` means that none of them had an effect.
"""

import itertools
import math
from dataclasses import dataclass
from typing import Any

import httpx

from ._errors import (
    AccessDenied,
    InvalidRequest,
    OutcomeUnknown,
    SekaliError,
    ShardError,
    Unavailable,
    error_of,
)
from ._runtime import Runtime
from ._settings import Settings
from ._wire import decode, encode

FIRST_PAUSE_SECONDS = 0.05
PAUSE_SECONDS_MAX = 2.0

_NEVER_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)


@dataclass
class Reply:
    body: dict[str, Any]
    position: int
    history: str
    repeated: bool = False
    """An earlier attempt may have had an effect."""


class Cluster:
    def __init__(self, runtime: Runtime, settings: Settings, urls: list[str]) -> None:
        self.runtime = runtime
        self.settings = settings
        self.position = 0
        """The highest position seen. A read waits for it, so it never goes back in time."""
        self.shard: tuple[int, int] | None = None
        """The number of this shard and the count of all, as last reported."""
        self._urls = urls
        self._current = 0

    @property
    def number(self) -> int:
        return self.shard[0] if self.shard else 0

    async def call(
        self,
        route: str,
        body: dict[str, Any] | bytes | None = None,
        *,
        query: dict[str, Any] | None = None,
        wait: float = 0,
        timeout: float | None = None,
        attempt_timeout: float | None = None,
        final: str | None = None,
    ) -> Reply:
        """All times are seconds. `wait` is how long the node may hold a long poll.

        `final` is the code of a retryable refusal that ends this call all the same.
        """
        now = self.runtime.monotonic
        content = encode(body) if isinstance(body, dict) else body
        deadline = now() + wait + (self.settings.timeout if timeout is None else timeout)
        allowed = [attempt_timeout or self.settings.attempt_timeout] * len(self._urls)
        barred_until = [0.0] * len(self._urls)
        last: SekaliError = Unavailable("unreachable", "no node could be asked in time")
        in_doubt = admitted = False

        for failures in itertools.count():
            node = self._current
            if barred_until[node] > now():
                node = self._current = barred_until.index(min(barred_until))
            if failures:
                pause = max(0, barred_until[node] - now()) + self._backoff(failures)
                await self.runtime.sleep(max(0, min(pause, deadline - now())))
            if self.runtime.closed:
                last = SekaliError("closed", "the client is closed")
                break
            if (left := deadline - now()) <= 0:
                break
            try:
                seconds = min(left, allowed[node] + wait)
                limits = {"timeout": httpx.Timeout(seconds).as_dict(), "deadline": deadline}
                reply = await self._attempt(self._urls[node], route, content, query, limits)
                reply.repeated = in_doubt
                self.runtime.failure = ""
                return reply
            except SekaliError as error:
                self.runtime.failure = str(error)
                if error.code == final:
                    raise
                # These may be due to one node's settings, and say nothing of earlier attempts.
                amiss = type(error) is SekaliError and error.code in ("wrong_host", "bad_response")
                admitted |= error.retryable and error.__cause__ is None
                if amiss or (admitted and isinstance(error, AccessDenied)):
                    barred_until[node] = math.inf
                    if min(barred_until) < math.inf:
                        continue
                elif not isinstance(error, AccessDenied | Unavailable | OutcomeUnknown):
                    raise
                last = error
            if not last.retryable and failures + 1 >= len(self._urls):
                break
            in_doubt |= content is not None and isinstance(last, OutcomeUnknown)
            barred_until[node] = now() + last.facts.get("retry_after", 0)
            if isinstance(last.__cause__, httpx.TimeoutException):
                allowed[node] *= 2  # Otherwise a slow cluster would never respond in time.
            # Calls that fail together move on by one node, not by one each.
            if self._current == node:
                self._current = (node + 1) % len(self._urls)

        if in_doubt:
            detail = f"the request may or may not have taken effect ({last})"
            raise OutcomeUnknown("outcome_unknown", detail) from last
        if isinstance(last, OutcomeUnknown):
            raise Unavailable("unreachable", last.detail) from last.__cause__
        raise last

    def _backoff(self, failures: int) -> float:
        ceiling = FIRST_PAUSE_SECONDS * 2.0 ** min((failures - 1) // len(self._urls), 16)
        return self.runtime.random() * min(ceiling, PAUSE_SECONDS_MAX)

    async def _attempt(
        self,
        url: str,
        route: str,
        content: bytes | None,
        query: dict[str, Any] | None,
        limits: dict[str, Any],
    ) -> Reply:
        method, path = route.split()
        try:
            request = httpx.Request(
                method, url + path, params=query, content=content, headers=self.settings.headers
            )
        except httpx.InvalidURL as cause:
            raise InvalidRequest("invalid_request", str(cause)) from cause
        request.extensions.update(limits)
        try:
            response = await self.runtime.send(request)
        except httpx.RequestError as cause:
            kind = Unavailable if isinstance(cause, _NEVER_SENT) else OutcomeUnknown
            raise kind("unreachable", f"{url}: {cause!r}") from cause

        body, headers = decode(response.content), response.headers
        is_node = "sekali-position" in headers
        if is_node:
            self.note_shard(url, headers.get("sekali-shard", "0/1"))
        if is_node and response.status_code == 200 and isinstance(body, dict):
            position = int(headers["sekali-position"])
            # No call stands between the test and the store, so no other thread does either.
            if position > self.position:
                self.position = position
            return Reply(body, position, headers.get("sekali-history", "first"))

        error = error_of(url, response.status_code, body)
        if headers.get("retry-after", "").isdecimal():
            error.facts["retry_after"] = int(headers["retry-after"])
        if error.code == "position_ahead":
            # The error tells the program of the other cluster, and later reads start from there.
            self.position = error.facts["last_position"]
        raise error

    def note_shard(self, url: str, label: str) -> None:
        """Tokens and positions mean something else in another shard, so a list must not mix."""
        number, count = map(int, label.split("/"))
        if self.shard is not None and self.shard[0] != number:
            detail = f"{url} is in shard {number}, but is listed for shard {self.shard[0]}"
            raise ShardError("wrong_shards", detail)
        self.shard = number, count
