"""Located references: a stored reference is only a key, and names an object in the space where it is stored.

Codecs and forms know no space. So `located` gives their results one, and `checked` tests what they are given.
"""

import copy
import dataclasses
import enum
import functools
import typing
from collections.abc import Collection, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Any, TypeVar

from ._attempt import read_once
from ._origins import MAIN, home_of, origin
from ._plain import View
from ._references import Ref, key_of, ref_to, require_home

T = TypeVar("T")

_TAKING = frozenset({"to_native", "sought", "assigned", "stored", "has", "assign", "state_of"})  # the value comes last
_GIVING = frozenset({"from_native", "listed", "each", "read", "read_state"})
_OF_COLLECTIONS = ("_keys", "_element", "_form")  # the attributes with which they convert
_OF_CONVERTERS = ("codec", "element", "values")


def has_references(hint: Any) -> bool:
    """True if a field with this annotation can have a Ref, at any depth."""
    if isinstance(hint, type) and dataclasses.is_dataclass(hint):
        return any(map(has_references, typing.get_type_hints(hint).values()))
    if typing.get_origin(hint) is Ref or getattr(hint, "_dunlin_referring", None):
        return True
    return any(map(has_references, typing.get_args(hint)))


def located(value: Any, space: str) -> Any:
    """For a value that was just read: each Ref in the result knows the space."""
    kind = type(value)
    if issubclass(kind, View) and not hasattr(kind, "_forms"):  # an object knows its space by its origin
        for name in _OF_COLLECTIONS:
            if hasattr(value, name):
                setattr(value, name, in_space(getattr(value, name), space))
    elif space == MAIN:
        pass
    elif issubclass(kind, Ref):
        return ref_to(kind.target(), value, space)
    elif kind is dict:
        return {located(key, space): located(part, space) for key, part in value.items()}
    elif issubclass(kind, tuple) or kind in (list, set):
        return getattr(kind, "_make", kind)(located(part, space) for part in value)
    elif issubclass(kind, Iterator):
        return (located(part, space) for part in value)
    elif dataclasses.is_dataclass(kind):
        value = copy.copy(value)
        for member in dataclasses.fields(kind):
            if hasattr(value, member.name):
                object.__setattr__(value, member.name, located(getattr(value, member.name), space))
    return value


def checked(value: Any, space: str) -> Any:
    """For a value that is to be stored or sought: refuses each Ref and each object of another space in it.

    Use the result, because this uses up iterators.
    """
    kind = type(value)
    if issubclass(kind, Ref):
        if value._home != space and value:
            require_home(kind.target(), value, value._home, space)
    elif issubclass(kind, View):
        if (home := home_of(value)) != space:
            _check_foreign(value, home, space)
    elif kind in (list, tuple) or issubclass(kind, Iterator):
        return (tuple if kind is tuple else list)(checked(part, space) for part in read_once(value))
    elif kind is dict:
        return {checked(key, space): checked(part, space) for key, part in value.items()}
    elif dataclasses.is_dataclass(kind):
        checked([getattr(value, member.name) for member in dataclasses.fields(kind) if member.init], space)
    elif issubclass(kind, Collection) and not issubclass(kind, str | bytes | enum.Flag):
        checked(list(value.items() if isinstance(value, Mapping) else value), space)
    return value


def _check_foreign(view: Any, home: str, space: str) -> None:
    """An object stands for its key. A collection or an element is copied, so only its references matter."""
    if hasattr(view, "_forms") and not isinstance(origin(view)[0], View):
        require_home(type(view), key_of(view), home, space)
    elif hasattr(view, "_forms"):
        checked([getattr(view, name) for name in view._dunlin_referring], space)
    elif isinstance(view, Mapping | AbstractSet | Sequence):
        checked(list(view.items() if isinstance(view, Mapping) else view), space)
    elif hasattr(view, "walk"):  # a Tree
        checked([view[key] for key in view], space)


class _InSpace:
    """Stands for a codec, a form or the Keys of a collection, in one space."""

    def __init__(self, original: object, space: str) -> None:
        self.original, self._space = original, space

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """A List asks isinstance() whether it holds values."""
        return type(self.original)

    def __getattr__(self, name: str) -> Any:
        found, space = getattr(self.original, name), self._space

        def take(*arguments: Any) -> Any:
            if issubclass(type(arguments[-1]), View) and home_of(arguments[-1]) == space:
                return found(*arguments)
            return found(*arguments[:-1], checked(arguments[-1], space))

        def give(*arguments: Any) -> Any:
            return located(found(*arguments), space)

        if name in _OF_CONVERTERS and found is not None:
            found = in_space(found, space)
        vars(self)[name] = take if name in _TAKING else give if name in _GIVING else found
        return vars(self)[name]


@functools.lru_cache(4096)
def in_space(converter: Any, space: str) -> Any:
    """The same codec, form or Keys, with `checked` for what it takes, and `located` for what it gives."""
    return _InSpace(original_of(converter), space)


def original_of(converter: T) -> T:
    """Undoes `in_space`."""
    return getattr(converter, "original", converter)
