"""Restores with a lost node, a node that is down, a wrong clock, or another feature level."""

import contextlib
import pathlib
import signal
import subprocess
import unittest

import bank
import file_gate
from backup_test import restored
from ctl import start_ctl
from levels import NEWEST_LEVEL, OLDEST_LIVE_LEVEL
from sharded_cluster import ShardedCluster
from waiting import PATIENCE_S, wait_until


def levels(cluster):
    return {group["level"] for node in cluster.running()
            for group in (node.get_json("/admin/v1/groups") or {"groups": []})["groups"]}


class RestoreFaultsTest(unittest.TestCase):
    def make(self, size, shards=2, level=NEWEST_LEVEL):
        cluster = self.enterContext(ShardedCluster(size, shards, flags=["--level-max", str(level)]))
        return cluster, pathlib.Path(cluster.directory) / "backup"

    def assert_rejected(self, cluster, *arguments, why):
        done = cluster.try_ctl(*arguments)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(done.stderr.decode(), why)

    @contextlib.contextmanager
    def half_restored(self):
        """The first node has restored two of four shards, and waits until the block ends."""
        cluster, file = self.make(3, shards=4)
        first = cluster.nodes[0]
        file_gate.prepare(first)
        first.prefix.append("BANK_SHARDS=4")
        cluster.start()
        total = bank.open_accounts(first)
        cluster.ctl("backup", "--group", "bank", file)
        bank.open_accounts(first)
        with file_gate.Gate(first, lambda one: "restored-bank:2" in one.path) as gate:
            run = self.enterContext(start_ctl(first.http_address, "restore", "--replace", file,
                                              stdout=subprocess.DEVNULL))
            self.addCleanup(run.kill)
            wait_until(lambda: not gate.waiting.empty(), "the third shard")
            wait_until(lambda: all(node.group(f"bank:{shard}")["applied"] > 1_000_000
                                   for node in cluster.nodes for shard in (0, 1)), "two shards")
            yield cluster, file, total

    def test_an_app_whose_restoring_node_is_lost_runs_only_after_another_restore(self):
        with self.half_restored() as (cluster, file, total):
            cluster.nodes[0].kill()
        wait_until(lambda: cluster.try_ctl("rescue", "--yes").returncode == 0, "a rescue")
        cluster.wait_ready(cluster.running())
        self.assert_rejected(cluster, "app", "start", "bank", why="unfinished.*restore FILE")
        self.assert_rejected(cluster, "backup", "--group", "bank", f"{file}2", why="unfinished")
        cluster.ctl("restore", "--replace", file)
        cluster.ctl("app", "start", "bank")
        bank.transfer_between_all(cluster.nodes[1])
        self.assertEqual(bank.audit(cluster.nodes[1])["balance"], total)

    def test_a_restore_names_a_node_that_is_down_and_continues_when_it_is_back(self):
        with self.half_restored() as (cluster, file, total):
            first, _, down = cluster.nodes
            down.kill()
        wait_until(lambda: "node 3" in first.get_json("/health/restore")["message"], "a message")
        down.start()
        wait_until(lambda: restored(first) == "done", "the end of the restore")
        cluster.ctl("app", "start", "bank")
        self.assertEqual(bank.audit(first)["balance"], total)
        down.kill()
        self.assert_rejected(cluster, "restore", "--replace", file, why="node 3 .* is down")

    def test_an_app_is_not_started_while_another_node_restores_it(self):
        # A single shard has no mark, and no shard has one while the file is being checked.
        cluster, file = self.make(2, shards=1)
        first, second = cluster.nodes
        file_gate.prepare(first)
        first.prefix.append("BANK_SHARDS=1")
        cluster.start()
        bank.open_accounts(first)
        cluster.ctl("kv", "put", "key", "value")
        cluster.ctl("backup", file)
        for group, code in (("bank", 1), ("kv", 0)):
            with file_gate.Gate(first, lambda one: "incoming/plan" in one.path) as gate:
                run = self.enterContext(start_ctl(first.http_address, "restore", "--replace", file,
                                                  "--group", group, stdout=subprocess.DEVNULL))
                self.addCleanup(run.kill)
                wait_until(lambda: not gate.waiting.empty(), "the plan")
                started = cluster.try_ctl("app", "start", "bank", at=second.http_address)
                self.assertEqual(started.returncode, code, started.stderr)
            self.assertEqual(run.wait(PATIENCE_S), 0)
            pathlib.Path(f"{first.data}.gate").unlink()
            cluster.ctl("app", "start", "bank", at=second.http_address)

    def test_a_restore_does_not_report_an_app_as_stopped_that_was_started_meanwhile(self):
        cluster, file = self.make(1)
        node, = cluster.nodes
        file_gate.prepare(node)
        node.prefix.append("BANK_SHARDS=2")
        cluster.start()
        bank.open_accounts(node)
        cluster.ctl("backup", "--group", "bank", file)
        with file_gate.Gate(node, lambda one: "restored-bank:1" in one.path) as gate:
            run = self.enterContext(start_ctl(node.http_address, "restore", "--replace", file,
                                              stdout=subprocess.PIPE))
            self.addCleanup(run.kill)
            wait_until(lambda: not gate.waiting.empty(), "the second shard")
            self.assert_rejected(cluster, "app", "start", "bank", why="change_pending")
            run.send_signal(signal.SIGSTOP)
        wait_until(lambda: restored(node) == "done", "the end of the restore")
        cluster.ctl("app", "start", "bank")
        run.send_signal(signal.SIGCONT)
        summary = run.communicate(timeout=PATIENCE_S)[0].decode()
        self.assertIn("restored; every endpoint", summary)
        self.assertNotIn("stopped", summary)

    def test_a_wrong_clock_on_the_restoring_node_expires_no_key_and_repeats_no_version(self):
        cluster, file = self.make(3)
        first = cluster.nodes[0]
        library = file_gate.library_of("clock_offset", first.directory)
        first.prefix += [f"LD_PRELOAD={library}", "CLOCK_OFFSET_S=86400"]
        cluster.start()
        cluster.ctl("kv", "put", "lease", "held", "--ttl", 3600)
        cluster.ctl("backup", "--group", "kv", file)
        cluster.ctl("restore", "--replace", file, at=first.http_address)
        self.assertEqual(cluster.ctl("kv", "get", "lease"), "held")
        earlier = cluster.ctl_json("kv", "put", "lock", "first")["version"]
        cluster.kill_all()
        second, _ = self.make(1)
        second.start()
        second.ctl("restore", file)
        self.assertGreater(second.ctl_json("kv", "put", "lock", "second")["version"], earlier)

    def test_a_backup_restores_only_at_its_level_or_above_and_lowers_no_level(self):
        old, old_file = self.make(1, level=OLDEST_LIVE_LEVEL)
        new, new_file = self.make(1)
        old.start()
        new.start()
        total = bank.open_accounts(old.nodes[0])
        old.ctl("backup", old_file)
        new.ctl("restore", old_file)
        self.assertEqual(levels(new), {NEWEST_LEVEL})
        new.ctl("app", "start", "bank")
        bank.transfer_between_all(new.nodes[0])
        self.assertEqual(bank.audit(new.nodes[0])["balance"], total)
        new.ctl("backup", new_file)
        self.assert_rejected(old, "restore", "--replace", new_file,
                             why=f"needs feature level {NEWEST_LEVEL}, but this cluster is at "
                                 f"level {OLDEST_LIVE_LEVEL}")
        old.ctl("restore", "--replace", old_file)
        old.ctl("app", "start", "bank")
        self.assertEqual((levels(old), bank.audit(old.nodes[0])["balance"]),
                         ({OLDEST_LIVE_LEVEL}, total))


if __name__ == "__main__":
    unittest.main()
