"""The state of Conduit, the blog of the RealWorld project."""

import os
from datetime import UTC, datetime

import dunlin
from dunlin import Indexed, Ref, Unique

node = dunlin.Node(data=os.environ.get("DUNLIN_DATA", "state/"))


def now() -> datetime:
    return datetime.now(UTC)


class User(dunlin.Object, columns=["email", "bio", "following"]):
    username: Unique[str]
    email: Unique[str]
    password_hash: str = dunlin.field(secret=True)
    bio: str | None
    image: str | None
    following: dunlin.Set[Ref["User"]]


class Article(dunlin.Object, label="title", columns=["author", "tags", "created"]):
    slug: Unique[str]
    author: Ref[User] = dunlin.field(cascade=True)
    title: str
    description: str
    body: str
    tags: Indexed[dunlin.Set[str]]
    fans: dunlin.Set[Ref[User]] = dunlin.field(set_none=True)
    created: Indexed[datetime] = dunlin.field(default_factory=now)
    updated: datetime = dunlin.field(default_factory=now)

    @dunlin.method
    async def favor(self, user: Ref[User], is_fan: bool) -> None:
        if is_fan:
            self.fans.add(user)
        else:
            self.fans.discard(user)


class Comment(dunlin.Object, label="body", columns=["article", "author", "created"]):
    article: Ref[Article] = dunlin.field(cascade=True)
    author: Ref[User] = dunlin.field(cascade=True)
    body: str
    created: Indexed[datetime] = dunlin.field(default_factory=now)
