"""The groups of a kind, through HTTP and troupectl, with examples/tenants."""

import pathlib
import unittest

import file_gate
from actor_routes_test import AUTH, request
from cluster import Cluster
from ctl import ctl, ctl_json, start_ctl
from programs import program
from waiting import PATIENCE_S, wait_until

GROUPS = "/admin/v1/groups/"
LIST = "/admin/v1/kinds/tenant/groups"


class KindsCase(unittest.TestCase):
    def start(self, size=3, flags=(), placed=False):
        cluster = self.enterContext(Cluster(size, flags))
        for node in cluster.nodes:
            node.program = program("tenants")
        cluster.start()
        if placed:
            self.ctl(cluster, "placement", "enable")
        return cluster

    def ctl(self, cluster, *arguments, code=0, **how):
        done = ctl(",".join(node.http_address for node in cluster.running()), *arguments, **how)
        self.assertEqual(done.returncode, code, done.stderr)
        return (done.stdout if code == 0 else done.stderr).decode().strip()

    def fill(self, cluster, count):
        names = [f"tenant:{number:02}" for number in range(count)]
        for name in names:
            self.assertEqual(request(cluster.nodes[0], "PUT", GROUPS + name).status, 200)
            written = request(cluster.nodes[-1], "POST", f"{GROUPS}{name}/command", name)
            self.assertEqual(written.body, b"1")
        return names

    def assert_filled(self, cluster, names):
        self.assertEqual(self.ctl(cluster, "group", "list", "tenant").split(), names)
        for name in names:
            read = request(cluster.running()[0], "GET", f"{GROUPS}{name}/query")
            self.assertEqual(read.body.decode(), name + "\n")

    def back_up(self, cluster, *more):
        path = str(pathlib.Path(cluster.directory) / "backup")
        return path, self.ctl(cluster, "backup", path, *more)


class SavedLayoutTest(KindsCase):
    def start_in(self, zones):
        cluster = self.enterContext(Cluster(len(zones)))
        for node, zone in zip(cluster.nodes, zones):
            node.program, node.flags = program("tenants"), [*node.flags, "--zone", zone]
        cluster.start()
        self.ctl(cluster, "placement", "enable")
        return cluster

    def layout_in(self, cluster):
        kinds = cluster.nodes[0].get_json("/admin/v1/shard-counts")["kinds"]
        return kinds["tenant"].get("placement")

    def test_a_restore_brings_back_a_kinds_replicas_and_zones_or_says_why_not(self):
        old = self.start_in("abc")
        names = self.fill(old, 1)
        place = ("placement", "kind", "tenant")
        self.ctl(old, *place, "--replicas", "3", "--one-per-zone")
        anywhere = pathlib.Path(self.back_up(old)[0]).rename(f"{old.directory}/anywhere")
        self.ctl(old, *place, "--replicas", "3", "--one-per-zone", "--zones", "a,b,c")
        in_zones, _ = self.back_up(old)
        saved = {"replicas": 3, "zones": ["a", "b", "c"], "one_per_zone": True}

        # A copy of one tenant must not move the others.
        self.ctl(old, *place, "--reset")
        self.ctl(old, "restore", anywhere, "--group", names[0], "--as", "tenant:copy")
        self.assertIsNone(self.layout_in(old))
        self.ctl(old, "group", "remove", "tenant:copy")
        self.ctl(old, "restore", in_zones, "--group", "tenant", "--replace")
        self.assertEqual(self.layout_in(old), saved)
        old.kill_all()

        new = self.start_in("xyz")
        self.assertIn("placement kind tenant --zones", self.ctl(new, "restore", in_zones, code=1))
        self.ctl(new, *place, "--zones", "x,y,z")
        self.ctl(new, "restore", in_zones)
        self.assertEqual(self.layout_in(new), {**saved, "zones": ["x", "y", "z"]})
        new.kill_all()

        small = self.start(1)
        done = ctl(small.endpoints(), "restore", anywhere)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"placement kind tenant --replicas 3 --one-per-zone", done.stderr)
        self.assert_filled(small, names)


