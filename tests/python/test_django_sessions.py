"""The promises of docs/guides/django_sessions.md. Django's settings are global, so each worker is a real process."""

import ast
import hashlib
import http.client
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import eventually, free_port, listens

pytestmark = pytest.mark.usefixtures("no_data_variable")
SETTINGS = """
from pathlib import Path
BASE_DIR, SECRET_KEY, ROOT_URLCONF, ALLOWED_HOSTS = Path(__file__).parent, "for tests", "urls", ["*"]
INSTALLED_APPS = ["django.contrib.sessions"]
MIDDLEWARE = ["django.contrib.sessions.middleware.SessionMiddleware"]
SESSION_ENGINE = "dunlin.django_sessions"
"""
URLS = """
from django.http import HttpResponse
from django.urls import path
def view(request, action):
    if action == "in":
        request.session.cycle_key()
        request.session["user"] = "ada"
    if action == "out":
        request.session.flush()
    return HttpResponse(request.session.get("user", "nobody"))
urlpatterns = [path("<action>", view)]
"""
WRAPPED = """
import dunlin
from django.core.wsgi import get_wsgi_application
node = dunlin.Node(data="state")
application = dunlin.WsgiMiddleware(get_wsgi_application(), node)
"""
WORKER = """
import datetime, sys, dunlin
from asyncio import run
from dunlin import django_sessions as engine
from dunlin.django_sessions import DjangoSession, SessionStore as Store
def log_in(expiry=None, user="ada"):
    session = Store()
    session["user"] = user
    session.set_expiry(expiry)
    session.save()
    return session.session_key
def user(key):
    return Store(key).get("user")
for line in sys.stdin:
    try:
        *statements, last = line.split("; ")
        exec("; ".join(statements))
        result = eval(last)
    except Exception as failure:
        result = f"{type(failure).__name__}: {failure}"
    print(repr(result), flush=True)
"""
FOLDER = Path("dunlin-sessions")
NO_ROOM = "engine._UNKNOWN_PER_BUCKET = 0"  # as after a flood of made-up cookies


class Worker(subprocess.Popen):
    def send(self, code):
        print(code, file=self.stdin, flush=True)

    def result(self):
        return ast.literal_eval(self.stdout.readline())

    def __call__(self, code):
        self.send(code)
        return self.result()


@pytest.fixture(autouse=True)
def _site(_alone, monkeypatch):
    Path("settings.py").write_text(SETTINGS)
    Path("urls.py").write_text(URLS)
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "settings")


@pytest.fixture
def worker():
    started = []

    def one(**variables):
        started.append(Worker([sys.executable, "-c", WORKER], env=os.environ | variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        return started[-1]

    yield one
    for process in started:
        process.kill()
        process.communicate()


def manage(*words, **variables):
    subprocess.run([sys.executable, "-m", "django", *words], env=os.environ | variables, timeout=120, check=True)


def tombstones():
    return list(FOLDER.glob("logged-out/*/*"))


def test_log_ins_and_log_outs_hold_at_once_and_beat_a_concurrent_save(worker):
    a, b = worker(), worker()
    for _ in range(30):
        key = a("log_in()")
        assert b(f"s = Store({key!r}); s['user']") == "ada"
        b.send("s.save()")
        assert a(f"Store({key!r}).flush()") is None
        assert b.result() in (None, "UpdateError: ")
        assert [one("engine._node().all(DjangoSession).count()") for one in (a, b)] == [0, 0]
        assert (b("s.save()"), b(f"user({key!r})")) == ("UpdateError: ", None)
        a, b = b, a


def test_both_are_on_the_disk_when_the_call_returns(worker):
    a = worker(DUNLIN_SAVE_DELAY="10000")
    stays, goes = a("log_in(), log_in()")
    assert a(f"Store({goes!r}).flush()") is None
    a.kill()
    a.wait()
    tombstones()[0].unlink()
    assert worker()(f"user({stays!r}), user({goes!r})") == ("ada", None)


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP])
def test_a_log_out_holds_although_its_erase_never_arrives(worker, fault):
    a, b = worker(), worker()
    stays, goes = a("log_in(), log_in()")
    assert b(f"s = Store({goes!r}); s['user']") == "ada"
    assert a(f"dunlin.Node.erase = lambda *_: None; Store({goes!r}).flush()") is None
    a.send_signal(fault)
    assert b("s.save()") == "UpdateError: "
    assert b(f"user({goes!r}), user({stays!r}), user(log_in())") == (None, "ada", "ada")


