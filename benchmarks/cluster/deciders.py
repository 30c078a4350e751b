"""Three nodes of dunlin and three members of etcd, with the same functions: start, stop, find the leader, claim."""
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


def free_ports(count: int) -> list[int]:
    return [servers.free_port() for _ in range(count)]


class Deciders(ABC):
    def __init__(self, side: servers.Side) -> None:
        self.side = side
        self.members: dict[int, servers.Server] = {}
        self.settings = {name: value for name, value in os.environ.items() if not name.startswith(("DUNLIN_", "ETCD_"))}

    @property
    @abstractmethod
    def callers(self) -> list[servers.Server]:
        """For each member, the program that makes the calls there."""

    @abstractmethod
    def start(self, *members: int) -> None:
        """Starts them together, and waits until they listen."""

    @abstractmethod
    def stop(self, member: int) -> None:
        """Ends it in order."""

    @abstractmethod
    def leave(self, member: int) -> None:
        """Takes the leader out of the cluster, and ends it."""

    @abstractmethod
    def is_ready(self, member: int) -> bool:
        """What its readiness probe says."""

    @abstractmethod
    def leaders(self) -> list[int]:
        """The members that lead now. Empty while the cluster is not complete."""

    def leader(self) -> int:
        """Waits for one."""
        found: list[int] = []

        def has_one() -> bool:
            found[:] = self.leaders()
            return len(found) == 1
        self.side.wait_until(has_one, PATIENCE, "the three members have no leader", pause=0.1)
        return found[0]

    def by_role(self) -> list[servers.Server]:
        """Waits for a leader. Returns its caller, and then those of the followers."""
        leader = self.leader()
        return self.callers[leader:] + self.callers[:leader]

    def wait_for_end(self, program: servers.Server) -> None:
        self.side.servers.remove(program)
        self.side.wait_until(lambda: program.process.poll() is not None, PATIENCE, f"{program.name} runs", pause=0.01)

    def kill(self) -> None:
        """Saves the seconds for which a leader would look for a successor."""
        for program in self.side.servers:
            program.process.kill()

    def check(self, name: str) -> None:
        """A name that was claimed must be taken at all members."""
        if any(ask(caller, f"claim {name} latecomer") != "lost" for caller in self.callers):
            raise servers.Failed(f"{self.side.name} gave out {name} twice. The logs are in {self.side.folder}.")


class DunlinDeciders(Deciders):
    """The callers run inside the nodes."""

    def __init__(self, side: servers.Side, program: Path) -> None:
        super().__init__(side)
        self.program = program
        self.addresses = [f"127.0.0.1:{port}" for port in free_ports(MEMBERS)]
        self.settings |= {"DUNLIN_VOTERS": str(MEMBERS), "DUNLIN_JOIN": ",".join(self.addresses)}
        self.start(*range(MEMBERS))

    @property
    def callers(self) -> list[servers.Server]:
        return list(self.members.values())

    def start(self, *members: int) -> None:
        for i in members:
            own = {"DUNLIN_DATA": f"{self.side.folder}/node_{i}.db", "DUNLIN_LISTEN": self.addresses[i]}
            self.members[i] = self.side.start(f"node {i}", [self.program], env=self.settings | own)
        for i in members:
            self.members[i].read_line()

    def stop(self, member: int) -> None:
        tell(self.members[member], "stop")
        self.wait_for_end(self.members[member])

    def leave(self, member: int) -> None:
        ask(self.members[member], "leave")
        self.stop(member)

    def is_ready(self, member: int) -> bool:
        return ask(self.members[member], "ready") == "yes"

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
        self.program, self.client = program, client
        self.clients: dict[int, servers.Server] = {}
        ports = free_ports(2 * MEMBERS)
        self.ports, self.peers = ports[:MEMBERS], [f"http://127.0.0.1:{port}" for port in ports[MEMBERS:]]
        self.start(*range(MEMBERS))

    @property
    def callers(self) -> list[servers.Server]:
        return list(self.clients.values())

    def start(self, *members: int) -> None:
        everyone = ",".join(f"m{i}={peer}" for i, peer in enumerate(self.peers))
        for i in members:
            url, peer = f"http://127.0.0.1:{self.ports[i]}", self.peers[i]
            command = [self.program, f"--name=m{i}", f"--data-dir={self.side.folder}/m{i}",
                       f"--initial-cluster={everyone}", f"--listen-client-urls={url}", f"--advertise-client-urls={url}",
                       f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}", "--logger=zap",
                       "--log-level=error"]
            self.members[i] = self.side.start(f"member {i}", command, text="", env=self.settings)
        for i in members:
            servers.wait_for_port(self.ports[i], self.members[i])
            self.clients[i] = self.side.start(f"client {i}", [self.client, str(self.ports[i])])

    def stop(self, member: int) -> None:
        ending = self.members[member]
        self.clients[member].stop()
        self.side.servers.remove(self.clients[member])
        ending.process.terminate()
        self.wait_for_end(ending)

    def leave(self, member: int) -> None:
        """Moves the leadership first, which spares etcd an election. A young cluster refuses the removal."""
        heir = (member + 1) % MEMBERS
        old, new = (json.loads(self.insist(i, "/v3/maintenance/status"))["header"]["member_id"] for i in (member, heir))
        self.insist(member, "/v3/maintenance/transfer-leadership", targetID=new)
        self.insist(heir, "/v3/cluster/member/remove", ID=old)
        self.stop(member)

    def is_ready(self, member: int) -> bool:
        return bool(self.request(member, "/health"))

    def insist(self, member: int, path: str, **fields: str) -> bytes:
        answer = b""

        def is_answered() -> bytes:
            nonlocal answer
            answer = self.request(member, path, json.dumps(fields))
            return answer
        self.side.wait_until(is_answered, PATIENCE, f"member {member} refuses {path}", pause=0.2)
        return answer

    def request(self, member: int, path: str, body: str | None = None) -> bytes:
        """Empty if it fails."""
        connection = http.client.HTTPConnection("127.0.0.1", self.ports[member], PATIENCE)
        try:
            connection.request("POST" if body else "GET", path, body)
            answer = connection.getresponse()
            return answer.read() if answer.status == 200 else b""
        except (OSError, http.client.HTTPException):
            return b""
        finally:
            connection.close()

    def leaders(self) -> list[int]:
        return [i for i in range(MEMBERS) if b"\netcd_server_is_leader 1\n" in self.request(i, "/metrics")]
