"""How a Yjs document is stored: as a map of updates, which any node may merge at any time.

A map erases only what its node has seen, and Yjs ignores what it has already. So two nodes that merge at once only
leave a duplicate. A value has at most 1 MiB, so an update is stored in parts, and counts when all have arrived.
"""

import collections
import hashlib
import logging
import random
from collections.abc import Callable, Iterable

import pycrdt

from ._collections import Map
from ._object import Flag, Object, erase, exists
from ._object import key as key_of
from ._rules import new_row, write
from ._space import Space
from ._waiting import wait
from ._yjs_mend import Mender
from ._yjs_wire import only_deletes_known, read_deletes, read_state_vector

log = logging.getLogger("dunlin")

_PART_BYTES = 512 << 10
_DIGEST_BYTES = 12
_WHOLE, _EDIT = b"w", b"e"  # the first byte of a key; a whole document has no content that it knows to be deleted
_SMALL_REST = 16 << 10  # the updates beside the largest are left alone up to this size


class Document(Object, name="yjs_document", erase_wins=True):
    """A stored document. Its key is its name. Use it to list or watch documents."""

    updates: Map[bytes, bytes]
    """By the kind of an update, its digest, the number of its parts, and the number of this part."""


class Marker(Object, name="yjs_erased"):
    """It keeps editors from sending an erased document again."""

    is_set: Flag


class Erased(ValueError):
    """An update for a document that was erased for good."""


def _begin(space: Space, stored: Document) -> None:
    """get_or_create() without a wait: the document is open already, and this may run on an event loop."""
    if not exists(stored):
        name = key_of(stored)
        with space.atomic():
            scope = space._now()
            wait(write(Document, scope, "create", new_row(Document, scope, name, {}), name))


def erase_for_good(space: Space, stored: Document, marker: Marker) -> None:
    """It begins a missing document first, so that the erase also wins over one that this node has not heard of."""
    if marker.is_set and not exists(stored):
        return
    marker.is_set = True
    _begin(space, stored)
    erase(stored)


def whole_copies(stored: Document) -> set[bytes]:
    """If there are several, one of them may have what another has deleted."""
    return {name[:-1] for name in stored.updates if name.startswith(_WHOLE)}


def _guarded(work: Callable[[], object]) -> None:
    """A panic of pycrdt's Rust code is no Exception."""
    try:
        work()
    except (KeyboardInterrupt, SystemExit):
        raise
    except BaseException as failure:  # noqa: BLE001
        raise ValueError(f"this is no valid update of Yjs: {failure}") from None


