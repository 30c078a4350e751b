"""Exits, signals and forks. hosts/ has the same with real servers."""

import asyncio
import contextlib
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dunlin
import pytest
from conftest import eventually, run_script
from fastapi import Depends, FastAPI


class Page(dunlin.Object):
    visits: dunlin.Counter


def saved():
    with dunlin.Node(data="state") as node:
        return node.open(Page, "home").visits


def test_the_next_process_has_the_changes_of_the_worker_that_ended_last(caplog):
    with dunlin.Node(data="state") as first, dunlin.Node(data="state") as last:
        pages = [last.open(Page, "home"), last.space("other").open(Page, "home")]
        first.stop()
        for page in pages:
            page.visits += 1
    for _ in range(2):
        with dunlin.Node(data="state", sync_deadline=0) as node:
            assert [space.open(Page, "home").visits for space in (node, node.space("other"))] == [1, 1]
    assert "unseen" not in caplog.text


def test_the_end_of_a_script_says_so_if_its_changes_have_reached_no_file():
    printed = run_script("""
        import logging, sys
        logging.basicConfig(stream=sys.stdout)
        dunlin._life._CONFIRM_WITHIN = 0.1
        with dunlin.Node(data="state"):
            page = dunlin.Node(data="state", workers=0).open(Page, "home")
        page.visits += 1
    """)
    assert "could not save" in printed


async def live(node):
    async with node.lifespan():
        pass


@pytest.mark.parametrize("stop", [dunlin.Node.stop, lambda node: asyncio.run(live(node))])
@pytest.mark.parametrize("joins", [False, True])
def test_a_script_whose_server_is_gone_stops_and_raises_if_changes_are_lost(monkeypatch, stop, joins):
    with dunlin.Node(data="state", listen="127.0.0.1:0" if joins else None) as server:
        options = {"join": server.address} if joins else {"data": "state"}
        reader, early, late = (dunlin.Node(workers=0, **options) for _ in range(3))
        pages = [node.open(Page, "home") for node in (reader, early, late)]
        pages[1].visits += 1
        eventually(lambda: server.open(Page, "home").visits)
    monkeypatch.setattr(dunlin._life, "_CONFIRM_WITHIN", 0.2)
    stop(reader)
    stop(early)
    pages[2].visits += 1
    with pytest.raises(dunlin.TimedOut, match="may be lost"):
        stop(late)
    with pytest.raises(dunlin.Stopped):
        pages[2].visits += 1
    late.stop()


def test_a_script_whose_server_has_no_file_stops_without_an_error():
    with dunlin.Node(listen="127.0.0.1:0") as server, dunlin.Node(workers=0, join=server.address) as script:
        script.open(Page, "home").visits += 1


def test_a_stop_with_a_full_disk_raises():
    printed = run_script("""
        import logging, resource
        logging.disable()
        dunlin._life._CONFIRM_WITHIN = 0.2
        try:
            with dunlin.Node(data="state") as node:
                page = node.open(Page, "home")
                resource.setrlimit(resource.RLIMIT_FSIZE, (0, 0))
                page.visits += 1
        except dunlin.Error:
            print("raised", node.is_ready)
    """)
    assert printed == "raised False"


@pytest.mark.parametrize(("then", "wanted"), [("return", (200, 11)), ("await", (500, 0)), ("raise", (500, 0))])
def test_the_answer_of_fastapi_tells_what_became_of_the_atomic_of_an_async_dependency(node, then, wanted):
    app, page, sent = FastAPI(), node.open(Page, "home"), []

    async def around():
        with node.atomic():
            yield
            if then == "raise":
                raise RuntimeError
            page.visits += 10

    @app.get("/", dependencies=[Depends(around)])
    async def add():
        page.visits += 1
        if then == "await":
            await asyncio.sleep(0)

    async def send(message):
        sent.append(message)
        await asyncio.sleep(0)

    with contextlib.suppress(RuntimeError):
        asyncio.run(app({"type": "http", "method": "GET", "path": "/", "query_string": b"", "headers": []}, None, send))
    assert (sent[0]["status"], page.visits) == wanted


