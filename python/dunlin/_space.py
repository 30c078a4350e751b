"""Spaces: where objects live."""

import contextlib
import dataclasses
import functools
import itertools
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextvars import ContextVar
from typing import Any, TypeAlias, TypeVar, cast, overload

from . import _native, _rules
from ._arguments import Duration, require_argument, seconds, text, typed, whole
from ._attempt import (
    Scope,
    in_transaction,
    origin_in,
    read_once,
    refuse_in_transaction,
    running,
)
from ._declarations import Declared
from ._errors import Error, error
from ._life import Life, Part
from ._located import checked
from ._object import (
    Object,
    is_snapshot,
    place_of,
    require_object,
    type_of,
)
from ._object import key as key_of
from ._origins import MAIN, name_of_space, origin, read_from
from ._places import space_of
from ._query import Objects, Query, Source
from ._receipt import Atomic, Receipt, ReceiptWithShards
from ._references import AnyKey, Ref, key_for, keys_for, take_key, typed_key
from ._threads import not_inherited
from ._totals import count_all
from ._waiting import (
    Lasting,
    Steps,
    await_,
    only,
    take_turns,
    twins,
    wait,
)
from ._watch import Change, Watch

T = TypeVar("T", bound=Object)
_RowAt: TypeAlias = tuple[type[Object], Scope, _rules.Row]
_LOADS_MAX = 256  # at a time, so that the limit of the memory is checked in between
_ROWS_MAX = 256  # at a time
_SHARD_TOKENS_MAX = 32


@dataclasses.dataclass
class _Method:
    """One call of a method at a holder."""

    shard: _native.Space
    atomic: Atomic | None = None
    has_ended: bool = False  # a task that it has begun may live on

    def is_in_atomic(self) -> bool:
        return self.atomic is not None and self.atomic._open is not None


_method: ContextVar[_Method | None] = not_inherited(ContextVar("dunlin.method", default=None), None)
running_method = _method.get


def _refuse_query(objects: object, call: str) -> None:
    if isinstance(objects, Objects | Query):
        raise TypeError(f"{call}_many() takes objects; for a query, call its own {call}()")


def _write_each(how: str, elements: Iterable[Any], row_of: Callable[[Any], Steps[_RowAt]]) -> Steps[int]:
    """Gathers the rows that follow each other in one place. If Python refuses one, those before it are still written."""
    rest, count, at = iter(read_once(elements)), 0, 0
    size = 1 if running() or _native.is_in_atomic() else _ROWS_MAX  # there, a generator sees the earlier rows for free
    while True:
        some, refusal = [], None
        try:
            for element in itertools.islice(rest, size):
                some.append((yield from row_of(element)))
        except Exception as problem:  # noqa: BLE001
            refusal = problem
        for (cls, scope), group in itertools.groupby(some, lambda one: one[:2]):
            rows = [one[2] for one in group]
            count += yield from _rules.write_rows(cls, scope, how, rows, at)
            at += len(rows)
        if refusal:
            _rules.name_row(refusal, f"row {at}")
            raise refusal
        if len(some) < size:
            return count


