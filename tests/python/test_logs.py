"""The handler for `logging`."""

import json
import logging
import socket
import threading
from contextlib import closing
from datetime import timedelta
from subprocess import PIPE

import httpx
import pytest
import sekali
import structlog
from sekali._log_shipper import Shipper

from fakes import NODES, LosesFirstResponse, ok, problem
from support import PATIENCE_SECONDS, PROGRAMS, python, until


def logger_of(handler):
    logger = logging.Logger("shop")
    logger.addHandler(handler)
    return logger


def stored(client, topic, **filters):
    return [each.payload for each in client.events(topic, consistency="linearizable", **filters)]


def test_equal_lines_are_all_kept_and_a_retry_is_stored_once(client, nodes, topic):
    transport = LosesFirstResponse("/publish")
    with closing(sekali.LogHandler(nodes, topic=topic, transport=transport)) as handler:
        record = logging.makeLogRecord({"msg": "same"})
        for _ in range(2_500):
            handler.handle(record)

    assert (len(stored(client, topic)), handler.dropped, transport.due) == (2_500, 0, set())


def test_extra_and_exceptions_become_fields_that_a_search_finds(client, nodes, topic):
    extra = {"id": 2**64 + 1, "host": "db", "ratio": float("nan"), "long": "x" * 2_000_000}
    with closing(sekali.LogHandler(nodes, topic=topic)) as handler:
        try:
            raise ValueError("no card")
        except ValueError:
            logger_of(handler).exception("file %s failed", "a\udc80", extra=extra)

    [found] = stored(client, topic, q="level:>=error exception.type:ValueError")
    assert found["message"] == r"file a\udc80 failed"
    assert (found["id"], found["extra_host"], found["ratio"]) == (2**64 + 1, "db", "nan")
    assert 'raise ValueError("no card")' in found["exception"]["stacktrace"]
    assert "[1934464 characters cut]" in found["long"]


def test_structured_records_keep_their_fields_and_their_own_level(client, nodes, topic):
    cart = {"id": 7, "age": timedelta(hours=1)}
    cart["cart"] = cart
    with closing(sekali.LogHandler(nodes, topic=topic)) as handler:
        log = logger_of(handler)
        structlog.wrap_logger(log, [structlog.processors.JSONRenderer()]).error("json", order=7)
        log.error({"event": "dict", "order": 7, "level": "info"})
        log.error("nested", extra={"cart": cart})
        log.error("ticket", extra={"severity": "info"})
        log.log(45, "custom")
        log.info('{"event":"long","amount":0.123456789012345678901}')
        log.info('{"deep":' + "[" * 80 + "]" * 80 + "}")
        log.info("{calm", extra={"severity": "critical"})

    def found(query):
        return [each["message"] for each in stored(client, topic, q=query)]

    assert (found("678901"), len(found("deep"))) == (["long"], 1)
    assert found("order:7") == ["json", "dict"]
    assert found('cart.id:7 cart.age:"1:00:00"') == ["nested"]
    assert found("level:>=error") == ["json", "dict", "nested", "ticket", "custom"]
    assert found("level:info severity:critical") == ["{calm"]


def test_behind_a_queue_no_request_causes_a_record(client, nodes, topic):
    code = f"""
import logging.handlers, queue, sekali
records = queue.Queue()
handler = sekali.LogHandler(topic="{topic}")
logging.basicConfig(level="DEBUG", handlers=[logging.handlers.QueueHandler(records)])
logging.handlers.QueueListener(records, handler).start()
logging.error("one")
for _ in range(2):
    records.join()
    handler.flush()
"""
    with python(nodes, "-c", code) as program:
        assert program.wait() == 0

    assert len(stored(client, topic)) == 1


def test_the_crashes_of_a_thread_and_of_the_program_are_stored_once(client, nodes, topic):
    code = f"""
import threading, sekali
sekali.capture_logs("{topic}")
sekali.capture_logs("{topic}")
thread = threading.Thread(target=int, args=["x"])
thread.start()
thread.join()
1 / 0
"""
    with python(nodes, "-c", code, stderr=PIPE) as program:
        assert program.communicate()[1].count("Traceback") == 2

    kinds = [each["exception"]["type"] for each in stored(client, topic, q="level:fatal")]
    assert kinds == ["ValueError", "ZeroDivisionError"]


