"""A cluster of sharded_bank.cpp, with zones and placement.

    with ShardedCluster(3, shards=8, zones="abc") as cluster:
        cluster.start()
        cluster.enable_placement()
        cluster.join(zone="a")
        cluster.wait_settled()
"""

import json

from cluster import Cluster
from ctl import ctl
from programs import program
from waiting import PATIENCE_S, wait_until

PLACEMENT = "/admin/v1/placement"
# Each request makes every node report on all of its groups.
REPORT_POLL_S = 0.2


class ShardedCluster(Cluster):
    def __init__(self, size=3, shards=4, zones=(), flags=(), server="sharded_bank", env=None):
        """The nodes take the `zones` in turn. `env` has more variables for the server."""
        super().__init__(size)
        self.server = program(server)
        self.shards = shards
        self.env = {"BANK_SHARDS": shards, **(env or {})}
        self.common_flags = ["--threads", "1", *flags]
        for index, node in enumerate(self.nodes):
            self._configure(node, zones[index % len(zones)] if zones else None)

    def _configure(self, node, zone):
        node.program = self.server
        node.prefix = ["env", *(f"{name}={value}" for name, value in self.env.items())]
        node.flags = [*self.common_flags, *(["--zone", zone] if zone else []), *node.flags]

    def node(self, node_id):
        return next(node for node in self.nodes if node.id == node_id)

    def start(self):
        """Returns once the directory has all nodes, and every shard has a leader."""
        super().start()

        def is_complete():
            shown = self.placement()
            return (shown and len(shown["nodes"]) == len(self.nodes) and shown["apps"]
                    and all(group["leader"] for group in shown["groups"]))

        wait_until(is_complete, "the directory has all nodes and apps", poll_s=REPORT_POLL_S)

    def add_node(self, *flags, zone=None):
        node = super().add_node(*flags)
        self._configure(node, zone)
        return node

    def join(self, *flags, zone=None):
        """Starts a new node and adds it. Shards move to it later; see wait_settled()."""
        return self.admit(self.add_node(*flags, zone=zone))

    def admit(self, node):
        """Like join(), for a node from add_node()."""
        endpoints = self.running_endpoints()
        node.start()
        self.ctl("member", "add", node.id, node.peer_address, "--promote", at=endpoints)
        self.wait_ready([node])
        return node

    def running_endpoints(self):
        return ",".join(node.http_address for node in self.running())

    def try_ctl(self, *arguments, at=None, **how):
        return ctl(at or self.running_endpoints(), *map(str, arguments), **how)

    def ctl(self, *arguments, **how):
        """The output of a command that must succeed."""
        done = self.try_ctl(*arguments, **how)
        assert done.returncode == 0, (arguments, done.stdout.decode(), done.stderr.decode())
        return done.stdout.decode()

    def ctl_json(self, *arguments, **how):
        return json.loads(self.ctl("--output", "json", *arguments, **how))

    def _get(self, target):
        return next(filter(None, (node.get_json(target) for node in self.running())), None)

    def placement(self):
        """GET /admin/v1/placement from the first node that is up to date, or None."""
        shown = (node.get_json(PLACEMENT) for node in self.running())
        return next((each for each in shown if each and each["current"]), None)

    def plan(self):
        return self._get(PLACEMENT + "/plan")

    def shard_groups(self):
        """The shards by name, as the placement shows them."""
        shown = wait_until(self.placement, "the placement", poll_s=REPORT_POLL_S)
        return {group["name"]: group for group in shown["groups"] if group["app"]}

    def enable_placement(self, replicas=3, repair_after=None):
        """`repair_after` is a duration such as "2s"."""
        self.ctl("placement", "enable", "--replicas", replicas,
                 *(["--repair-after", repair_after] if repair_after else []))

    def wait_converged(self, holds=lambda shown: True, what="convergence", timeout_s=PATIENCE_S):
        """Waits until no move or deletion is in progress and `holds`. Returns the placement."""
        shown = None

        def is_converged():
            nonlocal shown
            shown = self.placement()
            return shown and shown["converged"] and holds(shown)

        try:
            wait_until(is_converged, what, timeout_s, REPORT_POLL_S)
        except AssertionError as failure:
            failure.add_note(f"placement: {str(shown)[:6000]}\nplan: {str(self.plan())[:3000]}")
            raise
        return shown

    def wait_settled(self, timeout_s=PATIENCE_S):
        """Like wait_converged(), until the planner has no replica left to move either."""

        def is_planned(_):
            plan = self.plan()
            return plan and plan["settled"]

        return self.wait_converged(is_planned, "a settled placement", timeout_s)
