"""A credential that has ended stays ended: on open connections, and after a restore."""

import base64
import contextlib
import hmac
import json
import os
import time
import unittest
import urllib.parse
from concurrent import futures

import minimal_worker
import native_link
from cluster import Cluster
from ctl import ctl
from ctl_accounts_test import AUTH, KEY
from levels import HELD
from waiting import PATIENCE_S, wait_until

# The query USER_LIST, for one user.
LIST_USERS = native_link.pack([1, 2, "USER_LIST", "", 1])


def send(node, method, target, token="", body=None):
    with contextlib.closing(node.client()) as client:
        return client.request(method, target, body and json.dumps(body), {"accessToken": token})


def sign_in(node, user, password):
    """The token, or None if the password is rejected."""
    query = urllib.parse.urlencode({"username": user, "password": password})
    answer = send(node, "POST", "/nacos/v1/auth/login?" + query)
    return answer.json()["accessToken"] if answer.status == 200 else None


def expiring(token, seconds):
    """Signs the token again, with a shorter lifetime than --auth-token-seconds allows."""
    def encoded(data):
        return base64.urlsafe_b64encode(data).decode().rstrip("=")

    head, claims = (json.loads(base64.urlsafe_b64decode(part + "=="))
                    for part in token.split(".")[:2])
    claims["exp"] = int(time.time()) + seconds
    signed = ".".join(encoded(json.dumps(part).encode()) for part in (head, claims))
    digest = hmac.digest(base64.b64decode(KEY), signed.encode(), "sha" + head["alg"][2:])
    return f"{signed}.{encoded(digest)}"


class SecuredCluster:
    def __init__(self, test, size=1, flags=()):
        self.test = test
        self.cluster = test.enterContext(Cluster(size, (*AUTH, *flags)))
        self.cluster.start()
        self.nodes, self.token = self.cluster.nodes, "none"
        self.node = self.nodes[0]
        self.file = os.path.join(self.cluster.directory, "backup")
        self.run("user", "first-admin", stdin=b"secret")
        self.token = wait_until(lambda: sign_in(self.node, "nacos", "secret"), "the sign-in")
        # It outlasts the administrator's password.
        self.token = self.run("token", "create", "nacos", "test")

    def run(self, *arguments, stdin=b""):
        done = ctl(self.cluster.endpoints(), "--token", self.token, *arguments, stdin=stdin)
        self.test.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode().strip()

    def add_user(self, name, resource, action):
        self.run("user", "add", name, stdin=b"one")
        self.run("role", "grant", name, name)
        self.run("permission", "grant", name, resource, action)


class ConnectionsTest(unittest.TestCase):
    def connect(self, node, *credentials):
        link = self.enterContext(contextlib.closing(native_link.NativeLink(node, *credentials)))
        self.assertIsNone(link.rejection)
        return lambda: link.ask(native_link.QUERY, "nacos_config", LIST_USERS)

    def test_a_new_password_ends_the_native_connections_of_the_old_one_and_its_tokens(self):
        secured = SecuredCluster(self)
        node = secured.node
        links = [self.connect(node, "nacos", "secret"),
                 self.connect(node, "", sign_in(node, "nacos", "secret")),
                 self.connect(node, "", secured.token)]
        self.assertEqual([ask().code for ask in links], [native_link.OK] * 3)
        secured.run("user", "password", "nacos", stdin=b"other")
        links.append(self.connect(node, "nacos", "other"))
        self.assertEqual([ask().code for ask in links],
                         [native_link.REFUSED] * 2 + [native_link.OK] * 2)

    def test_a_native_connection_is_not_that_of_a_later_user_with_its_name(self):
        secured = SecuredCluster(self)
        secured.add_user("ann", "@actor:shop:*", "rw")
        ask = self.connect(secured.node, "ann", "one")
        self.assertIn(b"only administrators", ask().message)
        secured.run("user", "delete", "ann")
        secured.run("user", "add", "ann", stdin=b"one")
        self.assertIn(b"sign in again", ask().message)

    def test_a_native_connection_ends_with_its_token(self):
        secured = SecuredCluster(self)
        token = expiring(sign_in(secured.node, "nacos", "secret"), 5)
        ask = self.connect(secured.node, "", token)
        wait_until(lambda: ask().message == b"token expired!", "the end of the token")

    def test_a_sign_in_that_overlaps_a_password_change_gives_no_lasting_token(self):
        secured = SecuredCluster(self)
        secured.run("user", "add", "ann", stdin=b"0")

        def last_token(password):
            token, end = None, time.monotonic() + PATIENCE_S
            while time.monotonic() < end and (later := sign_in(secured.node, "ann", password)):
                token = later
            return token

        for number in range(5):
            with futures.ThreadPoolExecutor(2) as pool:
                tokens = [pool.submit(last_token, str(number)) for _ in range(2)]
                secured.run("user", "password", "ann", stdin=str(number + 1).encode())
            for token in filter(None, (each.result() for each in tokens)):
                self.assertEqual(send(secured.node, "GET", "/admin/v1/me", token).status, 403)

    def test_a_waiting_worker_gets_no_work_after_its_access_has_ended(self):
        secured = SecuredCluster(self)
        node = secured.node

        def exchange(token, worker, registration, **more):
            return send(node, "POST", "/workers/v1/shop/turns", token,
                        {"worker": worker, "registration": registration, "capacity": 1, **more})

        def register(token):
            answer = send(node, "PUT", "/workers/v1/shop", token, minimal_worker.described(1))
            return answer.status == 200 and answer.json()["registration"]

        endings = {"ann": ("user", "password", "ann"), "bob": ("role", "revoke", "bob")}
        for user, ending in endings.items():
            secured.add_user(user, "@worker:shop", "w")
            token = sign_in(node, user, "one")
            name = wait_until(lambda as_user=token: register(as_user), "the registration")
            with futures.ThreadPoolExecutor(1) as pool:
                waiting = pool.submit(exchange, token, user, name, wait_ms=10_000)
                wait_until(lambda worker=user: worker in secured.run("app", "workers", "shop"),
                           "the waiting worker")
                secured.run(*ending, stdin=b"two")
                call = pool_of_one(self).submit(
                    send, node, "POST", f"/actors/v1/shop/Counter/{user}/add", secured.token,
                    {"by": 7})
                self.assertEqual(waiting.result().status, 403, waiting.result().body)
            turn, = exchange(secured.token, "other", name, wait_ms=10_000).json()["turns"]
            results = [minimal_worker.handle(turn["state"], item) for item in turn["items"]]
            exchange(secured.token, "other", name, capacity=0,
                     finished=[{"id": turn["id"], "results": results}], leaving=True)
            self.assertEqual(call.result().json(), 7)


