"""Stand-ins: a worker also runs the nodes of those slots of its folder that have data but no process.

Such a member may have the folder's vote, shards, rights and changes. Its stand-in keeps them available, and gives the
slot up as soon as a new worker wants it. If none comes, the member leaves the cluster, and its file is deleted.
Slot 0 stays, because it has the port that others are given.

Nothing here blocks. Each stand-in is a generator, which the dispatcher's thread advances now and then.
"""

import contextlib
import json
import math
import threading
from collections.abc import Callable, Generator

from . import _native
from ._dispatcher import Dispatcher, log
from ._errors import Error, TimedOut, error
from ._slots import Holder, Slot
from ._waiting import Pause, Steps, steady_time
from ._wording import in_python
from ._workers import Folder

_LOOK_EVERY = 0.2
_QUIET_LOOK_EVERY = 5  # while all slots with data are linked, the end of a link shows any change
_NOTE_COMPANY_EVERY = 5
_ADVANCE_EVERY = 0.02
_OPEN_AFTER = 0.3  # a server replaces a worker, or ends all of them
_LEAVE_AFTER = 10
_LEAVE_WITHIN = 24 * 3600
_WARN_AFTER = 60
_RETRY_AFTER = 10

MakeNode = Callable[[dict[str, str]], tuple[_native.Node, Dispatcher]]
_Polled = Generator[None, None, None]


def leave_stage(node: _native.Node) -> str:
    return str(json.loads(node.status())["leave"]["stage"])


class _StandIn:
    def __init__(self, folder: Folder, slot: Slot, make: Callable[[], tuple[_native.Node, Dispatcher]]) -> None:
        self._folder = folder
        self.slot = slot
        self.node: _native.Node | None = None  # while it runs
        self.must_end = False
        self.must_leave = False
        self.failure: Exception | None = None
        self.steps = self._live(make)
        self._mailbox = _native.Mailbox()

    def _live(self, make: Callable[[], tuple[_native.Node, Dispatcher]]) -> _Polled:
        with contextlib.ExitStack() as at_the_end:
            at_the_end.callback(self.slot.free)
            node, dispatcher = make()
            at_the_end.callback(dispatcher.close)
            at_the_end.callback(self._stop, node)
            failure = None
            try:
                yield from self._result(node.start())
                self.slot.publish(node.address(), is_stand_in=True)
                self.node = node
                self._report_own_file(node)
                yield from self._serve(node)
            except (Error, OSError) as caught:
                failure = caught
            self.node = None
            yield from self._result(self._stop(node))
            if node.has_left():
                log.info("no worker has needed '%s', so its member has left the cluster", self.slot.file())
                self.slot.erase()
            elif failure:
                raise failure

    def _ends_with_machine(self) -> bool:
        return self._folder.is_ending and self.slot.is_home() and not self.slot.path("wanted").exists()

    def _stop(self, node: _native.Node) -> _native.Operation:
        if not self._ends_with_machine():
            node.prepare_restart()
        return node.stop()

    def _report_own_file(self, node: _native.Node) -> None:
        """Other alarms would repeat those of the worker."""
        for alarm in json.loads(node.status())["alarms"]:
            if self.slot.file().name in alarm["text"]:
                log.warning("%s", in_python(alarm["text"]))

    def _serve(self, node: _native.Node) -> _Polled:
        due = steady_time() + (0 if self.slot.path("leaving").exists() else _LEAVE_AFTER)
        is_home, is_prepared = self.slot.is_home(), False
        while not self._is_recalled():
            if not node.is_live():
                raise error("stopped", "its node was removed or has an unusable file, so it is started again")
            if self._folder.had_sigterm and not is_prepared and (is_prepared := self._ends_with_machine()):
                node.prepare_stop()
            if is_home and self.must_leave:
                due = 0
            if steady_time() >= due:
                due = steady_time() + _RETRY_AFTER
                if not is_home:
                    due = float("inf")
                    log.warning("%s", self.slot.copy_warning())
                elif self.must_leave or self._may_leave(node):
                    yield from self._leave(node)
                    if leave_stage(node) == "left":
                        return
            yield
        if leave_stage(node) in ("none", "failed"):
            self.slot.path("leaving").unlink(missing_ok=True)

    def _may_leave(self, node: _native.Node) -> bool:
        if leave_stage(node) in ("unconfirmed", "left"):
            return True
        if self._folder.had_sigterm:  # the workers of a reload may be slow to start
            return False
        has_twin = any("dunlin.net.copied" in alarm["text"] for alarm in json.loads(node.status())["alarms"])
        return not (self.slot.number == 0 or has_twin or node.must_keep_rights())

    def _leave(self, node: _native.Node) -> _Polled:
        was_told = self.must_leave
        self.slot.path("leaving").touch(0o600)
        leaving = node.leave(_LEAVE_WITHIN)
        warn_at = steady_time() + _WARN_AFTER
        while not leaving.has_ended(self._mailbox, 0):
            if self._is_recalled() or (was_told and not self.must_leave):
                leaving = node.leave(0)
                break
            if steady_time() > warn_at:
                warn_at = float("inf")
                obstacle = json.loads(node.status())["leave"]["waits_for"]
                log.warning("'%s' has no worker; to leave the cluster, it waits for %s", self.slot.file(), obstacle)
            yield
        try:
            with contextlib.suppress(TimedOut):
                yield from self._result(leaving)
        except Error:
            if node.is_ready():
                self.slot.path("leaving").unlink(missing_ok=True)
            raise

    def _is_recalled(self) -> bool:
        return self.must_end or self.slot.path("wanted").exists()

    def _result(self, operation: _native.Operation) -> _Polled:
        while not operation.has_ended(self._mailbox, 0):
            yield
        self._mailbox.take()
        operation.result()


