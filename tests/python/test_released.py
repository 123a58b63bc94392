"""The Python client of each release that tests/released has recorded, beside that of today."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from support import PACKAGE, PATIENCE_SECONDS, PROGRAMS, ROOT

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


def test_a_release_has_recorded_its_client() -> None:
    assert RELEASES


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


@pytest.mark.parametrize("release", RELEASES)
def test_todays_client_repeats_the_work_of_a_release_and_stores_nothing_twice(
    release: str, nodes: list[str], topic: str, tmp_path: Path
) -> None:
    archive = subprocess.check_output(["git", "archive", release, "client/python"], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive, check=True)
    urls = ",".join(nodes)

    old = output_of(tmp_path / "client/python", "released.py", topic, "old", SEKALI_NODES=urls)
    new = output_of(PACKAGE, "released.py", topic, "new", SEKALI_NODES=urls)

    alike = {"conflict": False, "state": "done", "results": [{"total": "1.10"}], "errors": []}
    assert [old, new] == [alike | {"outcome": "accepted"}, alike | {"outcome": "duplicate"}]
