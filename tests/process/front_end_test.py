"""A page of another origin uses actors in Chromium, but only if --http-origins names it."""

import contextlib
import http.server
import json
import re
import threading
import unittest
import urllib.parse

from browser import Browser
from cluster import Cluster
from host_names_test import AUTH
from programs import ROOT, program
from waiting import wait_until

BOX = "/actors/v1/sample/box/ann"
HIGHEST = str(2**64 - 1)
LOGIN = "/nacos/v1/auth/login"


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()

    def log_message(self, *_):
        pass


class FrontEndTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        pages = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage))
        threading.Thread(target=pages.serve_forever, daemon=True).start()
        cls.addClassCleanup(pages.shutdown)
        cls.allowed = f"http://localhost:{pages.server_port}"
        cls.foreign = f"http://127.0.0.1:{pages.server_port}"
        cluster = cls.enterClassContext(Cluster(1, (*AUTH, "--http-origins", cls.allowed)))
        cls.node = cluster.nodes[0]
        cls.node.program = program("sample_app")
        cluster.start()
        cls.url = f"http://{cls.node.http_address}"
        cls.token = None
        cls.post_form("users/admin", password="secret")
        cls.token = wait_until(lambda: cls.sign_in("nacos"), "the administrator")
        cls.post_form("users", username="ann", password="secret")
        cls.post_form("roles", username="ann", role="own")
        cls.post_form("permissions", role="own", resource="@actor:sample:box/ann", action="rw")
        wait_until(lambda: cls.request("POST", BOX + "/load", {
            "Authorization": f"Bearer {cls.sign_in('ann')}"}).status == 200, "the permission")
        cls.browser = cls.enterClassContext(Browser())

    @classmethod
    def request(cls, method, target, headers):
        with contextlib.closing(cls.node.client()) as client:
            return client.request(method, target, None, headers)

    @classmethod
    def post_form(cls, path, **form):
        return cls.request("POST", f"/nacos/v1/auth/{path}?{urllib.parse.urlencode(form)}",
                           {"accessToken": cls.token or ""})

    @classmethod
    def sign_in(cls, user):
        answer = cls.post_form("login", username=user, password="secret")
        return answer.status == 200 and answer.json()["accessToken"]

    def setUp(self):
        self.browser.open(self.allowed)

    def fetch(self, method, target, headers=None, **options):
        """The status and body as the page sees them; None if the browser withholds them."""
        headers = {"Authorization": f"Bearer {self.token}"} if headers is None else headers
        return self.browser.run(
            "return fetch(...arguments).then(async r => [r.status, await r.text()], () => null)",
            self.url + target, {"method": method, "headers": headers, **options})

    def test_the_code_of_the_manual_calls_and_watches_as_an_end_user(self):
        page = (ROOT / "docs/cookbook/clients.md").read_text(encoding="utf-8")
        code = "".join(re.findall(r"(?s)```js\n(.*?)```", page))
        for old, new in (("https://api.example.com", self.url), ("shop/order/o-1", BOX[11:]),
                         ("/place", "/record"), ('item: "nut", count: 2', 'text: "nut"')):
            self.assertIn(old, code)
            code = code.replace(old, new)
        permission = {"type": "box", "keys": ["ann"], "actions": ["call:record", "watch"]}
        _, issued = self.fetch("POST", "/actors/v1/sample/end-user-tokens",
                               body=json.dumps({"subject": "ann", "permissions": [permission]}))
        shown = self.browser.run(
            "const [accessToken] = arguments;"
            "return new Promise((show, fail) => (async () => {" + code + "})().catch(fail))",
            json.loads(issued)["token"])
        self.assertEqual((shown["text"], shown["highest"]), ("nut", HIGHEST))

    def test_a_stream_with_a_bearer_token_resumes_after_the_last_event_id(self):
        events = self.browser.run("""return (async (box, Authorization) => {
          const store = (text) => fetch(`${box}/record`, {
            method: "POST", body: JSON.stringify({ text }),
            headers: { Authorization, Prefer: "respond-async", "Idempotency-Key": text,
                       traceparent: `00-${"1".repeat(32)}-${"2".repeat(16)}-01` } });
          const cursor = (await store("first")).headers.get("Troupe-Cursor");
          await store("second");
          const stream = await fetch(`${box}/events`, {
            headers: { Authorization, Accept: "text/event-stream", "Last-Event-ID": cursor } });
          const reader = stream.body.pipeThrough(new TextDecoderStream()).getReader();
          let text = "";
          while (!text.includes("second")) text += (await reader.read()).value;
          await reader.cancel();
          return text;
        })(...arguments)""", self.url + BOX + "2", f"Bearer {self.token}")
        self.assertNotIn("first", events)
        self.assertIn(f'"highest":{HIGHEST}', events)

    def test_the_page_can_read_errors(self):
        self.assertEqual(self.fetch("POST", BOX + "/load", {})[0], 403)
        self.assertEqual(self.fetch("POST", LOGIN + "?username=ann&password=x", {})[0], 403)
        self.assertEqual(self.fetch("POST", BOX + "/record", body="{")[0], 400)
        self.assertEqual(self.fetch("POST", "/actors/v1/none/box/a/load")[0], 404)
        huge = self.request("POST", BOX + "/record",
                            {"Origin": self.allowed, "Content-Length": str(2**30)})
        self.assertEqual((huge.status, huge.headers["Access-Control-Allow-Origin"]),
                         (413, self.allowed))

    def test_the_page_gets_neither_other_routes_nor_cookies(self):
        for target in ("/actors/v1", "/actors/v1/sample/box", "/actors/v1/sample/openapi.json"):
            self.assertEqual(self.fetch("GET", target)[0], 200, target)
        for target in (BOX, "/admin/v1/node", "/kv/v1", "/nacos/v1/auth/users", "/metrics"):
            self.assertIsNone(self.fetch("GET", target), target)
            self.assertIsNone(self.fetch("GET", f"{target}?accessToken={self.token}", {}), target)
        self.assertIsNone(self.fetch("POST", BOX + "/load", credentials="include"))
        self.assertIsNone(self.fetch("POST", BOX + "/load", {"accessToken": self.token}))
        write = self.request("PUT", f"/kv/v1/a?accessToken={self.token}", {"Origin": self.allowed})
        self.assertEqual(write.status, 403)

    def test_a_page_of_any_other_origin_changes_and_reads_nothing(self):
        self.browser.open(self.foreign)
        other = "/actors/v1/sample/box/other"
        self.assertIsNone(self.fetch("POST", other + "/record", body='{"text":"a"}'))
        self.assertIsNone(self.fetch("POST", f"{other}/record?accessToken={self.token}", {},
                                     body='{"text":"a"}'))
        self.assertIsNone(self.fetch("GET", f"/actors/v1?accessToken={self.token}", {}))
        unchanged = self.request("GET", other, {"accessToken": self.token})
        self.assertEqual((unchanged.status, unchanged.headers["Vary"]), (404, "Origin"))

    def test_a_response_does_not_inherit_the_origin_of_the_one_before(self):
        with contextlib.closing(self.node.client()) as client:
            for origin in (self.allowed, self.allowed + "0", "null"):
                answer = client.request("GET", "/actors/v1", None, {"Origin": origin})
                self.assertEqual(answer.headers["Access-Control-Allow-Origin"],
                                 origin if origin == self.allowed else None)


if __name__ == "__main__":
    unittest.main()
