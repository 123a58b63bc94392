"""The runtime that blocks: none of its coroutines ever suspends."""

import inspect
import os
import queue
import socket
import ssl
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import closing, suppress
from contextvars import Context, copy_context
from functools import partial, wraps
from ssl import SSLContext
from typing import Any, Concatenate, cast

import httpx

from ._django import close_connections, close_stale_connections, keep_caches
from ._http import Pool
from ._runtime import Call, Channel, Outcome, Runtime, Task, TimedBody, Work, preferred
from ._streams import BlockingStream

# The time by which each errand should have ended.
_errands: dict[_Task, float] = {}


def _finish_errands() -> None:
    """A thread that is caught in a fork may leave the child a lock that nobody releases."""
    for task, deadline in _errands.copy().items():
        task.join(deadline - time.monotonic())


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_finish_errands, after_in_child=_errands.clear)


def may_have_thread() -> bool:
    """A thread in uWSGI's master can deadlock the workers, which may also have threads disabled."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is None or not hasattr(uwsgi, "worker_id"):
        return True
    return bool(uwsgi.worker_id() and uwsgi.has_threads)


def run[T](work: Coroutine[Any, Any, T]) -> T:
    try:
        work.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a coroutine has awaited something other than its runtime")


def each_of[T](items: AsyncIterator[T]) -> Iterator[T]:
    async def following() -> list[T]:
        async for item in items:
            return [item]
        return []

    while found := run(following()):
        yield found[0]


def blocking[**P, T](
    method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]],
) -> Callable[Concatenate[Any, P], T]:
    """The method of a class that has its async twin in `_inner`."""

    @wraps(method)
    def call(self: Any, /, *arguments: P.args, **options: P.kwargs) -> T:
        return run(method(self._inner, *arguments, **options))

    return call


class OnThreads(Runtime):
    worth_a_request = 64  # Each step of a request competes with the handlers for the GIL.
    woken_at_once = 64  # Each thread that waits for the GIL asks for it again every 5 ms.

    def __init__(self, verify: SSLContext | bool, transport: httpx.BaseTransport | None) -> None:
        super().__init__()
        self._given = transport
        self._given_verify = verify
        self._verify = None if transport else httpx.create_ssl_context(verify=verify)
        # A child that used its parent's connections would read its parent's responses.
        self._by_process = {os.getpid(): transport or self._connect()}
        # Sockets import this codec at first use, and a fork amid an import can hang the child.
        "".encode("idna")

    def _connect(self) -> httpx.BaseTransport | Pool:
        if self._given:
            self._given.close()  # It cannot be copied, but this empties its pool.
            return self._given
        if not isinstance(self._verify, ssl.SSLContext):
            # gevent has patched `ssl` since, as in a worker of gunicorn with --preload.
            self._verify = httpx.create_ssl_context(verify=self._given_verify)
        return Pool(partial(BlockingStream.connect, self._verify), self.monotonic)

    def disconnect(self) -> None:
        if transport := self._by_process.pop(os.getpid(), None):
            transport.close()

    def open(self) -> None:
        if self.closed:
            self.life += 1
            self.closed = False

    def close(self) -> None:
        run(self.give_back_all())
        self.disconnect()

    async def addresses_of(self, host: str) -> list[str]:
        try:
            return [] if self._given else preferred(socket.getaddrinfo(host, None))
        except OSError:
            return []

    async def send(self, request: httpx.Request) -> httpx.Response:
        pid = os.getpid()
        transport = self._by_process.get(pid) or self._by_process.setdefault(pid, self._connect())
        if isinstance(transport, Pool):
            return await transport.send(request)
        with closing(transport.handle_request(request)) as response:
            response.stream = TimedBody(response, request, self.monotonic)
            response.read()
        return response

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def invoke(self, function: Callable[..., Any], *arguments: object) -> Any:
        value = function(*arguments)
        if inspect.iscoroutine(value):
            value.close()
            raise TypeError("an async function needs AsyncSekali")
        return value

    def isolated(self, work: Work) -> Call:
        return _Call(work)

    def spawn(self, work: Coroutine[Any, Any, None]) -> Task:
        return _Task(work)

    def beside(self, work: Coroutine[Any, Any, None]) -> Task:
        context = copy_context()
        try:
            return _Task(work, context)
        except RuntimeError:  # No thread starts while the program exits.
            run(work)
            return Ended()

    def may_run_errands(self) -> bool:
        return may_have_thread()

    def errand(self, work: Coroutine[Any, Any, None], seconds: float) -> None:
        for ended in [task for task in _errands.copy() if task.done()]:
            _errands.pop(ended, None)
        try:
            _errands[_Task(work, copy_context())] = time.monotonic() + seconds
        except RuntimeError:  # No thread starts while the program exits.
            work.close()

    def channel(self) -> Channel[Any]:
        return _Channel()


class Ended:
    def cancel(self) -> None:
        """Nothing is left to cancel."""

    def done(self) -> bool:
        return True


class _Task:
    def __init__(self, work: Coroutine[Any, Any, None], context: Context | None = None) -> None:
        def run_and_close() -> None:
            try:
                run(work) if context is None else context.run(run, work)
            finally:
                close_connections()

        self._thread = threading.Thread(target=run_and_close, name="sekali", daemon=True)
        self._thread.start()

    def cancel(self) -> None:
        """A thread cannot be interrupted, so it finishes its work."""

    def done(self) -> bool:
        return not self._thread.is_alive()

    def join(self, seconds: float) -> None:
        with suppress(RuntimeError):  # The thread itself forks.
            self._thread.join(seconds)


class _Call:
    def __init__(self, work: Work) -> None:
        self._work = work

    def cancel(self) -> None:
        """A thread cannot be interrupted, so it finishes its work."""

    async def outcome(self) -> Outcome:
        keep_caches()
        return copy_context().run(self._run)

    def _run(self) -> Outcome:
        close_stale_connections()
        try:
            return run(self._work()), None
        except BaseException as error:
            return None, error
        finally:
            close_stale_connections()


class _Channel:
    def __init__(self) -> None:
        self._items: queue.SimpleQueue[Any] = queue.SimpleQueue()

    def put(self, item: Any) -> None:
        self._items.put(item)

    async def get(self, seconds: float | None = None) -> Any:
        try:
            return self._items.get(timeout=seconds)
        except queue.Empty:
            return None
