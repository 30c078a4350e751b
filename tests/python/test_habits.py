"""What programmers bring from Django: nested atomics, unique pairs, SET_NULL, PROTECT, get_or_create and bulk writes."""

import contextlib
import types
from concurrent.futures import ThreadPoolExecutor

import dunlin
import pytest
from conftest import eventually
from dunlin import Ref, field


def club_on(node, how=""):
    options = {"transactional": "transactional" in how, "sharded": node.sharded("club", shards=4) if "shards" in how else None}

    class Squad(dunlin.Object, erase_wins=True, **options):
        wins: dunlin.Counter

    class Athlete(dunlin.Object, **options):
        squad: Ref[Squad] = field(cascade=True)
        number: int | None = field(unique_with="squad")
        email: dunlin.Unique[str | None] = field(ignore_case=True)

    class Banner(dunlin.Object, **options):
        squad: Ref[Squad] | None = field(set_none=True)

    class Bout(dunlin.Object, **options):
        squad: Ref[Squad] = field(cascade=True)

    a, b = (node.get_or_create(Squad, key)[0] for key in "ab")
    return types.SimpleNamespace(node=node, Squad=Squad, Athlete=Athlete, Banner=Banner, Bout=Bout, a=a, b=b, options=options)


@pytest.fixture(params=["plain", "shards", "transactional", "transactional shards"])
def club(request):
    with dunlin.Node(data="state") as node:
        yield club_on(node, request.param)


plain = pytest.mark.parametrize("club", ["plain"], indirect=True)


def test_a_pair_is_unique(club):
    node, make = club.node, lambda **values: club.node.create(club.Athlete, **values)
    one, other = make(squad="a", number=1), make(squad="b", number=1)
    make(squad="a"), make(squad="a")
    for clash in (lambda: make(squad="a", number=1), lambda: node.update(other, squad="a")):
        with pytest.raises(dunlin.Taken, match="number 1 with squad 'a'"):
            clash()
    node.update(one, number=2)
    node.update(other, squad="a")
    assert dunlin.key(node.get(club.Athlete, squad="a", number=1)) == dunlin.key(other)
    node.erase(one)
    make(squad="a", number=2), make(squad="b", number=1)


def test_a_unique_value_can_ignore_case(club):
    one = club.node.create(club.Athlete, squad="a", email="Straße@x")
    with pytest.raises(dunlin.Taken):
        club.node.create(club.Athlete, squad="a", email="STRASSE@X")
    club.node.update(one, email="strasse@X")
    assert [club.node.get(club.Athlete, email="STRASSE@x").email for _ in range(2)] == ["strasse@X"] * 2


def test_concurrent_callers_get_or_create_one_object(club):
    with ThreadPoolExecutor(4) as pool:
        found = list(pool.map(lambda n: club.node.get_or_create(club.Athlete, squad="a", number=n // 4), range(20)))
    assert sum(is_new for _, is_new in found) == len({dunlin.key(one) for one, _ in found}) == 5
    with pytest.raises(dunlin.Taken):
        club.node.get_or_create(club.Athlete, email="new", defaults={"squad": "a", "number": 0})


def test_a_reference_becomes_none(club):
    club.node.create_many(club.Banner, [{"key": key, "squad": key} for key in "ab"])
    club.node.erase(club.a)
    eventually(lambda: [one.squad for one in club.node.all(club.Banner).page()] == [None, "b"])


@pytest.mark.parametrize("club", ["transactional", "transactional shards"], indirect=True)
def test_a_reference_protects_its_target(club):
    class Trophy(dunlin.Object, **club.options):
        bout: Ref[club.Bout] = field(protect=True)

    node = club.node
    trophy = node.create(Trophy, bout=node.create(club.Bout, "final", squad="a"))
    with pytest.raises(dunlin.Protected, match="Trophy.bout"):
        node.erase(club.a)
    assert node.all(club.Squad).count() == 2
    node.transact(lambda: node.erase_many([trophy, club.a]))
    assert not node.all(club.Bout).exists()


def test_a_target_that_expires_cannot_be_protected():
    class Permit(dunlin.Object, transactional=True):
        until: dunlin.Expiry

    with pytest.raises(TypeError, match="cannot keep a Permit from expiring"):

        class Stall(dunlin.Object, transactional=True):
            permit: Ref[Permit] = field(protect=True)


def test_many_at_once(club):
    node, athletes = club.node, club.node.all(club.Athlete)
    assert node.create_many(club.Athlete, ({"squad": "a", "number": n} for n in range(150))) == 150
    assert athletes.where(number__gte=10).update(squad="b") == 140
    with pytest.raises(dunlin.NotFound):
        athletes.where(number=0).update(squad="missing")
    few = athletes.where(squad="a").order_by("number").page()
    assert node.erase_many(few[:3]) == 3
    assert node.update_many((one, {"number": -one.number}) for one in few) == 7
    assert athletes.where(squad="b").erase() == 140
    assert athletes.sum("number", by="squad") == {"a": -42}
    node.update_many((few[5], {"number": n}) for n in (50, None))
    assert node.get(club.Athlete, dunlin.key(few[5])).number is None


@plain
def test_an_inner_atomic_is_part_of_the_outer(club):
    node, a = club.node, club.a
    with node.atomic() as outer:
        with node.atomic() as inner:
            a.wins += 1
        with contextlib.suppress(KeyError), node.atomic():
            raise KeyError  # before any change
    assert inner.token == outer.token
    with pytest.raises(dunlin.BadCall, match="nothing was changed"), node.atomic():
        with node.atomic() as undone:
            a.wins += 10
        with contextlib.suppress(KeyError), node.atomic():
            a.wins += 100
            raise KeyError
    assert a.wins == 1
    with pytest.raises(dunlin.BadCall):
        undone.saved()


@plain
def test_a_parent_and_its_children_are_one_change(club):
    node = club.node
    with pytest.raises(dunlin.NotFound), node.atomic():
        node.create_many(club.Bout, [{"squad": node.create(club.Squad)}, {"squad": "missing"}])
    assert (node.all(club.Squad).count(), node.all(club.Bout).count()) == (2, 0)
    with node.atomic():
        squad, _ = node.get_or_create(club.Squad, "c")
        node.create_many(club.Bout, [{"squad": squad}] * 200)
    assert node.all(club.Bout).where(squad=squad).count() == 200
    node.erase(squad)
    eventually(lambda: not node.all(club.Bout).exists())


def test_a_queue_and_a_space_can_be_named_in_an_atomic(pair):
    class Score(dunlin.Object):
        points: dunlin.Counter

    one, other = pair
    done = []
    other.queue("mails").push("first")
    one.reach(other.receipt().token)
    with one.atomic():
        one.open(Score, "a").points += 1
        one.queue("mails").push("second")
        archive = one.space("archive")
    archive.open(Score, "a").points += 2
    other.queue("mails").work()(lambda job: done.append(job.payload))
    eventually(lambda: len(done) == 2 and other.space("archive").open(Score, "a").points == 2)