def test_a_log_out_covers_a_log_in_that_has_not_arrived(worker):
    """Two nodes without a link share the tombstones."""
    a, b = worker(DUNLIN_DATA="cut"), worker()
    stays, late = b("log_in()"), a("log_in()")
    Path("cut/logged-out").symlink_to(FOLDER.absolute() / "logged-out")
    assert b(f"s = Store({late!r}); s.get('user'), s.flush(), user({stays!r})") == (None, None, "ada")
    assert a(f"user({late!r})") is None


def test_a_log_out_needs_no_room_for_a_log_in_of_a_paused_worker(worker):
    a, b = worker(DUNLIN_PUSH_DELAY="100"), worker()
    b("log_in()")
    late = a("log_in()")
    a.send_signal(signal.SIGSTOP)
    assert b(f"{NO_ROOM}; Store({late!r}).flush()") is None
    a.send_signal(signal.SIGCONT)
    assert a(f"user({late!r})") is None


def test_a_log_out_before_its_log_in_has_arrived_reaches_other_machines(worker):
    address = f"127.0.0.1:{free_port()}"
    joining = {"DUNLIN_DATA": "b", "DUNLIN_JOIN": address, "DUNLIN_SAVE_DELAY": "10000"}
    a, b = worker(DUNLIN_DATA="a", DUNLIN_LISTEN=address), worker(**joining)
    stays = a("log_in()")
    eventually(lambda: b(f"user({stays!r})") == "ada")
    assert b("engine._node().stop()") is None
    late = a("s = Store(log_in()); s['cart'] = 1; engine._node().stop(); s.session_key")
    token = b(f"engine._node().start(); Store({late!r}).flush(); engine._node().receipt().token")
    b.kill()
    b.wait()
    assert a("engine._node().start()") is None
    assert worker(**joining)(f"user({stays!r})") == "ada"
    assert a(f"engine._node().reach({token!r}, 60); s.save()") == "UpdateError: "
    assert a(f"s.cycle_key(); s.get('user'), user({late!r}), user({stays!r})") == (None, None, "ada")


@pytest.mark.parametrize("waits", [False, True])
def test_a_log_in_on_a_disposable_machine_waits_for_a_second_one(worker, waits):
    address = f"127.0.0.1:{free_port()}"
    b = worker(DUNLIN_DATA="b", DUNLIN_LISTEN=address)
    first = b("log_in()")
    a = worker(DUNLIN_DATA="a", DUNLIN_JOIN=address, DUNLIN_DISPOSABLE=str(int(waits)))
    eventually(lambda: a(f"user({first!r})") == "ada")
    eventually(lambda: a("sum(one['member'] for one in engine._node().status()['roster'])") == 2)
    assert a("user(log_in())") == "ada"
    b.send_signal(signal.SIGSTOP)
    os.waitpid(b.pid, os.WUNTRACED)  # its threads can run on for a moment
    assert a(f"engine._SAVE_WITHIN = {0.2 if waits else 60}; user(log_in())").startswith("TimedOut" if waits else "ada")


def test_a_request_that_overtakes_its_log_in_waits_for_it(worker):
    address = f"127.0.0.1:{free_port()}"
    a, b = worker(DUNLIN_DATA="a", DUNLIN_LISTEN=address), worker(DUNLIN_DATA="b", DUNLIN_JOIN=address)
    first = a("log_in()")
    eventually(lambda: b(f"user({first!r})") == "ada")
    assert b("engine.USUAL_WAIT = 60; None") is None
    for count in range(30):  # the log-in and the request arrive together
        key = f"{count:032}"
        b.send_signal(signal.SIGSTOP)
        assert a(f"s = Store({key!r}); s._session_cache = {{'user': 'ada'}}; s.save(must_create=True)") is None
        b.send(f"user({key!r})")
        b.send_signal(signal.SIGCONT)
        assert b.result() == "ada"
    assert b("user('x' * 32)") is None


