"""Queries: lists, counts, selects and orders the objects of a type."""

import dataclasses
import functools
import inspect
import itertools
import json
import operator
import sys
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from datetime import date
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

from . import _conditions, _native, _rules
from ._aggregates import aggregate_of, sum_of
from ._arguments import count_of, require_argument, shown, text
from ._attempt import Scope, in_transaction, origin_in, running
from ._collections import Set
from ._conditions import BOUNDS, Q, compared_as, condition, field_of
from ._errors import BadValue, error
from ._fields import BoundedCounter
from ._located import checked, located
from ._loops import Loop, Pages, Seen
from ._object import Object, declare_followers, type_of
from ._origins import name_of_space
from ._references import AnyKey, home_for, key_for, key_of, typed_key
from ._totals import LaterTotal, count_all
from ._values import Codec, as_number, stored_native
from ._waiting import Steps, await_, twins, wait
from ._watch import Watch

T = TypeVar("T", bound=Object)
V = TypeVar("V")

_PAGE = 1000  # of an iteration
_RANDOM_KEYS = range(10**15, 2**53)  # as in new_key_for(), lib/service/rules/write.cpp
_HALVES = {"range": ("gte", "lte"), "date__range": ("date__gte", "date__lte")}

_Native = _native.Query
_Make: TypeAlias = Callable[[], Steps[_native.Query]]
_Change: TypeAlias = tuple[Callable[..., None], tuple[Any, ...]]  # a function that changes a native query, and its further arguments
_Page: TypeAlias = tuple[list[tuple[str, object]], int, int, list[str]]


class Row(NamedTuple):
    """One result of a query."""

    key: str
    """The key of the object."""
    value: Any
    """Of the field of the order, or a tuple for several. Without `order_by`, it is that of the last condition if that is
    an equality or a bound. Otherwise it is None, and the keys give the order.
    """


class Rows(list[Row]):
    """One page of the rows of a query."""

    first: int
    """The rank of the first row, from 0."""
    total: int
    """How many rows there would be without `after`, `skip` and `limit`."""
    has_more: bool
    """True if the limit has left out rows behind the last one."""

    def _count(self) -> None:
        """The count is from a later moment than the rows, so these have the last word."""
        if not (later := vars(self).get("_later")):
            return
        total, size, has_more = later
        first, counted = wait(total.count())
        end = vars(self).setdefault("first", first) + size
        self.total = max(counted, end + 1) if has_more else end
        vars(self).pop("_later", None)

    def __getstate__(self) -> dict[str, object]:
        self._count()
        return vars(self)

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> int:
            if name in ("first", "total"):
                self._count()
                if name in vars(self):
                    return vars(self)[name]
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
        """How many rows there would be without `after`, `skip` and `limit`. `page()` may leave the count to the first read."""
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


@dataclasses.dataclass(frozen=True)
class Explanation:
    """How a query has found the rows of its page."""

    index: str
    """As `dunlin indexes` names it; or "scan", or "keys". Several are joined by " or "."""
    examined: int
    """The objects that it had to test. 0 if the index alone had the answer."""
    rows: int
    """Those of the page."""


class Source(Generic[T]):
    """What a query knows besides its native part."""

    scans: bool = False
    has_total: bool = True
    skip: int = 0
    limit: int | None = None
    codecs: tuple[Codec, ...] = ()  # of the values of its rows
    is_sorted: bool = False  # by order_by
    after: tuple[str, Any] | None = None
    has_order: bool = False  # a change can move an object to a later row
    may_join: bool = False  # a condition may lead to another class
    has_subquery: bool = False  # so each read needs a new native query
    expects_sequence: bool = False  # the program orders by integer keys, probably to get the newest or the oldest

    def __init__(self, cls: type[T], scope: Callable[[], Steps[Scope]], space: str) -> None:
        self.cls = cls
        self.scope = scope
        self.space = home_for(cls, space)  # of its keys and references

    def check_keys(self, keys: Iterable[str]) -> None:
        """Keys that the program has chosen, such as years, may well have a meaningful order."""
        if not self.expects_sequence or getattr(self.cls, "_dunlin_key_sequence", None):
            return
        if any(isinstance(number := typed_key(self.cls, key), int) and number in _RANDOM_KEYS for key in keys):
            raise error(
                "bad_call",
                f"the keys that create() gives a {self.cls.__name__} are random, so their order says nothing about its age; "
                f"declare `{self.cls._dunlin_key}: dunlin.Key[int] = dunlin.field(sequence=True)`, or order by a time"
            )

    def changed(self, news: dict[str, Any]) -> "Source[T]":
        made = object.__new__(Source)
        made.__dict__ = self.__dict__ | news
        return made


