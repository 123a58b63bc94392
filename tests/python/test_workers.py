"""One list of scenarios for every worker: TypeScript, threads, asyncio, and the two commands."""

import os
import re
import signal
import time
from contextlib import ExitStack

import httpx
import pytest
import sekali

from actors import COMMANDS, LIBRARIES, Stage
from support import PATIENCE_SECONDS, real_cluster, until, volume

libraries = pytest.mark.parametrize("kind", LIBRARIES)
all_workers = pytest.mark.parametrize("kind", LIBRARIES + COMMANDS)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with real_cluster(tmp_path_factory.mktemp("single"), 1) as command:
        yield command("heal")


@pytest.fixture
def stage(kind, client, nodes, topic, tmp_path):
    with Stage(kind, client, nodes[0], topic, tmp_path) as stage:
        yield stage
        print(stage.text)


@libraries
def test_blocking_handlers_use_up_neither_the_limit_nor_the_lease_of_others(stage):
    ids = stage.publish(*["block"] * 14, seconds=0.5)

    stage.start(concurrency=14, max_seconds=4, visibility_timeout=6, max_deliveries=1)

    for each in ids:
        stage.reaches(each, "done")
    assert sorted(stage.said("began")) == sorted([each] for each in ids)


@libraries
def test_an_ack_gets_out_before_the_next_handler_blocks(stage):
    first, *_ = stage.publish("block", "block", seconds=1)
    stage.publish("block", seconds=10 * PATIENCE_SECONDS)

    stage.start(concurrency=3)

    assert stage.reaches(first, "done")


@libraries
@pytest.mark.parametrize("on_error", [None, "throw", "reject", "hang"])
def test_each_slot_comes_back(stage, on_error):
    *failing, last = stage.publish("throw no error", "throw the unprintable", "hang", "return")

    worker = stage.start(on_error=on_error, max_seconds=1, retry_seconds=[600])

    stage.reaches(last, "done")
    assert [stage.reaches(each, "retrying").failures for each in failing] == [1, 1, 1]
    assert worker.poll() is None


def test_a_worker_that_cannot_work_says_so_once_and_says_when_it_can(
    client, nodes, tmp_path_factory
):
    """All kinds wait together. A proxy's response is an outage, even if it looks like a refusal."""
    faults = [
        httpx.Response(404, text="404 page not found"),
        httpx.Response(401, json={"code": "not_authenticated", "detail": "log in"}),
        httpx.Response(400),
        httpx.Response(502),
    ]
    with ExitStack() as stack:
        stages = []
        for kind in LIBRARIES + COMMANDS:
            directory = tmp_path_factory.mktemp("outage")
            stage = stack.enter_context(Stage(kind, client, nodes[0], directory.name, directory))
            stage.start()
            stage.reaches(*stage.publish("return"), "done")
            stages.append(stage)
        busy = []
        for kind in LIBRARIES:
            directory = tmp_path_factory.mktemp("busy")
            stage = stack.enter_context(Stage(kind, client, nodes[0], directory.name, directory))
            # Its renewal must keep trying for clearly longer than an outage takes to be reported.
            stage.start(visibility_timeout=36)
            stage.reaches(*stage.publish("hang"), "held")
            busy.append(stage)
        for stage in busy:
            stage.fault = faults[-1]

        began = time.monotonic()

        def all_have_told():
            for stage in stages:
                stage.fault = faults[int(time.monotonic() - began) % len(faults)]
            return all("cannot work" in stage.text for stage in stages)

        all_have_told()
        # The open polls bring these, so their acks meet the outage.
        ids = [stage.publish("return")[0] for stage in stages]
        until(all_have_told)
        assert time.monotonic() - began < volume(PATIENCE_SECONDS, 15)

        for stage in stages:
            stage.fault = None
        until(lambda: all("cannot work" in stage.text for stage in busy))
        for stage, event_id in zip(stages, ids, strict=True):
            stage.reaches(event_id, "done")
            until(lambda stage=stage: "works again" in stage.text)
            [line] = [line for line in stage.text.splitlines() if "cannot work" in line]
            assert stage.url in line
            assert any(f" {fault.status_code}" in line for fault in faults)
            assert stage.said("began").count([event_id]) == (stage.kind in LIBRARIES)


