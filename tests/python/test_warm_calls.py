"""The short ways of warm calls give the same answers as the long ones."""

import asyncio
import random

import dunlin
import pytest


class Singer(dunlin.Object):
    name: dunlin.Unique[str]
    fans: dunlin.Indexed[dunlin.Set[int]]

    def __len__(self):
        raise NotImplementedError


def test_get_follows_a_value_from_one_object_to_the_next(pair):
    here, there = pair
    for key in "abcd":
        there.create(Singer, key, name="star")
        here.reach(there.receipt().token, 60)
        assert [dunlin.key(here.get(Singer, name="star")) for _ in range(3)] == [key] * 3
        old = there.get(Singer, key)
        there.update(old, name=key) if key in "ab" else there.erase(old)
        here.reach(there.receipt().token, 60)
        with pytest.raises(dunlin.NotFound):
            here.get(Singer, name="star")


@pytest.mark.parametrize("call", [lambda node: node.aget(Singer, name="star"), lambda node: node.aload(Singer, ["a"])])
def test_a_loop_of_warm_calls_lets_other_tasks_run(node, call):
    async def poll():
        await call(node)
        other = asyncio.create_task(asyncio.sleep(0))
        for _ in range(200):
            await call(node)
        return other.done()

    node.create(Singer, "a", name="star")
    assert asyncio.run(poll())


@pytest.mark.parametrize("size", [100, 10_000])  # the index is in memory, or only in the file
def test_the_index_of_a_large_set_follows_each_element(size):
    dice, fans = random.Random(size), set(range(size))
    with dunlin.Node(data="state") as node:
        node.create(Singer, "a", name="star", fans=fans)
    for _ in range(2):
        with dunlin.Node(data="state") as node:
            for fan in dice.choices(range(-20, 20), k=150):
                stored = node.get(Singer, "a").fans
                stored.discard(fan) if fan in fans else stored.add(fan)
                fans ^= {fan}
                for asked in fan, -fan:
                    page = node.all(Singer).where(fans=asked).limit(5).page()
                    assert len(page) == page.total == (asked in fans)
