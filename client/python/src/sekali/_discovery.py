"""Keeps the roster current while members come and go.

For a minute after a change, responses carry the members. A client that has not asked for longer
asks after its next response, in the background. When all nodes in use fail, it probes the others.
"""

import math
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from ._nodes import Failed, Nodes, Request
from ._runtime import Runtime, Task

MEMBER_NEWS_SECONDS = 60
ASK_MEMBERS_SECONDS_MAX = 1
# The pause doubles while probes fail, because a lookup that hangs keeps a thread of asyncio's pool.
FIRST_PROBE_PAUSE_SECONDS = 1
PROBE_PAUSE_SECONDS_MAX = 16


class Discovery:
    def __init__(self, runtime: Runtime, nodes: Nodes, probe_seconds: float) -> None:
        self._runtime = runtime
        self._nodes = nodes
        self._probe_seconds = probe_seconds
        self._asked_at = self._probed_at = -math.inf
        self._probe_pause = FIRST_PROBE_PAUSE_SECONDS
        self._probes: dict[str, Task] = {}

    def suspect_change(self) -> None:
        self._asked_at = -math.inf

    def after_response(self, node: int, served: Request) -> None:
        now = self._runtime.monotonic()
        is_due = now - self._asked_at >= MEMBER_NEWS_SECONDS and not self._runtime.closed
        if is_due and self._runtime.may_run_errands():
            self._asked_at = now
            # The time to connect and the time for the response each have that limit.
            self._runtime.errand(self._refresh(node, served), 2 * ASK_MEMBERS_SECONDS_MAX)

    async def _refresh(self, node: int, served: Request) -> None:
        if not await self._ask(node, served.token, ASK_MEMBERS_SECONDS_MAX, served.address):
            self._asked_at -= MEMBER_NEWS_SECONDS / 2

    def after_failure(self, node: int, token: str, on_found: Callable[[int], None]) -> None:
        """No call waits for the probes, so an address that does not work from here costs none."""
        roster, now = self._nodes.roster, self._runtime.monotonic()
        roster.failing.add(node)
        is_due = now - self._probed_at >= self._probe_pause and not self._runtime.closed
        if is_due and roster.failing.issuperset(roster.in_use):
            is_same_outage = now - self._probed_at < 2 * PROBE_PAUSE_SECONDS_MAX
            doubled = min(2 * self._probe_pause, PROBE_PAUSE_SECONDS_MAX)
            self._probe_pause = doubled if is_same_outage else FIRST_PROBE_PAUSE_SECONDS
            self._probed_at = now
            running = {url: task for url, task in self._probes.items() if not task.done()}
            self._probes = running | {
                url: self._runtime.beside(self._probe(self._nodes.number_of(url), token, on_found))
                for url in roster.reserves(needs_https=bool(token))
                if url not in running
            }

    async def _probe(self, node: int, token: str, on_found: Callable[[int], None]) -> None:
        if await self._ask(node, token, self._probe_seconds, None):
            self._nodes.roster.use(node)
            self._probe_pause = FIRST_PROBE_PAUSE_SECONDS
            on_found(node)

    async def _ask(self, node: int, token: str, seconds: float, address: str | None) -> bool:
        deadline = self._runtime.monotonic() + seconds
        request = Request("GET /cluster", None, {}, token, None, seconds, deadline, address)
        with suppress(Failed):
            body, headers = await self._nodes.send(node, request)
            members: list[dict[str, Any]] = body.get("members", [])
            urls = {each["node_id"]: each["url"] for each in members}
            self._nodes.roster.update(urls, int(headers.get("sekali-applied", 0)))
            return True
        return False
