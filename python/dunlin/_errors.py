"""Errors: the exceptions of dunlin. Those that programs often handle have a class of their own."""

import re
from collections.abc import Mapping
from types import MappingProxyType
from typing import NoReturn

from ._wording import in_python

FIELD_NAMES: dict[tuple[str, str], str] = {}
"""The names that fields have in their classes, by the stored names of their types and of themselves."""


class Error(Exception):
    """Any error of dunlin."""

    code: str = ""
    """Its name in the manual, such as "timed_out". Empty for an error of the operating system."""


class BadCall(Error, RuntimeError):
    """The call is not allowed here, and has changed nothing."""


class BadType(Error, TypeError):
    """A class cannot be used as it is declared, or a field does not offer this change."""

    objects: Mapping[str, list[str]] = MappingProxyType({})
    """From `check_classes` for a folder or a backup: for each "Class.field", the keys of all objects that do not fit."""


class BadValue(Error, ValueError):
    """A key, an option, an amount or another value is not valid."""


class UnfitValue(BadValue):
    """A type of values does not take this one. Its text does not name the field yet."""


class WrongType(UnfitValue, TypeError):
    pass


class TooLarge(UnfitValue, OverflowError):
    pass


class TimedOut(Error, TimeoutError):
    """A timeout has passed. Changes are not undone."""


class Stopped(Error):
    """The node has stopped, or the space was closed."""


class Overloaded(Error):
    """The node has too much to do. Try again later."""


class TooFewRights(Error):
    """A bounded counter is too low, or this node cannot spend so much of it now."""


class NoMajority(Error):
    """Too few voters answer. The call may still take effect, and is safe to repeat."""


class NotOwner(Error):
    """The ownership has ended."""


class NoHolder(Error):
    """No holder of the shard has taken the call, so it has not run."""


class UnknownOutcome(Error):
    """A transaction or a call to a shard may have run, or may still run."""


class Conflict(Error):
    """Other transactions have changed the same objects until the timeout. This one has changed nothing."""


class CallFailed(Error):
    """The function of a sharded space has raised an exception."""


class _AboutObject(Error):
    type: str = ""
    """The stored name of the class."""
    field: str | None = None
    """The unique field. None if this is about the key."""


class NotFound(_AboutObject, LookupError):
    """The object does not exist, as far as this node knows."""


class Taken(_AboutObject):
    """Another object has this key, or this value of a unique field."""


class Protected(_AboutObject):
    """A reference with `protect=True` names this object, so it was not erased."""


_CODES: dict[type[Error], tuple[str, ...]] = {
    BadCall: ("bad_call", "forked", "read_only", "not_indexed"),
    BadType: ("bad_struct", "bad_operation"),
    BadValue: (
        "bad_name", "bad_option", "bad_token", "bad_amount", "bad_address", "out_of_bound", "not_utf8", "invalid_value",
    ),
    TimedOut: ("timed_out",),
    Stopped: ("stopped", "closed"),
    Overloaded: ("overloaded", "memory_full", "shard_busy"),
    TooFewRights: ("too_few_rights",),
    NoMajority: ("no_majority",),
    NotOwner: ("not_owner",),
    NoHolder: ("no_holder",),
    UnknownOutcome: ("unknown_outcome",),
    Conflict: ("conflict",),
    CallFailed: ("call_failed",),
    NotFound: ("not_found",),
    Taken: ("taken",),
    Protected: ("is_protected",),
}
_CLASSES = {code: kind for kind, codes in _CODES.items() for code in codes}


def error(code: str, text: str, kind: type[Error] | None = None) -> Error:
    made = (kind or _CLASSES.get(code, Error))(text)
    made.code = code
    if isinstance(made, _AboutObject) and (named := re.match(r"([^ .]+)(?:\.(\S+))? ", text)):
        made.type = named[1]
        made.field = FIELD_NAMES.get((named[1], named[2]), named[2])
    return made


def as_bad_value(problem: BaseException) -> BaseException:
    """For an exception from the conversion of a value. The C++ half calls it too."""
    kinds = {TypeError: WrongType, OverflowError: TooLarge, ValueError: UnfitValue, ArithmeticError: UnfitValue, RecursionError: UnfitValue}
    kind = next((ours for usual, ours in kinds.items() if isinstance(problem, usual)), None)
    return error("invalid_value", str(problem), kind) if kind and not isinstance(problem, Error) else problem


def refuse_overflow(text: str) -> NoReturn:
    raise as_bad_value(OverflowError(text))


def error_for(message: bytes, subject: bytes) -> Error:
    """The C++ half calls this. A message looks like "dunlin.node.stopped: the node was stopped"."""
    text = message.decode(errors="replace")
    name, _, rest = text.partition(": ")
    code, text = (name.rpartition(".")[2], rest) if name.startswith("dunlin.") else ("", text)
    kind = Error if name == "dunlin.net.not_found" else None  # of a host, not of an object
    return error(code, in_python(f"{subject.decode(errors='replace')}: {text}" if subject else text), kind)
