"""A transactional outbox on PostgreSQL, for any Python application.

Execute `publishing` or `cancelling` in the transaction that changes your data. Run this file once
with `init` to create the table, and then without arguments as the relay. The relay may crash or run
twice, because both calls are idempotent. PGHOST, PGDATABASE and PGUSER name the database.
"""

import json
import logging
import sys
import time
from dataclasses import asdict
from datetime import UTC, datetime, timedelta
from typing import Any

import psycopg
import sekali

TABLE = """
    CREATE TABLE IF NOT EXISTS outbox (
        seq bigserial PRIMARY KEY,
        event json NOT NULL,
        cancel_in_group text,
        retry_at timestamptz NOT NULL DEFAULT '-infinity',
        refusal text
    )"""

Statement = tuple[str, list[str]]

log = logging.getLogger("outbox")


def publishing(event: sekali.Event) -> Statement:
    """Takes the `event()` of a typed topic. A delay counts from now, however late the relay is."""
    fields = asdict(event)
    if (delay := fields.pop("delay_sec")) is not None:
        span = delay if isinstance(delay, timedelta) else timedelta(seconds=delay)
        fields["run_at"] = datetime.now(UTC) + span
        if fields["timestamp"] is None:
            fields["key_from"] = "content"  # This time must not become part of the job's key.
    text = json.dumps(fields, default=lambda moment: moment.isoformat())
    return "INSERT INTO outbox (event) VALUES (%s)", [text]


def cancelling(topic: str, event_id: str, *, group: str) -> Statement:
    """A worker may take the job first, so its handler must still check that the job is wanted."""
    text = json.dumps({"topic": topic, "event_id": event_id})
    return "INSERT INTO outbox (event, cancel_in_group) VALUES (%s, %s)", [text, group]


def relay(client: sekali.Sekali, db: psycopg.Connection) -> int:
    """Sends the oldest rows in order, so that no cancellation overtakes its job."""
    rows = db.execute("""
        SELECT seq, event, cancel_in_group FROM outbox
        WHERE refusal IS NULL AND retry_at <= now() ORDER BY seq LIMIT 500""").fetchall()
    for seq, event, group in rows:
        try:
            send(client, event, group)
        except (sekali.SekaliError, TypeError) as error:
            hold_back(db, seq, error)
        else:
            db.execute("DELETE FROM outbox WHERE seq = %s", [seq])
    return len(rows)


def send(client: sekali.Sekali, event: dict[str, Any], cancel_in_group: str | None) -> None:
    if cancel_in_group is None:
        client.publish_many([sekali.Event(**event)])
    else:
        client.queue.group(event["topic"], cancel_in_group).discard(event_id=event["event_id"])


def hold_back(db: psycopg.Connection, seq: int, error: Exception) -> None:
    """Keeps a row from holding up the others, or raises an error that is not about the row."""
    code = getattr(error, "code", None)
    is_invalid = isinstance(error, sekali.InvalidRequest | TypeError) and code != "bad_response"
    if code == "group_not_found":
        log.warning("row %s waits for its group: %s", seq, error)
        db.execute("UPDATE outbox SET retry_at = now() + interval '1s' WHERE seq = %s", [seq])
    elif is_invalid or code == "event_not_found":
        log.error("row %s is refused, and stays in the table: %s", seq, error)
        db.execute("UPDATE outbox SET refusal = %s WHERE seq = %s", [str(error), seq])
    else:
        raise error


def relay_for_ever(client: sekali.Sekali) -> None:
    while True:
        try:
            with psycopg.connect(autocommit=True) as db:
                while True:
                    if relay(client, db) == 0:
                        time.sleep(0.2)
        except (psycopg.Error, sekali.SekaliError) as error:
            log.warning("the relay tries again: %s", error)
            time.sleep(1)


if __name__ == "__main__":
    if sys.argv[1:] == ["init"]:
        with psycopg.connect() as connection:
            connection.execute(TABLE)
    elif sys.argv[1:]:
        sys.exit("usage: python outbox.py [init]")
    else:
        relay_for_ever(sekali.Sekali())
