"""The processes of one folder start and end in any order, and nobody has to act."""

import json
import os
import shutil
import socket
import subprocess
import sys
import threading
from pathlib import Path

import dunlin
import pytest
from conftest import (
    PROGRAMS,
    eventually,
    first_of_three_free_ports,
    free_port,
    listens,
    run_script,
)
from dunlin._slots import process_start
from dunlin._workers import Folder


class Till(dunlin.Object):
    sales: dunlin.Counter


class Purse(dunlin.Object):
    coins: dunlin.BoundedCounter


@pytest.fixture
def worker(monkeypatch):
    """Starts a node with a sharded function, whose idle slots leave soon."""
    monkeypatch.setattr("dunlin._stand_ins._LEAVE_AFTER", 0.2)
    monkeypatch.setattr("dunlin._stand_ins._RETRY_AFTER", 0.2)
    started = []

    def one(data="state", copies=0, **options):
        def sell(here: dunlin.Space, key: str, more: int) -> int:
            till = here.open(Till, key)
            till.sales += more
            return int(till.sales)

        node = dunlin.Node(data=data, **options)
        if copies:
            node.sell = node.sharded("tills", shards=8, copies=copies).function(sell)
        node.start()
        started.append(node)
        return node

    yield one
    for node in started:
        node.stop()


def members(node):
    return {one["node"] for one in node.status()["roster"] if one["member"]}


def files(folder="state"):
    return sorted(file.name for file in Path(folder).glob("*.db"))


def stand_ins(node):
    return [one for one in node._life._stand_ins.nodes().values() if one]


@pytest.mark.parametrize("copies", [1, 3])
def test_one_worker_gets_all_that_three_had(worker, copies):
    old = [worker(copies=copies) for _ in range(3)]
    for number, node in enumerate(old):
        assert node.claim("mail", str(number), "old")
        node.open(Purse, "p").coins.deposit(10)
        node.space(f"own {number}").open(Till, "t").sales += 1
        for key in "abcdefgh":
            node.sell(key, 1)
    for node in old:
        node.stop()
    node = worker(copies=copies)
    assert not node.claim("mail", "2", "new")
    eventually(lambda: files() == ["0.db"] and len(members(node)) == 1)
    node.stop()
    node.start()
    assert node.claim("mail", "3", "new")
    assert [node.sell(key, 0) for key in "abcdefgh"] == [3] * 8
    assert [node.space(f"own {number}").open(Till, "t").sales for number in range(3)] == [1] * 3
    assert node.open(Purse, "p").coins.spend(30)


def test_a_new_worker_gets_the_member_of_a_stand_in(worker, monkeypatch):
    monkeypatch.setattr("dunlin._stand_ins._LEAVE_AFTER", 3600)
    first, second = worker(), worker()
    member = second.id
    second.stop()
    eventually(lambda: stand_ins(first))
    assert worker().id == member


def test_a_folder_goes_on_without_its_first_slot(worker):
    old = worker()
    assert old.claim("mail", "a", "old")
    new = worker()
    old.leave(60)
    assert files() == ["1.db"]
    new.stop()
    assert [worker().holder_of("mail", "a") for _ in range(2)] == ["old", "old"]


def test_the_first_slot_stays_for_older_releases(worker):
    first, _, third = worker(), worker(), worker()
    first.stop()
    third.stop()
    eventually(lambda: files() == ["0.db", "1.db"])
    assert not Path("state/0.leaving").exists()


def test_a_file_that_was_replaced_is_not_erased(worker):
    node = worker()
    slot = node._life._folder.slot
    node.stop()
    shutil.copy("state/0.db", "backup")
    Path("backup").replace("state/0.db")
    slot.erase()
    assert files() == ["0.db"]


def test_each_restored_file_gets_a_stand_in(worker):
    nodes = [worker(), worker()]
    nodes[1].space("own").open(Till, "t").sales += 1
    Path("new").mkdir()
    for number, name in enumerate(["data.db", "data.db.2"]):
        nodes[number].stop()
        for file in Path("state").glob(f"{number}.db*"):
            file.rename(Path("new", file.name.replace(f"{number}.db", name)))
    assert worker("new", workers=1).space("own").open(Till, "t").sales == 1


