"""Rules: create, get, update and erase, in a space or at a holder. lib/rules/ does the work."""

import re
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple, TypeVar

from . import _native
from ._arguments import shown, text
from ._attempt import Scope, origin_in, running
from ._caller import warn
from ._declarations import NO_DEFAULT
from ._errors import NotFound, error
from ._forms import BoundedCounterForm
from ._object import Object, declare_followers, erase, key, refusal_of, type_of
from ._origins import read_from
from ._references import Ref, key_text, typed_key
from ._values import require
from ._waiting import Lasting, Steps

T = TypeVar("T", bound=Object)
_COUNTS = re.compile(r"(indexed<|map<.*[ ,])?(bounded_)?counter>*")


def object_of(cls: type[T], scope: Scope, field: _native.Field) -> T:
    made: T = read_from(origin_in(scope), cls._of(field))
    return made


def objects_of(cls: type[T], scope: Scope, fields: list[_native.Field]) -> list[T]:
    return _native.instances(cls, fields, (origin_in(scope), 0))


def _no_field(cls: type[Object], name: str) -> TypeError:
    if name == cls._dunlin_key:
        return TypeError(f"'{cls.__name__}.{name}' is the key of the object, which is given once, and cannot change")
    return TypeError(f"'{cls.__name__}' has no field {shown(name)}; it has {', '.join(cls._forms)}")


def _states(cls: type[Object], values: dict[str, object]) -> dict[str, Any]:
    states = {}
    for name, value in values.items():
        if name not in cls._forms:
            raise _no_field(cls, name)
        try:
            states[name] = cls._forms[name].state_of(value)
        except (TypeError, OverflowError, ValueError) as problem:
            raise refusal_of(cls, name, value, problem) from None
    return states


def life_of(of: Object) -> int | None:
    """None for an object from `open`, which stands for its key."""
    field = of._dunlin_own_field if of._dunlin_transactional else of._field
    return _native.life(field) if isinstance(field, _native.Field) else None


class Written(NamedTuple):
    """The result of a write request (lib/service/write_request.hpp)."""

    field: _native.Field | None
    token: str  # from a holder
    is_spread: bool
    is_made: bool
    outcome: bytes  # of a method


def written(scope: Scope, name: str, request: _native.Operation) -> Steps[Written]:
    done = Written(*(yield request))
    if isinstance(scope, _native.Scope) and (attempt := running()):
        attempt.note_change()
    if done.token and isinstance(scope, _native.Sharded):
        scope.note_change(done.field.key() if done.field else name, done.token, done.is_spread)
    return done


def _write(cls: type[T], scope: Scope, name: str, how: str, values: dict[str, object], life: int | None) -> Steps[T]:
    call = type_of(cls), name, how, _states(cls, values), life
    field = _native.write_now(scope, *call) if isinstance(scope, _native.Space) else None
    field = field or (yield from written(scope, name, _native.write(scope, *call))).field
    assert field
    return object_of(cls, scope, field)


def fill(cls: type[Object], scope: Scope, names: list[str], field: str, factory: Callable[[], object]) -> Steps[int]:
    """Gives the field a value in those objects that have none at that moment. Returns how many it has changed."""
    found = (yield from load(cls, scope, names)).values()
    requests = {
        key(one): _native.write(scope, type_of(cls), key(one), "fill", _states(cls, {field: factory()}), life_of(one))
        for one in found
        if not one._field.member(field).exists()
    }
    count = 0
    for name, request in requests.items():
        yield Lasting(request, None)
        try:
            done = Written(*request.result())
        except NotFound:
            if name in map(key, (yield from load(cls, scope, [name])).values()):  # so the target of a cascade is missing
                raise
        else:
            count += done.is_made
    return count


def _warn_of_first_counts(cls: type[Object], values: dict[str, object]) -> None:
    for field, value in values.items():
        form = cls._forms.get(field)
        if form and _COUNTS.fullmatch(form.name) and value:
            other = "claim the key first" if isinstance(form, BoundedCounterForm) else "give the class erase_wins=True"
            warn(
                f"create() gives the counter '{cls.__name__}.{field}' a first value. If two processes create the same "
                f"key at once, their values add up; leave out the key, or {other}"
            )


