"""The calls of _queue.py for the blocking client."""

from collections.abc import Iterator

from ._on_threads import blocking as _blocking
from ._queue import AsyncConsumerGroup, AsyncQueue
from ._queue_models import MessageInfo, State


class ConsumerGroup:
    """Only `set_up` creates the group. Until it exists, other calls raise `group_not_found`."""

    def __init__(self, inner: AsyncConsumerGroup) -> None:
        self._inner = inner

    set_up = _blocking(AsyncConsumerGroup.set_up)
    info = _blocking(AsyncConsumerGroup.info)
    pause = _blocking(AsyncConsumerGroup.pause)
    resume = _blocking(AsyncConsumerGroup.resume)
    set_rate = _blocking(AsyncConsumerGroup.set_rate)
    remove = _blocking(AsyncConsumerGroup.remove)
    discard = _blocking(AsyncConsumerGroup.discard)
    redrive = _blocking(AsyncConsumerGroup.redrive)
    replay = _blocking(AsyncConsumerGroup.replay)
    page = _blocking(AsyncConsumerGroup.page)
    reasons = _blocking(AsyncConsumerGroup.reasons)
    sources = _blocking(AsyncConsumerGroup.sources)

    def messages(
        self,
        state: State,
        *,
        reason: str | None = None,
        source: str | None = None,
        discarded: bool | None = None,
    ) -> Iterator[MessageInfo]:
        """Iterates over the messages in a state. `reason` is a pattern from `reasons`."""
        page = self.page(state, reason=reason, source=source, discarded=discarded)
        yield from page.messages
        while page.next is not None:
            page = self.page(
                state, reason=reason, source=source, discarded=discarded, after=page.next
            )
            yield from page.messages


class Queue:
    def __init__(self, inner: AsyncQueue) -> None:
        self._inner = inner

    groups = _blocking(AsyncQueue.groups)
    states = _blocking(AsyncQueue.states)

    def group(self, topic: str, name: str = "default") -> ConsumerGroup:
        """The group with the topic or pattern and the name that its workers give."""
        return ConsumerGroup(self._inner.group(topic, name))
