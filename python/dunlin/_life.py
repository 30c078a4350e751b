"""Life: starts and stops the C++ node. A program describes its node at import, and each worker starts its own."""

import asyncio
import atexit
import contextlib
import functools
import json
import os
import threading
import weakref
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Generic, TypeVar

from . import _native
from ._copies import OtherSlot, fill_new_slot
from ._dispatcher import Dispatcher, log
from ._errors import Error, Stopped, error
from ._gathering import gather
from ._hosts import Hosts
from ._lifespans import Lifespans
from ._servers import is_server, is_worker
from ._shard_changes import ShardChanges
from ._shutdown import Shutdown
from ._slots import Slot
from ._stand_ins import StandIns
from ._totals import count_all
from ._waiting import Lasting, Pause, Steps, only, steady_time, wait
from ._wording import STOPPED
from ._workers import Folder

N = TypeVar("N")
Setup = Callable[[_native.Node, Dispatcher], object]
_CONFIRM_WITHIN = 5
_COUNT_WITHIN = 2  # after SIGTERM
_OWN_STOP_WITHIN = 8  # the handover of the node may take 20 s, and most platforms kill a process after 30
_OTHERS_STOP_WITHIN = 3  # unless they wait for a successor, as the last worker then does too
_WAIT_FOR_SERVER = 30
_WAIT_FOR_DATA = 20  # gunicorn kills a worker that is silent for 30 s
# By process. A child must neither stop nor drop what it shares with its parent, such as the epoll of a loop.
_running: dict[int, list["Life"]] = {}
_described: weakref.WeakSet["Life"] = weakref.WeakSet()
_is_testing = False


def is_testing() -> bool:
    """True inside of `fresh_nodes`."""
    return _is_testing


def _running_here() -> list["Life"]:
    return _running.setdefault(os.getpid(), [])


# get_running_loop() raises without one, which would slow down each atomic.
running_loop: Callable[[], asyncio.AbstractEventLoop | None] = asyncio._get_running_loop


def _sync(node: _native.Node, seconds: float) -> Steps[bool]:
    """Without this wait, a node that begins empty would read every object as empty."""
    until = steady_time() + seconds
    while not json.loads(node.status())["spaces"]["main"]["synced"]:
        if steady_time() > until:
            return False
        yield Pause(0.01)
    return True


def _meet_server(node: _native.Node, join: str, seconds: float) -> Steps[None]:
    if not (yield from _sync(node, seconds)):
        raise error(
            "timed_out",
            f"the server at '{join}' has not sent its data, and with workers=0 this process has none of its own; "
            f"start the server, check `join` and the key, or raise `sync_deadline` above {seconds:g}",
        )


def _meet_workers(node: _native.Node, slot: Slot, seconds: float) -> Steps[None]:
    """A large copy goes on after the start. The node then lets each read wait for it."""
    main, until = node.space("main"), steady_time() + _WAIT_FOR_DATA
    yield from _sync(node, seconds)
    while not (main.lacks_data() or main.is_synced()):
        if steady_time() > until:
            raise error(
                "timed_out",
                f"other processes have the data of '{slot.file().parent}', and none of them answers; if they run on "
                "another machine, give each its own folder and use `join`",
            )
        yield Pause(0.01)


def _unmark_when_synced(node: _native.Node, slot: Slot, dispatcher: Dispatcher, lender: _native.Sibling | None) -> None:
    if node.space("main").is_synced():
        slot.path("new").unlink(missing_ok=True)
        if lender:
            lender.close()
    else:
        dispatcher.call_later(0.1, lambda: _unmark_when_synced(node, slot, dispatcher, lender))


def _let_others_leave(node: _native.Node, folder: Folder, stand_ins: StandIns, until: float) -> Steps[None]:
    """The last worker of a disposable folder does that for all members but its own, which leaves when it stops.

    If no other machine runs, it opens their files, so that a successor can fetch their data.
    """
    try:
        if not folder.stops_last():
            return
        if not node.would_leave_with_disk():
            until = min(until, steady_time() + _OTHERS_STOP_WITHIN)
        while len(folder.survey()[1]) > 1 + len(stand_ins.nodes()) and steady_time() < until:
            yield Pause(0.01)
        if node.would_leave_with_disk():
            yield from stand_ins.leave(until)
        else:
            stand_ins.open_all()
    except (Error, OSError, RuntimeError) as failure:  # Python may refuse a new thread while it ends
        log.warning("some members of this folder have not left, so their files may have the last copies: %s", failure)


