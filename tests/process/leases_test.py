"""Time, waiting queries, permissions, exact names and zones through HTTP and troupectl, with
examples/leases."""

import concurrent.futures
import json
import re
import unittest

import file_gate
from actor_routes_test import AUTH, request
from cluster import Cluster
from ctl import ctl
from kinds_test import GROUPS, KindsCase
from programs import program
from waiting import wait_until

ACME = "locks:acme"


class LeasesCase(KindsCase):
    def make(self, zones="aaa", flags=()):
        cluster = self.enterContext(Cluster(len(zones), flags))
        for node, zone in zip(cluster.nodes, zones):
            node.program = program("leases")
            node.flags += ["--zone", zone]
        return cluster

    def set_clock(self, node, offset_s):
        library = file_gate.library_of("clock_offset", node.directory)
        node.prefix = ["env", f"LD_PRELOAD={library}", f"CLOCK_OFFSET_S={offset_s}"]

    def await_changes(self, cluster, seen):
        """The changes after the first `seen`, without the log indexes in their cursors."""
        index = "0"
        while True:
            read = json.loads(self.ctl(cluster, "--output", "json", "group", "query", ACME,
                                       "changes", "0", "--after", index))
            if later := read["answer"].splitlines()[seen:]:
                return [re.sub(r"\.\d+", "", line, count=1) for line in later]
            index = read["index"]

    def holder(self, cluster, lock):
        return self.ctl(cluster, "group", "query", ACME, "holder", lock)


class TimeTest(LeasesCase):
    def test_a_leader_whose_clock_is_an_hour_ahead_ends_no_lease_early(self):
        cluster = self.make()
        self.set_clock(cluster.nodes[0], 3600)
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        cluster.transfer(ACME, cluster.nodes[1])
        self.ctl(cluster, "group", "call", ACME, "acquire long ann 1800000")
        cluster.transfer(ACME, cluster.nodes[0])
        cluster.nodes[1].kill()
        self.ctl(cluster, "group", "call", ACME, "acquire short bob 500")
        self.assertEqual(self.await_changes(cluster, 2), ["3 expired short bob"])
        self.assertRegex(self.holder(cluster, "long"), r"^ann \d+$")

    def test_reset_time_lets_leases_end_again_after_all_clocks_were_ahead(self):
        cluster = self.make("a")
        node, = cluster.nodes
        self.set_clock(node, 86400)
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        self.ctl(cluster, "group", "call", ACME, "acquire door ann 1")
        self.await_changes(cluster, 1)
        node.kill()
        self.set_clock(node, 0)
        cluster.start()
        self.assertIn("not troupe::timed", self.ctl(cluster, "group", "reset-time", "kv", code=1))
        self.ctl(cluster, "group", "reset-time", "locks")
        self.ctl(cluster, "group", "call", ACME, "acquire door bob 1")
        self.assertEqual(self.await_changes(cluster, 3), ["4 expired door bob"])

    def test_a_restored_group_ends_the_leases_that_have_passed(self):
        old = self.make("a")
        old.start()
        self.ctl(old, "group", "create", ACME)
        self.ctl(old, "group", "call", ACME, "acquire day ann 86400000")
        token = self.ctl(old, "group", "call", ACME, "acquire week ann 604800000")
        path, _ = self.back_up(old)
        new = self.make()
        for node in new.nodes:
            self.set_clock(node, 3 * 86400)
        new.start()
        self.ctl(new, "restore", path)
        self.assertEqual(self.await_changes(new, 2), ["3 expired day ann"])
        self.assertEqual(self.holder(new, "week"), f"ann {token}")


