"""The routes of Conduit. Run it in this folder: uvicorn main:app --workers 3"""

import asyncio
import re
import secrets
from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Annotated, Any

import accounts
import dunlin
from fastapi import (
    APIRouter,
    Body,
    Depends,
    FastAPI,
    Header,
    HTTPException,
    Query,
    Request,
)
from fastapi.exceptions import RequestValidationError
from fastapi.responses import JSONResponse
from models import Article, Comment, User, node, now
from pydantic import BaseModel, Field

app = FastAPI(lifespan=node.lifespan)
api = APIRouter(prefix="/api")

Json = dict[str, Any]
Word = Annotated[str, Field(min_length=1, max_length=100)]
Prose = Annotated[str, Field(max_length=100_000)]
Tags = Annotated[list[Word], Field(max_length=100)]
Limit = Annotated[int, Query(ge=1, le=100)]
Offset = Annotated[int, Query(ge=0, le=100_000)]


class Login(BaseModel):
    email: Word
    password: Word


class NewUser(Login):
    username: Word


class UserChanges(BaseModel):
    email: Word = ""
    password: Word = ""
    username: Word = ""
    bio: Prose | None = None
    image: Prose | None = None


class NewArticle(BaseModel):
    title: Word
    description: Prose
    body: Prose
    tags: Tags = Field([], alias="tagList")


class ArticleChanges(BaseModel):
    title: Word = ""
    description: Prose = ""
    body: Prose = ""
    tags: Tags = Field([], alias="tagList")


class NewComment(BaseModel):
    body: Prose


# ---- errors


def refusal(status: int, *texts: str) -> JSONResponse:
    return JSONResponse({"errors": {"body": texts}}, status)


@app.exception_handler(dunlin.NotFound)
async def not_found(_: Request, error: dunlin.NotFound) -> JSONResponse:
    return refusal(404, f"no such {error.type.lower()}")


@app.exception_handler(dunlin.Taken)
async def taken(_: Request, error: dunlin.Taken) -> JSONResponse:
    return refusal(422, f"{error.field} has already been taken")


@app.exception_handler(RequestValidationError)
async def invalid(_: Request, error: RequestValidationError) -> JSONResponse:
    return refusal(422, *(f"{one['loc'][-1]}: {one['msg']}" for one in error.errors()))


@app.exception_handler(dunlin.NoMajority)
@app.exception_handler(dunlin.NoHolder)
@app.exception_handler(dunlin.Overloaded)
@app.exception_handler(dunlin.TimedOut)
@app.exception_handler(dunlin.UnknownOutcome)
async def unavailable(_: Request, __: Exception) -> JSONResponse:
    return refusal(503, "try again later")


# ---- what a request is about


async def visitor(authorization: Annotated[str, Header()] = "") -> User | None:
    if not authorization:
        return None
    if not (key := accounts.user_in(authorization.rpartition(" ")[2])):
        raise HTTPException(401)
    try:
        return await node.aget(User, key)
    except dunlin.NotFound:  # the user was erased
        raise HTTPException(401) from None


Visitor = Annotated[User | None, Depends(visitor)]


async def member(user: Visitor) -> User:
    if user is None:
        raise HTTPException(401)
    return user


async def article_of(slug: str) -> Article:
    return dunlin.snapshot(await node.aget(Article, slug=slug))


Me = Annotated[User, Depends(member)]
Found = Annotated[Article, Depends(article_of)]


def must_own(user: User, thing: Article | Comment) -> None:
    if thing.author != user:
        raise HTTPException(403)


# ---- answers


def stamp(time: datetime) -> str:
    return time.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def user_json(u: User) -> Json:
    token = accounts.token_for(dunlin.key(u))
    return {"user": {"email": u.email, "username": u.username, "bio": u.bio, "image": u.image, "token": token}}


def profile_json(u: User, me: User | None) -> Json:
    return {"username": u.username, "bio": u.bio, "image": u.image, "following": me is not None and u in me.following}


def summary_json(a: Article, author: User, me: User | None) -> Json:
    return {
        "slug": a.slug,
        "title": a.title,
        "description": a.description,
        "tagList": sorted(a.tags),
        "createdAt": stamp(a.created),
        "updatedAt": stamp(a.updated),
        "favorited": me is not None and me in a.fans,
        "favoritesCount": len(a.fans),
        "author": profile_json(author, me),
    }


async def article_json(found: Article, me: User | None) -> Json:
    a = dunlin.snapshot(found)
    return {"article": summary_json(a, await node.aget(a.author), me) | {"body": a.body}}


async def page_json(query: dunlin.Query[Article], me: User | None, limit: int, offset: int) -> JSONResponse:
    page = await query.skip(offset).limit(limit).apage()
    authors = await node.aload(a.author for a in page)
    found = [summary_json(a, authors[a.author], me) for a in page if a.author in authors]
    return JSONResponse({"articles": found, "articlesCount": page.total})


def comment_json(c: Comment, author: User, me: User | None) -> Json:
    time = stamp(c.created)
    shown = {"id": int(dunlin.key(c)), "body": c.body, "createdAt": time, "updatedAt": time}
    return shown | {"author": profile_json(author, me)}


# ---- users


