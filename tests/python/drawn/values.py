"""The types of values. `give` draws an argument, and returns its source text and the value that the model stores.

`view` turns a value of dunlin or of the model into something that can be compared.
"""

import copy
import dataclasses
import enum
from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Literal
from uuid import UUID

import dunlin
import pydantic


class Word(enum.StrEnum):
    A = "a"
    B = "b"


class Level(enum.IntEnum):
    LOW = 1
    HIGH = 10


class Size(enum.Enum):
    SMALL = 2
    LARGE = 10


class Planet(enum.Enum):
    MARS = (0.1, 2)
    EARTH = (1.0, 1)


class Right(enum.Flag):
    READ = 1
    WRITE = 2


class Mutable(pydantic.BaseModel):
    count: int = 0


class Precise(datetime):
    """A time of the model that an import has given nanoseconds."""

    nanoseconds = 0


# The names that the source of classes and statements can use.
NAMES = {"dunlin": dunlin, "pydantic": pydantic, "dataclasses": dataclasses, "UTC": UTC}
NAMES |= {"Annotated": Annotated, "Literal": Literal}
NAMES |= {one.__name__: one for one in (date, datetime, time, timedelta, timezone, Decimal, UUID)}
NAMES |= {one.__name__: one for one in (Word, Level, Size, Planet, Right, Mutable)}


def evaluate(text, names=NAMES):
    return eval(text, names)


