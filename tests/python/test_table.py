"""What the table of a class promises for values that need two nodes, or another program, or a library."""

import collections
import copy
import dataclasses
import pickle
import re
from datetime import UTC, datetime, time, timedelta  # noqa: F401
from decimal import Decimal
from typing import Annotated

import dunlin
import pydantic
import pytest
from dunlin import Counter, List, Map, Set, field, plain


class Size(dunlin.Object):
    label: str
    sold: Counter


class Goods(dunlin.Object, erase_wins=True):
    name: str
    price: int
    stock: Counter
    tags: Set[str]
    by_shop: Map[str, Counter]
    steps: List[str]
    sizes: List[Size]
    variants: Map[str, Size]


TEA = {
    "name": "Tea",
    "price": 3,
    "stock": 5,
    "tags": {"hot"},
    "by_shop": {"north": 1},
    "steps": ["boil"],
    "sizes": [{"label": "S", "sold": 2}],
    "variants": {"green": {"label": "G", "sold": 4}},
}


@pytest.fixture(params=["ordinary", "sharded"])
def goods(request, node):
    class Placed(Goods, sharded=node.sharded("shop", shards=2) if request.param == "sharded" else None):
        pass

    return node.create(Placed, "tea", **TEA)


@pytest.mark.parametrize(
    "new",
    [
        {"stock": 7},
        {"steps": ["boil", "pour"]},
        {"by_shop": {"north": 2}},
        {"by_shop": {"north": 1, "south": 1}},
        {"sizes": [{"label": "M", "sold": 2}]},
        {"variants": {"green": {"label": "G", "sold": 5}}},
    ],
)
def test_update_refuses_what_two_nodes_would_double(node, goods, new):
    calls = (node.update, lambda one, **values: node.update_many([one], **values), lambda one, **values: node.all(type(one)).update(**values))
    for call in calls:
        with pytest.raises(TypeError, match=rf"Placed\.{next(iter(new))}.*two nodes"):
            call(goods, name="Coffee", **new)
        assert node.get(type(goods), "tea") == TEA


def test_update_takes_unchanged_and_empty_values(node, goods):
    new = {"name": "Green tea", "tags": {"cold"}, "variants": {"green": {"label": "H", "sold": 4}}}
    assert node.update(goods, **plain(goods) | new) == TEA | new
    emptied = {"stock": 0, "steps": [], "by_shop": {}, "variants": {"green": {"label": "H", "sold": 0}}}
    assert node.update(goods, **emptied) == TEA | new | emptied


def test_values_that_are_written_back_keep_the_changes_of_another_node(sites):
    a, b = sites
    a.create(Goods, "tea", **TEA)
    b.reach(a.receipt().token)
    b.stop()
    tea = a.get(Goods, "tea")
    tea.price = 4
    tea.stock += 1
    tea.tags.clear()
    tea.sizes[0].label = "M"
    wanted, token = plain(tea) | {"name": "Green tea"}, a.receipt().token
    a.stop()
    b.start()
    b.update(b.get(Goods, "tea"), **TEA | {"name": "Green tea"})
    a.start()
    b.reach(token, 30)
    assert plain(b.get(Goods, "tea")) == wanted


class Invitation(dunlin.Object):
    address: str = field(required=True)
    token: str = field(default_factory=lambda: "made")
    uses: Counter
    tags: Set[str]


class Member(dunlin.Object):
    name: str = field(required=True)
    visits: Counter


class Team(dunlin.Object):
    invitations: Map[str, Invitation]
    members: Map[str, Member]


@pytest.mark.parametrize("statement", ["x.address = 'a'", "x.token = 'a'", "x.uses += 1", "x.tags.add('a')"])
def test_a_change_begins_nothing_without_its_first_values(node, statement):
    team = node.create(Team)
    for missing in node.open(Invitation, "new"), team.invitations["new"]:
        with pytest.raises(dunlin.BadValue, match="would begin"):
            exec(statement, {"x": missing})  # noqa: S102
        missing.tags.discard("a")
        del missing.uses
        assert not dunlin.exists(missing)
    for made in node.create(Invitation, address="b"), team.invitations.setdefault("new", {"address": "b"}):
        assert made.token == "made"
        exec(statement, {"x": made})  # noqa: S102


def test_the_only_required_field_may_begin_its_object(node):
    for member in node.open(Member, "ada"), node.create(Team).members["ada"]:
        member.name = "Ada"
        member.visits += 1
        assert member == {"name": "Ada", "visits": 1}


