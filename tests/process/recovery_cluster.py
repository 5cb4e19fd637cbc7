"""The nodes of recovery_walks.py: history_server.cpp in a network whose paths can be cut. Carries
out faults, and waits for the cluster to recover from them."""

import contextlib
import pathlib
import time

from cluster import KV, Cluster
from programs import program
from sharded_cluster import PLACEMENT
from waiting import PATIENCE_S, wait_until

POLL_S = 0.1
REPLICAS = 3
# The small log makes a node that has missed some ballast need a snapshot, and the rate limit makes
# that take long enough for a command to run meanwhile.
FLAGS = ("--insecure-listen --threads 1 --election-timeout-ms 600 --heartbeat-ms 60 "
         "--log-mib-max 1 --snapshot-mib-per-second 1").split()


class RecoveryCluster(Cluster):
    """Three nodes that have every group, or four with placement."""

    def __init__(self, network, is_placed, has_nacos):
        super().__init__(len(network.homes), FLAGS, network.homes)
        self.network = network
        network.admit_native_clients()
        self.is_placed = is_placed
        self.stopped = set(self.nodes)  # on purpose
        self.unplugged = set()
        self.begin = time.monotonic()
        for node in self.nodes:
            node.program = program("history_server")
            self.faults_of(node).mkdir()
            node.prefix = [*node.prefix, "env", f"HISTORY_FAULTS={self.faults_of(node)}",
                           *(["HISTORY_NACOS=1"] if has_nacos else [])]

    def now(self):
        return time.monotonic() - self.begin

    def faults_of(self, node):
        return pathlib.Path(self.directory) / f"faults-{node.id}"

    def others(self, *nodes):
        return [node for node in self.nodes if node not in nodes]

    def kill(self, *nodes):
        self.stopped.update(nodes)
        for node in nodes:
            node.kill()

    def cut_off(self, node):
        """From the other nodes and the native clients. It still serves HTTP."""
        self.unplugged.add(node)
        self.network.unplug(node.id)

    def bring_back(self, *nodes):
        for node in nodes:
            if node in self.unplugged:
                self.unplugged.remove(node)
                self.network.plug_in(node.id)
            if node in self.stopped:
                self.stopped.remove(node)
                node.start()

    def lose_disks(self, *nodes, joins=True):
        self.kill(*nodes)
        for node in nodes:
            node.lose_data()
            node.flags = [*FLAGS, *(["--join"] if joins else [])]

    @contextlib.contextmanager
    def crashing_at(self, nodes, token):
        files = [self.faults_of(node) / token for node in nodes]
        for file in files:
            file.touch()
        yield
        for file in files:
            file.unlink()

    def crashed(self):
        return [node for node in self.others(*self.stopped) if not node.is_running()]

    def restart_crashed(self):
        for node in self.crashed():
            node.start()

    def replicas(self, node):
        """By group name; empty if the node does not respond."""
        with contextlib.closing(node.client(timeout_s=5)) as client:
            shown = client.get_json("/admin/v1/groups")
        return {group["name"]: group for group in shown["groups"]} if shown else {}

    def wait_without(self, obstacles, what):
        """Waits until `obstacles()` is empty. No node may exit by itself meanwhile."""
        found = []

        def is_clear():
            for node in self.crashed():
                raise AssertionError(f"node {node.id} exited with {node.process.returncode}:\n"
                                     + node.log_tail(5))
            found[:] = obstacles()
            return not found

        try:
            wait_until(is_clear, what, PATIENCE_S, POLL_S)
        except AssertionError as failure:
            raise AssertionError("\n  ".join([str(failure), *found[:8]])) from None

    def wait_connected(self, nodes):
        """Until each of them reaches exactly these nodes."""
        def unconnected():
            for node in nodes:
                view = node.get_json(f"/admin/v1/groups/{KV}/rescue") or {}
                if set(view.get("reached", [])) != {each.id for each in nodes}:
                    yield f"node {node.id}: {view}"

        self.wait_without(unconnected, "connected nodes")

    def wait_all_ready(self):
        self.wait_without(lambda: [f"node {node.id}: {node.readiness_text()}"
                                   for node in self.nodes if not node.is_ready()], "ready nodes")

    def wait_replicated(self):
        """Returns a time. Every voter's disk has all that was committed before it."""
        self.wait_all_ready()
        since, commits = self.now(), {}
        self.wait_without(lambda: self._lagging(commits), "healthy groups")
        return since

    def _lagging(self, commits):
        """`commits` keeps the first commit index that each group's leader has shown."""
        if self.is_placed and not (self.nodes[0].get_json(PLACEMENT) or {}).get("converged"):
            yield "placement has not converged"
        shown = {node.id: self.replicas(node) for node in self.nodes}
        for name in sorted(set().union(*shown.values())):
            leaders = [each[name] for each in shown.values()
                       if each.get(name, {}).get("role") == "leader"]
            if len(leaders) != 1:
                yield f"{name} has {len(leaders)} leaders"
                continue
            members = leaders[0]["members"]
            voters = [member["id"] for member in members if member["voter"]]
            if len(voters) != REPLICAS:
                yield f"{name} has the voters {voters}"
                continue
            commit = commits.setdefault(name, leaders[0]["commit"])
            for member in members:
                replica = shown[member["id"]].get(name, {})
                if replica.get("problems") or min(replica.get("stable", 0),
                                                  replica.get("applied", 0)) < commit:
                    yield f"{name} on node {member['id']} is behind {commit}: {replica}"
