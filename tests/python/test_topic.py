"""Typed topics, and what surrounds a job in Python: its log records and Django's connections."""

import asyncio
import enum
import logging
import os
import subprocess
import sys
import threading
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal
from typing import Literal

import pydantic
import pytest
import sekali

from support import PACKAGE, PROGRAMS, python

DUE = datetime(2030, 1, 7, tzinfo=UTC)


class Unit(enum.Enum):
    PIECE = "piece"


@dataclass
class Line:
    price: Decimal
    unit: Unit = Unit.PIECE
    size: tuple[int, float] | None = None
    parts: dict[str, Line] = field(default_factory=dict)


@dataclass
class Invoice:
    amount: int
    due: datetime | None = None
    currency: Literal["EUR"] = "EUR"
    lines: list[Line] = field(default_factory=list)


class Model(pydantic.BaseModel):
    amount: int
    due: datetime | None = None
    currency: Literal["EUR"] = "EUR"
    lines: list[Line] = []


models = pytest.mark.parametrize("model", [Invoice, Model])


@models
def test_a_payload_comes_back_as_an_instance(client, nodes, topic, model):
    line = Line(Decimal("1.10"), size=(1, 2.5), parts={"lid": Line(Decimal(1))})
    invoice = model(amount=5, due=DUE, lines=[line])
    got = []
    stop = threading.Event()

    def handle(message):
        got.append(message.payload)
        stop.set()

    async def with_asyncio():
        async with sekali.AsyncSekali(nodes) as other:
            typed = other.topic(topic, model)
            assert not (await typed.publish("i-1", invoice)).conflict
            await typed.work(handle, group="async", stop=stop)
            got.append((await anext(typed.follow(after=0))).payload)

    invoices = client.topic(topic, model)
    invoices.publish("i-1", invoice)
    invoices.work(handle, group="threads", stop=stop)
    got.append(next(invoices.follow(after=0)).payload)
    stop.clear()
    asyncio.run(with_asyncio())

    assert got == [invoice] * 4
    assert sekali.Message.of(invoice).payload == invoice


@models
@pytest.mark.parametrize(
    ("wrong", "path"),
    [
        ({"amount": "much"}, "amount"),
        ({}, "amount"),
        ({"amount": 1, "due": "soon"}, "due"),
        ({"amount": 1, "currency": "XXX"}, "currency"),
        ({"amount": 1, "lines": [{"price": "1", "size": [1, "x"]}]}, "lines.0.size.1"),
    ],
)
def test_a_wrong_payload_is_refused_by_its_field(client, topic, model, wrong, path):
    invoices = client.topic(topic, model)
    stop = threading.Event()

    with pytest.raises(sekali.InvalidRequest, match=f"payload.{path}:"):
        invoices.publish("i-1", wrong)
    stored = client.publish(topic, wrong, event_id="i-1")
    with pytest.raises(sekali.PayloadError) as unfit:
        next(invoices.follow(after=0))
    options = {"stop": stop, "on_error": lambda *_: stop.set(), "retry_seconds": [600]}
    invoices.work(print, group="g", **options)

    [state] = client.queue.states(topic, "i-1")
    assert (stored.outcome, unfit.value.position) == ("accepted", stored.position)
    assert state.state == "retrying"
    assert state.reason.startswith(f"PayloadError: payload.{path}:")


def test_a_topic_refuses_what_it_cannot_do(client):
    with pytest.raises(sekali.InvalidRequest, match="pattern"):
        client.topic("a.*").publish("1", {})
    with pytest.raises(TypeError, match="group"):
        client.topic("a").work(print)
    with pytest.raises(TypeError, match="dataclass"):
        client.topic("a", int)


