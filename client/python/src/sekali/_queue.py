"""Shows and steers consumer groups. The blocking client runs the same coroutines."""

from collections.abc import AsyncIterator, Mapping
from datetime import timedelta
from typing import Any, Literal, Unpack

from ._cluster import Cluster
from ._errors import InvalidRequest, SekaliError, ShardError
from ._queue_models import (
    DiscardOptions,
    GroupInfo,
    MessageInfo,
    MessagesPage,
    Reason,
    Reasons,
    SetUpOptions,
    Sources,
    State,
    Steered,
    Which,
    read_all,
)
from ._router import Router
from ._settings import in_range
from ._sources import SOURCES_LIMIT_DEFAULT, discard_source, expected_states, sum_of_shards
from ._steering import POSITIONS_MAX, in_each, steer
from ._wire import plain, seconds_of
from ._work_options import with_overlap_check

_UNFINISHED = ("scheduled", "waiting", "held", "retrying", "dead")


class AsyncQueue:
    def __init__(self, router: Router) -> None:
        self._router = router

    def group(self, topic: str, name: str = "default") -> AsyncConsumerGroup:
        """The group with the topic or pattern and the name that its workers give."""
        if not isinstance(topic, str) or not isinstance(name, str):
            raise TypeError("topic and name must each be a str")
        return AsyncConsumerGroup(self._router, {"topic": topic, "group": name})

    async def groups(self, topic: str | None = None) -> list[GroupInfo]:
        """All groups, or those with exactly this topic or pattern: one item for each shard."""
        return await _groups(self._router, {"topic": topic})

    async def states(
        self, topic: str, event_id: str | None = None, *, position: int | None = None
    ) -> list[MessageInfo]:
        """The state of an event in each group that matches it. A CloudEvent needs `position`."""
        query = {"topic": topic, "id": event_id, "position": position}
        return (await _page(await self._router.cluster_of(topic), query)).messages