class Life:
    def __init__(self, texts: dict[str, str], numbers: dict[str, float], workers: int | None) -> None:
        self.node: _native.Node | None = None
        self.spaces = {"main"}
        self.space_handles: dict[str, dict[int | None, Any]] = {}  # by name, and then by the number of copies
        self.space_of_header: dict[str, str] = {}  # see _tokens.py
        self.sharded: dict[str, Part[_native.Sharded]] = {}
        self.shard_changes = ShardChanges()
        self.is_replicated = False  # a middleware waits for a second machine
        self.after_start: Callable[[_native.Node], None] = lambda _: None
        self._texts = texts
        self._numbers = numbers
        self._is_script = workers == 0
        data = texts.get("data", ":memory:")
        self._folder = None if data == ":memory:" else Folder(Path(data).absolute(), texts, workers)
        self._outside_tests = texts, self._folder
        self._dispatcher: Dispatcher | None = None
        self._setups: dict[Setup, str | None] = {}  # with the space that each belongs to
        self._shard_setups: list[Setup] = []
        self._work_setups: list[Setup] = []
        self.takes_work = False  # see take_work
        self._works = False  # in the present run
        self._stand_ins: StandIns | None = None
        self._shutdown: Shutdown | None = None
        self._locks: dict[object, threading.RLock] = {}
        self._was_stopped = False
        self._is_busy = False  # the node is starting or stopping
        self.lifespans = Lifespans()
        _described.add(self)

    @property
    def folder(self) -> Folder | None:
        return self._folder

    @property
    def _lock(self) -> "threading.RLock":
        """A lock from before a fork may stay taken. One from before gevent's patches lets all greenlets in."""
        return self._locks.setdefault((os.getpid(), threading.get_ident), threading.RLock())

    def needs_tokens(self) -> bool:
        """False while all nodes share this folder, and so see each other's changes. Two folders can share a `disk`."""
        node = self.node
        return node is None or "disk" in self._texts or not node.is_one_machine()

    def set_up(self, setup: Setup, space: str | None = None) -> None:
        """Calls `setup` before each start, and now if the node runs."""
        with self._lock:
            if self.node and self._dispatcher:
                setup(self.node, self._dispatcher)
            self._setups[setup] = space

    def forget_space(self, name: str, handle: object) -> None:
        """After its close or drop, so that nothing opens it again. A later space of that name has other handles."""
        with self._lock:
            if handle in self.space_handles.get(name, {}).values():
                del self.space_handles[name]
                self.spaces.discard(name)
                self._setups = {setup: space for setup, space in self._setups.items() if space != name}

    def forget_if_ended(self, name: str) -> None:
        """The caller of its drop may have given up, or another node may have deleted the space."""
        for handle in list(self.space_handles.get(name, {}).values()):
            if handle._has_ended():
                self.forget_space(name, handle)

    def set_up_shards(self, setup: Setup) -> None:
        """Like `set_up`, but also for the stand-ins, which take calls for their shards."""
        with self._lock:
            self.set_up(setup)
            self._shard_setups.append(setup)
            if self._stand_ins:
                self._stand_ins.recall()

    def set_up_work(self, setup: Setup) -> None:
        """Like `set_up`, for jobs and periodic work. A script would cut these off when it ends, so it skips them."""
        with self._lock:
            if self._works and self.node and self._dispatcher:
                setup(self.node, self._dispatcher)
            self._work_setups.append(setup)

    def take_work(self) -> None:
        """This process is no script: the program has started the node itself, or serves a request."""
        with self._lock:
            self.takes_work = True
            if self.node and self._dispatcher:
                self._begin_work(self.node, self._dispatcher)

    def _begin_work(self, node: _native.Node, dispatcher: Dispatcher) -> None:
        if not self._works:
            self._works = True
            for setup in self._work_setups:
                setup(node, dispatcher)

    def allow_start(self) -> None:
        self._was_stopped = False

    def started(self) -> Steps[_native.Node]:
        since = steady_time()
        while not (node := self.node or self.try_start(steady_time() - since)):
            yield Pause(0.02)
        return node

    def try_start(self, waited: float = 0) -> _native.Node | None:
        """None if the folder has no slot yet. It blocks while the file is opened."""
        with self._lock:
            if self._was_stopped or self._is_busy:
                raise error("stopped", STOPPED)
            if not self.node:
                self._is_busy = True
                try:
                    with contextlib.suppress(OtherSlot):
                        self._start(waited)
                finally:
                    self._is_busy = False
                    if not self.node:
                        self._clean_up()
            return self.node

    def leave(self, timeout: float) -> Steps[None]:
        until = steady_time() + timeout
        if not self.node and self._folder and not _is_testing:
            self._folder.require_idle_member()
        node = yield from self.started()
        yield from count_all(timeout / 2)
        if self._stand_ins:
            yield from self._stand_ins.leave(until)
        try:
            yield node.leave(max(until - steady_time(), 0))
        except GeneratorExit:  # it has failed, or the caller has given up
            node.leave(0)
            raise
        if self._folder and (running := self._folder.other_workers()):
            log.warning("only this process has left: %s workers of its folder run. Stop them, and leave again", running)
        yield from self.stop()

    def stop(self, *, undoes_atomic: bool = False) -> Steps[None]:
        """It stops in any case, and then raises if changes may be lost."""
        with self._lock:
            self._was_stopped = True
            node = self.node
        if not node:
            return
        stopping, stand_ins, until = None, self._stand_ins, steady_time() + _OWN_STOP_WITHIN
        folder, shutdown = self._folder, self._shutdown
        try:
            try:
                if not undoes_atomic:  # at the end of the program, nobody reads a total any more
                    yield from count_all(_COUNT_WITHIN) if _native.had_sigterm() else count_all()
                has_left = node.has_left()
                unsaved = None if has_left else (yield from self._confirm(node))
                if shutdown and not has_left:
                    yield from shutdown.before_stop()
                if stand_ins and folder and not unsaved:
                    ends_disk = folder.is_ending and node.is_disposable()
                    if not has_left:
                        if ends_disk:
                            yield from _let_others_leave(node, folder, stand_ins, until)
                        stand_ins.open_crashed()
                    # The members of the last machine wait for a successor together.
                    yield from stand_ins.stop(0 if ends_disk and not node.would_leave_with_disk() else until)
            finally:  # also if the caller gives up
                if undoes_atomic:
                    _native.undo_atomic()
                if shutdown and folder and not folder.is_ending:
                    node.prepare_restart()
                stopping = node.stop()
            if stand_ins and not unsaved:
                yield from stand_ins.stop()
            yield stopping
            if self.node is node and self._folder and self._folder.slot and node.has_left():
                self._folder.slot.erase()
        finally:
            with self._lock:
                if stopping and self.node is node:
                    self._clean_up()
        if unsaved:
            raise unsaved

    def stop_at_the_end(self) -> None:
        dispatcher = self._dispatcher
        _native.undo_atomic()
        try:
            wait(self.stop(undoes_atomic=True))
        finally:
            if dispatcher and not self.node:
                dispatcher.join()

    def _expects_disk(self, node: _native.Node) -> bool:
        """A script may have joined servers that have no file either."""
        if self._folder or not ((self._is_script or "data" not in self._texts) and self._texts.get("join", "").strip()):
            return self._folder is not None
        status = json.loads(node.status())
        return not status["links"] or any(peer["member"] for peer in status["roster"])

    def _confirm(self, node: _native.Node) -> Steps[Error | None]:
        """The C++ node stops without an error also with a full disk, or if it has no file and has lost its server."""
        try:
            for name in list(self.space_handles):
                self.forget_if_ended(name)
            for name in self.spaces.copy() if self._expects_disk(node) else ():
                saving = node.space(name).seal().copies(1, _CONFIRM_WITHIN)
                yield Lasting(saving, None)
                saving.result()
        except Stopped:
            pass  # another caller was first
        except Error as failure:
            advice = "check that the server runs" if self._is_script else "check the disk and its free space"
            why = {  # the usual texts promise further attempts
                "timed_out": f"no node had saved them after {_CONFIRM_WITHIN} s",
                "disk_full": "the disk is full",
                "unsaved": "the data file has failed",
            }.get(failure.code, failure)
            return error(failure.code, f"the node has stopped, and its last changes may be lost: {why}; {advice}")
        return None

    def _start(self, waited: float) -> None:
        self._texts, self._folder = ({"data": ":memory:"}, None) if _is_testing else self._outside_tests
        _hosts.hook()
        _native.watch_sigterm(is_worker())  # it may come during the wait for a slot
        texts = self._folder.enter(waited) if self._folder else self._texts
        if texts is None:
            return
        self._dispatcher = Dispatcher(running_loop())
        node = _native.make_node(texts, self._numbers | {"save_at_members": self._is_script and "join" in texts}, self._dispatcher.mailbox)
        for setup in list(self._setups):
            setup(node, self._dispatcher)
        if self.takes_work or _is_testing or is_server():
            self._begin_work(node, self._dispatcher)
        try:
            lender = fill_new_slot(node, self._folder) if self._folder else None
            wait(only(node.start()))
            if self._folder:
                self._settle_in(self._folder, node, self._dispatcher, lender)
            if self._is_script and (join := texts.get("join", "").strip()):
                wait(_meet_server(node, join, max(_WAIT_FOR_SERVER, self._numbers.get("sync_deadline", 0))))
            if self._folder:
                _native.follow_siblings(node)
            self.after_start(node)
        except BaseException:
            node.prepare_restart()
            wait(only(node.stop()))  # parts still hold the node, which must let go of its file and port
            raise
        self.node = node
        _running_here().append(self)

    def _settle_in(self, folder: Folder, node: _native.Node, dispatcher: Dispatcher, lender: _native.Sibling | None) -> None:
        stand_ins = self._stand_ins = StandIns(folder, node, functools.partial(self._make_stand_in, running_loop()))
        if slot := folder.slot:
            folder.mark()
            slot.publish(node.address())
            dispatcher.on_unhandled_sigterm = _stop_before_death
            self._shutdown = Shutdown(node, folder, dispatcher)
        if folder.is_first:
            stand_ins.open_all()
            if "join" not in self._texts:  # otherwise, the rest of the cluster has got their last changes
                wait(gather(node, stand_ins))
        folder.admit_next()
        stand_ins.follow(dispatcher)
        if slot and slot.path("new").exists():
            if not folder.is_first:
                wait(_meet_workers(node, slot, self._numbers.get("sync_deadline", _WAIT_FOR_DATA)))
            _unmark_when_synced(node, slot, dispatcher, lender)

    def _make_stand_in(
        self, loop: asyncio.AbstractEventLoop | None, texts: dict[str, str]
    ) -> tuple[_native.Node, Dispatcher]:
        """Its log is dropped, because it would repeat that of the worker."""
        node = _native.make_node(texts, self._numbers, _native.Mailbox())
        dispatcher = Dispatcher(loop)
        try:
            for setup in self._shard_setups:
                setup(node, dispatcher)
        except BaseException:
            dispatcher.close()
            raise
        return node, dispatcher

    def _clean_up(self) -> None:
        if self._stand_ins:
            self._stand_ins.drop()
        if self._folder:
            self._folder.leave()
        if self._dispatcher:
            self._dispatcher.close()
        if self in _running_here():
            _running_here().remove(self)
        self.node = self._dispatcher = self._stand_ins = self._shutdown = None
        self._works = False
        self.shard_changes = ShardChanges()


