"""What happens to the cluster while clients write, and what an operator does about it."""

import random
import shutil
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from pathlib import Path
from signal import SIGKILL, SIGTERM

from contenders import Contenders
from history import Barrier, DiskLoss, History
from processes import Cluster, Failure, Node
from relays import Rule
from workload import Workload, operation

RECOVERY = 60  # seconds that a healed cluster may take; a node waits for up to 30 s before it dials again
ENDED_RUNS = 64  # so many make the nodes close runs (docs/operating/troubleshooting.md)
VOTERS = 3
DAY = 25 * 3600


class Faults:
    def __init__(
        self, cluster: Cluster, workload: Workload, contenders: Contenders, history: History, chance: random.Random
    ) -> None:
        self.cluster, self.workload, self.history, self.chance = cluster, workload, history, chance
        self.nodes, self.contenders = cluster.nodes, contenders
        self.counts: Counter[str] = Counter()
        self.closings = 0
        self.stalls: list[str] = []  # times when only new links made the cluster recover
        self._backups: dict[Node, list[Path]] = defaultdict(list)

    def run(self, seconds: float) -> None:
        """Deals the faults like a pack of cards, so that even a short run has most of them."""
        pack = [self.restart, self.partition] * 4 + [self.stop, self.heal, self.close_runs, self.restore] * 2
        pack += [self.pause, self.kill_all, self.replace]
        self._cause(self.back_up_all)
        self._cause(self.close_runs)  # many paths are reached only after the first closing
        end = time.monotonic() + seconds
        while True:
            for fault in self.chance.sample(pack, len(pack)):
                if time.monotonic() > end:
                    return
                self._cause(fault)

    def _cause(self, fault: Callable[[Node], None]) -> None:
        node = self.chance.choice(self.nodes)
        self.note(f"{fault.__name__} {node.name}")
        fault(node)
        self.counts[fault.__name__] += 1
        time.sleep(self.chance.uniform(0.1, 1.5))
        for one in self.nodes:
            one.check_alive()

    def note(self, text: str) -> None:
        with (self.cluster.folder / "faults.log").open("a") as log:
            print(f"{time.monotonic():.3f} {text}", file=log)

    def heal(self, but: Node | None = None) -> None:
        """Mends the network, and lets all nodes run. The node `but` stays as it is."""
        self.cluster.relays.set_rules({})
        for node in self.nodes:
            if node is not but:
                self.cluster.start(node)

    def barrier(self) -> None:
        """Heals, and waits until each node has a new change on all disks. All earlier changes are there too then."""
        self.heal()
        begin = time.monotonic()
        deadline, left, has_stalled = begin + RECOVERY, list(self.nodes), False
        target = f"/v1/main/blob/barrier?copies={len(self.nodes)}&deadline=1000"
        while left:
            node = left[0]
            status, text = node.ask("PATCH", target, operation("add", "/writes", 1))
            for one in self.nodes:
                one.check_alive()
            if status == 204:
                left.pop(0)
            elif time.monotonic() > deadline:
                problem = f"{node.name} gets no change onto all disks within {RECOVERY} s: {status} {text}"
                if has_stalled:
                    raise Failure(problem)
                self.stalls.append(problem)
                self._reset_links()  # so that this finding does not hide others
                deadline, has_stalled = time.monotonic() + RECOVERY, True
            elif "dunlin.node.outdated" in text and self._was_restored(node):
                self.note(f"{node.name} is outdated")
                self.counts["outdated"] += 1
                self.restart(node)
                begin, left = time.monotonic(), list(self.nodes)
            else:
                left.append(left.pop(0))  # another node may be the cause
                time.sleep(0.05)
        self.history.barriers.append(Barrier(begin, time.monotonic()))
        self.note("barrier")

    def check_voters(self) -> None:
        """After the last fault, each node must get decisions again, and know three voters that are all ready."""
        begin = time.monotonic()
        while problem := self._trouble_of_voters():
            if time.monotonic() > begin + 2 * RECOVERY:  # a lost voter may be replaced only after a minute
                raise Failure(f"the voters do not recover within {2 * RECOVERY} s: {problem}")
            time.sleep(0.2)

    def _trouble_of_voters(self) -> str:
        for node in self.nodes:
            node.check_alive()
            if not self.contenders.can_decide(node):
                return f"{node.name} gets no decision, and shows {node.read('/status').get('decisions')}"
        shown = {status["node"]: status["decisions"] for status in (node.read("/status") for node in self.nodes)}
        for one in shown.values():
            if len(one["voters"]) != VOTERS or not all(v in shown and shown[v]["ready"] for v in one["voters"]):
                return f"the nodes show {shown}"
        return ""

    def _reset_links(self) -> None:
        self.note("all links are reset")
        self.cluster.relays.set_rules({(a.number, b.number): "cut" for a in self.nodes for b in self.nodes})
        self.heal()

    def _recent_losses(self) -> list[DiskLoss]:
        return [loss for loss in self.history.losses if loss.at > self.history.barriers[-1].end]

    def _was_restored(self, node: Node) -> bool:
        return any(loss.how == "restored" and loss.node == node.number for loss in self._recent_losses())

    def stop(self, node: Node) -> None:
        node.end(self.chance.choice([SIGKILL, SIGTERM]))

    def restart(self, node: Node) -> None:
        self.stop(node)
        self.cluster.start(node)

    def pause(self, node: Node) -> None:
        node.pause(True)

    def kill_all(self, _: Node) -> None:
        for node in self.nodes:
            node.end(SIGKILL)
        for node in self.chance.sample(self.nodes, len(self.nodes)):
            self.cluster.start(node)

    def partition(self, node: Node) -> None:
        side = {node.number, self.chance.randrange(len(self.nodes))}
        ways = [(a.number, b.number) for a in self.nodes for b in self.nodes if a is not b]
        shapes = [
            [(a, b) for a, b in ways if (a in side) != (b in side)],
            [(a, b) for a, b in ways if a in side and b not in side],
            [way for way in ways if self.chance.random() < 0.35],
        ]
        rule: Rule = "cut" if self.chance.random() < 0.5 else "hold"
        self.cluster.relays.set_rules(dict.fromkeys(self.chance.choice(shapes), rule))

    def _work_alone(self, node: Node) -> None:
        """Cuts the node off, so that it has changes that no other node has."""
        others = [other.number for other in self.nodes if other is not node]
        ways = [way for other in others for way in ((node.number, other), (other, node.number))]
        self.cluster.relays.set_rules(dict.fromkeys(ways, "cut"))
        self.cluster.start(node)
        for _ in range(4):
            self.workload.add(self.chance, node)
            self.workload.spend(self.chance, node)

    def _back_up(self, node: Node) -> None:
        self.stop(node)
        backups = self._backups[node]
        backups.append(self.cluster.folder / f"backup-{node.name}-{time.monotonic():.3f}")
        shutil.copytree(node.folder, backups[-1])
        if len(backups) > 3:
            shutil.rmtree(backups.pop(0))
        self.cluster.start(node)

    def back_up_all(self, _: Node) -> None:
        for node in self.nodes:
            self._back_up(node)

    def restore(self, node: Node) -> None:
        if self._recent_losses():  # two copies survive the loss of only one disk
            self.barrier()
        self._back_up(node)
        self._work_alone(node)
        self.stop(node)
        self.history.losses.append(DiskLoss("restored", node.number, time.monotonic()))
        backup = self.chance.choice(self._backups[node])
        self.note(f"{node.name} gets {backup.name}")
        node.replace_files(backup)
        self.cluster.start(node)

    def replace(self, node: Node) -> None:
        """Destroys the disk, removes the member, and starts a new node that writes before it has joined."""
        if self._recent_losses():
            self.barrier()
        self.cluster.start(node)
        member = node.read("/status")["node"]
        self.stop(node)
        self.history.losses.append(DiskLoss("removed", node.number, time.monotonic()))
        node.replace_files(None)
        self.heal(but=node)
        asked = self.chance.choice([other for other in self.nodes if other is not node])
        deadline = time.monotonic() + RECOVERY
        while (done := self.cluster.run_tool("remove", f"127.0.0.1:{asked.port}", member))[0]:
            if time.monotonic() > deadline:
                raise Failure(f"{asked.name} does not remove {member} within {RECOVERY} s: {done[1]}")
            time.sleep(0.5)
        self._work_alone(node)
        self.barrier()
        # The guarantees do not cover copies that are older than two changes of the roster.
        for backups in self._backups.values():
            while backups:
                shutil.rmtree(backups.pop())
        self.back_up_all(node)

    def close_runs(self, node: Node) -> None:
        """Restarts a node until enough runs have ended, and waits until the cluster has closed them."""
        self.barrier()
        before = max(other.read("/status")["spaces"]["main"]["closings"] for other in self.nodes)
        witness = self.chance.choice([other for other in self.nodes if other is not node])
        deadline, idle_since = time.monotonic() + 5 * RECOVERY, time.monotonic()
        while (space := witness.read("/status")["spaces"]["main"])["closings"] <= before:
            if time.monotonic() > deadline:
                raise Failure(f"no runs are closed within {5 * RECOVERY} s; {witness.name} shows {space}")
            if len(space["vector"]) < ENDED_RUNS + len(self.nodes):
                self.restart(node)
                self.workload.touch(self.chance, node)
                idle_since = time.monotonic()
            elif not before and time.monotonic() > idle_since + 3:  # the first closing is announced a day ahead
                self._next_day()
                idle_since = time.monotonic()
            else:
                time.sleep(0.1)
        self.closings = space["closings"]

    def _next_day(self) -> None:
        for node in self.nodes:
            node.end(SIGTERM)
        self.cluster.shift += DAY
        self.note("a day passes")
        self.barrier()
