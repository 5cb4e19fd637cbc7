"""troupectl app reshard on running clusters. TROUPE_RESHARDINGS sets the rounds with kills."""

import contextlib
import json
import os
import random
import shutil
import subprocess
import sys
import time
import unittest

import bank
import minimal_worker
from cluster import Cluster, Node
from ctl import ctl_json, start_ctl
from full_disk_test import IN_OWN_NAMESPACE, MOUNT, ballast_of, may_mount
from levels import wait_for_level
from sharded_cluster import ShardedCluster
from waiting import wait_until
from worker_operations_test import register

ROUNDS = int(os.environ.get("TROUPE_RESHARDINGS", "3"))
RESHARDING = "/admin/v1/apps/bank/resharding"


def progress(node: Node) -> dict:
    return wait_until(lambda: node.get_json(RESHARDING), "the state of the resharding")


class ReshardingTest(unittest.TestCase):
    def begin(self, size: int, shards: int) -> ShardedCluster:
        cluster = self.enterContext(ShardedCluster(size, shards, env={"BANK_SHARDS_MAX": 8}))
        cluster.start()
        wait_for_level(cluster.nodes)
        self.total = bank.open_accounts(cluster.nodes[0])
        return cluster

    def assert_whole(self, cluster: ShardedCluster, lines: list[str], shards: int) -> None:
        *failures, acknowledged = lines
        self.assertEqual(failures, [])
        sums = bank.audit(cluster.nodes[0])
        self.assertEqual((sums["balance"], sums["received"], sums["out_of_order"]),
                         (self.total, sums["sent"], 0))
        self.assertEqual(sums["sent"], int(acknowledged))
        status = bank.status(cluster.nodes[0])
        self.assertEqual((status["shard_count"], status["channel_gaps"]), (shards, 0))

    def kill_during_resharding(self, cluster: ShardedCluster, count: int, seed: int) -> None:
        choices = random.Random(seed)
        first = cluster.nodes[0]
        before = progress(first)["attempt"]
        with start_ctl(cluster.endpoints(), "app", "reshard", "bank", str(count),
                       stderr=subprocess.DEVNULL) as command:
            wait_until(lambda: progress(first)["attempt"] != before or command.poll() is not None,
                       "a new attempt")
            time.sleep(choices.random() ** 3)  # chooses the step that is interrupted
            command.kill()
        victims = choices.sample(cluster.nodes, 1 + seed % len(cluster.nodes))
        for node in victims:
            node.kill()
        for node in victims:
            node.start()
        cluster.wait_ready()
        wait_until(lambda: progress(first)["state"] in ("done", "cancelled"), "its end")

    def test_nothing_is_lost_or_repeated_under_load_and_kills(self) -> None:
        cluster = self.begin(3, shards=1)
        counts = [(2, 8, 4, 1)[number % 4] for number in range(ROUNDS)]
        with bank.transfers(cluster) as lines:
            for seed, count in enumerate(counts):
                self.kill_during_resharding(cluster, count, seed)
                cluster.ctl("app", "reshard", "bank", count)  # the attempt may have been cancelled
        self.assert_whole(cluster, lines, counts[-1])
        wait_until(lambda: not any((node.data / "new-shards").exists() for node in cluster.nodes),
                   "no state without a replica")

    def test_a_node_reads_the_shards_that_are_placed_on_other_nodes(self) -> None:
        cluster = self.begin(4, shards=4)
        cluster.enable_placement()
        cluster.wait_settled()
        cluster.ctl("placement", "pause")
        with bank.transfers(cluster) as lines:
            for count in 8, 1:
                cluster.ctl("app", "reshard", "bank", count)
        self.assert_whole(cluster, lines, 1)
        cluster.wait_converged()

    def test_an_app_keeps_its_count_if_a_check_or_a_node_fails(self) -> None:
        cluster = self.begin(3, shards=2)
        last = cluster.nodes[-1]

        def assert_rejected(count: int, code: int, why: str) -> None:
            done = cluster.try_ctl("app", "reshard", "bank", count)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(why, done.stderr.decode())

        assert_rejected(3, 2, "power of two")
        assert_rejected(16, 1, "shards_max(16)")
        self.assertIn("pauses for about", cluster.ctl("app", "reshard", "bank", 4, "--dry-run"))
        with contextlib.closing(last.client()) as client:
            for method, query in ("POST", "shards=4&dryRun=true"), ("DELETE", "dry_run=true"):
                response = client.request(method, f"/admin/v1/apps/bank/resharding?{query}")
                self.assertIn(b"would take effect", response.body)
        self.assertEqual(progress(last)["state"], "none")
        with bank.transfers(cluster) as lines:
            # The node freezes the app, and then cannot create its files.
            shutil.rmtree(last.data / "snapshots", ignore_errors=True)
            (last.data / "snapshots").touch()
            assert_rejected(4, 1, "keeps its 2 shards: node 3")
        self.assert_whole(cluster, lines, 2)
        self.assertIn("has 2 shards", cluster.ctl("app", "reshard", "bank", "--cancel"))
        last.terminate()
        assert_rejected(4, 1, "node 3 does not respond")

    def begin_without_last_report(self) -> ShardedCluster:
        """Returns once nodes 1 and 2 have reported their new shards. Node 3 is then down."""
        cluster = self.begin(3, shards=2)
        first, _, last = cluster.nodes
        os.mkfifo(last.data / "new-shards")  # blocks the node's first step
        with contextlib.closing(first.client()) as client:
            self.assertEqual(client.request("POST", RESHARDING + "?shards=4", "").status, 200)
        wait_until(lambda: len(progress(first)["awaited"]) == 1, "two reports")
        last.kill()
        (last.data / "new-shards").unlink()
        return cluster

    def test_an_app_resumes_with_its_old_count_if_a_node_stays_down(self) -> None:
        cluster = self.begin_without_last_report()
        first = cluster.nodes[0]
        for command in ["doctor"], ["backup", str(first.directory / "frozen.backup")]:
            done = cluster.try_ctl(*command, timeout="2")
            self.assertIn(b"troupectl app reshard bank --cancel", done.stdout + done.stderr)
        wait_until(lambda: progress(first)["state"] == "cancelled", "the timeout", 120, 0.5)
        self.assertEqual(progress(first)["message"], "node 3 is down")
        self.assert_whole(cluster, [str(bank.transfer_between_all(first))], 2)
        wait_until(lambda: not (first.data / "new-shards").exists(), "no unused state")

    def test_nodes_keep_their_new_shards_if_they_restart_before_the_switch(self) -> None:
        cluster = self.begin_without_last_report()
        first, _, last = cluster.nodes
        cluster.kill_all()
        for node in cluster.nodes:
            node.start()
        wait_until(lambda: progress(first)["state"] == "done", "the switch")
        cluster.wait_ready()
        self.assert_whole(cluster, [str(bank.transfer_between_all(last))], 4)

    @unittest.skipUnless(may_mount(), "needs the right to mount")
    def test_a_node_without_space_prevents_the_pause(self) -> None:
        cluster = self.enterContext(ShardedCluster(1, 1, env={"BANK_SHARDS_MAX": 2}))
        node, = cluster.nodes
        node.prefix = [*IN_OWN_NAMESPACE, "sh", "-c", MOUNT, str(node.data), *node.prefix]
        cluster.start()
        wait_for_level(cluster.nodes)
        bank.open_accounts(node)
        ballast = ballast_of(node)
        # More than the reserve of 48 MiB stays free, but less than twice that.
        ballast.write_bytes(bytes(shutil.disk_usage(ballast.parent).free - (72 << 20)))
        done = cluster.try_ctl("app", "reshard", "bank", 2)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn("Enlarge its disk", done.stderr.decode())
        self.assertEqual(progress(node)["state"], "none")
        ballast.unlink()
        self.assertIn("has 2 shards", cluster.ctl("app", "reshard", "bank", 2))

    def test_a_restored_cluster_accepts_workers_with_the_former_count(self) -> None:
        clusters = [self.enterContext(Cluster(1)) for _ in range(2)]
        for cluster in clusters:
            cluster.start()
        old, new = (cluster.nodes[0] for cluster in clusters)
        self.assertEqual(register(old, "shop", shards=1).status, 200)
        for cluster in clusters:
            wait_for_level(cluster.nodes)
        file = str(old.directory / "shop.backup")
        ctl_json(old.http_address, "app", "reshard", "shop", "2")
        ctl_json(old.http_address, "backup", file)
        ctl_json(new.http_address, "restore", "--group", "shop", file)
        self.assertEqual(register(new, "shop", shards=1).status, 200)
        self.assertEqual(new.get_json("/admin/v1/apps/shop/resharding")["shards"], 2)

    def test_a_backup_that_overlaps_a_resharding_succeeds_or_names_it(self) -> None:
        cluster = self.begin(3, shards=1)
        for number, count in enumerate((2, 1, 2, 1)):
            with start_ctl(cluster.endpoints(), "app", "reshard", "bank", str(count),
                           stderr=subprocess.DEVNULL) as command:
                done = cluster.try_ctl("backup", cluster.nodes[0].directory / f"{number}.backup")
                self.assertEqual(command.wait(), 0)
            if done.returncode != 0:
                self.assertEqual(done.returncode, 3, done.stderr)
                self.assertIn(b"resharded", done.stderr)

    def test_a_stopped_app_fails_a_dry_run_as_it_fails_the_command(self) -> None:
        cluster = self.begin(1, shards=2)
        file = str(cluster.nodes[0].directory / "bank.backup")
        cluster.ctl("backup", file)
        cluster.ctl("restore", "--replace", "--group", "bank", file)
        for flags in ["--dry-run"], []:
            done = cluster.try_ctl("app", "reshard", "bank", 4, *flags)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertIn(b"troupectl app start bank", done.stderr)
        cluster.ctl("app", "start", "bank")
        cluster.ctl("app", "reshard", "bank", 4, "--dry-run")

    def test_a_worker_stays_up_and_the_start_message_is_not_repeated(self) -> None:
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        wait_for_level(cluster.nodes)
        node, = cluster.nodes
        start = {"type": "Counter", "key": "main", "name": "add", "params": {"by": 1}}
        source = ("from minimal_worker import Worker\n"
                  f"worker = Worker('shop', 1, [{node.http_address!r}])\n"
                  f"worker.body['starts'] = [{start}]\nworker.run()")
        worker = self.enterContext(subprocess.Popen(
            [sys.executable, "-c", source], cwd=os.path.dirname(minimal_worker.__file__),
            stdout=subprocess.DEVNULL))
        self.addCleanup(worker.kill)
        counter = "/actors/v1/shop/Counter/main"

        def events() -> list:
            return (node.get_json(f"{counter}/events?cursor=0-0-0") or {}).get("events", [])

        wait_until(events, "the start message")
        self.assertEqual(ctl_json(node.http_address, "app", "reshard", "shop", "8")["shards"], 8)
        with contextlib.closing(node.client()) as client:
            added = client.request("POST", f"{counter}/add?timeout_ms=20000", json.dumps({"by": 1}))
        self.assertEqual(added.json(), 2)
        self.assertEqual(len(events()), 2)
        self.assertIsNone(worker.poll())
