"""Objects: turns the annotations of a class into a type of dunlin."""

import functools
import inspect
import reprlib
import typing
from collections.abc import Iterator
from typing import Annotated, Any, ClassVar, Self, TypeAlias, TypeVar

from . import _native
from ._caller import warn
from ._collections import List, Map, Set
from ._errors import error
from ._fields import BoundedCounter, Expiry, Text
from ._forms import (
    BoundedCounterForm,
    CounterForm,
    ExpiryForm,
    Form,
    ListForm,
    MapForm,
    ObjectForm,
    SetForm,
    TextForm,
    ValueForm,
)
from ._origins import note_removal, read_from
from ._plain import View, plain
from ._pydantic import schema_of
from ._snapshot import are_equal
from ._values import FIELD_MARKS, codec_of, warn_of_marks

T = TypeVar("T")

Flag: TypeAlias = Annotated[bool, "flag"]
"""If one node sets it while another clears it, it is set."""
Maximum: TypeAlias = Annotated[T, "maximum"]
"""Keeps the greatest value that was assigned."""
Minimum: TypeAlias = Annotated[T, "minimum"]
"""Keeps the least value that was assigned."""
Indexed: TypeAlias = Annotated[T, "indexed"]
"""Queries can select and order by this field. A Set selects its object by each element."""


_NO_DEFAULT = object()


class _Member:
    __slots__ = ("default", "form", "name")

    def __init__(self, name: str, form: Form, default: object) -> None:
        self.name = name
        self.form = form
        self.default = default

    def __get__(self, instance: "Object | None", owner: type | None = None) -> Any:
        if instance is None:
            return self
        value = self.form.read(instance._field.member(self.name))
        return read_from(instance, value) if self.form.has_origin else value

    def __set__(self, instance: "Object", value: object) -> None:
        try:
            self.form.assign(instance._field.member(self.name), value)
        except (TypeError, OverflowError) as problem:
            raise type(problem)(f"{type(instance).__name__}.{self.name} = {reprlib.repr(value)}: {problem}") from None

    def __delete__(self, instance: "Object") -> None:
        field = instance._field.member(self.name)
        field.erase()
        note_removal(field)


class _WithoutDict(type):
    """So assigning to a misspelt field raises, instead of being forgotten."""

    def __new__(cls, name: str, bases: tuple[type, ...], members: dict[str, Any], /, **options: Any) -> type:
        return super().__new__(cls, name, bases, {"__slots__": (), **members}, **options)