def create(cls: type[T], scope: Scope, name: str | None, values: dict[str, object]) -> Steps[T]:
    if name is None and "key" not in cls._forms:
        name = key_text(cls, values.pop("key", None))
    if name is not None:
        require(name, str)
        if not name.encode():
            raise error("bad_name", "the key is empty; leave it out to get a UUID")
    for field, declared in cls._dunlin_declared.items():
        if field not in values and (declared.default_factory or declared.default is not NO_DEFAULT):
            values[field] = declared.default_factory() if declared.default_factory else declared.default
    if name and not cls._dunlin_erase_wins:
        _warn_of_first_counts(cls, values)
    return _write(cls, scope, name or "", "create", values, None)


def update(of: T, scope: Scope, values: dict[str, object]) -> Steps[T]:
    for name in values:
        if isinstance(of._forms.get(name), BoundedCounterForm):
            raise TypeError(f"update() cannot set the BoundedCounter '{name}'; use deposit() and spend()")
    return _write(type(of), scope, key(of), "update", values, life_of(of))


def check_values(cls: type[Object], values: dict[str, object]) -> None:
    _states(cls, values)


def erase_stored(of: Object, scope: Scope) -> Steps[None]:
    kind, name = type_of(type(of)), key(of)
    if space := origin_in(scope):
        declare_followers(type(of), space)
    if of._dunlin_transactional or not isinstance(scope, _native.Space):
        yield from written(scope, name, _native.write(scope, kind, name, "erase", {}, life_of(of)))
    else:
        field = scope.local(kind, name) or (yield scope.open(kind, name))
        erase(object_of(type(of), scope, _native.tied(field, life_of(of))))


def is_unique_alone(cls: type[Object], field: str) -> bool:
    return field in cls._forms and cls._forms[field].rules.startswith(" unique") and not cls._dunlin_declared[field].unique_with


def get(cls: type[T], scope: Scope, name: str | None, values: dict[str, object]) -> Steps[T]:
    kind = type_of(cls)
    if name is None and list(values) == ["key"] and "key" not in cls._forms:
        name = key_text(cls, values.pop("key"))
    if len(values) != (name is None):
        raise TypeError(f"get() takes a key or one Unique field, as in get({cls.__name__}, key) or get({cls.__name__}, field=value)")
    if name is not None:
        require(name, str)
        name = name.encode(errors="backslashreplace").decode()
        field = scope.local(kind, name) if name and isinstance(scope, _native.Space) else None
        field = field and _native.tied(field, None)
        if field and not field.exists():
            if isinstance(scope, _native.Space) and scope.is_synced():
                raise error("not_found", f"{cls._name} {name!r:.80}: there is no such object")
            field = None
        return object_of(cls, scope, field or (yield _native.get_by_key(scope, kind, name)))
    [(by, value)] = values.items()
    form = cls._forms.get(by)
    if not form:
        raise _no_field(cls, by)
    if partners := cls._dunlin_declared[by].unique_with:
        raise error("bad_call", f"'{cls.__name__}.{by}' is unique only with {', '.join(partners)}; pass all their values")
    if not (form.codec and is_unique_alone(cls, by)):
        raise error("bad_call", f"'{cls.__name__}.{by}' is not a Unique field; use all({cls.__name__}).where({by}=...)")
    return object_of(cls, scope, (yield _native.get_by_value(scope, kind, by, form.codec.sought(value))))


def get_same(cls: type[T], scope: Scope, name: str, life: int | None) -> Steps[T]:
    """Like `get`, but not for a later object of the key."""
    field = _native.tied((yield from get(cls, scope, name, {}))._field, life)
    if not field.exists():
        raise error("not_found", f"{cls._name} {name!r:.80}: this object was erased, and another one has its key now")
    return object_of(cls, scope, field)


def load(cls: type[T], scope: Scope, keys: Iterable[Any]) -> Steps[dict[Any, T]]:
    is_typed = cls._dunlin_key_type is not str
    names = list(dict.fromkeys([key_text(cls, one) for one in keys] if is_typed else keys))
    try:
        loading = _native.load(scope, type_of(cls), names)
    except TypeError:
        for name in names:  # only now, because that takes time
            text(name, "key")
        raise
    fields: list[_native.Field] = yield loading
    found = map(_native.Field.key, fields)
    return dict(zip([typed_key(cls, one) for one in found] if is_typed else found, objects_of(cls, scope, fields), strict=True))


def class_of(refs: list[Ref[T]]) -> type[T]:
    targets: set[Any] = {one.target() if issubclass(one, Ref) else None for one in set(map(type, refs))}
    if len(targets) != 1 or None in targets:
        raise TypeError("load() takes references to one class, or a class and keys, as in load(User, keys)")
    found: type[T] = targets.pop()
    return found