class RequestsTest(LeasesCase):
    def test_the_feed_rejects_the_cursor_of_a_change_that_a_restore_has_discarded(self):
        cluster = self.make("a")
        cluster.start()
        self.ctl(cluster, "group", "create", ACME)
        self.ctl(cluster, "group", "call", ACME, "acquire saved ann 3600000")
        path, _ = self.back_up(cluster)
        self.ctl(cluster, "group", "call", ACME, "acquire discarded ann 3600000")
        changes = ("group", "query", ACME, "changes")
        saved, discarded = (line.split()[0]
                            for line in self.ctl(cluster, *changes, "0").splitlines())
        self.ctl(cluster, "restore", path, "--group", ACME, "--replace")
        self.ctl(cluster, "group", "call", ACME, "acquire later bob 3600000")
        self.assertIn("does not continue", self.ctl(cluster, *changes, discarded, code=1))
        self.assertRegex(self.ctl(cluster, *changes, saved), r"^2\.\d+ acquired later bob$")

    def test_a_query_waits_and_a_repeated_removal_spares_a_later_group(self):
        cluster = self.make("a")
        cluster.start()
        node, = cluster.nodes
        exact = request(node, "PUT", GROUPS + ACME).json()["exact_name"]
        self.assertEqual(self.ctl(cluster, "group", "id", ACME), exact)
        written = request(node, "POST", f"{GROUPS}{exact}/command", "acquire door ann 3600000")
        query = f"{GROUPS}{exact}/query?text=holder+door"
        index = int(written.headers["Troupe-Index"])
        self.assertEqual(request(node, "GET", f"{query}&after={index - 1}").body,
                         b"ann " + written.body)
        self.assertEqual(request(node, "GET", f"{query}&after=x").status, 400)
        self.ctl(cluster, "group", "query", exact, "holder door", "--after=-1", code=2)
        idle = request(node, "GET", f"{query}&after={index + 100}&timeout_ms=100")
        self.assertEqual(idle.status, 204)

        self.ctl(cluster, "group", "remove", exact)
        self.ctl(cluster, "group", "create", ACME)
        self.assertIn("another ID", self.ctl(cluster, "group", "remove", exact, code=1))
        self.assertEqual(request(node, "GET", query).status, 404)
        self.assertEqual(self.ctl(cluster, "group", "list", "locks"), ACME)

    def sign_up(self):
        cluster = self.make("a", AUTH)
        cluster.start()
        self.ctl(cluster, "user", "first-admin", stdin=b"secret\n")
        admin = ("--token", self.ctl(cluster, "login", "nacos", stdin=b"secret\n"))
        self.ctl(cluster, *admin, "user", "add", "ann", stdin=b"secret\n")
        self.ctl(cluster, *admin, "role", "grant", "service", "ann")
        for group in (ACME, ACME + "2"):
            self.ctl(cluster, *admin, "group", "create", group)
        return cluster, admin, self.ctl(cluster, "login", "ann", stdin=b"secret\n")

    def test_each_action_permits_only_its_own_requests_to_its_own_group(self):
        cluster, admin, token = self.sign_up()
        exact = self.ctl(cluster, *admin, "group", "id", ACME)
        covered = {ACME: True, exact: True, "locks%3Aacme": True, ACME + "2": False,
                   "locks:acm": False, "locks:absent": False, "kv": False}
        routes = (({"command"}, "POST", "/command", "acquire door ann 1000"),
                  ({"query"}, "GET", "/query?text=holder+door", None),
                  ({"query"}, "GET", "/query?text=holder+door&after=0", None),
                  ({"query"}, "POST", "/query?after=0", "holder door"),
                  ({"r", "w", "query"}, "GET", "/id", None), ({"w"}, "PUT", "", None))
        for granted in ("command", "query", "r", "w"):
            self.ctl(cluster, *admin, "permission", "grant", "service", "@group:" + ACME, granted)
            for needed, method, path, body in routes:
                for group, is_covered in covered.items():
                    status = request(cluster.nodes[0], method, GROUPS + group + path, body,
                                     {"Authorization": "Bearer " + token}).status
                    passed = 400 if (method, group) == ("PUT", exact) else 200
                    self.assertEqual(status, passed if is_covered and granted in needed else 403,
                                     (granted, method, group, path))
            for needed, *command in (("command", "call", "acquire door ann 1000"),
                                     ("query", "query", "holder door")):
                for group in (ACME, ACME + "2"):
                    self.ctl(cluster, "--token", token, "group", command[0], group, command[1],
                             code=0 if (group, needed) == (ACME, granted) else 1)
            self.ctl(cluster, *admin, "permission", "revoke", "service", "@group:" + ACME, granted)

    def test_a_query_that_waits_gets_no_data_from_after_its_permission_was_revoked(self):
        cluster, admin, token = self.sign_up()
        permission = ("service", "@group:" + ACME, "query")
        self.ctl(cluster, *admin, "permission", "grant", *permission)

        def query(after):
            return request(cluster.nodes[0], "GET",
                           f"{GROUPS}{ACME}/query?text=holder+door&after={after}&timeout_ms=50000",
                           None, {"Authorization": "Bearer " + token})

        far = int(query(0).headers["Troupe-Index"]) + 10
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(query, far)
            self.ctl(cluster, *admin, "permission", "revoke", *permission)
            for _ in range(11):
                self.ctl(cluster, *admin, "group", "call", ACME, "acquire door bob 3600000")
            self.assertEqual(waiting.result().status, 403)


class ZonesTest(LeasesCase):
    def start_placed(self):
        cluster = self.make(["eu", "eu", "eu", "us", "us"])
        cluster.start()
        self.ctl(cluster, "placement", "enable", "--repair-after", "1s")
        return cluster

    def placed(self, cluster):
        groups = cluster.nodes[0].get_json("/admin/v1/placement")["groups"]
        return next(group for group in groups if group["name"] == ACME)

    def test_a_tenant_stays_in_its_zone_and_doctor_says_what_that_costs(self):
        cluster = self.start_placed()
        self.ctl(cluster, "group", "create", ACME)
        self.ctl(cluster, "group", "call", ACME, "acquire door ann 3600000")
        self.assertIn("the zones are eu, us",
                      self.ctl(cluster, "placement", "kind", "locks", "--zones", "EU", code=1))
        self.ctl(cluster, "placement", "kind", "locks", code=2)
        self.assertEqual(request(cluster.nodes[0], "PUT", "/admin/v1/kinds/locks/placement",
                                 '{"zone":"eu"}').status, 400)
        self.ctl(cluster, "placement", "kind", "locks", "--zones", "eu")
        self.assertIn("kind locks: 3 replicas per group, only in eu",
                      self.ctl(cluster, "placement", "show"))
        wait_until(lambda: not self.placed(cluster)["faults"], "the group is in its zone")
        self.assertEqual(self.placed(cluster)["voters"], [1, 2, 3])
        self.assertIn("must stay in other zones",
                      self.ctl(cluster, "group", "move", ACME, "--from", "1", "--to", "4", code=1))
        path, _ = self.back_up(cluster, "--group", "locks")

        cluster.nodes[2].kill()
        wait_until(lambda: b"no other node is in a zone that the kind allows"
                   in ctl(cluster.nodes[0].http_address, "doctor").stdout, "the finding")
        self.assertEqual(self.placed(cluster)["voters"], [1, 2, 3])
        self.assertRegex(self.holder(cluster, "door"), r"^ann \d+$")
        cluster.kill_all()

        new = self.start_placed()
        self.ctl(new, "restore", path)
        self.assertIn("kind locks: 3 replicas per group, only in eu",
                      self.ctl(new, "placement", "show"))
        self.assertEqual(self.placed(new)["voters"], [1, 2, 3])


if __name__ == "__main__":
    unittest.main()
