"""Processors that change between releases, or whose replicas diverge."""

import threading

from ctl import ctl
from faulty_cluster import GROUP, FaultyCase, call, problem, read
from waiting import wait_until


def active_version(node):
    return (node.group(GROUP) or {}).get("version", {}).get("active")


class Versions(FaultyCase):
    def upgrade(self, node, versions):
        self.restart(node, VERSIONS=versions)
        self.cluster.wait_ready([node])

    def test_a_version_becomes_active_when_all_nodes_support_it_and_no_pin_forbids_it(self):
        one, two, three = self.start()
        self.upgrade(one, "1 2")
        self.upgrade(two, "1 2")
        self.assertEqual(call(one, "add").body, b"1")
        self.upgrade(two, "1 1")  # a rollback
        self.succeed(two, "group", "pin", GROUP, 1)
        self.upgrade(two, "1 2")
        self.upgrade(three, "1 2")
        self.assertEqual(call(three, "add").body, b"2")

        self.succeed(one, "group", "unpin", GROUP)
        self.wait_all(lambda node: active_version(node) == 2, "version 2")
        self.assertEqual(call(two, "add").body, b"12")
        self.wait_healthy("12")
        self.reject(one, "group", "pin", GROUP, 1)

        self.restart(three, VERSIONS="1 1")
        wait_until(lambda: problem(three, "unsupported_version"), "a rollback that comes too late")
        self.assertEqual(call(three, "add").body, b"22")
        self.assertIsNone(read(three))
        self.upgrade(three, "1 2")
        self.wait_healthy("22")

    def test_a_node_that_cannot_apply_old_commands_is_rebuilt_from_a_later_state(self):
        one, _, three = self.start(VERSIONS="1 2")
        self.cluster.transfer(GROUP, one)  # a command sent to a killed leader has no known outcome
        three.kill()
        self.assertEqual(call(one, "add").status, 200)
        before = read(one)
        self.restart(self.cluster.nodes[0], VERSIONS="1 3")
        self.restart(self.cluster.nodes[1], VERSIONS="1 3")
        self.restart(three, VERSIONS="3 3")
        self.wait_all(lambda node: active_version(node) == 3, "version 3")
        self.wait_healthy(before)

    def test_a_new_group_without_version_1_starts_with_a_version_that_it_supports(self):
        one, *_ = self.start(VERSIONS="2 3")
        self.assertEqual(call(one, "add").body, b"10")


class Divergence(FaultyCase):
    def test_a_leader_that_throws_alone_is_rebuilt_under_load(self):
        one, two, _ = self.start(faulty=[1])
        self.cluster.transfer(GROUP, one)
        stop = threading.Event()

        def load():
            while not stop.is_set():
                call(two, "add")

        writer = threading.Thread(target=load)
        writer.start()
        try:
            call(two, "throw")
            wait_until(lambda: "installing a snapshot" in one.log.read_text(), "a rebuild")
        finally:
            stop.set()
            writer.join()
        self.wait_healthy(wait_until(lambda: read(two), "a read"))
        self.assertIsNot(self.cluster.leader_of(GROUP), one)
        self.assertEqual([node.group(GROUP)["processor_exceptions"] for node in self.cluster.nodes],
                         [1, 0, 0])
        self.assertIn("told to throw", one.log.read_text())

    def test_without_a_majority_the_group_stops_until_an_operator_keeps_a_replica(self):
        one, two, three = self.start()
        self.reject(one, "group", "keep", GROUP, "--node", 2)
        call(one, "clock")
        self.wait_all(lambda node: problem(node, "no_majority"), "no_majority")
        self.restart(three)
        self.cluster.wait_ready()
        self.assertEqual([read(node) for node in self.cluster.nodes], [None] * 3)
        self.assertEqual(call(one, "add").status, 503)
        self.assert_kv_serves()
        self.assertIn(b"group keep faulty", ctl(self.cluster.endpoints(), "doctor").stdout)

        self.succeed(one, "group", "keep", GROUP, "--node", 2)
        kept = wait_until(lambda: read(two), "the kept replica serves")
        self.wait_healthy(kept)
        self.assertEqual(call(three, "add").body.decode(), str(int(kept) + 1))

    def test_different_responses_only_warn(self):
        one, *_ = self.start()
        call(one, "reply")
        self.wait_all(lambda node: problem(node, "replies_differ"), "replies_differ")
        self.assertEqual(call(one, "add").body, b"1")
        self.wait_all(lambda node: read(node) == "1" and node.is_ready(), "service")
