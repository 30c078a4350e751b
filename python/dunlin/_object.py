"""Objects: turns the annotations of a class into a type of dunlin."""

import collections
import dataclasses
import functools
import importlib
import inspect
import operator
import typing
import weakref
from collections.abc import Iterable, Iterator
from typing import Annotated, Any, ClassVar, Protocol, Self, TypeAlias, TypeVar
from uuid import UUID

from . import _native
from ._arguments import SECRET, shown, text
from ._attempt import running
from ._collections import List, Map, Presence, Set
from ._declarations import (
    NO_DEFAULT,
    Declared,
    check_target,
    pair_words,
    refs_in,
    rules_of,
    take_limits,
    target_of,
)
from ._errors import FIELD_NAMES, BadType, NotFound, error
from ._fields import BoundedCounter, Expiry, Text
from ._forms import (
    BoundedCounterForm,
    CounterForm,
    EphemeralForm,
    ExpiryForm,
    Form,
    ListForm,
    MapForm,
    ObjectForm,
    PresenceForm,
    SetForm,
    TextForm,
    ValueForm,
)
from ._located import has_references, in_space
from ._origins import (
    home_of,
    keep_frozen,
    name_of_space,
    note_removal,
    now,
    origin,
    read_from,
)
from ._places import Place
from ._plain import Secrets, View, secrets_wanted, without_secrets
from ._pydantic import schema_of
from ._references import Later, Ref, ref_to, typed_key
from ._secrets import MARKER, refuse_marker
from ._snapshot import are_equal
from ._table import Table, unreadable
from ._transactional import InTransactions, redirect_fields
from ._tree import Tree, TreeForm
from ._values import (
    FIELD_MARKS,
    KEY,
    SEARCHABLE,
    UNIQUE,
    codec_of,
    refuse_marks,
    stored_native,
)

T = TypeVar("T")
Stored = TypeVar("Stored", bound="Object")

Flag: TypeAlias = Annotated[bool, "flag"]
"""If one node sets it while another clears it, it is set."""
Maximum: TypeAlias = Annotated[T, "maximum"]
"""Keeps the greatest value that was assigned."""
Minimum: TypeAlias = Annotated[T, "minimum"]
"""Keeps the least value that was assigned."""
Ephemeral: TypeAlias = Annotated[T | None, "ephemeral"]
"""A value that reaches the running nodes, and is never saved. The newest wins. It is None until it is assigned."""
Indexed: TypeAlias = Annotated[T, "indexed"]
"""Queries can select and order by this field. A Set selects its object by each element."""
Searchable: TypeAlias = Annotated[T, SEARCHABLE]
"""A str or a Text whose words have an index, for `__search` and `__words`. Its whole value has none."""
Unique: TypeAlias = Annotated[T, UNIQUE]
"""No other object of the class has this value, unless it is None. Set it with `create` and `update`. It is indexed."""
Key: TypeAlias = Annotated[T, KEY]
"""`id: Key[int]` shows the key of the object, and says that keys are an int, a UUID or a str. It cannot be assigned."""

classes: "weakref.WeakSet[type[Object]]" = weakref.WeakSet()
"""All that have fields."""
_awaiting_targets: "weakref.WeakSet[type[Object]]" = weakref.WeakSet()  # a rule of theirs names a later class


class ShardedSpace(Protocol):
    """The result of `Node.sharded`."""

    _name: str

    def _place_of(self, cls: "type[Object]") -> Place: ...
    def _adopt(self, cls: "type[Object]") -> None: ...


class _Member:
    __slots__ = ("form", "name")

    def __init__(self, name: str, form: Form) -> None:
        self.name = name
        self.form = form

    def __get__(self, instance: "Object | None", owner: type | None = None) -> Any:
        if instance is None:
            return self
        form = in_space(self.form, home_of(instance)) if self.name in instance._dunlin_referring else self.form
        try:
            value = form.read(instance._field.member(self.name))
        except Exception as problem:  # noqa: BLE001
            raise unreadable(instance, self.name, problem) from None
        _native.require_not_gone(instance)
        return read_from(instance, value) if self.form.has_origin else value

    def __set__(self, instance: "Object", value: object) -> None:
        if value is MARKER or self.form.has_secret:
            refuse_marker(type(instance).__name__, self.name, value, is_secret=self.form.has_secret)
        form = in_space(self.form, home_of(instance)) if self.name in instance._dunlin_referring else self.form
        try:
            form.assign(instance._field.member(self.name), value)
        except (TypeError, OverflowError, ValueError) as problem:
            raise instance._dunlin_table.refusal(self.name, value, problem) from None

    def __delete__(self, instance: "Object") -> None:
        if not instance._dunlin_transactional:  # its life keeps it
            _native.keep_existing(instance)
        field = instance._field.member(self.name)
        field.erase()
        if instance._dunlin_declared[self.name].default_factory and self.form.is_value and self.form.codec:
            field.set(stored_native(self.form.codec, self.form.codec.blank()))  # or it would wait for a backfill
        note_removal(field)


