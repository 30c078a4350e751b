"""A cluster of dunlin and one of Redis, with the same functions: load it, read its counters, measure its processes."""
import json
import os
import re
import socket
import subprocess
import sys
import time
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from io import BufferedRWPair
from pathlib import Path

import usage

TOP = Path(__file__).resolve().parents[2]
sys.path.append(str(TOP))
from benchmarks.stack import servers

COUNTERS = 1000  # load.lua has the same number
CONNECTIONS = 48  # to the whole cluster, when it is loaded as fast as possible
PATIENCE = 120  # seconds to wait for links, or for the last increments


@contextmanager
def connect(port: int) -> Iterator[BufferedRWPair]:
    with socket.create_connection(("127.0.0.1", port), 30) as link, link.makefile("rwb") as stream:
        yield stream


def send(stream: BufferedRWPair, text: str) -> None:
    stream.write(text.encode())
    stream.flush()


def cpu_of(side: servers.Side) -> float:
    side.check_running()
    return sum(usage.cpu_seconds(server.process.pid) for server in side.servers)


def settle(side: servers.Side) -> None:
    """Waits until the nodes have done the work that the load left. Asking them would add to their CPU time."""
    def is_quiet() -> bool:
        before = cpu_of(side)
        time.sleep(0.2)
        return (cpu_of(side) - before) / 0.2 < 0.05 + 0.01 * len(side.servers)  # cores; idle nodes use much less
    time.sleep(0.3)
    side.wait_until(is_quiet, PATIENCE, "the nodes stay busy after the load")


class Cluster(ABC):
    """It counts the increments that it has sent, so that check() can look for them."""

    def __init__(self, side: servers.Side, ports: list[int]) -> None:
        self.side, self.ports = side, ports
        self.confirmed = 0
        self.unanswered = 0  # at most so many more were under way when a load ended
        self.refused = 0

    @abstractmethod
    def writers(self, stack: ExitStack) -> list[BufferedRWPair]:
        """Opens a connection to each node that takes writes."""

    @abstractmethod
    def increment(self, stream: BufferedRWPair, counter: int) -> None:
        """Waits for the answer. `counter` is below COUNTERS."""

    @abstractmethod
    def flood(self, seconds: int) -> int:
        """Sends increments as fast as possible, and returns how many were confirmed."""

    @abstractmethod
    def counters(self, port: int, count: int) -> list[int]:
        """The first counters, as this node has them."""

    def steady(self, rate: int, seconds: int) -> int:
        """Sends one increment at a time, to each writer in turn. A cluster that is too slow takes longer."""
        with ExitStack() as stack:
            streams, begun = self.writers(stack), time.monotonic()
            for k in range(rate * seconds):
                time.sleep(max(0, begun + k / rate - time.monotonic()))
                self.increment(streams[k % len(streams)], (self.confirmed + k) % COUNTERS)
        return rate * seconds

    def load(self, rate: int | None, seconds: int) -> int:
        count = self.steady(rate, seconds) if rate else self.flood(seconds)
        if not count:
            raise servers.Failed(f"{self.side.name} confirmed no increment. The logs are in {self.side.folder}.")
        self.confirmed += count
        return count

    def check(self, count: int = COUNTERS) -> None:
        """All nodes must have the same counters, with each confirmed increment exactly once."""
        def is_complete() -> bool:
            first, *others = (self.counters(port, count) for port in self.ports)
            return 0 <= sum(first) - self.confirmed <= self.unanswered and all(other == first for other in others)
        self.side.wait_until(is_complete, PATIENCE, f"not every node has the {self.confirmed} increments", pause=1)


