"""Compares a history with docs/reference/guarantees.md. It has no I/O, and knows nothing of how dunlin works."""

import math
import re
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

from history import DiskLoss, History, Request

CLOCK_STEP = 0.01  # seconds; writes that are closer together may have the same time stamp


class Finding(NamedTuple):
    kind: str
    detail: str


def check(history: History) -> list[Finding]:
    found = list(_differences(history))
    by_key: dict[str, list[Request]] = defaultdict(list)
    for request in history.requests:
        by_key[request.key].append(request)
    for key in sorted(set(by_key).union(*(reading.objects for reading in history.readings))):
        subject = _Object(history, key, by_key[key])
        found += subject.check_reads()
        for reading in history.readings:
            found += subject.check_final(reading.objects.get(key), reading.wall_ms)
    return list(dict.fromkeys(found))  # nodes that are equal have the same faults


def _canonical(value: Any) -> Any:
    """A set has no order."""
    return value | {"tags": sorted(value["tags"])} if value and "tags" in value else value


def _differences(history: History) -> Iterator[Finding]:
    """Nodes that have the same changes are in the same state, before and after a restart."""
    for k, reading in enumerate(history.readings):
        first = history.readings[0]
        for key in sorted(first.objects.keys() | reading.objects.keys()):
            ours, theirs = _canonical(first.objects.get(key)), _canonical(reading.objects.get(key))
            if ours != theirs:
                fields = [name for name in ours if ours[name] != theirs.get(name)] if ours and theirs else "existence"
                yield Finding("diverged", f"{key}: {first.name} and {reading.name} differ in {fields}")
        for other in history.readings[:k]:
            if other.vector == reading.vector and other.digest != reading.digest:
                yield Finding("digests-differ", f"{other.name} and {reading.name} have equal version vectors")


