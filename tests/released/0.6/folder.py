"""Trees, Yjs documents, kept copies, keys from a sequence, ids of jobs and log-outs, in a data folder.

folder.py write FOLDER WORKERS    fills an empty folder
folder.py read FOLDER WORKERS     compares it with folder.json, changes it, and prints "ok"
folder.py serve FOLDER [plain]    one worker; it prints the value of each expression that it reads, as JSON

A plain worker has no transactions, decisions, shards or sessions.
"""

import contextlib
import hashlib
import json
import subprocess
import sys
import time
import traceback
from pathlib import Path

import dunlin
import dunlin.yjs
import pycrdt

YEAR = 365 * 86400
is_plain = sys.argv[3:] == ["plain"]
node = dunlin.Node(data=sys.argv[2])


class Page(dunlin.Object):
    title: str
    body: dunlin.Text


class Workspace(dunlin.Object):
    pages: dunlin.Tree[Page]
    stops: dunlin.List[str]
    coins: dunlin.BoundedCounter
    who: dunlin.Presence[int]


class Memo(dunlin.Object):
    text: dunlin.Indexed[str]


class Label(dunlin.Object, erase_wins=True):
    text: str


for declared in (Workspace, Memo, Label, dunlin.yjs.Document):
    node.declare(declared)

if not is_plain:
    tills = node.sharded("tills", shards=2, copies=2)

    class Till(dunlin.Object, transactional=True, sharded=tills):
        coins: int

    class Order(dunlin.Object, transactional=True):
        id: dunlin.Key[int] = dunlin.field(sequence=True)
        by: dunlin.Unique[str]
        steps: dunlin.Tree[str]
        labels: dunlin.Set[dunlin.Ref[Label]] = dunlin.field(set_none=True)

    for declared in (Till, Order):
        node.declare(declared)


def ours():
    return node.open(Workspace, "ours")


def tenant():
    return node.space("tenant", copies=2)


def type_into(name, words):
    doc = dunlin.yjs.load(node, name)
    before, text = doc.get_state(), doc.get("text", type=pycrdt.Text)
    text += "draft " + words
    del text[len(text) - len(words) - 6 : len(text) - len(words)]
    dunlin.yjs.save(node, name, doc.get_update(before))


def edit(name):
    pages = ours().pages
    pages.add(name, {"title": name.title(), "body": f"für {name}"})
    for key, parent in (("last", name), ("gone", name), ("saved", f"{name}.gone"), ("lost", f"{name}.gone")):
        pages.add(f"{name}.{key}", parent=parent).title = key
    pages.move(f"{name}.saved", name, before=f"{name}.last")
    del pages[f"{name}.gone"]
    ours().stops[:0] = [name, "gone"]
    ours().stops.remove("gone")
    ours().coins.deposit(10)
    ours().who.announce(name, 1)
    type_into("notes", f"{name} ")
    type_into(f"erased by {name}", "secret")
    dunlin.yjs.erase(node, f"erased by {name}")
    node.open(Memo, name).text = f"of {name}"
    node.receipt().saved()


def order(name):
    """The transaction spans `main` and a shard. Returns the key of the order."""
    node.get_or_create(Label, name)

    def buy():
        made = node.create(Order, by=name, labels={name})
        made.steps.add("pack", f"pack for {name}")
        made.steps.add("wrap", "wrap", parent="pack")
        node.get_or_create(Till, "bar")[0].coins += 5
        return made.id

    return node.transact(buy, id=f"order of {name}", timeout=60)


def push(name):
    node.queue("mails").push(name, id=name, unique_for=YEAR)
    node.receipt().saved()


def work():
    @node.queue("mails").work()
    def send(job):
        node.open(Memo, f"mail to {job.payload}").text += "sent"


def session(key=None):
    import django.conf

    if not django.conf.settings.configured:
        options = {"DUNLIN_SESSION_NODE": "__main__.node", "SESSION_COOKIE_AGE": 50 * YEAR}
        django.conf.settings.configure(SECRET_KEY="protects nothing", USE_TZ=True, **options)
    from dunlin.django_sessions import SessionStore

    return SessionStore(key)


