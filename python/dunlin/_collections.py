"""Collections: Set, Map and List. They show the present state of their field.

Each method is one step at its node: it converts its arguments, and then one call of the C++ half does the work. So
these classes replace all methods of collections.abc, which take several steps.
"""

import contextlib
import functools
import itertools
import operator
import sys
from collections.abc import (
    Callable,
    ItemsView,
    Iterable,
    Iterator,
    KeysView,
    Mapping,
    MutableMapping,
    MutableSequence,
    MutableSet,
    ValuesView,
)
from collections.abc import Set as AbstractSet
from typing import (
    TYPE_CHECKING,
    Any,
    ClassVar,
    Protocol,
    Self,
    SupportsIndex,
    TypeVar,
    overload,
)

from . import _native
from ._arguments import SECRET, shown
from ._attempt import read_once
from ._errors import BadValue, error
from ._fields import position
from ._keys import Keys
from ._located import original_of
from ._origins import note_removal, one_step, origin, read_from
from ._plain import View, plain, popped, without_secrets
from ._snapshot import is_of, snapshot, stored
from ._swaps import end_swap_of_fields, note_assignment, note_read
from ._values import Watched

T = TypeVar("T")
K = TypeVar("K")
_MISSING: Any = object()
_ALL = slice(None)
_SORT_ATTEMPTS = 8
_SEARCH_GROWTH = 8
_ASKS_FOR_BUILT_IN = {
    "fastapi.encoders": (set, dict, list),
    "pandas.core.frame": (dict,),
    "pandas.core.internals.construction": (dict,),
}


class Access(Protocol):
    """How the fields of one type are read and assigned. _forms.py has these."""

    name: str
    is_value: bool
    is_view: bool
    has_origin: bool
    codec: Any

    def read(self, field: _native.Field) -> Any: ...
    def read_state(self, field: Callable[[], _native.Field], state: Any) -> Any: ...
    def assign(self, field: _native.Field, value: Any) -> None: ...
    def replaces(self, value: Any) -> bool: ...
    def state_of(self, value: Any) -> Any: ...
    def first_state(self) -> Any: ...


class _Collection(View):
    __slots__ = ("__weakref__",)
    _built_in: ClassVar[type]
    _field: _native.Field

    def copy(self) -> Any:
        raise NotImplementedError

    def _dunlin_plain_copy(self) -> Any:
        return plain(self.copy())

    def _part(self, form: Access, field: _native.Field) -> Any:
        return read_from(self, form.read(field)) if form.has_origin else form.read(field)

    def __bool__(self) -> bool:
        return bool(self._field.any_value())

    def __repr__(self) -> str:
        return repr(self.copy())

    def __copy__(self) -> Any:
        return self.copy()

    def __reduce__(self) -> tuple[type, tuple[object]]:
        return self._built_in, (without_secrets(self),)

    if not TYPE_CHECKING:

        @property
        def __class__(self) -> type:
            """FastAPI asks isinstance(), and takes every other iterable for pairs. Its table of encoders would drop
            options such as `exclude`. pandas takes every other mapping for a list of its keys.
            Others get the truth, because they may pass a "list" on to C."""
            caller = sys._getframe().f_back
            asked = _ASKS_FOR_BUILT_IN.get(caller and caller.f_globals.get("__name__"), ())
            return self._built_in if self._built_in in asked else type(self)


def _are_same(one: Any, other: Any) -> bool:
    return isinstance(other, type(one)) and is_of(one._field, other) and is_of(other._field, one)


def _on_copy(operation: Callable[[Any, Any], Any], accepted: type, convert: Callable[[Any], Any]) -> Any:
    """An operator that reads each side once."""
    fails_if_larger = operation in (operator.eq, operator.le, operator.lt)

    def method(self: Any, other: object) -> Any:
        if not isinstance(other, accepted):
            return NotImplemented
        theirs = convert(other)
        if _are_same(self, other):
            return operation(theirs, theirs)
        return False if fails_if_larger and len(self) > len(theirs) else operation(convert(self), theirs)

    return method


def _in_place(change: Callable[[Any, Any], None]) -> Any:
    def method(self: Any, other: object) -> Any:
        change(self, other)
        return self

    return method


