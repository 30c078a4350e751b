"""Random queries give what plain Python gives, and what SQLite gives on the export. Then the promises of docs/guides/queries.md."""

import asyncio
import collections
import functools
import json
import operator
import random
import re
import sqlite3
import types
import unicodedata
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from urllib.parse import urlencode

import dunlin
import pandas as pd
import pytest
from dunlin import Indexed, Q, Ref
from test_inspector import call
from test_transactions import tool

WORDS = ["", "a", "A", "ab", "Straße", "STRASSE", "ΣΑΣ", "σας", "été", "Été x", "x-ray ab", "😀", "it's 5%"]
VALUES = {
    "title": WORDS,
    "note": [*WORDS, None],
    "rank": [-300, -1, 0, 1, 2**62],
    "year": [None, 0, 1999, 2020],
    "done": [False, True],
    "price": [None, Decimal(0), Decimal("0.1"), Decimal("-12.25"), Decimal(1000)],
}
COMPARISONS = {"gt": (operator.gt, ">"), "gte": (operator.ge, ">="), "lt": (operator.lt, "<"), "lte": (operator.le, "<=")}


def words(text):
    return re.findall(r"\w+", text.casefold())


OF_TEXT = {
    "startswith": (str.startswith, "instr({}, ?) = 1"),
    "contains": (operator.contains, "instr({}, ?) > 0"),
    "endswith": (str.endswith, "instr({} || '$', ? || '$') > 0"),
    "iexact": (lambda a, b: a.casefold() == b.casefold(), "fold({}) = fold(?)"),
    "istartswith": (lambda a, b: a.casefold().startswith(b.casefold()), "instr(fold({}), fold(?)) = 1"),
    "icontains": (lambda a, b: b.casefold() in a.casefold(), "instr(fold({}), fold(?)) > 0"),
    "words": (lambda a, b: set() < set(words(b)) <= set(words(a)), "words({}, ?)"),
    "search": (lambda a, b: bool(words(b)) and all(any(w.startswith(x) for w in words(a)) for x in words(b)), "search({}, ?)"),
}
Case = collections.namedtuple("Case", "q holds sql values")


def library_on(node, suffix="", **options):
    class Shelf(dunlin.Object, name=f"Shelf{suffix}", **{**options, "sharded": None}):
        title: Indexed[str]
        year: int | None

    class Volume(dunlin.Object, name=f"Volume{suffix}", **options):
        title: Indexed[str]
        note: str | None
        rank: Indexed[int]
        year: Indexed[int | None]
        done: bool
        price: Decimal | None
        tags: Indexed[dunlin.Set[str]]
        shelf: Ref[Shelf] | None

    class Loan(dunlin.Object, **options):
        volume: Ref[Volume]
        rank: Indexed[int]
        done: bool

    return types.SimpleNamespace(node=node, Shelf=Shelf, Volume=Volume, Loan=Loan, all=node.all(Volume))


