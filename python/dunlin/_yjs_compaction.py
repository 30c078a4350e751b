"""Who shortens the stored updates of a Yjs document, and when.

Editors only append, and push jobs. The owner of the queue runs these, so one node compacts, and a crash forgets
nothing. That node need not hold a named space or a shard, and a script, or a process without an endpoint or a data
file, cannot know that there is one. In these cases, the process that has appended compacts at once.
"""

import json
import threading
import time
import weakref
from collections.abc import Collection

from ._jobs import Job, Queue
from ._life import Life, Part
from ._object import key as key_of
from ._space import Space
from ._tokens import USUAL_WAIT, level_with_peers
from ._waiting import wait
from ._yjs_store import Replica, Stored, merge

_QUEUE = "dunlin.yjs"
_UPDATES_MAX = 64
_SMALL_REST = 16 << 10  # the updates beside the largest are left alone up to this size
_ROUND = 30.0  # seconds; the appends of one round share a job, which is due at the end of the next
_REWRITTEN_A_SECOND = 20_000  # bytes; a large document has longer rounds


def _is_bulky(sizes: Collection[int]) -> bool:
    largest = max(sizes, default=0)
    return sum(sizes) - largest > max(largest * 0.3, _SMALL_REST)


def compact(stored: Stored, *, drops_deleted: bool, replica: Replica | None = None) -> None:
    """Unless it `drops_deleted` content, its cost does not grow faster than the appends. A `replica` saves a load."""
    updates = stored.read()[1]
    is_bulky = _is_bulky(list(map(len, updates.values())))
    if is_bulky or drops_deleted:
        replica = replica or Replica(stored)
        replica.follow()
        if is_bulky or replica.has_waste():
            return replica.rewrite()
    if len(updates) >= _UPDATES_MAX:
        small: dict[bytes, bytes] = {}
        size = 0
        for name in sorted(updates, key=lambda name: len(updates[name])):
            if len(small) >= len(updates) // 2 and len(updates[name]) > size:
                break  # an update is merged again only when it would double
            small[name] = updates[name]
            size += len(updates[name])
        merge(stored, small)
    return None


class _Worker:
    """Offers one node as the owner of the queue."""

    def __init__(self, life: Life) -> None:
        self._life = life
        self._turn = threading.Lock()  # jobs wait for peers together, but compact one at a time
        self.queue = Queue(life, _QUEUE)
        self.queue.work(concurrency=16)(self._run)

    def runs_jobs(self) -> bool:
        return self._life._works

    def _run(self, job: Job) -> None:
        space, name, drops_deleted = json.loads(job.payload)
        if (node := self._life.node) and (held := node.held_space(space)):  # to open it could undo its deletion
            if drops_deleted:  # a job may arrive before the appends for which it was pushed
                wait(level_with_peers(held, USUAL_WAIT))
            with self._turn:
                compact(Stored.open(Space(held), name), drops_deleted=drops_deleted)


_workers: weakref.WeakValueDictionary[int, _Worker] = weakref.WeakValueDictionary()  # by the id of its Life


def offer_work(space: Space) -> None:
    """For an endpoint. In a cluster, only a node with a file may run jobs."""
    if isinstance(space._of, Part):
        with (life := space._of.life)._lock:
            if life.folder and not life._is_script and id(life) not in _workers:
                _workers[id(life)] = _Worker(life)


class Upkeep:
    """Asks for the compactions that the appends through one replica need."""

    def __init__(self, replica: Replica) -> None:
        self._replica, self._space = replica, replica.stored.space
        worker = _workers.get(id(self._space._of.life)) if isinstance(self._space._of, Part) else None
        self._queue = worker.queue if worker and worker.runs_jobs() else None
        self._round_ends = 0.0
        self._share = 0.0  # of the appends that are worth a compaction
        self._has_appended = False

    def begin_round(self) -> None:
        """Before each append of a writer that stays, and so may crash before it calls `finish`."""
        if self._queue and (now := time.monotonic()) >= self._round_ends:
            length = max(_ROUND, self._replica.stored_bytes / _REWRITTEN_A_SECOND)
            self._queue.push(self._payload(drops_deleted=True), delay=2 * length)
            self._round_ends = now + length

    def note(self, appended: int) -> None:
        if appended:
            self._has_appended = True
            self._share += max(1 / _UPDATES_MAX, appended / _SMALL_REST)

    def keep_short(self) -> None:
        if self._share >= 1:
            self._share = 0
            self._compact(drops_deleted=False)

    def finish(self) -> None:
        """When the writer has left. It also sees to what earlier writers have left behind."""
        if not self._replica.is_erased and (self._has_appended or self._replica.has_waste()):
            self._compact(drops_deleted=True)

    def _compact(self, *, drops_deleted: bool) -> None:
        if self._queue and self._space.name == "main":
            self._queue.push(self._payload(drops_deleted=drops_deleted))
        else:
            compact(self._replica.stored, drops_deleted=drops_deleted, replica=self._replica)

    def _payload(self, *, drops_deleted: bool) -> str:
        return json.dumps([self._space.name, key_of(self._replica.stored.document), drops_deleted])
