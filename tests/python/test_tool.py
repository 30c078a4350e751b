"""The tool takes a Python folder, the files of stopped nodes, and pipes (docs/operating/tool.md)."""

import contextlib
import gzip
import json
import os
import pty
import shutil
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, ask, eventually, free_port

RELEASED = TOP / "tests/released/0.3"
WORKER = """
import json, sys, dunlin

class Page(dunlin.Object):
    visits: dunlin.Counter
    body: str

options = json.loads(sys.argv[1])
is_sharded = options.pop("sharded", False)
node = dunlin.Node(**options)
if is_sharded:
    @node.sharded("wide", shards=8, copies=1).function
    def visit(here: dunlin.Space, key: str) -> None:
        here.open(Page, key).visits += 1
        here.receipt().saved()

with node:
    print(node.id, node.address, flush=True)
    for line in sys.stdin:
        exec(line)
        print(flush=True)
"""


def run(*words, status=0, given=None, **settings):
    command = [PROGRAMS / "dunlin", *words]
    done = subprocess.run(command, input=given, capture_output=True, env=os.environ | settings, timeout=120, check=False)
    assert done.returncode == status, done.stderr
    return done


def answer(*words, **more):
    return json.loads(run(*words, **more).stdout)


def refusal(*words, status=1, **more):
    done = run(*words, status=status, **more)
    assert not done.stdout
    return done.stderr.decode()


def visits(source, *words, **more):
    rows = map(json.loads, run("export", source, "-", *words, **more).stdout.splitlines())
    return {(row.get("space", "main"), row["key"]): row["value"]["visits"] for row in rows}


def content(folder):
    return {file.name: (file.read_bytes(), file.stat().st_mtime_ns) for file in Path(folder).iterdir() if not file.is_socket()}


