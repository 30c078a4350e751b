"""Runs five real nodes under faults while clients write, and checks the guarantees. See README.md.

The exit status is 0 if nothing was found, 1 if something was found, and 2 if the soak itself has failed.
"""

import argparse
import dataclasses
import json
import os
import random
import shutil
import signal
import sys
import tempfile
import time
import traceback
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from checker import Finding, check
from contenders import Contenders
from decision_checker import check_calls, check_enough, successes
from faults import Faults
from history import History, Reading, State
from processes import Cluster, Failure, Node
from workload import SHORT_LIFE_MS, Workload

OVERTIME = 900  # seconds after which a soak is ended, beyond --seconds


def read_objects(node: Node) -> State:
    objects: State = {}
    for kind in ("doc", "purse", "session", "blob"):
        target = f"/v1/main/{kind}?limit=1000"
        while target:
            page = node.read(target)
            objects |= {f"{kind}/{key}": node.read(f"/v1/main/{kind}/{key}") for key in page["keys"]}
            target = page["next"]
    objects.pop("blob/barrier", None)
    return objects


def read_cluster(cluster: Cluster, when: str) -> list[Reading]:
    """Reads the objects first, because computing a digest loads them all, which could hide a fault."""
    wall_ms = cluster.wall_ms()
    states = [read_objects(node) for node in cluster.nodes]
    readings = []
    for node, objects in zip(cluster.nodes, states, strict=True):
        vector = node.read("/status")["spaces"]["main"]["vector"]
        for _ in range(10):  # expired sessions are still being erased, and a digest needs a moment without changes
            failed, text = cluster.run_tool("status", f"127.0.0.1:{node.port}")
            if failed:
                raise Failure(f"dunlin status fails at {node.name}: {text}")
            status = json.loads(text)
            before, vector = vector, status["spaces"]["main"]["vector"]
            if vector == before:
                break
        else:
            raise Failure(f"{node.name} goes on changing after the last write")
        readings.append(Reading(f"{node.name} {when}", wall_ms, objects, vector, status["digest"]))
    return readings


def verify(cluster: Cluster) -> list[Finding]:
    if "dunlin verify ADDRESS" not in cluster.run_tool("help")[1]:
        return []
    results = {node.name: cluster.run_tool("verify", f"127.0.0.1:{node.port}") for node in cluster.nodes}
    return [Finding("verify", f"{name}: {text[-300:]!r}") for name, (failed, text) in results.items() if failed]


def soak(cluster: Cluster, history: History, seconds: float, seed: int) -> list[Finding]:
    """Fills the history. Returns what was found on the way: crashes, a cluster that is stuck, `dunlin verify`."""
    chance = random.Random(seed)
    workload, contenders = Workload(cluster, history), Contenders(cluster, history)
    faults = Faults(cluster, workload, contenders, history, chance)
    found = []
    try:
        faults.barrier()
        with workload.running(seed), contenders.running(seed):
            faults.run(seconds)
            found += check_enough(list(history.calls), seconds)  # later calls would succeed too easily
            faults.barrier()
        time.sleep(SHORT_LIFE_MS / 1000)
        faults.barrier()
        history.readings += read_cluster(cluster, "at the end")
        for node in cluster.nodes:  # memory can hide what a file has lost
            node.end(signal.SIGTERM)
        faults.barrier()
        history.readings += read_cluster(cluster, "after a restart")
        found += verify(cluster)
        workload.drain(chance)
        contenders.ask_for_all(chance)
        faults.check_voters()
        for node in cluster.nodes:
            node.end(signal.SIGTERM)
    except Failure as failure:
        found.append(Finding("failure", str(failure)))
    print(f"faults: {dict(faults.counts)}; closings: {faults.closings}")
    return [Finding("stalled", problem) for problem in faults.stalls] + found


def report(history: History, found: list[Finding], folder: Path) -> None:
    confirmed = Counter(request.kind for request in history.requests if request.result == "confirmed")
    print(f"requests: {dict(Counter(request.result for request in history.requests))}; confirmed: {dict(confirmed)}")
    unknown = Counter(call.kind for call in history.calls if not call.has_returned)
    print(f"decisions: {dict(successes(history.calls))}; unknown: {dict(unknown)}")
    if found:
        (folder / "history.json").write_text(json.dumps(dataclasses.asdict(history)))
    report_findings(found, folder)


def report_findings(found: list[Finding], folder: Path) -> None:
    shown: Counter[str] = Counter()
    for finding in found:
        shown[finding.kind] += 1
        if shown[finding.kind] <= 3:
            print(f"{finding.kind}: {finding.detail}")
    if found:
        (folder / "findings.txt").write_text("".join(f"{kind}: {detail}\n" for kind, detail in found))
    print(f"FAILED {dict(shown)}; the files are in {folder}" if found else "PASSED")


def program(text: str) -> Path:
    if not os.path.isfile(text) or not os.access(text, os.X_OK):
        raise argparse.ArgumentTypeError(f"{text!r} is not a program; build it first")
    return Path(text).resolve()


def duration(text: str) -> int:
    if not text.isdecimal() or not 1 <= int(text) <= 86_400:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number from 1 to 86400")
    return int(text)


class InterruptedRun(BaseException):
    """A signal has ended the soak. SIGALRM means that its time is over."""


def interrupt(number: int, _: object) -> None:
    raise InterruptedRun(signal.Signals(number).name)


def limit_time(seconds: int) -> None:
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGALRM):
        signal.signal(number, interrupt)
    signal.alarm(seconds + OVERTIME)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", type=program, help="the program of tests/soak/service.cpp")
    parser.add_argument("dunlin", type=program, help="the program dunlin")
    parser.add_argument("--seconds", type=duration, default=600, help="how long faults go on (default 600)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**9), help="fixes the choices, not the timing")
    arguments = parser.parse_args()
    limit_time(arguments.seconds)

    # Small limits make the nodes evict objects and send whole states. A seed that 4 divides has the defaults.
    settings = {"DUNLIN_SYNC_DEADLINE": "500"}
    if arguments.seed & 1:
        settings["DUNLIN_LOG_BUDGET"] = str(128 << 10)
    if arguments.seed & 2:
        settings["DUNLIN_MEMORY"] = str(1 << 20)
    folder, history = Path(tempfile.mkdtemp(prefix="dunlin-soak-")), History()
    print(f"seed {arguments.seed}, {arguments.seconds} s, {settings}, in {folder}", flush=True)
    with closing(Cluster(arguments.service, arguments.dunlin, folder, settings)) as cluster:
        failed, text = cluster.run_tool("key", "new", cluster.environment["DUNLIN_KEY_FILE"])
        if failed:
            raise RuntimeError(f"dunlin key new has failed: {text}")
        found = soak(cluster, history, arguments.seconds, arguments.seed)
    found += check(history) + check_calls(history.calls)
    if not any(request.kind == "add" and request.result == "confirmed" for request in history.requests):
        found.append(Finding("failure", "no addition was confirmed, so the run shows nothing"))
    report(history, found, folder)
    if not found:
        shutil.rmtree(folder)
    return 1 if found else 0


def exit_with(run: Callable[[], int]) -> None:
    try:
        sys.exit(run())
    except InterruptedRun as reason:
        print(f"FAILED: the soak was ended by {reason}")
    except Exception:  # noqa: BLE001 - Python's own status would be 1, which means a finding
        traceback.print_exc()
    sys.exit(2)


if __name__ == "__main__":
    exit_with(main)
