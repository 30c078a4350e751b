"""Errors and alarms say what is wrong in the words of Python: never in those of C++, or of nanobind."""

import inspect
import logging
import re
import warnings
from datetime import UTC, datetime

import dunlin
import pytest
from conftest import TOP, eventually
from dunlin import _errors, _wording
from test_docstrings import members

OF_NANOBIND = re.compile(r"incompatible function arguments|bad_cast|_native\.|has no attribute '_|\._[a-z]\w*\(\)")
OF_CPP = re.compile(r"\w::\w|co_await|co_spawn|\boptions\.\w|_options\(|\w<T>|DUNLIN_OBJECT|on_alarm|\brefs\b")
WRONG = [None, int, b"bytes", "text", "", "a\0b", "\ud800", "\udc80", "k" * 5000, [None], ["\ud800"], (None, None)]
WRONG += [True, -1, 2**63 - 1, 2**64, -(2**64), 10**5000, 1.5, float("nan"), float("-inf")]


# ---- the texts of the library

STRINGS = re.compile(r'''//.*|static_assert[^\0]*?\);\n|'(?:\\.|[^'\\\n])'|((?:"(?:\\.|[^"\\\n])*"[\s\\]*)+)''')
NOT_FOR_PYTHON = (
    "lib/gateway/",
    "lib/tool/",
    "lib/sim/",
    "lib/call/thread_check.hpp",  # the package has one lock for all nodes
    "lib/threaded_",
    "lib/transact/part.cpp",  # _attempt.py has its own
    "lib/decide/duty.cpp",  # these two name exceptions that Python cannot raise
    "lib/shards/call_outcome.cpp",
    "lib/space/core/schema/shapes.cpp",  # these two choose the words by the language of the type
    "lib/space/core/schema/schema_check.cpp",
    "crdt/type/struct.cpp",  # about the members of a struct in C++
)


def texts_in(file):
    found = (re.sub(r'"[\s\\]*"', "", one.strip("\\ \n")[1:-1]) for one in STRINGS.findall(file.read_text()))
    return [one for one in found if " " in one]


@pytest.fixture(scope="module")
def texts():
    """Headers of crdt/ have texts only for the compiler."""
    files = [file for pattern in ("crdt/**/*.cpp", "net/**/*.?pp", "lib/**/*.?pp") for file in TOP.glob(pattern)]
    files = [file for file in files if not str(file.relative_to(TOP)).startswith(NOT_FOR_PYTHON)]
    return [text for file in files for text in texts_in(file)]


def general_messages():
    for file in ("crdt/error.cpp", "lib/error.cpp"):
        yield from (text for text in texts_in(TOP / file) if re.match(r"dunlin\.\w+\.\w+: ", text))
    names = re.findall(r'"(dunlin\.store\.\w+)"', (TOP / "lib/store/store_error.cpp").read_text())
    yield from map("{}: {}".format, names, texts_in(TOP / "lib/store/store_error.cpp"))
    names = re.findall(r"^    X\((\w+),", (TOP / "net/error.hpp").read_text(), re.MULTILINE)
    yield from map("dunlin.net.{}: {}".format, names, texts_in(TOP / "net/error.hpp"))


def test_each_error_of_the_manual_is_short_and_has_no_words_of_cpp():
    shown = {one.partition(":")[0]: _errors.error_for(one.encode(), b"") for one in general_messages()}
    assert set(shown) == set(re.findall(r"`(dunlin\.\w+\.\w+)`", (TOP / "docs/reference/errors.md").read_text()))
    for name, error in shown.items():
        assert error.code == name.rpartition(".")[2]
        assert 10 < len(str(error)) < 250, name
        assert not OF_CPP.search(str(error)), name
    assert str(shown["dunlin.node.stopped"]) == str(shown["dunlin.store.stopped"]) == _wording.STOPPED
    assert "await node.aready()" in str(shown["dunlin.node.overloaded"])


def test_no_text_of_the_library_keeps_words_of_cpp(texts):
    assert len(texts) > 500
    assert [text for text in texts if OF_CPP.search(_wording.in_python(text))] == []


def test_each_phrase_that_is_replaced_is_in_the_library(texts):
    unused = [phrase for phrase in _wording.PHRASES if not any(phrase.removeprefix(": ") in text for text in texts)]
    assert unused == []


# ---- wrong arguments


class Item(dunlin.Object):
    name: dunlin.Indexed[str]
    price: dunlin.Indexed[int]
    tags: dunlin.Set[str]
    sizes: dunlin.Map[str, int]
    steps: dunlin.List[int]
    lines: dunlin.List[dunlin.Counter]
    about: dunlin.Text