class World:
    def __init__(self, of, seed):
        self.of, self.draw = of, random.Random(seed)
        self.rows = {of.Shelf: {}, of.Volume: {}, of.Loan: {}}
        self.change(150)

    def change(self, count):
        draw, node = self.draw, self.of.node
        for cls, size in draw.choices(list(zip(self.rows, (6, 70, 30), strict=True)), (1, 8, 3), k=count):
            key, rows = f"k{draw.randrange(size)}", self.rows[cls]
            choices = VALUES | {"tags": [set(draw.sample(WORDS[:6], draw.randrange(3)))], "shelf": [None, *(f"k{n}" for n in range(7))]}
            values = {name: draw.choice(choices.get(name, [f"k{n}" for n in range(70)])) for name in cls._forms}
            node.update(node.get(cls, key), **values) if key in rows else node.create(cls, key, **values)
            rows[key] = {**values, "key": key}
            if draw.random() < 0.1:
                node.erase(node.get(cls, rows.pop(key)["key"]))

    def leaf(self, name, path="", column=None):
        choices, column = VALUES[name], column or ("CAST(price AS REAL)" if name == "price" else name)
        how = self.draw.choice(["exact", "exact", "in", "isnull", *COMPARISONS, *(OF_TEXT if "a" in choices else ())])
        value = self.draw.choice([one for one in choices if one is not None])
        if how == "in":
            value = self.draw.sample(choices, 2)
            holds, sql, values = value.__contains__, f"{column} IS ? OR {column} IS ?", value
        elif how == "isnull":
            value = self.draw.random() < 0.5 and not path
            holds, sql, values = lambda v: (v is None) == value, f"({column} IS NULL) = ?", [value]
        else:
            test, sql = OF_TEXT.get(how) or COMPARISONS.get(how, (operator.eq, "="))
            holds, sql, values = lambda v: v is not None and test(v, value), sql.format(column) if how in OF_TEXT else f"{column} {sql} ?", [value]
        values = [float(one) if isinstance(one, Decimal) else one for one in values]
        return Case({f"{path}{name}__{how}": value}, lambda row: holds(row[name]), f"coalesce({sql}, 0)", values)

    def condition(self, depth):
        draw, shelves, loans = self.draw, self.rows[self.of.Shelf], self.rows[self.of.Loan]
        form = draw.choice(["field"] * 5 + ["tag", "shelf", "loan", "key"] + ["and", "and", "or", "not"] * 2 * depth)
        if form in ("and", "or"):
            a, b, join = self.condition(depth - 1), self.condition(depth - 1), getattr(operator, form + "_")
            second = ~~b.q if "Loan" in a.sql and "Loan" in b.sql else b.q  # so each may hold for another loan
            return Case(join(a.q, second), lambda r: join(a.holds(r), b.holds(r)), f"({a.sql} {form} {b.sql})", a.values + b.values)
        if form == "not":
            a = self.condition(depth - 1)
            return Case(~a.q, lambda r: not a.holds(r), f"(NOT {a.sql})", a.values)
        if form == "key":
            keys = [f"k{draw.randrange(80)}" for _ in range(3)]
            return Case(Q(key__in=keys), lambda r: r["key"] in keys, "key IN (?, ?, ?)", keys)
        if form == "tag":
            tag, how = draw.choice(WORDS[:6]), draw.choice(list(OF_TEXT)[:6])
            test, sql = OF_TEXT[how]
            sql = f"key IN (SELECT key FROM Volume_tags WHERE {sql.format('value')})"
            return Case(Q(**{f"tags__{how}": tag}), lambda r: any(test(one, tag) for one in r["tags"]), sql, [tag])
        if form == "shelf":
            a = self.leaf(draw.choice(["title", "year"]), "shelf__")
            sql = f"EXISTS (SELECT 1 FROM Shelf WHERE key = shelf AND {a.sql})"
            return Case(Q(**a.q), lambda r: r["shelf"] in shelves and a.holds(shelves[r["shelf"]]), sql, a.values)
        if form == "loan":
            a, b = self.leaf("rank", "loan__"), self.leaf("done", "loan__")
            lent = {one["volume"] for one in loans.values() if a.holds(one) and b.holds(one)}
            return Case(draw.choice([Q(**a.q, **b.q), Q(**a.q) & (Q(**b.q) | Q(loan__rank=7))]), lambda r: r["key"] in lent, f"key IN (SELECT volume FROM Loan WHERE {a.sql} AND {b.sql})", a.values + b.values)
        a = self.leaf(draw.choice(list(VALUES)))
        return a._replace(q=Q(**a.q))

    def check(self, database=None):
        """Returns whether an index has narrowed the query."""
        draw, test = self.draw, self.condition(self.draw.randrange(3))
        order = [draw.choice(["", "-"]) + name for name in draw.sample([*VALUES, "key"], draw.randrange(4))]
        right = sorted(filter(test.holds, self.rows[self.of.Volume].values()), key=lambda r: r["key"], reverse="".join(order).startswith("-"))
        for one in reversed(order):
            name = one.lstrip("-")
            right.sort(key=lambda r, name=name: (r[name] is not None, r[name]), reverse=one[0] == "-")
        keys, why = [row["key"] for row in right], (test.sql, test.values, order)
        if database:
            assert {key for (key,) in database.execute(f"SELECT key FROM Volume WHERE {test.sql}", test.values)} == set(keys), why
        query = (self.of.all.order_by(*order) if order else self.of.all).where(test.q)
        try:
            is_narrowed = query.explain().index != "scan"
        except dunlin.BadCall:
            query, is_narrowed = query.scan(), False
        assert query.count() == len(keys), why
        size, skipped = draw.randrange(1, 20), draw.randrange(3)
        for paged in (query.limit(size), query.without_total().limit(size)):
            page = paged.skip(skipped).rows()
            found = list(page)
            while page.has_more:
                page = paged.after(page[-1]).rows()
                assert not hasattr(page, "total") or (page.first, page.total) == (skipped + len(found), len(keys)), why
                found += page
            assert [row.key for row in found] == keys[skipped:], why
        first = query.first()
        assert ([dunlin.key(first)] if first else [], query.exists()) == (keys[:1], bool(keys)), why
        assert not keys or dunlin.key(query.last()) == keys[-1], why
        assert query.rank("k5") == (keys.index("k5") if "k5" in keys else None), why
        assert dict(query.count_by("tags")) == collections.Counter(tag for row in right for tag in row["tags"]), why
        self.check_sums(query, right, draw.choice(["rank", "price"]), tuple(draw.sample(list(VALUES), draw.randrange(1, 3))))
        return is_narrowed

    @staticmethod
    def check_sums(query, rows, field, by):
        groups = collections.defaultdict(list)
        for row in rows:
            groups[tuple(row[name] for name in by)].append(row[field])
        found = query.aggregate(field, by=by)
        assert set(found) == set(groups)
        for group, values in groups.items():
            v = [one for one in values if one is not None]
            assert found[group] == (len(values), len(v), sum(v), min(v, default=None), max(v, default=None), sum(v) / len(v) if v else None)


