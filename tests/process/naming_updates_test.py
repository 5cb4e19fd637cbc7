"""An update finds what was acknowledged before it, even through a node that is behind."""

import http.client
import signal
import unittest

from catalogue import switch_off_probes
from cluster import Cluster
from http_client import naming_target
from waiting import PATIENCE_S

GROUPS = ("naming_persistent_service_v2", "naming_service_metadata", "naming_instance_metadata")
INSTANCE = {"ip": "127.0.0.1", "port": 80, "ephemeral": "false"}
UNCHECKED = {"clusterName": "DEFAULT", "checkPort": 80, "useInstancePort4Check": "true",
             "healthChecker": '{"type":"NONE"}'}
REGISTRATION = (("POST", "instance", INSTANCE), ("PUT", "cluster", UNCHECKED))
UPDATES = (
    ("PUT", "service", {"protectThreshold": 0.5}, b"ok"),
    ("PUT", "cluster", UNCHECKED, b"ok"),
    ("PUT", "instance", {**INSTANCE, "weight": 2}, b"ok"),
    ("PATCH", "instance", {**INSTANCE, "weight": 2}, b"ok"),
    ("PUT", "health/instance", {**INSTANCE, "healthy": "false"}, b"ok"),
    ("PUT", "instance/metadata/batch", {"metadata": "zone=a"},
     b'{"updated":["127.0.0.1:80:unknown:DEFAULT:persist"]}'),
)


class NamingUpdatesTest(unittest.TestCase):
    def test_a_follower_that_missed_a_registration_accepts_updates_of_it(self):
        cluster = self.enterContext(Cluster(3, ["--election-timeout-ms", "5000"]))
        cluster.start()
        leader, follower, _ = cluster.nodes
        switch_off_probes(leader)
        writer = leader.client()
        self.addCleanup(writer.close)
        updater = http.client.HTTPConnection("127.0.0.1", follower.http_port, timeout=PATIENCE_S)
        self.addCleanup(updater.close)
        for n, (method, path, parameters, expected) in enumerate(UPDATES):
            service = {"serviceName": f"orders{n}"}
            for group in GROUPS:
                cluster.transfer(group, leader)
            follower.pause()
            for verb, what, given in REGISTRATION:
                written = writer.request(verb, naming_target(what, **service, **given))
                self.assertEqual(written.body, b"ok")
            # The request is already waiting when the follower resumes.
            updater.request(method, naming_target(path, **service, **parameters))
            follower.process.send_signal(signal.SIGCONT)
            with self.subTest(f"{method} {path}"):
                self.assertEqual(updater.getresponse().read(), expected)
