"""Programs and data folders of earlier releases work with the present package."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import TOP

RELEASES = sorted(program.parent for program in TOP.glob("tests/released/*/service.py"))
pytestmark = pytest.mark.parametrize("release", RELEASES, ids=lambda folder: folder.name)


def run(*words: str | Path) -> str:
    """Standard error may have warnings."""
    return subprocess.check_output([sys.executable, "-B", *words], text=True, timeout=300).strip()


def test_its_program_runs(release: Path) -> None:
    assert run(release / "service.py") == "ok"


@pytest.mark.parametrize("workers", ["1", "2"])
def test_its_folder_opens_without_loss(release: Path, workers: str) -> None:
    shutil.copytree(release / f"folder-{workers}", "state")
    for file in Path("state").iterdir():
        file.chmod(0o600)  # git does not keep the mode
    assert run(release / "folder.py", "read", "state", workers) == "ok"


def test_its_declarations_work_in_a_new_folder(release: Path) -> None:
    run(release / "folder.py", "write", "state", "1")
    assert run(release / "folder.py", "read", "state", "1") == "ok"
