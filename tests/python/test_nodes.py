"""Atomics, receipts, watches, queries, decisions, jobs and shards, on threads and in asyncio."""

import asyncio
import logging
import queue
import threading
from datetime import UTC, datetime

import dunlin
import pytest
from conftest import eventually


class Player(dunlin.Object):
    country: dunlin.Indexed[str]
    score: dunlin.Indexed[dunlin.Counter]
    name: str


def test_an_atomic_is_whole_or_undone(pair):
    a, b = pair
    ada, bob = a.open(Player, "ada"), a.open(Player, "bob")
    with pytest.raises(ZeroDivisionError), a.atomic() as undone:
        ada.score += 1
        bob.score += 1 // 0
    with a.atomic() as change:
        ada.score -= 5
        bob.score += 5
    change.copies(2)
    b.reach(change.token)
    assert (bool(undone), bool(change)) == (False, True)
    assert (b.open(Player, "ada").score, b.open(Player, "bob").score) == (-5, 5)
    with pytest.raises(TimeoutError):
        change.copies(3, timeout=0.01)


def test_an_atomic_refuses_what_waits(node):
    ada = node.open(Player, "ada")
    for call in (node.receipt, node.stop, node.all(Player).count):
        with pytest.raises(dunlin.BadCall, match="inside an atomic"), node.atomic():
            ada.score += 1
            call()
    assert ada.score == 0


def test_an_await_undoes_an_atomic_and_other_tasks_go_on(node):
    ada = node.open(Player, "ada")

    async def wrong():
        with node.atomic():
            ada.score += 100
            await asyncio.sleep(0)
            ada.score += 100

    async def right():
        ada.score += 1

    async def both():
        return await asyncio.gather(wrong(), right(), return_exceptions=True)

    failure, result = asyncio.run(both())
    assert (type(failure), result, ada.score) == (dunlin.BadCall, None, 1)


def test_an_await_undoes_an_atomic_even_if_no_other_task_uses_the_node(node):
    ada = node.open(Player, "ada")

    async def wrong():
        with node.atomic():
            ada.score += 100
            await asyncio.sleep(0)

    with pytest.raises(dunlin.BadCall, match="awaited"):
        asyncio.run(wrong())
    assert ada.score == 0


