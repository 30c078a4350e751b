"""A Tree, alone and on two nodes, and through each route to an object."""

import pickle
import re
from pathlib import Path

import dunlin
import pydantic
import pytest
from test_live import concurrently, settle
from test_tool import run


class Leaf(dunlin.Object):
    title: str
    reads: dunlin.Counter


class Binder(dunlin.Object):
    pages: dunlin.Tree[Leaf]
    names: dunlin.Tree[str]
    notes: dunlin.Tree[dunlin.Text]
    by_team: dunlin.Map[str, dunlin.Tree[int]]


class Ledger(dunlin.Object, transactional=True):
    accounts: dunlin.Tree[str]


NAMES = [{"key": "b", "parent": None, "value": "B"}, {"key": "a", "parent": "b", "value": ""}]


@pytest.fixture
def alone():
    with dunlin.Node(data=":memory:") as node:
        yield node


def test_items_have_values_parents_and_an_order(alone):
    binder = alone.open(Binder, "b")
    pages = binder.pages
    assert (bool(pages), len(pages), pages.children(), "a" in pages, 1 in pages) == (False, 0, [], False, False)
    pages.add("a", {"title": "A"}).reads += 2
    pages.add("c", parent="a")
    pages.add("b", parent="a", before="c").title = "B"
    pages.add("d")
    pages.move("d", None, before="a")
    assert pages.walk() == [("d", None), ("a", None), ("b", "a"), ("c", "a")]
    assert (pages.parent("a"), pages.parent("b"), list(pages), pages.walk("b")) == (None, "a", list("dabc"), [])
    assert (pages["a"].title, pages["a"].reads, pages["c"].title) == ("A", 2, "")
    del pages["a"]
    assert list(pages) == ["d"]
    assert (pages.add("a").title, pages.children("a")) == ("", [])
    pages.clear()
    assert pages == []
    assert (binder.names.add("x"), binder.names.add("y", "Y"), binder.notes.add("n", "one")) == ("", "Y", "one")
    binder.names["x"] = "X"
    binder.notes["n"] += " two"
    binder.by_team["red"].add("k", 5)
    assert (binder.names["x"], binder.notes["n"], binder.by_team["red"]["k"]) == ("X", "one two", 5)
    assert [tree.walk() for tree in binder.by_team.values()] == [[("k", None)]]


@pytest.mark.parametrize(
    ("call", "problem"),
    [
        (lambda t: t["none"], KeyError),
        (lambda t: t.__setitem__("none", "x"), KeyError),
        (lambda t: t.__delitem__("none"), KeyError),
        (lambda t: t.add("c", parent="none"), KeyError),
        (lambda t: t.children("none"), KeyError),
        (lambda t: t.move("none", None), KeyError),
        (lambda t: t.move("b", "a"), ValueError),
        (lambda t: t.move("b", None, before="a"), ValueError),
        (lambda t: t.add("a", "again"), ValueError),
        (lambda t: t.add(""), ValueError),
        (lambda t: t.add("k" * 1025), ValueError),
        (lambda t: t.add(5), TypeError),
        (lambda t: t.add("c", 5), TypeError),
    ],
)
def test_a_wrong_call_changes_nothing(alone, call, problem):
    names = alone.create(Binder, "b", names=NAMES).names
    with pytest.raises(problem):
        call(names)
    assert names == NAMES


