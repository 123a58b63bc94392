"""Jobs a second in one Python process: added with one call each, worked off, and followed.

    python tests/python/speed.py [--jobs 10000] [--only NAME,NAME] [--peers] [--against CLONE]

Each row has new servers, which sync every write. `--peers` needs redis-server, and the packages
bullmq, saq[redis], dramatiq[redis] and celery[redis]. `--against` compares single calls with the
client of another clone, in turns at the same node.
"""

import argparse
import asyncio
import os
import socket
import subprocess
import sys
import tempfile
import threading
import time
import uuid
from collections.abc import Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any

from support import PACKAGE, real_cluster, until

ROW_SECONDS_MAX = 90
TURNS = 5


@dataclass
class Case:
    at_once: int = 64
    share_of_jobs: float = 1
    text_bytes: int = 200
    nodes: int = 1


CASES = {
    "plain": Case(),
    "result": Case(),
    "dataclass": Case(),
    "pydantic": Case(),
    "20kB": Case(share_of_jobs=0.3, text_bytes=20_000),
    "1000": Case(at_once=1_000, share_of_jobs=3),
    "1": Case(at_once=1, share_of_jobs=0.1),
    "3nodes": Case(nodes=3),
}


@dataclass
class Mail:
    n: int
    to: str
    text: str


class Run:
    """One system in a process of its own, which prints its rates and ends with the last job."""

    def __init__(self, system: str, case: str, address: str, jobs: int) -> None:
        self.name, self.case, self.address = case, CASES[case], address
        self.jobs = round(jobs * self.case.share_of_jobs)
        self.topic = uuid.uuid4().hex
        self._ran: dict[int, float] = {}
        # SAQ runs a few jobs twice in some of its runs.
        self._may_repeat = system in PEERS
        threading.Thread(target=self._end, daemon=True).start()

    def fields(self, n: int) -> dict[str, Any]:
        return {"n": n, "to": f"user-{n}@example.com", "text": "x" * self.case.text_bytes}

    def ran(self, n: int) -> None:
        if n in self._ran and not self._may_repeat:
            os.write(2, b"a job has run twice\n")
            os._exit(1)
        self._ran.setdefault(n, time.perf_counter())

    @contextmanager
    def timed(self) -> Iterator[None]:
        start = time.perf_counter()
        yield
        self._print(time.perf_counter() - start)

    async def add_in_tasks(self, add: Callable[[int], Awaitable[object]]) -> None:
        numbers = iter(range(self.jobs))

        async def lane() -> None:
            for n in numbers:
                await add(n)

        with self.timed():
            await asyncio.gather(*(lane() for _ in range(self.case.at_once)))

    def add_in_threads(self, add: Callable[[int], object]) -> None:
        numbers = iter(range(self.jobs))
        with self.timed(), ThreadPoolExecutor(self.case.at_once) as pool:
            list(pool.map(lambda _: list(map(add, numbers)), range(self.case.at_once)))

    def _end(self) -> None:
        until(lambda: len(self._ran) >= self.jobs)
        self._print(max(self._ran.values()) - min(self._ran.values()))
        os._exit(0)

    def _print(self, seconds: float) -> None:
        os.write(1, b"rate %d\n" % (self.jobs / seconds))


def topic_of(run: Run, client: Any) -> tuple[Any, Callable[[int], Any], Callable[[Any], Any]]:
    """Returns the topic, the call that adds a job, and the handler."""
    import pydantic
    import sekali

    checked = pydantic.create_model("Checked", n=int, to=str, text=str)
    model = {"dataclass": Mail, "pydantic": checked}.get(run.name)
    topic = client.topic(run.topic, model)

    def handle(job: Any) -> Any:
        run.ran(n := job.payload.n if model else job.payload["n"])
        return sekali.Event("results", {"n": n}) if run.name == "result" else None

    return topic, lambda n: topic.publish(f"j-{n}", (model or dict)(**run.fields(n))), handle


async def on_asyncio(run: Run) -> None:
    import sekali

    topic, add, handle = topic_of(run, sekali.AsyncSekali(run.address))
    await run.add_in_tasks(add)
    with run.timed():
        events = topic.follow(after=0)
        for _ in range(run.jobs):
            await anext(events)

    async def handler(job: Any) -> Any:
        return handle(job)

    await topic.work(handler, group="g", concurrency=run.case.at_once)


def on_threads(run: Run) -> None:
    import sekali

    topic, add, handle = topic_of(run, sekali.Sekali(run.address))
    run.add_in_threads(add)
    with run.timed():
        events = topic.follow(after=0)
        for _ in range(run.jobs):
            next(events)
    topic.work(handle, group="g", concurrency=run.case.at_once)


async def on_bullmq(run: Run) -> None:
    import bullmq

    async def handle(job: Any, _: str) -> None:
        run.ran(job.data["n"])

    queue = bullmq.Queue("jobs", {"connection": run.address})
    await run.add_in_tasks(lambda n: queue.add("mail", run.fields(n), {"jobId": f"j-{n}"}))
    bullmq.Worker("jobs", handle, {"connection": run.address, "concurrency": run.case.at_once})
    await asyncio.Event().wait()


