"""Python nodes in one cluster with a C++ node and with `dunlin serve`."""

import json
import signal
import subprocess
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from urllib.error import HTTPError

import dunlin
import pytest
from conftest import PROGRAMS, ask, eventually
from dunlin import Counter, List, Map


@dataclass(frozen=True)
class Place:
    name: str
    height: float
    floor: int | None
    doors: tuple[str, ...]


class Line(dunlin.Object, name="line"):
    sku: str
    count: Counter


class Sample(dunlin.Object, name="sample"):
    visits: dunlin.Indexed[Counter]
    title: str
    level: int
    size: dunlin.UInt
    weight: float
    is_open: bool
    blob: bytes
    born: datetime
    home: Place
    best: dunlin.Maximum[int]
    fastest: dunlin.Minimum[float]
    done: dunlin.Flag
    tags: dunlin.Set[str]
    likes: Map[str, Counter]
    lines: Map[int, Line]
    numbers: List[int]
    rows: List[Line]
    body: dunlin.Text
    expires: dunlin.Expiry


class Shelf(dunlin.Object, name="shelf"):
    stock: dunlin.BoundedCounter
    verdict: str


def fill(s):
    """As fill() in peer.cpp."""
    s.visits += 3
    s.title, s.level, s.size, s.weight, s.is_open, s.blob = "Grüße", -7, 2**63, 1.5, True, b"\0\xff"
    s.born, s.home = datetime.fromtimestamp(1e9, UTC), Place("tower", 2.5, 4, ("east", "west"))
    s.best, s.fastest, s.body = 9, 0.25, "a 🐦 flies"
    s.tags.add("new")
    s.likes["ada"] += 2
    s.lines[5].sku = "nail"
    s.lines[5].count += 6
    s.numbers += [2, 1]
    s.rows.new().sku = "screw"
    s.expires.after(3600)
    s.done = True


def test_every_type_means_the_same_in_cpp(start, caplog):
    address = start(PROGRAMS / "python_peer", DUNLIN_LISTEN="127.0.0.1:0", DUNLIN_DATA="c.db").stdout.readline().strip()
    node, ran_here = dunlin.Node(data="state", join=address), set()

    @node.sharded("lines", shards=8, copies=1).function
    def add(here: dunlin.Space, key: str, amount: int) -> int:
        ran_here.add(amount)
        line = here.open(Line, key)
        line.count += amount
        return line.count

    def read_in_cpp(key):
        printed = subprocess.check_output([PROGRAMS / "dunlin", "get", address, "sample", key])
        return json.loads(printed) | {"expires": None}

    with node:
        own, theirs, shelf = node.open(Sample, "python"), node.open(Sample, "c++"), node.open(Shelf, "shelf")
        eventually(lambda: theirs.done and shelf.stock == 10)
        eventually(lambda: [add(str(k), 0) for k in range(20)] and ran_here)
        fill(own)
        assert dict(theirs) | {"expires": None} == dict(own) | {"expires": None}
        assert abs(theirs.expires.deadline - own.expires.deadline).total_seconds() < 600
        assert eventually(lambda: shelf.verdict) == "same"
        assert read_in_cpp("python") == read_in_cpp("c++")
        eventually(lambda: {add(str(k), 0) for k in range(20)} == {100})
        eventually(lambda: 1 in ran_here)
        assert shelf.stock.spend(7, timeout=60)
    assert "kind" not in caplog.text


class Page(dunlin.Object, name="page"):
    title: str
    visits: Counter


def serve(start, *arguments, access=("--anonymous",), **settings):
    process = start(PROGRAMS / "dunlin", "serve", "--http", "127.0.0.1:0", *access, *arguments, **settings)
    return process, process.stdout.readline().strip().removesuffix("/inspector")


