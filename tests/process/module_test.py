"""The module interface, and a server without Nacos: module_server.cpp."""

import concurrent.futures
import os
import subprocess
import unittest

from cluster import Cluster
from ctl import ctl
from programs import program
from waiting import PATIENCE_S, wait_until

AUTH = ["--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "secret"]


def request(node, method, target, body=None, headers=None):
    client = node.client()
    try:
        return client.request(method, target, body, headers)
    finally:
        client.close()


def run_to_exit(node, *flags, **variables):
    return subprocess.run(node.command(*flags), env=dict(os.environ, **variables), text=True,
                          capture_output=True, timeout=PATIENCE_S, check=False)


class ModuleTest(unittest.TestCase):
    def make(self, size, flags=()):
        self.cluster = self.enterContext(Cluster(size, flags))
        for node in self.cluster.nodes:
            node.program = program("module_server")
        return self.cluster.nodes

    def ctl(self, *arguments, **how):
        done = ctl(self.cluster.endpoints(), *arguments, **how)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def test_a_route_writes_to_a_group_and_the_write_survives_its_leader(self):
        first, *_ = self.make(3)
        self.cluster.start()
        self.cluster.leader_of("notes")
        self.assertEqual(request(first, "PUT", "/shop/note", b"100%").body, b"stored")
        self.cluster.leader_of("notes").kill()
        for node in self.cluster.running():
            self.assertEqual(request(node, "GET", "/shop/note").body, b"100%")

    def test_settings_routes_metrics_pages_and_hooks_take_effect(self):
        node, = self.make(1, ["--greeting", "hi", "--SHELVES=7"])
        self.cluster.start()
        self.assertEqual(request(node, "GET", "/shop/greeting/a%20b?end=%21").body, b"hi a b!")
        self.assertEqual(request(node, "GET", "/shop/greeting/a?end=%2").status, 400)
        self.assertEqual(request(node, "DELETE", "/shop/note").status, 405)
        self.assertEqual(request(node, "GET", "/shop/throw").status, 500)
        foreign = {"Origin": "http://other.example", "Sec-Fetch-Site": "cross-site"}
        self.assertEqual(request(node, "PUT", "/shop/note", b"x", foreign).status, 403)
        metrics = request(node, "GET", "/metrics").body.decode()
        self.assertRegex(metrics, r"(?m)^shop_shelves 7$")
        self.assertRegex(metrics, r"# TYPE shop_greetings_total counter\nshop_greetings_total 1\n")
        self.assertEqual(node.get_json("/console/modules"), {
            "modules": ["shop"], "pages": [{"title": "Orders", "path": "/shop/greeting/console"}]})
        self.assertEqual(node.terminate()[0], 0)
        self.assertRegex(node.log.read_text(), "(?s)shop drains.*shop stops")

        node.start("--closed")
        wait_until(lambda: node.get_json("/health/live"), "the node runs")
        self.assertIn("shop: closed", request(node, "GET", "/health/ready").json()["reasons"])

    def test_help_and_errors_name_the_program_and_its_settings(self):
        node, = self.make(1)
        shown = run_to_exit(node, "--help").stdout
        self.assertRegex(shown, r"(?s)module_server.*--greeting.*hello.*--shelves.*1 to 9")
        for absent in ("trouped", "open-sesame", "--grpc"):
            self.assertNotIn(absent, shown)
        self.assertRegex(run_to_exit(node, "--version").stdout, r"^module_server \(Troupe \d")
        for flags, variables, named in [
                (["--shelves", "10"], {}, "--shelves"), (["--greting", "x"], {}, "--greeting"),
                (["--grpc", "127.0.0.1:1"], {}, "--grpc"),
                ([], {"TROUPE_GREETING": "bye"}, "module shop: --greeting"),
                ([], {"BROKEN": "required"}, "--shop-key")]:
            done = run_to_exit(node, *flags, **variables)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertRegex(done.stderr, f"(?m)^module_server: .*{named}")

    def test_a_faulty_module_stops_the_start_and_is_named(self):
        node, = self.make(1)
        for fault, named in [("setting", "data-dir"), ("reserved", "/kv/v2"),
                             ("duplicate", "/shop/greeting/"), ("metric", "shop shelves"),
                             ("start", "no stock"), ("late", "during setup"),
                             ("late-setting", "during declare")]:
            done = run_to_exit(node, BROKEN=fault)
            self.assertEqual(done.returncode, 3, done.stderr)
            self.assertRegex(done.stderr, f"module shop: .*{named}")
            self.assertEqual("shop stops" in done.stderr, fault != "setting")

    def test_each_route_admits_only_the_users_that_it_declares(self):
        node, = self.make(1, AUTH)
        self.cluster.start()
        self.ctl("user", "first-admin", stdin=b"open-sesame\n")
        admin = self.ctl("login", "nacos", stdin=b"open-sesame\n")
        self.ctl("--token", admin, "user", "add", "ann", stdin=b"her-secret\n")
        user = self.ctl("login", "ann", stdin=b"her-secret\n")

        def statuses(method, target, body=None):
            form = {"Content-Type": "application/x-www-form-urlencoded"}
            return [request(node, method, target, body,
                            {**form, "Authorization": "Bearer " + token} if token else form).status
                    for token in (None, user, admin)]

        self.assertEqual(statuses("GET", "/shop/greeting/x"), [200, 200, 200])
        self.assertEqual(statuses("POST", "/shop/user", b"100%"), [403, 200, 200])
        self.assertEqual(statuses("PUT", "/shop/note", b"100%"), [403, 403, 200])
        seen = request(node, "POST", "/shop/user", b"", {"Authorization": "Bearer " + user})
        self.assertEqual(seen.body, b"ann")
        thrown = request(node, "GET", "/shop/throw", None, {"Authorization": "Bearer " + admin})
        self.assertEqual(thrown.status, 500)
        self.assertNotIn(b"bug", thrown.body)

        self.ctl("--token", admin, "role", "grant", "service", "ann")
        self.ctl("--token", admin, "permission", "grant", "service", "@group:tenant:acme", "query")
        for key, action, status in (("acme", "query", 200), ("acme2", "query", 403),
                                    ("acme", "command", 403), ("acme", "r", 403),
                                    ("*", "query", 403)):
            target = f"/shop/may?resource=@group:tenant:{key}&action={action}"
            self.assertEqual(statuses("GET", target), [403, status, 200], target)

        def held_may(query=""):
            return request(node, "GET", "/shop/held-may" + query, None,
                           {"Authorization": "Bearer " + admin}).body

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            pool.submit(request, node, "GET", "/shop/hold", None,
                        {"Authorization": "Bearer " + user})
            self.assertEqual(wait_until(held_may, "the held request"), b"yes")
            self.ctl("--token", admin, "user", "password", "ann", stdin=b"another\n")
            self.assertEqual(held_may("?release=1"), b"no")

    def test_without_nacos_there_are_no_nacos_groups_or_routes_and_backups_work(self):
        node, = self.make(1)
        self.cluster.start()
        self.assertEqual({group["name"] for group in node.get_json("/admin/v1/groups")["groups"]},
                         {"kv", "nacos_config", "notes"})
        self.assertEqual(request(node, "GET", "/nacos/v1/cs/configs?dataId=a&group=b").status, 404)
        self.assertNotIn(b"nacos_monitor", request(node, "GET", "/metrics").body)
        backup = str(node.directory / "backup")
        self.ctl("kv", "put", "key", "before")
        self.ctl("backup", backup)
        self.ctl("kv", "put", "key", "after")
        self.ctl("restore", "--replace", backup)
        self.assertEqual(self.ctl("kv", "get", "key"), "before")

    def test_a_data_directory_opens_only_with_the_choice_that_created_it(self):
        for creator, other in [("trouped", "module_server"), ("module_server", "trouped")]:
            node, = self.make(1)
            node.program = program(creator)
            self.cluster.start()
            node.terminate()
            node.program = program(other)
            done = run_to_exit(node)
            self.assertEqual(done.returncode, 3, done.stderr)
            self.assertIn("without Nacos", done.stderr)
            self.assertNotIn("--cluster", done.stderr)
            node.program = program(creator)
            self.cluster.start()

    def test_nodes_with_and_without_nacos_reject_each_other(self):
        nodes = self.make(2)
        nodes[0].program = program("trouped")
        for node in nodes:
            node.start()
        for node in nodes:
            wait_until(lambda: "without Nacos" in node.log.read_text(), "the logged rejection")
            self.assertFalse(node.is_ready())


if __name__ == "__main__":
    unittest.main()
