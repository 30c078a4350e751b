"""What further workers of one folder cost."""

import argparse
import os
import statistics
import subprocess
import time
from collections.abc import Iterator

from sides import Side, Worker, print_table, side_of


def started(side: Side, count: int) -> list[Worker]:
    workers = [side.worker() for _ in range(count)]
    for one in workers:
        one("create_unique", 0)
    time.sleep(6)  # they agree on their voter and their indexes
    return workers


def costs(side: Side, count: int) -> Iterator[float]:
    workers, keys = started(side, count), list(range(500))
    before = side.seconds()
    time.sleep(10)
    yield (side.seconds() - before) * 10
    syncs = sum(one("syncs") for one in workers)
    workers[-1]("each", "create_unique", keys)
    yield (sum(one("syncs") for one in workers) - syncs) / len(keys)
    yield side.cost(workers[-1], ("each", "create", keys)) / len(keys) * 1e6


def first_queries(side: Side, rounds: int) -> Iterator[tuple[float, float]]:
    """The seconds of a new worker, and those of a plain copy."""
    first, file, copy = side.worker(), f"{side.place}/0.db", f"{side.folder}/copy"
    first("each", "publish", list(range(1000)))
    while os.path.getsize(file) < 300e6:
        first("grow", 1000)
    for call in "checkpoint", "begin":
        first(call)
    for _ in range(rounds):
        new = side.worker()
        side.settle()
        began = time.monotonic()
        subprocess.run(["cp", file, copy], check=True)
        subprocess.run(["sync", copy], check=True)
        copied = time.monotonic()
        new("page", 0)
        yield time.monotonic() - copied, copied - began
        os.remove(copy)


def busiest_share(side: Side) -> float:
    workers, count = started(side, 3), 1500
    for one in workers:
        one("offer")
    side.settle()
    workers[0]("each", "push", list(range(count)))
    for _ in range(600):
        if sum(done := [int(one("jobs")) for one in workers]) >= count:
            return max(done) / count
        time.sleep(0.1)
    raise TimeoutError(f"only {done} of {count} jobs have run")


def compare(folder: str, options: argparse.Namespace) -> None:
    found: dict[int, list[list[float]]] = {1: [], 8: []}
    for count in [*found] * options.rounds:
        with side_of("dunlin", folder) as side:
            found[count].append(list(costs(side, count)))
    rows = "idle, % of a core", "`create` with a unique field, syncs", "a saved `create`, CPU time in µs"
    medians = [map(statistics.median, zip(*rounds, strict=True)) for rounds in found.values()]
    print_table(["All processes", "1 worker", "8 workers"], [list(row) for row in zip(rows, *medians, strict=True)])
    with side_of("dunlin", folder) as side:
        query, copy = map(statistics.median, zip(*first_queries(side, options.rounds), strict=True))
    print(f"\nWith 300 MB, a new worker answers its first query after {query:.2f} s; `cp` and a sync take {copy:.2f} s.")
    with side_of("dunlin", folder) as side:
        print(f"With `spread`, the busiest of three workers runs {busiest_share(side):.0%} of the jobs.")
