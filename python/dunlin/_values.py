"""Values: the Python types that a field can hold, and their codecs. python/native/codec.hpp converts them."""

import contextlib
import dataclasses
import enum
import functools
import json
import math
import numbers
import re
import types
import typing
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextvars import ContextVar
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal, NoReturn, TypeAlias
from uuid import UUID

from . import _native
from ._arguments import shown
from ._attempt import running
from ._caller import is_adding
from ._errors import as_bad_value, error
from ._frozen import frozen, members_of, require_frozen
from ._plain import Marked, exact_time
from ._references import Later, Ref, key_for, key_type, key_words, refs_to, typed_key

UInt: TypeAlias = Annotated[int, "unsigned"]
"""A whole number from 0 to 2**64 - 1. Use it for a field that a program in C++ declares as unsigned."""

Json: TypeAlias = Annotated[Any, "json"]
"""What the module json can write and read. Assign it as a whole."""


@dataclasses.dataclass(frozen=True)
class Places:
    """`Annotated[Decimal, Places(2)]` reads with two digits behind the point, and refuses a value that needs more."""

    count: int
    """The digits behind the point, from 0 to 255."""


def require(value: object, kind: type) -> None:
    if not isinstance(value, kind):
        raise as_bad_value(TypeError(f"a {kind.__name__} is needed here, not {type(value).__name__}"))


_is_strict = ContextVar("dunlin.strict", default=False)


@contextlib.contextmanager
def strictly() -> Iterator[None]:
    """For a check: the error for a stored value that does not fit stays as the program has raised it."""
    before = _is_strict.set(True)
    try:
        yield
    finally:
        _is_strict.reset(before)


def is_strict() -> bool:
    return _is_strict.get()


SURELY_FITS = 2**17  # characters; a value has at most 1 MiB
_NATIVE_TYPES: dict[str, type] = {"i": int, "u": int, "d": float, "b": bool, "s": str, "n": str}


class Codec(_native.Codec):
    """A type of values. A field takes and gives "natives": numbers, strings, the text of a decimal, or bytes.

    This class itself is for the types whose values are their natives. A subclass names a `form` that C++ knows, or has hooks.
    """

    empty: object = None  # the native that an empty field reads as, if the zero of its kind is no value of this type
    needs_default = False  # an empty field reads as a value that nobody has chosen
    has_order = True
    is_constant = True  # nobody can change a value that was read, so several readers may share it
    has_validator = False  # reading may refuse a stored value
    _store: Any = None  # gives the native of a value
    _read: Any = None  # gives the value of a native
    _copy: Any = None  # the same for plain()

    def __init__(self, name: str, kind: str, form: str = "", parts: Sequence[tuple[str, "Codec", bool]] = (), places: int | None = None) -> None:
        super().__init__(kind, form, parts, places)
        self.name = name  # its logical type, as in docs/guides/dynamic.md
        self.kind, self.form, self.parts = kind, form, parts
        self.native_type = _NATIVE_TYPES.get(kind, bytes)
        self.structs: list[type] = [one for _, part, _ in parts for one in part.structs]  # the dataclasses in it
        if parts:
            self.has_validator = any(part.has_validator for _, part, _ in parts)
            self.is_constant = all(part.is_constant for _, part, _ in parts)

    def is_usual(self, value: Any) -> bool:
        """A quick test for the common values that need no conversion, and that no field refuses."""
        if self.native_type is str:
            return type(value) is str and value.isascii() and len(value) <= SURELY_FITS
        return self.native_type is int and type(value) is int and 0 <= value < 2**63

    def _seek(self, value: Any) -> Any:
        """The value of this type that equals this one, if there is one."""
        if self.kind in "iubd" and (isinstance(value, numbers.Number) or hasattr(value, "__float__")):
            number = self.native_type(getattr(value, "real", value))
            return (number or self.native_type()) if number == value or math.isnan(number) else value  # keys have no -0.0
        return bytes(value) if isinstance(value, bytearray | memoryview) else value

    def encode(self, value: object) -> bytes:
        return _native.encode(self.kind, self.to_native(value))


