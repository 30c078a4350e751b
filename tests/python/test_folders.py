"""What a process finds in a data folder: restored files, or no server."""

import asyncio
import subprocess
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS


class Account(dunlin.Object):
    cents: dunlin.Counter


def tool(*words):
    return subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=120, check=False)


def back_up(node, folder="live"):
    return tool("backup", node.address, "nightly", "--key-file", f"{folder}/cluster.key")


@pytest.fixture
def _nightly():
    with dunlin.Node(data="live") as node:
        node.open(Account, "ada").cents += 100
        assert back_up(node).returncode == 0
    Path("new").mkdir()


@pytest.mark.usefixtures("_nightly")
@pytest.mark.parametrize("kind", ["--new-cluster", "--member"])
@pytest.mark.parametrize("target", ["new/data.db", "new/0.db"])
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