def test_a_blocking_handler_needs_no_exit_hook(client, nodes, topic):
    code = f"""
import logging, os, sekali
sekali.capture_logs("{topic}", blocking=True)
logging.error("last")
os._exit(0)
"""
    with python(nodes, "-c", code) as program:
        assert program.wait() == 0

    assert len(stored(client, topic)) == 1


def test_a_bad_record_costs_only_itself(client, nodes, topic, capfd):
    with closing(sekali.LogHandler(nodes, topic=topic)) as handler:
        log = logger_of(handler)
        log.info("a")
        log.info("deep", extra={"x": json.loads("[" * 80 + "]" * 80)})
        log.info("%d", "no number")
        log.info("b")

    assert [each["message"] for each in stored(client, topic)] == ["a", "b"]
    assert handler.dropped == 2
    assert "invalid_event" in capfd.readouterr().err


def test_a_hanging_node_blocks_nobody_and_the_overflow_is_counted(capfd, monkeypatch):
    monkeypatch.setattr("sekali._log_shipper.REPORT_SECONDS", PATIENCE_SECONDS)
    entered, thawed, sent = threading.Event(), threading.Event(), []

    def respond(request):
        entered.set()
        thawed.wait()
        sent.extend(int(each["payload"]["message"]) for each in json.loads(request.content))
        return ok()

    options = {"transport": httpx.MockTransport(respond), "buffer_bytes": 10_000}
    with closing(sekali.LogHandler(NODES, topic="logs", **options)) as handler:
        for n in range(1_000):
            logger_of(handler).info("%03d", n)
            assert entered.wait(PATIENCE_SECONDS)
        assert "dropped 1 log records" in capfd.readouterr().err
        thawed.set()

    assert 10 < len(sent) < 100
    assert sent == list(range(1_000 - handler.dropped))
    assert f"dropped {handler.dropped - 1} log records" in capfd.readouterr().err


def test_a_wrong_token_is_reported_at_once_and_the_records_wait_for_a_new_one(capfd):
    token, errors = ["old"], []

    def respond(request):
        is_valid = request.headers["authorization"] == "Bearer new"
        return ok() if is_valid else problem(401, "unauthenticated")

    options = {"token": lambda: token[0], "transport": httpx.MockTransport(respond)}
    with closing(sekali.LogHandler(NODES, topic="logs", **options)) as handler:
        logger_of(handler).info("a")
        until(lambda: errors.append(capfd.readouterr().err) or "unauthenticated" in "".join(errors))
        token[0] = "new"

    assert handler.dropped == 0
    until(lambda: errors.append(capfd.readouterr().err) or "works again" in "".join(errors))


@pytest.mark.parametrize("method", ["os.fork", "fork", "forkserver", "spawn"])
def test_each_process_flushes_its_records_and_none_about_requests(client, nodes, topic, method):
    with python(nodes, PROGRAMS / "forks.py", method, topic) as program:
        assert program.wait() == 0

    assert sorted(each["message"] for each in stored(client, topic)) == ["after", "before", "child"]


def test_the_handler_outlives_a_new_configuration_without_delaying_it(client, nodes, topic):
    code = f"""
import logging.config
handler = {{"class": "sekali.LogHandler", "topic": "{topic}", "flush_timeout": 3600}}
logging.config.dictConfig(dict(version=1, handlers=dict(h=handler), root=dict(handlers=["h"])))
logging.error("before")
logging.config.dictConfig(dict(version=1, disable_existing_loggers=False))
logging.error("after")
"""
    with python(nodes, "-c", code) as program:
        assert program.wait(PATIENCE_SECONDS) == 0

    assert [each["message"] for each in stored(client, topic)] == ["before", "after"]


def test_a_program_exits_while_its_node_is_silent_and_says_what_it_drops():
    code = """
import logging, sekali
logging.getLogger().addHandler(sekali.LogHandler(topic="logs", flush_timeout=0.2))
logging.error("a")
logging.error("b")
"""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with python([url], "-c", code, stderr=PIPE) as program:
            assert program.communicate()[1].count("dropped 2 log records") == 1
            assert program.returncode == 0


