"""Draws a second version of a class, and runs both at two nodes: through a rollout, a rollback and a backfill.

The class keeps the fields that `classes.py` has drawn. Each `Change` adds one that differs between the versions, with
the writes of each version, and what each then reads.
"""

import dataclasses
import shutil
import tempfile

import dunlin
import pytest
from conftest import eventually
from hypothesis import note

from .classes import Program, block
from .cluster import PATIENCE
from .step import Choices, Step

OLD, NEW, FINISHED = range(3)
FAILS, ABSENT = "the read fails", "the class lacks the field"

TYPES = """\
@dataclasses.dataclass(frozen=True)
class Photo:
    width: int
@dataclasses.dataclass(frozen=True)
class Captioned:
    width: int
    caption: str = ""
@dataclasses.dataclass(frozen=True)
class Breadth:
    breadth: int = 0
class Form(pydantic.BaseModel, frozen=True):
    age: int = 0
class Longer(Form):
    town: str = ""
class Other(pydantic.BaseModel, frozen=True):
    years: int = 0
Role = enum.IntEnum("Role", "GUEST BANNED")
Appended = enum.IntEnum("Role", "GUEST BANNED EDITOR")
Inserted = enum.IntEnum("Role", "GUEST EDITOR BANNED")
counts = itertools.count(1)
"""


@dataclasses.dataclass
class Write:
    statement: str  # `f` stands for the field
    reads: tuple[str, str]  # in the old and the new version; `was` is what the new one has read before
    is_refused_beside_other: bool = False  # it breaks a rule of the other version


@dataclasses.dataclass
class Change:
    old: str | None  # the declaration of `f`
    new: str | None
    writes: tuple[list[Write], list[Write]] = ([], [])  # of each version. The first old one makes the object
    finished: str = ""  # the declaration after a backfill
    first: str = ""  # what the new version reads, if the old one lacks the field
    keywords: str = ""
    new_name: str = "f"
    fits_transactions: bool = True

    def line(self, version, name):
        text = [self.old, self.new, self.finished or self.new][version]
        return text and f"{self.name(version, name)}: {text}".replace("NAME", name)

    def name(self, version, name):
        return name if version == OLD else self.new_name.replace("f", name)


def same(*values):
    return [Write(f"f = {value}", (value, value)) for value in values]


def kept(old, new, name, member, other):
    """The old version assigns `name`, and keeps the member `other`."""
    mine = [Write(f"f = {old}({name}={n})", (f"{old}({name}={n})", f"{new}({name}={n}, {other}=was.{other} if was else '')")) for n in (1, 2)]
    return mine, [Write(f"f = {new}({name}=3, {other}={member})", (f"{old}({name}=3)", f"{new}({name}=3, {other}={member})"))]


RIGHT = [
    Change(None, "int = 7", ([], [Write("f = 3", (ABSENT, "3"))]), first="7"),
    Change(None, "str = dunlin.field(default_factory=lambda: str(next(counts)))", ([], [Write("f = 'own'", (ABSENT, "'own'"))]), first=FAILS),
    Change("int", None, ([Write("f = 3", ("3", ABSENT))], []), keywords="dropped=['NAME']"),
    Change("int", "int = dunlin.field(stored_as='NAME')", (same("1", "2"), same("3")), new_name="f_renamed"),
    Change(
        "int",
        "str = dunlin.field(was=int)",
        ([Write("f = 5", ("5", "'5'"))], [Write("f = '6'", ("6", "'6'")), Write("f = 'six'", (FAILS, "'six'"))]),
        finished="dunlin.Indexed[str]",
    ),
    Change(
        "Decimal",
        "int = dunlin.field(was=Decimal, convert=lambda units: int(units * 100))",
        ([Write(f"f = Decimal('{n}.5')", (f"Decimal('{n}.5')", f"{n}50")) for n in (1, 2)], [Write("f = 99", (FAILS, "99"))]),
        finished="dunlin.Indexed[int]",
    ),
    Change("str", "str | None", (same("'a'", "'b'"), [*same("'c'"), Write("f = None", (FAILS, "None"))])),
    Change(
        "int",
        "dunlin.Counter = dunlin.field(was=int)",
        (same("10", "20"), [Write("f += 3", (FAILS, "was + 3"))]),
        finished="dunlin.Counter",
    ),
    Change(
        "str",
        "dunlin.Text = dunlin.field(was=str)",
        (same("'one'", "'two'"), [Write("f += '!'", (FAILS, "was + '!'"))]),
        finished="dunlin.Text",
        fits_transactions=False,
    ),
    Change("Photo", "Captioned", kept("Photo", "Captioned", "width", "'red'", "caption")),
    Change("Photo | None", "Captioned | None", kept("Photo", "Captioned", "width", "'red'", "caption")),
    Change("Form", "Longer", kept("Form", "Longer", "age", "'Oslo'", "town")),
    Change("Role = Role.GUEST", "Appended = Appended.GUEST", (same("1", "2"), [*same("2"), Write("f = 3", ("3", "3"), True)])),
    Change("int", "int = dunlin.field(max=9)", ([*same("1"), Write("f = 10", ("10", "10"), True)], same("2"))),
    Change("str = dunlin.field(max_length=2)", "str", (same("'a'"), [Write("f = 'abc'", ("'abc'", "'abc'"), True)])),
]
WRONG = [
    Change("int", "int", new_name="f_renamed"),
    Change("int", "float"),
    Change("int", "timedelta"),
    Change("int", "dunlin.Counter"),
    Change("datetime", "date"),
    Change("int | None", "str | None"),
    Change("int", "timedelta | None"),
    Change("dunlin.Set[int]", "dunlin.Set[datetime]"),
    Change("dunlin.Map[int, str]", "dunlin.Map[timedelta, str]"),
    Change("tuple[Photo, ...]", "tuple[Breadth, ...]"),
    Change("Photo", "Breadth"),
    Change("Form", "Other"),
    Change("Role = Role.GUEST", "Inserted = Inserted.GUEST"),
    Change("dunlin.List[Role]", "dunlin.List[Inserted]"),
    Change("Literal['a', 'b'] = 'a'", "Literal['a', 'c'] = 'a'"),
]
# Each version refuses one sign, so a write shows whether a node has heard which version the other one runs.
PROBES = ["probe: int = dunlin.field(min=0)", "probe: int = dunlin.field(max=0)", "probe: int = dunlin.field(max=0)"]


