"""Declarations: what `field()` says of a field, in the words of docs/dynamic.md."""

import dataclasses
from collections.abc import Callable
from typing import Any

from ._forms import CounterForm, Form, TextForm
from ._values import Codec, Reference, codec_of, inside_optional

NO_DEFAULT: Any = object()


@dataclasses.dataclass(frozen=True)
class Declared:
    default: object = NO_DEFAULT
    default_factory: Callable[[], object] | None = None
    cascade: bool = False
    stored_as: str | None = None
    was: object = ()
    convert: Callable[[Any], object] | None = None

    def earlier(self) -> list[Codec]:
        return [codec_of(one) for one in (self.was if isinstance(self.was, tuple) else (self.was,))]


def field(
    *,
    default: object = NO_DEFAULT,
    default_factory: Callable[[], object] | None = None,
    cascade: bool = False,
    stored_as: str | None = None,
    was: object = (),
    convert: Callable[[Any], object] | None = None,
) -> Any:
    """Says more of a field, as in `created: datetime = field(default_factory=now)`.

    `default_factory` is called by `create`. With `cascade`, the object is erased with the target of this Ref.
    `stored_as` is the name that the field had before. `was` is its earlier type, or a tuple of them, and `convert`
    makes a value of the present type from one of that.
    """
    return Declared(default, default_factory, cascade, stored_as, was, convert)


def target_of(form: Form) -> Any:
    """The class that a Ref, or an optional one, names. None for other fields."""
    codec = form.codec if form.is_value else None
    codec = codec and (inside_optional(codec) or codec)
    return codec.refs._of if isinstance(codec, Reference) else None


def rules_of(form: Form, declared: Declared, *, is_unique: bool) -> str:
    if declared.default_factory and declared.default is not NO_DEFAULT:
        raise TypeError("it has a default and a default_factory; leave out one")
    if is_unique and not form.is_value:
        raise TypeError("only a single value can be Unique")
    words = ["unique"] * is_unique
    if declared.cascade:
        words += ["cascade", _cascade_target(form)]
    if declared.stored_as is not None:
        if not (isinstance(declared.stored_as, str) and declared.stored_as.isidentifier()):
            raise TypeError(f"stored_as={declared.stored_as!r}: pass the name that the field had")
        words += ["as", declared.stored_as]
    return "".join(f" {word}" for word in (*words, *_earlier_types(form, declared)))


def _cascade_target(form: Form) -> str:
    target = target_of(form)
    if not target:
        raise TypeError("cascade=True needs a Ref")
    if not hasattr(target, "_dunlin_erase_wins"):
        raise TypeError(f"the target of a cascade must be defined first; move '{target.name}' up")
    if not target._dunlin_erase_wins:
        raise TypeError(f"the target of a cascade must stay erased; write class {target.__name__}(..., erase_wins=True)")
    name: str = target._name
    return name


def _earlier_types(form: Form, declared: Declared) -> list[str]:
    earlier = declared.earlier()
    kind = form.codec.kind if form.is_value and form.codec else ""
    if declared.convert:
        if len(earlier) != 1 or not kind:
            raise TypeError("convert= needs one type in was=, and a field with a single value")
        if form.name.startswith("indexed<"):
            raise TypeError("an index cannot call convert=; leave that out, or the index")
        if earlier[0].kind == kind:
            raise TypeError("both types are stored alike, so old values cannot be told from new ones; use a new name")
        return ["was_raw", earlier[0].name]
    if earlier and not (kind or isinstance(form, TextForm | CounterForm)):
        raise TypeError("only a single value, a Counter or a Text can have was=; give this field a new name")
    inner = form.codec and kind and inside_optional(form.codec)
    by_kind = {one.kind: one for one in (*([inner] if inner else []), *earlier) if one.kind != kind}
    return [word for one in by_kind.values() for word in ("was", one.name)]
