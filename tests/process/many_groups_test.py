"""Backup, restore and rescue of a kind's groups: with sign-ups, lost nodes and damaged files."""

import ctypes
import json
import os
import pathlib
import struct
import subprocess
import unittest
from concurrent import futures

from actor_routes_test import request
from cluster import Cluster
from ctl import ctl, ctl_json, start_ctl
from kinds_test import GROUPS, KindsCase
from programs import program
from sign_ups import SignUps
from waiting import PATIENCE_S, wait_until
from worker_operations_test import final

XXH3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
XXH3.restype, XXH3.argtypes = ctypes.c_uint64, (ctypes.c_char_p, ctypes.c_size_t)


def checksum(data):
    return struct.pack(">Q", XXH3(data, len(data)))


def frames_of(path):
    data, at, frames = pathlib.Path(path).read_bytes(), 12, []
    while at < len(data):
        size, = struct.unpack_from(">I", data, at + 1)
        frames.append((data[at:at + 1], data[at + 5:at + 5 + size]))
        at += 13 + size
    return frames


def name_in(group_frame):
    return group_frame[4:4 + struct.unpack_from(">I", group_frame)[0]].decode()


def records_in(body):
    while body:
        key_end = 5 + struct.unpack_from(">I", body, 1)[0]
        end = key_end + 4 + struct.unpack_from(">I", body, key_end)[0]
        yield body[:1], body[5:key_end], body[key_end + 4:end]
        body = body[end:]


def add_record(path, group, record):
    """Rewrites the backup with valid checksums."""
    def text(data):
        return struct.pack(">I", len(data)) + data

    frames, records = [], None
    for kind, body in frames_of(path):
        if kind == b"g":
            records = [record] if name_in(body) == group else None
        elif records and kind == b"r":
            records += records_in(body)
            continue
        elif records and kind == b"e":
            total = bytes(8)
            for space, key, value in sorted(records):
                total = checksum(total + space + text(key) + value)
            frames.append((b"r", b"".join(space + text(key) + text(value)
                                          for space, key, value in sorted(records))))
            body = struct.pack(">Q", len(records)) + total
        frames.append((kind, body))
    data, last = pathlib.Path(path).read_bytes()[:12], bytes(8)
    for kind, body in frames:
        last = checksum(last + kind + text(body))
        data += kind + text(body) + last
    pathlib.Path(path).write_bytes(data)


class ManyGroupsCase(KindsCase):
    def fill_at_once(self, cluster, count, note=None):
        def fill(name):
            self.assertEqual(request(cluster.nodes[0], "PUT", GROUPS + name).status, 200)
            written = request(cluster.nodes[0], "POST", f"{GROUPS}{name}/command", note or name)
            self.assertEqual(written.body, b"1")

        names = [f"tenant:{number:03}" for number in range(count)]
        with futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(fill, names))
        return names

    def assert_notes(self, node, names):
        for name in names:
            self.assertEqual(final(node, "GET", f"{GROUPS}{name}/query").body.decode(), name + "\n")

    def move(self, cluster, name, *voters):
        def is_there():
            final(cluster.nodes[0], "POST", f"{GROUPS}{name}/move", {"voters": voters})
            return any(group["name"] == name and group["converged"] and
                       group["voters"] == list(voters)
                       for group in cluster.nodes[0].get_json("/admin/v1/placement")["groups"])

        wait_until(is_there, f"the move of {name}")

    @staticmethod
    def endpoints(nodes):
        return ",".join(node.http_address for node in nodes)

    def begin(self, nodes, *arguments):
        return self.enterContext(start_ctl(self.endpoints(nodes), "--timeout", str(PATIENCE_S),
                                           "--output", "json", *arguments, stderr=subprocess.PIPE))