class Site:
    def __init__(self, rollout, name, version, **options):
        self.name, self.version, self.options = name, version, options
        self.node = node = dunlin.Node(**options)
        self.names = names = dict(rollout.program.names)
        if rollout.stored.is_sharded:
            names["shards"] = node.sharded("shards", shards=2)
        exec(rollout.source(version, rollout.changes), names)  # noqa: S102
        self.cls = names["First"]
        node.start()
        self.space = node if rollout.space == "main" else node.space(rollout.space)
        self.space.declare(self.cls)


class Rollout(Choices):
    def __init__(self, random, address):
        super().__init__(random)
        self.program = program = Program(random)
        exec("import enum, itertools\n" + TYPES, program.names)  # noqa: S102
        self.stored = stored = program.stored[0]
        self.space = "main" if stored.is_sharded else self.pick(["main", "red"])
        self.others = {name: one for name, one in stored.fields.items() if not one.is_unique and "Ref" not in program.source}
        fitting = [one for one in RIGHT if one.fits_transactions or not stored.is_transactional]
        self.changes = {f"c{at}": self.pick(fitting) for at in self.times(1, 4)}
        self.mistake = self.pick(WRONG)
        self.folder, self.address = tempfile.mkdtemp(dir="."), address
        self.sites, self.reads, self.rest = [], {}, {}
        self.may_fail = set()  # a holder with the old version makes no copy for that

    def source(self, version, changes, *, makes_mistake=False):
        lines = [f"{name}: {one.hint}{one.declaration}" for name, one in self.others.items()]
        lines += filter(None, (one.line(version, name) for name, one in changes.items()))
        lines += [self.mistake.line(NEW if makes_mistake else OLD, "m"), PROBES[version]]
        dropped = [name for name, one in changes.items() if one.keywords and version != OLD]
        head = f"class First(dunlin.Object, dropped={dropped}, {self.stored.options}):"
        return block(head, [*lines, CHANGE])

    def run(self):
        note(self.program.source + self.source(OLD, self.changes) + self.source(NEW, self.changes))
        try:
            self.sites.append(Site(self, "a", OLD, data=f"{self.folder}/a", listen=self.address))
            self.sites.append(Site(self, "b", OLD, data=f"{self.folder}/b", join=self.address))
            self.create()
            self.refuse_mistake()
            for at, version in [(1, NEW), *[(1, OLD), (1, NEW)] * self.one_in(2), (0, NEW)]:
                self.restart(at, version)
                for _ in self.times(1, 6):
                    self.write(self.pick(self.sites))
            self.finish()
        finally:
            for site in reversed(self.sites):
                site.node.stop()
            shutil.rmtree(self.folder)

    def evaluate(self, text, **more):
        return text if text in (FAILS, ABSENT) else eval(text, self.program.names | more)

    def create(self):
        site = self.sites[0]
        values = {}
        for name, one in self.others.items():
            while name not in values:
                step = Step(self.random, self.space, is_plain=True)
                text, self.rest[name] = one.give(step)
                values |= {} if step.must_fail else {name: self.evaluate(text)}
        for name, one in self.changes.items():
            first = one.writes[OLD][0] if one.old else Write("", (ABSENT, one.first))
            self.reads[name] = [self.evaluate(text, was=None) for text in first.reads]
            values |= {name: self.evaluate(first.statement.removeprefix("f = "))} if one.old else {}
        site.space.create(site.cls, "k", **values)
        self.settle()

    def refuse_mistake(self):
        """The wrong version is refused at its first use, and the next one shows that it has left no trace."""
        site = self.sites[1]
        site.node.stop()
        node = dunlin.Node(**site.options)
        names = dict(self.program.names)
        if self.stored.is_sharded:
            names["shards"] = node.sharded("shards", shards=2)
        try:
            with pytest.raises(dunlin.BadType, match=r"First\.m\b"):
                exec(self.source(OLD, self.changes, makes_mistake=True), names)  # noqa: S102
                (node if self.space == "main" else node.space(self.space)).get(names["First"], "k")
        finally:
            node.stop()

    def restart(self, at, version):
        old = self.sites[at]
        note(f"# {old.name} restarts with version {version}")
        old.node.stop()
        self.sites[at] = Site(self, old.name, version, **old.options)
        for site in self.sites:
            eventually(lambda site=site: self.is_probe_refused(site) == self.is_mixed())
        self.settle()

    def is_mixed(self):
        return (self.sites[0].version == OLD) != (self.sites[1].version == OLD)

    def is_probe_refused(self, site):
        try:
            self.change(site, f"x.probe = {1 if site.version == OLD else -1}")
        except dunlin.BadValue:
            return True
        except (dunlin.NotFound, dunlin.TimedOut):
            return None
        return False

    def change(self, site, statement):
        target = site.space.get(site.cls, "k")
        if not self.stored.is_sharded or self.stored.is_transactional or "+=" in statement:
            return target.change(statement) if self.stored.options else exec(statement, self.program.names | {"x": target})  # noqa: S102
        name, value = statement.removeprefix("x.").split(" = ", 1)
        return site.space.update(target, **{name: self.evaluate(value)})

    def write(self, site):
        name = self.pick(self.changes)
        change, side = self.changes[name], min(site.version, NEW)
        if not change.writes[side]:
            return
        write = self.pick(change.writes[side])
        statement = f"x.{change.name(site.version, name)}{write.statement[1:]}"
        if self.stored.is_sharded and not self.stored.is_transactional and "+=" in statement and self.is_mixed():
            return  # a method would run in the version of the holder
        note(f"{site.name}> {statement}")
        if write.is_refused_beside_other and self.is_mixed():
            with pytest.raises(dunlin.BadValue, match="the program of the member"):
                self.change(site, statement)
        else:
            self.change(site, statement)
            self.reads[name] = [self.evaluate(text, was=self.reads[name][NEW]) for text in write.reads]
            is_copied = side == OLD or not self.stored.is_sharded or change.old == change.new
            self.may_fail.discard(name) if is_copied else self.may_fail.add(name)
        self.settle()

    def read(self, site, name):
        def read():
            return getattr(site.space.get(site.cls, "k"), name, ABSENT)

        try:
            return site.node.transact(read) if self.stored.is_transactional else read()
        except dunlin.BadType:
            return FAILS

    def settle(self):
        for one, other in zip(self.sites, reversed(self.sites), strict=True):
            other.space.reach(one.space.receipt().token, PATIENCE)
        for site in self.sites:
            for name, change in self.changes.items():
                found, side = self.read(site, change.name(site.version, name)), min(site.version, NEW)
                may_fail = side == OLD and name in self.may_fail
                assert found == self.reads[name][side] or (found is FAILS and may_fail), (site.name, name)
            for name, one in self.others.items():
                assert one.view(self.read(site, name)) == one.view(self.rest[name]), (site.name, name)

    def finish(self):
        site = self.pick(self.sites)
        for name, change in self.changes.items():
            if change.finished or change.first is FAILS:
                note(f"{site.name}> backfill {name}")
                assert site.space.backfill(site.cls, name) <= 1
                assert site.space.backfill(site.cls, name) == 0
            if self.reads[name][NEW] is FAILS:
                self.reads[name][NEW] = self.read(site, name)
                assert self.reads[name][NEW].isdigit()
        self.settle()
        for at in range(2):
            self.restart(at, FINISHED)
        for name, change in self.changes.items():
            if "Indexed" in change.finished:
                site = self.sites[0]
                assert site.space.all(site.cls).where(**{name: self.reads[name][NEW]}).count() == 1


CHANGE = """@dunlin.method
    def change(self, statement: str) -> None:
        exec(statement, globals() | {"x": self})"""
