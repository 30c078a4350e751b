"""References: keys that know the class and the space of their object. Each call converts its keys with `key_for`."""

import contextlib
import enum
import importlib
import sys
from collections.abc import Iterable
from typing import (
    TYPE_CHECKING,
    Any,
    ClassVar,
    Generic,
    NoReturn,
    Self,
    TypeAlias,
    TypeVar,
    get_args,
)
from uuid import UUID

from . import _native
from ._arguments import shown, text
from ._attempt import read_once
from ._errors import as_bad_value, error
from ._origins import MAIN, home_of
from ._plain import Marked

T_co = TypeVar("T_co", covariant=True)
AnyKey: TypeAlias = str | int | UUID
_NO_KEYS = (str, bytes, type)  # slips in place of several keys
_PLAIN_SOURCES = frozenset((list, tuple, map))
_ONLY_STRINGS = frozenset((str,))


class Later:
    """Stands in an annotation for a class that is defined further down in its module."""

    name: ClassVar[str]


class Ref(Marked, _native.Key, Generic[T_co]):
    """The key of an object of the class T. Assign the object or its key. `get` and `load` of its space take it."""

    __slots__ = ()
    _of: ClassVar[type] = object
    _in_named_space: ClassVar[Any]  # a subclass, whose instances have their own `_home`
    _home = MAIN

    @classmethod
    def target(cls) -> Any:
        """The class of the object."""
        if issubclass(cls._of, Later):
            found = getattr(sys.modules[cls._of.__module__], cls._of.name, None)
            if not isinstance(found, type):
                raise TypeError(f"the module {cls._of.__module__} has no class {cls._of.name}, which a Ref names")
            cls._of = found
        return cls._of

    def _equals(self, other: object) -> bool:
        """Compares a Ref with a typed key or an object."""
        if isinstance(other, UUID | int) and str.__eq__(self, str(other)):
            if key_type(self.target()) is not str:
                return True
            kind = type(other).__name__
            raise TypeError(f"this Ref is a string, so it would differ from the {kind} with its text; compare it with str(...) of that, or declare a Key[{kind}]")
        return isinstance(other, self.target()) and str.__eq__(self, key_of(other)) and self._home == home_of(other)

    def _dunlin_key(self) -> Any:
        """In the type that its class declares."""
        with contextlib.suppress(TypeError):  # the class is not defined yet
            return typed_key(self.target(), str(self))
        return str(self)

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> NoReturn:
            space = "node" if self._home == MAIN else f"node.space({self._home!r})"
            advice = f"; it is only a key, so get its object with {space}.get(ref)" * (name in getattr(self._of, "_forms", ()))
            raise AttributeError(f"a Ref has no attribute {name!r}{advice}")

    @classmethod
    def __get_pydantic_core_schema__(cls, source: object = None, *_: object) -> Any:
        core = importlib.import_module("pydantic_core").core_schema
        kind = key_type(next(iter(get_args(source)), object))
        if kind is str:
            return core.str_schema()
        return core.union_schema([core.int_schema() if kind is int else core.uuid_schema(), core.literal_schema([""])])

    if TYPE_CHECKING:

        def __get__(self, instance: object, owner: type) -> Self: ...
        def __set__(self, instance: object, value: object) -> None: ...


def _is_equal_in_named_space(ref: Ref[Any], other: object) -> bool:
    return (not isinstance(other, Ref) or other._home == ref._home) and Ref.__eq__(ref, other)


def refs_to(target: type) -> type[Ref[Any]]:
    """The class of the references to these objects in `main`."""
    made: Any = vars(target).get("_dunlin_refs")
    if made is None:
        made = type("Ref", (Ref,), {"__slots__": (), "_of": target})
        if issubclass(target, Later) or key_type(target) is not str:  # so a dict finds it under its key
            made.__hash__ = lambda self: hash(self._dunlin_key())
        comparing = {"__eq__": _is_equal_in_named_space, "__ne__": object.__ne__, "__hash__": made.__hash__}
        made._in_named_space = type("Ref", (made,), {"__slots__": ("_home",), **comparing})
        target._dunlin_refs = made  # type: ignore[attr-defined]
    refs: type[Ref[Any]] = made
    return refs


def ref_to(target: type, key: str, space: str) -> Ref[Any]:
    if (home := home_for(target, space)) == MAIN:
        return refs_to(target)(key)
    made: Ref[Any] = refs_to(target)._in_named_space(key)
    made._home = home
    return made


