"""The tests of a user, with libraries that patch the standard one."""

import datetime
from unittest import mock

import dunlin
import freezegun
import pytest
import time_machine
from counting import Page, add


class Event(dunlin.Object):
    at: datetime.datetime


def use(node):
    with node:
        shards = node.sharded("shards", shards=1, copies=1)

        @shards.function
        def echo(here: dunlin.Space, key: str) -> str:
            return key

        assert echo("a") == "a"
        event, now = node.open(Event, "a"), datetime.datetime.now(datetime.UTC).replace(microsecond=0)
        event.at = now
        assert event.at == now
        with pytest.raises(dunlin.TimedOut):
            node.watch(Page).next(timeout=0.01)
    add()


@freezegun.freeze_time("2020-01-01")
def test_freezegun(tmp_path):
    use(dunlin.Node(data=tmp_path))


@time_machine.travel(0, tick=False)
def test_time_machine(tmp_path):
    use(dunlin.Node(data=tmp_path))


def test_mock(tmp_path):
    with mock.patch("time.sleep"), mock.patch("time.time", return_value=0), mock.patch("time.monotonic", return_value=0):
        use(dunlin.Node(data=tmp_path))


def test_pytest_socket(tmp_path, socket_disabled):
    use(dunlin.Node(data=tmp_path))


def test_pyfakefs(fs):
    use(dunlin.Node(data=":memory:"))
    with pytest.raises(dunlin.Error):
        dunlin.Node(data="only_in_pyfakefs").start()


@pytest.mark.asyncio
@pytest.mark.parametrize("loop", [1, 2])
async def test_pytest_asyncio(loop):
    async with dunlin.Node(data=":memory:") as node:
        await node.aopen(Page, "a")
    add()
