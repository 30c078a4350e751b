"""Changes of classes: a node refuses those that would hide or misread stored values (docs/guides/changes.md).

lib/space/core/schema/schema_check.hpp has the check. This module runs it at the start, and before a deployment.
"""

import contextlib
import json
import os
from pathlib import Path

from . import _native
from ._dispatcher import Dispatcher
from ._errors import BadType, Stopped, error
from ._object import Object, type_of
from ._stored import StoredValues
from ._waiting import only, wait

_DECLARE_EVERY = 5  # seconds
_SPACE = "dunlin.space"  # in the file of check_classes(), it stands among the fields of a sharded class


def keep_classes_declared(node: _native.Node, dispatcher: Dispatcher) -> None:
    """Cascades and expiry need the class, also if the program never uses it. Classes, spaces and objects may come late."""

    def look() -> None:
        keep_classes_declared(node, dispatcher)
        with contextlib.suppress(Stopped):
            _native.declare_stored(node)

    dispatcher.call_later(_DECLARE_EVERY, look)


def check_program(node: _native.Node) -> None:
    """For a node that has started, and has all that its folder knows."""
    wait(only(_native.check_program(node)))
    _native.declare_stored(node)


def _space_of(cls: type[Object]) -> str:
    return cls._dunlin_sharded._name if cls._dunlin_sharded else "main"


def _moves(cls: type[Object], before: str) -> list[str]:
    is_known = before == _space_of(cls) or before in cls._dunlin_dropped
    return [] if is_known else [_native.moved_text(type_of(cls), before, _space_of(cls))]


def _check_stored(data: str | os.PathLike[str], known: dict[str, type[Object]]) -> None:
    found = StoredValues(known)
    found.read(data)
    moved = [line for name, cls in known.items() if "main" in found.spaces.get(name, ()) for line in _moves(cls, "main")]
    if lines := [*moved, *found.lines()]:
        problem = BadType("\n".join(lines))
        problem.code, problem.objects = "bad_struct", found.keys
        raise problem


def _has_objects(path: Path) -> bool:
    if not path.is_file():
        return path.is_dir()
    with path.open("rb") as file:
        return file.read(14) in (b"dunlin-backup-", b"SQLite format ")


def _check_fields(file: Path, known: dict[str, type[Object]], *, accept: bool) -> None:
    types = list(map(type_of, known.values()))
    before = file.read_text() if file.exists() else "{}"
    hidden, noted = _native.hidden_fields(before, types), json.loads(before)
    lines = [advice for _, _, advice in hidden]
    for name in sorted(known.keys() & noted.keys()):
        [space] = noted[name].pop(_SPACE, ["main"])
        lines += _moves(known[name], space)
    if lines and not accept:
        raise error("bad_struct", "\n".join([*lines, "If no stored data has these values, call this once with accept=True"]))
    for name, field, _ in hidden:
        for line in [one for one in noted.get(name, ()) if one == field or one.endswith(f" {field}")]:
            del noted[name][line]
    fields = json.loads(_native.fields_json(types, json.dumps(noted)))
    for name, cls in known.items():
        if cls._dunlin_sharded:
            fields[name][_SPACE] = {_space_of(cls): []}
    if (after := json.dumps(fields, indent=1, sort_keys=True) + "\n") != before:
        file.write_text(after)


def check_classes(path: str | os.PathLike[str], *checked: type[Object], accept: bool = False) -> None:
    """For a test. Raises BadType if a node would refuse the classes, after those whose fields are in this file.

    Otherwise it adds their fields to the file, which you commit. With `accept`, the file forgets what does not fit.

    If `path` is a data folder or a backup, it also reads all objects of these classes there, and changes nothing. The error
    counts the values that would be lost, invalid or missing, and its `objects` has their keys.
    """
    if not checked:
        raise TypeError("check_classes() takes a file, and then the classes to check")
    for cls in checked:
        type_of(cls)
    file, known = Path(path), {cls._name: cls for cls in checked}
    if _has_objects(file):
        _check_stored(file, known)
    elif file.exists() or file.suffix == ".json":
        _check_fields(file, known, accept=accept)
    else:
        raise error("bad_option", f"there is no folder or backup {os.fspath(path)!r}; a new file of fields must end with .json")