class _Known(Codec):
    """A type that C++ converts."""

    def exact(self, value: object, nanoseconds: int) -> object:
        return exact_time(value, (self, nanoseconds))

    def refuse_other_type(self, member: str) -> NoReturn:
        what = f"'{self.structs[0].__name__}.{member}'" if member else f"{'a tuple of' if self.form == 'tuple' else 'an optional'} {self.parts[0][1].name}"
        raise error("bad_struct", f"{what} was stored with another type; assign the field, or keep the old type and give the new one a new name")


_PLACES_MAX = 255
_UNSIGNED = Codec("unsigned", "u")
_PLAIN: dict[object, Codec] = {
    int: Codec("int", "i"),
    float: Codec("double", "d"),
    bool: Codec("bool", "b"),
    bytes: Codec("bytes", "y"),
    str: Codec("string", "s"),
    datetime: _Known("time", "i", "time"),
    date: _Known("date", "i", "date"),
    time: _Known(f"duration min 0 max {86_400 * 10**9 - 1}", "i", "clock"),  # see crdt/json/time_text.hpp
    timedelta: _Known("duration", "i", "duration"),
    Decimal: _Known("decimal", "n", "decimal"),
    UUID: _Known("uuid", "s", "uuid"),
}
_PLAIN[UUID].empty = str(UUID(int=0))


def _decimal(places: int) -> Codec:
    if not (isinstance(places, int) and 0 <= places <= _PLACES_MAX):
        raise TypeError(f"Places({shown(places)}): pass a number from 0 to {_PLACES_MAX}")
    return _Known(f"decimal places {places:d}", "n", "decimal", places=int(places))


def _optional(of: Codec) -> Codec:
    made = _Known(f"variant<{of.name}>", "a", "optional", [("", of, False)])
    made.has_order = of.has_order
    return made


class Reference(Codec):
    def __init__(self, target: object) -> None:
        super().__init__("string", "s")
        if not (isinstance(target, type) and (hasattr(target, "_forms") or issubclass(target, Later))):
            raise TypeError(f"a Ref names a subclass of dunlin.Object, and not {target!r}")
        self.refs = self._read = refs_to(target)
        name = target.name if issubclass(target, Later) else vars(target).get("_name", "")
        self.name = f"{key_words(target)} target {json.dumps(name)}"

    def _store(self, value: object) -> str:
        if type(value) is self.refs:
            return str(value)
        target = self.refs.target()
        key = key_for(target, value, None)  # the caller knows the space (_located.py)
        if key and isinstance(value, str) and not isinstance(value, Ref) and not isinstance(typed_key(target, key), key_type(target)):
            raise error("invalid_value", f"{shown(value)} is not a key of {target.__name__}, whose keys have another type")
        return key

    _seek = _store

    def _copy(self, native: str) -> object:
        return native if getattr(self.refs._of, "_dunlin_key_type", None) is str else self.refs(native)._dunlin_key()


class _Choice(Codec):
    """A stored value that is none of the choices stays a plain number or string. An empty field has the first choice."""

    def _declare(self, choices: list[tuple[str, object]]) -> None:
        """Takes their names, which may be empty, and their natives. The node cannot list what it cannot store."""
        with contextlib.suppress(OverflowError, ValueError):
            for name, native in choices:
                _native.encode(self.kind, native)
                f"{name}{native}".encode()
            words = [(f"{json.dumps(name)}: " if name else "") + json.dumps(native) for name, native in choices]
            self.name += f" choices({', '.join(words)})"


