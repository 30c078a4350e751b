"""A call means the same for every kind of class. docs/reference/places.md lists the differences that a place forces.

test_equal_writes.py compares the writes of all callers, and tests/sim/rules/places_test.cpp has the calls of C++.
"""

import asyncio
import contextvars
import itertools
import json
import random
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime
from decimal import Decimal
from pathlib import Path
from types import SimpleNamespace
from typing import Annotated

import dunlin
import pytest
from conftest import PROGRAMS, eventually
from dunlin import Q, Ref, field
from dunlin._errors import WrongType

ROOT = Path(__file__).parents[2]
KINDS = ["ordinary", "transactional", "sharded", "sharded transactional"]


@pytest.fixture(params=KINDS)
def at(request):
    with dunlin.Node(data="state") as node:
        options = {"transactional": "transactional" in request.param}
        options |= {"sharded": node.sharded("gym", shards=4)} if "sharded" in request.param else {}

        class Climber(dunlin.Object, **options):
            email: dunlin.Unique[str] = field(ignore_case=True)
            nick: dunlin.Unique[str | None]
            age: dunlin.Indexed[int] = field(min=0)
            fee: dunlin.Indexed[Annotated[Decimal, dunlin.Places(2)]]
            since: dunlin.Indexed[date | None]
            seen: dunlin.Indexed[datetime | None]
            falls: dunlin.Counter
            grips: dunlin.Set[str]
            routes: dunlin.List[str]
            log: dunlin.Text
            until: dunlin.Expiry

            @dunlin.method
            def fall(self, is_hurt: bool) -> None:
                self.falls += 1
                if is_hurt:
                    raise ValueError("hurt")

        class Locker(dunlin.Object, **options):
            owner: Ref[Climber] = field(cascade=True)
            number: int = field(unique_with="owner")
            size: dunlin.Indexed[int]

        node.declare(Climber), node.declare(Locker)
        numbers = itertools.count()

        def new(key=None, **values):
            return node.create(Climber, key, **{"email": f"c{next(numbers)}", **values})

        yield SimpleNamespace(node=node, Climber=Climber, Locker=Locker, new=new, kind=request.param, all=node.all(Climber))


def erased(at, **values):
    at.node.erase(one := at.new(**values))
    return one


def replaced(at):
    old = erased(at, key="again")
    at.new("again", age=8)
    return old


def after(one, change):
    change(one)
    return one


def falls_after(at, one, *, is_hurt):
    try:
        one.fall(is_hurt)
    except ValueError:
        pass
    return int(at.node.get(at.Climber, dunlin.key(one)).falls)


def watched(at, what, one):
    with at.node.watch(what) as changes:
        at.node.update(one, age=2)
        while (change := changes.next(timeout=30)).key != dunlin.key(one):
            pass
        return "age" in change.fields


def assigned(at):
    one = at.new(falls=3, grips={"a"}, routes=["x", "y"])

    def assign():
        own = at.node.get(at.Climber, dunlin.key(one))
        own.falls, own.grips, own.routes = 1, {"b"}, own.routes[1:]

    at.node.transact(assign)
    now = at.node.get(at.Climber, dunlin.key(one))
    return int(now.falls), set(now.grips), list(now.routes)


def in_two_atomics(at):
    with at.node.atomic(), at.node.atomic():
        return at.node.update(at.ready, age=5).age


def in_query(at):
    one, other, query = at.new(age=90), at.new(age=91), at.all.where(age=90)
    return [sought in query for sought in (one, dunlin.ref(one), dunlin.key(one), other, dunlin.key(other), "nobody")]


def counts_of_kept_subquery(at):
    one, other = at.new(age=92), at.new(age=93)
    for owner in one, other:
        at.node.create(at.Locker, owner=owner, number=1)
    lockers, owners = at.node.all(at.Locker), at.all.where(age=92)
    kept = lockers.where(owner__in=owners), lockers.where(Q(owner__in=owners) | Q(size=92))
    before = [query.count() for query in kept]
    at.node.update(other, age=92)
    return before, [query.count() for query in kept]


