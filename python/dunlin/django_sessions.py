"""A session engine for Django: `SESSION_ENGINE = "dunlin.django_sessions"` (docs/guides/django_sessions.md).

Sessions are objects in `main`. A log-out also leaves a tombstone, an empty file that all workers of the folder see even
if the erase cannot be made.
An erase does not affect a log-in that has not arrived, so the log-out of an unknown key is replicated in DjangoLogOuts.
"""
# Django has no annotations.
# mypy: disable-error-code="import-untyped, misc"

import contextlib
import hashlib
import importlib
import os
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.contrib.sessions.backends.base import CreateError, SessionBase, UpdateError
from django.core.exceptions import ImproperlyConfigured
from django.utils.module_loading import import_string

from . import Expiry, Map, Node, NotFound, Object, Receipt, Taken, _life, field
from ._rules import new_row, write
from ._slots import sync_folder
from ._tokens import USUAL_WAIT, level_with_peers
from ._waiting import wait

__all__ = ["DjangoLogOuts", "DjangoSession", "SessionStore"]

_SETTING = "DUNLIN_SESSION_NODE"
_ADVICE = f"set {_SETTING} to the dotted path of the site's dunlin.Node, such as 'mysite.store.node'"
_FOR_ONE_NODE = ("DUNLIN_DATA", "DUNLIN_LISTEN", "DUNLIN_JOIN", "DUNLIN_FOUNDERS")
_SAVE_WITHIN = 10  # gunicorn kills a worker that is silent for 30 s
_AGE_MAX = 100 * 365 * 86400
_TOMBSTONE_GRACE = 3600  # for a clock that steps, and for a new file whose time is not set yet
_SWEEP_EVERY = 3600
_UNKNOWN_PER_BUCKET = 128  # or made-up cookies could fill the disk

_nodes: dict[tuple[int, bool], Node] = {}  # by process, because a running node is of no use after a fork
_lock = threading.Lock()


class DjangoSession(Object, erase_wins=True):
    """Its key is the SHA-256 of the session key, so nothing that dunlin stores or logs can serve as a cookie."""

    data: str = field(secret=True)
    expires: Expiry


class DjangoLogOuts(Object):
    """Hashes of keys that had no session at their log-out. Its own key is their bucket: their first two digits."""

    unknown: Map[str, Expiry]


class SessionStore(SessionBase):
    """Django runs these methods in a thread for their async counterparts."""

    _session_key: str | None
    _missed_key: str | None = None  # its log-in may still arrive, so a log-out must cover it

    def exists(self, session_key: str | None) -> bool:
        return bool(session_key and _Entry(session_key).read() is not None)

    def load(self) -> Any:
        if self.session_key and (data := _Entry(self.session_key, is_expected=True).read()) is not None:
            return self.decode(data)
        self._missed_key, self._session_key = self.session_key, None
        return {}

    def create(self) -> None:
        self._session_key = self._get_new_session_key()
        self.save(must_create=True)
        self.modified = True

    def save(self, must_create: bool = False) -> None:
        if (key := self.session_key) is None:
            return self.create()
        data = self.encode(self._get_session(no_load=must_create))
        _Entry(key).write(data, min(max(self.get_expiry_age(), 0), _AGE_MAX), is_new=must_create)

    def delete(self, session_key: str | None = None) -> None:
        if key := (self.session_key or self._missed_key) if session_key is None else session_key:
            _Entry(key).erase()

    def cycle_key(self) -> None:
        """Django's own would carry the user over to the new key after a concurrent log-out."""
        self._get_session()
        old = self.session_key
        self.create()
        if old and not _Entry(old).erase():  # no client knows the new key yet
            self.clear()
            self.save()

    async def acycle_key(self) -> None:
        await sync_to_async(self.cycle_key)()

    @classmethod
    def clear_expired(cls) -> None:
        """Deletes old tombstones, and starts no node. The workers erase expired sessions by themselves."""
        if folder := _node()._life.folder:
            for bucket in folder.file("logged-out").glob("??"):
                _sweep(bucket)


