"""Transfers on three nodes, beside a replicated PostgreSQL."""

import argparse
import re
import statistics
import subprocess
import time
import uuid
from pathlib import Path

import psycopg
from replicated import start_nodes, start_postgres
from sides import Side, ask, empty_side, print_medians, print_table, python, servers

# One statement needs no round trips while it holds its locks, so this is PostgreSQL at its best.
PGBENCH = """\\set one random(0, :last)
\\set other random(0, :last)
UPDATE account SET balance = balance + CASE id WHEN :other THEN 1 ELSE -1 END WHERE id IN (:one, :other);
"""


def figures(callers: list[servers.Server], line: str) -> list[list[float]]:
    return [list(map(float, answer.split())) for answer in ask(callers, line)]


def open_accounts(side: Side, accounts: int) -> None:
    ask(side.servers[:1], f"accounts {accounts}")
    side.settle()
    ask(side.servers, f"load {accounts}")  # the other side has them in memory too


def open_accounts_in_postgres(side: Side, accounts: int) -> None:
    with psycopg.connect(side.place, autocommit=True) as db:
        db.execute("CREATE TABLE account (id int PRIMARY KEY, balance bigint CHECK (balance >= 0))")
        db.execute("INSERT INTO account SELECT generate_series(0, %s::int), 1000000", [accounts - 1])
        db.execute("ANALYZE")


def one_round(cpp: Side, in_python: Side, postgres: Side, accounts: int, seconds: int) -> dict[str, tuple[float, float]]:
    def rate(side: Side, among: int, each: int) -> float:
        return sum(one[0] for one in figures(side.servers[-3:], f"transfers {among} - {each} {seconds}"))

    def cpu(side: Side) -> float:
        return side.cost_of_each(lambda: rate(side, accounts, 8) * seconds)

    def latency(command: str) -> float:
        return statistics.mean(figures([one], f"{command} {uuid.uuid4()} 1 {seconds / 3}")[0][1] for one in cpp.servers)

    def pgbench(among: int, clients: int) -> float:
        options = f"-n -M prepared -f - -j 2 --max-tries 9 -c {clients} -T {seconds} -D last={among - 1}".split()
        done = subprocess.run(["pgbench", *options, postgres.place], input=PGBENCH, capture_output=True, text=True, check=True)
        return float(re.findall(r"tps = (\S+)", done.stdout)[0])

    return {
        "CPU µs of a transfer from Python, 24 callers": (cpu(in_python), cpu(postgres)),
        "latency in µs, one caller in C++; compared with a claim of dunlin, not with PostgreSQL": (latency(f"transfers {accounts}"), latency("claims")),
        "transfers a second: C++ with 1,000 callers, or pgbench at its best": (rate(cpp, accounts, 333), max(pgbench(accounts, n) for n in (16, 32, 64))),
        "transfers a second on one object, 24 callers: C++, or pgbench": (rate(cpp, 1, 8), pgbench(1, 24)),
        "the same from Python": (rate(in_python, 1, 8), rate(postgres, 1, 8)),
    }


def show_remains(cpp: Side, accounts: int, commits: int) -> None:
    rows, made = [], 0.0
    for goal in (commits // 2, commits):
        while made < goal:
            made += sum(one[0] for one in figures(cpp.servers, f"transfers {min(accounts, 10_000)} - 100 2")) * 2
        time.sleep(15)  # the decisions keep a commit for 10 s
        rows.append([made, Path(cpp.folder, "0").stat().st_size / 1e6])
    print_table(["Further commits", "MB of a data file"], rows)


def compare(folder: str, options: argparse.Namespace) -> None:
    accounts = options.accounts or 50_000
    with empty_side("C++", folder) as cpp, empty_side("Python", folder) as in_python, empty_side("PostgreSQL", folder) as postgres:
        for side, command in (cpp, [options.program]), (in_python, python("transfers.py")):
            start_nodes(side, command)
            open_accounts(side, accounts)
        start_postgres(postgres, python("transfers.py"))
        open_accounts_in_postgres(postgres, accounts)
        rounds = [one_round(cpp, in_python, postgres, accounts, options.seconds) for _ in range(options.rounds)]
        print_medians(["Transfers", "dunlin", "PostgreSQL"], rounds)
        if options.commits:
            show_remains(cpp, accounts, options.commits)
