"""Real nodes, real programs, and waiting for conditions."""

import json
import os
import re
import subprocess
import sys
import time
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).parents[2]
PACKAGE = ROOT / "client/python"
PROGRAMS = Path(__file__).parent / "programs"
NODE = "node"
MANUAL = (PACKAGE / "README.md").read_text()
PATIENCE_SECONDS = 120


def volume(small, full):
    return full if os.environ.get("TEST_VOLUME") == "full" else small


def until(condition):
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.02)
    return value


def example(name):
    return re.search(rf"```python {name}\n(.*?)```", MANUAL, re.DOTALL)[1]


@contextmanager
def python(nodes, *arguments, installed=None, **options):
    """Runs a program on the source, or with the interpreter `installed` on its own packages."""
    path = "" if installed else str(PACKAGE / "src")
    env = os.environ | {"SEKALI_NODES": ",".join(nodes), "PYTHONPATH": path}
    command = [installed or sys.executable, *arguments]
    with subprocess.Popen(command, env=env, text=True, **options) as process:
        try:
            yield process
        finally:
            process.kill()


@contextmanager
def real_cluster(directory, count, entry=None, **env):
    """Yields a function that sends a command to programs/cluster.ts."""
    options = json.dumps({"directory": str(directory), "count": count, "entry": entry, "env": env})
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([NODE, PROGRAMS / "cluster.ts", options], text=True, **pipes) as process:

        def command(name):
            print(name, file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        yield command
