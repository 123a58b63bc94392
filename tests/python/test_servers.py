"""The manual's set-up under real servers: the first record, the last one and a crash."""

import shutil
import socket
import subprocess
from contextlib import suppress

import httpx
import pytest
import redis
import rq
from celery import Celery

from support import PATIENCE_SECONDS, PROGRAMS, example, python, until, volume

GUNICORN = "-m gunicorn --bind fd://{fd} --timeout 120"
UWSGI = "run_uwsgi.py --http-socket fd://{fd} --die-on-term --need-app --module service:wsgi"
CELERY = "-m celery --app service --broker redis+socket://{redis} worker -l INFO --without-mingle"
SERVERS = {
    "uvicorn": "-m uvicorn --fd {fd} service:asgi",
    **{
        f"gunicorn {kind} {preload}": f"{GUNICORN} {preload} --worker-class {kind} service:{app}"
        for kind, app in (
            ("sync", "wsgi"),
            ("gthread", "wsgi"),
            ("gevent", "wsgi"),
            ("uvicorn_worker.UvicornWorker", "asgi"),
        )
        for preload in ("", "--preload")
    },
    "uWSGI": f"{UWSGI} --master --processes 2 --enable-threads",
    "uWSGI with threads": f"{UWSGI} --master --threads 2",
    "uWSGI with lazy apps": f"{UWSGI} --master --lazy-apps",
    "Celery prefork": f"{CELERY} --concurrency 1",
    "Celery threads": f"{CELERY} --concurrency 1 --pool threads",
    "RQ": "-m rq.cli worker --burst --url unix://{redis} --config service",
}
ONE_OF_EACH = ["uvicorn", "gunicorn gevent --preload", "uWSGI", "Celery prefork", "RQ"]


@pytest.fixture
def broker(tmp_path_factory):
    path = tmp_path_factory.mktemp("redis") / "socket"
    command = ["redis-server", "--port", "0", "--unixsocket", path, "--save", ""]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as server:
        until(path.exists)
        yield str(path)
        server.kill()


def request_both(server, listener):
    url = f"http://127.0.0.1:{listener.getsockname()[1]}"
    with suppress(httpx.RemoteProtocolError):  # uWSGI just closes the connection.
        httpx.get(f"{url}/crash", timeout=PATIENCE_SECONDS, trust_env=False)
    httpx.get(f"{url}/last", timeout=PATIENCE_SECONDS, trust_env=False).raise_for_status()
    server.terminate()


def send_both_tasks(server, broker):
    with Celery(broker=f"redis+socket://{broker}") as app:
        for name in ("crash", "last"):
            app.send_task("job", [name])
    next(line for line in server.stderr if "succeeded in" in line)
    server.terminate()


@pytest.mark.parametrize("name", volume(ONE_OF_EACH, SERVERS))
def test_each_record_is_stored_once(client, nodes, topic, tmp_path, broker, name):
    for file in ("logs.py", "shop.py"):
        (tmp_path / file).write_text(example(file).replace("logs.shop", topic))
    (tmp_path / "run_uwsgi.py").write_text("import pyuwsgi; pyuwsgi.run()")
    shutil.copy(PROGRAMS / "service.py", tmp_path)
    if name == "RQ":
        with redis.Redis(unix_socket_path=broker) as connection:
            for job in ("crash", "last"):
                rq.Queue(connection=connection).enqueue("service.job", job)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        command = SERVERS[name].format(fd=listener.fileno(), redis=broker).split()
        options = {"cwd": tmp_path, "pass_fds": [listener.fileno()], "stderr": subprocess.PIPE}
        with python(nodes, *command, **options) as server:
            if name.startswith("Celery"):
                send_both_tasks(server, broker)
            elif name != "RQ":
                request_both(server, listener)
            printed = server.communicate(timeout=PATIENCE_SECONDS)[1]

    def found(query):
        events = client.events(topic, q=query, consistency="linearizable")
        return sorted(each.payload["message"] for each in events)

    assert found("logger:service") == ["first", "last"], printed
    assert len(found('level:>=error Traceback "no card"')) == 1, printed
    assert "sekali: dropped" not in printed


def test_a_worker_that_gevent_patches_after_the_fork_can_begin_tls(nodes):
    code = """
import logging, os, sekali
sekali.capture_logs("logs", flush_timeout=3)
if os.fork():
    os.wait()
else:
    from gevent import monkey
    monkey.patch_all()
    logging.error("a")
"""
    plain_ports = [url.replace("http:", "https:") for url in nodes]

    with python(plain_ports, "-c", code, stderr=subprocess.PIPE) as program:
        assert "[SSL" in program.communicate()[1]


def test_a_record_is_stored_although_its_rq_job_ends_right_after_it(client, nodes, topic):
    """The real RQ may take longer to end a job than the handler waits for more records."""
    job = (
        "import logging, os, sekali\n"
        f"logging.root.addHandler(sekali.LogHandler(topic={topic!r}))\n"
        "if os.fork() == 0:\n"
        "    os.environ['RQ_JOB_ID'] = '1'\n"
        "    logging.error('last')\n"
        "    os._exit(0)\n"
        "os.wait()\n"
    )

    with python(nodes, "-c", job) as worker:
        assert worker.wait(PATIENCE_SECONDS) == 0

    events = client.events(topic, consistency="linearizable")
    assert [each.payload["message"] for each in events] == ["last"]
