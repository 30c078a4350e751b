"""Three processes of examples/shop sell their stock while they are killed, paused and cut off. Needs Linux.

    shop_test.py SHOP [SEED]

The seed chooses the faults and the orders, but not their timing. After a failure, the files and logs are kept.
"""

import http.client
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "soak"))
from processes import NO_ANSWER, PATIENCE, Failure, Node
from relays import Relays, owner_of

STOCK = {"mug": 100, "tea": 200}
FAULTS = ["kill", "cut", "kill", "pause", "kill", "hold", "kill all"]
BUYERS = 4
Cart = dict[str, int]


@dataclass
class Answer:
    status: int
    body: Any = None
    cookie: str = ""


def ask(node: Node, path: str, body: Any = None, cookie: str = "", timeout: float = 3) -> Answer:
    connection = http.client.HTTPConnection("127.0.0.1", node.web_port, timeout)
    try:
        if body is None:
            connection.request("GET", path, headers={"Cookie": cookie})
        else:
            connection.request("POST", path, json.dumps(body).encode(), {"Cookie": cookie})
        answer = connection.getresponse()
        return Answer(answer.status, json.loads(answer.read()), answer.getheader("Set-Cookie", "").split(";")[0])
    except (OSError, http.client.HTTPException):
        return Answer(NO_ANSWER)
    finally:
        connection.close()


def expect(good: object, complaint: str) -> None:
    if not good:
        raise Failure(complaint)


