"""Objects that outlive the request: replicated between processes, and saved without a database server.

docs/python.md is the manual. This package only translates: the C++ library does the work.
"""

from ._collections import List, Map, Set
from ._decisions import Ownership, Stock
from ._errors import (
    BadCall,
    BadType,
    BadValue,
    CallFailed,
    Error,
    NoHolder,
    NoMajority,
    NotOwner,
    Overloaded,
    Stopped,
    TimedOut,
    TooFewRights,
    UnknownOutcome,
)
from ._fields import BoundedCounter, Expiry, Text
from ._jobs import Job, Queue
from ._life import fresh_nodes
from ._middleware import AsgiMiddleware, WsgiMiddleware
from ._native import Counter
from ._node import Node
from ._object import Flag, Indexed, Maximum, Minimum, Object, erase, exists, key
from ._plain import plain
from ._query import Condition, Counted, Objects, Query, Row, Rows
from ._receipt import Atomic, Receipt
from ._sharded import Sharded, ShardFunction
from ._space import Space
from ._values import Json, Places, UInt
from ._watch import Change, Watch

__all__ = [
    "AsgiMiddleware",
    "Atomic",
    "BadCall",
    "BadType",
    "BadValue",
    "BoundedCounter",
    "CallFailed",
    "Change",
    "Condition",
    "Counted",
    "Counter",
    "Error",
    "Expiry",
    "Flag",
    "Indexed",
    "Job",
    "Json",
    "List",
    "Map",
    "Maximum",
    "Minimum",
    "NoHolder",
    "NoMajority",
    "Node",
    "NotOwner",
    "Object",
    "Objects",
    "Overloaded",
    "Ownership",
    "Places",
    "Query",
    "Queue",
    "Receipt",
    "Row",
    "Rows",
    "Set",
    "ShardFunction",
    "Sharded",
    "Space",
    "Stock",
    "Stopped",
    "Text",
    "TimedOut",
    "TooFewRights",
    "UInt",
    "UnknownOutcome",
    "Watch",
    "WsgiMiddleware",
    "erase",
    "exists",
    "fresh_nodes",
    "key",
    "plain",
]
