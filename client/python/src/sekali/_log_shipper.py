"""The bounded buffer of a log handler, and the thread that empties it.

A record stays in the buffer until it is stored or counted as dropped. No I/O is done under the
lock, which is reentrant because a signal handler or a finalizer may log at any point.
"""

import logging
import math
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

from ._errors import InvalidRequest, SekaliError, meaning_of
from ._settings import ATTEMPT_SECONDS
from ._span import Span

LOG_BATCH_RECORDS_MAX = 1_000
LOG_BATCH_BYTES_MAX = 256 * 1024
FIRST_BATCH_BYTES = 16 * 1024
BATCH_SECONDS = ATTEMPT_SECONDS * 0.8
LINGER_SECONDS = 0.05
REPORT_SECONDS = 5.0
THREAD_NAME = "sekali-logs"

_is_sending = ContextVar("is_sending", default=False)

# A record about a request would cause the next request, whichever handlers it passes on its way.
for _name in ("connection", "http11", "http2", "proxy", "socks"):
    logging.getLogger(f"httpcore.{_name}").addFilter(lambda _: not _is_sending.get())


class Shipper:
    def __init__(
        self, send: Callable[[bytes, Span], None], disconnect: Callable[[], None], bytes_max: int
    ) -> None:
        self.exit_seconds: float | None = None  # Once the exit has begun, how long it may wait.
        self.dropped = 0
        # When a flush has timed out, unless the buffer has been empty since.
        self.stalled_at: float | None = None
        self._send = send
        self._disconnect = disconnect
        self._bytes_max = bytes_max
        self._changed = threading.Condition(threading.RLock())
        self._records: list[bytes] = []
        self._bytes = 0
        self._batch_bytes: float = FIRST_BATCH_BYTES
        self._removed = 0
        self._awaited = 0
        self._unreported = 0
        self._why_dropped = ""
        self._report_due = 0.0
        self._is_running = False
        self._is_closing = False

    def start(self) -> bool:
        """Returns False if no thread can start, as during the exit."""
        with self._changed:
            self._is_closing = False
            if not self._is_running:
                self._is_running = True
                try:
                    threading.Thread(target=self._run, name=THREAD_NAME, daemon=True).start()
                except RuntimeError:
                    self._is_running = False
            return self._is_running

    def add(self, record: bytes) -> None:
        with self._changed:
            if self._bytes + len(record) <= self._bytes_max:
                self._records.append(record)
                self._bytes += len(record)
                if len(self._records) in (1, LOG_BATCH_RECORDS_MAX):
                    self._changed.notify_all()
                return
        self.drop(1, "the buffer was full")

    def drop(self, count: int, why: str) -> None:
        with self._changed:
            self.dropped += count
            self._unreported += count
            self._why_dropped = why
        self._report_if_due()

    def flush(self, seconds: float) -> None:
        """Waits only for the present records. Without a thread, the caller sends them."""
        if _is_sending.get():
            return  # A signal handler or a finalizer has interrupted a request.
        deadline = time.monotonic() + seconds
        with self._changed:
            goal = self._awaited = self._removed + len(self._records)
            self._changed.notify_all()
            self._changed.wait_for(lambda: self._removed >= goal or not self._is_running, seconds)
        while self._removed < goal and (left := deadline - time.monotonic()) > 0:
            self._send_batch(left)
        with self._changed:
            if self._removed < goal:
                self.stalled_at = time.monotonic()

    def close(self) -> None:
        """Lets the thread end once the buffer is empty."""
        with self._changed:
            self._is_closing = True
            self._changed.notify_all()
        if not self._is_running:
            self._disconnect()

    def abandon(self, failure: str) -> None:
        with self._changed:
            count = len(self._records)
            self._remove(count)
        if count:
            why = "no node confirmed them before the exit"
            self.drop(count, f"{why} ({failure})" if failure else why)
        self._report()

    def _run(self) -> None:
        while True:
            with self._changed:
                if not self._records:
                    self._changed.wait_for(lambda: self._records or self._is_closing)
                    if self._awaited <= self._removed:
                        self._changed.wait(LINGER_SECONDS)
            if self._records:
                self._send_batch(math.inf)
                continue
            with _quietly():
                self._disconnect()
            with self._changed:
                if self._is_closing and not self._records:
                    self._is_running = False
                    return

    def _send_batch(self, seconds: float) -> None:
        """Two callers may send the same records, whose ids keep them from being stored twice."""
        with self._changed:
            batch = self._batch()
            goal = self._removed
        if batch:
            with _quietly():
                goal += self._deliver(batch, seconds)
        self._report()
        with self._changed:
            self._remove(max(0, goal - self._removed))

    def _batch(self) -> list[bytes]:
        records, size = self._records[:LOG_BATCH_RECORDS_MAX], 0
        for count, record in enumerate(records):
            size += len(record)
            if count and size > min(self._batch_bytes, LOG_BATCH_BYTES_MAX):
                return records[:count]
        return records

    def _deliver(self, batch: list[bytes], seconds: float) -> int:
        """Returns how many records are stored or dropped, and sets the size of the next batch."""
        size, start = sum(map(len, batch)), time.monotonic()
        may_shrink = size > FIRST_BATCH_BYTES and len(batch) > 1

        def should_shrink() -> bool:
            self._report_if_due()
            return may_shrink and time.monotonic() - start > BATCH_SECONDS

        try:
            span = Span(seconds, until=should_shrink, outlasts_refusals=True)
            self._send(b"[" + b",".join(batch) + b"]", span)
            # On a slow link, a batch that outlasts an attempt would be sent again for ever.
            growth = BATCH_SECONDS / max(time.monotonic() - start, BATCH_SECONDS / 4)
            self._batch_bytes = max(size * growth, FIRST_BATCH_BYTES)
        except Exception as error:
            # A request is refused as a whole. Halving saves all but the record to blame.
            self._batch_bytes = min(size / 2, FIRST_BATCH_BYTES)
            if isinstance(error, SekaliError) and meaning_of(error) != "wrong":
                return 0
            if isinstance(error, InvalidRequest) and len(batch) > 1:
                return 0
            self._batch_bytes = FIRST_BATCH_BYTES
            self.drop(len(batch), str(error))
        return len(batch)

    def _remove(self, count: int) -> None:
        size = sum(map(len, self._records[:count]))
        del self._records[:count]
        self._bytes -= size
        self._removed += count
        if not self._records:
            self.stalled_at = None
        self._changed.notify_all()

    def _report_if_due(self) -> None:
        if time.monotonic() >= self._report_due:
            self._report()

    def _report(self) -> None:
        with self._changed:
            count, self._unreported = self._unreported, 0
        if count:
            self._report_due = time.monotonic() + REPORT_SECONDS
            warn(f"dropped {count} log records; the last reason: {self._why_dropped}")


@contextmanager
def _quietly() -> Iterator[None]:
    token = _is_sending.set(True)
    try:
        yield
    finally:
        _is_sending.reset(token)


def warn(text: str) -> None:
    """Celery and others replace `sys.stderr` by a logger, which leads back to the handler."""
    with suppress(OSError, ValueError):  # A closed stderr must not end the thread.
        print(f"sekali: {text}", file=sys.__stderr__ or sys.stderr, flush=True)
