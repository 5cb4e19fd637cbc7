"""The parameter int64 on every route that returns an app's values, and the document's base path."""

import json
import re
import unittest

from cluster import Cluster
from programs import program
from waiting import wait_until

SAMPLE = "/actors/v1/sample"
LOWEST = -2**63


class ActorJsonTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1))
        cls.node = cluster.nodes[0]
        cls.node.program = program("sample_app")
        cluster.start()
        cls.client = cls.node.client()
        cls.addClassCleanup(cls.client.close)
        wait_until(lambda: cls.node.get_json(SAMPLE + "/box"), "the app")

    def test_64_bit_integers_are_strings_only_on_request(self):
        body = json.dumps({"lowest": str(LOWEST)})
        self.assertEqual(self.client.request("POST", SAMPLE + "/box/a/record", body).status, 200)
        self.client.request("POST", SAMPLE + "/box/a/post", json.dumps({"weight": LOWEST}))
        letters = "/admin/v1/apps/sample/dead-letters?"
        wait_until(lambda: self.node.get_json(letters)["items"], "the dead letter")
        for method, target in (("POST", SAMPLE + "/box/a/load?"), ("GET", SAMPLE + "/box/a?"),
                               ("GET", SAMPLE + "/box?states=true&"), ("GET", letters),
                               ("GET", SAMPLE + "/box/a/events?cursor=0-0-0&")):
            for form, text in (("", LOWEST), ("int64=number", LOWEST),
                               ("int64=string", f'"{LOWEST}"')):
                self.assertIn(f":{text}", self.client.request(method, target + form).body.decode())
            self.assertIn(b"int64: ", self.client.request(method, target + "int64=text").body)

    def test_a_body_of_null_is_an_empty_message(self):
        for body, status in (("null", 200), (" null\r\n", 200), ("nul", 400), ("[]", 400)):
            self.assertEqual(self.client.request("POST", SAMPLE + "/box/n/load", body).status,
                             status)

    def test_a_command_with_an_unknown_form_changes_nothing(self):
        answer = self.client.request("POST", SAMPLE + "/box/b/record?int64=", '{"text":"b"}')
        self.assertEqual(answer.status, 400)
        self.assertEqual(self.client.request("GET", SAMPLE + "/box/b").status, 404)

    def test_the_patterns_match_exactly_the_64_bit_ranges(self):
        document = self.node.get_json(SAMPLE + "/openapi.json?int64=string")
        fields = document["components"]["schemas"]["record"]["properties"]
        for name, low, high in (("lowest", LOWEST, 2**63 - 1), ("highest", 0, 2**64 - 1)):
            for number in (limit + step * 10**digit for limit in (low, 0, high)
                           for step in range(-9, 10) for digit in range(21)):
                self.assertEqual(bool(re.match(fields[name]["pattern"], str(number))),
                                 low <= number <= high, number)

    def test_the_document_has_the_prefix_that_a_proxy_removed(self):
        def get(prefix):
            return self.client.request("GET", SAMPLE + "/openapi.json", None,
                                       {"X-Forwarded-Prefix": prefix} if prefix else {})

        for prefix, url in (("", None), ("/", None), ("/a/b/", "/a/b"), ("//a", "/a"),
                            ("/a, /b", "/a/b")):
            self.assertEqual(get(prefix).json().get("servers"), url and [{"url": url}])
        for prefix in ("https://a", "/\\a", "/{a}"):
            self.assertIn(b"X-Forwarded-Prefix: ", get(prefix).body)


if __name__ == "__main__":
    unittest.main()
