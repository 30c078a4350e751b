"""Life: starts and stops the C++ node. A program describes its node at import, and each worker starts its own."""

import asyncio
import atexit
import multiprocessing
import os
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Generic, TypeVar

from . import _native
from ._dispatcher import Dispatcher, log
from ._errors import Error, error
from ._waiting import Pause, Steps, wait
from ._workers import Folder

N = TypeVar("N")
_CHECK_SLOTS_AFTER = 30
_LAST = "dunlin, at the end"
_running: list["Life"] = []
_inherited: list[object] = []  # a child must not close what it shares with its parent, such as an epoll


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


class Life:
    def __init__(self, texts: dict[str, str], numbers: dict[str, float], workers: int | None) -> None:
        self.node: _native.Node | None = None
        self._texts = texts
        self._numbers = numbers
        data = texts.get("data", ":memory:")
        self._folder = None if data == ":memory:" else Folder(Path(data).absolute(), workers)
        self._dispatcher: Dispatcher | None = None
        self._setups: list[Callable[[_native.Node, Dispatcher], object]] = []
        self._lock = threading.RLock()
        self._was_stopped = False
        self._is_busy = False  # the node is starting or stopping

    def set_up(self, setup: Callable[[_native.Node, Dispatcher], object]) -> None:
        """Calls `setup` before each start, and now if the node runs."""
        with self._lock:
            if self.node and self._dispatcher:
                setup(self.node, self._dispatcher)
            self._setups.append(setup)

    def allow_start(self) -> None:
        self._was_stopped = False

    def started(self) -> Steps[_native.Node]:
        since = time.monotonic()
        while not (node := self.node or self.try_start(time.monotonic() - since)):
            yield Pause(0.02)
        return node

    def try_start(self, waited: float = 0) -> _native.Node | None:
        """None if the folder has no slot yet. It blocks while the file is opened."""
        with self._lock:
            if self._was_stopped or self._is_busy:
                raise error("stopped", "the node was stopped; call start() to use it again")
            if not self.node:
                self._is_busy = True
                try:
                    self._start(waited)
                finally:
                    self._is_busy = False
                    if not self.node:
                        self._clean_up()
            return self.node

    def stop(self) -> Steps[None]:
        with self._lock:
            self._was_stopped = True
            node = self.node
            stopping = node and node.stop()
        if not stopping:
            return
        try:
            yield stopping
        finally:
            with self._lock:
                if self.node is node:
                    self._clean_up()

    def leave_to_parent(self) -> None:
        self._lock = threading.RLock()
        _inherited.append(self._dispatcher)

    def _start(self, waited: float) -> None:
        texts = self._folder.enter(self._texts, waited) if self._folder else self._texts
        if texts is None:
            return
        self._dispatcher = Dispatcher(running_loop())
        node = _native.make_node(texts, self._numbers, self._dispatcher.mailbox)
        for setup in self._setups:
            setup(node, self._dispatcher)
        try:
            wait(_only(node.start()))
        except BaseException:
            node.stop()  # parts still hold the node, which must let go of its file and port
            raise
        if self._folder:
            self._folder.publish(node.address())
            self._dispatcher.call_later(_CHECK_SLOTS_AFTER, self._folder.warn_of_empty_slots)
        if multiprocessing.parent_process() and not any(t.name == _LAST for t in threading.enumerate()):
            threading.Thread(target=_stop_all_at_the_end, name=_LAST, daemon=False).start()
        self.node = node
        _running.append(self)

    def _clean_up(self) -> None:
        if self._folder:
            self._folder.leave()
        if self._dispatcher:
            self._dispatcher.close()
        if self in _running:
            _running.remove(self)
        self.node = self._dispatcher = None


def _only(operation: _native.Operation) -> Steps[None]:
    yield operation


class Part(Generic[N]):
    """A handle that each run of the node has anew, such as a space."""

    native: N

    def __init__(self, life: Life, make: Callable[[_native.Node], N]) -> None:
        self.life = life
        life.set_up(lambda node, _: setattr(self, "native", make(node)))

    def get(self) -> Steps[N]:
        yield from self.life.started()
        return self.native

    def now(self) -> N:
        return self.native if self.life.node else wait(self.get())


@atexit.register
def _stop_all() -> None:
    if _running:
        _native.undo_atomic()
    for life in _running.copy():
        try:
            wait(life.stop())
        except Error as failure:
            log.error("the node could not save everything: %s", failure)


def _stop_all_at_the_end() -> None:
    """A child of multiprocessing may end without atexit, but it waits for its threads."""
    threading.main_thread().join()
    while others := [t for t in threading.enumerate() if t.is_alive() and not t.daemon and t.name != _LAST]:
        others[0].join()
    _stop_all()


def _forget_all() -> None:
    for life in _running:
        life.leave_to_parent()
    _running.clear()


os.register_at_fork(after_in_child=_forget_all)
