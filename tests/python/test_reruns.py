"""When a transaction runs again, what it gets then, and what a call inside of it leaves after an error."""

import asyncio
import collections
import contextlib
import contextvars
import csv
import io
import itertools
import sqlite3
import threading
import types
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import dunlin
import pytest
from conftest import eventually


@pytest.fixture(params=["main", "shards"])
def inn(request, node):
    options = {"transactional": True, "sharded": node.sharded("inn", shards=4) if request.param == "shards" else None}

    class Chamber(dunlin.Object):
        floor: dunlin.Indexed[int]

    class Stay(dunlin.Object, **options):
        id: dunlin.Key[int]
        chamber: dunlin.Ref[Chamber] | None
        night: dunlin.Indexed[int]
        code: dunlin.Unique[str | None]
        guests: dunlin.Set[str]
        lines: dunlin.List[str]
        calls: dunlin.Counter
        ends: dunlin.Expiry

        @dunlin.method
        def add_lines(self, source, meanwhile):
            self.lines.extend(map(str, source))
            meanwhile()

    class Diary(dunlin.Object):
        text: str

    for key in "ab":
        node.create(Chamber, key, floor=1)
    return types.SimpleNamespace(node=node, Chamber=Chamber, Stay=Stay, Diary=Diary, all=node.all(Stay))


def once_elsewhere(function):
    """Returns a function whose first call lets another thread commit."""
    runs = []

    def meanwhile():
        runs.append(1)
        if len(runs) == 1:
            with ThreadPoolExecutor() as pool:
                contextvars.Context().run(pool.submit, function).result()

    meanwhile.runs = runs
    return meanwhile


@pytest.mark.parametrize(
    ("read", "harmless", "harmful"),
    [
        (lambda inn: inn.all.where(chamber="a", night__range=(3, 5)).exists(), {"chamber": "a", "night": 6}, {"chamber": "a", "night": 5}),
        (lambda inn: inn.all.where(chamber=None).count(), {"chamber": "a"}, {"night": 1}),
        (lambda inn: inn.all.where(night__in=[1, 300]).sum("night"), {"night": 2}, {"night": 300}),
        (lambda inn: inn.all.where(id__gte=9, id__lt=100).count(), {"id": 100}, {"id": 10}),
        (lambda inn: list(inn.node.all(inn.Chamber).where(floor=1).exclude(stay__night=5)), {"chamber": "a", "night": 4}, {"chamber": "a", "night": 5}),
    ],
)
def test_a_query_conflicts_only_with_what_it_could_select(inn, read, harmless, harmful):
    for other, runs in (harmless, 1), (harmful, 2):
        meanwhile = once_elsewhere(lambda other=other: inn.node.create(inn.Stay, **other))
        inn.node.transact(lambda meanwhile=meanwhile: (read(inn), inn.node.create(inn.Diary, text="read"), meanwhile()))
        assert len(meanwhile.runs) == runs
    assert inn.node.all(inn.Diary).count() == 2


def test_a_report_sees_one_moment_by_each_call(inn):
    node, Stay = inn.node, inn.Stay
    node.create_many(Stay, [{"id": n, "night": n % 3, "code": f"c{n}"} for n in range(1, 13)])

    def look():
        return (
            inn.all.count(), inn.all.keys(), inn.all.sum("night"), inn.all.count_by("night"), node.get(Stay, code="c3").id,
            [one.id for one in inn.all.where(night=1).objects()], inn.all.order_by("-night").limit(3).rows(), node.get(Stay, 4).night,
        )

    def change():
        inn.all.where(night=1).update(night=7)
        inn.all.where(night=0).erase()
        node.create(Stay, 50, night=1, code="c3")

    before, meanwhile = look(), once_elsewhere(change)
    assert node.transact(lambda: (look(), meanwhile(), look()), read_only=True) == (before, None, before)
    assert len(meanwhile.runs) == 1
    with pytest.raises(dunlin.BadCall, match="read-only"):
        node.transact(lambda: node.create(Stay), read_only=True)


def test_an_object_that_one_transaction_has_seen_expired_is_gone_for_all_later_ones(inn):
    node, Stay = inn.node, inn.Stay
    node.create(Stay, 1, night=1, ends=datetime.now(UTC) + timedelta(seconds=1))
    meanwhile = once_elsewhere(lambda: eventually(lambda: node.transact(lambda: not inn.all.where(night=1).exists())))
    assert node.transact(lambda: (inn.all.where(night=1).count(), node.create(inn.Diary), meanwhile())[0]) == 0


