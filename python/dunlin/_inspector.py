"""Inspector: the admin page of docs/operating/inspector.md, at one URL of a web application.

One URL is enough, so it needs no prefix, and no server can decode the slashes in a key:

    URL                 the page
    URL?file=main.js    one of its files
    URL?target=/v1/...  a request for the gateway, which runs here without a port
"""

import contextlib
import importlib
import inspect
import json
import re
import threading
from collections.abc import (
    Awaitable,
    Callable,
    Iterable,
    Iterator,
    Mapping,
    MutableMapping,
)
from http import HTTPStatus
from typing import Any, Literal, NamedTuple, TypeAlias
from urllib.parse import parse_qsl, quote, unquote, urlsplit

from . import _native
from ._arguments import require_argument
from ._declarations import NO_DEFAULT
from ._errors import Error, error
from ._forms import (
    BoundedCounterForm,
    CounterForm,
    ExpiryForm,
    Form,
    ListForm,
    MapForm,
    ObjectForm,
    SetForm,
)
from ._node import Node
from ._object import Object, followers_of, known_classes, type_of
from ._sharded import used_in_shards
from ._tree import TreeForm
from ._values import Codec, Reference, Watched, inside_optional, strictly
from ._waiting import Lasting, Steps, await_, wait

Right: TypeAlias = Literal["read", "write"] | None
_Message: TypeAlias = MutableMapping[str, Any]

_BODY_MAX = 1 << 20
_ANSWER_WITHIN = 25  # gunicorn kills a worker that is silent for 30 s
_PASSED_HEADERS = ("dunlin-retry", "dunlin-token", "idempotency-key", "if-match", "if-none-match", "prefer")
_NAME = r"[\w.~%!*'()-]+"
_OBJECT = rf"/v1/{_NAME}/{_NAME}/{_NAME}"
_TARGETS = {
    "GET": rf"/(v1|inspector)(/{_NAME})*(\?[!-~]*)?",
    "PATCH": _OBJECT,
    "DELETE": _OBJECT,
    "POST": rf"/v1/dunlin\.queues/{_NAME}/(retry|cancel)",
}


class _Request(NamedTuple):
    method: str
    path: bytes
    query: str
    headers: Mapping[str, str]  # by their names in lower case
    body: bytes


class _Answer(NamedTuple):
    status: int
    type: str
    more: list[tuple[str, str]]
    body: bytes

    def headers(self) -> list[tuple[str, str]]:
        safe = [("Cache-Control", "no-store"), ("X-Content-Type-Options", "nosniff")]
        content = [("Content-Type", self.type), ("Content-Length", str(len(self.body)))]
        return [*(content if self.status != HTTPStatus.NO_CONTENT else []), *safe, *self.more]


def _problem(status: int, detail: str, **more: str) -> _Answer:
    body = json.dumps({"status": status, "detail": detail, **more})
    return _Answer(status, "application/problem+json", [], body.encode())


def _json(value: object) -> _Answer:
    return _Answer(200, "application/json", [], json.dumps(value).encode())


_NO_ACCESS = _Answer(403, "text/plain; charset=utf-8", [], b"You may not use this page. Log in first.\n")


def _grants_access(right: object) -> bool:
    if right and right not in ("read", "write"):
        if inspect.iscoroutine(right):
            right.close()
            raise TypeError("`access` is async, which only dunlin.AsgiInspector can await; pass a plain function")
        raise TypeError(f"`access` has returned {right!r}; return 'write', 'read' or None")
    return bool(right)


def _is_from_own_page(request: _Request) -> bool:
    """No page can forge these headers. So this also holds if the application allows other sites with CORS."""
    headers = request.headers
    if site := headers.get("sec-fetch-site"):
        return site == "same-origin"
    if origin := headers.get("origin"):  # without TLS, browsers send only this
        return origin.partition("://")[2].lower() == headers.get("host", "").lower() != ""
    return request.method == "GET"  # a browser sends the Origin with each other request


