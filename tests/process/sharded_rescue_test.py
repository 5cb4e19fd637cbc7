"""Rescue of a cluster with shards, and of its directory."""

import contextlib
import json
import pathlib
import unittest
from concurrent import futures

import bank
from cluster import KV, Cluster
from port_forward import port_forward
from sharded_cluster import ShardedCluster
from waiting import wait_until

DIRECTORY = "cluster:directory"


def post(node, target, body):
    with contextlib.closing(node.client()) as client:
        return client.request("POST", target, json.dumps(body))


def rescue_view(node, group):
    return node.get_json(f"/admin/v1/groups/{group}/rescue") or {}


class ShardedRescueTest(unittest.TestCase):
    def place(self, cluster, group, voters):
        def is_placed():
            shown = cluster.wait_converged()
            if any(g["name"] == group and g["voters"] == voters for g in shown["groups"]):
                return True
            post(cluster.nodes[0], f"/admin/v1/groups/{group}/move", {"voters": voters})
            return False

        wait_until(is_placed, f"{group} on {voters}")

    def node_ids(self, cluster):
        return [node["id"] for node in (cluster.placement() or {"nodes": []})["nodes"]]

    def test_a_tool_that_knows_only_the_listed_groups_leaves_a_working_directory(self):
        cluster = self.enterContext(ShardedCluster(3, shards=2))
        cluster.start()
        left, *lost = cluster.nodes
        total = bank.open_accounts(left)
        bank.transfer_between_all(left)
        wait_until(lambda: all(each["applied"] == cluster.leader_of(each["name"]).group(
            each["name"])["last"] for each in left.get_json("/admin/v1/groups")["groups"])
            and bank.status(left)["outgoing"] == 0, "the survivor has all writes")
        for node in lost:
            node.kill()
        for group in [each["name"] for each in left.get_json("/admin/v1/groups")["groups"]]:
            self.assertNotEqual(group, DIRECTORY)
            wait_until(lambda: rescue_view(left, group).get("quorum") == "lost", "no quorum")
            answer = post(left, f"/admin/v1/groups/{group}/rescue", rescue_view(left, group))
            self.assertEqual(answer.status, 200, answer.body)
        wait_until(lambda: self.node_ids(cluster) == [left.id], "a directory of the survivor")
        cluster.join()
        wait_until(lambda: self.node_ids(cluster) == [left.id, 4], "a directory of two nodes")
        bank.transfer_between_all(left)
        self.assertEqual(bank.audit(left)["balance"], total)

    def test_a_shard_that_is_stored_but_not_running_is_not_recreated(self):
        cluster = self.enterContext(ShardedCluster(1, shards=2))
        cluster.start()
        cluster.enable_placement()
        node, = cluster.nodes
        total = bank.open_accounts(node)

        def restart(shards):
            node.terminate()
            node.prefix = ["env", f"BANK_SHARDS={shards}"]
            node.start()

        restart(4)
        wait_until(cluster.placement, "the directory")
        done = cluster.try_ctl("rescue", "--yes", "--recreate-empty", timeout="1")
        self.assertIn(b"stores bank:0 but does not run it", done.stderr)
        restart(2)
        cluster.wait_ready([node])
        self.assertEqual(bank.audit(node)["balance"], total)

    def test_messages_arrive_after_a_rescue_with_placement_and_the_gap_is_reported(self):
        cluster = self.enterContext(ShardedCluster(6, shards=4))
        cluster.start()
        first, _, behind, *lost = cluster.nodes
        file = pathlib.Path(cluster.directory) / "backup"
        cluster.enable_placement()
        cluster.ctl("placement", "pause")
        # Shard 1 will be rolled back, 2 has no survivor, and 3 keeps its quorum.
        for group, voters in {DIRECTORY: [1, 4, 5], KV: [2, 4, 5], "bank:0": [1, 2, 3],
                              "bank:1": [3, 4, 5], "bank:2": [4, 5, 6],
                              "bank:3": [1, 2, 6]}.items():
            self.place(cluster, group, voters)
        bank.open_accounts(first)
        behind.kill()
        bank.transfer_between_all(first)
        bank.audit(first)
        issued = cluster.leader_of("bank:2").group("bank:2")["last"]
        for node in lost:
            node.kill()
        behind.start()
        # Each direction has its own connection, and the node that is asked plans the rescue.
        wait_until(lambda: all(rescue_view(node, DIRECTORY).get("reached") == [1, 2, 3]
                               for node in (first, behind)), "links")

        with port_forward(first) as only_first:
            done = cluster.try_ctl("rescue", "--yes", at=only_first)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stderr.decode(), "except bank:2.*--recreate-empty")
        self.assertEqual(cluster.placement()["mode"], "paused")
        cluster.ctl("kv", "put", "key", "value")
        done = cluster.try_ctl("backup", file, timeout="2")
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertFalse(file.exists())

        self.assertEqual(cluster.ctl_json("rescue", "--yes", "--recreate-empty")["recreated"],
                         ["bank:2"])
        shown = cluster.wait_converged(lambda now: all(g["voters"] == [1, 2, 3]
                                                       for g in now["groups"]))
        self.assertEqual((shown["mode"], self.node_ids(cluster)), ("running", [1, 2, 3]))
        wait_until(lambda: first.group("bank:2")["applied"] > issued + 1_000_000,
                   "the recreated shard is beyond the indexes of the lost one")
        cluster.ctl("placement", "pause")
        done = cluster.try_ctl("rescue")
        self.assertIn(b"nothing to do", done.stdout)
        self.assertIn(b"placement resume", done.stderr)
        # The channels are idle, so only the backup can repair them.
        cluster.ctl("backup", file)
        before = bank.audit(first)
        count = bank.transfer_between_all(first)
        after = bank.audit(first)
        self.assertEqual(after["received"] - before["received"], count)
        self.assertGreater(bank.status(first)["channel_gaps"], 0)

    def test_a_recreated_shard_repeats_no_index_although_the_directory_needed_no_rescue(self):
        cluster = self.enterContext(ShardedCluster(6, shards=2))
        cluster.start()
        first, _, _, *lost = cluster.nodes
        cluster.enable_placement()
        cluster.ctl("placement", "pause")
        for group, voters in {DIRECTORY: [1, 2, 3], KV: [1, 2, 3], "bank:0": [1, 2, 3],
                              "bank:1": [4, 5, 6]}.items():
            self.place(cluster, group, voters)
        bank.open_accounts(first)
        bank.transfer_between_all(first)
        issued = cluster.leader_of("bank:1").group("bank:1")["last"]
        for node in lost:
            node.kill()
        wait_until(lambda: rescue_view(first, DIRECTORY).get("reached") == [1, 2, 3], "the loss")
        cluster.ctl("rescue", "--yes", "--recreate-empty")
        wait_until(lambda: (first.group("bank:1") or {}).get("applied", 0) > issued + 1_000_000,
                   "the recreated shard is beyond the indexes of the lost one")

    def forget_the_app(self, cluster):
        """Creates the app while node 1 is down, and rescues the directory from that node's log.
        troupectl would choose the log of node 2, which keeps the shards. Returns the total."""
        behind, holder, *lost = cluster.nodes
        cluster.kill_all()
        for node in cluster.nodes:
            node.prefix = ["env", "BANK_SHARDS=2"]
        for node in holder, *lost:
            node.start()
        cluster.wait_converged(lambda shown: shown["apps"], "the app")
        total = bank.open_accounts(holder)
        for shard in "bank:0", "bank:1":
            end = cluster.leader_of(shard).group(shard)["last"]
            wait_until(lambda: (holder.group(shard) or {}).get("stable", 0) >= end,
                       "the survivor has all writes")
        for node in lost:
            node.kill()
        behind.start()
        wait_until(lambda: rescue_view(behind, DIRECTORY).get("reached") == [1, 2], "the link")
        answer = post(behind, f"/admin/v1/groups/{DIRECTORY}/rescue",
                      rescue_view(behind, DIRECTORY))
        self.assertEqual(answer.status, 200, answer.body)

        # Only a snapshot replaces the entries that node 2 has committed.
        holder.kill()
        cluster.leader_of(DIRECTORY)
        with futures.ThreadPoolExecutor(8) as pool:
            def is_compacted():
                list(pool.map(lambda _: post(behind, "/admin/v1/placement/pause", {}), range(999)))
                return behind.group(DIRECTORY)["first"] > 100

            wait_until(is_compacted, "a compacted directory log")
        holder.start()
        wait_until(lambda: (holder.get_json("/admin/v1/groups") or {}).get("unknown"), "the report")
        return total

    def test_shards_that_the_directory_has_lost_are_kept_fail_a_backup_and_are_adopted(self):
        flags = "--election-timeout-ms 600 --heartbeat-ms 60 --node-log-mib-max 1".split()
        cluster = self.enterContext(ShardedCluster(4, shards=0, flags=flags))
        Cluster.start(cluster)
        file = pathlib.Path(cluster.directory) / "backup"
        wait_until(lambda: len(self.node_ids(cluster)) == 4, "a directory of all nodes")
        cluster.enable_placement()
        cluster.wait_settled()
        self.place(cluster, DIRECTORY, [1, 3, 4])
        total = self.forget_the_app(cluster)

        result = cluster.ctl_json("rescue", "--yes")
        self.assertEqual((result["unknown"], result["adopted"]), (["bank:0", "bank:1"], []))
        self.assertEqual(cluster.placement()["mode"], "paused")
        done = cluster.try_ctl("backup", file)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(b"rescue --adopt", done.stderr)
        self.assertFalse(file.exists())
        cluster.ctl("backup", "--group", KV, file)

        self.assertEqual(cluster.ctl_json("rescue", "--yes", "--adopt")["adopted"],
                         ["bank:0", "bank:1"])
        self.assertEqual(cluster.ctl_json("backup", file)["apps"][0]["shards"], 2)
        cluster.env["BANK_SHARDS"] = 2
        cluster.join()
        cluster.wait_converged(lambda now: all(g["voters"] == [1, 2, 5] for g in now["groups"]))
        count = bank.transfer_between_all(cluster.node(1))
        sums = bank.audit(cluster.node(1))
        self.assertEqual((sums["balance"], sums["received"]), (total, count))


if __name__ == "__main__":
    unittest.main()
