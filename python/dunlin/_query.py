"""Queries: lists, counts, selects and orders the objects of a type."""

import dataclasses
import json
import sys
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from typing import (
    TYPE_CHECKING,
    Any,
    Generic,
    NamedTuple,
    NoReturn,
    TypeAlias,
    TypeVar,
    overload,
)

from . import _native, _rules
from ._arguments import count_of, shown, text, typed
from ._attempt import Scope, running
from ._caller import warn
from ._collections import Set
from ._errors import error
from ._fields import BoundedCounter
from ._limits import cut, to_ask, warn_of_cut
from ._loops import Loop, Pages, Seen
from ._object import Object, type_of
from ._origins import read_from
from ._references import AnyKey, key_text
from ._values import Codec, stored_native
from ._waiting import Steps, await_, twins, wait
from ._watch import Watch

T = TypeVar("T", bound=Object)
V = TypeVar("V")

_PAGE = 1000  # of an iteration
_COUNTS = 100
_BOUNDS = ("gte", "gt", "lte", "lt")  # in the order of comparison_with

_Make: TypeAlias = Callable[[], Steps[_native.Query]]
_Change: TypeAlias = Callable[[_native.Query], _native.Query]
_Page: TypeAlias = tuple[list[tuple[str, object]], int, int, list[str]]


class Row(NamedTuple):
    """One result of a query."""

    key: str
    """The key of the object."""
    value: Any
    """Of the field that the query has named last. None after `__in`, whose rows are ordered by their keys."""


class Rows(list[Row]):
    """One page of the rows of a query."""

    first: int
    """The rank of the first row, from 0."""
    total: int
    """How many rows there would be without `after`, `skip` and `limit`."""
    has_more: bool
    """True if the limit has left out rows behind the last one."""

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> NoReturn:
            why = "; the query has without_total(), so use has_more" if name in ("first", "total") else ""
            raise AttributeError(f"these rows have no {name!r}{why}")


class Page(list[T]):
    """Snapshots of the objects of some rows. One that is gone by now, or no longer meets the conditions, is left out."""

    _read_rows: Callable[[], Rows]

    @property
    def rows(self) -> Rows:
        """The rows that the objects come from."""
        if "rows" not in vars(self):
            self.rows = self._read_rows()
        rows: Rows = vars(self)["rows"]
        return rows

    @rows.setter
    def rows(self, rows: Rows) -> None:
        vars(self)["rows"] = rows

    def __getstate__(self) -> dict[str, object]:
        return {"rows": self.rows}

    @property
    def total(self) -> int:
        """How many rows there would be without `after`, `skip` and `limit`."""
        return self.rows.total

    @property
    def has_more(self) -> bool:
        """True if the limit has left out rows behind the last one."""
        return self.rows.has_more


class Counted(NamedTuple):
    """A value, and how many objects have it."""

    value: Any
    """A value of the field, or an element of a Set."""
    objects: int
    """How many objects have it."""


@dataclasses.dataclass
class Source(Generic[T]):
    """What a query knows besides its native part."""

    cls: type[T]
    scope: Callable[[], Steps[Scope]]
    is_sharded: bool = False
    scans: bool = False
    has_total: bool = True
    limit: int | None = None
    codec: Codec | None = None  # of the values of its rows
    has_order: bool = False  # a change can move an object to a later row

    def changed(self, news: dict[str, Any]) -> "Source[T]":
        """Like dataclasses.replace, which takes several times as long."""
        made = object.__new__(Source)
        made.__dict__ = self.__dict__ | news
        return made


