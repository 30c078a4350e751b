"""Rewrites the valid updates of Yjs that pycrdt would change, refuse or misread.

pycrdt decodes values, and encodes them differently: a BigInt as a number, -0 as 0, a subdocument without its `meta`. So
a Doc whose updates reach editors or the disk gets a mask for each such value: a string that has the bytes of the value.
`unmasked` puts these bytes back. A Doc that a program reads gets the nearest value that pycrdt has.

Yjs counts UTF-16 units, and an edit may cut a surrogate pair. Yjs then makes U+FFFD of both halves. pycrdt cannot cut
there, and misplaces all that follows. So it gets such a character as two U+FFFD.
"""

import json
import re
import secrets
from collections.abc import Collection, Iterable

from ._yjs_wire import Reader, encoded

_Id = tuple[int, int]  # a client, and a clock
_GC, _DELETED, _JSON, _BINARY, _STRING, _EMBED, _FORMAT, _TYPE, _ANY, _DOC, _SKIP = range(11)
_HAS_LEFT, _HAS_RIGHT, _HAS_KEY = 0x80, 0x40, 0x20
_MAP, _ELEMENT, _HOOK, _LAST_TYPE = 1, 3, 5, 6
_BYTES, _ARRAY, _OBJECT, _TEXT, _FALSE, _TRUE, _BIGINT, _DOUBLE, _FLOAT, _INTEGER, _NULL, _UNDEFINED = range(116, 128)
_FIXED_BYTES = {_UNDEFINED: 0, _NULL: 0, _FLOAT: 4, _DOUBLE: 8, _BIGINT: 8, _TRUE: 0, _FALSE: 0}
_KEPT_VALUES = {_BYTES, _TEXT, _FALSE, _TRUE, _INTEGER, _NULL, _UNDEFINED}
_KEPT_JSON = {b"null", b"true", b"false", b"{}"}
_MINUS_ZERO = bytes([_INTEGER, 0x40])
_PAIR, _HALF = re.compile("[\U00010000-\U0010ffff]"), re.compile("[\ud800-\udfff]")
_DOUBTFUL_JSON = re.compile(rb"\\u[dD]|\d{19}")

_SECRET = secrets.token_hex(8).encode()  # it never leaves the process, so no text of an editor looks like a mask
_MASK = re.compile(b'"' + _SECRET + b'(.)([0-9a-f]*)"')
_HEADS = {b"v": bytes([_TEXT]), b"j": b"", b"h": bytes([_ELEMENT]), b"d": b""}  # a value, JSON, a hook, a subdocument


class _Values(Reader):
    def byte(self) -> int:
        self.at += 1
        if self.at > len(self.data):
            raise ValueError("it is incomplete")
        return self.data[self.at - 1]

    def skip_value(self) -> int:
        """Returns its kind."""
        kind = self.byte()
        if kind in _FIXED_BYTES:
            self.at += _FIXED_BYTES[kind]
        elif kind == _INTEGER:
            self.number()
        elif kind == _TEXT:
            self.part().decode()
        elif kind == _BYTES:
            self.part()
        elif kind in (_OBJECT, _ARRAY):
            for _ in range(self.number()):
                if kind == _OBJECT:
                    self.part().decode()
                self.skip_value()
        else:
            raise ValueError(f"a value has the unknown kind {kind}")
        return kind


def unmasked(update: bytes) -> bytes:
    """For each update that comes from a Doc with masks."""
    pieces, rest = [], _Values(update)
    for mask in _MASK.finditer(update):
        start = mask.start() - len(encoded(len(mask[0]))) - len(_HEADS[mask[1]])
        pieces += [update[rest.at : start], bytes.fromhex(mask[2].decode())]
        rest.at = mask.end()
        if mask[1] == b"d":
            rest.skip_value()  # the options, which pycrdt has made up
    return b"".join([*pieces, update[rest.at :]])


