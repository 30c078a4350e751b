"""Tree: items with a key and a value, each below a parent. crdt/tree_shape.hpp says how it is stored."""

import operator
from collections.abc import Iterator, Mapping
from typing import Any, Generic, NoReturn, TypeVar

from . import _native
from ._arguments import SECRET
from ._collections import Map
from ._errors import as_bad_value, error
from ._forms import Form, MapForm, ObjectForm, SetForm, ValueForm
from ._origins import note_removal, read_from
from ._plain import View, plain, without_secrets
from ._snapshot import Snapshot, snapshot
from ._values import codec_of

T = TypeVar("T")
_EMPTY: Any = object()
_PARTS = "tree"
_STRINGS = codec_of(str)


def _key(key: object) -> str:
    if not (encoded := _STRINGS.encode(key)):
        raise error("invalid_value", "the key of an item of a Tree must not be empty; None stands for the top")
    return encoded.decode()


def _key_or_none(key: object) -> str:
    return "" if key is None else _key(key)


class Tree(View, Generic[T]):
    """Items with a key and a value, each below a parent and in an order among its siblings. None stands for the top.

    Concurrent moves never form a ring, and an item that was moved out of an erased one stays. A missing key raises
    KeyError. The plain copy is a list of `{"key": ..., "parent": ..., "value": ...}`, in the order of `walk()`.
    """

    __slots__ = ("__weakref__", "_field", "_form")
    __hash__ = None  # type: ignore[assignment]

    def __init__(self, field: _native.Field, form: "TreeForm") -> None:
        self._field = field
        self._form = form

    def _stored(self) -> _native.Field:
        field: Any = self._field
        return field.follow() if isinstance(field, Snapshot) else self._field

    def _values(self, field: _native.Field) -> Map[str, Any]:
        values: Map[str, Any] = read_from(self, self._form.values.read(field.at(_PARTS).member("values")))
        return values

    def _value(self, field: _native.Field, key: str) -> Any:
        value, element = self._values(field).get(key, _EMPTY), self._form.element
        if value is not _EMPTY:
            return value
        place = field.at(_PARTS).member("values").at(key)
        return element.read_state(lambda: place, None) if element.is_value else self._values(field)[key]

    def _dunlin_part(self, key: str) -> tuple[str, _native.Field]:
        return self._values(self._stored())._dunlin_part(self._require(key))

    def _require(self, key: str) -> str:
        if _key(key) not in self:
            raise KeyError(key)
        return key

    def add(self, key: str, value: Any = _EMPTY, *, parent: str | None = None, before: str | None = None) -> T:
        """Adds an item before the sibling `before`, or else last, and returns its value.

        For an Object, `value` is a dict with some of its fields. A key that the tree has raises ValueError.
        """
        state = self._form.element.first_state() if value is _EMPTY else self._form.element.state_of(value)
        field = self._stored()
        _native.tree_add(field, _key(key), _key_or_none(parent), _key_or_none(before), state)
        added: T = self._value(field, key)
        return added

    def move(self, key: str, parent: str | None, *, before: str | None = None) -> None:
        """Moves an item with all that is below it. A move below the item itself raises ValueError."""
        _native.tree_move(self._stored(), _key(key), _key_or_none(parent), _key_or_none(before))

    def parent(self, key: str) -> str | None:
        """The key of the item above this one."""
        return _native.tree_parent(self._stored(), _key(key)) or None

    def children(self, parent: str | None = None) -> list[str]:
        """The keys of the items directly below this one, in their order."""
        return _native.tree_children(self._stored(), _key_or_none(parent))

    def walk(self, top: str | None = None) -> list[tuple[str, str | None]]:
        """The key and the parent of each item below `top`: an item, then those below it, then its next sibling."""
        return [(key, parent or None) for key, parent in _native.tree_items(self._stored(), _key_or_none(top))]

    def get(self, key: str, default: T | None = None) -> T | None:
        """The value of an item, or `default` if the tree does not have it."""
        return self._value(self._stored(), key) if key in self else default

    def keys(self) -> NoReturn:
        """Raises TypeError, because `dict()` and FastAPI would otherwise drop the parents."""
        raise TypeError("a Tree is no dict; loop over it for its keys, or use dunlin.plain() for a copy with the parents")

    def clear(self) -> None:
        """Erases all items that this node has."""
        for key in self.children():
            _native.tree_erase(self._stored(), key)

    def __getitem__(self, key: str) -> T:
        value: T = self._value(self._stored(), self._require(key))
        return value

    def __setitem__(self, key: str, value: T) -> None:
        self._values(self._stored())[self._require(key)] = value

    def __delitem__(self, key: str) -> None:
        if not _native.tree_erase(self._stored(), _key(key)):
            raise KeyError(key)
        note_removal(self._stored().at(_PARTS).member("values").at(key))

    def __contains__(self, key: object) -> bool:
        return isinstance(key, str) and key != "" and _native.tree_contains(self._stored(), _key(key))

    def __iter__(self) -> Iterator[str]:
        return map(operator.itemgetter(0), self.walk())

    def __len__(self) -> int:
        return _native.tree_size(self._stored())

    def __bool__(self) -> bool:
        return not _native.tree_is_empty(self._stored())

    def __eq__(self, other: object) -> bool:
        return bool(plain(self) == plain(other)) if isinstance(other, Tree | list) else NotImplemented

    def __repr__(self) -> str:
        return SECRET if self._form.has_secret else f"Tree({plain(self)!r})"

    def __reduce__(self) -> tuple[type, tuple[object]]:
        return list, (without_secrets(self),)

    def _dunlin_plain_copy(self) -> list[dict[str, Any]]:
        state = self._field.state() or {}
        if _PARTS not in state:
            return []
        edges = {key: list(texts) for key, texts in state[_PARTS]["edges"].items()}
        frozen = snapshot(self._field, state)
        return [
            {"key": key, "parent": parent or None, "value": plain(self._copy_of(frozen, key))}
            for key, parent in _native.items_of_links(edges, list(state[_PARTS]["order"]))
        ]

    def _copy_of(self, frozen: _native.Field, key: str) -> Any:
        place = frozen.at(_PARTS).member("values").at(key)
        value = self._form.element.read_state(lambda: place, place.state())
        return read_from(self, value) if self._form.element.has_origin else value


