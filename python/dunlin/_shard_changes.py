"""Shard changes: the last change that this process has had each holder make in each shard, for `node.receipt()`.

Such a change is on the disk of its holder when its call returns. So only the copies can still be open.
"""

import dataclasses
import math
import threading
from contextvars import ContextVar
from typing import TypeAlias

from . import _native
from ._waiting import Steps, steady_time

TOKEN_LIFE = 60  # seconds. By then a change has arrived, or a crash has lost it
_Place: TypeAlias = tuple[str, int, str]  # the sharded space, the shard, and the holder
_HOLDER_IN_TOKEN = 21  # characters
_TOKENS_MAX = 16
_WAITS_MAX = 64  # at a time


@dataclasses.dataclass(eq=False)
class _Change:
    space: _native.Sharded
    key: str
    token: str
    is_spread: bool  # all holders that take calls have it
    confirmed: frozenset[int] = frozenset()  # the counts of copies for which a wait has succeeded
    settled_for_others: frozenset[int] = frozenset()  # the same, but perhaps the space keeps fewer

    def has(self, count: int, *, is_own: bool) -> bool:
        """SECOND_MACHINE may mean one copy or two, so it covers no other count. Nor does IN_ARCHIVE."""
        counts = self.confirmed if is_own else self.settled_for_others
        return not count or count in counts or any(count < other < _native.IN_ARCHIVE for other in counts)


class _Thread(threading.local):
    def __init__(self) -> None:
        self.places: dict[_Place, float] = {}


# The places that the running request has changed, and when. Without the middleware, nothing tells a request from the
# tasks that it starts, so all tasks of a thread share them.
_thread = _Thread()
of_request: ContextVar[dict[_Place, float]] = ContextVar("dunlin.shard_changes")


class ShardChanges:
    """For one run of a node. Any thread may use it."""

    def __init__(self) -> None:
        self._last: dict[_Place, _Change] = {}

    def __bool__(self) -> bool:
        return bool(self._last)

    def add(self, space: _native.Sharded, key: str, token: str, is_spread: bool) -> None:
        if not token:
            return
        place, now = (*space.place_of(key), token[:_HOLDER_IN_TOKEN]), steady_time()
        change = _Change(space, key, token, is_spread)
        # Answers may overtake each other. A later change of a holder covers its earlier ones.
        if space.is_later(key, token, self._last.setdefault(place, change).token):
            self._last[place] = change
        self.own_places()[place] = now

    def own_places(self) -> dict[_Place, float]:
        return of_request.get(_thread.places)

    def tokens(self, own: dict[_Place, float]) -> list[str]:
        """Only a change that some holder lacks needs one."""
        since = steady_time() - TOKEN_LIFE
        changes = (self._last.get(place) for place, time in own.copy().items() if time > since)
        return [one.token for one in changes if one and not one.is_spread][-_TOKENS_MAX:]

    def copies(self, own: dict[_Place, float], count: int, until: float) -> Steps[None]:
        """A holder that is lost fails only the requests that it has served."""
        since = steady_time() - TOKEN_LIFE
        changes = ((one, own.get(place, -math.inf) > since) for place, one in self._last.copy().items())
        lacking = [(one, is_own) for one, is_own in changes if not one.has(count, is_own=is_own)]
        for first in range(0, len(lacking), _WAITS_MAX):
            some, left = lacking[first : first + _WAITS_MAX], max(until - steady_time(), 0)
            waits = [one.space.copies(one.key, one.token, count, left, is_own) for one, is_own in some]
            for (one, is_own), wait in zip(some, waits, strict=True):
                if (yield wait):
                    one.settled_for_others |= {count}
                    if is_own:
                        one.confirmed |= {count}
