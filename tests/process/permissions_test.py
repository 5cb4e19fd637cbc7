"""Which action and which kind of token permits which route, for a C++ app and a worker app."""

import http.client
import json
import unittest

import minimal_worker
from actor_routes_test import AUTH, SHOP, request
from cluster import Cluster
from ctl import ctl
from programs import program
from waiting import PATIENCE_S, wait_until

IDLE = "/actors/v1/idle"
# The worker app has no worker, so its calls get a message that is rejected after the permission.
WRONG = {"unknown": 1}
# By name: the method, the path, the message, and the status if it is permitted.
ROUTES = {
    "shop": {"command": ("POST", f"{SHOP}/order/a1/pay", {}, 422),
             "other command": ("POST", f"{SHOP}/order/a1/place", WRONG, 400),
             "query": ("POST", f"{SHOP}/order/a1/show", {}, 200),
             "watch": ("GET", f"{SHOP}/order/a1/events", None, 200),
             "list": ("GET", f"{SHOP}/order?prefix=a", None, 200),
             "states": ("GET", f"{SHOP}/order?prefix=a&states=true", None, 200),
             "inspection": ("GET", f"{SHOP}/order/a1", None, 404),
             "other key": ("POST", f"{SHOP}/order/b1/show", {}, 200),
             "other keys": ("GET", f"{SHOP}/order", None, 200),
             "other type": ("POST", f"{SHOP}/stock/a1/show", {}, 200)},
    "idle": {"command": ("POST", f"{IDLE}/Counter/a1/add", WRONG, 400),
             "other command": ("POST", f"{IDLE}/Counter/a1/crash", WRONG, 400),
             "query": ("POST", f"{IDLE}/Counter/a1/show", WRONG, 400),
             "watch": ("GET", f"{IDLE}/Counter/a1/events", None, 200),
             "list": ("GET", f"{IDLE}/Counter?prefix=a", None, 200),
             "states": ("GET", f"{IDLE}/Counter?prefix=a&states=true", None, 200),
             "inspection": ("GET", f"{IDLE}/Counter/a1", None, 404),
             "other key": ("POST", f"{IDLE}/Counter/b1/show", WRONG, 400),
             "other keys": ("GET", f"{IDLE}/Counter", None, 200),
             "other type": ("POST", f"{IDLE}/Hasty/a1/show", WRONG, 400)}}
TYPES = {"shop": "order", "idle": "Counter"}


def permitted_by(app):
    """The routes of each action. The worker app's type has an index, which changes nothing."""
    reads = {"query", "watch", "list"}
    writes = {"command", "other command"}
    return {"r": reads, "w": writes, "rw": reads | writes, "call:*": writes | {"query"},
            "call:" + ROUTES[app]["command"][1].rpartition("/")[2]: {"command"},
            "call:show": {"query"}, "call:events": set(), "watch": {"watch"}, "list": {"list"},
            "states": {"states"}}


