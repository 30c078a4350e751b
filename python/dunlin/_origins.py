"""Origins: tells whether this thread has removed or replaced a field since it has read a view or a text of it.

Assigning such a value back means "restore it". Otherwise, the assignment only ends a += or |=, and must keep what
other threads and nodes have done meanwhile.

`_dunlin_read_from` of a value has its parent and the time of reading. The parent of an opened object is its space,
and its time does not matter.
"""

import contextlib
import itertools
import threading
from collections import OrderedDict
from collections.abc import Iterator
from typing import Any

from . import _native
from ._attempt import running

MAIN = "main"
_REMEMBERED_MAX = 1024
_UNKNOWN = (None, 0)
_FROZEN = -1  # in place of the time of reading
now = itertools.count(1).__next__


class _Removals(threading.local):
    def __init__(self) -> None:
        self.times: OrderedDict[tuple[int, bool], int] = OrderedDict()
        self.last = 0


_removals = _Removals()


def read_from(parent: object, value: Any) -> Any:
    value._dunlin_read_from = parent, now()
    return value


def origin(value: object) -> tuple[Any, int]:
    return getattr(value, "_dunlin_read_from", _UNKNOWN)


def name_of_space(space: _native.Space | None) -> str:
    """Empty for a shard, because a snapshot from its holder has no origin."""
    return "" if not space or "#" in space.name() else space.name()


home_of = _native.home_of
"""The name of the space of an object, of a part of one, or of a native space. All shards count as `main`."""


def keep_frozen(parent: object, value: Any) -> Any:
    """For the result of `snapshot`, which neither a transaction nor a method brings up to date."""
    value._dunlin_read_from = parent, _FROZEN
    return value


def is_kept_frozen(value: object) -> bool:
    return origin(value)[1] == _FROZEN


def note_removal(field: _native.Field, *, only_parts: bool = False) -> None:
    """`only_parts` is for clear(), after which a built-in collection is empty too."""
    times, name = _removals.times, (field.identity(), only_parts)
    times[name] = _removals.last = now()
    times.move_to_end(name)
    if len(times) > _REMEMBERED_MAX:
        times.popitem(last=False)


def _parents(value: object) -> Iterator[Any]:
    while (value := origin(value)[0]) is not None:
        yield value


def was_removed(value: Any) -> bool:
    read_at = origin(value)[1]
    if not 0 < read_at < _removals.last:
        return False
    above = [parent._field.identity() for parent in _parents(value) if not isinstance(parent, _native.Space)]
    names = [(value._field.identity(), False), *itertools.product(above, (False, True))]
    return any(_removals.times.get(name, 0) > read_at for name in names)


@contextlib.contextmanager
def one_step(view: object) -> Iterator[None]:
    """An atomic in the space of the view, unless the program has begun one."""
    if attempt := running():
        with attempt.nested():
            yield
        return
    atomic = None
    for parent in _parents(view):
        if isinstance(parent, _native.Space) and not _native.is_in_atomic():
            atomic = _native.Atomic(parent)
    try:
        yield
        if atomic:
            atomic.commit()
    finally:
        if atomic:
            atomic.undo()
