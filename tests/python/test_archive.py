"""The archive with real processes, a folder and an S3 server (docs/operating/archive.md)."""

import datetime
import http.server
import json
import os
import re
import shutil
import subprocess
import threading
import time
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, TOP, eventually, free_port, listens
from test_live import settle
from test_tool import Worker, answer, kill_all, refusal, run, visits

KEY_ID, SECRET = "AKIDOFTHETEST", "secret-of-the-test"


class Page(dunlin.Object):
    visits: dunlin.Counter
    body: str


@pytest.fixture(autouse=True)
def _key(_alone, monkeypatch, tmp_path):
    for name in [name for name in os.environ if name.startswith("AWS_") or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"http://127.0.0.1:{free_port()}")
    run("key", "new", "archive.key")
    monkeypatch.setenv("DUNLIN_ARCHIVE_KEY_FILE", str(tmp_path / "archive.key"))


@pytest.fixture
def archive(monkeypatch, tmp_path):
    monkeypatch.setenv("DUNLIN_ARCHIVE", f"file://{tmp_path}/archive")
    Path("archive").mkdir()
    return os.environ["DUNLIN_ARCHIVE"]


@pytest.fixture
def worker():
    started = []
    yield lambda **options: started.append(Worker(**options)) or started[-1]
    kill_all(*started)


def now():
    """A time that is later than all changes so far, and earlier than the next."""
    time.sleep(0.01)
    moment = datetime.datetime.now(datetime.UTC).isoformat()
    time.sleep(0.01)
    return moment


def said(*words):
    done = subprocess.run([PROGRAMS / "dunlin", *words], input="", capture_output=True, text=True, timeout=120, check=False)
    return done.stdout + done.stderr


def newest_base():
    return max(Path("archive/manifests").glob("[0-9]*[0-9]"))


def write(node, key, body=None, count=1):
    page = node.open(Page, key)
    page.visits += count
    if body:
        page.body = body
    node.receipt().archived(60)


def test_workers_come_back_after_the_loss_of_their_folder(archive, worker):
    first, second = worker(sharded=True), worker(sharded=True)
    first.visit("home")
    second.visit("home", "tenant")
    second.do("for n in range(20): visit(f'p{n}')")
    for one in first, second:
        one.do("node.receipt().archived(60); node.space('tenant').receipt().archived(60)")
    eventually(lambda: len(visits(archive)) == 22)
    before = visits(archive)
    kill_all(first, second)
    shutil.rmtree("state")
    first, second = worker(sharded=True), worker(sharded=True)
    second.do("visit('p3')")
    assert visits("state") == before | {("wide", "p3"): 2}
    second.stop()
    first.stop()
    assert visits(archive) == before | {("wide", "p3"): 2}


def test_a_time_is_restored_and_objects_are_reverted(archive):
    with dunlin.Node(data="state") as node:
        write(node, "a", "right", 5)
        write(node, "b", "kept")
        write(node, "c", "other")
        good = now()
        dunlin.erase(node.open(Page, "b"))
        write(node, "a", "wrong", 100)
        write(node, "c", "later")
        write(node, "new")

        run("restore", archive, "then/", "--at", good)
        assert visits("then") == {("main", "a"): 5, ("main", "b"): 1, ("main", "c"): 1}
        assert answer("verify", archive)["objects"] == 3
        assert "earliest time" in refusal("verify", archive, "--at", "2020-01-01T00:00Z")
        assert "with its zone" in refusal("verify", archive, "--at", "2027-01-05 14:30", status=2)

        revert = ["revert", "state", archive, "Page", "--at", good]
        preview = run(*revert, status=3, given=b"").stderr.decode()
        assert "create 1 objects, replace 2, and erase 0" in preview
        assert b"wrong" in run(*revert, "a", status=3, given=b"").stderr
        assert node.get(Page, "a").body == "wrong"
        run(*revert, "a", "b", "--yes")
        found = {dunlin.key(page): (page.body, page.visits) for page in node.all(Page).objects()}
        assert found == {"a": ("right", 5), "b": ("kept", 1), "c": ("later", 2), "new": ("", 1)}
        run(*revert, "--prune", "--yes")
        assert visits("state") == visits("then")


class Author(dunlin.Object):
    email: dunlin.Unique[str]


class Comment(dunlin.Object):
    author: dunlin.Ref[Author] = dunlin.field(cascade=True)


