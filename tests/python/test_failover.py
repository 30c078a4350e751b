"""What a voter makes of a real file, and what the tool says about it."""

import contextlib
import json
import shutil
import signal
import subprocess
import sys

import dunlin
import pytest
from conftest import PROGRAMS, eventually, free_port


def tool(*words):
    done = subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr


@pytest.fixture
def voters():
    addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
    nodes = [dunlin.Node(data=f"n{k}", listen=a, founders=",".join(addresses)) for k, a in enumerate(addresses)]
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(node)
        assert nodes[0].claim("email", "ada", "1", 60)
        eventually(lambda: all(len((n.status()["decisions"] or {}).get("voters", [])) == 3 for n in nodes))
        yield nodes


@pytest.mark.parametrize("doubt", [None, "copy", "setting"])
def test_two_of_three_decide_unless_a_file_is_in_doubt(voters, doubt):
    a, b, c = voters
    if doubt == "setting":
        assert tool("decisions", "trust", b.address, "of")[0] == 2
        assert tool("decisions", "trust", b.address, "off")[1]["trusts_files"] is False
    c.stop()
    b.stop()
    if doubt == "copy":
        shutil.copy("n1/0.db", "copy")
        shutil.move("copy", "n1/0.db")
    b.start()
    if doubt:
        with pytest.raises(dunlin.NoMajority):
            a.claim("email", "ada", "2", 3)
        c.start()
    assert not a.claim("email", "ada", "2", 60)


def test_a_transaction_with_an_id_leaves_its_outcome_open_without_a_majority(voters):
    class Wallet(dunlin.Object, transactional=True):
        paid: int

    def pay():
        a.get(Wallet, "ada").paid += 1

    a, b, c = voters
    a.create(Wallet, "ada")
    b.stop()
    c.stop()
    for _ in range(2):
        with pytest.raises(dunlin.UnknownOutcome) as caught:
            a.transact(pay, id="payment", timeout=1)
        assert "changed nothing" not in str(caught.value)
    b.start()
    c.start()
    a.transact(pay, id="payment", timeout=60)
    assert a.transact(lambda: a.get(Wallet, "ada").paid) == 1


def test_health_reports_a_trouble_of_the_cluster_while_the_node_stays_ready(voters):
    a, b, c = voters
    eventually(lambda: tool("health", a.address) == (0, {"ready": True, "problems": []}))
    missing = b.address
    b.stop()
    c.stop()
    eventually(lambda: "gets no decisions" in str(tool("health", a.address)))
    status, report = tool("health", a.address)
    assert (status, report["ready"]) == (3, True)
    assert any(missing in one["problem"] and "start it" in one["advice"] for one in report["problems"])


def test_health_names_a_member_that_is_paused(start):
    with dunlin.Node(data="a", listen="127.0.0.1:0", voters=1) as a:
        script = f"""import dunlin, signal
with dunlin.Node(data="b", name="paused", listen="127.0.0.1:0", join="{a.address}") as b:
    print(b.claim("email", "ada", "1", 60), flush=True)
    signal.pause()"""
        b = start(sys.executable, "-c", script, DUNLIN_VOTERS="1")
        assert b.stdout.readline() == "True\n"
        eventually(lambda: tool("health", a.address)[0] == 0)
        b.send_signal(signal.SIGSTOP)
        try:
            eventually(lambda: any("member" in one["problem"] for one in tool("health", a.address)[1]["problems"]))
        finally:
            b.kill()
