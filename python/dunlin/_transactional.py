"""Transactional objects: inside a transaction, an object that was opened outside stands for its private copy."""

import functools
import io
import itertools
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, TypeAlias

from . import _native
from ._attempt import Attempt, Home, Scope, read_once, running
from ._errors import error
from ._life import Part
from ._origins import is_kept_frozen, origin, read_from
from ._places import Found, Handle, Place
from ._transactions import atransact, transact
from ._waiting import Steps, await_, wait

Stored: TypeAlias = Any  # an Object, whose module needs this one
_CONTAINERS = (list, deque, set, bytearray, dict, defaultdict, OrderedDict, Counter)  # other subclasses may be views
_ELEMENTS_MAX = 1_000_000  # of an iterator, which may have no end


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
    if not isinstance(own, _native.Field) or _native.is_open_copy(own) or is_kept_frozen(of):
        return own
    return _fetch(attempt, of)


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

    def existing_copy(self, at: Handle, cls: Any, key: str) -> Any:
        if (attempt := running()) and isinstance(at, Part) and at.life.node and not cls._dunlin_sharded:
            return attempt.scope(at.native).existing(cls, cls._type, key, at.native)
        return None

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


class _Elements(tuple[Any, ...]):
    """What an iterator has given."""


def _copied(value: Any, convert: Callable[[Any], Any]) -> Any:
    """A copy of a container, with `convert` applied to its elements. Any other value is returned as it is."""
    if type(value) is tuple:
        return tuple(map(convert, value))
    if type(value) not in _CONTAINERS:
        return value
    own = value.copy()
    if isinstance(own, list | deque | dict):
        for at, element in list(own.items() if isinstance(own, dict) else enumerate(own)):
            own[at] = convert(element)
    return own


def _as_data(argument: Any) -> Any:
    """An argument of a method, in a form from which `_for_run` can make it any number of times."""
    if isinstance(argument, io.IOBase | AsyncIterator) or hasattr(type(argument), "fetchone"):
        raise error("bad_call", f"this method may run several times, so it cannot take a {type(argument).__name__}; read that first, and pass its content")
    if not isinstance(argument, Iterator):
        return _copied(argument, _as_data)
    elements = _Elements(map(_as_data, itertools.islice(argument, _ELEMENTS_MAX + 1)))
    if len(elements) > _ELEMENTS_MAX:
        raise error("bad_call", f"this method may run several times, so its {type(argument).__name__} is read first, but that has over {_ELEMENTS_MAX:,} elements; pass fewer")
    return elements


def _for_run(data: Any) -> Any:
    return map(_for_run, data) if isinstance(data, _Elements) else _copied(data, _for_run)


class MethodCall:
    """A method as a transaction. The object on which it was called then shows its changes.

    Each run gets a copy of the arguments. Inside of another transaction, the method runs once, and takes them as they are.
    """

    def __init__(self, of: Stored, code: Callable[..., Any], arguments: tuple[object, ...], named: dict[str, object]) -> None:
        self._of, self._code = of, code
        self._arguments: Callable[[], Any]
        if running():
            self._arguments = lambda: (map(read_once, arguments), {name: read_once(value) for name, value in named.items()})
        else:
            self._arguments = functools.partial(_for_run, _as_data((arguments, named)))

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
        arguments, named = self._arguments()
        return self._code(read_from(origin(self._of)[0], self._of._of(copy)), *arguments, **named)

    def _after(self, result: object) -> object:
        is_stale = _native.is_frozen(self._of._dunlin_own_field) and not is_kept_frozen(self._of)
        if is_stale and not running() and self._copy.exists():
            self._of._field = self._copy
        return result
