"""What a deployment can do with its machines. It waits only for a process, for /readyz, or for a command's end."""

import json
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import TypeVar

from machines import Machine, Programs, PythonMachine, wait_until_none
from processes import PATIENCE, Failure, clean_environment, run_tool
from relays import Relays
from routine_checker import Excuse, Record
from routine_load import Load

M = TypeVar("M", bound=Machine)
KILL_AFTER = 30  # seconds after SIGTERM


class Deployment:
    def __init__(self, programs: Programs, folder: Path, seed: int) -> None:
        self.programs, self.folder = programs, folder
        self.record = Record()
        self.machines: list[Machine] = []
        self.lost: list[Machine] = []
        self.environment = clean_environment() | {"DUNLIN_KEY_FILE": str(folder / "cluster.key")}
        self._made = 0
        self._owned = ExitStack()
        self.load = self._owned.enter_context(closing(Load(self.record, seed)))
        (folder / "jobs.log").touch()
        self.command("key", "new", self.environment["DUNLIN_KEY_FILE"])

    def close(self) -> None:
        self.record.end = time.monotonic()
        self.record.jobs = {payload: moment for moment, _, payload in reversed(self.job_runs())}
        answers = list(self.record.answers)
        self._owned.close()
        self.record.answers = answers  # without the calls that this end has broken

    def note(self, text: str) -> None:
        with (self.folder / "operations.log").open("a") as log:
            print(f"{time.monotonic():.3f} {time.strftime('%T')} {text}", file=log)

    def begin(self, operation: str) -> None:
        self.note(f"== {operation}")
        self.record.operations.append((time.monotonic(), operation))

    @contextmanager
    def excused(self, kinds: tuple[str, ...], machine: Machine | None = None) -> Iterator[None]:
        excuse = Excuse(kinds, machine.number if machine else None, time.monotonic())
        self.record.excuses.append(excuse)
        yield
        excuse.end = time.monotonic()

    def try_command(self, *words: str) -> tuple[int, str]:
        return run_tool(self.programs.tool, self.environment, *words)

    def command(self, *words: str) -> str:
        self.note(f"dunlin {' '.join(words)}")
        failed, text = self.try_command(*words)
        if failed:
            raise Failure(f"dunlin {' '.join(words)} fails: {text}")
        return text

    def new_machine(self, kind: type[M]) -> M:
        machine = self._owned.enter_context(closing(kind(self._made, self.folder, self.programs)))
        self._made += 1
        self.machines.append(machine)
        self.note(f"{machine.name} is a {kind.__name__} at {machine.address}")
        return machine

    def boot(self, machine: Machine) -> None:
        self.note(f"{machine.name} starts")
        machine.boot(self.environment | {"DUNLIN_JOIN": ",".join(one.address for one in self.machines)})

    @contextmanager
    def booted_apart(self, machine: Machine) -> Iterator[None]:
        """A new machine cannot reach its seeds during the block. Nobody else knows its address yet."""
        self.note(f"{machine.name} starts, cut off")
        founders = self.environment.get("DUNLIN_FOUNDERS", "").split()
        seeds = {"DUNLIN_JOIN": [m.address for m in self.machines if m is not machine], "DUNLIN_FOUNDERS": founders}
        targets = sorted({*seeds["DUNLIN_JOIN"], *founders})
        relays = Relays([int(address.split(":")[1]) for address in targets], lambda *_: -1)
        self._owned.callback(relays.close)
        relays.set_rules({(-1, k): "cut" for k in range(len(targets))})
        relayed = {address: f"127.0.0.1:{port}" for address, port in zip(targets, relays.ports, strict=True)}
        machine.boot(self.environment | {name: ",".join(relayed[a] for a in of) for name, of in seeds.items() if of})
        yield
        self.note(f"{machine.name} can reach the others")
        relays.set_rules({})

    def serve(self, *machines: Machine) -> None:
        for machine in machines:
            wait_until_none(machine.why_not_ready, 2 * PATIENCE)  # a founding may wait for a minute
            self.note(f"{machine.name} is ready")
        for machine in machines:
            self.load.add(machine)

    def start(self, *machines: Machine) -> None:
        for machine in machines:
            self.boot(machine)
        self.serve(*machines)

    def stop(self, *machines: Machine) -> None:
        self.load.drain(*machines)
        for machine in machines:
            self.note(f"{machine.name} stops")
            machine.end(signal.SIGTERM)
            if isinstance(machine, PythonMachine):
                machine.check_workers()

    def terminate(self, *machines: Machine) -> None:
        """Begins to dispose of them."""
        self.load.drain(*machines)
        for machine in machines:
            if machine.process and machine.terminated_at is None:
                self.note(f"{machine.name} gets SIGTERM")
                machine.terminated_at = time.monotonic()
                machine.process.terminate()

    def dispose(self, *machines: Machine) -> None:
        """Tells all of them at once to stop, kills them when their time is up, and drops their disks."""
        self.terminate(*machines)
        began = time.monotonic()
        for machine in machines:
            if machine.process and machine.terminated_at is not None:
                with suppress(subprocess.TimeoutExpired):
                    machine.process.wait(machine.terminated_at + KILL_AFTER - time.monotonic())
        self.note(f"{[machine.name for machine in machines]} have ended after {time.monotonic() - began:.1f} s")
        for machine in machines:
            if machine.process and machine.process.returncode:
                machine.check_alive()
            machine.kill()
            shutil.rmtree(machine.folder)
            self.machines.remove(machine)

    def members_of(self, machine: Machine) -> list[str]:
        """Their ids, as another machine knows them."""
        members = json.loads(self.command("members", self.other_than(machine).address))
        return [one["node"] for one in members if machine.has(one["name"])]

    def other_than(self, machine: Machine | None) -> Machine:
        """One in C++, because the node at the address of a Python machine comes and goes."""
        return next(one for one in self.machines if one is not machine and type(one) is Machine)

    def job_runs(self) -> list[tuple[float, int, str]]:
        """The time, the process group and the payload of each."""
        lines = (self.folder / "jobs.log").read_text().split("\n")[:-1]
        return [(float(moment), int(group), payload) for moment, group, payload in map(str.split, lines)]

    def jobs_set_aside(self) -> list[str] | None:
        """Their payloads. None if the node does not answer."""
        failed, text = self.try_command("jobs", self.other_than(None).address, "routine")
        return None if failed else [job["payload"] for job in json.loads(text)["failed"]]
