"""Transactional objects: inside a transaction, an object that was opened outside stands for its private copy."""

import functools
from collections.abc import Callable
from typing import Any, TypeAlias

from . import _native
from ._attempt import Attempt, Home, Scope, count_reads, running
from ._errors import error
from ._origins import is_kept_frozen, origin, read_from
from ._places import Found, Handle, Place
from ._transactions import atransact, transact
from ._waiting import Steps, await_, wait

Stored: TypeAlias = Any  # an Object, whose module needs this one
_FETCHED_MAX = 1000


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


def stands_for_itself(of: Stored) -> bool:
    """Quick, but it may miss a copy that the transaction has not used yet."""
    attempt = running()
    if attempt:
        attempt.reads += 1
    return not attempt or of._dunlin_own_field in attempt.fetched


def _present_field(of: Stored) -> _native.Field:
    own: _native.Field = of._dunlin_own_field
    if not (attempt := running()):
        return own
    attempt.reads += 1
    if copy := attempt.copies.get(own):
        return copy
    if own in attempt.fetched or not isinstance(own, _native.Field) or is_kept_frozen(of):
        return own
    if not _native.is_open_copy(own):
        return _fetch(attempt, of)
    if len(attempt.fetched) == _FETCHED_MAX:
        attempt.fetched.clear()
    attempt.fetched.add(own)
    return own


def _fetch(attempt: Attempt, of: Stored) -> _native.Field:
    """An attribute cannot be awaited. So rather than block an event loop, the run ends, and the next one fetches it first."""
    wanted = attempt.wanted
    if wanted is None or of._dunlin_own_field in wanted:
        return wait(_copy_of(of))
    with attempt.giving_way(lambda: wanted.setdefault(of._dunlin_own_field, functools.partial(_copy_of, of))):
        return wait(_copy_of(of))


def redirect_fields(cls: Any) -> None:
    cls._field = property(_present_field, cls._dunlin_own_field.__set__)


class InTransactions(Place):
    """A call joins the running transaction. Its objects are kept in another place."""

    def __init__(self, below: Place) -> None:
        self.home, self.space_to_open, self.declare, self.watch = below.home, below.space_to_open, below.declare, below.watch  # type: ignore[method-assign]

    def scope_in(self, home: Home) -> Scope:
        return attempt.scope(home) if (attempt := running()) else home

    def get_or_create(self, at: Handle, steps: Callable[[], Steps[Found]]) -> Found:
        return wait(_made_live(transact(lambda: self.home(at), lambda: wait(steps()))))

    async def aget_or_create(self, at: Handle, steps: Callable[[], Steps[Found]]) -> Found:
        return await await_(_made_live(await atransact(lambda: self.home(at), lambda: await_(steps()))))


def _made_live(found: Found) -> Steps[Found]:
    """After its transaction, a private copy would show no later change."""
    copy = found[0]._dunlin_own_field
    if (space := origin(found[0])[0]) and not running():
        found[0]._field = _native.tied((yield space.open(found[0]._type, copy.key(), True)), _native.life(copy))
    return found


class MethodCall:
    """A method as a transaction. The object on which it was called then shows its changes."""

    def __init__(self, of: Stored, code: Callable[..., Any], arguments: tuple[object, ...], named: dict[str, object]) -> None:
        self._of, self._code, self._arguments, self._named = of, code, arguments, named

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
        attempt = running()
        assert attempt
        for_run = functools.partial(attempt.arguments.for_run, count_reads=count_reads)
        named = {name: for_run(value) for name, value in self._named.items()}
        return self._code(read_from(origin(self._of)[0], self._of._of(copy)), *map(for_run, self._arguments), **named)

    def _after(self, result: object) -> object:
        is_stale = _native.is_frozen(self._of._dunlin_own_field) and not is_kept_frozen(self._of)
        if is_stale and not running() and self._copy.exists():
            self._of._field = self._copy
        return result
