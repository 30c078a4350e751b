"""Sharded spaces: each node holds only a share of the objects, and calls travel to the data (docs/guides/sharding.md)."""

import copy
import functools
import inspect
import typing
import weakref
from collections.abc import Callable, Coroutine, Sequence
from typing import Any, Concatenate, Generic, ParamSpec, Self, TypeVar, overload

from . import _native, _raised
from ._arguments import Duration, require_function, seconds, text
from ._attempt import Home, Scope, refuse_in_transaction
from ._dispatcher import Dispatcher, Handler, lending_place, log
from ._errors import CallFailed, Error, error
from ._life import Life, Part, running_loop
from ._located import checked
from ._object import Object, hints_of, is_snapshot, key, place_of, type_of
from ._origins import MAIN, is_kept_frozen, origin
from ._places import Handle, Place
from ._query import Objects, Source
from ._references import AnyKey, key_for
from ._rules import get_same, life_of, object_of, written
from ._space import Space, running_method
from ._transactional import MethodCall
from ._values import Codec, codec_of
from ._waiting import Steps, await_, twins, wait
from ._watch import Change, Watch

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T", bound=Object)
F = TypeVar("F", bound=Callable[..., Any])

used_in_shards: weakref.WeakSet[type[Object]] = weakref.WeakSet()  # the inspector keeps them out of main


def _encoded(codecs: Sequence[Codec], values: Sequence[object]) -> bytes:
    values = [checked(v, MAIN) if ' target "' in c.name else v for c, v in zip(codecs, values, strict=True)]
    return _native.join([(codec.kind, codec.to_native(value)) for codec, value in zip(codecs, values, strict=True)])


def _decoded(codecs: Sequence[Codec], data: bytes) -> list[Any]:
    found = _native.split(data)
    if [kind for kind, _ in found] != [codec.kind for codec in codecs]:
        raise error(
            "bad_call",
            "the function has other types at another node; declare it the same everywhere. "
            "If only the type of the result differs, the function has run",
        )
    return [codec.from_native(native) for codec, (_, native) in zip(codecs, found, strict=True)]


def _unless_late(function: Callable[..., Any]) -> Callable[..., Any]:
    """A call may have waited for a thread or for the loop, and its cancellation comes too late to stop the start."""

    def plain(may_begin: Callable[[], bool], *arguments: object) -> Any:
        if not may_begin():
            raise error("timed_out", "the call was dropped, because its caller may have timed out")
        return function(*arguments)

    async def coroutine(may_begin: Callable[[], bool], *arguments: object) -> Any:
        return await plain(may_begin, *arguments)

    return functools.wraps(function)(coroutine if inspect.iscoroutinefunction(function) else plain)


def _replicating(life: Life, function: Callable[..., Any]) -> Callable[..., Any]:
    """A shard function returns no token. So its holder waits for a second machine if a middleware promises that."""

    def replicate(here: Space, before: str) -> Steps[None]:
        if (made := here.receipt()).token != before:
            yield from made._replicated()

    def plain(here: Space, *arguments: object) -> Any:
        before = here.receipt().token if life.is_replicated else None
        result = function(here, *arguments)
        if before is not None:
            wait(replicate(here, before))
        return result

    async def coroutine(here: Space, *arguments: object) -> Any:
        before = here.receipt().token if life.is_replicated else None
        result = await function(here, *arguments)
        if before is not None:
            await await_(replicate(here, before))
        return result

    return functools.wraps(function)(coroutine if inspect.iscoroutinefunction(function) else plain)


