"""Middleware: lets each client of a web application read its own writes, at any worker and on any node."""

import hashlib
import itertools
import re
import threading
from collections.abc import Awaitable, Callable, Iterable, MutableMapping
from typing import Any, NamedTuple, TypeAlias

from . import _native
from ._arguments import Duration, require_argument, seconds, text
from ._board import TOKEN_LIFE, Board
from ._dispatcher import log
from ._errors import Error, TimedOut
from ._node import Node
from ._shard_changes import begin_request
from ._waiting import Lasting, Steps, await_, wait

_SAVE_WITHIN = 30
_TOKEN = "[A-Za-z0-9_-]{1,64}"

_Headers: TypeAlias = list[tuple[str, str]]
_Message: TypeAlias = MutableMapping[str, Any]
_Receive: TypeAlias = Callable[[], Awaitable[_Message]]
_Send: TypeAlias = Callable[[_Message], Awaitable[None]]


class _Begun(NamedTuple):
    token: str  # of this node's last change before the request
    drops_cookie: bool


class _Middleware:
    """What does not depend on the server's interface."""

    def __init__(
        self, app: Any, node: Node, *, saved: bool = False, timeout: Duration = 2, space: str = "main"
    ) -> None:
        """With `saved`, an answer waits until the changes are on the disk.

        A request waits up to `timeout` seconds for the earlier changes of its client in `space`, and then goes on.
        """
        require_argument("node", node, Node, "your dunlin.Node")
        self._app = app
        self._life = node._life
        self._space = node.space(text(space, "space"))
        self._is_saved = saved
        self._timeout = seconds(timeout)
        self._suffix = "" if space == "main" else "-" + hashlib.sha256(space.encode()).hexdigest()[:8]
        self._header = f"dunlin-token{self._suffix}"
        self._cookie = re.compile(rf"(?:^|[;,] *){self._header}=({_TOKEN})(?:$|[;,])")
        self._lock = threading.Lock()
        self._orders = itertools.count()
        self._board_of_run: tuple[_native.Node, Board] | None = None

    def _begin(self, header: str, cookies: str) -> Steps[_Begun]:
        """Without a token, it does not start the node: a probe must get its answer, and a start catches up anyway."""
        begin_request()
        header, cookie = header.partition(".")[0], self._cookie.search(cookies)
        tokens = {token for token in (header, cookie and cookie[1]) if token and re.fullmatch(_TOKEN, token)}
        if not (tokens or self._life.node):
            return _Begun("", drops_cookie=False)
        space = yield from self._space._get()
        board = self._board()
        news = board.news() if board else []
        waits = {token: space.reach(token, self._timeout) for token in tokens | {token for _, _, token in news}}
        missing = set()
        for token, reaching in waits.items():
            yield Lasting(reaching, None)
            if not self._has_arrived(reaching):
                missing.add(token)
        if board:
            for slot, line, _ in news:
                board.done(slot, line)
        return _Begun(space.seal().token(), drops_cookie=bool(cookie and cookie[1] in missing))

    def _has_arrived(self, reaching: _native.Operation) -> bool:
        try:
            reaching.result()
        except TimedOut:
            log.warning(
                "a change of another node has not arrived in %g s, so a request goes on without it; "
                "that node has crashed, or cannot be reached",
                self._timeout,
            )
            return False
        except Error:  # a bad token, or a fault that the application will meet too
            return False
        return True

    def _end(self, begun: _Begun) -> Steps[_Headers]:
        """The headers for the answer."""
        token, order = begun.token, 0
        if self._life.node:
            with self._lock:
                receipt, order = self._space._now().seal(), next(self._orders)
            token = receipt.token()
        if token in ("", begun.token):
            return [self._set_cookie("", 0)] if begun.drops_cookie else []
        if self._is_saved:
            saving = receipt.saved()
            yield Lasting(saving, _SAVE_WITHIN)
            saving.result()
        if board := self._board():
            try:
                board.post(token, order)
            except OSError as failure:  # the change is made, so its answer must not fail
                log.warning("the other workers may not show a change at once: %s", failure)
        return [(self._header, token), self._set_cookie(token, TOKEN_LIFE)]

    def _set_cookie(self, token: str, life: int) -> tuple[str, str]:
        return "set-cookie", f"{self._header}={token}; Max-Age={life}; Path=/; HttpOnly; SameSite=Lax"

    def _board(self) -> Board | None:
        node, folder = self._life.node, self._life.folder
        if not (node and folder):
            return None
        with self._lock:
            if not self._board_of_run or self._board_of_run[0] is not node:
                slot = folder.slot.number if folder.slot else None
                try:
                    self._board_of_run = node, Board(folder.file(f"written{self._suffix}"), slot)
                except OSError as failure:  # reads must work on a full disk
                    log.warning("clients without cookies may not read their own writes: %s", failure)
                    return None
            return self._board_of_run[1]


class AsgiMiddleware(_Middleware):
    """For FastAPI and Starlette: `app.add_middleware(dunlin.AsgiMiddleware, node=node)`."""

    async def __call__(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        if scope["type"] not in ("http", "websocket"):
            await self._app(scope, receive, send)
            return

        def header(name: str) -> str:
            return b"; ".join(value for key, value in scope["headers"] if key == name.encode()).decode("latin-1")

        begun = await await_(self._begin(header(self._header), header("cookie")))

        async def send_with_token(message: _Message) -> None:
            if message["type"] == "http.response.start":
                more = [(name.encode(), value.encode()) for name, value in await await_(self._end(begun))]
                message = {**message, "headers": [*message.get("headers", ()), *more]}
            await send(message)

        await self._app(scope, receive, send_with_token)


class WsgiMiddleware(_Middleware):
    """For Django and Flask: `application = dunlin.WsgiMiddleware(get_wsgi_application(), node)`."""

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        header = environ.get("HTTP_" + self._header.upper().replace("-", "_"), "")
        begun = wait(self._begin(header, environ.get("HTTP_COOKIE", "")))

        def start_with_token(status: str, headers: _Headers, *failure: object) -> object:
            return start_response(status, [*headers, *wait(self._end(begun))], *failure)

        answer: Iterable[bytes] = self._app(environ, start_with_token)
        return answer
