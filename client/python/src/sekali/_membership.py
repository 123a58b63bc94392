"""The requests of a worker that depend on the state of its group, or on the release of the node.

A worker creates its group only when it starts. A group that it created again later would have the
default settings, and deliver all history once more.
"""

import math
from typing import Any

from ._cluster import Cluster, Reply
from ._errors import InvalidRequest, SekaliError
from ._wire import plain

# After this time, the nodes may have been upgraded.
OLD_NODE_SECONDS = 60


class Membership:
    def __init__(self, names: dict[str, str], settings: dict[str, Any]) -> None:
        self._names = names
        self._settings = settings
        self._has_joined = False
        self._old_until = -math.inf

    async def consume(self, cluster: Cluster, wanted: dict[str, Any]) -> dict[str, Any]:
        async def ask(**more: object) -> Reply:
            body = {**self._names, **wanted, **more}
            return await cluster.call("POST /queue/consume", body, wait=wanted["wait_sec"])

        if self._settings and not self._has_joined:
            await cluster.call("PUT /queue/groups", self._names | self._settings)
            self._has_joined = True
        if self._has_joined:
            if cluster.runtime.monotonic() >= self._old_until:
                try:
                    return (await ask(create_group=False)).body
                except InvalidRequest as error:
                    if error.facts.get("field") != "create_group":
                        raise
                    self._old_until = cluster.runtime.monotonic() + OLD_NODE_SECONDS
            await cluster.call("GET /queue/groups", query=plain(self._names))
        reply = await ask()
        self._has_joined = True
        return reply.body

    async def nack(self, cluster: Cluster, how: dict[str, Any], timeout: float | None) -> None:
        """Until all nodes know the mode `later`, it sends `retry`, and then raises to say so."""
        body = self._names | how
        try:
            await cluster.call("POST /queue/nack", body, timeout=timeout, final="upgrading")
        except SekaliError as error:
            is_old = error.code == "upgrading" or error.facts.get("field") == "mode"
            if how["mode"] != "later" or not is_old:
                raise
            await cluster.call("POST /queue/nack", body | {"mode": "retry"})
            detail = "RetryLater counts as a failure until all nodes are upgraded"
            raise SekaliError("upgrading", detail) from error
