"""Decisions: what needs one winner, and therefore a majority of the voters. docs/guides/decisions.md has the rules."""

from typing import Self

from . import _native
from ._arguments import Duration, amount_of, seconds, typed
from ._attempt import refuse_in_transaction
from ._life import Life
from ._waiting import Steps, twins

TIMEOUT = 10


class Ownership:
    """This node owns a name until it releases it, or loses touch with the voters. A with statement releases it."""

    def __init__(self, native: _native.Ownership) -> None:
        self._native = native

    @property
    def valid(self) -> bool:
        """True on at most one node at a time. Once it is false, it stays false."""
        return self._native.valid()

    @property
    def token(self) -> int:
        """Greater than that of each earlier owner. Pass it to other systems, so that they can refuse an old one."""
        return self._native.token()

    @property
    def value(self) -> bytes:
        """What an owner has stored last."""
        return self._native.value()

    def _store(self, value: bytes, timeout: Duration = TIMEOUT) -> Steps[None]:
        """Leaves up to 64 KiB for the next owner. Raises NotOwner if the ownership has ended. `timeout` is in seconds.
        """
        refuse_in_transaction("store()")
        yield self._native.store(value, seconds(timeout))

    def _release(self, timeout: Duration = TIMEOUT) -> Steps[None]:
        """Frees the name. `timeout` is in seconds."""
        yield self._native.release(seconds(timeout))

    def _ended(self) -> Steps[None]:
        """Waits until the ownership has ended."""
        yield self._native.ended()

    store, astore = twins(_store)
    release, arelease = twins(_release)
    ended, aended = twins(_ended)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.arelease()


class Stock:
    """An exact amount. Each change has an order of your choice, and repeating it changes nothing.

    Each call raises NoMajority or TimedOut after `timeout` seconds. It may then still take effect, and is safe to
    repeat.
    """

    def __init__(self, life: Life, name: str) -> None:
        self._life = life
        self._name = name

    def _add(self, amount: int, order: str, timeout: Duration = TIMEOUT) -> Steps[None]:
        """Adds a delivery of 1 to 2**62. `order` is its id. Raises BadCall if that id has had another amount."""
        refuse_in_transaction("add()")
        yield (yield from self._life.started()).add_stock(self._name, amount_of(amount), order, seconds(timeout))

    def _take(self, amount: int, order: str, timeout: Duration = TIMEOUT) -> Steps[bool]:
        """Takes 1 to 2**62 for the order with this id. False if too little is left."""
        refuse_in_transaction("take()")
        node = yield from self._life.started()
        return bool((yield node.take_stock(self._name, amount_of(amount), order, seconds(timeout))))

    def _give_back(self, order: str, timeout: Duration = TIMEOUT) -> Steps[None]:
        """Gives back what this order has taken. The order can take nothing afterwards."""
        refuse_in_transaction("give_back()")
        yield (yield from self._life.started()).give_back_stock(self._name, order, seconds(timeout))

    def _left(self, timeout: Duration = TIMEOUT) -> Steps[int]:
        """How much is left."""
        return int((yield (yield from self._life.started()).stock_left(self._name, seconds(timeout))))

    add, aadd = twins(_add)
    take, atake = twins(_take)
    give_back, agive_back = twins(_give_back)
    left, aleft = twins(_left)


class Decisions:
    """These are methods of a Node."""

    _life: Life

    @typed
    def stock(self, name: str) -> Stock:
        """The stock with this name: 1 to 250 bytes of UTF-8. A new one is empty."""
        return Stock(self._life, name)

    def _claim(self, kind: str, name: str, holder: str, timeout: Duration = TIMEOUT) -> Steps[bool]:
        """True if this holder has the name now. At most one holder has a name of a kind.

        Like all decisions, it raises NoMajority or TimedOut after `timeout` seconds. It may then still take effect, and
        is safe to repeat.
        """
        refuse_in_transaction("claim()")
        return bool((yield (yield from self._life.started()).claim(kind, name, holder, seconds(timeout))))

    def _release_claim(self, kind: str, name: str, holder: str, timeout: Duration = TIMEOUT) -> Steps[None]:
        """Frees the name, if this holder has it. `timeout` is in seconds."""
        refuse_in_transaction("release_claim()")
        yield (yield from self._life.started()).release_claim(kind, name, holder, seconds(timeout))

    def _holder_of(self, kind: str, name: str, timeout: Duration = TIMEOUT) -> Steps[str | None]:
        """The holder that has claimed this name, or None. `timeout` is in seconds."""
        holder: str | None = yield (yield from self._life.started()).holder_of(kind, name, seconds(timeout))
        return holder

    def _next_number(self, sequence: str, timeout: Duration = TIMEOUT) -> Steps[int]:
        """A number from 1 that nobody else gets from this sequence. There may be gaps. `timeout` is in seconds."""
        return int((yield (yield from self._life.started()).next_number(sequence, seconds(timeout))))

    def _own(self, name: str, timeout: Duration | None = None) -> Steps[Ownership]:
        """Waits until this node owns the name. Raises TimedOut if another owner keeps it for `timeout` seconds."""
        refuse_in_transaction("own()")
        node = yield from self._life.started()
        return Ownership((yield node.own(name, None if timeout is None else seconds(timeout))))

    def _owner_of(self, name: str, timeout: Duration = TIMEOUT) -> Steps[str | None]:
        """The id of the node that owns the name, or None. `timeout` is in seconds."""
        owner: str | None = yield (yield from self._life.started()).owner_of(name, seconds(timeout))
        return owner

    claim, aclaim = twins(_claim)
    release_claim, arelease_claim = twins(_release_claim)
    holder_of, aholder_of = twins(_holder_of)
    next_number, anext_number = twins(_next_number)
    own, aown = twins(_own)
    owner_of, aowner_of = twins(_owner_of)
