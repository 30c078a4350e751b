"""Fields: collections, texts, bounded counters and expiries. Collections always show the present state."""

import enum
import operator
import sys
from collections.abc import (
    Callable,
    ItemsView,
    Iterable,
    Iterator,
    Mapping,
    MutableMapping,
    MutableSequence,
    MutableSet,
    ValuesView,
)
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Protocol, Self, SupportsIndex, TypeVar, overload

from . import _native
from ._receipt import Receipt
from ._values import Codec, Duration, Watched, seconds
from ._waiting import Steps, twins

T = TypeVar("T")
K = TypeVar("K")
_MISSING: Any = object()


class Access(Protocol):
    """How the fields of one type are read and assigned. _forms.py has these."""

    is_value: bool

    def read(self, field: _native.Field) -> Any: ...
    def assign(self, field: _native.Field, value: Any) -> None: ...


def _holds(field: _native.Field, codec: Codec, value: object) -> bool:
    """Like Python's own collections, this says no for a value of another type."""
    try:
        native = codec.to_native(value)
        return field.contains(native)
    except (TypeError, ValueError, OverflowError):
        return False


class Set(MutableSet[T]):
    """If one node adds an element while another removes it, it stays."""

    __slots__ = ("_codec", "_field")

    def __init__(self, field: _native.Field, codec: Codec) -> None:
        self._field = field
        self._codec = codec

    @classmethod
    def _from_iterable(cls, values: Iterable[Any]) -> Any:
        return set(values)

    def __len__(self) -> int:
        return self._field.size()

    def __iter__(self) -> Iterator[T]:
        return map(self._codec.from_native, self._field.values())

    def __contains__(self, value: object) -> bool:
        return _holds(self._field, self._codec, value)

    def __repr__(self) -> str:
        return repr(set(self))

    def add(self, value: T) -> None:
        self._field.insert(self._codec.to_native(value))

    def discard(self, value: T) -> None:
        if value in self:
            self._field.remove(self._codec.to_native(value))

    def update(self, *others: Iterable[T]) -> None:
        for other in others:
            for value in other:
                self.add(value)

    def clear(self) -> None:
        self._field.erase()

    def copy(self) -> set[T]:
        return set(self)

    def union(self, *others: Iterable[T]) -> set[T]:
        return set(self).union(*others)

    def intersection(self, *others: Iterable[object]) -> set[T]:
        return set(self).intersection(*others)

    def difference(self, *others: Iterable[object]) -> set[T]:
        return set(self).difference(*others)

    def issubset(self, other: Iterable[object]) -> bool:
        return set(self).issubset(other)

    def issuperset(self, other: Iterable[object]) -> bool:
        return all(value in self for value in other)


class Map(MutableMapping[K, T]):
    """A missing key of a map of values raises KeyError. In any other map it reads as empty, and a change creates it."""

    __slots__ = ("_codec", "_element", "_field")

    def __init__(self, field: _native.Field, codec: Codec, element: Access) -> None:
        self._field = field
        self._codec = codec
        self._element = element

    def __len__(self) -> int:
        return self._field.size()

    def __iter__(self) -> Iterator[K]:
        return map(self._codec.from_native, self._field.values())

    def __contains__(self, key: object) -> bool:
        return _holds(self._field, self._codec, key)

    def __getitem__(self, key: K) -> T:
        field = self._field.at(self._codec.to_native(key))
        value: T = self._element.read(field)
        if self._element.is_value and not field.exists():
            raise KeyError(key)
        return value

    def __setitem__(self, key: K, value: T) -> None:
        self._element.assign(self._field.at(self._codec.to_native(key)), value)

    def __delitem__(self, key: K) -> None:
        if key not in self:
            raise KeyError(key)
        self._field.remove(self._codec.to_native(key))

    def __repr__(self) -> str:
        return repr(self.copy())

    def get(self, key: K, default: Any = None) -> Any:
        try:
            if key in self:
                return self[key]
        except KeyError:  # a peer has just removed it
            pass
        return default

    def pop(self, key: K, default: Any = _MISSING) -> Any:
        """Returns a plain copy, because the element itself becomes empty."""
        value = plain(self.get(key, _MISSING))
        if value is not _MISSING:
            self._field.remove(self._codec.to_native(key))
        elif default is _MISSING:
            raise KeyError(key)
        return default if value is _MISSING else value

    def popitem(self) -> tuple[K, Any]:
        for key in self:
            if (value := self.pop(key, None)) is not None or self._element.is_value:
                return key, value
        raise KeyError("the map is empty")

    def __ior__(self, other: Mapping[K, T]) -> Self:
        self.update(other)
        return self

    def copy(self) -> dict[K, T]:
        return {key: value for key in self if (value := self.get(key, _MISSING)) is not _MISSING}

    def items(self) -> ItemsView[K, T]:
        return self.copy().items()

    def values(self) -> ValuesView[T]:
        return self.copy().values()

    def clear(self) -> None:
        self._field.erase()