class PermissionsCase(unittest.TestCase):
    FLAGS = AUTH

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1, cls.FLAGS))
        cls.node = cls.cluster.nodes[0]
        cls.node.program = program("shop")
        cls.cluster.start()
        cls.admin = ""
        if "--auth" in cls.FLAGS:
            cls.ctl("user", "first-admin", stdin=b"secret\n")
            cls.admin = cls.ctl("login", "nacos", stdin=b"secret\n")
        described = minimal_worker.described()
        described["actors"]["Counter"]["indexes"] = ["count"]
        wait_until(lambda: cls.send(cls.admin, "PUT", "/workers/v1/idle", described).status == 200,
                   "the worker app is registered")
        for app, routes in ROUTES.items():
            wait_until(lambda: all(cls.send(cls.admin, *route[:3]).status == route[3]
                                   for route in routes.values()), f"{app} has started")

    @classmethod
    def ctl(cls, *arguments, fails=False, **how):
        done = ctl(cls.cluster.endpoints(), *(["--token", cls.admin] if cls.admin else []),
                   *arguments, **how)
        assert (done.returncode != 0) == fails, done.stderr
        return (done.stderr if fails else done.stdout).decode().strip()

    @classmethod
    def send(cls, token, method, target, body=None, **headers):
        target += ("&" if "?" in target else "?") + f"timeout_ms={PATIENCE_S * 1000}"
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        return request(cls.node, method, target, text,
                       headers | ({"Authorization": "Bearer " + token} if token else {}))

    def add_user(self, name):
        """With a role of the same name. Returns a token from a sign-in, and a service token."""
        self.ctl("user", "add", name, stdin=b"secret\n")
        self.ctl("role", "grant", name, name)
        return self.ctl("login", name, stdin=b"secret\n"), self.ctl("token", "create", name, "one")

    def permit(self, method, role, resource, action):
        changed = self.send(self.admin, method, "/nacos/v1/auth/permissions?"
                            f"role={role}&resource=@actor:{resource}&action={action}")
        self.assertEqual(changed.status, 200, changed.body)

    def issue(self, issuer, app, *actions, subject="ann", status=200, **members):
        """The token, or else the error's message. By default it is for the keys with prefix a."""
        lifetime = {"lifetime_ms": members.pop("lifetime_ms")} if "lifetime_ms" in members else {}
        permission = {"type": TYPES[app], "actions": actions, **(members or {"prefix": "a"})}
        issued = self.send(issuer, "POST", f"/actors/v1/{app}/end-user-tokens",
                           {"subject": subject, "permissions": [permission], **lifetime})
        self.assertEqual(issued.status, status, (actions, issued.body))
        return issued.json()["token" if status == 200 else "message"]

    def in_batch(self, token, line):
        return json.loads(self.send(token, "POST", "/actors/v1", line).body.splitlines()[0])

    def open_stream(self, token, *paths):
        """Returns a function that reads the next result."""
        connection = http.client.HTTPConnection(self.node.http_address, timeout=PATIENCE_S)
        self.addCleanup(connection.close)
        connection.request("POST", f"/actors/v1?timeout_ms={PATIENCE_S * 1000}", "\n".join(
            json.dumps({"path": path + "/events", "watch": "stream"}) for path in paths),
            {"Authorization": "Bearer " + token})
        response = connection.getresponse()
        self.assertEqual(response.readline(), b"{}\n")
        return lambda: json.loads(response.readline())

    def usable(self, token, app):
        """The names of the routes that permit the token, alone and in a batch."""
        names = set()
        for name, (method, path, body, permitted) in ROUTES[app].items():
            status = self.send(token, method, path, body).status
            self.assertIn(status, (permitted, 403), name)
            line = {"path": path} | ({"message": body} if method == "POST" else {"watch": "poll"})
            is_batched = method == "POST" or name == "watch"
            self.assertEqual(self.in_batch(token, line)["status"], status if is_batched else 404,
                             name)
            if status == permitted:
                names.add(name)
        return names


class PermissionsTest(PermissionsCase):
    def test_each_action_permits_only_its_routes(self):
        tokens = self.add_user("ann")
        for app, kind in TYPES.items():
            for action, routes in permitted_by(app).items():
                self.permit("POST", "ann", f"{app}:{kind}/a*", action)
                for token in tokens:
                    self.assertEqual(self.usable(token, app), routes, (app, action))
                self.permit("DELETE", "ann", f"{app}:{kind}/a*", action)

    def test_troupectl_grants_several_actions_and_rejects_unknown_ones(self):
        permission = "clerk", "@actor:shop:order/*"
        self.assertEqual(self.ctl("permission", "grant", *permission, "call:pay", "watch", "R"),
                         "granted call:pay, watch, r on @actor:shop:order/* to clerk")
        self.ctl("permission", "revoke", *permission, "r", "watch")
        listed = self.ctl("permission", "list").splitlines()
        self.assertEqual([line.split()[1] for line in listed if "clerk" in line], ["call:pay"])
        self.assertIn("only for", self.ctl("permission", "grant", "clerk", "*:*:*", "list",
                                           fails=True))
        for action in ("call", "call:", "call:a,b", "Watch", "*"):
            self.ctl("permission", "grant", *permission, action, fails=True)
            self.assertEqual(self.send(self.admin, "POST", "/nacos/v1/auth/permissions?role=a&"
                                       f"resource=@actor:shop:*&action={action}").status, 400)


