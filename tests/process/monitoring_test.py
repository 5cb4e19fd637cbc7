"""One Prometheus scrapes several clusters with the job in deploy/, and no alert rule, panel or
autoscaler mixes them.

Debian's Prometheus is built without Kubernetes discovery, so static targets carry the labels that
it would find.
"""

import json
import re
import unittest

from app_metrics_test import app_series
from cluster import TAKES_NO_SHARE, Cluster
from levels import wait_for_level
from metrics_test import ALERTS, DEPLOY, dashboard_expressions
from minimal_worker import described
from prometheus import Prometheus
from scripted_worker import ScriptedWorker
from tls_files import secure
from waiting import wait_until

JOB = (DEPLOY / "prometheus" / "kubernetes.yml").read_text()
PLAIN_JOB = re.sub(r" +(scheme|tls_config):.*\n", "", JOB)
MANIFEST = (DEPLOY / "kubernetes" / "troupe.yml").read_text()
POD_LABELS = re.search(r"template:\s+metadata: {labels: ({.*?})}", MANIFEST)[1]
PORT_NAME = re.search(r"{name: (\w+), containerPort: 8101}", MANIFEST)[1]
WORKERS = (DEPLOY / "kubernetes" / "workers.yml").read_text()
AUTOSCALER = re.search(r"query: (.*)", WORKERS)[1]
VARIABLES = json.loads((DEPLOY / "grafana" / "troupe.json").read_text())["templating"]["list"]
SELECTOR = re.compile(r"\b((?:troupe|process)_\w+|up)\b(?:{(.*?)})?", re.S)
THRESHOLD = re.compile(r" (>|==) [\d.]+( \* \d+)?")
POLL_S = 0.2

# The labels that identify a cluster. For each, two of these clusters differ only in that label.
DEFAULT = {"job": "troupe", "cluster": "", "namespace": "default"}
STAGING = {"job": "troupe", "cluster": "", "namespace": "staging"}
UNLABELLED = {"job": "troupe", "cluster": "", "namespace": ""}
NAMED = {"job": "troupe", "cluster": "east", "namespace": ""}
OTHER_JOB = {"job": "other", "cluster": "", "namespace": ""}


def pod_target(node, namespace, name="troupe-0", **changed):
    """What Kubernetes discovery reports for a pod of the StatefulSet."""
    found = {"name": name, "container_port_name": PORT_NAME,
             **{f"label_{key}": value for key, value in re.findall(r"(\w+): (\w+)", POD_LABELS)},
             **changed}
    return {"targets": [node.http_address],
            "labels": {"__meta_kubernetes_namespace": namespace,
                       **{f"__meta_kubernetes_pod_{key}": value for key, value in found.items()}}}


def job_with(targets, job=PLAIN_JOB):
    job, count = re.subn(r"kubernetes_sd_configs:\n +- role: pod",
                         f"static_configs: {json.dumps(targets)}", job)
    assert count == 1
    return job


def alert_expressions():
    rules = re.findall(r"- alert: (\w+)\n +expr: >?(.*?)\n +(?:for|labels):", ALERTS.read_text(),
                       re.S)
    assert len(rules) == ALERTS.read_text().count("- alert:")
    return dict(rules)


def restricted(expression, cluster):
    """The expression as a Prometheus that scrapes only this cluster would evaluate it."""
    matchers = ",".join(f'{label}="{value}"' for label, value in cluster.items())
    return SELECTOR.sub(lambda found: f"{found[1]}{{{matchers},{found[2] or ''}}}", expression)


def interpolated(expression, cluster):
    """As Grafana sends it. A variable for a label that no series has is empty."""
    values = {**cluster, "instance": ".*", "__rate_interval": "1m"}
    return re.sub(r"\$(\w+)", lambda found: values[found[1]], expression)


def identity(labels):
    return {label: labels.get(label, "") for label in DEFAULT}