class _Selection(Generic[T]):
    """Each method returns a new query. Nothing is read, and no node starts, until you ask for a result."""

    _made: tuple[object, _native.Query] | None = None  # and its scope, which each run of the node has anew

    def __init__(self, source: Source[T], changes: tuple[_Change, ...] = ()) -> None:
        self._source = source
        self._changes = changes

    @overload
    def where(self, /, **conditions: object) -> "Query[T]": ...
    @overload
    def where(self, field: Set[V], /) -> "Condition[T, V]": ...
    @overload
    def where(self, field: _native.Counter | BoundedCounter, /) -> "Condition[T, int]": ...
    @overload
    def where(self, field: V, /) -> "Condition[T, V]": ...
    def where(self, field: object = None, /, **conditions: object) -> "Query[T] | Condition[T, Any]":
        """Selects the objects whose indexed fields have these values. A Set must have the value as an element.

        `author__in=[...]` takes one of several values. `price__gte`, `__gt`, `__lte` and `__lt` are bounds.
        A type checker understands the other form, `where(Article.price).at_least(5)`.
        """
        if (field is None) == (not conditions):
            raise TypeError('where() needs a field, as in where(country="NO") or where(User.country).equals("NO")')
        if field is not None:
            return Condition(self, self._name_of(field))
        query = self
        for name, value in conditions.items():
            is_field = name in self._source.cls._forms or "__" not in name
            of, _, how = (name, "", "") if is_field else name.rpartition("__")
            query = narrowed = query._with_condition(of, how, value)
        return narrowed

    @typed
    def order_by(self, field: object, *, descending: bool = False) -> "Query[T]":
        """Orders the rows by an indexed field, the least value first. Name the field as "created" or as
        `Article.created`.
        """
        name = self._name_of(field)
        return self._then(lambda query: query.order_by(name, descending), codec=self._codec_of(name), has_order=True)

    def _count_by(self, field: object, *, limit: int | None = None) -> Steps[list[Counted]]:
        """How many objects have each value, or each element. The most frequent value comes first.

        Without a limit it has 100 values at most, and warns if more follow.
        """
        field = self._name_of(field)
        codec = self._codec_of(field)
        limit = self._source.limit if limit is None else count_of(limit, "limit")
        found, _, total, _ = yield (yield from self._make()).count_by(field, _COUNTS if limit is None else limit)
        if limit is None and total > len(found):
            warn_of_cut(len(found), "pass a limit to count_by()")
        return [Counted(codec.from_native(value), count) for value, count in found]

    count_by, acount_by = twins(_count_by)

    def objects(self) -> Loop[T]:
        """For a loop over the objects themselves, which are read a page at a time.

        A class that names its sharded space gives snapshots. For other objects in a sharded space, use `json`.
        """
        source = self._source
        if (source.is_sharded and source.cls._dunlin_sharded) or (source.cls._dunlin_transactional and running()):
            return Loop(self._pages_of_snapshots)
        if source.is_sharded:
            raise error("bad_call", "the objects of a sharded space are on other nodes; use json(), or a shard function")

        def begin() -> Pages[T]:
            iteration: _native.Iteration | None = None
            seen = Seen() if source.has_order else None

            def read() -> Steps[list[T] | None]:
                nonlocal iteration
                iteration = iteration or (yield from self._make()).objects()
                space = yield from source.scope()
                fields: list[_native.Field] = yield iteration.next()
                new = [field for field in fields if seen.is_new(field.key())] if seen else fields
                return [read_from(space, source.cls._of(field)) for field in new] if fields else None

            return read

        return Loop(begin)

    def _pages_of_keys(self) -> Pages[str]:
        raise NotImplementedError

    def _pages_of_snapshots(self) -> Pages[T]:
        next_keys = self._pages_of_keys()

        def read() -> Steps[list[T] | None]:
            keys = yield from next_keys()
            return None if keys is None else (yield from self._snapshots(keys))

        return read

    def _snapshots(self, keys: list[str]) -> Steps[list[T]]:
        scope = yield from self._source.scope()
        fields: list[_native.Field] = yield (yield from self._make()).load(list(dict.fromkeys(keys)))
        return _rules.objects_of(self._source.cls, scope, fields)

    def _with_condition(self, field: str, how: str, value: Any) -> "Query[T]":
        name = f"{field}__{how}" if how else field
        codec = self._codec_of(field)

        def native(one: object) -> object:
            try:
                return codec.to_native(one)
            except OverflowError:
                raise OverflowError(f"where({name}=...): {shown(one)} is out of the range of this field") from None
            except TypeError as e:
                advice = f"; for one of several values, use {field}__in" if isinstance(one, list | set) else ""
                raise TypeError(f"where({name}=...): {e}{advice}") from None

        if not how:
            return self._then(lambda q: q.where(field, codec.kind, native(value)), codec=codec, has_order=False)
        if how in _BOUNDS:
            if value is None:
                raise TypeError(f"{name} is None, which is no bound; use where({field}=None), or leave it out")
            bound = _BOUNDS.index(how)
            return self._then(lambda q: q.where_within(field, codec.kind, bound, native(value)), codec=codec, has_order=True)
        if how != "in":
            advice = f"use {field}=None" if how == "isnull" else "it has __in, __gte, __gt, __lte and __lt"
            raise TypeError(f"where() does not know '__{how}'; {advice}")
        if isinstance(value, str | bytes) or not isinstance(value, Iterable):
            raise TypeError(f"{name} takes a list of values, and got {shown(value)}")
        values = [native(one) for one in value]
        return self._then(lambda q: q.where_any(field, codec.kind, values), codec=None, has_order=False)

    def _name_of(self, field: object) -> str:
        if isinstance(field, str):
            return field
        cls = self._source.cls
        for name in cls._forms:
            if any(vars(base).get(name, cls) is field for base in cls.__mro__):
                return name
        example = f"{cls.__name__}.{next(iter(cls._forms))}"
        raise error("not_indexed", f"this is no field of '{cls.__name__}'; name one as in {example}")

    def _codec_of(self, field: str) -> Codec:
        cls = self._source.cls
        form = cls._forms.get(field)
        if form and cls._dunlin_declared[field].convert:
            raise error("not_indexed", f"a query cannot call convert= of '{cls.__name__}.{field}'; loop over objects()")
        if form and form.codec and (self._source.scans or form.name.startswith("indexed<")):
            return form.codec
        if form and form.codec:
            advice = "; declare it so, or read all objects with scan()"
        elif str(field).startswith("-"):
            advice = "; for the greatest value first, pass descending=True"
        else:
            usable = [n for n, f in cls._forms.items() if f.codec and (self._source.scans or f.name.startswith("indexed<"))]
            advice = f"; it has {', '.join(usable)}" if usable else ""
        wanted = "with an order" if self._source.scans else "that is dunlin.Indexed"
        raise error("not_indexed", f"'{cls.__name__}' has no field {shown(field)} {wanted}{advice}")

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> NoReturn:
            advice = ""
            if not name.startswith("_") and hasattr(Query, name):
                advice = "; call where() or order_by() first"
            elif not name.startswith("_") and hasattr(Objects, name):
                advice = "; call it right after all(...)"
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}{advice}")

    def __bool__(self) -> bool:
        warn("a query is always true; test its count(), or its rows()")
        return True

    def _make(self) -> Steps[_native.Query]:
        scope = yield from self._source.scope()
        made = self._made
        if not made or made[0] is not scope:
            query = scope.query(type_of(self._source.cls))
            for change in self._changes:
                query = change(query)
            made = self._made = scope, query
        return made[1]

    def _then(self, change: _Change, **news: Any) -> "Query[T]":
        return Query(self._source.changed(news) if news else self._source, (*self._changes, change))


