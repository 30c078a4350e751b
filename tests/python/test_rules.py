"""Create, get and erase, unique fields, references, sharded classes, and classes that change."""

import asyncio
import gc
import inspect
import json
import subprocess
import uuid
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, eventually, run_script
from dunlin import Indexed, Ref, Unique, field
from pydantic import TypeAdapter
from test_schema import inspect as ask_inspector


class Writer(dunlin.Object):
    nick: Unique[str]
    phone: Unique[str | None]
    joined: datetime = field(default_factory=lambda: datetime.now(UTC))
    level: int = 3
    friends: Indexed[dunlin.Set[Ref["Writer"]]]
    favorite: Ref["Story"] | None


class Story(dunlin.Object, erase_wins=True):
    title: Indexed[str]
    writer: Ref[Writer]
    reads: dunlin.Counter

    @dunlin.method
    def read(self, times: int = 1) -> int:
        self.reads += times
        return self.reads


class Remark(dunlin.Object):
    story: Ref[Story] = field(cascade=True)
    parent: Ref["Remark"] | None = field(cascade=True)


class Basket(dunlin.Object):
    things: dunlin.Set[str]
    credit: dunlin.BoundedCounter


def level(one, other):
    other.reach(one.receipt().token, 30)
    one.reach(other.receipt().token, 30)


def test_create_makes_a_key_and_stores_the_defaults(node):
    ada = node.create(Writer, nick="ada")
    assert uuid.UUID(dunlin.key(ada)).version == 7
    assert node.get(Writer, dunlin.key(ada)) == node.get(Writer, nick="ada") == ada
    [(_, stored)] = node.all(Writer).json()
    assert (stored["level"], list(stored)) == (3, ["nick", "phone", "joined", "level", "friends", "favorite"])
    assert (datetime.now(UTC) - ada.joined).total_seconds() < 60


def test_get_tells_an_empty_object_from_a_missing_one(node):
    basket = node.create(Basket, "b", credit=5)
    assert basket.credit == 5
    node.create(Basket, key="empty")
    assert len(node.get(Basket, "empty").things) == 0
    assert dict(node.all(Basket).json())["empty"] == {"things": [], "credit": 0}
    for key in ("other", "", "x" * 600, "\udc80"):
        with pytest.raises(dunlin.NotFound) as missing:
            node.get(Basket, key)
        assert (missing.value.type, missing.value.field) == ("Basket", None)
    with pytest.raises(dunlin.Taken, match="Basket 'empty'"):
        node.create(Basket, "empty")
    dunlin.erase(node.get(Basket, "empty"))
    assert node.all(Basket).keys() == ["b"]


def test_a_refused_create_or_update_changes_nothing(node):
    ada, bob = node.create(Writer, nick="ada", phone="1"), node.create(Writer, nick="bob")
    with pytest.raises(dunlin.Taken, match=r"Writer\.phone '1'") as taken:
        node.create(Writer, nick="eve", phone="1")
    assert taken.value.field == "phone"
    with pytest.raises(dunlin.Taken):
        node.update(bob, nick="eve", phone="1", level=9)
    with pytest.raises(TypeError, match="has no field 'nik'"):
        node.create(Writer, nik="eve")
    with pytest.raises(TypeError, match=r"Writer\.level = 'high'"):
        node.update(bob, nick="eve", level="high")
    with pytest.raises(dunlin.BadCall, match="update"):
        bob.nick = "eve"
    with pytest.raises(dunlin.BadCall, match="update"):
        del bob.nick
    assert (bob.nick, bob.level, node.all(Writer).count()) == ("bob", 3, 2)
    node.create(Writer, nick="eve")
    node.update(ada, nick="ann", phone=None)
    node.update(bob, nick="ada", phone="1")
    assert node.get(Writer, phone="1") == bob
    dunlin.erase(bob)
    assert node.create(Writer, nick="ada", phone="1").nick == "ada"