class _SetMember(_Member):
    """A page reads many sets, only to test or count them. So this makes the view without any further Python call."""

    __slots__ = ("_keys",)

    def __init__(self, name: str, form: SetForm) -> None:
        super().__init__(name, form)
        self._keys = form._keys

    def __get__(self, instance: "Object | None", owner: type | None = None) -> Any:
        if instance is None:
            return self
        view: Any = object.__new__(Set)
        view._field = instance._field.member(self.name)
        view._keys = in_space(self._keys, home_of(instance)) if self.name in instance._dunlin_referring else self._keys
        view._dunlin_read_from = instance, now()
        _native.require_not_gone(instance)
        return view


class _TransactionalMember(_Member):
    """It can be assigned only in a transaction, in which `_field` gives the private copy."""

    __slots__ = ()

    def __set__(self, instance: "Object", value: object) -> None:
        if not running():
            raise error(
                "bad_call",
                f"'{type(instance).__name__}' is transactional; assign to '{self.name}' in a method with @dunlin.method or in "
                f"node.transact(function), or call node.update(object, {self.name}=...)",
            )
        _Member.__set__(self, instance, value)


class _ValueMember(_native.ValueMember):
    """Its base reads it, with `from_native`. It calls `read` for a copy of an object, for one that stands for a private copy, and for a Ref outside of `main`."""

    __slots__ = ("_general", "from_native", "read")

    def __init__(self, of: "type[Object]", name: str, form: ValueForm) -> None:
        super().__init__(type_of(of), name, form.watched.codec.is_constant, name in of._dunlin_referring, of._dunlin_transactional)
        self._general = (_TransactionalMember if of._dunlin_transactional else _Member)(name, form)
        self.from_native = form.watched.shortest_from_native()
        self.read = self._general.__get__

    def __set__(self, instance: "Object", value: object) -> None:
        self._general.__set__(instance, value)

    def __delete__(self, instance: "Object") -> None:
        self._general.__delete__(instance)


class _CounterMember(_native.CounterMember):
    """With a slot, the garbage collector knows it. Only then can free threads share it."""

    __slots__ = ("_unused",)


class _ConvertedMember(_Member):
    """Python converts its earlier values, because the thread of the node cannot call Python."""

    __slots__ = ("_convert", "_was")

    def __init__(self, name: str, form: Form, declared: Declared) -> None:
        super().__init__(name, form)
        assert declared.convert
        self._convert = declared.convert
        [self._was] = declared.earlier()

    def __get__(self, instance: "Object | None", owner: type | None = None) -> Any:
        is_stored = instance is not None and isinstance(instance._field, _native.Field)
        old = _native.earlier(instance._field, self.name) if instance is not None and is_stored else None
        if old is None:
            return super().__get__(instance, owner)
        try:
            return self._convert(self._was.from_native(old))
        except Exception as problem:  # noqa: BLE001
            assert instance is not None
            raise unreadable(instance, self.name, problem) from None


# The class keywords that must not get lost on their way to Object, and where it notes each.
_GUARANTEES = {
    "erase_wins": "_dunlin_erase_wins",
    "sharded": "_dunlin_sharded",
    "transactional": "_dunlin_transactional",
}


class _ObjectClass(type):
    def __new__(cls, name: str, bases: tuple[type, ...], members: dict[str, Any], /, **options: Any) -> type:
        # Without a __dict__, assigning to a misspelt field raises, instead of being forgotten.
        made = super().__new__(cls, name, bases, {"__slots__": (), **members}, **options)
        for keyword, attribute in _GUARANTEES.items():
            if options.get(keyword) and not getattr(made, attribute):
                raise error(
                    "bad_struct",
                    f"a base class of '{name}' takes {keyword}=, so dunlin does not get it; pass it on to "
                    "super().__init_subclass__(), or give the keyword of that class another name",
                )
        return made