class _Entry:
    """What is stored for one session key."""

    def __init__(self, session_key: str, *, is_expected: bool = False) -> None:
        """A key that `is_expected` comes from a cookie. Django deletes that if the log-in has not arrived."""
        self._node = node = _started_node()
        self._key = hashlib.sha256(session_key.encode(errors="surrogatepass")).hexdigest()
        folder = node._life.folder
        self._tombstone = folder.file(f"logged-out/{self._key[:2]}/{self._key}") if folder else None
        self._session = self._find()
        if is_expected and not self._session and not self._is_logged_out():
            wait(level_with_peers(node._now(), USUAL_WAIT))
            self._session = self._find()

    def _find(self) -> DjangoSession | None:
        try:
            return self._node.get(DjangoSession, self._key)
        except NotFound:
            return None

    def read(self) -> str | None:
        with contextlib.suppress(NotFound):  # another request has just erased it
            if self._session and self._is_logged_out():
                self._node.erase(self._session)  # so other machines learn of it too
            elif self._session:
                return self._session.data or None
        return None

    def write(self, data: str, age: float, *, is_new: bool) -> None:
        refusal = CreateError if is_new else UpdateError
        if self._is_logged_out() or is_new == bool(self._session):
            raise refusal
        try:
            with self._node.atomic():
                session = self._node.update(self._session, data=data) if self._session else self._create(data)
                session.expires.after(age)  # not a date, because a test may have frozen Python's clock
        except (NotFound, Taken):
            raise refusal from None
        self._publish()

    def _create(self, data: str) -> DjangoSession:
        """Django's keys are random, so this needs no claim, and works without a majority."""
        scope = self._node._now()
        made: DjangoSession = wait(write(DjangoSession, scope, "create_new", new_row(DjangoSession, scope, self._key, {"data": data})))[0]
        return made

    def erase(self) -> bool:
        """True if this call has ended the session."""
        is_first, deadline = False, None
        with contextlib.suppress(NotFound):  # another request has just erased it
            if self._session:
                is_first, deadline = not self._is_logged_out(), self._session.expires.deadline
        is_noted = not self._session and self._note_unknown()
        try:
            if self._tombstone and (self._session or is_noted):
                is_first &= _bury(self._tombstone, max(deadline.timestamp() if deadline else 0, time.time() + settings.SESSION_COOKIE_AGE))
        finally:  # on a full disk, the erase still reaches the other workers
            if self._session:
                with contextlib.suppress(NotFound):
                    self._node.erase(self._session)
            if self._session or is_noted:
                self._publish()
        if self._tombstone:
            _sweep_if_due(self._tombstone.parent)
        return is_first

    def _log_outs(self) -> DjangoLogOuts:
        return self._node.open(DjangoLogOuts, self._key[:2])

    def _note_unknown(self) -> bool:
        """False if the bucket is full."""
        unknown = self._log_outs().unknown
        if len(unknown) >= _UNKNOWN_PER_BUCKET:
            return False
        unknown[self._key].after(min(settings.SESSION_COOKIE_AGE, _AGE_MAX))
        return True

    def _is_logged_out(self) -> bool:
        return bool(self._tombstone and self._tombstone.exists()) or self._key in self._log_outs().unknown

    def _publish(self) -> None:
        space = self._node._now()
        receipt = Receipt(space.seal())  # without the site's changes in shards
        space.push()  # the change travels while the disk works
        receipt.saved(_SAVE_WITHIN)


def _bury(tombstone: Path, until: float) -> bool:
    """True if the file is new. Its time says how long some worker might still take the session for valid."""
    tombstone.parent.mkdir(0o700, parents=True, exist_ok=True)
    try:
        tombstone.touch(0o600, exist_ok=False)
        is_new = True
    except FileExistsError:
        is_new = False
    if tombstone.stat().st_mtime < until:  # an earlier log-out may have known a later deadline
        os.utime(tombstone, (until, until))
    sync_folder(tombstone.parent)
    return is_new


