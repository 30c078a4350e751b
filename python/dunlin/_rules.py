"""Rules: create, get, update and erase, for one object or for many. lib/service/ does the work."""

from typing import Any, NamedTuple, TypeAlias, TypeVar, cast

from . import _native
from ._arguments import shown
from ._attempt import Scope, note_write, origin_in
from ._errors import Error, error
from ._located import checked
from ._object import Object, declare_followers, key, type_of
from ._origins import MAIN, home_of, note_removal, read_from
from ._references import Ref, home_for, key_for, typed_key
from ._waiting import Steps

T = TypeVar("T", bound=Object)
Row: TypeAlias = tuple[str, _native.Values, int | None]  # the key, the values of fields, and the life


def object_of(cls: type[T], scope: Scope, field: _native.Field) -> T:
    made: T = read_from(origin_in(scope), cls._of(field))
    return made


def objects_of(cls: type[T], scope: Scope, fields: list[_native.Field]) -> list[T]:
    return _native.instances(cls, fields, (origin_in(scope), 0))


def values_for(cls: type[Object], scope: Scope, values: dict[str, object]) -> _native.Values:
    return cls._dunlin_table.row(values, home_of(origin_in(scope)) if cls._dunlin_referring else MAIN)


def life_of(of: Object) -> int | None:
    """None for an object from `open`, which stands for its key."""
    field = of._dunlin_own_field
    return _native.life(field) if isinstance(field, _native.Field) else None


class Written(NamedTuple):
    """The result of a write request (lib/service/write_request.hpp)."""

    field: _native.Field | None
    token: str  # from a holder
    is_spread: bool
    is_made: bool
    outcome: bytes  # of a method


def _has_failed(request: _native.Operation) -> bool:
    try:
        if request.is_done():
            request.result()
    except Error:
        return True
    return False


def _outcome(request: _native.Operation) -> Steps[Any]:
    try:
        return (yield request)
    except GeneratorExit:
        note_write(is_made=not _has_failed(request))  # a call that was given up may still take effect
        raise


def written(scope: Scope, name: str, request: _native.Operation) -> Steps[Written]:
    done = Written(*(yield from _outcome(request)))
    note_write(is_made=done.is_made)
    if done.token:
        _note_changes(scope, [(done.field.key() if done.field else name, done.token, done.is_spread)])
    return done


def _note_changes(scope: Scope, of_holders: list[tuple[str, str, bool]]) -> None:
    """Only a holder gives a token."""
    for change in of_holders:
        cast(_native.Sharded, scope).note_change(*change)


def write(cls: type[T], scope: Scope, how: str, row: Row, sought: object = None) -> Steps[tuple[Any, bool]]:
    """Returns the object, if it has one, and False if `sought` has found it."""
    request = _native.write(scope, how, *row, sought)
    field, _, _, is_made, _ = request if isinstance(request, tuple) else (yield from written(scope, row[0], request))
    return field and object_of(cls, scope, field), is_made


def write_rows(cls: type[Object], scope: Scope, how: str, rows: list[Row], first: int | None = None, selection: _native.Selection | None = None) -> Steps[int]:
    """Returns how many were not left out. An error names the key of its row, or its number from `first` on."""
    if how == "erase" and (space := origin_in(scope)):
        declare_followers(cls, space)
    at = made = 0
    while at < len(rows):
        try:
            request = _native.write_many(scope, how, rows[at:], selection)
            ended, count, of_holders, failure = (yield from _outcome(request)) if isinstance(request, _native.Operation) else request
            note_write(is_made=count > 0)
            _note_changes(scope, of_holders)
            at, made = at + ended, made + count
            if failure:
                raise failure
        except Exception as problem:
            name_row(problem, f"key {shown(rows[at][0])}" if first is None else f"row {first + at}")
            raise
    return made


def name_row(problem: Exception, row: str) -> None:
    if len(problem.args) == 1 and isinstance(problem.args[0], str) and not isinstance(problem, KeyError):
        problem.args = (f"{problem} ({row})",)
    else:
        problem.add_note(f"at {row}")


def new_row(cls: type[Object], scope: Scope, name: str | None, values: dict[str, object]) -> Row:
    """`name` is from `key_for`."""
    if name == "":
        raise error("bad_name", "the key is empty; leave it out to get a UUID")
    return name or "", cls._dunlin_table.new_row(values, home_of(origin_in(scope)) if cls._dunlin_referring else MAIN), None


def changes_of(of: Object, values: dict[str, object], space: str) -> _native.Values:
    """For update(). The values may have the key, as those from plain() do."""
    if of._dunlin_key in values and key_for(type(of), values[of._dunlin_key], None) == key(of):
        values = {name: value for name, value in values.items() if name != of._dunlin_key}
    return of._dunlin_table.row(values, home_for(type(of), space) if of._dunlin_referring else MAIN)


