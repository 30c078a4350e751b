"""A further worker begins with a copy, and then works together with the others of its folder."""

import contextlib
import errno
import json
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, eventually
from dunlin import _copies


class Stall(dunlin.Object):
    street: dunlin.Indexed[str]
    sales: dunlin.Indexed[dunlin.Counter]
    coins: dunlin.BoundedCounter


@pytest.fixture
def worker(like_processes):
    with contextlib.ExitStack() as stack:
        yield lambda **options: stack.enter_context(dunlin.Node(data="state", **options))


@pytest.fixture
def after_copy(monkeypatch):
    """Calls a function once, between the copy and the start of its node."""

    def plan(call):
        def borrow(*arguments):
            monkeypatch.setattr(_copies, "_borrow", usual)
            usual(*arguments)
            calls.append(call())

        monkeypatch.setattr(_copies, "_borrow", borrow)

    usual, calls = _copies._borrow, []
    yield plan
    assert calls, "nothing was copied"


def sell(node, key="a"):
    node.open(Stall, key).sales += 1
    node.receipt().saved()


def test_a_copy_catches_up_and_has_no_rights_of_its_source(worker, after_copy):
    first = worker()
    first.open(Stall, "a").coins.deposit(10)
    sell(first)
    sell(first.space("other"))
    after_copy(lambda: (sell(first), sell(first.space("other"))))
    second = worker()
    assert second.id != first.id
    assert [one.get(Stall, "a").sales for one in (second, second.space("other"))] == [2, 2]
    second.open(Stall, "a").coins.spend(7)
    with pytest.raises(dunlin.TooFewRights):
        first.open(Stall, "a").coins.spend(7)


def test_a_copy_catches_up_although_its_source_has_begun_new_runs(worker, after_copy):
    def restart_often():
        for _ in range(5):
            with dunlin.Node(data="far", join=first.address) as far:
                sell(far)
                dunlin.erase(far.open(Stall, "b"))
                first.reach(far.receipt().token, 60)

    first = worker(listen="127.0.0.1:0")
    sell(first, "b")
    after_copy(restart_often)
    second = worker(listen="127.0.0.1:0")
    assert {dunlin.key(one): one.sales for one in second.all(Stall).objects()} == {"a": 5}


def test_a_purge_during_a_copy_covers_it(worker, after_copy, start):
    def purge():
        dunlin.erase(first.open(Stall, "a"))
        first.receipt().saved()
        purges.append(start(PROGRAMS / "dunlin", "purge", first.address, "--key-file", "state/cluster.key"))
        with pytest.raises(subprocess.TimeoutExpired):
            purges[0].wait(2)

    first, purges = worker(), []
    first.open(Stall, "a").street = "a private lane"
    first.receipt().saved()
    after_copy(purge)
    worker()
    assert purges[0].wait(120) == 0
    assert subprocess.run(["grep", "-rl", "private lane", "state"], check=False).returncode == 1


def test_the_workers_of_a_new_machine_copy_the_file_of_the_first(worker, after_copy):
    with dunlin.Node(data="old", listen="127.0.0.1:0") as old:
        for key in range(3000):
            old.create(Stall, str(key), street="a lane")
        after_copy(lambda: None)
        _, second = worker(join=old.address), worker(join=old.address)
        assert second.get(Stall, "7").street == "a lane"


def no_room(*_):
    raise OSError(errno.ENOSPC, "full")


@pytest.mark.parametrize("is_under_gunicorn", [False, True])
def test_without_room_a_new_worker_waits_for_the_slot_of_an_old_one(worker, monkeypatch, caplog, is_under_gunicorn):
    sell(first := worker())
    member = first.id
    monkeypatch.setattr(_copies, "_copy_piece", no_room)
    if is_under_gunicorn:  # there it does not give up
        monkeypatch.setattr("dunlin._servers.is_under_gunicorn", lambda: True)
        monkeypatch.setattr("dunlin._workers._WAIT_FOR_SLOT", 0.1)
    old = threading.Thread(target=lambda: (eventually(lambda: "waits for the slot" in caplog.text), time.sleep(0.5), first.stop()))
    old.start()
    second = worker()
    old.join()
    assert (second.id, second.get(Stall, "a").sales) == (member, 1)


def test_without_room_only_the_new_worker_fails(worker, monkeypatch):
    sell(first := worker())
    with monkeypatch.context() as full:
        full.setattr(_copies, "_copy_piece", no_room)
        full.setattr("dunlin._workers._WAIT_FOR_SLOT", 0.2)
        with pytest.raises(dunlin.Error, match="needs its own copy.*MB of free space"):
            worker()
    assert not [*Path("state").glob("1.db*"), *Path("state").glob("*.copy")]
    sell(first)
    assert worker().get(Stall, "a").sales == 2


STEPS = "_copies._copy_piece _copies._copy_pages _copies.sync_folder _copies._borrow _life._unmark_when_synced"


@pytest.mark.parametrize("step", STEPS.split())
def test_a_kill_at_each_step_of_a_copy_loses_nothing(worker, start, step):
    sell(first := worker())
    assert start(sys.executable, "-B", __file__, step).wait(120) == -signal.SIGKILL
    sell(first)
    second = worker()
    assert second.get(Stall, "a").sales == 2
    sell(second)
    eventually(lambda: first.get(Stall, "a").sales == 3 and not any(Path("state").glob("*.cop*")))


