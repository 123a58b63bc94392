"""The client's own connections, to a server whose bytes the test gives."""

import asyncio
import socket
import ssl
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import httpx
import pytest
from sekali import _http
from sekali._on_asyncio import OnAsyncio
from sekali._on_threads import OnThreads

from support import PATIENCE_SECONDS

HEAD = b"HTTP/1.1 200 OK\r\nsekali-node: n1\r\n"
WHOLE = HEAD + b"content-length: 2\r\n\r\n{}"


class Link(ExitStack):
    """`send` blocks, and the event loop runs only meanwhile."""

    def __init__(self, flavour, verify=False):
        super().__init__()
        self.runner = self.enter_context(asyncio.Runner())
        self.listener = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(PATIENCE_SECONDS)
        self.port = self.listener.getsockname()[1]
        self.serve = self.enter_context(ThreadPoolExecutor(1)).submit
        if flavour == "asyncio":
            self.runtime = OnAsyncio(verify, None)
            self.callback(lambda: self.runner.run(self.runtime.close()))
        else:
            self.runtime = OnThreads(verify, None)
            self.callback(self.runtime.close)

    def request(self, body=b"[]", seconds=PATIENCE_SECONDS, scheme="http", **extensions):
        timeout, deadline = httpx.Timeout(seconds).as_dict(), time.monotonic() + PATIENCE_SECONDS
        extensions = {"timeout": timeout, "deadline": deadline} | extensions
        url = f"{scheme}://127.0.0.1:{self.port}/publish"
        return httpx.Request("POST", url, content=body, extensions=extensions)

    def send(self, **options):
        return self.runner.run(self.runtime.send(self.request(**options)))

    def answer(self, response, connection=None, is_last=False, tls=None):
        """Returns the future of the connection, which is a new one unless it is given."""

        def serve():
            own = connection or self.enter_context(self.listener.accept()[0])
            own.settimeout(PATIENCE_SECONDS)
            own = self.enter_context(tls.wrap_socket(own, server_side=True)) if tls else own
            assert own.recv(1_000).startswith(b"POST /publish HTTP/1.1\r\n")
            own.sendall(response)
            if is_last:
                own.close()
            return own

        return self.serve(serve)

    def is_closed(self, connection):
        self.runner.run(asyncio.sleep(0))
        with suppress(ConnectionResetError):
            return connection.recv(1) == b""
        return True


@pytest.fixture(params=["threads", "asyncio"])
def flavour(request):
    return request.param


@pytest.fixture
def link(flavour):
    with Link(flavour) as link:
        yield link


@pytest.mark.parametrize(
    "response",
    [
        WHOLE,
        HEAD + b"transfer-encoding: chunked\r\n\r\n1\r\n{\r\n1\r\n}\r\n0\r\n\r\n",
        b"HTTP/1.1 103 Early Hints\r\n\r\n" + WHOLE,
    ],
)
def test_a_connection_serves_the_next_request(link, response, monkeypatch):
    monkeypatch.setattr(_http, "FRESH_SECONDS", 0)
    monkeypatch.setattr(_http, "IDLE_SECONDS_MAX", PATIENCE_SECONDS)
    first = link.answer(response)
    assert link.send().content == b"{}"

    link.answer(WHOLE, first.result())
    assert link.send().content == b"{}"


def test_a_long_body_may_end_with_its_connection(link):
    link.answer(HEAD + b"\r\n" + b"x" * 5_000_000, is_last=True)

    assert len(link.send().content) == 5_000_000


@pytest.mark.parametrize(
    ("response", "content"),
    [
        (b"HTTP/1.1 502 Bad Gateway\r\ncontent-length: 9\r\n\r\nnever", b""),
        (HEAD + b"connection: close\r\ncontent-length: 2\r\n\r\n{}", b"{}"),
        (WHOLE + WHOLE, b"{}"),
    ],
)
def test_a_connection_is_closed_after_a_proxy_a_farewell_or_a_surplus(link, response, content):
    served = link.answer(response)

    assert link.send().content == content
    assert link.is_closed(served.result())


