"""Node: one member of a cluster."""

import asyncio
import contextlib
import json
import math
import os
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any, Self, SupportsFloat, TypeVar, overload

from . import _native
from ._arguments import Duration, require_function, seconds, shown, text, typed, whole
from ._changes import check_program, keep_classes_declared
from ._decisions import Decisions
from ._dispatcher import Dispatcher, Handler, log
from ._errors import Error, error
from ._gate import put_gate_around
from ._jobs import Queue
from ._life import Life, Part
from ._sharded import Sharded
from ._siblings import metrics_of_folder
from ._space import Space, named_space
from ._transactions import USUAL_TIMEOUT, atransact, transact
from ._waiting import Steps, await_, twins, wait

F = TypeVar("F", bound=Callable[[], object])
H = TypeVar("H")
_RANGES = {  # the C++ node would name the times in milliseconds
    "voters": (0, 9, "a number from 1 to 9"),
    "expect": (0, 256, "a number of machines from 1 to 256"),
    "save_delay": (0, 10, "seconds between 0 and 10"),
    "push_delay": (0, 0.1, "seconds between 0 and 0.1"),
    "stop_grace": (0, 86400, "seconds between 0 and 86400"),
    "archive_keep": (1, 3e9, "seconds or a timedelta, from 1 second to 95 years"),
    "archive_take_over": (0, 1e10, "the number of a generation"),
    "sync_deadline": (-math.inf, math.inf, "seconds or a timedelta"),
}