def test_a_reload_waits_longer_only_for_ports_that_other_machines_need(worker, monkeypatch):
    def listen_after(waited, **texts):
        folder = Folder(Path("state"), {"listen": "0.0.0.0:7700", **texts}, None)
        folder.note_company(node._life.node)
        options = folder.enter(waited)
        folder.leave()
        return options and options["listen"]

    node = worker(listen="127.0.0.1:0")
    monkeypatch.setattr("dunlin._workers.process_start", lambda: process_start() + 60)
    assert listen_after(1) == "0.0.0.0:0"
    assert listen_after(9, join=node.address) is None
    worker("other", join=node.address)
    eventually(lambda: len(members(node)) == 2)
    assert listen_after(1, listen="127.0.0.1:7700") == "127.0.0.1:0"
    assert listen_after(9) is None
    assert listen_after(11) == "0.0.0.0:7701"


def test_workers_that_know_only_each_other_do_not_wait_for_their_ports(worker):
    node, _ = worker(), worker()
    eventually(lambda: len(members(node)) == 2)
    folder = Folder(Path("state"), {"listen": "0.0.0.0:7700"}, None)
    folder.note_company(node._life.node)
    assert not folder._needs_named_ports()


def test_a_reload_needs_no_further_port_and_a_restart_returns_to_the_named_ones(worker, monkeypatch):
    port = eventually(first_of_three_free_ports)
    listen = f"127.0.0.1:{port}"
    with socket.create_server(("127.0.0.1", port + 2)):
        old = [worker(listen=listen) for _ in range(2)]
        with monkeypatch.context() as later:
            later.setattr("dunlin._workers.process_start", lambda: process_start() + 60)
            new = worker(listen=listen)
        assert new.claim("mail", "a", "new")
        for node in old:
            node.stop()
        eventually(lambda: files() == ["0.db", "2.db"])
        new.stop()
        assert [worker(listen=listen).address for _ in range(2)] == [listen, f"127.0.0.1:{port + 1}"]
        eventually(lambda: files() == ["0.db", "1.db"])


def test_the_named_port_opens_again_after_its_member_has_left(worker):
    listen = f"127.0.0.1:{eventually(first_of_three_free_ports)}"
    first, *others = [worker(listen=listen) for _ in range(3)]
    first.leave(60)
    for node in others:
        node.stop()
    assert listen in [worker(listen=listen).address for _ in range(2)]


def test_the_number_of_workers_bounds_the_named_ports(worker):
    for node in [worker(), worker()]:
        node.stop()
    Path("state/0.new").touch()  # so slot 1 looks better
    port = eventually(first_of_three_free_ports)
    with socket.create_server(("127.0.0.1", port + 1)):
        assert worker(listen=f"127.0.0.1:{port}", workers=1).address == f"127.0.0.1:{port}"
        eventually(lambda: files() == ["0.db"])


def test_the_named_port_answers_when_its_worker_has_ended(worker):
    port = eventually(first_of_three_free_ports)
    nodes = [worker(listen=f"127.0.0.1:{port}") for _ in range(3)]
    nodes[0].stop()
    nodes[2].stop()
    eventually(lambda: files() == ["0.db", "1.db"] and listens(port))


def test_a_script_follows_a_restart_of_the_server(worker):
    server, script = worker(), worker(workers=0)
    server.stop()
    script.open(Till, "t").sales += 1
    server.start()
    script.receipt().copies(1, timeout=60)
    assert server.open(Till, "t").sales == 1


def test_the_pocket_of_a_crashed_worker_stays_stranded(worker):
    node = worker()
    run_script("""
        import os
        class Purse(dunlin.Object):
            coins: dunlin.BoundedCounter
        node = dunlin.Node(data="state")
        node.open(Purse, "p").coins.deposit(100)
        node.receipt().saved()
        os._exit(0)
    """)
    other = eventually(lambda: stand_ins(node))[0]
    eventually(lambda: json.loads(other.status())["spaces"]["main"]["stranded"]["rights"])
    with pytest.raises(dunlin.TimedOut):
        node.open(Purse, "p").coins.spend(100, timeout=1.5)
    assert files() == ["0.db", "1.db"]


