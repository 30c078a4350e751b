"""Transactions: runs a function until it commits. lib/transact/call.hpp decides what happens after a conflict."""

import asyncio
import contextlib
import functools
import inspect
import json
import weakref
from collections.abc import Callable
from typing import Any

from . import _native
from ._arguments import shown
from ._attempt import Attempt, Home, Iterators, Wanted, current, include_pools, running
from ._caller import warn
from ._errors import NotFound, error
from ._life import is_testing
from ._waiting import Steps, await_, wait

USUAL_TIMEOUT = 10
_busy_loops: weakref.WeakSet[asyncio.AbstractEventLoop] = weakref.WeakSet()  # they run transactions


@functools.cache
def _watch_changes() -> None:
    """Programs without transactions do not pay for that."""
    _native.mark_transactions_in(current)
    include_pools()


class _Call:
    """Each attempt is a with block, which ends with `take`."""

    def __init__(self, place: Callable[[], Steps[Home]], once: str | None, timeout: float, *, read_only: bool, is_awaited: bool) -> None:
        self.result: Any = None
        self.wanted: Wanted | None = {} if is_awaited else None
        self._place, self._once, self._timeout, self._read_only = place, once, timeout, read_only
        self._used_up: Iterators = {}
        self._needs_thread = False
        self._discards_run = is_testing()  # so that a function which cannot be repeated fails its first test
        self._call: _native.Call | None = None
        self._failure: Exception | None = None

    def must_run(self) -> Steps[bool]:
        """Ends the last attempt, and begins another if that has lost a conflict."""
        if self._call and self._discards_run:
            self._call.close()
            self._call, self._discards_run = None, False
        if not self._call:
            _watch_changes()
            self._call = _native.new_call((yield from self._place()), self._once, self._timeout, self._read_only, self.wanted is not None)
        elif (yield self._call.end(self._kept())):
            if self._failure:
                raise self._failure
            self._attempt.clear()
            self._attempt.note_shard_changes(self._call)
            return False
        if (earlier := (yield self._call.begin())) is not None:
            self.result = json.loads(earlier or "null")
        return earlier is None

    async def run_awaited(self, function: Callable[[], Any]) -> object:
        """A function that is not async moves to a thread once it has had to wait."""
        for steps in list((self.wanted or {}).values()):
            with contextlib.suppress(NotFound):  # the function may not need it any more
                await await_(steps())
        if self._needs_thread:
            return await _awaited(await asyncio.to_thread(function))
        with self._attempt.giving_way(lambda: setattr(self, "_needs_thread", True)):
            result = function()
        return await _awaited(result)

    def __enter__(self) -> None:
        assert self._call
        self._attempt = Attempt(self._call, self._used_up, self.wanted)
        self._outside = current.set(self._attempt)

    def take(self, result: object) -> None:
        """Inside the with block, so that a refusal undoes the changes."""
        self.result = self._attempt.checked(result)

    def __exit__(self, _: object, failure: BaseException | None, __: object) -> bool:
        """An exception counts only if what the function has read was current."""
        call, self._attempt.call = self._attempt.open_call(), None
        self._used_up |= self._attempt.iterators
        if not isinstance(failure, GeneratorExit):  # the garbage collector has another context
            current.reset(self._outside)
        if failure is None or isinstance(failure, Exception):
            self._failure = failure
            return True
        call.close()
        return False

    def _kept(self) -> str | None:
        """What a repeat gets. None undoes the changes."""
        if not self._failure and self._attempt.open_parts:
            self._failure = error("bad_call", "the transaction was undone, because a method inside of it still runs; await it first")
        self._failure = self._failure or self._attempt.refusal
        if self._failure or self._once is None:
            return None if self._failure else ""
        try:
            self.result = json.loads(text := json.dumps(self.result))
        except (TypeError, ValueError) as problem:  # it names only the class; the result may have a secret
            self._failure = TypeError(f"a transaction with an id keeps its result as JSON, which cannot hold this one ({problem}); return strings, numbers, lists or dicts")
            return None
        return text


def _outer(once: str | None) -> Attempt | None:
    if (attempt := running()) and once is not None:
        raise error("bad_call", f"id={shown(once)}: this call is part of another transaction; give the id to that one")
    return attempt


def _finished(result: object) -> object:
    if inspect.iscoroutine(result) or inspect.isgenerator(result):
        result.close()
        raise TypeError("the function of a transaction must have done its work when it returns; for an async one, use atransact()")
    return result


async def _awaited(result: object) -> object:
    return _finished(await result if inspect.isawaitable(result) else result)


def transact(
    place: Callable[[], Steps[Home]], function: Callable[[], Any], once: str | None = None, timeout: float = USUAL_TIMEOUT, *, read_only: bool = False
) -> Any:
    if outer := _outer(once):
        with outer.nested(read_only=read_only) as checked:
            return checked(_finished(function()))
    call = _Call(place, once, timeout, read_only=read_only, is_awaited=False)
    if asyncio._get_running_loop() in _busy_loops:
        warn("this transaction blocks the event loop, and may wait for others of that loop; use await node.atransact(lambda: ...)")
    while wait(call.must_run()):
        with call:
            call.take(_finished(function()))
    return call.result


async def atransact(
    place: Callable[[], Steps[Home]], function: Callable[[], Any], once: str | None = None, timeout: float = USUAL_TIMEOUT, *, read_only: bool = False
) -> Any:
    if outer := _outer(once):
        with outer.nested(read_only=read_only) as checked:
            return checked(await _awaited(function()))
    call = _Call(place, once, timeout, read_only=read_only, is_awaited=True)
    _busy_loops.add(asyncio.get_running_loop())
    while await await_(call.must_run()):
        with call:
            call.take(await call.run_awaited(function))
    return call.result
