"""A cluster keeps its authentication and TLS until an operator turns them off, and only a process
with the identity secret can be its peer."""

import concurrent.futures
import contextlib
import hashlib
import hmac
import io
import os
import shutil
import socket
import time
import unittest

from accounts_test import ask, log_in
from cluster import LOOPBACK, Cluster
from ctl import ctl
from levels import HELD, NEWEST_LEVEL
from native_link import HELLO, OK, QUERY_LOCAL, NativeLink, pack, unpack
from protected_cluster import ALL_PROVED, AUTH, HEADER, SECRET, ProtectedClusterCase, secrets
from tls_files import flags_of, secure
from waiting import PATIENCE_S, wait_until

HELLO_REPLY, PROOF = 2, 8
DEMAND = "nodes must prove the identity secret"
HANDSHAKE_TIMEOUT_S = 2
OFF = ["--auth=false", *secrets()]


class PeerEnd(NativeLink):
    """Either end of a connection between nodes, before the hello."""

    def __init__(self, connection):
        connection.settimeout(PATIENCE_S)
        self.socket, self.stream, self.last_id = connection, connection.makefile("rb"), 0

    def frame(self):
        """The kind and the body of the next frame, or None at the end of the connection."""
        head = self.stream.read(16)
        return (head[3], self.stream.read(int.from_bytes(head[4:8], "big"))) if head else None


def digest(secret, prover, challenge, hello):
    return hmac.digest(secret.encode(), b"troupe peer " + prover + challenge + hello,
                       hashlib.sha256)


def hello_of(sender, receiver):
    """That of a stopped node, as in docs/specification/wire-format.md."""
    stored = dict(line.split("=") for line in (sender.data / "identity").read_text().split("\n")
                  if "=" in line)
    return pack([3, "troupe", sender.id, receiver.id, int(stored["incarnation"]),
                 sender.peer_address, int(stored["birth"]), NEWEST_LEVEL, 0, 0, os.urandom(16)])


class MissingProtectionTest(ProtectedClusterCase):
    def test_a_node_without_auth_exits_with_its_disk_and_with_an_empty_one(self):
        for level in ((), HELD):
            with self.subTest(level=level), Cluster(3, [*AUTH, *level]) as cluster:
                *_, third = self.begin(cluster)
                self.assert_exits(third, level, "--auth: ", "--auth=false")
                self.roll([*AUTH, *level], [third])
                third.terminate()
                third.lose_data()
                self.assert_exits(third, level, "--auth ", "--auth=false")
                self.assert_exits(cluster.add_node(), ["--join", *level], "--auth ")

    def test_no_node_starts_without_auth_after_all_were_down(self):
        nodes = self.begin()
        self.cluster.kill_all()
        for node in nodes:
            self.assert_exits(node, [], "--auth: ")

    def test_a_node_without_tls_exits_with_its_disk_and_with_an_empty_one(self):
        cluster = self.enterContext(Cluster(3, AUTH))
        secure(cluster)
        *_, third = self.begin(cluster)
        self.assert_exits(third, AUTH, "--tls-certificate: ", "--tls-mode off")
        third.lose_data()
        self.assert_exits(third, AUTH, "--tls-certificate ", "--tls-mode off")

    def test_a_new_cluster_is_not_founded_with_an_open_node(self):
        self.cluster = self.enterContext(Cluster(3, AUTH))
        *others, third = self.cluster.nodes
        for node in others:
            node.start()
        self.assert_exits(third, [], "--auth ")
        self.restart(third, AUTH)
        self.cluster.wait_ready()

    def test_auth_that_was_turned_on_later_stops_a_disk_from_before(self):
        first, second, third = self.begin(self.enterContext(Cluster()))
        third.terminate()
        shutil.copytree(third.data, third.directory / "before")
        third.start()
        self.restart(first, AUTH)
        self.token = wait_until(lambda: log_in(first, "nacos", "pw"), "a signed token")
        self.roll(AUTH, [second, third])
        for node in (first, second):
            self.wait_logged(node, ALL_PROVED)
        third.terminate()
        third.lose_data()
        (third.directory / "before").rename(third.data)
        self.restart(third, [])
        self.assertEqual(third.process.wait(PATIENCE_S), 3)
        self.assertIn("--auth ", third.log_tail(3))

    def test_a_member_that_was_down_when_auth_was_turned_on_cannot_return_without_it(self):
        first, second, third = self.begin(self.enterContext(Cluster()))
        third.kill()
        for node in (first, second):
            self.restart(node, AUTH)
        for node in (first, second):
            self.wait_logged(node, ALL_PROVED)
        self.restart(third, [])
        self.assertEqual(third.process.wait(PATIENCE_S), 3)
        self.assertIn("--auth ", third.log_tail(3))

    def test_a_slow_member_is_not_locked_out_before_its_handshake_has_timed_out(self):
        first, second, third, slow, down = self.begin(self.enterContext(Cluster(5)))
        for node in (first, second):
            self.restart(node, AUTH)
        self.cluster.wait_ready()
        third.terminate()
        down.kill()
        slow.pause()
        began = time.monotonic()
        self.restart(third, AUTH)
        self.wait_logged(third, ALL_PROVED)
        self.assertGreaterEqual(time.monotonic() - began, HANDSHAKE_TIMEOUT_S)

    def test_one_node_that_is_protected_too_early_stops_no_other(self):
        cluster = self.enterContext(Cluster())
        *others, third = self.begin(cluster)
        secure(cluster)
        for node in others:
            node.tls = None
        self.restart(third, flags_of(third))
        for node in others:
            wait_until(lambda: "node 3 rejects" in str(node.get_json("/admin/v1/conflicts")),
                       "a rejection by node 3")
        self.put("still-served", others)

    def test_new_nodes_with_auth_do_not_stop_an_open_cluster(self):
        only, = self.begin(self.enterContext(Cluster(1)))
        for node in [self.cluster.add_node(*AUTH) for _ in range(2)]:
            node.start()
            ctl(only.http_address, "member", "add", str(node.id), node.peer_address)
            wait_until(lambda: f"node {node.id} rejects" in str(
                only.get_json("/admin/v1/conflicts")), "a rejection")
        self.put("still-served", [only])


