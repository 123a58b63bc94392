"""A service for each kind of server. The test writes `logs` and `shop` from the manual."""

import logging
import sys

import logs  # noqa: F401

log = logging.getLogger("service")
log.info("first")


def job(name):
    if name == "crash":
        raise LookupError("no card")
    log.info(name)


def wsgi(environ, respond):
    job(environ["PATH_INFO"][1:])
    respond("200 OK", [("content-length", "0")])
    return []


if "uvicorn" in sys.modules:
    from shop import app as asgi

    asgi.get("/{name}")(job)

if "--broker" in sys.argv:
    from celery import Celery

    app = Celery()
    app.task(job, name="job")
