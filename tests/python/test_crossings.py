"""One application uses the features together, while its data is moved, restored and killed. After each step it must read
what a plain model says. tests/sim/rules/crossings_test.cpp does the same for C++, with the faults of the simulator.

A feature or an event is a method of History, and a name in its list. DUNLIN_SEED is the first seed, and with
DUNLIN_CROSSING_SECONDS the test draws further ones for that long.
"""

import asyncio
import contextlib
import hashlib
import itertools
import json
import os
import random
import signal
import subprocess
import sys
import time
from unittest import mock

import dunlin
import pycrdt
import pytest
from conftest import PROGRAMS, eventually
from django.conf import UserSettingsHolder, global_settings, settings
from django.contrib.sessions.backends.base import UpdateError
from dunlin import Indexed, Q, Ref, Unique, yjs
from dunlin.django_sessions import DjangoLogOuts, DjangoSession, SessionStore

pytestmark = pytest.mark.usefixtures("like_processes")
FIRST_SEED = int(os.environ.get("DUNLIN_SEED", "1"))
SECONDS = float(os.environ.get("DUNLIN_CROSSING_SECONDS", "0"))
FEATURES = ["create", "rename", "swap", "edit", "method", "erase", "recreate", "expire", "child", "move", "cart", "claim"]
FEATURES += ["stock", "job", "tenant", "erase_by_tool", "break_rule", "fill_cart", "pay", "seat", "reseat", "bulk"]
FEATURES += ["log_in", "save_session", "cycle_key", "log_out", "early_log_out", "found_circle", "share_circle", "tree"]
FEATURES += ["write_document", "erase_document", "old_price", "backfill", "delete_tenant"]
EVENTS = ["restart", "worker", "kill", "backup", "jsonl", "csv", "shard", "lose_shards", "verify", "purge", "leave"]
EVENTS += ["replace"]
VALUES = {"days": [None, 0, 7], "active": [False, True], "title": ["", "null", "Dr"]}
DEFAULTS = {"days": 30, "active": True, "title": "none"}


def tool(*words, status=0):
    done = subprocess.run([PROGRAMS / "dunlin", *words], capture_output=True, text=True, timeout=300, check=False)
    assert status is None or done.returncode == status, done.stderr
    return done


def status_at(address):
    return json.loads(tool("status", address, "--quick").stdout)


def rests(address):
    return tool("health", address, status=None).returncode == 0 and not status_at(address)["sharded"]["users"]["moving"]


def hash_of(cookie):
    return hashlib.sha256(cookie.encode()).hexdigest()


def take_branch(items, top):
    """Removes an item and those below it from the plain form of a tree, and returns them."""
    branch = {}
    for one in items:
        if one["key"] == top or one["parent"] in branch:
            branch[one["key"]] = one
    items[:] = [one for one in items if one["key"] not in branch]
    return list(branch.values())


def text_of(doc):
    return doc.get("text", type=pycrdt.Text)


