"""A class that looks like a table behaves like one. tests/sim/rules/ has the races at chosen moments."""

import json
import subprocess
import warnings
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, eventually, run_script
from dunlin import Key, Ref, Set, field
from test_live import concurrently
from test_tool import answer, refusal

KINDS = ["ordinary", "sharded", "transactional", "both"]


def options_for(kind, node):
    sharded = node.sharded("tables", shards=4, copies=1) if kind in ("sharded", "both") else None
    return {"sharded": sharded, "transactional": kind in ("transactional", "both")}


@pytest.fixture(params=KINDS)
def options(request, node):
    return options_for(request.param, node)


@pytest.mark.parametrize("erase_wins", [False, True])
def test_get_or_create_at_two_nodes_keeps_the_writes_of_both_and_the_defaults_of_one(erase_wins):
    class Basket(dunlin.Object, erase_wins=erase_wins):
        state: str = "new"
        points: dunlin.Counter
        items: Set[str]
        steps: dunlin.List[str]

    def fill(node, item):
        with warnings.catch_warnings(action="error"):
            basket, is_new = node.get_or_create(Basket, "ada", defaults={"points": 10, "steps": ["begun"]})
        assert is_new
        basket.items.add(item)
        basket.points += 1
        return basket

    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        b.reach(a.receipt().token, 60)
        eventually(lambda: len(json.loads(b._life.node.status())["roster"]) == 2)
    with dunlin.Node(data="a", sync_deadline=0) as a:
        fill(a, "tea").state = "paid"
    with dunlin.Node(data="b", sync_deadline=0) as b:
        fill(b, "milk")
    with dunlin.Node(data="a", listen="127.0.0.1:0") as a, dunlin.Node(data="b", join=a.address) as b:
        wanted = {"state": "paid", "points": 12, "items": {"tea", "milk"}, "steps": ["begun"]}
        eventually(lambda: all(node.get(Basket, "ada") == wanted for node in (a, b)))


def test_get_or_create_makes_a_new_object_after_each_erase(node, options):
    class Lock(dunlin.Object, erase_wins=True, **options):
        holder: str

    for holder in "abcd":
        lock, is_new = node.get_or_create(Lock, "door", defaults={"holder": holder})
        assert (lock.holder, is_new) == (holder, True)
        assert node.get_or_create(Lock, "door", defaults={"holder": "other"}) == (lock, False)
        node.erase(lock)
        node.get_or_create(Lock, "door")
        with pytest.raises(dunlin.NotFound):
            node.update(lock, holder="late")
        node.erase(node.get(Lock, "door"))


def test_get_or_create_in_an_atomic_is_undone_with_it(node):
    class Visit(dunlin.Object, erase_wins=True):
        count: dunlin.Counter

    def visit():
        node.get_or_create(Visit, "home")[0].count += 1

    with pytest.raises(ZeroDivisionError), node.atomic():
        visit(), 1 / 0
    assert node.all(Visit).count() == 0
    with node.atomic():
        visit(), visit()
    assert node.get(Visit, "home").count == 2


def test_an_erased_target_leaves_a_set(node, options):
    class Tag(dunlin.Object, erase_wins=True, **options):
        name: str

    class Post(dunlin.Object, **options):
        tags: Set[Ref[Tag]] = field(set_none=True)

    old, kept = node.create(Tag, "old"), node.create(Tag, "kept")
    node.create_many(Post, [{"key": "both", "tags": {old, kept}}, {"key": "one", "tags": {old}}])
    node.erase(old)
    eventually(lambda: not node.all(Post).where(tags="old").count())
    node.create(Tag, "old")
    assert {dunlin.key(one): set(one.tags) for one in node.all(Post).objects()} == {"both": {"kept"}, "one": set()}
    with pytest.raises(dunlin.BadType, match="set_none"):

        class Doomed(dunlin.Object):
            tags: Set[Ref[Tag]] = field(cascade=True)


def test_references_with_rules_form_a_cycle(node, options):
    class Team(dunlin.Object, erase_wins=True, **options):
        captain: Ref["Athlete"] | None = field(set_none=True)

    class Athlete(dunlin.Object, **options):
        team: Ref[Team] = field(cascade=True)

    team = node.create(Team, "reds")
    captain, _ = node.create(Athlete, team=team), node.create(Athlete, team=team)
    node.update(team, captain=captain)
    node.erase(captain)
    eventually(lambda: node.get(Team, "reds").captain is None)
    node.erase(team)
    eventually(lambda: not node.all(Athlete).count())


