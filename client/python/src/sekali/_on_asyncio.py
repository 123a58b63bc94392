"""The runtime that suspends."""

import asyncio
import inspect
import math
import sys
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager, aclosing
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
# A wait on a channel may end early by this share of its time.
EARLY_SHARE = 0.01


class OnAsyncio(Runtime):
    worth_a_request = 16
    woken_at_once = sys.maxsize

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
        self._alarms = _Alarms()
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

    def count_reports(self, change: int) -> None:
        self._turns.reports += change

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
        return _Channel(self._alarms)


def _started(work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    """It runs at once. Not every loop and task factory takes this option in `create_task`."""
    return asyncio.Task(work, loop=asyncio.get_running_loop(), eager_start=True)


class _Turns:
    """Starts one handler at a time. Within its turn, it runs up to its first suspension."""

    def __init__(self, now: Callable[[], float]) -> None:
        self.reports = 0
        """The acks and nacks that are not answered yet."""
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
        while self.reports > 0 and self._now() <= end:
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


class _Alarm:
    def __init__(self, loop: asyncio.AbstractEventLoop, at: float) -> None:
        self.at = at
        self.channels: set[_Channel] = set()
        self._timer = loop.call_at(at, self._ring)

    def remove(self, channel: _Channel) -> None:
        self.channels.discard(channel)
        if not self.channels:
            self.at = -math.inf
            self._timer.cancel()

    def _ring(self) -> None:
        self.at = -math.inf
        for channel in self.channels:
            channel.put(None)


class _Alarms:
    """Waits that end at about the same time share a timer, which costs a fifth of a shared call."""

    _latest: _Alarm | None = None

    def add(self, channel: _Channel, seconds: float, loop: asyncio.AbstractEventLoop) -> _Alarm:
        at, alarm = loop.time() + seconds, self._latest
        if alarm is None or not at - EARLY_SHARE * seconds <= alarm.at <= at:
            alarm = self._latest = _Alarm(loop, at)
        alarm.channels.add(channel)
        return alarm


class _Channel:
    """Each shared call has one, and with an asyncio.Queue it would take a quarter longer."""

    def __init__(self, alarms: _Alarms) -> None:
        self._alarms = alarms
        self._items: list[Any] = []
        self._readers: list[asyncio.Future[None]] = []

    def put(self, item: Any) -> None:
        self._items.append(item)
        self._wake_reader()

    async def get(self, seconds: float | None = None) -> Any:
        while not self._items:
            loop = asyncio.get_running_loop()
            self._readers.append(woken := loop.create_future())
            # `asyncio.timeout` would win over an item that arrives in the same turn of the loop.
            alarm = None if seconds is None else self._alarms.add(self, seconds, loop)
            try:
                await woken
            except asyncio.CancelledError:
                if self._items:
                    self._wake_reader()
                raise
            finally:
                if alarm is not None:
                    alarm.remove(self)
        return self._items.pop(0)

    def _wake_reader(self) -> None:
        while self._readers:
            if not (reader := self._readers.pop(0)).done():
                return reader.set_result(None)
