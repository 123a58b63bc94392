"""Whole histories of calls, which the TypeScript client's tests read too."""

import json
import math

import httpx
import pytest
import sekali
from sekali._on_threads import run
from sekali._span import Span

from fakes import World, ok
from support import ROOT

TABLE = json.loads((ROOT / "tests/client/retry-histories.json").read_text())
ERRORS = {"timeout": httpx.ReadTimeout, "down": httpx.ConnectError, "reset": httpx.ReadError}


class Stage(World):
    """Responds as the steps say, and writes down in their form what the client does."""

    def __init__(self, history, steps):
        tokens = history.get("tokens")
        unused = iter(tokens or [])
        token = tokens and (lambda: next(unused, tokens[-1]))
        super().__init__(nodes=[f"http://{node}" for node in history["nodes"]], token=token)
        self.addresses = history.get("addresses", [])
        self.member_count = history.get("member_count")
        self.steps, self.seen, self.idle_since = steps, None, 0

    def call(self, route="POST /publish", deadline_ms=30_000, wait_ms=0, body_bytes=2, **_):
        body = None if route.startswith("GET") else b"x" * body_bytes
        span = Span(math.inf if deadline_ms is None else (deadline_ms - wait_ms) / 1_000)
        self.idle_since = self.now
        try:
            run(self.cluster.call(route, body, wait=wait_ms / 1_000, span=span))
        except sekali.SekaliError as error:
            return f"= {error.code}"
        return "= ok"

    async def send(self, request):
        if request.url.path == "/cluster":
            if self.member_count is None:
                return httpx.Response(403)
            members = [{"node_id": f"n{at}", "url": None} for at in range(self.member_count)]
            return ok({"members": members}, identity="x")
        end, seconds = "ok", request.extensions["timeout"]["read"]
        if self.seen is not None:
            step = "".join(self.steps[len(self.seen) :][:1]).split()
            end = step[3] if len(step) > 3 else "invalid"
            host = request.url.host
            # The system begins with the first address of a name.
            host = self.addresses[0] if self.addresses and host not in self.addresses else host
            pause = self.now - self.idle_since
            self.seen.append(f"{host} +{pause * 1_000:.0f} {seconds * 1_000:.0f} {end}")
        self.idle_since = self.now = self.now + (seconds if end == "timeout" else 0)
        if end in ERRORS:
            raise ERRORS[end]("scripted")
        response = TABLE["responses"][end]
        return httpx.Response(
            response["status"], json=response["body"], headers=response["headers"]
        )


@pytest.mark.parametrize("history", TABLE["histories"], ids=lambda history: history["name"])
def test_a_call_takes_the_steps_that_it_takes_in_typescript(history):
    lines = [line.partition(" *") for line in history["steps"]]
    steps = [step for step, _, times in lines for _ in range(int(times or 1))]
    stage = Stage(history, steps)

    stage.call()
    stage.seen = []
    for _ in range(sum(step.startswith("=") for step in steps)):
        stage.seen.append(stage.call(**history))

    assert stage.seen == steps
