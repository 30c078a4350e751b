"""Conditions: turns lookups such as `author__name__iexact="ada"` into the expressions of the library."""

from collections.abc import Iterable, Iterator
from typing import Any

from . import _native
from ._arguments import shown, text
from ._errors import error
from ._forms import TextForm
from ._object import Object, classes, type_of
from ._values import Codec, Reference, codec_of, inside_optional

BOUNDS = ("gte", "gt", "lte", "lt")
_OF_TEXT = ("startswith", "endswith", "contains", "iexact", "istartswith", "iendswith", "icontains", "words", "search")
_LOOKUPS = ("exact", "in", *BOUNDS, "range", "isnull", *_OF_TEXT)
_combined = _native.Expression.combined


class Q:
    """Conditions as in `where`, which can be combined with `&`, `|` and `~`. An empty `Q()` is left out."""

    def __init__(self, /, *others: "Q", **conditions: object) -> None:
        for one in others:
            if not isinstance(one, Q):
                raise TypeError(f'{shown(one)} is no condition; write one as in Q(country="NO")')
        self._how = "all"
        self._parts = [one for one in others if one]
        self._conditions = {name: list(v) if hasattr(v, "__next__") and isinstance(v, Iterable) else v for name, v in conditions.items()}

    def __bool__(self) -> bool:
        return bool(self._parts or self._conditions)

    def __and__(self, other: "Q") -> "Q":
        return Q(self, other)._as("all")

    def __or__(self, other: "Q") -> "Q":
        return Q(self, other)._as("any")

    def __invert__(self) -> "Q":
        return Q(self)._as("none")

    def __repr__(self) -> str:
        """Without the values, which may be secret."""
        parts = [*map(repr, self._parts), *(f"{name}=..." for name in self._conditions)]
        return f"{'~' * (self._how == 'none')}Q({(' | ' if self._how == 'any' else ', ').join(parts)})"

    def _as(self, how: str) -> "Q":
        """A loop with `|=` must not make it deeper each time."""
        self._how = how if self else "all"
        self._parts = [part for one in self._parts for part in (one._parts if one._how == how != "none" and not one._conditions else [one])]
        return self

    def _expression(self, cls: type[Object], depth: int = 0) -> _native.Expression:
        if depth > 32:
            raise error("bad_call", "the condition of a query has at most 32 levels; test many values with one list")
        if self._how != "all":
            return _combined(self._how, [one._expression(cls, depth + 1) for one in self._parts])
        found = []
        joins: dict[str, list[Q]] = {}  # the conditions through one reference must hold for the same object
        for one in self._each_required():
            if name := one._only_join(cls):
                joins.setdefault(name, []).append(one)
            else:
                found += [test(cls, *split(cls, path), value) for path, value in one._conditions.items()] or [one._expression(cls, depth + 1)]
        return _combined("all", found + [_join(cls, name, Q(*parts), depth + 1) for name, parts in joins.items()])

    def _each_required(self) -> Iterator["Q"]:
        """Each is a single condition, an "or" or a "not"."""
        for one in self._parts:
            yield from one._each_required() if one._how == "all" else [one]
        yield from (Q(**{path: value}) for path, value in self._conditions.items())

    def _only_join(self, cls: type[Object]) -> str | None:
        """The reference through which all its conditions go."""
        if self._how == "none":
            return None
        paths = [split(cls, path) for path in self._conditions]
        names = {None if is_test(cls, *path) else path[0] for path in paths} | {one._only_join(cls) for one in self._parts}
        return names.pop() if len(names) == 1 else None

    def _behind_join(self, cls: type[Object], other: type[Object]) -> "Q":
        made = Q(*(one._behind_join(cls, other) for one in self._parts))
        made._how = self._how
        for path, given in self._conditions.items():
            rest = split(cls, path)[1]
            rest, value = ("isnull", True) if rest == "exact" and given is None else (rest, given)
            made._conditions[f"pk__{rest}" if rest in _LOOKUPS and rest not in other._forms else rest] = value
        return made

    def _takes_missing(self) -> bool:
        """As in Django, a missing object has None in all its fields."""
        own = [value is None or (value is True and path.endswith("isnull")) for path, value in self._conditions.items()]
        return (any if self._how == "any" else all)(own + [one._takes_missing() for one in self._parts])


def field_of(cls: type[Object], name: str) -> tuple[str, Codec]:
    """Its name for the library, and its values."""
    form = cls._forms.get(name)
    if form and cls._dunlin_declared[name].convert:
        raise error("not_indexed", f"a query cannot call convert= of '{cls.__name__}.{name}'; loop over objects()")
    if form and (form.codec or isinstance(form, TextForm)):
        return name, form.codec or codec_of(str)
    if not form and _is_key(cls, name):
        return "$number" if cls._dunlin_key_type is int else "$key", codec_of(cls._dunlin_key_type)
    usable = [n for n, f in cls._forms.items() if f.codec or isinstance(f, TextForm)]
    raise error("not_indexed", f"'{cls.__name__}' has no field {shown(name)} that a query can use; it has {', '.join([*usable, 'key'])}")


