"""Changes of classes: finds those that would hide stored values, and says which line to write (docs/guides/changes.md)."""

import contextlib
import json
import logging
import os
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from . import _native
from ._caller import warn
from ._dispatcher import Dispatcher, log
from ._errors import BadType, Stopped, error
from ._forms import CounterForm, Form, TextForm
from ._life import Part
from ._object import Object, classes, type_of
from ._stored import StoredValues
from ._values import codec_of, converts
from ._waiting import Steps, wait

_DECLARE_EVERY = 5  # seconds
_SPACE = "dunlin.space"  # in the file of check_classes(), it stands among the fields of a sharded class
_VALUES = {"s": "str", "i": "int", "u": "UInt", "d": "float", "b": "bool", "n": "Decimal", "y": "bytes"}
_COMPOUNDS = {"a": "T | None", "v": "a dataclass"}
_FIELDS = {"C": "Counter", "B": "BoundedCounter", "F": "Flag", "A": "Text", "E": "Expiry"}
_HOLDERS = {"S": "Set", "X": "Maximum", "N": "Minimum", "L": "List"}


def _annotation(kind: str) -> str:
    """Several annotations are stored alike. This gives the simplest."""
    letter, rest = kind[:1], kind[1:]
    if letter == "{":
        return rest[:-1]
    if letter == "R":
        return _annotation(rest)
    if letter == "M":
        return f"Map[{_annotation(rest[:1])}, {_annotation(rest[1:])}]"
    if letter in _HOLDERS:
        return f"{_HOLDERS[letter]}[{_annotation(rest)}]"
    return (_VALUES | _COMPOUNDS | _FIELDS).get(letter, kind)


def _reads_earlier_types(form: Form) -> bool:
    view = form.name.removeprefix("indexed<").rstrip(">").partition("<")[0]
    return isinstance(form, TextForm | CounterForm) or (form.is_value and view not in ("flag", "maximum", "minimum"))


class _Hidden(NamedTuple):
    """As in lib/type_check.hpp."""

    of: str  # the type
    field: str
    kind: str
    successor: str

    def is_misread(self) -> bool:
        """`kind` then has the words for the earlier type, because the kind itself is the same."""
        return self.kind[:1].islower()

    def text(self, known: dict[str, type[Object]]) -> str:
        if not self.field:
            gone = f"the class '{self.of}' is gone, so its objects are hidden"
            if not self.successor:
                return gone
            now = known[self.successor].__name__ if self.successor in known else self.successor
            return f'{gone}. If it is {now} now, write: class {now}(dunlin.Object, name="{self.of}")'
        cls = known.get(self.of)
        where = f"'{cls.__name__ if cls else self.of}.{self.field}'"
        if self.successor != self.field:
            advice = f'. If it is {self.successor} now, give that: = dunlin.field(stored_as="{self.field}")'
            return f"{where} is gone, so its values are hidden" + (advice if self.successor else "")
        if self.is_misread():
            return (
                f"{where} reads wrong values: it held the type '{self.kind}', which is stored like its present type, "
                "but means something else. Give the new field another name"
            )
        was = _annotation(self.kind)
        return f"{where} was stored as {was}, and these values are hidden. {self._advice(cls, was)}"

    def _advice(self, cls: type[Object] | None, was: str) -> str:
        forms = cls._forms.items() if cls else []
        stored = ((n, f) for n, f in forms if cls and (cls._dunlin_declared[n].stored_as or n) == self.field)
        name, form = next(stored, ("", None))
        if not (form and self.kind[0] == "R" and _reads_earlier_types(form)):
            return f"If this program is the newer one, declare it as {was} again, and give the new field another name"
        was = "<its earlier annotation>" if self.kind[1] in _COMPOUNDS else was
        return f"If this program is the newer one, give '{name}': = dunlin.field(was={was})"


def _known_classes() -> dict[str, type[Object]]:
    """Those that share their name with no other."""
    found = list(classes)
    uses = Counter(cls._name for cls in found)
    return {cls._name: cls for cls in found if uses[cls._name] == 1}