class Object(View, metaclass=_ObjectClass):
    """The base of your classes. Each annotation is a field. `del` empties it, and it then reads as its default.

    The type has the name of the class, unless you give another: `class Page(dunlin.Object, name="page")`.
    With `erase_wins`, only `create` and `get_or_create` make an object, and a write to a missing one fails. A Unique field
    and a cascade imply that. With `sharded`, the objects are in that sharded space. With `transactional`, only
    transactions change the objects; that implies `erase_wins`. `dropped` names the stored fields whose values it gives up.

    Fields keep to the ranges and lengths in their annotations, such as `Annotated[int, Field(ge=0)]`. With `validate=False`,
    pydantic's rules in the annotation of a whole field are left to others.

    The inspector names an object by the field `label`, and its table shows the fields in `columns`.

    These class keywords belong to dunlin. All others are passed on to your mixins.
    """

    __slots__ = ("_field",)
    _field: _native.Field
    _type: ClassVar[_native.Type | None] = None
    _name: ClassVar[str]
    _forms: ClassVar[dict[str, Form]] = {}
    # Any other name may belong to the subclass, so each further one begins with `_dunlin_`.
    _dunlin_declared: ClassVar[dict[str, Declared]] = {}
    _dunlin_table: ClassVar[Table]
    _dunlin_erase_wins: ClassVar[bool] = False
    _dunlin_transactional: ClassVar[bool] = False
    _dunlin_own_field: _native.Field  # the same as `_field`, unless a transaction shows its private copy there
    _dunlin_place: ClassVar[Place] = Place()
    _dunlin_validates: ClassVar[bool] = True
    _dunlin_dropped: ClassVar[tuple[str, ...]] = ()
    _dunlin_listing: ClassVar[_native.Listing]  # lets the nodes of this process know the class
    _dunlin_has_secret: ClassVar[bool] = False
    _dunlin_referring: ClassVar[frozenset[str]] = frozenset()  # the fields that can have a Ref, at any depth
    _dunlin_key: ClassVar[str] = ""  # the name of its Key
    _dunlin_key_type: ClassVar[type] = str
    _dunlin_key_sequence: ClassVar[bool] = False
    _dunlin_label: ClassVar[str] = ""
    _dunlin_columns: ClassVar[tuple[str, ...]] = ()
    _dunlin_sharded: ClassVar[Any] = None
    _dunlin_names: ClassVar[dict[object, Any]] = {}  # what queries have found out about the names of its fields
    _dunlin_followers: ClassVar[list[Any]] = []  # their objects are in its space, and are erased with its own

    def __init_subclass__(
        cls,
        name: str | None = None,
        erase_wins: bool = False,
        sharded: ShardedSpace | None = None,
        validate: bool | None = None,
        transactional: bool = False,
        label: str | None = None,
        columns: Iterable[str] | None = None,
        dropped: str | Iterable[str] = (),
        **options: Any,
    ) -> None:
        super().__init_subclass__(**options)
        cls._name = text(name or cls.__name__, "name")
        structs: dict[str, type[Object]] = {}
        cls._dunlin_validates = cls._dunlin_validates if validate is None else validate
        cls._dunlin_dropped += tuple(text(one, "dropped") for one in ([dropped] if isinstance(dropped, str) else dropped))
        hints = _take_key(cls, _hints_of(cls))
        cls._dunlin_declared = {field: _declared_of(cls, field) for field in hints}
        bases = [base for base in cls.__bases__ if issubclass(base, Object)]
        cls._dunlin_transactional = bool(transactional) or any(base._dunlin_transactional for base in bases)
        has_lives = bool(erase_wins) or cls._dunlin_transactional or any(base._dunlin_erase_wins for base in bases)
        cls._dunlin_erase_wins = has_lives or any(one.on_erase() and not _is_set(hints[field]) for field, one in cls._dunlin_declared.items())
        cls._forms = _forms_of(cls, hints, structs)
        cls._dunlin_referring = frozenset(field for field, hint in hints.items() if has_references(hint))
        has_unique = any(form.rules.startswith(" unique") for form in cls._forms.values())
        cls._dunlin_erase_wins = cls._dunlin_erase_wins or has_unique
        cls._dunlin_has_secret = any(form.has_secret for form in cls._forms.values())
        _choose_view(cls, label, columns)
        _refuse_ignored_members(cls)
        if cls.__dictoffset__ and cls.__setattr__ is object.__setattr__:  # a base class has no __slots__
            cls.__setattr__ = _set_known  # type: ignore[method-assign, assignment]
        declared = [(field, form.declaration()) for field, form in cls._forms.items()]
        if cls._dunlin_key:
            declared.append((cls._dunlin_key, "key_name"))
        key_words = ["key<sequence>"] if cls._dunlin_key_sequence else _KEY_WORDS[cls._dunlin_key_type]
        words = ["typed", *["erase_wins"] * cls._dunlin_erase_wins, *key_words, *(f"dropped<{one}>" for one in cls._dunlin_dropped)]
        if cls._dunlin_transactional:
            words.append("transactional")
            redirect_fields(cls)
        whole = [("", word) for word in words]
        cls._type = _native.Type(cls._name, declared + whole, list(map(type_of, structs.values()))) if declared else None
        if cls._type:
            cls._dunlin_table = Table(cls)
        for field, form in cls._forms.items():
            converts = cls._dunlin_declared[field].convert
            if isinstance(form, ValueForm) and not converts and not (form.codec and form.codec.has_validator):
                setattr(cls, field, _ValueMember(cls, field, form))
            elif cls._dunlin_transactional and not converts:
                setattr(cls, field, _TransactionalMember(field, form))
            elif isinstance(form, CounterForm):
                setattr(cls, field, _CounterMember(type_of(cls), field))
            elif converts:
                setattr(cls, field, _ConvertedMember(field, form, cls._dunlin_declared[field]))
            elif isinstance(form, SetForm) and not form.has_secret:
                setattr(cls, field, _SetMember(field, form))
            else:
                setattr(cls, field, _Member(field, form))
            _native.share_between_threads(vars(cls)[field])
        _register(cls, sharded or next((base._dunlin_sharded for base in bases if base._dunlin_sharded), None))

    @classmethod
    def __get_pydantic_core_schema__(cls, _: object, handler: Any) -> Any:
        """So the class can be the `response_model` of FastAPI, or a member of a model."""
        return schema_of(cls, _hints_of(cls), {name for name, one in cls._dunlin_declared.items() if one.secret}, handler)

    def __new__(cls, *_: object, **__: object) -> Self:
        raise TypeError(f"objects come from a node: use node.open({cls.__name__}, key), or node.create({cls.__name__})")

    @classmethod
    def _of(cls, field: _native.Field) -> Self:
        made = object.__new__(cls)
        made._field = field
        return made

    def __eq__(self, other: object) -> bool:
        if isinstance(other, dict):
            return self._dunlin_plain_copy() == other
        if isinstance(other, Ref):
            return other == self
        if not isinstance(other, Object):
            return False
        if not (_is_whole(self) and _is_whole(other)):
            return are_equal(self._field, other._field)
        return (self._name, key(self)) == (other._name, key(other)) and name_of_space(origin(self)[0]) == name_of_space(origin(other)[0])

    def _dunlin_part(self, name: str) -> tuple[str, _native.Field]:
        if name not in self._forms:
            raise TypeError(f"'{type(self).__name__}' has no field {shown(name)}")
        return self._forms[name].name, self._field.member(name)

    def __hash__(self) -> int:
        return hash(_own_key(self)) if _is_whole(self) else self._field.identity()

    def __iter__(self) -> Iterator[tuple[str, Any]]:
        """So dict() takes an object, and FastAPI can return one. Secret fields have the value "(secret)"."""
        may_have_secret = self._dunlin_has_secret or _native.has_secrets_of_peers()
        copy: dict[str, Any] = without_secrets(self) if may_have_secret else self._dunlin_plain_copy()
        return iter(copy.items())

    def _dunlin_plain_copy(self) -> dict[str, Any]:
        copy = self._dunlin_table.add_copies(self, self._field, {self._dunlin_key: _own_key(self)} if self._dunlin_key else {})
        if secrets_wanted.get() is Secrets.LEFT_OUT:
            return {name: value for name, value in copy.items() if value is not MARKER}
        return copy

    def __repr__(self) -> str:
        try:
            return f"{type(self).__name__}({', '.join(_shown_field(self, name, value) for name, value in without_secrets(self).items())})"
        except NotFound:
            return f"<{type(self).__name__} {key(self)!r}, which is gone>"
        except BadType:
            return f"<{type(self).__name__} {key(self)!r}, which has a field that this program cannot read>"