class _Selection(Generic[T]):
    """Each method returns a new query. Nothing is read, and no node starts, until you ask for a result."""

    _made: tuple[object, _native.Query] | None = None  # and its scope, which each run of the node has anew

    def __init__(self, source: Source[T], changes: tuple[_Change, ...] = ()) -> None:
        self._source = source
        self._changes = changes

    @property
    def _dunlin_source(self) -> Source[T]:
        """`keys_for` knows a query by this."""
        return self._source

    @overload
    def where(self, /, **conditions: object) -> "Query[T]": ...
    @overload
    def where(self, field: Set[V], /) -> "Condition[T, V]": ...
    @overload
    def where(self, field: _native.Counter | BoundedCounter, /) -> "Condition[T, int]": ...
    @overload
    def where(self, field: Q, /) -> "Query[T]": ...  # type: ignore[overload-overlap]
    @overload
    def where(self, field: V, /) -> "Condition[T, V]": ...
    @overload
    def where(self, field: Q, /, *others: Q, **conditions: object) -> "Query[T]": ...
    def where(self, /, *others: Any, **conditions: object) -> "Query[T] | Condition[T, Any]":
        """Selects the objects whose fields have these values. A Set must have the value as an element.

        It has the lookups of Django, as in `price__gte=5`, `title__icontains="x"` or `author__name="ada"`, and takes `Q`.
        One condition must be on an indexed field, unless the query is a `scan`. A type checker understands the other form,
        `where(Article.price).at_least(5)`.
        """
        others = tuple(one for one in others if one is not None) if others else ()
        names_field = others and not isinstance(others[0], Q)
        if names_field and (conditions or others[1:]):
            raise TypeError('where() needs a field, as in where(country="NO") or where(User.country).equals("NO")')
        if not (others or conditions):
            others = (Q(),)
        if names_field:
            return Condition(self, self._name_of(others[0]))
        cls, query, joins = self._source.cls, self, {}
        for path, value in conditions.items():
            name, how, plain = cls._dunlin_names.get(path) or _conditions.resolve(cls, path)
            if plain and plain.is_usual(value):
                query = narrowed = query._narrowed((_Native.compare, (name, how, plain.kind, value)), (plain,), how != "exact")
            elif plain or _conditions.is_test(cls, name, how):
                query = narrowed = query._with_condition(name, how, value)
            else:
                joins[path] = value
        if not (others or joins):
            return narrowed
        rest = Q(*others, **joins)
        return query._with_expression(rest)

    def exclude(self, /, *others: Q, **conditions: object) -> "Query[T]":
        """Selects the objects that `where` would leave out. As in Django, `exclude(year=2020)` keeps those with None."""
        return self.where(~Q(*others, **conditions))

    def order_by(self, field: object, *further: object, descending: bool = False) -> "Query[T]":
        """Orders the rows by up to 8 fields, the least value first. Name each as "created" or as `Article.created`.

        "-created" reverses one field, and `descending` all. It replaces an earlier order.
        """
        if type(descending) is not bool:
            require_argument("descending", descending, bool, "True or False")
        cls, names = self._source.cls, (field,) if type(field) is str and not further else tuple(map(self._name_of, (field, *further)))
        known = cls._dunlin_names.get((names, descending))
        if not known:
            known = _order_of(cls, names, descending)
            if len(cls._dunlin_names) < _conditions.NAMES_MAX:
                cls._dunlin_names[names, descending] = known
        return self._then(*known)

    def after(self, row: Row | tuple[str, Any]) -> "Query[T]":
        """For the next page. Pass the last row of the page before."""
        given: Any = row
        if hasattr(given, "key"):
            given = given.key, given.value
        if not isinstance(given, tuple | list) or len(given) != 2:
            raise TypeError(f"after() takes a row, which is a key and a value, and got {shown(row)}")
        return Query(self._source.changed({"after": (text(given[0], "key"), given[1])}), self._changes)

    def skip(self, count: int) -> "Query[T]":
        """Leaves out the first `count` rows."""
        count = count_of(count, "skip")
        return self._then((_Native.skip, (count,)), {"skip": count})

    def limit(self, count: int) -> "Query[T]":
        """Gives `count` rows at most. Without it, `rows` and `page` give all, and raise BadCall above 100,000."""
        count = count_of(count, "limit")
        return self._then((_Native.limit, (count,)), {"limit": count})

    @overload
    def __getitem__(self, at: slice) -> Page[T]: ...
    @overload
    def __getitem__(self, at: int) -> T: ...
    def __getitem__(self, at: slice | int) -> Page[T] | T:
        """`query[20:30]` reads the `page` of these rows at once, and `query[3]` one object, as `first` does."""
        if not (isinstance(at, slice) or hasattr(at, "__index__")):
            raise TypeError(f"a query takes a slice or a position, and got {shown(at)}; for a key, use node.get()")
        if isinstance(at, slice):
            return self._part(at).page()
        if (found := self._part(slice(at, operator.index(at) + 1)).first()) is None:
            raise IndexError(f"this query has no row {at}")
        return found

    def __contains__(self, sought: object) -> bool:
        """True if the query selects this object. It also takes a Ref, a key or a row."""
        source, cls = self._source, self._source.cls
        loop: Any = self
        if isinstance(sought, tuple):
            return any(row == sought for row in loop)
        try:
            name = key_for(cls, sought, source.space)
        except (TypeError, BadValue):
            return False
        if source.skip or source.after or source.limit is not None:
            found = next((one for one in self.objects() if key_of(one) == name), None)
        else:
            test = _native.Lookup.test(type_of(cls), "$key", "exact", "s", [name], False)
            found = self._joining((_Native.where, (test,))).first() if name else None
        return found == sought if isinstance(sought, Object) else found is not None

    def _part(self, at: slice) -> "Query[T]":
        start, stop = (usual if one is None else operator.index(one) for one, usual in ((at.start, 0), (at.stop, sys.maxsize)))
        if start < 0 or stop < 0 or at.step not in (None, 1):
            raise ValueError(f"a query takes no negative position and no step, and got {shown(at)}; reverse its order, or slice its page()")
        source = self._source
        stop = stop if source.limit is None else min(stop, source.limit)
        return self.skip(source.skip + start).limit(max(stop - start, 0))

    def without_total(self) -> "Query[T]":
        """Does not count the rows outside of the page. They then have `has_more`, but not `first` and `total`."""
        return self._then((_Native.without_total, ()), {"has_total": False})

    def _converted(self, page: _Page, total: LaterTotal | None = None) -> Rows:
        source = self._source
        rows = _rows(source, page[0])
        if source.expects_sequence:
            source.check_keys(row.key for row in rows)
        rows.has_more = page[1] + len(rows) < page[2]
        if total:
            vars(rows).update({} if source.after else {"first": page[1]}, _later=(total, len(rows), rows.has_more))
        elif source.has_total:
            rows.first, rows.total = page[1:3]
        return rows

    def _rows(self) -> Steps[Rows]:
        """Reads the rows. Without a limit it has all, and raises BadCall above 100,000."""
        return self._converted((yield self._made_in((yield from self._source.scope())).read()))

    def _page(self, *, blocks: bool) -> Steps[Page[T]]:
        """An attribute cannot be awaited, and a transaction or a shard may be gone when it is read. So those count at once."""
        source = self._source
        scope = yield from source.scope()
        query = self._made_in(scope)
        counts_later = blocks and source.has_total and LaterTotal.is_allowed and not running()
        counts_later = counts_later and isinstance(scope, _native.Space) and bool(name_of_space(scope))
        found, fields, is_counted = yield query.page(not counts_later)
        page = Page(_rules.objects_of(source.cls, scope, fields))
        total = None if is_counted else LaterTotal(source.cls, query)
        page._read_rows = lambda: self._converted(found(), total)
        if source.expects_sequence:
            source.check_keys(one.key() for one in fields)
        return page

    def page(self) -> Page[T]:
        """The objects of `rows`, as snapshots."""
        return wait(self._page(blocks=True))

    async def apage(self) -> Page[T]:
        """`page` for asyncio."""
        return await await_(self._page(blocks=False))

    rows, arows = twins(_rows)

    def first(self) -> T | None:
        """The object of the first row, as `get` returns it."""
        return wait(self._first())

    async def afirst(self) -> T | None:
        """`first` for asyncio."""
        return await await_(self._first())

    def last(self) -> T | None:
        """Like `first`, from the other end."""
        return wait(self._first(is_reversed=True))

    async def alast(self) -> T | None:
        """`last` for asyncio."""
        return await await_(self._first(is_reversed=True))

    def _first(self, *, is_reversed: bool = False) -> Steps[T | None]:
        source = self._source
        fields = yield (yield from self._make()).first(is_reversed)
        if source.cls._dunlin_key_type is int and not source.has_order and (is_reversed or isinstance(self, Objects)):
            source = source.changed({"expects_sequence": True})  # after a condition, first() often means "any"
        source.check_keys(one.key() for one in fields)
        return _rules.object_of(source.cls, (yield from source.scope()), fields[0]) if fields else None

    def _exists(self) -> Steps[bool]:
        """True if the query has a row."""
        return bool((yield (yield from self._make()).exists()))

    def _explain(self) -> Steps[Explanation]:
        """Reads the rows of one page, and says how."""
        return Explanation(*(yield (yield from self._make()).explain()))

    def _aggregate(self, field: object, *, by: object = None) -> Steps[Any]:
        """The Aggregate of a field. With `by`, a field or a tuple of them, it is a dict with one for each group."""
        cls, is_tuple = self._source.cls, isinstance(by, tuple | list)
        name, codec = field_of(cls, self._name_of(field))
        groups = [field_of(cls, self._name_of(one)) for one in (by if isinstance(by, tuple | list) else [by] * (by is not None))]
        read = _reader_of(tuple(of for _, of in groups))
        rows = yield (yield from self._make()).aggregate(compared_as(cls, name), [one for one, _ in groups])
        found = {(read(group),) if is_tuple and len(groups) == 1 else read(group): aggregate_of(codec, sums) for group, *sums in rows}
        return located(found if groups else found[None], self._source.space)

    def _part_of_aggregate(self, part: str, field: object, by: object) -> Steps[Any]:
        name = self._name_of(field)
        if part in ("sum", "average") and sum_of(field_of(self._source.cls, name)[1]) is None:
            raise TypeError(f"{part}() needs a field with numbers or durations, and not {name!r}")
        found = yield from self._aggregate(name, by=by)
        return {group: getattr(one, part) for group, one in found.items()} if isinstance(found, dict) else getattr(found, part)

    def _extreme(self, part: str, field: object, by: object) -> Steps[Any]:
        if by is not None:
            return (yield from self._part_of_aggregate(part, field, by))
        cls = self._source.cls
        name, codec = field_of(cls, self._name_of(field))
        found = yield (yield from self._make()).extreme(compared_as(cls, name), part == "max")
        return located(codec.from_native(found[0]), self._source.space) if found else None

    def _sum(self, field: object, *, by: object = None) -> Steps[Any]:
        """That part of `aggregate`. It is 0 without values."""
        return self._part_of_aggregate("sum", field, by)

    def _min(self, field: object, *, by: object = None) -> Steps[Any]:
        """That part of `aggregate`. None without values. For an indexed field, it reads one row of an index."""
        return self._extreme("min", field, by)

    def _max(self, field: object, *, by: object = None) -> Steps[Any]:
        """That part of `aggregate`. None without values. For an indexed field, it reads one row of an index."""
        return self._extreme("max", field, by)

    def _average(self, field: object, *, by: object = None) -> Steps[Any]:
        """That part of `aggregate`. None without values."""
        return self._part_of_aggregate("average", field, by)

    def _update(self, /, **fields: object) -> Steps[int]:
        """Sets these fields in each selected object, and returns their number. After an error, the changes so far stay.

        For a transactional class, the transaction that changes an object also tests it. For any other this is no lock: two
        callers may both find an object, and both change it. So there it raises BadCall if the query names one object, by
        its key or a Unique value, and tests one of these fields.
        """
        return self._write_each("update", fields)

    def _erase(self) -> Steps[int]:
        """Erases each selected object, and returns their number. It tests them as `update` does."""
        return self._write_each("erase", {})

    def _write_each(self, how: str, values: dict[str, object]) -> Steps[int]:
        query, scope, count = (yield from self._make()), (yield from self._source.scope()), 0
        states = _rules.values_for(self._source.cls, scope, values)
        selection = query.selection(f"{how}()")
        if values:
            _native.refuse_checked_update(states, query)
        if not _native.is_in_atomic():  # a view may show a page, and then change all objects that it selects
            yield from count_all(of=self._source.cls)
        if self._source.may_join and not (running() or _native.is_in_atomic()):
            if how == "erase" and (space := origin_in(scope)):
                declare_followers(self._source.cls, space)
            if (at_once := (yield _native.write_selected(scope, how, states, query))) is not None:
                return int(at_once)
        while fields := (yield query.next_selected(selection)):
            rows = [(one.key(), states, _native.life(one)) for one in fields]
            count += yield from _rules.write_rows(self._source.cls, scope, how, rows, selection=selection)
        return count

    exists, aexists = twins(_exists)
    explain, aexplain = twins(_explain)
    aggregate, aaggregate = twins(_aggregate)
    sum, asum = twins(_sum)
    min, amin = twins(_min)
    max, amax = twins(_max)
    average, aaverage = twins(_average)
    update, aupdate = twins(_update)
    erase, aerase = twins(_erase)

    def _count_by(self, field: object, *, limit: int | None = None) -> Steps[list[Counted]]:
        """How many objects have each value, or each element. The most frequent value comes first.

        Without a limit it has all values, and raises BadCall above 100,000.
        """
        field, codec = field_of(self._source.cls, self._name_of(field))
        query = self if limit is None else self.limit(limit)
        found, *_ = yield (yield from query._make()).count_by(field)
        return [Counted(located(codec.from_native(value), self._source.space), count) for value, count in found]

    count_by, acount_by = twins(_count_by)

    def objects(self) -> Loop[T]:
        """For a loop over the objects themselves, which are read a page at a time. A sharded space gives snapshots."""
        source = self._source

        def begin() -> Pages[T]:
            iteration: _native.Iteration | None = None
            seen = Seen() if source.has_order else None

            def read() -> Steps[list[T] | None]:
                nonlocal iteration
                iteration = iteration or (yield from self._make()).objects()
                scope = yield from source.scope()
                fields: list[_native.Field] = yield iteration.next()
                source.check_keys(field.key() for field in fields)
                new = [field for field in fields if seen.is_new(field.key())] if seen else fields
                return _rules.objects_of(source.cls, scope, new) if fields else None

            return read

        return Loop(begin, lambda one: one._dunlin_own_field.exists())

    def _with_condition(self, field: str, how: str, value: Any) -> "Query[T]":
        """An equality or a bound also gives the rows their values and their order."""
        cls, space, path = self._source.cls, self._source.space, f"{field}__{how}"
        if how in ("date", "date__exact") and isinstance(value, date):
            how, value = "date__range", (value, value)
        if how in _HALVES and isinstance(value, tuple | list) and len(value) == 2:  # two bounds can be watched
            return self._with_condition(field, _HALVES[how][0], value[0])._with_condition(field, _HALVES[how][1], value[1])
        if how != "exact" and how.removeprefix("date__") not in BOUNDS:
            return self._with_expression(Q(**{path: value}))
        change: _Change = (lambda query: query.where(condition(cls, path, value, space)), ())  # the class of a Ref may be defined later
        if how != "exact" and (value is None or how not in BOUNDS):
            change = _Native.where, (condition(cls, path, value, space),)
        return self._narrowed(change, (field_of(cls, field)[1],), how != "exact")

    def _with_expression(self, expression: Q) -> "Query[T]":
        cls, space = self._source.cls, self._source.space
        if expression._has_value(_Selection):
            return self._joining((lambda query: query.where(expression._lookup(cls, space)), ()), has_subquery=True)
        return self._joining((_Native.where, (expression._lookup(cls, space),)))

    def _joining(self, change: _Change, **news: bool) -> "Query[T]":
        return Query(self._source.changed({"may_join": True, **news}), self._changes)._narrowed(change, (), False)

    def _narrowed(self, change: _Change, codecs: tuple[Codec, ...], has_order: bool) -> "Query[T]":
        source = self._source
        if source.after and source.codecs and not source.is_sorted:  # that row is from the order of the last condition so far
            return Query(source, (change, *self._changes))
        return self._then(change, {} if source.is_sorted else {"codecs": codecs, "has_order": has_order})

    def _name_of(self, field: object) -> str:
        if isinstance(field, str):
            return field
        cls = self._source.cls
        known = cls._dunlin_names.get(id(field))
        if known and known[0] is field:
            return str(known[1])
        for name in (*cls._forms, cls._dunlin_key):
            if any(vars(base).get(name, cls) is field for base in cls.__mro__):
                cls._dunlin_names[id(field)] = field, name
                return name
        example = f"{cls.__name__}.{next(iter(cls._forms))}"
        raise error(
            "not_indexed", f"this is not a field of '{cls.__name__}'; name one as in {example}, or pass a dunlin.Q"
        )

    if not TYPE_CHECKING:  # which would take any name for an attribute

        def __getattr__(self, name: str) -> NoReturn:
            advice = ""
            if not name.startswith("_") and hasattr(Query, name):
                advice = "; call where() or order_by() first"
            elif not name.startswith("_") and hasattr(Objects, name):
                advice = "; call it right after all(...)"
            raise AttributeError(f"{type(self).__name__!r} object has no attribute {name!r}{advice}")

    def __bool__(self) -> bool:
        raise TypeError("a query has no truth value, because it has read nothing yet; call exists(), or await aexists()")

    def _make(self) -> Steps[_native.Query]:
        return self._made_in((yield from self._source.scope()))

    def _made_in(self, scope: Scope) -> _native.Query:
        """Threads share the result, so only a copy of it may be changed."""
        source, made = self._source, self._made
        if source.may_join:
            scope = in_transaction(scope)
        if not made or made[0] is not scope or source.has_subquery:
            query = scope.query(type_of(source.cls))
            for change, arguments in self._changes:
                change(query, *arguments)
            if after := source.after:
                query.after(after[0], _natives_of_row(source.codecs, checked(after[1], source.space)))
            made = self._made = scope, query
        return made[1]

    def _then(self, change: _Change, news: dict[str, Any]) -> "Query[T]":
        """Each request builds its queries anew, so this calls no Python function."""
        source, made = object.__new__(Source), object.__new__(Query)
        source.__dict__ = self._source.__dict__ | news
        made._source, made._changes = source, (*self._changes, change)
        return made


