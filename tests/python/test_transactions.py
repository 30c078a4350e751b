"""What docs/guides/transactions.md promises. tests/sim/ledger.hpp and tests/python/hosts/test_histories.py add faults."""

import asyncio
import contextlib
import contextvars
import json
import subprocess
import threading
import types
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal

import dunlin
import pytest
from conftest import PROGRAMS, ask, eventually, free_port, listens


class Visitors(dunlin.Object):
    count: dunlin.Counter


def bank_on(node, *, is_sharded=False):
    options = {"transactional": True, "sharded": node.sharded("bank", shards=4) if is_sharded else None}

    class Saver(dunlin.Object, **options):
        balance: dunlin.Indexed[int]
        email: dunlin.Unique[str | None]
        fees: Decimal
        visits: dunlin.Counter
        tags: dunlin.Set[str]
        limits: dunlin.Map[str, int]
        lines: dunlin.List[str]
        story: dunlin.Text

        @dunlin.method
        def transfer(self, to, amount):
            if self.balance < amount:
                raise ValueError("too little")
            self.balance -= amount
            node.queue("mails").push(to)
            node.get(Saver, to).balance += amount

        @dunlin.method
        async def deposit(self, amount):
            before = self.balance
            await asyncio.sleep(0)
            self.balance = before + amount

    class Slip(dunlin.Object, **options):
        of: dunlin.Ref[Saver] = dunlin.field(cascade=True)

    class Scribble(dunlin.Object):
        of: dunlin.Ref[Saver] = dunlin.field(cascade=True)

    def balances():
        return node.transact(lambda: [one.balance for one in node.all(Saver).objects()])

    return types.SimpleNamespace(node=node, Saver=Saver, Slip=Slip, Scribble=Scribble, get=lambda key: node.get(Saver, key), balances=balances)


def fill(bank):
    bank.node.transact(lambda: [bank.node.create(bank.Saver, key, balance=n) for key, n in {"x": 10, "y": 20}.items()])
    return bank


@pytest.fixture(params=["memory", "file", "shards"])
def bank(request):
    with dunlin.Node(**({} if request.param == "memory" else {"data": "state"})) as node:
        yield fill(bank_on(node, is_sharded=request.param == "shards"))


@pytest.fixture(params=["main", "shards"])
def banks(request, pair):
    both = [bank_on(node, is_sharded=request.param == "shards") for node in pair]
    fill(both[0])
    return both


def elsewhere(function):
    with ThreadPoolExecutor() as pool:
        return contextvars.Context().run(pool.submit, function).result()


def tool(node, command, *words):
    done = subprocess.run([PROGRAMS / "dunlin", *command.split(), node.address, *words], capture_output=True, text=True, check=False)
    assert not done.returncode, done.stderr
    return done.stdout


# ---- the anomalies of Hermitage. The second function commits while the first run of the first one pauses.


def put(bank, **balances):
    for key, balance in balances.items():
        bank.get(key).balance = balance


def read(bank, keys="xy"):
    return [bank.get(key).balance for key in keys]


def rich(bank):
    return bank.node.all(bank.Saver).where(balance__gte=30).count()


def add_rich(bank, key):
    bank.node.create(bank.Saver, key, balance=30)


def abort():
    raise ZeroDivisionError


