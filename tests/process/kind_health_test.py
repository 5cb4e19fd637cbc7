"""What health, the overview, the metrics and the errors say about a kind's groups.

With TROUPE_SIGN_UP_SECONDS, the tests of a healthy cluster run for that long."""

import concurrent.futures
import itertools
import json
import os
import pathlib
import re
import signal
import time
import unittest

from actor_routes_test import request
from cluster import Cluster
from ctl import ctl
from kinds_test import GROUPS, KindsCase
from metrics_test import ALERTS, dashboard_expressions, metric, scraped
from programs import program
from prometheus import Prometheus
from sign_ups import SignUps
from waiting import wait_until

OVERVIEW = "/admin/v1/overview"
SIGN_UP_SECONDS = float(os.environ.get("TROUPE_SIGN_UP_SECONDS", "8"))
POLL_S = 0.2


def findings(node):
    return node.get_json("/admin/v1/health")["findings"]


def write(node, name, text="note"):
    return request(node, "POST", f"{GROUPS}{name}/command", text).status


def events(node, kind):
    return [event for each in node.get_json("/admin/v1/activity")["nodes"]
            for event in each["events"] if event["kind"] == kind]


class UnrulyCase(KindsCase):
    def start_unruly(self, size):
        cluster = self.enterContext(Cluster(size))
        self.broken = pathlib.Path(cluster.directory) / "broken"
        self.addCleanup(self.broken.unlink, missing_ok=True)
        for node in cluster.nodes:
            node.program = program("unruly_kind")
            node.prefix = [*node.prefix, "env", f"BROKEN={self.broken}"]
        cluster.start()
        self.ctl(cluster, "group", "create", "tenant:a")
        return cluster


class HealthyClusterTest(KindsCase):
    def check_during_sign_ups(self, cluster):
        wait_until(lambda: not findings(cluster.nodes[0]), "a healthy cluster", poll_s=POLL_S)
        end = time.monotonic() + SIGN_UP_SECONDS

        def ask_nodes():
            count = 0
            while time.monotonic() < end:
                node = cluster.nodes[count % len(cluster.nodes)]
                self.assertEqual([each for each in findings(node) if not each["notice"]], [])
                count += 1
                time.sleep(0.02)
            return count

        with SignUps(cluster.nodes, names=40) as tenants, \
                concurrent.futures.ThreadPoolExecutor(1) as pool:
            surveys, rounds = pool.submit(ask_nodes), 0
            while time.monotonic() < end and not surveys.done():
                for command in (["doctor"], ["status", "--check"]):
                    done = ctl(cluster.endpoints(), *command)
                    self.assertEqual(done.returncode, 0, done.stdout.decode())
                rounds += 1
            self.assertGreater(min(surveys.result(), rounds), 0)
            tenants.check(self, bool)
        created, removed = (sum(each["count"] for each in events(cluster.nodes[0], kind))
                            for kind in ("created", "removed"))
        self.assertEqual(created - removed, len(tenants.notes))
        self.assertGreater(removed, 0)
        if "TROUPE_SIGN_UP_SECONDS" in os.environ:
            print(f"{created} created, {removed} removed, {rounds} runs of doctor and of status, "
                  f"{surveys.result()} further surveys")

    def test_sign_ups_and_removals_are_no_fault_without_placement(self):
        self.check_during_sign_ups(self.start())

    def test_a_transfer_of_a_group_on_every_node_fails_no_check(self):
        cluster = self.start()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            checks = pool.submit(
                lambda: [self.ctl(cluster, "status", "--check") for _ in range(40)])
            for target in itertools.cycle("123"):
                if checks.done():
                    break
                request(cluster.nodes[0], "POST", GROUPS + "kv/transfer", f'{{"to":{target}}}')
                time.sleep(0.03)
            checks.result()

    def test_sign_ups_and_removals_are_no_fault_with_placement(self):
        self.check_during_sign_ups(self.start(5, placed=True))


