"""A call on a collection costs what it touches, and reordering a list loses no element."""

import random
import tracemalloc

import dunlin
import pytest
from conftest import eventually
from dunlin import List, Map, Set, Text, Tree


class Row(dunlin.Object):
    name: str


class Board(dunlin.Object):
    words: List[str]
    numbers: List[int]
    rows: List[Row]
    lines: List[Text]
    tags: Set[str]
    names: Map[str, str]
    pages: Map[str, Text]
    outline: Tree[Text]
    body: Text
    turns: dunlin.Counter


def filled(node, size):
    words = [f"word {k}" for k in range(size)]
    return node.create(
        Board,
        words=words,
        rows=[{"name": one} for one in words],
        lines=words,
        tags=words,
        names=dict.fromkeys(words, "x"),
        outline=[{"key": one} for one in words],
        body=" ".join(words),
    )


@pytest.fixture(scope="module")
def boards():
    with dunlin.Node(data=":memory:") as node:
        yield filled(node, 100), filled(node, 3000)


def peak_bytes(statement, board):
    code, names = compile(statement, "statement", "exec"), {"x": board, "dunlin": dunlin}
    tracemalloc.start()
    try:
        exec(code, names)  # noqa: S102
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(
    "statement",
    [
        "x.words[-10:], x.rows[-10:], x.lines[:10], x.words[20:0:-2]",
        "x.words.remove(x.words[1]); x.rows.remove(x.rows[1]); x.lines.remove(x.lines[1])",
        "assert x.words[9] in x.words and x.rows[9] in x.rows and dunlin.plain(x.rows[9]) in x.rows",
        "assert x.words.index(x.words[-2], -5) == len(x.words) - 2",
        "assert x.words != [] and x.rows != [] and x.words > ['a']",
        "assert x.tags != set() and not x.tags <= {'a'} and not x.tags.issubset('a') and x.names != {}",
        "x.tags.intersection(['word 1']), x.tags & {'word 1'}",
        "x.tags.pop(), x.names.popitem()",
        "assert x.words and x.tags and x.names and x.outline and len(x.outline)",
        "x.lines.new(); x.lines[-1].insert(0, 'a')",
        "dunlin.splice(x, 'body', 5, 1, 'x')",
    ],
)
def test_a_call_converts_no_more_of_a_large_collection(boards, statement):
    small, large = (peak_bytes(statement, board) for board in boards)
    assert large < small + 10_000


def test_a_search_finds_the_first_match_at_any_position(node):
    numbers = node.create(Board, numbers=[*range(700), *range(700)]).numbers
    assert [numbers.index(k) for k in range(700)] == list(range(700))
    assert (numbers.index(3, 4), numbers.count(3), 700 in numbers) == (703, 2, False)


def test_splice_edits_a_text_wherever_it_is(node):
    board = node.create(Board, body="a🐦c", lines=["a🐦c"], pages={"k": "a🐦c"}, outline=[{"key": "k", "value": "a🐦c"}])
    for of, name in (board, "body"), (board.lines, -1), (board.pages, "k"), (board.outline, "k"):
        dunlin.splice(of, name, 1, 1, "b")
    assert [board.body, board.lines[0], board.pages["k"], board.outline["k"]] == ["abc"] * 4
    for of, name in (board, "tags"), (board, "bdoy"), (board.words, 0), (board.body, 0):
        with pytest.raises(TypeError):
            dunlin.splice(of, name, 0, 0, "x")


def test_an_old_copy_differs_from_its_changed_collection(node):
    class Groups(dunlin.Object):
        sets: List[Set[int]]

    sets = node.create(Groups, sets=[{1}]).sets
    [old] = sets.copy()
    sets[0].add(2)
    assert (old == sets[0], sets[0] == old) == (False, False)


def merged(sites, numbers, statements):
    """Each site runs its statement while the other is down."""
    boards = [site.open(Board, "one") for site in sites]
    boards[0].numbers.extend(numbers)
    eventually(lambda: boards[1].numbers == numbers)
    for site in sites:
        site.stop()
    for site, statement in zip(sites, statements, strict=True):
        site.start()
        board, model = site.open(Board, "one"), numbers.copy()
        for x in board.numbers, model:
            exec(statement, {"x": x, "shuffle": random.Random(statement).shuffle})  # noqa: S102
        assert board.numbers == model
        board.turns += 1
        site.stop()
    for site in sites:
        site.start()
    eventually(lambda: all(site.open(Board, "one").turns == 2 for site in sites))
    first, second = (site.open(Board, "one").numbers.copy() for site in sites)
    assert first == second
    return first


