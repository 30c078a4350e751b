"""How long claims pause while members stop, start, leave or hang. The same code drives dunlin and etcd."""
import itertools
import re
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

from clusters import servers
from deciders import MEMBERS, PATIENCE, Deciders, ask

INTERVAL = 0.01  # seconds between two claims
STEADY = 50  # after so many further answers, the pause is over
NAMES = (f"failover/{k}" for k in itertools.count())


class Tally(NamedTuple):
    won: int
    failed: int
    open: int


class Pause(NamedTuple):
    seconds: float
    failed: int | None = None  # claims; they are counted only if the event is planned


def tally(caller: servers.Server, command: str = "tally") -> Tally:
    return Tally(*map(int, ask(caller, command).split()))


def next_answer(caller: servers.Server) -> float:
    """Returns its time. No claim waits for an earlier one, so the timeout of a dropped claim is no part of a pause."""
    before, limit = tally(caller).won, time.monotonic() + PATIENCE
    while time.monotonic() < limit:
        tally(caller, f"begin {next(NAMES)}")
        time.sleep(INTERVAL)
        if tally(caller).won > before:
            return time.monotonic()
    raise servers.Failed(f"{caller.name} got no claim for {PATIENCE} s. Its output is in {caller.log}.")


def longest_gap(caller: servers.Server, event: Callable[[], None]) -> float:
    """The event stays on this thread, because a server ends with the thread that has started it."""
    times, is_over = [next_answer(caller)], False

    def keep_claiming() -> None:
        while not is_over:
            times.append(next_answer(caller))
        times.extend(next_answer(caller) for _ in range(STEADY))
    with ThreadPoolExecutor(1) as thread:
        claiming = thread.submit(keep_claiming)
        try:
            event()
        finally:
            is_over = True
        claiming.result()
    return max(later - earlier for earlier, later in itertools.pairwise(times))


def planned(cluster: Deciders, member: int, event: Callable[[int], None]) -> Pause:
    caller = cluster.callers[member - 1]
    before = tally(caller).failed
    seconds = longest_gap(caller, partial(event, member))
    cluster.side.wait_until(lambda: not tally(caller).open, PATIENCE, "some claims do not end", pause=0.05)
    return Pause(seconds, tally(caller).failed - before)


def majority_starts(cluster: Deciders) -> Pause:
    leader = cluster.leader()
    others = [i for i in range(MEMBERS) if i != leader]
    next_answer(cluster.callers[leader])
    for i in [*others, leader]:
        cluster.stop(i)
    begun = time.monotonic()
    cluster.start(*others)
    return Pause(next_answer(cluster.callers[others[0]]) - begun)


def disk_hangs(cluster: Deciders) -> Pause:
    """strace holds back each sync. A preloaded library would not reach etcd, which calls the kernel itself."""
    leader = cluster.leader()
    process = cluster.members[leader].process

    def hang() -> None:
        command = ["strace", "-f", "-p", str(process.pid), "-e", "trace=fsync,fdatasync",
                   "-e", f"inject=fsync,fdatasync:delay_enter={2 * PATIENCE}s"]
        log = Path(cluster.side.start("strace", command, text="").log)
        cluster.side.wait_until(lambda: re.search(r"sync\(", log.read_text()), PATIENCE, "no sync hangs", pause=0.05)
        time.sleep(5)  # the followers may answer for a while before the leader is replaced
    return Pause(longest_gap(cluster.callers[leader - 1], hang))


def rolling_restart(cluster: Deciders) -> Pause:
    def restart(i: int) -> None:
        cluster.stop(i)
        cluster.start(i)
        cluster.side.wait_until(lambda: cluster.is_ready(i), PATIENCE, f"member {i} is not ready", pause=0.05)
    leader = cluster.leader()
    steps = [planned(cluster, (leader + k) % MEMBERS, restart) for k in range(MEMBERS)]
    return Pause(max(step.seconds for step in steps), sum(step.failed or 0 for step in steps))


def leader_leaves(cluster: Deciders) -> Pause:
    return planned(cluster, cluster.leader(), cluster.leave)


EVENTS = {"two of three nodes have started": majority_starts, "the leader's disk hangs": disk_hangs,
          "a rolling restart": rolling_restart, "the leader leaves": leader_leaves}
