"""The example editor in Chromium. The test itself is tests/web/yjs_test.mjs."""

import os
import shutil
import subprocess
import sys

import pytest
from conftest import TOP, free_port


@pytest.mark.skipif(not (shutil.which("chromium") and shutil.which("npm")), reason="it needs chromium and npm")
def test_real_editors():
    settings = {"DUNLIN_PYTHON": sys.executable, "DUNLIN_PORTS": " ".join(str(free_port()) for _ in range(12))}
    command = ["bash", TOP / "tests/web/run.sh", "-", "npm,chromium", "tests/web/yjs_test.mjs"]
    subprocess.run(command, env=os.environ | settings, timeout=900, check=True)