def add_demand(cluster, app, actors):
    """Registers an app whose worker takes no turn, and sends a command to that many actors."""
    def is_reported():
        series = f'worker_demand{{app="{app}",type="Counter"}}'
        values = [found[series] for found in map(app_series, cluster.nodes) if series in found]
        return values and sum(values) == actors

    ScriptedWorker(cluster.nodes[0], app, "worker", described())
    client = cluster.nodes[0].client()
    for key in range(actors):
        sent = client.request("POST", f"/actors/v1/{app}/Counter/{key}/add", '{"by":1}',
                              {"Prefer": "respond-async"})
        assert sent.status == 202, sent.body
    client.close()
    wait_until(is_reported, f"the demand of {app}", poll_s=POLL_S)


def complete_moment(prometheus, targets):
    """A time whose samples no longer change, and at which all targets are up and have a rate."""
    for _, moment in prometheus.query("min(timestamp(up))"):
        if len(prometheus.query("up == 1 and sum_over_time(up[1m]) > 1", time=moment)) >= targets:
            return moment
    return None


class SeveralClustersTest(unittest.TestCase):
    CLUSTERS = (DEFAULT, STAGING, UNLABELLED, NAMED, OTHER_JOB)

    @classmethod
    def setUpClass(cls):
        busy, quiet = (cls.enterClassContext(Cluster(size, TAKES_NO_SHARE)) for size in (2, 1))
        for cluster, demands in ((busy, {"shop": 7, "idle": 0}), (quiet, {"shop": 2})):
            cluster.start()
            wait_for_level(cluster.nodes)
            for app, actors in demands.items():
                add_demand(cluster, app, actors)
        first, second, single = *busy.nodes, *quiet.nodes
        pods = [pod_target(first, "default"), pod_target(second, "default", "troupe-1"),
                pod_target(single, "staging"),
                pod_target(single, "default", "shop-worker", label_app="shop-worker"),
                pod_target(single, "default", "sidecar", container_port_name="proxy")]
        # Many jobs copy the pod's labels, which must not replace those of the metrics.
        for pod in pods:
            pod["labels"]["app"] = "troupe"
        # The quiet cluster also stands for those outside Kubernetes.
        machines = {"job_name": "machines", "static_configs": [
            {"targets": [single.http_address], "labels": each}
            for each in (UNLABELLED, NAMED, OTHER_JOB)]}
        cls.prometheus = cls.enterClassContext(
            Prometheus(f"{job_with(pods)}  - {json.dumps(machines)}\n"))
        # All queries are for one moment, so that their results are comparable.
        cls.time = wait_until(lambda: complete_moment(cls.prometheus, 6), "scrapes", poll_s=POLL_S)

    def query(self, expression):
        return self.prometheus.query(expression, time=self.time)

    def with_results(self, expression):
        """The same aggregations and joins, but with a result for a healthy cluster: without
        thresholds, and with another metric in place of one that has no series."""
        def existing(found):
            matchers = re.findall(r'\w+[=!~]+".*?"', found[2] or "")
            of_nodes = [each for each in matchers if re.match("job|cluster|namespace|inst", each)]
            has_series = self.query(f"{found[1]}{{{','.join(set(matchers) - set(of_nodes))}}}")
            return found[0] if has_series else f"troupe_time_seconds{{{','.join(of_nodes)}}}"
        return SELECTOR.sub(existing, THRESHOLD.sub("", expression))

    def assert_same(self, results, expected):
        """Apart from rounding, because the order of a sum's terms may vary."""
        self.assertTrue(expected)
        self.assertCountEqual(*([(labels, f"{float(value):.6g}") for labels, value in each]
                                for each in (results, expected)))

    def test_the_job_scrapes_only_the_http_port_of_troupes_pods(self):
        targets = self.prometheus.request("/api/v1/targets?scrapePool=troupe").json()["data"]
        self.assertCountEqual(
            [(each["labels"]["namespace"], each["labels"]["instance"])
             for each in targets["activeTargets"]],
            [("default", "troupe-0"), ("default", "troupe-1"), ("staging", "troupe-0")])

    def test_each_alert_rule_names_its_cluster_and_ignores_the_others(self):
        for name, expression in alert_expressions().items():
            expression = self.with_results(expression)
            for cluster in self.CLUSTERS:
                if cluster is OTHER_JOB and 'job="troupe"' in expression:
                    continue
                with self.subTest(name, **cluster):
                    self.assert_same([each for each in self.query(expression)
                                      if identity(each[0]) == cluster],
                                     self.query(restricted(expression, cluster)))

    def test_each_panel_and_the_list_of_nodes_show_only_the_selected_cluster(self):
        nodes = next(each for each in VARIABLES if each["name"] == "instance")["query"]["query"]
        for template in (*dashboard_expressions(), SELECTOR.search(nodes)[0]):
            for cluster in self.CLUSTERS:
                with self.subTest(template, **cluster):
                    expression = self.with_results(interpolated(template, cluster))
                    self.assert_same(self.query(expression),
                                     self.query(restricted(expression, cluster)))
            # Equal results can hide a missing filter, as in a maximum of zeros.
            with self.subTest(template):
                for _, matchers in SELECTOR.findall(template):
                    for label in DEFAULT:
                        self.assertIn(f'{label}="${label}"', matchers)

    def test_the_dashboards_variables_offer_each_cluster(self):
        for cluster in self.CLUSTERS:
            chosen = {}
            for variable in (each for each in VARIABLES if each["name"] in cluster):
                selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)",
                                               variable["query"]["query"]).groups()
                self.assertIn(cluster[label], [labels.get(label, "") for labels, _
                                               in self.query(interpolated(selector, chosen))])
                chosen[variable["name"]] = cluster[label]
            self.assertEqual(chosen, cluster)

    def autoscaler(self, *replacements):
        """The values for KEDA, which fails unless there is exactly one."""
        expression = AUTOSCALER
        for old, new in replacements:
            expression = expression.replace(old, new)
        return sorted(value for _, value in self.query(expression))

    def test_the_autoscaler_gets_the_demand_of_its_app_in_its_namespace(self):
        in_kubernetes = ("{", '{namespace!="",')
        self.assertEqual(self.autoscaler(in_kubernetes), ["7"])
        self.assertEqual(self.autoscaler(in_kubernetes, ("default", "staging")), ["2"])
        self.assertEqual(self.autoscaler(in_kubernetes, ("shop", "idle")), ["0"])

    def test_the_autoscaler_works_with_a_job_that_adds_no_labels(self):
        self.assertEqual(self.query(restricted(AUTOSCALER, UNLABELLED))[0][1], "2")

    def test_the_autoscaler_fails_if_it_finds_no_cluster_or_several(self):
        self.assertEqual(self.autoscaler(), ["2", "2", "2", "7"])
        self.assertEqual(self.autoscaler(("shop", "absent")), [])
        self.assertIn('\n        ignoreNullValues: "false"\n', WORKERS)