def test_references_to_an_earlier_or_later_class_compare_as_numbers(node, options):
    class Crew(dunlin.Object, erase_wins=True, **options):
        id: Key[int]
        pilot: Ref["Pilot"] | None = field(set_none=True)

    class Pilot(dunlin.Object, **options):
        id: Key[int]
        crew: Ref[Crew] = field(cascade=True)

    for key in (10, 9, 100, -1):
        node.update(node.create(Crew, key), pilot=node.create(Pilot, key, crew=key))
    node.create(Crew, 5)
    for every, name in (node.all(Crew), "pilot"), (node.all(Pilot), "crew"):
        above = every.where(**{f"{name}__gt": 2})
        assert [one.id for one in above.objects()] == [9, 10, 100]
        assert [one.id for one in above.after(above.rows()[0]).page()] == [10, 100]
        assert [one.id for one in every.order_by(f"-{name}")[:4]] == [100, 10, 9, -1]
        assert [one.id for one in every.order_by(name).at_least(9).at_most(99).page()] == [9, 10]
        assert (every.min(name), every.max(name), above.min(name), every.where(id=5).max(name)) == (-1, 100, 9, None)
    assert [one.id for one in node.all(Pilot).where(crew__pilot__range=(9, 10)).page()] == [9, 10]
    assert [one.id for one in node.all(Crew).where(pilot__crew__range=(9, 10)).page()] == [9, 10]


@pytest.mark.parametrize(("given", "advice"), [({}, "erase_wins=True"), ({"erase_wins": True, "name": "other"}, "move 'Late' up")])
def test_a_later_target_is_checked_when_it_is_defined(given, advice):
    class Early(dunlin.Object):
        late: Ref["Late"] = field(cascade=True)

    with pytest.raises(dunlin.BadType, match=f"'late' of 'Early'.*{advice}"):

        class Late(dunlin.Object, **given):
            name: str


def test_keys_come_from_a_sequence(node, options):
    class Invoice(dunlin.Object, **options):
        id: Key[int] = field(sequence=True)
        number: dunlin.Unique[str | None]

    assert [node.create(Invoice).id for _ in range(3)] == [1, 2, 3]
    node.create_many(Invoice, [{}] * 300)
    assert node.get_or_create(Invoice, number="x")[0].id == 304
    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(lambda _: node.create(Invoice).id, range(20))) == list(range(305, 325))
    if options["transactional"]:
        assert node.transact(lambda: node.create(Invoice).id) == 325
    assert node.all(Invoice).order_by("-id").first().id == node.all(Invoice).count()


def test_a_sequence_skips_the_keys_that_the_same_call_has_chosen(node, options):
    class Invoice(dunlin.Object, **options):
        id: Key[int] = field(sequence=True)
        total: int

    node.create_many(Invoice, [{"id": 1}, {}, {}, {"id": 3}])
    keys = {one.id for one in node.all(Invoice).objects()}
    assert len(keys) == 4 and keys > {1, 3}
    if options["transactional"]:
        chosen = node.create(Invoice).id + 1
        assert node.transact(lambda: [node.create(Invoice, id=chosen).id, node.create(Invoice).id]) == [chosen, chosen + 1]


def test_a_sequence_is_refused_where_it_cannot_work(node):
    class Receipt(dunlin.Object):
        id: Key[int] = field(sequence=True)
        total: int

    with pytest.raises(dunlin.BadCall, match="sequence"), node.atomic():
        node.create(Receipt)
    for hint in Key[str], int:
        with pytest.raises(dunlin.BadType, match="sequence=True"):
            type("Wrong", (dunlin.Object,), {"__annotations__": {"id": hint, "total": int}, "id": field(sequence=True)})


@pytest.mark.parametrize("kind", KINDS)
def test_an_import_raises_the_sequence_above_its_keys(kind):
    with dunlin.Node(data="state") as own:
        options = options_for(kind, own)

        @own.declare
        class Parcel(dunlin.Object, **options):
            id: Key[int] = field(sequence=True)
            weight: int

        assert own.create(Parcel).id == 1
        Path("rows.jsonl").write_text("".join(json.dumps({"key": str(n), "weight": n}) + "\n" for n in (700, 90, 1000, 5)))
        space = ["--space=tables"] * bool(options["sharded"])
        subprocess.run([PROGRAMS / "dunlin", "import", "state", "rows.jsonl", "--type=Parcel", *space], check=True)
        assert own.create(Parcel).id == 1001


