"""Transactional objects: inside a transaction, an object that was opened outside stands for its private copy."""

import functools
from collections.abc import Callable
from typing import Any, TypeAlias

from . import _native
from ._attempt import Home, Scope, running, warn_if_beside
from ._errors import error
from ._origins import is_kept_frozen, origin, read_from
from ._places import Found, Handle, Place
from ._transactions import atransact, transact
from ._waiting import Steps, await_, wait

Stored: TypeAlias = Any  # an Object, whose module needs this one


def _place_of(of: Stored) -> Steps[Home]:
    place: Home | None = (yield from of._dunlin_sharded._scope()) if of._dunlin_sharded else origin(of)[0]
    if place is None:
        raise error(
            "bad_call",
            f"this {type(of).__name__} is not attached to a space; give its class sharded=..., or get it again",
        )
    return place


def _copy_of(of: Stored) -> Steps[_native.Field]:
    attempt = running()
    own: _native.Field = of._dunlin_own_field
    assert attempt
    if _native.is_open_copy(own):
        return own
    copy: _native.Field = yield attempt.scope((yield from _place_of(of))).copy_of(of._type, own.key(), _native.life(own))
    if not is_kept_frozen(of):
        attempt.copies[own] = copy
    return copy


def _present_field(of: Stored) -> _native.Field:
    own: _native.Field = of._dunlin_own_field
    if not (attempt := running()):
        return own
    if copy := attempt.copies.get(own):
        return copy
    if not isinstance(own, _native.Field) or is_kept_frozen(of):
        return own
    return attempt.copies.setdefault(own, own) if _native.is_open_copy(own) else wait(_copy_of(of))


def redirect_fields(cls: Any) -> None:
    cls._field = property(_present_field, cls._dunlin_own_field.__set__)


class InTransactions(Place):
    """A call joins the running transaction. Its objects are kept in another place."""

    def __init__(self, below: Place) -> None:
        self.home, self.space_to_open, self.declare, self.watch = below.home, below.space_to_open, below.declare, below.watch  # type: ignore[method-assign]

    def scope_in(self, home: Home) -> Scope:
        if attempt := running():
            return attempt.scope(home)
        warn_if_beside()
        return home

    def get_or_create(self, at: Handle, steps: Callable[[], Steps[Found]]) -> Found:
        return wait(_made_live(transact(lambda: self.home(at), lambda: wait(steps()))))

    async def aget_or_create(self, at: Handle, steps: Callable[[], Steps[Found]]) -> Found:
        return await await_(_made_live(await atransact(lambda: self.home(at), lambda: await_(steps()))))


def _made_live(found: Found) -> Steps[Found]:
    """After its transaction, a private copy would show no later change."""
    copy = found[0]._dunlin_own_field
    if (space := origin(found[0])[0]) and not running():
        found[0]._field = _native.tied((yield space.open(found[0]._type, copy.key())), _native.life(copy))
    return found


class MethodCall:
    """A method as a transaction. The object on which it was called then shows its changes."""

    def __init__(self, of: Stored, code: Callable[[Stored], Any]) -> None:
        self._of, self._code = of, code

    def run(self) -> Any:
        return self._after(transact(functools.partial(_place_of, self._of), self._attempt))

    async def arun(self) -> Any:
        return self._after(await atransact(functools.partial(_place_of, self._of), self._async_attempt))

    def _attempt(self) -> Any:
        return self._with(wait(_copy_of(self._of)))

    async def _async_attempt(self) -> Any:
        return await self._with(await await_(_copy_of(self._of)))

    def _with(self, copy: _native.Field) -> Any:
        self._copy = copy
        if not copy.exists():
            raise error("not_found", f"{self._of._name} {copy.key()!r:.80}: there is no such object")
        return self._code(read_from(origin(self._of)[0], self._of._of(copy)))

    def _after(self, result: object) -> object:
        is_stale = _native.is_frozen(self._of._dunlin_own_field) and not is_kept_frozen(self._of)
        if is_stale and not running() and self._copy.exists():
            self._of._field = self._copy
        return result
