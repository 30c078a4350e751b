"""Arguments: checks them before the C++ half gets them, which would name neither the argument nor the mistake."""

import functools
import inspect
import math
import operator
import reprlib
import sys
import types
from collections.abc import Callable
from datetime import timedelta
from typing import Any, ParamSpec, SupportsIndex, TypeAlias, TypeVar

from ._errors import BadValue

P = ParamSpec("P")
R = TypeVar("R")
SECRET = "(secret)"

Duration: TypeAlias = float | timedelta
"""Seconds, or a timedelta."""


class BadArgument(BadValue):
    """It has the right type, but no valid value."""

    code = "bad_option"


class _Short(reprlib.Repr):
    def repr_int(self, x: int, level: int) -> str:
        """repr() refuses very large numbers."""
        return super().repr_int(x, level) if x.bit_length() < 1000 else f"<an int of {x.bit_length()} bits>"


_short = _Short()
_short.maxstring = _short.maxother = 80


def shown(value: object) -> str:
    """A repr that fits into a message."""
    return _short.repr(value)


def require_argument(name: str, value: object, kind: type | types.UnionType, advice: str) -> None:
    if not isinstance(value, kind):
        raise TypeError(f"{name}={shown(value)}: pass {advice}")


def require_function(function: object) -> None:
    if not callable(function):
        raise TypeError(f"this decorator takes a function, and got {shown(function)}")


def text(value: Any, name: str) -> str:
    require_argument(name, value, str, "a string")
    checked: str = value
    if not checked.isascii():
        try:
            checked.encode()
        except UnicodeEncodeError:
            raise BadArgument(f"{name}={shown(value)} has a lone surrogate; pass valid Unicode") from None
    return checked


def whole(value: Any, name: str, least: float = -math.inf, most: float = math.inf) -> int:
    try:
        number = operator.index(value)
    except TypeError:
        raise TypeError(f"{name}={shown(value)}: pass a whole number") from None
    if number < least:
        raise BadArgument(f"{name} is {shown(number)}, and must be {least} or more")
    if number > most:
        raise BadArgument(f"{name} is {shown(number)}, and must be {most} or less")
    return number


def count_of(value: SupportsIndex, name: str) -> int:
    """For a limit, where all very large numbers mean the same."""
    return min(whole(value, name, 0), 1 << 60)


def amount_of(value: SupportsIndex) -> int:
    """It checks only for 64 bits. The C++ half knows which amounts a call takes."""
    number = value if type(value) is int else whole(value, "amount")
    if not -(2**63) <= number < 2**63:
        raise BadArgument(f"amount={shown(number)} has more than 64 bits; pass a smaller one")
    return number


def seconds(duration: Duration, name: str = "timeout") -> float:
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, int | float):
        raise TypeError(f"{name}={shown(duration)} is not a duration; pass seconds or a timedelta")
    if abs(duration) > 1e300:  # an int may be too large for a float
        return math.inf if duration > 0 else -math.inf
    if math.isnan(duration):
        raise BadArgument(f"{name}=nan is not a duration; pass seconds or a timedelta")
    return duration


_CHECKS: dict[object, Callable[[Any, str], object]] = {
    str: text,
    str | None: lambda value, name: value is None or text(value, name),
    bytes: lambda value, name: require_argument(name, value, bytes, "bytes"),
    bool: lambda value, name: require_argument(name, value, bool, "True or False"),
}


def typed(call: Callable[P, R]) -> Callable[P, R]:
    """Checks each argument that is annotated as str, bytes or bool. Numbers need a range: see the functions above."""
    checks = [
        (at if one.kind is not one.KEYWORD_ONLY else sys.maxsize, one.name, _CHECKS[one.annotation])
        for at, one in enumerate(inspect.signature(call).parameters.values())
        if one.annotation in _CHECKS
    ]

    @functools.wraps(call)
    def checking(*arguments: P.args, **named: P.kwargs) -> R:
        for at, name, check in checks:
            if at < len(arguments):
                check(arguments[at], name)
            elif name in named:
                check(named[name], name)
        return call(*arguments, **named)

    return checking if checks else call
