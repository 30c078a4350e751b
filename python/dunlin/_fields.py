"""Fields: texts, bounded counters and expiries."""

import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Self, SupportsIndex

from . import _native
from ._arguments import Duration, amount_of, count_of, seconds, shown, whole
from ._attempt import refuse_in_transaction
from ._caller import is_adding
from ._origins import origin, was_removed
from ._plain import Marked, View
from ._receipt import Receipt
from ._snapshot import are_equal, snapshot
from ._values import codec_of
from ._waiting import Steps, twins

_STRINGS = codec_of(str)


def position(index: SupportsIndex, name: str = "index") -> int:
    return max(-sys.maxsize, min(index if type(index) is int else whole(index, name), sys.maxsize))


def _edit(field: _native.Field, index: int, count: int, inserted: str) -> None:
    field.edit_text(position(index), count_of(count, "count"), _STRINGS.encode(inserted).decode())


def splice(of: Any, name: Any, index: int, count: int, inserted: str = "") -> None:
    """Replaces `count` characters at `index` of a Text, without reading it. So a long text costs no more.

    `of` is an object and `name` its field, or `of` is a Map, a List or a Tree of texts and `name` a key or a position.
    """
    if not hasattr(type(of), "_dunlin_part"):
        raise TypeError(f'splice() takes the owner of a Text, as in splice(note, "body", ...), and got {shown(of)}')
    kind, field = of._dunlin_part(name)
    if kind not in ("text", "indexed<text>"):
        raise TypeError(f"splice() edits a Text, and {shown(name)} has the type {kind}")
    _edit(field, index, count, inserted)


class Text(Marked, str):
    """The text at the time of reading. Its methods change the field, and keep the edits of all nodes."""

    _field: _native.Field
    _dunlin_read_from: tuple[object, int]
    _is_sum = False  # made by +=, and not yet assigned
    _assigned: list[str] | None = None  # the text that the field has got already; a chain of += shares it

    @classmethod
    def _of(cls, field: _native.Field, value: str) -> Self:
        made = cls(value)
        made._field = field
        return made

    def __iadd__(self, more: str) -> Self:
        longer = self._of(self._field, self + more)
        longer._is_sum = True
        longer._dunlin_read_from = origin(self)
        longer._assigned = self._assigned or [str(self)]
        return longer

    def _append_to(self, field: _native.Field) -> bool:
        """Appends what += has added, once. False if this text must replace that of the field instead."""
        if not self._assigned:
            return False
        before = self._assigned[0]
        appends = self._is_sum and self.startswith(before) and (not was_removed(self) or is_adding())
        if appends:
            field.edit_text(sys.maxsize, 0, self[len(before) :])
        self._is_sum = False
        self._assigned[0] = str(self)
        return appends

    def splice(self, index: int, count: int, inserted: str) -> None:
        """Replaces `count` characters at `index`."""
        _edit(self._field, index, count, inserted)

    def insert(self, index: int, inserted: str) -> None:
        """Inserts a string before the character at `index`."""
        self.splice(index, 0, inserted)

    def delete(self, index: int, count: int = 1) -> None:
        """Removes `count` characters at `index`."""
        self.splice(index, count, "")

    if TYPE_CHECKING:  # any str may be assigned to the field

        def __get__(self, instance: object, owner: type) -> Self: ...
        def __set__(self, instance: object, value: str) -> None: ...


class BoundedCounter(Marked, int):
    """The value, at the time of reading, of a counter that never falls below zero. Its methods change the field."""

    _field: _native.Field

    @classmethod
    def _of(cls, field: _native.Field) -> Self:
        made = cls(field.get())
        made._field = field
        return made

    @property
    def available(self) -> int:
        """What this node can spend without asking others."""
        return self._field.available()

    def deposit(self, amount: int) -> None:
        """Adds an amount. Raises BadValue if it is negative."""
        self._field.deposit(amount_of(amount))

    def try_spend(self, amount: int) -> bool:
        """Subtracts the amount, or returns False if it is not `available`. It never waits, and may be part of an
        atomic.
        """
        return self._field.try_spend(amount_of(amount))

    def _spend(self, amount: int, timeout: Duration = 5) -> Steps[Receipt]:
        """Subtracts an amount of 1 or more, and asks other nodes for rights if needed.

        Raises TooFewRights if the counter is too low, and TimedOut after `timeout` seconds. It has then spent nothing.
        """
        refuse_in_transaction("spend()")
        return Receipt((yield self._field.spend(amount_of(amount), seconds(timeout))))

    spend, aspend = twins(_spend)


class Expiry(View):
    """Erases its object, or its element of a map, at a deadline."""

    __slots__ = ("_field",)

    def __init__(self, field: _native.Field) -> None:
        self._field = field

    def __repr__(self) -> str:
        return f"Expiry({self.deadline})"

    def __eq__(self, other: object) -> bool:
        return are_equal(self._field, other._field) if isinstance(other, Expiry) else self.deadline == other

    def __hash__(self) -> int:
        return self._field.identity()

    @property
    def deadline(self) -> datetime | None:
        """When it expires, in UTC. None if it never does."""
        at = self._field.deadline()
        return None if at is None else datetime.fromtimestamp(at, UTC)

    def after(self, time: Duration) -> None:
        """Sets the deadline to `time` seconds from now."""
        self._field.expire(seconds(time, "time"), False)

    def keep(self, time: Duration) -> None:
        """Like `after`, but it never makes the deadline earlier."""
        self._field.expire(seconds(time, "time"), True)

    def never(self) -> None:
        """Removes the deadline."""
        self._field.never()

    def _dunlin_plain_copy(self) -> datetime | None:
        return self.deadline

    def __copy__(self) -> "Expiry":
        return Expiry(snapshot(self._field, self._field.state(), lambda: False))
