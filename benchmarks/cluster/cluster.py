"""Measures what whole clusters of real processes cost, on loopback. It reads /proc, so it needs Linux.

  writes  the CPU time of all nodes for one increment, in dunlin and in Redis with replicas
  shards  the same for a sharded space and for Redis Cluster; and the time of a call to another node
  floor   the loads of these two on a program that does only what dunlin's promises need (floor_node.cpp)
  rankings  the CPU time of five nodes for a query of 256 shards
  idle    what each node of a large cluster uses while nothing changes
  spaces  what each of three nodes uses for many spaces in which nothing changes

Tables go to the standard output, progress to the standard error. Ends with status 2 if something is not installed.
"""
import argparse
import os
import shutil
import statistics
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import usage
from clusters import PATIENCE, TOP, Cluster, Dunlin, Redis, cpu_of, servers, settle
from floor import Floor, ShardedFloor
from sharded import RedisCluster, ShardedDunlin

NODES_WITH_SPACES = 3
TOOLS = {"writes": {"wrk": "wrk", "redis-benchmark": "redis-tools"}, "idle": {"ss": "iproute2"},
         "shards": {"redis-cli": "redis-tools"}, "rankings": {}, "floor": {"wrk": "wrk", "redis-benchmark": "redis-tools"},
         "spaces": {"ss": "iproute2"}}  # the programs that each part needs, and their Debian packages
figure = servers.figure


class Row(NamedTuple):
    nodes: int
    rate: int | None  # increments a second; None is as fast as possible
    push_delay: int | None = None  # in milliseconds; None is the default

    def title(self) -> str:
        load = f"{self.rate:,} writes a second" if self.rate else "as fast as possible"
        return f"{self.nodes} nodes, {load}" + (f", `push_delay` {self.push_delay} ms" if self.push_delay else "")


class Cost(NamedTuple):
    cpu: float  # µs for one increment
    rate: float


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def new_side(stack: ExitStack, name: str, folder: str) -> servers.Side:
    """The stack ends its servers."""
    side = servers.Side(name, os.path.join(folder, name))
    shutil.rmtree(side.folder, ignore_errors=True)  # the files of the row before
    os.mkdir(side.folder)
    stack.callback(side.stop)
    return side


# ---- writes ---------------------------------------------------------------------------------------------------------


def cost_of_a_round(cluster: Cluster, rate: int | None, seconds: int) -> Cost:
    before, begun = cpu_of(cluster.side), time.monotonic()
    count = cluster.load(rate, seconds)
    passed = time.monotonic() - begun
    settle(cluster.side)
    return Cost((cpu_of(cluster.side) - before) / count * 1e6, count / passed)


def measure_row(row: Row, clusters: list[Cluster], wanted: argparse.Namespace) -> str:
    """A line with the medians of Redis and of dunlin."""
    for cluster in clusters:
        cost_of_a_round(cluster, row.rate, wanted.seconds)  # creates the counters
    rounds = []
    for _ in range(wanted.rounds):
        rounds.append([cost_of_a_round(cluster, row.rate, wanted.seconds) for cluster in clusters])
        say(f"  {row.title()}: " + " / ".join(figure(cost.cpu) for cost in rounds[-1]) + " µs")
    for cluster in clusters:
        cluster.check()
        if cluster.refused:
            say(f"  {cluster.side.name} refused {cluster.refused} increments. Only their CPU time counts.")
    redis, dunlin = (Cost(*map(statistics.median, zip(*costs, strict=True))) for costs in zip(*rounds, strict=True))
    return (f"| {row.title()} | {figure(redis.cpu)} | {figure(dunlin.cpu)} | **{dunlin.cpu / redis.cpu:.2f}** "
            f"| {figure(redis.rate)} | {figure(dunlin.rate)} |")


def print_costs(title: str, lines: list[str], ours: str = "dunlin") -> None:
    head = f"| {title} | CPU time per write, µs: Redis | {ours} | Ratio | Writes per second: Redis | {ours} |"
    print("\n".join([head, "|---" * 6 + "|", *lines]), end="\n\n", flush=True)


def writes(wanted: argparse.Namespace, folder: str) -> None:
    lines = []
    for row in wanted.rows:
        with ExitStack() as stack:
            settings = [f"DUNLIN_PUSH_DELAY={row.push_delay}"] if row.push_delay else []
            clusters = [Redis(new_side(stack, "Redis", folder), row.nodes),
                        Dunlin(new_side(stack, "dunlin", folder), wanted.service, row.nodes, settings)]
            lines.append(measure_row(row, clusters, wanted))
    print_costs("Cluster and load", lines)