class Lot(dunlin.Object):
    price: Annotated[Decimal, dunlin.Places(2)]
    count: int
    bids: Counter
    closes: datetime | None
    names: List[str]
    numbers: Set[int]
    extra: dunlin.Json
    body: dunlin.Text


@pytest.mark.parametrize(
    "statement",
    [
        "x.price = Decimal('0.001')",
        "x.price = 0.5",
        "x.count = 2**63",
        "x.count = '1'",
        "x.bids += 2**64",
        "x.closes = datetime(2030, 1, 1)",
        "x.closes = datetime(9999, 1, 1, tzinfo=UTC)",
        "x.names.append(1)",
        "x.names.append('\\ud800')",
        "x.numbers.add(2**63)",
        "x.extra = {1: object()}",
        "x.body = '\\ud800'",
        "node.update(x, count=None)",
        "node.create(type(x), names='one')",
        "node.create(type(x), numbers=1)",
    ],
)
def test_each_bad_value_raises_the_same_error(node, statement):
    lot = node.create(Lot, count=1)
    before = plain(lot)
    with pytest.raises(dunlin.BadValue) as refused:
        exec(statement, globals() | {"x": lot, "node": node})  # noqa: S102
    assert refused.value.code == "invalid_value"
    assert plain(lot) == before


@pytest.mark.parametrize("statement", ["x.bids = 5", "x.count += 1", "x.names = []"])
def test_an_operation_that_a_type_lacks_is_no_bad_value(node, statement):
    with pytest.raises(TypeError) as refused:
        exec(statement, {"x": node.create(Lot, count=1)})  # noqa: S102
    assert not isinstance(refused.value, dunlin.BadValue)


