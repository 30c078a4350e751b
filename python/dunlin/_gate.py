"""Gate: holds back what a web application sends, until the changes of its request are on the disk.

The outermost gate of a request does the work. Those further in only add their options to its `Request`.
"""

import asyncio
import contextlib
import sys
import types
from collections.abc import Awaitable, Callable, Generator, Iterator, MutableMapping
from contextvars import ContextVar
from threading import get_ident
from typing import Any, TypeAlias

from . import _marks, _native, _shard_changes
from ._dispatcher import log
from ._errors import Error, error
from ._life import Life
from ._tokens import HEADER, USUAL_WAIT, Sent, headers_for, tokens_for
from ._waiting import Steps, await_, steady_time, wait, within

_SAVE_WITHIN = 30
_REPLICATE_WITHIN = 10  # gunicorn kills a worker that is silent for 30 s
# Other requests may hand their writes to a task of another request, as a batching loader does.
_SAFE_METHODS = ("GET", "HEAD", "OPTIONS")
_HEADER = HEADER.encode()
# In the scope or the environ. A context variable would not do: a server may begin a request in the context of the last.
REQUEST = "dunlin.request"
_gated: ContextVar[tuple[Life, ...]] = ContextVar("dunlin.gated", default=())  # whose gates a lifespan has passed
_Message: TypeAlias = MutableMapping[str, Any]
_Receive: TypeAlias = Callable[[], Awaitable[_Message]]
_Send: TypeAlias = Callable[[_Message], Awaitable[None]]


class Gate:
    """With the default options. It gives way to a middleware that the program has added for the same node."""

    _is_default = True
    _is_saved = True
    _is_replicated = False
    _timeout: float = USUAL_WAIT
    _space = "main"

    def __init__(self, app: Any, life: Life) -> None:
        self._app = app
        self._life = life
        _marks.begin_marking()

    def _save(self, name: str) -> _native.Operation | None:
        """None if the space was closed or dropped, or is one of another node."""
        if not ((node := self._life.node) and (space := node.held_space(name))):
            return None
        return space.seal().copies(_native.SECOND_MACHINE, _REPLICATE_WITHIN) if self._is_replicated else space.save()

    def _replicate_shards(self, is_safe: bool) -> Steps[None]:
        """A change in a shard is only on the disk of one holder when its call returns."""
        changes = self._life.shard_changes
        if (own := changes.own_places()) or not is_safe:
            yield from changes.copies(own, _native.SECOND_MACHINE, steady_time() + _REPLICATE_WITHIN)


class _Round:
    """One save for all requests that reach a gate in one round of their event loop."""

    has_begun = False
    saving: _native.Operation | None = None
    waiting: asyncio.Task[None] | None = None


_rounds: dict[tuple[int, Gate, str], _Round] = {}  # by thread: those that a request can still join


@types.coroutine
def _save_together(gate: Gate, name: str) -> Generator[Any, None, None]:
    key = get_ident(), gate, name
    shared = _rounds.get(key) or _rounds.setdefault(key, _Round())
    try:
        yield  # like asyncio.sleep(0), without its two frames
    finally:
        if _rounds.get(key) is shared:
            del _rounds[key]
    if not shared.has_begun:
        shared.saving = gate._save(name)
        shared.has_begun = True
    if not shared.saving:
        return
    if shared.saving.is_done():
        shared.saving.result()
    else:  # in a task of its own, because any of the requests may be cancelled
        shared.waiting = shared.waiting or asyncio.create_task(await_(within(shared.saving, _SAVE_WITHIN)))
        yield from asyncio.shield(shared.waiting)


