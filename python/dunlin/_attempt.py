"""Attempt: one run of the function of a transaction, which the calls inside of it find through their context."""

import contextlib
import functools
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextvars import ContextVar
from typing import Any, NoReturn, TypeAlias, TypeVar

from . import _native
from ._errors import Error, error
from ._threads import not_inherited
from ._waiting import Steps, impatience

R = TypeVar("R")
Home: TypeAlias = _native.Space | _native.Sharded
Scope: TypeAlias = Home | _native.Scope
Wanted: TypeAlias = dict[_native.Field, Callable[[], Steps[_native.Field]]]
"""The objects that the next run fetches before it calls the function."""
Iterators: TypeAlias = dict[int, Iterator[Any]]
"""By their ids. The dict keeps them alive, so that no other object gets such an id."""


class Attempt(bytearray):
    """Each change sets its one byte (python/native/engine.cpp). It is empty once it has committed.

    The tasks of an attempt that has failed stay in it. So they get errors, and do not commit on their own.
    """

    def __init__(self, call: _native.Call, used_up: Iterators, wanted: Wanted | None) -> None:
        super().__init__(1)
        self.used_up = used_up  # by earlier runs
        self.iterators: Iterators = {}  # those that this run has handed to dunlin
        self.wanted = wanted  # None unless the transaction is awaited
        self.call: _native.Call | None = call
        self.copies: dict[_native.Field, _native.Field] = {}  # of the objects that were opened outside
        self.replaced: set[int] = set()  # the identities of the collections that it has assigned
        self.refusal: Error | None = None  # ends the transaction, even if its function catches an exception
        self.open_parts = self._changes = 0
        self.kept_changes = 0  # count_changes() at the last keep_changes()
        self._scopes: dict[Home, _native.Scope] = {}

    def open_call(self) -> _native.Call:
        if not self.call:
            raise error("bad_call", "this transaction has ended; await all its calls before its function returns")
        return self.call

    def scope(self, place: Home) -> _native.Scope:
        call = self.open_call()
        if not (found := self._scopes.get(place)):
            found = self._scopes[place] = call.scope(place)
            found.origin = origin_in(place)
        return found

    def note_shard_changes(self, committed: _native.Call) -> None:
        """So that a receipt of the node covers them."""
        for place in self._scopes:
            if isinstance(place, _native.Sharded):
                for name, key, token in committed.shard_changes():
                    if name == place.place_of(key)[0]:
                        place.note_change(key, token, True)

    @contextlib.contextmanager
    def nested(self, *, read_only: bool = False) -> Iterator[Callable[[object], object]]:
        """Yields `checked` for its result. A part cannot be undone alone. So if it fails after a change, the whole fails."""
        self.open_call()
        before, kept_before = self.count_changes(), self.kept_changes
        self.open_parts += 1
        try:
            yield functools.partial(self.checked, since=before)
            if read_only and self.count_changes() != before:
                raise error("bad_call", "this part of a transaction is read-only, but has changed an object")
        except BaseException as failure:
            if self.count_changes() != before:
                self.refusal = error(
                    "bad_call",
                    f"the transaction was undone, because a method inside of it has raised {type(failure).__name__} after a change; "
                    "let that method check before it changes, or catch the exception outside",
                )
                self.refusal.__cause__ = failure
            raise
        finally:
            self.open_parts -= 1
            if kept_before != before:  # a part can vouch only for its own changes
                self.kept_changes = kept_before

    def checked(self, result: object, since: int = 0) -> object:
        """False may mean that the function has given up halfway, or may be a value that it has stored."""
        if result is False and self.count_changes() not in (since, self.kept_changes):
            raise error(
                "bad_call",
                "the function of a transaction has returned False after changes, so nothing is committed; "
                "raise an exception to undo them, or return dunlin.keep_changes(False) to keep them",
            )
        return result

    @contextlib.contextmanager
    def giving_way(self, prepare: Callable[[], object]) -> Iterator[None]:
        """Ends the run if a call blocks the event loop. `prepare` sees to it that the next run does not."""

        def give_way() -> NoReturn:
            prepare()
            self.open_call().give_way()
            raise error("conflict", "this run of the transaction has ended, and another follows; let this exception pass")

        before = impatience.set(give_way)
        try:
            yield
        finally:
            impatience.reset(before)

    def count_changes(self) -> int:
        if any(self):
            self[0] = 0
            self._changes += 1
        return self._changes


current: ContextVar[Attempt | None] = not_inherited(ContextVar("dunlin.attempt", default=None), None)
running = current.get


def keep_changes(result: R) -> R:
    """Returns `result`. A transaction that returns False after changes fails, unless it returns `keep_changes(False)`."""
    if attempt := running():
        attempt.kept_changes = attempt.count_changes()
    return result


def include_pools() -> None:
    """A pool does not pass the context on, so the work that a transaction gives to it would commit on its own."""
    submit: Callable[..., Any] = ThreadPoolExecutor.submit

    @functools.wraps(submit)
    def submit_as_part(pool: ThreadPoolExecutor, function: Callable[..., Any], /, *arguments: object, **named: object) -> Any:
        if attempt := running():
            function = functools.partial(_run_as_part, attempt, function)
        return submit(pool, function, *arguments, **named)

    ThreadPoolExecutor.submit = submit_as_part  # type: ignore[method-assign, assignment]


def _run_as_part(attempt: Attempt, function: Callable[..., Any], /, *arguments: object, **named: object) -> Any:
    before = current.set(attempt)
    try:
        return function(*arguments, **named)
    finally:
        current.reset(before)


def read_once(value: R) -> R:
    """Returns a value that a call is about to read. Refuses an iterator that an earlier run of the transaction has had."""
    if (attempt := running()) and isinstance(value, Iterator):
        if id(value) in attempt.used_up:
            attempt.refusal = error(
                "bad_call",
                f"this transaction runs again, but an earlier run has used up its {type(value).__name__}; "
                "pass a list, or make the iterator inside the function. It has changed nothing",
            )
            raise attempt.refusal
        attempt.iterators[id(value)] = value
    return value


def note_write(*, is_made: bool) -> None:
    """A call that fails has changed nothing, so it counts only afterwards."""
    if is_made and (attempt := running()):
        attempt[0] = 1


def in_transaction(scope: Scope) -> Scope:
    """For the calls on an ordinary class that can be part of one: a query with joins, a create() without a key, and calls on that object."""
    return attempt.scope(scope) if (attempt := running()) and not isinstance(scope, _native.Scope) else scope


def origin_in(scope: Scope) -> _native.Space | None:
    """What its objects have as their parent (_origins.py)."""
    return scope if isinstance(scope, _native.Space) else getattr(scope, "origin", None)


def refuse_in_transaction(call: str, advice: str = "call it afterwards, or from a job") -> None:
    if running():
        raise error("bad_call", f"{call} is not possible in a transaction; {advice}")