class _Maps(dict[str, Any]):
    """What TreeForm.plain_of() has made. A form that has trees as elements converts it again."""


class TreeForm(MapForm):
    def __init__(self, element: Form) -> None:
        self.element = element
        self.values = MapForm(_STRINGS, element)
        members: dict[str, Form] = {
            "edges": MapForm(_STRINGS, SetForm(_STRINGS)),
            "order": MapForm(_STRINGS, ValueForm("flag", codec_of(bool))),
            "values": self.values,
        }
        super().__init__(_STRINGS, ObjectForm("tree", lambda field: field, members))
        self.name = f"tree<{element.name}>"
        self.read = lambda field: Tree(field, self)
        self.advice = "use add(), move() or del"

    def make_secret(self) -> None:
        self.has_secret = True
        self.values.make_secret()

    def plain_of(self, value: Any) -> Any:
        """Gives the maps in which these items are stored."""
        if isinstance(value, _Maps):
            return value
        items = plain(value) if isinstance(value, Tree) else value
        if not isinstance(items, list | tuple) or not all(isinstance(one, Mapping) and "key" in one for one in items):
            raise as_bad_value(TypeError('a Tree takes a list such as [{"key": "a", "parent": None, "value": ...}], with each parent first'))
        edges, order = _native.links_of_items([(_key(one["key"]), _key_or_none(one.get("parent"))) for one in items])
        values = self.values.plain_of({one["key"]: one["value"] for one in items if "value" in one})
        return _Maps({_PARTS: {"edges": edges, "order": dict.fromkeys(order, True), "values": values}} if items else {})
