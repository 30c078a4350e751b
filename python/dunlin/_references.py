"""References: keys that know the class of their object."""

import contextlib
import importlib
import sys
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
from ._plain import Marked

T_co = TypeVar("T_co", covariant=True)
AnyKey: TypeAlias = str | int | UUID


class Later:
    """Stands in an annotation for a class that is defined further down in its module."""

    name: ClassVar[str]


class Ref(Marked, _native.Key, Generic[T_co]):
    """The key of an object of the class T. Assign the object or its key. `get` and `load` of a node take it."""

    __slots__ = ()
    _of: ClassVar[type] = object

    @classmethod
    def target(cls) -> type:
        """The class of the object."""
        if issubclass(cls._of, Later):
            found = getattr(sys.modules[cls._of.__module__], cls._of.name, None)
            if not isinstance(found, type):
                raise TypeError(f"the module {cls._of.__module__} has no class {cls._of.name}, which a Ref names")
            cls._of = found
        return cls._of

    def _equals(self, other: object) -> bool:
        """It equals its key, and its object. The base class calls this for all that is no string."""
        if isinstance(other, UUID | int) and str.__eq__(self, str(other)):
            if key_type(self.target()) is not str:
                return True
            kind = type(other).__name__
            raise TypeError(f"this Ref is a string, so it would differ from the {kind} with its text; compare it with str(...) of that, or declare a Key[{kind}]")
        return isinstance(other, self.target()) and str.__eq__(self, key_of(other))

    def _dunlin_key(self) -> Any:
        """In the type that its class declares."""
        with contextlib.suppress(TypeError):  # the class is not defined yet
            return typed_key(self.target(), str(self))
        return str(self)

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> NoReturn:
            advice = "; it is only a key, so get its object with node.get(ref)" * (name in getattr(self._of, "_forms", ()))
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


def refs_to(target: type) -> type[Ref[Any]]:
    made: type[Ref[Any]] | None = vars(target).get("_dunlin_refs")
    if made is None:
        made = type("Ref", (Ref,), {"__slots__": (), "_of": target})
        if issubclass(target, Later) or key_type(target) is not str:  # so a dict finds it under its key
            made.__hash__ = lambda self: hash(self._dunlin_key())  # type: ignore[method-assign, attr-defined]
        target._dunlin_refs = made  # type: ignore[attr-defined]
    return made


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


def key_text(cls: type, key: Any) -> Any:
    """The stored form of an integer or a UUID, if the class has such keys. The caller refuses what is no string."""
    if isinstance(key, str | bool) or not isinstance(key, key_type(cls)):
        return key
    return str(int(key) if isinstance(key, int) else key)


def key_of(stored: Any) -> str:
    key: str = stored._field.key()
    return key
