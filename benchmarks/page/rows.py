"""The rows of the tables about dunlin alone: which benchmark gives each figure, and how the figure is shown."""
from collections.abc import Callable
from typing import NamedTuple

Counters = dict[str, float]  # of one run of a benchmark; `cpu_time` and `real_time` are in seconds


class Row(NamedTuple):
    title: str
    program: str
    benchmark: str  # its name with its arguments, without suffixes like /real_time
    counter: str
    show: Callable[[float], str]
    is_long: bool = False  # then it runs only once, after all others


def figure(number: float) -> str:
    """With three significant digits."""
    text = f"{number:.3g}"
    return f"{float(text):,.0f}" if "e+" in text else text


def duration(seconds_per_unit: float) -> Callable[[float], str]:
    def show(value: float) -> str:
        seconds = float(f"{value * seconds_per_unit:.3g}")
        for name, size in (("s", 1.0), ("ms", 1e-3), ("µs", 1e-6)):
            if seconds >= size:
                return f"{figure(seconds / size)} {name}"
        return f"{figure(seconds * 1e9)} ns"
    return show


def amount(unit: str) -> Callable[[float], str]:
    return lambda value: f"{figure(value)} {unit}"


S, MS, US, NS = duration(1), duration(1e-3), duration(1e-6), duration(1e-9)
BYTES, RATE = amount("B"), amount("per second")
CRDT, LIB = "crdt_bench", "lib_bench"

TABLES = {
    "Local changes": [
        Row("read a `counter`", CRDT, "counter_read", "each", S),
        Row("`counter +=`, 1,000 in a turn", CRDT, "counter_add_1000_a_turn", "each", S),
        Row("insert into a `set` of up to 100,000 strings, 100 in a turn", CRDT, "set_insert_100k_100_a_turn",
            "each", S),
        Row("`+=` in a `map` of 100,000 counters, 100 in a turn", CRDT, "map_add_random_of_100k/100", "each", S),
        Row("move one of the 100,000 items of a `tree`", CRDT, "tree_move/0", "each", S),
        Row("the same after a million moves", CRDT, "tree_move/1000000", "each", S, is_long=True),
        Row("list about 100 children in that `tree`", CRDT, "tree_children/0", "each", S),
        Row("the same after a million moves", CRDT, "tree_children/1000000", "each", S, is_long=True),
        Row("a whole turn with one change, without a file", LIB, "turn_with_one_change/memory_file_peer:0",
            "p50_ns", NS),
        Row("the same, queued for the disk and one peer", LIB, "turn_with_one_change/memory_file_peer:2",
            "p50_ns", NS),
        Row("a turn that writes an `ephemeral` for one peer", LIB, "ephemeral_turn", "cpu_time", S),
        Row("change an object that has 1,000 watches", LIB, "change_with_watches/1000", "p50_us", US),
        Row("leaderboard of a million players: change a score", LIB, "leaderboard_of_1M/score_top_rank:0",
            "cpu_time", S, is_long=True),
        Row("the same: read the top ten", LIB, "leaderboard_of_1M/score_top_rank:1", "cpu_time", S, is_long=True),
        Row("a request of the [web service](../guides/recipes/web_service.md), without HTTP, with one peer", LIB,
            "web_service_request/linked:1", "p50_us", US, is_long=True),
        Row("the same, after the peer has gone", LIB, "web_service_request/linked:0", "p50_us", US, is_long=True),
    ],
    "Saves": [
        Row("the disk alone: write 4 KiB and `fdatasync`", LIB, "saved_through_a_node/1", "sync_p50_us", US),
        Row("`saved()`, one coroutine", LIB, "saved_through_a_node/1", "p50_us", US),
        Row("the same, p99", LIB, "saved_through_a_node/1", "p99_us", US),
        Row("`saved()`, 64 coroutines", LIB, "saved_through_a_node/64", "items_per_second", RATE),
        Row("`saved()`, 1,000 coroutines", LIB, "saved_through_a_node/1000", "items_per_second", RATE),
        Row("create 100,000 objects, one after the other", LIB, "objects_created_in_sequence/100000",
            "per_second", RATE),
        Row("`open` an object that is not in memory", LIB, "cold_object_opened", "p50_us", US),
    ],
    "Replication": [
        Row("a change is visible at a peer", LIB, "visible_at_a_peer/threads:2", "p50_us", US),
        Row("the same, p99", LIB, "visible_at_a_peer/threads:2", "p99_us", US),
        Row("`copies(2)`: a change is on two disks", LIB, "copies_at_a_peer/threads:2", "p50_us", US),
        Row("apply a peer's delta, one in each entry", LIB, "remote_delta_through_a_space/1", "p50_ns", NS),
        Row("the same, 100 in each entry", LIB, "remote_delta_through_a_space/100", "p50_ns", NS),
        Row("a small delta on the wire, 100 in each entry", LIB, "bytes_of_a_delta", "of_100", BYTES),
        Row("an `ephemeral` of two doubles on the wire", LIB, "ephemeral_bytes/1", "bytes_each", BYTES),
    ],
    "Memory and disk": [
        Row("an object with three small fields", LIB, "bytes_of_a_small_object", "malloc", BYTES),
        Row("an object with ten small fields", LIB, "bytes_of_an_object", "malloc", BYTES),
        Row("a number in a `set`", CRDT, "set_insert_100k_numbers", "memory", BYTES),
        Row("a key in a `map` of counters", CRDT, "map_add_random_of_100k/100", "memory", BYTES),
        Row("peak of a process with a million objects and a limit of 64 MiB, while a peer changes them", LIB,
            "memory_under_a_ceiling/1000000", "change_peak_MiB", amount("MiB"), is_long=True),
        Row("file of a new node with 100,000 objects", LIB, "first_open_of_a_newcomer/100000", "file_MB", amount("MB")),
    ],
    "Start": [
        Row("start with one object, after 1,000 restarts", LIB, "restarts_of_a_node/1000", "p50_us", US, is_long=True),
        Row("start after a crash, with 100,000 objects and as many entries to replay", LIB, "start_of_a_node/100000",
            "real_time", S),
        Row("first `open` of a new node that joins 100,000 objects", LIB, "first_open_of_a_newcomer/100000",
            "open_s", S),
        Row("the same with a million", LIB, "first_open_of_a_newcomer/1000000", "open_s", S, is_long=True),
    ],
}
