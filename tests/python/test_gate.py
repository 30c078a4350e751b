"""Whatever a web application sends after a change waits for the disk (docs/guides/python_web.md)."""

import asyncio
import contextlib
import io
import resource
import signal
import sys
import threading
from datetime import UTC, datetime
from wsgiref.util import FileWrapper

import dunlin
import pytest
from conftest import eventually
from dunlin import _gate
from fastapi import BackgroundTasks, FastAPI, WebSocket, WebSocketDisconnect
from fastapi.responses import JSONResponse, StreamingResponse
from starlette.applications import Starlette
from test_applications import await_members, call_asgi


class Tally(dunlin.Object):
    count: dunlin.Counter
    coins: dunlin.BoundedCounter


START = {"type": "http.response.start", "status": 200}
PIECE = {"type": "http.response.body", "body": b"1", "more_body": True}
MESSAGE = {"type": "websocket.send", "text": "1"}


@pytest.fixture
def node():
    with dunlin.Node(data="state", save_delay=10) as started:
        for space in started, started.space("other"):
            count(space)
            space.receipt().saved()
        eventually(lambda: not started._life.needs_tokens())
        yield started


@pytest.fixture
def full_disk(monkeypatch):
    """Inside, nothing reaches a file, and a gate soon gives up."""

    @contextlib.contextmanager
    def filled(patience=0.05):
        before = resource.getrlimit(resource.RLIMIT_FSIZE)
        with monkeypatch.context() as patch:
            patch.setattr(_gate, "_SAVE_WITHIN", patience)
            resource.setrlimit(resource.RLIMIT_FSIZE, (1, before[1]))
            try:
                yield
            finally:
                resource.setrlimit(resource.RLIMIT_FSIZE, before)

    return filled


def count(space):
    space.open(Tally, "a").count += 1


async def serve(app, kind="http", method="GET", path="/", sent=None):
    """Returns what has reached the client."""
    sent = [] if sent is None else sent
    incoming = asyncio.Queue()
    incoming.put_nowait({"type": "http.request" if kind == "http" else "websocket.connect"})

    async def send(message):
        sent.append(message)

    scope = {"type": kind, "path": path, "query_string": b"", "headers": []} | ({"method": method} if kind == "http" else {})
    await app(scope, incoming.get, send)
    return sent


@contextlib.asynccontextmanager
async def running(app):
    """As a server runs the lifespan."""
    incoming, outgoing = asyncio.Queue(), asyncio.Queue()
    incoming.put_nowait({"type": "lifespan.startup"})
    task = asyncio.create_task(app({"type": "lifespan", "state": {}}, incoming.get, outgoing.put))
    if (await outgoing.get())["type"] != "lifespan.startup.complete":
        await task
    yield
    incoming.put_nowait({"type": "lifespan.shutdown"})
    await task


# ---- ASGI


@pytest.mark.parametrize("space", ["main", "other"])
@pytest.mark.parametrize(
    ("kind", "earlier", "held"),
    [
        ("http", [], START),
        ("http", [START, PIECE], PIECE),
        ("http", [START], {"type": "http.response.body"}),
        ("websocket", [], {"type": "websocket.accept"}),
        ("websocket", [{"type": "websocket.accept"}, MESSAGE], MESSAGE),
        ("websocket", [{"type": "websocket.accept"}], {"type": "websocket.close"}),
    ],
)
def test_a_message_after_a_change_waits_also_if_it_is_sent_again(node, full_disk, space, kind, earlier, held):
    async def app(_scope, _receive, send):
        for message in earlier:
            await send(message)
        with full_disk():
            count(node.space(space))
            for _ in range(2):
                with pytest.raises(dunlin.TimedOut):
                    await send(held)
        await send(held)

    assert asyncio.run(serve(dunlin.AsgiMiddleware(app, node), kind)) == [*earlier, held]


@pytest.mark.parametrize("way", ["thread", "create", "spend", "remind"])
def test_a_change_counts_wherever_it_runs(node, full_disk, way):
    other = node.space("other")
    coins = other.open(Tally, "a").coins
    coins.deposit(5)
    other.receipt().saved()
    ways = {
        "thread": lambda: asyncio.get_running_loop().run_in_executor(None, count, other),
        "create": lambda: other.acreate_many(Tally, [{"count": 1}]),
        "spend": lambda: coins.aspend(1),
        "remind": lambda: node.queue("mail").aremind("a", datetime.now(UTC), "text"),
    }

    async def app(_scope, _receive, send):
        with full_disk():
            await ways[way]()
            with pytest.raises(dunlin.TimedOut):
                await send(MESSAGE)

    asyncio.run(serve(dunlin.AsgiMiddleware(app, node), "websocket"))


