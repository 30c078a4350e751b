"""Conditions: resolves the names and values of lookups such as `author__name="ada"`. lib/service/calls/lookups.hpp has their meaning."""

import sys
from collections.abc import Iterable
from datetime import UTC, date, datetime, time, timedelta
from typing import Any

from . import _native
from ._arguments import SECRET, shown, text
from ._attempt import read_once
from ._declarations import target_of
from ._errors import Error, UnfitValue, as_bad_value, error
from ._forms import TextForm
from ._located import checked
from ._object import Object, classes, type_of
from ._references import home_for, key_for, key_type, keys_for
from ._values import (
    Codec,
    Json,
    Reference,
    as_number,
    codec_of,
    inside_optional,
    is_tuple,
)

BOUNDS = ("gte", "gt", "lte", "lt")
_OF_TEXT = ("startswith", "endswith", "contains", "iexact", "istartswith", "iendswith", "icontains", "words", "search")
_LOOKUPS = ("exact", "in", *BOUNDS, "range", "isnull", *_OF_TEXT)
_DAY = 86_400
NAMES_MAX = 1000  # that a class remembers; they may come from a request
_combined = _native.Lookup.combined


class Q:
    """Conditions as in `where`, which can be combined with `&`, `|` and `~`. An empty `Q()` is left out."""

    def __init__(self, /, *others: "Q", **conditions: object) -> None:
        for one in others:
            if not isinstance(one, Q):
                raise TypeError(f'{shown(one)} is no condition; write one as in Q(country="NO")')
        self._how = "all"
        self._parts = [one for one in others if one]
        self._conditions = {name: list(read_once(v)) if hasattr(v, "__next__") and isinstance(v, Iterable) else v for name, v in conditions.items()}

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

    def _has_value(self, kind: type, depth: int = 0) -> bool:
        own = any(isinstance(value, kind) for value in self._conditions.values())
        return own or (depth <= 32 and any(one._has_value(kind, depth + 1) for one in self._parts))

    def _as(self, how: str) -> "Q":
        """A loop with `|=` must not make it deeper each time."""
        self._how = how if self else "all"
        self._parts = [part for one in self._parts for part in (one._parts if one._how == how != "none" and not one._conditions else [one])]
        return self

    def _lookup(self, cls: type[Object], space: str, depth: int = 0) -> _native.Lookup:
        if depth > 32:
            raise error("bad_call", "the condition of a query has at most 32 levels; test many values with one list")
        own = [condition(cls, path, value, space) for path, value in self._conditions.items()]
        return _combined(self._how, [*(one._lookup(cls, space, depth + 1) for one in self._parts), *own])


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


def compared_as(cls: type[Object], field: str) -> str:
    """The name from `field_of` for an order or a bound. A declaration could not say that a later class has integer keys."""
    form = cls._forms.get(field)
    if form and form.codec and is_tuple(form.codec):
        raise error("bad_call", f"a query cannot order the tuples of '{cls.__name__}.{field}' as Python does; give each part a field")
    target = form and target_of(form)
    return f"number({field})" if target and key_type(target) is int else field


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


def resolve(cls: type[Object], path: str) -> tuple[str, str, Codec | None]:
    """The result of `split`, and a codec if the path only compares a field whose values need no conversion."""
    name, how = split(cls, path)
    form = cls._forms.get(name)
    if not (form and type(form.codec) is Codec and not cls._dunlin_declared[name].convert and (how == "exact" or how in BOUNDS)):
        return name, how, None
    cls._dunlin_names[path] = name, how, form.codec
    return name, how, form.codec


def is_test(cls: type[Object], name: str, rest: str) -> bool:
    """Otherwise it leads to other objects."""
    return (name in cls._forms or _is_key(cls, name)) and (rest in _LOOKUPS or not _target_of(cls, name))


def condition(cls: type[Object], path: str, value: Any, space: str) -> _native.Lookup:
    """Converts `path=value` for a query at `space`. Its errors do not repeat a value for a secret field."""
    name, how = split(cls, path)
    if not is_test(cls, name, how):
        return _join(cls, name, how, value, space)
    try:
        return _test(cls, name, how, read_once(value), space)
    except (TypeError, ValueError, ArithmeticError) as problem:
        is_about_value = isinstance(problem, UnfitValue) or not isinstance(problem, Error)
        if not is_about_value or how.partition("__")[0] not in (*_LOOKUPS, "date") or not (name in cls._forms and cls._forms[name].has_secret):
            raise
        kind = next((one for one in (TypeError, OverflowError) if isinstance(problem, one)), ValueError)
    path, needs = name if how == "exact" else f"{name}__{how}", "; it takes a list of values" * (how in ("in", "range"))
    raise as_bad_value(kind(f"where({path}={SECRET}): this {type(value).__name__} does not fit the field or the lookup{needs}"))