def log_in(key):
    """False if the key was logged out."""
    from django.contrib.sessions.backends.base import CreateError

    made = session(key)
    made._session_cache = {"user": key}
    try:
        made.save(must_create=True)
    except CreateError:
        return False
    return True


def write():
    edit("ada")
    edit("bob")
    tenant().open(Memo, "kept").text = "in a named space"
    tenant().receipt().saved()
    if is_plain:
        return
    order("ada")
    order("bob")
    node.erase(node.get(Label, "bob"))
    push("ada")
    work()
    soon(lambda: node.open(Memo, "mail to ada").text)
    assert log_in("logged-in") and log_in("logged-out")
    session("logged-out").delete()
    session("never-seen").delete()


def short(text):
    return text if len(text) < 200 else hashlib.sha256(text.encode()).hexdigest()


def outline(tree, show, parent=None):
    return [[key, show(tree[key]), outline(tree, show, key)] for key in tree.children(parent)]


def report():
    documents = {name: dunlin.yjs.load(node, name) for name in node.all(dunlin.yjs.Document)}
    found = {
        "pages": outline(ours().pages, lambda page: f"{page.title}: {page.body}"),
        "stops": list(ours().stops),
        "coins": int(ours().coins),
        "documents": {name: short(str(doc.get("text", type=pycrdt.Text))) for name, doc in documents.items()},
        "erased documents": sorted(node.all(dunlin.yjs.Marker)),
        "memos": {key: short(node.get(Memo, key).text) for key in node.all(Memo)},
        "by index": [row.key for row in node.all(Memo).where(text="of ada")],
        "tenant": tenant().open(Memo, "kept").text,
    }
    if not is_plain:
        orders = node.all(Order).page()
        found["orders"] = {one.by: [one.id, outline(one.steps, str), sorted(map(str, one.labels))] for one in orders}
        found["tills"] = node.all(Till).sum("coins")
        found["sessions"] = [session(key).get("user") for key in ("logged-in", "logged-out")]
    return found


def refuses(error, call):
    with contextlib.suppress(error):
        call()
        return False
    return True


def change():
    before = report()
    assert refuses(ValueError, lambda: type_into("erased by ada", "again"))
    edit("later")
    ours().pages.move("ada.last", "later")
    assert ours().coins.spend(15, timeout=60)
    if not is_plain:
        assert order("later") > max(one[0] for one in before["orders"].values())
        assert refuses(dunlin.Taken, lambda: node.create(Order, by="ada"))
        assert not log_in("never-seen")
        if Path(sys.argv[2], "logged-out").exists():  # only the machine of a log-out has its tombstone
            assert not log_in("logged-out")
        push("later")
        work()
        soon(lambda: node.open(Memo, "mail to later").text)
    after = report()
    assert after["documents"]["notes"] == before["documents"]["notes"] + "later "
    assert after["coins"] == before["coins"] - 5 and ours().pages.children("ada") == ["ada.saved"]


def soon(is_done):
    until = time.monotonic() + 90
    while not is_done():
        assert time.monotonic() < until
        time.sleep(0.05)


def answer(expression):
    try:
        return json.dumps(eval(expression), default=str)
    except (dunlin.Error, AssertionError):
        return json.dumps(traceback.format_exc())


def check():
    expected = json.loads(Path(__file__).with_name("folder.json").read_text())
    with contextlib.suppress(AssertionError):
        soon(lambda: report() == expected)
    assert report() == expected, report()


def main(what, folder, workers="1"):
    with node, contextlib.ExitStack() as running:
        if what == "serve":
            print("started", node.address, flush=True)
            for line in sys.stdin:
                print(answer(line), flush=True)
            return
        others = []
        for _ in range(int(workers) - 1):
            command = [sys.executable, __file__, "serve", folder]
            other = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            others.append(running.enter_context(other))
            assert other.stdout.readline().startswith("started")
        if what == "write":
            write()
        check()
        for other in others:
            print("check()", file=other.stdin, flush=True)
            assert other.stdout.readline() == "null\n"
        if what == "read":
            change()
    print("ok")


main(*sys.argv[1:])
