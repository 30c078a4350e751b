"""Many threads and event loops share one node (docs/guides/python_hosts.md). These also run on a Python without the GIL."""

import asyncio
import contextlib
import gc
import random
import sys
import sysconfig
import threading
from concurrent.futures import ThreadPoolExecutor

import dunlin
import pytest
from conftest import TOP, ask, eventually, free_port, listens, run_script
from dunlin import Indexed, Unique

THREADS, ROUNDS = 4, 600
IS_FREE = bool(sysconfig.get_config_var("Py_GIL_DISABLED"))


class Board(dunlin.Object):
    hits: dunlin.Counter
    left: Indexed[int]
    right: int
    title: str
    marks: dunlin.Set[int]
    notes: dunlin.Text


class Member(dunlin.Object):
    name: Unique[str]
    age: Indexed[int]


class Purse(dunlin.Object, transactional=True):
    coins: int


def in_threads(work):
    gate = threading.Barrier(THREADS)

    def run(number):
        gate.wait()
        return work(number)

    with ThreadPoolExecutor(THREADS) as pool:
        return list(pool.map(run, range(THREADS)))


def test_the_package_does_not_switch_the_gil_on():
    assert run_script("import sys; print(getattr(sys, '_is_gil_enabled', lambda: True)())") == str(not IS_FREE)


def test_threads_start_one_node_and_lose_no_change():
    node = dunlin.Node(data="state")

    def work(number):
        board = node.open(Board, "b")
        for k in range(ROUNDS):
            board.hits += 1
            board.marks.add(number * ROUNDS + k)
            board.notes += "x"
            ring = [node.open(Board, str(k % 30)), board.hits]
            ring.append(ring)
            if k % 200 == 0:
                gc.collect()

    in_threads(work)
    board = node.open(Board, "b")
    assert board.hits == len(board.marks) == len(board.notes) == THREADS * ROUNDS
    node.stop()


