"""Runs the same service on the usual stack and on dunlin, in turn, and prints what each needs. See `./run bench stack`.

All figures are medians. Ends with status 2 if something is not installed.
"""
import argparse
import asyncio
import glob
import http.client
import importlib.util
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile

import servers

COUNT = 1000  # counters and carts; load.lua has the same number
SKUS = 5  # items in each cart at the start
LOADS = [  # title, load of the stack, load of dunlin, connections
    ("constant answer", "constant", "constant", 50),
    ("read", "read", "read", 50),
    ("nine reads per write", "mixed", "mixed", 50),
    ("write", "write", "write", 50),
    ("nine reads per write, saved", "mixed", "mixed_saved", 50),
    ("write, saved", "write", "write_saved", 50),
    ("write, saved, 1 connection", "write", "write_saved", 1),
]
CODE = {"stack": ["app.py", "schema.sql"], "dunlin": ["service.cpp"]}
COMPONENTS = {"stack": "3: FastAPI, PostgreSQL, Redis", "dunlin": "1"}


def missing():
    programs = {"wrk": "/usr/bin/wrk", "postgresql": servers.POSTGRES, "redis-tools": servers.REDIS}
    modules = ("fastapi", "uvicorn", "asyncpg", "redis", "uvloop", "httptools")
    return [package for package, path in programs.items() if not glob.glob(path)] + \
        [f"python3-{module}" for module in modules if not importlib.util.find_spec(module)]


# ---- the same data and the same answers -----------------------------------------------------------------------------


async def fill_stack(url):
    import asyncpg  # not there: missing() has said so
    database = await asyncpg.connect(url)
    with open(os.path.join(servers.HERE, "schema.sql")) as schema:
        await database.execute(schema.read())
    await database.execute(f"INSERT INTO counter SELECT k, 1 FROM generate_series(1, {COUNT}) k")
    await database.execute("INSERT INTO item SELECT k, 'sku' || s, 1 "
                           f"FROM generate_series(1, {COUNT}) k, generate_series(1, {SKUS}) s")
    await database.close()


def asker(side):
    """A function that sends one request, and returns the JSON of the answer."""
    connection = http.client.HTTPConnection(side.url.removeprefix("http://"), timeout=10)

    def ask(method, path, value=None):
        connection.request(method, path, value and json.dumps(value), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        text = answer.read()
        if answer.status >= 300:
            raise servers.Failed(f"{side.name}: {method} {path} was answered with {answer.status}: {text.decode()}")
        return json.loads(text) if text else None
    return ask


def fill_dunlin(ask):
    for k in range(1, COUNT + 1):
        ask("PATCH", f"/v1/main/counter/{k}?wait=no", {"op": "add", "path": "/n", "value": 1})
        items = [{"op": "add", "path": f"/items/sku{s}", "value": 1} for s in range(1, SKUS + 1)]
        ask("PATCH", f"/v1/main/cart/{k}?wait=no", items)


def compare(stack, dunlin):
    """Both must give the same answers, also after a change."""
    one_more = {"op": "add", "path": "/n", "value": 1}
    for _ in range(2):
        pairs = [
            (stack("GET", "/constant"), dunlin("GET", "/constant")),
            (stack("POST", "/counter/7"), dunlin("PATCH", "/v1/main/counter/7", one_more)),
            (stack("GET", "/counter/7"), dunlin("GET", "/v1/main/counter/7")),
            (stack("GET", "/cart/7"), dunlin("GET", "/v1/main/cart/7")),
        ]
        for one, other in pairs:
            if one != other:
                raise servers.Failed(f"The two services do not give the same answer: {one} and {other}")
        stack("POST", "/cart/7", {"sku": "sku9", "quantity": 2})
        dunlin("PATCH", "/v1/main/cart/7", {"op": "add", "path": "/items/sku9", "value": 2})


# ---- measuring ------------------------------------------------------------------------------------------------------


def run_load(side, load, connections, seconds):
    """Requests per second, p50 and p99 in µs, and the CPU time of each server in µs per request."""
    script = os.path.join(servers.HERE, "load.lua")
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "-s", script, side.url, "--", side.name, load]
    before = side.cpu()
    output = subprocess.run(command, check=True, capture_output=True, text=True, timeout=seconds + 30).stdout
    after = side.cpu()
    result = json.loads(output.splitlines()[-1])
    if result["errors"] or not result["requests"]:
        raise servers.Failed(f"{side.name}, {load}: {result['errors']} errors in {result['requests']} requests")
    cpu = {name: (after[name] - before[name]) / result["requests"] * 1e6 for name in after}
    rate = result["requests"] / result["seconds"]
    return {"rate": rate, "p50": result["p50"], "p99": result["p99"], "cpu": sum(cpu.values()), **cpu}


