"""A changed class is right, or is refused at the start. drawn/versions.py has the rollouts of single fields."""

import dataclasses
import enum
import itertools
import json
import threading
from pathlib import Path
from typing import Annotated

import dunlin
import pydantic
import pytest
from conftest import eventually, free_port, run_script
from drawn.cluster import tool
from dunlin import field

START = """
import datetime, logging
logging.disable()
node = dunlin.Node(data="state")
shards = node.sharded("plans", shards=2) if {uses_shards} else None
{classes}
try:
    node.start()
except dunlin.BadType as refusal:
    print("refused:", refusal)
else:
    {then}
"""
PLAN = "class Plan(dunlin.Object{}):\n    title: str\n    seats: int\n    {}"


def release(fields, then="print('started')", keywords="", classes=PLAN):
    return run_script(START.format(classes=classes.format(keywords, fields), then=then, uses_shards="shards" in keywords))


def first_release(keywords=""):
    release("price: int", "node.create(Plan, 'k', price=1200)", keywords)


@pytest.mark.parametrize("keywords", ["", ", sharded=shards", ", transactional=True"])
@pytest.mark.parametrize(
    ("fields", "advice"),
    [
        ("cents: int", 'dunlin.field(stored_as="price")'),
        ("price: float", "dunlin.field(was=int)"),
        ("price: datetime.timedelta", "give the new one another name"),
    ],
)
def test_a_program_that_would_misread_does_not_start_and_leaves_no_trace(fields, advice, keywords):
    first_release(keywords)
    schema = json.loads(tool("schema", "state"))
    said = release(fields, keywords=keywords)
    assert said.startswith("refused: Plan.price ") and advice in said
    assert json.loads(tool("schema", "state")) | {"dunlin": schema["dunlin"]} == schema
    assert release(fields, keywords=keywords) == said
    with pytest.raises(dunlin.BadType, match="Plan.price "):
        names = {"dunlin": dunlin, "datetime": __import__("datetime")}
        exec(PLAN.format("", fields), names)  # noqa: S102
        dunlin.check_classes("state", names["Plan"])


def test_a_field_may_go_in_one_release_and_another_come_in_the_next():
    first_release()
    assert release("", "print(node.all(Plan).count())") == "1"
    assert release("cents: int").startswith("refused: Plan.price is gone")  # a script that only reads is no release
    release("", "node.create(Plan, title='Next')")
    assert release("cents: int") == "started"
    assert release("price: int", "print(node.get(Plan, 'k').price)") == "1200"
    assert "Plan.price is gone" in release("weight: int")
    assert release("weight: int", keywords=", dropped=['price', 'cents']") == release("weight: int") == "started"


def test_a_space_that_has_missed_a_release_accepts_the_next():
    release("price: int", "[node.space(name).create(Plan, 'k', price=1) for name in 'ab']")
    release("", "node.space('a').get(Plan, 'k').seats = 2")
    assert release("cents: int", "print(node.space('b').get(Plan, 'k').cents)") == "0"


def test_a_field_does_not_become_the_key():
    first_release()
    assert release("price: dunlin.Key[str]").startswith("refused: Plan.price was stored as a field")
    assert release("price: dunlin.Key[str]", keywords=", dropped='price'") == release("price: dunlin.Key[str]") == "started"


def test_a_renamed_class_does_not_start():
    first_release()
    renamed = PLAN.replace("Plan", "Tariff")
    assert 'class Tariff(dunlin.Object, name="Plan")' in release("price: int", classes=renamed)
    assert release("price: int", keywords=", name='Plan'", classes=renamed) == "started"
    assert release("price: int", keywords=", dropped='Plan'", classes=renamed) == "started"


@pytest.mark.parametrize(("before", "after", "old"), [("", ", sharded=shards", "main"), (", sharded=shards", "", "plans")])
def test_a_class_that_has_moved_does_not_start(before, after, old):
    first_release(before)
    assert f'dropped=["{old}"]' in release("price: int", keywords=after)
    assert release("price: int", keywords=f"{after}, dropped='{old}'") == "started"


def test_a_new_node_with_a_wrong_class_is_not_ready():
    class Plan(dunlin.Object):
        price: int

    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        node.create(Plan, "k", price=1200)
        said = run_script(f"""
            import logging, time
            logging.disable()
            class Plan(dunlin.Object):
                cents: int
            node = dunlin.Node(data="b", join="{node.address}")
            try:
                node.get(Plan, "k")
            except dunlin.BadType as refusal:
                print(refusal)
            """)
    assert said.startswith("Plan.price is gone")
    assert "cents" not in tool("schema", "a")


