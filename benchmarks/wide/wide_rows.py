"""The rows of the wide table. `wide_rows.py GROUP N` runs one group in the current folder.

The tool and the rows in C++ come from the folder $DUNLIN_PROGRAMS.
"""

# A timed lambda takes several steps as a tuple or a list.
# mypy: disable-error-code="func-returns-value"

import asyncio
import http.client
import json
import os
import socket
import sqlite3
import subprocess
import sys
import threading
import time
from collections.abc import Iterable
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

import dunlin
import pydantic
import wide_timing
from wide_timing import bulk, each

PROGRAMS = Path(os.environ["DUNLIN_PROGRAMS"])
TOOL = str(PROGRAMS / "dunlin")
WORDS = [f"w{k}x" for k in range(1000)]
MOMENT = datetime(2026, 1, 1, tzinfo=UTC)


def row(k: int) -> dict[str, Any]:
    return {
        "title": f"{WORDS[k % 1000]} {WORDS[k * 7 % 997]} common",
        "owner": k % 20,
        "score": k * 7919 % 100003,
        "state": k % 5,
        "made": MOMENT,
    }


class Task(dunlin.Object):
    title: dunlin.Searchable[str]
    owner: dunlin.Indexed[int]
    score: dunlin.Indexed[int]
    state: int
    made: datetime


def sqlite(path: str = "rival.db") -> sqlite3.Connection:
    db = sqlite3.connect(path)
    db.executescript(
        "PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; CREATE TABLE IF NOT EXISTS t(key TEXT PRIMARY KEY, title, owner, score, state, made)"
    )
    return db


def fill_sqlite(db: sqlite3.Connection, n: int) -> None:
    db.executemany(
        "INSERT INTO t VALUES (?,?,?,?,?,?)", ((f"k{k}", *list(row(k).values())[:4], str(MOMENT)) for k in range(n))
    )
    db.commit()


def sql(db: sqlite3.Connection, text: str, *values: object) -> list[Any]:
    found = db.execute(text, values).fetchall()
    db.commit()
    return found