class _Enum(_Choice):
    def __init__(self, of: type[enum.Enum]) -> None:
        kinds = {int if issubclass(of, int) else str} if issubclass(of, int | str) else {type(m.value) for m in of}
        self._is_by_name = kinds not in ({int}, {str})
        plain = _PLAIN[int if kinds == {int} else str]
        super().__init__(plain.name, plain.kind)
        self.of = of
        if len(of) and not issubclass(of, enum.Flag):
            self.needs_default = True
            zero = self.from_native(plain.native_type())
            self.empty = self._store(zero if isinstance(zero, of) else next(iter(of)))
            if not any("_missing_" in vars(base) for base in of.__mro__ if base.__module__ != "enum"):  # it may take more
                self._declare([(one.name, self._store(one)) for one in of])

    def _store(self, value: object) -> object:
        if not issubclass(self.of, int | str):
            require(value, self.of)
        member = self.of(value)
        return member.name if self._is_by_name else member.value

    def _seek(self, value: object) -> object:
        """A number or a string that is no member may be stored, by another program."""
        if not issubclass(self.of, int | str):
            return self._store(value)
        with contextlib.suppress(ValueError):
            value = self._store(value)
        return super()._seek(value)

    def _read(self, native: Any) -> object:
        try:
            return self.of[native] if self._is_by_name else self.of(native)
        except (ValueError, KeyError):
            return native

    _copy = _read


class _Literal(_Choice):
    needs_default = True

    def __init__(self, choices: tuple[object, ...]) -> None:
        kinds = {type(choice) for choice in choices}
        if kinds not in ({int}, {str}, {bool}):
            raise TypeError(f"the choices {choices!r} must all be strings, or all be whole numbers")
        plain = _PLAIN[kinds.pop()]
        super().__init__(plain.name, plain.kind)
        self._choices = choices
        self.empty = self.native_type() if self.native_type() in choices else choices[0]
        self._declare([("", one) for one in choices])

    def _store(self, value: object) -> object:
        native = _PLAIN[self.native_type].to_native(value)
        if native not in self._choices:
            raise ValueError(f"{shown(value)} is not one of {', '.join(map(repr, self._choices))}")
        return native


class JsonCodec(Codec):
    """Its text. An empty field is None."""

    has_order = False

    def __init__(self) -> None:
        super().__init__("json", "s")
        self.is_constant = False
        self.has_validator = True

    def _store(self, value: object) -> str:
        text = json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
        if (read := json.loads(text)) != value:
            raise ValueError(
                f"{value!r:.80} would read back as {read!r:.80}; JSON has no tuples, and its keys must be strings"
            )
        return text

    def _read(self, native: str) -> object:
        return frozen(self._copy(native))

    def _copy(self, native: str) -> object:
        try:
            return json.loads(native or "null")
        except (ValueError, RecursionError):
            raise ValueError("the stored text is not valid JSON; assign the field, or declare it as a str") from None


def _omits_members(model: Any) -> bool:
    """True if its JSON need not have each member. A missing one could not be told from one that it does not know."""
    if not hasattr(model, "model_fields"):
        return False
    has_own_json = model.__pydantic_decorators__.model_serializers or not model.model_dump_json.__module__.startswith("pydantic")
    return bool(has_own_json or model.__pydantic_root_model__ or any(getattr(one, "exclude_if", None) for one in model.model_fields.values()))


def _require_constant(of: Any, name: str, factory: Any) -> None:
    """For a member that a stored value lacks."""
    if factory() != factory():
        raise error("bad_struct", f"'{of.__name__}.{name}' has no stored value, and its factory would give another at each read; assign the field")