class Seats(dunlin.Object):
    left: dunlin.BoundedCounter


class Visit(dunlin.Object):
    ends: dunlin.Expiry


class Outline(dunlin.Object):
    who: dunlin.Presence[int]
    pages: dunlin.Tree[str]


def examples(node):
    """For each public class that has methods, a function that gives an instance."""
    item, query = node.open(Item, "a"), node.all(Item).order_by("price").limit(5)
    shards = node.sharded("shards", shards=1)
    shards.declare(Item)

    @shards.function
    def call(here: dunlin.Space, key: str) -> None:
        pass

    def filled(field, *values):
        field.clear()
        field.extend(values)
        return field

    def ended_atomic():
        with node.atomic() as change:
            item.price = 1
        return change

    def tree():
        pages = node.open(Outline, "a").pages
        if "a" not in pages:
            pages.add("a")
        return pages

    item.name = "nail"
    return {
        "Atomic": ended_atomic,
        "BoundedCounter": lambda: node.open(Seats, "a").left,
        "Condition": lambda: node.all(Item).where(Item.price),
        "Expiry": lambda: node.open(Visit, "a").ends,
        "List": lambda: filled(item.steps, 1, 2, 3),
        "Map": lambda: item.sizes,
        "Node": lambda: node,
        "Objects": lambda: node.all(Item),
        "Ownership": lambda: node.own(f"name {node.next_number('names')}"),
        "Page": query.page,
        "Presence": lambda: node.open(Outline, "a").who,
        "Query": lambda: query,
        "Queue": lambda: node.queue("mails"),
        "Receipt": node.receipt,
        "Ref": lambda: dunlin.ref(item),
        "Set": lambda: item.tags,
        "ShardFunction": lambda: call,
        "Sharded": lambda: shards,
        "Space": lambda: node.space("other"),
        "Stock": lambda: node.stock("tea"),
        "Text": lambda: item.about,
        "Tree": tree,
        "Watch": lambda: node.watch(item),
    }


def right_arguments(node):
    item = node.open(Item, "a")
    return {
        **dict.fromkeys(["cls", "what", "checked"], Item),
        **dict.fromkeys(["of", "to"], item),
        **dict.fromkeys(["amount", "count", "index", "old", "new", "value", "period", "time"], 1),
        **dict.fromkeys(["keys", "values", "other", "others"], ("a",)),
        "code": print,
        "due": datetime.now(UTC),
        "field": "price",
        "node": node,
        "row": ("a", 1),
        "timeout": 0.1,
        "token": "",
    }


def finish(result):
    """Many calls only describe what is done later."""
    if isinstance(result, dunlin.Condition):
        result = result.equals(1)
    if isinstance(result, dunlin.Query):
        result.rows()
    if isinstance(result, dunlin.Ownership):
        result.release()
    if isinstance(result, dunlin.Stock):
        result.left()
    if isinstance(result, dunlin.Node) and not result._life.folder:
        with dunlin.fresh_nodes():  # it must not open the addresses and files that it was given
            result.start()
    if inspect.isfunction(result) and result.__name__ == "offer":  # a decorator
        result(lambda *_: None)


def calls_with_one_wrong_argument(function, right):
    parameters = [one for one in inspect.signature(function).parameters.values() if one.name != "self"]
    needed = {
        one.name: right.get(one.name, "a")
        for one in parameters
        if one.kind is not one.VAR_KEYWORD and (one.default is one.empty or one.name in ("field", "timeout"))
        if one.name != "misplaced"
    }
    for spoilt in parameters:
        for wrong in WRONG:
            given = needed | {spoilt.name: wrong}
            by_place = [one for one in parameters if one.kind in (one.POSITIONAL_ONLY, one.VAR_POSITIONAL)]
            if any(one.kind is one.VAR_POSITIONAL for one in parameters):
                by_place = [one for one in parameters if one.kind <= one.VAR_POSITIONAL]
            arguments = [given.pop(one.name) for one in by_place if one.name in given]
            if spoilt.kind is spoilt.VAR_KEYWORD:
                given["price"] = given.pop(spoilt.name)
            yield spoilt.name, arguments, given


def bad_messages(label, get_function, right):
    for name, arguments, named in calls_with_one_wrong_argument(get_function(), right):
        try:
            with warnings.catch_warnings(action="ignore"):
                finish(get_function()(*arguments, **named))
        except Exception as error:  # noqa: BLE001
            if isinstance(error, KeyError | OSError) and not isinstance(error, dunlin.Error):
                continue  # as everywhere in Python, these repeat the key or the path
            text = str(error)
            if OF_NANOBIND.search(text) or OF_CPP.search(text) or len(text) > 400:
                yield f"{label}({name}): {type(error).__name__}: {text[:200]}"


