"""Sends the same requests to the example blog, and to equal routes on PostgreSQL (blog_routes.py)."""

import argparse
import contextlib
import http.client
import json
import os
import random
import re
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

import psycopg
from sides import HERE, WITHOUT_SERVER, Side, print_table, servers, side_of

EXAMPLE = HERE.parents[1] / "examples/python/conduit"
APPS = {"dunlin": "main:app", "asyncpg": "blog_on_asyncpg:app", "SQLAlchemy": "blog_on_sqlalchemy:app", "no store": "blog_without_store:app"}
USERS, TAGS, CONNECTIONS = 50, 20, 16


class Request(NamedTuple):
    user: int | None
    path: str
    body: object = None  # with one, it is a POST


def publishing(k: int) -> Request:
    tags = [f"tag{k % TAGS}", f"tag{(k + 7) % TAGS}"]
    article = {"title": f"Article {k}", "description": "About", "body": random.Random(k).randbytes(1000).hex(), "tagList": tags}
    return Request(k % USERS, "/articles", {"article": article})


def mixed(number: int, articles: int) -> Request:
    """Of ten requests, four read an article, two a list, two comments, and one a profile. The tenth writes."""
    chance = random.Random(number)
    user, one = chance.randrange(USERS), f"/articles/article-{int(articles * chance.random() ** 3)}"
    if number % 10:
        lists = ["/articles", f"/articles?tag=tag{chance.randrange(TAGS)}"]
        return Request(user, [*[one] * 4, *lists, *[f"{one}/comments"] * 2, f"/profiles/user{user}"][number % 10 - 1])
    comment = Request(user, f"{one}/comments", {"comment": {"body": "x" * 100}})
    return [Request(user, f"{one}/favorite", {}), comment, publishing(articles + number)][number // 10 % 3]


class Blog:
    def __init__(self, side: Side, articles: int) -> None:
        self.side, self.articles, self.sent = side, articles, 0
        self.tokens: list[str] = []
        self.ports: list[int] = []
        if side.name not in WITHOUT_SERVER:
            self.sql((HERE / "blog.sql").read_text())
        self.start(1)
        for k in range(USERS):
            user = {"username": f"user{k}", "email": f"{k}@example.org", "password": "x"}
            self.tokens.append(json.loads(self.ask(Request(None, "/users", {"user": user})))["user"]["token"])
        for k in range(articles):
            self.ask(publishing(k))
        if side.name not in WITHOUT_SERVER:
            self.sql("analyze")

    def sql(self, text: Any) -> None:
        with psycopg.connect(self.side.place, autocommit=True) as db:
            db.execute(text)

    def start(self, workers: int) -> None:
        """Each worker has a port, so that the requests reach them in turn."""
        paths = os.pathsep.join([os.environ.get("PYTHONPATH", ""), str(HERE), str(EXAMPLE)])
        place = "DUNLIN_DATA" if self.side.name == "dunlin" else "DATABASE_URL"
        settings = os.environ | {place: self.side.place, "CONDUIT_ROUNDS": "1", "PYTHONPATH": paths}
        while len(self.ports) < workers:
            self.ports.append(port := servers.free_port())
            command = [sys.executable, "-B", "-m", "uvicorn", APPS[self.side.name], "--port", str(port)]
            command += ["--no-access-log", "--timeout-keep-alive", "3600"]
            servers.wait_for_port(port, self.side.start(f"uvicorn {port}", command, text="", env=settings))
        self.lines = [http.client.HTTPConnection("127.0.0.1", self.ports[k % workers], 30) for k in range(CONNECTIONS)]

    def ask(self, request: Request, line: int = 0) -> bytes:
        headers = {"content-type": "application/json"}
        if request.user is not None:
            headers["authorization"] = f"Token {self.tokens[request.user]}"
        body = None if request.body is None else json.dumps(request.body).encode()
        self.lines[line].request("POST" if body else "GET", f"/api{request.path}", body, headers)
        answer = self.lines[line].getresponse()
        if answer.status >= 300:
            raise servers.Failed(f"{self.side.name} answers {request.path} with {answer.status}. See {self.side.folder}.")
        return answer.read()

    def next_requests(self, count: int) -> list[Request]:
        self.sent += count
        return [mixed(number, self.articles) for number in range(self.sent - count, self.sent)]

    def warm_up(self) -> list[Any]:
        """The answers, without their times and ids."""
        answers = [self.ask(one, k // 10 % CONNECTIONS) for k, one in enumerate(self.next_requests(300))]
        return [json.loads(re.sub(rb'"(createdAt|updatedAt|id)":("[^"]*"|\d+)', rb'"\1":0', one)) for one in answers]

    def load(self, rate: int, seconds: float) -> tuple[float, list[float]]:
        """The CPU time of a request, and the latencies. These count from the moment at which a request was due."""
        requests = self.next_requests(int(rate * seconds))
        random.Random(self.sent).shuffle(requests)
        self.side.settle()
        before, begin, latencies = self.side.seconds(), time.monotonic() + 0.05, []

        def send(line: int) -> None:
            for k in range(line, len(requests), CONNECTIONS):
                time.sleep(max(begin + k / rate - time.monotonic(), 0))
                self.ask(requests[k], line)
                latencies.append(time.monotonic() - begin - k / rate)

        with ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(send, range(CONNECTIONS)))
        return (self.side.seconds() - before) / len(requests), latencies


def compare(folder: str, options: argparse.Namespace) -> None:
    rows = []
    with contextlib.ExitStack() as stack:
        blogs = [Blog(stack.enter_context(side_of(name, folder)), options.articles // 5) for name in APPS]
        for workers in 1, 4:
            for blog in blogs:
                blog.start(workers)
            for *answers, _fixed in zip(*[blog.warm_up() for blog in blogs], strict=True):
                if workers == 1 and answers.count(answers[0]) != len(answers):  # later, concurrent writes have any order
                    raise servers.Failed(f"The sides answer differently: {answers}")
            rounds = [[blog.load(options.rate, options.seconds) for blog in blogs] for _ in range(options.rounds)]
            floor = statistics.median(one[-1][0] for one in rounds)
            for name, found in zip(APPS, zip(*rounds, strict=True), strict=True):
                parts = statistics.quantiles([one for _, some in found for one in some], n=1000, method="inclusive")
                cost = statistics.median(spent for spent, _ in found)
                figures = cost, cost - floor, parts[499], parts[989], parts[998]
                rows.append([name, workers, *(one * 1e3 for one in figures)])
    print_table(["The blog, ms", "Workers", "CPU time of a request", "Of that, the store", "p50", "p99", "p99.9"], rows)