ANOMALIES = {  # what the first does before and after the pause, the second, their results, and the final balances
    "G0": (lambda b: put(b, x=11), lambda b, _: put(b, y=21), lambda b: put(b, x=12, y=22), [None, None], [11, 21]),
    "G1a": (lambda b: put(b, x=101), lambda *_: abort(), read, [[10, 20]], [10, 20]),
    "G1b": (lambda b: put(b, x=101), lambda b, _: put(b, x=11), read, [[10, 20], None], [11, 20]),
    "G1c": (lambda b: put(b, x=11), lambda b, _: read(b, "y"), lambda b: put(b, y=22) or read(b, "x"), [[10], [22]], [11, 22]),
    "OTV": (lambda b: read(b, "x"), lambda b, x: x + read(b, "yx"), lambda b: put(b, x=12, y=18), [None, [12, 18, 12]], [12, 18]),
    "PMP": (rich, lambda b, n: [n, rich(b)], lambda b: add_rich(b, "z"), [None, [1, 1]], [10, 20, 30]),
    "P4": (read, lambda b, old: put(b, x=old[0] + 1), lambda b: put(b, x=read(b)[0] + 1), [None, None], [12, 20]),
    "G-single": (lambda b: read(b, "x"), lambda b, x: sum(x + read(b, "y")) == 30 or abort(), lambda b: put(b, x=12, y=18), [None, True], [12, 18]),
    "G2-item": (read, lambda b, old: all(old) and put(b, x=0), lambda b: all(read(b)) and put(b, y=0), [None, False], [10, 0]),
    "G2": (rich, lambda b, n: n or add_rich(b, "w"), lambda b: rich(b) or add_rich(b, "z"), [None, 1], [10, 20, 30]),
}


@pytest.mark.parametrize("name", ANOMALIES)
def test_there_is_no_anomaly(banks, name):
    (one, other), (before, after, second, expected, balances), results = banks, ANOMALIES[name], []

    def first():
        found = before(one)
        if not results:
            results.append(elsewhere(lambda: other.node.transact(lambda: second(other))))
        return after(one, found)

    with contextlib.suppress(ZeroDivisionError):
        results.append(one.node.transact(first))
    assert (results, other.balances()) == (expected, balances)


# ---- one caller


def test_a_method_commits_with_its_job_and_an_exception_undoes_both(bank):
    mails, x = [], bank.get("x")
    with pytest.raises(dunlin.NotFound):
        x.transfer("nobody", 3)
    x.transfer("y", 7)
    with pytest.raises(ValueError, match="too little"):
        x.transfer("y", 7)
    assert (x.balance, bank.get("y").balance) == (3, 27)
    bank.node.queue("mails").work(concurrency=1)(lambda job: mails.append(job.payload))
    assert eventually(lambda: mails) == ["y"]


def test_each_kind_of_field_works_also_on_an_object_from_outside(bank):
    def edit():
        x.fees += Decimal("1.5")
        x.visits += 1
        x.tags.clear()
        x.tags.add(str(x.visits))
        x.limits["day"] = x.limits.get("day", 0) + 1
        x.lines.insert(0, str(x.visits))
        x.story += "ab"
        assert {x: True}[bank.get("x")]

    x = bank.get("x")
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(bank.node.transact, [edit] * 6))
    expected = {"fees": 9, "visits": 6, "tags": {"6"}, "limits": {"day": 6}, "lines": list("654321"), "story": "ab" * 6}
    assert dunlin.plain(bank.get("x")) == {"balance": 10, "email": None, **expected}


def test_there_is_no_way_around_it(bank):
    node, x, visitors = bank.node, bank.get("x"), bank.node.open(Visitors, "all")
    ended = node.transact(lambda: bank.get("x"))
    with pytest.raises(dunlin.BadCall, match=r"node\.transact"):
        x.balance -= 1
    for change in (lambda: x.tags.add("a"), lambda: ended.tags.add("a"), lambda: dunlin.erase(x)):
        with pytest.raises(dunlin.BadCall):
            change()
    for inside in (lambda: dunlin.erase(visitors), lambda: node.create(Visitors, "b"), node.atomic):
        with pytest.raises(dunlin.BadCall, match="transaction"):
            node.transact(inside)
    with pytest.raises(dunlin.BadCall, match="transaction"):
        node.transact(lambda: node.claim("email", "ada@example.org", "ada"))
    before = dunlin.snapshot(x)
    assert node.update(x, balance=5).balance == 5
    assert node.transact(lambda: (before.balance, x.balance)) == (10, 5)
    node.erase(bank.get("y"))
    assert bank.balances() == [5]


def test_a_caught_exception_of_an_inner_method_never_leaves_half_of_it(bank):
    def try_transfer(to, amount):
        put(bank, y=amount)
        with contextlib.suppress(ValueError, dunlin.NotFound):
            bank.get("x").transfer(to, amount)

    bank.node.transact(lambda: try_transfer("y", 99))
    with pytest.raises(dunlin.BadCall, match="undone"):
        bank.node.transact(lambda: try_transfer("nobody", 1))
    assert bank.balances() == [10, 99]