def wait_for(what: str, attempt: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + PATIENCE
    while not (result := attempt()):
        expect(time.monotonic() < deadline, f"waited {PATIENCE} s for {what}")
        time.sleep(0.1)
    return result


def describe(cart: Cart) -> str:
    return ", ".join(f"{amount} {good}" for good, amount in sorted(cart.items()))


class Shop:
    """The nodes reach each other only through relays."""

    def __init__(self, program: str, folder: Path) -> None:
        self.program = program
        self.nodes = [Node(number, folder) for number in range(3)]
        self.relays = Relays([node.port for node in self.nodes], lambda _, port: owner_of(port, self.nodes))

    def start(self, node: Node) -> None:
        addresses = [f"127.0.0.1:{port}" for port in self.relays.ports]
        environment = {name: value for name, value in os.environ.items() if not name.startswith("DUNLIN_")} | {
            "DUNLIN_NAME": node.name,
            "DUNLIN_DATA": str(node.folder / "data.db"),
            "DUNLIN_LISTEN": f"127.0.0.1:{node.port}",
            "DUNLIN_ANNOUNCE": addresses.pop(node.number),
            "DUNLIN_JOIN": ",".join(addresses),
        }
        command = [self.program, f"127.0.0.1:{node.web_port}"]
        with node.log.open("a") as log:
            node.process = subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(f"the start of {node.name}", lambda: node.check_alive() or node.ask("GET", "/livez")[0] == 200)

    def wait_until_all_decide(self) -> None:
        for node in self.nodes:
            wait_for(f"decisions at {node.name}", lambda node=node: ask(node, "/goods").status == 200)

    def printed(self, pattern: str) -> list[Any]:
        return re.findall(pattern, "".join(node.log.read_text() for node in self.nodes), re.MULTILINE)

    def close(self) -> None:
        for node in self.nodes:
            if node.process:
                node.process.kill()
                node.process.wait()
        self.relays.close()


class Test:
    def __init__(self, shop: Shop, seed: int) -> None:
        self.shop, self.nodes, self.random = shop, shop.nodes, random.Random(seed)
        self.pool = ThreadPoolExecutor(64)
        self.calm = threading.Event()
        self.cookies: dict[str, str] = {}  # of the buyers, by address
        self.sign_ups: dict[str, list[Future[Answer]]] = {}  # by address: one at each node
        self.answers: list[tuple[str, str, Cart, Answer]] = []  # of all checkouts: address, id, cart, answer

    def sign_up_everywhere(self, email: str) -> None:
        """Each node gets another password, and one gets another spelling."""
        spellings = [email, email.upper(), email]
        self.sign_ups[email] = [
            self.pool.submit(ask, node, "/sign-up", {"email": name, "password": f"secret {node.name}"}, timeout=20)
            for node, name in zip(self.nodes, spellings, strict=True)
        ]

    def new_checkout(self) -> tuple[str, str, Cart]:
        goods = self.random.choice([["mug"], ["tea"], ["mug", "tea"]])
        cart = {good: self.random.randint(1, STOCK[good] // 100) for good in goods}
        return self.random.choice(list(self.cookies)), str(self.random.getrandbits(64)), cart

    def send(self, node: Node, email: str, checkout: str, cart: Cart) -> bool:
        """Returns whether the outcome is known."""
        answer = ask(node, "/checkout", {"id": checkout, "cart": cart}, self.cookies[email])
        expect(answer.status in (200, 409, 401, 503, 504, NO_ANSWER), f"a checkout got {answer}")
        self.answers.append((email, checkout, cart, answer))
        return answer.status in (200, 409)

    def buy(self, *checkout: Any) -> None:
        """Sends one checkout to two nodes at once, until one of them answers."""

        def attempt() -> bool:
            sent = [self.pool.submit(self.send, node, *checkout) for node in self.random.sample(self.nodes, 2)]
            return sum(one.result() for one in sent) > 0

        wait_for("the outcome of a checkout", attempt)

    def keep_buying(self) -> None:
        while not self.calm.wait(self.random.uniform(0, 0.6)):
            self.buy(*self.new_checkout())

    def inject(self, fault: str, node: Node) -> None:
        """The fault begins in the middle of some checkouts, which nobody repeats."""
        given_up = []
        for _ in range(8):
            given_up.append(self.pool.submit(self.send, node, *self.new_checkout()))
            time.sleep(self.random.uniform(0, 0.004))
        if fault.startswith("kill"):
            victims = self.nodes if fault == "kill all" else [node]
            for victim in victims:
                victim.end(signal.SIGKILL)
            time.sleep(2)
            for victim in victims:
                self.shop.start(victim)
        elif fault == "pause":
            node.pause(True)
            time.sleep(7)  # longer than an ownership lasts
            node.pause(False)
        else:
            ways = [(a, b) for a in range(3) for b in range(3) if node.number in (a, b)]
            self.shop.relays.set_rules(dict.fromkeys(ways, "cut" if fault == "cut" else "hold"))
            time.sleep(6)
            expect(ask(node, "/goods", timeout=1).status != 200, f"{node.name} decides although it is cut off")
            self.shop.relays.set_rules({})
        for one in given_up:
            one.result()
        self.shop.wait_until_all_decide()

    def orders(self, node: Node) -> list[tuple[str, str, str]]:
        """The number, the address and the items of each order that this node shows."""
        found = []
        for email, cookie in self.cookies.items():
            me = wait_for(f"{email} at {node.name}", lambda c=cookie: ask(node, "/me", cookie=c).body)
            expect("orders" in me, f"{node.name} does not know {email}: {me}")
            found += [(number, email, items) for number, items in me["orders"].items()]
        return sorted(found)

    def sold(self) -> Cart:
        total: Counter[str] = Counter()
        for _, _, items in self.orders(self.nodes[0]):
            for amount, good in re.findall(r"(\d+) (\w+)", items):
                total[good] += int(amount)
        expect(all(total[good] <= STOCK[good] for good in STOCK), f"sold {total} of {STOCK}")
        return dict(total)

    def buy_the_rest(self) -> bool:
        """Several buyers want more than is left. Returns whether everything is sold."""
        left = ask(self.nodes[0], "/goods")
        if left.status != 200:
            return False
        wishes = [{good: min(99, (amount + 2) // 3)} for good, amount in left.body.items() if amount] * BUYERS
        for one in [self.pool.submit(self.buy, *self.new_checkout()[:2], cart) for cart in wishes]:
            one.result()
        return not wishes and self.sold() == STOCK

    def open_the_shop(self) -> None:
        for node in self.nodes:
            self.shop.start(node)
        wait_for("the first delivery", lambda: ask(self.nodes[0], "/goods").body == STOCK)
        self.shop.wait_until_all_decide()
        for k in range(BUYERS):
            email = f"<b>buyer{k}@example.org"
            made = ask(self.nodes[k % 3], "/sign-up", {"email": email, "password": "long enough"}, timeout=PATIENCE)
            expect(made.status == 200, f"a sign-up got {made}")
            self.cookies[email] = made.cookie

    def check_requests(self) -> None:
        node, cookie = self.nodes[0], next(iter(self.cookies.values()))
        for path, body in [
            ("/sign-up", {"email": "a@b\nmail order-1", "password": "long enough"}),
            ("/sign-up", {"email": "a@b", "password": "short"}),
            ("/sign-up", []),
            ("/cart", {"good": "gold", "amount": 1}),
            ("/checkout", {"id": "1", "cart": {"tea": -1}}),
            ("/checkout", {"id": "1", "cart": {}}),
        ]:
            expect(ask(node, path, body, cookie).status == 400, f"{path} accepts {body}")
        expect(ask(node, "/checkout", {"id": "1", "cart": {"tea": 1}}).status == 401, "a stranger can order")
        expect(ask(node, "/v1/main/customer", cookie=cookie).status == 403, "a customer can list the accounts")
        me = ask(node, "/cart", {"good": "tea", "amount": 2}, cookie).body
        expect(me["cart"] == {"tea": 2} and "password_hash" not in me, f"the cart shows {me}")

    def check_accounts(self) -> None:
        for email, sign_ups in self.sign_ups.items():
            accounts = set()
            for node, sign_up in zip(self.nodes, sign_ups, strict=True):
                made, other = sign_up.result(), self.nodes[(node.number + 1) % 3]
                entered = ask(other, "/log-in", {"email": email, "password": f"secret {node.name}"}, timeout=PATIENCE)
                allowed = {200: [200], 409: [401]}.get(made.status, [200, 401])
                expect(entered.status in allowed, f"{email}: the sign-up got {made}, and the log-in {entered}")
                accounts |= {one.body["id"] for one in (made, entered) if one.status == 200}
            expect(len(accounts) <= 1, f"{email} has the accounts {accounts}")
            expect(accounts or all(one.result().status != 409 for one in sign_ups), f"{email} is taken by nobody")

    def check_orders(self) -> None:
        orders = self.orders(self.nodes[0])
        wait_for("equal orders on all nodes", lambda: all(self.orders(node) == orders for node in self.nodes))
        expect(len({number for number, _, _ in orders}) == len(orders), "two orders have one number")
        outcomes: dict[str, str | None] = {}
        for email, checkout, cart, answer in self.answers:
            if answer.status in (200, 409):
                number = answer.body.get("number")
                expect(outcomes.setdefault(checkout, number) == number, f"checkout {checkout} has two outcomes")
                expect(not number or (number, email, describe(cart)) in orders, f"order {number} is lost")
        numbers = [number for number in outcomes.values() if number]
        expect(len(set(numbers)) == len(numbers), "two checkouts got one number")

        def mails() -> list[tuple[str, str, str]]:
            return self.shop.printed(r"^mail order-(\d+) to (\S+): we will send you (.*)$")

        wait_for("a mail for each order", lambda: set(mails()) >= set(orders))
        expect(set(mails()) == set(orders), f"mails without an order: {set(mails()) - set(orders)}")
        print(f"{len(orders)} orders, {len(mails())} mails, {len(outcomes) - len(numbers)} refused checkouts")
        print("answers to checkouts:", dict(Counter(answer.status for *_, answer in self.answers)))
        print("answers to sign-ups:", dict(Counter(one.result().status for s in self.sign_ups.values() for one in s)))

    def run(self) -> None:
        self.open_the_shop()
        self.check_requests()
        buyers = [self.pool.submit(self.keep_buying) for _ in range(2)]
        victims = self.random.sample(self.nodes, 3)
        for k, fault in enumerate(FAULTS):
            print(f"{fault}: {victims[k % 3].name}, after selling {self.sold()}", flush=True)
            self.sign_up_everywhere(f"guest{k}@example.org")
            time.sleep(self.random.uniform(0.1, 1))
            self.inject(fault, victims[k % 3])
        self.calm.set()
        for buyer in buyers:
            buyer.result()
        wait_for("the sale of the whole stock", self.buy_the_rest)
        self.check_accounts()
        self.check_orders()
        for node in self.nodes:
            node.end(signal.SIGTERM)


def main() -> int:
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    folder = Path(tempfile.mkdtemp(prefix="dunlin-shop-"))
    shop = Shop(sys.argv[1], folder)
    test = Test(shop, seed)
    try:
        test.run()
    except Failure as failure:
        print(f"FAILED with seed {seed}: {failure}\nThe files and logs are in {folder}")
        return 1
    finally:
        test.calm.set()
        shop.close()
    shutil.rmtree(folder)
    print("sold exactly the stock")
    return 0


if __name__ == "__main__":
    sys.exit(main())