Object._dunlin_own_field = vars(Object)["_field"]
_KEY_WORDS: dict[type, list[str]] = {str: [], int: ["key<int>"], UUID: ["key<uuid>"]}


def _is_set(hint: Any) -> bool:
    return typing.get_origin(getattr(hint, "__origin__", None) if typing.get_origin(hint) is Annotated else hint) is Set


def _is_whole(of: Object) -> bool:
    """False for an element of a Map or a List."""
    return isinstance(of._dunlin_own_field, _native.Field) and _native.is_object(of._dunlin_own_field)


def _shown_field(of: Object, name: str, value: object) -> str:
    return f"{name}={SECRET}" if name in of._forms and of._forms[name].has_secret else f"{name}={value!r}"


def _own_key(of: Object) -> Any:
    return typed_key(type(of), key(of))


def _take_key(cls: type[Object], hints: dict[str, Any]) -> dict[str, Any]:
    """Returns the other annotations."""
    keys = {name: typing.get_args(hint) for name, hint in hints.items() if KEY in getattr(hint, "__metadata__", ())}
    for name, (kind, *marks) in keys.items():
        given = vars(cls).get(name, Declared())
        if len(keys) > 1 or kind not in _KEY_WORDS or marks != [KEY] or given not in (Declared(), Declared(sequence=kind is int)):
            problem = "a class has one Key, of int, UUID or str, without a default or an index. Only an int can have sequence=True"
            raise error("bad_struct", f"the field '{name}' of '{cls.__name__}': {problem}")
        if name in inspect.get_annotations(cls):
            cls._dunlin_key_sequence = given.sequence
        cls._dunlin_key, cls._dunlin_key_type = name, kind
        setattr(cls, name, property(_own_key))
    return {name: hint for name, hint in hints.items() if name not in keys}


