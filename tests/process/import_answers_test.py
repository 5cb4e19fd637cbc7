"""troupectl import nacos with responses that only Nacos gives: old databases and versions."""

import calendar
import datetime
import json
import unittest
import urllib.parse

from cluster import Cluster
from ctl import ctl, ctl_json
from fake_node import FakeNode
from tls_files import secure

YEAR = datetime.date.today().year - 1
NEW_YEAR_MS = calendar.timegm((YEAR, 1, 1, 0, 0, 0)) * 1000


def page(rows):
    return {"totalCount": len(rows), "pageItems": rows}


class OldNacos(FakeNode):
    """Serves one job. `configs`: {(tenant, data id): details}; `rows`: the history of "app"."""

    def __init__(self, configs, rows=()):
        super().__init__([])
        self.configs, self.rows = configs, list(rows)
        self.denied_row = None

    def next_answer(self):
        path, _, query = self.requests[-1][1].partition("?")
        asked = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        if len(self.requests) == 2:
            return 503, b"too many requests"
        if path.endswith("/history/configs"):
            return 404, b""
        if asked.get("nid", "") == self.denied_row:
            return 403, b"token expired!"
        if asked.get("dataId") == "broken":
            return 500, b"caused: a bad row;"
        return 200, json.dumps(self.body(path, asked)).encode()

    def body(self, path, asked):
        if path.endswith("/namespaces"):
            return {"code": 200, "data": [{"namespace": ""}]}
        if "nid" in asked:
            return next(row for row in self.rows if row["id"] == asked["nid"])
        if path.endswith("/history"):
            return page(self.rows if asked["dataId"] == "app" else [])
        if "beta" in asked:
            return {"code": 200, "data": None}
        if "show" in asked:
            return self.configs[asked["tenant"], asked["dataId"]]
        found = [{"tenant": tenant, "group": "DEFAULT_GROUP", "dataId": name}
                 for tenant, name in self.configs if tenant == asked["tenant"]]
        return {**page(found), "pageItems": found[int(asked["pageNo"]) - 1:][:1]}


class ImportAnswersTest(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(Cluster(1, ("--config-history-days", "3650")))
        cluster.start()
        self.endpoints = cluster.endpoints()

    def run_import(self, nacos, *more, code=0):
        done = ctl(self.endpoints, "import", "nacos", "--from", nacos.address, "--only", "configs",
                   "--jobs", "1", *more)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertEqual({method for method, *_ in nacos.requests}, {"GET"})
        return done.stdout.decode()

    def test_a_trimmed_history_is_replayed_once_although_the_import_was_interrupted(self):
        rows = [{"id": str(nid), "opType": "U   ", "content": content, "lastModifiedTime": time}
                for nid, content, time in ((100, "three", NEW_YEAR_MS + 3000),
                                           (10, "two", f"{YEAR - 1}-12-31T19:00:02.000-0500"),
                                           (9, "one", f"{YEAR}-01-01T08:00:01.25+08:00"))]
        rows.append({"id": "50", "opType": "D", "publishType": "gray"})
        rows.append({"id": "8", "opType": "U", "content": "refused", "appName": "a" * 200,
                     "lastModifiedTime": NEW_YEAR_MS})
        today = {"content": "four", "type": None, "md5": "stale", "createTime": NEW_YEAR_MS}
        with OldNacos({("", "app"): today}, rows) as nacos:
            nacos.denied_row = "100"
            self.run_import(nacos, code=1)
            self.assertEqual(ctl(self.endpoints, "config", "get", "app").stdout, b"two")
            nacos.denied_row = None
            self.run_import(nacos)
        history = ("config", "history", "app")
        self.assertEqual(
            [(row["lastModifiedTime"][8:23], ctl(self.endpoints, *history, "--show", row["id"])
              .stdout) for row in ctl_json(self.endpoints, *history)["changes"]],
            [("01T00:00:03.000", b"three"), ("01T00:00:02.000", b"two"),
             ("01T00:00:01.250", b"one"), ("01T00:00:00.000", b"one")])

    def test_an_untrusted_certificate_is_reported_without_retries(self):
        old = self.enterContext(Cluster(1))
        authority = secure(old)
        old.start()
        url = "https://" + old.endpoints()
        file = authority.directory / "backup"
        ctl_json(self.endpoints, "backup", file)
        command = ("import", "nacos", "--from", url, "--only", "configs")
        for at, arguments, advice in ((self.endpoints, command, "--from-authority"),
                                      (url, ("restore", file), "")):
            done = ctl(at, *arguments, timeout="3600")
            self.assertEqual(done.returncode, 3, done.stderr)
            self.assertRegex(done.stderr.decode(), "its certificate was rejected.*" + advice)
        ctl_json(self.endpoints, *command, "--from-authority", authority.file)

    def test_invalid_items_are_reported_the_rest_is_imported_and_nothing_is_pruned(self):
        ctl(self.endpoints, "config", "put", "ours", stdin=b"text")
        configs = {("", "cipher-aes-db"): {"content": "clear", "md5": "0", "encryptedDataKey": "k"},
                   ("", "名"): {"content": "text"}, ("", "broken"): {},
                   ("", "twice"): {"content": "shown"}, ("public", "twice"): {"content": "hidden"},
                   ("public", "hidden"): {"content": "text", "type": "YAML", "configTags": "b, a"}}
        with OldNacos(configs) as nacos:
            output = self.run_import(nacos, "--prune", "--overwrite", code=1)
        for line in ("cipher-aes-db: .*is encrypted", "名: .*illegal characters",
                     "broken: .*a bad row", "twice: .*empty tenant", "ours: was not deleted"):
            self.assertRegex(output, line)
        self.assertNotIn("/hidden", output)
        listed = ctl_json(self.endpoints, "config", "list")["configurations"]
        self.assertEqual([each["dataId"] for each in listed], ["hidden", "ours", "twice"])
        self.assertEqual(ctl(self.endpoints, "config", "get", "twice").stdout, b"shown")
