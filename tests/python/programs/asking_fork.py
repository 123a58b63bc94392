"""Forks while the client asks for the members, which are told only when the fork begins."""

import os
import threading

import httpx
import sekali
from sekali import _discovery

_discovery.ASK_MEMBERS_SECONDS_MAX = 120
steps, is_forking = [], threading.Event()


def respond(request):
    if request.url.path == "/cluster":
        is_forking.wait()
        steps.append("answered")
    result = {"topic": "a", "event_id": "1", "outcome": "accepted", "position": 1}
    headers = {"sekali-position": "1", "sekali-node": "n1", "sekali-identity": "x"}
    return httpx.Response(200, json={"results": [result]}, headers=headers)


sekali.Sekali(transport=httpx.MockTransport(respond)).publish("a")
steps.append("published")
os.register_at_fork(before=is_forking.set)  # The hook that was registered last runs first.
if os.fork() == 0:
    print(*steps, "forked", flush=True)
    os._exit(0)
os.wait()