def _codec_of(form: Form) -> Codec | None:
    """Of the value of a field, or of the elements of a set or a list."""
    codec = form._element if isinstance(form, ListForm) else form.codec
    codec = codec.codec if isinstance(codec, Watched) else codec
    return (inside_optional(codec) or codec) if isinstance(codec, Codec) else None


def _stored_name(cls: type[Object], name: str) -> str:
    return cls._dunlin_declared[name].stored_as or name


def _describe(cls: type[Object], setup: dict[str, Any]) -> None:
    """Adds a class, which the node may not know yet, in the form of lib/gateway/inspector_setup.hpp."""
    label = cls._dunlin_label and _stored_name(cls, cls._dunlin_label)
    setup["views"][cls._name] = {"label": label, "columns": [_stored_name(cls, name) for name in cls._dunlin_columns]}
    setup["searchable"][cls._name] = [_stored_name(cls, name) for name, form in cls._forms.items() if form.rules.endswith(" searchable")]
    for name, form in cls._forms.items():
        if form.codec and "struct<" in form.codec.name:
            setup["descriptions"].setdefault(cls._name, {})[_stored_name(cls, name)] = form.codec.name
        if (declared := cls._dunlin_declared[name]).ignore_case or declared.unique_with:
            partners = [_stored_name(cls, one) for one in declared.unique_with]
            uniqueness = {"ignores_case": declared.ignore_case, "partners": partners}
            setup["unique"].setdefault(cls._name, {})[_stored_name(cls, name)] = uniqueness
        if isinstance(codec := _codec_of(form), Reference):
            with contextlib.suppress(TypeError):  # its class is not defined yet
                [rule] = cls._dunlin_declared[name].on_erase() or ["nothing"]
                reference = {"type": getattr(codec.refs.target(), "_name", ""), "on_erase": rule}
                setup["references"].setdefault(cls._name, {})[_stored_name(cls, name)] = reference


def _main_classes(node: _native.Node) -> dict[str, type[Object]]:
    """Those that are neither sharded nor the elements of a collection. A class can be in shards without `sharded=`."""
    known, elsewhere = known_classes(), set(_native.types_in_shards(node))
    for cls in known.values():
        inner: Form | Watched
        for inner in cls._forms.values():
            while isinstance(inner, MapForm | ListForm):
                inner = inner.values if isinstance(inner, TreeForm) else inner
                inner = inner._child if isinstance(inner, MapForm) else inner._element
            if isinstance(inner, ObjectForm):
                elsewhere.add(inner.name)
    return {name: cls for name, cls in known.items() if cls not in used_in_shards and name not in elsewhere}


def _json_of(codec: Codec, value: object) -> object:
    return json.loads(_native.as_json(codec.kind, codec.encode(value)))


def _filling(form: Form, path: str, value: Any) -> Iterator[tuple[str, str, object]]:
    """The operations that give an empty field this value."""
    if isinstance(form, MapForm):
        for key, part in value.items():
            name = _json_of(form._keys.codec, key)
            step = (name if isinstance(name, str) else json.dumps(name)).replace("~", "~0").replace("/", "~1")
            yield from _filling(form._child, f"{path}/{step}", part)
    elif isinstance(form, ObjectForm):
        for member, part in value.items():
            yield from _filling(form._members[member], f"{path}/{member}", part)
    elif isinstance(form, ListForm):
        for position, part in enumerate(value):
            if isinstance(form._element, Watched):
                yield "push_back", path, _json_of(form._element.codec, part)
            else:
                yield "push_back", path, None
                yield from _filling(form._element, f"{path}/{position}", part)
    elif isinstance(form, ExpiryForm):
        yield "set", path, value and round(value.timestamp() * 1000)
    elif isinstance(form, CounterForm | BoundedCounterForm):
        yield "add" if isinstance(form, CounterForm) else "deposit", path, value
    elif not form.codec:
        yield "set", path, value
    elif isinstance(form, SetForm):
        yield "set", path, [_json_of(form.codec, one) for one in value]
    else:
        view = form.name.removeprefix("indexed<").partition("<")[0]
        yield {"maximum": "raise", "minimum": "lower"}.get(view, "set"), path, _json_of(form.codec, value)


