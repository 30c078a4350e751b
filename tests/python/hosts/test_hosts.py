"""Each row of docs/guides/python_hosts.md, with the real program: after an orderly end, the file has all that was answered."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import urllib.error
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dunlin
import pytest
import redis
import rq
from conftest import ask, eventually, free_port, listens, run_script
from counting import Page


@pytest.fixture
def host(tmp_path):
    """Starts Python, in a folder that has the programs of this one."""
    for program in Path(__file__).parent.glob("*.py"):
        shutil.copy(program, tmp_path)
    started = []

    def one(*arguments, **settings):
        settings = os.environ | {"HOME": str(tmp_path), "XDG_RUNTIME_DIR": str(tmp_path)} | settings
        with Path("log").open("a") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            started.append(subprocess.Popen([sys.executable, *arguments], env=settings, process_group=0, **streams))
        return started[-1]

    yield one
    for process in started:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
    print(log := Path("log").read_text())
    assert not re.search("terminate called|Segmentation|Fatal Python|could not save", log)


@pytest.fixture
def web(host):
    def one(command):
        port = free_port()
        process = host(*command.format(port=port).split())
        eventually(lambda: listens(port))
        return process, lambda path: ask("GET", f"http://127.0.0.1:{port}/{path}")

    return one


@pytest.fixture
def broker(start):
    # Debian's redis-tools has the server too, if it is called by that name.
    Path("redis-server").symlink_to(shutil.which("redis-check-rdb"))
    start("./redis-server", "--port", "0", "--unixsocket", "redis", "--save", "")
    eventually(Path("redis").exists)
    with redis.Redis(unix_socket_path="redis") as connection:
        yield connection


def saved():
    with dunlin.Node(data="state") as node:
        return node.open(Page, "home").visits


def saved_after_sigterm(process):
    process.terminate()
    process.wait(60)
    return saved()


GUNICORN = "-m gunicorn django_site -b 127.0.0.1:{port}"
UWSGI = "-c __import__('pyuwsgi').run() --module django_site --http-socket 127.0.0.1:{port} --master --die-on-term"
SERVERS = {
    "uvicorn without a lifespan": "-m uvicorn django_site:asgi --port {port}",
    "gunicorn": f"{GUNICORN} --max-requests 12",
    "gunicorn with threads": f"{GUNICORN} --workers 2 --threads 4",
    "gunicorn with gevent": f"{GUNICORN} -k gevent",
    "gunicorn with gevent and preload": "-m gunicorn plain_site -b 127.0.0.1:{port} -k gevent --preload",
    "uwsgi": f"{UWSGI} --max-requests 12 --min-worker-lifetime 0",
    # uWSGI loses the signal for a worker that still loads its application, and kills that worker after its mercy.
    "uwsgi with threads": f"{UWSGI} --lazy-apps --processes 2 --threads 4 --worker-reload-mercy 30",
    "runserver": "django_site.py runserver --noreload 127.0.0.1:{port}",
}


@pytest.mark.parametrize("name", SERVERS)
def test_a_server(web, name):
    process, get = web(SERVERS[name])
    with ThreadPoolExecutor(4) as clients:
        assert list(clients.map(get, ["call"] * 4)) == ["ok"] * 4
        workers = set(clients.map(get, ["add"] * 15))
    assert saved_after_sigterm(process) == 15
    killed = re.findall(r"\(pid: (\d+)\) is taking too much time", Path("log").read_text())
    assert not workers & set(map(int, killed)), "a worker with a node did not end by itself"


def test_the_reloader_of_django(web):
    _, get = web("django_site.py runserver 127.0.0.1:{port}")
    first = get("add")
    eventually(lambda: Path("counting.py").touch() or not Path(f"/proc/{first}").exists())
    assert saved() == 1


def test_an_atomic_around_a_route_of_fastapi_fails_and_the_node_goes_on(web):
    process, get = web("-m uvicorn fastapi_site:app --port {port}")
    get("add")
    with pytest.raises(urllib.error.HTTPError, match="500"):
        get("around")
    get("before")
    assert saved_after_sigterm(process) == 3


@pytest.mark.parametrize("pool", ["prefork", "threads", "gevent", "eventlet"])
def test_celery(broker, host, pool):
    Path("done").touch()
    run_script("import celery_tasks\nfor _ in range(15): celery_tasks.add.delay()")
    options = ["--concurrency=2", "--max-tasks-per-child=6", "--prefetch-multiplier=20", "--without-mingle"]
    process = host("-m", "celery", "-A", "celery_tasks", "worker", "-P", pool, *options)
    eventually(lambda: len(Path("done").read_text()) == 15)
    assert saved_after_sigterm(process) == 15


def test_a_child_that_celery_recycles_does_not_leave(broker, host):
    Path("done").touch()
    run_script("import celery_tasks\nfor _ in range(3): celery_tasks.add.delay()")
    with dunlin.Node(data="peer", listen="127.0.0.1:0") as peer:
        options = ["--concurrency=1", "--max-tasks-per-child=2", "--without-mingle"]
        process = host("-m", "celery", "-A", "celery_tasks", "worker", *options, DUNLIN_DISPOSABLE="1", DUNLIN_JOIN=peer.address)
        member = eventually(lambda: Path("state/0.db.identity").exists() and Path("state/0.db.identity").read_text())
        eventually(lambda: len(Path("done").read_text()) == 3)
        assert Path("state/0.db.identity").read_text() == member
        process.terminate()
        process.wait(60)
        eventually(lambda: len(peer.status()["roster"]) == 1)
        assert peer.get(Page, "home").visits == 3


def work_off(host, kind, **settings):
    url = f"unix://{Path('redis').absolute()}"
    return host("-m", "rq.cli", "worker", "--burst", "--url", url, "-w", f"rq_workers.{kind}", **settings)


@pytest.mark.parametrize("kind", ["Forking", "Simple"])
def test_rq(broker, host, kind):
    jobs = [rq.Queue(connection=broker).enqueue(f"counting.{name}") for name in ("add", "add_and_fail", "add", "add")]
    for worker in [work_off(host, kind) for _ in range(2)]:
        assert worker.wait(60) == 0
    assert [job.get_status() for job in jobs] == ["finished", "failed", "finished", "finished"]
    assert saved() == 4


def test_rq_saves_before_a_job_counts_as_done(broker, host):
    job = rq.Queue(connection=broker).enqueue("counting.add")
    work_off(host, "Dying").wait(60)
    assert (job.get_status(), saved()) == ("finished", 1)


def test_rq_beside_a_server(broker, host):
    for _ in range(3):
        rq.Queue(connection=broker).enqueue("counting.add")
    with dunlin.Node(data="state"):
        assert work_off(host, "Forking", NO_FILE="1").wait(60) == 0
    assert saved() == 3


POOLS = {
    "Pool": "with context.Pool(3) as pool: pool.starmap(add, [()] * 50)",
    "Executor": "with futures.ProcessPoolExecutor(3, context) as pool: [pool.submit(add) for _ in range(50)]",
}


@pytest.mark.parametrize("method", ["fork", "spawn", "forkserver"])
@pytest.mark.parametrize("name", POOLS)
def test_a_pool_of_processes(host, name, method):
    head = "import multiprocessing\nfrom concurrent import futures\nfrom counting import add\n"
    assert host("-c", f"{head}context = multiprocessing.get_context('{method}')\n{POOLS[name]}").wait(60) == 0
    assert saved() == 50


def test_a_pool_of_threads_that_nobody_shuts_down(host):
    head = "import concurrent.futures, counting\ncounting.add()\npool = concurrent.futures.ThreadPoolExecutor()\n"
    assert host("-c", head + "for _ in range(99): pool.submit(counting.add)").wait(60) == 0
    assert saved() == 100


def test_pytest_with_libraries_that_patch(host):
    assert host("-m", "pytest", "--basetemp=temporary", "patched_suite.py").wait(90) == 0
    assert saved() == 7
