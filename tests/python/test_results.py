"""A result is whole, or the call is refused."""

import asyncio
import sys

import dunlin
import pytest


class Ranked(dunlin.Object):
    points: dunlin.Indexed[int]


def filled(space, count):
    keys = [f"{number:05}" for number in range(count)]
    for key in keys:
        space.open(Ranked, key).points = 1 + int(key) // 7
    return keys


@pytest.fixture(params=["main", "sharded"])
def space(request, node):
    made = node if request.param == "main" else node.sharded("ranks", shards=4, copies=1)
    made.declare(Ranked)
    return made


def test_a_limit_and_a_loop_give_all_rows(space):
    keys = filled(space, 10_050)
    objects = space.all(Ranked)
    query = objects.order_by("points")
    assert objects.keys(limit=20_000) == list(objects) == keys
    assert [row.key for row in query.skip(1).limit(sys.maxsize * 4).rows()] == keys[1:]
    assert [row.key for row in objects.order_by("points", descending=True)] == keys[::-1]
    assert [row.key for row in query.limit(2500).skip(3)] == keys[3:2503]
    assert objects.keys(limit=0) == list(query.limit(0)) == list(objects.where(points=-1)) == []
    with pytest.raises(ValueError, match="limit is -1"):
        query.limit(-1)

    async def awaited():
        return [key async for key in objects], [row.key async for row in query]

    assert asyncio.run(awaited()) == (keys, keys)


def test_a_read_without_a_limit_gives_all_results(space):
    keys = filled(space, 1200)
    objects = space.all(Ranked)
    query = objects.order_by("points")
    assert objects.keys() == [row.key for row in query.rows()] == list(map(dunlin.key, query.page())) == keys
    assert sum(one.objects for one in objects.count_by("points")) == 1200
    assert len(query.limit(100).rows()) == len(objects.count_by("points", limit=100)) == 100
    with pytest.raises(dunlin.BadCall, match=r"limit\(100\)\.watch\(\)"):
        query.watch()


def test_it_refuses_more_than_100_000(node):
    node.create_many(Ranked, ({"points": number} for number in range(100_001)))
    objects = node.all(Ranked)
    query = objects.order_by("points")
    for read in objects.keys, query.rows, query.without_total().page, lambda: objects.count_by("points"):
        with pytest.raises(dunlin.BadCall, match="more than 100,000 results; give it a limit"):
            read()
    assert len(query.skip(1).rows()) == 100_000
    assert len(query.limit(200_000).rows()) == 100_001


def test_a_query_has_no_truth_value(node):
    objects = node.all(Ranked)
    for query in objects, objects.where(points=1), objects.objects():
        with pytest.raises(TypeError, match=r"exists\(\)"):
            bool(query)


LOOPS = {
    "keys": lambda objects: objects,
    "json": lambda objects: (key for key, _ in objects.json()),
    "objects": lambda objects: map(dunlin.key, objects.objects()),
    "rows": lambda objects: (row.key for row in objects.order_by("points")),
    "json of rows": lambda objects: (key for key, _ in objects.order_by("points").json()),
    "objects of rows": lambda objects: map(dunlin.key, objects.order_by("points").objects()),
}


@pytest.mark.parametrize("loop", LOOPS)
def test_a_loop_leaves_out_what_its_node_creates(node, loop):
    keys = filled(node, 1200)
    met = []
    for key in LOOPS[loop](node.all(Ranked)):
        met.append(key)
        node.open(Ranked, f"opened for {key}").points = 1000
        node.create(Ranked, points=1000)
        assert len(met) <= len(keys)
    assert sorted(met) == keys
    assert sum(1 for _ in LOOPS[loop](node.all(Ranked))) == 3 * len(keys)


def test_a_loop_that_moves_its_objects_meets_each_once(node):
    keys = filled(node, 1200)
    met = []
    for row in node.all(Ranked).order_by("points").limit(5000):
        node.open(Ranked, row.key).points = row.value + 500
        met.append(row.key)
    assert met == keys
