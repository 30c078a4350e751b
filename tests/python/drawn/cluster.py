"""One or two nodes with the classes of a program. Each runs statements in a namespace of its own."""

import asyncio
import json
import shutil
import subprocess
import tempfile

import dunlin
from conftest import PROGRAMS
from hypothesis import note

from .queries import all_pages
from .step import SPACES

MEMORY = 300_000  # bytes for each space
PATIENCE = 60  # seconds


class Site:
    def __init__(self, name, program, **options):
        self.name = name
        self.node = node = dunlin.Node(memory=MEMORY, sync_deadline=0, **options)
        self.names = names = program.names | {"main": node, "wait": asyncio.run, "all_pages": all_pages}
        names["Changeable"] = changeable(self)
        names |= {space: node.space(space) for space in SPACES[1:]}
        if any(cls.is_sharded for cls in program.stored):
            names["shards"] = node.sharded("shards", shards=2)
            exec("class ShardedBallast(Ballast, sharded=shards): pass", names)  # noqa: S102
        for cls in program.stored:
            exec(cls.source(), names)  # noqa: S102
        node.start()
        for space in SPACES:
            own = [cls.hint for cls in program.stored if space == "main" or not cls.is_sharded]
            for known in ["User", "Pet", "Ballast", *own]:
                names[space].declare(names[known])

    def run(self, statements):
        """Returns their variable `r`. The others are forgotten, so that their objects can be evicted."""
        self.variables = dict(self.names)
        try:
            for statement in statements:
                note(f"{self.name}> {statement}")
                exec(statement, self.variables)  # noqa: S102
            return self.variables.get("r")
        finally:
            self.variables.clear()


def changeable(site):
    class Changeable(dunlin.Object):
        def change(self, statement):
            """A holder reports only the text of an exception, so the method hands over the exception itself."""
            CALLS.append(call := Call(site.variables, statement))
            try:
                self.run_last_call()
            except dunlin.CallFailed as failure:
                raise call.problem or failure from None
            finally:
                CALLS.pop()

        @dunlin.method
        def run_last_call(self) -> None:
            CALLS[-1].run(self)

    return Changeable


class Call:
    def __init__(self, variables, statement):
        self.variables, self.statement, self.problem = variables, statement, None

    def run(self, target):
        self.variables["x"] = target
        try:
            exec(self.statement, self.variables)  # noqa: S102
        except Exception as problem:
            self.problem = problem
            raise


CALLS = []  # the holder that runs a method may be the other node


def tool(*words, text=""):
    command = [PROGRAMS / "dunlin", *words]
    done = subprocess.run(command, input=text, capture_output=True, encoding="utf-8", timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


class Cluster:
    def __init__(self, program, address):
        self.program, self.address = program, address
        self.folder = tempfile.mkdtemp(dir=".")
        self.sites = [Site("a", program, data=f"{self.folder}/a", listen=address)]

    def add_site(self):
        self.sites.append(Site("b", self.program, data=f"{self.folder}/b", join=self.address))
        self.settle()

    def settle(self):
        """A token covers only the changes of its own run, and what they follow. So each node first makes one."""
        for space in SPACES if len(self.sites) > 1 else ():
            for one, other in zip(self.sites, reversed(self.sites), strict=True):
                one.names[space].ready()  # what it has just received may fill its small memory
                one.names[space].open(one.names["Ballast"], "mark").turns += 1
                other.names[space].reach(one.names[space].receipt().token, PATIENCE)
                other.names[space].ready()

    def restart(self, site):
        note(f"# {site.name} restarts")
        site.node.stop()
        site.node.start()
        self.settle()

    def apart(self, act):
        """Calls `act` for each site while the other one is stopped."""
        self.settle()
        a, b = self.sites
        note("# only b runs")
        a.node.stop()
        results = [act(b)]
        note("# only a runs")
        b.node.stop()
        a.node.start()
        results.append(act(a))
        note("# both run")
        b.node.start()
        self.settle()
        return results

    def export_rows(self):
        self.settle()
        return [json.loads(line) for line in tool("export", self.address, "-").split("\n") if line]

    def import_rows(self, rows):
        tool("import", self.address, "-", "--format", "jsonl", text="".join(json.dumps(row) + "\n" for row in rows))

    def close(self):
        for site in reversed(self.sites):
            site.node.stop()
        shutil.rmtree(self.folder)
