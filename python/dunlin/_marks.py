"""Marks: each change tells the request or the job that has made it (python/native/marks.hpp)."""

from contextvars import ContextVar

from . import _native
from ._threads import not_inherited

# Tasks and threads that get a copy of the context share its marks.
present: ContextVar[_native.Marks | None] = not_inherited(ContextVar("dunlin.marks", default=None), None)


def begin_marking() -> None:
    """Until then, changes pay nothing for it."""
    _native.mark_changes_in(present)


def own_marks() -> _native.Marks:
    """Gives the present context marks of its own."""
    present.set(marks := _native.Marks(False))
    return marks
