"""Transactional objects: inside a transaction, an object that was opened outside stands for its private copy."""

import functools
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from . import _native
from ._attempt import Place, running
from ._errors import error
from ._origins import origin, read_from
from ._transactions import atransact, transact
from ._waiting import Steps, await_, wait

if TYPE_CHECKING:
    from ._object import Object

_FROZEN = -1  # in place of the time of reading (_origins.py)


def keep_frozen(of: Any) -> None:
    """The result of `snapshot` never stands for a copy."""
    of._dunlin_read_from = origin(of)[0], _FROZEN


def _place_of(of: "Object") -> Steps[Place]:
    place: Place | None = (yield from of._dunlin_sharded._scope()) if of._dunlin_sharded else origin(of)[0]
    if place is None:
        raise error(
            "bad_call",
            f"this {type(of).__name__} is not attached to a space; give its class sharded=..., or get it again",
        )
    return place


def _copy_of(of: "Object") -> Steps[_native.Field]:
    attempt, own = running(), of._dunlin_own_field
    assert attempt
    assert of._type
    if _native.is_open_copy(own):
        return own
    copy: _native.Field = yield attempt.scope((yield from _place_of(of))).copy_of(of._type, own.key(), _native.life(own))
    if origin(of)[1] != _FROZEN:
        attempt.copies[own] = copy
    return copy


def _present_field(of: "Object") -> _native.Field:
    own = of._dunlin_own_field
    if not (attempt := running()):
        return own
    if copy := attempt.copies.get(own):
        return copy
    if not isinstance(own, _native.Field) or origin(of)[1] == _FROZEN:
        return own
    return attempt.copies.setdefault(own, own) if _native.is_open_copy(own) else wait(_copy_of(of))


def _name_of(of: "Object") -> tuple[str, str, str]:
    space = None if of._dunlin_sharded else origin(of)[0]
    return space.name() if space else "", of._name, of._dunlin_own_field.key()


def redirect_fields(cls: Any, base: Any) -> None:
    """An object also equals its copies, unless its class has an own idea of that."""
    slot = cls._dunlin_own_field = base._field
    cls._field = property(_present_field, slot.__set__)
    if cls.__eq__ is base.__eq__:
        cls.__eq__ = lambda one, other: _name_of(one) == _name_of(other) if isinstance(other, cls) else base.__eq__(one, other)
        cls.__hash__ = lambda one: hash(one._dunlin_own_field.key())


class MethodCall:
    """A method as a transaction. The object on which it was called then shows its changes."""

    def __init__(self, of: "Object", code: Callable[["Object"], Any]) -> None:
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
        is_stale = _native.is_frozen(self._of._dunlin_own_field) and origin(self._of)[1] != _FROZEN
        if is_stale and not running() and self._copy.exists():
            self._of._field = self._copy
        return result
