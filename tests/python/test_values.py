"""Copies are copies, values read back equal, declarations count, and serialisers take fields."""

import contextlib
import copy
import dataclasses
import enum
import importlib
import json
import math
import pickle
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal
from fractions import Fraction
from typing import Any

import dunlin
import pandas as pd
import pydantic
import pytest
import yaml
from conftest import eventually
from dunlin import Counter, List, Map, Set
from fastapi.encoders import jsonable_encoder

pytestmark = pytest.mark.filterwarnings("error::UserWarning")


class Item(dunlin.Object):
    count: Counter
    name: str
    least: dunlin.Minimum[int]
    tags: Set[str]
    notes: List[dunlin.Text]
    sizes: Map[str, List[int]]
    expires: dunlin.Expiry


class Shop(dunlin.Object):
    cart: Map[str, Item]
    rows: List[Item]
    likes: Map[str, Counter]
    groups: Map[str, Set[int]]
    online: Map[str, dunlin.Expiry]
    flags: Map[str, dunlin.Flag]
    names: Map[str, str]
    prices: Map[str, float]
    tags: Set[str]
    words: List[str]
    body: dunlin.Text
    visits: Counter
    price: float
    size: int


@pytest.fixture
def shop(node):
    return node.open(Shop, "one")


def declared(*bases, **fields):
    return type(dunlin.Object)("Declared", (*bases, dunlin.Object), {"__annotations__": fields})


def fill(item):
    item.count += 10
    item.name = "nails"
    item.tags.add("go")
    item.notes.new().insert(0, "sharp")
    item.sizes["mm"].extend([3, 1])
    return dunlin.plain(item)


# ---- copies


@pytest.mark.parametrize("duplicate", [copy.copy, copy.deepcopy, lambda value: pickle.loads(pickle.dumps(value))])
def test_a_copy_is_a_built_in_collection(shop, duplicate):
    shop.words.append("a")
    shop.tags.add("a")
    shop.groups["a"].add(1)
    for field, wanted in (shop.words, ["a"]), (shop.tags, {"a"}), (shop.groups, {"a": {1}}):
        made = duplicate(field)
        assert (type(made), made) == (type(wanted), wanted)
        made.clear()
        assert field == wanted


def test_the_elements_of_a_copy_outlast_the_stored_ones(shop):
    wanted = fill(shop.cart["a"])
    fill(shop.rows.new())
    cart, rows = shop.cart.copy(), shop.rows.copy()
    dunlin.erase(shop)
    for item in cart["a"], rows[0]:
        assert dict(item) == wanted
        assert (item.count, item.least, item.notes[0], item.sizes["mm"][1], item.sizes["no"]) == (10, 0, "sharp", 1, [])
        assert "go" in item.tags
        with pytest.raises(dunlin.BadCall, match="copy"):
            item.count += 1
        with pytest.raises(dunlin.BadCall, match="copy"):
            item.tags.clear()
    with pytest.raises(TypeError):
        shop.cart.update(cart)
    assert not dunlin.exists(shop)


def test_a_change_inside_an_element_of_a_copy_is_stored_as_for_a_list(shop):
    shop.rows.new()
    fill(shop.rows.new())
    for row in shop.rows.copy():
        row.count += 1
        row.tags |= {"seen"}
        if row.count > 10:
            shop.rows.remove(row)
    assert [(row.count, row.tags) for row in shop.rows] == [(1, {"seen"})]


@pytest.mark.parametrize("new", ["old", "new", "taken"])
def test_a_key_is_renamed_with_pop(pair, new):
    shop, there = (node.open(Shop, "one") for node in pair)
    shop.cart["taken"].tags.add("replaced")
    shop.likes["taken"] += 7
    wanted = fill(shop.cart["old"])
    shop.likes["old"] += 2
    shop.groups["old"].add(1)
    for field, value in (shop.cart, wanted), (shop.likes, 2), (shop.groups, {1}):
        field[new] = field.pop("old")
        assert dunlin.plain(field[new]) == value
    shop.cart[new].least = 5
    assert shop.cart[new].least == 5
    shop.online["old"].after(timedelta(days=1))
    deadline = shop.online[new] = shop.online.pop("old")
    assert abs(shop.online[new].deadline - deadline) < timedelta(minutes=1)
    eventually(lambda: dunlin.plain(there) == dunlin.plain(shop))


