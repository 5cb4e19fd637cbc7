"""Sends every HTTP route, gRPC request and native request of the server's own tables as a sender
who has no right to it. Each must be rejected, show nothing that was planted, and change nothing.

OUTSIDERS_TARGET is another server that gets the same requests, such as an earlier release, with
any further flags. It may lack Nacos, the kind `tenant` or the app `vault`.
"""

import base64
import contextlib
import http.client
import json
import os
import re
import unittest
import urllib.parse

from cluster import Cluster
from grpc_connections_test import connect
from native_link import (CLOSED, INVALID_ARGUMENT, NO_LEADER, OK, OVERLOADED, PROPOSE, QUERY,
                         REFUSED, UNKNOWN_GROUP, NativeLink)
from outsiders_requests import APPS, CONTEXT_PATH, Tables, nacos_parameters
from programs import program
from scripted_worker import ScriptedWorker
from waiting import PATIENCE_S, wait_until

# A Nacos route stands for its versions v1, v2, v3 and v3/admin.
PUBLIC = """
    GET / /console /console/{...} /console/modules /nacos /nacos/ /nacos/index.html
    GET /health/live /health/ready /health/restore /metrics
    GET /nacos/actuator/health /nacos/actuator/prometheus /nacos/serverlist /nacos/cs/health
    GET /nacos/console/health/liveness /nacos/console/health/readiness
    GET /nacos/console/server/state /nacos/console/server/guide /nacos/console/server/announcement
    GET /nacos/core/state /nacos/core/state/liveness /nacos/core/state/readiness
    GET /nacos/core/cluster/health /nacos/core/cluster/node/self/health
    GET /nacos/ns/operator/metrics /nacos/ns/ops/metrics
    POST /nacos/auth/users/admin /nacos/auth/user/admin
    POST /nacos/auth/login /nacos/auth/users/login /nacos/auth/user/login
    gRPC ServerCheckRequest
"""
# These need an account, but no permission.
SIGNED_IN = """
    GET /admin/v1/me /admin/v1/naming/services /actors/v1 /actors/v1/{}/openapi.json
    GET /nacos/console/namespaces /nacos/console/namespace /nacos/console/namespace/list
    GET /nacos/prometheus /nacos/prometheus/namespaceId/{...}
    GET /nacos/ns/health/checkers /nacos/ns/health/server /nacos/ns/raft/leader /nacos/ns/raft/state
    GET /nacos/ns/operator/distro/client /nacos/ns/operator/push/state /nacos/ns/operator/servers
    GET /nacos/ns/ops/distro/client /nacos/ns/ops/push/state /nacos/ns/ops/servers
    GET /nacos/ns/operator/switches /nacos/ns/ops/switches
    PUT /nacos/auth/users/password
    DELETE /admin/v1/sign-in
    native vault:shards
    gRPC LockOperationRequest
"""

AUTH = ("--auth", "--auth-token-key", "QUJD" * 16, "--auth-identity-key", "Troupe-Server",
        "--auth-identity-value", "planted-identity")
TARGET = os.environ.get("OUTSIDERS_TARGET", "").split()
TENANT = "/admin/v1/groups/tenant:acme"
# No request contains it. It is in values, in names, in exceptions and in the identity secret.
MARKER = b"planted"
# Also in Base64, at each of the three offsets.
FORMS = [MARKER, *(base64.b64encode(bytes(n) + MARKER + b"-")[n + bool(n):10] for n in range(3))]
# Without a quorum or under load, a node may be unable to tell, and says so.
REJECTED = (403, 429, 503)
NATIVE_REJECTED = (REFUSED, OVERLOADED, NO_LEADER, CLOSED)

TEXT = {"type": "string"}
DESK = {"actors": {"box": {
    "fields": {"city": TEXT, "hidden": TEXT}, "indexes": ["city"], "event": "string",
    "handlers": {"store": {"kind": "api", "params": {"city": TEXT, "hidden": TEXT}},
                 "leave": {"kind": "api"}, "fail": {"kind": "api"},
                 "show": {"kind": "query", "result": "string"},
                 "peek": {"kind": "query", "result": "string"}}}}}


def routes_in(listed):
    return {f"{method} {path}" for method, *paths in map(str.split, listed.strip().splitlines())
            for path in paths}


def without_version(route):
    return re.sub(r"/nacos/v\d(/admin)?", "/nacos", route)


def has_marker(data):
    return any(form in data for form in FORMS)


