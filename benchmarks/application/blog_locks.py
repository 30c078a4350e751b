"""Prints how often a request of the example blog takes the lock of its node: blog_locks.py FOLDER"""

import asyncio
import importlib
import json
import os
import sys
from typing import Any

from blog_load import EXAMPLE, USERS, Request, mixed, publishing
from dunlin import _native

ARTICLES, REQUESTS = 200, 600


async def ask(app: Any, request: Request, tokens: list[str]) -> Any:
    """As a server would, but without a socket."""
    path, _, query = f"/api{request.path}".partition("?")
    headers = [(b"content-type", b"application/json")]
    if request.user is not None:
        headers.append((b"authorization", f"Token {tokens[request.user]}".encode()))
    method = "GET" if request.body is None else "POST"
    sent: list[dict[str, Any]] = []

    async def receive() -> dict[str, object]:
        return {"type": "http.request", "body": json.dumps(request.body).encode()}

    async def send(message: dict[str, Any]) -> None:
        sent.append(message)

    await app({"type": "http", "method": method, "path": path, "query_string": query.encode(), "headers": headers}, receive, send)
    if sent[0]["status"] >= 300:
        sys.exit(f"The blog answers {path} with {sent[0]['status']}.")
    return json.loads(sent[1]["body"])


async def main() -> None:
    os.environ.update(DUNLIN_DATA=sys.argv[1], CONDUIT_ROUNDS="1")
    sys.path.append(str(EXAMPLE))
    blog = importlib.import_module("main")
    async with blog.node.lifespan():
        users = [{"user": {"username": f"user{k}", "email": f"{k}@example.org", "password": "x"}} for k in range(USERS)]
        tokens = [(await ask(blog.app, Request(None, "/users", one), []))["user"]["token"] for one in users]
        for request in [*map(publishing, range(ARTICLES)), *(mixed(k, ARTICLES) for k in range(REQUESTS))]:
            await ask(blog.app, request, tokens)
        before = _native.lock_acquisitions()
        for k in range(REQUESTS, 2 * REQUESTS):
            await ask(blog.app, mixed(k, ARTICLES), tokens)
        print((_native.lock_acquisitions() - before) / REQUESTS)


if __name__ == "__main__":
    asyncio.run(main())
