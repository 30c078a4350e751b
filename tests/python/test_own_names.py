"""A class may use any private name, except five and those that begin with `_dunlin_`."""

import dunlin
import pytest

TAKEN = {"_field", "_forms", "_name", "_of", "_type"}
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
    assert taken == TAKEN | {"name", "parent"}


class Keeping:
    def __init_subclass__(cls, **options):
        super().__init_subclass__()
        cls._got = options


class Naming:
    def __init_subclass__(cls, colour, transactional=False, **options):
        super().__init_subclass__(**options)
        cls._got = {"colour": colour}


class Passing:
    def __init_subclass__(cls, colour, **options):
        super().__init_subclass__(**options)
        cls._got = {"colour": colour}


@pytest.mark.parametrize("bases", [(dunlin.Object, Keeping), (dunlin.Object, Naming), (Passing, dunlin.Object)])
def test_dunlin_gets_its_class_keywords_and_a_mixin_the_others(bases):
    class Poster(*bases, colour="red", label="title", columns=["title"], validate=True, transactional=True):
        title: str

    assert Poster._got == {"colour": "red"}
    assert (Poster._dunlin_label, Poster._dunlin_columns) == ("title", ("title",))
    assert Poster._dunlin_transactional
    assert Poster._dunlin_validates


@pytest.mark.parametrize("keyword", ["erase_wins", "sharded", "transactional"])
def test_a_mixin_cannot_swallow_a_guarantee(node, keyword):
    value = node.sharded("flyers", shards=1) if keyword == "sharded" else True
    with pytest.raises(dunlin.BadType, match=f"a base class of 'Flyer' takes {keyword}="):

        class Flyer(Keeping, dunlin.Object, **{keyword: value}):
            title: str