def test_a_plain_copy_is_a_list_that_makes_the_same_tree(alone):
    binder = alone.create(Binder, "b", names=NAMES, pages=[{"key": "p", "value": {"title": "P"}}])
    copy = dunlin.plain(binder)
    assert (copy["names"], copy["pages"]) == (NAMES, [{"key": "p", "parent": None, "value": {"title": "P", "reads": 0}}])
    assert dunlin.plain(alone.create(Binder, "c", **copy)) == copy
    assert pickle.loads(pickle.dumps(binder.names)) == NAMES
    assert pydantic.TypeAdapter(Binder).dump_python(binder)["names"] == NAMES
    frozen = dunlin.snapshot(binder)
    with pytest.raises(ZeroDivisionError), alone.atomic():
        binder.names.move("a", None)
        binder.names.add(str(1 // 0))
    assert binder.names == NAMES
    del binder.names["a"]
    assert (frozen.names.children("b"), frozen.names["b"]) == (["a"], "B")
    with pytest.raises(dunlin.BadCall):
        frozen.names.add("c")
    with pytest.raises(TypeError, match="use add"):
        binder.names = NAMES


def test_crossed_moves_and_an_erase_lose_no_page():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        names = a.open(Binder, "b").names
        for key, parent in ("x", None), ("y", None), ("folder", None), ("rescued", "folder"), ("lost", "folder"):
            names.add(key, "PRIVATE" if key == "lost" else key, parent=parent)
        settle(a, b)
    with dunlin.Node(data="b", sync_deadline=0) as b:
        b.open(Binder, "b").names.move("y", "x")
        b.open(Binder, "b").names.move("rescued", None)
    with dunlin.Node(data="a", listen="127.0.0.1:0", sync_deadline=0) as a:
        names = a.open(Binder, "b").names
        names.move("x", "y")
        del names["folder"]
        with dunlin.Node(data="b", join=a.address) as b:
            settle(a, b)
            said = run("purge", a.address, status=3).stderr.decode()  # as in a map, texts leave their keys
            assert set(re.findall(r"the field '(.*?)'", said)) == {"Binder.notes"}
            assert names == b.open(Binder, "b").names
        assert {key: names[key] for key in names} == {"x": "x", "y": "y", "rescued": "rescued"}
        assert not [file for file in Path().glob("*/*.db*") if b"PRIVATE" in file.read_bytes()]


@pytest.mark.parametrize("first_site_moves_out", [True, False])
def test_a_page_that_was_moved_out_of_an_erased_folder_survives_a_move_within_it(sites, first_site_moves_out):
    def names(node):
        return node.open(Binder, "b").names

    def move_out(node):
        names(node).move("page", "new")
        del names(node)["old"]

    def reorder(node):
        for before in "other", None:
            names(node).move("page", "old", before=before)

    for key, parent in ("old", None), ("new", None), ("other", "old"), ("page", "old"):
        names(sites[0]).add(key, parent=parent)
    concurrently(sites, *((move_out, reorder) if first_site_moves_out else (reorder, move_out)))
    assert [names(node).walk() for node in sites] == [[("new", None), ("page", "new")]] * 2
    names(sites[0]).add("old")
    assert names(sites[0]).parent("page") == "new"
    del names(sites[0])["new"]
    assert list(names(sites[0])) == ["old"]


def test_a_transaction_frees_what_it_erases():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        ledger = node.create(Ledger, "l", accounts=[{"key": "a"}, {"key": "b", "parent": "a", "value": "PRIVATE"}])

        def change():
            ledger.accounts.add("c", "C", parent="a")
            ledger.accounts.move("c", None)
            del ledger.accounts["a"]

        with pytest.raises(dunlin.BadCall):
            change()
        node.transact(change)
        assert node.get(Ledger, "l").accounts == [{"key": "c", "parent": None, "value": "C"}]
        assert "PRIVATE" not in repr(node.get(Ledger, "l")._field.state())


def test_a_tree_of_trees_is_copied_and_is_no_dict(alone):
    class Forest(dunlin.Object):
        trees: dunlin.Tree[dunlin.Tree[int]]

    first = alone.open(Forest, "a")
    first.trees.add("oak").add("leaf", 3)
    oak = alone.create(Forest, "b", **dunlin.plain(first)).trees["oak"]
    assert (oak.get("leaf"), oak.get("root", 0)) == (3, 0)
    with pytest.raises(TypeError, match="plain"):
        dict(oak)


def test_the_tool_shows_no_erased_item():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        names = node.open(Binder, "b").names
        names.add("kept", "KEPT")
        names.add("folder", "PRIVATE")
        names.add("below", "PRIVATE", parent="folder")
        del names["folder"]
        for words in ("get", node.address, "Binder", "b"), ("export", node.address, "-"):
            shown = run(*words).stdout
            assert b"KEPT" in shown
            assert not [word for word in (b"PRIVATE", b"folder", b"below") if word in shown]
