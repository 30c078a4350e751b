"""Many: runs the writes of many objects at a time, so that they share decisions and syncs."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any, TypeVar

from . import _native, _rules
from ._attempt import Scope, running
from ._errors import NotFound, Overloaded
from ._object import Object, key
from ._waiting import Lasting, Pause, Step, Steps

R = TypeVar("R")
E = TypeVar("E")
_AT_ONCE = 128
_PAUSES_MAX = 1000


def catchable(steps: Steps[R]) -> Steps[R]:
    """Raises the errors of its operations in the calling generator. `wait` would only close that."""
    result = None
    try:
        while True:
            step = steps.send(result)
            yield Lasting(step, None) if isinstance(step, _native.Operation) else step
            result = step.result() if isinstance(step, _native.Operation) else None
    except StopIteration as end:
        return end.value  # type: ignore[no-any-return]


def _patiently(write: Callable[[E], Steps[object]], element: E) -> Steps[object]:
    for _ in range(0 if _native.is_in_atomic() else _PAUSES_MAX):
        try:
            return (yield from catchable(write(element)))
        except Overloaded:
            yield Pause(0.01)
    return (yield from catchable(write(element)))


def _together(calls: list[Steps[object]]) -> Steps[int]:
    """After an error it begins no further call, but those that have begun end first."""
    count, failures, is_first = 0, [], True
    while calls:
        waiting: dict[Steps[object], Step] = {}
        for call in calls:
            try:
                waiting[call] = next(call)
            except StopIteration as end:
                count += end.value is not False
            except Exception as failure:  # noqa: BLE001
                failures.append(failure)
                if is_first:
                    break
        yield from dict.fromkeys(waiting.values())  # equal pauses pass together
        calls, is_first = list(waiting), False
    if failures:
        raise failures[0]
    return count


def _batches(elements: Iterable[E], name_of: Callable[[E], object]) -> Iterator[list[E]]:
    """Two writes of one object must not overtake each other."""
    some: dict[object, E] = {}
    for one in elements:
        if (name := name_of(one)) in some:
            yield [some.pop(each) for each in list(some)]
        some[name] = one
        if len(some) == _AT_ONCE or running():
            yield [some.pop(each) for each in list(some)]
    yield list(some.values())


def write_each(elements: Iterable[E], write: Callable[[E], Steps[object]], name_of: Callable[[E], object] = id) -> Steps[int]:
    """Returns how many of the writes have not returned False."""
    count = 0
    for some in _batches(elements, name_of):
        count += yield from _together([_patiently(write, one) for one in some])
        if len(some) == _AT_ONCE and not _native.is_in_atomic():
            yield Pause(0)  # other tasks must run, also if no write has waited
    return count


def update_unless_gone(of: Object, scope: Scope, values: dict[str, Any]) -> Steps[bool]:
    """NotFound may also be about the target of a reference."""
    try:
        yield from catchable(_rules.update(of, scope, values))
    except NotFound:
        if _native.is_in_atomic():
            return False
        now = (yield from _rules.load(type(of), scope, [key(of)])).values()
        if any(_rules.life_of(of) in (None, _rules.life_of(one)) for one in now):
            raise
        return False
    return True
