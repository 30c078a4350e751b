"""Draws the classes of one program, and writes their source."""

import enum
from uuid import UUID

from . import fields, values
from .step import Choices, Step
from .values import NAMES, evaluate

KEYS = {
    "str": ["a", "b", "é/1", "10"],
    "int": [1, 10, 2, 33],
    "UUID": [UUID(f"0190abcd-0000-7000-8000-00000000000{digit}") for digit in "a1f7"],
}
KINDS = ["", "erase_wins=True", "transactional=True", "sharded=shards", "", "transactional=True, sharded=shards"]

# References name users. Pets are the wrong class with the right keys. Ballast pushes other objects out of memory.
FIXED = """\
class User(dunlin.Object, erase_wins=True):
    id: dunlin.Key[{key}]
    home: dunlin.Indexed[str]
class Pet(User):
    pass
class Ballast(dunlin.Object):
    load: bytes
    turns: dunlin.Counter
"""


class Stored(fields.Record):
    """A class of whole objects. Its field `at` gets nanoseconds from imports."""

    def __init__(self, name, members, options):
        super().__init__(name, members)
        self.options = options
        self.is_transactional, self.is_sharded = "transactional" in options, "sharded" in options
        self.unique = [name for name, one in members.items() if one.is_unique]
        self.needs_create = "erase_wins" in options or self.is_transactional or bool(self.unique)

    def can_lose(self, name):
        """An object that `open` has begun exists only while it has a value."""
        return name != "at" and super().can_lose(name)

    def source(self):
        return class_source(self.hint, self.fields, self.options, "id: dunlin.Key[KeyType]")


def class_source(name, members, options="", *first):
    lines = [*first, *(f"{field}: {one.hint}{one.declaration}" for field, one in members.items())]
    return block(f"class {name}(Changeable, {options}):" if first else f"class {name}(dunlin.Object):", lines)


def block(head, lines):
    return "\n    ".join([head, *lines]) + "\n"