class Condition(Generic[T, V]):
    """A field, and the type of its values. Each method gives the query with that condition."""

    def __init__(self, of: _Selection[T], field: str) -> None:
        of._codec_of(field)  # refuses a field without an index
        self._of = of
        self._field = field

    def equals(self, value: V) -> "Query[T]":
        """The field has this value. A Set has it as an element."""
        return self._of._with_condition(self._field, "", value)

    def one_of(self, values: Iterable[V]) -> "Query[T]":
        """The field has one of these values, which are at most 10,000."""
        return self._of._with_condition(self._field, "in", values)

    def at_least(self, value: V) -> "Query[T]":
        """The field is this value or greater."""
        return self._of._with_condition(self._field, "gte", value)

    def above(self, value: V) -> "Query[T]":
        """The field is greater than this value."""
        return self._of._with_condition(self._field, "gt", value)

    def at_most(self, value: V) -> "Query[T]":
        """The field is this value or less."""
        return self._of._with_condition(self._field, "lte", value)

    def below(self, value: V) -> "Query[T]":
        """The field is less than this value."""
        return self._of._with_condition(self._field, "lt", value)


class Objects(_Selection[T]):
    """All objects of a type. A loop over it gives all their keys, in order."""

    def __iter__(self) -> Iterator[str]:
        return iter(Loop(self._pages_of_keys))

    def __aiter__(self) -> AsyncIterator[str]:
        return aiter(Loop(self._pages_of_keys))

    def scan(self) -> "Objects[T]":
        """For a query that reads all objects for each page. Its fields need not be indexed, and it makes no index."""
        return Objects(self._source.changed({"scans": True}), (_native.Query.scan,))

    def json(self) -> Loop[tuple[str, dict[str, Any]]]:
        """For a loop over each key and its object, as the gateway shows it."""

        def begin() -> Pages[tuple[str, dict[str, Any]]]:
            after: str | None = ""

            def read() -> Steps[list[tuple[str, dict[str, Any]]] | None]:
                nonlocal after
                if after is None:
                    return None
                keys, objects, has_more = yield (yield from self._make()).keys_with_json(after, _PAGE)
                after = keys[-1] if has_more else None
                return list(zip(keys, map(json.loads, objects), strict=True))

            return read

        return Loop(begin)

    def _pages_of_keys(self) -> Pages[str]:
        keys = [""]

        def read() -> Steps[list[str] | None]:
            nonlocal keys
            keys = yield from self._keys(after=keys[-1], limit=_PAGE)
            return keys or None

        return read

    def _keys(self, *, prefix: str = "", after: str = "", limit: int | None = None) -> Steps[list[str]]:
        """A page of keys, in order. For the next page, pass the last one as `after`.

        Without a limit it has 1,000 keys at most, and warns if more follow.
        """
        keys: list[str] = yield (yield from self._make()).keys(prefix, after, to_ask(limit))
        return cut(keys, limit, "pass a limit to keys(), or loop over all(...)")

    def _count(self, *, prefix: str = "") -> Steps[int]:
        """How many objects there are whose keys begin with `prefix`."""
        count: int = yield (yield from self._make()).count(prefix)
        return count

    keys, akeys = twins(_keys)
    count, acount = twins(_count)


