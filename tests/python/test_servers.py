"""The examples and the README, under uvicorn and gunicorn with several workers."""

import json
import os
import re
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dunlin
import pytest
from conftest import PROGRAMS, TOP, ask, eventually, free_port, listens
from dunlin._slots import Holder


@pytest.fixture
def server(start):
    def started(*command):
        port = free_port()
        # On a busy machine, a worker imports for longer than the 5 s after which uvicorn would kill it.
        # uvicorn may wait that long for a killed worker too, so it must be less than the patience of eventually().
        of_uvicorn = ["--port", str(port), "--no-access-log", "--timeout-worker-healthcheck", "30"]
        place = of_uvicorn if command[0] == "uvicorn" else ["-b", f"127.0.0.1:{port}"]
        settings = {"PYTHONPATH": str(TOP / "examples/python"), "PYTHONDONTWRITEBYTECODE": "1", "HOME": os.getcwd()}
        process = start(sys.executable, "-m", *command, *place, **settings)
        eventually(lambda: listens(port))
        return process, f"http://127.0.0.1:{port}"

    return started


def workers():
    """The processes that have written their slot."""
    texts = [path.read_text() for path in sorted(Path("state").glob("*.slot"))]
    holders = [Holder(*json.loads(text)) for text in texts if text]
    return [one.process for one in holders if not one.is_stand_in]


def test_the_readme_runs_on_two_nodes_and_the_server_joins_them(server, start):
    Path("app.py").write_text(re.search(r"```python\n(.*?)```", (TOP / "README.md").read_text(), re.DOTALL)[1])
    _, url = server("uvicorn", "app:app", "--workers", "2")
    eventually(lambda: len(workers()) == 2)
    for _ in range(10):
        ask("POST", f"{url}/pages/home")
    join = json.loads(Path("state/0.slot").read_text())[0]
    command = [PROGRAMS / "dunlin", "serve", "--anonymous", "--http=127.0.0.1:0", "--key-file=state/cluster.key"]
    serve = start(*command, DUNLIN_JOIN=join)
    gateway = serve.stdout.readline().strip().removesuffix("/inspector")
    eventually(lambda: "Page" in json.dumps(ask("GET", f"{gateway}/v1/main")))
    eventually(lambda: ask("GET", f"{gateway}/v1/main/Page/home")["visits"] == 10)


def survive_a_kill_and_a_reload(process, write, count):
    """Each confirmed write counts once, and only the first file may stay without a worker."""
    written = []

    def write_until(is_done):
        def step():
            with ThreadPoolExecutor(8) as pool:
                written.extend(pool.map(lambda _: write(), range(16)))
            return is_done()

        eventually(step)
        eventually(lambda: count() == len(written))

    write_until(lambda: len(workers()) == 3)
    for _ in range(30):  # the client reads its own write at any worker
        written.append(write())
        assert count() == len(written)
    born, killed = time.monotonic(), workers()[1]
    os.kill(killed, signal.SIGKILL)
    eventually(lambda: not Path(f"/proc/{killed}").exists())
    write_until(lambda: killed not in workers() and len(workers()) == 3 and time.monotonic() > born + 2)
    old = set(workers())
    process.send_signal(signal.SIGHUP)
    eventually(lambda: not any(Path(f"/proc/{one}").exists() for one in old))
    write_until(lambda: not old & set(workers()))

    def has_worker(file):
        text = file.with_suffix(".slot").read_text()
        return text and not Holder(*json.loads(text)).is_stand_in

    eventually(lambda: len(workers()) == 3 and all(map(has_worker, Path("state").glob("[1-9]*.db"))))


def test_fastapi_under_uvicorn(server):
    process, url = server("uvicorn", "pages:app", "--workers", "3")
    page = f"{url}/pages/home"
    survive_a_kill_and_a_reload(process, lambda: ask("POST", page), lambda: ask("GET", page)["visits"])
    assert list(ask("GET", f"{url}/top")) == ["home"]


def test_django_under_gunicorn(server):
    hooks = TOP / "examples/python/gunicorn.conf.py"
    process, url = server("gunicorn", "carts:application", "--workers", "3", "--preload", "--config", hooks)
    eventually(lambda: len(workers()) == 3)
    cart = f"{url}/carts/ada"
    survive_a_kill_and_a_reload(
        process, lambda: ask("POST", f"{cart}?sku=nail"), lambda: ask("GET", cart)["items"]["nail"]
    )


SLOW_SITE = """
import os, time, dunlin
node = dunlin.Node(data="state")
class Parcel(dunlin.Object):
    content: bytes
def answer(environ, start_response):
    time.sleep(int(environ["QUERY_STRING"]))
    assert len(node.get(Parcel, "7").content) == 100_000
    start_response("200 OK", [])
    return [b"%d" % os.getpid()]
application = dunlin.WsgiMiddleware(answer, node)
"""
MEGABYTES = int(os.environ.get("DUNLIN_RELOAD_MB", "10"))


def test_a_reload_during_slow_requests_fails_none_and_kills_no_worker(server):
    class Parcel(dunlin.Object):
        content: bytes

    with dunlin.Node(data="state") as node:
        for k in range(MEGABYTES * 10):
            node.ready()
            node.create(Parcel, str(k), content=os.urandom(100_000))
    Path("slow.py").write_text(SLOW_SITE)
    Path("hooks.py").write_text("def post_worker_init(_):\n    __import__('slow').node.start()\n")
    process, url = server("gunicorn", "slow:application", "--workers", "4", "--config", "hooks.py", "--error-logfile", "log")
    eventually(lambda: len(workers()) == 4 and not any(Path("state").glob("*.new")), 120)
    old, answered = set(workers()), set()
    with ThreadPoolExecutor(8) as pool:
        slow = [pool.submit(ask, "GET", f"{url}/?8") for _ in range(3)]
        ask("GET", f"{url}/?1")
        process.send_signal(signal.SIGHUP)
        eventually(lambda: answered.update(pool.map(ask, ["GET"] * 4, [f"{url}/?1"] * 4)) or len(answered - old) == 4, 120)
        assert {one.result() for one in slow} <= old
    eventually(lambda: not any(Path(f"/proc/{one}").exists() for one in old))
    log = Path("log").read_text()
    assert (log.count("Booting worker"), "TIMEOUT" in log, "SIGKILL" in log) == (8, False, False), log
