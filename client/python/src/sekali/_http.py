"""HTTP/1.1 with h11 on the sockets of a runtime, unless the program has given a transport.

The transports of httpx take several times the CPU time. They also give way to all other tasks or
threads several times before they write, and meanwhile the nodes have nothing to do.

A request never waits for a connection, so no renewal queues behind long polls. There is no lock,
because a signal handler may interrupt a request to make another.
"""

import selectors
import time
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from typing import NamedTuple, Protocol

import h11
import httpx

# After so long, a proxy or a firewall may have dropped a connection in silence.
IDLE_SECONDS_MAX = 5
# A connection that has served so recently is not checked, which takes four system calls.
FRESH_SECONDS = 0.01
HEAD_BYTES_MAX = 100 * 1024


class Origin(NamedTuple):
    host: str
    port: int
    tls_name: str | None


class Stream(Protocol):
    """Raises OSError, which is a TimeoutError after `seconds` without progress."""

    async def write(self, data: bytes, seconds: float) -> None: ...

    async def read(self, seconds: float) -> bytes:
        """Empty at the end."""

    def is_quiet(self) -> bool:
        """False if it is known to have ended, or to have unread bytes."""

    def fileno(self) -> int: ...

    def interrupt(self) -> None:
        """Ends a request of another thread or task, if that is safe. The request then closes it."""

    def close(self) -> None: ...


def may_be_from_node(response: httpx.Response) -> bool:
    """The body of a proxy's own response stays unread, which closes the connection.

    Behind a TCP balancer, only a new one reaches another node. A node does not name itself to a
    client that it refuses.
    """
    own = "application/json" if response.status_code == 200 else "application/problem+json"
    return "sekali-node" in response.headers or own in response.headers.get("content-type", "")


class Pool:
    def __init__(
        self, connect: Callable[[Origin, float], Awaitable[Stream]], now: Callable[[], float]
    ) -> None:
        self._connect = connect
        self._now = now
        self._open: set[_Connection] = set()
        # The one that has been idle for longest comes first.
        self._idle: dict[Origin, deque[_Connection]] = {}

    async def send(self, request: httpx.Request) -> httpx.Response:
        """Raises the errors of httpx, as a transport would."""
        origin, seconds = _origin_of(request), request.extensions["timeout"]["read"]
        connection = self._take_idle(origin) or await self._open_one(origin, seconds)
        is_reusable = False
        try:
            response = await connection.exchange(request, seconds, self._now)
            is_reusable = connection.rest()
            return response
        except TimeoutError as cause:
            raise httpx.ReadTimeout(str(cause)) from cause
        except OSError as cause:
            raise httpx.ReadError(str(cause)) from cause
        except h11.RemoteProtocolError as cause:
            raise httpx.RemoteProtocolError(str(cause)) from cause
        finally:
            if is_reusable and connection in self._open:
                self._idle.setdefault(origin, deque()).append(connection)
            else:
                self._close(connection)

    def close(self) -> None:
        idle, self._idle = self._idle, {}
        opened, self._open = self._open, set()
        for each in idle.copy().values():
            with suppress(IndexError):
                while True:
                    each.pop().stream.close()
        for connection in opened.copy():
            connection.stream.interrupt()

    def _take_idle(self, origin: Origin) -> _Connection | None:
        expired = time.monotonic() - IDLE_SECONDS_MAX
        with suppress(IndexError):  # Another thread has taken the last one.
            for each in self._idle.copy().values():
                while each and each[0].idle_since < expired:
                    self._close(each.popleft())
            while idle := self._idle.get(origin):
                if (connection := idle.pop()).is_usable():
                    return connection
                self._close(connection)
        return None

    async def _open_one(self, origin: Origin, seconds: float) -> _Connection:
        try:
            connection = _Connection(await self._connect(origin, seconds))
        except TimeoutError as cause:
            raise httpx.ConnectTimeout(str(cause)) from cause
        except OSError as cause:
            raise httpx.ConnectError(str(cause)) from cause
        self._open.add(connection)
        return connection

    def _close(self, connection: _Connection) -> None:
        self._open.discard(connection)
        connection.stream.close()


def _origin_of(request: httpx.Request) -> Origin:
    url, host = request.url, request.url.raw_host.decode()
    if url.scheme == "https":
        return Origin(host, url.port or 443, request.extensions.get("sni_hostname", host))
    return Origin(host, url.port or 80, None)


class _Connection:
    idle_since = 0.0

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self._http = h11.Connection(h11.CLIENT, HEAD_BYTES_MAX)
        self._is_sent = False

    def is_usable(self) -> bool:
        """A request to a node that has hung up would have an unknown outcome."""
        if not self.stream.is_quiet():
            return False
        if time.monotonic() - self.idle_since < FRESH_SECONDS:
            return True
        with suppress(OSError, ValueError), selectors.DefaultSelector() as selector:
            selector.register(self.stream.fileno(), selectors.EVENT_READ)
            return not selector.select(0)
        return False

    async def exchange(
        self, request: httpx.Request, seconds: float, now: Callable[[], float]
    ) -> httpx.Response:
        send, target, headers = self._http.send, request.url.raw_path, request.headers.raw
        data = send(h11.Request(method=request.method, target=target, headers=headers))
        data += send(h11.Data(request.content)) + send(h11.EndOfMessage())
        try:
            await self.stream.write(data, seconds)
            self._is_sent = True
        except ConnectionError:  # A node may refuse a body before its end, and say why.
            self._is_sent = False
        deadline, parts = request.extensions["deadline"], list[bytes]()
        response: httpx.Response | None = None
        while True:
            event = self._http.next_event()
            if event is h11.NEED_DATA:
                self._http.receive_data(await self._read(seconds, response is None))
                if now() > deadline:
                    raise TimeoutError("the response arrives too slowly")
            elif type(event) is h11.Data:
                parts.append(event.data)
            elif type(event) is h11.Response:
                response = httpx.Response(
                    event.status_code, headers=event.headers.raw_items(), stream=_Body(parts)
                )
                if not may_be_from_node(response):
                    break
            elif response is not None:
                break
        response.read()
        return response

    def rest(self) -> bool:
        """Returns False if it cannot serve another request."""
        http = self._http
        is_done = self._is_sent and http.our_state is http.their_state is h11.DONE
        if not is_done or any(http.trailing_data):
            return False
        http.start_next_cycle()
        self.idle_since = time.monotonic()
        return True

    async def _read(self, seconds: float, awaits_head: bool) -> bytes:
        if not (data := await self.stream.read(seconds)) and awaits_head:
            raise ConnectionError("the connection has ended without a response")
        return data


class _Body(httpx.SyncByteStream):
    def __init__(self, parts: list[bytes]) -> None:
        self._parts = parts

    def __iter__(self) -> Iterator[bytes]:
        yield b"".join(self._parts)
