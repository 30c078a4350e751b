"""Starts the servers of all sides on loopback, says what they use, and ends them.

Each server gets a free port, and a new password where it has passwords. run_in_folder() deletes all data.
"""
import glob
import os
import secrets
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
START_LIMIT = 30  # seconds
POSTGRES = "/usr/lib/postgresql/*/bin/postgres"
REDIS = "/usr/bin/redis-check-rdb"  # it is the server too, if it is called by that name
TICKS = os.sysconf("SC_CLK_TCK")
RESERVED: list[socket.socket] = []


class Failed(Exception):
    """Its text says what to do."""


def figure(number):
    """With three digits that count."""
    text = f"{number:.3g}"
    return f"{float(text):,.0f}" if "e+" in text else text


def end(*_):
    for one in (signal.SIGINT, signal.SIGTERM):  # a second signal must not stop the end of the servers
        signal.signal(one, signal.SIG_IGN)
    sys.exit("ended by a signal")


def run_in_folder(prefix, parent, work):
    """Calls `work` with a new folder, and returns the status for the program. After Failed, the folder stays."""
    for one in (signal.SIGINT, signal.SIGTERM):
        signal.signal(one, end)
    os.makedirs(parent, exist_ok=True)
    folder = tempfile.mkdtemp(prefix=prefix, dir=os.path.abspath(parent))
    try:
        work(folder)
    except Failed as problem:
        folder = None  # the output of the servers is kept
        print(problem, file=sys.stderr)
        return 1
    finally:
        if folder:
            shutil.rmtree(folder, ignore_errors=True)  # initdb may still be deleting its files
    return 0


def free_port():
    """The port stays bound, so the kernel gives it to nobody else. A server can still listen there."""
    RESERVED.append(held := socket.socket())
    held.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    held.bind(("127.0.0.1", 0))
    return held.getsockname()[1]


def wait_for_port(port, server):
    """Waits until the server listens. Another program that has taken the port meanwhile makes the server end."""
    limit = time.monotonic() + START_LIMIT
    while time.monotonic() < limit:
        if server.process.poll() is not None:
            break
        try:
            socket.create_connection(("127.0.0.1", port), 1).close()
            return
        except OSError:
            time.sleep(0.05)
    raise Failed(f"{server.name} did not start. Its output is in {server.log}.")


def parents():
    """The parent of each process, and its CPU time in seconds with that of its ended children."""
    found = {}
    for entry in os.listdir("/proc"):
        if entry.isdigit():
            try:
                with open(f"/proc/{entry}/stat") as file:
                    fields = file.read().rsplit(")", 1)[1].split()
            except OSError:
                continue  # it has just ended
            found[int(entry)] = int(fields[1]), sum(map(int, fields[11:15])) / TICKS
    return found


class Server:
    """A process that this program started, with all of its children."""

    def __init__(self, name, folder, command, stop=signal.SIGTERM, text=None, **more):
        self.name, self.stop_signal = name, stop
        self.log = os.path.join(folder, name.replace(" ", "_") + ".log")
        # In a session of its own, so that Ctrl-C reaches only this program, which then ends the servers. If it is
        # killed, the system ends them.
        command = ["setpriv", "--pdeathsig", "TERM", *command]
        with open(self.log, "w") as log:
            output = subprocess.PIPE if text is None else log
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=log,
                                            start_new_session=True, text=True, **more)
        if text is not None:
            self.process.stdin.write(text)
            self.process.stdin.close()

    def read_line(self, seconds=START_LIMIT, otherwise="did not start"):
        """The next line that it prints. A buffered read would hide a later line from select()."""
        line, output, limit = b"", self.process.stdout.fileno(), time.monotonic() + seconds
        while not line.endswith(b"\n"):
            byte = select.select([output], [], [], max(0, limit - time.monotonic()))[0] and os.read(output, 1)
            if not byte:
                raise Failed(f"{self.name} {otherwise}. Its output is in {self.log}.")
            line += byte
        return line.decode().strip()

    def processes(self, known):
        def is_ours(pid):
            while pid in known and pid != self.process.pid:
                pid = known[pid][0]
            return pid == self.process.pid
        return [pid for pid in known if is_ours(pid)]

    def cpu(self):
        known = parents()
        return sum(known[pid][1] for pid in self.processes(known))

    def memory(self):
        """In MB. What several processes share counts once."""
        kilobytes = 0
        for pid in self.processes(parents()):
            try:
                with open(f"/proc/{pid}/smaps_rollup") as file:
                    kilobytes += sum(int(line.split()[1]) for line in file if line.startswith("Pss:"))
            except OSError:
                continue
        return kilobytes / 1000

    def stop(self):
        if self.process.poll() is None:
            self.process.send_signal(self.stop_signal)
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()


