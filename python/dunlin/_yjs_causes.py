"""Which part of an update of Yjs a document can take now.

An update may arrive before its causes. pycrdt accepts it, but may then forget it, or leave a hole in its Doc that loses
content when the Doc is encoded. So pycrdt gets only the items whose causes it has.
"""

from collections.abc import Collection
from typing import NamedTuple

from ._yjs_mend import Scan
from ._yjs_wire import encoded

Clocks = dict[int, int]  # by the client: the first clock that is missing


def _has(clocks: Clocks, needs: Clocks) -> bool:
    return all(end <= clocks.get(client, 0) for client, end in needs.items())


def is_taken(scan: Scan, clocks: Clocks) -> bool:
    """True if a document with these clocks has all that the update inserts or deletes."""
    return _has(clocks, scan.needs) and all(end <= clocks.get(client, 0) for client, _, end in scan.runs)


def clocks_after(scans: Collection[Scan], clocks: Clocks) -> Clocks | None:
    """The clocks of a document after these updates, or None if one of them lacks a cause."""
    after = dict(clocks)
    for client, start, end in sorted(run for one in scans for run in one.runs):
        if start > after.get(client, 0):
            return None
        after[client] = max(end, after.get(client, 0))
    return after if all(_has(after, one.needs) for one in scans) else None


class _Item(NamedTuple):
    start: int
    end: int
    needs: Clocks
    data: bytes


class _Items(Scan):
    def __init__(self, update: bytes) -> None:
        self.by_client: dict[int, list[_Item]] = {}
        super().__init__(update, masks=False)

    def _struct(self, info: int, client: int, clock: int) -> int:
        start, self.needs = self.at - 1, {}
        length = super()._struct(info, client, clock)
        item = _Item(clock, clock + length, self.needs, self.data[start : self.at])
        self.by_client.setdefault(client, []).append(item)
        self.needs = {}
        return length


def ready_part(update: bytes, clocks: Clocks) -> bytes:
    """For an update without the items that the document has. It drops items until the rest has all its causes."""
    source = _Items(update)
    after = clocks | {client: items[-1].end for client, items in source.by_client.items()}
    before = None
    while after != before:
        before = dict(after)
        for client, items in source.by_client.items():
            end = clocks.get(client, 0)
            for count, item in enumerate(items):
                if item.start != end or not _has(after, item.needs):
                    del items[count:]
                    break
                end = item.end
            after[client] = end
    inserts = [
        encoded(len(items), client, items[0].start) + b"".join(one.data for one in items)
        for client, items in source.by_client.items()
        if items
    ]
    deletes = []
    for client, ranges in source.deletes.items():
        end = after.get(client, 0)
        if known := [encoded(clock, min(length, end - clock)) for clock, length in ranges if clock < end]:
            deletes.append(encoded(client, len(known)) + b"".join(known))
    return b"".join([encoded(len(inserts)), *inserts, encoded(len(deletes)), *deletes])
