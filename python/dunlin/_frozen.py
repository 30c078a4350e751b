"""Frozen values: a Json or a model is stored as a whole, so what a read gives refuses each change in place."""

import collections
import dataclasses
import typing
from typing import Any, NoReturn

from ._plain import Marked

_CONTAINERS = (list, dict, set, collections.deque, bytearray)


def _refuse_change(*_: object, **__: object) -> NoReturn:
    raise TypeError(
        "a change inside a Json or a model would be lost; change a copy made with dunlin.plain(), or for a model with "
        "model_copy(deep=True), and assign the copy to the field"
    )


class _FrozenDict(Marked, dict[str, Any]):
    __slots__ = ()
    __setitem__ = __delitem__ = __ior__ = clear = pop = popitem = setdefault = update = _refuse_change


class _FrozenList(Marked, list[Any]):
    __slots__ = ()
    __setitem__ = __delitem__ = __iadd__ = __imul__ = _refuse_change
    append = clear = extend = insert = pop = remove = reverse = sort = _refuse_change


class _FrozenSet(Marked, set[Any]):
    __slots__ = ()
    __ior__ = __iand__ = __isub__ = __ixor__ = add = clear = discard = pop = remove = update = _refuse_change
    difference_update = intersection_update = symmetric_difference_update = _refuse_change

    def __repr__(self) -> str:
        return repr(set(self))


def members_of(of: Any) -> dict[str, Any]:
    """The annotations of the class of a model or a dataclass. Other classes have none."""
    if hasattr(of, "model_validate_json"):
        return {name: one.annotation for name, one in of.model_fields.items()}
    return {one.name: one.type for one in dataclasses.fields(of)} if dataclasses.is_dataclass(of) else {}


def frozen(value: Any) -> Any:
    """For a value that was just parsed. Its models and dataclasses get their frozen parts in place."""
    kind = type(value)
    if kind in (str, int, float, bool):
        return value
    if kind is dict:
        return _FrozenDict({key: frozen(part) for key, part in value.items()})
    if kind in (list, set):
        return (_FrozenList if kind is list else _FrozenSet)(map(frozen, value))
    if issubclass(kind, tuple):
        return getattr(kind, "_make", kind)(map(frozen, value))
    for name in members_of(kind):
        object.__setattr__(value, name, frozen(getattr(value, name)))
    for name, part in (extra := getattr(value, "__pydantic_extra__", None) or {}).items():
        extra[name] = frozen(part)
    return value


def require_frozen(hint: Any, outer: tuple[type, ...] = ()) -> None:
    """Refuses a model with a part that `frozen` could not protect."""
    kind: Any = typing.get_origin(hint) or hint
    for argument in typing.get_args(hint):
        require_frozen(argument, outer)
    if not isinstance(kind, type) or kind in outer or hasattr(kind, "__required_keys__"):  # a TypedDict is a dict
        return
    if issubclass(kind, _CONTAINERS) and kind not in (list, dict, set):
        raise TypeError(f"changes inside a {kind.__name__} would be lost; use a list, a dict or a set")
    if members := members_of(kind):
        declared: Any = kind
        if not (declared.model_config.get("frozen") if hasattr(kind, "model_config") else declared.__dataclass_params__.frozen):
            raise TypeError(f"changes inside a {kind.__name__} would be lost; declare it with frozen=True")
        for member in members.values():
            require_frozen(member, (*outer, kind))
