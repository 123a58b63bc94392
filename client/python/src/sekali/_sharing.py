"""Lets calls that run at the same time share requests.

A sender takes all calls that wait, as far as they fit, and no call waits for others to come. While
all senders are busy, the next request fills up.

A call can leave its request, at its deadline or by cancellation. The request goes on for the
others, and its next attempt is without that call. Nothing of a refused request is stored. So the
call that is to blame is left to send a request of its own, which gets its own error. The others
share once more, and go alone after a second refusal, because a refusal names only one wrong event.

A call joins without the lock, because a signal handler may interrupt it to make another.
"""

import math
import os
import threading
from collections import deque
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import partial
from typing import Any

from ._attempts import Attempts
from ._cluster import Cluster, Fields, Reply
from ._errors import SekaliError
from ._runtime import Channel, Runtime
from ._span import Span

# While the nodes work on one request, the next can be on its way.
SHARED_REQUESTS_MAX = 2
# Calls share only small requests, so that none waits long for the events of others.
SHARED_EVENTS_MAX = 1_000
SHARED_BYTES_MAX = 512 * 1024
# One call may cause these outages, so the others must not wait for their end.
_OF_ONE_CALL = ("limit_reached", "upgrading")


def half_of(calls: int, runtime: Runtime) -> int:
    """The program works on the calls of one request while the nodes work on those of the other."""
    return max(min(calls, runtime.worth_a_request), (calls + 1) // 2, 1)


class Share[T]:
    """What one call adds to a request: `count` events as JSON, without brackets."""

    reply: Reply | None = None
    """None if the call must go on alone."""
    results: list[Fields]
    """Those of its own events."""
    in_doubt = False
    """An attempt may have had an effect."""
    has_ended = False
    was_spared = False
    deadline = math.inf
    request: SharedRequest[T] | None = None
    on_end: Callable[[Any], None]
    """It gets the share, perhaps under the lock."""
    wake_next: Callable[[], None] | None = None

    def __init__(self, item: T, events: bytes, count: int, key: object = None) -> None:
        """Only calls with the same `key` can share a request."""
        self.item = item
        self.events = events
        self.count = count
        self.key = key

    def end(self) -> None:
        self.leave()
        if not self.has_ended:
            self.has_ended = True
            self.on_end(self)

    def leave(self) -> None:
        if self.request is not None:
            self.in_doubt |= self.request.may_take_effect
            self.request = None


class SharedRequest[T]:
    def __init__(self, shares: list[Share[T]], lock: threading.Lock) -> None:
        self.shares = shares
        """Those of the latest attempt."""
        self.attempts: Attempts | None = None
        self._lock = lock
        self._pid = os.getpid()
        self._is_sending = False
        self._failure_before: SekaliError | None = None

    @property
    def may_take_effect(self) -> bool:
        """Until its failure is noted, an attempt counts as on its way."""
        if self.attempts is None:
            return False
        is_on_its_way = self._is_sending and self.attempts.last is self._failure_before
        return is_on_its_way or self.attempts.in_doubt

    async def send(
        self,
        cluster: Cluster,
        route: str,
        body_of: Callable[[list[Share[T]], bytes], bytes],
        span: Span,
    ) -> Reply:
        """It goes on while any call waits. `body_of` gets an attempt's shares and events."""
        now = cluster.runtime.monotonic
        timeout = max(share.deadline for share in self.shares) - now()
        self.attempts = attempts = Attempts()

        def body(_: float) -> bytes:
            with self._lock:
                self._is_sending, at = False, now()
                for share in self.shares:
                    if share.deadline <= at and not share.has_ended:
                        share.end()
                self.shares = [share for share in self.shares if not share.has_ended]
                self._is_sending, self._failure_before = True, attempts.last
            return body_of(self.shares, b",".join([one.events for one in self.shares if one.count]))

        span = replace(span, timeout=timeout, is_cancelled=self._is_unwanted)
        try:
            return await cluster.call(route, body, final=_OF_ONE_CALL, span=span, attempts=attempts)
        except SekaliError:
            self._is_sending = False
            raise

    def _is_unwanted(self) -> bool:
        """Greenlets survive a fork."""
        return all(share.has_ended for share in self.shares) or self._pid != os.getpid()


class Sharing[T]:
    def __init__(
        self,
        runtime: Runtime,
        send: Callable[[SharedRequest[T]], Awaitable[Reply]],
        timeout: float = math.inf,
        shares_max: Callable[[], int] = lambda: SHARED_EVENTS_MAX,
        woken_at_once: int = SHARED_EVENTS_MAX,
    ) -> None:
        """Of the calls that have joined a request, each further one is woken by an earlier one."""
        self._runtime = runtime
        self._send = send
        self._timeout = timeout
        self._shares_max = shares_max
        self._woken_at_once = woken_at_once
        self._pid = os.getpid()
        self._waiting: deque[Share[T]] = deque()
        self._lock = threading.Lock()
        self._idle_senders = set(range(SHARED_REQUESTS_MAX))
        self._is_gathering = False
        self._latest: SharedRequest[T] | None = None
        # When a request has last been answered that had no room for all who waited.
        self._backlog_moved_at = -math.inf

    @property
    def has_waiting(self) -> bool:
        return bool(self._waiting)

    @property
    def last_failure(self) -> SekaliError | None:
        """Why the latest request does not succeed."""
        attempts = self._latest.attempts if self._latest else None
        return attempts.last if attempts else None

    def add(self, share: Share[T]) -> None:
        """It ends with a reply, or when the call must go on alone."""
        if share.count > SHARED_EVENTS_MAX or len(share.events) > SHARED_BYTES_MAX:
            return share.end()
        self._waiting.append(share)
        self._start_sender()

    async def join(self, share: Share[T]) -> None:
        """Adds it, and waits for its end or its deadline."""
        now = self._runtime.monotonic
        share.deadline = now() + self._timeout
        ended: Channel[Share[T]] = self._runtime.channel()
        share.on_end = ended.put
        try:
            self.add(share)
            left = self._timeout
            while left > 0 and not await ended.get(left):
                if share.request is None:
                    self._extend(share)
                left = share.deadline - now()
        finally:
            if not share.has_ended:
                with self._lock:
                    share.end()
            if share.wake_next is not None:
                share.wake_next()

    def _extend(self, share: Share[T]) -> None:
        """The wait in a backlog counts only while that does not move."""
        share.deadline = max(share.deadline, self._backlog_moved_at + self._timeout)

    def _start_sender(self) -> None:
        if self._is_gathering or not (self._waiting and self._idle_senders):
            return
        if self._pid != os.getpid():
            return
        try:
            sender = self._idle_senders.pop()
        except KeyError:
            return
        try:
            self._is_gathering = True
            self._runtime.beside(self._drain(sender))
        except BaseException:  # Such as KeyboardInterrupt.
            self._is_gathering = False
            self._idle_senders.add(sender)
            raise

    async def _drain(self, sender: int) -> None:
        try:
            while self._pid == os.getpid():
                await self._gather()
                request, is_full = self._take()
                if request is None:
                    break
                self._start_sender()
                if await self._serve(request) and is_full:
                    self._backlog_moved_at = self._runtime.monotonic()
            else:
                self._dismiss_waiting()  # No sender serves the greenlets that have survived a fork.
        except BaseException:
            self._is_gathering = False
            self._dismiss_waiting()
            raise
        finally:
            self._idle_senders.add(sender)
        self._start_sender()  # A call may have come since the last look, and found no idle sender.

    async def _gather(self) -> None:
        """Lets the calls run that are ready to, such as those that the last reply has woken."""
        self._is_gathering = True
        before = -1
        while before < len(self._waiting) < self._shares_max() or before < 0:
            before = len(self._waiting)
            await self._runtime.sleep(0)
        self._is_gathering = False

    def _take(self) -> tuple[SharedRequest[T] | None, bool]:
        """Also returns whether the limits of a request have left calls behind."""
        request: SharedRequest[T] = SharedRequest([], self._lock)
        shares, waiting, shares_max = request.shares, self._waiting, self._shares_max()
        passed: list[Share[T]] = []
        count = size = 0
        is_full = False
        with self._lock:
            while waiting and len(shares) < shares_max and not is_full:
                if (share := waiting.popleft()).has_ended:
                    continue
                if shares and share.key is not shares[0].key:
                    passed.append(share)
                    continue
                count, size = count + share.count, size + len(share.events)
                if is_full := count > SHARED_EVENTS_MAX or size > SHARED_BYTES_MAX:
                    passed.append(share)
                    continue
                self._extend(share)
                share.request = request
                shares.append(share)
            waiting.extendleft(reversed(passed))
        return request if shares else None, is_full or count == SHARED_EVENTS_MAX

    async def _serve(self, request: SharedRequest[T]) -> bool:
        """Returns whether a node has judged its events."""
        self._latest = request
        try:
            reply = await self._send(request)
            self._hand_out(request, reply)
            self._latest = None
            return True
        except SekaliError as error:
            self._spare_innocent(request, error.facts.get("index"))
            return not error.retryable and "index" in error.facts
        except Exception:
            pass  # Each call meets it again, and raises it to its own caller.
        finally:
            with self._lock:
                for share in request.shares:
                    if share.request is request:
                        share.end()
        return False

    def _hand_out(self, request: SharedRequest[T], reply: Reply) -> None:
        results: list[Any] = reply.body.get("results", [])
        if len(results) != sum(share.count for share in request.shares):
            raise ValueError("the response does not have one result for each event")
        place = 0
        with self._lock:
            served = [share for share in request.shares if not share.has_ended]
            for earlier, later in zip(served, served[self._woken_at_once :], strict=False):
                earlier.wake_next, later.on_end = partial(later.on_end, later), lambda _: None
            for share in request.shares:
                if not share.has_ended:
                    share.results = results[place : place + share.count]
                    share.in_doubt |= reply.repeated
                    share.request, share.reply = None, reply
                    share.end()
                place += share.count

    def _spare_innocent(self, request: SharedRequest[T], index: int | None) -> None:
        """If a refusal names an event, the other calls wait again, at the head of the line."""
        if index is None or not 0 <= index < sum(share.count for share in request.shares):
            return
        innocent = []
        with self._lock:
            for share in request.shares:
                if not (0 <= index < share.count or share.has_ended or share.was_spared):
                    share.was_spared = True
                    share.leave()
                    innocent.append(share)
                index -= share.count
            self._waiting.extendleft(reversed(innocent))

    def _dismiss_waiting(self) -> None:
        with self._lock:
            while self._waiting:
                self._waiting.popleft().end()
