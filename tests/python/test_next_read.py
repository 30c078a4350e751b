"""After a write has returned in one process of a data folder, the next read in any other sees it.

The processes have no middleware and pass no token. Each runs the lines that the test sends it, one at a time.
"""

import os
import signal
import subprocess
import sys

import pytest
from conftest import eventually

PROGRAM = """
import asyncio, os, signal, sys
import dunlin

class Page(dunlin.Object):
    visits: dunlin.Indexed[dunlin.Counter]
    text: str

node = dunlin.Node(data="state")
page, named = node.open(Page, "home"), node.space("named").open(Page, "home")

def in_atomic():
    with node.atomic():
        return page.visits

def get(key):
    try:
        return node.get(Page, key).visits
    except dunlin.NotFound:
        return 0
    except dunlin.TimedOut:
        return "timed out"

def fill_the_ring():
    for k in range(40):
        node.ready()
        node.open(Page, f"large {k}").text = os.urandom(150_000).hex()

for line in sys.stdin:
    code, _, ending = line.strip().partition(" # ")
    answer = None
    exec(code)
    print(answer, flush=True)
    if ending:
        os.kill(os.getpid(), signal.Signals[ending])
"""

# A write, and the read that must then give n.
HOME = "page.visits += {n} - page.visits"
READS = {
    "a field of a held object": (HOME, "page.visits"),
    "get": (HOME, "get('home')"),
    "get of a new object": ("node.open(Page, 'new {n}').visits += {n}", "get('new {n}')"),
    "aopen": (HOME, "asyncio.run(node.aopen(Page, 'home')).visits"),
    "a query": (HOME, "{n} * ('home' in [row.key for row in node.all(Page).where(visits={n})])"),
    "in an atomic": (HOME, "in_atomic()"),
    "in a named space": ("named.visits += {n} - named.visits", "named.visits"),
}


class Process:
    def __init__(self, **settings):
        command = [sys.executable, "-c", PROGRAM]
        self.process = subprocess.Popen(command, env=os.environ | settings, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(self, code, then=None):
        """The process sends itself the signal `then` as soon as it has answered, so its threads get no more time."""
        print(f"{code} # {then.name}" if then else code, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, f"the process has ended in: {code}"
        if then:
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        return answer.strip()

    def read(self, expression):
        return self.run(f"answer = {expression}")

    def resume(self):
        self.process.send_signal(signal.SIGCONT)


@pytest.fixture
def worker():
    started = []

    def one(**settings):
        started.append(Process(**settings))
        started[-1].run("pass")
        return started[-1]

    yield one
    for each in started:
        each.process.kill()
        each.process.communicate()


def stale_reads(name, n, writer, readers, then=None):
    write, read = (text.format(n=n) for text in READS[name])
    writer.run(write, then)
    return [f"{name}: {seen}, not {n}" for reader in readers if (seen := reader.read(read)) != str(n)]


def test_each_worker_reads_what_another_has_just_written(worker):
    workers, stale = [worker() for _ in range(3)], []
    for n, name in enumerate(list(READS) * 30, 1):
        writer = workers[n % 3]
        stale += stale_reads(name, n, writer, [one for one in workers if one is not writer])
    assert not stale


def test_a_script_without_a_file_reads_what_a_worker_has_just_written(worker):
    writer, script = worker(), worker(DUNLIN_WORKERS="0")
    assert not [one for n, name in enumerate(list(READS) * 10, 1) for one in stale_reads(name, n, writer, [script])]


def test_a_read_does_not_need_the_writer_to_run(worker):
    writer, stale = worker(), []
    readers = [worker(), worker(DUNLIN_WORKERS="0")]
    for n, name in enumerate(list(READS) * 3, 1):
        stale += stale_reads(name, n, writer, readers, signal.SIGSTOP)
        writer.resume()
    assert not stale


def test_a_read_sees_the_last_write_of_a_killed_worker(worker):
    reader = worker()
    assert not [one for n, name in enumerate(READS, 1) for one in stale_reads(name, n, worker(), [reader], signal.SIGKILL)]


@pytest.mark.parametrize("then", [None, signal.SIGSTOP], ids=["runs", "is stopped"])
def test_a_reader_that_has_missed_more_than_a_ring_gets_no_old_object(worker, then):
    writer, reader = worker(), worker()
    reader.run("pass", signal.SIGSTOP)
    writer.run("page.visits += 1; fill_the_ring(); page.visits += 1", then)
    reader.resume()
    assert reader.read("get('home')") in ("2", "timed out")
    writer.resume()
    eventually(lambda: reader.read("get('home')") == "2")
    assert reader.read("len(node.get(Page, 'large 39').text)") == "300000"
    assert not [one for n, name in enumerate(READS, 3) for one in stale_reads(name, n, writer, [reader])]


@pytest.mark.parametrize("then", [None, signal.SIGSTOP, signal.SIGKILL], ids=["runs", "is stopped", "is killed"])
def test_a_worker_that_starts_later_sees_the_write_at_its_first_read(worker, then):
    first, writer = worker(), worker()
    first.run("pass", signal.SIGKILL)  # the next worker gets its file, which lacks the write
    writer.run("page.visits += 1; named.visits += 2", then)
    assert worker().read("page.visits, named.visits") == "(1, 2)"


def test_a_worker_sees_a_space_that_the_writer_has_closed(worker):
    writer, reader = worker(), worker()
    write = "space = node.space('match'); space.open(Page, 'home').visits += 1; space.close()"
    read = "space = node.space('match'); answer = space.get(Page, 'home').visits; space.close()"
    for count in "123":
        writer.run(write)
        assert reader.run(read) == count


def test_workers_see_each_other_after_the_signal_file_was_deleted(worker):
    old = worker()
    os.unlink("state/rings")
    new = worker()

    def maps_deleted_file():
        old.run("page.text = os.urandom(4).hex(); node.receipt().saved()")
        return "rings (deleted)" in old.read("repr(open('/proc/self/maps').read())")

    eventually(lambda: not maps_deleted_file())
    for n, (writer, reader) in enumerate([(old, new), (new, old)], 1):
        assert not stale_reads("a field of a held object", n, writer, [reader], signal.SIGSTOP)
        writer.resume()
