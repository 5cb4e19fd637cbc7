"""With --auth a large body is parsed only after its sender is authenticated: SECURITY.md. The
response to a malformed body shows whether it was parsed."""

import json
import unittest

from accounts_test import AUTH, ask, log_in
from cluster import Cluster
from grpc_call import call
from grpc_connections_test import connect
from waiting import wait_until

CONFIGS = "/nacos/v1/cs/configs"
LIMIT = 4096
LARGE = "x" * 2 * LIMIT


class UnauthenticatedTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, AUTH))
        cluster.start()
        cls.node = cluster.nodes[0]
        ask(cls.node, "POST", "/nacos/v1/auth/users/admin", "password=a+b%26c")
        cls.token = wait_until(lambda: log_in(cls.node, "nacos", "a+b%26c"), "a token")

    def post(self, body, target=CONFIGS, **headers):
        return ask(self.node, "POST", target, body, **headers).status

    def test_a_large_form_is_decoded_only_for_a_user(self):
        malformed = "content=%zz".ljust(LIMIT - len(CONFIGS), "x")
        self.assertEqual(self.post(malformed), 400)
        for more in ("x", "&accessToken=wrong", "&username=nacos&password=wrong",
                     f"&my_accessToken={self.token}"):
            self.assertEqual(self.post(malformed + more), 403, more)
        self.assertEqual(self.post(f"{malformed}&accessToken={self.token}"), 400)

    def test_credentials_are_accepted_wherever_clients_put_them(self):
        form = f"dataId=a&group=G&content={LARGE}"
        for login in (f"accessToken={self.token}", "password=a+b%26c&username=nacos"):
            for body in (f"{login}&{form}", f"{form}&{login}", f"{form}&{login}&type=text"):
                self.assertEqual(self.post(body), 200)
            self.assertEqual(self.post(form, f"{CONFIGS}?{login}"), 200)
            self.assertEqual(self.post("", f"{CONFIGS}?{form}&{login}"), 200)
        self.assertEqual(self.post(form, Authorization=f"Bearer {self.token}"), 200)
        put = ask(self.node, "PUT", "/kv/v1/k", f"{LARGE}&password=%", accessToken=self.token)
        self.assertIn(put.status, (200, 201))

    def test_a_token_is_found_after_large_parts_but_not_after_too_many_parts(self):
        def post(*parts):
            body = "".join(f'--b\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{text}\r\n'
                           for name, text in parts)
            return self.post(body + "--b--", **{"Content-Type": "multipart/form-data; boundary=b"})
        form = [("dataId", "a"), ("group", "G"), ("content", LARGE), ("accessToken", self.token)]
        self.assertEqual(post(*form), 200)
        self.assertEqual(post(*200 * [("more", "")], *form), 403)

    def test_permissions_are_checked_against_the_whole_form(self):
        for what, form in (("users", "username=shop&password=p"), ("roles", "role=r&username=shop"),
                           ("permissions", "role=r&resource=public:G:config/own&action=rw")):
            self.assertEqual(self.post(form, f"/nacos/v1/auth/{what}", accessToken=self.token), 200)
        form = f"username=shop&password=p&group=G&content={LARGE}&dataId="
        wait_until(lambda: self.post(form + "own") == 200, "the permission")
        self.assertEqual(self.post(form + "other"), 403)

    def test_a_route_that_needs_no_token_accepts_no_large_body(self):
        login = "/nacos/v1/auth/login"
        form = "username=nacos&password=a+b%26c&more=".ljust(LIMIT - len(login), "x")
        self.assertEqual(self.post(form, login), 200)
        self.assertEqual(self.post(form + "x", login), 413)
        self.assertEqual(self.post("", f"{login}?{form}x"), 413)

    def test_a_long_path_or_query_is_decoded_only_for_a_user(self):
        for target in (f"{CONFIGS}?dataId=%zz{LARGE}&", f"/kv/v1/%zz{LARGE}?"):
            self.assertEqual(ask(self.node, "GET", target).status, 403)
            self.assertEqual(ask(self.node, "GET", f"{target}accessToken={self.token}").status, 400)

    def test_a_large_request_over_grpc_is_parsed_only_for_a_user(self):
        def code(text, **headers):
            return call(self.node, "ConfigPublishRequest", text, headers)["errorCode"]
        unreadable = code("x" * LIMIT)
        self.assertNotIn(unreadable, (0, 403))
        self.assertEqual(code(LARGE), 403)
        self.assertEqual(code(LARGE, accessToken="wrong"), 403)
        self.assertEqual(code(LARGE, accessToken=self.token), unreadable)
        body = json.dumps({"dataId": "g", "group": "G", "content": LARGE})
        self.assertEqual(code(body, accessToken=self.token), 0)
        self.assertEqual(code(body, username="nacos", password="a b&c"), 0)

    def test_a_large_message_on_the_stream_closes_the_connection(self):
        client = connect(self.node, is_set_up=False)
        self.addCleanup(client.close)
        client.set_up({"abilityTable": {}, "labels": {"more": LARGE}})
        self.assertRaises(ConnectionError, client.hear)
        wait_until(lambda: "exceeds 4096 bytes" in self.node.log_tail(), "the reason in the log")


if __name__ == "__main__":
    unittest.main()
