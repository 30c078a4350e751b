"""The callers of one process, on dunlin or on the PostgreSQL that the argument names. It speaks like decisions_node.cpp."""

import random
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

import asyncpg
import dunlin
import uvloop
from async_calls import Call, keep_calling

node = dunlin.Node()
Transfer = Callable[[int, int], Awaitable[None]]


class Account(dunlin.Object, transactional=True):
    balance: int


async def on_dunlin(one: int, other: int) -> None:
    async def transfer() -> None:
        source, target = await node.aget(Account, str(one)), await node.aget(Account, str(other))
        if source.balance < 1:
            raise ValueError("an account is empty")
        if one != other:
            source.balance -= 1
        target.balance += 1

    await node.atransact(transfer)


def on_postgres(connection: Any) -> Transfer:
    async def transfer(one: int, other: int) -> None:
        async with connection.transaction():
            rows = await connection.fetch("SELECT id, balance FROM account WHERE id IN ($1, $2) ORDER BY id FOR UPDATE", one, other)
            if dict(rows)[one] < 1:
                raise ValueError("an account is empty")
            await connection.execute("UPDATE account SET balance = balance + CASE id WHEN $2 THEN 1 ELSE -1 END WHERE id IN ($1, $2)", one, other)

    return transfer


async def timed(callers: list[Transfer], accounts: int, seconds: float) -> str:
    def at_random(transfer: Transfer) -> Call:
        return lambda: transfer(random.randrange(accounts), random.randrange(accounts))

    began = time.monotonic()
    latencies = await keep_calling(map(at_random, callers), seconds)
    return f"{len(latencies) / (time.monotonic() - began)} {statistics.median(latencies) * 1e6}"


def create_accounts(keys: range) -> None:
    node.transact(lambda: [node.create(Account, str(key), balance=1_000_000) for key in keys])


async def serve(url: str | None = None) -> None:
    callers = [on_postgres(await asyncpg.connect(url)) if url else on_dunlin for _ in range(8)]
    print("ready" if url else node.address, flush=True)
    for command, count, *more in map(str.split, sys.stdin):
        if command == "accounts":
            for first in range(0, int(count), 500):
                create_accounts(range(int(count))[first : first + 500])
        if command == "load":
            assert sum(1 for _ in node.all(Account).objects()) == int(count)
        print(await timed(callers[: int(more[1])], int(count), float(more[2])) if more else 0, flush=True)


if __name__ == "__main__":
    uvloop.run(serve(*sys.argv[1:]))
