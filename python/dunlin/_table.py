"""Tables: the values of a class pass through its table, into rows and out into plain copies.

python/native/table.cpp converts each field that has a codec, and calls this class for the others.
"""

import functools
from collections.abc import Iterable
from typing import Any, NoReturn, TypeAlias

from . import _native
from ._arguments import SECRET, shown
from ._declarations import NO_DEFAULT
from ._errors import Error, UnfitValue, error
from ._forms import CounterForm, Form, ListForm, SetForm, TextForm, ValueForm
from ._located import checked, located
from ._origins import home_of
from ._plain import Secrets, plain, secrets_wanted
from ._secrets import MARKER, refuse_marker
from ._values import (
    Codec,
    Reference,
    Watched,
    codec_of,
    inside_optional,
    is_strict,
)

Stored: TypeAlias = Any  # an Object, whose module needs this one


def unreadable(of: Stored, name: str, problem: Exception) -> Exception:
    """For a stored value that a validator or a `convert` of the program refuses. The error keeps its class."""
    if isinstance(problem, Error) or is_strict():
        return problem
    where = f"{type(of).__name__}.{name} of the key {of._dunlin_own_field.key()!r} has a stored value that the program refuses"
    if of._forms[name].has_secret:
        return error("invalid_value", where)
    if type(problem) in (ValueError, TypeError, AssertionError):
        problem.args = (f"{where}: {problem}",)
    else:
        problem.add_note(where)
    return problem


def _codec_for(form: Form) -> Codec | None:
    """Of its value, or of its elements. Other types of elements may have aliases in a set (_keys.py)."""
    if isinstance(form, ListForm):
        return form._element.codec if isinstance(form._element, Watched) else None
    if isinstance(form, SetForm):
        return form.codec if type(form.codec) in (Codec, Reference) else None
    return codec_of(str) if isinstance(form, TextForm) else form.codec if isinstance(form, ValueForm | CounterForm) else None


class Table(_native.Table):
    def __init__(self, cls: type[Stored]) -> None:
        self._class, self._forms, self._declared = cls, cls._forms, cls._dunlin_declared
        self._columns = tuple(map(self._column, self._forms))
        self._positions = {name: at for at, name in enumerate(self._forms)}
        super().__init__(cls._type, self._columns, self._positions, MARKER)
        self._required = self.required()
        self._factories = {name: one.default_factory for name, one in self._declared.items() if one.default_factory}
        self._defaults = {name: one.default for name, one in self._declared.items() if one.default is not NO_DEFAULT}

    def _column(self, name: str) -> tuple[str, Codec | None, object, bool]:
        form, declared, is_referring = self._forms[name], self._declared[name], name in self._class._dunlin_referring
        codec = None if form.has_secret or declared.convert else _codec_for(form)
        if codec and is_referring and not isinstance(inside_optional(codec) or codec, Reference):  # its copy keeps them
            codec = None
        if isinstance(form, ValueForm):
            return name, codec, form.watched.default, is_referring or form.has_other_blank
        return name, codec, None, is_referring

    def new_row(self, values: dict[str, object], space: str) -> _native.Values:
        """With the defaults, and the results of the factories."""
        return self.row(self._defaults | values | self._made_without(values), space)

    def first_values_of_element(self, given: Iterable[str]) -> dict[str, object]:
        """The node checks the required fields only of an object."""
        for name in self._required:
            if name not in given and name not in self._factories:
                raise error("invalid_value", f"{self._class.__name__}.{name}: a new element needs a value for it")
        return self._made_without(given)

    def _made_without(self, given: Iterable[str]) -> dict[str, object]:
        return {name: make() for name, make in self._factories.items() if name not in given} if self._factories else {}

    def refuse_name(self, name: object) -> NoReturn:
        cls = self._class
        if name == cls._dunlin_key:
            raise TypeError(f"'{cls.__name__}.{name}' is the key of the object, which is given once, and cannot change")
        raise TypeError(f"'{cls.__name__}' has no field {shown(name)}; it has {', '.join(self._forms)}")

    def refusal(self, name: str, value: object, problem: Exception) -> Exception:
        """The error for a value that a field does not take, with the name of that field."""
        if isinstance(problem, Error) and not isinstance(problem, UnfitValue):
            return problem
        is_secret = self._forms[name].has_secret
        why = f"this {type(value).__name__} does not fit the field" if is_secret else problem
        text = f"{self._class.__name__}.{name} = {SECRET if is_secret else shown(value)}: {why}"
        if isinstance(problem, UnfitValue):
            return error(problem.code, text, type(problem))
        return TypeError(text) if isinstance(problem, TypeError) else error("invalid_value", text)

    def state_of(self, name: str, value: object, space: str) -> Any:
        form = self._forms[name]
        refuse_marker(self._class.__name__, name, value, is_secret=form.has_secret)
        try:
            return form.state_of(checked(value, space) if name in self._class._dunlin_referring else value)
        except (TypeError, OverflowError, ValueError) as problem:
            raise self.refusal(name, value, problem) from None

    @staticmethod
    def hides_secrets() -> bool:
        return secrets_wanted.get() is not Secrets.INCLUDED

    def copy_of(self, of: Stored, name: str, state: object) -> Any:
        declared = self._declared[name]
        if declared.secret and self.hides_secrets():
            return MARKER
        if declared.convert:
            return plain(getattr(of, name))
        try:
            copy = plain(self._forms[name].read_state(functools.partial(of._field.member, name), state))
        except Exception as problem:  # noqa: BLE001
            raise unreadable(of, name, problem) from None
        return located(copy, home_of(of)) if name in self._class._dunlin_referring else copy
