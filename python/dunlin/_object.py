"""Objects: turns the annotations of a class into a type of dunlin."""

import reprlib
import typing
from collections.abc import Iterator
from typing import Annotated, Any, ClassVar, Self, TypeAlias, TypeVar

from . import _native
from ._errors import error
from ._fields import BoundedCounter, Expiry, List, Map, Set, Text, plain
from ._forms import BoundedCounterForm, CounterForm, Form, TextForm, ValueForm
from ._values import codec_of

T = TypeVar("T")

Flag: TypeAlias = Annotated[bool, "flag"]
"""If one node sets it while another clears it, it is set."""
Maximum: TypeAlias = Annotated[T, "maximum"]
"""Keeps the greatest value that was assigned."""
Minimum: TypeAlias = Annotated[T, "minimum"]
"""Keeps the least value that was assigned."""
Indexed: TypeAlias = Annotated[T, "indexed"]
"""Queries can select and order by this field."""


class _Member:
    __slots__ = ("form", "name")

    def __init__(self, name: str, form: Form) -> None:
        self.name = name
        self.form = form

    def __get__(self, instance: "Object | None", owner: type | None = None) -> Any:
        return self if instance is None else self.form.read(instance._field.member(self.name))

    def __set__(self, instance: "Object", value: object) -> None:
        try:
            self.form.assign(instance._field.member(self.name), value)
        except (TypeError, OverflowError) as problem:
            raise type(problem)(f"{type(instance).__name__}.{self.name} = {reprlib.repr(value)}: {problem}") from None

    def __delete__(self, instance: "Object") -> None:
        instance._field.member(self.name).erase()


class _WithoutDict(type):
    """So assigning to a misspelt field raises, instead of being forgotten."""

    def __new__(cls, name: str, bases: tuple[type, ...], members: dict[str, Any], /, **options: Any) -> type:
        return super().__new__(cls, name, bases, {"__slots__": (), **members}, **options)


class Object(metaclass=_WithoutDict):
    """The base of your classes. Each annotation is a field. `del` empties a field.

    The type has the name of the class, unless you give another: `class Page(dunlin.Object, name="page")`.
    """

    __slots__ = ("_field",)
    _field: _native.Field
    _type: ClassVar[_native.Type | None] = None
    _name: ClassVar[str]
    _forms: ClassVar[dict[str, Form]] = {}

    def __init_subclass__(cls, name: str | None = None, **options: Any) -> None:
        super().__init_subclass__(**options)
        cls._name = name or cls.__name__
        structs: dict[str, _native.Type] = {}
        cls._forms = _forms_of(cls, structs)
        declared = [(field, form.name) for field, form in cls._forms.items()]
        cls._type = _native.Type(cls._name, declared, list(structs.values())) if declared else None
        for field, form in cls._forms.items():
            is_counter = isinstance(form, CounterForm)
            setattr(cls, field, _native.CounterMember(type_of(cls), field) if is_counter else _Member(field, form))

    def __new__(cls, *_: object, **__: object) -> Self:
        raise TypeError(f"objects come from a node: use node.open({cls.__name__}, key)")

    @classmethod
    def _of(cls, field: _native.Field) -> Self:
        made = object.__new__(cls)
        made._field = field
        return made

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Object) and self._field.identity() == other._field.identity()

    def __hash__(self) -> int:
        return self._field.identity()

    def __iter__(self) -> Iterator[tuple[str, Any]]:
        """So dict() takes an object, and FastAPI can return one."""
        return ((name, plain(getattr(self, name))) for name in self._forms)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in self)})"


def type_of(cls: type[Object]) -> _native.Type:
    if not (isinstance(cls, _WithoutDict) and cls._type):
        raise TypeError(f"{cls!r} is no subclass of dunlin.Object with fields")
    return cls._type


def _forms_of(cls: type[Object], structs: dict[str, _native.Type]) -> dict[str, Form]:
    try:
        hints = typing.get_type_hints(cls, include_extras=True)
    except NameError as unknown:
        raise error("bad_struct", f"a field of '{cls.__name__}': {unknown}; define it before the class") from None
    forms = {}
    for name, hint in hints.items():
        if name == "_field" or ClassVar in (hint, typing.get_origin(hint)):
            continue
        try:
            if name.startswith("_"):
                raise TypeError("its name begins with an underscore")
            if name in vars(cls):
                raise TypeError("a field has no default value; it begins empty")
            if isinstance(hint, _WithoutDict):
                raise TypeError("an Object can be an element of a Map or a List; elsewhere, use a frozen dataclass")
            forms[name] = _form_of(hint, structs)
        except TypeError as problem:
            raise error("bad_struct", f"the field '{name}' of '{cls.__name__}': {problem}") from None
    return forms


def _form_of(hint: Any, structs: dict[str, _native.Type]) -> Form:
    base, *marks = typing.get_args(hint) if typing.get_origin(hint) is Annotated else (hint,)
    form = _merging_form(base, structs)
    view = next((mark for mark in marks if mark in ("maximum", "minimum")), None)
    if form and view:
        raise TypeError(f"a {form.name} cannot be a {view}")
    if form is None:
        codec = codec_of(hint)
        form = ValueForm("flag" if "flag" in marks else f"{view}<{codec.name}>" if view else codec.name, codec)
    if "indexed" in marks:
        form.name = f"indexed<{form.name}>"
    return form


def _merging_form(hint: Any, structs: dict[str, _native.Type]) -> Form | None:
    """None for a value."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if hint is _native.Counter:
        return CounterForm()
    if hint is BoundedCounter:
        return BoundedCounterForm()
    if hint is Text:
        return TextForm()
    if hint is Expiry:
        return Form("expiry", Expiry, "use after(), keep() or never()")
    if hint in (Set, Map, List):
        raise TypeError(f"say what the {hint.__name__} holds, as in Set[str] or Map[str, int]")
    if origin is Set:
        codec = codec_of(arguments[0])
        return Form(f"set<{codec.name}>", lambda field: Set(field, codec), "use add(), discard() or clear()")
    if origin is Map:
        key, child = codec_of(arguments[0]), _form_of(arguments[1], structs)
        return Form(f"map<{key.name}, {child.name}>", lambda field: Map(field, key, child), "use update() or clear()")
    if origin is List:
        child = _form_of(arguments[0], structs)
        element = child.watched if isinstance(child, ValueForm) and child.name == child.watched.name else child
        return Form(f"list<{child.name}>", lambda field: List(field, element), "use extend() or clear()")
    if isinstance(hint, type) and issubclass(hint, Object):
        structs[hint._name] = type_of(hint)
        return Form(hint._name, hint._of, "assign to its fields")
    return None


def key(of: Object) -> str:
    """The key with which the object was opened."""
    return of._field.key()


def exists(of: Object) -> bool:
    """True if some field has a value, and the object has not expired."""
    return of._field.exists()


def erase(of: Object) -> None:
    """Empties all fields. Changes that this node has not seen yet stay."""
    of._field.erase()