async def on_saq(run: Run) -> None:
    import saq

    async def mail(_: object, n: int, **__: object) -> None:
        run.ran(n)

    queue = saq.Queue.from_url(run.address, max_concurrent_ops=run.case.at_once)
    await run.add_in_tasks(lambda n: queue.enqueue("mail", key=f"j-{n}", **run.fields(n)))
    await saq.Worker(queue, [("mail", mail)], concurrency=run.case.at_once).start()


def on_dramatiq(run: Run) -> None:
    import dramatiq
    from dramatiq.brokers.redis import RedisBroker

    broker = RedisBroker(url=run.address)
    mail = dramatiq.actor(lambda job: run.ran(job["n"]), actor_name="mail", broker=broker)
    run.add_in_threads(lambda n: mail.send(run.fields(n)))
    dramatiq.Worker(broker, worker_threads=run.case.at_once).start()
    threading.Event().wait()


def on_celery(run: Run) -> None:
    import celery

    app, at_once = celery.Celery(broker=run.address), run.case.at_once
    # With a limit of prefetch, its pool of threads waits for a timer after each round.
    app.conf.update(task_acks_late=True, broker_pool_limit=at_once, worker_prefetch_multiplier=0)

    @app.task(name="mail")
    def mail(job: dict[str, Any]) -> None:
        run.ran(job["n"])

    run.add_in_threads(lambda n: mail.delay(run.fields(n)))
    app.worker_main(["--quiet", "worker", "-P", "threads", "-c", str(at_once), "--without-mingle"])


OURS = {"asyncio": on_asyncio, "threads": on_threads}
PEERS = {"Dramatiq": on_dramatiq, "SAQ": on_saq, "BullMQ": on_bullmq, "Celery": on_celery}


@contextmanager
def nodes(count: int) -> Iterator[str]:
    with tempfile.TemporaryDirectory() as folder, real_cluster(folder, count) as command:
        yield ",".join(command("heal"))


@contextmanager
def redis() -> Iterator[str]:
    with socket.create_server(("127.0.0.1", 0)) as spare:
        port = spare.getsockname()[1]
    command = f"redis-server --bind 127.0.0.1 --port {port} --appendonly yes --appendfsync always"
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen(command.split(), cwd=folder, stdout=subprocess.PIPE, text=True) as server,
    ):
        try:
            next(line for line in server.stdout if "Ready to accept" in line)
            yield f"redis://127.0.0.1:{port}"
        finally:
            server.terminate()


def rates(system: str, case: str, jobs: int, address: str, package: Path = PACKAGE) -> list[int]:
    """Of adding, of following if it can, and of working. Empty if it does not finish."""
    command = [sys.executable, __file__, "--jobs", str(jobs), "--run", system, case, address]
    env = os.environ | {"PYTHONPATH": str(package / "src")}
    try:
        printed = subprocess.check_output(command, env=env, text=True, timeout=ROW_SECONDS_MAX)
    except subprocess.SubprocessError:
        return []
    return [int(line[5:]) for line in printed.splitlines() if line.startswith("rate ")]


def row(*cells: object) -> None:
    print(
        "|",
        " | ".join(f"{each:,}" if type(each) is int else str(each) for each in cells),
        "|",
        flush=True,
    )


def compare(jobs: int, clone: Path) -> None:
    row("one call at a time", "adds", "before", "ratio", "works", "before", "ratio")
    for system in OURS:
        with nodes(1) as address:
            packages = PACKAGE, clone / "client/python"
            turns = [
                [rates(system, "1", jobs, address, one) for one in packages] for _ in range(TURNS)
            ]
        cells: list[object] = []
        for column in (0, -1):
            now, before = (median(turn[side][column] for turn in turns) for side in (0, 1))
            cells += now, before, f"{now / before:.2f}"
        row(system, *cells)


def main(options: argparse.Namespace) -> None:
    row("case", "client", "adds", "follows", "works")
    for case in filter(None, options.only.split(",")):
        for system in OURS:
            with nodes(CASES[case].nodes) as address:
                row(case, system, *rates(system, case, options.jobs, address) or ["unfinished"])
    if options.peers:
        row("peer", "adds", "works")
        for system in PEERS:
            with redis() as address:
                row(system, *rates(system, "plain", options.jobs, address) or ["unfinished"])
    if options.against:
        compare(options.jobs, options.against)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=10_000)
    parser.add_argument("--only", default=",".join(CASES))
    parser.add_argument("--peers", action="store_true")
    parser.add_argument("--against", type=Path)
    parser.add_argument("--run", nargs=3, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.run is None:
        main(options)
    elif started := (OURS | PEERS)[options.run[0]](Run(*options.run, options.jobs)):
        asyncio.run(started)
