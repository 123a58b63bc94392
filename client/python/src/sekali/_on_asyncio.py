"""The runtime that suspends."""

import asyncio
import inspect
from collections.abc import Callable, Coroutine
from contextlib import aclosing
from ssl import SSLContext
from typing import Any

import httpx

from ._runtime import POOL, Channel, Runtime, Task, TimedBody


class OnAsyncio(Runtime):
    def __init__(
        self, verify: SSLContext | bool, transport: httpx.AsyncBaseTransport | None
    ) -> None:
        self.transport = transport or httpx.AsyncHTTPTransport(verify=verify, limits=POOL)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._cleanups: set[asyncio.Task[None]] = set()

    async def send(self, request: httpx.Request) -> httpx.Response:
        self._loop = self._loop or asyncio.get_running_loop()
        if self._loop is not asyncio.get_running_loop():
            raise RuntimeError("an AsyncSekali serves one event loop; create one for each")
        async with aclosing(await self.transport.handle_async_request(request)) as response:
            response.stream = TimedBody(response.stream, request, self.monotonic)
            await response.aread()
        return response

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def invoke(self, function: Callable[..., Any], *arguments: object) -> Any:
        value = function(*arguments)
        return await value if inspect.isawaitable(value) else value

    async def clean_up(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._cleanups.add(task)
        task.add_done_callback(self._cleanups.discard)
        await asyncio.shield(task)

    async def close(self) -> None:
        async def disconnect(earlier: list[asyncio.Task[None]]) -> None:
            if earlier:
                await asyncio.wait(earlier)
            self.closed = True
            await self.transport.aclose()

        await self.clean_up(disconnect(list(self._cleanups)))

    def spawn(self, work: Coroutine[Any, Any, None]) -> Task:
        return _Task(work)

    def channel(self) -> Channel[Any]:
        return _Channel()


class _Task:
    def __init__(self, work: Coroutine[Any, Any, None]) -> None:
        self._task = asyncio.create_task(work)

    def cancel(self) -> None:
        self._task.cancel()

    async def join(self) -> None:
        await asyncio.wait([self._task])


class _Channel:
    def __init__(self) -> None:
        self._items: asyncio.Queue[Any] = asyncio.Queue()

    def put(self, item: Any) -> None:
        self._items.put_nowait(item)

    async def get(self, seconds: float | None = None) -> Any:
        if seconds is None:
            return await self._items.get()
        # Before Python 3.12, `wait_for` can swallow a cancellation.
        timer = asyncio.get_running_loop().call_later(seconds, self.put, None)
        try:
            return await self._items.get()
        finally:
            timer.cancel()
