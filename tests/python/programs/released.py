"""A program as people wrote it against 0.6, so it may not change. Each run does the same work."""

import json
import sys
import threading
from datetime import UTC, date, datetime
from decimal import Decimal
from uuid import UUID

import sekali

topic, run = sys.argv[1:]
stop = threading.Event()
errors: list[str] = []
NOON = datetime(2026, 1, 5, 12, tzinfo=UTC)
PAYLOAD = {
    "at": NOON,
    "day": date(2026, 1, 5),
    "total": Decimal("1.10"),
    "customer": UUID(int=17),
    "numbers": [2**70, 0.1],
    "text": "Grüße, 日本語",
}


def invoice(message: sekali.Message) -> sekali.Event:
    stop.set()
    return sekali.Event(f"{topic}.invoices", {"total": message.payload["total"]})


def note(error: BaseException, _message: object) -> None:
    errors.append(repr(error))


with sekali.Sekali() as client:
    with client.lock(topic, wait=60) as lock:
        order = client.publish(topic, PAYLOAD, event_id="o-1", timestamp=NOON, if_held=lock)
    group = client.queue.group(topic, "billing")
    group.set_up(order="source")
    if order.outcome == "duplicate":
        group.replay(run, event_id="o-1")
    client.work(topic, invoice, group="billing", stop=stop, on_error=note)
    results = client.events(f"{topic}.invoices", consistency="linearizable")
    seen = {
        "outcome": order.outcome,
        "conflict": order.conflict,
        "state": client.queue.states(topic, "o-1")[0].state,
        "results": [each.payload for each in results],
        "errors": errors,
    }
print(json.dumps(seen))
