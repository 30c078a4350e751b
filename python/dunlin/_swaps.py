"""Swaps: stores `a[i], a[j] = a[j], a[i]` in a list of values as moves.

Stored as two assignments, it would lose a value if another node swapped one of these elements too. So each thread
remembers what it has read by index. When its next assignments have only exchanged those values, the last one gives each
element its value back, and moves the elements. At this node, the list reads the same either way.
"""

import functools
import itertools
import threading
from typing import Any

from . import _native

_LISTS_MAX = 1024
_READS_MAX = 16


@functools.lru_cache(_LISTS_MAX)
def _recent(thread: int, identity: int) -> tuple[dict[int, object], dict[int, object]]:
    """What a thread has read from a list, and what it has then assigned there. Both have digests by position."""
    return {}, {}


def _digest(native: object) -> object:
    """A tuple has the native of a field, which end_swap_of_fields() needs whole."""
    return native if isinstance(native, tuple) else hash(native) if isinstance(native, str | bytes) else repr(native)


def _position(field: _native.Field, index: int) -> int:
    return index + field.size() if index < 0 else index


def note_read(field: _native.Field, index: int, native: object) -> None:
    read, assigned = _recent(threading.get_ident(), field.identity())
    if assigned:
        read.clear()
        assigned.clear()
    at = _position(field, index)
    read.pop(at, None)
    read[at] = _digest(native)
    if len(read) > _READS_MAX:
        del read[next(iter(read))]


def note_assignment(field: _native.Field, index: int, native: object) -> dict[int, Any]:
    """If it ends a swap, this returns the other positions of that, with the digests that they had."""
    read, assigned = _recent(threading.get_ident(), field.identity())
    at = _position(field, index)
    if at not in read:
        return {}
    assigned[at] = _digest(native)
    ring = [at]  # each position has got the value of the next
    while assigned[ring[-1]] != read[at]:
        sources = [one for one in assigned if one not in ring and read[one] == assigned[ring[-1]]]
        if not sources:
            return {}
        ring.append(sources[0])
    others = {one: read[one] for one in ring[1:]}
    for one in ring:
        read[one] = assigned.pop(one)
    return others


def end_swap_of_fields(field: _native.Field, index: int, others: dict[int, tuple[object]]) -> None:
    """For flags, maximums and minimums, which an assignment cannot give their value back."""
    for position, (native,) in others.items():
        assigned = field.field_at(position)
        assigned.erase()
        assigned.set(native)
    for low, high in map(sorted, itertools.pairwise([_position(field, index), *others])):
        field.move(high, low)
        field.move(low + 1, high)
