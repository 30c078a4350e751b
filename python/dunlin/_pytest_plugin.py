"""pytest loads this module by itself (pyproject.toml)."""

from collections.abc import Iterator

import pytest

from ._life import fresh_nodes


@pytest.fixture(name="fresh_nodes")
def _fresh_nodes() -> Iterator[None]:
    """Each node of the application begins empty, and has neither a folder nor peers."""
    with fresh_nodes():
        yield