def _model_words(hint: Any, outer: tuple[type, ...] = ()) -> str:
    """The logical type of the JSON of a model, or of a part of it. It is "json" where it does not matter, or is unknown."""
    origin, arguments = typing.get_origin(hint), [one for one in typing.get_args(hint) if one not in (type(None), ...)]
    if origin is Annotated or (origin in (types.UnionType, typing.Union) and len(arguments) == 1):
        return _model_words(arguments[0], outer)
    if origin in (list, tuple, set, frozenset) and len(arguments) == 1:
        return f"vector<{_model_words(arguments[0], outer)}>"
    if hint in (int, float, timedelta, datetime, bool):
        return _PLAIN[float if hint is int else hint].name
    if origin is Literal or (isinstance(hint, type) and issubclass(hint, enum.Enum)):
        with contextlib.suppress(TypeError):
            return codec_of(hint).name.replace("int ", "double ", 1)
    members = members_of(hint) if isinstance(hint, type) and hint not in outer else {}
    if not members or getattr(hint, "model_config", {}).get("extra") in ("allow", "forbid") or _omits_members(hint):
        return "json"
    aliases = {name: one.serialization_alias or name for name, one in getattr(hint, "model_fields", {}).items()}
    words = (f"{re.sub(r'[<>, =]', '_', aliases.get(name, name))} {_model_words(one, (*outer, hint))}" for name, one in members.items())
    return f"struct<{', '.join(words)}>"


class _Model(JsonCodec):
    """A model of pydantic. An empty field has the defaults of the model, and is None if a member has none."""

    def __init__(self, of: Any) -> None:
        super().__init__()
        require_frozen(of)
        self._of = of
        if (words := _model_words(of)) != "json":
            self.name += f" model {json.dumps(words)}"
        members = of.model_fields.items()
        self._made = {name for name, one in members if one.default_factory and not getattr(one, "default_factory_takes_validated_data", False)}
        self.needs_default = any(member.is_required() for member in of.model_fields.values())

    def _store(self, value: Any) -> str:
        require(value, self._of)
        text: str = value.model_dump_json(by_alias=True, round_trip=True)
        read = self._of.model_validate_json(text)
        if type(read) is not type(value) or dict(read) != dict(value):
            raise ValueError(f"{value!r:.80} would read back as {read!r:.80}; only its JSON is stored")
        return text

    def _read(self, native: str) -> object:
        if not native:
            return None if self.needs_default else frozen(self._of())
        value = self._of.model_validate_json(native)
        for name in self._made - value.model_fields_set:
            _require_constant(self._of, name, self._of.model_fields[name].default_factory)
        return frozen(value)

    _copy = _read


class _Dataclass(_Known):
    def __init__(self, of: Any, outer: tuple[object, ...]) -> None:
        if not of.__dataclass_params__.frozen:
            raise TypeError(f"changes inside a {of.__name__} would be lost; declare it with @dataclass(frozen=True)")
        hints = typing.get_type_hints(of, include_extras=True)
        fields = sorted((f for f in dataclasses.fields(of) if f.init), key=lambda f: f.name.encode())
        self.members = {f.name: codec_of(hints[f.name], (*outer, of)) for f in fields}
        words = ", ".join(f"{name} {codec.name}" for name, codec in self.members.items())
        parts = [(f.name, self.members[f.name], f.default is f.default_factory is dataclasses.MISSING) for f in fields]
        super().__init__(f"struct<{words}>" if words else "struct", "v", "dataclass", parts)
        self.of = of
        self.structs.insert(0, of)
        is_generated = getattr(getattr(of.__init__, "__code__", None), "co_filename", "") == "<string>"
        self.is_simple = is_generated and len(fields) == len(hints) and not hasattr(of, "__post_init__")
        self.is_constant = False
        self.has_validator = self.has_validator or not self.is_simple

    def require_default(self, name: str) -> None:
        """For a member that is newer than a stored value."""
        member = self.of.__dataclass_fields__[name]
        if member.default_factory is not dataclasses.MISSING:
            _require_constant(self.of, name, member.default_factory)
        elif member.default is dataclasses.MISSING and self.members[name].needs_default:
            raise error("bad_struct", f"'{self.of.__name__}.{name}' has no stored value; give it a default, or assign the field")

    def require_same(self, value: object, read: object) -> None:
        """Unlike !=, its second test works for NaN, and for a class without __eq__."""

        def differs(name: str) -> bool:
            one, other, codec = getattr(read, name, None), getattr(value, name, None), self.members.get(name)
            return bool(one != other and not (codec and codec.encode(one) == codec.encode(other)))

        if read != value and (type(value) is not self.of or any(differs(f.name) for f in dataclasses.fields(typing.cast("Any", read)) if f.compare)):
            raise ValueError(f"{value!r} would read back as {read!r}; only the arguments of __init__ are stored")


