"""examples/python/conduit, with one worker, with three, on three nodes, and sharded."""

import http.client
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from conftest import TOP, eventually, free_port, listens
from dunlin import _native

pytestmark = pytest.mark.usefixtures("no_data_variable")
AUDIT = '''
import dunlin
from main import app
from models import Article, Comment, User, node

@app.get("/audit")
async def audit():
    async def every(cls):
        return {key: dunlin.plain(o, secrets=True) for key, o in (await node.aload(cls, await node.all(cls).akeys(limit=10**5))).items()}
    return {"users": await every(User), "articles": await every(Article), "comments": await every(Comment)}

@app.delete("/audit/{username}")
async def erase(username: str):
    await node.aerase(await node.aget(User, username=username))
'''


class Servers:
    """Each is one process with a port of its own, so that a test chooses the worker."""

    def __init__(self, layout):
        shutil.copytree(TOP / "examples/python/conduit", "app", ignore=shutil.ignore_patterns("__pycache__", "state"))
        Path("app/audited.py").write_text(AUDIT)
        if layout == "sharded":
            models = Path("app/models.py").read_text()
            line = 'class Article(dunlin.Object, sharded=node.sharded("articles", shards=8, copies=2),'
            Path("app/models.py").write_text(models.replace("class Article(dunlin.Object,", line))
            assert line in Path("app/models.py").read_text()
        self.ports = [free_port() for _ in range(1 if layout == "one worker" else 3)]
        self.settings = [{} for _ in self.ports]
        if layout == "three nodes":
            Path("key").write_text(_native.new_key())
            Path("key").chmod(0o600)
            addresses = [f"127.0.0.1:{free_port()}" for _ in self.ports]
            common = {"DUNLIN_JOIN": ",".join(addresses), "DUNLIN_KEY_FILE": "key"}
            self.settings = [
                common | {"DUNLIN_DATA": f"node{n}", "DUNLIN_LISTEN": one, "DUNLIN_DISK": f"disk{n}"}
                for n, one in enumerate(addresses)
            ]
        self.processes = [self.start(n) for n in range(len(self.ports))]

    def start(self, n):
        command = [sys.executable, "-B", "-m", "uvicorn", "audited:app", "--app-dir", "app", "--log-level", "warning"]
        settings = os.environ | self.settings[n] | {"CONDUIT_ROUNDS": "1"}
        with Path("log").open("a") as log:
            return subprocess.Popen([*command, "--port", str(self.ports[n])], env=settings, stderr=log)

    def wait(self):
        eventually(lambda: all(map(listens, self.ports)))

    def kill(self, n):
        self.processes[n].kill()
        self.processes[n].wait()
        self.processes[n] = self.start(n)
        self.wait()

    def stop(self):
        for process in self.processes:
            process.send_signal(signal.SIGTERM)
        for process in self.processes:
            process.wait(120)


@pytest.fixture(params=["one worker", "three workers", "three nodes", "sharded"])
def servers(request):
    started = Servers(request.param)
    try:
        started.wait()
        yield started
    finally:
        started.stop()
        print(Path("log").read_text())


class Client:
    """Sends each request to the next server. It keeps its token and its cookie, as a browser does."""

    def __init__(self, servers, first=0):
        self.ports, self.turn, self.headers = servers.ports, first, {"Content-Type": "application/json"}

    def ask(self, method, path, **body):
        self.turn += 1
        connection = http.client.HTTPConnection("127.0.0.1", self.ports[self.turn % len(self.ports)], timeout=90)
        try:
            connection.request(method, path, json.dumps(body) if body else None, self.headers)
            answer = connection.getresponse()
            text = answer.read()
        except (ConnectionError, http.client.HTTPException):
            return 0, None  # its server was killed
        finally:
            connection.close()
        if cookie := answer.getheader("Set-Cookie"):
            self.headers["Cookie"] = cookie.partition(";")[0]
        return answer.status, json.loads(text) if text.startswith(b"{") else None

    def expect(self, status, method, path, **body):
        found, answer = self.ask(method, "/api" + path, **body)
        assert found == status, answer
        return next(iter(answer.values())) if answer and len(answer) == 1 else answer

    def sign_up(self, name):
        user = self.expect(201, "POST", "/users", user={"username": name, "email": f"{name}@a.test", "password": "pw"})
        self.headers["Authorization"] = f"Token {user['token']}"
        return self

    def slugs(self, query):
        answer = self.expect(200, "GET", f"/articles{query}")
        return [one["slug"] for one in answer["articles"]], answer["articlesCount"]


