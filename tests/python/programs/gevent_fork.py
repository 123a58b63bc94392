"""Forks while greenlets publish. Then all attempts fail once, and each process prints its view."""

from gevent import monkey

monkey.patch_all()

import json  # noqa: E402
import os  # noqa: E402

import gevent  # noqa: E402
import gevent.event  # noqa: E402
import httpx  # noqa: E402
import sekali  # noqa: E402

CALLS = 8
has_forked, held, sent = gevent.event.Event(), [], []


def respond(request):
    events = json.loads(request.content)
    if not has_forked.is_set():
        held.extend(events)
        has_forked.wait()
        raise httpx.ReadError("lost")
    sent.extend(events)
    results = [each | {"outcome": "accepted", "position": 1} for each in events]
    return httpx.Response(200, json={"results": results}, headers={"sekali-position": "1"})


def publish():
    try:
        return client.publish("a").outcome
    except sekali.SekaliError as error:
        return error.code


client = sekali.Sekali(transport=httpx.MockTransport(respond), timeout=120)
waiting = client._router.publisher_of(client._router.shards[0])._sharing._waiting
calls = []
for _ in range(CALLS):
    calls.append(gevent.spawn(publish))
    while len(held) < min(len(calls), 3) or len(held) + len(waiting) < len(calls):
        gevent.sleep(0.01)
if is_parent := os.fork():
    os.wait()
has_forked.set()
ends = {call.get() for call in calls}
print("parent" if is_parent else "child", len(sent), *ends, flush=True)