class StandIns:
    """Watches the folder for one run of a node. A node without a slot only follows the addresses of the workers."""

    def __init__(self, folder: Folder, node: _native.Node, make_node: MakeNode) -> None:
        self._folder = folder
        self._node = node
        self._make_node = make_node
        self._all: list[_StandIn] = []
        self._open_at: dict[int, float] = {}  # by the number of an idle slot
        self._met: set[Holder] = set()
        self._next_look = self._next_note = 0.0
        self._plan = object()  # stands for the timer that counts
        self._is_closed = False
        self._lock = threading.RLock()

    def nodes(self) -> dict[str, _native.Node | None]:
        """By their files. None for one that starts or ends."""
        return {str(one.slot.file()): one.node for one in self._all}

    def open_all(self) -> None:
        with self._lock:
            self._look(0)

    def open_crashed(self) -> None:
        """Before a stop: a worker that has just died has handed nothing over."""
        with self._lock, contextlib.suppress(OSError, Error, RuntimeError):  # Python may refuse a thread while it ends
            if self._is_closed or not (self._folder.slot and self._folder.slot.is_mine()):
                return
            free, held = self._folder.survey()
            for slot in free:
                if slot.has_crashed() and self._folder.take_idle(slot):
                    self._open(slot, held)

    def follow(self, dispatcher: Dispatcher) -> None:
        def step(plan: object) -> None:
            if plan is not self._plan:
                return
            try:
                with self._lock, contextlib.suppress(OSError, Error):  # the next look tries again
                    self.advance()
                    if steady_time() >= self._next_look:
                        self._look(_OPEN_AFTER)
            finally:
                dispatcher.call_later(_ADVANCE_EVERY if self._all else max(self._next_look - steady_time(), _ADVANCE_EVERY), lambda: step(plan))

        def look_soon() -> None:
            self._next_look = min(self._next_look, steady_time() + _LOOK_EVERY)
            self._plan = object()
            step(self._plan)

        dispatcher.on_links = look_soon
        self._links = _native.watch_links(self._node, dispatcher.mailbox)
        look_soon()

    def advance(self) -> None:
        with self._lock:
            for one in self._all.copy():
                try:
                    next(one.steps)
                except StopIteration:
                    self._all.remove(one)
                except (Error, OSError) as failure:
                    one.failure = failure
                    self._all.remove(one)
                    self._open_at[one.slot.number] = steady_time() + _RETRY_AFTER
                    log.warning(
                        "'%s' has no worker, and the node that serves this file in its place has failed: %s",
                        one.slot.file(), failure,
                    )

    def leave(self, until: float) -> Steps[None]:
        """Lets all idle members leave now, because no worker may be left to run them. Raises if one stays."""
        if not (own := self._folder.slot):
            return
        told: set[_StandIn] = set()
        try:
            while True:
                with self._lock:
                    if self._is_closed:
                        raise error("stopped", "this node has not left: it was stopped")
                    if failed := next((one for one in told if one.failure), None):
                        code = failed.failure.code if isinstance(failed.failure, Error) else "bad_call"
                        raise error(code, f"'{failed.slot.file()}' cannot leave, so this node stays: {failed.failure}")
                    self._look(0)
                    idle = [one.slot for one in self._all] + [s for s in self._folder.survey()[0] if s.has_data()]
                    if copies := [s for s in (own, *idle) if s.path("home").exists() and not s.is_home()]:
                        raise error("bad_call", f"this node has not left: {copies[0].copy_warning()}")
                    if not idle:
                        return
                    if steady_time() >= until:
                        raise error("timed_out", f"this node has not left: it has waited for '{idle[0].file()}'")
                    told.update(self._all)
                    for one in told:
                        one.must_leave = True
                    self.advance()
                yield Pause(_ADVANCE_EVERY)
        finally:
            for one in told:
                one.must_leave = False

    def recall(self) -> None:
        """Ends all stand-ins. Later looks open them anew."""
        with self._lock:
            for one in self._all:
                one.must_end = True

    def stop(self, until: float = math.inf) -> Steps[None]:
        self._is_closed = True
        self.recall()
        while self._all and steady_time() < until:
            self.advance()
            yield Pause(0.005)

    def drop(self) -> None:
        """Like `stop`, but it does not wait."""
        with self._lock:
            self._is_closed = True
            while self._all:
                with contextlib.suppress(Error):
                    self._all.pop().steps.close()

    def _look(self, delay: float) -> None:
        now, own = steady_time(), self._folder.slot
        self._next_look = now + _LOOK_EVERY
        if self._is_closed or (own and not own.is_mine()):
            return
        free, held = self._folder.survey()
        if not own:  # it has no port, so new workers cannot dial it
            self._meet(held)
            return
        idle = [slot for slot in free if slot.has_data()]
        self._open_at = {slot.number: self._open_at.get(slot.number, now + delay) for slot in idle}
        for slot in idle:
            if (not delay or now >= self._open_at[slot.number]) and self._folder.take_idle(slot):
                del self._open_at[slot.number]
                self._open(slot, held)
        for slot in free:
            slot.path("copy").unlink(missing_ok=True)  # its worker was killed
        if not (idle or self._all) and {slot.node() for slot in held} <= {self._node.id(), *_native.linked(self._node)}:
            self._next_look = now + _QUIET_LOOK_EVERY
        if now >= self._next_note:
            self._next_note = now + _NOTE_COMPANY_EVERY
            with contextlib.suppress(OSError):  # the disk may be full
                self._folder.note_company(self._node)

    def _meet(self, held: dict[Slot, Holder]) -> None:
        for slot, holder in held.items():
            if holder.address and holder not in self._met:
                self._node.meet(slot.identity(), holder.address)
        self._met = set(held.values())

    def _open(self, slot: Slot, held: dict[Slot, Holder]) -> None:
        def make() -> tuple[_native.Node, Dispatcher]:
            return self._make_node(self._folder.options(slot, held))

        self._all.append(_StandIn(self._folder, slot, make))
        self.advance()
