"""Serves Yjs documents to editors such as Tiptap, at any node and worker. docs/guides/collaboration.md is the guide.

It needs pycrdt, which the extra `yjs` installs.
"""

import asyncio
import contextlib
import inspect
import json
import logging
import time
from collections import deque
from collections.abc import Awaitable, Callable, Collection, MutableMapping
from typing import Any, Literal, TypeAlias
from urllib.parse import urlsplit

try:
    import pycrdt
except ImportError as lack:
    raise ImportError("dunlin.yjs needs pycrdt; run: pip install pycrdt") from lack

from . import _yjs_wire as wire
from ._collections import Map
from ._errors import Error
from ._gate import AsgiGate
from ._life import Part
from ._object import Ephemeral, Object
from ._space import Space
from ._watch import Change, Watch
from ._yjs_compaction import Upkeep, offer_work
from ._yjs_store import Document, Erased, Replica, Stored, readable_copy
from ._yjs_store import Marker as Marker  # noqa: PLC0414

__all__ = ["Document", "Endpoint", "aerase", "aload", "asave", "erase", "load", "save"]

log = logging.getLogger("dunlin")

_Right: TypeAlias = Literal["read", "write"] | None
_Message: TypeAlias = MutableMapping[str, Any]
_Send: TypeAlias = Callable[[_Message], Awaitable[None]]
_Receive: TypeAlias = Callable[[], Awaitable[_Message]]

_NAME_BYTES_MAX = 250
_DOCUMENT_BYTES_MAX = 32 << 20
_AWARENESS_BYTES_MAX, _CLIENTS_PER_CONNECTION = 8 << 10, 16
_AWARENESS_LIFE = 60  # seconds; Yjs renews it every 15
_AUTHORIZE_EVERY = 30
_PAUSE_PER_THOUSAND = 0.005  # seconds between the steps of a room, while its updates wait for a compaction
_BACKLOG_FACTOR, _BACKLOG_LEAST = 4, 1 << 20  # the stored updates may have so many times `max_bytes`, or so many bytes
_BYTES_PER_UPDATE = 64  # what a stored update costs beside its content
_GOING_AWAY, _RIGHT_CHANGED, _TRY_AGAIN = 1001, 1008, 1013  # y-websocket connects again after these
_BAD_DATA, _NOT_ALLOWED, _NO_SUCH_NAME, _ERASED, _TOO_LARGE = 4400, 4403, 4404, 4410, 4413  # and gives up after these


def _save(stored: Stored, update: bytes) -> None:
    upkeep = Upkeep(replica := Replica(stored))
    upkeep.note(replica.add(update, may_be_known=True))
    upkeep.finish()


def load(space: Space, name: str) -> "pycrdt.Doc[Any]":
    """A copy of the document, for example to index its text. It is empty if there is none."""
    return readable_copy(Stored.open(space, name))


def save(space: Space, name: str, update: bytes) -> None:
    """Adds an update to the document, such as `doc.get_update()` of a changed copy. Its editors get it at once."""
    _save(Stored.open(space, name), update)


def erase(space: Space, name: str) -> None:
    """Erases the document for good. A marker stays, so that no editor can bring it back."""
    Stored.open(space, name).erase()


async def aload(space: Space, name: str) -> "pycrdt.Doc[Any]":
    """`load` for asyncio."""
    return readable_copy(await Stored.aopen(space, name))


async def asave(space: Space, name: str, update: bytes) -> None:
    """`save` for asyncio."""
    _save(await Stored.aopen(space, name), update)


async def aerase(space: Space, name: str) -> None:
    """`erase` for asyncio."""
    (await Stored.aopen(space, name)).erase()


class _Visitors(Object, name="yjs_awareness"):
    states: Map[int, Ephemeral[bytes]]
    """By the client: when it was heard, its clock, and its JSON."""


class _Closed(Exception):
    def __init__(self, code: int, reason: str = "") -> None:
        super().__init__(reason)
        self.code = code

    async def tell(self, send: _Send) -> None:
        reason = str(self).encode()[:120].decode(errors="ignore")
        with contextlib.suppress(OSError, RuntimeError, Error):  # the client may have left first, or the disk fails
            await send({"type": "websocket.close", "code": self.code, "reason": reason})


