"""Whose clocks give a group its time, and what happens when they jump, as after a suspend."""

import pathlib
import struct
import unittest

import file_gate
from actor_routes_test import request
from leases_test import ACME, LeasesCase
from levels import NEWEST_LEVEL, OLDEST_LIVE_LEVEL
from waiting import wait_until

HOUR_S = 3600
DAY_S = 86400


class ClocksCase(LeasesCase):
    def share_clock(self, cluster, nodes=None):
        """Returns a function that sets the offset of the nodes' wall clocks at once."""
        path = pathlib.Path(cluster.directory) / "offset"
        file = self.enterContext(open(path, "wb", buffering=0))

        def set_offset(seconds):
            file.seek(0)
            file.write(struct.pack("q", seconds))

        set_offset(0)
        for node in nodes or cluster.nodes:
            library = file_gate.library_of("clock_offset", node.directory)
            node.prefix = ["env", f"LD_PRELOAD={library}", f"CLOCK_OFFSET_FILE={path}"]
        return set_offset

    def call(self, cluster, command):
        return self.ctl(cluster, "group", "call", ACME, command)

    def take_leases(self, cluster, ms):
        """One of a timed group, and one of the key-value store."""
        self.call(cluster, f"acquire door ann {ms}")
        self.ctl(cluster, "kv", "put", "door", "ann", "--ttl", str(ms // 1000))

    def has_key(self, cluster, key):
        return request(cluster.running()[0], "GET", "/kv/v1/" + key).status != 404

    def await_end(self, cluster, name):
        wait_until(lambda: not self.holder(cluster, name).startswith("ann "), "the lease's end")
        wait_until(lambda: not self.has_key(cluster, name), "the key's end")

    def assert_leases_hold(self, cluster):
        """Waits for the end of later, shorter leases, which shows that the time has gone on."""
        self.call(cluster, "acquire probe ann 1500")
        self.ctl(cluster, "kv", "put", "probe", "ann", "--ttl", "2")
        self.await_end(cluster, "probe")
        self.assertRegex(self.holder(cluster, "door"), r"^ann \d+$")
        self.assertTrue(self.has_key(cluster, "door"))


class VotersTest(ClocksCase):
    def test_learners_neither_move_the_time_nor_stop_it_while_they_are_down(self):
        cluster = self.make("a")
        cluster.start()
        voter, = cluster.nodes
        self.ctl(cluster, "group", "create", ACME)
        self.take_leases(cluster, 1_800_000)
        for _ in range(2):
            learner = cluster.add_node()
            learner.program = voter.program
            self.set_clock(learner, HOUR_S)
            learner.start()
            self.ctl(cluster, "member", "add", str(learner.id), learner.peer_address)
        cluster.wait_ready()
        self.assert_leases_hold(cluster)

        cluster.kill_all()
        voter.start()
        cluster.wait_ready([voter])
        self.assert_leases_hold(cluster)

    def test_nodes_that_do_not_vote_in_a_tenant_do_not_move_its_time(self):
        cluster = self.make(["eu", "eu", "eu", "us", "us"])
        set_offset = self.share_clock(cluster, cluster.nodes[2:])
        cluster.start()
        self.ctl(cluster, "placement", "enable")
        self.ctl(cluster, "placement", "kind", "locks", "--zones", "eu")
        self.ctl(cluster, "group", "create", ACME)
        self.call(cluster, "acquire door ann 1800000")
        set_offset(HOUR_S)
        self.call(cluster, "acquire probe bob 1500")
        self.assertEqual(self.await_changes(cluster, 2), ["3 expired probe bob"])
        self.assertRegex(self.holder(cluster, "door"), r"^ann \d+$")

    def test_the_survivor_of_a_rescue_follows_its_own_clock(self):
        cluster = self.make()
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        self.take_leases(cluster, 1_800_000)
        survivor = cluster.nodes[0]
        for group in (ACME, "kv"):
            cluster.transfer(group, survivor)
        cluster.kill_all()
        survivor.start()
        wait_until(lambda: survivor.group(ACME), "the survivor's replica")
        self.ctl(cluster, "rescue", "--yes")
        cluster.wait_ready([survivor])
        self.assert_leases_hold(cluster)

    def test_a_wrong_clock_on_the_restoring_node_ends_no_lease(self):
        for level in (OLDEST_LIVE_LEVEL, NEWEST_LEVEL):
            with self.subTest(level=level):
                cluster = self.make(flags=["--level-max", str(level)])
                self.set_clock(cluster.nodes[0], DAY_S)
                cluster.start()
                self.ctl(cluster, "group", "create", ACME)
                self.take_leases(cluster, 1_800_000)
                path, _ = self.back_up(cluster)
                self.ctl(cluster, "restore", path, "--replace")
                self.assert_leases_hold(cluster)
                cluster.kill_all()


class JumpTest(ClocksCase):
    def test_a_lease_that_is_taken_just_after_a_suspend_lasts(self):
        cluster = self.make()
        set_offset = self.share_clock(cluster)
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        self.take_leases(cluster, 1_000)
        set_offset(HOUR_S)
        self.take_leases(cluster, 1_800_000)
        self.assert_leases_hold(cluster)

    def test_restored_leases_end_after_the_clocks_were_ahead(self):
        cluster = self.make("a")
        set_offset = self.share_clock(cluster)
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        self.take_leases(cluster, HOUR_S * 1000)
        path, _ = self.back_up(cluster)
        set_offset(DAY_S)
        self.await_end(cluster, "door")
        set_offset(0)
        self.ctl(cluster, "restore", path, "--replace")
        self.assertRegex(self.holder(cluster, "door"), r"^ann \d+$")
        self.assertTrue(self.has_key(cluster, "door"))
        set_offset(2 * HOUR_S)
        self.await_end(cluster, "door")

    def test_a_leader_serves_no_read_under_a_lease_from_before_a_suspend(self):
        cluster = self.make(flags=["--lease-reads", "--election-timeout-ms", "8000",
                                   "--heartbeat-ms", "100"])
        set_offset = self.share_clock(cluster)
        cluster.start()
        self.ctl(cluster, "kv", "put", "door", "ann")
        leader = cluster.leader_of("kv")

        def read():
            return request(leader, "GET", "/kv/v1/door?timeout_ms=300").status

        wait_until(lambda: read() == 200, "a read")
        for node in cluster.nodes:
            if node is not leader:
                node.pause()
        wait_until(lambda: read() == 200, "a read under the lease")
        set_offset(HOUR_S)
        self.assertGreaterEqual(read(), 500)


if __name__ == "__main__":
    unittest.main()
