"""Makes sure that an attempt which the client has given up takes no effect after a later request.

The cluster refuses every request with an older epoch (docs/reference/api.md).
"""

import os
import re
import secrets
import threading

# All other writes are idempotent.
FENCED = re.compile(
    r"(?!GET)\w+ /(locks/(acquire|release)|queue/(consume|ack|groups|redrive|discard|replay)"
    r"|forget|retention(/change)?)"
)


class Session:
    _text: str

    def __init__(self) -> None:
        self.begin_anew()

    @property
    def text(self) -> str:
        if self._pid != os.getpid():
            self.begin_anew()
        return self._text

    def abandon(self, sent: str) -> None:
        """A request with `sent` may still arrive."""
        with self._lock:
            if sent == self._text:
                name, _, epoch = sent.rpartition(".")
                self._text = f"{name}.{int(epoch) + 1}"

    def note_refusal(self, sent: str, generation: int) -> None:
        """If the present value is refused, the cluster has forgotten the session."""
        with self._lock:
            if sent == self._text:
                self._text = _new_text(generation)

    def begin_anew(self) -> None:
        self._lock = threading.RLock()
        self._text = _new_text(0)
        self._pid = os.getpid()


def _new_text(generation: int) -> str:
    return f"{secrets.token_urlsafe(12)}.{generation}.0"
