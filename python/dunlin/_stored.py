"""Stored values: reads the objects of a folder or a backup with the present classes, and counts what does not fit."""

import base64
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

from . import _native
from ._errors import error
from ._object import Object, type_of
from ._plain import plain
from ._values import strictly

_KEYS_SHOWN = 3
_ADVICE = {
    "lost": "Declare the field as before, or with stored_as=, was= or convert=",
    "invalid": "Correct them, or let the class allow them",
    "missing": "Give them one, as node.backfill() does with a default_factory",
}


def _exported(data: str | os.PathLike[str]) -> Iterator[dict[str, Any]]:
    """The program `dunlin` reads backups, shards, and the folders of running and of stopped workers."""
    tool = [sys.executable, "-c", "import _dunlin_command; _dunlin_command.main()"]
    words = [*tool, "export", os.path.abspath(data), "-", "--format", "snapshots"]
    with tempfile.TemporaryFile() as said:
        with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=said) as running:
            yield from map(json.loads, running.stdout or ())
        if running.returncode:
            said.seek(0)
            raise error("bad_option", f"{os.fspath(data)!r}: {said.read().decode(errors='replace').strip()}")


def _refused_by_program(of: Object) -> Iterator[tuple[str, str, str]]:
    for name, declared in of._dunlin_declared.items():
        try:
            with strictly():
                plain(getattr(of, name))
        except Exception as problem:  # noqa: BLE001
            text = type(problem).__name__ if declared.secret else " ".join(str(problem).split())[:200]
            yield declared.stored_as or name, "lost" if declared.convert else "invalid", text


class StoredValues:
    """What does not fit, in the objects of the known classes."""

    def __init__(self, known: dict[str, type[Object]]) -> None:
        self.keys: dict[str, list[str]] = {}  # by "Class.field"
        self.spaces: dict[str, set[str]] = {}  # that have objects, by the name of their type
        self._known = known
        self._found: dict[tuple[str, str], tuple[str, list[str]]] = {}
        self._refusals: dict[str, None] = {}  # of a node, in their order
        self._hidden: set[tuple[str, str]] = set()  # the types and fields of those

    def read(self, data: str | os.PathLike[str]) -> None:
        types, checked = list(map(type_of, self._known.values())), set()
        for line in _exported(data):
            if "schema" not in line:
                self.spaces.setdefault(line["type"], set()).add(line["space"])
                if cls := self._known.get(line["type"]):
                    self._check(cls, line)
            elif line["schema"] not in checked:
                checked.add(line["schema"])
                for name, field, advice in _native.hidden_fields(line["schema"], types):
                    self._refusals[advice] = None
                    self._hidden.add((name, field))

    def lines(self) -> list[str]:
        return list(self._refusals) + [
            f"'{field}': {len(keys)} {'value is' if len(keys) == 1 else 'values are'} {what}, under keys such as "
            f"{', '.join(map(repr, keys[:_KEYS_SHOWN]))} ({first}). {_ADVICE[what]}"
            for (field, what), (first, keys) in sorted(self._found.items())
        ]

    def _check(self, cls: type[Object], line: dict[str, Any]) -> None:
        key = line["key"]
        hidden = [(name, "lost", "a node refuses the class") for name in line["fields"] if (cls._name, name) in self._hidden]
        field, problems = _native.read_stored_object(type_of(cls), key, base64.b64decode(line["snapshot"]))
        names = {declared.stored_as: name for name, declared in cls._dunlin_declared.items()}
        # One problem counts for each field, and the later ones explain more.
        for name, what, text in {one[0]: one for one in (*_refused_by_program(cls._of(field)), *problems, *hidden)}.values():
            where = f"{cls.__name__}.{names.get(name, name) or cls._dunlin_key}"
            self._found.setdefault((where, what), (text, []))[1].append(key)
            self.keys.setdefault(where, []).append(key)
