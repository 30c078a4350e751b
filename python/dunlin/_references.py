"""References: keys that know the class of their object."""

import importlib
import sys
from typing import TYPE_CHECKING, Any, ClassVar, Generic, NoReturn, Self, TypeVar
from uuid import UUID

from ._caller import warn
from ._plain import Marked

T_co = TypeVar("T_co", covariant=True)


class Later:
    """Stands in an annotation for a class that is defined further down in its module."""

    name: ClassVar[str]


class Ref(Marked, str, Generic[T_co]):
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

    def __eq__(self, other: object) -> bool:
        """It equals its key, and its object."""
        if isinstance(other, str):
            return str.__eq__(self, other)
        if isinstance(other, UUID | int) and str.__eq__(self, str(other)):
            warn(f"a Ref is a string, so it differs from this {type(other).__name__}; compare it with str(...) of that")
        return isinstance(other, self.target()) and str.__eq__(self, key_of(other))

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = str.__hash__

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> NoReturn:
            advice = "; it is only a key, so get its object with node.get(ref)" * (name in getattr(self._of, "_forms", ()))
            raise AttributeError(f"a Ref has no attribute {name!r}{advice}")

    @classmethod
    def __get_pydantic_core_schema__(cls, *_: object) -> Any:
        return importlib.import_module("pydantic_core").core_schema.str_schema()

    if TYPE_CHECKING:

        def __get__(self, instance: object, owner: type) -> Self: ...
        def __set__(self, instance: object, value: object) -> None: ...


def refs_to(target: type) -> type[Ref[Any]]:
    made: type[Ref[Any]] | None = vars(target).get("_dunlin_refs")
    if made is None:
        made = type("Ref", (Ref,), {"__slots__": (), "_of": target})
        target._dunlin_refs = made  # type: ignore[attr-defined]
    return made


def key_of(stored: Any) -> str:
    key: str = stored._field.key()
    return key
