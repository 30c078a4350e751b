"""The population of TPC-C (clause 4.3 of its specification), with a hundredth of the items, customers and orders.

Money is in cents, and rates are in hundredths of a percent. All numbers begin at 0. Districts are numbered across all warehouses.
"""

import random
import string
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

ITEMS = 1000
DISTRICTS = 10  # of a warehouse
CUSTOMERS = 30  # of a district; each begins with one order
DELIVERED = CUSTOMERS * 7 // 10  # of these orders
LAST_NAMES = CUSTOMERS // 3
FIRST_PAYMENT = 10_00
SYLLABLES = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"]
TABLES = ["item", "warehouse", "stock", "district", "customer", "history", "orders", "new_order", "order_line"]

Row = dict[str, Any]


def now() -> datetime:
    return datetime.now(UTC)


def districts_of(warehouse: int) -> range:
    return range(warehouse * DISTRICTS, (warehouse + 1) * DISTRICTS)


def skewed(mask: int, count: int) -> int:
    """NURand of clause 2.1.6. The masks of its callers shrink with the population."""
    return (random.randint(0, mask) | random.randrange(count)) % count


def last_name(number: int) -> str:
    return "".join(SYLLABLES[int(digit)] for digit in f"{number:03}")


def some_last_name() -> str:
    return last_name(skewed(3, LAST_NAMES))


def text(shortest: int, longest: int, letters: str = string.ascii_letters) -> str:
    return "".join(random.choices(letters, k=random.randint(shortest, longest)))


def description() -> str:
    data = text(26, 50)
    at = random.randint(0, len(data) - 8)
    return f"{data[:at]}ORIGINAL{data[at + 8 :]}" if random.random() < 0.1 else data


def address() -> tuple[str, ...]:
    return text(10, 20), text(10, 20), text(10, 20), text(2, 2), text(4, 4, string.digits) + "11111"


def site(number: int, customers: int) -> Row:
    return {"id": number, "name": text(6, 10), "address": address(), "tax": random.randint(0, 2000), "ytd": customers * FIRST_PAYMENT}


def customer_rows(district: int, number: int) -> Iterator[tuple[str, Row]]:
    yield "customer", {
        "district": district, "id": number, "first": text(8, 16), "middle": "OE",
        "last": last_name(number) if number < LAST_NAMES else some_last_name(),
        "address": address(), "phone": text(16, 16, string.digits), "since": now(),
        "credit": "BC" if random.random() < 0.1 else "GC", "credit_limit": 50_000_00, "discount": random.randint(0, 5000),
        "balance": -FIRST_PAYMENT, "ytd": FIRST_PAYMENT, "payments": 1, "deliveries": 0, "data": text(300, 500),
    }
    yield "history", {
        "customer_district": district, "customer": number, "district": district, "paid": now(), "amount": FIRST_PAYMENT, "data": text(12, 24),
    }


def order_rows(district: int, number: int, customer: int) -> Iterator[tuple[str, Row]]:
    is_new, lines = number >= DELIVERED, random.randint(5, 15)
    yield "orders", {
        "district": district, "id": number, "customer": customer, "entered": now(),
        "carrier": None if is_new else random.randint(1, 10), "lines": lines, "all_local": True,
    }
    if is_new:
        yield "new_order", {"district": district, "id": number}
    for line in range(lines):
        yield "order_line", {
            "district": district, "order_id": number, "id": line, "item": random.randrange(ITEMS), "supplier": district // DISTRICTS,
            "delivered": None if is_new else now(), "quantity": 5, "amount": random.randint(1, 9999_99) if is_new else 0, "info": text(24, 24),
        }


def all_rows(warehouses: int) -> Iterator[tuple[str, Row]]:
    for item in range(ITEMS):
        yield "item", {"id": item, "image": random.randint(1, 10_000), "name": text(14, 24), "price": random.randint(1_00, 100_00), "data": description()}
    for warehouse in range(warehouses):
        yield "warehouse", site(warehouse, DISTRICTS * CUSTOMERS)
        for item in range(ITEMS):
            yield "stock", {
                "warehouse": warehouse, "item": item, "quantity": random.randint(10, 100), "infos": tuple(text(24, 24) for _ in range(DISTRICTS)),
                "ytd": 0, "orders": 0, "remote_orders": 0, "data": description(),
            }
        for district in districts_of(warehouse):
            yield "district", site(district, CUSTOMERS) | {"next_order": CUSTOMERS}
            for number, customer in enumerate(random.sample(range(CUSTOMERS), CUSTOMERS)):
                yield from customer_rows(district, number)
                yield from order_rows(district, number, customer)


def population(warehouses: int) -> dict[str, list[Row]]:
    """The same on each side, except for the times."""
    random.seed(0)
    tables: dict[str, list[Row]] = {name: [] for name in TABLES}
    for name, row in all_rows(warehouses):
        tables[name].append(row)
    return tables