# Each row is a call, and its result or the class of its error.
CALLS = {
    "create": (lambda at: at.new(age=3).age, 3),
    "create with a used key": (lambda at: [at.new("twice"), at.new("twice")], dunlin.Taken),
    "create with a used value": (lambda at: [at.new(email="Twice"), at.new(email="tWICE")], dunlin.Taken),
    "create with a used pair": (lambda at: [at.node.create(at.Locker, owner=at.ready, number=1) for _ in "ab"], dunlin.Taken),
    "create with a freed value": (lambda at: [erased(at, email="free"), at.new(email="free")][1].email, "free"),
    "create without a unique value": (lambda at: at.node.create(at.Climber), dunlin.BadCall),
    "create with a bad value": (lambda at: at.new(age=-1), dunlin.BadValue),
    "create with a wrong type": (lambda at: at.new(age="old"), WrongType),
    "create with a missing parent": (lambda at: at.node.create(at.Locker, owner="nobody", number=1), dunlin.NotFound),
    "create with an empty parent": (lambda at: at.node.create(at.Locker, owner="", number=1), dunlin.NotFound),
    "create without a parent": (lambda at: at.node.create(at.Locker, number=1), dunlin.BadCall),
    "get by a value": (lambda at: at.node.get(at.Climber, email="READY").age, 1),
    "get by a pair": (lambda at: at.node.create(at.Locker, owner=at.ready, number=2) == at.node.get(at.Locker, owner=at.ready, number=2), True),
    "get by None": (lambda at: at.node.get(at.Climber, nick=None), dunlin.NotFound),
    "get by an empty key": (lambda at: at.node.get(at.Climber, ""), dunlin.NotFound),
    "get by a long key": (lambda at: at.node.get(at.Climber, "x" * 600), dunlin.NotFound),
    "get by another field": (lambda at: at.node.get(at.Climber, age=1), dunlin.BadCall),
    "get by several fields": (lambda at: [at.new(age=30, nick="one"), at.new(age=30, falls=2), at.node.get(at.Climber, age=30, falls=0).nick][2], "one"),
    "get by several fields of none": (lambda at: at.node.get(at.Climber, age=1, nick="nobody"), dunlin.NotFound),
    "get by several fields of two": (lambda at: [at.new(age=31), at.new(age=31), at.node.get(at.Climber, age=31, nick=None)], dunlin.BadCall),
    "get by several fields without an index": (lambda at: at.node.get(at.Climber, falls=0, log=""), dunlin.BadCall),
    "get by a value and a lookup": (lambda at: asyncio.run(at.node.aget(at.Climber, email="READY", age__lt=2)) == at.ready, True),
    "get by a key and a field": (lambda at: {at.node.get(at.Climber, "ready", falls=0), at.node.get(at.Climber, pk="ready", age=1), at.node.get(dunlin.ref(at.ready), age=1)} == {at.ready}, True),
    "get by a key and a wrong field": (lambda at: at.node.get(at.Climber, "ready", age=2), dunlin.NotFound),
    "get by two keys": (lambda at: at.node.get(at.Climber, "ready", pk="other"), TypeError),
    "a slice": (lambda at: [[at.new(age=n) for n in (103, 101, 102, 104)], [one.age for one in at.all.where(age__gt=100)[1:3]]][1], [102, 103]),
    "a position": (lambda at: at.all.where(email="ready")[0] == at.ready, True),
    "a date": (lambda at: [[at.new(seen=datetime(2026, 1, n, 23, tzinfo=UTC)) for n in (1, 2, 3)], at.all.where(seen__date=date(2026, 1, 2)).count()][1], 1),
    "get_or_create by a value": (lambda at: [at.node.get_or_create(at.Climber, email=one)[1] for one in "Gg"], [True, False]),
    "get_or_create by a key": (lambda at: [at.node.get_or_create(at.Climber, "g", defaults={"email": "gk"})[1] for _ in "ab"], [True, False]),
    "get_or_create of several": (lambda at: [at.new(age=42), at.new(age=42), at.node.get_or_create(at.Climber, age=42)], dunlin.BadCall),
    "update of another field of one object": (lambda at: [at.new("seen", age=45), at.all.where(pk="seen", age=45).update(nick="seen")][1], 1),
    "load": (lambda at: at.node.load(at.Climber, ["ready", "nobody"]) == {"ready": at.ready}, True),
    "update": (lambda at: dunlin.plain(at.node.update(at.new(falls=5, grips={"a"}), falls=0, grips={"b"}).grips), {"b"}),
    "update of nothing": (lambda at: at.node.update(at.new(age=3)).age, 3),
    "update of the case": (lambda at: at.node.update(at.new(email="case"), email="CASE").email, "CASE"),
    "update to an empty parent": (lambda at: at.node.update(at.node.create(at.Locker, owner=at.ready, number=3), owner=""), dunlin.NotFound),
    "update of an erased object": (lambda at: at.node.update(erased(at), age=1), dunlin.NotFound),
    "update of a replaced object": (lambda at: at.node.update(replaced(at), age=1), dunlin.NotFound),
    "update_many of an erased object": (lambda at: at.node.update_many([erased(at), at.new()], age=4), 1),
    "update that expires": (lambda at: at.node.load(at.Climber, [dunlin.key(at.node.update(at.new(), until=datetime(2001, 1, 1, tzinfo=UTC)))]), {}),
    "update of a query that expires": (lambda at: [at.new(age=50), at.new(age=50), at.all.where(age=50).update(until=datetime(2001, 1, 1, tzinfo=UTC))][2], 2),
    "create_many with a bad key": (lambda at: [outcome(lambda _: at.node.create_many(at.Climber, [{"key": key, "email": key[:9], "age": 55} for key in ("m1", "x" * 600, "m2")]), at), at.all.where(age=55).count()], [dunlin.BadValue, 1]),
    "erase twice": (lambda at: at.node.erase(erased(at)), None),
    "erase_many twice": (lambda at: at.node.erase_many([erased(at)]), 1),
    "erase with children": (lambda at: [at.node.erase(at.node.get(at.node.create(at.Locker, owner=at.new(), number=9, size=9).owner)), eventually(lambda: not at.node.all(at.Locker).where(size=9).exists())][0], None),
    "update and erase of a query": (lambda at: [at.new(age=60), at.all.where(age=60).update(age=61), at.all.where(age=61).erase()][1:], [1, 1]),
    "an object and its copies": (lambda at: len({one := at.new(age=70), at.node.update(one, nick="n"), dunlin.snapshot(one), *at.all.where(age=70).page()}), 1),
    "two objects": (lambda at: at.new() == at.new(), False),
    "a loop over objects": (lambda at: [at.new(age=80), [one.age for one in at.all.where(age=80).objects()]][1], [80]),
    "a loop over all objects": (lambda at: len(list(at.all.objects())) == len(list(at.all.json())) == at.all.count(), True),
    "`in` a query": (in_query, [True, True, True, False, False, False]),
    "a kept subquery": (counts_of_kept_subquery, ([1, 1], [2, 2])),
    "a method": (lambda at: falls_after(at, at.new(), is_hurt=False), 1),
    "a method of a snapshot": (lambda at: [falls_after(at, copy := dunlin.snapshot(at.new()), is_hurt=False), int(copy.falls)], [1, 0]),
}
REFUSED_IN_A_TRANSACTION = ["an object and its copies", "a loop over all objects", "a method of a snapshot"]  # for snapshot() and json()
NOT_IN_A_TRANSACTION = [
    "erase with children",  # it waits for what follows the commit
    "update of a replaced object",  # in one transaction, the old and the new object of a key are the same copy
]
# Each row has the elements of an iterator, a call that uses it up, and the result. `one` is a new object with the grips a and b.
BULK_CALLS = {
    "create_many": (lambda at: [{"email": f"bulk{n}", "age": 110} for n in range(3)], lambda at, one, rows: [at.node.create_many(at.Climber, rows), at.all.where(age=110).count()][1], 3),
    "update_many": (lambda at: [at.new(), at.new()], lambda at, one, objects: (at.node.update_many(objects, age=111), at.all.where(age=111).count()), (2, 2)),
    "update_many of pairs": (lambda at: [(at.new(), {"age": 112}) for _ in "ab"], lambda at, one, pairs: (at.node.update_many(pairs), at.all.where(age=112).count()), (2, 2)),
    "erase_many": (lambda at: [at.new(age=113), at.new(age=113)], lambda at, one, objects: (at.node.erase_many(objects), at.all.where(age=113).count()), (2, 0)),
    "load": (lambda at: [dunlin.key(at.new()) for _ in "ab"], lambda at, one, keys: len(at.node.load(at.Climber, keys)), 2),
    "a value of create": (lambda at: "xy", lambda at, one, routes: list(at.new(routes=routes).routes), ["x", "y"]),
    "a value of update": (lambda at: "xy", lambda at, one, routes: sorted(at.node.update(one, grips=routes).grips), ["x", "y"]),
    "a value of update_many": (lambda at: "xy", lambda at, one, routes: [at.node.update_many([one, at.new()], age=114, grips=routes), [sorted(each.grips) for each in at.all.where(age=114).objects()]][1], [["x", "y"]] * 2),
    "a value of a query's update": (lambda at: "xy", lambda at, one, routes: [at.new(age=115), at.new(age=115), at.all.where(age=115).update(grips=routes), [sorted(each.grips) for each in at.all.where(age=115).objects()]][3], [["x", "y"]] * 2),
    "the values of a lookup": (lambda at: [at.new(age=116).age], lambda at, one, ages: at.all.where(age__in=ages).count(), 1),
    "the values of a Q": (lambda at: [at.new(age=117).age], lambda at, one, ages: at.all.where(Q(age__in=ages)).count(), 1),
    "load of references": (lambda at: [dunlin.ref(at.new()) for _ in "ab"], lambda at, one, refs: len(at.node.load(refs)), 2),
}
# The same, for changes that a transactional object takes only in a transaction.
BULK_CHANGES = {
    "assign": (lambda at: "xy", lambda at, one, routes: list(after(one, lambda one: setattr(one, "routes", routes)).routes), ["x", "y"]),
    "extend": (lambda at: "xy", lambda at, one, routes: list(after(one, lambda one: one.routes.extend(routes)).routes), ["x", "y"]),
    "update of a set": (lambda at: "c", lambda at, one, grips: set(after(one, lambda one: one.grips.update(grips)).grips), {"a", "b", "c"}),
    "difference_update": (lambda at: "a", lambda at, one, grips: set(after(one, lambda one: one.grips.difference_update(grips)).grips), {"b"}),
    "intersection_update": (lambda at: "a", lambda at, one, grips: set(after(one, lambda one: one.grips.intersection_update(grips)).grips), {"a"}),
    "symmetric_difference_update": (lambda at: "ac", lambda at, one, grips: set(after(one, lambda one: one.grips.symmetric_difference_update(grips)).grips), {"b", "c"}),
}
# Like CALLS, but with a result for each of KINDS. The manual has a row with each of these names.
DIFFERENCES = {
    "`update` with a new value for a counter or a list": (lambda at: at.node.update(at.new(falls=5), falls=2).falls, [2 if "transactional" in one else dunlin.BadType for one in KINDS]),
    "Read an object after its `update`": (lambda at: after(at.node.get_or_create(at.Climber, email="read")[0], lambda one: at.node.update(one, age=4)).age, [4, 4, 0, 0]),
    "`exists` after its `erase`": (lambda at: dunlin.exists(erased(at)), [False, False, True, True]),
    "`open`": (lambda at: at.node.open(at.Climber, "ready").age, [1, 1, dunlin.BadCall, dunlin.BadCall]),
    "Assign to a field": (lambda at: setattr(at.new(), "age", 3), [None, *[dunlin.BadCall] * 3]),
    "`dunlin.erase(object)`": (lambda at: dunlin.erase(at.new()), [None, *[dunlin.BadCall] * 3]),
    "`update` inside an atomic": (in_two_atomics, [5, *[dunlin.BadCall] * 3]),
    "Assign inside a transaction": (assigned, [dunlin.BadCall, (1, {"b"}, ["y"])] * 2),
    "A method raises after a change": (lambda at: falls_after(at, at.new(), is_hurt=True), [1, 0, 1, 0]),
    "Watch one object": (lambda at: at.node.watch(at.ready).close(), [None, None, dunlin.BadCall, dunlin.BadCall]),
    "Watch a class": (lambda at: watched(at, at.Climber, at.new()), [True, True, False, False]),
    "`get_or_create` by a field that is not unique": (lambda at: [asyncio.run(at.node.aget_or_create(at.Climber, age=41, defaults={"email": "gq"}))[1] for _ in "ab"], [dunlin.BadCall, [True, False]] * 2),
    "`update` of a tested field of one object": (lambda at: [at.new("won", age=43), *(at.all.where(pk="won", age=43).update(age=44) for _ in "ab")][1:], [dunlin.BadCall, [1, 0]] * 2),
    "Write 500 kB": (lambda at: len(at.new(log="x" * 500_000).log), [500_000, dunlin.Error] * 2),
}


