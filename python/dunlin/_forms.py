"""Forms: for each type of field, its name in C++, and what reading and assigning do."""

import contextlib
import functools
import operator
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from typing import Any

from . import _native
from ._attempt import read_once, running
from ._collections import List, Map, Presence, SecretList, SecretMap, SecretSet, Set
from ._errors import as_bad_value
from ._fields import BoundedCounter, Expiry, Text
from ._keys import keys_of
from ._origins import note_removal, origin, read_from, was_removed
from ._plain import ExactTime, Popped, plain
from ._references import Ref
from ._secrets import is_copy_of, refuse_marker
from ._snapshot import is_of, snapshot
from ._values import Codec, JsonCodec, Watched, codec_of, require

_PARSED_MAX = 32  # Json fields whose last value is kept


def _as_given(value: Any) -> Any:
    """Like plain(), but objects, references and exact times stay, because their codec needs more than their value."""
    if isinstance(value, Set | List):
        return list(value)
    return value if hasattr(type(value), "_forms") or isinstance(value, Ref | ExactTime | list | set) else plain(value)


def _several(value: Any, kind: str) -> Any:
    if isinstance(value, str | bytes) or not isinstance(value, Iterable):
        raise as_bad_value(TypeError(f"a {kind} takes several values; put this one in a list"))
    return read_once(value)


class Form:
    """A field that is changed through the object that `read` gives. += and |= assign that object back."""

    is_value = False
    is_view = True  # what `read` gives follows the field
    has_origin = True  # it knows where it was read from; see _origins.py
    codec: Codec | None = None  # of the values that an index has
    has_secret = False  # in itself, or in its elements
    rules = ""  # the words behind its type
    _child: "Form | None" = None  # of its elements

    def __init__(self, name: str, read: Callable[[_native.Field], Any], advice: str = "") -> None:
        self.name = name
        self.read = read
        self.advice = advice

    def declaration(self) -> str:
        """As in docs/guides/dynamic.md."""
        return self.name + self.rules

    def make_secret(self) -> None:
        self.has_secret = True
        if self._child:
            self._child.make_secret()

    def read_state(self, field: Callable[[], _native.Field], state: Any) -> Any:
        """Reads the field as it was when it had this state."""
        return self.read(snapshot(field(), state))

    def assign(self, field: _native.Field, value: Any) -> None:
        attempt = running()
        if attempt and was_removed(value) and (field.identity() in attempt.replaced or not is_of(field, value)):
            raise TypeError(f"this {self.name} is a live view of a field that has been replaced since; keep a copy with dunlin.plain()")
        if attempt and not is_of(field, value):  # a transaction has no concurrent changes
            _native.replace(field, self.state_of(value))
            note_removal(field)
            attempt.replaced.add(field.identity())
        elif not is_of(field, value):
            raise TypeError(
                f"assigning to a {self.name} would lose the concurrent changes of other nodes; {self.advice}"
            )
        elif was_removed(value) and not field.exists():
            raise TypeError(
                f"this {self.name} is a live view of a field that was removed, so it is empty; "
                "remove only what you do not keep, or take an element out with pop() and assign that"
            )

    def replaces(self, value: Any) -> bool:
        """True if this value may take the place of an element of a map."""
        return isinstance(value, Popped)

    def state_of(self, value: Any) -> Any:
        """The state (python/native/states.hpp) of a field that reads as this value."""
        if isinstance(value, Popped):
            form, was = value.origin
            if form is self and is_copy_of(self.read(was), value):
                return was.state()  # it also tells which values were never written
        return self._state_of(self.plain_of(value))

    def first_state(self) -> Any:
        """That of an element that is made without a value. None if it begins empty."""
        return None

    def plain_of(self, value: Any) -> Any:
        """A copy without live views."""
        return _as_given(value) if self.codec and not isinstance(self.codec, JsonCodec) else plain(value)

    def _state_of(self, value: Any) -> Any:
        return value


class SetForm(Form):
    def __init__(self, codec: Codec) -> None:
        self.codec = codec
        self._keys = keys = keys_of(codec)
        super().__init__(f"set<{codec.name}>", lambda field: (SecretSet if self.has_secret else Set)(field, keys), "use add(), discard() or clear()")

    def _state_of(self, value: Any) -> Any:
        return dict.fromkeys(map(self._keys.codec.to_native, _several(value, "Set")))