def test_of_many_who_want_a_name_one_gets_it(pair):
    async def sign_ups():
        calls = [pair[n % 2].acreate(Writer, nick=f"n{n // 8}", phone=str(n % 5)) for n in range(24)]
        return await asyncio.gather(*calls, return_exceptions=True)

    results = asyncio.run(sign_ups())
    made = [one for one in results if not isinstance(one, dunlin.Taken)]
    assert 1 <= len(made) == len({one.nick for one in made}) == len({one.phone for one in made})


def test_create_and_update_may_be_part_of_an_atomic(node):
    with pytest.raises(KeyError), node.atomic():
        node.create(Story, title="undone")
        raise KeyError
    with node.atomic():
        story = node.create(Story, title="draft", reads=4)
        node.update(story, title="kept")
        with pytest.raises(dunlin.BadCall, match="outside of an atomic"):
            node.create(Writer, nick="ada")
    assert [(one.title, one.reads) for one in node.all(Story).objects()] == [("kept", 4)]


def test_an_erased_object_stays_erased_and_a_snapshot_stays_whole(pair):
    a, b = pair
    a.create(Story, "s", title="Hello")
    level(a, b)
    live = b.get(Story, "s")
    copy = dunlin.snapshot(live)
    assert (copy.read(2), copy.reads, live.reads) == (2, 0, 2)
    with pytest.raises(dunlin.BadCall, match="snapshot"):
        copy.title = "other"
    a.erase(a.get(Story, "s"))
    level(a, b)
    assert dunlin.plain(copy) == {"title": "Hello", "writer": "", "reads": 0}
    for use in (live.read, copy.read, lambda: dunlin.snapshot(live), lambda: b.update(copy, title="x")):
        with pytest.raises(dunlin.NotFound):
            use()
    with pytest.raises(dunlin.NotFound):
        b.open(Story, "never").title = "x"
    assert b.create(Story, "s").title == ""


def test_references_are_followed_both_ways_and_loaded_together(node):
    ada, bob = node.create(Writer, nick="ada"), node.create(Writer, nick="bob")
    stories = [node.create(Story, title=str(n), writer=[ada, bob, "gone"][n % 3]) for n in range(6)]
    ada.friends.add(dunlin.ref(bob))
    ada.favorite = stories[1]
    assert node.get(node.get(ada.favorite).writer).nick == "bob"
    assert (stories[0].writer == ada, ada == stories[0].writer, stories[0].writer != bob, bob in ada.friends) == (True,) * 4
    assert [row.key for row in node.all(Writer).where(friends=bob)] == [dunlin.key(ada)]
    page = node.all(Story).where(writer__in=[ada, "gone"]).order_by("title").limit(3).page()
    assert ([one.title for one in page], page.total, page.has_more) == (["0", "2", "3"], 4, True)
    assert {key: one.nick for key, one in node.load(one.writer for one in page).items()} == {dunlin.key(ada): "ada"}
    assert node.load([None]) == {}
    assert json.loads(TypeAdapter(Story).dump_json(page[0]))["writer"] == dunlin.key(ada)
    with pytest.raises(dunlin.BadValue, match="a Writer or its key is needed here, not Story"):
        stories[0].writer = stories[1]


def test_a_cascade_reaches_grandchildren_and_spares_the_children_of_a_new_life(pair):
    a, b = pair
    story, other = a.create(Story, "s"), a.create(Story, "other")
    top = a.create(Remark, "top", story=story)
    a.create(Remark, "reply", story=other, parent=top)
    with pytest.raises(dunlin.NotFound, match="Story 'missing'"):
        a.create(Remark, story="missing")
    dunlin.erase(story)
    a.create(Remark, "new", story=a.create(Story, "s"))
    eventually(lambda: b.all(Remark).keys() == ["new"])


