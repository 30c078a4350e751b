"""The commands of docs/tutorials/python.md: workers, three nodes, a backup, a leave and a restore."""

import contextlib
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

from conftest import PROGRAMS, free_port
from test_manual import TUTORIAL, blocks_of, write_files


def with_checks(line):
    """Does what a reader does: waits for a server, and compares an answer with the comment behind its command."""
    command, _, answer = line.partition(" # ")
    if port := re.search(r"--port (\d+).*&$", line):
        return f"{line}\nuntil curl -so /dev/null 127.0.0.1:{port[1]}/top; do sleep 0.1; done"
    if answer:
        return f'until test "$({command})" = {shlex.quote(answer)}; do sleep 0.1; done'
    if line.startswith("curl"):
        return f"until {line} --fail; do sleep 0.1; done"
    return line if line.startswith("kill") else f"{line} || exit"


def test_the_commands_of_the_tutorial_work(no_data_variable):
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
