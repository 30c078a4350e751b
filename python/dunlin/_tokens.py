"""Tokens: the headers and cookies with which a client reads its own writes on another machine."""

import hashlib
import re
from collections.abc import Iterable
from typing import Any, TypeAlias

from . import _native
from ._dispatcher import log
from ._errors import Error, TimedOut
from ._life import Life
from ._shard_changes import TOKEN_LIFE
from ._waiting import Lasting, Pause, Steps, steady_time

USUAL_WAIT = 2
HEADER = "dunlin-token"
_NAMED_MAX = 8  # spaces beside `main`, because proxies refuse headers of more than 4 KiB
_READ_MAX = 32  # tokens of one request
_NAME, _TOKEN = f"{HEADER}(?:-[0-9a-f]{{8}})?", "[A-Za-z0-9_-]{1,64}"
_IN_HEADER = re.compile(rf"({_NAME})=({_TOKEN})(?:$|\.)")
_IN_COOKIE = re.compile(rf"(?:^|[;,] *)({_NAME})=({_TOKEN})(?=$|[;,])")
_PUBLIC = re.compile(r"(?:^|,)\s*(?:public\s*(?:$|,)|s-maxage=0*[1-9])", re.IGNORECASE)
Headers: TypeAlias = list[tuple[str, str]]


def _header_of(space: str) -> str:
    return HEADER if space == "main" else f"{HEADER}-{hashlib.sha256(space.encode()).hexdigest()[:8]}"


def level_with_peers(space: _native.Space, timeout: float) -> Steps[None]:
    """Fetches what the linked nodes have now. It usually takes one round trip, and gives up in silence."""
    poll, until = space.level_with_peers(), steady_time() + timeout
    try:
        while not poll.is_done() and steady_time() < until:
            yield Pause(0.001)
    finally:
        poll.cancel()


def _is_foreign(space: _native.Space, token: str, until: float) -> Steps[bool]:
    """A browser also sends the cookies of other applications on this host. But one of the two nodes may just be new."""
    while space.is_of_stranger(token) and not space.is_synced() and steady_time() < until:
        yield Pause(0.01)
    if space.is_of_stranger(token):
        yield from level_with_peers(space, until - steady_time())
    return space.is_of_stranger(token)


def _arrives(space: _native.Space, token: str, until: float) -> Steps[bool]:
    reaching = space.reach(token, max(until - steady_time(), 0))
    yield Lasting(reaching, None)
    try:
        reaching.result()
    except TimedOut:
        log.warning(
            "a change of another machine has not arrived in time, so a request goes on without it; "
            "that machine has crashed, or cannot be reached"
        )
        return False
    except Error:  # a bad token, or a fault that the application will meet too
        return False
    return True


def _space_of(life: Life, node: _native.Node, header: str) -> _native.Space | None:
    """None if this node does not hold it. Opening it then fetches its data."""
    known = life.space_of_header
    if header != HEADER and header not in known:
        headers = {name: one for one, name in known.items()}
        known = life.space_of_header = {headers.get(name) or _header_of(name): name for name in node.named_spaces()}
    name = "main" if header == HEADER else known.get(header)
    return node.held_space(name) if name else None


class Sent:
    """The tokens that a client has sent."""

    def __init__(self, headers: Headers, cookies: str) -> None:
        found = (_IN_HEADER.match(f"{name}={value}") for name, value in headers[:_READ_MAX])
        self.headers = {one[1]: one[2] for one in found if one}
        self.cookies: dict[str, str] = dict(_IN_COOKIE.findall(cookies)[-_READ_MAX:])  # the oldest first
        self.useless: set[str] = set()  # cookies for which each further request would wait in vain

    def reach(self, life: Life, timeout: float) -> Steps[None]:
        node = yield from life.started()
        until = steady_time() + timeout
        for name, token in self.cookies.items():
            if not (space := _space_of(life, node, name)):
                continue
            if token != self.headers.get(name) and (yield from _is_foreign(space, token, until)):
                if not space.is_synced():
                    self.useless.add(name)
            elif not (yield from _arrives(space, token, until)):
                self.useless.add(name)
        for name, token in self.headers.items():
            if token != self.cookies.get(name) and (space := _space_of(life, node, name)):
                yield from _arrives(space, token, until)


def tokens_for(life: Life, changed: set[str]) -> dict[str, str]:
    """By their headers. It sends the changes, so that the next request need not wait for the push_delay."""
    found, node = {}, life.node
    for name in ["main", *sorted((changed & life.spaces) - {"main"})[:_NAMED_MAX]]:
        if node and (space := node.held_space(name)) and (token := space.seal().token()):
            space.push()
            found[_header_of(name)] = token
    return found


def headers_for(tokens: dict[str, str], sent: Sent | None, given: Iterable[tuple[Any, Any]]) -> Headers:
    """What to add to the `given` headers of an answer. A shared cache would not keep a public one with a cookie."""
    dropped: list[str] = []
    if sent:
        older = [name for name in sent.cookies if name != HEADER and name not in tokens]
        surplus = len(older) + len(tokens.keys() - {HEADER}) - _NAMED_MAX
        dropped = sorted({*older[: max(surplus, 0)], *sent.useless} - tokens.keys())[: _NAMED_MAX + 1]
    if not (tokens or dropped) or _is_public(given):
        return [*tokens.items()]
    cookies = [f"{name}={token}; Max-Age={TOKEN_LIFE}" for name, token in tokens.items()]
    cookies += [f"{name}=; Max-Age=0" for name in dropped]
    return [*tokens.items(), *(("set-cookie", f"{one}; Path=/; HttpOnly; SameSite=Lax") for one in cookies)]


def _is_public(headers: Iterable[tuple[Any, Any]]) -> bool:
    texts = ([one if isinstance(one, str) else one.decode("latin-1") for one in pair] for pair in headers)
    return any(name.lower() == "cache-control" and _PUBLIC.search(value) for name, value in texts)
