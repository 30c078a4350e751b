"""A page costs what it shows, and its snapshots are kept until their objects change (docs/guides/queries.md)."""

import asyncio
import copy
import dataclasses
import pickle

import dunlin
import pytest
from conftest import run_script
from dunlin import Indexed, Ref, _native
from dunlin._totals import LaterTotal, uncounted
from test_transactions import tool


class Writer(dunlin.Object):
    country: Indexed[str]


class Post(dunlin.Object):
    writer: Ref[Writer]
    title: dunlin.Searchable[str]
    priority: Indexed[int]
    created: Indexed[int]
    draft: bool


@dataclasses.dataclass(frozen=True)
class Spot:
    x: int


class Pin(dunlin.Object):
    label: str
    spot: Spot
    expires: dunlin.Expiry


@pytest.fixture(autouse=True)
def _like_a_new_process(monkeypatch):
    monkeypatch.setattr(LaterTotal, "is_allowed", True)


def add_posts(node, count):
    node.create_many(Writer, ({"key": str(k), "country": "nz" if k % 10 else "is"} for k in range(count // 2)))
    rows = (
        {"key": f"{k:05}", "writer": str(k // 2), "title": f"the w{k}", "priority": k % 3, "created": k, "draft": k % 10 == 0}
        for k in range(count)
    )
    node.create_many(Post, rows)
    return node.all(Post)


def published(posts):
    return posts.where(priority=1, draft=False).order_by("-created").limit(5)


@pytest.mark.parametrize("data", [None, "state"])
def test_a_page_examines_about_as_many_objects_as_it_shows(data):
    with dunlin.Node(data=data) as node:
        posts = add_posts(node, 3000)
        newest = posts.order_by("-created")
        for query, first in [
            (posts.order_by("priority", "-created"), 2997),
            (newest.exclude(priority=2), 2998),
            (newest.where(writer__country="nz"), 2999),
            (newest.where(title__words="the"), 2999),
        ]:
            page = query.limit(20).page()
            assert (len(page), page[0].created) == (20, first)
            assert query.without_total().limit(20).explain().examined < 100
        assert (posts.min("created"), posts.where(priority=1).max("created"), posts.where(priority=7).max("created")) == (0, 2998, None)


@pytest.mark.parametrize("data", [None, "state"])
def test_a_search_by_a_prefix_stops_when_it_has_enough(data):
    with dunlin.Node(data=data) as node:
        common = add_posts(node, 3000).where(title__search="th")
        assert common.without_total().limit(20).rows()[:20] == common.limit(20).rows()[:20]
        assert common.without_total().limit(20).explain().examined < 100
        assert common.without_total().limit(0).explain().examined == 1
        assert [common.skip(count).exists() for count in (0, 2999, 3000)] == [True, True, False]
        assert not common.limit(0).exists()
        assert not common.where(created=-1).exists()


@pytest.mark.parametrize("data", [None, "state"])
def test_a_later_page_of_a_scan_goes_on_behind_the_last_key(data):
    with dunlin.Node(data=data) as node:
        posts = add_posts(node, 3000)
        posts.where(created__gte=2900).erase()
        if data:
            node.stop()
            node.start()
        posts.where(created__lt=30).update(priority=1)
        wanted = [f"{k:05}" for k in range(2900) if k < 30 or k % 3 == 1]
        for scan in (posts.scan().where(priority=1), posts.scan().where(priority=1, created__gte=0).exclude(created=-1)):
            assert [key for key, _ in scan.json()] == wanted
            first = scan.without_total().limit(20).rows()
            second = scan.without_total().after(first[-1]).limit(20)
            assert [row.key for row in second.rows()] == wanted[20:40]
            assert second.explain().examined < 200


@pytest.mark.parametrize("data", [None, "state"])
def test_the_index_of_a_reference_gives_the_total_of_a_page_through_it(data):
    with dunlin.Node(data=data) as node:
        for key, country in ("a", "nz"), ("b", "nz"), ("c", "is"):
            node.create(Writer, key, country=country)
        node.create_many(Post, ({"key": f"{k:05}", "writer": "abc"[k % 3]} for k in range(3000)))
        for country, total, second in ("nz", 2000, "00001"), ("is", 1000, "00005"):
            query = node.all(Post).where(writer__country=country).limit(20)
            assert (query.rows().total, query.rows()[1].key) == (total, second)
            assert query.explain().examined < 100


@pytest.mark.parametrize("size", [10, 100_000])
def test_an_update_changes_all_objects_even_if_they_exceed_an_atomic(node, size):
    node.create_many(Pin, ({"key": f"{k:03}", "spot": Spot(k)} for k in range(300)))
    assert node.all(Pin).scan().where(label="").update(label="x" * size) == 300
    assert [(len(one.label), one.spot.x) for one in node.all(Pin).scan().where(label__startswith="x").objects()] == [(size, k) for k in range(300)]


def test_an_extreme_within_a_narrow_range_uses_the_index_of_that_range():
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        assert add_posts(node, 300).where(created__gte=298).min("priority") == 1
        assert "+created" not in tool(node, "indexes")


def test_an_object_with_several_matching_words_has_one_row(node):
    node.create(Post, "p", title="red ripe raspberries")
    assert [node.all(Post).where(title__search="r").rows().total for _ in range(3)] == [1, 1, 1]


def test_a_total_is_counted_at_its_first_read_and_never_contradicts_the_rows(node):
    posts = add_posts(node, 300)
    late, emptied, at_once = published(posts).page(), published(posts).skip(3).page(), asyncio.run(published(posts).apage())
    second = published(posts).after(late.rows[-1]).page()
    node.erase(node.get(Post, "00001"))
    assert (late.total, at_once.total, second.rows.first) == (89, 90, 5)
    node.erase_many(list(posts.objects()))
    assert (late.total, emptied.has_more, emptied.total) == (89, True, 9)


def test_a_total_is_from_before_the_update_of_its_query(node):
    posts = add_posts(node, 300)
    page = published(posts).page()
    assert posts.where(priority=1).update(draft=True) == 100
    assert page.total == 90


def test_an_event_loop_waits_only_once_for_the_totals_of_other_threads(node):
    query = published(add_posts(node, 300))

    async def view():
        page = await asyncio.to_thread(query.page)
        is_left = bool(uncounted)
        with node.atomic():
            return is_left, page.total

    assert [asyncio.run(view()) for _ in range(2)] == [(True, 90), (False, 90)]


def test_a_total_stays_readable_wherever_it_was():
    with dunlin.Node(data="state") as node:
        query = published(add_posts(node, 300))

        page = query.page()
        with node.atomic():
            assert page.total == 90

        page = query.page()
        assert node.transact(lambda: page.total) == 90

        async def on_loop(page):
            return page.total

        assert asyncio.run(on_loop(query.page())) == 90
        assert pickle.loads(pickle.dumps(query.page().rows)).total == copy.deepcopy(query.page().rows).total == 90

        other = node.space("other")
        page = published(add_posts(other, 300)).page()
        other.drop(copies_left=0)
        assert page.total == 90

        page = query.page()
    assert page.total == 90


def test_a_forked_child_reads_the_total_of_its_parents_page():
    assert run_script("""
        import os
        class Post(dunlin.Object):
            created: dunlin.Indexed[int]
            draft: bool
        node = dunlin.Node()
        node.create_many(Post, ({"created": k} for k in range(50)))
        page = node.all(Post).where(created__gte=0, draft=False).limit(2).page()
        if os.fork() == 0:
            print(page.total, flush=True)
            os._exit(0)
        os.wait()
    """) == "50"


def test_pages_share_values_until_the_object_changes_but_none_that_can_be_changed(node):
    pin = node.create(Pin, "p", label="a label of some length", spot=Spot(1))
    posts = add_posts(node, 2)
    assert posts.page()[0].writer is posts.page()[0].writer

    [old] = node.all(Pin).page()
    assert old.spot == Spot(1)
    assert old.spot is not old.spot
    pin.label = "new"
    assert (node.all(Pin).page()[0].label, old.label) == ("new", "a label of some length")
    pin.expires.after(0)
    assert (node.all(Pin).page(), old.label) == ([], "a label of some length")


def test_a_set_of_a_snapshot_is_searched_without_the_lock_of_the_node(node):
    class Club(dunlin.Object):
        members: dunlin.Set[Ref[Writer]]
        years: dunlin.Set[int]

    member, guest = (dunlin.snapshot(node.create(Writer, key, country="nz")) for key in "ab")
    club = dunlin.snapshot(node.create(Club, members={member}, years={1}))
    before = _native.lock_acquisitions()
    assert {(member in club.members, guest in club.members, 1 in club.years) for _ in range(20)} == {(True, False, True)}
    assert _native.lock_acquisitions() - before < 10


def test_snapshots_are_read_and_freed_without_the_lock_of_the_node(node):
    page = add_posts(node, 100).order_by("created").limit(50).page()
    assert page[0].title  # the first read of a field looks for its place
    before = _native.lock_acquisitions()
    assert len({(one.title, one.created, one.writer, dunlin.key(one)) for one in page}) == 50
    page.clear()
    assert _native.lock_acquisitions() - before < 10
