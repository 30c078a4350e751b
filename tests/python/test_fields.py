"""Fields behave like Python's own types, and refuse what would lose changes."""

import copy
import enum
import json
import pickle
import random
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import dunlin
import pytest
from conftest import eventually
from dunlin import Counter, List, Map, Set


@dataclass(frozen=True)
class Place:
    name: str
    floor: int | None = 1
    doors: tuple[str, ...] = ()


class Colour(enum.IntEnum):
    RED = 0
    BLUE = 1


class Line(dunlin.Object):
    sku: str
    count: Counter


class Thing(dunlin.Object):
    visits: Counter
    other: Counter
    title: str
    level: int
    weight: float
    born: datetime
    colour: Colour = Colour.RED
    home: Place
    note: str | None
    age: int | None
    best: dunlin.Maximum[int]
    done: dunlin.Flag
    tags: Set[str]
    places: Set[Place]
    names: Map[int, str]
    likes: Map[str, Counter]
    groups: Map[str, Set[int]]
    lines: Map[str, Line]
    numbers: List[int]
    rows: List[Line]
    body: dunlin.Text
    expires: dunlin.Expiry


class Shelf(dunlin.Object):
    stock: dunlin.BoundedCounter


@pytest.fixture
def thing(node):
    return node.open(Thing, "one")


def test_a_new_object_is_empty(thing):
    assert (thing.visits, thing.title, thing.level, thing.weight, thing.done, thing.note) == (0, "", 0, 0, False, None)
    assert (thing.home, thing.colour, thing.born.year) == (Place(""), Colour.RED, 1970)
    assert (thing.tags, thing.likes, thing.numbers, thing.body) == (set(), {}, [], "")
    assert (thing.likes["ada"], thing.lines["a"].count, thing.expires.deadline) == (0, 0, None)
    assert not dunlin.exists(thing)
    assert dunlin.key(thing) == "one"


def test_a_counter_is_an_int_that_does_not_follow_its_field(thing):
    thing.visits += 5
    thing.visits -= 2
    own = thing.visits
    own += 10
    assert (thing.visits, own, json.dumps(thing.visits)) == (3, 13, "3")
    assert type(pickle.loads(pickle.dumps(own))) is type(copy.copy(own)) is int


@pytest.mark.parametrize(
    "statement",
    [
        "thing.visits = 5",
        "thing.visits = thing.visits + 1",
        "thing.visits *= 2",
        "thing.visits += 0.5",
        "n = thing.other; n += 1; thing.visits = n",
        "thing.likes['a'] = 1",
        "thing.level += 1",
        "thing.weight -= 1",
        "thing.tags = {'a'}",
        "thing.likes = {}",
        "thing.numbers = thing.numbers[:] + [1]",
        "thing.groups['a'] = thing.groups['b']",
        "thing.title = 5",
        "thing.level = True",
        "thing.home = 'tower'",
        "thing.tags.add(None)",
        "thing.numbers.extend([1, 'a'])",
        "thing.rows.append(thing.lines['a'])",
    ],
)
def test_a_wrong_assignment_raises_and_changes_nothing(thing, statement):
    with pytest.raises(TypeError):
        exec(statement, {"thing": thing})  # noqa: S102
    assert not dunlin.exists(thing)


def test_adding_to_a_plain_number_raises_wherever_it_is(thing):
    thing.age = 1
    thing.numbers.append(1)
    with pytest.raises(TypeError, match="Thing.age = 2.*Counter"):
        thing.age += 1
    with pytest.raises(TypeError, match="Counter"):
        thing.numbers[0] += 1
    assert (thing.age, thing.numbers) == (1, [1])


def test_pop_returns_what_the_element_had(thing):
    thing.lines["a"].count += 3
    thing.groups["a"].add(1)
    assert (thing.lines.pop("a"), thing.groups.popitem()) == ({"sku": "", "count": 3}, ("a", {1}))
    assert not dunlin.exists(thing)


def test_other_mistakes_have_fitting_errors(node, thing):
    with pytest.raises(AttributeError):
        thing.titel = "a"
    with pytest.raises(OverflowError):
        thing.level = 2**63
    with pytest.raises(ValueError, match="time zone"):
        thing.born = datetime(2020, 1, 1)
    with pytest.raises(dunlin.BadValue, match="MiB"):
        thing.title = "a" * (2**20 + 1)
    with pytest.raises(dunlin.BadValue) as refused:
        node.open(Thing, "")
    assert refused.value.code == "bad_name"
    with pytest.raises(TypeError, match="node.open"):
        Thing()


