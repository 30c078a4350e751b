"""Transactions, constraints, search indexes and sessions, in a data folder.

folder.py write FOLDER WORKERS    fills an empty folder
folder.py read FOLDER WORKERS     checks what is there, changes it, and prints "ok"
folder.py serve FOLDER            one worker; it prints the value of each expression that it reads, or the name of its error
"""

import contextlib
import subprocess
import sys
import time
from datetime import UTC, datetime
from uuid import UUID

import dunlin

node = dunlin.Node(data=sys.argv[2])
tills = node.sharded("tills", shards=4, copies=2)


class Till(dunlin.Object, transactional=True, sharded=tills):
    coins: int
    label: dunlin.Searchable[str]


class Guest(dunlin.Object, transactional=True):
    email: dunlin.Unique[str] = dunlin.field(ignore_case=True)
    credit: int = dunlin.field(min=0)
    pin: str = dunlin.field(secret=True)

    @dunlin.method
    def pay(self, till: str, amount: int) -> int:
        to, _ = node.get_or_create(Till, till, defaults={"label": f"opened by {dunlin.key(self)}"})
        to.coins += amount
        self.credit -= amount  # below 0, this raises and undoes all
        return self.credit


class Cabin(dunlin.Object, transactional=True):
    id: dunlin.Key[int]
    title: dunlin.Searchable[str] = dunlin.field(required=True, max_length=40)


class Booking(dunlin.Object, transactional=True):
    cabin: dunlin.Ref[Cabin] = dunlin.field(protect=True)
    night: int = dunlin.field(unique_with="cabin")
    guest: dunlin.Ref[Guest] = dunlin.field(cascade=True)


class Review(dunlin.Object):
    id: dunlin.Key[UUID]
    guest: dunlin.Ref[Guest] | None = dunlin.field(set_none=True)
    site: str
    number: int = dunlin.field(unique_with="site")
    body: dunlin.Searchable[dunlin.Text]


class Memo(dunlin.Object):
    text: str


for declared in (Till, Guest, Cabin, Booking, Review):
    node.declare(declared)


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


def money():
    return node.transact(lambda: (node.all(Guest).sum("credit"), node.all(Till).sum("coins")), timeout=60)


def search(words):
    """The ids of cabins, the numbers of reviews, and the keys of tills."""
    return (
        [one.id for one in node.all(Cabin).where(title__search=words).page()]
        + sorted(one.number for one in node.all(Review).where(body__search=words).page())
        + [row.key for row in node.all(Till).where(label__search=words).rows()]
    )


def reviewers():
    return {one.number: one.guest and str(one.guest) for one in node.all(Review).page()}


def write():
    for number, name in enumerate(("ada", "bob", "gone"), 1):
        guest = node.create(Guest, name, email=f"{name.title()}@example.org", credit=100, pin="1234")
        node.create(Cabin, id=number, title=f"Straße {number}, for {name}")
        node.create(Booking, name, cabin=number, night=1, guest=guest)
        node.create(Review, id=UUID(int=number), guest=guest, site="home", number=number, body=f"{name} slept well")
    node.get(Guest, "ada").pay("bar", 30)
    node.transact(lambda: node.get(Guest, "bob").pay("spa", 5), id="first payment")
    node.transact(lambda: setattr(node.get(Booking, "bob"), "night", 2))
    node.erase(node.get(Guest, "gone"))


def check():
    soon(lambda: money() == (165, 35) and reviewers() == {1: "ada", 2: "bob", 3: None})
    soon(lambda: search("ada") == [1, 1, "bar"] and search("STRASSE") == [1, 2, 3] and search("sle we") == [1, 2, 3])
    ada = node.get(Guest, email="ADA@example.org")
    assert (ada.credit, ada.pin) == (70, "1234") and "1234" not in repr(ada)
    assert sorted(node.all(Booking)) == ["ada", "bob"] and node.get(Booking, cabin=2, night=2).guest == "bob"
    assert node.get(Review, site="home", number=2).id == UUID(int=2)


def change():
    assert answer("node.create(Guest, email='ada@EXAMPLE.org')") == "Taken"
    assert answer("node.create(Booking, cabin=2, night=2, guest='ada')") == "Taken"
    assert answer("node.create(Review, site='home', number=3)") == "Taken"
    assert answer("node.erase(node.get(Cabin, 1))") == "Protected"
    assert answer("node.get(Guest, 'ada').pay('bar', 71)") == "BadValue"
    node.create(Guest, email="gone@example.org")
    for cabin in (2, 3):
        node.create(Booking, cabin=cabin, night=1, guest="bob")
    assert node.get(Guest, "bob").pay("bar", 5) == 90
    node.erase(node.get(Guest, "ada"))
    node.erase(node.get(Cabin, 1))
    soon(lambda: money() == (90, 40) and reviewers() == {1: None, 2: "bob", 3: None} and search("ada") == [1, "bar"])


def session(key=None):
    import django.conf

    if not django.conf.settings.configured:
        django.conf.settings.configure(SECRET_KEY="protects nothing", USE_TZ=True, DUNLIN_SESSION_NODE="__main__.node")
    from dunlin.django_sessions import SessionStore

    return SessionStore(key)


def log_in():
    made = session()
    made["user"] = "ada"
    made.set_expiry(datetime(2100, 1, 1, tzinfo=UTC))
    made.save()
    node.open(Memo, "cookie").text = made.session_key


def log_out():
    cookie = node.get(Memo, "cookie").text
    assert session(cookie)["user"] == "ada"
    session(cookie).flush()
    assert "user" not in session(cookie)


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
            log_in()
            write()
        check()
        for other in others:
            print("check()", file=other.stdin, flush=True)
            assert other.stdout.readline() == "None\n"
        if what == "read":
            change()
            log_out()
    print("ok")


main(*sys.argv[1:])
