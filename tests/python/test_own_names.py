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


class Naming:
    def __init_subclass__(cls, label, columns, *, validate, transactional, **options):
        super().__init_subclass__(**options)
        cls._got = [label, columns, validate, transactional]


class Popping:
    def __init_subclass__(cls, **options):
        cls._got = [options.pop("label"), *map(options.pop, ("columns", "validate", "transactional"))]
        super().__init_subclass__(**options)


@pytest.mark.parametrize("bases", [(dunlin.Object, Naming), (Naming, dunlin.Object), (dunlin.Object, Popping)])
def test_a_mixin_keeps_the_class_keywords_that_it_got_in_0_4(node, bases):
    class Leaflet(*bases, label="A leaflet", columns=2, validate=None, transactional=True):
        title: str

    assert Leaflet._got == ["A leaflet", 2, None, True]
    node.open(Leaflet, "a").title = "needs no transaction"


def test_a_mixin_that_takes_all_keywords_does_not_drop_a_guarantee_silently():
    class Keeping:
        def __init_subclass__(cls, **options):
            cls._got = options

    with pytest.warns(Warning, match="dunlin ignores transactional="):

        class Flyer(dunlin.Object, Keeping, label="A flyer", transactional=True):
            title: str

    assert Flyer._got == {"label": "A flyer", "transactional": True}


def test_dunlin_gets_the_keywords_that_a_mixin_does_not_take():
    class Passing:
        def __init_subclass__(cls, label, **options):
            super().__init_subclass__(**options)

    class Poster(dunlin.Object, Passing, label="A poster", columns=["title"], transactional=True):
        title: str

    assert (Poster._dunlin_label, Poster._dunlin_columns, Poster._dunlin_transactional) == ("", ("title",), True)