def test_a_backlog_passes_a_link_that_is_too_slow_for_a_full_batch():
    sent = []

    def send(body, _seconds):
        if len(body) > 20_000:
            raise sekali.OutcomeUnknown("outcome_unknown", "timed out")
        sent.extend(map(int, json.loads(body)))

    with closing(Shipper(send, lambda: None, 10**6)) as shipper:
        for n in range(1_000):
            shipper.add(b'"%0300d"' % n)
        shipper.flush(PATIENCE_SECONDS)

    assert sent == list(range(1_000))


def test_an_exit_hook_that_runs_after_that_of_the_handler_can_log(client, nodes, topic):
    code = f"""
import atexit, logging.config
atexit.register(logging.error, "late")
import sekali
logging.getLogger().addHandler(sekali.LogHandler(topic="{topic}"))
logging.config.dictConfig(dict(version=1))
"""
    with python(nodes, "-c", code) as program:
        assert program.wait() == 0

    assert len(stored(client, topic)) == 1


def test_a_thread_that_outlives_the_target_of_its_process_can_log(client, nodes, topic):
    code = f"""
import logging, multiprocessing, threading, sekali
logging.getLogger().addHandler(sekali.LogHandler(topic="{topic}"))
def late():
    threading.main_thread().join()
    logging.error("late")
context = multiprocessing.get_context("fork")
context.Process(target=lambda: threading.Thread(target=late).start()).start()
"""
    with python(nodes, "-c", code) as program:
        assert program.wait() == 0

    assert len(stored(client, topic)) == 1


def test_the_report_at_the_exit_names_a_wrong_ca():
    code = """
import httpx, logging, queue, sekali
attempts = queue.SimpleQueue()
def refuse(request):
    attempts.put(request)
    raise httpx.ConnectError("CERTIFICATE_VERIFY_FAILED")
handler = sekali.LogHandler(topic="logs", flush_timeout=0, transport=httpx.MockTransport(refuse))
logging.getLogger().addHandler(handler)
logging.error("a")
attempts.get(), attempts.get()
"""
    with python(NODES, "-c", code, stderr=PIPE) as program:
        assert "CERTIFICATE_VERIFY_FAILED" in program.communicate()[1]


POOL = """
import logging, multiprocessing, sekali
logging.getLogger().addHandler(sekali.LogHandler(topic="{}", flush_timeout={}))
with multiprocessing.get_context("fork").Pool({}) as pool:
    pool.map(logging.error, range(40))
"""


def test_the_end_of_a_pool_loses_no_record_of_its_workers(client, nodes, topic):
    with python(nodes, "-c", POOL.format(topic, PATIENCE_SECONDS, 3)) as program:
        assert program.wait() == 0

    assert sorted(int(each["message"]) for each in stored(client, topic)) == list(range(40))


def test_the_worker_of_a_pool_waits_for_a_silent_node_only_once():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with python([url], "-c", POOL.format("logs", 0.2, 1), stderr=PIPE) as program:
            assert program.communicate()[1].count("lost if this process ends first") == 1


def test_the_end_of_a_pool_loses_no_record_of_a_renamed_worker(client, nodes, topic):
    options = "1, lambda: setattr(multiprocessing.current_process(), 'name', 'resizer')"
    with python(nodes, "-c", POOL.format(topic, PATIENCE_SECONDS, options)) as program:
        assert program.wait() == 0

    assert len(stored(client, topic)) == 40


def test_the_worker_of_a_pool_can_wait_under_the_lock_of_another_handler(nodes, topic):
    code = f"""
import logging.handlers, multiprocessing, sekali
target = sekali.LogHandler(topic="{topic}", flush_timeout={PATIENCE_SECONDS})
logging.basicConfig(level="DEBUG", handlers=[logging.handlers.MemoryHandler(9, target=target)])
with multiprocessing.get_context("fork").Pool(1) as pool:
    pool.apply(logging.error, ["failed"])
"""
    with python(nodes, "-c", code, stderr=PIPE) as program:
        assert "not stored yet" not in program.communicate()[1]
        assert program.returncode == 0