@all_workers
def test_an_event_as_large_as_the_largest_webhook_is_handled(stage):
    [event_id] = stage.publish("return", text="x" * 7_000_000)

    stage.start()

    assert not stage.reaches(event_id, "done").failures


@all_workers
def test_a_refusal_ends_the_process_with_a_failure(stage):
    worker = stage.start(**({"on_error": "throw"} if stage.kind in LIBRARIES else {}))
    stage.reaches(*stage.publish("return"), "done")

    stage.http.delete("/queue/groups", params={"topic": stage.topic})

    assert worker.wait(PATIENCE_SECONDS) == 1
    assert "removed" in stage.text


@libraries
def test_the_end_of_a_worker_is_logged(stage):
    stage.http.put("/queue/groups", json={"topic": stage.topic})

    assert stage.start(order="source").wait(PATIENCE_SECONDS) == 1
    assert re.search(f"the worker of {stage.topic}, group default, end.*change_order", stage.text)


@libraries
def test_give_up_and_retry_later_keep_their_meaning(stage):
    outcomes = {
        "give up from a copy": ("dead", 1),
        "give up together": ("dead", 1),
        "retry later from a copy": ("retrying", 0),
        "retry later together": ("retrying", 0),
        "give up as a cause": ("retrying", 1),
    }
    ids = stage.publish(*outcomes)

    stage.start(retry_seconds=[600])

    for each, (state, failures) in zip(ids, outcomes.values(), strict=True):
        assert (stage.reaches(each, state).failures or 0) == failures


@libraries
def test_a_job_starts_clean(stage):
    *_, last = stage.publish(*["leave a tenant"] * 3)

    stage.start()

    stage.reaches(last, "done")
    assert stage.said("found") == [[None]] * 3


@all_workers
def test_a_deploy_costs_no_failure(stage):
    outcomes = {"throw at the signal": "waiting"}
    if stage.kind != "sekali push":
        outcomes["return at the signal"] = "done"
    if stage.kind in LIBRARIES:
        outcomes |= {"sleep": "done", "hang": "held"}
    ids = stage.publish(*outcomes, seconds=0.5)
    worker = stage.start(concurrency=len(ids), grace_seconds=2)
    until(lambda: len(stage.said("began")) == len(ids))

    worker.terminate()

    assert worker.wait(PATIENCE_SECONDS) == 0
    for each, state in zip(ids, outcomes.values(), strict=True):
        assert not stage.reaches(each, state).failures


def has_ended(pid):
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return True
    return False


@pytest.mark.parametrize("kind", ["sekali work"])
@pytest.mark.parametrize("first", ["worker", "command"])
def test_a_signal_for_all_processes_costs_no_failure(stage, first):
    [running] = stage.publish("tell the group")
    worker = stage.start(grace_seconds=600)
    [[group]] = until(lambda: stage.said("group"))

    if first == "worker":
        worker.terminate()
    os.killpg(group, signal.SIGTERM)
    if first == "command":
        until(lambda: has_ended(group))
        worker.terminate()

    assert worker.wait(PATIENCE_SECONDS) == 0
    assert not stage.reaches(running, "waiting").failures


@libraries
def test_a_stop_releases_what_an_unanswered_poll_has_taken(stage):
    [taken] = stage.publish("return")
    stage.holds_messages = True
    worker = stage.start()
    stage.reaches(taken, "held")

    worker.terminate()

    assert worker.wait(PATIENCE_SECONDS) == 0
    assert not stage.reaches(taken, "waiting").failures


