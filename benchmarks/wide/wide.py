"""Times many features of dunlin at three sizes, beside SQLite or a plain Python value, and prints one table.

All figures are CPU time in µs, of all threads and child processes; the rows of the gateway count only the server. A row
with "/obj" or "/elem" is for each object or element, and any other is for one call. So every row should stay level as
the size grows, and "growth", the last size against the one before, should be near 1. "x rival" is for the last size.
"""

import argparse
import json
import statistics
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path

GROUPS = ["objects", "rules", "collections", "services", "shards", "spaces", "tool", "gateway", "cpp"]
Samples = defaultdict[tuple[str, int], list[float]]  # by the name of the row and the size


def shown(value: float | None) -> str:
    if value is None:
        return ""
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}" if value >= 1 else f"{value:.2f}"


def measure(group: str, size: int, own: Samples, rival: Samples) -> bool:
    """Each run has a process and a folder of its own. Returns false if it has failed."""
    command = [sys.executable, "-B", "-W", "ignore", str(Path(__file__).resolve().with_name("wide_rows.py"))]
    with tempfile.TemporaryDirectory() as folder:
        child = subprocess.run([*command, group, str(size)], cwd=folder, capture_output=True, text=True, check=False)
    if child.returncode:
        print(f"{group}, n = {size}: {child.stderr[-1000:]}", file=sys.stderr)
    for name, cost, other in map(json.loads, child.stdout.splitlines()):
        own[name, size].append(cost)
        rival[name, size].extend([other] if other else [])
    return not child.returncode


def print_rows(sizes: list[int], own: Samples, rival: Samples) -> None:
    for name in dict.fromkeys(name for name, _ in list(own)):
        costs = [statistics.median(own[name, n]) if own[name, n] else None for n in sizes]
        other = statistics.median(rival[name, sizes[-1]]) if rival[name, sizes[-1]] else None
        before, last = [None, *costs][-2:]
        growth = last / before if last and before else None
        cells = [*map(shown, costs), f"**{growth:.1f}**" if growth and growth > 3 else shown(growth)]
        cells += [shown(other), shown(last / other if last and other else None)]
        print(f"| {name} | {' | '.join(cells)} |", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser("./run bench wide", description=__doc__)
    parser.add_argument("groups", nargs="*", metavar="GROUP", help=", ".join(GROUPS))
    parser.add_argument("--sizes", default="200,2000,20000", help="numbers of objects (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="the table has their medians (default: %(default)s)")
    options = parser.parse_args()
    if unknown := set(options.groups) - set(GROUPS):
        parser.error(f"there is no group {unknown.pop()!r}; choose from {', '.join(GROUPS)}")
    sizes = list(map(int, options.sizes.split(",")))
    print(f"| CPU µs | {' | '.join(f'n = {n:,}' for n in sizes)} | growth | rival | x rival |")
    print(f"|{'---|' * (len(sizes) + 4)}", flush=True)
    passed: list[bool] = []
    for group in options.groups or GROUPS:
        own: Samples = defaultdict(list)
        rival: Samples = defaultdict(list)
        passed += [measure(group, size, own, rival) for _ in range(options.rounds) for size in sizes]
        print_rows(sizes, own, rival)
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
