"""pydantic: describes a class of objects as the dict that `plain` makes of one."""

import importlib
import typing
from datetime import datetime
from typing import Annotated, Any

from . import _native
from ._collections import List, Map, Presence, Set
from ._fields import BoundedCounter, Expiry, Text
from ._plain import plain
from ._tree import Tree

_PLAIN_TYPES: dict[type, Any] = {_native.Counter: int, BoundedCounter: int, Text: str, Expiry: datetime | None}
_PLAIN_COLLECTIONS: dict[type, Any] = {Set: set, Map: dict, List: list}


def _plain_type(hint: Any) -> Any:
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if origin is Annotated:
        return _plain_type(arguments[0])
    if origin is Tree:
        extensions: Any = importlib.import_module("typing_extensions")  # pydantic brings it, and needs its TypedDict
        item = extensions.TypedDict("TreeItem", {"key": str, "parent": str | None, "value": _plain_type(arguments[0])})
        return _PLAIN_COLLECTIONS[List][item]
    if origin is Presence:
        return _PLAIN_COLLECTIONS[Map][str, arguments[0]]
    if origin in _PLAIN_COLLECTIONS:
        return _PLAIN_COLLECTIONS[origin][tuple(map(_plain_type, arguments))]
    return _PLAIN_TYPES.get(hint, hint)


def _without_further_secrets(value: Any, known: set[str]) -> Any:
    """The schema leaves out the secrets of its class, but a subclass may have more."""
    copy = plain(value)
    for name, one in getattr(type(value), "_dunlin_declared", {}).items():
        if one.secret and name not in known:
            del copy[name]
    return copy


def schema_of(cls: type, hints: dict[str, Any], secrets: set[str], handler: Any) -> Any:
    """An object stays as it is until it is written out. A dict with its fields is valid too."""
    core = importlib.import_module("pydantic_core").core_schema
    members = {
        name: core.typed_dict_field(handler.generate_schema(_plain_type(hint)), serialization_exclude=name in secrets)
        for name, hint in hints.items()
    }
    as_dict = core.typed_dict_schema(members, metadata={"pydantic_js_updates": {"title": cls.__name__}})
    return core.no_info_wrap_validator_function(
        lambda value, validate: value if isinstance(value, cls) else validate(value),
        as_dict,
        serialization=core.wrap_serializer_function_ser_schema(lambda value, dump: dump(_without_further_secrets(value, secrets)), schema=as_dict),
        ref=f"{cls.__module__}.{cls.__qualname__}:{id(cls)}",
    )