class FactoryTest(UnrulyCase):
    def check_finding(self, name, cause):
        cluster = self.start_unruly(3)
        node = cluster.nodes[0]
        self.broken.touch()
        self.assertNotEqual(request(node, "PUT", f"{GROUPS}{name}?timeout_ms=500").status, 200)
        found, = wait_until(lambda: (all := findings(node)) and "1, 2, 3" in all[0]["evidence"]
                            and all, "a finding", poll_s=POLL_S)
        self.assertEqual((found["kind"], found["group"]), ("not_started", name))
        self.assertIn(cause, found["evidence"])
        self.assertNotIn("network", found["remedy"])
        self.assertEqual(node.get_json(OVERVIEW)["total"]["leaderless"], 1)
        problems = 'troupe_kind_problems{kind="tenant"}'
        self.assertEqual(metric(node, problems), 1)
        self.ctl(cluster, "node", "can-stop", "1")  # to deploy the fix
        self.broken.unlink()
        wait_until(lambda: write(node, name) == 200, "a write", poll_s=POLL_S)
        wait_until(lambda: not findings(node), "no finding", poll_s=POLL_S)
        self.assertEqual(metric(node, problems), 0)
        return node

    def test_a_factory_that_throws_is_named_with_its_exception(self):
        self.check_finding("tenant:throws", "the factory threw an exception: no licence")

    def test_a_factory_that_hangs_is_named(self):
        node = self.check_finding("tenant:hangs", "the factory of tenant:hangs has not returned")
        self.assertRegex(node.log.read_text(errors="replace"),
                         r"the factory of tenant:hangs took \d+ ms")

    def test_doctor_names_the_factory_also_when_it_examines_the_nodes_itself(self):
        cluster = self.start_unruly(1)
        other = self.enterContext(Cluster(1))
        other.start()
        self.broken.touch()
        request(cluster.nodes[0], "PUT", f"{GROUPS}tenant:throws?timeout_ms=500")
        wait_until(lambda: findings(cluster.nodes[0]), "a finding", poll_s=POLL_S)
        done = ctl(f"{cluster.endpoints()},{other.endpoints()}", "doctor")
        self.assertEqual(done.stdout.decode().count("no licence"), 1, done.stdout)

    def test_removing_the_group_ends_the_finding(self):
        cluster = self.start_unruly(1)
        node = cluster.nodes[0]
        self.broken.touch()
        request(node, "PUT", f"{GROUPS}tenant:throws?timeout_ms=500")
        wait_until(lambda: findings(node), "a finding", poll_s=POLL_S)
        self.ctl(cluster, "group", "remove", "tenant:throws")
        wait_until(lambda: not findings(node), "no finding", poll_s=POLL_S)


class OverviewTest(KindsCase):
    def test_it_filters_pages_and_ranks_a_kinds_groups(self):
        cluster = self.start(1)
        node = cluster.nodes[0]
        names = self.fill(cluster, 12)
        page = node.get_json(OVERVIEW + "?of=tenant&contains=:0&offset=8&limit=5")
        self.assertEqual((page["matching"], [each["name"] for each in page["groups"]]),
                         (10, names[8:10]))
        self.assertEqual([(each["replicas"], each["leaders"]) for each in page["nodes"]],
                         [(12, 12)])
        self.assertEqual([(each["name"], each["groups"]) for each in page["kinds"]],
                         [("tenant", 12)])
        self.assertEqual(write(node, "tenant:07", os.urandom(200_000).hex()), 200)

        def busiest():
            self.assertEqual(write(node, "tenant:03"), 200)
            return [each["name"] for each in node.get_json(OVERVIEW + "?of=tenant")["busiest"]]
        wait_until(lambda: busiest() == ["tenant:03"], "only one busy group", poll_s=POLL_S)
        wait_until(lambda: node.get_json(OVERVIEW)["total"]["bytes"] > 400_000, "the large note")
        self.assertRegex(self.ctl(cluster, "group", "list", "tenant", "--largest"),
                         r"^GROUP .*\ntenant:07 +39\d .*(\ntenant:\d+ +\d .*){9}$")
        for query, status in (("of=nothing", 404), ("limit=501", 400), ("only=all", 400),
                              ("offset=-1", 400)):
            self.assertEqual(request(node, "GET", f"{OVERVIEW}?{query}").status, status, query)

    def test_it_follows_the_loss_of_a_node_and_the_repair(self):
        cluster = self.start(4)
        self.ctl(cluster, "placement", "enable", "--repair-after", "2s")
        self.fill(cluster, 16)
        self.ctl(cluster, "placement", "pause")
        node = cluster.nodes[0]

        def tenants():
            return node.get_json(OVERVIEW + "?of=tenant")
        before = wait_until(lambda: (now := tenants())["total"]["moving"] == 0 and now, "no move")
        lost = max(before["nodes"], key=lambda each: each["leaders"])
        node = cluster.nodes[lost["id"] % 4]
        cluster.nodes[lost["id"] - 1].kill()
        during = wait_until(lambda: (now := tenants())["total"]["leaderless"] == 0
                            and now["kinds"][0]["missing_replica"] and now, "new leaders")
        self.assertEqual(during["kinds"][0]["missing_replica"], lost["replicas"])
        self.assertEqual(sum(each["leaders"] for each in during["nodes"]), 16)
        self.assertTrue(any(each.get("pause_ms") for each in events(node, "election")
                            if each["value"] == str(lost["id"])))
        self.assertTrue(findings(node)[0]["remedy"].startswith(f"start node {lost['id']}"))

        self.ctl(cluster, "placement", "resume")
        wait_until(lambda: tenants()["total"]["missing_replica"] == 0, "the repair", poll_s=POLL_S)
        self.assertEqual(tenants()["nodes"][lost["id"] - 1]["replicas"], 0)
        self.assertEqual(sum(each["count"] for each in events(node, "repaired")
                             if each["value"] == "tenant"), lost["replicas"])
        self.assertNotIn("tenant", json.dumps(events(node, "command") + events(node, "move")))


