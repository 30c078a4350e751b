"""Routes that differ only in their use of dunlin."""

from typing import Any

import dunlin
from fastapi import FastAPI


class Page(dunlin.Object):
    visits: dunlin.Counter


node = dunlin.Node()
app = FastAPI(on_startup=[node.astart], on_shutdown=[node.astop])  # Debian's FastAPI has no `lifespan`


@app.get("/{kind}/{key}")
async def answer(kind: str, key: str) -> Any:
    if kind == "constant":
        return {"visits": 1}
    page = await node.aopen(Page, key)
    if kind == "write":
        page.visits += 1
    return {"visits": page.visits}
