"""The mounted inspector, without a browser. hosts/test_inspector_page.py runs it in servers and in Chromium."""

import asyncio
import io
import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, date, datetime
from urllib.parse import quote, urlencode, urljoin, urlsplit

import dunlin
import pytest
from conftest import eventually
from inspected import (
    MARKUP,
    Critique,
    Editor,
    Essay,
    Meter,
    Tallied,
    fill,
    mail,
    right_in,
)
from inspected import node as store

inspector = dunlin.WsgiInspector(store, lambda environ: right_in(environ.get("HTTP_COOKIE", "")))
OWN_PAGE = {"HTTP_SEC_FETCH_SITE": "same-origin"}
LIKE = {"op": "add", "path": "/likes", "value": 1}


@pytest.fixture
def filled():
    with dunlin.fresh_nodes():
        fill()
        yield


def call(method, url, body=b"", app=inspector, **environ):
    parts, started = urlsplit(url), []
    environ |= {"REQUEST_METHOD": method, "PATH_INFO": parts.path, "QUERY_STRING": parts.query}
    environ |= {"HTTP_HOST": "shop.test", "CONTENT_LENGTH": str(len(body)), "wsgi.input": io.BytesIO(body)}
    content = b"".join(app(environ, lambda status, _: started.append(int(status[:3]))))
    return started[0], content


def ask(method, target, value=None, right="write", headers=OWN_PAGE):
    body = b"" if value is None else json.dumps(value).encode()
    status, content = call(method, "/?" + urlencode({"target": target}), body, HTTP_COOKIE=f"right={right}", **headers)
    return status, json.loads(content or "null")


def keys_at(target):
    return [row["key"] for row in ask("GET", target, right="read")[1]["rows"]]


def test_without_a_right_nothing_is_shown_and_no_node_starts():
    app = dunlin.WsgiInspector(unused := dunlin.Node(), lambda _: None)
    for url in ("/", "/?file=page.js", "/?target=/v1"):
        assert call("GET", url, app=app, **OWN_PAGE)[0] == 403
    assert not unused.is_ready


@pytest.mark.parametrize("right", [True, "admin", 1])
def test_an_unclear_right_is_an_error(right):
    with pytest.raises(TypeError, match="return 'write', 'read' or None"):
        call("GET", "/", app=dunlin.WsgiInspector(store, lambda _: right))


def test_a_build_without_the_gateway_says_so(monkeypatch):
    monkeypatch.delattr(dunlin._native, "Inspector")
    with pytest.raises(dunlin.BadCall, match="OpenSSL"):
        dunlin.WsgiInspector(store, lambda _: None)


@pytest.mark.parametrize("path", ["/", "/admin", "/staff/data/", '/a"b'])
def test_all_files_load_from_the_one_url(filled, path):
    todo = [quote(path)]
    for url in todo:
        status, content = call("GET", path + "?" + urlsplit(url).query, HTTP_COOKIE="right=read")
        assert (status, urlsplit(url).path) == (200, quote(path))
        named = re.findall(r'(?:^import .* from |src=|stylesheet" href=)"(.*?)"', content.decode(), re.MULTILINE)
        todo += {urljoin(url, one) for one in named} - set(todo)
    assert quote(path) + "?file=editor.js" in todo


def test_a_reader_and_other_sites_change_nothing(filled):
    [job] = eventually(mail.failed)
    writes = [("PATCH", "/v1/main/Essay/a", LIKE), ("DELETE", "/v1/main/Essay/a", None)]
    writes += [("DELETE", "/v1/meters/Meter/a", None), ("POST", "/v1/dunlin.queues/mail/cancel", {"id": job.id})]
    others = [{"HTTP_SEC_FETCH_SITE": site, "HTTP_ORIGIN": "http://shop.test"} for site in ("cross-site", "same-site")]
    others += [{"HTTP_ORIGIN": origin} for origin in ("http://other.test", "http://shop.test:81", "null")]
    for write in writes:
        assert ask(*write, right="read")[0] == 403
        assert {ask(*write, headers=headers)[0] for headers in [*others, {}]} == {403}
    assert {ask("GET", "/v1/main/Essay/a", headers=headers)[0] for headers in others} == {403}
    assert ask("GET", "/inspector/rights?space=main&type=Essay&key=a&erase", right="read") == (200, {"allowed": []})
    assert (store.get(Essay, "a").likes, store.get(Meter, "a").number, len(mail.failed())) == (2, 2, 1)
    assert ask(*writes[0], headers={"HTTP_ORIGIN": "http://shop.test"})[1]["likes"] == 3


