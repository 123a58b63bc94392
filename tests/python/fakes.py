"""A runtime with virtual time and scripted nodes, and a transport that loses a response."""

import httpx
from sekali._on_threads import Ended, OnThreads, run
from sekali._router import Router
from sekali._settings import Settings

NODES = ["http://n1.invalid", "http://n2.invalid", "http://n3.invalid"]


def ok(body=None, **headers):
    named = {f"sekali-{name}": value for name, value in ({"position": "7"} | headers).items()}
    return httpx.Response(200, json=body or {}, headers=named)


def problem(status, code, headers=None, **facts):
    return httpx.Response(
        status,
        json={"code": code, "detail": "why", "retryable": status >= 429, **facts},
        headers=headers,
    )


class World(OnThreads):
    """Each request gets the next step of the script, and the last step repeats."""

    def __init__(self, *script, nodes=NODES, token=None):
        super().__init__(True, httpx.MockTransport(print))
        self.script = list(script)
        self.requests = []
        self.addresses = []
        self.lookups = []
        self.now = self.suspended = 0.0
        self.router = Router(self, Settings(nodes, token, 30, 3))
        self.cluster = self.router.shards[0]

    @property
    def hosts(self):
        return [request.url.host[:2] for request in self.requests]

    def monotonic(self):
        return self.now

    def wall(self):
        return self.now + self.suspended

    def random(self):
        return 0.5

    async def sleep(self, seconds):
        self.now += seconds

    async def addresses_of(self, host):
        self.lookups.append(host)
        return self.addresses

    def beside(self, work):
        run(work)
        return Ended()

    def errand(self, work, seconds):
        run(work)

    async def send(self, request):
        self.requests.append(request)
        step = self.script.pop(0) if len(self.script) > 1 else self.script[0]
        if isinstance(step, httpx.Response):
            return step
        if step is httpx.ReadTimeout:
            self.now += request.extensions["timeout"]["read"]
        raise step("scripted")


class LosesFirstResponse(httpx.HTTPTransport):
    def __init__(self, *paths):
        super().__init__()
        self.due = set(paths)

    def handle_request(self, request):
        response = super().handle_request(request)
        if request.url.path in self.due:
            self.due.remove(request.url.path)
            response.read()
            raise httpx.ReadError("lost")
        return response
