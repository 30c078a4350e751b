"""The commands of docs/operating/shards.md, with real processes."""

import json
import os
import shutil
import signal
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, ask, eventually, free_port

TYPES = {"item": {"n": "indexed<counter>", "name": "string", "tags": "set<string>", "seen": "time"}}
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def tool(*words, status=0):
    done = subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=300, check=False)
    assert status is None or done.returncode == status, done.stderr
    return json.loads(done.stdout) if done.stdout.startswith(("{", "[")) else done.stderr


class Server:
    def __init__(self, name, sharded):
        self.name, self.sharded, self.types = name, sharded, TYPES
        self.address, self.process, self.url = f"127.0.0.1:{free_port()}", None, ""

    def start(self, *join):
        Path(self.name).mkdir(exist_ok=True)
        Path(f"{self.name}.json").write_text(json.dumps(self.types))
        settings = {"DUNLIN_DATA": f"{self.name}/data.db", "DUNLIN_LISTEN": self.address}
        settings["DUNLIN_JOIN"] = " ".join(one.address for one in join)
        words = ["serve", "--anonymous", "--http=127.0.0.1:0", f"--types={self.name}.json"]
        words += [f"--sharded={one}" for one in self.sharded.split()]
        self.process = subprocess.Popen(
            [PROGRAMS / "dunlin", *words], env=os.environ | settings, stdout=subprocess.PIPE, text=True
        )
        self.url = self.process.stdout.readline().strip().removesuffix("/inspector")

    def stop(self, how=signal.SIGTERM):
        if self.process:
            self.process.send_signal(how)
            self.process.communicate(timeout=60)
        self.process = None

    def kill(self):
        """A stop would hand its last copies over."""
        self.stop(signal.SIGKILL)

    def run(self, command, *words, status=0):
        return tool(*command.split(), self.address, *words, status=status)

    def get(self, path):
        try:
            return ask("GET", f"{self.url}/v1/{path}")
        except urllib.error.HTTPError as refusal:
            with refusal:
                return json.load(refusal)

    def count(self, space="s"):
        return self.get(f"{space}/item?count").get("count")

    def add(self, path, amount=1, field="n"):
        return ask("PATCH", f"{self.url}/v1/{path}", {"op": "add", "path": field, "value": amount})

    def fill(self, space, count, prefix="k"):
        rows = ({"key": f"{prefix}{k}", "n": k + 1, "tags": ["a", str(k)], "seen": "2026-01-02T03:04:05Z"} for k in range(count))
        Path("rows.jsonl").write_text("".join(json.dumps(row) + "\n" for row in rows))
        self.run("import", "rows.jsonl", "--type=item", f"--space={space}")

    def problems(self):
        return " ".join(p["problem"] + p["advice"] for p in self.run("health", status=None)["problems"])


class Servers(list):
    def grow(self, count, sharded):
        for _ in range(count):
            self.append(Server(f"n{len(self)}", sharded))
            self[-1].start(*self[:-1][:1])
        self.settle()
        return self

    def settle(self):
        running = [one for one in self if one.process]

        def rests(one):
            spaces = one.run("status", "--quick").get("sharded", {}).values()
            return not one.problems() and not any(space["moving"] for space in spaces)

        eventually(lambda: all(len(one.run("members")) >= len(running) and rests(one) for one in running))


@pytest.fixture
def servers():
    started = Servers()
    yield started
    for one in started:
        one.stop()


class Item(dunlin.Object, name="item"):
    name: str


def test_a_script_with_the_wrong_kind_or_count_is_refused_alone(servers):
    first, _ = servers.grow(2, "s:8:2")
    first.fill("s", 20)
    with dunlin.Node(join=first.address) as script, pytest.raises(dunlin.Error, match="sharded space with 8 shards"):
        script.space("s").open(Item, "k1")
    with dunlin.Node(join=first.address) as script, pytest.raises(dunlin.Error, match="has 8 shards, .* with 256"):
        script.sharded("s").open(Item, "k1")
    servers.settle()
    assert [one.count() for one in servers] == [20, 20]


