"""What 0.5 has added to the Python package, beside folder.py. It prints "ok". Never edited: see README.md."""

import asyncio
import contextlib
import queue
from decimal import Decimal
from typing import Annotated

import dunlin
import pydantic
from dunlin import Q


class Account(dunlin.Object, transactional=True):
    balance: int

    @dunlin.method
    async def deposit(self, amount: int) -> int:
        self.balance += amount
        return self.balance


class Author(dunlin.Object, validate=True, label="name", columns=["age"]):
    name: dunlin.Unique[str] = dunlin.field(min_length=1)
    age: Annotated[int, pydantic.Field(ge=0)]
    stars: int | None = dunlin.field(max=5)


class Book(dunlin.Object):
    title: dunlin.Indexed[str]
    author: dunlin.Ref[Author]
    year: dunlin.Indexed[int | None]
    price: Decimal


class Order(dunlin.Object, erase_wins=True):
    note: str


class Line(dunlin.Object):
    order: dunlin.Ref[Order] = dunlin.field(cascade=True)


class Item(dunlin.Object):
    size: int


class Product(dunlin.Object, name="Item"):
    size: int = dunlin.field(max=1)
    code: str = dunlin.field(default_factory=lambda: "made")


@contextlib.contextmanager
def raises(kind):
    try:
        yield
    except kind:
        pass
    else:
        raise AssertionError(f"no {kind.__name__}")


def transactions(node):
    ada, bob, sent = node.create(Account, "ada", balance=100), node.create(Account, "bob"), queue.Queue()
    mails = node.queue("mails")
    mails.work(spread=True)(lambda job: sent.put(job.payload))

    def transfer(amount):
        bob.balance += amount
        mails.push(f"{amount} for bob")
        if ada.balance < amount:
            raise ValueError("too little")
        ada.balance -= amount
        return ada.balance

    with raises(ValueError):
        node.transact(lambda: transfer(101))
    assert [node.transact(lambda: transfer(70), id="payment", timeout=60) for _ in range(2)] == [30, 30]
    assert sent.get(timeout=60) == "70 for bob" and (ada.balance, bob.balance) == (30, 70)
    with raises(dunlin.BadCall):
        ada.balance = 0
    assert issubclass(dunlin.Conflict, dunlin.Error) and issubclass(dunlin.Protected, dunlin.Error)


def writes(node):
    assert node.create_many(Author, [{"key": "ada", "name": "Ada", "age": 36}, {"key": "bob", "name": "Bob"}]) == 2
    ada, is_new = node.get_or_create(Author, name="Ada", defaults={"age": 1})
    eve, is_eve_new = node.get_or_create(Author, "eve", defaults={"name": "Eve"})
    assert (ada.age, is_new, eve.name, is_eve_new) == (36, False, "Eve", True)
    for wrong in ({"name": ""}, {"age": -1}, {"stars": 6}):
        with raises(dunlin.BadValue):
            node.update(eve, **wrong)
    assert node.update_many([ada, eve], stars=4) == 2 and node.update_many([(ada, {"stars": 5})]) == 1
    assert node.erase_many([eve]) == 1 and ada.stars == 5
    for key, title, author, year in (("a", "Red car", "ada", 2001), ("b", "Red sea", "ada", None), ("c", "Sea", "bob", 2003)):
        node.create(Book, key, title=title, author=author, year=year, price=Decimal("1.5"))
    with node.atomic(), node.atomic():
        node.create(Line, order=node.create(Order, "first"))
    assert node.all(Line).where(order="first").update(order=node.create(Order, "second")) == 1
    assert node.all(Line).where(order="second").erase() == 1


