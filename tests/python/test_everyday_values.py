"""Defaults, and the values of an ordinary application (docs/reference/python_fields.md)."""

import enum
import json
import subprocess
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Annotated, Literal
from uuid import UUID

import dunlin
import pydantic
import pytest
from conftest import PROGRAMS
from dunlin import Indexed
from hypothesis import HealthCheck, given, settings, strategies


class Role(enum.StrEnum):
    ADMIN = "admin"
    GUEST = "guest"


class Size(enum.Enum):
    SMALL = 1
    LARGE = 20


class Planet(enum.Enum):
    EARTH = (1.0, 1)
    MARS = (0.1, 2)


class Right(enum.Flag):
    READ = 1
    WRITE = 2


class Address(pydantic.BaseModel, frozen=True):
    city: str = "Oslo"
    lines: list[str] = []
    since: date | None = None


@dataclass(frozen=True)
class Money:
    amount: Decimal
    day: date


Price = Annotated[Decimal, dunlin.Places(2)]
RISING = [
    (Decimal, [Decimal(-10), Decimal("-0.5"), Decimal("9.99"), Decimal(10), Decimal("1" * 40 + ".5")]),
    (Price | None, [None, Decimal("-1.50"), Decimal("0.00"), Decimal("2.05")]),
    (UUID, [UUID(int=9), UUID(int=10), UUID(int=2**127)]),
    (date, [date(1900, 2, 28), date(1969, 12, 31), date(2026, 12, 31)]),
    (timedelta, [timedelta(days=-1), timedelta(microseconds=1), timedelta(days=36500)]),
    (Literal[3, 20], [3, 20]),
    (Literal["b", "a", None], [None, "a", "b"]),  # noqa: PYI061
    (Size, [Size.SMALL, Size.LARGE]),
    (Planet, [Planet.EARTH, Planet.MARS]),
    (Right, [Right.READ, Right.READ | Right.WRITE]),
]
UNORDERED = [
    (dunlin.Json, [None, {"a": [1, 2.5, {"b": None}], "é": True}, "text"]),
    (Address, [Address(), Address(city="Bern", lines=["a"], since=date(2020, 1, 2))]),
    (Money, [Money(Decimal("0.1"), date(2020, 1, 2))]),
    (tuple[Decimal, ...], [(Decimal("1.5"), Decimal(0))]),
]


def row_class(hint, *default, name="Row"):
    members = {"value": default[0]} if default else {}
    return type(name, (dunlin.Object,), {"__annotations__": {"note": str, "value": hint}, **members})


CHOICES = [Role, dunlin.Maximum[Role], Size, Planet, Literal[3, 20]]


@pytest.mark.parametrize("hint", [hint for hint, _ in RISING if hint not in CHOICES])
def test_a_query_finds_an_unwritten_field_under_what_it_reads_as(node, hint):
    cls = row_class(Indexed[hint])
    row = node.open(cls, "one")
    row.note = "only this"
    assert node.all(cls).where(value=row.value).rows() == [("one", row.value)]


def test_a_new_default_moves_unwritten_fields_in_the_index():
    for default in Role.GUEST, Role.ADMIN:
        cls = row_class(Indexed[Role], default)
        with dunlin.Node(data="state") as node:
            if default is Role.GUEST:
                node.open(cls, "unwritten").note = "x"
                node.open(cls, "written").value = Role.GUEST
            assert dict(node.all(cls).order_by("value").rows()) == {"unwritten": default, "written": Role.GUEST}


def test_defaults_are_inherited_and_hold_in_elements(node):
    class Line(dunlin.Object):
        count: int = 1
        unit: str = "piece"

    class Bulk(Line):
        unit = "kg"

    class Order(dunlin.Object):
        lines: dunlin.Map[str, Bulk]

    lines = node.open(Order, "one").lines
    assert lines["nails"] == {"count": 1, "unit": "kg"}
    lines["nails"].count = 0
    assert lines.pop("nails") == {"count": 0, "unit": "kg"}


@pytest.mark.parametrize("hint", [*CHOICES, pydantic.create_model("M", __config__={"frozen": True}, a=int)])
def test_a_choice_without_a_default_is_required(node, hint):
    with pytest.raises(dunlin.BadValue, match="Row.value"):
        node.create(row_class(hint), note="only this")