class _SetReads(AbstractSet[T]):
    """What a set and the keys of a map have in common."""

    __slots__ = ()
    _field: _native.Field
    _keys: Keys

    def __len__(self) -> int:
        return self._keys.size(self._field)

    def __iter__(self) -> Iterator[T]:
        return self._keys.each(self._field)

    def __contains__(self, value: object) -> bool:
        return self._keys.has(self._field, value)

    def _split(self, values: Iterable[Any]) -> tuple[list[Any], list[Any]]:
        """Those that the field has, and the others. It does not read the whole field."""
        sought = [(value, self._keys.sought(self._field, value)) for value in read_once(values)]
        answers = iter(self._field.holds([forms[0] for _, forms in sought if forms]))
        parts: tuple[list[Any], list[Any]] = ([], [])
        for value, forms in sought:
            is_held = next(answers) if forms else False
            parts[0 if is_held else 1].append(value)
        return parts

    def isdisjoint(self, other: Iterable[object]) -> bool:
        """True if it has none of these values."""
        return not self._split(other)[0]

    if not TYPE_CHECKING:  # these have the types of those that they replace

        def __and__(self, other: Iterable[object]) -> set[T]:
            return set(self._split(other)[0]) if isinstance(other, Iterable) else NotImplemented

        def __rsub__(self, other: Iterable[K]) -> set[K]:
            return set(self._split(other)[1]) if isinstance(other, Iterable) else NotImplemented

        def __ge__(self, other: AbstractSet[object]) -> bool:
            return not self._split(other)[1] if isinstance(other, AbstractSet) else NotImplemented

        __rand__ = __and__
        __or__ = __ror__ = _on_copy(operator.or_, Iterable, set)
        __xor__ = __rxor__ = _on_copy(operator.xor, Iterable, set)
        __sub__ = _on_copy(operator.sub, Iterable, set)
        __eq__ = _on_copy(operator.eq, AbstractSet, set)
        __le__ = _on_copy(operator.le, AbstractSet, set)
        __lt__ = _on_copy(operator.lt, AbstractSet, set)
        __gt__ = _on_copy(operator.gt, AbstractSet, set)


class Set(_Collection, _SetReads[T], MutableSet[T]):
    """A field that works like a set. If one node adds an element while another removes it, it stays."""

    __slots__ = ("_field", "_keys")
    _built_in = set

    def __init__(self, field: _native.Field, keys: Keys) -> None:
        self._field = field
        self._keys = keys

    def _sought(self, values: Iterable[object]) -> list[object]:
        return [form for value in values for form in self._keys.sought(self._field, value)]

    def add(self, value: T) -> None:
        """Adds an element."""
        self._field.insert(self._keys.stored(self._field, value)[0])

    def discard(self, value: T) -> None:
        """Removes an element, if it is there."""
        self._field.remove_all(self._keys.sought(self._field, value))

    def remove(self, value: T) -> None:
        """Removes an element. Raises KeyError if it is missing."""
        if not self._field.remove_all(self._keys.sought(self._field, value)):
            raise KeyError(value)

    def pop(self) -> T:
        """Removes any element, and returns it. Raises KeyError if there is none."""
        while natives := self._field.any_value():  # another thread or node may remove it first
            value: T = self._keys.codec.from_native(natives[0])
            if self._field.remove_all(natives + self._keys.sought(self._field, value)):
                return value
        raise KeyError("pop from an empty set")

    def clear(self) -> None:
        """Removes all elements that this node has seen."""
        self._field.erase()

    def _others(self, others: Iterable[Iterable[K]]) -> list[Iterable[K]]:
        return [read_once(other) for other in others if not (isinstance(other, Set) and is_of(self._field, other))]

    def update(self, *others: Iterable[T]) -> None:
        """Adds the elements of the others."""
        values = itertools.chain(*self._others(others))
        self._field.insert_all([self._keys.stored(self._field, value)[0] for value in values])

    def difference_update(self, *others: Iterable[object]) -> None:
        """Removes the elements of the others."""
        if len(self._others(others)) < len(others):
            self.clear()
        else:
            self._field.remove_all(self._sought(itertools.chain(*self._others(others))))

    def intersection_update(self, *others: Iterable[object]) -> None:
        """Keeps only the elements that all the others have too."""
        if kept := [set(self._sought(other)) for other in self._others(others)]:
            self._field.keep_only(list(set.intersection(*kept)))

    def symmetric_difference_update(self, other: Iterable[T]) -> None:
        """Removes those elements of the other that it has, and adds the rest."""
        if others := self._others([other]):
            self._field.toggle(list({form for value in others[0] for form in self._keys.stored(self._field, value)}))
        else:
            self.clear()

    if not TYPE_CHECKING:  # these have the types of those that they replace
        __ior__ = _in_place(update)
        __isub__ = _in_place(difference_update)
        __iand__ = _in_place(intersection_update)
        __ixor__ = _in_place(symmetric_difference_update)

    def copy(self) -> set[T]:
        """A plain set with its present elements."""
        return set(self)

    def union(self, *others: Iterable[T]) -> set[T]:
        """A plain set with its elements and those of the others."""
        return set(self).union(*map(read_once, others))

    def intersection(self, *others: Iterable[object]) -> set[T]:
        """A plain set with those of its elements that all the others have."""
        return set(self._split(others[0])[0]).intersection(*map(read_once, others[1:])) if others else set(self)

    def difference(self, *others: Iterable[object]) -> set[T]:
        """A plain set with those of its elements that none of the others has."""
        return set(self).difference(*map(read_once, others))

    def symmetric_difference(self, other: Iterable[T]) -> set[T]:
        """A plain set with the elements that exactly one of the two has."""
        return set(self).symmetric_difference(read_once(other))

    def issubset(self, other: Iterable[object]) -> bool:
        """True if the other has all its elements."""
        return self <= (other if isinstance(other, AbstractSet) else set(other))

    def issuperset(self, other: Iterable[object]) -> bool:
        """True if it has all elements of the other."""
        return not self._split(other)[1]


