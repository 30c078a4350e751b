"""A model of unique names, lives and cascades (lib/service/rules/). It visits every order of the steps of a few calls.

A call that never takes its next step has crashed, or is paused. Each rule of the design can be left out, and the model
must then find a fault.
"""

from typing import NamedTuple

import pytest

NODES = (0, 1)
VOIDS_MAX = 2  # two paused calls could void each other's voids until their deadlines


class Entry(NamedTuple):
    what: str  # begin, name, end, void or child
    life: str
    name: str = ""
    version: int = 0


class Holding(NamedTuple):
    life: str
    version: int  # 0 for a creation
    token: Entry | None
    stage: str = "pending"


class Call(NamedTuple):
    step: str
    node: int
    life: str = ""
    name: str = ""
    version: int = 0
    record: tuple = ()
    note: object = None


class World(NamedTuple):
    seen: tuple  # the entries that each node has
    causes: frozenset  # pairs of an entry and all that its author had seen
    records: tuple  # pairs of a name and its holdings
    calls: tuple

    def record(self, name):
        return dict(self.records).get(name, ())

    def decided(self, name, record):
        return self._replace(records=tuple(sorted((dict(self.records) | {name: record}).items())))

    def written(self, node, entry):
        if any(entry == known for known, _ in self.causes):
            return self.received(node, entry)
        return self.received(node, entry)._replace(causes=self.causes | {(entry, self.seen[node])})

    def received(self, node, entry):
        return self._replace(seen=tuple(has | {entry} if n == node else has for n, has in enumerate(self.seen)))


def shown(seen, life):
    """The version and the name of an object that exists."""
    own = [e for e in seen if e.life == life]
    if not any(e.what == "begin" for e in own) or any(e.what in ("end", "void") for e in own):
        return None
    return max((e.version, e.name) for e in own if e.what in ("begin", "name"))


def standing(seen, name, holding):
    now = shown(seen, holding.life)
    if now and now[1] == name:
        return "held"
    has_token = holding.token in seen
    if not now:
        is_over = has_token or Entry("void", holding.life) in seen
    else:
        is_over = now[0] > holding.version or not holding.version or (has_token and holding.stage == "confirmed")
    return "over" if is_over else "held" if holding.stage == "confirmed" else "unfinished"


def birth(seen, life):
    return next((e for e in seen if e.life == life and e.what == "begin"), None)


