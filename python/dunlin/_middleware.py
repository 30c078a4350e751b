"""Middleware: lets each client of a web application read its own writes, at any worker and on any node."""

import contextlib
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, MutableMapping
from contextvars import ContextVar
from typing import Any, NamedTuple, TypeAlias

from . import _native
from ._arguments import Duration, require_argument, seconds, text
from ._board import (
    TOKEN_LIFE,
    USUAL_WAIT,
    level_with_peers,
    missing_after_wait,
    suffix_of,
)
from ._dispatcher import log
from ._errors import Error
from ._node import Node
from ._receipt import waits_for_second_machine
from ._shard_changes import begin_request
from ._threads import not_inherited
from ._waiting import Lasting, Pause, Steps, await_, steady_time, wait

_SAVE_WITHIN = 30
_REPLICATE_WITHIN = 10  # gunicorn kills a worker that is silent for 30 s
_TOKEN = "[A-Za-z0-9_-]{1,64}"

_PUBLIC = re.compile(r"(?:^|,)\s*(?:public\s*(?:$|,)|s-maxage=0*[1-9])", re.IGNORECASE)
# Other requests may hand their writes to a task of another request, as a batching loader does.
_SAFE_METHODS = ("GET", "HEAD", "OPTIONS")
# Each change sets the byte of its request (python/native/engine.cpp). Without one, its origin is unknown.
_mark: ContextVar[bytearray] = not_inherited(ContextVar("dunlin.request"), bytearray())
# The names of the other spaces than `main` that it has changed.
_spaces: ContextVar[set[str] | None] = not_inherited(ContextVar("dunlin.spaces", default=None), None)
_Headers: TypeAlias = list[tuple[str, str]]
_Message: TypeAlias = MutableMapping[str, Any]
_Receive: TypeAlias = Callable[[], Awaitable[_Message]]
_Send: TypeAlias = Callable[[_Message], Awaitable[None]]


class _Begun(NamedTuple):
    token: str  # of this node's last change before the request
    drops_cookie: bool


class _Request:
    """Tells whether a request may have changed something. Several middlewares of one request share its mark."""

    def __init__(self, method: str) -> None:
        self.is_safe = method in _SAFE_METHODS
        self.is_answered = False
        self._unmarked = _native.unmarked_changes()
        self._mark = _mark.get(bytearray()) or bytearray(1)
        self._before = _mark.set(self._mark)
        outer = _spaces.get()
        self.spaces = outer if outer is not None and self._before.old_value is self._mark else set()
        _spaces.set(self.spaces)

    def may_have_written(self) -> bool:
        return not self.is_safe or self._mark != b"\0" or _native.unmarked_changes() != self._unmarked

    def spaces_written(self) -> list[str]:
        """It may have handed a write to a thread, which has no mark."""
        return [*self.spaces.copy(), *_native.unmarked_spaces_since(self._unmarked)]

    def close(self) -> None:
        """A task that it has begun may live on, and work for other requests."""
        if self._before.old_value is not self._mark:
            self._mark.clear()


def _cache_control_in(headers: Iterable[tuple[Any, Any]]) -> str:
    texts = ([one if isinstance(one, str) else one.decode("latin-1") for one in pair] for pair in headers)
    return ",".join(value for name, value in texts if name.lower() == "cache-control")


@contextlib.contextmanager
def _keeping_exception() -> Iterator[None]:
    """For the wait after an exception of the application, which its own failure must not replace."""
    try:
        yield
    except Error as failure:
        log.warning("a request has raised an exception, and its changes are not confirmed: %s", failure)


