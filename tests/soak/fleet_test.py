"""Grows a cluster of examples/fleet from 3 to 9 processes and shrinks it again, while devices report.

    fleet_test.py FLEET DUNLIN

No report may fail while nodes join and are drained. At the end one node is killed. No confirmed report may be lost.
"""

import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from processes import PATIENCE, Failure, Node

FLEET, DUNLIN = sys.argv[1:]
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")}


def address(node):
    return f"127.0.0.1:{node.port}"


def dunlin(command, node, *words):
    return subprocess.run([DUNLIN, command, address(node), *words], env=ENVIRONMENT, capture_output=True, text=True, check=False)


def wait_for(what, attempt):
    deadline = time.monotonic() + 2 * PATIENCE
    while not attempt():
        if time.monotonic() > deadline:
            raise Failure(f"waited in vain for {what}")
        time.sleep(0.2)


class Fleet:
    def __init__(self, folder):
        self.nodes = [Node(number, folder) for number in range(9)]
        self.confirmed, self.unknown = Counter(), Counter()
        self.failures = []
        self.calm = threading.Event()

    def start(self, node):
        own = {
            "DUNLIN_NAME": node.name,
            "DUNLIN_DATA": str(node.folder / "data.db"),
            "DUNLIN_LISTEN": address(node),
            "DUNLIN_JOIN": ",".join(map(address, self.nodes[:3])),
        }
        with node.log.open("a") as log:
            command = [FLEET, f"127.0.0.1:{node.web_port}", "20"]
            node.process = subprocess.Popen(command, env=ENVIRONMENT | own, stdout=log, stderr=log)
        wait_for(f"the start of {node.name}", lambda: node.check_alive() or node.ask("GET", "/livez")[0] == 200)

    def come_to_rest(self, nodes):
        def rests(node):
            shards = json.loads(dunlin("shards", node).stdout)["devices"]["shards"]
            return all(s["answering"] == 3 and not s["waits_for"] for s in shards) and any(s["here"] for s in shards)

        begun = time.monotonic()
        wait_for(f"the rest of {len(nodes)} nodes", lambda: all(map(rests, nodes)))
        print(f"{len(nodes)} nodes rest after {time.monotonic() - begun:.1f} s", flush=True)

    def keep_reporting(self, node):
        while not self.calm.wait(0.005):
            device = f"{node.name}-{random.randrange(200)}"
            status, text = node.ask("POST", "/report", device, PATIENCE)
            (self.confirmed if status == 200 else self.unknown)[device] += 1
            self.failures += [] if status == 200 else [text]

    def grow_and_shrink(self):
        first = self.nodes[0]
        if "would remain" not in dunlin("drain", first).stderr:
            raise Failure("one of three nodes can be drained")
        for node in self.nodes[3:]:
            self.start(node)
        self.come_to_rest(self.nodes)
        for node in self.nodes[:2:-1]:
            identity = json.loads(dunlin("status", node, "--quick").stdout)["node"]
            if (drained := dunlin("drain", node, "--timeout", str(PATIENCE))).returncode:
                raise Failure(drained.stderr)
            node.end(signal.SIGTERM)
            node.replace_files(None)
            wait_for("the removal", lambda n=identity: dunlin("remove", first, n).returncode == 0)
        self.come_to_rest(self.nodes[:3])
        if self.failures:
            raise Failure(f"{len(self.failures)} reports have failed: {self.failures[0]}")
        self.nodes[2].end(signal.SIGKILL)
        time.sleep(1)

    def run(self):
        for node in self.nodes[:3]:
            self.start(node)
        self.come_to_rest(self.nodes[:3])
        with ThreadPoolExecutor() as pool:
            reporters = [pool.submit(self.keep_reporting, node) for node in self.nodes[:2]]
            try:
                self.grow_and_shrink()
            finally:
                self.calm.set()
        for one in reporters:
            one.result()
        for device, least in self.confirmed.items():
            count = int(self.nodes[1].ask("POST", "/reports", device)[1])
            if not least <= count <= least + self.unknown[device]:
                raise Failure(f"{device} has {count} reports, and {least} were confirmed")
        for node in self.nodes:
            node.end(signal.SIGTERM)
        print(f"all {self.confirmed.total()} confirmed reports are there")


def main():
    folder = Path(tempfile.mkdtemp(prefix="dunlin-fleet-"))
    fleet = Fleet(folder)
    try:
        fleet.run()
    except Failure as failure:
        print(f"FAILED: {failure}\nThe files and logs are in {folder}")
        return 1
    finally:
        for node in fleet.nodes:
            if node.process:
                node.process.kill()
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
