"""How a Yjs document is stored: as a map of updates. Editors append to it, and _yjs_compaction.py shortens it.

A map erases only what its node has seen, and Yjs ignores what it has already. So an append during a compaction stays,
and two compactions at once only leave a duplicate. A value has at most 1 MiB, so an update is stored in parts, and
counts when all have arrived.
"""

import collections
import contextlib
import hashlib
import logging
import math
from collections.abc import Callable, Collection, Iterator
from collections.abc import Set as AbstractSet
from typing import Any, NamedTuple

import pycrdt

from ._collections import Map
from ._object import Flag, Object, erase, exists
from ._object import key as key_of
from ._rules import new_row, write
from ._sharded import Sharded
from ._space import Space
from ._waiting import wait
from ._yjs_causes import Clocks, clocks_after, is_taken, ready_part
from ._yjs_mend import Mender, Scan, unmasked
from ._yjs_wire import NOTHING, read_state_vector

log = logging.getLogger("dunlin")

_PART_BYTES = 512 << 10
_DIGEST_BYTES = 13
_QUICKLY_SCANNED = 4 << 10
_MERGED_AT_ONCE = 64


class Document(Object, name="yjs_document", erase_wins=True):
    """A stored document. Its key is its name. Use it to list or watch documents."""

    updates: Map[bytes, bytes]
    """By the digest of an update, the number of its parts, and the number of this part."""


class Marker(Object, name="yjs_erased"):
    """It keeps editors from sending an erased document again."""

    is_set: Flag


class Erased(ValueError):
    """An update for a document that was erased for good."""


class Stored(NamedTuple):
    """The objects of one document. The name of an update is the common start of the keys of its parts."""

    space: Space
    document: Document
    marker: Marker

    @classmethod
    def open(cls, space: Space | Sharded, name: str) -> "Stored":
        space = space.shard_of(name) if isinstance(space, Sharded) else space
        return cls(space, space.open(Document, name), space.open(Marker, name))

    @classmethod
    async def aopen(cls, space: Space | Sharded, name: str) -> "Stored":
        space = await space.ashard_of(name) if isinstance(space, Sharded) else space
        return cls(space, await space.aopen(Document, name), await space.aopen(Marker, name))

    def read(self, known: AbstractSet[bytes] = frozenset()) -> tuple[set[bytes], dict[bytes, bytes]]:
        """The names of all complete updates, and those updates that are not `known`."""
        parts = self.document.updates
        while True:  # a compaction may come between the listing and the reads
            counts = collections.Counter([key[:-1] for key in parts])
            names = {name for name, count in counts.items() if count == name[-1]}
            found = {name: [parts.get(key) for key, _ in _parts_of(name)] for name in names - known}
            if not any(None in one for one in found.values()):
                return names, {name: b"".join(one) for name, one in found.items()}

    def append(self, update: bytes) -> bytes:
        """Returns its name."""
        self._begin()
        name = _name_of(update)
        for key, part in _parts_of(name, update):
            self.document.updates[key] = part
        return name

    def replace(self, names: Collection[bytes], merged: bytes) -> None:
        """Does nothing if an erase or another compaction was first.

        No node sees the removals before the new update, so the whole needs no atomic. The new name depends on the old
        ones. Otherwise two compactions could each keep the update that the other removes.
        """
        parts, name = self.document.updates, _name_of(merged, *sorted(names))
        witness = min(names) + b"\0"
        for key, part in _parts_of(name, merged):
            with self.space.atomic():
                if witness not in parts:
                    return
                parts[key], witness = part, key
        for old in names:
            for key, _ in _parts_of(old):
                parts.pop(key, None)

    def erase(self) -> None:
        """It begins a missing document first, so that the erase also wins over one that this node has not heard of."""
        if self.marker.is_set and not exists(self.document):
            return
        self.marker.is_set = True
        self._begin()
        erase(self.document)

    def _begin(self) -> None:
        """get_or_create() without a wait: the document is open already, and this may run on an event loop."""
        if not exists(self.document):
            name = key_of(self.document)
            with self.space.atomic():
                scope = self.space._now()
                wait(write(Document, scope, "create", new_row(Document, scope, name, {}), name))