class _MapKeys(_SetReads[K], KeysView[K]):
    __slots__ = ("_field", "_keys")

    def __init__(self, of: "Map[K, Any]") -> None:
        super().__init__(of)
        self._field = of._field
        self._keys = of._keys

    def __repr__(self) -> str:
        return f"KeysView({list(self)})"


def _as_dict(mapping: Mapping[K, T]) -> dict[K, T]:
    return mapping.copy() if isinstance(mapping, Map) else dict(mapping)


class Map(_Collection, MutableMapping[K, T]):
    """A field that works like a dict.

    A missing key of a map of values raises KeyError. In any other map it reads as empty, and a change creates it.
    """

    __slots__ = ("_element", "_field", "_keys")
    _built_in = dict

    def __init__(self, field: _native.Field, keys: Keys, element: Access) -> None:
        self._field = field
        self._keys = keys
        self._element = element

    def _at(self, key: object) -> _native.Field:
        return self._field.at(self._keys.stored(self._field, key)[0])

    def _dunlin_part(self, key: object) -> tuple[str, _native.Field]:
        return self._element.name, self._at(key)

    def _read(self, native: object, state: object) -> Any:
        if self._element.is_view:
            return self._part(self._element, self._field.at(native))
        value = self._element.read_state(lambda: self._field.at(native), state)
        return read_from(self, value) if self._element.has_origin else value

    def _note_removals(self, natives: Iterable[object]) -> None:
        if self._element.has_origin:
            for native in natives:
                note_removal(self._field.at(native))

    def _put(self, states: list[tuple[object, Any]]) -> None:
        self._field.put(states)
        if self._element.has_origin:
            self._note_removals(native for native, _ in states)

    def _copied(self, native: object, state: object) -> Any:
        if not self._element.is_view:
            return self._read(native, state)
        return self._part(self._element, snapshot(self._field.at(native), state, lambda: self._field.contains(native)))

    def _take(self, natives: list[object]) -> Any:
        for state in self._field.take(natives):
            self._note_removals(natives)
            was = snapshot(self._field.at(natives[0]), state)
            value = self._part(self._element, was)
            return plain(value) if self._element.is_value else popped(without_secrets(value), original_of(self._element), was)
        return _MISSING

    def __len__(self) -> int:
        return self._keys.size(self._field)

    def __iter__(self) -> Iterator[K]:
        return iter(self.keys())

    def __reversed__(self) -> Iterator[K]:
        return reversed(list(self))

    def __contains__(self, key: object) -> bool:
        return self._keys.has(self._field, key)

    def __getitem__(self, key: K) -> T:
        is_needed = self._element.is_value and self._element.name != "flag"  # a false flag is not stored
        value: T = self.get(key, _MISSING) if is_needed else self._part(self._element, self._at(key))
        if value is _MISSING:
            raise KeyError(key)
        return value

    def __setitem__(self, key: K, value: T) -> None:
        if self._element.replaces(value):
            self._put([(self._keys.stored(self._field, key)[0], self._element.state_of(value))])
        else:
            self._element.assign(self._at(key), value)

    def __delitem__(self, key: K) -> None:
        natives = self._keys.sought(self._field, key)
        if not self._field.remove_all(natives):
            raise KeyError(key)
        self._note_removals(natives)

    __eq__ = _on_copy(operator.eq, Mapping, _as_dict)

    def __or__(self, other: Mapping[K, T]) -> dict[K, T]:
        return self.copy() | _as_dict(other) if isinstance(other, Mapping) else NotImplemented

    def __ror__(self, other: Mapping[K, T]) -> dict[K, T]:
        return _as_dict(other) | self.copy() if isinstance(other, Mapping) else NotImplemented

    def __ior__(self, other: Mapping[K, T]) -> Self:
        self.update(other)
        return self

    def get(self, key: K, default: Any = None) -> Any:
        """The element with this key, or `default` if it is missing."""
        natives = self._keys.sought(self._field, key)
        if self._element.is_view:
            return self._read(natives[0], None) if any(self._field.holds(natives)) else default
        found = self._field.find(natives)
        return self._read(natives[0], found[0]) if found else default

    def setdefault(self, key: K, default: Any = None) -> Any:
        """The element with this key. If it is missing, `default` is stored first."""
        value = self.get(key, _MISSING)
        if value is not _MISSING:
            return value
        if default is not None or self._element.is_value:
            state = self._element.state_of(default)
        elif (state := self._element.first_state()) is None:
            return self[key]
        native = self._keys.stored(self._field, key)[0]
        return self._read(native, self._field.put_if_missing(native, state))

    def update(self, other: Any = (), /, **named: T) -> None:
        """Sets the keys of a mapping, of pairs, or of named arguments."""
        if isinstance(other, Map):
            other = () if is_of(self._field, other) else other.items()
        elif hasattr(other, "keys"):
            other = dict(other).items()
        states, sums = [], []
        for key, value in itertools.chain(read_once(other), named.items()):
            if self._element.replaces(value):
                states.append((self._keys.stored(self._field, key)[0], self._element.state_of(value)))
            else:
                sums.append((self._at(key), value))
        with one_step(self) if sums and not self._element.is_view else contextlib.nullcontext():
            for field, value in sums:  # these raise, unless += or |= has made them from this very element
                self._element.assign(field, value)
            self._put(states)

    def pop(self, key: K, default: Any = _MISSING) -> Any:
        """Removes a key, and returns its element or else `default`. Without a default, a missing key raises KeyError.

        The result is a plain copy, because the element itself becomes empty. It can be assigned to any key.
        """
        value = self._take(self._keys.sought(self._field, key))
        if value is _MISSING and default is _MISSING:
            raise KeyError(key)
        return default if value is _MISSING else value

    def popitem(self) -> tuple[K, Any]:
        """Removes any key, and returns it with a plain copy of its element. Raises KeyError if there is none."""
        while natives := self._field.any_value():  # another thread or node may remove it first
            key = self._keys.codec.from_native(natives[0])
            if (value := self._take(self._keys.sought(self._field, key) + natives)) is not _MISSING:
                return key, value
        raise KeyError("the map is empty")

    def clear(self) -> None:
        """Removes all keys. Changes that this node has not seen yet stay."""
        self._field.erase()
        note_removal(self._field, only_parts=True)

    def copy(self) -> dict[K, T]:
        """Its elements keep what they hold now. As in a dict's copy, a change inside one changes the stored one."""
        states = self._field.state() or {}
        keys = self._keys.listed(self._field, states)
        return {key: self._copied(native, states[native]) for native, key in keys.items()}

    def _elements(self) -> dict[K, T]:
        if not self._element.is_view:
            return self.copy()
        keys = self._keys.listed(self._field, self._field.values())
        return {key: self._read(native, None) for native, key in keys.items()}

    def keys(self) -> KeysView[K]:
        """Its keys. The view follows the field."""
        return _MapKeys(self)

    def items(self) -> ItemsView[K, T]:
        """The keys that it has now, with their elements."""
        return self._elements().items()

    def values(self) -> ValuesView[T]:
        """The elements that it has now."""
        return self._elements().values()


