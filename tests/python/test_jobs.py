"""One bad job harms no other (docs/guides/jobs.md)."""

import asyncio
import queue
import threading
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import dunlin
import pytest
from conftest import eventually, run_script
from dunlin import _dispatcher


def test_a_full_queue_has_its_concurrency_and_starves_nothing() -> None:
    node, all_run, may_end = dunlin.Node(), threading.Barrier(81), threading.Event()
    seen: queue.Queue[str] = queue.Queue()
    node.queue("slow").work(concurrency=80)(lambda _: (all_run.wait(60), may_end.wait(120)))

    @node.sharded("lines", shards=2).function
    def echo(here: dunlin.Space, key: str) -> str:
        return key

    node.queue("quick").work()(lambda job: seen.put(echo(job.payload)))
    with node:
        for _ in range(80):
            node.queue("slow").push("")
        all_run.wait(60)
        node.queue("quick").push("job")
        node.every("tick", 3600)(lambda: seen.put("tick"))
        assert {seen.get(timeout=60), seen.get(timeout=60)} == {"job", "tick"}
        may_end.set()


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("hangs", [False, True])
def test_a_late_job_fails_and_keeps_its_place_unless_it_hangs(
    monkeypatch: pytest.MonkeyPatch, is_async: bool, hangs: bool
) -> None:
    monkeypatch.setattr(_dispatcher, "_TIME_TO_END", 0 if hangs else 600)
    monkeypatch.setattr(_dispatcher, "_BLOCKED_MAX", 600 if hangs else 0.5)
    node, may_end, next_has_run = dunlin.Node(), threading.Event(), threading.Event()
    hooks = node.queue("hooks")

    def plain(job: dunlin.Job) -> None:
        if job.payload == "late":
            may_end.wait(120)
        next_has_run.set()

    async def coroutine(job: dunlin.Job) -> None:
        try:
            await asyncio.to_thread(plain, job)
        except asyncio.CancelledError:
            await asyncio.to_thread(plain, job)

    hooks.work(concurrency=1, attempts=1, time_limit=0.5)(coroutine if is_async else plain)
    with node:
        hooks.push("late")
        hooks.push("next")
        while not hooks.failed():
            may_end.wait(0.02)
        assert "time limit" in hooks.failed()[0].error
        assert next_has_run.wait(60 if hangs else 0.2) == hangs
        may_end.set()


def serve_a_request(node: dunlin.Node) -> None:
    dunlin.WsgiMiddleware(lambda *_: [], node)({}, print)


@pytest.mark.parametrize("stop_being_a_script", [dunlin.Node.start, serve_a_request])
def test_a_script_takes_no_jobs_reminders_or_periodic_work(stop_being_a_script: Callable[[dunlin.Node], None]) -> None:
    node = dunlin.Node(data="state")
    seen: queue.Queue[str] = queue.Queue()
    mails = node.queue("mails")
    mails.work()(lambda job: seen.put(job.payload))
    mails.push("job")
    mails.remind("a", datetime.now(UTC), "reminder")
    node.every("tick", 3600)(lambda: seen.put("tick"))
    try:
        assert node.claim("name", "a", "b")
        decisions = node.status()["decisions"]
        assert (decisions["queues"], decisions["owned"], seen.empty()) == ([], 0, True)
        stop_being_a_script(node)
        assert {seen.get(timeout=60) for _ in range(3)} == {"job", "reminder", "tick"}
    finally:
        node.stop()


def test_the_nodes_of_a_test_run_jobs_without_a_start() -> None:
    node, has_run = dunlin.Node(data="state"), threading.Event()
    node.queue("mails").work()(lambda _: has_run.set())
    with dunlin.fresh_nodes():
        node.queue("mails").push("")
        assert has_run.wait(60)


def test_a_push_with_an_id_runs_once() -> None:
    seen: queue.Queue[str] = queue.Queue()
    with dunlin.Node() as node:
        mails = node.queue("mails")
        mails.work(concurrency=1)(lambda job: seen.put(job.id))
        for name in "abc":
            with node.atomic():
                assert mails.push("", id="a") == "a"
                mails.push("", id=name, unique_for=600)
            assert seen.get(timeout=60) == name
        with pytest.raises(dunlin.BadCall, match="unique for"):
            mails.push("", id="d", unique_for=-1)


def test_a_job_can_use_the_node_during_the_grace_of_a_stop() -> None:
    node, has_begun, seen = dunlin.Node(stop_grace=60), threading.Event(), []

    @node.sharded("lines", shards=2).function
    def echo(here: dunlin.Space, key: str) -> str:
        return key

    @node.queue("slow").work()
    def slow(job: dunlin.Job) -> None:
        echo("a")
        has_begun.set()
        threading.Event().wait(2.2)
        seen.append((echo("b"), node.claim("name", "a", "b")))

    with node:
        node.queue("slow").push("")
        assert has_begun.wait(60)
    assert seen == [("b", True)]


