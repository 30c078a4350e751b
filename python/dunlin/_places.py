"""Places: where the calls for a class go, as in lib/service/place.hpp. Each class gets its place once, when it is defined.

This module has the first of the three. _sharded.py and _transactional.py have the others.
"""

from collections.abc import Callable
from typing import Any, TypeAlias

from . import _native
from ._attempt import Home, Scope
from ._life import Part
from ._waiting import Steps, await_, wait
from ._watch import Change, Watch

Found: TypeAlias = tuple[Any, bool]  # an object, and whether it is new
Handle: TypeAlias = Part[_native.Space] | _native.Space
"""The space at which a program calls. Only in a shard function is it no Part."""


def space_of(handle: Handle) -> Steps[_native.Space]:
    if not isinstance(handle, Part):
        return handle
    return handle.native if handle.life.node else (yield from handle.get())


class Place:
    """The objects are in the space at which the program calls."""

    def home(self, at: Handle) -> Steps[Home]:
        return space_of(at)

    def scope(self, at: Handle, _key: object = None) -> Steps[Scope]:
        return self.scope_in((yield from self.home(at)))

    def scope_in(self, home: Home) -> Scope:
        return home

    def space_to_open(self, at: Handle, _keys: list[str]) -> Steps[_native.Space]:
        return space_of(at)

    def existing_copy(self, _at: Handle, _cls: Any, _key: str) -> Any:
        """The object as the running transaction sees it, if it exists and needs no wait. Otherwise None."""
        return None

    def declare(self, at: Handle, kind: _native.Type) -> None:
        if isinstance(at, Part):
            at.life.set_up(lambda *_: at.native.declare(kind), at.space)
        else:
            at.declare(kind)

    def watch(self, at: Handle, kind: _native.Type, saved: bool) -> Watch[Change]:
        return Watch(wait(space_of(at)).watch(kind, saved), Change._make)

    def get_or_create(self, _at: Handle, steps: Callable[[], Steps[Found]]) -> Found:
        return wait(steps())

    async def aget_or_create(self, _at: Handle, steps: Callable[[], Steps[Found]]) -> Found:
        return await await_(steps())
