"""Rules, new values, stored indexes and sharded classes, in a data folder.

folder.py write FOLDER WORKERS    fills an empty folder
folder.py read FOLDER WORKERS     checks what is there, changes it, and prints "ok"
folder.py serve FOLDER            one worker; it prints the value of each expression that it reads, or the name of its error
"""

import contextlib
import enum
import subprocess
import sys
import time
from datetime import date, timedelta
from decimal import Decimal
from typing import Literal
from uuid import UUID

import dunlin
import pydantic

node = dunlin.Node(data=sys.argv[2])
devices = node.sharded("devices", shards=4, copies=2)


class Shape(enum.Enum):
    DOT = (0, 0)
    LINE = (1, 0)


class Address(pydantic.BaseModel, frozen=True):
    town: str
    floor: int = 0


class User(dunlin.Object):
    email: dunlin.Unique[str]
    nick: dunlin.Unique[str | None]
    language: str = "en"
    title: str | None = "none"
    active: bool = True
    credit: int = 5
    balance: Decimal
    token: UUID | None
    born: date | None
    pause: timedelta
    plan: Literal["free", "paid"] = "free"
    shape: Shape = Shape.DOT
    extra: dunlin.Json
    home: Address | None
    label: str = dunlin.field(stored_as="caption")
    friends: dunlin.Set[dunlin.Ref["User"]]


class Article(dunlin.Object):
    author: dunlin.Ref[User] = dunlin.field(cascade=True)
    tags: dunlin.Indexed[dunlin.Set[str]]
    price: dunlin.Indexed[Decimal]


class Empty(dunlin.Object, erase_wins=True):
    note: str


class Device(dunlin.Object, sharded=devices):
    serial: dunlin.Unique[str]
    owner: dunlin.Ref[User] = dunlin.field(cascade=True)
    uses: dunlin.Indexed[dunlin.Counter]

    @dunlin.method
    def use(self, times: int) -> int:
        self.uses += times
        return self.uses


VALUES = {
    "nick": "Åda",
    "language": "",
    "title": None,
    "active": False,
    "credit": 0,
    "balance": Decimal("-12.05"),
    "token": UUID(int=7),
    "born": date(1815, 12, 10),
    "pause": timedelta(hours=8, microseconds=1),
    "plan": "paid",
    "shape": Shape.LINE,
    "extra": {"a": [1, None, "ü"]},
    "home": Address(town="Oslo", floor=2),
    "label": "first",
}


def answer(expression):
    try:
        return repr(eval(expression))
    except dunlin.Error as error:
        return type(error).__name__


def soon(is_done):
    until = time.monotonic() + 90
    while not is_done():
        assert time.monotonic() < until
        time.sleep(0.05)


def articles():
    return [row.key for row in node.all(Article).where(tags="all").order_by("price").rows()]


def uses():
    return {row.key: row.value for row in node.all(Device).order_by("uses").rows()}


def write():
    ada = node.create(User, "ada", email="old@example.org", **VALUES)
    node.update(ada, email="ada@example.org")
    bob = node.create(User, "bob", email="bob@example.org", friends={ada})
    gone = node.create(User, "gone", email="gone@example.org")
    for author, price in ((ada, "10"), (bob, "9.5"), (gone, "1")):
        name = dunlin.key(author)
        node.create(Article, name, author=author, tags={"all", name}, price=Decimal(price))
        node.create(Device, name, serial=f"of {name}", owner=author).use(2)
    node.create(Empty, "one")
    node.erase(gone)


def check():
    soon(lambda: articles() == ["bob", "ada"] and uses() == {"ada": 2, "bob": 2})
    ada, bob = node.get(User, email="ada@example.org"), node.get(User, "bob")
    assert {name: getattr(ada, name) for name in VALUES} == VALUES
    assert (bob.nick, bob.language, bob.title, bob.active, bob.credit) == (None, "en", "none", True, 5)
    assert list(bob.friends) == ["ada"] and node.get(Empty, "one").note == ""
    assert node.all(Article).count_by("tags")[0] == ("all", 2)
    assert node.get(node.get(Device, serial="of bob").owner) == bob
    assert answer("node.get(User, 'gone')") == "NotFound"


def change():
    assert answer("node.create(User, email='ada@example.org')") == "Taken"
    assert answer("node.create(Device, serial='of ada', owner='bob')") == "Taken"
    for email in ("old@example.org", "gone@example.org"):
        node.create(User, email=email)
    assert node.get(Device, "bob").use(1) == 3
    node.erase(node.get(User, "ada"))
    soon(lambda: articles() == ["bob"] and uses() == {"bob": 3})


def main(what, folder, workers="1"):
    with node, contextlib.ExitStack() as running:
        if what == "serve":
            print("started", flush=True)
            for line in sys.stdin:
                print(answer(line), flush=True)
            return
        others = []
        for _ in range(int(workers) - 1):
            command = [sys.executable, __file__, "serve", folder]
            other = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            others.append(running.enter_context(other))
            assert other.stdout.readline() == "started\n"
        if what == "write":
            write()
        check()
        for other in others:
            print("check()", file=other.stdin, flush=True)
            assert other.stdout.readline() == "None\n"
        if what == "read":
            change()
    print("ok")


main(*sys.argv[1:])
