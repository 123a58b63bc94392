"""All that the client needs from the world: time, chance, HTTP and concurrency.

The decisions are written once, as coroutines that await only a Runtime. With asyncio they suspend.
With threads every method blocks instead, so a coroutine runs to its end in one step.

Requests go straight to a transport of httpx, whose clients would log each of them.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from random import SystemRandom
from typing import Any, Protocol, TypeVar

import httpx

T = TypeVar("T")

# A renewal must never queue behind long polls, and httpcore counts busy connections against the
# limit of idle ones. It closes those that have been idle for five seconds.
POOL = httpx.Limits(max_connections=None, max_keepalive_connections=None)


class TimedBody(httpx.SyncByteStream, httpx.AsyncByteStream):
    """Ends a response at the deadline of its call. A timeout of httpx holds for each read alone."""

    def __init__(self, stream: Any, request: httpx.Request, now: Callable[[], float]) -> None:
        self._stream = stream
        self._deadline = request.extensions["deadline"]
        self._now = now

    def __iter__(self) -> Iterator[bytes]:
        return map(self._in_time, self._stream)

    async def __aiter__(self) -> AsyncIterator[bytes]:
        async for chunk in self._stream:
            yield self._in_time(chunk)

    def close(self) -> None:
        self._stream.close()

    async def aclose(self) -> None:
        await self._stream.aclose()

    def _in_time(self, chunk: bytes) -> bytes:
        if self._now() > self._deadline:
            raise httpx.ReadTimeout("the response arrives too slowly")
        return chunk


class Channel(Protocol[T]):
    def put(self, item: T) -> None: ...

    async def get(self, seconds: float | None = None) -> T | None:
        """With `seconds`, it returns None after that time, or spuriously before."""


class Task(Protocol):
    def cancel(self) -> None: ...

    def done(self) -> bool: ...


Work = Callable[[], Coroutine[Any, Any, object]]
Outcome = tuple[object, BaseException | None]


class Call(Protocol):
    def cancel(self) -> None: ...

    async def outcome(self) -> Outcome:
        """What the call has returned, or what it has raised."""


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

    @abstractmethod
    def isolated(self, work: Work) -> Call:
        """Runs code of the program with no context variable or stale connection of earlier code."""

    def turn(self) -> AbstractAsyncContextManager[None]:
        """Surrounds the start of a handler."""
        return nullcontext()

    def reporting(self) -> AbstractContextManager[None]:
        """Surrounds an ack or nack, which should get out before the next handler blocks."""
        return nullcontext()

    async def clean_up(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs the work to its end, even if the caller is cancelled meanwhile."""
        await work

    @abstractmethod
    def spawn(self, work: Coroutine[Any, Any, None]) -> Task: ...

    @abstractmethod
    def channel(self) -> Channel[Any]: ...