def _test(cls: type[Object], name: str, how: str, value: Any, space: str) -> _native.Lookup:
    field, codec = field_of(cls, name)
    path, kind = name if how == "exact" else f"{name}__{how}", type_of(cls)
    if how == "date__isnull" and (inside_optional(codec) or codec).name == "time":
        how = "isnull"
    if how.partition("__")[0] == "date":
        return _test_of_days(cls, name, how.partition("__")[2] or "exact", value, path)
    if how not in _LOOKUPS:
        raise TypeError(f"where() does not know '__{how}'; it has __{', __'.join(_LOOKUPS[1:])}, __date")
    if how == "isnull" and not isinstance(value, bool):
        raise TypeError(f"{path} is True or False, and got {shown(value)}")
    if type(codec) is type(codec_of(Json)) and (how == "isnull" or (how == "exact" and value is None)):  # an empty one reads as None too
        is_none = _native.Lookup.test(kind, field, "in", "s", ["", "null"], False)
        return _combined("none", [is_none]) if value is False else is_none
    if how == "isnull":
        return _native.Lookup.null(kind, field, value, bool(_target_of(cls, name)))
    if how in _OF_TEXT:
        if (inside_optional(codec) or codec).kind != "s":
            raise TypeError(f"{path} needs a field with strings; for an element of a Set, write {name}=...")
        return _native.Lookup.test(kind, field, how, "s", [text(value, path)], False)
    if value is None and how in BOUNDS:
        raise TypeError(f"{path} is None, which cannot be compared; use where({name}=None), or leave it out")
    target = cls if field != name else _target_of(cls, name)
    values = keys_for(target, value, space) if target and how == "in" and hasattr(value, "_dunlin_source") else _values_for(how, path, value)
    if how == "range":
        return _combined("all", [_test(cls, name, "gte", values[0], space), _test(cls, name, "lte", values[1], space)])
    if how in BOUNDS and (number := as_number(codec, value)):
        return _native.Lookup.number(kind, field, how, *number)
    if field != name or name in cls._dunlin_referring:
        values = checked([key_for(target, one, space) if target and hasattr(one, "_dunlin_of") else one for one in values], space)
    if field != name:
        values = [cls._dunlin_key_type(key) for key in map(Reference(cls).to_native, values)]
    natives = [_native_of(codec, path, one) for one in values]
    field = compared_as(cls, field) if how in BOUNDS else field
    return _native.Lookup.test(kind, field, how, codec.kind, natives, how == "exact" and value is None)


def _values_for(how: str, path: str, value: Any) -> list[Any]:
    if how not in ("in", "range"):
        return [value]
    if isinstance(value, str | bytes) or not isinstance(value, Iterable):
        raise TypeError(f"{path} takes a list of values, and got {shown(value)}")
    values = list(value)
    if how == "range" and len(values) != 2:
        raise TypeError(f"{path} takes the least and the greatest value, and got {shown(value)}")
    return values


def _test_of_days(cls: type[Object], name: str, how: str, value: Any, path: str) -> _native.Lookup:
    field, codec = field_of(cls, name)
    if (inside_optional(codec) or codec).name != "time":
        raise TypeError(f"{path} needs a field with a datetime; for a date, leave out __date")
    return _native.Lookup.days(type_of(cls), field, how, [_day_of(path, one) for one in _values_for(how, path, value)])


def _day_of(path: str, value: object) -> tuple[int, int]:
    """When it begins, and when the next day does, in seconds since 1970. A change of the clocks makes it shorter or longer."""
    if not isinstance(value, date) or (isinstance(value, datetime) and value.utcoffset() is None):
        raise TypeError(f"{path} takes a date, or a datetime with a time zone, and got {shown(value)}")
    zone = value.tzinfo if isinstance(value, datetime) else UTC
    day = date(value.year, value.month, value.day)
    if not isinstance(value, datetime):
        _require_utc_in_django(path, day)
    begin = int(datetime.combine(day, time(), zone).timestamp())
    return begin, begin + _DAY if day == date.max else int(datetime.combine(day + timedelta(1), time(), zone).timestamp())


def _require_utc_in_django(path: str, day: date) -> None:
    """A date is a day in UTC, whether or not Django is loaded. But Django's users mean the day in their own time zone."""
    zones = sys.modules.get("django.utils.timezone")
    if not (zones and zones.settings.configured):
        return
    zone = zones.get_current_timezone()
    if any(datetime.combine(day, end, zone).utcoffset() for end in (time.min, time.max)):
        raise error(
            "bad_call",
            f"{path} takes a date as a day in UTC, but Django's time zone is {zone}; pass a datetime of that day with the "
            "zone that you mean, such as timezone.localtime()",
        )


def _native_of(codec: Codec, path: str, value: object) -> object:
    try:
        return codec.to_native(value)
    except UnfitValue as problem:
        why = f"{shown(value)} is out of the range of this field" if isinstance(problem, OverflowError) else problem
        advice = f"; for one of several values, use {path}__in" if isinstance(value, list | set) else ""
        raise error(problem.code, f"where({path}=...): {why}{advice}", type(problem)) from None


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


def _join(cls: type[Object], name: str, rest: str, value: object, space: str) -> _native.Lookup:
    target = _target_of(cls, name)
    other, field = (target, name) if target else _child_of(cls, name)
    rest, value = ("isnull", True) if rest == "exact" and value is None else (rest, value)
    inner = condition(other, f"pk__{rest}" if rest in _LOOKUPS and rest not in other._forms else rest, value, home_for(other, space))
    return _native.Lookup.join(type_of(cls if target else other), field, type_of(other), bool(target), inner)
