"""Deploys, scales and breaks C++ nodes and Python workers under load, and checks safety and progress. See README.md.

The exit status is 0 if nothing was found, 1 if something was found, and 2 if the soak itself has failed.
"""

import argparse
import dataclasses
import importlib.util
import itertools
import json
import random
import shutil
import tempfile
import time
from collections import Counter
from contextlib import closing
from pathlib import Path

from checker import Finding
from deployment import Deployment
from machines import Machine, Programs, wait_until_none
from operations import OF_DISPOSABLE, OPERATIONS, Operations
from processes import Failure
from routine_checker import Record, check_ids, check_routine, pauses
from routine_load import SHEETS
from soak import duration, exit_with, limit_time, program, report_findings

PACKS = 2  # a cluster sees each operation so many times, and then a new one is founded


def remaining_problem(site: Deployment, machine: Machine) -> str:
    failed, text = site.try_command("health", machine.address)
    if failed:
        return f"dunlin health reports at {machine.name}: {text}"
    for kind in ("write-ids", "shard-ids"):
        for key in SHEETS:
            if found := list(check_ids(site.record, site.load.call(machine, kind, key))):
                return f"{len(found)} ids of {key} are wrong: {found[0]}"
    pushed = {call.id for call in site.record.answers if call.kind == "push" and call.succeeded}
    waiting = pushed - {payload for _, _, payload in site.job_runs()}
    return f"{len(waiting)} jobs have not run, such as {min(waiting)}" if waiting else ""


def check_end(site: Deployment) -> None:
    """The cluster must become healthy by itself, and have all that it has confirmed."""
    site.load.drain(*site.machines)
    site.note("== the last checks")
    for machine in site.lost:  # the cluster would wait for five minutes
        for member in site.members_of(machine):
            site.try_command("remove", site.other_than(None).address, member)
    for machine in site.machines:
        wait_until_none(lambda machine=machine: remaining_problem(site, machine), pause=1)
    for k, name in enumerate({call.key for call in site.record.answers if call.kind == "claim"}):
        if not site.load.call(site.machines[k % len(site.machines)], "read", name).succeeded:
            break
    aside = site.jobs_set_aside()
    if aside is None or not all(payload.startswith("fatal") for payload in aside):
        raise Failure(f"only fatal jobs may be set aside, but dunlin jobs gives {aside}")
    site.stop(*site.machines)


def play_cluster(site: Deployment, names: list[str], seed: int, end: float) -> list[Finding]:
    chance = random.Random(seed)
    order = [name for _ in range(PACKS) for name in chance.sample(names, len(names))]
    operations, found = Operations(site, chance), []
    with closing(site):
        try:
            if names[0] in OF_DISPOSABLE:
                operations.found_disposable()
            else:
                operations.found(names_founders=seed % 2 == 1)
            for name in order:
                operations.play(name)
                if time.monotonic() > end:
                    break
            check_end(site)
        except Failure as failure:
            found.append(Finding("failure", f"{site.record.operations[-1][1]}: {failure}"))
            for machine in site.machines:
                site.note(f"{machine.name} shows {machine.ask('GET', '/status', timeout=2)[1]}")
    return found + check_routine(site.record)


def print_figures(records: list[Record]) -> None:
    calls = [call for record in records for call in record.answers]
    print(f"answered: {dict(Counter(call.kind for call in calls if call.succeeded))}")
    print(f"failed, with or without an excuse: {dict(Counter(call.kind for call in calls if not call.succeeded))}")
    print("| Operation | Times | Longest pause of claims, s |\n|---|---|---|")
    all_pauses = [pauses(record) for record in records]
    for name, count in sorted(Counter(name for record in records for _, name in record.operations).items()):
        seen = [one[name] for one in all_pauses if name in one]
        print(f"| {name} | {count} | {f'{max(seen):.2f}' if seen else 'no claim'} |")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("service", type=program, help="the program of tests/soak/routine_service.cpp")
    add("dunlin", type=program, help="the program dunlin")
    add("faults", type=program, help="the library of tests/crash/faults.cpp")
    add("--seconds", type=duration, default=600, help="for how long operations begin (default 600)")
    add("--seed", type=int, default=random.randrange(10**9), help="fixes the choices, not the timing")
    add("--only", nargs="+", choices=OPERATIONS, default=list(OPERATIONS), metavar="NAME", help="of %(choices)s")
    arguments = parser.parse_args()
    if not all(map(importlib.util.find_spec, ("dunlin", "gunicorn"))):
        parser.error("this Python lacks dunlin or gunicorn; ./run soak routine installs them")
    limit_time(arguments.seconds)

    programs = Programs(arguments.service, arguments.dunlin, arguments.faults)
    end, records = time.monotonic() + arguments.seconds, []
    groups = [[name for name in arguments.only if (name in OF_DISPOSABLE) == kind] for kind in (True, False)]
    for names in itertools.cycle(filter(None, groups)):
        seed = arguments.seed + 1001 * len(records)
        folder = Path(tempfile.mkdtemp(prefix="dunlin-routine-"))
        print(f"a cluster with seed {seed}, in {folder}", flush=True)
        site = Deployment(programs, folder, seed)
        records.append(site.record)
        if found := play_cluster(site, names, seed, end):
            (folder / "history.json").write_text(json.dumps(dataclasses.asdict(site.record)))
            break
        shutil.rmtree(folder)
        if time.monotonic() > end:
            break
    print_figures(records)
    report_findings(found, folder)
    return 1 if found else 0


if __name__ == "__main__":
    exit_with(main)
