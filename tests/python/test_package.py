"""The package in new virtual environments, with the programs and limits of its manual."""

import importlib
import json
import re
import shutil
import socket
import subprocess
import sys
import venv

import httpx
import pytest

from support import MANUAL, PACKAGE, PATIENCE_SECONDS, ROOT, example, python, volume


def pip(*arguments):
    subprocess.run([sys.executable, "-m", "pip", "--quiet", *arguments], check=True)


def wheel(directory):
    pip("wheel", "--no-deps", "--wheel-dir", directory, PACKAGE)
    version = json.loads((ROOT / "package.json").read_text())["version"]
    return directory / f"sekali-{version}-py3-none-any.whl"


def git_url(directory):
    """A repository of its own has the uncommitted changes, too."""
    shutil.copytree(PACKAGE, directory / "client/python")
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for command in ("init -q", "add .", "commit -q --no-gpg-sign -m test"):
        subprocess.run([*git, *command.split()], cwd=directory, check=True)
    return f"git+{directory.as_uri()}#subdirectory=client/python"


@pytest.mark.parametrize("source", volume([wheel], [wheel, git_url]))
def test_the_fastapi_example_runs_in_a_new_environment(client, nodes, topic, tmp_path, source):
    venv.create(tmp_path / "venv", symlinks=True)
    installed = tmp_path / "venv/bin/python"
    packages = source(tmp_path / "source"), "fastapi", "uvicorn"
    pip("--python", installed, "install", "--no-compile", *packages)
    (tmp_path / "shop.py").write_text(example("shop.py"))

    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}/orders/{topic}?total=42"
        command = "-m", "uvicorn", "shop:app", "--fd", str(listener.fileno())
        options = {"installed": installed, "cwd": tmp_path, "pass_fds": [listener.fileno()]}
        with python(nodes, *command, **options) as server:
            for outcome in ("accepted", "duplicate"):
                response = httpx.put(url, timeout=PATIENCE_SECONDS, trust_env=False)
                assert response.json() == {"outcome": outcome}
            server.terminate()
            server.wait()

    logs = client.events("logs.shop", where={"order_id": topic}, consistency="linearizable")
    assert [each.payload["message"] for each in logs] == ["order placed"] * 2
    assert list(tmp_path.glob("venv/lib/*/site-packages/sekali/py.typed"))


def test_the_first_example_prints_what_it_says(nodes):
    code = re.sub(
        r"http://127.0.0.1:800(\d)", lambda n: nodes[int(n[1]) % len(nodes)], example("first.py")
    )

    with python(nodes, "-c", code, stdout=subprocess.PIPE) as program:
        assert re.fullmatch(r"accepted\nduplicate\n\d+ {'total': 42}\n", program.communicate()[0])


def test_every_limit_has_a_row_with_its_value():
    constants = {}
    for file in PACKAGE.glob("src/sekali/_[a-z]*.py"):
        constants |= vars(importlib.import_module(f"sekali.{file.stem}"))
    rows = dict(re.findall(r"^\| `([A-Z_]+)` \| ([\d,]+) \|", MANUAL, re.MULTILINE))

    limits = {name for name in constants if name.endswith("_MAX")} | rows.keys()
    assert rows == {name: f"{constants[name]:,.0f}" for name in limits}
