"""Sends one request to a node as this client: with its token, its cluster and its session."""

from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import httpx

from ._addresses import Addresses
from ._attempts import Attempt
from ._errors import InvalidRequest, OutcomeUnknown, SekaliError, Unavailable, error_of
from ._retry import Sighting
from ._roster import Roster, members_of
from ._runtime import Runtime
from ._session import FENCED, Session
from ._settings import Settings
from ._span import Tenure
from ._wire import decode

# A proxy's maintenance page may ask for an hour, although the next request reaches another node.
PROXY_RETRY_AFTER_SECONDS_MAX = 2

_NEVER_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)

Headers = dict[str, str]


class Failed(Exception):
    """Anything but a node's response with the status 200. Without a response, it has no headers."""

    def __init__(self, error: SekaliError, headers: Headers | None = None) -> None:
        self.error = error
        self.headers = headers or {}


@dataclass
class Request:
    route: str
    content: bytes | None
    query: dict[str, Any]
    token: str
    session: str | None
    seconds: float
    deadline: float
    address: str | None


class Nodes:
    def __init__(self, runtime: Runtime, settings: Settings, urls: list[str]) -> None:
        self.roster = Roster(urls)
        self.urls = self.roster.urls
        self.identity: str | None = None
        """None before the first response, and while the cluster has none."""
        self.tenure = Tenure()
        self.session = Session()
        self.lock_session = Session()
        """Programs often cancel waits for locks, and each new epoch would cut off a redrive."""
        self.sightings: dict[int, Sighting] = {}
        """All calls add to them, so that calls with short timeouts get to a new cluster, too."""
        self.addresses = {
            node: Addresses(runtime, httpx.URL(url).host) for node, url in self.urls.items()
        }
        self._runtime = runtime
        self._headers = settings.headers

    def number_of(self, url: str) -> int:
        node = self.roster.number_of(url)
        self.addresses.setdefault(node, Addresses(self._runtime, httpx.URL(url).host))
        return node

    def session_for(self, route: str) -> str | None:
        return self._session_of(route).text if FENCED.fullmatch(route) else None

    def _session_of(self, route: str) -> Session:
        return self.lock_session if route.startswith("POST /locks/") else self.session

    async def send(self, node: int, asked: Request) -> tuple[dict[str, Any], Headers]:
        try:
            return self._read(node, await self._exchange(self.urls[node], asked))
        except BaseException as error:
            may_arrive = not isinstance(error, Failed) or isinstance(error.error, OutcomeUnknown)
            if asked.session is not None and may_arrive:
                self._session_of(asked.route).abandon(asked.session)
            raise

    def was_outdated(self, asked: Request, error: SekaliError) -> bool:
        """Whether only the identity or the session was refused. The next request has others."""
        field = error.facts.get("field")
        if field == "session" and asked.session is not None:
            generation = error.facts.get("generation", 0)
            self._session_of(asked.route).note_refusal(asked.session, generation)
            return True
        return field == "if_identity"

    def note_own(self, identity: str | None) -> None:
        """For a node that has served this client. One that refuses it may belong to anybody."""
        self.identity = self.identity or identity

    def note_failure(self, attempt: Attempt) -> None:
        """The dictionary is replaced, because other threads read it."""
        seen, node, shown = self.sightings, attempt.node, attempt.error.facts.get("identity")
        responses = seen[node].responses if node in seen else 0
        # Another thread may have moved the client there since.
        if attempt.outcome == "foreign" and shown != self.identity:
            # A node that was down may be back, so each further foreign address gives it a chance.
            kept = {other: one for other, one in seen.items() if responses or one.responses}
            self.sightings = kept | {node: Sighting(responses + 1, shown)}
        elif seen and not responses and seen is self.sightings:
            self.sightings = seen | {node: Sighting(0, None)}

    def move_to(self, identity: str | None) -> bool:
        """Returns False if another thread has done it."""
        self.sightings = {}
        # No call stands between the test and the stores, so no other thread does either.
        if self.identity == identity:
            return False
        self.tenure.has_ended = True
        self.identity = identity
        self.tenure = Tenure()
        self.roster.forget_cluster()
        self.session.begin_anew()
        self.lock_session.begin_anew()
        return True

    async def _exchange(self, url: str, asked: Request) -> httpx.Response:
        method, path = asked.route.split()
        query, headers = dict(asked.query), self._headers
        if self.identity is not None:
            query["if_identity"] = self.identity
        if asked.session is not None:
            query["session"] = asked.session
        if asked.token:
            headers = headers | {"authorization": f"Bearer {asked.token}"}
        try:
            target = (
                httpx.URL(url + path, params=query) if asked.query else _url(url + path, **query)
            )
            request = httpx.Request(method, target, content=asked.content, headers=headers)
        except httpx.InvalidURL as cause:
            raise InvalidRequest("invalid_request", str(cause)) from cause
        timeout = httpx.Timeout(asked.seconds).as_dict()
        request.extensions.update(timeout=timeout, deadline=asked.deadline)
        if asked.address is not None:
            request.extensions["sni_hostname"] = request.url.raw_host.decode()
            request.url = request.url.copy_with(host=asked.address)
        try:
            return await self._runtime.send(request)
        except httpx.RequestError as cause:
            kind = Unavailable if isinstance(cause, _NEVER_SENT) else OutcomeUnknown
            error = kind("unreachable", f"{url}: {cause!r}")
            error.__cause__ = cause
            raise Failed(error) from None

    def _read(self, node: int, response: httpx.Response) -> tuple[dict[str, Any], Headers]:
        # Each lookup in the headers of httpx searches all of them.
        url, headers, body = (
            self.urls[node],
            dict(response.headers.items()),
            decode(response.content),
        )
        shown = headers.get("sekali-identity")
        is_served = response.status_code == 200 and "sekali-position" in headers
        error = None
        if not (is_served and isinstance(body, dict)):
            error = error_of(url, response.status_code, body)
        # A node without an identity belongs to no cluster that has one.
        is_refused = error is not None and error.facts.get("field") == "if_identity"
        if self.identity not in (None, shown) and (shown is not None or is_refused):
            detail = f"{url} belongs to another cluster"
            raise Failed(Unavailable("unreachable", detail, {"identity": shown}))
        if shown is not None and self.sightings:
            self.sightings = {}
        if self.identity is not None and (news := headers.get("sekali-members")):
            self.roster.update(members_of(news), int(headers.get("sekali-applied", 0)))
        if error is None:
            return body, headers
        if headers.get("retry-after", "").isdecimal():
            seconds = int(headers["retry-after"])
            if error.code == "bad_response":
                seconds = min(seconds, PROXY_RETRY_AFTER_SECONDS_MAX)
            error.facts["retry_after"] = seconds
        raise Failed(error, headers)


@lru_cache
def _url(text: str, **preconditions: str) -> httpx.URL:
    """Writes repeat a few URLs, and parsing one takes a tenth of a request's time."""
    return httpx.URL(text, params=preconditions) if preconditions else httpx.URL(text)
