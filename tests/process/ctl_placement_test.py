"""Grows, inspects, drains and shrinks a cluster with troupectl, as an operator does."""

import contextlib
import json
import re
import unittest

from accounts_test import AUTH, ask, log_in
from cluster import Cluster, free_port
from ctl import ctl
from faulty_cluster import request
from metrics_test import scraped
from sharded_cluster import ShardedCluster
from waiting import wait_until

SHARDS = 4
ACCOUNTS = [f"a{number}" for number in range(12)]
# These depend on the machine that runs the tests.
MACHINE_TOPICS = {"disk", "descriptors", "connections"}


class CtlPlacementTest(unittest.TestCase):
    def begin(self, size):
        self.cluster = self.enterContext(ShardedCluster(size, SHARDS, zones="abc"))
        self.cluster.start()
        for account in ACCOUNTS:
            self.cluster.ctl("actor", "call", "bank", "account", account, "deposit", '{"amount":7}')
        return self.cluster

    def assert_no_account_lost(self):
        for account in ACCOUNTS:
            balance = self.cluster.ctl("actor", "call", "bank", "account", account, "balance")
            self.assertEqual(balance.strip(), "7")

    def rejected(self, *arguments, code=1, **how):
        done = self.cluster.try_ctl(*arguments, **how)
        self.assertEqual(done.returncode, code, (arguments, done.stdout, done.stderr))
        return (done.stdout + done.stderr).decode()

    def wait_findings(self, *topics):
        found = []

        def are_expected():
            report = json.loads(self.cluster.try_ctl("--output", "json", "doctor").stdout)
            found[:] = [each for each in report["findings"] if each["topic"] not in MACHINE_TOPICS]
            return {each["topic"] for each in found} == set(topics)

        try:
            wait_until(are_expected, f"only the findings {topics}")
        except AssertionError as failure:
            failure.add_note(str(found))
            raise
        return found

    def placement_metrics(self):
        texts = [scraped(node) for node in self.cluster.running()]
        return "".join(text for text in texts if "\ntroupe_directory_leader 1" in text)

    def test_a_cluster_grows_is_inspected_and_shrinks(self):
        cluster = self.begin(3)
        self.assertIn("placement is disabled", cluster.ctl("placement", "show"))
        self.assertIn("placement enable", self.rejected("node", "drain", 3))
        self.assertIn("placement enable", self.rejected("placement", "pause"))
        self.wait_findings()
        self.assertEqual(cluster.ctl("placement", "enable", "--repair-after", "10min"),
                         "placement is running: 3 replicas per group, repair after 10 min\n")
        self.assertIn("repair after 10 min", cluster.ctl("placement", "enable"))
        cluster.wait_converged()
        self.assertIn("add a node", self.rejected("member", "remove", 3))
        self.assertFalse(any(node["draining"] for node in cluster.placement()["nodes"]))
        cluster.ctl("member", "add", 9, f"127.0.0.1:{free_port()}")
        self.assertRegex(cluster.ctl("placement", "show"), r"\n +9 .* (joining|down)\n")
        cluster.ctl("member", "remove", 9)
        self.assertIn("group move", self.rejected("member", "demote", 3))

        cluster.ctl("placement", "pause")
        self.wait_findings("placement")
        new = cluster.join(zone="a")
        self.assertIn("waiting: placement is paused", cluster.ctl("placement", "plan"))
        self.assertIn("placement resume", cluster.ctl("member", "add", new.id, new.peer_address))
        self.check_a_node_without_shards(new)

        self.assertIn("not a voter", self.rejected("group", "move", "bank:0", "--from=4", "--to=1"))
        self.assertIn("not moving", self.rejected("group", "move", "bank:0", "--cancel"))
        cluster.ctl("group", "move", "bank:0", "--from", 2, "--to", 4)
        cluster.wait_converged()
        self.assertRegex(cluster.ctl("placement", "show"), r"bank:0 +1,3,4 .* one zone has a maj")
        self.wait_findings("placement", "zone")
        wait_until(lambda: '_groups{fault="zone_majority"} 1' in self.placement_metrics(), "metric")
        cluster.ctl("placement", "resume")

        self.assertRegex(cluster.ctl("node", "drain", 1), r"node 1 is drained\n$")
        self.assertTrue(all(1 not in group["voters"] and group["leader"] != 1
                            for group in cluster.placement()["groups"]))
        self.wait_findings()
        self.assertRegex(cluster.ctl("member", "remove", 1), r"removed node 1\n$")
        self.assertRegex(cluster.ctl("member", "remove", 1), r"removed node 1\n$")
        cluster.node(1).kill()
        self.assertEqual([node["id"] for node in cluster.wait_converged()["nodes"]], [2, 3, 4])
        self.wait_findings()
        self.assert_no_account_lost()

    def check_a_node_without_shards(self, node):
        cluster, alone = self.cluster, node.http_address
        others = f"{alone},{cluster.running_endpoints()}"
        shards = [f"bank:{number}" for number in range(SHARDS)]
        listed = cluster.ctl_json("group", "list", at=alone)["groups"]
        self.assertEqual([each["name"] for each in listed if each["role"] == "elsewhere"], shards)
        self.assertRegex(cluster.ctl("status", at=alone), rf"\nbank +{SHARDS} +\d\n")
        wait_until(lambda: cluster.try_ctl("status", "--check", at=alone).returncode == 0, "health")
        self.assertIn("nodes 1, 2, 3", self.rejected("group", "show", "bank:1", at=alone))
        self.assertEqual(cluster.ctl_json("group", "show", "bank:1", at=others)["app"], "bank")
        self.assertNotIn("bank:", cluster.ctl("member", "list"))
        self.assertIn("bank:1", cluster.ctl("member", "list", "--group", "bank:1", at=others))
        self.assertRegex(cluster.ctl("app", "list", at=alone), rf"bank +1 +{len(ACCOUNTS)} ")
        top = cluster.ctl("top", "--interval", 0.1, "--screens", 1, "--groups", 2)
        self.assertRegex(top, r"LEADER\n.*\n.*\nand \d+ more")
        cluster.ctl("group", "pin", "bank", 1, at=alone)
        wait_until(lambda: all(cluster.node(1).group(shard)["version"]["pinned"] == 1
                               for shard in shards), "the pins")
        to = cluster.shard_groups()["bank:1"]["leader"] % 3 + 1
        cluster.ctl("leader", "transfer", "bank:1", "--to", to, at=alone)
        wait_until(lambda: cluster.shard_groups()["bank:1"]["leader"] == to, "the transfer")
        self.wait_findings("placement")

    def test_a_lost_disk_is_diagnosed_and_replaced(self):
        cluster = self.begin(3)
        cluster.enable_placement()
        cluster.wait_converged()
        wait_until(lambda: cluster.try_ctl("node", "can-stop", 1).returncode == 0, "a safe stop")
        lost = cluster.node(3)
        lost.kill()
        self.wait_findings("member", "replica")
        self.assertRegex(self.rejected("node", "can-stop", 1), r"bank:0.*no majority")
        self.assertTrue(cluster.ctl_json("node", "can-stop", 3)["can_stop"])
        self.assertRegex(cluster.ctl("placement", "show"), r"\n +3 .* down\n")
        self.assertIn("node 3 is down", cluster.ctl("placement", "plan"))
        self.assertIn('node_state{node="3",state="down"} 1', self.placement_metrics())

        lost.lose_data()
        lost.start("--join")
        wait_until(lambda: lost.get_json("/health/live"), "the empty node")
        cluster.ctl("placement", "pause", at=cluster.node(1).http_address)
        self.assertIn("troupectl placement resume", self.rejected("member", "replace", 3))
        self.assertFalse(any(node["draining"] for node in cluster.placement()["nodes"]))
        cluster.ctl("placement", "resume", at=cluster.node(1).http_address)
        cluster.ctl("member", "replace", 3, at=f"{lost.http_address},{cluster.endpoints()}")
        cluster.wait_converged(lambda shown: all(group["voters"] == [1, 2, 3]
                                                 for group in shown["groups"]))
        self.wait_findings()
        self.assert_no_account_lost()

        cluster.node(1).kill()
        cluster.node(2).kill()
        wait_until(lambda: b"out of date" in cluster.try_ctl("placement", "show").stderr, "warning")
        self.wait_findings("not ready", "not examined", "directory")

    def test_a_node_without_the_app_is_reported_and_sends_callers_elsewhere(self):
        cluster = self.begin(1)
        cluster.enable_placement()
        first, new = cluster.node(1), cluster.add_node()
        new.prefix.append("BANK_SHARDS=0")
        cluster.admit(new)
        with contextlib.closing(new.client()) as client:
            for method, target in (("POST", "/actors/v1/bank/account/a/balance"),
                                   ("GET", "/actors/v1/bank/openapi.json"),
                                   ("GET", "/admin/v1/apps/bank/dead-letters")):
                answer = client.request(method, target)
                self.assertEqual((answer.status, answer.json()["retriable"]), (503, True), target)
            self.assertEqual(client.request("GET", "/actors/v1/bnak/openapi.json").status, 404)
        both = f"{new.http_address},{first.http_address}"
        balance = cluster.ctl("actor", "call", "bank", "account", ACCOUNTS[0], "balance", at=both)
        self.assertEqual(balance.strip(), "7")
        self.assertIn("app bank is missing from the program of node 2", self.rejected("doctor"))

    def test_a_drain_can_be_cancelled_and_an_app_removed(self):
        cluster = self.begin(4)
        cluster.enable_placement()
        cluster.wait_settled()
        self.assertTrue(cluster.ctl_json("node", "drain", 2, "--no-wait")["draining"])
        self.assertRegex(cluster.ctl("placement", "show"), r"\n +2 .* up, draining\n")
        cluster.ctl("node", "drain", 2, "--cancel")
        self.assertNotIn("draining\n", cluster.ctl("placement", "show"))

        self.assertIn("still adds it", self.rejected("app", "remove", "bank"))
        # Replicas that the drain has moved must return, because node 2 is alone in its zone.
        cluster.wait_converged(lambda shown: all(2 in group["voters"] for group in shown["groups"]))
        cluster.kill_all()
        for node in cluster.nodes:
            node.prefix.append("BANK_SHARDS=0")
        Cluster.start(cluster)
        finding, = self.wait_findings("unregistered")
        cluster.ctl(*re.search("troupectl (app remove.*)", finding["remedy"])[1].split())
        self.assertEqual(cluster.shard_groups(), {})
        self.wait_findings()

    def test_invalid_requests_are_rejected_and_change_nothing(self):
        cluster = self.cluster = self.enterContext(ShardedCluster(1, 2))
        cluster.start()
        for arguments in ("placement enable --replicas 4", "placement enable --repair-after 300",
                          "node drain 0", "node drain 1 --cancel --no-wait", "group move bank:0",
                          "group move bank:0 --from 1", "group move kv --voters 1 --cancel"):
            self.rejected(*arguments.split(), code=2)
        self.assertIn("no node 9", self.rejected("node", "can-stop", 9))
        self.assertIn("no majority", self.rejected("node", "can-stop", 1))
        for status, line, body in (
                (400, "POST placement/enable", '{"replicas":4294967299}'),
                (400, "POST placement/enable", '{"replica":5}'),
                (400, "POST placement/enable", '{"repair_after_ms":-1}'),
                (400, "POST placement/enable", "["),
                (400, "GET placement?consistency=some", None),
                (400, "POST nodes/x/drain", None),
                (404, "GET nodes/9/drain", None),
                (400, "PUT nodes/2", '{"address":7}'),
                (400, "POST groups/bank:0/move", '{"voters":[1,1]}'),
                (400, "POST groups/bank:0/move", '{"from":1,"to":"2"}'),
                (422, "POST groups/bank:0/move", '{"from":1,"to":2}'),
                (404, "POST groups/none/move", '{"voters":[1]}'),
                (404, "DELETE apps/none", None)):
            method, path = line.split()
            reply = request(cluster.nodes[0], method, "/admin/v1/" + path, body)
            self.assertEqual(reply.status, status, (line, body, reply.body))
        self.assertEqual(cluster.placement()["mode"], "disabled")

    def test_only_administrators_see_and_change_placement(self):
        cluster = self.enterContext(Cluster(1, AUTH))
        cluster.start()
        node, = cluster.nodes
        ask(node, "POST", "/nacos/v1/auth/users/admin", "password=secret")
        admin = wait_until(lambda: log_in(node, "nacos", "secret"), "the administrator")
        ask(node, "POST", "/nacos/v1/auth/users", "username=ann&password=other", accessToken=admin)
        user = wait_until(lambda: log_in(node, "ann", "other"), "the user")
        for line in ("GET placement", "GET placement/plan", "POST placement/enable",
                     "GET nodes/1/can-stop", "POST nodes/1/drain", "DELETE nodes/1",
                     "POST groups/kv/move", "DELETE apps/bank"):
            method, path = line.split()
            reply = ask(node, method, "/admin/v1/" + path, accessToken=user)
            self.assertEqual(reply.status, 403, line)
        shown = ctl(node.http_address, "--token", admin, "placement", "show")
        self.assertIn(b"placement is disabled", shown.stdout)

    def test_can_stop_works_without_placement(self):
        cluster = self.enterContext(Cluster(3))
        cluster.start()

        def can_stop(node_id):
            return ctl(cluster.endpoints(), "node", "can-stop", str(node_id))

        wait_until(lambda: can_stop(1).returncode == 0, "a safe stop")
        cluster.nodes[2].kill()
        wait_until(lambda: b"no majority" in can_stop(1).stdout, "the refusal")
        wait_until(lambda: can_stop(3).returncode == 0, "a safe stop of the dead node")
        self.assertEqual(can_stop(1).returncode, 1)


if __name__ == "__main__":
    unittest.main()