@pytest.mark.parametrize("hint", [list[int], dict, Set, Set[Counter], Line, dunlin.Indexed[dunlin.Map[str, int]], "Missing"])
def test_a_wrong_declaration_is_named(hint):
    with pytest.raises(dunlin.BadType, match="'wrong' of 'Bad'|Missing"):
        type(dunlin.Object)("Bad", (dunlin.Object,), {"__annotations__": {"wrong": hint}})


def test_a_maximum_keeps_the_greatest(thing):
    thing.best = 5
    thing.best = 3
    assert thing.best == 5


OF_LIST = """x.append(a) | x.insert(a, b) | x.pop(a) | x.pop() | x.remove(a) | x[a] | x[a:b] | x.index(a) | x.reverse()
    | x.extend([a, b]) | x.__setitem__(a, b) | x.__delitem__(slice(a, b)) | x.__setitem__(slice(a, b), [b]) | a in x
    | len(x) | list(reversed(x)) | x.__delitem__(a) | x.sort(key=abs, reverse=a > 0) | x + [a]"""
OF_DICT = """x.__setitem__(a, str(b)) | x[a] | x.get(a) | x.pop(a) | x.pop(a, 0) | x.setdefault(a, 'z') | a in x
    | 'a' in x | x.__delitem__(a) | x.update({a: 'a', b: ''}) | sorted(x.items()) | len(x)"""
OF_SET = """x.add(str(a)) | x.discard(str(a)) | x.remove(str(a)) | a in x | x & {str(a)} | x - {str(a)} | x <= {str(a)}
    | x.update([str(a), str(b)]) | len(x) | x.discard(a) | x.union([a]) | x.difference([str(a)]) | x.issuperset([a])"""
OPERATIONS = {"numbers": (list, OF_LIST), "names": (dict, OF_DICT), "tags": (set, OF_SET)}


@pytest.mark.parametrize("field", OPERATIONS)
def test_a_collection_does_what_that_of_python_does(thing, field):
    def outcome(operation, names):
        try:
            return eval(operation.strip(), names)
        except (LookupError, ValueError) as failure:
            return type(failure)

    chance, (kind, operations) = random.Random(1), OPERATIONS[field]
    ours, model = getattr(thing, field), kind()
    for _ in range(3000):
        operation, numbers = chance.choice(operations.split("|")), {name: chance.randint(-6, 6) for name in "ab"}
        assert outcome(operation, {"x": ours, **numbers}) == outcome(operation, {"x": model, **numbers}), operation
        assert ours == model, (operation, numbers)


def test_fields_nest(thing):
    thing.groups["a"] |= {1, 2}
    thing.lines["a"].count += 2
    thing.places.add(Place("cellar"))
    thing.numbers += [1]
    first, second = thing.rows.new(), thing.rows.new()
    thing.rows.move(0, 1)
    first.sku, second.sku = "first", "second"
    copied = dunlin.plain(thing)
    assert (copied["groups"], copied["lines"]) == ({"a": {1, 2}}, {"a": {"sku": "", "count": 2}})
    assert (copied["places"], copied["numbers"]) == ({Place("cellar")}, [1])
    assert [row.sku for row in thing.rows] == ["second", "first"]
    del thing.rows[1]
    with pytest.raises(dunlin.BadCall):
        first.sku = "again"
    dunlin.erase(thing)
    assert not dunlin.exists(thing)


def test_a_text_counts_as_str_does_and_appending_keeps_other_edits(thing):
    thing.body = "a🐦c"
    read_before = thing.body
    thing.body.insert(2, "b")
    thing.body.delete(0)
    read_before += "!"
    thing.body = read_before
    assert thing.body == "🐦bc!"


def test_an_object_expires(thing):
    thing.title = "a"
    thing.expires.after(timedelta(days=1))
    thing.expires.keep(5)
    assert thing.expires.deadline - datetime.now(UTC) > timedelta(hours=23)
    thing.expires.after(0.01)
    eventually(lambda: not dunlin.exists(thing))


def test_a_bounded_counter_stays_above_zero(node):
    shelf = node.open(Shelf, "nails")
    shelf.stock.deposit(3)
    assert shelf.stock.spend(2)
    with pytest.raises(dunlin.TooFewRights, match="too low"):
        shelf.stock.spend(2)
    assert not shelf.stock.try_spend(2)
    with pytest.raises(TypeError, match="deposit"):
        shelf.stock -= 1
    with pytest.raises(dunlin.BadValue):
        shelf.stock.try_spend(-1)
    assert shelf.stock == 1
