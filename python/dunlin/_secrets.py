"""Secrets: a plain copy has a marker in place of each secret field, and fields refuse that marker."""

from typing import Any

from ._arguments import SECRET, require_argument
from ._errors import error
from ._native import has_secrets_of_peers
from ._plain import Secrets, plain_with, without_secrets

MARKER = "".join(SECRET)  # a string of its own, so that `is` tells it from the same text of a user


def plain(value: Any, *, secrets: bool | None = None) -> Any:
    """A copy of an object or a field that consists of Python's own types. It is read in one step.

    It has "(secret)" in place of each secret field, at every level. With `secrets=True` it has their values, and with
    `False` it leaves them out.
    """
    if secrets is None:
        is_object_without_secrets = getattr(type(value), "_dunlin_has_secret", None) is False and not has_secrets_of_peers()
        return value._dunlin_plain_copy() if is_object_without_secrets else without_secrets(value)
    require_argument("secrets", secrets, bool, "True or False")
    return plain_with(Secrets.INCLUDED if secrets else Secrets.LEFT_OUT, value)


def is_copy_of(original: object, copy: object) -> bool:
    """For an element that pop() has returned. A marker in it stands for the secret of the original."""
    return copy is MARKER or plain(original, secrets=True) == copy or without_secrets(original) == copy


def refuse_marker(owner: str, name: str, value: object, *, is_secret: bool) -> None:
    """Storing it would lose the secret. A secret field also refuses an equal text, which may have come through JSON."""
    if value is MARKER or (is_secret and isinstance(value, str) and value == SECRET):
        raise error(
            "invalid_value",
            f"{owner}.{name}: {SECRET} only stands for a hidden value; make the copy with dunlin.plain(..., secrets=True), "
            "or leave the field out",
        )