def outcome(call, at):
    try:
        return call(at)
    except (dunlin.Error, TypeError) as problem:
        return type(problem)


def test_the_table_of_calls(at):
    at.ready = at.new("ready", email="ready", age=1)
    wanted = {name: (call, result) for name, (call, result) in CALLS.items()}
    wanted |= {name: (call, results[KINDS.index(at.kind)]) for name, (call, results) in DIFFERENCES.items()}
    assert {name: outcome(call, at) for name, (call, _) in wanted.items()} == {name: result for name, (_, result) in wanted.items()}


def after_a_conflict(at, call):
    """Makes the call in a transaction whose first run loses. Returns the outcome of the run that commits."""
    rival, runs = at.new(), []

    def run():
        at.node.update(rival, age=at.node.get(at.Climber, dunlin.key(rival)).age + 1)
        runs.append(outcome(call, at))
        if len(runs) == 1:
            with ThreadPoolExecutor(1) as pool:
                contextvars.Context().run(pool.submit, at.node.update, rival, age=1000).result()

    at.node.transact(run)
    assert len(runs) > 1
    return runs[-1]


@pytest.mark.parametrize("at", [one for one in KINDS if "transactional" in one], indirect=True)
def test_the_table_of_calls_after_a_conflict(at):
    at.ready = at.new("ready", email="ready", age=1)
    wanted = {name: row for name, row in CALLS.items() if name not in NOT_IN_A_TRANSACTION}
    wanted |= {name: (CALLS[name][0], dunlin.BadCall) for name in REFUSED_IN_A_TRANSACTION}
    assert {name: after_a_conflict(at, call) for name, (call, _) in wanted.items()} == {name: result for name, (_, result) in wanted.items()}


