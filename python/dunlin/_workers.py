"""Workers: lets several processes use one data folder. Each is a node of its own, and takes a slot.

    0.db, 1.db, ...      the file of each slot
    data.db, data.db.2   what `dunlin restore` has made; the slots 0, 1, ... use these if they have no file of their own
    0.slot, 1.slot, ...  locked while a process has the slot; it says who that is, and where it listens
    1.ahead, ...         the file of that slot may have changes that slot 0 lacks (_gathering.py)
    folder               locked while a node starts, so that the next one finds its address; it has the disk's name
    cluster.key          keeps other users of the machine out, if the nodes link to nobody else
"""

import contextlib
import fcntl
import itertools
import json
import os
import re
import secrets
import time
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import IO, NamedTuple

from . import _native
from ._dispatcher import log
from ._errors import error

_SAME_START = 2  # seconds between the starts of workers that a server has started together
_WAIT_FOR_OLD_WORKERS = 10
_WAIT_FOR_SLOT = 30
_OF_A_SLOT = re.compile(r"\d+\.db|.*\.removed-\d+")
_LOOPBACK = {"0.0.0.0": "127.0.0.1", "[::]": "[::1]"}

_open_files: weakref.WeakSet[IO[str]] = weakref.WeakSet()
_loaded = time.time()


def _leave_locks_to_parent() -> None:
    global _loaded
    _loaded = time.time()
    for file in list(_open_files):
        file.close()


os.register_at_fork(after_in_child=_leave_locks_to_parent)


def _process_start() -> float:
    """In seconds, on a clock that all processes share."""
    try:
        ticks = Path("/proc/self/stat").read_bytes().rpartition(b")")[2].split()[19]
    except OSError:
        return _loaded
    return int(ticks) / os.sysconf("SC_CLK_TCK")


def _open_private(path: Path) -> IO[str]:
    file = os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT, 0o600), "r+")
    _open_files.add(file)
    return file


def _try_lock(file: IO[str]) -> bool:
    try:
        fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def _release(file: IO[str] | None) -> None:
    """Closing alone would leave the lock to a child that was just forked."""
    if file and not file.closed:
        fcntl.flock(file, fcntl.LOCK_UN)
        file.close()


def _replace_text(file: IO[str], text: str) -> None:
    file.seek(0)
    file.truncate()
    file.write(text)
    file.flush()


def _text_made_once(file: IO[str], fresh: str) -> str:
    if text := file.read():
        return text
    _replace_text(file, fresh)
    os.fsync(file.fileno())
    return fresh


def _with_later_port(address: str, by: int) -> str:
    host, _, port = address.rpartition(":")
    return f"{host}:{int(port) + by}" if port.isdecimal() and int(port) else address


class _Holder(NamedTuple):
    address: str
    parent: int
    start: float
    process: int


def _this_holder(address: str) -> _Holder:
    host, _, port = address.rpartition(":")
    return _Holder(f"{_LOOPBACK.get(host, host)}:{port}", os.getppid(), _process_start(), os.getpid())


