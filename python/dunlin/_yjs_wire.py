"""The bytes of y-protocols. pycrdt handles the updates themselves."""

from collections.abc import Iterable
from typing import NamedTuple

SYNC, AWARENESS, AUTH, QUERY_AWARENESS = range(4)
STEP_1, STEP_2, UPDATE = range(3)


class Reader:
    """Raises ValueError for bytes that end too early."""

    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def number(self) -> int:
        value = 0
        for shift, byte in enumerate(self._data[self._at : self._at + 8]):
            value |= (byte & 0x7F) << 7 * shift
            if byte < 0x80:
                self._at += shift + 1
                return value
        raise ValueError("a number is incomplete or too large")

    def part(self) -> bytes:
        size = self.number()
        self._at += size
        if self._at > len(self._data):
            raise ValueError("a message is incomplete")
        return self._data[self._at - size : self._at]


def encoded(*items: int | bytes) -> bytes:
    out = bytearray()
    for item in items:
        number = item if isinstance(item, int) else len(item)
        while number > 0x7F:
            out.append(number & 0x7F | 0x80)
            number >>= 7
        out.append(number)
        if isinstance(item, bytes):
            out += item
    return bytes(out)


class Awareness(NamedTuple):
    client: int
    clock: int
    json: bytes  # b"null" if the client has left


def read_awareness(data: bytes) -> list[Awareness]:
    source = Reader(data)
    return [Awareness(source.number(), source.number(), source.part()) for _ in range(source.number())]


def awareness_message(states: Iterable[Awareness]) -> bytes:
    parts = [encoded(*one) for one in states]
    return encoded(AWARENESS, encoded(len(parts)) + b"".join(parts))


def read_state_vector(data: bytes) -> dict[int, int]:
    source = Reader(data)
    return {source.number(): source.number() for _ in range(source.number())}


def read_deletes(update: bytes) -> dict[int, list[tuple[int, int]]]:
    """The deleted ranges of an update that inserts nothing."""
    source = Reader(update[1:])
    return {source.number(): [(source.number(), source.number()) for _ in range(source.number())] for _ in range(source.number())}


def only_deletes_known(update: bytes, known: dict[int, int]) -> bool:
    """True if the update inserts nothing, and a document with this state vector has all that it deletes."""
    source = Reader(update)
    if source.number():
        return False
    for _ in range(source.number()):
        end = known.get(source.number(), 0)
        if any(source.number() + source.number() > end for _ in range(source.number())):
            return False
    return True