class _Int(Marked, int):
    """Its class shows whether += or -= has made it, so that its field can refuse it."""

    __slots__ = ()
    _sum: type

    def __iadd__(self, other: int, /) -> Any:
        return self._marked(self + other)

    def __isub__(self, other: int, /) -> Any:
        return self._marked(self - other)

    def _marked(self, result: object) -> object:
        return self._sum(result) if type(result) is int else result


_SUMS = (float, Decimal, timedelta)


class Watched:
    """The values of one field. It refuses += and -= on numbers."""

    def __init__(self, of: Codec, default: object = None) -> None:
        """`default` is a native."""
        self.codec, self.name, self.to_native, self.default = of, of.name, of.to_native, default
        self._read: Any = type("int", (_Int,), {"__slots__": ()})
        self._read._sum = type("int", (self._read,), {"__slots__": ()})  # type: ignore[attr-defined]

    def from_native(self, native: object) -> Any:
        """None is the state of a value that was never written."""
        native = self.default if native is None else native
        value = self.codec.blank() if native is None else self.codec.from_native(native)
        return self._read(value) if type(value) is int else value

    def shortest_from_native(self) -> Callable[[Any], Any] | None:
        """Does what `from_native` does for a native. None if that is nothing."""
        codec = self.codec
        if isinstance(codec, Reference):
            return functools.lru_cache(256)(codec.from_native)
        if not (codec.form or codec._read):
            return self._read if codec.native_type is int else None
        inner = inside_optional(codec) or codec
        return self.from_native if inner.native_type is int and not inner.form else codec.from_native

    def assigned(self, value: object) -> Any:
        """`to_native` for a value that replaces another."""
        if (type(value) is self._read._sum or (isinstance(value, _SUMS) and is_adding())) and not running():
            raise TypeError(
                "+= and -= on a plain number would lose the concurrent additions of other nodes; use a dunlin.Counter"
            )
        return self.to_native(value)


SEARCHABLE = "dunlin.searchable"
UNIQUE = "dunlin.unique"  # a plain "unique" may be a comment of an earlier program
KEY = "dunlin.key"
_REMARKS = ("Doc", "DocInfo", "Unit", "WithJsonSchema", "Examples", "SkipJsonSchema")
FIELD_MARKS = ("flag", "maximum", "minimum", "indexed", UNIQUE, SEARCHABLE)


def refuse_marks(annotation: Any, marks: Iterable[object]) -> None:
    """For the metadata of an Annotated that dunlin has not used. Those that are no rules may be meant for others."""
    for mark in marks:
        if isinstance(mark, Places):
            raise TypeError(f"{annotation!r}: Places must enclose a Decimal, without | None")
        if mark == KEY:
            raise TypeError("Key must enclose a whole field, as in id: Key[int]")
        if mark == UNIQUE:
            raise TypeError("Unique must enclose a whole field, as in Unique[str | None]")
        if mark in FIELD_MARKS:
            raise TypeError(f"{annotation!r}: {str(mark).removeprefix('dunlin.').title()} must enclose a whole field, without | None; move it, or leave it out")
        if is_rule(mark):
            raise TypeError(
                f"dunlin cannot enforce {mark!r} in {annotation!r}; only a whole field can have a range or a length. "
                "Remove it, or put the value into a pydantic model"
            )


