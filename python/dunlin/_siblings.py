"""Siblings: asks the other workers of a folder, over the link that the command `dunlin` uses."""

import contextlib
import re
from typing import Any

from . import _native
from ._errors import Error
from ._slots import Holder, Slot
from ._waiting import Lasting, Steps, steady_time, wait

_METRICS_WITHIN = 1
_SAMPLE = re.compile(r"^(\w+)(?:\{(.*)\})? (?=\S+$)")


def result_by(until: float, operation: _native.Operation) -> Any:
    def waiting() -> Steps[Any]:
        yield Lasting(operation, max(until - steady_time(), 0.05))
        return operation.result()

    try:
        return wait(waiting())
    finally:
        operation.cancel()


def metrics_of_folder(node: _native.Node, own: Slot, held: dict[Slot, Holder]) -> str:
    """Those of all its nodes that answer. Each series has the label `worker`, so it always comes from the same node."""
    until, texts = steady_time() + _METRICS_WITHIN, {own.number: node.metrics()}
    links = {s.number: _native.connect(node, h.address) for s, h in held.items() if h.address and s.number != own.number}
    for number, connecting in links.items():
        with contextlib.suppress(Error, OSError), contextlib.closing(result_by(until, connecting)) as link:
            texts[number] = result_by(until, link.ask(["metrics"]))
    families: dict[str, list[str]] = {}
    for number, text in sorted(texts.items()):
        for family in f"\n{text}".split("\n# HELP ")[1:]:
            description, kind, *samples = family.rstrip("\n").split("\n")
            lines = families.setdefault(kind, [f"# HELP {description}", kind])
            lines += [_SAMPLE.sub(rf'\1{{\2{"," * ("{" in one)}worker="{number}"}} ', one) for one in samples]
    return "".join(f"{line}\n" for lines in families.values() for line in lines)
