"""Aggregates: gives the sums of the library the types of their fields."""

from datetime import timedelta
from decimal import Decimal
from typing import Any, NamedTuple

from ._values import Codec, inside_optional


class Aggregate(NamedTuple):
    """What the values of one field add up to. None is no value."""

    objects: int
    """How many objects there are."""
    values: int
    """How many values they have."""
    sum: Any
    """Exact for int and Decimal. It is 0 without values, and None unless the field has numbers or durations."""
    min: Any
    """None without values."""
    max: Any
    """None without values."""
    average: Any
    """A float, a Decimal or a timedelta. None without values, or without a sum."""


def sum_of(codec: Codec, exact: str = "0", real: float = 0) -> Any:
    name = (inside_optional(codec) or codec).name.partition(" ")[0]
    if name == "duration":
        return timedelta(microseconds=int(exact) // 1000)
    if name in ("int", "unsigned", "bool"):
        return int(exact)
    return Decimal(exact) if name == "decimal" else real if name in ("double", "float") else None


def aggregate_of(codec: Codec, sums: list[Any]) -> Aggregate:
    objects, count, exact, real, least, greatest = sums
    total = sum_of(codec, exact, real)
    if not count:
        return Aggregate(objects, 0, total, None, None, None)
    average = None if total is None else total / count
    return Aggregate(objects, count, total, codec.from_native(least), codec.from_native(greatest), average)