@api.post("/users", status_code=201)
async def register(user: Annotated[NewUser, Body(embed=True)]) -> Json:
    hashed = await asyncio.to_thread(accounts.hash_of, user.password)
    return user_json(await node.acreate(User, username=user.username, email=user.email, password_hash=hashed))


@api.post("/users/login")
async def login(user: Annotated[Login, Body(embed=True)]) -> Json:
    try:
        known = await node.aget(User, email=user.email)
    except dunlin.NotFound:
        raise HTTPException(401) from None
    if not await asyncio.to_thread(accounts.is_password, user.password, known.password_hash):
        raise HTTPException(401)
    return user_json(known)


@api.get("/user")
async def current(me: Me) -> Json:
    return user_json(me)


@api.put("/user")
async def change_user(me: Me, user: Annotated[UserChanges, Body(embed=True)]) -> Json:
    changes = user.model_dump(exclude_unset=True, exclude={"password"})
    if user.password:
        changes["password_hash"] = await asyncio.to_thread(accounts.hash_of, user.password)
    return user_json(await node.aupdate(me, **changes))


@api.get("/profiles/{username}")
async def profile(username: str, me: Visitor) -> Json:
    return {"profile": profile_json(await node.aget(User, username=username), me)}


@api.post("/profiles/{username}/follow")
@api.delete("/profiles/{username}/follow")
async def follow(username: str, me: Me, request: Request) -> Json:
    other = await node.aget(User, username=username)
    (me.following.add if request.method == "POST" else me.following.discard)(dunlin.ref(other))
    return {"profile": profile_json(other, me)}


# ---- articles


@api.get("/articles")
async def articles(
    me: Visitor, tag: str = "", author: str = "", favorited: str = "", limit: Limit = 20, offset: Offset = 0
) -> JSONResponse:
    wanted: Json = {"tags": tag} if tag else {}
    try:
        for field, name in (("author", author), ("fans", favorited)):
            if name:
                wanted[field] = await node.aget(User, username=name)
    except dunlin.NotFound:
        return JSONResponse({"articles": [], "articlesCount": 0})
    chosen = node.all(Article).where(**wanted) if wanted else node.all(Article)
    return await page_json(chosen.order_by(Article.created, descending=True), me, limit, offset)


@api.get("/articles/feed")
async def feed(me: Me, limit: Limit = 20, offset: Offset = 0) -> JSONResponse:
    chosen = node.all(Article).where(Article.author).one_of(me.following)
    return await page_json(chosen.order_by(Article.created, descending=True), me, limit, offset)


async def with_slug(title: str, write: Callable[[str], Awaitable[Article]]) -> Article:
    slug = re.sub(r"\W+", "-", title.lower()).strip("-") or "article"
    try:
        return await write(slug if slug != "feed" else "feed-1")
    except dunlin.Taken:
        return await write(f"{slug}-{secrets.token_hex(4)}")


@api.post("/articles", status_code=201)
async def publish(me: Me, article: Annotated[NewArticle, Body(embed=True)]) -> Json:
    made = await with_slug(article.title, lambda slug: node.acreate(Article, slug=slug, author=me, **dict(article)))
    return await article_json(made, me)


@api.get("/articles/{slug}")
async def show(me: Visitor, found: Found) -> Json:
    return await article_json(found, me)


@api.put("/articles/{slug}")
async def edit(me: Me, found: Found, article: Annotated[ArticleChanges, Body(embed=True)]) -> Json:
    must_own(me, found)
    changes = article.model_dump(exclude_unset=True) | {"updated": now()}
    if article.title in ("", found.title):
        return await article_json(await node.aupdate(found, **changes), me)
    return await article_json(await with_slug(article.title, lambda slug: node.aupdate(found, slug=slug, **changes)), me)


@api.delete("/articles/{slug}", status_code=204)
async def delete(me: Me, found: Found) -> None:
    must_own(me, found)
    await node.aerase(found)


@api.post("/articles/{slug}/favorite")
@api.delete("/articles/{slug}/favorite")
async def favorite(me: Me, found: Found, request: Request) -> Json:
    await found.favor(dunlin.ref(me), request.method == "POST")
    return await article_json(await node.aget(dunlin.ref(found)), me)


@api.get("/tags")
async def tags() -> Json:
    return {"tags": [one.value for one in await node.all(Article).acount_by(Article.tags, limit=20)]}


# ---- comments


@api.get("/articles/{slug}/comments")
async def comments(me: Visitor, found: Found) -> Json:
    page = await node.all(Comment).where(article=found).order_by(Comment.created).limit(1000).apage()
    authors = await node.aload(c.author for c in page)  # a cascade erases the comments shortly after their author
    return {"comments": [comment_json(c, authors[c.author], me) for c in page if c.author in authors]}


@api.post("/articles/{slug}/comments")
async def add_comment(me: Me, found: Found, comment: Annotated[NewComment, Body(embed=True)]) -> Json:
    number = await node.anext_number("comments")
    made = await node.acreate(Comment, str(number), article=found, author=me, body=comment.body)
    return {"comment": comment_json(dunlin.snapshot(made), me, me)}


@api.delete("/articles/{slug}/comments/{number}", status_code=204)
async def delete_comment(me: Me, found: Found, number: int) -> None:
    comment = dunlin.snapshot(await node.aget(Comment, str(number)))
    if comment.article != found:
        raise HTTPException(404)
    must_own(me, comment)
    await node.aerase(comment)


app.include_router(api)
