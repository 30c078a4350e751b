"""Measures the CPU time of dunlin and SQLite on equal guarantees. docs/reference/performance.md has the method.

  add      `+=` in Python, beside synchronous=NORMAL; also with two peers
  request  the request of request.hpp in C++, beside synchronous=NORMAL; also on three nodes
  saved    the same with a wait for the disk, from 1, 8 and 64 callers, beside synchronous=FULL
  route    the README's route with 1, 8 and 64 clients, less an empty route, beside synchronous=FULL
  read     a read of a field in Python: alone, and beside two workers that are idle or busy

The table goes to the standard output, progress to the standard error. It reads /proc, so it needs Linux.
"""

import argparse
import os
import statistics
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "cluster"))
from cluster import new_side, positive, say
from clusters import TOP, cpu_of, servers, settle
from request import CHANGES, Rival, languages_of, on_dunlin, on_sqlite
from usage import cpu_seconds

CALLERS = (1, 8, 64)
BUSY_RATE = 2000  # statements a second, of each busy worker
# Short turns cancel out changes in the speed of the machine. Work that is saved later has only one turn in a round,
# because each pause would add a commit.
TURNS = 4


class Load(NamedTuple):
    rival: Rival
    size: int  # of a turn
    changes: int  # of each statement or request


class Row(NamedTuple):
    title: str
    dunlin: list[float]  # µs in each round
    sqlite: list[float]

    def line(self) -> str:
        ratios = [own / other for own, other in zip(self.dunlin, self.sqlite, strict=True)]
        times = " | ".join(servers.figure(statistics.median(each)) for each in (self.dunlin, self.sqlite))
        return f"| {self.title} | {times} | **{statistics.median(ratios):.2f}** | {min(ratios):.2f} to {max(ratios):.2f} |"


