"""Values: the Python types that a field can hold, and their bytes. crdt/bytes/value.hpp describes the format."""

import contextlib
import dataclasses
import enum
import functools
import json
import math
import numbers
import types
import typing
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Annotated, Any, Literal, TypeAlias
from uuid import UUID

from . import _native
from ._arguments import shown
from ._attempt import running
from ._caller import is_adding, warn
from ._errors import error
from ._plain import Marked, frozen
from ._references import Later, Ref, key_of, key_text, key_type, key_words, refs_to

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
        raise TypeError(f"a {kind.__name__} is needed here, not {type(value).__name__}")


_is_strict = ContextVar("dunlin.strict", default=False)


@contextlib.contextmanager
def strictly() -> Iterator[None]:
    """For a check: reading raises for a stored value that does not fit, where it would otherwise only warn."""
    before = _is_strict.set(True)
    try:
        yield
    finally:
        _is_strict.reset(before)


def is_strict() -> bool:
    return _is_strict.get()


SURELY_FITS = 2**17  # characters; a value has at most 1 MiB
_NATIVE_TYPES: dict[str, type] = {"i": int, "u": int, "d": float, "b": bool, "s": str, "n": str}


class Codec:
    """A type of values. The C++ half takes numbers and strings as they are, decimals as text, and all else as bytes."""

    empty: object = None  # the native that an empty field reads as, if the zero of its kind is no value of this type
    needs_default = False  # an empty field reads as a value that nobody has chosen
    has_order = True
    is_constant = True  # nobody can change a value that was read, so several readers may share it
    has_validator = False  # reading may refuse a stored value

    def __init__(self, name: str, kind: str) -> None:
        self.name = name  # its logical type, as in docs/guides/dynamic.md
        self.kind = kind
        self.native_type = _NATIVE_TYPES.get(kind, bytes)
        self.structs: list[type] = []  # the dataclasses in it

    def to_native(self, value: Any) -> Any:
        """Raises for a value of another type, and for one that would read back as another."""
        return value if type(value) is self.native_type else _native.decode(self.kind, _native.encode(self.kind, value))

    def is_usual(self, value: Any) -> bool:
        """A quick test for the common values that need no conversion, and that no field refuses."""
        if self.native_type is str:
            return type(value) is str and value.isascii() and len(value) <= SURELY_FITS
        return self.native_type is int and type(value) is int and 0 <= value < 2**63

    def sought(self, value: Any) -> Any:
        """The native of the value that equals this one, as 1 equals 1.0. Raises if there is none."""
        if self.is_usual(value):
            return value
        if self.kind in "iubd" and (isinstance(value, numbers.Number) or hasattr(value, "__float__")):
            number = self.native_type(getattr(value, "real", value))
            if number == value or math.isnan(number):
                value = number or self.native_type()  # keys have no -0.0
        elif isinstance(value, bytearray | memoryview):
            value = bytes(value)
        return _native.decode(self.kind, _native.encode(self.kind, value))

    def layout(self, name: str) -> _native.Layout:
        return _native.Layout(name, self.kind, [])

    def from_native(self, native: Any) -> Any:
        return native

    def encode(self, value: object) -> bytes:
        return _native.encode(self.kind, self.to_native(value))

    def decode(self, data: bytes, kind: str) -> Any:
        """Another program may have written another kind. That reads like a value that was never set."""
        data = data if kind == self.kind else b""
        return self.from_native(_native.decode(self.kind, data) if data or self.kind != "d" else 0.0)

    def framed(self, value: object) -> bytes:
        return _native.frame(self.kind, self.encode(value))

    def framed_sought(self, value: object) -> bytes:
        return _native.frame(self.kind, _native.encode(self.kind, self.sought(value)))


_Framing: TypeAlias = Callable[[Codec, object], bytes]


