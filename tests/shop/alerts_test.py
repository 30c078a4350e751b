"""No rule of deploy/alerts.yaml fires for a healthy single machine, and the rules do fire for a cluster in trouble.

    alerts_test.py DUNLIN

The test scrapes real nodes once a second, and lets promtool evaluate the rules on these samples. The last scrape is
repeated for half an hour, which is longer than any rule waits.
"""

import json
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from shop_test import expect, wait_for

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "soak"))
from processes import PATIENCE, Node, clean_environment, run_tool

TOP = Path(__file__).resolve().parents[2]
DUNLIN = Path(sys.argv[1]).resolve()
PROMTOOL = shutil.which("promtool") or shutil.which(TOP / "build/tools/promtool")
HALF_AN_HOUR = 1800
FOUNDING_SECONDS = 60
SHARDED = ("--sharded", "devices:4:3")


def series_of(text, **labels):
    """The samples of one scrape, by series. The labels are those that Prometheus or a Python folder would add."""
    added = ",".join(f'{name}="{value}"' for name, value in {"job": "dunlin", "instance": "one", **labels}.items())
    samples = re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", text, re.MULTILINE)
    return {f"{name}{{{own}{',' if own else ''}{added}}}": value for name, own, value in samples}


def expect_alerts(what, scrapes, wanted=()):
    """Exactly the wanted alerts fire at some time."""
    series = [
        {"series": name, "values": " ".join(one.get(name, "stale") for one in scrapes)} for name in set().union(*scrapes)
    ]
    for one in series:
        if last := scrapes[-1].get(one["series"]):
            one["values"] += f" {last}+0x{HALF_AN_HOUR}"
    fired = {
        "expr": 'group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1d]))',
        "eval_time": f"{len(scrapes) + HALF_AN_HOUR}s",
        "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in wanted],
    }
    rules = {
        "rule_files": [str(TOP / "deploy/alerts.yaml")],
        "evaluation_interval": "1s",
        "tests": [{"interval": "1s", "input_series": series, "promql_expr_test": [fired]}],
    }
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump(rules, file)
        file.flush()
        done = subprocess.run([PROMTOOL, "test", "rules", file.name], capture_output=True, text=True, check=False)
    expect(done.returncode == 0, f"{what}: {done.stdout}{done.stderr}")


class Server(Node):
    def __init__(self, number, folder):
        super().__init__(number, folder)
        self.address, self.scrapes = f"127.0.0.1:{self.port}", []
        self.environment = clean_environment() | {"DUNLIN_DATA": str(self.folder / "data.db"), "DUNLIN_LISTEN": self.address}

    def serve(self, *options, **variables):
        command = [DUNLIN, "serve", "--anonymous", "--types", TOP / "deploy/types.json", "--http", f"127.0.0.1:{self.web_port}", *options]
        self.launch(command, self.environment | {f"DUNLIN_{name.upper()}": value for name, value in variables.items()})
        wait_for("the first scrape", lambda: self.check_alive() or self.ask("GET", "/metrics")[0] == 200)

    def metrics(self):
        status, text = self.ask("GET", "/metrics")
        expect(status == 200, text)
        return text

    def scrape_until(self, pattern):
        """Also scrapes for ten more seconds, in which late alarms would show."""
        deadline = time.monotonic() + FOUNDING_SECONDS + PATIENCE
        while not re.search(pattern, text := self.metrics(), re.MULTILINE):
            expect(time.monotonic() < deadline, f"no {pattern} in {text}")
            self.scrape()
        for _ in range(10):
            self.scrape()

    def scrape(self):
        self.scrapes.append(series_of(self.metrics()))
        time.sleep(1 - time.monotonic() % 1)

    def must(self, method, path, body=None):
        status, text = self.ask(method, path, body)
        expect(200 <= status < 300, f"{method} {path}: {status} {text}")

    def is_healthy(self):
        return run_tool(DUNLIN, clean_environment(), "health", self.address)[0] == 0


