"""What each host runs. With this save_delay, only an orderly end saves the last additions."""

import asyncio
import os

import dunlin


class Page(dunlin.Object):
    visits: dunlin.Counter


node = dunlin.Node(data="state", save_delay=10, workers=0 if "NO_FILE" in os.environ else None)


def add():
    node.open(Page, "home").visits += 1
    return os.getpid()


def add_and_fail():
    add()
    raise ValueError("on purpose")


def offer_functions():
    shards = node.sharded("shards", shards=1, copies=1)

    @shards.function
    def plain(here: dunlin.Space, key: str) -> str:
        return key

    @shards.function
    async def awaited(here: dunlin.Space, key: str) -> str:
        await asyncio.sleep(0)
        await here.aopen(Page, key)
        return key

    return lambda: plain("o") + awaited("k")
