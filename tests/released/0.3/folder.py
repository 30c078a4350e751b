"""Every type of field and value, in a data folder.

folder.py write FOLDER WORKERS    fills an empty folder
folder.py read FOLDER WORKERS     checks what is there, changes it, and prints "ok"
"""

import contextlib
import dataclasses
import enum
import queue
import sys
from datetime import UTC, datetime
from typing import Annotated, ClassVar

import dunlin

NOON = datetime(2026, 12, 24, 12, 0, 0, 5, UTC)


class Role(enum.StrEnum):
    ADMIN = "admin"
    GUEST = "guest"


class Level(enum.IntEnum):
    LOW = 1
    HIGH = 2


class Right(enum.IntFlag):
    READ = 1
    WRITE = 2


@dataclasses.dataclass(frozen=True)
class Place:
    town: str
    floor: int = 0
    since: datetime | None = None


class Session(dunlin.Object):
    ends: dunlin.Expiry


class Line(dunlin.Object):
    count: dunlin.Counter


class Named(dunlin.Object):
    name: dunlin.Indexed[str]


class Usual(Named, name="usual"):
    kind: ClassVar[str] = "usual"
    whole: int
    large: dunlin.UInt
    real: float
    yes: bool
    raw: bytes
    time: datetime
    role: dunlin.Indexed[Role] = Role.ADMIN
    level: Level = Level.LOW
    rights: Right
    place: Place
    path: tuple[Place, ...]
    maybe: int | None
    flag: dunlin.Flag
    most: dunlin.Maximum[int]
    least: dunlin.Minimum[float]
    note: dunlin.Text
    coins: dunlin.BoundedCounter
    places: dunlin.Set[Place]
    reals: dunlin.Set[float]
    cart: dunlin.Map[Place, Line]
    groups: dunlin.Map[int, dunlin.Set[Role]]
    stops: dunlin.List[str | None]
    lines: dunlin.List[Line]


# Release 0.3 ignored marks such as Maximum in the next declarations. They are refused now, so they are left out.


class Active:
    is_active: bool = True


@dataclasses.dataclass(frozen=True)
class Record:
    best: int
    remark: str = dataclasses.field(default="", compare=False)
    derived: int = dataclasses.field(default=0, init=False)


class Bid(dunlin.Object, name="Item"):
    price: int  # 0.3 took a Maximum here, but stored it with the fields of Offer


class Offer(dunlin.Object, name="Item"):
    price: int


class Doubtful(Active, dunlin.Object):
    best: int | None
    seen: bool | None
    town: str | None
    both: dunlin.Minimum[int]
    scores: tuple[int, ...]
    names: dunlin.Indexed[tuple[str, ...]]
    metres: Annotated[int, "metres"]
    record: Record
    peaks: dunlin.Set[int]
    by_flag: dunlin.Map[bool, int]
    bids: dunlin.Map[str, Bid]
    offers: dunlin.Map[str, Offer]
    keys: dunlin.Set[str]
    items: int
    unannotated = 5


OSLO = Place("Oslo", 2, NOON)
VALUES = {
    Usual: {
        "name": "Åda 🐦",
        "whole": -(2**63),
        "large": 2**64 - 1,
        "real": 0.1,
        "yes": True,
        "raw": b"\0\xff",
        "time": NOON,
        "role": Role.GUEST,
        "level": Level.HIGH,
        "rights": Right.READ | Right.WRITE,
        "place": OSLO,
        "path": (OSLO, Place("")),
        "maybe": 0,
        "flag": True,
        "most": 9,
        "least": -1.5,
        "note": "a bird",
    },
    Doubtful: {
        "is_active": False,
        "best": 9,
        "seen": True,
        "town": "Oslo",
        "both": 4,
        "scores": (1, 2),
        "names": ("Lee", "Wu"),
        "metres": 3,
        "record": Record(7, "seven"),
        "items": 2,
    },
}


def assign_values(node: dunlin.Node) -> None:
    for cls, values in VALUES.items():
        for field, value in values.items():
            setattr(node.open(cls, "one"), field, value)


def write_objects(node: dunlin.Node) -> None:
    assign_values(node)
    x = node.open(Usual, "one")
    x.coins.deposit(10)
    node.open(Session, "one").ends.after(90 * 365 * 86400)
    x.places.update([OSLO, Place("Bern")])
    x.reals.update([-0.0, 1.5])
    x.cart[OSLO].count += 3
    x.groups[-1].add(Role.ADMIN)
    x.stops.extend(["a", None])
    x.lines.new().count += 4
    y = node.open(Doubtful, "one")
    y.peaks.add(1)
    y.by_flag[True] = 1
    y.bids["a"].price = 5
    y.offers["a"].price = 6
    y.keys.add("k")


def read_objects(node: dunlin.Node) -> None:
    for cls, values in VALUES.items():
        for field, value in values.items():
            assert getattr(node.open(cls, "one"), field) == value, field
    x = node.open(Usual, "one")
    assert node.open(Session, "one").ends.deadline.year > 2100
    assert x.coins == 10 and x.stops == ["a", None] and x.lines[0].count == 4
    assert x.places == {OSLO, Place("Bern")} and Place("Bern") in x.places and -0.0 in x.reals
    assert x.cart[OSLO].count == 3 and dunlin.plain(x.groups) == {-1: {Role.ADMIN}}
    assert node.all(Usual).where(role=Role.GUEST).rows() == [("one", Role.GUEST)]
    y = node.open(Doubtful, "one")
    assert (y.peaks, y.by_flag, y.keys, y.unannotated) == ({1}, {True: 1}, {"k"}, 5)
    assert (y.bids["a"].price, y.offers["a"].price) == (5, 6)
    assert node.all(Doubtful).where(names=("Lee", "Wu")).rows() == [("one", ("Lee", "Wu"))]


def change_objects(node: dunlin.Node) -> None:
    assign_values(node)
    x = node.open(Usual, "one")
    x.places.add(Place("Bern"))
    x.places.remove(OSLO)
    x.cart[OSLO].count += 1
    assert len(x.places) == 1 and dunlin.plain(x.cart) == {OSLO: {"count": 4}} and x.coins.spend(10, timeout=60)
    y = node.open(Doubtful, "one")
    y.best = y.bids["a"].price = 10
    assert y.best == y.bids["a"].price == 10


def add(here: dunlin.Space, key: str, amount: int) -> int:
    line = here.open(Line, key)
    line.count += amount
    return line.count


def main(what: str, folder: str, workers: str, listen: str | None = None) -> None:
    nodes = [dunlin.Node(data=folder, listen=listen) for _ in range(int(workers))]
    adds = [node.sharded("lines", shards=4).function(add).within(60) for node in nodes]
    node = nodes[-1]
    with contextlib.ExitStack() as running:
        for worker in nodes:
            running.enter_context(worker)
        if what == "write":
            write_objects(node)
            node.queue("mails").push("ada")
            assert node.claim("email", "ada", "first", timeout=60) and node.next_number("orders") == 1
            assert [adds[-1](key, 2) for key in "abcdefgh"] == [2] * 8
            nodes[0].reach(node.receipt().token, timeout=60)
            return
        for worker in nodes:
            read_objects(worker)
        change_objects(node)
        assert not node.claim("email", "ada", "second", timeout=60) and node.next_number("orders") > 1
        assert [adds[-1](key, 1) for key in "abcdefgh"] == [3] * 8
        done: queue.Queue[dunlin.Job] = queue.Queue()
        node.queue("mails").work()(done.put)
        assert done.get(timeout=60).payload == "ada"
    print("ok")


main(*sys.argv[1:])
