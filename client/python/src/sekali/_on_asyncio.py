"""The runtime that suspends."""

import asyncio
import inspect
from collections import deque
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager, AbstractContextManager, aclosing
from functools import partial
from ssl import SSLContext
from typing import Any

import httpx

from ._django import own_connections
from ._http import Pool
from ._runtime import Call, Channel, Outcome, Runtime, Task, TimedBody, Work, preferred
from ._streams import AsyncStream

# When handlers have blocked the loop for so long, the next one waits for the acks in flight.
BURST_SECONDS = 0.05
# A request takes several turns, so one turn between two handlers would not do.
NETWORK_SECONDS = 0.002
ACKS_WAIT_SECONDS = 1
# A job's connections close behind any query that it has left running. Its ack waits only so long.
CLEANUP_WAIT_SECONDS = 0.5
# A publish that shares no request takes a connection, and
# a large gather() would exhaust the descriptors.
PUBLISHES_MAX = 32


class OnAsyncio(Runtime):
    worth_a_request = 16

    def __init__(
        self, verify: SSLContext | bool, transport: httpx.AsyncBaseTransport | None
    ) -> None:
        super().__init__()
        self._given = transport
        self._sender = transport or Pool(
            partial(AsyncStream.connect, httpx.create_ssl_context(verify=verify)), self.monotonic
        )
        self._begin()

    def open(self) -> None:
        """Nothing of an earlier event loop is kept."""
        if self.closed:
            self.life += 1
            self.closed = False
            self._begin()

    def _begin(self) -> None:
        self._publishes = asyncio.Semaphore(PUBLISHES_MAX)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._cleanups: set[asyncio.Task[None]] = set()
        self._steps: list[Task] = []
        self._turns = _Turns(self.monotonic)

    async def addresses_of(self, host: str) -> list[str]:
        if self._given:
            return []
        lookup = asyncio.get_running_loop().getaddrinfo(host, None)
        try:
            return preferred(await lookup)
        except OSError:
            return []

    async def send(self, request: httpx.Request) -> httpx.Response:
        self._loop = self._loop or asyncio.get_running_loop()
        if self._loop is not asyncio.get_running_loop():
            raise RuntimeError("an AsyncSekali serves one event loop; create one for each")
        if isinstance(self._sender, Pool):
            return await self._sender.send(request)
        async with aclosing(await self._sender.handle_async_request(request)) as response:
            response.stream = TimedBody(response, request, self.monotonic)
            await response.aread()
        return response

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def invoke(self, function: Callable[..., Any], *arguments: object) -> Any:
        value = function(*arguments)
        return await value if inspect.isawaitable(value) else value

    def isolated(self, work: Work) -> Call:
        return _Call(work)

    def check_background(self, call: str) -> None:
        try:
            asyncio.get_running_loop()
        except RuntimeError:
            raise RuntimeError(
                f"{call} of an AsyncSekali needs a running event loop; "
                "call it in your application's lifespan, or in another coroutine"
            ) from None

    def own_publish(self) -> AbstractAsyncContextManager[None]:
        return self._publishes

    def turn(self) -> AbstractAsyncContextManager[None]:
        return self._turns

    def reporting(self) -> AbstractContextManager[None]:
        return self._turns.reports

    async def clean_up(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._cleanups.add(task)
        task.add_done_callback(self._cleanups.discard)
        await asyncio.shield(task)

    async def close(self) -> None:
        async def disconnect(earlier: list[asyncio.Task[None]]) -> None:
            if earlier:
                await asyncio.wait(earlier)
            await self.give_back_all()
            for step in self._steps:
                step.cancel()
            if not isinstance(self._sender, Pool):
                return await self._sender.aclose()
            self._sender.close()
            await asyncio.sleep(0)  # The loop closes the sockets in its next turn.

        await self.clean_up(disconnect(list(self._cleanups)))

    def spawn(self, work: Coroutine[Any, Any, None]) -> Task:
        return asyncio.create_task(work)

    def beside(self, work: Coroutine[Any, Any, None]) -> Task:
        # A task that is cancelled before its first step could not clean up.
        task = _started(work)
        self._steps = [*(step for step in self._steps if not step.done()), task]
        return task

    def channel(self) -> Channel[Any]:
        return _Channel()


def _started(work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    """It runs at once. Not every loop and task factory takes this option in `create_task`."""
    return asyncio.Task(work, loop=asyncio.get_running_loop(), eager_start=True)


class _Reports:
    """Counts the acks and nacks that are not answered yet."""

    count = 0

    def __enter__(self) -> None:
        self.count += 1

    def __exit__(self, *_: object) -> None:
        self.count -= 1


class _Turns:
    """Starts one handler at a time. Within its turn, it runs up to its first suspension."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.reports = _Reports()
        self._now = now
        self._lock = asyncio.Lock()
        self._blocked_seconds = self._began = 0.0

    async def __aenter__(self) -> None:
        await self._lock.acquire()
        try:
            if self._blocked_seconds > BURST_SECONDS:
                await self._serve_network()
        except BaseException:
            self._lock.release()
            raise
        self._began = self._now()

    async def __aexit__(self, *_: object) -> None:
        self._blocked_seconds += self._now() - self._began
        self._lock.release()

    async def _serve_network(self) -> None:
        end = self._now() + min(self._blocked_seconds, ACKS_WAIT_SECONDS)
        await asyncio.sleep(NETWORK_SECONDS)
        while self.reports.count and self._now() <= end:
            await asyncio.sleep(NETWORK_SECONDS)
        self._blocked_seconds = 0


class _Call:
    def __init__(self, work: Work) -> None:
        self._outcome: Outcome | None = None
        self._ended: asyncio.Future[None] | None = None
        self._task = _started(self._run(work))

    def cancel(self) -> None:
        if self._outcome is None:
            self._task.cancel()

    async def outcome(self) -> Outcome:
        if self._outcome is None and not self._task.done():
            self._ended = asyncio.get_running_loop().create_future()
            self._task.add_done_callback(self._wake)
            try:
                await self._ended
            finally:
                self.cancel()
        if not self._task.done():
            await asyncio.wait([self._task], timeout=CLEANUP_WAIT_SECONDS)
        return self._outcome or (None, asyncio.CancelledError())

    async def _run(self, work: Work) -> None:
        async with own_connections():
            try:
                self._outcome = await work(), None
            except BaseException as error:
                self._outcome = None, error
            self._wake()

    def _wake(self, _: object = None) -> None:
        if self._ended is not None and not self._ended.done():
            self._ended.set_result(None)


class _Channel:
    """Each shared call has one, and with an asyncio.Queue it would take a quarter longer."""

    def __init__(self) -> None:
        self._items: deque[Any] = deque()
        self._readers: deque[asyncio.Future[None]] = deque()

    def put(self, item: Any) -> None:
        self._items.append(item)
        self._wake_reader()

    async def get(self, seconds: float | None = None) -> Any:
        while not self._items:
            loop = asyncio.get_running_loop()
            self._readers.append(woken := loop.create_future())
            # `asyncio.timeout` would win over an item that arrives in the same turn of the loop.
            timer = None if seconds is None else loop.call_later(seconds, self.put, None)
            try:
                await woken
            except asyncio.CancelledError:
                if self._items:
                    self._wake_reader()
                raise
            finally:
                if timer is not None:
                    timer.cancel()
        return self._items.popleft()

    def _wake_reader(self) -> None:
        while self._readers:
            if not (reader := self._readers.popleft()).done():
                return reader.set_result(None)
