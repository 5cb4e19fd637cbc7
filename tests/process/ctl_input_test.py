"""What troupectl does with empty values, and with files in other encodings."""

import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock
from urllib.parse import parse_qs

import tls_files
from cluster import Cluster
from ctl import ctl
from fake_node import FakeNode
from programs import program
from waiting import PATIENCE_S

ENCODINGS = ("utf-8", "utf-8-sig")
OTHER_ENCODINGS = ("utf-16", "utf-16-le", "utf-16-be", "latin-1")
DONE = (200, b'{"version":1,"succeeded":true,"items":[],"next":null,"accessToken":"t"}')


class EmptyValueTest(unittest.TestCase):
    def test_an_empty_value_is_rejected_before_any_request(self):
        for command in (("kv", "put", "k", "v", "--if-version", ""),
                        ("kv", "delete", "k", "--if-version", ""),
                        ("kv", "put", "k", "--idempotency-key=", "v"),
                        ("kv", "put", "k", "v", "--idempotency-key", "--if-absent"),
                        ("kv", "put", "k", "v", "--if-absent="),
                        ("kv", "watch", "--cursor", ""),
                        ("actor", "call", "app", "type", "key", "name", "--idempotency-key", ""),
                        ("role", "revoke", "reader", ""),
                        ("member", "remove", "2", "--group", ""),
                        ("group", "move", "shop:1", "--voters", ","),
                        ("--tls-authority", "", "status")):
            with self.subTest(command), FakeNode([DONE]) as node:
                done = ctl(node.address, *command)
                self.assertEqual((done.returncode, node.requests), (2, []))
                self.assertRegex(done.stderr, b"must not be empty|needs a value|--voters")

    def test_an_empty_ca_variable_does_not_turn_tls_off(self):
        with FakeNode([DONE]) as node, mock.patch.dict(os.environ, TROUPE_TLS_AUTHORITY=""):
            done = ctl(node.address, "login", "ann", stdin=b"secret")
        self.assertEqual((done.returncode, node.requests), (2, []))

    def test_data_and_read_filters_may_be_empty(self):
        for command, sent in ((("kv", "list", "--prefix=", "--limit", "3"), "?prefix=&limit=3"),
                              (("kv", "list", "--prefix=--limit"), "?prefix=--limit&"),
                              (("--token", "", "kv", "put", "k", ""), "/k?"),
                              (("kv", "put", "--", "--ttl=", "v"), "/--ttl%3D?")):
            with self.subTest(command), FakeNode([DONE]) as node:
                self.assertEqual(ctl(node.address, *command).returncode, 0)
                self.assertIn(sent, node.requests[0][1])


class EncodingTest(unittest.TestCase):
    def body_of(self, *command, stdin):
        with FakeNode([DONE]) as node:
            done = ctl(node.address, *command, stdin=stdin)
        self.assertEqual(done.returncode, 0, done.stderr)
        return node.requests[0][2]

    def test_text_is_sent_as_utf8_and_a_value_as_it_is(self):
        text = '{"a":"\u4e0a"}\r\n'
        for encoding in ENCODINGS:
            with self.subTest(encoding):
                saved = text.encode(encoding)
                self.assertEqual(self.body_of("kv", "put", "k", stdin=saved), saved)
                self.assertEqual(self.body_of("kv", "transact", stdin=saved), text.encode())
                self.assertEqual(self.body_of("actor", "call", "a", "t", "k", "n", "-",
                                              stdin=saved), text.encode())
                form = parse_qs(self.body_of("config", "put", "a", stdin=saved).decode())
                self.assertEqual(form["content"], [text])

    def test_a_file_in_another_encoding_is_rejected_with_its_name_and_the_fix(self):
        path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "saved")
        for encoding in OTHER_ENCODINGS:
            path.write_text("caf\xe9\n", encoding=encoding)
            for command in (("config", "put", "a", str(path)),
                            ("--token-file", str(path), "kv", "put", "k", "v"),
                            ("--tls-authority", str(path), "kv", "put", "k", "v")):
                with self.subTest(encoding, command=command), FakeNode([DONE]) as node:
                    done = ctl(node.address, *command)
                    self.assertNotEqual(done.returncode, 0)
                    self.assertLessEqual({method for method, *_ in node.requests}, {"GET"})
                    self.assertIn(str(path), done.stderr.decode())
                    self.assertIn(b"save it as UTF-8", done.stderr)

    def test_a_password_in_another_encoding_is_not_sent(self):
        for encoding in OTHER_ENCODINGS:
            with self.subTest(encoding), FakeNode([DONE]) as node:
                done = ctl(node.address, "login", "ann", stdin="caf\xe9\n".encode(encoding))
                self.assertEqual((done.returncode, node.requests), (2, []))
                self.assertIn(b"save it as UTF-8", done.stderr)

    def test_an_error_gives_the_position(self):
        for command, stdin in ((("config", "put", "a"), b"a=1\nb=\xd6\xd0"),
                               (("kv", "transact"), b'{"then":\n [,]}')):
            with self.subTest(command), FakeNode([DONE]) as node:
                done = ctl(node.address, *command, stdin=stdin)
                self.assertEqual(done.returncode, 1)
                self.assertNotIn("POST", [method for method, *_ in node.requests])
                self.assertIn(b"line 2, column 3", done.stderr)

    def test_a_password_is_read_from_a_pipe_that_stays_open(self):
        for encoding in ENCODINGS:
            with self.subTest(encoding), FakeNode([DONE]) as node, subprocess.Popen(
                    [program("troupectl"), "--endpoints", node.address, "login", "ann"],
                    stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0) as login:
                login.stdin.write("secret\n".encode(encoding))
                self.assertEqual(login.wait(PATIENCE_S), 0)
                self.assertEqual(node.requests[0][2], b"username=ann&password=secret")

    def test_certificates_and_keys_may_have_a_byte_order_mark_and_crlf(self):
        with Cluster(1) as cluster:
            tls_files.secure(cluster)
            for what in ("certificate", "key", "authority"):
                path = tls_files.path_of(cluster.nodes[0], what)
                path.write_text(path.read_text(), encoding="utf-8-sig", newline="\r\n")
            cluster.start()
            with mock.patch.dict(os.environ, TROUPE_TLS_AUTHORITY=f"{path}\r"):
                done = ctl(cluster.endpoints(), "kv", "put", "k", "v")
            self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main()