class _Object:
    """The requests for one object, and the rules for its type."""

    def __init__(self, history: History, key: str, requests: list[Request]) -> None:
        self.history, self.key, self.type = history, key, key.split("/")[0]
        self.reads = [r for r in requests if r.kind == "read" and r.result == "confirmed"]
        self.writes = [r for r in requests if r.kind != "read" and r.result != "refused"]
        self.erases = {r.id: r for r in self.of_kind("erase")}

    def of_kind(self, *kinds: str) -> list[Request]:
        return [r for r in self.writes if r.kind in kinds]

    def finding(self, kind: str, detail: object) -> Finding:
        return Finding(kind, f"{self.key}: {detail}")

    def losses(self, node: int, begin: float, end: float) -> Iterator[DiskLoss]:
        """The losses of this node's disk that may take a change that the node made between `begin` and `end`."""
        for loss in self.history.losses:
            if loss.node != node:
                continue
            safe_until = max((b.begin for b in self.history.barriers if b.end < loss.at), default=-math.inf)
            over = loss.at
            if loss.how == "restored":  # the copy may be outdated; the node then gives it up before the next barrier
                over = min((b.end for b in self.history.barriers if b.end > loss.at), default=math.inf)
            if end >= safe_until and begin <= over:
                yield loss

    def at_risk(self, write: Request) -> bool:
        return any(self.losses(write.node, write.begin, write.end))

    def must_stay(self, write: Request) -> bool:
        """What is saved survives all but the loss of its disk. What has two copies also survives that."""
        return write.result == "confirmed" and (write.copies > 1 or not self.at_risk(write))

    def check_reads(self) -> Iterator[Finding]:
        for read in self.reads:
            yield from self.check_whole(read.shown, read.wall_ms)
            if self.type == "doc":
                yield from self.check_own_writes(read)

    def check_whole(self, value: Any, wall_ms: int) -> Iterator[Finding]:
        """What holds at every node at every moment."""
        if value is None:
            return
        if self.type == "doc":
            ids, words = sorted(value["tags"]), re.findall(r"u\d+", value["body"])
            has_each_once = sorted(value["items"]) == ids == sorted(words) and value["marks"] == dict.fromkeys(ids, 1)
            if not has_each_once or value["count"] != len(ids) or "".join(words) != value["body"]:
                yield self.finding("half-atomic", "its fields do not have the same ids")
        elif self.type == "purse":
            if value["coins"] < 0:
                yield self.finding("overspent", f"it shows {value['coins']} coins")
            if value["coins"] != sum(value["ledger"].values()):
                yield self.finding("half-atomic", "its coins differ from its ledger")
        elif self.type == "session" and any(w.deadline_ms < wall_ms for w in self.writes):
            yield self.finding("shown-after-expiry", self.writes[0])

    def check_own_writes(self, read: Request) -> Iterator[Finding]:
        """A node shows what it has confirmed, also after a crash, as long as it has its disk."""
        ids = set(read.shown["tags"] if read.shown else ())
        for write in self.of_kind("add", "erase"):
            if write.node != read.node or write.result != "confirmed" or write.end >= read.begin:
                continue
            may_be_erased = write.id in self.erases and self.erases[write.id].begin < read.end
            is_wrong = write.id in ids if write.kind == "erase" else write.id not in ids and not may_be_erased
            if is_wrong and not any(self.losses(read.node, write.begin, read.end)):
                yield self.finding("own-write-unseen", write)

    def check_final(self, value: Any, wall_ms: int) -> Iterator[Finding]:
        yield from self.check_whole(value, wall_ms)
        if value is not None and not self.writes:
            yield self.finding("phantom", "nobody has written it")
        elif self.type == "doc":
            yield from self.check_doc(value or {"tags": [], "last": None})
        elif self.type == "purse":
            yield from self.check_purse(value["ledger"] if value else {})
        elif self.type == "blob":
            yield from self.check_blob(value or {"data": None, "writes": 0})
        elif self.type == "session":
            for write in self.writes:
                if write.deadline_ms > wall_ms and self.must_stay(write) and (value or {}).get("user") != write.id:
                    yield self.finding("lost", write)

    def check_doc(self, value: Any) -> Iterator[Finding]:
        ids, adds = set(value["tags"]), self.of_kind("add")
        for stranger in sorted(ids - {add.id for add in adds}):
            yield self.finding("phantom", stranger)
        for add in adds:
            if add.id not in ids and add.id not in self.erases and self.must_stay(add):
                yield self.finding("lost", add)
        for erase in self.erases.values():
            if erase.id in ids and self.must_stay(erase):
                yield self.finding("erased-came-back", erase)
        yield from self.check_latest(value["last"] or "", adds)

    def check_purse(self, ledger: dict[str, int]) -> Iterator[Finding]:
        booked = {write.id: write for write in self.of_kind("deposit", "spend")}
        for name, amount in ledger.items():
            if name not in booked or booked[name].amount != amount:
                yield self.finding("phantom", f"{name} with {amount} coins")
        for write in booked.values():
            if write.id not in ledger and self.must_stay(write):
                yield self.finding("lost", write)
        # A spend counts even if a restore has lost it. Only the spends of a removed node may not count.
        deposited = sum(w.amount for w in self.of_kind("deposit") if w.id in ledger or self.at_risk(w))
        spent = -sum(w.amount for w in self.of_kind("spend", "drain") if w.id in ledger or self.counts_as_spent(w))
        if spent > deposited:
            yield self.finding("overspent", f"{spent} coins were spent, but at most {deposited} deposited")

    def counts_as_spent(self, spend: Request) -> bool:
        is_removed = any(loss.how == "removed" for loss in self.losses(spend.node, spend.begin, spend.end))
        return spend.result == "confirmed" and not is_removed

    def check_blob(self, value: Any) -> Iterator[Finding]:
        least, most = sum(map(self.must_stay, self.writes)), len(self.writes)
        if not least <= value["writes"] <= most:
            kind = "lost" if value["writes"] < least else "phantom"
            yield self.finding(kind, f"it counts {value['writes']} writes, not {least} to {most}")
        yield from self.check_latest((value["data"] or "").partition(" ")[0], self.of_kind("fill"))

    def check_latest(self, shown: str, writes: list[Request]) -> Iterator[Finding]:
        """The write with the later time stamp wins. All nodes have the same clock."""
        winner = next((write for write in writes if write.id == shown), None)
        if shown and not winner:
            yield self.finding("phantom", shown)
            return
        stamped_by = winner.end + CLOCK_STEP if winner else -math.inf
        if later := [write for write in writes if write.begin > stamped_by and self.must_stay(write)]:
            yield self.finding("stale-latest", f"it shows {shown!r} in spite of {later[-1]}")