class WithSignUpsWithoutPlacement(ManyGroupsCase):
    placed = False

    def setUp(self):
        self.cluster = self.start(placed=self.placed)
        self.path = str(pathlib.Path(self.cluster.directory) / "backup")

    def finish(self, running):
        out, err = running.communicate(timeout=2 * PATIENCE_S)
        self.assertEqual(running.returncode, 0, err)
        return json.loads(out)

    def test_a_backup_and_a_restore_survive_a_node_that_is_killed_halfway(self):
        names = self.fill_at_once(self.cluster, 300)  # more than a batch
        first, second, third = self.cluster.nodes
        with SignUps([first, second]) as tenants:
            running = self.begin([third, first, second], "backup", self.path)
            wait_until(lambda: running.poll() is not None or
                       pathlib.Path(self.path + ".unfinished").exists(), "the backup")
            third.kill()
            saved = self.finish(running)
            self.assertLessEqual(set(names), {group["group"] for group in saved["groups"]})
            self.assertNotIn("incomplete", saved)
            third.start()
            self.cluster.wait_ready()

            for name in names[::7]:
                final(first, "POST", f"{GROUPS}{name}/command", "to be discarded")
            selection = [word for name in names for word in ("--group", name)]
            running = self.begin([first, second], "restore", self.path, "--replace", *selection)
            wait_until(lambda: first.get_json("/health/restore")["state"] != "none", "the restore")
            wait_until(lambda: first.get_json("/health/restore")["restored"] > 0, "progress")
            third.kill()
            outcomes = self.finish(running)["outcomes"]
            self.assertEqual(outcomes["done"] + outcomes["warned"], len(names))
            third.start()
            self.cluster.wait_ready()
            tenants.nodes = self.cluster.nodes
            tenants.check(self, lambda voters: voters == [1, 2, 3])
            for name in names:
                wait_until(lambda: tenants.voters_of(name) == [1, 2, 3], f"the voters of {name}")
        self.assert_notes(third, names)

    def test_a_restoring_node_goes_on_after_a_restart_and_skips_a_removed_group(self):
        names = self.fill_at_once(self.cluster, 300)
        first, second, _ = self.cluster.nodes
        self.ctl(self.cluster, "backup", self.path, "--group", "tenant")
        running = self.begin([first], "restore", self.path, "--replace")
        wait_until(lambda: first.get_json("/health/restore")["state"] == "restoring", "the restore")
        first.kill()
        again = names.pop()
        self.assertEqual(final(second, "DELETE", GROUPS + again).status, 200)
        self.assertEqual(final(second, "PUT", GROUPS + again).status, 200)
        first.start()
        self.assertEqual(self.finish(running)["outcomes"],
                         {"done": 299, "warned": 0, "removed": 1, "failed": 0})
        self.assert_notes(second, names)
        self.assertEqual(final(second, "GET", f"{GROUPS}{again}/query").body, b"")


class WithSignUpsAndPlacement(WithSignUpsWithoutPlacement):
    placed = True


class LostDuringRestore(ManyGroupsCase):
    """Node 1 coordinates, and the other three hold every tenant."""

    def setUp(self):
        self.cluster = self.start(4, placed=True)
        self.first = self.cluster.nodes[0]
        self.ctl(self.cluster, "node", "drain", "1")
        self.names = self.fill_at_once(self.cluster, 200)
        self.path, _ = self.back_up(self.cluster, "--group", "tenant")

    def begin_restore(self, nodes):
        running = self.begin(nodes, "restore", self.path, "--replace")
        wait_until(lambda: self.first.get_json("/health/restore")["state"] == "restoring",
                   "the restore")
        return running

    def test_a_coordinator_that_returns_gives_way_to_a_later_restore(self):
        running = self.begin_restore([self.first])
        self.first.kill()
        running.kill()
        others = self.cluster.running()
        wait_until(lambda: ctl(self.endpoints(others), "restore", self.path,
                               "--replace").returncode == 0, "the later restore")
        for name in self.names[::10]:
            final(others[0], "POST", f"{GROUPS}{name}/command", "kept")
        self.first.start()
        wait_until(lambda: "a later restore has taken over" in self.first.log.read_text(),
                   "the end of the first restore")
        for name in self.names[::10]:
            self.assertIn(b"kept", final(others[0], "GET", f"{GROUPS}{name}/query").body)

    def test_the_groups_of_a_lost_node_fail_and_the_restore_ends(self):
        self.ctl(self.cluster, "placement", "enable", "--repair-after", "2s")
        running = self.begin_restore(self.cluster.nodes[:3])
        lost = self.cluster.nodes[3]
        wait_until(lambda: "restoring a backup of" in lost.log.read_text(), "the share")
        lost.kill()
        out, err = running.communicate(timeout=2 * PATIENCE_S)
        self.assertEqual(running.returncode, 3, err)
        self.assertIn(b"node 4 was lost while it restored the group", err)
        failed = json.loads(out)["failed"]
        self.assertLess(len(failed), len(self.names))
        self.assert_notes(self.first, [name for name in self.names if name not in failed])

        lost.start()
        wait_until(lambda: "share has ended" in lost.log.read_text(), "the end of the share")
        self.ctl(self.cluster, "restore", self.path, "--replace")
        self.assert_notes(self.first, self.names)


