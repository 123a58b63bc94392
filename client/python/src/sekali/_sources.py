"""Counts and discards the messages of a group by their source."""

from typing import Any

from ._errors import InvalidRequest, SekaliError
from ._queue_models import Discardable, DiscardOptions, Source, Sources, Steered
from ._steering import POSITIONS_MAX, in_part
lazy from ._queue import AsyncConsumerGroup

SOURCES_LIMIT_DEFAULT = 20

# The waiting jobs are first, because in an ordered group they would start as soon as a retrying one
# is gone. They are also last, because jobs fall due meanwhile. Dead jobs stay for diagnosis.
_PASSES: tuple[Discardable, ...] = ("waiting", "scheduled", "retrying", "waiting")
# After a refusal, this share of the positions is left to the workers until the others are gone.
_HEAD_START = 1 / 8


def sum_of_shards(answers: list[dict[str, Any]], limit: int) -> Sources:
    sums: dict[str, Source] = {}
    for each in (each for answer in answers for each in answer["sources"]):
        total = sums.setdefault(each["source"], Source(each["source"], 0, 0, 0))
        total.waiting += each["waiting"]
        total.held += each["held"]
        total.retrying += each["retrying"]
    largest = sorted(sums.values(), key=_backlog, reverse=True)
    others = sum(answer["others"] for answer in answers) + sum(map(_backlog, largest[limit:]))
    return Sources(largest[:limit], others, sum(answer["uncounted"] for answer in answers))


def _backlog(source: Source) -> int:
    return source.waiting + source.held + source.retrying


def expected_states(state: object) -> list[Discardable] | None:
    if state is None:
        return None
    states: list[Any] = list(state) if isinstance(state, list | tuple) else [state]
    if not states or any(each not in ("dead", *_PASSES) for each in states):
        raise ValueError(
            f"state must be waiting, retrying, scheduled or dead, or a list of them, not {state!r}"
        )
    return states


async def discard_source(
    group: AsyncConsumerGroup, source: str, states: list[Discardable] | None, spans_shards: bool
) -> Steered:
    if not isinstance(source, str):
        raise TypeError(f"source must be a str, not {source!r}")
    total = Steered(0)
    try:
        for each in states or _PASSES:
            after = None
            while True:
                page = await group.page(each, source=source, after=after, page_size=POSITIONS_MAX)
                where: DiscardOptions = {"state": states or sorted(set(_PASSES))}
                if spans_shards and page.messages:
                    where["shard"] = page.messages[0].shard
                await _discard(group, [one.position for one in page.messages], where, total)
                if (after := page.next) is None:
                    break
    except SekaliError as error:
        if total.count:
            raise in_part(error, f"it has discarded {total.count} messages before") from None
        raise
    return total


async def _discard(
    group: AsyncConsumerGroup, positions: list[int], where: DiscardOptions, total: Steered
) -> None:
    """A node refuses the whole request if a worker holds one message, and names those positions.

    Busy workers hold the next messages by the time of each new try, so a plain retry would never
    get ahead of them. The later positions therefore go first.
    """
    parts = [positions]
    while parts:
        if not (part := parts.pop()):
            continue
        try:
            which: DiscardOptions = {**where, "positions": part}
            steered = await group.discard(**which)
        except InvalidRequest as error:
            refused = set(error.facts.get("positions", ()))
            rest = [position for position in part if position not in refused]
            if len(rest) == len(part):
                raise
            head = int(len(rest) * _HEAD_START)
            parts += [rest[:head], rest[head:]]
        else:
            total.count += steered.count
            total.maybe_more |= steered.maybe_more
