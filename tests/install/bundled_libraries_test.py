"""The libraries in the server's wheel work on a system that is not Debian.

server_packages_test.sh runs this, with TROUPED and TROUPECTL naming the wheel's programs.
"""

import contextlib
import os
import pathlib
import socket
import subprocess
import unittest
import urllib.parse

import tls_files
from accounts_test import AUTH, ask, log_in
from cluster import LOOPBACK, Cluster
from programs import program
from waiting import PATIENCE_S, wait_until

# Debian's certificates are hidden, and those in $2 are at $1 instead.
OTHER_DISTRIBUTION = """
mount -t tmpfs none /etc && mount -t tmpfs none /usr/lib/ssl &&
  install -D "$2" "$1" && shift 2 && exec "$@"
"""
BUNDLES = ("/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/ca-bundle.pem",
           "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem")


def mysql_greeting(plugin: str) -> bytes:
    """Protocol 10 with the capabilities 4.1, secure connection and plugins."""
    body = (b"\x0a8.0.0\0\1\0\0\0saltsalt\0\x01\xa2\x21\2\0\x08\0\x15" + bytes(10)
            + b"saltsaltsalt\0" + plugin.encode() + b"\0")
    return len(body).to_bytes(4, "little") + body


class PluginTest(unittest.TestCase):
    def test_a_health_check_signs_in_with_the_default_method_of_mysql_8(self) -> None:
        mysql = self.enterContext(socket.create_server((LOOPBACK, 0)))
        mysql.settimeout(PATIENCE_S)
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        node = cluster.nodes[0]
        client = self.enterContext(contextlib.closing(node.client()))

        def send(method: str, route: str, **fields: str | int) -> None:
            query = urllib.parse.urlencode({"serviceName": "db", **fields})
            response = client.request(method, f"/nacos/v1/ns/{route}?{query}")
            self.assertEqual(response.status, 200, response.body)

        send("POST", "service")
        send("PUT", "cluster", clusterName="DEFAULT", checkPort=1, useInstancePort4Check="true",
             healthChecker='{"type":"MYSQL","user":"u","pwd":"p"}')
        send("POST", "instance", ip=LOOPBACK, port=mysql.getsockname()[1], ephemeral="false")
        probe = self.enterContext(mysql.accept()[0])
        probe.settimeout(PATIENCE_S)
        probe.sendall(mysql_greeting("caching_sha2_password"))
        with probe.makefile("rb") as stream:
            login = stream.read(int.from_bytes(stream.read(4)[:3], "little"))
        self.assertIn(b"caching_sha2_password", login)
        self.assertNotIn("libmariadb3/plugin",
                         pathlib.Path(f"/proc/{node.process.pid}/maps").read_text())


class PasswordTest(unittest.TestCase):
    def test_only_the_right_password_signs_in(self) -> None:
        cluster = self.enterContext(Cluster(1, AUTH))
        cluster.start()
        node = cluster.nodes[0]
        ask(node, "POST", "/nacos/v1/auth/users/admin", "password=secret")
        wait_until(lambda: log_in(node, "nacos", "secret"), "the administrator signs in")
        self.assertIsNone(log_in(node, "nacos", "wrong"))


class AuthorityTest(unittest.TestCase):
    def test_troupectl_trusts_the_bundle_of_the_system_and_nothing_else(self) -> None:
        cluster = self.enterContext(Cluster(1))
        authority = tls_files.secure(cluster)
        cluster.start()

        def status(bundle: str, trusted: pathlib.Path, **variables: str) -> int:
            return subprocess.run(
                ["unshare", "--map-root-user", "--mount", "sh", "-c", OTHER_DISTRIBUTION, "sh",
                 bundle, trusted, program("troupectl"), "--endpoints",
                 f"https://{cluster.nodes[0].http_address}", "kv", "list"],
                env={"PATH": os.environ["PATH"], **variables}, check=False).returncode

        for bundle in BUNDLES:
            self.assertEqual(status(bundle, authority.file), 0, bundle)
        other = tls_files.Authority(cluster, "other").file
        self.assertEqual(status(BUNDLES[0], other), 3)
        self.assertEqual(status(BUNDLES[0], authority.file, SSL_CERT_FILE=str(other)), 3)


if __name__ == "__main__":
    unittest.main()
