"""Keys: finds the elements of a set, and the keys of a map.

The library compares bytes, and Python compares values. Other bytes may read as the same value: those of a dataclass
before it got a member, or a time with nanoseconds. Such bytes are an alias of the usual ones.
"""

import contextlib
import dataclasses
import functools
import time
from collections.abc import Iterable, Iterator
from typing import Any

from . import _native
from ._caller import warn
from ._errors import BadValue
from ._plain import plain
from ._references import key_of
from ._snapshot import Snapshot
from ._values import SURELY_FITS, Codec, Reference

_FIELDS_MAX = 4096  # whose aliases are remembered, for each declaration
_ALWAYS_SEARCHED = 100  # elements
_PAUSE_PER_ELEMENT = 20e-6  # seconds between two searches of a larger collection, which would else make each call O(n)
_NO_SUCH_VALUE = (TypeError, ValueError, ArithmeticError)


class _Aliases:
    """Of one field. Other threads may be reading the tables, so these are replaced and never changed."""

    def __init__(self, _: int) -> None:
        self.tables: tuple[dict[object, object], dict[object, list[object]]] = ({}, {})  # usual by alias, and back
        self.next_search = 0.0


class Keys:
    """For a type whose values have no aliases."""

    def __init__(self, codec: Codec) -> None:
        self.codec = codec
        self._is_plain = type(codec) is Codec
        self._refs = codec.refs if type(codec) is Reference else None

    def has(self, field: _native.Field, value: object) -> bool:
        if self._is_plain and self.codec.is_usual(value):
            return field.contains(value)
        if self._refs and type(value) is self._refs._of:
            return field.contains(key_of(value))
        return any(field.holds(self.sought(field, value)))

    def size(self, field: _native.Field) -> int:
        return field.size()

    def each(self, field: _native.Field) -> Iterator[Any]:
        return iter(field.values()) if self._is_plain else iter([self.codec.from_native(one) for one in field.values()])

    def listed(self, field: _native.Field, natives: Iterable[object]) -> dict[object, Any]:
        """The value for each of all the natives of a field, and each value only once."""
        if self._is_plain:
            return {native: native for native in natives}
        return {native: self.codec.from_native(native) for native in natives}

    def forms(self, field: _native.Field, usual: object) -> list[object]:
        """The natives under which the field may have a value, the preferred one first."""
        return [usual]

    def stored(self, field: _native.Field, value: object) -> list[object]:
        """The same for a value that is to be written. It raises for one of another type."""
        if self._is_plain and type(value) is self.codec.native_type:
            return [value]
        try:
            return self.forms(field, self.codec.to_native(value))
        except _NO_SUCH_VALUE:
            equal = self.sought(field, value)
            if any(field.holds(equal)):
                return equal
            raise

    def sought(self, field: _native.Field, value: object) -> list[object]:
        """The same for any value. It is empty if no value of this type is equal."""
        if self._is_plain and self.codec.is_usual(value):
            return [value]
        try:
            usual = self.codec.sought(value)
        except _NO_SUCH_VALUE:
            return []
        if isinstance(usual, str | bytes) and len(usual) > SURELY_FITS:
            try:
                field.contains(usual)
            except BadValue:  # too large to be stored
                return []
        return self.forms(field, usual)


class _AliasedKeys(Keys):
    """Learns aliases from each listing. Those of dataclasses are also searched for."""

    def __init__(self, codec: Codec, is_map: bool) -> None:
        super().__init__(codec)
        self._is_map = is_map
        self._aliases = functools.lru_cache(_FIELDS_MAX)(_Aliases)

    def size(self, field: _native.Field) -> int:
        usual_of = self._searched(field).tables[0]
        return len({usual_of.get(native, native) for native in field.values()}) if usual_of else field.size()

    def each(self, field: _native.Field) -> Iterator[Any]:
        return iter(self.listed(field, field.values()).values())

    def listed(self, field: _native.Field, natives: Iterable[object]) -> dict[object, Any]:
        values = super().listed(field, natives)
        known = self._aliases(field.identity())
        self._learn(field, known, values)
        for usual, aliases in known.tables[1].items():
            for twin in [native for native in (usual, *aliases) if native in values][1:]:
                hidden = values.pop(twin)
                if self._is_map:
                    warn(f"several stored keys read as {hidden!r}; the map shows one, and del removes all of them")
        return values

    def forms(self, field: _native.Field, usual: object) -> list[object]:
        aliases = self._searched(field).tables[1].get(usual)
        if not aliases:
            return [usual]
        forms = [usual, *aliases]
        return [form for form, is_held in zip(forms, field.holds(forms), strict=True) if is_held] or [usual]

    def _searched(self, field: _native.Field) -> _Aliases:
        known = self._aliases(field.identity())
        if self.codec.structs and time.monotonic() >= known.next_search:
            size, usual_of = field.size(), known.tables[0]
            new = [native for native in field.strays(self.codec) if native not in usual_of]
            self._learn(field, known, super().listed(field, new))
            if size > _ALWAYS_SEARCHED:
                known.next_search = time.monotonic() + size * _PAUSE_PER_ELEMENT
        return known

    def _learn(self, field: Any, known: _Aliases, values: dict[object, Any]) -> None:
        new = {}
        for native, value in values.items():
            with contextlib.suppress(*_NO_SUCH_VALUE):
                if native not in known.tables[0] and (usual := self.codec.sought(plain(value))) != native:
                    new[native] = usual
        if not new:
            return
        old = known.tables[0]
        if not isinstance(field, Snapshot):
            old = {alias: old[alias] for alias, is_held in zip(old, field.holds(list(old)), strict=True) if is_held}
        usual_of = old | new
        aliases: dict[object, list[object]] = {}
        for alias in sorted(usual_of, key=repr):  # every node prefers the same one
            aliases.setdefault(usual_of[alias], []).append(alias)
        known.tables = usual_of, aliases


def keys_of(codec: Codec, *, is_map: bool = False) -> Keys:
    if not codec.has_order:
        raise TypeError("JSON cannot be an element of a Set, or a key of a Map; use a List, or a frozen dataclass")
    for struct in codec.structs:
        is_generated = getattr(getattr(struct.__eq__, "__code__", None), "co_filename", "") == "<string>"
        if not is_generated or any(f.init and not f.compare for f in dataclasses.fields(struct)):
            raise TypeError(f"a Set or a Map compares all members of a {struct.__name__}; remove its own rule for ==, or use a List")
    return Keys(codec) if type(codec) in (Codec, Reference) else _AliasedKeys(codec, is_map)