class MapForm(Form):
    _child: Form

    def __init__(self, key: Codec, child: Form) -> None:
        self._keys = keys = keys_of(key, is_map=True)
        self._child = child
        self.has_secret = child.has_secret
        name = f"map<{key.name}, {child.name}>"
        super().__init__(name, lambda field: (SecretMap if self.has_secret else Map)(field, keys, child), "use update() or clear()")

    def plain_of(self, value: Any) -> Any:
        return {key: self._child.plain_of(part) for key, part in value.items()} if issubclass(type(value), dict) else plain(value)

    def _state_of(self, value: Any) -> Any:
        require(value, Mapping)
        return {self._keys.codec.to_native(key): self._child.state_of(part) for key, part in value.items()}


class ListForm(Form):
    _child: Form

    def __init__(self, child: Form) -> None:
        element = child.watched if isinstance(child, ValueForm) and child.name == child.watched.name else child
        self._element = element
        self._child = child
        self.has_secret = child.has_secret
        super().__init__(f"list<{child.name}>", lambda field: (SecretList if self.has_secret else List)(field, element), "use extend() or clear()")

    def plain_of(self, value: Any) -> Any:
        is_of_values = isinstance(value, List) and isinstance(self._element, Watched)
        return list(map(self._child.plain_of, value)) if is_of_values or issubclass(type(value), list) else plain(value)

    def _state_of(self, value: Any) -> Any:
        value = _several(value, "List")
        if isinstance(self._element, Watched):
            return list(map(self._element.to_native, value))
        return [(None, self._element.state_of(part)) for part in value]


class ObjectForm(Form):
    def __init__(self, name: str, read: Callable[[_native.Field], Any], members: dict[str, Form], complete: Callable[[Iterable[str]], dict[str, object]] = lambda _: {}) -> None:
        """`complete` takes the names of the given fields, and returns values for some others."""
        super().__init__(name, read, "assign to its fields")
        self._members, self._complete = members, complete
        self.has_secret = any(one.has_secret for one in members.values())

    def plain_of(self, value: Any) -> Any:
        if not issubclass(type(value), dict):
            return plain(value)
        return {name: self._members[name].plain_of(part) if name in self._members else part for name, part in value.items()}

    def state_of(self, value: Any) -> Any:
        form, was = value.origin if isinstance(value, Popped) else (None, None)
        unchanged = {}
        if was and isinstance(form, ObjectForm) and form._members is self._members:
            for name, member in self._members.items():
                if name in value and is_copy_of(member.read(was.member(name)), value[name]):
                    unchanged[name] = was.member(name).state()
            value = {name: part for name, part in value.items() if name not in unchanged}
        value = self.plain_of(value)
        require(value, Mapping)
        for name in value.keys() - self._members.keys():
            raise as_bad_value(TypeError(f"a {self.name} has no field {name!r}"))
        value = {**value, **self._complete(value.keys() | unchanged.keys())}
        for name, part in value.items():
            refuse_marker(self.name, name, part, is_secret=self._members[name].has_secret)
        return {name: form.state_of(value[name]) if name in value else unchanged.get(name) for name, form in self._members.items()}

    def first_state(self) -> Any:
        state = self.state_of({})
        return state if any(part is not None for part in state.values()) else None


class ExpiryForm(Form):
    def __init__(self) -> None:
        super().__init__("expiry", Expiry, "use after(), keep() or never()")

    def replaces(self, value: Any) -> bool:
        return value is None or isinstance(value, datetime)

    def _state_of(self, value: Any) -> Any:
        return float("inf") if value is None else codec_of(datetime).to_native(value) / 1e9


class CounterForm(Form):
    is_view = False
    has_origin = False
    codec = Codec("int", "i")

    def __init__(self) -> None:
        super().__init__("counter", operator.methodcaller("count"))

    def read_state(self, field: Callable[[], _native.Field], state: Any) -> Any:
        return field().count_of(state or 0)

    def assign(self, field: _native.Field, value: Any) -> None:
        field.store_count(value)

    def _state_of(self, value: Any) -> Any:
        return self.codec.to_native(value)


