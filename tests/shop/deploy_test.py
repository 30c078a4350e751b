"""The files in deploy/ are valid, and `dunlin serve` starts with their settings. deploy.sh runs this.

deploy_test.py DUNLIN
"""

import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import kubernetes_validate
import yaml
from shop_test import Node, expect, wait_for

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
DUNLIN = str(Path(sys.argv[1]).resolve())


def start_server(arguments, settings, probes):
    """Uses other folders and ports, and joins nobody."""
    with tempfile.TemporaryDirectory() as folder:
        node = Node(0, Path(folder))

        def local(text):
            text = re.sub(r"(^|(?<==))(/data|/keys|/types|/var/lib/dunlin|/etc/dunlin)", str(node.folder), text)
            return text.replace(":7700", f":{node.port}").replace(":8080", f":{node.web_port}")

        environment = {name: local(value) for name, value in settings.items()}
        environment["DUNLIN_JOIN"] = environment["DUNLIN_FOUNDERS"] = f"127.0.0.1:{node.port}"
        subprocess.run([DUNLIN, "key", "new", environment["DUNLIN_KEY_FILE"]], check=True)
        shutil.copy(DEPLOY / "types.json", node.folder)
        (node.folder / "tokens").write_text("0123456789abcdef0123456789abcdef\n")
        with node.log.open("w") as log:
            node.process = subprocess.Popen([DUNLIN, *map(local, arguments)], env=environment, stdout=log, stderr=log)
        try:
            for path in probes:
                wait_for(path, lambda path=path: node.check_alive() or node.ask("GET", path)[0] == 200)
            expect(node.ask("GET", "/v1/main/page")[0] == 401, "everybody can list the pages")
        finally:
            node.end(signal.SIGTERM)
        expect("DUNLIN_" not in node.log.read_text(), f"a variable is wrong: {node.log.read_text()}")


def check_systemd():
    unit = (DEPLOY / "dunlin.service").read_text()
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder) / "dunlin.service"
        copy.write_text(unit.replace("/usr/local/bin/dunlin", DUNLIN))
        verdict = subprocess.run(["systemd-analyze", "verify", copy], capture_output=True, text=True, check=False)
    expect(verdict.returncode == 0 and "dunlin.service" not in verdict.stderr, verdict.stderr)
    settings = dict(re.findall(r"^Environment=(\w+)=(.*)$", unit, re.MULTILINE))
    start_server(re.findall(r"^ExecStart=(.*)$", unit, re.MULTILINE)[0].split()[1:], settings, ["/readyz"])


def check_kubernetes(file, kind):
    documents = list(yaml.safe_load_all((DEPLOY / file).read_text()))
    for document in documents:
        kubernetes_validate.validate(document, "1.37", strict=True)
    spec = {(d["kind"], d["metadata"]["name"]): d["spec"] for d in documents}
    pods = spec[kind, "dunlin"]
    service = pods.get("serviceName", "dunlin-peers")
    peers, labels = spec["Service", service], pods["template"]["metadata"]["labels"]
    expect(peers["clusterIP"] == "None" and peers["publishNotReadyAddresses"], "nodes cannot find each other")
    for name, one in spec.items():
        expect(one["selector"].get("matchLabels", one["selector"]) == labels, f"{name} selects other pods")
    (container,) = pods["template"]["spec"]["containers"]
    settings = {v["name"]: v.get("value", "node-0").replace("$(DUNLIN_NAME)", "node-0") for v in container["env"]}
    joined = settings["DUNLIN_JOIN"].replace(".$(NAMESPACE)", "")
    expect(joined == f"{service}:{peers['ports'][0]['port']}", "nodes join nobody")
    if kind == "StatefulSet":
        first_pods = [settings["DUNLIN_ANNOUNCE"].replace("node-0", f"dunlin-{k}") for k in range(pods["replicas"])]
        expect(settings["DUNLIN_FOUNDERS"].split(",") == first_pods, "the founders are not the first pods")
    else:
        expect(int(settings.pop("DUNLIN_EXPECT")) == pods["replicas"], "the pods would wait for more")
        expect(settings["DUNLIN_DISPOSABLE"] == "1", "a confirmed change may be on one disposable disk")
        expect(pods["strategy"]["rollingUpdate"]["maxUnavailable"] == 0, "a pod may go before its successor is ready")
    probes = [container[f"{kind}Probe"]["httpGet"]["path"] for kind in ("startup", "liveness", "readiness")]
    start_server(container["command"][1:], settings, probes)


check_systemd()
check_kubernetes("kubernetes.yaml", "StatefulSet")
check_kubernetes("kubernetes-disposable.yaml", "Deployment")
print("the files are valid")
