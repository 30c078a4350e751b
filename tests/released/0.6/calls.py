"""Names and calls of the package of 0.6 that no other test uses. It prints "ok"."""

import asyncio
import contextlib
from collections.abc import MutableMapping, MutableSequence, MutableSet

import dunlin


class Book(dunlin.Object):
    title: dunlin.Indexed[str]
    year: dunlin.Indexed[int]
    note: dunlin.Text
    coins: dunlin.BoundedCounter
    tags: dunlin.Set[str]
    sizes: dunlin.Map[str, int]
    stops: dunlin.List[int]


class Loan(dunlin.Object):
    ends: dunlin.Expiry


class Item(dunlin.Object):
    size: int


class Product(dunlin.Object, name="Item"):
    size: int
    code: str = dunlin.field(default_factory=lambda: "made")


def fields(node):
    book = node.create(Book, "a", title="Red car", year=2001, note="a bird")
    book.note.splice(0, 1, "the")
    book.coins.deposit(5)
    loan = node.open(Loan, "a")
    loan.ends.after(3600)
    loan.ends.never()
    assert (book.note, book.coins.available, loan.ends.deadline) == ("the bird", 5, None)
    assert isinstance(book.tags, MutableSet) and isinstance(book.sizes, MutableMapping)
    assert isinstance(book.stops, MutableSequence)


def results(node):
    books = node.all(Book)
    with node.watch(Book) as watch:
        node.create(Book, "b", title="Sea", year=2003)
        assert isinstance(watch, dunlin.Watch) and isinstance(watch.next(timeout=60), dunlin.Change)
    rows = books.order_by("year").rows()
    assert isinstance(books, dunlin.Objects) and isinstance(rows, dunlin.Rows) and rows[0] == dunlin.Row("a", 2001)
    assert isinstance(books.page(), dunlin.Page) and dunlin.Counted(2001, 1) in books.count_by("year")
    assert isinstance(books.aggregate("year"), dunlin.Aggregate)
    assert isinstance(books.where(year=2001).explain(), dunlin.Explanation)
    assert books.where(year=2001, title__icontains="CAR").count() == 1
    for error in (dunlin.Conflict, dunlin.NotOwner, dunlin.TooFewRights):
        assert issubclass(error, dunlin.Error)


def decisions(node):
    tea = node.stock("tea")
    tea.add(amount=3, order="delivery")
    assert tea.take(amount=2, order="first")
    tea.give_back(order="first")
    assert tea.left() == 3
    with node.own("match", timeout=60) as first:
        first.store(b"round 4")
    first.ended()
    with contextlib.suppress(dunlin.NotOwner):
        first.store(b"")
        raise AssertionError("a former owner has stored a value")


async def with_asyncio(node):
    books = node.all(Book).order_by("year")
    assert [(await books.afirst()).year, (await books.alast()).year, await books.aexists()] == [2001, 2003, True]
    found = [await read("year") for read in (books.asum, books.amin, books.amax, books.aaverage)]
    assert found == [4004, 2001, 2003, 2002] and (await books.aaggregate("year")).values == 2
    assert (await books.aexplain()).rows == 2
    assert await (await node.aget(Book, "a")).coins.aspend(1)
    assert await node.acreate_many(Item, [{"key": "small", "size": 1}, {"key": "spare", "size": 2}]) == 2
    spare = await node.aget(Item, "spare")
    assert await node.aupdate_many([spare], size=3) == await node.aerase_many([spare]) == 1
    await node.areach(node.receipt().token)
    async with await node.aown("match") as ownership:
        assert ownership.value == b"round 4"
        await ownership.astore(b"round 5")


async def with_shards():
    node = dunlin.Node()
    items = node.sharded("items", shards=4, copies=1)
    items.declare(Item)

    @items.function
    def resize(here: dunlin.Space, key: str) -> None:
        here.open(Item, key).size = 1

    async with node, await items.awatch(Item) as watch:
        await resize.acall("nails")
        assert isinstance(resize, dunlin.ShardFunction) and (await anext(watch)).key == "nails"
        assert (await items.ashard_of("nails")).name.startswith("items#")


def main():
    with dunlin.Node(data="state", log_budget=2**26, node_memory=2**27, trust_clean_stop=True) as node:
        fields(node)
        results(node)
        decisions(node)
        asyncio.run(with_asyncio(node))
    with dunlin.Node(data="state") as node:
        assert asyncio.run(node.abackfill(Product, "code")) == 1
    asyncio.run(with_shards())
    print("ok")


main()