class _Connection:
    def __init__(self, may_write: bool, unsent_max: int) -> None:
        self.may_write = may_write
        self.clocks: dict[int, int] = {}  # of the clients for which it speaks
        self.repeats_due = 0  # y-websocket sends back each awareness message that it gets
        self._has_warned = False
        self._unsent: deque[bytes] = deque()
        self._room_left = unsent_max
        self._has_work = asyncio.Event()
        self._end: asyncio.Future[_Closed] = asyncio.get_running_loop().create_future()

    def post(self, message: bytes) -> None:
        self.repeats_due += message[0] == wire.AWARENESS
        self._room_left -= len(message)
        if self._room_left < 0:
            return self.close(_TRY_AGAIN, "this client reads too slowly")
        self._unsent.append(message)
        return self._has_work.set()

    def close(self, code: int, reason: str) -> None:
        if not self._end.done():
            self._end.set_result(_Closed(code, reason))

    def warn_of_awareness(self) -> None:
        if not self._has_warned:
            log.warning("an awareness state of Yjs is left out: a connection may have 16 of 8 KiB each; send a link instead of an image")
        self._has_warned = True

    async def until_closed(self) -> None:
        raise await self._end

    async def send_all(self, send: _Send) -> None:
        while await self._has_work.wait():
            self._has_work.clear()
            while self._unsent:
                with contextlib.suppress(OSError, RuntimeError):  # the client has left, but its last edits may still be unread
                    try:
                        await send({"type": "websocket.send", "bytes": self._unsent[0]})
                    except Error as failure:  # the disk has not confirmed an edit, and the client must not miss a message
                        raise _Closed(_TRY_AGAIN, failure.code) from None
                self._room_left += len(self._unsent.popleft())


class _Room:
    """One document at one event loop, while it has connections."""

    def __init__(self, stored: Stored, visitors: _Visitors) -> None:
        space, document, marker = stored
        self.connections: set[_Connection] = set()
        self.is_over = False
        self._document, self._states = document, visitors.states
        self._told: dict[int, wire.Awareness] = {}
        self.replica = Replica(stored, lambda news: self._post(wire.encoded(wire.SYNC, wire.UPDATE, news)))
        self._upkeep = Upkeep(self.replica)
        self._follow_awareness()
        steps = ((document, self._follow_document), (marker, self._follow_document), (visitors, self._follow_awareness))
        self._tasks = [asyncio.create_task(self._follow(space.watch(one), step)) for one, step in steps]

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        with contextlib.suppress(Error):  # the job of the last round does it, or the next editor
            if not self.is_over:
                self._upkeep.finish()

    def add(self, update: bytes, *, may_be_known: bool) -> None:
        if update != wire.NOTHING:
            self._upkeep.begin_round()
            self._upkeep.note(self.replica.add(update, may_be_known=may_be_known))
            self._upkeep.keep_short()

    def _post(self, message: bytes) -> None:
        for one in self.connections:
            one.post(message)

    async def _follow(self, watch: Watch[Change], step: Callable[[], None]) -> None:
        ending = _Closed(_GOING_AWAY, "the node has stopped")
        try:
            with watch:
                async for _ in watch:
                    step()
                    if thousands := len(self.replica.sizes) // 1000:  # a step lists all stored updates
                        await asyncio.sleep(thousands * _PAUSE_PER_THOUSAND)
        except _Closed as closed:
            ending = closed
        except Error as failure:
            ending = _Closed(_TRY_AGAIN, failure.code)
        finally:
            self.is_over = True
            for one in self.connections:
                one.close(ending.code, str(ending))

    def _follow_document(self) -> None:
        self.replica.follow()
        if self.replica.is_erased:
            raise _Closed(_ERASED, "the document was erased")

    def _follow_awareness(self) -> None:
        present = {}
        for client, stored in self._states.copy().items():
            source = wire.Reader(stored or b"\0")
            if source.number() > time.time() - _AWARENESS_LIFE:
                present[client] = wire.Awareness(client, source.number(), source.part())
            else:  # its node has failed
                self._states.pop(client, None)
        news = [one for client, one in present.items() if self._told.get(client) != one]
        news += [one._replace(json=b"null") for client, one in self._told.items() if client not in present]
        self._told = present
        if news:
            self._post(wire.awareness_message(news))

    def greet(self, new: _Connection) -> None:
        self.connections.add(new)
        new.post(wire.encoded(wire.SYNC, wire.STEP_1, self.replica.state()))
        self.tell_awareness(new)

    def tell_awareness(self, to: _Connection) -> None:
        self._follow_awareness()
        if self._told:
            to.post(wire.awareness_message(self._told.values()))

    def take_awareness(self, sender: _Connection, data: bytes) -> bool:
        """Returns whether it has news. A client also repeats the states of others, which are then not newer."""
        has_news = False
        for one in wire.read_awareness(data):
            known = self._told.get(one.client)
            if one.json == b"null":
                if sender.clocks.pop(one.client, None) is not None:
                    self._states.pop(one.client, None)
                    has_news = True
            elif not known or known.clock < one.clock:
                if len(one.json) > _AWARENESS_BYTES_MAX or len({one.client, *sender.clocks}) > _CLIENTS_PER_CONNECTION:
                    sender.warn_of_awareness()  # its edits must still arrive
                    continue
                json.loads(one.json.decode(), parse_constant=int)  # the other clients would throw
                sender.clocks[one.client] = one.clock
                self._states[one.client] = wire.encoded(int(time.time()), one.clock, one.json)
                has_news = True
        if has_news:
            self._follow_awareness()
        return has_news

    def part_with(self, old: _Connection) -> None:
        """A client may have connected elsewhere meanwhile, and has a later clock then."""
        self.connections.discard(old)
        with contextlib.suppress(Error):
            for client, clock in old.clocks.items():
                if client in self._told and self._told[client].clock == clock:
                    self._states.pop(client, None)