class BoundedCounterForm(Form):
    is_view = False
    has_origin = False
    codec = CounterForm.codec

    def __init__(self) -> None:
        super().__init__("bounded_counter", BoundedCounter._of, "use deposit() and spend()")

    def _state_of(self, value: Any) -> Any:
        return self.codec.to_native(value)


class TextForm(Form):
    is_view = False

    def __init__(self) -> None:
        super().__init__("text", lambda field: Text._of(field, field.text()))

    def assign(self, field: _native.Field, value: Any) -> None:
        text = self._state_of(value)
        is_own = isinstance(value, Text) and is_of(field, value)
        if not (is_own and value._append_to(field)):
            field.set_text(text)
            note_removal(field)
            if is_own:  # it is up to date again
                read_from(origin(value)[0], value)

    def replaces(self, value: Any) -> bool:
        return not (isinstance(value, Text) and value._is_sum)

    def _state_of(self, value: Any) -> Any:
        require(value, str)
        try:
            value.encode()
        except UnicodeError as problem:  # a lone surrogate
            raise as_bad_value(problem) from None
        return value


@functools.lru_cache(_PARSED_MAX)
def _last_parsed(_identity: int) -> list[tuple[str | None, object]]:
    return [(None, None)]


class ValueForm(Form):
    """A field with one value: the latest, the greatest or the least one, or a flag."""

    is_value = True
    is_view = False
    has_origin = False

    def __init__(self, name: str, codec: Codec, default: object = None) -> None:
        """`default` is a native."""
        self.codec = codec
        self.watched = watched = Watched(codec, default)
        self._default = None if default is None else _native.as_json(codec.kind, _native.encode(codec.kind, default))
        # The C++ half knows no default for an element, so only the state tells an empty one from a stored zero.
        needs_state = default is None and codec.needs_default and codec.empty is not None
        super().__init__(name, lambda field: watched.from_native(field.state() if needs_state else field.get()))
        # An unwritten field then reads as a value with other bytes, so update() cannot see that both are equal.
        self.has_other_blank = default is None and (needs_state or isinstance(codec, JsonCodec) or codec.form in ("tuple", "dataclass"))
        if type(codec) is JsonCodec:
            self.read = self._read_json

    def _read_json(self, field: _native.Field) -> Any:
        """Comparing the text takes a thousandth of the time that parsing it would."""
        last = _last_parsed(field.identity())
        text, value = last[0]
        if text is None or type(field) is not _native.Field or not field.has_text(text):
            text = field.get()
            value = self.watched.from_native(text)
            last[0] = text, value
        return value

    def declaration(self) -> str:
        return super().declaration() + ("" if self._default is None else f" = {self._default}")

    def read_state(self, field: Callable[[], _native.Field], state: Any) -> Any:
        return self.watched.from_native(state)

    def assign(self, field: _native.Field, value: Any) -> None:
        field.set(self.watched.assigned(value))

    def replaces(self, value: Any) -> bool:
        return True

    def state_of(self, value: Any) -> Any:
        native = self.watched.assigned(value)
        if self.has_other_blank:
            with contextlib.suppress(Exception):  # a validator may refuse the empty value
                if value == self.watched.codec.blank():
                    return (native,)
        return native


class EphemeralForm(Form):
    is_view = False
    has_origin = False

    def __init__(self, codec: Codec) -> None:
        self._codec = codec
        super().__init__(f"ephemeral<{codec.name}>", lambda field: self.read_state(lambda: field, field.state()))

    def read_state(self, field: Callable[[], _native.Field], state: Any) -> Any:
        return None if state is None else self._codec.from_native(state)

    def assign(self, field: _native.Field, value: Any) -> None:
        if value is None:
            field.erase()
        else:
            field.set(self.state_of(value))

    def replaces(self, value: Any) -> bool:
        return True

    def state_of(self, value: Any) -> Any:
        return None if value is None else self._codec.to_native(value)


class PresenceForm(MapForm):
    def __init__(self, codec: Codec) -> None:
        super().__init__(codec_of(str), ValueForm(f"present<{codec.name}>", codec))
        self.name = f"presence<{codec.name}>"
        self.read = lambda field: Presence(field, self._keys, self._child)