class LostNodes(ManyGroupsCase):
    def two_tenants(self):
        """Without the nodes 4 and 5, only the second has a majority."""
        cluster = self.start(5, placed=True)
        names = self.fill(cluster, 2)
        self.move(cluster, names[0], 3, 4, 5)
        self.move(cluster, names[1], 2, 3, 4)
        local = f"{GROUPS}{names[0]}/query?consistency=local"
        wait_until(lambda: names[0].encode() in request(cluster.nodes[2], "GET", local).body,
                   "the write on node 3")
        return cluster, names, str(pathlib.Path(cluster.directory) / "backup")

    def test_a_tenant_without_a_majority_is_saved_with_a_warning_and_restored_later(self):
        cluster, (hit, fine), path = self.two_tenants()
        for node in cluster.nodes[3:]:
            node.kill()
        running = self.endpoints(cluster.running())
        done = ctl(running, "--output", "json", "backup", path, "--group", "tenant")
        self.assertEqual(done.returncode, 3, done.stderr)
        saved, path = json.loads(done.stdout), path + ".incomplete"
        self.assertEqual(saved["outcomes"], {"done": 1, "warned": 1, "removed": 0, "failed": 0})
        self.assertEqual(saved["incomplete"], [hit])

        final(cluster.nodes[0], "POST", f"{GROUPS}{fine}/command", "to be discarded")
        said = self.ctl(cluster, "restore", path, "--replace", code=3)
        self.assertIn(f"{hit}: node 4 votes in group {hit} and is down", said)
        self.assert_notes(cluster.nodes[0], [fine])
        for node in cluster.nodes[3:]:
            node.start()
        cluster.wait_ready()
        final(cluster.nodes[0], "POST", f"{GROUPS}{fine}/command", "kept")
        final(cluster.nodes[0], "POST", f"{GROUPS}{hit}/command", "to be discarded")
        self.assertIn("has data already", self.ctl(cluster, "restore", path, code=1))
        self.ctl(cluster, "restore", path, "--replace", "--group", hit)
        self.assert_notes(cluster.nodes[0], [hit])
        self.assertIn(b"kept", final(cluster.nodes[0], "GET", f"{GROUPS}{fine}/query").body)

    def test_a_tenant_without_a_replica_fails_alone(self):
        cluster = self.start(5, placed=True)
        lost, kept = self.fill(cluster, 2)
        self.move(cluster, lost, 3, 4, 5)
        self.move(cluster, kept, 1, 2, 3)
        for node in cluster.nodes[:2]:
            wait_until(lambda: node.group(lost) is None, "the deletion of the old replica")
        path = pathlib.Path(cluster.directory) / "backup"
        self.ctl(cluster, "group", "query", kept)
        for node in cluster.nodes[2:]:
            node.kill()
        said = self.ctl(cluster, "backup", str(path), code=3)
        self.assertIn("the directory has no majority", said)
        self.assertIn(f"the backup has all groups except {lost}", said)
        target = self.start(1)
        self.ctl(target, "restore", f"{path}.incomplete", "--group", "tenant")
        self.assert_filled(target, [kept])

    def test_a_tenant_that_is_rescued_first_does_not_add_the_lost_nodes_again(self):
        cluster = self.start()
        survivor, *others = cluster.nodes
        name, = self.fill(cluster, 1)
        self.assert_notes(survivor, [name])
        for node in others:
            node.kill()
        route = f"{GROUPS}{name}/rescue"
        wait_until(lambda: request(survivor, "POST", route, json.dumps(
            {"plan": survivor.get_json(route).get("plan") or "none"})).status == 200, "the rescue")
        for _ in range(20):
            self.assertEqual(final(survivor, "POST", f"{GROUPS}{name}/command", "x").status, 200)
            self.assertEqual([member["id"] for member in survivor.group(name)["members"]], [1])

    def test_a_rescue_takes_the_tenants_that_a_survivor_has_missed(self):
        for placed in (False, True):
            cluster = self.start(placed=placed)
            names = self.fill(cluster, 3)
            survivor, *others = cluster.nodes
            with SignUps([survivor]) as tenants:
                with tenants.only_writing():  # a rescue pauses placement
                    for name in names:
                        self.ctl(cluster, "group", "query", name)
                    for node in others:
                        node.kill()
                    rescued = ctl_json(survivor.http_address, "rescue", "--yes")
                    self.assertEqual(rescued["outcomes"]["failed"], 0)
                tenants.await_steps(12)
            self.assert_notes(survivor, names)
            cluster.kill_all()

    def test_a_rescue_that_loses_a_survivor_halfway_is_finished_by_the_next(self):
        cluster = self.start(5)
        first, second = cluster.nodes[:2]
        again, *names = self.fill_at_once(cluster, 40)
        second.kill()
        self.ctl(cluster, "group", "remove", again)
        names += [again, "tenant:new"]
        for name in names[-2:]:
            self.ctl(cluster, "group", "create", name)
            self.ctl(cluster, "group", "call", name, name)
            self.ctl(cluster, "group", "query", name)
        for node in cluster.nodes[2:]:
            node.kill()
        second.start()
        with start_ctl(self.endpoints([first, second]), "--timeout", "5", "rescue", "--yes",
                       stderr=subprocess.DEVNULL) as running:
            wait_until(lambda: running.poll() is not None or
                       "rescued after entry" in first.log.read_text(), "the first rescue")
            second.kill()
        second.start()
        wait_until(lambda: second.group("kv"), "the restart")
        self.ctl(cluster, "rescue", "--yes")
        self.assert_notes(second, names)


