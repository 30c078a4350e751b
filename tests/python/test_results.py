"""A result is whole, or dunlin says that it is not."""

import asyncio
import sys

import dunlin
import pytest

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")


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


def test_only_a_default_limit_that_cuts_warns(space):
    keys = filled(space, 1001)
    objects = space.all(Ranked)
    query = objects.order_by("points")
    for read, count in (objects.keys, 1000), (query.rows, 100), (query.watch().next, 100):
        with pytest.warns(RuntimeWarning, match=f"first {count} results") as warned:
            assert len(read()) == count
        assert warned[0].filename == __file__
    assert objects.keys(after=keys[0]) == keys[1:]
    assert len(query.skip(901).rows()) == len(query.limit(100).rows()) == 100


def test_a_loop_that_moves_its_objects_meets_each_once(node):
    keys = filled(node, 1200)
    met = []
    for row in node.all(Ranked).order_by("points").limit(5000):
        node.open(Ranked, row.key).points = row.value + 500
        met.append(row.key)
    assert met == keys