class Shop:
    """One process of the application. Its users are in `main`, are "moving", or are in "shards"."""

    def __init__(self, stage, **options):
        self.node = node = dunlin.Node(listen="127.0.0.1:0", **options)
        shards = node.sharded("users", shards=8, copies=1) if stage != "main" else None

        class User(dunlin.Object, **({"sharded": shards, "dropped": "main"} if stage == "shards" else {})):
            email: Unique[str] = dunlin.field(required=True, secret=True)
            days: int | None = dunlin.field(default=30, max=99)
            active: Indexed[bool] = True
            title: str | None = "none"
            bag: dunlin.Map[str, dunlin.Counter]
            notes: dunlin.List[str]
            until: dunlin.Expiry
            folders: dunlin.Tree[str]

            @dunlin.method
            def place(self, key: str, parent: str | None, before: str | None) -> None:
                if key in self.folders:
                    self.folders.move(key, parent, before=before)
                else:
                    self.folders.add(key, f"name of {key}", parent=parent, before=before)
                node.receipt().saved()

            @dunlin.method
            def remove(self, key: str) -> None:
                del self.folders[key]
                node.receipt().saved()

            @dunlin.method
            def put(self, thing: str, count: int) -> None:
                self.bag[thing] += count
                self.notes.append(thing)
                node.receipt().saved()

            @dunlin.method
            def expire(self) -> None:
                self.until.after(0.001)

        class Order(dunlin.Object):
            user: Ref[User] = dunlin.field(cascade=True)

        class Cart(dunlin.Object):
            things: Indexed[dunlin.Set[str]]
            days: int | None = 30
            active: bool = True
            title: str = "none"

        class Wish(dunlin.Object):
            things: dunlin.Set[str]

        class Circle(dunlin.Object, erase_wins=True):
            id: dunlin.Key[int] = dunlin.field(sequence=True)
            users: dunlin.Set[Ref[User]] = dunlin.field(set_none=True)
            fees: dunlin.Counter

        class Seat(dunlin.Object):
            row: str = dunlin.field(ignore_case=True, unique_with="number")
            number: int
            user: Ref[User] | None = dunlin.field(set_none=True)

        class Purse(dunlin.Object, transactional=True):
            user: Ref[User] = dunlin.field(cascade=True)
            coins: Indexed[int] = 5

            @dunlin.method
            def pay(self, to: str, coins: int) -> None:
                node.get(Purse, to).coins += coins
                if self.coins < coins:
                    raise ValueError("too little")
                self.coins -= coins

        class Price(dunlin.Object):
            cents: int = dunlin.field(was=str)
            code: str = dunlin.field(default_factory=lambda: os.urandom(4).hex())

        self.Price = node.declare(Price)
        self.User, self.Order, self.Cart, self.Wish = map(node.declare, (User, Order, Cart, Wish))
        self.Seat, self.Purse, self.Circle = map(node.declare, (Seat, Purse, Circle))
        node.declare(DjangoSession)
        node.declare(DjangoLogOuts)
        node.declare(yjs.Document)
        node.declare(yjs.Marker)
        if stage == "moving":
            shards.declare(User)
        self.gifts = node.queue("gifts")

        @self.gifts.work(spread=True)
        def give(job):
            node.get(Cart, job.payload).things.add("gift")

        node.start()
        eventually(self.has_tenant)

    def has_tenant(self):
        """A deletion at another process ends the handle of this one."""
        self.tenant = self.node.space("tenant")
        with contextlib.suppress(dunlin.Stopped):
            self.tenant.declare(self.Cart)
            self.tenant.all(self.Cart).count()
            return True
        return False

    def read(self, cls, space=None):
        return {dunlin.key(one): dunlin.plain(one, secrets=True) for one in (space or self.node).all(cls).objects()}

    @contextlib.contextmanager
    def session(self, cookie=None):
        """settings.configure() works only once in a process, so it is left to other tests."""
        own = UserSettingsHolder(global_settings)
        own.SECRET_KEY = "for tests"
        with mock.patch.object(settings, "_wrapped", own), mock.patch("dunlin.django_sessions._node", lambda: self.node):
            yield SessionStore(cookie)


