"""The blog in hand-written SQL, with one connection from a pool for each request."""

import contextlib
import os
from collections.abc import AsyncIterator
from typing import Annotated, Any

import asyncpg
from blog_routes import Json, NewArticle, add_routes, required, stamp, user_id
from fastapi import Depends, FastAPI

PROFILE = "username, bio, image, exists(select from follows where follower = $1 and followed = u.id) following"
SUMMARY = f"""slug, title, description, created, updated, {PROFILE},
    array(select name from tags where article_id = a.id order by name) tags,
    exists(select from fans where article_id = a.id and user_id = $1) favorited,
    (select count(*) from fans where article_id = a.id) fans
    from articles a join users u on u.id = author_id"""


def profile_json(row: Any) -> Json:
    return {"username": row["username"], "bio": row["bio"], "image": row["image"], "following": row["following"]}


def summary_json(row: Any) -> Json:
    return {
        "slug": row["slug"],
        "title": row["title"],
        "description": row["description"],
        "tagList": row["tags"],
        "createdAt": stamp(row["created"]),
        "updatedAt": stamp(row["updated"]),
        "favorited": row["favorited"],
        "favoritesCount": row["fans"],
        "author": profile_json(row),
    }


def comment_json(row: Any, author: Any) -> Json:
    time = stamp(row["created"])
    return {"id": row["id"], "body": row["body"], "createdAt": time, "updatedAt": time, "author": profile_json(author)}


class Store:
    def __init__(self, db: Any, me: int | None, user: Any) -> None:
        self.db, self.me, self.user = db, me, user

    async def id_of(self, slug: str) -> Any:
        return required(await self.db.fetchval("select id from articles where slug = $1", slug))

    async def register(self, *values: str) -> Any:
        return await self.db.fetchval("insert into users(username, email, password_hash) values ($1, $2, $3) returning id", *values)

    async def profile(self, name: str) -> Json:
        return profile_json(required(await self.db.fetchrow(f"select {PROFILE} from users u where username = $2", self.me, name)))

    async def articles(self, tag: str, limit: int, offset: int) -> tuple[list[Json], int]:
        where, tags = ("where a.id in (select article_id from tags where name = $4)", [tag]) if tag else ("", [])
        rows = await self.db.fetch(f"select {SUMMARY} {where} order by created desc limit $2 offset $3", self.me, limit, offset, *tags)
        total = await self.db.fetchval(f"select count(*) from {'tags where name = $1' if tag else 'articles'}", *tags)
        return list(map(summary_json, rows)), total

    async def article(self, slug: str) -> Json:
        row = required(await self.db.fetchrow(f"select body, {SUMMARY} where slug = $2", self.me, slug))
        return summary_json(row) | {"body": row["body"]}

    async def publish(self, slug: str, new: NewArticle) -> Json:
        insert = """with made as (insert into articles(slug, author_id, title, description, body) values ($1, $2, $3, $4, $5) returning id)
            insert into tags select id, unnest($6::text[]) from made"""
        await self.db.execute(insert, slug, self.me, new.title, new.description, new.body, new.tags)
        return await self.article(slug)

    async def favor(self, slug: str) -> Json:
        await self.db.execute("insert into fans select id, $2 from articles where slug = $1 on conflict do nothing", slug, self.me)
        return await self.article(slug)

    async def comments(self, slug: str) -> list[Json]:
        select = f"select c.id, body, created, {PROFILE} from comments c join users u on u.id = author_id"
        rows = await self.db.fetch(f"{select} where article_id = $2 order by created limit 1000", self.me, await self.id_of(slug))
        return [comment_json(row, row) for row in rows]

    async def add_comment(self, slug: str, body: str) -> Json:
        insert = "insert into comments(article_id, author_id, body) select id, $2, $3 from articles where slug = $1 returning *"
        return comment_json(required(await self.db.fetchrow(insert, slug, self.me, body)), self.user)


@contextlib.asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    async with asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=2, max_size=10) as app.state.pool:
        yield


async def store(me: Annotated[int | None, Depends(user_id)]) -> AsyncIterator[Store]:
    async with app.state.pool.acquire() as db:
        yield Store(db, me, me and required(await db.fetchrow(f"select {PROFILE} from users u where id = $1", me)))


app = FastAPI(lifespan=lifespan)
add_routes(app, store)
