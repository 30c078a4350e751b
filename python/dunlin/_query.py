"""Queries: lists, counts, selects and orders the objects of a type."""

import sys
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, NamedTuple

from . import _native
from ._errors import error
from ._limits import checked, cut, to_ask, warn_of_cut
from ._object import Object
from ._values import Codec
from ._waiting import Steps, await_, twins, wait
from ._watch import Watch

_PAGE = 1000  # of an iteration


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
        self._limit: int | None = None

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

        query = Query(self._cls, make, codec)
        query._limit = self._limit
        return query


class Objects(_Selection):
    """All objects of a type. A loop over it gives all their keys, in order."""

    def __iter__(self) -> Iterator[str]:
        keys = [""]
        while keys := self.keys(after=keys[-1], limit=_PAGE):
            yield from keys

    async def __aiter__(self) -> AsyncIterator[str]:
        keys = [""]
        while keys := await self.akeys(after=keys[-1], limit=_PAGE):
            for key in keys:
                yield key

    def _keys(self, *, prefix: str = "", after: str = "", limit: int | None = None) -> Steps[list[str]]:
        """A page of keys, in order. For the next page, pass the last one as `after`.

        Without a limit it has 1,000 keys at most, and warns if more follow.
        """
        keys: list[str] = yield (yield from self._make()).keys(prefix, after, to_ask(limit))
        return cut(keys, limit, "pass a limit to keys(), or loop over all(...)")

    def _count(self, *, prefix: str = "") -> Steps[int]:
        count: int = yield (yield from self._make()).count(prefix)
        return count

    keys, akeys = twins(_keys)
    count, acount = twins(_count)


class _Cursor:
    """Reads the rows of a query, a page at a time."""

    def __init__(self, query: "Query") -> None:
        self._query = query
        self._rest: _native.Query | None = None
        self._seen: set[str] = set()  # a loop that changes the ordered field would meet its objects again
        self.left = sys.maxsize if query._limit is None else query._limit

    def read(self) -> Steps[list[Row]]:
        rest = self._rest or (yield from self._query._make())
        size = min(self.left, _PAGE)
        found, _, _ = yield rest.limit(size).read()
        if found:  # the native value is exact, while a datetime has lost its nanoseconds
            self._rest = rest.skip(0).after(*found[-1])
        rows = [Row(key, self._query._codec.from_native(value)) for key, value in found if key not in self._seen]
        self._seen.update(row.key for row in rows)
        self.left = self.left - len(rows) if len(found) == size else 0
        return rows


class Query(_Selection):
    """A loop over it gives all its rows, or as many as `limit` says. No object comes twice."""

    def __init__(self, cls: type[Object], make: Callable[[], Steps[_native.Query]], codec: Codec) -> None:
        super().__init__(cls, make)
        self._codec = codec

    def __iter__(self) -> Iterator[Row]:
        cursor = _Cursor(self)
        while cursor.left:
            yield from wait(cursor.read())

    async def __aiter__(self) -> AsyncIterator[Row]:
        cursor = _Cursor(self)
        while cursor.left:
            for row in await await_(cursor.read()):
                yield row

    def at_least(self, value: object) -> "Query":
        return self._then(lambda query: query.at_least(self._codec.to_native(value)), self._codec)

    def at_most(self, value: object) -> "Query":
        return self._then(lambda query: query.at_most(self._codec.to_native(value)), self._codec)

    def after(self, row: Row) -> "Query":
        return self._then(lambda query: query.after(row.key, self._codec.to_native(row.value)), self._codec)

    def skip(self, count: int) -> "Query":
        count = checked(count, "skip")
        return self._then(lambda query: query.skip(count), self._codec)

    def limit(self, count: int) -> "Query":
        """Without it, `rows` and `watch` give 100 rows at most, and warn if more follow."""
        count = checked(count, "limit")
        limited = self._then(lambda query: query.limit(count), self._codec)
        limited._limit = count
        return limited

    def watch(self) -> Watch[Rows]:
        """Gives the present rows, and then the rows after each change."""
        return Watch(wait(self._make()).watch(), self._converted)

    def _converted(self, page: tuple[list[tuple[str, object]], int, int]) -> Rows:
        rows = Rows(Row(key, self._codec.from_native(value)) for key, value in page[0])
        rows.first, rows.total = page[1:]
        if self._limit is None and rows.first + len(rows) < rows.total:
            warn_of_cut(len(rows), "call limit(), or loop over the query")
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
