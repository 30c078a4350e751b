"""Caller: looks at the code that has called this package."""

import opcode
import sys
import warnings
from types import FrameType

_SWAP, _BINARY_OP = opcode.opmap.get("SWAP"), opcode.opmap.get("BINARY_OP")
_FILLERS = (opcode.opmap.get("CACHE"), opcode.EXTENDED_ARG)
_IN_PLACE_SUMS = (13, 23)  # the arguments of BINARY_OP for += and -=


def _caller() -> tuple[FrameType, int]:
    frame, level = sys._getframe(1), 1
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    return frame, level


def warn(text: str, category: type[Warning] = UserWarning) -> None:
    warnings.warn(text, category, stacklevel=_caller()[1])


def is_adding() -> bool:
    """True if the running assignment is the end of a += or -=.

    An int shows that by its class. A float cannot, because orjson refuses the subclasses of float.
    """
    frame = _caller()[0]
    code, at = frame.f_code.co_code, frame.f_lasti - 2
    while at > 0 and (code[at] == _SWAP or code[at] in _FILLERS):
        at -= 2
    return at >= 0 and code[at] == _BINARY_OP and code[at + 1] in _IN_PLACE_SUMS
