"""A changed type gives the right value in reads and queries, or is refused."""

from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from uuid import UUID

import dunlin
import pytest

DAY, MIDNIGHT, ID = date(2020, 1, 2), datetime(2020, 1, 2, tzinfo=UTC), UUID(int=7)
RIGHT = [  # the old type and value, the new type and value
    (int, 5, str, "5"),
    (int, 5, Decimal | None, 5),
    (int, 5, dunlin.Counter, 5),
    (int | None, 5, str, "5"),
    (float, 2.5, Decimal, Decimal("2.5")),
    (str, "5", int, 5),
    (str, str(ID), UUID, ID),
    (str, "2020-01-02T00:00:00Z", datetime, MIDNIGHT),
    (date, DAY, datetime, MIDNIGHT),
]
MISREAD = [
    (int, bool),
    (int, datetime),
    (int, timedelta),
    (int | None, str | None),
    (float | None, Decimal | None),
    (bool, int),
    (bool, dunlin.Counter),
    (str, bytes),
    (str, date),
    (date, str),
    (datetime, date),
    (tuple[int, ...], tuple[str, ...]),
]


def with_field(hint, **how):
    return type("Changing", (dunlin.Object,), {"__annotations__": {"f": hint}, "f": dunlin.field(**how)})


@pytest.mark.parametrize(("old", "stored", "new", "meant"), RIGHT)
def test_a_usual_conversion_is_right_in_reads_and_queries(old, stored, new, meant):
    before, after = with_field(old), with_field(new, was=old)
    with dunlin.Node(data="state") as node:
        node.create(before, "k", f=stored)
    with dunlin.Node(data="state") as node:
        assert (node.get(after, "k").f, node.all(after).scan().where(f=meant).count()) == (meant, 1)
    dunlin.check_classes("fields.json", before)
    dunlin.check_classes("fields.json", after)


@pytest.mark.parametrize(("old", "new"), MISREAD)
def test_a_conversion_that_would_misread_is_refused(old, new):
    with pytest.raises(dunlin.BadType, match="it would misread the values of its earlier type"):
        with_field(new, was=old)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (int, timedelta),
        (int, datetime),
        (timedelta, int),
        (date, timedelta),
        (int | None, timedelta | None),
        (int | None, str | None),
        (tuple[int, ...], tuple[str, ...]),
        (dunlin.Set[int], dunlin.Set[datetime]),
        (dunlin.Map[str, int], dunlin.Map[str, timedelta]),
    ],
)
def test_the_check_tells_types_apart_that_are_stored_alike(old, new):
    dunlin.check_classes("fields.json", with_field(old))
    with pytest.raises(dunlin.BadType, match="Changing.f held the type .*another name"):
        dunlin.check_classes("fields.json", with_field(new))
    dunlin.check_classes("fields.json", with_field(new), accept=True)
    dunlin.check_classes("fields.json", with_field(new))
    with pytest.raises(dunlin.BadType):
        dunlin.check_classes("fields.json", with_field(old))


def test_a_field_that_becomes_optional_must_keep_its_unit():
    dunlin.check_classes("fields.json", with_field(int))
    with pytest.raises(dunlin.BadType, match="was stored as int, which would be misread"):
        dunlin.check_classes("fields.json", with_field(timedelta | None))
    dunlin.check_classes("fields.json", with_field(int | None))


def test_a_file_of_fields_without_units_gets_them():
    Path("fields.json").write_text('{"Changing": {"f": {"Ri": ""}}}')
    dunlin.check_classes("fields.json", with_field(timedelta))
    with pytest.raises(dunlin.BadType, match="held the type duration"):
        dunlin.check_classes("fields.json", with_field(int))


@pytest.mark.parametrize(("old", "new"), [(bool, dunlin.Flag), (int, dunlin.Maximum[int]), (int, dunlin.Minimum[int])])
def test_the_check_does_not_advise_a_conversion_that_would_have_no_effect(old, new):
    dunlin.check_classes("fields.json", with_field(old))
    with pytest.raises(dunlin.BadType, match="give the new field another name"):
        dunlin.check_classes("fields.json", with_field(new))
    with pytest.raises(dunlin.BadType, match="give this field a new name"):
        with_field(new, was=old)


def test_queries_see_a_text_that_was_a_string():
    before, after = with_field(dunlin.Searchable[str]), with_field(dunlin.Searchable[dunlin.Text], was=str)
    with dunlin.Node(data="state") as node:
        node.create_many(before, [{"f": text} for text in ("a crash", "another crash", "a wish", "")])
    with dunlin.Node(data="state") as node:
        issues = node.all(after)
        assert issues.where(f__search="crash").count() == issues.scan().where(f__search="crash").count() == 2
        assert issues.scan().where(f="").count() == issues.scan().where(f="a wish").count() == 1


def test_a_scan_refuses_a_field_that_python_converts(node):
    with pytest.raises(dunlin.BadCall, match="cannot call convert="):
        node.all(with_field(int, was=str, convert=len)).scan().where(f=1)


def test_a_reference_does_not_differ_from_its_uuid_in_silence(node):
    made = node.create(with_field(int), f=1)
    with pytest.raises(TypeError, match="compare it with str"):
        assert dunlin.ref(made) != UUID(dunlin.key(made))
