"""Transactions on three nodes, beside PostgreSQL and Tarantool. docs/reference/performance.md has the method."""

import argparse
import sys

import bank_load
import bookings_load
import tarantool_load
import tpcc_load
import transfers_load
from sides import HERE, servers

BUILD = HERE.parents[1] / "build"
PARTS = {
    "transfers": transfers_load.compare,
    "tpcc": tpcc_load.compare,
    "tarantool": tarantool_load.compare,
    "bookings": bookings_load.compare,
    "report": bank_load.wait_beside_report,
    "syncs": bank_load.count_syncs,
}


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run bench transactions", description=__doc__, allow_abbrev=False)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--alone", action="store_true", help="run only dunlin in tpcc and tarantool, as for a profiler")
    parser.add_argument("--program", default=str(BUILD / "release/decisions_node"))
    parser.add_argument("--tarantool", default=str(BUILD / "tools/tarantool"), metavar="PROGRAM")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="for each figure")
    parser.add_argument("--accounts", type=int, help="in transfers (50,000) and tarantool (20,000)")
    parser.add_argument("--callers", type=int, nargs="+", default=[24, 1000], help="in tarantool")
    parser.add_argument("--commits", type=int, default=2_000_000, help="to see whether the files grow; 0 leaves that out")
    parser.add_argument("--warehouses", type=int, default=6, help="of TPC-C")
    parser.add_argument("--report", type=int, default=60, metavar="SECONDS", help="how long the report takes")
    options = parser.parse_args()
    if min(options.rounds, options.seconds, options.warehouses, options.report, *options.callers) < 1:
        parser.error("--rounds, --seconds, --warehouses, --report and --callers are at least 1")
    if options.accounts is not None and options.accounts < 2:
        parser.error("--accounts is at least 2")

    def measure(folder: str) -> None:
        for part in options.only:
            PARTS[part](folder, options)

    return int(servers.run_in_folder("transactions-", BUILD, measure))


if __name__ == "__main__":
    sys.exit(main())
