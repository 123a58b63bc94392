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
from datetime import datetime, timezone
from ssl import SSLContext

import httpx

from ._log_record import payload_of
from ._log_shipper import Shipper, ShipperThread, warn
from ._models import Event
from ._on_threads import OnThreads, run
from ._router import WILDCARDS, Router, levels
from ._settings import ATTEMPT_SECONDS, TIMEOUT_SECONDS, Nodes, Settings, in_range
from ._wire import NAME_LENGTH_MAX, encode, event_fields

BUFFER_BYTES = 16 * 1024 * 1024
FLUSH_SECONDS = 10.0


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
        token: str | None = None,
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
        settings = Settings(nodes, token, TIMEOUT_SECONDS, ATTEMPT_SECONDS)
        self._runtime = OnThreads(verify, transport)
        self._router = Router(self._runtime, settings)
        self._topic = topic
        self._source = source
        self._host = socket.gethostname()
        self._reset()
        super().__init__(level)
        self._shipper.start()  # The first record may come at the exit, when no thread can start.
        _handlers.add(self)

    @property
    def dropped(self) -> int:
        """How many records this process has given up on."""
        return self._shipper.dropped

    def handle(self, record: logging.LogRecord) -> bool:
        # The base class would take the lock that `logging.shutdown` holds during a flush.
        passed = not isinstance(threading.current_thread(), ShipperThread) and self.filter(record)
        if passed:
            self.emit(passed if isinstance(passed, logging.LogRecord) else record)
        return bool(passed)

    def emit(self, record: logging.LogRecord) -> None:
        try:
            message = self.format(record) if self.formatter else record.getMessage()
            payload = payload_of(record, message, self._host)
            created = datetime.fromtimestamp(record.created, timezone.utc)
            event = Event(self._topic, payload, source=self._source, timestamp=created)
            self._shipper.add(encode(event_fields(event)))
            if _is_pool_worker() and not self._shipper.is_stalled and not _is_within_handler():
                self.flush()
                if self._shipper.is_stalled:
                    warn("log records are not stored yet, and are lost if the pool ends first")
        except Exception as error:
            self._shipper.drop(1, repr(error))
            self.handleError(record)

    def flush(self) -> None:
        """Waits until the buffered records are stored, for at most `flush_timeout` seconds."""
        if self._exit_deadline is not None:
            self._shipper.flush(self._exit_deadline - time.monotonic())
            self._shipper.abandon(self._runtime.failure)
        elif not _is_configuring():
            self._shipper.flush(self._flush_seconds)

    def close(self) -> None:
        """Flushes, and ends the thread.

        A later record starts it again: `dictConfig`, which uvicorn and Django call, closes all
        handlers, even those that it leaves attached.
        """
        self.flush()
        self._shipper.close()
        super().close()

    def _send(self, body: bytes) -> None:
        cluster = run(self._router.cluster_of(self._topic))
        run(cluster.call("POST /publish", body))

    def _reset(self) -> None:
        self._shipper = Shipper(self._send, self._runtime.disconnect, self._buffer_bytes)
        self._exit_deadline: float | None = None


_handlers: weakref.WeakSet[LogHandler] = weakref.WeakSet()


def _is_configuring() -> bool:
    """`dictConfig` flushes under the lock of `logging`, which the sending thread needs, too."""
    return _holds(getattr(logging, "_lock", None))


def _is_within_handler() -> bool:
    """A `MemoryHandler` passes records on under its lock, which httpcore needs to log."""
    return any(_holds(getattr(each(), "lock", None)) for each in vars(logging)["_handlerList"][:])


def _holds(lock: object) -> bool:
    is_owned = getattr(lock, "_is_owned", None)
    return bool(is_owned and is_owned())


def _is_pool_worker() -> bool:
    """The end of `with Pool()` kills its workers, and no hook of theirs runs before."""
    process = multiprocessing.current_process()
    # A program may rename its workers, and a spawned one has no target while it imports.
    module = getattr(getattr(process, "_target", None), "__module__", None)
    return module == "multiprocessing.pool" or "PoolWorker-" in process.name


def _after_fork() -> None:
    """The child lacks the thread, may have a held lock, and leaves old records to its parent."""
    for handler in _handlers:
        handler._reset()


def _at_exit() -> None:
    now = time.monotonic()
    for handler in list(_handlers):
        handler._exit_deadline = handler._exit_deadline or now + handler._flush_seconds
        handler.flush()
        # Later hooks rely on `logging.shutdown`, from whose list `dictConfig` removes handlers.
        vars(logging)["_addHandlerRef"](handler)


def _hook_multiprocessing(_: object) -> None:
    """Its children skip `atexit`, and forget the finalizers that they inherit."""
    if multiprocessing.parent_process() is not None:
        # Finalizers run before the child has joined its threads, which may still log.
        multiprocessing.util.Finalize(None, vars(threading)["_shutdown"], exitpriority=-99)
        multiprocessing.util.Finalize(None, _at_exit, exitpriority=-100)


atexit.register(_at_exit)
_hook_multiprocessing(None)
multiprocessing.util.register_after_fork(LogHandler, _hook_multiprocessing)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