def queries(node):
    books = node.all(Book)

    def keys(*others, **conditions):
        return "".join(sorted(row.key for row in books.where(*others, **conditions)))

    assert keys(Q(year=2001) | Q(author="bob")) == "ac" and keys(Q(author="ada") & ~Q(year__gt=2000)) == "b"
    assert (keys(year__range=(2001, 2002)), keys(year__isnull=True), keys(pk__in=["a", "z"])) == ("a", "b", "a")
    assert (keys(title__startswith="Red"), keys(title__istartswith="SE"), keys(title__iexact="SEA")) == ("ab", "c", "c")
    assert (keys(title__words="SEA red"), keys(title__search="se"), keys(author__name="Bob")) == ("b", "bc", "c")
    assert keys(author="ada", title__contains="d c") == keys(author="ada", title__icontains="CAR") == "a"
    assert keys(author="ada", title__endswith="sea") == keys(author="ada", title__iendswith="SEA") == "b"
    assert node.all(Author).where(book__year=2003).first().name == "Bob"
    assert books.where(author="ada").exclude(year=2001).exists() and not books.where(year=1).exists()
    ordered = books.order_by("author", "-year")
    assert [one.title for one in (ordered.first(), ordered.last())] == ["Red car", "Sea"]
    assert books.sum("price", by="author") == {"ada": 3, "bob": Decimal("1.5")}
    assert (books.min("year"), books.max("year"), books.average("year")) == (2001, 2003, 2002)
    years = books.aggregate("year")
    assert isinstance(years, dunlin.Aggregate)
    assert (years.objects, years.values, years.sum, years.min, years.max, years.average) == (3, 2, 4004, 2001, 2003, 2002)
    plan = books.where(author="ada").explain()
    assert isinstance(plan, dunlin.Explanation) and (plan.index, plan.examined, plan.rows) == ("author", 0, 2)
    assert books.scan().order_by("price", "title").rank("c") == 2


async def with_asyncio(node):
    ada = await node.aget(Account, "ada")
    assert await ada.deposit(5) == 35 == await node.atransact(lambda: ada.balance, id="look", timeout=60)
    assert await node.acreate_many(Item, [{"key": "small", "size": 1}, {"key": "large", "size": 2}]) == 2
    spare, _ = await node.aget_or_create(Item, "spare")
    assert await node.aupdate_many([spare], size=3) == await node.aerase_many([spare]) == 1
    books = node.all(Book).where(author="ada").order_by("title")
    assert [(await books.afirst()).year, (await books.alast()).year, await books.aexists()] == [2001, None, True]
    found = [await read("year") for read in (books.asum, books.amin, books.amax, books.aaverage)]
    assert found == [2001] * 4 and (await books.aaggregate("year")).values == 1 and (await books.aexplain()).rows == 2
    assert await books.aupdate(year=1) == await books.aerase() == 2
    await node.acatch_up()


def with_shards():
    node = dunlin.Node()

    class Meter(dunlin.Object, sharded=node.sharded("meters", shards=4)):
        level: dunlin.Indexed[int]

        @dunlin.method
        def raise_to(self, level: int) -> None:
            if level < self.level:
                raise ValueError("a meter cannot fall")
            self.level = level

    with node:
        low, high = node.create(Meter, "low", level=1), node.create(Meter, "high", level=2)
        high.raise_to(3)
        with raises(ValueError):
            low.raise_to(0)
        assert high.level == 3 and node.all(Meter).order_by("level").rank("high") == 1


def main():
    with dunlin.Node(data="state", disposable=False, expect=0) as node:
        transactions(node)
        writes(node)
        queries(node)
        asyncio.run(with_asyncio(node))
        node.catch_up(timeout=60)
        assert node.is_live
    dunlin.check_classes("state", Item)
    try:
        dunlin.check_classes("state", Product)
    except dunlin.BadType as error:
        assert list(error.objects.values()).count(["large"]) == 1
    else:
        raise AssertionError("no BadType")
    with dunlin.Node(data="state") as node:
        assert node.backfill(Product, "code") == 2 and asyncio.run(node.abackfill(Product, "code")) == 0
        assert node.get(Product, "small").code == "made"
    with_shards()
    print("ok")


main()