def test_no_task_of_a_connection_overtakes_the_wait_of_another(node, full_disk):
    async def app(_scope, _receive, send):
        with full_disk():
            count(node)
            ends = await asyncio.gather(send(MESSAGE), send(MESSAGE), return_exceptions=True)
        assert [type(one) for one in ends] == [dunlin.TimedOut] * 2

    assert asyncio.run(serve(dunlin.AsgiMiddleware(app, node), "websocket")) == []


@pytest.mark.parametrize(("kind", "method"), [("http", "GET"), ("http", "POST"), ("websocket", "")])
def test_reads_go_on_while_a_write_waits_for_a_full_disk(node, full_disk, kind, method):
    async def writer(_scope, _receive, send):
        count(node)
        await send(START)

    async def reader(_scope, _receive, send):
        with node.watch(await node.aopen(Tally, "a")) as watch:
            await anext(watch)
        for message in [START, PIECE] if kind == "http" else [MESSAGE]:
            await node.all(Tally).acount()
            await send(message)

    async def main():
        with full_disk(patience=60):
            writing = asyncio.create_task(serve(dunlin.AsgiMiddleware(writer, node)))
            await asyncio.sleep(0)
            assert await serve(dunlin.AsgiMiddleware(reader, node), kind, method)
            assert not writing.done()
        assert await writing == [START]

    asyncio.run(main())


def test_a_stream_does_not_wait_for_a_job(node, full_disk):
    has_begun, may_write, has_written = threading.Event(), threading.Event(), threading.Event()

    @node.queue("counts").work()
    def _work(_):
        has_begun.set()
        may_write.wait(60)
        count(node)
        has_written.set()

    async def app(_scope, _receive, send):
        with full_disk():
            may_write.set()
            assert has_written.wait(60)
            await send(MESSAGE)

    node.queue("counts").push("")
    assert has_begun.wait(60)
    assert asyncio.run(serve(dunlin.AsgiMiddleware(app, node), "websocket")) == [MESSAGE]


def test_the_requests_of_a_round_share_one_save_and_outlast_a_cancelled_one(node, full_disk, monkeypatch):
    saves, save = [], _gate.Gate._save
    monkeypatch.setattr(_gate.Gate, "_save", lambda gate, name: saves.append(name) or save(gate, name))

    async def app(_scope, _receive, send):
        count(node)
        await send(START)

    async def main():
        wrapped = dunlin.AsgiMiddleware(app, node)
        with full_disk(patience=60):
            first, *others = [asyncio.create_task(serve(wrapped, method="POST")) for _ in range(64)]
            while not saves:
                await asyncio.sleep(0)
            first.cancel()
        assert await asyncio.gather(*others) == [[START]] * 63

    asyncio.run(main())
    assert saves == ["main"]


@pytest.mark.parametrize("way", ["statement", "call"])
def test_a_refused_change_does_not_wait(node, full_disk, way):
    async def app(_scope, _receive, send):
        with pytest.raises(dunlin.Error):
            node.open(Tally, "a").coins.deposit(-1) if way == "statement" else await node.acreate(Tally, "a")
        await send(START)

    with full_disk():
        count(node)
        assert asyncio.run(serve(dunlin.AsgiMiddleware(app, node))) == [START]


def test_a_post_waits_for_the_task_of_another_request_that_writes_for_it(node, full_disk):
    async def main():
        wishes, done = asyncio.Queue(), asyncio.Queue()

        async def app(scope, _receive, send):
            if scope["path"] == "/loader":
                await done.put(count(await wishes.get()))
            else:
                await wishes.put(node)
                await done.get()
                await send(START)

        wrapped = dunlin.AsgiMiddleware(app, node)
        with full_disk(), pytest.raises(dunlin.TimedOut):
            await asyncio.gather(serve(wrapped, path="/loader"), serve(wrapped, method="POST"))

    asyncio.run(main())


# ---- WSGI