def test_a_popped_element_may_be_changed_before_it_is_put_back(shop):
    fill(shop.cart["a"])
    item = shop.cart.pop("a")
    item["notes"].append("long")
    item["sizes"]["cm"] = [2]
    shop.cart["b"] = item
    assert dunlin.plain(shop.cart) == {"b": item}


REMOVALS = [
    lambda shop, name: getattr(shop, name).clear(),
    lambda shop, name: getattr(shop, name).pop("a"),
    lambda shop, name: getattr(shop, name).__delitem__("a"),
    lambda shop, _: dunlin.erase(shop),
    delattr,
]


@pytest.mark.parametrize("remove", REMOVALS)
@pytest.mark.parametrize("name", ["cart", "groups"])
def test_putting_back_a_view_of_a_removed_element_raises(shop, name, remove):
    fill(shop.cart["a"])
    shop.groups["a"].add(1)
    field = getattr(shop, name)
    kept, one = dict(field.items()), field["a"]
    remove(shop, name)
    with pytest.raises(TypeError, match="pop"):
        field.update(kept)
    with pytest.raises(TypeError, match="pop"):
        field["a"] = one


def test_a_view_that_was_emptied_may_be_assigned_back(shop):
    groups = shop.groups
    groups.clear()
    shop.groups = groups
    groups["a"] |= set()
    groups["a"] |= {1}
    groups["b"] |= {2}
    group = groups["a"]
    group.remove(1)
    del groups["b"]
    groups["a"] = group
    assert groups == {}


def test_the_operators_of_a_list_give_copies(shop):
    wanted = fill(shop.rows.new())
    made = [shop.rows + shop.rows, shop.rows * 2]
    shop.rows.clear()
    assert dunlin.plain(made) == [[wanted] * 2] * 2


@pytest.mark.parametrize("duplicate", [copy.copy, copy.deepcopy])
def test_a_copy_is_equal_until_the_content_differs(shop, duplicate):
    fill(shop.cart["a"])
    fill(shop.rows.new())
    shop.online["a"].after(1000)
    pairs = [(field, duplicate(field)) for field in (shop.cart, shop.rows, shop.online)]
    row = shop.rows.copy()[0]
    assert all(field == made == field.copy() for field, made in pairs)
    shop.cart["a"].count += 1
    shop.rows[0].tags.clear()
    shop.online["a"].after(2000)
    assert all(field != made != field.copy() for field, made in pairs)
    shop.rows.remove(row)


def test_a_new_element_stays_the_same_when_its_turn_ends(node):
    for key in "ab":
        shop = node.open(Shop, key)
        shop.visits += 1
        with node.atomic():
            row = shop.rows.new()
            count, seen = row.count, {row}
        count += 1
        row.count = count
        assert (row.count, shop.rows[0] in seen) == (1, True)


def test_the_first_elements_of_two_nodes_differ(pair):
    lists = [node.open(Shop, "one").rows for node in pair]
    for rows in lists:
        rows.new()
    eventually(lambda: len(lists[0]) == 2)
    assert lists[0][0] != lists[0][1]


# ---- values and keys


@pytest.mark.parametrize("replace", [*REMOVALS, lambda one, _: one.texts.update(a="zzz")])
def test_a_longer_text_is_restored_whole_after_its_field_was_replaced(node, replace):
    one = node.open(declared(texts=Map[str, dunlin.Text], body=dunlin.Text), "one")
    one.body = one.texts["a"] = "abc"
    body, text = one.body, one.texts["a"]
    body += "d"
    text += "d"
    one.body = "zzz"
    replace(one, "texts")
    one.body, one.texts["a"] = body, text
    assert one.body == one.texts["a"] == "abcd"
    one.body.insert(0, ">")
    body += "e"
    one.body = body
    assert one.body == ">abcde"