def test_a_mistyped_name_blocks_no_backup_and_can_be_dropped(servers):
    first, second = servers.grow(2, "s:8:2")
    first.fill("s", 20)
    second.stop()
    second.sharded += " ss:4:1"
    second.start(first)
    eventually(lambda: second.count("ss") == 0)
    second.stop()
    assert first.run("backup", "away")["objects"] == 20
    assert "does not answer" in first.run("shards drop", "ss", status=1)
    second.sharded = first.sharded
    second.start(first)
    servers.settle()
    assert first.run("backup", "back")["objects"] == tool("verify", "back")["objects"] == 20
    assert first.run("shards drop", "ss")["waits_for"] == []
    assert list(first.run("shards list")) == ["s"]
    assert not [name for name in second.run("status", "--quick")["spaces"] if name.startswith("ss")]
    assert "--force" in first.run("shards drop", "s", status=1)
    assert first.count() == 20


def test_a_type_is_copied_into_shards_and_on_into_more(servers):
    first, second, _ = servers.grow(3, "s:4:2 wide:12:2")
    first.fill("main", 300)
    assert second.run("copy", "item", "--to=s")["created"] == 300
    assert second.run("copy", "item", "--to=s")["created"] == 0
    first.add("main/item/k7", 100)
    first.run("erase", "item", "k8")
    assert second.run("copy", "item", "--to=s", status=3)["different"] == 1
    assert second.run("copy", "item", "--to=s", "--replace", "--prune")["erased"] == 1
    assert second.run("copy", "item", "--from=s", "--to=wide")["objects"] == 299
    eventually(lambda: first.count("wide") == 299)
    assert first.get("wide/item/k7") == first.get("main/item/k7")
    assert "cannot take" in first.run("copy", "item", "--to=nowhere", status=1)
    assert first.run("verify", "--cluster")["result"] == "equal"
    assert set(first.run("schema", "--cluster")["wide"]["item"]) == set(TYPES["item"])


def test_lost_shards_come_back_from_a_backup(servers):
    first, second, *lost = servers.grow(4, "s:128:2")  # so many that each pair of nodes has some
    first.fill("s", 200)
    first.fill("main", 5)
    lost[0].run("backup", "backup")
    ids = [one.run("status", "--quick")["node"] for one in lost]
    for one in lost:
        one.kill()
    assert first.run("export", "main.jsonl", "--space=main")["exported"] == 5
    assert "remove --force" in first.run("shards restore", "s", "backup", status=1)
    for one in ids:
        first.run("remove", one, "--force")
    eventually(lambda: not first.run("status", "--quick")["being_removed"])
    servers.append(member := Server("member", first.sharded))
    tool("restore", "backup", "member/", "--member")  # its copies have changes that the cluster refuses
    member.start(first)
    assert first.run("shards restore", "s", "backup")["created"] > 0
    servers.settle()
    assert [one.count() for one in (first, second, member)] == [200] * 3
    assert first.run("verify", "--cluster")["result"] == "equal"
    first.run("erase", "item", "k1", "--space=s")
    assert "--again" in first.run("shards restore", "s", "backup", status=1)
    assert first.count() == 199


@pytest.mark.parametrize("command", ["restore", "refound"])
def test_lost_shards_wait_for_a_removal_that_has_not_ended(servers, command):
    *staying, lost = servers.grow(3, "s:32:1")
    # The node with the least id erases the lost holder's record within a second, and then nothing is left to wait for.
    second, first = sorted(staying, key=lambda one: one.run("status", "--quick")["node"])
    first.fill("s", 50)
    first.run("backup", "backup")
    gone = lost.run("status", "--quick")["node"]
    lost.kill()
    second.process.send_signal(signal.SIGSTOP)  # the removal needs its report
    first.run("remove", gone, "--force")
    words = [PROGRAMS / "dunlin", "shards", command, first.address, "s", *(["backup"] if command == "restore" else [])]
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as restoring:
        said = restoring.stderr.readline()
        second.process.send_signal(signal.SIGCONT)
        assert "removal" in said
        assert restoring.wait(120) == 0, restoring.stderr.read()
    if command == "restore":
        eventually(lambda: first.count() == 50)
    else:
        eventually(lambda: first.count() in range(1, 50))