class ShardFunction(Generic[P, R]):
    """Runs its function on a node that holds the key, at most once. Call it without the shard.

    A call raises NoHolder if it has not run, UnknownOutcome if it may have run, and CallFailed if the function has
    raised.
    """

    def __init__(self, part: Part[_native.Sharded], function: Callable[..., Any]) -> None:
        self._part = part
        self._name = function.__name__
        self._is_async = inspect.iscoroutinefunction(function)
        self._timeout: float = 10
        parameters = list(inspect.signature(function).parameters.values())[1:]
        self._signature = inspect.Signature(parameters)
        hints = typing.get_type_hints(function, include_extras=True)
        if not parameters or hints.get(parameters[0].name) is not str or "return" not in hints:
            raise error("bad_struct", f"declare it like `def {self._name}(here: Space, key: str, ...) -> None`")
        for one in parameters:
            if one.name not in hints or one.kind not in (one.POSITIONAL_ONLY, one.POSITIONAL_OR_KEYWORD):
                raise error(
                    "bad_struct",
                    f"the parameter '{one.name}' of '{self._name}' must be positional and have a type annotation",
                )
        self._arguments = [codec_of(hints[one.name]) for one in parameters]
        self._result = [] if hints["return"] is type(None) else [codec_of(hints["return"])]
        handler = Handler(
            _unless_late(_replicating(part.life, function)),
            lambda sent: (sent[2], Space(sent[0]), *_decoded(self._arguments, sent[1])),
            lambda result: _encoded(self._result, [result] if self._result else []),
        )

        def setup(node: _native.Node, dispatcher: Dispatcher) -> None:
            part.of(node).offer(self._name, dispatcher.mailbox, dispatcher.add(handler))

        part.life.set_up_shards(setup)

    def __call__(self, *arguments: P.args, **named: P.kwargs) -> R:
        if self._is_async and running_loop():
            raise error("bad_call", f"this would block the loop that must run it; use await {self._name}.acall(...)")
        with lending_place(), _raised.with_own_class():
            return wait(self._call(*arguments, **named))

    async def acall(self, *arguments: P.args, **named: P.kwargs) -> R:
        """The call for asyncio."""
        with _raised.with_own_class():
            return await await_(self._call(*arguments, **named))

    def within(self, timeout: Duration) -> Self:
        """The same function with another timeout than 10 s, in seconds."""
        other = copy.copy(self)
        other._timeout = seconds(timeout)
        return other

    def _call(self, *arguments: P.args, **named: P.kwargs) -> Steps[R]:
        refuse_in_transaction("a shard function")
        bound = self._signature.bind(*arguments, **named)
        bound.apply_defaults()
        data, key = _encoded(self._arguments, bound.args), text(bound.args[0], "key")
        answer = yield (yield from self._part.get()).call(self._name, key, data, self._timeout)
        return typing.cast(R, next(iter(_decoded(self._result, answer)), None))


class _RemoteMethod:
    """Runs a method at a holder. Its answer comes when the changes are saved there, and the other holders have them."""

    def __init__(self, sharded: "Sharded", cls: type[Object], code: Callable[..., Any]) -> None:
        hints = hints_of(code, cls)  # first, because it lets signature() pass names that are not defined yet
        parameters = list(inspect.signature(code).parameters.values())[1:]
        self._signature = inspect.Signature(parameters)
        try:
            if "return" not in hints or any(one.name not in hints or one.kind in _VARIADIC for one in parameters):
                raise TypeError(
                    "each parameter and the result need a type annotation, because they are sent to the node that holds the shard",
                )
            self._arguments = {one.name: codec_of(hints[one.name]) for one in parameters}
            self._result = [] if hints["return"] is type(None) else [codec_of(hints["return"])]
        except TypeError as problem:
            raise error("bad_struct", f"the method '{code.__name__}' of '{cls.__name__}': {problem}") from None

        self._sharded = sharded
        self._name = code.__name__
        handler = Handler(_unless_late(self._runner(cls, code)), tuple, bytes)

        def setup(node: _native.Node, dispatcher: Dispatcher) -> None:
            scope = sharded._part.of(node)
            _native.offer_method(scope, type_of(cls), self._name, dispatcher.mailbox, dispatcher.add(handler))

        sharded._part.life.set_up_shards(setup)

    def _runner(self, cls: type[Object], code: Callable[..., Any]) -> Callable[..., Any]:
        def plain(shard: _native.Space, field: _native.Field, sent: bytes) -> bytes:
            try:
                with Space(shard)._as_shard_of_method():
                    return self._success(code(object_of(cls, shard, field), **self._values(sent)))
            except Exception as failure:  # noqa: BLE001
                return _failure(failure)

        async def coroutine(shard: _native.Space, field: _native.Field, sent: bytes) -> bytes:
            try:
                with Space(shard)._as_shard_of_method():
                    return self._success(await code(object_of(cls, shard, field), **self._values(sent)))
            except Exception as failure:  # noqa: BLE001
                return _failure(failure)

        runner: Callable[..., Any] = coroutine if inspect.iscoroutinefunction(code) else plain
        runner.__name__ = f"{cls._name}.{code.__name__}"
        return runner

    def call(self, of: Object, arguments: tuple[object, ...], named: dict[str, object]) -> Steps[Any]:
        bound = self._signature.bind(*arguments, **named)
        bound.apply_defaults()
        data = _encoded(list(self._arguments.values()), list(bound.arguments.values()))
        scope = yield from self._sharded._scope()
        request = _native.call_method(scope, type_of(type(of)), key(of), self._name, data, life_of(of))
        done = yield from written(scope, key(of), request)
        if done.field and not is_kept_frozen(of):
            of._field = done.field
        outcome = done.outcome
        if outcome.startswith(b"y"):
            described, code, reason = _decoded(_RAISED, outcome)
            raise _raised.rebuild(described, error(code, reason))
        if outcome.startswith(b"s"):
            code, reason = _decoded(_FAILURE, outcome)
            if code in _SAYS_NOT_RUN:
                raise error("call_failed", f"the method has run, but a call inside it has failed with {code}")
            raise error(code, reason)
        return next(iter(_decoded(self._result, outcome[1:])), None)

    def _success(self, result: object) -> bytes:
        return b"=" + _encoded(self._result, [result] if self._result else [])

    def _values(self, data: bytes) -> dict[str, object]:
        return dict(zip(self._arguments, _decoded(list(self._arguments.values()), data), strict=True))


