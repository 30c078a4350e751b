"""Objects that outlive the request: replicated between processes, and saved without a database server.

docs/guides/objects.md is the manual. This package converts values and runs the workers. The C++ library does the rest.
"""

from ._aggregates import Aggregate
from ._attempt import keep_changes
from ._changes import check_classes
from ._collections import List, Map, Presence, Set
from ._conditions import Q
from ._decisions import Ownership, Stock
from ._declarations import field
from ._errors import (
    BadCall,
    BadType,
    BadValue,
    CallFailed,
    Conflict,
    Error,
    NoHolder,
    NoMajority,
    NotFound,
    NotOwner,
    Overloaded,
    Protected,
    Stopped,
    Taken,
    TimedOut,
    TooFewRights,
    UnknownOutcome,
)
from ._fields import BoundedCounter, Expiry, Text, splice
from ._inspector import AsgiInspector, DjangoInspector, WsgiInspector
from ._jobs import Job, Queue
from ._life import fresh_nodes
from ._middleware import AsgiMiddleware, WsgiMiddleware
from ._native import Counter
from ._node import Node
from ._object import (
    Ephemeral,
    Flag,
    Indexed,
    Key,
    Maximum,
    Minimum,
    Object,
    Searchable,
    Unique,
    erase,
    exists,
    key,
    ref,
    snapshot,
)
from ._query import Condition, Counted, Explanation, Objects, Page, Query, Row, Rows
from ._receipt import Atomic, Receipt
from ._references import Ref
from ._secrets import plain
from ._sharded import Sharded, ShardFunction, method
from ._space import Space
from ._tree import Tree
from ._values import Json, Places, UInt
from ._watch import Change, Watch

__all__ = [
    "Aggregate",
    "AsgiInspector",
    "AsgiMiddleware",
    "Atomic",
    "BadCall",
    "BadType",
    "BadValue",
    "BoundedCounter",
    "CallFailed",
    "Change",
    "Condition",
    "Conflict",
    "Counted",
    "Counter",
    "DjangoInspector",
    "Ephemeral",
    "Error",
    "Expiry",
    "Explanation",
    "Flag",
    "Indexed",
    "Job",
    "Json",
    "Key",
    "List",
    "Map",
    "Maximum",
    "Minimum",
    "NoHolder",
    "NoMajority",
    "Node",
    "NotFound",
    "NotOwner",
    "Object",
    "Objects",
    "Overloaded",
    "Ownership",
    "Page",
    "Places",
    "Presence",
    "Protected",
    "Q",
    "Query",
    "Queue",
    "Receipt",
    "Ref",
    "Row",
    "Rows",
    "Searchable",
    "Set",
    "ShardFunction",
    "Sharded",
    "Space",
    "Stock",
    "Stopped",
    "Taken",
    "Text",
    "TimedOut",
    "TooFewRights",
    "Tree",
    "UInt",
    "Unique",
    "UnknownOutcome",
    "Watch",
    "WsgiInspector",
    "WsgiMiddleware",
    "check_classes",
    "erase",
    "exists",
    "field",
    "fresh_nodes",
    "keep_changes",
    "key",
    "method",
    "plain",
    "ref",
    "snapshot",
    "splice",
]