class Side:
    """All servers of one side."""

    def __init__(self, name, folder):
        self.name, self.folder, self.servers, self.url = name, folder, [], None

    def start(self, *arguments, **more):
        server = Server(arguments[0], self.folder, *arguments[1:], **more)
        self.servers.append(server)
        return server

    def cpu(self):
        return {server.name: server.cpu() for server in self.servers}

    def check_running(self):
        for server in self.servers:
            if server.process.poll() is not None:
                raise Failed(f"{server.name} ended with status {server.process.returncode}. "
                             f"Its output is in {server.log}.")

    def wait_until(self, is_done, seconds, otherwise, pause=0):
        limit = time.monotonic() + seconds
        self.check_running()
        while not is_done():
            if time.monotonic() > limit:
                raise Failed(f"{self.name}: {otherwise}, even after {seconds} s. The logs are in {self.folder}.")
            time.sleep(pause)
            self.check_running()

    def stop(self):
        for server in reversed(self.servers):
            server.stop()


def start_postgres(side, by_socket=False):
    """Returns its URL. PostgreSQL refuses to run as root. The capability lets its own user reach a folder of root."""
    programs = os.path.dirname(max(glob.glob(POSTGRES)))
    data, password_file = os.path.join(side.folder, "postgres"), os.path.join(side.folder, "password")
    password, port, user = secrets.token_hex(16), free_port(), []
    with open(os.open(password_file, os.O_CREAT | os.O_WRONLY, 0o600), "w") as file:
        file.write(password)
    os.mkdir(data, 0o700)
    if os.geteuid() == 0:
        user = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "--inh-caps=+dac_override",
                "--ambient-caps=+dac_override", "--pdeathsig=TERM"]
        subprocess.run(["chown", "postgres:", data, password_file], check=True)
    subprocess.run([*user, f"{programs}/initdb", "-D", data, "-U", "bench", "--locale=C.UTF-8", "--auth=scram-sha-256",
                    f"--pwfile={password_file}"], check=True, stdout=subprocess.DEVNULL)
    command = [*user, f"{programs}/postgres", "-D", data, "-p", str(port), "-c", "listen_addresses=127.0.0.1",
               "-c", "unix_socket_directories=" + side.folder * by_socket]
    wait_for_port(port, side.start("PostgreSQL", command, stop=signal.SIGINT, text=""))
    if by_socket:
        side.wait_until(lambda: not subprocess.call([f"{programs}/pg_isready", "-q", "-h", side.folder, "-p", str(port)]),
                        START_LIMIT, "PostgreSQL is not ready", 0.05)
        return f"postgresql://bench:{password}@/postgres?host={side.folder}&port={port}"
    return f"postgresql://bench:{password}@127.0.0.1:{port}/postgres"


class Redis:
    """Starts a server of Redis. The package redis-tools has the server too, and starts no service."""

    def __init__(self, side, name, settings, password=None):
        self.port, self.password = free_port(), password or secrets.token_hex(16)
        self.url = f"redis://:{self.password}@127.0.0.1:{self.port}"
        data = os.path.join(side.folder, name.replace(" ", "_"))
        os.mkdir(data)
        program = os.path.join(data, "redis-server")
        os.symlink(REDIS, program)
        settings = ["bind 127.0.0.1", f"port {self.port}", f"requirepass {self.password}", 'save ""', f'dir "{data}"',
                    *settings]
        wait_for_port(self.port, side.start(name, [program, "-"], text="\n".join(settings) + "\n"))

    def ask(self, *command):
        """The reply, with a line for each element."""
        printed = subprocess.run(["redis-cli", "-h", "127.0.0.1", "-p", str(self.port), "--raw", *command], check=True,
                                 env={**os.environ, "REDISCLI_AUTH": self.password}, capture_output=True, text=True)
        return printed.stdout.removesuffix("\n")

    def set(self, name, value):
        if (reply := self.ask("CONFIG", "SET", name, value)) != "OK":
            raise Failed(f"Redis did not set {name} to {value}: {reply}")