def row_of(of: Object, scope: Scope, values: dict[str, object]) -> Row:
    return key(of), changes_of(of, values, home_of(origin_in(scope))), life_of(of)


def backfill_row(of: Object, scope: Scope, field: str, *, is_first: bool) -> _native.Values:
    """The value from its factory, or the converted one that the object reads as."""
    factory = of._dunlin_declared[field].default_factory
    return row_of(of, scope, {field: factory() if is_first and factory else getattr(of, field)})[1]


def erase(of: Object, scope: Scope) -> Steps[None]:
    if space := origin_in(scope):
        declare_followers(type(of), space)
    erased, _ = yield from write(type(of), scope, "erase", row_of(of, scope, {}))
    if erased is not None:
        note_removal(erased._dunlin_own_field, only_parts=True)


def is_unique_alone(cls: type[Object], field: str) -> bool:
    return field in cls._forms and cls._forms[field].rules.startswith(" unique") and not cls._dunlin_declared[field].unique_with


def require_one_winner(cls: type[Object], conditions: dict[str, object]) -> None:
    """For get_or_create(). Only a transaction or a unique value keeps concurrent callers from making an object each."""

    def has_value(field: str) -> bool:
        lookups = ("", "__exact", "__iexact") if cls._dunlin_declared[field].ignore_case else ("", "__exact")
        return any(conditions.get(field + lookup) is not None for lookup in lookups)

    unique = (field for field, form in cls._forms.items() if form.rules.startswith(" unique"))
    if not (cls._dunlin_transactional or any(all(map(has_value, (one, *cls._dunlin_declared[one].unique_with))) for one in unique)):
        raise error(
            "bad_call",
            f"get_or_create() by {', '.join(conditions)} could make several objects of '{cls.__name__}', because two nodes "
            "may both find none; pass a key or the value of a Unique field, or declare the class with transactional=True",
        )


def sought_by(cls: type[Object], by: str, value: object, space: str) -> tuple[str, object]:
    """A unique field, and the native of its value."""
    form = cls._forms.get(by)
    if not form:
        cls._dunlin_table.refuse_name(by)
    if partners := cls._dunlin_declared[by].unique_with:
        raise error("bad_call", f"'{cls.__name__}.{by}' is unique only with {', '.join(partners)}; pass all their values")
    if not (form.codec and is_unique_alone(cls, by)):
        raise error("bad_call", f"'{cls.__name__}.{by}' is not a Unique field; use all({cls.__name__}).where({by}=...)")
    return by, form.codec.sought(checked(value, space) if by in cls._dunlin_referring else value)


def get(cls: type[T], scope: Scope, sought: object, *, may_miss: bool = False) -> Steps[Any]:
    """An object in memory needs no wait, so it can also be read in an atomic."""
    if isinstance(scope, _native.Space) and sought and isinstance(sought, str) and (field := scope.local(type_of(cls), sought)):
        if (field := _native.tied(field, None)).exists():
            return object_of(cls, scope, field)
        if scope.is_synced() and may_miss:
            return None
        if scope.is_synced():
            raise error("not_found", f"{cls._name} {sought!r:.80}: there is no such object")
    found = yield _native.get(scope, type_of(cls), sought, may_miss)
    return found and object_of(cls, scope, found)


def get_same(cls: type[T], scope: Scope, name: str, life: int | None) -> Steps[T]:
    """Like `get`, but not for a later object of the key."""
    field = _native.tied((yield from get(cls, scope, name))._field, life)
    if not field.exists():
        raise error("not_found", f"{cls._name} {name!r:.80}: this object was erased, and another one has its key now")
    return object_of(cls, scope, field)


def load(cls: type[T], scope: Scope, keys: list[str]) -> Steps[dict[Any, T]]:
    fields = yield _native.load(scope, type_of(cls), list(dict.fromkeys(keys)))
    return by_typed_keys(cls, _native.instances_by_key(cls, fields, (origin_in(scope), 0)))


def by_typed_keys(cls: type[T], found: dict[str, T]) -> dict[Any, T]:
    return found if cls._dunlin_key_type is str else {typed_key(cls, name): one for name, one in found.items()}


def class_of(kinds: set[type]) -> Any:
    """For the classes of some references."""
    targets = {one.target() if issubclass(one, Ref) else None for one in kinds}
    if len(targets) != 1 or None in targets:
        raise TypeError("load() takes references to one class, or a class and keys, as in load(User, keys)")
    return targets.pop()