def test_the_table_of_calls_with_iterators(at):
    def result(elements, call):
        one, iterator = at.new(grips={"a", "b"}), iter(elements(at))
        return outcome(lambda at: call(at, one, iterator), at)

    assert {name: result(*row[:2]) for name, row in BULK_CALLS.items()} == {name: row[2] for name, row in BULK_CALLS.items()}


@pytest.mark.parametrize("at", [one for one in KINDS if "transactional" in one], indirect=True)
def test_each_run_of_a_transaction_needs_an_iterator_of_its_own(at):
    def results(elements, call):
        one, given = at.new(grips={"a", "b"}), elements(at)
        kept = iter(given)
        with pytest.raises(dunlin.BadCall, match="an earlier run has used up"):
            after_a_conflict(at, lambda at: call(at, one, kept))
        return after_a_conflict(at, lambda at: call(at, one, iter(given)))

    rows = BULK_CALLS | BULK_CHANGES
    assert {name: results(*row[:2]) for name, row in rows.items()} == {name: row[2] for name, row in rows.items()}


def test_the_manual_lists_the_differences():
    table = (ROOT / "docs/reference/places.md").read_text().split("\n## ")[1]
    assert re.findall(r"^\| (.+?) \|", table, re.MULTILINE)[1:] == list(DIFFERENCES)


