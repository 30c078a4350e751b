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
from ._attempt import for_each_run
from ._errors import Error
from ._fields import position
from ._keys import Keys
from ._origins import check_new_element, note_removal, one_step, read_from
from ._plain import View, plain, popped, without_secrets
from ._snapshot import is_of, snapshot, stored
from ._values import Codec, Watched

T = TypeVar("T")
K = TypeVar("K")
_MISSING: Any = object()
_SORT_ATTEMPTS = 8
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

    def read(self, field: _native.Field) -> Any: ...
    def read_state(self, field: Callable[[], _native.Field], state: Any) -> Any: ...
    def assign(self, field: _native.Field, value: Any) -> None: ...
    def replaces(self, value: Any) -> bool: ...
    def state_of(self, value: Any) -> Any: ...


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
        return self._field.size() > 0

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


def _on_copy(operation: Callable[[Any, Any], Any], accepted: type, convert: Callable[[Any], Any]) -> Any:
    """An operator that reads each side once."""

    def method(self: Any, other: object) -> Any:
        if not isinstance(other, accepted | type(self)):
            return NotImplemented
        is_same = is_of(self._field, other) and isinstance(other, type(self))
        own = convert(self)
        return operation(own, own if is_same else convert(other))

    return method


class _SetReads(AbstractSet[T]):
    """What a set and the keys of a map have in common."""

    __slots__ = ()
    _field: _native.Field
    _keys: Keys

    def __len__(self) -> int:
        return self._keys.size(self._field)

    def __iter__(self) -> Iterator[T]:
        return iter(self._keys.listed(self._field, self._field.values()).values())

    def __contains__(self, value: object) -> bool:
        return self._keys.has(self._field, value)

    def _split(self, values: Iterable[Any]) -> tuple[list[Any], list[Any]]:
        """Those that the field has, and the others. It does not read the whole field."""
        sought = [(value, self._keys.sought(self._field, value)) for value in values]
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

    def _stored(self, value: T) -> list[object]:
        if isinstance(value, View):
            check_new_element(self, value)
        return self._keys.stored(self._field, value)

    def add(self, value: T) -> None:
        """Adds an element."""
        self._field.insert(self._stored(value)[0])

    def discard(self, value: T) -> None:
        """Removes an element, if it is there."""
        self._field.remove_all(self._keys.sought(self._field, value))

    def remove(self, value: T) -> None:
        """Removes an element. Raises KeyError if it is missing."""
        if not self._field.remove_all(self._keys.sought(self._field, value)):
            raise KeyError(value)

    def pop(self) -> T:
        """Removes any element, and returns it. Raises KeyError if there is none."""
        while natives := self._field.values():
            for native in natives:  # another thread or node may remove some first
                value: T = self._keys.codec.from_native(native)
                if self._field.remove_all([native, *self._keys.sought(self._field, value)]):
                    return value
        raise KeyError("pop from an empty set")

    def clear(self) -> None:
        """Removes all elements that this node has seen."""
        self._field.erase()

    def _others(self, others: Iterable[Iterable[K]]) -> list[Iterable[K]]:
        return [for_each_run(other) for other in others if not (isinstance(other, Set) and is_of(self._field, other))]

    def update(self, *others: Iterable[T]) -> None:
        """Adds the elements of the others."""
        values = itertools.chain(*self._others(others))
        self._field.insert_all([self._stored(value)[0] for value in values])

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
            self._field.toggle(list({form for value in others[0] for form in self._stored(value)}))
        else:
            self.clear()

    if not TYPE_CHECKING:  # these have the types of those that they replace

        def __ior__(self, other: Iterable[T]) -> Self:
            self.update(other)
            return self

        def __isub__(self, other: Iterable[object]) -> Self:
            self.difference_update(other)
            return self

        def __iand__(self, other: Iterable[object]) -> Self:
            self.intersection_update(other)
            return self

        def __ixor__(self, other: Iterable[T]) -> Self:
            self.symmetric_difference_update(other)
            return self

    def copy(self) -> set[T]:
        """A plain set with its present elements."""
        return set(self)

    def union(self, *others: Iterable[T]) -> set[T]:
        """A plain set with its elements and those of the others."""
        return set(self).union(*others)

    def intersection(self, *others: Iterable[object]) -> set[T]:
        """A plain set with those of its elements that all the others have."""
        return set(self).intersection(*others)

    def difference(self, *others: Iterable[object]) -> set[T]:
        """A plain set with those of its elements that none of the others has."""
        return set(self).difference(*others)

    def symmetric_difference(self, other: Iterable[T]) -> set[T]:
        """A plain set with the elements that exactly one of the two has."""
        return set(self).symmetric_difference(other)

    def issubset(self, other: Iterable[object]) -> bool:
        """True if the other has all its elements."""
        return set(self).issubset(other)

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
            value = self._element.read(was)
            return plain(value) if self._element.is_value else popped(without_secrets(value), self._element, was)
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
        if default is None and not self._element.is_value:
            return self[key]
        native = self._keys.stored(self._field, key)[0]
        return self._read(native, self._field.put_if_missing(native, self._element.state_of(default)))

    def update(self, other: Any = (), /, **named: T) -> None:
        """Sets the keys of a mapping, of pairs, or of named arguments."""
        if isinstance(other, Map):
            other = () if is_of(self._field, other) else other.items()
        elif hasattr(other, "keys"):
            other = dict(other).items()
        states, sums = [], []
        for key, value in itertools.chain(for_each_run(other), named.items()):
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
        while natives := self._field.values():
            for native in natives:  # another thread or node may remove some first
                key = self._keys.codec.from_native(native)
                if (value := self._take([*self._keys.sought(self._field, key), native])) is not _MISSING:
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


