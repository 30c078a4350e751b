"""Counts the instructions and allocations of the hottest paths, with callgrind, and compares them with counts.json.

These depend much less on the machine and its load than times do. They depend on the compiler and the libraries, and
leave out the kernel. It also counts how often a request of the blog takes the lock of its node.
Ends with status 1 if a count has grown by more than a tenth.
"""

import argparse
import functools
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "cluster"), str(HERE.parent / "application")]
from cluster import new_side
from clusters import COUNTERS, TOP, Dunlin, connect, servers
from request import languages_of, on_dunlin
from sides import Worker

KEPT = HERE / "counts.json"
ALLOWED_GROWTH = 1.1
REQUESTS = 500
Count = dict[str, float]


class CountedSide(servers.Side):
    """Its nodes gather nothing by time, because all is much slower under callgrind."""

    def start(self, name: str, command: list[str], *, env: dict[str, str]) -> servers.Server:
        counter = ["valgrind", "--tool=callgrind", "--instr-atstart=no", "--compress-strings=no", "--fair-sched=yes",
                   f"--callgrind-out-file={self.folder}/counts.%p"]
        settings = {**env, "DUNLIN_SAVE_DELAY": "10000", "DUNLIN_PUSH_DELAY": "0", "PYTHONHASHSEED": "0",
                    "REQUEST_IS_COUNTED": "1"}
        return super().start(name, [*counter, "--trace-children=yes", *command], env=settings)

    def tell(self, *command: str) -> None:
        for server in self.servers:
            subprocess.run(["vgdb", f"--pid={server.process.pid}", *command], check=True, capture_output=True)

    def count(self, work: Callable[[], object], requests: int = REQUESTS) -> Iterator[Count]:
        """For each process, and each of the requests that `work` makes."""
        self.tell("instrumentation", "on")
        work()  # fills the caches and buffers
        self.tell("zero")
        work()
        self.tell("dump")
        for server in self.servers:
            [dump] = Path(self.folder).glob(f"counts.{server.process.pid}.*")
            text = dump.read_text()
            dump.unlink()
            instructions = re.findall(r"^totals: (\d+)", text, re.MULTILINE)
            allocations = re.findall(r"^cfn=(?:malloc|calloc|realloc|aligned_alloc)\ncalls=(\d+)", text, re.MULTILINE)
            yield {"instructions": round(int(instructions[0]) / requests, -2),
                   "allocations": round(sum(map(int, allocations)) / requests, 1)}


def counted_side(stack: ExitStack, name: str, folder: str) -> CountedSide:
    side = CountedSide(name, new_side(stack, name, folder).folder)
    stack.callback(side.stop)
    return side


def count_requests(name: str, command: list[str], folder: str) -> Iterator[tuple[str, Count]]:
    with ExitStack() as stack:
        side = counted_side(stack, "request", folder)
        node = on_dunlin(side, command, 1)
        [plain] = side.count(lambda: (node.ask(f"run {REQUESTS - 1}"), node.ask("save 1")))
        yield f"the request, in {name}", plain
        [saved] = side.count(lambda: node.ask(f"save {REQUESTS}"))
        yield f"the request, in {name}, saved", saved


def count_application(folder: str) -> Iterator[tuple[str, Count]]:
    with ExitStack() as stack:
        side = counted_side(stack, "application", folder)
        command = [sys.executable, "-B", str(HERE.parent / "application/on_dunlin.py"), f"{side.folder}/data"]
        worker = Worker(side.start("worker", command, env=dict(os.environ)))
        worker("each", "publish", list(range(20)))
        for call, path in ("page", "a warm page with its authors"), ("create", "`create`, saved"):
            [count] = side.count(functools.partial(worker, "each", call, [0] * REQUESTS))
            yield f"{path}, in Python", count
        for call, path, size, requests in ("filter", "a filter", 100, REQUESTS), ("sum", "a sum", 10_000, 10):
            worker("add_tasks", size, size)
            worker("each", call, [size] * 5)
            [count] = side.count(functools.partial(worker, "each", call, [size] * requests), requests)
            yield f"{path} of {size:,} warm objects, in Python", count


def count_locks(folder: str) -> Iterator[tuple[str, Count]]:
    command = [str(TOP / "build/wheel/pip/bin/python"), "-B", str(HERE.parent / "application/blog_locks.py"), f"{folder}/blog"]
    yield "a request of the blog", {"acquisitions of the lock": round(float(subprocess.check_output(command)), 1)}


def count_writes(service: Path, folder: str) -> Iterator[tuple[str, Count]]:
    with ExitStack() as stack:
        side = counted_side(stack, "writes", folder)
        cluster = Dunlin(side, service, 2)
        stream = stack.enter_context(connect(cluster.ports[0]))

        def write() -> None:
            for k in range(REQUESTS - 1):
                cluster.increment(stream, k % COUNTERS)
            cluster.ask(stream, "PATCH", "/v1/main/counter/1?copies=2", '{"op":"add","path":"/n","value":1}')

        yield from zip(("a write over HTTP, with one peer", "that write at the peer"), side.count(write), strict=True)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run bench counts", description=__doc__, allow_abbrev=False)
    parser.add_argument("--keep", action="store_true", help="write the counts to counts.json")
    keeps = parser.parse_args().keep
    programs, counts = TOP / "build/release", dict[str, Count]()

    def measure(folder: str) -> None:
        for language in languages_of(programs).values():
            counts.update(count_requests(language.name, language.commands["dunlin"], folder))
        counts.update(count_application(folder))
        counts.update(count_locks(folder))
        counts.update(count_writes(programs / "stack_service", folder))

    if servers.run_in_folder("counts-", os.path.join(TOP, "build"), measure):
        return 1
    if keeps:
        KEPT.write_text(json.dumps(counts, indent=1) + "\n")
    kept, grown = json.loads(KEPT.read_text()), []
    print("| Path | Count | Now | Kept |\n|---|---|---|---|")
    for path, count in counts.items():
        for what, now in count.items():
            print(f"| {path} | {what} | {now:,.10g} | {kept[path][what]:,.10g} |")
        grown += [f"{what} of {path}" for what in count if count[what] > kept[path][what] * ALLOWED_GROWTH]
    for what in grown:
        print(f"The {what} have grown. Find the cause, or accept it with --keep.", file=sys.stderr)
    return 1 if grown else 0


if __name__ == "__main__":
    sys.exit(main())