def test_many_rows_have_the_result_of_a_loop(at):
    def stored():
        return {dunlin.key(one)[1:]: (one.email[1:], one.age) for one in at.all.where(key__startswith=side).objects()}

    def in_a_loop(call, rows):
        for number, row in enumerate(rows):
            if isinstance(result := outcome(call, row), type):
                return result, number
        return None

    def together(call, rows):
        try:
            call(rows)
        except (dunlin.Error, TypeError) as problem:
            return type(problem), int(re.search(r"\(row (\d+)\)$", str(problem))[1])
        return None

    found = {}
    for side in "ab":
        dice, said = random.Random(1), []

        def values(usual, side=side, dice=dice):
            email = dice.randrange(usual + 1) if dice.random() < 0.05 else usual
            return {"email": f"{side}{email}", "age": dice.choices([usual, -1, "old"], [40, 2, 1])[0]}

        for first in range(0, 150, 15):
            rows = [{"key": f"{side}{dice.randrange(n + 1) if dice.random() < 0.02 else n}", **values(n)} for n in range(first, first + 15)]
            said.append(in_a_loop(lambda row: at.node.create(at.Climber, **row), rows) if side == "a" else together(lambda some: at.node.create_many(at.Climber, some), rows))
            objects = at.all.where(key__startswith=side).order_by("key").limit(1000).page()
            pairs = [(one, values(dice.randrange(400))) for one in dice.choices(objects, k=10)] if objects else []
            said.append(in_a_loop(lambda pair: at.node.update(pair[0], **pair[1]), pairs) if side == "a" else together(at.node.update_many, pairs))
            said.append(stored())
        found[side] = said
    assert found["a"] == found["b"]
    assert {one[0] for one in found["a"] if isinstance(one, tuple)} == {dunlin.Taken, dunlin.BadValue, WrongType}


