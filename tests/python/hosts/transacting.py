"""A node of test_histories.py. It notes each run of a function before that can commit, and again with its outcome."""

import contextlib
import json
import os
import random
import sys
import threading
import time

import dunlin

node = dunlin.Node()
journal = os.open("journal", os.O_WRONLY | os.O_APPEND | os.O_CREAT)


class Near(dunlin.Object, transactional=True):
    value: int


class Far(Near, sharded=node.sharded("far", shards=4, copies=3)):
    pass


def note(**run):
    os.write(journal, json.dumps(run).encode() + b"\n")


def find(key):
    with contextlib.suppress(dunlin.NotFound):
        return node.get((Near, Far)[key % 2], str(key))


def values(keys):
    return {key: one.value if (one := find(key)) else 0 for key in keys}


def transact():
    def function():
        if runs:
            note(id=runs[-1], is_undone=True)
        runs.append(number := random.getrandbits(62))
        reads = too_early or values(keys)
        for key in (writes := [key for key in keys if random.random() < 0.5]):
            (find(key) or node.create((Near, Far)[key % 2], str(key))).value = number
        note(id=number, began=began, reads=reads, writes=writes)
        return number

    began, keys, runs = time.monotonic_ns(), random.sample(range(4), 2), []
    try:
        too_early = "planted" in sys.argv and values(keys)
        note(id=node.transact(function, timeout=2), ended=time.monotonic_ns())
    except dunlin.Error as failure:
        if runs and not isinstance(failure, dunlin.UnknownOutcome):
            note(id=runs[-1], is_undone=True)


def keep_calling():
    while True:
        transact()
        time.sleep(random.random() / 20)


print(node.id, flush=True)
for _ in range(3):
    threading.Thread(target=keep_calling, daemon=True).start()
sys.stdin.read()
