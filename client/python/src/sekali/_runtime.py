"""All that the client needs from the world: time, chance, HTTP and concurrency.

The decisions are written once, as coroutines that await only a Runtime. With asyncio they suspend.
With threads every method blocks instead, so a coroutine runs to its end in one step.

Requests go straight to a transport of httpx, whose clients would log each of them.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine
from random import SystemRandom
from typing import Any, Protocol, TypeVar

import httpx

T = TypeVar("T")

IDLE_CONNECTIONS_MAX = 64
# The pool has no other limit, because a renewal must never queue behind long polls.
POOL = httpx.Limits(max_connections=None, max_keepalive_connections=IDLE_CONNECTIONS_MAX)


class Channel(Protocol[T]):
    def put(self, item: T) -> None: ...

    async def get(self, seconds: float | None = None) -> T | None:
        """With `seconds`, it returns None after that time, or spuriously before."""


class Task(Protocol):
    def cancel(self) -> None: ...

    async def join(self) -> None: ...


class Runtime(ABC):
    closed = False
    failure = ""
    """Why the latest attempt has failed, for a report that cannot await the end of its call."""
    monotonic = staticmethod(time.monotonic)
    wall = staticmethod(time.time)
    # The shared generator may be seeded by the program, which relies on its sequence.
    random = staticmethod(SystemRandom().random)

    @abstractmethod
    async def send(self, request: httpx.Request) -> httpx.Response: ...

    @abstractmethod
    async def sleep(self, seconds: float) -> None: ...

    @abstractmethod
    async def invoke(self, function: Callable[..., Any], *arguments: object) -> Any:
        """Calls a function of the program."""

    async def clean_up(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs the work to its end, even if the caller is cancelled meanwhile."""
        await work

    @abstractmethod
    def spawn(self, work: Coroutine[Any, Any, None]) -> Task: ...

    @abstractmethod
    def channel(self) -> Channel[Any]: ...
