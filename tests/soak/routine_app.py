"""routine_service.cpp in Python, for gunicorn. As a script, it answers each target on its input with one line."""

import json
import logging
import os
import signal
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from urllib.parse import parse_qsl

import dunlin

logging.basicConfig(level=logging.INFO, format="%(asctime)s [%(process)d] %(message)s")
node = dunlin.Node()
queue, sheets = node.queue("routine"), node.sharded("sheets", shards=8)


@sheets.declare
class Sheet(dunlin.Object, name="sheet"):
    ids: dunlin.List[str]


def confirm(done: dunlin.Receipt, copies: int) -> None:
    if copies == 1:
        done.saved()
    else:
        done.copies(copies, timeout=10)


def add_id(here: dunlin.Space, key: str, id: str, copies: int) -> None:
    here.open(Sheet, key).ids.append(id)
    confirm(here.receipt(), copies)


def read_ids(here: dunlin.Space, key: str) -> str:
    return " ".join(here.open(Sheet, key).ids)


add_in_shard, read_in_shard = sheets.function(add_id), sheets.function(read_ids)
if os.environ.get("ROUTINE_EXTRAS"):  # only the newer release has this sharded space
    extras = node.sharded("extras", shards=8)
    extras.declare(Sheet)
    add_extra, read_extras = extras.function(add_id), extras.function(read_ids)


@queue.work(attempts=2)
def run_job(job: dunlin.Job) -> None:
    with open(os.environ["ROUTINE_JOURNAL"], "a") as journal:
        journal.write(f"{time.monotonic()} {os.getpgrp()} {job.payload}\n")
    if job.payload.startswith("fatal"):
        os.kill(os.getpid(), signal.SIGKILL)


def call(kind: str, key: str, id: str, copies: str) -> str:
    match kind:
        case "claim":
            return "won" if node.claim("routine", key, id) else "lost"
        case "read":
            return node.holder_of("routine", key) or ""
        case "number":
            return str(node.next_number("routine"))
        case "push":
            queue.push(id)
            confirm(node.receipt(), int(copies))
        case "write":
            add_id(node, key, id, int(copies))
        case "write-ids":
            return read_ids(node, key)
        case "shard":
            add_in_shard(key, id, int(copies))
        case "shard-ids":
            return read_in_shard(key)
        case "extra":
            add_extra(key, id, int(copies))
        case "extra-ids":
            return read_extras(key)
        case "slow":
            time.sleep(float(key))
            return call("claim", id, id, copies)
        case _:
            raise ValueError(f"there is no call {kind}")
    return ""


def answer(path: str, query: str) -> tuple[int, str]:
    try:
        if path == "/readyz":
            return 200 if node.is_ready else 503, ""
        if path == "/status":
            return 200, json.dumps(node.status())
        if path == "/leave":
            node.leave()
            return 200, ""
        return 200, call(**dict(parse_qsl(query, keep_blank_values=True)))
    except dunlin.Error as error:
        return 503, f"{error.code} in process {os.getpid()}: {error}"


def events() -> Iterator[bytes]:
    yield b"data: begun\n\n"
    for change in node.watch(Sheet):
        yield f"data: {change.key}\n\n".encode()


def app(request: dict[str, Any], begin: Callable[..., object]) -> Iterable[bytes]:
    if request["PATH_INFO"] == "/events":
        begin("200 Answered", [("Content-Type", "text/event-stream")])
        return events()
    status, text = answer(request["PATH_INFO"], request["QUERY_STRING"])
    begin(f"{status} Answered", [])
    return [text.encode()]


node.start()
if __name__ == "__main__":
    for line in sys.stdin:
        print(json.dumps(answer(*line.strip().split("?"))), flush=True)