def post(title, *tags):
    return {"title": title, "description": "about", "body": "text", "tagList": tags}


def follow_the_specification(servers):
    ada, bob = Client(servers).sign_up("ada"), Client(servers)
    bob.headers = ada.headers.copy()
    bob.sign_up("bob")
    refused = bob.expect(422, "POST", "/users", user={"username": "eve", "email": "ada@a.test", "password": "pw"})
    assert refused == {"body": ["email has already been taken"]}
    bob.expect(401, "POST", "/users/login", user={"email": "ada@a.test", "password": "wrong"})
    bob.expect(401, "POST", "/users/login", user={"email": "eve@a.test", "password": "pw"})
    assert bob.expect(200, "POST", "/users/login", user={"email": "bob@a.test", "password": "pw"})["bio"] is None
    assert ada.expect(200, "PUT", "/user", user={"bio": "Hi", "username": "ada"})["bio"] == "Hi"
    ada.expect(422, "PUT", "/user", user={"bio": "lost", "username": "bob"})
    assert ada.expect(200, "PUT", "/user", user={"username": "eve"})["bio"] == "Hi"
    ada.expect(404, "GET", "/profiles/ada")

    first = ada.expect(201, "POST", "/articles", article=post("Hello, world", "b", "a"))
    assert (first["slug"], first["tagList"], first["author"]["username"]) == ("hello-world", ["a", "b"], "eve")
    second = ada.expect(201, "POST", "/articles", article=post("Hello, world", "a"))["slug"]
    bob.headers["Cookie"] = ada.headers.get("Cookie", "")
    assert bob.slugs("") == bob.slugs("?tag=a&author=eve") == ([second, "hello-world"], 2)
    assert bob.slugs("?offset=1&limit=1") == (["hello-world"], 2)
    assert bob.slugs("/feed") == bob.slugs("?author=nobody") == ([], 0)
    assert bob.expect(200, "POST", "/profiles/eve/follow")["following"]
    assert bob.slugs("/feed")[1] == 2
    assert bob.expect(200, "GET", "/tags") == ["a", "b"]
    assert bob.expect(200, "POST", "/articles/hello-world/favorite")["favorited"]
    assert bob.slugs("?favorited=bob") == (["hello-world"], 1)
    assert bob.expect(200, "DELETE", "/articles/hello-world/favorite")["favoritesCount"] == 0

    number = bob.expect(200, "POST", "/articles/hello-world/comments", comment={"body": "one"})["id"]
    bob.expect(200, "POST", "/articles/hello-world/comments", comment={"body": "two"})
    bob.expect(404, "DELETE", f"/articles/{second}/comments/{number}")
    bob.expect(204, "DELETE", f"/articles/hello-world/comments/{number}")
    bob.expect(403, "PUT", "/articles/hello-world", article={"title": "Mine"})
    ada.headers["Cookie"] = bob.headers.get("Cookie", "")
    assert ada.expect(200, "PUT", "/articles/hello-world", article={"title": "Bye", "tagList": ["c"]})["tagList"] == ["c"]
    assert [one["body"] for one in ada.expect(200, "GET", "/articles/bye/comments")] == ["two"]
    ada.expect(404, "GET", "/articles/hello-world")
    ada.expect(204, "DELETE", "/articles/bye")
    ada.expect(404, "POST", "/articles/bye/favorite")
    ada.expect(201, "POST", "/articles", article=post("Bye"))
    assert ada.expect(200, "GET", "/articles/bye/comments") == []


