"""The README's route as a side of kept.py. Tasks call the application, so no server and no client add to its time.

route.py empty | sqlite FILE | dunlin

It takes the lines `save N CLIENTS` and `total` of request.hpp.
"""

import asyncio
import os
import sqlite3
import sys
from collections.abc import Callable, Iterator, MutableMapping
from typing import Any

import dunlin
from fastapi import FastAPI

KEYS = [f"page{k}" for k in range(100)]
Message = MutableMapping[str, Any]
Service = tuple[FastAPI, Callable[[], int]]  # the function gives the sum of all visits


class Page(dunlin.Object):
    title: str
    visits: dunlin.Counter


def empty() -> Service:
    app = FastAPI()

    @app.post("/pages/{key}")
    async def visit(key: str):  # type: ignore[no-untyped-def]  # with an annotation, FastAPI would validate the result
        return {"visits": len(key)}

    return app, lambda: 0


def on_sqlite(path: str) -> Service:
    app, db = FastAPI(), sqlite3.connect(path, isolation_level=None, check_same_thread=False)
    db.executescript(
        "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
        "CREATE TABLE page(key TEXT PRIMARY KEY, title TEXT, visits INT) WITHOUT ROWID"
    )
    add = "INSERT INTO page VALUES(?, '', 1) ON CONFLICT DO UPDATE SET visits = visits + 1 RETURNING visits"

    @app.post("/pages/{key}")
    async def visit(key: str):  # type: ignore[no-untyped-def]
        return {"visits": db.execute(add, (key,)).fetchall()[0][0]}

    return app, lambda: int(db.execute("SELECT total(visits) FROM page").fetchone()[0])


def on_dunlin() -> Service:
    node = dunlin.Node(data=os.environ.pop("DUNLIN_DATA"))
    app = FastAPI(lifespan=node.lifespan)

    @app.post("/pages/{key}")
    async def visit(key: str):  # type: ignore[no-untyped-def]
        page = await node.aopen(Page, key)
        page.visits += 1
        return {"visits": page.visits}

    return app, lambda: sum(page.visits for page in node.open_many(Page, KEYS))


async def client(app: FastAPI, numbers: Iterator[int]) -> None:
    async def receive() -> Message:
        return {"type": "http.request", "body": b""}

    async def send(message: Message) -> None:
        if message.get("status", 200) != 200:
            raise RuntimeError(f"A request has failed: {message}")

    for number in numbers:
        path = f"/pages/{KEYS[number % len(KEYS)]}"
        scope = {"type": "http", "http_version": "1.1", "method": "POST", "scheme": "http", "path": path,
                 "raw_path": path.encode(), "root_path": "", "query_string": b"", "headers": [(b"host", b"localhost")]}
        await app(scope, receive, send)
        await asyncio.sleep(0)  # a server also returns to its event loop between the requests of a client


async def serve(app: FastAPI, total: Callable[[], int]) -> None:
    to_app: asyncio.Queue[Message] = asyncio.Queue()
    from_app: asyncio.Queue[Message] = asyncio.Queue()
    lifespan = asyncio.create_task(app({"type": "lifespan", "state": {}}, to_app.get, from_app.put))
    to_app.put_nowait({"type": "lifespan.startup"})
    if (answer := await from_app.get())["type"] != "lifespan.startup.complete":
        raise RuntimeError(f"The application did not start: {answer}")
    print("ready", flush=True)
    while words := (await asyncio.to_thread(sys.stdin.readline)).split():
        if words == ["total"]:
            print(await asyncio.to_thread(total), flush=True)
            continue
        numbers = iter(range(int(words[1])))
        await asyncio.gather(*(client(app, numbers) for _ in range(int(words[2]))))
        print(words[1], flush=True)
    to_app.put_nowait({"type": "lifespan.shutdown"})
    await lifespan


if __name__ == "__main__":
    services: dict[str, Callable[..., Service]] = {"empty": empty, "sqlite": on_sqlite, "dunlin": on_dunlin}
    asyncio.run(serve(*services[sys.argv[1]](*sys.argv[2:])))
