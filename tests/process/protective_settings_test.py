"""A mistake in a protective setting never leaves a node open: it exits and names the setting, or is
as protected as the other nodes."""

import contextlib
import os
import re
import socket
import subprocess
import unittest
from unittest import mock

import native_link
import network
from accounts_test import AUTH
from cluster import GRPC_OFFSET, Cluster
from ctl import ctl
from http_client import Client
from programs import program
from tls_files import path_of, secure
from waiting import PATIENCE_S, wait_until

SECRETS = dict(zip((flag.removeprefix("--") for flag in AUTH[1::2]), AUTH[2::2]))
IDENTITY = {SECRETS["auth-identity-key"]: SECRETS["auth-identity-value"]}
FIRST_ADMINISTRATOR = ("/nacos/v1/auth/users/admin", "/nacos/v3/auth/user/admin")
SOURCES = ("flag", "variable", "file")
HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0\0\0\4\0\0\0\0\0"
# Valid values for settings that a protected node need not have, if it stays the same with them.
OPTIONAL = {"auth-clients": "true", "auth-token-seconds": "18000", "auth-identity-previous": "old"}


def variable_of(name):
    return "TROUPE_" + name.upper().replace("-", "_")


def protective_names():
    """From the server's own table, so that a new setting is not forgotten."""
    text = subprocess.run([program("trouped"), "--help"], capture_output=True, check=True,
                          text=True).stdout
    return set(re.findall(r"^ +--((?:auth|tls)[\w-]*)", text, re.M))


def start_with(node, source, settings):
    """Starts a node with `settings` as flags, as variables or in a file, and with a new log."""
    flags, variables = [], {}
    if source == "flag":
        flags = [f"--{name}={value}" for name, value in settings.items()]
    elif source == "variable":
        variables = {variable_of(name): value for name, value in settings.items()}
    else:
        file = node.directory / "node.toml"
        file.write_text("".join(f'{name} = "{value}"\n' for name, value in settings.items()))
        flags = ["--config", str(file)]
    node.flags = flags
    node.log.unlink(missing_ok=True)
    with mock.patch.dict(os.environ, variables):
        node.start()


def mistakes(settings, names):
    """Yields a description and the settings, with each mistake in all of `names`."""
    others = {name: value for name, value in settings.items() if name not in names}
    yield "missing", others
    yield "empty", {**others, **dict.fromkeys(names, "")}
    for how, misspell in (("suffix", lambda name: name + "-enabled"),
                          ("swapped", lambda name: name[0] + name[2] + name[1] + name[3:])):
        yield how, {**others, **{misspell(name): settings[name] for name in names}}
    if not any(name.startswith(("auth-identity", "auth-token-key")) for name in names):
        yield "value", {**others, **{name: settings[name] + "x" for name in names}}


def status(node, method, target, headers=None, has_tls=True):
    tls = node.tls if has_tls else None
    with contextlib.closing(Client(node.http_port, host=node.http_host, tls=tls)) as client:
        return client.request(method, target, None, headers).status


def speaks_plain_grpc(node):
    with socket.create_connection((node.http_host, node.http_port + GRPC_OFFSET),
                                  PATIENCE_S) as link:
        link.sendall(HTTP2_PREFACE)
        with contextlib.suppress(ConnectionError):
            return link.recv(4)[3:] == b"\4"
    return False


def protections(node):
    """What clients without credentials get, with and without TLS."""
    links = [native_link.NativeLink(node, tls=tls) for tls in {node.tls, None}]
    for link in links:
        link.close()
    return {"http": {status(node, "GET", target, has_tls=has_tls)
                     for target in ("/kv/v1/a", "/admin/v1/node", "/nacos/v1/cs/configs")
                     for has_tls in (True, False)},
            "native client admitted": any(link.rejection is None for link in links),
            "plain gRPC": speaks_plain_grpc(node)}


class ProtectedClusterTest(unittest.TestCase):
    def start(self, has_tls):
        """Returns the node that the test restarts, and its correct settings."""
        cluster = self.enterContext(Cluster(3, AUTH))
        if has_tls:
            secure(cluster)
        cluster.start()
        model, _, node = cluster.nodes
        self.assertEqual(status(model, "POST", FIRST_ADMINISTRATOR[0]), 200)
        self.expected = protections(model)
        self.assertEqual(self.expected, {"http": {400, 403} if has_tls else {403},
                                         "native client admitted": False,
                                         "plain gRPC": not has_tls})
        node.terminate()
        settings = {"auth": "true", **SECRETS, **OPTIONAL}
        if has_tls:
            settings["tls-mode"] = "all"
            for what in ("certificate", "key", "authority"):
                settings[f"tls-{what}"] = settings[f"tls-public-{what}"] = str(path_of(node, what))
            self.assertEqual(set(settings), protective_names())
        return node, settings

    def check(self, node, source, settings, names):
        """Returns whether the node serves."""
        start_with(node, source, settings)
        try:
            wait_until(lambda: not node.is_running() or "and clients at" in node.log.read_text(),
                       "the node exits or serves")
            if node.is_running():
                self.assertEqual(protections(node), self.expected)
                return True
            self.assertIn(node.process.returncode, (2, 3))
            said = node.log_tail(1).lower().replace("_", "-")
            misspelt = set(settings) - protective_names()
            self.assertRegex(said, "|".join([*names, *misspelt]))
            return False
        finally:
            node.kill()

    def check_mistakes(self, node, settings, selections):
        for source in SOURCES:
            self.assertTrue(self.check(node, source, settings, ["the correct settings serve"]))
            for names in selections:
                for how, wrong in mistakes(settings, names):
                    with self.subTest(source=source, names=names, mistake=how):
                        self.check(node, source, wrong, names)

    def test_a_mistake_in_one_setting_or_in_all_of_a_kind_opens_nothing(self):
        node, settings = self.start(has_tls=True)
        kinds = [[name for name in settings if name.startswith(start)]
                 for start in ("auth", "tls", "")]
        self.check_mistakes(node, settings, [[name] for name in settings] + kinds)

    def test_without_tls_a_mistake_in_the_switches_opens_nothing(self):
        node, settings = self.start(has_tls=False)
        self.check_mistakes(node, settings, [["auth"], ["auth-clients"], list(settings)])

    def test_a_node_with_a_misspelt_secret_is_as_protected_as_the_others(self):
        node, settings = self.start(has_tls=False)
        for name in SECRETS:
            with self.subTest(name):
                self.check(node, "variable", {**settings, name: "X" + settings[name][1:]}, [name])