class RoutesTest(KindsCase):
    def test_groups_are_created_listed_and_removed(self):
        node = self.start(1).nodes[0]
        for key, is_new in (("b", True), ("a", True), ("acme.example", True), ("a", False)):
            made = request(node, "PUT", f"{GROUPS}tenant%3A{key}").json()
            self.assertEqual(made, {"created": is_new, "id": made["id"],
                                    "exact_name": f"tenant:{key}@{made['id']}"})
        self.assertEqual(node.get_json(LIST + "?limit=2"),
                         {"groups": ["tenant:a", "tenant:acme.example"],
                          "next": "tenant:acme.example"})
        self.assertEqual(node.get_json(LIST + "?after=tenant:acme.example"),
                         {"groups": ["tenant:b"], "next": None})
        self.assertEqual(node.group("tenant:a")["kind"], "tenant")
        self.assertEqual(request(node, "DELETE", GROUPS + "tenant:a").json(), {"removed": True})
        for method, target, body, status in (("DELETE", GROUPS + "tenant:a", None, 404),
                                             ("POST", GROUPS + "tenant:a/command", "x", 404),
                                             ("PUT", GROUPS + "tenant:a%20b", None, 400),
                                             ("PUT", GROUPS + "tenant:c", '{"replicas":5}', 400),
                                             ("PUT", GROUPS + "tenant:c?ifAbsent=1", None, 400),
                                             ("PUT", GROUPS + "other:c", None, 422),
                                             ("GET", LIST + "?limit=0", None, 400)):
            self.assertEqual(request(node, method, target, body).status, status, target)

    def test_a_permission_covers_only_its_keys_and_never_their_data(self):
        cluster = self.start(1, AUTH)
        self.ctl(cluster, "user", "first-admin", stdin=b"secret\n")
        admin = ("--token", self.ctl(cluster, "login", "nacos", stdin=b"secret\n"))
        self.ctl(cluster, *admin, "user", "add", "ann", stdin=b"secret\n")
        self.ctl(cluster, *admin, "role", "grant", "signup", "ann")
        self.ctl(cluster, *admin, "permission", "grant", "signup", "@group:tenant:eu-*", "w")
        ann = ("--token", self.ctl(cluster, "login", "ann", stdin=b"secret\n"))

        self.ctl(cluster, *ann, "group", "create", "tenant:eu-1")
        self.assertIn("lacks the permission w on @group:tenant:us-1",
                      self.ctl(cluster, *ann, "group", "create", "tenant:us-1", code=1))
        self.ctl(cluster, *ann, "group", "list", "tenant", code=1)
        self.ctl(cluster, *ann, "group", "call", "tenant:eu-1", "note", code=1)
        self.ctl(cluster, *ann, "group", "remove", "kv", code=1)
        self.ctl(cluster, *admin, "permission", "grant", "signup", "@group:tenant:*", "r")
        self.assertEqual(self.ctl(cluster, *ann, "group", "list", "tenant"), "tenant:eu-1")
        self.ctl(cluster, *ann, "group", "remove", "tenant:eu-1")

    def test_what_a_person_reads_sums_up_the_kind(self):
        cluster = self.start()
        self.fill(cluster, 40)
        node = cluster.nodes[0]
        for command in (["status", "--check"], ["group", "list"]):
            shown = self.ctl(cluster, *command)
            self.assertRegex(shown, r"tenant +40 +40")
            self.assertNotIn("tenant:", shown)
        self.ctl(cluster, "doctor")
        metrics = request(node, "GET", "/metrics").body.decode()
        self.assertIn('troupe_kind_replicas{kind="tenant"} 40', metrics)
        self.assertNotIn("tenant:", metrics)
        self.assertNotRegex(node.log.read_text(), r"tenant:\d")
        summary = node.get_json("/admin/v1/groups?kinds=summary&with=tenant:07")
        self.assertEqual([each["name"] for each in summary["groups"] if "kind" in each],
                         ["tenant:07"])

        cluster.nodes[1].kill()
        cluster.nodes[2].kill()
        wait_until(lambda: node.get_json("/admin/v1/groups")["kinds"][0]["leaderless"] == 40,
                   "no group has a leader")
        metrics = request(node, "GET", "/metrics").body.decode()
        self.assertEqual(metrics.count('troupe_group_leader_known{group="tenant:'), 16)


