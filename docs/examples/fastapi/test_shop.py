"""Needs a database and a node that nothing else uses. Each test runs the lifespan again."""

import time
import uuid
from datetime import UTC, datetime, timedelta

import outbox
import psycopg
import pytest
import sekali
from fastapi.testclient import TestClient
from shop import app

TOMORROW = (datetime.now(UTC) + timedelta(days=1)).isoformat()


@pytest.fixture
def db():
    with psycopg.connect(autocommit=True) as connection:
        connection.execute(outbox.TABLE)
        connection.execute("TRUNCATE outbox")
        yield connection


@pytest.fixture
def client():
    with sekali.Sekali() as client:
        client.queue.group("payments", "ledger").set_up()
        yield client


@pytest.fixture
def order():
    """sekali remembers every id, so each test needs a new one."""
    return uuid.uuid4().hex


def until(holds):
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def states(client, db, order):
    """Those of the job and of its order."""
    [job] = client.queue.states("payments", order)
    return job.state, db.execute("SELECT state FROM orders WHERE id = %s", [order]).fetchone()[0]


def test_a_scheduled_payment_is_booked_by_the_next_lifespan(client, db, order):
    with TestClient(app) as http:
        assert http.put(f"/orders/{order}", json={"amount": 5, "pay_at": TOMORROW}).is_success
    outbox.relay(client, db)
    assert states(client, db, order) == ("scheduled", "open")

    with TestClient(app) as http:
        client.queue.group("payments", "ledger").redrive("scheduled", event_id=order)
        until(lambda: states(client, db, order) == ("done", "booked"))

        assert http.delete(f"/orders/{order}").status_code == 409
        assert http.get("/healthz").is_success


def test_a_payment_is_cancelled_before_the_relay_has_seen_it(client, db, order):
    with TestClient(app) as http:
        http.put(f"/orders/{order}", json={"amount": 5, "pay_at": TOMORROW})
        assert [http.delete(f"/orders/{order}").status_code for _ in range(2)] == [202, 202]

    assert outbox.relay(client, db) == 3
    assert states(client, db, order) == ("done", "cancelled")
    assert db.execute("SELECT * FROM outbox").fetchall() == []


def test_a_job_that_outruns_its_cancellation_books_nothing(client, db, order):
    with TestClient(app) as http:
        http.put(f"/orders/{order}", json={"amount": 5, "pay_at": TOMORROW})
        outbox.relay(client, db)
        http.delete(f"/orders/{order}")
        client.queue.group("payments", "ledger").redrive("scheduled", event_id=order)

        until(lambda: states(client, db, order)[0] == "done")

    assert states(client, db, order) == ("done", "cancelled")


def test_a_cancellation_waits_for_its_group_and_holds_up_no_other_row(client, db, order):
    topic = f"reminders.{order}"
    with db.transaction():
        db.execute(*outbox.publishing(client.topic(topic).event({}, event_id="a", delay_sec=900)))
        db.execute(*outbox.cancelling(topic, "a", group="mailer"))
        db.execute(*outbox.publishing(client.topic(topic).event({}, event_id="b", delay_sec=900)))
    outbox.relay(client, db)
    assert client.get(topic, "b") is not None

    mailer = client.queue.group(topic, "mailer")
    mailer.set_up()
    until(lambda: outbox.relay(client, db) == 1)

    assert [job.event_id for job in mailer.messages("scheduled")] == ["b"]
