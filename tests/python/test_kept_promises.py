"""Single promises that random histories (test_crossings.py) would seldom meet."""

import asyncio
import contextlib
import enum
import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Literal

import dunlin
import pytest
from conftest import PROGRAMS, eventually, free_port, run_script
from dunlin import Indexed, Ref, Unique, _life
from test_crossings import status_at, tool


def declared(name, fields, defaults=None, **options):
    return type(name, (dunlin.Object,), {"__annotations__": fields, **(defaults or {})}, **options)


@pytest.fixture
def nodes():
    """Describes linked nodes, which start at their first use."""
    with contextlib.ExitStack() as stack:

        def describe(count):
            addresses = [f"127.0.0.1:{free_port()}" for _ in range(count)]
            made = [dunlin.Node(data=str(k), listen=at, join=addresses[0] if k else "") for k, at in enumerate(addresses)]
            for one in made:
                stack.callback(one.stop)
            return made

        yield describe


def in_other_thread(call):
    with ThreadPoolExecutor() as threads:
        threads.submit(call).result()


def bank_at(node, copies):
    class Account(dunlin.Object, sharded=node.sharded("bank", shards=16, copies=copies)):
        balance: dunlin.Counter

        @dunlin.method
        def deposit(self, disks: int) -> None:
            self.balance += 1
            node.receipt().copies(disks, 1)

    node.start()
    return Account


def test_a_receipt_covers_sharded_classes_in_a_method_and_after_it(nodes):
    a, b = nodes(2)
    account = a.create(bank_at(a, 2))
    bank_at(b, 2)
    a.receipt().copies(2, 60)
    b.stop()
    with pytest.raises(dunlin.TimedOut):
        account.deposit(2)
    in_other_thread(lambda: account.deposit(1))
    with pytest.raises(dunlin.TimedOut, match="^1 of 2 copies") as late:
        a.receipt().copies(2, 1)
    assert str(late.value).count("nothing was undone") == 1
    assert len(a.receipt().token) < 64


def test_a_lost_shard_holds_up_only_the_request_that_has_changed_it(nodes, start):
    (a,), address = nodes(1), f"127.0.0.1:{free_port()}"
    account = bank_at(a, 1)
    program = "import dunlin, signal, test_kept_promises as t; t.bank_at(dunlin.Node(data='b'), 1); print(); signal.pause()"
    settings = {"DUNLIN_JOIN": a.address, "DUNLIN_LISTEN": address, "PYTHONPATH": str(Path(__file__).parent)}
    b = start(sys.executable, "-Bu", "-c", program, **settings)
    b.stdout.readline()

    def banks():
        return [status_at(one)["sharded"]["bank"] for one in (a.address, address)]

    eventually(lambda: all(one["here"] and not one["moving"] for one in banks()))

    async def request():
        await asyncio.gather(*(a.acreate(account) for _ in range(100)))

    asyncio.run(request())
    b.kill()  # a stop would hand the shards over
    b.wait()
    with pytest.raises(dunlin.Error):
        a.receipt().copies(1, 1)
    in_other_thread(lambda: a.receipt().copies(1, 30))


MOVING = """
node = dunlin.Node(data="state")
shards = node.sharded("threads", shards=2)
class Thread(dunlin.Object, erase_wins=True, sharded={}):
    cents: int = dunlin.field(was=str, convert=len)
    title: str
class Reply(dunlin.Object):
    to: dunlin.Ref[Thread] = dunlin.field(cascade=True)
import logging, subprocess, time
logging.disable()
def tool(*words):
    subprocess.run(["{}", *words], check=True, capture_output=True)
"""


def test_a_moved_parent_keeps_its_values_and_children_and_takes_them_along_later():
    thread = declared("Thread", {"cents": str, "title": str}, erase_wins=True)
    reply = declared("Reply", {"to": Ref[thread]}, {"to": dunlin.field(cascade=True)})
    with dunlin.Node(data="state") as old:
        for key in "ab":
            old.create(reply, key, to=old.create(thread, key, cents="123"))
    copying = """
shards.declare(Thread)
for title in "xy":
    node.get(Thread, "a").title = title
    tool("copy", "state", "Thread", "--to=threads", "--replace", "--prune")
"""
    run_script(MOVING.format(None, PROGRAMS / "dunlin") + copying)
    erasing = """
node.start()
tool("erase", "state", "Thread", "a")
node.erase(node.get(Thread, "b"))
while node.load(Reply, ["b"]):
    time.sleep(0.01)
print(node.get(Thread, "a").cents, node.all(Reply).keys())
"""
    assert run_script(MOVING.format("shards, dropped='main'", PROGRAMS / "dunlin") + erasing) == "3 ['a']"


