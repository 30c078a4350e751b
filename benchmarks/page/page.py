"""Measures dunlin and its competitors in one run, and writes the tables of docs/reference/performance.md.

A table stands between the lines `<!-- measured: NAME -->` and `<!-- end -->`. The page is written after each part, so a
part that fails loses only its own table. The output of all programs stays in build/page.
"""
import argparse
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

import machine
import summary
from rows import TABLES, Counters, Row

TOP = Path(__file__).resolve().parents[2]
OUTPUT = TOP / "build" / "page"
DATA = OUTPUT / "data"  # the files of nodes and servers
IDLE_CORES = 0.15  # a machine on which more cores work is not idle
# The parts in the order of their measurement, and the limit of each. Only `peers` uses all of its time.
PART_SECONDS = {"request": 600, "kept": 480, "stack": 480, "cluster": 720, "decisions": 720, "peers": 270, "dunlin": 1200,
                "python": 300, "calls": 900, "blog": 900, "workers": 600, "transactions": 1500, "queries": 1800,
                "rankings": 300, "idle": 900}
APPLICATION_PYTHON = TOP / "build/wheel/pip/bin/python"  # it has benchmarks/application/requirements.txt
QUICK_SECONDS = 45  # for one run of a benchmark that is not long
STACK_PACKAGES = {"python3-fastapi": "FastAPI", "python3-uvicorn": "uvicorn", "postgresql": "PostgreSQL",
                  "redis-tools": "Redis", "libhiredis-dev": "hiredis", "wrk": "wrk"}
REQUEST_PACKAGES = {"redis-tools": "Redis", "libhiredis-dev": "hiredis", "python3": "Python", "python3-redis": "redis-py"}
CLUSTER_PACKAGES = {"redis-tools": "Redis", "wrk": "wrk"}


class Failed(Exception):
    """A program gave no result."""


class TooLate(Failed):
    """A program did not end in time."""


def say(text: str) -> None:
    print(text, file=sys.stderr, flush=True)


def stop(process: subprocess.Popen[bytes]) -> None:
    """Ends the process and its children. It first gets some time to stop its servers."""
    os.killpg(process.pid, signal.SIGTERM)
    try:
        process.wait(5)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def execute(name: str, command: list[str | Path], deadline: float) -> str:
    """Runs the command, and returns what it printed."""
    if time.monotonic() >= deadline:
        raise TooLate(f"{name}: no time was left.")
    base = OUTPUT / re.sub(r"\W", "_", name)
    output, log = base.with_suffix(".out"), base.with_suffix(".log")
    with output.open("w") as out, log.open("w") as err:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True)
    try:
        if process.wait(deadline - time.monotonic()):
            raise Failed(f"{name} ended with status {process.returncode}. See {log} and {output}.")
    except subprocess.TimeoutExpired:
        raise TooLate(f"{name} did not end in time.") from None
    finally:
        if process.poll() is None:
            stop(process)
        for folder in DATA.glob("dunlin-bench-*"):  # a benchmark that was stopped leaves its files
            shutil.rmtree(folder, ignore_errors=True)
    return output.read_text()