class _Cursor:
    """Reads the rows of a query, a page at a time."""

    def __init__(self, source: Source[Any], make: _Make) -> None:
        self._source = source
        self._make = make
        self._rest: _native.Query | None = None
        self._seen = Seen() if source.has_order else None
        self._left = sys.maxsize if source.limit is None else source.limit

    def rows(self) -> Steps[list[Row] | None]:
        found = yield from self._read()
        return None if found is None else _rows(self._source.codec, [row[:2] for row in found])

    def objects(self) -> Steps[list[tuple[str, dict[str, Any]]] | None]:
        found = yield from self._read()
        return None if found is None else [(key, json.loads(one)) for key, _, one in found if one != "null"]

    def _read(self) -> Steps[list[tuple[str, object, str]] | None]:
        if not self._left:
            return None
        rest = self._rest or (yield from self._make()).without_total()
        page: _Page = yield rest.limit(min(self._left, _PAGE)).read()
        rows, first, total, objects = page
        if rows:  # the native value is exact, while a datetime has lost its nanoseconds
            self._rest = rest.skip(0).after(*rows[-1]) if self._source.codec else rest.skip(0).after_key(rows[-1][0])
        found = [
            (key, value, objects[at] if objects else "")
            for at, (key, value) in enumerate(rows)
            if not self._seen or self._seen.is_new(key)
        ]
        self._left = self._left - len(found) if first + len(rows) < total else 0
        return found


def _rows(codec: Codec | None, found: list[tuple[str, object]]) -> Rows:
    if not codec:
        return Rows([Row(key, None) for key, _ in found])
    from_native = codec.from_native
    return Rows([Row(key, from_native(value)) for key, value in found])