def check_plain(server):
    server.serve()
    server.scrape_until("^dunlin_ready 1")
    expect_alerts("a node without settings", server.scrapes)
    safe, exposed = (server.scrapes[-1] | series_of(f"dunlin_one_loss_away {value}") for value in (0, 1))
    expect_alerts("a rollout of eight minutes", [exposed] * 480 + [safe])
    expect_alerts("a cluster that stays one loss away", [exposed], ["DunlinOneLossAway"])
    behind = server.scrapes[-1] | series_of("dunlin_archive_lag_seconds 90\ndunlin_archive_failing 1")
    expect_alerts("an archive that fails", [behind], ["DunlinArchiveBehind", "DunlinArchiveFails"])


def check_busy(server, **variables):
    """A machine with decisions and shards: its first start, and a restart."""
    for _ in range(2):
        server.end(signal.SIGTERM)
        server.serve("--decisions", *SHARDED, **variables)
        server.scrape_until("^dunlin_ready 1")
        server.must("POST", "/v1/dunlin.sequences/orders/next")
        for space in ("main", "devices"):
            server.must("PATCH", f"/v1/{space}/page/home", {"op": "add", "path": "/visits", "value": 1})
        server.scrape_until("^dunlin_decision_voters 1")
        expect(server.is_healthy(), f"the machine with {variables} is not healthy")
    expect_alerts(f"a single machine with {variables}", server.scrapes)


def check_disposable(server):
    """The founding is no trouble, unless an earlier cluster is lost or the wait does not end."""
    check_busy(server, disposable="1", expect="1", join=server.address)
    earlier = {name.replace('instance="one"', 'instance="earlier"'): value for name, value in server.scrapes[-1].items()}
    expect_alerts("an empty cluster in place of another", [earlier] * 600 + server.scrapes, ["DunlinAlarm"])
    expect_alerts("a node that finds no cluster", server.scrapes[:5], ["DunlinNotCaughtUp", "DunlinNotFounded"])


def check_many_shards(server):
    server.serve("--sharded", "devices:4096:3")
    for key in range(200):
        server.must("PATCH", f"/v1/devices/page/{key}", {"op": "add", "path": "/visits", "value": 1})
    server.scrape_until('space="dunlin.others"')
    expect(len(server.metrics()) < 60_000, f"/metrics has {len(server.metrics())} bytes")
    expect_alerts("a machine with 4,096 shards", server.scrapes)


def check_two(first, second):
    """Two nodes have too few copies if they are two machines, but not as the workers of one."""
    first.serve(*SHARDED)
    second.serve(*SHARDED, join=first.address)
    first.must("PATCH", "/v1/devices/page/home", {"op": "add", "path": "/visits", "value": 1})
    for server in (first, second):
        server.scrape_until("^dunlin_peer_linked.* 1")
        wait_for("a healthy cluster", server.is_healthy)
    workers = series_of(first.metrics(), worker=0) | series_of(second.metrics(), worker=1)
    expect_alerts("a machine with two workers", [workers])
    second.end(signal.SIGKILL)
    wait_for("the end of the link", lambda: re.search("^dunlin_peer_linked.* 0", first.metrics(), re.MULTILINE))
    expect_alerts("a lost machine", [series_of(first.metrics())], ["DunlinTooFewCopies"])


if not PROMTOOL:
    print("skipped the alerts: install promtool, for example with ./run tools")
    sys.exit(77)
with tempfile.TemporaryDirectory() as temporary:
    plain, founder, disposable, large, one, other = servers = [Server(number, Path(temporary)) for number in range(6)]
    try:
        with ThreadPoolExecutor(5) as pool:
            checks = [
                pool.submit(check_plain, plain),
                pool.submit(check_busy, founder, founders=founder.address),
                pool.submit(check_disposable, disposable),
                pool.submit(check_many_shards, large),
                pool.submit(check_two, one, other),
            ]
        failures = [repr(check.exception()) for check in checks if check.exception()]
        expect(not failures, "\n".join(failures))
    finally:
        for started in servers:
            if started.process:
                started.process.kill()
                started.process.wait()
print("the alerts are silent for a healthy single machine")