@pytest.mark.parametrize(
    ("source", "lines"),
    [
        (lambda: map(int, "12"), ["1", "2"]),
        (lambda: csv.reader(["a"]), ["['a']"]),
        (lambda: itertools.islice(itertools.count(), 2), ["0", "1"]),
    ],
)
def test_each_run_of_a_method_gets_whole_arguments(inn, source, lines):
    stay, given = inn.node.create(inn.Stay, 1), source()
    meanwhile = once_elsewhere(lambda: inn.node.update(stay, night=2))
    stay.add_lines(given, meanwhile)
    assert (list(inn.node.get(inn.Stay, 1).lines), len(meanwhile.runs)) == (lines, 2)


def test_a_method_reads_a_generator_that_fills_one_dict_again_and_again(inn):
    def rows():
        row = {}
        for row["night"] in 5, 6:
            yield row

    stay = inn.node.create(inn.Stay, 1)
    stay.add_lines(rows(), lambda: None)
    assert stay.lines == ["{'night': 5}", "{'night': 6}"]


def test_a_method_refuses_at_once_what_it_could_not_give_to_a_second_run(inn):
    async def stream():
        yield "a"

    stay, runs = inn.node.create(inn.Stay, 1), []
    with contextlib.closing(sqlite3.connect(":memory:")) as db:
        for source in io.StringIO("a"), [io.BytesIO()], db.execute("values (1)"), stream(), itertools.count():
            with pytest.raises(dunlin.BadCall, match="may run several times"):
                stay.add_lines(source, lambda: runs.append(1))
    assert not runs


class Hand(dunlin.Object, transactional=True):
    cards: dunlin.List[int]
    top: int

    @dunlin.method
    def draw(self, decks, meanwhile=lambda: None):
        self.cards.append(decks["red"].pop())
        meanwhile()

    @dunlin.method
    async def adraw(self, *, decks, meanwhile):
        self.draw(decks, meanwhile)


@pytest.mark.parametrize("is_awaited", [False, True])
@pytest.mark.parametrize("kind", [list, collections.deque])
def test_each_run_of_a_method_gets_a_copy_of_its_containers(node, kind, is_awaited):
    hand, decks = node.create(Hand), {"red": kind([1, 2, 3])}
    meanwhile = once_elsewhere(lambda: node.update(hand, top=2))
    asyncio.run(hand.adraw(decks=decks, meanwhile=meanwhile)) if is_awaited else hand.draw(decks, meanwhile)
    assert (hand.cards, list(decks["red"])) == ([3], [1, 2, 3])
    assert len(meanwhile.runs) > 1


def test_the_methods_inside_of_a_transaction_share_its_containers(node):
    def deal():
        decks = {"red": [1, 2, 3]}
        first.draw(decks)
        second.draw(decks, meanwhile)

    first, second = node.create(Hand), node.create(Hand)
    meanwhile = once_elsewhere(lambda: node.update(first, top=2))
    node.transact(deal)
    assert (first.cards, second.cards, len(meanwhile.runs)) == ([3], [2], 2)


@pytest.mark.parametrize("is_caught", [False, True])
def test_a_transaction_fails_if_a_later_run_passes_a_used_iterator(inn, is_caught):
    def add():
        stay.night = 7
        with contextlib.suppress(*[dunlin.BadCall] * is_caught):
            stay.add_lines(lines, meanwhile)

    stay, lines = inn.node.create(inn.Stay, 1), iter("ab")
    meanwhile = once_elsewhere(lambda: inn.node.update(stay, night=2))
    with pytest.raises(dunlin.BadCall, match="an earlier run has used up its str_"):
        inn.node.transact(add)
    stay = inn.node.get(inn.Stay, 1)
    assert (stay.night, stay.lines) == (2, [])


@pytest.mark.parametrize("is_awaited", [False, True])
def test_fresh_nodes_throw_the_first_run_of_a_transaction_away(is_awaited):
    def transact(function, **options):
        return asyncio.run(node.atransact(function, **options)) if is_awaited else node.transact(function, **options)

    async def draw():
        hand = await node.aget(Hand, "a")
        hand.cards.append(deck.pop())
        return len(deck)

    with dunlin.fresh_nodes():
        node, deck, rows = dunlin.Node(), [1, 2, 3], iter([{}])
        hand = node.create(Hand, "a")
        function = draw if is_awaited else lambda: hand.cards.append(deck.pop()) or len(deck)
        assert [transact(function, id="draw") for _ in range(2)] == [1, 1]
        assert hand.cards == [2]
        with pytest.raises(dunlin.BadCall, match="used up its list_iterator"):
            transact(lambda: node.create_many(Hand, rows))
        assert node.all(Hand).count() == 1


