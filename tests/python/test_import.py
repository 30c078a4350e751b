"""Every export can be imported, and the cells of optional fields are read like those of plain ones."""

import json
import subprocess
from dataclasses import dataclass
from datetime import UTC, datetime

import dunlin
import pytest
from conftest import PROGRAMS

NOON = datetime(2024, 3, 1, 12, tzinfo=UTC)


@dataclass(frozen=True)
class Spot:
    x: float
    floor: int | None


class Parcel(dunlin.Object):
    stock: int | None
    note: str | None
    sent: datetime | None
    sizes: tuple[float, ...]
    spot: Spot
    route: dunlin.List[Spot]
    days: dunlin.Set[datetime]
    marks: dunlin.Map[str, int | None]
    labels: dunlin.Map[str, str]
    story: dunlin.Text


def tool(*words, text="", status=0):
    command = [PROGRAMS / "dunlin", *words, "--type", "Parcel"]
    done = subprocess.run(command, input=text.encode(), capture_output=True, timeout=300, check=False)
    assert done.returncode == status, done.stderr
    return (done.stderr if status else done.stdout).decode()


@pytest.fixture
def empty():
    with dunlin.Node(data="empty", listen="127.0.0.1:0") as node:
        node.open(Parcel, "p")
        yield node


@pytest.mark.parametrize("form", ["csv", "jsonl"])
def test_an_export_of_python_values_comes_back(empty, form):
    values = {"stock": 5, "note": "007", "sent": NOON, "sizes": (-1.0, 2.0**62), "spot": Spot(1.0, 2)}
    with dunlin.Node(data="full", listen="127.0.0.1:0") as full:
        parcel = full.open(Parcel, "p")
        for name, value in values.items():
            setattr(parcel, name, value)
        parcel.route.append(Spot(0.5, None))
        parcel.days.add(NOON)
        parcel.marks.update({"a": 1, "b": None})
        exported = tool("export", full.address, "-", "--format", form)
    tool("import", empty.address, "-", text=exported)
    assert {name: getattr(empty.open(Parcel, "p"), name) for name in values} == values
    assert tool("export", empty.address, "-", "--format", form) == exported


def test_optional_fields_take_the_spelling_of_the_file(empty):
    table = "id;stock;note;sent\np;1.000;null;1709294400\n"
    assert "--epoch" in tool("import", empty.address, "-", "--decimal", "comma", text=table, status=1)
    tool("import", empty.address, "-", "--decimal", "comma", "--epoch", "s", text=table)
    parcel = empty.open(Parcel, "p")
    assert (parcel.stock, parcel.note, parcel.sent) == (1000, "null", NOON)


def test_an_object_may_be_larger_than_an_atomic(empty):
    labels, story = {str(k): "x" * 900_000 for k in range(4)}, "€" * 500_000
    line = json.dumps({"id": "p", "labels": labels, "story": story}, ensure_ascii=False)
    assert json.loads(tool("import", empty.address, "-", text=line))["created"] == 1
    parcel = empty.open(Parcel, "p")
    assert (dict(parcel.labels), str(parcel.story)) == (labels, story)
    assert json.loads(tool("import", empty.address, "-", text=line))["skipped"] == 1
    del parcel.labels["2"]
    assert "has less than this row" in tool("import", empty.address, "-", text=line, status=1)


@pytest.mark.parametrize("form", ["csv", "jsonl"])
def test_an_export_comes_back_after_the_type_of_a_field_has_changed(form):
    class Before(dunlin.Object, name="Parcel"):
        stock: int

    class After(dunlin.Object, name="Parcel", dropped="stock"):
        stock: dunlin.Counter

    with dunlin.Node(data="state") as node:
        node.open(Before, "old").stock = 5
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        node.open(After, "new").stock += 7
        exported = tool("export", node.address, "-", "--format", form)
        tool("import", node.address, "-", text=exported.replace("new", "copy"))
        tool("import", node.address, "-", text="key,stock:C\nnamed,7\n")
        assert node.open(After, "copy").stock == node.open(After, "named").stock == 7
