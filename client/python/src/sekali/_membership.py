"""The requests of a consumer to its group.

A worker creates its group only when it starts. A group that it created again later would have the
default settings, and deliver all history once more.
"""

from contextlib import suppress
from dataclasses import replace
from typing import Any

from ._cluster import Cluster
from ._errors import SekaliError, meaning_of
from ._lease import Lease
from ._message import Message
from ._overlapping import hedged
from ._reporter import Reporter
from ._router import Router
from ._settings import CLEAN_UP_SECONDS
from ._span import Span
from ._work_options import WorkSettings, with_overlap_check

# For a request without which the worker can go on.
OPTIONAL_SECONDS = 1


class Membership:
    def __init__(
        self, router: Router, topic: str, settings: WorkSettings, reporter: Reporter
    ) -> None:
        self.settings = settings
        self.reporter = reporter
        self._router = router
        self.names = {"topic": topic, "group": settings.group}

    async def join(self) -> None:
        span = self.reporter.span(self.settings.is_stopping)
        try:
            body = self.names | with_overlap_check(self.settings.of_group)
            await (await self._cluster(span)).call("PUT /queue/groups", body, span=span)
            self._has_joined = True
        except SekaliError:
            if not self.settings.is_stopping():
                raise

    async def poll(self, wanted: dict[str, Any]) -> tuple[Cluster, dict[str, Any]]:
        span = self.reporter.span(self.settings.is_stopping)
        cluster = await self._cluster(span)
        # A poll that does not wait must not sit out the Retry-After of a full group with its slots.
        final = () if wanted["wait_sec"] else ("limit_reached",)
        try:
            return cluster, await self._consume(cluster, wanted, span, final)
        except SekaliError as error:
            if error.code not in final:
                raise
        return cluster, {"messages": []}

    async def withdraw(self, wanted: dict[str, Any]) -> None:
        """Releases what a poll without a response has taken. The same attempt gets it again."""
        span = Span(OPTIONAL_SECONDS, is_clean_up=True)
        with suppress(SekaliError):
            cluster = await self._cluster(span)
            # A thread may still wait for that poll.
            cluster.nodes.session.abandon(cluster.nodes.session.text)
            again = wanted | {"max": 1, "wait_sec": 0}
            if token := (await self._consume(cluster, again, span)).get("token"):
                body = {**self.names, "token": token, "mode": "release"}
                await cluster.call("POST /queue/nack", body, span=span)

    async def give_back(self, lease: Lease) -> None:
        """The client closes. If this fails, the lease expires."""
        body = {**self.names, "token": lease.token, "mode": "release"}
        span = Span(CLEAN_UP_SECONDS, tenure=lease._tenure, is_clean_up=True)
        with suppress(SekaliError):
            await hedged(lease._cluster, "POST /queue/nack", body, span)

    async def nack(self, lease: Lease, message: Message | None, how: dict[str, Any]) -> None:
        """Without a message, it returns all of the lease. If it fails, the lease expires."""
        body = self.names | how | {"token": lease.token}
        if message is not None:
            body["positions"] = [message.position]
        span = replace(self.reporter.span(lambda: lease.lost), tenure=lease._tenure)
        try:
            with self._router.runtime.reporting():
                await lease._cluster.call("POST /queue/nack", body, span=span)
        except SekaliError as error:
            if error.code not in ("not_held", "closed") and meaning_of(error) != "outage":
                await self.reporter.error(error, None)

    async def _cluster(self, span: Span) -> Cluster:
        return await self._router.cluster_of(self.names["topic"], span)

    async def _consume(
        self, cluster: Cluster, wanted: dict[str, Any], span: Span, final: tuple[str, ...] = ()
    ) -> dict[str, Any]:
        def body(seconds: float) -> dict[str, Any]:
            return {**self.names, **wanted, "wait_sec": seconds, "create_group": False}

        wait = wanted["wait_sec"]
        reply = await cluster.call("POST /queue/consume", body, wait=wait, final=final, span=span)
        return reply.body
