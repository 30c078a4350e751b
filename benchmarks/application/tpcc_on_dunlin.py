"""A node with terminals of TPC-C."""

import functools
from collections.abc import Callable, Coroutine
from datetime import datetime
from typing import Any, ParamSpec, TypeVar

import dunlin
from dunlin import Indexed
from tpcc_data import DISTRICTS, Row, districts_of, now
from tpcc_terminals import (
    RECENT_ORDERS,
    Line,
    Shop,
    Terminals,
    UnknownItem,
    Who,
    brand,
    with_payment,
    with_rates,
)

P = ParamSpec("P")
R = TypeVar("R")
node = dunlin.Node()


class Item(dunlin.Object, transactional=True):
    id: int
    image: int
    name: str
    price: int
    data: str


class Warehouse(dunlin.Object, transactional=True):
    id: int
    name: str
    address: tuple[str, ...]
    tax: int
    ytd: int


class Stock(dunlin.Object, transactional=True):
    warehouse: int
    item: int
    quantity: int
    infos: tuple[str, ...]
    ytd: int
    orders: int
    remote_orders: int
    data: str


class District(dunlin.Object, transactional=True):
    id: int
    name: str
    address: tuple[str, ...]
    tax: int
    ytd: int
    next_order: int


class Customer(dunlin.Object, transactional=True):
    district: Indexed[int]
    id: int
    first: Indexed[str]
    middle: str
    last: Indexed[str]
    address: tuple[str, ...]
    phone: str
    since: datetime
    credit: str
    credit_limit: int
    discount: int
    balance: int
    ytd: int
    payments: int
    deliveries: int
    data: str


class History(dunlin.Object, transactional=True):
    customer_district: int
    customer: int
    district: int
    paid: datetime
    amount: int
    data: str


class Order(dunlin.Object, transactional=True):
    district: Indexed[int]
    id: Indexed[int]
    customer: Indexed[int]
    entered: datetime
    carrier: int | None
    lines: int
    all_local: bool


class NewOrder(dunlin.Object, transactional=True):
    district: Indexed[int]
    id: Indexed[int]


class OrderLine(dunlin.Object, transactional=True):
    district: Indexed[int]
    order_id: Indexed[int]
    id: int
    item: int
    supplier: int
    delivered: datetime | None
    quantity: int
    amount: int
    info: str


CLASSES: dict[str, type[dunlin.Object]] = {
    "item": Item, "warehouse": Warehouse, "stock": Stock, "district": District, "customer": Customer,
    "history": History, "orders": Order, "new_order": NewOrder, "order_line": OrderLine,
}


def key(*numbers: int) -> str:
    return "-".join(map(str, numbers))


def key_of(table: str, row: Row) -> str | None:
    columns = ("warehouse", "item") if table == "stock" else ("district", "order_id", "id")
    return None if table == "history" else key(*(row[one] for one in columns if one in row))


def transaction(function: Callable[P, Coroutine[Any, Any, R]]) -> Callable[P, Coroutine[Any, Any, R]]:
    @functools.wraps(function)
    async def run(*arguments: P.args, **named: P.kwargs) -> R:
        result: R = await node.atransact(lambda: function(*arguments, **named), timeout=60)
        return result

    return run


