"""A program for the Python package of 0.3. It prints "ok". Never edited: see README.md."""

import asyncio
import contextlib
import copy
import json
import pickle
import queue
from collections.abc import Iterator, MutableMapping, MutableSequence, MutableSet
from datetime import UTC, datetime, timedelta
from pathlib import Path

import dunlin


class Session(dunlin.Object):
    ends: dunlin.Expiry


class Line(dunlin.Object):
    count: dunlin.Counter


class Customer(dunlin.Object, name="customer"):
    name: str
    age: int
    height: float
    town: dunlin.Indexed[str]
    points: dunlin.Indexed[dunlin.Counter]
    coins: dunlin.BoundedCounter
    tags: dunlin.Set[str]
    sizes: dunlin.Map[str, int]
    cart: dunlin.Map[str, Line]
    stops: dunlin.List[int]
    lines: dunlin.List[Line]
    note: dunlin.Text


@contextlib.contextmanager
def raises(kind: type[Exception]) -> Iterator[None]:
    with contextlib.suppress(kind):
        yield
        raise AssertionError(f"no {kind.__name__}")


def numbers_and_texts(x: Customer) -> None:
    x.name, x.age, x.height = "Ada", 36, 2
    x.age = x.age + 1
    x.points += 3
    x.points -= 1
    assert json.dumps([x.name, x.age, x.height, x.points]) == '["Ada", 37, 2.0, 2]'
    assert isinstance(x.age, int) and isinstance(x.points, int) and isinstance(x.height, float)
    assert pickle.loads(pickle.dumps(x.age)) == copy.deepcopy(x.age) == 37
    with raises(TypeError):
        x.age += 1
    with raises(TypeError):
        x.points = 5
    del x.points
    x.coins.deposit(5)
    assert x.coins.try_spend(1) and x.coins.spend(amount=1, timeout=60) and not x.coins.spend(9)
    assert (x.points, x.coins, x.coins.available) == (0, 3, 3) and isinstance(x.coins, dunlin.BoundedCounter)
    x.note = "bird"
    x.note += "s"
    x.note.insert(index=0, inserted="a ")
    x.note.delete(index=6, count=1)
    x.note.splice(0, 1, "the")
    assert x.note.upper() == "THE BIRD" and isinstance(x.note, str) and isinstance(x.note, dunlin.Text)


def expiry(x: Session) -> None:
    x.ends.after(timedelta(days=1))
    x.ends.keep(time=1)
    assert x.ends.deadline > datetime.now(UTC) + timedelta(hours=1)
    x.ends.never()
    assert x.ends.deadline is None


def sets(x: Customer) -> None:
    tags = x.tags
    x.tags.add(value="a")
    x.tags.update("bc", ["d"])
    x.tags |= ["e"]
    x.tags -= {"b"}
    x.tags &= set("acde")
    x.tags ^= {"e", "f"}
    x.tags.discard(value="c")
    x.tags.remove("d")
    assert tags == tags.copy() == set(tags) == {"a", "f"} and 1 not in tags
    assert tags | {"z"} == tags.union("z") == {"a", "f", "z"} and tags & ["a"] == tags.intersection("a") == {"a"}
    assert tags - {"a"} == tags.difference("a") == {"f"} and {"a", "z"} - tags == {"z"}
    assert tags.issubset("afz") and tags.issuperset(other="a") and tags.isdisjoint("z") and tags > {"a"}
    assert tags.pop() in "af" and len(tags) == 1
    tags.clear()
    assert not tags and isinstance(tags, MutableSet) and isinstance(tags, dunlin.Set)


def maps(x: Customer) -> None:
    sizes = x.sizes
    x.sizes.update({"a": 1}, b=2)
    x.sizes |= {"c": 3}
    del sizes["c"]
    assert sizes.setdefault("a", default=9) == 1 and sizes.get("z", default=9) == sizes.pop(key="z", default=9) == 9
    assert sizes == sizes.copy() == {**sizes} == dict(sizes.items()) == {"a": 1, "b": 2}
    assert sizes.keys() == {"a", "b"} and sorted(sizes.values()) == [1, 2]
    assert sizes.pop("a") == 1 and sizes.popitem() == ("b", 2)
    with raises(KeyError):
        sizes["a"]
    assert x.cart["nails"].count == 0 and "nails" not in x.cart and x.cart.get("nails") is None
    x.cart["nails"].count += 1
    for line in [*x.cart.values(), x.cart.get("nails"), dict(x.cart.items())["nails"]]:
        line.count += 1
    assert x.cart.copy()["nails"].count == 4
    assert x.cart.pop("nails") == {"count": 4}
    sizes.clear()
    assert isinstance(sizes, MutableMapping) and isinstance(sizes, dunlin.Map)


