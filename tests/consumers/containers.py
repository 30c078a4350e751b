"""Runs the commands of deploy/Dockerfile and deploy/compose.yaml without a container engine, with other folders and ports.

containers.py image            builds the program from the files that the Dockerfile copies
containers.py compose DUNLIN   starts the three nodes, writes, stops them, and starts them again
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / "tests/shop")]
from shop_test import Node, expect, wait_for

IS_ROOT = os.geteuid() == 0
BASE_IMAGE = {"libc6", "libgcc-s1", "libstdc++6"}
KEY_GROUP = 4321 if IS_ROOT else os.getegid()


def output(command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def stages():
    """For each stage of the Dockerfile, a list of (instruction, argument)."""
    text = re.sub(r"^#.*\n|\\\n", "", (TOP / "deploy/Dockerfile").read_text(), flags=re.MULTILINE)
    return [re.findall(r"^([A-Z]+) (.*)$", part, re.MULTILINE) for part in text.split("FROM ")[1:]]


def packages_of(stage):
    """Also asks apt whether it could install them."""
    commands = [shlex.split(one) for name, line in stage if name == "RUN" for one in line.split("&&")]
    (install,) = [words for words in commands if words[:2] == ["apt-get", "install"]]
    output([*install, "--simulate"])
    return {word for word in install[2:] if not word.startswith("-")}


def check_image(folder):
    build, final = stages()
    packages_of(build)
    environment = dict(os.environ)
    for name, line in build:
        if name == "ARG":
            environment.update([line.split("=")], BUILD_TYPE="Unoptimised")  # to save time
        elif name == "COPY":
            source, target = line.split()
            (shutil.copytree if (TOP / source).is_dir() else shutil.copy)(TOP / source, folder / target)
        elif name == "RUN" and not line.startswith("apt-get"):
            subprocess.run(line, shell=True, check=True, cwd=folder, env=environment)

    program = folder / Path(dict(final)["COPY"].split()[1]).relative_to(dict(build)["WORKDIR"])
    expect("dunlin serve" in output([program, *json.loads(dict(final)["CMD"])]), "the image prints no help")
    installed = packages_of(final) | BASE_IMAGE
    for library in re.findall(r"NEEDED +(\S+)", output(["objdump", "-p", program])):
        owners = set(re.findall(r"^[^:]+", output(["dpkg-query", "-S", f"*/{library}"]), re.MULTILINE))
        expect(owners & installed, f"the image lacks {library}")


def compose_program():
    if found := shutil.which("docker-compose"):
        return found
    folder = TOP / "build/compose"
    if not (folder / "bin/docker-compose").exists():
        if os.environ.get("DUNLIN_NO_INSTALL") or not shutil.which("micromamba"):
            print("skipped deploy/compose.yaml: install docker-compose or micromamba")
            sys.exit(77)
        output(["micromamba", "create", "-yq", "-p", folder, "--override-channels", "-c", "conda-forge", "docker-compose"])
    return folder / "bin/docker-compose"


class Container:
    """A service as a process. If the test runs as root, the process has the user and the groups of the container."""

    def __init__(self, name, project, nodes, programs):
        self.service, self.node, self.nodes = project["services"][name], nodes[name], nodes
        self.image = dict(stages()[-1])
        self.root = self.node.folder / "root"
        self.root.mkdir(parents=True)
        user, group = map(int, self.image["USER"].split(":"))
        expect(user != 0, "the node runs as root")
        settings = dict(word.split("=") for word in self.image["ENV"].split()) | self.service["environment"]
        self.options = {"env": {key: self.local(value) for key, value in settings.items()}}
        self.options["env"]["PATH"] = f"{programs}:/usr/bin"
        (volume,) = self.service["volumes"]
        expect(settings["DUNLIN_DATA"].startswith(volume["target"] + "/"), "the data file is not in the volume")
        if IS_ROOT:
            self.options |= {"user": user, "group": group, "extra_groups": [int(g) for g in self.service["group_add"]]}
            output(shlex.split(self.local(self.image["RUN"])))
        else:
            Path(self.local(volume["target"])).mkdir()
        self.options["cwd"] = self.local(self.image["WORKDIR"])
        for kind in ("secrets", "configs"):
            for mount in self.service[kind]:
                target = Path(self.local(mount.get("target", f"/run/secrets/{mount['source']}")))
                target.parent.mkdir(parents=True, exist_ok=True)
                os.link(project[kind][mount["source"]]["file"], target)  # like a mount, it keeps owner and mode

    def local(self, text):
        for name, node in self.nodes.items():
            text = text.replace(f"{name}:7700", f"127.0.0.1:{node.port}")
        text = re.sub(r"(^|(?<=[= ]))/", f"{self.root}/", text).replace("0.0.0.0", "127.0.0.1")
        return re.sub(r":(7700|8080)\b", lambda m: f":{self.node.port if m[1] == '7700' else self.node.web_port}", text)

    def start(self):
        command = [*json.loads(self.image["ENTRYPOINT"]), *map(self.local, self.service["command"])]
        with self.node.log.open("a") as log:
            self.node.process = subprocess.Popen(command, stdout=log, stderr=log, **self.options)

    def run(self, *command):
        return subprocess.run(command, capture_output=True, text=True, check=False, **self.options)

    def is_healthy(self):
        return self.run(*map(self.local, self.service["healthcheck"]["test"][1:])).returncode == 0

    def stop(self):
        self.node.process.terminate()
        expect(self.node.process.wait(60) == 0, f"no clean stop: {self.node.log.read_text()}")
        expect(not self.is_healthy(), "a stopped node is healthy")


def start_all(containers):
    for one in containers:
        one.start()
    for one in containers:
        wait_for("the health check", lambda one=one: one.node.check_alive() or one.is_healthy())
        wait_for("a healthy cluster", lambda one=one: one.run("dunlin", "health").returncode == 0)


def has_visits(container, number):
    return container.run("dunlin", "get", "page", "home").stdout.count(f'"visits":{number}')


def check_compose(folder, dunlin):
    os.umask(0o022)
    folder.chmod(0o755)
    shutil.copy(dunlin, folder / "dunlin")
    for name in ("compose.yaml", "types.json"):
        shutil.copyfile(TOP / "deploy" / name, folder / name)
    for name, text in {"cluster.key": output([dunlin, "key", "new"]), "tokens": os.urandom(16).hex()}.items():
        (folder / name).write_text(text)
        (folder / name).chmod(0o640)
        os.chown(folder / name, -1, KEY_GROUP)
    (folder / ".env").write_text(f"KEY_GROUP={KEY_GROUP}\n")
    project = json.loads(output([compose_program(), "config", "--format", "json"], cwd=folder))

    services = project["services"]
    expect(len({s["volumes"][0]["source"] for s in services.values()}) == 3, "nodes share a volume")
    expect(all(p["host_ip"] == "127.0.0.1" for s in services.values() for p in s["ports"]), "a port without TLS is open")
    nodes = {name: Node(number, folder) for number, name in enumerate(services)}
    containers = [Container(name, project, nodes, folder) for name in services]
    expect(containers[0].service["healthcheck"]["test"][1] in packages_of(stages()[-1]), "the image cannot check its health")
    try:
        start_all(containers)
        written = containers[0].run("dunlin", "set", "page", "home", "visits", "add", "7")
        expect(written.returncode == 0, written.stderr)
        for one in containers:
            wait_for("the change at each node", lambda one=one: has_visits(one, 7))
            expect(one.node.ask("GET", "/v1/main/page")[0] == 401, "everybody can list the pages")
        for one in containers:
            one.stop()
        start_all(containers)
        expect(all(has_visits(one, 7) for one in containers), "the restart has lost the change")
        for one in containers:
            one.stop()
            log = one.node.log.read_text()
            expect("cluster.key" not in log and not re.search(r"DUNLIN_(?!FOUNDERS|JOIN)", log), f"a setting is wrong: {log}")
    finally:
        for node in nodes.values():
            if node.process:
                node.process.kill()
                node.process.wait()


# The user of a container may not be allowed to enter TMPDIR.
with tempfile.TemporaryDirectory(dir="/tmp" if IS_ROOT else None) as temporary:
    {"image": check_image, "compose": check_compose}[sys.argv[1]](Path(temporary), *sys.argv[2:])
print("ok")
