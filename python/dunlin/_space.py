"""Spaces: where objects live."""

from typing import TypeVar

from . import _native
from ._life import Part
from ._object import Object, type_of
from ._origins import read_from
from ._query import Objects, Query, Source
from ._receipt import Atomic, Receipt
from ._values import Duration, require, seconds
from ._waiting import Steps, await_, only, twins, wait
from ._watch import Change, Watch

T = TypeVar("T", bound=Object)


class Space:
    """A set of objects with one history. A node is its own space `main`, and each shard is a space."""

    def __init__(self, of: Part[_native.Space] | _native.Space) -> None:
        self._of = of

    @property
    def name(self) -> str:
        return self._now().name()

    def open(self, cls: type[T], key: str) -> T:
        """The object with this key. One that was never written is empty. It waits only if it must read the file."""
        return self._local(cls, key) or wait(self._open(cls, key))

    async def aopen(self, cls: type[T], key: str) -> T:
        """`open` for asyncio."""
        return self._local(cls, key) or await await_(self._open(cls, key))

    def declare(self, cls: type[T]) -> type[T]:
        """Makes a type known before its first `open`, so that its objects expire. It can decorate the class."""
        of, kind = self._of, type_of(cls)
        if isinstance(of, Part):
            of.life.set_up(lambda *_: of.native.declare(kind))
        else:
            of.declare(kind)
        return cls

    def all(self, cls: type[T]) -> Objects[T]:
        type_of(cls)  # refuses what is no class of objects
        return Objects(Source(cls, self._get))

    def atomic(self) -> Atomic:
        """For a with statement. Inside, you may open objects, but not wait for anything else."""
        space = self._now()
        if not space.is_synced():  # open() cannot wait for the cluster inside
            wait(only(space.sync()))
        return Atomic(space)

    def receipt(self) -> Receipt:
        """Stands for all changes that this process has made in the space so far."""
        return Receipt(self._now().seal())

    def watch(self, what: type[Object] | Object, *, saved: bool = False) -> Watch[Change]:
        """Reports the changes of all objects of a class. For one object, the first report comes at once.

        With `saved`, a change is reported only when it is on disk.
        """
        if isinstance(what, Query):
            raise TypeError("watch() takes a class or an object; to watch a query, call its own watch()")
        if isinstance(what, Object):
            return Watch(_native.watch_object(what._field, saved), Change._make)
        return Watch(self._now().watch(type_of(what), saved), Change._make)

    def _reach(self, token: str | None, timeout: Duration = 5) -> Steps[None]:
        """Waits until the changes of a receipt's token have arrived here."""
        yield (yield from self._get()).reach(token or "", seconds(timeout))

    def _ready(self) -> Steps[None]:
        """Waits until the disk has caught up, after an Overloaded."""
        yield (yield from self._get()).ready()

    reach, areach = twins(_reach)
    ready, aready = twins(_ready)

    def _get(self) -> Steps[_native.Space]:
        return (yield from self._of.get()) if isinstance(self._of, Part) else self._of

    def _now(self) -> _native.Space:
        return self._of.now() if isinstance(self._of, Part) else self._of

    def _local(self, cls: type[T], key: str) -> T | None:
        """The hot path of each request. `_open` reports what is wrong with the arguments."""
        of = self._of
        try:
            if isinstance(of, Part):
                if not of.life.node:
                    return None
                of = of.native
            field = of.local(cls._type, key)  # type: ignore[arg-type]
        except (TypeError, AttributeError):
            return None
        return read_from(of, cls._of(field)) if field else None

    def _open(self, cls: type[T], key: str) -> Steps[T]:
        kind = type_of(cls)
        require(key, str)
        key.encode()  # names a lone surrogate
        space = yield from self._get()
        opened: T = read_from(space, cls._of((yield space.open(kind, key))))
        return opened