def test_rows_can_hand_on_their_unique_values(at):
    owner = at.new()
    lockers = [at.node.create(at.Locker, owner=owner, number=n) for n in range(5)]
    assert at.node.update_many((one, {"number": one.number + 1}) for one in reversed(lockers)) == 5
    assert sorted(one.number for one in at.node.all(at.Locker).objects()) == [1, 2, 3, 4, 5]


def test_a_transaction_assigns_no_stale_view():
    class Board(dunlin.Object, transactional=True):
        todo: dunlin.List[str]
        done: dunlin.List[str]
        votes: int

    def swap():
        board.todo, board.done = board.done, board.todo

    def restore():
        old, board.todo = board.todo, ["new"]
        board.todo = old

    def move():
        board.todo, board.done = [], list(board.todo)
        board.done += ["more"]

    with dunlin.Node() as node:
        board = node.create(Board, todo=["t"], done=["d"])
        for wrong in swap, restore:
            with pytest.raises(TypeError, match="replaced since"):
                node.transact(wrong)
        node.transact(move)
        node.transact(lambda: node.update_many((board, {"votes": board.votes + more}) for more in (10, 5)))
        assert board == {"todo": [], "done": ["t", "more"], "votes": 15}


def test_an_object_is_not_its_twin_in_a_shard():
    class Tram(dunlin.Object):
        id: dunlin.Key[int]
        seats: int

    with dunlin.Node() as node:
        depot = node.sharded("depot", shards=1)
        depot.open(depot.declare(Tram), "7").seats = 1
        here, [there] = node.create(Tram, 7, seats=2), depot.all(Tram).objects()
        assert here != there == depot.open(Tram, "7")
        assert dunlin.ref(here) in {here}
        with pytest.raises(dunlin.BadCall, match="not an object of the space 'main'"):
            node.erase_many([there])


def tool(at, command, *words):
    space = ["--space", "gym"] * ("sharded" in at.kind)
    return subprocess.run([PROGRAMS / "dunlin", command, "state", *words, *space], capture_output=True, text=True, timeout=120, check=False)


def keys_of_tool(at, conditions):
    done = tool(at, "query", "Climber", "--scan", "--json", "--filter", json.dumps(conditions))
    assert not done.returncode, done.stderr
    return "".join(sorted(json.loads(line)["key"] for line in done.stdout.splitlines()))