def versions(old, new, **options):
    """Each is a dict of annotations and declarations."""
    def make(fields):
        annotations = {name: one[0] if isinstance(one, tuple) else one for name, one in fields.items()}
        given = {name: one[1] for name, one in fields.items() if isinstance(one, tuple)}
        return type("Item", (dunlin.Object,), {"__annotations__": annotations, **given}, **options)

    return make(old), make(new)


def test_was_can_be_deleted_only_after_a_backfill():
    old, new = versions({"price": str}, {"price": (int, field(was=str))})
    _, finished = versions({}, {"price": dunlin.Indexed[int]})
    with dunlin.Node(data="d") as node:
        node.create_many(old, [{"key": str(n), "price": "five" if n == 5 else str(n)} for n in range(250)])
    with dunlin.Node(data="d") as node:
        with pytest.raises(dunlin.BadType, match="Item.price of the key '5' has a value of another type"):
            node.get(new, "5").price  # noqa: B018
        with pytest.raises(dunlin.BadType, match="cannot be converted, as under the key '5'"):
            node.backfill(new, "price")
    with dunlin.Node(data="d") as node, pytest.raises(dunlin.BadType, match="no backfill has converted"):
        node.get(finished, "1")
    with dunlin.Node(data="d") as node:
        node.get(new, "5").price = 5
        assert node.backfill(new, "price") == 1
    with dunlin.Node(data="d") as node:
        assert [row.value for row in node.all(finished).order_by("price").rows()] == list(range(250))


def test_a_backfill_waits_for_the_last_old_member(pair):
    a, b = pair
    old, new = versions({"price": str}, {"price": (int, field(was=str))})
    a.create(old, "k", price="5")
    b.reach(a.receipt().token)

    def is_refused():
        try:
            b.backfill(new, "price")
        except dunlin.BadCall as refusal:
            return "still has the earlier type of Item.price" in str(refusal)
        return False

    eventually(is_refused)


def test_two_backfills_at_once_make_each_value_once(pair):
    numbers = itertools.count()
    fields = {"count": (dunlin.Counter, field(was=int)), "code": (int, field(default_factory=lambda: next(numbers)))}
    old, new = versions({"count": int}, fields)
    pair[0].stop()
    pair[1].stop()
    address = f"127.0.0.1:{free_port()}"
    with dunlin.Node(data="c", listen=address) as node:
        node.create_many(old, [{"count": 7}] * 300)
    with dunlin.Node(data="c", listen=address) as a, dunlin.Node(data="d", join=address) as b:
        b.reach(a.receipt().token)
        threads = [threading.Thread(target=node.backfill, args=(new, name)) for node in (a, b) for name in fields]
        for one in threads:
            one.start()
        for one in threads:
            one.join()
        a.reach(b.receipt().token)
        objects = list(a.all(new).objects())
        assert sorted(one.code for one in objects) == list(range(300))
        assert {int(one.count) for one in objects} == {7}


def test_a_backfill_loses_against_an_earlier_concurrent_assignment():
    old, new = versions({"name": str}, {"name": str, "code": (str, field(default_factory=lambda: "made"))})
    address = f"127.0.0.1:{free_port()}"
    with dunlin.Node(data="a", listen=address) as a, dunlin.Node(data="b", join=address) as b:
        a.create(old, "k", name="first")
        b.reach(a.receipt().token)
    with dunlin.Node(data="b", join=address, sync_deadline=0) as b:
        b.get(new, "k").code = "chosen"
    with dunlin.Node(data="a", listen=address, sync_deadline=0) as a:
        with pytest.raises(dunlin.BadType, match="has no value yet; assign it, or call backfill"):
            dunlin.plain(a.get(new, "k"))
        assert a.backfill(new, "code") == 1
        with dunlin.Node(data="b", join=address) as b:
            eventually(lambda: a.get(new, "k").code == b.get(new, "k").code == "chosen")


@pytest.mark.parametrize("hint", [str, dunlin.Indexed[str], dunlin.Unique[str]])
def test_an_empty_token_finds_no_object_that_has_none_yet(hint):
    old, new = versions({"name": str}, {"name": str, "token": (hint, field(default_factory=lambda: "made"))}, erase_wins=True)
    with dunlin.Node(data="d") as node:
        node.create(old, "k", name="first")
    with dunlin.Node(data="d") as node:
        everything = node.all(new).scan()
        assert everything.where(token="").count() == 0
        assert [dunlin.key(one) for one in everything.order_by("token").page()] == ["k"]
        assert node.backfill(new, "token") == everything.where(token="made").count() == 1
        node.create(new, "other", token="")
        assert everything.where(token="").count() == 1


