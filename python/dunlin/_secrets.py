"""Secrets: decides whether the plain copy of an object has its secret fields."""

import contextlib
import functools
import importlib
from collections.abc import Iterable
from typing import Any

from . import _plain
from ._arguments import require_argument
from ._caller import warn
from ._dispatcher import log
from ._plain import Secrets, secrets_wanted, with_secrets


def plain(value: Any, *, secrets: bool | None = None) -> Any:
    """A copy of an object or a field that consists of Python's own types. It is read in one step.

    With `secrets=False` it leaves out secret fields at every level, and with `True` it has them. Without the argument
    it has them, and warns.
    """
    if secrets is None:
        wanted = Secrets.UNSAID
    else:
        require_argument("secrets", secrets, bool, "True or False")
        wanted = Secrets.INCLUDED if secrets else Secrets.LEFT_OUT
    return with_secrets(wanted, _plain.plain, value)


def copied_fields(cls: Any) -> Iterable[tuple[str, Any]]:
    """The names and forms for the copy that is being made, of a class that has a secret at some level."""
    wanted = secrets_wanted.get()
    if wanted in (None, Secrets.UNSAID):
        names = ", ".join(name for name, form in cls._forms.items() if form.has_secret)
        warn(f"this copy of a '{cls.__name__}' has secrets ({names}); use dunlin.plain(..., secrets=False), or secrets=True if you need them")
    if wanted not in (Secrets.LEFT_OUT, Secrets.KEPT_FROM_CLIENT):
        return cls._forms.items()  # type: ignore[no-any-return]
    if wanted is Secrets.KEPT_FROM_CLIENT:
        _tell_of_omission(cls.__name__)
    return [(name, form) for name, form in cls._forms.items() if not cls._dunlin_declared[name].secret]


@functools.cache
def _tell_of_omission(name: str) -> None:
    """Release 0.5 has sent them."""
    log.warning(
        "the secret fields of '%s' are left out of a response or a model that does not name its class; to confirm that, "
        "give the route a response_model, or return dunlin.plain(..., secrets=False); to send them, pass secrets=True",
        name,
    )


@functools.cache
def guard_fastapi() -> None:
    """For a route without a response_model, FastAPI calls dict() on an object, just as a program does.

    It is imported here, because the program may import it only after the last call that could notice that.
    """
    with contextlib.suppress(Exception):  # it is not installed, or broken, so it sends nothing
        routing: Any = importlib.import_module("fastapi.routing")
        routing.jsonable_encoder = functools.partial(with_secrets, Secrets.KEPT_FROM_CLIENT, routing.jsonable_encoder)