def _order_of(cls: type[Object], names: tuple[str, ...], descending: bool) -> tuple[_Change, dict[str, Any]]:
    """The arguments of `_then`."""
    fields = [(*field_of(cls, name.removeprefix("-")), descending != name.startswith("-")) for name in names]

    def order(query: _native.Query) -> None:
        for at, (stored, _, falls) in enumerate(fields):
            (query.then_by if at else query.order_by)(compared_as(cls, stored), falls)

    is_simple = len(fields) == 1 and type(fields[0][1]) is Codec  # the class of a Ref may not have been defined yet
    news = {"codecs": tuple(one[1] for one in fields), "is_sorted": True, "has_order": True, "expects_sequence": fields[0][0] == "$number"}
    return (_Native.order_by, fields[0][::2]) if is_simple else (order, ()), news


class Condition(Generic[T, V]):
    """A field, and the type of its values. Each method gives the query with that condition."""

    def __init__(self, of: _Selection[T], field: str) -> None:
        field_of(of._source.cls, field)  # refuses one that no query can use
        self._of = of
        self._field = field

    def equals(self, value: V) -> "Query[T]":
        """The field has this value. A Set has it as an element."""
        return self._of._with_condition(self._field, "exact", value)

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
        return iter(self._loop_of_keys())

    def __aiter__(self) -> AsyncIterator[str]:
        return aiter(self._loop_of_keys())

    def scan(self) -> "Objects[T]":
        """For a query that reads all objects. Its fields need not be indexed, and get no index."""
        return Objects(self._source.changed({"scans": True}), ((_Native.scan, ()),))

    def json(self) -> Loop[tuple[str, dict[str, Any]]]:
        """For a loop over each key and its object, as the gateway shows it."""

        def page(query: _native.Query, after: str) -> Steps[tuple[list[str], list[tuple[str, dict[str, Any]]], bool]]:
            keys, objects, has_more = yield query.keys_with_json(after, _PAGE)
            return keys, list(zip(keys, map(json.loads, objects), strict=True)), has_more

        return self._loop_by_keys(page)

    def _loop_of_keys(self) -> Loop[str]:
        def page(query: _native.Query, after: str) -> Steps[tuple[list[str], list[str], bool]]:
            keys = yield query.keys("", after, _PAGE)
            return keys, keys, len(keys) == _PAGE

        return self._loop_by_keys(page)

    def _loop_by_keys(self, page: Callable[[_native.Query, str], Steps[tuple[list[str], list[V], bool]]]) -> Loop[V]:
        """`page` gives the keys behind a key, a result for each, and whether more may follow."""

        def begin() -> Pages[V]:
            after: str | None = ""
            created: _native.CreatedKeys | None = None

            def read() -> Steps[list[V] | None]:
                nonlocal after, created
                if after is None:
                    return None
                query = yield from self._make()
                created = query.created_keys() if created is None else created
                keys, results, has_more = yield from page(query, after)
                after = keys[-1] if has_more else None
                return [one for key, one in zip(keys, results, strict=True) if key not in created] if created else results

            return read

        return Loop(begin)

    def _keys(self, *, prefix: str = "", after: AnyKey = "", limit: int | None = None) -> Steps[list[str]]:
        """The keys, in order. For the next page, pass the last one as `after`.

        Without a limit it has all, and raises BadCall above 100,000.
        """
        limit = None if limit is None else count_of(limit, "limit")
        last = text(after, "after") if type(after) is str else key_for(self._source.cls, after, self._source.space)  # any text is a position
        keys: list[str] = yield (yield from self._make()).keys(prefix, last, limit)
        return keys[:limit]  # the C++ half takes 0 as 1

    def _count(self, *, prefix: str = "") -> Steps[int]:
        """How many objects there are whose keys begin with `prefix`."""
        count: int = yield (yield from self._make()).count(prefix)
        return count

    keys, akeys = twins(_keys)
    count, acount = twins(_count)
    # Django's Paginator uses only a count() whose signature has no argument, not even an optional one.
    vars(count)["__signature__"] = vars(acount)["__signature__"] = inspect.signature(lambda self: None)