def test_lost_shards_stay_in_the_archive(servers, monkeypatch, tmp_path):
    tool("key", "new", "archive.key")
    Path("archive").mkdir()
    monkeypatch.setenv("DUNLIN_ARCHIVE_KEY_FILE", "archive.key")
    monkeypatch.setenv("DUNLIN_ARCHIVE", archive := f"file://{tmp_path}/archive")
    first, lost = servers.grow(2, "s:16:1")
    first.fill("s", 50)
    first.run("purge", "--archive", "--yes")  # stands for the daily base
    gone = lost.run("status", "--quick")["node"]
    lost.kill()
    first.run("remove", gone, "--force")
    eventually(lambda: not first.run("status", "--quick")["being_removed"])
    first.run("purge", "--archive", "--yes", status=None)  # stands for the base that follows a removal
    assert first.run("shards restore", "s", archive)["created"] > 0
    eventually(lambda: first.count() == 50)


def test_refound_says_what_it_has_done_while_other_holders_are_away(servers):
    first, lost, away = servers.grow(3, "s:32:1")
    first.fill("s", 50)
    gone = lost.run("status", "--quick")["node"]
    lost.kill()
    first.run("remove", gone, "--force")
    eventually(lambda: first.run("shards list")["s"]["without_holder"])
    away.kill()
    eventually(lambda: first.run("shards list")["s"]["holders_away"])
    words = [PROGRAMS / "dunlin", "shards", "refound", first.address, "s"]
    done = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
    begun = json.loads(done.stdout)["shards"]
    assert done.returncode == 1
    assert begun > 0
    assert f"{begun} shards have been recreated" in done.stderr


def test_a_later_file_of_a_restore_is_named_if_it_lacks_its_identity(servers, caplog):
    first, _ = servers.grow(2, "s:32:1")
    first.fill("s", 50)
    first.run("backup", "backup")
    subprocess.run([PROGRAMS / "dunlin", "restore", "backup", "new/", "--new-cluster"], check=True)
    Path("new/data.db.2.identity").unlink()
    with dunlin.Node(data="new"):
        eventually(lambda: "data.db.2' was restored with another .identity" in caplog.text, 30)


def test_a_restore_takes_no_foreign_backup_and_shows_until_it_has_ended(servers):
    first, lost = servers.grow(2, "s:32:1")
    first.fill("s", 50)
    first.run("backup", "old")
    first.fill("s", 100)
    for k in range(50):
        first.add(f"s/item/k{k}", 1000)
    first.run("backup", "new")
    gone = lost.run("status", "--quick")["node"]
    lost.kill()
    first.run("remove", gone, "--force")
    servers.append(stranger := Server("stranger", "s:32:1"))
    stranger.start()
    stranger.fill("s", 50, "foreign")
    stranger.run("backup", "foreign")
    stranger.stop()
    assert "another cluster" in first.run("shards restore", "s", "foreign", status=1)
    first.stop()
    first.types = {"item": {"tags": "set<string>"}}  # so the objects cannot be written
    first.start()
    eventually(lambda: "repeat the command" in first.run("shards restore", "s", "old", status=1))
    assert "has not ended" in first.problems()
    assert "has not ended" in first.run("backup", "new", status=1)
    first.run("shards restore", "s", "old", "--ignore=n", "--ignore=seen")
    first.stop()
    first.types = TYPES
    first.start()
    assert 50 <= first.count() < 100
    first.run("shards restore", "s", "new", "--again", "--replace")
    assert [first.get(f"s/item/k{k}")["n"] for k in range(100)] == [k + (1001 if k < 50 else 1) for k in range(100)]
    servers.settle()


