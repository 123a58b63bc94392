"""A connection to a node, once for threads and once for asyncio."""

import asyncio
import socket
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from ssl import SSLContext, SSLError
from typing import Self, cast

import aiohappyeyeballs

from ._http import Origin

READ_BYTES = 64 * 1024
# So long one address of a name may take to connect before the next is tried beside it (RFC 8305).
NEXT_ADDRESS_SECONDS = 0.25


def _for_http(verify: SSLContext) -> SSLContext:
    """The program may also use its context for HTTP/2."""
    verify.set_alpn_protocols(["http/1.1"])
    return verify


class BlockingStream:
    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected

    @classmethod
    async def connect(cls, verify: SSLContext, origin: Origin, seconds: float) -> Self:
        connected = socket.create_connection((origin.host, origin.port), seconds)
        try:
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
            if origin.tls_name is None:
                return cls(connected)
            return cls(_for_http(verify).wrap_socket(connected, server_hostname=origin.tls_name))
        except BaseException:
            connected.close()
            raise

    async def write(self, data: bytes, seconds: float) -> None:
        self._limit(seconds)
        left = memoryview(data)
        try:
            while left:  # The timeout of `sendall` would hold for all of it.
                left = left[self._socket.send(left) :]
        except SSLError as cause:
            raise ConnectionError(cause) from cause

    async def read(self, seconds: float) -> bytes:
        self._limit(seconds)
        return self._socket.recv(READ_BYTES)

    def is_quiet(self) -> bool:
        return True

    def fileno(self) -> int:
        return self._socket.fileno()

    def interrupt(self) -> None:
        """OpenSSL would go on with a closed descriptor, which may by then be another file's."""

    def close(self) -> None:
        self._socket.close()

    def _limit(self, seconds: float) -> None:
        """Setting it gives up the GIL."""
        if self._socket.gettimeout() != seconds:
            self._socket.settimeout(seconds)


class AsyncStream(asyncio.Protocol):
    _transport: asyncio.Transport

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._received: deque[bytes] = deque()
        self._failure: Exception | None = None
        self._has_ended = False
        self._progress: asyncio.Future[bool] | None = None

    @classmethod
    async def connect(cls, verify: SSLContext, origin: Origin, seconds: float) -> Self:
        context = None if origin.tls_name is None else _for_http(verify)
        async with asyncio.timeout(seconds):
            # uvloop's `create_connection` tries only one address at a time.
            connected = await aiohappyeyeballs.start_connection(
                await _look_up(origin), happy_eyeballs_delay=NEXT_ADDRESS_SECONDS
            )
            _, stream = await asyncio.get_running_loop().create_connection(
                cls, sock=connected, ssl=context, server_hostname=origin.tls_name
            )
        return stream

    async def write(self, data: bytes, seconds: float) -> None:
        """The loop sends what is left while `read` waits."""
        if not self._transport.is_closing():
            self._transport.write(data)

    async def read(self, seconds: float) -> bytes:
        while not (self._received or self._has_ended):
            self._transport.resume_reading()
            self._progress = self._loop.create_future()
            # The loop reads its sockets before its timers, so a blocked loop causes no timeout.
            timer = self._loop.call_later(seconds, self._wake, False)
            try:
                if not await self._progress:
                    raise TimeoutError("timed out")
            finally:
                timer.cancel()
        if self._received:
            return self._received.popleft()
        if self._failure is not None:
            raise ConnectionError(self._failure)
        return b""

    def is_quiet(self) -> bool:
        is_over = self._has_ended or self._transport.is_closing()
        return not (is_over or self._received or self._transport.get_write_buffer_size())

    def fileno(self) -> int:
        return cast(int, self._transport.get_extra_info("socket").fileno())

    def interrupt(self) -> None:
        self.close()

    def close(self) -> None:
        if not self._loop.is_closed():
            self._end(ConnectionAbortedError("the client has closed the connection"))
            self._transport.abort()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        if self._received:  # Nobody reads, as on an idle connection.
            self._transport.pause_reading()
        self._received.append(data)
        self._wake(True)

    def resume_writing(self) -> None:
        """The time for the response begins when the request is out."""
        self._wake(True)

    def eof_received(self) -> None:
        self._end(None)

    def connection_lost(self, exc: Exception | None) -> None:
        self._end(exc)

    def _end(self, failure: Exception | None) -> None:
        if not self._has_ended:
            self._has_ended, self._failure = True, failure
        self._wake(True)

    def _wake(self, has_progress: bool) -> None:
        if self._progress is not None and not self._progress.done():
            self._progress.set_result(has_progress)


async def _look_up(origin: Origin) -> Sequence[aiohappyeyeballs.AddrInfoType]:
    """An IP address needs no thread of the loop's pool, which the program may have filled."""
    place, kind = (origin.host, origin.port), socket.SOCK_STREAM
    with suppress(socket.gaierror):
        return socket.getaddrinfo(*place, type=kind, flags=socket.AI_NUMERICHOST)
    return await asyncio.get_running_loop().getaddrinfo(*place, type=kind)