@pytest.mark.parametrize("way", ["start", "list", "write", "piece", "end"])
def test_a_wsgi_answer_waits(node, full_disk, way):
    def pieces():
        yield b"early"
        count(node.space("other"))
        if way == "piece":
            yield b"late"

    def app(_environ, start_response):
        if way == "start":
            count(node)
        write = start_response("200 OK", [])
        if way in ("piece", "end"):
            return pieces()
        count(node)
        if way == "write":
            write(b"late")
        return [b"late"]

    sent = []
    with full_disk(), pytest.raises(dunlin.TimedOut):
        answer = dunlin.WsgiMiddleware(app, node)({"REQUEST_METHOD": "GET"}, lambda *_: sent.append("start") or sent.append)
        with contextlib.closing(answer):
            sent.extend(answer)
    assert sent == {"start": [], "list": ["start"], "write": ["start"]}.get(way, ["start", b"early"])


def test_the_server_gets_lists_and_files_as_they_are_and_closes_other_answers(node):
    def served(answer):
        return dunlin.WsgiMiddleware(lambda *_: answer, node)({"wsgi.file_wrapper": FileWrapper}, None)

    for whole in [b""], FileWrapper(io.BytesIO()):
        assert served(whole) is whole
    pieces = (b"" for _ in range(2))
    served(pieces).close()
    assert list(pieces) == []


# ---- the lifespan


def site(node, lifespan=None):
    app = FastAPI(lifespan=lifespan or node.lifespan)

    @app.get("/")
    def plain():
        count(node)

    @app.get("/streamed")
    async def streamed():
        return StreamingResponse(str(count(node)) for _ in range(1))

    @app.get("/raises")
    async def raises():
        raise LookupError

    @app.exception_handler(Exception)
    async def answer(_, failure):
        if not isinstance(failure, LookupError):
            raise failure
        return JSONResponse(count(node))

    @app.get("/later")
    async def later(tasks: BackgroundTasks):
        tasks.add_task(count, node)

    @app.websocket("/socket")
    async def socket(client: WebSocket):
        await client.accept()
        await client.send_json(count(node))

    return app


def confirms(app, full_disk, path="/"):
    """True if the client gets a whole answer although the disk is full."""

    async def main():
        sent = []
        async with running(app):
            with full_disk(), contextlib.suppress(dunlin.TimedOut, LookupError, WebSocketDisconnect):
                await serve(app, "websocket" if path == "/socket" else "http", path=path, sent=sent)
        return any(one.get("body") or one.get("text") for one in sent)

    return asyncio.run(main())


@pytest.mark.parametrize("path", ["/", "/streamed", "/raises", "/socket", "/mounted/"])
def test_the_lifespan_is_enough(node, full_disk, path):
    app = site(node)
    app.mount("/mounted", site(node))
    assert not confirms(app, full_disk, path)


def test_a_background_task_delays_no_answer(node, full_disk):
    assert confirms(site(node), full_disk, "/later")


def test_a_lifespan_can_be_nested_and_repeated(node, full_disk):
    @contextlib.asynccontextmanager
    async def own(app):
        async with node.lifespan(app):
            yield

    async def by_hand():
        async with own(app):
            return app.middleware_stack

    app = site(node, own)
    gate = asyncio.run(by_hand())
    assert not confirms(app, full_disk)
    assert asyncio.run(by_hand()) is gate


@pytest.mark.parametrize("way", ["lifespan", "async with", "with"])
def test_a_lifespan_need_not_pass_the_application_on(node, full_disk, way):
    @contextlib.asynccontextmanager
    async def own(_app):
        async with contextlib.AsyncExitStack() as stack:
            if way == "with":
                stack.enter_context(node)
            else:
                await stack.enter_async_context(node.lifespan() if way == "lifespan" else node)
            yield

    assert not confirms(site(node, own), full_disk)


@pytest.mark.parametrize("where", ["added", "outside", "mounted"])
def test_the_options_of_the_programs_own_middleware_hold(node, full_disk, where):
    app = site(node)
    if where == "added":
        app.add_middleware(dunlin.AsgiMiddleware, node=node, saved=False)
    elif where == "outside":
        app = dunlin.AsgiMiddleware(app, node, saved=False)
    else:
        inner, app = app, Starlette(lifespan=node.lifespan)
        app.mount("", dunlin.AsgiMiddleware(inner, node, saved=False))
    assert confirms(app, full_disk)


def test_the_middleware_of_another_node_is_not_enough(node, full_disk):
    with dunlin.Node(data=":memory:") as other:
        assert not confirms(dunlin.AsgiMiddleware(site(node), other), full_disk)


