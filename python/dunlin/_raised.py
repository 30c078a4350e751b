"""Carries an exception of a method from the holder of its shard to the caller.

It arrives as an instance of its own class and of CallFailed. The caller imports nothing for that, and calls no
constructor of the program.
"""

import contextlib
import datetime
import decimal
import enum
import functools
import io
import pickle
import uuid
from collections.abc import Iterator
from typing import Any

from ._errors import CallFailed, Error, NotFound, Protected, Taken, error
from ._plain import without_secrets

_VALUE_MAX = 10_000  # bytes
_VALUES_MAX = 32
_VALUE_CLASSES = (datetime.datetime, datetime.date, datetime.timedelta, datetime.timezone, decimal.Decimal, uuid.UUID)
_ABOUT_OBJECTS = {one.__name__: one for one in (NotFound, Taken, Protected)}
_ENDS_GENERATORS = (StopIteration, StopAsyncIteration)


def _name(cls: type) -> tuple[str, str]:
    return cls.__module__, cls.__qualname__


def _subclass_named(base: type, name: tuple[str, str]) -> type | None:
    """The latest, if a class was defined twice."""
    todo = [base]
    while todo:
        if _name(one := todo.pop()) == name:
            return one
        todo += type.__subclasses__(one)
    return None


class _ValueReader(pickle.Unpickler):
    def find_class(self, module: str, name: str, /) -> type:
        usual = next((one for one in _VALUE_CLASSES if _name(one) == (module, name)), None)
        if found := usual or _subclass_named(enum.Enum, (module, name)):
            return found
        raise pickle.UnpicklingError(f"{module}.{name} is no class of values")


def _read(data: bytes) -> Any:
    return _ValueReader(io.BytesIO(data)).load()


def _portable(value: object) -> object:
    with contextlib.suppress(Exception):
        if len(data := pickle.dumps(without_secrets(value))) <= _VALUE_MAX:
            return _read(data)
    return (value if isinstance(value, str) else repr(value))[: _VALUE_MAX // 4]


def describe(raised: Exception) -> bytes:
    """Empty if that fails."""
    names = [_name(one) for one in type(raised).__mro__ if one.__module__ not in (__name__, Error.__module__)]
    with contextlib.suppress(Exception):
        members = {name: _portable(value) for name, value in list(vars(raised).items())[:_VALUES_MAX]}
        return pickle.dumps((names, tuple(map(_portable, raised.args[:_VALUES_MAX])), members), 5)
    return b""


@functools.lru_cache(maxsize=256)
def _with_call_failed(cls: type) -> Any:
    return type(cls.__name__, (cls, CallFailed), {"__module__": __name__, "__str__": lambda self: self._dunlin_text})


@contextlib.contextmanager
def with_own_class() -> Iterator[None]:
    """A shard function sends only the text of its exception. That is enough for those about an object."""
    try:
        yield
    except CallFailed as failed:
        name, _, text = str(failed).partition(": ")
        if name not in _ABOUT_OBJECTS:
            raise
        made = error("call_failed", text, _with_call_failed(_ABOUT_OBJECTS[name]))
        vars(made)["_dunlin_text"] = str(failed)
        raise made from None


def rebuild(described: bytes, failed: Error) -> Error:
    """It keeps the text of `failed`, which names the class. A class that this program lacks gives way to its base."""
    try:
        names, arguments, members = _read(described)
    except (pickle.UnpicklingError, EOFError, ValueError):
        return failed
    for name in names:
        cls: Any = _subclass_named(Exception, name)
        if not cls or issubclass(cls, _ENDS_GENERATORS):
            continue
        built_in: Any = next(one for one in cls.__mro__ if one.__module__ == "builtins")
        with contextlib.suppress(TypeError):  # the class allows no subclass
            made: Error = built_in.__new__(_with_call_failed(cls), *arguments)
            built_in.__init__(made, *arguments)
            vars(made).update({} if getattr(cls, "code", "") else {"code": failed.code})
            vars(made).update(members, _dunlin_text=str(failed))
            return made
    return failed
