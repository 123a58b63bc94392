import time

import sekali
from django import db
from django.core.management.base import BaseCommand

from ...jobs import client
from ...models import Outbox


class Command(BaseCommand):
    help = "Moves jobs from the outbox to sekali. A row that is published twice is stored once."

    def handle(self, **_: object) -> None:
        while True:
            try:
                rows = list(Outbox.objects.all()[:500])
                events = [sekali.Event("payments", row.payload, event_id=row.id) for row in rows]
                client.publish_many(events)
                Outbox.objects.filter(id__in=[row.id for row in rows]).delete()
                time.sleep(0 if rows else 0.2)
            except (db.Error, sekali.SekaliError) as error:
                self.stderr.write(f"the relay tries again: {error}")
                db.close_old_connections()
                time.sleep(1)