def test_wrong_declarations_say_what_to_write():
    def declare(hint, value, **options):
        members = {"__annotations__": {"x": hint}, "x": value}
        return type(dunlin.Object)("Wrong", (dunlin.Object,), members, **options)

    for hint, value, advice in [
        (Ref[Basket], field(cascade=True), "erase_wins=True"),
        (str, field(cascade=True), "needs a Ref"),
        (Ref[str], field(), "subclass of dunlin.Object"),
        (Unique[dunlin.Counter], field(), "single value"),
        (dunlin.Set[str], field(was=str), "a new name"),
        (Indexed[int], field(was=str, convert=int), "index"),
        (Writer, field(), r"dunlin.Ref\[Writer\]"),
        (Unique[str] | None, field(), r"Unique\[str \| None\]"),
        (date, field(default=date.today), "default_factory"),
    ]:
        with pytest.raises(dunlin.BadType, match=advice):
            declare(hint, value)
    with pytest.raises(dunlin.BadType, match="bounded_counter"):
        declare(dunlin.BoundedCounter, field(), erase_wins=True)


def test_slips_say_what_to_write(node):
    ada = node.create(Writer, nick="ada")
    story = node.create(Story, writer=ada)
    for slip, advice in [
        (lambda: node.create(Writer), "Writer.nick needs a value"),
        (lambda: node.create(Remark), "Remark.story needs a value"),
        (lambda: node.get(Writer, nik="ada"), "no field 'nik'"),
        (lambda: node.get(Story, story.writer), "not Writer"),
        (lambda: node.update(Writer, nick="bob"), r"node.get\(Writer, key\)"),
        (lambda: node.erase(story.writer), r"node.get\(ref\)"),
        (lambda: story.writer.nick, r"node.get\(ref\)"),
    ]:
        with pytest.raises((dunlin.BadCall, dunlin.BadValue, TypeError, AttributeError), match=advice):
            slip()
    assert (node.all(Writer).count(), node.all(Remark).count()) == (1, 0)


@pytest.mark.parametrize("hint", [float, int, str, bool, bytes, Decimal, date, timedelta, uuid.UUID, tuple[float, ...]])
def test_a_copy_shows_a_field_that_was_never_written_as_a_read_does(node, hint):
    cls = type(dunlin.Object)("Unwritten", (dunlin.Object,), {"__annotations__": {"x": hint}})
    made = node.create(cls)
    assert dunlin.plain(made) == {"x": made.x}


def tool(*words, folder="state"):
    address = json.loads(Path(folder, "0.slot").read_text())[0]
    command = [PROGRAMS / "dunlin", words[0], address, *words[1:], "--key-file", f"{folder}/cluster.key"]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def test_the_tool_and_imports_obey_the_rules():
    with dunlin.Node(data="state") as node:
        node.create(Writer, "a", nick="ada")
        Path("good.jsonl").write_text("".join(json.dumps({"key": k, "nick": k * 2}) + "\n" for k in "bcd"))
        Path("bad.jsonl").write_text('{"key": "d2", "nick": "new"}\n{"key": "e", "nick": "ada"}\n')
        assert tool("import", "good.jsonl", "--type", "Writer").returncode == 0
        assert "line 2, column nick: another object has" in tool("import", "bad.jsonl", "--type", "Writer").stderr
        Path("twice.csv").write_text("key,nick\nf,x\ng,y\nh,x\n")
        assert "'x' is also in line 2" in tool("import", "twice.csv", "--type", "Writer").stderr
        assert "taken" in tool("set", "Writer", "b", "nick", "set", "ada").stderr
        assert "not_found" in tool("set", "Writer", "missing", "level", "set", "1").stderr
        assert tool("set", "Writer", "b", "nick", "set", "bob").returncode == 0
        assert [row.value for row in node.all(Writer).order_by("nick")] == ["ada", "bob", "cc", "dd"]
        node.create(Writer, nick="bb")


