"""Dispatcher: the thread that runs what nodes ask of Python: jobs, sharded functions, and lines of the log."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import dataclasses
import functools
import inspect
import logging
import math
import queue
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from . import _native
from ._errors import BadCall
from ._lifespans import in_place_of, note_task
from ._marks import own_marks
from ._waiting import steady_time, take_letters
from ._wording import in_python

log = logging.getLogger("dunlin")
_LEVELS = (logging.INFO, logging.WARNING, logging.ERROR)
_GIVEN_UP_MAX = 1000  # calls of one function that hang, and have lost their place
_LENT_MAX = 1000  # calls of one function that wait for other calls, and have lent their place
_TIME_TO_END = 5
_IDLE_THREAD_LIVES = 60
_TICK = 0.05
_BLOCKED_MAX = 600  # seconds that a job gets back because others have blocked its loop
_TOO_LONG = b"it was cancelled, because it took longer than its time limit"
_this_thread = threading.local()


class Handler(NamedTuple):
    function: Callable[..., Any]
    arguments: Callable[[Any], tuple[Any, ...]]  # makes them from what the node has sent
    result: Callable[[Any], bytes] = lambda _: b""
    threads: int = 64
    time_limit: float = math.inf

    def limit_for_node(self) -> float:
        """The dispatcher times coroutines, because the node cannot see who blocks a loop."""
        is_timed_here = inspect.iscoroutinefunction(self.function) and self.time_limit > 0
        return self.time_limit + (_BLOCKED_MAX if is_timed_here else 0)


class _Pool:
    """Unlike those of ThreadPoolExecutor, its threads do not keep the program from ending. A job then runs again."""

    def __init__(self, threads_max: int) -> None:
        self.given_up: set[concurrent.futures.Future[Any]] = set()
        self._threads_max = threads_max
        self._calls: queue.SimpleQueue[tuple[concurrent.futures.Future[Any], Callable[[], object]] | None]
        self._calls = queue.SimpleQueue()
        self._lock = threading.Lock()
        self._threads = self._unfinished = self._lent = 0

    def submit(self, future: concurrent.futures.Future[Any], call: Callable[[], object]) -> None:
        with self._lock:
            self._grow(self._unfinished + 1)
            self._unfinished += 1
        self._calls.put((future, call))

    @contextlib.contextmanager
    def lending_place(self) -> Iterator[None]:
        with self._lock, contextlib.suppress(RuntimeError):  # the system may refuse a thread
            self._lent += 1
            self._grow(self._unfinished)
        try:
            yield
        finally:
            with self._lock:
                self._lent -= 1

    def _grow(self, calls: int) -> None:
        if self._threads < min(calls, self._threads_max + len(self.given_up) + min(self._lent, _LENT_MAX)):
            threading.Thread(target=self._work, name="dunlin worker", daemon=True).start()
            self._threads += 1

    def close(self) -> None:
        for _ in range(self._threads):
            self._calls.put(None)

    def _work(self) -> None:
        _this_thread.pool = self
        _native.serve_node()
        while next_call := self._next():
            self._run(*next_call)
            del next_call  # its arguments keep a shard open
            with self._lock:
                self._unfinished -= 1

    def _next(self) -> tuple[concurrent.futures.Future[Any], Callable[[], object]] | None:
        while True:
            try:
                return self._calls.get(timeout=_IDLE_THREAD_LIVES)
            except queue.Empty:
                with self._lock:
                    if self._threads > self._unfinished:
                        self._threads -= 1
                        return None

    @staticmethod
    def _run(future: concurrent.futures.Future[Any], call: Callable[[], object]) -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(contextvars.Context().run(call))
            except BaseException as failure:  # noqa: BLE001
                future.set_exception(failure)


def lending_place() -> contextlib.AbstractContextManager[None]:
    """For a wait for a shard call, which may need a thread of the very pool that runs its caller."""
    pool: _Pool | None = getattr(_this_thread, "pool", None)
    return pool.lending_place() if pool else contextlib.nullcontext()


@dataclasses.dataclass
class _Call:
    handler: Handler
    pool: _Pool
    began: float
    outcome: concurrent.futures.Future[Any]  # done when the function has ended, or will never begin
    request: _native.Request
    # Of a coroutine:
    task: concurrent.futures.Future[None] | None = None
    loop: asyncio.AbstractEventLoop | None = None
    task_on_loop: asyncio.Task[Any] | None = None
    deadline: float = math.inf
    is_late: bool = False

    def cancel(self) -> None:
        if not self.outcome.cancel() and self.task:
            self.task.cancel()


def _call_marked(call: Callable[[], object]) -> object:
    """With marks of its own, no request takes its changes for those of unknown origin, and waits for them."""
    with contextlib.closing(own_marks()):
        return call()


async def _run_coroutine(running: _Call, call: Callable[[], Any]) -> None:
    future = running.outcome
    running.task_on_loop = asyncio.current_task()
    assert running.task_on_loop
    note_task(running.task_on_loop)
    if future.set_running_or_notify_cancel():
        try:
            with contextlib.closing(own_marks()):
                future.set_result(await call())
        except (SystemExit, KeyboardInterrupt) as ending:  # these would end the loop
            future.set_exception(RuntimeError(repr(ending)))
        except GeneratorExit:  # the loop is gone
            raise
        except BaseException as failure:  # noqa: BLE001
            future.set_exception(failure)


def _start_loop() -> asyncio.AbstractEventLoop:
    """It needs a real thread. In a greenlet, it would count as running in all others, and Django would refuse SQL."""
    gevent = sys.modules.get("gevent.monkey")
    made: queue.SimpleQueue[asyncio.AbstractEventLoop | Exception]
    made = gevent.get_original("queue", "SimpleQueue")() if gevent else queue.SimpleQueue()

    def run() -> None:
        try:
            loop = asyncio.SelectorEventLoop()  # gevent binds it to the thread that makes it
        except Exception as failure:  # noqa: BLE001
            made.put(failure)
            return
        made.put(loop)
        _native.serve_node()
        with asyncio.Runner(loop_factory=lambda: loop):
            loop.run_forever()

    if gevent:
        gevent.get_original("_thread", "start_new_thread")(run, ())
    else:
        threading.Thread(target=run, name="dunlin loop", daemon=True).start()
    if isinstance(result := made.get(), Exception):
        raise result
    return result


class Dispatcher:
    """Serves one run of a node. Each plain function has its own pool of threads, so none starves another. Coroutines
    run on the loop that has started the node, or else on one that is made for the first of them."""

    def __init__(self, program_loop: asyncio.AbstractEventLoop | None) -> None:
        self.mailbox = _native.Mailbox()
        self.on_links: Callable[[], object] = lambda: None  # see _native.watch_links
        self.on_sigterm: Callable[[], object] = lambda: None  # see _native.wake_at_sigterm
        self.on_unhandled_sigterm: Callable[[], object] = lambda: None
        self._program_loop = program_loop
        self._handlers: list[tuple[Handler, _Pool]] = []
        self._running: dict[int, _Call] = {}
        self._own_loop: asyncio.AbstractEventLoop | None = None
        self._timers: list[tuple[float, Callable[[], object]]] = []
        self._timed_loops: set[asyncio.AbstractEventLoop] = set()
        self._is_closed = False
        self._thread = threading.Thread(target=self._run, name="dunlin", daemon=True)
        self._thread.start()

    def add(self, handler: Handler) -> int:
        """Returns the number by which the node names the handler. 0 is the log."""
        self._handlers.append((handler, _Pool(handler.threads)))
        return len(self._handlers)

    def call_later(self, seconds: float, call: Callable[[], object]) -> None:
        self._timers.append((steady_time() + seconds, call))
        if self._thread is not threading.current_thread():
            self.mailbox.wake()

    def close(self) -> None:
        self._is_closed = True
        self.mailbox.wake()

    def join(self) -> None:
        """Waits for the last lines of the log. Python aborts if it ends while a thread writes to stderr."""
        if self._thread is not threading.current_thread():
            self._thread.join(1)

    def _run(self) -> None:
        _native.serve_node()
        try:
            while not self._is_closed:
                next_due = min((due for due, _ in self._timers), default=math.inf)
                self._read_all(take_letters(self.mailbox, next_due - steady_time(), longest=60))
                self._run_timers()
            self._read_all(self.mailbox.take())
        except BadCall:  # unlike a thread, a greenlet lives on in a forked child
            return
        for call in self._running.copy().values():
            call.cancel()
        for _, pool in self._handlers:
            pool.close()
        if self._own_loop:
            self._own_loop.call_soon_threadsafe(self._own_loop.stop)

    def _run_timers(self) -> None:
        for due, call in self._timers.copy():
            if due <= steady_time():
                self._timers.remove((due, call))
                _survive(call)

    def _read_all(self, letters: list[Any]) -> None:
        for letter in filter(None, letters):
            _survive(self._read, *letter)

    def _read(self, number: int, *rest: Any) -> None:
        if not number:
            _write_log(*rest)
        elif number == -1:
            self.on_links()
        elif number == -2:
            self.on_sigterm()
        elif number == -3:
            threading.Thread(target=self.on_unhandled_sigterm, name="dunlin stop", daemon=True).start()
        elif rest[1] is not None:
            handler, pool = self._handlers[number - 1]
            self._begin(handler, pool, *rest)
        else:
            self._cancel(rest[0], rest[2])

    def _cancel(self, serial: int, awaits_end: _native.Request | None) -> None:
        """A job keeps its place in the concurrency of its queue until `awaits_end` is answered."""
        if call := self._running.get(serial):
            call.deadline = math.inf
            _survive(call.cancel)  # its loop may be closed
        if not awaits_end:
            return
        if not call:
            awaits_end.answer(False, b"")
            return
        call.outcome.add_done_callback(lambda _: awaits_end.answer(False, b""))
        limit = call.handler.time_limit
        left = 0 if call.task else call.began + 2 * limit - steady_time()
        if left < math.inf:
            self.call_later(max(left, _TIME_TO_END), functools.partial(self._give_up, serial, awaits_end))

    def _time(self, loop: asyncio.AbstractEventLoop, since: float, has_turned: threading.Event | None) -> None:
        """Cancels the late jobs of a loop. While it is blocked, time passes only for the one that blocks it."""
        now = steady_time()
        calls = {n: call for n, call in self._running.copy().items() if call.loop is loop and call.deadline < math.inf}
        is_blocked = has_turned and not has_turned.is_set() and loop.is_running()
        blocker = asyncio.current_task(loop)
        for serial, call in calls.items():
            if is_blocked and not (blocker and blocker is call.task_on_loop):
                call.deadline += now - max(since, call.began)
            elif now >= call.deadline:
                call.deadline, call.is_late = math.inf, True
                _survive(call.cancel)
                self.call_later(_TIME_TO_END, functools.partial(self._give_up, serial, call.request, _TOO_LONG))
        if not calls:
            self._timed_loops.discard(loop)
            return
        if not is_blocked:
            has_turned = threading.Event()
            with contextlib.suppress(RuntimeError):  # it is closed
                loop.call_soon_threadsafe(has_turned.set)
        self._timed_loops.add(loop)
        self.call_later(_TICK, functools.partial(self._time, loop, now, has_turned))

    def _give_up(self, serial: int, awaits_end: _native.Request, failure: bytes = b"") -> None:
        """Nothing can end a thread safely. But one that hangs must not block its queue for ever."""
        if not (call := self._running.get(serial)):
            return
        hanging, function = call.pool.given_up, call.handler.function
        if len(hanging) >= _GIVEN_UP_MAX:
            log.error(
                "%d calls of %r hang, so its queue runs one job fewer at a time; restart the process",
                len(hanging), function,
            )
            return
        log.warning(
            "a call of %r hangs, so dunlin abandons that call and continues; give the function's blocking calls a timeout",
            function,
        )
        hanging.add(call.outcome)
        call.outcome.add_done_callback(hanging.discard)
        awaits_end.answer(bool(failure), failure)

    def _loop(self) -> asyncio.AbstractEventLoop:
        self._program_loop = self._program_loop and in_place_of(self._program_loop)
        if self._program_loop and self._program_loop.is_running():
            return self._program_loop
        self._own_loop = self._own_loop or _start_loop()
        return self._own_loop

    def _begin(self, handler: Handler, pool: _Pool, serial: int, request: _native.Request, sent: object) -> None:
        future: concurrent.futures.Future[Any] = concurrent.futures.Future()
        running = self._running[serial] = _Call(handler, pool, steady_time(), future, request)
        try:
            call = functools.partial(handler.function, *handler.arguments(sent))
            if inspect.iscoroutinefunction(handler.function):
                loop = running.loop = self._loop()
                running.task = asyncio.run_coroutine_threadsafe(_run_coroutine(running, call), loop)
                running.task.add_done_callback(lambda _: future.cancel())  # a loop that ends may never begin it
                running.deadline = running.began + handler.time_limit
                if running.deadline < math.inf and loop not in self._timed_loops:
                    self._time(loop, running.began, None)
            else:
                pool.submit(future, functools.partial(_call_marked, call))
        except Exception as failure:  # noqa: BLE001
            future.set_exception(failure)
        future.add_done_callback(functools.partial(self._end, handler, serial, request))

    def _end(
        self, handler: Handler, serial: int, request: _native.Request, future: concurrent.futures.Future[Any]
    ) -> None:
        is_late = self._running.pop(serial).is_late
        try:
            result = future.result()
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("the function has returned a coroutine; declare it with async def")
            request.answer(False, handler.result(result))
        except BaseException as failure:
            log.debug("%r has failed", handler.function, exc_info=True)
            request.answer(True, _TOO_LONG if is_late else f"{type(failure).__name__}: {failure}".encode(errors="replace"))


def _survive(call: Callable[..., object], *arguments: object) -> None:
    try:
        call(*arguments)
    except Exception:  # noqa: BLE001
        traceback.print_exc()  # not to the log, whose handler may be what has failed


def _write_log(level: int, text: bytes, fields: dict[str, bytes]) -> None:
    more = {name: value.decode(errors="replace") for name, value in fields.items()}
    log.log(_LEVELS[level], "%s", in_python(text.decode(errors="replace")), extra={"dunlin": more})
