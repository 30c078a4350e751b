"""Compares queries and indexed writes with plain SQLite, and new objects from C++ with Tarantool. Run it with `./run bench queries`.

All sides get the same players, each with a name, an indexed city and an indexed score. They have both indexes from the beginning, and
sync after every 1,000 writes. Each group of questions runs
in a new process, after a clean stop unless its name says otherwise. Times are the CPU time of that process, with all
its threads. The files are in the cache of the system.
"""

import argparse
import json
import os
import random
import signal
import sqlite3
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from benchmarks.stack.servers import figure

HERE = Path(__file__).resolve().parent
CITIES = 1000
SAVED_EVERY = 1000
WARM_OBJECTS = 10_000
WARM_WRITES = 1_000_000
COLD_OBJECTS = 3000
TASK = ("key", "owner", "project", "state", "hours", "title")


def key_of(k: int) -> str:
    return f"p{k:08}"


def tasks(count: int) -> Iterator[tuple[str, int, int, int, int, str]]:
    """An owner has 100, and a project 10,000. About 100 have each rare word, and a third each common one."""
    draw = random.Random(5)
    for k in range(count):
        title = f"{draw.choice(['write', 'check', 'order'])} item{draw.randrange(count // 100)}"
        yield key_of(k), k % (count // 100), k % (count // 10_000), draw.randrange(5), draw.randrange(100), title


def players(numbers: range) -> Iterator[tuple[str, str, str, int]]:
    return ((key_of(k), f"player number {k}", f"city{k % CITIES}", k * 7919 % 100_000_007 + 1) for k in numbers)


class Dunlin:
    def __init__(self, folder: Path) -> None:
        import dunlin  # the other side must not pay for it

        class Player(dunlin.Object, name="player"):
            name: str
            city: dunlin.Indexed[str]
            score: dunlin.Indexed[int]

        class Task(dunlin.Object):
            owner: dunlin.Indexed[int]
            project: dunlin.Indexed[int]
            state: int
            hours: int
            title: dunlin.Searchable[str]

        self.cls, self.task = Player, Task
        self.node = dunlin.Node(data=str(folder / "node"))
        self.node.declare(Player)
        self.all = self.node.all(Player)

    def begin(self) -> None:
        self.where("city1"), self.top()

    def add(self, numbers: range) -> None:
        self.node.create_many(self.cls, ({"key": key, "name": name, "city": city, "score": score} for key, name, city, score in players(numbers)))

    def add_index(self) -> list[str]:
        return [row.key for row in self.all.where(city="city1").order_by("score").limit(10).rows()]

    def erase(self, keys: list[str]) -> None:
        self.node.erase_many(self.node.open_many(self.cls, keys))

    def count(self) -> int:
        return self.all.count()

    def where(self, city: str) -> list[str]:
        return [row.key for row in self.all.where(city=city).limit(100).rows()]

    def top(self) -> list[str]:
        return [row.key for row in self.all.order_by("score", descending=True).limit(10).rows()]

    def read_all(self) -> int:
        return sum(len(player.name) for player in self.all.objects())

    def add_tasks(self, count: int) -> None:
        self.node.create_many(self.task, (dict(zip(TASK, row, strict=True)) for row in tasks(count)))

    def open_tasks(self, owner: int) -> list[str]:
        return [row.key for row in self.node.all(self.task).where(owner=owner, state=3).limit(100).rows()]

    def search(self, words: str) -> list[str]:
        return [one.title for one in self.node.all(self.task).where(title__words=words).without_total().limit(20).page()]

    def hours_by_state(self, project: int) -> list[Any]:
        return list(self.node.all(self.task).where(project=project).sum("hours", by="state").items())

    def read(self, key: str) -> str:
        return self.node.open(self.cls, key).name

    def write(self, key: str, points: int) -> None:
        player = self.node.open(self.cls, key)
        score = player.score + points
        player.score = score

    def save(self) -> None:
        self.node.receipt().saved()

    def stop(self) -> None:
        self.node.stop()


class Sqlite:
    def __init__(self, folder: Path) -> None:
        self.db = sqlite3.connect(folder / "plain.db")
        self.db.executescript(
            "PRAGMA locking_mode=EXCLUSIVE; PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; PRAGMA cache_size=-16384"
        )

    def column(self, sql: str, *values: object) -> list[Any]:
        return [row[0] for row in self.db.execute(sql, values)]

    def begin(self) -> None:
        self.db.execute("CREATE TABLE player(key TEXT PRIMARY KEY, name, city, score) WITHOUT ROWID")
        self.db.executescript("CREATE INDEX by_city ON player(city); CREATE INDEX by_score ON player(score)")

    def add(self, numbers: range) -> None:
        self.db.executemany("INSERT INTO player VALUES(?,?,?,?)", players(numbers))

    def add_index(self) -> list[str]:
        self.db.execute("CREATE INDEX by_both ON player(city, score)")
        return self.column("SELECT key FROM player WHERE city = 'city1' ORDER BY score, key LIMIT 10")

    def erase(self, keys: list[str]) -> None:
        self.db.executemany("DELETE FROM player WHERE key = ?", ((key,) for key in keys))

    def count(self) -> int:
        return int(self.column("SELECT count(*) FROM player")[0])

    def where(self, city: str) -> list[str]:
        return self.column("SELECT key FROM player WHERE city = ? ORDER BY key LIMIT 100", city)

    def top(self) -> list[str]:
        return self.column("SELECT key FROM player ORDER BY score DESC, key DESC LIMIT 10")

    def read_all(self) -> int:
        return sum(len(row[1]) for row in self.db.execute("SELECT * FROM player"))

    def add_tasks(self, count: int) -> None:
        self.db.execute(f"CREATE TABLE task({', '.join(TASK)}, PRIMARY KEY(key))")
        self.db.executemany("INSERT INTO task VALUES(?,?,?,?,?,?)", tasks(count))
        self.db.executescript(
            "CREATE INDEX by_owner ON task(owner); CREATE INDEX by_project ON task(project);"
            "CREATE VIRTUAL TABLE words USING fts5(title, content=task); INSERT INTO words(words) VALUES('rebuild');"
            "PRAGMA cache_size=-262144"  # so its rows are warm too
        )

    def open_tasks(self, owner: int) -> list[str]:
        return self.column("SELECT key FROM task WHERE owner = ? AND state = 3 ORDER BY key LIMIT 100", owner)

    def search(self, words: str) -> list[str]:
        return self.column("SELECT title FROM words(?) LIMIT 20", words)

    def hours_by_state(self, project: int) -> list[Any]:
        return list(self.db.execute("SELECT state, sum(hours) FROM task WHERE project = ? GROUP BY state", (project,)))

    def read(self, key: str) -> str:
        return str(self.column("SELECT name FROM player WHERE key = ?", key)[0])

    def write(self, key: str, points: int) -> None:
        self.db.execute("UPDATE player SET score = score + ? WHERE key = ?", (points, key))

    def save(self) -> None:
        self.db.commit()

    def stop(self) -> None:
        self.db.close()


Side = Dunlin | Sqlite
Timed = Callable[[str, Callable[[], object]], None]


def rest() -> None:
    """Waits for the work in the background, so that no question is charged with it."""
    before = -1.0
    while time.process_time() - before > 0.002:
        before = time.process_time()
        time.sleep(0.25)


def write_all(db: Side, keys: list[str]) -> None:
    points = random.Random(2)
    for k, key in enumerate(keys, 1):
        db.write(key, points.randrange(1, 10_000_000))
        if k % SAVED_EVERY == 0:
            db.save()


def fill_and_stop(db: Side, count: int) -> None:
    for first in range(0, count, SAVED_EVERY):
        db.add(range(first, first + SAVED_EVERY))
        db.save()
    db.stop()


def fill(db: Side, count: int, timed: Timed) -> None:
    db.begin()
    timed("create all objects, and the stop", lambda: fill_and_stop(db, count))


def prepare_count(db: Side, _count: int, _timed: Timed) -> None:
    db.count()


def first_answer(db: Side, _: int, timed: Timed) -> None:
    timed("from the start to the first answer", db.top)


def first_queries(db: Side, _: int, timed: Timed) -> None:
    db.read(key_of(0))
    rest()
    timed("first count", db.count)
    timed("first `where`, 100 rows; only dunlin also counts all that match", lambda: db.where("city7"))
    timed("first top ten", db.top)


def read_all(db: Side, _: int, timed: Timed) -> None:
    timed("read all objects", db.read_all)


def write_and_stop(db: Side, keys: list[str]) -> None:
    write_all(db, keys)
    db.stop()


def cold(db: Side, count: int, timed: Timed) -> None:
    keys = [key_of(k) for k in random.Random(1).sample(range(count), 2 * COLD_OBJECTS)]
    db.top()
    rest()
    timed(f"{COLD_OBJECTS:,} cold reads", lambda: [db.read(key) for key in keys[::2]])
    timed(f"{COLD_OBJECTS:,} cold writes, and the stop", lambda: write_and_stop(db, keys[1::2]))


def warm(db: Side, count: int, timed: Timed) -> None:
    draw = random.Random(3)
    keys = [key_of(k) for k in draw.sample(range(count), WARM_OBJECTS)]
    write_all(db, keys)
    db.top()
    rest()
    chosen = draw.choices(keys, k=WARM_WRITES)
    timed(f"{WARM_WRITES:,} writes to {WARM_OBJECTS:,} warm objects, saved every {SAVED_EVERY:,}, and the stop", lambda: write_and_stop(db, chosen))


def changes(db: Side, count: int, timed: Timed) -> None:
    keys = [key_of(k) for k in random.Random(6).sample(range(count), count // 10)]
    timed("change a random tenth, and the stop", lambda: write_and_stop(db, keys))


def erase_and_stop(db: Side, keys: list[str]) -> None:
    for first in range(0, len(keys), SAVED_EVERY):
        db.erase(keys[first : first + SAVED_EVERY])
        db.save()
    db.stop()


def erases(db: Side, count: int, timed: Timed) -> None:
    keys = [key_of(k) for k in random.Random(7).sample(range(count), count // 10)]
    timed("erase a random tenth, and the stop", lambda: erase_and_stop(db, keys))


def new_index(db: Side, _: int, timed: Timed) -> None:
    timed("build an index of both fields", db.add_index)


def killed(db: Side, count: int, _: Timed) -> None:
    """It ends just before a checkpoint of dunlin is due."""
    write_all(db, [key_of(k) for k in random.Random(4).sample(range(count), min(count, 49_000))])
    os.kill(os.getpid(), signal.SIGKILL)


def after_kill(db: Side, _: int, timed: Timed) -> None:
    timed("the same after `kill -9`, with up to 49,000 changed objects", db.top)


def expressions(db: Side, count: int, timed: Timed) -> None:
    db.add_tasks(count)
    questions: dict[str, Callable[[], object]] = {
        "1,000 times: one owner's 100 tasks, with a condition that has no index": lambda: [db.open_tasks(k % 50) for k in range(1000)],
        "1,000 times: 20 titles by a rare and a common word": lambda: [db.search(f"check item{k % 50}") for k in range(1000)],
        "50 times: a sum by group over 10,000 tasks": lambda: [db.hours_by_state(0) for _ in range(50)],
    }
    for ask in questions.values():
        ask()
    rest()
    for label, ask in list(questions.items()) * 5:
        timed(label, ask)


FIRST = (fill, prepare_count)
GROUPS = {f.__name__: f for f in (*FIRST, first_answer, killed, after_kill, first_queries, read_all, cold, warm, changes, erases, new_index, expressions)}


def figure_of_process(file: str, name: str) -> int:
    words = Path("/proc/self", file).read_text().split()
    return int(words[words.index(f"{name}:") + 1])


def child(side: str, group: str, folder: Path, count: int) -> None:
    db: Side = Dunlin(folder) if side == "dunlin" else Sqlite(folder)

    def timed(label: str, ask: Callable[[], object]) -> None:
        written, before = figure_of_process("io", "wchar"), time.process_time()
        answer = ask()
        ms = (time.process_time() - before) * 1000
        megabytes = [(figure_of_process("io", "wchar") - written) // 10**6, figure_of_process("status", "VmHWM") // 1024]
        print(json.dumps([label, ms, megabytes, answer]), flush=True)

    GROUPS[group](db, count, timed)
    db.stop()


def run(side: str, group: str, folder: str, count: int) -> list[Any]:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")}
    command = [sys.executable, "-B", __file__, "--objects", str(count), "--child", side, group, folder]
    done = subprocess.run(command, stdout=subprocess.PIPE, env=environment, check=group != "killed")
    rows = [json.loads(line) for line in done.stdout.splitlines()]
    return [statistics.median_low(row for row in rows if row[0] == label) for label in dict.fromkeys(row[0] for row in rows)]


def compare(count: int, rounds: int, groups: list[str]) -> None:
    print(f"| CPU time with {count:,} objects, ms | dunlin | SQLite | Ratio | Written, MB | Peak memory, MB |\n|---|---|---|---|---|---|")
    with tempfile.TemporaryDirectory() as folder:
        for group in groups:
            repeats = rounds if group in ("first_answer", "first_queries", "read_all") else 1
            pairs = [(run("dunlin", group, folder, count), run("sqlite", group, folder, count)) for _ in range(repeats)]
            for at, (label, _, ours_mb, answer) in enumerate(pairs[0][0]):
                if answer != pairs[0][1][at][3]:
                    sys.exit(f"{label}: the two sides have different answers")
                ours, theirs = (statistics.median(pair[side][at][1] for pair in pairs) for side in (0, 1))
                sizes = " | ".join(f"{a:,} / {b:,}" for a, b in zip(ours_mb, pairs[0][1][at][2], strict=True))
                print(f"| {label} | {figure(ours)} | {figure(theirs)} | {figure(ours / theirs)} | {sizes} |", flush=True)
    print()


def costs_of_players(command: list[str], count: int) -> tuple[float, float]:
    """For each object: the CPU time in µs, and the bytes written in the last fifth, with the stop."""
    printed = subprocess.run([*command, str(count)], stdout=subprocess.PIPE, check=True).stdout
    seconds, written = zip(*(map(float, line.split()) for line in printed.splitlines()), strict=True)
    return (seconds[10] - seconds[0]) * 1e6 / count, (written[10] - written[8]) * 5 / count


def compare_cpp(wanted: argparse.Namespace) -> None:
    def one_round(how: str) -> list[tuple[float, float]]:
        with tempfile.TemporaryDirectory() as folder:
            commands = [wanted.program, f"{folder}/players.db"], [wanted.tarantool, f"{HERE}/players.lua", folder]
            return [costs_of_players([*command, how], wanted.objects) for command in commands]

    print(f"| CPU time for each of {wanted.objects:,} new objects, µs | dunlin, C++ | Tarantool | Ratio | Bytes written |\n|---|---|---|---|---|")
    for how, label in ("open", "`open` and assign; `replace`"), ("create", "`create_many`; `insert`"):
        rounds = [one_round(how) for _ in range(wanted.rounds)]
        ours, our_bytes, theirs, their_bytes = (statistics.median(one[side][at] for one in rounds) for side in (0, 1) for at in (0, 1))
        print(f"| {label} | {figure(ours)} | {figure(theirs)} | {figure(ours / theirs)} | {our_bytes:,.0f} / {their_bytes:,.0f} |", flush=True)
    print()


def main() -> None:
    choices = [*list(GROUPS)[len(FIRST) :], "cpp"]
    parser = argparse.ArgumentParser(prog="./run bench queries", description=__doc__)
    parser.add_argument("--objects", type=int, default=1_000_000, help="a multiple of 10,000")
    parser.add_argument("--tasks", type=int, default=200_000, help="the objects of the group expressions; at least 10,000")
    parser.add_argument("--rounds", type=int, default=3, help="of cpp, and of the groups that change nothing")
    parser.add_argument("--only", nargs="+", choices=choices, default=choices, metavar="GROUP", help=", ".join(choices))
    parser.add_argument("--program", default=f"{HERE.parents[1]}/build/release/players", help="built from players.cpp")
    parser.add_argument("--tarantool", default=f"{HERE.parents[1]}/build/tools/tarantool")
    parser.add_argument("--child", nargs=3, help=argparse.SUPPRESS)
    wanted = parser.parse_args()
    if min(wanted.objects, wanted.tasks) < WARM_OBJECTS or wanted.objects % WARM_OBJECTS or wanted.rounds < 1:
        parser.error("it needs a multiple of 10,000 objects, at least 10,000 tasks, and one round")
    if wanted.child:
        child(wanted.child[0], wanted.child[1], Path(wanted.child[2]), wanted.objects)
        return
    if of_players := [group for group in wanted.only if group not in ("expressions", "cpp")]:
        compare(wanted.objects, wanted.rounds, [*(f.__name__ for f in FIRST), *of_players])
    if "cpp" in wanted.only:
        compare_cpp(wanted)
    if "expressions" in wanted.only:
        compare(wanted.tasks, wanted.rounds, ["expressions"])


if __name__ == "__main__":
    main()