def _failure(raised: Exception) -> bytes:
    if isinstance(raised, Error) and raised.code and not isinstance(raised, CallFailed):
        return _encoded(_FAILURE, [raised.code, str(raised)])
    log.debug("a method has failed", exc_info=raised)
    named = f"{type(raised).__name__}: {raised}"[:1000].encode(errors="replace").decode()
    reason = str(raised) if isinstance(raised, Error) else f"{named}: the method has failed at the holder of its shard"
    return _encoded(_RAISED, [_raised.describe(raised), "call_failed", reason])


_VARIADIC = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD, inspect.Parameter.POSITIONAL_ONLY)
_SAYS_NOT_RUN = ("no_holder", "shard_busy")  # so the caller would repeat the method
_FAILURE = [codec_of(str)] * 2  # the code and the text
_RAISED = [codec_of(bytes), *_FAILURE]  # and before them, an exception of the program


def method(code: F) -> F:
    """Marks a method that changes its object. Called on a snapshot, it runs on the object itself.

    If the class names a sharded space, it runs at a holder. Its parameters and its result must then be values, and the
    snapshot on which it was called shows the object as it is afterwards.

    If the class is transactional, the method is a transaction, and runs at its caller. It may run several times,
    and each run gets its own copy of the containers and iterators among its arguments.
    """
    require_function(code)
    remotes: dict[type, _RemoteMethod] = {}

    def stored(of: Object) -> Steps[Object]:
        return get_same(type(of), shard_of_method(type(of), key(of)) or origin(of)[0], key(of), life_of(of))

    def remote_for(of: Object) -> _RemoteMethod | None:
        return None if shard_of_method(type(of), key(of)) else remotes.get(type(of))

    def plain(self: Object, *arguments: object, **named: object) -> Any:
        if self._dunlin_transactional:
            return MethodCall(self, code, arguments, named).run()
        if not is_snapshot(self):
            return code(self, *arguments, **named)
        if remote := remote_for(self):
            with lending_place():
                return wait(remote.call(self, arguments, named))
        return code(wait(stored(self)), *arguments, **named)

    async def coroutine(self: Object, *arguments: object, **named: object) -> Any:
        if self._dunlin_transactional:
            return await MethodCall(self, code, arguments, named).arun()
        if not is_snapshot(self):
            return await code(self, *arguments, **named)
        if remote := remote_for(self):
            return await await_(remote.call(self, arguments, named))
        return await code(await await_(stored(self)), *arguments, **named)

    marked: Any = functools.wraps(code)(coroutine if inspect.iscoroutinefunction(code) else plain)
    marked.dunlin_remotes = remotes
    return typing.cast(F, marked)


def shard_of_method(cls: type[Object], key: object, *, needs_atomic: bool = True) -> _native.Space | None:
    """The shard of the running method, if the object is in it. Outside of an atomic, calls give snapshots as usual."""
    method = running_method()
    if not (method and cls._dunlin_sharded and isinstance(key, str)) or method.has_ended:
        return None
    if needs_atomic and not method.is_in_atomic():
        return None
    if cls._dunlin_sharded._shard_name(key) != method.shard.name():
        raise error(
            "bad_call",
            f"{cls.__name__} {key!r:.80} is in another shard than the object of this method; give both keys the same "
            "part in braces, as in 'ada' and '{ada}/cart', or use get() and a method of it, outside of an atomic",
        )
    return method.shard