class Session(dunlin.Object):
    value: str
    ends: dunlin.Expiry


def test_a_revert_minds_unique_values_references_and_deadlines(archive):
    def revert(*words, status=0):
        return run("revert", "state", archive, *words, "--at", good, "--yes", status=status).stderr.decode()

    with dunlin.Node(data="state") as node:
        ada, bob, eve = (node.create(Author, name, email=name) for name in ("ada", "bob", "eve"))
        node.create(Comment, "first", author=eve)
        session = node.open(Session, "s")
        for seconds in 2, 8, 32:  # a slow machine can take so long that the session expires before it is extended
            began = time.monotonic()
            session.ends.after(seconds)
            session.value = "old"
            node.receipt().archived(60)
            good = now()
            session.ends.after(1000)
            if time.monotonic() < began + seconds:
                break
        for author, email in (ada, "free"), (bob, "ada"), (ada, "bob"):
            node.update(author, email=email)
        node.erase(eve)
        node.create(Author, "new", email="new")
        write(node, "wrongly imported")
        eventually(lambda: not node.all(Comment).count())

        assert "'bob' now has the unique email that 'ada' had" in revert("Author", "ada", status=1)
        revert("Author", "ada", "bob")
        assert (ada.email, bob.email) == ("ada", "bob")
        assert "refers to Author 'eve'" in revert("Comment", status=3)
        assert "Comment.author" in revert("Author", "--prune")
        assert sorted(node.all(Author).keys()) == ["ada", "bob", "eve"]
        revert("Page", "--prune")
        assert not node.all(Page).count()
        eventually(lambda: "deadlines have passed" in said("revert", "state", archive, "Session", "--at", good))
        revert("Session", "--prune")
        assert dunlin.exists(session)


def test_a_revert_shows_no_secret_and_restores_a_set_of_references(archive):
    class Locker(dunlin.Object):
        code: str = dunlin.field(secret=True)

    class Crew(dunlin.Object):
        title: str
        token: str = dunlin.field(secret=True)
        lockers: dunlin.Map[str, Locker]
        members: dunlin.Set[dunlin.Ref[Author]] = dunlin.field(set_none=True)

    def values(word, members):
        return {"title": word, "token": f"PRIVATE {word}", "lockers": {"a": {"code": f"PRIVATE {word}"}}, "members": members}

    with dunlin.Node(data="state") as node:
        node.create(Author, "ada", email="ada")
        crew = node.create(Crew, "c", **values("right", {"ada"}))
        node.receipt().archived(60)
        revert = ["revert", "state", archive, "Crew", "c", "--at", now()]
        node.update(crew, **values("wrong", set()))
        node.receipt().archived(60)
        preview = said(*revert)
        assert "right" in preview and "wrong" in preview and "(secret)" in preview
        assert "PRIVATE" not in preview + run(*revert, "--yes").stderr.decode()
        assert dunlin.plain(crew, secrets=True) == values("right", {"ada"})


def test_a_revert_refuses_a_time_that_the_archive_may_lack(archive, monkeypatch):
    with dunlin.Node(data="state") as node:
        write(node, "a", "stale")
    next_second = int(time.time()) + 1  # the tool rounds the last change up
    monkeypatch.delenv("DUNLIN_ARCHIVE")
    with dunlin.Node(data="state") as node:
        node.open(Page, "a").body = node.open(Page, "b").body = "good"
        eventually(lambda: time.time() > next_second)
        revert = ["revert", "state", archive, "Page", "--prune", "--yes", "--at"]
        text = run(*revert, now(), status=1).stderr.decode()
        assert [node.get(Page, key).body for key in "ab"] == ["good", "good"]
        run(*revert, text.rpartition("pass --at ")[2].strip())
        assert [page.body for page in node.all(Page).objects()] == ["stale"]


def test_a_transaction_in_a_space_that_was_made_again_is_in_every_copy(archive):
    class Purse(dunlin.Object, transactional=True):
        balance: int

    with dunlin.Node(data="state") as node:
        node.space("tenant").create(Purse, "old", balance=1)
        node.space("tenant").receipt().archived(60)
        node.space("tenant").drop(copies_left=0)
        node.space("tenant").create(Purse, "new", balance=2)
        node.space("tenant").receipt().archived(60)
        run("backup", "state", "backup")
    for source in "state", "backup", archive:
        exported = run("export", source, "-").stdout
        assert b'"new"' in exported and b'"balance":2' in exported and b'"old"' not in exported


