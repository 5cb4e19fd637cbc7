"""Moves that are cancelled or whose target's disk fills, and a node that flaps."""

import contextlib
import json
import os
import time
import unittest

import bank
import file_gate
from full_disk_test import IN_OWN_NAMESPACE, MOUNT, ballast_of, fill, may_mount
from sharded_cluster import REPORT_POLL_S, ShardedCluster
from waiting import wait_until

# The nodes report every 2 s.
FLAGS = ["--election-timeout-ms", "400", "--heartbeat-ms", "40"]
SHARD = "bank"
REPAIR_AFTER_S = 5


class InterruptedMoveTest(unittest.TestCase):
    def begin(self, prefix=lambda node: []):
        """The shard is on nodes 1 to 3, and node 4, the target, will need a snapshot of it."""
        self.cluster = cluster = self.enterContext(
            ShardedCluster(3, shards=1, flags=[*FLAGS, "--log-mib-max", "1"]))
        cluster.start()
        cluster.enable_placement()
        self.total = bank.open_accounts(cluster.node(1))
        self.target = cluster.add_node()
        file_gate.prepare(self.target)
        self.target.prefix = [*prefix(self.target), *self.target.prefix, "BANK_SHARDS=1"]
        cluster.admit(self.target)
        wait_until(self.compacts_log, "a compacted log")
        cluster.wait_settled()

    def compacts_log(self):
        # The handler rejects so long a key, but the call fills the log.
        with contextlib.closing(self.cluster.node(1).client()) as client:
            client.request("POST", "/actors/v1/bank/account/a0/transfer",
                           json.dumps({"to": "x" * 200_000, "amount": 1}),
                           {"Content-Type": "application/json"})
        return all(node.group(SHARD)["first"] > 1 for node in self.cluster.nodes[:3])

    @contextlib.contextmanager
    def move_held_in_its_snapshot(self):
        with file_gate.Gate(self.target, lambda one: (one.thread, one.name) == (
                "snapshot_intake", "write")) as gate:
            self.cluster.ctl("group", "move", SHARD, "--from", 3, "--to", 4)
            wait_until(lambda: not gate.waiting.empty(), "the start of the snapshot")
            yield

    def members(self):
        return {member["id"]: member["voter"]
                for member in self.cluster.leader_of(SHARD).group(SHARD)["members"]}

    def assert_only_on(self, voters):
        self.cluster.wait_converged(lambda shown: shown["groups"][-1]["voters"] == voters,
                                    f"the shard on {voters}")
        self.assertEqual(self.members(), dict.fromkeys(voters, True))
        self.assertEqual([node.id for node in self.cluster.nodes if node.group(SHARD)], voters)
        self.assertEqual(bank.audit(self.target)["balance"], self.total)

    def test_a_move_that_is_cancelled_during_its_snapshot_leaves_no_replica_on_the_target(self):
        self.begin()
        with self.move_held_in_its_snapshot():
            self.cluster.ctl("group", "move", SHARD, "--cancel")
            wait_until(lambda: 4 not in self.members(), "the removal of the learner")
        self.assert_only_on([1, 2, 3])
        self.cluster.ctl("group", "move", SHARD, "--from", 3, "--to", 4)
        self.assert_only_on([1, 2, 4])

    @unittest.skipUnless(may_mount(), "needs the right to mount")
    def test_a_move_whose_target_fills_its_disk_during_the_snapshot_is_cancelled(self):
        self.begin(lambda node: [*IN_OWN_NAMESPACE, "sh", "-c", MOUNT, str(node.data)])
        with self.move_held_in_its_snapshot():
            fill(self.target)
        wait_until(lambda: 4 not in self.members(), "the removal of the learner")
        self.assertEqual(self.members(), {1: True, 2: True, 3: True})
        bank.call(self.cluster.node(1), "a0", "deposit", amount=1)
        self.total += 1
        os.remove(ballast_of(self.target))
        self.assert_only_on([1, 2, 3])
        # The planner would cancel an operator's move until the next report shows the free space.
        self.cluster.ctl("node", "drain", 3, "--no-wait")
        self.assert_only_on([1, 2, 4])


class FlappingNodeTest(unittest.TestCase):
    def test_a_node_that_keeps_returning_within_the_repair_delay_is_not_replaced(self):
        cluster = self.enterContext(ShardedCluster(4, shards=1, flags=FLAGS))
        cluster.start()
        cluster.enable_placement(repair_after=f"{REPAIR_AFTER_S}s")
        cluster.wait_settled()
        voters = cluster.shard_groups()[SHARD]["voters"]
        flapping = cluster.node(voters[-1])
        seen = []

        def is_in_state(*states):
            shown = cluster.placement()
            if not shown:
                return False
            state = next(node["state"] for node in shown["nodes"] if node["id"] == flapping.id)
            seen.append((state, shown["groups"][-1]["voters"]))
            return state in states

        def flap():
            """Returns when the node was first shown as down."""
            killed = time.monotonic()
            flapping.kill()
            wait_until(lambda: is_in_state("down", "lost"), "a down node", poll_s=REPORT_POLL_S)
            down = time.monotonic()
            flapping.start()
            wait_until(lambda: is_in_state("up"), "the node's return", poll_s=REPORT_POLL_S)
            if time.monotonic() - killed >= REPAIR_AFTER_S:
                self.skipTest("this machine is too slow to restart a node within the repair delay")
            return down

        # A delay that is not restarted by the node's return would run out before the last outage.
        first_down = flap()
        wait_until(lambda: flap() > first_down + REPAIR_AFTER_S, "the last outage")
        # A killed node is unknown until the directory records it as down.
        self.assertEqual({state for state, _ in seen} - {"unknown"}, {"up", "down"})
        self.assertEqual([now for _, now in seen if now != voters], [])


if __name__ == "__main__":
    unittest.main()