def test_a_program_cannot_set_a_field_that_is_unique_only_elsewhere(pair):
    a, b = pair
    old, new = versions({"email": str | None, "name": str}, {"email": dunlin.Unique[str | None], "name": str}, erase_wins=True)
    b.create(new, "k", email="a@example.org")
    a.reach(b.receipt().token)
    eventually(lambda: "dunlin.program" in tool("schema", a.address))
    with pytest.raises(dunlin.BadType, match="Item.email is unique in the program of the member"):
        a.create(old, email="a@example.org")
    assert a.create(old, email=None, name="Ada").name == "Ada"


def test_a_refused_element_leaves_its_collection_as_it_was(pair):
    a, b = pair
    old_size, new_size = enum.StrEnum("Size", "S M"), enum.StrEnum("Size", "S M L")
    old, new = versions(*({"sizes": dunlin.Set[one], "stock": dunlin.Map[one, int]} for one in (old_size, new_size)))
    a.create(old, "k")
    b.reach(a.receipt().token)
    item = b.get(new, "k")
    with pytest.raises(dunlin.BadValue, match="the program of the member"):
        item.sizes.update(["s", "l"])
    with pytest.raises(dunlin.BadValue, match="the program of the member"):
        item.stock.update({"s": 1, "l": 2})
    assert item == {"sizes": set(), "stock": {}}


def test_a_secret_ends_only_when_its_member_restarts_without_it():
    secret, shown = versions({"token": (str, field(secret=True))}, {"token": str})
    address = f"127.0.0.1:{free_port()}"
    with dunlin.Node(data="a", listen=address) as a:
        with dunlin.Node(data="b", join=address) as b:
            b.create(secret, "k", token="hidden")
            a.reach(b.receipt().token)
        a.create(shown, token="other")
        assert "hidden" not in tool("get", address, "Item", "k")
        with dunlin.Node(data="b", join=address) as b:
            b.create(shown, token="other")
            eventually(lambda: a.create(shown) and "hidden" in tool("get", address, "Item", "k"))


def test_copies_hide_the_secret_of_another_program():
    secret, shown = versions({"token": (str, field(secret=True))}, {"token": str, "name": str})
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        a.create(secret, "k", token="hidden")
        b.reach(a.receipt().token)
        item = b.get(shown, "k")
        eventually(lambda: dunlin.plain(item) == {"token": "(secret)", "name": ""})
        assert "hidden" not in repr([item, dict(item), dunlin.plain(b.all(shown).page()[0])])
        assert dunlin.plain(item, secrets=False) == {"name": ""}
        assert item.token == dunlin.plain(item, secrets=True)["token"] == "hidden"
    with dunlin.Node(data=":memory:") as other:
        assert dunlin.plain(other.create(shown, token="open"))["token"] == "open"


def test_an_old_program_keeps_the_members_of_elements(pair):
    @dataclasses.dataclass(frozen=True)
    class Photo:
        width: int

    @dataclasses.dataclass(frozen=True)
    class Captioned:
        width: int
        caption: str = ""

    a, b = pair
    old, new = versions(*({"row": tuple[one, ...], "queue": dunlin.List[one], "named": dunlin.Map[str, one]} for one in (Photo, Captioned)))
    photos = Captioned(1, "one"), Captioned(2, "two"), Captioned(3, "three")
    b.create(new, "k", row=photos, queue=photos, named={"a": photos[0]})
    a.reach(b.receipt().token)
    item = a.get(old, "k")
    item.row = (Photo(9), *item.row[1:])
    item.row = item.row[::-1][:2] + item.row[:1]
    item.queue[0], item.queue[1] = item.queue[1], item.queue[0]
    item.queue[2] = item.named["a"] = Photo(9)
    b.reach(a.receipt().token)
    assert b.get(new, "k") == {
        "row": (photos[2], photos[1], Captioned(9, "one")),
        "queue": [photos[1], photos[0], Captioned(9, "three")],
        "named": {"a": Captioned(9, "one")},
    }


def test_declarations_are_obeyed(node):
    class Hidden:
        is_private: bool = True

    class Person(dunlin.Object):
        age: int = field(min=0)
        count: Annotated[int, pydantic.Field(ge=0, description="any")]

    class Pupil(Hidden, Person):
        age: int = 6
        role: enum.Enum("Role", "ADMIN GUEST")

    role = next(iter(Pupil._forms["role"].codec.of))
    pupil = node.create(Pupil, role=role)
    assert (pupil.age, pupil.is_private) == (6, True)
    for wrong in {"role": role, "age": -1}, {"role": role, "count": -1}, {}:
        with pytest.raises(dunlin.BadValue):
            node.create(Pupil, **wrong)
    with pytest.raises(AttributeError, match="has no field 'aeg'"):
        pupil.aeg = 7