@pytest.mark.parametrize(
    "statements",
    [
        ("x[0], x[1] = x[1], x[0]", "x[1], x[2] = x[2], x[1]"),
        ("kept = x[0]; x[0] = x[-1]; x[5] = kept", "x[0], x[1], x[2] = x[1], x[2], x[0]"),
        ("x[0], x[1], x[2] = x[2], x[0], x[1]", "x[0], x[1], x[2], x[3] = x[3], x[2], x[1], x[0]"),
        ("shuffle(x)", "shuffle(x); shuffle(x)"),
        ("x[::2] = x[::2][::-1]", "x[::-1] = x[1:] + x[:1]"),
        ("x[:3] = x[:3][::-1]", "x[1:] = sorted(x[1:])"),
        ("x.reverse()", "x.sort()"),
    ],
)
def test_two_nodes_that_reorder_a_list_lose_no_element(sites, statements):
    numbers = [-1, -2, 7, 3, 7, 5]
    assert sorted(merged(sites, numbers, statements)) == sorted(numbers)


def test_assignments_that_are_no_swap_move_nothing(sites):
    assert merged(sites, [0, 5, 5, 1], ("x[0] = 1 - x[0]; x[3] = 1 - x[3]", "x.insert(1, 9)")) == [1, 9, 5, 5, 0]


def test_a_swap_of_values_that_have_moved_since_assigns_them(node):
    x = node.create(Board, numbers=[1, 2, 3]).numbers
    first, second = x[0], x[1]
    x.reverse()
    x[0], x[2] = second, first
    x[1] = first
    assert x == [2, 1, 1]


class Ledger(dunlin.Object, transactional=True):
    rows: List[Row]


def test_a_swap_of_fields_is_refused_before_any_change(node):
    def swap(x):
        before = dunlin.plain(x)
        with pytest.raises(TypeError, match=r"move\(\)"):
            x[0], x[1] = x[1], x[0]
        assert dunlin.plain(x) == before

    board, ledger = filled(node, 2), node.create(Ledger, rows=[{"name": "a"}, {"name": "b"}])
    swap(board.rows)
    swap(board.lines)
    node.transact(lambda: swap(ledger.rows))


class Ticket(dunlin.Object):
    code: str = dunlin.field(default_factory=lambda: "made")


class Guest(dunlin.Object):
    address: str = dunlin.field(required=True)


class Party(dunlin.Object):
    tickets: List[Ticket]
    tickets_by_name: Map[str, Ticket]
    ticket_tree: Tree[Ticket]
    guests: List[Guest]
    guests_by_name: Map[str, Guest]
    guest_tree: Tree[Guest]


def test_an_element_that_is_made_without_values_keeps_to_its_class(node):
    party = node.open(Party, "one")
    for make in party.guests.new, lambda: party.guests_by_name.setdefault("a"), lambda: party.guest_tree.add("a"):
        with pytest.raises(dunlin.BadValue, match="address"):
            make()
    assert not dunlin.exists(party)
    made = party.tickets.new(), party.tickets_by_name.setdefault("a"), party.ticket_tree.add("a")
    assert [one.code for one in made] == ["made"] * 3


def test_new_takes_the_values_of_its_element(node):
    guests = node.open(Party, "one").guests
    assert guests.new(value={"address": "b"}).address == "b"
    guests.new(0, {"address": "a"})
    assert guests == [{"address": "a"}, {"address": "b"}]


def test_a_lookup_in_a_map_is_no_change(node):
    board = node.create(Board, names={"a": "b"})
    assert node.transact(lambda: board.names["a"] + board.names.get("c", "d")) == "bd"


@pytest.mark.parametrize("kind", [dunlin.Minimum[int], dunlin.Maximum[int]])
def test_a_swap_of_best_values_loses_none(node, kind):
    class Records(dunlin.Object):
        best: List[kind]

    x = node.create(Records, best=[1, 2, 3]).best
    x[0], x[-1] = x[-1], x[0]
    assert x == [3, 2, 1]
    x[2], x[1] = x[1], x[2]
    assert x == [3, 1, 2]
    x[0], x[1], x[2] = x[1], x[2], x[0]
    assert x == [1, 2, 3]
    x[0], x[1], x[2] = x[2], x[0], x[1]
    assert x == [3, 1, 2]