def _hidden(stored: str, known: dict[str, type[Object]]) -> list[_Hidden]:
    return [_Hidden(*one) for one in _native.hidden_fields(stored, list(map(type_of, known.values())))]


def _space_of(cls: type[Object]) -> str:
    return cls._dunlin_sharded._name if cls._dunlin_sharded else "main"


def _moved(cls: type[Object], before: str) -> str:
    now = _space_of(cls)
    return (
        f"'{cls.__name__}' is in the space '{now}' now, so its objects in '{before}' are hidden. "
        f"Run `dunlin copy ADDRESS {cls._name} --from {before} --to {now}`, and then erase the old ones. "
        "If you have copied them before, only erase them: a second copy would bring erased objects back"
    )


def _misread(cls: type[Object]) -> list[str]:
    """A line for each field whose `was` gives wrong values."""
    return [
        f"'{cls.__name__}.{name}' reads wrong values, because its type in was= cannot be converted to the present one. "
        "Give it a function with convert=. If that is refused, keep the old field and add one with a new name"
        for name, declared in cls._dunlin_declared.items()
        if not declared.convert
        and not all(converts(old, cls._forms[name].codec or codec_of(str)) for old in declared.earlier())
    ]


def _count(space: _native.Space, name: str) -> Steps[int]:
    """A query would declare the class there, and cascades would then take the old objects for living parents."""
    count: int = yield space.count_stored(name)
    return count


def _declare_stored(node: _native.Node, known: dict[str, type[Object]]) -> set[str]:
    """Returns the names of the classes that it leaves to their sharded spaces."""
    others = {name for name, cls in known.items() if cls._dunlin_sharded}
    _native.declare_stored(node, [type_of(cls) for name, cls in known.items() if name not in others])
    return others


def keep_classes_declared(node: _native.Node, dispatcher: Dispatcher) -> None:
    """Cascades and expiry need the class, also if the program never uses it. Classes, spaces and objects may come late."""

    def look() -> None:
        keep_classes_declared(node, dispatcher)
        with contextlib.suppress(Stopped):
            _declare_stored(node, _known_classes())

    dispatcher.call_later(_DECLARE_EVERY, look)


def look_at_stored(sharded: dict[str, Part[_native.Sharded]], node: _native.Node) -> None:
    """For a node that has started. It warns of classes that hide stored values."""
    space = node.space("main")
    stored, known = _native.stored_fields(space), _known_classes()
    for name in sorted(_declare_stored(node, known) & json.loads(stored).keys()):
        if not space.lacks_data() and wait(_count(space, name)):
            log.warning("%s", _moved(known[name], "main"))
    _warn_of_hidden(stored, known)
    for part in list(sharded.values()):
        _warn_of_hidden(_native.stored_sharded_fields(part.of(node)), known)


def _warn_of_hidden(stored: str, known: dict[str, type[Object]]) -> None:
    for name in json.loads(stored).keys() & known.keys():
        for line in _misread(known[name]):
            log.warning("%s", line)
    for one in _hidden(stored, known):
        if one.successor and (one.field or all(cls._name != one.of for cls in classes)):
            log.warning("%s", one.text(known))


def _reword(record: logging.LogRecord) -> bool:
    """The C++ half raises its alarm at the first use of a class, in the words of C++."""
    fields = getattr(record, "dunlin", {})
    if "stored" in fields:
        hidden = _Hidden(fields["type"], fields["field"], fields["stored"], fields["field"])
        record.args = (hidden.text(_known_classes()),)
    return True


log.addFilter(_reword)


def _warn_of_new_factories(cls: type[Object], before: dict[str, object]) -> None:
    for name, declared in cls._dunlin_declared.items():
        if before and declared.default_factory and cls._forms[name].is_value and (declared.stored_as or name) not in before:
            warn(
                f"'{cls.__name__}.{name}' is new, and reads as empty in the objects that exist, because only create() "
                f"calls its default_factory; after the rollout, call node.backfill({cls.__name__}, {name!r})"
            )