def test_the_server_takes_changes_and_saves_them_on_sigterm(start):
    Path("types.json").write_text('{"page": {"title": "string", "visits": "indexed<counter>"}}')
    for run in (1, 2):
        process, url = serve(start, "--types", "types.json", DUNLIN_DATA="a.db", DUNLIN_SAVE_DELAY="10000")
        ask("PATCH", f"{url}/v1/main/page/home?wait=no", {"op": "add", "path": "/visits", "value": 1})
        assert ask("GET", f"{url}/v1/main/page/home")["visits"] == run
        assert "home" in json.dumps(ask("GET", f"{url}/v1/main/page?order=visits"))
        process.send_signal(signal.SIGTERM)
        assert process.wait() == 0


def test_the_server_makes_a_private_token_and_keeps_it(start, capfd):
    tokens = set()
    for _ in range(2):
        process, url = serve(start, access=(), DUNLIN_DATA="a.db")
        with pytest.raises(HTTPError, match="401") as refusal:
            ask("GET", f"{url}/v1")
        refusal.value.close()
        tokens.add(token := Path("a.db.token").read_text().strip())
        assert ask("GET", f"{url}/v1", Authorization=f"Bearer {token}") == {"spaces": ["main"]}
        process.terminate()
        assert process.wait() == 0
    assert len(tokens) == 1
    assert Path("a.db.token").stat().st_mode & 0o777 == 0o600
    said = capfd.readouterr().err
    assert "a.db.token" in said
    assert token not in said


def test_the_server_gives_the_inspector_a_label_and_columns(start):
    Path("types.json").write_text('{"page": {"heading": "string", "body": "string", "visits": "counter"}}')
    _, url = serve(start, "--types", "types.json", "--show", "page:heading,visits")
    assert ask("GET", f"{url}/inspector/setup")["views"] == {"page": {"label": "heading", "columns": ["visits"]}}


def test_the_server_reads_its_tokens_again_on_sighup_and_goes_on(start):
    def is_accepted(token):
        try:
            return bool(ask("GET", f"{url}/v1", Authorization=f"Bearer {token}"))
        except HTTPError as refusal:
            refusal.close()
            return False

    old, new = "a" * 16, "b" * 16
    Path("tokens").write_text(old)
    process, url = serve(start, access=["--token-file", "tokens"])
    Path("tokens").write_text(new)
    process.send_signal(signal.SIGHUP)
    eventually(lambda: is_accepted(new) and not is_accepted(old))
    process.terminate()
    assert process.wait() == 0


def test_the_server_without_types_holds_all_spaces_and_shows_their_objects(start):
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node:
        _, url = serve(start, DUNLIN_DATA="a.db", DUNLIN_JOIN=node.address)
        for space in (node.space("archive"), node):
            space.open(Page, "home").visits += 2
            space.receipt().copies(2, timeout=60)
        assert ask("GET", f"{url}/v1/main/page/home")["visits"] == 2


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        ([], "--anonymous"),  # it has no data file
        (["--anonymous", "--http", "0.0.0.0:0"], "--token-file"),
        (["--anonymous", "--behind-tls-proxy"], "--token-file"),
        (["--anonymous", "--token-file", "empty"], "leave out"),
        (["--anonymous", "--types", "wrong.json"], "'visits' of 'page'"),
        (["--anonymous", "--types", "missing.json"], "missing.json"),
        (["--token-file", "empty"], "no token"),
        (["--anonymous", "--types", "types.json", "--show", "post:visits"], "'post:visits'"),
        (["--anonymous", "--types", "types.json", "--show", "page:vists"], "'vists' of 'page'"),
    ],
)
def test_the_server_refuses_what_is_wrong_or_unsafe(arguments, complaint):
    Path("wrong.json").write_text('{"page": {"visits": "conter"}}')
    Path("types.json").write_text('{"page": {"visits": "counter"}}')
    Path("empty").touch()
    command = [PROGRAMS / "dunlin", "serve", *arguments]
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode > 0
    assert complaint in done.stderr
