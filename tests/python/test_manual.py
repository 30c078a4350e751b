"""Runs the Python blocks of every page in docs/.

A block that begins with `# NAME.py` is a file of that name: pytest runs those named test_*, and the others are imported.
All other blocks of a page are one script. If that makes no node, it gets the `app` and the `node` of the tutorial.
A block after `<!-- part: FILE -->` is left to tests/snippets/extract.awk.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import TOP

pytestmark = pytest.mark.usefixtures("no_data_variable")
TUTORIAL = TOP / "docs/tutorials/python.md"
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
