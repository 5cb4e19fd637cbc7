"""Every command of troupectl, against a real cluster."""

import base64
import hashlib
import subprocess
import unittest
from urllib.parse import quote

from catalogue import switch_off_probes
from cluster import KV, NAMING, Cluster
from ctl import ctl, ctl_json, start_ctl
from waiting import PATIENCE_S, wait_until

INSTANCE = ("--service", "orders", "--ip", "127.0.0.1", "--port", "3306")


class CtlTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster()
        cls.addClassCleanup(cls.cluster.__exit__, None)
        cls.cluster.start()
        switch_off_probes(cls.cluster.nodes[0])
        cls.endpoints = cls.cluster.endpoints()

    def run_ctl(self, *arguments, code=0, stdin=b""):
        """What a command prints, once it ended with `code`."""
        done = ctl(self.endpoints, *arguments, stdin=stdin)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        if code != 0:
            self.assertTrue(done.stderr.startswith(b"troupectl: "), done.stderr)
        return done.stdout

    def json(self, *arguments):
        return ctl_json(self.endpoints, *arguments)

    def test_status(self):
        lines = self.run_ctl("status").decode().splitlines()
        self.assertTrue(lines[0].startswith("ENDPOINT"))
        self.assertEqual(sum(line.endswith("ready") for line in lines), 3)
        self.run_ctl("status", "--check")
        status = self.json("status")
        self.assertEqual([node["node"]["id"] for node in status["nodes"]], [1, 2, 3])

    def test_group_list(self):
        names = [group["name"] for group in self.json("group", "list")["groups"]]
        self.assertIn(KV, names)
        self.assertIn(NAMING.encode(), self.run_ctl("group", "list"))

    def test_group_show_has_the_leaders_view(self):
        group = self.json("group", "show", KV)
        self.assertEqual(group["role"], "leader")
        self.assertTrue(all(member["match"] is not None for member in group["members"]))
        self.assertIn(b"MEMBER", self.run_ctl("group", "show", KV))
        self.run_ctl("group", "show", "nowhere", code=1)

    def test_leader_transfer(self):
        for node in self.cluster.nodes[:2]:
            to = str(node.id) if node.id == 1 else node.peer_address
            self.run_ctl("leader", "transfer", KV, "--to", to)
            wait_until(lambda: self.cluster.leader_of(KV) is node, f"{KV} led by {node.id}")
        self.run_ctl("leader", "transfer", KV, "--to", "9", code=1)
        self.run_ctl("leader", "transfer", "nowhere", "--to", "1", code=1)

    def test_kv_put_get_delete(self):
        version = self.json("kv", "put", "a/b", "first")["version"]
        self.assertEqual(self.run_ctl("kv", "get", "a/b"), b"first")
        self.assertEqual(self.json("kv", "get", "a/b"),
                         {"key": "a%2Fb", "version": version,
                          "value": base64.b64encode(b"first").decode()})
        self.assertEqual(self.run_ctl("kv", "delete", "a/b"), b"deleted\n")
        self.assertEqual(self.run_ctl("kv", "delete", "a/b"), b"was absent\n")
        self.run_ctl("kv", "get", "a/b", code=1)

    def test_kv_values_are_bytes(self):
        value = bytes(range(256)) * 1000
        self.run_ctl("kv", "put", "bytes", "-", stdin=value)
        self.assertEqual(self.run_ctl("kv", "get", "bytes"), value)
        self.run_ctl("kv", "put", "empty", "")
        self.assertEqual(self.run_ctl("kv", "get", "empty"), b"")

    def test_kv_conditions(self):
        version = self.json("kv", "put", "c", "1", "--if-absent")["version"]
        self.run_ctl("kv", "put", "c", "2", "--if-absent", code=1)
        self.run_ctl("kv", "put", "c", "2", "--if-version", str(version))
        self.run_ctl("kv", "put", "c", "3", "--if-version", str(version), code=1)
        self.run_ctl("kv", "delete", "c", "--if-version", str(version), code=1)
        self.assertEqual(self.run_ctl("kv", "get", "c"), b"2")

    def test_kv_list(self):
        for i in range(5):
            self.run_ctl("kv", "put", f"list/{i}", f"v{i}")
        lines = self.run_ctl("kv", "list", "--prefix", "list/").decode().splitlines()
        self.assertEqual([line.split()[0] for line in lines[1:]], [f"list/{i}" for i in range(5)])
        items = self.json("kv", "list", "--prefix", "list/", "--limit", "2")["items"]
        self.assertEqual([item["key"] for item in items], ["list%2F0", "list%2F1"])

    def test_all_keys_are_listed_however_many(self):
        keys = [f"many/{i:04}" for i in range(1_203)]
        client = self.cluster.nodes[0].client()
        for key in keys:
            client.request("PUT", f"/kv/v1/{quote(key, safe='')}", "v")
        client.close()
        lines = self.run_ctl("kv", "list", "--prefix", "many/").decode().splitlines()
        self.assertEqual([line.split()[0] for line in lines[1:]], keys)
        items = self.json("kv", "list", "--prefix", "many/")["items"]
        self.assertEqual([item["key"] for item in items], [quote(key, safe="") for key in keys])

    def test_text_is_shown_as_text_and_control_characters_are_not_sent(self):
        self.run_ctl("kv", "put", "配置/一", "值\x1b[2J")
        self.assertIn("配置/一", self.run_ctl("kv", "list", "--prefix", "配置").decode())
        self.assertIn("值\\x1B[2J", self.run_ctl("kv", "list", "--prefix", "配置").decode())

    def test_configurations(self):
        key = ("app.yaml", "--group-name", "shop")
        text = "a: 1\r\nb: 中文".encode()
        self.assertEqual(self.run_ctl("config", "put", *key, stdin=text), b"published\n")
        self.assertEqual(self.run_ctl("config", "get", *key), text)
        shown = self.json("config", "get", *key)
        self.assertEqual((shown["type"], shown["md5"]), ("yaml", hashlib.md5(text).hexdigest()))
        file = self.cluster.nodes[0].directory / "next.yaml"
        file.write_text("a: 2\n", encoding="utf-8-sig")
        of_other = hashlib.md5(b"other").hexdigest()
        self.run_ctl("config", "put", *key, str(file), "--if-match", of_other, code=1)
        self.run_ctl("config", "put", *key, str(file), "--if-match", shown["md5"])
        self.assertEqual(self.run_ctl("config", "get", *key), b"a: 2\n")
        wait_until(lambda: ["shop", "app.yaml", "yaml"] in [
            line.split()[:3] for line in self.run_ctl("config", "list").decode().splitlines()],
            "it is listed")
        changes = wait_until(lambda: self.json("config", "history", *key)["changes"][1:],
                             "both changes are there")
        self.assertEqual(self.run_ctl("config", "history", *key, "--show", changes[0]["id"]), text)
        self.assertEqual(self.run_ctl("config", "delete", *key), b"deleted\n")
        self.run_ctl("config", "put", *key, "--if-match", hashlib.md5(b"a: 2\n").hexdigest(),
                     stdin=text, code=1)
        self.run_ctl("config", "get", *key, code=1)
        self.run_ctl("config", "put", *key, "/nowhere", code=2)

    def test_services(self):
        self.assertEqual(self.run_ctl("service", "add", "stock", "--protect-threshold", "0.5"),
                         b"added\n")
        self.run_ctl("service", "add", "stock", code=1)
        found = wait_until(lambda: self.json("service", "list", "--name", "stock")["services"],
                           "it is listed")
        self.assertEqual((found[0]["name"], found[0]["ipCount"]), ("stock", 0))
        self.assertIn(b"0.5", self.run_ctl("service", "show", "stock"))
        self.assertEqual(self.run_ctl("service", "delete", "stock"), b"deleted\n")
        wait_until(lambda: not self.json("service", "list", "--name", "stock")["services"],
                   "it is gone")

    def test_namespaces(self):
        self.run_ctl("namespace", "add", "dev", "--name", "Development")
        self.run_ctl("namespace", "add", "dev", code=1)
        self.assertIn(b"Development", self.run_ctl("namespace", "list"))
        self.assertIn("public", [line.split()[0] for line in
                                 self.run_ctl("namespace", "list").decode().splitlines()])
        self.run_ctl("namespace", "delete", "dev")
        self.assertNotIn(b"Development", self.run_ctl("namespace", "list"))

    def test_changes_are_watched(self):
        self.run_ctl("kv", "put", "watched", "one")
        watching = start_ctl(self.endpoints, "watch", "key", "watched", "--interval", "0.1",
                             "--changes", "2")
        self.assertIn(b": one", watching.stdout.readline())
        self.run_ctl("kv", "put", "watched", "two")
        self.assertIn(b": two", watching.stdout.readline())
        self.assertEqual(watching.wait(PATIENCE_S), 0)
        watching.stdout.close()
        self.assertIn(b"absent", self.run_ctl("watch", "config", "nowhere", "--changes", "1"))
        self.assertIn(b"no instances",
                      self.run_ctl("watch", "service", "nowhere", "--changes", "1"))

    def test_top_shows_nodes_and_groups(self):
        shown = self.run_ctl("top", "--interval", "0.2", "--screens", "1").decode()
        self.assertEqual(sum(line.endswith(" up") for line in shown.splitlines()), 3)
        self.assertIn(KV, [line.split()[0] for line in shown.splitlines() if line])

    def test_instances(self):
        done = self.run_ctl("instance", "register", *INSTANCE, "--weight", "2.5",
                            "--metadata", "zone=a", "--metadata", "rack=7")
        self.assertEqual(done, b"registered\n")
        listing = ("instance", "list", "--service", "orders")
        found = wait_until(lambda: self.json(*listing)["instances"], "it is listed")
        self.assertEqual((found[0]["ip"], found[0]["port"], found[0]["weight"]),
                         ("127.0.0.1", 3306, 2.5))
        self.assertEqual(found[0]["metadata"], {"zone": "a", "rack": "7"})
        self.assertIn(b"rack=7,zone=a", self.run_ctl(*listing))
        self.assertEqual(self.run_ctl("instance", "deregister", *INSTANCE), b"deregistered\n")
        wait_until(lambda: not self.json(*listing)["instances"], "it is gone")

    def test_a_bad_instance_is_refused(self):
        self.run_ctl("instance", "register", "--service", "@@", "--ip", "127.0.0.1", "--port", "1",
                     code=1)


