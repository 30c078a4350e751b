"""Plain copies of fields, and what pydantic and PyYAML need to make them."""

import enum
import functools
import importlib
from contextvars import ContextVar
from datetime import datetime, time, timedelta
from typing import Any

from . import _native


class Secrets(enum.Enum):
    """What a plain copy does with secret fields (_secrets.py)."""

    INCLUDED = enum.auto()
    MARKED = enum.auto()  # it has "(secret)" in their place
    LEFT_OUT = enum.auto()


secrets_wanted: ContextVar[Secrets] = ContextVar("dunlin.secrets", default=Secrets.INCLUDED)
_OWN_TYPES = frozenset((str, int, float, bool, type(None)))


def plain_with(wanted: Secrets, value: Any) -> Any:
    before = secrets_wanted.set(wanted)
    try:
        return plain(value)
    finally:
        secrets_wanted.reset(before)


def without_secrets(value: Any) -> Any:
    """The copy for a program or a library that has not asked for secrets."""
    return plain_with(Secrets.MARKED, value)


def plain(value: Any) -> Any:
    """The copy for this package itself. It has the secret fields, unless it is a part of a copy without them."""
    kind = type(value)
    if kind in _OWN_TYPES:
        return value
    if issubclass(kind, View):
        return value._dunlin_plain_copy()
    if kind is dict or (issubclass(kind, Marked) and issubclass(kind, dict)):
        return {key: plain(element) for key, element in value.items()}
    if kind is list or (issubclass(kind, Marked) and issubclass(kind, list)):
        return [plain(element) for element in value]
    if issubclass(kind, ExactTime):
        return value._dunlin_rounded()
    if issubclass(kind, set):
        return {plain(element) if isinstance(element, Marked | ExactTime) else element for element in value}
    if issubclass(kind, enum.Enum):
        return value
    if issubclass(kind, Marked) and hasattr(kind, "_dunlin_key"):  # a Ref
        return value._dunlin_key()
    return next((base(value) for base in (int, float, str) if issubclass(kind, base)), value)


@functools.cache
def _pydantic_serializer() -> object:
    core = importlib.import_module("pydantic_core")
    as_plain = core.core_schema.wrap_serializer_function_ser_schema(lambda value, dump: dump(without_secrets(value)))
    return core.SchemaSerializer(core.core_schema.any_schema(serialization=as_plain))


class View:
    """Something that follows its field: an object, a collection or an expiry."""

    __slots__ = ("_dunlin_read_from",)  # see _origins.py

    def _dunlin_plain_copy(self) -> Any:
        raise NotImplementedError

    @property
    def __pydantic_serializer__(self) -> object:
        """pydantic asks for this where the declared type is Any."""
        try:
            return _pydantic_serializer()
        except ImportError:
            raise AttributeError("pydantic is not installed") from None


class Marked:
    """A subclass of one of Python's types that remembers where its value comes from. Its copies do not."""

    __slots__ = ()

    def __reduce_ex__(self, _: object) -> tuple[type, tuple[object]]:
        value = plain(self)
        return type(value), (value,)


class Popped(Marked):
    """The plain copy of an element that pop() has removed. A map takes it back, under any key."""

    origin: tuple[object, _native.Field]  # its form, and a snapshot


class _PoppedDict(Popped, dict[Any, Any]):
    pass


class _PoppedList(Popped, list[Any]):
    pass


class _PoppedSet(Popped, set[Any]):
    def __repr__(self) -> str:
        return repr(set(self))


class _PoppedInt(Popped, int):
    pass


_POPPED: dict[type, type] = {dict: _PoppedDict, list: _PoppedList, set: _PoppedSet, int: _PoppedInt}


def popped(value: object, form: object, field: _native.Field) -> Any:
    if type(value) not in _POPPED:
        return value
    marked = _POPPED[type(value)](value)
    marked.origin = form, field
    return marked


class ExactTime:
    """A time that was stored with nanoseconds. It gives them back to dunlin, but its copies and its sums lack them."""

    _dunlin_exact: object = None  # for python/native/codec.cpp

    def _dunlin_rounded(self) -> Any:
        base: Any = type(self).__bases__[1]
        return base(*base.__reduce__(self)[1])

    def __reduce_ex__(self, how: Any) -> Any:
        return self._dunlin_rounded().__reduce_ex__(how)

    def __repr__(self) -> str:
        return repr(self._dunlin_rounded())


_EXACT = {base: type(base.__name__, (ExactTime, base), {}) for base in (datetime, time, timedelta)}


def exact_time(value: Any, exact: object) -> object:
    made = _EXACT[type(value)](*value.__reduce__()[1])
    made._dunlin_exact = exact
    return made


def _teach_yaml(representer: Any) -> None:
    """PyYAML knows only the classes that are registered. Its subclasses may have tables of their own."""
    if "yaml_multi_representers" in vars(representer):
        for kind in (View, Marked, ExactTime, _native.Counter):
            representer.add_multi_representer(kind, lambda dumper, value: dumper.represent_data(without_secrets(value)))
    for subclass in representer.__subclasses__():
        _teach_yaml(subclass)


try:
    _yaml = importlib.import_module("yaml.representer")
except ImportError:
    pass
else:
    _teach_yaml(_yaml.BaseRepresenter)
