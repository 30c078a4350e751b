"""Runs the Python blocks of every page in docs/, and the commands of the tutorial.

A block that begins with `# NAME.py` is a file of that name: pytest runs those named test_*, and the others are imported.
All other blocks of a page are one script. If that makes no node, it gets the `app` and the `node` of the tutorial.
A block after `<!-- part: FILE -->` is left to tests/snippets/extract.awk.
"""

import contextlib
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import PROGRAMS, TOP, free_port

TUTORIAL = TOP / "docs/python_tutorial.md"
DJANGO_SETTINGS = 'ROOT_URLCONF, ALLOWED_HOSTS, SECRET_KEY = "urls", ["testserver"], "for tests"\n'


def blocks_of(page, language):
    found = re.findall(rf"^(<!-- part: \S+ -->\s+)?```{language}\n(.*?)^```", page.read_text(), re.DOTALL | re.MULTILINE)
    return [block for part, block in found if not part]


def write_files(page):
    """Returns the names of the modules, and the script."""
    modules, script = [], ""
    for block in blocks_of(page, "python"):
        if named := re.match(r"# (\w+)\.py\n", block):
            Path(f"{named[1]}.py").write_text(block)
            modules.append(named[1])
        else:
            script += block
    return modules, script


PAGES = [page for page in sorted((TOP / "docs").rglob("*.md")) if "```py" in page.read_text()]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_the_blocks_of_a_page_run_without_a_warning(page):
    assert not re.search(r"^( +```py|```py(?!thon\n))", page.read_text(), re.MULTILINE), "begin a block with ```python"
    modules, script = write_files(page)
    if script and "Node(" not in script:
        write_files(TUTORIAL)
        script = f"from app import app, dunlin, node\n{script}"
    script = "".join(f"import {name}\n" for name in modules) + script
    if tests := [f"{name}.py" for name in modules if name.startswith("test_")]:
        script += f"import pytest\nraise SystemExit(pytest.main({['-q', '-p', 'dunlin._pytest_plugin', *tests]}))\n"
    Path("script.py").write_text(script)
    Path("settings.py").write_text(DJANGO_SETTINGS)
    settings = os.environ | {"DJANGO_SETTINGS_MODULE": "settings", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-B", "-W", "error::UserWarning", "-W", "error::RuntimeWarning", "script.py"]
    done = subprocess.run(command, env=settings, capture_output=True, text=True, timeout=120, check=False)
    assert (done.returncode, done.stderr) == (0, ""), done.stdout + done.stderr


def with_checks(line):
    """Does what a reader does: waits for a server, and compares an answer with the comment behind its command."""
    command, _, answer = line.partition(" # ")
    if port := re.search(r"--port (\d+).*&$", line):
        return f"{line}\nuntil curl -so /dev/null 127.0.0.1:{port[1]}/top; do sleep 0.1; done"
    if answer:
        return f'until test "$({command})" = {shlex.quote(answer)}; do sleep 0.1; done'
    return line if line.startswith("kill") else f"{line} || exit"


def test_the_commands_of_the_tutorial_work():
    write_files(TUTORIAL)
    text = "".join(blocks_of(TUTORIAL, "sh"))
    number = r"\b(?:800\d|77\d0)\b"
    ports = {old: str(free_port()) for old in re.findall(number, text)}
    script = "\n".join(map(with_checks, re.sub(number, lambda old: ports[old[0]], text).splitlines()))
    path = os.pathsep.join([str(PROGRAMS), str(Path(sys.executable).parent), os.environ["PATH"]])
    settings = os.environ | {"PATH": path, "no_proxy": "*", "UVICORN_TIMEOUT_WORKER_HEALTHCHECK": "60"}
    shell = subprocess.Popen(["bash", "-xc", f"{script}\nexit 0"], env=settings, process_group=0)
    try:
        assert shell.wait(timeout=120) == 0
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
