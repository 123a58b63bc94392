"""The exceptions, and which response becomes which."""

import logging
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, Literal

from ._models import Event, Published


class _Log(logging.LoggerAdapter):  # type: ignore[type-arg]
    """A filter of the program's logging may raise, which must end no worker and no renewal."""

    def log(self, level: int, msg: object, *args: object, **options: Any) -> None:
        with suppress(Exception):
            self.logger.log(level, msg, *args, stacklevel=2, **options)


log = _Log(logging.getLogger("sekali"))


class SekaliError(Exception):
    """A failed call. `code` is stable, and `facts` has details such as `index` and `field`."""

    retryable = False
    """Whether the same call may succeed later."""
    events: Sequence[Event] = ()
    """The events of a failed publish, with their ids. It is safe to publish them again."""
    results: Sequence[Published | None] = ()
    """The result of each of these events, where one is known."""

    def __init__(self, code: str, detail: str, facts: Mapping[str, Any] | None = None) -> None:
        super().__init__(code, detail)
        self.code = code
        self.detail = detail
        self.facts = dict(facts or {})

    def __str__(self) -> str:
        return f"{self.code}: {self.detail}"


class OutcomeUnknown(SekaliError):
    """The write may have taken effect. Repeat it with the same ids."""

    retryable = True


class Unavailable(SekaliError):
    """No node took the request in time, and it had no effect."""

    retryable = True


class Locked(SekaliError):
    """The lock did not become free in time."""

    retryable = True


class InvalidRequest(SekaliError, ValueError):
    """An event or argument is malformed or too large."""


class AccessDenied(SekaliError):
    """The token is missing or wrong, or lacks a right."""


class LeaseLost(SekaliError):
    """Another client may have the lock or message."""


class PositionError(SekaliError):
    """The position belongs to another cluster, or to events that a restore has lost."""


class ShardError(SekaliError):
    """The call does not fit into one shard, or the lists of nodes do not match the shards."""


class ResultError(SekaliError):
    """A result of a handler was not stored."""


_BY_CODE: dict[str, type[SekaliError]] = {
    "outcome_unknown": OutcomeUnknown,
    "locked": Locked,
    "not_held": LeaseLost,
    "position_ahead": PositionError,
    "history_changed": PositionError,
    "other_shard": ShardError,
}
_BY_STATUS: dict[int, type[SekaliError]] = {
    **dict.fromkeys((400, 413, 414, 415, 422, 431), InvalidRequest),
    **dict.fromkeys((401, 403), AccessDenied),
    **dict.fromkeys((408, 429, 503), Unavailable),
}
_WITHOUT_EFFECT = ("no_leader", "not_leader", "upgrading", "stopping", "rebuilding", "behind")
# They say nothing about the node that sends them, so other calls go on using it.
_LIMITS = ("limit_reached", "client_limit", "upgrading")


def meaning_of(error: SekaliError) -> Literal["wrong", "refused", "outage"]:
    """What a failed attempt means. Both clients test it with tests/client/failure-cases.json.

    wrong     The request is wrong. That is final, and nothing else may discard an event.
    refused   The client is refused. That is final only if the other nodes agree.
    outage    Everything else, also each response that is not sekali's.
    """
    if error.code == "wrong_host" or (
        isinstance(error, AccessDenied) and error.code != "foreign_origin"
    ):
        return "refused"
    return "outage" if isinstance(error, Unavailable | OutcomeUnknown) else "wrong"


def is_from_node(error: SekaliError) -> bool:
    return "url" in error.facts


def is_fault_of_node(error: SekaliError) -> bool:
    return error.code not in _LIMITS


def closed_error() -> SekaliError:
    return SekaliError("closed", "the client is closed")


def error_of(url: str, status: int, body: Any) -> SekaliError:
    # A gateway may send a code and a detail, too.
    if isinstance(body, dict) and body.keys() >= {"code", "detail", "retryable"}:
        kind = _BY_CODE.get(body["code"]) or _BY_STATUS.get(status, SekaliError)
        # Only the codes that this release knows promise that the request had no effect.
        if status >= 500 and body["code"] not in _WITHOUT_EFFECT:
            kind = OutcomeUnknown
        return kind(body["code"], body["detail"], body | {"url": url})
    # A proxy may have passed the request on before it failed, unless it has refused its size.
    kind = InvalidRequest if status == 413 else OutcomeUnknown
    detail = f"{url} responded with {status}, but not as a node of sekali"
    return kind("bad_response", detail, {"status": status})
