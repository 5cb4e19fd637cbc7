"""Only --replace discards a write, whenever it comes and whichever node a restore loses."""

import contextlib
import json
import os
import pathlib
import subprocess
import unittest

import bank
import file_gate
from backup_test import restored, value_of, voters
from bulk import put_many
from cluster import KV, Cluster
from ctl import ctl, ctl_json, start_ctl
from http_client import kv_target
from kinds_test import GROUPS
from many_groups_test import ManyGroupsCase
from port_forward import port_forward
from programs import program
from sharded_backup_test import send
from sharded_cluster import ShardedCluster
from waiting import PATIENCE_S, wait_until
from worker_operations_test import final

DIRECTORY = "cluster:directory"
CHECKED = "incoming/plan"  # written after the check of the groups' data that follows the upload


def put(node, key, value=b"1", timeout_ms=20_000):
    with contextlib.closing(node.client()) as client:
        return client.request("PUT", f"{kv_target(key)}?timeout_ms={timeout_ms}", value)


@contextlib.contextmanager
def paused_restore(test, node, path, endpoints, *arguments):
    """Yields the running command while `node` waits at a file whose name contains `path`."""
    with file_gate.Gate(node, lambda one: path in one.path) as gate:
        run = test.enterContext(start_ctl(endpoints, "--timeout", str(PATIENCE_S), "restore",
                                          *arguments, stderr=subprocess.PIPE))
        test.addCleanup(run.kill)
        wait_until(lambda: not gate.waiting.empty(), path)
        yield run


def assert_fails(test, run, code, why):
    errors = run.communicate(timeout=2 * PATIENCE_S)[1].decode()
    test.assertEqual(run.returncode, code, errors)
    test.assertIn(why, errors)