class ChangesTest(ProtectedClusterCase):
    def test_auth_is_turned_off_and_on_again_node_by_node(self):
        nodes = self.begin()
        for flags in (OFF, []):
            self.roll(flags)
            for node in nodes:
                self.assertEqual(ask(node, "GET", "/kv/v1/hidden").status, 200)
        self.roll(AUTH)
        self.assert_protected()

    def test_the_identity_secret_is_replaced_node_by_node(self):
        *_, third = self.begin()
        new = ["--auth", *secrets("marlin")]
        self.roll([*new, "--auth-identity-previous", SECRET])
        self.roll(new)
        self.assert_protected()
        self.restart(third, AUTH)
        self.wait_logged(third, DEMAND)

    def test_an_operator_with_the_disks_replaces_all_secrets_and_the_password(self):
        first, *_ = nodes = self.begin()
        self.cluster.kill_all()
        for node in nodes:
            self.restart(node, ["--auth", *secrets("marlin", "REVG" * 16)])
        self.cluster.wait_ready()
        self.assertEqual(self.status_of(first, "GET", "hidden"), 403)
        changed = ask(first, "PUT", "/nacos/v1/auth/users", "username=nacos&newPassword=new",
                      **{HEADER: "marlin"})
        self.assertEqual(changed.status, 200, changed.body)
        self.token = wait_until(lambda: log_in(first, "nacos", "new"), "a token")
        self.put("back")
        self.assert_protected()

    def test_a_rescued_node_stays_protected(self):
        first, *lost = self.begin()
        for node in lost:
            node.kill()
        done = ctl(first.http_address, "--token", self.token, "rescue", stdin=b"yes\n")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.put("rescued", [first])
        self.assert_exits(self.cluster.add_node(), ["--join"], "--auth ")
        self.assert_exits(first, [], "--auth: ")