def test_release_after_crash_frees_the_pocket(worker):
    node = worker(release_after_crash=True)
    run_script("""
        import os
        class Purse(dunlin.Object):
            coins: dunlin.BoundedCounter
        node = dunlin.Node(data="state")
        node.open(Purse, "p").coins.deposit(100)
        node.receipt().saved()
        os._exit(0)
    """)
    eventually(lambda: node.open(Purse, "p").coins == 100)
    assert node.open(Purse, "p").coins.spend(100, timeout=60)


def test_a_copy_of_a_folder_decides_but_retires_nobody(worker, caplog):
    nodes = [worker(), worker()]
    assert nodes[1].claim("mail", "a", "first")
    for node in nodes:
        node.stop()
    shutil.copytree("state", "copy")
    copy = worker("copy")
    assert copy.holder_of("mail", "a") == "first"
    eventually(lambda: "is a copy" in caplog.text)
    assert len(members(copy)) == 2
    copy.stop()
    for home in Path("copy").glob("*.home"):
        home.unlink()
    copy.start()
    eventually(lambda: files("copy") == ["0.db"])


@pytest.mark.parametrize(("count", "has_homes"), [(1, True), (2, True), (2, False)])
def test_a_copy_of_a_running_folder_is_a_cluster_of_its_own(worker, count, has_homes):
    live = [worker(copies=3) for _ in range(count)]
    assert live[-1].claim("mail", "a", "live")
    live[0].sell("a", 1)
    for node in live:
        node.receipt().saved()
    subprocess.run(["cp", "-a", "state", "copy"], check=True)  # closing a file here would drop SQLite's locks
    for home in [] if has_homes else Path("copy").glob("*.home"):
        home.unlink()
    copy = worker("copy", copies=3)
    key = Path("copy/cluster.key").read_text()
    assert key != Path("state/cluster.key").read_text()
    copy.open(Till, "t").sales += 1
    assert copy.holder_of("mail", "a", 60) == "live"
    assert copy.claim("mail", "b", "copy")
    assert copy.sell("b", 5) == 5
    eventually(lambda: copy.is_ready)
    assert live[-1].claim("mail", "b", "live")
    assert live[-1].open(Till, "t").sales == live[-1].sell("b", 0) == 0
    copy.stop()
    copy.start()
    assert Path("copy/cluster.key").read_text() == key


def test_a_machine_leaves_with_its_idle_slots(worker, monkeypatch):
    monkeypatch.setattr("dunlin._stand_ins._LEAVE_AFTER", 3600)
    stays = worker("a", listen="127.0.0.1:0")
    goes, idle = worker(join=stays.address), worker(join=stays.address)
    idle.space("own").open(Till, "t").sales += 1
    idle.stop()
    goes.leave(60)
    assert files() == []
    assert stays.space("own").open(Till, "t").sales == 1
    eventually(lambda: members(stays) == {stays.id})
    with pytest.raises(dunlin.Error, match="last member"):
        stays.leave(60)


@pytest.mark.parametrize("name", ["0.db", "data.db"])  # a restored file has the second
def test_a_machine_that_has_left_founds_no_second_cluster(worker, name):
    worker(listen="127.0.0.1:0").stop()
    for file in list(Path("state").glob("0.db*")):
        file.rename(file.with_name(file.name.replace("0.db", name)))
    goes, idle = worker(listen="127.0.0.1:0"), worker(listen="127.0.0.1:0")
    stays = worker("a", listen=f"127.0.0.1:{free_port()}", join=goes.address)
    assert goes.claim("email", "ada", "first", 60)
    idle.stop()
    goes.leave(60)
    stays.stop()
    again = [worker(listen="127.0.0.1:0", sync_deadline=0.2) for _ in range(2)]
    for node in again:
        with pytest.raises(dunlin.NoMajority, match="has left a cluster"):
            node.claim("email", "ada", "second", 2)
    stays.start()
    assert not any(node.claim("email", "ada", "second", 60) for node in again)
    eventually(lambda: not list(Path("state").glob("*.peers")))


def test_a_leave_with_a_wrong_folder_fails_and_adds_no_member(worker):
    stays = worker("a", listen="127.0.0.1:0")
    with pytest.raises(dunlin.BadCall, match="mistyped' has no data"):
        dunlin.Node(data="mistyped", join=stays.address).leave(60)
    assert not Path("mistyped").exists()
    assert members(stays) <= {stays.id}


