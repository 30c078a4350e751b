"""A TCP relay in front of each node, which can cut or hold back the traffic between any two nodes."""

import asyncio
import contextlib
import os
import threading
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any, Literal, TypeVar

T = TypeVar("T")
Way = tuple[int, int]  # from a node, to a node
Rule = Literal["cut", "hold"]  # cut: reset the connections that are dialled this way; hold: keep back the bytes
FIRST_SOURCE = 10


def source_address(node: int) -> str:
    """The loopback address from which this node dials."""
    return f"127.0.0.{FIRST_SOURCE + node}"


def by_source_address(host: str, _port: int) -> int:
    """The node that dials from this address."""
    return int(host.split(".")[3]) - FIRST_SOURCE


def owner_of(port: int, nodes: list[Any]) -> int:
    """The node whose `process` has a socket with this port, for nodes that all dial from one address."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
    for number, node in enumerate(nodes):
        if process := node.process:
            for file in Path(f"/proc/{process.pid}/fd").glob("*"):
                with contextlib.suppress(OSError):  # it has just been closed
                    if os.readlink(file) in sockets:
                        return number
    raise OSError("the node has gone")  # the relay then closes the connection


class Relays:
    """All relays run on one thread of their own. Relay i listens on `ports[i]` and forwards to `targets[i]`."""

    def __init__(self, targets: list[int], dialler: Callable[[str, int], int] = by_source_address) -> None:
        self._targets = targets
        self._dialler = dialler
        self._rules: dict[Way, Rule] = {}
        self._connections: dict[asyncio.StreamWriter, Way] = {}
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self._new_rules = asyncio.Condition()
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        self.ports = [self._call(self._listen(i)) for i in range(len(targets))]

    def set_rules(self, rules: dict[Way, Rule]) -> None:
        """Replaces all rules. Without rules, the network works."""
        self._call(self._apply(rules))

    def close(self) -> None:
        self._call(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)

    def _call(self, work: Coroutine[Any, Any, T]) -> T:
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(timeout=60)

    async def _listen(self, node: int) -> int:
        def accepted(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = self._loop.create_task(self._serve(node, reader, writer))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

        self._servers.append(await asyncio.start_server(accepted, "127.0.0.1", 0))
        return int(self._servers[-1].sockets[0].getsockname()[1])

    async def _apply(self, rules: dict[Way, Rule]) -> None:
        self._rules = rules
        for writer, way in list(self._connections.items()):
            if rules.get(way) == "cut":
                writer.transport.abort()
        async with self._new_rules:
            self._new_rules.notify_all()

    async def _close(self) -> None:
        for server in self._servers:
            server.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    async def _serve(self, node: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        ends = [writer]
        try:
            peer = writer.get_extra_info("peername")
            if not peer:  # the connection has been reset already
                return
            way = (self._dialler(peer[0], peer[1]), node)
            if self._rules.get(way) == "cut":
                return
            self._connections[writer] = way
            node_reader, node_writer = await asyncio.open_connection("127.0.0.1", self._targets[node])
            ends.append(node_writer)
            self._connections[node_writer] = way
            await asyncio.gather(self._pump(reader, node_writer, way), self._pump(node_reader, writer, (node, way[0])))
        except OSError:
            pass  # the node is down
        finally:
            for end in ends:
                self._connections.pop(end, None)
                end.close()

    async def _pump(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, way: Way) -> None:
        try:
            while True:
                data = await reader.read(1 << 16)
                async with self._new_rules:
                    await self._new_rules.wait_for(lambda: self._rules.get(way) != "hold")
                if not data or writer.is_closing():
                    break
                writer.write(data)
                await writer.drain()
        except OSError:
            pass  # one end has reset the connection
        finally:
            writer.close()