def home_for(cls: type, space: str) -> str:
    """Where a call at this space finds the objects of a class. A sharded class has the same ones for all spaces."""
    return MAIN if getattr(cls, "_dunlin_sharded", None) else space


def key_type(cls: object) -> type:
    if isinstance(cls, type) and issubclass(cls, Later):
        cls = getattr(sys.modules.get(cls.__module__), cls.name, None)
    kind: type = getattr(cls, "_dunlin_key_type", str)
    return kind


def key_words(cls: type) -> str:
    """The logical type of its keys."""
    return {int: "digits", UUID: "uuid"}.get(key_type(cls), "string")


def typed_key(cls: type, text: str) -> Any:
    """A key of another form, which is older than the declaration, stays a string."""
    with contextlib.suppress(ValueError):
        if str(key := key_type(cls)(text)) == text:
            return key
    return text


def require_home(cls: type, key: str, home: str, space: str) -> None:
    """Refuses the key of an object in `home` for a call at `space`."""
    if home != space and home != home_for(cls, space):
        raise error(
            "invalid_value",
            f"{cls.__name__} {shown(str(key))} is an object of the space '{home}', not of the space '{space}'; use it in "
            "its own space, or pass its plain key, as str(ref) or dunlin.key(object) gives it",
        )


def key_for(cls: Any, given: Any, space: str | None) -> str:
    """The stored key that `given` names, for a call at `space`. None is for a caller that has checked the space.

    A string that is no key of the declared type stays as it is, because its object may be older than the declaration.
    """
    kind = cls._dunlin_key_type
    if type(given) is kind:
        return text(given, "key") if kind is str else str(given)
    if isinstance(given, Ref):
        return _key_of_class(cls, given.target()._name, str(given), given._home, space)
    if hasattr(type(given), "_forms"):
        return _key_of_class(cls, given._name, key_of(given), home_of(given), space)
    if isinstance(given, enum.Enum):
        return key_for(cls, given.value, space)
    if isinstance(given, tuple) and hasattr(given, "key"):  # a row of a query
        name, home = getattr(given, "_dunlin_of", (cls._name, space))
        return _key_of_class(cls, name, given.key, home, space) if type(given.key) is str else key_for(cls, given.key, space)
    if isinstance(given, str):
        with contextlib.suppress(ValueError):
            if kind is not str:
                return str(kind(given))
        return text(str.__str__(given), "key")
    if isinstance(given, kind) and not isinstance(given, bool):
        return str(int(given) if kind is int else given)
    raise as_bad_value(TypeError(f"a {cls.__name__} or its key is needed here, not {type(given).__name__}; its keys have the type {kind.__name__}"))


def _key_of_class(cls: Any, name: str, key: str, home: Any, space: str | None) -> str:
    """The stored name decides: a subclass with another name has its own keys."""
    if name != cls._name:
        raise error(
            "invalid_value",
            f"a {cls.__name__} or its key is needed here, not {name}; if both classes have the same keys, pass a "
            "plain key, as str(ref) or dunlin.key(object) gives it",
        )
    require_home(cls, key, home, space or home)
    return key


def keys_for(cls: Any, given: Iterable[Any], space: str) -> list[str]:
    """`key_for` of each element. A query gives the keys of its rows."""
    if type(given) not in _PLAIN_SOURCES:
        if isinstance(given, _NO_KEYS):
            raise TypeError(f"this call takes a class, and then several keys, and got {shown(given)}; put one key in a list")
        if source := getattr(given, "_dunlin_source", None):
            _key_of_class(cls, source.cls._name, "...", source.space, space)
            return [one if isinstance(one, str) else one.key for one in given]
    keys = list(read_once(given))
    kinds = set(map(type, keys))
    if kinds == _ONLY_STRINGS and cls._dunlin_key_type is str and "".join(keys).isascii():
        return keys
    if kinds == {refs_to(cls)} and space == MAIN:
        return keys
    return [key_for(cls, one, space) for one in keys]


def take_key(cls: Any, key: object, values: dict[str, object], space: str) -> str | None:
    """The key of a call, which may be among its values: as `key`, as `pk`, or under the name of the Key."""
    for name in cls._dunlin_key, "key", "pk":
        if name in values and name not in cls._forms and (named := values.pop(name)) is not None:
            if key is not None:
                raise TypeError(f"'{cls.__name__}.{name}' is the key of the object, which is given once; leave out one")
            key = named
    return None if key is None else key_for(cls, key, space)


def key_of(stored: Any) -> str:
    key: str = stored._dunlin_own_field.key()
    return key
