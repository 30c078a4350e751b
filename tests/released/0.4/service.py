"""What 0.4 has added to the Python package, beside folder.py. It prints "ok". Never edited: see README.md."""

import asyncio
import contextlib
import wsgiref.util
from decimal import Decimal

import dunlin
import pydantic


class User(dunlin.Object):
    email: dunlin.Unique[str]
    code: str = dunlin.field(default_factory=lambda: "made")


class Article(dunlin.Object, erase_wins=True):
    title: str = "Untitled"
    author: dunlin.Ref[User]
    tags: dunlin.Indexed[dunlin.Set[str]]
    likes: dunlin.Indexed[dunlin.Counter]


class Item(dunlin.Object):
    headline: str
    maker: str
    sold: int
    cents: str


class Product(dunlin.Object, name="Item"):
    title: str = dunlin.field(stored_as="headline")
    maker: str | None
    sold: dunlin.Counter = dunlin.field(was=int)
    cents: int = dunlin.field(was=str, convert=lambda text: int(Decimal(text) * 100))


@contextlib.contextmanager
def raises(kind, **attributes):
    try:
        yield
    except kind as error:
        assert {name: getattr(error, name) for name in attributes} == attributes
    else:
        raise AssertionError(f"no {kind.__name__}")


def rules(node):
    ada = node.create(User, "ada", email="a")
    before = dunlin.snapshot(ada)
    with raises(dunlin.Taken, type="User", field="email"):
        node.create(User, email="a")
    with raises(dunlin.NotFound, type="User"):
        node.get(User, email="b")
    with raises(dunlin.BadCall):
        ada.email = "b"
    node.update(ada, email="b")
    assert (before.email, before.code, node.load([dunlin.ref(ada)])["ada"].email) == ("a", "made", "b")
    assert pydantic.TypeAdapter(User).dump_python(ada) == {"email": "b", "code": "made"}
    with node.atomic():
        for number in (1, 2, 3):
            node.create(Article, f"a{number}", author=ada, tags={"all", f"t{number}"}).likes += number
    assert [one.likes for one in node.open_many(Article, ["a2", "a1"])] == [2, 1]
    assert node.queue("mails").push("ada", id="once") == "once"


def queries(node):
    articles = node.all(Article)
    feed = articles.where(tags__in=["t1", "t3"]).order_by("likes", descending=True)
    page = feed.limit(1).page()
    assert isinstance(page, dunlin.Page) and (page[0].title, page.total) == ("Untitled", 2)
    assert feed.after(page.rows[-1]).without_total().rows() == [("a1", 1)]
    assert [one.likes for one in feed.objects()] == [3, 1] and [row.key for row in feed] == ["a3", "a1"]
    assert articles.where(likes__gt=1, likes__lt=3).count() == 1 and articles.where(author="ada").count() == 3
    assert articles.where(likes__gte=1, likes__lte=2).count() == 2 and sorted(articles) == ["a1", "a2", "a3"]
    likes = articles.where(Article.likes)
    found = [likes.equals(1), likes.one_of([1, 2]), likes.above(3), likes.below(2), likes.at_least(1), likes.at_most(2)]
    assert isinstance(likes, dunlin.Condition) and [one.count() for one in found] == [1, 2, 0, 1, 3, 2]
    assert articles.count_by("tags")[0] == dunlin.Counted("all", 3)
    assert articles.scan().where(title="Untitled").count() == 3


async def with_asyncio(node):
    bob = await node.acreate(User, "bob", email="c")
    await node.aupdate(bob, email="d")
    assert await node.aget(User, email="d") == bob and list(await node.aload([dunlin.ref(bob)])) == ["bob"]
    assert await node.aopen_many(User, ["bob"]) == [bob]
    await node.aerase(bob)
    feed = node.all(Article).order_by("likes")
    assert len(await feed.apage()) == await feed.acount() == len([one async for one in feed.objects()]) == 3
    sent = []

    async def app(scope, receive, send):
        (await node.aget(Article, "a1")).likes += 1
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"liked"})

    async def keep(message):
        sent.append(message)

    await dunlin.AsgiMiddleware(app, node, saved=True)({"type": "http", "method": "POST", "headers": []}, None, keep)
    assert sent[-1]["body"] == b"liked"


def with_wsgi(node):
    def app(environ, start):
        node.get(Article, "a1").likes += 1
        start("200 OK", [])
        return [b"liked"]

    def ask(application, path):
        environ, statuses = {"PATH_INFO": path, "SCRIPT_NAME": ""}, []
        wsgiref.util.setup_testing_defaults(environ)
        body = b"".join(application(environ, lambda status, *_: statuses.append(status[:3])))
        return statuses[0], body

    assert ask(dunlin.WsgiMiddleware(app, node), "/") == ("200", b"liked")
    assert ask(dunlin.WsgiInspector(node, lambda _: None), "/")[0] == "403"
    assert callable(dunlin.AsgiInspector(node, lambda _: "read")) and callable(dunlin.DjangoInspector)


def main():
    with dunlin.Node(data="state", push_delay=0.002, stop_grace=2, trust_clean_stop=True) as node:
        rules(node)
        queries(node)
        asyncio.run(with_asyncio(node))
        with_wsgi(node)
        node.create(Item, "tea", headline="Tea", maker="Leaf", sold=3, cents="1.5")
    dunlin.check_classes("fields.json", Item)
    dunlin.check_classes("fields.json", Product)
    with dunlin.Node(data="state") as node:
        assert dunlin.plain(node.get(Product, "tea")) == {"title": "Tea", "maker": "Leaf", "sold": 3, "cents": 150}
        assert node.get(Article, "a1").likes == 3
    with dunlin.fresh_nodes():
        assert dunlin.Node(data="state").all(Article).count() == 0
    print("ok")


main()
