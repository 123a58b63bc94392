"""The handler for `logging`, and its life across reconfiguration, forks and the exit."""

import atexit
import logging
import math
import multiprocessing.util
import os
import socket
import threading
import time
import weakref
from collections.abc import Callable
from datetime import UTC, datetime
from ssl import SSLContext

import httpx

from ._log_record import payload_of
from ._log_shipper import THREAD_NAME, Shipper, warn
from ._message import current_job
from ._models import Event
from ._on_threads import OnThreads, may_have_thread, run
from ._router import WILDCARDS, Router, levels
from ._settings import ATTEMPT_SECONDS, TIMEOUT_SECONDS, Nodes, Settings, in_range
from ._span import Span
from ._wire import NAME_LENGTH_MAX, encode, event_fields

BUFFER_BYTES = 16 * 1024 * 1024
FLUSH_SECONDS = 10.0
THREADLESS_RETRY_SECONDS = 60.0


class LogHandler(logging.Handler):
    """Stores each record as an event. A background thread sends them."""

    def __init__(
        self,
        nodes: Nodes | None = None,
        *,
        topic: str,
        level: int | str = logging.NOTSET,
        source: str | None = None,
        buffer_bytes: int = BUFFER_BYTES,
        flush_timeout: float = FLUSH_SECONDS,
        blocking: bool = False,
        token: str | Callable[[], str] | None = None,
        verify: SSLContext | bool = True,
        transport: httpx.BaseTransport | None = None,
    ) -> None:
        for name, text in (("topic", topic), ("source", "" if source is None else source)):
            if not isinstance(text, str) or len(text) > NAME_LENGTH_MAX:
                raise ValueError(f"{name} must be a str of at most {NAME_LENGTH_MAX} characters")
        if any(each in ("", *WILDCARDS) for each in levels(topic)):
            raise ValueError(f"the topic {topic!r} has an empty level or a wildcard")
        self._buffer_bytes = int(in_range("buffer_bytes", buffer_bytes, 1, math.inf, whole=True))
        self._flush_seconds = in_range("flush_timeout", flush_timeout, 0)
        settings = Settings(nodes, token, TIMEOUT_SECONDS, ATTEMPT_SECONDS, warn)
        self._runtime = OnThreads(verify, transport)
        self._router = Router(self._runtime, settings)
        self._topic = topic
        self._source = source
        self._host = socket.gethostname()
        self._is_blocking = blocking
        self._shippers: dict[int, Shipper] = {}
        super().__init__(level)
        _handlers.add(self)

    @property
    def dropped(self) -> int:
        """How many records this process has given up on."""
        return self._shipper.dropped

    def handle(self, record: logging.LogRecord) -> bool:
        # The base class would take the lock that `logging.shutdown` holds during a flush.
        passed = record.threadName != THREAD_NAME and self.filter(record)
        if passed:
            self.emit(passed if isinstance(passed, logging.LogRecord) else record)
        return bool(passed)

    def emit(self, record: logging.LogRecord) -> None:
        try:
            message = self.format(record) if self.formatter else record.getMessage()
            payload = payload_of(record, message, self._host)
            if job := current_job():
                named = {"job_id": job.event_id, "job_topic": job.topic, "job_group": job.group}
                payload |= {name: value for name, value in named.items() if name not in payload}
            created = datetime.fromtimestamp(record.created, UTC)
            event = Event(self._topic, payload, source=self._source, timestamp=created)
            self._shipper.add(encode(event_fields(event)))
        except Exception as error:
            self._shipper.drop(1, repr(error))
            self.handleError(record)
        else:
            self._ship()

    def flush(self) -> None:
        """Waits until the buffered records are stored, for at most `flush_timeout` seconds."""
        shipper = self._shipper
        if shipper.exit_seconds is not None:
            start = time.monotonic()
            shipper.flush(shipper.exit_seconds)
            shipper.exit_seconds -= time.monotonic() - start
            shipper.abandon(self._runtime.failure)
        elif not _is_configuring():
            shipper.flush(self._flush_seconds)

    def close(self) -> None:
        """Flushes, and ends the thread.

        A later record starts it again: `dictConfig`, which uvicorn and Django call, closes all
        handlers, even those that it leaves attached.
        """
        self.flush()
        self._shipper.close()
        super().close()

    @property
    def _shipper(self) -> Shipper:
        """A child leaves old records to its parent. uWSGI forks without Python's hooks."""
        pid = os.getpid()
        return self._shippers.get(pid) or self._shippers.setdefault(
            pid, Shipper(self._send, self._runtime.disconnect, self._buffer_bytes)
        )

    def _ship(self) -> None:
        """Waits for the cluster only where the record might not be sent later."""
        shipper = self._shipper
        if shipper.exit_seconds is not None:
            return self.flush()
        stalled_at = shipper.stalled_at
        if may_have_thread() and shipper.start():
            waits = stalled_at is None and (self._is_blocking or _ends_without_hooks())
        else:
            waits = stalled_at is None or time.monotonic() - stalled_at > THREADLESS_RETRY_SECONDS
        if waits:
            self.flush()
            if shipper.stalled_at is not None:
                warn("log records are not stored yet, and are lost if this process ends first")

    def _send(self, body: bytes, span: Span) -> None:
        cluster = run(self._router.cluster_of(self._topic, span))
        run(cluster.call("POST /publish", body, span=span))


_handlers: weakref.WeakSet[LogHandler] = weakref.WeakSet()


def _is_configuring() -> bool:
    """`dictConfig` flushes under the lock of `logging`, which the sending thread needs, too."""
    is_owned = getattr(getattr(logging, "_lock", None), "_is_owned", None)
    return bool(is_owned and is_owned())


def _ends_without_hooks() -> bool:
    """RQ and Celery end their children with `os._exit`, and `with Pool()` kills its workers."""
    if "RQ_JOB_ID" in os.environ:
        return True
    process = multiprocessing.current_process()
    # A program may rename its workers, and a spawned one has no target while it imports.
    module = getattr(getattr(process, "_target", None), "__module__", None)
    return module == "multiprocessing.pool" or "PoolWorker-" in process.name


def _at_exit() -> None:
    start = time.monotonic()
    for handler in list(_handlers):
        if handler._shipper.exit_seconds is None:
            handler._shipper.exit_seconds = handler._flush_seconds - (time.monotonic() - start)
        handler.flush()


def _hook_multiprocessing(_: object) -> None:
    """Its children skip `atexit`, and forget the finalizers that they inherit."""
    if multiprocessing.parent_process() is not None:
        # Finalizers run before the child has joined its threads, which may still log.
        multiprocessing.util.Finalize(None, vars(threading)["_shutdown"], exitpriority=-99)
        multiprocessing.util.Finalize(None, _at_exit, exitpriority=-100)


atexit.register(_at_exit)
_hook_multiprocessing(None)
multiprocessing.util.register_after_fork(LogHandler, _hook_multiprocessing)