def test_a_revert_refuses_an_archive_that_the_node_has_left(archive, monkeypatch):
    with dunlin.Node(data="state") as node:
        write(node, "a", "stale")
    next_second = int(time.time()) + 1
    Path("later").mkdir()
    monkeypatch.setenv("DUNLIN_ARCHIVE", later := f"file://{Path.cwd()}/later")
    with dunlin.Node(data="state") as node:
        write(node, "a", "good")
        eventually(lambda: time.time() > next_second)
        options = ["Page", "--yes", "--at", now()]
        write(node, "a", "wrong")
        assert b"does not write to that archive" in run("revert", "state", archive, *options, status=1).stderr
        assert node.get(Page, "a").body == "wrong"
        run("revert", "state", later, *options)
        assert node.get(Page, "a").body == "good"


@pytest.mark.parametrize("event", ["kill", "outage"])
def test_a_drop_reaches_the_archive_after_a_restart(archive, worker, event):
    first = worker()
    for key in "old", "home":
        first.visit(key, "tenant")
    first.do("here.receipt().archived(60); node.open(Page, 'a').visits += 1; node.receipt().archived(60)")
    if event == "kill":
        first.process.communicate("here.drop(copies_left=0); import os; os.kill(os.getpid(), 9)\n", timeout=60)
        assert first.process.returncode == -9
    else:
        Path("archive").rename("away")
        first.do("here.drop(copies_left=0)")
        first.stop()
        Path("away").rename("archive")
    with dunlin.Node(data="state") as node:
        write(node.space("tenant"), "home", count=5)
    assert visits(archive) == {("main", "a"): 1, ("tenant", "home"): 5}


@pytest.mark.parametrize("has_another", [False, True])
def test_a_drop_by_a_script_without_the_archive_reaches_it(archive, monkeypatch, has_another):
    with dunlin.Node(data="state") as node:
        write(node, "a")
        write(node.space("gone"), "old")
        write(node.space("tenant"), "home", count=100)
        write(node, "a")
    Path("archive2").mkdir()
    with monkeypatch.context() as script:
        script.setenv("DUNLIN_ARCHIVE", f"{archive}2") if has_another else script.delenv("DUNLIN_ARCHIVE")
        with dunlin.Node(data="state") as node:
            for name in "gone", "tenant":
                node.space(name).drop(copies_left=0)
            if has_another:
                write(node.space("gone"), "new")
                node.space("gone").drop(copies_left=0)
    with dunlin.Node(data="state") as node:
        write(node.space("tenant"), "home")
    assert visits(archive) == {("main", "a"): 2, ("tenant", "home"): 1}


def lose_a_tenant_with_two_copies():
    with dunlin.Node(data="lost") as node:
        write(node.space("tenant", copies=2), "old")
    shutil.rmtree("lost")


@pytest.mark.parametrize("earlier_restores", [0, 1])
def test_a_restored_space_gets_its_copies_again(archive, earlier_restores):
    lose_a_tenant_with_two_copies()
    for k in range(earlier_restores):
        with dunlin.Node(data=f"earlier{k}") as node:
            write(node, "a")
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        eventually(lambda: "tenant" in b.status()["spaces"])


def test_another_node_can_delete_a_restored_space(archive):
    lose_a_tenant_with_two_copies()
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        settle(a, b)
        tenant = b.space("tenant", copies=2)
        eventually(tenant.all(Page).count)
        write(tenant, "old")
        tenant.receipt().copies(2, 60)
        tenant.drop(copies_left=0)
        eventually(lambda: "tenant" not in a.status()["spaces"])
        eventually(lambda: not visits(archive))
        assert not b.space("tenant").all(Page).count()


def restore_by_tool(archive, monkeypatch, source):
    """Makes the folder `a` from the archive, or from a backup of the stopped node `old`."""
    monkeypatch.delenv("DUNLIN_ARCHIVE")
    if source == "backup":
        run("backup", "old", "old.backup")
        run("restore", "old.backup", "a/", "--new-cluster")
    else:
        run("restore", archive, "a/")