def shards(wanted: argparse.Namespace, folder: str) -> None:
    nodes = wanted.holders
    with ExitStack() as stack:
        redis = RedisCluster(new_side(stack, "Redis Cluster", folder), nodes)
        dunlin = ShardedDunlin(new_side(stack, "shards", folder), wanted.shards_node, nodes)
        print_costs("Sharded", [measure_row(Row(nodes, rate), [redis, dunlin], wanted) for rate in (1000, None)])
        times = [float(dunlin.page(dunlin.ports[0], "/latency")) for _ in range(wanted.rounds)]
        print(f"A call to another node takes {figure(statistics.median(times))} µs.\n", flush=True)


def floor(wanted: argparse.Namespace, folder: str) -> None:
    lines = []
    for row in (one for one in wanted.rows if not one.push_delay):
        with ExitStack() as stack:
            clusters = [Redis(new_side(stack, "Redis", folder), row.nodes),
                        Floor(new_side(stack, "floor", folder), wanted.floor_node, row.nodes)]
            lines.append(measure_row(row, clusters, wanted))
    print_costs("Cluster and load", lines, "floor")
    with ExitStack() as stack:
        clusters = [RedisCluster(new_side(stack, "Redis Cluster", folder), wanted.holders),
                    ShardedFloor(new_side(stack, "floor", folder), wanted.floor_node, wanted.holders)]
        print_costs("Sharded", [measure_row(Row(wanted.holders, rate), clusters, wanted) for rate in (1000, None)], "floor")


def rankings(wanted: argparse.Namespace, folder: str) -> None:
    queries = 200  # of one page of shards_node.cpp
    with ExitStack() as stack:
        dunlin = ShardedDunlin(new_side(stack, "rankings", folder), wanted.shards_node, 5)
        dunlin.page(dunlin.ports[0], "/fill")
        settle(dunlin.side)
        print("| Query | CPU time of the cluster, µs |\n|---|---|")
        for title, page in {"the top ten": "/top", "ten by `where`": "/team"}.items():
            costs = []
            for _ in range(1 + wanted.rounds):  # the first builds the index
                before = cpu_of(dunlin.side)
                if (right := dunlin.page(dunlin.ports[0], page)) != str(queries):
                    raise servers.Failed(f"Only {right} of {queries} answers of {page} are right.")
                costs.append((cpu_of(dunlin.side) - before) / queries * 1e6)
            print(f"| {title} | {figure(statistics.median(costs[1:]))} |", flush=True)


# ---- while nothing changes ------------------------------------------------------------------------------------------


def print_use(title: str, side: servers.Side, wanted: argparse.Namespace) -> None:
    """Lets the nodes become quiet, and then watches them from outside. They get no request meanwhile."""
    say(f"  Waiting for {wanted.wait} s, then measuring for {wanted.window} s")
    time.sleep(wanted.wait)
    side.check_running()
    pids = [node.process.pid for node in side.servers]
    sent_before, begun = usage.sent_bytes(pids), time.monotonic()
    cpu_before = [usage.cpu_seconds(pid) for pid in pids]
    time.sleep(wanted.window)
    side.check_running()
    cpu = [(usage.cpu_seconds(pid) - before) / (time.monotonic() - begun)
           for pid, before in zip(pids, cpu_before, strict=True)]
    sent_after, passed = usage.sent_bytes(pids), time.monotonic() - begun
    sent = dict.fromkeys(pids, 0)
    for (pid, addresses), count in sent_after.items():
        sent[pid] += count - sent_before.get((pid, addresses), 0)
    rows = {"share of a core, %": [share * 100 for share in cpu],
            "sent, bytes a second": [count / passed for count in sent.values()],
            "resident memory, MB": [usage.resident_bytes(pid) / 1e6 for pid in pids]}
    print(f"| {title} | Median node | Worst node |\n|---|---|---|")
    for name, values in rows.items():
        print(f"| {name} | {figure(statistics.median(values))} | {figure(max(values))} |")
    if closed := sent_before.keys() - sent_after.keys():
        print(f"\n{len(closed)} sockets were closed during the measurement. Their bytes are missing.")
    print(flush=True)


def idle(wanted: argparse.Namespace, folder: str) -> None:
    with ExitStack() as stack:
        begun = time.monotonic()
        cluster = Dunlin(new_side(stack, "idle", folder), wanted.service, wanted.nodes)
        print(f"All {wanted.nodes} nodes are linked to all others, {time.monotonic() - begun:.1f} s after the first "
              "one started.\n", flush=True)
        # What nodes tell each other grows with the number of writers, so a cluster without writes would look too cheap.
        with ExitStack() as connections:
            for stream in cluster.writers(connections):
                cluster.increment(stream, 0)
                cluster.confirmed += 1
        cluster.check(count=1)
        print_use(f"{wanted.nodes} idle nodes", cluster.side, wanted)
        if not cluster.is_linked():
            raise servers.Failed(f"Some links were lost during the measurement. The logs are in {cluster.side.folder}.")


