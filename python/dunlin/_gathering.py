"""Gathering: fetches the changes that only the files of ended workers have.

Workers end one after another, so the last ones keep changes that the others lack. The first process that comes next,
such as the parent of a pool, must see them at its first read. So it waits until it has all that its stand-ins have.
"""

import json
import re

from . import _native
from ._dispatcher import log
from ._stand_ins import StandIns
from ._waiting import Pause, Steps, steady_time

_SECONDS_MAX = 10  # the other workers wait meanwhile
_INTERNAL = re.compile(r"dunlin(\..*)?|.*#\d+")  # spaces that a node opens by itself: its own, and shards


def gather(node: _native.Node, stand_ins: StandIns) -> Steps[None]:
    until = steady_time() + _SECONDS_MAX
    while left := [file for file, other in stand_ins.nodes().items() if not (other and _fetch(node, other))]:
        if steady_time() > until:
            log.warning("the last changes in %s have not arrived within %s s; they follow later", left, _SECONDS_MAX)
            return
        yield Pause(0.005)
        stand_ins.advance()


def _vectors(node: _native.Node) -> dict[str, dict[str, int]]:
    return {name: space.get("vector", {}) for name, space in json.loads(node.status())["spaces"].items()}


def _fetch(node: _native.Node, other: _native.Node) -> bool:
    """True when the node has all that the other has."""
    theirs = _vectors(other)
    for name in theirs:
        if not _INTERNAL.fullmatch(name):
            node.space(name)
    own = _vectors(node)
    return other.is_ready() and all(
        own[name].get(run, 0) >= last for name in own.keys() & theirs for run, last in theirs[name].items()
    )
