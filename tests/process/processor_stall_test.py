"""Processors that hang, do not reply, or wait for their own requests."""

from faulty_cluster import GROUP, FaultyCase, call, problem, read, request
from waiting import wait_until


class Stalls(FaultyCase):
    def stall_leader(self, mistake, **settings):
        one, two, _ = self.start(faulty=[1], **settings)
        self.cluster.transfer(GROUP, one)
        call(two, mistake, timeout_ms=1000)
        wait_until(lambda: problem(one, "stuck"), "stuck")
        wait_until(lambda: self.cluster.leader_of(GROUP) is not one, "another leader")
        wait_until(lambda: not one.is_ready(), "node 1 not ready")
        self.assertEqual(call(two, "add").status, 200)
        self.assertRegex(one.log.read_text(), f"group {GROUP}: .*stuck")
        self.assert_kv_serves()
        return one

    def test_a_hanging_leader_steps_down_serves_other_groups_and_stops_on_sigterm(self):
        one = self.stall_leader("hang", GROUPS=f"{GROUP},other")
        self.assertEqual(call(one, "add", "other").body, b"1")
        self.assertEqual(read(one, "other"), "1")
        asked = request(one, "GET", f"/admin/v1/groups/{GROUP}/query?text=&timeout_ms=200")
        self.assertEqual(asked.json()["code"], "read_timed_out")
        self.assertEqual(one.terminate()[0], 0)

    def test_an_actor_that_never_replies_is_stuck(self):
        self.assertEqual(self.stall_leader("silent", ACTOR=1).terminate()[0], 0)

    def test_an_actor_that_hangs_outside_apply_command_does_not_prevent_stopping(self):
        self.assertEqual(self.stall_leader("hang", ACTOR=1).terminate()[0], 0)

    def test_an_actor_that_keeps_quitting_is_stuck(self):
        self.stall_leader("quit", ACTOR=1)

    def test_a_group_that_hangs_everywhere_leaves_the_nodes_ready(self):
        one, *_ = self.start()
        call(one, "hang", timeout_ms=1000)
        self.wait_all(lambda node: problem(node, "stuck"), "stuck")
        self.cluster.wait_ready()
        self.assert_kv_serves()

    def test_waiting_for_a_proposal_in_apply_fails_alike_on_every_replica(self):
        one, *_ = self.start(GROUPS=f"{GROUP},other")
        self.assertEqual(call(one, "wait other").body, b"invalid_argument")
        self.wait_healthy("0")
        self.assertEqual(read(one, "other"), "0")
        self.assertIn("apply waited for the result of propose", one.log.read_text())

    def test_a_proposal_from_apply_that_is_not_awaited_is_applied(self):
        one, *_ = self.start(GROUPS=f"{GROUP},other")
        self.assertEqual(call(one, "send other").body, b"sent")
        wait_until(lambda: read(one, "other") == "3", "one command from each replica")
