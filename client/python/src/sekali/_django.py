"""Treats Django's connections around a job as Django treats them around a request."""

import sys
from collections.abc import AsyncIterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress
from types import ModuleType

from ._errors import log


def close_stale_connections() -> None:
    """For the calling thread."""
    if db := _db():
        try:
            db.close_old_connections()
        except Exception:
            log.exception("Django could not close a stale connection")


def close_connections() -> None:
    """For a thread that ends."""
    if db := _db():
        _close_all(db)


def keep_caches() -> None:
    """Django keeps cache clients in a context variable. Made here, they outlast each job."""
    if _db() and (cache := sys.modules.get("django.core.cache")):
        for alias in cache.caches:
            with suppress(Exception):  # The job that uses this cache meets the same error.
                cache.caches[alias]


def own_connections() -> AbstractAsyncContextManager[None]:
    """As under ASGI, the ORM calls of an async job get their own thread and connections."""
    return _own_connections(db) if (db := _db()) else nullcontext()


@asynccontextmanager
async def _own_connections(db: ModuleType) -> AsyncIterator[None]:
    sync = sys.modules["asgiref.sync"]
    # Under async_to_sync, as in an async test case, all jobs share the thread of its caller.
    is_shared = getattr(sync.AsyncToSync.executors, "current", None) is not None
    async with sync.ThreadSensitiveContext():
        try:
            yield
        finally:
            await sync.sync_to_async(_close_all)(db, only_broken=is_shared)


def _close_all(db: ModuleType, only_broken: bool = False) -> None:
    try:
        for connection in db.connections.all():
            if connection.connection is None:
                continue
            # Within a transaction, a failed query makes a sound connection look broken.
            is_suspect = connection.errors_occurred and not connection.in_atomic_block
            if not only_broken or (is_suspect and not connection.is_usable()):
                connection.close()
    except Exception:
        log.exception("Django could not close a connection")


def _db() -> ModuleType | None:
    apps = getattr(sys.modules.get("django.apps"), "apps", None)
    return sys.modules.get("django.db") if apps is not None and apps.ready else None