class EndUsersTest(PermissionsCase):
    def add_backend(self, name, *actions):
        tokens = self.add_user(name)
        self.ctl("permission", "grant", name, "@actor:*:*/a*", *actions)
        return tokens

    def test_a_token_permits_only_its_routes_although_an_administrator_issued_it(self):
        for app in TYPES:
            for action, routes in permitted_by(app).items():
                self.assertEqual(self.usable(self.issue(self.admin, app, action), app), routes,
                                 (app, action))
        token = self.issue(self.admin, "shop", "rw", prefix="", subject="nacos")
        self.assertEqual(self.usable(token, "idle"), set())
        for route in ("GET /actors/v1", f"GET {SHOP}/openapi.json", f"GET {IDLE}/openapi.json",
                      f"POST {SHOP}/end-user-tokens", f"POST {IDLE}/end-user-tokens",
                      "PUT /workers/v1/idle", "POST /workers/v1/idle/turns", "GET /admin/v1/apps",
                      "POST /workers/v1/idle/rows", f"POST {IDLE}/any/a/any?key=x",
                      "POST /admin/v1/apps/shop/resume", "GET /admin/v1/me", "GET /kv/v1"):
            self.assertEqual(self.send(token, *route.split()).status, 403, route)
        self.assertEqual(self.send("", "GET", f"{SHOP}/order?accessToken={token}").status, 200)

    def test_a_rejection_names_the_missing_permission(self):
        def check(token, route, holder, permission):
            self.assertEqual(self.send(token, *route[:3]).json()["message"],
                             f"authorization failed! {holder} lacks the permission {permission}")

        issuer, _ = self.add_backend("named", "rw", "issue")
        for app, kind in TYPES.items():
            needed = f"call:show on @actor:{app}:{kind}/"
            for token in (self.issue(issuer, app, "call:shwo"),
                          self.issue(issuer, app, "call:show", type="odrer", prefix="a")):
                check(token, ROUTES[app]["query"], "The token", needed + "a1")
            check(issuer, ROUTES[app]["other key"], "The user", needed + "b1")
        check(issuer, ("PUT", "/workers/v1/idle", {}), "The user", "w on @worker:idle")
        token = self.issue(issuer, "shop", "r")
        self.permit("DELETE", "named", "*:*/a*", "issue")
        check(token, ROUTES["shop"]["query"], "The token's issuer", "issue on @actor:shop:order/a1")

    def test_a_start_with_a_signal_needs_both_actions(self):
        # These types are not workflows, which a node finds out after the permission.
        for app in ROUTES:
            paths = [f"/actors/v1/{app}/{TYPES[app]}/a1/{name}.pay"
                     for name in ("start", "start-again")]
            cases = [(["call:start"], 403), (["call:pay"], 403), (["call:start", "call:pay"], 400)]
            for number, (actions, status) in enumerate(cases):
                account, _ = self.add_user(f"{app}{number}")
                for action in actions:
                    self.permit("POST", f"{app}{number}", f"{app}:*", action)
                for token in (account, self.issue(self.admin, app, *actions)):
                    for path in paths:
                        self.assertEqual(self.send(token, "POST", path).status, status, actions)
                        self.assertEqual(self.in_batch(token, {"path": path})["status"], status)

    def test_keys_and_prefixes_have_no_wildcards(self):
        for place in ({"keys": ["a*", "*", "a"]}, {"prefix": "a*"}, {"keys": []}):
            self.assertEqual(self.usable(self.issue(self.admin, "shop", "rw", **place), "shop"),
                             set(), place)
        self.assertEqual(self.usable(self.issue(self.admin, "shop", "r", keys=["a1"]), "shop"),
                         {"query", "watch"})

    def test_a_token_cannot_ask_for_more_than_its_issuer_has(self):
        issuer, _ = self.add_backend("reader", "r")
        self.assertIn("issue on @actor:shop:order/a*", self.issue(issuer, "shop", "r", status=403))
        self.ctl("permission", "grant", "reader", "@actor:*:*", "issue", "call:pla*")
        for action in ("r", "call:show", "watch", "list", "call:place", "call:plan*"):
            self.issue(issuer, "shop", action)
        self.issue(issuer, "idle", "states", status=403)
        for action in ("w", "rw", "call:pay", "call:*", "call:later", "states"):
            self.assertIn(action, self.issue(issuer, "shop", "watch", action, status=403))
        for place in ({"prefix": ""}, {"keys": ["a1", "b1"]}):
            self.issue(issuer, "shop", "watch", status=403, **place)
        by_node = self.send("", "POST", f"{SHOP}/end-user-tokens", {
            "subject": "a", "permissions": [{"type": "order", "prefix": "", "actions": ["r"]}]},
            **{"Troupe-Server": "secret"})
        self.assertEqual(by_node.status, 403)
        self.assertIn("only an account", by_node.json()["message"])

    def test_a_token_without_keys_needs_issue_in_its_app(self):
        issuer, _ = self.add_backend("keyless", "rw")
        self.ctl("permission", "grant", "keyless", "@actor:idle:*", "issue")
        self.assertIn("issue on any", self.issue(issuer, "shop", "r", keys=[], status=403))
        self.ctl("permission", "grant", "keyless", "@actor:shop:order/a*", "issue")
        self.issue(issuer, "shop", "r", keys=[])

    def test_a_malformed_request_gets_no_token(self):
        for action, members in (("issue", {}), ("call", {}), ("list", {"keys": ["a"]}),
                                ("r", {"key": "a"}), ("r", {"keys": "a"}), ("r", {"type": "a"}),
                                ("r", {"keys": [], "prefix": ""}), ("r", {"subject": ""}),
                                ("r", {"type": "*", "prefix": ""}), ("r", {"subject": "a\n"}),
                                ("r", {"lifetime_ms": 0}), ("r", {"lifetime_ms": 86_400_001})):
            self.issue(self.admin, "shop", action, status=400, **members)
        self.issue(self.admin, "shop", "r", keys=["k" * 100] * 40, status=413)
        self.assertIn("end users", self.ctl("user", "add", "user:a", stdin=b"a\n", fails=True))

    def test_a_token_ends_with_the_permissions_and_the_credential_of_its_issuer(self):
        issuers = self.add_backend("backend", "rw", "issue")
        tokens = [self.issue(issuer, "shop", "call:show") for issuer in issuers]

        def statuses():
            return [self.send(token, *ROUTES["shop"]["query"][:3]).status for token in tokens]

        for action in ("rw", "issue"):
            self.assertEqual(statuses(), [200, 200])
            self.permit("DELETE", "backend", "*:*/a*", action)
            self.assertEqual(statuses(), [403, 403])
            self.permit("POST", "backend", "*:*/a*", action)
        self.ctl("user", "password", "backend", stdin=b"another\n")
        self.assertEqual(statuses(), [403, 200])
        tokens[0] = self.issue(self.ctl("login", "backend", stdin=b"another\n"), "shop", "r")
        self.ctl("token", "revoke", "backend", "one")
        self.assertEqual(statuses(), [200, 403])
        self.ctl("user", "delete", "backend")
        self.add_backend("backend", "rw", "issue")
        self.assertEqual(statuses(), [403, 403])

    def test_a_stream_loses_only_the_watches_that_are_denied(self):
        issuer, _ = self.add_backend("watcher", "issue")
        for key in ("a2", "a3"):
            self.permit("POST", "watcher", f"shop:order/{key}", "watch")
        token = self.issue(issuer, "shop", "watch", keys=["a2", "a3"])
        read = self.open_stream(token, *(f"{SHOP}/order/{key}" for key in ("a1", "a2", "a3")))
        self.assertEqual(sorted((result["index"], result["status"])
                                for result in (read(), read(), read())),
                         [(0, 403), (1, 200), (2, 200)])
        self.permit("DELETE", "watcher", "shop:order/a2", "watch")
        for key, outcome in (("a2", (1, 403)), ("a3", (2, 200))):
            self.send(self.admin, "POST", f"{SHOP}/order/{key}/place", {"item": "a", "count": 1})
            # An idle watch also gets empty pages.
            result = next(each for each in (read() for _ in range(20))
                          if each["body"].get("events") != [])
            self.assertEqual((result["index"], result["status"]), outcome)

    def test_idempotency_keys_and_lanes_belong_to_the_subject(self):
        def token(subject):
            return self.ctl("token", "issue", "shop", subject, "call:restock=stock/nut",
                            "call:show,list=stock/n*", "--seconds", "3600")

        restock = {"path": f"{SHOP}/stock/nut/restock", "message": {"count": 1}}
        for sender in (self.admin, token("nacos"), token("nacos"), token("bob")):
            for once in ({"idempotency_key": "k"}, {"lane": "l", "sequence": 1, "positions": [1]}):
                self.assertEqual(self.in_batch(sender, restock | once)["status"], 200)
        self.assertEqual(self.send(token("bob"), "POST", f"{SHOP}/stock/nut/show").json(), 6)


if __name__ == "__main__":
    unittest.main()