def test_a_class_names_its_sharded_space():
    node = dunlin.Node(data="state")

    class Device(dunlin.Object, sharded=node.sharded("devices", shards=4)):
        serial: Unique[str]
        parts: dunlin.Map[str, dunlin.Counter]

        @dunlin.method
        def use(self, part: str, *, times: int = 1) -> int:
            with node.atomic():
                self.parts[part] += times
            return self.parts[part] if times else node.get(Device, "missing").use(part)

    class Alert(dunlin.Object):
        device: Ref[Device] = field(cascade=True)

    with node:
        devices = [node.create(Device, serial=str(n), parts={"fan": n}) for n in range(6)]
        node.create(Alert, device=devices[2])
        assert devices[2].use("fan", times=3) == node.get(Device, serial="2").parts["fan"] == 5
        with pytest.raises(dunlin.NotFound):
            devices[2].use("fan", times=0)
        with pytest.raises(dunlin.Taken) as taken:
            node.update(devices[0], serial="5")
        assert taken.value.field == "serial"
        assert node.update(devices[0], serial="6").serial == "6"
        assert sorted(one.serial for one in node.all(Device).objects()) == list("123456")
        with pytest.raises(dunlin.BadCall, match=r"dunlin\.method"):
            node.open(Device, "x")
        with pytest.raises(dunlin.BadCall), node.atomic():
            node.create(Device, serial="7")
        node.erase(devices[2])
        eventually(lambda: node.all(Alert).count() == 0)
        assert [one.serial for one in node.all(Device).order_by("serial").limit(2).page()] == ["1", "3"]


def event_and_ticket(**options):
    class Event(dunlin.Object, **options):
        title: str

    class Ticket(dunlin.Object):
        event: Ref[Event] = field(cascade=bool(options))

    return Event, Ticket


def test_children_follow_their_parent_into_shards():
    run_script(
        "from dunlin import Ref, field\n"
        + inspect.getsource(event_and_ticket)
        + "event, ticket = event_and_ticket(erase_wins=True, name='Gala')\n"
        + "dunlin.check_classes('fields.json', event)\n"
        + "with dunlin.Node(data='state') as node: node.create(ticket, 't', event=node.create(event, 'e'))"
    )
    node = dunlin.Node(data="state")
    shards = node.sharded("events", shards=2)
    event, ticket = event_and_ticket(erase_wins=True, name="Gala", sharded=shards)
    with pytest.raises(dunlin.BadType, match="--from main --to events"):
        dunlin.check_classes("fields.json", event)
    event, ticket = event_and_ticket(erase_wins=True, name="Gala", sharded=shards, dropped="main")
    dunlin.check_classes("fields.json", event)
    with node:
        assert tool("copy", "Gala", "--to", "events").returncode == 0
        assert tool("erase", "Gala", "e").returncode == 0
        eventually(lambda: not tool("ls", "dunlin.cleanup").stdout)
        assert node.get(ticket, "t").event == "e"
        node.erase(node.get(event, "e"))
        eventually(lambda: node.all(ticket).count() == 0)


def test_an_erase_by_a_program_without_the_cascade_takes_the_children_along(pair):
    (a, b), (old, _), (_, ticket) = pair, event_and_ticket(), event_and_ticket(erase_wins=True)
    event = a.create(old, "e", title="Gala")
    level(a, b)
    b.create(ticket, event="e")
    level(a, b)
    a.erase(event)
    eventually(lambda: b.all(ticket).count() == 0)


# ---- classes that change


def old_item():
    class Item(dunlin.Object):
        name: str
        notes: str
        sold: int
        price: str
        size: int
        headline: str

    return Item


def new_item():
    class Goods(dunlin.Object, name="Item"):
        name: Indexed[str | None]
        notes: dunlin.Text = field(was=str)
        sold: dunlin.Counter = field(was=int)
        price: int = field(was=str, convert=lambda text: int(Decimal(text) * 100))
        size: Indexed[Decimal] = field(was=int)
        title: Indexed[str] = field(stored_as="headline")

    return Goods


VALUES = {"name": "mug", "notes": "blue", "sold": 5, "price": "12.50", "size": 3, "headline": "A mug"}


