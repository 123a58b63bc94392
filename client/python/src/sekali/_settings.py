"""Checks arguments, and takes missing ones from the environment."""

import os
import re
from collections.abc import Callable, Sequence

import httpx

from ._errors import log
from ._token import Token, TokenSource

TIMEOUT_SECONDS = 30.0
ATTEMPT_SECONDS = 3.0
# So long close() tries to give back what the client holds.
CLEAN_UP_SECONDS = 10.0
DURATION_SECONDS_MAX = 86_400

Nodes = str | Sequence[str] | Sequence[Sequence[str]]


class Settings:
    def __init__(
        self,
        nodes: Nodes | None,
        token: TokenSource | None,
        timeout: float,
        attempt_timeout: float,
        warn: Callable[[str], None] = lambda text: log.warning("%s", text),
    ) -> None:
        self.shards = _shards(os.environ.get("SEKALI_NODES", "") if nodes is None else nodes)
        self.timeout = in_range("timeout", timeout, 0.001)
        self.attempt_timeout = in_range("attempt_timeout", attempt_timeout, 0.001)
        self.headers = {"content-type": "application/json", "user-agent": "sekali-python"}
        self.token = Token(token)
        self.warn = warn


def in_range(
    name: str, value: float, low: float, high: float = DURATION_SECONDS_MAX, whole: bool = False
) -> float:
    if isinstance(value, bool) or not isinstance(value, int if whole else int | float):
        raise TypeError(f"{name} must be {'an integer' if whole else 'a number'}, not {value!r}")
    if not low <= value <= high:
        raise ValueError(f"{name} must be from {low} to {high}, not {value}")
    return value


def _shards(nodes: Nodes) -> list[list[str]]:
    lists: Sequence[Sequence[object]]
    if isinstance(nodes, str):
        lists = [shard.replace(",", " ").split() for shard in nodes.split(";")]
    else:
        lists = nodes if all(isinstance(each, list | tuple) for each in nodes) else [nodes]
    if not lists or not all(lists):
        raise ValueError("a list of nodes is empty: give their URLs, or set SEKALI_NODES")
    return [list(dict.fromkeys(map(checked_url, urls))) for urls in lists]


def checked_url(node: object) -> str:
    text = str(node)
    if "@" in text:
        raise ValueError("the URL of a node must not have credentials; give a token")
    wrong = ValueError(f"{text!r} is not the URL of a node, such as http://127.0.0.1:8001")
    try:
        url = httpx.URL(text)
    except httpx.InvalidURL as error:
        raise wrong from error
    if not re.fullmatch(r"https?://[^\s?#,;]+", text) or not url.host or (url.port or 0) > 65_535:
        raise wrong
    return text.rstrip("/")
