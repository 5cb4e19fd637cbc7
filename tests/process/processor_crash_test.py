"""Processors that crash the process."""

from cluster import Cluster
from faulty_cluster import GROUP, FaultyCase, call, configure, problem, read
from levels import wait_for_level
from waiting import wait_until


def supervise(nodes, until, what):
    """Restarts the nodes that exit. Returns how often each did."""
    crashes = {node.id: 0 for node in nodes}

    def step():
        for node in nodes:
            if not node.is_running():
                crashes[node.id] += 1
                node.start()
        return until()

    wait_until(step, what)
    return crashes


def all_suspended(nodes):
    return lambda: all(problem(node, "suspended") for node in nodes)


class Crashes(FaultyCase):
    def skip(self, asked, suspended, *more):
        at = problem(suspended, "suspended")
        self.reject(asked, "group", "skip", GROUP, "--index", at["index"], "--term", at["term"] + 1)
        wait_until(lambda: problem(suspended, "suspended") and self.cluster.find_leader(GROUP),
                   "a leader")
        self.succeed(asked, "group", "skip", GROUP, "--index", at["index"], "--term", at["term"],
                     *more)

    def test_every_kind_of_crash_suspends_the_replica_and_a_fixed_program_resumes_it(self):
        for mistake in ("segfault", "abort", "overflow", "exit"):
            with self.subTest(mistake), Cluster(1) as cluster:
                node, = cluster.nodes
                configure(node)
                cluster.start()
                call(node, mistake)
                self.assertEqual(supervise([node], all_suspended([node]), "suspended"), {1: 2})
                index = problem(node, "suspended")["index"]
                self.assertRegex(node.log.read_text(), f"group {GROUP}: .*entry {index} ")
                self.restart(node)
                wait_until(lambda seen=node: problem(seen, "suspended"), "still suspended")
                self.restart(node, HEALTHY=1)
                wait_until(lambda seen=node: read(seen) == "1", "the entry applied")

    def test_an_entry_can_be_skipped_as_soon_as_the_leader_shows_it_as_suspended(self):
        with Cluster(1) as cluster:
            node, = cluster.nodes
            configure(node)
            cluster.start()
            wait_for_level([node])
            call(node, "abort")
            supervise([node], all_suspended([node]), "suspended")
            at = problem(node, "suspended")
            self.succeed(node, "group", "skip", GROUP, "--index", at["index"], "--term", at["term"])

    def test_sigkill_inside_apply_does_not_suspend(self):
        with Cluster(1) as cluster:
            node, = cluster.nodes
            configure(node)
            cluster.start()
            call(node, "hang", timeout_ms=1000)
            for _ in range(3):
                wait_until(lambda: problem(node, "stuck"), "the entry is applied again")
                self.restart(node)

    def test_other_groups_serve_and_the_entry_can_be_skipped(self):
        nodes = self.start()
        self.assertEqual(call(nodes[0], "add").body, b"1")
        call(nodes[0], "segfault", timeout_ms=1000)
        supervise(nodes, all_suspended(nodes), "all suspended")
        self.cluster.wait_ready()
        self.assert_kv_serves()
        self.skip(nodes[0], nodes[1])
        self.wait_healthy("1")
        self.cluster.kill_all()
        self.cluster.start()
        self.assertEqual(call(nodes[2], "add").body, b"2")

    def test_a_skip_keeps_an_entry_that_a_replica_has_applied(self):
        one, two, three = self.start(faulty=[3])
        self.cluster.transfer(GROUP, one)
        self.assertEqual(call(one, "abort").body, b"1")
        supervise([three], all_suspended([three]), "node 3 suspended")
        wait_until(lambda: not three.is_ready(), "node 3 not ready")

        # The suspended replica is needed for the election and for the commit.
        one.kill()
        wait_until(lambda: self.cluster.find_leader(GROUP) is two, "node 2 leads")
        self.assertEqual(call(two, "add").body, b"2")
        one.start()
        self.cluster.wait_ready([one])
        self.skip(one, three)
        self.wait_healthy("2")

    def test_only_a_forced_skip_undoes_a_write_of_a_node_that_is_down(self):
        one, *faulty = self.start(faulty=[2, 3])
        self.cluster.transfer(GROUP, one)
        call(one, "abort")
        supervise(faulty, lambda: all_suspended(faulty)() and read(one) == "1", "two suspended")
        one.kill()
        leader = wait_until(lambda: self.cluster.find_leader(GROUP), "a leader")
        follower, = (node for node in faulty if node is not leader)
        at = problem(follower, "suspended")
        self.reject(follower, "group", "skip", GROUP, "--index", at["index"], "--term", at["term"])
        self.skip(follower, follower, "--force")
        one.start()
        self.wait_healthy("0")