class History:
    def __init__(self, seed):
        self.dice = random.Random(seed)
        self.names = (f"{seed}-{n}" for n in itertools.count())
        self.users, self.orders, self.carts, self.wishes, self.claims = {}, {}, {}, {}, {}
        self.tenants, self.seats, self.purses, self.left = {}, {}, {}, 0
        self.sessions, self.logged_out, self.overtaken = {}, [], []
        self.circles, self.documents, self.erased_documents, self.prices = {}, {}, {}, {}
        self.stage, self.folder = "main", next(self.names)
        self.shop = Shop(self.stage, data=self.folder)
        self.tenant()

    @property
    def node(self):
        return self.shop.node

    def compare(self, shop):
        node = shop.node
        assert shop.read(shop.User) == self.users
        eventually(shop.has_tenant)
        assert shop.read(shop.Cart, shop.tenant) == self.tenants
        gifted = [key for key, cart in self.carts.items() if "gift" in cart["things"]]
        eventually(lambda: all("gift" in node.get(shop.Cart, key).things for key in gifted))
        assert (shop.read(shop.Cart), shop.read(shop.Wish)) == (self.carts, self.wishes)
        eventually(lambda: node.all(shop.Order).count() <= len(self.orders))
        assert {key: one["user"] for key, one in shop.read(shop.Order).items()} == self.orders
        for thing in "0", "59":
            assert node.all(shop.Cart).where(things=thing).count() == sum(thing in one["things"] for one in self.carts.values())
        active = node.all(shop.User).where(active=True).page()
        assert set(map(dunlin.key, active)) == {key for key, user in self.users.items() if user["active"]}
        for key, user in self.users.items():
            assert dunlin.key(node.get(shop.User, email=user["email"])) == key
            assert node.all(shop.Order).where(user=key).count() == list(self.orders.values()).count(key)
            with pytest.raises(dunlin.Taken):
                node.create(shop.User, email=user["email"])
        self.compare_seats_and_purses(shop)
        self.compare_sessions(shop)
        eventually(lambda: shop.read(shop.Circle) == self.circles)
        self.compare_documents(shop)
        assert shop.read(shop.Price) == self.prices

    def compare_documents(self, shop):
        """The editor of an erased document sends its copy again."""
        for name, editor in self.erased_documents.items():
            with pytest.raises(ValueError, match="erased for good"):
                yjs.save(shop.node, name, editor.get_update())
            assert not str(text_of(yjs.load(shop.node, name)))
        stored = shop.read(yjs.Document)
        assert set(stored) == set(self.documents)
        for name, editor in self.documents.items():
            assert str(text_of(yjs.load(shop.node, name))) == str(text_of(editor))
            assert not any(b"PRIVATE" in part for part in stored[name]["updates"].values())

    def compare_sessions(self, shop):
        """The objects come first, because a tombstone would hide a lost erase."""
        assert set(shop.read(DjangoSession)) - set(map(hash_of, self.overtaken)) == set(map(hash_of, self.sessions))
        for cookie in *self.sessions, *self.logged_out, *self.overtaken:
            with shop.session(cookie) as session:
                assert dict(session.items()) == self.sessions.get(cookie, {})

    def compare_seats_and_purses(self, shop):
        node = shop.node
        seats, purses = node.all(shop.Seat), node.all(shop.Purse)
        eventually(lambda: purses.count() <= len(self.purses) and all(one.user in (None, *self.users) for one in seats.page()))
        assert (shop.read(shop.Seat), shop.read(shop.Purse)) == (self.seats, self.purses)
        assert node.transact(lambda: purses.where(coins__gte=0).sum("coins")) == sum(one["coins"] for one in self.purses.values())
        wanted = {key for key, one in self.seats.items() if not one["user"] or self.users[one["user"]]["active"]}
        assert {row.key for row in seats.where(Q(user=None) | Q(user__active=True))} == wanted
        for key, seat in self.seats.items():
            pair = {"row": seat["row"].swapcase(), "number": seat["number"]}
            assert dunlin.key(node.get(shop.Seat, **pair)) == key
            with pytest.raises(dunlin.Taken):
                node.create(shop.Seat, **pair)

    def play(self, feature, event):
        while len(self.users) < 3 or len(self.orders) < 2:
            self.create()
            self.child()
        self.cart()
        has_happened = getattr(self, event)(getattr(self, feature)) is not False
        self.compare(self.shop)
        return has_happened

    # ---- features

    def some_values(self):
        return {name: self.dice.choice(values) for name, values in VALUES.items() if self.dice.random() < 0.6}

    def some_user(self):
        key = self.dice.choice(sorted(self.users))
        return key, self.node.get(self.shop.User, key)

    def free_email(self):
        taken = {user["email"] for user in self.users.values()}
        return next(email for n in itertools.count() if (email := f"{n}@example.org") not in taken)

    def create(self, key=None):
        key, values = key or next(self.names), {"email": self.free_email(), **self.some_values()}
        self.node.create(self.shop.User, key, **values)
        self.users[key] = {**DEFAULTS, "bag": {}, "notes": [], "until": None, "folders": [], **values}

    def update(self, key, **values):
        asyncio.run(self.node.aupdate(self.node.get(self.shop.User, key), **values))
        self.users[key] |= values

    def rename(self):
        self.update(self.some_user()[0], email=self.free_email())

    def swap(self):
        one, other = self.dice.sample(sorted(self.users), 2)
        emails = self.free_email(), self.users[one]["email"], self.users[other]["email"]
        for key, email in zip((one, other, one), emails, strict=True):
            self.update(key, email=email)

    def edit(self):
        for key in self.users:
            self.update(key, **self.some_values())

    def method(self):
        key, user = self.some_user()
        for count in (1, self.dice.choice([-1, 2])):
            user.put("tea", count)
            self.users[key]["bag"]["tea"] = self.users[key]["bag"].get("tea", 0) + count
            self.users[key]["notes"].append("tea")

    def tree(self):
        """The model lists each item before those below it. An erased key may be added again."""
        owner, user = self.some_user()
        items = self.users[owner]["folders"]
        for key in self.dice.choices("abcdef", k=12):
            branch = take_branch(items, key)
            if branch and self.dice.random() < 0.3:
                user.remove(key)
                continue
            parent = self.dice.choice([None, *(one["key"] for one in items)])
            before = self.dice.choice([None, *(one["key"] for one in items if one["parent"] == parent)])
            user.place(key, parent, before)
            keys = [one["key"] for one in items]
            end = keys.index(parent) + len(take_branch(items.copy(), parent)) if parent else len(items)
            at = keys.index(before) if before else end
            items[at:at] = [{"key": key, "parent": parent, "value": f"name of {key}"}, *branch[1:]]

    def write_document(self):
        """The model is the Yjs document of an editor that outlives the nodes. It sends only its changes."""
        name = self.dice.choice([*self.documents, *[next(self.names)] * (len(self.documents) < 2)])
        editor = self.documents.setdefault(name, pycrdt.Doc())
        text = text_of(editor)

        def send(change, *arguments):
            state = editor.get_state()
            change(*arguments)
            yjs.save(self.node, name, editor.get_update(state))

        for word in self.dice.choices(["tea ", "null", '",\n'], k=3):
            send(text.insert, self.dice.randint(0, len(text)), word)
        send(text.insert, at := self.dice.randint(0, len(text)), "PRIVATE")
        send(text.__delitem__, slice(at, at + len("PRIVATE")))

    def erase_document(self):
        while len(self.documents) < 2:
            self.write_document()
        name = self.dice.choice(sorted(self.documents))
        yjs.erase(self.node, name)
        self.erased_documents[name] = self.documents.pop(name)

    def old_price(self):
        """A script of the last version creates an object."""
        class Price(dunlin.Object):
            cents: str

        key, cents = next(self.names), self.dice.randrange(1000)
        with dunlin.Node(join=self.node.address) as old:
            old.create(Price, key, cents=str(cents))
            self.node.reach(old.receipt().token, 30)
        assert self.node.backfill(self.shop.Price, "code") == 1
        self.prices[key] = {"cents": cents, "code": self.node.get(self.shop.Price, key).code}

    def backfill(self):
        self.old_price()
        self.node.backfill(self.shop.Price, "cents")

    def forget(self, key):
        del self.users[key]
        for circle in self.circles.values():
            circle["users"].discard(key)
        self.orders = {order: user for order, user in self.orders.items() if user != key}
        self.purses = {name: one for name, one in self.purses.items() if one["user"] != key}
        self.seats |= {name: one | {"user": None} for name, one in self.seats.items() if one["user"] == key}

    def erase(self):
        key, user = self.some_user()
        self.node.erase(user)
        self.forget(key)
        return key, user

    def recreate(self):
        parents = {*self.orders.values(), *(one["user"] for one in (self.seats | self.purses).values())}
        parents.update(*(one["users"] for one in self.circles.values()))
        key, old = self.erase()
        if self.stage == "moving" and key in parents:  # its copy still has the children
            with pytest.raises(dunlin.Taken, match="--prune"):
                self.create(key)
            tool("copy", self.node.address, "User", "--to=users", "--prune", "--replace")
            children = self.shop.Order, self.shop.Seat, self.shop.Purse
            eventually(lambda: not any(self.node.all(one).where(user=key).count() for one in children))
            eventually(lambda: not self.node.all(self.shop.Circle).where(users=key).count())
        self.create(key)
        for late in (lambda: self.node.update(old, days=1), lambda: old.put("late", 1)):
            with pytest.raises(dunlin.NotFound):
                late()
        self.node.erase(old)

    def expire(self):
        key, user = self.some_user()
        user.expire()
        eventually(lambda: not self.node.load(self.shop.User, [key]))
        self.node.erase(self.node.create(self.shop.User, email=self.users[key]["email"]))
        self.forget(key)

    def child(self):
        key, order = self.some_user()[0], next(self.names)
        self.node.create(self.shop.Order, order, user=key)
        self.orders[order] = key

    def move(self):
        order, key = self.dice.choice(sorted(self.orders)), self.some_user()[0]
        self.node.update(self.node.get(self.shop.Order, order), user=key)
        self.orders[order] = key

    def found_circle(self):
        circle = self.node.create(self.shop.Circle, users=set(self.users))
        assert all(one["id"] < circle.id for one in self.circles.values() if not one["fees"])
        self.circles[str(circle.id)] = {"id": circle.id, "users": set(self.users), "fees": 0}

    def share_circle(self):
        number, key = 2 * 10**15, self.some_user()[0]
        if self.dice.random() < 0.5 and self.circles.pop(str(number), None):
            self.node.erase(self.node.get(self.shop.Circle, number))
        self.node.get_or_create(self.shop.Circle, number, defaults={"fees": 10})[0].users.add(key)
        self.circles.setdefault(str(number), {"id": number, "users": set(), "fees": 10})["users"].add(key)

    def pay(self):
        for user in sorted(set(self.users) - {one["user"] for one in self.purses.values()}):
            self.purses[dunlin.key(self.node.create(self.shop.Purse, next(self.names), user=user))] = {"user": user, "coins": 5}
        key, to = self.dice.sample(sorted(self.purses), 2)
        purse, coins, once = self.node.get(self.shop.Purse, key), self.purses[key]["coins"], next(self.names)
        with pytest.raises(ValueError, match="too little"):
            purse.pay(to, coins + 1)
        for _ in range(2):
            self.node.transact(lambda: purse.pay(to, coins), id=once)
        self.purses[key]["coins"] = 0
        self.purses[to]["coins"] += coins

    def free_number(self, row):
        taken = {one["number"] for one in self.seats.values() if one["row"].lower() == row.lower()}
        return next(n for n in itertools.count() if n not in taken)

    def seat(self):
        for user in self.users:
            key, row = next(self.names), self.dice.choice("äÄb")
            self.seats[key] = {"row": row, "number": self.free_number(row), "user": user}
            self.node.create(self.shop.Seat, key, **self.seats[key])

    def reseat(self):
        for key, seat in self.seats.items():
            values = {"number": self.free_number(seat["row"]), "user": self.some_user()[0]}
            self.node.update(self.node.get(self.shop.Seat, key), **values)
            self.seats[key] = seat | values

    def bulk(self):
        wanted = {key: user | {"days": 1} for key, user in self.users.items() if user["active"] and user["days"] != 7}
        assert self.node.all(self.shop.User).where(active=True).exclude(days=7).update(days=1) == len(wanted)
        self.users |= wanted
        self.node.all(self.shop.Order).where(user__active=False).erase()
        self.orders = {order: user for order, user in self.orders.items() if self.users[user]["active"]}

    def cart(self):
        key, values = next(self.names), self.some_values()
        with self.node.atomic():
            self.node.get_or_create(self.shop.Wish, key)
            cart = self.node.open(self.shop.Cart, key)
            cart.things.add("tea")
            for name, value in values.items():
                setattr(cart, name, value)
        self.carts[key], self.wishes[key] = {"things": {"tea"}, **DEFAULTS, **values}, {"things": set()}

    def fill_cart(self):
        """The index of a large set follows single elements, and a snapshot does not."""
        key = self.dice.choice(sorted(self.carts))
        cart = self.node.get(self.shop.Cart, key)
        for thing in map(str, range(60)):
            cart.things.add(thing)
            before = dunlin.snapshot(cart)
        cart.things.discard("0")
        assert "0" in before.things
        self.carts[key]["things"] |= set(map(str, range(1, 60)))

    def claim(self):
        seat, holder = str(self.dice.randrange(2)), next(self.names)
        assert bool(self.node.claim("seat", seat, holder)) == (self.claims.setdefault(seat, holder) == holder)

    def stock(self):
        tea, wanted = self.node.stock("tea"), self.dice.randint(1, 4)
        tea.add(2, next(self.names))
        self.left += 2
        assert bool(tea.take(wanted, next(self.names))) == (wanted <= self.left)
        self.left -= wanted if wanted <= self.left else 0

    def job(self):
        key = self.dice.choice(sorted(self.carts))
        with self.node.atomic():
            self.node.open(self.shop.Cart, key).things.add("card")
            self.shop.gifts.push(key, delay=0.2)
        self.carts[key]["things"] |= {"card", "gift"}

    def tenant(self):
        key, values = next(self.names), self.some_values()
        self.shop.tenant.create(self.shop.Cart, key, **values)
        self.tenants[key] = {"things": set(), **DEFAULTS, **values}

    def delete_tenant(self):
        self.shop.tenant.drop(everywhere=True)
        self.tenants = {}
        assert self.shop.has_tenant()
        self.tenant()

    def break_rule(self):
        space = "users" if self.stage == "shards" else "main"
        for key in list(self.users)[:1]:
            with pytest.raises(dunlin.BadValue):
                self.node.update(self.node.get(self.shop.User, key), title="x", days=100)
            assert "at most 99" in tool("set", self.folder, "User", key, "days", "set", "100", "--space", space, status=1).stderr

    def erase_by_tool(self):
        key = self.some_user()[0]
        tool("erase", self.node.address, "User", key, f"--space={'users' if self.stage == 'shards' else 'main'}")
        self.forget(key)

    def log_in(self):
        values = {"user": next(self.names), **self.some_values()}
        with self.shop.session() as session:
            session.cycle_key()
            session.update(values)
            session.save()
        self.sessions[session.session_key] = values

    def some_cookie(self):
        while len(self.sessions) < 3:
            self.log_in()
        return self.dice.choice(list(self.sessions))  # not sorted, because the seed does not decide the cookies

    def save_session(self):
        cookie, values = self.some_cookie(), {"page": next(self.names), **self.some_values()}
        with self.shop.session(cookie) as session:
            session.update(values)
            session.save()
        self.sessions[cookie] |= values

    def end_session(self, cookie):
        self.logged_out.append(cookie)
        return self.sessions.pop(cookie)

    def cycle_key(self):
        with self.shop.session(cookie := self.some_cookie()) as session:
            session.cycle_key()
        self.sessions[session.session_key] = self.end_session(cookie)

    def log_out(self):
        with self.shop.session(cookie := self.some_cookie()) as late:
            late["page"] = "late"
            SessionStore(cookie).flush()
            with pytest.raises(UpdateError):
                late.save()
        self.end_session(cookie)

    def early_log_out(self):
        """The log-in arrives afterwards, as from another machine."""
        with self.shop.session(cookie := f"overtaken {next(self.names)}") as session:
            session.flush()
            self.node.create(DjangoSession, hash_of(cookie), data=session.encode({"user": "late"}))
        self.overtaken.append(cookie)

    # ---- events. Each uses the feature at its most delicate moment, and returns False if it does not apply

    def reopen(self):
        self.node.stop()
        self.shop = Shop(self.stage, data=self.folder)

    def restart(self, use):
        use()
        self.reopen()

    def worker(self, use):
        use()
        other = Shop(self.stage, data=self.folder)
        with contextlib.ExitStack() as stack:
            stack.callback(other.node.stop)
            other.node.reach(self.node.receipt().token, 30)
            self.compare(other)

    def kill(self, use):
        use()
        self.node.stop()
        key = self.dice.choice(sorted(self.users))
        cookies = list(self.sessions)[:1]
        done = subprocess.run([sys.executable, "-B", __file__, self.stage, self.folder, key, *cookies], timeout=120, check=False)
        assert done.returncode == -signal.SIGKILL
        self.users[key]["title"] = "killed"
        for cookie in cookies:
            self.end_session(cookie)
        self.reopen()

    def back_up(self):
        name = f"{next(self.names)}.backup"
        eventually(lambda: tool("backup", self.node.address, name, status=None).returncode == 0)
        return name

    def backup(self, use):
        use()
        self.folder = next(self.names)
        tool("restore", self.back_up(), f"{self.folder}/", "--new-cluster")
        self.reopen()
        tool("jobs", "start", self.node.address)

    def through_files(self, use, suffix):
        use()
        self.compare(self.shop)
        files = {f"{next(self.names)}.{suffix}": ("--type=Cart", "--space=tenant")}
        names = ["User", "Order", "Cart", "Wish", *["Seat"] * bool(self.seats), *["Purse"] * bool(self.purses)]
        names += ["DjangoSession"] * bool(self.sessions) + ["DjangoLogOuts"] * bool(self.overtaken)
        names += ["Price"] * bool(self.prices)
        names += ["Circle"] * bool(self.circles) + ["yjs_document"] * bool(self.documents) + ["yjs_erased"] * bool(self.erased_documents)
        for name in self.dice.sample(names, len(names)):
            space = "users" if (name, self.stage) == ("User", "shards") else "main"
            files[f"{next(self.names)}.{suffix}"] = f"--type={name}", f"--space={space}"
        for file, options in files.items():
            tool("export", self.node.address, file, *options)
        self.folder, self.claims, self.left = next(self.names), {}, 0
        self.reopen()
        for file, options in files.items():
            tool("import", self.node.address, file, *options)

    def jsonl(self, use):
        self.through_files(use, "jsonl")

    def csv(self, use):
        self.through_files(use, "csv")

    def shard(self, use):
        if self.stage != "main":
            return False
        self.stage = "moving"
        self.reopen()
        self.child()
        tool("copy", self.node.address, "User", "--to=users")
        use()
        self.edit()
        tool("copy", self.node.address, "User", "--to=users", "--replace", "--prune")
        self.stage = "shards"
        self.reopen()
        return True

    def lose_shards(self, use):
        if self.stage != "shards":
            return False
        command = [sys.executable, "-B", __file__, "hold", next(self.names), self.node.address]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as lost, contextlib.ExitStack() as stack:
            stack.callback(lost.kill)
            address = lost.stdout.readline().strip()
            last = Shop(self.stage, data=next(self.names), join=self.node.address)
            stack.callback(last.node.stop)
            eventually(lambda: all(map(rests, (self.node.address, address, last.node.address))))
            use()
            self.compare(self.shop)
            backup, status = self.back_up(), status_at(address)
            lost.kill()  # a stop would hand the shards over
            eventually(lambda: tool("remove", self.node.address, status["node"], "--force", status=None).returncode == 0)
            if has_shards := status["sharded"]["users"]["here"] > 0:
                tool("shards", "restore", self.node.address, "users", backup)
            last.node.leave(60)
        return has_shards

    def purge(self, use):
        use()
        tool("purge", self.node.address)

    def leave(self, use):
        self.folder = next(self.names)
        heir = Shop(self.stage, data=self.folder, join=self.node.address)
        try:
            self.compare(heir)
            use()
            self.node.leave(60)
        finally:
            self.node.stop()
            self.shop = heir

    def replace(self, use):
        self.node.stop()
        self.shop = Shop(self.stage, data=self.folder, disposable=True)
        self.folder = next(self.names)
        new = Shop(self.stage, data=self.folder, join=self.node.address)
        try:
            eventually(lambda: new.node.status()["ready"])
            use()
        finally:
            self.node.stop()
            self.shop = new
        eventually(lambda: len(self.node.status()["roster"]) == 1)

    def verify(self, use):
        use()
        self.compare(self.shop)
        assert "0 duplicates, 0 orphans" in tool("verify", self.node.address, "--free-values", status=None).stderr


