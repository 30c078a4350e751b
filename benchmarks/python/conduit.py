"""Measures examples/python/conduit with many articles. Run it with `./run bench conduit`.

Requests go straight to the ASGI application, with its middleware. Times are the CPU time of the process, with all its
threads. Each first list runs in a new process, after a clean stop. The files are in the cache of the system.
"""

import argparse
import asyncio
import importlib
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

USERS, FOLLOWED, TAGS, AT_ONCE = 2000, 200, 500, 200
LISTS = {"all": "", "by tag": "?tag=tag7", "by author": "?author=user7", "feed of 200 authors": "/feed"}
PARTS = ["fill", *LISTS, "cold opens"]


class Conduit:
    def __init__(self) -> None:
        sys.path.insert(0, str(Path(__file__).parents[2] / "examples/python/conduit"))
        self.main: Any = importlib.import_module("main")
        self.node = self.main.node

    async def get(self, target: str) -> Any:
        path, _, query = target.partition("?")
        headers = [(b"authorization", f"Token {self.main.accounts.token_for('u0')}".encode())]
        scope = {"type": "http", "method": "GET", "path": path, "query_string": query.encode(), "headers": headers}
        sent: list[dict[str, Any]] = []

        async def receive() -> dict[str, Any]:
            return {"type": "http.request"}

        async def send(message: dict[str, Any]) -> None:
            sent.append(message)

        await self.main.app(scope, receive, send)
        assert sent[0]["status"] == 200, sent
        return json.loads(sent[1]["body"])

    async def list(self, name: str) -> None:
        assert (await self.get("/api/articles" + LISTS[name]))["articles"]

    async def publish(self, k: int) -> None:
        tags = {f"tag{k * step % TAGS}" for step in (1, 7, 11)}
        fields = {"title": f"Article {k}", "description": "About", "body": os.urandom(1000).hex(), "tags": tags}
        await self.node.acreate(self.main.Article, slug=f"article-{k}", author=f"u{k % USERS}", **fields)

    async def fill(self, count: int) -> dict[str, float]:
        for k in range(USERS):
            following = {f"u{n}" for n in range(FOLLOWED) if k == 0}
            await self.node.acreate(self.main.User, f"u{k}", username=f"user{k}", email=f"{k}@a.test", following=following)
        begin = time.process_time()
        for first in range(0, count, AT_ONCE):
            await asyncio.gather(*map(self.publish, range(first, min(first + AT_ONCE, count))))
        spent = time.process_time() - begin
        for name in LISTS:  # builds the indexes
            await self.list(name)
        return {f"create an article, {AT_ONCE} at once": spent / count}

    async def lists(self, name: str) -> dict[str, float]:
        await self.get("/api/user")  # FastAPI prepares its routes at the first request
        first = await cpu_time(lambda: self.list(name))
        later = [await cpu_time(lambda: self.list(name)) for _ in range(500)]
        medians = {"the next 50": statistics.median(later[:50]), "after 450": statistics.median(later[-50:])}
        return {f"{name}, {when}": spent for when, spent in ({"first after a restart": first} | medians).items()}

    async def cold_opens(self) -> dict[str, float]:
        keys = (await self.node.all(self.main.Article).akeys(limit=2000))[::10]
        await asyncio.sleep(2)  # so the background work of the start is not counted
        begin = time.process_time()
        for key in keys:
            with self.node.atomic():
                assert self.node.open(self.main.Article, key).slug
        return {"open a cold article in an atomic": (time.process_time() - begin) / len(keys)}


async def cpu_time(work: Callable[[], Awaitable[None]]) -> float:
    begin = time.process_time()
    await work()
    return time.process_time() - begin


async def run_part(part: str, count: int) -> dict[str, float]:
    conduit = Conduit()
    async with conduit.node.lifespan(conduit.main.app):
        if part in LISTS:
            return await conduit.lists(part)
        return await (conduit.fill(count) if part == "fill" else conduit.cold_opens())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--articles", type=int, default=100_000)
    parser.add_argument("--part", choices=PARTS, help="runs only this, on the folder in DUNLIN_DATA")
    options = parser.parse_args()
    if options.part:
        print(json.dumps(asyncio.run(run_part(options.part, options.articles))))
        return
    with tempfile.TemporaryDirectory() as folder:
        for part in PARTS:
            command = [sys.executable, "-B", __file__, "--articles", str(options.articles), "--part", part]
            settings = os.environ | {"DUNLIN_DATA": folder + "/"}
            runs = [json.loads(subprocess.check_output(command, env=settings)) for _ in range(1 if part == "fill" else 3)]
            for name in runs[0]:
                print(f"| {name} | {statistics.median(run[name] for run in runs) * 1000:.2f} ms |", flush=True)


if __name__ == "__main__":
    main()
