"""Rewrites the valid updates of Yjs that pycrdt refuses or misreads.

Yjs counts UTF-16 units, and an edit may cut a surrogate pair. Yjs then makes U+FFFD of both halves. pycrdt cannot cut there,
and misplaces all that follows. So it gets such a character as two U+FFFD.
"""

import json
import re
from collections.abc import Collection, Iterable

from ._yjs_wire import Reader, encoded

_Id = tuple[int, int]  # a client, and a clock
_GC, _DELETED, _JSON, _BINARY, _STRING, _EMBED, _FORMAT, _TYPE, _ANY, _DOC, _SKIP = range(11)
_HAS_LEFT, _HAS_RIGHT, _HAS_KEY = 0x80, 0x40, 0x20
_NAMED_TYPES = 3, 5
_ANY_BYTES = {127: 0, 126: 0, 124: 4, 123: 8, 122: 8, 121: 0, 120: 0}
_PAIR, _HALF = re.compile("[\U00010000-\U0010ffff]"), re.compile("[\ud800-\udfff]")
_DOUBTFUL_JSON = re.compile(rb"\\u[dD]|\d{19}")


class _Scan(Reader):
    """Raises ValueError for a bad update."""

    def __init__(self, update: bytes, broken: Collection[_Id] = ()) -> None:
        super().__init__(update)
        self.pairs: set[_Id] = set()  # their second halves
        self.cuts: set[_Id] = set()
        self._broken, self._done = broken, 0
        self._pieces: list[bytes] = []
        for _ in range(self.number()):
            count, client, clock = self.number(), self.number(), self.number()
            for _ in range(count):
                clock += self._struct(client, clock)
        for _ in range(self.number()):
            client = self.number()
            for _ in range(self.number()):
                clock = self.number()
                self.cuts |= {(client, clock), (client, clock + self.number())}
        self.mended = b"".join([*self._pieces, update[self._done :]])

    def _byte(self) -> int:
        self._at += 1
        if self._at > len(self._data):
            raise ValueError("an update is incomplete")
        return self._data[self._at - 1]

    def _put(self, start: int, part: str) -> None:
        self._pieces += self._data[self._done : start], encoded(part.encode())
        self._done = self._at

    def _struct(self, client: int, clock: int) -> int:
        """Returns its length."""
        info = self._byte()
        kind = info & 0x1F
        if kind in (_GC, _SKIP):
            return self.number()
        if info & _HAS_LEFT:
            self.cuts.add((self.number(), self.number() + 1))
        if info & _HAS_RIGHT:
            self.cuts.add((self.number(), self.number()))
        if not info & (_HAS_LEFT | _HAS_RIGHT):
            _parent = self.part() if self.number() else (self.number(), self.number())
            if info & _HAS_KEY:
                self.part()
        if kind == _STRING:
            return self._string(client, clock)
        length = self.number() if kind in (_DELETED, _JSON, _ANY) else 1
        if kind in (_BINARY, _FORMAT, _DOC) or (kind == _TYPE and self.number() in _NAMED_TYPES):
            self.part()
        for _ in range(length if kind in (_JSON, _EMBED, _FORMAT) else 0):
            self._json()
        for _ in range(length if kind in (_ANY, _DOC) else 0):
            self._any()
        return length

    def _string(self, client: int, clock: int) -> int:
        start, text = self._at, self.part().decode()
        halves = {one.start(): (client, clock + one.start() + k + 1) for k, one in enumerate(_PAIR.finditer(text))}
        self.pairs.update(halves.values())
        if any(one in self._broken for one in halves.values()):
            self._put(start, _PAIR.sub(lambda one: "\ufffd\ufffd" if halves[one.start()] in self._broken else one[0], text))
        return len(text) + len(halves)

    def _json(self) -> None:
        """pycrdt refuses a lone surrogate, and an integer beyond 64 bits."""
        start, text = self._at, self.part()
        if _DOUBTFUL_JSON.search(text):
            value = json.loads(text, parse_int=lambda digits: int(digits) if abs(int(digits)) < 1 << 63 else float(digits))
            self._put(start, _HALF.sub("\ufffd", json.dumps(value, ensure_ascii=False, separators=(",", ":"))))

    def _any(self) -> None:
        kind = self._byte()
        if kind in _ANY_BYTES:
            self._at += _ANY_BYTES[kind]
        elif kind == 125:  # an integer
            while self._byte() > 0x7F:
                pass
        elif kind in (118, 117):  # an object, or an array
            for _ in range(self.number()):
                if kind == 118:
                    self.part()
                self._any()
        else:
            self.part()


class Mender:
    """For one document. A cut may arrive before or after its pair."""

    def __init__(self) -> None:
        self._pairs: set[_Id] = set()
        self._cuts: set[_Id] = set()
        self._broken: set[_Id] = set()

    def learn(self, updates: Iterable[bytes]) -> bool:
        """Returns True if they cut a pair that came earlier."""
        is_stale = False
        for update in updates:
            try:
                scan = _Scan(update)
            except (ValueError, RecursionError):  # pycrdt will refuse it
                continue
            hit = (scan.cuts & self._pairs) - self._broken
            is_stale = is_stale or bool(hit)
            self._pairs |= scan.pairs
            self._cuts |= scan.cuts
            self._broken |= hit | (scan.pairs & self._cuts)
        return is_stale

    def mend(self, update: bytes) -> bytes:
        """A bad update stays as it is, and pycrdt refuses it."""
        try:
            return _Scan(update, self._broken).mended if self._broken or _DOUBTFUL_JSON.search(update) else update
        except (ValueError, RecursionError):
            return update
