"""The bytes of y-protocols. pycrdt handles the updates themselves."""

from collections.abc import Iterable
from typing import NamedTuple

SYNC, AWARENESS, AUTH, QUERY_AWARENESS = range(4)
STEP_1, STEP_2, UPDATE = range(3)
NOTHING = b"\0\0"  # the empty update


class Reader:
    """Raises ValueError for bytes that end too early."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def number(self) -> int:
        if self.at < len(self.data) and (value := self.data[self.at]) < 0x80:  # the usual case
            self.at += 1
            return value
        value = 0
        for shift, byte in enumerate(self.data[self.at : self.at + 8]):
            value |= (byte & 0x7F) << 7 * shift
            if byte < 0x80:
                self.at += shift + 1
                return value
        raise ValueError("a number is incomplete or too large")

    def part(self) -> bytes:
        size = self.number()
        self.at += size
        if self.at > len(self.data):
            raise ValueError("a message is incomplete")
        return self.data[self.at - size : self.at]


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