def _name_in(scope: _Message) -> str:
    """The path behind the mount point. `root_path` ends with that point, and `path` may lack the prefix of a proxy."""
    path, root = scope["path"] + "/", scope.get("root_path", "")
    mount = root.removeprefix(scope.get("app_root_path", root))  # only Starlette tells the two apart
    prefix = next((one for one in (root, root.rstrip("/"), mount) if path.startswith(one + "/")), None)
    endings = [root[at:] for at, letter in enumerate(root) if letter == "/"]
    if prefix is None or (not prefix and any(path.startswith(one + "/") for one in endings if one != "/")):
        log.error("the Yjs endpoint cannot tell the name in %r: let the path begin with root_path=%r", path[:200], root)
        raise _Closed(_NO_SUCH_NAME, "the path does not begin with the root_path of the server")
    name: str = path[len(prefix) + 1 : -1]
    if not 0 < len(name.encode()) <= _NAME_BYTES_MAX:
        raise _Closed(_NO_SUCH_NAME, f"the name of a document has 1 to {_NAME_BYTES_MAX} bytes")
    return name


class Endpoint:
    """An ASGI application for the clients `y-websocket`. The rest of the path is the name of the document.

    Args:
        space: A node, or one of its spaces.
        authorize: Gets the ASGI scope and the name, and returns "write", "read" or None. It may be async. It is asked
            again every 30 seconds.
        origins: Further sites whose pages may connect, such as "https://app.example.com".
        max_bytes: The size of a stored document, and of a message; at most 32 MiB.
        max_rate: Messages a second from one connection. Further ones wait. Repeats of the awareness of others do not count.
    """

    def __init__(
        self,
        space: Space,
        *,
        authorize: Callable[[_Message, str], _Right | Awaitable[_Right]],
        origins: Collection[str] = (),
        max_bytes: int = 8 << 20,
        max_rate: float = 200,
    ) -> None:
        if not callable(authorize):
            raise TypeError(f"authorize={authorize!r}: pass a function of the scope and the name")
        if isinstance(origins, str):
            raise TypeError(f"origins={origins!r}: put it in a list")
        if not 0 < max_bytes <= _DOCUMENT_BYTES_MAX or not max_rate > 0:
            raise ValueError(f"max_bytes={max_bytes} and max_rate={max_rate}: both must be positive, and a document has at most 32 MiB")
        self._space, self._authorize, self._origins = space, authorize, frozenset(origins)
        self._max_bytes, self._max_rate = max_bytes, max_rate
        self._rooms: dict[tuple[asyncio.AbstractEventLoop, str], _Room] = {}
        self._gated = AsgiGate(self._answer, space._of.life) if isinstance(space._of, Part) else self._answer
        offer_work(space)

    async def __call__(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        await self._gated(scope, receive, send)

    async def _answer(self, scope: _Message, receive: _Receive, send: _Send) -> None:
        if scope["type"] == "http":
            await send({"type": "http.response.start", "status": 426, "headers": [(b"content-type", b"text/plain")]})
            await send({"type": "http.response.body", "body": b"This address takes only WebSockets.\n"})
        if scope["type"] != "websocket" or (await receive())["type"] != "websocket.connect":
            return
        try:
            name = _name_in(scope)
            if not (self._allows_origin(scope) and (right := await self._right(scope, name))):
                raise _Closed(_NOT_ALLOWED, "you may not open this document")
        except _Closed as closed:
            with contextlib.suppress(OSError):
                await send({"type": "websocket.accept"})  # a page gets no code if the handshake fails
            await closed.tell(send)
            return
        try:
            await self._serve(scope, name, right, receive, send)
        except _Closed as closed:
            await closed.tell(send)

    def _allows_origin(self, scope: _Message) -> bool:
        """A browser sends the user's cookies also from the pages of other sites."""
        headers = {name: value.decode("latin-1") for name, value in scope["headers"]}
        origin = headers.get(b"origin")
        if origin is None or origin in self._origins or urlsplit(origin).netloc == headers.get(b"host"):
            return True
        log.warning("a page of %r may not connect to the Yjs endpoint; if it is yours, add it to `origins`", origin[:200])
        return False

    async def _right(self, scope: _Message, name: str) -> _Right:
        right = self._authorize(scope, name)
        right = await right if inspect.isawaitable(right) else right
        if right and right not in ("read", "write"):
            raise TypeError(f"`authorize` has returned {right!r}; return 'write', 'read' or None")
        return right

    async def _serve(self, scope: _Message, name: str, right: _Right, receive: _Receive, send: _Send) -> None:
        try:
            stored, visitors = await Stored.aopen(self._space, name), await self._space.aopen(_Visitors, name)
        except Error as failure:
            raise _Closed(_TRY_AGAIN, failure.code) from None
        await send({"type": "websocket.accept"})
        if stored.marker.is_set:
            raise _Closed(_ERASED, "the document was erased")
        place = asyncio.get_running_loop(), name
        room = self._rooms.get(place)
        if not room or room.is_over:
            room = self._rooms[place] = _Room(stored, visitors)
        own = _Connection(right == "write", 3 * max(self._max_bytes, room.replica.stored_bytes))
        work = (self._receive_all(room, own, receive), own.send_all(send), self._check_right(scope, name, own), own.until_closed())
        tasks = list(map(asyncio.create_task, work))
        try:
            room.greet(own)
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            failures = [error for task in done if (error := task.exception()) and not isinstance(error, OSError)]
            if failures:
                raise failures[0]
        finally:
            for task in tasks:
                task.cancel()
            room.part_with(own)
            if not room.connections:
                room.close()
                if self._rooms.get(place) is room:
                    del self._rooms[place]

    async def _check_right(self, scope: _Message, name: str, own: _Connection) -> None:
        """A client whose right has changed connects again, and so sends the edits that were refused."""
        while True:
            await asyncio.sleep(_AUTHORIZE_EVERY)
            if (right := await self._right(scope, name)) != ("write" if own.may_write else "read"):
                raise _Closed(_RIGHT_CHANGED if right else _NOT_ALLOWED, "the rights have changed")

    async def _receive_all(self, room: _Room, own: _Connection, receive: _Receive) -> None:
        free_at = time.monotonic()  # when the messages so far would have ended at the allowed rate
        while (message := await receive())["type"] == "websocket.receive":
            data = message.get("bytes") or b""
            if len(data) > self._max_bytes:
                raise _Closed(_TOO_LARGE, f"a message has at most {self._max_bytes} bytes")
            try:
                await self._space.aready()
                cost = len(data) / self._max_bytes + self._take(room, own, wire.Reader(data))
            except Erased:
                raise _Closed(_ERASED, "the document was erased") from None
            except (ValueError, RecursionError) as failure:
                raise _Closed(_BAD_DATA, str(failure)) from None
            except Error as failure:
                raise _Closed(_TRY_AGAIN, failure.code) from None
            now = time.monotonic()
            free_at = max(free_at, now) + cost
            await asyncio.sleep(max(0, free_at - now - 2))

    def _take(self, room: _Room, own: _Connection, message: wire.Reader) -> float:
        """Returns the seconds that the message and its answer take at the allowed rate."""
        kind, cost = message.number(), 1 / self._max_rate
        if kind == wire.AWARENESS and not room.take_awareness(own, message.part()) and own.repeats_due:
            own.repeats_due -= 1
            return 0
        if kind == wire.QUERY_AWARENESS:
            room.tell_awareness(own)
        if kind != wire.SYNC:
            return cost
        step, data = message.number(), message.part()
        if step == wire.STEP_1:
            wire.read_state_vector(data)
            own.post(answer := wire.encoded(wire.SYNC, wire.STEP_2, room.replica.since(data)))
            return cost + len(answer) / self._max_bytes
        if not own.may_write:
            if step == wire.UPDATE:
                own.post(wire.encoded(wire.AUTH, 0, b"you may only read this document"))
        else:
            self._require_room(room.replica, data)
            room.add(data, may_be_known=step == wire.STEP_2)
        return cost

    def _require_room(self, replica: Replica, update: bytes) -> None:
        """A full document still takes an update that only deletes."""
        inserts = not update.startswith(b"\0")
        if inserts and replica.size_exceeds(self._max_bytes) and not replica.would_fit(update, self._max_bytes):
            raise _Closed(_TOO_LARGE, f"a document has at most {self._max_bytes} bytes")
        backlog = replica.stored_bytes + _BYTES_PER_UPDATE * len(replica.sizes)
        if backlog > max(_BACKLOG_FACTOR * self._max_bytes, _BACKLOG_LEAST) * (1 if inserts else 2):
            raise _Closed(_TRY_AGAIN, "the document waits for its compaction; see `dunlin health`")
