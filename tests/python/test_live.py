"""Assignments that keep the edits of others, presence, ephemeral values, and the purge of lists."""

import dataclasses
import random
import sys
from pathlib import Path

import dunlin
import pytest
from conftest import eventually
from dunlin._rules import new_row, write
from dunlin._waiting import wait
from test_tool import run


@dataclasses.dataclass(frozen=True)
class Point:
    x: int = 0
    y: int = 0


class Message(dunlin.Object):
    text: str


class Room(dunlin.Object):
    notes: dunlin.Text
    songs: dunlin.List[str]
    messages: dunlin.List[Message]
    who: dunlin.Presence[int]
    ball: dunlin.Ephemeral[Point]
    pointers: dunlin.Map[str, dunlin.Ephemeral[int]]


def settle(*nodes):
    """A purge covers only members, and the roster travels apart from the changes of `main`."""
    ids = {one.id for one in nodes}
    for one in nodes:
        eventually(lambda one=one: ids <= {peer["node"] for peer in one.status()["roster"] if peer["member"]})
        for other in nodes:
            other.reach(one.receipt().token, 60)


def apart(sites, first, then):
    """Calls each function with its node, while the other node is stopped. The first node stays stopped."""
    a, b = sites
    settle(a, b)
    b.stop()
    first(a)
    a.stop()
    b.start()
    then(b)


def concurrently(sites, first, then):
    apart(sites, first, then)
    sites[0].start()
    settle(*sites)


def test_concurrent_assignments_keep_the_edits_of_each_other():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        a.open(Room, "r").notes = "Dear Jon,\nit costs 100 EUR.\nOur margin is 60 %.\nThank you, Jon"
        a.open(Room, "r").songs.extend("abcde")
        settle(a, b)
    with dunlin.Node(data="b", sync_deadline=0) as b:
        room = b.open(Room, "r")
        room.notes = "Dear Jon,\nit costs 250 EUR.\nThank you, Jon"
        room.songs[:] = ["a", "b", "c", "e", "f"]
    with dunlin.Node(data="a", listen="127.0.0.1:0", sync_deadline=0) as a:
        room = a.open(Room, "r")
        room.notes = room.notes.replace("Jon", "John")
        room.songs[:] = [song for song in room.songs if song != "b"]
        with dunlin.Node(data="b", join=a.address) as b:
            settle(a, b)
        assert room.notes == "Dear John,\nit costs 250 EUR.\nThank you, John"
        assert room.songs == list("acef")


def test_an_assignment_to_a_slice_gives_what_a_list_gives(node):
    chance, songs, model = random.Random(1), node.open(Room, "r").songs, []
    for _ in range(2000):
        first, last = sorted(chance.randint(0, len(model)) for _ in range(2))
        new = [one for one in model[first:last] if chance.random() < 0.8] + chance.choices("abcdefgh", k=chance.randrange(4))
        if chance.random() < 0.5:
            chance.shuffle(new)
        songs[first:last] = model[first:last] = new
        assert songs == model


def test_two_nodes_that_sort_a_list_double_nothing():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        a.open(Room, "r").songs.extend("eabcd")
        settle(a, b)
    for name in "ab":
        with dunlin.Node(data=name, sync_deadline=0) as node:
            songs = node.open(Room, "r").songs
            songs[:] = sorted(songs)
    with dunlin.Node(data="a", listen="127.0.0.1:0", sync_deadline=0) as a, dunlin.Node(data="b", join=a.address) as b:
        settle(a, b)
        assert a.open(Room, "r").songs == list("abcde")


