"""Makes an operator's mistakes, follows the advice of troupectl doctor literally, and ends with a
clean report and all data."""

import contextlib
import json
import re
import shutil
import subprocess
import unittest

from cluster import Cluster, Node
from ctl import ctl
from faulty_cluster import call, configure, problem, read
from levels import wait_for_level
from operator_cluster import addresses, has_identity, reasons
from processor_crash_test import all_suspended, supervise
from programs import program
from waiting import wait_until

# These depend on the machine that runs the tests.
MACHINE_TOPICS = {"disk", "descriptors", "connections"}
AUTH = ["--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "first-secret"]
# Every other setting must be compared by doctor.
MAY_DIFFER = """config node-id members join begin-incomplete data-dir listen http http-advertise
    grpc http-connections-max client-connections-max insecure-listen election-priority
    quiesce-after-ms disk-stall-max-ms log-entries-max log-mib-max snapshot-mib-per-second
    health-probes-max health-probes-per-host-max push-subscriptions-max tls-certificate tls-key
    tls-public-certificate tls-public-key tls-public-authority zone weight node-log-mib-max
    tls-authority threads client-memory-mib-max log-level log-format log-file help
    http-hosts http-origins auth-identity-previous version""".split()


class DoctorAdviceTest(unittest.TestCase):
    def begin(self, size, flags=(), prepare=lambda node: None):
        self.cluster = self.enterContext(Cluster(size, flags))
        for node in self.cluster.nodes:
            prepare(node)
        self.cluster.start()
        self.token = []
        if flags:
            self.ctl("user", "first-admin", stdin=b"open-sesame\n")
            self.token = ["--token", self.ctl("login", "nacos", stdin=b"open-sesame\n").strip()]
        else:
            wait_until(lambda: all(map(has_identity, self.cluster.nodes)), "a cluster ID")
        self.ctl("kv", "put", "key", "kept")
        for node in self.cluster.nodes:
            self.assertEqual(self.ctl("kv", "get", "key", at=node).strip(), "kept")
        return list(self.cluster.nodes)

    def endpoints(self):
        return ",".join(node.http_address for node in self.cluster.running())

    def ctl(self, *arguments, at=None, **how):
        done = ctl(at.http_address if at else self.endpoints(), *self.token, *arguments, **how)
        self.assertEqual(done.returncode, 0, (arguments, done.stdout, done.stderr))
        return done.stdout.decode()

    def findings(self):
        done = ctl(self.endpoints(), *self.token, "--output", "json", "doctor")
        return [each for each in json.loads(done.stdout)["findings"]
                if each["topic"] not in MACHINE_TOPICS]

    def advice(self, pattern):
        """Waits until the mistake is diagnosed."""
        seen = []

        def matching():
            seen[:] = self.findings()
            return [each for each in seen if re.search(pattern, "{topic}: {fault}".format(**each))]

        try:
            found, = wait_until(matching, pattern)
        except (AssertionError, ValueError) as failed:
            raise AssertionError(seen) from failed
        return found["remedy"]

    def run_command(self, remedy, which=0):
        """Runs one of the troupectl commands in a remedy, as written, apart from the checks."""
        commands = [each for each in re.findall(r"troupectl ([^;,]+)", remedy)
                    if not re.match("status|group (show|list)", each)]
        self.ctl(*commands[which].split(), stdin=b"yes\n")

    def start(self, node):
        node.start()
        wait_until(lambda: node.get_json("/health/live"), f"node {node.id} runs")

    def restart(self, node, flags):
        node.terminate()
        node.flags = flags
        self.start(node)

    def restart_empty(self, node, remedy):
        self.assertIn("keep its data directory and restart it with a new --data-dir and --join",
                      remedy)
        node.data = node.data.with_name(node.data.name + "-new")
        node.members = addresses(self.cluster.nodes)
        self.restart(node, ["--join"])

    def assert_repaired(self):
        """Checks as soon as the nodes are ready: a repaired fault must not stay in the report."""
        self.cluster.wait_ready(self.cluster.running())
        self.assertEqual(self.findings(), [])
        for node in self.cluster.running():
            self.assertEqual(self.ctl("kv", "get", "key", at=node).strip(), "kept")

    def test_the_nodes_that_a_rescue_gave_up_are_to_be_replaced_and_not_started(self):
        _, *lost = self.begin(3)
        for node in lost:
            node.kill()
        self.ctl("rescue", "--yes")
        done = ctl(self.cluster.endpoints(), "doctor")
        self.assertEqual(done.stdout.count(b"To replace it"), 2, done.stdout)
        self.assertNotIn(b"systemctl start", done.stdout)

    def test_nodes_started_without_join_then_half_added_then_removed(self):
        self.begin(1)
        second, third = self.cluster.add_node(), self.cluster.add_node()
        for node in (second, third):
            node.members, node.flags = addresses(self.cluster.nodes), []
            self.start(node)
        self.run_command(self.advice("not ready: node 2: .*waits to be added"))
        self.ctl("member", "add", "3", third.peer_address, "--group", "kv")
        self.run_command(self.advice("member: node 3 .* is not a member of"))
        self.assert_repaired()

        self.ctl("member", "remove", "3")
        wait_until(lambda: "kv: removed" in reasons(third), "node 3 notices its removal")
        remedy = self.advice("node 3")
        self.restart_empty(third, remedy)
        self.run_command(remedy)
        self.assert_repaired()

    def test_a_node_that_once_ran_alone_is_added(self):
        first, = self.begin(1)
        foreign = self.cluster.add_node()
        foreign.members, foreign.flags = addresses([foreign]), []
        foreign.start()
        wait_until(lambda: has_identity(foreign), "another cluster")
        ctl(first.http_address, "member", "add", "2", foreign.peer_address)
        remedy = self.advice("refused: node 2 at .* another cluster")
        self.assertEqual(len(self.findings()), 1, "there is no advice for node 1")
        self.restart_empty(foreign, remedy)
        self.run_command(remedy, 0)
        self.run_command(remedy, 1)
        self.assert_repaired()

    def test_one_disk_is_lost_and_then_two(self):
        first, second, third = self.begin(3)
        third.kill()
        third.lose_data()
        self.start(third)
        self.cluster.wait_ready([first, second])
        self.run_command(self.advice("refused: node 3 .* does not have the data"))
        self.assert_repaired()

        for node in (second, third):
            node.kill()
        for node in (second, third):
            node.lose_data()
            self.start(node)
        remedy = self.advice("not ready: node 1: .*no leader")
        self.assertNotRegex(json.dumps(self.findings()), "--data-dir|begin-incomplete|replace")
        self.run_command(remedy)

        def second_leads_directory():
            """The planner sees to that, once the node votes."""
            return any(group["name"] == "cluster:directory" and group["leader"] == second.id
                       for group in first.get_json("/admin/v1/placement")["groups"])

        for node in (second, third):
            if node is third:  # only the first node remembers its former data
                wait_until(second_leads_directory, "the directory's new leader")
            fault = f"not ready: node {node.id}: .*waits to be added"
            # The command is offered only while every group has a leader and a working majority.
            self.run_command(wait_until(
                lambda fault=fault: re.search("troupectl .*", self.advice(fault)), "a command")[0])
        self.assert_repaired()

    def test_a_clone_keeps_running(self):
        *others, third = self.begin(3)
        clone = Node(3, self.cluster.directory)
        clone.data, clone.log = third.data.with_name("clone"), third.log.with_name("clone.log")
        clone.members = addresses([*others, clone])
        third.terminate()
        shutil.copytree(third.data, clone.data)
        third.start()
        self.cluster.wait_ready()
        self.cluster.nodes.append(clone)
        self.start(clone)
        stop = re.search(r"stop the process at ([\d.:]+)", self.advice("second process")).group(1)
        self.assertEqual(stop, clone.peer_address)
        clone.terminate()
        self.assert_repaired()

    def test_a_processor_diverges_then_crashes_and_then_is_removed(self):
        nodes = self.begin(3, prepare=configure)
        wait_for_level(nodes)
        call(nodes[0], "clock")
        self.run_command(self.advice("no_majority: group faulty on nodes 1, 2, 3"))
        wait_until(lambda: all(read(node) for node in nodes), "rebuilt replicas")
        self.assert_repaired()

        call(nodes[0], "abort", timeout_ms=1000)
        supervise(nodes, all_suspended(nodes), "suspended replicas")
        self.run_command(self.advice("suspended: group faulty on nodes 1, 2, 3"))
        wait_until(lambda: not any(problem(node, "suspended") for node in nodes), "the skip")
        self.assert_repaired()

        for node in nodes:
            node.program = None
            self.restart(node, [])
        self.cluster.wait_ready()
        remedy = self.advice("unregistered: group faulty on nodes 1, 2, 3")
        with contextlib.chdir(self.cluster.directory):
            self.run_command(remedy, 0)
        self.run_command(remedy, 1)
        self.assert_repaired()

    def test_settings_differ(self):
        *_, third = self.begin(3, AUTH)
        self.restart(third, ["--auth=false", *AUTH[1:]])
        self.assertIn("restart node 3 with --auth and", self.advice("setting: --auth is false"))
        self.assertEqual(third.get_json("/admin/v1/settings")["fingerprints"], {})

        self.restart(third, [each.replace("QUJD", "REVG") for each in AUTH])
        self.cluster.wait_ready()
        self.assertIn("--auth-token-key of node 1", self.advice(f"setting: {third.http_address}"))

        self.restart(third, [*AUTH[:-1], "second-secret", "--auth-identity-previous", AUTH[-1],
                             "--lease-reads", "--heartbeat-ms", "50"])
        self.cluster.wait_ready()
        self.assertIn("restart node 3 with the --auth-identity-value of nodes 1, 2",
                      self.advice("setting: --auth-identity-value"))
        self.assertNotIn("secret", json.dumps(self.findings()))
        self.assertIsNone(third.get_json("/admin/v1/settings"))
        self.restart(third, AUTH + [self.advice(f"setting: --{name}").split("node 3 with ")[1]
                                    for name in ("lease-reads", "heartbeat-ms")])
        self.assert_repaired()
        self.assert_every_setting_is_classified(third)

    def assert_every_setting_is_classified(self, node):
        usage = subprocess.run([program("trouped"), "--help"], capture_output=True, text=True,
                               check=True).stdout
        client = node.client()
        shown = client.request("GET", "/admin/v1/settings", None,
                               {"Authorization": f"Bearer {self.token[1]}"}).json()
        client.close()
        self.assertEqual(set(re.findall(r"^  (?:-\w,)?--([\w-]+)", usage, re.M)) - set(MAY_DIFFER),
                         {*shown["values"], *shown["fingerprints"]})


if __name__ == "__main__":
    unittest.main()