class NewNodeTest(unittest.TestCase):
    def test_a_request_for_protection_that_would_be_ignored_ends_the_node_before_it_stores(self):
        with Cluster(1) as cluster:
            node, = cluster.nodes
            for name, value, setting in (
                    ("NACOS_AUTH_ENABLE", "true", "--auth "), ("NACOS_AUTH_TOKEN", "s3", "--auth "),
                    ("TROUPE_AUTH_ENABLED", "true", "--auth "), ("TROUPE_AUTH", "", "--auth "),
                    ("TROUPE_AUTH_TOKEN_KEY", "s3", "--auth "), ("TROUPE_TLS", "on", "--tls-"),
                    ("NACOS_AUTH_ENABLE", "", "--auth "),
                    ("NACOS_REMOTE_SERVER_RPC_TLS_ENABLE", "true", "--tls-")):
                done = subprocess.run(node.command(), env={**os.environ, name: value}, text=True,
                                      capture_output=True, timeout=PATIENCE_S, check=False)
                self.assertEqual(done.returncode, 2, name)
                self.assertRegex(done.stderr, f"^trouped: {setting}.*{name}")
                self.assertNotIn("s3", done.stderr)
                self.assertFalse(node.data.exists())

    def test_native_clients_are_unchecked_only_if_that_is_set(self):
        with Cluster(1, (*AUTH, "--auth-clients=false")) as cluster:
            cluster.start()
            self.assertTrue(protections(cluster.nodes[0])["native client admitted"])

    def test_only_with_authentication_are_the_own_routes_served_below_the_context_path(self):
        for flags, expected in (((), 403), (AUTH, 200)):
            with Cluster(1, (*flags, "--context-path", "/a/b")) as cluster:
                cluster.start()
                node, = cluster.nodes
                for base in ("/nacos", "/a/b", "//nacos/"):
                    for method, path in (("PUT", "/kv/v1/a"), ("GET", "/admin/v1/node"),
                                         ("GET", "/actors/v1")):
                        self.assertEqual(status(node, method, path, IDENTITY), 200, path)
                        self.assertEqual(status(node, method, base + path, IDENTITY), expected)
                    self.assertEqual(status(node, "GET", base + "/health/live"), 200)
                    self.assertEqual(status(node, "GET", base + "/console/"), 200 if flags else 302)

    def test_the_first_administrator_cannot_be_created_through_a_proxy(self):
        with Cluster(1, AUTH) as cluster:
            cluster.start()
            node, = cluster.nodes
            for target in FIRST_ADMINISTRATOR:
                for header in ("X-Forwarded-For", "X-Real-IP", "Forwarded"):
                    self.assertEqual(status(node, "POST", target, {header: "127.0.0.1"}), 403)
            self.assertEqual(status(node, "POST", FIRST_ADMINISTRATOR[1]), 200)

    def test_from_another_machine_the_first_administrator_needs_the_identity_secret(self):
        if reason := network.why_not():
            self.skipTest(reason)
        paths = self.enterContext(network.Network(1))
        self.enterContext(paths.hub.entered())
        with Cluster(1, (*AUTH, "--insecure-listen"), paths.homes) as cluster:
            cluster.start()
            node, = cluster.nodes
            for target in FIRST_ADMINISTRATOR:
                self.assertEqual(status(node, "POST", target), 403)
            identity = {variable_of(name): value for name, value in SECRETS.items()}
            for variables, code in (({}, 1), ({**identity, "TROUPE_AUTH_IDENTITY_VALUE": "x"}, 1),
                                    (identity, 0)):
                with mock.patch.dict(os.environ, variables):
                    done = ctl(node.http_address, "user", "first-admin", stdin=b"secret")
                self.assertEqual(done.returncode, code, done.stderr)
                self.assertEqual(b"TROUPE_AUTH_IDENTITY_VALUE" in done.stderr, code == 1)


if __name__ == "__main__":
    unittest.main()