def test_made_up_cookies_take_bounded_room_until_their_log_outs_expire(worker):
    a = worker()
    made_up = (f"made up {n}" for n in range(5000))
    first, *others = [key for key in made_up if hashlib.sha256(key.encode()).digest()[0] == 0]
    assert a(f"engine._UNKNOWN_PER_BUCKET = 2; engine.settings.SESSION_COOKIE_AGE = 0.05; Store({first!r}).flush()") is None
    count = "len(engine._node().open(engine.DjangoLogOuts, '00').unknown)"
    eventually(lambda: a(count) == 0)
    assert a(f"engine.settings.SESSION_COOKIE_AGE = 3600; [Store(key).flush() for key in {others}]; {count}") == 2
    assert len(tombstones()) == 3
    assert a(f"{NO_ROOM}; key = log_in(); Store(key).flush(); user(key)") is None
    assert len(tombstones()) == 4


def test_a_log_out_that_cannot_be_written_raises_and_still_erases(worker):
    a = worker()
    key = a("log_in()")
    (FOLDER / "logged-out").touch()
    assert a(f"Store({key!r}).flush()").startswith("NotADirectoryError")
    assert a(f"user({key!r})") is None


def test_a_log_out_beats_a_later_save_on_a_machine_that_was_cut_off(worker):
    address = f"127.0.0.1:{free_port()}"
    a, b = worker(DUNLIN_DATA="a", DUNLIN_LISTEN=address), worker(DUNLIN_DATA="b", DUNLIN_JOIN=address)
    key = a("log_in()")
    eventually(lambda: b(f"user({key!r})") == "ada")
    assert b("engine._node().stop()") is None
    assert a(f"Store({key!r}).flush(); engine._node().stop()") is None
    assert b(f"engine._node().start(); s = Store({key!r}); s['cart'] = 1; s.save(); s['user']") == "ada"
    assert a("engine._node().start()") is None
    eventually(lambda: b(f"user({key!r})") is None)
    assert not FOLDER.exists()


@pytest.mark.parametrize("cycle", ["s.cycle_key()", "run(s.acycle_key())"])
def test_a_new_key_keeps_the_user_unless_logged_out_meanwhile(worker, cycle):
    a = worker()
    assert a(f"old = log_in(); s = Store(old); {cycle}; user(old), user(s.session_key)") == (None, "ada")
    assert a(f"run(Store(s.session_key).aflush()); {cycle}; run(s.asave()); run(Store(s.session_key).aload())") == {}


def test_a_log_out_in_the_middle_of_cycle_key_holds(worker):
    a = worker()
    assert a("old = log_in(); s = Store(old); s.create = lambda: (Store.create(s), Store(old).flush()); s.cycle_key()") is None
    assert a("s.get('user'), user(s.session_key), user(old)") == (None, None, None)


def test_the_second_of_two_concurrent_log_outs_succeeds_and_keeps_the_tombstone(worker):
    a = worker()
    assert a("key = log_in(10**8); second = engine._Entry(key); Store(key).flush()") is None
    until = tombstones()[0].stat().st_mtime
    assert not a("second.erase()")
    assert tombstones()[0].stat().st_mtime == until


def test_log_outs_sweep_a_bucket_only_now_and_then(worker):
    a = worker()
    assert a("key = log_in(); second, third = engine._Entry(key), engine._Entry(key); Store(key).flush()") is None
    old = tombstones()[0].with_name("old")
    old.touch()
    os.utime(old, (0, 0))
    assert not a("second.erase()")
    assert old.exists()
    os.utime(old.parent.with_suffix(".swept"), (0, 0))
    assert not a("third.erase()")
    assert not old.exists()


def test_expiry_and_clearsessions(worker):
    manage("clearsessions")
    assert not FOLDER.exists()
    a = worker()
    assert a("[user(log_in(end)) for end in (-5, 0, datetime.datetime.max.replace(tzinfo=datetime.UTC))]") == [None, "ada", "ada"]
    assert a("s = Store(log_in()); s.set_expiry(1); s.save()") is None
    eventually(lambda: a("user(s.session_key)") is None)
    assert a("[Store(key).flush() for key in (log_in(), log_in(), '../made up\\ud800' * 99)]") == [None] * 3
    old, *recent = tombstones()
    os.utime(old, (0, 0))
    manage("clearsessions")
    assert tombstones() == recent


