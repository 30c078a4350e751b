"""What a transfer waits for: a report that reads its accounts, and the disk."""

import argparse

from replicated import start_nodes
from sides import Side, Worker, call_all, empty_side, print_table, python


def start_bank(side: Side, count: int) -> list[Worker]:
    nodes = start_nodes(side, python("bank.py"), count, **side.sync_counter())
    nodes[0]("open_accounts")
    call_all(nodes, "transfers", 20)  # to warm up
    side.settle()
    return nodes


def wait_beside_report(folder: str, options: argparse.Namespace) -> None:
    with empty_side("dunlin", folder) as side:
        nodes = start_bank(side, 3)
        call_all(nodes, "begin_writer")
        error = nodes[0]("report", options.report)
        longest = max(call_all(nodes, "end_writer"))
    rows = [["the report", f"fails with `{error}`" if error else "succeeds"], ["longest wait of a writer, ms", longest * 1e3]]
    print_table([f"A report of {options.report} s beside writers", "dunlin"], rows)


def count_syncs(folder: str, _: argparse.Namespace) -> None:
    with empty_side("dunlin", folder) as side:
        (node,), count = start_bank(side, 1), 500
        before = node("syncs")
        node("transfers", count)
        side.settle()
        print_table(["A lone node", "dunlin"], [["syncs of a transaction", (node("syncs") - before) / count]])
