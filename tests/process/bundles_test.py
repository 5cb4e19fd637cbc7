"""Bundles (raft/bundle.hpp) under concurrent writes: none below feature level 7, so that a rollback
stays possible, and from level 7 no write that is lost or shares its version."""

import base64
import hashlib
import io
import subprocess
import unittest

from cluster import KV, TAKES_NO_SHARE, Cluster
from ctl import ctl_json
from load import Puts
from programs import released_servers
from snapshot_test import contents_agree
from upgrade_test import levels_on
from upgrade_test import NEWEST_LEVEL
from waiting import PATIENCE_S, wait_until

BUNDLES_LEVEL = 7
RELEASE_WITHOUT_BUNDLES = "7da14bb1"
HELD = ["--level-max", str(BUNDLES_LEVEL - 1)]
PREFIX = "concurrent-"
WRITERS = 32
WRITES_PER_STEP = 1000

# See docs/specification/log-format.md.
SEGMENT_HEADER_BYTES = 40
FRAME_HEADER_BYTES = 20
BUNDLE_FLAG = 1 << 30


def number(stream, size):
    return int.from_bytes(stream.read(size), "big")


def frames_of(segment):
    """The body of each frame. Zeros follow the last one."""
    with open(segment, "rb") as stream:
        stream.seek(SEGMENT_HEADER_BYTES)
        while any(header := stream.read(FRAME_HEADER_BYTES)):
            yield stream.read(int.from_bytes(header[8:12], "big"))


def entries_of(frame):
    """The range of indexes and the bytes of each entry."""
    stream = io.BytesIO(frame)
    while kind := stream.read(1):
        stream.read(8)  # the group, or a segment number
        if kind == b"b":
            continue
        assert kind in b"cehip", f"unexpected log record {kind}"
        index = number(stream, 8)
        stream.read(8)  # the term; a hard state also has these two fields, and no others
        if kind in b"ip":
            stream.read(number(stream, 4))
        elif kind in b"ce":
            for _ in range(number(stream, 4)):
                size = number(stream, 4)
                count = number(stream, 4) if size & BUNDLE_FLAG else 1
                yield range(index, index + count), stream.read(size % BUNDLE_FLAG)
                index += count


def stored_entries(node):
    """Of all groups. The node must have shut down gracefully, or its last frame may be torn."""
    return [entry for segment in sorted((node.data / "log").glob("*.segment"))
            for frame in frames_of(segment) for entry in entries_of(frame)]


def local_items(node):
    """{key: (value, version)} from the node's own state."""
    items, start = {}, PREFIX
    while start:
        page = node.get_json(f"/kv/v1?prefix={PREFIX}&limit=1000&consistency=local&from={start}")
        items.update((item["key"], (base64.b64decode(item["value"]).decode(), item["version"]))
                     for item in page["items"])
        start = page["next"]
    return items


def files_in(folder):
    return {path: (path.stat().st_mtime_ns,
                   path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest())
            for path in folder.rglob("*")}