def test_keys_and_data_are_not_shown(worker):
    a = worker()
    key = a("log_in()")
    a("from django.test import RequestFactory; view = dunlin.DjangoInspector(engine._node(), lambda _: 'read'); None")
    name, data = a("[one] = engine._node().all(DjangoSession).objects(); dunlin.key(one), one.data")
    shown = a(f"view(RequestFactory().get('/', dict(target='/v1/main/DjangoSession/{name}'))).content.decode()")
    assert "(secret)" in shown
    assert data not in shown + a("repr(one)")
    assert a(f"user({name!r})") is None
    assert not any(key.encode() in file.read_bytes() for file in FOLDER.iterdir() if file.is_file())
    assert (FOLDER.stat().st_mode & 0o777, (FOLDER / ".gitignore").read_text()) == (0o700, "*\n")
    too_large = a("import os; log_in(user=os.urandom(2**20).hex())")
    assert too_large.startswith("BadValue")
    assert ".eJ" not in too_large  # how compressed data begins


@pytest.mark.parametrize(
    ("setting", "variables", "expected", "folders"),
    [
        ("DUNLIN_SESSION_NODE = 'urls.node'", {}, "ada", ["state"]),
        ("", {}, "ada", [FOLDER.name]),
        ("", {"DUNLIN_DATA": "state"}, "would also use DUNLIN_DATA; set DUNLIN_SESSION_NODE", []),
        ("DUNLIN_SESSION_NODE = 'urls.view'", {}, "'urls.view' is not the path of a dunlin.Node", []),
        ("DUNLIN_SESSION_NODE = 'nowhere'", {}, "'nowhere' cannot be imported", []),
        ("DUNLIN_SESSION_NODE = 'urls.in_memory'", {}, "has no data folder", []),
        ("del BASE_DIR", {}, "define the setting BASE_DIR", []),
    ],
)
def test_a_site_with_nodes_of_its_own(worker, setting, variables, expected, folders):
    Path("urls.py").write_text(URLS + "import dunlin\nnode, in_memory = dunlin.Node(data='state'), dunlin.Node()")
    Path("settings.py").write_text(SETTINGS + setting)
    assert expected in worker(**variables)("user(log_in())")
    assert [file.parent.name for file in Path().glob("*/0.db")] == folders


def test_the_tests_of_a_site_touch_no_real_data(pair):
    Path("tests.py").write_text("""
import dunlin, django.test
class Tests(django.test.SimpleTestCase):
    def test_it(self):
        for _ in range(2):
            self.client.get("/in")
            assert self.client.session["user"] == "ada"
            with dunlin.fresh_nodes():
                assert self.client.get("/who").content == b"nobody"
""")
    before = len(pair[0].status()["spaces"]["main"]["vector"])
    manage("test", DUNLIN_DATA="real", DUNLIN_JOIN=pair[0].address)
    assert not (Path("real").exists() or FOLDER.exists())
    assert len(pair[0].status()["spaces"]["main"]["vector"]) == before


@pytest.mark.parametrize(
    "command",
    [
        "gunicorn --preload --workers 3 --bind 127.0.0.1:{} django.core.wsgi:get_wsgi_application()",
        "gunicorn --workers 3 --bind 127.0.0.1:{} wrapped",
        "uvicorn --port {} --factory django.core.asgi:get_asgi_application",
        "django runserver --noreload 127.0.0.1:{}",
    ],
    ids=["gunicorn", "middleware", "uvicorn", "runserver"],
)
def test_one_line_is_enough_in_a_server(start, command):
    def get(action, cookie=""):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
        connection.request("GET", action, headers={"Cookie": cookie, "Connection": "close"})
        with connection.getresponse() as response:
            return response.read(), response.getheader("Set-Cookie", "").partition(";")[0]

    if "wrapped" in command:
        Path("settings.py").write_text(SETTINGS + "DUNLIN_SESSION_NODE = 'wrapped.node'")
        Path("wrapped.py").write_text(WRAPPED)
    port = free_port()
    start(sys.executable, "-m", *command.format(port).split())
    eventually(lambda: listens(port))
    for _ in range(10):
        _, cookie = get("/in")
        assert [get(action, cookie)[0] for action in ("/who", "/who", "/out", "/who", "/who")] == [b"ada"] * 2 + [b"nobody"] * 3
