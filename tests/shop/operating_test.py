"""Runs the commands of docs/operating/cluster.md and backups.md against three processes of the shop, while customers buy.

    operating_test.py SHOP DUNLIN

After a failure, the files and logs are kept.
"""

import itertools
import json
import os
import pty
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from shop_test import PATIENCE, Failure, Node, ask, expect, wait_for

DOCS = Path(__file__).resolve().parents[2] / "docs/operating"
MANUAL = (DOCS / "cluster.md").read_text() + (DOCS / "backups.md").read_text()
FIRST = "127.0.0.1:7710"
SHOP, DUNLIN = (Path(program).resolve() for program in sys.argv[1:])


def commands_under(heading):
    section = re.split(r"^#+ ", MANUAL.split(f"# {heading}\n")[1], flags=re.MULTILINE)[0]
    return re.findall(r"```sh\n(.*?)```", section, re.DOTALL)


class Operator:
    def __init__(self, folder):
        self.folder = folder
        self.all = [Node(number, folder) for number in range(6)]
        self.nodes, (self.member, self.staging, self.second) = self.all[:3], self.all[3:]
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")}
        self.environment["PATH"] = f"{DUNLIN.parent}:{os.environ['PATH']}"
        self.calm = threading.Event()
        self.cookie = ""
        self.orders = []
        self.answers = 0

    def shell(self, script, status=0):
        """Returns the output; or the errors, if the script is meant to fail."""
        connect = commands_under("Connect the tool")[0].replace(FIRST, address(self.nodes[0]))
        script = connect + script.replace(FIRST, address(self.staging))  # only the restored cluster is named again
        done = subprocess.run(
            ["bash", "-e", "-c", script],
            cwd=self.folder,
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=5 * PATIENCE,
            check=False,
        )
        expect(done.returncode == status, f"{script}\nended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stderr if status else done.stdout

    def dunlin(self, words):
        return json.loads(self.shell(f"dunlin {words}"))

    def follow(self, heading, block=0):
        before = self.answers
        print(heading, flush=True)
        output = self.shell(commands_under(heading)[block])
        wait_for("the next customer", lambda: self.calm.is_set() or self.answers > before)
        return output

    def on_terminal(self, *words):
        ours, theirs = pty.openpty()
        settings = {"DUNLIN_ADDRESS": address(self.nodes[0]), "DUNLIN_KEY_FILE": "cluster.key"}
        subprocess.run([DUNLIN, *words], cwd=self.folder, env=settings, stdout=theirs, check=True, timeout=PATIENCE)
        shown = os.read(ours, 1 << 16).decode()
        os.close(ours)
        os.close(theirs)
        return shown

    def start(self, node, join, data=None):
        environment = self.environment | {
            "DUNLIN_NAME": node.name,
            "DUNLIN_DATA": str(data or node.folder / "data.db"),
            "DUNLIN_LISTEN": address(node),
            "DUNLIN_JOIN": ",".join(map(address, join)),
            "DUNLIN_KEY_FILE": str(self.folder / "cluster.key"),
        }
        with node.log.open("a") as log:
            command = [SHOP, f"127.0.0.1:{node.web_port}"]
            node.process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
        wait_for(f"the start of {node.name}", lambda: node.check_alive() or node.ask("GET", "/readyz")[0] == 200)

    def check_out(self, node, number):
        return ask(node, "/checkout", {"id": str(number), "cart": {"tea": 1}}, self.cookie, PATIENCE)

    def keep_buying(self):
        """No request may fail, whatever the operator does."""
        for number in itertools.count():
            if self.calm.wait(0.005):
                return
            node, buys = self.nodes[number % 3], number % 50 == 0 and len(self.orders) < 150
            wish = {"good": "mug", "amount": number % 9}
            answer = self.check_out(node, number) if buys else ask(node, "/cart", wish, self.cookie, PATIENCE)
            expect(answer.status == 200, f"{node.name} has answered {answer}")
            self.orders += [answer.body["number"]] if buys else []
            self.answers += 1

    def files_with(self, text):
        return [f for node in self.nodes for f in node.folder.iterdir() if text.encode() in f.read_bytes()]

    def open_the_shop(self):
        self.shell("dunlin key new cluster.key")
        for node in self.nodes:
            self.start(node, self.nodes)
        wait_for("the first delivery", lambda: ask(self.nodes[0], "/goods").body == {"mug": 100, "tea": 200})
        account = {"email": "buyer@example.org", "password": "long enough"}
        self.cookie = ask(self.nodes[0], "/sign-up", account, timeout=PATIENCE).cookie
        for node in self.nodes:
            wait_for("the session", lambda node=node: ask(node, "/me", cookie=self.cookie).status == 200)

    def look(self):
        self.shell("dunlin help backup")
        expect("ada@example.org" in self.follow("Look at the data"), "ada is missing")
        self.follow("Who is there")
        self.shell("""echo '{"key": "odd"}' | dunlin import - --type customer""")
        for name in ("12345", "true", "\x1b[2J"):
            expect(self.dunlin(f"set customer odd email set '{name}'")["email"] == name, f"{name} is no name")
        expect("not UTF-8" in self.shell(r"dunlin set customer odd email set $'\xe9'", 1), "Latin-1 is not named")
        expect(self.shell("dunlin ls customer od") == '"odd"\n' and self.dunlin("count customer") == 3, "wrong keys")
        expect("\x1b[2J" not in self.on_terminal("ls", "customer"), "a value controls the terminal")
        expect("map<string, latest<int>>" in self.on_terminal("schema"), "types have no names")
        expect("digest" in self.shell("dunlin status") and "digest" not in self.on_terminal("status"), "no quick form")
        self.shell("dunlin key new --help; test ! -e ./--help; dunlin key new | grep -q dunlin-key-1; dunlin --version")
        completed = self.shell(
            "source <(dunlin completion bash); COMP_WORDS=(dunlin imp) COMP_CWORD=1; _dunlin; echo $COMPREPLY"
        )
        expect(completed == "import\n", f"bash completes imp to {completed}")

    def move_data(self):
        self.follow("Export and import")
        expect(self.dunlin("get customer bob")["email"] == "bob@example.org", "bob was not imported")
        (self.folder / "bad.csv").write_text('key,cart\nfine,"{""mug"":1}"\nwrong,"{""mug"":""x""}"\n')
        expect("line 3, column 2" in self.shell("dunlin import bad.csv --type customer", 1), "the row is not named")
        expect(self.dunlin("count customer fine") == 0, "a part of a bad file was imported")
        (self.folder / "many.csv").write_text("id,email\n" + "".join(f"u{k},={k}\n" for k in range(3000)))
        self.shell("head -1001 many.csv | dunlin import - --type customer")
        counts = self.dunlin("import many.csv --type customer")
        expect((counts["created"], counts["skipped"]) == (2000, 1000), f"the second import says {counts}")
        for file in ("x.csv", "x.jsonl"):
            values = self.shell("dunlin set customer u7 cart/tea set 2 , password_hash set 'a \"b\"'")
            self.shell(f"dunlin export {file} --type customer; dunlin erase customer u7")
            expect(self.dunlin(f"import {file} --type customer")["created"] == 1, f"{file} has not brought u7 back")
            expect(self.dunlin("get customer u7") == json.loads(values), f"{file} has changed u7")

    def erase_and_change_keys(self):
        expect(len(self.files_with("bob@example.org")) >= 3, "the test does not find what it looks for")
        self.shell("dunlin backup shop.backup")
        self.follow("Erase for good")
        expect(self.dunlin("purge --cancel") == {"cancelled": False}, "a purge that has ended was cancelled")
        expect(not self.files_with("bob@example.org"), f"bob is in {self.files_with('bob@example.org')}")
        revert = commands_under("Bring back erased objects")[0].partition("#")[0]
        expect("add --yes" in self.shell(revert, 3), "a revert without a terminal does not say how to confirm it")
        expect(self.dunlin("count customer bob") == 0, "bob is back, although nobody has confirmed it")
        self.shell(f"{revert} --yes")
        expect(self.dunlin("get customer bob")["email"] == "bob@example.org", "bob is not back")
        steps = [json.loads(line) for line in self.follow("Replace the cluster key").splitlines()]
        expect(len(steps) == 3, f"the steps have printed {steps}")
        expect("wrong_key" in self.shell("dunlin members --key-file old.key", 1), "the old key still works")
        status = self.dunlin("status --quick")
        used = [one["key"] for one in status["links"] if not one["tool"]]
        expect(used == status["keys"] * 2, f"the links have the keys {used}")

    def back_up(self):
        saved = list(self.orders)
        self.follow("Make a backup")
        self.shell("head -c 20000 shop.backup > cut.backup; dunlin verify cut.backup", 1)
        self.shell("dunlin restore cut.backup cut.db --member", 1)
        expect(not list(self.folder.glob("cut.db*")), "a failed restore has left a file")
        self.follow("Restore a member")
        self.start(self.member, self.nodes, self.folder / "member" / "data.db")
        self.shell(f"""echo '{{"key": "cy"}}' | dunlin import {address(self.member)} - --type customer""")
        wait_for("the write of the new member", lambda: self.dunlin("count customer cy"))
        return saved

    def stage(self, saved):
        self.follow("Restore a new cluster")
        self.start(self.staging, [], self.folder / "new1" / "data.db")
        self.start(self.second, [self.staging])
        orders = ask(self.second, "/me", cookie=self.cookie, timeout=PATIENCE).body["orders"]
        expect(set(orders) >= set(saved[:-1]), f"staging has the orders {orders} of {saved}")
        number = self.check_out(self.second, "staging").body["number"]
        expect(int(number) > 1 << 32, f"the order number {number} has not jumped")
        roster = self.dunlin(f"status {address(self.staging)} --quick")["roster"]
        expect({one["name"] for one in roster} <= {self.staging.name, self.second.name}, f"dead members: {roster}")

        def logs():
            return self.staging.log.read_text() + self.second.log.read_text()

        self.second.end(signal.SIGTERM)
        self.start(self.second, [self.staging, *self.nodes])
        wait_for("the refusal of production", lambda: "other_cluster" in logs())
        wait_for("the alarm of the pause", lambda: "are paused" in logs())
        expect("mail order" not in logs(), "staging has sent a mail")
        self.follow("Restore a new cluster", -1)
        wait_for("the mail of staging", lambda: f"mail order-{number}" in logs())
        expect(number not in ask(self.nodes[0], "/me", cookie=self.cookie).body["orders"], "production has the order")

    def run(self):
        self.open_the_shop()
        with ThreadPoolExecutor(1) as pool:
            customer = pool.submit(self.keep_buying)
            try:
                self.look()
                self.move_data()
                self.erase_and_change_keys()
                self.stage(self.back_up())
            finally:
                self.calm.set()
                customer.result()
        for node in self.nodes:
            wait_for("all orders", lambda n=node: {*ask(n, "/me", cookie=self.cookie).body["orders"]} == {*self.orders})
        self.shell("dunlin verify")
        for node in self.all:
            node.end(signal.SIGTERM)
        print(f"{self.answers} requests with {len(self.orders)} orders were answered meanwhile")


def address(node):
    return f"127.0.0.1:{node.port}"


def main():
    folder = Path(tempfile.mkdtemp(prefix="dunlin-operating-"))
    operator = Operator(folder)
    try:
        operator.run()
    except Failure as failure:
        print(f"FAILED: {failure}\nThe files and logs are in {folder}")
        return 1
    finally:
        for node in operator.all:
            if node.process:
                node.process.kill()
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
