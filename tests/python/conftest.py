"""The tests of a process share their nodes, and each has a topic of its own."""

import uuid

import pytest
import sekali

from support import real_cluster, volume


@pytest.fixture(autouse=True)
def _no_settings_of_the_developer(monkeypatch):
    monkeypatch.delenv("SEKALI_NODES", raising=False)
    monkeypatch.delenv("SEKALI_TOKEN", raising=False)


@pytest.fixture(scope="session")
def nodes(tmp_path_factory):
    with real_cluster(tmp_path_factory.mktemp("shared"), volume(1, 3)) as command:
        yield command("heal")


@pytest.fixture
def client(nodes):
    with sekali.Sekali(nodes) as client:
        yield client


@pytest.fixture
def topic():
    return uuid.uuid4().hex
