"""Starts the sides of transactions.py. Each keeps three copies, and a commit waits for two of them."""

import os
import secrets
import signal
import subprocess
from pathlib import Path

import psycopg
from sides import HERE, Side, Worker, servers


def start_nodes(side: Side, command: list[str], count: int = 3, **environment: str) -> list[Worker]:
    """The program must print the address of its node."""
    addresses: list[str] = []
    for number in range(count):
        settings = {"DUNLIN_DATA": f"{side.folder}/{number}", "DUNLIN_LISTEN": "127.0.0.1:0", "DUNLIN_JOIN": " ".join(addresses)}
        addresses.append(side.start(f"node {number}", command, env=os.environ | settings | environment).read_line(60, "has not started"))
    side.settle()
    return list(map(Worker, side.servers))


def start_postgres(side: Side, caller: list[str]) -> list[Worker]:
    """Also starts the program `caller` three times. It gets the URL, and must print a line."""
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
    for number in range(3):
        side.start(f"caller {number}", [*caller, side.place]).read_line(60, "has not started")
    return list(map(Worker, side.servers[-3:]))


def start_tarantool(side: Side, program: str) -> None:
    ports = [str(servers.free_port()) for _ in range(3)]
    environment = os.environ | {"REPLICATION_PASSWORD": secrets.token_hex(16)}
    for number, port in enumerate(ports):
        os.mkdir(data := f"{side.folder}/{number}")
        side.start(f"instance {number}", [os.path.abspath(program), HERE / "transfers.lua", port, *ports], cwd=data, env=environment)
    for one in side.servers:
        one.read_line(60, "has not started")
