"""The HTTP routes with inputs at and just beyond the limits of docs/reference/limits.md.
./test asan also runs these tests with sanitizers."""

import base64
import json
import unittest

from limits_case import ITEM, KIB, MIB, STREAM, LimitsCase, next_block, put
from waiting import wait_until

WATCH_KEYS = "/kv/v1?watch=true&prefix="
TTL_MS_MAX = 315_360_000_000


class HttpLimitsTest(LimitsCase):
    def setUp(self):
        self.start("--client-memory-mib-max", "256")

    def test_keys(self):
        key = "/kv/v1/" + "%FF" * 4096
        self.ask("PUT", key, b"v" * (4 * MIB))
        self.assertEqual(len(self.ask("GET", key).body), 4 * MIB)
        self.ask("PUT", key + "k", "v", status=400)
        self.ask("PUT", key, b"v" * (4 * MIB + 1), status=413)
        for ttl_ms, status in (0, 400), (1, 200), (TTL_MS_MAX, 200), (TTL_MS_MAX + 1, 400):
            self.ask("PUT", f"/kv/v1/ttl?ttl_ms={ttl_ms}", "v", status=status)
        for size, status in (256, 200), (257, 400):
            self.ask("PUT", "/kv/v1/once", "v", {"Idempotency-Key": "k" * size}, status)

        for first in range(0, 1024, 128):
            self.transact({"then": [put(f"many/{n:04}", 1) for n in range(first, first + 128)]})
        page = self.ask("GET", "/kv/v1?prefix=many/&limit=1000").json()
        self.assertEqual((len(page["items"]), page["next"]), (1000, "many%2F1000"))
        self.ask("GET", "/kv/v1?limit=1001", status=400)
        self.transact({"then": [put(f"large/{n}", 3 * MIB) for n in range(3)]})
        self.assertIsNotNone(self.ask("GET", "/kv/v1?prefix=large/").json()["next"])

    def test_transactions(self):
        def get(count):
            return {"then": [{"op": "get", "key": "0"}] * count}

        self.transact({"then": [put(str(n), 4 * MIB - (KIB if n else 0)) for n in range(4)]})
        self.transact({"then": [put(str(n), 4 * MIB) for n in range(5)]}, 413)
        self.assertEqual([len(base64.b64decode(result["value"]))
                          for result in self.transact(get(2)).json()["results"]], [4 * MIB] * 2)
        self.transact(get(3), 413)
        for reads, status in (16, 200), (17, 413):
            self.transact({"if": [{"key": "0", "exists": True}] * reads}, status)
        for items, status in (128, 200), (129, 400):
            self.transact({"else": [{"op": "delete", "key": "0"}] * items}, status)

    def test_the_largest_transaction_reaches_every_kind_of_watch(self):
        start = self.cursor(WATCH_KEYS)
        self.transact({"then": [put(f"{n:03}" + "%FF" * 4093, 64 * KIB) for n in range(128)]})
        self.ask("PUT", "/kv/v1/last", b"v" * (64 * KIB + 1))
        watch = WATCH_KEYS + "&limit=1000&wait_ms=60000&cursor="

        page = self.ask("GET", watch + start).json()
        largest, = page["events"]
        self.assertEqual([len(base64.b64decode(change["value"]))
                          for change in largest["value"]["changes"]], [64 * KIB] * 128)
        last, = self.ask("GET", watch + page["cursor"]).json()["events"]
        self.assertEqual(last["value"]["changes"], [{"kind": "put", "key": "last", "value": None}])
        stream = self.open_stream(watch + start)
        for event in largest, last:
            block = next_block(stream)
            self.assertTrue((block["id"], json.loads(block["data"]))
                            == (event["cursor"], event["value"]))
        self.assertEqual(self.watch_natively("prefix", "", start)(), "128")

        for target, status in [(WATCH_KEYS + "k" * 4096, 200), (WATCH_KEYS + "k" * 4097, 400),
                               (WATCH_KEYS + "&limit=1001", 400),
                               (WATCH_KEYS + "&wait_ms=60001", 400)]:
            self.ask("GET", target, status=status)

    def test_actors(self):
        text = "t" * (MIB - 32)
        self.assertTrue(self.call("a/store", {"text": text}).json() == text)
        self.assertTrue(self.ask("GET", f"{ITEM}/a").json()["state"]["text"] == text)
        for path, body, status in [
                ("k" * 256 + "/bump", {}, 200), ("k" * 257 + "/bump", {}, 400),
                ("a/store", {"text": "t" * MIB}, 413),
                ("a/bump", "{}".ljust(2 * MIB), 200), ("a/bump", "{}".ljust(2 * MIB + 1), 413),
                ("a/say", '{"verses":' + "[" * 31 + "]" * 31 + "}", 400),
                ("a/say", "[" * (2 * MIB), 400),
                ("a/fetch", {"verses": 837}, 200), ("a/fetch", {"verses": 838}, 413),
                ("a/bump", {"verses": 838}, 500),
                ("a/fill", {"table": "t" * 256, "key": "k" * 1023}, 200),
                ("a/fill", {"table": "t" * 257}, 400), ("a/fill", {"key": "k" * 1024}, 400),
                ("d/fill", {"rows": 4, "bytes": MIB - KIB}, 200),
                ("d/fill", {"rows": 5, "bytes": MIB - KIB}, 413),
                ("a/remind", {"name": "n" * 255, "count": 1}, 200),
                ("a/remind", {"name": "n" * 256, "count": 1}, 400),
                ("b/remind", {"count": 10_000}, 200),
                ("b/remind", {"name": "more", "count": 1}, 413)]:
            with self.subTest(path=path[-20:], body=str(body)[:40]):
                self.call(path, body, status=status)
        self.assertTrue(self.ask("GET", f"{ITEM}/b").json()["truncated"])
        self.assertEqual(len(self.ask("GET", f"{ITEM}?limit=1000").json()["keys"]), 4)

        for _ in range(2):
            self.call("c/post", {"verses": 500})

        def dead_letters():
            items = self.ask("GET", "/admin/v1/apps/limits/dead-letters?limit=1000").json()["items"]
            return len(items) == 2 and items

        self.assertEqual([item["value"] is None for item in wait_until(dead_letters, "two")],
                         [False, True])

    def test_every_event_of_an_actor_can_be_passed(self):
        start = self.cursor(f"{ITEM}/a/events")
        watch = f"{ITEM}/a/events?cursor="
        for body in ({"text": "t" * (MIB - 32)}, {"verses": [{}] * 837}, {"verses": [{}] * 7},
                     {"verses": [{}] * 838}, {"text": "last"}):
            self.call("a/say", body)
        stream = self.open_stream(watch + start)
        blocks = [next_block(stream) for _ in range(5)]
        self.assertEqual([block.get("event") for block in blocks],
                         [None, None, None, "too_large", None])
        values = [json.loads(block["data"]) for block in blocks]
        self.assertEqual([len(values[0]["text"]), len(values[1]["verses"]), values[3]["code"],
                          values[4]["text"]], [MIB - 32, 837, "too_large", "last"])

        self.assertEqual(self.ask("GET", watch + blocks[0]["id"]).json()["cursor"], blocks[1]["id"])
        self.assertIn(blocks[3]["id"],
                      self.ask("GET", watch + blocks[2]["id"], status=413).json()["message"])
        self.assertEqual(self.watch_natively("actor", "a", start)(), str(MIB - 32))
        for _ in range(16):
            self.call("a/say", {"text": "t" * (MIB - 32)})
        self.ask("GET", watch + start, status=410)
        self.ask("GET", watch + start, None, STREAM, 410)

    def test_requests_and_administration_bodies(self):
        self.ask("GET", "/health/live", None, {"X-Padding": "p" * (63 * KIB)})
        self.ask("GET", "/health/live", None, {"X-Padding": "p" * (64 * KIB)}, 431)
        self.assertIn(b"value", self.ask("PUT", "/kv/v1/a", b"v" * (32 * MIB), status=413).body)
        self.ask("PUT", "/kv/v1/a", None, {"Content-Length": str(32 * MIB + 1)}, 413)

        wait_until(lambda: self.node.get_json("/admin/v1/placement"), "the directory")
        most = '{"voters":[' + "1," * 131_070 + "1]}"
        for method, path in [
                ("POST", "placement/enable"), ("PUT", "nodes/7"), ("POST", "groups/kv/move"),
                ("POST", "rescue"), ("POST", "groups/kv/members"), ("POST", "restore"),
                ("POST", "groups/kv/transfer"), ("POST", "groups/kv/skip")]:
            for body, status in (most, 400), (most.replace("[", "[1,"), 413):
                self.ask(method, "/admin/v1/" + path, body, status=status)
        self.ask("POST", "/admin/v1/rescue/command", most.replace("[", "[1,"), status=413)
        for size, status in (4 * MIB, 400), (4 * MIB + 1, 413):
            self.ask("POST", "/admin/v1/restore", '"'.ljust(size - 1, ",") + '"', status=status)
        self.ask("PUT", "/nacos/v2/core/cluster/node/list", "[" * MIB, status=413)
        self.assertNotEqual(self.ask("PUT", "/admin/v1/restore/backup?offset=0", "," * (5 * MIB),
                                     status=None).status, 413)
        changes = [{"op": "add", "id": n, "address": "127.0.0.1:1"} for n in range(2, 1027)]
        self.ask("POST", "/admin/v1/groups/kv/members", {"changes": changes}, status=400)

    def test_an_empty_value_never_disables_a_guarantee(self):
        self.ask("PUT", "/kv/v1/a", "first")
        events = f"{ITEM}/a/events"
        for method, target, header in [
                ("PUT", "/kv/v1/a", "If-Match"), ("PUT", "/kv/v1/a", "If-None-Match"),
                ("PUT", "/kv/v1/a", "Idempotency-Key"), ("PUT", "/kv/v1/a?ttl_ms=", None),
                ("PUT", "/kv/v1/a?timeout_ms=", None), ("DELETE", "/kv/v1/a", "If-Match"),
                ("DELETE", "/kv/v1/a", "Idempotency-Key"), ("POST", "/kv/v1", "Idempotency-Key"),
                ("GET", "/kv/v1/a", "If-Match"), ("GET", "/kv/v1/a", "If-None-Match"),
                ("GET", "/kv/v1/a?consistency=", None), ("GET", "/kv/v1?watch=", None),
                ("GET", "/kv/v1?watch=true&key=", None), ("GET", WATCH_KEYS + "&cursor=", None),
                ("GET", events + "?cursor", None), ("GET", events, "Last-Event-ID"),
                ("GET", events + "?consistency=", None), ("GET", events + "?wait_ms=", None),
                ("POST", f"{ITEM}/a/bump", "Idempotency-Key"),
                ("POST", f"{ITEM}/a/fetch?consistency=", None)]:
            with self.subTest(method=method, target=target, header=header):
                self.ask(method, target, "{}", {header: ""} if header else None, 400)
        self.assertEqual(self.ask("GET", "/kv/v1/a").body, b"first")


if __name__ == "__main__":
    unittest.main()
