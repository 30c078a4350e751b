"""What both sides of TPC-C share: the mix, the inputs and the arithmetic of the transactions (clauses 2.4 to 2.8 of its specification)."""

import contextlib
import random
from abc import ABC, abstractmethod
from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

from async_calls import AsyncCalls, keep_calling
from tpcc_conditions import broken_conditions
from tpcc_data import (
    CUSTOMERS,
    DISTRICTS,
    ITEMS,
    TABLES,
    Row,
    districts_of,
    population,
    skewed,
    some_last_name,
)

MIX = {"new_order": 45, "payment": 43, "order_status": 4, "delivery": 4, "stock_level": 4}
RECENT_ORDERS = 20  # that the stock level looks at

Who = int | str  # the number or the last name of a customer


class Line(NamedTuple):
    supplier: int
    item: int
    quantity: int


class UnknownItem(Exception):
    """Rolls back one new order in a hundred."""


class Shop(ABC):
    """The database, as one terminal sees it. The five transactions return what the terminal would show."""

    @abstractmethod
    async def fill(self, tables: dict[str, list[Row]]) -> None: ...

    @abstractmethod
    async def rows(self, table: str) -> list[Row]: ...

    @abstractmethod
    async def new_order(self, district: int, customer: int, lines: list[Line]) -> object: ...

    @abstractmethod
    async def payment(self, district: int, customer_district: int, who: Who, amount: int) -> object: ...

    @abstractmethod
    async def order_status(self, district: int, who: Who) -> object: ...

    @abstractmethod
    async def delivery(self, warehouse: int, carrier: int) -> object: ...

    @abstractmethod
    async def stock_level(self, district: int, threshold: int) -> int: ...


def brand(item_data: str, stock_data: str) -> str:
    return "B" if "ORIGINAL" in item_data and "ORIGINAL" in stock_data else "G"


def with_rates(amount: int, discount: int, taxes: int) -> int:
    return amount * (10_000 - discount) * (10_000 + taxes) // 10_000**2


def with_payment(data: str, *details: int) -> str:
    """The new data of a customer with bad credit."""
    return f"{details} {data}"[:500]


def cards() -> Iterator[str]:
    """Shuffled decks keep the mix exact in short runs too."""
    while True:
        yield from random.sample(list(MIX), 100, counts=MIX.values())


class Terminal:
    def __init__(self, shop: Shop, number: int, warehouses: int) -> None:
        self.shop, self.home = shop, number % warehouses
        self.others = [one for one in range(warehouses) if one != self.home] or [self.home]
        self.districts = districts_of(self.home)
        self.own_district = self.districts[number // warehouses % DISTRICTS]

    def who(self) -> Who:
        return some_last_name() if random.random() < 0.6 else skewed(7, CUSTOMERS)

    def line(self) -> Line:
        return Line(random.choice(self.others) if random.random() < 0.01 else self.home, skewed(63, ITEMS), random.randint(1, 10))

    async def new_order(self) -> None:
        lines = sorted(self.line() for _ in range(random.randint(5, 15)))  # in this order, row locks cause no deadlock
        if random.random() < 0.01:
            lines[-1] = lines[-1]._replace(item=ITEMS)
        with contextlib.suppress(UnknownItem):
            await self.shop.new_order(random.choice(self.districts), skewed(7, CUSTOMERS), lines)

    async def payment(self) -> None:
        district = random.choice(self.districts)
        customer_district = district if random.random() < 0.85 else random.choice(districts_of(random.choice(self.others)))
        await self.shop.payment(district, customer_district, self.who(), random.randint(1_00, 5000_00))

    async def order_status(self) -> None:
        await self.shop.order_status(random.choice(self.districts), self.who())

    async def delivery(self) -> None:
        await self.shop.delivery(self.home, random.randint(1, 10))

    async def stock_level(self) -> None:
        await self.shop.stock_level(self.own_district, random.randint(10, 20))


class Terminals(AsyncCalls):
    """Those of one process."""

    async def connect(self) -> Shop:
        raise NotImplementedError

    async def open(self, numbers: list[int], warehouses: int) -> None:
        self.terminals = [Terminal(await self.connect(), number, warehouses) for number in numbers]
        self.shop, self.cards = self.terminals[0].shop, cards()

    async def fill(self, warehouses: int) -> None:
        await self.shop.fill(population(warehouses))

    async def warm_up(self) -> None:
        """Runs each query, so that its index exists."""
        first = self.terminals[0]
        await self.shop.order_status(first.own_district, some_last_name())
        for name in MIX:
            await getattr(first, name)()

    async def run(self, seconds: float) -> int:
        """Returns the number of transactions."""

        async def play(terminal: Terminal) -> None:
            await getattr(terminal, next(self.cards))()

        return len(await keep_calling([partial(play, one) for one in self.terminals], seconds))

    async def broken_conditions(self) -> list[int]:
        return broken_conditions({table: await self.shop.rows(table) for table in TABLES})