class Replica:
    """A pycrdt.Doc that follows a stored document. `on_news` gets what is new to it."""

    def __init__(self, space: Space, stored: Document, marker: Marker, on_news: Callable[[bytes], None] = lambda _: None) -> None:
        self._space, self._stored, self._marker, self._on_news = space, stored, marker, on_news
        self._parts = stored.updates
        self._updates_max = random.randrange(48, 80)  # so that nodes seldom merge at once
        self._load()

    def _load(self) -> None:
        self.doc: pycrdt.Doc[pycrdt.Map[object]] = pycrdt.Doc()
        self._updates: dict[bytes, bytes] = {}  # the stored ones that the Doc has got, by the start of their keys
        self._news: list[bytes] = []
        self._mender = Mender()
        self._subscription = self.doc.observe(lambda event: self._news.append(event.update))
        self.is_erased = self._is_tidy = False
        self.follow()

    def close(self) -> None:
        self.doc.unobserve(self._subscription)

    def size(self) -> int:
        return sum(map(len, self._updates.values()))

    def _tell(self) -> None:
        news = self._news[:]
        self._news.clear()
        for one in news:
            self._on_news(one)

    def _apply(self, update: bytes) -> None:
        _guarded(lambda: self.doc.apply_update(update))

    def _learn(self, updates: Iterable[bytes]) -> None:
        """If they cut a surrogate pair that the Doc has, it is built again without that pair."""
        if not self._mender.learn(updates):
            return
        self._updates = {name: self._mender.mend(one) for name, one in self._updates.items()}
        self.close()
        self.doc = pycrdt.Doc()
        self._apply(pycrdt.merge_updates(b"\0\0", *filter(None, self._updates.values())))
        self._subscription = self.doc.observe(lambda event: self._news.append(event.update))

    def follow(self) -> None:
        """Takes the changes of other nodes and workers."""
        fresh: dict[bytes, bytes] = {}
        had_some, is_stable = bool(self._updates), False
        while not is_stable:  # a peer may merge updates between the listing and the reads
            counts = collections.Counter(key[:-1] for key in self._parts)
            found = {name: [self._parts.get(key) for key in _keys_of(name)] for name in counts.keys() - self._updates.keys() if counts[name] == name[-1]}
            fresh = {name: b"".join(parts) for name, parts in found.items() if None not in parts}
            is_stable = len(fresh) == len(found)
        self._learn(fresh.values())
        fresh = {name: self._mender.mend(one) for name, one in fresh.items()}
        self.is_erased = self.is_erased or bool(self._marker.is_set) or (had_some and not counts)
        self._updates = {name: self._updates[name] for name in self._updates.keys() & counts.keys()} | fresh
        self._is_tidy = self._is_tidy and not fresh
        try:  # merged, they are in the order of their causes
            if fresh:
                _guarded(lambda: self.doc.apply_update(pycrdt.merge_updates(*fresh.values())))
        except ValueError:
            self._apply_each(fresh)
        self._tell()

    def _apply_each(self, updates: dict[bytes, bytes]) -> None:
        for name, update in updates.items():
            try:
                self._apply(update)
            except ValueError as failure:
                log.error("a stored update of a Yjs document is left out: %s", failure)
                self._updates[name] = b""

    def add(self, update: bytes, *, may_be_known: bool = False) -> None:
        """Raises ValueError for a bad update. With `may_be_known`, only its news are stored, if all its causes are here."""
        _guarded(lambda: pycrdt.get_state(self._mender.mend(update)))
        if self._marker.is_set:
            raise Erased(f"the document {key_of(self._stored)!r} was erased for good; use another name")
        try:
            self._learn([update])
            update = self._mender.mend(update)
            self._apply(update)
            for one in self._news if may_be_known and self._has_taken(update, self.doc.get_state()) else [update]:
                self._store(one)
                self._is_tidy = self._is_tidy and not self._has_deletes(one)
        except Exception:
            self.close()
            self._load()  # the Doc may have what is not stored, and then no client would send it again
            raise
        self._tell()
        self._compact()

    @staticmethod
    def _has_taken(update: bytes, state: bytes) -> bool:
        return only_deletes_known(pycrdt.get_update(update, state), read_state_vector(state))

    def _has_deletes(self, update: bytes) -> bool:
        return bool(update) and pycrdt.get_update(update, self.doc.get_state()) != b"\0\0"

    def _repeats_whole(self, edits: list[bytes]) -> bool:
        """Then an edit may have what the whole copy has deleted."""
        states = [pycrdt.get_state(one) for name, one in self._updates.items() if one and name.startswith(_WHOLE)]
        return any(len(pycrdt.get_update(one, state)) < len(pycrdt.get_update(one, b"\0")) for state in states for one in edits if one)

    def would_fit(self, update: bytes, size: int) -> bool:
        """Whether the document would have at most this size with the update."""
        update = self._mender.mend(update)
        trial: pycrdt.Doc[pycrdt.Map[object]] = pycrdt.Doc()
        trial.apply_update(self.doc.get_update())
        _guarded(lambda: trial.apply_update(update))
        return self._has_taken(update, trial.get_state()) and len(trial.get_update()) <= size

    def drop_deleted(self) -> None:
        """Stores the document without its deleted content, if it may have any."""
        edits = [one for name, one in self._updates.items() if not name.startswith(_WHOLE)]
        if not self._is_tidy and (len(edits) < len(self._updates) - 1 or any(map(self._has_deletes, edits)) or self._repeats_whole(edits)):
            self._rewrite()
        self._is_tidy = True

    def _store(self, update: bytes, kind: bytes = _EDIT) -> bytes:
        _begin(self._space, self._stored)
        name = kind + hashlib.blake2b(update, digest_size=_DIGEST_BYTES).digest() + bytes([-(-len(update) // _PART_BYTES)])
        for k, key in enumerate(_keys_of(name)):
            self._parts[key] = update[k * _PART_BYTES : (k + 1) * _PART_BYTES]
        self._updates[name] = update
        return name

    def _replace(self, names: Iterable[bytes], merged: bytes, kind: bytes = _EDIT) -> None:
        """No node sees the erases before the new update, so this needs no atomic."""
        self._drop(set(names) - {self._store(merged, kind)})

    def _drop(self, names: set[bytes]) -> None:
        for name in names:
            del self._updates[name]
            for key in _keys_of(name):
                self._parts.pop(key, None)

    def _compact(self) -> None:
        if len(self._updates) < self._updates_max and self.size() < _SMALL_REST:
            return
        by_size = sorted(filter(self._updates.get, self._updates), key=lambda name: len(self._updates[name]))
        largest = len(self._updates[by_size[-1]])
        if self.size() - largest > max(largest * 0.3, _SMALL_REST, 2 * self._waiting_bytes):
            self._rewrite()
        elif len(by_size) >= self._updates_max:  # each byte is merged only when its update would double
            count = len(by_size) // 2
            size = sum(len(self._updates[name]) for name in by_size[:count])
            while count < len(by_size) and len(self._updates[by_size[count]]) <= size:
                size += len(self._updates[by_size[count]])
                count += 1
            self._replace(by_size[:count], pycrdt.merge_updates(*(self._updates[name] for name in by_size[:count])))

    _waiting_bytes = 0  # of the updates that the last _rewrite() had to keep

    def _rewrite(self) -> None:
        """The Doc has dropped deleted content. But it lacks the updates whose causes have not arrived."""
        state = self.doc.get_state()
        waiting = {name for name, one in self._updates.items() if not (one and self._has_taken(one, state))}
        self._waiting_bytes = sum(len(self._updates[name]) for name in waiting)
        taken, whole = self._updates.keys() - waiting, self.doc.get_update()
        content = _content(whole)
        equals = [name for name in taken if name.startswith(_WHOLE) and _content(self._updates[name]) == content]
        if equals:  # equal documents may differ in their bytes, so a new copy would be a new rival; all nodes keep the same one
            self._drop(taken - {min(equals)})
        else:
            self._replace(taken, whole, _WHOLE)


def _content(whole: bytes) -> object:
    state = pycrdt.get_state(whole)
    rest = pycrdt.get_update(whole, state)
    return (read_state_vector(state), read_deletes(rest)) if rest[:1] == b"\0" else whole


def _keys_of(name: bytes) -> list[bytes]:
    return [name + bytes([k]) for k in range(name[-1])]