@pytest.mark.parametrize("has_hung_up", [True, False])
def test_no_request_takes_a_connection_that_has_ended_or_expired(link, has_hung_up, monkeypatch):
    monkeypatch.setattr(_http, "FRESH_SECONDS" if has_hung_up else "IDLE_SECONDS_MAX", 0)
    first = link.answer(WHOLE)
    link.send()
    if has_hung_up:
        first.result().shutdown(socket.SHUT_WR)

    link.answer(WHOLE)
    assert link.send().content == b"{}"
    assert link.is_closed(first.result())


@pytest.mark.parametrize(
    ("response", "error"),
    [
        (b"", httpx.ReadError),
        (WHOLE[:20], httpx.ReadError),
        (WHOLE[:-1], httpx.RemoteProtocolError),
        (b"SSH-2.0\r\n\r\n", httpx.RemoteProtocolError),
    ],
)
def test_a_broken_response_is_an_error_of_httpx(link, response, error):
    link.answer(response, is_last=True)

    with pytest.raises(error):
        link.send()


def test_a_refused_connection_says_that_nothing_was_sent(link):
    with socket.socket() as deaf, pytest.raises(httpx.ConnectError):
        deaf.bind(("127.0.0.1", 0))
        link.port = deaf.getsockname()[1]
        link.send()


def test_silence_and_the_deadline_end_a_request_and_its_connection(link):
    silent = link.answer(WHOLE[:-1])
    with pytest.raises(httpx.ReadTimeout):
        link.send(seconds=0.5)
    assert link.is_closed(silent.result())

    late = link.answer(WHOLE[:-1])
    with pytest.raises(httpx.ReadTimeout, match="too slowly"):
        link.send(deadline=0)
    assert link.is_closed(late.result())


def test_a_cancelled_request_closes_its_connection():
    async def cancel(served):
        sending = asyncio.create_task(link.runtime.send(link.request()))
        await asyncio.wrap_future(served)
        sending.cancel()
        await asyncio.wait([sending])

    with Link("asyncio") as link:
        link.runner.run(cancel(served := link.answer(b"")))

        assert link.is_closed(served.result())


def test_close_leaves_the_descriptor_of_another_thread_to_its_request():
    with Link("threads") as link, ThreadPoolExecutor(1) as pool:
        connection = link.answer(HEAD)
        response = pool.submit(link.send)
        connection.result()

        link.runtime.close()
        connection.result().sendall(WHOLE.removeprefix(HEAD))

        assert response.result().content == b"{}"
        assert link.is_closed(connection.result())


def test_a_refusal_before_the_end_of_a_body_is_read():
    refusal = WHOLE.replace(b"200 OK", b"413 Content Too Large")
    with Link("threads") as link:
        link.answer(refusal, is_last=True)
        assert link.send(body=b"x" * 20_000_000).status_code == 413

    with Link("asyncio") as link:
        link.answer(refusal)
        assert link.send(body=b"x" * 20_000_000).status_code == 413


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    file = tmp_path_factory.mktemp("tls") / "n1.pem"
    command = "openssl req -x509 -newkey ed25519 -noenc -subj /CN=n1 -addext subjectAltName=DNS:n1"
    subprocess.run([*command.split(), "-keyout", file, "-out", file], check=True)
    return file


def test_tls_checks_the_name_of_the_node_and_not_its_address(flavour, certificate):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate)

    with Link(flavour, ssl.create_default_context(cafile=certificate)) as link:
        link.answer(WHOLE, tls=tls)
        assert link.send(scheme="https", sni_hostname="n1").content == b"{}"

        for other in ({}, {"sni_hostname": "n2"}):
            link.answer(WHOLE, tls=tls)
            with pytest.raises(httpx.ConnectError, match="CERTIFICATE_VERIFY_FAILED"):
                link.send(scheme="https", **other)
