"""Jobs: work that must happen at least once, on any one node. docs/jobs.md has the rules."""

from collections.abc import Callable
from datetime import UTC, datetime
from typing import NamedTuple, TypeVar

from . import _native
from ._dispatcher import Dispatcher, Handler
from ._life import Life, Part
from ._limits import cut, to_ask
from ._receipt import Receipt
from ._values import Duration, require, seconds
from ._waiting import Steps, twins


class Job(NamedTuple):
    id: str
    """The same in each attempt. Pass it on, so that the receiver can recognise a repeat."""
    payload: str
    due: datetime
    attempt: int
    error: str
    """Of the last failure."""


F = TypeVar("F", bound=Callable[[Job], object])


def _job_of(sent: tuple[str, bytes, float, int, bytes]) -> Job:
    name, payload, due, attempt, failure = sent
    text = payload.decode(errors="surrogateescape")
    return Job(name, text, datetime.fromtimestamp(due, UTC), attempt, failure.decode(errors="replace"))


def _bytes_of(payload: str) -> bytes:
    require(payload, str)
    return payload.encode(errors="surrogateescape")


class Queue:
    def __init__(self, life: Life, name: str) -> None:
        self._part = Part(life, lambda node: node.queue(name))

    def push(self, payload: str, *, delay: Duration = 0, id: str | None = None, unique_for: Duration = 86400) -> str:
        """Adds a job, and returns its id. It never waits, and may be part of an atomic.

        With an `id`, further pushes of that id are ignored for the time `unique_for`, also after the job is done.
        """
        if id is None:
            return self._part.now().push(_bytes_of(payload), seconds(delay))
        require(id, str)
        return self._part.now().push_with_id(_bytes_of(payload), seconds(delay), id, seconds(unique_for))

    def work(
        self,
        *,
        concurrency: int = 64,
        attempts: int = 20,
        pauses: tuple[Duration, Duration] = (1, 600),
        time_limit: Duration = 600,
    ) -> Callable[[F], F]:
        """Decorates the function that runs a job. If it raises, the job runs again after a growing pause."""

        def offer(function: F) -> F:
            def setup(_: _native.Node, dispatcher: Dispatcher) -> None:
                limit = seconds(time_limit)
                handler = Handler(function, lambda sent: (_job_of(sent),), threads=concurrency, time_limit=limit)
                number = dispatcher.add(handler)
                between = (seconds(pauses[0]), seconds(pauses[1]))
                self._part.native.work(
                    dispatcher.mailbox, number, concurrency, attempts, between, handler.limit_for_node()
                )

            self._part.life.set_up(setup)
            return function

        return offer

    def _remind(self, id: str, due: datetime, payload: str = "", *, period: Duration = 0) -> Steps[Receipt]:
        """Sets the job with this id. With a period, it is due again and again until it is cancelled."""
        queue = yield from self._part.get()
        return Receipt((yield queue.remind(id, due.timestamp(), _bytes_of(payload), seconds(period))))

    def _cancel(self, id: str) -> Steps[Receipt]:
        return Receipt((yield (yield from self._part.get()).cancel(id)))

    def _failed(self, limit: int | None = None) -> Steps[list[Job]]:
        """The jobs that have used up their attempts. Without a limit the first 1,000, with a warning if more exist."""
        found = yield (yield from self._part.get()).failed(to_ask(limit))
        return cut(list(map(_job_of, found)), limit, "pass a limit to failed()")

    def _retry(self, id: str) -> Steps[Receipt]:
        return Receipt((yield (yield from self._part.get()).retry(id)))

    remind, aremind = twins(_remind)
    cancel, acancel = twins(_cancel)
    failed, afailed = twins(_failed)
    retry, aretry = twins(_retry)
