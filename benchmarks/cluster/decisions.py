"""Measures decisions on three real processes, on loopback. It reads /proc, so it needs Linux.

  claims    the latency of one claim, and claims a second, in dunlin and in etcd
  failover  how long claims pause at a start, a hanging disk, a rolling restart and a leave, in dunlin and in etcd
  takeover  the time until a name has a new owner, after kill -9 and after stop()
  idle      what the nodes write and send while they own many names
  jobs      jobs a second that do nothing

Tables go to the standard output, progress to the standard error. Ends with status 2 if something is not installed.
"""
import argparse
import itertools
import shutil
import statistics
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import usage
from cluster import figure, new_side, positive, say
from clusters import TOP, servers, settle
from deciders import (
    MEMBERS,
    PATIENCE,
    Deciders,
    DunlinDeciders,
    Etcd,
    answer_of,
    ask,
    tell,
)
from failover import EVENTS, Pause

ROLES = ["the leader", "a follower"]  # in the order of Deciders.by_role()
RENEWAL = 1  # seconds between two renewals of a lease
PREFIXES = (f"round{k}" for k in itertools.count())

Figures = dict[str, float]  # by the title of the row


def medians(rounds: list[Figures]) -> Figures:
    return {title: statistics.median(one[title] for one in rounds) for title in rounds[0]}


def new_dunlin(stack: ExitStack, name: str, wanted: argparse.Namespace, folder: str) -> DunlinDeciders:
    return DunlinDeciders(new_side(stack, name, folder), wanted.node)


def new_etcd(stack: ExitStack, name: str, wanted: argparse.Namespace, folder: str) -> Etcd:
    return Etcd(new_side(stack, name, folder), wanted.etcd, wanted.etcd_client)


# ---- claims ---------------------------------------------------------------------------------------------------------


class Claimed(NamedTuple):
    rate: float
    latency: float  # µs, the median


def claim_at(cluster: Deciders, role: int, callers: int, seconds: float) -> Claimed:
    for _ in range(3):
        prefix, before = next(PREFIXES), cluster.by_role()
        rate, latency = ask(before[role], f"claims {prefix} {callers} {seconds}").split()
        cluster.check(f"{prefix}/0")
        settle(cluster.side)
        if cluster.by_role() == before:
            return Claimed(float(rate), float(latency))
        say(f"  {cluster.side.name} has a new leader, so this measurement is repeated.")
    raise servers.Failed(f"{cluster.side.name} keeps no leader. The logs are in {cluster.side.folder}.")


def claims_of_a_round(cluster: Deciders, wanted: argparse.Namespace) -> Figures:
    found = {}
    for role, where in enumerate(ROLES):
        found[f"one claim at {where}, ms"] = claim_at(cluster, role, 1, wanted.seconds / 2).latency / 1000
    for role, where in enumerate(ROLES):
        title = f"claims a second, {wanted.callers:,} callers at {where}"
        found[title] = claim_at(cluster, role, wanted.callers, wanted.seconds).rate
    say(f"  {cluster.side.name}: " + " / ".join(map(figure, found.values())))
    return found


def claims(wanted: argparse.Namespace, folder: str) -> None:
    with ExitStack() as stack:
        clusters = [new_etcd(stack, "etcd", wanted, folder), new_dunlin(stack, "dunlin", wanted, folder)]
        for cluster in clusters:
            claim_at(cluster, 1, wanted.callers, wanted.seconds / 2)  # warms it up
        rounds = [[claims_of_a_round(cluster, wanted) for cluster in clusters] for _ in range(wanted.rounds)]
    etcd, dunlin = (medians(list(side)) for side in zip(*rounds, strict=True))
    print("| Claims | etcd | dunlin | dunlin / etcd |\n|---|---|---|---|")
    for title, value in dunlin.items():
        print(f"| {title} | {figure(etcd[title])} | {figure(value)} | **{value / etcd[title]:.2f}** |")
    print(flush=True)


# ---- failover -------------------------------------------------------------------------------------------------------


def pause_cell(rounds: list[Pause]) -> str:
    median = figure(round(statistics.median(one.seconds for one in rounds) * 1000))
    return median if rounds[0].failed is None else f"{median} ({sum(one.failed or 0 for one in rounds)} failed)"


