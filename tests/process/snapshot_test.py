"""A follower that was away while the log was cut catches up by a snapshot, under load.

TROUPE_SNAPSHOT_ENTRIES says how many entries pass meanwhile: few in every run, 500000 on demand.
"""

import contextlib
import json
import os
import time
import unittest

from bulk import put_many
from cluster import KV, Cluster
from http_client import kv_target
from load import Puts
from waiting import wait_until

ENTRIES = int(os.environ.get("TROUPE_SNAPSHOT_ENTRIES", "60000"))
LOG_ENTRIES_MAX = 20_000
LOAD_TIMEOUT_S = 60 + ENTRIES / 1000
# What a node says of its longest batch is of so long (docs/specification/administration.md).
APPLY_WINDOW_S = 10


def contents_agree(nodes):
    """Whether all nodes show the same hash at the same applied index."""
    shown = [node.get_json(f"/admin/v1/groups/{KV}/content") for node in nodes]
    if any(content is None for content in shown):
        return False
    return len({(content["index"], content["hash"]) for content in shown}) == 1


def is_installed(node):
    return (node.group(KV) or {}).get("first", 0) > LOG_ENTRIES_MAX


def compact_logs(nodes, group=KV):
    """As an operator can. By itself, a node keeps the entries that an absent member is missing."""
    body = json.dumps({"groupId": group, "command": "doSnapshot"})
    for node in nodes:
        with contextlib.closing(node.client()) as client:
            answer = client.request("POST", "/nacos/v1/core/ops/raft", body,
                                    {"Content-Type": "application/json"})
        assert answer.json()["code"] == 200, answer.body


class LongestBatch:
    """How long the processor of a node's group took for a batch, at most, while one looks."""

    def __init__(self, node):
        self.node = node
        self.ms = 0.0

    def note(self):
        self.ms = max(self.ms, self.node.group(KV)["apply_longest_ms"])

    def noting(self, condition):
        def noted():
            self.note()
            return condition()
        return noted

    def watch_for(self, seconds):
        """The load of that time is what is measured: there is nothing to wait for."""
        time.sleep(seconds)
        self.note()


class SnapshotTest(unittest.TestCase):
    def start(self, cluster):
        for node in cluster.nodes:
            node.flags = [*node.flags, "--log-entries-max", str(LOG_ENTRIES_MAX)]
        cluster.start()

    def away_while_the_log_is_cut(self, cluster):
        away = next(node for node in cluster.nodes if node.group(KV)["role"] != "leader")
        away.kill()
        wait_until(lambda: cluster.leader_of(KV) is not None, "a leader")
        leader = cluster.leader_of(KV)
        put_many(leader.http_port, "bulk-", ENTRIES)
        cut_at = max(LOG_ENTRIES_MAX, ENTRIES - 2 * LOG_ENTRIES_MAX)
        others = [node for node in cluster.nodes if node is not away]
        wait_until(lambda: compact_logs(others) or leader.group(KV)["first"] > cut_at,
                   "a log that is cut", LOAD_TIMEOUT_S)
        return away

    def test_a_follower_catches_up_by_snapshot_under_load(self):
        with Cluster() as cluster:
            self.start(cluster)
            away = self.away_while_the_log_is_cut(cluster)
            others = [node for node in cluster.nodes if node is not away]
            puts = Puts(others, "load-", threads=4)
            leader = cluster.leader_of(KV)
            before = LongestBatch(leader)
            before.watch_for(APPLY_WINDOW_S)
            meanwhile = LongestBatch(leader)
            begin = time.monotonic()
            written = len(puts.acknowledged)
            away.start()
            wait_until(meanwhile.noting(lambda: is_installed(away)),
                       "the snapshot is installed", LOAD_TIMEOUT_S)
            wait_until(meanwhile.noting(away.is_ready),
                       "the follower has caught up", LOAD_TIMEOUT_S)
            seconds = time.monotonic() - begin
            meanwhile.note()
            written = len(puts.acknowledged) - written
            puts.stop()
            wait_until(lambda: contents_agree(cluster.nodes), "equal contents")
            print(f"\n      {ENTRIES} entries behind, caught up after {seconds:.2f} s beside "
                  f"{written} writes; contents equal at index "
                  f"{away.group(KV)['applied']}\n      longest batch of the leader's processor: "
                  f"{before.ms:.1f} ms in {APPLY_WINDOW_S} s before, {meanwhile.ms:.1f} ms with "
                  f"the export; load {os.getloadavg()[0]:.1f} on {os.cpu_count()} cores")
            self.assertEqual(puts.missing_on(away), set())
            self.assertGreater(written, 0, "an export does not stop the leader")

    def test_one_snapshot_suffices_although_many_times_the_entry_limit_is_written_meanwhile(self):
        with Cluster(3, ["--log-entries-max", "1000", "--snapshot-mib-per-second", "1"]) as cluster:
            cluster.start()
            leader = cluster.leader_of(KV)
            away = next(node for node in cluster.nodes if node is not leader)
            away.kill()
            with contextlib.closing(leader.client()) as client:
                for i in range(16):
                    answer = client.request("PUT", kv_target(f"large-{i}"), os.urandom(1 << 19))
                    self.assertEqual(answer.status, 200, answer.body)
            last = leader.group(KV)["last"]
            wait_until(lambda: compact_logs([leader]) or leader.group(KV)["first"] > last,
                       "a compacted log")
            away.start()
            wait_until(lambda: f"group {KV}: snapshot at index" in leader.log.read_text(),
                       "the export")
            put_many(leader.http_port, "bulk-", 6000)
            wait_until(lambda: contents_agree(cluster.nodes), "equal contents", LOAD_TIMEOUT_S)
            self.assertEqual(away.log.read_text().count(f"group {KV}: installing a snapshot"), 1)

    def test_a_follower_killed_while_it_installs_starts_cleanly(self):
        with Cluster() as cluster:
            self.start(cluster)
            away = self.away_while_the_log_is_cut(cluster)
            for pause in (0.3, 0.6, 0.9, 1.2):
                away.start()
                time.sleep(pause)
                away.kill()
            away.start()
            wait_until(away.is_ready, "the follower has caught up", LOAD_TIMEOUT_S)
            wait_until(lambda: contents_agree(cluster.nodes), "equal contents")


if __name__ == "__main__":
    unittest.main()
