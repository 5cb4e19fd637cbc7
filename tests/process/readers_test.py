"""What other users of the machine, senders without credentials and mere callers can read."""

import contextlib
import json
import os
import stat
import unittest

from actor_routes_test import AUTH, request
from cluster import Cluster
from ctl import ctl
from native_link import PROPOSE, QUERY, REQUESTS, UNKNOWN_GROUP, NativeLink, pack
from programs import program
from waiting import wait_until

VAULT = "/actors/v1/vault"
WITHHELD = "; only operators can see the cause"


class ReadersCase(unittest.TestCase):
    @classmethod
    def start(cls, cluster):
        cls.cluster, cls.node, cls.admin = cluster, cluster.nodes[0], ""
        for node in cluster.nodes:
            node.program = program("readers_server")
        cluster.start()
        cls.ctl("user", "first-admin", stdin=b"secret\n")
        cls.admin = cls.ctl("login", "nacos", stdin=b"secret\n")

    @classmethod
    def ctl(cls, *arguments, **how):
        done = ctl(cls.cluster.endpoints(), *(["--token", cls.admin] if cls.admin else []),
                   *arguments, **how)
        assert done.returncode == 0, done.stderr
        return done.stdout.decode().strip()

    @classmethod
    def add_user(cls, name, *permissions):
        cls.ctl("user", "add", name, stdin=b"secret\n")
        cls.ctl("role", "grant", name, name)
        for permission in permissions:
            cls.ctl("permission", "grant", name, *permission.split())
        return cls.ctl("token", "create", name, "one")

    @classmethod
    def send(cls, token, method, target, body=None, **headers):
        return request(cls.node, method, target, body and json.dumps(body),
                       headers | ({"Authorization": "Bearer " + token} if token else {}))


class FilesTest(unittest.TestCase):
    def readable_by_others(self, folder):
        for entry in os.scandir(folder):
            mode = entry.stat().st_mode
            if entry.is_dir() and mode & stat.S_IRWXO or mode & stat.S_IROTH:
                yield entry.name

    def test_a_directory_that_everyone_can_enter_shows_nothing_of_the_node(self):
        self.addCleanup(os.umask, os.umask(0))
        cluster = self.enterContext(Cluster(1))
        node = cluster.nodes[0]
        node.data.mkdir()
        cluster.start()
        backup = node.directory / "backups" / "one"
        backup.parent.mkdir()
        for command in (("kv", "put", "a", "b"), ("backup", backup),
                        ("restore", backup, "--replace")):
            done = ctl(cluster.endpoints(), *map(str, command))
            self.assertEqual(done.returncode, 0, done.stderr)
        self.assertLessEqual({"log", "state", "snapshots", "restore"}, set(os.listdir(node.data)))
        for folder in (node.data, backup.parent):
            self.assertEqual(list(self.readable_by_others(folder)), [])

        node.kill()
        (node.data / "state.damaged").mkdir()
        for folder in filter(os.path.isdir, node.data.iterdir()):
            folder.chmod(0o755)  # as an earlier release has left it
        cluster.start()
        self.assertEqual(list(self.readable_by_others(node.data)), [])
        self.assertEqual(stat.S_IMODE((node.data / "log").stat().st_mode), 0o750)


