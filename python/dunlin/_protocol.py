r"""Protocol: keeps workers with different protocol numbers (net/link/protocol.hpp) out of each other's data folder.

A running worker names its protocol in its slot (_slots.py). The file `folder` remembers the newest that has run in one:

    5be1c07a93d2f648\n\xffprotocol 3, dunlin 0.7\n

The name of the disk comes first, and each upgrade appends a mark. So a crash can damage only the new mark, which the
next worker appends again. Releases up to 0.6 look for no mark. But they read the file as text when they start, and the
byte ff, which is no UTF-8, makes them fail there. In a locale that decodes each byte, they cannot parse the slots of
running workers, and wait in vain; after a stop, they refuse the format of the data files.

Each function needs the lock of that file.
"""

import re
import secrets
from pathlib import Path
from typing import IO

from . import _native
from ._errors import Error, error
from ._slots import Holder, sync

_NAME = re.compile(rb"[^\n\0]+")  # a power cut can leave zeros in place of a mark
_MARK = re.compile(rb"\xffprotocol (\d+), dunlin ([\w.]+)\n")
_PAGE = "docs/operating/upgrading.md"


def _content(file: IO[str]) -> bytes:
    with open(file.fileno(), "rb", closefd=False) as raw:
        raw.seek(0)
        return raw.read()


def _append(file: IO[str], more: bytes) -> None:
    with open(file.fileno(), "ab", closefd=False) as raw:
        raw.write(more)
    sync(file.fileno())


def _newest_mark(file: IO[str]) -> tuple[int, str]:
    """The protocol, and the release that has brought it."""
    marks = [(int(protocol), release.decode()) for protocol, release in _MARK.findall(_content(file))]
    return max(marks, default=(0, ""))


def disk_name(file: IO[str]) -> str:
    """A new folder gets a random one."""
    if found := _NAME.match(_content(file)):
        return found[0].decode()
    name = secrets.token_hex(8)
    file.truncate(0)
    _append(file, name.encode())
    return name


def mark_as_ours(file: IO[str]) -> None:
    """Only a start that has succeeded calls it, so one that fails on a setting leaves the way back open."""
    if _newest_mark(file)[0] < _native.protocol_number:
        _append(file, b"\n\xffprotocol %d, dunlin %s\n" % (_native.protocol_number, _native.release.encode()))


def refuse_upgraded_folder(file: IO[str], folder: Path) -> None:
    protocol, release = _newest_mark(file)
    if protocol > _native.protocol_number:
        raise error(
            "wrong_version",
            f"'{folder}' was upgraded to dunlin {release}, and this is {_native.release}; install {release} or later, "
            f"or restore a backup from before the upgrade into an empty folder ({_PAGE})",
        )


def refusal_of(worker: Holder, folder: Path) -> Error:
    """For a running worker of another protocol."""
    return error(
        "wrong_version",
        f"'{folder}' is in use by a worker of dunlin {worker.release} (process {worker.process}), and this is "
        f"{_native.release}; to upgrade, stop all workers of the folder, and then start the new ones ({_PAGE})",
    )
