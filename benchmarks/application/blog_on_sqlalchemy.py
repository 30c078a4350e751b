"""The blog on the ORM of SQLAlchemy, with a session for each request. Relations are loaded eagerly, so a list takes few queries."""

import os
from collections.abc import AsyncIterator
from datetime import UTC, datetime
from typing import Annotated, Any

from blog_routes import Json, NewArticle, add_routes, required, stamp, user_id
from fastapi import Depends, FastAPI
from sqlalchemy import DateTime, ForeignKey, func, orm, select
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Mapped, mapped_column, relationship

Id = Annotated[int, mapped_column(primary_key=True)]
Time = Annotated[datetime, mapped_column(DateTime(timezone=True), default=lambda: datetime.now(UTC))]


class Base(orm.DeclarativeBase):
    pass


class Follow(Base):
    __tablename__ = "follows"
    follower: Mapped[Id] = mapped_column(ForeignKey("users.id"))
    followed: Mapped[Id]


class User(Base):
    __tablename__ = "users"
    id: Mapped[Id]
    username: Mapped[str]
    email: Mapped[str]
    password_hash: Mapped[str]
    bio: Mapped[str | None]
    image: Mapped[str | None]
    following: Mapped[list[Follow]] = relationship()


class Tag(Base):
    __tablename__ = "tags"
    article_id: Mapped[Id] = mapped_column(ForeignKey("articles.id"))
    name: Mapped[str] = mapped_column(primary_key=True)


class Fan(Base):
    __tablename__ = "fans"
    article_id: Mapped[Id] = mapped_column(ForeignKey("articles.id"))
    user_id: Mapped[Id]


class Article(Base):
    __tablename__ = "articles"
    id: Mapped[Id]
    slug: Mapped[str]
    author_id: Mapped[int] = mapped_column(ForeignKey("users.id"))
    title: Mapped[str]
    description: Mapped[str]
    body: Mapped[str]
    created: Mapped[Time]
    updated: Mapped[Time]
    author: Mapped[User] = relationship(lazy="joined")
    tags: Mapped[list[Tag]] = relationship(lazy="selectin")
    fans: Mapped[list[Fan]] = relationship(lazy="selectin")


class Comment(Base):
    __tablename__ = "comments"
    id: Mapped[Id]
    article_id: Mapped[int]
    author_id: Mapped[int] = mapped_column(ForeignKey("users.id"))
    body: Mapped[str]
    created: Mapped[Time]
    author: Mapped[User] = relationship(lazy="joined")


class Store:
    def __init__(self, db: AsyncSession, me: Any) -> None:
        self.db, self.me = db, me

    def profile_json(self, u: User) -> Json:
        following = bool(self.me) and any(one.followed == u.id for one in self.me.following)
        return {"username": u.username, "bio": u.bio, "image": u.image, "following": following}

    def summary_json(self, a: Article) -> Json:
        return {
            "slug": a.slug,
            "title": a.title,
            "description": a.description,
            "tagList": sorted(tag.name for tag in a.tags),
            "createdAt": stamp(a.created),
            "updatedAt": stamp(a.updated),
            "favorited": self.likes(a),
            "favoritesCount": len(a.fans),
            "author": self.profile_json(a.author),
        }

    def article_json(self, a: Article) -> Json:
        return self.summary_json(a) | {"body": a.body}

    def comment_json(self, c: Comment) -> Json:
        time = stamp(c.created)
        return {"id": c.id, "body": c.body, "createdAt": time, "updatedAt": time, "author": self.profile_json(c.author)}

    def likes(self, a: Article) -> bool:
        return bool(self.me) and any(fan.user_id == self.me.id for fan in a.fans)

    async def by_slug(self, what: Any, slug: str) -> Any:
        return required(await self.db.scalar(select(what).where(Article.slug == slug)))

    async def saved(self, made: Any) -> Any:
        self.db.add(made)
        await self.db.commit()
        return made

    async def register(self, name: str, email: str, password_hash: str) -> Any:
        return (await self.saved(User(username=name, email=email, password_hash=password_hash))).id

    async def profile(self, name: str) -> Json:
        return self.profile_json(required(await self.db.scalar(select(User).where(User.username == name))))

    async def articles(self, tag: str, limit: int, offset: int) -> tuple[list[Json], Any]:
        wanted = [Article.tags.any(Tag.name == tag)] if tag else []
        found = await self.db.scalars(select(Article).where(*wanted).order_by(Article.created.desc()).limit(limit).offset(offset))
        return list(map(self.summary_json, found)), await self.db.scalar(select(func.count(Article.id)).where(*wanted))

    async def article(self, slug: str) -> Json:
        return self.article_json(await self.by_slug(Article, slug))

    async def publish(self, slug: str, new: NewArticle) -> Json:
        fields = dict(new) | {"tags": [Tag(name=name) for name in new.tags]}
        return self.article_json(await self.saved(Article(slug=slug, author=self.me, fans=[], **fields)))

    async def favor(self, slug: str) -> Json:
        found = await self.by_slug(Article, slug)
        if not self.likes(found):
            found.fans.append(Fan(user_id=self.me.id))
        return self.article_json(await self.saved(found))

    async def comments(self, slug: str) -> list[Json]:
        chosen = select(Comment).where(Comment.article_id == await self.by_slug(Article.id, slug))
        return list(map(self.comment_json, await self.db.scalars(chosen.order_by(Comment.created).limit(1000))))

    async def add_comment(self, slug: str, body: str) -> Json:
        return self.comment_json(await self.saved(Comment(article_id=await self.by_slug(Article.id, slug), author=self.me, body=body)))


engine = create_async_engine(os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+asyncpg:"))


async def store(me: Annotated[int | None, Depends(user_id)]) -> AsyncIterator[Store]:
    async with AsyncSession(engine, expire_on_commit=False) as db:
        yield Store(db, me and required(await db.get(User, me, options=[orm.joinedload(User.following)])))


app = FastAPI()
add_routes(app, store)
