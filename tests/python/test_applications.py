"""What a web application needs: middleware, response models, test fixtures and checked queries (docs/guides/python_web.md)."""

import asyncio
import contextlib
import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from decimal import Decimal
from pathlib import Path

import dunlin
import pydantic
import pytest
from conftest import TOP, eventually, free_port, run_script
from fastapi import FastAPI


class Line(dunlin.Object):
    count: dunlin.Counter


class Article(dunlin.Object):
    title: dunlin.Indexed[str] = "untitled"
    likes: dunlin.Indexed[dunlin.Counter]
    tags: dunlin.Indexed[dunlin.Set[str]]
    price: Decimal
    day: date | None
    body: dunlin.Text
    lines: dunlin.Map[str, Line]
    options: dunlin.Json


def call_asgi(app, method, path, **headers):
    sent = []
    scope = {"type": "http", "method": method, "path": path, "query_string": b""}
    scope["headers"] = [(name.replace("_", "-").encode(), value.encode()) for name, value in headers.items()]

    async def receive():
        return {"type": "http.request"}

    async def send(message):
        sent.append(message)

    asyncio.run(app(scope, receive, send))
    assert sent[0]["status"] == 200
    return json.loads(sent[1]["body"]), {name.decode(): value.decode() for name, value in sent[0]["headers"]}


def asgi_site(node, **options):
    app = FastAPI()
    app.add_middleware(dunlin.AsgiMiddleware, node=node, **options)
    space = node.space(options.get("space", "main"))

    @app.post("/")
    async def add():
        (await space.aopen(Line, "one")).count += 1

    @app.get("/")
    async def show():
        return (await space.aopen(Line, "one")).count

    return lambda method, **headers: call_asgi(app, method, "/", **headers)


def wsgi_site(node, **options):
    space = node.space(options.get("space", "main"))

    def app(environ, start_response):
        line = space.open(Line, "one")
        if environ["REQUEST_METHOD"] == "POST":
            line.count += 1
        start_response("200 OK", [])
        return [str(line.count).encode()]

    wrapped = dunlin.WsgiMiddleware(app, node, **options)

    def call(method, **headers):
        sent = {}
        environ = {"REQUEST_METHOD": method, **{f"HTTP_{name.upper()}": value for name, value in headers.items()}}
        return json.loads(b"".join(wrapped(environ, lambda _, headers: sent.update(headers)))), sent

    return call


sites = pytest.mark.parametrize("site", [asgi_site, wsgi_site])


@sites
@pytest.mark.parametrize("space", ["main", "other"])
def test_a_client_without_cookies_reads_its_writes_at_any_worker(site, space):
    with dunlin.Node(data="state") as a, dunlin.Node(data="state") as b, dunlin.Node(data="state") as c:
        workers = [site(node, timeout=60, space=space) for node in (a, b, c)]
        for count in range(1, 100):
            workers[count % 2]("POST")
            assert workers[2]("GET")[0] == count


@sites
@pytest.mark.parametrize("way", ["cookie", "dunlin_token"])
def test_a_client_with_its_token_reads_its_writes_on_another_machine(pair, site, way):
    await_members(pair[0])
    first, second = (site(node, timeout=60) for node in pair)
    for count in range(1, 100):
        headers = first("POST")[1]
        token = "a=b; " + headers["set-cookie"].split(";")[0] if way == "cookie" else headers["dunlin-token"]
        assert second("GET", **{way: token})[0] == count


@sites
def test_a_token_that_never_arrives_costs_one_wait_and_no_answer(site, caplog):
    with dunlin.Node(data="state", listen="127.0.0.1:0") as node, dunlin.Node(data="lost", join=node.address) as lost:
        await_members(node)
        node.reach(site(lost)("POST")[1]["dunlin-token"], 60)
        node.stop()
        token = site(lost)("POST")[1]["dunlin-token"]
        lost.stop()
        node.start()
        call = site(node, timeout=0.01)
        assert "Max-Age=0" in call("GET", cookie=f"dunlin-token={token}")[1]["set-cookie"]
        assert caplog.text.count("has not arrived") == 1
        for bad in "", "x", "é\r\n", "A" * 10_000:
            answer, headers = call("GET", dunlin_token=bad)
            assert answer == 1 and "set-cookie" not in headers
        assert caplog.text.count("has not arrived") == 1