def test_old_and_new_classes_run_together(pair, caplog):
    (a, b), old, new = pair, old_item(), new_item()
    before = a.create(old, "m", **VALUES)
    level(a, b)
    after = b.get(new, "m")
    shown = {"name": "mug", "notes": "blue", "sold": 5, "price": 1250, "size": Decimal(3), "title": "A mug"}
    assert dunlin.plain(after) == dunlin.plain(dunlin.snapshot(after)) == shown
    assert b.all(new).where(name="mug", title="A mug", size__gte=Decimal("2.5")).count() == 1
    assert not [r for r in caplog.records if r.dunlin.get("stored") == "Rs"]  # only the old node may warn
    after.name, after.title, after.price = "cup", "A cup", 1300
    after.sold += 1
    after.notes += " sky"
    b.create(new, "n", name="new")
    level(a, b)
    assert (before.name, before.headline, a.get(old, "n").name) == ("cup", "A cup", "new")
    assert (after.price, after.sold, after.notes) == (1300, 6, "blue sky")
    before.name, before.price, before.sold, before.notes = "jug", "2", 7, "red"
    level(a, b)
    assert (after.name, after.price, after.sold, after.notes) == ("jug", 200, 7, "red")
    assert b.all(new).where(name="jug").count() == 1
    stored = json.loads(ask_inspector(b, "GET", "/v1/main/Item/m")[1])
    assert (stored["price"], stored["price:Rs"]) == (None, "2")
    after.name = None
    del after.sold
    level(a, b)
    assert (after.name, after.sold) == (None, 0)
    with pytest.raises(dunlin.BadType, match="has a value of another type"):
        before.name  # noqa: B018


@pytest.mark.parametrize("file", ["items.jsonl", "items.csv"])
def test_an_export_has_what_the_program_reads(file):
    old, new = old_item(), new_item()

    def readable(node):
        odd = node.get(new, "odd")
        with pytest.raises(ArithmeticError, match=r"Goods\.price of the key 'odd'"):
            odd.price  # noqa: B018
        odd.price = 0
        return {dunlin.key(one): dunlin.plain(one) for one in node.all(new).objects()}

    with dunlin.Node(data="state") as a, dunlin.Node(data="state") as b:
        for key in ("cold", "changed", "changed again"):
            b.create(old, key, **VALUES)
        b.create(old, "odd", price="free")
        level(a, b)
        for key in ("changed", "changed again"):
            one = a.update(a.get(new, key), name=None, price=7, size=Decimal("0.5"))
            one.sold += 1
            one.notes += " sky"
        level(a, b)
        b.update(b.get(old, "changed again"), **VALUES)
        level(a, b)
        assert tool("export", file, "--type", "Item").returncode == 0
        shown = readable(a)
    assert (shown["cold"]["price"], shown["changed"]["price"], shown["odd"]["price"]) == (1250, 7, 0)
    assert "size:" not in Path(file).read_text()
    with dunlin.Node(data="copy") as copy:
        copy.declare(new)
        imported = tool("import", file, "--type", "Item", folder="copy")
        assert imported.returncode == 0, imported.stderr
        assert readable(copy) == shown
    with dunlin.Node(data="copy") as copy:
        assert dunlin.plain(copy.get(new, "cold")) == shown["cold"]


def test_a_change_that_hides_values_is_refused_at_the_start_and_by_the_check():
    def stored():
        class Mug(dunlin.Object):
            size: int
            headline: str

        dunlin.check_classes("fields.json", Mug)
        with dunlin.Node(data="state") as node:
            node.create(Mug, size=1)

    stored()
    gc.collect()

    class Mug(dunlin.Object):
        size: float
        title: str

    advice = ['dunlin.field(stored_as="headline")', "dunlin.field(was=int)"]
    with pytest.raises(dunlin.BadType) as failed:
        dunlin.Node(data="state").start()
    assert all(line in str(failed.value) for line in advice)
    with pytest.raises(dunlin.BadType) as failed:
        dunlin.check_classes("fields.json", Mug)
    assert all(line in str(failed.value) for line in advice)

    class Cup(dunlin.Object):
        size: float = field(was=int)
        title: str = field(stored_as="headline")

    class Mended(Cup, name="Mug"):
        pass

    with pytest.raises(dunlin.BadType, match="resembles the stored type Mug"):
        dunlin.check_classes("fields.json", Cup)
    dunlin.check_classes("fields.json", Mended)
    with pytest.raises(dunlin.BadType, match="was=int"):
        dunlin.check_classes("fields.json", Mug)
    dunlin.check_classes("fields.json", Mug, accept=True)
    dunlin.check_classes("fields.json", Mug)


