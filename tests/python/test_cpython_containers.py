"""The generic container tests of the installed CPython, on List, Map and Set.

They mix values of all types. So the fields here hold numbers that stand for Python objects.
"""

import itertools
import sys
import unittest

import dunlin
import pytest
from dunlin._forms import ValueForm
from dunlin._keys import Keys
from dunlin._values import Codec, Watched

MISSING = "this Python has no test suite; on Debian, install libpython3.11-testsuite"
lists, mappings, sets = (
    pytest.importorskip(f"test.{name}", reason=MISSING) for name in ("list_tests", "mapping_tests", "test_set")
)


class Numbered(Codec):
    def __init__(self, is_key=False):
        super().__init__("int", "i")
        self.objects, self.numbers, self.is_key = [], {}, is_key

    def to_native(self, value):
        self.objects.append(value)
        return self.numbers.setdefault(value if self.is_key else id(value), len(self.objects) - 1)

    sought = to_native

    def from_native(self, native):
        return self.objects[native]


class Unwatched(Numbered, Watched):
    def __init__(self):
        Codec.__init__(self, "int", "i")
        self.objects, self.numbers, self.is_key, self.codec = [], {}, False, self

    assigned = Numbered.to_native


class Containers(dunlin.Object):
    a_list: dunlin.List[int]
    a_map: dunlin.Map[int, int]
    a_set: dunlin.Set[int]


NODE, KEYS = dunlin.Node(data=":memory:"), map(str, itertools.count())


class List(dunlin.List):
    def __init__(self, values=(), /):
        super().__init__(NODE.open(Containers, next(KEYS)).a_list._field, Unwatched())
        self.extend(values)


class Map(dunlin.Map):
    def __init__(self, values=(), /, **named):
        super().__init__(
            NODE.open(Containers, next(KEYS)).a_map._field, Keys(Numbered(True)), ValueForm("int", Numbered())
        )
        self.update(values, **named)


class Set(dunlin.Set):
    def __init__(self, values=(), /):
        super().__init__(NODE.open(Containers, next(KEYS)).a_set._field, Keys(Numbered(True)))
        self.update(values)


SUITES = {
    "list": type("OfList", (lists.CommonTest,), {"type2test": List}),
    "mapping": type("OfMapping", (mappings.BasicTestMappingProtocol,), {"type2test": Map}),
    "map": type("OfMap", (mappings.TestMappingProtocol,), {"type2test": Map}),
    "set": type("OfSet", (sets.TestSet,), {"thetype": Set, "basetype": set}),
}

# docs/reference/python_fields.md lists these differences.
MEANT = {
    "a copy has the built-in type": "map.copy set.pickling",
    "a collection is made only as a field": "map.fromkeys",
    "elements are stored by value": "list.repr set.cyclical_repr set.do_not_rehash_dict_keys",
    "an iterator has the elements of its start": "list.exhausted_iterator",
    "a list cannot be followed by + and a field": "list.addmul",
    "a sort begins again after a change": "list.sort",
    "a map has no order": "map.popitem",
    "the operators of a set take any iterable": "set.and set.or set.sub set.xor",
    "an unhashable value is just not found": "set.contains set.discard set.remove set.difference_update "
    "set.intersection_update",
}
DIFFERENCE = {name: reason for reason, names in MEANT.items() for name in names.split()}
NAMES = [f"{kind}.{name[5:]}" for kind, suite in SUITES.items() for name in dir(suite) if name.startswith("test_")]


@pytest.fixture(scope="module", autouse=True)
def _node():
    with NODE:
        yield


# An iterator does not keep its collection alive, so a __del__ in these tests runs earlier than it expects.
@pytest.mark.filterwarnings("ignore:.*check_free_after_iterating")
@pytest.mark.parametrize("name", NAMES)
def test_of_cpython(name):
    kind, test = name.split(".")
    result = unittest.TestResult()
    SUITES[kind](f"test_{test}").run(result)
    problems = [text for _, text in result.errors + result.failures]
    if result.skipped:
        pytest.skip(result.skipped[0][1])
    if problems and name in DIFFERENCE:
        pytest.xfail(DIFFERENCE[name])
    if problems and sys.version_info >= (3, 12):
        pytest.xfail("the differences are listed for the tests of Python 3.11")
    assert not problems, problems[0]
