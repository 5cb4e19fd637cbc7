"""Which connections a node with TLS accepts and rejects, and what it logs."""

import ctypes
import os
import pathlib
import socket
import ssl
import struct
import subprocess
import sys
import unittest

from cluster import GRPC_OFFSET, LOOPBACK, Cluster
from ctl import ctl
from http_client import Client
from levels import NEWEST_LEVEL
from programs import program
from tls_files import NOWHERE, Authority, install, openssl, path_of, secure, trusting
from waiting import PATIENCE_S, wait_until

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "clients" / "plain"))
import link  # noqa: E402

XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.argtypes, XXH3.restype = (ctypes.c_char_p, ctypes.c_size_t), ctypes.c_uint64
WELCOME, REFUSED = 0, 69


def hello(node_id, address="", frame_bytes=100):
    """A hello as in docs/specification/wire-format.md, padded with a field of a later version."""
    body = (b"\x9d\x03\xa6troupe" + bytes([node_id, 0, 1, 0xa0 + len(address)]) + address.encode()
            + bytes([7, NEWEST_LEVEL]) + b"\0\0\xa0\xa0\xda")
    filling = frame_bytes - 16 - len(body) - 2
    body += struct.pack(">H", filling) + b"x" * filling
    head = b"Tr\x01\x01" + struct.pack(">I", len(body))
    return head + struct.pack(">Q", XXH3(head + body, len(head + body))) + body


def connect(port, tls):
    plain = socket.create_connection((LOOPBACK, port), PATIENCE_S)
    return tls.wrap_socket(plain, server_hostname=LOOPBACK) if tls else plain


def code_for(node, message, tls):
    """The code in the reply to a hello; None if the node closes the connection instead."""
    try:
        with connect(node.peer_port, tls) as connection:
            connection.sendall(message)
            reply = connection.recv(4096)
            return reply[17] if reply else None
    except (ssl.SSLError, ConnectionError):
        return None


