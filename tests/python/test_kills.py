"""A statement or call that has returned survives the death of its process. killed_worker.py has the work and its model.

DUNLIN_SEED is the first seed, and with DUNLIN_KILL_SECONDS each history draws further ones for that long. A seed decides
the work and the kills, but not how far the threads have come by then.
"""

import contextlib
import http.client
import itertools
import json
import os
import random
import re
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, ask, eventually, free_port, listens, run_script
from killed_worker import BURST, KINDS, faults_in, lanes

FIRST_SEED = int(os.environ.get("DUNLIN_SEED", "1"))
SECONDS = float(os.environ.get("DUNLIN_KILL_SECONDS", "0"))
WORKER = [sys.executable, "-B", Path(__file__).with_name("killed_worker.py")]
PATIENCE = 60  # seconds
# The other kinds wait for the disk, and so also save what these have changed.
NEVER_WAITING = ["fields", "atomics", "calls", "bulk", "named", "visits", "awaited_calls"]


def for_each_seed(history):
    until = time.monotonic() + SECONDS
    for seed in itertools.count(FIRST_SEED):
        print(f"DUNLIN_SEED={seed}")
        Path(str(seed)).mkdir()
        with contextlib.chdir(str(seed)), contextlib.ExitStack() as stack:
            history(random.Random(seed), stack)
        if time.monotonic() > until:
            return


def launch(stack, *command):
    process = subprocess.Popen(command, start_new_session=True)
    stack.callback(lambda: process.poll() is None and kill(process))
    return process


def kill(*processes):
    """With their children."""
    for process in processes:
        assert process.poll() is None, "it has ended by itself"
        os.killpg(process.pid, signal.SIGKILL)
    for process in processes:
        assert process.wait() == -signal.SIGKILL


def exported():
    command = [PROGRAMS / "dunlin", "export", "state", "-"]
    rows = map(json.loads, subprocess.check_output(command, timeout=PATIENCE).splitlines())
    return {(row.get("space", "main"), row["key"]): row["value"] for row in rows if "dunlin" not in row["type"]}


class Workers:
    def __init__(self, dice, stack):
        self.dice, self.stack, self.runs, self.running = dice, stack, itertools.count(), {}

    def start(self, kinds):
        run = f"run{next(self.runs)}"
        self.running[run] = launch(self.stack, *WORKER, "work", run, *kinds)
        return run

    def start_any(self):
        return self.start(self.dice.sample(self.dice.choice([NEVER_WAITING, list(KINDS)]), 4))

    def wait_until(self, is_enough):
        def is_done():
            assert all(process.poll() is None for process in self.running.values()), "a worker has ended by itself"
            return is_enough([lane for lane in lanes() if lane.run in self.running and lane.returned])

        eventually(is_done, PATIENCE)

    def let_all_work(self):
        self.wait_until(lambda working: {lane.run for lane in working} == set(self.running))
        time.sleep(self.dice.uniform(0, 0.3))

    def kill(self, *runs):
        kill(*map(self.running.pop, runs))

    def kill_one_that_starts(self):
        run = self.start_any()
        eventually(Path(f"{run}.steps").exists, PATIENCE)  # it has imported dunlin, and starts its node next
        time.sleep(self.dice.uniform(0, 0.4) ** 2)
        self.kill(run)


@pytest.mark.parametrize("count", [1, 3])
def test_killed_workers_leave_each_change_that_has_returned(count):
    def history(dice, stack):
        workers, kinds = Workers(dice, stack), dice.sample(list(KINDS), len(KINDS))
        workers.kill_one_that_starts()
        for k in range(count):
            workers.start(kinds[k::count])
        workers.wait_until(lambda working: sum(lane.returned >= (BURST if lane.kind == "large" else 4) for lane in working) == len(KINDS))
        for _ in range(2):
            workers.let_all_work()
            workers.kill(*dice.sample(list(workers.running), dice.choice([1, count])))
            workers.kill_one_that_starts()
            while len(workers.running) < count:
                workers.start_any()
        workers.let_all_work()
        workers.kill(*workers.running)
        in_export = faults_in(exported(), have_jobs_run=False)  # first, because the script's start changes the files
        in_script = subprocess.check_output([*WORKER, "check", str(PATIENCE)], text=True, timeout=3 * PATIENCE)
        faults = [f"export: {fault}" for fault in in_export] + [f"script: {fault}" for fault in in_script.splitlines()]
        assert not faults, "\n".join(faults)

    for_each_seed(history)


@pytest.mark.parametrize("count", [1, 2])
def test_the_program_of_the_readme_keeps_each_visit_that_it_has_answered(count):
    [program] = [block for block in re.findall(r"```python\n(.*?)```", (TOP / "README.md").read_text(), re.DOTALL) if "FastAPI" in block]
    port, answered = free_port(), {}

    def visit(key):
        with contextlib.suppress(OSError, http.client.HTTPException):
            while True:
                ask("POST", f"http://127.0.0.1:{port}/pages/{key}")
                answered[key] += 1

    def history(dice, stack):
        answered.update(dict.fromkeys("abcd", 0))
        Path("app.py").write_text(program)
        pool = stack.enter_context(ThreadPoolExecutor(len(answered)))
        server = launch(stack, sys.executable, "-m", "uvicorn", "app:app", f"--port={port}", f"--workers={count}", "--log-level=error")
        eventually(lambda: listens(port))
        clients = [pool.submit(visit, key) for key in answered]
        eventually(lambda: min(answered.values()) >= 10 and len(list(Path("state").glob("*.db"))) == count)
        time.sleep(dice.uniform(0, 0.5))
        assert not any(client.done() for client in clients), "a request has failed"
        kill(server)
        pool.shutdown()
        eventually(lambda: not listens(port))
        in_export = {key: fields["visits"] for (_, key), fields in exported().items()}
        in_script = json.loads(run_script(f"""
            import json
            node = dunlin.Node(data="state")
            print(json.dumps({{key: node.open(Page, key).visits for key in {list(answered)}}}))
        """))
        for found in in_export, in_script:  # each client had one more request under way
            assert all(found.get(key, 0) - visits in (0, 1) for key, visits in answered.items()), (found, answered)

    for_each_seed(history)