@sites
def test_the_cookie_of_another_application_costs_no_wait_and_stays(pair, site, caplog):
    with dunlin.Node(data=":memory:") as other:
        site(other)("POST")
        cookie = f"dunlin-token={other.receipt().token}"
    await_members(pair[0])
    for node in pair:
        assert site(node, timeout=20)("GET", cookie=cookie)[1].get("set-cookie") is None
    assert "has not arrived" not in caplog.text


def test_an_answer_that_has_waited_for_the_disk_outlasts_a_kill():
    script = """
        import os
        node = dunlin.Node(data="state", save_delay=1)
        node.open(Page, "first").visits += 1
        node.receipt().saved()
        def app(environ, start_response):
            node.open(Page, "home").visits += 1
            start_response("200 OK", [])
        dunlin.WsgiMiddleware(app, node)({}, lambda *_: os._exit(0))
    """
    run_script(script)
    assert run_script('print(dunlin.Node(data="state").open(Page, "home").visits)') == "1"


@pytest.mark.parametrize("option", ["saved", "replicated"])
@pytest.mark.parametrize(
    "write",
    [
        'node.space("orders").open(Sheet, "home").visits += 1',
        'orders.open(Sheet, "home").visits += 1',
        'orders.create(Sheet, "home", visits=1)',
        "home.visits += 1",
        "home.title = 'x'",
        "ThreadPoolExecutor().submit(setattr, home, 'title', 'x').result()",
    ],
)
def test_an_answer_waits_for_the_disk_in_a_named_space(option, write):
    head = """
        class Sheet(dunlin.Object):
            visits: dunlin.Counter
            title: str
        node = dunlin.Node(data="state", save_delay=10)
        orders = node.space("orders")
        home = orders.open(Sheet, "home")
    """
    script = f"""
        import os
        from concurrent.futures import ThreadPoolExecutor
        orders.open(Sheet, "first").visits += 1
        orders.receipt().saved()
        def app(environ, start_response):
            {write}
            start_response("200 OK", [])
        dunlin.WsgiMiddleware(app, node, {option}=True)({{"REQUEST_METHOD": "POST"}}, lambda *_: os._exit(0))
    """
    run_script(head + script)
    assert run_script(head + "    print(dunlin.exists(home))") == "True"


def await_members(node):
    eventually(lambda: sum(one["member"] for one in node.status()["roster"]) == 2)


def writes_and_raises(kind, node, **options):
    """A request to such a route. It returns when the exception has left the middleware."""

    def route(*_):
        node.open(Line, "one").count += 1
        raise LookupError

    async def asgi_route(*_):
        route()

    def generator(*_):
        yield route()

    with pytest.raises(LookupError):
        if kind == "asgi":
            call_asgi(dunlin.AsgiMiddleware(asgi_route, node, **options), "POST", "/")
        else:
            list(dunlin.WsgiMiddleware({"wsgi": route, "generator": generator}[kind], node, **options)({}, None))


@pytest.mark.parametrize("kind", ["asgi", "wsgi", "generator"])
def test_a_route_that_writes_and_raises_waits_too(pair, kind, monkeypatch, caplog):
    first, second = pair
    await_members(first)
    writes_and_raises(kind, first, replicated=True)
    assert second.get(Line, "one").count == 1
    second.stop()
    monkeypatch.setattr("dunlin._gate._REPLICATE_WITHIN", 0.1)
    writes_and_raises(kind, first, replicated=True)
    assert "its changes are not confirmed" in caplog.text


@sites
@pytest.mark.parametrize("waits", [False, True])
def test_an_answer_can_wait_for_a_second_machine(pair, site, monkeypatch, waits):
    first, second = pair
    call = site(first, replicated=waits)
    await_members(first)
    call("POST")
    second.stop()
    monkeypatch.setattr("dunlin._gate._REPLICATE_WITHIN", 0.1)
    with pytest.raises(dunlin.TimedOut) if waits else contextlib.nullcontext():
        call("POST")
    assert call("GET")[0] == 2


