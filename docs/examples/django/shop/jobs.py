from dataclasses import dataclass

import sekali

from .models import Booking


@dataclass
class Payment:
    amount: int


client = sekali.Sekali()
payments = client.topic("payments", Payment)


def book(message: sekali.Message[Payment]) -> None:
    """A redelivery has the same key, so it changes nothing."""
    Booking.objects.get_or_create(key=message.key, amount=message.payload.amount)
    print(f"booked {message.event_id} in delivery {message.deliveries}", flush=True)
