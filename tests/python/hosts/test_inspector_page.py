"""The inspector in Chromium: in servers with two workers, and at a gateway. The steps are in tests/web/."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, ask, eventually, free_port, listens

pytestmark = pytest.mark.skipif(not all(map(shutil.which, ["chromium", "node"])), reason="install chromium and Node.js")
STEPS = ["inspector_test.mjs", "inspector_troubles_test.mjs"]
SERVERS = {
    "fastapi": ("uvicorn --factory inspected:asgi --workers 2 --no-access-log --port {}", "/staff/data/"),
    "django": ("gunicorn inspected:django() --workers 2 --bind 127.0.0.1:{}", "/staff/data"),
}
BLOG = """
import dunlin
from main import app, node

app.mount("/admin", dunlin.AsgiInspector(node, lambda scope: "write"))
"""


def serve(start, command, folder=TOP / "tests/python", **settings):
    port = free_port()
    start(sys.executable, "-B", "-m", *command.format(port).split(), PYTHONPATH=str(folder), **settings)
    eventually(lambda: listens(port))
    return f"http://127.0.0.1:{port}"


def run_in_browser(url, *files):
    for name in files:
        steps = ["node", "--test", "--test-reporter=spec", TOP / "tests/web" / name]
        settings = os.environ | {"INSPECTOR_URL": url}
        done = subprocess.run(steps, env=settings, capture_output=True, text=True, timeout=900, check=False)
        assert done.returncode == 0, done.stdout


@pytest.mark.parametrize("server", SERVERS)
def test_the_page_works_in_an_application(start, server):
    command, path = SERVERS[server]
    site = serve(start, command, DUNLIN_DATA="state")
    ask("GET", f"{site}/fill")
    run_in_browser(site + path, *STEPS)


def test_the_page_works_at_a_gateway(start):
    """The application makes the objects and runs the jobs. `dunlin serve` joins it, and declares the same types.

    There are no shards, because `--sharded` would put every type into them.
    """
    address = f"127.0.0.1:{free_port()}"
    command = "uvicorn --factory inspected:asgi --no-access-log --port {}"
    site = serve(start, command, DUNLIN_DATA="state", DUNLIN_LISTEN=address, WITHOUT_SHARDS="1")
    ask("GET", f"{site}/fill")
    Path("types.json").write_text(json.dumps(ask("GET", f"{site}/types")))
    for right in ("read", "write"):
        Path(right).write_text(f"a-token-that-may-{right}")
        Path(right).chmod(0o600)
    options = "--types types.json --token-file write --read-token-file read --http 127.0.0.1:0 --jobs"
    options += " --show Specimen:heading,born,shift,price,spare"
    settings = {"DUNLIN_DATA": "gateway.db", "DUNLIN_LISTEN": "127.0.0.1:0", "DUNLIN_JOIN": address}
    gateway = start(PROGRAMS / "dunlin", "serve", *options.split(), **settings)
    run_in_browser(gateway.stdout.readline().strip(), *STEPS)


def test_a_user_of_the_example_blog_is_erased(start):
    Path("blog.py").write_text(BLOG)
    command = "uvicorn blog:app --no-access-log --port {}"
    site = serve(start, command, TOP / "examples/python/conduit", DUNLIN_DATA="state", CONDUIT_ROUNDS="1")
    run_in_browser(f"{site}/admin/", "blog_test.mjs")