class Program(Choices):
    """`names` has all that the nodes share. Each node defines the classes in `stored` itself, with its own shards."""

    def __init__(self, random):
        super().__init__(random)
        self.names, self.source = {**NAMES, "__name__": __name__}, ""
        self._count = 0
        key_type = self.pick(KEYS)
        self.keys = KEYS[key_type]
        self._define(f"KeyType = {key_type}\n" + FIXED.format(key=key_type))
        self.stored = [self._stored(name) for name in ("First", "Second")]

    def _define(self, source):
        self.source += source
        exec(source, self.names)  # noqa: S102

    def _new_name(self, stem):
        self._count += 1
        return f"{stem}{self._count}"

    def _sample(self, of):
        return of.give(Step(self.random, is_plain=True))

    def _value(self, depth, fits=lambda _: True):
        makers = [self._scalar] * 4 + [lambda _: values.Reference(self.keys[:2]), lambda _: values.Json()]
        if depth:
            makers += [self._optional, self._tuple, self._dataclass, self._model]
        made = self.pick(makers)(depth - 1)
        return made if fits(made) else self._scalar(0, fits)

    def _scalar(self, _, fits=lambda _: True):
        return self.pick(filter(fits, values.SCALARS))

    def _optional(self, depth):
        return values.Optional(self._value(depth, lambda one: one.empty is not None))

    def _tuple(self, depth):
        return values.Tuple(self._value(depth))

    def _dataclass(self, depth):
        members = {f"m{at}": self._value(depth) for at in self.times(1, 2)}
        name = self._new_name("Data")
        lines = [f"{member}: {one.hint}" for member, one in members.items()]
        self._define(block(f"@dataclasses.dataclass(frozen=True)\nclass {name}:", lines))
        return values.Dataclass(self.names[name], members)

    def _model(self, depth):
        of = self._value(depth, lambda one: one.fits_pydantic)
        hint, form = self.pick([("list[{}]", "[{}]"), ("dict[str, {}]", "{{'k': {}}}"), ("{}", "{}")])
        default, *others = (form.format(self._sample(of)[0]) for _ in range(3))
        name = self._new_name("Model")
        lines = [f"m: {hint.format(of.hint)} = {default}", *["inner: Mutable = Mutable()"] * self.one_in(4)]
        self._define(block(f"class {name}(pydantic.BaseModel, frozen=True):", lines))
        return values.Model(self.names[name], [f"{name}(m={text})" for text in others], self.names)

    def _key(self):
        return self._value(1, lambda one: one.can_be_key)

    def _field(self, depth):
        makers = [lambda: fields.Single(self._value(2))] * 4 + [fields.Counter, lambda: fields.Set(self._key())]
        makers += [lambda: self.pick([fields.Text(), fields.Flag(), fields.Extreme(1), fields.Extreme(-1)])]
        if depth:
            makers += [
                lambda: fields.List(self._element(depth - 1)),
                lambda: fields.List(fields.Single(self._value(1))),
                lambda: fields.Map(self._key(), self._element(depth - 1)),
                lambda: fields.Map(self._key(), self._element(depth - 1)),
                lambda: fields.Tree(self._element(depth - 1)),
            ]
        return self.pick(makers)()

    def _element(self, depth):
        if self.one_in(2):
            return self._field(depth)
        members = {f"e{at}": self._member(depth) for at in self.times(1, 3)}
        name = self._new_name("Element")
        self._define(class_source(name, members))
        return fields.Record(name, members)

    def _member(self, depth):
        """A field of a class. A single value may have a limit, and a default, a factory or `required`."""
        field = self._field(depth)
        if not field.is_value:
            return field
        rules = self._limit(field) if getattr(field.scalar, "limit", "") and self.one_in(2) else []
        text, value = self._sample(field.of)
        start = self.pick(["", "default", "factory", "required"])
        if start in ("default", "factory") and value is not None and not field.allows(value):
            start = ""
        if start == "default":
            field.empty = value
            rules.append(f"default={text}")
        elif start == "factory":
            field.factory = (value,)
            rules.append(f"default_factory=lambda: {text}")
        elif start == "required":
            rules.append("required=True")
        is_empty_allowed = field.empty is None or field.allows(field.empty)
        is_choice = isinstance(field.empty, enum.Enum) and not isinstance(field.empty, enum.Flag) or field.hint.startswith("Literal") and field.empty
        field.is_required = start == "required" or not (start or (is_empty_allowed and not is_choice))
        field.declaration = f" = dunlin.field({', '.join(rules)})" if rules else ""
        return field

    def _limit(self, field):
        samples = field.scalar.samples
        if field.scalar.limit == "length":
            rule, field.allows = self.pick([
                ("max_length=2", lambda value: len(value) <= 2),
                ("min_length=1", lambda value: len(value) >= 1),
            ])
        else:
            rule, field.allows = self.pick([
                (f"min={samples[1]}", lambda value: value >= evaluate(samples[1])),
                (f"max={samples[-2]}", lambda value: value <= evaluate(samples[-2])),
            ])
        return [rule]

    def _stored(self, name):
        members = {f"f{at}": self._member(2) for at in self.times(2, 5)}
        for field in members.values():
            if field.is_value and field.of.has_order and self.one_in(8):
                field.is_unique = field.is_indexed = True
                field.is_required |= not (field.factory or "default" in field.declaration or field.empty is None)
                field.hint = f"dunlin.Unique[{field.hint}]"
            elif field.can_be_tested and self.one_in(2):
                field.is_indexed, field.hint = True, f"dunlin.Indexed[{field.hint}]"
        at = members["at"] = fields.Single(values.TIME)
        at.is_indexed, at.hint = True, "dunlin.Indexed[datetime]"
        return Stored(name, members, self.pick(KINDS))