def test_the_file_of_fields_of_the_last_release_still_counts():
    Path("fields.json").write_text(json.dumps({"Item": {"price": {"Ri": "number"}}}))
    old, renamed = versions({"price": int}, {"cents": int})
    with pytest.raises(dunlin.BadType, match="Item.price is gone"):
        dunlin.check_classes("fields.json", renamed)
    dunlin.check_classes("fields.json", old)
    assert json.loads(Path("fields.json").read_text()) == {"Item": {"price": {"Ri": ["int"]}}}


def in_turn(*steps):
    """Each step is a function of a node, which restarts between them."""
    for step in steps:
        with dunlin.Node(data="d") as node:
            step(node)


def refused(call, text, kind=dunlin.BadType):
    def step(node):
        with pytest.raises(kind, match=text):
            call(node)

    return step


def test_dropped_does_not_end_the_check_of_its_name():
    first, third = versions({"n": str}, {"n": float})
    second, _ = versions({"n": int}, {}, dropped="n")
    in_turn(lambda node: node.create(first, "k", n="a"), lambda node: node.create(second, n=1), refused(lambda node: node.get(third, "k"), "was=int"))


def test_a_finished_counter_has_no_way_back():
    old, new = versions({"n": int}, {"n": (dunlin.Counter, field(was=int))})
    in_turn(
        lambda node: node.create(old, "k", n=5),
        lambda node: node.backfill(new, "n"),
        refused(lambda node: node.get(old, "k"), "a backfill has finished that change"),
    )


def test_a_backfill_does_not_finish_a_change_in_elements():
    old, new = versions({"n": int}, {"n": (dunlin.Counter, field(was=int))})
    order = type("Order", (dunlin.Object,), {"__annotations__": {"lines": dunlin.List[old]}})
    in_turn(lambda node: node.create(order, lines=[{"n": 7}]), refused(lambda node: node.backfill(new, "n"), "elements", dunlin.BadCall))


def test_a_revert_converts_an_earlier_value_or_is_refused():
    old, new = versions({"n": str}, {"n": (int, field(was=str, convert=len))})
    finished, _ = versions({"n": int}, {})
    in_turn(lambda node: node.create(old, "k", n="four"))
    tool("backup", "d", "saved")
    with dunlin.Node(data="d", listen="127.0.0.1:0") as node:
        node.get(new, "k").n = 7
        tool("revert", node.address, "saved", "Item", "k", "--yes")
        assert (node.get(new, "k").n, node.backfill(new, "n")) == (4, 1)
    with dunlin.Node(data="d", listen="127.0.0.1:0") as node:
        node.get(finished, "k").n = 7
        with pytest.raises(AssertionError, match="does not convert any more"):
            tool("revert", node.address, "saved", "Item", "k", "--yes")
        assert node.get(finished, "k").n == 7


@pytest.mark.parametrize(
    ("strict", "lax", "value"),
    [
        ((int, field(max=100)), (float, field(was=int)), 5000.0),
        (dunlin.Unique[str], str | None, "a"),
        (dunlin.Unique[str | None], str, "a"),
        ((int | None, field(max=100)), int, 5000),
    ],
)
def test_a_rule_holds_across_a_change_of_type(pair, strict, lax, value):
    classes = versions({"f": strict}, {"f": lax}, erase_wins=True)
    for node, cls in zip(pair, classes, strict=True):
        node.declare(cls)

    def is_refused():
        try:
            pair[1].create(classes[1], f=value)
        except (dunlin.BadType, dunlin.BadValue) as refusal:
            return "the program of the member" in str(refusal)
        return False

    eventually(is_refused, 20)


def test_a_model_that_omits_a_member_does_not_get_it_back(node):
    class Coupon(pydantic.BaseModel, frozen=True):
        code: str | None = None

        @pydantic.model_serializer(mode="wrap")
        def without_none(self, serialize):
            return {name: value for name, value in serialize(self).items() if value is not None}

    cls, _ = versions({"coupon": Coupon}, {})
    item = node.create(cls, coupon=Coupon(code="X"))
    item.coupon = Coupon()
    assert item.coupon == Coupon()


@pytest.mark.parametrize("member", [("role", enum.Enum("Role", "ADMIN GUEST")), ("code", int, dataclasses.field(default_factory=itertools.count().__next__))])
def test_a_new_member_is_not_invented(member):
    before, after = (dataclasses.make_dataclass("Seat", [("row", int), *more], frozen=True) for more in ([], [member]))
    old, new = versions({"seat": before}, {"seat": after})
    in_turn(lambda node: node.create(old, "k", seat=before(1)), refused(lambda node: node.get(new, "k").seat, "has no stored value"))