def test_an_ordinary_space_that_was_never_listed_is_found_from_any_node(servers):
    first, _ = servers.grow(2, "s:4:2")
    first.fill("s", 5)
    with dunlin.Node(data="apart") as alone:
        alone.space("s").open(Item, "stray").name = "x"
    with dunlin.Node(data="apart", join=first.address, listen=f"127.0.0.1:{free_port()}") as corrected:
        corrected.sharded("s", shards=4, copies=2).declare(Item)
        with pytest.raises(dunlin.Error, match="use sharded"):
            corrected.space("s#1")
        eventually(lambda: "shards adopt" in first.problems())
        assert "shards adopt" in first.run("backup", "backup")["warnings"][0]
        with pytest.raises(dunlin.Error, match="outside of their shards"):
            corrected.leave()
        assert first.run("shards adopt", "s")["created"] == 1
        servers.settle()
    assert first.get("s/item/stray")["name"] == "x"


@pytest.mark.parametrize("mistake", ["s:10:2", ""], ids=["count", "kind"])
def test_what_a_misnamed_node_wrote_while_it_was_apart_is_adopted(servers, mistake):
    first, second, _ = servers.grow(3, "s:4:2")
    second.fill("s", 40)
    gone = first.run("status", "--quick")["node"]
    for one in servers:
        one.stop()
    shutil.rmtree(first.name)
    if not mistake:
        with dunlin.Node(data=first.name) as alone:
            alone.space("s").open(Item, "begins").name = "x"
        shutil.move(f"{first.name}/0.db", f"{first.name}/data.db")
        shutil.move(f"{first.name}/0.db.identity", f"{first.name}/data.db.identity")
    first.sharded = mistake
    first.start()
    if mistake:
        first.fill("s", 30, "new")
        first.add("s/item/k1", 50)
    else:
        for key in [*(f"new{k}" for k in range(29)), "k1"]:
            first.run("set", "--space=s", "item", key, "name", "set", "apart")
    for one in servers[1:]:
        one.start(*servers)
    eventually(lambda: "shards adopt" in second.problems())
    assert all(second.get(f"s/item/k{k}")["n"] >= k + 1 for k in range(40))
    second.run("remove", gone)
    first.stop()
    first.sharded = second.sharded
    first.start(second)
    eventually(lambda: first.run("status", "--quick")["ready"])
    second.run("shards adopt", "s", status=None)  # k1 differs, unless it was in its own shard
    second.run("shards adopt", "s", "--discard")
    servers.settle()
    eventually(lambda: [one.count() for one in servers] == [70] * 3)
    assert all("status" not in first.get(f"s/item/new{k}") for k in range(29))


def test_a_new_field_can_be_written_at_the_first_new_node(servers):
    first, *_, last = servers.grow(3, "s:16:1")
    last.stop()
    last.types = {"item": TYPES["item"] | {"more": "counter"}}
    last.start(first)
    servers.settle()
    assert [last.add(f"s/item/k{k}", 2, "more")["more"] for k in range(30)] == [2] * 30
    for one in servers:  # the files must name the field
        one.stop()
    last.types = TYPES
    for one in servers:
        one.start(*servers)
    servers.settle()
    assert [first.get(f"s/item/k{k}")["more"] for k in range(30)] == [2] * 30


def test_the_header_of_tokens_stays_short_and_shows_all_writes_at_each_node(servers):
    servers.grow(3, "s:256:2")
    header = {}
    for k in range(200):
        change = json.dumps({"op": "add", "path": "n", "value": 1}).encode()
        request = urllib.request.Request(f"{servers[k % 3].url}/v1/s/item/k{k}", change, header, method="PATCH")
        with OPENER.open(request, timeout=60) as answer:
            header = {"Dunlin-Token": answer.headers["Dunlin-Token"]}
        assert len(header["Dunlin-Token"]) < 3000
        assert ask("GET", f"{servers[(k + 1) % 3].url}/v1/s/item?count", **header)["count"] == k + 1
    with pytest.raises(urllib.error.HTTPError, match="400") as refusal:
        servers[0].add("s/item/never?copies=3")
    refusal.value.close()
    assert servers[0].count() == 200
