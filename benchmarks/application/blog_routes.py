"""The routes of examples/python/conduit that the benchmark calls, for any store."""

import re
from collections.abc import Callable
from datetime import datetime
from typing import Annotated, Any

import accounts
from fastapi import APIRouter, Body, Depends, FastAPI, Header, HTTPException, Query
from fastapi.responses import JSONResponse
from pydantic import BaseModel, Field

Json = dict[str, Any]
Word = Annotated[str, Field(min_length=1, max_length=100)]
Prose = Annotated[str, Field(max_length=100_000)]


class NewArticle(BaseModel):
    title: Word
    description: Prose
    body: Prose
    tags: Annotated[list[Word], Field(max_length=100)] = Field([], alias="tagList")


class NewComment(BaseModel):
    body: Prose


def stamp(time: datetime) -> str:
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def required(found: Any) -> Any:
    if found is None:
        raise HTTPException(404)
    return found


async def user_id(authorization: Annotated[str, Header()] = "") -> int | None:
    if authorization and not accounts.user_in(authorization.rpartition(" ")[2]):
        raise HTTPException(401)
    return int(authorization.rpartition(" ")[2].partition(".")[0]) if authorization else None


def add_routes(app: FastAPI, store_of_request: Callable[..., Any]) -> None:
    """The dependency `store_of_request` also finds the user of the request."""
    api, store = APIRouter(prefix="/api"), Depends(store_of_request)

    @api.post("/users", status_code=201)
    async def register(user: Annotated[Json, Body(embed=True)], db: Any = store) -> Json:
        made = await db.register(user["username"], user["email"], accounts.hash_of(user["password"]))
        return {"user": {"token": accounts.token_for(str(made))}}

    @api.get("/profiles/{username}")
    async def profile(username: str, db: Any = store) -> Json:
        return {"profile": await db.profile(username)}

    @api.get("/articles")
    async def articles(
        tag: str = "", limit: Annotated[int, Query(ge=1, le=100)] = 20, offset: Annotated[int, Query(ge=0)] = 0, db: Any = store
    ) -> JSONResponse:
        found, total = await db.articles(tag, limit, offset)
        return JSONResponse({"articles": found, "articlesCount": total})

    @api.post("/articles", status_code=201)
    async def publish(article: Annotated[NewArticle, Body(embed=True)], db: Any = store) -> Json:
        return {"article": await db.publish(re.sub(r"\W+", "-", article.title.lower()), article)}

    @api.get("/articles/{slug}")
    async def show(slug: str, db: Any = store) -> Json:
        return {"article": await db.article(slug)}

    @api.post("/articles/{slug}/favorite")
    async def favorite(slug: str, db: Any = store) -> Json:
        return {"article": await db.favor(slug)}

    @api.get("/articles/{slug}/comments")
    async def comments(slug: str, db: Any = store) -> Json:
        return {"comments": await db.comments(slug)}

    @api.post("/articles/{slug}/comments")
    async def add_comment(slug: str, comment: Annotated[NewComment, Body(embed=True)], db: Any = store) -> Json:
        return {"comment": await db.add_comment(slug, comment.body)}

    app.include_router(api)