def test_stacked_middlewares_wait_if_one_of_them_does(node, full_disk):
    app = site(node)
    app.add_middleware(dunlin.AsgiMiddleware, node=node, space="other")
    app.add_middleware(dunlin.AsgiMiddleware, node=node, saved=False)
    assert not confirms(app, full_disk)


def test_a_lifespan_that_cannot_add_the_middleware_names_the_line():
    node = dunlin.Node(data="state")

    async def app(_scope, _receive, _send):
        async with node.lifespan(app):
            pass

    with pytest.raises(dunlin.BadCall, match=r"app = dunlin.AsgiMiddleware\(app, node\)"):
        asyncio.run(app({"type": "lifespan"}, None, None))
    assert not node.is_ready
    asyncio.run(dunlin.AsgiMiddleware(app, node)({"type": "lifespan"}, None, None))


def test_the_yjs_endpoint_waits_by_itself(node, full_disk):
    tests = pytest.importorskip("test_yjs")

    async def main():
        client = tests.Client(tests.yjs.Endpoint(node, authorize=tests.by_query))
        await tests.until(lambda: client.is_synced)
        with full_disk():
            client.text.insert(0, "a")
            await asyncio.wait_for(client.task, 60)

    asyncio.run(main())


# ---- tokens


def tenants(node):
    """A site whose path names the spaces."""

    async def app(scope, _receive, send):
        spaces = [node.space(name) for name in scope["path"].split("/")[1:]]
        for space in spaces if scope["method"] == "POST" else ():
            count(space)
        body = str([int((await one.aopen(Tally, "a")).count) for one in spaces]).encode()
        await send(START | {"headers": []})
        await send({"type": "http.response.body", "body": body})

    return dunlin.AsgiMiddleware(app, node, timeout=60)


def with_cookies(app, jar, method, path):
    """As a browser does."""
    sent = []

    async def send(message):
        sent.append(message)

    headers = [(b"cookie", b"; ".join(b"=".join(one) for one in jar.items()))]
    asyncio.run(app({"type": "http", "method": method, "path": path, "headers": headers}, None, send))
    assert sum(len(name + value) for name, value in sent[0]["headers"]) < 3000
    for name, value in (value.split(b";")[0].split(b"=") for name, value in sent[0]["headers"] if name == b"set-cookie"):
        jar[name] = value
        if not value:
            del jar[name]
    return sent[1]["body"].decode()


def test_tokens_begin_with_the_second_machine():
    with dunlin.Node(data="a", listen="127.0.0.1:0") as first, dunlin.Node(data="a", listen="127.0.0.1:0") as worker:
        sites = [tenants(first), tenants(worker)]
        eventually(lambda: not any(call_asgi(one, "POST", "/main/other")[1] for one in sites))
        with dunlin.Node(data="b", join=first.address) as second:
            second.open(Tally, "a")
            assert all("dunlin-token" in call_asgi(one, "POST", "/main")[1] for one in (sites[0], tenants(second)))
            eventually(lambda: "dunlin-token" in call_asgi(sites[1], "POST", "/main")[1])


def test_one_middleware_covers_spaces_that_are_made_at_run_time(pair):
    await_members(pair[0])
    sites, jar = [tenants(one) for one in pair], {}
    for tenant in range(20):
        for number in range(1, 5):
            writer, reader = sites if (number + tenant) % 2 else sites[::-1]
            with_cookies(writer, jar, "POST", f"/main/t{tenant}")
            assert with_cookies(reader, jar, "GET", f"/t{tenant}") == f"[{number}]"
        assert len(jar) <= 9
    with_cookies(sites[0], jar, "POST", "".join(f"/u{k}" for k in range(40)))
    assert len(jar) == 9


WRITER = """
import os, signal, dunlin
class Tally(dunlin.Object):
    count: dunlin.Counter
    coins: dunlin.BoundedCounter
node = dunlin.Node(data="state", push_delay=0.1)
other = node.space("other")
for space in node, other:
    space.open(Tally, "a").count += 1
print(flush=True)
os.kill(os.getpid(), signal.SIGSTOP)
"""


def test_a_worker_sees_the_changes_of_a_paused_one_without_any_middleware(node, start):
    writer = start(sys.executable, "-c", WRITER)
    try:
        assert writer.stdout.readline() == "\n"
        assert [space.get(Tally, "a").count for space in (node, node.space("other"))] == [2, 2]
    finally:
        writer.send_signal(signal.SIGKILL)
