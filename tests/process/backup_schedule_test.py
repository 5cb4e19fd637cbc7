"""troupectl backup with --keep and --every, and with TLS and accounts: docs/how-to/backup.md."""

import base64
import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import unittest

from cluster import KV, Cluster
from ctl import ctl, ctl_json, start_ctl
from full_disk_test import IN_OWN_NAMESPACE, may_mount
from levels import wait_for_level
from metrics_test import metric
from tls_files import secure
from waiting import wait_until
from worker_operations_test import ManualWorker

AUTH = ("--auth", "--auth-identity-key", "Troupe-Server", "--auth-identity-value", "swordfish")


class ScheduleTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1))
        self.cluster.start()
        self.node = self.cluster.nodes[0]
        self.at = self.cluster.endpoints()
        self.directory = pathlib.Path(self.cluster.directory) / "备份 of today"

    def add(self, keep, *more, code=0):
        done = ctl(self.at, "backup", self.directory, "--keep", str(keep), *more)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr.decode()

    def files(self):
        return sorted(self.directory.glob("0*Z.backup"))

    def numbers(self):
        return [int(file.name[:6]) for file in self.files()]

    def start_empty(self):
        self.node.kill()
        self.node.lose_data()
        self.cluster.start()

    def test_full_backups_and_those_of_single_groups_do_not_replace_each_other(self):
        self.add(2)
        shutil.copy(self.files()[0], self.directory / "monday.backup")
        (self.directory / "000002-20200101T000000Z.backup").write_text("not a backup")
        (self.directory / "000003-20200101T000000Z.backup.unfinished").touch()
        (self.directory / "mine.unfinished").touch()
        self.add(1, "--group", KV)
        self.add(2)
        self.assertEqual(self.numbers(), [1, 2, 3, 4])
        self.add(2)
        self.assertEqual(self.numbers(), [2, 3, 4, 5])
        self.assertEqual(sorted(os.listdir(self.directory))[5:],
                         ["mine.unfinished", "monday.backup"])

    def test_a_new_app_leaves_no_backup_behind_and_a_removed_app_keeps_its_own(self):
        self.add(1)
        ManualWorker(self.node, "shop", shards=1).queue(1)
        self.add(1)
        self.assertEqual(self.numbers(), [2])
        ctl_json(self.at, "app", "remove", "shop", "--yes")
        wait_until(lambda: all(group["name"] != "shop" for group in
                               self.node.get_json("/admin/v1/groups")["groups"]), "the removal")
        self.assertIn("a removed group", self.add(1))
        self.assertEqual(self.numbers(), [2, 3])

    def test_the_time_of_the_last_full_backup_survives_a_restart(self):
        name = "troupe_backup_timestamp_seconds"
        self.add(1, "--group", KV)
        self.assertEqual(metric(self.node, name), 0)
        before = metric(self.node, "troupe_time_seconds")
        self.add(1)
        self.node.kill()
        self.cluster.start()
        self.assertGreaterEqual(metric(self.node, name), before)

    def test_a_corrupt_backup_is_not_counted_and_one_being_written_is_kept(self):
        self.add(2)
        self.add(2)
        os.truncate(self.files()[1], self.files()[1].stat().st_size - 1)
        with open(self.directory / "000009-20200101T000000Z.backup.unfinished", "w") as other:
            fcntl.flock(other, fcntl.LOCK_EX)
            self.assertIn("is neither counted nor deleted", self.add(2))
        self.assertEqual(self.numbers(), [1, 2, 3])
        self.assertTrue(os.path.exists(other.name))

    def test_backups_of_an_emptied_cluster_do_not_replace_the_backup_with_its_data(self):
        for number in range(10):
            ctl_json(self.at, "kv", "put", "key", str(number))
        self.add(1)
        self.start_empty()
        self.assertIn("is ahead of the cluster", self.add(1))
        ctl_json(self.at, "restore", self.files()[0])
        self.add(1)
        self.assertEqual(self.numbers(), [3])

    def test_unchanged_groups_are_not_transferred_and_each_file_is_complete(self):
        def is_unchanged():
            saved = ctl_json(self.at, "backup", self.directory, "--keep", "1")["groups"]
            return next(group for group in saved if group["group"] == KV).get("unchanged", False)

        wait_for_level([self.node])
        for value in ("one", "two"):
            ctl_json(self.at, "kv", "put", "key", value)
            self.assertEqual([is_unchanged(), is_unchanged()], [False, True])
        last = self.files()[-1]
        last.write_bytes(last.read_bytes().replace(b"two", b"tw0"))
        self.assertEqual([is_unchanged(), is_unchanged()], [False, True])
        last.unlink()
        self.start_empty()
        ctl_json(self.at, "restore", *self.files())
        self.assertEqual(ctl(self.at, "kv", "get", "key").stdout.strip(), b"two")

    def test_a_schedule_reports_a_failure_deletes_nothing_and_continues(self):
        self.add(1)
        self.node.kill()
        failed = self.directory / "FAILED"
        running = self.enterContext(start_ctl(
            self.at, "backup", self.directory, "--keep", "1", "--every", "1s",
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE))
        self.addCleanup(running.kill)
        wait_until(failed.exists, "a failure")
        self.assertIn(b"the backup failed", running.stderr.readline())
        self.assertEqual(self.numbers(), [1])
        self.assertIn("another troupectl backup", self.add(1, code=1))
        self.node.start()
        wait_until(lambda: min(self.numbers(), default=0) > 2 and not failed.exists(), "two more")

    @unittest.skipUnless(may_mount(), "needs the right to mount")
    def test_a_mount_point_takes_backups_and_keeps_them_when_it_is_full(self):
        self.directory.mkdir()
        holder = self.enterContext(subprocess.Popen(
            [*IN_OWN_NAMESPACE, "sh", "-c", 'mount -t tmpfs -o size=64k tmpfs "$0" && echo && cat',
             self.directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.assertEqual(holder.stdout.readline(), b"\n")
        self.directory = pathlib.Path(f"/proc/{holder.pid}/root{self.directory}")
        (self.directory / "lost+found").mkdir()
        self.add(1)
        self.add(1)
        ctl_json(self.at, "kv", "put", "key", "x" * 100_000)
        self.assertIn("No space left", self.add(1, code=1))
        self.assertIn("No space left", (self.directory / "FAILED").read_text())
        self.assertEqual(self.numbers(), [2])
        self.assertEqual(sorted(os.listdir(self.directory))[2:], ["FAILED", "lost+found"])

    def test_invalid_arguments_are_rejected(self):
        pipe = self.directory.with_name("pipe")
        os.mkfifo(pipe)
        for arguments, code, cause in (
                ([self.directory, "--every", "1h"], 2, "requires --keep"),
                ([self.directory, "--keep", "0"], 2, "--keep"),
                ([self.directory, "--keep", "1", "--every", "24"], 2, "needs a unit"),
                ([self.directory, "--keep", "1", "--every", "0s"], 2, "--every"),
                (["-", "--keep", "1"], 2, "needs a directory"),
                ([self.node.log, "--keep", "1"], 1, "cannot be created"),
                ([self.cluster.directory], 1, "add --keep"),
                ([pipe], 1, "is not a regular file")):
            done = ctl(self.at, "backup", *arguments)
            self.assertEqual(done.returncode, code, arguments)
            self.assertIn(cause, done.stderr.decode())


def revision_in(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))["rev"]


class SecuredTest(unittest.TestCase):
    def start(self, password):
        """Returns a new cluster, and a function that runs troupectl on it."""
        cluster = self.enterContext(Cluster(1, (*AUTH, "--auth-token-key", password * 16)))
        authority = secure(cluster)
        cluster.start()

        def run(*arguments, code=0, typed=password):
            done = ctl(cluster.endpoints(), "--tls-authority", authority.file, *arguments,
                       stdin=typed.encode())
            self.assertEqual(done.returncode, code, done.stderr)
            return done.stdout.decode().strip()

        run("user", "first-admin")
        return cluster, run

    def test_accounts_and_data_are_restored_to_a_cluster_with_other_secrets(self):
        cluster, old = self.start("oldsecret123")
        directory = pathlib.Path(cluster.directory) / "backups"
        _, new = self.start("newsecret123")
        # A token is valid unless the account's last change has a higher log index than it names.
        for _ in range(revision_in(new("login", "nacos")) + 1 - revision_in(old("login", "nacos"))):
            old("--token", old("login", "nacos"), "user", "password", "nacos")
        old("--token", old("login", "nacos"), "kv", "put", "key", "value")
        backup = ("backup", directory, "--keep", "1")
        old(*backup, code=1)
        old(*backup, "--user", "nacos", typed="wrong", code=1)
        old("--token", "expired", *backup, "--user", "nacos")
        file, = directory.glob("*.backup")
        new("restore", "--replace", file, code=1)
        restore = ("restore", "--user", "nacos", file)
        self.assertIn("restored; not verified", new(*restore, "--replace", code=4))
        self.assertIn("every endpoint has these hashes", new(*restore, typed="oldsecret123"))
        _, same = self.start("oldsecret123")
        self.assertIn("every endpoint has these hashes", same(*restore, "--replace"))
        token = new("login", "nacos", typed="oldsecret123")
        self.assertEqual(new("--token", token, "kv", "get", "key"), "value")


if __name__ == "__main__":
    unittest.main()
