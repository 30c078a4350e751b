"""Copies: a new slot begins with the pages of a sibling's file. lib/tool/file_loan.hpp describes the steps.

If no sibling lends its file, the slot begins empty, and gets its objects as a new machine does.
"""

import contextlib
import errno
import json
import os
import shutil
from collections.abc import Callable
from pathlib import Path

from . import _native
from ._dispatcher import log
from ._errors import Error
from ._siblings import result_by
from ._slots import Slot, open_private, sync, sync_folder, text_made_once
from ._waiting import steady_time
from ._workers import Folder

_PIECE = 64 << 20
_LEFT_FREE = 256 << 20  # for the other workers; a small file leaves its own size
_CONNECT_WITHIN = 1
_ANSWER_WITHIN = 10
_LENDERS_MAX = 3
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT)


class OtherSlot(Exception):
    """The worker looks for a slot again: another worker has ended during the copy, or the disk has no room for one."""


def _space_for(source: Slot) -> int:
    with contextlib.suppress(FileNotFoundError):  # it has just left
        size = source.file().stat().st_size
        return size + min(size, _LEFT_FREE)
    return 0


def _require_room(source: Slot) -> None:
    if shutil.disk_usage(source.file().parent).free < _space_for(source):
        raise OSError(errno.ENOSPC, "too little free space")


def _copy_piece(source: int, target: int, count: int) -> int:
    """copy_file_range shares the blocks where the file system can."""
    try:
        return os.copy_file_range(source, target, count)
    except (AttributeError, OSError):  # a real fault shows again
        piece = os.read(source, min(count, 1 << 20))
        if os.write(target, piece) < len(piece):
            raise OSError(errno.ENOSPC, "a write was cut short") from None
        return len(piece)


def _copy_pages(source: Path, target: Path, size: int, is_needless: Callable[[], bool]) -> None:
    with source.open("rb") as old, open_private(target) as new:
        for left in range(size, 0, -_PIECE):
            wanted = min(left, _PIECE)
            while wanted:
                if not (count := _copy_piece(old.fileno(), new.fileno(), wanted)):
                    raise OSError(errno.EIO, "the file is shorter than its node has said")
                wanted -= count
            sync(new.fileno())  # one long sync at the end would hold up the commits of the others
            if left > _PIECE and is_needless():
                raise OtherSlot


def _borrow(link: _native.Sibling, source: Slot, own: Slot, folder: Folder) -> None:
    loan, copy = json.loads(result_by(steady_time() + _ANSWER_WITHIN, link.ask(["lend"]))), own.path("copy")
    if loan["node"] != source.node():
        raise OSError(errno.ESRCH, "another node answers at its address")
    try:
        _require_room(source)  # the file has grown by its WAL
        _copy_pages(source.file(), copy, loan["bytes"], folder.has_freed_slot)
        result_by(steady_time() + _ANSWER_WITHIN, link.ask(["lend", loan["id"]]))
        for suffix in ("-wal", ".ring"):
            Path(f"{own.file()}{suffix}").unlink(missing_ok=True)
        with open_private(Path(f"{own.file()}.copied")) as note:
            note.truncate(0)
            text_made_once(note, str(loan["run"]))
        sync_folder(copy.parent)  # the copy must never be there without its note
        copy.rename(own.file())
        sync_folder(copy.parent)
    finally:
        copy.unlink(missing_ok=True)


def fill_new_slot(node: _native.Node, folder: Folder) -> _native.Sibling | None:
    """Call it before the node starts. Close the result when the node has caught up."""
    own = folder.slot
    if not own or own.has_data() or own.identity():  # a member that has lost its file must not take another's past
        return None
    for source, holder in folder.lenders()[:_LENDERS_MAX]:
        try:
            _require_room(source)
            with contextlib.ExitStack() as after_failure:
                link: _native.Sibling = result_by(steady_time() + _CONNECT_WITHIN, _native.connect(node, holder.address))
                after_failure.callback(link.close)
                _borrow(link, source, own, folder)
                after_failure.pop_all()
                return link
        except (Error, OSError) as failure:
            if getattr(failure, "errno", None) in _NO_ROOM:
                folder.note_no_room(
                    f"a further worker needs its own copy of '{source.file()}', and so {_space_for(source) / 1e6:,.1f} MB "
                    "of free space; make room, run fewer workers, or give a script workers=0"
                )
                raise OtherSlot from None
            log.debug("'%s' cannot be copied: %s", source.file(), failure)
    return None