def lists(x: Customer) -> None:
    stops = x.stops
    x.stops += [1, 2]
    stops.extend(values=(3, 4))
    stops.append(value=5)
    stops.insert(index=0, value=0)
    stops[1:3] = [7]
    stops[-1] = 6
    stops.remove(value=3)
    stops.move(old=0, new=1)
    assert stops == stops.copy() == [7, 0, 4, 6] and stops[::2] == [7, 4] and next(reversed(stops)) == 6
    stops.sort(key=abs, reverse=True)
    stops.reverse()
    del stops[0]
    assert stops.pop(index=0) == 4 and stops.index(7, start=0, stop=None) == stops.count(value=7) == 1
    assert stops + stops[:1] == [6, 7, 6] and isinstance(stops, MutableSequence) and isinstance(stops, dunlin.List)
    stops.clear()
    x.lines.new().count += 1
    x.lines.new(index=0).count += 2
    for line in x.lines:
        line.count += 1
    x.lines.sort(key=lambda line: line.count)
    assert [line.count for line in x.lines.copy()] == [line.count for line in x.lines[:]] == [2, 3]
    x.lines.remove(x.lines[0])
    assert dunlin.plain(x.lines) == dict(x)["lines"] == [{"count": 3}]


def changes(node: dunlin.Node) -> None:
    space = node.space("other")
    space.ready()
    x = space.open(cls=space.declare(Customer), key="bob")
    with space.watch(Customer, saved=True) as watch:
        with space.atomic() as change:
            x.points += 1
        assert watch.next(timeout=60) == dunlin.Change("bob", ["points"], False, False)
    change.saved()
    change.copies(count=2, timeout=60)
    with raises(KeyError), space.atomic():
        x.points += 1
        raise KeyError
    with contextlib.ExitStack() as stack:
        stack.enter_context(space.atomic())
        x.points += 1

    @contextlib.contextmanager
    def together() -> Iterator[None]:
        with space.atomic():
            yield

    with together():
        x.points += 1
    space.reach(token=space.receipt().token, timeout=60)
    space.reach(None)
    assert x.points == 3 and dunlin.key(x) == "bob" and space.name == "other" and x in {space.open(Customer, "bob")}
    assert isinstance(change, dunlin.Atomic) and isinstance(change, dunlin.Receipt) and isinstance(watch, dunlin.Watch)
    dunlin.erase(x)
    assert not dunlin.exists(x)


def queries(node: dunlin.Node) -> None:
    for points in range(1, 4):
        x = node.open(Customer, f"q{points}")
        x.town = "Oslo"
        x.points += points
    everybody = node.all(Customer)
    assert everybody.keys(prefix="q", after="q1", limit=1) == ["q2"] and everybody.count(prefix="q") == 3
    best = everybody.where(town="Oslo").order_by("points", descending=True)
    rows = best.skip(1).limit(1).rows()
    assert (rows, rows.first, rows.total) == ([dunlin.Row(key="q2", value=2)], 1, 3) and best.rank("q1") == 2
    assert best.after(rows[0]).rows() == best.at_least(1).at_most(1).rows() == [("q1", 1)]
    assert isinstance(everybody, dunlin.Objects) and isinstance(best, dunlin.Query) and isinstance(rows, dunlin.Rows)
    watch = best.watch()
    assert next(watch) == best.rows()
    watch.close()