def test_mypy_names_the_field(tmp_path):
    pytest.importorskip("mypy")
    program = """
import dataclasses, pydantic, sekali
@dataclasses.dataclass
class Invoice:
    amount: int
class Model(pydantic.BaseModel):
    total: int
def plain(message: sekali.Message) -> None:
    print(message.payload["any"])
client = sekali.Sekali()
client.work("a", plain)
client.topic("a").publish("1", {"any": 1})
client.topic("a", Invoice).publish("1", Invoice(amount="x"))
client.topic("a", Model).publish("1", Model(total="x"))
client.topic("a", Invoice).work(lambda message: print(message.payload.amont), group="g")
client.topic("a", Invoice).publish("1", Model(total=1))
client.work("a", lambda _: client.topic("b", Invoice).event(Invoice(1), source=None))
client.topic("a", Model).event(Invoice(1))
"""
    command = [sys.executable, "-m", "mypy", "--strict", "--cache-dir", tmp_path, "-c", program]
    env = os.environ | {"MYPYPATH": str(PACKAGE / "src")}

    output = subprocess.run(command, env=env, capture_output=True, text=True, check=False).stdout

    errors = [line for line in output.splitlines() if " error: " in line]
    for error, name in zip(errors, ["amount", "total", "amont", "Invoice", "Model"], strict=True):
        assert f'"{name}"' in error


def test_a_log_record_names_its_job(client, nodes, topic):
    logger = logging.getLogger(topic)
    logger.addHandler(handler := sekali.LogHandler(nodes, topic=f"logs.{topic}"))
    stop = threading.Event()

    def handle(_):
        logger.warning("plain")
        logger.warning("own", extra={"job_id": 7})
        stop.set()

    client.publish(topic, event_id="i-1")
    client.work(topic, handle, group="mailer", stop=stop)
    logger.warning("outside")
    handler.close()

    records = [each.payload for each in client.events(f"logs.{topic}", consistency="linearizable")]
    assert [each.get("job_id") for each in records] == ["i-1", 7, None]
    assert (records[0]["job_topic"], records[0]["job_group"]) == (topic, "mailer")


@pytest.mark.parametrize("runtime", ["threads", "asyncio"])
def test_no_job_inherits_a_broken_connection_of_django(client, nodes, topic, tmp_path, runtime):
    client.publish_many(sekali.Event(topic) for _ in range(3))

    with python(nodes, PROGRAMS / "django_worker.py", topic, runtime, cwd=tmp_path) as worker:
        assert worker.wait() == 0

    assert client.queue.group(topic).info()[0].done == 3


@pytest.mark.parametrize("part", ["caches", "on_error", "async_to_sync"])
def test_django_neither_opens_nor_closes_too_much(client, nodes, topic, tmp_path, part):
    client.publish_many(sekali.Event(topic) for _ in range(3))

    with python(nodes, PROGRAMS / "django_connections.py", topic, part, cwd=tmp_path) as worker:
        assert worker.wait() == 0


@dataclass
class Charge:
    order: str


@dataclass
class Refund:
    order: str
    amount: int


@dataclass
class Void:
    order: str


@dataclass
class Tip(Refund):
    percent: int


@dataclass
class Booking:
    action: Charge | Refund | Void


class Login(pydantic.BaseModel):
    password: pydantic.SecretStr | None = None
    dry_run: bool = pydantic.Field(False, serialization_alias="dryRun")


def test_a_union_arrives_as_the_class_that_fits_best(client, topic):
    bookings = client.topic(topic, Booking)
    bookings.publish("1", Booking(Refund("o", 5)))

    assert next(bookings.follow(after=0)).payload == Booking(Refund("o", 5))


@pytest.mark.parametrize(
    ("payload", "field"),
    [
        (Booking(Void("o")), "action"),
        (Booking(Tip("o", 5, 10)), "action.percent"),
        (Login(password="abc"), "password"),
        (Login(dry_run=True), "dry_run"),
    ],
)
def test_a_payload_that_would_arrive_changed_is_refused(client, topic, payload, field):
    with pytest.raises(sekali.InvalidRequest, match=f"payload.{field}: would (not )?arrive"):
        client.topic(topic, type(payload)).publish("1", payload)
    with pytest.raises(sekali.InvalidRequest, match=f"payload.{field}: would"):
        client.topic(topic, type(payload)).event(payload)
    with pytest.raises(sekali.InvalidRequest, match=f"payload.{field}: would"):
        sekali.Event(topic, payload)


