"""Backups with the tool, and what a process finds in a data folder: restored files, or no server."""

import asyncio
import hashlib
import json
import socket
import subprocess
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, eventually


class Account(dunlin.Object):
    cents: dunlin.Counter


def tool(*words):
    return subprocess.run(
        [PROGRAMS / "dunlin", *words],
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )


def back_up(node, folder="live"):
    return tool(
        "backup", node.address, "nightly", "--key-file", f"{folder}/cluster.key"
    )


@pytest.fixture
def _nightly():
    with dunlin.Node(data="live") as node:
        node.open(Account, "ada").cents += 100
        assert back_up(node).returncode == 0
    Path("new").mkdir()


@pytest.mark.usefixtures("_nightly")
@pytest.mark.parametrize("kind", ["--new-cluster", "--member"])
@pytest.mark.parametrize("target", ["new", "new/data.db", "new/0.db"])
def test_each_start_after_a_restore_has_its_data(target, kind, caplog):
    assert tool("restore", "nightly", target, kind).returncode == 0
    for cents in (100, 101):
        with dunlin.Node(data="new") as node:
            assert node.open(Account, "ada").cents == cents
            node.open(Account, "ada").cents += 1
    assert "no worker uses" not in caplog.text


@pytest.mark.usefixtures("_nightly")
def test_a_data_file_that_no_worker_uses_is_named(caplog):
    assert tool("restore", "nightly", "new/other.db", "--new-cluster").returncode == 0
    with dunlin.Node(data="new"):
        assert "['other.db']" in caplog.text


@pytest.mark.usefixtures("_nightly")
@pytest.mark.parametrize("has_identity", [True, False])
def test_a_restored_file_that_was_moved_without_its_identity_is_named(has_identity, caplog):
    assert tool("restore", "nightly", "new", "--new-cluster").returncode == 0
    if not has_identity:
        Path("new/data.db.identity").unlink()
    for _ in range(2):
        with dunlin.Node(data="new") as node:
            assert node.open(Account, "ada").cents == 100
    if not has_identity:
        eventually(lambda: "was restored with another" in caplog.text)
    assert caplog.text.count("was restored with another") == (not has_identity)


@pytest.mark.usefixtures("_nightly")
def test_a_restore_beside_the_files_of_workers_is_refused():
    assert "empty folder" in tool("restore", "nightly", "live", "--new-cluster").stderr
    assert not Path("live/data.db").exists()


@pytest.mark.usefixtures("_nightly")
def test_a_backup_says_what_it_has_and_may_lack(monkeypatch):
    monkeypatch.setattr("dunlin._stand_ins._OPEN_AFTER", 3600)
    with dunlin.Node(data="live") as node:
        with dunlin.Node(data="live") as other:
            other.open(Account, "bob").cents += 1
            node.reach(other.receipt().token)
        made = back_up(node)
    report = json.loads(made.stdout)
    assert [report["objects"], report["types"][0]["objects"]] == [2, 2]
    assert report["last_change"]
    assert "out of reach" in report["warnings"][0]
    assert report["warnings"][0] in made.stderr


@pytest.mark.usefixtures("_nightly")
def test_an_empty_backup_replaces_another_only_if_the_objects_were_erased():
    with dunlin.Node(data="new") as node:
        assert node.open(Account, "ada").cents == 0
        assert "nothing was ever written" in back_up(node, "new").stderr
    assert json.loads(tool("verify", "nightly").stdout)["objects"] == 1
    with dunlin.Node(data="live") as node:
        dunlin.erase(node.open(Account, "ada"))
        assert json.loads(back_up(node).stdout)["objects"] == 0


@pytest.mark.usefixtures("_nightly")
def test_a_damaged_page_under_a_right_checksum_is_named():
    part = Path("nightly").read_bytes()[: -32 - 4096] + bytes(4096)
    Path("nightly").write_bytes(part + hashlib.blake2b(part, digest_size=32).digest())
    for words, status in [
        ("verify nightly", 1),
        ("restore nightly new --new-cluster", 1),
        ("restore nightly new --member", 0),
    ]:
        done = tool(*words.split())
        assert done.returncode == status
        assert "copy of a damaged file" in done.stderr


def test_a_script_raises_if_its_server_stays_down(monkeypatch):
    with dunlin.Node(data="live") as server:
        assert server.claim("mail", "a", "first")
    monkeypatch.setattr("dunlin._workers._WAIT_FOR_SLOT", 0.1)
    with pytest.raises(dunlin.TimedOut, match="start the server"):
        dunlin.Node(data="live", workers=0).claim("mail", "a", "second")


@pytest.mark.usefixtures("_nightly")
def test_a_script_waits_for_its_server():
    async def read():
        async with dunlin.Node(data="live", workers=0, sync_deadline=60) as script:
            return int((await script.aopen(Account, "ada")).cents)

    async def both():
        reading = asyncio.create_task(read())
        await asyncio.sleep(0)
        async with dunlin.Node(data="live"):
            return await reading

    assert asyncio.run(both()) == 100


@pytest.mark.parametrize("data", ["live", ":memory:"])
def test_a_script_whose_join_does_not_answer_raises(data, monkeypatch):
    monkeypatch.setattr("dunlin._life._WAIT_FOR_SERVER", 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        with pytest.raises(dunlin.TimedOut, match=address):
            dunlin.Node(data=data, workers=0, join=address).start()


@pytest.mark.usefixtures("_nightly")
def test_a_script_reaches_a_restored_server_without_a_key():
    assert tool("restore", "nightly", "absent/", "--new-cluster").returncode == 0
    with dunlin.Node(data="absent", listen="127.0.0.1:0"), dunlin.Node(data="absent", workers=0) as script:
        assert script.open(Account, "ada").cents == 100


def test_a_script_that_names_no_server_is_refused(monkeypatch):
    monkeypatch.delenv("DUNLIN_DATA", raising=False)
    with pytest.raises(dunlin.BadValue, match="`data` is not set"):
        dunlin.Node(workers=0).start()
