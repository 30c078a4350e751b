"""Three nodes of dunlin and three members of etcd, with the same functions: find the leader, and claim names."""
import http.client
import json
import os
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

from clusters import servers

MEMBERS = 3
PATIENCE = 60  # seconds to wait for a leader, or for an answer


def tell(program: servers.Server, command: str) -> None:
    """decisions_node.cpp lists the commands."""
    try:
        os.write(program.process.stdin.fileno(), f"{command}\n".encode())
    except BrokenPipeError:
        raise servers.Failed(f"{program.name} has ended. Its output is in {program.log}.") from None


def answer_of(program: servers.Server) -> str:
    return program.read_line(PATIENCE, "gave no answer")


def ask(program: servers.Server, command: str) -> str:
    tell(program, command)
    return answer_of(program)


class Deciders(ABC):
    def __init__(self, side: servers.Side) -> None:
        self.side = side
        self.callers: list[servers.Server] = []  # for each member, the program that makes the calls there

    @abstractmethod
    def leaders(self) -> list[int]:
        """The members that lead now. Empty while the cluster is not complete."""

    def by_role(self) -> list[servers.Server]:
        """Waits for a leader. Returns its caller, and then those of the followers."""
        found: list[int] = []

        def has_one() -> bool:
            found[:] = self.leaders()
            return len(found) == 1
        self.side.wait_until(has_one, PATIENCE, "the three members have no leader", pause=0.1)
        return self.callers[found[0]:] + self.callers[:found[0]]

    def check(self, name: str) -> None:
        """A name that was claimed must be taken at all members."""
        if any(ask(caller, f"claim {name} latecomer") != "lost" for caller in self.callers):
            raise servers.Failed(f"{self.side.name} gave out {name} twice. The logs are in {self.side.folder}.")


class DunlinDeciders(Deciders):
    """The callers run inside the nodes."""

    def __init__(self, side: servers.Side, program: Path) -> None:
        super().__init__(side)
        first = None
        for i in range(MEMBERS):
            address = servers.start_node(side, f"node {i}", ["env", f"DUNLIN_VOTERS={MEMBERS}", program], first)
            first = first or address
        self.callers = list(side.servers)

    def statuses(self) -> list[Any]:
        return [json.loads(ask(node, "status")) for node in self.callers]

    def leaders(self) -> list[int]:
        statuses = self.statuses()
        shown = [status["decisions"] for status in statuses]
        if not all(one and one["ready"] and len(one["voters"]) == MEMBERS for one in shown):
            return []
        return [i for i, status in enumerate(statuses) if all(one["decider"] == status["node"] for one in shown)]


class Etcd(Deciders):
    """It has its default settings, so a majority syncs each write before the answer. Each member has one client."""

    def __init__(self, side: servers.Side, program: Path, client: Path) -> None:
        super().__init__(side)
        ports: set[int] = set()
        while len(ports) < 2 * MEMBERS:
            ports.add(servers.free_port())
        self.ports = [ports.pop() for _ in range(MEMBERS)]
        peers = [f"http://127.0.0.1:{port}" for port in ports]
        everyone = ",".join(f"m{i}={peer}" for i, peer in enumerate(peers))
        settings = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        for i, (port, peer) in enumerate(zip(self.ports, peers, strict=True)):
            url = f"http://127.0.0.1:{port}"
            command = [program, f"--name=m{i}", f"--data-dir={side.folder}/m{i}", f"--initial-cluster={everyone}",
                       f"--listen-client-urls={url}", f"--advertise-client-urls={url}", f"--listen-peer-urls={peer}",
                       f"--initial-advertise-peer-urls={peer}", "--logger=zap", "--log-level=error"]
            side.start(f"member {i}", command, text="", env=settings)
        for port, member in zip(self.ports, side.servers, strict=True):
            servers.wait_for_port(port, member)
        self.callers = [side.start(f"client {i}", [client, str(port)]) for i, port in enumerate(self.ports)]

    def is_leader(self, port: int) -> bool:
        connection = http.client.HTTPConnection("127.0.0.1", port, PATIENCE)
        try:
            connection.request("GET", "/metrics")
            return b"\netcd_server_is_leader 1\n" in connection.getresponse().read()
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def leaders(self) -> list[int]:
        return [i for i, port in enumerate(self.ports) if self.is_leader(port)]