@pytest.mark.parametrize("kind", [datetime, datetime | None, timedelta, time])
def test_a_time_that_was_read_finds_its_object(kind):
    class Raw(dunlin.Object):
        at: int | None if kind == datetime | None else int

    class Moment(dunlin.Object):
        at: dunlin.Indexed[kind]

    class Moments(dunlin.Object):
        all: List[kind]

    with dunlin.Node(data="state") as node:
        for k in range(6):  # nanoseconds, as a program in C++ writes them
            node.open(Moment, f"k{k}")._field.member("at").set(Raw._forms["at"].codec.to_native(5_000_100 + k // 2))
        for order in "at", "-at":
            rows = node.all(Moment).order_by(order).rows()
            for place, row in enumerate(rows):
                assert node.all(Moment).order_by(order).after(row).rows() == rows[place + 1 :]
        one = node.get(Moment, "k2")
        assert [row.key for row in node.all(Moment).where(at=one.at)] == ["k2", "k3"]
        assert node.all(Moment).where(at__gt=one.at).count() == 2
        assert node.all(Moment).where(at=node.create(Moments, all=[one.at]).all[0]).count() == 2
        for other in plain(one)["at"], plain(one.at), copy.copy(one.at), pickle.loads(pickle.dumps(one.at)):
            assert type(other) in (datetime, timedelta, time) and other == one.at and repr(other) == repr(one.at)


class Mail(pydantic.BaseModel, frozen=True):
    to: list[str] = []


class Settings(pydantic.BaseModel, frozen=True):
    limits: dict[str, list[int]] = {"daily": [1]}
    seen: set[int] = set()
    mails: tuple[Mail, ...] = (Mail(),)


class Profile(dunlin.Object):
    settings: Settings
    data: dunlin.Json


@pytest.mark.parametrize("statement", ["x.limits.clear()", "x.limits['daily'].append(2)", "x.seen.add(1)", "x.mails[0].to.append('a')"])
def test_a_change_inside_a_model_is_refused(node, statement):
    profile = node.create(Profile, settings=Settings())
    with pytest.raises(TypeError, match="would be lost"):
        exec(statement, {"x": profile.settings})  # noqa: S102
    changed = profile.settings.model_copy(deep=True)
    exec(statement, {"x": changed})  # noqa: S102
    profile.settings = changed
    assert profile.settings == changed != Settings()


@pytest.mark.parametrize("part", [pydantic.create_model("Open", on=(bool, True)), collections.deque[int], collections.OrderedDict[str, int]])
def test_a_model_with_a_part_that_can_change_is_refused(part):
    outer = pydantic.create_model("Outer", __config__={"frozen": True}, parts=(list[part] | None, None))
    with pytest.raises(dunlin.BadType, match="would be lost"):

        class Holder(dunlin.Object):
            value: outer | None


def test_json_is_parsed_once_for_each_value(node):
    profile = node.create(Profile, data={"a": [1]})
    first = profile.data
    assert node.get(Profile, dunlin.key(profile)).data is first
    profile.data = {"a": [2]}
    assert (first, profile.data) == ({"a": [1]}, {"a": [2]})
    del profile.data
    assert profile.data is None


@dataclasses.dataclass(frozen=True)
class Place:
    row: int


class Reading(dunlin.Object):
    marks: tuple[int, ...]
    place: Place
    data: dunlin.Json
    rights: Set[re.RegexFlag]
    by: dunlin.Ref[Member] | None


class Sensor(dunlin.Object):
    id: dunlin.Key[int]
    name: str
    lowest: dunlin.Minimum[int]
    extra: dunlin.Json
    readings: List[Reading]
    trees: List[dunlin.Tree[Set[int]]]


def test_writing_back_leaves_unwritten_fields_unwritten(node):
    sensor = node.create(Sensor, 1, readings=[{"rights": [re.IGNORECASE]}], trees=[[{"key": "p", "parent": None, "value": []}]])
    node.update(sensor, **plain(sensor) | {"name": "new"})
    assert not sensor._field.member("extra").exists()
    sensor.lowest = 7
    assert (sensor.name, sensor.lowest, len(sensor.readings), len(sensor.trees)) == ("new", 7, 1, 1)
    with pytest.raises(TypeError, match="cannot change"):
        node.update(sensor, id=2)


def test_a_row_knows_its_class_and_its_space(node):
    blue = node.space("blue")
    for space in node, blue:
        space.create(Size, "1"), space.create(Member, "1", name="Ada")
    for rows in node.all(Size).order_by("pk").rows(), blue.all(Member).order_by("pk").rows():
        with pytest.raises(dunlin.BadValue):
            node.all(Member).where(pk__in=rows).erase()
        assert pickle.loads(pickle.dumps(rows[0])) == rows[0]
    assert node.all(Member).where(pk__in=node.all(Member).order_by("pk").rows()).erase() == 1


@pytest.mark.parametrize("condition", [{"count": 2**70, "count__in": [1]}, {"count": "1"}, {"closes__in": [datetime.min]}])
def test_a_condition_refuses_a_bad_value_like_a_field(node, condition):
    with pytest.raises(dunlin.BadValue):
        node.all(Lot).scan().where(**condition).count()


class Ledger(dunlin.Object, transactional=True):
    name: str
    lists: Map[str, List[int]]
    owners: Set[dunlin.Ref[Member]]
    sizes: Map[str, Size]


@pytest.mark.parametrize("statement", ["x.lists['a'] = it", "node.update(x, lists={'a': it})", "x.owners = it", "x.owners.isdisjoint(it)"])
def test_a_rerun_notices_a_used_iterator_at_any_depth(statement):
    with dunlin.fresh_nodes(), dunlin.Node(data=":memory:") as node:
        names = {"x": node.create(Ledger), "node": node, "it": iter(["ada"] if "owners" in statement else [1])}
        with pytest.raises(dunlin.BadCall, match="used up"):
            node.transact(lambda: exec(statement, names))  # noqa: S102


def test_del_works_in_a_transaction_on_an_object_from_outside(node):
    ledger = node.create(Ledger, name="x")
    node.transact(lambda: delattr(ledger, "name"))
    assert node.get(Ledger, dunlin.key(ledger)).name == ""


def test_a_transaction_may_assign_to_the_counter_of_an_element(node):
    ledger = node.create(Ledger, sizes={"a": {"sold": 5}})
    node.transact(lambda: setattr(ledger.sizes["a"], "sold", 2))
    assert ledger.sizes["a"].sold == 2


def test_a_field_that_is_left_out_equals_its_default(node):
    goods = node.create(Goods, sizes=[{"label": "", "sold": 1}])
    assert node.update(goods, sizes=[{"sold": 1}]).sizes == [{"label": "", "sold": 1}]


def test_a_tree_in_a_list_is_unchanged_if_its_items_are(node):
    class Forest(dunlin.Object):
        trees: List[dunlin.Tree[Size]]

    forest = node.create(Forest, trees=[[{"key": "a"}, {"key": "b", "value": {"label": "S"}}]])
    forest.trees[0].move("b", "a")
    copy = plain(forest)
    assert node.update(forest, **copy) == copy
    for item, change in (0, {"value": {"label": "M"}}), (1, {"parent": None}):
        changed = plain(forest)
        changed["trees"][0][item] |= change
        with pytest.raises(TypeError, match="two nodes"):
            node.update(forest, **changed)