def failover(wanted: argparse.Namespace, folder: str) -> None:
    """Each measurement has a new cluster."""
    sides = {"etcd": new_etcd, "dunlin": new_dunlin}
    rows = ["| Until claims are answered again, ms | etcd | dunlin |", "|---|---|---|"]
    for title, event in EVENTS.items():
        found: dict[str, list[Pause]] = {name: [] for name in sides}
        for _, name in itertools.product(range(wanted.rounds), sides):
            with ExitStack() as stack:
                cluster = sides[name](stack, name, wanted, folder)
                stack.callback(cluster.kill)
                found[name].append(event(cluster))
            say(f"  {name}, {title}: {pause_cell(found[name][-1:])}")
        rows.append(f"| {title} | {' | '.join(map(pause_cell, found.values()))} |")
    print("\n".join(rows), end="\n\n", flush=True)


# ---- dunlin alone ---------------------------------------------------------------------------------------------------


def end_owner(nodes: list[servers.Server], role: int, kill: bool, after: float) -> float:
    """One node owns a name for `after` seconds, and the last node waits for it. Returns when the owner was ended."""
    ask(nodes[role], "own name 1")
    tell(nodes[-1], "own name 1")
    time.sleep(after)
    now = time.monotonic()
    if kill:
        nodes[role].process.kill()
    else:
        tell(nodes[role], "stop")
    return now


def ms_to_new_owner(nodes: list[servers.Server], ended: float) -> float:
    seconds = float(answer_of(nodes[-1])) - ended  # all processes have the same steady clock
    if seconds < 0:
        raise servers.Failed(f"A name got a new owner while the old one ran. See {nodes[-1].log}.")
    return seconds * 1000


def takeover(wanted: argparse.Namespace, folder: str) -> Iterator[Figures]:
    """Each case has a new cluster. A kill is followed by seconds of mere waiting, so the two kills share that time."""
    for k in range(wanted.rounds):
        after = RENEWAL * (k + 0.5) / wanted.rounds  # the rounds are spread over the time between two renewals
        with ExitStack() as stack:
            clusters = [new_dunlin(stack, f"takeover{i}", wanted, folder) for i in range(2 * len(ROLES))]
            unused = [cluster.by_role() for cluster in clusters]
            found, killed = {}, {}
            for role, who in enumerate(ROLES):
                nodes = unused.pop()
                ended = end_owner(nodes, role, False, 0.2)
                found[f"a new owner after `stop()`, if the old one is {who}, ms"] = ms_to_new_owner(nodes, ended)
            for role, who in enumerate(ROLES):
                nodes = unused.pop()
                killed[who] = nodes, end_owner(nodes, role, True, after)
            for who, (nodes, ended) in killed.items():
                found[f"a new owner after `kill -9`, if the old one is {who}, ms"] = ms_to_new_owner(nodes, ended)
        yield found


def idle(wanted: argparse.Namespace, folder: str) -> Iterator[Figures]:
    with ExitStack() as stack:
        cluster = new_dunlin(stack, "idle", wanted, folder)
        for i, node in enumerate(cluster.by_role()):
            ask(node, f"own node{i}/ {len(range(i, wanted.names, MEMBERS))}")
        time.sleep(wanted.window)  # the nodes still save and confirm the last changes
        pids = [node.process.pid for node in cluster.callers]

        def totals() -> tuple[float, int, int]:
            return time.monotonic(), sum(map(usage.written_bytes, pids)), sum(usage.sent_bytes(pids).values())
        for _ in range(wanted.rounds):
            before = totals()
            time.sleep(wanted.window)
            seconds, written, sent = (new - old for new, old in zip(totals(), before, strict=True))
            yield {f"{wanted.names:,} idle owned names: bytes a second that all nodes write to disk": written / seconds,
                   f"{wanted.names:,} idle owned names: bytes a second that all nodes send": sent / seconds}
        if sum(status["decisions"]["owned"] for status in cluster.statuses()) != wanted.names:
            raise servers.Failed(f"Some names lost their owner. The logs are in {cluster.side.folder}.")


