"""The calls of _retention.py for the blocking client."""

from ._on_threads import blocking
from ._retention import AsyncRetention


class Retention:
    def __init__(self, inner: AsyncRetention) -> None:
        self._inner = inner

    rules = blocking(AsyncRetention.rules)
    set_rules = blocking(AsyncRetention.set_rules)
    change_rule = blocking(AsyncRetention.change_rule)
    forget = blocking(AsyncRetention.forget)
    forget_topic = blocking(AsyncRetention.forget_topic)
    preview_forget = blocking(AsyncRetention.preview_forget)
    purge_progress = blocking(AsyncRetention.purge_progress)