@pytest.mark.parametrize("source", ["archive", "backup"])
def test_a_space_from_the_tool_gets_its_copies_and_can_be_deleted(archive, monkeypatch, source):
    with dunlin.Node(data="old", listen="127.0.0.1:0") as old, dunlin.Node(data="other", join=old.address) as other:
        tenant = old.space("tenant", copies=2)
        eventually(lambda: "tenant" in other.status()["spaces"])
        write(tenant, "old")
    restore_by_tool(archive, monkeypatch, source)
    with dunlin.Node(data="a"):  # a restart forgets nothing
        pass
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        eventually(lambda: "tenant" in b.status()["spaces"])
        tenant = b.space("tenant")
        eventually(tenant.all(Page).count)
        tenant.open(Page, "old").visits += 1
        tenant.receipt().copies(2, 60)
        tenant.drop(copies_left=0)
        eventually(lambda: "tenant" not in a.status()["spaces"])


@pytest.mark.parametrize("source", ["archive", "backup", "start"])
def test_a_restore_keeps_the_copies_that_an_operator_has_chosen(archive, monkeypatch, source):
    with dunlin.Node(data="old", listen="127.0.0.1:0") as old:

        class Doc(dunlin.Object, sharded=old.sharded("docs", shards=2, copies=1)):
            text: str

        old.create(Doc, "k", text="kept")
        eventually(lambda: "kept" in said("export", archive, "-"))
        before = newest_base()
        run("shards", "copies", "old", "docs", "2")
        eventually(lambda: newest_base() != before)
    if source != "start":
        restore_by_tool(archive, monkeypatch, source)
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        a.sharded("docs", shards=2, copies=1)
        eventually(lambda: '"copies":2' in said("shards", "list", "a"))


def force_out(member):
    member.kill()
    remove = [PROGRAMS / "dunlin", "remove", "a", member.id, "--force"]
    eventually(lambda: subprocess.run(remove, input=b"", timeout=120, check=False).returncode == 0)


@pytest.mark.parametrize("source", ["archive", "backup", "nothing", "drop"])
def test_a_lost_space_waits_for_the_operator(archive, worker, source):
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        a.declare(Page)
        b = worker(data="b", listen="127.0.0.1:0", join=a.address)
        b.do("node.space('tenant', copies=1)")
        for _ in range(3):
            b.visit("home", "tenant")
        b.do("here.receipt().archived(60)")
        run("backup", "b", "last.backup")
        assert "is not lost" in refusal("spaces", "restore", "a", "tenant", archive)
        force_out(b)
        assert answer("spaces", "a")["tenant"]["lost"]
        with pytest.raises(dunlin.NoHolder, match="dunlin spaces restore"):
            a.space("tenant")
        assert "has no space 'other'" in refusal("spaces", "restore", "a", "other", archive)
        assert "--yes" in refusal("spaces", "drop", "a", "tenant", given=b"")
        words = {"archive": [archive], "backup": ["last.backup"]}.get(source, ["--yes"])
        run("spaces", "drop" if source == "drop" else "restore", "a", "tenant", *words)
        write(a.space("tenant"), "home")
        expected = {("tenant", "home"): 4 if source in ("archive", "backup") else 1}
        assert (visits("a"), visits(archive)) == (expected, expected)


def test_a_restore_of_a_lost_space_is_repeated_from_the_time_before_it(archive, worker):
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        a.declare(Page)
        b = worker(data="b", listen="127.0.0.1:0", join=a.address)
        b.do("node.space('tenant', copies=1)")
        b.visit("home", "tenant")
        b.do("here.receipt().archived(60)")
        force_out(b)
        command = [PROGRAMS / "dunlin", "spaces", "restore", "a", "tenant", archive]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as tool:
            next(line for line in tool.stderr if line.startswith("Wrote"))
            tool.kill()
        eventually(lambda: visits(archive) == {("tenant", "home"): 1})
        if answer("spaces", "a")["tenant"]["lost"]:  # the tool may have been quicker than the kill
            run("erase", "a", "Page", "home", "--space", "tenant")
            eventually(lambda: not visits(archive))
            run("spaces", "restore", "a", "tenant", archive)
        assert a.space("tenant").open(Page, "home").visits == 1