def test_threads_lose_no_addition_and_see_no_half_atomic(node):
    ada, bob = node.open(Player, "ada"), node.open(Player, "bob")
    total, halves = node.open(Player, "total"), []

    def work():
        for k in range(5000):
            total.score += 1
            if k % 50 == 0:
                with node.atomic():
                    halves.append(ada.score + bob.score)
                    ada.score += 1
                    threading.Event().wait(0.0001)  # lets other threads run
                    bob.score -= 1

    threads = [threading.Thread(target=work) for _ in range(8)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert (total.score, ada.score, set(halves)) == (40_000, 800, {0})


def test_a_watch_loses_nothing_by_a_timeout_or_a_cancellation(pair):
    a, b = pair
    changes = b.watch(Player)
    with pytest.raises(dunlin.TimedOut):
        changes.next(timeout=0.01)

    async def follow():
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(changes.anext(), 0.01)
        a.open(Player, "ada").name = "Ada"
        async for change in changes:
            if change.key:
                return change

    assert asyncio.run(follow()) == ("ada", ["name"], False, True)


def test_a_watch_ends_when_it_is_closed_or_the_node_stops(node):
    for end in (lambda watch: watch.close(), lambda _: node.stop()):
        watch = node.watch(node.open(Player, "ada"))
        assert next(watch).key == "ada"  # at once, for the present state
        threading.Timer(0.01, end, [watch]).start()
        assert list(watch) == []
    node.stop()
    with pytest.raises(dunlin.Stopped):
        node.open(Player, "ada")


def test_queries_select_order_and_follow(node):
    for score, key in enumerate("abcd", 1):
        player = node.open(Player, key)
        player.country = "NO" if score % 2 else "SE"
        player.score += score
    players = node.all(Player)
    best = players.order_by("score", descending=True)
    assert (players.count(), players.keys(after="b"), best.rank("c")) == (4, ["c", "d"], 1)
    assert players.where(country="NO").order_by("score").at_least(2).rows() == [("c", 3)]
    page = best.after(best.rows()[0]).limit(2).rows()
    assert (page, page.first, page.total) == ([("c", 3), ("b", 2)], 1, 4)
    assert next(players.where(score__range=(2, 3)).limit(9).watch()) == [("b", 2), ("c", 3)]
    leader = best.limit(1).watch()
    assert next(leader) == [("d", 4)]
    node.open(Player, "a").score += 10
    assert next(leader) == [("a", 11)]
    with pytest.raises(dunlin.BadCall, match="'name'"):
        players.order_by("name").rows()


def test_decisions_have_one_winner(pair):
    a, b = pair
    assert (a.claim("name", "ada", "1"), asyncio.run(b.aclaim("name", "ada", "2"))) == (True, False)
    assert b.holder_of("name", "ada") == "1"
    a.release_claim("name", "ada", "1")
    assert a.holder_of("name", "ada") is None
    assert a.next_number("invoices") != b.next_number("invoices")
    a.stock("nails").add(3, "delivery")
    assert (b.stock("nails").take(2, "x"), a.stock("nails").take(2, "y"), a.stock("nails").left()) == (True, False, 1)
    with a.own("match") as first:
        first.store(b"half time")
        assert b.owner_of("match") == a.id
    with b.own("match") as second:
        assert (first.valid, second.valid, second.value) == (False, True, b"half time")
        assert second.token > first.token


def test_jobs_are_repeated_until_they_succeed_or_are_set_aside():
    node, seen = dunlin.Node(), queue.Queue()
    mails = node.queue("mails")

    @mails.work(attempts=2, pauses=(0.001, 0.001))
    def send(job):
        if job.payload == "bad" or job.attempt == 1:
            raise ValueError("no route")
        seen.put(job)

    @node.every("tick", 3600)
    async def tick():
        seen.put(None)

    with node:
        assert seen.get(timeout=60) is None
        with node.atomic():
            mails.push("bad")
        mails.remind("birthday", datetime.now(UTC), "🐦")
        job = seen.get(timeout=60)
        assert (job.id, job.payload, job.attempt) == ("birthday", "🐦", 2)
        (failed,) = eventually(mails.failed)
        assert "ValueError: no route" in failed.error
        assert mails.cancel(failed.id)


def test_sharded_functions_carry_values_errors_and_cancellation():
    node, cancelled = dunlin.Node(), threading.Event()
    players = node.sharded("players", shards=4)
    players.declare(Player)

    @players.function
    def add(here: dunlin.Space, key: str, points: int = 1) -> int:
        player = here.open(Player, key)
        player.score += 10 // points
        return player.score

    @players.function
    async def hang(here: dunlin.Space, key: str) -> None:
        try:
            await asyncio.Event().wait()
        finally:
            cancelled.set()

    with node:
        changes = players.watch(Player)
        assert (add("ada"), asyncio.run(add.acall("ada", points=5)), add("bob")) == (10, 12, 10)
        assert players.all(Player).order_by("score").rows() == [("bob", 10), ("ada", 12)]
        assert players.open(Player, "ada").score == 12
        assert any(change.key == "ada" for change in changes)
        with pytest.raises(dunlin.CallFailed, match="ZeroDivisionError"):
            add("ada", 0)
        with pytest.raises(dunlin.UnknownOutcome):
            hang.within(0.2)("ada")
        assert cancelled.wait(60)


def test_alarms_go_to_logging(node, caplog):
    @node.every("work", 3600)
    def work():
        raise ValueError("out of paper")

    eventually(lambda: [r for r in caplog.records if "out of paper" in r.message and r.levelno >= logging.WARNING])


def test_a_node_that_cannot_start_says_why_and_frees_its_slot(pair):
    with pytest.raises(dunlin.Error, match=pair[0].address):
        dunlin.Node(data="c", listen=pair[0].address).start()
    with dunlin.Node(data="c", workers=1) as again:
        assert again.status()


@pytest.mark.parametrize("attempt", range(8))  # the guest may hear of a copy before it knows the disk
def test_workers_of_one_folder_link_and_count_as_one_disk(attempt):
    with dunlin.Node(data="state") as a, dunlin.Node(data="state") as b, dunlin.Node(data="state", workers=0) as guest:
        guest.open(Player, "ada").score += 1
        receipt = guest.receipt()
        receipt.copies(1)
        for worker in (a, b):
            worker.reach(receipt.token)
            assert worker.open(Player, "ada").score == 1
        with pytest.raises(dunlin.TimedOut):
            receipt.copies(2, timeout=0.15)