class BundlesTest(unittest.TestCase):
    def setUp(self):
        self.written = {}  # key: (value, version), of all acknowledged writes
        self.rounds = 0

    def test_a_held_level_stores_no_bundle_and_bundles_after_the_upgrade_survive_crashes(self):
        with Cluster(3, HELD) as self.cluster:
            self.cluster.start()
            self.await_level(BUNDLES_LEVEL - 1)
            self.start_writes()
            self.await_writes()
            self.stop_and_check_writes()
            self.shut_down_and_check_no_bundles()

            self.cluster.start()
            ctl_json(self.cluster.endpoints(), "finish-upgrade")
            self.check_bundles_survive_crashes()

    def test_the_previous_release_gets_no_bundle_and_rejects_a_directory_with_bundles(self):
        for released in released_servers(self, RELEASE_WITHOUT_BUNDLES):
            with Cluster() as self.cluster:
                self.check_mixed_cluster(released)

                for node in self.cluster.nodes:
                    node.program, node.flags = None, []
                self.cluster.start()
                self.check_bundles_survive_crashes()

                for node in self.cluster.nodes:
                    self.check_rejects_directory(released, node)

    def check_mixed_cluster(self, released):
        """No flag holds the level here: only the old nodes do."""
        first, second, _ = self.cluster.nodes
        for node in self.cluster.nodes:
            node.program, node.flags = released, list(TAKES_NO_SHARE)
        self.cluster.start()
        self.await_level(BUNDLES_LEVEL - 1)
        self.start_writes()
        for node in (first, second):
            self.shut_down(node)
            node.program, node.flags = None, []
            node.start()
            self.cluster.wait_ready()
        self.cluster.transfer(KV, first)
        self.await_writes()
        self.assertIsNone(self.cluster.leader_of(KV).program, "an old node leads")

        # The rolled-back node misses writes, and gets them from the only current node.
        self.shut_down(second)
        self.cluster.transfer(KV, first)
        self.await_writes()
        second.program, second.flags = released, list(TAKES_NO_SHARE)
        second.start()
        self.cluster.wait_ready()
        self.await_writes()
        self.assertIsNone(self.cluster.leader_of(KV).program, "an old node leads")
        self.stop_and_check_writes()
        self.shut_down_and_check_no_bundles()

    def check_bundles_survive_crashes(self):
        self.await_level(NEWEST_LEVEL)
        self.start_writes()
        self.await_writes()
        killed = self.cluster.leader_of(KV)
        killed.kill()
        self.await_writes()  # some of these began before the kill
        missed = self.await_writes()
        killed.start()
        self.cluster.wait_ready()
        self.await_writes()
        wait_until(lambda: killed.group(KV)["applied"] >= max(missed), "the killed node caught up")
        self.cluster.kill_all()
        self.cluster.start()
        self.await_writes()
        self.stop_and_check_writes()
        for node in self.cluster.nodes:
            self.shut_down(node)
            bundled = {index for indexes, data in stored_entries(node)
                       if len(indexes) > 1 and PREFIX.encode() in data for index in indexes}
            self.assertTrue(bundled & missed, f"node {node.id} has no bundle of the writes that"
                                              f" were made while node {killed.id} was down")

    def check_rejects_directory(self, released, node):
        before = files_in(node.data)
        node.program = released
        tried = subprocess.run(node.command(), capture_output=True, text=True, timeout=PATIENCE_S,
                               check=False)
        self.assertEqual(tried.returncode, 3, tried.stderr)
        self.assertIn(f"{node.data}/identity has format version", tried.stderr)
        self.assertIn("use the program that wrote it", tried.stderr)
        self.assertEqual(files_in(node.data), before)

    def await_level(self, level):
        for node in self.cluster.nodes:
            wait_until(lambda at=node: levels_on(at) == {level}, f"level {level} in all groups")

    def start_writes(self):
        self.rounds += 1
        self.puts = Puts(self.cluster.nodes, f"{PREFIX}{self.rounds}-", WRITERS)
        self.addCleanup(self.puts.stop)

    def await_writes(self):
        """Returns the versions that were acknowledged meanwhile."""
        before = len(self.puts.versions)
        wait_until(lambda: len(self.puts.versions) >= before + WRITES_PER_STEP, "more writes")
        return set(list(self.puts.versions.copy().values())[before:])

    def stop_and_check_writes(self):
        """Each node has every acknowledged write, with its value and a version of its own."""
        self.puts.stop()
        self.written.update((key, (value, self.puts.versions[key]))
                            for key, value in self.puts.acknowledged.items())
        self.assertEqual(len({version for _, version in self.written.values()}), len(self.written))
        wait_until(lambda: contents_agree(self.cluster.nodes), "equal contents")
        for node in self.cluster.nodes:
            wrong = self.written.items() - local_items(node).items()
            self.assertEqual(sorted(wrong)[:10], [], f"{len(wrong)} writes on node {node.id}")

    def shut_down(self, node):
        self.assertEqual(node.terminate()[0], 0)

    def shut_down_and_check_no_bundles(self):
        self.await_level(BUNDLES_LEVEL - 1)
        for node in self.cluster.nodes:
            self.shut_down(node)
            entries = stored_entries(node)
            self.assertEqual([indexes for indexes, _ in entries if len(indexes) > 1], [])
            # Otherwise compaction, or a bug in reading the log, could hide a bundle.
            stored = {indexes[0] for indexes, data in entries if PREFIX.encode() in data}
            self.assertEqual({version for _, version in self.written.values()} - stored, set())


if __name__ == "__main__":
    unittest.main()
