"""A process like that of calls.py, whose calls may be coroutines and may leave tasks running."""

import asyncio
import inspect
import json
import sys
import time
from collections.abc import Awaitable, Callable, Iterable

import uvloop
from calls import Calls

Call = Callable[[], Awaitable[object]]


async def keep_calling(callers: Iterable[Call], seconds: float) -> list[float]:
    """Repeats each call without a pause, all at the same time. Returns the latencies."""
    latencies, end = [], time.monotonic() + seconds

    async def repeat(call: Call) -> None:
        while (asked := time.monotonic()) < end:
            await call()
            latencies.append(time.monotonic() - asked)

    await asyncio.gather(*map(repeat, callers))
    return latencies


class AsyncCalls(Calls):
    async def begin(self) -> str:
        """Returns the first line to print."""
        raise NotImplementedError

    async def answer_all(self) -> None:
        print(await self.begin(), flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            name, *arguments = json.loads(line)
            result = getattr(self, name)(*arguments)
            print(json.dumps(await result if inspect.isawaitable(result) else result), flush=True)

    def serve(self) -> None:
        uvloop.run(self.answer_all())
