"""Loops: give any number of results in bounded memory, for `for` and for `async for`."""

from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, Generic, TypeAlias, TypeVar

from ._waiting import Steps, await_, wait

R = TypeVar("R")

Pages: TypeAlias = Callable[[], Steps[list[R] | None]]
"""Reads the next page, or gives None at the end."""

_SEEN_IN_MEMORY = 50_000


class Loop(Generic[R]):
    """Each loop over it reads anew, a page at a time. It leaves out the objects that this node creates meanwhile."""

    def __init__(self, begin: Callable[[], Pages[R]], is_there: Callable[[R], bool] | None = None) -> None:
        self._begin = begin
        self._is_there = is_there  # the loop may erase what its page has

    def __bool__(self) -> bool:
        raise TypeError("a loop has no truth value, because it has read nothing yet; call exists() of its query")

    def __iter__(self) -> Iterator[R]:
        read = self._begin()
        while (page := wait(read())) is not None:
            yield from filter(self._is_there, page) if self._is_there else page

    async def __aiter__(self) -> AsyncIterator[R]:
        read = self._begin()
        while (page := await await_(read())) is not None:
            for one in filter(self._is_there, page) if self._is_there else page:
                yield one


class Seen:
    """The keys that a loop has given. If it changes the field of its order, it would meet its objects again."""

    def __init__(self) -> None:
        self._keys: set[str] = set()
        self._older: Any = None  # a temporary file

    def __del__(self) -> None:
        if self._older:
            self._older.close()

    def is_new(self, key: str) -> bool:
        if key in self._keys or (self._older and self._older.execute("SELECT 1 FROM seen WHERE key = ?", (key,)).fetchone()):
            return False
        self._keys.add(key)
        if len(self._keys) >= _SEEN_IN_MEMORY:
            self._move_to_file()
        return True

    def _move_to_file(self) -> None:
        import sqlite3  # few loops need it

        if not self._older:
            self._older = sqlite3.connect("", check_same_thread=False)
            self._older.execute("CREATE TABLE seen(key PRIMARY KEY) WITHOUT ROWID")
        self._older.executemany("INSERT INTO seen VALUES(?)", ((key,) for key in sorted(self._keys)))
        self._keys.clear()