@pytest.mark.parametrize("kind", KINDS)
def test_an_import_refuses_a_key_that_the_sequence_has_given_to_another_object(kind):
    with dunlin.Node(data="state") as own:
        options = options_for(kind, own)

        @own.declare
        class Parcel(dunlin.Object, **options):
            id: Key[int] = field(sequence=True)
            weight: int

        def weights():
            return {one.id: one.weight for one in own.all(Parcel).objects()}

        own.create(Parcel, weight=99)
        Path("rows.jsonl").write_text("".join(json.dumps({"key": str(n), "weight": n}) + "\n" for n in (3, 2, 1, 4)))
        command = ["import", "state", "rows.jsonl", "--type=Parcel", *["--space=tables"] * bool(options["sharded"])]
        said = refusal(*command)
        assert "line 3" in said and "--skip-existing" in said
        assert weights() == {1: 99}
        assert answer(*command, "--skip-existing")["skipped"] == 1
        assert weights() == {1: 99, 2: 2, 3: 3, 4: 4}
        answer(*command, "--replace")
        assert answer(*command)["skipped"] == 4
        assert weights() == {1: 1, 2: 2, 3: 3, 4: 4}


def test_a_cascade_follows_an_expiry_although_the_program_only_defines_the_classes():
    classes = """
        class Visitor(dunlin.Object, erase_wins=True):
            until: dunlin.Expiry
        class Footprint(dunlin.Object):
            of: dunlin.Ref[Visitor] = dunlin.field(cascade=True)
    """
    run_script(f"""{classes}
        with dunlin.Node(data="state") as node:
            visitor = node.space("tenant").create(Visitor)
            node.space("tenant").create(Footprint, of=visitor)
            visitor.until.after(1)
    """)
    run_script(f"""
        import subprocess, time
        dunlin._changes._DECLARE_EVERY = 0.05
        node = dunlin.Node(data="state")
        node.start()
        tenant = node.space("tenant"){classes}
        def count():
            return len(subprocess.check_output(["{PROGRAMS}/dunlin", "ls", "state", "Footprint", "--space=tenant"]).splitlines())
        assert count() == 1
        while count():
            time.sleep(0.05)
    """)


def test_two_nodes_that_get_or_create_one_key_share_the_object(sites, caplog):
    class Cart(dunlin.Object, erase_wins=True):
        things: Set[str]

    def shop(node):
        node.get_or_create(Cart, "ada")
        node.get(Cart, "ada").things.add(node.id)

    concurrently(sites, shop, shop)
    assert [len(node.get(Cart, "ada").things) for node in sites] == [2, 2]
    assert "created twice" not in caplog.text


THREAD = range(1, 6)  # each answers the one before


def replies(options):
    class Reply(dunlin.Object, **options):
        id: Key[int]
        is_live: dunlin.Indexed[bool] = True
        parent: Ref["Reply"] | None = field(set_none=True)
        quotes: Set[Ref["Reply"]] = field(set_none=True)

    return Reply


@pytest.mark.parametrize(
    ("select", "erased"),
    [
        pytest.param(lambda every: every.where(parent=None), {1}, id="none"),
        pytest.param(lambda every: every.where(parent__isnull=True), {1}, id="isnull"),
        pytest.param(lambda every: every.where(parent__isnull=False), {*THREAD[1:]}, id="not_null"),
        pytest.param(lambda every: every.where(parent__gte=2), {*THREAD[2:]}, id="gte"),
        pytest.param(lambda every: every.exclude(parent=None), {*THREAD[1:]}, id="exclude_none"),
        pytest.param(lambda every: every.exclude(parent__gte=2), {1, 2}, id="exclude_gte"),
        pytest.param(lambda every: every.where(quotes__in=list(THREAD[1:])), {*THREAD[2:]}, id="set"),
        pytest.param(lambda every: every.where(quotes__isnull=True), {1}, id="empty_set"),
        pytest.param(lambda every: every.where(parent__is_live=True), {*THREAD[1:]}, id="join"),
        pytest.param(lambda every: every.exclude(parent__is_live=True), {1}, id="exclude_join"),
    ],
)
def test_a_query_erases_what_it_selected_before_it_cleared_references(node, options, select, erased):
    reply = replies(options)
    every = node.all(reply).scan()
    for key in THREAD:
        node.create(reply, id=key, parent=key - 1 or None, quotes={key - 1} - {0})
    query = select(every)
    assert {one.id for one in query.objects()} == erased

    def erase():
        assert query.erase() == len(erased)
        assert {one.id for one in every.objects()} == {*THREAD} - erased

    def erase_and_undo():
        erase()
        raise InterruptedError

    if options["transactional"]:
        with pytest.raises(InterruptedError):
            node.transact(erase_and_undo)
    erase()


@pytest.mark.parametrize("kind", ["ordinary", "transactional"])
def test_the_erase_of_more_than_a_page_of_roots_spares_their_replies(node, kind):
    reply, roots = replies(options_for(kind, node)), range(1, 1101)
    node.create_many(reply, [{"id": key} for key in roots])
    node.create_many(reply, [{"id": 2000 + key, "parent": key} for key in roots[:50]])
    assert node.all(reply).where(parent=None).erase() == len(roots)
    assert node.all(reply).count() == 50