class FixedGroupTest(unittest.TestCase):
    def setUp(self):
        old = self.enterContext(Cluster(1))
        old.start()
        self.assertEqual(put(old.nodes[0], "saved").status, 200)
        self.file = str(pathlib.Path(old.directory) / "backup")
        ctl_json(old.endpoints(), "backup", "--group", KV, self.file)
        old.kill_all()

    def start(self, size, *flags):
        cluster = self.enterContext(Cluster(size, flags))
        file_gate.prepare(cluster.nodes[0])
        cluster.start()
        return cluster, cluster.nodes[0]

    def assert_write_is_kept(self, size, path):
        cluster, first = self.start(size)
        with paused_restore(self, first, path, first.http_address, self.file) as run:
            self.assertEqual(put(cluster.nodes[-1], "late").status, 200)
        assert_fails(self, run, 1, "has data already")
        self.assertEqual(value_of(first, "late"), (200, b"1"))
        self.assertEqual(value_of(first, "saved")[0], 404)
        self.assertEqual(len(voters(first, KV)), size)
        self.assertEqual(put(first, "later").status, 200)

    def test_a_write_after_the_upload_fails_the_restore_and_the_voters_come_back(self):
        self.assert_write_is_kept(3, CHECKED)

    def test_a_single_node_keeps_a_write_that_comes_while_it_makes_the_state(self):
        self.assert_write_is_kept(1, "restored-kv")

    def test_a_replica_that_is_catching_up_does_not_pass_for_an_empty_group(self):
        cluster, first = self.start(3, "--log-mib-max", "1", "--log-entries-max", "1000",
                                    "--snapshot-mib-per-second", "1")
        first.kill()
        second = cluster.nodes[1]
        for number in range(12):
            wait_until(lambda: put(second, f"live-{number}", os.urandom(1 << 20)).status == 200,
                       "a write")
        put_many(second.http_port, "small-", 3_000)  # so that the others compact their logs
        first.start()
        wait_until(lambda: (first.group(KV) or {}).get("leader"), "the leader's first message")
        done = ctl(first.http_address, "restore", self.file)
        self.assertRegex(done.stderr.decode(), "catching up|has data already")
        self.assertEqual(value_of(second, "live-0")[0], 200)

    def test_a_restore_that_another_one_has_overtaken_fails(self):
        cluster, first = self.start(3)
        second = cluster.nodes[1]
        self.assertEqual(put(second, "other").status, 200)
        ctl_json(cluster.endpoints(), "backup", "--group", KV, self.file + "2")
        with paused_restore(self, first, CHECKED, first.http_address, self.file,
                            "--replace") as run:
            ctl_json(second.http_address, "restore", "--replace", self.file + "2")
            wait_until(lambda: first.group(KV)["applied"] > 1_000_000, "the other state")
        assert_fails(self, run, 1, "has overtaken this one")

    def test_a_repetition_fails_if_another_node_has_restored_another_backup_since(self):
        cluster, first = self.start(3)
        second = cluster.nodes[1]
        ctl_json(first.http_address, "restore", self.file)
        self.assertEqual(put(second, "other").status, 200)
        ctl_json(cluster.endpoints(), "backup", "--group", KV, self.file + "2")
        ctl_json(second.http_address, "restore", "--replace", self.file + "2")
        done = ctl(first.http_address, "restore", self.file)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(b"has data already", done.stderr)

    def test_a_repetition_that_cannot_read_the_state_does_not_advise_to_replace_it(self):
        cluster, first = self.start(3)
        ctl_json(first.http_address, "restore", "--replace", self.file)
        wanted = json.dumps({"backup": first.get_json("/health/restore")["backup"], "groups": [KV]})
        for node in cluster.nodes[1:]:
            node.kill()
        response = send(first, "POST", "/admin/v1/restore", wanted)
        self.assertTrue(response.retriable(), response.body)

    def test_a_repetition_through_another_node_changes_nothing(self):
        cluster, first = self.start(3)
        ctl_json(first.http_address, "restore", self.file)
        self.assertEqual(put(first, "late").status, 200)
        other = next(node for node in cluster.nodes[1:] if node.group(KV)["role"] != "leader")
        changes = other.log.read_text().count("group kv: changing its members")
        self.assertEqual(ctl_json(other.http_address, "restore", self.file)["written_since"], [KV])
        self.assertEqual(other.log.read_text().count("group kv: changing its members"), changes)

    def test_the_same_command_finishes_a_restore_whose_node_is_lost(self):
        cluster, first = self.start(3)
        others = ",".join(node.http_address for node in cluster.nodes[1:])
        with paused_restore(self, first, "restored-kv", first.http_address, self.file):
            first.kill()
        wait_until(lambda: b"troupectl rescue" in ctl(others, "restore", self.file).stderr,
                   "the advice")
        wait_until(lambda: ctl(others, "rescue", "--yes").returncode == 0, "a rescue")
        ctl_json(others, "restore", self.file)
        self.assertEqual(value_of(cluster.nodes[1], "saved"), (200, b"1"))

    def test_a_voter_that_was_promoted_after_the_plan_comes_back_after_a_restart(self):
        cluster, first = self.start(3)
        ctl_json(cluster.endpoints(), "member", "demote", "3")
        with file_gate.Gate(first, lambda one: CHECKED in one.path
                            or "restored-kv" in one.path) as gate:
            run = self.enterContext(start_ctl(first.http_address, "restore", self.file))
            self.addCleanup(run.kill)
            wait_until(lambda: not gate.waiting.empty(), "the plan")
            ctl_json(cluster.endpoints(), "member", "promote", "3")
            gate.step_until(lambda: not first.is_running(),
                            lambda one: "restored-kv" in one.path and first.kill())
        first.start()
        wait_until(lambda: restored(first) == "done", "the restore")
        self.assertEqual(voters(first, KV), [1, 2, 3])

    def test_the_only_voter_takes_no_write_even_after_a_restart(self):
        cluster, first = self.start(3)
        _, second, third = cluster.nodes
        with paused_restore(self, first, "restored-kv", first.http_address, self.file,
                            "--replace") as run:
            self.assertTrue(put(second, "alone", timeout_ms=1000).retriable())
            self.assertIn(b"closed by a restore", put(first, "alone", timeout_ms=1000).body)
            self.assertEqual(voters(first, DIRECTORY), [1, 2, 3])
            second.kill()
            third.kill()
        run.kill()
        wait_until(lambda: value_of(first, "saved")[0] == 200, "the restored state")
        self.assertTrue(put(first, "alone", timeout_ms=1000).retriable())
        first.kill()
        first.start()
        wait_until(lambda: (first.group(KV) or {}).get("role") == "leader", "a leader")
        self.assertTrue(put(first, "alone", timeout_ms=1000).retriable())

        second.start()
        wait_until(lambda: put(first, "on two disks").status == 200, "a write")
        self.assertEqual(value_of(first, "alone")[0], 404)
        running = f"{first.http_address},{second.http_address}"
        wait_until(lambda: ctl(running, "member", "remove", "3").returncode == 0, "the removal")
        wait_until(lambda: restored(first) == "done", "the end of the restore")


