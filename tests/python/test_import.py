"""Every export can be imported, and the cells of optional fields are read like those of plain ones."""

import contextlib
import json
import os
import pty
import subprocess
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal
from pathlib import Path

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
    fee: Decimal
    pin: float = dunlin.field(secret=True)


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


@pytest.mark.parametrize(
    ("encoding", "text"),
    [("UTF-16", "Zoë 😀"), ("UTF-16BE", "Zoë"), ("CP1252", "Zoë €"), ("SHIFT_JIS", "表"), ("CP1255", "שלום")],
)
def test_another_encoding_is_read_only_if_it_is_named(empty, encoding, text):
    note = "x" + text * 40_000  # so pieces of the input end inside characters
    Path("rows").write_bytes(f"id,note\nq,{note}".encode(encoding))
    assert "--encoding" in tool("import", empty.address, "rows", status=1)
    tool("import", empty.address, "rows", "--encoding", encoding)
    assert empty.open(Parcel, "q").note == note


def test_bytes_that_do_not_fit_the_encoding_are_named(empty):
    for end in b"\xe9,\n", b"\xe9":
        Path("rows").write_bytes(b"id,note\nq,a\nr,Ren" + end)
        assert "line 3: the byte 0xe9 is not UTF-8" in tool("import", empty.address, "rows", status=1)
    assert "'Klingon'" in tool("import", empty.address, "rows", "--encoding", "Klingon", status=2)
    assert '"created":1' in tool("import", empty.address, "-", text="id,note\nq,a")


def test_a_header_may_have_any_signs(empty):
    options = ["--key", "No.", "--as", "a=b (kg)=stock"]
    tool("import", empty.address, "-", *options, text="No.,a=b (kg)\nq,5\n")
    assert empty.open(Parcel, "q").stock == 5


def test_numbers_of_json_may_be_in_quotes(empty):
    tool("import", empty.address, "-", text='{"id":"q","fee":"1.125","stock":"5","sizes":["0.5",2]}')
    parcel = empty.open(Parcel, "q")
    assert (parcel.fee, parcel.stock, parcel.sizes) == (Decimal("1.125"), 5, (0.5, 2.0))


def test_an_error_about_the_decimal_sign_shows_no_secret(empty):
    refusal = tool("import", empty.address, "-", text='{"id":1,"pin":"4.75"} {"id":2,"pin":"3,25"}', status=1)
    assert "decimal sign" in refusal
    assert "4.75" not in refusal
    assert "3,25" not in refusal


def test_a_list_needs_only_the_memory_for_one_of_its_objects(empty):
    def check(rows):
        Path("rows").write_text(json.dumps(rows))
        command = [PROGRAMS / "dunlin", "import", empty.address, "rows", "--type=Parcel", "--ignore=x", "--dry-run"]
        limited = ["sh", "-c", 'ulimit -d 100000 && exec "$@"', "sh", *command]
        return subprocess.run(limited, capture_output=True, text=True, timeout=300, check=False)

    if check([]).returncode:
        pytest.skip("a sanitizer needs more memory")
    assert '"created":500' in check([{"id": k, "x": [0] * 10_000} for k in range(500)]).stdout
    refusal = check([{"id": 1, "x": [0] * 5_000_000}]).stderr
    assert "the memory has run out" in refusal
    assert "Nothing was changed" in refusal


def at_a_terminal(*words):
    reader, terminal = pty.openpty()
    with subprocess.Popen([PROGRAMS / "dunlin", *words], stdout=terminal, stderr=subprocess.DEVNULL):
        os.close(terminal)
        shown = b""
        with contextlib.suppress(OSError):  # Linux reports the end so
            while piece := os.read(reader, 4096):
                shown += piece
    os.close(reader)
    return shown.decode()


def test_a_terminal_shows_control_characters_and_does_not_obey_them(empty):
    note = "é\x1b[2J\x9b2J\x7f\rz"
    empty.open(Parcel, "p").note = empty.open(Parcel, "p").labels["a"] = note
    empty.open(Parcel, note).stock = 1
    export = ["export", empty.address, "-", "--type", "Parcel"]
    for words in export, [*export, "--format", "csv"], ["ls", empty.address, "Parcel", "--json"]:
        shown = at_a_terminal(*words)
        assert "é\\u001b[2J\\u009b2J\\u007f" in shown
        assert not set(shown.replace("\r\r\n", "").replace("\r\n", "")) & set("\x1b\x9b\x7f\r")
    shown = at_a_terminal("get", empty.address, "Parcel", "p")
    assert "\x9b" not in shown
    assert json.loads(shown)["note"] == note
    assert note in tool("export", empty.address, "-", "--format", "csv")


def test_verify_prints_json_at_a_terminal_only_on_request(empty):
    assert at_a_terminal("verify", empty.address) == ""
    assert "result" in json.loads(at_a_terminal("verify", empty.address, "--json"))