def test_shards_that_were_founded_again_are_restored_later(archive, worker):
    def shares():
        return [one["shards"] for one in answer("shards", "list", "a")["docs"]["nodes"]]

    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        docs = a.sharded("docs", shards=32, copies=1)
        docs.declare(Page)
        b = worker(data="b", listen="127.0.0.1:0", join=a.address)
        b.do("node.sharded('docs', shards=32, copies=1).declare(Page)")
        eventually(lambda: len(found := shares()) == 2 and all(found) and sum(found) == 32)
        for k in range(40):
            run("set", "a", "Page", f"p{k}", "visits", "add", "2", "--space", "docs")
        a.receipt().archived(60)
        before = visits(archive)
        assert len(before) == 40
        force_out(b)
        run("shards", "refound", "a", "docs")
        run("shards", "copies", "a", "docs", "2")  # makes a base due
        eventually(lambda: "dunlin shards restore" in said("health", "a"))
        run("shards", "restore", "a", "docs", archive)
        a.receipt().archived(60)
        assert (visits("a"), visits(archive)) == (before, before)


@pytest.mark.parametrize("is_in_base", [False, True])
def test_a_lost_space_stays_in_the_archive_until_a_purge(archive, worker, is_in_base):
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        a.sharded("docs", shards=1, copies=2)
        b = worker(data="b", listen="127.0.0.1:0", join=a.address)
        for space in "tenant", "match":
            b.do(f"node.space({space!r}, copies=1)")
            b.visit("first", space)
            b.do("here.receipt().archived(60)")
        if is_in_base:
            run("purge", "a", "--archive", "--yes")
        b.do("here.drop(copies_left=0)")
        b.visit("second", "tenant")
        b.do("here.receipt().archived(60)")
        lost = {("tenant", "first"): 1, ("tenant", "second"): 1}
        eventually(lambda: visits(archive) == lost)
        force_out(b)
        for copies in "3", "4":  # each makes a base due
            before = newest_base()
            run("shards", "copies", "a", "docs", copies)
            eventually(lambda before=before: newest_base() != before)
            assert visits(archive) == lost
        run("purge", "a", "--archive", "--yes")
        assert not visits(archive)


def test_a_short_first_run_begins_the_archive(archive, monkeypatch):
    with monkeypatch.context() as before:
        before.delenv("DUNLIN_ARCHIVE")
        with dunlin.Node(data="state") as node:
            node.open(Page, "a").visits += 1
    with dunlin.Node(data="state") as node:
        node.open(Page, "b").visits += 2
    assert visits(archive) == {("main", "a"): 1, ("main", "b"): 2}


def test_a_restored_cluster_takes_the_archive_only_on_request(archive, worker):
    old = worker(sharded=True)
    old.do("visit('a'); node.receipt().archived(60)")
    eventually(lambda: visits(archive))
    assert b"DUNLIN_ARCHIVE_TAKE_OVER=1" in run("restore", archive, "new/").stderr
    with dunlin.Node(data="new") as node, pytest.raises(dunlin.Error, match="TAKE_OVER=1"):
        write(node, "b")
    old.do("node.receipt().archived(60)")
    with dunlin.Node(data="new", archive_take_over=1) as node:  # its program lacks the sharded space
        write(node, "b")
    assert visits(archive) == {("wide", "a"): 1, ("main", "b"): 2}


def test_a_folder_that_is_not_mounted_is_no_empty_archive(archive):
    with dunlin.Node(data="state") as node:
        write(node, "a")
        Path("archive").rename("away")
        node.open(Page, "a").visits += 1
        with pytest.raises(dunlin.TimedOut):
            node.receipt().archived(1.5)
        with pytest.raises(dunlin.Error, match="mount it"), dunlin.Node(data="new"):
            pass
        Path("away").rename("archive")
        write(node, "a")
    assert visits(archive) == {("main", "a"): 3}


def test_an_erased_object_comes_back_from_a_backup():
    with dunlin.Node(data="state") as node:
        node.open(Page, "a").visits += 3
        node.receipt().saved()
        run("backup", "state", "backup")
        dunlin.erase(node.get(Page, "a"))
        run("revert", "state", "backup", "Page", "a", "--yes")
        assert node.get(Page, "a").visits == 3


