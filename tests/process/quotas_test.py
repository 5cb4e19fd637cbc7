"""Quotas through HTTP and troupectl, in the metrics, and in backups, with examples/tenants."""

import json
import re
import unittest

from actor_routes_test import AUTH, request
from ctl import ctl_json
from kinds_test import GROUPS, KindsCase
from levels import HELD
from waiting import wait_until

KIND = "/admin/v1/kinds/tenant/quota"
KIB = 1024
NOTE = "x" * KIB
INHERITED = {"size_max": "inherit", "write_rate_max": "inherit"}


def write(node, group, note=NOTE):
    return request(node, "POST", f"{GROUPS}{group}/command", note)


class QuotasCase(KindsCase):
    def quota_of(self, cluster, group):
        return cluster.running()[0].get_json(f"{GROUPS}{group}/quota")

    def fill_up(self, node, group):
        """Returns the rejection."""
        for _ in range(100):
            if (answer := write(node, group)).status == 507:
                return answer.json()
        raise AssertionError(f"{group} accepts every write")


class SettingsTest(QuotasCase):
    def test_each_limit_changes_alone_and_a_group_overrides_its_kind(self):
        cluster = self.start(1)
        name, = self.fill(cluster, 1)
        self.ctl(cluster, "placement", "kind", "tenant", "--size-max", "10GiB")
        self.assertIn("size 10.0 GiB, write rate 20.0 MiB/s",
                      self.ctl(cluster, "placement", "kind", "tenant", "--write-rate-max", "20MiB"))
        self.assertIn("size 10.0 GiB", self.ctl(cluster, "placement", "show"))
        self.ctl(cluster, "group", "limit", name, "--write-rate-max", "unlimited")
        self.assertEqual(self.quota_of(cluster, name),
                         {"size_max": 10 << 30, "write_rate_max": None,
                          "own": {"size_max": "inherit", "write_rate_max": "unlimited"}})
        for text, size in (("4096", 4096), ("1.5 gb", 3 << 29), ("512Ki", 512 << 10), ("7B", 7),
                           ("2T", 2 << 40), ("1.1KiB", 1126), ("inherit", 10 << 30)):
            shown = ctl_json(cluster.endpoints(), "group", "limit", name, "--size-max", text)
            self.assertEqual((shown["size_max"], shown["write_rate_max"]), (size, None), text)
        self.assertIn("write rate 1.0 MiB/s (its own)",
                      self.ctl(cluster, "group", "limit", name, "--write-rate-max", "1MB/s"))
        self.assertRegex(self.ctl(cluster, "group", "show", name),
                         r"size +\d+ B of 10.0 GiB \(from its kind\)")

    def test_a_wrong_value_or_name_is_rejected_with_its_cause(self):
        cluster = self.start(1)
        name, = self.fill(cluster, 1)
        for text in ("0", "-1", "ten", "10GiBs", "1MiB/s", "99999999TiB", ""):
            self.assertIn("--size-max",
                          self.ctl(cluster, "group", "limit", name, "--size-max", text, code=2))
        for target, body, status in ((KIND, {}, 400), (KIND, {"size": 1}, 400),
                                     (KIND, {"size_max": 0}, 400), (KIND, {"size_max": -1}, 400),
                                     (KIND, {"size_max": 2**64 - 1}, 400),
                                     (KIND, {"size_max": None}, 400),
                                     (f"{GROUPS}tenant/quota", {"size_max": 1}, 400),
                                     (f"/admin/v1/kinds/{name}/quota", {"size_max": 1}, 400),
                                     ("/admin/v1/kinds/other/quota", {"size_max": 1}, 422),
                                     (f"{GROUPS}tenant:other/quota", {"size_max": 1}, 404)):
            answer = request(cluster.nodes[0], "POST", target, json.dumps(body))
            self.assertEqual(answer.status, status, (target, body))
        self.assertEqual(cluster.nodes[0].get_json(KIND),
                         {"size_max": None, "write_rate_max": None})

    def test_a_cluster_that_can_roll_back_has_no_quotas(self):
        cluster = self.start(1, HELD)
        limit = ("placement", "kind", "tenant", "--size-max", "1GiB")
        self.assertIn("finish-upgrade", self.ctl(cluster, *limit, code=1))
        self.ctl(cluster, "finish-upgrade")
        self.ctl(cluster, *limit)

    def test_only_an_administrator_changes_a_quota(self):
        cluster = self.start(1, AUTH)
        self.ctl(cluster, "user", "first-admin", stdin=b"secret\n")
        admin = ("--token", self.ctl(cluster, "login", "nacos", stdin=b"secret\n"))
        self.ctl(cluster, *admin, "user", "add", "ann", stdin=b"secret\n")
        self.ctl(cluster, *admin, "role", "grant", "owner", "ann")
        for action in ("rw", "command"):
            self.ctl(cluster, *admin, "permission", "grant", "owner", "@group:tenant:*", action)
        ann = ("--token", self.ctl(cluster, "login", "ann", stdin=b"secret\n"))
        self.ctl(cluster, *ann, "group", "create", "tenant:a")
        for name in ("tenant:a", self.ctl(cluster, *ann, "group", "id", "tenant:a")):
            answer = request(cluster.nodes[0], "POST", f"{GROUPS}{name}/quota", '{"size_max":9}',
                             {"Authorization": f"Bearer {ann[1]}"})
            self.assertEqual(answer.status, 403, name)
        self.ctl(cluster, *ann, "placement", "kind", "tenant", "--size-max", "1GiB", code=1)
        self.assertIn("size unlimited", self.ctl(cluster, *admin, "group", "limit", "tenant:a"))