class AsyncConsumerGroup:
    """Only `set_up` creates the group. Until it exists, other calls raise `group_not_found`."""

    def __init__(self, router: Router, names: dict[str, str]) -> None:
        self._router = router
        self._names = names

    async def set_up(self, **settings: Unpack[SetUpOptions]) -> None:
        """Creates the group, or changes the settings that you give."""
        if unknown := settings.keys() - SetUpOptions.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        for name in ("fair", "allow_overlap"):
            if not isinstance(settings.get(name), bool | None):
                raise TypeError(f"{name} must be True or False")
        start = settings.get("start")
        if isinstance(start, int) and start > 0 and len(await self._clusters()) > 1:
            raise ShardError("spans_shards", "start is a position, which belongs to one shard")
        # The rate is the one setting for which None has a meaning.
        given = {name: one for name, one in settings.items() if one is not None or name == "rate"}
        await self._change(with_overlap_check(given), creates=True)

    async def info(self) -> list[GroupInfo]:
        """Its settings and counts: one item for each shard that has the group."""
        return await _groups(self._router, self._names)

    async def pause(self) -> None:
        """Workers finish what they have, and get nothing more until `resume`."""
        await self._change({"paused": True})

    async def resume(self) -> None:
        await self._change({"paused": False})

    async def set_rate(self, count: int | None, seconds: int | timedelta = 1) -> None:
        """At most `count` deliveries in any span of `seconds`, in each shard. None removes it."""
        rate = None if count is None else {"count": count, "seconds": seconds_of(seconds)}
        await self._change({"rate": rate})

    async def remove(self, *, force: bool = False) -> list[GroupInfo]:
        """Removes the group, and returns its last `info`.

        Without `force`, a group with unfinished jobs stays, and InvalidRequest says what its
        removal would drop.
        """
        if not isinstance(force, bool | None):
            raise TypeError("force must be True or False")
        infos = await self.info()
        if not force:
            _need_idle(infos)
        shards = {info.shard for info in infos}
        await in_each(
            [each for each in await self._clusters() if each.number in shards],
            lambda each: each.call("DELETE /queue/groups", query=plain(self._names)),
            writes=True,
        )
        return infos

    async def discard(self, **which: Unpack[DiscardOptions]) -> Steered:
        """Cancels scheduled, waiting, retrying or dead messages.

        With `source`, those that workers hold go on, and each request has a deadline of its own.
        """
        source, states = which.pop("source", None), expected_states(which.pop("state", None))
        if source is not None and all(value is None for value in which.values()):
            return await discard_source(self, source, states, len(await self._clusters()) > 1)
        if source is not None:
            raise TypeError("source goes with no other argument than state")
        fields = {} if states is None else {"state": states}
        return await steer(self._router, self._names, "discard", which, **fields)

    async def redrive(
        self, state: Literal["dead", "retrying", "scheduled"] = "dead", **which: Unpack[Which]
    ) -> Steered:
        """Runs the messages of a state now: those named, or all that the group has room for."""
        return await steer(self._router, self._names, "redrive", which, state=state)

    async def replay(
        self, name: str, *, new_results: bool = False, **which: Unpack[Which]
    ) -> Steered:
        """Delivers messages again that are done, each once for this name."""
        return await steer(
            self._router, self._names, "replay", which, name=name, new_results=new_results
        )

    async def messages(
        self,
        state: State,
        *,
        reason: str | None = None,
        source: str | None = None,
        discarded: bool | None = None,
    ) -> AsyncIterator[MessageInfo]:
        """Iterates over the messages in a state. `reason` is a pattern from `reasons`."""
        after = None
        while True:
            page = await self.page(
                state, reason=reason, source=source, discarded=discarded, after=after
            )
            for message in page.messages:
                yield message
            if (after := page.next) is None:
                return

    async def page(
        self,
        state: State,
        *,
        reason: str | None = None,
        source: str | None = None,
        discarded: bool | None = None,
        after: str | None = None,
        page_size: int | None = None,
    ) -> MessagesPage:
        """One page of `messages`."""
        clusters = await self._clusters()
        query = self._names | {
            "state": state,
            "reason": reason,
            "source": source,
            "discarded": discarded,
            "limit": page_size,
        }
        if len(clusters) == 1:
            return await _page(clusters[0], query | {"after": after})
        number, colon, own = (after or "0:").partition(":")
        if not (colon and number.isdecimal() and (shard := int(number)) < len(clusters)):
            raise ValueError(f"after must be `next` of a page, not {after!r}")
        try:
            page = await _page(clusters[shard], query | {"after": own or None})
        except SekaliError as error:
            if error.code != "group_not_found":
                raise
            await self.info()  # It raises if no shard has the group.
            page = MessagesPage([], None)
        if page.next is not None:
            page.next = f"{shard}:{page.next}"
        elif shard + 1 < len(clusters):
            page.next = f"{shard + 1}:"
        return page

    async def reasons(self) -> Reasons:
        """Counts the dead messages by the patterns of their reasons, the commonest first."""
        query = plain(self._names)
        replies = await in_each(
            await self._clusters(), lambda each: each.call("GET /queue/reasons", query=query)
        )
        sums: dict[str, Reason] = {}
        for each in (each for reply in replies for each in reply.body["reasons"]):
            reason = sums.setdefault(each["pattern"], Reason(each["pattern"], 0, each["example"]))
            reason.count += each["count"]
        commonest = sorted(sums.values(), key=lambda reason: -reason.count)
        return Reasons(commonest, sum(reply.body["others"] for reply in replies))

    async def sources(self, *, limit: int = SOURCES_LIMIT_DEFAULT) -> Sources:
        """The sources with the most waiting, held and retrying messages, the largest first."""
        in_range("limit", limit, 1, POSITIONS_MAX, whole=True)
        clusters = await self._clusters()
        # A source can be large in the sum, although it is among the largest of no shard.
        query = plain(self._names | {"limit": POSITIONS_MAX if len(clusters) > 1 else limit})
        replies = await in_each(clusters, lambda each: each.call("GET /queue/sources", query=query))
        return sum_of_shards([reply.body for reply in replies], limit)

    async def _clusters(self) -> list[Cluster]:
        return await self._router.clusters_of(self._names["topic"])

    async def _change(self, settings: Mapping[str, object], creates: bool = False) -> None:
        body = {**self._names, **settings, "create_group": creates}
        clusters = await self._clusters()
        await in_each(clusters, lambda each: each.call("PUT /queue/groups", body), writes=True)


def _need_idle(infos: list[GroupInfo]) -> None:
    """Cached counts can miss the newest jobs, so they never prove that a group is idle."""
    totals = {state: sum(getattr(info, state) for info in infos) for state in _UNFINISHED}
    counts = [f"{count:,} {state}" for state, count in totals.items() if count]
    if any(info.counted_at for info in infos):
        counts.append("any that are not counted yet")
    if counts:
        detail = (
            f"removing the group {infos[0].group} of {infos[0].topic} drops its settings, its "
            f"progress ({sum(info.done or 0 for info in infos):,} done) and its unfinished jobs "
            f"({', '.join(counts)}); to remove it all the same, give force=True"
        )
        raise InvalidRequest("invalid_request", detail, {"field": "force"})


async def _groups(router: Router, query: Mapping[str, Any]) -> list[GroupInfo]:
    async def read(cluster: Cluster) -> list[GroupInfo]:
        reply = await cluster.call("GET /queue/groups", query=plain(query))
        return read_all(GroupInfo, reply.body["groups"], cluster.number)

    lists = await in_each(await router.clusters_of(query["topic"] or "**"), read)
    return [group for groups in lists for group in groups]


async def _page(cluster: Cluster, query: Mapping[str, Any]) -> MessagesPage:
    [reply] = await in_each(
        [cluster], lambda own: own.call("GET /queue/messages", query=plain(query))
    )
    messages = read_all(MessageInfo, reply.body["messages"], cluster.number)
    return MessagesPage(messages, reply.body["next"])
