"""Clients that contend for a few claims and owned names, and record what they are told. service.cpp has the pages."""

import itertools
import random
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Literal

from history import Call, History
from processes import NOT_SENT, PATIENCE, Cluster, Failure, Node

CLAIMERS, CLAIMED_NAMES = 4, 2
OWNERS, OWNED_NAMES = 3, ["owned0", "owned1"]
PAUSE = 0.1  # mean seconds between two calls of a client
CALLS_PER_NAME = 1000  # then a new name takes its place, which keeps the checker fast


class Contenders:
    def __init__(self, cluster: Cluster, history: History) -> None:
        self.cluster, self.history = cluster, history
        self._stop = threading.Event()
        self._lock = threading.Lock()
        self._ids = itertools.count(1)
        self._all_names = [f"claimed{k}" for k in range(CLAIMED_NAMES)]
        self._names = dict.fromkeys(self._all_names, 0)  # those in use, with the number of their calls
        self._unanswered: set[str] = set()  # holders whose claim has not returned, and never will

    @contextmanager
    def running(self, seed: int) -> Iterator[None]:
        roles = [self._claimer] * CLAIMERS + [self._owner] * OWNERS
        with ThreadPoolExecutor(len(roles)) as threads:
            clients = [threads.submit(role, random.Random(f"{seed}/contender {k}")) for k, role in enumerate(roles)]
            try:
                yield
            finally:
                self._stop.set()
            for client in clients:
                client.result()  # passes on a mistake in a client

    def can_decide(self, node: Node) -> bool:
        return node.ask("POST", "/read?name=unused")[0] == 200

    def ask_for_all(self, chance: random.Random) -> None:
        """Reads each claim and owns each name once more, so that the checker sees what the end of a run has lost."""
        for name in self._all_names + OWNED_NAMES:
            deadline = time.monotonic() + PATIENCE
            while True:
                node = chance.choice(self.cluster.nodes)
                call = self._own(node, name, 0) if name in OWNED_NAMES else self._call(node, "read", name)
                if call.has_returned:
                    break
                if time.monotonic() > deadline:
                    raise Failure(f"a healed cluster decides nothing about {name} within {PATIENCE} s: {call.error}")
                time.sleep(0.1)

    def _call(
        self,
        node: Node,
        kind: Literal["claim", "release", "read", "own", "disown"],
        name: str,
        holder: str = "",
        more: str = "",
    ) -> Call:
        call = Call(kind, name, holder, node.number, time.monotonic())
        status, text = node.ask("POST", f"/{kind}?name={name}&holder={holder}{more}", timeout=3)
        if status == 200:
            call.end, call.answer = time.monotonic(), text
        else:
            call.error = f"{status} {text[:300]}"
        if status != NOT_SENT:
            self.history.calls.append(call)
        return call

    def _nodes(self, chance: random.Random) -> Iterator[Node]:
        """A node for each call of a client, after a pause, until the run ends."""
        while not self._stop.wait(chance.expovariate(1 / PAUSE)):
            node = chance.choice(self.cluster.nodes)
            if node.serves:
                yield node

    def _new_holder(self) -> str:
        with self._lock:
            return f"h{next(self._ids)}"

    def _choose_name(self, chance: random.Random) -> str:
        with self._lock:
            name = chance.choice(list(self._names))
            self._names[name] += 1
            is_used_up = self._names[name] >= CALLS_PER_NAME
        if is_used_up:
            self._replace(name)
        return name

    def _replace(self, name: str) -> None:
        with self._lock:
            if self._names.pop(name, None) is not None:
                self._all_names.append(f"claimed{len(self._all_names)}")
                self._names[self._all_names[-1]] = 0

    def _claimer(self, chance: random.Random) -> None:
        """Releases only claims that have returned. dunlin may repeat a claim that waits, and so undo its release."""
        won: list[Call] = []
        for node in self._nodes(chance):
            if won and chance.random() < 0.6:
                if self._call(node, "release", won[0].name, won[0].holder).has_returned:
                    won.pop(0)
            elif chance.random() < 0.6:
                claim = self._call(node, "claim", self._choose_name(chance), self._new_holder())
                if claim.answer == "won":
                    won.append(claim)
                elif not claim.has_returned:
                    self._unanswered.add(claim.holder)
            else:
                name = chance.choice(self._all_names) if chance.random() < 0.1 else self._choose_name(chance)
                if self._call(node, "read", name).answer in self._unanswered:
                    self._replace(name)  # nobody may release it, so it must keep this holder for ever

    def _own(self, node: Node, name: str, seconds: float) -> Call:
        own = self._call(node, "own", name, self._new_holder(), f"&limit={int(seconds * 1000) + 1000}")
        if own.has_returned:
            self._stop.wait(seconds)
            self._call(node, "disown", name, own.holder)
        return own

    def _owner(self, chance: random.Random) -> None:
        for node in self._nodes(chance):
            seconds = 7 if chance.random() < 0.02 else chance.uniform(0, 0.2)  # some outlast a node that is cut off
            self._own(node, chance.choice(OWNED_NAMES), seconds)
