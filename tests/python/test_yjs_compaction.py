"""Who compacts Yjs documents, and when."""

import asyncio
import json

import dunlin
import pycrdt
import pytest
from conftest import eventually, run_script
from dunlin import _jobs, _yjs_compaction, _yjs_store, yjs
from test_live import apart, settle
from test_yjs import (
    Client,
    by_query,
    change,
    stores_private_text,
    text_at,
    until,
    visit,
)


def keys_at(space):
    return set(space.open(yjs.Document, "doc").updates)


def endpoint_at(space, **options):
    return yjs.Endpoint(space, authorize=by_query, max_rate=100_000, **options)


@pytest.fixture
def without_owner(monkeypatch):
    """Makes endpoints whose node runs no jobs, as if it had no majority."""

    def make(space, **options):
        with monkeypatch.context() as patch:
            patch.setattr(_jobs.Queue, "work", lambda *_, **__: kept.append)
            return endpoint_at(space, **options)

    kept = []  # the node would keep the functions
    return make


async def type_and_delete(endpoint, space):
    """The editor stays."""
    editor = Client(endpoint)
    await until(lambda: editor.is_synced)
    editor.text += "PRIVATE"
    for _ in range(200):
        editor.text += "x"
    del editor.text[:7]
    await until(lambda: text_at(space) == "x" * 200)
    return editor


def test_editors_only_append_and_the_owner_compacts(pair, without_owner):
    async def work():
        await (await type_and_delete(without_owner(a), a)).leave()

    a, b = pair
    asyncio.run(work())
    change(a, delete=slice(0, 1))
    assert len(keys_at(a)) == 203
    endpoint_at(b)
    eventually(lambda: len(keys_at(a)) == 1 and not stores_private_text(a))
    assert text_at(a) == "x" * 199


def test_a_document_stays_short_while_its_editor_stays():
    async def work():
        await type_and_delete(endpoint_at(node), node)
        await until(lambda: len(keys_at(node)) < 128)

    with dunlin.Node(data="state") as node:
        asyncio.run(work())


@pytest.mark.parametrize("space", ["main", "tenant"])
def test_a_crash_does_not_forget_the_compaction(without_owner, monkeypatch, space):
    async def work():
        await type_and_delete(without_owner(node.space(space)), node.space(space))
        assert stores_private_text(node.space(space))
        await node.astop()

    monkeypatch.setattr(_yjs_compaction, "_ROUND", 0)
    with dunlin.Node(data="state") as node:
        asyncio.run(work())
    with dunlin.Node(data="state") as node:
        endpoint_at(node.space(space))
        eventually(lambda: not stores_private_text(node.space(space)))
        assert text_at(node.space(space)) == "x" * 200


def test_the_edits_of_a_round_share_a_job_that_is_due_after_it(without_owner, monkeypatch):
    delays = []
    monkeypatch.setattr(_yjs_compaction, "_ROUND", 3600)
    monkeypatch.setattr(_jobs.Queue, "push", lambda *_, delay=0: delays.append(delay))
    with dunlin.Node(data="state") as node:
        asyncio.run(type_and_delete(without_owner(node), node))
    assert delays[0] > 3600
    assert len(delays) < 10 and not any(delays[1:])


def test_deleted_text_leaves_after_a_partition_without_a_visit(sites):
    a, b = sites
    for node in sites:
        endpoint_at(node)
    change(a, append="hello! PRIVATE")
    apart(sites, lambda _: change(a, delete=slice(6, 14)), lambda _: change(b, delete=slice(5, 6)))
    a.start()
    settle(a, b)
    eventually(lambda: not any(map(stores_private_text, sites)))
    assert text_at(a) == text_at(b) == "hello"


def test_edits_wait_when_too_many_are_not_compacted(without_owner):
    async def work():
        editor = Client(endpoint := without_owner(node, max_bytes=200_000))
        await until(lambda: editor.is_synced)
        for letter in "abcdefghijklm":
            del editor.text[:]
            editor.text += letter * 100_000
        await editor.task
        assert editor.closed == 1013
        assert text_at(node) == ""
        _yjs_compaction.compact(_yjs_store.Stored.open(node, "doc"), drops_deleted=False)
        again = Client(endpoint)
        again.doc.apply_update(editor.doc.get_update())
        await until(lambda: text_at(node) == "m" * 100_000)

    with dunlin.Node(data="state") as node:
        asyncio.run(work())


@pytest.mark.parametrize("where", ["without a file", "named space", "shard"])
def test_a_process_compacts_by_itself_where_no_owner_can(where, without_owner):
    async def work(space):
        editor = await type_and_delete(without_owner(space), space)
        assert len(keys_at(space)) < 128
        await editor.leave()

    data = ":memory:" if where == "without a file" else "state"
    with dunlin.Node(data=data, listen="127.0.0.1:0") as node:
        space = node.sharded("docs", shards=2).shard_of("doc") if where == "shard" else node
        space = node.space("tenant") if where == "named space" else space
        asyncio.run(work(space))
        assert (text_at(space), stores_private_text(space)) == ("x" * 200, False)