def test_an_atomic_that_ends_on_another_thread_is_undone_and_both_go_on(node):
    page, other = node.open(Page, "home"), node.space("other").open(Page, "home")
    change = node.atomic().__enter__()
    page.visits += 100
    with ThreadPoolExecutor() as pool, pytest.raises(dunlin.BadCall, match="another thread"):
        pool.submit(change.__exit__, None, None, None).result()
    other.visits += 1
    with node.atomic() as change:
        page.visits += 1
    change.saved()
    assert page.visits == 1


def test_the_end_undoes_the_atomic_of_a_daemon_thread_and_saves_the_rest():
    run_script("""
        import threading
        node, is_inside = dunlin.Node(data="state", save_delay=10), threading.Event()
        page = node.open(Page, "home")
        page.visits += 1
        def stay():
            with node.atomic():
                while True:
                    page.visits += 100
                    is_inside.set()
        threading.Thread(target=stay, daemon=True).start()
        is_inside.wait()
    """)
    assert saved() == 1


def test_the_interpreter_may_end_while_a_thread_gets_an_error():
    run_script("""
        import sys, threading, time
        node, is_inside = dunlin.Node(), threading.Event()
        page = node.open(Page, "home")
        node.stop()
        def stay(*_):
            is_inside.set()
            while True:
                time.sleep(0)
        def fail():
            page.visits += 1
        class SlowEnd:
            def __del__(self, sleep=time.sleep):
                sleep(0.1)
        sys.modules["slow"] = SlowEnd()
        dunlin._errors.error = stay
        threading.Thread(target=fail, daemon=True).start()
        assert is_inside.wait(60)
    """)


@pytest.mark.parametrize("ending", ["add(); ctypes.CDLL(None).exit(0)", "atexit._clear(); add()"])
def test_an_exit_without_the_atexit_of_python_saves(ending):
    run_script(f"""
        import atexit, ctypes
        def add():
            dunlin.Node(data="state", save_delay=10).open(Page, "home").visits += 1
        {ending}
    """)
    assert saved() == 1


def test_sigterm_saves_and_still_ends_a_process_that_keeps_the_gil(start):
    program = """if True:
        import dunlin, itertools
        class Page(dunlin.Object):
            visits: dunlin.Counter
        dunlin.Node(data="state", save_delay=10).open(Page, "home").visits += 1
        print(flush=True)
        all(itertools.repeat(True, 10**11))
    """
    process = start(sys.executable, "-c", program)
    process.stdout.readline()
    process.terminate()
    assert (process.wait(60), saved()) == (-signal.SIGTERM, 1)


@pytest.mark.parametrize(
    "meanwhile",
    [
        "node.start(); signal(SIGTERM, signal(SIGTERM, print))",
        "loop = asyncio.new_event_loop(); loop.add_signal_handler(SIGTERM, print); node.start(); loop.close()",
    ],
)
def test_sigterm_saves_after_a_handler_was_removed(start, meanwhile):
    program = f"""if True:
        from signal import SIGTERM, pause, raise_signal, signal
        import asyncio, dunlin
        class Page(dunlin.Object):
            visits: dunlin.Counter
        node = dunlin.Node(data="state", save_delay=10)
        {meanwhile}
        node.open(Page, "home").visits += 1
        raise_signal(SIGTERM)
        pause()
    """
    assert (start(sys.executable, "-c", program).wait(60), saved()) == (-signal.SIGTERM, 1)


def test_sigterm_without_a_handler_lets_a_running_job_finish(start):
    program = """if True:
        import dunlin, time
        class Page(dunlin.Object):
            visits: dunlin.Counter
        node = dunlin.Node(data="state", stop_grace=30)
        @node.queue("mails").work()
        def send(job):
            print(flush=True)
            while node.is_ready:
                time.sleep(0.01)
            node.open(Page, "home").visits += 1
        node.start()
        node.queue("mails").push("")
        time.sleep(600)
    """
    process = start(sys.executable, "-c", program)
    process.stdout.readline()
    process.terminate()
    assert (process.wait(60), saved()) == (-signal.SIGTERM, 1)


