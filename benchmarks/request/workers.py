"""The sides of `./run bench request` in Python. request.hpp describes the request, and the C++ files each side.

workers.py dunlin [sibling] | sqlite FILE [batched] | redis [SHA1]

For kept.py, dunlin and SQLite also take these lines:
  add N, read N   N statements that add 1 to one count, or read it
  busy RATE       only dunlin: from now on, a thread makes so many statements a second, on an item that has no part in the total
"""

import os
import sqlite3
import sys
import threading
import time
from typing import Protocol

import dunlin

ITEMS = 10_000
STEPS = (1, 4, 15)


def name_of(item: int) -> str:
    return f"the item {item}"


def link_of(item: int) -> int:
    return item * 7919 % ITEMS


def items_at(origin: int, count: int) -> list[int]:
    return [(origin * 31 + k * 617) % ITEMS for k in range(count)]


class Side(Protocol):
    def requests(self, numbers: range, *, saves: bool) -> int: ...
    def total(self) -> int: ...


class Item(dunlin.Object):
    name: str
    link: int
    count: dunlin.Counter


class Dunlin:
    def __init__(self, sibling: str = "") -> None:
        self.rate = 0
        self.node = dunlin.Node(data=os.environ.pop("DUNLIN_DATA"))
        self.node.start()
        if not sibling and "DUNLIN_JOIN" not in os.environ:
            for k in range(ITEMS):
                item = self.node.open(Item, str(k))
                item.name, item.link = name_of(k), link_of(k)
            self.node.receipt().saved()

    def request(self, origin: int, saves: bool) -> int:
        total, changed = 0, []
        for size in STEPS:
            items = self.node.open_many(Item, map(str, items_at(origin, size)))
            origin = 0
            for item in items:
                origin += item.link
                total += len(item.name) + item.count
            total += origin
            changed.append(items[0])
        with self.node.atomic() as made:
            for item in changed:
                item.count += 1
        if saves:
            made.saved()
        return total

    def requests(self, numbers: range, *, saves: bool) -> int:
        return sum(self.request(number, saves) for number in numbers)

    def add(self, count: int) -> int:
        item = self.node.open(Item, "0")
        for _ in range(count):
            item.count += 1
        return item.count

    def read(self, count: int) -> int:
        item, link = self.node.open(Item, "1"), 0
        for _ in range(count):
            link = item.link
        return link

    def busy(self, rate: int) -> int:
        def work() -> None:
            item, due = self.node.open(Item, "busy"), time.monotonic()
            while self.rate:
                item.count += 1
                due += 1 / rate
                time.sleep(max(0, due - time.monotonic()))

        self.rate = rate
        if rate:
            threading.Thread(target=work, daemon=True).start()
        return rate

    def total(self) -> int:
        return sum(item.count for item in self.node.open_many(Item, map(str, range(ITEMS))))


class Sqlite:
    """One statement reads all items of a step."""

    def __init__(self, path: str, batched: str = "") -> None:
        self.db = sqlite3.connect(path, isolation_level=None).cursor()
        self.is_batched, self.commit_at = bool(batched), 0.0
        self.db.executescript(
            "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA cache_size = -65536;"
            "PRAGMA temp_store = MEMORY; CREATE TABLE item(id INTEGER PRIMARY KEY, name TEXT, link INT, count INT); BEGIN"
        )
        self.db.executemany("INSERT INTO item VALUES(?, ?, ?, 0)", ((k, name_of(k), link_of(k)) for k in range(ITEMS)))
        self.db.execute("COMMIT")
        self.reads = {size: f"SELECT name, link, count FROM item WHERE id IN ({','.join('?' * size)})" for size in STEPS}

    def request(self, origin: int) -> int:
        db, total, changed = self.db, 0, []
        if not db.connection.in_transaction:
            db.execute("BEGIN")
            self.commit_at = time.monotonic() + 0.1
        for size in STEPS:
            keys = items_at(origin, size)
            origin = 0
            for name, link, count in db.execute(self.reads[size], keys).fetchall():
                origin += link
                total += len(name) + count
            total += origin
            changed.append((keys[0],))
        if self.is_batched:
            db.execute("SAVEPOINT one")
        db.executemany("UPDATE item SET count = count + 1 WHERE id = ?", changed)
        if self.is_batched:
            db.execute("RELEASE one")
        if not self.is_batched or time.monotonic() >= self.commit_at:
            db.execute("COMMIT")
        return total

    def requests(self, numbers: range, *, saves: bool) -> int:
        self.db.execute(f"PRAGMA synchronous = {'FULL' if saves or self.is_batched else 'NORMAL'}")
        total = sum(map(self.request, numbers))
        self.db.connection.commit()
        return total

    def add(self, count: int) -> int:
        db = self.db.execute("PRAGMA synchronous = NORMAL")
        for _ in range(count):
            db.execute("UPDATE item SET count = count + 1 WHERE id = 0")
        return count

    def read(self, count: int) -> int:
        db, link = self.db, 0
        for _ in range(count):
            [(link,)] = db.execute("SELECT link FROM item WHERE id = 1")
        return link

    def total(self) -> int:
        return int(self.db.execute("SELECT sum(count) FROM item").fetchone()[0])


class Redis:
    def __init__(self, script: str = "") -> None:
        import redis  # the other sides do not need it

        self.server = redis.Redis("127.0.0.1", int(os.environ["REDIS_PORT"]), password=os.environ["REDIS_PASSWORD"])
        self.script = script
        self.reads, self.changes = self.server.pipeline(transaction=False), self.server.pipeline()
        for k in range(ITEMS):
            self.reads.hset(str(k), mapping={"name": name_of(k), "link": link_of(k), "count": 0})
        self.reads.execute()

    def request(self, origin: int) -> int:
        if self.script:
            return int(self.server.evalsha(self.script, 0, origin))
        total = 0
        for size in STEPS:
            keys = items_at(origin, size)
            for key in keys:
                self.reads.execute_command("HMGET", key, b"name", b"link", b"count")
            origin = 0
            for name, link, count in self.reads.execute():
                origin += int(link)
                total += len(name) + int(count)
            total += origin
            self.changes.hincrby(keys[0], b"count", 1)
        self.changes.execute()
        return total

    def requests(self, numbers: range, *, saves: bool) -> int:
        self.server.config_set("appendfsync", "always" if saves else "everysec")
        return sum(map(self.request, numbers))

    def total(self) -> int:
        for k in range(ITEMS):
            self.reads.hget(str(k), "count")
        return sum(map(int, self.reads.execute()))


def main(kind: str, *arguments: str) -> None:
    side: Side = Sqlite(*arguments) if kind == "sqlite" else Redis(*arguments) if kind == "redis" else Dunlin(*arguments)
    print(side.node.address if isinstance(side, Dunlin) else "ready", flush=True)
    done = 0
    for line in sys.stdin:
        word, _, count = line.strip().partition(" ")
        if word in ("add", "read", "busy"):
            print(getattr(side, word)(int(count)), flush=True)
            continue
        numbers = range(done, done + int(count or 0))
        print(side.total() if word == "total" else side.requests(numbers, saves=word == "save"), flush=True)
        done = numbers.stop


if __name__ == "__main__":
    main(*sys.argv[1:])