def test_a_rule_for_old_data_reports_the_duplicates_and_guards_the_rest(caplog):
    class Before(dunlin.Object, name="Account"):
        email: str

    class After(dunlin.Object, name="Account"):
        email: Unique[str]

    with dunlin.Node(data="state") as node:
        for key, email in {"1": "same", "2": "same", "3": "alone"}.items():
            node.open(Before, key).email = email
    with dunlin.Node(data="state") as node:
        with pytest.raises(dunlin.Taken):
            node.create(After, email="alone")
        eventually(lambda: "duplicates: 'same' (2 objects)." in caplog.text)
        node.update(node.get(After, "2"), email="other")
        dunlin.erase(node.get(After, email="alone"))
        node.create(After, "3", email="alone")
        assert [row.value for row in node.all(After).order_by("email")] == ["alone", "other", "same"]


def test_a_class_inherits_its_options_from_any_base():
    node = dunlin.Node()
    talks = node.sharded("talks", shards=2)

    class Titled(dunlin.Object):
        title: str

    class Erasable(dunlin.Object, erase_wins=True):
        likes: dunlin.Counter

    class Spread(dunlin.Object, sharded=talks):
        size: int

    class Talk(Titled, Erasable):
        room: str

    class Poster(Titled, Spread):
        wall: str

    with node:
        node.create(Poster, "p", title="Flocks")
        assert node.get(Poster, "p").title == "Flocks"
        assert Poster._dunlin_sharded is talks
        with pytest.raises(dunlin.NotFound):
            node.open(Talk, "never created").likes += 1


def test_a_write_right_after_an_erase_that_wins_is_refused():
    class Rumour(dunlin.Object, erase_wins=True):
        likes: dunlin.Counter

    with dunlin.Node() as node:
        rumour = node.create(Rumour, "r")
        with pytest.raises(dunlin.NotFound), node.atomic():
            node.erase(rumour)
            rumour.likes += 1


def test_objects_stand_for_references_inside_collections(node):
    class Admirer(dunlin.Object):
        name: str

    class Mention(dunlin.Object):
        of: Ref[Admirer] | None

    class Ballad(dunlin.Object):
        fans: dunlin.Set[Ref[Admirer]]
        line: dunlin.List[Ref[Admirer]]
        roles: dunlin.Map[str, Ref[Admirer]]
        groups: dunlin.Map[str, dunlin.Set[Ref[Admirer]]]
        mentions: dunlin.List[Mention]
        copies: dunlin.List[Admirer]

    def fields(one):
        return {"fans": [one], "line": [one], "roles": {"a": one}, "groups": {"a": [one]}, "mentions": [{"of": one}], "copies": [ada]}

    ada, bob = (node.create(Admirer, name, name=name) for name in ("ada", "bob"))
    ballad = node.create(Ballad, **fields(ada))
    assert (ballad.fans, ballad.copies[0].name) == ({"ada"}, "ada")
    assert dunlin.plain(ballad) == dunlin.plain(node.create(Ballad, **fields("ada")))
    lists = {"line": [ada], "mentions": [{"of": ada}]}  # they take no new value
    assert dunlin.plain(node.update(ballad, **fields(bob) | lists)) == dunlin.plain(node.create(Ballad, **fields("bob") | lists))
    with pytest.raises(dunlin.BadValue, match="not Ballad"):
        node.create(Ballad, fans=[ballad])


def test_a_field_that_a_subclass_declares_anew_keeps_its_rules(node):
    class Ticket(dunlin.Object):
        seats: int = field(max=5)

    class GroupTicket(Ticket):
        seats = 2

    assert node.create(GroupTicket).seats == 2
    with pytest.raises(dunlin.BadValue, match="at most 5"):
        node.create(GroupTicket, seats=9)