def test_objects_that_keep_expiring_do_not_starve_a_transaction(inn):
    now = datetime.now(UTC)
    inn.node.create_many(inn.Stay, [{"night": 1, "ends": now + timedelta(milliseconds=20 * n)} for n in range(10, 1000)])

    def hold():
        before = inn.all.where(night=1).count()
        first = min(one.ends.deadline for one in inn.all.where(night=1).limit(1000).page())
        eventually(lambda: datetime.now(UTC) > first)
        inn.node.create(inn.Stay, 1, code="mine")
        return before, inn.all.where(night=1).count()

    before, after = inn.node.transact(hold)
    assert before == after > 0


@pytest.mark.parametrize("below", [{"binder__isnull": True}, {"binder__is_old": False}])
def test_an_erase_tests_a_join_with_its_own_class_in_its_transaction(node, below):
    class Binder(dunlin.Object, transactional=True):
        is_old: dunlin.Indexed[bool]
        above: dunlin.Ref["Binder"] | None = dunlin.field(cascade=True)

    def add_below(key):
        with contextlib.suppress(dunlin.NotFound):
            return node.create(Binder, above=key)

    keys = [str(n) for n in range(300)]
    node.transact(lambda: [node.create(Binder, key, is_old=True) for key in keys])
    with ThreadPoolExecutor() as pool:
        added = pool.map(add_below, keys[::-10])
        old = node.all(Binder).where(is_old=True)
        erased = (old.where if "binder__isnull" in below else old.exclude)(**below).erase()
    kept = [one for one in added if one is not None]
    assert (erased, node.all(Binder).count()) == (300 - len(kept), 2 * len(kept))


def test_an_erase_that_needs_many_transactions_spares_an_object_that_gets_a_child(node):
    class Sleeve(dunlin.Object, transactional=True):
        is_old: dunlin.Indexed[bool]
        above: dunlin.Ref["Sleeve"] | None = dunlin.field(cascade=True)

    def add_below_the_last_ones():
        while node.load(Sleeve, ["0000"]):
            pass
        kept = 0
        for key in range(2999, 2989, -1):
            with contextlib.suppress(dunlin.NotFound):
                node.create(Sleeve, above=str(key))
                kept += 1
        return kept

    node.create_many(Sleeve, [{"key": f"{n:04}", "is_old": True} for n in range(3000)])
    with ThreadPoolExecutor() as pool:
        kept = pool.submit(add_below_the_last_ones)
        erased = node.all(Sleeve).where(is_old=True, sleeve__isnull=True).erase()
    assert (erased, node.all(Sleeve).count()) == (3000 - kept.result(), 2 * kept.result())


def test_a_failed_call_never_undoes_the_change_of_another_task(pair):
    class Guest(dunlin.Object, transactional=True):
        name: dunlin.Unique[str]
        paid: int

    node = pair[0]
    node.create(Guest, "a", name="taken")
    node.create(Guest, "b", name="b")

    async def both():
        guest = await node.aget(Guest, "b")

        async def pay():
            guest.paid += 5

        await asyncio.gather(node.aupdate(guest, name="taken"), pay(), return_exceptions=True)

    with contextlib.suppress(dunlin.Taken):
        asyncio.run(node.atransact(both))
        assert node.get(Guest, "b").paid == 5
    assert node.get(Guest, "b").name == "b"


@pytest.mark.parametrize("is_new", [False, True])
def test_a_call_that_fails_keeps_the_earlier_changes_of_its_object(inn, is_new):
    node, Stay = inn.node, inn.Stay
    node.create(Stay, 1, code="taken")
    if not is_new:
        node.create(Stay, 2)

    def try_a_code():
        stay = node.create(Stay, 2) if is_new else node.get(Stay, 2)
        stay.night, stay.calls = 4, 1
        stay.guests.add("ada")
        stay.lines.append("first")
        with pytest.raises(dunlin.Taken):
            node.update(stay, code="taken", night=9, guests={"bob"}, lines=["second"], calls=7)
        with pytest.raises(dunlin.Taken):
            node.transact(lambda: node.update(stay, code="taken"))
        assert inn.all.where(night=4).count() == 1

    node.transact(try_a_code)
    stay = node.get(Stay, 2)
    assert (stay.code, stay.night, set(stay.guests), list(stay.lines), int(stay.calls)) == (None, 4, {"ada"}, ["first"], 1)