def blocking_methods(name):
    """A twin for asyncio runs the same steps."""
    public = getattr(dunlin, name)
    found = members(public) if inspect.isclass(public) else []
    takes_arguments = [(name, one) for name, one in found if len(inspect.signature(one).parameters) > 1]
    return [name for name, one in takes_arguments if not inspect.iscoroutinefunction(one)]


@pytest.mark.parametrize("name", [name for name in dunlin.__all__ if blocking_methods(name)])
def test_a_method_with_a_wrong_argument_says_so_in_python(name):
    found = []
    for method in blocking_methods(name):
        if method != "lifespan":
            with dunlin.Node(data=method if name in ("Atomic", "Receipt") else None, stop_grace=0) as node:
                make = examples(node)[name]
                found += bad_messages(method, lambda: getattr(make(), method), right_arguments(node))  # noqa: B023
    assert found == []


def test_a_shard_function_with_a_wrong_key_says_so_in_python(node):
    call = examples(node)["ShardFunction"]()

    def with_key(key):
        call(key)

    assert list(bad_messages("call", lambda: with_key, {})) == []


@pytest.mark.parametrize("name", [name for name in dunlin.__all__ if inspect.isfunction(getattr(dunlin, name))])
def test_a_function_with_a_wrong_argument_says_so_in_python(node, name):
    assert list(bad_messages(name, lambda: getattr(dunlin, name), right_arguments(node))) == []


@pytest.mark.parametrize("cls", [dunlin.Node, dunlin.AsgiMiddleware, dunlin.WsgiMiddleware])
def test_a_constructor_with_a_wrong_argument_says_so_in_python(node, cls):
    assert list(bad_messages(cls.__name__, lambda: cls, {"node": node})) == []


@pytest.mark.parametrize("field", ["name", "price", "tags", "sizes", "steps", "lines", "about"])
def test_a_field_with_a_wrong_value_says_so_in_python(node, field):
    item = node.open(Item, "a")

    def assign(value):
        setattr(item, field, value)

    def set_element(key, value=1):
        getattr(item, field)[key] = value

    def create(value):
        node.create(Item, **{field: value})

    assert [bad for call in (assign, set_element, create) for bad in bad_messages(field, lambda c=call: c, {})] == []


def test_a_message_names_the_argument(node):
    for text, slip in [
        ("save_delay=nan", lambda: dunlin.Node(save_delay=float("nan"))),
        ("sync_deadline=nan", lambda: dunlin.Node(sync_deadline=float("nan"))),
        ("timeout=nan", lambda: node.claim("a", "b", "c", timeout=float("nan"))),
        ("holder=17: pass a string", lambda: node.claim("a", "b", 17)),
        ("count is -1", lambda: node.receipt().copies(-1)),
        ("Item 'kkk", lambda: node.open(Item, "k" * 5000)),
        ("(5000 bytes)", lambda: node.open(Item, "k" * 5000)),
        (".claim() missing", lambda: node.claim("a")),
        ("option listen 'nowhere'", lambda: dunlin.Node(listen="nowhere").start()),
    ]:
        with pytest.raises((TypeError, dunlin.BadValue), match=re.escape(text)):
            slip()


def test_an_unknown_host_is_no_missing_object():
    error = _errors.error_for(b"dunlin.net.not_found: no host has this name", b"")
    assert (type(error), error.code) == (dunlin.Error, "not_found")


def test_a_stopped_node_has_one_text():
    with dunlin.Node(data="state") as node:
        item = node.open(Item, "a")
        item.price = 1
        receipt = node.receipt()
    for use in (lambda: node.open(Item, "b"), lambda: item.tags.add("a"), lambda: receipt.copies(2), node.status):
        with pytest.raises(dunlin.Stopped, match=re.escape(_wording.STOPPED) + "$"):
            use()


def test_an_alarm_is_in_the_words_of_python(caplog):
    with caplog.at_level(logging.ERROR, "dunlin"), pytest.raises(dunlin.BadValue):
        dunlin.Node(listen="nowhere").start()
    assert "option listen 'nowhere'" in eventually(lambda: caplog.text)


def test_a_wrong_name_of_a_space_does_not_fail_the_stop(tmp_path):
    with dunlin.Node(data=tmp_path / "state") as node, pytest.raises(dunlin.BadValue, match="space ''"):
        node.space("").receipt()
