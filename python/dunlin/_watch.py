"""Watches: iterators over changes, for threads and for asyncio."""

import threading
from collections.abc import Callable
from typing import Any, Generic, NamedTuple, Self, TypeVar

from . import _native
from ._arguments import Duration, seconds
from ._errors import error
from ._waiting import Lasting, Steps, twins

T = TypeVar("T")


class Change(NamedTuple):
    """What a watch reports about one object."""

    key: str
    """Empty if any object may have changed."""
    fields: list[str]
    """Those that may have changed. Empty in a sharded space."""
    erased: bool
    """True if these changes have erased the object."""
    remote: bool
    """True if another node has made some of these changes."""


class Watch(Generic[T]):
    """An iterator over changes, for `for` and `async for`. A with statement closes it.

    It has no queue: a slow reader gets one report for many changes. It ends when it is closed or the node stops.
    """

    def __init__(self, source: _native.Watch | _native.ShardWatch | _native.QueryWatch, convert: Callable[[Any], T]):
        self._source: _native.Watch | _native.ShardWatch | _native.QueryWatch | None = source
        self._convert = convert
        self._pending: _native.Operation | None = None
        self._reader = threading.Lock()

    def close(self) -> None:
        """Ends the watch. A reader that waits gets None."""
        self._source = None
        if pending := self._pending:
            pending.cancel()

    def _next(self, timeout: Duration | None = None) -> Steps[T | None]:
        """Waits for the next change. None if the watch has ended.

        Raises TimedOut after `timeout` seconds. A timeout or a cancellation loses no change.
        """
        if not self._reader.acquire(blocking=False):
            raise error("bad_call", "this watch has a reader already; make one watch for each")
        try:
            if not (source := self._source):
                return None
            pending = self._pending = self._pending or source.next()
            yield Lasting(pending, None if timeout is None else seconds(timeout))
            self._pending = None
            found = pending.result() if self._source else None
        finally:
            self._reader.release()
        return None if found is None else self._convert(found)

    next, anext = twins(_next)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        if (found := self.next()) is None:
            raise StopIteration
        return found

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        if (found := await self.anext()) is None:
            raise StopAsyncIteration
        return found

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()
