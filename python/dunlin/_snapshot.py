"""Snapshots: what a field held at one moment. python/native/states.hpp describes the states."""

import functools
import itertools
from collections.abc import Callable
from typing import Any, cast

from . import _native
from ._errors import error


class _Moment:
    """The snapshots of one element and of all its parts share this."""

    __slots__ = ("is_over", "is_stored")

    def __init__(self, is_stored: Callable[[], bool]) -> None:
        self.is_stored = is_stored
        self.is_over = False


_FROM_STATE: dict[str, Callable[..., Any]] = {
    "state": lambda state: state,
    "get": lambda state: state,
    "deadline": lambda state: state,
    "text": lambda state: state or "",
    "size": lambda state: len(state or ()),
    "values": lambda state: list(state or ()),
    "strays": lambda state, layout: list(state or ()),
    "any_value": lambda state: list(itertools.islice(state or (), 1)),
    "contains": lambda state, key: key in (state or ()),
    "holds": lambda state, keys: [key in (state or ()) for key in keys],
    "find": lambda state, keys: [state[key] for key in keys if key in (state or ())][:1],
    "state_at": lambda state, index: (state or [])[index],
}
"""The reads of a Field that need only its state."""


def _reads(from_state: Callable[..., Any]) -> Callable[..., Any]:
    def read(self: "Snapshot", *arguments: object) -> Any:
        if self._moment.is_over:
            return getattr(self._field, from_state.__name__)(*arguments)
        return from_state(self, *arguments)

    return read


class Snapshot:
    """Stands in for a Field, and answers each read from a state, which is None for a missing element.

    As in Python's shallow copies, a change goes to the stored element. From then on, reads do too.
    """

    __slots__ = ("_field", "_moment", "_state")

    def __init__(self, field: _native.Field, state: Any, moment: _Moment) -> None:
        self._field = field
        self._state = state
        self._moment = moment

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        if name in _FROM_STATE and not self._moment.is_over:
            return functools.partial(_FROM_STATE[name], self._state)
        return getattr(self._field if name in ("identity", "key", "count_of", "exists") else self.follow(), name)

    def follow(self) -> _native.Field:
        if not (self._moment.is_over or self._moment.is_stored()):
            raise error(
                "bad_call",
                "this copy is not part of a stored object; call dunlin.plain() on it to get a copy that you can change",
            )
        self._moment.is_over = True
        field: Any = self._field
        return field.follow() if isinstance(field, Snapshot) else self._field

    def is_current(self) -> bool:
        return self._moment.is_over or bool(_content(self._state) == _content(self._field.state()))

    @_reads
    def count(self) -> int:
        return self._field.count_of(self._state or 0)

    @_reads
    def member(self, name: str) -> "Snapshot":
        return Snapshot(self._field.member(name), (self._state or {}).get(name), self._moment)

    @_reads
    def at(self, key: object) -> "Snapshot":
        return Snapshot(self._field.at(key), (self._state or {}).get(key), self._moment)

    @_reads
    def field_at(self, index: int) -> "Snapshot":
        field, state = self.state_at(index)
        return Snapshot(field, state, self._moment)

    @_reads
    def part(self, part: slice, limit: int, with_states: bool) -> tuple[int, list[Any]]:
        places = range(self.size())[part][:limit]
        return places.start, [self._state[at] if with_states else (self.field_at(at), None) for at in places]


def _content(state: object) -> object:
    """Without the Fields in its lists."""
    if isinstance(state, dict):
        return {key: _content(part) for key, part in state.items()}
    if isinstance(state, list):
        return [_content(part[1]) if isinstance(part, tuple) else part for part in state]
    return state


def snapshot(field: _native.Field, state: object, is_stored: Callable[[], bool] = lambda: True) -> _native.Field:
    return cast(_native.Field, Snapshot(field, state, _Moment(is_stored)))


def stored(field: Any) -> Any:
    """The Field that a snapshot was taken of."""
    return stored(field._field) if isinstance(field, Snapshot) else field


def are_equal(one: Any, other: Any) -> bool:
    """True for the same field with the same content."""
    if one.identity() != other.identity():
        return False
    has_copy = isinstance(one, Snapshot) or isinstance(other, Snapshot)
    return one is other or not has_copy or _content(one.state()) == _content(other.state())


def is_of(field: _native.Field, value: object) -> bool:
    """True if the value shows this very field."""
    own = getattr(value, "_field", None)
    if not isinstance(own, _native.Field | Snapshot) or own.identity() != field.identity():
        return False
    return isinstance(own, _native.Field) or isinstance(value, str) or own.is_current()