class Model:
    def __init__(self, without=""):
        self.without = without

    # Each step returns the world and the call after it, or None if it must wait.

    def read(self, world, call):
        return world, call._replace(step="look", record=world.record(call.name), note=None)

    def look(self, world, call):
        seen = world.seen[call.node]
        others = [h for h in call.record if h.life != call.life]
        if self.without == "earlier holdings":
            others = others[-1:]
        for holding in others:
            found = standing(seen, call.name, holding)
            if found == "held":
                return world, Call("refused", call.node)
            if found == "unfinished":
                return world, call._replace(step="revoke", note=holding)
        return world, call._replace(step="claim")

    def revoke(self, world, call):
        if world.record(call.name) != call.record and self.without != "revoking":
            return world, call._replace(step="read")
        marked = tuple(h._replace(stage="revoked") if h == call.note else h for h in world.record(call.name))
        return world.decided(call.name, marked), call._replace(step="void")

    def void(self, world, call):
        dead = call.note
        if self.without == "voiding":
            return world, call._replace(step="claim", record=world.record(call.name))
        if not dead.version:
            return world.written(call.node, Entry("void", dead.life)), call._replace(step="read")
        now = shown(world.seen[call.node], dead.life)
        if not now or now[1] == call.name or now[0] > dead.version:
            return world, call._replace(step="read")
        if dead.version % 10 == VOIDS_MAX:
            return None
        again = Entry("name", dead.life, now[1], dead.version + 1)
        return world, call._replace(step="restore" if self.without == "renewing" else "renew", note=again)

    def renew(self, world, call):
        again = call.note
        record = world.record(again.name)
        if any(h.life != again.life for h in record):
            return world, Call("refused", call.node)
        holding = Holding(again.life, again.version, birth(world.seen[call.node], again.life))
        renewed = record if any(h[:2] == holding[:2] for h in record) else (*record, holding)
        return world.decided(again.name, renewed), call._replace(step="restore")

    def restore(self, world, call):
        now = shown(world.seen[call.node], call.note.life)
        wrote = world.written(call.node, call.note) if now and now[0] < call.note.version else world
        return wrote, call._replace(step="read")

    def claim(self, world, call):
        if world.record(call.name) != call.record:
            return world, call._replace(step="read")
        token = birth(world.seen[call.node], call.life)
        if call.version and not token:
            return world, Call("refused", call.node)
        version = call.version and max([call.version, *(h.version + 2 for h in call.record if h.life == call.life)])
        record = (*call.record, Holding(call.life, version, token))
        return world.decided(call.name, record), call._replace(step="write", version=version, record=())

    def write(self, world, call):
        seen = world.seen[call.node]
        now = shown(seen, call.life)
        if (not now or now[0] >= call.version) if call.version else Entry("void", call.life) in seen:
            return world, Call("refused", call.node)
        entry = Entry("name" if call.version else "begin", call.life, call.name, call.version)
        return world.written(call.node, entry), call._replace(step="confirm", note=entry)

    def confirm(self, world, call):
        record = world.record(call.name)
        at = next((k for k, h in enumerate(record) if h[:2] == (call.life, call.version)), None)
        if at is None or record[at].stage == "revoked":
            return world, Call("refused", call.node)
        mine = Holding(call.life, call.version, call.note, "confirmed")
        return world.decided(call.name, (mine, *record[at + 1 :])), call._replace(step="done", note=None)

    def erase(self, world, call):
        if not shown(world.seen[call.node], call.life):
            return None
        return world.written(call.node, Entry("end", call.life)), Call("erased", call.node)

    def release(self, world, call):
        """The cleanup frees a name when all nodes have the proof."""
        seen, record = world.seen[call.node], world.record(call.name)
        is_spread = all(seen <= other for other in world.seen) or self.without == "spreading"
        if not (record and is_spread and all(standing(seen, call.name, h) == "over" for h in record)):
            return None
        return world.decided(call.name, ()), Call("released", call.node)

    def adopt(self, world, call):
        """Creates a child, whose name is the life of its target."""
        if not shown(world.seen[call.node], call.name):
            return None
        return world.written(call.node, Entry("child", call.life, call.name)), Call("adopted", call.node)

    def retire(self, world, call):
        """The last round of a cleanup. It erases the children of the life that has ended."""
        seen = world.seen[call.node]
        ended = Entry("end", call.life)
        is_level = all(ended in other and other <= seen for other in world.seen) or self.without == "polling"
        if ended not in seen or not is_level:
            return None
        for child in [e for e in seen if e.what == "child" and (e.name == call.life or self.without == "binding")]:
            world = world.written(call.node, Entry("end", child.life))
        return world, call._replace(step="retired")

    def following(self, world):
        for entry, causes in world.causes:
            for node in NODES:
                if entry not in world.seen[node] and causes <= world.seen[node]:
                    yield world.received(node, entry)
        for at, call in enumerate(world.calls):
            if (step := getattr(self, call.step, None)) and (after := step(world, call)):
                yield after[0]._replace(calls=(*world.calls[:at], after[1], *world.calls[at + 1 :]))

    def fault_in(self, world):
        everything = frozenset(entry for entry, _ in world.causes)
        for seen in (*world.seen, everything):
            names = [now[1] for life in {e.life for e in seen} if (now := shown(seen, life))]
            if len(names) != len(set(names)):
                return "a name has two objects"
        if any(c.step == "done" and not c.version and Entry("void", c.life) in everything for c in world.calls):
            return "a confirmed object is lost"
        for child in (e for e in everything if e.what == "child"):
            is_erased = Entry("end", child.life) in everything
            if is_erased and Entry("end", child.name) not in everything:
                return "the child of a new life is lost"
            if not is_erased and any(c.step == "retired" and c.life == child.name for c in world.calls):
                return "an orphan"
        return None

    def explore(self, calls):
        """The object x has the name a. Returns the first fault, and the steps at which the calls have been."""
        first = Entry("begin", "x", "a")
        record = (Holding("x", 0, first, "confirmed"),)
        start = World((frozenset([first]),) * len(NODES), frozenset([(first, frozenset())]), (("a", record),), calls)
        known, todo, reached = {start}, [start], set()
        while todo:
            world = todo.pop()
            reached.update(call.step for call in world.calls)
            if fault := self.fault_in(world):
                return fault, reached
            for after in self.following(world):
                if after not in known:
                    known.add(after)
                    todo.append(after)
        return None, reached


def create(node, life, name):
    return Call("read", node, life, name)


def rename(node, name, version):
    return Call("read", node, "x", name, version)


RACES = {
    "two creations": (create(0, "y", "b"), create(1, "z", "b")),
    "three creations": (create(0, "y", "b"), create(0, "z", "b"), create(1, "w", "b")),
    "a rename and a creation": (rename(0, "b", 10), create(1, "y", "b")),
    "two renames": (rename(0, "b", 10), rename(1, "c", 20), create(1, "y", "b")),
    "two renames to one name": (rename(0, "b", 20), rename(1, "b", 10), create(1, "y", "a")),
    "a rename and both names": (rename(0, "b", 10), create(1, "y", "b"), create(0, "z", "a")),
    "an erase": (Call("erase", 0, "x"), rename(1, "b", 10), create(0, "y", "a")),
    "a release": (Call("erase", 0, "x"), Call("release", 0, name="a"), create(1, "y", "a")),
    "children": (
        Call("erase", 0, "x"),
        Call("retire", 0, "x"),
        Call("adopt", 1, "old child", "x"),
        create(0, "y", "b"),
        Call("adopt", 0, "new child", "y"),
    ),
}


@pytest.mark.parametrize("race", RACES)
def test_no_order_of_steps_has_a_fault(race):
    fault, reached = Model().explore(RACES[race])
    assert fault is None
    assert "done" in reached


@pytest.mark.parametrize(
    ("rule", "race", "fault"),
    [
        ("voiding", "two creations", "a name has two objects"),
        ("revoking", "two creations", "a confirmed object is lost"),
        ("earlier holdings", "three creations", "a name has two objects"),
        ("renewing", "a rename and both names", "a name has two objects"),
        ("spreading", "a release", "a name has two objects"),
        ("polling", "children", "an orphan"),
        ("binding", "children", "the child of a new life is lost"),
    ],
)
def test_each_rule_is_needed(rule, race, fault):
    assert Model(without=rule).explore(RACES[race])[0] == fault
