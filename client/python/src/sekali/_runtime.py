"""All that the client needs from the world: time, chance, HTTP and concurrency.

The decisions are written once, as coroutines that await only a Runtime. With asyncio they suspend.
With threads every method blocks instead, so a coroutine runs to its end in one step.

A transport that the program has given gets requests directly, because a client of httpx would log
each of them.
"""

import os
import socket
import time
from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, contextmanager, nullcontext
from random import SystemRandom
from typing import Any, Protocol

import httpx

from ._http import may_be_from_node


class TimedBody(httpx.SyncByteStream, httpx.AsyncByteStream):
    """Ends a transport's response at the call's deadline. Its timeout holds for each read alone."""

    def __init__(
        self, response: httpx.Response, request: httpx.Request, now: Callable[[], float]
    ) -> None:
        self._stream: Any = response.stream
        self._read: Any = self._stream if may_be_from_node(response) else httpx.ByteStream(b"")
        self._deadline = request.extensions["deadline"]
        self._now = now

    def __iter__(self) -> Iterator[bytes]:
        return map(self._in_time, self._read)

    async def __aiter__(self) -> AsyncIterator[bytes]:
        async for chunk in self._read:
            yield self._in_time(chunk)

    def close(self) -> None:
        self._stream.close()

    async def aclose(self) -> None:
        await self._stream.aclose()

    def _in_time(self, chunk: bytes) -> bytes:
        if self._now() > self._deadline:
            raise httpx.ReadTimeout("the response arrives too slowly")
        return chunk


def preferred(found: Sequence[tuple[socket.AddressFamily, Any, Any, Any, Any]]) -> list[str]:
    return list(dict.fromkeys(each[4][0] for each in found if each[0] == found[0][0]))


class Channel[T](Protocol):
    def put(self, item: T) -> None: ...

    async def get(self, seconds: float | None = None) -> T | None:
        """With `seconds`, it returns None after that time, or spuriously before."""


class Task(Protocol):
    def cancel(self) -> object: ...

    def done(self) -> bool: ...


Work = Callable[[], Coroutine[Any, Any, object]]
Outcome = tuple[object, BaseException | None]


class Call(Protocol):
    def cancel(self) -> None: ...

    async def outcome(self) -> Outcome:
        """What the call has returned, or what it has raised."""


# It ends at once what the client holds, and returns the requests that tell the cluster.
GiveBack = Callable[[], list[Coroutine[Any, Any, None]]]


class Runtime(ABC):
    closed = False
    life = 0
    """How often the client was opened again. A call ends with the life in which it began."""
    failure = ""
    """Why the latest attempt has failed, for a report that cannot await the end of its call."""
    worth_a_request: int
    """For fewer calls, a second request costs more than its overlap with the first gains."""
    woken_at_once: int
    """How many calls the response to a shared request wakes."""
    monotonic = staticmethod(time.monotonic)
    wall = staticmethod(time.time)
    # The shared generator may be seeded by the program, which relies on its sequence.
    random = staticmethod(SystemRandom().random)

    def __init__(self) -> None:
        self._holdings: dict[GiveBack, int] = {}
        self.recurring: dict[tuple[int, str], object] = {}
        """The jobs that this client runs, by process and by the topic of their checkpoints."""

    def hold(self, give_back: GiveBack) -> None:
        """The client holds something in the cluster, which it must give back if it closes."""
        self._holdings[give_back] = os.getpid()

    def let_go(self, give_back: GiveBack) -> bool:
        """Returns False if the client has closed, and so has given it back."""
        return self._holdings.pop(give_back, None) is not None

    async def give_back_all(self) -> None:
        """From now on, only clean-ups are sent. A forked child leaves its parent's holdings."""
        self.closed = True
        own = [each for each, pid in self._holdings.copy().items() if pid == os.getpid()]
        works = [work for each in own if self.let_go(each) for work in each()]
        ended: Channel[bool] = self.channel()

        async def run(work: Coroutine[Any, Any, None]) -> None:
            try:
                await work
            finally:
                ended.put(True)

        for _ in [self.spawn(run(work)) for work in works]:
            await ended.get()

    @abstractmethod
    async def addresses_of(self, host: str) -> list[str]:
        """Those of its preferred family. Empty if the program has given a transport."""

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

    def check_background(self, call: str) -> None:  # noqa: B027
        """Raises if a plain function, named `call`, cannot start work in the background here."""

    def own_publish(self) -> AbstractAsyncContextManager[None]:
        """Surrounds a publish that takes a connection for itself."""
        return nullcontext()

    def turn(self) -> AbstractAsyncContextManager[None]:
        """Surrounds the start of a handler."""
        return nullcontext()

    def count_reports(self, change: int) -> None:  # noqa: B027
        """Counts the acks and nacks that should get out before the next handler blocks."""

    @contextmanager
    def reporting(self) -> Iterator[None]:
        self.count_reports(1)
        try:
            yield
        finally:
            self.count_reports(-1)

    async def clean_up(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs the work to its end, even if the caller is cancelled meanwhile."""
        await work

    @abstractmethod
    def spawn(self, work: Coroutine[Any, Any, None]) -> Task: ...

    @abstractmethod
    def beside(self, work: Coroutine[Any, Any, None]) -> Task:
        """Runs a step of a call that may hang, in the caller's context. Closing awaits none."""

    def may_run_errands(self) -> bool:
        return True

    def errand(self, work: Coroutine[Any, Any, None], seconds: float) -> None:
        """Runs work that takes at most `seconds`, and for which no call waits."""
        self.beside(work)

    @abstractmethod
    def channel(self) -> Channel[Any]: ...
