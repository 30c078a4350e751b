"""Measures a request that reads 20 of 10,000 objects in three steps, and changes three: on dunlin, SQLite and Redis.

The figures are the CPU time of all processes of a side, as medians of rounds that take turns. All sides must read the
same values. The table goes to the standard output, progress to the standard error. It reads /proc, so it needs Linux.
Ends with status 2 if something is not installed.
"""

import argparse
import os
import shutil
import statistics
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "cluster"))
from cluster import new_side, positive, say
from clusters import PATIENCE, TOP, cpu_of, servers, settle

CHANGES = 3  # of a request


class Language(NamedTuple):
    name: str
    commands: dict[str, list[str]]  # for dunlin, sqlite and redis
    requests: dict[str, int]  # of a round, for run and save


class Rival:
    """The processes of one side. The first of `workers` makes the requests, and the others only have copies."""

    def __init__(self, side: servers.Side, workers: list[servers.Server], *, can_save: bool = True) -> None:
        self.side, self.workers, self.can_save = side, workers, can_save

    def ask(self, line: str, worker: int = 0) -> int:
        server = self.workers[worker]
        print(line, file=server.process.stdin, flush=True)
        return int(server.read_line(PATIENCE, f"did not answer '{line}'"))

    def cost(self, word: str, count: int) -> tuple[float, int]:
        """µs for a request, with the work that they leave, and the sum of what they have read."""
        before = cpu_of(self.side)
        read = self.ask(f"{word} {count}")
        settle(self.side)
        return (cpu_of(self.side) - before) / count * 1e6, read

    def check(self, requests: int, changes: int = CHANGES) -> None:
        def is_complete() -> bool:
            return all(self.ask("total", k) == changes * requests for k in range(len(self.workers)))

        self.side.wait_until(is_complete, PATIENCE, f"not every copy has the changes of {requests} requests", pause=0.2)


def on_dunlin(side: servers.Side, command: list[str], nodes: int) -> Rival:
    first = servers.start_node(side, "node 0", command, None)
    for k in range(1, nodes):
        servers.start_node(side, f"node {k}", command, first)
    return Rival(side, side.servers)


def on_sqlite(side: servers.Side, command: list[str], *more: str) -> Rival:
    side.start("SQLite", [*command, f"{side.folder}/items.db", *more]).read_line()
    return Rival(side, side.servers, can_save=not more)


def on_redis(side: servers.Side, command: list[str], *, has_script: bool) -> Rival:
    server = servers.Redis(side, "Redis", ["appendonly yes"])
    script = [server.ask("SCRIPT", "LOAD", (HERE / "request.lua").read_text())] if has_script else []
    settings = {**os.environ, "REDIS_PORT": str(server.port), "REDIS_PASSWORD": server.password}
    client = side.start("client", [*command, *script], env=settings)
    client.read_line()
    return Rival(side, [client])


def rivals_of(stack: ExitStack, language: Language, folder: str) -> dict[str, Rival]:
    def side(name: str) -> servers.Side:
        return new_side(stack, name, folder)

    dunlin, sqlite, redis = (language.commands[name] for name in ("dunlin", "sqlite", "redis"))
    return {
        "dunlin": on_dunlin(side("dunlin"), dunlin, 1),
        "dunlin, on three nodes": on_dunlin(side("three"), dunlin, 3),
        "SQLite": on_sqlite(side("sqlite"), sqlite),
        "SQLite, one commit in 100 ms": on_sqlite(side("batched"), sqlite, "batched"),
        "Redis, with pipelines": on_redis(side("redis"), redis, has_script=False),
        "Redis, with one Lua script": on_redis(side("lua"), redis, has_script=True),
    }


def columns_of(language: Language, wanted: argparse.Namespace, folder: str) -> Iterator[dict[str, float]]:
    """The medians without a wait for the disk, and then with one."""
    with ExitStack() as stack:
        rivals, done = rivals_of(stack, language, folder), 0
        for word, usual in language.requests.items():
            rivals = {name: one for name, one in rivals.items() if word == "run" or one.can_save}
            count, rounds = max(1, round(usual * wanted.scale)), []
            for one in rivals.values():
                one.check(done)  # also loads all objects
            for _ in range(wanted.rounds):
                costs, sums = zip(*(one.cost(word, count) for one in rivals.values()), strict=True)
                if len(set(sums)) != 1:
                    raise servers.Failed(f"The sides have read different values: {dict(zip(rivals, sums, strict=True))}")
                say(f"  {language.name}, {word}: {' / '.join(map(servers.figure, costs))} µs")
                rounds.append(costs)
                done += count
            for one in rivals.values():
                one.check(done)
            yield dict(zip(rivals, map(statistics.median, zip(*rounds, strict=True)), strict=True))


