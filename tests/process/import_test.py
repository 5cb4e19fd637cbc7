"""troupectl import nacos. A second Troupe cluster stands in for Nacos. TROUPE_NACOS_PORT selects a
real Nacos on loopback instead, which must be empty and have authentication on."""

import io
import json
import os
import unittest
import urllib.parse
import zipfile

from cluster import Cluster, free_port
from ctl import ctl
from ctl_accounts_test import AUTH
from http_client import Client
from tls_files import secure
from waiting import wait_until

CONFIGS = "/nacos/v1/cs/configs"
HISTORY = "/nacos/v1/cs/history"
NS = "/nacos/v1/ns"
ACCOUNTS = "/nacos/v1/auth"


class Server:
    """The source or the target, accessed as its administrator in one namespace."""

    def __init__(self, port, password, tls=None):
        self.tls = tls
        self.port = port
        self.token = self.space = ""
        self.ask("POST", f"{ACCOUNTS}/users/admin", password=password)
        self.token = self.log_in("nacos", password)

    def log_in(self, user, password):
        def token():
            answer = self.send("POST", f"{ACCOUNTS}/login", username=user, password=password)
            return answer.status == 200 and answer.json()["accessToken"]
        return wait_until(token, f"{user} signed in")

    def send(self, method, path, headers=None, **given):
        given = {"tenant": self.space, "namespaceId": self.space, "group": "G",
                 "accessToken": self.token, **given}
        client = Client(self.port, tls=self.tls)
        answer = client.request(method, f"{path}?{urllib.parse.urlencode(given)}", None, headers)
        client.close()
        return answer

    def ask(self, method, path, **given):
        answer = self.send(method, path, **given)
        assert answer.status == 200, answer.body
        return answer

    def publish(self, data_id, content, **more):
        self.ask("POST", CONFIGS, dataId=data_id, content=content, **more)

    def config(self, data_id):
        return json.loads(self.ask("GET", CONFIGS, dataId=data_id, show="all").body or "null")

    def history(self, data_id):
        rows = self.ask("GET", HISTORY, dataId=data_id, search="accurate").json()["pageItems"]
        return [(row["opType"].strip(), row["srcUser"], row["lastModifiedTime"],
                 self.ask("GET", HISTORY, dataId=data_id, nid=row["id"]).json()["content"])
                for row in rows]

    def instance(self, method, service, ip, **more):
        self.ask(method, f"{NS}/instance", serviceName=service, ip=ip, port=self.port,
                 **{"ephemeral": "false", **more})

    def wait_hosts(self, service, wanted):
        def hosts():
            found = self.ask("GET", "/nacos/v2/ns/catalog/instances", serviceName=service,
                             pageNo=1, pageSize=10).json()["data"]["instances"]
            return {h["ip"]: (h["weight"], h["enabled"], h["metadata"]) for h in found}
        wait_until(lambda: hosts() == wanted, f"{service} has {wanted}")


class ImportTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        def started(size):
            cluster = cls.enterClassContext(Cluster(size, AUTH))
            cluster.start()
            return cluster
        port = os.environ.get("TROUPE_NACOS_PORT") or started(1).nodes[0].http_port
        cls.old = Server(int(port), "old")
        cls.cluster = started(3)
        cls.new = Server(cls.cluster.nodes[0].http_port, "new")

    def setUp(self):
        self.space = self.old.space = self.new.space = f"{self._testMethodName[5:30]}{os.getpid()}"
        self.old.ask("POST", "/nacos/v2/console/namespace", namespaceName="开发")

    def command(self, source, *more, code=0, stdin=b"old\n", token=None, **how):
        done = ctl(self.cluster.endpoints(), "--token", token or self.new.token, "import", "nacos",
                   "--from", source, "--namespace", self.space, *more, stdin=stdin, **how)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return (done.stdout or done.stderr).decode()

    def run_import(self, *more, only="configs,services", code=0):
        """Returns the number written of each kind, and the findings by the last part of their
        name."""
        data = json.loads(self.command(f"http://127.0.0.1:{self.old.port}", "--from-user", "nacos",
                                       "--only", only, "--output", "json", *more, code=code))
        return ({row["kind"]: row["written"] for row in data["counts"] if row["written"]},
                {f["name"].split("/")[-1]: f"{f['state']} {f['why']}".strip()
                 for f in data["findings"]})

    def test_https_sources_are_read_when_their_certificate_is_trusted(self):
        source = self.enterContext(Cluster(1, AUTH))
        authority = secure(source)
        source.start()
        old = Server(source.nodes[0].http_port, "old", source.nodes[0].tls)
        old.space = self.space
        old.ask("POST", "/nacos/v2/console/namespace", namespaceName="secure")
        old.publish("app", "over TLS")
        arguments = (f"https://127.0.0.1:{old.port}", "--from-user", "nacos", "--only", "configs")
        self.assertIn("issuer certificate", self.command(*arguments, code=3, timeout="2"))
        self.command(*arguments, "--from-authority", authority.file)
        self.assertEqual(self.new.config("app")["content"], "over TLS")

    def test_configurations_are_imported_once_with_details_and_history(self):
        old, new = self.old, self.new
        old.publish("app", "one")
        old.ask("DELETE", CONFIGS, dataId="app")
        old.publish("app", "two", type="json")
        old.publish("app", "\ufeffa: 值 100%+\r\n", type="yaml", desc="说明", config_tags="a,b",
                    appName="shop")
        self.assertEqual(self.run_import("--check", code=1),
                         ({}, {self.space: "missing", "app": "missing"}))
        self.assertEqual(self.run_import(), ({"namespace": 1, "configuration": 1}, {}))
        for name in ("content", "md5", "type", "desc", "configTags", "appName"):
            self.assertEqual(new.config("app")[name], old.config("app")[name])
        self.assertEqual(self.run_import(), ({}, {}))
        old.publish("app", "four", type="yaml")
        old.publish("app", "five", type="yaml", desc="说明")
        self.assertEqual(self.run_import("--check", code=1), ({}, {"app": "different content"}))
        self.assertEqual(self.run_import(), ({"configuration": 1}, {}))
        self.assertEqual(len(new.history("app")), 6)
        self.assertEqual(new.history("app"), old.history("app"))

    def test_a_beta_release_stays_a_beta_release(self):
        self.old.publish("app", "for all")
        self.old.publish("app", "for some", headers={"betaIps": "127.0.0.9"})
        self.assertEqual(self.run_import()[0]["beta"], 1)
        for address, content in (("127.0.0.8", b"for all"), ("127.0.0.9", b"for some")):
            read = self.new.ask("GET", CONFIGS, dataId="app", headers={"X-Real-IP": address})
            self.assertEqual(read.body, content)
        self.assertEqual(len(self.new.history("app")), 1)
        self.old.ask("DELETE", CONFIGS, dataId="app", beta="true")
        self.assertEqual(self.run_import("--prune"), ({"beta": 1}, {}))

    def test_changes_made_in_troupe_are_kept_without_overwrite(self):
        for name in ("edited", "removed", "gone"):
            self.old.publish(name, "theirs")
        self.run_import()
        self.old.ask("DELETE", CONFIGS, dataId="gone")
        self.assertEqual(self.run_import(), ({}, {"gone": "extra"}))
        self.new.publish("edited", "ours")
        self.new.publish("added", "ours")
        self.new.ask("DELETE", CONFIGS, dataId="removed")
        written, found = self.run_import("--prune", code=1)
        self.assertEqual(written, {"configuration": 1})
        self.assertEqual({name for name, why in found.items() if "--overwrite" in why},
                         {"edited", "added", "removed"})
        self.assertEqual(self.new.config("edited")["content"], "ours")
        self.assertIsNone(self.new.config("gone"))
        self.assertEqual(self.run_import("--prune", "--overwrite"), ({"configuration": 3}, {}))
        self.assertEqual(self.new.config("edited")["content"], "theirs")

    def test_services_are_imported_with_settings_and_persistent_instances(self):
        old, new = self.old, self.new
        old.ask("POST", f"{NS}/service", serviceName="empty")
        old.ask("POST", f"{NS}/service", serviceName="G@@db", protectThreshold=0.3, metadata="a=1")
        old.instance("POST", "G@@db", "127.0.0.1", weight=2.5, metadata='{"v":"1.10","区":""}')
        old.instance("POST", "G@@db", "127.0.0.2", enabled="false", clusterName="b")
        old.ask("PUT", f"{NS}/cluster", serviceName="G@@db", clusterName="b", checkPort=old.port,
                useInstancePort4Check="false", healthChecker='{"type":"HTTP","path":"/up"}')
        hosts = {"127.0.0.1": (2.5, True, {"v": "1.10", "区": ""}), "127.0.0.2": (1, False, {})}
        old.wait_hosts("G@@db", hosts)
        self.assertEqual(self.run_import(),
                         ({"namespace": 1, "service": 2, "cluster": 2, "instance": 2}, {}))
        new.wait_hosts("G@@db", hosts)
        shown = new.ask("GET", f"{NS}/service", serviceName="G@@db").json()
        self.assertEqual((shown["protectThreshold"], shown["metadata"]), (0.3, {"a": "1"}))
        self.assertEqual(shown["clusters"][1]["healthChecker"]["path"], "/up")
        old.instance("PUT", "G@@db", "127.0.0.1", weight=7, metadata='{"v":"2","区":"东"}')
        old.instance("DELETE", "G@@db", "127.0.0.2", clusterName="b")
        hosts = {"127.0.0.1": (7, True, {"v": "2", "区": "东"})}
        old.wait_hosts("G@@db", hosts)
        self.assertEqual(self.run_import("--prune"), ({"instance": 2}, {}))
        new.wait_hosts("G@@db", hosts)

    def test_services_that_were_changed_in_troupe_are_kept_without_overwrite(self):
        old, new = self.old, self.new
        old.ask("POST", f"{NS}/service", serviceName="db", protectThreshold=0.3)
        for ip in ("127.0.0.1", "127.0.0.2"):
            old.instance("POST", "db", ip)
        hosts = {"127.0.0.1": (1, True, {}), "127.0.0.2": (1, True, {})}
        old.wait_hosts("db", hosts)
        self.run_import()
        new.ask("PUT", f"{NS}/service", serviceName="db", protectThreshold=0)
        for method, ip in (("POST", "127.0.0.1"), ("DELETE", "127.0.0.2"), ("POST", "127.0.0.3")):
            new.ask(method, f"{NS}/instance", serviceName="db", ip=ip, port=old.port, weight=2,
                    ephemeral="false")
        ours = {"127.0.0.1": (2, True, {}), "127.0.0.3": (2, True, {})}
        new.wait_hosts("db", ours)
        written, found = self.run_import("--prune", code=1)
        self.assertEqual(written, {})
        self.assertIn("--overwrite", found["db"])
        new.wait_hosts("db", ours)
        self.assertEqual(self.run_import("--prune", "--overwrite"),
                         ({"service": 1, "instance": 3}, {}))
        new.wait_hosts("db", hosts)

    def test_access_that_has_ended_in_troupe_stays_ended_without_overwrite(self):
        source, target = (self.enterContext(Cluster(1, AUTH)) for _ in range(2))
        source.start()
        target.start()
        self.cluster = target
        self.old = old = Server(source.nodes[0].http_port, "old")
        self.new = new = Server(target.nodes[0].http_port, "new")
        grant = {"role": "dev", "resource": "dev:*:*", "action": "rw"}
        for user in ("ann", "bob", "eve"):
            old.ask("POST", f"{ACCOUNTS}/users", username=user, password="leaked")
        old.ask("POST", f"{ACCOUNTS}/roles", username="eve", role="dev")
        old.ask("POST", f"{ACCOUNTS}/permissions", **grant)
        self.run_import(only="users")
        new.ask("PUT", f"{ACCOUNTS}/users", username="ann", newPassword="ours")
        new.ask("DELETE", f"{ACCOUNTS}/users", username="bob")
        new.ask("DELETE", f"{ACCOUNTS}/roles", username="eve", role="dev")
        new.ask("DELETE", f"{ACCOUNTS}/permissions", **grant)
        new.ask("POST", f"{ACCOUNTS}/users", username="added", password="ours")
        old.ask("POST", f"{ACCOUNTS}/users", username="later", password="theirs")
        written, found = self.run_import("--prune", only="users", code=1)
        self.assertEqual(written, {"user": 1})
        self.assertEqual({name for name, why in found.items() if "--overwrite" in why},
                         {"ann", "bob", "eve", "rw", "added"})
        new.log_in("ann", "ours")
        self.assertEqual(self.run_import("--prune", "--overwrite", only="users")[0],
                         {"user": 3, "role": 1, "permission": 1})
        new.log_in("ann", "leaked")

    def test_an_ephemeral_service_gets_its_settings_once_its_clients_have_registered(self):
        for service in ("web", "left"):
            self.old.instance("POST", service, "127.0.0.1", ephemeral="true")
        self.old.instance("DELETE", "left", "127.0.0.1", ephemeral="true")
        self.old.wait_hosts("web", {"127.0.0.1": (1, True, {})})
        self.old.ask("PUT", f"{NS}/service", serviceName="web", protectThreshold=0.5)
        written, found = self.run_import()
        self.assertEqual(written, {"namespace": 1})
        self.assertIn("note is ephemeral", found["web"])
        self.new.instance("POST", "web", "127.0.0.1", ephemeral="true")
        self.new.wait_hosts("web", {"127.0.0.1": (1, True, {})})
        self.assertEqual(self.run_import("--prune"), ({"service": 1}, {}))

    def test_users_keep_passwords_and_permissions_and_cannot_import(self):
        old, new = self.old, self.new
        old.ask("POST", f"{ACCOUNTS}/users", username="ann", password="密码 1")
        old.ask("POST", f"{ACCOUNTS}/roles", username="ann", role="dev")
        old.ask("POST", f"{ACCOUNTS}/permissions", role="dev", resource=f"{self.space}:*:*",
                action="rw")
        written, found = self.run_import(only="users")
        self.assertEqual(written, {"user": 1, "role": 1, "permission": 1})
        self.assertIn("keeps its current password", found["nacos"])
        token = new.log_in("ann", "密码 1")
        new.publish("hers", "text", accessToken=token)
        for route in ("config", "user", "marks"):
            refused = new.send("POST", f"/admin/v1/import/{route}", accessToken=token)
            self.assertEqual(refused.status, 403)
        self.assertIn("administrator", self.command(f"127.0.0.1:{old.port}", token=token, code=1))
        for wrong in ("secret", "$2a$31$" + "a" * 53):
            refused = new.send("POST", "/admin/v1/import/user", username="bob", hash=wrong)
            self.assertEqual(refused.status, 400)
        old.ask("PUT", f"{ACCOUNTS}/users", username="ann", newPassword="later")
        self.assertEqual(self.run_import(only="users")[0], {"user": 1})
        new.log_in("ann", "later")
        old.ask("DELETE", f"{ACCOUNTS}/users", username="ann")
        self.assertEqual(self.run_import("--prune", only="users")[0], {"user": 1, "role": 1})

    def test_browser_urls_are_accepted_and_a_wrong_address_is_reported(self):
        address = f"127.0.0.1:{self.old.port}"
        signed_in = ("--from-user", "nacos", "--only", "configs")
        for form in (address, f"HTTP://{address}/nacos/", f"http://{address}/nacos/index.html#/a"):
            self.assertIn("Nothing is missing", self.command(form, *signed_in))
        self.assertIn("--from-user", self.command(address, code=1))
        self.assertIn("the password", self.command(address, *signed_in, stdin=b"no", code=1))
        self.assertIn("/other/v1", self.command(f"{address}/other", code=1))
        self.assertNotIn("secret", self.command(f"http://nacos:secret@{address}", code=2))
        done = ctl(self.cluster.endpoints(), "--token", self.new.token, "import", "nacos", "--from",
                   f"127.0.0.1:{free_port()}", timeout="3")
        self.assertEqual(done.returncode, 3)
        self.assertIn(b"Nacos: 127.0.0.1", done.stderr)

    def test_an_archive_is_imported_and_its_errors_are_reported(self):
        self.old.publish("app", "a: 值", type="yaml", desc="kept")
        archive = self.old.ask("GET", CONFIGS, exportV2="true", ids="").body
        self.assertEqual(self.command("-", stdin=archive), "1 written\n")
        self.assertEqual(self.new.config("app")["desc"], "kept")
        self.new.publish("app", "ours")
        self.assertIn("0 written, 1 already existed", self.command("-", stdin=archive))
        self.command("-", "--overwrite", stdin=archive)
        self.assertEqual(self.new.config("app")["content"], "a: 值")
        made = io.BytesIO()
        with zipfile.ZipFile(made, "w") as files:
            files.writestr("G/old.txt", "中文".encode("gbk"))
        self.assertIn("G/old.txt: invalid content, it is not UTF-8",
                      self.command("-", stdin=made.getvalue(), code=1))
        self.assertIn("not a ZIP archive", self.command("-", stdin=archive[:40], code=1))
        self.assertIn("No such file", self.command("absent.zip", code=2))
        self.assertIn("exceeds the request limit", self.command("/dev/zero", code=1))
