"""Hosts: stops the nodes under programs that end a worker without atexit (docs/guides/python_hosts.md).

A host counts only if it is imported when a node starts. python/native/last_stop.hpp has the ends that Python does not see.
"""

import functools
import multiprocessing
import os
import signal
import sys
import threading
from collections.abc import Callable
from types import ModuleType
from typing import Any

from . import _native
from ._errors import Error
from ._servers import note_recycling

_LAST = "dunlin, at the end"
_CELERY_RECYCLES = 0x9B  # billiard.pool.EX_RECYCLE


def _call_before(owner: object, name: str, hook: Callable[..., object]) -> None:
    original = getattr(owner, name)

    @functools.wraps(original)
    def both(*arguments: object, **named: object) -> object:
        hook(*arguments, **named)
        return original(*arguments, **named)

    setattr(owner, name, both)


class Hosts:
    """`stop_all` logs what has failed, and returns it."""

    def __init__(self, stop_all: Callable[[], Error | None]) -> None:
        self._stop_all = stop_all
        self._unhooked: dict[str, Callable[[ModuleType], None]] = {
            "_signal": self._hook_signal,
            "celery.worker": self._hook_celery,
            "rq": self._hook_rq,
            "uvicorn": self._hook_uvicorn,
        }

    def hook(self) -> None:
        for name in list(self._unhooked):
            if (module := sys.modules.get(name)) and (hook := self._unhooked.pop(name, None)):
                hook(module)
        if multiprocessing.parent_process() and not any(t.name == _LAST for t in threading.enumerate()):
            threading.Thread(target=self._stop_after_other_threads, name=_LAST, daemon=False).start()

    def _stop_after_other_threads(self) -> None:
        """A child of multiprocessing may end without atexit, but it waits for its threads."""
        threading.main_thread().join()
        while others := [t for t in threading.enumerate() if t.is_alive() and not t.daemon and t.name != _LAST]:
            others[0].join()
        self._stop_all()

    def _hook_signal(self, module: Any) -> None:
        """Python does not know the handlers of the C++ half, and replaces them. signal.signal calls this module."""
        original = module.signal

        @functools.wraps(original)
        def set_and_catch(number: int, handler: object) -> object:
            before = original(number, handler)
            if number == signal.SIGTERM:
                _native.sigterm_handler_changed()
            return before

        module.signal = set_and_catch

    def _hook_celery(self, _: ModuleType) -> None:
        """A child of the pool ends with os._exit. At SIGHUP, the main process replaces itself."""
        signals = sys.modules["celery.signals"]
        # Not a receiver, because those of the program may still need the node.
        send = signals.worker_process_shutdown.send

        def send_and_stop(*arguments: object, **named: object) -> object:
            try:
                return send(*arguments, **named)
            finally:
                if named.get("exitcode") == _CELERY_RECYCLES:
                    note_recycling()
                self._stop_all()

        def before_exec(*_: object) -> None:
            note_recycling()
            self._stop_all()

        signals.worker_process_shutdown.send = send_and_stop
        _call_before(os, "execv", before_exec)

    def _hook_rq(self, rq: ModuleType) -> None:
        """RQ runs each job in a process of its own, the work horse, and has no hook for its end."""

        def before_success(worker: Any, *_: object, **__: object) -> None:
            if worker.is_horse and (failure := self._stop_all()):
                raise failure

        def before_exit(*_: object, **__: object) -> None:
            if "RQ_WORKER_ID" in os.environ:
                self._stop_all()

        for cls in getattr(rq, "Worker", object).__mro__:
            if "handle_job_success" in vars(cls):
                _call_before(cls, "handle_job_success", before_success)
        _call_before(os, "_exit", before_exit)

    def _hook_uvicorn(self, _: ModuleType) -> None:
        """After its shutdown, uvicorn removes its handler and raises the signal again. Not each app has a lifespan."""

        def before_signal(number: int) -> None:
            if number in (signal.SIGTERM, signal.SIGINT) and signal.getsignal(number) == signal.SIG_DFL:
                self._stop_all()

        _call_before(signal, "raise_signal", before_signal)
