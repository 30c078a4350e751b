"""Starts the processes of a side, and tells what they have used."""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "stack"), str(HERE.parent / "cluster")]
import servers
from usage import cpu_seconds


class Worker:
    """A process that takes calls (calls.py)."""

    def __init__(self, server: servers.Server) -> None:
        self.server = server

    def __call__(self, *call: object) -> Any:
        print(json.dumps(call), file=self.server.process.stdin, flush=True)
        return json.loads(self.server.read_line(900, f"has failed in {call[0]}"))

    def kill(self) -> None:
        self.server.process.kill()
        self.server.process.wait()


class Side(servers.Side):
    place: str  # of its data

    def worker(self) -> Worker:
        counter = Path(self.folder).with_name("syncs.so")
        if not counter.exists():
            subprocess.run(["cc", "-shared", "-fPIC", HERE / "syncs.c", "-o", counter], check=True)
        command = [sys.executable, "-B", str(HERE / ("on_dunlin.py" if self.name == "dunlin" else "on_sql.py")), self.place]
        made = Worker(self.start(f"worker {len(self.servers)}", command, env=os.environ | {"LD_PRELOAD": str(counter)}))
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

    def cost(self, worker: Worker, *calls: tuple[object, ...]) -> float:
        """In seconds of CPU time."""
        self.settle()
        before = self.seconds()
        for call in calls:
            worker(*call)
        return self.seconds() - before


@contextlib.contextmanager
def side_of(name: str, parent: str) -> Iterator[Side]:
    side = Side(name, tempfile.mkdtemp(dir=parent))
    try:
        is_embedded = name in ("dunlin", "SQLite")
        side.place = f"{side.folder}/data" if is_embedded else servers.start_postgres(side, by_socket=True)
        yield side
    finally:
        side.stop()


def print_table(heads: list[str], rows: list[list[Any]]) -> None:
    print(f"\n| {' | '.join(heads)} |\n|{'---|' * len(heads)}")
    for row in rows:
        print(f"| {' | '.join(one if isinstance(one, str) else servers.figure(one) for one in row)} |", flush=True)