def unpacked(value):
    if isinstance(value, pydantic.BaseModel):
        value = dict(value)
    elif dataclasses.is_dataclass(value):
        value = {one.name: getattr(value, one.name) for one in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        return {key: unpacked(part) for key, part in value.items()}
    return list(map(unpacked, value)) if isinstance(value, list | tuple) else value


def changes_inside(value, path):
    """Statements that change a part of a value in place."""
    if isinstance(value, Mutable):
        yield f"{path}.count = {value.count + 1}"
    elif isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(value):
        for name in unpacked(value):
            yield from changes_inside(getattr(value, name), f"{path}.{name}")
    elif isinstance(value, dict | list | tuple) and value:
        if not isinstance(value, tuple):
            yield f"{path}.clear()"
        for key in value if isinstance(value, dict) else range(len(value)):
            yield from changes_inside(value[key], f"{path}[{key!r}]")


def changed_inside(value, statement):
    """A copy of the value after a statement that calls it `x`."""
    names = {"x": copy.deepcopy(value)}
    exec(statement, names)  # noqa: S102
    return names["x"]


class Value:
    can_be_key = True  # of a map or a set
    can_be_tested = False  # in a query
    has_order = False
    fits_pydantic = True
    bad = ("object()",)

    def give(self, step):
        if step.makes_mistake():
            step.must_raise(dunlin.BadValue)
            return step.pick(self.bad), self.empty
        return self.give_good(step)


@dataclasses.dataclass
class Scalar(Value):
    hint: str
    empty: object
    samples: list[str]  # in rising order
    bad: list[str] = dataclasses.field(default_factory=list)
    spellings: dict[str, str] = dataclasses.field(default_factory=dict)  # each may be refused, or means that sample
    limit: str = ""  # the rule that it can have: "range" or "length"
    fits_pydantic: bool = True
    can_be_tested: bool = True

    def __post_init__(self):
        self.has_order = self.can_be_tested
        self.bad = [*self.bad, "object()"]

    def give_good(self, step):
        if self.spellings and step.varies():
            step.may_raise()
            text = step.pick(self.spellings)
            return text, evaluate(self.spellings[text])
        text = step.pick(self.samples)
        return text, evaluate(text)

    def view(self, value):
        if not isinstance(value, type(self.empty)):
            return "wrong type", repr(value)
        return datetime.isoformat(value.astimezone(UTC)) if isinstance(value, datetime) else value

    def rank(self, value):
        if isinstance(value, enum.Enum):
            return value.name if isinstance(value, Planet) else value.value
        return value, getattr(value, "nanoseconds", 0)


_ID = "0190abcd-0000-7000-8000-00000000000f"
INT = Scalar("int", 0, ["-2**63", "-1", "0", "2", "10", "2**63 - 1"], ["2**63", "1.5", "'1'"],
             {"Level.HIGH": "10", "2.0": "2"}, "range")
STR = Scalar("str", "", ["''", "'a'", "'a\\0b'", "'b'", "'é🐦'"], ["b'a'", "1", "'\\ud800'"],
             {"Word.A": "'a'"}, "length")
TIME = Scalar(
    "datetime",
    datetime(1970, 1, 1, tzinfo=UTC),
    [
        "datetime(1678, 1, 1, tzinfo=UTC)",
        "datetime(1969, 12, 31, 23, 59, 59, 999999, tzinfo=UTC)",
        "datetime(2026, 5, 1, 12, 0, 0, 123456, tzinfo=timezone(timedelta(hours=2)))",
        "datetime(2261, 12, 31, tzinfo=UTC)",
    ],
    ["datetime(2030, 1, 1)", "datetime(9999, 1, 1, tzinfo=UTC)", "date(2030, 1, 1)"],
    limit="range",
)
DECIMAL = Scalar("Decimal", Decimal(0), ["Decimal('-0.5')", "Decimal(0)", "Decimal('9.990')", "Decimal('1' * 40)"],
                 ["Decimal('NaN')", "Decimal('1e300')", "0.1"], {"0": "Decimal(0)"}, "range")
SCALARS = [
    INT,
    STR,
    TIME,
    DECIMAL,
    Scalar("dunlin.UInt", 0, ["0", "7", "2**64 - 1"], ["-1", "2**64"], limit="range"),
    Scalar("float", 0.0, ["-1e300", "0.0", "0.1", "2.0", "float('inf')"], ["2**53 + 1", "'1'"], {"2": "2.0"},
           fits_pydantic=False),
    Scalar("bool", False, ["False", "True"], ["'yes'", "2"], {"1": "True"}),
    Scalar("bytes", b"", ["b''", "b'\\0'", "b'a'", "b'\\xff\\xfe'"], ["'a'"], limit="length", fits_pydantic=False,
           can_be_tested=False),
    Scalar("Annotated[Decimal, dunlin.Places(2)]", Decimal(0), ["Decimal('-1.5')", "Decimal(0)", "Decimal('2.05')"],
           ["Decimal('0.001')", "Decimal('Infinity')"], limit="range"),
    Scalar("UUID", UUID(int=0), ["UUID(int=0)", "UUID(int=9)", f"UUID('{_ID}')"], ["'nothing'"],
           {repr(text): f"UUID('{_ID}')" for text in (_ID, _ID.upper(), _ID.replace("-", ""))}),
    Scalar("date", date(1970, 1, 1), ["date.min", "date(1969, 12, 31)", "date(2026, 2, 28)", "date.max"],
           ["datetime(2030, 1, 1, tzinfo=UTC)"], limit="range"),
    Scalar("time", time(), ["time()", "time(6, 30, 0, 1)", "time.max"], ["time(6, tzinfo=UTC)", "timedelta(hours=6)"]),
    Scalar("timedelta", timedelta(), ["timedelta(-1)", "timedelta(0)", "timedelta(0, 0, 1)", "timedelta(36500)"],
           ["timedelta.max", "5"], limit="range"),
    Scalar("Literal['b', 'a']", "b", ["'a'", "'b'"], ["'c'"], {"Word.A": "'a'"}),
    Scalar("Literal[10, 3]", 10, ["3", "10"], ["4", "True"], {"Level.HIGH": "10"}),
    Scalar("Word", Word.A, ["Word.A", "Word.B"], ["'c'"], {"'b'": "Word.B"}),
    Scalar("Level", Level.LOW, ["Level.LOW", "Level.HIGH"], ["3"], {"10": "Level.HIGH"}),
    Scalar("Size", Size.SMALL, ["Size.SMALL", "Size.LARGE"], ["Level.LOW"], {"10": "Size.LARGE"}),
    Scalar("Planet", Planet.MARS, ["Planet.EARTH", "Planet.MARS"], ["'VENUS'"], fits_pydantic=False),
    Scalar("Right", Right(0), ["Right(0)", "Right.READ", "Right.READ | Right.WRITE"], fits_pydantic=False),
]


class Json(Value):
    hint, empty = "dunlin.Json", None
    can_be_key = False
    bad = ("{1: 2}", "float('nan')", "[object()]")
    view = staticmethod(unpacked)

    def give_good(self, step):
        text = step.pick(["{'a': [1, 2.5, {'b': None}], 'é': True}", "[[1], 2]", "'text'", "0"])
        return text, evaluate(text)


class Reference(Value):
    """Names a User. Each space has users and pets with the same keys."""

    hint, empty = "dunlin.Ref[User]", ""
    can_be_tested = True
    fits_pydantic = False
    view = str

    def __init__(self, keys):
        self.keys = keys

    def give(self, step):
        key = step.pick(self.keys)
        if step.makes_mistake():
            step.must_raise()
            return step.stand_in(*step.pick([(step.space, "Pet"), (step.other_space(), "User")]), key), key
        if not step.is_plain and step.one_in(2):
            return step.stand_in(step.space, "User", key), key
        return spelling_of(step, key), key


def spelling_of(step, key):
    if not step.varies():
        return repr(key)
    step.may_raise()
    if isinstance(key, UUID):
        return repr(step.pick([str(key), str(key).upper(), key.hex]))
    members = [f"{type(one).__name__}.{one.name}" for one in (*Word, *Level) if one == key]
    return step.pick([*members, repr(str(key))])


class Optional(Value):
    empty = None

    def __init__(self, of):
        self.of = of
        self.hint = f"{of.hint} | None"
        self.can_be_key, self.can_be_tested = of.can_be_key, of.can_be_tested
        self.has_order, self.fits_pydantic = of.has_order, of.fits_pydantic

    def give(self, step):
        return ("None", None) if step.one_in(4) else self.of.give(step)

    def view(self, value):
        return None if value is None else self.of.view(value)

    def rank(self, value):
        return () if value is None else (self.of.rank(value),)


class Tuple(Value):
    empty = ()

    def __init__(self, of):
        self.of = of
        self.hint = f"tuple[{of.hint}, ...]"
        self.can_be_key, self.fits_pydantic = of.can_be_key, of.fits_pydantic

    def give_good(self, step):
        parts = [self.of.give(step) for _ in step.times(0, 2)]
        return f"({''.join(f'{text}, ' for text, _ in parts)})", tuple(value for _, value in parts)

    def view(self, value):
        return tuple(map(self.of.view, value))


class Dataclass(Value):
    def __init__(self, cls, members):
        self.cls, self.hint, self.members = cls, cls.__name__, members
        self.empty = cls(**{name: one.empty for name, one in members.items()})
        self.can_be_key = all(one.can_be_key for one in members.values())
        self.fits_pydantic = all(one.fits_pydantic for one in members.values())

    def give_good(self, step):
        parts = {name: one.give(step) for name, one in self.members.items()}
        text = ", ".join(f"{name}={text}" for name, (text, _) in parts.items())
        return f"{self.hint}({text})", self.cls(**{name: value for name, (_, value) in parts.items()})

    def view(self, value):
        return tuple(one.view(getattr(value, name)) for name, one in self.members.items())


class Model(Value):
    """Of pydantic, which checks the members itself. So the samples are whole models."""

    can_be_key = False
    view = staticmethod(unpacked)

    def __init__(self, cls, samples, names):
        self.hint, self.empty = cls.__name__, cls()
        self.samples, self.names = samples, names

    def give_good(self, step):
        text = step.pick(self.samples)
        return text, evaluate(text, self.names)
