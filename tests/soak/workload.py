"""Clients that read and write through the gateways, and record what they are told. service.cpp has the types."""

import itertools
import json
import random
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from history import History, Request
from processes import NO_ANSWER, NOT_SENT, Cluster, Node

CLIENTS, REQUESTS_PER_SECOND = 8, 80
DOCS, PURSES, BLOBS = 8, 4, 12
LARGE = 70_000  # bytes; dunlin saves objects above 64 KiB in another way
ID_LENGTH = 8  # of every id, so that a multiple of it is a position between two ids in a text
SHORT_LIFE_MS, LONG_LIFE_MS = 2000, 10 * 365 * 86_400_000


def operation(name: str, path: str, value: Any) -> dict[str, Any]:
    return {"op": name, "path": path, "value": value}


class Workload:
    def __init__(self, cluster: Cluster, history: History) -> None:
        self.cluster, self.history = cluster, history
        self._ids = itertools.count(1)
        self._lock = threading.Lock()
        self._erasable: dict[str, list[str]] = defaultdict(list)  # by doc; no id is erased twice
        self._sessions: list[str] = []

    @contextmanager
    def running(self, seed: int) -> Iterator[None]:
        stop = threading.Event()
        with ThreadPoolExecutor(CLIENTS) as threads:
            clients = [threads.submit(self._client, random.Random(f"{seed}/{k}"), stop) for k in range(CLIENTS)]
            try:
                yield
            finally:
                stop.set()
            for client in clients:
                client.result()  # passes on a mistake in a client

    def _client(self, chance: random.Random, stop: threading.Event) -> None:
        weights: dict[Callable[[random.Random, Node], None], int] = {
            self.add: 18,
            self.erase: 18,
            self.shuffle: 8,
            self.read: 14,
            self.deposit: 3,
            self.spend: 9,
            self.session: 3,
            self.fill: 3,
            self.write_pages: 1,
            self.touch: 16,
        }
        while not stop.wait(chance.expovariate(REQUESTS_PER_SECOND / CLIENTS)):
            node = chance.choice(self.cluster.nodes)
            if node.serves:
                chance.choices(list(weights), list(weights.values()))[0](chance, node)

    def _begin(self, kind: str, key: str, node: Node) -> Request:
        with self._lock:
            name = f"u{next(self._ids):0{ID_LENGTH - 1}}"
            request = Request(kind, key, node.number, name, time.monotonic(), wall_ms=self.cluster.wall_ms())
            self.history.requests.append(request)
        return request

    def _write(self, chance: random.Random, request: Request, operations: Any, page: str = "") -> None:
        """Sends the operations, or calls a page of the service."""
        request.copies = 2 if chance.random() < 0.2 else 1
        wait = "copies=2&deadline=500" if request.copies == 2 else ""
        method, target = ("POST", f"{page}&{wait}") if page else ("PATCH", f"/v1/main/{request.key}?{wait}")
        status, _ = self.cluster.nodes[request.node].ask(method, target, operations, timeout=5)
        if status != NO_ANSWER:
            request.end = time.monotonic()
        if 200 <= status < 300:
            request.result = "confirmed"
        elif status == NOT_SENT or 400 <= status < 500:
            request.result = "refused"

    def read(self, chance: random.Random, node: Node) -> None:
        keys = [f"doc/{chance.randrange(DOCS)}"] * 3 + [f"purse/{chance.randrange(PURSES)}"]
        request = self._begin("read", chance.choice(keys + self._sessions[-8::4]), node)
        status, text = node.ask("GET", f"/v1/main/{request.key}", timeout=5)
        request.end = time.monotonic()
        if status in (200, 404):
            request.result, request.shown = "confirmed", json.loads(text) if status == 200 else None

    def add(self, chance: random.Random, node: Node) -> None:
        request = self._begin("add", f"doc/{chance.randrange(DOCS)}", node)
        name, at = request.id, chance.choice([None, 0, chance.randrange(12)])  # beyond the end, the node refuses it
        operations = [
            operation("add", "/count", 1),
            operation("insert", "/tags", name),
            operation("add", f"/marks/{name}", 1),
            operation("set", "/last", name),
        ]
        if at is None:
            operations += [operation("push_back", "/items", name), operation("append", "/body", name)]
        else:
            operations.append(operation("insert", "/items", {"at": at, "value": name}))
            operations.append(operation("insert", "/body", {"at": at * ID_LENGTH, "text": name}))
        self._write(chance, request, operations)
        if request.result != "refused":
            with self._lock:
                self._erasable[request.key].append(name)

    def erase(self, chance: random.Random, node: Node) -> None:
        number = chance.randrange(DOCS)
        with self._lock:
            ids = self._erasable[f"doc/{number}"]
            if len(ids) < 12:
                return
            name = ids.pop(chance.randrange(len(ids)))
        request = self._begin("erase", f"doc/{number}", node)
        request.id = name
        self._write(chance, request, None, f"/erase?key={number}&id={name}")
        if request.result == "refused" and chance.random() < 0.8:  # not for ever: its addition may be lost
            with self._lock:
                ids.append(name)

    def shuffle(self, chance: random.Random, node: Node) -> None:
        request = self._begin("shuffle", f"doc/{chance.randrange(DOCS)}", node)
        at, to = chance.randrange(4), chance.randrange(4)
        choices = [
            operation("push_back", "/queue", request.id),
            operation("erase", "/queue", at),
            operation("move", "/queue", {"from": at, "to": to}),
            operation("set", f"/queue/{at}", request.id),
        ]
        self._write(chance, request, chance.choice(choices))

    def deposit(self, chance: random.Random, node: Node) -> None:
        self._book(chance, self._begin("deposit", f"purse/{chance.randrange(PURSES)}", node), chance.randint(1, 30))

    def spend(self, chance: random.Random, node: Node) -> None:
        self._book(chance, self._begin("spend", f"purse/{chance.randrange(PURSES)}", node), -chance.randint(1, 10))

    def _book(self, chance: random.Random, request: Request, amount: int) -> None:
        request.amount = amount
        line = operation("add", f"/ledger/{request.id}", amount)
        self._write(chance, request, [operation(request.kind, "/coins", abs(amount)), line])

    def drain(self, chance: random.Random) -> None:
        """Spends what the nodes will give out, so that coins that exist twice are spent twice. It skips the ledger."""
        for number in range(PURSES):
            amount = 256
            deadline = time.monotonic() + 15
            while amount and time.monotonic() < deadline:
                request = self._begin("drain", f"purse/{number}", chance.choice(self.cluster.nodes))
                request.amount = -amount
                self._write(chance, request, None, f"/drain?key={number}&amount={amount}")
                if request.result != "confirmed":
                    amount //= 4

    def session(self, chance: random.Random, node: Node) -> None:
        request = self._begin("session", "", node)
        request.key = f"session/{request.id}"
        life = LONG_LIFE_MS if chance.random() < 0.1 else chance.randint(100, SHORT_LIFE_MS)
        request.deadline_ms = request.wall_ms + life
        ends = operation("set", "/ends", request.deadline_ms)
        self._write(chance, request, [operation("set", "/user", request.id), ends])
        self._sessions.append(request.key)

    def fill(self, chance: random.Random, node: Node) -> None:
        request = self._begin("fill", f"blob/{chance.randrange(BLOBS)}", node)
        data = request.id + " " + chance.randbytes(chance.choice([0, 1000, LARGE, LARGE]) // 2).hex()
        self._write(chance, request, [operation("set", "/data", data), operation("add", "/writes", 1)])

    def write_pages(self, chance: random.Random, node: Node) -> None:
        request = self._begin("pages", f"blob/{chance.randrange(BLOBS // 3)}", node)
        pages = chance.randbytes(chance.choice([10, LARGE]) // 2).hex()
        self._write(chance, request, [operation("set", "/pages", pages), operation("add", "/writes", 1)])

    def touch(self, chance: random.Random, node: Node) -> None:
        request = self._begin("touch", f"blob/{chance.randrange(BLOBS)}", node)
        self._write(chance, request, operation("add", "/writes", 1))
