"""The service of ../stack/app.py, with its state in dunlin."""

import dunlin
from fastapi import FastAPI, Response
from fastapi.responses import JSONResponse
from pydantic import BaseModel

node = dunlin.Node()
app = FastAPI(on_startup=[node.astart], on_shutdown=[node.astop])  # Debian's FastAPI has no `lifespan`


class Item(BaseModel):
    sku: str
    quantity: int


class Count(dunlin.Object):
    n: dunlin.Counter


class Cart(dunlin.Object):
    items: dunlin.Map[str, dunlin.Counter]


@app.get("/constant")
async def constant() -> Response:
    return Response('{"n":1}', media_type="application/json")


@app.get("/counter/{key}")
async def read_counter(key: str) -> Response:
    return JSONResponse({"n": (await node.aopen(Count, key)).n})


@app.post("/counter/{key}")
async def increment(key: str, wait: bool = True) -> Response:
    count = await node.aopen(Count, key)
    count.n += 1
    if wait:
        await node.receipt().asaved()
    return JSONResponse({"n": count.n})


@app.get("/cart/{key}")
async def read_cart(key: str) -> Response:
    return JSONResponse({"items": (await node.aopen(Cart, key)).items.copy()})


@app.post("/cart/{key}", status_code=204)
async def add_item(key: str, item: Item, wait: bool = True) -> Response:
    cart = await node.aopen(Cart, key)
    cart.items[item.sku] += item.quantity
    if wait:
        await node.receipt().asaved()
    return Response(status_code=204)
