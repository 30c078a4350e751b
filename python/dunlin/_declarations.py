"""Declarations: what `field()` says of a field, in the words of docs/guides/dynamic.md."""

import dataclasses
from collections.abc import Callable, Iterable
from decimal import Decimal
from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from . import _native
from ._forms import CounterForm, ExpiryForm, Form, SetForm, TextForm
from ._references import Later
from ._values import Codec, Reference, codec_of, inside_optional, is_rule

NO_DEFAULT: Any = object()
_ON_ERASE = ("cascade", "set_none", "protect")
_LIMITS = {"ge": "min", "le": "max", "gt": "above", "lt": "below", "min_length": "min_length", "max_length": "max_length"}


@dataclasses.dataclass(frozen=True)
class Declared:
    default: object = NO_DEFAULT
    default_factory: Callable[[], object] | None = None
    cascade: bool = False
    stored_as: str | None = None
    was: object = ()
    convert: Callable[[Any], object] | None = None
    required: bool = False
    secret: bool = False
    limits: tuple[tuple[str, object], ...] = ()  # such as ("min", 0)
    set_none: bool = False
    protect: bool = False
    ignore_case: bool = False
    unique_with: tuple[str, ...] = ()
    sequence: bool = False

    def on_erase(self) -> list[str]:
        """The rules for the erase of its target. It may have one."""
        return [word for word in _ON_ERASE if getattr(self, word)]

    def with_rules_of(self, base: "Declared") -> "Declared":
        """For a field that a subclass declares again. It keeps each rule that it does not give itself."""
        unset = Declared()
        kept = {one.name: getattr(base, one.name) for one in dataclasses.fields(self) if getattr(self, one.name) is getattr(unset, one.name)}
        has_start = self.default is not NO_DEFAULT or self.default_factory or self.required
        for name in [*["default", "default_factory", "required"] * bool(has_start), *_ON_ERASE * bool(self.on_erase())]:
            kept.pop(name, None)
        kept["limits"] = tuple((dict(base.limits) | dict(self.limits)).items())
        return dataclasses.replace(self, **kept)

    def earlier(self) -> list[Codec]:
        return [codec_of(one) for one in (self.was if isinstance(self.was, tuple) else (self.was,))]


def field(
    *,
    default: object = NO_DEFAULT,
    default_factory: Callable[[], object] | None = None,
    cascade: bool = False,
    set_none: bool = False,
    protect: bool = False,
    ignore_case: bool = False,
    unique_with: str | Iterable[str] = (),
    stored_as: str | None = None,
    was: object = (),
    convert: Callable[[Any], object] | None = None,
    required: bool = False,
    secret: bool = False,
    min: object = None,
    max: object = None,
    min_length: int | None = None,
    max_length: int | None = None,
    sequence: bool = False,
) -> Any:
    """Says more of a field, as in `created: datetime = field(default_factory=now)`.

    `default_factory` is called for each new object or element. With `cascade`, the object is erased with the target of this Ref. With
    `set_none`, the field becomes None then, and a Set of them loses that element. With `protect`, the target cannot be
    erased; both classes must be transactional.

    With `sequence`, a `Key[int]` is 1, 2, 3 and so on instead of random. Then `create` needs a majority of the voters.

    A Unique field with `ignore_case` counts "Ada" and "ADA" as equal. `unique_with` names other fields: no two objects
    are equal in this field and in all of those.

    `stored_as` is the name that the field had before. `was` is its earlier type, or a tuple of them, and `convert`
    makes a value of the present type from one of that.

    A new object needs a value for a `required` field. The inspector, the gateway, logs and errors never show a `secret`
    one. A value outside of `min` and `max`, or of `min_length` and `max_length`, raises BadValue.
    """
    given = {"min": min, "max": max, "min_length": min_length, "max_length": max_length}
    limits = tuple((word, limit) for word, limit in given.items() if limit is not None)
    partners = (unique_with,) if isinstance(unique_with, str) else tuple(unique_with)
    rules = set_none, protect, ignore_case, partners, sequence
    return Declared(default, default_factory, cascade, stored_as, was, convert, required, secret, limits, *rules)


def take_limits(hint: Any, limits: list[tuple[str, object]] | None) -> Any:
    """Returns the annotation without the limits that pydantic and annotated-types put into it, and adds them to the list.

    Without a list, it leaves out all their rules.
    """
    arguments = get_args(hint)
    if get_origin(hint) in (UnionType, Union) and len(arguments) == 2 and type(None) in arguments:
        return take_limits(arguments[arguments[0] is type(None)], limits) | None
    if get_origin(hint) is not Annotated:
        return hint
    kept = []
    for mark in (one for given in arguments[1:] for one in getattr(given, "metadata", [given]) if one is not None):
        if limits is None:
            kept += [mark] * (not is_rule(mark))
            continue
        found = {name: getattr(mark, name) for name in _LIMITS if getattr(mark, name, None) is not None}
        limits += [(_LIMITS[name], limit) for name, limit in found.items()]
        fields = dataclasses.fields(mark) if dataclasses.is_dataclass(mark) else ()
        if not found or any(getattr(mark, one.name) for one in fields if one.name not in found):
            kept.append(mark)
    base = take_limits(arguments[0], limits)
    return Annotated[base, *kept] if kept else base