def print_pool(wanted: argparse.Namespace, folder: str) -> None:
    """Threads also wait for each other, so this table has the time that passes."""
    programs, done = wanted.programs.resolve(), 0
    print("| Elapsed time, µs for each | Threads | `threaded_node` | SQLite |\n|---|---|---|---|")
    with ExitStack() as stack:
        rivals = {
            "dunlin": on_dunlin(new_side(stack, "threads", folder), [str(programs / "request_threads")], 1),
            "SQLite": on_sqlite(new_side(stack, "pool", folder), [str(programs / "request_sqlite")], "pool"),
        }
        for word, threads in (("read", 1), ("read", 8), ("run", 1), ("run", 8)):
            count = max(1, round((400_000 if word == "read" else 20_000) * wanted.scale))
            times: dict[str, list[float]] = {name: [] for name in rivals}
            for _ in range(wanted.rounds):
                sums = set()
                done += count if word == "run" else 0
                for name, one in rivals.items():
                    began = time.perf_counter()
                    sums.add(one.ask(f"{word} {count} {threads}"))
                    times[name].append((time.perf_counter() - began) / count * 1e6)
                    one.check(done)
                    settle(one.side)
                if len(sums) != 1 and (word == "read" or threads == 1):  # otherwise the order of the requests differs
                    raise servers.Failed(f"The pools have read different values: {sums}")
            column = {name: statistics.median(each) for name, each in times.items()}
            title = "read of one object" if word == "read" else "request"
            print(f"| {title} | {threads} | {cell(column, 'dunlin')} | {cell(column, 'SQLite')} |")


def cell(column: dict[str, float], name: str) -> str:
    if name not in column:
        return "–"
    ratio = "" if name.startswith("dunlin") else f" (**{column[name] / column['dunlin']:.3g}**)"
    return f"{servers.figure(column[name])}{ratio}"


def languages_of(programs: Path) -> dict[str, Language]:
    kinds = ("dunlin", "sqlite", "redis")
    in_cpp = {kind: [str(programs / f"request_{kind}")] for kind in kinds}
    in_python = {kind: [sys.executable, "-B", str(HERE / "workers.py"), kind] for kind in kinds}
    return {
        "cpp": Language("C++", in_cpp, {"run": 10_000, "save": 1500}),
        "python": Language("Python", in_python, {"run": 10_000, "save": 1500}),
    }


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run bench request", description=__doc__, allow_abbrev=False)
    add = parser.add_argument
    add("--only", choices=["cpp", "python", "threads"], help="measure one language, or only the pool of threads")
    add("--rounds", type=positive, default=3, help="default: %(default)s")
    add("--scale", type=float, default=1, help="make so many times the usual number of requests")
    add("--programs", type=Path, default=TOP / "build/release", metavar="FOLDER", help="use the programs of this build")
    add("--folder", type=Path, default=TOP / "build", help="where the sides keep their data (default: build)")
    wanted = parser.parse_args()
    if not shutil.which("redis-cli"):
        print("skipped request: not installed: redis-tools")
        return 2
    languages = [one for key, one in languages_of(wanted.programs.resolve()).items() if wanted.only in (None, key)]

    def print_languages(folder: str) -> None:
        columns = [column for one in languages for column in columns_of(one, wanted, folder)]
        titles = [f"{one.name}{more}" for one in languages for more in ("", ", saved")]
        print(f"| CPU time of a request, µs | {' | '.join(titles)} |\n|---{'|---' * len(titles)}|")
        for name in columns[0]:
            print(f"| {name} | {' | '.join(cell(column, name) for column in columns)} |")

    def measure(folder: str) -> None:
        if languages:
            print_languages(folder)
            print()
        if wanted.only != "python":
            print_pool(wanted, folder)

    return int(servers.run_in_folder("request-", wanted.folder, measure))


if __name__ == "__main__":
    sys.exit(main())
