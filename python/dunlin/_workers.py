"""Workers: lets several processes use one data folder. Each is a node of its own, and takes a slot (_slots.py).

    folder        locked while a worker starts, so that the next one finds its address; it has the disk's name (_protocol.py)
    cluster.key   keeps other users of the machine and copies of the folder out, if the nodes link to nobody else
    *.socket      by these the workers reach each other, also from another container (net/link/folder_sockets.hpp)
    rings         tells the workers that the ring of one has changed (lib/store/ring_signal.hpp)
    logged-out/   an empty file for each Django session that has been ended (django_sessions.py)
    last          locked by the worker that stops last, while it lets the members of a disposable folder leave
    alone         the workers have a port that other machines could use, but know only each other
"""

import contextlib
import itertools
import json
import math
import os
import re
from pathlib import Path
from typing import IO

from . import _native
from ._dispatcher import log
from ._errors import error
from ._protocol import disk_name, mark_as_ours, refusal_of, refuse_upgraded_folder
from ._servers import gunicorn_times_this_wait
from ._slots import (
    Holder,
    Process,
    Slot,
    open_private,
    process_start,
    release,
    text_made_once,
    try_lock,
)
from ._waiting import steady_time

_SAME_START = 2  # seconds between the starts of workers that a server has started together
# A new slot must fetch all data, so a worker first waits for one that is about to be free.
_WAIT_FOR_OLD_WORKERS = 0.5
_WAIT_FOR_OLD_PORTS = 10  # a firewall may keep other machines from the port of a new slot
_WAIT_FOR_OTHER_PROTOCOL = 10  # a server that reloads ends its old workers after it has started the new ones
_WAIT_FOR_STAND_IN = 10
_WAIT_FOR_FIRST_FILE = 15  # to copy it costs far less than to fetch the objects again
_WAIT_FOR_SLOT = 30
_COPY_AGAIN_AFTER = 5  # if the disk had no room
_WAIT_FOR_COPIES = 600  # workers that start together make theirs in turn
_LINKING_OPTIONS = "`listen`, `join`, `founders`, `key_file` and their variables"
_OF_A_SLOT = re.compile(r"\d+\.db|.*\.removed-\d+")


def _with_later_port(address: str, by: int) -> str:
    host, _, port = address.rpartition(":")
    return f"{host}:{int(port) + by}" if port.isdecimal() and int(port) else address


def _workers_in(held: dict[Slot, Holder]) -> list[Holder]:
    return [holder for holder in held.values() if holder.address and not holder.is_stand_in]


def _is_reload(workers: list[Holder]) -> bool:
    return any(h.parent == os.getppid() and h.start < process_start() - _SAME_START for h in workers)