class Worker:
    def __init__(self, **options):
        command = [sys.executable, "-c", WORKER, json.dumps({"data": "state"} | options)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.id, self.address = self.process.stdout.readline().split()

    def do(self, code):
        print(code, file=self.process.stdin, flush=True)
        assert self.process.stdout.readline() == "\n"

    def visit(self, key, space="main"):
        self.do(f"here = node.space({space!r}); here.open(Page, {key!r}).visits += 1; here.receipt().saved()")

    def kill(self):
        self.process.kill()
        self.stop()

    def stop(self):
        if not self.process.stdin.closed:
            self.process.communicate(timeout=60)


@pytest.fixture
def worker():
    started = []
    yield lambda **options: started.append(Worker(**options)) or started[-1]
    for one in started:
        one.kill()


@pytest.fixture(autouse=True)
def _leaves_no_copies(monkeypatch, tmp_path_factory):
    folder = tmp_path_factory.mktemp("copies")
    monkeypatch.setenv("TMPDIR", str(folder))
    yield
    assert not list(folder.iterdir())


def kill_all(*workers):
    for one in workers:
        one.process.kill()
    for one in workers:
        one.stop()


def move_slot(source, number, target, new_number):
    Path(target).mkdir(exist_ok=True)
    for file in Path(source).glob(f"{number}.db*"):
        file.replace(Path(target, f"{new_number}.{file.name.partition('.')[2]}"))


def test_a_folder_stands_for_address_and_key(worker):
    first, second = worker(), worker()
    second.visit("home")
    eventually(lambda: run("ls", "state").stdout == b'"Page"\n')
    assert answer("get", "state", "Page", "home")["visits"] == 1
    assert answer("count", "Page", DUNLIN_ADDRESS="state") == 1
    assert answer("backup", "state/", "backup")["objects"] == 1
    assert b"asking state/0.slot" in run("status", "state").stderr
    assert answer("status", "state/1.slot")["node"] == second.id
    for command in ("leave", "drain", "release", "repair"):
        assert f"state/1.slot ({second.address})" in refusal(command, "state", status=2)
    assert "applies to a single node" in refusal("repair", "state/0.slot", "state", status=2)
    assert answer("release", "state/1.slot")["released"] == 0

    run("key", "new", "other.key")
    assert answer("count", "state", "Page", DUNLIN_KEY_FILE="other.key") == 1
    assert "another cluster key than --key-file 'other.key'" in refusal("ls", "state", "--key-file", "other.key")
    assert "needs its cluster key" in refusal("ls", first.address)
    assert "no such type as 'page'. Its types are Page" in refusal("get", "state", "page", "home")
    assert "no such type as 'page'. Its types are Page" in refusal("count", "state", "page")
    for command in (["backup", "state/0.db", "no"], ["export", "state/0.db", "no"], ["verify", "state/0.db"]):
        assert "a running node uses 'state/0.db'" in refusal(*command)

    Path("Page").mkdir()  # a type stays a type
    named = {"DUNLIN_ADDRESS": first.address, "DUNLIN_KEY_FILE": "state/cluster.key"}
    assert run("ls", "Page", **named).stdout == b'"home"\n'
    assert run("ls", "state/", "Page", DUNLIN_ADDRESS=f"127.0.0.1:{free_port()}").stdout == b'"home"\n'

    first.kill()
    assert answer("status", "state")["node"] == second.id
    second.kill()
    assert "no worker of 'state' runs" in refusal("status", "state")


def test_a_running_folder_gives_the_spaces_of_all_workers(worker):
    first, second = worker(), worker()
    first.visit("page", space="a")
    second.visit("page", space="b")
    for source in ("state/0.slot", "state"):  # the second worker is found as a member, or by its slot
        eventually(lambda source=source: answer("backup", source, "backup")["objects"] == 2)
        assert answer("backup", source, "backup")["warnings"] == []
    assert visits("backup") == visits("state") == {("a", "page"): 1, ("b", "page"): 1}
    assert visits("state", "--space=b") == {("b", "page"): 1}


def test_an_old_key_in_the_folder_does_no_harm(worker):
    worker().stop()
    without_key = worker(listen="127.0.0.1:0")
    assert answer("status", "state")["node"] == without_key.id
    without_key.stop()
    run("key", "new", "own.key")
    with_key = worker(key_file="own.key")
    assert "another cluster key" in refusal("status", "state")
    assert answer("status", "state", DUNLIN_KEY_FILE="own.key")["node"] == with_key.id


def test_another_node_at_the_address_of_a_worker_is_not_asked(worker):
    own, other = worker(listen="127.0.0.1:0"), worker(data="other", listen="127.0.0.1:0")
    slot = Path("state/0.slot")
    slot.write_text(slot.read_text().replace(own.address, other.address))
    assert "a node other than the worker" in refusal("status", "state")


def test_wrong_arguments_say_what_to_do():
    Path("empty").mkdir()
    Path("letter").write_text("hello")
    assert "is a folder without data files" in refusal("status", "empty")
    assert "there is no folder 'stat/'" in refusal("status", "stat/")
    assert "needs a running node" in refusal("status", "letter")
    assert "is no data file" in refusal("backup", "letter", "backup")
    assert "ADDRESS is host:port" in refusal("get", "Page", "home", status=2)
    assert "Try `dunlin help get`" in refusal("get", "Page", "home", status=2)
    assert "whether the node runs" in refusal("status", f"127.0.0.1:{free_port()}")
    assert sorted(os.listdir()) == ["empty", "letter"]


@pytest.mark.skipif(os.geteuid() == 0, reason="root can read everything")
def test_the_folder_of_another_user_is_named():
    shutil.copytree(RELEASED / "folder-1", "state")
    Path("state/0.slot").chmod(0)
    assert "as the user who owns it" in refusal("status", "state")


def test_slips_with_shards_and_backups_are_named(worker):
    worker(sharded=True).do("visit('a')")
    assert "add --space wide" in refusal("get", "state/", "Page", "a")
    assert "another folder" in refusal("backup", "state/", "state/5.db")
    assert not Path("state/5.db").exists()
    run("backup", "state/", "state/good.backup")
    assert "name the backup first" in refusal("restore", "new/", "state/good.backup", "--new-cluster")
    Path("packed").write_bytes(gzip.compress(Path("state/good.backup").read_bytes()))
    assert "unpack it" in refusal("restore", "packed", "new/", "--new-cluster")


def test_the_files_of_killed_workers_are_merged(worker):
    both = [worker(), worker()]
    both[0].visit("home")
    for slot in ("state/1.slot", "state/0.slot"):
        assert visits(slot) == {("main", "home"): 1}  # for an export, it catches up and saves, also the list of members
    kill_all(*both)
    for number in (0, 1):
        move_slot("state", number, f"apart{number}", 0)
    apart = [worker(data=f"apart{number}", sync_deadline=0) for number in (0, 1)]
    for number, one in enumerate(apart):
        one.visit("home")
        one.visit(f"only {number}")
        one.visit("page", space=f"space {number}")
        one.kill()
        move_slot(f"apart{number}", 0, "state", number)
    assert Path("state/1.db-wal").stat().st_size
    before = content("state")

    expected = {("main", "home"): 3, ("main", "only 0"): 1, ("main", "only 1"): 1}
    expected |= {("space 0", "page"): 1, ("space 1", "page"): 1}
    assert visits("state") == expected
    assert answer("verify", "state")["objects"] == 5
    assert set(answer("schema", "state")) >= {"main", "space 0", "space 1"}
    assert answer("backup", "state", "backup")["warnings"] == []
    assert both[1].id[:8] in answer("backup", "state/0.db", "of one")["warnings"][0]
    assert visits("of one") == {("main", "home"): 2, ("main", "only 0"): 1, ("space 0", "page"): 1}
    assert content("state") == before

    run("restore", "backup", "new/", "--new-cluster")
    worker(data="new")
    assert visits("new") == expected
    run("restore", "backup", "member/", "--member")
    old = worker()
    worker(data="member", join=old.address, key_file="state/cluster.key")
    eventually(lambda: visits("member", DUNLIN_KEY_FILE="state/cluster.key") == expected)


def test_a_backup_of_files_has_all_shards_or_fails(worker):
    both = [worker(sharded=True), worker(sharded=True)]

    def has_share(number):
        wide = answer("status", f"state/{number}.slot", "--quick").get("sharded", {}).get("wide")
        return wide and 0 < wide["here"] < 8 and not wide["moving"]

    eventually(lambda: has_share(0) and has_share(1))
    both[0].do("[visit(str(key)) for key in range(40)]")
    for one in both:
        one.visit("home")
    assert visits("state", "--space=main") == {("main", "home"): 2}
    kill_all(*both)
    expected = {("wide", str(key)): 1 for key in range(40)} | {("main", "home"): 2}

    assert "of the 8 shards of 'wide'" in refusal("backup", "state/0.db", "backup")
    assert "of the 8 shards of 'wide'" in refusal("backup", "state/0.db", "-")
    assert "add --space main" in refusal("export", "state/0.db", "-")
    assert visits("state/0.db", "--space=main") == {("main", "home"): 2}
    assert "of the 8 shards of 'wide'" in answer("verify", "state/0.db")["warnings"][0]
    assert os.listdir() == ["state"]

    Path("gathered").mkdir()
    for file in Path("state").glob("*.db*"):
        shutil.copy(file, f"gathered/node{file.name}")
    assert visits("gathered") == expected
    assert answer("backup", "state", "backup")["warnings"] == []
    run("restore", "backup", "new/", "--new-cluster")
    assert visits("new") == expected  # before its first start
    restored = worker(data="new", sharded=True)
    restored.do("visit('7')")
    assert visits("new") == expected | {("wide", "7"): 2}

    Path("state/1.db.identity").unlink()
    assert ".identity" in refusal("backup", "state", "backup")
    assert b".identity" in run("verify", "state").stdout
    assert visits("backup") == expected


def test_a_node_without_links_has_all_its_shards(start):
    Path("types.json").write_text('{"Page": {"visits": "counter"}}')
    words = ["serve", "--anonymous", "--types=types.json", "--sharded=wide:8", "--http=127.0.0.1:0"]
    server = start(PROGRAMS / "dunlin", *words, DUNLIN_DATA="a.db")
    url = server.stdout.readline().strip().removesuffix("/inspector")
    ask("PATCH", f"{url}/v1/wide/Page/home", {"op": "add", "path": "visits", "value": 1})
    server.terminate()
    server.wait()
    Path("a.db.identity").unlink()
    assert answer("backup", "a.db", "backup")["warnings"] == []
    run("restore", "backup", "new.db", "--new-cluster")
    assert visits("new.db") == {("wide", "home"): 1}


def test_files_of_release_0_3_are_read():
    shutil.copytree(RELEASED / "folder-2", "state")
    assert "no worker of 'state' runs" in refusal("status", "state")
    assert answer("backup", "state", "backup")["objects"] == answer("verify", "state/0.db")["objects"] > 0

    shutil.copytree(RELEASED / "cluster", "cluster")
    assert "shards of 'meters'" in refusal("backup", "cluster/c.db", "backup")
    for number, name in enumerate("abc"):
        move_slot("cluster", name, "cluster", number)
    assert answer("backup", "cluster", "backup")["types"] == answer("verify", RELEASED / "backup")["types"]

    move_slot("cluster", 0, "state", 2)
    assert "different clusters" in refusal("backup", "state", "backup")


def test_a_backup_of_older_files_warns_that_it_serves_no_rollback():
    shutil.copytree(RELEASED / "folder-1", "old")
    for source in ("old", "old/0.db"):
        [warning] = answer("backup", source, "backup")["warnings"]
        assert f"'{source}' has data of an earlier release, which cannot restore this backup" in warning
    assert b"earlier release" not in run("export", "old", "-").stderr

    run("restore", "backup", "new/", "--new-cluster")
    assert answer("backup", "new", "again")["warnings"] == []


def test_a_damaged_file_gives_no_backup(worker):
    one = worker()
    one.do("node.open(Page, 'home').body = 'a text to find'")
    one.stop()
    file = Path("state/0.db")
    sound = file.read_bytes()
    for damaged in (sound.replace(b"to find", b"to hide"), sound[: len(sound) // 2], b"x" + sound[1:]):
        file.write_bytes(damaged)
        assert "is damaged" in refusal("verify", file)
        assert "is damaged" in refusal("backup", "state", "-")
        assert file.read_bytes() == damaged


def test_damaged_places_do_not_keep_a_stopped_file_from_being_read(worker):
    one = worker()
    one.do("for n in range(5000): node.open(Page, f'p{n}').visits += 1")
    one.stop()
    with contextlib.closing(sqlite3.connect("state/0.db")) as file, file:
        assert file.execute("UPDATE place SET bytes = x'00' WHERE id = (SELECT max(id) FROM place)").rowcount == 1
    assert len(visits("state")) == 5000


def test_a_node_that_never_met_its_cluster_gives_no_backup(worker):
    lost = worker(join=f"127.0.0.1:{free_port()}", sync_deadline=0)
    lost.visit("home")
    lost.kill()
    assert "never caught up" in refusal("backup", "state", "backup")
    assert b"never caught up" in run("export", "state", "-").stderr


def test_a_backup_goes_through_pipes(worker):
    worker().visit("home")
    made = run("backup", "state", "-")
    assert b"1 objects" in made.stderr
    assert answer("verify", "-", given=made.stdout)["objects"] == 1
    assert visits("-", given=made.stdout) == {("main", "home"): 1}
    assert "standard input is not complete" in refusal("restore", "-", "cut.db", "--member", given=made.stdout[:-1])
    run("restore", "-", "new/", "--new-cluster", given=made.stdout)
    assert visits("new") == {("main", "home"): 1}
    assert sorted(os.listdir()) == ["new", "state"]

    def backup_into(output):
        command = [PROGRAMS / "dunlin", "backup", "state", "-"]
        done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, timeout=120, check=False)
        os.close(output)
        return done.returncode, done.stderr

    reader, writer = os.pipe()
    os.close(reader)
    status, said = backup_into(writer)
    assert (status, "did not take the whole backup" in said) == (1, True)
    screen, terminal = pty.openpty()
    status, said = backup_into(terminal)
    os.close(screen)
    assert (status, "is a terminal" in said) == (2, True)
