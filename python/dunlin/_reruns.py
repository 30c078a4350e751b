"""Reruns: gives each run of a transaction the arguments of its methods as the first run has found them."""

import io
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

from ._errors import error

_CONTAINERS = (list, dict, set, deque, bytearray)


def _own(element: Any) -> Any:
    """A generator may fill one dict again for each row, and a run may change it."""
    return element.copy() if type(element) in _CONTAINERS else element


class _Replay:
    """Stands for an iterator, and remembers its elements."""

    def __init__(self, source: Iterator[Any], count_reads: Callable[[], int]) -> None:
        self._source, self._count_reads, self._at = source, count_reads, 0
        self._seen: list[Any] = []
        self._is_sound, self._has_ended, self._may_be_restarted = True, False, False

    def __iter__(self) -> "_Replay":
        return self

    def __next__(self) -> Any:
        """A source that had ended and has elements again was restarted by this run, as by `execute` of a cursor."""
        element = self._take() if self._may_be_restarted else self
        if element is not self:
            self._seen.clear()
        if self._at == len(self._seen):
            if element is self and (element := self._take()) is self:
                raise StopIteration
            self._seen.append(_own(element))
        else:
            element = _own(self._seen[self._at])
        self._at += 1
        return element

    def _take(self) -> Any:
        """Elements that come from transactional objects hold only for their run. An exception ends a generator."""
        was_sound, self._is_sound, reads = self._is_sound, False, self._count_reads()
        element = next(self._source, self)
        self._is_sound = was_sound and reads == self._count_reads()
        self._has_ended, self._may_be_restarted = element is self, False
        return element

    def __getattr__(self, name: str) -> Any:
        """A method, such as `fetchall` of a cursor, may take elements too."""
        found = getattr(self._source, name)
        self._is_sound = self._is_sound and not callable(found)
        return found

    def _rewind(self) -> bool:
        """A cursor that has not ended does not show whether the next run executes it again."""
        self._at, self._may_be_restarted = 0, self._has_ended
        return self._is_sound and (self._has_ended or not hasattr(self._source, "fetchone"))


def _rewinder(stream: Any) -> Callable[[], bool]:
    try:
        place = stream.tell() if stream.seekable() else None
    except (AttributeError, OSError):
        place = None
    return lambda: place is not None and not stream.closed and stream.seek(place) == place


def _is_rest_of(value: Any, content: Any) -> bool:
    """Whether elements were only taken."""
    if isinstance(value, set | dict):
        return all(one in content and (isinstance(value, set) or value[one] is content[one]) for one in list(value))
    rest = iter(content)
    return all(any(one is other for other in rest) for one in list(value))


class Arguments:
    """Belongs to one call, and outlasts its runs. So it also covers the methods that a function calls.

    It knows a value by its id, so it keeps it alive.
    """

    def __init__(self) -> None:
        self._contents: dict[int, tuple[Any, Any]] = {}  # a container, and a copy of it
        self._readers: dict[int, tuple[object, Any, Callable[[], bool]]] = {}  # what stands for it, and what rewinds that
        self._used_up: set[int] = set()
        self._shrunk: dict[int, int] = {}  # the length with which the last run has left it
        self._refilled: dict[int, Any] = {}  # all methods of a run share one copy

    def for_run(self, value: Any, count_reads: Callable[[], int]) -> Any:
        """What the method gets in place of this argument."""
        if type(value) in _CONTAINERS:
            if id(value) not in self._contents:
                self._contents[id(value)] = value, value.copy()
            return self._refill(value) if id(value) in self._shrunk else value
        if not isinstance(value, Iterator | AsyncIterator) or isinstance(value, _Replay):
            return value
        if id(value) in self._used_up:
            raise error(
                "bad_call",
                f"this transaction must run again after a conflict, but an earlier run has used up its {type(value).__name__}; "
                "pass a list or a query instead. It has changed nothing",
            )
        if id(value) not in self._readers:
            if isinstance(value, io.IOBase) and (value.closed or not value.readable()):
                return value
            if isinstance(value, io.IOBase | AsyncIterator):
                self._readers[id(value)] = value, value, _rewinder(value)
            else:
                self._readers[id(value)] = value, (replay := _Replay(value, count_reads)), replay._rewind
        return self._readers[id(value)][1]

    def _refill(self, value: Any) -> Any:
        if id(value) not in self._refilled:
            content, is_untouched = self._contents[id(value)][1], len(value) == self._shrunk[id(value)]
            if not is_untouched and value != content:
                raise error(
                    "bad_call",
                    f"this transaction must run again after a conflict, but its {type(value).__name__} was emptied and then filled "
                    "with other elements; make a new one inside the function. It has changed nothing",
                )
            self._refilled[id(value)] = content.copy() if is_untouched else value
        return self._refilled[id(value)]

    def settle(self) -> None:
        """Call it after the commit. The caller gets what the last run has left, unless anything was added meanwhile."""
        for number, left in self._refilled.items():
            value, content = self._contents[number]
            if left is value or len(value) != self._shrunk[number] or not _is_rest_of(value, content):
                continue
            if isinstance(value, set | dict):
                value.clear()
                value.update(left)
            elif isinstance(value, deque):
                value.clear()
                value.extend(left)
            else:
                value[: self._shrunk[number]] = left

    def restore(self) -> None:
        """Call it before each later run. Other threads may use a container, so that stays as it is."""
        self._shrunk = {number: len(value) for number, (value, content) in self._contents.items() if number in self._shrunk or len(value) < len(content)}
        self._refilled.clear()
        self._used_up |= {number for number, (_, _, rewind) in self._readers.items() if not rewind()}
