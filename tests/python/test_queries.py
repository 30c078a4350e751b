"""Queries and their indexes (docs/guides/queries.md)."""

import asyncio
import itertools
import json
import subprocess
from datetime import UTC, datetime, timedelta

import dunlin
import pytest
from conftest import ask, eventually
from dunlin import _loops
from test_shard_operations import Server

START = datetime(2026, 1, 1, tzinfo=UTC)


class Post(dunlin.Object):
    text: str
    author: dunlin.Indexed[str]
    tags: dunlin.Indexed[dunlin.Set[str]]
    likes: dunlin.Indexed[dunlin.Counter]
    published: dunlin.Indexed[datetime | None]


def write(space, key, k):
    post = space.open(Post, key)
    post.text, post.author = f"text {k % 3}", f"a{k % 7}"
    post.tags.update(f"by{n}" for n in (2, 3) if k % n == 0)
    post.likes += k
    if k % 10:
        post.published = START + timedelta(days=k)


@pytest.fixture(params=[None, "folder"])
def posts(request):
    with dunlin.Node(data=request.param) as node:
        for k in range(1, 2501):
            write(node, f"p{k:04}", k)
        yield node.all(Post)


def test_conditions_select_and_count(posts):
    newest = posts.where(author__in={"a1", "a2"}).order_by("published", descending=True)
    assert newest.limit(2).rows() == [("p2494", START + timedelta(2494)), ("p2493", START + timedelta(2493))]
    assert newest.rank("p2493") == 1
    assert posts.where(published=None).count() == 250
    assert posts.where(published__lt=START + timedelta(12)).count() == 10
    assert posts.where(tags="by2").where(tags="by3", likes__gt=6, likes__lte=18).rows() == [("p0012", 12), ("p0018", 18)]
    assert len(list(posts.where(tags__in=["by2", "by3"]))) == 1667
    assert posts.where(author__in=[]).rows() == []
    assert posts.count_by("tags") == [("by2", 1250), ("by3", 833)]
    page = posts.where(tags="by2").without_total().limit(5).rows()
    assert page.has_more and len(page) == 5
    assert not hasattr(page, "total")
    assert posts.order_by("likes").after(("p0007", 7)).limit(1).rows() == [("p0008", 8)]


def test_a_field_without_an_index_needs_a_scan(posts):
    with pytest.raises(dunlin.Error, match=r"'text'.*scan\(\)"):
        posts.where(text="text 1").count()
    assert posts.scan().where(text="text 1", likes__lt=10).count() == 3
    assert posts.scan().count_by("text", limit=1) == [("text 1", 834)]


@pytest.mark.parametrize("wrong", [{"author__in": "a1"}, {"author__like": "a"}, {"published__gt": None}])
def test_a_wrong_condition_is_refused_at_once(node, wrong):
    with pytest.raises(TypeError, match=next(iter(wrong)).partition("__")[2]):
        node.all(Post).where(**wrong)


@pytest.mark.parametrize(
    ("slip", "advice"),
    [
        (lambda posts: posts.where(tags=["a", "b"]).rows(), "tags__in"),
        (lambda posts: posts.where(likes="5").rows(), "likes"),
        (lambda posts: posts.where(autor="a"), "author, tags"),
        (lambda posts: posts.order_by("likes").after("p1"), "a key and a value"),
        (lambda posts: posts.order_by("likes").limit("3"), "limit"),
        (lambda posts: posts.rank("a"), "order_by"),
    ],
)
def test_a_slip_gets_advice(node, slip, advice):
    with pytest.raises((TypeError, AttributeError, dunlin.Error), match=advice):
        slip(node.all(Post))


def test_one_index_too_many_names_the_limit():
    names = [f"f{k}" for k in range(49)]
    wide = type("Wide", (dunlin.Object,), {"__annotations__": dict.fromkeys(names, dunlin.Indexed[int])})
    with dunlin.Node(data="wide", memory=1 << 20) as node:
        for k in range(4000):
            node.open(wide, f"k{k}").f0 = 1
            if k % 200 == 0:
                node.receipt().saved()
        for name in names[:32]:
            assert len(node.all(wide).order_by(name).limit(1).rows()) == 1
        with pytest.raises(dunlin.Error, match="'f[34].'.*limit of 48.*indexes drop"):
            [node.all(wide).order_by(name).limit(1).rows() for name in names[32:]]


def test_a_loop_gives_each_object_once_also_if_it_moves_them(posts, monkeypatch):
    monkeypatch.setattr(_loops, "_SEEN_IN_MEMORY", 100)
    assert sorted(map(dunlin.key, posts.objects())) == list(posts)
    for post in posts.order_by("likes").objects():
        post.likes += 10_000
    assert [row.value for row in posts.order_by("likes")] == list(range(10_001, 12_501))

    async def first_two():
        return [post.text async for post in posts.order_by("likes").limit(2).objects()]

    assert asyncio.run(first_two()) == ["text 1", "text 2"]
    assert [(key, post["likes"]) for key, post in posts.where(tags="by3").limit(1).json()] == [("p0003", 10_003)]
    assert sum(1 for _ in posts.json()) == 2500


