"""Two real shards, whose nodes refuse whatever is routed wrongly."""

import logging
import socket
import threading
from contextlib import closing

import pytest
import sekali
from sekali import Event

from support import real_cluster


@pytest.fixture(scope="module")
def shards(tmp_path_factory):
    def shard(label):
        places = "left:0,right:1,t0:0,t1:0,t2:0,t3:0"
        return real_cluster(tmp_path_factory.mktemp("shard"), 1, SHARD=label, SHARD_PLACES=places)

    with shard("0/2") as left, shard("1/2") as right:
        yield [left("heal"), right("heal")]


def test_events_and_logs_go_to_their_shards(shards):
    topics = [f"/t{n}/eu.paid" for n in range(20)] + ["é"]
    with closing(sekali.LogHandler(shards, topic="right.logs")) as handler:
        handler.handle(logging.makeLogRecord({"msg": "a"}))

    with sekali.Sekali(f"{shards[0][0]};{shards[1][0]}") as client:
        assert [each.topic for each in client.publish_many(map(Event, topics))] == topics
        assert all(len(list(client.events(each))) == 1 for each in [*topics, "right.logs"])


def test_a_worker_stores_results_in_both_shards(shards):
    stop = threading.Event()

    def handle(_):
        stop.set()
        return Event("left.done"), Event("right.done")

    with sekali.Sekali(shards) as client:
        client.publish("right.jobs")
        client.work("right.jobs", handle, group="results", stop=stop)

        assert [len(list(client.events(each))) for each in ("left.done", "right.done")] == [1, 1]


def test_a_lock_fences_only_its_own_shard(shards):
    with sekali.Sekali(shards) as client, client.lock("left/1"), client.lock("right/1") as lock:
        assert client.publish("right", if_held=lock).outcome == "accepted"
        with pytest.raises(sekali.ShardError, match="if_held"):
            client.publish("left", if_held=lock)


def test_a_part_is_never_taken_for_the_whole(shards):
    for nodes in (shards, shards[1]):
        with sekali.Sekali(nodes) as client:
            with pytest.raises(sekali.ShardError, match="spans all shards"):
                client.work("*.jobs", print)
            with pytest.raises(sekali.ShardError, match="spans all shards"):
                next(client.events())


def test_wrong_lists_are_explained(shards):
    for nodes, text in [
        (shards[::-1], "is listed for shard 1"),
        (shards[0], "belongs to shard 1"),
        (shards * 2, "4 shards are listed"),
    ]:
        with sekali.Sekali(nodes) as client, pytest.raises(sekali.ShardError, match=text):
            client.publish("right")


def test_a_batch_that_is_stored_in_part_does_not_claim_to_have_had_no_effect(shards):
    with socket.socket() as down:
        down.bind(("127.0.0.1", 0))
        nodes = [shards[0], [f"http://127.0.0.1:{down.getsockname()[1]}"]]
        with (
            sekali.Sekali(nodes, timeout=3) as client,
            pytest.raises(sekali.OutcomeUnknown) as caught,
        ):
            client.publish_many([Event("left"), Event("right")])

    assert [bool(each) for each in caught.value.results] == [True, False]


def test_a_group_over_all_shards_is_steered_in_each(shards):
    with sekali.Sekali(shards) as client:
        group = client.queue.group("*.jobs")
        group.set_up()
        for topic in ("left.jobs", "right.jobs"):
            client.publish_many(Event(topic, event_id=name, delay_sec=900) for name in "ab")
        group.pause()
        status = client.queue.states("right.jobs", "a")[-1]

        with pytest.raises(sekali.ShardError):
            group.discard(positions=[status.position])
        group.discard(positions=[status.position], shard=status.shard)
        group.discard(topic="left.jobs", event_id="b")

        assert [(each.shard, each.event_id) for each in group.messages("scheduled")] == [
            (0, "a"),
            (1, "b"),
        ]
        assert group.redrive("scheduled").count == 2
        assert [each.paused for each in group.info()] == [True, True]
        assert [each.shard for each in group.remove(force=True)] == [0, 1]
        assert client.queue.groups("*.jobs") == []


def test_a_source_is_counted_and_discarded_in_both_shards(shards):
    with sekali.Sekali(shards) as client:
        group = client.queue.group("*.imports")
        group.set_up(fair=True)
        for side in ("left", "right"):
            sources = [side] * 3 + ["both"] * 2
            client.publish_many(Event(f"{side}.imports", source=each) for each in sources)

        assert group.sources(limit=1) == sekali.Sources([sekali.Source("both", 4, 0, 0)], 6, 0)
        assert group.discard(source="both").count == 4
        assert [each.source for each in group.sources().sources] == ["left", "right"]