@pytest.mark.parametrize(("kind", "more", "bad"), [(Counter, 1, 5), (dunlin.Text, "x", None)])
def test_an_update_with_sums_is_one_step(node, kind, more, bad):
    field = node.space("other").open(declared(maps=List[Map[str, kind]]), "one").maps.new()

    def sums():
        return {key: field[key].__iadd__(more) for key in "ab"}

    with pytest.raises((TypeError, ValueError)):
        field.update(sums(), c=bad or field["c"].__iadd__("\ud800"))
    assert field == {}
    field.update(sums())
    with node.space("other").atomic():
        field.update(sums())
    assert field == {"a": more * 2, "b": more * 2}


def test_index_converts_no_element_after_the_one_that_it_finds(node):
    made = []
    kind = dataclasses.make_dataclass(
        "Seen", [("x", int)], frozen=True, namespace={"__post_init__": lambda self: made.append(self.x)}
    )
    field = node.open(declared(values=List[kind]), "one").values
    field.extend(map(kind, range(10)))
    made.clear()
    assert (field.index(kind(1)), max(made)) == (1, 1)


@pytest.mark.parametrize("bad", [5, "a" * (2**20 + 1)], ids=["type", "size"])
def test_one_bad_value_stops_a_whole_update(shop, bad):
    for change in shop.tags.update, shop.words.extend, lambda values: shop.names.update(zip("ab", values, strict=True)):
        with pytest.raises((TypeError, ValueError)):
            change(["good", bad])
    assert not dunlin.exists(shop)
    assert bad not in shop.tags


def test_a_map_of_fields_reads_back_what_was_stored(shop):
    shop.flags["mail"] = False
    shop.groups.setdefault("a", set()).add(1)
    shop.groups.setdefault("b", {1}).add(2)
    assert (shop.likes.setdefault("a", 100), shop.likes.setdefault("a", 5), shop.flags["mail"]) == (100, 100, False)
    assert shop.groups == {"a": {1}, "b": {1, 2}}


def test_a_text_appends_each_part_once(shop):
    first = shop.body
    first += "a"
    second = first
    second += "b"
    for text in first, second, "draft", second, first:
        shop.body = text
        assert shop.body == text


def test_a_sort_ends_although_the_list_keeps_changing(shop):
    shop.words.extend("cab")
    shop.words.sort(key=lambda word: (word == "a" and shop.words.insert(0, "z")) or word)
    assert "".join(shop.words).strip("z") == "abc"


@dataclass(frozen=True)
class Point:
    x: float


@dataclass(frozen=True)
class Point2(Point):
    y: float


@dataclass(frozen=True)
class Doubled:
    x: int

    def __post_init__(self):
        object.__setattr__(self, "x", self.x * 2)


@dataclass(frozen=True)
class Stamped:
    stamp: object = dataclasses.field(init=False, default_factory=object, repr=False)


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (float, 2**53 + 1),
        (tuple[float | None, ...], (2**53 + 1,)),
        (int, -(2**63) - 1),
        (dunlin.UInt, -1),
        (str, "\udcc3\udca9"),
        (Point, Point2(1, 2)),
        (Doubled, Doubled(1)),
        (Stamped, Stamped()),
    ],
    ids=ascii,
)
def test_a_value_that_would_read_back_as_another_is_refused(node, hint, value):
    one = node.open(declared(value=hint, values=Set[hint]), "one")
    for store in one.values.add, lambda value: setattr(one, "value", value):
        with pytest.raises((ValueError, OverflowError)):
            store(value)
    assert not dunlin.exists(one)


def test_only_adding_to_a_float_in_place_is_refused(shop):
    price = shop.price
    price += 1
    shop.price = shop.prices["a"] = price
    shop.price, shop.size = shop.price + 1, 1
    shop.price *= 2
    with pytest.raises(TypeError, match="Counter"):
        shop.prices["a"] += 1
    assert (shop.price, shop.prices) == (4, {"a": 1})