def _choose_view(cls: type[Object], label: str | None, columns: Iterable[str] | None) -> None:
    """A class inherits what it does not choose."""

    def checked(option: str, name: object) -> str:
        allowed = [field for field, declared in cls._dunlin_declared.items() if not declared.secret]
        if name not in allowed:
            advice = f"name a field that is not secret: {', '.join(allowed)}"
            raise error("bad_struct", f"'{cls.__name__}' has {shown(name)} in {option}=; {advice}")
        return str(name)

    if label is not None:
        cls._dunlin_label = checked("label", label)
    if columns is not None:
        cls._dunlin_columns = tuple(checked("columns", one) for one in ([columns] if isinstance(columns, str) else columns))


def type_of(cls: type[Object]) -> _native.Type:
    if not (isinstance(cls, _ObjectClass) and cls._type):
        raise TypeError(f"{shown(cls)} is no subclass of dunlin.Object with fields")
    return cls._type


def known_classes() -> dict[str, type[Object]]:
    """Those that share their name with no other."""
    found = list(classes)
    uses = collections.Counter(cls._name for cls in found)
    return {cls._name: cls for cls in found if uses[cls._name] == 1}


def place_of(cls: type[Object]) -> Place:
    type_of(cls)  # refuses what is no class of objects
    return cls._dunlin_place


def _register(cls: type[Object], sharded: ShardedSpace | None) -> None:
    cls._dunlin_followers, cls._dunlin_names = [], {}
    cls._dunlin_sharded = sharded
    if sharded is not None and not hasattr(sharded, "_adopt"):
        given = shown(sharded)
        raise error("bad_struct", f"'{cls.__name__}' has sharded={given}; pass the result of node.sharded(name)")
    place = sharded._place_of(cls) if sharded else Place()
    cls._dunlin_place = InTransactions(place) if cls._dunlin_transactional else place
    if not cls._type:
        return
    _meet_earlier_children(cls)
    classes.add(cls)
    cls._dunlin_listing = _native.Listing(cls._type, sharded._name if sharded else "")
    for name, declared in cls._dunlin_declared.items():
        if declared.stored_as:
            FIELD_NAMES[cls._name, declared.stored_as] = name
        if declared.on_erase():
            _follow(cls, refs_in(cls._forms[name])._of)
    if sharded:
        sharded._adopt(cls)


