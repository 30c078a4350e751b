"""Transfers in C++, beside Tarantool. All callers are in the first process of a side, because only that one may write in Tarantool."""

import argparse
import time

from replicated import start_nodes, start_tarantool
from sides import Side, ask, empty_side, print_medians, servers
from transfers_load import figures, open_accounts


def cpu_of_transfer(side: Side, accounts: int, callers: int, seconds: int) -> float:
    def transfer() -> float:
        began = time.monotonic()
        rate = figures(side.servers[:1], f"transfers {accounts} - {callers} {seconds}")[0][0]
        return rate * (time.monotonic() - began)  # the last transfers end after `seconds`

    return side.cost_of_each(transfer)


def check_balances(side: Side, accounts: int) -> None:
    sums, expected = list(map(float, ask(side.servers, "load"))), accounts * 1_000_000
    if set(sums) != {expected}:
        raise servers.Failed(f"{side.name}: the sums of the balances are {sums}, and not {expected}. The files are in {side.folder}.")


def compare(folder: str, options: argparse.Namespace) -> None:
    accounts = options.accounts or 20_000
    with empty_side("dunlin", folder) as cpp, empty_side("Tarantool", folder) as tarantool:
        start_nodes(cpp, [options.program])
        if not options.alone:
            start_tarantool(tarantool, options.tarantool)
        sides = [side for side in (cpp, tarantool) if side.servers]
        for side in sides:
            open_accounts(side, accounts)
            cpu_of_transfer(side, accounts, options.callers[0], 1)  # to warm up
        rounds = [
            {f"{callers:,} callers": [cpu_of_transfer(side, accounts, callers, options.seconds) for side in sides] for callers in options.callers}
            for _ in range(options.rounds)
        ]
        for side in sides:
            check_balances(side, accounts)
        print_medians(["CPU µs of a transfer in C++ or Lua", *(side.name for side in sides)], rounds)