def test_a_purge_deletes_from_the_archive_only_on_request(archive):
    with dunlin.Node(data="state") as node:
        write(node, "a", "personal")
        write(node, "b")
        before = now()
        dunlin.erase(node.get(Page, "a"))
        assert b"The archive keeps the data until" in run("purge", "state").stderr
        assert b"can be restored afterwards" in run("purge", "state", "--archive", status=3, given=b"").stderr
        assert ("main", "a") in visits(archive, "--at", before)
        older = {file for folder in ("log", "bases", "manifests") for file in Path("archive", folder).rglob("*") if file.is_file()}
        run("purge", "state", "--archive", "--yes")
        assert not any(file.exists() for file in older)
        assert "earliest time" in refusal("verify", archive, "--at", before)
        assert visits(archive) == {("main", "b"): 1}


def test_the_files_are_encrypted_and_damage_is_named(archive):
    with dunlin.Node(data="state") as node:
        write(node, "first", "a text that nobody may read")
        write(node, "second")
    files = sorted(file for file in Path("archive").rglob("*") if file.is_file())
    assert not any(b"nobody" in file.read_bytes() or b"Page" in file.read_bytes() for file in files)
    last = max(Path("archive/log").iterdir())
    last.write_bytes(last.read_bytes()[:-1])
    assert last.name in refusal("verify", archive)
    with pytest.raises(dunlin.Error, match=last.name), dunlin.Node(data="new"):
        pass
    assert visits(archive, "--skip-damaged") == {("main", "first"): 1}


def test_a_damaged_base_does_not_take_the_whole_archive(archive):
    with dunlin.Node(data="first") as node:
        write(node, "a")
        write(node.space("tenant"), "large", os.urandom(20_000).hex())
    with dunlin.Node(data="second") as node:
        write(node, "b")
    largest = max(Path("archive/bases").iterdir(), key=lambda file: file.stat().st_size)
    largest.unlink()
    assert visits(archive, "--skip-damaged") == {("main", "a"): 1, ("tenant", "large"): 1}
    min(Path("archive/manifests").iterdir()).unlink()
    assert visits(archive, "--skip-damaged") == {("main", "a"): 1, ("main", "b"): 1}


def test_a_missing_segment_before_a_restart_is_named(archive):
    with dunlin.Node(data="state") as node:
        write(node, "first")
        write(node, "second")
    last = max(Path("archive/log").iterdir())
    with dunlin.Node(data="state") as node:
        write(node, "third")
    last.unlink()
    assert last.name in refusal("verify", archive)
    with pytest.raises(dunlin.Error, match=last.name), dunlin.Node(data="new"):
        pass


def test_a_missing_segment_just_before_the_time_is_named(archive):
    with dunlin.Node(data="state") as node:
        write(node, "first")
        write(node, "second")
        early = now()
        write(node, "good")
        last, moment = max(Path("archive/log").iterdir()), now()
        write(node, "mistake")
    last.write_bytes(last.read_bytes()[:-1])
    assert visits(archive, "--at", early) == {("main", "first"): 1, ("main", "second"): 1}
    last.unlink()
    assert last.name in refusal("verify", archive, "--at", moment)


def test_a_missing_manifest_does_not_restore_an_older_generation(archive):
    with dunlin.Node(data="first") as node:
        write(node, "a", "old")
    older = set(Path("archive/manifests").iterdir())
    with dunlin.Node(data="second") as node:
        write(node, "a", "new")
        write(node, "b")
    for manifest in set(Path("archive/manifests").iterdir()) - older:
        manifest.unlink()
    assert "'manifests' lacks the base" in refusal("verify", archive)
    with pytest.raises(dunlin.Error, match="'manifests' lacks the base"), dunlin.Node(data="third"):
        pass


def test_a_damaged_mark_does_not_prevent_a_restore(archive):
    with dunlin.Node(data="state") as node:
        write(node, "a")
    newest = min(Path("archive/marks").iterdir())
    newest.write_bytes(b"")
    assert newest.name in refusal("verify", archive)
    assert visits(archive, "--skip-damaged") == {("main", "a"): 1}


def test_a_restore_names_the_right_take_over_after_a_failed_start(archive):
    with dunlin.Node(data="state") as node:
        write(node, "first")
        write(node, "second")
    last = max(Path("archive/log").iterdir())
    last.write_bytes(last.read_bytes()[:-1])
    with pytest.raises(dunlin.Error, match=last.name), dunlin.Node(data="failed"):
        pass
    advice = run("restore", archive, "new/", "--skip-damaged").stderr
    with dunlin.Node(data="new", archive_take_over=int(re.search(rb"TAKE_OVER=(\d+)", advice)[1])) as node:
        write(node, "third")
    assert visits(archive) == {("main", "first"): 1, ("main", "third"): 1}