class EnforcementTest(QuotasCase):
    def test_rejections_name_their_limit_and_are_no_failures_of_the_server(self):
        cluster = self.start(1)
        node = cluster.nodes[0]
        full, fast, *others = self.fill(cluster, 30)
        self.ctl(cluster, "placement", "kind", "tenant", "--size-max", "8KiB")
        self.ctl(cluster, "group", "limit", fast, "--write-rate-max", "1")
        rejected = self.fill_up(node, full)
        self.assertEqual((rejected["code"], rejected["reason"]), ("disk_full", "size_quota"))
        self.assertIn("8 KiB", rejected["message"])
        self.assertEqual(write(node, fast).status, 200)
        slowed = write(node, fast)
        self.assertEqual((slowed.status, slowed.json()["reason"]), (429, "rate_quota"))
        self.assertEqual(write(node, others[0]).status, 200)
        size = node.group(full)["quota"]["size"]
        self.assertIn(size, range(8 * KIB, 10 * KIB))
        self.ctl(cluster, "status", "--check")

        metrics = request(node, "GET", "/metrics").body.decode()
        for series in (f'troupe_group_quota_size_bytes{{group="{full}"}} {size}',
                       f'troupe_group_quota_write_rate_max_bytes{{group="{fast}"}} 1',
                       'troupe_kind_quota_full_groups{kind="tenant"} 1',
                       'troupe_kind_quota_rejected_total{kind="tenant",limit="size"} 1',
                       'troupe_kind_quota_rejected_total{kind="tenant",limit="write_rate"} 1'):
            self.assertIn(series, metrics.splitlines())
        self.assertEqual(metrics.count("\ntroupe_group_quota_size_bytes{"), 10)
        outcomes = re.findall(r'/command",outcome="(\w+)"} [1-9]', metrics)
        self.assertEqual(outcomes, ["ok", "refused"])

    def test_a_full_group_stays_full_after_a_move_and_the_loss_of_its_leader(self):
        cluster = self.start(4, placed=True)
        name, = self.fill(cluster, 1)
        self.ctl(cluster, "placement", "kind", "tenant", "--size-max", "8KiB")
        self.ctl(cluster, "placement", "kind", "tenant", "--reset")
        self.fill_up(cluster.nodes[0], name)
        notes = request(cluster.nodes[0], "GET", f"{GROUPS}{name}/query").body

        def placed():
            groups = ctl_json(cluster.endpoints(), "placement", "show")["groups"]
            return next(group for group in groups if group["name"] == name)

        voters = placed()["voters"]
        spare, = (node for node in cluster.nodes if node.id not in voters)
        self.ctl(cluster, "group", "move", name, "--from", str(voters[0]), "--to", str(spare.id))
        wait_until(lambda: (now := placed())["converged"] and now["leader"], "the move")
        wait_until(lambda: spare.group(name)["quota"]["size_exact"], "the new replica's size")
        self.assertGreaterEqual(spare.group(name)["quota"]["size"], 8 * KIB)
        leader = placed()["leader"]
        next(node for node in cluster.nodes if node.id == leader).kill()
        survivor = cluster.running()[0]
        wait_until(lambda: write(survivor, name).status == 507, "a new leader")
        self.assertEqual(request(survivor, "GET", f"{GROUPS}{name}/query").body, notes)


class BackupTest(QuotasCase):
    def test_quotas_return_with_a_whole_backup_one_group_and_a_copy(self):
        old = self.start(1)
        plain, special = self.fill(old, 2)
        self.ctl(old, "placement", "kind", "tenant", "--size-max", "8KiB", "--write-rate-max", "9M")
        self.ctl(old, "group", "limit", special, "--size-max", "4KiB",
                 "--write-rate-max", "unlimited")
        self.fill_up(old.nodes[0], special)
        saved = {name: self.quota_of(old, name) for name in (plain, special)}
        path, _ = self.back_up(old)

        self.ctl(old, "restore", path, "--group", special, "--as", "tenant:copy")
        self.assertEqual(self.quota_of(old, "tenant:copy"), saved[special])
        self.ctl(old, "group", "remove", special)
        self.ctl(old, "restore", path, "--group", special)
        self.assertEqual(self.quota_of(old, special), saved[special])
        self.assertEqual(write(old.nodes[0], special).status, 507)

        # What an operator has set since stays, and one tenant's restore limits no other.
        self.ctl(old, "group", "limit", special, "--size-max", "1GiB")
        self.ctl(old, "placement", "kind", "tenant", "--size-max", "unlimited")
        self.ctl(old, "restore", path, "--group", special, "--replace")
        self.assertEqual(self.quota_of(old, special)["size_max"], 1 << 30)
        self.assertIsNone(self.quota_of(old, plain)["size_max"])
        old.kill_all()

        for selection, names in (((), saved), (("--group", plain), [plain])):
            new = self.start(1)
            self.ctl(new, "restore", path, *selection)
            for name in names:
                self.assertEqual(self.quota_of(new, name), saved[name])
            self.assertEqual(self.quota_of(new, plain)["own"], INHERITED)
            new.kill_all()


if __name__ == "__main__":
    unittest.main()