def test_a_task_that_outlives_a_failed_transaction_commits_nothing(bank):
    async def function():
        tasks.append(asyncio.create_task(x.deposit(1)))
        abort()

    async def main():
        with pytest.raises(ZeroDivisionError):
            await bank.node.atransact(function)
        with pytest.raises(dunlin.BadCall):
            await tasks[0]
        await asyncio.gather(*(x.deposit(1) for _ in range(40)))

    x, tasks = bank.get("x"), []
    asyncio.run(main())
    assert bank.balances() == [50, 20]


def test_concurrent_transactions_remove_what_undecided_ones_have_added():
    class Switch(dunlin.Object, transactional=True):
        tags: dunlin.Set[str]
        count: int

    def toggle():
        one.tags ^= {"on"}
        one.count += 1

    async def main():
        await asyncio.gather(*(node.atransact(toggle) for _ in range(11)))

    with dunlin.Node(data="state") as node:
        one = node.create(Switch)
        asyncio.run(main())
        assert dunlin.plain(one) == {"tags": {"on"}, "count": 11}


@pytest.mark.parametrize("waits", [True, False])
def test_concurrent_inner_calls_never_leave_a_half(bank, waits):
    async def half():
        put(bank, x=0)
        await asyncio.sleep(0)
        abort()

    async def function():
        both = asyncio.gather(bank.node.atransact(half), bank.node.atransact(lambda: asyncio.sleep(0)), return_exceptions=True)
        await (both if waits else asyncio.sleep(0))

    with pytest.raises(dunlin.BadCall, match="undone"):
        asyncio.run(bank.node.atransact(function))
    assert bank.balances() == [10, 20]


def test_unique_values_can_be_swapped_and_queries_show_own_changes(bank):
    def swap():
        x, y = bank.get("x"), bank.get("y")
        x.email, y.email, x.balance = y.email, x.email, 50
        return [dunlin.key(one) for one in (node.get(bank.Saver, email="x@"), *node.all(bank.Saver).order_by("balance").page())]

    node = bank.node
    for key in "xy":
        node.update(bank.get(key), email=key + "@")
    with pytest.raises(dunlin.Taken):
        node.create(bank.Saver, email="x@")
    assert node.transact(swap) == ["y", "y", "x"]


def test_a_parent_and_its_children_come_and_go_in_one_step(bank):
    node = bank.node
    node.transact(lambda: node.create(bank.Slip, of=node.create(bank.Saver, "z")))
    node.create(bank.Scribble, of="z")
    old = bank.get("z")
    assert node.transact(lambda: dunlin.erase(bank.get("z")) or node.all(bank.Slip).count()) == 0
    eventually(lambda: node.all(bank.Scribble).count() == 0)
    node.create(bank.Saver, "z", balance=9)
    with pytest.raises(dunlin.NotFound):
        old.transfer("x", 1)


def test_an_ordinary_parent_and_an_expiry_erase_by_transactions(node):
    class Hall(dunlin.Object, erase_wins=True):
        name: str

    class Hold(dunlin.Object, transactional=True):
        hall: dunlin.Ref[Hall] = dunlin.field(cascade=True)
        seat: dunlin.Unique[int]
        expires: dunlin.Expiry

    hall = node.create(Hall)
    node.transact(lambda: node.create(Hold, "a", hall=hall, seat=1).expires.after(0.05))
    eventually(lambda: node.all(Hold).count() == 0)
    node.create(Hold, "a", hall=hall, seat=1)
    node.erase(hall)
    eventually(lambda: node.all(Hold).count() == 0)