def permissions_for(name):
    return [(f"@group:tenant:{name}", ("r", "w", "command", "query")),
            (f"@actor:*:*/{name}*", ("rw", "states", "issue")), (f"{name}:*:*", ("rw",)),
            (f"@worker:{name}", ("w",))]


class DeskWorker(ScriptedWorker):
    """Does what the actor type of outsiders_server.cpp does."""

    def poll(self):
        finished = []
        while not self.is_stopping.is_set():
            turns = self.exchange(finished=finished, capacity=64, wait_ms=200)["turns"]
            finished = [{"id": turn["id"], "results": [self.result(turn, turn["items"][0])]}
                        for turn in turns]

    @staticmethod
    def result(turn, item):
        given = item["params"]
        return {"store": {"state": given,
                          "actions": [{"do": "publish", "event": given.get("city")}]},
                "leave": {"actions": [{"do": "destroy"}]},
                "show": {"value": turn["state"]["city"]},
                }.get(item["name"], {"error": "planted-exception"})


class Sender:
    """Its connections are open from the start, so that they outlast the end of its access."""

    def __init__(self, test, token="", native=None):
        self.token = token
        self.headers = {"Authorization": "Bearer " + token} if token else {}
        self.http = test.enterContext(contextlib.closing(test.node.client()))
        self.native = test.enterContext(contextlib.closing(
            NativeLink(test.node, **native or {"secret": token})))
        self.grpc = None
        if test.has_nacos:
            self.grpc = test.enterContext(contextlib.closing(connect(test.node)))

    def ask_grpc(self, kind, body):
        return self.grpc.ask(kind, body, {"accessToken": self.token})[1]


class OutsidersCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        with Cluster(1) as lister:
            lister.nodes[0].program = program("outsiders_server")
            lister.start()
            with contextlib.closing(lister.nodes[0].client()) as client:
                cls.tables = Tables(client.request("GET", "/tables").body.decode())
        server, *flags = TARGET or [program("outsiders_server"), "--context-path", CONTEXT_PATH]
        cls.cluster = cls.enterClassContext(Cluster(3, (*AUTH, *flags)))
        for node in cls.cluster.nodes:
            node.program = server
        cls.cluster.start()
        cls.node = cls.cluster.nodes[0]
        cls.admin = ""
        cls.must("POST", "/nacos/v1/auth/users/admin", password="first")
        cls.admin = cls.sign_in("nacos", "first")
        cls.admin = cls.service_token("nacos", "test")
        cls.has_nacos, cls.has_tenants, has_vault = (
            not TARGET or cls.send("GET", path).status == 200
            for path in ("/nacos/v1/cs/health", "/admin/v1/kinds/tenant/groups",
                         "/actors/v1/vault/box"))
        cls.apps = APPS if has_vault else ("desk",)
        if cls.has_nacos:
            # Health checks would change the state.
            cls.must("PUT", "/nacos/v1/ns/operator/switches", entry="check", value="false")
        cls.worker = cls.enterClassContext(DeskWorker(cls.node, "desk", "worker", DESK, cls.admin))
        for name in ("acme", "other", "planted-name") if cls.has_tenants else ():
            cls.must("PUT", f"/admin/v1/groups/tenant:{name}")
        for app in cls.apps:
            cls.must("POST", f"/actors/v1/{app}/box/mine/store", '{"city":"planted-event"}')
            cls.must("POST", f"/actors/v1/{app}/box/mine/leave")
            cls.must("POST", f"/actors/v1/{app}/box/mine/store",
                     '{"city":"Oslo","hidden":"planted-field"}')
        for key in ("acme", "mine") if has_vault else ():
            run = f"/actors/v1/vault/errand/{key}"
            cls.must("POST", run + "/start")
            wait_until(lambda: has_marker(cls.must("POST", run + "/status").body), "a stuck run")
        cls.plantings = 0
        cls.plant()
        cls.config_id = cls.has_nacos and cls.must(
            "GET", "/nacos/v1/cs/configs", show="all", **nacos_parameters(cls.node)).json()["id"]

    def setUp(self):
        """A fault that an earlier test has found may have destroyed the data."""
        if self.has_tenants:
            self.must("PUT", TENANT)
        self.plant()

    @classmethod
    def send(cls, method, path, body=None, **query):
        with contextlib.closing(cls.node.client()) as client:
            return client.request(
                method, path + ("?" + urllib.parse.urlencode(query) if query else ""), body,
                {"Authorization": "Bearer " + cls.admin} if cls.admin else {})

    @classmethod
    def must(cls, *request, statuses=(200,), **query):
        """As the administrator. Repeats a request that was not applied."""
        def settled():
            response = cls.send(*request, **query)
            return response.status != 503 and response
        response = wait_until(settled, request)
        assert response.status in statuses, (request, response.status, response.body)
        return response

    @classmethod
    def sign_in(cls, user, password):
        return cls.must("POST", "/nacos/v1/auth/login", username=user,
                        password=password).json()["accessToken"]

    @classmethod
    def service_token(cls, user, name):
        return cls.must("POST", "/admin/v1/tokens", user=user, name=name).json()["token"]

    @classmethod
    def plant(cls):
        """Changes everything of acme, which also ends the requests that wait for a change."""
        cls.plantings += 1
        value = f"planted-data-{cls.plantings}"
        for name in ("acme", f"planted-name-{cls.plantings}"):
            cls.must("PUT", f"/kv/v1/{name}", value)
            for app in cls.apps:
                cls.must("POST", f"/actors/v1/{app}/box/{name}/store", json.dumps({"city": value}))
            if cls.has_nacos:
                named = nacos_parameters(cls.node) | {"dataId": name, "serviceName": name}
                cls.must("POST", "/nacos/v1/cs/configs", **named | {"content": value})
                cls.must("POST", "/nacos/v1/ns/instance", **named, metadata="a=" + value)
        if cls.has_tenants:
            cls.must("POST", TENANT + "/command", value)

    def add_user(self, name, permissions):
        """With a role of the same name. Returns a token."""
        self.must("POST", "/nacos/v1/auth/users", username=name, password="secret")
        self.must("POST", "/nacos/v1/auth/roles", role=name, username=name)
        for resource, actions in permissions:
            for action in actions:
                self.must("POST", "/nacos/v1/auth/permissions", role=name, resource=resource,
                          action=action)
        return self.sign_in(name, "secret")

    def state(self, statuses=(200,)):
        """As an administrator reads it. The hashes of some groups would also change with time."""
        paths = ["/kv/v1", "/admin/v1/tokens", "/admin/v1/shard-counts",
                 *(f"/nacos/v1/auth/{name}?pageNo=1&pageSize=100"
                   for name in ("users", "roles", "permissions"))]
        for app in self.apps:
            paths += [f"/actors/v1/{app}/box?states=true",
                      *(f"/admin/v1/apps/{app}/{name}" for name in ("paused", "dead-letters"))]
        if "vault" in self.apps:
            paths.append("/actors/v1/vault/errand?runs=list")
        if self.has_tenants:
            paths += ["/admin/v1/kinds/tenant/groups", TENANT + "/id", TENANT + "/query"]
        if self.has_nacos:
            page = "tenant=acme&namespaceId=acme&pageNo=1&pageSize=100"
            paths += ["/nacos/v1/console/namespaces", "/nacos/v1/ns/operator/switches",
                      f"/nacos/v1/cs/configs?search=blur&dataId=&group=&{page}",
                      f"/nacos/v1/ns/catalog/services?withInstances=true&{page}"]
        return {path: self.must("GET", path, statuses=statuses).body for path in paths}

    def sweep_native(self, sender, is_wanted=lambda *request: True):
        """Each of the three yields a request's name, whether it was rejected, and the response."""
        if rejection := sender.native.rejection:
            yield "native hello", True, rejection.message
            return
        for kind, group, data in self.tables.native():
            if not is_wanted(kind, group, data):
                continue
            reply = sender.native.ask(kind, group, data, timeout_ms=1000)
            is_hidden = reply.code == UNKNOWN_GROUP and group.startswith("#")
            is_missing = TARGET and reply.code in (UNKNOWN_GROUP, INVALID_ARGUMENT)
            yield (f"native {group}", reply.code in NATIVE_REJECTED or is_hidden or is_missing,
                   reply.data or reply.message, b"kind %d: %s" % (kind, data))

    def sweep_grpc(self, sender, is_wanted=lambda kind: True):
        for kind, body in self.tables.grpc(self.node) if self.has_nacos else ():
            if not is_wanted(kind):
                continue
            response = sender.ask_grpc(kind, body)
            yield f"gRPC {kind}", response["errorCode"] in REJECTED, json.dumps(response).encode()

    def sweep_http(self, sender, is_wanted=lambda request: True):
        for request in filter(is_wanted, self.tables.http(self.node, self.config_id)):
            response = sender.http.request(*request[1:], sender.headers)
            self.assertNotEqual(response.status, 0, request)
            is_missing = TARGET and response.status in (404, 405, 501)
            is_rejected = response.status in REJECTED or is_missing
            if request.route == "POST /actors/v1" and response.status == 200:
                is_rejected = all(json.loads(line)["status"] in (*REJECTED, 404)
                                  for line in response.body.splitlines())
            yield (without_version(request.route), is_rejected,
                   str(response.headers).encode() + response.body,
                   (request.target + request.body).encode())

    def faults_in(self, results, permitted, may_use=None):
        """By request, the first of each kind of fault."""
        faults = {}
        for name, is_rejected, response, *detail in results:
            shown = [request[:100] for request in detail]
            for marker in re.findall(b"(?:%s)(?:-[a-z]+)?" % b"|".join(FORMS), response):
                faults.setdefault(f"{name} shows {marker.decode()}", shown)
            is_own = may_use and detail and may_use in detail[0]
            if not is_rejected and name not in permitted and not is_own:
                faults.setdefault(f"{name} is not rejected", [*shown, response[-150:]])
        return faults

    def assert_no_faults(self, faults):
        if faults:
            self.fail("".join(f"\n{name}: {seen}" for name, seen in faults.items()))

    def check(self, sender, is_signed_in=False, may_use=None, held=()):
        """`may_use` is part of the requests that the sender's permissions cover."""
        permitted = routes_in(PUBLIC) | (routes_in(SIGNED_IN) if is_signed_in else set())
        before = self.state()
        faults = self.faults_in([*held, *self.sweep_native(sender), *self.sweep_grpc(sender),
                                 *self.sweep_http(sender)], permitted, may_use)
        after = self.state(statuses=(200, 404))
        faults |= {f"{path} has changed": [before[path][-150:], after[path][-150:]]
                   for path in before if before[path] != after[path]}
        self.assert_no_faults(faults)

    def hold_requests(self, sender):
        """Begins requests that wait for a change. Returns a generator of their results."""
        def begin(target):
            connection = http.client.HTTPConnection(self.node.http_address, timeout=PATIENCE_S)
            self.addCleanup(connection.close)
            connection.request("GET", target, headers=sender.headers)
            return target, connection

        def cursor(target):
            return f"{target}&cursor={self.must('GET', target).json()['cursor']}"

        targets = [cursor("/kv/v1?watch=true&key=acme"),
                   *(cursor(f"/actors/v1/{app}/box/acme/events?limit=1") for app in self.apps)]
        if self.has_tenants:
            index = self.must("POST", TENANT + "/command", "a note").headers["Troupe-Index"]
            targets.append(f"{TENANT}/query?after={index}")
            sender.native.begin(QUERY, f"tenant:acme>{index}")
        polls = [begin(target) for target in targets]
        listener = Sender(self, self.admin)
        for kind, body in self.tables.grpc(self.node) if self.has_nacos else ():
            if re.search("Subscribe|Listen|Watch", kind):
                for each in (sender, listener):
                    each.ask_grpc(kind, body | {"groupKeyPattern": "acme>>*>>*-name-*"})

        def results():
            for target, connection in polls:
                yield f"a waiting GET {target}", True, connection.getresponse().read()
            if self.has_tenants:
                yield "a waiting native query", True, sender.native.reply().data
            if self.has_nacos:
                # The administrator's push shows that the sender's would be due.
                latest = f"planted-data-{self.plantings}"
                while latest not in json.dumps(listener.grpc.hear()):
                    pass
                sender.ask_grpc("HealthCheckRequest", {})
                pushed = sender.grpc.calls[sender.grpc.stream]
                yield "a gRPC push", True, b"".join(
                    re.findall(rb"planted-\w+-%d\b" % self.plantings, pushed))
        return results()

    def check_after(self, sender, end_access, **how):
        held = self.hold_requests(sender)
        end_access()
        self.plant()
        self.check(sender, held=held, **how)


