"""Sends a call to each shard of a consumer group, and names the messages that it is about."""

from collections.abc import Awaitable, Callable
from typing import Any, cast

from ._cluster import Cluster
from ._errors import OutcomeUnknown, SekaliError, ShardError, Unavailable
from ._queue_models import Steered, Which
from ._router import WILDCARDS, Router, levels
from ._wire import plain, without_none

POSITIONS_MAX = 1_000

_COUNTED = {"discard": "discarded", "redrive": "redriven", "replay": "replayed"}


async def in_each[T](
    clusters: list[Cluster], call: Callable[[Cluster], Awaitable[T]], writes: bool = False
) -> list[T]:
    """A group may exist in only some shards. A shard that fails keeps the call from no other."""
    results = []
    errors = {}
    for cluster in clusters:
        try:
            results.append(await call(cluster))
        except SekaliError as error:
            errors[cluster] = error
    for cluster, failure in errors.items():
        if failure.code != "group_not_found":
            note = f"in shard {cluster.number}; the call has succeeded in others"
            raise in_part(failure, note) if results and writes else failure
    if not results:
        raise errors[clusters[0]]
    return results


async def steer(
    router: Router, names: dict[str, str], action: str, which: Which, **fields: object
) -> Steered:
    which = _checked(action, names["topic"], which)
    topic = which.get("topic", names["topic"])
    clusters = await router.clusters_of(topic)
    if "shard" in which:
        if clusters[0].shard is None:
            await clusters[0].call("GET /cluster")
        clusters = [each for each in clusters if each.number == which["shard"]]
    if "positions" in which and len(clusters) != 1:
        raise ShardError("spans_shards", "positions need `shard`, which must be one of the group's")
    steered = Steered(0)

    async def send(cluster: Cluster) -> None:
        for index, part in enumerate(await _parts(cluster, names, action, which)):
            try:
                reply = await cluster.call(f"POST /queue/{action}", names | fields | part)
            except SekaliError as error:
                if index:
                    note = f"it has succeeded for the first {index * POSITIONS_MAX} positions"
                    raise in_part(error, note) from None
                if error.code == "not_held":  # That is how /queue/redrive reports a missing group.
                    raise SekaliError("group_not_found", error.detail) from None
                raise
            changed = reply.body[_COUNTED[action]]
            steered.count += len(changed) if isinstance(changed, list) else changed
            steered.maybe_more |= reply.repeated
            if reply.body.get("stopped_early"):
                steered.stopped_early = True
                return  # Later messages must not overtake those that had no room.

    await in_each(clusters, send, writes=True)
    return steered


def _checked(action: str, topic: str, given: Which) -> Which:
    """A name that is None by mistake must not come to mean all messages."""
    if unknown := given.keys() - Which.__annotations__.keys():
        raise TypeError(f"unexpected keyword argument {min(unknown)!r}")
    forms = [{"event_id"}, {"event_id", "topic"}, {"positions"}, {"positions", "shard"}]
    which = cast(Which, without_none(**given))
    if (given or action != "redrive") and set(which) not in forms:
        more = ", or source" if action == "discard" else ""
        raise TypeError(
            f"{action} needs either event_id (and topic) or positions (and shard){more}"
        )
    topic = which.get("topic", topic)
    if "event_id" in which and any(level in WILDCARDS for level in levels(topic)):
        raise TypeError("in a group over a pattern, event_id needs the topic of its event")
    return which


async def _parts(
    cluster: Cluster, names: dict[str, str], action: str, which: Which
) -> list[dict[str, Any]]:
    """What names the messages, for each request."""
    if not which:
        return [{}]
    if "positions" in which:
        positions = list(which["positions"])
        starts = range(0, len(positions), POSITIONS_MAX)
        return [{"positions": positions[start : start + POSITIONS_MAX]} for start in starts]
    if "topic" not in which and action != "replay":
        return [{"id": which["event_id"]}]
    query = names | {"topic": which.get("topic", names["topic"]), "id": which["event_id"]}
    reply = await cluster.call("GET /queue/messages", query=plain(query))
    return [{"positions": [reply.body["messages"][0]["position"]]}]


def in_part(error: SekaliError, note: str) -> SekaliError:
    if isinstance(error, Unavailable):  # It would promise that the call had no effect.
        return OutcomeUnknown("outcome_unknown", f"{error} ({note})", error.facts)
    error.detail += f" ({note})"
    return error