class Run:
    """Each part is a method that returns the Markdown for its place on the page."""

    def __init__(self, programs: Path, is_short: bool) -> None:
        self.programs, self.is_short = programs, is_short
        self.problems: list[str] = []

    def complain(self, problem: str) -> None:
        say(problem)
        self.problems.append(problem)

    def request(self, deadline: float) -> str:
        rounds, scale = (1, 0.05) if self.is_short else (5, 1)
        printed = execute("request", [sys.executable, "-B", TOP / "benchmarks/request/request.py", f"--rounds={rounds}",
                                      f"--scale={scale}", f"--programs={self.programs}", f"--folder={DATA}"], deadline)
        return f"{printed.strip()}\n\nRounds: {rounds}. Versions: {machine.package_versions(REQUEST_PACKAGES)}."

    def kept(self, deadline: float) -> str:
        sizes = ["--rounds=1", "--scale=0.05"] if self.is_short else []
        return execute("kept", [APPLICATION_PYTHON, "-B", TOP / "benchmarks/request/kept.py", *sizes,
                                f"--programs={self.programs}", f"--folder={DATA}"], deadline).strip()

    def stack(self, deadline: float) -> str:
        rounds = 1 if self.is_short else 3
        printed = execute("stack", [sys.executable, "-B", TOP / "benchmarks/stack/bench.py",
                                    self.programs / "stack_service", "--seconds=1", f"--rounds={rounds}", "--python",
                                    f"--redis-service={self.programs / 'stack_redis_service'}", f"--folder={DATA}"],
                          deadline)
        stack, redis, python, _, sizes = (block for block in printed.strip().split("\n\n") if block.startswith("|"))
        return (f"{stack}\n\n{python}\n\n{redis}\n\n{sizes}\n\n"
                f"Rounds: {rounds}, of one second each. Versions: {machine.package_versions(STACK_PACKAGES)}.")

    def cluster(self, deadline: float) -> str:
        rounds, seconds = (1, 1) if self.is_short else (5, 2)
        printed = execute("cluster", [sys.executable, "-B", TOP / "benchmarks/cluster/cluster.py", "writes", "shards",
                                      f"--service={self.programs / 'stack_service'}", f"--seconds={seconds}",
                                      f"--shards-node={self.programs / 'shards_node'}",
                                      f"--rounds={rounds}", f"--folder={DATA}"], deadline)
        return (f"{printed.strip()}\n\n"
                f"Rounds: {rounds}, of {seconds} s each. Versions: {machine.package_versions(CLUSTER_PACKAGES)}.")

    def decisions(self, deadline: float) -> str:
        rounds, etcd = 1 if self.is_short else 3, TOP / "build/tools/etcd"
        sizes = ["--callers=10", "--names=30", "--window=1", "--jobs=30"] if self.is_short else []
        printed = execute("decisions", [sys.executable, "-B", TOP / "benchmarks/cluster/decisions.py", *sizes,
                                        f"--programs={self.programs}", f"--etcd={etcd}", f"--rounds={rounds}",
                                        f"--folder={DATA}"], deadline)
        version = machine.first_line(etcd, "--version").split()[-1]
        return f"{printed.strip()}\n\nRounds: {rounds}. Version: etcd {version}."

    def peers(self, deadline: float) -> str:
        table = OUTPUT / "peers.md"
        table.unlink(missing_ok=True)
        size = ["--rounds=1", "--limit=1", "--generate=2000"] if self.is_short else ["--rounds=3", "--limit=15"]
        try:
            execute("peers", ["node", TOP / "benchmarks/peers/bench.mjs", f"--table={table}", *size], deadline)
        except Failed as problem:
            if not table.exists():  # otherwise it has the rounds that were completed
                raise
            if not isinstance(problem, TooLate):
                self.complain(str(problem))
        return table.read_text()

    def python(self, deadline: float) -> str:
        rounds = 1 if self.is_short else 5
        printed = execute("python", [sys.executable, "-B", TOP / "benchmarks/python/bench.py", f"--rounds={rounds}"], deadline)
        return f"{printed.strip()}\n\nRounds: {rounds}."

    def queries(self, deadline: float) -> str:
        sizes = ["--objects=10000", "--tasks=10000", "--rounds=1"] if self.is_short else []
        return execute("queries", [sys.executable, "-B", TOP / "benchmarks/python/queries.py", f"--program={self.programs}/players", *sizes], deadline).strip()

    def application(self, program: str, arguments: list[str], deadline: float) -> str:
        rounds = 1 if self.is_short else 3
        printed = execute(f"{program} {arguments[-1]}", [APPLICATION_PYTHON, "-B", TOP / f"benchmarks/application/{program}.py",
                                                         f"--rounds={rounds}", *["--seconds=1"] * self.is_short, *arguments], deadline)
        return f"{printed.strip()}\n\nRounds: {rounds}."

    def calls(self, deadline: float) -> str:
        return self.application("application", ["--only", "calls", "sizes", "pauses"], deadline)

    def blog(self, deadline: float) -> str:
        return self.application("application", ["--only", "blog"], deadline)

    def workers(self, deadline: float) -> str:
        return self.application("application", ["--only", "workers"], deadline)

    def transactions(self, deadline: float) -> str:
        sizes = ["--warehouses=1", "--report=1", "--commits=0"] if self.is_short else ["--commits=400000"]
        return self.application("transactions", [f"--program={self.programs / 'decisions_node'}", *sizes], deadline)

    def rankings(self, deadline: float) -> str:
        rounds = 1 if self.is_short else 5
        printed = execute("rankings", [sys.executable, "-B", TOP / "benchmarks/cluster/cluster.py", "rankings", f"--rounds={rounds}",
                                       f"--shards-node={self.programs / 'shards_node'}", f"--folder={DATA}"], deadline)
        return f"{printed.strip()}\n\nRounds: {rounds}."

    def idle(self, deadline: float) -> str:
        sizes = ["--nodes=3", "--spaces=10", "--wait=1", "--window=1"] if self.is_short else []
        return execute("idle", [sys.executable, "-B", TOP / "benchmarks/cluster/cluster.py", "idle", "spaces", *sizes,
                                f"--service={self.programs / 'stack_service'}",
                                f"--spaces-node={self.programs / 'spaces_node'}", f"--folder={DATA}"], deadline).strip()

    def benchmark(self, row: Row, deadline: float) -> Counters:
        seconds = 0.01 if self.is_short else 0.2
        printed = execute(row.benchmark, [self.programs / row.program, f"--benchmark_filter=^{row.benchmark}(/|$)",
                                          "--benchmark_format=json", f"--benchmark_min_time={seconds}"], deadline)
        try:
            (result,) = json.loads(printed)["benchmarks"]
        except (ValueError, KeyError):
            raise Failed(f"{row.program} does not have exactly one benchmark {row.benchmark}.") from None
        if result.get("error_occurred"):
            raise Failed(f"{row.benchmark}: {result['error_message']}")
        unit = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1}[result["time_unit"]]
        return result | {name: result[name] * unit for name in ("cpu_time", "real_time")}

    def dunlin(self, deadline: float) -> str:
        rows = {row.benchmark: row for table in TABLES.values() for row in table}.values()
        quick, long = [row for row in rows if not row.is_long], [row for row in rows if row.is_long]
        long.sort(key=lambda row: row.benchmark.startswith("memory"))  # the longest is the first to be left out
        results: dict[str, list[Counters]] = {row.benchmark: [] for row in rows}
        failed = set()
        for row in quick if self.is_short else quick * 3 + long:
            if row.benchmark in failed:
                continue
            begun = time.monotonic()
            try:
                results[row.benchmark].append(
                    self.benchmark(row, deadline if row.is_long else min(deadline, begun + QUICK_SECONDS)))
                say(f"  {row.benchmark}: {time.monotonic() - begun:.1f} s")
            except (Failed, OSError) as problem:
                failed.add(row.benchmark)
                self.complain(str(problem))
        (OUTPUT / "dunlin.json").write_text(json.dumps(results, indent=1))
        if not any(results.values()):
            raise Failed("No benchmark of dunlin gave a result.")
        return "\n\n".join(self.table(title, table, results) for title, table in TABLES.items())

    def table(self, title: str, rows: list[Row], results: dict[str, list[Counters]]) -> str:
        lines = [f"| {title} | Figure | Benchmark |", "|---|---|---|"]
        for row in rows:
            values = [one[row.counter] for one in results[row.benchmark] if row.counter in one]
            if len(values) < len(results[row.benchmark]):
                self.complain(f"{row.benchmark} has no counter {row.counter}.")
            shown = row.show(statistics.median(values)) if values else "not measured"
            lines.append(f"| {row.title} | {shown}{' †' if len(values) == 1 else ''} | `{row.benchmark}` |")
        return "\n".join(lines)