class ProofTest(ProtectedClusterCase):
    def begin_without_third(self):
        first, second, third = self.begin()
        wait_until(lambda: all(b"format=10" in (node.data / "identity").read_bytes()
                               for node in self.cluster.nodes), "the newest level")
        self.put("applied")
        third.terminate()
        return first, second, third

    def greet(self, node, hello, make_digest):
        """The connection, the listener's challenge, and its further frames up to the reply."""
        end = self.enterContext(contextlib.closing(
            PeerEnd(socket.create_connection((LOOPBACK, node.peer_port)))))
        end.send(HELLO, hello)
        challenge, digests, _ = end.receive()
        self.assertEqual((len(challenge), digests), (16, b""))
        end.send(PROOF, pack([b"", make_digest(challenge), NEWEST_LEVEL]))
        frames = {}
        while HELLO_REPLY not in frames:
            kind, body = end.frame()
            frames[kind] = unpack(io.BytesIO(body))
        return end, challenge, frames

    def test_a_member_with_another_secret_or_none_gets_no_data(self):
        first, second, third = self.begin_without_third()
        for flags in (["--auth=false", *secrets("marlin")], ["--auth=false"]):
            third.log.unlink()
            self.restart(third, flags)
            self.wait_logged(third, DEMAND)
            self.wait_logged(first, DEMAND)
            self.put("later", [first, second])
            self.assertFalse(third.is_ready())
            self.assertNotEqual(ask(third, "GET", "/kv/v1/later?consistency=local").status, 200)
        self.roll(AUTH, [third])

    def test_only_a_fresh_proof_of_the_secret_is_accepted(self):
        first, second, third = self.begin_without_third()
        hello = hello_of(third, first)
        end, used, frames = self.greet(first, hello, lambda c: digest(SECRET, b"d", c, hello))
        self.assertEqual(frames[HELLO_REPLY][0], OK)
        self.assertEqual(frames[PROOF], [b"", digest(SECRET, b"l", used, hello), NEWEST_LEVEL])
        self.assertEqual(end.ask(QUERY_LOCAL, "#addresses").code, OK)
        wrong = {"none": lambda c: b"",
                 "another secret": lambda c: digest("marlin", b"d", c, hello),
                 "repeated": lambda c: digest(SECRET, b"d", used, hello),
                 "the listener's": lambda c: digest(SECRET, b"l", c, hello),
                 "for another node": lambda c: digest(SECRET, b"d", c, hello_of(third, second))}
        for name, make_digest in wrong.items():
            with self.subTest(name):
                end, _, frames = self.greet(first, hello, make_digest)
                self.assertEqual(list(frames), [HELLO_REPLY])
                _, message, _, _, _, birth, *_ = frames[HELLO_REPLY]
                self.assertEqual((message.startswith(DEMAND.encode()), birth), (True, 0))
                self.assertIsNone(end.frame())
        with contextlib.closing(NativeLink(first, node_id=third.id)) as without_challenge:
            self.assertIn(DEMAND.encode(), without_challenge.rejection.message)

    def test_a_node_sends_nothing_to_a_listener_without_the_secret(self):
        *_, third = self.begin_without_third()
        birth = unpack(io.BytesIO(hello_of(third, third)))[6]
        port = self.enterContext(socket.create_server((LOOPBACK, third.peer_port)))
        port.settimeout(PATIENCE_S)
        for echoes_proof in (False, True):
            with contextlib.closing(PeerEnd(port.accept()[0])) as end:
                _, received = end.frame()
                if echoes_proof:
                    end.send(PROOF, pack([os.urandom(16), b"", 0]))
                    _, proof = end.frame()
                    end.send(PROOF, proof)
                    received += proof
                end.send(HELLO_REPLY,
                         pack([OK, "", "troupe", third.id, 9, birth, 3, NEWEST_LEVEL, 0, 0]))
                self.assertIsNone(end.frame())
                self.assertNotIn(SECRET.encode(), received)

    def test_the_secret_is_not_sent_to_the_http_port_of_a_node_that_is_down(self):
        first, second, third = self.begin()
        wait_until(lambda: third.http_address.encode() in ask(
            first, "GET", "/nacos/v1/core/cluster/nodes", accessToken=self.token).body, "node 3")
        third.terminate()
        for node in (first, second):
            self.wait_logged(node, "link to node 3 is down")
        port = self.enterContext(socket.create_server((LOOPBACK, third.http_port)))
        port.settimeout(PATIENCE_S)
        asking = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        asking.submit(ask, first, "GET", "/nacos/v1/cs/configs/listener?dataId=a&group=b",
                      accessToken=self.token)
        awaited = {b"/cluster/report", b"dataId=a"}
        for _ in range(20):
            with port.accept()[0] as connection, connection.makefile("rb") as request:
                head = b"".join(iter(lambda: request.readline().strip(), b""))
            self.assertNotIn(SECRET.encode(), head)
            if not (awaited := {text for text in awaited if text not in head}):
                break
        self.assertEqual(awaited, set())


if __name__ == "__main__":
    unittest.main()
