"""Values: the Python types that a field can hold, and their bytes. crdt/bytes/value.hpp describes the format."""

import dataclasses
import enum
import types
import typing
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from typing import Annotated, Any, TypeAlias

from . import _native

UInt: TypeAlias = Annotated[int, "unsigned"]
"""An unsigned number of C++."""

Duration: TypeAlias = float | timedelta


def seconds(duration: Duration) -> float:
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, int | float):
        raise TypeError(f"{duration!r} is no time span; pass seconds or a timedelta")
    return duration


def require(value: object, kind: type) -> None:
    if not isinstance(value, kind):
        raise TypeError(f"a {kind.__name__} is needed here, not {type(value).__name__}")


class Codec:
    """A type of values. The C++ half takes numbers and strings as they are, and all else as bytes."""

    def __init__(self, name: str, kind: str) -> None:
        self.name = name
        self.kind = kind

    def to_native(self, value: Any) -> Any:
        return value

    def from_native(self, native: Any) -> Any:
        return native

    def encode(self, value: object) -> bytes:
        return _native.encode(self.kind, self.to_native(value))

    def decode(self, data: bytes, kind: str) -> Any:
        """Another program may have written another kind. That reads like a value that was never set."""
        return self.from_native(_native.decode(self.kind, data if kind == self.kind else b""))

    def framed(self, value: object) -> bytes:
        return _native.frame(self.kind, self.encode(value))


_EPOCH = datetime.fromtimestamp(0, UTC)
_MICROSECOND = timedelta(microseconds=1)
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
        nanoseconds = (value - _EPOCH) // _MICROSECOND * 1000
        if abs(nanoseconds) >= 2**63:
            raise ValueError(f"{value} is out of range; times go from the year 1678 to 2261")
        return nanoseconds

    def from_native(self, native: int) -> datetime:
        return _EPOCH + native // 1000 * _MICROSECOND


class _Enum(Codec):
    """A value that only a newer program knows stays a plain number or string. An empty field has the first member."""

    def __init__(self, of: type[enum.Enum], plain: Codec) -> None:
        super().__init__(plain.name, plain.kind)
        self.of = of

    def to_native(self, value: object) -> object:
        return self.of(value).value

    def from_native(self, native: object) -> object:
        try:
            return self.of(native)
        except ValueError:
            return native or next(iter(self.of))


class _Optional(Codec):
    def __init__(self, of: Codec) -> None:
        super().__init__("variant", "a")
        self.of = of

    def to_native(self, value: object) -> bytes:
        return _COUNT.framed(0) if value is None else _COUNT.framed(1) + self.of.kind.encode() + self.of.framed(value)

    def from_native(self, native: bytes) -> object:
        reader = Reader(native)
        is_held = reader.has_more() and reader.read(_COUNT) == 1 and reader.letter() == self.of.kind
        return reader.read(self.of) if is_held else None


class _Tuple(Codec):
    def __init__(self, of: Codec) -> None:
        super().__init__("vector", "y")
        self.of = of
        self.head = b"\xff[\xff]" + of.kind.encode()

    def to_native(self, value: tuple[object, ...]) -> bytes:
        require(value, tuple)
        return self.head + b"".join(map(self.of.framed, value))

    def from_native(self, native: bytes) -> tuple[object, ...]:
        reader = Reader(native, len(self.head))
        found = []
        while native.startswith(self.head) and reader.has_more():
            found.append(reader.read(self.of))
        return tuple(found)


class _Struct(Codec):
    """Members are found by name, so a program may add some."""

    def __init__(self, of: Any, outer: tuple[object, ...]) -> None:
        super().__init__("struct", "v")
        if not of.__dataclass_params__.frozen:
            raise TypeError(f"changes inside a {of.__name__} would be lost; declare it with @dataclass(frozen=True)")
        hints = typing.get_type_hints(of, include_extras=True)
        fields = sorted((f for f in dataclasses.fields(of) if f.init), key=lambda f: f.name.encode())
        self.of = of
        self.members = {f.name: codec_of(hints[f.name], (*outer, of)) for f in fields}
        self.needed = [f.name for f in fields if f.default is f.default_factory is dataclasses.MISSING]

    def to_native(self, value: object) -> bytes:
        require(value, self.of)
        return _COUNT.framed(len(self.members)) + b"".join(
            _STRING.framed(name) + _STRING.framed(codec.kind) + codec.framed(getattr(value, name))
            for name, codec in self.members.items()
        )

    def from_native(self, native: bytes) -> object:
        reader = Reader(native)
        found = {name: self.members[name].decode(b"", "") for name in self.needed}
        for _ in range(reader.read(_COUNT) if native else 0):
            name, kind = reader.read(_STRING), reader.read(_STRING)
            data = reader.cut(kind)
            if name in self.members:
                found[name] = self.members[name].decode(data, kind)
        return self.of(**found)


def _number_class(plain: type, summed: Callable[[object], object]) -> type:
    members = {
        "__slots__": (),
        "__iadd__": lambda self, other: summed(self + other),
        "__isub__": lambda self, other: summed(self - other),
        "__reduce__": lambda self: (plain, (plain(self),)),
    }
    return type(plain.__name__, (plain,), members)


class Watched(Codec):
    """Gives numbers whose class shows whether += or -= has made them, so that their field can refuse them."""

    def __init__(self, of: Codec) -> None:
        super().__init__(of.name, of.kind)
        self._of = of
        kinds: tuple[type, ...] = (int, float) if of.kind in "iuda" else ()
        self._read = {plain: _number_class(plain, self._summed) for plain in kinds}
        self._sums = {plain: _number_class(plain, self._summed) for plain in kinds}

    def _summed(self, result: object) -> object:
        marked = self._sums.get(type(result))
        return marked(result) if marked else result

    def to_native(self, value: object) -> Any:
        return self._of.to_native(value)

    def from_native(self, native: object) -> Any:
        value = self._of.from_native(native)
        marked = self._read.get(type(value))
        return marked(value) if marked else value

    def assigned(self, value: object) -> Any:
        """`to_native` for a value that replaces another."""
        if type(value) in self._sums.values():
            raise TypeError("+= and -= on a plain number would lose the additions of others; use a dunlin.Counter")
        return self._of.to_native(value)


def codec_of(annotation: Any, outer: tuple[object, ...] = ()) -> Codec:
    origin, arguments = typing.get_origin(annotation), typing.get_args(annotation)
    if annotation in outer:
        raise TypeError(f"a {annotation.__name__} cannot contain itself")
    if origin is Annotated:
        return _COUNT if "unsigned" in arguments[1:] else codec_of(arguments[0], outer)
    if origin in (types.UnionType, typing.Union) and len(arguments) == 2 and type(None) in arguments:
        return _Optional(codec_of(arguments[arguments[0] is type(None)], outer))
    if origin is tuple and arguments[1:] == (...,):
        return _Tuple(codec_of(arguments[0], outer))
    if isinstance(annotation, type):
        if annotation in _PLAIN:
            return _PLAIN[annotation]
        if annotation is datetime:
            return _Time()
        if issubclass(annotation, enum.Enum) and issubclass(annotation, int | str):
            return _Enum(annotation, _PLAIN[int if issubclass(annotation, int) else str])
        if dataclasses.is_dataclass(annotation):
            return _Struct(annotation, outer)
    raise TypeError(
        f"{annotation!r} is no value; use int, float, bool, str, bytes, datetime, an IntEnum or StrEnum, a frozen "
        "dataclass, tuple[T, ...] or T | None. Collections that change are dunlin.Set, dunlin.Map and dunlin.List"
    )