class AppTest(unittest.TestCase):
    def setUp(self):
        old = self.enterContext(ShardedCluster(1, 4))
        old.start()
        self.total = bank.open_accounts(old.nodes[0])
        self.file = str(pathlib.Path(old.directory) / "backup")
        old.ctl("backup", "--group", "bank", self.file)
        old.kill_all()
        self.cluster = self.enterContext(ShardedCluster(3, 4))
        self.first = self.cluster.nodes[0]
        file_gate.prepare(self.first)
        self.first.prefix.append("BANK_SHARDS=4")
        self.cluster.start()

    def test_a_write_to_one_shard_leaves_the_whole_app_as_it_is(self):
        self.cluster.ctl("placement", "enable")
        with paused_restore(self, self.first, CHECKED, self.first.http_address, self.file) as run:
            bank.call(self.first, bank.ACCOUNTS[0], "deposit", amount=7)
        assert_fails(self, run, 1, "has data already")
        self.assertEqual(bank.audit(self.first)["balance"], 7)

    def test_an_app_with_data_runs_again_before_the_other_groups_are_restored(self):
        self.cluster.ctl("backup", self.file)
        with paused_restore(self, self.first, CHECKED, self.first.http_address, self.file):
            bank.call(self.first, bank.ACCOUNTS[0], "deposit", amount=7)
            self.cluster.nodes[2].pause()  # the other groups wait for this voter
        wait_until(lambda: self.first.group(KV)["applied"] > 1_000_000, "the state of kv")
        self.assertFalse(bank.status(self.first)["restore_unfinished"])

    def test_the_same_command_finishes_a_restore_whose_node_is_lost(self):
        cluster, second = self.cluster, self.cluster.nodes[1]
        with paused_restore(self, self.first, "restored-bank:2", self.first.http_address,
                            self.file):
            wait_until(lambda: all(node.group("bank:0")["applied"] > 1_000_000
                                   for node in cluster.nodes), "the first shard")
            self.first.kill()
        wait_until(lambda: b"troupectl rescue" in cluster.try_ctl("restore", self.file).stderr,
                   "the advice")
        wait_until(lambda: cluster.try_ctl("rescue", "--yes").returncode == 0, "a rescue")
        cluster.wait_ready(cluster.running())
        cluster.ctl("restore", self.file)
        for shard in range(4):
            self.assertEqual(voters(second, f"bank:{shard}"), [2, 3])
        cluster.ctl("app", "start", "bank")
        self.assertEqual(bank.audit(second)["balance"], self.total)
        # The other groups never lost their quorum, and must not admit the node either.
        self.first.start()
        wait_until(lambda: any("given up by a rescue" in each["message"] for each in
                               (self.first.group("bank:0") or {}).get("problems", [])), "the fence")
        self.assertEqual(bank.audit(second)["balance"], self.total)


