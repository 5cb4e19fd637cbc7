"""A second certificate for the HTTP and gRPC ports, as a public CA issues it: without
clientAuth."""

import socket
import ssl
import subprocess
import unittest

from cluster import GRPC_OFFSET, LOOPBACK, Cluster
from tls_files import Authority, openssl, secure, trusting
from waiting import PATIENCE_S, wait_until

NAME = "nacos.example.com"


class TlsPublicTest(unittest.TestCase):
    def prepare(self, size, names):
        self.cluster = self.enterContext(Cluster(size))
        self.node = self.cluster.nodes[0]
        self.private, self.public = secure(self.cluster), Authority(self.cluster, "public")
        self.certificate = self.public.directory / "server.pem"
        self.key = self.public.directory / "node-1.key"
        self.issue("first", names)
        for node in self.cluster.nodes:
            node.tls = trusting(self.private, self.public)
            node.flags += [f"--tls-public-certificate={self.certificate}",
                           f"--tls-public-key={self.key}",
                           f"--tls-public-authority={self.public.file}"]

    def issue(self, subject, names):
        fresh = self.public.directory / "fresh.pem"
        openssl("req", "-x509", "-key", self.key, "-subj", f"/CN={subject}", "-days", "30",
                "-CA", self.public.file, "-CAkey", self.public.directory / "authority.key",
                "-addext", f"subjectAltName={names}", "-addext", "extendedKeyUsage=serverAuth",
                "-addext", "basicConstraints=CA:FALSE", "-out", fresh)
        fresh.replace(self.certificate)

    def subject_at(self, port, host):
        with socket.create_connection((LOOPBACK, port), PATIENCE_S) as plain:
            with self.node.tls.wrap_socket(plain, server_hostname=host) as connection:
                return connection.getpeercert()["subject"][0][0][1]

    def test_client_ports_present_it_for_its_names_and_reload_it(self):
        self.prepare(1, f"DNS:{NAME}")
        self.cluster.start()
        for port in (self.node.http_port, self.node.http_port + GRPC_OFFSET):
            self.assertEqual(self.subject_at(port, NAME), "first")
            self.assertEqual(self.subject_at(port, LOOPBACK), "node-1")
        with self.assertRaises(ssl.SSLCertVerificationError):
            self.subject_at(self.node.peer_port, NAME)
        self.issue("second", f"DNS:{NAME}")
        wait_until(lambda: self.subject_at(self.node.http_port, NAME) == "second", "the reload")

    def test_nodes_trust_it_for_http_but_not_at_the_peer_port(self):
        self.prepare(2, f"IP:{LOOPBACK}")
        self.cluster.start()
        self.assertEqual(self.subject_at(self.node.http_port, LOOPBACK), "first")
        self.assertEqual(self.subject_at(self.node.peer_port, LOOPBACK), "node-1")

        def has_report():
            members = self.node.get_json("/nacos/v1/core/cluster/nodes")["data"]
            return len(members) == 2 and all(one["extendInfo"]["lastRefreshTime"] > 0
                                             for one in members)
        wait_until(has_report, "the other node's report over HTTP")
        impostor = trusting(self.private, shows=self.public.files_of(2))
        with socket.create_connection((LOOPBACK, self.node.peer_port), PATIENCE_S) as plain:
            with self.assertRaises(OSError):
                with impostor.wrap_socket(plain, server_hostname=LOOPBACK) as connection:
                    connection.recv(1)
        wait_until(lambda: "its certificate was rejected" in self.node.log.read_text(), "the log")

    def test_an_unusable_setting_is_named_at_start(self):
        self.prepare(1, f"DNS:{NAME}")
        flags = self.node.flags
        for left_out, added, message in (
                ("--tls-public-key", [], "--tls-public-key is not set"),
                ("--tls-public-authority", [], "or set --tls-public-authority"),
                ("--http-advertise", ["--http-advertise=other.example.com:1"], "does not name")):
            self.node.flags = [one for one in flags if not one.startswith(left_out)] + added
            ended = subprocess.run(self.node.command(), capture_output=True, text=True,
                                   timeout=PATIENCE_S, check=False)
            self.assertNotEqual(ended.returncode, 0)
            self.assertIn(message, ended.stderr)


if __name__ == "__main__":
    unittest.main()
