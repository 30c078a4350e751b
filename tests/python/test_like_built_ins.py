"""Hypothesis compares List, Set, Map and Text with list, set, dict and str, alone and with a second thread."""

import copy
import functools
import itertools
import linecache
import re
import sys
import threading
import types

import dunlin
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st


class Box(dunlin.Object):
    a_list: dunlin.List[int]
    a_set: dunlin.Set[int]
    a_map: dunlin.Map[int, int]
    a_text: dunlin.Text


# x is the field, a and b are numbers, c is a list of numbers, and r is the result.
ANY = "r = len(x); r = bool(x); r = a in x; r = a / 2 in x; r = 'a' in x; r = x.copy(); x.clear(); r = x == x"
STATEMENTS = {
    "a_list": f"""{ANY}; x.append(a); x.insert(a, b); x.extend(c); x += c; x += x; x *= a; r = x.pop(); r = x.pop(a);
        x.remove(a); x.remove(float(a)); r = x[a]; r = x[a:b]; r = x[a::b]; x[a] = b; x[a:b] = c; x[a::b] = c; del x[a];
        del x[a:b]; del x[a::b]; r = x.index(a); r = x.index(a, b, -1); r = x.count(a); x.reverse(); x.sort();
        x.sort(key=abs, reverse=a > 0); r = list(reversed(x)); r = list(x); r = x + c; r = a * x; r = x < c; r = c <= x;
        r = x != c; r = repr(x)""",
    "a_set": f"""{ANY}; x.add(a); x.discard(a); x.remove(a); x.discard(a / 2); x.update(c, [a]); x |= set(c); x -= set(c);
        x &= set(c); x ^= set(c); x ^= x; x -= x; x &= x; x |= x; x.difference_update(c, [a]); x.intersection_update(c, c[1:]);
        x.symmetric_difference_update(c); r = x & set(c); r = set(c) | x; r = x - set(c); r = set(c) - x; r = x ^ set(c);
        r = x == set(c); r = x <= set(c); r = x < set(c); r = x >= set(c); r = x > set(c); r = x.isdisjoint(c);
        r = x.issubset(c); r = x.issuperset(c); r = x.union(c); r = x.intersection(c); r = x.difference(c);
        r = x.symmetric_difference(c); r = sorted(x)""",
    "a_map": f"""{ANY}; x[a] = b; r = x[a]; r = x[a / 2]; del x[a]; r = x.get(a); r = x.pop(a); r = x.pop(a, None);
        r = x.setdefault(a, b); x.update(enumerate(c)); x |= dict.fromkeys(c, a); x.update(x); r = x | dict(enumerate(c));
        r = dict(enumerate(c)) | x; r = x == dict(enumerate(c)); r = sorted(x.items()); r = sorted(x.values());
        r = sorted(reversed(x)); r = x.keys() & c; r = x.keys() == set(c); r = (a, b) in x.items()""",
    "a_text": "x += str(a); x += ''; x = '🐦'.join(map(str, c)); r = x[a:b]; r = len(x)",
}
STATEMENTS = {field: [one.strip() for one in text.split(";")] for field, text in STATEMENTS.items()}
NUMBER = st.integers(-3, 3)
NUMBERS = st.lists(NUMBER, max_size=5)
ARGUMENTS = st.fixed_dictionaries({"a": NUMBER, "b": NUMBER, "c": NUMBERS})
KEYS = map(str, itertools.count())
REPEATABLE = settings(deadline=None, database=None, derandomize=True, suppress_health_check=["too_slow"])


@pytest.fixture(scope="module")
def node():
    with dunlin.Node(data=":memory:") as started:
        yield started


def filled(box, numbers):
    box.a_list.extend(numbers)
    box.a_set.update(numbers)
    box.a_map.update(zip(numbers, reversed(numbers), strict=True))
    box.a_text = str(numbers)
    return box


def model(numbers):
    return filled(types.SimpleNamespace(a_list=[], a_set=set(), a_map={}), numbers)


