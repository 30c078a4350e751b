"""Kubernetes accepts the manifests of deploy/, and evicts only pods that the cluster can spare.

    control_plane_test.py PROGRAMS      the folder with etcd and the programs of Kubernetes; control_plane.sh installs them

The API server, etcd and the controller manager are real, and listen on loopback. There is no scheduler and no kubelet:
the test assigns the pods to machines, sets their status, and ends them. No container runs.
"""

import contextlib
import http.client
import json
import secrets
import signal
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

from shop_test import expect, wait_for

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "soak"))
from processes import PATIENCE, reserve_port

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
PROGRAMS = Path(sys.argv[1]).resolve()
# The seconds that a node may need after SIGTERM: to end its requests, for the other slots of a Python folder, and to hand over.
STOP_SECONDS = 5 + 8 + 20


class ControlPlane:
    def __init__(self, folder, cleanup):
        self.folder, self.cleanup, self.servers = folder, cleanup, {}
        self.environment = {"HOME": str(folder), "KUBECONFIG": str(folder / "config")}  # never the caller's cluster
        self.token = secrets.token_hex(16)
        client, peer, self.port = (cleanup.enter_context(reserve_port()).getsockname()[1] for _ in range(3))
        self.start_etcd(f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}")
        self.start_api_server(f"http://127.0.0.1:{client}")
        self.start(
            "kube-controller-manager",
            "--kubeconfig=config",
            "--secure-port=0",
            "--leader-elect=false",
            "--controllers=deployment,replicaset,statefulset,disruption,serviceaccount",
        )

    def start(self, program, *arguments):
        with (self.folder / f"{program}.log").open("w") as log:
            server = subprocess.Popen(
                [PROGRAMS / program, *arguments], cwd=self.folder, env=self.environment, stdout=log, stderr=log
            )
        self.servers[program] = server
        self.cleanup.callback(server.wait)
        self.cleanup.callback(server.kill)

    def start_etcd(self, client, peer):
        self.start(
            "etcd",
            f"--listen-client-urls={client}",
            f"--advertise-client-urls={client}",
            f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}",
            f"--initial-cluster=default={peer}",
        )

    def start_api_server(self, etcd):
        certificate = "req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1 -keyout key -out cert"
        subprocess.run(["openssl", *certificate.split()], cwd=self.folder, check=True, capture_output=True)
        self.tls = ssl.create_default_context(cafile=self.folder / "cert")
        (self.folder / "tokens").write_text(f"{self.token},test,test,system:masters\n")
        server = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": "cert"}
        config = {
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        (self.folder / "config").write_text(json.dumps(config))
        self.start(
            "kube-apiserver",
            f"--etcd-servers={etcd}",
            "--bind-address=127.0.0.1",
            f"--secure-port={self.port}",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",  # the others refuse a loopback address
            "--tls-cert-file=cert",
            "--tls-private-key-file=key",
            "--token-auth-file=tokens",
            "--authorization-mode=RBAC",
            "--service-account-issuer=test",
            "--service-account-key-file=key",
            "--service-account-signing-key-file=key",
            "--service-cluster-ip-range=10.0.0.0/24",
        )
        wait_for("the API server", self.is_ready)

    def is_ready(self):
        with contextlib.suppress(OSError):
            return self.ask("GET", "/readyz")[0] == 200

    def ask(self, method, path, body=None):
        for program, server in self.servers.items():
            if server.poll() is not None:
                expect(False, f"{program} has ended: {(self.folder / f'{program}.log').read_text()[-2000:]}")
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=PATIENCE, context=self.tls)
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), headers)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def call(self, method, path, body=None):
        status, text = self.ask(method, path, body)
        expect(status < 300, f"{method} {path}: {text}")
        return json.loads(text)

    def apply(self, namespace, manifest):
        """Returns the errors and warnings."""
        command = [PROGRAMS / "kubectl", "apply", "--validate=strict", "--warnings-as-errors", "-n", namespace, "-f", "-"]
        done = subprocess.run(
            command, input=manifest, env=self.environment, capture_output=True, text=True, timeout=PATIENCE, check=False
        )
        return done.stderr if done.returncode else ""