def test_an_expired_parent_frees_the_unique_value_of_its_child_at_once(node):
    class Hold(dunlin.Object, transactional=True):
        guest: str
        ends: dunlin.Expiry

    class HeldSeat(dunlin.Object, transactional=True):
        hold: dunlin.Ref[Hold] = dunlin.field(cascade=True)
        seat: dunlin.Unique[int]

    def hold(guest):
        node.create(Hold, guest, guest=guest).ends.after(3600)
        node.create(HeldSeat, guest, hold=guest, seat=7)

    node.transact(lambda: hold("ada"))
    with pytest.raises(dunlin.Taken):
        node.transact(lambda: hold("bob"))
    node.transact(lambda: node.get(Hold, "ada").ends.after(0.05))
    eventually(lambda: not node.all(Hold).exists())
    node.transact(lambda: hold("bob"))
    assert list(node.all(HeldSeat).keys()) == ["bob"]


def test_an_expired_object_frees_the_unique_value_of_its_grandchild_at_once(node):
    class Hold(dunlin.Object, transactional=True):
        ends: dunlin.Expiry

    class HeldLine(dunlin.Object, transactional=True):
        hold: dunlin.Ref[Hold] = dunlin.field(cascade=True)

    class HeldUnit(dunlin.Object, transactional=True):
        line: dunlin.Ref[HeldLine] = dunlin.field(cascade=True)
        serial: dunlin.Unique[int]

    def hold(buyer):
        node.create(Hold, buyer).ends.after(3600)
        node.create(HeldLine, buyer, hold=buyer)
        node.create(HeldUnit, buyer, line=buyer, serial=7)

    node.transact(lambda: hold("ada"))
    with pytest.raises(dunlin.Taken):
        node.transact(lambda: hold("bob"))
    node.transact(lambda: node.get(Hold, "ada").ends.after(0.05))
    eventually(lambda: not node.all(Hold).exists())
    node.transact(lambda: hold("bob"))
    assert list(node.all(HeldUnit).keys()) == ["bob"]


@pytest.mark.parametrize("call", ["create", "get", "update"])
def test_it_can_use_the_ordinary_object_that_it_has_created(node, call):
    class Booking(dunlin.Object, erase_wins=True):
        guest: str

    class Berth(dunlin.Object, transactional=True):
        booking: dunlin.Ref[Booking] = dunlin.field(cascade=True)

    def book():
        booking = node.create(Booking, guest="ada")
        node.create(Berth, "7", booking=booking)
        if call == "get":
            booking = node.get(Booking, dunlin.key(booking))
        if call == "update":
            node.update(booking, guest="bob")
        else:
            booking.guest = "bob"

    node.transact(book)
    booking = node.get(node.get(Berth, "7").booking)
    assert booking.guest == "bob"
    node.erase(booking)
    eventually(lambda: not node.all(Berth).exists())


def test_it_takes_a_thousand_objects_and_names_its_limit(bank):
    node = bank.node
    node.transact(lambda: [node.create(bank.Saver, balance=1, email=str(n)) for n in range(1000)])
    with pytest.raises(dunlin.Error, match="384 KiB"):
        node.update(bank.get("x"), story="a" * 400_000)
    assert node.all(bank.Saver).count() == 1002


# ---- several nodes, and other writers


def test_a_repeat_at_another_node_counts_once_and_conflicts_are_counted(banks):
    def pay(bank):
        return bank.node.transact(lambda: bank.get("x").transfer("y", 1) or tuple(read(bank)), id="order 1")

    with ThreadPoolExecutor(6) as pool:
        assert list(pool.map(pay, banks * 3)) == [[9, 21]] * 6
    (one, other), runs = banks, []
    one.node.transact(lambda: read(one) and (runs or runs.append(elsewhere(lambda: other.get("x").transfer("y", 1)))))
    assert one.balances() == [8, 22]
    assert 'dunlin_conflicts_total{type="Saver"' in one.node.metrics()