@pytest.mark.parametrize(
    ("hint", "stored", "equal", "other"),
    [
        (int, 1, True, "1"),
        (int, 1, Decimal(1), math.nan),
        (float, 0.5, Fraction(1, 2), None),
        (float, 2.0**53, 2**53, 2**53 + 1),
        (float, math.nan, math.nan, math.inf),
        (bool, True, 1.0, 2),
        (tuple[int | None, ...], (1, None), (1.0, None), (1.5, None)),
        (Point, Point(-0.0), Point(0), Point2(0, 1)),
    ],
)
def test_an_element_is_found_by_each_equal_value(node, hint, stored, equal, other):
    one = node.open(declared(a_set=Set[hint], a_list=List[hint]), "one")
    one.a_set.add(stored)
    one.a_list.append(stored)
    for field in one.a_set, one.a_list:
        assert (equal in field, other in field) == (True, False)
        field.remove(equal)
        assert not field


def sku(*members):
    return dataclasses.make_dataclass("Sku", [("name", str), *members], frozen=True)


Short, Long = sku(), sku(("size", int, 0))
Colour = enum.IntEnum("Colour", "RED")


@pytest.mark.parametrize(
    ("old", "written", "new", "read"),
    [
        (Short, Short("a"), Long, Long("a")),
        (Long, Long("a", 5), Short, Short("a")),
        (tuple[Short | None, ...], (None, Short("a")), tuple[Long | None, ...], (None, Long("a"))),
        (int, 7, Colour, 7),
    ],
)
def test_keys_that_another_program_has_written_are_found_and_removed(old, written, new, read):
    with dunlin.Node(data="state") as node:
        one = node.open(declared(a_set=Set[old], a_map=Map[old, Counter]), "one")
        one.a_set.add(written)
        one.a_map[written] += 5
    with dunlin.Node(data="state") as node:
        one = node.open(declared(a_set=Set[new], a_map=Map[new, Counter]), "one")
        one.a_set.add(read)
        one.a_map[read] += 1
        assert (len(one.a_set), one.a_set, len(one.a_map), one.a_map) == (1, {read}, 1, {read: 6})
        one.a_set.remove(read)
        del one.a_map[read]
        assert not dunlin.exists(one)


@pytest.mark.parametrize(
    ("old", "value", "new"), [(int, 1, str), (int | None, 1, str | None), (tuple[int, ...], (1,), tuple[str, ...])]
)
def test_a_member_that_was_stored_with_another_type_is_refused(old, value, new):
    before, after = sku(("size", old)), sku(("size", new))
    with dunlin.Node(data="state") as node:
        node.open(declared(sku=before), "one").sku = before("a", value)
    with dunlin.Node(data="state") as node, pytest.raises(dunlin.BadType, match="Declared.sku.size held the type int"):
        node.open(declared(sku=after), "one")


def test_two_forms_of_a_value_are_one_element(pair):
    new, old = (node.open(declared(skus=Set[kind]), "one").skus for node, kind in zip(pair, (Long, Short), strict=True))
    new.update([Long("a", 1), Long("a", 2)])
    eventually(lambda: old)
    assert (len(old), list(old), old.pop(), len(old)) == (1, [Short("a")], Short("a"), 0)


# ---- declarations


@dataclass(frozen=True)
class Loose:
    note: str = dataclasses.field(compare=False)


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"a": dunlin.Maximum[int] | None}, "Maximum must enclose"),
        ({"a": dunlin.Indexed[int] | None}, "Indexed must enclose"),
        ({"a": Set[dunlin.Flag]}, "Flag must enclose"),
        ({"a": dunlin.Maximum[dunlin.Minimum[int]]}, "Maximum must enclose"),
        ({"a": List[int, str]}, "have one type"),
        ({"a": Set[Loose]}, "compares all members"),
    ],
)
def test_a_part_of_a_field_that_has_no_effect_is_refused(fields, words):
    with pytest.raises(dunlin.BadType, match=words):
        declared(**fields)


def test_an_index_covers_objects_but_not_elements_of_the_same_class(node):
    element = declared(b=dunlin.Indexed[int])
    outer = type("Outer", (dunlin.Object,), {"__annotations__": {"a": List[element]}})
    assert node.create(outer, a=[{"b": 1}]).a[0].b == node.create(element, b=1).b == node.all(element).where(b=1).count()


def test_two_classes_of_elements_cannot_share_a_name():
    with pytest.raises(dunlin.BadType, match="both are named"):
        declared(a=List[declared(c=int)], b=List[declared(c=dunlin.Maximum[int])])