def is_rule(mark: object) -> bool:
    """True for a constraint or a validator of pydantic or annotated-types."""
    is_theirs = type(mark).__module__.partition(".")[0] in ("pydantic", "annotated_types")
    return is_theirs and bool(getattr(mark, "metadata", True)) and type(mark).__name__ not in _REMARKS


def inside_optional(codec: Codec) -> Codec | None:
    return codec.parts[0][1] if codec.form == "optional" else None


def is_tuple(codec: Codec) -> bool:
    return (inside_optional(codec) or codec).form == "tuple"


def stored_native(codec: Codec, value: object) -> Any:
    """Like `to_native` for a value that was read. That may be one that the type does not take any more."""
    inner = inside_optional(codec) or codec
    if (isinstance(inner, _Choice) or inner.form == "uuid") and type(value) is inner.native_type:
        plain = Codec(inner.name, inner.kind)
        return (plain if inner is codec else _optional(plain)).to_native(value)
    return codec.sought(value) if inner.form == "decimal" else codec.to_native(value)


def as_number(codec: Codec, bound: object) -> tuple[str, str] | None:
    """The kind of a field, and a bound as the text of a number, which the field need not be able to hold."""
    inner = inside_optional(codec) or codec
    if inner.is_usual(bound) and type(inner) is Codec:
        return None
    is_number = isinstance(bound, int | float | Decimal) and not isinstance(bound, bool)
    if is_number and (inner.form == "decimal" or (type(inner) is Codec and inner.kind in "iud")):
        return inner.kind, float.__repr__(bound) if isinstance(bound, float) else str(Decimal(bound))  # type: ignore[arg-type]
    if inner.form == "time":
        bound = bound - inner.blank() if type(bound) is datetime and bound.utcoffset() is not None else None
    return ("i", f"{bound // timedelta(microseconds=1)}000") if inner.form in ("time", "duration") and type(bound) is timedelta else None


def codec_of(annotation: Any, outer: tuple[object, ...] = ()) -> Codec:
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if annotation in outer:
        raise TypeError(f"a {annotation.__name__} cannot contain itself")
    if origin is Annotated:
        base, *marks = arguments
        places = next((mark for mark in marks if isinstance(mark, Places)), None) if base is Decimal else None
        refuse_marks(annotation, [mark for mark in marks if mark is not places])
        if places:
            return _decimal(places.count)
        return _UNSIGNED if "unsigned" in marks else JsonCodec() if base is Any and "json" in marks else codec_of(base, outer)
    if Ref in (origin, annotation):
        return Reference(arguments[0] if arguments else None)
    if isinstance(annotation, type) and issubclass(annotation, Later):
        raise TypeError(f"name '{annotation.name}' is not defined; define it before the class")
    if origin is Literal:
        choices = _Literal(tuple(choice for choice in arguments if choice is not None))
        return _optional(choices) if None in arguments else choices
    if origin in (types.UnionType, typing.Union) and len(arguments) == 2 and type(None) in arguments:
        return _optional(codec_of(arguments[arguments[0] is type(None)], outer))
    if origin is tuple and arguments[1:] == (...,):
        element = codec_of(arguments[0], outer)
        return _Known(f"vector<{element.name}>", "y", "tuple", [("", element, False)])
    if isinstance(annotation, type):
        if annotation in _PLAIN:
            return _PLAIN[annotation]
        if issubclass(annotation, enum.Enum):
            return _Enum(annotation)
        if hasattr(annotation, "model_validate_json"):
            return _Model(annotation)
        if dataclasses.is_dataclass(annotation):
            return _Dataclass(annotation, outer)
    raise TypeError(
        f"{annotation!r} is not a supported value type; "
        "use int, float, bool, str, bytes, Decimal, UUID, datetime, date, time, timedelta, an "
        "Enum, a Literal, dunlin.Json, a frozen dataclass or pydantic model, tuple[T, ...] or T | None. "
        "Collections that change are dunlin.Set, dunlin.Map and dunlin.List"
    )
