"""The promises of docs/operating/disposable.md that need Python's folders or the tool. tests/sim/machines/ has the others."""

import contextlib
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, eventually
from test_live import settle


class Odometer(dunlin.Object):
    total: dunlin.Counter


def tool(*words, status=0):
    done = subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stdout + done.stderr


def members(node):
    return len(node.status()["roster"])


@pytest.fixture
def worker(monkeypatch):
    with contextlib.ExitStack() as stack:

        def one(folder, **options):
            node = stack.enter_context(dunlin.Node(data=folder, listen="127.0.0.1:0", **options))
            eventually(lambda: node.status()["ready"])
            return node

        yield one
        monkeypatch.setattr("dunlin._shutdown.Shutdown._machine_ends", lambda _: False)  # or it waits for a successor


@pytest.mark.parametrize("at_once", [1, 3])
def test_a_disposable_folder_leaves_with_its_last_worker(worker, at_once):
    old = [worker("old", disposable=True) for _ in range(3)]
    number = old[0].next_number("orders")
    new = worker("new", disposable=True, join=old[0].address)
    for k, one in enumerate(old):
        one.space(f"tenant {k}").open(Odometer, "m").total += k + 1
    with ThreadPoolExecutor(at_once) as pool:
        list(pool.map(dunlin.Node.stop, old))
    eventually(lambda: members(new) == 1)
    assert not list(Path("old").glob("*.db"))
    assert [new.space(f"tenant {k}").get(Odometer, "m").total for k in range(3)] == [1, 2, 3]
    assert new.next_number("orders") > number


def test_a_disposable_worker_stays_a_member_while_its_folder_runs(worker):
    first, second = worker("a", disposable=True), worker("a", disposable=True)
    worker("b", disposable=True, join=first.address)
    member = second.status()["node"]
    second.stop()
    assert worker("a", disposable=True).status()["node"] == member


@pytest.mark.parametrize("disposable", [False, True])
def test_a_stop_hands_over_for_a_worker_that_has_just_died(worker, start, disposable):
    old = worker("old", disposable=disposable)
    new = worker("new", join=old.address)
    program = f"""import dunlin, signal
class Odometer(dunlin.Object): total: dunlin.Counter
tenant = dunlin.Node(data="old", listen="127.0.0.1:0", disposable={disposable}).space("tenant")
tenant.open(Odometer, "m").total += 1
tenant.receipt().saved()
print(flush=True)
signal.pause()"""
    doomed = start(sys.executable, "-c", program)
    assert doomed.stdout.readline()
    eventually(lambda: sum(one["member"] for one in new.status()["roster"]) == 3)
    doomed.kill()
    doomed.wait()
    old.stop()
    assert new.space("tenant").get(Odometer, "m").total == 1


def test_the_last_disposable_folder_keeps_its_data(worker):
    """It waits for a successor in vain, which takes 20 s."""
    workers = [worker("a", disposable=True) for _ in range(2)]
    for one in workers:
        one.open(Odometer, "m").total += 1
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(dunlin.Node.stop, workers))
    again = worker("a", disposable=True)
    eventually(lambda: again.get(Odometer, "m").total == 2)


@pytest.mark.parametrize("has_decided", [False, True])
def test_a_second_restore_repeats_no_number_and_health_names_the_paused_jobs(worker, has_decided):
    node = worker("original")
    node.open(Odometer, "m").total += 1
    numbers = [node.next_number("orders")] if has_decided else []
    tool("backup", node.address, "backup")
    for folder in ("first", "second"):
        numbers.append(node.next_number("orders", 30))
        node.stop()
        second = int(time.time())
        eventually(lambda second=second: time.time() > second + 1)  # the jump follows the seconds of the clock
        tool("restore", "backup", f"{folder}/", "--new-cluster")
        node = worker(folder)
    numbers.append(node.next_number("orders", 30))
    assert numbers == sorted(set(numbers))
    assert "dunlin jobs start" in tool("health", node.address, status=3)
    tool("jobs", "start", node.address)
    tool("health", node.address)


def test_the_tool_joins_two_clusters(worker):
    nodes = []
    for name in "ab":
        first = worker(f"{name}0")
        nodes += [first, worker(f"{name}1", join=first.address)]
        first.next_number("orders")
        first.open(Odometer, "m").total += 1
    assert len({one.status()["identity"] for one in nodes}) == 2
    assert "same node" in tool("join", nodes[0].address, nodes[0].address, status=1)
    tool("join", nodes[0].address, nodes[2].address)
    eventually(lambda: all(one.open(Odometer, "m").total == 2 and members(one) == 4 for one in nodes))
    eventually(lambda: len({one.status()["identity"] for one in nodes}) == 1)


@pytest.mark.parametrize("copies", [None, 1])
def test_replicated_gets_a_named_space_a_second_copy_unless_it_wants_one(pair, copies):
    a, b = pair
    settle(a, b)
    shop = a.space("shop", copies=copies)
    shop.open(Odometer, "m").total += 7
    shop.receipt().replicated(60)
    b.stop()  # first, because a node that stops hands over what only it has
    assert ("Odometer" in tool("export", "b", "-")) == (copies is None)


@pytest.mark.parametrize("has_written", [True, False])
def test_a_drop_passes_on_the_rights_of_bounded_counters(pair, has_written):
    class Stock(dunlin.Object):
        left: dunlin.BoundedCounter

    a, b = pair
    settle(a, b)
    here, there = a.space("shop"), b.space("shop")
    stock = there.open(Stock, "tea")
    if has_written:
        there.open(Odometer, "m").total += 1
        here.reach(there.receipt().token, 60)
    here.open(Stock, "tea").left.deposit(10)
    here.receipt().copies(2, 60)
    here.drop()
    assert stock.left.spend(10, timeout=60)


def test_a_member_leaves_while_another_commits_steadily(worker):
    class Till(dunlin.Object, transactional=True):
        total: int

    def add():
        busy.get(Till, "t").total += 1

    def commit():
        while not has_left.is_set():
            busy.transact(add)

    busy, has_left = worker("busy"), threading.Event()
    till = busy.create(Till, "t")
    idle = worker("idle", disposable=True, join=busy.address)
    settle(busy, idle)
    with ThreadPoolExecutor() as pool:
        commits = pool.submit(commit)
        try:
            eventually(lambda: till.total > 20)
            idle.stop()
            eventually(lambda: members(busy) == 1)
        finally:
            has_left.set()
        commits.result()
    assert not list(Path("idle").glob("*.db"))