def test_python_and_the_tool_select_the_same_objects(at):
    for key, age, since in ("a", 1, date(2020, 1, 1)), ("b", 2, None), ("c", 4, date(2024, 1, 1)):
        at.new(key, age=age, fee=Decimal(age), since=since)
    for owner, number, size in ("a", 5, 1), ("a", 1, 2), ("b", 5, 2):
        at.node.create(at.Locker, owner=owner, number=number, size=size)
    five, two, three = {"Locker__number": 5}, {"Locker__size": 2}, {"Locker__size": 3}
    table = [
        (Q(locker__number=5) & Q(locker__size=2), {"and": [five, two]}, "b"),
        (Q(locker__number=5) & (Q(locker__size=2) | Q(locker__size=3)), {**five, "or": [two, three]}, "b"),
        (Q(locker__number=5) & ~Q(locker__size=1), {**five, "not": {"Locker__size": 1}}, "b"),
        (Q(locker__number=5) & (Q(locker__size=2) | Q(age=9)), {**five, "or": [two, {"age": 9}]}, "ab"),
        (Q(locker=None), {"Locker": None}, "c"),
        (Q(locker__isnull=True) | Q(locker__size=1), {"or": [{"Locker__isnull": True}, {"Locker__size": 1}]}, "ac"),
        (Q(age__gte=1.5), {"age__gte": 1.5}, "bc"),
        (Q(age__lt=2.5), {"age__lt": 2.5}, "ab"),
        (Q(age__range=(-0.5, 3.9)), {"age__range": [-0.5, 3.9]}, "ab"),
        (Q(age__lte=10**30), {"age__lte": 10**30}, "abc"),
        (Q(fee__gt=Decimal("1.999")), {"fee__gt": "1.999"}, "bc"),
        (Q(fee__lt=1e300), {"fee__lt": 1e300}, "abc"),
        (Q(fee__gt=2.001), {"fee__gt": 2.001}, "c"),
        (Q(since__lte=date.max), {"since__lte": "9999-12-31"}, "ac"),
        (Q(since__lt=date.min), {"since__lt": "0001-01-01"}, ""),
    ]
    for q, conditions, keys in table:
        assert ("".join(sorted(row.key for row in at.all.scan().where(q))), keys_of_tool(at, conditions)) == (keys, keys), conditions
    assert at.all.where(age__gt=at.all.average("age")).count() == at.all.order_by("age").at_least(2.5).count() == 1
    assert [at.all.where(age__lt=one).count() for one in (float("inf"), float("nan"))] == [3, 0]
    with pytest.raises(TypeError, match="not a datetime"):
        at.all.where(since__lt=datetime.now(UTC)).count()


def test_an_import_checks_by_the_rules_of_the_node(at):
    rows = [{"key": f"k{n}", "email": f"e{n}"} for n in range(700)] + [{"key": "last", "email": "E0"}]
    Path("rows.jsonl").write_text("\n".join(map(json.dumps, rows)))
    assert "line 701, column email: the unique value 'e0' is also in line 1" in tool(at, "import", "rows.jsonl", "--type", "Climber").stderr
    assert not at.all.count()


def test_an_atomic_nests_before_the_node_has_met_its_cluster():
    class Till(dunlin.Object):
        sold: dunlin.Counter

    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        b.open(Till, "1").sold += 1
        b.receipt().copies(2, 60)
        address = a.address
    with dunlin.Node(data="b", join=address, sync_deadline=0.1) as b:
        till = b.open(Till, "1")
        with b.atomic(), b.atomic():
            till.sold += 1
        assert till.sold == 2


def test_a_shard_function_passes_on_its_error_about_an_object():
    class Ghost(dunlin.Object):
        age: int

    with dunlin.Node() as node:

        @node.sharded("attic", shards=1).function
        def age_of(here: dunlin.Space, key: str) -> int:
            return here.get(Ghost, key).age

        with pytest.raises(dunlin.NotFound) as raised:
            age_of("nobody")
    assert isinstance(raised.value, dunlin.CallFailed)
    assert raised.value.type == "Ghost"


def test_exists_agrees_with_the_rows(at):
    for age in 1, 2, 2, 3:
        at.new(age=age)
    queries = [at.all.where(age=2), at.all.where(age=9), at.all.where(age__gte=2).exclude(age=3), at.all.scan().where(falls=0), at.all.order_by("-age")]
    queries = [one.skip(count) for one in queries for count in range(5)]

    def compare():
        assert [one.exists() for one in queries] == [len(one.rows()) > 0 for one in queries]

    compare()
    if "transactional" in at.kind:
        at.node.transact(compare)
        at.node.transact(lambda: [at.all.where(age=2).erase(), at.new(age=9), compare()])