class Scan(_Values):
    """Reads one update. Raises ValueError for a bad one."""

    def __init__(self, update: bytes, *, masks: bool, broken: Collection[_Id] = ()) -> None:
        super().__init__(update)
        self.pairs: set[_Id] = set()  # their second halves
        self.cuts: set[_Id] = set()
        self.runs: list[tuple[int, int, int]] = []  # what it inserts: a client, the first clock, and the end
        self.deletes: dict[int, list[tuple[int, int]]] = {}  # by the client: a clock, and a length
        self.needs: dict[int, int] = {}  # by the client: the end of the items that it refers to
        self.units = 0  # of the content that it has; each takes one tick of a clock
        self.has_json = False
        self.masks, self._broken, self._done = masks, broken, 0
        self._pieces: list[bytes] = []
        try:
            self._read()
        except (ValueError, RecursionError) as failure:
            raise ValueError(f"this is no valid update of Yjs: {failure}") from None
        self.mended = b"".join([*self._pieces, update[self._done :]])

    def _read(self) -> None:
        for _ in range(self.number()):
            count, client, clock = self.number(), self.number(), self.number()
            start = clock
            for _ in range(count):
                if (info := self.byte()) == _SKIP:
                    self.runs.append((client, start, clock))
                    start = clock = clock + self.number()
                else:
                    clock += self._struct(info, client, clock)
            self.runs.append((client, start, clock))
        for _ in range(self.number()):
            client = self.number()
            for _ in range(self.number()):
                clock, length = self.number(), self.number()
                self.deletes.setdefault(client, []).append((clock, length))
                self.cuts |= {(client, clock), (client, clock + length)}
                self.needs[client] = max(self.needs.get(client, 0), clock + length)

    def _cause(self) -> _Id:
        client, clock = self.number(), self.number()
        if clock >= self.needs.get(client, 0):
            self.needs[client] = clock + 1
        return client, clock

    def _put(self, start: int, instead: bytes) -> None:
        self._pieces += self.data[self._done : start], instead
        self._done = self.at

    def _mask(self, start: int, form: bytes, tail: bytes = b"") -> None:
        if self.masks:
            text = b'"%s%s%s"' % (_SECRET, form, self.data[start : self.at].hex().encode())
            self._put(start, _HEADS[form] + encoded(text) + tail)

    def _struct(self, info: int, client: int, clock: int) -> int:
        """Returns its length."""
        kind = info & 0x1F
        if kind == _GC:
            return self.number()
        if info & _HAS_LEFT:
            left_client, left_clock = self._cause()
            self.cuts.add((left_client, left_clock + 1))
        if info & _HAS_RIGHT:
            self.cuts.add(self._cause())
        if not info & (_HAS_LEFT | _HAS_RIGHT):
            _parent = self.part().decode() if self.number() else self._cause()
            if info & _HAS_KEY:
                self.part().decode()
        if kind == _DELETED:
            return self.number()
        length = self._string(client, clock) if kind == _STRING else self._content(kind)
        self.units += length
        return length

    def _content(self, kind: int) -> int:
        start = self.at
        length = self.number() if kind in (_JSON, _ANY) else 1
        if kind == _ANY:
            for _ in range(length):
                start = self.at
                if self.skip_value() not in _KEPT_VALUES or self.data.startswith(_MINUS_ZERO, start):
                    self._mask(start, b"v")
        elif kind in (_EMBED, _FORMAT):
            if kind == _FORMAT:
                self.part().decode()
            self._json()
        elif kind in (_BINARY, _JSON):
            for _ in range(length):
                self.part()
        elif kind == _TYPE:
            self._type()
        elif kind == _DOC:
            self.part().decode()
            self.skip_value()
            self._mask(start, b"d", bytes([_OBJECT, 0]))
        else:
            raise ValueError(f"an item has the unknown kind {kind}")
        return length

    def _type(self) -> None:
        """pycrdt has no XmlHook, which is a map with a name."""
        start, kind = self.at, self.number()
        if kind > _LAST_TYPE:
            raise ValueError(f"a shared type has the unknown kind {kind}")
        if kind in (_ELEMENT, _HOOK):
            self.part().decode()
        if kind == _HOOK and self.masks:
            self._mask(start, b"h")
        elif kind == _HOOK:
            self._put(start, encoded(_MAP))

    def _string(self, client: int, clock: int) -> int:
        start, text = self.at, self.part().decode()
        if text.isascii():
            return len(text)
        halves = {one.start(): (client, clock + one.start() + k + 1) for k, one in enumerate(_PAIR.finditer(text))}
        self.pairs.update(halves.values())
        if any(one in self._broken for one in halves.values()):
            mended = _PAIR.sub(lambda one: "\ufffd\ufffd" if halves[one.start()] in self._broken else one[0], text)
            self._put(start, encoded(mended.encode()))
        return len(text) + len(halves)

    def _json(self) -> None:
        """pycrdt refuses a lone surrogate, and an integer beyond 64 bits."""
        start, text = self.at, self.part()
        if text in _KEPT_JSON:
            return
        self.has_json = True
        if self.masks:
            self._mask(start, b"j")
        elif _DOUBTFUL_JSON.search(text):
            value = json.loads(text.decode(), parse_int=_nearest_number)
            nearest = json.dumps(value, ensure_ascii=False, separators=(",", ":"))
            self._put(start, encoded(_HALF.sub("\ufffd", nearest).encode()))
        else:
            text.decode()


def _nearest_number(digits: str) -> float:
    return int(digits) if abs(int(digits)) < 1 << 63 else float(digits)


class Mender:
    """For one document. A cut may arrive before or after its pair."""

    def __init__(self) -> None:
        self._pairs: set[_Id] = set()
        self._cuts: set[_Id] = set()
        self._broken: set[_Id] = set()

    def learn(self, scans: Collection[Scan]) -> bool:
        """Returns True if they cut a pair that came earlier."""
        cuts = _union(one.cuts for one in scans)
        pairs = _union(one.pairs for one in scans)
        hit = (cuts & self._pairs) - self._broken
        self._pairs |= pairs
        self._cuts |= cuts
        self._broken |= hit | (pairs & self._cuts)
        return bool(hit)

    def mended(self, scan: Scan) -> bytes:
        """For a scan that it has learnt."""
        if scan.pairs.isdisjoint(self._broken):
            return scan.mended
        return Scan(scan.data, masks=scan.masks, broken=self._broken).mended


def _union(sets: Iterable[set[_Id]]) -> set[_Id]:
    return set().union(*sets)