def erase_a_user(servers):
    stays, goes = Client(servers).sign_up("stays"), Client(servers).sign_up("goes")
    stays.expect(201, "POST", "/articles", article=post("Kept"))
    goes.headers["Cookie"] = stays.headers.get("Cookie", "")
    goes.expect(201, "POST", "/articles", article=post("Gone", "lost"))
    goes.expect(200, "POST", "/articles/kept/favorite")
    for name, client in [("goes", goes), ("stays", stays)]:
        client.expect(200, "POST", "/articles/kept/comments", comment={"body": name})
    assert stays.ask("DELETE", "/audit/goes")[0] == 200
    assert [one["body"] for one in stays.expect(200, "GET", "/articles/kept/comments")] == ["stays"]
    goes.headers["Cookie"] = stays.headers.get("Cookie", "")
    goes.expect(401, "GET", "/user")
    eventually(lambda: stays.slugs("?tag=lost") == ([], 0))
    eventually(lambda: stays.expect(200, "GET", "/articles/kept")["favoritesCount"] == 0)


def race(client, chance, is_over, statuses, accounts):
    """All racers write the same few names, and as the same author."""
    while not is_over():
        name, other = (f"n{chance.randrange(4)}" for _ in range(2))
        user = {"username": f"u{len(accounts) + chance.randrange(2)}", "email": f"m{chance.randrange(999)}", "password": "pw"}
        method, path, body = chance.choice(
            [
                ("POST", "/users", {"user": user}),
                ("PUT", "/user", {"user": {"username": name}}),
                ("POST", "/articles", {"article": post(name, other)}),
                ("PUT", f"/articles/{name}", {"article": {"title": other}}),
                ("DELETE", f"/articles/{name}", {}),
                ("POST", f"/articles/{name}/favorite", {}),
                ("POST", f"/articles/{name}/comments", {"comment": {"body": "hi"}}),
                ("GET", "/articles", {}),
            ]
        )
        status, answer = client.ask(method, "/api" + path, **body)
        statuses.append((method, path.split("/")[-1] if path[-1] not in "0123" else "one", status))
        if status == 201 and path == "/users":
            accounts.append(user["username"])
        if status == 200 and "articles" in answer:
            assert all(one["title"] and one["slug"] for one in answer["articles"])
        time.sleep(0.02 if status == 0 else 0)


def test_it_follows_the_specification_and_survives_races_and_kills(servers):
    follow_the_specification(servers)
    erase_a_user(servers)
    author = Client(servers).sign_up("author")
    statuses, accounts, ended = [], [], []
    with ThreadPoolExecutor(6) as pool:
        clients = [Client(servers, n) for n in range(6)]
        for client in clients:
            client.headers = author.headers.copy()
        racers = [pool.submit(race, one, random.Random(n), lambda: ended, statuses, accounts) for n, one in enumerate(clients)]
        try:
            for n in (0, len(servers.ports) - 1, None):
                goal = sum(status > 0 for *_, status in statuses) + 200
                eventually(lambda goal=goal: sum(status > 0 for *_, status in statuses) > goal, 180)
                if n is not None:
                    servers.kill(n)
        finally:
            ended.append(True)
        for racer in racers:
            racer.result()
    seen = Counter(statuses)
    assert not [one for one in seen if one[2] == 500]
    for wanted in [("POST", "users", 201), ("DELETE", "one", 204), ("PUT", "one", 200), ("POST", "comments", 200)]:
        assert seen[wanted], seen

    def settled():
        found = [author.ask("GET", "/audit")[1] for _ in servers.ports]
        whole = found[0]
        is_whole = "comments" in whole and all(one == whole for one in found)
        return is_whole and all(one["article"] in whole["articles"] for one in whole["comments"].values()) and whole

    state = eventually(settled, 120)
    for kind, field in [("users", "username"), ("users", "email"), ("articles", "slug")]:
        names = [one[field] for one in state[kind].values()]
        assert all(names)
        assert len(set(names)) == len(names)
    assert all(one["title"] and one["author"] in state["users"] for one in state["articles"].values())
    assert len(set(accounts)) == len(accounts)
    assert set(accounts) <= {one["username"] for one in state["users"].values()}