def jobs_a_second(cluster: DunlinDeciders, count: int) -> float:
    """From the first push until the last job has run."""
    def done() -> int:
        return sum(int(ask(node, "done")) for node in cluster.callers)
    goal, begun = done() + count, time.monotonic()
    for i, node in enumerate(cluster.callers):
        tell(node, f"push {len(range(i, count, MEMBERS))}")
    for node in cluster.callers:
        answer_of(node)
    cluster.side.wait_until(lambda: done() >= goal, PATIENCE, "not all jobs have run", pause=0.01)
    rate = count / (time.monotonic() - begun)
    settle(cluster.side)
    if done() != goal:
        raise servers.Failed(f"Some jobs ran twice. The logs are in {cluster.side.folder}.")
    return rate


def jobs(wanted: argparse.Namespace, folder: str) -> Iterator[Figures]:
    with ExitStack() as stack:
        cluster = new_dunlin(stack, "jobs", wanted, folder)
        for node in cluster.by_role():
            ask(node, "work")
        jobs_a_second(cluster, MEMBERS)  # waits until the queue has an owner
        for _ in range(wanted.rounds):
            yield {"jobs a second that do nothing": jobs_a_second(cluster, wanted.jobs)}


# ---- the command line -----------------------------------------------------------------------------------------------

ALONE = {"takeover": takeover, "idle": idle, "jobs": jobs}
PARTS = ["claims", "failover", *ALONE]


def measure(wanted: argparse.Namespace, folder: str) -> None:
    if "claims" in wanted.parts:
        claims(wanted, folder)
    if "failover" in wanted.parts:
        failover(wanted, folder)
    found: Figures = {}
    for name, part in ALONE.items():
        if name in wanted.parts:
            rounds = []
            for one in part(wanted, folder):
                say(f"  {name}: " + " / ".join(map(figure, one.values())))
                rounds.append(one)
            found |= medians(rounds)
    if found:
        print("| dunlin alone | Figure |\n|---|---|")
        print("\n".join(f"| {title} | {figure(value)} |" for title, value in found.items()))


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./run bench decisions", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("parts", nargs="*", metavar="PART", help=f"{', '.join(PARTS)} (default: all)")
    add("--programs", type=Path, default=TOP / "build/release", metavar="FOLDER",
        help="use decisions_node and etcd_client of this build folder, and build nothing")
    add("--etcd", type=Path, default=TOP / "build/tools/etcd", metavar="PROGRAM", help="use this etcd")
    add("--folder", type=Path, default=TOP / "build", help="where both sides keep their data (default: build)")
    add("--rounds", type=positive, default=3, help="default: %(default)s")
    add("--seconds", type=positive, default=1,
        help="of claims, for each row, side and round; half of it with one caller (default: %(default)s)")
    add("--callers", type=positive, default=1000, help="of claims (default: %(default)s)")
    add("--names", type=positive, default=10_000, help="of idle (default: %(default)s)")
    add("--window", type=positive, default=3, metavar="SECONDS", help="a round of idle (default: %(default)s)")
    add("--jobs", type=positive, default=15_000, help="in a round of jobs (default: %(default)s)")
    wanted = parser.parse_args()
    wanted.parts = wanted.parts or PARTS
    wanted.node, wanted.etcd_client = (wanted.programs.resolve() / name for name in ("decisions_node", "etcd_client"))
    wanted.etcd = wanted.etcd.resolve()
    for part in wanted.parts:
        if part not in PARTS:
            parser.error(f"There is no part {part}. The parts are {', '.join(PARTS)}.")
    if not wanted.node.is_file():
        parser.error(f"There is no program {wanted.node}.")
    return wanted


def main() -> int:
    wanted = read_arguments()
    etcd = [wanted.etcd, wanted.etcd_client]
    needed = {"claims": etcd, "failover": [*etcd, "strace"], "idle": ["ss"]}
    if missing := [program for part in wanted.parts for program in needed.get(part, []) if not shutil.which(program)]:
        print("skipped decisions: not installed:", *missing)
        return 2
    return servers.run_in_folder("decisions-", wanted.folder, lambda folder: measure(wanted, folder))


if __name__ == "__main__":
    sys.exit(main())