def test_conditions_and_repeats_hold_across_gateways_without_the_class(start):
    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        bank, ports = fill(bank_on(node)), [free_port(), free_port()]
        for port in ports:
            start(PROGRAMS / "dunlin", "serve", "--anonymous", "--http", f"127.0.0.1:{port}", DUNLIN_DATA=f"{port}.db", DUNLIN_JOIN=node.address)
            eventually(lambda port=port: listens(port))
        urls = [f"http://127.0.0.1:{port}/v1/main/Saver/x" for port in ports]

        def add(url, header):
            try:
                return bool(ask("PATCH", url, [{"path": "/visits", "op": "add", "value": 1}], **header))
            except urllib.error.HTTPError as refusal:
                with refusal:
                    return refusal.code

        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urls[0]) as answer, ThreadPoolExecutor(4) as pool:
            assert sorted(pool.map(add, urls * 2, [{"If-Match": answer.headers["ETag"]}] * 4)) == [True, 412, 412, 412]
            assert list(pool.map(add, urls * 2, [{"Idempotency-Key": "a"}] * 4)) == [True] * 4
        assert node.transact(lambda: bank.get("x").visits) == 2


@pytest.mark.parametrize("space", ["main", "bank"])
def test_the_tool_imports_purges_and_restores(tmp_path, space):
    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        bank = fill(bank_on(node, is_sharded=space != "main"))
        (tmp_path / "more.csv").write_text("key,balance\nz,5\nw,1\n")
        tool(node, "import", "more.csv", "--type", "Saver", "--space", space)
        tool(node, "set", "Saver", "x", "balance", "set", "11", "--space", space)
        node.update(bank.get("w"), email="forget-me")
        tool(node, "erase", "Saver", "w", "--space", space)
        tool(node, "purge")
        tool(node, "backup", "kept")
        bank.get("x").transfer("y", 5)
    assert not any(b"forget-me" in one.read_bytes() for one in tmp_path.glob("a/*.db*"))
    subprocess.run([PROGRAMS / "dunlin", "restore", "kept", "b/", "--new-cluster"], check=True, capture_output=True)
    with dunlin.Node(data="b") as node:
        bank = bank_on(node, is_sharded=space != "main")
        bank.get("x").transfer("z", 1)
        assert bank.balances() == [10, 20, 6]


def test_an_existing_class_shows_its_data_and_one_command_converts_it(pair):
    def declared(**options):
        class Crate(dunlin.Object, **options):
            tags: dunlin.Set[str]

        return Crate

    (old, new), before, after = pair, declared(), declared(transactional=True)
    old.open(before, "b").tags.add("first")
    old.receipt()
    old.open(before, "a").tags |= {"a", "b"}
    new.reach(old.receipt().token)
    crate = new.get(after, "a")
    assert crate.tags == {"a", "b"}
    with pytest.raises(dunlin.BadCall, match="dunlin transactional"):
        new.transact(lambda: crate.tags.remove("a"))
    for _ in range(2):
        tool(new, "transactional", "Crate")
    new.transact(lambda: crate.tags.remove("a"))
    old.reach(new.receipt().token)
    assert old.open(before, "a").tags == {"b"}
    with pytest.raises(dunlin.BadCall, match="transactional"):
        old.open(before, "a").tags.add("c")


@pytest.mark.parametrize("is_converted", [False, True])
def test_a_rollback_frees_a_sharded_class_unless_it_was_converted(is_converted):
    def declared(node, **options):
        class Crate(dunlin.Object, sharded=node.sharded("crates", shards=1), **options):
            weight: int

        return Crate

    def takes(weight):
        with contextlib.suppress(dunlin.BadCall):
            return old.update(old.get(plain, "a"), weight=weight).weight == weight

    with dunlin.Node(data="a", listen="127.0.0.1:0") as old:
        plain = declared(old)
        old.create(plain, "a", weight=1)
        with dunlin.Node(data="b", join=old.address) as new:
            assert new.get(declared(new, transactional=True), "a").weight == 1
            eventually(lambda: not takes(1))
            if is_converted:
                tool(new, "transactional", "Crate", "--space", "crates")
        eventually(lambda: bool(takes(1)) != is_converted)
        with dunlin.Node(data="b", join=old.address) as rolled_back:
            again = declared(rolled_back)
            assert rolled_back.get(again, "a").weight == 1
            if not is_converted:
                eventually(lambda: takes(2))
                eventually(lambda: rolled_back.get(again, "a").weight == 2)
            rolled_back.leave()
        assert bool(takes(3)) != is_converted


