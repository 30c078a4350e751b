"""A shared editor with formatted text. README.md says how to run it on two nodes."""

from pathlib import Path
from typing import Any, Literal

import dunlin
import dunlin.yjs
from fastapi import FastAPI
from fastapi.staticfiles import StaticFiles

node = dunlin.Node()
app = FastAPI(lifespan=node.lifespan)


def authorize(_scope: Any, _name: str) -> Literal["write"] | None:
    """A real application reads its session cookie from the scope, and decides by the name of the document."""
    return "write"


app.mount("/yjs", dunlin.yjs.Endpoint(node, authorize=authorize))
app.mount("/", StaticFiles(directory=Path(__file__).with_name("page"), html=True))