@pytest.mark.parametrize("at", ["transactional", "sharded transactional"], indirect=True)
@pytest.mark.parametrize("is_there", [True, False])
def test_a_transaction_runs_again_if_the_answer_of_exists_changes(at, is_there):
    one, answers = at.new(age=5 if is_there else 6), []

    def check_and_write():
        answers.append(at.all.where(age=5).exists())
        if len(answers) == 1:
            contextvars.Context().run(at.node.update, one, age=6 if is_there else 5)
        at.new(age=70)

    at.node.transact(check_and_write)
    assert answers == [is_there, not is_there]


ASKS = re.compile(
    r"(?<!options\(\)\.)(?<!\bo\.)\bshards\(\)(?! const)|\b(is_sharded|is_direct|needs_transaction)\((?!.*\) const)|names_sharded\(|"
    r"\bis_transactional\b|\btransaction\(\) *[|&?]|if constexpr \(names_its_home|_dunlin_sharded|_dunlin_transactional|, _native\.Sharded\)"
)
# The three places, the parts of a node below them, and the files that read the declaration of a class.
PLACES = ("lib/service/in_s", "lib/transact/", "python/dunlin/_sharded.py", "python/dunlin/_transactional.py", "python/dunlin/_attempt.py")
BELOW = ("lib/space/", "lib/shards/", "lib/node/")
DECLARATIONS = ("lib/dynamic_type.cpp", "python/dunlin/_object.py", "python/dunlin/_declarations.py")
MAY_ASK = {
    "lib/key_query.cpp": (2, "it chooses the place"),
    "lib/service/joining.cpp": (2, "the same, for a call that a transaction awaits"),
    "lib/rules.hpp": (1, "the same, for a type with a home"),
    "lib/space.hpp": (1, "the same"),
    "lib/gateway/objects.cpp": (3, "the same, by the name in a URL"),
    "lib/service/calls/write.cpp": (3, "a write may begin a transaction"),
    "lib/service/calls/checked_update.cpp": (1, "only a transaction lets one caller win"),
    "python/dunlin/_rules.py": (1, "the same"),
    "lib/service/calls/get.cpp": (1, "warm reads stay direct"),
    "lib/query_body.cpp": (4, "the same"),
    "python/dunlin/_space.py": (3, "the same"),
    "python/dunlin/_references.py": (1, "a sharded class has the same objects for all spaces"),
    "lib/gateway/object_changes.cpp": (1, "so do plain changes"),
    "lib/dynamic.hpp": (1, "a public function"),
    "python/native/queries.cpp": (1, "a call to shards must not block in the disk"),
    "lib/pinned.cpp": (4, "a private copy is no snapshot yet, and only its reads are checked"),
    "lib/gateway/type_requests.cpp": (1, "holders list only by key"),
    "lib/service/calls/watched_type.cpp": (2, "each place has its own watch of a type"),
    "lib/threaded_watch.cpp": (1, "the same"),
    "lib/service/calls/joins.cpp": (2, "a reference may lead to another place"),
    "lib/service/rules/write.cpp": (1, "the same"),
    "lib/service/rules/references.cpp": (5, "so may a cascade"),
    "lib/service/rules/cleanup.cpp": (1, "the same"),
    "lib/service/rules/audit.cpp": (1, "only holders have a schema"),
    "python/dunlin/_changes.py": (2, "it refuses a class that has changed its place"),
    "lib/service/calls/backfill.cpp": (4, "the line that ends a change goes to the schema of each place"),
    "python/dunlin/_inspector.py": (1, "it keeps sharded classes out of main"),
}


def test_few_other_lines_ask_for_the_place():
    """Add to the interface `place` instead of to this list."""
    found = {}
    for path in (one for folder in ("lib", "cli", "python") for one in (ROOT / folder).rglob("*") if one.suffix in (".cpp", ".hpp", ".py")):
        name = path.relative_to(ROOT).as_posix()
        if not name.startswith(PLACES + BELOW + DECLARATIONS) and (count := sum(bool(ASKS.search(line)) for line in path.read_text().splitlines())):
            found[name] = count
    assert found == {name: count for name, (count, _) in MAY_ASK.items()}