class DeadEndpointTest(unittest.TestCase):
    def test_commands_work_while_the_first_endpoint_is_dead(self):
        with Cluster() as cluster:
            cluster.start()
            switch_off_probes(cluster.nodes[0])
            cluster.nodes[0].kill()
            endpoints = cluster.endpoints()
            self.assertEqual(ctl(endpoints, "kv", "put", "k", "v").returncode, 0)
            self.assertEqual(ctl(endpoints, "kv", "get", "k").stdout, b"v")
            self.assertEqual(ctl(endpoints, "instance", "register", *INSTANCE).returncode, 0)
            status = ctl(endpoints, "status")
            self.assertEqual(status.returncode, 0)
            self.assertIn(b"unreachable", status.stdout)
            self.assertIn(f"missing: {cluster.nodes[0].http_address}".encode(), status.stdout)
            self.assertEqual(ctl(endpoints, "status", "--check").returncode, 1)
            self.assertEqual(ctl(endpoints, "group", "show", KV).returncode, 0)


class NoQuorumTest(unittest.TestCase):
    def test_the_answer_is_that_there_is_no_leader(self):
        with Cluster() as cluster:
            cluster.start()
            for node in cluster.nodes[:2]:
                node.kill()
            endpoints = cluster.endpoints()
            left = cluster.nodes[2]
            wait_until(lambda: left.group(KV)["leader"] is None, "the last node knows no leader")
            for arguments in (("kv", "put", "k", "v"), ("kv", "get", "k"),
                              ("config", "put", "a", "--type", "text")):
                done = ctl(endpoints, *arguments, stdin=b"text", timeout="3")
                self.assertRegex(done.stderr.decode(), "no leader|no_leader", arguments)
            # It waited for a leader, and surely did not happen.
            self.assertEqual(ctl(endpoints, "kv", "put", "k", "v", timeout="2").returncode, 3)
            self.assertEqual(ctl(endpoints, "status", "--check").returncode, 1)

    def test_reads_of_nacos_data_fail_unless_they_are_local(self):
        reads = {"config get app": b"old", "config list": b"app", "config history app": b"created",
                 "watch config app --changes 1": b"3 bytes", "namespace list": b"shop",
                 "service list": b"orders", "service show orders": b"orders",
                 "instance list --service orders": b"3306", "user list": b"USER",
                 "watch service orders --changes 1": b"3306", "role list": b"ROLE",
                 "permission list": b"ROLE"}
        with Cluster() as cluster:
            cluster.start()
            left = cluster.nodes[2].http_address
            for write in (("config", "put", "app"), ("namespace", "add", "shop"),
                          ("instance", "register", *INSTANCE)):
                self.assertEqual(ctl(cluster.endpoints(), *write, stdin=b"old").returncode, 0)
            for read, expected in reads.items():
                self.assertIn(expected, ctl(left, *read.split()).stdout, read)
            for node in cluster.nodes[:2]:
                node.kill()
            for read, expected in reads.items():
                with self.subTest(read):
                    # Errors and data share a pipe, because a watch outlasts an outage.
                    with start_ctl(left, "--timeout", "1", *read.split(),
                                   stderr=subprocess.STDOUT) as running:
                        try:
                            self.assertRegex(running.stdout.readline(), b"^troupectl: ")
                            if not read.startswith("watch"):
                                self.assertEqual(running.wait(PATIENCE_S), 3)
                        finally:
                            running.kill()
                    self.assertIn(expected, ctl(left, *read.split(), "--local").stdout)


if __name__ == "__main__":
    unittest.main()
