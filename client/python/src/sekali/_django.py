"""Treats Django's database connections around a job as Django treats them around a request."""

import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from types import ModuleType

from ._errors import log


def close_stale_connections() -> None:
    """For the calling thread."""
    if db := _db():
        try:
            db.close_old_connections()
        except Exception:
            log.exception("Django could not close a stale connection")


@asynccontextmanager
async def own_connections() -> AsyncIterator[None]:
    """As under ASGI, the ORM calls of an async job get their own thread and connections."""
    if not (db := _db()):
        yield
        return
    sync = sys.modules["asgiref.sync"]
    async with sync.ThreadSensitiveContext():
        try:
            yield
        finally:
            await sync.sync_to_async(_close_all)(db)


def _close_all(db: ModuleType) -> None:
    try:
        for connection in db.connections.all():
            # An async test case lends its own thread, with the transaction around the test.
            if not connection.in_atomic_block:
                connection.close()
    except Exception:
        log.exception("Django could not close a connection")


def _db() -> ModuleType | None:
    apps = getattr(sys.modules.get("django.apps"), "apps", None)
    return sys.modules.get("django.db") if apps is not None and apps.ready else None
