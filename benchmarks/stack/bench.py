"""Runs the same service on FastAPI, in C++ with Redis, and on dunlin, in turn, and prints what each needs.

See `./run bench stack`. All figures are medians. Ends with status 2 if something is not installed.
"""
import argparse
import asyncio
import glob
import http.client
import importlib.util
import json
import os
import statistics
import subprocess
import sys

import servers
from servers import figure

COUNT = 1000  # counters and carts; load.lua has the same number
SKUS = 5  # items in each cart at the start
LOADS = [  # title, load of the stack, load of the other sides, connections
    ("constant answer", "constant", "constant", 50),
    ("read", "read", "read", 50),
    ("nine reads per write", "mixed", "mixed", 50),
    ("write", "write", "write", 50),
    ("nine reads per write, saved", "mixed", "mixed_saved", 50),
    ("write, saved", "write", "write_saved", 50),
    ("write, saved, 1 connection", "write", "write_saved", 1),
]
TITLES = {"stack": "FastAPI stack", "redis": "C++ with Redis", "python": "FastAPI on dunlin", "dunlin": "dunlin"}
CODE = {"stack": ["app.py", "schema.sql"], "redis": ["redis_service.cpp"], "python": ["../python/service.py"],
        "dunlin": ["service.cpp"]}
COMPONENTS = {"stack": "3: FastAPI, PostgreSQL, Redis", "redis": "2: the service, Redis", "python": "1", "dunlin": "1"}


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


def fill_python(ask):
    for k in range(1, COUNT + 1):
        ask("POST", f"/counter/{k}?wait=no")
        for s in range(1, SKUS + 1):
            ask("POST", f"/cart/{k}?wait=no", {"sku": f"sku{s}", "quantity": 1})


def fill_service(ask):
    """For dunlin and for the service with Redis, which have the same routes."""
    for k in range(1, COUNT + 1):
        ask("PATCH", f"/v1/main/counter/{k}?wait=no", {"op": "add", "path": "/n", "value": 1})
        for s in range(1, SKUS + 1):
            ask("PATCH", f"/v1/main/cart/{k}?wait=no", {"op": "add", "path": f"/items/sku{s}", "value": 1})


def answers(side):
    """What the side answers to some requests, before and after a change."""
    ask, found = asker(side), []
    for _ in range(2):
        if side.name in ("stack", "python"):
            found += [ask("GET", "/constant"), ask("POST", "/counter/7"), ask("GET", "/counter/7"),
                      ask("GET", "/cart/7")]
            ask("POST", "/cart/7", {"sku": "sku9", "quantity": 2})
        else:
            found += [ask("GET", "/constant"),
                      ask("PATCH", "/v1/main/counter/7", {"op": "add", "path": "/n", "value": 1}),
                      ask("GET", "/v1/main/counter/7"), ask("GET", "/v1/main/cart/7")]
            ask("PATCH", "/v1/main/cart/7", {"op": "add", "path": "/items/sku9", "value": 2})
    return found


def compare(sides):
    expected = answers(sides[-1])
    for side in sides[:-1]:
        if (found := answers(side)) != expected:
            raise servers.Failed(f"{TITLES[side.name]} and dunlin do not give the same answers: {found} and {expected}")


# ---- measuring ------------------------------------------------------------------------------------------------------


def run_load(side, load, connections, seconds):
    """Requests per second, p50 and p99 in µs, and the CPU time of each server in µs per request."""
    script = os.path.join(servers.HERE, "load.lua")
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "-s", script, side.url, "--", side.name, load]
    if side.name == "redis":  # as durable as dunlin is in this load
        side.primary.set("appendfsync", "always" if load.endswith("_saved") else "everysec")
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
    """A row for each load: its title, and the medians by the name of the side."""
    for title, stack_load, load, connections in LOADS:
        results = {side.name: [] for side in sides}
        for _ in range(rounds + 1):
            for side in sides:
                own_load = stack_load if side.name == "stack" else load
                results[side.name].append(run_load(side, own_load, connections, seconds))
        row = {name: medians(found[1:]) for name, found in results.items()}  # the first run fills caches
        rates = ", ".join(f"{TITLES[name]} {figure(result['rate'])}" for name, result in row.items())
        print(f"  {title}, per second: {rates}", file=sys.stderr, flush=True)
        yield title, row