def place_of(name: str, text: str) -> re.Match[str]:
    found = re.search(rf"^<!-- measured: {name} -->\n(.*?)^<!-- end -->$", text, re.MULTILINE | re.DOTALL)
    if not found:
        sys.exit(f"The page needs the line <!-- measured: {name} -->, and below it the line <!-- end -->.")
    return found


def write(page: Path, name: str, markdown: str) -> None:
    text = page.read_text()
    begin, end = place_of(name, text).span(1)
    page.write_text(f"{text[:begin]}\n{markdown}\n\n{text[end:]}")


def what_differs(page: Path, description: str) -> str:
    """The lines of the description that are not at the top of the page, for a table that is newer than the others."""
    known = place_of("machine", page.read_text())[1].splitlines()
    lines = [line for line in description.splitlines() if line not in known]
    return "\n".join([" Unlike at the top of this page:\n", *lines]) if lines else ""


def read_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./run bench page", description=__doc__.splitlines()[0], allow_abbrev=False)
    parser.add_argument("--busy", action="store_true", help="measure even if the machine is not idle")
    parser.add_argument("--only", action="extend", nargs="+", choices=list(PART_SECONDS), metavar="PART",
                        help="measure only these of %(choices)s, and keep the other tables")
    parser.add_argument("--programs", type=Path, default=TOP / "build/release", metavar="FOLDER",
                        help="use the programs of this build folder, and build nothing")
    parser.add_argument("--page", type=Path, default=TOP / "docs/reference/performance.md", metavar="FILE")
    parser.add_argument("--short", action="store_true",
                        help="only check that the command works, and write to a copy of the page in build/page")
    return parser.parse_args()