def play(seed, steps):
    history, reached = History(seed), set()
    try:
        for step in steps:
            print("seed", seed, *step)
            if history.play(*step):
                reached.add(step)
    finally:
        history.node.stop()
    return reached


@pytest.mark.parametrize(
    "steps",
    [
        "method jsonl, recreate csv, recreate verify",
        "method worker, create jsonl, recreate shard",
        "stock leave, job backup, tenant csv, erase_by_tool purge",
        "fill_cart worker, job worker, fill_cart kill, erase purge",
        "pay backup, seat csv, erase kill, pay leave, reseat jsonl, bulk verify",
        "seat worker, pay replace, recreate shard, bulk purge, expire restart, reseat verify",
        "log_in worker, early_log_out replace, cycle_key kill, save_session csv",
        "log_out leave, early_log_out backup, log_out jsonl",
        "swap shard, recreate restart, erase kill",
        "claim worker, stock replace, job shard, tenant worker, erase replace",
        "tenant worker, delete_tenant worker, delete_tenant kill, delete_tenant backup, delete_tenant leave",
        "create worker, create shard, erase verify, erase purge",  # shards move during the purge
        "expire backup, edit shard, child lose_shards, erase verify, recreate verify",
    ],
)
def test_the_pairs_that_have_lost_data(steps):
    play(1, [tuple(step.split()) for step in steps.split(", ")])