def work_once(client, topic, result, **options):
    """Returns the state of a job whose handler has returned `result`."""
    stop = threading.Event()
    client.publish(topic, event_id="job")
    client.work(topic, lambda _: stop.set() or result, stop=stop, **options)
    return client.queue.states(topic, "job")[0]


@models
def test_a_model_in_a_result_is_stored_as_publish_stores_it(client, topic, model):
    invoice = model(amount=5, due=DUE, lines=[Line(Decimal("1.10"))])
    name = f"{topic}.invoices"
    invoices = client.topic(name, model)
    invoices.publish("i-1", invoice)
    results = [invoices.event(invoice), sekali.Event(name, invoice)]

    job = work_once(client, topic, [*results, sekali.Event(name, {"all": [invoice]})])

    published, *stored = client.events(name)
    payload = published.payload
    assert [each.payload for each in stored] == [payload, payload, {"all": [payload]}]
    assert [each.event_id for each in stored] == [f"default/{job.key}/{n}" for n in range(3)]
    assert results[0] == results[1]


def test_a_secret_deep_in_a_result_is_not_stored_as_asterisks(client, topic):
    job = work_once(client, topic, sekali.Event(f"{topic}.x", {"all": [Login(password="abc")]}))

    assert (job.state, "payload.all.0.password" in job.reason) == ("dead", True)


@pytest.mark.parametrize(
    ("payload", "options", "field"),
    [
        ({"ids": {1}}, {}, "payload.ids"),
        ({}, {"event_id": None}, "event_id"),
        ({}, {"run_at": datetime(2030, 1, 1)}, "run_at"),
    ],
)
def test_event_raises_what_would_kill_the_job(client, payload, options, field):
    with pytest.raises(sekali.InvalidRequest, match=field):
        client.topic("a").event(payload, **options)


class Note(pydantic.BaseModel):
    kind: Literal["note"] = "note"
    author: str | None
    lang: str | None = "en"
    reply_to: str | None = pydantic.Field(None, alias="replyTo")
    parts: dict[str, list[Line]] = {}
    extra: dict[str, None] = {}


@pytest.mark.parametrize("is_root", [False, True])
def test_omit_unset_leaves_out_only_a_none_that_is_the_default(client, is_root):
    note = Note(
        author=None, lang=None, replyTo=None, parts={"a": [Line(Decimal(1))]}, extra={"b": None}
    )
    payload = pydantic.RootModel[Note](note) if is_root else note

    assert client.topic("a", type(payload), omit_unset=True).event(payload).payload == {
        "kind": "note",
        "author": None,
        "lang": None,
        "parts": {"a": [{"price": "1", "unit": "piece", "parts": {}}]},
        "extra": {"b": None},
    }


@models
def test_an_unset_field_is_null_unless_it_is_omitted(client, topic, model):
    client.topic(topic, model).publish("1", model(amount=5))
    client.topic(topic, model, omit_unset=True).publish("2", model(amount=5))

    assert ["due" in each.payload for each in client.events(topic)] == [True, False]


def test_an_option_that_is_none_counts_as_absent(client, topic):
    group = client.queue.group(topic)
    group.set_up(order=None, max_deliveries=None, paused=None)
    client.publish(topic, None, event_id="cancelled", source=None, run_at=None)

    assert group.discard(event_id="cancelled", topic=None, positions=None).count == 1
    assert work_once(client, topic, None, concurrency=None, exclusive=None).state == "done"
    assert len(list(client.events(topic, source=None, page_size=None))) == 2
    with pytest.raises(TypeError, match="group"):
        client.topic(topic).work(print, group=None)


def test_a_logging_filter_that_raises_hides_no_refusal(client, topic, monkeypatch):
    client.queue.group(topic).set_up()
    monkeypatch.setattr(logging.getLogger("sekali"), "filters", [lambda _: 1 / 0])

    with pytest.raises(sekali.SekaliError, match="change_order"):
        client.work(topic, print, order="source")