def _with_defaults(cls: type[Object], body: bytes) -> bytes:
    """Adds what create() would add to the operations that make an object. Only Python can call a default_factory."""
    try:
        given = {one["path"].removeprefix("/").split("/")[0] for one in json.loads(body)}
    except (ValueError, TypeError, KeyError, AttributeError, RecursionError):
        return body  # the page sends a list, and the node refuses a malformed one
    added: list[tuple[str, str, object]] = []
    for name, declared in cls._dunlin_declared.items():
        if _stored_name(cls, name) not in given and (declared.default_factory or declared.default is not NO_DEFAULT):
            form, value = cls._forms[name], declared.default_factory() if declared.default_factory else declared.default
            added += _filling(form, f"/{_stored_name(cls, name)}", value if form.is_value else form.plain_of(value))
    first = ",".join(json.dumps({"op": op, "path": path, "value": value}) for op, path, value in added)
    return body.replace(b"[", f"[{first}{',' if added and given else ''}".encode(), 1)  # the user's numbers stay exact


def _form_at(form: Form | Watched | None, path: list[str]) -> Form | Watched | None:
    for name in path:
        if isinstance(form, ObjectForm):
            form = form._members.get(name)
        else:
            form = form._child if isinstance(form, MapForm) else form._element if isinstance(form, ListForm) else None
    return form._element if isinstance(form, ListForm) else form


def _values_in(cls: type[Object], body: bytes) -> Iterator[tuple[str, Codec, object]]:
    """The field, the codec and the JSON of each value that the operations write. The node refuses malformed ones."""
    with contextlib.suppress(ValueError, TypeError, KeyError, AttributeError, RecursionError):
        sent = json.loads(body)
        names = {declared.stored_as or name: name for name, declared in cls._dunlin_declared.items()}
        for one in sent if isinstance(sent, list) else [sent]:
            first, *rest = one["path"].removeprefix("/").split("/")
            name = names.get(first.partition(":")[0], "")
            form, value = _form_at(cls._forms.get(name), rest), one.get("value")
            codec = form and form.codec
            if isinstance(form, Watched) and one["op"] == "insert":
                value = value["value"]
            if codec and one["op"] in ("set", "insert", "push_back"):
                yield from ((name, codec, part) for part in (value if isinstance(form, SetForm) and one["op"] == "set" else [value]))


def _refusal_of_program(cls: type[Object], body: bytes) -> _Answer | None:
    """Only Python can run the validators of dataclasses and of pydantic. The answer has a line for each wrong field."""
    lines: dict[str, str] = {}
    for name, codec, value in _values_in(cls, body):
        native = _native.value_of_json(codec.name, json.dumps(value))
        try:
            with strictly():
                if native is not None:
                    codec.from_native(native)
        except Exception as problem:  # noqa: BLE001
            why = "(secret): the program refuses it" if cls._forms[name].has_secret else f"{json.dumps(value):.100}: {problem}"
            lines.setdefault(name, f"{cls._name}.{_stored_name(cls, name)} = {' '.join(why.splitlines())}")
    return _problem(422, "\n".join(lines.values())) if lines else None


