"""The blog's routes with fixed answers of the usual size. What they cost is the share of HTTP, FastAPI and JSON."""

from typing import Annotated

from blog_routes import Json, add_routes, user_id
from fastapi import Depends, FastAPI

TIMES = dict.fromkeys(["createdAt", "updatedAt"], "2026-01-01T00:00:00.000Z")
PROFILE = {"username": "user10", "bio": "", "image": "", "following": False}
SUMMARY: Json = {"slug": "article-100", "title": "Article 100", "description": "About", "tagList": ["tag1", "tag8"], "author": PROFILE}
SUMMARY |= TIMES | {"favorited": False, "favoritesCount": 0}
ARTICLE = SUMMARY | {"body": "x" * 2000}
COMMENT = TIMES | {"id": 1, "body": "x" * 100, "author": PROFILE}


class NoStore:
    async def register(self, *_: object) -> int:
        return 1

    async def profile(self, *_: object) -> Json:
        return PROFILE

    async def articles(self, *_: object) -> tuple[list[Json], int]:
        return [SUMMARY] * 20, 1000

    async def article(self, *_: object) -> Json:
        return ARTICLE

    async def comments(self, *_: object) -> list[Json]:
        return [COMMENT]

    async def add_comment(self, *_: object) -> Json:
        return COMMENT

    publish = favor = article


async def store(_me: Annotated[int | None, Depends(user_id)]) -> NoStore:
    return NoStore()


app = FastAPI()
add_routes(app, store)