class _Cursor:
    """Reads the rows of a query, a page at a time."""

    def __init__(self, source: Source[Any], make: _Make) -> None:
        self._source = source
        self._make = make
        self._rest: _native.Query | None = None
        self._size = _PAGE
        self._seen = Seen() if source.has_order else None
        self._created: _native.CreatedKeys | None = None
        self._left = sys.maxsize if source.limit is None else source.limit

    def rows(self) -> Steps[list[Row] | None]:
        found = yield from self._read()
        return None if found is None else _rows(self._source, [row[:2] for row in found])

    def objects(self) -> Steps[list[tuple[str, dict[str, Any]]] | None]:
        found = yield from self._read()
        return None if found is None else [(key, json.loads(one)) for key, _, one in found if one != "null"]

    def _read(self) -> Steps[list[tuple[str, object, str]] | None]:
        if not self._left:
            return None
        rest = (self._rest or (yield from self._make())).copy()
        if self._created is None:
            self._created = rest.created_keys()
        rest.without_total()
        rest.limit(min(self._left, self._size))
        page: _Page = yield rest.read()
        rows, first, total, objects = page
        self._source.check_keys(key for key, _ in rows)
        if rows:  # the native value is exact, while a datetime has lost its nanoseconds
            key, value = rows[-1]
            self._rest = rest.copy()
            self._rest.skip(0)
            self._rest.after(key, value if isinstance(value, list) else [value])
            self._size = rest.rows_at_once(self._size)
        created = self._created or ()
        found = [
            (key, value, objects[at] if objects else "")
            for at, (key, value) in enumerate(rows)
            if key not in created and (not self._seen or self._seen.is_new(key))
        ]
        self._left = self._left - len(found) if first + len(rows) < total else 0
        return found


