"""The nodes that a client knows, and which of them it uses. This file sends nothing.

It always uses those that the program has named. The cluster tells the addresses of its other
members, but they may not work from here. So one is used only after it has responded to a probe.
A node is a number, which it keeps for good.

There is no lock, which a fork could copy while it is held. A race costs at most another probe.
"""

from collections.abc import Mapping
from functools import lru_cache
from itertools import count

from ._settings import checked_url


class Roster:
    def __init__(self, urls: list[str]) -> None:
        self.urls = dict(enumerate(urls))
        self.given = tuple(range(len(urls)))
        self.in_use = self.given
        self.failing: set[int] = set()
        """Those that have failed since any node has served the client."""
        self._members: Mapping[str, str | None] = {}
        self._listed_at = 0
        self._ids: dict[int, str] = {}
        self._numbers = {url: node for node, url in self.urls.items()}
        self._unused_numbers = count(len(urls))

    @property
    def member_count(self) -> int | None:
        return len(self._members) or None

    def number_of(self, url: str) -> int:
        node = self._numbers.setdefault(url, next(self._unused_numbers))
        self.urls[node] = url
        return node

    def note_id(self, node: int, node_id: str) -> None:
        self._ids[node] = node_id

    def update(self, members: Mapping[str, str | None], applied_index: int) -> None:
        """`members` has the URL of each id. A node that lags may lack the newest."""
        if applied_index < self._listed_at:
            return
        self._members = {name: _usable(url) for name, url in members.items()}
        self._listed_at = applied_index
        urls = self._members.values()
        learned = self.in_use[len(self.given) :]
        self.in_use = (*self.given, *(node for node in learned if self.urls[node] in urls))

    def reserves(self, needs_https: bool) -> list[str]:
        """The members that are not in use. A token must not reach an unknown program."""
        ids = [self._ids.get(node) for node in self.given]
        used = [self.urls[node] for node in self.in_use]
        return [
            url
            for name, url in self._members.items()
            if url and name not in ids and url not in used
            if url.startswith("https:") or not needs_https
        ]

    def use(self, node: int) -> None:
        if node not in self.in_use and self.urls[node] in self._members.values():
            self.in_use = (*self.in_use, node)

    def beginning_at(self, node: int) -> tuple[int, ...]:
        """All nodes in use."""
        in_use = self.in_use
        place = in_use.index(node) if node in in_use else 0
        return in_use[place:] + in_use[:place]

    def after(self, node: int) -> int:
        return next((other for other in self.beginning_at(node) if other != node), node)

    def forget_cluster(self) -> None:
        self.in_use, self._members, self._listed_at, self._ids = self.given, {}, 0, {}


def members_of(header: str) -> dict[str, str | None]:
    return {name: url for name, _, url in (pair.partition("=") for pair in header.split())}


@lru_cache
def _usable(url: str | None) -> str | None:
    try:
        return checked_url(url)
    except ValueError:
        return None
