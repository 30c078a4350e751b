"""The programs of test_kills.py, which run on the folder `state`, and the model of what they must leave there.

    killed_worker.py work RUN KIND...    makes changes until it is killed
    killed_worker.py check SECONDS       prints what is still wrong after so many seconds

A lane is a thread or a task that makes the steps 1, 2, 3 and so on of one kind, on objects of its own. A step is one
statement or call. The lane notes in a shared mapping which step it has begun, and which has returned.
"""

import asyncio
import inspect
import itertools
import mmap
import os
import random
import reprlib
import struct
import sys
import threading
import time
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import dunlin

BURST = 32  # steps of the kind `large`, which together are more than a ring holds
LARGE = 300_000  # bytes
BULK = 5  # objects
STEPS_IN_A_SPACE = 100
# A call may end so while other workers are killed. Its step may then have been made or not, and its lane ends.
UNSURE = (dunlin.NoMajority, dunlin.TimedOut, dunlin.NoHolder, dunlin.UnknownOutcome)


class KeptThing(dunlin.Object):
    count: dunlin.Counter
    number: int
    title: str
    is_odd: bool
    tags: dunlin.Set[int]
    prices: dunlin.Map[str, int]
    lines: dunlin.List[int]
    story: dunlin.Text
    stock: dunlin.BoundedCounter
    outline: dunlin.Tree[int]


class KeptMember(dunlin.Object):
    title: dunlin.Unique[str]


class KeptBalance(dunlin.Object, transactional=True):
    number: int


class KeptInShard(dunlin.Object):
    count: dunlin.Counter


class Program:
    """For each kind, a method makes step n. The function `after_KIND` says which objects there are after n steps."""

    def __init__(self):
        self.node = node = dunlin.Node(data="state")
        self.shards = node.sharded("shards", shards=2)
        self.shards.declare(KeptInShard)
        self.held = {}

        @self.shards.function
        def add(here: dunlin.Space, key: str) -> None:
            here.open(KeptInShard, key).count += 1

        @node.queue("jobs").work(pauses=(0.01, 0.01))
        def note(job):
            node.open(KeptThing, job.payload).number = 1

        self.add_in_shard = add
        node.start()

    def fields(self, lane, n):
        if lane not in self.held:
            self.held[lane] = self.node.open(KeptThing, lane)
        thing = self.held[lane]
        match n % 10:
            case 0: thing.count += 1
            case 1: thing.number = n
            case 2: thing.title = str(n)
            case 3: thing.is_odd = n // 10 % 2 == 1
            case 4: thing.tags.add(n)
            case 5: thing.prices[str(n)] = n
            case 6: thing.lines.append(n)
            case 7: thing.story += "x"
            case 8: thing.stock.deposit(1)
            case 9: thing.outline.add(str(n), n)

    def atomics(self, lane, n):
        left, right = self.node.open_many(KeptThing, [f"{lane}/left", f"{lane}/right"])
        with self.node.atomic():
            left.count += 1
            right.count -= 1
            right.number = n

    def calls(self, lane, n, cls=KeptThing):
        kept, erased = f"{lane}/{(n - 1) // 4}", f"{lane}/erased{(n - 1) // 4}"
        match n % 4:
            case 1: self.node.create(cls, kept, title=kept)
            case 2: self.node.update(self.node.get(cls, kept), title=f"new {kept}")
            case 3: self.node.create(cls, erased, title=erased)
            case 0: self.node.erase(self.node.get(cls, erased))

    def unique(self, lane, n):
        self.calls(lane, n, KeptMember)

    def bulk(self, lane, n):
        keys = [f"{lane}/{(n - 1) // 3}.{k}" for k in range(BULK)]
        match n % 3:
            case 1: self.node.create_many(KeptThing, [{"key": key, "number": 1} for key in keys])
            case 2: self.node.update_many(self.node.open_many(KeptThing, keys), number=2)
            case 0: self.node.erase_many(self.node.open_many(KeptThing, keys[1:]))

    def named(self, lane, n):
        self.node.space("named").open(KeptThing, lane).count += 1

    def new_spaces(self, lane, n):
        self.node.space(f"{lane}-{(n - 1) // STEPS_IN_A_SPACE}").open(KeptThing, lane).count += 1

    def jobs(self, lane, n):
        self.node.queue("jobs").push(f"{lane}/{n}")

    def shard_calls(self, lane, _):
        self.add_in_shard(lane)

    def transactions(self, lane, n):
        def move():
            for key, number in (f"{lane}/left", n), (f"{lane}/right", -n):
                self.node.get_or_create(KeptBalance, key)[0].number = number

        self.node.transact(move)

    def large(self, lane, n):
        thing = self.node.open(KeptThing, lane)
        while True:
            try:
                thing.title = large_value(n)
            except dunlin.Overloaded:
                self.node.ready()
            else:
                return

    async def visits(self, lane, _):
        thing = await self.node.aopen(KeptThing, lane)
        thing.count += 1

    async def awaited_calls(self, lane, n):
        kept, erased = f"{lane}/{(n - 1) // 4}", f"{lane}/erased{(n - 1) // 4}"
        match n % 4:
            case 1: await self.node.acreate(KeptThing, kept, title=kept)
            case 2: await self.node.aupdate(await self.node.aget(KeptThing, kept), title=f"new {kept}")
            case 3: await self.node.acreate(KeptThing, erased, title=erased)
            case 0: await self.node.aerase(await self.node.aget(KeptThing, erased))

    def objects(self, spaces):
        """The fields of each object, by its space and key."""
        found = {}
        for name in spaces:
            if name == "shards":
                everything = [self.shards.all(KeptInShard)]
            elif name == "main":
                everything = [self.node.all(cls) for cls in (KeptThing, KeptMember, KeptBalance)]
            else:
                everything = [self.node.space(name).all(KeptThing)]
            for one in itertools.chain.from_iterable(each.objects() for each in everything):
                found[name, dunlin.key(one)] = dunlin.plain(one)
        return found