class TlsPortsTest(unittest.TestCase):
    def prepare(self, size=1, mode="all"):
        self.cluster = self.enterContext(Cluster(size))
        self.authority = secure(self.cluster, mode)
        self.node = self.cluster.nodes[0]

    def start(self, mode="all"):
        self.prepare(mode=mode)
        self.cluster.start()

    def assert_logged_once(self, *lines):
        for line in lines:
            wait_until(lambda: line in self.node.log.read_text(), line)
        self.assertEqual(self.node.terminate()[0], 0)
        self.assertEqual([self.node.log.read_text().count(line) for line in lines],
                         [1] * len(lines))

    def served(self, has_tls):
        """Whether HTTP, gRPC and the native protocol are served."""
        tls = self.node.tls if has_tls else None
        client = Client(self.node.http_port, tls=tls)
        self.addCleanup(client.close)
        address = f"{LOOPBACK}:{self.node.http_port + GRPC_OFFSET}/Request/request"
        how = (["--cacert", self.authority.file, "https://" + address] if has_tls
               else ["--http2-prior-knowledge", "http://" + address])
        grpc = subprocess.run(
            ["curl", "--noproxy", "*", "-H", "content-type: application/grpc", "--data-binary",
             "@-", *how], input=link.written("ServerCheckRequest", {}), capture_output=True,
            timeout=PATIENCE_S, check=False)
        return [client.request("PUT", "/kv/v1/a", b"1").status == 200,
                b"ServerCheckResponse" in grpc.stdout,
                code_for(self.node, hello(0), tls) == WELCOME]

    def test_each_port_accepts_clients_with_and_without_tls(self):
        self.start("nodes")
        self.assertEqual(self.served(True) + self.served(False), [True] * 6)

    def test_plain_clients_are_rejected_in_mode_all(self):
        self.start()
        self.assertEqual(self.served(True), [True] * 3)
        self.assertEqual(self.served(False) + self.served(False), [False] * 6)
        self.assertIn(b"use https://", ctl(self.node.http_address, "kv", "get", "a").stderr)
        self.assert_logged_once(*(f"127.0.0.1{at}: clients "
                                  for at in ("", " at the HTTP port", " at the gRPC port")))

    def test_a_node_needs_a_valid_certificate_that_names_it(self):
        self.prepare(2, "nodes")
        self.node.start()
        wait_until(lambda: self.node.get_json("/admin/v1/node"), "the node listens")
        own, here, elsewhere = self.authority, self.cluster.nodes[1].peer_address, "127.0.0.9:1"
        own.issue("9=127.0.0.9")
        right = trusting(own, shows=own.files_of(2))
        wrong = trusting(own, shows=own.files_of(9))
        foreign = trusting(own, shows=Authority(self.cluster, "foreign").files_of(2))
        cases = [(None, here, REFUSED, "nodes must use TLS"),
                 (trusting(own), here, REFUSED, "nodes must present a certificate"),
                 (wrong, here, REFUSED, "does not name 127.0.0.1"),
                 (wrong, elsewhere, REFUSED, "does not name 127.0.0.1"),
                 (right, elsewhere, REFUSED, "does not name the host in its hello"),
                 (foreign, here, None, "unable to get local issuer certificate"),
                 (trusting(own, shows=own.expired(2)), here, None, "certificate has expired")]
        for tls, address, code, why in 3 * cases:
            self.assertEqual(code_for(self.node, hello(2, address), tls), code, why)
        conflicts = str(self.node.get_json("/admin/v1/conflicts"))
        self.assertIn("node 2 is rejected: nodes must use TLS", conflicts)
        self.assertNotIn(elsewhere, conflicts)
        self.assertEqual(code_for(self.node, hello(2, here), right), WELCOME)
        self.assert_logged_once(*(case[-1] for case in cases))

    def test_a_node_that_has_moved_needs_its_old_name_only_once(self):
        self.prepare(2)
        own = self.authority
        for hosts in ("2=127.0.0.1,127.0.0.9", "2=127.0.0.9"):
            own.issue(hosts)
            self.node.start()
            wait_until(lambda: self.node.get_json("/admin/v1/node"), "the node listens")
            message = hello(2, f"127.0.0.9:{self.cluster.nodes[1].peer_port}")
            self.assertEqual(code_for(self.node, message, trusting(own, shows=own.files_of(2))),
                             WELCOME)
            roster = self.node.data / "roster"
            wait_until(lambda: roster.exists() and b"127.0.0.9" in roster.read_bytes(), "noted")
            self.node.terminate()

    def test_a_node_sends_nothing_to_a_server_with_a_bad_certificate(self):
        self.prepare(2)
        own, other = self.authority, self.cluster.nodes[1]
        own.issue("9=127.0.0.9")
        cases = {"IP address mismatch": own.files_of(9), "certificate has expired": own.expired(2),
                 "unable to get local issuer": Authority(self.cluster, "foreign").files_of(2)}
        port = self.enterContext(socket.create_server((LOOPBACK, other.peer_port)))
        port.settimeout(PATIENCE_S)
        self.node.start()
        for files in 2 * list(cases.values()):
            server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            server.load_cert_chain(*files)
            with self.assertRaises(OSError):
                server.wrap_socket(port.accept()[0], server_side=True)
        self.assertIn("TLS", str(wait_until(lambda: self.node.get_json("/admin/v1/conflicts"),
                                            "the node listens")))
        self.assert_logged_once(*(f"cannot connect to {other.peer_address}: TLS: its certificate "
                                  f"was rejected: {why}" for why in cases))

    def test_the_handshake_of_an_unknown_peer_has_a_size_limit(self):
        self.start("nodes")
        for tls in (None, self.node.tls):
            self.assertEqual(code_for(self.node, hello(0, frame_bytes=4096), tls), WELCOME)
            self.assertIsNone(code_for(self.node, hello(0, frame_bytes=4097), tls))
        wordy = trusting(self.authority)
        wordy.set_alpn_protocols(["x" * 200] * 100)
        self.assertIsNone(code_for(self.node, hello(0), wordy))
        self.assert_logged_once("the handshake has more than 16384 bytes")

    def test_large_responses_to_pipelined_requests_arrive_complete(self):
        self.start()
        value, client = os.urandom(1 << 20), self.node.client()
        self.addCleanup(client.close)
        self.assertEqual(client.request("PUT", "/kv/v1/a", value).status, 200)
        get = b"GET /kv/v1/a HTTP/1.1\r\nHost: h\r\n"
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            self.node.tls.maximum_version = version
            with connect(self.node.http_port, self.node.tls) as connection:
                connection.sendall((get + b"\r\n") * 39 + get + b"Connection: close\r\n\r\n")
                with connection.makefile("rb") as answers:
                    self.assertEqual(answers.read().count(value), 40)

    def test_a_long_poll_ends_when_its_client_sends_close_notify(self):
        self.start()
        body = b"Listening-Configs=a%02g%02%01"
        with connect(self.node.http_port, self.node.tls) as connection:
            connection.sendall(
                b"POST /nacos/v1/cs/configs/listener HTTP/1.1\r\nHost: h\r\n"
                b"Long-Pulling-Timeout: 120000\r\nContent-Length: %d\r\n"
                b"Content-Type: application/x-www-form-urlencoded\r\n\r\n%s" % (len(body), body))

            def is_listening():
                found = self.node.get_json("/nacos/v1/cs/configs/listener?dataId=a&group=g")
                return bool(found["lisentersGroupkeyStatus"])

            wait_until(is_listening, "the poll waits")
            connection.setblocking(False)
            try:
                connection.unwrap()  # bytes arrive, and the socket stays open
            except OSError:
                pass
            wait_until(lambda: not is_listening(), "the poll has ended")

    def test_troupectl_checks_the_ca_and_the_host_name(self):
        self.start()
        own, foreign = self.authority, Authority(self.cluster, "foreign")
        at = self.node.http_address
        for endpoint, authority, code, message in (
                (f"https://{at}", own, 0, b""), (at, own, 0, b""),
                (f"https://{at}", None, 3, b"issuer"), (at, foreign, 3, b"issuer"),
                (f"localhost:{self.node.http_port}", own, 3, b"hostname mismatch")):
            trust = ["--tls-authority", str(authority.file)] if authority else []
            done = ctl(endpoint, *trust, "kv", "put", "a", "1")
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(message, done.stderr)

    def test_the_native_client_speaks_tls(self):
        self.start()
        subprocess.run([program("troupe-bench"), "--endpoints", self.node.peer_address,
                        "--tls-authority", self.authority.file, "--fill", "--keys", "10",
                        "--warmup", "0", "--seconds", "1", "--clients", "1", "--reads", "1"],
                       stdout=subprocess.DEVNULL, timeout=PATIENCE_S, check=True)

    def test_a_node_does_not_start_with_files_that_others_would_reject(self):
        self.prepare()
        own = self.authority
        own.issue("9=127.0.0.9")
        certificate, key = own.files_of(1)
        locked = own.directory / "locked.key"
        openssl("pkey", "-in", key, "-aes128", "-passout", "pass:secret", "-out", locked)
        for files, why in ((own.expired(1), "certificate has expired"),
                           (own.files_of(9), "does not name 127.0.0.1"),
                           (Authority(self.cluster, "foreign").files_of(1), "does not verify"),
                           ((certificate, own.files_of(9)[1]), "is not the key of"),
                           ((certificate, locked), "passphrase"),
                           ((key, key), "no PEM certificate"),
                           ((certificate,), "No such file")):
            path_of(self.node, "key").unlink()
            install(self.node, files)
            self.node.start()
            self.assertEqual(self.node.process.wait(PATIENCE_S), 3)
            self.assertRegex(self.node.log_tail(1), f"^trouped: --tls-.*{why}")

    def test_the_certificate_has_to_name_the_advertised_http_host(self):
        self.prepare()
        self.node.flags += ["--http-advertise", f"localhost:{self.node.http_port}"]
        self.node.start()
        self.assertEqual(self.node.process.wait(PATIENCE_S), 3)
        self.assertIn("not name localhost, the host of --http-advertise", self.node.log_tail(1))
        self.authority.issue("1=127.0.0.1,localhost")
        self.authority.equip(self.node)
        self.cluster.start()

    def test_certificates_are_renewed_by_the_same_ca(self):
        self.prepare()
        own = self.authority
        before = own.file.read_bytes()
        own.issue("1=localhost,::1,[::2]:7101,127.0.0.1", "--days", "1")
        certificate, key = own.files_of(1)
        for name in (("-verify_hostname", "localhost"), ("-verify_ip", "::1"),
                     ("-verify_ip", "::2")):
            openssl("verify", "-x509_strict", "-CAfile", own.file, *name, certificate)
        self.assertEqual((own.file.read_bytes(), key.stat().st_mode & 0o777), (before, 0o600))
        for nodes in ("host", "0=a", "1=a,1=b", "1=", "1=a,2=b/c"):
            done = ctl(NOWHERE, "certificates", str(own.directory / "new"), nodes)
            self.assertIn(done.returncode, (1, 2), nodes)
            self.assertFalse((own.directory / "new").exists())
        own.equip(self.node)
        self.cluster.start()
        self.assert_logged_once("TLS: renew")


if __name__ == "__main__":
    unittest.main()
