"""Slots: the places for nodes in a data folder. These are the files of slot 1:

    1.db        its data. Without it, the slot uses what `dunlin restore` has made: data.db.2, or data.db for slot 0
    1.slot      locked while a process has the slot; it says who that is, where it listens, and its protocol
    1.home      the folder in which its member began. A copy of that folder cannot know whether the member runs
    1.new       its member may not have got the data of the others
    1.copy      the pages of a sibling, while they are being copied (_copies.py); then 1.db.copied marks the result
    1.spare     a reload has added it, so its port may be another program's, and it uses a free one
    1.wanted    a new worker waits for the stand-in to end (_stand_ins.py)
    1.leaving   its member may have removed itself, so it is of no use to a worker
    1.stopping  its worker is stopping, and the folder is disposable
    1.sigterm   the last of its workers that has got SIGTERM, which may outlive its node (_shutdown.py)
    1.db.peers  addresses of the cluster that the folder has left. With it, a new node joins and founds no other
"""

import contextlib
import errno
import fcntl
import json
import os
import sys
import time
import weakref
from pathlib import Path
from typing import IO, Literal, NamedTuple

from . import _native
from ._errors import Error

_LOOPBACK = {"0.0.0.0": "127.0.0.1", "[::]": "[::1]"}
_STAND_IN = -1
_FILLING_PAUSES_FOR = 2  # seconds, at most

_open_files: weakref.WeakSet[IO[str]] = weakref.WeakSet()
_loaded = time.time()


def _leave_locks_to_parent() -> None:
    global _loaded
    _loaded = time.time()
    for file in list(_open_files):
        file.close()


os.register_at_fork(after_in_child=_leave_locks_to_parent)


def process_start() -> float:
    """In seconds, on a clock that all processes share."""
    return _native.process_start(os.getpid()) or _loaded


def sync(descriptor: int) -> None:
    os.fsync(descriptor)
    if sys.platform == "darwin":  # there, fsync leaves the data in the drive's cache
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        except OSError as failure:
            if failure.errno not in (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL):  # some network drives lack this call
                raise


def sync_folder(path: Path) -> None:
    folder = os.open(path, os.O_RDONLY)
    try:
        sync(folder)
    finally:
        os.close(folder)


def open_private(path: Path) -> IO[str]:
    file = os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), "r+")
    _open_files.add(file)
    return file


