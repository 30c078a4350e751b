"""A node learns whether its machine ends or only its process (docs/guides/python_hosts.md), under the real servers."""

import contextlib
import http.client
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import dunlin
import pytest
from conftest import ask, eventually, first_of_three_free_ports, free_port, listens
from dunlin._slots import Holder

NODE = """
import asyncio, json, os, signal, sys, time, dunlin
from pathlib import Path
node = dunlin.Node(data="state", disposable=True)
class Till(dunlin.Object):
    sales: dunlin.Counter
def prepare_stop(native, usual=dunlin._native.Node.prepare_stop):
    usual(native)
    Path("prepared").touch()
dunlin._native.Node.prepare_stop = prepare_stop
"""
SITE = """
if Path("slow").exists():
    time.sleep(2)
if Path("late").exists():
    try:
        os.mkdir("first")
    except FileExistsError:
        Path("importing").touch()
        while not signal.getsignal(signal.SIGTERM).__self__.should_exit:
            time.sleep(0.01)
def answer():
    node.open(Till, "a").sales += 1
    return json.dumps(os.getpid()).encode()
def events():
    while not Path("released").exists():
        yield answer() + b"\\n"
        time.sleep(0.05)
def wsgi(environ, start_response):
    start_response("200 OK", [])
    return events() if environ["PATH_INFO"] == "/events" else [answer()]
async def asgi(scope, receive, send):
    await receive()
    if scope["type"] == "lifespan":
        async with node.lifespan():
            await send({"type": "lifespan.startup.complete"})
            await receive()
        return await send({"type": "lifespan.shutdown.complete"})
    await send({"type": "http.response.start", "status": 200})
    pieces = events() if scope["path"] == "/events" else iter([await asyncio.to_thread(answer)])
    while piece := await asyncio.to_thread(next, pieces, None):
        await send({"type": "http.response.body", "body": piece, "more_body": True})
    await send({"type": "http.response.body"})
"""
HOOKS = "def post_worker_init(_):\n    __import__('site_').node.start()\n"
# On a busy machine, a worker imports for longer than the 5 s after which uvicorn would kill it.
UVICORN = "uvicorn site_:asgi --port {port} --no-access-log --timeout-worker-healthcheck 60"
LAZY_GUNICORN = "gunicorn -b 127.0.0.1:{port} --timeout 120 --graceful-timeout 120"
GUNICORN = f"{LAZY_GUNICORN} -c hooks.py"
SERVERS = {
    "uvicorn": (UVICORN, 1),
    "uvicorn with workers": (f"{UVICORN} --workers 2", 2),
    "uvicorn with reload": (f"{UVICORN} --reload", 1),
    "gunicorn": (f"{GUNICORN} site_:wsgi", 1),
    "gunicorn with workers": (f"{GUNICORN} site_:wsgi -w 2", 2),
    "gunicorn with max_requests": (f"{GUNICORN} site_:wsgi --max-requests 1", 1),
    "gunicorn with reuse_port": (f"{GUNICORN} site_:wsgi --reuse-port", 1),  # its master has no port
    "gunicorn with uvicorn": (f"{GUNICORN} site_:asgi -w 2 -k uvicorn.workers.UvicornWorker", 2),
    "gunicorn with idle workers": (f"{LAZY_GUNICORN} site_:wsgi -w 2", 1),
    "gunicorn as a script": (f"script_of_{GUNICORN} site_:wsgi", 1),  # `-m gunicorn` cannot execute itself again
    "granian with idle workers": ("granian --interface wsgi --port {port} site_:wsgi", 1),
    "granian": ("granian --interface asgi --port {port} --workers 2 site_:asgi", 2),
}


class Till(dunlin.Object):
    sales: dunlin.Counter


def workers():
    texts = [path.read_text() for path in Path("state").glob("*.slot")]
    return {holder.process for holder in (Holder(*json.loads(text)) for text in texts if text) if not holder.is_stand_in}


def members(node):
    return {one["node"] for one in node.status()["roster"] if one["member"]} - {node.id}


def have_ended(processes):
    return all(dunlin._native.process_start(one) is None for one in processes)