def test_a_large_object_can_be_imported_and_dropped_shards_stay_empty(tmp_path):
    large = {"story": "é" * 300_000, "tags": [f"{n:01000}" for n in range(500)]}
    (tmp_path / "large.jsonl").write_text(json.dumps({"key": "z", **large}))
    with dunlin.Node(data="a", listen="127.0.0.1:0") as node:
        bank = fill(bank_on(node, is_sharded=True))
        tool(node, "import", "large.jsonl", "--type", "Saver", "--space", "bank")
        assert {"story": bank.get("z").story, "tags": sorted(bank.get("z").tags)} == large
        tool(node, "shards drop", "bank", "--force")
    with dunlin.Node(data="a") as node:
        assert fill(bank_on(node, is_sharded=True)).balances() == [10, 20]


def test_holders_need_not_have_a_new_class(pair):
    for node in pair:
        shards = node.sharded("bank", shards=8, copies=1)

    class Coin(dunlin.Object, transactional=True, sharded=shards):
        value: int

    assert [node.create(Coin, str(n), value=n).value for n in range(30)] == list(range(30))


def test_false_after_a_change_is_undone_and_raises_unless_the_changes_are_kept(node):
    class Seat(dunlin.Object, transactional=True):
        taken: int

        @dunlin.method
        def take(self, keeps=False):
            self.taken += 1
            return dunlin.keep_changes(False) if keeps else False

    def give_up_after(*changes):
        for change in changes:
            change()
        return False

    def add():
        seat.taken += 1

    seat = node.create(Seat)
    for call in (
        seat.take,
        lambda: asyncio.run(node.atransact(seat.take)),
        lambda: node.transact(lambda: [seat.take()]),
        lambda: node.transact(lambda: give_up_after(lambda: node.create(Seat))),
        lambda: node.transact(lambda: give_up_after(lambda: node.queue("mails").push("a"))),
        lambda: node.transact(lambda: give_up_after(lambda: node.update(seat, taken=2))),
        lambda: node.transact(lambda: give_up_after(add, lambda: seat.take(keeps=True))),
        lambda: node.transact(lambda: give_up_after(lambda: seat.take(keeps=True), add)),
    ):
        with pytest.raises(dunlin.BadCall, match="keep_changes"):
            call()
    assert (seat.taken, node.all(Seat).count()) == (0, 1)
    assert node.transact(lambda: seat.taken > 2) is False
    assert node.transact(lambda: [add(), node.transact(lambda: seat.taken > 2)]) == [None, False]
    assert seat.take(keeps=True) is False
    assert node.transact(lambda: seat.take(keeps=True), id="once") is False
    assert seat.taken == 3


def test_work_that_a_transaction_gives_to_a_thread_pool_is_a_part_of_it(node):
    class Seat(dunlin.Object, transactional=True):
        taken: int

        @dunlin.method
        def take(self):
            self.taken += 1

    class Hall(dunlin.Object):
        visits: dunlin.Counter

    def visit():
        node.open(Hall, "a").visits += 1

    seat, has_failed, late = node.create(Seat, "a"), threading.Event(), []
    with ThreadPoolExecutor(1) as pool:
        for call in seat.take, lambda: node.update(seat, taken=5), lambda: node.create(Seat):
            with pytest.raises(ZeroDivisionError):
                node.transact(lambda: (pool.submit(call).result(), 1 / 0))  # noqa: B023
        with pytest.raises(dunlin.BadCall, match="only objects of transactional classes"):
            node.transact(lambda: pool.submit(visit).result())
        with pytest.raises(ZeroDivisionError):
            node.transact(lambda: (late.append(pool.submit(lambda: (has_failed.wait(), seat.take()))), 1 / 0))
        has_failed.set()
        assert isinstance(late[0].exception(), dunlin.BadCall)
        assert (seat.taken, node.all(Seat).count(), node.all(Hall).count()) == (0, 1, 0)

        assert node.transact(lambda: pool.submit(pow, 2, exp=3).result()) == 8
        node.transact(lambda: pool.submit(seat.take).result())
        pool.submit(seat.take).result()
    assert node.get(Seat, "a").taken == 2