class Files(ManyGroupsCase):
    def test_a_tenant_is_restored_beside_itself(self):
        cluster = self.start(placed=True)
        name, other = self.fill(cluster, 2)
        path, _ = self.back_up(cluster)
        self.ctl(cluster, "group", "call", name, "today")
        self.ctl(cluster, "restore", path, "--group", name, "--as", "tenant:copy")
        self.assertEqual(self.ctl(cluster, "group", "query", "tenant:copy"), name)
        self.assertEqual(self.ctl(cluster, "group", "query", name).split(), [name, "today"])
        self.assertIn("has data already: restore it under an unused name with --as",
                      self.ctl(cluster, "restore", path, "--group", name, "--as", other, code=1))
        self.assertIn("it is missing tenant:absent",
                      self.ctl(cluster, "restore", path, "--group", "tenant:absent", code=1))
        self.assertIn("exactly one --group",
                      self.ctl(cluster, "restore", path, "--as", other, code=2))

    def test_a_tenant_that_signs_up_during_the_upload_is_not_replaced(self):
        source, target = self.start(1), self.start(1)
        taken, other = self.fill(source, 2)
        for _ in range(4):  # more than troupectl reads before it begins
            final(source.nodes[0], "POST", f"{GROUPS}{other}/command", "x" * 900_000)
        path, _ = self.back_up(source, "--group", "tenant")
        data, node = pathlib.Path(path).read_bytes(), target.nodes[0]
        os.mkfifo(path + ".pipe")
        running = self.begin([node], "restore", path + ".pipe")
        with open(path + ".pipe", "wb", buffering=0) as pipe:
            pipe.write(data[:-1])
            wait_until(lambda: node.get_json("/health/restore")["state"] == "receiving", "upload")
            final(node, "PUT", GROUPS + taken)
            self.assertEqual(request(node, "POST", f"{GROUPS}{taken}/command", "new").body, b"1")
            pipe.write(data[-1:])
        out, err = running.communicate(timeout=PATIENCE_S)
        self.assertEqual((running.returncode, list(json.loads(out)["failed"])), (3, [taken]), err)
        self.assertEqual(final(node, "GET", f"{GROUPS}{taken}/query").body, b"new\n")

    def test_a_large_tenant_does_not_fit_in_a_batch(self):
        cluster = self.start()
        names = self.fill_at_once(cluster, 4, "x" * 900_000)
        self.ctl(cluster, "group", "call", names[1], "last")
        path, _ = self.back_up(cluster)
        target = self.start(1)
        self.assertIn("every endpoint has these hashes", self.ctl(target, "restore", path))
        self.assertEqual(self.ctl(target, "group", "query", names[1]).split()[1], "last")

    def test_a_file_that_cannot_be_restored_changes_nothing(self):
        cluster = self.start(1)
        names = self.fill(cluster, 2)
        path, _ = self.back_up(cluster)
        add_record(path, names[1], (b"z", b"key", b"value"))
        target = self.start(1)
        self.assertIn("that no cluster writes", self.ctl(target, "restore", path, code=1))
        self.assertEqual(self.ctl(target, "group", "list", "tenant"), "")

    def test_a_stray_restore_mark_is_left_out(self):
        cluster = self.enterContext(Cluster(1))
        node, = cluster.nodes
        node.program, node.prefix = program("sharded_bank"), ["env", "BANK_SHARDS=1"]
        cluster.start()
        deposit = "POST", "/actors/v1/bank/account/a/deposit", {"amount": 5}
        final(node, *deposit)
        path, _ = self.back_up(cluster)
        add_record(path, "bank", (b"d", b"y", b"\x92\x01\xc2"))
        final(node, *deposit)
        self.ctl(cluster, "restore", path, "--replace")
        self.assertEqual(final(node, *deposit).json(), 10)


if __name__ == "__main__":
    unittest.main()
