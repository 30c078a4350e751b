"""Default limits: a result that one has cut comes with a warning."""

from typing import TypeVar

from ._arguments import count_of
from ._caller import warn

T = TypeVar("T")

LIST_LIMIT = 1000


def warn_of_cut(shown: int, advice: str) -> None:
    warn(f"dunlin returns only the first {shown} results here; {advice}", RuntimeWarning)


def to_ask(limit: int | None) -> int:
    """One more than the default shows whether there are more."""
    return LIST_LIMIT + 1 if limit is None else count_of(limit, "limit")


def cut(found: list[T], limit: int | None, advice: str) -> list[T]:
    if limit is None and len(found) > LIST_LIMIT:
        warn_of_cut(LIST_LIMIT, advice)
    return found[: LIST_LIMIT if limit is None else limit]
