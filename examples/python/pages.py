"""Counts visits with FastAPI. Run: uvicorn pages:app --workers 4"""

import dunlin
from fastapi import FastAPI


class Page(dunlin.Object):
    title: str
    visits: dunlin.Indexed[dunlin.Counter]


node = dunlin.Node(data="state/")
app = FastAPI(lifespan=node.lifespan)


@app.post("/pages/{key}")
async def visit(key: str) -> Page:
    page = await node.aopen(Page, key)
    page.visits += 1
    return page


@app.get("/pages/{key}")
async def show(key: str) -> Page:
    return await node.aopen(Page, key)


@app.get("/top")
async def top() -> dict[str, int]:
    rows = await node.all(Page).order_by(Page.visits, descending=True).limit(10).arows()
    return {row.key: row.value for row in rows}
