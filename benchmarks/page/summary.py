"""The first table of the page: dunlin against the best rival for each kind of work, taken from the other tables."""
import re
from typing import NamedTuple


class Cell(NamedTuple):
    table: str  # the beginning of its first heading
    row: str  # the beginning of the row
    column: int


class Work(NamedTuple):
    title: str
    anchor: str
    dunlin: Cell
    rivals: dict[str, Cell]


def in_row(title: str, anchor: str, table: str, row: str, own: int, rivals: dict[str, int]) -> Work:
    return Work(title, anchor, Cell(table, row, own), {name: Cell(table, row, column) for name, column in rivals.items()})


def request(title: str, column: int) -> Work:
    rows = {"SQLite": "SQLite |", "Redis": "Redis, with one"}
    table = "CPU time of a request, µs"
    return Work(title, "a-request", Cell(table, "dunlin |", column), {name: Cell(table, row, column) for name, row in rows.items()})


def kept(title: str, row: str) -> Work:
    return in_row(title, "on-equal-guarantees", "On equal guarantees", row, 1, {"SQLite": 2})


def call(title: str, row: str) -> Work:
    return in_row(title, "an-application", "CPU time, µs | dunlin", row, 1, {"SQLite": 2, "PostgreSQL": 3})


def transaction(title: str, table: str, row: str, rival: str) -> Work:
    return in_row(title, "transactions", table, row, 1, {rival: 2})


def replicated(nodes: int) -> Work:
    return in_row(f"a write that is copied to {nodes} nodes, at full load", "a-replicated-write-compared-with-redis",
                  "Cluster and load", f"{nodes} nodes, as fast as possible |", 2, {"Redis": 1})


LIBRARIES = {"Yjs": 2, "Loro": 3, "Automerge": 4, "diamond-types": 5, "json-joy": 6}
WORKS = [
    kept("a request with 20 reads and 3 writes, in C++", "the request in C++ |"),
    kept("the same, waiting for the disk", "the request in C++, saved, 1 "),
    kept("the same, with 64 callers that wait", "the request in C++, saved, 64 "),
    request("the same request in Python, without a wait", 3),
    call("`get` of an object in memory, in Python", "`get` by key, warm"),
    call("`get` of an object that is not in memory", "`get` by key, cold"),
    Work("a blog on FastAPI, with one worker", "an-application", Cell("The blog", "dunlin | 1", 2),
         {"PostgreSQL with asyncpg": Cell("The blog", "asyncpg | 1", 2)}),
    in_row("creating a million objects with two indexes, in C++", "queries", "CPU time for each of", "`open`", 1, {"Tarantool": 2}),
    call("an import", "import and index"),
    replicated(3),
    replicated(12),
    transaction("a transfer between accounts, in C++ with 24 callers", "CPU µs of a transfer in C++", "24 callers", "Tarantool"),
    transaction("the same in Python", "Transfers", "CPU µs of a transfer from Python", "PostgreSQL"),
    transaction("TPC-C in Python", "TPC-C", "CPU µs", "PostgreSQL"),
    in_row("a unique claim (elapsed time)", "compared-with-etcd", "Claims", "one claim at the leader", 2, {"etcd": 1}),
    in_row("typing in a shared text", "compared-with-other-libraries-for-texts-and-lists", "| dunlin | yjs", "Local edits, a trans", 1, LIBRARIES),
]


def figure(page: str, cell: Cell) -> float | None:
    """None if the part has failed, or the rival has no figure."""
    tables = [block for block in page.split("\n\n") if block.removeprefix("| ").startswith(cell.table)]
    rows = [line for block in tables for line in block.splitlines() if line.startswith(f"| {cell.row}")]
    found = re.match(r"\s*([\d,.]+)", rows[0].split("|")[cell.column + 1]) if rows else None
    return float(found[1].replace(",", "")) if found else None


def table(page: str) -> str:
    lines = ["| Work | Best rival | dunlin is |", "|---|---|---|"]
    for work in WORKS:
        own = figure(page, work.dunlin)
        rivals = {name: value for name, cell in work.rivals.items() if (value := figure(page, cell))}
        if not own or not rivals:
            lines.append(f"| [{work.title}](#{work.anchor}) | | not measured |")
            continue
        name = min(rivals, key=rivals.__getitem__)
        ratio = rivals[name] / own
        verdict = f"**{ratio:.1f} times as fast**" if ratio > 1.05 else f"{1 / ratio:.1f} times as slow" if ratio < 0.95 else "as fast"
        lines.append(f"| [{work.title}](#{work.anchor}) | {name} | {verdict} |")
    return "\n".join(lines)
