"""Nodes serve the metrics that deploy/ queries, and promtool accepts the queries."""

import json
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

from cluster import GRPC_OFFSET, Cluster
from ctl import ctl
from programs import program
from prometheus import tool
from tls_files import secure
from waiting import wait_until

ROOT = pathlib.Path(__file__).parents[2]
DEPLOY = ROOT / "deploy"
ALERTS = DEPLOY / "prometheus" / "alerts.yml"
NAME = re.compile(r"\b(?:troupe|process)_[a-z_]+\b")
FAMILY = re.compile(r"^# TYPE (\S+) (\S+)$", re.M)
HISTOGRAM = ("_bucket", "_sum", "_count")
PROMTOOL = tool("promtool")


def scraped(node):
    client = node.client()
    text = client.request("GET", "/metrics").body.decode()
    client.close()
    return text


def metric(node, series):
    return float(re.search(f"^{re.escape(series)} (.+)$", scraped(node), re.M)[1])


def served_by(node):
    text = scraped(node)
    names = set()
    for name, kind in FAMILY.findall(text):
        names.update([name + part for part in HISTOGRAM] if kind == "histogram" else [name])
    return names


def dashboard_expressions():
    panels = json.loads((DEPLOY / "grafana" / "troupe.json").read_text())["panels"]
    return [target["expr"] for panel in panels for target in panel["targets"]]


class MetricsTest(unittest.TestCase):
    def test_alerts_and_dashboard_query_only_existing_metrics(self):
        with Cluster(1) as cluster:
            secure(cluster)
            cluster.start()
            names = served_by(cluster.nodes[0])
        with Cluster(1) as cluster:
            cluster.nodes[0].program = program("unruly_app")
            cluster.start()
            node = cluster.nodes[0]
            called = ctl(cluster.endpoints(), "actor", "call", "unruly", "worker", "a", "order",
                         '{"hangs": true}')
            self.assertEqual(called.returncode, 0, called.stderr)
            wait_until(lambda: "troupe_app_overdue_attempts" in served_by(node), "a late attempt")
            names |= served_by(node)
            node.kill()
        expressions = [line for line in ALERTS.read_text().splitlines()
                       if not line.lstrip().startswith("summary:")] + dashboard_expressions()
        asked = {name for each in expressions for name in NAME.findall(each)}
        self.assertGreater(len(asked), 10)
        self.assertEqual(asked - names, set())

    def test_an_apps_fault_is_a_finding_and_alerts_select_only_existing_kinds(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            node.program = program("unruly_app")
            cluster.start()
            series = 'troupe_health_findings{kind="dead_letters",severity="warning"}'
            self.assertEqual(metric(node, series), 0)
            ctl(cluster.endpoints(), "actor", "call", "unruly", "worker", "a", "post", '{"to":"b"}')
            wait_until(lambda: metric(node, series) == 1, "the finding", poll_s=0.5)
            kinds = re.findall(r'^troupe_health_findings{kind="(\w+)"', scraped(node), re.M)
        selected = "|".join(re.findall(r'kind[=!]~?"(.*?)"', ALERTS.read_text()))
        self.assertEqual(set(selected.split("|")) - set(kinds), set())

    def test_prometheus_accepts_the_alerts_and_they_fire_when_they_should(self):
        with tempfile.TemporaryDirectory() as directory:
            for file in (ALERTS, ROOT / "tests" / "deploy" / "alerts_test.yml"):
                shutil.copy(file, directory)
            for what in (["check", "rules", "alerts.yml"], ["test", "rules", "alerts_test.yml"]):
                done = subprocess.run([PROMTOOL, *what], cwd=directory, capture_output=True,
                                      check=False)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_prometheus_accepts_the_dashboard_queries(self):
        rules = [{"record": f"panel_{i}", "expr": each.replace("$__rate_interval", "5m")}
                 for i, each in enumerate(dashboard_expressions())]
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump({"groups": [{"name": "dashboard", "rules": rules}]}, file)
            file.flush()
            done = subprocess.run([PROMTOOL, "check", "rules", file.name], capture_output=True,
                                  check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_time_without_a_leader_grows_until_there_is_one(self):
        series = 'troupe_group_leaderless_seconds{group="kv"}'
        with Cluster(2) as cluster:
            cluster.start()
            leader = cluster.leader_of("kv")
            left = cluster.nodes[leader.id % 2]
            leader.kill()
            wait_until(lambda: metric(left, series) > 0.5, "time without a leader")
            leader.start()
            wait_until(lambda: metric(left, series) == 0, "a leader")

    def test_queues_are_the_documented_ones_and_show_what_waits(self):
        def used(node, queue):
            return metric(node, f'troupe_queue_used{{queue="{queue}"}}')
        page = (ROOT / "docs/reference/metrics.md.in").read_text().split("| queue |")[1]
        column = "".join(re.findall(r"^\| (.*?) \|", page.split("##")[0], re.M))
        with Cluster(2, ("--election-timeout-ms", "10000")) as cluster:
            leader, follower = cluster.nodes
            follower.flags += ["--election-priority", "1"]
            cluster.start()
            cluster.transfer("kv", leader)
            limited = re.findall(r'^troupe_queue_limit{queue="(\w+)"} [1-9]', scraped(leader), re.M)
            self.assertCountEqual(limited, re.findall(r"`(\w+)`", column))
            with socket.create_connection((leader.http_host, leader.http_port + GRPC_OFFSET)):
                wait_until(lambda: used(leader, "grpc_connections") == 1, "the connection")
            wait_until(lambda: used(leader, "grpc_connections") == 0, "its end")
            follower.pause()
            writer = self.enterContext(
                socket.create_connection((leader.http_host, leader.http_port)))
            writer.sendall(b"PUT /kv/v1/k HTTP/1.0\r\nContent-Length: 9000\r\n\r\n" + bytes(9000))
            queues = ("group_request_bytes", "uncommitted_bytes")
            wait_until(lambda: all(used(leader, queue) > 9000 for queue in queues), "the write")
            wait_until(lambda: used(leader, "link_requests") > 0, "a request to the follower")
            follower.process.send_signal(signal.SIGCONT)
            wait_until(lambda: all(used(leader, queue) == 0 for queue in queues), "empty queues")


if __name__ == "__main__":
    unittest.main()