class Folder:
    """A process's use of a data folder. Call `enter`, start the node, and call `publish`. Then `leave`."""

    def __init__(self, path: Path, workers: int | None) -> None:
        self._path = path
        self._workers = workers
        self._starting: IO[str] | None = None
        self._slot: IO[str] | None = None
        self._ended: list[int] = []
        self._old_workers: set[_Holder] = set()

    def enter(self, texts: dict[str, str], waited: float) -> dict[str, str] | None:
        """Returns the options of this worker, or None if it has to try again later."""
        if self._path.is_file():
            raise error("bad_option", f"data='{self._path}' is a file; name a folder, in which each worker gets a file")
        self._path.mkdir(parents=True, exist_ok=True)
        self._starting = _open_private(self._path / "folder")
        if _try_lock(self._starting):
            free, holders = self._survey()
            number = min(free, default=None)
            # With nobody to join, a script would be an empty cluster of its own.
            if self._workers == 0 and (texts.get("join", "").strip() or any(h.address for h in holders)):
                return self._options(texts, None, holders)
            if number is None and self._may_grow(holders, waited):
                number = len(holders)
            if number is not None and (self._workers is None or number < self._workers):
                self._slot = _open_private(self._path / f"{number}.slot")
                fcntl.flock(self._slot, fcntl.LOCK_EX)
                self._ended = [] if holders else free[1:]
                if number and "join" not in texts:  # otherwise, the rest of the cluster gets its last changes
                    (self._path / f"{number}.ahead").touch(0o600)
                return self._options(texts, number, holders)
        self.leave()
        if waited > _WAIT_FOR_SLOT and self._workers == 0:
            raise error(
                "timed_out",
                f"no worker of '{self._path}' has run for {_WAIT_FOR_SLOT} s, and with workers=0 this process has no "
                "data of its own; start the server, or leave out `workers` to open the files",
            )
        if waited > _WAIT_FOR_SLOT:
            raise error(
                "timed_out",
                f"no slot of '{self._path}' became free in {_WAIT_FOR_SLOT} s; raise `workers` to the number of "
                "processes, or pass workers=0 in a script that runs beside them",
            )
        return None

    def ended_slots(self, texts: dict[str, str], address: str) -> Iterator[tuple[Path, dict[str, str]]]:
        """For the first worker, before `publish`: the mark of each slot that is ahead, and its options."""
        for number in self._ended:
            mark = self._path / f"{number}.ahead"
            if mark.exists() and self._file_of(number).exists():
                yield mark, self._options(texts, number, [_this_holder(address)])

    def publish(self, address: str) -> None:
        if self._slot:
            _replace_text(self._slot, json.dumps(_this_holder(address)))
        _release(self._starting)

    def leave(self) -> None:
        _release(self._slot)
        _release(self._starting)
        self._slot = self._starting = None

    def warn_of_empty_slots(self) -> None:
        with contextlib.suppress(OSError), _open_private(self._path / "folder") as folder:
            if _try_lock(folder) and (free := self._survey()[0]):
                log.warning(
                    "the slots %s of '%s' have no worker, which can stop decisions and jobs; start the node in each "
                    "worker, or remove them: see 'Several workers' in docs/python.md",
                    free,
                    self._path,
                )

    def _file_of(self, number: int) -> Path:
        part = f".{number + 1}" if number else ""
        files = [self._path / name for name in (f"{number}.db", f"data.db{part}", f"0.db{part}")]
        return next((file for file in files if file.exists()), files[0])

    def _warn_of_unused_files(self) -> None:
        files = {identity.with_suffix("") for identity in self._path.glob("*.identity")} | {self._path / "data.db"}
        files -= {self._file_of(number) for number in range(self._workers or len(files))}
        if unused := sorted(f.name for f in files if f.exists() and not _OF_A_SLOT.fullmatch(f.name)):
            log.warning(
                "no worker uses the data files %s of '%s'; to start from a backup, give `dunlin restore` an empty "
                "folder, and run one worker for each file that it makes",
                unused,
                self._path,
            )

    def _survey(self) -> tuple[list[int], list[_Holder]]:
        """The free slots, and who has the others."""
        free, holders = [], []
        for number in itertools.takewhile(lambda n: (self._path / f"{n}.slot").exists(), itertools.count()):
            with _open_private(self._path / f"{number}.slot") as file:
                if _try_lock(file):
                    free.append(number)
                else:
                    holders.append(_Holder(*json.loads(file.read() or '["", 0, 0, 0]')))
        return free, holders

    def _may_grow(self, holders: list[_Holder], waited: float) -> bool:
        """A server that reloads starts new workers before the old ones end. Their slots would stay empty for good."""
        before = _process_start() - _SAME_START
        siblings = {h for h in holders if h.parent == os.getppid()}
        if not self._old_workers & siblings and any(h.start < before for h in siblings):
            self._old_workers = siblings  # a reload also ends a worker that has only just replaced another
        if self._workers is not None or not self._old_workers & siblings:
            return True
        if waited > _WAIT_FOR_OLD_WORKERS:
            log.warning("no worker of '%s' has ended, so it gets another slot; `workers` fixes the number", self._path)
        return waited > _WAIT_FOR_OLD_WORKERS

    def _options(self, texts: dict[str, str], number: int | None, holders: list[_Holder]) -> dict[str, str]:
        assert self._starting
        disk = _text_made_once(self._starting, secrets.token_hex(8))
        own = {"disk": disk, "zone": disk, **texts}
        server_has_no_key = number is None and not (self._path / "cluster.key").exists()
        if not {"listen", "join", "key_file"} & texts.keys() and not server_has_no_key:
            own["key_file"] = str(self._path / "cluster.key")
            with _open_private(self._path / "cluster.key") as file:
                _text_made_once(file, _native.new_key() + "\n")
        own["join"] = " ".join([texts.get("join", ""), *(h.address for h in holders)])
        if number is None:
            return own | {"data": ":memory:", "listen": "", "announce": ""}
        if number == 0:
            self._warn_of_unused_files()
        own["data"] = str(self._file_of(number))
        own["listen"] = _with_later_port(texts.get("listen", "127.0.0.1:0"), number)
        own["announce"] = _with_later_port(texts.get("announce", ""), number)
        if number and "name" in texts:
            own["name"] += f"-{number}"
        return own