@sites
def test_on_a_disposable_machine_it_does_so_by_default(site, monkeypatch):
    address = f"127.0.0.1:{free_port()}"
    with dunlin.Node(data="a", listen=address) as lasting, dunlin.Node(data="b", join=address, disposable=True) as node:
        call = site(node)
        await_members(node)
        call("POST")
        lasting.stop()
        monkeypatch.setattr("dunlin._gate._SAVE_WITHIN", 0.1)
        with pytest.raises(dunlin.TimedOut):
            call("POST")
        lasting.start()


@sites
def test_the_workers_of_the_only_machine_need_no_second_one(site):
    with dunlin.Node(data="state") as first, dunlin.Node(data="state"):
        site(first, replicated=True)("POST")
        asyncio.run(first.receipt().areplicated())
    node = dunlin.Node(data="state")
    call = site(node, replicated=True)
    with dunlin.fresh_nodes():
        call("POST")
    with pytest.raises(dunlin.BadValue, match="replicated='yes': pass True or False"):
        site(node, replicated="yes")("GET")


def test_the_wait_for_a_second_machine_covers_the_spaces_of_the_request(pair, monkeypatch):
    class Invoice(dunlin.Object):
        note: str

    def app(environ, start_response):
        tenant = first.space("tenant", copies=2)
        if environ["REQUEST_METHOD"] == "POST":
            tenant.create(Invoice)
        start_response("200 OK", [])

    first, second = pair
    wrapped = dunlin.WsgiMiddleware(app, first, replicated=True)
    await_members(first)
    first.space("tenant", copies=2).create(Invoice)
    first.space("tenant").receipt().copies(2, 60)
    wrapped({"REQUEST_METHOD": "POST"}, lambda *_: None)
    second.stop()
    monkeypatch.setattr("dunlin._gate._REPLICATE_WITHIN", 0.1)
    with pytest.raises(dunlin.TimedOut):
        wrapped({"REQUEST_METHOD": "POST"}, lambda *_: None)
    wrapped({"REQUEST_METHOD": "GET"}, lambda *_: None)


def test_the_wait_for_a_second_machine_covers_shards(pair, monkeypatch):
    def class_at(node):
        class Meter(dunlin.Object, sharded=node.sharded("meters", shards=1)):
            note: str

        return Meter

    def app(environ, start_response):
        if environ["REQUEST_METHOD"] == "POST":
            first.create(meter)
        start_response("200 OK", [])

    first, second = pair
    meter, _ = class_at(first), class_at(second)
    wrapped = dunlin.WsgiMiddleware(app, first, replicated=True)
    await_members(first)
    first.create(meter)
    first.receipt().copies(2, 60)
    wrapped({"REQUEST_METHOD": "POST"}, lambda *_: None)
    first.receipt().replicated(60)
    second.stop()
    monkeypatch.setattr("dunlin._gate._REPLICATE_WITHIN", 0.1)
    with pytest.raises(dunlin.TimedOut):
        wrapped({"REQUEST_METHOD": "POST"}, lambda *_: None)
    first.receipt().copies(1, 60)
    with pytest.raises(dunlin.TimedOut):
        first.receipt().replicated(0.1)
    wrapped({"REQUEST_METHOD": "GET"}, lambda *_: None)


@pytest.fixture
def pair_with_one_voter():
    with dunlin.Node(data="a", listen="127.0.0.1:0", voters=1) as a:
        assert a.claim("probe", "decisions", "begin here")
        with dunlin.Node(data="b", join=a.address, voters=1) as b:
            yield a, b


