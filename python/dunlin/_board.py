"""Board: a file in which each worker of a folder notes the token of its last answered change.

It has one line of fixed length for each slot: the time, and the token. It is never synced, and need not outlast a crash.
"""

import contextlib
import hashlib
import math
import os
import threading
import weakref
from pathlib import Path

from . import _native
from ._dispatcher import log
from ._errors import Error, TimedOut
from ._waiting import Lasting, Pause, Steps, steady_time

TOKEN_LIFE = 60  # seconds. By then a change has arrived, or a crash has lost it
USUAL_WAIT = 2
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
        self._done: dict[int, bytes] = {}
        self._late: dict[int, tuple[bytes, float]] = {}  # a line, and how long a request has waited for it in vain
        self._without_news = b""

    def post(self, space: _native.Space) -> None:
        """Sends the last change first, so that nobody waits for the push_delay."""
        with self._lock:  # so a line never replaces a later one
            line = f"{steady_time():.0f} {space.seal().token()}".ljust(_LINE - 1).encode() + b"\n"
            space.push()
            if self._slot is not None:
                os.pwrite(self._file, line, self._slot * _LINE)
                self._done[self._slot] = line

    def news(self, timeout: float = math.inf) -> list[tuple[int, bytes, str]]:
        """The slot, the line and the token of each change that is not `done`, unless a wait of this length has failed for it."""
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
        return [(slot, line, token) for slot, line, token in found if not self._has_waited(slot, line, timeout)]

    def done(self, slot: int, line: bytes) -> None:
        self._done[slot] = line

    def give_up(self, slot: int, line: bytes, timeout: float) -> None:
        self._late[slot] = line, timeout

    def _has_waited(self, slot: int, line: bytes, timeout: float) -> bool:
        late, waited = self._late.get(slot, (b"", 0))
        return line == late and waited >= timeout

    def is_late(self) -> bool:
        """True if a wait has timed out for a change that is still on the board."""
        return bool(self._late) and any(self._has_waited(slot, line, 0) for slot, line, _ in self.news())

    def _read(self) -> bytes:
        """A read may see half of a write, so it is repeated until two agree."""
        text = self._without_news
        for _ in range(_READS_MAX):
            before, text = text, os.pread(self._file, _SLOTS_MAX * _LINE, 0)
            if text == before:
                break
        return text


def suffix_of(space: str) -> str:
    """Of its board, and of its cookie."""
    return "" if space == "main" else "-" + hashlib.sha256(space.encode()).hexdigest()[:8]


def level_with_peers(space: _native.Space, timeout: float) -> Steps[None]:
    """Fetches what the linked nodes have now. It usually takes one round trip, and gives up in silence."""
    poll, until = space.level_with_peers(), steady_time() + timeout
    try:
        while not poll.is_done() and steady_time() < until:
            yield Pause(0.001)
    finally:
        poll.cancel()


def missing_after_wait(space: _native.Space, board: Board | None, tokens: set[str], timeout: float) -> Steps[set[str]]:
    """Waits for these changes, and for those on the board. Returns the tokens of those that have not arrived."""
    news = board.news(timeout) if board else []
    missing: set[str] = set()
    if not (tokens or news):
        return missing
    waits = {token: space.reach(token, timeout) for token in tokens | {token for _, _, token in news}}
    for token, reaching in waits.items():
        yield Lasting(reaching, None)
        try:
            reaching.result()
        except Error as failure:  # also a bad token, or a fault that the application will meet too
            missing.add(token)
            if isinstance(failure, TimedOut):
                log.warning(
                    "a change of another node has not arrived in %g s, so a request goes on without it; "
                    "that node has crashed, or cannot be reached",
                    timeout,
                )
    if board:
        for slot, line, token in news:
            if token in missing:
                board.give_up(slot, line, timeout)
            else:
                board.done(slot, line)
    return missing