def _check_stored(data: str | os.PathLike[str], known: dict[str, type[Object]]) -> None:
    found = StoredValues(known)
    found.read(data)
    moved = [_moved(cls, "main") for name, cls in known.items() if cls._dunlin_sharded and "main" in found.spaces.get(name, ())]
    others = sorted(name for name in found.spaces.keys() - known.keys() if not name.startswith("dunlin"))
    for name, cls in known.items():
        spaces = found.spaces.get(name, set())
        if not spaces and others:
            warn(f"the data has no objects of '{name}'; if the class was one of {others} before, give it that name=")
        elif spaces and not spaces & {"main", _space_of(cls)}:
            warn(f"the objects of '{name}' are in {sorted(spaces)[:3]}, but the class is in the space '{_space_of(cls)}'")
    if lines := [*moved, *(line for cls in known.values() for line in _misread(cls)), *found.lines()]:
        problem = BadType("\n".join(lines))
        problem.code, problem.objects = "bad_struct", found.keys
        raise problem


def _has_objects(path: Path) -> bool:
    if not path.is_file():
        return path.is_dir()
    with path.open("rb") as file:
        return file.read(14) in (b"dunlin-backup-", b"SQLite format ")


def _kinds_in(types: dict[str, dict[str, dict[str, str]]]) -> set[tuple[str, str, str]]:
    return {(name, field, kind) for name, fields in types.items() for field, kinds in fields.items() for kind in kinds}


def check_classes(path: str | os.PathLike[str], *checked: type[Object], accept: bool = False) -> None:
    """For a test. Raises BadType if the classes would hide or misread values of the fields in this file.

    Otherwise it adds their fields to the file, which you commit. With `accept`, the file forgets what is hidden.

    If `path` is a data folder or a backup, it reads all objects of these classes there, and changes nothing. The error
    counts the values that would be lost, invalid or missing, and its `objects` has their keys.
    """
    if not checked:
        raise TypeError("check_classes() takes a file, and then the classes to check")
    file, types = Path(path), list(map(type_of, checked))
    known = {cls._name: cls for cls in checked}
    if _has_objects(file):
        _check_stored(file, known)
        return
    if not file.exists() and file.suffix != ".json":
        if os.fspath(path).endswith("/") or file.suffix in (".backup", ".db"):
            raise error("bad_option", f"there is no folder or backup {os.fspath(path)!r}")
        warn(f"there is no folder or backup {os.fspath(path)!r}, so this checks nothing, and begins a file of fields there")
    before = file.read_text() if file.exists() else "{}"
    hidden = _hidden(before, known)
    fields = json.loads(_native.fields_json(types, before))
    lines, noted = [one.text(known) for one in hidden], json.loads(before)
    for name, cls in known.items():
        lines += _misread(cls)
        _warn_of_new_factories(cls, noted.get(name, {}))
        [space] = noted.get(name, {}).get(_SPACE, ["main"])
        if name in noted and space != _space_of(cls):
            lines.append(_moved(cls, space))
        if cls._dunlin_sharded:
            fields[name][_SPACE] = {_space_of(cls): ""}
    if lines and not accept:
        raise error("bad_struct", "\n".join([*lines, "If these values may be hidden, call this once with accept=True"]))
    for one in hidden:
        if not one.is_misread():  # otherwise the file has the present type already
            del (fields[one.of][one.field] if one.field else fields)[one.kind or one.of]
    kept = {name: {field: kinds for field, kinds in members.items() if kinds} for name, members in fields.items()}
    if (after := json.dumps(kept, indent=1, sort_keys=True) + "\n") != before:
        try:
            file.write_text(after)
        except OSError:
            if _kinds_in(kept) != _kinds_in(noted):  # a file that 0.4 wrote only lacks the units, and may be read-only
                raise
