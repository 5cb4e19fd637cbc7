"""Which action and which kind of token permits which route, for a C++ app and a worker app."""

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
    """The routes of each action. Only the worker app's type has an index."""
    reads = {"query", "watch", "list", *(["states"] if app == "idle" else [])}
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

    def in_batch(self, token, line):
        return json.loads(self.send(token, "POST", "/actors/v1", line).body.splitlines()[0])

    def usable(self, token, app):
        """The names of the routes that permit the token, alone and in a batch."""
        names = set()
        for name, (method, path, body, permitted) in ROUTES[app].items():
            status = self.send(token, method, path, body).status
            self.assertIn(status, (permitted, 403), name)
            if method == "POST":
                self.assertEqual(self.in_batch(token, {"path": path, "message": body})["status"],
                                 status, name)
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


class BelowLevel4Test(PermissionsCase):
    FLAGS = [*AUTH, "--level-max", "3"]

    def test_nothing_is_granted_that_older_nodes_would_reject(self):
        self.assertIn("feature level 4",
                      self.ctl("permission", "grant", "a", "@actor:*:*", "watch", fails=True))


if __name__ == "__main__":
    unittest.main()
