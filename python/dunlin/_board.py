"""Board: a file in which each worker of a folder notes the token of its last answered change.

It has one line of fixed length for each slot: the time, and the token. It is never synced, and need not outlast a crash.
"""

import contextlib
import os
import threading
import weakref
from pathlib import Path

from ._waiting import steady_time

TOKEN_LIFE = 60  # seconds. By then a change has arrived, or a crash has lost it
_LINE = 80
_SLOTS_MAX = 1024
_READS_MAX = 3


class Board:
    """For one run of a node. Any thread may use it."""

    def __init__(self, path: Path, slot: int | None) -> None:
        self._file = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
        weakref.finalize(self, os.close, self._file)
        self._slot = slot
        self._lock = threading.Lock()
        self._last_order = -1
        self._done: dict[int, bytes] = {}
        self._without_news = b""

    def post(self, token: str, order: int) -> None:
        """Requests may end in any order, so `order` says which of two tokens is the later one."""
        line = f"{steady_time():.0f} {token}".ljust(_LINE - 1).encode() + b"\n"
        with self._lock:
            if self._slot is not None and order > self._last_order:
                os.pwrite(self._file, line, self._slot * _LINE)
                self._last_order, self._done[self._slot] = order, line

    def news(self) -> list[tuple[int, bytes, str]]:
        """The slot, the line and the token of each change for which `done` was not called."""
        text = self._read()
        if text == self._without_news:
            return []
        found = []
        for slot in range(len(text) // _LINE):
            line = text[slot * _LINE : (slot + 1) * _LINE]
            with contextlib.suppress(ValueError):  # the slot has posted nothing
                if line != self._done.get(slot):
                    time, token = line.decode().split()
                    if abs(steady_time() - int(time)) < TOKEN_LIFE:
                        found.append((slot, line, token))
        if not found:
            self._without_news = text
        return found

    def done(self, slot: int, line: bytes) -> None:
        self._done[slot] = line

    def _read(self) -> bytes:
        """A read may see half of a write, so it is repeated until two agree."""
        text = self._without_news
        for _ in range(_READS_MAX):
            before, text = text, os.pread(self._file, _SLOTS_MAX * _LINE, 0)
            if text == before:
                break
        return text
