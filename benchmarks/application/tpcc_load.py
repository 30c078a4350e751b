"""TPC-C from Python on three nodes, beside a replicated PostgreSQL."""

import argparse
import sys
import time

from replicated import start_nodes, start_postgres
from sides import Side, Worker, call_all, empty_side, print_medians, python, servers

TERMINALS = 12


def prepare(side: Side, workers: list[Worker], warehouses: int) -> None:
    began = time.monotonic()
    for number, worker in enumerate(workers):  # in blocks, so that the terminals of a warehouse are in different processes
        each = TERMINALS // len(workers)
        worker("open", list(range(number * each, (number + 1) * each)), warehouses)
    workers[0]("fill", warehouses)
    side.settle()
    check(side, workers)  # which also brings all objects into memory
    call_all(workers, "warm_up")
    call_all(workers, "run", 1)
    print(f"{side.name} is ready for TPC-C after {time.monotonic() - began:.0f} s.", file=sys.stderr)


def check(side: Side, workers: list[Worker]) -> None:
    if any(broken := call_all(workers, "broken_conditions")):
        raise servers.Failed(f"{side.name}: the three processes find these conditions of TPC-C broken: {broken}. The files are in {side.folder}.")


def measure(side: Side, workers: list[Worker], seconds: int) -> tuple[float, float]:
    rate = 0.0

    def run() -> int:
        nonlocal rate
        began, count = time.monotonic(), int(sum(call_all(workers, "run", seconds)))
        rate = count / (time.monotonic() - began)
        return count

    return side.cost_of_each(run), rate


def compare(folder: str, options: argparse.Namespace) -> None:
    with empty_side("dunlin", folder) as nodes, empty_side("PostgreSQL", folder) as postgres:
        sides = {nodes: start_nodes(nodes, python("tpcc_on_dunlin.py"))}
        if not options.alone:
            sides[postgres] = start_postgres(postgres, python("tpcc_on_postgres.py"))
        for side, workers in sides.items():
            prepare(side, workers, options.warehouses)
        rounds = []
        for _ in range(options.rounds):
            cpu, rate = zip(*(measure(side, workers, options.seconds) for side, workers in sides.items()), strict=True)
            rounds.append({"CPU µs of a transaction": cpu, "transactions a second": rate})
        for side, workers in sides.items():
            check(side, workers)
        print_medians([f"TPC-C from Python, {TERMINALS} terminals", *(side.name for side in sides)], rounds)
