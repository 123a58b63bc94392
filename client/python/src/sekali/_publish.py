"""Cuts a batch into requests, by shard and by size, and puts their results back in order."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import cast

from ._cluster import Cluster
from ._errors import InvalidRequest, OutcomeUnknown, SekaliError, ShardError, Unavailable
from ._lease import Lock
from ._models import Event, Published
from ._router import Router
from ._span import USUAL, Span
from ._wire import encode, event_fields

BATCH_EVENTS_MAX = 10_000
BODY_BYTES_MAX = 8 * 1024 * 1024


async def publish(
    router: Router,
    given: Iterable[Event],
    if_held: Lock | None = None,
    span: Span = USUAL,
) -> list[Published]:
    """Only calls of the program, which have the usual span, can share requests."""
    events, is_usual = list(given), span is USUAL
    for event in events:
        if not isinstance(event, Event):
            raise TypeError(f"expected a sekali.Event, not {type(event).__name__}")
    if if_held is not None and not isinstance(if_held, Lock):
        raise TypeError("if_held must be the lock from `with client.lock(...) as lock`")
    query = None if if_held is None else {"if_held": if_held.token}
    if if_held is not None:
        span = replace(span, tenure=if_held._tenure)
    results: list[Published | None] = [None] * len(events)
    indexes: list[int] = []
    try:
        shards = await _by_shard(router, events, span)
        if if_held is not None and any(cluster is not if_held._cluster for cluster in shards):
            # Another lock may have the same token there.
            raise ShardError("other_shard", "if_held needs a lock of the same client and shard")
        # All parts are encoded first, so that a value without a JSON form stores nothing.
        parts = [(shard, *part) for shard, own in shards.items() for part in _parts(events, own)]
        for cluster, indexes, body in parts:
            if is_usual:
                publisher = router.publisher_of(cluster)
                stored, repeated = await publisher.send(body, len(indexes), query, span)
            else:
                reply = await cluster.call("POST /publish", body, query=query, span=span)
                stored, repeated = reply.body["results"], reply.repeated
            for index, result in zip(indexes, stored, strict=True):
                outcome, conflict = result["outcome"], "conflict" in result
                own = repeated and outcome == "duplicate" and not conflict
                results[index] = Published(
                    result["topic"], result["event_id"], outcome, result["position"], conflict, own
                )
    except SekaliError as error:
        # A node counts within its request, and the program within its batch.
        if indexes and (place := error.facts.get("index")) is not None and place != indexes[place]:
            error.facts["index"] = indexes[place]
            error.detail += f" (index {indexes[place]} of the whole batch)"
        if isinstance(error, Unavailable) and any(results):
            # After "no effect", a program may send the batch again with new ids.
            error = OutcomeUnknown("outcome_unknown", f"only a part is stored ({error})")
        error.events, error.results = events, results
        raise error
    return cast("list[Published]", results)


async def _by_shard(router: Router, events: list[Event], span: Span) -> dict[Cluster, list[int]]:
    if events and len(router.shards) == 1:
        return {router.shards[0]: list(range(len(events)))}
    shards: dict[Cluster, list[int]] = {}
    for index, event in enumerate(events):
        shards.setdefault(await router.cluster_of(event.topic, span), []).append(index)
    return shards


def _parts(events: list[Event], indexes: list[int]) -> Iterator[tuple[list[int], bytes]]:
    """One call of the encoder for many events is fastest. Halving finds what does not fit."""
    if len(indexes) <= BATCH_EVENTS_MAX:
        try:
            body = encode([event_fields(events[index]) for index in indexes])
            if len(body) > BODY_BYTES_MAX:
                raise InvalidRequest("event_too_large", f"it exceeds {BODY_BYTES_MAX} bytes")
            yield indexes, body
            return
        except InvalidRequest as error:
            if len(indexes) == 1:
                detail = f"event {indexes[0]}: {error.detail}"
                raise InvalidRequest(
                    error.code, detail, error.facts | {"index": indexes[0]}
                ) from None
    middle = len(indexes) // 2
    yield from _parts(events, indexes[:middle])
    yield from _parts(events, indexes[middle:])