class _Compound(Codec):
    """A value that consists of others."""

    def joined(self, value: Any, framed: _Framing) -> bytes:
        raise NotImplementedError

    def to_native(self, value: object) -> bytes:
        return self.joined(value, Codec.framed)

    def sought(self, value: object) -> bytes:
        return self.joined(value, Codec.framed_sought)


_EPOCH = datetime.fromtimestamp(0, UTC)
_MICROSECOND = timedelta(microseconds=1)
_NS_IN_A_DAY = 86_400 * 10**9
_WHOLE_DAYS_MAX = 2**63 // _NS_IN_A_DAY
_PLACES_MAX = 255
_COUNT = Codec("unsigned", "u")
_STRING = Codec("string", "s")
_PLAIN: dict[object, Codec] = {
    int: Codec("int", "i"),
    float: Codec("double", "d"),
    bool: Codec("bool", "b"),
    bytes: Codec("bytes", "y"),
    str: _STRING,
}


class Reader:
    def __init__(self, data: bytes, at: int = 0) -> None:
        self.data = data
        self.at = at

    def has_more(self) -> bool:
        return self.at < len(self.data)

    def letter(self) -> str:
        self.at += 1
        return self.data[self.at - 1 : self.at].decode("latin-1")

    def cut(self, kind: str) -> bytes:
        value, self.at = _native.cut(kind, self.data, self.at)
        return value

    def read(self, codec: Codec) -> Any:
        return codec.decode(self.cut(codec.kind), codec.kind)


class _Time(Codec):
    def __init__(self) -> None:
        super().__init__("time", "i")

    def to_native(self, value: datetime) -> int:
        require(value, datetime)
        if value.utcoffset() is None:
            raise ValueError(f"{value} has no time zone; give it one, as in datetime.now(UTC)")
        if (value - _EPOCH) % _MICROSECOND:
            raise ValueError(f"{value} has nanoseconds, and would read back without them; round it to microseconds")
        nanoseconds = (value - _EPOCH) // _MICROSECOND * 1000
        if abs(nanoseconds) >= 2**63:
            raise ValueError(f"{value} is out of range; times go from the year 1678 to 2261")
        return nanoseconds

    sought = to_native

    def from_native(self, native: int) -> datetime:
        return _EPOCH + native // 1000 * _MICROSECOND