class PublicRoutesTest(ReadersCase):
    def test_only_an_administrator_learns_which_tenants_have_no_leader(self):
        self.start(self.enterContext(Cluster(3, AUTH)))
        for name in ("customer", "1234567"):
            self.ctl("group", "create", "tenant:" + name)
        tenant = self.add_user("other", "@group:tenant:other query")
        wait_until(lambda: self.send(tenant, "GET", "/admin/v1/me").status == 200, "the account")
        wait_until(lambda: b'troupe_kind_replicas{kind="tenant"} 2' in
                   self.send("", "GET", "/metrics").body, "both replicas")
        self.cluster.kill_all()
        # A replica of a kind is a reason only for its first few election timeouts.
        self.node.start("--election-timeout-ms", "60000")

        def shown(token, path):
            with contextlib.suppress(OSError):
                return self.send(token, "GET", path).body.decode()
            return ""
        wait_until(lambda: "tenant: 2 not ready" in shown("", "/health/ready"), "the count")
        self.assertIn("tenant:customer", shown(self.admin, "/health/ready"))
        self.assertNotIn("customer", shown(tenant, "/health/ready"))
        wait_until(lambda: "tenant:customer" in shown(self.admin, "/metrics"), "the names")
        for token in ("", "wrong", tenant):
            for path in ("/metrics", "/nacos/actuator/prometheus", "/health/ready",
                         "/nacos/v1/console/health/readiness"):
                self.assertNotIn("tenant:customer", shown(token, path), path)
                self.assertNotIn("tenant:1234567", shown(token, path), path)
        self.assertIn('troupe_kind_leaderless{kind="tenant"} 2', shown("", "/metrics"))


