"""open_many, and the short ways of open and of reads."""

import asyncio
import enum
import gc
import weakref

import dunlin
import pytest


class Size(enum.Enum):
    SMALL = "small"
    LARGE = "large"


class Item(dunlin.Object):
    name: str = "new"
    price: int
    weight: float
    size: Size = Size.SMALL
    is_new: dunlin.Flag
    sold: dunlin.Counter


def filled(folder, count):
    with dunlin.Node(data=folder) as node:
        for k in range(count):
            node.open(Item, str(k)).price = k + 1
    return dunlin.Node(data=folder)


def test_it_gives_warm_cold_missing_and_repeated_objects_in_order(tmp_path):
    with filled(tmp_path / "state", 600) as node:
        node.open(Item, "3")
        items = node.open_many(Item, iter(["5", "3", "nobody", "5"]))
        assert [item.price for item in items] == [6, 4, 0, 6]
        items[0].sold += 1
        assert items[3].sold == 1
        assert node.open_many(Item, []) == []
        everything = asyncio.run(node.aopen_many(Item, map(str, range(600))))
        assert [item.price for item in everything] == list(range(1, 601))


def test_it_works_in_an_atomic_and_is_undone_with_it(tmp_path):
    with filled(tmp_path / "state", 3) as node:

        def sell_and_fail():
            with node.atomic():
                for item in node.open_many(Item, ["0", "2"]):
                    item.sold += item.price
                raise KeyError

        with pytest.raises(KeyError):
            sell_and_fail()
        assert [(item.price, item.sold) for item in node.open_many(Item, ["0", "2"])] == [(1, 0), (3, 0)]


def test_it_names_what_is_wrong():
    with dunlin.Node() as node:
        with pytest.raises(TypeError, match="several keys"):
            node.open_many(Item, "abc")
        with pytest.raises(TypeError, match=r"\['a'\] is no subclass"):
            node.open_many(["a"], Item)
        with pytest.raises(TypeError, match="its key is needed here, not int"):
            node.open_many(Item, ["a", 7])
        with pytest.raises(TypeError, match="no subclass"):
            node.open_many(dict, [])
        with pytest.raises(dunlin.Error, match="bad_name|key"):
            node.open_many(Item, ["a", ""])


def test_values_read_alike_from_an_object_and_a_snapshot():
    with dunlin.Node() as node:
        item = node.open(Item, "a")
        assert (item.name, item.price, item.weight, item.size, item.is_new) == ("new", 0, 0.0, Size.SMALL, False)
        item.name, item.price, item.weight, item.size, item.is_new = "cup", -3, 0.5, Size.LARGE, True
        for one in (item, dunlin.snapshot(item)):
            assert (one.name, one.price, one.weight, one.size, one.is_new) == ("cup", -3, 0.5, Size.LARGE, True)
        with pytest.raises(TypeError, match="Counter"):
            item.price += 1
        del item.name
        assert item.name == "new"


def test_a_subclass_can_read_a_value_through_its_base():
    class Book(Item):
        pages: int

        def title(self):
            return super().name

    with dunlin.Node() as node:
        book = node.open(Book, "a")
        book.name = "Dunlins"
        assert book.title() == "Dunlins"


def test_a_class_with_values_can_be_collected():
    class Passing(dunlin.Object):
        name: str
        price: int

    gone = weakref.ref(Passing)
    del Passing
    gc.collect()
    assert gone() is None


def test_push_delay_is_checked():
    with dunlin.Node(push_delay=0.02) as node:
        node.start()
    with pytest.raises(dunlin.BadValue, match="push_delay=20: pass seconds"):
        dunlin.Node(push_delay=20)
