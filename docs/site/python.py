"""An extension of griffe, which reads the Python package without running it.

It adds the methods that `twins` makes, and hides the constructors that only the package calls.
"""

import ast
import copy
from typing import Any

import griffe

MADE_BY_USERS = ("Node", "Middleware", "Inspector")


class AsUsersSeeIt(griffe.Extension):
    def on_module_instance(self, *, mod: griffe.Module, **_: Any) -> None:
        mod.docstring = None  # it is for those who change the package

    def on_class_members(self, *, node: ast.AST | griffe.ObjectNode, cls: griffe.Class, **_: Any) -> None:
        if "__init__" in cls.members and not cls.name.endswith(MADE_BY_USERS):
            cls.del_member("__init__")
        for statement in getattr(node, "body", []):
            match statement:
                case ast.Assign([ast.Tuple(names)], ast.Call(ast.Name("twins"), [ast.Name(steps)])):
                    blocking, awaited = map(ast.unparse, names)
                    add_method(cls, blocking, cls.functions[steps]).docstring = cls.functions[steps].docstring
                    add_method(cls, awaited, cls.functions[steps]).labels.add("async")
        for name, method in cls.functions.items():
            if "async" in method.labels and not method.docstring and name[1:] in cls.functions:
                method.docstring = griffe.Docstring(f"`{name[1:]}` for asyncio.", parent=method)


def add_method(cls: griffe.Class, name: str, steps: griffe.Function) -> griffe.Function:
    returns = steps.returns.slice if isinstance(steps.returns, griffe.ExprSubscript) else None  # R of Steps[R]
    method = griffe.Function(name, lineno=steps.lineno, parameters=copy.copy(steps.parameters), returns=returns)
    cls.set_member(name, method)
    return method
