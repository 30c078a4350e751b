"""The clients of a routine. Each machine in service has one for each kind of call. No call is repeated."""

import itertools
import random
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor

from machines import Machine, Script
from routine_checker import KINDS, Answer, Record

SHEETS = [f"sheet{k}" for k in range(16)]
CLAIM_PAUSE, OTHER_PAUSE = 0.1, 0.5  # mean seconds between two calls of a client
NAMES_PER_SECOND = 4  # all machines contend for the name of the moment


class Load:
    def __init__(self, record: Record, seed: int) -> None:
        self._record, self._chance = record, random.Random(seed)
        self._ids = itertools.count(1)
        self._begun = time.monotonic()
        self._threads = ThreadPoolExecutor(64)
        self._clients: dict[Machine, tuple[threading.Event, list[Future[None]]]] = {}

    def add(self, machine: Machine) -> None:
        if machine not in self._clients:
            stop = threading.Event()
            self._clients[machine] = stop, [self._threads.submit(self._client, machine, kind, stop) for kind in KINDS]

    def drain(self, *machines: Machine) -> None:
        """As a load balancer does, it sends no new calls, and lets the open ones end."""
        ending = [self._clients.pop(machine) for machine in machines if machine in self._clients]
        for stop, _ in ending:
            stop.set()
        for _, clients in ending:
            for client in clients:
                client.result()  # passes on a mistake in a client

    def close(self) -> None:
        self.drain(*self._clients)
        self._threads.shutdown()

    def call(self, at: Machine | Script, kind: str, key: str = "", prefix: str = "u", copies: int = 2) -> Answer:
        name, begin = f"{prefix}{next(self._ids)}", time.monotonic()
        status, text = at.ask("POST", f"/call?kind={kind}&key={key}&id={name}&copies={copies}", timeout=30)
        answer = Answer(kind, key, name, at.number, begin, time.monotonic(), status == 200, text, copies)
        self._record.answers.append(answer)
        return answer

    def begin_slow_call(self, machine: Machine, seconds: float) -> Future[Answer]:
        return self._threads.submit(self.call, machine, "slow", f"{seconds:.1f}")

    def random_call(self, at: Machine | Script, kind: str) -> None:
        if kind == "claim":
            newest = int((time.monotonic() - self._begun) * NAMES_PER_SECOND)
            self.call(at, kind, f"name{newest if self._chance.random() < 0.8 else self._chance.randint(0, newest)}")
        else:
            self.call(at, kind, self._chance.choice(SHEETS), copies=self._chance.randint(1, 2) if kind == "write" else 2)
        if kind == "shard":
            self.call(at, "shard-ids", self._chance.choice(SHEETS))

    def _client(self, machine: Machine, kind: str, stop: threading.Event) -> None:
        while not stop.wait(self._chance.uniform(0.5, 1.5) * (CLAIM_PAUSE if kind == "claim" else OTHER_PAUSE)):
            self.random_call(machine, kind)
