"""The Python client and the node of the previous release, beside those of today."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support import PACKAGE, PATIENCE_SECONDS, PROGRAMS, ROOT, real_cluster

RECORDS = ROOT / "tests/released"
RELEASES = sorted(file.parent.name for file in RECORDS.glob("*/python.json"))
Names = dict[str, dict[str, Any]]


def output_of(package: Path, program: str, *arguments: str, **env: str) -> Any:
    command = [sys.executable, PROGRAMS / program, *arguments]
    env = os.environ | env | {"PYTHONPATH": str(package / "src")}
    return json.loads(subprocess.check_output(command, env=env, timeout=PATIENCE_SECONDS))


def breaking_changes(released: Names, today: Names) -> Iterator[str]:
    for name, old in released.items():
        if (now := today.get(name)) is None:
            yield f"{name} has vanished"
            continue
        for fact in ("bases", "named"):
            for lost in sorted({*old.get(fact, [])} - {*now.get(fact, [])}):
                yield f"{name} has lost {lost}"
        if "positional" not in old:
            continue
        if now.get("positional", [])[: len(old["positional"])] != old["positional"]:
            yield f"{name} takes its arguments in another order"
        if now.get("awaited") != old["awaited"]:
            yield f"{name} is called in another way"
        for new in sorted({*now.get("required", [])} - {*old["required"]}):
            yield f"{name} requires {new}"


def test_only_one_release_has_its_names_pinned() -> None:
    assert len(RELEASES) == 1


@pytest.mark.parametrize("release", RELEASES)
def test_no_released_name_has_lost_anything_or_become_stricter(release: str) -> None:
    released = json.loads((RECORDS / release / "python.json").read_text())

    assert "concurrency" in released["Sekali.work"]["named"]
    assert list(breaking_changes(released, output_of(PACKAGE, "names.py"))) == []


def test_each_kind_of_breaking_change_is_found() -> None:
    old = {"awaited": False, "positional": ["a", "b"], "named": ["a", "b", "c"], "required": []}
    now = {"awaited": True, "positional": ["b", "a"], "named": ["a", "b"], "required": ["b"]}
    released = {"call": old, "gone": {}, "Error": {"bases": ["ValueError"]}}

    assert list(breaking_changes(released, {"call": now, "Error": {"bases": []}})) == [
        "call has lost c",
        "call takes its arguments in another order",
        "call is called in another way",
        "call requires b",
        "gone has vanished",
        "Error has lost ValueError",
    ]


@pytest.fixture(scope="module")
def previous(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The code of the previous release, with our dependencies."""
    code = tmp_path_factory.mktemp("previous")
    archive = subprocess.check_output(["git", "archive", *RELEASES], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", code], input=archive, check=True)
    (code / "node_modules").symlink_to(ROOT / "node_modules")
    return code


@pytest.fixture(params=["today's node", "the previous node"])
def either_nodes(request: pytest.FixtureRequest, previous: Path, tmp_path: Path) -> Iterator[str]:
    if request.param == "today's node":
        yield ",".join(request.getfixturevalue("nodes"))
    else:
        with real_cluster(tmp_path, 1, entry=str(previous / "node/main.ts")) as command:
            yield ",".join(command("heal"))


def test_todays_client_repeats_the_work_of_the_previous_one_and_stores_nothing_twice(
    previous: Path, either_nodes: str, topic: str
) -> None:
    old = output_of(
        previous / "client/python", "released.py", topic, "old", SEKALI_NODES=either_nodes
    )
    new = output_of(PACKAGE, "released.py", topic, "new", SEKALI_NODES=either_nodes)

    alike = {"conflict": False, "state": "done", "results": [{"total": "1.10"}], "errors": []}
    assert [old, new] == [alike | {"outcome": "accepted"}, alike | {"outcome": "duplicate"}]
