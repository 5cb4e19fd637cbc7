"""Opens the data directories that each release left behind, with one node late.

The other nodes have the state that the release computed. They raise the level and take a write.
The late node has lost some or all of its state, so it applies the old entries with today's code, in
a cluster that has moved on. It must reach the same content.
"""

import contextlib
import itertools
import re
import shutil
import tarfile
import unittest

from cluster import KV, Cluster, Node
from ctl import ctl_json
from faulty_cluster import request
from levels import OLDEST_LIVE_LEVEL, wait_for_level
from programs import program, released_files
from replicas import wait_for_equal_replicas
from waiting import wait_until

GROUPS = "/admin/v1/groups/"
# The recorded responses have 0 in place of these times, and of each zero byte.
TIMES = re.compile(rb'"(lastRefTime|last_ref_time|healthy_since|health_since|since|lastBeat'
                   rb'|applied_ms)": ?\d+')
# No node has flushed these, because all were killed after them.
LAST_WRITES = {f"late-{number}": b"late %d" % number for number in range(1, 51)}


def lose_state(node):
    shutil.rmtree(node.data / "state")


def levels_with_data(node):
    """A group that the first release did not have is founded only once all nodes run."""
    groups = node.get_json("/admin/v1/groups")["groups"]
    return {group["level"] for group in groups if group["applied"] > 0}


def get(node, target):
    def attempt():
        response = request(node, "GET", target)
        return response if 0 < response.status < 500 else None

    return wait_until(attempt, f"a response to {target}")


def responses_of(node, release):
    """In the format of the release's file `answers`."""
    text = b""
    for target in (release / "requests.txt").read_text().split():
        response = get(node, target)
        body = TIMES.sub(rb'"\1":0', response.body.replace(b"\0", b"0"))
        text += b"== %s\n%s\n%d\n" % (target.encode(), body, response.status)
    return text


def tenants_of(node):
    """In the format of the file `kinds-answers`."""
    lines = []
    for number in range(1, 31):
        response = get(node, f"{GROUPS}tenant:t{number}/query")
        notes = response.body.decode() if response.status == 200 else response.json()["code"]
        lines.append(f"t{number}: {notes}")
    listed = get(node, "/admin/v1/kinds/tenant/groups").body.decode()
    return lines + sorted(set(re.findall(r"tenant:t\d+", listed)))


class StoredDataTest(unittest.TestCase):
    def archives(self, *patterns):
        found = [archive for pattern in patterns for archive in released_files(pattern)]
        if not found:
            self.skipTest(f"needs {patterns[0]} in the folder that TROUPE_RELEASED names")
        return found

    @contextlib.contextmanager
    def unpacked(self, archive, size, first_port, server=None, flags=()):
        """A cluster that has not started. Its peer addresses are part of the data."""
        with Cluster(size, flags) as cluster:
            with tarfile.open(archive) as directories:
                directories.extractall(cluster.directory)
            for node in cluster.nodes:
                node.data, node.program = node.directory / str(node.id), server
                node.peer_port = first_port + node.id - 1
                # Otherwise the node takes its directory for a copy, and waits for all others.
                (node.data / "origin").unlink(missing_ok=True)
            for node in cluster.nodes:
                node.members = ",".join(f"{each.id}={each.peer_address}" for each in cluster.nodes)
            yield cluster

    def start_with_one_late(self, cluster, late, lose=lose_state):
        """Returns the groups, whose replicas are then equal."""
        early = [node for node in cluster.nodes if node is not late]
        for node in early:
            node.start()
        cluster.wait_ready(early)
        for node in early:
            wait_until(lambda at=node: levels_with_data(at) == {OLDEST_LIVE_LEVEL}, "the level")
        ctl_json(early[0].http_address, "kv", "put", "missed", "by the late node")
        lose(late)
        late.start()
        cluster.wait_ready()
        wait_for_level(cluster.nodes)
        groups = wait_for_equal_replicas(cluster.nodes)
        self.assertIn(KV, groups)
        return groups

    def test_keys_services_and_configs_give_the_recorded_responses(self):
        losses = (Node.lose_unflushed_state, lose_state)
        cases = itertools.product(self.archives("*/data.tar.xz"), losses)
        for turn, (archive, lose) in enumerate(cases):
            release = archive.parent
            with self.subTest(release.name, loss=lose.__name__), self.unpacked(
                    archive, 3, 24101, flags=("--config-history-days", "3650")) as cluster:
                self.start_with_one_late(cluster, cluster.nodes[turn % 3], lose)
                for node in cluster.nodes:
                    self.assertEqual(responses_of(node, release).split(b"\n"),
                                     (release / "answers").read_bytes().split(b"\n"))
                    self.assertEqual({key: get(node, "/kv/v1/" + key).body for key in LAST_WRITES},
                                     LAST_WRITES)

    def assert_shards_stay_equal(self, archives, apps, first_port, server=None):
        for turn, archive in enumerate(archives):
            with self.subTest(f"{archive.parent.name}/{archive.name}"), \
                    self.unpacked(archive, 3, first_port, server) as cluster:
                groups = self.start_with_one_late(cluster, cluster.nodes[turn % 3])
                self.assertLessEqual(apps, {re.match(r"\w+", name)[0] for name in groups})

    def test_the_shards_with_unfinished_runs_stay_equal(self):
        archives = self.archives(*(f"*/{name}-data.tar.xz"
                                   for name in ("runs", "steps", "plain", "owned")))
        self.assert_shards_stay_equal(archives, {"pyruns", "tsruns"}, 24101)

    def test_the_shards_with_inboxes_and_runs_of_the_earlier_engine_stay_equal(self):
        """Any server without Nacos opens this data, apart from the shards of its C++ app."""
        self.assert_shards_stay_equal(self.archives("*/flows-data.tar.xz"), {"pyflows", "tsflows"},
                                      24121, program("notes_server"))

    def test_tenants_give_the_recorded_responses_also_on_a_node_that_missed_removals(self):
        for archive in self.archives("*/kinds-data.tar.xz"):
            release = archive.parent
            with self.subTest(release.name), \
                    self.unpacked(archive, 5, 24121, program("notes_server")) as cluster:
                recorded = (release / "kinds-answers").read_text().splitlines()
                groups = self.start_with_one_late(cluster, cluster.nodes[4],
                                                  Node.lose_unflushed_state)
                self.assertLessEqual({line for line in recorded if " " not in line}, groups)
                for node in cluster.nodes:
                    self.assertEqual(tenants_of(node), recorded)


if __name__ == "__main__":
    unittest.main()