def _is_key(cls: type[Object], name: str) -> bool:
    return bool(name) and name in (cls._dunlin_key, "key", "pk")


def _target_of(cls: type[Object], name: str) -> Any:
    """Also for a Set of references."""
    codec = cls._forms[name].codec if name in cls._forms else None
    codec = codec and (inside_optional(codec) or codec)
    return codec.refs.target() if isinstance(codec, Reference) else None


def split(cls: type[Object], path: str) -> tuple[str, str]:
    """The first name, and what follows it."""
    if path in cls._forms:
        return path, "exact"
    name, _, rest = path.rpartition("__")
    if name not in cls._forms:
        name, _, rest = path.partition("__")
    return name, rest or "exact"


def is_test(cls: type[Object], name: str, rest: str) -> bool:
    """Otherwise it leads to other objects."""
    return (name in cls._forms or _is_key(cls, name)) and (rest in _LOOKUPS or not _target_of(cls, name))


def test(cls: type[Object], name: str, how: str, value: Any) -> _native.Expression:
    field, codec = field_of(cls, name)
    path, kind = _path(name, how), type_of(cls)
    if how not in _LOOKUPS:
        raise TypeError(f"where() does not know '__{how}'; it has __{', __'.join(_LOOKUPS[1:])}")
    if how == "isnull":
        if not isinstance(value, bool):
            raise TypeError(f"{path} is True or False, and got {shown(value)}")
        return _native.Expression.null(kind, field, value, bool(_target_of(cls, name)))
    if how in _OF_TEXT:
        if (inside_optional(codec) or codec).kind != "s":
            raise TypeError(f"{path} needs a field with strings; for an element of a Set, write {name}=...")
        return _native.Expression.test(kind, field, how, "s", [text(value, path)])
    if value is None and how in BOUNDS:
        raise TypeError(f"{path} is None, which cannot be compared; use where({name}=None), or leave it out")
    takes_list = how in ("in", "range")
    if takes_list and (isinstance(value, str | bytes) or not isinstance(value, Iterable)):
        raise TypeError(f"{path} takes a list of values, and got {shown(value)}")
    values = list(value) if takes_list else [value]
    if how == "range":
        if len(values) != 2:
            raise TypeError(f"{path} takes the least and the greatest value, and got {shown(value)}")
        return _combined("all", [test(cls, name, "gte", values[0]), test(cls, name, "lte", values[1])])
    if how == "in" and (field != name or _target_of(cls, name)):  # the rows of another query
        values = [getattr(one, "key", one) if isinstance(one, tuple) else one for one in values]
    if field != name:  # the key may also come as text, or as its object
        values = [cls._dunlin_key_type(Reference(cls).to_native(one)) for one in values]
    return _native.Expression.test(kind, field, how, codec.kind, [native_of(codec, name, how, one) for one in values])


def _path(name: str, how: str) -> str:
    return name if how == "exact" else f"{name}__{how}"


def native_of(codec: Codec, name: str, how: str, value: object) -> object:
    try:
        native = codec.to_native(value)
        return native if type(native) is not int or 0 <= native < 2**63 else _native.decode(codec.kind, _native.encode(codec.kind, native))
    except OverflowError:
        raise OverflowError(f"where({_path(name, how)}=...): {shown(value)} is out of the range of this field") from None
    except TypeError as e:
        advice = f"; for one of several values, use {name}__in" if isinstance(value, list | set) else ""
        raise TypeError(f"where({_path(name, how)}=...): {e}{advice}") from None


def _child_of(cls: type[Object], name: str) -> tuple[type[Object], str]:
    """`comment` is the class Comment, and `comment_author` names one of its references too."""
    found = {
        (f"{child.__name__.lower()}_{field}", child._name): (child, field)
        for child in list(classes)
        for field in child._forms
        if name in (child.__name__.lower(), f"{child.__name__.lower()}_{field}")
        and (target := _target_of(child, field))
        and issubclass(cls, target)
        and target._name == cls._name
    }
    if not found:
        field_of(cls, name)  # it raises
    if len(found) > 1:
        raise error("bad_call", f"'{name}' has several references to '{cls.__name__}'; write {' or '.join(sorted(path for path, _ in found))}")
    return found.popitem()[1]


def _join(cls: type[Object], name: str, inner: Q, depth: int) -> _native.Expression:
    target = _target_of(cls, name)
    other, field = (target, name) if target else _child_of(cls, name)

    def link(parts: list[_native.Expression]) -> _native.Expression:
        if target:
            return _native.Expression.target(type_of(cls), field, type_of(other), _combined("all", parts))
        return _native.Expression.child(type_of(other), field, _combined("all", parts))

    found = link([inner._behind_join(cls, other)._expression(other, depth)])
    return _combined("any", [found, _combined("none", [link([])])]) if inner._takes_missing() else found
