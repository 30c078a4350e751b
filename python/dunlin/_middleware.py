"""Middleware: answers wait for the disk, and each client reads its own writes on any machine."""

from collections.abc import Callable, Iterable, Iterator
from typing import Any

from . import _marks
from ._arguments import Duration, require_argument, seconds, shown, text
from ._errors import error
from ._gate import REQUEST, AsgiGate, Gate, Request, keeping_exception
from ._node import Node
from ._tokens import USUAL_WAIT, Headers, Sent, headers_for
from ._waiting import wait


class _Middleware(Gate):
    _is_default = False

    def __init__(
        self,
        app: Any,
        node: Node,
        *,
        saved: bool = True,
        replicated: bool = False,
        timeout: Duration = USUAL_WAIT,
        space: str = "main",
    ) -> None:
        """With `saved`, all that the application sends waits until the earlier changes of its request are on the disk.
        With `replicated`, it also waits for the disk of a second machine, as `Receipt.replicated` does.

        A request waits up to `timeout` seconds for the changes that its client has made on another machine.

        It covers all spaces. It opens `space`, and treats it like `main`: a POST also waits for what other requests
        change there meanwhile.
        """
        require_argument("node", node, Node, "your dunlin.Node")
        for option, flag in ("saved", saved), ("replicated", replicated):
            if flag not in (None, False, True):
                raise error("bad_option", f"{option}={shown(flag)}: pass True or False")
        self._timeout = seconds(timeout)
        node.space(text(space, "space"))
        super().__init__(app, node._life)
        self._space = space
        self._is_saved, self._is_replicated = bool(saved or replicated), bool(replicated)
        self._life.is_replicated |= self._is_replicated


class AsgiMiddleware(_Middleware, AsgiGate):
    """For ASGI: `app = dunlin.AsgiMiddleware(app, node)`. In FastAPI and Starlette, `node.lifespan` adds it.

    For other options there, call `app.add_middleware(dunlin.AsgiMiddleware, node=node, ...)`.
    """


def _tokens_in(environ: dict[str, Any]) -> Sent | None:
    headers = [(k[5:].lower().replace("_", "-"), v) for k, v in environ.items() if k.startswith("HTTP_DUNLIN_TOKEN")]
    cookies = environ.get("HTTP_COOKIE", "")
    return Sent(headers, cookies) if headers or "dunlin-token" in cookies else None


def _is_whole(answer: object, environ: dict[str, Any]) -> bool:
    """True if iterating runs no code of the application. The server must see a file as it is, to use sendfile."""
    wrapper = environ.get("wsgi.file_wrapper")
    return type(answer) in (list, tuple) or type(answer) is wrapper or hasattr(answer, "fileno")


def _confirm_after_exception(request: Request) -> None:
    if not request.is_answered and request.answer() is not None:
        with keeping_exception():
            request.confirm()


class WsgiMiddleware(_Middleware):
    """For Django and Flask: `application = dunlin.WsgiMiddleware(get_wsgi_application(), node)`."""

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        if (outer := environ.get(REQUEST)) and outer.marks.is_open():
            if outer.add(self):
                self._reach_tokens(outer, environ)
            return self._app(environ, start_response)  # type: ignore[no-any-return]
        request = environ[REQUEST] = Request(environ.get("REQUEST_METHOD", ""), self)

        def start_when_saved(status: str, headers: Headers, *failure: object) -> Callable[[bytes], object]:
            if (tokens := request.answer()) is not None:
                request.confirm()
            if tokens or request.sent:
                headers = [*headers, *headers_for(tokens or {}, request.sent, headers)]
            write = start_response(status, headers, *failure)

            def write_when_saved(piece: bytes) -> object:
                request.confirm()
                return write(piece)

            return write_when_saved

        try:
            self._reach_tokens(request, environ)
            answer: Iterable[bytes] = self._app(environ, start_when_saved)
            if not _is_whole(answer, environ):
                return _Pieces(answer, request, environ)
            request.confirm()
        except BaseException as failure:
            if isinstance(failure, Exception):
                _confirm_after_exception(request)
            _end(request, environ)
            raise
        _end(request, environ)
        return answer

    def _reach_tokens(self, request: Request, environ: dict[str, Any]) -> None:
        if self._life.needs_tokens() and (sent := request.sent or _tokens_in(environ)):
            request.sent = sent
            wait(sent.reach(self._life, self._timeout))


def _end(request: Request, environ: dict[str, Any]) -> None:
    request.marks.close()
    environ.pop(REQUEST, None)


class _Pieces:
    """An answer whose code runs while the server iterates. It may call `start_response` only then."""

    def __init__(self, answer: Iterable[bytes], request: Request, environ: dict[str, Any]) -> None:
        self._answer = answer
        self._request = request
        self._environ = environ

    def __iter__(self) -> Iterator[bytes]:
        request = self._request
        try:
            _marks.present.set(request.marks)  # the thread may have served another request meanwhile
            for piece in self._answer:
                request.confirm()
                yield piece
                _marks.present.set(request.marks)
            request.confirm()  # the end of the answer is a confirmation too
        except Exception:
            _confirm_after_exception(request)
            raise

    def close(self) -> None:
        try:
            if close := getattr(self._answer, "close", None):
                close()
        finally:
            _end(self._request, self._environ)
