"""Jobs: work that must happen at least once, on any one node. docs/guides/jobs.md has the rules."""

import sys
import time
from collections.abc import Callable
from datetime import UTC, datetime, timezone
from typing import Annotated, NamedTuple, Never, TypeAlias, TypeVar

from . import _native
from ._arguments import (
    BadArgument,
    Duration,
    count_of,
    require_argument,
    require_function,
    seconds,
    shown,
    text,
)
from ._attempt import refuse_in_transaction, running
from ._dispatcher import Dispatcher, Handler
from ._errors import error
from ._life import Life, Part
from ._receipt import Receipt
from ._waiting import Steps, twins


class Job(NamedTuple):
    """One attempt at a job, as the function of `Queue.work` gets it."""

    id: str
    """The same in each attempt. Pass it on, so that the receiver can recognise a repeat."""
    payload: str
    """What `push` or `remind` was given."""
    due: datetime
    """The time for which it runs, in UTC."""
    attempt: int
    """The number of this attempt, from 1."""
    error: str
    """Of the last failure."""


_Payload: TypeAlias = Annotated[str, "surrogates stand for bytes, so `typed` must not check it"]
F = TypeVar("F", bound=Callable[[Job], object])


def _job_of(sent: tuple[str, bytes, float, int, bytes]) -> Job:
    name, payload, due, attempt, failure = sent
    text = payload.decode(errors="surrogateescape")
    return Job(name, text, datetime.fromtimestamp(due, UTC), attempt, failure.decode(errors="replace"))


def _bytes_of(payload: str) -> bytes:
    require_argument("payload", payload, str, "a string, such as that of json.dumps()")
    try:
        return payload.encode(errors="surrogateescape")
    except UnicodeEncodeError:
        raise BadArgument(f"payload={shown(payload)} has a lone surrogate; pass valid Unicode") from None


def _due_of(due: datetime, period: float) -> tuple[float, str]:
    """Seconds since 1970, and the zone in which they count. That is empty unless a time of day is to be kept."""
    if not hasattr(due, "timestamp"):  # the times of other libraries work too
        raise TypeError(f"due={shown(due)}: pass a datetime")
    zone, offset = due.tzinfo, due.utcoffset()
    if zone is None or offset is None:
        raise BadArgument(f"due={shown(due)} has no time zone; write datetime.now(UTC), or pass tzinfo=ZoneInfo(...)")
    if not period or period % 86400:
        return due.timestamp(), ""
    name = getattr(zone, "key", None) or getattr(zone, "zone", None)  # of zoneinfo and of pytz
    if name:
        return due.timestamp() + offset.total_seconds(), name
    is_of_machine = isinstance(zone, timezone) and time.daylight and due.tzname() in time.tzname  # from astimezone()
    if is_of_machine or zone.utcoffset(None) is None:
        raise BadArgument(
            f"due={shown(due)} does not name its zone, so its time of day would move with daylight saving; "
            'pass a zone such as ZoneInfo("Europe/Berlin"), or UTC'
        )
    return due.timestamp(), ""


class Queue:
    """Jobs that run at least once, on one node of the cluster. `Node.queue` gives one."""

    def __init__(self, life: Life, name: str) -> None:
        self._part = Part(life, lambda node: node.queue(name))

    def push(
        self, payload: str, *, delay: Duration = 0, id: str | None = None, unique_for: Duration | None = None
    ) -> str:
        """Adds a job that is due after `delay` seconds, and returns its id. It never waits, and may be part of an
        atomic or a transaction.

        The payload has at most 512 KiB. With an `id`, further pushes of that id are ignored for `unique_for` seconds (a
        day), also after the job is done. One with another payload becomes a dead letter. A cancel or a dead letter
        frees the id.
        """
        content, after = _bytes_of(payload), seconds(delay, "delay")
        queue = attempt.open_call().queue(self._part.now()) if (attempt := running()) else self._part.now()
        if id is not None:
            unique = 86400 if unique_for is None else seconds(unique_for, "unique_for")
            return queue.push_with_id(content, after, text(id, "id"), unique)
        if unique_for is not None:
            raise error("bad_call", f"unique_for={shown(unique_for)} needs an `id`, by which repeats are recognised")
        return queue.push(content, after)

    def work(
        self,
        *misplaced: Never,
        concurrency: int = 64,
        attempts: int = 20,
        pauses: tuple[Duration, Duration] = (1, 600),
        time_limit: Duration = 600,
        spread: bool = False,
    ) -> Callable[[F], F]:
        """Decorates the function that runs a job. If it raises, the job runs again after a growing pause.

        Jobs run only in a web server, and after `Node.start` or a with statement. So a script takes none.

        Args:
            concurrency: How many jobs run at once, from 1 to 10,000.
            attempts: After so many failures the job stops, and `failed` lists it. With 0, it never stops.
            pauses: The first and the longest pause, in seconds. The pause doubles after each failure.
            time_limit: A job that takes more seconds than this has failed.
            spread: Divides the jobs among all workers, on all machines. Each then runs `concurrency` of them at once.
        """
        if misplaced:
            raise TypeError("work takes only named options; write @queue.work() or @queue.work(attempts=5)")
        concurrency, attempts = count_of(concurrency, "concurrency"), count_of(attempts, "attempts")
        require_argument("spread", spread, bool, "True or False")
        limit = seconds(time_limit, "time_limit")
        try:
            between = (seconds(pauses[0], "pauses"), seconds(pauses[1], "pauses"))
        except (TypeError, LookupError):
            raise TypeError(f"pauses={shown(pauses)}: pass the first and the longest pause, such as (1, 600)") from None

        def offer(function: F) -> F:
            require_function(function)

            def setup(_: _native.Node, dispatcher: Dispatcher) -> None:
                handler = Handler(function, lambda sent: (_job_of(sent),), threads=concurrency, time_limit=limit)
                number = dispatcher.add(handler)
                self._part.native.work(
                    dispatcher.mailbox, number, concurrency, attempts, between, handler.limit_for_node(), spread
                )

            self._part.life.set_up_work(setup)
            return function

        return offer

    def _remind(self, id: str, due: datetime, payload: _Payload = "", *, period: Duration = 0) -> Steps[Receipt]:
        """Sets the job with this id. With a `period` in seconds, it is due again and again until it is cancelled.

        `due` needs a time zone. A period of whole days keeps its local time of day. Setting the same schedule again, as
        at each start, neither skips a run nor repeats one.
        """
        refuse_in_transaction("remind()")
        each = seconds(period, "period")
        since, zone = _due_of(due, each)
        queue = yield from self._part.get()
        return Receipt((yield queue.remind(id, since, zone, _bytes_of(payload), each)))

    def _cancel(self, id: str) -> Steps[Receipt]:
        """Removes the job with this id. The receipt is false if there is none."""
        refuse_in_transaction("cancel()")
        return Receipt((yield (yield from self._part.get()).cancel(id)))

    def _failed(self, limit: int | None = None) -> Steps[list[Job]]:
        """The jobs that have used up their attempts."""
        found = yield (yield from self._part.get()).failed(sys.maxsize if limit is None else count_of(limit, "limit"))
        return list(map(_job_of, found))

    def _retry(self, id: str) -> Steps[Receipt]:
        """Makes a failed job due at once, with new attempts. The receipt is false if no such job has failed."""
        refuse_in_transaction("retry()")
        return Receipt((yield (yield from self._part.get()).retry(id)))

    remind, aremind = twins(_remind)
    cancel, acancel = twins(_cancel)
    failed, afailed = twins(_failed)
    retry, aretry = twins(_retry)