def objects(n: int) -> None:
    db, node = sqlite(), dunlin.Node(data="state")
    node.start()
    tasks, saved = node.all(Task), lambda _=None: node.receipt().saved()
    bulk(
        "create_many, saved /obj",
        n,
        lambda: saved(node.create_many(Task, ({"key": f"k{k}", **row(k)} for k in range(n)))),
        lambda: fill_sqlite(db, n),
    )
    bulk(
        "first query builds an index /obj",
        n,
        lambda: tasks.where(owner=1).count(),
        lambda: sql(db, "CREATE INDEX o ON t(owner)"),
    )
    tasks.order_by("score").limit(1).rows(), sql(db, "CREATE INDEX s ON t(score)")
    everything = lambda: sql(db, "SELECT * FROM t")
    for state in "warm", "cold":
        for name, work, rival in [
            ("loop over keys", lambda q: list(q), lambda: sql(db, "SELECT key FROM t ORDER BY key")),
            (
                "objects(), 5 fields",
                lambda q: [(t.title, t.owner, t.score, t.state, t.made) for t in q.objects()],
                everything,
            ),
            ("json()", lambda q: list(q.json()), everything),
            ("load(keys)", lambda q: node.load(Task, [f"k{k}" for k in range(n)]), everything),
            (
                "scan().where().count()",
                lambda q: q.scan().where(state=3).count(),
                lambda: sql(db, "SELECT count(*) FROM t WHERE state=3"),
            ),
            (
                "scan().sum(by)",
                lambda q: q.scan().sum("score", by="state"),
                lambda: sql(db, "SELECT sum(score) FROM t GROUP BY state"),
            ),
            (
                "loop over scan().where()",
                lambda q: list(q.scan().where(state__gte=0)),
                lambda: sql(db, "SELECT key FROM t WHERE state>=0"),
            ),
            ("scan().where().json()", lambda q: list(q.scan().where(state__gte=0).json()), everything),
            (
                "loop over scan().order_by()",
                lambda q: list(q.scan().order_by("state")),
                lambda: sql(db, "SELECT key FROM t ORDER BY state"),
            ),
            (
                "loop over order_by(indexed)",
                lambda q: list(q.order_by("score")),
                lambda: sql(db, "SELECT key FROM t ORDER BY score"),
            ),
            (
                "loop over where(range).order_by(other)",
                lambda q: list(q.where(owner__gte=0).order_by("score")),
                lambda: sql(db, "SELECT key FROM t WHERE owner>=0 ORDER BY score"),
            ),
        ]:
            if state == "cold":
                node.stop()
                node.start()
            bulk(f"{state}: {name} /obj", n, partial(work, node.all(Task)), rival)
    tasks = node.all(Task)
    live, rows = list(tasks.objects()), [row(k) for k in range(n)]

    class Shown(pydantic.BaseModel):
        title: str
        owner: int
        score: int
        state: int
        made: datetime

    as_dunlin, as_model, models = (
        pydantic.TypeAdapter(list[Task]),
        pydantic.TypeAdapter(list[Shown]),
        [Shown(**one) for one in rows],
    )
    bulk("plain() /obj", n, lambda: [dunlin.plain(t) for t in live], lambda: [dict(r) for r in rows])
    bulk("pydantic dump_json /obj", n, lambda: as_dunlin.dump_json(live), lambda: as_model.dump_json(models))
    bulk("snapshot() /obj", n, lambda: [dunlin.snapshot(t) for t in live], lambda: [dict(r) for r in rows])
    live.clear()
    each("count()", lambda k: tasks.count(), lambda k: sql(db, "SELECT count(*) FROM t"))
    each(
        "where().first()",
        lambda k: tasks.where(score=k * 7919 % 100003).first(),
        lambda k: sql(db, "SELECT * FROM t WHERE score=?", k * 7919 % 100003),
    )
    each(
        "where().exists()",
        lambda k: tasks.where(owner=k % 20).exists(),
        lambda k: sql(db, "SELECT 1 FROM t WHERE owner=? LIMIT 1", k % 20),
    )
    each(
        "where(indexed, plain).first()",
        lambda k: tasks.where(owner=3, state=3).first(),
        lambda k: sql(db, "SELECT * FROM t WHERE owner=3 AND state=3 LIMIT 1"),
    )
    each(
        "page of 20, default total",
        lambda k: tasks.where(owner=k % 20).limit(20).page(),
        lambda k: sql(db, "SELECT * FROM t WHERE owner=? LIMIT 20", k % 20),
    )
    each(
        "page of 20, exclude()",
        lambda k: tasks.exclude(state=1).order_by("score").limit(20).page(),
        lambda k: sql(db, "SELECT * FROM t WHERE state!=1 ORDER BY score LIMIT 20"),
    )
    each(
        "page of 20, Q or Q",
        lambda k: tasks.where(dunlin.Q(owner=1) | dunlin.Q(score__lt=50)).limit(20).page(),
        lambda k: sql(db, "SELECT * FROM t WHERE owner=1 OR score<50 LIMIT 20"),
    )
    each(
        "keys(prefix), 20",
        lambda k: tasks.keys(prefix="k1", limit=20),
        lambda k: sql(db, "SELECT key FROM t WHERE key>='k1' LIMIT 20"),
    )
    each(
        "rank()",
        lambda k: tasks.order_by("score").rank(f"k{k % n}"),
        lambda k: sql(db, "SELECT count(*) FROM t WHERE score<?", k * 7919 % 100003),
    )
    each(
        "count_by(), 20 values",
        lambda k: tasks.count_by("owner"),
        lambda k: sql(db, "SELECT owner, count(*) FROM t GROUP BY owner"),
    )
    db.executescript("CREATE VIRTUAL TABLE f USING fts5(title)")
    bulk(
        "build a word index /obj",
        n,
        lambda: tasks.where(title__words="w1x").count(),
        lambda: sql(db, "INSERT INTO f SELECT title FROM t"),
    )
    each(
        "search a common word, 20",
        lambda k: tasks.where(title__words="common").limit(20).page(),
        lambda k: sql(db, "SELECT * FROM f WHERE f MATCH 'common' LIMIT 20"),
    )
    each(
        "search a prefix, 20",
        lambda k: tasks.where(title__search="w1").limit(20).page(),
        lambda k: sql(db, "SELECT * FROM f WHERE f MATCH 'w1*' LIMIT 20"),
    )
    each(
        "search a prefix, exists()",
        lambda k: tasks.where(title__search="comm").exists(),
        lambda k: sql(db, "SELECT 1 FROM f WHERE f MATCH 'comm*' LIMIT 1"),
    )
    each(
        "get_or_create(key), exists",
        lambda k: node.get_or_create(Task, f"k{k % n}"),
        lambda k: sql(db, "SELECT * FROM t WHERE key=?", f"k{k % n}"),
    )
    one = node.get(Task, "k1")
    plain: dict[str, int] = {}
    each(
        "node.update(object)",
        lambda k: node.update(one, state=k),
        lambda k: db.execute("UPDATE t SET state=? WHERE key='k1'", (k,)),
    )
    each("assign an int", lambda k: setattr(one, "state", k), lambda k: plain.__setitem__("state", k))
    each(
        "write, then a page",
        lambda k: (setattr(one, "score", k), tasks.order_by("score").limit(20).page()),
        lambda k: (
            db.execute("UPDATE t SET score=? WHERE key='k1'", (k,)),
            db.execute("SELECT * FROM t ORDER BY score LIMIT 20").fetchall(),
        ),
    )
    db.commit()
    bulk(
        "query.update(), saved /obj",
        n,
        lambda: saved(tasks.where(owner__gte=0).update(state=9)),
        lambda: sql(db, "UPDATE t SET state=9 WHERE owner>=0"),
    )
    bulk(
        "scan().update(), saved /obj",
        n,
        lambda: saved(tasks.scan().where(state=9).update(state=8)),
        lambda: sql(db, "UPDATE t SET state=8 WHERE state=9"),
    )
    bulk(
        "query.erase(), saved /obj",
        n,
        lambda: saved(tasks.where(owner__gte=0).erase()),
        lambda: sql(db, "DELETE FROM t WHERE owner>=0"),
    )
    node.stop()