def _reader_of(codecs: tuple[Codec, ...]) -> Callable[[Any], Any]:
    """For the value of a row."""
    if len(codecs) < 2:
        return codecs[0].from_native if codecs else lambda _: None
    return lambda values: tuple(codec.from_native(one) for codec, one in zip(codecs, values, strict=True))


def _natives_of_row(codecs: tuple[Codec, ...], value: Any) -> list[object]:
    if len(codecs) > 1 and not (isinstance(value, tuple | list) and len(value) == len(codecs)):
        raise TypeError(f"after() needs a value for each of the {len(codecs)} fields of the order, and got {shown(value)}")
    return list(map(stored_native, codecs, value if len(codecs) > 1 else [value]))


@functools.lru_cache(1024)
def _row_class(name: str, space: str) -> type[Row]:
    """Its rows know the class and the space of their keys."""
    return type("Row", (Row,), {"__slots__": (), "_dunlin_of": (name, space), "__reduce__": lambda row: (Row, tuple(row))})


def _rows(source: Source[Any], found: list[tuple[str, object]]) -> Rows:
    codecs, row, new = source.codecs, _row_class(source.cls._name, source.space), tuple.__new__  # Row() takes twice as long
    if not codecs or (len(codecs) == 1 and type(codecs[0]) is Codec):
        return Rows(map(new, itertools.repeat(row), found))
    read = _reader_of(codecs)
    return Rows([new(row, (key, located(read(value), source.space))) for key, value in found])


