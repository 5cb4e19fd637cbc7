"""Shared by the console tests: a cluster, a browser, and helpers that create test data."""

import os
import pathlib
import re
import unittest
import urllib.parse

from browser import Browser
from cluster import Cluster
from http_client import naming_target
from programs import program
from waiting import wait_until

SCREENSHOTS = os.environ.get("TROUPE_SCREENSHOTS")
CONFIGS = "/nacos/v1/cs/configs"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
WIDE = (1280, 860)
PHONE = (390, 844)
WEB = pathlib.Path(__file__).resolve().parents[2] / "web"
TEXT = re.compile(r'^  "?([\w.]+)"?: "(.*)",$', re.MULTILINE)
# Until the page is reloaded, the activity of the given nodes has no replica.
NO_REPLICA_REPORTS = """
const ids = arguments[0];
const fetchFromNode = window.fetch;
window.fetch = async (target, ...more) => {
  const response = await fetchFromNode(target, ...more);
  if (!/admin.v1.activity/.test(target)) return response;
  const activity = await response.json();
  for (const node of activity.nodes) if (ids.includes(node.id)) delete node.replica;
  return Response.json(activity);
};
"""
ROWS = """
const table = [...document.querySelectorAll("main table")].find(t => t.ariaLabel === arguments[0]);
return [...table?.tBodies[0].rows ?? []].map(row => [...row.cells].map(cell => cell.innerText));
"""


def table(language):
    text = (WEB / "texts" / f"{language}.js").read_text(encoding="utf-8")
    found = TEXT.findall(text)
    assert len(found) == text.count('",\n'), f"{language}.js has an entry that is not one line"
    return dict(found)


def label(key, language="english", **values):
    """The console's text for a key, so that tests do not depend on its wording."""
    return table(language)[key].format(**values)


class ConsoleCase(unittest.TestCase):
    nodes = 1
    flags = ()
    server = None  # another program than trouped
    root = ""  # the context path, to use the console below it

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(cls.nodes, cls.flags))
        for node in cls.cluster.nodes:
            node.program = cls.server and program(cls.server)
        cls.cluster.start()
        cls.browser = cls.enterClassContext(Browser())

    def setUp(self):
        self.node = self.cluster.nodes[0]
        self.token = None

    def tearDown(self):
        self.assertEqual([e for e in self.browser.errors() if "Failed to load" not in e], [])

    def screenshot(self, name):
        if SCREENSHOTS:
            self.browser.screenshot(pathlib.Path(SCREENSHOTS) / f"{name}.png")

    def go(self, page, node=None):
        self.browser.open(f"http://{(node or self.node).http_address}{self.root}/console/#/{page}")

    def click_in_page(self, selector, text):
        """Finds and clicks in one step, for an element that a refresh may replace."""
        wait_until(lambda: self.browser.run(
            "const e = [...document.querySelectorAll(arguments[0])]"
            ".find(e => e.innerText.includes(arguments[1]));"
            "e?.click(); return Boolean(e)", selector, text), f"{selector} with '{text}'")

    def ask(self, method, target, body=None, status=200):
        client = self.node.client()
        headers = {"accessToken": self.token} if self.token else {}
        reply = client.request(method, target, body, {**FORM, **headers})
        client.close()
        self.assertEqual(reply.status, status, reply.body)
        return reply.body.decode()

    def post(self, target, **form):
        return self.ask("POST", target, urllib.parse.urlencode(form))

    def register(self, service, port, **more):
        self.ask("POST", naming_target("instance", serviceName=service, ip="127.0.0.1", port=port,
                                       ephemeral="false", **more))

    def publish(self, data_id, content, **more):
        self.post(CONFIGS, **{"dataId": data_id, "group": "DEFAULT_GROUP", "content": content,
                              "type": "yaml", **more})

    def published(self, data_id):
        return self.ask("GET", f"{CONFIGS}?dataId={data_id}&group=DEFAULT_GROUP")

    def rows(self, caption, language="english"):
        """The texts of the cells of the table whose caption has this key."""
        return self.browser.run(ROWS, label(caption, language))

    def overflow_px(self):
        """How many pixels the page is wider than the window."""
        return self.browser.run("return document.documentElement.scrollWidth - innerWidth")

    def is_in_sight(self, selector, text=""):
        """Whether the element fits within the window's width."""
        return self.browser.run(
            "const e = [...document.querySelectorAll(arguments[0])]"
            ".find(e => e.innerText.includes(arguments[1]));"
            "const r = e.getBoundingClientRect();"
            "return r.width > 0 && r.left >= 0 && r.right <= innerWidth", selector, text)

    def wait_closed(self):
        wait_until(lambda: not self.browser.run("return document.querySelector('dialog')"),
                   "all dialogs closed")
