"""Since Python 3.14, an annotation can name a later class without quotes."""

import subprocess
import sys

PROGRAM = """
from datetime import date
import dunlin, pydantic
from dunlin import Ref

node = dunlin.Node(data=":memory:")

class Owned:
    owner: Ref[Keeper] | None

class Otter(Owned, dunlin.Object, sharded=node.sharded("pond", shards=1)):
    date: date | None
    mate: Ref[Otter] | None
    friends: dunlin.Set[Ref[Keeper]]
    age: int = 3

    @dunlin.method
    def greet(self, keeper: Ref[Keeper]) -> Ref[Otter] | None:
        self.friends.add(keeper)
        return self.mate

class Pup(Otter):
    mother: Ref[Otter] | None

class Keeper(dunlin.Object):
    name: str

def local():
    class Raft(dunlin.Object):
        next: Ref[Raft] | None
    return node.get(node.create(Raft, next=node.create(Raft, "first")).next)

keeper = node.create(Keeper, name="Ada")
otter = node.create(Otter, "b", mate=node.create(Otter, "a"), owner=keeper, date=date(2026, 1, 2))
assert node.get(otter.greet(keeper)).age == node.create(Pup, mother=otter).age == 3
assert node.get(otter.owner).name == "Ada" and dunlin.key(local()) == "first"
assert pydantic.TypeAdapter(Otter).dump_python(otter)["date"] == date(2026, 1, 2)
try:
    class Wrong(dunlin.Object):
        what: Misspelt
except dunlin.BadType as problem:
    assert "Misspelt" in str(problem), problem
    print("ok")
"""

if sys.version_info >= (3, 14):  # a skipped test would count as a missing tool

    def test_a_later_class_needs_no_quotes():
        done = subprocess.run([sys.executable, "-W", "error", "-c", PROGRAM], capture_output=True, text=True, timeout=120, check=False)
        assert done.stdout == "ok\n", done.stderr