def test_only_the_requests_of_the_page_pass(filled):
    assert ask("POST", "/v1/dunlin.queues/mail/push", {"payload": ""})[0] == 404
    assert ask("GET", "/metrics")[0] == ask("GET", "/v1 HTTP/1.0\r\n\r\n")[0] == ask("PUT", "/v1/main/Essay/a")[0] == 404
    assert ask("GET", "/v1/main/Essay/a?watch")[0] == 501
    assert ask("PATCH", "/v1/main/Essay/a", "x" * (1 << 20))[0] == 413
    assert ask("GET", "/v1/new/Essay")[0] == 404
    assert "new" not in ask("GET", "/v1")[1]["spaces"]


def test_it_sorts_and_filters_in_each_kind_of_space(filled):
    assert keys_at("/v1/main/Essay?order=likes") == keys_at("/v1/meters/Meter?order=number") == ["c", "a", "b"]
    assert keys_at("/v1/side/Tallied?order=points&limit=2") == ["119", "118"]
    assert keys_at("/v1/main/Essay?" + urlencode({"where.by": MARKUP})) == ["a", "c"]
    setup = ask("GET", "/inspector/setup")[1]
    assert setup["references"]["Critique"] == {"on": {"type": "Essay", "on_erase": "cascade"}}
    assert setup["views"]["Specimen"] == {"label": "heading", "columns": ["born", "shift", "price", "spare"]}


@pytest.mark.parametrize("choice", [{"label": "nmae"}, {"label": "pin"}, {"columns": ["name", "pin"]}, {"columns": [5]}])
def test_a_label_and_columns_are_fields_that_are_not_secret(choice):
    with pytest.raises(dunlin.Error, match="name a field that is not secret: name"):

        class Badge(dunlin.Object, **choice):
            name: str
            pin: str = dunlin.field(secret=True)


def test_a_new_object_gets_the_defaults_that_create_gives(filled):
    class Portion(dunlin.Object):
        grams: int

    class Hamper(dunlin.Object):
        given: int = dunlin.field(default_factory=lambda: 1, stored_as="old")
        day: date | None = dunlin.field(default_factory=lambda: date(2020, 2, 29))
        best: dunlin.Maximum[int] = 4
        text: dunlin.Text = dunlin.field(default_factory=lambda: "x")
        tags: dunlin.Set[str] = dunlin.field(default_factory=lambda: {"a"})
        votes: dunlin.Map[str, dunlin.Counter] = dunlin.field(default_factory=lambda: {"a/b": 2})
        steps: dunlin.List[int] = dunlin.field(default_factory=lambda: [2, 1])
        parts: dunlin.List[Portion] = dunlin.field(default_factory=lambda: [{"grams": 5}])
        ends: dunlin.Expiry = dunlin.field(default_factory=lambda: datetime(2200, 1, 1, tzinfo=UTC))

    assert ask("GET", "/v1/main/Hamper?fields", right="read")[0] == 404
    assert {"Hamper", "Portion"} & set(ask("GET", "/inspector/setup")[1]["classes"]) == {"Hamper"}
    creating = "PATCH", "/v1/main/Hamper/a", [{"op": "set", "path": "/old", "value": 0}]
    assert [ask(*creating, headers=OWN_PAGE | {"HTTP_IF_NONE_MATCH": "*"})[0] for _ in range(2)] == [200, 412]
    assert dunlin.plain(store.get(Hamper, "a"), secrets=True) == dunlin.plain(store.create(Hamper, given=0), secrets=True)