class Request:
    """A request or a WebSocket, with the changes that no wait has confirmed yet."""

    __slots__ = ("_gates", "_is_safe", "_unconfirmed", "is_answered", "marks", "sent")

    def __init__(self, method: str, gate: Gate) -> None:
        if not gate._life.takes_work:
            gate._life.take_work()
        self._is_safe = method in _SAFE_METHODS
        self.marks = _native.Marks(not self._is_safe)
        _marks.present.set(self.marks)
        _shard_changes.of_request.set({})  # a thread of a server keeps its context from one request to the next
        self.is_answered = False
        self.sent: Sent | None = None
        self._gates = [gate]
        self._unconfirmed: set[str] | None = None  # replaced, and never changed

    def add(self, gate: Gate) -> bool:
        """For a gate further in. True if it is the first of its node."""
        life = gate._life
        if not life.takes_work:
            life.take_work()
        is_first = all(one._life is not life for one in self._gates)
        if is_first or not gate._is_default:
            self._gates = [*(one for one in self._gates if not (one._is_default and one._life is life)), gate]
        return is_first

    def answer(self) -> dict[str, str] | None:
        """The answer begins. Returns the tokens for it, or None if nothing has changed."""
        self.is_answered = True
        if not self.must_wait():
            return None
        tokens: dict[str, str] = {}
        for gate in self._gates:
            if gate._life.needs_tokens():
                tokens |= tokens_for(gate._life, self._unconfirmed or set())
        return tokens

    def must_wait(self) -> bool:
        """It stays true while another task of the request waits, and after a wait has failed."""
        if changed := self.marks.take():
            if not self._is_safe:
                for gate in self._gates:
                    changed.add(gate._space)
            self._unconfirmed = changed | self._unconfirmed if self._unconfirmed else changed
        return self._unconfirmed is not None

    def confirm(self) -> None:
        if not self.must_wait():
            return
        changed = self._unconfirmed
        for gate in self._gates:
            for name in changed if changed and gate._is_saved else ():
                if saving := gate._save(name):
                    saving.result() if saving.is_done() else wait(within(saving, _SAVE_WITHIN))
            if gate._is_replicated:
                wait(gate._replicate_shards(self._is_safe))
        if self._unconfirmed is changed:
            self._unconfirmed = None

    async def aconfirm(self) -> None:
        """Call `must_wait` or `answer` first."""
        changed = self._unconfirmed
        for gate in self._gates:
            for name in changed if changed and gate._is_saved else ():
                await _save_together(gate, name)
            if gate._is_replicated:
                await await_(gate._replicate_shards(self._is_safe))
        if self._unconfirmed is changed:
            self._unconfirmed = None


@contextlib.contextmanager
def keeping_exception() -> Iterator[None]:
    """For the wait after an exception of the application, which a handler further out may still answer."""
    try:
        yield
    except Error as failure:
        log.warning("a request has raised an exception, and its changes are not confirmed: %s", failure)


def _tokens_in(scope: _Message) -> Sent | None:
    headers, cookies = [], []
    for name, value in scope["headers"]:
        if name == b"cookie" and _HEADER in value:
            cookies.append(value.decode("latin-1"))
        elif name.startswith(_HEADER):
            headers.append((name.decode("latin-1"), value.decode("latin-1")))
    return Sent(headers, "; ".join(cookies)) if headers or cookies else None


class AsgiGate(Gate):
    async def __call__(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            before = _gated.set((*_gated.get(), self._life))
            try:
                return await self._app(scope, receive, send)  # type: ignore[no-any-return]
            finally:
                with contextlib.suppress(ValueError):  # the garbage collector ends it in another context
                    _gated.reset(before)

        outer: Request | None = scope.get(REQUEST)
        request = outer if outer and outer.marks.is_open() else Request(scope.get("method", "GET"), self)
        is_http = scope["type"] == "http"

        async def send_when_saved(message: _Message) -> None:
            if message["type"] == "http.response.start":
                if (tokens := request.answer()) is not None:
                    await request.aconfirm()
                if tokens or request.sent:
                    headers = list(message.get("headers", ()))
                    more = headers_for(tokens or {}, request.sent, headers)
                    message = {**message, "headers": headers + [(key.encode(), text.encode()) for key, text in more]}
            elif request.must_wait():
                await request.aconfirm()
            await send(message)

        scope[REQUEST] = request
        try:
            # Without a token, the node need not start: a probe must get its answer.
            is_first = request is not outer or request.add(self)
            if is_first and self._life.needs_tokens() and (sent := request.sent or _tokens_in(scope)):
                request.sent = sent
                await await_(sent.reach(self._life, self._timeout))
            await self._app(scope, receive, send if request is outer else send_when_saved)
        except Exception:
            if request is not outer and is_http and not request.is_answered and request.answer() is not None:
                with keeping_exception():
                    await request.aconfirm()
            raise
        finally:
            if request is not outer:
                request.marks.close()
                scope.pop(REQUEST, None)
        return None


def _app_of_lifespan() -> Any:
    """The application, if Starlette has called this code as a part of its lifespan."""
    frame: types.FrameType | None = sys._getframe(1)
    while frame and (frame.f_code.co_name, frame.f_globals.get("__name__")) != ("lifespan", "starlette.routing"):
        frame = frame.f_back
    app = frame.f_locals.get("scope", {}).get("app") if frame else None
    return app if hasattr(app, "middleware_stack") else None


def put_gate_around(app: Any, life: Life) -> None:
    """For a lifespan. Starlette has built its middleware by then, and `add_middleware` would refuse.

    Without `app`, it takes the application whose lifespan runs, if there is one.
    """
    if life in _gated.get() or (app is None and (app := _app_of_lifespan()) is None):
        return
    if not hasattr(app, "middleware_stack"):
        raise error(
            "bad_call",
            f"node.lifespan cannot make the responses of a {type(app).__name__} wait for the disk; "
            "add the line `app = dunlin.AsgiMiddleware(app, node)`",
        )
    inner = app.middleware_stack or app.build_middleware_stack()
    if not (isinstance(inner, AsgiGate) and inner._life is life):
        app.middleware_stack = AsgiGate(inner, life)