class _InShards(Place):
    """Calls go to a holder. Only those at a shard itself, in a shard function, stay there."""

    def __init__(self, sharded: "Sharded", cls: type[Object]) -> None:
        self._sharded, self._cls = sharded, cls

    def home(self, at: Handle) -> Steps[Home]:
        return self._sharded._scope() if isinstance(at, Part) else super().home(at)

    def scope(self, at: Handle, key: object = None) -> Steps[Scope]:
        return shard_of_method(self._cls, key) or (yield from self.home(at))

    def space_to_open(self, at: Handle, keys: list[str]) -> Steps[_native.Space]:
        if not isinstance(at, Part):
            return (yield from super().space_to_open(at, keys))
        shards = [shard_of_method(self._cls, key, needs_atomic=False) for key in keys]
        if not shards[0]:
            raise error(
                "bad_call",
                f"the objects of '{self._cls.__name__}' are in a sharded space, perhaps on other nodes; read one with get(), "
                "and change it with update() or in a method that has @dunlin.method",
            )
        return shards[0]

    def declare(self, at: Handle, kind: _native.Type) -> None:
        if not isinstance(at, Part):
            at.declare(kind)

    def watch(self, at: Handle, kind: _native.Type, saved: bool) -> Watch[Change]:
        if not isinstance(at, Part):
            return super().watch(at, kind, saved)
        if saved:
            raise error("bad_call", f"'{self._cls.__name__}' is sharded, so its watch cannot have saved=True; leave that out")
        return self._sharded.watch(self._cls)


class Sharded:
    """A space of which each node holds only some shards. `Node.sharded` gives one."""

    def __init__(self, life: Life, name: str, shards: int, copies: int) -> None:
        def make(node: _native.Node) -> _native.Sharded:
            made = node.sharded(name, shards, copies)
            made.note_change = lambda *change: life.shard_changes.add(self._part.native, *change)
            return made

        self._name = name
        self._part = Part(life, make)
        life.set_up_shards(lambda node, _: self._part.of(node))
        life.sharded[name] = self._part

    @overload
    def function(self, code: Callable[Concatenate[Space, P], Coroutine[Any, Any, R]]) -> ShardFunction[P, R]: ...
    @overload
    def function(self, code: Callable[Concatenate[Space, P], R]) -> ShardFunction[P, R]: ...
    def function(self, code: Callable[..., Any]) -> ShardFunction[..., Any]:
        """Decorates a function that takes the shard, the key, and further values. Every node must have it."""
        require_function(code)
        return ShardFunction(self._part, code)

    def declare(self, cls: type[T]) -> type[T]:
        """Makes a type known in all shards. Queries and watches need that on every node. It can decorate the class."""
        kind = type_of(cls)
        self._part.life.set_up_shards(lambda node, _: self._part.of(node).declare(kind))
        used_in_shards.add(cls)
        return cls

    def _place_of(self, cls: type[Object]) -> Place:
        return _InShards(self, cls)

    def _adopt(self, cls: type[Object]) -> None:
        """For a class that names this space."""
        self.declare(cls)
        if cls._dunlin_transactional:
            return
        for _, member in inspect.getmembers_static(cls, inspect.isfunction):
            if (remotes := getattr(member, "dunlin_remotes", None)) is not None:
                remotes[cls] = _RemoteMethod(self, cls, inspect.unwrap(member))

    def _declare_in_main(self, cls: type[Object]) -> None:
        """For a class whose objects are erased with those of this space."""
        self._part.life.set_up_shards(lambda node, _: node.space("main").declare(type_of(cls)))

    def _key_for(self, cls: type[Object], key: AnyKey) -> str:
        type_of(cls)  # refuses what is no class of objects
        return key_for(cls, key, MAIN)

    def _shard_name(self, key: str) -> str:
        return "{}#{}".format(*self._part.now().place_of(key))

    def _scope(self) -> Steps[_native.Sharded]:
        return self._part.get()

    def all(self, cls: type[T]) -> Objects[T]:
        """All objects of a class in all shards, to list, count or query them. It reads nothing yet."""
        place = place_of(cls)

        def scope() -> Steps[Scope]:
            return place.scope_in((yield from self._part.get()))

        return Objects(Source(cls, scope, MAIN))

    def _shard_of(self, key: str) -> Steps[Space]:
        """The shard that has this key. A node that does not hold the shard fetches it first."""
        return Space((yield (yield from self._part.get()).shard_of(key)))

    def _watch(self, cls: type[Object]) -> Steps[Watch[Change]]:
        """Reports the changes of all objects of a class, in all shards."""
        return Watch((yield (yield from self._part.get()).watch(type_of(cls))), Change._make)

    shard_of, ashard_of = twins(_shard_of)
    watch, awatch = twins(_watch)

    def open(self, cls: type[T], key: AnyKey) -> T:
        """The object with this key. A node that does not hold its shard fetches the whole shard first."""
        found = self.shard_of(name := self._key_for(cls, key)).open(cls, name)
        used_in_shards.add(cls)
        return found

    async def aopen(self, cls: type[T], key: AnyKey) -> T:
        """`open` for asyncio."""
        found = await (await self.ashard_of(name := self._key_for(cls, key))).aopen(cls, name)
        used_in_shards.add(cls)
        return found
