"""The console behind a proxy: only a node's own response says whether a change was applied."""

from browser import Browser
from console_case import ConsoleCase, label
from ctl_proxy_test import PAGES, Proxy

CHANGES = """return import("./api.js").then(api => Promise.all([
  api.configurations.remove({namespace: "public", group: "g", dataId: "a"}, "0"),
  api.keys.put("a", "b", {}, {key: "k"}),
  api.cluster.command("none", "text", {kept: {opened: {session: "1"}}}),
  api.actors.call({app: "a", type: "T", key: "k"}, "h", "{}", {key: "k"}),
].map(sent => sent.then(() => "done", e => e instanceof api.Rejection ? e.status : e.message))))"""


class ConsoleProxyTest(ConsoleCase):
    browser: Browser

    def test_after_a_page_a_change_has_an_unknown_outcome_and_is_not_repeated(self) -> None:
        proxy = self.enterContext(Proxy(self.node.http_address))
        self.addCleanup(proxy.shutdown)
        self.browser.open(f"http://{proxy.address}/console/#/groups")
        self.browser.wait_text("main", "nacos_config")
        self.browser.open(f"http://{proxy.address}/console/api.js")  # This page does not poll.
        self.assertEqual(self.browser.run(CHANGES), ["done", "done", 404, 404])
        unknown = f"{label('error.noAnswer')} {label('error.unknown')}"
        for page in PAGES:
            with self.subTest(page):
                proxy.page, proxy.writes = page, 0
                self.assertEqual(self.browser.run(CHANGES), [unknown] * 4)
                self.assertEqual(proxy.writes, 4)
