"""A node in Nacos's place: its environment, its context path, and imports from Nacos 1.x and 3."""

import json
import os
import unittest
import urllib.parse
from unittest import mock

from cluster import Cluster
from ctl import ctl, ctl_json
from ctl_accounts_test import AUTH
from fake_node import FakeNode
from import_test import Server

PLACEHOLDER = "$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu"  # of "nacos"


def page(*rows):
    return {"totalCount": len(rows), "pageItems": list(rows)}


class ScriptedNacos(FakeNode):
    """`routes`: {path: body, or a function of the parameters}. Any other path returns 404."""

    def __init__(self, routes):
        super().__init__([])
        self.routes = routes

    def next_answer(self):
        path, _, query = self.requests[-1][1].partition("?")
        body = self.routes.get(path.removeprefix("/nacos"))
        if callable(body):
            body = body(dict(urllib.parse.parse_qsl(query, keep_blank_values=True)))
        return (404, b"") if body is None else (200, json.dumps(body).encode())


def nacos_3(routes):
    """The routes as Nacos 3 serves them, with each body in "data"."""
    def wrapped(body):
        def respond(asked):
            data = body(asked) if callable(body) else body
            return None if data is None else {"code": 0, "message": "success", "data": data}
        return respond
    return ScriptedNacos({"/v3/auth/user/login": {"accessToken": "token"},
                          **{"/v3" + path: wrapped(body) for path, body in routes.items()}})


class MigrationTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, ("--context-path", "/a/b/", "--auth=false")))
        with mock.patch.dict(os.environ, NACOS_AUTH_ENABLE="true", NACOS_AUTH_TOKEN="swordfish"):
            cluster.start()
        cls.node, cls.endpoints = cluster.nodes[0], cluster.endpoints()
        cls.host = {"ip": "127.0.0.1", "port": cls.node.http_port, "weight": 2.5, "healthy": True,
                    "enabled": False, "ephemeral": False, "metadata": {"k": "v"}}

    def run_import(self, nacos, *more, code=0, token=()):
        """Returns the findings by name."""
        done = ctl(self.endpoints, *token, "--output", "json", "import", "nacos",
                   "--from", nacos.address, "--jobs", "1", *more, stdin=b"password\n")
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return {each["name"]: each["why"] for each in json.loads(done.stdout)["findings"]
                if each["state"] != "extra"}

    def check_ports(self, service):
        shown = self.node.get_json("/a/b/v1/ns/catalog/service?serviceName=G@@" + service)
        return [cluster["defaultCheckPort"] for cluster in shown["clusters"]]

    def test_nacos_variables_are_logged_without_their_values(self):
        log = self.node.log.read_text()
        self.assertRegex(log, "NACOS_AUTH_ENABLE .*--auth ")
        self.assertRegex(log, "NACOS_AUTH_TOKEN .*--auth-token-key")
        self.assertNotIn("swordfish", log)

    def test_nacos_1_keeps_its_check_port_and_what_is_not_copied_is_reported(self):
        cluster = {"name": "c", "healthChecker": {"type": "TCP"}, "useIPPort4Check": False,
                   "defaultCheckPort": 80, "defCkport": self.node.http_port, "metadata": {}}
        hosts = [self.host, {**self.host, "port": 1, "ephemeral": True, "enabled": True}]
        with ScriptedNacos({
            "/v1/console/namespaces": {"code": 200, "data": [{"namespace": ""}]},
            "/v1/ns/catalog/services": {"count": 1,
                                        "serviceList": [{"name": "old", "groupName": "G"}]},
            "/v1/ns/catalog/service": {"service": {"protectThreshold": 0},
                                       "clusters": [cluster, {**cluster, "name": "unused"}]},
            "/v1/ns/catalog/instances": lambda asked: (
                {"count": 2, "list": hosts} if asked["clusterName"] == "c"
                else {"count": 0, "list": []}),
        }) as nacos:
            findings = self.run_import(nacos, "--only", "services,users", code=1)
        self.assertEqual(self.check_ports("old"), [self.node.http_port] * 2)
        self.assertEqual(set(findings), {"public/G/old", "*"})
        self.assertIn("also has ephemeral instances", findings["public/G/old"])
        self.assertIn("/v1/auth/users", findings["*"])

    def test_an_ldap_user_keeps_its_roles_but_not_the_placeholder_password(self):
        def sign_in(user, password):
            return new.send("POST", "/nacos/v1/auth/login", username=user, password=password).status

        cluster = self.enterContext(Cluster(1, AUTH))
        cluster.start()
        self.endpoints = cluster.endpoints()
        new = Server(cluster.nodes[0].http_port, "secret")
        token = ("--token", new.token)
        # As an earlier release imported it.
        new.ask("POST", "/admin/v1/import/user", username="LDAP_old", hash=PLACEHOLDER)
        users = [{"username": name, "password": PLACEHOLDER}
                 for name in ("local", "LDAP_ann", "LDAP_old")]
        with nacos_3({
            "/admin/core/namespace/list": [],
            "/auth/user/list": page(*users, {"username": "hidden", "password": None}),
            "/auth/role/list": page({"role": "dev", "username": "LDAP_ann"},
                                    {"role": "ROLE_ADMIN", "username": "LDAP_old"}),
            "/auth/permission/list": page({"role": "dev", "resource": "dev:*:*", "action": "r"}),
        }) as nacos:
            self.assertEqual(set(self.run_import(nacos, "--only", "users", token=token)),
                             {"LDAP_ann", "LDAP_old", "hidden", "ROLE_ADMIN/LDAP_old"})
            self.assertEqual([sign_in(user["username"], "nacos") for user in users],
                             [200, 403, 403])
            done = ctl(self.endpoints, *token, "user", "password", "LDAP_ann", stdin=b"own\n")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertNotIn("LDAP_ann", self.run_import(nacos, "--only", "users", token=token))
        self.assertEqual(sign_in("LDAP_ann", "own"), 200)

    def test_nacos_3_is_read_through_its_admin_api(self):
        def of_app(body):
            key = {"namespaceId": "public", "groupName": "G", "dataId": "app"}
            return lambda asked: body if key.items() <= asked.items() else None

        def of_service(body):
            key = {"namespaceId": "public", "groupName": "G", "serviceName": "new"}
            return lambda asked: body if key.items() <= asked.items() else None

        now_ms = 4_000_000_000_000  # a node replaces a future time with its own
        rows = {"5": {"opType": "I", "publishType": "gray", "grayName": "beta"},
                "4": {"opType": "I", "publishType": "gray", "grayName": "canary"},
                "3": {"opType": "I", "publishType": "gray", "grayName": "tag_blue"},
                "2": {"opType": "U", "publishType": "formal", "content": "one"},
                "1": {"opType": "I", "publishType": "formal", "content": "one"}}
        listed = [{"id": nid, "opType": row["opType"], "publishType": row["publishType"],
                   "modifyTime": now_ms} for nid, row in rows.items()]
        cluster = {"clusterName": "c", "healthChecker": {"type": "TCP"}, "metadata": {},
                   "healthyCheckPort": self.node.http_port, "useInstancePortForCheck": False}
        with nacos_3({
            "/admin/core/namespace/list": [{"namespace": "public"}],
            "/admin/cs/history/configs": [{"groupName": "G", "dataId": "app"}],
            "/admin/cs/config": of_app({"content": "two", "type": "yaml", "configTags": "a"}),
            "/admin/cs/config/beta": of_app({"content": "beta",
                                             "grayRule": '{"type":"beta","expr":"127.0.0.9"}'}),
            "/admin/cs/history/list": of_app(page(*listed)),
            "/admin/cs/history": lambda asked: rows[asked["nid"]],
            "/admin/ns/service/list": page({"name": "new", "groupName": "G"}),
            "/admin/ns/service": of_service({"protectThreshold": 0.5, "ephemeral": False,
                                             "clusterMap": {"c": cluster}}),
            "/admin/ns/instance/list": of_service([self.host]),
        }) as nacos:
            findings = self.run_import(nacos, "--only", "configs,services", "--from-user", "nacos")
        self.assertEqual(nacos.requests[-1][3]["Authorization"], "Bearer token")
        self.assertEqual(findings, {"public/G/app": "was copied without its gray release canary, "
                                                    "its release for the tag blue"})
        config = "/a/b/v1/cs/configs?group=G&dataId=app"
        shown = self.node.get_json(config + "&show=all")
        self.assertEqual([shown[name] for name in ("content", "type", "configTags")],
                         ["two", "yaml", "a"])
        self.assertEqual(self.node.get_json(config + "&beta=true")["data"]["betaIps"], "127.0.0.9")
        history = ctl_json(self.endpoints, "config", "history", "app", "--group-name", "G")
        self.assertEqual(len(history["changes"]), 2)
        self.assertEqual(self.check_ports("new"), [self.node.http_port])
