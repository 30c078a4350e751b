"""Threads: a new thread is no part of the request or the transaction that has started it.

A free-threaded Python gives it a copy of the context variables. The worker of a pool would keep those for ever.
"""

import contextvars
import functools
import sys
import threading
from typing import Any, TypeVar

V = TypeVar("V")
_outside: dict[contextvars.ContextVar[Any], object] = {}


def not_inherited(variable: contextvars.ContextVar[V], outside: V) -> contextvars.ContextVar[V]:
    """In a new thread, it has the value `outside`. A thread that is given a context keeps that as it is."""
    _outside[variable] = outside
    return variable


def _watch_starts() -> None:
    start = threading.Thread.start

    def start_outside(thread: threading.Thread) -> None:
        for variable, value in _outside.items():
            variable.set(value)
        start(thread)

    @functools.wraps(start)
    def start_in_copy(thread: threading.Thread) -> None:
        contextvars.copy_context().run(start_outside, thread)

    threading.Thread.start = start_in_copy  # type: ignore[method-assign, assignment]


if getattr(sys.flags, "thread_inherit_context", False):
    _watch_starts()
