"""Publishes the runs of a recurring job as they fall due.

Once a minute, it reads the newest checkpoint, and does what `plan_of` decides. No failure ends it:
the next round catches up.
"""

import os
import re
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from math import inf
from typing import Any

from ._errors import SekaliError, closed_error, log
from ._models import Event
from ._publish import publish
from ._read import LINEARIZABLE
from ._recurring_plan import Checkpoint, Progress, plan_of
from ._router import Router, levels
from ._runtime import Channel
from ._schedule import DAY, MINUTE, Schedule
from ._span import Span
from ._wire import NAME_LENGTH_MAX, decode, encode, seconds_of

CATCH_UP_SECONDS = 2 * DAY
# After an outage, which the client reports by itself.
RETRY_SECONDS = 1
# A refusal in each round would look like an outage to the client, and fill the nodes' logs.
FORBIDDEN_RETRY_SECONDS = 3_600
# One level of a topic.
_NAME = re.compile(r"[\w-]{1,64}", re.ASCII)


class Recurring:
    """A recurring job that this instance publishes in the background."""

    def __init__(
        self,
        router: Router,
        name: str,
        event: Event,
        schedule: Schedule,
        catch_up_seconds: float | timedelta,
    ) -> None:
        catch_up = seconds_of(catch_up_seconds)
        if not isinstance(catch_up, int | float) or not MINUTE <= catch_up < 2**53:
            raise ValueError(f"catch_up_seconds must be at least {MINUTE}, not {catch_up!r}")
        if not isinstance(event.payload, dict | None):
            raise TypeError("the payload must be a dict")
        self._router = router
        self._runtime = runtime = router.runtime
        if runtime.closed:
            raise closed_error()
        runtime.check_background("recur()")
        self._name = name
        # The program may change its dict later.
        self._event = replace(event, payload=decode(encode(event.payload)))
        self._schedule = schedule
        self._catch_up = int(catch_up)
        self._checkpoint_topic = _checkpoint_topic_of(event.topic, name)
        # A forked child has none of its parent's threads, so it may make the call again.
        self._key = os.getpid(), self._checkpoint_topic
        if runtime.recurring.setdefault(self._key, self) is not self:
            raise ValueError(
                f"the recurring job {name} of {event.topic} already runs in this client; "
                "give each payload or schedule its own name"
            )
        start = self._minute()
        self._own = Progress(start, start)
        self._is_first = True
        self._is_unsaved = False
        # By the monotonic clock. Until then, it leaves the checkpoints alone.
        self._forbidden_until = -inf
        self._is_stopped = False
        self._span = Span(is_cancelled=lambda: self._is_stopped)
        self._wake_ups: Channel[bool] = runtime.channel()
        self._task = runtime.spawn(self._run())
        runtime.hold(self._give_back)

    def stop(self) -> None:
        """This instance publishes no more runs. Closing the client does the same."""
        self._runtime.let_go(self._give_back)
        if not self._is_stopped:
            self._runtime.recurring.pop(self._key, None)
        self._is_stopped = True
        self._wake_ups.put(True)
        self._task.cancel()

    def _give_back(self) -> list[Coroutine[Any, Any, None]]:
        self.stop()
        return []

    async def _run(self) -> None:
        while not self._is_stopped:
            try:
                pause = await self._round()
            except Exception as error:
                is_outage = isinstance(error, SekaliError) and error.retryable
                pause = RETRY_SECONDS if is_outage else MINUTE
                if not (is_outage or self._is_stopped or self._runtime.closed):
                    self._warn(f"cannot publish, and keeps trying: {error}")
            if pause > 0:
                await self._wake_ups.get(pause)

    async def _round(self) -> float:
        """Returns the seconds until the next round."""
        may_read, newest = await self._unless_forbidden(self._newest_checkpoint)
        shared = _checkpoint_of(newest, self._schedule) if newest else None
        now = self._minute()
        plan = plan_of(
            self._schedule, self._catch_up, self._own, self._is_first, self._is_unsaved, shared, now
        )
        await self._publish_runs(plan.runs)
        self._own, self._is_first = plan.progress, False
        if plan.missed:
            self._warn("has missed its runs from {} to {}".format(*map(_iso, plan.missed)))
        if plan.needs_checkpoint and may_read:
            may_write, _ = await self._unless_forbidden(
                lambda: publish(self._router, [self._checkpoint_after(newest)], span=self._span)
            )
            self._is_unsaved = not may_write
        return min(MINUTE, plan.progress.until + MINUTE - self._runtime.wall())

    async def _unless_forbidden[T](self, call: Callable[[], Awaitable[T]]) -> tuple[bool, T | None]:
        """Returns whether the call was allowed, and its result.

        The runs matter more than their checkpoints, so they go on by this instance's own progress.
        """
        now = self._runtime.monotonic()
        if now < self._forbidden_until:
            return False, None
        try:
            return True, await call()
        except SekaliError as error:
            if error.code != "forbidden":
                raise
        pattern = self._checkpoint_topic.removesuffix(self._name) + "*"
        self._warn(
            "will not catch up after a restart: "
            f"its token needs the rights publish and read for {pattern}"
        )
        self._forbidden_until = now + FORBIDDEN_RETRY_SECONDS
        return False, None

    async def _newest_checkpoint(self) -> dict[str, Any] | None:
        cluster = await self._router.cluster_of(self._checkpoint_topic, self._span)
        query = {"topic": self._checkpoint_topic, "order": "desc", "limit": 1, **LINEARIZABLE}
        while True:
            page = (await cluster.call("GET /events", query=query, span=self._span)).body
            if page["events"] or page["next"] is None:
                return next(iter(page["events"]), None)
            query["after"] = page["next"]

    async def _publish_runs(self, runs: list[int]) -> None:
        results = await publish(self._router, map(self._run_at, runs), span=self._span)
        if lost := next((result for result in results if result.conflict), None):
            self._warn(
                f"has lost its run {lost.event_id} to one with another payload; "
                "give each payload its own name"
            )

    def _run_at(self, at: int) -> Event:
        """With `run_at`, an instance whose clock is ahead cannot start a run early."""
        time = _iso(at)
        return replace(self._event, event_id=f"{self._name}/{time}", timestamp=time, run_at=time)

    def _checkpoint_after(self, newest: dict[str, Any] | None) -> Event:
        """The instances that have read the same checkpoint in one minute store one successor."""
        payload = {
            "cron": self._schedule.cron,
            "time_zone": self._schedule.time_zone,
            "since": _iso(self._own.since),
            "until": _iso(self._own.until),
        }
        event_id = f"{newest['position'] if newest else 0}/{payload['until']}"
        return Event(self._checkpoint_topic, payload, event_id=event_id)

    def _minute(self) -> int:
        return int(self._runtime.wall()) // MINUTE * MINUTE

    def _warn(self, text: str) -> None:
        log.warning("the recurring job %s of %s %s", self._name, self._event.topic, text)


def _checkpoint_topic_of(topic: str, name: str) -> str:
    """It is not below the job's topic, where the workers of a pattern would get it."""
    if not isinstance(name, str) or not _NAME.fullmatch(name):
        raise ValueError(f"the name {name} must have 1 to 64 letters, digits, - or _")
    own = f"sekali-recurring{'' if topic.startswith('/') else '.'}{topic}.{name}"
    if len(own) > NAME_LENGTH_MAX or "" in levels(own):
        raise ValueError(f"the topic of the checkpoints, {own}, is too long or has an empty level")
    return own


def _checkpoint_of(event: dict[str, Any], schedule: Schedule) -> Checkpoint | None:
    payload = event["payload"]
    if (payload.get("cron"), payload.get("time_zone")) != (schedule.cron, schedule.time_zone):
        return None
    try:
        times = payload["since"], payload["until"], event["received_at"]
        return Checkpoint(*(int(datetime.fromisoformat(time).timestamp()) for time in times))
    except KeyError, TypeError, ValueError:
        return None


def _iso(at: int) -> str:
    return f"{datetime.fromtimestamp(at, UTC):%Y-%m-%dT%H:%M:%S}.000Z"