async def find_customer(district: int, who: Who) -> Customer:
    if isinstance(who, int):
        return await node.aget(Customer, key(district, who))
    namesakes = await node.all(Customer).where(district=district, last=who).order_by("first").without_total().apage()
    return namesakes[(len(namesakes) - 1) // 2]


async def lines_of(order: Order) -> list[OrderLine]:
    return await node.all(OrderLine).where(district=order.district, order_id=order.id).without_total().apage()


async def add_line(district: int, order_id: int, number: int, line: Line) -> tuple[int, str, int, str]:
    try:
        item = await node.aget(Item, key(line.item))
    except dunlin.NotFound:
        raise UnknownItem from None
    stock = await node.aget(Stock, key(line.supplier, line.item))
    left, amount = stock.quantity - line.quantity, line.quantity * item.price
    stock.quantity = left if left >= 10 else left + 91
    stock.ytd += line.quantity
    stock.orders += 1
    if line.supplier != district // DISTRICTS:
        stock.remote_orders += 1
    await node.acreate(OrderLine, key(district, order_id, number), district=district, order_id=order_id, id=number,
                       amount=amount, info=stock.infos[district % DISTRICTS], **line._asdict())
    return amount, item.name, stock.quantity, brand(item.data, stock.data)


class OnDunlin(Shop):
    @transaction
    async def create_all(self, table: str, rows: list[Row]) -> None:
        for row in rows:
            await node.acreate(CLASSES[table], key_of(table, row), **row)

    async def fill(self, tables: dict[str, list[Row]]) -> None:
        for table, rows in tables.items():
            for first in range(0, len(rows), 200):
                await self.create_all(table, rows[first : first + 200])

    async def rows(self, table: str) -> list[Row]:
        return [dunlin.plain(one) async for one in node.all(CLASSES[table]).objects()]

    @transaction
    async def new_order(self, district: int, customer: int, lines: list[Line]) -> object:
        home = await node.aget(Warehouse, key(district // DISTRICTS))
        place = await node.aget(District, key(district))
        buyer = await find_customer(district, customer)
        number = place.next_order
        place.next_order += 1
        await node.acreate(Order, key(district, number), district=district, id=number, customer=customer, entered=now(),
                           lines=len(lines), all_local=all(line.supplier == home.id for line in lines))
        await node.acreate(NewOrder, key(district, number), district=district, id=number)
        shown = [await add_line(district, number, k, line) for k, line in enumerate(lines)]
        return number, buyer.last, buyer.credit, shown, with_rates(sum(one[0] for one in shown), buyer.discount, home.tax + place.tax)

    @transaction
    async def payment(self, district: int, customer_district: int, who: Who, amount: int) -> object:
        home = await node.aget(Warehouse, key(district // DISTRICTS))
        place = await node.aget(District, key(district))
        payer = await find_customer(customer_district, who)
        home.ytd += amount
        place.ytd += amount
        payer.balance -= amount
        payer.ytd += amount
        payer.payments += 1
        if payer.credit == "BC":
            payer.data = with_payment(payer.data, payer.id, customer_district, district, amount)
        await node.acreate(History, customer_district=customer_district, customer=payer.id, district=district, paid=now(),
                           amount=amount, data=f"{home.name}    {place.name}")
        return (home.address, place.address, payer.first, payer.middle, payer.last, payer.address, payer.phone, payer.since,
                payer.credit_limit, payer.discount, payer.balance)

    @transaction
    async def order_status(self, district: int, who: Who) -> object:
        buyer = await find_customer(district, who)
        order = await node.all(Order).where(district=district, customer=buyer.id).order_by("-id").afirst()
        assert order is not None
        shown = [(one.item, one.supplier, one.quantity, one.amount, one.delivered) for one in await lines_of(order)]
        return buyer.first, buyer.middle, buyer.last, buyer.balance, order.id, order.entered, order.carrier, shown

    @transaction
    async def delivery(self, warehouse: int, carrier: int) -> object:
        delivered, moment = [], now()
        for district in districts_of(warehouse):
            oldest = await node.all(NewOrder).where(district=district).order_by("id").afirst()
            if oldest is None:
                continue
            order = await node.aget(Order, key(district, oldest.id))
            await node.aerase(oldest)
            order.carrier = carrier
            lines = await lines_of(order)
            for line in lines:
                line.delivered = moment
            buyer = await find_customer(district, order.customer)
            buyer.balance += sum(line.amount for line in lines)
            buyer.deliveries += 1
            delivered.append((district, order.id))
        return delivered

    @transaction
    async def stock_level(self, district: int, threshold: int) -> int:
        end = (await node.aget(District, key(district))).next_order
        recent = node.all(OrderLine).where(district=district, order_id__range=(end - RECENT_ORDERS, end - 1))
        lines = await recent.without_total().limit(RECENT_ORDERS * 15).apage()
        stocks = await node.aload(Stock, {key(district // DISTRICTS, line.item) for line in lines})
        return sum(one.quantity < threshold for one in stocks.values())


class AtNode(Terminals):
    async def begin(self) -> str:
        for one in CLASSES.values():
            node.declare(one)
        return str(node.address)

    async def connect(self) -> Shop:
        return OnDunlin()


if __name__ == "__main__":
    AtNode().serve()
