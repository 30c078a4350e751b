"""The mounted inspector in Chromium, in servers with two workers. tests/web/inspector_test.mjs has the steps."""

import os
import shutil
import subprocess
import sys

import pytest
from conftest import TOP, ask, eventually, free_port, listens

SERVERS = {
    "fastapi": ("uvicorn --factory inspected:asgi --workers 2 --no-access-log --port {}", "/staff/data/"),
    "django": ("gunicorn inspected:django() --workers 2 --bind 127.0.0.1:{}", "/staff/data"),
}


@pytest.mark.skipif(not (shutil.which("chromium") and shutil.which("node")), reason="install chromium and Node.js")
@pytest.mark.parametrize("server", SERVERS)
def test_the_page_works_in_a_browser(start, server):
    command, path = SERVERS[server]
    port = free_port()
    start(sys.executable, "-B", "-m", *command.format(port).split(), PYTHONPATH=str(TOP / "tests/python"), DUNLIN_DATA="state")
    eventually(lambda: listens(port))
    ask("GET", f"http://127.0.0.1:{port}/fill")
    settings = os.environ | {"INSPECTOR_URL": f"http://127.0.0.1:{port}{path}"}
    steps = ["node", "--test", "--test-reporter=spec", TOP / "tests/web/inspector_test.mjs"]
    done = subprocess.run(steps, env=settings, capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode == 0, done.stdout