class Space:
    """A set of objects with one history. A node is its own space `main`, and each shard is a space."""

    def __init__(self, of: Part[_native.Space] | _native.Space) -> None:
        self._of = of
        self._home = (of.space if isinstance(of, Part) else name_of_space(of)) or MAIN  # of the keys that it takes

    @property
    def name(self) -> str:
        """Its name. That of a node is "main"."""
        return self._now().name()

    def open(self, cls: type[T], key: AnyKey) -> T:
        """The object with this key. One that was never written is empty. It waits only if it must read the file, and
        for the cluster once after a start.

        Raises BadValue unless the key has 1 to 512 bytes of UTF-8.
        """
        return self._local(cls, key) or wait(self._open(cls, key))

    async def aopen(self, cls: type[T], key: AnyKey) -> T:
        """`open` for asyncio."""
        return self._local(cls, key) or await await_(self._open(cls, key))

    def open_many(self, cls: type[T], keys: Iterable[AnyKey]) -> list[T]:
        """Like `open` for each key, in their order. The objects that are not in memory are loaded together."""
        keys, found = self._local_many(cls, keys)
        return found if all(found) else wait(self._open_missing(cls, keys, found))

    async def aopen_many(self, cls: type[T], keys: Iterable[AnyKey]) -> list[T]:
        """`open_many` for asyncio."""
        keys, found = self._local_many(cls, keys)
        return found if all(found) else await await_(self._open_missing(cls, keys, found))

    def create(self, cls: type[T], key: AnyKey | None = None, /, **fields: object) -> T:
        """Makes an object with these values and the defaults, in one atomic. Without a key, it gets a random one.

        Raises Taken if the key or a Unique value is in use, and NotFound if the target of a cascade is missing.
        """
        return wait(self._create(cls, key, fields))

    async def acreate(self, cls: type[T], key: AnyKey | None = None, /, **fields: object) -> T:
        """`create` for asyncio."""
        await take_turns()
        return await await_(self._create(cls, key, fields))

    def get(self, what: type[T] | Ref[T], key: AnyKey | None = None, /, **unique: object) -> T:
        """The object with this key, or with this value of a Unique field, or that a Ref names. Raises NotFound.

        Several fields, or a key and fields, are conditions as in `where`. Raises BadCall if several objects meet them.
        """
        found = self._existing(what, key, unique)
        return wait(self._find(what, key, unique)) if found is None else found

    async def aget(self, what: type[T] | Ref[T], key: AnyKey | None = None, /, **unique: object) -> T:
        """`get` for asyncio."""
        if unique:
            await take_turns()
        found = self._existing(what, key, unique)
        return await await_(self._find(what, key, unique)) if found is None else found

    def get_or_create(
        self, cls: type[T], key: AnyKey | None = None, /, *, defaults: Mapping[str, object] | None = None, **fields: object
    ) -> tuple[T, bool]:
        """The object with this key or these values, and True if this call has created it, with these and the `defaults`.

        Concurrent callers get the same object. So it raises BadCall unless the values are unique, or the class is transactional.
        """
        steps = functools.partial(self._get_or_create, cls, key, fields, defaults or {})
        return place_of(cls).get_or_create(self._of, steps)

    async def aget_or_create(
        self, cls: type[T], key: AnyKey | None = None, /, *, defaults: Mapping[str, object] | None = None, **fields: object
    ) -> tuple[T, bool]:
        """`get_or_create` for asyncio."""
        steps = functools.partial(self._get_or_create, cls, key, fields, defaults or {})
        return await place_of(cls).aget_or_create(self._of, steps)

    def update(self, of: T, /, **fields: object) -> T:
        """Sets these fields in one atomic, also Unique ones, and returns the object. `of` may be a snapshot.

        Raises Taken if a Unique value is in use, and NotFound if the object does not exist. Unless the class is
        transactional, it raises TypeError for a new value of a counter or a list.
        """
        values, changed = self._update_now(of, fields)
        return changed or wait(self._update(of, values))

    async def aupdate(self, of: T, /, **fields: object) -> T:
        """`update` for asyncio."""
        await take_turns()
        values, changed = self._update_now(of, fields)
        return changed or await await_(self._update(of, values))

    def erase(self, of: Object, /) -> None:
        """Like `dunlin.erase`, but also for a snapshot, and for a class with a sharded space."""
        wait(self._erase(of))

    async def aerase(self, of: Object, /) -> None:
        """`erase` for asyncio."""
        await await_(self._erase(of))

    @overload
    def load(self, refs: Iterable[Ref[T] | None], /) -> dict[Any, T]: ...
    @overload
    def load(self, cls: type[T], keys: Iterable[AnyKey], /) -> dict[Any, T]: ...
    def load(self, what: Any, keys: Iterable[AnyKey] | None = None, /) -> dict[Any, Any]:
        """Snapshots of many objects, by their keys. Missing ones are left out."""
        cls, names, found = self._load_now(what, keys)
        return wait(self._load(cls, names)) if found is None else found

    @overload
    async def aload(self, refs: Iterable[Ref[T] | None], /) -> dict[Any, T]: ...
    @overload
    async def aload(self, cls: type[T], keys: Iterable[AnyKey], /) -> dict[Any, T]: ...
    async def aload(self, what: Any, keys: Iterable[AnyKey] | None = None, /) -> dict[Any, Any]:
        """`load` for asyncio."""
        await take_turns()
        cls, names, found = self._load_now(what, keys)
        return await await_(self._load(cls, names)) if found is None else found

    def declare(self, cls: type[T]) -> type[T]:
        """Makes a type known before its first use, for example to an import. It can decorate the class."""
        place_of(cls).declare(self._of, type_of(cls))
        return cls

    def all(self, cls: type[T]) -> Objects[T]:
        """All objects of a class, to list, count or query them. It reads nothing yet."""
        return Objects(Source(cls, functools.partial(place_of(cls).scope, self._of), self._home))

    def atomic(self) -> Atomic:
        """For a with statement. Inside, you may open objects, but not wait for anything else. An inner one joins the outer."""
        if running():
            refuse_in_transaction("atomic()", "a transaction is already atomic, so remove the with block")
        of, method = self._of, _method.get()
        space = of.native if isinstance(of, Part) and of.life.node else self._now()
        if method and space.name() == "main":  # so a method is the same with shards and without
            space = method.shard
        if not (space.is_synced() or _native.is_in_atomic()):  # open() cannot wait for the cluster inside
            wait(only(space.sync()))
        atomic = Atomic(space)
        if method and space is method.shard and not method.is_in_atomic():
            method.atomic = atomic
        return atomic

    def receipt(self) -> Receipt:
        """Stands for all changes that this process has made in the space so far.

        That of a node also covers the classes that name a sharded space.
        """
        of, method, space = self._of, _method.get(), self._now()
        if isinstance(of, Part) and (method or of.life.shard_changes) and space.name() == "main":
            return ReceiptWithShards(space.seal(), method.shard.seal() if method else None, of.life.shard_changes)
        return Receipt(space.seal())

    @typed
    def watch(self, what: type[Object] | Object, *, saved: bool = False) -> Watch[Change]:
        """Reports the changes of all objects of a class. For one object, the first report comes at once.

        With `saved`, a change is reported only when it is on disk.
        """
        refuse_in_transaction("watch()")
        if isinstance(what, Query):
            raise TypeError("watch() takes a class or an object; to watch a query, call its own watch()")
        if isinstance(what, Object):
            return Watch(_native.watch_object(what._field, saved), Change._make)
        return place_of(what).watch(self._of, type_of(what), saved)

    def _reach(self, token: str | None, timeout: Duration = 5) -> Steps[None]:
        """Waits until the changes of a receipt's token have arrived here. Raises TimedOut after `timeout` seconds."""
        own, *of_shards = (token or "").split(".", _SHARD_TOKENS_MAX)
        yield (yield from self._get()).reach(own, seconds(timeout))
        for one in of_shards:
            yield from self._reach_in_shard(one, seconds(timeout))

    def _reach_in_shard(self, token: str, timeout: float) -> Steps[None]:
        for part in list(self._of.life.sharded.values()) if isinstance(self._of, Part) else ():
            reaching = (yield from part.get()).reach(token, timeout)
            yield Lasting(reaching, None)
            try:
                reaching.result()
                return
            except Error as failure:
                if failure.code != "bad_token":
                    raise
        raise error("bad_token", "a part of this token is damaged, or is of a sharded space that this program lacks")

    def _ready(self) -> Steps[None]:
        """Waits until the disk has caught up, after an Overloaded."""
        yield (yield from self._get()).ready()

    def _close(self) -> Steps[None]:
        """Saves the space, and frees its memory. Its replica stays in the file, and `node.space(name)` opens it again.

        Afterwards, this handle and its objects raise Stopped. Without a data file, it does the same as `drop()`.
        """
        return self._end("close()", _native.Space.close)

    def _drop(self, *, copies_left: int = 1, everywhere: bool = False, timeout: Duration = 10) -> Steps[None]:
        """Like `close`, but deletes the replica of this process, when `copies_left` other nodes have confirmed theirs.

        If too few do, it raises an Error with the code "last_copy", and the space stays usable.
        With `everywhere`, it deletes the space for good at all workers and members, also at those that are away.
        `copies_left=0` does that too, but raises BadCall while another process has opened the space.
        """
        count, time = whole(copies_left, "copies_left", 0, 1 << 32), seconds(timeout)
        require_argument("everywhere", everywhere, bool, "True or False")
        return self._end("drop()", lambda space: space.drop(count, everywhere, time))

    def _end(self, call: str, begin: Callable[[_native.Space], _native.Operation]) -> Steps[None]:
        refuse_in_transaction(call)
        of = self._of
        if not isinstance(of, Part) or of.space in (None, "main"):
            raise error("bad_call", f"{call} is for a space from node.space(name), not for 'main' or a shard; to end a node, call stop()")
        assert of.space
        space = yield from of.get()
        yield from count_all()
        was_open, ending = not space.has_ended(), begin(space)
        if was_open:
            of.life.spaces.discard(of.space)  # the stop of the node would open it again, also if the caller gives up now
        yield Lasting(ending, None)
        if space.has_ended():
            of.life.forget_space(of.space, self)
        else:
            of.life.spaces.add(of.space)
        ending.result()

    def _has_ended(self) -> bool:
        return isinstance(self._of, Part) and bool(self._of.life.node) and self._of.native.has_ended()

    def _backfill(self, cls: type[Object], field: str) -> Steps[int]:
        """Gives a new field its first values, or rewrites those that it has under the type in `was`. Returns how many objects changed.

        It calls the default_factory for each object that has no value in the field. To rewrite values, all members must run the
        new program. The changes are saved when it returns. If it is interrupted, call it again: it goes on with the others.
        """
        refuse_in_transaction("backfill()")
        scope, declared = (yield from self._scope(cls)), cls._dunlin_declared.get(field, Declared())
        run = _native.backfill(scope, type_of(cls), declared.stored_as or text(field, "field"))
        try:
            rows: list[_native.Values] = []
            while lacking := (yield _native.backfill_step(scope, type_of(cls), run, rows)):
                rows = [_rules.backfill_row(_rules.object_of(cls, scope, one), scope, field, is_first=is_first) for one, is_first in lacking]
        finally:
            count = run.end()
        return count

    def _create_many(self, cls: type[Object], rows: Iterable[Mapping[str, object]], /) -> Steps[int]:
        """Calls `create` for each dict of values, which may have the key too. Returns their number.

        It takes the rows as it needs them. After an error, the objects so far stay, unless an atomic or a transaction undoes them.
        """
        return self._create_each("create", cls, rows)

    def _create_missing(self, cls: type[Object], rows: Iterable[Mapping[str, object]], /) -> Steps[int]:
        """Like `create_many`, but as `get_or_create` would: it leaves out the keys that exist, and needs no other node."""
        return self._create_each("create_missing", cls, rows)

    def _create_each(self, how: str, cls: type[Object], rows: Iterable[Mapping[str, object]]) -> Steps[int]:
        if isinstance(rows, Mapping):
            raise TypeError("this call takes several dicts; for one, use create() or get_or_create()")

        def new_row(given: Mapping[str, object]) -> Steps[_RowAt]:
            values = {**given}
            name = self._take_key(cls, None, values)
            scope = yield from self._scope_to_create(cls, name)
            return cls, scope, _rules.new_row(cls, scope, name, values)

        return _write_each(how, rows, new_row)

    def _update_many(self, objects: Iterable[Object | tuple[Object, Mapping[str, object]]], /, **fields: object) -> Steps[int]:
        """Calls `update` for each object, or for each pair of an object and its own values. Returns how many still existed."""
        fields = {name: list(read_once(value)) if isinstance(value, Iterator) else value for name, value in fields.items()}  # each object reads them

        def row_of(given: Any) -> Steps[_RowAt]:
            one, own = given if isinstance(given, tuple) else (given, {})
            scope, values = (yield from self._scope_of(one, "update_many")), {**fields, **own}
            return type(one), scope, _rules.row_of(one, scope, values)

        _refuse_query(objects, "update")
        return _write_each("update", objects, row_of)

    def _erase_many(self, objects: Iterable[Object], /) -> Steps[int]:
        """Calls `erase` for each object. Returns their number."""

        def row_of(one: Object) -> Steps[_RowAt]:
            scope = yield from self._scope_of(one, "erase_many")
            return type(one), scope, _rules.row_of(one, scope, {})

        _refuse_query(objects, "erase")
        return _write_each("erase", objects, row_of)

    create_many, acreate_many = twins(_create_many)
    create_missing, acreate_missing = twins(_create_missing)
    update_many, aupdate_many = twins(_update_many)
    erase_many, aerase_many = twins(_erase_many)
    backfill, abackfill = twins(_backfill)
    reach, areach = twins(_reach)
    ready, aready = twins(_ready)
    close, aclose = twins(_close)
    drop, adrop = twins(_drop)

    def _get(self) -> Steps[_native.Space]:
        return space_of(self._of)

    @contextlib.contextmanager
    def _as_shard_of_method(self) -> Iterator[None]:
        before = _method.set(method := _Method(self._now()))
        try:
            yield
        finally:
            method.has_ended = True
            _method.reset(before)

    def _take_key(self, cls: type[Object], key: object, values: dict[str, object]) -> str | None:
        type_of(cls)  # refuses what is no class of objects
        return take_key(cls, key, values, self._home)

    def _scope(self, cls: type[Object], key: object = None) -> Steps[Scope]:
        return place_of(cls).scope(self._of, key)

    def _scope_to_create(self, cls: type[Object], key: object) -> Steps[Scope]:
        scope = yield from self._scope(cls, key)
        return scope if key is not None else in_transaction(scope)

    def _scope_of(self, of: Object, call: str) -> Steps[Scope]:
        require_object(of, call)
        scope = yield from self._scope(type(of), key_of(of))
        came_from = origin(of)[0]
        if (space := origin_in(scope)) and came_from is not space:
            if came_from is None:  # a holder has sent it
                is_same = not is_snapshot(of) or not name_of_space(space)
            else:
                is_same = isinstance(came_from, _native.Space) and came_from.name() == space.name()
            if not is_same:
                raise error("bad_call", f"this {type(of).__name__} is not an object of the space '{space.name()}'")
        return scope

    def _create(self, cls: type[T], key: AnyKey | None, fields: dict[str, object]) -> Steps[T]:
        name = self._take_key(cls, key, fields)
        scope = yield from self._scope_to_create(cls, name)
        made: T = (yield from _rules.write(cls, scope, "create", _rules.new_row(cls, scope, name, fields)))[0]
        return made

    def _find(self, what: type[T] | Ref[T], key: AnyKey | None, unique: dict[str, object]) -> Steps[T]:
        if what is None:
            raise TypeError("get() got None; test an optional Ref before you follow it")
        if isinstance(what, Ref) and key is not None:
            raise TypeError("get() got a Ref and a key; leave out one")
        cls: type[T] = what.target() if isinstance(what, Ref) else what
        if type(key) is str:  # a key from a request may have a lone surrogate, and is then not found
            key = key.encode(errors="backslashreplace").decode()
        name = self._take_key(cls, what if isinstance(what, Ref) else key, unique)
        scope = yield from self._scope(cls, name)
        if name is None and not unique:
            raise TypeError(f"get() takes a key or one Unique field, as in get({cls.__name__}, key) or get({cls.__name__}, field=value)")
        if name is not None and unique:
            if not isinstance(typed_key(cls, name), cls._dunlin_key_type):  # a condition would refuse it
                raise error("not_found", f"{cls._name} {name!r:.80}: there is no such object")
            unique[cls._dunlin_key or ("key" if "pk" in cls._forms else "pk")] = name
        sought = yield from self._sought(cls, name, unique, is_direct=len(unique) < 2)
        if (own := in_transaction(scope)) is not scope and isinstance(sought, str):  # it may have created the object
            if (stored := (yield from _rules.get(cls, scope, sought, may_miss=True))) is not None:
                return cast("T", stored)
            scope = own
        found: T = yield from _rules.get(cls, scope, sought)
        return found

    def _sought(self, cls: type[T], name: str | None, fields: dict[str, object], *, is_direct: bool) -> Steps[object]:
        """For the C++ half: a key, a unique field with its value, or the names of some fields with a query for them."""
        if is_direct:
            return _rules.sought_by(cls, *next(iter(fields.items())), self._home) if fields else name
        folded = [name for name, one in cls._dunlin_declared.items() if one.ignore_case]
        conditions = {name + "__iexact" * (name in folded and v is not None): v for name, v in fields.items()}
        return ", ".join(fields), (yield from self.all(cls).where(**dict(sorted(conditions.items())))._make())

    def _get_or_create(self, cls: type[T], key: AnyKey | None, fields: dict[str, object], defaults: Mapping[str, object]) -> Steps[tuple[T, bool]]:
        fields = dict(fields)
        name = self._take_key(cls, key, fields)
        if (name is None) == (not fields):
            raise TypeError("get_or_create() takes either a key or fields to look for; pass other values as defaults={...}")
        scope = yield from self._scope(cls, name)
        is_direct = len(fields) < 2 and all(v is not None and _rules.is_unique_alone(cls, field) for field, v in fields.items())
        sought = yield from self._sought(cls, name, fields, is_direct=is_direct)
        if not is_direct:
            _rules.require_one_winner(cls, fields)
        if (found := (yield from _rules.get(cls, scope, sought, may_miss=True))) is not None:  # so no factory runs in vain
            return found, False
        values = {field: value for field, value in fields.items() if field in cls._forms} | dict(defaults)  # without lookups
        name = self._take_key(cls, None, values) if name is None else name
        return (yield from _rules.write(cls, scope, "create", _rules.new_row(cls, scope, name, values), sought))

    def _update_now(self, of: T, fields: dict[str, object]) -> tuple[_native.Values, T | None]:
        """Converts the values. It also gives the changed object, unless that needs `_update`."""
        if not isinstance(of, Object):
            require_object(of, "update")
        part, values = self._of, _rules.changes_of(of, fields, self._home)
        if isinstance(part, Part) and part.life.node and not running():
            return values, _native.update_at_once(part.native, of, values)
        return values, None

    def _update(self, of: T, values: _native.Values) -> Steps[T]:
        scope = in_transaction((yield from self._scope_of(of, "update")))
        changed: T = (yield from _rules.write(type(of), scope, "update", (key_of(of), values, _rules.life_of(of))))[0]
        return changed

    def _erase(self, of: Object) -> Steps[None]:
        yield from _rules.erase(of, (yield from self._scope_of(of, "erase")))

    def _load_now(self, what: Any, keys: Iterable[AnyKey] | None) -> tuple[Any, list[str], dict[Any, Any] | None]:
        """The class and the keys. It also gives the objects, unless that needs `_load`."""
        if keys is None:
            keys = [] if isinstance(what, type) else [one for one in read_once(what) if one is not None]
            if not keys and not isinstance(what, type):
                return None, [], {}
            what = _rules.class_of(set(map(type, keys)))
        kind = type_of(what)
        names, space = keys_for(what, keys, self._home), self._space_in_memory(what)
        found = _native.load_at_once(space, what, kind, names) if space else None
        return what, names, found and _rules.by_typed_keys(what, found)

    def _load(self, cls: type[T], names: list[str]) -> Steps[dict[Any, T]]:
        return (yield from _rules.load(cls, (yield from self._scope(cls)), names))

    def _space_in_memory(self, cls: type[Object]) -> _native.Space | None:
        """The space that has the objects of a class, if a call may read them there without any step."""
        of = self._of
        is_direct = isinstance(of, Part) and of.life.node and not (cls._dunlin_sharded or (cls._dunlin_transactional and running()))
        return of.native if is_direct else None  # type: ignore[union-attr]

    def _now(self) -> _native.Space:
        return self._of.now() if isinstance(self._of, Part) else self._of

    def _local(self, cls: type[T], key: AnyKey) -> T | None:
        """The hot path of each request. `_open` reports what is wrong with the arguments."""
        of = self._of
        try:
            if isinstance(of, Part):
                if not of.life.node or cls._dunlin_sharded:
                    return None
                of = of.native
            if type(key) is not str or cls._dunlin_key_type is not str:
                key = key_for(cls, key, self._home)
            return of.instance(cls, cls._type, key)  # type: ignore[arg-type]
        except (TypeError, AttributeError):
            return None

    def _existing(self, what: type[T] | Ref[T], key: object, unique: dict[str, object]) -> T | None:
        """`get` for an object in memory. `_find` has the other cases, and reports what is wrong with the arguments."""
        field = ""
        cls: Any = what
        try:
            if isinstance(what, Ref) and key is None:
                cls, key = what.target(), what
            if unique:
                [(field, value)] = unique.items()
                if key is not None:
                    return None
                key = cls._forms[field].codec.sought(checked(value, self._home) if field in cls._dunlin_referring else value)
            elif type(key) is not str or cls._dunlin_key_type is not str:
                key = key_for(cls, key, self._home)
            if space := self._space_in_memory(cls):
                return space.existing(cls, cls._type, field, key)
            if not field:
                copy: T | None = cls._dunlin_place.existing_copy(self._of, cls, key)
                return copy
        except (TypeError, AttributeError, KeyError, ValueError, OverflowError):
            pass
        return None

    def _local_many(self, cls: type[T], keys: Iterable[AnyKey]) -> tuple[list[Any], list[Any]]:
        """The keys, and what `_local` gives for each."""
        of, kind = self._of, type_of(cls)
        names = keys_for(cls, keys, self._home)
        if not isinstance(of, Part):
            return names, of.instances(cls, kind, names)
        return names, of.native.instances(cls, kind, names) if of.life.node and not cls._dunlin_sharded else [None] * len(names)

    def _open_missing(self, cls: type[T], keys: list[Any], found: list[Any]) -> Steps[list[T]]:
        cold = [at for at, one in enumerate(found) if one is None]
        for first in range(0, len(cold), _LOADS_MAX):
            some = cold[first : first + _LOADS_MAX]
            for at, one in zip(some, (yield from self._open_together(cls, [keys[at] for at in some])), strict=True):
                found[at] = one
        return found

    def _open(self, cls: type[T], key: AnyKey) -> Steps[T]:
        type_of(cls)  # refuses what is no class of objects
        return (yield from self._open_together(cls, [key_for(cls, key, self._home)]))[0]

    def _open_together(self, cls: type[T], keys: list[str]) -> Steps[list[T]]:
        kind = type_of(cls)
        space = yield from cls._dunlin_place.space_to_open(self._of, keys)
        if all(local := [space.instance(cls, kind, key) for key in keys]):  # so a method can open them in its atomic
            return local  # type: ignore[return-value]
        opened = []
        for load in [space.open(kind, key, len(keys) == 1) for key in keys]:  # all begin before the first is awaited
            field = yield load
            opened.append(read_from(space, cls._of(field)))
        return opened


def named_space(life: Life, name: str, copies: int | None) -> Space:
    """The same handle each time, until the space is closed or dropped."""

    def of(node: _native.Node) -> _native.Space:
        space = node.space(name, copies or 0)
        life.spaces.add(name)  # only a valid name, because the stop asks each of these spaces
        return space

    life.forget_if_ended(name)
    found: Space | None = life.space_handles.get(name, {}).get(copies)
    if found is None:
        made = Space(Part(life, of, name))
        found = life.space_handles.setdefault(name, {}).setdefault(copies, made)
    return found