@pytest.mark.parametrize("work", ["node.open(Page, 'other').visits", "node.space(f'tenant {rounds}').open(Page, 'a').visits += 1"])
def test_sigterm_without_a_handler_lets_a_job_finish_beside_a_busy_main_thread(start, work):
    program = f"""if True:
        import concurrent.futures, dunlin, itertools, time
        class Page(dunlin.Object):
            visits: dunlin.Counter
        node, pool, rounds = dunlin.Node(data="state", stop_grace=600), concurrent.futures.ThreadPoolExecutor(), 0
        def visit():
            node.open(Page, "home").visits += 1
        @node.queue("mails").work()
        def send(job):
            print(flush=True)
            while node.is_ready:
                time.sleep(0.01)
            at_signal = rounds
            while rounds < at_signal + 2:
                time.sleep(0.01)
            pool.submit(visit).result()
        node.start()
        node.queue("mails").push("")
        for rounds in itertools.count():
            {work}
            time.sleep(0.02)
    """
    process = start(sys.executable, "-c", program)
    process.stdout.readline()
    process.terminate()
    try:
        assert (process.wait(60), saved()) == (-signal.SIGTERM, 1)
    finally:
        process.kill()


def test_a_handler_for_sigterm_stays():
    printed = run_script("""
        import signal
        signal.signal(signal.SIGTERM, lambda *_: print("handled"))
        page = dunlin.Node().open(Page, "home")
        signal.raise_signal(signal.SIGTERM)
        print(page.visits)
    """)
    assert printed.split() == ["handled", "0"]


def test_a_forked_child_keeps_no_socket_and_no_file_and_can_open_them_later():
    printed = run_script("""
        import logging, os, pathlib, sys
        logging.disable()
        def kept():
            names = [os.readlink(one) for one in pathlib.Path("/proc/self/fd").iterdir() if one.exists()]
            return {name for name in names if name.startswith(("socket:", os.getcwd()))}
        before = kept()
        node = dunlin.Node(data="state", listen="127.0.0.1:0")
        address, (reads, writes) = node.address, os.pipe()
        peer = dunlin.Node(data="peer", join=address)
        peer.open(Page, "home").visits += 1
        peer.receipt().copies(2, timeout=60)
        if os.fork() == 0:
            print(kept() - before)
            os.close(writes)
            os.read(reads, 1)
            print(dunlin.Node(data="state", listen=address, sync_deadline=0).open(Page, "home").visits)
            sys.exit()
        peer.open(Page, "home").visits += 1
        peer.receipt().copies(2, timeout=60)
        peer.stop()
        node.stop()
        os.close(writes)
        os.wait()
    """)
    assert printed.split() == ["set()", "2"]


def test_a_node_gets_its_port_and_its_slot_again_right_after_a_fork():
    printed = run_script("""
        import ctypes, os
        with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
            address = node.address
            node.open(Page, "home").visits += 1
            reads, writes = os.pipe()
            if ctypes.PyDLL(None).fork() == 0:  # as under uWSGI, Python's hooks do not run
                os.close(writes)
                os.read(reads, 1)
                os._exit(0)
        print(dunlin.Node(data="state", listen=address).open(Page, "home").visits)
    """)
    assert printed == "1"


def test_a_node_whose_file_was_replaced_is_not_live():
    class Lamp(dunlin.Object):
        lit: dunlin.Counter

    node = dunlin.Node(data="state")
    lamp = node.open(Lamp, "a")
    assert node.is_live
    Path("other").write_text("another file")
    Path("other").replace("state/0.db")
    lamp.lit += 1
    eventually(lambda: not node.is_live)
    with pytest.raises(dunlin.Error):
        node.stop()