def exported(node, prefix=""):
    tool(node, "export", "report.db", "--format", "sqlite")
    database = sqlite3.connect("report.db")
    database.create_function("fold", 1, lambda text: text and text.casefold())
    for name in ("words", "search"):
        database.create_function(name, 2, lambda a, b, name=name: a is not None and OF_TEXT[name][0](a, b))
    for table in ("Volume", "Volume_tags", "Loan") if prefix else ():
        database.execute(f"CREATE TEMP VIEW {table} AS SELECT * FROM {prefix}{table}")
    return database


@pytest.fixture
def served():
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        yield node


@pytest.mark.parametrize("is_sharded", [False, True])
def test_random_queries(served, is_sharded):
    world = World(library_on(served, sharded=served.sharded("s", shards=3) if is_sharded else None), is_sharded)
    database = exported(served, "s_" * is_sharded)
    narrowed = sum(world.check(database) for _ in range(120))
    assert 30 < narrowed < 100
    for _ in range(80):
        world.change(2)
        world.check()


@pytest.mark.parametrize("is_sharded", [False, True])
def test_random_queries_see_the_changes_of_their_transaction(served, is_sharded):
    world = World(library_on(served, transactional=True, sharded=served.sharded("s", shards=3) if is_sharded else None), 2)
    for _ in range(50):
        served.transact(lambda: (world.change(5), world.check()), timeout=100)


