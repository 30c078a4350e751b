"""The service of test_upgrades.py, for the last release and the present one. It prints the value of each expression that it reads, as JSON.

Under load, it notes each write in the file `ledger` before it tries it, and again once dunlin has confirmed it.
"""

import contextlib
import itertools
import json
import os
import sys
import threading
from collections.abc import Callable
from uuid import uuid4

import dunlin

node = dunlin.Node()
wide = node.sharded("wide", shards=4, copies=2)
mails, bills = node.queue("mails"), node.queue("bills")
machine = os.environ["DUNLIN_NAME"]
ledger = os.open("ledger", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
halts = threading.Event()
threads: list[threading.Thread] = []


class Note(dunlin.Object):
    title: dunlin.Indexed[str]


class Draft(dunlin.Object):
    title: str


class Book(dunlin.Object):
    text: dunlin.Text
    words: dunlin.Counter


class User(dunlin.Object):
    email: dunlin.Unique[str]


class Payment(dunlin.Object, transactional=True):
    till: str


class Till(dunlin.Object, transactional=True, sharded=wide):
    coins: int


class Device(dunlin.Object, sharded=wide):
    title: str


class Done(dunlin.Object):
    runs: dunlin.Counter


for declared in Note, Draft, Book, User, Payment, Till, Device, Done:
    node.declare(declared)

# ---- Each write takes a new key such as "a/51f0c2aa/7", which begins with the name of the machine.


def tenant_of(key: str) -> dunlin.Space:
    return node.space("tenant " + key.partition("/")[0])


def write_word(key: str) -> None:
    book = node.open(Book, "book")
    with node.atomic():
        book.text.insert(0, key + " ")
        book.words += 1


def erase_draft(key: str) -> None:
    draft, _ = node.get_or_create(Draft, key, defaults={"title": key})
    node.receipt().saved()
    node.erase(draft)


def pay(key: str) -> int:
    """Changes `main` and a shard together. Returns the coins in the till."""

    def both() -> int:
        till, _ = node.get_or_create(Till, key.rpartition("/")[0])
        till.coins += 1
        node.create(Payment, key, till=dunlin.key(till))
        return till.coins

    return node.transact(both, id=key)


WRITES: dict[str, Callable[[str], object]] = {
    "object": lambda key: node.get_or_create(Note, key, defaults={"title": key}),
    "word": write_word,
    "erasure": erase_draft,
    "space": lambda key: tenant_of(key).get_or_create(Note, key, defaults={"title": key}),
    "job": lambda key: mails.push("mail " + key),
    "waiting job": lambda key: bills.push("bill " + key),
    "shard": lambda key: node.get_or_create(Device, key, defaults={"title": key}),
    "unique": lambda key: node.create(User, key, email=key),
    "transaction": pay,
    "number": lambda _: node.next_number("orders"),
}


def note(*line: object) -> None:
    os.write(ledger, json.dumps(line).encode() + b"\n")


def keep_writing(kind: str, run: str, safety: str) -> None:
    for count in itertools.count():
        key = f"{run}/{count}"
        note("tried", kind, key, None)
        try:
            result = WRITES[kind](key)
            getattr((tenant_of(key) if kind == "space" else node).receipt(), safety)(5)
            note("confirmed", kind, key, result if isinstance(result, int) else None)
        except dunlin.Error as error:
            print(kind, key, repr(error), file=sys.stderr)
        # A crash should meet unfinished commits. The other kinds slow down, so that decisions get their turn on a busy machine.
        if halts.wait(0.05 if kind == "transaction" else 0.15 * count):
            return


def load(safety: str) -> str:
    """`safety` is the method of the receipt that confirms a write. Returns the beginning of the keys."""
    run = f"{machine}/{uuid4().hex[:8]}"
    halts.clear()
    threads[:] = [threading.Thread(target=keep_writing, args=(kind, run, safety)) for kind in WRITES]
    for thread in threads:
        thread.start()
    return run


def halt() -> None:
    halts.set()
    for thread in threads:
        thread.join()


def run_job(job: dunlin.Job) -> None:
    node.open(Done, job.payload).runs += 1


def contents(machines: list[str]) -> dict[str, object]:
    """For each kind of write, the keys whose effect this node shows."""
    book = node.open(Book, "book")
    with node.atomic():
        words, count = book.text.split(), int(book.words)
    payments, coins = node.transact(lambda: (list(node.all(Payment).keys()), node.all(Till).sum("coins")), read_only=True)
    done = [key.partition(" ") for key in node.all(Done)]
    return {
        "object": [row.key for row in node.all(Note).order_by("title")],
        "word": words,
        "counter": count,
        "draft": list(node.all(Draft).keys()),
        "space": [one.title for name in machines for one in tenant_of(name).all(Note).objects()],
        "job": [key for queue, _, key in done if queue == "mail"],
        "waiting job": [key for queue, _, key in done if queue == "bill"],
        "shard": [one.title for one in node.all(Device).objects()],
        "unique": [one.email for one in node.all(User).objects()],
        "transaction": payments,
        "coins": coins,
    }


def again(call: Callable[[], object]) -> object:
    """For a decision on a machine that is too busy for its timeout."""
    for _ in range(15):
        with contextlib.suppress(dunlin.TimedOut, dunlin.NoMajority, dunlin.UnknownOutcome, dunlin.NoHolder, dunlin.Conflict):
            return call()
    return call()


def answer(expression: str) -> object:
    try:
        return eval(expression)
    except dunlin.Error as error:
        print(expression, repr(error), file=sys.stderr)
        return type(error).__name__


with node:
    mails.work()(run_job)
    print(json.dumps(dunlin.__file__), flush=True)
    for line in sys.stdin:
        print(json.dumps(answer(line), default=repr), flush=True)
    halt()