class Object(View, metaclass=_WithoutDict):
    """The base of your classes. Each annotation is a field. `del` empties it, and it then reads as its default.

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
        structs: dict[str, type[Object]] = {}
        cls._forms = _forms_of(cls, structs)
        _warn_of_ignored_members(cls)
        if cls.__dictoffset__ and cls.__setattr__ is object.__setattr__:  # a base class has no __slots__
            cls.__setattr__ = _set_or_warn  # type: ignore[method-assign, assignment]
        declared = [(field, form.declaration()) for field, form in cls._forms.items()]
        cls._type = _native.Type(cls._name, declared, list(map(type_of, structs.values()))) if declared else None
        for field, form in cls._forms.items():
            if isinstance(form, CounterForm):
                setattr(cls, field, _native.CounterMember(type_of(cls), field))
            else:
                setattr(cls, field, _Member(field, form, _default_of(cls, field)))

    @classmethod
    def __get_pydantic_core_schema__(cls, _: object, handler: Any) -> Any:
        """So the class can be the `response_model` of FastAPI, or a member of a model."""
        return schema_of(cls, cls._forms, handler)

    def __new__(cls, *_: object, **__: object) -> Self:
        raise TypeError(f"objects come from a node: use node.open({cls.__name__}, key)")

    @classmethod
    def _of(cls, field: _native.Field) -> Self:
        made = object.__new__(cls)
        made._field = field
        return made

    def __eq__(self, other: object) -> bool:
        if isinstance(other, dict):
            return self._plain_copy() == other
        return isinstance(other, Object) and are_equal(self._field, other._field)

    def __hash__(self) -> int:
        return self._field.identity()

    def __iter__(self) -> Iterator[tuple[str, Any]]:
        """So dict() takes an object, and FastAPI can return one."""
        state = self._field.state() or {}
        return (
            (name, plain(form.read_state(functools.partial(self._field.member, name), state.get(name))))
            for name, form in self._forms.items()
        )

    def _plain_copy(self) -> dict[str, Any]:
        return dict(iter(self))  # dict(self) would call a field that is named `keys`

    def __repr__(self) -> str:
        return f"{type(self).__name__}({', '.join(f'{name}={value!r}' for name, value in self)})"


def type_of(cls: type[Object]) -> _native.Type:
    if not (isinstance(cls, _WithoutDict) and cls._type):
        raise TypeError(f"{cls!r} is no subclass of dunlin.Object with fields")
    return cls._type


def _set_or_warn(self: Object, name: str, value: object) -> None:
    if not (name.startswith("_") or hasattr(type(getattr(type(self), name, None)), "__get__")):
        warn(f"'{type(self).__name__}' has no field '{name}', so this value is not stored")
    object.__setattr__(self, name, value)


def _warn_of_ignored_members(cls: type[Object]) -> None:
    for base in cls.__mro__[:-1]:
        for name, value in vars(base).items():
            where = f"'{base.__name__}.{name}'"
            if name in cls._forms and base is cls:
                continue
            if name in cls._forms and not isinstance(value, _Member | _native.CounterMember):
                warn(f"{where} is ignored: in '{cls.__name__}' it is a field, and begins empty")
            elif base is not cls:
                continue
            elif name in ("__init__", "__post_init__"):
                warn(f"{where} is never called, because objects come from a node")
            elif name[0].islower() and _is_field_type(value):
                warn(f"{where} is no field; declare it with ':' instead of '='")


def _is_field_type(value: object) -> bool:
    kind = typing.get_origin(value) or (value if isinstance(value, type) else type(value))
    return kind in (_native.Counter, BoundedCounter, Text, Expiry, Set, Map, List, Annotated)


def _forms_of(cls: type[Object], structs: dict[str, type[Object]]) -> dict[str, Form]:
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
            if isinstance(hint, _WithoutDict):
                raise TypeError("an Object can be an element of a Map or a List; elsewhere, use a frozen dataclass")
            default = _default_of(cls, name)
            form = forms[name] = _form_of(hint, structs, default, is_field=True)
        except (TypeError, ValueError, OverflowError) as problem:
            raise error("bad_struct", f"the field '{name}' of '{cls.__name__}': {problem}") from None
        if default is _NO_DEFAULT and form.is_value and form.codec and form.codec.needs_default:
            warn(
                f"'{cls.__name__}.{name}' reads as {form.codec.decode(b'', '')!r} until it is written; "
                "give it a default with '=', or add '| None' in a new field"
            )
    return forms


def _default_of(cls: type[Object], name: str) -> object:
    """A class inherits a default, unless it annotates the field anew."""
    if name in vars(cls):
        return vars(cls)[name]
    inherited = None if name in inspect.get_annotations(cls) else getattr(cls, name, None)
    return inherited.default if isinstance(inherited, _Member) else _NO_DEFAULT


def _form_of(hint: Any, structs: dict[str, type[Object]], default: object = _NO_DEFAULT, *, is_field: bool = False) -> Form:
    """`is_field` is false for the elements of a map or a list."""
    base, *marks = typing.get_args(hint) if typing.get_origin(hint) is Annotated else (hint,)
    form = _merging_form(base, structs)
    view = next((mark for mark in marks if mark in ("maximum", "minimum")), None)
    if form and view:
        raise TypeError(f"a {form.name} cannot be a {view}")
    if default is not _NO_DEFAULT and (form or "flag" in marks):
        raise TypeError(f"a {form.name if form else 'flag'} has no default value; it begins empty")
    used = [] if form else ["flag" if "flag" in marks else view]
    of_value = [] if form else [mark for mark in marks if mark not in FIELD_MARKS]
    warn_of_marks(hint, [mark for mark in marks if mark not in (*used, *of_value, "indexed")])
    if form is None:
        codec = codec_of(Annotated[base, *of_value] if of_value else base)
        if not codec.has_order and (view or "indexed" in marks):
            raise TypeError("JSON has no order; copy the part that you need to a field of its own")
        empty = (codec.empty if is_field else None) if default is _NO_DEFAULT else codec.to_native(default)
        form = ValueForm("flag" if "flag" in marks else f"{view}<{codec.name}>" if view else codec.name, codec, empty)
    if "indexed" in marks:
        if form.name.startswith("vector<"):
            warn(f"{hint!r}: the index finds equal tuples, but does not order them as Python does; index a str")
        form.name = f"indexed<{form.name}>"
    return form


def _merging_form(hint: Any, structs: dict[str, type[Object]]) -> Form | None:
    """None for a value."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if hint is _native.Counter:
        return CounterForm()
    if hint is BoundedCounter:
        return BoundedCounterForm()
    if hint is Text:
        return TextForm()
    if hint is Expiry:
        return ExpiryForm()
    if (origin or hint) in (Set, Map, List):
        needed = 2 if origin is Map else 1
        if len(arguments) < needed:
            raise TypeError(f"say what the {hint.__name__} holds, as in Set[str] or Map[str, int]")
        if len(arguments) > needed:
            warn(f"{hint!r} ignores {arguments[needed]!r}; its elements have one type")
    if origin is Set:
        return SetForm(codec_of(arguments[0]))
    if origin is Map:
        return MapForm(codec_of(arguments[0]), _form_of(arguments[1], structs))
    if origin is List:
        return ListForm(_form_of(arguments[0], structs))
    if isinstance(hint, type) and issubclass(hint, Object):
        return _element_form(hint, structs)
    return None


def _element_form(cls: type[Object], structs: dict[str, type[Object]]) -> Form:
    type_of(cls)
    other = structs.get(cls._name, cls)
    declared, before = ({name: form.declaration() for name, form in one._forms.items()} for one in (cls, other))
    if declared != before:
        warn(
            f"{other.__qualname__} is stored with the fields of {cls.__qualname__}, because both are named "
            f"'{cls._name}'; give one another name, as in class {cls.__name__}(dunlin.Object, name=...)"
        )
    for name, kind in declared.items():
        if kind.startswith("indexed<"):
            warn(
                f"'{cls.__name__}.{name}' is not indexed in the elements of a Map or a List; queries find only objects"
            )
    structs[cls._name] = cls
    return ObjectForm(cls._name, cls._of, cls._forms)


def key(of: Object) -> str:
    """The key with which the object was opened."""
    return of._field.key()


def exists(of: Object) -> bool:
    """True if some field has a value, and the object has not expired."""
    return of._field.exists()


def erase(of: Object) -> None:
    """Empties all fields. Changes that this node has not seen yet stay."""
    of._field.erase()
    note_removal(of._field, only_parts=True)
