"""Says how long the cluster keeps events, and erases some at once.

Shards cannot change in one step. After an error, some may have done their part, and repeating the
call completes it.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields
from datetime import timedelta
from typing import Any, Literal, TypedDict, Unpack

from ._cluster import Cluster, Fields
from ._errors import SekaliError
from ._lookups import EventId, fields_of, in_parts
from ._read import pages
from ._router import Router
from ._steering import in_each, in_part
from ._wire import plain, seconds_of, without_none


class RuleChange(TypedDict, total=False):
    max_age_sec: int | timedelta | None
    max_bytes: int | None
    max_id_age_sec: int | timedelta | None
    add_except: Sequence[str]
    remove_except: Sequence[str]
    also_unfinished: bool
    remove: bool


@dataclass(slots=True)
class Rule:
    """A retention rule. The fields from `shard` on are only reported."""

    topic: str
    max_age_sec: int | timedelta | None = None
    max_bytes: int | None = None
    max_id_age_sec: int | timedelta | None = None
    exceptions: Sequence[str] | None = None
    """The `except` of the API. With None, `set_rules` keeps those that the rule has."""
    also_unfinished: bool | None = None
    shard: int = 0
    forgotten_to: int = 0
    kept_bytes: int | None = None
    paused: bool = False
    waits_for: list[dict[str, Any]] = field(default_factory=list)
    overrides: list[str] = field(default_factory=list)
    overridden_by: list[str] = field(default_factory=list)
    would_forget: dict[str, Any] | None = None
    """With `dry_run`."""


@dataclass(slots=True)
class ChangedRule:
    """None means no rule."""

    shard: int
    before: Rule | None
    after: Rule | None


@dataclass(slots=True)
class ForgetPreview:
    """The events that each topic has."""

    topics: dict[str, int]
    below: dict[str, int]
    """The topics below those, which the erasure does not cover."""


@dataclass(slots=True)
class PurgeProgress:
    shard: int
    index: int
    states: dict[str, Literal["done", "working", "down", "outdated"]]
    """Of each member."""
    copies: dict[str, list[str]]
    """The folders of each member that may still have the content, and that an operator deletes."""


class AsyncRetention:
    def __init__(self, router: Router) -> None:
        self._router = router

    async def rules(self) -> list[Rule]:
        """With shards, a rule is listed once for each shard in which it has an effect."""

        async def read(cluster: Cluster) -> list[Rule]:
            rules = (await cluster.call("GET /retention")).body["rules"]
            return [_rule(one, cluster) for one in rules if await self._is_in(cluster, one)]

        return [one for own in await in_each(await self._all(), read) for one in own]

    async def set_rules(self, rules: Iterable[Rule], *, dry_run: bool = False) -> list[Rule]:
        """Replaces all rules. Events that a rule no longer allows are forgotten for good."""
        query, terms = _dry_run(dry_run), [_terms_of(rule) for rule in rules]
        # `rules` lists a rule once for each shard, and programs send that list back.
        distinct = [one for place, one in enumerate(terms) if one not in terms[:place]]
        clusters = await self._all()
        bodies = {
            cluster: {"rules": [one for one in distinct if await self._is_in(cluster, one)]}
            for cluster in clusters
        }

        async def put(cluster: Cluster) -> list[Rule]:
            reply = await cluster.call("PUT /retention", bodies[cluster], query=query)
            return [_rule(one, cluster) for one in reply.body["rules"]]

        return [one for own in await in_each(clusters, put, writes=not dry_run) for one in own]

    async def change_rule(
        self, topic: str, *, dry_run: bool = False, **change: Unpack[RuleChange]
    ) -> list[ChangedRule]:
        """Sets, changes or removes one rule. A limit that is not named stays; None removes it."""
        if unknown := change.keys() - RuleChange.__annotations__.keys():
            raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
        query, body = _dry_run(dry_run), {"topic": topic, **_in_seconds(change)}

        async def send(cluster: Cluster) -> ChangedRule:
            reply = await cluster.call("POST /retention/change", body, query=query)
            states = (reply.body[name] for name in ("before", "after"))
            return ChangedRule(cluster.number, *(one and _rule(one, cluster) for one in states))

        return await in_each(await self._router.clusters_of(topic), send, writes=not dry_run)

    async def forget(self, ids: Iterable[EventId]) -> list[int | None]:
        """Erases events, and returns their positions. None means that one was never accepted."""
        named = list(fields_of(ids))
        positions: list[int | None] = [None] * len(named)
        for done, (cluster, places) in enumerate(await in_parts(self._router, named)):
            try:
                reply = await cluster.call("POST /forget", {"ids": [named[at] for at in places]})
            except SekaliError as error:
                if done:
                    raise in_part(error, "it has erased some of the events") from None
                raise
            for place, result in zip(places, reply.body["results"], strict=True):
                positions[place] = result["position"]
        return positions

    async def forget_topic(self, topic: str) -> None:
        """Erases all events that a topic or pattern has now. Their ids stay known."""
        clusters = await self._router.clusters_of(topic)
        await in_each(clusters, lambda one: one.call("POST /forget", {"topic": topic}), writes=True)

    async def preview_forget(self, topic: str) -> ForgetPreview:
        """Counts what `forget_topic` would erase, and what it would leave in the topics below."""
        preview = ForgetPreview({}, {})
        for cluster in await self._router.clusters_of(topic):
            query = plain({"topic": topic})
            async for page in pages(cluster, "GET /forget/preview", query, is_fresh=False):
                preview.topics |= {one["topic"]: one["events"] for one in page["topics"]}
                preview.below |= {one["topic"]: one["events"] for one in page["below"]}
        return preview

    async def purge_progress(self, earlier: Iterable[PurgeProgress] = ()) -> list[PurgeProgress]:
        """Hurries the members, and says how far each has deleted erased content from its files.

        Give an earlier result to ask about the same erasures again.
        """
        bodies = {one.shard: {"index": one.index} for one in earlier}

        async def ask(cluster: Cluster) -> PurgeProgress:
            body = (await cluster.call("POST /purge", bodies.get(cluster.number, {}))).body
            states = {one["node_id"]: one["state"] for one in body["members"]}
            copies = {one["node_id"]: one["copies"] for one in body["members"]}
            return PurgeProgress(cluster.number, body["index"], states, copies)

        return await in_each(await self._all(), ask)

    async def _all(self) -> list[Cluster]:
        return await self._router.clusters_of("**")

    async def _is_in(self, cluster: Cluster, rule: Fields) -> bool:
        return cluster in await self._router.clusters_of(rule["topic"])


def _dry_run(is_dry: bool) -> Fields:
    """A None that was given by mistake must not delete."""
    if not isinstance(is_dry, bool):
        raise TypeError("dry_run must be True or False")
    return {"dry_run": 1} if is_dry else {}


def _terms_of(rule: Rule) -> Fields:
    if not isinstance(rule, Rule):
        raise TypeError(f"expected a sekali.Rule, not {type(rule).__name__}")
    names = "max_age_sec", "max_bytes", "max_id_age_sec", "also_unfinished"
    terms = without_none(**{name: getattr(rule, name) for name in names})
    return {"topic": rule.topic} | _in_seconds(terms) | without_none(**{"except": rule.exceptions})


def _in_seconds(terms: Mapping[str, Any]) -> Fields:
    return {name: seconds_of(one) if name.endswith("_sec") else one for name, one in terms.items()}


def _rule(shown: Mapping[str, Any], cluster: Cluster) -> Rule:
    known = {each.name: shown[each.name] for each in fields(Rule) if each.name in shown}
    return Rule(**known, exceptions=shown.get("except"), shard=cluster.number)
