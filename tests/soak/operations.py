"""The operations of a routine. None needs a person, and each says which calls it may break."""

import json
import random
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager

from deployment import Deployment
from machines import HERE, Machine, PythonMachine, Script, wait_until_none
from processes import PATIENCE, Failure
from routine_checker import JOB_DELAY, KINDS, Answer, Excuse, check_ids
from routine_load import SHEETS

FEWEST = {Machine: 2, PythonMachine: 1}
MOST_MACHINES, MOST_WORKERS = 5, 4
OUTAGE = JOB_DELAY + 2  # seconds; it outlasts all deadlines, so that its end cannot hide a stall
DETECTION = 5  # seconds for which calls may still go to a holder that has failed
MOST_CRASHES = 5  # of one fatal job; the crash of a node counts only once it is back
# These get a cluster of their own.
OF_DISPOSABLE = (
    *("replacement", "blue_green", "scaling", "lost_machine", "failed_release", "rollback", "open_stream"),
    *("scale_to_zero", "lost_disks"),
)
ARCHIVE_LAG = 3  # seconds of changes that the loss of all disks may take

OPERATIONS: dict[str, Callable[["Operations"], None]] = {}


def operation(play: Callable[["Operations"], None]) -> Callable[["Operations"], None]:
    OPERATIONS[play.__name__] = play
    return play


