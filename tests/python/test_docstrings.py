"""The reference for Python is made from the docstrings, so nothing public may lack one."""

import ast
import inspect
import itertools
import runpy
from pathlib import Path

import dunlin
import pytest
from conftest import TOP


def documented_variables():
    """Such as the alias Flag. Their docstrings are only in the source."""
    for file in Path(dunlin.__file__).parent.glob("*.py"):
        body = ast.parse(file.read_text()).body
        for one, following in itertools.pairwise(body):
            if isinstance(one, ast.AnnAssign) and isinstance(getattr(following, "value", None), ast.Constant):
                yield one.target.id


def members(cls):
    """Its public methods and properties, without those that it inherits from Python."""
    for name, member in inspect.getmembers_static(cls):
        function = member.fget if isinstance(member, property) else getattr(member, "__func__", member)
        if not name.startswith("_") and inspect.isfunction(function) and function.__module__.startswith("dunlin"):
            yield name, function


@pytest.mark.parametrize("name", dunlin.__all__)
def test_it_has_docstrings(name):
    public = getattr(dunlin, name)
    if type(public).__module__ == "typing":
        assert name in documented_variables()
        return
    assert public.__doc__
    assert not public.__doc__.startswith(f"{name}("), "this one was made by NamedTuple or dataclass"
    if inspect.isclass(public):
        assert [member for member, function in members(public) if not function.__doc__] == []


def test_the_reference_shows_the_present_docstrings():
    pytest.importorskip("pycrdt")
    script = runpy.run_path(TOP / "docs/site/python_reference.py")
    written = script["PAGE"].read_text()
    assert written == script["page"](), "run build/python/bin/python docs/site/python_reference.py"
    assert [name for name in dunlin.__all__ if f"`{name}" not in written and f"`dunlin.{name}`" not in written] == []
