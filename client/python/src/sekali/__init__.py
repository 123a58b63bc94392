"""The Python client of sekali: events, workers, locks and logs."""

from ._async import AsyncSekali
from ._errors import (
    AccessDenied,
    InvalidRequest,
    LeaseLost,
    Locked,
    OutcomeUnknown,
    PositionError,
    ResultError,
    SekaliError,
    ShardError,
    Unavailable,
)
from ._lease import Lease, Lock
from ._log_handler import LogHandler
from ._models import Event, Message, Published, StoredEvent
from ._sync import Sekali

__all__ = [
    "AccessDenied",
    "AsyncSekali",
    "Event",
    "InvalidRequest",
    "Lease",
    "LeaseLost",
    "Lock",
    "Locked",
    "LogHandler",
    "Message",
    "OutcomeUnknown",
    "PositionError",
    "Published",
    "ResultError",
    "Sekali",
    "SekaliError",
    "ShardError",
    "StoredEvent",
    "Unavailable",
]