@pytest.mark.parametrize("key", ["", "missing.key", "other.key"])
def test_without_the_right_key_only_a_node_with_data_starts(archive, monkeypatch, key):
    with dunlin.Node(data="state") as node:
        write(node, "a")
    run("key", "new", "other.key")
    monkeypatch.setenv("DUNLIN_ARCHIVE_KEY_FILE", key)
    with pytest.raises(dunlin.Error, match="(?i)archive_key_file"), dunlin.Node(data="new"):
        pass
    with dunlin.Node(data="state") as node:
        node.open(Page, "a").visits += 1
        node.receipt().saved()
        with pytest.raises(dunlin.TimedOut):
            node.receipt().archived(0.1)
        eventually(lambda: "archive" in said("health", "state"))


def test_a_staging_copy_writes_nothing(archive):
    with dunlin.Node(data="state") as node:
        write(node, "a")
        files = sorted(Path("archive").rglob("*"))
        with dunlin.Node(data="staging", archive_read_only=True) as staging:
            assert staging.get(Page, "a").visits == 1
            with pytest.raises(dunlin.Error, match="only reads"):
                write(staging, "b")
        assert sorted(Path("archive").rglob("*")) == files
        write(node, "a")


def test_the_jobs_of_a_staging_copy_stay_paused_without_the_archive(archive, monkeypatch, caplog):
    with dunlin.Node(data="state") as node:
        node.queue("mails").push("customer")
        node.receipt().archived(60)
    with dunlin.Node(data="staging", archive_read_only=True) as staging:
        staging.receipt().saved()
    for name in "DUNLIN_ARCHIVE", "DUNLIN_ARCHIVE_KEY_FILE":
        monkeypatch.delenv(name)
    sent = []
    caplog.clear()
    with dunlin.Node(data="staging") as staging:
        staging.queue("mails").work()(lambda job: sent.append(job.payload))
        eventually(lambda: sent or "dunlin jobs start" in caplog.text)
        assert "dunlin jobs start" in said("health", "staging")
        assert not sent
        run("jobs", "start", "staging")
        assert eventually(lambda: sent) == ["customer"]


def test_a_copy_of_a_folder_writes_nothing(archive):
    with dunlin.Node(data="state") as node:
        write(node, "a")
    shutil.copytree("state", "experiment", ignore=shutil.ignore_patterns("*.socket"))
    with dunlin.Node(data="experiment") as node, pytest.raises(dunlin.Error, match="only reads"):
        write(node, "a")
    assert visits(archive) == {("main", "a"): 1}


def test_archived_needs_an_archive():
    with dunlin.Node(data="state") as node, pytest.raises(dunlin.Error, match="DUNLIN_ARCHIVE"):
        write(node, "a")


@pytest.mark.parametrize("address", ["ftp://host/x", "s3://", "backups/shop", "s3://user:hunter2@bucket/x"])
def test_a_wrong_address_is_refused(address):
    with pytest.raises(dunlin.Error, match="archive") as refused, dunlin.Node(data="state", archive=address):
        pass
    assert "hunter2" not in str(refused.value)


# ---- S3