class Operations:
    def __init__(self, site: Deployment, chance: random.Random) -> None:
        self.site, self.chance, self.machines = site, chance, site.machines

    def play(self, name: str) -> None:
        """If the operation needs more or fewer machines, another one comes first."""
        if name == "leave" and not self._spare_machines():
            self.play("grow")
        if name in ("grow", "late_machine") and len(self.machines) == MOST_MACHINES:
            self.play("leave")
        self.site.begin(name)
        OPERATIONS[name](self)
        self._linger(0.3, 2)
        for machine in self.machines:
            machine.check_alive()

    def _linger(self, least: float, most: float) -> None:
        time.sleep(self.chance.uniform(least, most))

    def _shuffled(self) -> list[Machine]:
        return self.chance.sample(self.machines, len(self.machines))

    def _spare_machines(self) -> list[Machine]:
        kinds = [type(machine) for machine in self.machines]
        return [machine for machine in self.machines if kinds.count(type(machine)) > FEWEST[type(machine)]]

    def _python_machine(self) -> PythonMachine:
        machine = self.chance.choice([one for one in self.machines if isinstance(one, PythonMachine)])
        self.site.note(f"at {machine.name}, which has {machine.workers} workers")
        return machine

    def _victim(self, among: list[Machine]) -> Machine:
        """Often the machine of the decider, or the one that runs the jobs."""
        decisions = self.site.other_than(None).read("/status")["decisions"] or {}
        groups = [group for _, group, _ in self.site.job_runs()[-1:]]
        deciding = [machine for machine in among if decisions.get("decider") in self.site.members_of(machine)]
        working = [machine for machine in among if machine.process and machine.process.pid in groups]
        anyone = self.chance.choice(among)
        machine = [*self.chance.choice([deciding, working, []]), anyone][0]
        self.site.note(f"at {machine.name}; decides: {machine in deciding}; works: {machine in working}; {decisions}")
        return machine

    def _holder_fails(self, moment: float) -> None:
        self.site.record.excuses.append(Excuse(("shard",), None, moment, moment + DETECTION))

    # ---- machines

    def found(self, names_founders: bool) -> None:
        """The first machines start one after the other, and get calls as soon as they are ready."""
        self.site.begin("late_founding")
        for kind, count in FEWEST.items():
            for _ in range(count):
                self.site.new_machine(kind)
        if names_founders:
            self.site.environment["DUNLIN_FOUNDERS"] = " ".join(machine.address for machine in self.machines)
        with self.site.excused((*KINDS, "job")):
            for machine in self._shuffled():
                self._linger(0, 2)
                self.site.start(machine)
        self._linger(3, 5)

    @operation
    def grow(self) -> None:
        self.site.start(self.site.new_machine(self.chance.choice(list(FEWEST))))

    @operation
    def late_machine(self) -> None:
        machine = self.site.new_machine(self.chance.choice(list(FEWEST)))
        with self.site.excused(KINDS, machine), self.site.booted_apart(machine):
            self.site.load.add(machine)  # ready or not, it must decide nothing alone
            self._linger(4, 9)
        self.site.serve(machine)
        self._linger(5, 8)

    @operation
    def leave(self) -> None:
        machine = self._victim(self._spare_machines())
        self.site.load.drain(machine)
        if isinstance(machine, PythonMachine):
            self.site.stop(machine)
            with closing(Script(machine)) as script:
                status, text = script.ask("POST", "/leave?")
                if status != 200:
                    raise Failure(f"{script.name} cannot leave: {text}")
                script.finish()
        else:
            self.site.command("leave", machine.address)
            self.site.stop(machine)
        self.machines.remove(machine)

    @operation
    def rolling_restart(self) -> None:
        for machine in self._shuffled():
            self.site.stop(machine)
            self.site.start(machine)

    @operation
    def majority_starts(self) -> None:
        absent = self._victim(self.machines)
        with self.site.excused(("job",)):
            self.site.stop(*self._shuffled())
            self.site.start(*(machine for machine in self.machines if machine is not absent))
        time.sleep(OUTAGE)
        self.site.start(absent)

    # ---- disposable machines

    def _start_like(self, machines: list[Machine]) -> None:
        self.site.start(*(self.site.new_machine(type(one)) for one in machines))

    def found_disposable(self) -> None:
        self.site.begin("expected_founding")
        self.site.environment |= {"DUNLIN_DISPOSABLE": "1", "DUNLIN_EXPECT": "3", "ROUTINE_EXTRAS": "1"}
        archive, key = self.site.folder / "archive", str(self.site.folder / "archive.key")
        archive.mkdir()
        self.site.command("key", "new", key)
        self.site.environment |= {"DUNLIN_ARCHIVE": archive.as_uri(), "DUNLIN_ARCHIVE_KEY_FILE": key}
        self.site.start(*(self.site.new_machine(kind) for kind, count in FEWEST.items() for _ in range(count)))
        self._linger(3, 5)

    @operation
    def replacement(self) -> None:
        for old in self._shuffled():
            self._start_like([old])
            self.site.dispose(old)

    @operation
    def blue_green(self) -> None:
        blue = self._shuffled()
        self._start_like(blue)
        self.site.dispose(*blue)

    @operation
    def scaling(self) -> None:
        self._start_like(self.chance.choices(self.machines, k=4))
        self._linger(0, 3)
        by_kind = {kind: [one for one in self._shuffled() if type(one) is kind] for kind in FEWEST}
        self.site.dispose(*(one for kind, count in FEWEST.items() for one in by_kind[kind][count:]))

    def _lose(self, *machines: Machine) -> None:
        with ExitStack() as excuses:
            for machine in machines:
                excuses.enter_context(self.site.excused(KINDS, machine))
            self._holder_fails(time.monotonic())
            for machine in machines:
                machine.kill()
            self.site.dispose(*machines)
        self.site.record.lost_disks |= {machine.number: time.monotonic() for machine in machines}
        self.site.lost += machines

    @operation
    def lost_machine(self) -> None:
        machine = self._victim(self.machines)
        self._lose(machine)
        self._start_like([machine])

    @operation
    def failed_release(self) -> None:
        """As many machines again start. All are killed, either while they start or when they have served for a while."""
        new = [self.site.new_machine(type(old)) for old in self._shuffled()]
        for machine in new:
            self.site.boot(machine)
        if self.chance.random() < 0.75:
            self.site.serve(*new)
            self._linger(3, 12)
        self._linger(0, 3)
        self._lose(*new)
        time.sleep(DETECTION)

    @operation
    def scale_to_zero(self) -> None:
        old = self._shuffled()
        with self.site.excused(("job",)):
            self.site.dispose(*old)
            self._start_like(old)
        self._linger(3, 5)

    @operation
    def lost_disks(self) -> None:
        """All machines are lost under load. No number may be repeated, not even one of the last seconds."""
        self._linger(ARCHIVE_LAG, 6)
        old, record, since = self._shuffled(), self.site.record, time.monotonic() - ARCHIVE_LAG
        with self.site.excused(("job",)):
            with self.site.excused(KINDS):
                record.excuses[-1].begin = since
                for machine in old:
                    machine.kill()
                self.site.dispose(*old)
            record.answers[:] = [
                call._replace(succeeded=False) if call.end > since and call.kind != "number" else call
                for call in record.answers
            ]
            self._start_like(old)
        self._linger(3, 5)

    def _call_extra(self, kind: str, key: str) -> Answer:
        answer = self.site.load.call(self.chance.choice(self.machines), kind, key)
        if not answer.succeeded:
            raise Failure(f"the sharded space of the newer release fails: {answer}")
        return answer

    @operation
    def rollback(self) -> None:
        """The older release lacks a sharded space. Its objects must be there when the newer release returns."""
        for key in SHEETS:
            self._call_extra("extra", key)
        self.site.environment["ROUTINE_EXTRAS"] = ""
        self.chance.choice([self.replacement, self.blue_green])()
        self.site.environment["ROUTINE_EXTRAS"] = "1"
        self.chance.choice([self.replacement, self.blue_green])()
        for key in SHEETS:
            if found := list(check_ids(self.site.record, self._call_extra("extra-ids", key))):
                raise Failure(f"after a rollback, {found[0]}")

    @operation
    def open_stream(self) -> None:
        """An event stream keeps each old machine from stopping, and the rollout does not wait until they are killed."""
        usual = self._shuffled()
        streaming = [self.site.new_machine(PythonMachine) for _ in usual]
        for machine in streaming:
            machine.workers = self.chance.randint(1, 2)
        self.site.start(*streaming)
        self.site.dispose(*usual)
        with ExitStack() as streams:
            for machine in streaming:
                streams.enter_context(machine.event_stream())
            for machine, like in zip(streaming, usual, strict=True):
                self._start_like([like])
                self.site.terminate(machine)
            for machine in streaming:
                self.site.dispose(machine)
                self._holder_fails(time.monotonic() - 1)
        self.site.lost += streaming

    # ---- disks

    @operation
    def lost_disk(self) -> None:
        """The machine comes back empty. Its old members are removed, so that the next operation is no second fault."""
        machine = self._victim(self.machines)
        with self.site.excused(KINDS, machine):
            self._holder_fails(time.monotonic())
            machine.kill()
            self.site.load.drain(machine)
        self.site.record.lost_disks[machine.number] = time.monotonic()
        self._linger(0.5, 3)
        lost = self.site.members_of(machine)
        machine.replace_files(None)
        self.site.start(machine)
        for member in lost:
            self.site.command("remove", self.site.other_than(machine).address, member)

    def _bad_disk(self, state: str) -> None:
        machine = self._victim(self.machines)
        with self.site.excused(KINDS, machine):
            self._holder_fails(time.monotonic())
            with machine.disk(state):
                time.sleep(OUTAGE)
                if not machine.why_not_ready():
                    raise Failure(f"{machine.name} is ready, although its disk has been {state} for {OUTAGE} s")
                if not self.site.try_command("health", self.site.other_than(machine).address)[0]:
                    raise Failure(f"dunlin health misses that the disk of {machine.name} is {state}")
            self.site.note("the disk works")
            self.site.serve(machine)

    @operation
    def full_disk(self) -> None:
        self._bad_disk("full")

    @operation
    def hanging_disk(self) -> None:
        self._bad_disk("hung")

    # ---- shards

    def _slip(self, how: str) -> str:
        settings = self.site.environment | {"DUNLIN_JOIN": self.site.other_than(None).address}
        command = [sys.executable, "-B", str(HERE / "routine_slip.py"), how]
        done = subprocess.run(command, env=settings, capture_output=True, text=True, timeout=2 * PATIENCE, check=False)
        self.site.note(f"a script with a wrong {how} prints {done.stdout.strip()!r}")
        if done.returncode:
            raise Failure(f"a script with a wrong {how} ends with {done.returncode}: {done.stderr}")
        return done.stdout

    @operation
    def wrong_kind(self) -> None:
        if "is a sharded space with 8 shards" not in self._slip("kind"):
            raise Failure("a script has opened a sharded space as an ordinary one")

    @operation
    def wrong_count(self) -> None:
        if "has 8 shards, and this program declares it with 5" not in self._slip("count"):
            raise Failure("a script has used another number of shards")

    @operation
    def wrong_name(self) -> None:
        self._slip("name")
        self.site.command("backup", self.site.other_than(None).address, str(self.site.folder / "backup"))

    @operation
    def other_copies(self) -> None:
        for copies in (self.chance.choice("24"), "default"):
            self.site.command("shards", "copies", self.site.other_than(None).address, "sheets", copies)
            self._linger(2, 4)

    @operation
    def paused_machine(self) -> None:
        """Its clients come back at the moment at which it wakes."""
        machine = self._victim(self.machines)
        self.site.load.drain(machine)
        with self.site.excused(("job",)), self.site.excused(KINDS):
            machine.signal_all(signal.SIGSTOP)
            time.sleep(DETECTION)
        self._linger(4, 6)
        machine.signal_all(signal.SIGCONT)
        with self.site.excused(("shard",), machine):
            for key in SHEETS:
                self.site.load.call(machine, "shard-ids", key)
        self.site.serve(machine)

    @operation
    def repair(self) -> None:
        machine = self._victim([one for one in self.machines if type(one) is Machine])
        self.site.load.drain(machine)
        self._holder_fails(time.monotonic())
        self.site.command("repair", machine.address, self.site.other_than(machine).address)
        self.site.stop(machine)
        self.site.start(machine)
        if json.loads(self.site.command("repair", machine.address))["stage"] != "none":
            raise Failure(f"the repair of {machine.name} has not ended")

    # ---- Python

    def _add_workers(self, machine: PythonMachine) -> None:
        machine.scale(min(machine.workers + self.chance.randint(1, 2), MOST_WORKERS))
        self._linger(2, 4)

    def _remove_workers(self, machine: PythonMachine) -> None:
        machine.scale(max(machine.workers - self.chance.randint(1, 3), 1))
        self._linger(2, 4)

    @operation
    def more_workers(self) -> None:
        machine = self._python_machine()
        if machine.workers == MOST_WORKERS:
            self._remove_workers(machine)
        self._add_workers(machine)

    @operation
    def fewer_workers(self) -> None:
        machine = self._python_machine()
        if machine.workers == 1:
            self._add_workers(machine)
        self._remove_workers(machine)

    @operation
    def resized_restart(self) -> None:
        machine = self._python_machine()
        self.site.stop(machine)
        machine.workers = self.chance.choice([n for n in range(1, MOST_WORKERS) if n != machine.workers])
        self.site.start(machine)

    @operation
    def reload(self) -> None:
        """A slow request keeps one old worker alive."""
        machine = self._python_machine()
        slow = self.site.load.begin_slow_call(machine, self.chance.choice([0, 3, 12]))
        time.sleep(0.3)
        machine.reload()
        self._linger(2, 4)
        slow.result()

    @contextmanager
    def _script(self, machine: PythonMachine) -> Iterator[None]:
        """It makes each kind of call before and after the block."""
        with closing(Script(machine)) as script:
            script.ask("GET", "/status?")  # the start of Python is no pause of claims
            for kind in KINDS:
                self.site.load.random_call(script, kind)
            yield
            for kind in KINDS:
                self.site.load.random_call(script, kind)
            script.finish()

    @operation
    def script(self) -> None:
        with self._script(self._python_machine()):
            self._linger(0, 2)

    @operation
    def script_over_restart(self) -> None:
        machine = self._python_machine()
        if self.chance.random() < 0.3:  # then the script is the first process of the folder
            self.site.stop(machine)
        with self._script(machine):
            self.site.stop(machine)
            self.site.start(machine)

    # ---- jobs

    def _restart_after_crash(self, moment: float, group: int) -> None:
        machine = next(one for one in self.machines if one.process and one.process.pid == group)
        self.site.note(f"the job has ended a process of {machine.name}")
        excuse = Excuse(KINDS, machine.number, moment)
        self.site.record.excuses.append(excuse)
        self._holder_fails(moment)
        if isinstance(machine, PythonMachine):
            machine.fatal_jobs += 1
        else:
            machine.kill()
            self.site.boot(machine)

        def is_starting() -> str:
            has_crashed_again = machine.process and machine.process.poll() is not None
            is_over = has_crashed_again or machine.ask("GET", "/readyz")[0] == 200
            return "" if is_over else f"{machine.name} is not ready after the crash"

        wait_until_none(is_starting)
        excuse.end = time.monotonic()

    @operation
    def crashing_job(self) -> None:
        """Restarts each process that the job ends, as a supervisor does, until the job is set aside."""
        crashes = 0

        def supervise(payload: str) -> str:
            nonlocal crashes
            is_set_aside = payload in (self.site.jobs_set_aside() or [])
            for moment, group, _ in [run for run in self.site.job_runs() if run[2] == payload][crashes:]:
                crashes += 1
                self._restart_after_crash(moment, group)
            if crashes > MOST_CRASHES:
                raise Failure(f"a job with two attempts has ended {crashes} processes")
            return "" if is_set_aside else f"a job that has ended {crashes} processes is not set aside"

        with self.site.excused(("job",)):
            push = self.site.load.call(self.chance.choice(self.machines), "push", prefix="fatal")
            wait_until_none(lambda: supervise(push.id), pause=0.5)