class Machine:
    """A disposable one, with fixed ports for its peers."""

    def __init__(self, stack):
        self._stack = stack
        self.port, self.web_port = eventually(first_of_three_free_ports), free_port()
        self.address = f"127.0.0.1:{self.port}"

    def run(self, *command, **settings):
        own = {"DUNLIN_LISTEN": self.address, "DUNLIN_ANNOUNCE": self.address, "HOME": os.getcwd(), "PYTHONDONTWRITEBYTECODE": "1"}
        self.process = subprocess.Popen(command, env=os.environ | own | settings, stdin=subprocess.DEVNULL, process_group=0)
        self._stack.callback(self._kill, self.process)

    def serve(self, name, *, late=0):
        command, count = SERVERS[name]
        Path("site_.py").write_text(NODE + SITE)
        Path("hooks.py").write_text(HOOKS)
        self.run(sys.executable, "-m", *command.format(port=self.web_port).split())
        eventually(lambda: listens(self.web_port))
        if "idle" in name:
            self.ask()
        eventually(lambda: len(workers()) == count - late)

    def ask(self):
        return ask("GET", f"http://127.0.0.1:{self.web_port}/")

    def open_stream(self):
        """Returns the worker that serves it, and the stream."""
        browser = self._stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.web_port, 60)))
        browser.request("GET", "/events")
        stream = self._stack.enter_context(browser.getresponse())
        return int(stream.readline()), stream

    def peer(self):
        """Another machine, which stays."""
        count = len(eventually(workers))
        node = self._stack.enter_context(dunlin.Node(data="peer", join=self.address))
        eventually(lambda: node.is_ready and len(members(node)) == count)
        return node

    @staticmethod
    def _kill(process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@pytest.fixture
def machine():
    with contextlib.ExitStack() as stack:
        yield Machine(stack)


def assert_has_left(peer):
    eventually(lambda: not members(peer))
    assert not list(Path("state").glob("*.db"))


# ---- the machine ends


@pytest.mark.parametrize("name", ["uvicorn", "uvicorn with workers", "gunicorn", "gunicorn with workers", "gunicorn with uvicorn"])
def test_the_vote_moves_while_a_stream_keeps_the_server_from_stopping(machine, name):
    machine.serve(name)
    peer = machine.peer()
    peer.next_number("orders", 60)
    _, stream = machine.open_stream()
    machine.process.terminate()
    eventually(Path("prepared").exists)
    eventually(lambda: peer.status()["decisions"]["voters"] == [peer.id])
    sales = peer.open(Till, "a").sales + 0
    eventually(lambda: peer.open(Till, "a").sales > sales + 3)
    Path("released").touch()
    events = 1 + len(stream.readlines())
    machine.process.wait(60)
    assert_has_left(peer)
    assert peer.open(Till, "a").sales == events


@pytest.mark.parametrize("name", ["gunicorn with idle workers", "gunicorn with reuse_port", "granian with idle workers", "granian"])
def test_a_machine_leaves_although_a_sign_is_missing(machine, name):
    machine.serve(name)
    peer = machine.peer()
    machine.process.terminate()
    machine.process.wait(60)
    assert_has_left(peer)


@pytest.mark.parametrize("name", ["uvicorn with workers", "gunicorn with workers"])
def test_a_machine_leaves_if_all_its_processes_get_sigterm_at_once(machine, name):
    machine.serve(name)
    peer = machine.peer()
    os.killpg(machine.process.pid, signal.SIGTERM)  # as under systemd
    machine.process.wait(60)
    assert_has_left(peer)


def test_a_machine_leaves_if_sigterm_reaches_a_worker_of_uvicorn_during_its_imports(machine):
    Path("late").touch()
    machine.serve("uvicorn with workers", late=1)
    peer = machine.peer()
    eventually(Path("importing").exists)
    machine.process.terminate()
    machine.process.wait(60)
    assert_has_left(peer)


@pytest.mark.parametrize(
    "beginning",
    [
        "signal.signal(signal.SIGTERM, note); node.start()",
        "node.start(); signal.signal(signal.SIGTERM, note); assert signal.getsignal(signal.SIGTERM) is note",
        "node.start(); loop.add_signal_handler(signal.SIGTERM, note)",
    ],
)
def test_the_handler_of_a_script_runs_and_the_node_learns_of_the_signal(machine, beginning):
    program = f"""
loop, note = asyncio.new_event_loop(), lambda *_: Path("handled").touch()
{beginning}
Path("begun").touch()
while not Path("released").exists():
    loop.run_until_complete(asyncio.sleep(0.02))
node.open(Till, "a").sales += 1
"""
    machine.run(sys.executable, "-c", NODE + program)
    eventually(Path("begun").exists)
    peer = machine.peer()
    machine.process.terminate()
    eventually(lambda: Path("handled").exists() and Path("prepared").exists())
    Path("released").touch()
    assert machine.process.wait(60) == 0
    assert_has_left(peer)
    assert peer.open(Till, "a").sales == 1


@pytest.mark.parametrize("name", ["gunicorn", "gunicorn with workers"])
def test_a_machine_leaves_at_the_quick_shutdown_of_gunicorn(machine, name):
    machine.serve(name)
    peer = machine.peer()
    machine.process.send_signal(signal.SIGQUIT)
    machine.process.wait(60)
    assert_has_left(peer)


def test_a_machine_leaves_if_its_job_worker_has_no_handler(machine):
    machine.serve("gunicorn")
    server = machine.process
    machine.run(sys.executable, "-c", NODE + "node.queue('mails').work()(print); node.start(); Path('begun').touch(); time.sleep(600)")
    eventually(Path("begun").exists)
    peer = machine.peer()
    for process in server, machine.process:
        process.terminate()
    assert (server.wait(60), machine.process.wait(60)) == (0, -signal.SIGTERM)
    assert_has_left(peer)


def test_the_first_process_of_a_container_hands_over_and_ends(machine):
    container = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc"]
    if subprocess.run([*container, "true"], check=False).returncode:
        pytest.skip("this machine allows no namespaces for processes")
    program = "node.space('tenant').open(Till, 'a').sales += os.getpid(); Path('begun').touch(); time.sleep(600)"
    machine.run(*container, sys.executable, "-c", NODE + program)
    eventually(Path("begun").exists)
    peer, outer = machine.peer(), machine.process.pid
    os.kill(int(Path(f"/proc/{outer}/task/{outer}/children").read_text()), signal.SIGTERM)
    assert machine.process.wait(60) == 128 + signal.SIGTERM
    eventually(lambda: not members(peer))
    assert peer.space("tenant").get(Till, "a").sales == 1


def test_all_workers_of_the_last_machine_wait_for_a_successor(machine):
    machine.serve("gunicorn with workers")
    for _ in range(5):
        machine.ask()
    machine.process.terminate()
    eventually(Path("prepared").exists)
    time.sleep(1)
    with dunlin.Node(data="peer", join=machine.address) as successor:
        machine.process.wait(60)
        assert successor.get(Till, "a").sales == 5


# ---- only a worker ends


def reload(machine):
    machine.process.send_signal(signal.SIGHUP)


def terminate_workers(_):
    for worker in workers():
        os.kill(worker, signal.SIGTERM)


def edit(_):
    old = workers()
    eventually(lambda: Path("site_.py").touch() or workers() != old)


@pytest.mark.parametrize(
    ("name", "replace"),
    [
        ("gunicorn", reload),
        ("gunicorn with workers", reload),
        ("gunicorn with reuse_port", reload),
        ("gunicorn with uvicorn", reload),
        ("gunicorn with max_requests", Machine.ask),
        ("gunicorn", terminate_workers),
        ("uvicorn with workers", reload),
        ("uvicorn with reload", edit),
    ],
)
def test_new_workers_take_over_the_members_and_the_port(machine, name, replace):
    machine.serve(name)
    peer = machine.peer()
    before, old = members(peer), workers()
    Path("slow").touch()
    replace(machine)
    eventually(lambda: have_ended(old) and len(workers()) == len(old), 120)
    assert not Path("prepared").exists()
    assert members(peer) >= before
    eventually(lambda: listens(machine.port))


def test_an_upgrade_of_gunicorn_keeps_the_members_and_the_port(machine):
    Path("script_of_gunicorn.py").write_text("from gunicorn.app.wsgiapp import run\nrun()\n")
    machine.serve("gunicorn as a script")
    peer = machine.peer()
    before, old = members(peer), workers()
    slow_import = "Path('imports').touch()\nwhile not Path('released').exists(): time.sleep(0.02)"
    Path("site_.py").write_text(NODE + slow_import + SITE)
    machine.process.send_signal(signal.SIGUSR2)
    eventually(Path("imports").exists)
    machine.process.terminate()
    eventually(lambda: have_ended(old))
    assert not Path("prepared").exists()
    Path("released").touch()
    assert machine.ask() not in old
    assert members(peer) >= before
    eventually(lambda: listens(machine.port))


def test_a_reload_of_the_only_machine_waits_for_no_successor(machine):
    machine.serve("gunicorn")
    machine.ask()
    old, began = workers(), time.monotonic()
    reload(machine)
    eventually(lambda: have_ended(old))
    assert time.monotonic() < began + 15
    eventually(workers)
    assert [file.name for file in Path("state").glob("*.db")] == ["0.db"]


def test_a_reload_of_granian_is_no_leave(machine):
    machine.serve("granian with idle workers")
    peer, old = machine.peer(), workers()
    before = members(peer)
    machine.process.send_signal(signal.SIGHUP)
    eventually(lambda: have_ended(old))
    assert members(peer) == before and Path("state/0.db").exists()


def test_a_machine_with_one_worker_less_goes_on_and_leaves_at_its_end(machine):
    machine.serve("gunicorn with workers")
    peer, old = machine.peer(), workers()
    machine.process.send_signal(signal.SIGTTOU)
    eventually(lambda: any(have_ended([one]) for one in old))
    assert len(list(Path("state").glob("*.db"))) == 2 and not Path("prepared").exists()
    eventually(lambda: listens(machine.port))
    machine.process.terminate()
    machine.process.wait(60)
    assert_has_left(peer)


def test_a_worker_that_drains_keeps_the_members_for_slow_new_workers(machine):
    machine.serve("gunicorn with workers")
    peer, old = machine.peer(), workers()
    before = members(peer)
    streams = dict(machine.open_stream() for _ in old)
    streams[Holder(*json.loads(Path("state/1.slot").read_text())).process].close()  # slot 0 would stay anyway
    Path("site_.py").write_text(NODE + f"time.sleep({dunlin._stand_ins._LEAVE_AFTER + 4})" + SITE)
    reload(machine)
    eventually(lambda: workers() - old)
    assert members(peer) >= before and not Path("prepared").exists()