class Part(Generic[N]):
    """A handle that each run of the node has anew, such as a space."""

    native: N

    def __init__(self, life: Life, make: Callable[[_native.Node], N], space: str | None = None) -> None:
        self.life = life
        self.of = make
        self.space = space
        life.set_up(lambda node, _: setattr(self, "native", make(node)), space)

    def get(self) -> Steps[N]:
        yield from self.life.started()
        return self.native

    def now(self) -> N:
        return self.native if self.life.node else wait(self.get())


def _stop_all() -> Error | None:
    failed = None
    for life in _running_here().copy():
        try:
            life.stop_at_the_end()
        except Error as failure:
            log.error("the node could not save everything: %s", failure)
            failed = failure
    return failed


def _stop_before_death() -> None:
    """After a SIGTERM without a handler; see python/native/last_stop.cpp."""
    _native.serve_node()
    _native.note_last_stop(False)
    try:
        _stop_all()
    finally:
        _native.note_last_stop(True)


def _begin_anew(*, for_tests: bool) -> None:
    global _is_testing
    _stop_all()
    _is_testing = for_tests
    for life in list(_described):
        life.allow_start()


@contextlib.contextmanager
def fresh_nodes() -> Iterator[None]:
    """For a test. Inside, each node of this process begins empty, and has neither a folder nor peers.

    It stops the nodes that run, before and afterwards. They start again at their next use. The first run of each
    transaction is thrown away, so that a function which cannot be repeated fails its test.
    """
    was_testing = _is_testing
    _begin_anew(for_tests=True)
    variables = {name: os.environ.pop(name) for name in list(os.environ) if name.startswith("DUNLIN_")}
    try:
        yield
    finally:
        os.environ.update(variables)
        _begin_anew(for_tests=was_testing)


@atexit.register
def _at_exit() -> None:
    """Daemon threads get errors from now on. Python would abort if it ended while one of them prints a traceback."""
    report = threading.excepthook
    threading.excepthook = lambda ended: None if isinstance(ended.exc_value, Error) else report(ended)
    _stop_all()


_hosts = Hosts(_stop_all)