class Service:
    """One manifest, in a namespace of its own."""

    def __init__(self, plane, file, kind, replicas):
        self.plane, self.replicas, self.name = plane, replicas, f"{file} with {replicas} replicas"
        self.namespace = f"{kind}-{replicas}"
        self.path = f"/api/v1/namespaces/{self.namespace}/pods"
        self.manifest = (DEPLOY / file).read_text()
        expect(self.manifest.count("replicas: 3") == 1, f"{file} has not three replicas")
        plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace}})
        account = f"/api/v1/namespaces/{self.namespace}/serviceaccounts/default"
        wait_for("the controller manager", lambda: plane.ask("GET", account)[0] == 200)
        complaint = plane.apply(self.namespace, self.manifest.replace("replicas: 3", f"replicas: {replicas}"))
        expect(not complaint, f"{self.name}: {complaint}")
        self.start_pods()

    def pods(self):
        return {pod["metadata"]["name"]: pod for pod in self.plane.call("GET", self.path)["items"]}

    def staying(self):
        return {name: pod for name, pod in self.pods().items() if "deletionTimestamp" not in pod["metadata"]}

    def start_pods(self, ready=True):
        """Does the work of a scheduler and a kubelet for the new pods. Returns their names."""
        wait_for(f"the pods of {self.name}", lambda: len(self.staying()) == self.replicas)
        new = [name for name, pod in self.staying().items() if "nodeName" not in pod["spec"]]
        for name in new:
            self.plane.call("POST", f"{self.path}/{name}/binding", {"metadata": {"name": name}, "target": {"name": name}})
            self.set_ready(name, ready)
        return new

    def set_ready(self, name, ready):
        status = {"phase": "Running", "conditions": [{"type": "Ready", "status": str(ready)}]}
        self.plane.call("PATCH", f"{self.path}/{name}/status", {"status": status})

    def end(self, name):
        self.plane.call("DELETE", f"{self.path}/{name}?gracePeriodSeconds=0")

    def evicts(self, name, healthy):
        """Asks as `kubectl drain` does. First waits until the budget counts `healthy` pods: a stale one could refuse anything."""

        def is_counted():
            budgets = f"/apis/policy/v1/namespaces/{self.namespace}/poddisruptionbudgets"
            status = self.plane.call("GET", f"{budgets}/dunlin")["status"]
            is_current = status.get("observedGeneration") and not status.get("disruptedPods")
            return is_current and (status["currentHealthy"], status["expectedPods"]) == (healthy, self.replicas)

        wait_for(f"{healthy} healthy pods in the budget of {self.name}", is_counted)
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
        status, text = self.plane.ask("POST", f"{self.path}/{name}/eviction", eviction)
        expect(status == 201 or (status == 429 and "disruption budget" in text), f"{self.name}: {text}")
        return status == 201

    def expect(self, good, complaint):
        expect(good, f"{self.name}: {complaint}")


def check_three_pods(service):
    misspelt = service.manifest.replace("readinessProbe", "readynessProbe")
    service.expect("unknown field" in service.plane.apply(service.namespace, misspelt), "the validation is not strict")

    first, second, third = service.pods()
    service.expect(service.evicts(first, healthy=3), "no pod can be evicted")
    service.expect(not service.evicts(second, healthy=2), "a second pod is evicted while the first one stops")
    check_stopping_pod(service, service.pods()[first])
    service.end(first)
    (successor,) = service.start_pods(ready=False)
    service.expect(not service.evicts(second, healthy=2), "a second pod is evicted before the successor is ready")
    service.set_ready(successor, True)
    service.expect(service.evicts(second, healthy=3), "a drain cannot go on")
    service.set_ready(successor, False)
    service.expect(not service.evicts(third, healthy=1), "the last ready pod is evicted")


def check_stopping_pod(service, pod):
    (container,) = pod["spec"]["containers"]
    program, seconds = container.get("lifecycle", {"preStop": {"exec": {"command": ["sleep", 0]}}})["preStop"]["exec"]["command"]
    service.expect(program == "sleep", "the time of the preStop hook is unknown")
    left = pod["metadata"]["deletionGracePeriodSeconds"] - int(seconds)
    service.expect(left >= STOP_SECONDS, f"SIGKILL comes {left} s after SIGTERM")
    # A kubelet evicts without regard to the budget: at a limit, and under disk pressure first those above their request.
    service.expect("ephemeral-storage" in container["resources"]["requests"], "the pod requests no ephemeral storage")
    service.expect("ephemeral-storage" not in container["resources"].get("limits", {}), "all pods would reach a limit at once")


def check_one_pod(service):
    (only,) = service.pods()
    service.expect(not service.evicts(only, healthy=1), "the only pod is evicted")
    service.set_ready(only, False)
    service.expect(not service.evicts(only, healthy=0), "the only pod is evicted while it is not ready")


def check_two_pods(service):
    service.expect(not service.evicts(next(iter(service.pods())), healthy=2), "one pod of two is evicted")


def check_five_pods(service):
    first, second, *_ = service.pods()
    service.expect(service.evicts(first, healthy=5), "no pod can be evicted")
    service.expect(not service.evicts(second, healthy=4), "two pods are evicted at once, which may be two of three voters")


signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the servers end too
with tempfile.TemporaryDirectory() as temporary, contextlib.ExitStack() as stack:
    control_plane = ControlPlane(Path(temporary), stack)
    for manifest_file, workload in (("kubernetes-disposable.yaml", "deployment"), ("kubernetes.yaml", "statefulset")):
        for count, check in ((1, check_one_pod), (2, check_two_pods), (3, check_three_pods), (5, check_five_pods)):
            check(Service(control_plane, manifest_file, workload, count))
print("Kubernetes accepts the manifests, and evicts only pods that can be spared")