def test_a_query_finds_equal_tuples_but_does_not_order_them(node):
    cls = declared(names=dunlin.Indexed[tuple[str, ...]])
    node.create(cls, names=("b", "aa"))
    objects = node.all(cls)
    assert objects.where(names=("b", "aa")).count() == 1
    for read in objects.order_by("names").rows, objects.where(names__gt=("a",)).rows, lambda: objects.min("names"):
        with pytest.raises(dunlin.BadCall, match="cannot order the tuples"):
            read()


@pytest.mark.parametrize("stored", ['{"floor": "top"}', "no JSON"])
def test_a_stored_value_that_its_model_refuses_raises_until_it_is_replaced(stored):
    class Flat(pydantic.BaseModel, frozen=True):
        floor: int = 0

    with dunlin.Node(data="state") as node:
        node.open(declared(flat=str), "one").flat = stored
    with dunlin.Node(data="state") as node:
        one = node.open(declared(flat=Flat), "one")
        for read in lambda: one.flat, lambda: dunlin.plain(one):
            with pytest.raises(pydantic.ValidationError, match="flat of the key 'one'"):
                read()
        one.flat = Flat(floor=3)
        assert one.flat.floor == 3


@pytest.mark.parametrize(("name", "member"), [("visits", Counter), ("__init__", lambda: lambda self: None)])
def test_a_part_of_a_class_that_has_no_effect_is_refused(name, member):
    with pytest.raises(dunlin.BadType, match=f"User.{name}"):
        type("User", (dunlin.Object,), {name: member()})


def test_a_field_may_be_named_keys(node):
    assert dunlin.plain(node.open(declared(keys=Set[str]), "one")) == {"keys": set()}


# ---- serialisers

ANY = pydantic.TypeAdapter(Any)
STRICT_DUMPS = [json.dumps]
with contextlib.suppress(ImportError):  # it does not exist for a Python without the GIL
    STRICT_DUMPS.append(importlib.import_module("orjson").dumps)


@pytest.mark.parametrize(
    "dump", [jsonable_encoder, ANY.dump_json, ANY.dump_python, yaml.safe_dump, yaml.dump, *STRICT_DUMPS]
)
def test_a_serialiser_treats_a_field_like_its_plain_copy(shop, dump):
    fill(shop.cart["a"])
    fill(shop.rows.new())
    shop.tags.add("go")
    shop.words.append("go")
    shop.groups["a"].add(1)
    shop.likes["a"] += 1
    shop.price, shop.size, shop.body = 1.5, 2, "a"
    for name, value in shop:
        if dump in STRICT_DUMPS and isinstance(value, list | set | dict):
            with pytest.raises(TypeError):
                dump([getattr(shop, name)])
        else:
            assert dump([getattr(shop, name)]) == dump([value]), name
    assert dump(shop.likes.pop("a")) == dump(1)


def test_models_and_options_apply_to_fields(shop):
    class Answer(pydantic.BaseModel):
        tags: set[str]
        words: list[str]
        likes: dict[str, int]

    shop.tags.add("go")
    shop.words.append("go")
    shop.likes["a"] += 1
    fill(shop.rows.new())
    assert Answer.model_validate(shop, from_attributes=True) == Answer(tags={"go"}, words=["go"], likes={"a": 1})
    assert jsonable_encoder(shop.rows, include={"name"}) == [{"name": "nails"}]
    assert ANY.dump_python(shop.rows, include={0: {"name"}}) == [{"name": "nails"}]


def test_pydantic_takes_a_list_as_a_sequence(shop):
    shop.words.append("go")
    words = pydantic.TypeAdapter(Sequence[str]).validate_python(shop.words)
    assert (type(words), words) == (list, ["go"])


def test_pandas_treats_a_field_like_its_plain_copy(node):
    row = Map[str, int]
    one = node.open(declared(a=Map[str, List[int]], b=Map[str, row], c=List[row], d=List[List[int]]), "one")
    one.a["a"].extend([1, 2])
    one.b["a"].update(x=1, y=2)
    one.c.new().update(x=1, y=2)
    one.d.new().extend([1, 2])
    for name, value in one:
        assert pd.DataFrame(getattr(one, name)).to_dict() == pd.DataFrame(value).to_dict(), name