@pytest.fixture(scope="module")
def s3_server(tmp_path_factory):
    weed = shutil.which("weed", path=f"{TOP}/build/seaweedfs/bin:{os.environ['PATH']}")
    if not weed:
        (pytest.fail if os.environ.get("CI") else pytest.skip)("SeaweedFS is not installed")
    folder = tmp_path_factory.mktemp("s3")
    owner = {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}
    (folder / "users.json").write_text(json.dumps({"identities": [owner]}))
    ports = {f"{part}.port{kind}": free_port() for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
    command = [weed, "server", "-s3", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-dir=.", "-s3.port.iceberg=0"]
    command += ["-s3.config=users.json", "-master.volumeSizeLimitMB=64", "-volume.max=100", "-volume.preStopSeconds=0"]
    command += ["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock", *(f"-{name}={port}" for name, port in ports.items())]
    with (folder / "log").open("w") as log, subprocess.Popen(command, cwd=folder, stdout=log, stderr=log) as server:
        try:
            eventually(lambda: listens(ports["s3.port"]))
            make_bucket = [weed, "shell", f"-master=127.0.0.1:{ports['master.port']}.{ports['master.port.grpc']}"]
            subprocess.run(make_bucket, input=b"s3.bucket.create -name shop\n", cwd=folder, stdout=log, stderr=log, timeout=60, check=True)
            yield f"http://127.0.0.1:{ports['s3.port']}"
        finally:
            server.kill()


@pytest.fixture
def s3(s3_server, monkeypatch, tmp_path):
    monkeypatch.setenv("AWS_ENDPOINT_URL", s3_server)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", KEY_ID)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)
    monkeypatch.setenv("DUNLIN_ARCHIVE", f"s3://shop/tests/{tmp_path.name}")
    return os.environ["DUNLIN_ARCHIVE"]


def test_s3_restores_fences_and_deletes(s3):
    with dunlin.Node(data="old") as old:
        write(old, "a", os.urandom(500_000).hex())
        with dunlin.Node(data="new") as new:
            assert new.get(Page, "a").body == old.get(Page, "a").body
            with pytest.raises(dunlin.Error, match="another cluster has taken it over"):
                write(old, "a", count=10)
            write(new, "a")
            before = now()
            run("purge", "new", "--archive", "--yes")
    assert visits(s3) == {("main", "a"): 2}
    assert "earliest time" in refusal("verify", s3, "--at", before)


@pytest.mark.parametrize(
    ("name", "value", "said"),
    [
        ("AWS_SECRET_ACCESS_KEY", "wrong-" + SECRET, "check the credentials"),
        ("AWS_ACCESS_KEY_ID", "", "there are no credentials"),
        ("AWS_ENDPOINT_URL", None, "(?i)connect"),
    ],
)
def test_nobody_founds_without_s3(s3, monkeypatch, name, value, said):
    monkeypatch.setenv(name, f"http://127.0.0.1:{free_port()}" if value is None else value)
    with pytest.raises(dunlin.Error, match=said) as refused, dunlin.Node(data="state"):
        pass
    assert SECRET not in str(refused.value)
    assert KEY_ID not in str(refused.value)


class Roles(http.server.BaseHTTPRequestHandler):
    """The agent of a container, STS and the metadata service. Each wants the token `proof`."""

    def answer(self, is_allowed, text):
        self.send_response(200 if is_allowed else 403)
        self.end_headers()
        self.wfile.write(text.encode() if is_allowed else b"")

    def do_GET(self):
        found = json.dumps({"AccessKeyId": KEY_ID, "SecretAccessKey": SECRET, "Expiration": "2100-01-01T00:00:00Z"})
        token = self.headers["Authorization" if self.path == "/role" else "X-aws-ec2-metadata-token"]
        self.answer(token == "proof", "shop-role" if self.path.endswith("credentials/") else found)

    def do_PUT(self):
        self.answer(self.path == "/latest/api/token", "proof")

    def do_POST(self):
        form = self.rfile.read(int(self.headers["Content-Length"]))
        found = f"<AccessKeyId>{KEY_ID}</AccessKeyId><SecretAccessKey>{SECRET}</SecretAccessKey>"
        self.answer(b"WebIdentityToken=proof" in form, f"<Credentials>{found}<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials>")

    def log_message(self, *_):
        pass


@pytest.mark.parametrize(
    "settings",
    [
        {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "{}/role", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": "token"},
        {"AWS_WEB_IDENTITY_TOKEN_FILE": "token", "AWS_ROLE_ARN": "arn:aws:iam::1:role/shop", "AWS_ENDPOINT_URL_STS": "{}"},
        {"AWS_EC2_METADATA_SERVICE_ENDPOINT": "{}"},
    ],
)
def test_a_role_gives_the_credentials(s3, monkeypatch, settings):
    monkeypatch.delenv("AWS_ACCESS_KEY_ID")
    monkeypatch.delenv("AWS_SECRET_ACCESS_KEY")
    Path("token").write_text("proof\n")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Roles) as roles:
        threading.Thread(target=roles.serve_forever, daemon=True).start()
        for name, value in settings.items():
            monkeypatch.setenv(name, value.format(f"http://127.0.0.1:{roles.server_port}"))
        with dunlin.Node(data="state") as node:
            write(node, "a")
        assert visits(s3) == {("main", "a"): 1}
        roles.shutdown()
