import time

import sekali
from django import db
from django.core.management.base import BaseCommand

from ...jobs import payments
from ...models import Outbox


class Command(BaseCommand):
    help = "Moves jobs from the outbox to sekali. A row that is published twice is stored once."

    def handle(self, **_: object) -> None:
        while True:
            try:
                rows = Outbox.objects.filter(refusal=None)[:500]
                for row in rows:
                    self.relay(row)
                time.sleep(0 if rows else 0.2)
            except (db.Error, sekali.SekaliError) as error:
                self.stderr.write(f"the relay tries again: {error}")
                db.close_old_connections()
                time.sleep(1)

    def relay(self, row: Outbox) -> None:
        """A row that no retry can publish stays with the reason, and holds up no other."""
        try:
            payments.publish(row.id, row.payload)
        except sekali.InvalidRequest as error:
            if error.code == "bad_response":  # It came from a proxy, and is not about the row.
                raise
            self.stderr.write(f"the row {row.id} is refused: {error}")
            Outbox.objects.filter(id=row.id).update(refusal=str(error))
        else:
            row.delete()