_as_list = operator.methodcaller("copy")


class List(_Collection, MutableSequence[T]):
    """A field that works like a list, and keeps the insertions of all nodes. It holds values, or fields such as
    objects.
    """

    __slots__ = ("_element", "_field")
    _built_in = list

    if not TYPE_CHECKING:

        def __new__(cls, *arguments: Any) -> Any:
            """pydantic copies a Sequence by calling its type with the elements."""
            return list(*arguments) if cls in (List, SecretList) and len(arguments) == 1 else object.__new__(cls)

    def __init__(self, field: _native.Field, element: Watched | Access) -> None:
        self._field = field
        self._element = element

    def _codec(self) -> Codec:
        if not isinstance(self._element, Watched):
            raise TypeError("this list holds fields; add one with new(), and remove one with del")
        return self._element

    def _has(self, field: _native.Field) -> bool:
        return field.exists() or field.identity() in (other.identity() for other in self._field.fields())

    def _copied(self, state: list[Any]) -> list[T]:
        if isinstance(self._element, Watched):
            return list(map(self._element.from_native, state))
        copies = (snapshot(field, part, functools.partial(self._has, field)) for field, part in state)
        return [self._part(self._element, field) for field in copies]

    def _names(self, state: list[Any]) -> list[object]:
        """The C++ half finds elements by these, wherever they are by then."""
        return state if isinstance(self._element, Watched) else [field.identity() for field, _ in state]

    def __len__(self) -> int:
        return self._field.size()

    def __iter__(self) -> Iterator[T]:
        if isinstance(self._element, Watched):
            return map(self._element.from_native, self._field.values())
        return iter(self[:])

    def __reversed__(self) -> Iterator[T]:
        return reversed(self[:])

    def __contains__(self, value: object) -> bool:
        return self._sought(value) in self._compared()

    def _sought(self, value: Any) -> Any:
        """A stored list finds an object by its copy, also if it has changed since."""
        is_object = hasattr(type(value), "_forms")
        return value._of(stored(value._field)) if is_object and isinstance(self._field, _native.Field) else value

    def _compared(self) -> Iterable[Any]:
        """The elements at one moment. Objects are compared by identity, so they need no copy."""
        is_collection = self._element.name.startswith(("set<", "map<", "list<", "tree<"))
        return self.copy() if is_collection else iter(self)

    __eq__ = _on_copy(operator.eq, list, _as_list)
    __lt__ = _on_copy(operator.lt, list, _as_list)
    __le__ = _on_copy(operator.le, list, _as_list)
    __gt__ = _on_copy(operator.gt, list, _as_list)
    __ge__ = _on_copy(operator.ge, list, _as_list)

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
        element = self._element
        if not isinstance(element, Watched) and element.is_view:
            if isinstance(index, slice):
                return [self._part(element, field) for field in self._field.fields()[index]]
            return self._part(element, self._field.field_at(_index(index)))
        if isinstance(index, slice):
            return self._copied((self._field.state() or [])[index])
        if isinstance(element, Watched):
            return element.from_native(self._field.value_at(_index(index)))
        return self._copied([self._field.state_at(_index(index))])[0]

    def __setitem__(self, index: int | slice, value: Any) -> None:
        if isinstance(index, slice):
            self._splice(index, tuple(map(self._codec().to_native, for_each_run(value))))
        elif isinstance(self._element, Watched):
            self._field.set_at(_index(index), self._element.assigned(value))
        else:
            self._element.assign(self._field.field_at(_index(index)), value)

    def __delitem__(self, index: int | slice) -> None:
        if isinstance(index, slice):
            self._splice(index, None)
        else:
            self._field.erase_at(_index(index))

    def _splice(self, part: slice, natives: tuple[object, ...] | None) -> None:
        start, stop, step = (None if end is None else position(end) for end in (part.start, part.stop, part.step))
        if step in (None, 1):
            self._field.splice(start or 0, sys.maxsize if stop is None else stop, natives or ())
        else:
            self._field.change_slice(slice(start, stop, step), natives)

    def index(self, value: Any, start: int = 0, stop: int | None = None) -> int:
        """The position of the first equal element from `start` to before `stop`. Raises ValueError if there is none."""
        if not isinstance(self._element, Watched):
            return list(self._compared()).index(self._sought(value), start, sys.maxsize if stop is None else stop)
        with contextlib.suppress(IndexError):  # only a hit at the head needs no other element of the same moment
            if start == 0 and stop is None and self[0] == value:
                return 0
        natives = self._field.values()
        for at in range(len(natives))[start:stop]:
            element = self._element.from_native(natives[at])
            if element is value or element == value:
                return at
        raise ValueError(f"{shown(value)} is not in list")

    def count(self, value: Any) -> int:
        """How many elements equal this value."""
        return list(self._compared()).count(self._sought(value))

    def insert(self, index: int, value: T) -> None:
        """Inserts a value before `index`. A list of fields has `new` instead."""
        at = position(index)
        self._field.splice(at, at, (self._codec().to_native(value),))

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
        while not self._field.remove_named(*self._find(value)):
            pass  # another thread or node has removed or changed that element first

    def _find(self, value: object) -> tuple[object, object]:
        """The name of the first equal element, and the state that made it equal."""
        if isinstance(self._element, Watched):
            natives = self._field.values()
            return natives[operator.indexOf(map(self._element.from_native, natives), value)], None
        if hasattr(type(value), "_forms"):  # an Object
            fields = self._field.fields()
            return fields[operator.indexOf(map(self._element.read, fields), self._sought(value))].identity(), None
        state = self._field.state() or []
        field, part = state[self._copied(state).index(value)]  # type: ignore[arg-type]
        return field.identity(), part

    def clear(self) -> None:
        """Removes all elements that this node has seen."""
        del self[:]

    def copy(self) -> list[T]:
        """Its elements keep what they hold now. As in a list's copy, a change inside one changes the stored one."""
        return self._copied(self._field.state() or [])

    def new(self, index: int = sys.maxsize) -> T:
        """Inserts an empty element into a list of fields, and returns it."""
        if isinstance(self._element, Watched):
            raise TypeError("this list holds values; use append() or insert()")
        element: T = self._part(self._element, self._field.insert_field(position(index)))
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
            names = self._names(state)
            keys: list[Any] = [key(value) if key else value for value in self._copied(state)]
            order = sorted(range(len(keys)), key=keys.__getitem__, reverse=reverse)
            if self._field.arrange([names[at] for at in order], names if attempts_left else None):
                return


def _discreet(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def call(*arguments: Any, **named: Any) -> Any:
        try:
            return method(*arguments, **named)
        except Error:
            raise
        except KeyError:
            problem: Exception = KeyError(SECRET)
        except (ValueError, ArithmeticError) as refusal:
            kind = OverflowError if isinstance(refusal, OverflowError) else ValueError
            problem = kind(f"{method.__name__}({SECRET}): the field lacks this value, or does not take it")
        raise problem  # here it has no context, which would show the value

    return call


def _with_discreet_errors(base: type, methods: str) -> Any:
    """For a field with a secret: the errors of these methods do not repeat a key or a value."""
    members = {name: _discreet(getattr(base, name)) for name in methods.split()}
    return type(base.__name__, (base,), {"__slots__": (), "__module__": __name__, **members})


SecretSet = _with_discreet_errors(Set, "add remove update symmetric_difference_update")
SecretMap = _with_discreet_errors(Map, "__getitem__ __setitem__ __delitem__ pop setdefault update")
SecretList = _with_discreet_errors(List, "__setitem__ append extend index insert remove")


def _index(index: SupportsIndex) -> int:
    try:
        return position(index)
    except TypeError:
        raise TypeError(f"list indices must be integers or slices, not {type(index).__name__}") from None