def _follow(child: type[Object], target: Any) -> None:
    if issubclass(target, Later):
        _awaiting_targets.add(child)
    elif not child._dunlin_sharded and (home := target._dunlin_sharded):
        home._declare_in_main(child)
    elif not child._dunlin_sharded:
        target._dunlin_followers.append(child)


def _meet_earlier_children(target: type[Object]) -> None:
    """They have named the class before its definition, as one class of a cycle must."""
    for child in [one for one in _awaiting_targets if one.__module__ == target.__module__]:
        for name, declared in child._dunlin_declared.items():
            refs = declared.on_erase() and refs_in(child._forms[name])
            if not (refs and issubclass(refs._of, Later) and refs._of.name == target.__name__):
                continue
            try:
                if target._name != target.__name__:
                    raise TypeError(f"a class with name= must be defined before the rule that names it; move '{target.__name__}' up")
                check_target(target, *declared.on_erase())
            except TypeError as problem:
                _awaiting_targets.discard(child)
                raise error("bad_struct", f"the field '{name}' of '{child.__name__}': {problem}") from None
            _follow(child, target)
            refs._of = target


def followers_of(cls: type[Object]) -> list[_native.Type]:
    found = [cls]
    for one in found:
        found += [other for other in one._dunlin_followers if other not in found]
    return list(map(type_of, found[1:]))


def declare_followers(cls: type[Object], space: _native.Space) -> None:
    """A node erases the children of an object only if it knows their classes."""
    for one in followers_of(cls):
        space.declare(one)


def _set_known(self: Object, name: str, value: object) -> None:
    """A mixin may keep private attributes."""
    if not (name.startswith("_") or hasattr(type(getattr(type(self), name, None)), "__get__")):
        raise AttributeError(f"'{type(self).__name__}' has no field '{name}', so this value would not be stored")
    object.__setattr__(self, name, value)


def _refuse_ignored_members(cls: type[Object]) -> None:
    for name, value in vars(cls).items():
        where = f"'{cls.__name__}.{name}'"
        if name in ("__init__", "__post_init__"):
            raise error("bad_struct", f"{where} would never be called, because objects come from a node; use defaults, or a classmethod")
        if name not in cls._forms and name[0].islower() and _is_field_type(value):
            raise error("bad_struct", f"{where} is no field; declare it with ':' instead of '='")


def _is_field_type(value: object) -> bool:
    kind = typing.get_origin(value) or (value if isinstance(value, type) else type(value))
    return kind in (_native.Counter, BoundedCounter, Text, Expiry, Set, Map, List, Presence, Tree, Annotated, Ref, Declared)


def hints_of(annotated: Any, cls: type) -> dict[str, Any]:
    """For a class, or one of its methods. An annotation may name the class itself, and a Ref a later one."""
    for one in getattr(annotated, "__mro__", None) or (annotated, inspect.unwrap(annotated)):
        try:
            inspect.get_annotations(one)
        except NameError:  # since Python 3.14, a later name needs no quotes; this gives it the form of one in quotes
            lazy = importlib.import_module("annotationlib")
            one.__annotations__ = lazy.get_annotations(one, format=lazy.Format.FORWARDREF)
    names: dict[str, Any] = {}
    while True:
        try:
            return typing.get_type_hints(annotated, localns=names or None, include_extras=True)
        except NameError as unknown:
            name = unknown.name or ""
            if name in names:
                raise error("bad_struct", f"a field of '{cls.__name__}': {unknown}; define it before the class") from None
            later = type(name, (Later,), {"name": name, "__module__": cls.__module__})
            names[name] = cls if name == cls.__name__ else vars(cls).get(name, later)


def _hints_of(cls: type[Object]) -> dict[str, Any]:
    own = inspect.get_annotations(Object)
    hints = hints_of(cls, cls).items()
    return {name: hint for name, hint in hints if name not in own and ClassVar not in (hint, typing.get_origin(hint))}


