"""Workers of an earlier release and of today share one folder, as during a reload of a server.

The old workers are those of the last release. With DUNLIN_OLD_RELEASES=1, they are those of each release before it.
"""

import contextlib
import os
import re
import shutil
import sqlite3
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, eventually

SETTINGS = dict(os.environ)  # before a fixture removes DUNLIN_CACHE
ROWS = re.findall(r"\| (\d+) \| `(\w+)` \| `([^`]+)` \|", (TOP / "CONTRIBUTING.md").read_text())
RELEASES = [row for row in ROWS if (TOP / "tests/released" / row[2] / "folder-3").exists()]
RELEASES = RELEASES[:-1] if SETTINGS.get("DUNLIN_OLD_RELEASES") else RELEASES[-1:]


class Worker:
    def __init__(self, program, package, folder, variables):
        settings = os.environ | variables | ({"PYTHONPATH": str(package)} if package else {})
        command = [sys.executable, "-B", program, "serve", folder]
        self.process = subprocess.Popen(command, env=settings, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert self.process.stdout.readline() == "started\n"
        assert ("/released/" in self.ask("dunlin._native.__file__")) == bool(package)

    def ask(self, expression):
        print(expression, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def stop(self):
        self.process.communicate(timeout=120)
        assert self.process.returncode == 0


def since(release):
    """For a test that runs the folder.py of this release. Later releases run that program too."""
    first = [row[2] for row in ROWS].index(release)
    rows = [row for row in RELEASES if row in ROWS[first:]]
    if not rows:
        return lambda _: None  # pytest would count a test without parameters as skipped
    return pytest.mark.parametrize("start_worker", rows, ids=lambda row: row[2], indirect=True)


@pytest.fixture
def start_worker(request):
    number, commit, release = request.param
    source, built = TOP / "tests/released" / release, PROGRAMS / "released" / f"format-{number}-{commit}"
    status = subprocess.call(["bash", source.parent / "build.sh", commit, source / "node.cpp", built], env=SETTINGS)
    if status == 77:
        pytest.skip(f"no commit {commit}. Run: git fetch --unshallow")
    assert status == 0
    started = []

    def start(program_of, *, is_old, folder="state", **variables):
        program = source.parent / program_of / "folder.py"
        started.append(Worker(program, built / "python" if is_old else None, folder, variables))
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


@since("0.4")
def test_three_workers_are_upgraded_one_by_one(start_worker):
    workers = [start_worker("0.4", is_old=True) for _ in range(3)]
    assert workers[0].ask("write()") == "None"
    for number in range(3):
        workers[number].stop()
        workers[number] = start_worker("0.4", is_old=False)
        work_together(workers, f"round{number}")
    assert workers[0].ask("change()") == "None"


def transact_together(workers, name):
    """Each pays from one new guest, and meets the constraints. Afterwards, the folder has the same objects as before."""
    guest = f"node.get(Guest, '{name}')"
    assert workers[0].ask(f"node.create(Guest, '{name}', email='{name}', credit=9).credit") == "9"
    assert workers[1].ask(f"node.create(Cabin, id=9, title='{name}').id") == "9"
    assert workers[2].ask(f"node.create(Booking, cabin=9, night=1, guest='{name}').night") == "1"
    for count, worker in enumerate(workers, 1):
        pay = f"node.transact(lambda: {guest}.pay('{name}', 1), id='{name} {count}', timeout=60)"
        assert [one.ask(pay) for one in (worker, *workers)] == [str(9 - count)] * 4
        assert worker.ask(f"node.create(Guest, email='{name.upper()}')") == "Taken"
        assert worker.ask("node.create(Booking, cabin=9, night=1, guest='ada')") == "Taken"
        assert worker.ask("node.erase(node.get(Cabin, 9))") == "Protected"
    all_show(workers, f"search('{name}')", [9, name])
    for worker, erased in zip(workers, (guest, "node.get(Cabin, 9)", f"node.get(Till, '{name}')"), strict=True):
        assert worker.ask(f"node.transact(lambda: node.erase({erased}), timeout=60)") == "None"
    all_show(workers, f"search('{name}')", [])
    for worker in workers:
        assert worker.ask("check()") == "None"


@since("0.5")
def test_workers_with_transactions_are_upgraded_and_rolled_back(start_worker):
    workers = [start_worker("0.5", is_old=True) for _ in range(3)]
    assert workers[0].ask("write()") == "None"
    for number in range(6):
        workers[number % 3].stop()
        workers[number % 3] = start_worker("0.5", is_old=number >= 3)
        transact_together(workers, f"round{number}")
    assert workers[0].ask("change()") == "None"


BASKETS = """
import time
class Basket(dunlin.Object, erase_wins=True):
    points: dunlin.Counter
    items: dunlin.Set[str]
    steps: dunlin.List[str]
def shop(item, start):
    for number in range(20):
        time.sleep(max(start + number * 0.02 - time.time(), 0))
        node.get_or_create(Basket, str(number), defaults={"points": 10, "steps": ["begun"]})[0].items.add(item)
def baskets():
    return [(int(one.points), sorted(one.items), list(one.steps)) for one in node.all(Basket).objects()]
"""


@since("0.5")
def test_an_old_worker_agrees_on_objects_that_new_ones_create_at_once(start_worker):
    workers = old, *new = [start_worker("0.5", is_old=is_old) for is_old in (True, False, False)]
    for worker in workers:
        assert worker.ask(f"exec({BASKETS!r}, globals())") == "None"
    for is_first in True, False:  # after an erase, an old member keeps the new ones from sharing a life
        start = time.time() + 0.2
        with ThreadPoolExecutor() as pool:
            assert list(pool.map(Worker.ask, new, [f"shop({item!r}, {start})" for item in "ab"])) == ["None"] * 2
        if is_first:
            all_show(workers, "baskets()", [(10, ["a", "b"], ["begun"])] * 20)
        eventually(lambda: len({worker.ask("baskets()") for worker in workers}) == 1)
        subprocess.run([PROGRAMS / "dunlin", "verify", "state"], check=True)
        assert old.ask("node.all(Basket).erase()") == "20"
        all_show(workers, "baskets()", [])


@since("0.5")
def test_an_index_of_words_is_built_anew_after_an_upgrade_and_a_rollback(start_worker):
    for number, is_old in enumerate((True, False, True, False), 1):
        worker = start_worker("0.5", is_old=is_old)
        assert worker.ask(f"node.create(Cabin, id={number}, title='sea \\u2764\\ufe0fview').id") == str(number)
        all_keys = list(range(1, number + 1))
        assert (worker.ask("search('sea')"), worker.ask("search('view')")) == (str(all_keys), str([] if is_old else all_keys))
        worker.stop()
    with contextlib.closing(sqlite3.connect(next(Path("state").glob("*.db")))) as file:
        words = [row[0] for row in file.execute("SELECT definition FROM index_def WHERE space > 0") if b"words(title)" in row[0]]
    assert [b"WB4" in one for one in words] == [True]


PLAYERS = """
@node.declare
class Player(dunlin.Object):
    score: dunlin.Indexed[int]
def add(first, end):
    return node.create_many(Player, ({"key": f"p{k}", "score": k} for k in range(first, end)))
def best():
    return [row.key for row in node.all(Player).order_by("-score").limit(1).rows()], node.all(Player).where(score__gte=0).count()
"""


def tables_and_format(folder):
    with contextlib.closing(sqlite3.connect(next(Path(folder).glob("*.db")))) as file:
        return [row[0] for row in file.execute("SELECT name FROM sqlite_master")], file.execute("PRAGMA user_version").fetchone()[0]


@since("0.5")
def test_a_large_file_can_be_rolled_back_until_it_has_appended_rows(start_worker):
    for number, is_old in enumerate((True, False, True, False), 1):
        worker = start_worker("0.5", is_old=is_old)
        worker.ask(f"exec({PLAYERS!r}, globals())")
        assert worker.ask(f"add({5000 * (number - 1)}, {5000 * number})") == "5000"
        assert worker.ask("best()") == repr(([f"p{5000 * number - 1}"], 5000 * number))
        worker.stop()
        tables, file_format = tables_and_format("state")
        assert ("index_object_doubtful" in tables, "place" in tables, file_format <= 3) == (is_old, False, True)
    new = start_worker("0.5", is_old=False, folder="new")
    new.ask(f"exec({PLAYERS!r}, globals())")
    assert new.ask("add(0, 5000)") == "5000"
    new.stop()
    assert tables_and_format("new")[1] == 5
    before = next(Path("new").glob("*.db")).read_bytes()
    with pytest.raises(AssertionError):
        start_worker("0.5", is_old=True, folder="new")
    assert next(Path("new").glob("*.db")).read_bytes() == before


@since("0.5")
def test_older_holders_answer_queries_with_integer_keys(start_worker):
    workers = [start_worker("0.5", is_old=is_old) for is_old in (True, True, False)]
    fields = "{'__annotations__': {'id': dunlin.Key[int], 'cabin': dunlin.Ref[Cabin], 'size': dunlin.Indexed[int]}}"
    for worker in workers:
        worker.ask(f"globals().update(Bed=node.declare(type(Cabin)('Bed', (dunlin.Object,), {fields}, sharded=tills)))")
    assert workers[0].ask("node.create_many(Bed, [{'id': n, 'cabin': n} for n in range(20)])") == "20"
    all_show(workers[2:], "[one.id for one in node.all(Bed).where(size=0).page()]", list(range(20)))
    all_show(workers, "[one.id for one in node.all(Bed).order_by('cabin').page()]", sorted(range(20), key=str))
    all_show(workers, "[one.id for one in node.all(Bed).where(cabin__gt=7).page()], int(node.all(Bed).max('cabin'))", ([8, 9], 9))


@since("0.5")
def test_disposable_machines_are_replaced_and_rolled_back(start_worker):
    machines = []

    def add(folder, *, is_old):
        join = ",".join(one.ask("node.address").strip("'") for one in machines)
        variables = {"DUNLIN_DISPOSABLE": "1", "DUNLIN_LISTEN": "127.0.0.1:0", "DUNLIN_JOIN": join}
        machines.append(start_worker("0.5", is_old=is_old, folder=folder, **variables))
        all_show(machines, "node.is_ready", True)

    for number in range(3):
        add(f"machine{number}", is_old=True)
    assert machines[0].ask("write()") == "None"
    assert machines[0].ask("node.space('tenant').create(Memo, 'one', text='kept').text") == "'kept'"
    for number in range(6):
        add(f"machine{number + 3}", is_old=number >= 3)
        machines.pop(0).stop()
        shutil.rmtree(f"machine{number}")
        transact_together(machines, f"round{number}")
    all_show(machines, "node.space('tenant').get(Memo, 'one').text", "kept")
    assert machines[0].ask("change()") == "None"
