"""No administrative route that changes something ignores a condition, or rejects anything else."""

import contextlib
import re
import sys
import unittest

from cluster import Cluster
from programs import ROOT
from worker_operations_test import register

sys.path.insert(0, str(ROOT / "scripts" / "site"))
import generated_pages  # noqa: E402

FORM = {"Content-Type": "application/x-www-form-urlencoded"}
# Their bodies are the data itself, and any field of a Nacos publication.
TAKE_BYTES = {"POST /admin/v1/groups/{}/command", "PUT /admin/v1/restore/backup"}
TAKE_ANY_FIELD = {"POST /admin/v1/import/config", "DELETE /admin/v1/import/config"}
READS = {"POST /admin/v1/groups/{}/query"}


def documented_changes():
    text = "".join(map(generated_pages.read, generated_pages.glob(ROOT, "docs/**/*.md")))
    found = re.findall(r"`((?:POST|PUT|DELETE) /admin/v1/[^` ?]*)", text)
    return {re.sub(r"{\w+}", "{}", route) for route in found} - READS


class AdminConditionsTest(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        self.node, = cluster.nodes
        self.assertEqual(register(self.node, "shop", shards=1).status, 200)

    def send(self, route, query="", body="", headers=None):
        method, path = route.replace("nodes/{}", "nodes/9").replace("{}", "shop").split()
        with contextlib.closing(self.node.client()) as client:
            return client.request(method, path + query, body, headers)

    def assert_rejected(self, why, *request):
        response = self.send(*request)
        self.assertEqual(response.status, 400, request)
        self.assertIn(why, response.json()["message"], request)

    def test_every_route_rejects_a_condition_in_any_spelling(self):
        routes = documented_changes()
        self.assertGreater(len(routes), 40)
        for route in sorted(routes):
            self.assert_rejected("If-Version: ", route, "?If-Version=1")
            if route in TAKE_BYTES:
                continue
            self.assert_rejected("only_if: ", route, "", '{"note":[{}],"only_if":1}')
            self.assert_rejected("dryRun: ", route, "", '{"dryRun":true}')
            if route not in TAKE_ANY_FIELD:
                self.assert_rejected("", route, "", "only_if=1", FORM)
        self.assertEqual(self.node.get_json("/actors/v1")["apps"], ["shop"])

    def test_a_selector_of_another_route_or_a_member_in_the_query_is_rejected(self):
        for route in documented_changes() - TAKE_ANY_FIELD:
            self.assert_rejected("", route, "?timer=t")
        self.assert_rejected("type", "DELETE /admin/v1/apps/{}", "?type=Counter")
        for name in ("app", "group", "id", "kind", "name"):
            self.assert_rejected(name + ": ", "POST /admin/v1/restore", f"?{name}=shop")
        self.assert_rejected("JSON body", "POST /admin/v1/placement/enable", "?replicas=5")
        self.assertEqual(self.node.get_json("/actors/v1")["apps"], ["shop"])

    def test_a_member_or_field_may_not_contradict_another(self):
        self.assert_rejected("twice", "POST /admin/v1/groups/{}/transfer", "", '{"to":1,"to":2}')
        self.assert_rejected("twice", "POST /admin/v1/tokens", "?user=a", "user=b&name=n", FORM)
        self.assert_rejected("twice", "PUT /kv/v1/key", "?ttl_ms=1000&ttl_ms=2000", "value")

    def test_a_request_that_asks_for_nothing_more_is_accepted(self):
        for query, body in [("", "{}"), ("", " \n"), ("", "null"), ("", "username=a&password=b"),
                            ("?timeout_ms=900&timeout_ms=900&_=1", ""), ("", '""'), ("", "by=cron"),
                            ("?user=cron&why=a&why=b", '{"note":1,"note":2,"dry_run":false}')]:
            response = self.send("POST /admin/v1/last-backup", query, body, FORM)
            self.assertEqual(response.status, 200, (query, body))
        self.assertEqual(self.send("PUT /kv/v1/key", "?tag=web&tag=eu", "value").status, 200)


if __name__ == "__main__":
    unittest.main()