def test_queries_follow_each_later_change_of_a_copy(inn):
    inn.node.create_many(inn.Stay, [{"id": n} for n in range(20)])

    def move():
        for stay, night in itertools.product(inn.all.page(), (1, 2, 3)):
            stay.night = night
            assert (inn.all.where(night=1).count(), inn.all.where(night=2).count()) == (night == 1, night == 2)

    inn.node.transact(move)
    assert inn.all.where(night=3).count() == 20


def test_an_ordinary_object_is_created_only_with_the_commit_and_without_a_key(inn):
    with pytest.raises(ZeroDivisionError):
        inn.node.transact(lambda: (inn.node.create(inn.Diary, text="undone"), 1 / 0))
    with pytest.raises(dunlin.BadCall):
        inn.node.transact(lambda: inn.node.create(inn.Diary, "mine"))
    inn.node.transact(lambda: inn.node.create(inn.Diary, text="kept"))
    assert [one.text for one in inn.node.all(inn.Diary).objects()] == ["kept"]


def test_awaited_transactions_on_one_object_all_commit(inn):
    stay = inn.node.create(inn.Stay, 1)

    async def count():
        night = stay.night
        await asyncio.sleep(0.002)
        stay.night = night + 1

    async def request(number):
        await asyncio.sleep(number * 0.002)
        await inn.node.atransact(count if number % 2 else lambda: inn.node.update(stay, night=inn.node.get(inn.Stay, 1).night + 1), timeout=60)

    async def main():
        await asyncio.gather(*map(request, range(30)))

    asyncio.run(main())
    assert inn.node.get(inn.Stay, 1).night == 30


def test_an_awaited_transaction_ends_its_run_rather_than_block_the_loop(pair, monkeypatch):
    class Meter(dunlin.Object, transactional=True):
        level: int

    node = pair[1]
    meter, runs = node.create(Meter, "a", level=5), []
    monkeypatch.setattr("dunlin._waiting.BLOCKED_MAX", 0)  # a report begins with a round trip, which takes longer

    def by_call():
        runs.append(threading.current_thread() is threading.main_thread())
        return node.get(Meter, "a").level

    async def by_attribute():
        runs.append("async")
        return meter.level

    def runs_if_it_waits(function):
        """On a busy machine, the answer may be there before the caller looks for it."""
        runs.clear()
        assert asyncio.run(node.atransact(function, read_only=True)) == 5
        return len(runs) > 1 and runs

    assert eventually(lambda: runs_if_it_waits(by_call)) == [True, False]
    assert eventually(lambda: runs_if_it_waits(by_attribute)) == ["async", "async"]


@pytest.fixture
def market(node):
    class Stall(dunlin.Object, transactional=True):
        name: str

    class Sale(dunlin.Object, transactional=True):
        stall: dunlin.Ref[Stall] = dunlin.field(cascade=True)

    class Bill(dunlin.Object, transactional=True):
        sale: dunlin.Ref[Sale] = dunlin.field(protect=True)
        stall: dunlin.Ref[Stall] | None = dunlin.field(cascade=True)

    stall = node.create(Stall, "corner")
    node.create_many(Sale, ({"stall": stall} for _ in range(1200)))
    return types.SimpleNamespace(node=node, stall=stall, Sale=Sale, Bill=Bill, last=node.all(Sale).keys(limit=2000)[-1])


def test_protect_stops_an_erase_of_any_size_before_it_begins(market):
    node = market.node
    node.create(market.Bill, sale=market.last)

    def erase_or_rename():
        with pytest.raises(dunlin.Protected, match=r"Bill\.sale"):
            node.erase(market.stall)
        market.stall.name = "closed"

    node.transact(erase_or_rename)
    assert (market.stall.name, node.all(market.Sale).count()) == ("closed", 1200)


def test_a_large_cascade_is_finished_and_nothing_can_protect_its_rest(market):
    node = market.node
    node.create(market.Bill, sale=market.last, stall=market.stall)

    def erase():
        node.erase(market.stall)
        with pytest.raises(dunlin.NotFound):
            node.create(market.Bill, sale=market.last)

    node.transact(erase)
    eventually(lambda: node.all(market.Sale).count() + node.all(market.Bill).count() == 0)