def main() -> int:
    wanted = read_arguments()
    if not wanted.page.is_file():
        sys.exit(f"There is no page {wanted.page}.")
    for name in ("summary", "machine", *PART_SECONDS):
        place_of(name, wanted.page.read_text())
    if not wanted.programs.is_dir():
        sys.exit(f"There is no folder {wanted.programs}.")
    os.sync()  # so that the disk is not still writing the build
    busy = machine.busy_cores(3)
    if busy > IDLE_CORES and not wanted.busy:
        sys.exit(f"The machine is not idle: other programs use {busy:.0%} of a core, and {IDLE_CORES:.0%} is allowed. "
                 "Stop them, or add --busy to measure anyway.")

    DATA.mkdir(parents=True, exist_ok=True)
    page = Path(shutil.copy(wanted.page, OUTPUT / "short.md")) if wanted.short else wanted.page
    run = Run(wanted.programs.resolve(), wanted.short)
    os.environ.update(DUNLIN_BENCH=str(run.programs / "crdt_bench"), DUNLIN_BENCH_DIR=str(DATA))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("Ended by a signal."))
    description = machine.describe(run.programs, DATA)
    if not wanted.only:  # otherwise the top of the page must still describe the tables that are kept
        write(page, "machine", description)
    for name, seconds in PART_SECONDS.items():
        if wanted.only and name not in wanted.only:
            continue
        say(f"== {name}, for at most {seconds} s")
        begun = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime())
        try:
            markdown = getattr(run, name)(time.monotonic() + seconds)
        except (Failed, OSError, ValueError) as problem:
            run.complain(f"The part {name} failed: {problem}")
            write(page, name, "This part failed in the last run.")
            continue
        before, busy = busy, machine.busy_cores(2)
        write(page, name, f"{markdown}\n\nMeasured at {begun}. Other programs used {before:.0%} of a core before, "
                          f"and {busy:.0%} after.{what_differs(page, description)}")
    write(page, "summary", summary.table(page.read_text()))
    say(f"Wrote {page}. Problems: {len(run.problems)}")
    for text in run.problems:
        say(f"- {text}")
    return 1 if run.problems else 0


if __name__ == "__main__":
    sys.exit(main())
