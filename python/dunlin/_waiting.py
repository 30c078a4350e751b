"""Waiting: runs one description of a call either on a thread or in a task of asyncio.

A call is a generator. It yields what it waits for, and gets the result back. `twins` makes both methods from it.
"""

import asyncio
import functools
import itertools
import math
import os
import select
import threading
import time
import weakref
from collections.abc import Callable, Coroutine, Generator
from typing import Any, NamedTuple, ParamSpec, TypeAlias, TypeVar

from . import _native
from ._errors import error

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


_of_thread = threading.local()
_of_loop: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _LoopWaiters] = weakref.WeakKeyDictionary()


def _forget_mailboxes() -> None:
    vars(_of_thread).clear()
    _of_loop.clear()


os.register_at_fork(after_in_child=_forget_mailboxes)


def _timed_out(timeout: float | None) -> Exception:
    return error("timed_out", f"nothing has happened for {timeout} s")


def _block(operation: _native.Operation, timeout: float | None = None) -> None:
    if not hasattr(_of_thread, "mailbox"):
        _of_thread.mailbox = _native.Mailbox()
    mailbox = _of_thread.mailbox
    poll = select.poll()
    poll.register(mailbox, select.POLLIN)
    until = time.monotonic() + (math.inf if timeout is None else timeout)
    while not operation.has_ended(mailbox, 0):
        left = until - time.monotonic()
        if not left > 0:
            raise _timed_out(timeout)
        poll.poll(min(left, 1) * 1000)  # a signal handler that calls dunlin may take our letter
        mailbox.take()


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


def _give_up(steps: Steps[R], step: Step | None) -> None:
    steps.close()
    if isinstance(step, _native.Operation):
        step.cancel()


def wait(steps: Steps[R]) -> R:
    step = result = None
    try:
        while True:
            step = steps.send(result)
            if isinstance(step, Pause):
                time.sleep(step.seconds)
            else:
                _block(*step) if isinstance(step, Lasting) else _block(step)
            result = step.result() if isinstance(step, _native.Operation) else None
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    except BaseException:
        _give_up(steps, step)
        raise


async def await_(steps: Steps[R]) -> R:
    step = result = None
    try:
        while True:
            step = steps.send(result)
            if isinstance(step, Pause):
                await asyncio.sleep(step.seconds)
            else:
                await (_suspend(*step) if isinstance(step, Lasting) else _suspend(step))
            result = step.result() if isinstance(step, _native.Operation) else None
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]
    except BaseException:
        _give_up(steps, step)
        raise


def twins(call: Callable[P, Steps[R]]) -> tuple[Callable[P, R], Callable[P, Coroutine[Any, Any, R]]]:
    """Returns the method that blocks, and the one to await."""

    @functools.wraps(call)
    def blocking(*arguments: P.args, **named: P.kwargs) -> R:
        return wait(call(*arguments, **named))

    @functools.wraps(call)
    async def awaited(*arguments: P.args, **named: P.kwargs) -> R:
        return await await_(call(*arguments, **named))

    blocking.__name__ = call.__name__.lstrip("_")
    awaited.__name__ = "a" + blocking.__name__
    return blocking, awaited