class List(MutableSequence[T]):
    """Keeps the insertions of all nodes. It holds either values, or fields such as objects."""

    __slots__ = ("_element", "_field")

    def __init__(self, field: _native.Field, element: Watched | Access) -> None:
        self._field = field
        self._element = element

    def __len__(self) -> int:
        return self._field.size()

    def __iter__(self) -> Iterator[T]:
        if isinstance(self._element, Watched):
            return map(self._element.from_native, self._field.values())
        return map(self._element.read, self._field.fields())

    def __reversed__(self) -> Iterator[T]:
        return reversed(self.copy())

    def __eq__(self, other: object) -> bool:
        return self.copy() == list(other) if isinstance(other, list | List) else NotImplemented

    def __repr__(self) -> str:
        return repr(self.copy())

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> list[T]: ...
    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return self.copy()[index]
        if isinstance(self._element, Watched):
            return self._element.from_native(self._field.value_at(_position(index)))
        return self._element.read(self._field.field_at(_position(index)))

    def __setitem__(self, index: int | slice, value: Any) -> None:
        if isinstance(index, slice):
            self._field.splice(*_ends(index), tuple(map(self._codec().to_native, value)))
        elif isinstance(self._element, Watched):
            self._field.set_at(_position(index), self._element.assigned(value))
        else:
            self._element.assign(self._field.field_at(_position(index)), value)

    def __delitem__(self, index: int | slice) -> None:
        if isinstance(index, slice):
            self._field.splice(*_ends(index), ())
        else:
            self._field.erase_at(_position(index))

    def insert(self, index: int, value: T) -> None:
        self[index:index] = (value,)

    def append(self, value: T) -> None:
        self.insert(sys.maxsize, value)

    def extend(self, values: Iterable[T]) -> None:
        self[sys.maxsize :] = values

    def pop(self, index: int = -1) -> T:
        value: T = self._codec().from_native(self._field.pop(_position(index)))
        return value

    def clear(self) -> None:
        del self[:]

    def copy(self) -> list[T]:
        return list(iter(self))

    def new(self, index: int = sys.maxsize) -> T:
        """Inserts an empty element into a list of fields, and returns it."""
        if isinstance(self._element, Watched):
            raise TypeError("this list holds values; use append() or insert()")
        element: T = self._element.read(self._field.insert_field(_position(index)))
        return element

    def move(self, old: int, new: int) -> None:
        """Moves an element. Unlike a removal and an insertion, two moves at once leave one element."""
        self._field.move(_position(old), _position(new))

    def reverse(self) -> None:
        for index in range(1, len(self)):
            self.move(index, 0)

    def sort(self, *, key: Callable[[T], Any] | None = None, reverse: bool = False) -> None:
        values: list[Any] = [key(value) if key else value for value in self]
        places = list(range(len(values)))
        for new, element in enumerate(sorted(places, key=values.__getitem__, reverse=reverse)):
            if (old := places.index(element, new)) != new:
                self.move(old, new)
                places.insert(new, places.pop(old))

    def __add__(self, other: list[T]) -> list[T]:
        return self.copy() + other

    def _codec(self) -> Codec:
        if not isinstance(self._element, Watched):
            raise TypeError("this list holds fields; add one with new(), and remove one with del")
        return self._element


