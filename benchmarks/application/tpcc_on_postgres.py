"""Terminals of TPC-C on PostgreSQL: tpcc_on_postgres.py URL. Writers use READ COMMITTED, and lock the rows that they change."""

import sys
from pathlib import Path
from typing import Any

import asyncpg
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

BUYER = "SELECT w.tax, c.discount, c.last, c.credit FROM warehouse w, customer c WHERE w.id = $1 AND c.district = $2 AND c.id = $3"
TAKE_STOCK = """UPDATE stock SET quantity = quantity - $3 + CASE WHEN quantity - $3 >= 10 THEN 0 ELSE 91 END,
    ytd = ytd + $3, orders = orders + 1, remote_orders = remote_orders + $4
    WHERE warehouse = $1 AND item = $2 RETURNING quantity, infos[$5] AS info, data"""
PAY = """UPDATE customer SET balance = balance - $3, ytd = ytd + $3, payments = payments + 1 WHERE district = $1 AND id = $2
    RETURNING first, middle, last, address, phone, since, credit, credit_limit, discount, balance, CASE credit WHEN 'BC' THEN data END AS data"""
LATEST_ORDER = "SELECT id, entered, carrier FROM orders WHERE district = $1 AND customer = $2 ORDER BY id DESC LIMIT 1"
LINES = "SELECT item, supplier, quantity, amount, delivered FROM order_line WHERE district = $1 AND order_id = $2"
TAKE_OLDEST = """DELETE FROM new_order WHERE district = $1
    AND id = (SELECT id FROM new_order WHERE district = $1 ORDER BY id LIMIT 1 FOR UPDATE) RETURNING id"""
DELIVER_LINES = "UPDATE order_line SET delivered = $3 WHERE district = $1 AND order_id = $2 RETURNING amount"
CHARGE = "UPDATE customer SET balance = balance + $3, deliveries = deliveries + 1 WHERE district = $1 AND id = $2"
LOW_STOCK = """SELECT count(*) FROM stock WHERE warehouse = $1 AND quantity < $2
    AND item IN (SELECT item FROM order_line WHERE district = $3 AND order_id >= $4 AND order_id < $5)"""


class OnPostgres(Shop):
    def __init__(self, connection: Any) -> None:
        self.db = connection

    async def fill(self, tables: dict[str, list[Row]]) -> None:
        await self.db.execute(Path(__file__).with_name("tpcc.sql").read_text())
        for table, rows in tables.items():
            await self.db.copy_records_to_table(table, columns=list(rows[0]), records=[tuple(row.values()) for row in rows])
        await self.db.execute("VACUUM ANALYZE")

    async def rows(self, table: str) -> list[Row]:
        return list(map(dict, await self.db.fetch(f"SELECT * FROM {table}")))

    async def find_customer(self, district: int, who: Who) -> int:
        if isinstance(who, int):
            return who
        namesakes = await self.db.fetch("SELECT id FROM customer WHERE district = $1 AND last = $2 ORDER BY first", district, who)
        return int(namesakes[(len(namesakes) - 1) // 2]["id"])

    async def new_order(self, district: int, customer: int, lines: list[Line]) -> object:
        db, home = self.db, district // DISTRICTS
        async with db.transaction():
            buyer = await db.fetchrow(BUYER, home, district, customer)
            number, tax = await db.fetchrow("UPDATE district SET next_order = next_order + 1 WHERE id = $1 RETURNING next_order - 1, tax", district)
            await db.execute("INSERT INTO orders VALUES ($1, $2, $3, $4, NULL, $5, $6)",
                             district, number, customer, now(), len(lines), all(line.supplier == home for line in lines))
            await db.execute("INSERT INTO new_order VALUES ($1, $2)", district, number)
            found = await db.fetch("SELECT id, price, name, data FROM item WHERE id = ANY($1)", [line.item for line in lines])
            items, rows, shown = {one["id"]: one for one in found}, [], []
            for k, line in enumerate(lines):
                if (item := items.get(line.item)) is None:
                    raise UnknownItem
                stock = await db.fetchrow(TAKE_STOCK, *line, int(line.supplier != home), district % DISTRICTS + 1)
                amount = line.quantity * item["price"]
                rows.append((district, number, k, line.item, line.supplier, line.quantity, amount, stock["info"]))
                shown.append((amount, item["name"], stock["quantity"], brand(item["data"], stock["data"])))
            await db.executemany("INSERT INTO order_line VALUES ($1, $2, $3, $4, $5, NULL, $6, $7, $8)", rows)
        return number, buyer, shown, with_rates(sum(one[0] for one in shown), buyer["discount"], buyer["tax"] + tax)

    async def payment(self, district: int, customer_district: int, who: Who, amount: int) -> object:
        db = self.db
        async with db.transaction():
            home = await db.fetchrow("UPDATE warehouse SET ytd = ytd + $2 WHERE id = $1 RETURNING name, address", district // DISTRICTS, amount)
            place = await db.fetchrow("UPDATE district SET ytd = ytd + $2 WHERE id = $1 RETURNING name, address", district, amount)
            customer = await self.find_customer(customer_district, who)
            payer = await db.fetchrow(PAY, customer_district, customer, amount)
            if payer["credit"] == "BC":
                data = with_payment(payer["data"], customer, customer_district, district, amount)
                await db.execute("UPDATE customer SET data = $3 WHERE district = $1 AND id = $2", customer_district, customer, data)
            await db.execute("INSERT INTO history VALUES ($1, $2, $3, $4, $5, $6)",
                             customer_district, customer, district, now(), amount, f"{home['name']}    {place['name']}")
        return home, place, payer

    async def order_status(self, district: int, who: Who) -> object:
        db = self.db
        async with db.transaction(isolation="repeatable_read", readonly=True):
            customer = await self.find_customer(district, who)
            buyer = await db.fetchrow("SELECT first, middle, last, balance FROM customer WHERE district = $1 AND id = $2", district, customer)
            order = await db.fetchrow(LATEST_ORDER, district, customer)
            return buyer, order, await db.fetch(LINES, district, order["id"])

    async def delivery(self, warehouse: int, carrier: int) -> object:
        db, delivered, moment = self.db, [], now()
        async with db.transaction():
            for district in districts_of(warehouse):
                if (number := await db.fetchval(TAKE_OLDEST, district)) is None:
                    continue
                customer = await db.fetchval("UPDATE orders SET carrier = $3 WHERE district = $1 AND id = $2 RETURNING customer", district, number, carrier)
                lines = await db.fetch(DELIVER_LINES, district, number, moment)
                await db.execute(CHARGE, district, customer, sum(line["amount"] for line in lines))
                delivered.append((district, number))
        return delivered

    async def stock_level(self, district: int, threshold: int) -> int:
        """The specification asks only for committed data here, so it needs no transaction."""
        end = await self.db.fetchval("SELECT next_order FROM district WHERE id = $1", district)
        return int(await self.db.fetchval(LOW_STOCK, district // DISTRICTS, threshold, district, end - RECENT_ORDERS, end))


class AtPostgres(Terminals):
    async def begin(self) -> str:
        return "ready"

    async def connect(self) -> Shop:
        return OnPostgres(await asyncpg.connect(sys.argv[1]))


if __name__ == "__main__":
    AtPostgres().serve()
