"""Batches of this client and of the TypeScript client, in turn."""

import json
import subprocess
import time
from statistics import median

import pytest
from sekali import Event

from support import NODE, PROGRAMS, volume

BATCHES = 50
SIZE = 1_000


def python_rate(client, topic):
    for batch in range(-BATCHES // 5, BATCHES):
        if batch == 0:
            start = time.perf_counter()  # The earlier batches are the warm-up.
        client.publish_many(
            Event(topic, {"n": n, "text": "x" * 100}, event_id=f"{batch}-{n}") for n in range(SIZE)
        )
    return round(BATCHES * SIZE / (time.perf_counter() - start))


def typescript_rate(nodes, topic):
    options = json.dumps({"nodes": nodes, "topic": topic, "batches": BATCHES, "size": SIZE})
    return round(float(subprocess.check_output([NODE, PROGRAMS / "batches.ts", options])))


@pytest.mark.skipif(volume(True, False), reason="only the full volume asserts speed")
def test_batches_reach_half_the_rate_of_typescript(client, nodes, topic):
    pairs = [
        (python_rate(client, f"{topic}.py{turn}"), typescript_rate(nodes, f"{topic}.ts{turn}"))
        for turn in range(5)
    ]

    ratio = median(ours / theirs for ours, theirs in pairs)
    print(f"events a second (Python, TypeScript): {pairs}; median ratio {ratio:.2f}")
    assert ratio >= 0.5
