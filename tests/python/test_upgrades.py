"""Clusters of the last release are upgraded, with care and without (docs/operating/upgrading.md).

All nodes are processes of ledger_service.py, and their ledger says what must have survived. `./run tests upgrades` runs this file.
"""

import contextlib
import json
import os
import re
import reprlib
import shlex
import shutil
import sqlite3
import subprocess
import sys
import time
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, eventually, first_of_three_free_ports

PATIENCE = 180
ORDINARY_KINDS = ("object", "word", "erasure", "space", "job", "waiting job")
ALL_KINDS = (*ORDINARY_KINDS, "shard", "unique", "transaction", "number")


def soon(is_done):
    """Asks less often than `eventually`, to leave the cores to the nodes."""
    return eventually(lambda: is_done() or time.sleep(0.3), PATIENCE)


def at_once(function, items):
    with ThreadPoolExecutor(len(items)) as pool:
        return list(pool.map(function, items))


@dataclass(frozen=True)
class Release:
    program: Path
    package: Path | None  # the present one is installed

    def run(self, *words):
        return subprocess.run([self.program, *words], input="", capture_output=True, text=True, timeout=PATIENCE, check=False)

    def tool(self, *words):
        done = self.run(*words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout


NEW = Release(PROGRAMS / "dunlin", None)


@pytest.fixture(scope="session")
def old():
    done = subprocess.run(["bash", TOP / "tests/released/build.sh", sys.executable], stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode == 77:
        pytest.skip("the history lacks the last release. Run: git fetch --unshallow")
    assert done.returncode == 0
    folder = Path(done.stdout.strip())
    return Release(folder / "dunlin", folder / "python")


class Refused(Exception):
    """A worker has ended, with this log."""


class Worker:
    def __init__(self, release, machine, variables):
        self.release, self.machine = release, machine
        self.log = Path(f"{machine}-{time.monotonic_ns()}-{'old' if release.package else 'new'}.log")
        variables = os.environ | variables | ({"PYTHONPATH": str(release.package)} if release.package else {})
        command = [sys.executable, "-B", Path(__file__).with_name("ledger_service.py")]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(command, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)

    def answer(self):
        if not (line := self.process.stdout.readline()):
            self.process.wait()
            raise Refused(self.log.read_text())
        return json.loads(line)

    def ask(self, expression):
        print(expression, file=self.process.stdin, flush=True)
        return self.answer()

    def is_ready(self):
        return self.ask("node.is_ready")

    def stop(self):
        self.process.communicate(timeout=PATIENCE)
        assert self.process.returncode == 0, self.log.read_text()


class Ledger:
    """What it says now. For each kind of write, `tried` has the keys, and `confirmed` the keys with their results."""

    def __init__(self):
        self.tried, self.confirmed = defaultdict(set), defaultdict(dict)
        for line in Path("ledger").read_text().split("\n")[:-1]:
            event, kind, key, result = json.loads(line)
            if event == "tried":
                self.tried[kind].add(key)
            else:
                self.confirmed[kind][key] = result

    def count(self, kind, run):
        return sum(key.startswith(run) for key in self.confirmed[kind])

    def faults_of(self, contents):
        if isinstance(contents, str):
            return {"error": contents}
        faults = {}
        for kind in ALL_KINDS:
            if kind in contents:
                found = Counter(contents[kind])
                faults[kind, "lost"] = self.confirmed[kind].keys() - found.keys()
                faults[kind, "never written"] = found.keys() - self.tried[kind]
                faults[kind, "twice"] = [key for key, count in found.items() if count > 1]
        numbers = Counter(self.confirmed["number"].values())
        faults["numbers given twice"] = [number for number, count in numbers.items() if count > 1]
        faults["erased, but back"] = self.confirmed["erasure"].keys() & contents["draft"]
        faults["counter beyond its words"] = contents["counter"] - len(contents["word"])
        faults["coins beyond their payments"] = contents["coins"] - len(contents["transaction"])
        return {name: reprlib.repr(fault) for name, fault in faults.items() if fault}


class Cluster:
    """The machines a, b and c. Each has a folder of its name, and keeps its address when it is replaced."""

    def __init__(self):
        self.address = {name: f"127.0.0.1:{eventually(first_of_three_free_ports)}" for name in "abc"}
        self.variables = {"DUNLIN_JOIN": ",".join(self.address.values())}
        self.safety = "saved"
        self.started = []

    def workers(self, machines="abc"):
        return [one for one in self.started if one.machine in machines and one.process.returncode is None]

    def launch(self, release, machines):
        """Starts one worker for each letter."""
        for name in machines:
            own = {"DUNLIN_NAME": name, "DUNLIN_DATA": name, "DUNLIN_LISTEN": self.address[name]}
            self.started.append(Worker(release, name, self.variables | own))
        workers = self.started[-len(machines) :]
        for worker in workers:
            package = Path(worker.answer())
            assert not release.package or package.is_relative_to(release.package)
        return workers

    def start(self, release, machines="abc"):
        self.launch(release, machines)
        self.wait_until_ready(machines)

    def wait_until_ready(self, machines="abc"):
        soon(lambda: all(map(Worker.is_ready, self.workers(machines))))

    def stop(self, machines="abc"):
        at_once(Worker.stop, self.workers(machines))

    def kill(self, machines="abc"):
        workers = self.workers(machines)
        for worker in workers:
            worker.process.kill()
        for worker in workers:
            worker.process.communicate()

    def delete_disks(self, machines="abc"):
        for name in machines:
            shutil.rmtree(name)

    def load(self, machines="abc", kinds=ALL_KINDS):
        """Begins the traffic, and returns when each worker has confirmed some writes of these kinds."""
        self.halt(machines)
        runs = [worker.ask(f"load({self.safety!r})") for worker in self.workers(machines)]
        soon(lambda: (ledger := Ledger()) and all(ledger.count(kind, run) >= 3 for kind in kinds for run in runs))

    def halt(self, machines="abc"):
        at_once(lambda worker: worker.ask("halt()"), self.workers(machines))

    def write(self, machines="abc", kinds=ALL_KINDS):
        self.load(machines, kinds)
        self.halt(machines)

    def expect_ledger(self):
        ledger, until = Ledger(), time.monotonic() + PATIENCE
        for worker in self.workers():
            while faults := ledger.faults_of(worker.ask("contents(['a', 'b', 'c'])")):
                assert time.monotonic() < until, f"at {worker.machine}: {faults}"
                time.sleep(0.5)

    def check(self):
        """Nothing confirmed is lost, old promises still bind, and the cluster takes every kind of write."""
        self.wait_until_ready()
        for worker in self.workers():
            worker.ask("bills.work()(run_job)")  # these jobs have waited for the upgrade
        self.expect_ledger()
        confirmed, worker = Ledger().confirmed, self.workers()[0]
        for key in list(confirmed["unique"])[-6:]:
            assert worker.ask(f"again(lambda: node.create(User, email={key!r}))") == "Taken"
        for key, result in list(confirmed["transaction"].items())[-6:]:
            assert worker.ask(f"again(lambda: pay({key!r}))") == result
        self.write()
        self.expect_ledger()
        soon(lambda: worker.release.run("verify", self.address[worker.machine], "--cluster").returncode == 0)


@pytest.fixture
def cluster(_alone, monkeypatch):
    for name, variable in ("cluster.key", "DUNLIN_KEY_FILE"), ("archive.key", "DUNLIN_ARCHIVE_KEY_FILE"):
        NEW.tool("key", "new", name)
        monkeypatch.setenv(variable, str(Path(name).resolve()))
    made = Cluster()
    yield made
    made.kill()
    for worker in made.started:  # pytest shows it after a failure
        print(worker.log, *worker.log.read_text().splitlines()[-30:], sep="\n    ")


def formats():
    found = set()
    for path in Path().glob("[abc]/*.db"):
        with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as file:
            found.add(file.execute("PRAGMA user_version").fetchone()[0])
    return found


def data_of(folder):
    """Merely opening a file can leave an empty WAL."""
    return {file.name: file.read_bytes() for file in Path(folder).glob("*.db*") if file.stat().st_size}


def back_up(release, cluster):
    cluster.halt()
    assert not json.loads(release.tool("backup", cluster.address["a"], "before.backup"))["warnings"]


def start_jobs(release, address):
    """A node refuses that until it has caught up with those that have just joined."""
    soon(lambda: release.run("jobs", "start", address).returncode == 0)


def restore(release, cluster, backup):
    """The steps of docs/operating/backups.md. The machines must have no data."""
    release.tool("restore", backup, "restored/", "--new-cluster")
    files = sorted(file for file in Path("restored").iterdir() if re.fullmatch(r"data\.db(\.\d+)?", file.name))
    for file, name in zip(files, "abc"[: len(files)], strict=True):
        Path(name).mkdir()
        for ending in "", ".identity":
            Path(f"{file}{ending}").rename(f"{name}/data.db{ending}")
    cluster.start(release, "abc"[: len(files)])
    if empty := "abc"[len(files) :]:
        cluster.start(release, empty)
    start_jobs(release, cluster.address["a"])


def add_archive(cluster):
    Path("archive").mkdir()
    cluster.variables["DUNLIN_ARCHIVE"] = Path("archive").resolve().as_uri()


def start_disposable(release, cluster):
    cluster.variables["DUNLIN_DISPOSABLE"] = "1"
    cluster.safety = "replicated"
    cluster.start(release)
    cluster.variables["DUNLIN_EXPECT"] = "3"  # only now, because it delays the first start by a minute


# ---- The steps of the manual


def test_after_an_orderly_stop(old, cluster):
    cluster.start(old)
    cluster.start(old, "a")  # a second worker
    cluster.load()
    back_up(old, cluster)
    cluster.stop()
    cluster.start(NEW, "aabc")
    cluster.check()


def test_after_a_crash_of_all_nodes(old, cluster):
    cluster.start(old)
    cluster.load()
    cluster.kill()
    cluster.start(NEW)
    cluster.check()


def test_after_a_crash_of_a_cluster_whose_commits_have_not_switched(old, cluster):
    """A cluster that 0.6 restores from a backup of 0.5 keeps the commits of 0.5 for ten minutes."""
    restore(old, cluster, TOP / "tests/released/0.5/backup")
    cluster.load()
    cluster.kill()
    assert formats() == {3}
    cluster.start(NEW)
    cluster.check()


YESTERDAY = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec* now) {
    int const status = syscall(SYS_clock_gettime, clock, now);
    if (clock == CLOCK_REALTIME) now->tv_sec -= 25 * 3600;
    return status;
}
"""


def test_a_member_is_upgraded_a_day_late(old, cluster):
    compiler = shlex.split(os.environ.get("CC", "cc"))
    subprocess.run([*compiler, "-shared", "-fPIC", "-o", "yesterday.so", "-x", "c", "-"], input=YESTERDAY, text=True, check=True)
    add_archive(cluster)
    today = cluster.variables
    cluster.variables = today | {"LD_PRELOAD": str(Path("yesterday.so").resolve())}
    cluster.start(old)
    assert cluster.workers()[0].ask("__import__('time').time()") < time.time() - 24 * 3600
    cluster.write()
    cluster.stop()
    for variables in cluster.variables, today:
        cluster.variables = variables
        cluster.start(NEW, "ab")
        cluster.launch(old, "c")
        cluster.load("c", ORDINARY_KINDS)
        cluster.write("ab")
        cluster.stop()
    cluster.start(NEW, "ab")
    cluster.start(NEW, "c")
    cluster.safety = "archived"
    cluster.check()

    cluster.kill()  # the archive has had two writers that knew nothing of each other
    cluster.delete_disks()
    cluster.start(NEW)
    cluster.expect_ledger()


@pytest.mark.parametrize("end", ["stop", "crash"])
def test_disposable_machines_go_through_their_archive(old, cluster, end):
    add_archive(cluster)
    start_disposable(old, cluster)
    if end == "stop":
        cluster.write()
        cluster.stop()
    else:
        cluster.safety = "archived"
        cluster.load()
        cluster.kill()
    cluster.delete_disks()
    cluster.start(NEW)
    cluster.check()


def test_empty_machines_restore_the_backup(old, cluster):
    cluster.start(old)
    cluster.load()
    back_up(old, cluster)
    cluster.stop()
    cluster.delete_disks()
    restore(NEW, cluster, "before.backup")
    cluster.check()


def test_the_backup_is_the_only_rollback(old, cluster):
    cluster.start(old)
    cluster.load()
    back_up(old, cluster)
    backed_up = Path("ledger").read_text()
    cluster.stop()
    cluster.start(NEW)
    cluster.write()
    cluster.stop()

    migrated = data_of("a")
    with pytest.raises(Refused):
        cluster.launch(old, "a")
    Path("a/folder").unlink()  # this file has stopped the old worker, but a C++ program has none
    with pytest.raises(Refused, match="dunlin.store.newer_file"):
        cluster.launch(old, "a")
    assert old.run("verify", "a/").returncode == 1
    assert data_of("a") == migrated

    cluster.delete_disks()
    numbers = [line for line in Path("ledger").read_text().removeprefix(backed_up).splitlines(keepends=True) if '"number"' in line]
    Path("ledger").write_text(backed_up + "".join(numbers))  # the later writes are lost, but no number is given again
    restore(old, cluster, "before.backup")
    cluster.check()


# ---- Careless upgrades


def has_named(worker, machine, cluster):
    wanted = ("dunlin.net.wrong_version", repr(machine), cluster.address[machine], "0.6", "docs/operating/upgrading.md")
    return any(all(part in json.dumps(alarm) for part in wanted) for alarm in worker.ask("node.status()['alarms']"))


def test_a_rolling_upgrade_loses_nothing(old, cluster):
    cluster.start(old)
    cluster.load()

    cluster.stop("a")
    [first] = cluster.launch(NEW, "a")
    soon(lambda: has_named(first, "b", cluster) and has_named(first, "c", cluster))
    refused = NEW.run("status", cluster.address["b"])
    assert refused.returncode == 1 and "0.6" in refused.stderr
    assert old.run("set", cluster.address["a"], "Note", "by the old tool", "title", "set", "wrong").returncode == 1
    cluster.load("a", ORDINARY_KINDS)  # a careless operator does not look at the probe either
    cluster.load("bc")
    assert not first.is_ready()

    cluster.stop("b")
    cluster.launch(NEW, "b")
    cluster.wait_until_ready("ab")
    cluster.load("ab")
    cluster.load("c", ORDINARY_KINDS)

    cluster.stop("c")
    cluster.start(NEW, "c")
    cluster.halt()
    cluster.check()


def replace_all_but_one(cluster):
    """The platform does not wait for the probe, and has already stopped the last old machine, c."""
    for name in "ab":
        cluster.stop(name)
        cluster.delete_disks(name)
        [worker] = cluster.launch(NEW, name)
        soon(lambda worker=worker: has_named(worker, "c", cluster))
        cluster.write("c")
        assert not any(map(Worker.is_ready, cluster.workers("a" + name)))
    cluster.stop("c")


def test_a_rollout_of_disposable_machines_restores_the_archive_at_its_end(old, cluster):
    add_archive(cluster)
    start_disposable(old, cluster)
    cluster.write()
    cluster.safety = "archived"  # this fails once another cluster has taken the archive
    replace_all_but_one(cluster)
    cluster.delete_disks("c")
    cluster.start(NEW, "c")
    cluster.check()


def test_empty_machines_join_the_last_old_one_when_it_is_upgraded(old, cluster):
    start_disposable(old, cluster)
    cluster.write()
    replace_all_but_one(cluster)
    cluster.start(NEW, "c")
    cluster.check()


def test_a_rollout_of_disposable_machines_founds_no_empty_cluster(old, cluster):
    start_disposable(old, cluster)
    cluster.write()
    replace_all_but_one(cluster)
    old.tool("backup", "c/", "last.backup")
    cluster.delete_disks("c")
    cluster.kill()
    workers = cluster.launch(NEW, "abc")  # c has never met an old node
    until = time.monotonic() + 75  # other empty machines found a cluster after a minute
    while time.monotonic() < until:
        assert not any(map(Worker.is_ready, workers))
        time.sleep(1)
    for address in cluster.address.values():
        assert "docs/operating/upgrading.md" in NEW.run("health", address).stdout

    cluster.stop("c")
    cluster.delete_disks("c")
    NEW.tool("restore", "last.backup", "c/", "--new-cluster")
    cluster.start(NEW, "c")
    start_jobs(NEW, cluster.address["c"])
    cluster.check()


@pytest.mark.parametrize("is_old_first", [True, False])
def test_old_and_new_workers_never_share_a_folder(old, cluster, is_old_first):
    first, second = (old, NEW) if is_old_first else (NEW, old)
    cluster.variables = {}
    cluster.start(first, "a")
    cluster.write("a")
    names = sorted(Path("a").iterdir())
    with pytest.raises(Refused, match=r"0\.6.*docs/operating/upgrading\.md" if is_old_first else None):
        cluster.launch(second, "a")
    assert sorted(Path("a").iterdir()) == names
    assert len(cluster.workers()[0].ask("node.status()['roster']")) == 1
    cluster.write("a")
    cluster.stop()
    cluster.start(NEW, "aa")
    cluster.check()
