"""Runs a worker of each kind as a real process, behind a proxy that a test can break."""

import json
import os
import subprocess
import sys
import threading
from contextlib import ExitStack, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
from sekali import Event

from support import NODE, PACKAGE, PROGRAMS, ROOT, until

LIBRARIES = ["typescript", "threads", "asyncio"]
COMMANDS = ["sekali work", "sekali push"]

SHELL_ACTS = """
case $(cat) in
  *'return at the signal'*) trap 'exit 0' TERM; echo '["began"]'; sleep 600 & wait ;;
  *'throw at the signal'*) echo '["began"]'; sleep 600; true ;;
  *'tell the group'*) (printf '["group", %d]\\n' $(ps -o pgid= $$); exec sleep 600) ;;
esac"""


class Proxy(BaseHTTPRequestHandler):
    """It is also the endpoint of `sekali push`."""

    def do_POST(self):
        stage = self.server.stage
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        if self.path == "/hook":
            if b"at the signal" in body:
                print('["began"]', file=stage.output, flush=True)
                self.rfile.read()
            response = httpx.Response(200)
        elif (response := stage.fault) is None:
            headers = {"content-type": "application/json"}
            response = stage.http.request(self.command, self.path, content=body, headers=headers)
            if stage.holds_messages and b'"token"' in response.content:
                stage.holds_messages = False
                self.rfile.read()
        with suppress(OSError):
            self.send_response(response.status_code)
            for name, value in response.headers.items():
                if name.startswith(("sekali-", "content-type")) and name != "sekali-members":
                    self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.content.replace(stage.node.encode(), stage.url.encode()))

    do_GET = do_PUT = do_POST

    def log_message(self, *_):
        pass


class Stage(ExitStack):
    fault = None
    """What the proxy responds with, in place of the node."""
    holds_messages = False
    """The proxy never passes on the next response that has messages."""

    def __init__(self, kind, client, node, topic, directory):
        super().__init__()
        self.kind = kind
        self.client = client
        self.node = node
        self.topic = topic
        self.directory = directory
        self.output = self.enter_context((directory / "output").open("a"))
        self.http = self.enter_context(httpx.Client(base_url=node, timeout=60, trust_env=False))
        server = self.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        server.stage = self
        server.handle_error = lambda *_: None  # A long poll outlasts its test.
        self.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.callback(server.shutdown)

    def start(self, **options):
        env = os.environ | {"SEKALI_NODES": self.url, "PYTHONPATH": str(PACKAGE / "src")}
        pipes = {"stdout": self.output, "stderr": self.output}
        worker = self.enter_context(subprocess.Popen(self._command(options), env=env, **pipes))
        self.callback(worker.kill)
        return worker

    def publish(self, *acts, **payload):
        """Returns the ids."""
        events = [Event(self.topic, {"act": act, **payload}) for act in acts]
        return [result.event_id for result in self.client.publish_many(events)]

    def reaches(self, event_id, state):
        def found():
            states = self.client.queue.states(self.topic, event_id)
            return next((each for each in states if each.state == state), None)

        return until(found)

    @property
    def text(self):
        return (self.directory / "output").read_text()

    def said(self, word):
        lines = self.text.splitlines()
        return [json.loads(line)[1:] for line in lines if line.startswith(f'["{word}"')]

    def _command(self, options):
        given = json.dumps({"topic": self.topic} | options)
        if self.kind == "typescript":
            return [NODE, PROGRAMS / "actor.ts", given]
        if self.kind in LIBRARIES:
            return [sys.executable, PROGRAMS / "actor.py", given, self.kind]
        secret = self.directory / "secret"
        secret.write_text("whsec_" + "A" * 32)
        script = self.directory / "acts.sh"
        script.write_text(SHELL_ACTS)
        endpoint = ["--url", f"{self.url}/hook", "--secret-file", secret]
        words = {
            "sekali work": ["work", "--exec", f"exec sh {script}"],
            "sekali push": ["push", "--group", "default", *endpoint],
        }
        flags = [
            f"--{name.removesuffix('_seconds').replace('_', '-')}={value}".removesuffix("=True")
            for name, value in options.items()
        ]
        return [NODE, ROOT / "cluster/sekali.mjs", *words[self.kind], self.topic, *flags]
