"""Nothing runs without a file by accident."""

import dunlin
import pytest


class Ticket(dunlin.Object):
    uses: dunlin.Counter


@pytest.fixture(autouse=True)
def _forgotten(_alone, monkeypatch):
    monkeypatch.setenv("DUNLIN_DATA", "")


@pytest.mark.parametrize("options", [{}, {"listen": "127.0.0.1:0"}])
def test_a_node_without_data_or_join_does_not_start(options):
    with pytest.raises(dunlin.BadValue, match='DUNLIN_DATA.*data=":memory:"'):
        dunlin.Node(**options).start()


def test_fresh_nodes_need_no_option():
    node = dunlin.Node()
    with dunlin.fresh_nodes():
        node.open(Ticket, "a").uses += 1
        node.receipt().saved()


def test_a_node_with_only_join_saves_at_a_member():
    with dunlin.Node(data="state", listen="127.0.0.1:0") as member, dunlin.Node(join=member.address) as guest:
        guest.open(Ticket, "a").uses += 1
        guest.receipt().saved()
        assert member.open(Ticket, "a").uses == 1