class _Inspector:
    """What does not depend on the server's interface."""

    def __init__(self, node: Node, access: Callable[[Any], object]) -> None:
        require_argument("node", node, Node, "your dunlin.Node")
        if not callable(access):
            raise TypeError(f"access={access!r}: pass a function that takes the request, and returns the user's right")
        if not hasattr(_native, "Inspector"):
            raise error(
                "bad_call",
                "this build of dunlin has no inspector, because OpenSSL was missing; "
                "install libssl-dev, and then install dunlin again",
            )
        self._life = node._life
        self._access = access
        self._lock = threading.Lock()
        self._of_run: tuple[_native.Node, _native.Inspector, set[type[Object]]] | None = None

    def _answer(self, request: _Request, right: object) -> Steps[_Answer]:
        asked = dict(parse_qsl(request.query))
        try:
            if "target" in asked:
                return (yield from self._answer_target(request, asked["target"], may_write=right == "write"))
            return (yield from self._answer_file(request, asked.get("file", "")))
        except TimeoutError:
            return _problem(504, "The node has not answered in time. A change may have been made.")
        except Error as failure:
            return _problem(503, str(failure), code=f"dunlin.{failure.code}")  # the page waits only for some codes

    def _answer_file(self, request: _Request, name: str) -> Steps[_Answer]:
        if request.method not in ("GET", "HEAD") or not re.fullmatch(r"([a-z_]+\.(js|css))?", name):
            return _problem(404, "The inspector has no such file.")
        found = yield from self._ask("GET", f"/inspector/{name}".rstrip("/"))
        own_url = f"./{quote(request.path.rpartition(b'/')[2], safe='')}?file=".encode()
        before, after = (b' from "./', b' from "' + own_url) if name else (b'="inspector/', b'="' + own_url)
        return found._replace(body=found.body.replace(before, after))

    def _answer_target(self, request: _Request, target: str, *, may_write: bool) -> Steps[_Answer]:
        if not _is_from_own_page(request):
            why = "Only the inspector's own page may send this: Origin must match Host, which a proxy must pass on."
            return _problem(403, why)
        if request.method != "GET" and not may_write:
            return _problem(403, "You may only read.")
        if request.method not in _TARGETS or not re.fullmatch(_TARGETS[request.method], target, re.ASCII):
            return _problem(404, "The inspector has no such request.")
        if len(request.body) > _BODY_MAX:
            return _problem(413, "A change has at most 1 MiB.")
        parts = urlsplit(target)
        if parts.path == "/inspector/rights":
            wishes = dict(parse_qsl(parts.query, keep_blank_values=True))
            is_ours = any(wishes.get(name, "").startswith("dunlin") for name in ("space", "type"))
            return _json({"allowed": list(wishes) if may_write and not is_ours else []})
        space, name = map(unquote, [*parts.path.split("/"), "", ""][2:4])
        changed = known_classes().get(name) if request.method == "PATCH" else None
        if refusal := changed and _refusal_of_program(changed, request.body):
            return refusal
        body = _with_defaults(changed, request.body) if changed and request.headers.get("if-none-match") == "*" else request.body
        node = yield from self._life.started()
        if may_write and space == "main" and (used := _main_classes(node).get(name)):  # it may get its first object here
            node.space("main").declare(type_of(used))
        found = yield from self._ask(request.method, target, request.headers, body)
        if parts.path != "/inspector/setup" or found.status != HTTPStatus.OK:
            return found
        setup = json.loads(found.body)
        for cls in known_classes().values():
            _describe(cls, setup)
        return _json(setup | {"classes": list(_main_classes(node)) if may_write else []})

    def _ask(self, method: str, target: str, sent: Mapping[str, str] | None = None, body: bytes = b"") -> Steps[_Answer]:
        native = self._native_for((yield from self._life.started()), target)
        passed = {name: value for name, value in (sent or {}).items() if name in _PASSED_HEADERS}
        if not all(re.fullmatch("[ -~]*", value) for value in passed.values()):
            return _problem(400, "A header has characters that are not ASCII.")
        lines = "".join(f"{name}: {value}\r\n" for name, value in passed.items())
        asking = native.ask(f"{method} {target} HTTP/1.0\r\n{lines}Content-Length: {len(body)}\r\n\r\n", body)
        yield Lasting(asking, _ANSWER_WITHIN)
        return _Answer(*asking.result())

    def _native_for(self, node: _native.Node, target: str) -> "_native.Inspector":
        """Each run of the node gets its own. A class may be defined at any time, so each request looks for new ones."""
        known = known_classes()
        with self._lock:
            if not self._of_run or self._of_run[0] is not node:
                self._of_run = node, _native.Inspector(node), set()
            _, native, added = self._of_run
            for new in set(known.values()) - added:
                native.add_indexes(type_of(new))
                added.add(new)
        names = [unquote(name) for name in urlsplit(target).path.split("/")[2:4]]
        if names[1:] and (cls := known.get(names[1])) and not cls._dunlin_sharded:
            native.declare(names[0], type_of(cls), followers_of(cls))
        return native