def test_a_tree_comes_through_the_events():
    play(1, [("tree", event) for event in ("jsonl", "csv", "kill", "backup", "purge", "shard", "worker")])


def test_yjs_documents_come_through_the_events():
    events = "restart", "jsonl", "csv", "kill", "backup", "purge", "worker", "leave", "replace"
    play(1, list(zip(itertools.cycle(["erase_document", "write_document"]), events)))


def test_a_changed_class_comes_through_the_events():
    events = "jsonl", "kill", "backup", "purge", "csv", "worker", "restart", "leave"
    play(1, list(zip(itertools.cycle(["old_price", "backfill"]), events)))


def test_random_steps():
    until, reached = time.monotonic() + SECONDS, set()
    for seed in itertools.count(FIRST_SEED):
        dice = random.Random(seed)
        features = ["pay", "seat", "log_out"] * (seed % 2) + dice.choices(FEATURES, k=12)  # half of the histories have these from the start
        reached |= play(seed, [(one, dice.choice(EVENTS)) for one in features])
        if time.monotonic() > until:
            break
    print("never reached:", ", ".join(map(" with ".join, sorted(set(itertools.product(FEATURES, EVENTS)) - reached))))


if __name__ == "__main__" and sys.argv[1] == "hold":
    holder = Shop("shards", data=sys.argv[2], join=sys.argv[3])
    print(holder.node.address, flush=True)
    signal.pause()
elif __name__ == "__main__":
    doomed = Shop(sys.argv[1], data=sys.argv[2], save_delay=5)
    doomed.node.update(doomed.node.get(doomed.User, sys.argv[3]), title="killed")
    doomed.node.receipt().saved()
    for last_cookie in sys.argv[4:]:
        with doomed.session(last_cookie) as last_session:
            last_session.flush()
    os.kill(os.getpid(), signal.SIGKILL)
