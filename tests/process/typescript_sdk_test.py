"""The TypeScript SDK: its own tests, the examples of its reference, and its client in Chromium."""

import contextlib
import functools
import http.client
import http.server
import os
import pathlib
import re
import tempfile
import threading
import unittest

import typescript_sdk
from browser import Browser
from cluster import Cluster
from programs import ROOT, program
from typescript_sdk import SDK, run

IMPORTS = """
import assert from "node:assert/strict";
import { actor, App, Client, Reject, StepFailed, workflow } from "troupe";
import { TestCluster } from "troupe/testing";
import * as z from "zod";
declare const hotels: { reserve(key: string): Promise<string>; release(id: string): Promise<void> };
declare const cards: { charge(key: string, cents: number): Promise<void> };
"""
PAGE = """<!doctype html>
<meta charset="utf-8">
<script type="importmap">{"imports": {
  "zod": "/node_modules/zod/index.js", "troupe/client": "/build/lib/client/index.js"}}</script>
<script type="module">
  import { actor, Client } from "troupe/client";
  import * as z from "zod";
  const record = z.object({ lowest: z.int64(), highest: z.uint64(), text: z.string().default("") });
  const box = actor("box", {
    event: record,
    api: { record: { params: record }, missing: {} },
    queries: { load: { result: record } },
  });
  try {
    const client = new Client("sample", { endpoints: location.origin });
    const ref = client.ref(box, "a/é");
    const { value, cursor } = await ref.read("load");
    await ref.call("record", { lowest: -(2n ** 63n), highest: 2n ** 53n + 1n, text: "😀" });
    const event = (await ref.watch({ cursor }).next()).value.value;
    const key = (await client.keys(box).next()).value;
    const code = await ref.call("missing").catch((error) => error.code);
    const seen = [value.highest, ...Object.values(event), key, code];
    document.body.innerText = `ended: ${seen.join(" ")}`;
  } catch (error) {
    document.body.innerText = `ended: ${error}`;
  }
</script>
<body></body>
"""


class Site(http.server.SimpleHTTPRequestHandler):
    """Serves files, and passes /actors/ on to a node."""

    def do_GET(self):
        if self.path.startswith("/actors/"):
            self.do_POST()
        else:
            super().do_GET()

    def do_POST(self):
        with contextlib.closing(http.client.HTTPConnection(self.server.node)) as node:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            node.request(self.command, self.path, body, dict(self.headers))
            response = node.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())

    def log_message(self, *_):
        pass


class TypeScriptSdkTest(unittest.TestCase):
    def setUp(self):
        typescript_sdk.built()
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_the_unit_tests_pass(self):
        run(["npm", "test"])

    def test_the_cluster_tests_pass(self):
        run(["npm", "run", "test:cluster"], env=os.environ | {"TROUPED": program("trouped")})

    def test_the_examples_of_the_reference_compile_against_the_packed_archive(self):
        typescript_sdk.install(self.directory)
        page = (ROOT / "docs/reference/typescript.md").read_text(encoding="utf-8")
        blocks = re.findall(r"^```ts\n(.*?)^```$", page, re.M | re.S)
        self.assertTrue(blocks)
        (self.directory / "examples.ts").write_text(IMPORTS + "".join(blocks), encoding="utf-8")
        run(["node_modules/.bin/tsc", "--noEmit", "--strict", "--skipLibCheck",
             "--module", "nodenext", "examples.ts"], self.directory)

    def test_the_client_calls_a_cpp_actor_from_a_browser(self):
        cluster = self.enterContext(Cluster(1))
        cluster.nodes[0].program = program("sample_app")
        cluster.start()
        for name in ("node_modules", "build"):
            (self.directory / name).symlink_to(SDK / name)
        (self.directory / "index.html").write_text(PAGE, encoding="utf-8")
        site = self.enterContext(http.server.ThreadingHTTPServer(
            ("127.0.0.1", 0), functools.partial(Site, directory=self.directory)))
        site.node = cluster.endpoints()
        threading.Thread(target=site.serve_forever, daemon=True).start()
        self.addCleanup(site.shutdown)
        with Browser() as browser:
            browser.open(f"http://127.0.0.1:{site.server_port}")
            browser.wait_text("body", "ended")
            self.assertEqual(browser.text("body"), f"ended: {2**64 - 1} {-2**63} {2**53 + 1} 😀 "
                             "a/é invalid_argument")


if __name__ == "__main__":
    unittest.main()
