"""A name may have the addresses of several nodes, and a frozen one accepts connections.

So failures lead from the name through its other addresses, and then back to the name, with which
the system also tries other families.
"""

from ipaddress import ip_address

from ._runtime import Channel, Runtime


class Addresses:
    def __init__(self, runtime: Runtime, host: str) -> None:
        self.in_use: str | None = None
        """None leaves the choice to the system."""
        self._runtime = runtime
        self._host = host
        self._is_name = _is_name(host)
        self._is_left = False
        self._tried: set[str] = set()

    def leave(self, failed: str | None) -> None:
        """It looks nothing up, because the call may go on at another node."""
        if self._is_name and self.in_use == failed:
            self._is_left = True

    async def choose(self, seconds: float) -> str | None:
        if self._is_left and seconds > 0:
            found = await self._look_up(seconds)
            # The system begins with the first address.
            last = self.in_use or next(iter(found), "")
            tried = {last, *(self._tried if self.in_use else ())}
            others = set(found) - tried
            following = min([each for each in others if each > last] or others, default=None)
            # No call stands between the test and the stores, so no other thread does either.
            if self._is_left:
                self.in_use, self._tried, self._is_left = following, tried, False
        return self.in_use

    async def _look_up(self, seconds: float) -> list[str]:
        found: Channel[list[str]] = self._runtime.channel()

        async def look_up() -> None:
            found.put(await self._runtime.addresses_of(self._host))

        task = self._runtime.beside(look_up())
        try:
            return await found.get(seconds) or []
        finally:
            task.cancel()


def _is_name(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return True
    return False
