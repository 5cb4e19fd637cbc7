"""Lists of actors over HTTP, start messages and handlers' log lines, against listing_app.cpp."""

import json
import unittest

from cluster import Cluster
from programs import program
from waiting import wait_until

DESK = "/actors/v1/desk"


class ActorListingTest(unittest.TestCase):
    def start(self, size):
        self.cluster = self.enterContext(Cluster(size))
        for node in self.cluster.nodes:
            node.program = program("listing_app")
        self.cluster.start()

    def send(self, method, target, body=None, status=200, headers=None):
        client = self.cluster.nodes[0].client()
        try:
            answer = client.request(method, f"{DESK}/{target}", body and json.dumps(body), headers)
        finally:
            client.close()
        if status is not None:
            self.assertEqual(answer.status, status, answer.body)
        return answer.json()

    def keys(self, query):
        found, start = [], ""
        while start is not None:
            page = self.send("GET", f"ticket?{query}&from={start}")
            found += page["keys"]
            start = page["next"]
        return " ".join(found)

    def test_a_list_finds_actors_by_prefix_and_fields_in_all_shards(self):
        self.start(1)
        for number in range(6):
            for prefix in "ab":
                self.send("POST", f"ticket/{prefix}{number}/edit",
                          {"phase": "closed" if number % 2 else "open", "limit": -number,
                           "owner": {0: "null", 1: "ann & bo"}.get(number)})
        self.assertEqual(self.send("GET", "ticket?limit=2"), {"keys": ["a0", "a1"], "next": "a2"})
        self.assertEqual(self.keys("prefix=b&limit=4"), "b0 b1 b2 b3 b4 b5")
        self.assertEqual(self.keys("phase=open&limit=2"), "a0 a2 a4 b0 b2 b4")
        self.assertEqual(self.keys("phase=closed&unset=owner&prefix=a"), "a3 a5")
        self.assertEqual(self.keys("owner=null"), "a0 b0")
        self.assertEqual(self.keys("where.limit=-4&limit=1"), "a4 b4")
        self.assertEqual(
            self.send("GET", "ticket?owner=ann+%26+bo&states=true&limit=1"),
            {"keys": ["a1"], "next": "b1",
             "states": [{"edits": 1, "limit": -1, "owner": "ann & bo", "phase": "closed"}]})
        for query, named in [("edits=1", "'edits' is not an indexed"), ("phse=open", "'phse'"),
                             ("phase=shut", "phase: "), ("where.limit=1.5", "limit: "),
                             ("where.limit=", "limit: "), ("unset=phase", "phase: "),
                             ("phase=open&phase=closed", "phase: has more than one"),
                             ("limit=1&limit=2", "where.limit"), ("states=1", "states: ")]:
            self.assertIn(named, json.dumps(self.send("GET", f"ticket?{query}", status=400)))

    def test_a_start_message_sets_a_schedule_and_a_log_line_is_printed_once(self):
        self.start(3)

        def schedules():
            pending = self.send("GET", "clerk/c", status=None).get("pending", [])
            return [item["schedule"] for item in pending if "schedule" in item]

        wait_until(schedules, "the start message")
        self.assertEqual(schedules(), ["cron 0 0 29 feb *"])

        def count(text):
            return sum(node.log_tail(10_000).count(text) for node in self.cluster.nodes)

        trace = "ab" * 16
        line = f"app desk: clerk/c say trace {trace}: two\\nlines {{}}"
        self.send("POST", "clerk/c/say", {"text": "two\nlines {}", "sleep_ms": 150},
                  headers={"traceparent": f"00-{trace}-{'cd' * 8}-00"})
        wait_until(lambda: count(line) and count("slow handler: clerk/c say"), "the log lines")
        self.cluster.kill_all()
        self.cluster.start()
        self.send("POST", "clerk/c/say", {"text": "after the replay"})
        wait_until(lambda: count("after the replay"), "the next line")
        self.assertEqual(count(line), 1)


if __name__ == "__main__":
    unittest.main()
