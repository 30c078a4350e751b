"""Measures the Python package: += beside redis-py, threads, and its share of a request to FastAPI.

See `./run bench python`. The figures are CPU time of all threads and servers, as medians of rounds that take turns.
"""

import argparse
import re
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import dunlin
import redis
from app import Page

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parents[1]))
from benchmarks.stack import servers


def cost(work: Callable[[int], object], count: int, others: Callable[[], float] = float) -> float:
    """In microseconds for each of `count`."""
    before = time.process_time() + others()
    work(count)
    return (time.process_time() + others() - before) / count * 1e6


def measure_additions(side: servers.Side, rounds: int) -> None:
    client = redis.from_url(servers.Redis(side, "Redis", ["appendonly yes", "appendfsync everysec"]).url)
    with dunlin.Node(data=Path(side.folder) / "additions") as node:
        page = node.open(Page, "home")

        def add(count: int) -> None:
            for _ in range(count):
                page.visits += 1

        def add_in_redis(count: int) -> None:
            for _ in range(count):
                client.incr("home")

        pairs = [(cost(add, 1_000_000), cost(add_in_redis, 10_000, side.servers[0].cpu)) for _ in range(rounds)]
        ours, theirs = (statistics.median(column) for column in zip(*pairs, strict=True))
        print(f"| `page.visits += 1`, with a file | {ours:.2f} µs |")
        print(f"| `INCR` with redis-py on loopback | {theirs:.0f} µs, or {theirs / ours:.0f} times as much |")
        del page.visits
        threads = [threading.Thread(target=add, args=(100_000,)) for _ in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        print(f"| additions that eight threads lose, of 800,000 | {800_000 - page.visits} |")


def request_cost(side: servers.Side, kind: str) -> float:
    before = side.servers[-1].cpu()
    printed = subprocess.run(["wrk", "-t1", "-c16", "-d1s", f"{side.url}/{kind}/home"], check=True, capture_output=True)
    count = re.search(rb"(\d+) requests in", printed.stdout)
    if not count or b"Non-2xx" in printed.stdout:
        raise servers.Failed(f"requests have failed: {printed.stdout.decode()}")
    return float(side.servers[-1].cpu() - before) / int(count[1]) * 1e6


def measure_requests(side: servers.Side, rounds: int) -> None:
    servers.start_uvicorn(side, "FastAPI", "app:app", {"DUNLIN_DATA": f"{side.folder}/requests"}, 1, HERE)
    costs = [{kind: request_cost(side, kind) for kind in ("constant", "read", "write")} for _ in range(2 * rounds + 1)]
    print(f"| a request to FastAPI with a constant response | {statistics.median(one['constant'] for one in costs):.0f} µs |")
    for kind in ("read", "write"):
        print(f"| a request that {kind}s a counter | {statistics.median(one[kind] / one['constant'] for one in costs):.2f} times as much |")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds

    def run(folder: str) -> None:
        side = servers.Side("python", folder)
        print("| From Python | Figure |\n|---|---|")
        try:
            measure_additions(side, rounds)
            measure_requests(side, rounds)
        finally:
            side.stop()

    return int(servers.run_in_folder("python-", HERE.parents[1] / "build", run))


if __name__ == "__main__":
    sys.exit(main())