def decisions(node: dunlin.Node) -> None:
    assert node.claim(kind="email", name="ada", holder="1", timeout=60) and not node.claim("email", "ada", "2")
    node.release_claim("email", "ada", "1")
    assert node.holder_of("email", "ada") is None and node.next_number(sequence="orders") == 1
    tea = node.stock("tea")
    tea.add(amount=3, order="delivery")
    assert tea.take(amount=2, order="first") and not tea.take(2, "second")
    tea.give_back(order="first")
    assert tea.left() == 3 and isinstance(tea, dunlin.Stock)
    with node.own("match", timeout=60) as first:
        first.store(b"round 4")
        assert first.valid and node.owner_of("match") == node.id and isinstance(first, dunlin.Ownership)
    first.ended()
    second = node.own("match")
    assert second.value == b"round 4" and second.token > first.token
    second.release()
    with raises(dunlin.NotOwner):
        first.store(b"")


def jobs(node: dunlin.Node) -> None:
    done: queue.Queue[dunlin.Job | str] = queue.Queue()
    mails = node.queue("mails")
    mails.work(concurrency=2, attempts=3, pauses=(1, 2), time_limit=60)(done.put)
    pushed = mails.push(payload="ada", delay=0.001)
    name, payload, due, attempt, error = done.get(timeout=60)
    assert (name, payload, due.tzinfo, attempt, error) == (pushed, "ada", UTC, 1, "")
    mails.remind(id="weekly", due=due + timedelta(days=1), payload="", period=timedelta(days=7)).saved()
    assert mails.cancel(id="weekly") and not mails.retry(id="weekly") and mails.failed(limit=5) == []
    node.every(name="tick", period=3600)(lambda: done.put("tick"))
    assert done.get(timeout=60) == "tick" and isinstance(mails, dunlin.Queue)


async def with_asyncio() -> None:
    node = dunlin.Node()
    lines = node.sharded("lines", shards=4, copies=1)
    lines.declare(Line)

    @lines.function
    def add(here: dunlin.Space, key: str, amount: int = 1) -> int:
        line = here.open(Line, key)
        line.count += amount
        return line.count

    @lines.function
    async def fail(here: dunlin.Space, key: str) -> None:
        raise ValueError(key)

    async with node.lifespan():
        async with await lines.awatch(Line) as watch:
            assert await add.within(60).acall("nails", amount=2) == 2 and (await anext(watch)).key == "nails"
        assert await asyncio.to_thread(add, "nails") == (await lines.aopen(Line, "nails")).count == 3
        assert await lines.all(Line).akeys() == ["nails"] and await lines.all(Line).acount() == 1
        assert (await lines.ashard_of("nails")).name.startswith("lines#")
        with raises(dunlin.CallFailed):
            await fail.acall("nails")
        x = await node.aopen(Customer, "ada")
        with node.atomic() as change:
            x.coins.deposit(1)
            x.points += 1
        await node.areach(change.token)
        assert await x.coins.aspend(1) and await node.aclaim("email", "ada", "1")
        assert await node.all(Customer).order_by("points").arows() == [("ada", 1)]
        async with await node.aown("match") as ownership:
            await ownership.astore(b"1")
    async with node:
        assert isinstance(lines, dunlin.Sharded) and isinstance(add, dunlin.ShardFunction)


def main() -> None:
    errors = [dunlin.BadCall, dunlin.BadType, dunlin.BadValue, dunlin.NoHolder, dunlin.NoMajority, dunlin.Overloaded]
    errors += [dunlin.Stopped, dunlin.TimedOut, dunlin.TooFewRights, dunlin.UnknownOutcome]
    assert all(issubclass(kind, dunlin.Error) for kind in errors)
    sizes = {"memory": 2**26, "node_memory": 2**27, "log_budget": 2**26, "save_delay": 0.01, "sync_deadline": 1}
    with dunlin.Node(data=Path("a"), workers=1, listen="127.0.0.1:0", name="a", zone="z", disk="d", **sizes) as node:
        for part in (numbers_and_texts, sets, maps, lists):
            part(node.open(Customer, "ada"))
        expiry(node.open(Session, "ada"))
        queries(node)
        decisions(node)
        jobs(node)
        assert node.is_ready and node.status()["name"] == "a" and "dunlin_" in node.metrics()
        peer = dunlin.Node(data="b", join=node.address, voters=3, announce=None, key_file=None)
        peer.space("other")
        peer.start()
        changes(node)
        peer.stop()
    asyncio.run(with_asyncio())
    print("ok")


main()