def test_only_the_job_that_blocks_the_loop_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_dispatcher, "_TIME_TO_END", 0)
    node, blocks, may_end, shared = dunlin.Node(), threading.Event(), threading.Event(), asyncio.Event()
    bad, good, seen = node.queue("bad"), node.queue("good"), set()

    @bad.work(attempts=1, time_limit=2.5)
    async def block(job: dunlin.Job) -> None:
        blocks.set()
        may_end.wait(120)
        shared.set()

    @good.work(attempts=1, time_limit=1.5)
    async def wait(job: dunlin.Job) -> None:
        if job.payload == "before":
            bad.push("")
        await (asyncio.Event() if job.payload == "endless" else shared).wait()
        seen.add(job.payload)

    with node:
        good.push("before")
        assert blocks.wait(60)
        good.push("during")
        good.push("endless")
        assert "time limit" in eventually(bad.failed)[0].error
        may_end.set()
        assert [(job.payload, "time limit" in job.error) for job in eventually(good.failed)] == [("endless", True)]
        assert seen == {"before", "during"}


def test_a_slip_names_its_argument(node: dunlin.Node) -> None:
    mails = node.queue("mails")
    for text, slip in [
        ("unique_for=5", lambda: mails.push("", unique_for=5)),
        ("id=17", lambda: mails.push("", id=17)),
        ("id=17", lambda: mails.cancel(17)),
        ("id=17", lambda: mails.retry(17)),
        ("payload={}", lambda: mails.push({})),
        ("delay='1'", lambda: mails.push("", delay="1")),
        ("due=5", lambda: mails.remind("a", 5)),
        ("@queue.work()", lambda: mails.work(print)),
        ("attempts='2'", lambda: mails.work(attempts="2")),
        ("pauses=1", lambda: mails.work(pauses=1)),
        ("name=60", lambda: node.every(60, "tick")),
        ("workers='4'", lambda: dunlin.Node(workers="4")),
    ]:
        with pytest.raises((TypeError, dunlin.Error)) as raised:
            slip()
        assert text in str(raised.value)


def test_cancel_takes_a_reminder_before_a_job_with_its_id(node: dunlin.Node) -> None:
    mails, seen = node.queue("mails"), []
    mails.remind("a", datetime.now(UTC), "reminder")
    mails.push("job", id="a")
    assert mails.cancel("a")
    mails.work(concurrency=1)(lambda job: seen.append(job.payload))
    assert eventually(lambda: seen) == ["job"]


def test_a_job_with_a_negative_delay_is_due_at_once(node: dunlin.Node) -> None:
    seen: queue.Queue[str] = queue.Queue()
    mails = node.queue("mails")
    mails.work()(lambda job: seen.put(job.payload))
    mails.push("plain", delay=-0.5)
    mails.push("with an id", delay=-3600, id="a")
    assert {seen.get(timeout=60), seen.get(timeout=60)} == {"plain", "with an id"}


def test_a_job_is_not_done_before_its_write_to_a_named_space_is_saved() -> None:
    """With concurrency=1, a job begins when the one before it is done. Only the first few of them wait for a save."""
    run_script("""
        import itertools, os, signal
        node, done = dunlin.Node(data="state", save_delay=10), itertools.count()
        tenant, bills = node.space("tenant"), node.queue("bills")
        page = tenant.open(Page, "home")
        tenant.receipt().saved()
        @bills.work(concurrency=1)
        def bill(job):
            if next(done) == 3:
                os._exit(0)
            page.visits += 1
        node.start()
        with node.atomic():
            for _ in range(4):
                bills.push("")
        node.receipt().saved()
        signal.pause()
    """)
    assert run_script('print(dunlin.Node(data="state").space("tenant").open(Page, "home").visits)') == "3"


def test_a_daily_reminder_keeps_its_local_time() -> None:
    runs: queue.Queue[datetime] = queue.Queue()
    with dunlin.Node() as node:
        reports = node.queue("reports")
        reports.work()(lambda job: runs.put(job.due))
        reports.push("")
        runs.get(timeout=60)
        today = (datetime.now(UTC) + timedelta(seconds=2)).replace(microsecond=0).astimezone(ZoneInfo("Asia/Tokyo"))
        first = today.replace(year=1948, month=7, day=1)  # a summer with daylight saving
        assert first.utcoffset() != today.utcoffset()
        reports.remind("daily", first, period=timedelta(days=1))
        assert runs.get(timeout=60) == first
        if datetime.now(UTC) < today:  # or else this machine has stalled, and the run counts as missed
            assert runs.get(timeout=60) == today


def test_a_reminder_needs_a_zone() -> None:
    said = run_script(
        """
        import os, time
        from datetime import datetime
        import dunlin
        os.environ["TZ"] = "Europe/Berlin"
        time.tzset()
        reports = dunlin.Node(data=":memory:").queue("reports")
        for due, period in (datetime.now(), 0), (datetime.now().astimezone(), 86400), (datetime.now().astimezone(), 60):
            try:
                reports.remind("a", due, period=period)
            except dunlin.BadValue as e:
                print("zone" in str(e))
        """
    )
    assert said.split() == ["True", "True"]