def test_an_ephemeral_reaches_the_others_and_no_disk(pair):
    a, b = pair
    mine, theirs = a.open(Room, "r"), b.open(Room, "r")
    assert (mine.ball, mine.pointers["ada"], dict(mine.pointers)) == (None, None, {})
    mine.notes = "kept"
    token = a.receipt().token
    with b.watch(theirs) as changes:
        for x in range(100):
            mine.ball = Point(x, 0)
            mine.pointers["ada"] = x
        while (theirs.ball, theirs.pointers["ada"]) != (Point(99, 0), 99):
            changes.next(60)
    assert a.receipt().token == token
    assert dunlin.plain(theirs)["pointers"] == {"ada": 99}
    eventually(lambda: theirs.notes == "kept")  # an ephemeral value can overtake a stored change
    assert dunlin.snapshot(theirs).ball is None  # as in C++, a snapshot has what is stored
    mine.pointers["zero"] = 0
    mine.ball = None
    del mine.pointers["ada"]
    eventually(lambda: (theirs.ball, dict(theirs.pointers)) == (None, {"zero": 0}))
    with pytest.raises(ZeroDivisionError), a.atomic():
        mine.ball = Point(1 // 1, 2)
        mine.ball = Point(1 // 0)
    assert mine.ball is None
    with pytest.raises(TypeError):
        mine.pointers["ada"] = "left"


def test_a_presence_ends_with_its_node(pair):
    a, b = pair
    mine, theirs = a.open(Room, "r"), b.open(Room, "r")
    mine.who.announce("ada", 3)
    mine.who["eve"] = 0
    theirs.who.announce("bob", 4)
    eventually(lambda: theirs.who == {"ada": 3, "eve": 0, "bob": 4})
    assert (theirs.who.leave("eve"), theirs.who.leave("eve")) == (True, False)
    a.stop()
    eventually(lambda: theirs.who == {"bob": 4})
    with pytest.raises(KeyError):
        theirs.who["ada"]


def test_a_node_hides_the_presence_of_its_own_crashed_run(start, monkeypatch):
    monkeypatch.setenv("DUNLIN_PRESENCE_TIMEOUT", "5")
    program = """import dunlin, signal
class Room(dunlin.Object): who: dunlin.Presence[int]
node = dunlin.Node(data="state", listen="127.0.0.1:0")
node.open(Room, "r").who.announce("ada", 1)
node.receipt().saved()
print(flush=True)
signal.pause()"""
    doomed = start(sys.executable, "-c", program)
    assert doomed.stdout.readline()
    doomed.kill()
    doomed.wait()
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        who = node.open(Room, "r").who
        who.announce("bob", 1)
        eventually(lambda: list(who) == ["bob"], 20)  # before the lease of ada ends


def test_a_purge_frees_the_erased_elements_of_lists(pair):
    a, b = pair
    for key in "kept", "erased":
        room = a.open(Room, key)
        room.messages.new().text = "PRIVATE message"
        room.messages.new().text = "stays"
        room.songs.extend(["first", "stays"])
        settle(a, b)
        room.songs[0] = "PRIVATE song"
        room.messages.move(0, 1)
        settle(a, b)
    del a.open(Room, "kept").messages[1], a.open(Room, "kept").songs[0]
    dunlin.erase(a.open(Room, "erased"))
    settle(a, b)
    assert b"erased elements" not in run("purge", a.address, status=3).stderr
    assert not [file for file in Path().glob("*/*.db*") if b"PRIVATE" in file.read_bytes()]
    b.open(Room, "kept").messages.new(0).text = "new"
    settle(a, b)
    for node in pair:
        room = node.open(Room, "kept")
        assert ([one.text for one in room.messages], room.songs) == (["new", "stays"], ["stays"])


def test_a_purge_removes_the_loser_of_concurrent_assignments(sites):
    class Contact(dunlin.Object):
        phone: str
        labels: dunlin.Map[str, str]
        messages: dunlin.List[Message]

    def assign(node, value):
        bob = node.get(Contact, "bob")
        bob.phone, bob.labels["home"], bob.messages[0].text = (f"{value} {place}" for place in places)

    a, places = sites[0], ("field", "map", "list")
    a.open(Contact, "bob").messages.new().text = "first"
    concurrently(sites, lambda node: assign(node, "PRIVATE"), lambda node: assign(node, "later"))
    run("purge", a.address)
    files = b"".join(file.read_bytes() for file in Path().glob("*/*.db*"))
    assert [place for place in places if f"PRIVATE {place}".encode() in files] == []
    for node in sites:
        node.stop()
    for node in sites:
        node.start()
        bob = node.get(Contact, "bob")
        assert [bob.phone, bob.labels["home"], bob.messages[0].text] == [f"later {place}" for place in places]


def test_a_purge_names_the_hidden_one_of_two_creations(sites):
    class Applicant(dunlin.Object, erase_wins=True):
        phone: str

    def create(node):
        """Like an import, or release 0.6, it does not claim the key."""
        scope = node._now()
        wait(write(Applicant, scope, "create_new", new_row(Applicant, scope, "bob", {"phone": "PRIVATE"})))

    a = sites[0]
    concurrently(sites, create, create)
    a.get(Applicant, "bob").phone = ""
    settle(*sites)
    assert b"hide a second creation" in run("purge", a.address, status=3).stderr
    a.erase(a.get(Applicant, "bob"))
    a.create(Applicant, "bob")
    settle(*sites)
    run("purge", a.address)
    assert not [file for file in Path().glob("*/*.db*") if b"PRIVATE" in file.read_bytes()]