def rules(n: int) -> None:
    class User(dunlin.Object):
        email: dunlin.Unique[str]
        name: str

    class Post(dunlin.Object):
        user: dunlin.Ref[User] = dunlin.field(cascade=True)
        text: str

    class Account(dunlin.Object, transactional=True):
        coins: int
        bank: dunlin.Indexed[int]

    class Ledger(dunlin.Object, transactional=True):
        coins: int
        payments: dunlin.Map[int, int]

    db, node = sqlite(), dunlin.Node(data="state")
    db.executescript(
        "PRAGMA foreign_keys=ON; CREATE TABLE u(key TEXT PRIMARY KEY, email UNIQUE, name); CREATE TABLE a(key TEXT PRIMARY KEY, coins, bank);"
        "CREATE TABLE p(key TEXT PRIMARY KEY, user TEXT REFERENCES u ON DELETE CASCADE, text); CREATE INDEX pu ON p(user); CREATE INDEX ab ON a(bank)"
    )
    node.start()
    saved, many = lambda _=None: node.receipt().saved(), lambda text, rows: (db.executemany(text, rows), db.commit())
    bulk(
        "create_many, unique /obj",
        n,
        lambda: saved(node.create_many(User, ({"key": f"u{k}", "email": f"{k}@x", "name": "n"} for k in range(n)))),
        lambda: many("INSERT INTO u VALUES (?,?,'n')", ((f"u{k}", f"{k}@x") for k in range(n))),
    )
    bulk(
        "create_many, children /obj",
        n,
        lambda: saved(node.create_many(Post, ({"user": "u0", "text": "t"} for k in range(n)))),
        lambda: many("INSERT INTO p VALUES (?,'u0','t')", ((f"p{k}",) for k in range(n))),
    )
    each(
        "get_or_create(unique), exists",
        lambda k: node.get_or_create(User, email=f"{k % n}@x"),
        lambda k: sql(db, "SELECT * FROM u WHERE email=?", f"{k % n}@x"),
    )
    each(
        "page of 20 through a reference",
        lambda k: node.all(Post).where(user__email="0@x").limit(20).page(),
        lambda k: sql(db, "SELECT p.* FROM p JOIN u ON u.key=p.user WHERE email='0@x' LIMIT 20"),
    )

    def cascade() -> None:
        node.erase(node.get(User, "u0"))
        while node.all(Post).count():
            time.sleep(0.05)
        saved()

    bulk("cascade /obj", n, cascade, lambda: sql(db, "DELETE FROM u WHERE key='u0'"))
    bulk(
        "query.erase(), unique, parents /obj",
        n,
        lambda: saved(node.all(User).scan().where(name="n").erase()),
        lambda: sql(db, "DELETE FROM u"),
    )
    bulk(
        "create_many, transactional /obj",
        n,
        lambda: node.create_many(Account, ({"key": f"a{k}", "coins": 5, "bank": 1} for k in range(n))),
        lambda: many("INSERT INTO a VALUES (?,5,1)", ((f"a{k}",) for k in range(n))),
    )
    each(
        "get, transactional",
        lambda k: node.get(Account, f"a{k % n}").coins,
        lambda k: sql(db, "SELECT * FROM a WHERE key=?", f"a{k % n}"),
    )
    each(
        "transaction that reads 1",
        lambda k: node.transact(lambda: node.get(Account, f"a{k % n}").coins),
        lambda k: sql(db, "SELECT * FROM a WHERE key=?", f"a{k % n}"),
    )
    bulk(
        "read-only transaction over all /obj",
        n,
        lambda: node.transact(lambda: sum(a.coins for a in node.all(Account).objects()), read_only=True, timeout=60),
        lambda: sql(db, "SELECT * FROM a"),
    )

    def pay(numbers: Iterable[int]) -> None:
        node.get(Ledger, "l").payments.update(dict.fromkeys(numbers, 1))

    node.create(Ledger, "l")
    for first in range(0, n, 2000):
        node.transact(partial(pay, range(first, min(first + 2000, n))), timeout=60)
    each(
        "transaction beside a map of n",
        lambda k: node.transact(lambda: setattr(node.get(Ledger, "l"), "coins", k), timeout=60),
        lambda k: sql(db, "UPDATE a SET coins=? WHERE key='a1'", k),
        50,
    )
    node.all(Account).where(bank=1).count()
    bulk(
        "query.update(), transactional /obj",
        n,
        lambda: node.all(Account).where(bank=1).update(coins=6),
        lambda: sql(db, "UPDATE a SET coins=6 WHERE bank=1"),
    )
    node.stop()