class Query(_Selection[T]):
    """A loop over it gives all its rows, or as many as `limit` says. No object comes twice."""

    def __iter__(self) -> Iterator[Row]:
        return iter(Loop(lambda: _Cursor(self._source, self._make).rows))

    def __aiter__(self) -> AsyncIterator[Row]:
        return aiter(Loop(lambda: _Cursor(self._source, self._make).rows))

    def json(self) -> Loop[tuple[str, dict[str, Any]]]:
        """For a loop over each key and its object, as the gateway shows it."""
        return Loop(lambda: _Cursor(self._source, self._then(_native.Query.with_json)._make).objects)

    def at_least(self, value: object) -> "Query[T]":
        """Keeps the rows whose value is this or greater."""
        return self._then(lambda query: query.at_least(self._native_value(value)), has_order=True)

    def at_most(self, value: object) -> "Query[T]":
        """Keeps the rows whose value is this or less."""
        return self._then(lambda query: query.at_most(self._native_value(value)), has_order=True)

    def after(self, row: Row | tuple[str, Any]) -> "Query[T]":
        """For the next page. Pass the last row of the page before."""
        given: Any = row
        if hasattr(given, "key"):
            given = given.key, given.value
        if not isinstance(given, tuple | list) or len(given) != 2:
            raise TypeError(f"after() takes a row, which is a key and a value, and got {shown(row)}")
        key, value = text(given[0], "key"), given[1]
        if not (codec := self._source.codec):
            return self._then(lambda query: query.after_key(key))
        return self._then(lambda query: query.after(key, stored_native(codec, value)))

    def skip(self, count: int) -> "Query[T]":
        """Leaves out the first `count` rows."""
        count = count_of(count, "skip")
        return self._then(lambda query: query.skip(count))

    def limit(self, count: int) -> "Query[T]":
        """Gives `count` rows at most. Without it, `rows` and `watch` give 100 at most, and warn if more follow."""
        count = count_of(count, "limit")
        return self._then(lambda query: query.limit(count), limit=count)

    def without_total(self) -> "Query[T]":
        """Does not count the rows outside of the page. They then have `has_more`, but not `first` and `total`."""
        return self._then(lambda query: query.without_total(), has_total=False)

    def watch(self) -> Watch[Rows]:
        """Gives the present rows, and then the rows after each change."""
        if self._source.scans:
            raise error("bad_call", "a scan cannot be watched; declare its fields as dunlin.Indexed")
        return Watch(wait(self._make()).watch(), self._converted)

    def _native_value(self, value: object) -> object:
        if not self._source.codec:
            raise error("bad_call", "the rows of this query have no values; call order_by() first")
        return self._source.codec.to_native(value)

    def _converted(self, page: _Page) -> Rows:
        rows = _rows(self._source.codec, page[0])
        rows.has_more = page[1] + len(rows) < page[2]
        if self._source.has_total:
            rows.first, rows.total = page[1:3]
        if self._source.limit is None and rows.has_more:
            warn_of_cut(len(rows), "call limit(), or loop over the query")
        return rows

    def _rows(self) -> Steps[Rows]:
        """Reads one page. Without a limit it has 100 rows at most, and warns if more follow."""
        return self._converted((yield (yield from self._make()).read()))

    def _pages_of_keys(self) -> Pages[str]:
        cursor = _Cursor(self._source, self._make)

        def read() -> Steps[list[str] | None]:
            rows = yield from cursor.rows()
            return None if rows is None else [row.key for row in rows]

        return read

    def _page(self) -> Steps[Page[T]]:
        source = self._source
        found, fields = yield (yield from self._make()).page()
        page = Page(_rules.objects_of(source.cls, (yield from source.scope()), fields))
        if source.limit is None:  # it may have to warn
            page.rows = self._converted(found())
        else:
            page._read_rows = lambda: self._converted(found())
        return page

    def page(self) -> Page[T]:
        """The objects of `rows`, as snapshots."""
        return wait(self._page())

    async def apage(self) -> Page[T]:
        """`page` for asyncio."""
        return await await_(self._page())

    def _count(self) -> Steps[int]:
        """How many rows there are, whatever `after`, `skip` and `limit` say."""
        count: int = yield (yield from self._make()).count_rows()
        return count

    def _rank(self, key: AnyKey) -> Steps[int | None]:
        """The place of an object, from 0. None if it is not among the rows."""
        rank: int | None = yield (yield from self._make()).rank(text(key_text(self._source.cls, key), "key"))
        return rank

    rows, arows = twins(_rows)
    count, acount = twins(_count)
    rank, arank = twins(_rank)