def _name_of(update: bytes, *sources: bytes) -> bytes:
    digest = hashlib.blake2b(b"".join([*sources, update]), digest_size=_DIGEST_BYTES).digest()
    return digest + bytes([-(-len(update) // _PART_BYTES)])


def _parts_of(name: bytes, update: bytes = b"") -> list[tuple[bytes, bytes]]:
    return [(name + bytes([k]), update[k * _PART_BYTES : (k + 1) * _PART_BYTES]) for k in range(name[-1])]


@contextlib.contextmanager
def _guarded() -> Iterator[None]:
    """A panic of pycrdt's Rust code is no Exception."""
    try:
        yield
    except (KeyboardInterrupt, SystemExit):
        raise
    except BaseException as failure:  # noqa: BLE001
        raise ValueError(f"this is no valid update of Yjs: {failure}") from None


def _scans_of(updates: dict[bytes, bytes], *, masks: bool) -> dict[bytes, Scan]:
    scans = {}
    for name, update in updates.items():
        try:
            scans[name] = Scan(update, masks=masks)
        except ValueError as failure:
            log.error("a stored update of a Yjs document is left out: %s", failure)
    return scans


def _merged(updates: list[bytes]) -> bytes:
    """The time of one merge by pycrdt grows with the square of the number of its updates."""
    while len(updates) > 1:
        groups = [updates[at : at + _MERGED_AT_ONCE] for at in range(0, len(updates), _MERGED_AT_ONCE)]
        updates = [pycrdt.merge_updates(*group) for group in groups]
    return updates[0]


def merge(stored: Stored, updates: dict[bytes, bytes]) -> None:
    """Makes one update of these. It needs no Doc, and so keeps deleted content."""
    scans, mender = _scans_of(updates, masks=True), Mender()
    mender.learn(scans.values())
    if len(scans) > 1:
        with _guarded():
            merged = _merged(list(map(mender.mended, scans.values())))
        stored.replace(scans.keys(), unmasked(merged))


def readable_copy(stored: Stored) -> "pycrdt.Doc[Any]":
    return Replica(stored, masks=False)._doc


class Replica:
    """A pycrdt.Doc that follows a stored document. `on_news` gets the updates that are new to it after its start.

    The Doc has masks for values (_yjs_mend.py), so only unmasked updates leave this class.
    """

    def __init__(
        self, stored: Stored, on_news: Callable[[bytes], None] = lambda _: None, *, masks: bool = True
    ) -> None:
        self.stored, self._on_news, self._masks = stored, on_news, masks
        self.is_erased = False
        self._load()

    def _load(self) -> None:
        self._doc: pycrdt.Doc[Any] = pycrdt.Doc()
        self._clocks: Clocks = {}
        self._mender = Mender()
        self.sizes: dict[bytes, int] = {}  # of the stored updates, by their names
        self._units: dict[bytes, float] = {}  # of those that the Doc has got
        self._waiting: dict[bytes, Scan] = {}  # those whose causes have not all arrived
        self.stored_bytes = self._bytes_at_most = 0
        self._take(self._read())

    def _load_again(self) -> None:
        state = self.state()
        self._load()
        self._on_news(self.since(state))

    def state(self) -> bytes:
        return self._doc.get_state()

    def since(self, state: bytes) -> bytes:
        """What a document with this state vector lacks."""
        return unmasked(self._doc.get_update(state))

    def follow(self) -> None:
        """Takes the changes of other nodes and workers."""
        if fresh := {name: self._without_repeats(one) for name, one in self._read().items()}:
            with self._telling():
                is_whole = self._take(fresh)
            if not is_whole:
                self._load_again()

    def _read(self) -> dict[bytes, bytes]:
        names, fresh = self.stored.read(self.sizes.keys())
        self.is_erased |= bool(self.stored.marker.is_set or (self.sizes and not names))
        self._forget(self.sizes.keys() - names)
        for name, update in fresh.items():
            self._note(name, update)
        return fresh

    def _note(self, name: bytes, update: bytes) -> None:
        self.stored_bytes += len(update) - self.sizes.get(name, 0)
        self.sizes[name] = len(update)

    def _forget(self, names: Collection[bytes]) -> None:
        for name in names:
            self.stored_bytes -= self.sizes.pop(name)
            self._units.pop(name, None)
            self._waiting.pop(name, None)

    def _without_repeats(self, update: bytes) -> bytes:
        """A compaction stores what the Doc has already. To scan all that again would block the event loop."""
        if len(update) > _QUICKLY_SCANNED:
            with contextlib.suppress(ValueError), _guarded():
                if (rest := pycrdt.get_update(update, self.state())).startswith(b"\0"):
                    return rest
        return update

    def _take(self, updates: dict[bytes, bytes]) -> bool:
        """Returns False if they cut a surrogate pair that the Doc has, which must then be loaded again."""
        scans = _scans_of(updates, masks=self._masks)
        if self._mender.learn(scans.values()):
            return False
        for name, scan in scans.items():
            self._units[name] = scan.units if len(scan.data) == self.sizes[name] else math.inf
            self._waiting[name] = scan
            self._bytes_at_most += len(scan.data)
        self._apply_waiting()
        return True

    def _apply(self, scans: Collection[Scan]) -> None:
        """Gives the Doc those of their items whose causes have arrived."""
        after = clocks_after(scans, self._clocks)
        with _guarded():
            update = _merged(list(map(self._mender.mended, scans)))
            if after is None:
                update = ready_part(pycrdt.get_update(update, self.state()), self._clocks)
            self._doc.apply_update(update)
            is_as_expected = pycrdt.get_update(update, self.state()).startswith(b"\0")
        self._clocks = after if after is not None and is_as_expected else read_state_vector(self.state())

    def _apply_waiting(self) -> None:
        try:
            if self._waiting:
                self._apply(self._waiting.values())
        except ValueError:
            self._apply_each()
        self._waiting = {name: one for name, one in self._waiting.items() if not is_taken(one, self._clocks)}

    def _apply_each(self) -> None:
        """A bad update must not take the others with it."""
        before = None
        while before != (before := self._clocks):
            for name, scan in list(self._waiting.items()):
                try:
                    if not is_taken(scan, self._clocks) or scan.deletes:
                        self._apply([scan])
                except ValueError as failure:
                    log.error("a stored update of a Yjs document is left out: %s", failure)
                    del self._waiting[name], self._units[name]

    @contextlib.contextmanager
    def _telling(self) -> Iterator[list[bytes]]:
        """Gathers what the Doc gets, and passes it on unless the block fails."""
        news: list[bytes] = []
        subscription = self._doc.observe(lambda event: news.append(unmasked(event.update)))
        try:
            yield news
        finally:
            self._doc.unobserve(subscription)
        for one in news:
            if one != NOTHING:
                self._on_news(one)

    def add(self, update: bytes, *, may_be_known: bool = False) -> int:
        """Returns how many bytes it has appended. With `may_be_known`, those are only the news of the update.

        Raises ValueError for a bad update.
        """
        scan, before = _checked(update), self.stored_bytes
        if self.stored.marker.is_set:
            raise Erased(f"the document {key_of(self.stored.document)!r} was erased for good; use another name")
        try:
            if self._mender.learn([scan]):
                self.stored.append(update)
                self._load_again()
                return len(update)
            state = self.state()
            with self._telling() as news:
                self._apply([scan])
                if may_be_known and is_taken(scan, self._clocks):
                    scan = Scan(next(iter(news), NOTHING), masks=True)
                elif may_be_known:
                    scan = Scan(unmasked(pycrdt.get_update(self._mender.mended(scan), state)), masks=True)
                if scan.data != NOTHING:
                    self._note(name := self.stored.append(scan.data), scan.data)
                    self._units[name] = scan.units
                    self._bytes_at_most += len(scan.data)
                    if not is_taken(scan, self._clocks):
                        self._waiting[name] = scan
                self._apply_waiting()
        except Exception:
            self._load_again()  # the Doc may have what is not stored, and then no client would send it again
            raise
        return self.stored_bytes - before

    def size_exceeds(self, limit: int) -> bool:
        """For the size that the document has after a compaction."""
        if self._bytes_at_most > limit:
            self._bytes_at_most = len(self.since(b"\0")) + sum(map(self.sizes.__getitem__, self._waiting))
        return self._bytes_at_most > limit

    def would_fit(self, update: bytes, limit: int) -> bool:
        """Whether the document would have at most this size with the update."""
        if clocks_after([scan := _checked(update)], self._clocks) is None:
            return False
        trial: pycrdt.Doc[Any] = pycrdt.Doc()
        trial.apply_update(self._doc.get_update())
        with _guarded():
            trial.apply_update(scan.mended)
        return len(unmasked(trial.get_update())) <= limit

    def has_waste(self) -> bool:
        """Whether the stored updates may have content that is deleted, or that is in two of them."""
        deletes = Scan(self._doc.get_update(self.state()), masks=False).deletes
        alive = sum(self._clocks.values()) - sum(length for ranges in deletes.values() for _, length in ranges)
        return bool(self._waiting) or sum(self._units.values()) > alive

    def rewrite(self) -> None:
        """Replaces the stored updates with the Doc, which has dropped deleted content. Those that wait stay."""
        if names := self._units.keys() - self._waiting.keys():
            self.stored.replace(names, self.since(b"\0"))


def _checked(update: bytes) -> Scan:
    """A mask would hide bad JSON from pycrdt, and editors would throw."""
    scan = Scan(update, masks=True)
    with _guarded():
        pycrdt.get_state(Scan(update, masks=False).mended if scan.has_json else scan.mended)
    return scan