def _position(index: SupportsIndex) -> int:
    return max(-sys.maxsize, min(operator.index(index), sys.maxsize))


def _ends(part: slice) -> tuple[int, int]:
    if part.step not in (None, 1):
        raise ValueError("a slice with a step cannot be changed; change the elements one by one")
    return _position(part.start or 0), _position(sys.maxsize if part.stop is None else part.stop)


class Text(str):
    """The text at the time of reading. Its methods change the field, and keep the edits of all nodes."""

    _field: _native.Field
    _appended: str | None = None  # by +=, and not yet assigned

    @classmethod
    def _of(cls, field: _native.Field, text: str) -> Self:
        made = cls(text)
        made._field = field
        return made

    def __iadd__(self, more: str) -> Self:
        longer = self._of(self._field, self + more)
        longer._appended = (self._appended or "") + more
        return longer

    def __reduce__(self) -> tuple[type, tuple[str]]:
        return str, (str(self),)

    def splice(self, index: int, count: int, inserted: str) -> None:
        """Replaces `count` characters at `index`."""
        self._field.edit_text(_position(index), _position(count), inserted)

    def insert(self, index: int, inserted: str) -> None:
        self.splice(index, 0, inserted)

    def delete(self, index: int, count: int = 1) -> None:
        self.splice(index, count, "")

    if TYPE_CHECKING:  # any str may be assigned to the field

        def __get__(self, instance: object, owner: type) -> Self: ...
        def __set__(self, instance: object, value: str) -> None: ...


class BoundedCounter(int):
    """The value, at the time of reading, of a counter that never falls below zero. Its methods change the field."""

    _field: _native.Field

    @classmethod
    def _of(cls, field: _native.Field) -> Self:
        made = cls(field.get())
        made._field = field
        return made

    def __reduce__(self) -> tuple[type, tuple[int]]:
        return int, (int(self),)

    @property
    def available(self) -> int:
        """What this node can spend without asking others."""
        return self._field.available()

    def deposit(self, amount: int) -> None:
        self._field.deposit(amount)

    def try_spend(self, amount: int) -> bool:
        """Never waits, and may be part of an atomic."""
        return self._field.try_spend(amount)

    def _spend(self, amount: int, timeout: Duration = 5) -> Steps[Receipt]:
        """Asks other nodes for rights if needed. The receipt is false if the counter is too low."""
        return Receipt((yield self._field.spend(amount, seconds(timeout))))

    spend, aspend = twins(_spend)


class Expiry:
    """Erases its object, or its element of a map, at a deadline."""

    __slots__ = ("_field",)

    def __init__(self, field: _native.Field) -> None:
        self._field = field

    def __repr__(self) -> str:
        return f"Expiry({self.deadline})"

    @property
    def deadline(self) -> datetime | None:
        at = self._field.deadline()
        return None if at is None else datetime.fromtimestamp(at, UTC)

    def after(self, time: Duration) -> None:
        self._field.expire(seconds(time), False)

    def keep(self, time: Duration) -> None:
        """Like `after`, but it never makes the deadline earlier."""
        self._field.expire(seconds(time), True)

    def never(self) -> None:
        self._field.never()


def plain(value: Any) -> Any:
    """A copy of an object or a field that consists of Python's own types."""
    if hasattr(type(value), "_forms"):  # an Object
        return dict(value)
    if isinstance(value, Map):
        return {name: plain(element) for name, element in value.items()}
    if isinstance(value, List):
        return [plain(element) for element in value]
    if isinstance(value, Set):
        return set(value)
    if isinstance(value, Expiry):
        return value.deadline
    if isinstance(value, bool | enum.Enum):
        return value
    return next((kind(value) for kind in (int, float, str) if isinstance(value, kind)), value)
