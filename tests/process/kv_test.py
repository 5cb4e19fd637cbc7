"""TTLs, watches, transactions and idempotency keys over HTTP and troupectl, on three processes."""

import http.client
import json
import pathlib
import unittest

from cluster import Cluster
from ctl import ctl, ctl_json
from waiting import PATIENCE_S, wait_until


def send(node, method, target, body=None, headers=None):
    """Retries, so a write needs an idempotency key or must be harmless to repeat."""
    def final_answer():
        client = node.client()
        answer = client.request(method, target, body, headers)
        client.close()
        return answer if 0 < answer.status < 500 else None
    return wait_until(final_answer, f"a response to {method} {target}")


def changes_in(event):
    return [(change["kind"], change["key"]) for change in event["changes"]]


def next_streamed(stream):
    for _ in range(100):
        line = stream.readline()
        if line.startswith(b"data: "):
            return json.loads(line.removeprefix(b"data: "))
    raise AssertionError("the stream has no event")


class KeyValue(unittest.TestCase):
    def test_a_lock_and_a_watch_outlive_their_leader_and_a_restore(self):
        with Cluster() as cluster:
            cluster.start()
            leader = cluster.leader_of("kv")
            node = next(other for other in cluster.nodes if other is not leader)
            watch = "/kv/v1?watch=true&prefix=app/"
            start = send(node, "GET", watch).json()["cursor"]

            def lock(key):
                return send(node, "PUT", "/kv/v1/app/lock?ttl_ms=3600000", "me",
                            {"If-None-Match": "*", "Idempotency-Key": key})
            taken = lock("first").json()
            leader.kill()
            self.assertEqual(lock("first").json(), taken)
            lost = lock("second")
            self.assertEqual((lost.status, lost.version()), (412, taken["version"]))
            self.assertEqual(send(node, "GET", "/kv/v1/app/lock").headers["Troupe-Expires-Ms"],
                             str(taken["expires_ms"]))
            self.assertEqual(send(node, "GET", "/kv/v1?prefix=app%2Flock").json()["items"],
                             [{"key": "app%2Flock", "value": "bWU=", **taken}])

            body = json.dumps({
                "if": [{"key": "app/lock", "version": taken["version"]}],
                "then": [{"op": "put", "key": "app/job", "value": "MQ==", "ttl_ms": 1},
                         {"op": "put", "key": "other", "value": ""},
                         {"op": "delete", "key": "app/none"}, {"op": "get", "key": "app%2Flock"}]})
            done = send(node, "POST", "/kv/v1", body, {"Idempotency-Key": "job"}).json()
            self.assertEqual(done["results"][2:],
                             [{"deleted": False}, {"found": True, "value": "bWU=", **taken}])
            expected = [[("put", "app%2Flock")], [("put", "app%2Fjob")], [("expire", "app%2Fjob")]]
            printed = ctl(node.http_address, "--output", "json", "kv", "watch", "--prefix", "app/",
                          "--cursor", start, "--limit", "3").stdout.splitlines()
            self.assertEqual([changes_in(json.loads(line)["value"]) for line in printed], expected)

            leader.start()
            cluster.wait_ready()
            connection = http.client.HTTPConnection(leader.http_address, timeout=PATIENCE_S)
            self.addCleanup(connection.close)
            connection.request("GET", f"{watch}&cursor={start}",
                               headers={"Accept": "text/event-stream"})
            stream = connection.getresponse()
            self.assertEqual([changes_in(next_streamed(stream)) for _ in expected], expected)
            connection.close()

            backup = pathlib.Path(cluster.directory) / "backup"
            ctl_json(cluster.endpoints(), "backup", "--group", "kv", backup)
            send(node, "PUT", "/kv/v1/app/lock", "permanent")
            self.assertEqual(ctl_json(node.http_address, "kv", "ttl", "app/lock"),
                             {"expires_ms": None})
            after_backup = send(node, "GET", watch).json()["cursor"]
            ctl_json(cluster.endpoints(), "restore", "--replace", backup)
            self.assertEqual(send(node, "GET", "/kv/v1?prefix=app/").json()["items"],
                             [{"key": "app%2Flock", "value": "bWU=", **taken}])
            send(node, "PUT", "/kv/v1/app/new?ttl_ms=1", "")
            wait_until(lambda: send(node, "GET", "/kv/v1/app/new").status == 404, "an expiry")
            self.assertEqual(send(node, "GET", f"{watch}&cursor={after_backup}").json()["code"],
                             "cursor_expired")