# ---- the model: the fields of each object, by its space and key


def large_value(n):
    return random.Random(n).randbytes(LARGE // 2).hex()


def after_fields(lane, n):
    count, number, title, is_odd, tags, prices, lines, story, stock, outline = (
        range(k or 10, n + 1, 10) for k in range(10)
    )
    fields = {
        "count": len(count),
        "number": number and number[-1],
        "title": title and str(title[-1]),
        "is_odd": is_odd and len(is_odd) % 2 == 0,
        "tags": list(tags),
        "prices": {str(k): k for k in prices},
        "lines": list(lines),
        "story": "x" * len(story),
        "stock": len(stock),
        "outline": [{"key": str(k)} for k in outline],
    }
    return {("main", lane): fields}


def after_atomics(lane, n):
    return {("main", f"{lane}/left"): {"count": n}, ("main", f"{lane}/right"): {"count": -n, "number": n}}


def after_calls(lane, n):
    titles = {f"{lane}/{k}": f"new {lane}/{k}" for k in range((n + 2) // 4)}
    if n % 2:
        key = f"{lane}/{n // 4}" if n % 4 == 1 else f"{lane}/erased{n // 4}"
        titles[key] = key
    return {("main", key): {"title": title} for key, title in titles.items()}


def after_bulk(lane, n):
    done = {("main", f"{lane}/{k}.0"): {"number": 2} for k in range(n // 3)}
    return done | {("main", f"{lane}/{n // 3}.{k}"): {"number": n % 3} for k in range(BULK)}


def after_new_spaces(lane, n):
    firsts = enumerate(range(0, n, STEPS_IN_A_SPACE))
    return {(f"{lane}-{k}", lane): {"count": min(n - first, STEPS_IN_A_SPACE)} for k, first in firsts}


def after_jobs(lane, n):
    return {("main", f"{lane}/{k}"): {"number": 1} for k in range(1, n + 1)}


def after_transactions(lane, n):
    return {("main", f"{lane}/left"): {"number": n}, ("main", f"{lane}/right"): {"number": -n}}


def after_large(lane, n):
    return {("main", lane): {"title": n and large_value(n)}}


def counted_in(space):
    return lambda lane, n: {(space, lane): {"count": n}}


KINDS: dict[str, Callable] = {
    "fields": after_fields,
    "atomics": after_atomics,
    "calls": after_calls,
    "unique": after_calls,
    "bulk": after_bulk,
    "named": counted_in("named"),
    "new_spaces": after_new_spaces,
    "jobs": after_jobs,
    "shard_calls": counted_in("shards"),
    "transactions": after_transactions,
    "large": after_large,
    "visits": counted_in("main"),
    "awaited_calls": after_calls,
}


class Lane(NamedTuple):
    run: str
    kind: str
    begun: int
    returned: int

    @property
    def name(self):
        return f"{self.run}.{self.kind}"

    def after(self, n):
        return without_empty(KINDS[self.kind](self.name, n))


def lanes():
    """Of all runs so far."""
    found = []
    for file in Path().glob("*.steps"):
        numbers = struct.iter_unpack("qq", file.read_bytes())  # none if the run was killed while it made the file
        found += [Lane(file.stem, kind, *pair) for kind, pair in zip(KINDS, numbers, strict=False)]
    return found


def comparable(name, value):
    if name == "outline":  # an export has a tree as it is stored
        return set(value["tree"]["edges"]) if isinstance(value, dict) else {item["key"] for item in value}
    return set(value) if name == "tags" else value


def without_empty(objects):
    def filled(fields):
        return {name: comparable(name, value) for name, value in fields.items() if value}

    return {place: values for place, fields in objects.items() if (values := filled(fields))}


def faults_in(objects, *, have_jobs_run):
    """Each lane must have made the steps that have returned. The one that it had begun is there wholly or not at all."""
    by_lane, faults = {}, []
    for place, fields in without_empty(objects).items():
        by_lane.setdefault(place[1].partition("/")[0], {})[place] = fields
    for lane in lanes():
        found, old, new = by_lane.pop(lane.name, {}), lane.after(lane.returned), lane.after(lane.begun)
        if lane.kind == "jobs" and not have_jobs_run:
            old = {}
        if found in (old, new):
            continue
        wrong = [at for at in sorted({*found, *old, *new}) if found.get(at) not in (old.get(at), new.get(at))]
        if wrong:
            at = wrong[0]
            faults.append(f"{lane}: {at} is {reprlib.repr(found.get(at))}, not {reprlib.repr(old.get(at))}")
        elif lane.kind not in ("bulk", "jobs"):  # a bulk call is no atomic, and jobs run in any order
            faults.append(f"{lane}: a part of the last step is missing")
    return faults + [f"nobody has made {list(objects)}" for objects in by_lane.values()]


# ---- the programs


def fail():
    traceback.print_exc()
    os._exit(1)


def work(run, *kinds):
    with Path(f"{run}.steps").open("w+b") as file:
        file.truncate(16 * len(KINDS))
        notes = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
    program = Program()

    def steps(kind):
        """Gives the arguments of each step, and the pause before it. The next round means that it has returned."""
        place, dice = 2 * list(KINDS).index(kind), random.Random(run + kind)
        for n in itertools.count(1):
            pause = 0.5 * (n % BURST == 1 and n > 1) if kind == "large" else dice.choice((0, 0, 0, 0.04))
            notes[place] = n
            yield (f"{run}.{kind}", n), pause
            notes[place + 1] = n

    def in_thread(kind):
        try:
            for arguments, pause in steps(kind):
                if pause:
                    time.sleep(pause)
                getattr(program, kind)(*arguments)
        except UNSURE:
            traceback.print_exc()
        except Exception:  # noqa: BLE001
            fail()

    async def in_task(kind):
        try:
            for arguments, pause in steps(kind):
                await asyncio.sleep(pause)
                await getattr(program, kind)(*arguments)
        except UNSURE:
            traceback.print_exc()
        except Exception:  # noqa: BLE001
            fail()

    async def main():
        awaited = [kind for kind in kinds if inspect.iscoroutinefunction(getattr(program, kind))]
        for kind in set(kinds) - set(awaited):
            threading.Thread(target=in_thread, args=[kind], daemon=True).start()
        await asyncio.gather(*map(in_task, awaited), asyncio.Event().wait())

    asyncio.run(main())


def check(seconds):
    """Jobs have yet to run, and shards to find their holders. test_next_read.py has what must be there at once."""
    program, until = Program(), time.monotonic() + float(seconds)
    spaces = {"main", "named", "shards"} | {space for lane in lanes() for space, _ in lane.after(lane.begun)}
    while True:
        try:
            faults = faults_in(program.objects(spaces), have_jobs_run=True)
        except UNSURE as failure:
            faults = [repr(failure)]
        if not faults or time.monotonic() > until:
            break
        time.sleep(0.2)
    print("\n".join(faults), end="")


if __name__ == "__main__":
    {"work": work, "check": check}[sys.argv[1]](*sys.argv[2:])