def outcome(box, field, statement, arguments):
    names = {"box": box, **copy.deepcopy(arguments)}
    try:
        exec(re.sub(r"\bx\b", f"box.{field}", statement), names)  # noqa: S102
    except (LookupError, ValueError) as failure:
        return type(failure)
    return names.get("r")


def calls(field):
    return st.tuples(st.sampled_from(STATEMENTS[field]), ARGUMENTS)


@pytest.mark.parametrize("field", STATEMENTS)
@settings(REPEATABLE, max_examples=40)
@given(numbers=NUMBERS, data=st.data())
def test_a_field_gives_the_results_of_the_built_in_type(node, field, numbers, data):
    ours, theirs = filled(node.open(Box, next(KEYS)), numbers), model(numbers)
    for call in data.draw(st.lists(calls(field), min_size=10, max_size=20)):
        assert outcome(ours, field, *call) == outcome(theirs, field, *call)
        assert getattr(ours, field) == getattr(theirs, field)


def interrupted(first, second, at):
    """Runs `second` on another thread, before the line number `at` of those in which `first` uses a field."""
    results, lines = [], itertools.count()

    def trace(frame, event, _):
        if frame.f_globals.get("__package__") != "dunlin":
            return None
        if (
            event == "line"
            and "field" in linecache.getline(frame.f_code.co_filename, frame.f_lineno)
            and next(lines) == at
        ):
            thread = threading.Thread(target=lambda: results.append(second()))
            thread.start()
            thread.join()
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        results.insert(0, first())
    finally:
        sys.settrace(before)
    return results


RIVALS = {
    "a_list": ["x.insert(0, b)", "r = x.pop(0)", "x.reverse()", "x[:] = c"],
    "a_set": ["x ^= {-3, -2, -1, 0, 1, 2, 3}", "x.remove(a)", "r = x.copy()"],
    "a_map": ["x.update(dict.fromkeys(range(-3, 4), 9))", "r = x.pop(a)", "r = x.copy()"],
    "a_text": ["x += 'z'", "x = 'z'"],
}


@pytest.mark.parametrize(("field", "statement"), [(field, one) for field in STATEMENTS for one in STATEMENTS[field]])
@settings(REPEATABLE, max_examples=2)
@given(numbers=NUMBERS, arguments=ARGUMENTS)
def test_a_second_thread_comes_wholly_before_or_after_a_method(node, field, statement, numbers, arguments):
    numbers = [2, arguments["a"], *numbers, -1]
    for rival in RIVALS[field]:
        allowed = []
        for order in (1, -1):
            box = model(numbers)
            results = [outcome(box, field, one, arguments) for one in (statement, rival)[::order]]
            allowed.append((results[::order], getattr(box, field)))
        for at in itertools.count():
            box = filled(node.open(Box, next(KEYS)), numbers)
            results = interrupted(
                *(functools.partial(outcome, box, field, one, arguments) for one in (statement, rival)), at
            )
            if len(results) == 1:
                break
            assert (results, getattr(box, field)) in allowed, (rival, at)


@pytest.mark.parametrize(("field", "statement"), [("a_set", "r = x.pop()"), ("a_map", "r = x.popitem()")])
def test_two_threads_never_pop_the_same_element(node, field, statement):
    for at in range(20):
        pop = functools.partial(outcome, filled(node.open(Box, next(KEYS)), [1, 2]), field, statement, {})
        results = interrupted(pop, pop, at)
        assert KeyError not in results
        assert len(set(results)) == len(results)


@pytest.mark.parametrize("kind", [dunlin.List, dunlin.Set, dunlin.Map])
def test_no_method_of_several_steps_is_inherited(kind):
    inherited = {name for name in dir(kind) if getattr(getattr(kind, name), "__module__", "") == "collections.abc"}
    assert inherited <= {"__iadd__", "__subclasshook__", "_from_iterable", "_hash"}  # += is one extend()
