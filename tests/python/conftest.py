import contextlib
import itertools
import json
import os
import socket
import subprocess
import sys
import textwrap
import time
import urllib.request
from pathlib import Path

import dunlin
import pytest

TOP = Path(__file__).resolve().parents[2]
PROGRAMS = Path(os.environ.get("DUNLIN_PROGRAMS", TOP / "build/quick"))
RESERVED = contextlib.ExitStack()


def eventually(is_done, seconds=60):
    """For what another node or process does."""
    until = time.monotonic() + seconds
    while not (result := is_done()):
        assert time.monotonic() < until, "it did not happen"
        time.sleep(0.01)
    return result


def free_port(wanted=0):
    """The port stays bound, so the kernel gives it to nobody else. A server can still listen there."""
    held = RESERVED.enter_context(socket.socket())
    held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    held.bind(("127.0.0.1", wanted))
    return held.getsockname()[1]


def first_of_three_free_ports():
    port = free_port()
    try:
        free_port(port + 1)
        free_port(port + 2)
    except OSError:
        return None
    return port


def pytest_unconfigure():
    RESERVED.close()


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def ask(method, url, value=None, **headers):
    body = None if value is None else json.dumps(value).encode()
    request = urllib.request.Request(url, body, {"Content-Type": "application/json", **headers}, method=method)
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
        return json.load(answer)


@pytest.fixture(autouse=True)
def _alone(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    for name in [name for name in os.environ if name.startswith("DUNLIN_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("DUNLIN_DATA", ":memory:")


@pytest.fixture
def no_data_variable(_alone, monkeypatch):
    """For programs that choose their folder themselves."""
    monkeypatch.delenv("DUNLIN_DATA")


@contextlib.contextmanager
def _forgetting_local_classes():
    """The package ignores classes that share a name, and the garbage collector may keep those of an earlier test."""
    known = dunlin._object.classes
    before = set(known)
    yield
    for cls in set(known) - before:
        if getattr(sys.modules.get(cls.__module__), cls.__name__, None) is not cls:
            known.discard(cls)
            del cls._dunlin_listing


@pytest.fixture(autouse=True)
def _own_classes():
    with _forgetting_local_classes():
        yield


@pytest.fixture(autouse=True, scope="module")
def _own_classes_of_module():
    with _forgetting_local_classes():
        yield


@pytest.fixture
def node():
    with dunlin.Node(data=":memory:") as started:
        yield started


@pytest.fixture
def like_processes(monkeypatch):
    """A new worker copies the file of another node of this process, as if that had a process of its own."""
    starts = itertools.count(dunlin._slots.process_start(), 1e-6)
    monkeypatch.setattr("dunlin._workers.process_start", lambda: next(starts))


@pytest.fixture
def pair():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        yield a, b


@pytest.fixture
def sites():
    """Like `pair`, but each can start again without the other."""
    address = f"127.0.0.1:{free_port()}"
    with dunlin.Node(data="a", listen=address, sync_deadline=0) as a, dunlin.Node(data="b", join=address, sync_deadline=0) as b:
        yield a, b


@pytest.fixture
def start():
    """Starts processes, and ends them after the test."""
    started = []

    def one(*command, **settings):
        process = subprocess.Popen(command, env=os.environ | settings, stdout=subprocess.PIPE, text=True)
        started.append(process)
        return process

    yield one
    for process in started:
        process.terminate()
    for process in started:
        process.communicate(timeout=60)


def run_script(text):
    """Returns what it prints. It must end by itself, without a signal or a complaint."""
    head = "import dunlin\nclass Page(dunlin.Object):\n    visits: dunlin.Counter\n"
    command = [sys.executable, "-X", "faulthandler", "-W", "ignore", "-c", head + textwrap.dedent(text)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.strip()