class Dunlin(Cluster):
    """Nodes of benchmarks/stack/service.cpp. Each takes writes over HTTP, and answers before it saves them."""

    def __init__(self, side: servers.Side, program: Path, nodes: int, settings: Iterable[str] = ()) -> None:
        super().__init__(side, [])
        first, command = None, ["env", *settings, program]
        for i in range(nodes):
            web, link = servers.start_node(side, f"node {i}", command, first).split()
            self.ports.append(int(web.rsplit(":", 1)[1]))
            first = first or link
        self.wait_for_links()

    def ask(self, stream: BufferedRWPair, method: str, path: str, body: str = "") -> bytes | None:
        """None if there is no such object. http.client would take CPU time from the nodes."""
        send(stream, f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}")
        status, length = stream.readline(), 0
        while line := stream.readline().strip():
            if line.lower().startswith(b"content-length:"):
                length = int(line.split(b":")[1])
        answer = stream.read(length)
        if method == "GET" and b" 404 " in status:
            return None
        if b" 200 " not in status:
            raise servers.Failed(f"dunlin answered {method} {path} with {status!r}: {answer!r}")
        return answer

    def links(self, port: int) -> int:
        with connect(port) as stream:
            metrics = self.ask(stream, "GET", "/metrics") or b""
        return len(re.findall(rb"^dunlin_peer_linked\{.*\} 1$", metrics, re.MULTILINE))

    def is_linked(self) -> bool:
        return all(self.links(port) == len(self.ports) - 1 for port in reversed(self.ports))

    def wait_for_links(self) -> None:
        self.side.wait_until(self.is_linked, PATIENCE, "not all nodes are linked to all others", pause=0.2)

    def writers(self, stack: ExitStack) -> list[BufferedRWPair]:
        return [stack.enter_context(connect(port)) for port in self.ports]

    def increment(self, stream: BufferedRWPair, counter: int) -> None:
        self.ask(stream, "PATCH", f"/v1/main/counter/{counter + 1}?wait=no", '{"op":"add","path":"/n","value":1}')

    def flood(self, seconds: int) -> int:
        each = max(1, CONNECTIONS // len(self.ports))
        script = os.path.join(servers.HERE, "load.lua")
        commands = [["wrk", "-t1", f"-c{each}", f"-d{seconds}s", "-s", script, f"http://127.0.0.1:{port}", "--",
                     "dunlin", "write"] for port in self.ports]
        with ExitStack() as stack:
            runs = [stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE)) for command in commands]
            outputs = [run.communicate()[0] for run in runs]
        if any(run.returncode for run in runs):
            raise servers.Failed(f"wrk could not load a node. The logs are in {self.side.folder}.")
        results = [json.loads(output.splitlines()[-1]) for output in outputs]
        refused = sum(result["refused"] for result in results)  # an overloaded node answers 503
        self.refused += refused
        self.unanswered += each * len(self.ports)
        return sum(result["requests"] for result in results) - refused

    def counters(self, port: int, count: int) -> list[int]:
        with connect(port) as stream:
            answers = [self.ask(stream, "GET", f"/v1/main/counter/{k + 1}") for k in range(count)]
        return [json.loads(answer)["n"] if answer else 0 for answer in answers]


class Redis(Cluster):
    """One primary, which takes all writes, and its replicas. Each syncs its log once a second."""

    def __init__(self, side: servers.Side, nodes: int) -> None:
        self.nodes = servers.start_redis_with_replicas(side, nodes - 1)
        super().__init__(side, [node.port for node in self.nodes])
        self.password = self.nodes[0].password
        self.flood_rate = 20_000.0  # a guess, until the first flood has measured it

    @staticmethod
    def key(counter: int) -> str:
        return f"counter:{counter:012}"  # as redis-benchmark names them

    def writers(self, stack: ExitStack) -> list[BufferedRWPair]:
        stream = stack.enter_context(connect(self.ports[0]))
        send(stream, f"AUTH {self.password}\r\n")
        stream.readline()
        return [stream]

    def increment(self, stream: BufferedRWPair, counter: int) -> None:
        send(stream, f"INCR {self.key(counter)}\r\n")
        if not (answer := stream.readline()).startswith(b":"):
            raise servers.Failed(f"Redis answered INCR with {answer!r}")

    def flood(self, seconds: int) -> int:
        count, begun = round(self.flood_rate * seconds), time.monotonic()  # redis-benchmark takes no duration
        subprocess.run(["redis-benchmark", "-h", "127.0.0.1", "-p", str(self.ports[0]), "-a", self.password,
                        "-c", str(CONNECTIONS), "-n", str(count), "-r", str(COUNTERS), "-t", "incr", "-q"],
                       check=True, stdout=subprocess.DEVNULL)
        self.flood_rate = count / (time.monotonic() - begun)
        return count

    def counters(self, port: int, count: int) -> list[int]:
        values = self.nodes[self.ports.index(port)].ask("MGET", *map(self.key, range(count)))
        return [int(value or 0) for value in values.split("\n")]
