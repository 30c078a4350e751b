"""The calls that differ between systems. These tests use nothing that only Linux has."""

import os
import subprocess
import sys
from pathlib import Path

import dunlin
from dunlin import _native


class Tally(dunlin.Object):
    count: dunlin.Counter


def test_a_process_has_a_start_time_until_it_ends():
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as child:
        assert _native.process_start(child.pid) > _native.process_start(os.getpid()) > 0
        child.communicate(b"\n")
    assert _native.process_start(child.pid) is None


def test_workers_share_a_folder_whose_path_is_too_long_for_a_socket():
    folder = Path("long" * 40).absolute()
    with dunlin.Node(data=folder) as first, dunlin.Node(data=folder) as second:
        first.open(Tally, "a").count += 1
        second.reach(first.receipt().token)
        assert second.get(Tally, "a").count == 1
        assert len(list(folder.glob("*.socket"))) == 2
    with dunlin.Node(data=folder) as again:
        assert again.get(Tally, "a").count == 1
