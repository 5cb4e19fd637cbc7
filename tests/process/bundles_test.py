"""Bundles (raft/bundle.hpp) under concurrent writes: no write is lost or shares its version."""

import base64
import io
import unittest

from cluster import KV, Cluster
from load import Puts
from snapshot_test import contents_agree
from waiting import wait_until

PREFIX = "concurrent-"
WRITERS = 32
WRITES_PER_STEP = 1000

# See docs/specification/disk-format.md.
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


class BundlesTest(unittest.TestCase):
    def test_bundles_survive_crashes(self):
        self.cluster = self.enterContext(Cluster())
        self.cluster.start()
        self.puts = Puts(self.cluster.nodes, PREFIX, WRITERS)
        self.addCleanup(self.puts.stop)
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
            self.assertEqual(node.terminate()[0], 0)
            bundled = {index for indexes, data in stored_entries(node)
                       if len(indexes) > 1 and PREFIX.encode() in data for index in indexes}
            self.assertTrue(bundled & missed, f"node {node.id} has no bundle of the writes that"
                                              f" were made while node {killed.id} was down")

    def await_writes(self):
        """Returns the versions that were acknowledged meanwhile."""
        before = len(self.puts.versions)
        wait_until(lambda: len(self.puts.versions) >= before + WRITES_PER_STEP, "more writes")
        return set(list(self.puts.versions.copy().values())[before:])

    def stop_and_check_writes(self):
        """Each node has every acknowledged write, with its value and a version of its own."""
        self.puts.stop()
        written = {key: (value, self.puts.versions[key])
                   for key, value in self.puts.acknowledged.items()}
        self.assertEqual(len({version for _, version in written.values()}), len(written))
        wait_until(lambda: contents_agree(self.cluster.nodes), "equal contents")
        for node in self.cluster.nodes:
            wrong = written.items() - local_items(node).items()
            self.assertEqual(sorted(wrong)[:10], [], f"{len(wrong)} writes on node {node.id}")


if __name__ == "__main__":
    unittest.main()
