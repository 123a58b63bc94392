"""Forks while publishes are on their way and in the line. Each process prints what it sends."""

import json
import os
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import httpx
import sekali

CALLS = 8
who, has_forked, held = "parent", threading.Event(), []


class Held(httpx.HTTPTransport):
    def handle_request(self, request):
        if request.url.path == "/publish":
            events = json.loads(request.content)
            held.extend(events)
            if who == "parent":
                has_forked.wait()
            for event in events:
                os.write(1, f"{json.dumps([who, event['event_id']])}\n".encode())
        return super().handle_request(request)


def publish(number):
    assert client.publish(sys.argv[1], event_id=f"{who}{number}").outcome == "accepted"


client = sekali.Sekali(transport=Held(), timeout=120, attempt_timeout=120)
waiting = client._router.publisher_of(client._router.shards[0])._sharing._waiting
with ThreadPoolExecutor(CALLS) as pool:
    calls = []
    for number in range(CALLS):
        calls.append(pool.submit(publish, number))
        while len(held) < min(len(calls), 3) or len(held) + len(waiting) < len(calls):
            time.sleep(0.01)
    if os.fork() == 0:
        who = "child"
        with ThreadPoolExecutor(CALLS) as own:
            list(own.map(publish, range(CALLS)))
        os._exit(0)
    assert os.wait()[1] == 0
    has_forked.set()
    for call in calls:
        call.result()