class _Date(Codec):
    """Its midnight in UTC. Where nanoseconds end, each further day counts as one (crdt/json/time_text.hpp)."""

    def __init__(self) -> None:
        super().__init__("date", "i")

    def to_native(self, value: date) -> int:
        require(value, date)
        if isinstance(value, datetime):
            raise TypeError("a date is needed here, not a datetime; use its date()")
        days = value.toordinal() - _EPOCH.toordinal()
        whole = max(-_WHOLE_DAYS_MAX, min(days, _WHOLE_DAYS_MAX))
        return whole * _NS_IN_A_DAY + days - whole

    sought = to_native

    def from_native(self, native: int) -> date:
        whole = max(-_WHOLE_DAYS_MAX, min(native // _NS_IN_A_DAY, _WHOLE_DAYS_MAX))
        far = _EPOCH.toordinal() + whole + native - whole * _NS_IN_A_DAY
        is_far = abs(whole) == _WHOLE_DAYS_MAX and 1 <= far <= date.max.toordinal()
        return date.fromordinal(far if is_far else _EPOCH.toordinal() + whole)


class _TimeOfDay(Codec):
    """The duration since midnight. Its limits tell it from other durations (crdt/json/time_text.hpp)."""

    def __init__(self) -> None:
        super().__init__(f"duration min 0 max {_NS_IN_A_DAY - 1}", "i")

    def to_native(self, value: time) -> int:
        require(value, time)
        if value.tzinfo is not None:
            raise ValueError(f"{value} has a time zone, and would read back without it; store the zone in another field")
        return (datetime.combine(_EPOCH, value, UTC) - _EPOCH) // _MICROSECOND * 1000

    sought = to_native

    def from_native(self, native: int) -> time:
        return (_EPOCH + native // 1000 * _MICROSECOND).time()


class _TimeSpan(Codec):
    def __init__(self) -> None:
        super().__init__("duration", "i")

    def to_native(self, value: timedelta) -> int:
        require(value, timedelta)
        if value % _MICROSECOND:
            raise ValueError(f"{value} has nanoseconds, and would read back without them; round it to microseconds")
        nanoseconds = value // _MICROSECOND * 1000
        if abs(nanoseconds) >= 2**63:
            raise ValueError(f"{value} is out of range; a timedelta has at most 292 years")
        return nanoseconds

    sought = to_native

    def from_native(self, native: int) -> timedelta:
        return native // 1000 * _MICROSECOND


class _Decimal(Codec):
    def __init__(self, places: int | None = None) -> None:
        super().__init__("decimal", "n")
        if places is not None and not (isinstance(places, int) and 0 <= places <= _PLACES_MAX):
            raise TypeError(f"Places({shown(places)}): pass a number from 0 to {_PLACES_MAX}")
        self._places = places
        self.name += "" if places is None else f" places {places:d}"

    def to_native(self, value: object) -> str:
        native = self.sought(value)
        if self._places is not None and len(native.partition(".")[2]) > self._places:
            raise ValueError(f"{native} has more than {self._places} places; round it with quantize()")
        return native

    def sought(self, value: object) -> str:
        if isinstance(value, bool) or not isinstance(value, Decimal | int):
            raise TypeError(f"a Decimal is needed here, not {type(value).__name__}")
        native: str = _native.decode("n", _native.encode("n", str(Decimal(value))))
        return native

    def from_native(self, native: str) -> Decimal:
        whole, _, fraction = native.partition(".")
        return Decimal(f"{whole}.{fraction.ljust(self._places or 0, '0')}")


class _Uuid(Codec):
    """A string that another program has spelt differently stays a plain string, because no query would find it."""

    empty = str(UUID(int=0))

    def __init__(self) -> None:
        super().__init__("uuid", "s")

    def to_native(self, value: object) -> str:
        require(value, UUID)
        return str(value)

    sought = to_native

    def from_native(self, native: str) -> object:
        with contextlib.suppress(ValueError):
            if str(value := UUID(native)) == native:
                return value
        return native or UUID(int=0)


class Reference(Codec):
    def __init__(self, target: object) -> None:
        super().__init__("string", "s")
        if not (isinstance(target, type) and (hasattr(target, "_forms") or issubclass(target, Later))):
            raise TypeError(f"a Ref names a subclass of dunlin.Object, and not {target!r}")
        self.refs = refs_to(target)
        name = target.name if issubclass(target, Later) else vars(target).get("_name", "")
        self.name = f"{key_words(target)} target {json.dumps(name)}"

    def to_native(self, value: object) -> str:
        if type(value) is self.refs:
            return str(value)
        target = self.refs.target()
        if isinstance(value, target):
            if getattr(value, "_name", None) != getattr(target, "_name", None):
                kinds = type(value).__name__, target.__name__
                warn("a {0} has its own keys, so this reference names the {1} with that key; declare a Ref[{0}]".format(*kinds))
            return key_of(value)
        if value != "" and not isinstance(value, Ref):
            value = key_text(target, value)
        if not isinstance(value, str) or (isinstance(value, Ref) and not issubclass(value.target(), target)):
            given = f"Ref[{value.target().__name__}]" if isinstance(value, Ref) else type(value).__name__
            raise TypeError(f"a {target.__name__} or its key is needed here, not {given}")
        try:
            return str(key_type(target)(value)) if value else ""
        except ValueError:
            raise error(
                "invalid_value", f"{shown(value)} is not a key of {target.__name__}, whose keys have another type"
            ) from None

    sought = to_native

    def from_native(self, native: str) -> object:
        return self.refs(native)


class _Choice(Codec):
    """A stored value that is none of the choices stays a plain number or string. An empty field has the first choice."""

    def decode(self, data: bytes, kind: str) -> Any:
        return super().decode(data, kind) if kind == self.kind or self.empty is None else self.from_native(self.empty)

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
            self.empty = self.to_native(zero if isinstance(zero, of) else next(iter(of)))
            if not any("_missing_" in vars(base) for base in of.__mro__ if base.__module__ != "enum"):  # it may take more
                self._declare([(one.name, self.to_native(one)) for one in of])

    def to_native(self, value: object) -> object:
        if not issubclass(self.of, int | str):
            require(value, self.of)
        member = self.of(value)
        return member.name if self._is_by_name else member.value

    def sought(self, value: object) -> object:
        with contextlib.suppress(ValueError):
            value = self.to_native(value)
        return super().sought(value)

    def from_native(self, native: Any) -> object:
        try:
            return self.of[native] if self._is_by_name else self.of(native)
        except (ValueError, KeyError):
            return native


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

    def to_native(self, value: object) -> object:
        native = super().to_native(value)
        if native not in self._choices:
            raise ValueError(f"{shown(value)} is not one of {', '.join(map(repr, self._choices))}")
        return native


class _Json(Codec):
    """Its text. An empty field is None."""

    has_order = False

    def __init__(self) -> None:
        super().__init__("json", "s")
        self.is_constant = False
        self.has_validator = True

    def to_native(self, value: object) -> str:
        text = json.dumps(value, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
        if (read := json.loads(text)) != value:
            raise ValueError(
                f"{value!r:.80} would read back as {read!r:.80}; JSON has no tuples, and its keys must be strings"
            )
        return text

    def from_native(self, native: str) -> object:
        try:
            return frozen(json.loads(native or "null"))
        except (ValueError, RecursionError):
            raise ValueError("the stored text is not valid JSON; assign the field, or declare it as a str") from None


class _Model(_Json):
    """A model of pydantic. An empty field has the defaults of the model, and is None if a member has none."""

    def __init__(self, of: Any) -> None:
        super().__init__()
        if not of.model_config.get("frozen"):
            raise TypeError(f"changes inside a {of.__name__} would be lost; declare it with frozen=True")
        self._of = of
        self.needs_default = any(member.is_required() for member in of.model_fields.values())

    def to_native(self, value: Any) -> str:
        require(value, self._of)
        text: str = value.model_dump_json(by_alias=True, round_trip=True)
        read = self._of.model_validate_json(text)
        if type(read) is not type(value) or dict(read) != dict(value):
            raise ValueError(f"{value!r:.80} would read back as {read!r:.80}; only its JSON is stored")
        return text

    def from_native(self, native: str) -> object:
        if not native:
            return None if self.needs_default else self._of()
        return self._of.model_validate_json(native)


def _warn_of_other_type(what: str) -> None:
    text = f"{what} was stored with another type, and reads as empty; keep the old type, and give the new one a new name"
    if is_strict():
        raise ValueError(text)
    warn(text)


class _Optional(_Compound):
    def __init__(self, of: Codec) -> None:
        super().__init__(f"variant<{of.name}>", "a")
        self.of = of
        self.structs = of.structs
        self.has_validator, self.is_constant = of.has_validator, of.is_constant
        self.has_order = of.has_order

    def layout(self, name: str) -> _native.Layout:
        return _native.Layout(name, self.kind, [self.of.layout("")])

    def joined(self, value: object, framed: _Framing) -> bytes:
        return _COUNT.framed(0) if value is None else _COUNT.framed(1) + self.of.kind.encode() + framed(self.of, value)

    def from_native(self, native: bytes) -> object:
        reader = Reader(native)
        choice = reader.read(_COUNT) if reader.has_more() else 0
        if choice == 1 and reader.letter() == self.of.kind:
            return reader.read(self.of)
        if choice:
            _warn_of_other_type(f"an optional {self.of.name}")
        return None


class _Tuple(_Compound):
    def __init__(self, of: Codec) -> None:
        super().__init__(f"vector<{of.name}>", "y")
        self.of = of
        self.head = b"\xff[\xff]" + of.kind.encode()
        self.structs = of.structs
        self.has_validator, self.is_constant = of.has_validator, of.is_constant

    def layout(self, name: str) -> _native.Layout:
        return _native.Layout(name, self.kind, [self.of.layout("")])

    def joined(self, value: tuple[object, ...], framed: _Framing) -> bytes:
        require(value, tuple)
        return self.head + b"".join(framed(self.of, element) for element in value)

    def from_native(self, native: bytes) -> tuple[object, ...]:
        reader = Reader(native, len(self.head))
        if reader.has_more() and not native.startswith(self.head):
            _warn_of_other_type(f"a tuple of {self.of.name}")
        found = []
        while native.startswith(self.head) and reader.has_more():
            found.append(reader.read(self.of))
        return tuple(found)


class _Struct(_Compound):
    """Members are found by name, so a program may add some."""

    def __init__(self, of: Any, outer: tuple[object, ...]) -> None:
        super().__init__("struct", "v")
        if not of.__dataclass_params__.frozen:
            raise TypeError(f"changes inside a {of.__name__} would be lost; declare it with @dataclass(frozen=True)")
        hints = typing.get_type_hints(of, include_extras=True)
        fields = sorted((f for f in dataclasses.fields(of) if f.init), key=lambda f: f.name.encode())
        self.of = of
        self.members = {f.name: codec_of(hints[f.name], (*outer, of)) for f in fields}
        if self.members:
            self.name += "<" + ", ".join(f"{name} {codec.name}" for name, codec in self.members.items()) + ">"
        self.needed = [f.name for f in fields if f.default is f.default_factory is dataclasses.MISSING]
        self.structs = [of, *(inner for codec in self.members.values() for inner in codec.structs)]
        self._heads = {name: _STRING.framed(name) + _STRING.framed(codec.kind) for name, codec in self.members.items()}
        self._compared = [f.name for f in dataclasses.fields(of) if f.compare]
        is_generated = getattr(getattr(of.__init__, "__code__", None), "co_filename", "") == "<string>"
        self._is_simple = is_generated and len(fields) == len(hints) and not hasattr(of, "__post_init__")
        self.is_constant = False
        self.has_validator = not self._is_simple or any(codec.has_validator for codec in self.members.values())

    def layout(self, name: str) -> _native.Layout:
        return _native.Layout(name, self.kind, [codec.layout(member) for member, codec in self.members.items()])

    def joined(self, value: object, framed: _Framing) -> bytes:
        require(value, self.of)
        return _COUNT.framed(len(self.members)) + b"".join(
            self._heads[name] + framed(codec, getattr(value, name)) for name, codec in self.members.items()
        )

    def to_native(self, value: object) -> bytes:
        native = super().to_native(value)
        if self._is_simple and type(value) is self.of:
            return native
        read = self.from_native(native)
        if read != value and (type(value) is not self.of or self._differs(read, value)):
            raise ValueError(f"{value!r} would read back as {read!r}; only the arguments of __init__ are stored")
        return native

    def sought(self, value: object) -> bytes:
        if type(value) is not self.of:
            self.to_native(value)  # raises for a subclass that is not equal
        return super().sought(value)

    def _differs(self, read: object, value: object) -> bool:
        """Unlike !=, it works for NaN, and for a class without __eq__."""
        for name in self._compared:
            one, other, codec = getattr(read, name, None), getattr(value, name, None), self.members.get(name)
            if one != other and not (codec and codec.encode(one) == codec.encode(other)):
                return True
        return False

    def from_native(self, native: bytes) -> object:
        reader = Reader(native)
        found = {name: self.members[name].decode(b"", "") for name in self.needed}
        for _ in range(reader.read(_COUNT) if native else 0):
            name, kind = reader.read(_STRING), reader.read(_STRING)
            data = reader.cut(kind)
            if name in self.members:
                if kind != self.members[name].kind:
                    _warn_of_other_type(f"'{self.of.__name__}.{name}'")
                found[name] = self.members[name].decode(data, kind)
        return self.of(**found)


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


class Watched(Codec):
    """The values of one field. It refuses += and -= on numbers."""

    def __init__(self, of: Codec, default: object = None) -> None:
        """`default` is a native."""
        super().__init__(of.name, of.kind)
        self._of, self.is_constant = of, of.is_constant
        self._default = default
        self._read: Any = type("int", (_Int,), {"__slots__": ()})
        self._read._sum = type("int", (self._read,), {"__slots__": ()})  # type: ignore[attr-defined]

    def to_native(self, value: object) -> Any:
        return self._of.to_native(value)

    def from_native(self, native: object) -> Any:
        """None is the state of a value that was never written."""
        native = self._default if native is None else native
        value = self._of.decode(b"", "") if native is None else self._of.from_native(native)
        return self._read(value) if type(value) is int else value

    def shortest_from_native(self) -> Callable[[Any], Any] | None:
        """Does what `from_native` does for a native. None if that is nothing."""
        if isinstance(self._of, Reference):
            return functools.lru_cache(256)(self.from_native)
        if type(self._of).from_native is not Codec.from_native:
            return self.from_native
        return self._read if self.native_type is int else None

    def assigned(self, value: object) -> Any:
        """`to_native` for a value that replaces another."""
        if (type(value) is self._read._sum or (isinstance(value, _SUMS) and is_adding())) and not running():
            raise TypeError(
                "+= and -= on a plain number would lose the concurrent additions of other nodes; use a dunlin.Counter"
            )
        return self._of.to_native(value)


_CONVERTED = {datetime: _Time(), date: _Date(), time: _TimeOfDay(), timedelta: _TimeSpan(), Decimal: _Decimal(), UUID: _Uuid()}
SEARCHABLE = "dunlin.searchable"
UNIQUE = "dunlin.unique"  # a plain "unique" may be a comment of an earlier program
KEY = "dunlin.key"
FIELD_MARKS = ("flag", "maximum", "minimum", "indexed", UNIQUE, SEARCHABLE)


def warn_of_marks(annotation: Any, marks: Iterable[object]) -> None:
    """For the metadata of an Annotated that have no effect. Other strings are comments."""
    for mark in marks:
        if isinstance(mark, Places):
            warn(f"{annotation!r}: Places has no effect here; it must enclose a Decimal, without | None")
        elif not isinstance(mark, str):
            advice = "check values before you store them. A class with validate=True checks a range or a length of a whole field"
            warn(f"{annotation!r}: dunlin ignores {mark!r}; {advice}")
        elif mark == KEY:
            raise TypeError("Key must enclose a whole field, as in id: Key[int]")
        elif mark == UNIQUE:
            raise TypeError("Unique must enclose a whole field, as in Unique[str | None]")
        elif mark in FIELD_MARKS:
            warn(f"{annotation!r}: {mark.title()} has no effect here; it must enclose a whole field, without | None")


def inside_optional(codec: Codec) -> Codec | None:
    return codec.of if isinstance(codec, _Optional) else None


def is_tuple(codec: Codec) -> bool:
    return isinstance(inside_optional(codec) or codec, _Tuple)


def stored_native(codec: Codec, value: object) -> Any:
    """Like `to_native` for a value that was read. That may be one that the type does not take any more."""
    inner = inside_optional(codec) or codec
    if isinstance(inner, _Choice | _Uuid) and type(value) is inner.native_type:
        plain = Codec(inner.name, inner.kind)
        return (plain if inner is codec else _Optional(plain)).to_native(value)
    return codec.sought(value) if isinstance(inner, _Decimal) else codec.to_native(value)


def as_number(codec: Codec, bound: object) -> tuple[str, str] | None:
    """The kind of a field, and a bound as the text of a number, which the field need not be able to hold."""
    inner = inside_optional(codec) or codec
    if inner.is_usual(bound) and type(inner) is Codec:
        return None
    if type(inner) in (Codec, _Decimal) and inner.kind in "iudn" and isinstance(bound, int | float | Decimal) and not isinstance(bound, bool):
        return inner.kind, float.__repr__(bound) if isinstance(bound, float) else str(Decimal(bound))
    if isinstance(inner, _Time):
        bound = bound - _EPOCH if type(bound) is datetime and bound.utcoffset() is not None else None
    return ("i", f"{bound // _MICROSECOND}000") if isinstance(inner, _Time | _TimeSpan) and type(bound) is timedelta else None


def _family(codec: Codec) -> str:
    if isinstance(codec, _Tuple):
        return f"tuple {codec.of.kind} {_family(inside_optional(codec.of) or codec.of)}"
    special = {_Time: "time", _Date: "date", _TimeOfDay: "clock", _TimeSpan: "span", _Json: "json", _Model: "json", _Struct: "struct"}
    return special.get(type(codec)) or {"s": "text", "b": "bool", "y": "bytes"}.get(codec.kind, "number")


def converts(old: Codec, new: Codec) -> bool:
    """False if even the values that fit the new type would read as others. The node sees only how they are stored."""
    old_inner, new_inner = inside_optional(old), inside_optional(new)
    if old_inner and new_inner and old_inner.kind != new_inner.kind:
        return False
    before, after = _family(old_inner or old), _family(new_inner or new)
    if after in ("text", "json"):
        return before not in ("time", "date", "clock", "span")
    if before in ("text", "json"):
        return after not in ("date", "clock", "span", "bytes")
    return before == after or (before, after) == ("date", "time")


def codec_of(annotation: Any, outer: tuple[object, ...] = ()) -> Codec:
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if annotation in outer:
        raise TypeError(f"a {annotation.__name__} cannot contain itself")
    if origin is Annotated:
        base, *marks = arguments
        places = next((mark for mark in marks if isinstance(mark, Places)), None) if base is Decimal else None
        warn_of_marks(annotation, [mark for mark in marks if mark is not places])
        if places:
            return _Decimal(places.count)
        return _COUNT if "unsigned" in marks else _Json() if base is Any and "json" in marks else codec_of(base, outer)
    if Ref in (origin, annotation):
        return Reference(arguments[0] if arguments else None)
    if isinstance(annotation, type) and issubclass(annotation, Later):
        raise TypeError(f"name '{annotation.name}' is not defined; define it before the class")
    if origin is Literal:
        choices = _Literal(tuple(choice for choice in arguments if choice is not None))
        return _Optional(choices) if None in arguments else choices
    if origin in (types.UnionType, typing.Union) and len(arguments) == 2 and type(None) in arguments:
        return _Optional(codec_of(arguments[arguments[0] is type(None)], outer))
    if origin is tuple and arguments[1:] == (...,):
        return _Tuple(codec_of(arguments[0], outer))
    if isinstance(annotation, type):
        if annotation in _PLAIN:
            return _PLAIN[annotation]
        if annotation in _CONVERTED:
            return _CONVERTED[annotation]
        if issubclass(annotation, enum.Enum):
            return _Enum(annotation)
        if hasattr(annotation, "model_validate_json"):
            return _Model(annotation)
        if dataclasses.is_dataclass(annotation):
            return _Struct(annotation, outer)
    raise TypeError(
        f"{annotation!r} is not a supported value type; "
        "use int, float, bool, str, bytes, Decimal, UUID, datetime, date, time, timedelta, an "
        "Enum, a Literal, dunlin.Json, a frozen dataclass or pydantic model, tuple[T, ...] or T | None. "
        "Collections that change are dunlin.Set, dunlin.Map and dunlin.List"
    )
