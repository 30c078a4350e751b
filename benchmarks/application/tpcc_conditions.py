"""The twelve consistency conditions of TPC-C (clause 3.3.2 of its specification)."""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable

from tpcc_data import DELIVERED, DISTRICTS, Row


def sums(pairs: Iterable[tuple[Hashable, int]]) -> Counter[Hashable]:
    found: Counter[Hashable] = Counter()
    for key, value in pairs:
        found[key] += value
    return found


def ids_by_district(rows: list[Row]) -> dict[int, list[int]]:
    found = defaultdict(list)
    for row in rows:
        found[row["district"]].append(row["id"])
    return found


def broken_conditions(tables: dict[str, list[Row]]) -> list[int]:
    districts, history, lines = tables["district"], tables["history"], tables["order_line"]
    orders = {(o["district"], o["id"]): o for o in tables["orders"]}
    customers = {(c["district"], c["id"]): c for c in tables["customer"]}
    order_ids, new_ids = ids_by_district(tables["orders"]), ids_by_district(tables["new_order"])
    warehouse_ytd = sums((w["id"], w["ytd"]) for w in tables["warehouse"])
    undelivered = {key for key, o in orders.items() if o["carrier"] is None}
    buyers = {key: (o["district"], o["customer"]) for key, o in orders.items()}
    received = sums((buyers.get((one["district"], one["order_id"])), one["amount"]) for one in lines if one["delivered"])
    paid = sums(((h["customer_district"], h["customer"]), h["amount"]) for h in history)
    deliveries = sums((c["district"], c["deliveries"]) for c in customers.values())
    holds = {
        1: warehouse_ytd == sums((d["id"] // DISTRICTS, d["ytd"]) for d in districts),
        2: all(d["next_order"] - 1 == max(order_ids[d["id"]]) == max(new_ids.get(d["id"]) or order_ids[d["id"]]) for d in districts),
        3: all(max(ids) - min(ids) + 1 == len(ids) for ids in new_ids.values()),
        4: sums((o["district"], o["lines"]) for o in orders.values()) == Counter(one["district"] for one in lines),
        5: undelivered == {(n["district"], n["id"]) for n in tables["new_order"]},
        6: sums((key, o["lines"]) for key, o in orders.items()) == Counter((one["district"], one["order_id"]) for one in lines),
        7: all((one["delivered"] is None) == ((one["district"], one["order_id"]) in undelivered) for one in lines),
        8: warehouse_ytd == sums((h["district"] // DISTRICTS, h["amount"]) for h in history),
        9: sums((d["id"], d["ytd"]) for d in districts) == sums((h["district"], h["amount"]) for h in history),
        10: all(c["balance"] == received[key] - paid[key] for key, c in customers.items()),
        # As specified, it holds only until the first delivery. So the deliveries are added.
        11: all(len(ids) - len(new_ids.get(d, [])) == DELIVERED + deliveries[d] for d, ids in order_ids.items()),
        12: all(c["balance"] + c["ytd"] == received[key] for key, c in customers.items()),
    }
    return [number for number, is_true in holds.items() if not is_true]
