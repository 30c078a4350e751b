"""A declaration says what a field allows, and every writer keeps to it (docs/guides/schema.md)."""

import enum
import io
import json
import subprocess
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Annotated
from uuid import UUID, uuid4

import dunlin
import pydantic
import pytest
from conftest import PROGRAMS
from dunlin import Key, Ref, field

TOKEN = UUID("0f8fad5b-d9cb-469f-a165-70867728950e")


def tool(*words, text="", status=0):
    done = subprocess.run([PROGRAMS / "dunlin", *words], input=text, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == status, done.stderr
    return done.stdout + done.stderr


def inspect(node, method, target, body=None):
    data, head = b"" if body is None else json.dumps(body).encode(), []
    sent = {"REQUEST_METHOD": method, "QUERY_STRING": f"target={target}", "HTTP_SEC_FETCH_SITE": "same-origin"}
    sent |= {"CONTENT_LENGTH": str(len(data)), "wsgi.input": io.BytesIO(data)}
    [text] = dunlin.WsgiInspector(node, lambda _: "write")(sent, lambda *parts: head.extend(parts))
    return int(head[0][:3]), text.decode()


class Rank(enum.Enum):
    CADET = "cadet"
    MATE = 'first, "mate" = x'


@dataclass(frozen=True)
class Berth:
    width: int = 1

    def __post_init__(self):
        if self.width <= 0:
            raise ValueError("the width must be positive")


class Locker(dunlin.Object):
    code: str = field(secret=True, max_length=9)
    row: int


class Sailor(dunlin.Object):
    id: Key[int]
    born: date
    shift: timedelta | None
    badge: UUID
    rank: Rank = Rank.CADET
    pay: Annotated[Decimal, dunlin.Places(2)] = field(min=0)
    trips: int
    extra: dunlin.Json
    boss: Ref["Sailor"] | None
    berth: Berth
    leave: dunlin.Map[date, dunlin.Set[Rank]]
    password: dunlin.Unique[str | None] = field(secret=True)
    lockers: dunlin.Map[str, Locker]


GOOD = [
    ("born", "1990-05-17", date(1990, 5, 17)),
    ("shift", "PT8H", timedelta(hours=8)),
    ("shift", "-1 day, 23:00:00.5", timedelta(hours=-1, seconds=0.5)),
    ("badge", TOKEN.hex.upper(), TOKEN),
    ("rank", "MATE", Rank.MATE),
    ("pay", "12.50", Decimal("12.5")),
    ("extra", '{"a":[1]}', {"a": [1]}),
    ("boss", "7", 7),
]
BAD = [("born", "1990-05-17T08:00:00Z"), ("shift", "8:30"), ("badge", "12"), ("rank", "cook"), ("pay", "12.505")]
BAD += [("pay", "-1"), ("extra", "{oops"), ("boss", "ada")]


def test_the_tool_and_imports_keep_to_the_class_also_at_a_node_that_lacks_it(pair):
    node, other = pair
    node.create(Sailor, 1)
    for at in pair:
        for name, text, meant in GOOD:
            sailor = node.create(Sailor)
            other.reach(node.receipt().token)
            tool("set", at.address, "Sailor", str(sailor.id), name, "set", text)
            node.reach(other.receipt().token)
            assert getattr(sailor, name) == meant
        for name, text in BAD:
            assert name in tool("set", at.address, "Sailor", "1", name, "set", text, status=1)
            assert name in tool("import", at.address, "-", "--type", "Sailor", text=f"id,{name}\n2,{text}\n", status=1)
        assert "one of" in tool("set", at.address, "Sailor", "1", "leave/2024-01-02", "insert", "cook", status=1)
        tool("set", at.address, "Sailor", "1", "leave/2024-01-02", "insert", "CADET")
        assert "whole number" in tool("import", at.address, "-", "--type", "Sailor", text="id,trips\nada,1\n", status=1)
    assert node.get(Sailor, 1).leave == {date(2024, 1, 2): {Rank.CADET}}
    assert "is a time" in tool("set", node.address, "Sailor", "1", "trips", "set", "2024-01-01T00:00:00Z", status=1)
    rows = "id,born,shift,boss\n3,1990-05-17,28800000000,1.0\n"
    words = "import", node.address, "-", "--type", "Sailor", "--zone", "Europe/Berlin"
    assert "--durations" in tool(*words, text=rows, status=1)
    tool(*words, "--durations", "us", text=rows)
    third = node.get(Sailor, id=3)
    assert (third.born, third.shift, third.boss) == (date(1990, 5, 17), timedelta(hours=8), 1)


def test_a_secret_is_shown_only_to_the_program_and_in_an_export(pair):
    node, other = pair
    ada = node.create(Sailor, 1, password="hunter2", lockers={"a": {"code": "hunter2", "row": 4}})
    other.reach(node.receipt().token)
    shown = [repr(ada), *(tool("get", at.address, "Sailor", "1") for at in pair)]
    shown += [tool("set", node.address, "Sailor", "1", "lockers/a/code", "set", "hunter2 and more", status=1)]
    for target in ["/v1/main/Sailor/1", "/inspector/main/Sailor/1", "/v1/main/Sailor?objects", "/v1/main/Sailor?order=password"]:
        shown.append(inspect(node, "GET", target)[1])
    for values in [{"password": "hunter2"}, {"password": b"hunter2"}, {"lockers": {"a": {"code": "hunter2 and more"}}}]:
        with pytest.raises((dunlin.Error, TypeError)) as refused:
            node.create(Sailor, **values)
        shown.append(str(refused.value))
    assert [one for one in shown if "hunter2" in one or "secret" not in one] == []
    assert node.get(Sailor, password="hunter2").lockers["a"].code == "hunter2"
    assert tool("export", node.address, "-").count("hunter2") == 2


def test_a_validator_of_the_program(pair):
    node, _ = pair
    ada = node.create(Sailor, 1)
    status, text = inspect(node, "PATCH", "/v1/main/Sailor/1", {"op": "set", "path": "/berth", "value": {"width": 0}})
    assert (status, "must be positive" in text, ada.berth) == (422, True, Berth(1))
    tool("set", node.address, "Sailor", "1", "berth", "set", '{"width":0}')
    for read in (lambda: ada.berth, lambda: dunlin.plain(ada, secrets=True)):
        with pytest.raises(ValueError, match=r"Sailor\.berth of the key '1'.*must be positive"):
            read()
    with pytest.raises(dunlin.BadType) as found:
        dunlin.check_classes("a", Sailor)
    assert found.value.objects == {"Sailor.berth": ["1"]}


def test_limits_of_annotations_hold_unless_the_class_declines(node):
    class Strict(dunlin.Object):
        count: Annotated[int, pydantic.Field(gt=0, le=9)]
        name: dunlin.Indexed[Annotated[str, pydantic.Field(max_length=2)] | None]
        share: float = field(min=0, max=1)

    class Lax(dunlin.Object, validate=False):
        count: Annotated[int, pydantic.Field(gt=0)]

    assert node.create(Lax, count=-1).count == -1
    one = node.create(Strict, count=9, name="äö", share=-0.0)
    for name, value in [("count", 0), ("count", 10), ("name", "abc"), ("share", float("nan"))]:
        with pytest.raises(dunlin.BadValue, match=f"Strict.{name} = "):
            setattr(one, name, value)
    with node.atomic():
        with pytest.raises(dunlin.BadValue, match="needs a value"):
            node.create(Strict, name="x")
        with pytest.raises(dunlin.BadValue):
            node.update(one, name="x", count=0)
    assert (one, node.all(Strict).count()) == ({"count": 9, "name": "äö", "share": 0}, 1)


@pytest.mark.parametrize(
    ("hint", "rules"),
    [(dunlin.Counter, {"max": 5}), (dunlin.Set[str], {"max_length": 5}), (dunlin.Text, {"max_length": 5}),
     (int, {"min": 1, "default": 0}), (str, {"min": "a"}), (dunlin.Counter, {"required": True})],
)
def test_rules_that_cannot_hold_are_refused(hint, rules):
    with pytest.raises(dunlin.BadType, match="the field 'x'"):
        type("Unsound", (dunlin.Object,), {"__annotations__": {"x": hint}, "x": field(**rules)})


@pytest.mark.parametrize("key", [7, TOKEN])
@pytest.mark.parametrize("is_sharded", [False, True])
def test_keys_have_their_type(node, key, is_sharded):
    class Skipper(dunlin.Object, sharded=node.sharded("s", shards=2) if is_sharded else None):
        id: Key[type(key)]
        name: str

    class Dinghy(dunlin.Object):
        owner: Ref[Skipper]

    ada, boat = node.create(Skipper, id=key, name="Ada"), node.create(Dinghy, owner=key)
    assert boat.owner == ada.id == key == node.get(Skipper, key).id == node.get(boat.owner).id
    assert node.load([boat.owner])[boat.owner] == node.load(Skipper, [key])[key] == {"id": key, "name": "Ada"}
    assert boat.owner in {key}
    assert node.all(Dinghy).where(owner=key).count() == 1
    assert type(node.create(Skipper).id) is type(key)
    shown = key if key == 7 else str(key)
    assert pydantic.TypeAdapter(Skipper).dump_python(ada, mode="json") == {"id": shown, "name": "Ada"}
    assert pydantic.TypeAdapter(Dinghy).dump_python(boat, mode="json") == {"owner": shown}
    with pytest.raises(dunlin.BadValue, match="the key of Skipper"):
        node.create(Skipper, "ada")
    with pytest.raises(dunlin.BadValue, match="'ada' is not a key of Skipper"):
        boat.owner = "ada"
    assert node.create(Dinghy, owner="07" if key == 7 else key.hex).owner == key


@pytest.mark.parametrize("is_sharded", [False, True])
def test_a_change_is_checked_against_the_data_and_filled_in(is_sharded):
    def place(node):
        return {"name": "Cargo", "sharded": node.sharded("s", shards=2) if is_sharded else None}

    with dunlin.Node(data="d") as node:

        class Before(dunlin.Object, **place(node)):
            weight: str
            kind: dunlin.Indexed[str]
            note: str

        for k in range(300):
            node.create(Before, str(k), weight="heavy" if k < 2 else str(k), kind="cook" if k == 5 else "cadet")
        node.update(node.get(Before, "9"), note="x")
        tool("backup", "d", "backup")
    dunlin.check_classes("backup", Before)
    dunlin.check_classes("fields.json", Before)
    node, calls = dunlin.Node(data="d"), iter(range(10**6))

    def factory():
        if next(calls) == 200:
            raise KeyboardInterrupt
        return uuid4()

    class After(dunlin.Object, **place(node)):
        weight: int = field(was=str, max=296)
        kind: dunlin.Indexed[Rank] = Rank.CADET
        code: UUID = field(default_factory=factory)

    for data in ("d", "backup"):
        with pytest.raises(dunlin.BadType, match=r"'After\.weight': 2 values are lost") as found:
            dunlin.check_classes(data, After)
        counts = {name: len(keys) for name, keys in found.value.objects.items()}
        assert counts == {"After.weight": 5, "After.kind": 1, "After.note": 1, "After.code": 300}
    After = type("After", (After,), {}, dropped="note", **place(node))
    dunlin.check_classes("fields.json", After)
    with node:
        node.update(node.get(After, "99"), code=TOKEN)
        with pytest.raises(KeyboardInterrupt):
            node.backfill(After, "code")
        assert 0 < node.backfill(After, "code") < 200
        assert node.backfill(After, "code") == 0
        codes = {one.code for one in node.all(After).objects()}
        assert (len(codes), TOKEN in codes, UUID(int=0) in codes) == (300, True, False)
        by_kind = node.all(After).order_by("kind", descending=True).limit(1)
        assert by_kind.after(by_kind.rows()[0]).rows()[0].value == Rank.CADET


def test_a_backfill_fills_a_field_of_a_unique_pair_whose_other_field_has_changed():
    class Before(dunlin.Object, name="issue", erase_wins=True):
        project: str

    class After(dunlin.Object, name="issue", erase_wins=True):
        project: str
        code: str = field(unique_with="project", default_factory=lambda: uuid4().hex)

    with dunlin.Node(data="d") as node:
        node.create_many(Before, [{"key": key, "project": "web"} for key in "abc"])
    with dunlin.Node(data="d") as node:
        node.update(node.get(After, "a"), project="app")
        node.update(node.get(After, "b"), code="chosen")
        assert [node.backfill(After, "code") for _ in range(2)] == [2, 0]
        assert [len(node.get(After, key).code) for key in "abc"] == [32, len("chosen"), 32]
        assert dunlin.key(node.get(After, project="app", code=node.get(After, "a").code)) == "a"


def test_every_kind_of_field_is_written_alike_at_a_holder(node):
    def vessels(**options):
        class Vessel(dunlin.Object, **options):
            count: dunlin.Counter
            is_new: dunlin.Flag
            best: dunlin.Maximum[float]
            log: dunlin.Text
            tags: dunlin.Set[bytes]
            crew: dunlin.List[Locker]
            stops: dunlin.List[int | None]
            load: dunlin.Map[Berth, dunlin.Map[float, dunlin.Counter]]
            names: dunlin.Map[str, str | None]
            until: dunlin.Expiry

            @dunlin.method
            def sail(self) -> None:
                self.count += 1

        return Vessel

    first = {"count": 5, "is_new": True, "best": 1.5, "log": "a 🐦", "tags": {b"\xff", b""}, "stops": [1, None]}
    first |= {"crew": [{"row": 1}, {}], "load": {Berth(2): {0.1: 2, 1e300: 0}}, "until": datetime(2100, 1, 1, tzinfo=UTC)}
    first |= {"names": {"": None, "$bytes:AA": "x", "a/b": "\udcff", "\udcff": ""}}
    second = {"count": 5, "is_new": False, "best": 0.5, "log": "", "tags": [b"x"], "crew": [], "load": {}, "until": None}

    def states(cls):
        yield dunlin.plain(one := node.create(cls, **first), secrets=True)
        yield dunlin.plain(one := node.update(one, **second), secrets=True)
        one.sail()
        yield one.count

    assert list(states(vessels(sharded=node.sharded("s", shards=2)))) == list(states(vessels()))


def test_an_import_cannot_call_the_factory_of_a_unique_field(pair):
    class Ticketed(dunlin.Object):
        name: str
        token: dunlin.Unique[UUID] = field(default_factory=uuid4)

    node, _ = pair
    node.declare(Ticketed)
    words = "import", node.address, "-", "--type", "Ticketed"
    assert "factory" in tool(*words, text="id,name\n1,a\n2,b\n", status=1)
    assert "is also in line 2" in tool(*words, text=f"id,token\n1,{TOKEN}\n2,{TOKEN.hex}\n", status=1)
    assert node.all(Ticketed).count() == 0


def test_a_check_does_not_pass_for_missing_or_hidden_data():
    class Unsharded(dunlin.Object, name="Buoy"):
        name: str

    with dunlin.Node(data="d") as node:
        node.create(Unsharded, name="a")

    class Moved(dunlin.Object, name="Buoy", sharded=dunlin.Node().sharded("s")):
        name: str

    with pytest.raises(dunlin.BadType, match="objects in 'main' would be hidden"):
        dunlin.check_classes("d", Moved)
    with pytest.raises(dunlin.Error, match="no folder or backup"):
        dunlin.check_classes("other/", Moved)


def test_a_field_that_becomes_secret_is_hidden_without_a_write_of_its_class():
    class Open(dunlin.Object, name="Locker"):
        code: str

    class Closed(dunlin.Object, name="Locker"):
        code: str = field(secret=True)

    with dunlin.Node(data="d") as node:
        node.create(Open, "a", code="1234")
    with dunlin.Node(data="d") as node:
        assert pydantic.TypeAdapter(Closed).dump_python(node.get(Closed, "a")) == {}
    with dunlin.Node(data="d"):
        assert "(secret)" in tool("get", "d", "Locker", "a")


def test_an_older_holder_replaces_a_counter_or_a_text_that_was_a_value():
    old, new = dunlin.Node(data="d"), dunlin.Node(data="d")

    class Values(dunlin.Object, name="Log", sharded=old.sharded("s", shards=8, copies=1)):
        count: int
        body: str

    class Merging(dunlin.Object, name="Log", sharded=new.sharded("s", shards=8, copies=1)):
        count: dunlin.Counter = field(was=int)
        body: dunlin.Text = field(was=str)

    with old:
        made = {key: old.create(Values, key, count=5, body="a") for key in "abcdefgh"}
        with new:
            for key, one in made.items():
                assert new.update(new.get(Merging, key), count=0, body="b") == {"count": 0, "body": "b"}
                old.update(one, body="c")
                assert new.get(Merging, key).body == "c"


@pytest.mark.parametrize(("name", "value"), [("mail", "a@b"), ("nick", "Ada"), ("boss", "nobody")])
def test_a_holder_that_lacks_a_rule_of_its_caller_refuses_to_set_the_field(name, value):
    old, new = dunlin.Node(data="d"), dunlin.Node(data="d")

    class Boss(dunlin.Object, erase_wins=True):
        name: str

    class Loose(dunlin.Object, name="Clerk", sharded=old.sharded("s", shards=8, copies=1)):
        mail: str | None
        nick: dunlin.Unique[str | None]
        boss: Ref[Boss] | None
        age: int

    class Strict(dunlin.Object, name="Clerk", sharded=new.sharded("s", shards=8, copies=1)):
        mail: dunlin.Unique[str | None]
        nick: dunlin.Unique[str | None] = field(ignore_case=True)
        boss: Ref[Boss] | None = field(cascade=True)
        age: int

    with old:
        old.create(Loose, "first", age=1)
        with new:
            refusals, made = [], []
            for key in "abcdefghijklmnop":
                clerk = new.create(Strict, key, age=2)
                try:
                    made.append(new.update(clerk, age=3, **{name: value}))
                except (dunlin.BadCall, dunlin.Taken, dunlin.NotFound) as refusal:
                    refusals.append(str(refusal))
                    assert new.get(Strict, key).age == 2
            assert len(made) <= (name != "boss")
            assert any(f"Clerk.{name} is unique or has a rule" in one for one in refusals)
