"""Works on three jobs, and fails if Django's connections live too long or not long enough."""

import sys
import threading

import django
import sekali
from asgiref.sync import async_to_sync, sync_to_async
from django.conf import settings
from django.core.cache import caches
from django.db import connections

database = {"ENGINE": "django.db.backends.sqlite3", "NAME": "db", "CONN_MAX_AGE": 600}
settings.configure(DATABASES={"default": database})
django.setup()
_, topic, part = sys.argv
stop = threading.Event()
seen = []


def note(value):
    seen.append(value)
    if len(seen) == 3:
        stop.set()


def connected():
    connections["default"].ensure_connection()
    return connections["default"]


async def work_async():
    handle = sync_to_async(lambda _: note(connected().connection))
    await sekali.AsyncSekali().work(topic, handle, stop=stop)


if part == "caches":
    sekali.Sekali().work(topic, lambda _: note(caches["default"]), stop=stop)
    assert seen[0] is seen[1] is seen[2]
elif part == "on_error":
    sekali.Sekali().work(topic, lambda _: 1 / 0, on_error=lambda *_: note(connected()), stop=stop)
    assert [each.connection for each in seen] == [None] * 3
else:
    async_to_sync(work_async)()
    assert seen[0] is seen[1] is seen[2]
