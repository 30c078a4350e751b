"""Transactions of real processes under kills, pauses, cuts and replaced machines. Porcupine judges their history."""

import contextlib
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, eventually, free_port

sys.path.append(str(TOP / "tests/soak"))
from relays import Relays, owner_of

HERE = Path(__file__).parent
ROUNDS = int(os.environ.get("DUNLIN_HISTORY_ROUNDS", "2"))
pytestmark = pytest.mark.skipif(not shutil.which("go"), reason="Porcupine needs Go")


class Machine:
    def __init__(self, relays, number, port):
        self.relays, self.port, self.process = relays, port, None
        self.address = f"127.0.0.1:{relays.ports[number]}"
        self.ways = [(a, b) for a in range(3) for b in range(3) if number in (a, b)]

    def start(self, *words):
        join = " ".join(f"127.0.0.1:{port}" for port in self.relays.ports)
        settings = {"DATA": str(self.port), "LISTEN": f"127.0.0.1:{self.port}", "ANNOUNCE": self.address, "JOIN": join, "FOUNDERS": join}
        environment = os.environ | {f"DUNLIN_{name}": value for name, value in settings.items()}
        self.process = subprocess.Popen([sys.executable, HERE / "transacting.py", *words], env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.id = self.process.stdout.readline().strip()

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def suffer(self, fault):
        old = self.id
        if fault == "cut":
            self.relays.set_rules(dict.fromkeys(self.ways, random.choice(["cut", "hold"])))
        else:
            self.process.send_signal(signal.SIGSTOP if fault == "pause" else signal.SIGKILL)
        time.sleep(random.uniform(1, 6))
        self.relays.set_rules({})
        self.process.send_signal(signal.SIGCONT)
        if fault in ("kill", "replace"):
            self.kill()
            if fault == "replace":
                shutil.rmtree(str(self.port))
            self.start()
        if fault == "replace":
            time.sleep(10)  # as an operator would, who waits for its vote and its shards
            subprocess.run([PROGRAMS / "dunlin", "remove", f"127.0.0.1:{self.port}", old], check=True)


def await_commits():
    def count():
        return Path("journal").read_bytes().count(b"ended")

    goal = count() + 300
    eventually(lambda: count() > goal, 120)


def history():
    """A run without an answer counts if one that counts has read its value."""
    runs = defaultdict(dict)
    for line in Path("journal").read_text().splitlines():
        run = json.loads(line)
        runs[run["id"]] |= run
    counted = [run for run in runs.values() if "ended" in run]
    for run in counted:
        for writer in (runs[value] for value in run["reads"].values() if value):
            if "ended" not in writer and "is_undone" not in writer:
                writer["ended"] = time.monotonic_ns()
                counted.append(writer)
    return counted


@pytest.mark.parametrize(("program", "verdict"), [("right", "Ok"), ("planted", "Illegal")])
def test_porcupine_judges(program, verdict):
    with contextlib.ExitStack() as stack:
        ports = [free_port() for _ in range(3)]
        relays = stack.enter_context(contextlib.closing(Relays(ports, lambda _, port: owner_of(port, machines))))
        machines = [Machine(relays, number, port) for number, port in enumerate(ports)]
        for one in machines:
            one.start(program)
            stack.callback(one.kill)
        await_commits()
        for fault in ["kill", "pause", "cut", "replace"] * ROUNDS * (program == "right"):
            random.choice(machines).suffer(fault)
            await_commits()
    print(len(runs := history()), "transactions")
    assert subprocess.check_output(["go", "run", "."], cwd=HERE / "porcupine", input=json.dumps(runs), text=True) == verdict
