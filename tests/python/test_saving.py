"""A thread that blocks in saved() may make the commit itself."""

import contextlib
import signal
import sys
import threading

import dunlin
import pytest
from conftest import run_script


class Page(dunlin.Object):
    visits: dunlin.Counter


WRITER = """
import os, signal, sys, threading, dunlin
class Page(dunlin.Object):
    visits: dunlin.Counter
node = dunlin.Node(data=sys.argv[1], save_delay=10)
def work(key):
    for _ in range(200):
        with node.atomic() as change:
            node.open(Page, key).visits += 1
        change.saved()
threads = [threading.Thread(target=work, args=[str(k)]) for k in range(int(sys.argv[2]))]
for one in threads:
    one.start()
for one in threads:
    one.join()
os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.parametrize("threads", [1, 4])
def test_what_was_saved_survives_a_kill(tmp_path, start, threads):
    folder = tmp_path / "state"
    assert start(sys.executable, "-c", WRITER, str(folder), str(threads)).wait(120) == -signal.SIGKILL
    with dunlin.Node(data=folder) as node:
        assert [page.visits for page in node.open_many(Page, map(str, range(threads)))] == [200] * threads


def test_watches_of_saved_changes_hear_of_it(tmp_path):
    with dunlin.Node(data=tmp_path / "state", save_delay=10) as node:
        watch = node.watch(Page, saved=True)
        for k in range(50):
            node.open(Page, str(k)).visits += 1
            node.receipt().saved()
            assert watch.next(timeout=60).key == str(k)


def test_another_thread_may_stop_the_node_or_load_objects_meanwhile(tmp_path):
    def save(node, page, confirmed, has_begun):
        with contextlib.suppress(dunlin.Error):
            while True:
                page.visits += 1
                node.receipt().saved()
                confirmed.append(int(page.visits))
                has_begun.set()

    confirmed = [0]
    for _ in range(20):
        node, has_begun = dunlin.Node(data=tmp_path / "state"), threading.Event()
        page = node.open(Page, "home")
        assert page.visits >= confirmed[-1]
        saver = threading.Thread(target=save, args=[node, page, confirmed, has_begun])
        saver.start()
        assert has_begun.wait(60)
        for k in range(20):
            with node.atomic():
                node.open(Page, str(k)).visits += 1
        node.stop()
        saver.join()


@pytest.mark.parametrize("is_patched", [False, True])
def test_the_caller_writes_the_file_unless_greenlets_share_its_thread(is_patched):
    printed = run_script(f"""
        import select, threading
        def written():
            with open(f"/proc/self/task/{{threading.get_native_id()}}/io") as own:
                return int(dict(line.split(": ") for line in own)["wchar"])
        if {is_patched}:
            select.poll = lambda real=select.poll: real()  # as gevent does
        node = dunlin.Node(data="state")
        page, before = node.open(Page, "home"), written()
        for _ in range(2000):
            page.visits += 1
            node.receipt().saved()
        print(written() - before > 10 * 4096)
    """)
    assert printed == str(not is_patched)


def test_a_timeout_ends_the_wait_for_a_full_disk_and_the_change_stays():
    printed = run_script("""
        import asyncio, logging, resource
        logging.disable()
        node = dunlin.Node(data="state")
        page = node.open(Page, "home")
        node.receipt().saved(timeout=60)
        _, most = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1, most))
        page.visits += 1
        change = node.receipt()
        for wait in (change.saved, lambda limit: asyncio.run(change.asaved(limit))):
            try:
                wait(0.05)
            except dunlin.TimedOut:
                print("late")
        resource.setrlimit(resource.RLIMIT_FSIZE, (most, most))
        change.saved()
        node.stop()
        print(dunlin.Node(data="state").open(Page, "home").visits)
    """)
    assert printed.split() == ["late", "late", "1"]