class Part:
    """The sides of some rows. The stack ends them."""

    def __init__(self, stack: ExitStack, wanted: argparse.Namespace, folder: str) -> None:
        self.stack, self.wanted, self.folder = stack, wanted, folder
        languages = languages_of(wanted.programs.resolve())
        self.cpp, self.python = languages["cpp"].commands, languages["python"].commands
        self.changes: dict[Rival, int] = {}

    def side(self, name: str) -> servers.Side:
        return new_side(self.stack, name, self.folder)

    def scaled(self, count: int) -> int:
        return max(1, round(count * float(self.wanted.scale)))

    def workers_of_one_folder(self) -> Rival:
        side = self.side("workers")
        settings = {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")}
        for k in range(3):
            command = [*self.python["dunlin"], *["sibling"] * bool(k)]
            side.start(f"worker {k}", command, env=settings | {"DUNLIN_DATA": f"{side.folder}/state"}).read_line()
        return Rival(side, side.servers)

    def costs(self, word: str, loads: list[Load], callers: int | None = None, turns: int = 1) -> list[list[float]]:
        """For each load, the µs of a statement or request in each round. One more round at first fills the caches."""
        sides, rounds = [load.rival.side for load in loads], []
        self.check(loads)
        for number in range(self.wanted.rounds + 1):
            before, made = list(map(cpu_of, sides)), [0] * len(loads)
            for _ in range(turns if number else 1):
                for k, load in enumerate(loads):
                    count = self.scaled(load.size)
                    load.rival.ask(f"{word} {count} {callers or ''}".strip())
                    made[k] += count
                    self.changes[load.rival] += count * load.changes
            with ThreadPoolExecutor(len(sides)) as pool:
                list(pool.map(settle, sides))
            rounds.append([(cpu_of(side) - old) / count * 1e6 for side, old, count in zip(sides, before, made, strict=True)])
            say(f"  {word}, {callers or 1} at once: {' / '.join(map(servers.figure, rounds[-1]))} µs")
        self.check(loads)
        return [list(column) for column in zip(*rounds[1:], strict=True)]

    def check(self, loads: list[Load]) -> None:
        """This also loads all objects."""
        for load in loads:
            load.rival.check(self.changes.setdefault(load.rival, 0), changes=1)

    def add(self) -> Iterator[Row]:
        rivals = {
            "`+=` in Python": on_dunlin(self.side("dunlin"), self.python["dunlin"], 1),
            "the same, with two more workers of the folder": self.workers_of_one_folder(),
            "the same, with two more machines": on_dunlin(self.side("three"), self.python["dunlin"], 3),
        }
        rival = Load(on_sqlite(self.side("sqlite"), self.python["sqlite"]), 20_000, 1)
        *own, sqlite = self.costs("add", [*(Load(one, 100_000, 1) for one in rivals.values()), rival])
        for title, times in zip(rivals, own, strict=True):
            yield Row(title, times, sqlite)

    def request(self) -> Iterator[Row]:
        rivals = [on_dunlin(self.side(f"dunlin{nodes}"), self.cpp["dunlin"], nodes) for nodes in (1, 3)]
        rivals.append(on_sqlite(self.side("sqlite"), self.cpp["sqlite"]))
        one, three, sqlite = self.costs("run", [Load(rival, 20_000, CHANGES) for rival in rivals])
        yield Row("the request in C++", one, sqlite)
        yield Row("the same, on three nodes", three, sqlite)

    def saved(self) -> Iterator[Row]:
        own, other = on_dunlin(self.side("dunlin"), self.cpp["dunlin"], 1), on_sqlite(self.side("sqlite"), self.cpp["sqlite"])
        for callers in CALLERS:
            loads = [Load(own, 256 if callers == 1 else 2048, CHANGES), Load(other, 256, CHANGES)]
            yield Row(f"the request in C++, saved, {callers} at once", *self.costs("save", loads, callers, TURNS))

    def route(self) -> Iterator[Row]:
        command = [sys.executable, "-B", str(HERE / "route.py")]
        own, empty = (on_dunlin(self.side(name), [*command, name], 1) for name in ("dunlin", "empty"))
        other = on_sqlite(self.side("sqlite"), [*command, "sqlite"])
        for callers in CALLERS:
            size = 128 if callers == 1 else 256
            *both, floor = self.costs("save", [Load(own, size, 1), Load(other, size, 1), Load(empty, size, 0)], callers, 2 * TURNS)
            above = ([time - least for time, least in zip(times, floor, strict=True)] for times in both)
            yield Row(f"the README's route, {callers} at once", *above)

    def read(self) -> Iterator[Row]:
        alone, three = on_dunlin(self.side("dunlin"), self.python["dunlin"], 1), self.workers_of_one_folder()
        other = on_sqlite(self.side("sqlite"), self.python["sqlite"])

        def cost(rival: Rival, count: int, rate: int = 0) -> float:
            """Of the reader alone."""
            reader, siblings = rival.workers[0].process.pid, range(1, len(rival.workers))
            for k in siblings:
                rival.ask(f"busy {rate}", k)
            before = cpu_seconds(reader)
            rival.ask(f"read {self.scaled(count)}")
            used = cpu_seconds(reader) - before
            for k in siblings:
                rival.ask("busy 0", k)
            return float(used / self.scaled(count) * 1e6)

        rounds = []
        for _ in range(self.wanted.rounds):
            settle(three.side)
            rounds.append((cost(alone, 2_000_000), cost(three, 2_000_000), cost(three, 2_000_000, BUSY_RATE), cost(other, 50_000)))
        *own, sqlite = map(list, zip(*rounds, strict=True))
        titles = "a read of a field in Python", "the same, beside two idle workers", "the same, beside two busy workers"
        for title, times in zip(titles, own, strict=True):
            yield Row(title, times, sqlite)


PARTS: dict[str, Callable[[Part], Iterator[Row]]] = {
    "add": Part.add, "request": Part.request, "saved": Part.saved, "route": Part.route, "read": Part.read,
}


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run bench kept", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--only", nargs="+", choices=list(PARTS), default=list(PARTS), metavar="PART", help="measure only these parts")
    add("--rounds", type=positive, default=5, help="default: %(default)s")
    add("--scale", type=float, default=1, help="make so many times the usual number of statements and requests")
    add("--programs", type=Path, default=TOP / "build/bench", metavar="FOLDER", help="use the C++ programs of this build")
    add("--folder", type=Path, default=TOP / "build", help="where the sides keep their data (default: build)")
    wanted = parser.parse_args()

    def measure(folder: str) -> None:
        print("| On equal guarantees, CPU time in µs | dunlin | SQLite | Ratio | Ratios of the rounds |\n|---|---|---|---|---|")
        for name in wanted.only:
            with ExitStack() as stack:
                for row in PARTS[name](Part(stack, wanted, folder)):
                    print(row.line(), flush=True)
        print(f"\nRounds: {wanted.rounds}.")

    return int(servers.run_in_folder("kept-", wanted.folder, measure))


if __name__ == "__main__":
    sys.exit(main())