@pytest.fixture
def library(served, request):
    of = library_on(served, getattr(request, "param", ""))
    served.create_many(of.Shelf, ({"key": f"s{n}", "title": f"shelf {n}", "year": n % 2} for n in range(300)))
    rows = ({"key": f"{n:04}", "title": f"common w{n % 500}x", "rank": n // 3, "shelf": f"s{n % 300}", "done": n < 300} for n in range(3000))
    assert served.create_many(of.Volume, rows) == 3000
    return of


def test_a_query_examines_what_its_best_index_gives(library):
    def explained(query):
        found = query.explain()
        return found.index, found.examined, found.rows

    volumes = library.all
    assert explained(volumes.where(shelf="s7")) == ("shelf", 0, 10)
    assert explained(volumes.where(year=None, shelf="s7", done=True)) == ("shelf", 10, 1)
    assert explained(volumes.where(title__search="COMMON w17x")) == ("words(title)", 6, 6)
    assert explained(volumes.where(Q(rank=999) | Q(title__iexact="Common W1x"))) == ("rank or fold(title)", 9, 9)
    assert explained(volumes.where(shelf__title="shelf 7")) == ("shelf", 10, 10)
    assert explained(volumes.where(rank=0, shelf__year=0))[1:] == (3, 2)
    assert explained(volumes.order_by("-rank", "done").limit(4)) == ("rank", 6, 4)
    assert explained(volumes.where(year=None, done=True).without_total().limit(5)) == ("year", 6, 5)
    assert explained(volumes.where(done=True).scan().limit(1)) == ("scan", 3000, 1)
    assert explained(volumes.exclude(done=False).without_total().limit(5))[1:] == (6, 5)
    assert volumes.exclude(rank=1).count() == 2997
    for query in (volumes.where(done=True), volumes.exclude(rank=1).where(done=True), volumes.where(Q(rank=1) | Q(done=True)), volumes.where(shelf__year=0)):
        with pytest.raises(dunlin.BadCall, match=r"scan\(\)"):
            query.count()


def test_loops_and_bulk_changes_meet_each_object_once(library):
    query = library.all.where(title__search="w").order_by("done", "-rank")
    assert [dunlin.key(one) for one in query.objects()] == [row.key for row in query] == [row.key for row in query.limit(3000).rows()]
    assert library.all.where(rank__gte=10).update(rank=5000) == 2970
    assert asyncio.run(library.all.where(rank=5000).exclude(done=True).aerase()) == 2700
    assert library.all.sum("rank") == 270 * 5000 + 3 * 45
    assert dunlin.key(library.all.last()) == "0299"
    for refused in (query.limit(1).erase, query.skip(1).update, functools.partial(query.limit(1).sum, "rank"), query.watch):
        with pytest.raises(dunlin.BadCall):
            refused()


def test_a_loop_over_keys_ends_with_its_last_page(served):
    class Step(dunlin.Object):
        id: dunlin.Key[int]
        done: bool

    served.create(Step, 1, done=True)
    for key in served.all(Step):
        assert key == "1"
        served.create(Step, 2, done=False)


def test_a_missing_object_has_none_in_its_fields(served):
    of = library_on(served)
    served.create(of.Volume, "a", shelf=served.create(of.Shelf, year=1))
    served.create(of.Loan, volume=served.create(of.Volume, "b"))
    assert [row.key for row in of.all.scan().where(shelf__year=None)] == ["b"]
    assert [row.key for row in of.all.scan().exclude(shelf__year=1)] == ["b"]
    assert [row.key for row in of.all.scan().where(loan__isnull=True)] == ["a"]
    assert [row.key for row in of.all.scan().where(loan__isnull=False)] == ["b"]


def test_expressions_have_limits(served):
    volumes = library_on(served).all
    assert not volumes.where(functools.reduce(operator.or_, [Q(rank=n) for n in range(400)], Q())).exists()
    for large in (Q(*[Q(rank=n) for n in range(1001)]), functools.reduce(lambda q, _: ~q, range(40), Q(rank=1))):
        with pytest.raises(dunlin.BadCall, match="at most"):
            volumes.where(large).count()


def test_case_is_folded_as_in_python(served):
    of = library_on(served)
    letters = "".join(c for c in map(chr, range(0x11000)) if unicodedata.ucd_3_2_0.category(c)[0] == "L" and c.casefold() != c)
    served.create(of.Volume, title=letters, note="東京タワー")
    assert of.all.where(title__iexact=letters.casefold(), note__words="京").exists()


@pytest.mark.parametrize("library", ["2"], indirect=True)  # the inspector needs a name that only one class has
def test_the_tool_and_http_take_expressions(library):
    def over_http(**words):
        target = "/v1/main/Volume2?" + urlencode(words)
        return json.loads(call("GET", "/?" + urlencode({"target": target}), app=dunlin.WsgiInspector(library.node, lambda _: "read"))[-1])

    def by_tool(*words):
        return [json.loads(line) for line in tool(library.node, "query", "Volume2", *words).splitlines()]

    condition = json.dumps({"shelf__title": "shelf 7", "or": [{"done": True}, {"not": {"rank__lt": 900}}]})
    rows = [{"key": "0007", "value": [True, 2]}, {"key": "2707", "value": [False, 902]}]
    assert over_http(filter=condition, order="-done,rank")["rows"] == by_tool("--filter", condition, "--order=-done,rank") == rows
    sums = [{"by": [], "objects": 2, "count": 2, "sum": 904, "min": 2, "max": 902, "average": 452}]
    assert over_http(filter=condition, aggregate="rank")["groups"] == by_tool("--filter", condition, "--aggregate", "rank") == sums
    assert by_tool("shelf=s7", "done=true", "--explain") == [{"index": "shelf", "examined": 10, "rows": 1}]
    assert by_tool("title__search=w17x", "--count", "--build") == [6]
    assert over_http(filter='{"done":true}')["status"] == over_http(filter="[")["status"] == 400


def test_the_export_has_proper_types(served):
    class Stop(dunlin.Object):
        minutes: int = 5
        marks: dunlin.Set[int]

    class Trip(dunlin.Object):
        id: dunlin.Key[int]
        begins: datetime
        day: date | None
        lasts: timedelta
        fare: Decimal
        km: float
        photo: bytes
        order: str = "007"
        code: str = dunlin.field(secret=True)
        stops: dunlin.List[Stop]
        seats: dunlin.Map[int, dunlin.Counter]

    begins, fare = datetime(2026, 12, 24, 18, 0, 0, 500000, UTC), "12345678901234567890.05"
    values = {"begins": begins, "day": begins.date(), "lasts": timedelta(hours=2), "fare": Decimal(fare), "km": 0.1, "photo": b"\0\xff"}
    served.create(Trip, 1, **values, code="hush", stops=[{"marks": {3}}], seats={12: 2})
    served.open(Trip, 2).km = float("inf")
    database = exported(served)
    tables = [name for (name,) in database.execute("SELECT name FROM sqlite_schema WHERE type = 'table'")]
    assert {name: sorted(database.execute(f"SELECT * FROM {name}")) for name in tables} == {
        "Trip": [
            (1, "2026-12-24 18:00:00.500000", "2026-12-24", 7200.0, fare, 0.1, b"\0\xff", "007"),
            (2, "1970-01-01 00:00:00.000000", None, 0.0, "0", float("inf"), b"", "007"),
        ],
        "Trip_stops": [(1, 0, 5)],
        "Trip_stops_marks": [(1, 0, 3)],
        "Trip_seats": [(1, 12, 2)],
    }
    frame = pd.read_sql("SELECT * FROM Trip", database, index_col="key", parse_dates={"begins": {"utc": True}})
    assert (frame.begins[1], frame.lasts.sum()) == (begins, 7200)


def test_an_object_without_values_is_on_its_page(served):
    of = library_on(served)
    served.create(of.Shelf, "empty")
    query = served.all(of.Shelf).where(title="")
    assert (len(query.page()), dunlin.key(query.first()), query.erase()) == (1, "empty", 1)


def test_update_many_gives_an_iterator_to_each_object(served):
    class Card(dunlin.Object):
        tags: dunlin.Set[str]
        steps: dunlin.Set[int]

    cards = [served.create(Card, tags={"old"}) for _ in range(3)]
    assert served.update_many(cards, tags=map(str.upper, "ab"), steps=(n for n in (1, 2))) == 3
    assert all(one.tags == {"A", "B"} and one.steps == {1, 2} for one in cards)


def test_a_bulk_erase_spares_an_object_that_has_got_a_child(library):
    async def race():
        erasing = asyncio.create_task(library.all.where(year=None, loan__isnull=True).aerase())
        while library.all.count() == 3000:
            await asyncio.sleep(0)
        library.node.create(library.Loan, volume="2999")
        return await erasing

    assert asyncio.run(race()) == 2999
    assert list(library.all) == ["2999"]


def test_in_finds_an_object_its_reference_and_its_key(served):
    class Member(dunlin.Object):
        id: dunlin.Key[int]
        age: Indexed[int]

    young, old, older = (served.create(Member, n, age=n * 10) for n in (1, 5, 6))
    members = served.all(Member)
    adults = members.where(age__gte=18)
    for query in (members, adults, adults.limit(1), members.order_by("-age")):
        assert all(one in query for one in (old, dunlin.snapshot(old), dunlin.ref(old), 5, "5"))
        assert not any(one in query for one in (None, "", 7, "x", served.space("other").open(Member, 5)))
    assert young not in adults and older not in adults.limit(1) and adults.rows()[0] in adults


def test_integer_keys_compare_as_numbers(served):
    class Invoice(dunlin.Object):
        id: dunlin.Key[int]
        paid: bool

    row = {}
    served.create_many(Invoice, (row.update(id=n) or row for n in (2, 9, 10)))
    assert (served.all(Invoice).first().id, served.all(Invoice).last().id) == (2, 10)
    assert tool(served, "query", "Invoice", "id__gt=9", "--scan", "--count") == "1\n"


def test_each_read_runs_a_subquery_again(served):
    class Writer(dunlin.Object):
        banned: Indexed[bool]

    class Post(dunlin.Object):
        by: Ref[Writer]

    writer = served.create(Writer, banned=False)
    served.create(Post, by=writer)
    posts, banned = served.all(Post), served.all(Writer).where(banned=True)
    queries = posts.where(by__in=banned), posts.where(Post.by).one_of(banned), posts.exclude(by__in=banned)
    assert [one.count() for one in queries] == [0, 0, 1]
    writer.banned = True
    assert [one.count() for one in queries] == [asyncio.run(one.acount()) for one in queries] == [1, 1, 0]
    assert queries[0].erase() == 1


def test_conditions_through_one_reference_hold_for_one_object(served):
    of = library_on(served)
    served.create_many(of.Volume, [{"key": "apart"}, {"key": "together"}])
    loans = [("apart", 5, False), ("apart", 1, True), ("together", 5, True)]
    served.create_many(of.Loan, ({"volume": key, "rank": rank, "done": done} for key, rank, done in loans))
    for query in (of.all.where(loan__rank=5, loan__done=True), of.all.where(Q(loan__rank=5) | Q(loan__rank=7), Q(loan__done=True))):
        assert [row.key for row in query] == ["together"]
    assert of.all.where(loan__rank=5).where(loan__done=True).count() == 2


def test_a_tuple_that_was_never_written_is_exported_as_an_empty_one(served):
    class Route(dunlin.Object):
        name: str
        stops: tuple[int, ...]

    served.create(Route, "a", name="unwritten")
    served.create(Route, "b", stops=())
    assert exported(served).execute("SELECT stops FROM Route").fetchall() == [("[]",), ("[]",)]
