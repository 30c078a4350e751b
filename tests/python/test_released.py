"""Programs and data folders of earlier releases work with the present package."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import TOP

RELEASES = sorted(program.parent for program in TOP.glob("tests/released/*/service.py"))
FOLDERS = sorted(TOP.glob("tests/released/*/folder-*"))
each_release = pytest.mark.parametrize("release", RELEASES, ids=lambda folder: folder.name)


def run(*words: str | Path) -> str:
    """Standard error may have warnings."""
    return subprocess.check_output([sys.executable, "-B", *words], text=True, timeout=300).strip()


@each_release
def test_its_program_runs(release: Path) -> None:
    assert run(release / "service.py") == "ok"


@pytest.mark.parametrize("folder", FOLDERS, ids=lambda folder: f"{folder.parent.name}-{folder.name}")
def test_its_folder_opens_without_loss(folder: Path) -> None:
    release, workers = folder.parent, folder.name.removeprefix("folder-")
    shutil.copytree(folder, "state")
    for file in Path("state").iterdir():
        file.chmod(0o600)  # git does not keep the mode
    assert run(release / "folder.py", "read", "state", workers) == "ok"


@each_release
def test_its_declarations_work_in_a_new_folder(release: Path) -> None:
    run(release / "folder.py", "write", "state", "1")
    assert run(release / "folder.py", "read", "state", "1") == "ok"