def _forms_of(cls: type[Object], hints: dict[str, Any], structs: dict[str, type[Object]]) -> dict[str, Form]:
    forms = {}
    for name, hint in hints.items():
        declared = cls._dunlin_declared[name]
        try:
            if name.startswith("_"):
                raise TypeError("its name begins with an underscore")
            if inspect.isroutine(declared.default):
                raise TypeError("its default is a function; write dunlin.field(default_factory=...)")
            if isinstance(hint, _ObjectClass):
                raise TypeError(
                    f"an Object can be an element of a Map or a List; elsewhere, use dunlin.Ref[{hint.__name__}], "
                    "or a frozen dataclass"
                )
            limits = list(declared.limits)
            bare = take_limits(hint, limits if cls._dunlin_validates else None)
            form = forms[name] = _form_of(bare, structs, declared.default, is_field=True)
            if form.is_value and form.codec and form.codec.needs_default and declared.default is NO_DEFAULT:
                declared = dataclasses.replace(declared, required=declared.required or not declared.default_factory)
            if declared.secret:
                form.make_secret()
            marks = getattr(hint, "__metadata__", ())
            is_unique = UNIQUE in marks or bool(declared.unique_with)
            form.rules = rules_of(form, dataclasses.replace(declared, limits=tuple(limits)), is_unique=is_unique)
            form.rules += pair_words(name, cls._dunlin_declared) + " searchable" * (SEARCHABLE in marks)
        except (TypeError, ValueError, OverflowError) as problem:
            raise error("bad_struct", f"the field '{name}' of '{cls.__name__}': {problem}") from None
    return forms


def _declared_of(cls: type[Object], name: str) -> Declared:
    """A class inherits the default and the rules of a field, also from a mixin."""
    declared = Declared()
    for base in reversed(cls.__mro__):
        if base is not cls and issubclass(base, Object):
            if name in vars(base):
                declared = base._dunlin_declared.get(name, declared)
        elif name in vars(base) and not inspect.isdatadescriptor(given := vars(base)[name]):
            declared = (given if isinstance(given, Declared) else Declared(given)).with_rules_of(declared)
    return declared


def _form_of(hint: Any, structs: dict[str, type[Object]], default: object = NO_DEFAULT, *, is_field: bool = False) -> Form:
    """`is_field` is false for the elements of a map or a list."""
    base, *marks = typing.get_args(hint) if typing.get_origin(hint) is Annotated else (hint,)
    if "ephemeral" in marks:
        if default is not NO_DEFAULT and default is not None:
            raise TypeError("an Ephemeral has no default value; it begins as None")
        inner = functools.reduce(operator.or_, [one for one in typing.get_args(base) if one is not type(None)])
        refuse_marks(hint, [mark for mark in marks if mark != "ephemeral"])
        return EphemeralForm(codec_of(inner))
    form = _merging_form(base, structs)
    view = next((mark for mark in marks if mark in ("maximum", "minimum")), None)
    if form and view:
        raise TypeError(f"a {form.name} cannot be a {view}")
    if default is not NO_DEFAULT and (form or "flag" in marks):
        raise TypeError(f"a {form.name if form else 'flag'} has no default value; it begins empty")
    used = [] if form else ["flag" if "flag" in marks else view]
    of_value = [] if form else [mark for mark in marks if mark not in FIELD_MARKS]
    indexing = ("indexed", UNIQUE) if is_field else ("indexed",)
    is_indexed = any(mark in indexing for mark in marks)
    refuse_marks(hint, [mark for mark in marks if mark not in (*used, *of_value, *indexing, *[SEARCHABLE] * is_field)])
    if form is None:
        codec = codec_of(Annotated[base, *of_value] if of_value else base)
        if not codec.has_order and (view or is_indexed):
            raise TypeError("JSON has no order; copy the part that you need to a field of its own")
        empty = (codec.empty if is_field else None) if default is NO_DEFAULT else codec.to_native(default)
        form = ValueForm("flag" if "flag" in marks else f"{view}<{codec.name}>" if view else codec.name, codec, empty)
    if is_indexed or (is_field and target_of(form)):
        form.name = f"indexed<{form.name}>"
    return form