class _Middleware:
    """What does not depend on the server's interface."""

    def __init__(
        self,
        app: Any,
        node: Node,
        *,
        saved: bool = False,
        replicated: bool | None = None,
        timeout: Duration = USUAL_WAIT,
        space: str = "main",
    ) -> None:
        """With `saved`, an answer waits until the changes are on the disk. With `replicated`, it also waits for the disk
        of a second machine, as `Receipt.replicated` does. The default of `replicated` comes from DUNLIN_REPLICATED.

        A request waits up to `timeout` seconds for the earlier changes of its client in `space`, and then goes on.
        """
        require_argument("node", node, Node, "your dunlin.Node")
        self._app = app
        self._life = node._life
        self._space = node.space(text(space, "space"))
        self._is_saved = saved
        self._is_replicated = waits_for_second_machine("replicated", replicated)
        self._life.is_replicated |= self._is_replicated
        self._timeout = seconds(timeout)
        self._name = space
        self._header = f"dunlin-token{suffix_of(space)}"
        self._cookie = re.compile(rf"(?:^|[;,] *){self._header}=({_TOKEN})(?:$|[;,])")
        _native.mark_changes_in(_mark, _spaces)

    def _begin(self, header: str, cookies: str) -> Steps[_Begun]:
        """Without a token, it does not start the node: a probe must get its answer, and a start catches up anyway."""
        begin_request()
        header, cookie = header.partition(".")[0], self._cookie.search(cookies) if cookies else None
        tokens = {token for token in (header, cookie and cookie[1]) if token and re.fullmatch(_TOKEN, token)} if header or cookie else set()
        if not (tokens or self._life.node):
            return _Begun("", drops_cookie=False)
        space = yield from self._space._get()
        is_lost = False
        if cookie and cookie[1] != header and (yield from self._is_foreign(space, cookie[1])):
            tokens.discard(cookie[1])
            is_lost = not space.is_synced()  # or each request would wait for the cluster again
        missing = yield from missing_after_wait(space, self._life.board(self._name), tokens, self._timeout)
        return _Begun(space.seal().token(), drops_cookie=is_lost or bool(cookie and cookie[1] in missing))

    def _is_foreign(self, space: _native.Space, token: str) -> Steps[bool]:
        """A browser also sends the cookies of other applications on this host. But one of the two nodes may just be new."""
        until = steady_time() + self._timeout
        while space.is_of_stranger(token) and not space.is_synced() and steady_time() < until:
            yield Pause(0.01)
        if space.is_of_stranger(token):
            yield from level_with_peers(space, until - steady_time())
        return space.is_of_stranger(token)

    def _end(self, begun: _Begun, request: _Request, cache_control: Callable[[], str]) -> Steps[_Headers]:
        """The headers for the answer. A shared cache would not keep a public one with a cookie."""
        token, request.is_answered = begun.token, True
        receipts: list[_native.Receipt] = []
        if (node := self._life.node) and request.may_have_written():
            space = self._space._now()
            token = (receipt := space.seal()).token()
            if self._is_saved or self._is_replicated:
                others = ({"main", *request.spaces_written()} - {self._name}) & self._life.spaces
                receipts = [node.space(name).seal() for name in others]
        request.close()  # its answer may be a stream that lasts for hours
        if token in ("", begun.token):
            yield from self._confirm(request, receipts)
            return [self._set_cookie("", 0)] if begun.drops_cookie and not _PUBLIC.search(cache_control()) else []
        space.push()
        yield from self._confirm(request, [receipt, *receipts])
        if board := self._life.board(self._name):
            try:
                board.post(space)
            except OSError as failure:  # the change is made, so its answer must not fail
                log.warning("the other workers may not show a change at once: %s", failure)
        return [(self._header, token)] + ([] if _PUBLIC.search(cache_control()) else [self._set_cookie(token, TOKEN_LIFE)])

    def _confirm(self, request: _Request, receipts: list[_native.Receipt]) -> Steps[None]:
        if self._is_replicated:
            yield from self._replicate(request, receipts)
        elif self._is_saved:
            for receipt in receipts:
                saving = receipt.saved()
                yield Lasting(saving, _SAVE_WITHIN)
                saving.result()

    def _replicate(self, request: _Request, receipts: list[_native.Receipt]) -> Steps[None]:
        """A change in a shard is only on the disk of one holder when its call returns."""
        until, changes = steady_time() + _REPLICATE_WITHIN, self._life.shard_changes
        for receipt in receipts:
            yield receipt.copies(_native.SECOND_MACHINE, max(until - steady_time(), 0))
        if (own := changes.own_places()) or not request.is_safe:
            yield from changes.copies(own, _native.SECOND_MACHINE, until)

    def _end_without_answer(self, begun: _Begun, request: _Request) -> Steps[None]:
        """After an exception. A handler further out may still confirm the changes, and later requests must see them."""
        if not request.is_answered:
            yield from self._end(begun, request, lambda: "")

    def _set_cookie(self, token: str, life: int) -> tuple[str, str]:
        return "set-cookie", f"{self._header}={token}; Max-Age={life}; Path=/; HttpOnly; SameSite=Lax"


class AsgiMiddleware(_Middleware):
    """For FastAPI and Starlette: `app.add_middleware(dunlin.AsgiMiddleware, node=node)`."""

    async def __call__(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return

        tokens, cookies, name = [], [], self._header.encode()
        for key, value in scope["headers"]:
            if key == b"cookie":
                cookies.append(value)
            elif key == name:
                tokens.append(value)
        begun = await await_(self._begin(b"; ".join(tokens).decode("latin-1"), b"; ".join(cookies).decode("latin-1")))

        async def send_with_token(message: _Message) -> None:
            if message["type"] == "http.response.start":
                headers = list(message.get("headers", ()))
                more = await await_(self._end(begun, request, lambda: _cache_control_in(headers)))
                message = {**message, "headers": headers + [(key.encode(), value.encode()) for key, value in more] if more else headers}
            await send(message)

        with contextlib.closing(_Request(scope.get("method", ""))) as request:
            if scope["type"] == "websocket":
                request.close()
            try:
                await self._app(scope, receive, send_with_token)
            except Exception:
                if scope["type"] == "http":
                    with _keeping_exception():
                        await await_(self._end_without_answer(begun, request))
                raise


class WsgiMiddleware(_Middleware):
    """For Django and Flask: `application = dunlin.WsgiMiddleware(get_wsgi_application(), node)`."""

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        header = environ.get("HTTP_" + self._header.upper().replace("-", "_"), "")
        begun = wait(self._begin(header, environ.get("HTTP_COOKIE", "")))

        def start_with_token(status: str, headers: _Headers, *failure: object) -> object:
            return start_response(status, [*headers, *wait(self._end(begun, request, lambda: _cache_control_in(headers)))], *failure)

        def after_exception() -> None:
            with _keeping_exception():
                wait(self._end_without_answer(begun, request))

        with contextlib.closing(_Request(environ.get("REQUEST_METHOD", ""))) as request:
            try:
                answer: Iterable[bytes] = self._app(environ, start_with_token)
            except Exception:
                after_exception()
                raise
        return answer if request.is_answered else _Unstarted(answer, after_exception)


class _Unstarted:
    """The answer of a WSGI application that calls `start_response` only when the server iterates, as a generator does."""

    def __init__(self, answer: Iterable[bytes], after_exception: Callable[[], None]) -> None:
        self._answer = answer
        self._after_exception = after_exception

    def __iter__(self) -> Iterator[bytes]:
        try:
            for piece in self._answer:  # noqa: UP028 (`yield from` would close the answer a second time)
                yield piece
        except Exception:
            self._after_exception()
            raise

    def close(self) -> None:
        if close := getattr(self._answer, "close", None):
            close()
