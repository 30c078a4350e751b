"""Shutdown: tells a node whether its machine ends, or only its process. What follows from that is in lib/leave/.

The machine ends when all processes of the folder stop or have got SIGTERM, and their server keeps no other worker
(_servers.py). In doubt it does not end, so the members stay and keep their data.
"""

from . import _native
from ._dispatcher import Dispatcher
from ._servers import Server, had_early_sigterm, is_worker
from ._waiting import Pause, Steps, steady_time
from ._workers import Folder

_LOOK_EVERY = 0.1
_DOUBT_WITHIN = 2  # a worker that has no node shows its SIGTERM only by ending


class Shutdown:
    """For one run of a node that has a slot."""

    def __init__(self, node: _native.Node, folder: Folder, dispatcher: Dispatcher) -> None:
        self._node = node
        self._folder = folder
        self._dispatcher = dispatcher
        self._server = Server()
        self._is_stopping = False
        dispatcher.on_sigterm = self._follow_sigterm
        _native.wake_at_sigterm(node, dispatcher.mailbox)

    def _follow_sigterm(self) -> None:
        """The server may drain until it is killed, so the node must not wait for its stop."""
        if self._is_stopping or self._folder.is_ending:
            return
        self._dispatcher.call_later(_LOOK_EVERY, self._follow_sigterm)
        self._folder.note_sigterm()
        if self._machine_ends():
            self._end()

    def before_stop(self) -> Steps[None]:
        """Afterwards, `is_ending` of the folder says whether the node may leave."""
        self._is_stopping = True
        if _native.had_sigterm() or had_early_sigterm():
            self._folder.note_sigterm()
        if not self._node.is_disposable():
            return
        self._folder.note_stop()
        until = steady_time() + _DOUBT_WITHIN
        while (ends := self._folder.is_ending or self._machine_ends()) is None and steady_time() < until:
            yield Pause(0.02)
        if ends:
            self._end()

    def _end(self) -> None:
        if self._folder.had_sigterm:
            self._node.prepare_stop()
        self._folder.is_ending = True

    def _machine_ends(self) -> bool | None:
        """None if the next moments may show it."""
        folder, server = self._folder, self._server
        if server.has_closed_its_ports():  # a program that was started beside the server may never get a signal
            if server.has_passed_on_its_ports():
                return False
            children = server.other_workers()
            if all((one.process, one.start) in children for one in folder.staying_holders() if one.address):
                return True
        if is_worker() and (not folder.had_sigterm or server.hides_its_plans()):
            return False  # without SIGTERM, it is being recycled
        terminated, staying = folder.terminated(), folder.staying_holders()
        if any(holder.address for holder in staying):
            return False
        signs = [server.keeps_its_ports(), bool(server.other_workers() - terminated)] if is_worker() else [False]
        if all(signs):
            return False
        return None if staying or any(signs) else True
