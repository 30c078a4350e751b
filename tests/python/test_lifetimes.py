"""What a program sees when a space or an object ends while it still has a handle."""

import asyncio
import contextlib
import gc
import warnings
import weakref
from concurrent.futures import ThreadPoolExecutor

import dunlin
import pytest
from conftest import eventually
from test_live import settle


class Bout(dunlin.Object):
    title: str
    hits: dunlin.Counter
    fans: dunlin.Set[str]
    report: dunlin.Text


@pytest.fixture(autouse=True)
def _without_warnings():
    with warnings.catch_warnings(action="error"):
        yield


def test_a_closed_space_keeps_its_data():
    with dunlin.Node(data="state") as node:
        ring = node.space("ring")
        bout = ring.create(ring.declare(Bout), "a", title="final")
        ring.close()
        for use in (lambda: ring.create(Bout), lambda: setattr(bout, "title", "late"), ring.all(Bout).count, ring.drop):
            with pytest.raises(dunlin.Stopped):
                use()
        assert "ring" not in node.status()["spaces"]
        again = node.space("ring")
        ring.close()  # it is not about the new handle
        assert node.space("ring") is again
        assert again.get(Bout, "a").title == "final"
        asyncio.run(again.aclose())
    with node:
        assert "ring" not in node.status()["spaces"]


def answer_a_request(node):
    def app(_, start_response):
        start_response("200 OK", [])
        return [b""]

    body = dunlin.WsgiMiddleware(app, node, replicated=True)({"REQUEST_METHOD": "POST"}, lambda *_: None)
    list(body)
    getattr(body, "close", list)()


def test_a_dropped_space_leaves_nothing_behind():
    with dunlin.Node(data="state") as node:
        answer_a_request(node)  # its thread must not go on to collect spaces for it
        ring = node.space("ring")
        ring.create(ring.declare(Bout), "a", title="final")
        with pytest.raises(dunlin.Error, match="pass copies_left=0") as refused:
            ring.drop(timeout=0.1)
        assert refused.value.code == "last_copy"
        assert node.space("ring").get(Bout, "a").title == "final"
        ring.drop(copies_left=0)
        parts = weakref.ref(ring._of)
        del ring, refused
        gc.collect()
        assert parts() is None
    with node:
        assert "ring" not in node.status()["spaces"]
        assert node.space("ring").all(Bout).count() == 0


def test_a_drop_leaves_the_copy_of_another_node():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        a.space("ring").create(Bout, "a", title="final")
        eventually(b.space("ring").all(Bout).count)
        asyncio.run(a.space("ring").adrop(timeout=60))
        assert "ring" not in a.status()["spaces"]
        assert b.space("ring").get(Bout, "a").title == "final"


@pytest.mark.parametrize("waits_for_the_deletion", [False, True])
def test_during_a_drop_another_node_sees_all_of_the_old_space_or_nothing(pair, waits_for_the_deletion):
    class Crate(dunlin.Object, transactional=True):
        count: int

    def crates(node):
        return node.transact(lambda: {dunlin.key(one): one.count for one in node.space("depot").all(Crate).objects()})

    (a, b), old = pair, {"bolts": 40, "nuts": 7}
    settle(a, b)
    for key, count in old.items():
        a.space("depot").create(Crate, key, count=count)
    with ThreadPoolExecutor() as pool:
        drop = pool.submit(a.space("depot").drop, everywhere=True)
        if waits_for_the_deletion:
            eventually(lambda: not any("depot" in one.status()["spaces"] for one in pair))
        seen = None
        with contextlib.suppress(*[dunlin.Stopped] * (not waits_for_the_deletion)):
            seen = crates(b)
            assert seen in ({}, old)
            b.space("depot").create(Crate, "nails", count=5)
        drop.result()
    assert crates(b) == crates(a)
    assert crates(a) in ([{"nails": 5}] if seen == {} else [{}, {"nails": 5}])


