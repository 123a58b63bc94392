"""What a handler gets."""

import math
from contextvars import ContextVar
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Any, cast

from ._cluster import Cluster
from ._lease import Lease
from ._models import _Stored
from ._schema import dump
from ._wire import decode, encode


@dataclass(slots=True)
class Message[P = dict[str, Any]](_Stored[P]):
    """An event as a worker gets it. `key` is its idempotency key for other systems."""

    key: str
    deliveries: int
    lease: Lease = field(repr=False, compare=False)
    run_at: str | None = None
    replay: str | None = None
    """The name of the replay that delivers it again."""
    new_results: bool = False
    group: str = "default"

    @classmethod
    def of(cls, payload: Any, **fields: Any) -> Message[Any]:
        """Makes a message for a unit test. A dict passes through JSON, as a real one does."""
        names = fields.get("topic"), fields.get("event_id")
        key = sha256(encode([names, dump(payload)])).hexdigest()[:32]
        defaults: dict[str, Any] = {
            "topic": "test",
            "event_id": key,
            "position": 1,
            "source": "",
            "timestamp": "2000-01-01T00:00:00.000Z",
            "received_at": "2000-01-01T00:00:00.000Z",
            "key": key,
            "deliveries": 1,
            "lease": Lease(cast(Cluster, None), "a message of a test", 1, math.inf, lambda: 0),
        }
        if isinstance(payload, dict):
            payload = decode(encode(payload))
        return cls(payload=payload, **defaults | fields)


running_job: ContextVar[Message | None] = ContextVar("sekali_job", default=None)


def current_job() -> Message | None:
    """The message whose handler has called this code, with its payload as it is stored."""
    return running_job.get()


def message_of(delivered: dict[str, Any], group: str, lease: Lease) -> Message:
    return Message(
        delivered["topic"],
        delivered["id"],
        delivered["payload"],
        delivered["position"],
        delivered["source"],
        delivered["timestamp"],
        delivered["received_at"],
        delivered["key"],
        delivered["deliveries"],
        lease,
        delivered.get("run_at"),
        delivered.get("replay"),
        delivered.get("new_results", False),
        group,
    )
