"""Queries: lists, counts, selects and orders the objects of a type."""

from collections.abc import Callable
from typing import Any, NamedTuple

from . import _native
from ._errors import error
from ._object import Object
from ._values import Codec
from ._waiting import Steps, twins, wait
from ._watch import Watch


class Row(NamedTuple):
    key: str
    value: Any
    """Of the field that the query has named last."""


class Rows(list[Row]):
    first: int
    """The rank of the first row, from 0."""
    total: int
    """How many rows there would be without `after`, `skip` and `limit`."""


class _Selection:
    """Each method returns a new query. Nothing is read, and no node starts, until you ask for a result."""

    def __init__(self, cls: type[Object], make: Callable[[], Steps[_native.Query]]) -> None:
        self._cls = cls
        self._make = make

    def where(self, **equal: object) -> "Query":
        """Selects the objects whose indexed fields have these values."""
        if not equal:
            raise TypeError('where() needs a field, as in where(country="NO")')
        codecs = {field: self._codec_of(field) for field in equal}

        def narrowed(query: _native.Query) -> _native.Query:
            for field, codec in codecs.items():
                query = query.where(field, codec.kind, codec.to_native(equal[field]))
            return query

        return self._then(narrowed, list(codecs.values())[-1])

    def order_by(self, field: str, *, descending: bool = False) -> "Query":
        return self._then(lambda query: query.order_by(field, descending), self._codec_of(field))

    def _codec_of(self, field: str) -> Codec:
        form = self._cls._forms.get(field)
        if not (form and form.codec and form.name.startswith("indexed<")):
            raise error("not_indexed", f"'{self._cls.__name__}' has no field {field!r} that is dunlin.Indexed")
        return form.codec

    def _then(self, change: Callable[[_native.Query], _native.Query], codec: Codec) -> "Query":
        def make() -> Steps[_native.Query]:
            return change((yield from self._make()))

        return Query(self._cls, make, codec)


class Objects(_Selection):
    """All objects of a type."""

    def _keys(self, *, prefix: str = "", after: str = "", limit: int = 1000) -> Steps[list[str]]:
        """A page of keys, in order. For the next page, pass the last one as `after`."""
        keys: list[str] = yield (yield from self._make()).keys(prefix, after, limit)
        return keys

    def _count(self, *, prefix: str = "") -> Steps[int]:
        count: int = yield (yield from self._make()).count(prefix)
        return count

    keys, akeys = twins(_keys)
    count, acount = twins(_count)


class Query(_Selection):
    def __init__(self, cls: type[Object], make: Callable[[], Steps[_native.Query]], codec: Codec) -> None:
        super().__init__(cls, make)
        self._codec = codec

    def at_least(self, value: object) -> "Query":
        return self._then(lambda query: query.at_least(self._codec.to_native(value)), self._codec)

    def at_most(self, value: object) -> "Query":
        return self._then(lambda query: query.at_most(self._codec.to_native(value)), self._codec)

    def after(self, row: Row) -> "Query":
        return self._then(lambda query: query.after(row.key, self._codec.to_native(row.value)), self._codec)

    def skip(self, count: int) -> "Query":
        return self._then(lambda query: query.skip(count), self._codec)

    def limit(self, count: int) -> "Query":
        """At most 10,000. Default 100."""
        return self._then(lambda query: query.limit(count), self._codec)

    def watch(self) -> Watch[Rows]:
        """Gives the present rows, and then the rows after each change."""
        return Watch(wait(self._make()).watch(), self._converted)

    def _converted(self, page: tuple[list[tuple[str, object]], int, int]) -> Rows:
        rows = Rows(Row(key, self._codec.from_native(value)) for key, value in page[0])
        rows.first, rows.total = page[1:]
        return rows

    def _rows(self) -> Steps[Rows]:
        return self._converted((yield (yield from self._make()).read()))

    def _rank(self, key: str) -> Steps[int | None]:
        """The place of an object, from 0. None if it is not among the rows, and in a sharded space."""
        query = yield from self._make()
        yield query.limit(1).read()  # this builds the index
        return query.rank(key)

    rows, arows = twins(_rows)
    rank, arank = twins(_rank)