class Presence(Map[str, T]):
    """A Map of names that are shown while the worker that has announced them runs, such as the players in a room."""

    __slots__ = ()

    def announce(self, name: str, value: T) -> None:
        """Shows the name until this worker stops or fails. Call it again to change the value."""
        self[name] = value

    def leave(self, name: str) -> bool:
        """Removes the name, whichever worker has announced it. Returns True if it was shown."""
        return self._take(self._keys.sought(self._field, name)) is not _MISSING


def _list_comparison(operation: Callable[[Any, Any], Any]) -> Any:
    """The result depends on at most one element more than the other list has."""

    def method(self: "List[Any]", other: object) -> Any:
        if not isinstance(other, list | List):
            return NotImplemented
        theirs = other.copy()
        if _are_same(self, other):
            return operation(theirs, theirs)
        return operation(list(self._copies(self._field.part(_ALL, len(theirs) + 1, True)[1])), theirs)

    return method


class List(_Collection, MutableSequence[T]):
    """A field that works like a list, and keeps the insertions of all nodes. It holds values, or fields such as
    objects.
    """

    __slots__ = ("_element", "_field", "_has_views")
    _built_in = list

    if not TYPE_CHECKING:

        def __new__(cls, *arguments: Any) -> Any:
            """pydantic copies a Sequence by calling its type with the elements."""
            return list(*arguments) if cls in (List, SecretList) and len(arguments) == 1 else object.__new__(cls)

    def __init__(self, field: _native.Field, element: Watched | Access) -> None:
        self._field = field
        self._element = element
        self._has_views = not isinstance(element, Watched) and element.is_view

    def _codec(self) -> Watched:
        if not isinstance(self._element, Watched):
            raise TypeError("this list holds fields; add one with new(), reorder with move(), and remove one with del")
        return self._element

    def _dunlin_part(self, index: int) -> tuple[str, _native.Field]:
        is_value = isinstance(self._element, Watched)
        return self._element.name, self._field if is_value else self._field.field_at(_index(index))

    def _has(self, field: _native.Field) -> bool:
        if not self._has_views or field.exists():
            return True
        return field.identity() in map(self._name, self._field.part(_ALL, sys.maxsize, False)[1])

    # An entry is a native, or in a list of fields a pair of a field and its state.

    def _copies(self, entries: Iterable[Any]) -> Iterator[T]:
        if isinstance(self._element, Watched):
            return map(self._element.from_native, entries)
        copies = (snapshot(field, state, functools.partial(self._has, field)) for field, state in entries)
        return iter([self._part(self._element, field) for field in copies])

    def _views(self, entries: Iterable[Any]) -> Iterator[T]:
        element: Any = self._element
        return (self._part(element, field) for field, _ in entries)

    def _name(self, entry: Any) -> object:
        """The C++ half finds an element by this, wherever it is by then."""
        return entry if isinstance(self._element, Watched) else entry[0].identity()

    def _elements(self, part: slice) -> Iterator[T]:
        entries = self._field.part(part, sys.maxsize, not self._has_views)[1]
        return self._views(entries) if self._has_views else self._copies(entries)

    def _matches(self, value: Any, part: slice, limit: int) -> tuple[Iterator[tuple[int, Any]], bool]:
        """The position and entry of each equal element among the first of a part, and whether more may follow."""
        by_identity = self._has_views and hasattr(type(value), "_forms")  # an Object
        if by_identity and isinstance(self._field, _native.Field):  # its copy finds it, also if it has changed since
            value = value._of(stored(value._field))
        first, entries = self._field.part(part, limit, not by_identity)
        elements = enumerate(self._views(entries) if by_identity else self._copies(entries))
        return ((first + at, entries[at]) for at, one in elements if one is value or one == value), len(entries) == limit

    def _first_match(self, value: object, part: slice = _ALL) -> tuple[int, Any] | None:
        """Each round begins at the start, so that all elements before the match are of the same moment."""
        limit = _SEARCH_GROWTH
        while True:
            matches, has_more = self._matches(value, part, limit)
            if (match := next(matches, None)) or not has_more:
                return match
            limit = limit * _SEARCH_GROWTH if limit * _SEARCH_GROWTH**2 < len(self) else sys.maxsize

    def _required_match(self, value: object, part: slice = _ALL) -> tuple[int, Any]:
        if match := self._first_match(value, part):
            return match
        raise ValueError(f"{shown(value)} is not in list")

    def __len__(self) -> int:
        return self._field.size()

    def __bool__(self) -> bool:
        return self._field.size() > 0

    def __iter__(self) -> Iterator[T]:
        return self._elements(_ALL)

    def __reversed__(self) -> Iterator[T]:
        return self._elements(slice(None, None, -1))

    def __contains__(self, value: object) -> bool:
        return self._first_match(value) is not None

    __eq__ = _list_comparison(operator.eq)
    __lt__ = _list_comparison(operator.lt)
    __le__ = _list_comparison(operator.le)
    __gt__ = _list_comparison(operator.gt)
    __ge__ = _list_comparison(operator.ge)

    def __add__(self, other: "list[T] | List[T]") -> list[T]:
        return self.copy() + (other.copy() if isinstance(other, List) else other)

    def __mul__(self, count: SupportsIndex) -> list[T]:
        return self.copy() * count

    __rmul__ = __mul__  # There is no __radd__: with it, `own_list += field` would leave the old list unchanged.

    def __imul__(self, count: SupportsIndex) -> Self:
        if position(count) > 0:
            self._codec()
            self._field.append_copies(position(count) - 1)
        else:
            self.clear()
        return self

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> list[T]: ...
    def __getitem__(self, index: int | slice) -> Any:
        if isinstance(index, slice):
            return list(self._elements(index))
        if isinstance(self._element, Watched):
            native, codec = self._field.state_at(_index(index)), self._element.codec
            value = self._element.from_native(native)
            with contextlib.suppress(BadValue):  # a dataclass is assigned without the members that this program lacks
                native = codec.to_native(value) if codec.kind == "v" else native
            note_read(self._field, _index(index), native)
            return value
        if self._has_views:
            return self._part(self._element, self._field.field_at(_index(index)))
        value = next(self._copies([self._field.state_at(_index(index))]))
        if self._element.is_value:
            with contextlib.suppress(BadValue):  # its type may not take a stored value any more
                note_read(self._field, _index(index), (self._element.codec.to_native(value),))
        return value

    def __setitem__(self, index: int | slice, value: Any) -> None:
        if isinstance(index, slice):
            self._field.change_slice(index, tuple(map(self._codec().to_native, read_once(value))))
        elif isinstance(self._element, Watched):
            native = self._element.assigned(value)
            self._field.set_at(_index(index), native, list(note_assignment(self._field, _index(index), native)))
        elif self._element.is_value:
            native = self._element.codec.to_native(value)
            if others := note_assignment(self._field, _index(index), (native,)):
                with one_step(self):
                    end_swap_of_fields(self._field, _index(index), others)
            else:
                self._element.assign(self._field.field_at(_index(index)), value)
        else:
            field, home = self._field.field_at(_index(index)), origin(value)[0]
            if isinstance(home, List) and is_of(self._field, home) and value._field.identity() != field.identity():
                raise TypeError(
                    f"this {self._element.name} is another element of the same list; reorder the list with move(), "
                    "sort() or reverse(), or assign a copy made with dunlin.plain()"
                )
            self._element.assign(field, value)

    def __delitem__(self, index: int | slice) -> None:
        if isinstance(index, slice):
            self._field.change_slice(index, None)
        else:
            self._field.erase_at(_index(index))

    def index(self, value: Any, start: int = 0, stop: int | None = None) -> int:
        """The position of the first equal element from `start` to before `stop`. Raises ValueError if there is none."""
        return self._required_match(value, slice(start, stop))[0]

    def count(self, value: Any) -> int:
        """How many elements equal this value."""
        return sum(1 for _ in self._matches(value, _ALL, sys.maxsize)[0])

    def insert(self, index: int, value: T) -> None:
        """Inserts a value before `index`. A list of fields has `new` instead."""
        at = position(index)
        self._field.change_slice(slice(at, at), (self._codec().to_native(value),))

    def append(self, value: T) -> None:
        """Adds a value at the end. A list of fields has `new` instead."""
        self.insert(sys.maxsize, value)

    def extend(self, values: Iterable[T]) -> None:
        """Adds values at the end."""
        if isinstance(values, List) and is_of(self._field, values):
            self.__imul__(2)
        else:
            self[sys.maxsize :] = values

    def pop(self, index: int = -1) -> T:
        """Removes the value at `index`, and returns it. Raises IndexError if there is none."""
        value: T = self._codec().from_native(self._field.pop(position(index)))
        return value

    def remove(self, value: T) -> None:
        """Removes the first equal element. Raises ValueError if there is none."""
        while True:  # another thread or node may remove or change that element first
            entry = self._required_match(value)[1]
            if self._field.remove_named(self._name(entry), None if isinstance(self._element, Watched) else entry[1]):
                return

    def clear(self) -> None:
        """Removes all elements that this node has seen."""
        del self[:]

    def copy(self) -> list[T]:
        """Its elements keep what they hold now. As in a list's copy, a change inside one changes the stored one."""
        return list(self._copies(self._field.state() or []))

    def new(self, index: int = sys.maxsize, value: Any = _MISSING) -> T:
        """Inserts an element into a list of fields, and returns it.

        For an Object, `value` is a dict with some of its fields, and with all that are required.
        """
        if isinstance(self._element, Watched):
            raise TypeError("this list holds values; use append() or insert()")
        state = self._element.first_state() if value is _MISSING else self._element.state_of(value)
        element: T = self._part(self._element, self._field.insert_field(position(index), state))
        return element

    def move(self, old: int, new: int) -> None:
        """Moves an element. Unlike a removal and an insertion, two moves at once leave one element."""
        self._field.move(position(old, "old"), position(new, "new"))

    def reverse(self) -> None:
        """Reverses the order, by moving the elements."""
        self._field.reverse()

    def sort(self, *, key: Callable[[T], Any] | None = None, reverse: bool = False) -> None:
        """Sorts as a list does, by moving the elements.

        It begins again if the list changes meanwhile. In the last attempt, new elements keep their positions.
        """
        for attempts_left in reversed(range(_SORT_ATTEMPTS)):
            state = self._field.state() or []
            names = list(map(self._name, state))
            keys: list[Any] = [key(value) if key else value for value in self._copies(state)]
            order = sorted(range(len(keys)), key=keys.__getitem__, reverse=reverse)
            if self._field.arrange([names[at] for at in order], names if attempts_left else None):
                return