def _limit_words(form: Form, declared: Declared) -> list[str]:
    words = []
    for word, limit in declared.limits:
        if not (form.is_value and form.codec):
            raise TypeError(f"only a single value can have {word}=, because merging may exceed it")
        codec = codec_of(int) if word.endswith("length") else inside_optional(form.codec) or form.codec
        exact = Decimal(str(limit)) if codec.kind == "n" and isinstance(limit, float) else limit
        words += [word, _native.as_json(codec.kind, codec.encode(exact))]
    return words


def target_of(form: Form) -> Any:
    """The class that a Ref, or an optional one, names. None for other fields."""
    refs = refs_in(form) if form.is_value else None
    return refs and refs._of


def refs_in(form: Form) -> Any:
    """The class of the references in a single value or a Set. None for other fields."""
    codec = form.codec if form.is_value or isinstance(form, SetForm) else None
    codec = codec and (inside_optional(codec) or codec)
    return codec.refs if isinstance(codec, Reference) else None


def rules_of(form: Form, declared: Declared, *, is_unique: bool) -> str:
    if declared.default_factory and declared.default is not NO_DEFAULT:
        raise TypeError("it has a default and a default_factory; leave out one")
    if declared.sequence:
        raise TypeError("only a Key[int] can have sequence=True; for other numbers, use node.next_number()")
    if is_unique and not form.is_value:
        raise TypeError("only a single value can be Unique")
    if declared.required and declared.default is not NO_DEFAULT:
        raise TypeError("it is required, and has a default; leave out one")
    words = ["unique"] * is_unique + _limit_words(form, declared)
    words += ["required"] * declared.required + ["secret"] * declared.secret + ["factory"] * bool(declared.default_factory)
    words += ["ignore_case"] * declared.ignore_case
    if len(declared.on_erase()) > 1:
        raise TypeError(f"it has {' and '.join(declared.on_erase())}; choose one")
    for rule in declared.on_erase():
        words += [rule, _cascade_target(form, rule)]
    if declared.stored_as is not None:
        if not (isinstance(declared.stored_as, str) and declared.stored_as.isidentifier()):
            raise TypeError(f"stored_as={declared.stored_as!r}: pass the name that the field had")
        words += ["as", declared.stored_as]
    return "".join(f" {word}" for word in (*words, *_earlier_types(form, declared)))


def pair_words(name: str, fields: dict[str, Declared]) -> str:
    """For a field that has `unique_with`, or is named there."""
    if unknown := [one for one in fields[name].unique_with if one not in fields or one == name]:
        raise TypeError(f"unique_with names {unknown[0]!r}, which is no other field")
    words = "".join(f" unique_with {fields[one].stored_as or one}" for one in fields[name].unique_with)
    return words + " paired" * any(name in one.unique_with for one in fields.values())


def _cascade_target(form: Form, rule: str) -> str:
    if not (refs := refs_in(form)):
        raise TypeError(f"{rule}=True needs a Ref")
    if not form.is_value and rule != "set_none":
        raise TypeError(f"a Set cannot have {rule}=True; with set_none=True, an erased target leaves it")
    if issubclass(refs._of, Later):  # its definition checks it
        return str(refs._of.name)
    check_target(refs._of, rule)
    name: str = refs._of._name
    return name


def check_target(target: Any, rule: str) -> None:
    if rule == "protect" and not target._dunlin_transactional:
        raise TypeError(f"protect=True needs coordination; write class {target.__name__}(..., transactional=True)")
    if rule == "protect" and any(isinstance(one, ExpiryForm) for one in target._forms.values()):
        raise TypeError(f"protect=True cannot keep a {target.__name__} from expiring; remove its Expiry, or use cascade=True")
    if not target._dunlin_erase_wins:
        raise TypeError(f"the target of a cascade must stay erased; write class {target.__name__}(..., erase_wins=True)")


def _earlier_types(form: Form, declared: Declared) -> list[str]:
    earlier = declared.earlier()
    kind = form.codec.kind if form.is_value and form.codec else ""
    if declared.convert:
        if len(earlier) != 1 or not kind:
            raise TypeError("convert= needs one type in was=, and a field with a single value")
        if form.name.startswith("indexed<"):
            raise TypeError("an index cannot call convert=; add the index after backfill(), when you delete was= and convert=")
        if earlier[0].kind == kind:
            raise TypeError("both types are stored alike, so old values cannot be told from new ones; use a new name")
        return ["was_raw", earlier[0].name]
    is_merged = form.name.removeprefix("indexed<").startswith(("flag", "maximum", "minimum"))
    if earlier and (is_merged or not (kind or isinstance(form, TextForm | CounterForm))):
        raise TypeError("only a plain value, a Counter or a Text can have was=; give this field a new name")
    inner = form.codec and kind and inside_optional(form.codec)
    by_kind = {one.kind: one for one in (*([inner] if inner else []), *earlier) if one.kind != kind}
    alike = [word for one in earlier if one.kind == kind for word in ("was_alike", one.name)]
    return [word for one in by_kind.values() for word in ("was", one.name)] + alike