def spaces(wanted: argparse.Namespace, folder: str) -> None:
    with ExitStack() as stack:
        side, first = new_side(stack, "spaces", folder), None
        command = [wanted.spaces_node, str(wanted.spaces), str(NODES_WITH_SPACES)]
        for i in range(NODES_WITH_SPACES):
            address = servers.start_node(side, f"node {i}", command, first)
            first = first or address
        for node in side.servers:
            node.read_line(PATIENCE, "did not get the increments of all nodes in all spaces")
        print_use(f"{NODES_WITH_SPACES} nodes with {wanted.spaces:,} idle spaces", side, wanted)


# ---- the command line -----------------------------------------------------------------------------------------------

PARTS = {"writes": writes, "shards": shards, "floor": floor, "rankings": rankings, "idle": idle, "spaces": spaces}


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError
    return int(text)


def nodes_and_rate(text: str) -> Row:
    nodes, rate, *delay = text.split(":", 2)
    return Row(positive(nodes), None if rate == "max" else positive(rate), *map(positive, delay))


def rows(text: str) -> list[Row]:
    return [nodes_and_rate(one) for one in text.split(",")]


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./run bench cluster", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help="writes (the default), shards, floor, rankings, idle or spaces")
    add("--service", type=Path, default=TOP / "build/release/stack_service", metavar="PROGRAM",
        help="use this build of benchmarks/stack/service.cpp")
    add("--spaces-node", type=Path, default=TOP / "build/release/spaces_node", metavar="PROGRAM",
        help="use this build of benchmarks/cluster/spaces_node.cpp")
    add("--shards-node", type=Path, default=TOP / "build/release/shards_node", metavar="PROGRAM",
        help="use this build of benchmarks/cluster/shards_node.cpp")
    add("--floor-node", type=Path, default=TOP / "build/release/floor_node", metavar="PROGRAM",
        help="use this build of benchmarks/cluster/floor_node.cpp")
    add("--folder", type=Path, default=TOP / "build", help="where the nodes keep their data (default: build)")
    add = parser.add_argument_group("writes, shards and floor").add_argument
    add("--holders", type=positive, default=12, help="the nodes of the part shards, 6 or more (default: %(default)s)")
    add("--rows", type=rows, default="3:1000,3:1000:20,3:max,12:1000,12:max,12:max:20", metavar="NODES:RATE[:MS],...",
        help="RATE is writes a second, or max; MS is the push_delay (default: %(default)s)")
    add("--rounds", type=positive, default=3, help="default: %(default)s")
    add("--seconds", type=positive, default=3, help="for each row, side and round (default: %(default)s)")
    add = parser.add_argument_group("idle and spaces").add_argument
    add("--nodes", type=positive, default=100, help="of the part idle (default: %(default)s)")
    add("--spaces", type=positive, default=1000, help="on each node of the part spaces (default: %(default)s)")
    add("--wait", type=positive, default=100, metavar="SECONDS",
        help="from the last write to the measurement, so that spaces fall asleep (default: %(default)s)")
    add("--window", type=positive, default=60, metavar="SECONDS", help="how long to measure (default: %(default)s)")
    wanted = parser.parse_args()
    wanted.parts = wanted.parts or ["writes"]
    wanted.service, wanted.spaces_node = wanted.service.resolve(), wanted.spaces_node.resolve()
    wanted.shards_node, wanted.floor_node = wanted.shards_node.resolve(), wanted.floor_node.resolve()
    for part in wanted.parts:
        if part not in PARTS:
            parser.error(f"There is no part {part}. The parts are {', '.join(PARTS)}.")
        programs = {"spaces": wanted.spaces_node, "shards": wanted.shards_node, "rankings": wanted.shards_node,
                    "floor": wanted.floor_node}
        program = programs.get(part, wanted.service)
        if not program.is_file():
            parser.error(f"There is no program {program}.")
    return wanted


def main() -> int:
    wanted = read_arguments()
    missing = {package for part in wanted.parts for tool, package in TOOLS[part].items() if not shutil.which(tool)}
    if missing:
        print("skipped cluster: not installed:", *sorted(missing))
        return 2

    def measure(folder: str) -> None:
        for part in wanted.parts:
            PARTS[part](wanted, folder)
    return servers.run_in_folder("cluster-", wanted.folder, measure)


if __name__ == "__main__":
    sys.exit(main())