def _discreet(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: Any, **named: Any) -> Any:
        try:
            return method(*arguments, **named)
        except KeyError:
            problem: Exception = KeyError(SECRET)
        except (ValueError, ArithmeticError) as refusal:
            text = f"{method.__name__}({SECRET}): the field lacks this value, or does not take it"
            if not isinstance(refusal, BadValue):
                problem = OverflowError(text) if isinstance(refusal, OverflowError) else ValueError(text)
            elif SECRET in str(refusal):  # it hides the value itself
                raise
            else:
                problem = error(refusal.code, text, type(refusal))
        raise problem  # here it has no context, which would show the value

    return call


def _with_discreet_errors(base: type, methods: str) -> Any:
    """For a field with a secret: the errors of these methods do not repeat a key or a value."""
    members = {name: _discreet(getattr(base, name)) for name in methods.split()}
    return type(base.__name__, (base,), {"__slots__": (), "__module__": __name__, **members})


SecretSet = _with_discreet_errors(Set, "add remove update symmetric_difference_update")
SecretMap = _with_discreet_errors(Map, "__getitem__ __setitem__ __delitem__ pop setdefault update")
SecretList = _with_discreet_errors(List, "__setitem__ append extend index insert new remove")


def _index(index: SupportsIndex) -> int:
    try:
        return position(index)
    except TypeError:
        raise TypeError(f"list indices must be integers or slices, not {type(index).__name__}") from None
