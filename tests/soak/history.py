"""What clients were told, what happened to the disks, and what the nodes showed. Times are of one steady clock."""

import math
from dataclasses import dataclass, field
from typing import Any, Literal

State = dict[str, Any]  # objects as JSON, by TYPE/KEY


@dataclass
class Request:
    kind: str  # see workload.py
    key: str  # TYPE/KEY
    node: int
    id: str  # what the request writes or erases
    begin: float
    end: float = math.inf  # infinite if there was no answer: the change may still be made later
    result: Literal["confirmed", "refused", "unknown"] = "unknown"  # refused: certainly not made
    copies: int = 1
    amount: int = 0  # a deposit is positive, a spend negative
    wall_ms: int = 0  # the clock of the nodes when the request began
    deadline_ms: int = 0  # of a session
    shown: Any = None  # what a read has returned; None if the object does not exist


@dataclass
class Call:
    """A call that the voters decide. Calls that were certainly not sent are not recorded."""

    kind: Literal["claim", "release", "read", "own", "disown"]
    name: str
    holder: str  # new for each claim and each own; empty in a read
    node: int
    begin: float
    end: float = math.inf  # infinite after a timeout or a lost connection: it may take effect at any later time
    answer: str = ""  # claim: won or lost. read: the holder, if any. own: the token. disown: valid or ended
    error: str = ""  # only for a person who reads the history

    @property
    def has_returned(self) -> bool:
        return self.end < math.inf


@dataclass
class DiskLoss:
    """A node got an old copy of its file back, or it was removed and its disk destroyed."""

    how: Literal["restored", "removed"]
    node: int
    at: float


@dataclass
class Barrier:
    """Each node made a change after `begin`, and had it confirmed on all disks before `end`."""

    begin: float
    end: float


@dataclass
class Reading:
    """All objects of one node, read after the last write and a barrier, when all short sessions had expired."""

    name: str
    wall_ms: int
    objects: State
    vector: dict[str, int]
    digest: str


@dataclass
class History:
    requests: list[Request] = field(default_factory=list)
    calls: list[Call] = field(default_factory=list)
    losses: list[DiskLoss] = field(default_factory=list)  # at most one between two barriers
    barriers: list[Barrier] = field(default_factory=list)
    readings: list[Reading] = field(default_factory=list)