@pytest.mark.parametrize("route", ["create", "transaction", "method", "function", "async function"])
def test_the_wait_for_a_second_machine_covers_each_route_into_a_shard(pair_with_one_voter, monkeypatch, route):
    def routes_at(node):
        meters = node.sharded("meters", shards=1)

        class Meter(dunlin.Object, sharded=meters, transactional=True):
            units: int

            @dunlin.method
            def turn(self):
                self.units += 1

        @meters.function
        def count(here: dunlin.Space, key: str, more: int) -> None:
            if more:
                here.open(Line, key).count += more

        @meters.function
        async def acount(here: dunlin.Space, key: str) -> None:
            (await here.aopen(Line, key)).count += 1

        node.get_or_create(Meter, "m")
        return {
            "create": lambda: node.create(Meter),
            "transaction": lambda: node.transact(lambda: node.create(Meter)),
            "method": lambda: node.get(Meter, "m").turn(),
            "function": lambda: count("m", 1),
            "async function": lambda: acount("m"),
            "read": lambda: count("m", 0),
        }

    def app(environ, start_response):
        routes[environ["PATH_INFO"]]()
        start_response("200 OK", [])

    first, second = pair_with_one_voter
    routes, _ = routes_at(first), routes_at(second)
    wrapped = dunlin.WsgiMiddleware(app, first, replicated=True)
    await_members(first)
    first.receipt().copies(2, 60)
    wrapped({"REQUEST_METHOD": "POST", "PATH_INFO": route}, lambda *_: None)
    second.stop()
    monkeypatch.setattr("dunlin._gate._REPLICATE_WITHIN", 0.1)
    monkeypatch.setattr("dunlin._receipt.Receipt._replicated", lambda self: self._on_disks(2, 0.1))
    with pytest.raises(dunlin.Error, match="1 of 2 copies"):
        wrapped({"REQUEST_METHOD": "POST", "PATH_INFO": route}, lambda *_: None)
    routes["read"]()


# ---- atomics


def test_an_atomic_opens_cold_objects_also_as_the_first_call_after_a_start():
    node = dunlin.Node(data="state")
    for count in 1, 2, 3:
        with node:
            with pytest.raises(KeyError), node.atomic():
                node.open(Line, "one").count += 100
                raise KeyError
            with node.atomic():
                node.open(Line, "two").count += 1
                assert (node.open(Line, "one").count, node.open(Line, "two").count) == (0, count)
                with pytest.raises(dunlin.BadValue):
                    node.open(Line, "")


def test_an_atomic_of_a_new_node_waits_for_the_cluster_as_open_does():
    async def count_at(node):
        with node.atomic():
            return (await node.aopen(Line, "one")).count

    with dunlin.Node(data="a", listen="127.0.0.1:0") as a:
        a.open(Line, "one").count += 5
        with dunlin.Node(data="b", join=a.address, sync_deadline=60) as b:
            assert asyncio.run(count_at(b)) == 5


def test_atomics_with_cold_objects_lose_nothing_while_a_peer_changes_them():
    def like(node, key):
        try:
            with node.atomic():
                article = node.open(Article, key)
                article.likes += 1
                article.options = "x" * 300
        except (dunlin.Overloaded, dunlin.TimedOut) as refusal:  # an atomic cannot wait for a merge or a slow disk
            if "open it before the atomic" not in str(refusal):
                raise
            return False
        return True

    def add(node):
        for step in range(3000):
            eventually(lambda step=step: like(node, str(step * 7 % 1000)))

    with dunlin.Node(data="state", memory=200_000) as a, dunlin.Node(data="state", memory=200_000) as b:
        with ThreadPoolExecutor(1) as pool:
            other = pool.submit(add, a)
            add(b)
            other.result()
        for node, peer in (a, b), (b, a):
            node.reach(peer.receipt().token, 60)
            assert {node.open(Article, str(key)).likes for key in range(1000)} == {6}


# ---- FastAPI, mypy and pytest


def test_a_class_is_a_response_model(node):
    app = FastAPI()
    article = node.open(Article, "one")
    article.tags.add("go")
    article.price = Decimal("1.5")
    article.lines["a"].count += 2
    article.options = {"a": [1]}

    class Page(pydantic.BaseModel):
        articles: list[Article]

    @app.get("/one", response_model_exclude={"body"})
    async def one() -> Article:
        return article

    @app.get("/page")
    async def page() -> Page:
        return Page(articles=[article])

    shown = {"title": "untitled", "likes": 0, "tags": ["go"], "price": "1.5", "day": None}
    shown |= {"lines": {"a": {"count": 2}}, "options": {"a": [1]}}
    assert call_asgi(app, "GET", "/one")[0] == shown
    assert call_asgi(app, "GET", "/page")[0] == {"articles": [shown | {"body": ""}]}
    fields = app.openapi()["components"]["schemas"]["Article"]["properties"]
    assert (fields["likes"]["type"], fields["tags"]["items"]) == ("integer", {"type": "string"})


