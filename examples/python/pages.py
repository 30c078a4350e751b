"""Counts visits with FastAPI. Run: uvicorn pages:app --workers 4"""

import dunlin
from fastapi import FastAPI, Header


class Page(dunlin.Object):
    title: str
    visits: dunlin.Indexed[dunlin.Counter]


node = dunlin.Node(data="state/")
app = FastAPI(lifespan=node.lifespan)


@app.post("/pages/{key}")
async def visit(key: str) -> dict[str, int | str]:
    page = await node.aopen(Page, key)
    page.visits += 1
    receipt = node.receipt()
    await receipt.asaved()
    return {"visits": page.visits, "token": receipt.token}


@app.get("/pages/{key}")
async def show(key: str, token: str = Header("")) -> dict[str, object]:
    if token:  # another worker may have taken this client's last visit
        await node.areach(token)
    return dict(await node.aopen(Page, key))


@app.get("/top")
async def top() -> dict[str, int]:
    rows = await node.all(Page).order_by("visits", descending=True).limit(10).arows()
    return {row.key: row.value for row in rows}