class ScrapeSettingsTest(unittest.TestCase):
    def test_the_pod_monitor_selects_the_pods_and_names_the_job_troupe(self):
        monitor = (DEPLOY / "kubernetes" / "pod-monitor.yml").read_text()
        self.assertIn(f"matchLabels: {POD_LABELS}", monitor)
        self.assertRegex(POD_LABELS, re.search(r"jobLabel: (\S+)", monitor)[1] + ": troupe")
        self.assertIn(f"- port: {PORT_NAME}\n", monitor)

    def test_the_jobs_settings_for_tls_verify_a_pods_certificate(self):
        with Cluster(1) as cluster:
            node, = cluster.nodes
            authority = secure(cluster)
            for file in authority.files_of(node.id):
                file.unlink()
            # As in deploy/kubernetes/README.md, it has the Service's name and not the address.
            authority.issue("1=localhost,troupe")
            authority.equip(node)
            node.members = f"1=localhost:{node.peer_port}"
            node.tls.check_hostname = False
            cluster.start()
            job = re.sub(r"/\S+/authority.pem", str(authority.file), JOB)
            with Prometheus(job_with([pod_target(node, "default")], job)) as prometheus:
                wait_until(lambda: prometheus.query("up == 1"), "a scrape", poll_s=POLL_S)


if __name__ == "__main__":
    unittest.main()
