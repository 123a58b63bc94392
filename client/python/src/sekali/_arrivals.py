"""Hands the jobs of a worker to its slots, and wakes as few of them as it can.

Waking a thread costs more than a quick handler. So one slot is woken, and it takes job after job.
Each woken slot that finds a job wakes two more, so no job waits for a handler that is slow.
While jobs wait, at least one wake-up is on its way.
"""

import threading
from collections import deque
from collections.abc import Iterable

from ._runtime import Channel, Runtime


class Arrivals[T]:
    def __init__(self, runtime: Runtime) -> None:
        self._items: deque[T] = deque()
        self._lock = threading.Lock()
        self._wake_ups: Channel[bool] = runtime.channel()
        self._waking = 0

    def put(self, items: Iterable[T]) -> None:
        with self._lock:
            self._items.extend(items)
            self._wake(1)

    async def get(self) -> T:
        with self._lock:
            if self._items:
                return self._items.popleft()
        while True:
            await self._wake_ups.get()
            with self._lock:
                self._waking -= 1
                if self._items:
                    item = self._items.popleft()
                    self._wake(2)
                    return item

    def _wake(self, most: int) -> None:
        for _ in range(min(most, len(self._items) - self._waking)):
            self._waking += 1
            self._wake_ups.put(True)