class CallersTest(ReadersCase):
    # The phase that each run reaches, and its error for a mere caller.
    RUNS = {"stuck": ("stuck", "the run is stuck" + WITHHELD),
            "thrown": ("stuck", "the run is stuck" + WITHHELD),
            "uncertain": ("failed", "step 1 (effect charge) has an unknown outcome" + WITHHELD),
            "parent": ("failed", "step 1 (effect charge) has an unknown outcome" + WITHHELD),
            "rejected": ("failed", "sold out"),
            "retrying": ("running", "")}

    @classmethod
    def setUpClass(cls):
        cls.start(cls.enterClassContext(Cluster(1, AUTH)))
        cls.caller = cls.add_user("caller", "@actor:vault:* rw", "@group:tenant:* command query")
        cls.support = cls.add_user("support", "@actor:vault:* rw states")
        cls.end_user = cls.send(cls.admin, "POST", f"{VAULT}/end-user-tokens", {
            "subject": "ann", "permissions": [{"type": name, "prefix": "", "actions": [
                "rw", "states"]} for name in ("cart", "order")]}).json()["token"]
        for way in cls.RUNS:
            cls.run_to_end(way, way)

    @classmethod
    def run_to_end(cls, key, way, start="start"):
        started = cls.send(cls.admin, "POST", f"{VAULT}/order/{key}/{start}", {"way": way},
                           **{"Idempotency-Key": way})
        assert started.status == 200, started.body
        wait_until(lambda: cls.send(cls.admin, "POST", f"{VAULT}/order/{key}/status").json()[
            "phase"] == cls.RUNS[way][0], f"the end of {key}")

    def assert_only_operators_see(self, ask, callers=None):
        self.assertIn(b"planted", ask(self.admin))
        self.assertIn(b"planted", ask(self.support))
        for token in callers or (self.caller, self.end_user):
            self.assertNotIn(b"planted", ask(token))

    def test_a_failed_call_has_its_code_and_reason_but_no_exception(self):
        for path in (f"{VAULT}/cart/a/pay", f"{VAULT}/cart/a/peek"):
            self.assert_only_operators_see(lambda token: self.send(token, "POST", path).body)
            self.assert_only_operators_see(
                lambda token: self.send(token, "POST", "/actors/v1", {"path": path}).body)
            self.assertEqual(self.send(self.end_user, "POST", path).json(), {
                "code": "refused", "reason": "handler_failed", "retriable": False,
                "message": "the handler failed" + WITHHELD})
        self.assertEqual(self.send(self.end_user, "POST", f"{VAULT}/cart/a/buy").json()["message"],
                         "sold out")

    def test_a_run_shows_a_rejection_but_no_exception(self):
        for token in (self.caller, self.end_user):
            listed = {run["key"]: run for run in
                      self.send(token, "GET", f"{VAULT}/order?runs=list").json()["runs"]}
            for way, expected in self.RUNS.items():
                run = f"{VAULT}/order/{way}"
                status = self.send(token, "POST", run + "/status").json()
                events = self.send(token, "GET", run + "/events?cursor=0-0-0").json()["events"]
                for shown in (status, events[-1]["value"], listed[way]):
                    self.assertEqual((shown["phase"], shown["error"]), expected)
        self.assert_only_operators_see(lambda token: self.send(
            token, "POST", f"{VAULT}/order/thrown/status", Prefer="wait=1").body)
        for way in ("thrown", "uncertain", "parent"):
            self.assert_only_operators_see(
                lambda token: self.send(token, "POST", f"{VAULT}/order/{way}/steps").body)
        for token in (self.caller, self.end_user):
            self.assertEqual(self.send(token, "GET", f"{VAULT}/order?states=true").status, 403)

    def test_a_native_client_gets_the_same(self):
        def ask(token, *what):
            with contextlib.closing(NativeLink(self.node, secret=token)) as link:
                reply = link.ask(*what)
            self.assertEqual(reply.code, 0, reply.message)
            return reply.data
        queries = [b"\x40" + pack(*named, b"\x80", "") for named in (
            ("cart", "a", "peek"), ("order", "stuck", "status"), ("order", "uncertain", "steps"))]
        poll = b"\x41" + pack("order", "thrown", [[0, 0, 0]], [], 100, 0)
        call = b"\1\1" + bytes(16) + pack("cart", "a", "pay", b"\x80", "", "", b"", 0, 0)
        for kind, data in ((PROPOSE, call), *((QUERY, b"\1" + each) for each in (*queries, poll))):
            self.assert_only_operators_see(lambda token: ask(token, kind, "vault", data),
                                           [self.caller])
            self.assertIn(WITHHELD.encode(), ask(self.caller, kind, "vault", data))

    def test_a_tenant_gets_no_exception_of_its_processor(self):
        self.ctl("group", "create", "tenant:acme")
        for token in (self.admin, self.caller):
            texts = [self.send(token, method, "/admin/v1/groups/tenant:acme/" + name).body
                     for method, name in (("POST", "command"), ("GET", "query"))]
            with contextlib.closing(NativeLink(self.node, secret=token)) as link:
                texts += [link.ask(kind, "tenant:acme", b"a").message for kind in (PROPOSE, QUERY)]
            for text in texts:
                self.assertIn(b"the processor failed", text)
                self.assertEqual(b"planted" in text, token == self.admin, text)

    def test_a_processor_gets_the_account_as_its_caller_and_no_client_can_name_another(self):
        self.ctl("group", "create", "tenant:named")
        over_http = request(self.node, "POST", "/admin/v1/groups/tenant:named/command", "who",
                            {"Authorization": "Bearer " + self.caller})
        self.assertEqual(over_http.body, b"caller")
        with contextlib.closing(NativeLink(self.node, secret=self.caller)) as link:
            self.assertEqual(link.ask(PROPOSE, "tenant:named", b"who").data, b"caller")
            link.send(REQUESTS, pack([9, PROPOSE, "tenant:named", 100, False, None, b"who", "bob"]))
            self.assertEqual(link.reply().code, UNKNOWN_GROUP)

    def test_a_key_shows_no_events_of_its_previous_run(self):
        def phases(token, key):
            page = self.send(token, "GET", f"{VAULT}/order/{key}/events?cursor=0-0-0&wait_ms=1")
            return [event["value"]["phase"] for event in page.json()["events"]]
        self.run_to_end("reused", "rejected")
        self.assertEqual(phases(self.end_user, "reused"), ["running", "failed"])
        self.run_to_end("reused", "stuck", "start-again")
        self.assertEqual(phases(self.admin, "reused"), ["running", "stuck"])
        self.ctl("workflow", "delete", "vault", "order", "reused")
        wait_until(lambda: self.send(self.admin, "GET", f"{VAULT}/order/reused").status == 404,
                   "the deletion")
        self.assertEqual([phases(token, "reused") for token in (self.admin, self.end_user)],
                         [["failed"], []])
