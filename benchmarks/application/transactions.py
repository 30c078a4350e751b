"""Transfers on three nodes, beside PostgreSQL with one of two replicas synchronous. docs/reference/performance.md has the method."""

import argparse
import contextlib
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from pathlib import Path

import psycopg
from sides import HERE, Side, print_table, servers

PYTHON = [sys.executable, "-B", str(HERE / "transfers.py")]
# One statement needs no round trips while it holds its locks, so this is PostgreSQL at its best.
PGBENCH = """\\set one random(0, :last)
\\set other random(0, :last)
UPDATE account SET balance = balance + CASE id WHEN :other THEN 1 ELSE -1 END WHERE id IN (:one, :other);
"""


def ask(callers: list[servers.Server], line: str) -> list[list[float]]:
    for one in callers:
        print(line, file=one.process.stdin, flush=True)
    return [list(map(float, one.read_line(600, f"has failed in {line}").split())) for one in callers]


def start_nodes(side: Side, command: list[str], accounts: int) -> None:
    addresses: list[str] = []
    for number in range(3):
        settings = {"DUNLIN_DATA": f"{side.folder}/{number}", "DUNLIN_LISTEN": "127.0.0.1:0", "DUNLIN_JOIN": " ".join(addresses)}
        addresses.append(side.start(f"node {number}", command, env=os.environ | settings).read_line(60, "has not started").strip())
    side.settle()
    ask(side.servers[:1], f"accounts {accounts}")
    side.settle()
    ask(side.servers, f"load {accounts}")  # PostgreSQL has them in its buffers too


def start_replicated_postgres(side: Side, accounts: int) -> None:
    side.place = servers.start_postgres(side, by_socket=True)
    command = side.servers[0].process.args
    *user, program = command[: command.index("-D")]
    for name in ("first", "second"):
        data = f"{side.folder}/{name}"
        subprocess.run([*user, Path(program).with_name("pg_basebackup"), "-d", side.place, "-D", data, "-R", "-c", "fast"], check=True)
        side.start(name, [*user, program, "-D", data, "-h", "", "-k", data], stop=signal.SIGINT, text="")
    with psycopg.connect(side.place, autocommit=True) as db:
        db.execute("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'")
        db.execute("SELECT pg_reload_conf()")
        in_quorum = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'quorum'"
        side.wait_until(lambda: db.execute(in_quorum).rowcount == 2, 60, "the replicas do not follow", 0.1)
        db.execute("CREATE TABLE account (id int PRIMARY KEY, balance bigint CHECK (balance >= 0))")
        db.execute("INSERT INTO account SELECT generate_series(0, %s::int), 1000000", [accounts - 1])
        db.execute("ANALYZE")
    for number in range(3):
        side.start(f"caller {number}", [*PYTHON, side.place]).read_line(60, "has not started")


def one_round(cpp: Side, python: Side, postgres: Side, accounts: int, seconds: int) -> dict[str, tuple[float, float]]:
    def rate(side: Side, among: int, each: int) -> float:
        return sum(one[0] for one in ask(side.servers[-3:], f"transfers {among} - {each} {seconds}"))

    def cpu(side: Side) -> float:
        side.settle()
        before, count = side.seconds(), rate(side, accounts, 8) * seconds
        side.settle()
        return (side.seconds() - before) / count * 1e6

    def latency(command: str) -> float:
        return statistics.mean(ask([one], f"{command} {uuid.uuid4()} 1 {seconds / 3}")[0][1] for one in cpp.servers)

    def pgbench(among: int, clients: int) -> float:
        options = f"-n -M prepared -f - -j 2 --max-tries 9 -c {clients} -T {seconds} -D last={among - 1}".split()
        done = subprocess.run(["pgbench", *options, postgres.place], input=PGBENCH, capture_output=True, text=True, check=True)
        return float(re.findall(r"tps = (\S+)", done.stdout)[0])

    return {
        "CPU µs of a transfer from Python, 24 callers": (cpu(python), cpu(postgres)),
        "latency in µs, one caller in C++; compared with a claim of dunlin, not with PostgreSQL": (latency(f"transfers {accounts}"), latency("claims")),
        "transfers a second: C++ with 1,000 callers, or pgbench at its best": (rate(cpp, accounts, 333), max(pgbench(accounts, n) for n in (16, 32, 64))),
        "transfers a second on one object, 24 callers: C++, or pgbench": (rate(cpp, 1, 8), pgbench(1, 24)),
        "the same from Python": (rate(python, 1, 8), rate(postgres, 1, 8)),
    }


def show_remains(cpp: Side, commits: int) -> None:
    rows, made = [], 0.0
    for goal in (commits // 2, commits):
        while made < goal:
            made += sum(one[0] for one in ask(cpp.servers, "transfers 10000 - 100 2")) * 2
        time.sleep(15)  # the decisions keep a commit for 10 s
        rows.append([made, Path(cpp.folder, "0").stat().st_size / 1e6])
    print_table(["Further commits", "MB of a data file"], rows)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./run bench transactions", description=__doc__, allow_abbrev=False)
    parser.add_argument("--program", default=str(HERE.parents[1] / "build/release/decisions_node"))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=4, help="for each figure")
    parser.add_argument("--commits", type=int, default=2_000_000, help="to see whether the files grow; 0 leaves that out")
    options, accounts = parser.parse_args(), 50_000
    if min(options.rounds, options.seconds) < 1:
        parser.error("--rounds and --seconds are at least 1")

    def measure(folder: str) -> None:
        cpp, python, postgres = sides = [Side(name, tempfile.mkdtemp(dir=folder)) for name in ("C++", "Python", "PostgreSQL")]
        with contextlib.ExitStack() as stack:
            for side in sides:
                stack.callback(side.stop)
            start_nodes(cpp, [options.program], accounts)
            start_nodes(python, PYTHON, accounts)
            start_replicated_postgres(postgres, accounts)
            rounds = [one_round(cpp, python, postgres, accounts, options.seconds) for _ in range(options.rounds)]
            medians = {row: [statistics.median(one[row][k] for one in rounds) for k in (0, 1)] for row in rounds[0]}
            print_table(["Transfers", "dunlin", "PostgreSQL", "Ratio"], [[row, *of, of[0] / of[1]] for row, of in medians.items()])
            if options.commits:
                show_remains(cpp, options.commits)

    return int(servers.run_in_folder("transactions-", HERE.parents[1] / "build", measure))


if __name__ == "__main__":
    sys.exit(main())