def test_a_query_can_name_the_fields_of_its_class(node):
    for likes in range(1, 5):
        article = node.open(Article, str(likes))
        article.likes += likes
        article.tags.add("odd" if likes % 2 else "even")
    articles, likes = node.all(Article), node.all(Article).where(Article.likes)
    counts = [query.count() for query in (likes.at_least(2), likes.above(2), likes.at_most(1), likes.below(1))]
    assert counts == [3, 2, 1, 0] and likes.one_of([1, 4, 9]).count() == 2
    odd = articles.where(Article.tags).equals("odd").order_by(Article.likes, descending=True)
    assert odd.rows() == [("3", 3), ("1", 1)]
    assert articles.count_by(Article.title) == [("untitled", 4)]
    for field in Line.count, 5:
        with pytest.raises(dunlin.BadCall, match="not a field"):
            articles.where(field)
    with pytest.raises(dunlin.BadCall, match="'price' as indexed"):
        articles.order_by(Article.price).rows()


CHECKED = """
import dunlin

class Article(dunlin.Object):
    title: dunlin.Indexed[str] = "untitled"
    likes: dunlin.Indexed[dunlin.Counter]
    tags: dunlin.Indexed[dunlin.Set[str]]
    year: dunlin.Indexed[int | None]

articles = dunlin.Node().all(Article)
articles.where(Article.title).equals("a").where(Article.likes).above(5).order_by(Article.year).rows()
articles.where(Article.tags).one_of(["a"]).where(Article.year).equals(None).where(title="a").count()
articles.where(Article.titel).equals("a")  # wrong
articles.where(Article.title).equals(5)  # wrong
articles.where(Article.likes).above("5")  # wrong
articles.where(Article.tags).equals(["a"])  # wrong
articles.where(Article.year).one_of(["2026"])  # wrong
articles.order_by(Article.created)  # wrong
"""


def test_mypy_finds_a_wrong_field_or_value_in_a_query():
    Path("app.py").write_text(CHECKED)
    done = subprocess.run([sys.executable, "-m", "mypy", "app.py"], capture_output=True, text=True, check=False)
    wrong = [str(number) for number, line in enumerate(CHECKED.splitlines(), 1) if line.endswith("# wrong")]
    assert re.findall(r"app.py:(\d+): error", done.stdout) == wrong


def test_the_fixture_gives_each_test_fresh_nodes_and_leaves_their_folder_alone():
    page = (TOP / "docs/guides/testing.md").read_text()
    app, tests = re.findall(r"```python\n# (?:shop|test_shop).py\n(.*?)```", page, re.DOTALL)
    Path("shop.py").write_text(app)
    Path("test_shop.py").write_text(tests + "\ntest_again = test_a_visit_counts\n")
    done = subprocess.run([sys.executable, "-B", "-m", "pytest", "-q"], capture_output=True, text=True, check=False)
    assert "2 passed" in done.stdout, done.stdout
    assert not Path("state").exists()


def test_a_node_has_its_own_data_again_after_a_test(monkeypatch):
    node = dunlin.Node(data="state")
    node.open(Line, "one").count += 1
    monkeypatch.setenv("DUNLIN_LISTEN", "no address")
    with dunlin.fresh_nodes():
        node.open(Line, "one").count += 10
        assert node.open(Line, "one").count == 10
    monkeypatch.delenv("DUNLIN_LISTEN")
    assert node.open(Line, "one").count == 1
    node.stop()


def test_a_condition_through_a_set_of_references_names_the_index_that_it_needs():
    class Editor(dunlin.Object):
        name: dunlin.Indexed[str]

    class Book(dunlin.Object):
        editors: dunlin.Set[dunlin.Ref[Editor]]

    with dunlin.Node() as node, pytest.raises(dunlin.BadCall, match="'editors' as indexed"):
        node.all(Book).where(editors__name="ada").count()
