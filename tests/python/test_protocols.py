"""Workers of different protocols never share a folder. test_upgrades.py checks that with a real earlier release."""

import contextlib
import fcntl
import json
import os
import sys
from pathlib import Path

import dunlin
import pytest
from dunlin import _native
from dunlin._siblings import result_by
from dunlin._slots import process_start
from dunlin._waiting import steady_time

FOLDER = Path("state")
OURS, RELEASE = _native.protocol_number, _native.release


class Note(dunlin.Object):
    text: str


@pytest.fixture(autouse=True)
def _stopped_folder(_alone):
    with dunlin.Node(data=FOLDER) as node:
        node.open(Note, "a").text = "kept"


@contextlib.contextmanager
def release(name, protocol):
    """The workers that start inside pass for those of another release."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(_native, "release", name)
        patch.setattr(_native, "protocol_number", protocol)
        yield


def remove_marks():
    """Returns the name of the disk, which is all that releases up to 0.6 write."""
    name = (FOLDER / "folder").read_bytes().partition(b"\n")[0]
    (FOLDER / "folder").write_bytes(name)
    return name


@contextlib.contextmanager
def old_worker(*, parent=0, has_address=True):
    """Holds slot 0 as releases up to 0.6 do."""
    remove_marks()
    with (FOLDER / "0.slot").open("w") as slot:
        fcntl.flock(slot, fcntl.LOCK_EX)
        if has_address:
            print(json.dumps(["127.0.0.1:0", parent, process_start() - 100, 4711]), file=slot, flush=True)
        yield


def files():
    """A running node writes to its data files by itself."""
    return {one.name: ".db" in one.name or one.stat().st_mtime_ns for one in FOLDER.iterdir()}


def refusal(**options):
    before = files()
    with pytest.raises(dunlin.Error) as raised:
        dunlin.Node(data=FOLDER, **options).start()
    assert files() == before
    assert raised.value.code == "wrong_version"
    assert str(FOLDER.absolute()) in str(raised.value)
    assert "docs/operating/upgrading.md" in str(raised.value)
    return str(raised.value)


def stored_text():
    with dunlin.Node(data=FOLDER) as node:
        return node.get(Note, "a").text


def stops_old_workers():
    """Releases up to 0.6 begin by reading this file as text."""
    try:
        (FOLDER / "folder").read_text(encoding="utf-8")
    except UnicodeDecodeError:
        return True
    return False


@pytest.mark.parametrize("options", [{}, {"workers": 0}, {"workers": 1}])
@pytest.mark.parametrize("parent", [0, -1], ids=["worker", "stand-in"])
def test_a_worker_does_not_start_beside_one_that_names_no_protocol(options, parent):
    with old_worker(parent=parent):
        text = refusal(**options)
    assert "dunlin 0.6 or older (process 4711)" in text
    assert "stop all workers" in text
    assert not stops_old_workers()
    assert stored_text() == "kept"
    assert stops_old_workers()


def test_a_worker_waits_for_a_holder_whose_protocol_it_cannot_see():
    with old_worker(has_address=False):
        before = files()
        assert not dunlin.Node(data=FOLDER)._life.try_start()
        assert files() == before


def test_a_later_protocol_does_not_start_beside_this_one():
    with dunlin.Node(data=FOLDER), release("9.1", OURS + 1):
        assert f"in use by a worker of dunlin {RELEASE} " in refusal()


def test_this_protocol_does_not_start_beside_a_later_one_or_after_it():
    with release("9.1", OURS + 1):
        later = dunlin.Node(data=FOLDER)
        later.start()
    try:
        assert "was upgraded to dunlin 9.1" in refusal()
    finally:
        later.stop()
    assert "was upgraded to dunlin 9.1" in refusal()
    with release("9.2", OURS + 1):
        assert stored_text() == "kept"


def test_releases_with_one_protocol_share_a_folder():
    with dunlin.Node(data=FOLDER), release("9.1", OURS):
        assert stored_text() == "kept"
    assert stored_text() == "kept"


def test_a_reload_waits_for_the_old_workers_to_end():
    node = dunlin.Node(data=FOLDER)
    with old_worker(parent=os.getppid()):
        before = files()
        assert not node._life.try_start()
        assert files() == before
    with node:
        assert node.get(Note, "a").text == "kept"
    assert not (FOLDER / "1.slot").exists()


def test_a_reload_fails_if_the_old_workers_stay(monkeypatch):
    monkeypatch.setattr("dunlin._workers._WAIT_FOR_OTHER_PROTOCOL", 0.1)
    with old_worker(parent=os.getppid()):
        assert "stop all workers" in refusal()


def test_a_worker_of_gunicorn_outwaits_a_slow_request_instead_of_ending_the_server(monkeypatch, caplog):
    monkeypatch.setattr("dunlin._workers.gunicorn_times_this_wait", lambda: True)
    node = dunlin.Node(data=FOLDER)
    with old_worker(parent=os.getppid()):
        assert not any(node._life.try_start(waited) for waited in (20, 100))
    assert caplog.text.count("stop all workers") == 1
    with node:
        assert node.get(Note, "a").text == "kept"
    with old_worker():
        assert "stop all workers" in refusal()


def test_a_start_that_fails_on_a_setting_does_not_upgrade_the_folder():
    remove_marks()
    with pytest.raises(dunlin.Error, match="misspelt"), dunlin.Node(data=FOLDER, listen="127.0.0.1:0", key_file="misspelt"):
        pass
    assert not stops_old_workers()


def test_a_script_without_a_slot_does_not_upgrade_the_folder():
    remove_marks()
    with dunlin.Node(data="server", listen="127.0.0.1:0") as server, dunlin.Node(data=FOLDER, workers=0, join=server.address):
        assert not stops_old_workers()


@pytest.mark.parametrize("zeros", [b"", b"\0" * 30], ids=["kill", "power cut"])
def test_a_mark_that_was_cut_short_is_made_again_and_the_disk_keeps_its_name(zeros):
    whole = (FOLDER / "folder").read_bytes()
    name = remove_marks()
    for end in range(len(name), len(whole)):
        (FOLDER / "folder").write_bytes(whole[:end] + zeros)
        with dunlin.Node(data=FOLDER) as node:
            assert node.get(Note, "a").text == "kept"
            assert node._life.folder._disk == name.decode()
        assert stops_old_workers()
        with release("0.0", OURS - 1):
            assert f"was upgraded to dunlin {RELEASE}," in refusal()


def test_a_start_does_not_repeat_the_mark():
    before = (FOLDER / "folder").read_bytes()
    stored_text()
    assert (FOLDER / "folder").read_bytes() == before


def test_of_workers_that_start_together_only_those_of_one_protocol_run(start):
    program = """
import signal, sys, dunlin
dunlin._native.protocol_number = int(sys.argv[1])
dunlin._workers._WAIT_FOR_OTHER_PROTOCOL = 0
try:
    dunlin.Node(data="state").start()
except dunlin.Error as failure:
    sys.exit(print(failure.code))
print(sys.argv[1], flush=True)
signal.pause()
"""
    workers = [start(sys.executable, "-c", program, str(OURS + k % 2)) for k in range(4)]
    said = sorted(one.stdout.readline().strip() for one in workers)
    assert said == [said[0], said[0], "wrong_version", "wrong_version"]
    assert said[0].isdecimal()


@pytest.mark.parametrize("question", [["no such question"], ["get", "Note", "a"], ["query#2", "main", "Note", "{}"]])
def test_an_unknown_question_gets_one_message(question):
    with dunlin.Node(data=FOLDER) as node:
        until = steady_time() + 60
        link = result_by(until, _native.connect(node._life.node, node.address))
        with pytest.raises(dunlin.Error, match="does not know that question; use the program `dunlin` of its release"):
            result_by(until, link.ask(question))
        link.close()