@libraries
def test_code_in_a_handler_knows_its_job(stage):
    ids = stage.publish("log", "log", "log")

    stage.start(concurrency=3, group="mailer")

    until(lambda: len(stage.said("job")) == 3)
    assert sorted(stage.said("job")) == [[each, stage.topic, "mailer"] for each in sorted(ids)]
    assert sekali.current_job() is None


@libraries
def test_the_first_line_of_a_reason_names_the_field(stage):
    ids = [
        *stage.publish("publish a promise", "publish a set"),
        *stage.publish("validate", amount="much", email="a"),
        *stage.publish("validate", amount=1),
        *stage.publish("give up the invalid", amount=1),
    ]

    stage.start(max_deliveries=1)

    fields = "payload.user.name", "payload.user.roles", "amount", "email", "email"
    for each, field in zip(ids, fields, strict=True):
        assert field in stage.reaches(each, "dead").reason.splitlines()[0]


@libraries
def test_topics_share_the_slots_and_take_turns(stage):
    urgent = f"{stage.topic}.urgent"
    stage.publish(*["sleep"] * 100, seconds=0.2)
    stage.start(topic=[stage.topic, urgent], concurrency=1)
    until(lambda: stage.said("began"))

    stage.client.publish_many([sekali.Event(urgent, {"act": "return"}, event_id="urgent")])
    before = len(stage.said("began"))

    until(lambda: ["urgent"] in stage.said("began"))
    assert stage.said("began").index(["urgent"]) <= before + volume(20, 3)


@libraries
def test_a_wider_topic_is_refused_but_a_longer_list_repeats_nothing(stage):
    pay = stage.topic
    stage.topic = f"{pay}.paid"
    first = stage.start()
    [paid] = stage.publish("return")
    stage.reaches(paid, "done")
    first.terminate()

    assert stage.start(topic=f"{pay}.*").wait(PATIENCE_SECONDS) == 1
    assert stage.start(topic=[f"{pay}.*", f"{pay}.paid"]).wait(PATIENCE_SECONDS) == 1
    assert f"a list of {pay}.paid" in stage.text

    stage.topic = f"{pay}.refunded"
    stage.start(topic=[f"{pay}.paid", stage.topic])
    [refunded] = stage.publish("return")
    stage.reaches(refunded, "done")
    assert stage.said("began") == [[paid], [refunded]]

    stage.start(topic=f"{pay}.*", allow_overlap=True)
    until(lambda: len(stage.said("began")) == 4)


@all_workers
def test_the_order_changes_only_on_request(stage):
    stage.http.put("/queue/groups", json={"topic": stage.topic})

    assert stage.start(order="source").wait(PATIENCE_SECONDS) == 1
    assert "change_order" in stage.text

    stage.start(order="source", change_order=True)
    stage.reaches(*stage.publish("return"), "done")
    [group] = stage.http.get("/queue/groups", params={"topic": stage.topic}).json()["groups"]
    assert group["order"] == "source"


@libraries
def test_a_busy_worker_leaves_the_jobs_of_its_other_topics_to_others(stage):
    topics = [stage.topic, f"{stage.topic}.urgent"]
    stage.start(topic=topics, concurrency=1)
    stage.reaches(*stage.publish("hang"), "held")
    stage.topic = topics[1]
    [urgent] = stage.publish("return")
    stage.reaches(urgent, "waiting")

    time.sleep(1)  # Nothing must happen.

    taken = stage.http.post("/queue/consume", json={"topic": stage.topic}).json()
    assert taken["id"] == urgent


@libraries
def test_a_worker_sets_up_all_its_groups_although_it_has_no_free_slot(stage):
    stage.publish("hang")
    topics = [stage.topic, f"{stage.topic}.new"]

    stage.start(topic=topics, concurrency=1)

    until(lambda: stage.http.get("/queue/groups", params={"topic": topics[1]}).json().get("groups"))