class Node(Space, Decisions):
    """One member of a cluster, and its space `main`. It starts with its lifespan, a with statement or its first use.

    An option that you leave out comes from its variable, such as DUNLIN_DATA. Times are seconds or a timedelta. A value
    that is not valid raises BadValue, here or at the start.

    Args:
        data: The folder for the files. Workers can share it. Needed, unless there is `join`. ":memory:" saves nothing.
        workers: How many processes may use the folder; by default any number. With 0, this process has no file.
        listen: The "host:port" for peers. Port 0 selects a free one. Any address but loopback needs `key_file`.
        announce: The "host:port" that peers connect to, if that is not `listen`.
        join: The "host:port" of other nodes, separated by commas. One that answers is enough.
        founders: The "host:port" of the first members. Only these can found the cluster. They are added to `join`.
        expect: Instead of `founders`, with a DNS name in `join`: how many machines found the cluster.
        disposable: The folder ends with its machine, so the stop of its last process is a leave; off by default.
        key_file: The file with the cluster's key, from `dunlin key new FILE`.
        name: A name for `dunlin status`.
        zone: Where the node runs. Voters and the copies of a shard go to different zones.
        disk: Nodes with the same name here share a disk. Together they count as one copy, and have one vote.
        memory: Bytes for the objects of each space; by default 256 MiB.
        node_memory: Bytes for the objects of all spaces together; by default no limit.
        log_budget: Bytes of past changes that are kept for absent nodes; by default 256 MiB.
        voters: How many members vote on decisions, from 1 to 9; by default 3.
        trust_clean_stop: After a clean stop, spend from bounded counters with a plain majority; off by default.
        release_after_crash: Free the stranded rights of a crashed run as soon as the node is back; off by default.
        save_delay: How long changes are gathered before they are saved, if nobody waits; 0.1 s, and at most 10 s.
        push_delay: How long a busy node gathers changes before it sends them; 0.005 s, and at most 0.1 s.
        sync_deadline: How long after the start `open` waits for the cluster; by default 3 s.
        stop_grace: The time that `stop` gives to running jobs and shard calls; 1 s, and at most a day.
        archive: "s3://bucket/prefix" or "file:///folder". It gets all changes, and a cluster without data restores it.
        archive_key_file: The file with the key that encrypts the archive, from `dunlin key new FILE`.
        archive_keep: For how long each past time can be restored; by default 7 days.
        archive_read_only: Restore the archive, but never write to it, as a staging copy needs; off by default.
        archive_take_over: Take the archive from the cluster that writes this generation. An error names the number.
    """

    def __init__(
        self,
        *,
        data: str | os.PathLike[str] | None = None,
        workers: int | None = None,
        listen: str | None = None,
        announce: str | None = None,
        join: str | None = None,
        founders: str | None = None,
        expect: int | None = None,
        disposable: bool | None = None,
        key_file: str | os.PathLike[str] | None = None,
        name: str | None = None,
        zone: str | None = None,
        disk: str | None = None,
        memory: int | None = None,
        node_memory: int | None = None,
        log_budget: int | None = None,
        voters: int | None = None,
        trust_clean_stop: bool | None = None,
        release_after_crash: bool | None = None,
        save_delay: Duration | None = None,
        push_delay: Duration | None = None,
        sync_deadline: Duration | None = None,
        stop_grace: Duration | None = None,
        archive: str | None = None,
        archive_key_file: str | os.PathLike[str] | None = None,
        archive_keep: Duration | None = None,
        archive_read_only: bool | None = None,
        archive_take_over: int | None = None,
    ) -> None:
        addresses = {"listen": listen, "announce": announce, "join": join, "founders": founders}
        given = {"data": data, "key_file": key_file, "name": name, "zone": zone, "disk": disk, **addresses}
        given |= {"archive": archive, "archive_key_file": archive_key_file}
        texts = {option: found for option, value in given.items() if (found := _text_of(option, value))}
        counts = {"memory": memory, "node_memory": node_memory, "log_budget": log_budget, "voters": voters}
        delays = {"save_delay": save_delay, "push_delay": push_delay}
        amounts = {**delays, "sync_deadline": sync_deadline, "stop_grace": stop_grace, "expect": expect, **counts}
        amounts |= {"archive_keep": archive_keep, "archive_take_over": archive_take_over}
        numbers = {option: _number_of(option, value) for option, value in amounts.items() if value is not None}
        flags = {"trust_clean_stop": trust_clean_stop, "release_after_crash": release_after_crash}
        for option, flag in {**flags, "disposable": disposable, "archive_read_only": archive_read_only}.items():
            if flag not in (None, False, True):
                raise error("bad_option", f"{option}={shown(flag)}: pass True or False")
            if flag is not None:
                numbers[option] = float(flag)
        if "founders" in texts:
            texts["join"] = f"{texts.get('join', '')} {texts['founders']}"
        if workers is None and (named := os.environ.get("DUNLIN_WORKERS", "").strip()):
            if not re.fullmatch(r"[0-9]{1,9}", named):
                raise error("bad_option", f"DUNLIN_WORKERS {shown(named)} is not a number that is 0 or more")
            workers = int(named)
        if workers is not None and (not isinstance(workers, SupportsFloat) or not workers >= 0):
            raise error("bad_option", f"workers={shown(workers)}: pass a number that is 0 or more")
        self._life = Life(texts, numbers, workers)
        self._life.after_start = check_program
        self._life.set_up(keep_classes_declared)
        self._handles: dict[tuple[object, ...], Any] = {}
        super().__init__(Part(self._life, lambda node: node.space("main")))

    # ---- starting and stopping

    def _start(self) -> Steps[None]:
        """Opens the file and the port, and lets this process run jobs and periodic work.

        A node that was stopped starts again; open its objects anew.
        """
        put_gate_around(None, self._life)
        self._life.allow_start()
        self._life.take_work()
        yield from self._life.started()

    def _stop(self) -> Steps[None]:
        """Saves everything, and sends the peers the last changes. The end of the program does that too.

        If its changes have reached no disk, it stops and then raises.
        """
        return self._life.stop()

    def _leave(self, timeout: Duration = 3600) -> Steps[None]:
        """Hands everything to other members, leaves the cluster for good, stops, and deletes the file of its slot.

        It is for a machine that goes away. A change in the number of workers needs no call. Raises TimedOut after
        `timeout` seconds.
        """
        return self._life.leave(seconds(timeout))

    leave, aleave = twins(_leave)
    start, astart = twins(_start)
    stop, astop = twins(_stop)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    async def __aenter__(self) -> Self:
        await self.astart()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.astop()

    @contextlib.asynccontextmanager
    async def lifespan(self, app: object = None) -> AsyncIterator[None]:
        """For FastAPI and Starlette. It puts AsgiMiddleware around `app`, unless that has one, and raises BadCall if it
        cannot. Inside a lifespan of your own, it finds the application by itself.

        It does not wait for a slot: a server ends old workers only after this. If several event loops of a process
        share the node, it stops when the last of their lifespans ends.
        """
        put_gate_around(app, self._life)
        await self._life.lifespans.begin()
        later = None
        try:
            self._life.allow_start()
            self._life.take_work()
            later = None if self._life.try_start() else asyncio.create_task(self._start_later())
            yield
        finally:
            if later:
                later.cancel()
            await self._life.lifespans.end(self.astop)

    async def _start_later(self) -> None:
        try:
            await await_(self._life.started())
        except Error as failure:
            log.error("the node has not started: %s", failure)

    # ---- what it has

    @typed
    def space(self, name: str, *, copies: int | None = None) -> Space:
        """The space with this name: 1 to 512 bytes of UTF-8, and not beginning with "dunlin". It is made if it is new.

        With `copies`, from 1 to 9, so many disks keep it, even if their programs do not open it. The cluster stores the number. A new space has three.
        """
        copies = None if copies is None else whole(copies, "copies", 1, 9)
        return named_space(self._life, name, copies)

    @typed
    def sharded(self, name: str, *, shards: int = 256, copies: int = 3) -> Sharded:
        """The sharded space with this name, which has 1 to 4,096 `shards` and 1 to 9 `copies` of each.

        All nodes pass the same options. The number of shards can never change.
        """
        shards, copies = whole(shards, "shards", 1, 4096), whole(copies, "copies", 1, 9)
        return self._one(lambda: Sharded(self._life, name, shards, copies), "sharded", name, shards, copies)

    def transact(self, function: Callable[[], H], /, *, id: str | None = None, timeout: Duration = USUAL_TIMEOUT, read_only: bool = False) -> H:
        """Runs the function as one transaction, and returns its result. It may run several times.

        An exception undoes all. So does False after changes, and it raises BadCall, unless it is `keep_changes(False)`.
        With an `id`, a repeat within a day gets the first result, which is kept as JSON.
        With `read_only`, it sees one moment however long it takes, delays nobody, and cannot change anything.
        """
        require_function(function)
        result: H = transact(self._get, function, None if id is None else text(id, "id"), seconds(timeout), read_only=read_only)
        return result

    @overload
    async def atransact(self, function: Callable[[], Awaitable[H]], /, *, id: str | None = None, timeout: Duration = USUAL_TIMEOUT, read_only: bool = False) -> H: ...
    @overload
    async def atransact(self, function: Callable[[], H], /, *, id: str | None = None, timeout: Duration = USUAL_TIMEOUT, read_only: bool = False) -> H: ...
    async def atransact(self, function: Callable[[], Awaitable[H] | H], /, *, id: str | None = None, timeout: Duration = USUAL_TIMEOUT, read_only: bool = False) -> H:
        """`transact` for asyncio. The function may be async."""
        require_function(function)
        result: H = await atransact(self._get, function, None if id is None else text(id, "id"), seconds(timeout), read_only=read_only)
        return result

    @typed
    def queue(self, name: str) -> Queue:
        """The queue of jobs with this name: 1 to 250 bytes of UTF-8, without a slash."""
        return self._one(lambda: Queue(self._life, name), "queue", name)

    @typed
    def every(self, name: str, period: Duration) -> Callable[[F], F]:
        """Decorates a function that runs once in each `period` of seconds, on one node of the cluster.

        Like a job, it runs only in a web server, and after `start` or a with statement.
        """
        each = seconds(period, "period")

        def offer(function: F) -> F:
            require_function(function)

            def setup(node: _native.Node, dispatcher: Dispatcher) -> None:
                node.every(name, each, dispatcher.mailbox, dispatcher.add(Handler(function, lambda _: ())))

            self._life.set_up_work(setup)
            return function

        return offer

    def _one(self, make: Callable[[], H], kind: str, name: str, *options: object) -> H:
        named = (kind, name, *options)
        handle: H = self._handles.get(named) or self._handles.setdefault(named, make())
        return handle

    # ---- how it is

    @property
    def id(self) -> str:
        """The id of this node, in hexadecimal digits. It starts the node."""
        return wait(self._life.started()).id()

    @property
    def address(self) -> str:
        """Where it listens, with the real port."""
        return wait(self._life.started()).address()

    @property
    def is_ready(self) -> bool:
        """True once it has started, and has heard from the cluster or waited for `sync_deadline`."""
        node = self._life.node
        return node is not None and node.is_ready()

    @property
    def is_live(self) -> bool:
        """For a liveness probe. False if the running node has a fault that only a restart of the process mends."""
        node = self._life.node
        return node is None or node.is_live()

    def status(self) -> Any:
        """What `dunlin status --json` shows."""
        return json.loads(wait(self._life.started()).status())

    def metrics(self) -> str:
        """In the text format of Prometheus. In a folder with several slots, it covers all, with the label `worker`."""
        node, folder = wait(self._life.started()), self._life.folder
        if folder and folder.slot and folder.file("1.slot").exists():
            return metrics_of_folder(node, folder.slot, folder.survey()[1])
        return node.metrics()


def _text_of(option: str, value: str | os.PathLike[str] | None) -> str:
    if not isinstance(value, str | os.PathLike | None):
        raise error("bad_option", f"{option}={shown(value)}: pass a string")
    return text(os.environ.get(f"DUNLIN_{option.upper()}", "") if value is None else os.fspath(value), option)


def _number_of(option: str, value: Duration) -> float:
    least, most, advice = _RANGES.get(option, (0, math.nextafter(1e18, 0), "a number of bytes, such as 256 * 2**20"))
    with contextlib.suppress(TypeError):
        if least <= (number := float(seconds(value, option))) <= most:
            return number
    raise error("bad_option", f"{option}={shown(value)}: pass {advice}")
