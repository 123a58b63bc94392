"""How long a call goes on, beside its own timeout, and who is told that it cannot."""

from collections.abc import Callable
from dataclasses import dataclass

from ._outages import Outages


class Tenure:
    """The time in which a client uses one cluster. What that cluster has granted ends with it."""

    has_ended = False


def _never() -> bool:
    return False


@dataclass(frozen=True)
class Span:
    timeout: float | None = None
    """Seconds for all attempts. By default, those of the client."""
    until: Callable[[], bool] = _never
    """Once it is true, the call ends when every node has failed."""
    is_cancelled: Callable[[], bool] = _never
    """Once it is true, no attempt begins."""
    outages: Outages | None = None
    """By default, those of the client."""
    tenure: Tenure | None = None
    """For a call that names a token, which means nothing in another cluster."""
    outlasts_refusals: bool = False
    """For what the client has promised to keep: a refusal of the client counts as an outage."""
    is_clean_up: bool = False
    """It gives back what the client holds, so it is sent even while the client closes."""


USUAL = Span()