def test_an_endpoint_beside_a_server_that_has_none_compacts_by_itself():
    async def work():
        await (await type_and_delete(endpoint_at(guest), guest)).leave()

    with dunlin.Node(data="state"), dunlin.Node(data="state", workers=0) as guest:
        asyncio.run(work())
        assert not stores_private_text(guest)


def test_a_script_without_an_endpoint_compacts_by_itself():
    node = dunlin.Node(data="state")
    change(node, append="hello PRIVATE")
    change(node, delete=slice(5, 13))
    assert (text_at(node), stores_private_text(node)) == ("hello", False)
    node.stop()


def test_a_program_changes_a_document_in_a_sharded_space(node):
    shards = node.sharded("docs", shards=2)
    change(shards, append="hello PRIVATE")
    change(shards, delete=slice(5, 13))
    assert (text_at(shards), stores_private_text(shards)) == ("hello", False)


def test_a_job_does_not_bring_back_a_deleted_space():
    with dunlin.Node(data="state") as node:
        endpoint_at(node)
        change(node.space("tenant"), append="hello")
        node.space("tenant").drop(everywhere=True)
        node.queue("dunlin.yjs").push(json.dumps(["tenant", "doc", True]))
        eventually(lambda: any(one["done"] for one in node.status()["decisions"]["queues"]))
        assert "tenant" not in node.status()["spaces"]


@pytest.mark.parametrize("begins_anew", [True, False])
def test_a_compaction_does_not_bring_back_what_was_erased_meanwhile(node, begins_anew):
    change(node, append="PRIVATE")
    replica = _yjs_store.Replica(_yjs_store.Stored.open(node, "doc"))
    dunlin.erase(node.open(yjs.Document, "doc"))
    if begins_anew:
        change(node, append="new")
    replica.rewrite()
    assert (text_at(node), stores_private_text(node)) == ("new" * begins_anew, False)


def test_an_append_during_a_compaction_stays(node):
    change(node, append="a")
    replica = _yjs_store.Replica(_yjs_store.Stored.open(node, "doc"))
    change(node, append="b")
    replica.rewrite()
    assert text_at(node) == "ab"


def test_an_editor_gets_the_edits_that_were_compacted_before_its_room_saw_them(node):
    async def work():
        editor = Client(endpoint_at(node))
        await until(lambda: editor.is_synced)
        change(node, delete=slice(0, 1))  # the room cannot run meanwhile
        await until(lambda: str(editor.text) == "x" * 9999)
        change(node, delete=slice(0, 1), append="y")
        await until(lambda: str(editor.text) == "x" * 9998 + "y")

    change(node, append="x" * 10_000)
    asyncio.run(work())


# Release 0.6 has stored these at two sites that were apart: a whole copy from each, and an edit.
STORED_BY_0_6 = {
    "775adb3f75fe32bb39ca0c8e600100": (
        "020199efe7fbb28adc0800c4f7ccf581f9851b04f7ccf581f9851b0502206104f7ccf581f9851b0004010474657874056865"
        "6c6c6f84f7ccf581f9851b04012181f7ccf581f9851b05072801016d016b01760201787c3f80000001797c4000000001f7cc"
        "f581f9851b010607"
    ),
    "77d1598b71485748c3d44ce23b0100": (
        "0201f0c6f0b4d4f3e4090084f7ccf581f9851b0c02206204f7ccf581f9851b00040104746578740568656c6c6f81f7ccf581"
        "f9851b040184f7ccf581f9851b0507505249564154452801016d016b01760201787c3f80000001797c4000000001f7ccf581"
        "f9851b010501"
    ),
    "65d06828d864fc756788df3cab0100": "0101aa86be90eacdb50b0084f0c6f0b4d4f3e4090102206300",
}


def test_a_document_of_release_0_6_with_rival_copies_opens_whole_and_is_compacted():
    def content():
        doc = yjs.load(node, "doc")
        return str(doc.get("text", type=pycrdt.Text)), dict(doc.get("m", type=pycrdt.Map))

    with dunlin.Node(data="state") as node:
        updates = {bytes.fromhex(key): bytes.fromhex(part) for key, part in STORED_BY_0_6.items()}
        node.get_or_create(yjs.Document, "doc", defaults={"updates": updates})
        wanted = "hello a b c", {"k": {"x": 1, "y": 2}}
        assert (content(), stores_private_text(node)) == (wanted, True)
        asyncio.run(visit(endpoint_at(node)))
        eventually(lambda: len(keys_at(node)) == 1)
        assert (content(), stores_private_text(node)) == (wanted, False)


def test_a_script_that_has_an_endpoint_compacts_by_itself():
    said = run_script(
        """
        import pycrdt
        from dunlin import yjs
        node = dunlin.Node(data="state")
        yjs.Endpoint(node, authorize=lambda *_: "write")
        for _ in range(150):
            doc = pycrdt.Doc()
            doc.get("t", type=pycrdt.Text).insert(0, "x")
            yjs.save(node, "doc", doc.get_update())
        print(len(node.open(yjs.Document, "doc").updates))
        """
    )
    assert int(said) < 100
