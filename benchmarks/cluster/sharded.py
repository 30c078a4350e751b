"""A sharded space of dunlin and a Redis Cluster, each with three copies. One client sends each write to a holder."""
import binascii
import itertools
import json
import secrets
import time
from abc import abstractmethod
from contextlib import ExitStack
from io import BufferedRWPair
from pathlib import Path

from clusters import (
    CONNECTIONS,
    COUNTERS,
    PATIENCE,
    Cluster,
    Dunlin,
    connect,
    send,
    servers,
)

COPIES = 3
SLOTS = 16384  # of Redis Cluster


class Sharded(Cluster):
    holders: list[int]  # for each counter, the port that takes its writes

    @abstractmethod
    def open(self, stack: ExitStack, port: int) -> BufferedRWPair:
        """A connection that is ready for writes."""

    @abstractmethod
    def begin(self, stream: BufferedRWPair, counter: int) -> None:
        """Sends an increment."""

    @abstractmethod
    def end(self, stream: BufferedRWPair) -> int:
        """Waits for its answer, which is the new value."""

    def writers(self, stack: ExitStack) -> list[BufferedRWPair]:
        streams = {port: self.open(stack, port) for port in set(self.holders)}
        return [streams[port] for port in self.holders]

    def increment(self, stream: BufferedRWPair, counter: int) -> None:
        self.begin(stream, counter)
        self.end(stream)

    def steady(self, rate: int, seconds: int) -> int:
        with ExitStack() as stack:
            streams, begun = self.writers(stack), time.monotonic()
            for k in range(rate * seconds):
                time.sleep(max(0, begun + k / rate - time.monotonic()))
                self.increment(streams[k % COUNTERS], k % COUNTERS)
        return rate * seconds

    def flood(self, seconds: int) -> int:
        """Keeps one increment under way on each connection."""
        ports = sorted(set(self.holders))
        own = {port: itertools.cycle([k for k, at in enumerate(self.holders) if at == port]) for port in ports}
        with ExitStack() as stack:
            lines = [(self.open(stack, port), own[port]) for port in ports * (CONNECTIONS // len(ports))]
            count, until = 0, time.monotonic() + seconds
            while time.monotonic() < until:
                for stream, counters in lines:
                    self.begin(stream, next(counters))
                for stream, _ in lines:
                    self.end(stream)
                count += len(lines)
        return count

    def counters(self, port: int, count: int) -> list[int]:
        raise NotImplementedError("no node has all counters")

    def check(self, count: int = COUNTERS) -> None:
        """One more increment of each counter shows its value."""
        total = 0
        with ExitStack() as stack:
            for counter, stream in enumerate(self.writers(stack)[:count]):
                self.begin(stream, counter)
                total += self.end(stream) - 1
        if total != self.confirmed:
            raise servers.Failed(f"{self.side.name} has {total} of {self.confirmed} increments.")
        self.confirmed += count


class ShardedDunlin(Sharded, Dunlin):
    """Nodes of shards_node.cpp. They take writes over HTTP, and answer before they save them."""

    def __init__(self, side: servers.Side, program: Path, nodes: int) -> None:
        super().__init__(side, program, nodes)
        for _ in range(2):  # the first rest may be that of fewer nodes
            time.sleep(2)
            side.wait_until(lambda: all(self.page(port, "/rests") == "true" for port in self.ports), PATIENCE,
                            "the shards still move", pause=0.5)
        at = {int(counter): port for port in self.ports for counter in self.page(port, "/own").split()}
        self.holders = [at[counter] for counter in range(COUNTERS)]

    def page(self, port: int, path: str) -> str:
        with connect(port) as stream:
            return (self.ask(stream, "GET", path) or b"").decode()

    def open(self, stack: ExitStack, port: int) -> BufferedRWPair:
        return stack.enter_context(connect(port))

    def begin(self, stream: BufferedRWPair, counter: int) -> None:
        body = '{"op":"add","path":"/n","value":1}'
        send(stream, f"PATCH /v1/counters/counter/{counter}?wait=no HTTP/1.1\r\nHost: localhost\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}")

    def end(self, stream: BufferedRWPair) -> int:
        status = stream.readline()
        while stream.readline().strip():
            pass
        answer = stream.readline()
        if b" 200 " not in status:
            raise servers.Failed(f"dunlin answered an increment with {status!r}: {answer!r}")
        return int(json.loads(answer)["n"])


class RedisCluster(Sharded):
    """A third of the processes are primaries. Each process syncs its log once a second."""

    def __init__(self, side: servers.Side, nodes: int) -> None:
        self.password = secrets.token_hex(16)
        settings = ["appendonly yes", "appendfsync everysec", "repl-diskless-sync-delay 0", "cluster-enabled yes",
                    f"masterauth {self.password}"]
        buses = [servers.free_port() for _ in range(nodes)]
        every = [servers.Redis(side, f"Redis {i}", [*settings, f"cluster-port {bus}"], self.password)
                 for i, bus in enumerate(buses)]
        super().__init__(side, [node.port for node in every])
        primaries = every[: nodes // COPIES]
        each = -(-SLOTS // len(primaries))
        for i, node in enumerate(primaries):
            node.ask("CLUSTER", "ADDSLOTSRANGE", str(i * each), str(min((i + 1) * each, SLOTS) - 1))
        for node in every[1:]:
            node.ask("CLUSTER", "MEET", "127.0.0.1", str(every[0].port), str(buses[0]))
        side.wait_until(lambda: all("cluster_state:ok" in node.ask("CLUSTER", "INFO") for node in every), PATIENCE,
                        "the cluster is not complete", pause=0.5)
        for i, node in enumerate(every[len(primaries):]):
            node.ask("CLUSTER", "REPLICATE", primaries[i % len(primaries)].ask("CLUSTER", "MYID"))
        side.wait_until(lambda: all(node.ask("INFO", "replication").count("state=online") >= COPIES - 1
                                    for node in primaries), PATIENCE, "not all replicas follow", pause=0.5)
        self.holders = [primaries[binascii.crc_hqx(b"%d" % k, 0) % SLOTS // each].port for k in range(COUNTERS)]

    def open(self, stack: ExitStack, port: int) -> BufferedRWPair:
        stream = stack.enter_context(connect(port))
        send(stream, f"AUTH {self.password}\r\n")
        stream.readline()
        return stream

    def begin(self, stream: BufferedRWPair, counter: int) -> None:
        send(stream, f"INCR {counter}\r\n")

    def end(self, stream: BufferedRWPair) -> int:
        if not (answer := stream.readline()).startswith(b":"):
            raise servers.Failed(f"Redis answered INCR with {answer!r}")
        return int(answer[1:])
