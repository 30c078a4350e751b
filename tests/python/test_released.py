"""The data folders, backups and archives of all releases open whole. Their READMEs say what each sample has."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, ask, eventually, free_port, listens

RELEASED = TOP / "tests/released"
FOLDERS = sorted(RELEASED.glob("*/folder-*"))
WRITERS = sorted(RELEASED.glob("*/folder.py"))
SAMPLES = RELEASED / "0.6"


def run(*words: str | Path) -> str:
    """Standard error may have warnings."""
    return subprocess.check_output([sys.executable, "-B", *words], text=True, timeout=300).strip()


def tool(*words: str) -> str:
    """The status 3 means that the command has run, and has found something."""
    done = subprocess.run([PROGRAMS / "dunlin", *words], stdout=subprocess.PIPE, text=True, timeout=300, check=False)
    assert done.returncode in (0, 3)
    return done.stdout


def verdict(node: str) -> str:
    """A shard that is still moving ends its comparison with the status 1, and the tool asks to try again."""
    for _ in range(3):
        command = [PROGRAMS / "dunlin", "verify", node, "--cluster"]
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True, timeout=300, check=False)
        if done.returncode != 1:
            break
    return json.loads(done.stdout)["result"]


@pytest.mark.parametrize("folder", FOLDERS, ids=lambda folder: f"{folder.parent.name}-{folder.name}")
def test_its_folder_opens_without_loss(folder: Path) -> None:
    release, workers = folder.parent, folder.name.removeprefix("folder-")
    shutil.copytree(folder, "state")
    for file in Path("state").rglob("*"):
        file.chmod(0o700 if file.is_dir() else 0o600)  # git does not keep the mode
    assert run(release / "folder.py", "read", "state", workers) == "ok"


@pytest.mark.parametrize("program", WRITERS, ids=lambda program: program.parent.name)
def test_its_declarations_work_in_a_new_folder(program: Path) -> None:
    run(program, "write", "state", "1")
    assert run(program, "read", "state", "1") == "ok"


def test_the_calls_of_the_last_release_work() -> None:
    assert run(SAMPLES / "calls.py") == "ok"


# ---- the samples of 0.6 with several machines


class Worker:
    def __init__(self, folder: str, *words: str, **settings: str) -> None:
        command = [sys.executable, "-B", SAMPLES / "folder.py", "serve", folder, *words]
        pipe = subprocess.PIPE
        self.process = subprocess.Popen(command, env=os.environ | settings, stdin=pipe, stdout=pipe, text=True)

    def __call__(self, expression: str):
        print(expression, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def shows(self, expected: dict) -> None:
        with contextlib.suppress(AssertionError):
            eventually(lambda: self("report()") == expected, 120)
        assert self("report()") == expected

    def stop(self) -> None:
        self.process.communicate(timeout=120)
        assert self.process.returncode == 0


@contextlib.contextmanager
def running(folders: str, *words: str, **settings: str):
    """A worker for each letter. They join the first one, and are killed unless the test has stopped them."""
    workers: list[Worker] = []
    try:
        for folder in folders:
            workers.append(Worker(folder, *words, **settings))
            _, address = workers[-1].process.stdout.readline().split()
            settings.setdefault("DUNLIN_JOIN", address)
        yield workers
    finally:
        for worker in workers:
            with worker.process:
                worker.process.kill()


@pytest.fixture
def unpack(monkeypatch):
    def one(sample: str) -> None:
        subprocess.check_call(["tar", "-xJf", SAMPLES / f"{sample}.tar.xz", "--no-same-owner"])
        monkeypatch.setenv("DUNLIN_KEY_FILE", "cluster.key")
        if Path("archive").exists():
            monkeypatch.setenv("DUNLIN_ARCHIVE", Path("archive").resolve().as_uri())
            monkeypatch.setenv("DUNLIN_ARCHIVE_KEY_FILE", "archive.key")

    return one


def shown(name: str = "report") -> dict:
    """What 0.6 has shown of a copy of the sample."""
    return json.loads(Path("shown", f"{name}.json").read_text())


def opens_twice_and_goes_on(folders: str, expected: dict, *words: str, **settings: str) -> None:
    """The first run ends with a kill, which also keeps disposable machines from leaving."""
    with running(folders, *words, **settings) as workers:
        for worker in workers:
            worker.shows(expected)
    with running(folders, *words, **settings) as workers:
        for worker in workers:
            worker.shows(expected)
        assert workers[-1]("change()") is None
        workers[0].shows(workers[-1]("report()"))
        if len(workers) > 1:
            assert verdict("a/") == "equal"


@pytest.mark.parametrize(
    ("sample", "folders"),
    [("transfer", "abcd"), ("join", "abc"), ("repair", "abcde"), ("restore", "a"), ("notes", "abb")],
)
def test_interrupted_work_goes_on(unpack, sample: str, folders: str) -> None:
    unpack(sample)
    opens_twice_and_goes_on(folders, shown())
    assert not list(Path().glob("*/*.repair"))


def test_files_without_commits_merge(unpack) -> None:
    unpack("plain")
    opens_twice_and_goes_on("ab", shown(), "plain")


def test_a_backup_with_the_first_head_is_restored(unpack, monkeypatch) -> None:
    unpack("plain")
    monkeypatch.delenv("DUNLIN_ARCHIVE")
    assert Path("backup").read_bytes().startswith(b"dunlin-backup-1\n")
    tool("restore", "backup", "n/", "--new-cluster")
    opens_twice_and_goes_on("n", shown("backup"), "plain")


@pytest.mark.parametrize(("sample", "words"), [("plain", ["plain"]), ("disposable", [])])
def test_an_empty_machine_restores_the_archive(unpack, sample: str, words: list[str]) -> None:
    unpack(sample)
    opens_twice_and_goes_on("n", shown("archive"), *words, DUNLIN_ARCHIVE_TAKE_OVER="1")


def test_disposable_machines_have_their_copies_and_rights(unpack) -> None:
    unpack("disposable")
    opens_twice_and_goes_on("abcd", shown(), DUNLIN_DISPOSABLE="1")
    shutil.rmtree("a")
    assert "a kept copy" in tool("export", "b", "-", "--space", "only at a")


def test_an_interrupted_leave_ends(unpack) -> None:
    unpack("leave")
    for note in Path().glob("*/*.home"):  # otherwise the folders count as copies, whose members never leave
        note.unlink()
    with running("abcde"):
        eventually(lambda: not Path("e/1.db").exists())
    opens_twice_and_goes_on("abcde", shown())


def test_an_interrupted_purge_ends(unpack) -> None:
    unpack("purge")
    with running("abc"):
        assert json.loads(tool("purge", "a/", "--follow", "--timeout", "200"))["waits_for"] == []
    opens_twice_and_goes_on("abc", shown())


def test_a_damaged_row_is_fetched_and_a_removed_member_begins_again(unpack) -> None:
    unpack("damage")
    opens_twice_and_goes_on("abcd", shown())
    assert "of dan" in tool("export", "d/0.db.removed-1", "-", "--space", "main")


def test_an_outdated_file_is_moved_aside(unpack) -> None:
    unpack("outdated")
    opens_twice_and_goes_on("abc", shown(), "plain")
    assert "of cid" in tool("export", "c/0.db.outdated-1", "-")


def test_a_restored_folder_that_has_never_run_starts(unpack) -> None:
    unpack("paused")
    with running("b") as [worker]:
        worker.shows(shown("b"))


def test_the_jobs_of_a_restored_cluster_stay_paused(unpack) -> None:
    unpack("paused")
    for _ in range(2):
        with running("a") as [worker]:
            worker.shows(shown())
            worker.stop()
    with running("a") as [worker]:
        worker("work()")
        assert "dunlin jobs start" in tool("health", "a/")
        tool("jobs", "start", "a/")
        eventually(lambda: worker("report()")["memos"].get("mail to bob") == "sent")


# ---- what is kept only for a while


def an_hour_after(file: str) -> dict[str, str]:
    """Variables that take a process back to the day on which this file was written."""
    if sys.platform != "linux":
        pytest.skip("it moves the clock with LD_PRELOAD")
    subprocess.check_call(["cc", "-shared", "-fPIC", RELEASED / "clock.c", "-o", "clock.so"])
    shift = os.path.getmtime(file) + 3600 - time.time()
    return {"LD_PRELOAD": os.path.abspath("clock.so"), "SHIFT_SECONDS": str(int(shift))}


def test_the_ids_of_jobs_and_transactions_are_remembered(unpack) -> None:
    unpack("paused")
    with running("a", **an_hour_after("a/folder")) as [worker]:
        assert worker("order('ada')") == shown()["orders"]["ada"][0]
        assert worker("[push('ada'), push('later'), work()]") == [None] * 3
        tool("jobs", "start", "a/")
        eventually(lambda: "mail to later" in worker("report()")["memos"])
        assert worker("report()")["memos"]["mail to ada"] == "sent"


def test_repeated_requests_get_their_kept_replies(unpack, monkeypatch, start) -> None:
    unpack("replies")
    monkeypatch.delenv("DUNLIN_KEY_FILE")
    settings = an_hour_after("types.json")
    for _ in range(2):
        port = free_port()
        options = ["--types", "types.json", "--sharded", "far:2:1", "--jobs", "--http", f"127.0.0.1:{port}"]
        server = start(PROGRAMS / "dunlin", "serve", "--anonymous", *options, DUNLIN_DATA="data.db", **settings)
        eventually(lambda port=port: listens(port))
        for one in shown("replies"):
            url = f"http://127.0.0.1:{port}{one['path']}"
            assert ask(one["method"], url, one["body"], **one["headers"]) == one["answer"]
        assert [ask("GET", f"http://127.0.0.1:{port}/v1/{space}/page/home") for space in ("main", "far")] == [{"visits": 2}] * 2
        server.terminate()
        assert server.wait(60) == 0
