"""Runs an example of threaded_node twice on one file: threaded_examples.py PROGRAM."""

import subprocess
import sys
import tempfile
import urllib.request
from concurrent.futures import ThreadPoolExecutor


def play(program, file, run):
    shown = subprocess.check_output([program, file], text=True).splitlines()
    assert shown[-1] == f"frame {30 * run}: ada has {15 * run} coins", shown


def serve(program, file, run):
    def ask(path, body=None):
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(address + path, body, 60).read().decode()

    with subprocess.Popen([program, file, "0"], stdout=subprocess.PIPE) as server, ThreadPoolExecutor(4) as pool:
        try:
            address = f"http://127.0.0.1:{int(server.stdout.readline())}"
            counts = sorted(map(int, pool.map(ask, ["/pages/home/visits"] * 100, [b""] * 100)))
            assert counts == list(range(100 * run - 99, 100 * run + 1)), counts
            assert ask("/pages/home") == f'{{"visits":{100 * run}}}'
            assert ask("/top") == f"home {100 * run}\n"
        finally:
            (server.kill if run == 1 else server.terminate)()
    assert run == 1 or server.returncode == 0


with tempfile.TemporaryDirectory() as folder:
    for number in (1, 2):
        (play if sys.argv[1].endswith("game_loop") else serve)(sys.argv[1], f"{folder}/data.db", number)
