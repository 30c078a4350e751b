"""A class may use any private name that it could use in 0.3, except those that begin with `_dunlin_`."""

import dunlin
import pytest

TAKEN_IN_0_3 = {"_field", "_forms", "_name", "_of", "_type"}
NAMES = ["_followers", "_declared", "_sharded", "_erase_wins", "_plain_copy", "_read_from", "_refs"]


@pytest.mark.parametrize("name", NAMES)
def test_a_private_method_stays_that_of_its_class(node, name):
    base = type("Base", (dunlin.Object,), {name: lambda self: self.title, "__annotations__": {"title": str}})

    class Post(base):
        tags: dunlin.Set[str]

    for cls in (base, Post):
        post = node.open(cls, "one")
        post.title = "mine"
        assert node.get(dunlin.ref(post)) == post
        assert getattr(post, name)() == dunlin.plain(post)["title"] == "mine"
        dunlin.erase(post)
        assert not dunlin.exists(post)


def test_dunlin_takes_no_further_name(node):
    class Parent(dunlin.Object, sharded=node.sharded("parents", shards=1)):
        name: dunlin.Unique[str]

    class Child(dunlin.Object):
        parent: dunlin.Ref[Parent] = dunlin.field(cascade=True)

    node.create(Child, parent=node.create(Parent, name="ada"))
    taken = {name for name in dir(Parent) + dir(Child) if not name.startswith(("__", "_dunlin_"))}
    assert taken == TAKEN_IN_0_3 | {"name", "parent"}
