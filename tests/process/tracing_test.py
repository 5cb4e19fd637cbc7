"""A write with a traceparent, in the logs of three nodes: docs/how-to/monitor.md."""

import json
import re
import secrets
import time
import unittest

from accounts_test import ask
from cluster import KV, Cluster
from grpc_call import call
from levels import wait_for_level
from waiting import wait_until

CONFIGS, INSTANCES = "nacos_config", "naming_persistent_service_v2"
CALLER = "00000000000000a1"


def traceparent(flags="01"):
    return f"00-{secrets.token_hex(16)}-{CALLER}-{flags}"


def spans(node, header):
    """The spans of that trace: id, parent, and the stages without their times."""
    lines = re.findall(rf"trace {header[3:35]} span (\w+) parent (\w+) .*?: (.*)",
                       node.log.read_text(), re.I)
    return [(span, parent, re.sub(r"[\d.]+ ms ", "", stages)) for span, parent, stages in lines]


class TracingTest(unittest.TestCase):
    """A node is sent ten traced writes at most, unless a test is about that limit."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.leader, cls.follower, cls.third = cls.cluster.nodes
        for node in (cls.follower, cls.third):
            node.flags += ["--election-priority", "1"]
        cls.cluster.start()
        for group in (KV, CONFIGS, INSTANCES):
            cls.cluster.transfer(group, cls.leader)
        wait_for_level([cls.follower])

    def span_at(self, node, header):
        span, = wait_until(lambda: spans(node, header), f"the trace at node {node.id}")
        return span

    def assert_led(self, stages, group, outcome):
        # The followers may be a majority before the leader's own write is durable.
        self.assertRegex(stages, rf"^proposed to {group}; appended as entry (\d+) of term \d+; "
                                 r"(durable on node \d; ){2,3}committed; (durable on node 1; )?"
                                 rf"applied as entry \1; answered {outcome}$")
        self.assertEqual(stages.count("durable on node 1"), 1)

    def assert_forwarded(self, header, group, outcome):
        """Returns the follower's span."""
        span, parent, stages = self.span_at(self.follower, header)
        _, leaders_parent, leaders_stages = self.span_at(self.leader, header)
        self.assertEqual((parent, leaders_parent), (CALLER, span))
        self.assert_led(leaders_stages, group, "ok")
        applied = re.search(r"applied as entry \d+", leaders_stages)[0]
        self.assertEqual(
            stages, f"proposed to {group}; forwarded to node 1; {applied}; answered {outcome}")
        return span

    def test_a_write_at_the_leader_is_one_line_with_every_stage(self):
        header = traceparent()
        answer = ask(self.leader, "PUT", "/kv/v1/here", "v", TraceParent=header)
        self.assert_led(self.span_at(self.leader, header)[2], KV, answer.status)

    def test_http_writes_are_traced_to_the_leader(self):
        for group, *request in (
                (KV, "PUT", "/kv/v1/there", "v"),
                (CONFIGS, "POST", "/nacos/v1/cs/configs", "dataId=a&group=G&content=c"),
                (CONFIGS, "POST", "/nacos/v3/admin/cs/config", "dataId=b&groupName=G&content=c"),
                (INSTANCES, "POST", "/nacos/v1/ns/instance",
                 f"serviceName=s&ip=127.0.0.1&port={self.leader.http_port}&ephemeral=false")):
            with self.subTest(request):
                header = traceparent()
                answer = ask(self.follower, *request, traceparent=header)
                span = self.assert_forwarded(header, group, answer.status)
                self.assertEqual(answer.headers["Server-Timing"],
                                 "trace;desc=" + header.replace(CALLER, span))

    def test_reads_and_headers_that_are_malformed_or_not_sampled_leave_no_trace(self):
        for method, headers in (
                ("PUT", {"traceparent": traceparent("00")}),
                ("PUT", {"traceparent": traceparent().upper()}),
                ("PUT", {"traceparent": traceparent(), "Traceparent": traceparent()}),
                ("GET", {"traceparent": traceparent()})):
            answer = ask(self.follower, method, "/kv/v1/plain", **headers)
            self.assertIn(answer.status, (200, 201))
            self.assertNotIn("Server-Timing", answer.headers)
            self.assertEqual(spans(self.follower, headers["traceparent"]), [])

    def test_beyond_ten_a_second_writes_succeed_untraced(self):
        def is_traced():
            answer = ask(self.third, "PUT", "/kv/v1/many", "v", traceparent=traceparent())
            self.assertIn(answer.status, (200, 201))
            return "Server-Timing" in answer.headers
        begun = time.monotonic()
        traced = [is_traced() for _ in range(60)]
        self.assertTrue(all(traced[:10]))
        self.assertLessEqual(sum(traced), 10 * (1 + int(time.monotonic() - begun)))
        wait_until(is_traced, "the next second")

    def test_grpc_writes_are_traced_to_the_leader(self):
        header = traceparent()
        call(self.follower, "ConfigPublishRequest", '{"dataId":"g","group":"G","content":"c"}',
             {"traceparent": header})
        self.assert_forwarded(header, CONFIGS, "ok")
        header = traceparent()
        instance = {"ip": "127.0.0.1", "port": self.leader.http_port, "ephemeral": False}
        body = {"type": "registerInstance", "serviceName": "g", "instance": instance}
        call(self.follower, "PersistentInstanceRequest", json.dumps(body),
             {"traceparent": traceparent()}, metadata={"traceparent": header})
        self.assert_forwarded(header, INSTANCES, "ok")


if __name__ == "__main__":
    unittest.main()
