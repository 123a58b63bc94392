"""Shares the `concurrency` of a worker among its consumers.

They claim free slots in turn, and only then take messages. So a backlog in one topic holds up no
other, and no message waits in a busy worker.
"""

import threading
from collections import deque

from ._runtime import Channel, Runtime

# After so long, a shard that does not respond leaves its slots to the others.
CLAIM_SECONDS_MAX = 1


class Slots:
    def __init__(self, runtime: Runtime, count: int) -> None:
        self._runtime = runtime
        self._free = count
        self._lock = threading.Lock()
        self._line: deque[tuple[object, Channel[bool]]] = deque()
        # One consumer at a time has the turn, and with it all free slots.
        self._claimant: object = None
        self._claimed_at = 0.0

    async def claim(self, consumer: object) -> int:
        turn: Channel[bool] = self._runtime.channel()
        with self._lock:
            self._line.append((consumer, turn))
            self._serve()
        await turn.get()
        return max(1, self._free)

    def enter(self, consumer: object, count: int) -> int:
        """Ends a claim. Returns how many get a slot, which is less only if it had expired."""
        with self._lock:
            count = min(count, self._free)
            self._free -= count
            if self._claimant is consumer:
                self._claimant = None
            self._serve()
        return count

    def leave(self, count: int) -> None:
        with self._lock:
            self._free += count
            self._serve()

    def tick(self) -> None:
        with self._lock:
            if self._runtime.monotonic() - self._claimed_at > CLAIM_SECONDS_MAX:
                self._claimant = None
            self._serve()

    def close(self) -> None:
        with self._lock:
            while self._line:
                self._line.popleft()[1].put(True)

    def _serve(self) -> None:
        if self._claimant is None and self._free and self._line:
            self._claimant, turn = self._line.popleft()
            self._claimed_at = self._runtime.monotonic()
            turn.put(True)


class Refills:
    """Decides how many messages an ack takes for the slots that it frees.

    An ack names one delivery, so small deliveries cost many requests. Hence an ack that would take
    few messages beside another request leaves its slots to the next. The last gives them back.
    """

    def __init__(self, slots: Slots, take_max: int) -> None:
        self._slots = slots
        self._take_max = take_max
        self._lock = threading.Lock()
        self._acks = 0
        self._spare = 0

    def begin(self, ending: int, is_taking: bool) -> tuple[int, int]:
        """Returns how many messages to take, and how many spare slots the ack has borrowed."""
        with self._lock:
            self._acks += 1
            count = min(self._spare + ending, self._take_max)
            if is_taking and count < self._take_max:
                return 0, 0
            borrowed = max(0, count - ending)
            self._spare -= borrowed
            return count, borrowed

    def end(self, unused: int, has_more: bool) -> None:
        """`has_more` says whether another ack is about to begin."""
        with self._lock:
            self._acks -= 1
            self._spare += unused
            if self._spare > 0 and not (self._acks or has_more):
                self._slots.leave(self._spare)
                self._spare = 0