class MetricsTest(UnrulyCase):
    def test_the_counters_outlast_a_group_and_no_series_is_added_for_one(self):
        def series():
            return re.findall(r"^(troupe_(?:kind|group)_\S+) ", scraped(node), re.M)
        cluster = self.start_unruly(1)
        node = cluster.nodes[0]
        before = series()
        for name in ("tenant:b", "tenant:c"):
            self.ctl(cluster, "group", "create", name)
            for text in ("note", "note", "note", "throw"):
                write(node, name, text)
        self.ctl(cluster, "group", "remove", "tenant:b")
        self.assertEqual(series(), before)
        self.assertEqual(metric(node, 'troupe_kind_processor_exceptions_total{kind="tenant"}'), 2)
        committed = 'troupe_kind_committed_entries_total{kind="tenant"}'
        first = metric(node, committed)
        self.assertGreaterEqual(first, 8)
        for _ in range(50):
            write(node, "tenant:c")
        self.assertAlmostEqual(metric(node, committed) - first, 52, delta=3)

    def test_prometheus_raises_an_alert_for_a_tenant_that_throws(self):
        node = self.start_unruly(1).nodes[0]
        job = {"job_name": "troupe", "static_configs": [{"targets": [node.http_address]}]}
        with Prometheus(f"rule_files: {json.dumps([str(ALERTS)])}\n"
                        f"scrape_configs: {json.dumps([job])}\n") as prometheus:
            wait_until(lambda: prometheus.query("troupe_kind_processor_exceptions_total"),
                       "a scrape", poll_s=POLL_S)
            self.assertEqual(prometheus.query('ALERTS{alertstate="firing"}'), [])
            write(node, "tenant:a", "throw")
            (labels, _), = wait_until(lambda: prometheus.query('ALERTS{alertstate="firing"}'),
                                      "an alert", poll_s=POLL_S)
        self.assertEqual((labels["alertname"], labels["kind"]), ("TroupeKindThrows", "tenant"))

    def test_the_dashboard_counts_an_exception_once_although_every_replica_throws_it(self):
        cluster = self.start_unruly(3)
        write(cluster.nodes[0], "tenant:a", "throw")
        name = "troupe_kind_processor_exceptions_total"
        panel, = (each for each in dashboard_expressions() if name in each)
        targets = [node.http_address for node in cluster.nodes]
        job = {"job_name": "troupe", "static_configs": [{"targets": targets}]}
        with Prometheus(f"scrape_configs: {json.dumps([job])}\n") as prometheus:
            wait_until(lambda: len(prometheus.query(f"{name} == 1")) == 3, "scrapes", poll_s=POLL_S)
            totals = prometheus.query(re.sub(r"rate\(.*\]\)", f"{name} > 0", panel))
        self.assertEqual([float(value) for _, value in totals], [1])


class ErrorsTest(UnrulyCase):
    def test_each_slip_gets_its_fix(self):
        cluster = self.start_unruly(1)
        for command, wanted in (("call formless x", "exists, but .*text_form"),
                                ("call mistyped x", "there is no group mistyped$"),
                                ("show tenant", "tenant is a kind"),
                                ("call tenant x", "tenant is a kind"),
                                ("call tenant:new x", "troupectl group create tenant:new"),
                                ("query tenant:new", "troupectl group create tenant:new"),
                                ("show tenant:new", "troupectl group create tenant:new")):
            self.assertRegex(self.ctl(cluster, "group", *command.split(), code=1), wanted)

    def test_a_response_that_the_text_form_cannot_show_is_an_error(self):
        cluster = self.start_unruly(1)
        self.ctl(cluster, "group", "create", "garbled:a")
        self.assertIn("cannot be shown", self.ctl(cluster, "group", "query", "garbled:a", code=1))
        self.assertIn("was applied", self.ctl(cluster, "group", "call", "garbled:a", "x", code=4))

    def test_a_paused_node_gives_no_response_within_the_timeout(self):
        cluster = self.start_unruly(1)
        cluster.nodes[0].process.send_signal(signal.SIGSTOP)
        self.addCleanup(cluster.nodes[0].process.send_signal, signal.SIGCONT)
        self.assertRegex(self.ctl(cluster, "group", "list", code=3, timeout="1"),
                         r"no response within [\d.]+ s")


if __name__ == "__main__":
    unittest.main()
