"""The bounded buffer of a log handler, and the thread that empties it.

A record stays in the buffer until it is stored or counted as dropped. No I/O is done under the
lock, which is reentrant because a signal handler or a finalizer may log at any point.
"""

import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress

from ._errors import InvalidRequest, SekaliError
from ._settings import ATTEMPT_SECONDS

LOG_BATCH_RECORDS_MAX = 1_000
LOG_BATCH_BYTES_MAX = 256 * 1024
FIRST_BATCH_BYTES = 16 * 1024
BATCH_SECONDS = ATTEMPT_SECONDS * 0.8
LINGER_SECONDS = 0.05


class ShipperThread(threading.Thread):
    """Records from such a thread are ignored, or each request would cause another."""


class Shipper:
    def __init__(
        self, send: Callable[[bytes], None], disconnect: Callable[[], None], bytes_max: int
    ) -> None:
        self.dropped = 0
        self.is_stalled = False  # A flush has timed out, and the buffer has not been empty since.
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
        self._is_running = False
        self._is_closing = False

    def start(self) -> None:
        with self._changed:
            self._is_closing = False
            if not self._is_running:
                self._is_running = True
                try:
                    ShipperThread(target=self._run, name="sekali-logs", daemon=True).start()
                except RuntimeError:
                    self._is_running = False
                    raise

    def add(self, record: bytes) -> None:
        with self._changed:
            self.start()
            if self._bytes + len(record) > self._bytes_max:
                return self.drop(1, "the buffer was full")
            self._records.append(record)
            self._bytes += len(record)
            if len(self._records) in (1, LOG_BATCH_RECORDS_MAX):
                self._changed.notify_all()

    def drop(self, count: int, why: str) -> None:
        with self._changed:
            self.dropped += count
            self._unreported += count
            self._why_dropped = why

    def flush(self, seconds: float) -> None:
        """Waits only for the present records, so a busy program cannot prolong it."""
        with self._changed:
            goal = self._awaited = self._removed + len(self._records)
            self._changed.notify_all()
            if not self._changed.wait_for(lambda: self._removed >= goal, seconds):
                self.is_stalled = True

    def close(self) -> None:
        """Lets the thread end once the buffer is empty."""
        with self._changed:
            self._is_closing = True
            self._changed.notify_all()

    def abandon(self, failure: str) -> None:
        with self._changed:
            if self._records:
                why = "no node confirmed them before the exit"
                self.drop(len(self._records), f"{why} ({failure})" if failure else why)
                self._remove(len(self._records))
        self._report()

    def _run(self) -> None:
        while True:
            with self._changed:
                if not self._records:
                    self._changed.wait_for(lambda: self._records or self._is_closing)
                    if self._awaited <= self._removed:
                        self._changed.wait(LINGER_SECONDS)
                batch = self._batch()
                goal = self._removed
            if batch:
                goal += self._deliver(batch)
            else:
                self._disconnect()
            self._report()
            with self._changed:
                self._remove(max(0, goal - self._removed))  # `abandon` may have come between.
                if self._is_closing and not batch and not self._records:
                    self._is_running = False
                    return

    def _batch(self) -> list[bytes]:
        records, size = self._records[:LOG_BATCH_RECORDS_MAX], 0
        for count, record in enumerate(records):
            size += len(record)
            if count and size > min(self._batch_bytes, LOG_BATCH_BYTES_MAX):
                return records[:count]
        return records

    def _deliver(self, batch: list[bytes]) -> int:
        """Returns how many records are stored or dropped, and sets the size of the next batch."""
        size, start = sum(map(len, batch)), time.monotonic()
        try:
            self._send(b"[" + b",".join(batch) + b"]")
            # On a slow link, a batch that outlasts an attempt would be sent again for ever.
            growth = BATCH_SECONDS / max(time.monotonic() - start, BATCH_SECONDS / 4)
            self._batch_bytes = max(size * growth, FIRST_BATCH_BYTES)
        except Exception as error:
            # A request is refused as a whole. Halving saves all but the record to blame.
            self._batch_bytes = min(size / 2, FIRST_BATCH_BYTES)
            if isinstance(error, SekaliError) and error.retryable:
                warn(f"still trying to send log records: {error}")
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
        self.is_stalled &= bool(self._records)
        self._changed.notify_all()

    def _report(self) -> None:
        with self._changed:
            count, self._unreported = self._unreported, 0
        if count:
            warn(f"dropped {count} log records; the last reason: {self._why_dropped}")


def warn(text: str) -> None:
    with suppress(OSError, ValueError):  # A closed stderr must not end the thread.
        print(f"sekali: {text}", file=sys.stderr)