def test_a_sharded_space_gives_json():
    with dunlin.Node(data="folder") as node:
        shards = node.sharded("posts", shards=8, copies=1)
        shards.declare(Post)

        @shards.function
        def put(here: dunlin.Space, key: str, k: int) -> None:
            write(here, key, k)

        for k in range(1, 61):
            put(f"p{k:04}", k)
        posts = shards.all(Post)
        assert [post["likes"] for _, post in posts.where(tags="by3").order_by("likes").limit(2).json()] == [3, 6]
        assert posts.count_by("tags") == [("by2", 30), ("by3", 20)]
        assert sorted(post.likes for post in posts.objects()) == list(range(1, 61))


@pytest.mark.parametrize("space", ["main", "s"])
def test_the_tool_queries_lists_checks_and_drops(space):
    server = Server("one", "s:4:1")
    server.types = {"item": {"n": "indexed<counter>", "tags": "indexed<set<string>>", "year": "indexed<variant<int>>"}}
    server.start()

    def query(*words, status=0):
        command = [server.process.args[0], "query", server.address, "item", "--space", space, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == status, done.stderr
        return done.stderr if status else [json.loads(line) for line in done.stdout.splitlines()]

    try:
        for k in range(1, 6):
            changes = ["n", "add", str(k), ",", "tags", "insert", f"t{k % 2}", ",", "year", "set", str(k) if k > 1 else "null"]
            server.run("set", "--space", space, "item", f"i{k}", *changes)
        assert "no index 'n'" in query("n__gte=4", status=1)
        assert query("n__gte=4", "--scan", "--count") == [2]
        assert ask("GET", f"{server.url}/v1/{space}/item?from.n=4&count") == {"count": 2}
        eventually(lambda: [(i["index"], i["percent_built"]) for i in server.run("indexes")] == [("n", 100)])
        assert query("--order", "n", "--descending", "--limit", "1") == [{"key": "i5", "value": 5}]
        assert [row["object"]["n"] for row in query("year__in=2,3", "--scan", "--objects")] == [2, 3]
        assert query("year__isnull", "--scan") == [{"key": "i1", "value": None}]
        assert query("--count-by", "tags", "--scan", "--limit", "1") == [{"value": "t1", "count": 3}]
        assert "'n' cannot have the value 'x'" in query("n=x", status=1)
        checked = server.run("verify", status=1)["indexes"]  # there is no peer
        assert checked["sound"] > 0 and not checked["damaged"]
        assert "no index 'm'" in server.run("indexes drop", "item", "m", "--space", space, status=1)
        server.run("indexes drop", "item", "n", "--space", space)
        assert server.run("indexes") == []
        assert query("n__gte=4", "--build", "--count") == query("n__gte=4", "--count") == [2]
    finally:
        server.stop()


def test_a_kept_query_follows_its_node_through_a_restart():
    class Score(dunlin.Object):
        points: dunlin.Indexed[int]

    node = dunlin.Node()
    best = node.all(Score).order_by("points", descending=True).limit(1)
    for key in "ada", "bob":
        with node:
            node.open(Score, key).points = 7
            assert best.rows() == best.rows() == [(key, 7)]


def test_a_where_without_conditions_changes_nothing(node):
    for k in range(1, 10):
        write(node, f"p{k}", k)
    assert node.all(Post).where().count() == node.all(Post).where(None).count() == 9
    assert node.all(Post).where(likes__gt=7).where().count() == 2


def test_a_second_bound_never_widens_a_query(node):
    for k in range(1, 10):
        write(node, f"p{k}", k)
    by_likes = node.all(Post).order_by("likes")
    for query in by_likes.at_least(4).at_most(5), by_likes.at_least(2).at_most(8).at_least(4).at_most(5):
        assert query.at_least(1).at_most(9).rows() == [("p4", 4), ("p5", 5)]


def test_a_search_form_may_have_more_combinations_than_there_is_room_for_indexes():
    filters, orders = ["brand", "color", "size", "shop", "state"], ["price", "added", "rating"]
    product = type("Product", (dunlin.Object,), {"__annotations__": dict.fromkeys(filters + orders, dunlin.Indexed[int])})
    rows = [{name: int(k % 97 > at) for at, name in enumerate(filters)} | {name: k * (at + 2) % 2003 for at, name in enumerate(orders)} for k in range(2000)]
    combinations = [chosen for size in range(5, 0, -1) for chosen in itertools.combinations(filters, size)]
    with dunlin.Node(data="state", memory=5 << 20) as node:
        node.create_many(product, rows)
        for chosen, order in itertools.product(combinations, orders):
            page = node.all(product).where(**dict.fromkeys(chosen, 1)).order_by(order).limit(20).page()
            assert [getattr(one, order) for one in page] == sorted(row[order] for row in rows if all(map(row.get, chosen)))[:20]


def test_a_json_field_is_null_if_it_reads_as_none(node):
    class Probe(dunlin.Object):
        result: dunlin.Json

    node.create(Probe, "unwritten")
    for key, result in {"none": None, "empty": "", "word": "null", "zero": 0}.items():
        node.create(Probe, key, result=result)
    probes = node.all(Probe).scan()
    for query in probes.where(result=None), probes.where(result__isnull=True):
        assert sorted(map(dunlin.key, query.page())) == ["none", "unwritten"]
    for query in probes.exclude(result=None), probes.where(result__isnull=False):
        assert sorted(map(dunlin.key, query.page())) == ["empty", "word", "zero"]
