"""The nodes of a soak as real processes on loopback: their ports, their files, and requests to them."""

import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import time
from pathlib import Path
from typing import Any

from relays import Relays, source_address

NOT_SENT, NO_ANSWER = -1, 0  # in place of an HTTP status
PATIENCE = 60  # seconds for a start, a stop or a command; they need far less unless the machine is overloaded


class Failure(Exception):
    """A node has crashed, or the cluster does not recover. The soak cannot go on."""


def reserve_port() -> socket.socket:
    """While this socket is bound, the kernel gives its port to nobody else. A node can still listen there."""
    held = socket.socket()
    held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    held.bind(("127.0.0.1", 0))
    return held


def clean_environment() -> dict[str, str]:
    """The caller's own DUNLIN_* variables could lead the nodes to another cluster."""
    return {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")}


def run_tool(tool: Path, environment: dict[str, str], *words: str) -> tuple[int, str]:
    """Runs the program `dunlin`. Returns its exit status and its output, with the errors if it has failed."""
    try:
        done = subprocess.run(
            [tool, *words], env=environment, capture_output=True, text=True, timeout=PATIENCE, check=False
        )
    except subprocess.TimeoutExpired as late:
        raise Failure(f"dunlin {' '.join(words)} has not ended within {PATIENCE} s: {late.stderr!r}") from None
    return done.returncode, done.stdout + (done.stderr if done.returncode else "")


class Node:
    def __init__(self, number: int, folder: Path) -> None:
        self.number, self.name = number, f"n{number}"
        self.folder, self.log = folder / self.name, folder / f"{self.name}.log"
        self.folder.mkdir()
        self.reserved = [reserve_port(), reserve_port()]
        self.port: int = self.reserved[0].getsockname()[1]
        self.web_port: int = self.reserved[1].getsockname()[1]
        self.process: subprocess.Popen[bytes] | None = None
        self.serves = False  # it has started, and is not paused

    def ask(self, method: str, target: str, body: Any = None, timeout: float = 10) -> tuple[int, str]:
        """Returns the status and the body. Each request has its own connection, so that NOT_SENT is certain."""
        connection = http.client.HTTPConnection("127.0.0.1", self.web_port, timeout)
        status = NOT_SENT
        try:
            connection.connect()
            status = NO_ANSWER
            content = None if body is None else json.dumps(body).encode()
            connection.request(method, target, content, {"Prefer": "return=minimal"})
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return status, repr(error)
        finally:
            connection.close()

    def read(self, target: str) -> Any:
        """The JSON of a page that must be there."""
        status, text = self.ask("GET", target, timeout=PATIENCE)
        if status != 200:
            self.check_alive()
            raise Failure(f"{self.name} answers GET {target} with {status}: {text}")
        return json.loads(text)

    def launch(self, command: list[str], environment: dict[str, str]) -> None:
        with self.log.open("a") as log:
            print(f"-- start at {time.monotonic():.3f}", file=log, flush=True)
            self.process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def start(self, command: list[str], environment: dict[str, str]) -> None:
        self.launch(command, environment)
        deadline = time.monotonic() + PATIENCE
        while self.ask("GET", "/status")[0] != 200:
            self.check_alive()
            if time.monotonic() > deadline:
                raise Failure(f"{self.name} has not started within {PATIENCE} s")
            time.sleep(0.01)
        self.serves = True

    def end(self, how: signal.Signals) -> None:
        """Ends the process with SIGTERM or SIGKILL, if there is one."""
        if not self.process:
            return
        self.check_alive()
        self.serves = False
        self.process.send_signal(how)
        self.process.send_signal(signal.SIGCONT)
        try:
            status = self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} has not stopped within {PATIENCE} s") from None
        if status != (0 if how == signal.SIGTERM else -how):
            raise self._crash(status)
        self.process = None

    def pause(self, paused: bool) -> None:
        if self.process:
            self.serves = not paused
            self.process.send_signal(signal.SIGSTOP if paused else signal.SIGCONT)

    def check_alive(self) -> None:
        if self.process and (status := self.process.poll()) is not None:
            raise self._crash(status)

    def replace_files(self, backup: Path | None) -> None:
        """Without a backup, the node gets an empty disk. A backup becomes a new file, so the node can see the copy."""
        shutil.rmtree(self.folder)
        if backup:
            shutil.copytree(backup, self.folder)
        else:
            self.folder.mkdir()

    def _crash(self, status: int) -> Failure:
        return Failure(f"{self.name} has crashed with status {status}: {self.log.read_text(errors='replace')[-400:]!r}")


class Cluster:
    """Nodes that reach each other only through relays. Only the main thread may start and end them."""

    def __init__(self, service: Path, tool: Path, folder: Path, settings: dict[str, str], size: int = 5) -> None:
        self.service, self.tool, self.folder = service, tool, folder
        self.shift = 0  # seconds by which the clocks of the nodes are ahead; change it only while no node runs
        self.environment = clean_environment() | settings | {"DUNLIN_KEY_FILE": str(folder / "cluster.key")}
        self.nodes = [Node(number, folder) for number in range(size)]
        self.relays = Relays([node.port for node in self.nodes])

    def wall_ms(self) -> int:
        return int((time.time() + self.shift) * 1000)

    def start(self, node: Node) -> None:
        """Starts the node if it is down, and lets it go on if it is paused."""
        if node.process:
            node.pause(False)
            return
        addresses = [f"127.0.0.1:{port}" for port in self.relays.ports]
        own = {
            "DUNLIN_NAME": node.name,
            "DUNLIN_DATA": str(node.folder / "data.db"),
            "DUNLIN_LISTEN": f"127.0.0.1:{node.port}",
            "DUNLIN_ANNOUNCE": addresses.pop(node.number),
            "DUNLIN_JOIN": ",".join(addresses),
        }
        command = [str(self.service), f"127.0.0.1:{node.web_port}", source_address(node.number), str(self.shift)]
        node.start(command, self.environment | own)

    def run_tool(self, *words: str) -> tuple[int, str]:
        return run_tool(self.tool, self.environment, *words)

    def close(self) -> None:
        for node in self.nodes:
            if node.process:
                node.process.kill()
                node.process.wait()
            for held in node.reserved:
                held.close()
        self.relays.close()
