"""Whether a query makes transactions conflict that have no object in common."""

import argparse

from replicated import start_nodes
from sides import call_all, empty_side, print_medians, python

CALLERS = 12


def compare(folder: str, options: argparse.Namespace) -> None:
    with empty_side("dunlin", folder) as side:
        nodes = start_nodes(side, python("bookings.py"))
        for number, node in enumerate(nodes):
            node("take_rooms", list(range(number, CALLERS, len(nodes))))

        def rate(way: str) -> float:
            side.settle()
            return float(sum(call_all(nodes, "rate", way, options.seconds)))

        rounds = [{f"a second, {CALLERS} callers": [rate("query"), rate("key")]} for _ in range(options.rounds)]
        print_medians(["Bookings", "checked by a query", "checked by key"], rounds)
