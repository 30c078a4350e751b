"""Measures the archive: its CPU time and requests, what a crash of all nodes loses, and a restore. Run it with `./run bench archive`.

The archive is a folder, unless DUNLIN_ARCHIVE names a prefix in S3. Each node is a process of this file.
"""

import argparse
import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import dunlin

TOOL = Path(dunlin.__file__).parents[1] / "_dunlin_command/dunlin"
RATE = 1000  # writes a second, of the whole cluster
NODES = 3


class Player(dunlin.Object):
    name: str
    score: dunlin.Counter


class Progress(dunlin.Object):
    time: float


def requests_of(node: dunlin.Node) -> int:
    found = re.search(r"^dunlin_archive_requests_total (\d+)", node.metrics(), re.MULTILINE)
    return int(found[1]) if found else 0


def write_for(node: dunlin.Node, name: str, seconds: float) -> dict[str, float]:
    """Writes this node's share, and notes the time of its last write in an object."""
    began, cpu, requests = time.monotonic(), time.process_time(), requests_of(node)
    for n in range(int(seconds * RATE / NODES)):
        time.sleep(max(0, began + n * NODES / RATE - time.monotonic()))
        node.open(Player, f"p{n % 1000}").score += 1
        if n % 10 == 0:
            node.open(Progress, name).time = time.time()
    return {"cpu": time.process_time() - cpu, "requests": requests_of(node) - requests}


def fill(node: dunlin.Node, count: int) -> None:
    for n in range(count):
        node.open(Player, f"p{n}").name = f"player number {n}"
        if n % 1000 == 0:
            node.receipt().saved()


def serve(options: dict[str, Any]) -> None:
    with dunlin.Node(**options, sync_deadline=600) as node:
        node.open(Player, "p0")
        print(json.dumps(node.address), flush=True)
        for line in sys.stdin:
            print(json.dumps(eval(line, globals(), {"node": node})), flush=True)


class Member:
    def __init__(self, **options: str | int) -> None:
        began = time.monotonic()
        command = [sys.executable, "-B", __file__, "--serve", json.dumps({"listen": "127.0.0.1:0"} | options)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.address = self.answer()
        self.start_seconds = time.monotonic() - began

    def tell(self, code: str) -> None:
        print(code, file=self.process.stdin, flush=True)

    def answer(self) -> Any:
        assert self.process.stdout
        return json.loads(self.process.stdout.readline())

    def ask(self, code: str) -> Any:
        self.tell(code)
        return self.answer()


def kill(members: list[Member]) -> None:
    for one in members:
        one.process.kill()
    for one in members:
        one.process.communicate()


class Site:
    def __init__(self, folder: Path) -> None:
        self.folder, self.made = folder, 0
        self.prefix = os.environ.pop("DUNLIN_ARCHIVE", "")
        subprocess.run([TOOL, "key", "new", folder / "key"], check=True, capture_output=True)

    def new_path(self) -> str:
        self.made += 1
        (self.folder / str(self.made)).mkdir()
        return str(self.folder / str(self.made))

    def new_archive(self) -> dict[str, str]:
        path = self.new_path()
        return {"archive": f"{self.prefix}{path}" if self.prefix else f"file://{path}", "archive_key_file": str(self.folder / "key")}

    def cluster(self, archive: dict[str, str]) -> list[Member]:
        first = Member(data=self.new_path(), **archive)
        return [first, *(Member(data=self.new_path(), join=first.address, **archive) for _ in range(NODES - 1))]


def load(members: list[Member], seconds: float) -> None:
    for k, one in enumerate(members):
        one.tell(f"write_for(node, 'n{k}', {seconds})")


def measure_cost(site: Site, rounds: int) -> None:
    seconds, requests = 15, []
    cpu: dict[bool, list[float]] = {False: [], True: []}
    for _ in range(rounds):
        for has_archive in False, True:
            members = site.cluster(site.new_archive() if has_archive else {})
            for duration in 12, seconds:  # the first bases fall into the first
                load(members, duration)
                results = [one.answer() for one in members]
            cpu[has_archive].append(sum(one["cpu"] for one in results) / seconds)
            requests += [one["requests"] / seconds for one in results if has_archive]
            kill(members)
    without, with_archive = statistics.median(cpu[False]), statistics.median(cpu[True])
    print(f"CPU time at {RATE} writes a second: {without:.3f} cores, with an archive {with_archive:.3f}: {with_archive / without:.2f}")
    print(f"requests a second, for each machine: {statistics.median(requests):.2f}")


def measure_loss(site: Site, rounds: int) -> None:
    lost = []
    for k in range(rounds):
        archive = site.new_archive()
        members = site.cluster(archive)
        load(members, 60)
        time.sleep(4 + k / rounds)
        killed = time.time()
        kill(members)
        new = Member(data=site.new_path(), archive_take_over=1, **archive)
        lost += [killed - new.ask(f"node.get(Progress, 'n{n}').time") for n in range(NODES)]
        kill([new])
    print(f"seconds of changes that kill -9 of all nodes loses: median {statistics.median(lost):.2f}, most {max(lost):.2f}")


def measure_restore(site: Site, rounds: int, objects: int) -> None:
    archive, data = site.new_archive(), site.new_path()
    first = Member(data=data, **archive)
    first.ask(f"fill(node, {objects})")
    first.process.communicate()
    restores, joins = [], []
    for _ in range(rounds):
        source = Member(data=data)
        joined = Member(data=(folder := site.new_path()), join=source.address)
        kill([source, joined])
        restored = Member(data=(other := site.new_path()), **archive)
        assert restored.ask("node.all(Player).count()") == objects
        kill([restored])
        joins.append(joined.start_seconds)
        restores.append(restored.start_seconds)
        shutil.rmtree(folder)
        shutil.rmtree(other)
    restore, join = statistics.median(restores), statistics.median(joins)
    print(f"seconds for {objects:,} objects: a restore {restore:.1f}, a node that joins {join:.1f}: {restore / join:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=["cost", "loss", "restore"], default=["cost", "loss", "restore"])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--objects", type=int, default=1_000_000)
    parser.add_argument("--serve", type=json.loads, help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.serve:
        serve(arguments.serve)
        return
    with tempfile.TemporaryDirectory(prefix="dunlin-bench-") as folder:
        site = Site(Path(folder))
        os.environ["DUNLIN_KEY_FILE"] = f"{folder}/key"
        if "cost" in arguments.only:
            measure_cost(site, arguments.rounds)
        if "loss" in arguments.only:
            measure_loss(site, arguments.rounds)
        if "restore" in arguments.only:
            measure_restore(site, arguments.rounds, arguments.objects)


if __name__ == "__main__":
    main()
