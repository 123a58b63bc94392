"""Finds the shard of a topic or lock, as docs/operations/shards.md defines it."""

import os
from functools import lru_cache
from hashlib import sha256

from ._cluster import Cluster
from ._errors import InvalidRequest, ShardError
from ._nodes import Headers
from ._publisher import Publisher
from ._runtime import Runtime
from ._settings import Settings
from ._span import USUAL, Span

WILDCARDS = ("*", "**", ">")
HASHES_CACHED_MAX = 10_000


class Router:
    def __init__(self, runtime: Runtime, settings: Settings) -> None:
        self.runtime = runtime
        self.shards = [Cluster(runtime, settings, urls) for urls in settings.shards]
        self._any = _AnyShard(runtime, settings, [url for urls in settings.shards for url in urls])
        self._places: dict[str, int] | None = None
        self._publishers: dict[tuple[int, int, Cluster], Publisher] = {}
        if len(self.shards) > 1:
            for number, cluster in enumerate(self.shards):
                cluster.shard = number, len(self.shards)

    def publisher_of(self, cluster: Cluster) -> Publisher:
        """A child leaves the waiting calls to its parent. uWSGI forks without Python's hooks."""
        key = os.getpid(), self.runtime.life, cluster
        return self._publishers.get(key) or self._publishers.setdefault(key, Publisher(cluster))

    async def cluster_of(self, name: str, span: Span = USUAL) -> Cluster:
        if not isinstance(name, str):
            raise InvalidRequest("invalid_request", f"a topic or lock must be a str, not {name!r}")
        level, first = levels(name)[0], self.shards[0]
        if level in WILDCARDS:
            # A shard would respond with its own part, as if that were all.
            if first.shard is None:
                await first.call("GET /cluster", span=span)
            if first.shard is not None and first.shard[1] > 1:
                detail = f"{name!r} spans all shards; name its first level, as in 'orders.**'"
                raise ShardError("spans_shards", detail)
        if len(self.shards) == 1:
            return first
        places = await self._placement(span)
        return self.shards[places.get(level, _by_hash(level, len(self.shards)))]

    async def clusters_of(self, pattern: str) -> list[Cluster]:
        if len(self.shards) > 1 and levels(pattern)[0] in WILDCARDS:
            await self._placement()  # It raises if a shard is not listed.
            return self.shards
        return [await self.cluster_of(pattern)]

    async def _placement(self, span: Span = USUAL) -> dict[str, int]:
        if self._places is None:
            shard = (await self._any.call("GET /cluster", span=span)).body["shard"]
            if shard["of"] != len(self.shards):
                detail = f"{len(self.shards)} shards are listed, but the nodes report {shard['of']}"
                raise ShardError("wrong_shards", detail)
            self._places = dict(shard["places"])
        return self._places


class _AnyShard(Cluster):
    def note_response(self, url: str, headers: Headers) -> None:
        """Every node knows the placement, so no single shard must be up to learn it."""


def levels(name: str) -> list[str]:
    return name.removeprefix("/").replace("/", ".").split(".")


@lru_cache(HASHES_CACHED_MAX)
def _by_hash(level: str, count: int) -> int:
    weights = [sha256(f"{level} {n}".encode(errors="replace")).digest()[:6] for n in range(count)]
    return weights.index(max(weights))