def test_a_script_cannot_let_a_machine_leave_while_its_server_runs(worker):
    stays = worker("a", listen="127.0.0.1:0")
    server, script = worker(join=stays.address), dunlin.Node(data="state", join=stays.address)
    with pytest.raises(dunlin.BadCall, match="stop the server"):
        script.leave(60)
    assert files() == ["0.db"]
    server.stop()
    script.leave(60)
    eventually(lambda: members(stays) == {stays.id})


@pytest.mark.parametrize("workers", [1, 2])
def test_a_leave_without_the_key_fails_at_once(worker, workers):
    subprocess.run([PROGRAMS / "dunlin", "key", "new", "key"], check=True, capture_output=True)
    stays = worker("a", listen="127.0.0.1:0", key_file="key")
    worker("b", join=stays.address, key_file="key")
    goes = [worker(join=stays.address, key_file="key") for _ in range(workers)]
    eventually(lambda: all(len(members(node)) == 2 + workers for node in goes))
    for node in goes:
        node.stop()
    with pytest.raises(dunlin.BadCall, match="give it the key"):
        worker(join=stays.address, sync_deadline=0.2).leave(20)


def test_a_machine_stays_if_an_idle_slot_cannot_leave(worker):
    stays = worker("a", listen="127.0.0.1:0")
    goes = worker(join=stays.address)
    Path("state/1.db.identity").mkdir()
    Path("state/1.db").write_text("data")
    with pytest.raises(dunlin.Error, match=r"1\.db' cannot leave"):
        goes.leave(60)
    assert files() == ["0.db", "1.db"]


def test_a_leave_that_is_given_up_ends_for_the_idle_slots_too(worker):
    first, second = worker(), worker()
    first.stop()
    eventually(lambda: stand_ins(second))
    idle = second._life._stand_ins
    with idle._lock:
        steps = idle.leave(float("inf"))
        next(steps)
        steps.close()
    with pytest.raises(dunlin.TimedOut, match=r"0\.db"):
        second.leave(0)
    assert [one.must_leave for one in idle._all] == [False]


def test_a_folder_that_was_moved_to_another_disk_joins_but_cannot_leave(worker):
    stays = worker("a", listen="127.0.0.1:0")
    for node in [worker(join=stays.address), worker(join=stays.address)]:
        node.stop()
    shutil.copytree("state", "copy")
    shutil.rmtree("state")
    copy = worker("copy", join=stays.address)
    assert len(copy._life._stand_ins.nodes()) == 1
    with pytest.raises(dunlin.BadCall, match="is a copy"):
        copy.leave(60)


@pytest.mark.parametrize("is_copied_live", [False, True])
def test_a_copy_of_a_folder_joins_only_in_place_of_its_original(worker, is_copied_live):
    stays = worker("a", listen="127.0.0.1:0")
    real = worker(join=stays.address)
    eventually(lambda: not Path("state/0.new").exists())  # cp fails if a file vanishes
    real.ready()
    if not is_copied_live:
        real.stop()
    subprocess.run(["cp", "-a", "state", "copy"], check=True)
    real.start()
    member = real.id
    for reason in "copy of a folder that is in use", r"copy of '.*/state'.*delete the files \*\.home":
        for options in {"join": stays.address}, {"listen": "127.0.0.1:0"}, {"join": stays.address, "workers": 0}:
            with pytest.raises(dunlin.BadValue, match=reason):
                worker("copy", **options)
        real.stop()
    Path("copy/0.home").unlink()
    Path("copy/0.slot").write_text("")  # it may name this process, which stands for one that has ended
    assert worker("copy", join=stays.address).id == member


def test_a_copy_of_a_moved_folder_does_not_join(worker):
    stays = worker("a", listen="127.0.0.1:0")
    worker(join=stays.address).stop()
    Path("state").rename("moved")
    worker("moved", join=stays.address).stop()
    subprocess.run(["cp", "-a", "moved", "copy"], check=True)
    with pytest.raises(dunlin.BadValue, match=r"copy of '.*/moved'"):
        worker("copy", join=stays.address)


