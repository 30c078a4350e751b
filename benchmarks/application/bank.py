"""A node with the accounts of transfers.py, a writer, and a slow report."""

import asyncio
import contextlib
import random
import time

import dunlin
from async_calls import AsyncCalls
from transfers import Account, create_accounts, node, on_dunlin

ACCOUNTS = range(500)
PAUSE = 0.01  # seconds between the transfers of a writer


async def transfer() -> None:
    """Returns only after a commit, however long that takes."""
    while True:
        with contextlib.suppress(dunlin.Conflict):
            return await on_dunlin(*random.sample(ACCOUNTS, 2))


async def add_up(seconds: float) -> int:
    total, began = 0, time.monotonic()
    for key in ACCOUNTS:
        total += (await node.aget(Account, str(key))).balance
        await asyncio.sleep(began + seconds * (key + 1) / len(ACCOUNTS) - time.monotonic())
    return total


class Bank(AsyncCalls):
    async def begin(self) -> str:
        return str(node.address)

    def open_accounts(self) -> None:
        create_accounts(ACCOUNTS)

    async def transfers(self, count: int) -> None:
        for _ in range(count):
            await transfer()

    async def report(self, seconds: float) -> str | None:
        """Returns the name of its error, if it fails."""
        try:
            total = await node.atransact(lambda: add_up(seconds))
        except dunlin.Error as problem:
            return type(problem).__name__
        if total != len(ACCOUNTS) * 1_000_000:
            raise ValueError(f"the report has the wrong sum {total}")
        return None

    async def keep_writing(self) -> float:
        longest = 0.0
        while self.goes_on:
            asked = time.monotonic()
            await transfer()
            longest = max(longest, time.monotonic() - asked)
            await asyncio.sleep(PAUSE)
        return longest

    def begin_writer(self) -> None:
        self.goes_on: bool = True
        self.writer = asyncio.create_task(self.keep_writing())

    async def end_writer(self) -> float:
        """Returns the seconds of its slowest transfer."""
        self.goes_on = False
        return await self.writer


if __name__ == "__main__":
    Bank().serve()
