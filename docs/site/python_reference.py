"""Writes docs/reference/python_reference.md from the installed package: build/python/bin/python docs/site/python_reference.py"""

import ast
import inspect
import itertools
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from types import ModuleType
from typing import Any

import dunlin
import dunlin.yjs

PAGE = Path(__file__).resolve().parents[1] / "reference/python_reference.md"
MADE_BY_USERS = ("Node", "Middleware", "Inspector", "Endpoint")
INTRODUCTION = """# Python reference

<!-- Written by docs/site/python_reference.py from the docstrings. -->

These are all public names of the package `dunlin`. The guides, beginning with [objects](../guides/objects.md), explain them with examples. `help(dunlin.Node)` and your
editor show the same texts, and also the types.

Each call that can block has an asyncio version whose name begins with `a`, such as `aget` for `get`. A time span is a number of seconds, or a `timedelta`.
"""


def variables_in(body: list[ast.stmt]) -> Iterator[tuple[str, str]]:
    """Aliases and attributes have their docstrings only in the source."""
    for one, following in itertools.pairwise(body):
        match one, following:
            case ast.AnnAssign(target=ast.Name(name)), ast.Expr(ast.Constant(str(text))):
                yield name, inspect.cleandoc(text)


SOURCES = [ast.parse(file.read_text()).body for file in sorted(Path(dunlin.__file__).parent.glob("*.py"))]
ALIASES = {name: text for body in SOURCES for name, text in variables_in(body)}
ATTRIBUTES = {one.name: dict(variables_in(one.body)) for body in SOURCES for one in body if isinstance(one, ast.ClassDef)}


def signature(function: Callable[..., Any]) -> str:
    whole = inspect.signature(function)
    kept = [one.replace(annotation=one.empty) for one in whole.parameters.values() if one.name != "self"]
    return re.sub(r"=<[^>]*>", "=...", str(whole.replace(parameters=kept, return_annotation=whole.empty)))


def markdown(docstring: str) -> str:
    """The items below `Args:` become a list."""
    text = re.sub(r"^Args:\n", "", docstring, flags=re.MULTILINE)
    return re.sub(r"^    ([\w*]+): ", r"- `\1`: ", text, flags=re.MULTILINE) if text != docstring else text


def item(title: str, docstring: str | None) -> str:
    return f"- **`{title}`** " + markdown(docstring or "").replace("\n", "\n  ").replace("\n  \n", "\n\n")


def members(cls: type, public: list[type]) -> Iterator[str]:
    """Without those that it inherits from Python, or from another public class."""
    bases = [one for one in cls.__mro__ if one.__module__.startswith("dunlin")]
    shown_elsewhere = {one for base in bases[1:] if base in public for one in base.__mro__}
    own = [one for one in reversed(bases) if one not in shown_elsewhere]
    found = {name: member for base in own for name, member in vars(base).items() if not name.startswith("_")}
    for base in own:
        yield from (item(name, text) for name, text in ATTRIBUTES.get(base.__name__, {}).items() if not name.startswith("_"))
    for name, member in found.items():
        function = getattr(member, "__func__", member)
        if isinstance(member, property):
            yield item(name, inspect.getdoc(member))
        elif inspect.isfunction(function) and not (name.startswith("a") and name[1:] in found):
            yield item(name + signature(function), inspect.getdoc(function))


def public_bases(cls: type) -> str:
    return ", ".join(public_bases(one) if one.__name__.startswith("_") else one.__name__ for one in cls.__bases__)


def section(module: ModuleType) -> Iterator[str]:
    names = {name: getattr(module, name) for name in sorted(module.__all__, key=lambda name: (name != "Node", name.lower()))}
    classes = {name: one for name, one in names.items() if inspect.isclass(one) and name not in ALIASES}
    errors = {name: one for name, one in classes.items() if issubclass(one, BaseException) and one is not dunlin.Error}
    prefix = module.__name__
    for name, cls in classes.items():
        if name in errors:
            continue
        yield f"## `{prefix}.{name}`"
        if name.endswith(MADE_BY_USERS):
            yield f"`{name}{signature(inspect.getattr_static(cls, '__init__'))}`"
        yield markdown(inspect.getdoc(cls) or "")
        if bases := [f"`{one.__name__}`" for one in cls.__bases__ if one in classes.values()]:
            yield f"It also has the members of {' and '.join(bases)}."
        yield "\n".join(members(cls, list(classes.values())))
    functions = {name: one for name, one in names.items() if inspect.isfunction(one)}
    groups = {
        "Functions": [item(name + signature(one), inspect.getdoc(one)) for name, one in functions.items() if name[1:] not in functions],
        "Further field types": [item(name, ALIASES[name]) for name in names if name in ALIASES],
        "Exceptions": [item(f"{name}({public_bases(one)})", inspect.getdoc(one)) for name, one in errors.items()],
    }
    for title, items in groups.items():
        if items:
            yield f"## {title} of `{prefix}`\n\n" + "\n".join(items)


def page() -> str:
    return "\n\n".join(filter(None, [INTRODUCTION.strip(), *section(dunlin), *section(dunlin.yjs)])) + "\n"


if __name__ == "__main__":
    PAGE.write_text(page())
