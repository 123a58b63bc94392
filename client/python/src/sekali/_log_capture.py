"""Leads to a handler also the errors that never reach the root logger."""

import importlib.util
import logging
import sys
import threading
from typing import Any

from ._log_handler import LogHandler

_SERVER_LOGGERS = ("uvicorn.error", "gunicorn.error")

_by_topic: dict[str, LogHandler] = {}


def capture_logs(topic: str, **options: Any) -> LogHandler:
    """Stores the records of this process and its forks, and unhandled exceptions.

    It takes the options of `LogHandler`. A second call for a topic returns the first handler,
    because a server may import its main module twice.
    """
    if topic not in _by_topic:
        handler = _by_topic[topic] = LogHandler(topic=topic, **options)
        _capture_servers(handler)
        _capture_celery(handler)
        _capture_crashes(handler)
    logging.getLogger().addHandler(_by_topic[topic])
    return _by_topic[topic]


def _capture_servers(handler: LogHandler) -> None:
    """Their loggers do not propagate. Servers replace their handlers, but leave their filters."""

    def forward(record: logging.LogRecord) -> bool:
        is_wanted = record.levelno >= max(logging.WARNING, handler.level)
        if is_wanted and not _reaches(logging.getLogger(record.name), handler):
            handler.handle(record)
        return True

    for name in _SERVER_LOGGERS:
        logging.getLogger(name).addFilter(forward)


def _capture_celery(handler: LogHandler) -> None:
    """A worker removes the handlers of the root logger, after it has imported the tasks."""

    def attach(logger: logging.Logger, **_: object) -> None:
        if not _reaches(logger, handler):
            logger.addHandler(handler)

    # A project's own celery.py can hide the package.
    spec = importlib.util.find_spec("celery")
    if spec is not None and spec.origin and spec.submodule_search_locations:
        signals = importlib.import_module("celery.signals")
        signals.after_setup_logger.connect(attach, weak=False)
        signals.after_setup_task_logger.connect(attach, weak=False)


def _capture_crashes(handler: LogHandler) -> None:
    """The earlier hooks print the traceback, so no other handler gets the record."""
    logger = logging.Logger("unhandled")
    logger.addHandler(handler)
    of_process = sys.excepthook
    of_thread = threading.excepthook

    def log(error: BaseException | None) -> None:
        if isinstance(error, Exception):
            logger.critical("unhandled %s", type(error).__name__, exc_info=error)

    def in_process(kind: type[BaseException], error: BaseException, traceback: Any) -> None:
        log(error)
        of_process(kind, error, traceback)

    def in_thread(arguments: threading.ExceptHookArgs) -> None:
        log(arguments.exc_value)
        of_thread(arguments)

    sys.excepthook = in_process
    threading.excepthook = in_thread


def _reaches(logger: logging.Logger | None, handler: LogHandler) -> bool:
    while logger is not None and handler not in logger.handlers:
        logger = logger.parent if logger.propagate else None
    return logger is not None