def test_a_copy_does_not_join_beside_an_experiment_that_runs_in_it(worker):
    stays = worker("a", listen="127.0.0.1:0")
    worker(join=stays.address).stop()
    shutil.copytree("state", "copy")
    worker("copy", sync_deadline=0)
    with pytest.raises(dunlin.BadValue, match="is a copy"):
        worker("copy", join=stays.address)


def test_a_copy_does_not_join_if_its_user_cannot_look_at_the_original(worker, monkeypatch):
    worker(listen="127.0.0.1:0").stop()
    shutil.copytree("state", "copy")
    read_text = Path.read_text

    def as_another_user(path, **options):
        if path.parent.name == "state":
            raise PermissionError
        return read_text(path, **options)

    monkeypatch.setattr(Path, "read_text", as_another_user)
    with pytest.raises(dunlin.BadValue, match="is a copy"):
        worker("copy", listen="127.0.0.1:0")


def test_a_script_with_no_workers_in_the_environment_adds_no_member(worker):
    server = worker()
    command = [sys.executable, "-c", "import dunlin; dunlin.Node(data='state').ready()"]
    environment = os.environ | {"DUNLIN_WORKERS": "0"}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120, check=True)
    assert (done.stderr, files(), len(members(server))) == ("", ["0.db"], 1)


def test_a_wrong_number_of_workers_in_the_environment(monkeypatch):
    monkeypatch.setenv("DUNLIN_WORKERS", "many")
    with pytest.raises(dunlin.BadValue, match="DUNLIN_WORKERS 'many'"):
        dunlin.Node()
    dunlin.Node(workers=1)


@pytest.mark.parametrize("spread", [False, True])
def test_health_names_the_queues_with_due_jobs_and_no_worker(worker, spread):
    def neglected():
        command = [PROGRAMS / "dunlin", "health", "state", "--json"]
        problems = json.loads(subprocess.run(command, capture_output=True, timeout=120, check=False).stdout)["problems"]
        return [one["problem"].split("'")[1] for one in problems if "due jobs" in one["problem"]]

    node, may_end = worker(), threading.Event()
    for name in "later", "mails":
        for _ in range(100):
            node.queue(name).push("", delay=3600)
    for name in "bills", "mails":
        node.queue(name).push("")
    assert neglected() == ["bills", "mails"]
    node.queue("bills").work(spread=spread)(lambda _: may_end.wait(120))
    eventually(lambda: neglected() == ["mails"])
    may_end.set()


def test_health_shows_a_leave_that_waits(worker, start):
    stays = worker("a", listen="127.0.0.1:0")
    goes = worker("b", join=stays.address)
    eventually(lambda: len(members(goes)) == 2)
    stays.stop()
    start(PROGRAMS / "dunlin", "leave", goes.address)
    command = [PROGRAMS / "dunlin", "health", goes.address]
    eventually(lambda: "it is leaving" in subprocess.run(command, capture_output=True, text=True, check=False).stdout)


def test_the_tool_lets_a_node_leave_and_removes_a_last_holder_only_by_force(worker, start):
    def tool(*words):
        return subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=120, check=False)

    stays = worker("a", listen="127.0.0.1:0")
    goes = worker("b", join=stays.address)
    program = f"""import dunlin, signal
class Till(dunlin.Object): sales: dunlin.Counter
node = dunlin.Node(data="c", join="{stays.address}")
node.space("own", copies=1).open(Till, "t").sales += 1
print(node.id, flush=True)
signal.pause()"""
    lost = start(sys.executable, "-c", program)
    member = lost.stdout.readline().strip()
    eventually(lambda: '"space":"own"' in tool("backup", stays.address, "backup").stdout)
    lost.kill()  # a stop would hand the space over
    eventually(lambda: "last holder of the space 'own'" in tool("remove", stays.address, member).stderr)
    assert tool("remove", stays.address, member, "--force").returncode == 0
    assert not json.loads(tool("leave", goes.address, "--cancel").stdout)["left"]
    for _ in range(2):
        assert json.loads(tool("leave", goes.address).stdout) == {"left": True, "heir": stays.id}
    assert "too late" in tool("leave", goes.address, "--cancel").stderr
