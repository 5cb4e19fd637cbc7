"""Transfers between 500 tenants conserve their total through kills, partitions, moves and
removals, in the cluster and in every backup. TROUPE_TENANTS sets another number."""

import concurrent.futures
import contextlib
import os
import pathlib
import random
import threading
import time
import unittest

import network
from cluster import Cluster
from ctl import ctl
from programs import program
from purses import Economy, Purses
from waiting import PATIENCE_S, wait_until

TENANTS = int(os.environ.get("TROUPE_TENANTS", "500"))
REPLACED = [str(tenant) for tenant in range(1, 7)]
FAULT_S = 3  # longer than an election takes
BACKUPS_RESTORED = 4


def succeed(cluster, *arguments):
    done = ctl(",".join(node.http_address for node in cluster.running()), *map(str, arguments))
    assert done.returncode == 0, (arguments, done.stdout.decode(), done.stderr.decode())
    return done.stdout.decode()


@contextlib.contextmanager
def running_cluster(size, homes=None):
    with Cluster(size, ["--threads", "1", *(["--insecure-listen"] if homes else [])],
                 homes) as cluster:
        for node in cluster.nodes:
            node.program = program("purses_server")
        cluster.start()
        yield cluster


class Transfers:
    kind = None

    def test_the_audit_finds_a_lost_and_a_repeated_credit(self):
        purses = Purses(self.enterContext(running_cluster(1)), self.kind)
        economy = Economy(purses, 2)
        for copies, faults in ((1, []), (0, ["the total is 195, not 200"]),
                               (2, ["5 came again or late"])):
            self.assertEqual(economy.pay("0", "1", 5, copies).status, 200)
            self.assertEqual(economy.faults_in(purses.settled_books(economy.lives)), faults)

    def test_the_total_is_conserved_in_the_cluster_and_in_its_backups(self):
        if why := network.why_not():
            self.skipTest(why)
        paths = self.enterContext(network.Network(4))
        self.enterContext(paths.hub.entered())
        cluster = self.enterContext(running_cluster(4, paths.homes))
        succeed(cluster, "placement", "enable")
        purses = Purses(cluster, self.kind)
        economy = Economy(purses, TENANTS)
        backups = []
        with self.repeating(*[lambda: economy.pay_at_random(REPLACED)] * 6,
                            lambda: economy.replace(random.choice(REPLACED)),
                            lambda: self.back_up(cluster, backups)):
            for fault in (self.kill, self.cut_off, self.move, self.kill, self.cut_off):
                fault(cluster, paths, random.choice(cluster.nodes))
            wait_until(lambda: len(backups) >= 2 and len(economy.lost_books) >= 3,
                       "backups and removals under load", 2 * PATIENCE_S)
            self.copy_a_tenant(cluster, backups[-1])
        self.assertGreater(len(economy.in_time), 100)
        self.assertEqual(economy.faults_in(purses.settled_books(economy.lives)), [])
        for node in cluster.nodes:
            node.kill()
        for backup in random.sample(backups, min(len(backups), BACKUPS_RESTORED)):
            with self.subTest(backup.name), running_cluster(1) as restored:
                succeed(restored, "restore", backup)
                if self.kind == "purses":
                    succeed(restored, "app", "start", "purses")
                tenants = [name.partition(":")[2]
                           for name in succeed(restored, "group", "list", self.kind).split()
                           if name != "purse:copy"]
                self.assertEqual(
                    economy.faults_in(Purses(restored, self.kind).settled_books(tenants)), [])

    @contextlib.contextmanager
    def repeating(self, *tasks):
        is_over = threading.Event()

        def repeat(task):
            while not is_over.is_set():
                task()

        with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
            running = [pool.submit(repeat, task) for task in tasks]
            try:
                yield
            finally:
                is_over.set()
                for each in running:
                    each.result()

    @staticmethod
    def back_up(cluster, backups):
        """One that fails or warns, as without a leader, promises nothing."""
        path = pathlib.Path(cluster.directory) / f"backup-{len(backups)}"
        done = ctl(cluster.endpoints(), "backup", str(path), timeout="10")
        if done.returncode == 0 and b"warning" not in done.stdout + done.stderr:
            backups.append(path)
        time.sleep(FAULT_S)  # messages flow between two backups

    @staticmethod
    def kill(cluster, _, node):
        node.kill()
        time.sleep(FAULT_S)
        node.start()
        cluster.wait_ready([node])

    @staticmethod
    def cut_off(cluster, paths, node):
        paths.unplug(node.id)
        time.sleep(FAULT_S)
        paths.plug_in(node.id)
        cluster.wait_ready([node])

    @staticmethod
    def move(cluster, _, node):
        succeed(cluster, "node", "drain", node.id, "--no-wait")
        wait_until(lambda: (shown := node.get_json("/admin/v1/placement"))
                   and not shown["converged"], "groups move", poll_s=0.2)
        time.sleep(FAULT_S)
        succeed(cluster, "node", "drain", node.id, "--cancel")


class ProcessorTest(Transfers, unittest.TestCase):
    kind = "purse"

    def copy_a_tenant(self, cluster, backup):
        """The audit would find the credits that the copy sends again."""
        succeed(cluster, "restore", backup, "--group", "purse:0", "--as", "purse:copy")


class AppTest(Transfers, unittest.TestCase):
    kind = "purses"

    def copy_a_tenant(self, cluster, backup):
        done = ctl(cluster.endpoints(), "restore", str(backup), "--group", "purses:0",
                   "--as", "purses:copy")
        self.assertNotEqual(done.returncode, 0)
        self.assertNotIn("purses:copy", succeed(cluster, "group", "list", "purses"))


if __name__ == "__main__":
    unittest.main()