class RecoveryTest(KindsCase):
    def test_a_backup_creates_its_groups_in_a_new_cluster(self):
        old = self.start(4, placed=True)
        names = self.fill(old, 20)
        path, shown = self.back_up(old)
        self.assertRegex(shown, r"tenant: 20 groups +- +\d+")
        for placed in (False, True):
            new = self.start(4, placed=placed)
            self.assertIn("every endpoint has these hashes", self.ctl(new, "restore", path))
            self.assert_filled(new, names)
            self.ctl(new, "group", "create", "tenant:later")
            new.kill_all()

    def test_a_group_that_a_restore_creates_issues_no_saved_index_while_it_is_empty(self):
        old = self.start(1)
        name, = self.fill(old, 1)
        saved = old.nodes[0].group(name)["applied"]
        path, _ = self.back_up(old)
        new = self.enterContext(Cluster(1))
        node = new.nodes[0]
        node.program = program("tenants")
        file_gate.prepare(node)
        new.start()
        with file_gate.Gate(node, lambda one: "incoming/plan" in one.path) as gate:
            run = self.enterContext(start_ctl(node.http_address, "restore", "--replace", path))
            self.addCleanup(run.kill)
            wait_until(lambda: not gate.waiting.empty(), "the plan")
            self.assertEqual(request(node, "POST", f"{GROUPS}{name}/command", "early").body, b"1")
            early = node.group(name)["applied"]
        self.assertEqual(run.wait(PATIENCE_S), 0)
        self.assertLess(saved, early)
        self.assertLess(early, node.group(name)["applied"])
        self.assert_filled(new, [name])

    def test_one_tenant_is_saved_and_restored_alone(self):
        cluster = self.start(1)
        names = self.fill(cluster, 3)
        self.assertIn("does not exist",
                      self.ctl(cluster, "backup", "-", "--group", "tenant:9", code=1))
        path, _ = self.back_up(cluster, "--group", "tenant:01", "--group", "tenant:02")
        self.ctl(cluster, "group", "remove", "tenant:01")
        restored = ctl_json(cluster.endpoints(), "restore", path, "--group", "tenant:01")
        self.assertEqual([each["group"] for each in restored["groups"]], ["tenant:01"])
        self.assert_filled(cluster, names)

    def test_old_backups_are_deleted_although_groups_come_and_go(self):
        cluster = self.start(1)
        self.fill(cluster, 3)
        folder = pathlib.Path(cluster.directory) / "backups"
        self.ctl(cluster, "backup", str(folder), "--keep", "1")
        self.ctl(cluster, "group", "remove", "tenant:00")
        self.ctl(cluster, "backup", str(folder), "--keep", "1")
        self.assertEqual(len(list(folder.glob("*.backup"))), 1)

    def test_a_backup_of_one_tenant_does_not_replace_that_of_all(self):
        cluster = self.start(1)
        self.fill(cluster, 2)
        folder = pathlib.Path(cluster.directory) / "backups"
        for group in ("tenant", "tenant:00", "tenant:00"):
            self.ctl(cluster, "backup", str(folder), "--keep", "1", "--group", group)
        self.assertEqual(sorted(path.name[:6] for path in folder.glob("*.backup")),
                         ["000001", "000003"])

    def test_a_rescue_keeps_the_groups_and_not_a_removed_one(self):
        cluster = self.start(placed=True)
        names = self.fill(cluster, 4)
        self.ctl(cluster, "group", "remove", names.pop())
        self.assert_filled(cluster, names)
        cluster.nodes[1].kill()
        cluster.nodes[2].kill()
        self.ctl(cluster, "rescue", "--yes", "--adopt")
        self.assert_filled(cluster, names)

    def test_an_erasure_leaves_nothing_of_a_removed_group(self):
        cluster = self.start()
        self.fill(cluster, 2)
        secret = b"a-secret-note-of-tenant-zero"
        request(cluster.nodes[0], "POST", GROUPS + "tenant:00/command", secret)

        def files_with_secret():
            return [path for node in cluster.nodes for path in node.data.rglob("*")
                    if path.is_file() and secret in path.read_bytes()]

        self.assertNotEqual(files_with_secret(), [])
        self.ctl(cluster, "group", "remove", "tenant:00")
        self.ctl(cluster, "erase")
        cluster.kill_all()
        self.assertEqual(files_with_secret(), [])

    def test_a_kind_that_no_program_adds_is_one_finding_and_can_be_removed(self):
        cluster = self.start(1)
        self.fill(cluster, 20)
        node = cluster.nodes[0]
        node.terminate()  # After a kill, only the kind's processor could apply the last write.
        node.program = program("module_server")
        cluster.start()

        def findings():
            return [each["evidence"] for each in node.get_json("/admin/v1/health")["findings"]
                    if each["kind"] == "unregistered"]

        self.assertEqual(wait_until(findings, "the finding"),
                         ["kind tenant on node 1: the program does not add it"])
        self.assertRegex(self.back_up(cluster)[1], r"tenant: 20 groups")
        self.ctl(cluster, "app", "remove", "tenant", "--yes")
        wait_until(lambda: "unregistered" not in node.get_json("/admin/v1/groups"), "the deletion")


if __name__ == "__main__":
    unittest.main()