class PlacedRepetitionTest(unittest.TestCase):
    def test_an_app_that_has_lost_one_shard_is_not_restored_in_part(self):
        old = self.enterContext(ShardedCluster(1, 2))
        old.start()
        bank.open_accounts(old.nodes[0])
        file = f"{old.directory}/backup"
        old.ctl("backup", "--group", "bank", file)
        old.kill_all()
        cluster = self.enterContext(ShardedCluster(5, 2))
        cluster.start()
        cluster.enable_placement()
        cluster.wait_settled()
        cluster.ctl("restore", file)
        cluster.ctl("app", "pause", "bank")  # which must not pass for an unfinished restore
        holders = [each["voters"] for each in cluster.wait_converged()["groups"]
                   if each["name"].startswith("bank:")]
        self.assertNotEqual(*holders)
        for voter in holders[0]:
            cluster.node(voter).kill()
        wait_until(lambda: cluster.try_ctl("rescue", "--yes", "--recreate-empty").returncode == 0,
                   "a rescue")
        cluster.wait_ready(cluster.running())
        done = cluster.try_ctl("restore", file)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertIn(b"can only go back together", done.stderr)

    def test_a_shard_that_was_recreated_empty_is_restored_again(self):
        cluster = self.enterContext(ShardedCluster(5, shards=1))
        cluster.start()
        cluster.enable_placement()
        cluster.wait_settled()
        cluster.ctl("placement", "pause")
        shard = next(each for each in cluster.wait_converged()["groups"] if each["name"] == "bank")
        left = [node for node in cluster.nodes if node.id not in shard["voters"]]
        file = f"{cluster.directory}/backup"
        total = bank.open_accounts(left[0])
        cluster.ctl("backup", "--group", "bank", file)
        with port_forward(left[0]) as only:
            cluster.try_ctl("restore", "--replace", file, at=only, timeout="2")
        wait_until(lambda: restored(left[0]) == "done", "the restore")
        for voter in shard["voters"]:
            cluster.node(voter).kill()
        wait_until(lambda: cluster.try_ctl("rescue", "--yes", "--recreate-empty").returncode == 0,
                   "a rescue")
        cluster.wait_ready(left)
        cluster.ctl("restore", file)
        self.assertEqual(bank.audit(left[0])["balance"], total)

    def test_a_node_without_a_replica_notices_a_later_restore(self):
        cluster = self.enterContext(ShardedCluster(4, shards=1))
        cluster.start()
        cluster.enable_placement()
        cluster.wait_settled()
        cluster.ctl("placement", "pause")
        shard = next(each for each in cluster.wait_converged()["groups"] if each["name"] == "bank")
        outside, = (node for node in cluster.nodes if node.id not in shard["voters"])
        inside = cluster.node(shard["voters"][0])
        early, late = (f"{cluster.directory}/{name}" for name in ("early", "late"))
        bank.open_accounts(inside)
        cluster.ctl("backup", "--group", "bank", early)
        bank.transfer_between_all(inside)
        cluster.ctl("backup", "--group", "bank", late)

        def restore(node):
            wanted = json.dumps({"backup": identity, "groups": ["bank"]})
            return send(node, "POST", "/admin/v1/restore", wanted)

        def restore_through(node, file):
            with port_forward(node) as only:
                cluster.try_ctl("restore", "--replace", file, at=only, timeout="2")
            return wait_until(lambda: (now := node.get_json("/health/restore"))["state"] == "done"
                              and now["backup"], "the restore")

        identity = restore_through(outside, early)
        self.assertEqual(restore(outside).json()["state"], "done")
        restore_through(inside, late)
        self.assertIn(b"has data already", restore(outside).body)


class LostShareTest(ManyGroupsCase):
    """Node 1 coordinates, and node 4 is killed while it is the only voter of some tenants."""

    def setUp(self):
        old = self.start(1)
        self.names = self.fill(old, 16)
        self.path, _ = self.back_up(old, "--group", "tenant")
        old.kill_all()
        self.cluster = self.enterContext(Cluster(4))
        self.first, *_, self.lost = self.cluster.nodes
        for node in self.cluster.nodes:
            node.program = program("tenants")
        file_gate.prepare(self.lost)
        self.cluster.start()
        self.ctl(self.cluster, "placement", "enable", "--repair-after", "5s")
        self.ctl(self.cluster, "node", "drain", "1")
        self.others = self.endpoints(self.cluster.nodes[:3])
        with paused_restore(self, self.lost, "restored-tenant", self.others, self.path) as run:
            self.lost.kill()
        assert_fails(self, run, 3, "node 4 was lost while it restored the group")

    def test_a_repetition_names_the_rescue_and_then_restores_the_rest(self):
        self.assertIn("troupectl rescue", self.ctl(self.cluster, "restore", self.path, code=3))
        self.ctl(self.cluster, "rescue", "--yes")
        self.ctl(self.cluster, "restore", self.path)
        self.assert_notes(self.first, self.names)

    def test_the_node_returns_and_opens_its_groups_although_placement_is_paused(self):
        self.ctl(self.cluster, "placement", "pause")
        self.lost.start()
        wait_until(lambda: "share has ended" in self.lost.log.read_text(), "the end of the share")
        wait_until(lambda: ctl(self.others, "restore", self.path).returncode == 0, "a repetition")
        self.assert_notes(self.first, self.names)
        for name in self.names:
            self.assertEqual(final(self.first, "POST", f"{GROUPS}{name}/command", "x").body, b"2")


if __name__ == "__main__":
    unittest.main()
