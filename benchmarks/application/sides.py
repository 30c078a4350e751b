"""Starts the processes of a side, and tells what they have used."""

import contextlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
WITHOUT_SERVER = ("dunlin", "SQLite", "no store")
sys.path += [str(HERE.parent / "stack"), str(HERE.parent / "cluster")]
import servers
from usage import cpu_seconds


def python(program: str, *arguments: str) -> list[str]:
    return [sys.executable, "-B", str(HERE / program), *arguments]


class Worker:
    """A process that takes calls (calls.py)."""

    def __init__(self, server: servers.Server) -> None:
        self.server = server

    def __call__(self, *call: object) -> Any:
        return call_all([self], *call)[0]

    def kill(self) -> None:
        self.server.process.kill()
        self.server.process.wait()


def ask(processes: list[servers.Server], line: str) -> list[str]:
    """They work at the same time."""
    for one in processes:
        print(line, file=one.process.stdin, flush=True)
    return [one.read_line(900, f"has failed in {line[:40]}") for one in processes]


def call_all(workers: list[Worker], *call: object) -> list[Any]:
    return list(map(json.loads, ask([one.server for one in workers], json.dumps(call))))


class Side(servers.Side):
    place: str  # of its data

    def sync_counter(self) -> dict[str, str]:
        """The environment in which a process counts its syncs."""
        counter = Path(self.folder).with_name("syncs.so")
        if not counter.exists():
            subprocess.run(["cc", "-shared", "-fPIC", HERE / "syncs.c", "-o", counter], check=True)
        return {"LD_PRELOAD": str(counter)}

    def worker(self) -> Worker:
        command = python("on_dunlin.py" if self.name == "dunlin" else "on_sql.py", self.place)
        made = Worker(self.start(f"worker {len(self.servers)}", command, env=os.environ | self.sync_counter()))
        made("syncs")  # its imports have ended
        return made

    def seconds(self) -> float:
        """The CPU time of all its processes."""
        known, total = servers.parents(), 0.0
        for pid in (pid for server in self.servers for pid in server.processes(known)):
            with contextlib.suppress(OSError):  # it has just ended
                total += cpu_seconds(pid)
        return total

    def settle(self) -> None:
        """Waits until the work in the background has ended."""
        for _ in range(300):
            before = self.seconds()
            time.sleep(0.3)
            if self.seconds() - before < 0.006 * len(self.servers):
                return

    def cost_of_each(self, work: Callable[[], float]) -> float:
        """In µs of CPU time, with what follows in the background. `work` returns how many things it has done."""
        self.settle()
        before, count = self.seconds(), work()
        self.settle()
        return (self.seconds() - before) / count * 1e6

    def cost(self, worker: Worker, *calls: tuple[object, ...]) -> float:
        """In seconds of CPU time."""
        self.settle()
        before = self.seconds()
        for call in calls:
            worker(*call)
        return self.seconds() - before


@contextlib.contextmanager
def empty_side(name: str, parent: str) -> Iterator[Side]:
    side = Side(name, tempfile.mkdtemp(dir=parent))
    try:
        yield side
    finally:
        side.stop()


@contextlib.contextmanager
def side_of(name: str, parent: str) -> Iterator[Side]:
    with empty_side(name, parent) as side:
        side.place = f"{side.folder}/data" if name in WITHOUT_SERVER else servers.start_postgres(side, by_socket=True)
        yield side


def print_table(heads: list[str], rows: list[list[Any]]) -> None:
    print(f"\n| {' | '.join(heads)} |\n|{'---|' * len(heads)}")
    for row in rows:
        print(f"| {' | '.join(one if isinstance(one, str) else servers.figure(one) for one in row)} |", flush=True)


def print_medians(heads: list[str], rounds: Sequence[Mapping[str, Sequence[float]]]) -> None:
    """A round has a figure of each side for each row. Two sides get a column with their ratio."""
    rows: list[list[Any]] = [[row, *map(statistics.median, zip(*(one[row] for one in rounds), strict=True))] for row in rounds[0]]
    if len(heads) == 3:
        heads, rows = [*heads, "Ratio"], [[*row, row[1] / row[2]] for row in rows]
    print_table(heads, rows)