def try_lock(file: IO[str], kind: int = fcntl.LOCK_EX) -> bool:
    try:
        fcntl.flock(file, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def release(file: IO[str] | None) -> None:
    """Closing alone would leave the lock to a child that was just forked."""
    if file and not file.closed:
        fcntl.flock(file, fcntl.LOCK_UN)
        file.close()


def _replace_text(file: IO[str], text: str) -> None:
    file.seek(0)
    file.truncate()
    file.write(text)
    file.flush()


def text_made_once(file: IO[str], fresh: str) -> str:
    if text := file.read():
        return text
    _replace_text(file, fresh)
    sync(file.fileno())
    return fresh


def _text_of(path: Path) -> str:
    try:
        return path.read_text(errors="replace")
    except OSError:
        return ""


class Process(NamedTuple):
    number: int
    start: float


class Holder(NamedTuple):
    address: str = ""  # empty while its node starts or ends
    parent: int = 0
    start: float = 0
    process: int = 0
    protocol: int = 0
    release: str = "0.6 or older"  # these name neither

    @property
    def is_stand_in(self) -> bool:
        return self.parent == _STAND_IN


class Slot:
    def __init__(self, folder: Path, number: int) -> None:
        self.number = number
        self.folder = folder
        self._lock: IO[str] | None = None
        self._opened: os.stat_result | None = None  # the data file of its node

    def path(self, kind: Literal["db", "copy", "slot", "home", "new", "spare", "wanted", "leaving", "stopping", "sigterm"]) -> Path:
        return self.folder / f"{self.number}.{kind}"

    # ---- its data

    def file(self) -> Path:
        part = f".{self.number + 1}" if self.number else ""
        files = [self.path("db"), self.folder / f"data.db{part}", self.folder / f"0.db{part}"]
        return next((file for file in files if file.exists()), files[0])

    def has_data(self) -> bool:
        try:
            return self.file().stat().st_size > 0
        except FileNotFoundError:
            return False

    def is_being_filled(self) -> bool:
        """False for a new member that gets nothing, because its cluster does not answer or is not founded yet."""
        with contextlib.suppress(FileNotFoundError):
            written = max(Path(f"{self.file()}{suffix}").stat().st_mtime for suffix in ("", "-wal"))
            return self.path("new").exists() and abs(time.time() - written) < _FILLING_PAUSES_FOR
        return False

    def identity(self) -> str:
        return _text_of(Path(f"{self.file()}.identity")).strip()

    def node(self) -> str | None:
        """The id of its node, unless the identity is missing or damaged."""
        try:
            return _native.node_of(self.identity())
        except Error:
            return None

    def erase(self) -> None:
        """For a member that has left. The mark goes last, so that a stand-in completes this after a crash."""
        file = self.file()
        if not (self._opened and file.exists() and os.path.samestat(self._opened, file.stat())):
            return  # somebody has replaced it, perhaps with a backup
        if all(other == file for other in self.folder.glob("*.db")):  # the last one, so nothing else knows the cluster
            Slot(self.folder, 0).take_peers_of(self)
        if file != self.folder / "0.db":
            Path(f"{file}.peers").unlink(missing_ok=True)
        for suffix in (".identity", ".ring", "-wal", "-shm", ""):
            Path(f"{file}{suffix}").unlink(missing_ok=True)
        if self.file().exists():  # it was hidden so far, and may be of another cluster
            self.path("db").touch(0o600)
        for kind in ("ahead", "home", "new", "wanted", "leaving"):  # folders of release 0.3 have the first
            (self.folder / f"{self.number}.{kind}").unlink(missing_ok=True)

    def take_peers_of(self, other: "Slot") -> None:
        theirs, own = Path(f"{other.file()}.peers"), Path(f"{self.path('db')}.peers")
        if theirs != own and (addresses := _text_of(theirs)):
            with open_private(own) as file:
                _replace_text(file, addresses)
                sync(file.fileno())

    # ---- its lock

    def holder(self) -> Holder | None:
        """None if the slot is free. The lock is shared, so that two who look do not take each other for holders."""
        if not self.path("slot").exists():
            return None
        file = self.path("slot").open()
        try:
            return None if try_lock(file, fcntl.LOCK_SH) else self._last_holder()
        finally:
            release(file)

    def take(self) -> None:
        """For a free slot, under the lock of the folder."""
        self._lock = open_private(self.path("slot"))
        fcntl.flock(self._lock, fcntl.LOCK_EX)
        self.path("wanted").unlink(missing_ok=True)
        self.path("stopping").unlink(missing_ok=True)
        self.path("copy").unlink(missing_ok=True)
        if not self.has_data():
            Path(f"{self.file()}.copied").unlink(missing_ok=True)
        if not self.identity():
            self.path("home").unlink(missing_ok=True)
        self.note_home()
        _replace_text(self._lock, "")

    def publish(self, address: str, *, is_stand_in: bool = False) -> None:
        assert self._lock
        self._opened = self.file().stat()
        host, _, port = address.rpartition(":")
        parent = _STAND_IN if is_stand_in else os.getppid()
        local = f"{_LOOPBACK.get(host, host)}:{port}"
        holder = Holder(local, parent, process_start(), os.getpid(), _native.protocol_number, _native.release)
        _replace_text(self._lock, json.dumps(holder))

    def is_mine(self) -> bool:
        """False also if the folder was replaced."""
        return self._lock is not None and os.path.samestat(os.fstat(self._lock.fileno()), self.path("slot").stat())

    def free(self) -> None:
        if self._lock and not self._lock.closed:
            with contextlib.suppress(OSError):
                _replace_text(self._lock, "")
        release(self._lock)
        self._lock = None

    def note_sigterm(self) -> None:
        with contextlib.suppress(OSError), open_private(self.path("sigterm")) as file:  # the disk may be full
            _replace_text(file, json.dumps(Process(os.getpid(), process_start())))

    def last_terminated(self) -> Process | None:
        try:
            return Process(*json.loads(_text_of(self.path("sigterm"))))
        except (ValueError, TypeError):
            return None

    def has_crashed(self) -> bool:
        """For a free slot: its last holder has not freed it."""
        return bool(self._last_holder().address)

    def _last_holder(self) -> Holder:
        try:
            return Holder(*json.loads(_text_of(self.path("slot"))))
        except (ValueError, TypeError):
            return Holder()

    # ---- copies of the folder

    def note_home(self) -> None:
        """For a free slot. If it has no home yet, a holder that lives without the lock shows that this is a copy."""
        is_copy = self.identity() and self.has_living_holder()
        with contextlib.suppress(OSError), open_private(self.path("home")) as file:  # the disk may be full
            text_made_once(file, json.dumps(None if is_copy else [self._lock_id(), str(self.folder.resolve())]))
        with contextlib.suppress(OSError, ValueError, TypeError):
            lock, folder = json.loads(_text_of(self.path("home")))
            if not (os.path.exists(folder) or self.original()):  # it was moved, and its copies must find it here
                with open_private(self.path("home")) as file:
                    _replace_text(file, json.dumps([lock, str(self.folder.resolve())]))
                    sync(file.fileno())

    def is_home(self) -> bool:
        """A snapshot keeps the numbers of inodes. It shows by its machine, or because the original is there too."""
        try:
            lock, folder = json.loads(_text_of(self.path("home")))
        except (ValueError, TypeError):
            return False
        original = Path(folder, self.path("slot").name)
        return lock == self._lock_id() and (not os.path.exists(original) or original.samefile(self.path("slot")))

    def original(self) -> "Slot | None":
        """Its home, if its member is still there too, or this user cannot look. So the folder was not just moved."""
        try:
            _, folder = json.loads(_text_of(self.path("home")))
            found = Slot(Path(folder), self.number)
        except (ValueError, TypeError):
            return None
        try:
            identity = Path(f"{found.file()}.identity").read_text(errors="replace").strip()
            return found if identity == self.identity() and not found.file().samefile(self.file()) else None
        except PermissionError:
            return None if self.is_home() else found
        except OSError:
            return None

    def runs_elsewhere(self) -> bool:
        """For a free slot: a process has its member in another folder."""
        if original := self.original():
            with contextlib.suppress(OSError):  # it is another user's
                return original.holder() is not None
        return bool(self.identity()) and not self.is_home() and self.has_living_holder()

    def shares_key_with_original(self) -> bool:
        """For a free slot."""
        if self.is_home():
            return False
        if self.has_living_holder():
            return True
        if not (original := self.original()):
            return False
        key = original.folder / "cluster.key"
        is_hidden = not os.access(original.path("slot"), os.R_OK)
        return is_hidden or _text_of(key) == _text_of(self.folder / key.name)

    def copy_warning(self) -> str:
        return (
            f"'{self.file()}' is a copy, so its member stays in the cluster; if the original never runs again, "
            "delete the files *.home beside the copy before the next start"
        )

    def has_living_holder(self) -> bool:
        holder = self._last_holder()
        return _native.process_start(holder.process) == holder.start

    def _lock_id(self) -> str:
        return f"{self.path('slot').stat().st_ino} {_native.machine_id()}"
