"""Grows a cluster of examples/fleet from 3 to 9 processes and shrinks it again, while devices report.

    fleet_test.py FLEET DUNLIN

No report may fail while nodes join and are drained. At the end one node is killed. No confirmed report may be lost.
With nine nodes, the commands of `dunlin` must see all shards, and a backup must start a new cluster with all devices.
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

FLEET, DUNLIN = sys.argv[1:3]
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")}


def address(node):
    return f"127.0.0.1:{node.port}"


def dunlin(command, node, *words):
    return subprocess.run([DUNLIN, command, address(node), *words], env=ENVIRONMENT, capture_output=True, text=True, check=False)


def on_terminal(command, node):
    """What a command shows a person. It must fit into the buffer of the terminal."""
    reader, writer = os.openpty()
    with open(reader, "rb", buffering=0) as screen, open(writer, "wb") as terminal:
        subprocess.run([DUNLIN, command, address(node)], env=ENVIRONMENT, stdout=terminal, timeout=PATIENCE, check=True)
        terminal.write(b"the end\n")
        terminal.flush()
        shown = b""
        while b"the end" not in shown:
            shown += screen.read(4096)
        return shown.decode()


def output(command, where, *words):
    """The lines of JSON that a command prints. `where` is a node or a file."""
    place = address(where) if isinstance(where, Node) else where
    done = subprocess.run([DUNLIN, command, place, *words], env=ENVIRONMENT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise Failure(f"dunlin {command} has failed: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines()]


def expect(found, right):
    if found != right:
        raise Failure(f"{str(found)[:300]} is not {str(right)[:300]}")


def expect_no_export(node, reason):
    done = dunlin("export", node, "-")
    if not done.returncode or reason not in done.stderr:
        raise Failure(f"the export of {node.name} was not refused with '{reason}': {done.stderr}")


def imported_in(where):
    rows = output("export", where, "-", "--space", "devices")
    return sorted((row["key"], row["value"]["reports"]) for row in rows if row["key"].startswith("old"))


def wait_for(what, attempt):
    deadline = time.monotonic() + 2 * PATIENCE
    while not attempt():
        if time.monotonic() > deadline:
            raise Failure(f"waited in vain for {what}")
        time.sleep(0.2)


class Fleet:
    def __init__(self, folder):
        self.folder = folder
        self.nodes = [Node(number, folder) for number in range(9)]
        self.confirmed, self.unknown = Counter(), Counter()
        self.failures = []
        self.calm = threading.Event()

    def start(self, node, data="data.db"):
        own = {
            "DUNLIN_NAME": node.name,
            "DUNLIN_DATA": str(node.folder / data),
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

    def use_tools(self):
        """Returns the imported devices. Their shards are moving meanwhile."""
        first, last, space = self.nodes[0], self.nodes[-1], ["--space", "devices"]
        rows = {f"old{k:03}": k + 1 for k in range(700)}
        table = self.folder / "devices.csv"
        table.write_text("key,reports\n" + "".join(f"{key},{n}\n" for key, n in rows.items()))
        expect(output("import", last, table, "--type", "device", *space)[0]["created"], len(rows))
        expect(output("import", last, table, "--type", "device", *space)[0]["skipped"], len(rows))
        self.come_to_rest(self.nodes)
        expect(address(last) in on_terminal("shards", first), True)
        expect(output("set", first, *space, "device", "old000", "reports", "add", "9")[0]["reports"], 10)
        expect(output("get", first, "device", "old000", *space)[0]["reports"], 10)
        expect(output("erase", first, "device", "old001", *space), [{"erased": 1}])
        rows["old000"] = 10
        del rows["old001"]
        time.sleep(1)  # each node may ask another holder
        expect(output("ls", last, *space), ["device"])
        expect(output("ls", last, "device", "old", *space), list(rows))
        expect(output("count", first, "device", "old", *space), [len(rows)])
        expect(output("count", first, "device", *space)[0] > len(rows), True)
        expect(imported_in(first), list(rows.items()))
        output("backup", last, self.folder / "backup")
        expect(output("verify", self.folder / "backup")[0]["types"][0]["space"], "devices")
        expect(imported_in(self.folder / "backup"), list(rows.items()))
        return list(rows.items())

    def restore(self, devices):
        """No shard may begin empty while the nodes with the other files are still missing."""
        files = output("restore", self.folder / "backup", self.folder / "restored.db", "--new-cluster")[0]["files"]
        (self.folder / "new").mkdir()
        new = Fleet(self.folder / "new")
        self.nodes += new.nodes  # so that they are ended in any case
        for node, file in zip(new.nodes, files, strict=False):
            new.start(node, file)
            if node is new.nodes[0]:
                expect_no_export(node, "has never caught up")
            elif node is new.nodes[1] and len(files) > 2:
                time.sleep(2)
                expect_no_export(new.nodes[0], "no member that answers has")
        if len(files) < 3:
            new.start(new.nodes[2])
        new.come_to_rest(new.nodes[: max(3, len(files))])
        expect(imported_in(new.nodes[1]), devices)
        print(f"a new cluster has all devices, from {len(files)} files")

    def grow_and_shrink(self):
        first = self.nodes[0]
        if "would remain" not in dunlin("drain", first).stderr:
            raise Failure("one of three nodes can be drained")
        for node in self.nodes[3:]:
            self.start(node)
        devices = self.use_tools()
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
        return devices

    def run(self):
        for node in self.nodes[:3]:
            self.start(node)
        self.come_to_rest(self.nodes[:3])
        with ThreadPoolExecutor() as pool:
            reporters = [pool.submit(self.keep_reporting, node) for node in self.nodes[:2]]
            try:
                devices = self.grow_and_shrink()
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
        self.restore(devices)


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
