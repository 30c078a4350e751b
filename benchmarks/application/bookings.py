"""A node whose callers book one night after another, each in a room of its own."""

import asyncio
import contextlib
import itertools
import time
from functools import partial

import dunlin
from async_calls import AsyncCalls, keep_calling

WORK = 0.005  # seconds between the check and the booking
node = dunlin.Node()
nights = itertools.count()


class Booking(dunlin.Object, transactional=True):
    room: dunlin.Indexed[int]
    night: dunlin.Indexed[int]


async def find_by_query(room: int, night: int) -> Booking | None:
    return await node.all(Booking).where(room=room, night=night).afirst()


async def find_by_key(room: int, night: int) -> Booking | None:
    with contextlib.suppress(dunlin.NotFound):
        return await node.aget(Booking, f"{room}-{night}")
    return None


async def book(way: str, room: int, night: int) -> None:
    if await {"query": find_by_query, "key": find_by_key}[way](room, night) is not None:
        raise ValueError("the room is taken")
    await asyncio.sleep(WORK)
    await node.acreate(Booking, f"{room}-{night}", room=room, night=night)


class Bookings(AsyncCalls):
    async def begin(self) -> str:
        return str(node.address)

    async def take_rooms(self, rooms: list[int]) -> None:
        self.rooms = rooms
        await find_by_query(0, 0)  # builds the index, so that both ways have to keep it up

    async def rate(self, way: str, seconds: float) -> float:
        async def book_next(room: int) -> None:
            await node.atransact(partial(book, way, room, next(nights)), timeout=60)

        began = time.monotonic()
        return len(await keep_calling([partial(book_next, room) for room in self.rooms], seconds)) / (time.monotonic() - began)


if __name__ == "__main__":
    Bookings().serve()