def _sweep_if_due(bucket: Path) -> None:
    """A busy site has thousands of tombstones in each bucket, which is too many to read at each log-out."""
    note = bucket.with_suffix(".swept")
    with contextlib.suppress(OSError):  # the log-out has succeeded; clearsessions reports such a fault
        if not note.exists() or abs(time.time() - note.stat().st_mtime) > _SWEEP_EVERY:
            note.touch(0o600)
            _sweep(bucket)


def _sweep(bucket: Path) -> None:
    for tombstone in bucket.glob("*"):
        with contextlib.suppress(FileNotFoundError):  # another worker was first
            if tombstone.stat().st_mtime + _TOMBSTONE_GRACE < time.time():
                tombstone.unlink()


# ---- the node


def _is_testing() -> bool:
    """Django's test runner and pytest-django both call setup_test_environment(), which sets this attribute."""
    return _life._is_testing or hasattr(getattr(sys.modules.get("django.test.utils"), "_TestState", None), "saved_data")


@contextlib.contextmanager
def _without_variables() -> Iterator[None]:
    """They may name the real folder and cluster. A node reads some when it is made, and others when it starts."""
    variables = {name: os.environ.pop(name) for name in list(os.environ) if name.startswith("DUNLIN_")}
    try:
        yield
    finally:
        os.environ.update(variables)


def _started_node() -> Node:
    node = _node()
    if node._life.node:
        return node
    if _is_testing():
        with _lock, _without_variables():
            node.start()
    elif (folder := node._life.folder) and not folder.file("").exists():
        folder.file("").mkdir(0o700, parents=True, exist_ok=True)
        folder.file(".gitignore").write_text("*\n")
    wait(node._life.started())
    return node


def _node() -> Node:
    which = os.getpid(), _is_testing()
    if which not in _nodes:
        named = _named_node()
        with _lock:
            if which not in _nodes:
                if _is_testing():
                    with _without_variables():
                        node = Node(data=":memory:")
                elif not (node := named or _own_node())._life._outside_tests[1]:
                    raise ImproperlyConfigured("the node for the sessions has no data folder; name one with `data` or DUNLIN_DATA")
                node.declare(DjangoSession)
                node.declare(DjangoLogOuts)
                _nodes[which] = node
    return _nodes[which]


def _named_node() -> Node | None:
    if (path := getattr(settings, _SETTING, None)) is None:
        if isinstance(urls := getattr(settings, "ROOT_URLCONF", None), str):
            importlib.import_module(urls)  # so that _own_node notices a Node of the views
        return None
    try:
        node = import_string(path) if isinstance(path, str) else None
    except ImportError as failure:
        raise ImproperlyConfigured(f"{path!r} cannot be imported: {failure}; {_ADVICE}") from failure
    if not isinstance(node, Node):
        raise ImproperlyConfigured(f"{path!r} is not the path of a dunlin.Node; {_ADVICE}")
    return node


def _own_node() -> Node:
    """Taking the site's Node unasked would let the order of imports decide where the sessions are."""
    shared = [name for name in _FOR_ONE_NODE if os.environ.get(name)]
    if shared and set(_life._described) - {node._life for node in _nodes.values()}:
        raise ImproperlyConfigured(f"this site has a dunlin.Node, and a second one for the sessions would also use {shared[0]}; {_ADVICE}")
    if "DUNLIN_DATA" in shared:
        return Node()
    if base := getattr(settings, "BASE_DIR", None):
        return Node(data=Path(str(base), "dunlin-sessions"))
    raise ImproperlyConfigured("the sessions need a data folder; define the setting BASE_DIR, or the environment variable DUNLIN_DATA")
