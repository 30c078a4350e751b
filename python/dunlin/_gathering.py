"""Gathering: fetches the changes that only the files of ended workers have.

Workers end one after another, so the last ones keep changes that slot 0 lacks. If fewer processes come next, such as
the parent of a pool, nobody opens these files. So the first process of a folder runs each of them for a moment.
"""

import json
import re
from collections.abc import Iterable
from pathlib import Path

from . import _native
from ._dispatcher import log
from ._errors import Error, error
from ._waiting import Pause, Steps, only, steady_time, wait

_SECONDS_MAX = 10  # for all files; the other workers wait meanwhile
_INTERNAL = re.compile(r"dunlin(\..*)?|.*#\d+")  # spaces that a node opens by itself: its own, and shards


def gather(node: _native.Node, ended: Iterable[tuple[Path, dict[str, str]]], numbers: dict[str, float]) -> None:
    """`ended` has the mark and the options of each slot. A mark stays until its changes have arrived here."""
    until = steady_time() + _SECONDS_MAX
    for mark, texts in ended:
        try:
            _require_time(until)
            other = _native.make_node(texts, numbers, _native.Mailbox())
            try:
                wait(_catch_up(node, other, until))
            finally:
                wait(only(other.stop()))
            mark.unlink()
        except Error as failure:
            log.warning("the last changes in '%s' may be unseen until a worker opens it: %s", texts["data"], failure)


def _require_time(until: float) -> None:
    if steady_time() > until:
        raise error("timed_out", f"they were not fetched within {_SECONDS_MAX} s")


def _vectors(node: _native.Node) -> dict[str, dict[str, int]]:
    return {name: space.get("vector", {}) for name, space in json.loads(node.status())["spaces"].items()}


def _has_all(node: _native.Node, other: _native.Node) -> bool:
    theirs, own = _vectors(other), _vectors(node)
    return all(own[name].get(run, 0) >= last for name in own.keys() & theirs for run, last in theirs[name].items())


def _catch_up(node: _native.Node, other: _native.Node, until: float) -> Steps[None]:
    yield other.start()
    for name in _vectors(other):
        if not _INTERNAL.fullmatch(name):
            yield node.space(name).reach("", _SECONDS_MAX)
    while not (other.is_ready() and _has_all(node, other)):
        _require_time(until)
        yield Pause(0.005)