# ---- the tables -----------------------------------------------------------------------------------------------------


def print_loads(name, rows, ours="dunlin"):
    """Compares one side with dunlin. Bold numbers say how many times better dunlin is."""
    print(f"| {TITLES[name]} / {TITLES[ours]} | Requests per second | | p50, ms | p99, ms | CPU time per request, µs | |")
    print("|---" * 7 + "|")
    for title, row in rows:
        other, dunlin = row[name], row[ours]

        def both(key, unit=1):
            return f"{figure(other[key] / unit)} / {figure(dunlin[key] / unit)}"
        rate, cpu = dunlin["rate"] / other["rate"], other["cpu"] / dunlin["cpu"]
        print(f"| {title} | {both('rate')} | **{rate:.1f}** | {both('p50', 1000)} | {both('p99', 1000)} "
              f"| {both('cpu')} | **{cpu:.1f}** |")
    print()


def print_servers(sides, rows):
    columns = [(side.name, server.name) for side in sides for server in side.servers]
    print("| CPU time per request, µs | " + " | ".join(server for _, server in columns) + " |")
    print("|---" * (len(columns) + 1) + "|")
    for title, row in rows:
        print(f"| {title} | " + " | ".join(figure(row[side][server]) for side, server in columns) + " |")


def lines_of_code(files):
    """Without empty lines and comments."""
    comments = {".py": ("#", '"""'), ".sql": ("--",), ".cpp": ("//",)}
    count = 0
    for name in files:
        with open(os.path.join(servers.HERE, name)) as file:
            comment = comments[os.path.splitext(name)[1]]
            count += sum(1 for line in file if line.strip() and not line.lstrip().startswith(comment))
    return count


def print_sizes(sides):
    print("\n| | " + " | ".join(TITLES[side.name] for side in sides) + " |\n" + "|---" * (len(sides) + 1) + "|")
    cells = []
    for side in sides:
        memory = {server.name: server.memory() for server in side.servers}
        shares = ", ".join(f"{name} {size:.0f}" for name, size in memory.items())
        cells.append(f"{sum(memory.values()):.0f} MB ({shares})")
    print("| memory | " + " | ".join(cells) + " |")
    print("| lines of code | " + " | ".join(str(lines_of_code(CODE[side.name])) for side in sides) + " |")
    print("| components | " + " | ".join(COMPONENTS[side.name] for side in sides) + " |", flush=True)


def run(folder, wanted):
    sides = []  # dunlin is the last
    try:
        sides.append(servers.start_stack(folder))
        if wanted.redis_service:
            sides.append(servers.start_redis_service(folder, wanted.redis_service))
        if wanted.python:
            sides.append(servers.start_python(folder))
        sides.append(servers.start_dunlin(folder, wanted.program))
        asyncio.run(fill_stack(sides[0].database))
        for side in sides[1:]:
            (fill_python if side.name == "python" else fill_service)(asker(side))
        compare(sides)
        rows = list(measure(sides, wanted.seconds, wanted.rounds))
        print("Bold numbers say how many times better dunlin is.\n")
        for side in sides[:-1]:
            print_loads(*(("stack", rows, "python") if side.name == "python" else (side.name, rows)))
        print_servers(sides, rows)
        print_sizes(sides)
    finally:
        for side in sides:
            side.stop()


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("program", type=os.path.abspath, help="the service with dunlin, compiled from service.cpp")
    parser.add_argument("--redis-service", type=os.path.abspath, metavar="PROGRAM",
                        help="compiled from redis_service.cpp; without it, that side is left out")
    parser.add_argument("--python", action="store_true", help="also FastAPI on dunlin; needs the package dunlin")
    parser.add_argument("--seconds", type=int, default=3, help="for each load, side and round")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--folder", help="where the servers keep their data (default: beside the program)")
    wanted = parser.parse_args()
    if missing():
        print("skipped stack: not installed:", *missing())
        return 2
    parent = wanted.folder or os.path.dirname(wanted.program)
    return servers.run_in_folder("stack-", parent, lambda folder: run(folder, wanted))


if __name__ == "__main__":
    sys.exit(main())
