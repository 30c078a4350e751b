"""Totals: a page counts the rows outside of it only when the program asks for them.

A query cannot run inside an atomic, after a stop, or in a forked child. So all pages that still exist are counted before.
That blocks. So once an event loop has needed it, the pages of this process count at once.
"""

import asyncio
import math
import os
import weakref

from . import _native
from ._errors import Error
from ._waiting import Lasting, Steps, steady_time, wait

uncounted: set["weakref.ref[LaterTotal]"] = set()


class LaterTotal:
    """Counts the rows of a query once."""

    __slots__ = ("__weakref__", "_counted", "_query", "cls")
    is_allowed = True

    def __init__(self, cls: type, query: _native.Query) -> None:
        self.cls = cls
        self._query = query
        self._counted: dict[None, tuple[int, int]] = {}  # of two threads that count, the first wins
        uncounted.add(weakref.ref(self, uncounted.discard))

    def count(self) -> Steps[tuple[int, int]]:
        """The rows before the page, and all rows."""
        if not self._counted:
            query = self._query.copy()
            query.limit(0)
            reading = query.read()
            try:
                yield Lasting(reading, None)
            except GeneratorExit:
                reading.cancel()
                raise
            self._counted.setdefault(None, reading.result()[1:3])
            uncounted.discard(weakref.ref(self))
        return self._counted[None]


def count_all(seconds: float = math.inf, *, of: type | None = None) -> Steps[None]:
    """A page whose count fails tries again when its total is read, and raises there."""
    until = steady_time() + seconds
    for weak in uncounted.copy():
        if (total := weak()) and of in (None, total.cls) and steady_time() < until:
            try:
                yield from total.count()
            except Error:
                uncounted.discard(weak)


def count_before_waits_end() -> None:
    if uncounted and not _native.is_in_atomic():
        if asyncio._get_running_loop():
            LaterTotal.is_allowed = False
        wait(count_all())


os.register_at_fork(before=count_before_waits_end)
