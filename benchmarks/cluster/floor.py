"""Clusters of floor_node.cpp. They take the loads of dunlin, and do only what its promises need."""

from pathlib import Path

from clusters import COUNTERS, Cluster, Dunlin, servers
from sharded import COPIES, ShardedDunlin

SHARDS = 256  # floor_node.cpp has the same number


def start_nodes(side: servers.Side, program: Path, nodes: int, copies: int) -> list[int]:
    """Returns their ports for HTTP."""
    started = [side.start(f"node {k}", [program, f"{side.folder}/{k}.db", str(copies)]) for k in range(nodes)]
    web, links = zip(*(one.read_line().split() for one in started), strict=True)
    for k, one in enumerate(started):
        print(k, *links, file=one.process.stdin, flush=True)
    for one in started:
        one.read_line()
    return [int(port) for port in web]


class Floor(Dunlin):
    def __init__(self, side: servers.Side, program: Path, nodes: int) -> None:
        Cluster.__init__(self, side, start_nodes(side, program, nodes, 0))


class ShardedFloor(ShardedDunlin):
    def __init__(self, side: servers.Side, program: Path, nodes: int) -> None:
        Cluster.__init__(self, side, start_nodes(side, program, nodes, COPIES))
        self.holders = [self.ports[counter % SHARDS % nodes] for counter in range(COUNTERS)]
