"""Receipts, and the atomics that give them."""

import math
import sys
import threading
from types import FrameType, TracebackType
from typing import Any, Self

from . import _native
from ._arguments import Duration, count_of, seconds
from ._errors import error
from ._life import running_loop
from ._shard_changes import ShardChanges
from ._totals import count_before_waits_end, uncounted
from ._waiting import (
    Steps,
    await_,
    may_block_thread,
    steady_time,
    twins,
    wait,
    wait_for,
    within,
)


class Receipt:
    """Stands for some changes, and lets you wait until they are safe. It is false if nothing was done."""

    def __init__(self, native: _native.Receipt | None) -> None:
        self._native = native

    def __bool__(self) -> bool:
        return self._native is not None and self._native.is_made()

    @property
    def token(self) -> str:
        """A short text. With it, `reach` waits at any node until these changes have arrived."""
        return self._made().token()

    def _made(self) -> _native.Receipt:
        if self._native is None:
            raise error("bad_call", "this atomic has not ended, or was undone; use its receipt after the with block")
        return self._native

    def saved(self, timeout: Duration | None = None) -> None:
        """Waits until the changes are on the disk of this node. After `timeout` seconds it raises TimedOut, and they
        stay. With workers=0, it waits for the disk of a member, for at most 30 s.
        """
        if timeout is None:
            wait_for(self._made().saved(may_block_thread()))
        else:
            wait(self._saved(timeout))

    async def asaved(self, timeout: Duration | None = None) -> None:
        """`saved` for asyncio."""
        await await_(self._saved(timeout))

    def _saved(self, timeout: Duration | None) -> Steps[None]:
        limit = None if timeout is None else seconds(timeout)
        yield from within(self._made().saved(), limit)

    def _copies(self, count: int, timeout: Duration | None = 5) -> Steps[None]:
        """Waits until the changes are on `count` disks. After `timeout` seconds it raises TimedOut, and they stay."""
        return self._on_disks(count_of(count, "count"), None if timeout is None else seconds(timeout))

    def _replicated(self, timeout: Duration | None = 5) -> Steps[None]:
        """Waits until the changes are on this disk, and on that of a second machine if the cluster has one.

        A machine on probation does not count, and an unreachable one does. After `timeout` seconds it raises TimedOut,
        and the changes stay.
        """
        return self._on_disks(_native.SECOND_MACHINE, None if timeout is None else seconds(timeout))

    def _archived(self, timeout: Duration | None = 10) -> Steps[None]:
        """Waits until the archive has the changes, and all that they depend on. That takes about a second.

        After `timeout` seconds it raises TimedOut, and the changes stay.
        """
        return self._on_disks(_native.IN_ARCHIVE, None if timeout is None else seconds(timeout))

    def _on_disks(self, count: int, timeout: float | None) -> Steps[None]:
        yield self._made().copies(count, timeout)

    copies, acopies = twins(_copies)
    replicated, areplicated = twins(_replicated)
    archived, aarchived = twins(_archived)


class ReceiptWithShards(Receipt):
    """For `main` and the sharded classes. In a method, `here` is the receipt of its shard."""

    def __init__(self, main: _native.Receipt, here: _native.Receipt | None, changes: ShardChanges) -> None:
        super().__init__(main)
        self._parts = [Receipt(one) for one in (main, here) if one is not None]
        self._changes = changes
        self._own = changes.own_places()

    @property
    def token(self) -> str:
        """That of `main`, and those of shards, separated by dots."""
        main, *others = [part.token for part in self._parts] + self._changes.tokens(self._own)
        return ".".join([main, *filter(None, others)])

    def saved(self, timeout: Duration | None = None) -> None:
        for part in self._parts:
            part.saved(timeout)

    def _saved(self, timeout: Duration | None) -> Steps[None]:
        for part in self._parts:
            yield from part._saved(timeout)

    def _on_disks(self, count: int, timeout: float | None) -> Steps[None]:
        until = steady_time() + (math.inf if timeout is None else timeout)
        for part in self._parts:
            yield from part._on_disks(count, None if timeout is None else max(until - steady_time(), 0))
        yield from self._changes.copies(self._own, count, until)


def _scope_of_dependency() -> Any:
    """The ASGI scope of the request, if FastAPI has called this code as a dependency."""
    frame: FrameType | None = sys._getframe(1)
    while frame and (module := frame.f_globals.get("__name__")) != "fastapi.routing":
        if module == "fastapi.dependencies.utils" and "request" in frame.f_locals:
            return getattr(frame.f_locals["request"], "scope", None)
        frame = frame.f_back
    return None


class _ThisThread(threading.local):
    def __init__(self) -> None:
        self.is_of_anyio = type(threading.current_thread()).__module__.startswith("anyio.")


_this_thread = _ThisThread()


class Atomic(Receipt):
    """Makes all changes of a with block at once, or none if it raises. After the block, it is their receipt."""

    _open: _native.Atomic | None = None

    def __init__(self, space: _native.Space) -> None:
        self._native = None
        self._space = space

    def __enter__(self) -> Self:
        if uncounted:
            count_before_waits_end()
        self._open = _native.Atomic(self._space)
        self._native = None
        # The loop runs again only if the block awaits. All nodes of the process would stand still meanwhile.
        loop = running_loop()
        self._guard = loop.call_soon(self._open.interrupt) if loop else None
        # FastAPI runs a dependency and its route as two tasks. The route must not go on as if it were in the atomic.
        if not loop and _this_thread.is_of_anyio:
            _native.refuse_other_tasks()
        if loop and "fastapi" in sys.modules and (scope := _scope_of_dependency()):
            self._end_before_answer(scope)
        return self

    def _end_before_answer(self, scope: dict[str, Any]) -> None:
        """FastAPI ends dependencies after its answer. The client would not learn that the atomic was undone."""
        before, after = scope.get("fastapi_function_astack"), scope.get("fastapi_inner_astack")
        if not (before and after):
            return

        async def end_dependencies(*failure: object) -> bool:
            return self._open is not None and bool(await after.__aexit__(*failure))

        before.push_async_exit(end_dependencies)

    def __exit__(self, kind: type[BaseException] | None, _: BaseException | None, __: TracebackType | None) -> None:
        begun, self._open = self._open, None
        if begun is None:
            raise error("bad_call", "this atomic has not begun, or has ended; use it in a with statement")
        try:
            if kind is None:
                self._native = begun.commit()
        finally:
            if self._native is None:
                begun.undo()
            if self._guard:
                self._guard.cancel()
