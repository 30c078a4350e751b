"""Waiting: runs one description of a call either on a thread or in a task of asyncio.

A call is a generator. It yields what it waits for, and gets the result back. `twins` makes both methods from it.
"""

import asyncio
import functools
import itertools
import math
import os
import select
import time
import weakref
from collections.abc import Callable, Coroutine, Generator
from contextvars import ContextVar
from types import BuiltinFunctionType
from typing import Any, NamedTuple, NoReturn, ParamSpec, TypeAlias, TypeVar

from . import _native
from ._arguments import typed
from ._errors import error
from ._threads import not_inherited

P = ParamSpec("P")
R = TypeVar("R")


class Lasting(NamedTuple):
    """An operation that goes on if the caller gives up, so that its result is not lost. The call reads it."""

    operation: _native.Operation
    timeout: float | None


class Pause(NamedTuple):
    seconds: float


Step: TypeAlias = _native.Operation | Lasting | Pause
Steps: TypeAlias = Generator[Step, Any, R]


class _LoopWaiters:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.mailbox = _native.Mailbox()
        self.tokens = itertools.count(1)
        self.futures: dict[int, asyncio.Future[None]] = {}
        loop.add_reader(self.mailbox.fileno(), self.wake)

    def wake(self) -> None:
        for token in self.mailbox.take():
            future = self.futures.get(token)
            if future and not future.done():
                future.set_result(None)


BLOCKED_MAX = 0.02  # seconds
impatience: ContextVar[Callable[[], NoReturn] | None] = not_inherited(ContextVar("dunlin.impatience", default=None), None)
"""If it is set, a call that blocks an event loop for longer calls it."""
_IDLE_MAX = 64
_CALLS_IN_A_TURN = 32
_calls = itertools.count(1)
# Each wait borrows a mailbox, because greenlets and signal handlers share a thread. They are kept by process, because
# uWSGI forks without telling Python.
_idle: dict[int, list[_native.Mailbox]] = {}
_of_loop: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _LoopWaiters] = weakref.WeakKeyDictionary()
os.register_at_fork(after_in_child=_of_loop.clear)


def steady_time() -> float:
    """Like time.monotonic, which freezegun stops."""
    return time.clock_gettime(time.CLOCK_MONOTONIC)


def take_letters(mailbox: _native.Mailbox, timeout: float, longest: float = 1) -> list[Any]:
    """Waits for letters, but may return early. Under gevent, other greenlets run meanwhile."""
    timeout = min(max(timeout, 0), longest)  # Python runs the handler of a signal that another thread got only after this
    if hasattr(select, "poll"):
        poll = select.poll()
        poll.register(mailbox, select.POLLIN)
        poll.poll(timeout * 1000)
    else:  # eventlet removes it
        select.select([mailbox], [], [], timeout)
    return mailbox.take()


def may_block_thread() -> bool:
    """False under gevent and eventlet, where that would stop other greenlets."""
    return isinstance(getattr(select, "poll", None), BuiltinFunctionType)


_native.ask_before_blocking(lambda: asyncio._get_running_loop() is None and may_block_thread())


def _timed_out(timeout: float | None) -> Exception:
    return error("timed_out", f"the wait has not ended within {timeout} s; wait again, or pass a longer timeout")


def _block(operation: _native.Operation, timeout: float | None = None) -> None:
    if not _ends_within(operation, timeout):
        raise _timed_out(timeout)


def _ends_within(operation: _native.Operation, timeout: float | None) -> bool:
    idle = _idle.setdefault(os.getpid(), [])
    try:
        mailbox = idle.pop()
    except IndexError:
        mailbox = _native.Mailbox()
    until = steady_time() + (math.inf if timeout is None else timeout)
    try:
        while not operation.has_ended(mailbox, 0):
            left = until - steady_time()
            if not left > 0:
                return False
            take_letters(mailbox, left)
        return True
    finally:
        if len(idle) < _IDLE_MAX:
            idle.append(mailbox)


async def _suspend(operation: _native.Operation, timeout: float | None = None) -> None:
    loop = asyncio.get_running_loop()
    waiters = _of_loop.get(loop) or _of_loop.setdefault(loop, _LoopWaiters(loop))
    token = next(waiters.tokens)
    if not operation.has_ended(waiters.mailbox, token):
        future = waiters.futures[token] = loop.create_future()
        try:
            await (future if timeout is None else asyncio.wait_for(future, timeout))
        except TimeoutError:
            raise _timed_out(timeout) from None
        finally:
            del waiters.futures[token]
    else:
        await take_turns()


async def take_turns() -> None:
    """A loop of calls that need not wait must let other tasks run."""
    if next(_calls) % _CALLS_IN_A_TURN == 0:
        await asyncio.sleep(0)


def _give_up(steps: Steps[R], step: Step | None) -> None:
    steps.close()
    if isinstance(step, _native.Operation):
        step.cancel()


def only(operation: _native.Operation) -> Steps[None]:
    yield operation


def within(operation: _native.Operation, timeout: float | None) -> Steps[None]:
    """For an operation without a deadline of its own."""
    try:
        yield Lasting(operation, timeout)
    except GeneratorExit:
        operation.cancel()
        raise
    operation.result()


def wait(steps: Steps[R]) -> R:
    step = result = None
    try:
        while True:
            step = steps.send(result)
            if isinstance(step, Pause):
                time.sleep(step.seconds)
            elif isinstance(step, Lasting):
                _block(*step)
            elif not step.is_done():
                if (give_way := impatience.get()) and asyncio._get_running_loop() and not _ends_within(step, BLOCKED_MAX):
                    give_way()
                _block(step)
            result = step.result() if isinstance(step, _native.Operation) else None
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    except BaseException:
        _give_up(steps, step)
        _native.halt_if_dying()  # after SIGTERM without a handler, the error is due to the stop
        raise


def wait_for(operation: _native.Operation) -> None:
    """Quick if it has ended already."""
    if operation.is_done():
        operation.result()
    else:
        wait(only(operation))


async def await_(steps: Steps[R]) -> R:
    step = result = None
    try:
        while True:
            step = steps.send(result)
            if isinstance(step, Pause):
                await asyncio.sleep(step.seconds)
            elif isinstance(step, Lasting):
                await _suspend(*step)
            else:
                await (take_turns() if step.is_done() else _suspend(step))
            result = step.result() if isinstance(step, _native.Operation) else None
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    except BaseException:
        _give_up(steps, step)
        _native.halt_if_dying()  # after SIGTERM without a handler, the error is due to the stop
        raise


def twins(call: Callable[P, Steps[R]]) -> tuple[Callable[P, R], Callable[P, Coroutine[Any, Any, R]]]:
    """Returns the method that blocks, and the one to await. Both check their arguments, as `typed` does."""
    name, owner = call.__name__.lstrip("_"), call.__qualname__.removesuffix(call.__name__)
    call.__qualname__ = owner + name  # Python shows it if an argument is missing
    steps = typed(call)

    @functools.wraps(call)
    def blocking(*arguments: P.args, **named: P.kwargs) -> R:
        return wait(steps(*arguments, **named))

    @functools.wraps(call)
    async def awaited(*arguments: P.args, **named: P.kwargs) -> R:
        return await await_(steps(*arguments, **named))

    blocking.__name__ = name
    awaited.__name__, awaited.__qualname__ = f"a{name}", f"{owner}a{name}"
    return blocking, awaited
