"""Dispatcher: the thread that runs what nodes ask of Python: jobs, sharded functions, and lines of the log."""

import asyncio
import concurrent.futures
import contextvars
import functools
import inspect
import logging
import queue
import threading
from collections.abc import Callable
from typing import Any, NamedTuple

from . import _native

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


class Dispatcher:
    """Serves one run of a node. Plain functions run in a pool of threads. Coroutines run on the loop that has started
    the node, or else on the loop of this thread."""

    def __init__(self, program_loop: asyncio.AbstractEventLoop | None) -> None:
        self.mailbox = _native.Mailbox()
        self._program_loop = program_loop
        self._handlers: list[Handler] = []
        self._running: dict[int, concurrent.futures.Future[Any]] = {}
        self._pool = _Pool()
        self._loop = asyncio.SelectorEventLoop()
        self._loop.add_reader(self.mailbox.fileno(), self._read)
        threading.Thread(target=self._run, name="dunlin", daemon=True).start()

    def add(self, handler: Handler) -> int:
        """Returns the number by which the node names the handler. 0 is the log."""
        self._handlers.append(handler)
        return len(self._handlers)

    def call_later(self, seconds: float, call: Callable[[], object]) -> None:
        self._loop.call_soon_threadsafe(self._loop.call_later, seconds, call)

    def close(self) -> None:
        self._loop.call_soon_threadsafe(self._loop.stop)

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.get_loop().run_forever()
            self._read()
        for future in self._running.copy().values():
            future.cancel()
        self._pool.close()

    def _read(self) -> None:
        for number, *rest in self.mailbox.take():
            if not number:
                _write_log(*rest)
            elif rest[1] is not None:
                self._begin(self._handlers[number - 1], *rest)
            elif future := self._running.get(rest[0]):
                future.cancel()

    def _begin(self, handler: Handler, serial: int, request: _native.Request, sent: object) -> None:
        future: concurrent.futures.Future[Any]
        try:
            call = functools.partial(handler.function, *handler.arguments(sent))
            if inspect.iscoroutinefunction(handler.function):
                loop = self._program_loop if self._program_loop and self._program_loop.is_running() else self._loop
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


def _write_log(level: int, text: bytes, fields: dict[str, bytes]) -> None:
    more = {name: value.decode(errors="replace") for name, value in fields.items()}
    log.log(_LEVELS[level], "%s", text.decode(errors="replace"), extra={"dunlin": more})