def threads_that_move(node):
    thread = node.declare(declared("Thread", {"title": str}, erase_wins=True))
    reply = node.declare(declared("Reply", {"to": Ref[thread]}, {"to": dunlin.field(cascade=True)}))
    node.sharded("threads", shards=2).declare(thread)
    node.create(reply, to=node.create(thread, "a"))
    tool("copy", node.address, "Thread", "--to=threads")
    return thread, reply


def test_a_key_that_is_created_again_during_a_move_inherits_no_children(nodes):
    [node] = nodes(1)
    thread, reply = threads_that_move(node)
    node.erase(node.get(thread, "a"))
    with pytest.raises(dunlin.Taken, match="'threads' still has"):
        node.create(thread, "a")
    tool("copy", node.address, "Thread", "--to=threads", "--replace", "--prune")
    eventually(lambda: node.all(reply).count() == 0)
    node.create(thread, "a")


def test_a_named_space_cascades_although_a_shard_has_the_same_key(nodes):
    [node] = nodes(1)
    thread, reply = threads_that_move(node)
    tenant = node.space("tenant")
    tenant.create(reply, to=tenant.create(thread, "a"))
    tenant.erase(tenant.get(thread, "a"))
    eventually(lambda: tenant.all(reply).count() == 0)
    assert node.all(reply).count() == 1


@pytest.mark.parametrize("transactional", [False, True])
def test_a_child_that_no_cascade_can_reach_is_refused(nodes, transactional):
    [node] = nodes(1)
    shards = node.sharded("threads", shards=2)
    thread = declared("Thread", {"title": str}, erase_wins=True, sharded=shards)
    reply = declared("Reply", {"to": Ref[thread]}, {"to": dunlin.field(cascade=True)}, transactional=transactional)
    target = node.create(thread, "a")
    node.create(reply, to=target)
    with pytest.raises(dunlin.BadCall, match="would not reach the space 'tenant'"):
        node.space("tenant").create(reply, to=target)
    assert node.space("tenant").all(reply).count() == 0


def test_a_watch_of_a_sharded_class_names_the_option_that_it_refuses(nodes):
    [node] = nodes(1)
    thread = declared("Thread", {"title": str}, sharded=node.sharded("threads", shards=2))
    with pytest.raises(dunlin.BadCall, match="saved=True"):
        node.watch(thread, saved=True)


def test_get_does_not_deny_an_object_of_a_space_that_it_has_never_received(nodes):
    a, b = nodes(2)
    setting = declared("Setting", {"value": int})
    a.space("tenant", copies=1).create(setting, "k", value=7)
    b.next_number("joined")
    b.stop()  # otherwise it would get the space from the next stop
    a.stop()
    b.start()
    for _ in "cold", "warm":
        with pytest.raises(dunlin.TimedOut, match="never received"):
            b.space("tenant").get(setting, "k")


def test_a_worker_that_cannot_reach_the_data_of_its_folder_does_not_start(monkeypatch):
    monkeypatch.setattr(_life, "_WAIT_FOR_DATA", 1)
    with dunlin.Node(data="state") as first:
        slot = Path("state/0.slot")
        slot.write_text(slot.read_text().replace(first.address, f"127.0.0.1:{free_port()}"))
        with pytest.raises(dunlin.TimedOut, match="none of them answers"):
            dunlin.Node(data="state").start()


def test_a_value_stays_unique_while_its_type_becomes_optional(pair):
    classes = declared("Signup", {"email": Unique[str]}), declared("Signup", {"email": Unique[str | None]})
    with ThreadPoolExecutor() as threads:
        for email in map(str, range(20)):
            calls = [threads.submit(node.create, cls, email=email) for node, cls in zip(pair, classes, strict=True)]
            assert {type(one.exception()) for one in calls} == {dunlin.Taken, type(None)}


def test_a_purge_leaves_no_erased_key_although_a_class_of_children_was_removed():
    owner = declared("Owner", {"name": Unique[str]})
    with dunlin.Node(data="state") as node:
        badge = declared("Badge", {"of": Ref[owner]}, {"of": dunlin.field(cascade=True)})
        node.erase(node.create(badge, of=node.create(owner, name="first")))
    with dunlin.Node(data="state") as node, dunlin.Node(data="state"):
        node.erase(node.create(declared("Owner", {"name": Unique[str]}), "zweite@beispiel.example", name="second"))
        tool("purge", "state")
        assert not any(b"zweite@beispiel" in file.read_bytes() for file in Path("state").glob("*.db*"))