def test_a_worker_needs_no_common_network(worker, start):
    if subprocess.run(["unshare", "-rn", "true"], check=False).returncode:
        pytest.skip("this machine allows no network namespaces")
    sell(first := worker())
    assert start("unshare", "-rn", sys.executable, "-B", __file__, "sell").wait(120) == 0
    eventually(lambda: first.get(Stall, "a").sales == 2)


def test_indexes_are_built_before_a_worker_needs_them(worker):
    def indexes_at(node):
        command = [PROGRAMS / "dunlin", "indexes", node.address, "--key-file", "state/cluster.key"]
        return set(re.findall(r"[\w,]+", subprocess.check_output(command, text=True)))

    first, second = worker(), worker()
    sell(second)
    first.all(Stall).where(street="").order_by("sales").count()
    eventually(lambda: indexes_at(second) >= {"street", "sales", "street,sales"})


def answer(node, work, headers=()):
    """The headers that the middleware adds."""

    def application(_, start_response):
        work()
        start_response("200 OK", list(headers))

    sent = {}
    dunlin.WsgiMiddleware(application, node)({"REQUEST_METHOD": "GET"}, lambda _, given: sent.update(given))
    return sent


def on_a_thread(work):
    thread = threading.Thread(target=work)
    thread.start()
    thread.join()


def test_only_a_request_that_may_have_written_gets_a_cookie(pair):
    sell(node := pair[0])
    node.receipt().copies(2, 60)
    assert "set-cookie" in answer(node, lambda: sell(node))
    assert "set-cookie" in answer(node, lambda: on_a_thread(lambda: sell(node)))
    assert not answer(node, lambda: on_a_thread(lambda: answer(node, lambda: sell(node))))
    assert "set-cookie" not in answer(node, lambda: sell(node), [("Cache-Control", "max-age=5, public")])


def test_another_worker_shows_each_write_at_once(worker):
    first, second = worker(push_delay=0.1), worker()
    for count in range(1, 50):
        first.open(Stall, "a").sales += 1
        assert second.get(Stall, "a").sales == count


def test_a_script_without_a_slot_leaves_its_changes_and_its_rights(worker):
    first, script = worker(), worker(workers=0, push_delay=0.1)
    for count in range(1, 20):
        sell(script)
        assert first.get(Stall, "a").sales == count
    script.open(Stall, "a").coins.deposit(10)
    script.stop()
    assert first.open(Stall, "a").coins.spend(10)


def test_a_script_says_if_nobody_has_taken_its_rights(worker):
    first, script = worker(), worker(workers=0)
    script.open(Stall, "a").coins.deposit(10)
    script.receipt().saved()
    first.stop()
    with pytest.raises(dunlin.TimedOut, match="rights"):
        script.stop()


def test_a_script_leaves_the_jobs_of_its_application_to_the_workers(worker):
    runs, first, script = [], worker(), worker(workers=0)
    script.queue("mail").work()(lambda _: runs.append("script"))
    script.every("tick", 3600)(lambda: runs.append("script"))
    script.queue("mail").push("a")
    first.queue("mail").work()(lambda _: runs.append("worker"))
    assert eventually(lambda: runs) == ["worker"]


def test_the_note_of_a_copy_that_never_arrived_drops_nothing(worker, tmp_path):
    first = worker()
    sell(first.space("other"))
    first.stop()
    (tmp_path / "state/0.db.copied").write_text("1")
    assert worker().space("other").get(Stall, "a").sales == 1


def test_each_worker_reports_the_metrics_of_all(worker):
    for node in [worker() for _ in range(3)]:
        text = eventually(lambda node=node: len(set(re.findall(r'worker="\d"', found := node.metrics()))) == 3 and found)
        series = [line.rpartition(" ")[0] for line in text.splitlines()]
        assert len(series) == len(set(series))
        assert all(line.startswith("#") or re.fullmatch(r'\w+\{(\w+=".*",)?worker="\d"}', line) for line in series)


def test_all_workers_run_the_jobs_of_a_spread_queue_once(worker):
    runs, pushed = [], []
    for number in range(3):
        queue = worker().queue("mails")
        queue.work(spread=True)(lambda job, number=number: runs.append((number, job.payload)))

    def has_reached_all():
        pushed.append(json.dumps(len(pushed)))
        queue.push(pushed[-1])
        return len({number for number, _ in runs}) == 3

    eventually(has_reached_all)
    eventually(lambda: len(runs) >= len(pushed))
    assert Counter(payload for _, payload in runs) == Counter(pushed)


if __name__ == "__main__":
    if "." in sys.argv[1]:
        module, name = sys.argv[1].split(".")
        step = getattr(sys.modules[f"dunlin.{module}"], name)
        setattr(sys.modules[f"dunlin.{module}"], name, lambda *arguments: (step(*arguments), os.kill(os.getpid(), signal.SIGKILL)))
    sell(dunlin.Node(data="state"))