class Folder:
    """A process's use of a data folder. Call `enter`, start the node, and call `admit_next`. Then `leave`."""

    def __init__(self, path: Path, texts: dict[str, str], workers: int | None) -> None:
        self.slot: Slot | None = None
        self.is_first = False  # no other worker ran at `enter`
        self.had_sigterm = False
        self.is_ending = False  # its machine is being shut down (_shutdown.py)
        self._path = path
        self._texts = texts
        self._workers = workers
        self._disk = ""
        self._starting: IO[str] | None = None
        self._last: IO[str] | None = None
        self._wanted: int | None = None
        self._has_warned_of_protocol = False
        self._copy_seen = -math.inf
        self._no_room, self._no_room_at = "", -math.inf  # why and when a copy has failed
        self._passed_over: set[int] = set()  # free slots that did not suit

    def file(self, name: str) -> Path:
        return self._path / name

    def enter(self, waited: float) -> dict[str, str] | None:
        """Returns the options of this worker, or None if it has to try again later."""
        if self._path.is_file():
            raise error("bad_option", f"data='{self._path}' is a file; name a folder, in which each worker gets a file")
        self._path.mkdir(parents=True, exist_ok=True)
        self._starting = open_private(self._path / "folder")
        if not try_lock(self._starting):
            if self._texts.get("archive") or os.environ.get("DUNLIN_ARCHIVE"):  # a sibling may be restoring it
                self._copy_seen = steady_time()
        else:
            refuse_upgraded_folder(self._starting, self._path)
            free, held = self.survey()
            if foreign := [one for one in held.values() if one.address and one.protocol != _native.protocol_number]:
                self._give_way_to(foreign, waited)
                return None
            self._disk = disk_name(self._starting)
            if not self._is_private():
                self._refuse_copy(free, held)
            # With nobody to join, a script would be an empty cluster of its own.
            if self._workers == 0 and (self._texts.get("join", "").strip() or _workers_in(held)):
                return self.options(None, held)
            if slot := self._choose(free, held, waited):
                if not held and self._is_private() and any(one.shares_key_with_original() for one in free):
                    log.warning(
                        "'%s' is a copy, so it gets a new cluster.key, is a cluster of its own, and writes no archive; "
                        "if it replaces the original for good, delete its files *.home",
                        self._path,
                    )
                    (self._path / "cluster.key").unlink(missing_ok=True)
                self._passed_over = {one.number for one in free}
                self._choose_port(slot, _workers_in(held))
                self._take(slot, is_first=not held)
                return self.options(slot, held)
        self.leave()
        if any(self._path.glob("*.copy")) and waited < _WAIT_FOR_COPIES:
            self._copy_seen = steady_time()
        waited = min(waited, steady_time() - self._copy_seen)
        if waited > _WAIT_FOR_SLOT and self._lacks_room():
            if gunicorn_times_this_wait():  # the error of a worker that boots would end the whole server
                return None
            raise error("disk_full", self._no_room)
        if waited > _WAIT_FOR_SLOT and self._workers == 0:
            raise error(
                "timed_out",
                f"no worker of '{self._path}' has run for {_WAIT_FOR_SLOT} s, and with workers=0 this process has no "
                "data of its own; start the server, or leave out `workers` to open the files",
            )
        if waited > _WAIT_FOR_SLOT:
            raise error(
                "timed_out",
                f"no slot of '{self._path}' became free in {_WAIT_FOR_SLOT} s; leave out `workers`, or raise it to "
                "the number of processes",
            )
        return None

    def note_no_room(self, why: str) -> None:
        """For some seconds, `enter` takes only a slot that has data."""
        if steady_time() > self._no_room_at + _WAIT_FOR_SLOT:
            log.warning("this worker waits for the slot of another: %s", why)
        self._no_room, self._no_room_at = why, steady_time()

    def mark(self) -> None:
        """Call it when the node of the slot has started, before `admit_next`."""
        if self._starting:
            mark_as_ours(self._starting)

    def admit_next(self) -> None:
        release(self._starting)
        self._starting = None

    def leave(self) -> None:
        if self.slot:
            self.slot.free()
        self.slot = None
        self.had_sigterm = self.is_ending = False
        release(self._last)
        self.admit_next()

    def survey(self) -> tuple[list[Slot], dict[Slot, Holder]]:
        """The free slots, and who has the others."""
        slots = (Slot(self._path, number) for number in itertools.count())
        used = itertools.takewhile(lambda s: s.path("slot").exists() or s.has_data(), slots)
        found = {slot: slot.holder() for slot in used}
        return [s for s, holder in found.items() if not holder], {s: holder for s, holder in found.items() if holder}

    def lenders(self) -> list[tuple[Slot, Holder]]:
        """Those whose files can be copied. A process would drop the lock of its own node by closing its file."""
        return [
            (slot, holder)
            for slot, holder in reversed(self.survey()[1].items())
            if holder.address
            and (holder.process, holder.start) != (os.getpid(), process_start())
            and not any(slot.path(mark).exists() for mark in ("new", "leaving", "stopping"))
        ]

    def has_freed_slot(self) -> bool:
        """True if one has become free since `enter`."""
        return any(slot.has_data() and slot.number not in self._passed_over for slot in self.survey()[0])

    def require_idle_member(self) -> None:
        """Otherwise a script's leave would make a new member, and report that it has left."""
        if not self._path.is_dir() or not any(slot.has_data() for slot in itertools.chain(*self.survey())):
            raise error("bad_call", f"'{self._path}' has no data of a member; name the folder of the node that leaves")
        if running := self.other_workers():
            raise error("bad_call", f"'{self._path}' has running workers ({running}); stop the server, and then leave")

    def other_workers(self) -> int:
        """How many run beside this one."""
        return len(_workers_in(self.survey()[1])) - bool(self.slot)

    def note_sigterm(self) -> None:
        if (slot := self.slot) and not self.had_sigterm:
            slot.note_sigterm()
            self.had_sigterm = True

    def note_stop(self) -> None:
        if slot := self.slot:
            with contextlib.suppress(OSError):  # the disk may be full
                slot.path("stopping").touch(0o600)

    def terminated(self) -> set[Process]:
        """The workers that have got SIGTERM. Some may have ended long ago."""
        return {one for slot in itertools.chain(*self.survey()) if (one := slot.last_terminated())}

    def staying_holders(self) -> list[Holder]:
        """Those of other slots that are no stand-ins, do not stop, and have not got SIGTERM."""
        return [
            holder
            for slot, holder in self.survey()[1].items()
            if not (self.slot and slot.number == self.slot.number)
            and not (holder.is_stand_in or slot.path("stopping").exists())
            and slot.last_terminated() != (holder.process, holder.start)
        ]

    def stops_last(self) -> bool:
        """If all workers have called `note_stop`, one of them gets True."""
        if any(not (holder.is_stand_in or slot.path("stopping").exists()) for slot, holder in self.survey()[1].items()):
            return False
        self._last = open_private(self._path / "last")
        return try_lock(self._last)

    def take_idle(self, slot: Slot) -> bool:
        """For a stand-in. False if another process was first, or if the original of this folder may have the member."""
        lock = None if self._starting else open_private(self._path / "folder")
        try:
            if (lock and not try_lock(lock)) or slot.holder() or not slot.has_data():
                return False
            slot.note_home()
            if not self._is_private() and (slot.original() or slot.runs_elsewhere()):
                return False
            slot.take()
            return True
        finally:
            release(lock)

    def options(self, slot: Slot | None, held: dict[Slot, Holder]) -> dict[str, str]:
        texts = self._texts
        own = {"disk": self._disk, "zone": self._disk, "folder": str(self._path), **texts}
        server_has_no_key = slot is None and not (self._path / "cluster.key").exists()
        if self._is_private() and not server_has_no_key:
            own["key_file"] = str(self._path / "cluster.key")
            with open_private(self._path / "cluster.key") as file:
                text_made_once(file, _native.new_key() + "\n")
        # Two new workers that reach only each other would conclude that there is no data.
        is_new = slot is None or slot.path("new").exists()
        filled = {other: holder for other, holder in held.items() if not (is_new and other.path("new").exists())}
        own["join"] = " ".join([texts.get("join", ""), *(h.address for h in _workers_in(filled) or _workers_in(held))])
        if slot is None:
            return own | {"data": ":memory:", "listen": "", "announce": ""}
        own["data"] = str(slot.file())
        if self._is_private() and slot.original():
            own["is_copy"] = "1"
        own["listen"] = _with_later_port(texts.get("listen", "127.0.0.1:0"), slot.number)
        own["announce"] = _with_later_port(texts.get("announce", ""), slot.number)
        if self._is_spare(slot) or (self._names_port() and not self._is_for_workers(slot)):  # not this program's port
            own |= {"listen": own["listen"].rpartition(":")[0] + ":0", "announce": ""}
        if slot.number and "name" in texts:
            own["name"] += f"-{slot.number}"
        return own

    def note_company(self, node: _native.Node) -> None:
        """Tells the workers of the next reload whether any other node depends on the ports."""
        if not self._is_exposed() or self._workers is not None or "join" in self._texts:
            return
        status = json.loads(node.status())
        known = {peer["node"] for peer in status["roster"] if peer["member"]} | {one["node"] for one in status["links"]}
        if known <= {slot.node() for slot in itertools.chain(*self.survey())}:
            open_private(self._path / "alone").close()
        else:
            (self._path / "alone").unlink(missing_ok=True)

    def _give_way_to(self, foreign: list[Holder], waited: float) -> None:
        """For running workers of another protocol. Raises unless a reload may still end them."""
        self.leave()
        refusal = refusal_of(foreign[0], self._path)
        if not _is_reload(foreign):
            raise refusal
        if waited < _WAIT_FOR_OTHER_PROTOCOL:
            return
        if not gunicorn_times_this_wait():  # the error of a worker that boots would end the whole server
            raise refusal
        if not self._has_warned_of_protocol:
            log.warning("this worker waits: %s", refusal)
        self._has_warned_of_protocol = True

    def _refuse_copy(self, free: list[Slot], held: dict[Slot, Holder]) -> None:
        if not held and any(slot.runs_elsewhere() for slot in free):
            original, replacing = "a folder that is in use", "stop that, and delete"
        elif home := next(filter(None, (slot.original() for slot in (*free, *held))), None):
            original, replacing = f"'{home.folder}'", "delete"
        else:
            return
        raise error(
            "bad_option",
            f"'{self._path}' is a copy of {original}, and would change the real data; to experiment, start it without "
            f"{_LINKING_OPTIONS}; to add a member, name an empty folder; if it replaces the original for good, "
            f"{replacing} the files *.home in the copy",
        )

    def _lacks_room(self) -> bool:
        return steady_time() < self._no_room_at + _COPY_AGAIN_AFTER

    def _is_exposed(self) -> bool:
        is_local = self._texts.get("listen", "").startswith(("127.", "[::1]:", "localhost:"))
        return self._names_port() and ("announce" in self._texts or not is_local)

    def _needs_named_ports(self) -> bool:
        return self._is_exposed() and ("join" in self._texts or not (self._path / "alone").exists())

    def _is_spare(self, slot: Slot) -> bool:
        return self._names_port() and self._workers is None and slot.path("spare").exists()

    def _choose_port(self, slot: Slot, workers: list[Holder]) -> None:
        if not _is_reload(workers):
            if slot.number <= len(workers):
                slot.path("spare").unlink(missing_ok=True)
        elif self._needs_named_ports():
            slot.path("spare").unlink(missing_ok=True)
        elif self._names_port() and self._workers is None and not slot.path("slot").exists():
            slot.path("spare").touch(0o600)

    def _is_private(self) -> bool:
        return not {"listen", "join", "key_file"} & self._texts.keys()

    def _names_port(self) -> bool:
        listen = self._texts.get("listen", "")
        return _with_later_port(listen, 1) != listen

    def _is_for_workers(self, slot: Slot) -> bool:
        return self._workers is None or slot.number < self._workers

    def _choose(self, free: list[Slot], held: dict[Slot, Holder], waited: float) -> Slot | None:
        workers = _workers_in(held)
        # A holder that starts or ends has no address, and may have another protocol.
        if (held and not workers) or (self._workers is not None and len(workers) >= self._workers):
            return None
        free = [*free, Slot(self._path, len(free) + len(held))]
        is_reload = _is_reload(workers)

        def suits(slot: Slot) -> bool:
            """A server that starts anew returns to its named ports."""
            return self._is_for_workers(slot) and (is_reload or slot.number <= len(workers) or not self._is_spare(slot))

        allowed = [slot for slot in free if suits(slot)]
        # The first worker has nobody to get data from, so any file is better than none.
        if workers or any(slot.has_data() for slot in allowed):
            free = allowed
        if workers and self._names_port() and free and free[0].number == 0 and not (free[0].has_data() or self._lacks_room()):
            return free[0]  # its member has left, so no stand-in opens the port that other machines are given
        if filled := [s for s in free if s.has_data() and not (workers and s.path("leaving").exists())]:
            return min(filled, key=lambda s: (s.path("leaving").exists(), s.path("new").exists()))
        stand_ins = [slot for slot, holder in held.items() if holder not in workers and suits(slot)]
        if stand_ins and waited < _WAIT_FOR_STAND_IN:
            self._ask_for_one(stand_ins)
            return None
        patience = _WAIT_FOR_OLD_PORTS if self._needs_named_ports() else _WAIT_FOR_OLD_WORKERS
        if is_reload and self._workers is None and waited < patience:
            return None
        if workers and self._lacks_room():
            return None
        if waited < _WAIT_FOR_FIRST_FILE and len(held) == 1 and any(slot.is_being_filled() for slot in held):
            return None
        return next((slot for slot in free if not slot.has_data()), None)

    def _ask_for_one(self, slots: list[Slot]) -> None:
        others = [slot for slot in slots if not slot.path("wanted").exists()]
        if others and not any(slot.number == self._wanted and slot not in others for slot in slots):
            self._wanted = others[0].number
            others[0].path("wanted").touch(0o600)

    def _take(self, slot: Slot, *, is_first: bool) -> None:
        self.slot, self.is_first = slot, is_first
        slot.take()
        slot.path("leaving").unlink(missing_ok=True)
        if not slot.has_data():
            slot.take_peers_of(Slot(self._path, 0))
        if is_first:
            self._warn_of_unused_files()
        if not slot.has_data() and (not is_first or "join" in self._texts):
            slot.path("new").touch(0o600)

    def _warn_of_unused_files(self) -> None:
        files = {identity.with_suffix("") for identity in self._path.glob("*.identity")} | {self._path / "data.db"}
        files -= {slot.file() for slot in itertools.chain(*self.survey())}
        if unused := sorted(f.name for f in files if f.exists() and not _OF_A_SLOT.fullmatch(f.name)):
            log.warning(
                "no worker uses the data files %s of '%s'; to start from a backup, give `dunlin restore` an empty "
                "folder",
                unused,
                self._path,
            )
