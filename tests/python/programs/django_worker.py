"""Works on three jobs. Each breaks its connection, as a restart of the database would."""

import asyncio
import sys
import threading

import django
import sekali
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection

settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}})
django.setup()
stop = threading.Event()
begun = []


def handle(message):
    begun.append(message)
    if len(begun) == 3:
        stop.set()
    connection.cursor().execute("SELECT 1")
    connection.connection.close()


if sys.argv[2] == "threads":
    sekali.Sekali().work(sys.argv[1], handle, stop=stop)
else:
    asyncio.run(sekali.AsyncSekali().work(sys.argv[1], sync_to_async(handle), stop=stop))
