"""Workers of an earlier release and of today share one folder, as during a reload of a server."""

import os
import re
import subprocess
import sys

import pytest
from conftest import PROGRAMS, TOP, eventually

SETTINGS = dict(os.environ)  # before a fixture removes DUNLIN_CACHE
ROWS = re.findall(r"\| (\d+) \| `(\w+)` \| `([^`]+)` \|", (TOP / "CONTRIBUTING.md").read_text())
RELEASES = [row for row in ROWS if (TOP / "tests/released" / row[2] / "folder-3").exists()]


class Worker:
    def __init__(self, program, package):
        settings = os.environ | ({"PYTHONPATH": str(package)} if package else {})
        command = [sys.executable, "-B", program, "serve", "state"]
        self.process = subprocess.Popen(command, env=settings, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline() == "started\n"
        assert ("/released/" in self.ask("dunlin._native.__file__")) == bool(package)

    def ask(self, expression):
        print(expression, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def stop(self):
        self.process.communicate(timeout=120)
        assert self.process.returncode == 0


@pytest.fixture(params=RELEASES, ids=lambda row: row[2])
def start_worker(request):
    number, commit, release = request.param
    source, built = TOP / "tests/released" / release, PROGRAMS / "released" / f"format-{number}-{commit}"
    status = subprocess.call(["bash", source.parent / "build.sh", commit, source / "node.cpp", built], env=SETTINGS)
    if status == 77:
        pytest.skip(f"no commit {commit}. Run: git fetch --unshallow")
    assert status == 0
    started = []

    def start(*, is_old):
        started.append(Worker(source / "folder.py", built / "python" if is_old else None))
        return started[-1]

    yield start
    for worker in started:
        with worker.process:
            worker.process.kill()


def all_show(workers, expression, value):
    eventually(lambda: all(worker.ask(expression) == repr(value) for worker in workers))


def work_together(workers, name):
    """Each creates, calls and updates a sharded object that the others use too. One erase then takes all away."""
    assert workers[0].ask(f"node.create(User, '{name}', email='{name}').email") == repr(name)
    all_show(workers, f"node.get(User, email='{name}').language", "en")
    for number, maker in enumerate(workers):
        key = f"{name}-{number}"
        device = f"node.get(Device, '{key}')"
        assert maker.ask(f"node.create(Device, '{key}', serial='{key}', owner='{name}').serial") == repr(key)
        for uses, worker in enumerate(workers):
            all_show(workers, f"{device}.uses", uses)
            assert worker.ask(f"{device}.use(1)") == str(uses + 1)
            assert worker.ask(f"node.create(Device, serial='{key}', owner='{name}')") == "Taken"
        assert workers[number - 1].ask(f"node.update({device}, serial='new {key}').serial") == repr(f"new {key}")
    assert workers[-1].ask(f"node.erase(node.get(User, '{name}'))") == "None"
    for worker in workers:
        assert worker.ask("check()") == "None"


def test_three_workers_are_upgraded_one_by_one(start_worker):
    workers = [start_worker(is_old=True) for _ in range(3)]
    assert workers[0].ask("write()") == "None"
    for number in range(3):
        workers[number].stop()
        workers[number] = start_worker(is_old=False)
        work_together(workers, f"round{number}")
    assert workers[0].ask("change()") == "None"