@pytest.mark.parametrize(
    "declared",
    [
        (dunlin.Counter, 1),
        (dunlin.Flag, True),
        (dunlin.Set[int], set()),
        (int, "1"),
        (str, None),
        (Role, "nobody"),
        (Literal["a", 1],),
        (Indexed[dunlin.Json],),
        (dunlin.Set[Address],),
        (pydantic.create_model("Loose", a=int),),
    ],
)
def test_a_wrong_declaration_names_its_field(declared):
    with pytest.raises(dunlin.BadType, match="'value' of 'Row'"):
        row_class(*declared)


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Decimal, 0.1),
        (Decimal, Decimal("NaN")),
        (Decimal, Decimal("1e300")),
        (Price, Decimal("0.125")),
        (UUID, str(UUID(int=1))),
        (date, datetime(2020, 1, 1, tzinfo=UTC)),
        (time, time(6, 30, tzinfo=UTC)),
        (time, timedelta(hours=6)),
        (timedelta, timedelta.max),
        (Literal["a"] | None, "b"),
        (Literal[1] | None, True),
        (Size | None, 1),
        (dunlin.Json, {1: 2}),
        (dunlin.Json, (1,)),
        (dunlin.Json, float("nan")),
        (Address, {"city": "Bern"}),
    ],
)
def test_a_value_that_would_read_back_as_another_is_refused(node, hint, value):
    row = node.open(row_class(hint), "one")
    with pytest.raises((TypeError, ValueError)):
        row.value = value
    assert not dunlin.exists(row)


def test_changes_that_would_be_lost_are_refused(node):
    class Shop(dunlin.Object):
        cash: Decimal
        options: dunlin.Json = {"colours": ["red"]}  # noqa: RUF012

    shop = node.open(Shop, "one")
    with pytest.raises(TypeError, match="Counter"):
        shop.cash += 1
    with pytest.raises(TypeError, match="dunlin.plain"):
        shop.options["colours"].append("blue")
    options = dunlin.plain(shop.options)
    options["colours"].append("blue")
    shop.options = options
    assert json.dumps(shop.options) == '{"colours": ["red", "blue"]}'


def test_equal_decimals_are_one_element(node):
    prices = node.open(row_class(dunlin.Set[Price]), "one").value
    prices.update([Decimal("1.0"), Decimal("1.00"), 1])
    assert list(map(str, prices)) == ["1.00"] and 1 in prices and Decimal("0.125") not in prices


def test_the_error_for_too_many_places_names_the_field_and_keeps_a_secret(node):
    class Wage(dunlin.Object):
        amount: Price = dunlin.field(secret=True)

    with pytest.raises(ValueError, match=r"Wage\.amount") as raised:
        node.create(Wage, amount=Decimal("0.125"))
    assert "0.125" not in str(raised.value)


@settings(suppress_health_check=list(HealthCheck), deadline=None, derandomize=True, database=None)
@given(numbers=strategies.lists(strategies.decimals(-(10**30), 10**30, places=12), min_size=1, max_size=6))
def test_decimals_compare_as_in_python(node, numbers):
    row = node.open(row_class(dunlin.Maximum[Decimal]), "one")  # equal declarations are one type
    del row.value
    for number in numbers:
        row.value = number
    assert row.value == max(numbers)


def tool(*words, text=""):
    done = subprocess.run([PROGRAMS / "dunlin", *words], input=text.encode(), capture_output=True, timeout=300, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.decode()


@pytest.mark.parametrize("form", ["csv", "jsonl"])
def test_an_export_comes_back(form):
    cases = {f"f{number}": case for number, case in enumerate(RISING + UNORDERED)}
    cases["prices"] = dunlin.List[Decimal], []
    members = {name: values[0] for name, (_, values) in cases.items() if values}
    cls = type("Row", (dunlin.Object,), {"__annotations__": {name: case[0] for name, case in cases.items()}, **members})
    with dunlin.Node(data="a", listen="127.0.0.1:0") as full, dunlin.Node(data="b", listen="127.0.0.1:0") as empty:
        for at in 1, -1:
            row = full.open(cls, str(at))
            for name in members:
                setattr(row, name, cases[name][1][at % len(cases[name][1])])
            row.prices.append(Decimal("-0.25"))
        empty.open(cls, "1")
        exported = tool("export", full.address, "-", "--type", "Row", "--format", form)
        tool("import", empty.address, "-", "--type", "Row", text=exported)
        for key in "1", "-1":
            assert dunlin.plain(empty.open(cls, key)) == dunlin.plain(full.open(cls, key))


@pytest.mark.parametrize(
    "text",
    ['key;value\na;1.234,50\nb;-0,10000000000000000001\n', '{"key":"a","value":1234.5}\n{"key":"b","value":"-0.10000000000000000001"}\n'],
)
@pytest.mark.parametrize("hint", [Decimal, Decimal | None])
def test_the_tool_imports_and_finds_decimals_exactly(hint, text):
    cls = row_class(Indexed[hint], name="Priced")  # a process has one declaration for each type
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        node.declare(cls)
        tool("import", node.address, "-", "--type", "Priced", text=text)
        assert node.all(cls).order_by("value").rows() == [("b", Decimal("-0.10000000000000000001")), ("a", Decimal("1234.5"))]
        found = tool("query", node.address, "Priced", "value__gt=200")
        assert "1234.5" in found and "-0.1" not in found