def collections(n: int) -> None:
    class Entry(dunlin.Object):
        name: str
        amount: int

    class Box(dunlin.Object):
        numbers: dunlin.Set[int]
        names: dunlin.Map[str, str]
        counts: dunlin.Map[str, dunlin.Counter]
        parts: dunlin.Map[str, Entry]
        lines: dunlin.List[str]
        entries: dunlin.List[Entry]
        text: dunlin.Text
        tree: dunlin.Tree[str]
        data: dunlin.Json
        title: str

    node = dunlin.Node(data="state")
    keys = [f"k{k}" for k in range(n)]
    box = lambda name: node.open(Box, name)
    b = box("set")
    s: set[int] = set()
    d: dict[str, str] = {}
    l: list[str] = []
    bulk("Set.update /elem", n, lambda: b.numbers.update(range(n)), lambda: s.update(range(n)))
    bulk("Set, loop /elem", n, lambda: list(b.numbers), lambda: list(s))
    each("Set, in", lambda k: k in b.numbers, lambda k: k in s)
    each("Set.add", lambda k: b.numbers.add(-k), lambda k: s.add(-k), 100)
    each("Set.add, saved", lambda k: (b.numbers.add(-k - 500), node.receipt().saved()), None, 50)
    each("Set.pop", lambda k: b.numbers.pop(), lambda k: s.pop(), 100)
    each("Set, next(iter())", lambda k: next(iter(b.numbers)), lambda k: next(iter(s)))
    each("Set == small set", lambda k: b.numbers == {1}, lambda k: s == {1})
    b = box("map")
    bulk(
        "Map.update /elem",
        n,
        lambda: b.names.update(dict.fromkeys(keys, "v")),
        lambda: d.update(dict.fromkeys(keys, "v")),
    )
    bulk("Map.items /elem", n, lambda: list(b.names.items()), lambda: list(d.items()))
    bulk("plain(Map) /elem", n, lambda: dunlin.plain(b.names), lambda: dict(d))
    each("Map[key]", lambda k: b.names[keys[k % n]], lambda k: d[keys[k % n]])
    each("Map[key] = value", lambda k: b.names.__setitem__(keys[k % n], "w"), lambda k: d.__setitem__(keys[k % n], "w"))
    each("len(Map)", lambda k: len(b.names), lambda k: len(d))
    each(
        "Map: change, then get() the object", lambda k: (b.names.__setitem__("k1", str(k)), node.get(Box, "map").title)
    )
    each("Map: change, then load() the object", lambda k: (b.names.__setitem__("k1", str(k)), node.load(Box, ["map"])))
    each("Map: node.update() of another field", lambda k: node.update(b, title=str(k)))
    each("Map.pop(key)", lambda k: b.names.pop(keys[k]), lambda k: d.pop(keys[k]), 50)
    each("Map.popitem", lambda k: b.names.popitem(), lambda k: d.popitem(), 50)
    b, plain = box("counts"), dict.fromkeys(keys, 0)

    def add(to: Any) -> None:
        for key in keys:
            to[key] += 1

    bulk("Map of counters, += /elem", n, lambda: add(b.counts), lambda: add(plain))
    bulk("Map of counters, items /elem", n, lambda: list(b.counts.items()), lambda: list(plain.items()))
    b = box("parts")
    bulk(
        "Map of objects, fill /elem",
        n,
        lambda: [setattr(b.parts[key], "amount", 1) for key in keys],
        lambda: {key: {"amount": 1} for key in keys},
    )
    bulk("plain(Map of objects) /elem", n, lambda: dunlin.plain(b.parts), lambda: {key: {"amount": 1} for key in keys})
    b = box("list")
    bulk("List.append /elem", n, lambda: [b.lines.append(key) for key in keys], lambda: [l.append(key) for key in keys])
    bulk("List, loop /elem", n, lambda: list(b.lines), lambda: list(l))
    each("List[index]", lambda k: b.lines[k % n], lambda k: l[k % n])
    each("List[-10:]", lambda k: b.lines[-10:], lambda k: l[-10:])
    each("List, first in", lambda k: "k0" in b.lines, lambda k: "k0" in l)
    each("List: append, then load() the object", lambda k: (b.lines.append("x"), node.load(Box, ["list"])), None, 50)
    each("List.remove(first)", lambda k: b.lines.remove(keys[k]), lambda k: l.remove(keys[k]), 50)
    each("List.pop(0)", lambda k: b.lines.pop(0), lambda k: l.pop(0), 50)
    bulk("List.sort /elem", n, lambda: b.lines.sort(), lambda: l.sort())
    b = box("entries")
    bulk(
        "List of objects, new() /elem",
        n,
        lambda: [setattr(b.entries.new(), "amount", 1) for _ in keys],
        lambda: [{"amount": 1} for _ in keys],
    )
    each("List of objects [-10:]", lambda k: b.entries[-10:], lambda k: l[-10:])
    b = box("text")
    b.text = "0123456789" * n
    each("splice(), 10 n characters", lambda k: dunlin.splice(b, "text", 5, 0, "x"))
    b = box("tree")
    bulk(
        "Tree.add /elem",
        n,
        lambda: [b.tree.add(key, "v", parent=keys[k // 10] if k >= 10 else None) for k, key in enumerate(keys)],
    )
    each("Tree.children", lambda k: b.tree.children("k1"))
    b = box("json")
    b.data = value = dict.fromkeys(keys, 1)
    each("Json[key]", lambda k: b.data["k1"], lambda k: value["k1"])
    node.stop()


def services(n: int) -> None:
    class Session(dunlin.Object):
        user: str
        expires: dunlin.Expiry

    class Page(dunlin.Object):
        visits: dunlin.Indexed[dunlin.Counter]

    db, node = sqlite(), dunlin.Node(data="state")
    queue, done, ran = node.queue("q"), threading.Event(), []
    node.start()
    bulk(
        "push a job /obj",
        n,
        lambda: ([queue.push("x") for _ in range(n)], node.receipt().saved()),
        lambda: fill_sqlite(db, n),
    )

    def work() -> None:
        queue.work()(lambda job: (ran.append(1), len(ran) >= n and done.set()))
        assert done.wait(120)

    bulk(
        "run a job, plain function /obj",
        n,
        work,
        lambda: (
            [db.execute("DELETE FROM t WHERE key=? RETURNING *", (f"k{k}",)).fetchall() for k in range(n)]
            and db.commit()
        ),
    )
    later, count, ended = node.queue("later"), [], threading.Event()
    for _ in range(n):
        later.push("x")

    async def job(_: dunlin.Job) -> None:
        count.append(1)
        if len(count) >= n:
            ended.set()

    bulk("run a job, async function /obj", n, lambda: (later.work()(job), ended.wait(120)))

    def expire() -> None:
        for k in range(n):
            one = node.open(Session, f"s{k}")
            one.user = "ada"
            one.expires.after(0.5)
        node.receipt().saved()
        time.sleep(3)

    bulk("write with an expiry, and expire /obj", n, expire, lambda: (fill_sqlite(db, n), sql(db, "DELETE FROM t")))
    pages = [node.open(Page, f"p{k}") for k in range(n)]

    def visit(k: int) -> None:
        pages[k % n].visits += 1

    with node.watch(Page) as changes:
        each("watch a class: change and report", lambda k: (visit(k), changes.next(5)))
    for k in range(n):
        visit(k)
    with node.all(Page).order_by("-visits").limit(10).watch() as tops:
        tops.next(5)
        each("watch a top ten: change and report", lambda k: (visit(0), tops.next(5)))
    watches: list[Any] = []
    bulk("open a watch of one object /obj", n, lambda: watches.extend(node.watch(page) for page in pages))
    bulk("close them /obj", n, lambda: [one.close() for one in watches])
    each("next_number()", lambda k: node.next_number("n"), None, 200)
    each("status()", lambda k: node.status())
    each("metrics()", lambda k: node.metrics())

    async def gets() -> None:
        for k in range(n):
            await node.aget(Page, f"p{k}")

    bulk("await aget() /obj", n, lambda: asyncio.run(gets()))
    node.stop()


def shards(n: int) -> None:
    db, node = sqlite(), dunlin.Node(data="state")
    devices = node.sharded("devices")

    class Device(dunlin.Object, sharded=devices):
        owner: dunlin.Indexed[int]
        uses: dunlin.Counter

    @devices.function
    def echo(here: dunlin.Space, key: str) -> int:
        return 1

    bulk("sharded: start and first count", 1, lambda: (node.start(), node.all(Device).count()))
    bulk(
        "sharded: create_many /obj",
        n,
        lambda: node.create_many(Device, ({"key": f"k{k}", "owner": k % 20} for k in range(n))),
        lambda: fill_sqlite(db, n),
    )
    sql(db, "CREATE INDEX o ON t(owner)")
    each(
        "sharded: get",
        lambda k: node.get(Device, f"k{k % n}"),
        lambda k: sql(db, "SELECT * FROM t WHERE key=?", f"k{k % n}"),
    )
    each("sharded: call a function", lambda k: echo(f"k{k}"))
    each("sharded: count()", lambda k: node.all(Device).count(), lambda k: sql(db, "SELECT count(*) FROM t"))
    each(
        "sharded: page of 20",
        lambda k: node.all(Device).where(owner=3).limit(20).page(),
        lambda k: sql(db, "SELECT * FROM t WHERE owner=3 LIMIT 20"),
    )
    bulk("sharded: objects() /obj", n, lambda: list(node.all(Device).objects()), lambda: sql(db, "SELECT * FROM t"))
    bulk(
        "sharded: query.update() /obj",
        n,
        lambda: node.all(Device).where(owner__gte=0).update(owner=1),
        lambda: sql(db, "UPDATE t SET owner=1"),
    )
    bulk("sharded: stop", 1, node.stop)


def spaces(n: int) -> None:
    class Page(dunlin.Object):
        visits: dunlin.Counter

    n, node, opened = n // 20, dunlin.Node(data="state"), []
    node.start()

    def use() -> None:
        for k in range(n):
            opened.append(node.space(f"s{k}"))
            opened[-1].open(Page, "p").visits += 1
        opened[-1].receipt().saved()

    bulk(
        "n/20 spaces: make and write /space",
        n,
        use,
        lambda: [(db := sqlite(f"s{k}.db"), fill_sqlite(db, 1), db.close()) for k in range(n)],
    )
    bulk("n/20 spaces: idle for 1 s", 1, lambda: time.sleep(1))
    each("n/20 spaces: status()", lambda k: node.status())
    bulk("n/20 spaces: stop /space", n, node.stop)
    bulk("n/20 spaces: start, read one", 1, lambda: (node.start(), node.space("s0").open(Page, "p").visits))
    bulk(
        "n/20 spaces: open, read, close /space",
        n,
        lambda: [(one := node.space(f"s{k}"), one.open(Page, "p").visits, one.close()) for k in range(n)],
    )
    node.stop()


def tool(n: int) -> None:
    def run(*words: str) -> None:
        ended = subprocess.run(
            words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, timeout=600, check=False
        )
        assert not ended.returncode, ended.stderr

    bulk(
        "python -c 'import dunlin'",
        1,
        lambda: run(sys.executable, "-c", "import dunlin"),
        lambda: run(sys.executable, "-c", "import sqlite3"),
    )
    bulk("dunlin --version", 1, lambda: run(TOOL, "--version"), lambda: run("true"))
    db, node = sqlite(), dunlin.Node(data="state")
    node.declare(Task)
    bulk(
        "new folder: start, write, stop",
        1,
        lambda: (node.create(Task, "first"), node.stop()),
        lambda: (new := sqlite("new.db"), fill_sqlite(new, 1), new.close()),
    )

    def fresh(_: int) -> None:
        with dunlin.Node(data=":memory:") as one:
            one.create(Task, "first")

    each("no file: start, write, stop", fresh, lambda k: fill_sqlite(sqlite(":memory:"), 1))
    Path("in.jsonl").write_text("".join(json.dumps({"key": f"k{k}", **row(k)}, default=str) + "\n" for k in range(n)))
    node.start()
    load = lambda: (
        db.executemany(
            "INSERT INTO t VALUES (?,?,?,?,?,?)",
            (list(json.loads(line).values()) for line in Path("in.jsonl").read_text().splitlines()),
        ),
        db.commit(),
    )
    bulk(
        "dunlin import, and the stop /obj",
        n,
        lambda: (run(TOOL, "import", "state", "in.jsonl", "--type", "Task"), node.stop()),
        load,
    )
    bulk(
        "start, get, stop",
        1,
        lambda: (node.start(), node.get(Task, "k1"), node.stop()),
        lambda: (new := sqlite(), sql(new, "SELECT * FROM t WHERE key='k1'"), new.close()),
    )
    node.start()
    dump = lambda: Path("rival.jsonl").write_text(
        "".join(
            line + "\n"
            for (line,) in db.execute(
                "SELECT json_object('key',key,'title',title,'owner',owner,'score',score,'state',state,'made',made) FROM t"
            )
        )
    )
    copy = lambda: db.backup(sqlite3.connect(f"copy{time.monotonic_ns()}.db"))
    check = lambda: sql(db, "PRAGMA integrity_check")
    bulk("dunlin get", 1, lambda: run(TOOL, "get", "state", "Task", "k1"))
    for name, words, rival in [
        ("ls", ["ls", "state", "Task"], lambda: sql(db, "SELECT key FROM t ORDER BY key")),
        ("ls --objects", ["ls", "state", "Task", "--objects"], dump),
        (
            "query --scan",
            ["query", "state", "Task", "state__gte=0", "--scan"],
            lambda: sql(db, "SELECT key FROM t WHERE state>=0"),
        ),
        ("du", ["du", "state"], lambda: sql(db, "SELECT key FROM t ORDER BY length(title) LIMIT 10")),
        ("backup", ["backup", "state", "b.db"], copy),
        ("verify, a backup", ["verify", "b.db"], check),
        ("restore", ["restore", "b.db", "r.db", "--new-cluster"], copy),
        ("export", ["export", "state", "out.jsonl"], dump),
        ("export --format sqlite", ["export", "state", "out.db", "--format", "sqlite"], copy),
        ("import, all exist", ["import", "state", "out.jsonl"], None),
    ]:
        bulk(f"dunlin {name} /obj", n, partial(run, TOOL, *words), rival)
    node.stop()


def gateway(n: int) -> None:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = free.getsockname()[1]
    Path("types.json").write_text(
        json.dumps(
            {
                "task": {"title": "string", "score": "indexed<counter>", "state": "counter"},
                "box": {"tags": "set<string>", "hits": "counter"},
            }
        )
    )
    server = subprocess.Popen(
        [TOOL, "serve", "--anonymous", "--types", "types.json", "--http", f"127.0.0.1:{port}"],
        env=os.environ | {"DUNLIN_DATA": "g.db"},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        for _ in range(200):
            try:
                (link := http.client.HTTPConnection("127.0.0.1", port)).connect()
                break
            except OSError:
                time.sleep(0.05)

        def ask(method: str, path: str, body: object = None, **headers: str) -> bytes:
            link.request(method, path, json.dumps(body) if body else None, headers)
            text = (answer := link.getresponse()).read()
            assert answer.status < 300, text
            return text

        def follow(path: str) -> None:
            while path:
                path = json.loads(ask("GET", path))["next"]

        wide_timing.server.append(server.pid)
        for k in range(n):
            ask(
                "PATCH",
                f"/v1/main/task/k{k}",
                [{"op": "set", "path": "/title", "value": "a title"}, {"op": "add", "path": "/score", "value": k + 1}],
            )
        for first in range(0, n, 200):
            ask(
                "PATCH",
                "/v1/main/box/b",
                [{"op": "insert", "path": "/tags", "value": f"t{k}"} for k in range(first, first + 200)],
                Prefer="return=minimal",
            )
        time.sleep(0.5)
        hit = {"op": "add", "path": "/hits", "value": 1}
        each("HTTP: GET", lambda k: ask("GET", f"/v1/main/task/k{k % n}"), None, 300)
        each(
            "HTTP: top ten with objects",
            lambda k: ask("GET", "/v1/main/task?order=score&descending&limit=10&objects"),
            None,
            300,
        )
        each("HTTP: ?count", lambda k: ask("GET", "/v1/main/task?count"), None, 300)
        each("HTTP: PATCH beside a set of n", lambda k: ask("PATCH", "/v1/main/box/b", hit), None, 300)
        each(
            "HTTP: the same, return=minimal",
            lambda k: ask("PATCH", "/v1/main/box/b", hit, Prefer="return=minimal"),
            None,
            300,
        )
        bulk("HTTP: all keys /obj", n, lambda: follow("/v1/main/task"))
        bulk("HTTP: all objects /obj", n, lambda: follow("/v1/main/task?objects"))
        bulk("HTTP: all, by an index /obj", n, lambda: follow("/v1/main/task?order=score&objects"))
        bulk("HTTP: all, by a scan /obj", n, lambda: follow("/v1/main/task?scan&where.state=0"))
        each("HTTP: /metrics", lambda k: ask("GET", "/metrics"), None, 100)
    finally:
        server.terminate()
        server.wait()


def cpp(n: int) -> None:
    subprocess.run([PROGRAMS / "wide", str(n)], check=True)


if __name__ == "__main__":
    globals()[sys.argv[1]](int(sys.argv[2]))
