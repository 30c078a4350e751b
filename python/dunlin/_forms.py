"""Forms: for each type of field, its name in C++, and what reading and assigning do."""

import sys
from collections.abc import Callable
from typing import Any

from . import _native
from ._fields import BoundedCounter, Text
from ._values import Codec, Watched, require


class Form:
    """A field that is changed through the object that `read` gives. += and |= assign that object back."""

    is_value = False
    codec: Codec | None = None  # of the value that an index orders by

    def __init__(self, name: str, read: Callable[[_native.Field], Any], advice: str = "") -> None:
        self.name = name
        self.read = read
        self.advice = advice

    def assign(self, field: _native.Field, value: Any) -> None:
        if not _is_of(field, value):
            raise TypeError(f"assigning to a {self.name} would lose the changes of others; {self.advice}")


def _is_of(field: _native.Field, value: object) -> bool:
    own = getattr(value, "_field", None)
    return isinstance(own, _native.Field) and own.identity() == field.identity()


class CounterForm(Form):
    codec = Codec("int", "i")

    def __init__(self) -> None:
        super().__init__("counter", _native.Field.count)

    def assign(self, field: _native.Field, value: Any) -> None:
        field.store_count(value)


class BoundedCounterForm(Form):
    codec = CounterForm.codec

    def __init__(self) -> None:
        super().__init__("bounded_counter", BoundedCounter._of, "use deposit() and spend()")


class TextForm(Form):
    def __init__(self) -> None:
        super().__init__("text", lambda field: Text._of(field, field.text()))

    def assign(self, field: _native.Field, value: Any) -> None:
        require(value, str)
        value.encode()  # names a lone surrogate
        if isinstance(value, Text) and value._appended is not None and _is_of(field, value):
            more, value._appended = value._appended, ""
            field.edit_text(sys.maxsize, 0, more)
        else:
            field.set_text(value)


class ValueForm(Form):
    """A field with one value: the latest, the greatest or the least one, or a flag."""

    is_value = True

    def __init__(self, name: str, codec: Codec) -> None:
        self.codec = codec
        self.watched = watched = Watched(codec)
        super().__init__(name, lambda field: watched.from_native(field.get()))

    def assign(self, field: _native.Field, value: Any) -> None:
        field.set(self.watched.assigned(value))
