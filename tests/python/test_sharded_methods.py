"""Methods and ranks are the same with shards and without."""

import asyncio
import enum
import threading
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import dunlin
import pytest

SAVINGS = "{ada}/savings"
CALLERS = 80  # more than a function has threads


class Reason(enum.Enum):
    EMPTY = "empty"


class TooLittleError(LookupError):
    def __init__(self, *, missing):
        super().__init__(missing, Reason.EMPTY)
        self.missing, self.lock = missing, threading.Lock()


@pytest.fixture(params=[False, True], ids=["plain", "sharded"])
def bank(request):
    node, all_inside = dunlin.Node(data="bank"), threading.Barrier(64)

    class Purse(dunlin.Object, sharded=node.sharded("purses", shards=64) if request.param else None):
        coins: dunlin.Indexed[dunlin.Counter]
        tags: dunlin.Indexed[dunlin.Set[str]]
        note: str

        @dunlin.method
        def add(self, coins: int) -> None:
            self.coins += coins

        @dunlin.method
        def fail(self, how: str) -> None:
            if how == "nested":
                node.get(Purse, "bob").fail("own")
            others = {"os": FileNotFoundError(2, "gone"), "count": ValueError(self.coins), "long": KeyError("x" * 2**21)}
            raise others.get(how) or TooLittleError(missing=Decimal("1.50"))

        @dunlin.method
        async def afail(self) -> None:
            raise TooLittleError(missing=1)

        @dunlin.method
        def move(self, to: str, gives_up: bool) -> None:
            read_before = node.get(Purse, to)
            with node.atomic():
                self.coins -= 3
                read_before.add(1)
                node.get(Purse, to).coins += 1
                node.open(Purse, to).coins += 1
                node.update(read_before, note="paid")
                node.get_or_create(Purse, "{ada}/new", defaults={"note": "new"})
                node.erase(node.get(Purse, "{ada}/old"))
                if gives_up:
                    raise TooLittleError(missing=0)

        @dunlin.method
        def book(self, parent: str, waits: bool) -> None:
            self.coins += 1
            if waits:
                all_inside.wait(60)
            if parent:
                node.get(Purse, parent).book("", False)

    with node:
        for key in ("ada", "bob", SAVINGS, "{ada}/old"):
            node.create(Purse, key, note="")
        yield node, Purse, request.param


def test_an_exception_reaches_the_caller(bank):
    node, purse, is_sharded = bank
    ada = node.get(purse, "ada")
    for how in ("own", "nested"):
        with pytest.raises(TooLittleError) as raised:
            ada.fail(how)
        assert raised.value.args == (raised.value.missing, Reason.EMPTY) == (Decimal("1.50"), Reason.EMPTY)
        assert isinstance(raised.value, dunlin.CallFailed) == is_sharded
        assert not is_sharded or (raised.value.code, str(raised.value)[:15]) == ("call_failed", "TooLittleError:")
    with pytest.raises(FileNotFoundError) as raised:
        ada.fail("os")
    assert raised.value.errno == 2
    with pytest.raises(ValueError, match="0") as raised:
        ada.fail("count")
    assert raised.value.args == (0,)
    with pytest.raises(KeyError):
        ada.fail("long")
    with pytest.raises(TooLittleError):
        asyncio.run(ada.afail())


def test_a_method_that_has_run_never_says_that_it_has_not():
    node = dunlin.Node()
    meters = node.sharded("meters", shards=4)

    @meters.function
    def ping(here: dunlin.Space, key: str) -> None:
        pass

    class Meter(dunlin.Object, sharded=meters):
        uses: dunlin.Counter

        @dunlin.method
        def use(self) -> None:
            self.uses += 1
            ping.within(0)("other")

    with node:
        with pytest.raises(dunlin.CallFailed, match="no_holder") as raised:
            node.create(Meter, "a").use()
        assert not isinstance(raised.value, dunlin.NoHolder)
        assert node.get(Meter, "a").uses == 1


def test_an_atomic_covers_the_keys_of_its_shard(bank):
    node, purse, is_sharded = bank

    def content():
        return {dunlin.key(one): (int(one.coins), one.note) for one in node.all(purse).objects()}

    before = content()
    with pytest.raises(TooLittleError):
        node.get(purse, "ada").move(SAVINGS, True)
    if is_sharded:
        with pytest.raises(dunlin.BadCall, match="'bob' is in another shard"):
            node.get(purse, "ada").move("bob", False)
    assert content() == before
    node.stop()  # so the objects are not in memory
    node.start()
    node.get(purse, "ada").move(SAVINGS, False)
    assert content() == {"ada": (-3, ""), "bob": (0, ""), SAVINGS: (3, "paid"), "{ada}/new": (0, "new")}


def test_methods_that_call_methods_get_threads(bank):
    node, purse, _ = bank
    ada = node.get(purse, "ada")
    with ThreadPoolExecutor(CALLERS) as pool:
        list(pool.map(lambda k: ada.book("bob", k < 64), range(CALLERS)))
    assert node.get(purse, "ada").coins == node.get(purse, "bob").coins == CALLERS


def test_a_rank_is_the_place_among_the_rows(bank):
    node, purse, _ = bank
    for k in range(12):
        node.create(purse, f"p{k}", tags={"odd", "any"} if k % 2 else {"any"}).add(k // 3)
    for objects in (node.all(purse), node.all(purse).scan()):
        queries = [objects.order_by("coins"), objects.where(coins__gte=2), objects.where(tags__in=["odd", "any"])]
        for query in [*queries, objects.where(tags="odd").order_by("coins", descending=True)]:
            places = {row.key: place for place, row in enumerate(query)}
            for key in ("p0", "p3", "p5", "p11", "ada", "nobody"):
                assert query.skip(1).limit(2).rank(key) == places.get(key)


def test_a_shard_function_reaches_only_the_keys_of_its_shard():
    class Pouch(dunlin.Object):
        points: dunlin.Counter

    calls = {
        "open": lambda here, to: here.open(Pouch, to),
        "open_many": lambda here, to: here.open_many(Pouch, [to]),
        "create": lambda here, to: here.create(Pouch, to),
        "get_or_create": lambda here, to: here.get_or_create(Pouch, to),
        "load": lambda here, to: here.load(Pouch, [to]),
    }
    with dunlin.Node(data="state") as node:
        pouches = node.sharded("pouches", shards=16)
        pouches.declare(Pouch)

        @pouches.function
        def use(here: dunlin.Space, _key: str, call: str, to: str) -> None:
            calls[call](here, to)

        @pouches.function
        def make(here: dunlin.Space, _key: str) -> str:
            return dunlin.key(here.create(Pouch, points=3))

        foreign = next(key for key in map(str, range(100)) if pouches._shard_name(key) != pouches._shard_name("ada"))
        for call in calls:
            use("ada", call, "{ada}/" + call)
            with pytest.raises(dunlin.Error, match="is in another shard"):
                use("ada", call, foreign)
        assert [pouches.open(Pouch, make("ada")).points for _ in range(5)] == [3] * 5
