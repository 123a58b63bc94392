import signal
import threading

from django.core.management.base import BaseCommand

from ...jobs import book, payments


class Command(BaseCommand):
    help = "Books each payment."

    def handle(self, **_: object) -> None:
        stop = threading.Event()
        signal.signal(signal.SIGTERM, lambda *_: stop.set())
        payments.work(book, group="ledger", concurrency=8, grace_seconds=20, stop=stop)
