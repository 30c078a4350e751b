"""Jobs: work that must happen at least once, on any one node. docs/jobs.md has the rules."""

from collections.abc import Callable
from datetime import UTC, datetime
from typing import NamedTuple, Never, SupportsIndex, TypeVar

from . import _native
from ._dispatcher import Dispatcher, Handler
from ._errors import error
from ._life import Life, Part
from ._limits import cut, to_ask
from ._receipt import Receipt
from ._values import Duration, require_argument, seconds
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
    require_argument("payload", payload, str, "a string, such as that of json.dumps()")
    return payload.encode(errors="surrogateescape")


def _checked_id(id: str) -> str:
    require_argument("id", id, str, "a string")
    return id


class Queue:
    def __init__(self, life: Life, name: str) -> None:
        self._part = Part(life, lambda node: node.queue(name))

    def push(
        self, payload: str, *, delay: Duration = 0, id: str | None = None, unique_for: Duration | None = None
    ) -> str:
        """Adds a job, and returns its id. It never waits, and may be part of an atomic.

        With an `id`, further pushes of that id are ignored for `unique_for` (a day), also after the job is done.
        """
        content, after = _bytes_of(payload), seconds(delay, "delay")
        if id is not None:
            unique = 86400 if unique_for is None else seconds(unique_for, "unique_for")
            return self._part.now().push_with_id(content, after, _checked_id(id), unique)
        if unique_for is not None:
            raise error("bad_call", f"unique_for={unique_for!r} needs an `id`, by which repeats are recognised")
        return self._part.now().push(content, after)

    def work(
        self,
        *misplaced: Never,
        concurrency: int = 64,
        attempts: int = 20,
        pauses: tuple[Duration, Duration] = (1, 600),
        time_limit: Duration = 600,
    ) -> Callable[[F], F]:
        """Decorates the function that runs a job. If it raises, the job runs again after a growing pause."""
        if misplaced:
            raise TypeError("work takes only named options; write @queue.work() or @queue.work(attempts=5)")
        require_argument("concurrency", concurrency, SupportsIndex, "a whole number")
        require_argument("attempts", attempts, SupportsIndex, "a whole number")
        limit = seconds(time_limit, "time_limit")
        try:
            between = (seconds(pauses[0]), seconds(pauses[1]))
        except (TypeError, LookupError):
            raise TypeError(f"pauses={pauses!r}: pass the first and the longest pause, such as (1, 600)") from None

        def offer(function: F) -> F:
            def setup(_: _native.Node, dispatcher: Dispatcher) -> None:
                handler = Handler(function, lambda sent: (_job_of(sent),), threads=concurrency, time_limit=limit)
                number = dispatcher.add(handler)
                self._part.native.work(
                    dispatcher.mailbox, number, concurrency, attempts, between, handler.limit_for_node()
                )

            self._part.life.set_up(setup)
            return function

        return offer

    def _remind(self, id: str, due: datetime, payload: str = "", *, period: Duration = 0) -> Steps[Receipt]:
        """Sets the job with this id. With a period, it is due again and again until it is cancelled."""
        if not hasattr(due, "timestamp"):  # the times of other libraries work too
            raise TypeError(f"due={due!r}: pass a datetime")
        each = seconds(period, "period")
        queue = yield from self._part.get()
        return Receipt((yield queue.remind(_checked_id(id), due.timestamp(), _bytes_of(payload), each)))

    def _cancel(self, id: str) -> Steps[Receipt]:
        return Receipt((yield (yield from self._part.get()).cancel(_checked_id(id))))

    def _failed(self, limit: int | None = None) -> Steps[list[Job]]:
        """The jobs that have used up their attempts. Without a limit the first 1,000, with a warning if more exist."""
        found = yield (yield from self._part.get()).failed(to_ask(limit))
        return cut(list(map(_job_of, found)), limit, "pass a limit to failed()")

    def _retry(self, id: str) -> Steps[Receipt]:
        return Receipt((yield (yield from self._part.get()).retry(_checked_id(id))))

    remind, aremind = twins(_remind)
    cancel, acancel = twins(_cancel)
    failed, afailed = twins(_failed)
    retry, aretry = twins(_retry)