@pytest.mark.parametrize("is_transactional", [False, True])
def test_one_call_deletes_a_tenant_at_all_nodes(pair, is_transactional):
    class Login(dunlin.Object, transactional=is_transactional):
        email: str

    a, b = pair
    settle(a, b)
    a.space("tenant").create(Login, "1", email="old")
    old = b.space("tenant")
    eventually(old.all(Login).count)
    with pytest.raises(dunlin.BadCall, match="pass everywhere=True"):
        a.space("tenant").drop(copies_left=0)
    a.space("tenant").drop(everywhere=True)
    with pytest.raises(dunlin.Stopped):
        old.create(Login, email="late")
    b.space("tenant").create(Login, "1", email="new")
    eventually(lambda: [one.email for one in a.space("tenant").all(Login).page()] == ["new"])


def test_a_stop_does_not_bring_back_a_space_that_another_node_has_deleted():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        with dunlin.Node(data="b", join=a.address) as b:
            b.space("tenant").create(Bout, title="old")
            a.space("tenant").reach(b.space("tenant").receipt().token)
            a.space("tenant").drop(everywhere=True)
        with b:
            assert "tenant" not in b.status()["spaces"]


def test_a_drop_goes_on_if_its_caller_gives_up():
    async def give_up(space):
        task = asyncio.create_task(space.adrop(copies_left=0))
        await asyncio.sleep(0)
        task.cancel()

    with dunlin.Node(data="state") as node:
        node.space("ring").create(Bout, title="final")
        asyncio.run(give_up(node.space("ring")))
        eventually(lambda: "ring" not in node.status()["spaces"])
        assert node.space("ring").all(Bout).count() == 0


def test_only_a_named_space_ends(node):
    for end in (node.close, node.drop, node.space("main").close):
        with pytest.raises(dunlin.BadCall, match="not for 'main'"):
            end()
    with pytest.raises(dunlin.BadCall), node.atomic():
        node.space("ring").close()
    with pytest.raises(ValueError, match="copies_left is -1"):
        node.space("ring").drop(copies_left=-1)


def test_a_request_can_drop_its_space():
    def app(_environ, start):
        node.space("ring").create(Bout, title="final")
        node.space("ring").drop(copies_left=0)
        start("204 No Content", [])
        return []

    with dunlin.Node(data="state") as node:
        said = []
        list(dunlin.WsgiMiddleware(app, node, replicated=True)({"REQUEST_METHOD": "POST"}, lambda status, *_: said.append(status)))
        assert said == ["204 No Content"]


CHANGES = (
    lambda bout, _: setattr(bout, "title", "late"),
    lambda bout, _: setattr(bout, "hits", 3),
    lambda _, views: views[0].add("late"),
    lambda _, views: views[1].insert(0, "late"),
)


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_brings_back_no_part_of_an_erased_object(node, change):
    made = node.create(Bout, "a", title="final")
    for bout, views in [(one, (one.fans, one.report)) for one in (made, node.get(Bout, "a"), node.all(Bout).first())]:
        node.erase(node.open(Bout, "a"))
        with pytest.raises(dunlin.NotFound):
            change(bout, views)
        assert node.all(Bout).count() == 0


def test_reading_an_erased_object_raises(node):
    node.create(Bout, "a", title="final")
    bout = node.get(Bout, "a")
    copy = dunlin.snapshot(bout)
    node.erase(copy)
    assert (dunlin.exists(bout), copy.title) == (False, "final")
    for read in (lambda: bout.title, lambda: bout.hits, lambda: bout.fans, lambda: dunlin.plain(bout)["title"]):
        with pytest.raises(dunlin.NotFound, match="was erased"):
            read()


def test_a_program_can_fill_what_it_has_emptied_itself(node):
    node.open(Bout, "a").title = "first"
    bout = node.get(Bout, "a")
    del bout.title
    assert bout.title == ""
    bout.title = "second"
    opened = node.open(Bout, "a")
    node.erase(node.get(Bout, "a"))
    opened.fans.add("ada")
    fans = node.get(Bout, "a").fans
    fans.clear()
    fans.add("bob")
    assert opened == {"title": "", "hits": 0, "fans": {"bob"}, "report": ""}