def test_verify_finds_what_a_program_without_the_rules_has_left():
    team = declared("Team", {"name": Unique[str], "above": Ref["Team"] | None}, {"above": dunlin.field(cascade=True)})
    loose = declared("Team", {"name": str, "above": str | None}, erase_wins=True)
    with dunlin.Node(data="state") as node:
        for key in "ab":
            node.create(team, key, name=key)
    with dunlin.Node(data="state") as node:
        node.erase(node.get(loose, "b"))
        node.create(loose, "c", name="a", above="missing")
    with dunlin.Node(data="state") as node:
        node.declare(team)
        node.next_number("begin")

        def found(*options):
            rules = json.loads(tool("verify", "state", *options, status=3).stdout)["rules"]
            return [rules[name] for name in ("duplicates", "orphans", "unused_values", "freed_values")]

        assert [found(), found("--free-values"), found()] == [[1, 1, 1, 0], [1, 1, 1, 1], [1, 1, 0, 0]]
        assert node.all(team).keys() == ["a", "c"]


def test_a_large_row_of_a_class_with_rules_is_imported_whole():
    book = declared("Book", {"body": dunlin.Text}, erase_wins=True)
    Path("rows.jsonl").write_text(json.dumps({"key": "a", "body": "x" * 600_000}))
    with dunlin.Node(data="state") as node:
        node.declare(book)
        tool("import", "state", "rows.jsonl", "--type=Book")
        assert len(node.get(book, "a").body) == 600_000


def test_each_object_of_a_page_meets_the_conditions(node):
    post = node.create(declared("Posting", {"public": Indexed[bool]}), public=True)
    public = node.all(type(post)).where(public=True)

    async def read_while_it_changes():
        for _ in range(200):
            post.public = True
            reading = asyncio.create_task(public.apage())
            await asyncio.sleep(0)
            post.public = False
            assert all(one.public for one in await reading)

    asyncio.run(read_while_it_changes())


def test_an_erased_object_shows_no_default(node):
    cls = declared("Login", {"name": str, "active": bool, "blocked": bool}, {"active": True, "blocked": False})
    node.create(cls, "eve", name="Eve", active=False, blocked=True)
    eve = node.get(cls, "eve")
    node.erase(eve)
    for read in (lambda: eve.name, lambda: eve.active, lambda: eve.blocked, lambda: dunlin.plain(eve)):
        with pytest.raises(dunlin.NotFound):
            read()
    assert (repr(eve), node.open(cls, "eve").active) == ("<Login 'eve', which is gone>", True)


def test_a_stored_value_that_is_no_choice_reads_as_itself(pair):
    role = enum.Enum("Role", {"ADMIN": "admin", "USER": "user"})
    fields = {"role": role, "size": Literal[1, 2], "roles": dunlin.Map[str, role]}
    chosen = declared("Seat", fields, {"role": role.USER, "size": 2})
    stored = {"role": "", "size": 0, "roles": {"a": ""}}
    pair[0].create(declared("Seat", {"role": str, "size": int, "roles": dunlin.Map[str, str]}), "one", **stored)
    pair[1].reach(pair[0].receipt().token)
    assert dunlin.plain(pair[1].get(chosen, "one")) == stored


def test_reading_the_data_file_lets_no_viewer_in():
    viewer = "import sqlite3; sqlite3.connect('state/0.db', timeout=0).execute('SELECT * FROM meta')"
    with dunlin.Node(data="state"):
        Path("state/0.db").read_bytes()
        assert b"locked" in subprocess.run([sys.executable, "-c", viewer], capture_output=True, check=False).stderr
    subprocess.run([sys.executable, "-c", viewer], check=True)


def test_a_first_node_that_restarts_alone_keeps_a_cascade_for_its_absent_member(nodes):
    a, b = nodes(2)  # a has no `join`
    thread = declared("Thread", {"title": str}, erase_wins=True)
    reply = declared("Reply", {"to": Ref[thread]}, {"to": dunlin.field(cascade=True)})
    for node in a, b:
        node.declare(thread)
        node.declare(reply)
    a.start()
    b.create(thread, "t")
    b.receipt().copies(1)
    b.next_number("joined")
    b.stop()
    a.erase(a.get(thread, "t"))
    a.stop()
    a.start()
    for _ in range(20):  # these give its cleanup time to run
        a.create(thread)
        a.receipt().saved()
    a.stop()
    b.start()
    b.get_or_create(reply, "late", defaults={"to": "t"})
    a.start()
    eventually(lambda: not b.load(reply, ["late"]))