def test_changes_obey_the_rules(filled):
    assert ask("PATCH", "/v1/main/Editor/bob", {"op": "set", "path": "/email", "value": "ada@example.org"})[0] == 409
    assert ask("PATCH", "/v1/meters/Meter/a", {"op": "set", "path": "/number", "value": 3})[0] == 409
    assert ask("PATCH", "/v1/meters/Meter/a", {"op": "set", "path": "/number", "value": 2**62 + 1})[0] == 200
    assert (store.get(Editor, "bob").email, store.get(Meter, "a").number) == ("bob@example.org", 2**62 + 1)
    assert ask("DELETE", "/v1/main/Essay/a")[0] == ask("DELETE", "/v1/main/Editor/" + quote(MARKUP, safe=""))[0] == 204
    eventually(lambda: store.all(Critique).count() == 2)
    store.create(Editor, email="ada@example.org")


def test_a_failed_job_runs_again(filled):
    [job] = eventually(mail.failed)
    store.open(Tallied, "mail works").points = 1
    assert ask("POST", "/v1/dunlin.queues/mail/retry", {"id": job.id})[0] == 204
    eventually(lambda: store.open(Tallied, "sent").points)


def test_a_worker_knows_classes_that_it_has_not_used():
    class Memo(dunlin.Object):
        text: str

    node = dunlin.Node(data="state")
    with node:
        node.open(Memo, "a").text = "x"
    app = dunlin.WsgiInspector(node, lambda _: "read")
    for _ in range(2):  # it follows a restart too
        with node:
            assert call("GET", "/?" + urlencode({"target": "/v1/main/Memo?order=text&scan"}), app=app)[0] == 200


def test_asgi_awaits_the_right_and_reads_a_body_in_parts(filled):
    async def access(_):
        return "write"

    async def receive():
        return {"type": "http.request", "body": parts.pop(0), "more_body": bool(parts)}

    async def send(message):
        sent.append(message)

    parts, sent = [bytes([one]) for one in json.dumps(LIKE).encode()], []
    scope = {"type": "http", "method": "PATCH", "path": "/", "query_string": b"target=/v1/main/Essay/a"}
    scope["headers"] = [(b"sec-fetch-site", b"same-origin")]
    asyncio.run(dunlin.AsgiInspector(store, access)(scope, receive, send))
    assert (sent[0]["status"], store.get(Essay, "a").likes) == (200, 3)


def test_it_changes_a_transactional_object_by_a_transaction(filled):
    class Till(dunlin.Object, transactional=True):
        coins: int

    till, seen = store.create(Till, "a", coins=1), []

    def double():
        seen.append(till.coins)
        if len(seen) == 2:  # the first run is thrown away
            with ThreadPoolExecutor() as pool:
                assert pool.submit(ask, "PATCH", "/v1/main/Till/a", {"op": "set", "path": "/coins", "value": 5}).result()[0] == 200
        till.coins *= 2

    store.transact(double)
    assert (seen, till.coins) == ([1, 1, 5], 10)
    assert ask("DELETE", "/v1/main/Till/a")[0] == 204
    assert not store.load(Till, ["a"])


@pytest.mark.parametrize("is_declared", [True, False])
def test_a_look_at_main_does_not_put_a_class_of_the_shards_there(node, is_declared):
    shards, name = node.sharded("gauges", shards=1), f"Gauge{is_declared}"

    class Gauge(dunlin.Object, name=name):
        level: int

    def get(target):
        return call("GET", "/?" + urlencode({"target": target}), app=dunlin.WsgiInspector(node, lambda _: "write"))

    if is_declared:
        shards.declare(Gauge)
    else:
        shards.open(Gauge, "a").level = 1
    assert get(f"/v1/main/{name}?fields")[0] == 404
    assert name not in json.loads(get("/inspector/setup")[1])["classes"] + json.loads(get("/v1/main")[1])["types"]
