"""The client learns of nodes that the program has not named."""

import asyncio
import subprocess
import sys
import threading
from types import SimpleNamespace

import httpx
import pytest
import sekali
from sekali._on_threads import run

from fakes import NODES, World, ok, problem
from support import PATIENCE_SECONDS, PROGRAMS, python, real_cluster, until


class Members(World):
    """`up` has the nodes that respond, and `members` those that they list."""

    def __init__(self, *members, scheme="http", token=None):
        super().__init__(nodes=[f"{scheme}://n1.invalid"], token=token)
        self.members, self.up, self.scheme = list(members), set(members), scheme
        self.has_news, self.applied, self.refusal = False, 1, None

    def write(self):
        self.requests.clear()
        run(self.cluster.call("POST /publish", {}))
        return [(each.url.host[:2], each.url.path) for each in self.requests]

    async def send(self, request):
        self.requests.append(request)
        if (name := request.url.host[:2]) not in self.up:
            raise httpx.ConnectError("scripted")
        urls = {each: f"{self.scheme}://{each}.invalid/" for each in self.members}
        headers = {"node": name, "identity": "x", "applied": str(self.applied)}
        if self.has_news:
            headers["members"] = " ".join(f"{each}={url}" for each, url in urls.items())
        members = [{"node_id": each, "url": url} for each, url in urls.items()]
        return self.refusal or ok({"members": members}, **headers)


def test_it_asks_for_the_members_after_its_first_call_and_then_once_a_minute():
    world = Members("n1", "n2")
    asks = []

    for seconds in (0, 59, 1):
        world.now += seconds
        asks.append(("n1", "/cluster") in world.write())

    assert asks == [True, False, True]


def stored(request):
    members = [{"node_id": name, "url": None} for name in ("n1", "n2")]
    result = {"topic": "a", "event_id": "1", "outcome": "accepted", "position": 1}
    return ok({"members": members, "results": [result]}, node="n1", identity="x")


def members_known_to(client):
    return client._router.shards[0].nodes.roster.member_count


def test_no_thread_waits_for_the_members():
    has_returned = threading.Event()

    def respond(request):
        assert request.url.path == "/publish" or has_returned.wait(PATIENCE_SECONDS)
        return stored(request)

    with sekali.Sekali(NODES, transport=httpx.MockTransport(respond)) as client:
        client.publish("a")
        assert members_known_to(client) is None
        has_returned.set()

        assert until(lambda: members_known_to(client)) == 2


def test_no_task_waits_for_the_members():
    has_returned = asyncio.Event()

    async def respond(request):
        if request.url.path == "/cluster":
            await has_returned.wait()
        return stored(request)

    async def main():
        client = sekali.AsyncSekali(NODES, transport=httpx.MockTransport(respond))
        async with asyncio.timeout(PATIENCE_SECONDS), client:
            await client.publish("a")
            has_returned.set()
            while members_known_to(client) != 2:
                await asyncio.sleep(0)

    asyncio.run(main())


def test_a_fork_catches_no_thread_that_asks_for_the_members():
    with python(NODES, PROGRAMS / "asking_fork.py", stdout=subprocess.PIPE) as program:
        assert program.communicate()[0].split() == ["published", "answered", "forked"]


def test_the_master_of_uwsgi_leaves_the_asking_to_its_workers(monkeypatch):
    uwsgi, world = SimpleNamespace(worker_id=lambda: 0, has_threads=True), Members("n1")
    monkeypatch.setitem(sys.modules, "uwsgi", uwsgi)

    assert ("n1", "/cluster") not in world.write()
    uwsgi.worker_id = lambda: 1
    assert ("n1", "/cluster") in world.write()


def test_no_call_goes_to_an_address_that_has_not_answered_a_probe():
    world = Members("n1", "n2", "n3")
    world.write()
    world.up = {"n3"}

    asked = world.write()

    assert [name for name, path in asked if path == "/publish"] == ["n1", "n3"]
    assert world.write() == [("n3", "/publish")]


def test_after_its_node_is_removed_only_one_call_meets_the_named_one_that_is_down():
    world = Members("n1", "n2", "n3")
    world.write()
    world.up = {"n2", "n3"}
    *_, (removed, _) = world.write()
    [kept] = world.up - {removed}
    world.members, world.has_news = ["n1", kept], True
    world.write()

    assert [[name for name, _ in world.write()] for _ in "ab"] == [["n1", kept], [kept]]


def test_the_news_of_a_response_replace_a_node_unless_that_node_lags():
    world = Members("n1", "n2")
    world.write()
    world.has_news = True
    for world.members, world.applied in ((["n1", "n4"], 9), (["n1", "n2"], 8)):
        world.write()
    world.members, world.applied, world.up = ["n4"], 10, {"n2", "n4"}

    assert {name for name, _ in world.write()} == {"n1", "n4"}


@pytest.mark.parametrize(("scheme", "asked"), [("http", {"n1"}), ("https", {"n1", "n2"})])
def test_a_token_goes_to_a_learned_address_only_over_https(scheme, asked):
    world = Members("n1", "n2", scheme=scheme, token="secret")
    world.write()
    world.up = set()

    with pytest.raises(sekali.Unavailable):
        world.write()

    assert {each.url.host[:2] for each in world.requests} == asked


def test_probes_that_fail_become_rarer():
    world = Members("n1", "n2")
    world.write()
    world.up = set()

    with pytest.raises(sekali.Unavailable):
        world.write()

    assert [each.url.host[:2] for each in world.requests].count("n2") == 5


def test_a_named_node_that_has_left_does_not_keep_a_refusal_from_being_final():
    world = Members("n1", "n2")
    world.write()
    world.members, world.up = ["n2"], {"n2"}
    world.write()
    world.refusal, start = problem(401, "unauthenticated"), world.now

    with pytest.raises(sekali.AccessDenied):
        world.write()

    assert world.now - start < 1


def test_a_client_goes_on_when_the_only_node_that_it_was_given_is_replaced(tmp_path, topic):
    with real_cluster(tmp_path, 1) as command, httpx.Client(trust_env=False, timeout=60) as http:
        [old] = command("heal")
        with sekali.Sekali(old, timeout=120) as client:
            client.publish(topic)
            new = command("add")
            until(lambda: http.put(f"{old}/members/n2").is_success)
            until(lambda: new in http.get(f"{old}/cluster").headers.get("sekali-members", ""))
            client.publish(topic)
            until(lambda: http.delete(f"{new}/members/n1").is_success)
            until(lambda: len(http.get(f"{new}/cluster").json()["members"]) == 1)
            command("retire")

            client.publish(topic)

            assert len(list(client.events(topic))) == 3