def _merging_form(hint: Any, structs: dict[str, type[Object]]) -> Form | None:
    """None for a value."""
    origin, arguments = typing.get_origin(hint), typing.get_args(hint)
    if hint is _native.Counter:
        return CounterForm()
    if hint is BoundedCounter:
        return BoundedCounterForm()
    if hint is Text:
        return TextForm()
    if hint is Expiry:
        return ExpiryForm()
    if (origin or hint) in (Set, Map, List, Presence, Tree):
        needed = 2 if origin is Map else 1
        if len(arguments) < needed:
            raise TypeError(f"say what the {hint.__name__} holds, as in Set[str] or Map[str, int]")
        if len(arguments) > needed:
            raise TypeError(f"{hint!r} cannot have {arguments[needed]!r} too; its elements have one type")
    if origin is Set:
        return SetForm(codec_of(arguments[0]))
    if origin is Map:
        return MapForm(codec_of(arguments[0]), _form_of(arguments[1], structs))
    if origin is Presence:
        return PresenceForm(codec_of(arguments[0]))
    if origin is Tree:
        return TreeForm(_form_of(arguments[0], structs))
    if origin is List:
        return ListForm(_form_of(arguments[0], structs))
    if isinstance(hint, type) and issubclass(hint, Object):
        return _element_form(hint, structs)
    return None


def _element_form(cls: type[Object], structs: dict[str, type[Object]]) -> Form:
    type_of(cls)
    if cls._dunlin_key:
        raise TypeError(f"an element has no Key; use dunlin.Ref[{cls.__name__}]")
    if cls._dunlin_transactional:
        raise TypeError(f"an element follows its object; remove transactional=True from '{cls.__name__}', or use a dunlin.Ref")
    other = structs.get(cls._name, cls)
    declared, before = ({name: form.declaration() for name, form in one._forms.items()} for one in (cls, other))
    if declared != before:
        raise TypeError(
            f"{other.__qualname__} would be stored with the fields of {cls.__qualname__}, because both are named "
            f"'{cls._name}'; give one another name, as in class {cls.__name__}(dunlin.Object, name=...). If objects are "
            f"stored already, keep the names, and give {other.__name__} the fields of {cls.__name__}"
        )
    structs[cls._name] = cls
    return ObjectForm(cls._name, cls._of, cls._forms, cls._dunlin_table.first_values_of_element)


def require_object(given: object, call: str) -> None:
    if isinstance(given, Object):
        return
    if inspect.iscoroutine(given):
        advice = "; await the call that gives it"
    elif isinstance(given, Ref):
        advice = "; get it with node.get(ref)"
    else:
        advice = f"; get one with node.get({given.__name__}, key)" if isinstance(given, _ObjectClass) else ""
    raise TypeError(f"{call}() takes an object, and got {shown(given)}{advice}")


def _field_of(given: Object, call: str) -> _native.Field:
    """It also takes a collection of an object."""
    if not isinstance(given, View | Text | BoundedCounter):
        require_object(given, call)
    return given._field


def key(of: Object) -> str:
    """The key of the object, as text. A field of the type Key has it as an int or a UUID."""
    return (getattr(of, "_dunlin_own_field", None) or _field_of(of, "key")).key()


def ref(to: Stored) -> Ref[Stored]:
    """Its key, as a field of the type Ref has it."""
    require_object(to, "ref")
    return ref_to(type(to), key(to), home_of(to))


def snapshot(of: Stored) -> Stored:
    """A copy that later changes and an erase do not affect. It refuses changes. Raises NotFound for a missing object."""
    require_object(of, "snapshot")
    copy: Stored = keep_frozen(origin(of)[0], of._of(_native.freeze(of._field)))
    return copy


def is_snapshot(of: Object) -> bool:
    return isinstance(of._field, _native.Field) and _native.is_frozen(of._field) and not _native.is_open_copy(of._field)


def exists(of: Object) -> bool:
    """True if some field has a value, and the object has not expired."""
    return _field_of(of, "exists").exists()


def erase(of: Object) -> None:
    """Empties all fields. Changes that this node has not seen yet stay only in a class that is never used with `create`."""
    require_object(of, "erase")
    if is_snapshot(of):
        raise error("bad_call", "this is a snapshot of an object; erase the object with node.erase() or node.aerase()")
    if of._dunlin_followers and isinstance(space := origin(of)[0], _native.Space):
        declare_followers(type(of), space)
    of._field.erase()
    note_removal(of._field, only_parts=True)