class OutsidersTest(OutsidersCase):
    @unittest.skipIf(TARGET, "needs every part of the server")
    def test_the_same_requests_show_the_markers_to_an_administrator(self):
        sender = Sender(self, self.admin)
        held = self.hold_requests(sender)
        self.plant()
        for name, _, response in held:
            self.assertTrue(has_marker(response), (name, response))
        failing = self.sweep_native(sender, lambda kind, group, data: kind == PROPOSE
                                    and group in APPS and data[1] == 1 and b"fail" in data)
        self.assertEqual([has_marker(response) for _, _, response, _ in failing], [True] * 4)
        # Only reads, which leave the cluster to the other tests.
        results = [*self.sweep_native(sender, lambda kind, group, _: kind == QUERY
                                      and group in ("tenant:acme", "kv", *APPS)),
                   *self.sweep_grpc(sender, lambda kind: re.search("Query|List", kind)),
                   *self.sweep_http(sender, lambda request: request.method == "GET")]
        showing = {name for name, _, response, *_ in results if has_marker(response)}
        self.assertLessEqual({"native tenant:acme", "native kv", "native vault", "native desk",
                              "gRPC ConfigQueryRequest", "gRPC ServiceQueryRequest",
                              "GET /kv/v1/{...}", "GET /actors/v1/{...}", "GET /nacos/cs/configs",
                              "GET /admin/v1/kinds/{}/groups", "GET /admin/v1/groups/{}/query"},
                             showing)

    def test_a_client_without_credentials(self):
        self.check(Sender(self))

    def test_another_tenant(self):
        self.check(Sender(self, self.add_user("other", permissions_for("other"))), True)

    def test_a_former_tenant_of_the_same_name(self):
        if not self.has_tenants:
            self.skipTest("the target has no kind")
        sender = Sender(self, self.add_user("former", permissions_for("acme")[:1]))
        wait_until(lambda: sender.native.ask(QUERY, "tenant:acme").code == OK, "its first query")

        def replace_tenant():
            self.must("DELETE", TENANT)
            self.must("PUT", TENANT)
        self.check_after(sender, replace_tenant, is_signed_in=True)

    def test_an_administrator_whose_password_has_changed(self):
        sender = Sender(self, self.sign_in("nacos", "first"), {"user": "nacos", "secret": "first"})
        self.assertIsNone(sender.native.rejection)
        self.check_after(sender, lambda: self.must("PUT", "/nacos/v1/auth/users",
                                                   username="nacos", newPassword="second"))

    def test_an_administrator_whose_service_token_is_revoked(self):
        sender = Sender(self, self.service_token("nacos", "revoked"))
        self.assertIsNone(sender.native.rejection)
        self.check_after(sender, lambda: self.must("DELETE", "/admin/v1/tokens", user="nacos",
                                                   name="revoked"))

    def test_a_deleted_user_whose_name_is_used_again(self):
        sender = Sender(self, self.add_user("reused", permissions_for("acme")))
        self.assertIsNone(sender.native.rejection)

        def replace_user():
            self.must("DELETE", "/nacos/v1/auth/users", username="reused")
            self.must("DELETE", "/nacos/v1/auth/roles", role="reused")
            self.add_user("reused", permissions_for("acme"))
        self.check_after(sender, replace_user)

    def test_a_user_whose_permissions_have_ended(self):
        sender = Sender(self, self.add_user("ended", permissions_for("*")))
        self.assertIsNone(sender.native.rejection)
        self.check_after(sender, lambda: self.must("DELETE", "/nacos/v1/auth/roles", role="ended",
                                                   username="ended"), is_signed_in=True)

    def test_a_reader_gets_only_what_the_app_has_published(self):
        token = self.add_user("reader", [("@actor:*:*/mine*", ("r", "call:fail"))])
        self.check(Sender(self, token), True, may_use=b"mine")

    def test_an_end_user_gets_only_what_the_app_has_published(self):
        for app in self.apps:
            permissions = [{"type": name, "prefix": "mine", "actions": ["r", "call:fail"]}
                           for name in ("box", "errand")]
            issued = self.must("POST", f"/actors/v1/{app}/end-user-tokens",
                               json.dumps({"subject": "ann", "permissions": permissions}))
            with self.subTest(app):
                self.check(Sender(self, issued.json()["token"]), may_use=b"mine")


class WithoutQuorumTest(OutsidersCase):
    def test_public_routes_do_not_name_the_tenants_that_have_no_leader(self):
        if not self.has_tenants:
            self.skipTest("the target has no kind")
        self.worker.__exit__()
        self.cluster.kill_all()
        self.node.start()
        wait_until(lambda: has_marker(self.send("GET", "/metrics").body), "a leaderless tenant")
        public = routes_in(PUBLIC)
        results = self.sweep_http(Sender(self), lambda r: without_version(r.route) in public)
        self.assert_no_faults(self.faults_in(results, public))


if __name__ == "__main__":
    unittest.main()