def start_redis_with_replicas(side, count):
    """Returns the primary and the replicas, once these receive its writes. Each syncs its log once a second."""
    settings = ["appendonly yes", "appendfsync everysec", "repl-diskless-sync-delay 0"]
    primary = Redis(side, "Redis primary", settings)
    settings += [f"replicaof 127.0.0.1 {primary.port}", f"masterauth {primary.password}"]
    replicas = [Redis(side, f"Redis replica {i + 1}", settings, primary.password) for i in range(count)]
    # The first value may come with the replica's copy of the whole state. Only the second proves that writes follow.
    for value in ("1", "2"):
        primary.ask("SET", "ready", value)
        side.wait_until(lambda: all(replica.ask("GET", "ready") == value for replica in replicas), START_LIMIT,
                        "not all replicas follow the primary", pause=0.1)
    return [primary, *replicas]


def start_uvicorn(side, name, app, settings, workers=2, folder=HERE):
    port = free_port()
    command = [sys.executable, "-m", "uvicorn", app, "--host", "127.0.0.1", "--port", str(port),
               "--workers", str(workers), "--loop", "uvloop", "--http", "httptools", "--no-access-log",
               "--log-level", "warning"]
    inherited = {k: v for k, v in os.environ.items() if not k.startswith("DUNLIN_")}
    wait_for_port(port, side.start(name, command, text="", cwd=folder,
                                   env={**inherited, **settings, "PYTHONDONTWRITEBYTECODE": "1"}))
    side.url = f"http://127.0.0.1:{port}"


def start_stack(folder):
    side = Side("stack", folder)
    try:
        urls = {"DATABASE_URL": start_postgres(side), "REDIS_URL": Redis(side, "Redis", ["appendonly no"]).url}
        start_uvicorn(side, "FastAPI", "app:app", urls)
        side.database = urls["DATABASE_URL"]
    except BaseException:
        side.stop()
        raise
    return side


def start_python(folder):
    """As many workers as the stack has. Each is a node with a file of its own."""
    side = Side("python", folder)
    try:
        start_uvicorn(side, "FastAPI on dunlin", "service:app", {"DUNLIN_DATA": os.path.join(folder, "workers")},
                      folder=os.path.join(HERE, "../python"))
    except BaseException:
        side.stop()
        raise
    return side


def start_redis_service(folder, program):
    """redis_service.cpp. Redis has one replica, because dunlin has a second node."""
    side = Side("redis", folder)
    try:
        side.primary, _ = start_redis_with_replicas(side, 1)
        settings = {"REDIS_PORT": str(side.primary.port), "REDIS_PASSWORD": side.primary.password}
        side.url = "http://" + side.start("C++ service", [program], env={**os.environ, **settings}).read_line()
    except BaseException:
        side.stop()
        raise
    return side


def start_node(side, name, command, join):
    """Starts a program with a node of dunlin, and returns the first line that it prints. `join` may be None."""
    settings = {k: v for k, v in os.environ.items() if not k.startswith("DUNLIN_")}
    settings.update(DUNLIN_DATA=os.path.join(side.folder, name.replace(" ", "_") + ".db"), DUNLIN_LISTEN="127.0.0.1:0")
    if join:
        settings["DUNLIN_JOIN"] = join
    return side.start(name, command, env=settings).read_line()


def start_dunlin(folder, program):
    """Two nodes: the second one receives all changes, and has a file of its own."""
    side = Side("dunlin", folder)
    try:
        web, link = start_node(side, "dunlin", [program], None).split()
        start_node(side, "second node", [program], link)
        side.url = f"http://{web}"
    except BaseException:
        side.stop()
        raise
    return side