def test_an_atomic_undoes_only_its_own_changes_and_shows_none_of_them(node):
    board = node.open(Board, "b")

    def work(number):
        for k in range(ROUNDS):
            with contextlib.suppress(KeyError), node.atomic():
                board.left = board.right = board.left + 1 if k % 2 else -1
                if k % 2 == 0:
                    raise KeyError
            board.marks.add(number * ROUNDS + k)
            assert board.left >= 0

    in_threads(work)
    assert (board.left, board.right, len(board.marks)) == (THREADS * ROUNDS // 2, THREADS * ROUNDS // 2, THREADS * ROUNDS)


def test_threads_share_a_query_and_its_snapshots_while_objects_change_and_are_evicted():
    with dunlin.Node(data="state", memory=300_000) as node:
        node.create_many(Board, ({"key": str(k), "left": k, "right": k, "title": f"{k} " * 20} for k in range(600)))
        query, shared = node.all(Board).order_by("left").limit(15), [[]]

        def work(number):
            dice = random.Random(number)
            for k in range(ROUNDS // 3):
                board = node.get(Board, str(dice.randrange(600)))
                with node.atomic():
                    board.left, board.right, board.title = k, k, f"{k} " * 20
                earlier, shared[0] = shared[0], query.page()
                for one in earlier:
                    assert (one.left, one.title) == (one.right, f"{one.right} " * 20)
                assert not earlier or earlier.total == 600

        in_threads(work)


def test_each_thread_reads_the_total_of_its_page_in_an_atomic(node):
    node.create_many(Board, ({"left": k, "right": k % 2} for k in range(6000)))

    def work(_):
        for _ in range(ROUNDS // 20):
            page = node.all(Board).where(left__gte=0, right=1).limit(2).page()
            with node.atomic():
                assert page.total == 3000

    in_threads(work)


def test_one_thread_wins_each_unique_value(node):
    def work(_):
        won = 0
        for k in range(ROUNDS // 10):
            with contextlib.suppress(dunlin.Taken):
                node.create(Member, name=str(k), age=k)
                won += 1
        return won

    assert sum(in_threads(work)) == node.all(Member).count() == ROUNDS // 10


def test_transactions_of_threads_keep_their_sum_while_others_read_their_results(node):
    shared = [node.create(Purse, key, coins=100) for key in "abc"]

    def move(source, target):
        shared[0] = giver = node.get(Purse, source)
        giver.coins -= 1
        node.get(Purse, target).coins += 1
        return giver

    def work(number):
        dice = random.Random(number)
        for _ in range(ROUNDS // 20):
            shared[1] = node.transact(lambda pair=dice.sample("abc", 2): move(*pair), timeout=120)  # noqa: B008
            assert isinstance(shared[1].coins, int)

    in_threads(work)
    assert sum(node.get(Purse, key).coins for key in "abc") == 300


def test_a_thread_is_no_part_of_the_transaction_that_has_started_it(node):
    def add():
        node.open(Board, "b").hits += 1

    def fail():
        thread = threading.Thread(target=add)
        thread.start()
        thread.join()
        raise KeyError

    with pytest.raises(KeyError):
        node.transact(fail)
    assert node.open(Board, "b").hits == 1


def test_event_loops_share_a_node_until_the_last_lifespan_ends():
    node, have_begun, ended = dunlin.Node(data="state"), threading.Barrier(THREADS), []

    async def visit():
        for _ in range(ROUNDS // 30):
            board = await node.aopen(Board, "b")
            with node.atomic() as receipt:
                board.left = int(board.left) + 1
            await receipt.asaved()
            assert len(await node.all(Board).order_by("left").limit(5).apage()) == 1

    async def serve(number):
        async with node.lifespan():
            have_begun.wait()
            await asyncio.gather(visit(), visit())
            while len(ended) < number:
                await asyncio.sleep(0.001)
            await visit()
        ended.append(number)

    in_threads(lambda number: asyncio.run(serve(number)))
    with pytest.raises(dunlin.Stopped):
        node.open(Board, "b")
    with dunlin.Node(data="state") as again:
        assert again.open(Board, "b").left == THREADS * 3 * (ROUNDS // 30)


def test_another_loop_takes_over_the_jobs_of_one_whose_lifespan_ends():
    node, runs, has_second = dunlin.Node(data="state"), [], threading.Event()

    @node.queue("mails").work()
    async def send(_):
        runs.append(asyncio.get_running_loop())
        if len(runs) == 1:
            await asyncio.Event().wait()

    async def first():
        async with node.lifespan():
            node.queue("mails").push("")
            await asyncio.to_thread(has_second.wait)

    async def second():
        async with node.lifespan():
            has_second.set()
            await asyncio.to_thread(eventually, lambda: len(runs) == 2)
            assert runs[1] is asyncio.get_running_loop()

    old = asyncio.new_event_loop()  # as a server's, it closes without cancelling its tasks
    with ThreadPoolExecutor(1) as pool, contextlib.closing(old):
        ended = pool.submit(old.run_until_complete, first())
        eventually(lambda: runs)
        asyncio.run(second())
        ended.result()


def test_a_lifespan_that_begins_during_a_stop_starts_the_node_again():
    node = dunlin.Node(data="state")

    async def visit():
        async with node.lifespan():
            for _ in range(20):
                (await node.aopen(Board, "b")).hits += 1
                await node.receipt().asaved()
            return int((await node.aopen(Board, "b")).hits)

    async def main():
        async with node.lifespan():
            later = asyncio.create_task(visit())
        return await later

    assert asyncio.run(main()) == 20


@pytest.mark.skipif(not IS_FREE, reason="Granian's workers are threads only on a Python without the GIL")
@pytest.mark.parametrize(("interface", "program", "path"), [("asgi", "pages:app", "pages/home"), ("wsgi", "carts:application", "carts/ada?sku=nail")])
def test_the_workers_of_granian_share_one_file(start, tmp_path, interface, program, path):
    def count_after(requests):
        port = free_port()
        command = "granian", "--interface", interface, "--workers", "4", "--port", str(port), "--no-log", program
        server = start(sys.executable, "-B", "-m", *command, PYTHONPATH=str(TOP / "examples/python"))
        eventually(lambda: listens(port))
        url = f"http://127.0.0.1:{port}/{path}"
        in_threads(lambda _: [ask("POST", url) for _ in range(requests)])
        found = ask("GET", url)
        server.terminate()
        assert server.wait(60) == 0
        return found["visits"] if interface == "asgi" else found["items"]["nail"]

    assert (count_after(50), count_after(1)) == (THREADS * 50, THREADS * 51)
    assert [file.name for file in tmp_path.glob("state/*.db")] == ["0.db"]
