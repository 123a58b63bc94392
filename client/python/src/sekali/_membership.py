"""The requests of a consumer to its group, in the form that the release of the node understands.

A worker creates its group only when it starts. A group that it created again later would have the
default settings, and deliver all history once more.
"""

import math
from contextlib import suppress
from typing import Any

from ._cluster import Cluster
from ._errors import InvalidRequest, SekaliError, is_outage, log
from ._lease import Lease
from ._message import Message
from ._reporter import Reporter
from ._results import acknowledge, conflict_of, result_events
from ._router import Router
from ._wire import plain
from ._work_options import WorkSettings

# After this time, the nodes may have been upgraded.
OLD_NODE_SECONDS = 60
# Nodes before 0.7 cannot wait for a message without taking it, so they are asked this often.
OLD_NODE_POLL_SECONDS = 0.25
# For a request without which the worker can go on.
OPTIONAL_SECONDS = 1
# Nodes before 0.7 refuse them.
NEW_SETTINGS = ("exclusive", "change_order")


class Membership:
    def __init__(
        self, router: Router, topic: str, settings: WorkSettings, reporter: Reporter
    ) -> None:
        self.settings = settings
        self.reporter = reporter
        self._router = router
        self._names = {"topic": topic, "group": settings.group}
        self._has_joined = False
        self._old_until = -math.inf

    async def join(self) -> None:
        async def attempt(timeout: float) -> None:
            settings = {"exclusive": True} | self.settings.of_group
            await self._set_up(await self._cluster(timeout), settings, timeout)

        try:
            await self.reporter.persist(attempt, self.settings.is_stopping)
        except SekaliError:
            if not self.settings.is_stopping():
                raise

    async def poll(self, wanted: dict[str, Any]) -> tuple[Cluster, dict[str, Any]]:
        async def attempt(timeout: float) -> tuple[Cluster, dict[str, Any]]:
            cluster = await self._cluster(timeout)
            try:
                return cluster, await self._consume(cluster, wanted, timeout)
            except InvalidRequest as error:
                if wanted["max"] or error.facts.get("field") != "max":
                    raise
            await cluster.runtime.sleep(OLD_NODE_POLL_SECONDS)
            return cluster, {"messages": []}

        return await self.reporter.persist(attempt, self.settings.is_stopping)

    async def withdraw(self, wanted: dict[str, Any]) -> None:
        """Releases what a poll without a response has taken. The same attempt gets it again."""
        self._has_joined = True
        with suppress(SekaliError):
            cluster = await self._cluster(OPTIONAL_SECONDS)
            again = wanted | {"max": 1, "wait_sec": 0}
            if token := (await self._consume(cluster, again, OPTIONAL_SECONDS)).get("token"):
                body = {**self._names, "token": token, "mode": "release"}
                await cluster.call("POST /queue/nack", body, timeout=OPTIONAL_SECONDS)

    async def ack(self, message: Message, returned: object) -> None:
        events = result_events(returned, self.settings.group, message)
        is_late = message.lease.lost  # An ack ends the lease, so a later loss proves nothing.
        with self._router.runtime.reporting():
            conflicts = await self.reporter.persist(
                lambda timeout: acknowledge(
                    self._router, self._names, message, events, is_late, timeout
                ),
                # Timeouts pause without a leader, so even a lease that seems lost may still hold.
                until=lambda: self.settings.is_stopping() and message.lease.lost,
            )
        for event_id in conflicts:
            await self.reporter.error(conflict_of(event_id, message), message)

    async def nack(self, lease: Lease, message: Message | None, how: dict[str, Any]) -> None:
        """Without a message, it returns all of the lease. If it fails, the lease expires."""
        body = self._names | how | {"token": lease.token}
        if message is not None:
            body["positions"] = [message.position]
        try:
            with self._router.runtime.reporting():
                await self.reporter.persist(
                    lambda timeout: lease._cluster.call(
                        "POST /queue/nack", body, timeout=timeout, final="upgrading"
                    ),
                    until=lambda: lease.lost,
                )
        except SekaliError as error:
            is_old = error.code == "upgrading" or error.facts.get("field") == "mode"
            if how["mode"] == "later" and is_old:
                await self.nack(lease, message, how | {"mode": "retry"})
                detail = "RetryLater counts as a failure until all nodes are upgraded"
                await self.reporter.error(SekaliError("upgrading", detail), message)
            elif error.code != "not_held" and not is_outage(error):
                await self.reporter.error(error, None)

    async def _set_up(self, cluster: Cluster, settings: dict[str, Any], timeout: float) -> None:
        """A worker that has not set `exclusive` asks for it too, so that it can warn."""
        given = self.settings.of_group
        try:
            await cluster.call("PUT /queue/groups", self._names | settings, timeout=timeout)
            self._has_joined = True
        except SekaliError as error:
            if error.code == "group_overlaps" and not given.get("exclusive"):
                log.warning("%s creates its group, although %s", self.reporter.name, error)
                return await self._set_up(cluster, settings | {"exclusive": False}, timeout)
            if error.facts.get("field") not in settings.keys() & NEW_SETTINGS:
                raise
            if any(map(given.get, NEW_SETTINGS)):
                text = "%s can neither check for overlapping groups nor change an order until the "
                log.warning(text + "nodes are upgraded", self.reporter.name)
            # Without settings, the first poll creates the group.
            if old := {name: settings[name] for name in settings.keys() - NEW_SETTINGS}:
                await self._set_up(cluster, old, timeout)

    async def _cluster(self, timeout: float) -> Cluster:
        return await self._router.cluster_of(self._names["topic"], timeout)

    async def _consume(
        self, cluster: Cluster, wanted: dict[str, Any], timeout: float
    ) -> dict[str, Any]:
        async def ask(**more: object) -> dict[str, Any]:
            body = {**self._names, **wanted, **more}
            wait = wanted["wait_sec"]
            reply = await cluster.call("POST /queue/consume", body, wait=wait, timeout=timeout)
            self._has_joined = True
            return reply.body

        if self._has_joined:
            if cluster.runtime.monotonic() >= self._old_until:
                try:
                    return await ask(create_group=False)
                except InvalidRequest as error:
                    if error.facts.get("field") != "create_group":
                        raise
                    self._old_until = cluster.runtime.monotonic() + OLD_NODE_SECONDS
            await cluster.call("GET /queue/groups", query=plain(self._names), timeout=timeout)
        return await ask()