def pool_of_one(test):
    return test.enterContext(futures.ThreadPoolExecutor(1))


class RestoreTest(unittest.TestCase):
    def back_up_and_end_access(self, secured):
        for user in ("ann", "bob", "eve"):
            secured.add_user(user, "public:*:*", "r")
        secured.run("config", "put", "app", stdin=b"monday")
        secured.run("backup", secured.file)
        self.end_access(secured)

    def end_access(self, secured):
        secured.run("config", "put", "app", stdin=b"tuesday")
        secured.run("user", "password", "ann", stdin=b"two")
        secured.run("user", "delete", "bob")
        secured.run("permission", "revoke", "eve", "public:*:*", "r")

    def readers(self, node):
        """The users and passwords that can read the configuration, with its content."""
        found = {}
        for user, password in (("ann", "one"), ("ann", "two"), ("bob", "one"), ("eve", "one")):
            query = f"dataId=app&group=DEFAULT_GROUP&username={user}&password={password}"
            answer = send(node, "GET", "/nacos/v1/cs/configs?" + query)
            if answer.status == 200:
                found[f"{user} {password}"] = answer.body.decode()
        return found

    def assert_readers(self, secured, *names):
        for node in secured.nodes:
            wanted = dict.fromkeys(names, "monday")
            wait_until(lambda at=node: self.readers(at) == wanted, f"{wanted} on node {node.id}")

    def assert_accounts_are_kept(self, secured, file):
        with futures.ThreadPoolExecutor(1) as pool:
            restore = pool.submit(secured.run, "restore", "--replace", file, "--output", "json")
            while not restore.done():
                for node in secured.nodes:
                    self.assertLessEqual(set(self.readers(node)), {"ann two"})
        self.assertTrue(json.loads(restore.result())["kept_accounts"])
        self.assert_readers(secured, "ann two")

    def assert_kept_until_selected(self, secured):
        self.back_up_and_end_access(secured)
        self.assert_accounts_are_kept(secured, secured.file)
        self.assertIn("were kept", secured.run("restore", secured.file))
        restored = secured.run("restore", "--replace", "--accounts", secured.file)
        self.assertNotIn("were kept", restored)
        self.assert_readers(secured, "ann one", "bob one", "eve one")

    def test_a_restore_keeps_newer_accounts_unless_they_are_selected(self):
        self.assert_kept_until_selected(SecuredCluster(self, 3))

    def test_so_does_a_restore_with_placement(self):
        secured = SecuredCluster(self, 3)
        wait_until(lambda: ctl(secured.cluster.endpoints(), "--token", secured.token, "placement",
                               "enable").returncode == 0, "placement")
        self.assert_kept_until_selected(secured)

    def test_so_does_a_restore_at_the_previous_level(self):
        self.assert_kept_until_selected(SecuredCluster(self, 1, HELD))

    def test_a_new_cluster_takes_the_accounts_and_then_keeps_its_own_changes(self):
        old = SecuredCluster(self)
        self.back_up_and_end_access(old)
        new = SecuredCluster(self)
        new.run("restore", "--replace", "--user", "nacos", old.file, stdin=b"secret")
        self.assert_readers(new, "ann one", "bob one", "eve one")
        new.token = sign_in(new.node, "nacos", "secret")
        self.end_access(new)
        self.assert_accounts_are_kept(new, old.file)

    def test_writers_do_not_delay_the_restore_of_a_single_node(self):
        secured = SecuredCluster(self)
        self.back_up_and_end_access(secured)
        target = "/nacos/v1/cs/configs?dataId=busy&group=G&content=1"

        def write():
            with contextlib.closing(secured.node.client()) as client:
                end = time.monotonic() + PATIENCE_S
                while not restore.done() and time.monotonic() < end:
                    client.request("POST", target, None, {"accessToken": secured.token})
            return restore.done()

        with futures.ThreadPoolExecutor(5) as pool:
            restore = pool.submit(secured.run, "restore", "--replace", secured.file)
            self.assertTrue(all(each.result() for each in [pool.submit(write) for _ in range(4)]))
        self.assertIn("were kept", restore.result())
        self.assert_readers(secured, "ann two")

    def test_a_restore_whose_node_is_killed_keeps_the_accounts(self):
        secured = SecuredCluster(self, 3)
        self.back_up_and_end_access(secured)
        node, command = secured.node, ("--token", secured.token, "restore", "--replace")
        first = pool_of_one(self).submit(ctl, node.http_address, *command, secured.file)
        wait_until(lambda: node.get_json("/health/restore")["state"] in ("restoring", "done"),
                   "the restore")
        node.kill()
        node.start()
        first.result()
        self.assertIn("were kept", secured.run("restore", "--replace", secured.file))
        self.assert_readers(secured, "ann two")


if __name__ == "__main__":
    unittest.main()
