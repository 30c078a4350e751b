"""Lifespans: the event loops that share a node. A server may replace one of them while the others go on."""

import asyncio
import os
import threading
import weakref
from collections.abc import Awaitable, Callable
from typing import Any

_LOOK_EVERY = 0.01
_GRACE = 1  # as a stop gives to running jobs by default
_Loop = asyncio.AbstractEventLoop
_successors: weakref.WeakKeyDictionary[_Loop, _Loop] = weakref.WeakKeyDictionary()
_this_thread = threading.local()


def _tasks_here() -> set[asyncio.Task[Any]]:
    tasks: set[asyncio.Task[Any]] = vars(_this_thread).setdefault("tasks", set())
    return tasks


def note_task(task: asyncio.Task[Any]) -> None:
    """It runs a job or a shard call on the loop of this thread."""
    _tasks_here().add(task)
    task.add_done_callback(_tasks_here().discard)


def in_place_of(loop: _Loop) -> _Loop:
    """The loop itself, or the one that has taken over its jobs."""
    while successor := _successors.get(loop):
        loop = successor
    return loop


async def _end_tasks() -> None:
    """A job that is cancelled runs again. One whose loop just closes would keep its place until its time limit."""
    await asyncio.sleep(_LOOK_EVERY)  # for one that is on its way
    for _ in range(2):
        if _tasks_here():
            for late in (await asyncio.wait(_tasks_here(), timeout=_GRACE))[1]:
                late.cancel()


class Lifespans:
    """Those of one node."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._loops: dict[int, list[_Loop]] = {}  # by process
        self._is_stopping = False

    async def begin(self) -> None:
        """If the last one is stopping the node, this waits for that."""
        loop = asyncio.get_running_loop()
        while True:
            with self._lock:
                if not self._is_stopping:
                    _successors.pop(loop, None)
                    return self._loops.setdefault(os.getpid(), []).append(loop)
            await asyncio.sleep(_LOOK_EVERY)

    async def end(self, stop: Callable[[], Awaitable[None]]) -> None:
        loop = asyncio.get_running_loop()
        with self._lock:
            others = self._loops.get(os.getpid(), [])
            if loop in others:
                others.remove(loop)
            is_last = self._is_stopping = not others
            if hands_over := not is_last and loop not in others:
                _successors[loop] = others[-1]
        if hands_over:
            await _end_tasks()
        elif is_last:
            try:
                await stop()
            finally:
                self._is_stopping = False