class Query(_Selection[T]):
    """A loop over it gives all its rows, or as many as `limit` says. No object comes twice."""

    def __iter__(self) -> Iterator[Row]:
        return iter(Loop(lambda: _Cursor(self._source, self._make).rows))

    def __aiter__(self) -> AsyncIterator[Row]:
        return aiter(Loop(lambda: _Cursor(self._source, self._make).rows))

    def json(self) -> Loop[tuple[str, dict[str, Any]]]:
        """For a loop over each key and its object, as the gateway shows it."""
        return Loop(lambda: _Cursor(self._source, self._then((_Native.with_json, ()), {})._make).objects)

    def at_least(self, value: object) -> "Query[T]":
        """Keeps the rows whose value is this or greater."""
        return self._within("gte", value)

    def at_most(self, value: object) -> "Query[T]":
        """Keeps the rows whose value is this or less."""
        return self._within("lte", value)

    def scan(self) -> "Query[T]":
        """As that of Objects."""
        return self._then((_Native.scan, ()), {"scans": True})

    def watch(self) -> Watch[Rows]:
        """Gives the present rows, and then the rows after each change. It needs `limit`."""
        if self._source.scans:
            raise error("bad_call", "a scan cannot be watched; declare its fields as dunlin.Indexed")
        return Watch(wait(self._make()).watch(), self._converted)

    def _within(self, how: str, value: object) -> "Query[T]":
        def change(query: _native.Query) -> None:
            if not self._source.codecs:
                raise error("bad_call", "the rows of this query have no values; call order_by() first")
            codec = self._source.codecs[0]
            try:
                (query.at_least if how == "gte" else query.at_most)(codec.to_native(checked(value, self._source.space)))
            except (TypeError, ValueError, OverflowError):
                if not (number := as_number(codec, value)):
                    raise
                query.within(how, *number)

        return self._then((change, ()), {"has_order": True})

    def _count(self) -> Steps[int]:
        """How many rows there are, whatever `after`, `skip` and `limit` say."""
        count: int = yield (yield from self._make()).count_rows()
        return count

    def _rank(self, key: AnyKey) -> Steps[int | None]:
        """The place of an object, from 0. None if it is not among the rows."""
        rank: int | None = yield (yield from self._make()).rank(key_for(self._source.cls, key, self._source.space))
        return rank

    count, acount = twins(_count)
    rank, arank = twins(_rank)
