"""The TypeScript SDK with real nodes, the examples of its reference, and its client in Chromium.

`./test sdk` runs its unit tests, its cluster tests and the conformance test.
"""

import contextlib
import functools
import http.server
import pathlib
import re
import tempfile
import threading
import unittest
import urllib.parse

import typescript_sdk
from browser import Browser
from cluster import Cluster
from host_names_test import AUTH
from programs import ROOT, program
from typescript_sdk import run
from waiting import wait_until

IMPORTS = """
import assert from "node:assert/strict";
import { actor, App, attempt, Client, Reject, StepTimeout, workflow } from "troupe";
import { explore, Simulation, TestCluster } from "troupe/testing";
import * as z from "zod";
declare const hotels: { reserve(key: string): Promise<string>; release(id: string): Promise<void> };
declare const cards: { charge(key: string, cents: number): void; refund(key: string): void };
declare class CardDeclined extends Error {}
"""
PAGE = """<!doctype html>
<meta charset="utf-8">
<script type="importmap">{"imports": {
  "zod": "/node_modules/zod/index.js",
  "troupe/client": "/node_modules/troupe/build/lib/client/index.js"}}</script>
<script type="module">
  import { actor, Client } from "troupe/client";
  import * as z from "zod";
  const record = z.object({ lowest: z.int64(), highest: z.uint64(), text: z.string().default("") });
  const box = actor("box", {
    event: record,
    api: { record: { params: record }, missing: {} },
    queries: { load: { result: record } },
  });
  const endpoints = new URLSearchParams(location.search).get("node");
  const account = { username: "nacos", password: "secret" };
  try {
    const timeoutMs = location.hostname === "localhost" ? 30_000 : 100;
    const client = new Client("sample", { endpoints, account, timeoutMs });
    const ref = client.ref(box, "a/é");
    const { value, cursor } = await ref.read("load");
    const next = ref.watch({ cursor }).next();
    await ref.call("record", { lowest: -(2n ** 63n), highest: 2n ** 53n + 1n, text: "😀" });
    const event = (await next).value.value;
    const key = (await client.keys(box).next()).value;
    const failure = (call) => call.catch((error) => error.code);
    const missing = await failure(ref.call("missing"));
    const anonymous = await failure(new Client("sample", { endpoints }).ref(box, "a").call("load"));
    const seen = [value.highest, ...Object.values(event), key, missing, anonymous];
    document.body.innerText = `ended: ${seen.join(" ")}`;
  } catch (error) {
    document.body.innerText = `ended: ${error}`;
  }
</script>
<body></body>
"""


class Site(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class TypeScriptSdkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        typescript_sdk.built()
        cls.project = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        typescript_sdk.install(cls.project)

    def test_the_examples_of_the_reference_compile_against_the_packed_archive(self):
        page = (ROOT / "docs/reference/typescript.md").read_text(encoding="utf-8")
        blocks = re.findall(r"^```ts\n(.*?)^```$", page, re.M | re.S)
        self.assertTrue(blocks)
        (self.project / "examples.ts").write_text(IMPORTS + "".join(blocks), encoding="utf-8")
        run(["node_modules/.bin/tsc", "--noEmit", "--strict", "--skipLibCheck",
             "--module", "nodenext", "--types", "node", "examples.ts"], self.project)

    def test_a_page_of_another_origin_signs_in_calls_and_watches_a_cpp_actor(self):
        (self.project / "index.html").write_text(PAGE, encoding="utf-8")
        site = self.enterContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(Site, directory=self.project)))
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        allowed = f"http://localhost:{site.server_port}"
        cluster = self.enterContext(Cluster(1, (*AUTH, "--http-origins", allowed)))
        cluster.nodes[0].program = program("sample_app")
        cluster.start()
        with contextlib.closing(cluster.nodes[0].client()) as client:
            client.request("POST", "/nacos/v1/auth/users/admin?password=secret")
            login = "/nacos/v1/auth/login?username=nacos&password=secret"
            wait_until(lambda: client.request("POST", login).status == 200, "the administrator")
        browser = self.enterContext(Browser())

        def outcome(origin):
            browser.open(f"{origin}/?{urllib.parse.urlencode({'node': cluster.endpoints()})}")
            browser.wait_text("body", "ended")
            return browser.text("body")

        self.assertIn("--http-origins", outcome(f"http://127.0.0.1:{site.server_port}"))
        self.assertEqual(outcome(allowed), f"ended: {2**64 - 1} {-2**63} {2**53 + 1} 😀 a/é "
                         "invalid_argument forbidden")


if __name__ == "__main__":
    unittest.main()
