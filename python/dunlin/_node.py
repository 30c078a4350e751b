"""Node: one member of a cluster."""

import asyncio
import contextlib
import json
import os
from collections.abc import AsyncIterator, Callable
from typing import Any, Self, SupportsFloat, TypeVar

from . import _native
from ._caller import warn
from ._changes import look_at_stored
from ._decisions import Decisions
from ._dispatcher import Dispatcher, Handler, log
from ._errors import Error, error
from ._jobs import Queue
from ._life import Life, Part
from ._sharded import Sharded
from ._space import Space
from ._values import Duration, require_argument, seconds
from ._waiting import Steps, await_, twins, wait

F = TypeVar("F", bound=Callable[[], object])
H = TypeVar("H")


class Node(Space, Decisions):
    """Creating a node starts nothing. Its lifespan, a with statement or its first use does.

    The options are those of docs/using.md. What you leave out comes from the variables DUNLIN_DATA and so on.
    `data` is a folder, which several workers can share. `workers` limits how many do; with 0, this one has no file.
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
    ) -> None:
        addresses = {"listen": listen, "announce": announce, "join": join, "founders": founders}
        given = {"data": data, "key_file": key_file, "name": name, "zone": zone, "disk": disk, **addresses}
        texts = {option: text for option, value in given.items() if (text := _text_of(option, value))}
        counts = {"memory": memory, "node_memory": node_memory, "log_budget": log_budget, "voters": voters}
        delays = {"save_delay": save_delay, "push_delay": push_delay}
        amounts = {**delays, "sync_deadline": sync_deadline, "stop_grace": stop_grace, **counts}
        numbers = {option: _number_of(option, value) for option, value in amounts.items() if value is not None}
        for option, most in {"save_delay": 10, "push_delay": 0.1}.items():  # the node would name it in milliseconds
            if not 0 <= numbers.get(option, 0) <= most:
                raise error("bad_option", f"{option}={delays[option]!r}: pass seconds between 0 and {most}")
        for option, flag in {"trust_clean_stop": trust_clean_stop, "release_after_crash": release_after_crash}.items():
            if flag not in (None, False, True):
                raise error("bad_option", f"{option}={flag!r}: pass True or False")
            if flag is not None:
                numbers[option] = float(flag)
        if "founders" in texts:
            texts["join"] = f"{texts.get('join', '')} {texts['founders']}"
        if workers is not None and (not isinstance(workers, SupportsFloat) or workers < 0):
            raise error("bad_option", f"workers={workers!r}: pass a number that is 0 or more")
        if workers == 0 and texts.get("data", ":memory:") == ":memory:" and not texts.get("join", "").strip():
            warn("workers=0 without `data` or `join` makes an empty cluster; name the folder or address of your server")
        self._life = Life(texts, numbers, workers)
        self._life.after_start = look_at_stored
        self._handles: dict[tuple[object, ...], Any] = {}
        super().__init__(Part(self._life, lambda node: node.space("main")))

    # ---- starting and stopping

    def _start(self) -> Steps[None]:
        """Opens the file and the port. A node that was stopped starts again; open its objects anew."""
        self._life.allow_start()
        yield from self._life.started()

    def _stop(self) -> Steps[None]:
        """Saves everything, and sends the peers the last changes. The end of the program does that too.

        If its changes have reached no disk, it stops and then raises.
        """
        return self._life.stop()

    def _leave(self, timeout: Duration = 3600) -> Steps[None]:
        """Hands everything to other members, leaves the cluster for good, stops, and deletes the file of its slot.

        It is for a machine that goes away. A change in the number of workers needs no call.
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
        """For FastAPI and Starlette. It does not wait for a slot: a server ends old workers only after this."""
        self._life.allow_start()
        later = None if self._life.try_start() else asyncio.create_task(self._start_later())
        try:
            yield
        finally:
            if later:
                later.cancel()
            await self.astop()

    async def _start_later(self) -> None:
        try:
            await await_(self._life.started())
        except Error as failure:
            log.error("the node has not started: %s", failure)

    # ---- what it has

    def space(self, name: str) -> Space:
        space = self._one(lambda: Space(Part(self._life, lambda node: node.space(name))), "space", name)
        self._life.spaces.add(name)
        return space

    def sharded(self, name: str, *, shards: int = 256, copies: int = 3) -> Sharded:
        """All nodes pass the same options. The number of shards can never change."""
        return self._one(lambda: Sharded(self._life, name, shards, copies), "sharded", name, shards, copies)

    def queue(self, name: str) -> Queue:
        return self._one(lambda: Queue(self._life, name), "queue", name)

    def every(self, name: str, period: Duration) -> Callable[[F], F]:
        """Decorates a function that runs once in each period, on one node of the cluster."""
        require_argument("name", name, str, "a string")
        each = seconds(period, "period")

        def offer(function: F) -> F:
            def setup(node: _native.Node, dispatcher: Dispatcher) -> None:
                node.every(name, each, dispatcher.mailbox, dispatcher.add(Handler(function, lambda _: ())))

            self._life.set_up(setup)
            return function

        return offer

    def _one(self, make: Callable[[], H], kind: str, name: str, *options: object) -> H:
        require_argument("name", name, str, "a string")
        named = (kind, name, *options)
        handle: H = self._handles.get(named) or self._handles.setdefault(named, make())
        return handle

    # ---- how it is

    @property
    def id(self) -> str:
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

    def status(self) -> Any:
        """What `dunlin status --json` shows."""
        return json.loads(wait(self._life.started()).status())

    def metrics(self) -> str:
        """In the text format of Prometheus."""
        return wait(self._life.started()).metrics()


def _text_of(option: str, value: str | os.PathLike[str] | None) -> str:
    if not isinstance(value, str | os.PathLike | None):
        raise error("bad_option", f"{option}={value!r}: pass a string")
    return os.environ.get(f"DUNLIN_{option.upper()}", "") if value is None else os.fspath(value)


def _number_of(option: str, value: Duration) -> float:
    try:
        return float(seconds(value))
    except TypeError:
        raise error("bad_option", f"{option}={value!r}: pass a number") from None
