"""Recovery from a lost quorum, and nodes that come back at new addresses."""

import json
import subprocess
import unittest

import network
from actor_routes_test import request
from cluster import KV, LOOPBACK, Cluster, free_port
from ctl import ctl, ctl_json
from ctl_accounts_test import AUTH
from http_client import kv_target
from levels import wait_for_level
from programs import program
from waiting import PATIENCE_S, wait_until
from worker_operations_test import register

RESCUE = f"/admin/v1/groups/{KV}/rescue"


def start_with_current_addresses(cluster, node, *flags):
    node.members = ",".join(f"{each.id}={each.peer_address}" for each in cluster.nodes)
    node.start(*flags)


class RescueTest(unittest.TestCase):
    def begin(self, size=3, flags=()):
        self.cluster = self.enterContext(Cluster(size, flags))
        self.cluster.start()
        self.token = []
        return self.cluster.nodes

    def ask(self, *arguments, code=0, at=None, **how):
        endpoints = at.http_address if at else self.cluster.endpoints()
        done = ctl(endpoints, *self.token, *arguments, **how)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        return (done.stdout.decode() + done.stderr.decode()).strip()

    def put(self, key, reaching):
        self.ask("kv", "put", key, "v", at=reaching)
        self.assert_has(key, reaching)

    def assert_has(self, key, *nodes):
        for node in nodes:
            self.assertEqual(self.ask("kv", "get", key, at=node), "v")

    def lose(self, *nodes):
        for node in nodes:
            node.kill()
        for left in self.cluster.running():
            self.await_loss(left)

    def await_loss(self, node):
        wait_until(lambda: (node.get_json(RESCUE) or {}).get("quorum") == "lost", "no quorum")

    def rescue(self, answer=b"yes\n", **how):
        return self.ask("rescue", stdin=answer, **how)

    def assert_voters(self, *nodes):
        for group in ctl_json(nodes[0].http_address, "member", "list")["groups"]:
            self.assertEqual([(each["id"], each["role"], each["address"])
                              for each in group["members"]],
                             [(node.id, "voter", node.peer_address) for node in nodes])

    def test_one_node_of_three_continues_and_is_extended_to_three_again(self):
        left, *lost = self.begin()
        self.put("before", left)
        self.lose(*lost)
        for answer in (b"", b"no\n"):
            self.assertIn("lost, even acknowledged", self.rescue(answer, code=1))
        self.assert_voters(left, *lost)
        self.assertRegex(self.rescue(), r"kv +1 +2, 3 +1 ")
        self.assert_voters(left)
        self.put("after", left)
        self.assertIn("nothing to do", self.rescue())
        left.kill()
        left.start()
        self.cluster.wait_ready([left])
        for node in lost:
            node.lose_data()
            node.peer_port = free_port()
        for node in lost:
            start_with_current_addresses(self.cluster, node, "--join")
            self.ask("member", "add", str(node.id), node.peer_address, "--promote")
        self.cluster.wait_ready()
        self.assert_voters(left, *lost)
        left.kill()
        self.assert_has("before", *lost)
        self.assert_has("after", *lost)

    def test_a_version_that_only_the_lost_nodes_knew_is_not_issued_again(self):
        def put(node):
            client = node.client()
            self.addCleanup(client.close)
            return client.request("PUT", kv_target("lock"), b"mine").version()

        def lose_writes_and_rescue(left, lost):
            left.terminate()
            issued = max(wait_until(lambda: put(lost[0]), "a write") for _ in range(20))
            self.lose(*lost)
            left.start()
            self.await_loss(left)
            self.rescue()
            self.assertGreater(put(left), issued)

        left, *lost = self.begin()
        self.put("before", left)
        lose_writes_and_rescue(left, lost)
        # The next survivor gets the leap from the log, and the second rescue has to pass it.
        for node in lost:
            node.lose_data()
            node.start("--join")
            self.ask("member", "add", str(node.id), node.peer_address, "--promote")
        self.cluster.wait_ready()
        lose_writes_and_rescue(lost[0], [left, lost[1]])
        self.assert_has("before", lost[0])

    def test_two_nodes_of_five_keep_what_either_has(self):
        behind, ahead, *lost = self.begin(5)
        behind.terminate()
        self.put("late", ahead)
        self.cluster.kill_all()
        for node in (behind, ahead):
            node.start()
        for node in (behind, ahead):
            wait_until(lambda: (node.get_json(RESCUE) or {}).get("reached") == [1, 2], "a link")
        self.rescue()
        self.assert_has("late", behind, ahead)
        self.assert_voters(behind, ahead)

    def test_a_node_whose_link_was_stopped_while_it_ran_is_not_reached(self):
        left, _, gone = self.begin()
        self.ask("member", "remove", "3")
        self.ask("member", "add", "3", f"{LOOPBACK}:{free_port()}", "--group", KV)
        gone.kill()
        wait_until(lambda: left.get_json(RESCUE)["lost"] == [3], "node 3 out of reach")

    def test_a_learner_survives_beside_the_former_leader(self):
        left, *lost, learner = self.begin(4)
        self.ask("member", "demote", "4")
        self.cluster.transfer(KV, left)
        self.lose(*lost)
        self.rescue()
        self.put("after", learner)

    def test_a_learner_that_reaches_only_its_leader_rejects_a_rescue(self):
        if reason := network.why_not():
            self.skipTest(reason)
        paths = self.enterContext(network.Network(3))
        self.enterContext(paths.hub.entered())
        cluster = self.enterContext(Cluster(3, ("--insecure-listen",), paths.homes))
        leader, voter, learner = cluster.nodes
        for node in (voter, learner):
            node.flags += ["--election-priority", "1"]
        cluster.start()
        cluster.transfer(KV, leader)
        ctl_json(cluster.endpoints(), "member", "demote", "3", "--group", KV)
        paths.cut(learner.id, voter.id)
        wait_until(lambda: learner.get_json(RESCUE)["lost"] == [2], "node 2 out of reach")
        view = learner.get_json(RESCUE)
        self.assertEqual(view["quorum"], "fading")
        client = learner.client()
        self.addCleanup(client.close)
        answer = client.request("POST", RESCUE, json.dumps({"plan": view["plan"]}))
        self.assertIn(b"has a quorum or a leader", answer.body)

    def assert_fenced(self, rescuer, *nodes):
        reason = f"given up by a rescue on node {rescuer.id}"
        for node in nodes:
            wait_until(lambda: any(reason in each["message"]
                                   for each in (node.group(KV) or {}).get("problems", [])),
                       "the fence")
            client = node.client()
            self.addCleanup(client.close)
            ready = client.request("GET", "/health/ready")
            self.assertEqual(ready.status, 503)
            self.assertIn(f"{KV}: {reason}", ready.json()["reasons"])
            self.assertEqual([(each["peer"], each["by_peer"], each["reason"])
                              for each in node.get_json("/admin/v1/conflicts")["rejections"]],
                             [(rescuer.id, True, "given_up")])
            key = kv_target("theirs")
            for answer in (client.request("PUT", key, b"x"), client.request("GET", key),
                           client.request("GET", key + "?consistency=local")):
                self.assertEqual(answer.status, 503)
                self.assertIn(reason, answer.json()["message"])

    def test_nodes_that_a_rescue_gave_up_stop_serving_until_an_operator_chooses_them(self):
        left, *lost = self.begin()
        self.lose(*lost)
        self.ask("rescue", "--yes")
        self.put("ours", left)
        left.terminate()
        since_rescue = left.log.read_text().partition("rescued after entry")[2]
        self.assertNotIn("changing its members", since_rescue)  # or it would connect to them
        for node in lost:
            node.start()
        self.cluster.wait_ready(lost)  # they have no proof yet
        self.put("theirs", lost[0])
        usual_port, left.peer_port = left.peer_port, free_port()
        start_with_current_addresses(self.cluster, left)  # where they do not look for it
        self.cluster.wait_ready([left])
        self.assertIn("second cluster: stop it", self.rescue(code=3, timeout="2"))
        left.terminate()
        lost[1].terminate()

        left.peer_port = usual_port
        start_with_current_addresses(self.cluster, left)
        self.assert_fenced(left, lost[0])
        self.cluster.wait_ready([left])
        self.assert_has("ours", left)
        self.ask("kv", "get", "theirs", at=left, code=1)
        self.assert_voters(left)

        # The proof outlasts a restart, and reaches a node that never meets the rescued one.
        files = [node.data / "given-up" for node in lost]
        wait_until(files[0].exists, "the stored proof")
        self.cluster.kill_all()
        for node in lost:
            node.start()
        self.assert_fenced(left, *lost)

        wait_until(files[1].exists, "the stored proof")
        self.cluster.kill_all()
        for node, file in zip(lost, files):
            file.unlink()
            node.start()
        self.cluster.wait_ready(lost)
        left.lose_data()
        left.start("--join")
        self.ask("member", "replace", "1", left.peer_address)
        self.cluster.wait_ready()
        self.assert_has("theirs", left, *lost)

    def test_a_group_that_has_its_quorum_back_is_not_rescued(self):
        left, *lost = self.begin()
        self.lose(*lost)
        client = left.client()
        self.addCleanup(client.close)

        def rejection(body):
            return client.request("POST", RESCUE, json.dumps(body)).json()["code"]

        self.assertEqual(rejection({"plan": "1-1-1"}), "refused")
        self.assertEqual(rejection({"plan": 1}), "invalid_argument")
        with subprocess.Popen([program("troupectl"), "--endpoints", left.http_address, "rescue"],
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE) as asking:
            self.assertIn(b"REMOVES NODES", asking.stderr.readline())
            lost[0].start()
            self.cluster.wait_ready([left, lost[0]])
            self.assertIn(b"changed after the plan", asking.communicate(b"yes\n", PATIENCE_S)[1])
        self.assertEqual(rejection(left.get_json(RESCUE)), "refused")
        self.assertIn("nothing to do", self.rescue())
        self.assert_voters(left, *lost)

    def test_a_node_carries_out_only_the_plan_that_still_holds(self):
        left, second, *lost = self.begin(5)
        self.put("before", left)
        self.lose(*lost)
        client = left.client()
        self.addCleanup(client.close)

        def plan_without(*nodes):
            def plan():
                shown = left.get_json("/admin/v1/rescue/plan") or {}
                return shown.get("lost") == [node.id for node in nodes] and shown["plan"]

            return json.dumps({"plan": wait_until(plan, "the plan")})

        stale = plan_without(*lost)
        self.lose(second)
        current = plan_without(second, *lost)
        self.assertEqual(client.request("POST", "/admin/v1/rescue", stale).json()["code"],
                         "refused")
        self.assertEqual(client.request("POST", "/admin/v1/rescue", "{}").status, 400)
        self.assertNotIn("rescued after entry", left.log.read_text())
        self.assertEqual(client.request("POST", "/admin/v1/rescue", current).status, 200)
        self.assert_voters(left)
        self.assert_has("before", left)
        self.assertEqual(client.request("POST", "/admin/v1/rescue", current).json()["code"],
                         "refused")

    def begin_in_network(self, size=3):
        if reason := network.why_not():
            self.skipTest(reason)
        paths = self.enterContext(network.Network(size))
        self.enterContext(paths.hub.entered())
        self.cluster = self.enterContext(Cluster(size, ("--insecure-listen",), paths.homes))
        self.cluster.start()
        self.token = []
        return paths, self.cluster.nodes

    def test_a_node_that_is_cut_off_is_neither_rescued_nor_the_source_of_a_backup(self):
        paths, (alone, *others) = self.begin_in_network()
        for node in others:
            paths.cut(alone.id, node.id)
        # It is the first endpoint, and has not noticed yet.
        self.ask("backup", f"{self.cluster.directory}/backup")
        self.await_loss(alone)
        self.put("late", others[0])
        self.ask("backup", f"{self.cluster.directory}/backup")
        self.assertIn("nothing to do", self.ask("rescue", "--yes"))
        self.assertNotIn("rescued after entry", alone.log.read_text())

    def test_a_node_that_is_cut_off_is_not_given_up_by_a_group_that_needs_its_vote(self):
        paths, (alone, *others) = self.begin_in_network()
        self.ask("member", "demote", "3", "--group", KV)
        for node in others:
            paths.cut(alone.id, node.id)
        for node in others:
            self.await_loss(node)
        self.assertIn("node 1 runs at", self.ask("rescue", "--yes", code=3, timeout="5"))
        for node in self.cluster.nodes:
            self.assertNotIn("rescued after entry", node.log.read_text())

    def test_a_shard_on_nodes_that_are_only_cut_off_is_not_recreated(self):
        paths, nodes = self.begin_in_network(6)
        first = nodes[0]
        self.assertEqual(register(first, "shop", shards=1).status, 200)
        self.ask("placement", "enable")
        self.ask("placement", "pause")

        def is_separated():
            shown = first.get_json("/admin/v1/placement") or {"groups": []}
            for group in shown["groups"]:
                voters = [4, 5, 6] if group["name"] == "shop" else [1, 2, 3]
                if group["voters"] != voters:
                    request(first, "POST", f"/admin/v1/groups/{group['name']}/move",
                            json.dumps({"voters": voters}))
                    return False
            return shown.get("converged")

        def is_to_be_recreated():
            plan = first.get_json("/admin/v1/rescue/plan?recreate=true") or {}
            return [plan.get(name) for name in ("groups", "lost", "recreated")] == [
                [], [4, 5, 6], ["shop"]]

        wait_until(is_separated, "the shard apart from all other groups")
        for one in 1, 2, 3:
            for other in 4, 5, 6:
                paths.cut(other, one)
        wait_until(is_to_be_recreated, "the plan")
        self.assertRegex(self.ask("rescue", "--yes", "--recreate-empty", code=3, timeout="5"),
                         "node [456] runs at")
        self.assertTrue(is_to_be_recreated())

    def test_an_administrator_signs_in_and_rescues_a_node_that_started_alone(self):
        left, *lost = self.begin(flags=AUTH)
        self.ask("user", "first-admin", stdin=b"secret")
        wait_until(lambda: ctl(left.http_address, "login", "nacos", stdin=b"secret").stdout,
                   "the survivor knows the administrator")
        for node in lost:
            node.kill()
        left.terminate()
        left.start()
        token = wait_until(lambda: ctl(left.http_address, "login", "nacos", stdin=b"secret").stdout,
                           "a token without a quorum")
        self.assertIn("troupectl login", self.rescue(code=1))
        self.token = ["--token", token.decode().strip()]
        self.rescue()
        self.put("after", left)

    def test_two_nodes_that_move_at_the_same_time_find_each_other_through_the_third(self):
        stays, *moving = self.begin()
        wait_for_level(moving)
        for node in moving:
            node.kill()
        for node in moving:
            before, node.peer_port = node.peer_address, free_port()
            node.members = node.members.replace(before, node.peer_address)
            node.start()
        for node in moving:
            wait_until(lambda: (node.get_json(RESCUE) or {}).get("lost") == [], "links to all")
        stays.kill()
        self.cluster.leader_of(KV)

    def test_all_nodes_come_back_at_new_addresses_and_at_those_of_each_other(self):
        nodes = self.begin()
        self.put("before", nodes[0])
        self.ask("member", "remove", "3")  # so that the log holds old addresses
        self.ask("member", "add", "3", nodes[2].peer_address, "--promote")
        ports = [(free_port(), free_port()) for _ in nodes]
        for places in (ports, ports[1:] + ports[:1]):
            self.cluster.kill_all()
            for node, place in zip(nodes, places):
                node.peer_port, node.http_port = place
            for node in nodes:
                start_with_current_addresses(self.cluster, node)
            self.cluster.wait_ready()
            self.assert_has("before", *nodes)
            self.assert_voters(*nodes)


if __name__ == "__main__":
    unittest.main()
