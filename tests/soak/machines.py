"""The machines of a routine. Each has one disk, and runs a C++ node, or gunicorn with some Python workers."""

import http.client
import json
import os
import re
import select
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

from processes import PATIENCE, Failure, Node

HERE = Path(__file__).resolve().parent
SLOTS = 24  # ports for the workers of a machine; a reload needs those of the old and the new ones
DETACHED = ["setpriv", "--pdeathsig", "KILL", "setsid"]  # in a process group of its own; it ends with the soak


class Programs(NamedTuple):
    service: Path
    tool: Path
    faults: Path  # the library of tests/crash/faults.cpp


def wait_until_none(problem: Callable[[], object], seconds: float = PATIENCE, pause: float = 0.05) -> None:
    deadline = time.monotonic() + seconds
    while found := problem():
        if time.monotonic() > deadline:
            raise Failure(f"after {seconds} s, {found}")
        time.sleep(pause)


def reserve_ports(count: int) -> list[socket.socket]:
    """Like reserve_port(), for consecutive ports."""
    for _ in range(10_000):
        with ExitStack() as stack, suppress(OSError, OverflowError):
            held = [stack.enter_context(socket.socket()) for _ in range(count)]
            for k, one in enumerate(held):
                one.bind(("127.0.0.1", held[0].getsockname()[1] + k if k else 0))
                one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            stack.pop_all()
            return held
    raise RuntimeError(f"there are no {count} consecutive free ports")


class Machine(Node):
    def __init__(self, number: int, folder: Path, programs: Programs) -> None:
        super().__init__(number, folder)
        self.programs, self.journal = programs, folder / "jobs.log"
        self.environment: dict[str, str] = {}
        self.terminated_at: float | None = None  # by a platform that disposes of it

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    def has(self, member_name: str) -> bool:
        return member_name.partition("-")[0] == self.name

    def boot(self, environment: dict[str, str]) -> None:
        self.environment = environment | {
            "DUNLIN_NAME": self.name,
            "DUNLIN_DATA": str(self._data()),
            "DUNLIN_LISTEN": self.address,
            "LD_PRELOAD": str(self.programs.faults),
            "DISK_SWITCH": str(self.folder),
            "ROUTINE_JOURNAL": str(self.journal),
        }
        self.launch(DETACHED + self._command(), self.environment)

    def why_not_ready(self) -> str:
        self.check_alive()
        status, text = self.ask("GET", "/readyz")
        return "" if status == 200 else f"{self.name} is not ready: {status} {text}"

    @contextmanager
    def disk(self, state: str) -> Iterator[None]:
        switch = self.folder.with_suffix(f".{state}")
        switch.touch()
        yield
        switch.unlink()

    def signal_all(self, number: signal.Signals) -> None:
        assert self.process
        os.killpg(self.process.pid, number)

    def kill(self) -> None:
        if self.process:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.kill()  # it may not have its group yet
            self.process.wait()
            self.process = None

    def close(self) -> None:
        self.kill()
        for held in self.reserved:
            held.close()

    def _data(self) -> Path:
        return self.folder / "data.db"

    def _command(self) -> list[str]:
        return [str(self.programs.service), f"127.0.0.1:{self.web_port}", str(self.journal)]


class PythonMachine(Machine):
    def __init__(self, number: int, folder: Path, programs: Programs) -> None:
        super().__init__(number, folder, programs)
        self.reserved += reserve_ports(SLOTS)
        self.port = self.reserved[-SLOTS].getsockname()[1]
        self.workers = 2
        self.fatal_jobs = 0  # so many workers had a reason to crash
        self._settings = folder / f"{self.name}_gunicorn.py"

    def scale(self, workers: int) -> None:
        assert self.process
        for _ in range(abs(workers - self.workers)):
            self.process.send_signal(signal.SIGTTIN if workers > self.workers else signal.SIGTTOU)
            time.sleep(0.2)  # equal signals can merge
        self.workers = workers

    def reload(self) -> None:
        assert self.process
        self._write_settings()
        self.process.send_signal(signal.SIGHUP)

    @contextmanager
    def event_stream(self) -> Iterator[None]:
        """It keeps one worker from ending."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.web_port, PATIENCE)) as browser:
            browser.request("GET", "/events")
            with browser.getresponse() as stream:
                if not stream.readline().startswith(b"data:"):
                    raise Failure(f"{self.name} sends no events")
                yield

    def check_workers(self) -> None:
        """gunicorn replaces a worker that crashes, so only its log shows that."""
        log = self.log.read_text(errors="replace")
        crashes = re.findall(r"Worker \(pid:\d+\) (?:exited with code|was sent (?!SIGTERM)).*", log)
        if len(crashes) > self.fatal_jobs:
            raise Failure(f"{self.name} has run {self.fatal_jobs} fatal jobs, but logs {crashes}")

    def _write_settings(self) -> None:
        settings = {
            "bind": f"127.0.0.1:{self.web_port}",
            "pythonpath": str(HERE),
            "workers": self.workers,
            "threads": 8,
            "timeout": PATIENCE,
            "graceful_timeout": PATIENCE,
            "control_socket_disable": True,
        }
        self._settings.write_text("".join(f"{name} = {value!r}\n" for name, value in settings.items()))

    def _data(self) -> Path:
        return self.folder

    def _command(self) -> list[str]:
        self._write_settings()
        return [sys.executable, "-B", "-m", "gunicorn", "--config", str(self._settings), "routine_app:app"]


class Script:
    """The application as a script, with the folder and the settings of its server."""

    def __init__(self, machine: PythonMachine) -> None:
        self.number, self.name = machine.number, f"the script of {machine.name}"
        command, pipe = [*DETACHED, sys.executable, "-B", str(HERE / "routine_app.py")], subprocess.PIPE
        with machine.log.open("a") as log:
            self.process = subprocess.Popen(command, 0, env=machine.environment, stdin=pipe, stdout=pipe, stderr=log)

    def ask(self, method: str, target: str, body: Any = None, timeout: float = PATIENCE) -> tuple[int, str]:
        assert self.process.stdin and self.process.stdout
        with suppress(BrokenPipeError):
            self.process.stdin.write(f"{target}\n".encode())
        if select.select([self.process.stdout], [], [], timeout)[0] and (line := self.process.stdout.readline()):
            status, text = json.loads(line)
            return status, text
        raise Failure(f"{self.name} does not answer {target}; its exit status is {self.process.poll()}")

    def finish(self) -> None:
        with suppress(subprocess.TimeoutExpired):
            self.process.communicate(timeout=PATIENCE)
        if self.process.returncode != 0:
            raise Failure(f"{self.name} does not end in order; its exit status is {self.process.returncode}")

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
