"""Each request gets the same answer in `main`, in a named space and in a sharded space, over HTTP and from the tool."""

import json
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, eventually, free_port

SPACES = ["main", "named", "spread"]
ADD = '{"op":"add","path":"/visits","value":2}'
ROWS = "key,visits\n" + "".join(f"p{k:02},{k % 7 + 1}\n" for k in range(60))
Start = Callable[..., subprocess.Popen[str]]


@dataclass
class Server:
    address: str
    web: str

    def http(self, space: str, line: str) -> tuple[int, str]:
        method, path, *body = line.split(" ")
        link = HTTPConnection(self.web, timeout=60)
        link.request(method, f"/v1/{space}{path}", "".join(body), {"Content-Type": "application/json"})
        with link.getresponse() as answer:
            is_stream = "watch" in path and answer.status == 200
            text = next(one for one in answer if one.startswith(b"data:")) if is_stream else answer.read()
        link.close()
        text = text.replace(b'"dunlin.copies",', b"")  # only shards have this type
        return answer.status, text.decode().replace(f"/v1/{space}", "/v1/SPACE")

    def command(self, space: str, line: str) -> list[str]:
        name, *words = line.split()
        return [str(PROGRAMS / "dunlin"), name, self.address, *words, "--space", space]

    def tool(self, space: str, line: str) -> tuple[int, str]:
        done = subprocess.run(self.command(space, line), capture_output=True, text=True, timeout=120, check=False)
        return done.returncode, (done.stdout + done.stderr).replace(space, "SPACE")


@pytest.fixture
def server(start: Start) -> Server:
    Path("types.json").write_text('{"page":{"visits":"counter","title":"string"}}')
    Path("rows.csv").write_text(ROWS)
    Path("wrong.jsonl").write_text('{"key":"x","visits":1}\n{"key":"y","visits":[]}\n')
    address = f"127.0.0.1:{free_port()}"
    with dunlin.Node(data="node") as node:
        node.space("named").open(page, "first").visits += 1
    options = ["--http", "127.0.0.1:0", "--types", "types.json", "--sharded", "spread:4:1", "--index", "page:visits"]
    data = str(next(Path("node").rglob("*.db")))
    process = start(PROGRAMS / "dunlin", "serve", "--anonymous", *options, DUNLIN_DATA=data, DUNLIN_LISTEN=address)
    assert process.stdout
    made = Server(address, process.stdout.readline().split("/")[2])
    eventually(lambda: made.http("named", "DELETE /page/first")[0] == 204)
    made.http("named", "GET /page?order=visits")  # declares the type there, as --types does in the other two
    assert not differences(made.tool, {0: ["import rows.csv --type page"]})
    return made


class page(dunlin.Object):
    visits: dunlin.Counter
    title: str


def differences(ask: Callable[[str, str], tuple[int, str]], lines_by_status: dict[int, list[str]]) -> str:
    found = ""
    for status, lines in lines_by_status.items():
        for line in lines:
            answers = [ask(space, line) for space in SPACES]
            if set(answers) != {(status, answers[0][1])}:
                found += f"{line}: {answers}\n"
    return found


def test_over_http(server: Server) -> None:
    reads = ["/p01", "/p01?watch", "?fields", "?count", "?count&prefix=p1", "?prefix=", "?after=p07&limit=9&objects"]
    orders = ["", "&descending&limit=5&objects", "&cursor=40&limit=7", "&cursor=99", "&limit=3&watch"]
    reads += ["?where.visits=3", *(f"?order=visits{rest}" for rest in orders)]
    unknown = ["", "/a", "/a?watch", "?watch", "?fields", "?usage", "?count", "?prefix=a"]
    lines = {
        200: ["GET ", f"PATCH /page/p01 {ADD}", *(f"GET /page{rest}" for rest in reads)],
        204: ["DELETE /page/p02", "DELETE /page/absent"],
        400: ["PATCH /page/p01 [1]", "GET /page?order=title", "GET /page?count&reach=x", "GET /page/" + "k" * 600],
        404: ["GET /page/p02", f"PATCH /nothing/a {ADD}", *(f"GET /nothing{rest}" for rest in unknown)],
    }
    found = differences(server.http, lines)
    assert not found, found


def test_from_the_tool(server: Server) -> None:
    changes = ["set page p01 visits add 1 , title set 007", "erase page p02", "erase page p02"]
    reads = ["get page p01", "ls", "ls page", "ls page p1", "count page", "count page p1"]
    wrong = ["get page p02", "get page " + "k" * 600, "set page p01 visits fly", "import wrong.jsonl --type page"]
    unknown = ["get no a", "set no a visits add 1", "erase no a", "watch no a", "ls no", "count no", "du no"]
    found = differences(server.tool, {0: ["import rows.csv --type page", *changes, *reads], 1: wrong + unknown})
    assert not found, found


def test_the_tool_watches(server: Server, start: Start) -> None:
    for space in SPACES:
        states = start(*server.command(space, "watch page new")).stdout
        assert states
        assert json.loads(states.readline()) is None
        changed = server.http(space, f"PATCH /page/new {ADD}")[1]
        assert states.readline() == changed