class AsgiInspector(_Inspector):
    """The admin page for FastAPI and Starlette: `app.mount("/admin", dunlin.AsgiInspector(node, access))`.

    For each request, `access` gets the ASGI scope, and returns "write", "read" or None. It may be async.
    """

    def __init__(self, node: Node, access: Callable[[Any], Right | Awaitable[Right]]) -> None:
        super().__init__(node, access)

    async def __call__(
        self, scope: _Message, receive: Callable[[], Awaitable[_Message]], send: Callable[[_Message], Awaitable[None]]
    ) -> None:
        if scope["type"] != "http":
            return
        right = self._access(scope)
        if inspect.isawaitable(right):
            right = await right
        answer = _NO_ACCESS
        if _grants_access(right):
            body, goes_on = b"", True
            while goes_on and len(body) <= _BODY_MAX:
                part = await receive()
                if part["type"] == "http.disconnect":
                    return
                body, goes_on = body + part.get("body", b""), part.get("more_body", False)
            sent = {name.decode("latin-1").lower(): value.decode("latin-1") for name, value in scope["headers"]}
            request = _Request(scope["method"], scope["path"].encode(), scope["query_string"].decode("latin-1"), sent, body)
            answer = await await_(self._answer(request, right))
        headers = [(name.lower().encode(), value.encode()) for name, value in answer.headers()]
        await send({"type": "http.response.start", "status": answer.status, "headers": headers})
        await send({"type": "http.response.body", "body": answer.body})


class WsgiInspector(_Inspector):
    """The admin page as a WSGI application. A view of Flask can return it.

    For each request, `access` gets the WSGI environ, and returns "write", "read" or None.
    """

    def __init__(self, node: Node, access: Callable[[Any], Right]) -> None:
        super().__init__(node, access)

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Iterable[bytes]:
        right, answer = self._access(environ), _NO_ACCESS
        if _grants_access(right):
            sent = {name[5:].replace("_", "-").lower(): value for name, value in environ.items() if name[:5] == "HTTP_"}
            length = environ.get("CONTENT_LENGTH") or ""
            body = environ["wsgi.input"].read(min(int(length), _BODY_MAX + 1)) if length.isdecimal() else b""
            path = (environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")).encode("latin-1")
            request = _Request(environ["REQUEST_METHOD"], path, environ.get("QUERY_STRING", ""), sent, body)
            answer = wait(self._answer(request, right))
        start_response(f"{answer.status} {HTTPStatus(answer.status).phrase}", answer.headers())
        return [answer.body]


class DjangoInspector(_Inspector):
    """The admin page as a view of Django: `path("admin/data/", dunlin.DjangoInspector(node, access))`.

    For each request, `access` gets the HttpRequest, and returns "write", "read" or None.
    """

    def __init__(self, node: Node, access: Callable[[Any], Right]) -> None:
        super().__init__(node, access)
        self.csrf_exempt = True  # it refuses other sites itself. Django's decorators copy this from the instance

    def __call__(self, request: Any, *_: object, **__: object) -> Any:
        right, answer = self._access(request), _NO_ACCESS
        if _grants_access(right):
            sent = {name.lower(): value for name, value in request.headers.items()}
            query, body = request.META.get("QUERY_STRING", ""), request.read(_BODY_MAX + 1)
            answer = wait(self._answer(_Request(request.method, request.path.encode(), query, sent, body), right))
        response = importlib.import_module("django.http").HttpResponse
        return response(answer.body, status=answer.status, headers=dict(answer.headers()))
