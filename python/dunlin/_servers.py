"""Servers: finds out whether the gunicorn, uvicorn or Granian above this worker keeps running.

All send their workers SIGTERM at a reload as well as at a shutdown, and tell them nothing else. These signs differ:

    other workers     At a reload, the new workers are forked before the old ones get SIGTERM. A server that has too
                      many workers keeps the others. At a shutdown, all get SIGTERM.
    gunicorn's ports  Its master closes them before it sends SIGTERM, but only at a shutdown.

`uvicorn --reload` gives no sign, because it starts the new worker after the old one has ended.
"""

import asyncio
import contextlib
import multiprocessing
import os
import signal
import sys
import threading
from pathlib import Path

from . import _native
from ._slots import Process

_is_recycled = False


def is_under_gunicorn() -> bool:
    """A program that a worker starts inherits only the variable."""
    return "gunicorn.arbiter" in sys.modules and os.environ.get("SERVER_SOFTWARE", "").startswith("gunicorn")


def gunicorn_times_this_wait() -> bool:
    """True in a hook, at import, and in a request to a sync worker. gunicorn replaces the worker if it stays silent."""
    is_main = threading.current_thread() is threading.main_thread()
    return is_under_gunicorn() and is_main and asyncio._get_running_loop() is None


def _uvicorn_config() -> object:
    """None unless uvicorn has started this process, for `--workers` or `--reload`."""
    config = getattr(multiprocessing.current_process(), "_kwargs", {}).get("config")
    return config if isinstance(config, getattr(sys.modules.get("uvicorn"), "Config", ())) else None


def _is_under_granian() -> bool:
    """False if its workers are threads."""
    return multiprocessing.current_process().name == "granian-worker"


def had_early_sigterm() -> bool:
    """uvicorn handles signals before it imports the program, and then starts the program in any case."""
    server = getattr(signal.getsignal(signal.SIGTERM), "__self__", None)
    return signal.SIGTERM in getattr(server, "_captured_signals", ())


def note_recycling() -> None:
    """For a host that says itself that it replaces this process (_hosts.py)."""
    global _is_recycled
    _is_recycled = True


def is_worker() -> bool:
    """True if a server replaces this process when it ends."""
    return _is_recycled or is_under_gunicorn() or _is_under_granian() or _uvicorn_config() is not None


def is_server() -> bool:
    """True in a process of gunicorn, uvicorn, Granian or uWSGI. Other servers show by their first request (_gate.py)."""
    handler = getattr(signal.getsignal(signal.SIGTERM), "__self__", None)
    is_uvicorn = isinstance(handler, getattr(sys.modules.get("uvicorn"), "Server", ()))
    return is_worker() or is_uvicorn or "uwsgi" in sys.modules


def _sockets_of(process: int) -> dict[str, int]:
    """Their names and descriptors. Those of another user's process cannot be read."""
    found = {}
    with contextlib.suppress(OSError):
        for entry in Path(f"/proc/{process}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                if (name := os.readlink(entry)).startswith("socket:"):
                    found[name] = int(entry.name)
    return found


def _was_executed_anew(process: int) -> bool:
    """gunicorn gives its successor the variable GUNICORN_PID."""
    with contextlib.suppress(OSError):
        return f"GUNICORN_PID={os.getppid()}".encode() in Path(f"/proc/{process}/environ").read_bytes().split(b"\0")
    return False


def _shows_processes() -> bool:
    """False without Linux, and if /proc belongs to another namespace."""
    return os.path.realpath("/proc/self") == f"/proc/{os.getpid()}"


class Server:
    """Make it while the server runs."""

    def __init__(self) -> None:
        self._master = os.getppid()
        self._ports: set[str] = set()
        if is_under_gunicorn() and _shows_processes():
            own = _sockets_of(os.getpid())
            self._ports = {name for name in _sockets_of(self._master) if name in own and _native.is_listening(own[name])}

    def hides_its_plans(self) -> bool:
        return not _shows_processes() or bool(getattr(_uvicorn_config(), "should_reload", False))

    def keeps_its_ports(self) -> bool:
        return bool(self._ports) and self._ports <= _sockets_of(self._master).keys()

    def has_closed_its_ports(self) -> bool:
        """gunicorn does that first at each kind of shutdown."""
        return bool(self._ports) and os.getppid() == self._master and not self.keeps_its_ports()

    def has_passed_on_its_ports(self) -> bool:
        """After USR2, a new master has them. It is a child of the old one, and its workers are its own children."""
        others = {number for number, _ in self.other_workers()}
        return any(self._ports & _sockets_of(one).keys() and _was_executed_anew(one) for one in others)

    def other_workers(self) -> set[Process]:
        """Also those that have no node so far. As process 1, a master has the daemons of its container as children too."""
        found = set()
        for number in (int(name) for name in os.listdir("/proc") if name.isdecimal() and int(name) != os.getpid()):
            with contextlib.suppress(OSError, ValueError):  # it has just ended
                _, parent, group = Path(f"/proc/{number}/stat").read_bytes().rpartition(b")")[2].split()[:3]
                if (int(parent), int(group)) != (self._master, os.getpgrp()):
                    continue
                is_helper = b"multiprocessing.resource_tracker" in Path(f"/proc/{number}/cmdline").read_bytes()
                if not is_helper and (start := _native.process_start(number)) is not None:
                    found.add(Process(number, start))
        return found