def medians(results):
    return {key: statistics.median(one[key] for one in results) for key in results[0]}


def measure(sides, seconds, rounds):
    """A row for each load: its title, and the medians of each side."""
    for title, *loads, connections in LOADS:
        results = [[], []]
        for _ in range(rounds + 1):
            for side, load, found in zip(sides, loads, results):
                found.append(run_load(side, load, connections, seconds))
        yield title, *(medians(found[1:]) for found in results)  # the first run fills caches


# ---- the tables -----------------------------------------------------------------------------------------------------


def figure(number):
    """With three digits that count."""
    text = f"{number:.3g}"
    return f"{float(text):,.0f}" if "e" in text else text


def print_loads(rows):
    """Prints each row as soon as it was measured, and returns them all."""
    print("stack / dunlin, and how many times better dunlin is\n")
    print("| Load | Requests per second | | p50, ms | p99, ms | CPU time per request, µs | |")
    print("|---" * 7 + "|")
    done = []
    for title, stack, dunlin in rows:
        def both(key, unit=1):
            return f"{figure(stack[key] / unit)} / {figure(dunlin[key] / unit)}"
        rate, cpu = dunlin["rate"] / stack["rate"], stack["cpu"] / dunlin["cpu"]
        print(f"| {title} | {both('rate')} | **{rate:.1f}** | {both('p50', 1000)} | {both('p99', 1000)} "
              f"| {both('cpu')} | **{cpu:.1f}** |", flush=True)
        done.append((title, stack | dunlin))
    return done


def print_servers(sides, rows):
    names = [server.name for side in sides for server in side.servers]
    print("\n| CPU time per request, µs | " + " | ".join(names) + " |\n" + "|---" * (len(names) + 1) + "|")
    for title, result in rows:
        print(f"| {title} | " + " | ".join(figure(result[name]) for name in names) + " |")


def lines_of_code(files):
    """Without empty lines and comments."""
    comments = {".py": ("#", '"""'), ".sql": ("--",), ".cpp": ("//",)}
    count = 0
    for name in files:
        with open(os.path.join(servers.HERE, name)) as file:
            comment = comments[os.path.splitext(name)[1]]
            count += sum(1 for line in file if line.strip() and not line.startswith(comment))
    return count


def print_sizes(sides):
    print("\n| | " + " | ".join(side.name for side in sides) + " |\n|---|---|---|")
    cells = []
    for side in sides:
        memory = {server.name: server.memory() for server in side.servers}
        shares = ", ".join(f"{name} {size:.0f}" for name, size in memory.items())
        cells.append(f"{sum(memory.values()):.0f} MB ({shares})")
    print("| memory | " + " | ".join(cells) + " |")
    print("| lines of code | " + " | ".join(str(lines_of_code(CODE[side.name])) for side in sides) + " |")
    print("| components | " + " | ".join(COMPONENTS[side.name] for side in sides) + " |", flush=True)


def run(folder, program, seconds, rounds):
    sides = []
    try:
        sides.append(servers.start_stack(folder))
        sides.append(servers.start_dunlin(folder, program))
        stack, dunlin = map(asker, sides)
        asyncio.run(fill_stack(sides[0].database))
        fill_dunlin(dunlin)
        compare(stack, dunlin)
        rows = print_loads(measure(sides, seconds, rounds))
        print_servers(sides, rows)
        print_sizes(sides)
    finally:
        for side in sides:
            side.stop()


def end(*_):
    for one in (signal.SIGINT, signal.SIGTERM):  # a second signal must not stop the end of the servers
        signal.signal(one, signal.SIG_IGN)
    sys.exit("ended by a signal")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("program", help="the service with dunlin, compiled from service.cpp")
    parser.add_argument("--seconds", type=int, default=3, help="for each load, side and round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--folder", help="where the servers keep their data (default: beside the program)")
    wanted = parser.parse_args()
    if missing():
        print("skipped stack: not installed:", *missing())
        return 2
    for one in (signal.SIGINT, signal.SIGTERM):
        signal.signal(one, end)
    program = os.path.abspath(wanted.program)
    folder = tempfile.mkdtemp(prefix="stack-", dir=os.path.abspath(wanted.folder or os.path.dirname(program)))
    try:
        run(folder, program, wanted.seconds, wanted.rounds)
    except servers.Failed as problem:
        folder = None  # the output of the servers is kept
        print(problem, file=sys.stderr)
        return 1
    finally:
        if folder:
            shutil.rmtree(folder, ignore_errors=True)  # initdb may still be deleting its files
    return 0


if __name__ == "__main__":
    sys.exit(main())
