"""Dispatcher: the thread that runs what nodes ask of Python: jobs, sharded functions, and lines of the log."""

import asyncio
import concurrent.futures
import contextvars
import functools
import inspect
import logging
import math
import queue
import sys
import threading
import traceback
from collections.abc import Callable
from typing import Any, NamedTuple

from . import _native
from ._errors import BadCall
from ._waiting import steady_time, take_letters

log = logging.getLogger("dunlin")
_LEVELS = (logging.INFO, logging.WARNING, logging.ERROR)
_THREADS_MAX = 64


class Handler(NamedTuple):
    function: Callable[..., Any]
    arguments: Callable[[Any], tuple[Any, ...]]  # makes them from what the node has sent
    result: Callable[[Any], bytes] = lambda _: b""


class _Pool:
    """Unlike those of ThreadPoolExecutor, its threads do not keep the program from ending. A job then runs again."""

    def __init__(self) -> None:
        self._calls: queue.SimpleQueue[tuple[concurrent.futures.Future[Any], Callable[[], object]] | None]
        self._calls = queue.SimpleQueue()
        self._idle = threading.Semaphore(0)
        self._threads = 0

    def submit(self, call: Callable[[], object]) -> concurrent.futures.Future[Any]:
        if not self._idle.acquire(blocking=False) and self._threads < _THREADS_MAX:
            threading.Thread(target=self._work, name="dunlin worker", daemon=True).start()
            self._threads += 1
        future: concurrent.futures.Future[Any] = concurrent.futures.Future()
        self._calls.put((future, call))
        return future

    def close(self) -> None:
        for _ in range(self._threads):
            self._calls.put(None)

    def _work(self) -> None:
        while next_call := self._calls.get():
            self._run(*next_call)
            del next_call  # its arguments keep a shard open
            self._idle.release()

    @staticmethod
    def _run(future: concurrent.futures.Future[Any], call: Callable[[], object]) -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(contextvars.Context().run(call))
            except BaseException as failure:  # noqa: BLE001
                future.set_exception(failure)


async def _without_exit(call: Callable[[], Any]) -> object:
    try:
        return await call()
    except (SystemExit, KeyboardInterrupt) as ending:  # these would end the loop
        raise RuntimeError(repr(ending)) from ending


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
    """Serves one run of a node. Plain functions run in a pool of threads. Coroutines run on the loop that has started
    the node, or else on one that is made for the first of them."""

    def __init__(self, program_loop: asyncio.AbstractEventLoop | None) -> None:
        self.mailbox = _native.Mailbox()
        self._program_loop = program_loop
        self._handlers: list[Handler] = []
        self._running: dict[int, concurrent.futures.Future[Any]] = {}
        self._pool = _Pool()
        self._own_loop: asyncio.AbstractEventLoop | None = None
        self._timers: list[tuple[float, Callable[[], object]]] = []
        self._is_closed = False
        self._thread = threading.Thread(target=self._run, name="dunlin", daemon=True)
        self._thread.start()

    def add(self, handler: Handler) -> int:
        """Returns the number by which the node names the handler. 0 is the log."""
        self._handlers.append(handler)
        return len(self._handlers)

    def call_later(self, seconds: float, call: Callable[[], object]) -> None:
        self._timers.append((steady_time() + seconds, call))
        self.mailbox.wake()

    def close(self) -> None:
        self._is_closed = True
        self.mailbox.wake()

    def join(self) -> None:
        """Waits for the last lines of the log. Python aborts if it ends while a thread writes to stderr."""
        if self._thread is not threading.current_thread():
            self._thread.join(1)

    def _run(self) -> None:
        try:
            while not self._is_closed:
                next_due = min((due for due, _ in self._timers), default=math.inf)
                self._read_all(take_letters(self.mailbox, next_due - steady_time()))
                self._run_timers()
            self._read_all(self.mailbox.take())
        except BadCall:  # unlike a thread, a greenlet lives on in a forked child
            return
        for future in self._running.copy().values():
            future.cancel()
        self._pool.close()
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
        elif rest[1] is not None:
            self._begin(self._handlers[number - 1], *rest)
        elif future := self._running.get(rest[0]):
            future.cancel()

    def _loop(self) -> asyncio.AbstractEventLoop:
        if self._program_loop and self._program_loop.is_running():
            return self._program_loop
        self._own_loop = self._own_loop or _start_loop()
        return self._own_loop

    def _begin(self, handler: Handler, serial: int, request: _native.Request, sent: object) -> None:
        future: concurrent.futures.Future[Any]
        try:
            call = functools.partial(handler.function, *handler.arguments(sent))
            if inspect.iscoroutinefunction(handler.function):
                loop = self._loop()
                future = asyncio.run_coroutine_threadsafe(_without_exit(call), loop)
            else:
                future = self._pool.submit(call)
        except Exception as failure:  # noqa: BLE001
            future = concurrent.futures.Future()
            future.set_exception(failure)
        self._running[serial] = future
        future.add_done_callback(functools.partial(self._end, handler, serial, request))

    def _end(
        self, handler: Handler, serial: int, request: _native.Request, future: concurrent.futures.Future[Any]
    ) -> None:
        del self._running[serial]
        try:
            result = future.result()
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("the function has returned a coroutine; declare it with async def")
            request.answer(False, handler.result(result))
        except BaseException as failure:
            log.debug("%r has failed", handler.function, exc_info=True)
            request.answer(True, f"{type(failure).__name__}: {failure}".encode(errors="replace"))


def _survive(call: Callable[..., object], *arguments: object) -> None:
    try:
        call(*arguments)
    except Exception:  # noqa: BLE001
        traceback.print_exc()  # not to the log, whose handler may be what has failed


def _write_log(level: int, text: bytes, fields: dict[str, bytes]) -> None:
    more = {name: value.decode(errors="replace") for name, value in fields.items()}
    log.log(_LEVELS[level], "%s", text.decode(errors="replace"), extra={"dunlin": more})
