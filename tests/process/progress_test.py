"""The progress line of backup, restore and import on a terminal."""

import contextlib
import os
import pathlib
import pty
import re
import select
import termios
import threading
import unittest
from unittest import mock

from cluster import Cluster
from ctl import ctl, start_ctl
from import_answers_test import OldNacos
from waiting import PATIENCE_S

CLEAR = "\r\x1b[K"
GROUP = ("--group", "naming_persistent_service_v2")


class SlowNacos(OldNacos):
    """Delays its configuration until `seen` is set."""

    def __init__(self, seen):
        super().__init__({("", "app"): {"content": "text"}})
        self.seen = seen

    def body(self, path, asked):
        if "show" in asked:
            self.seen.wait(PATIENCE_S)
        return super().body(path, asked)


class ProgressTest(unittest.TestCase):
    def setUp(self):
        cluster = self.enterContext(Cluster(1))
        cluster.start()
        self.at = cluster.endpoints()
        self.file = pathlib.Path(cluster.directory) / "backup"
        self.seen = threading.Event()

    def on_a_terminal(self, columns, *command, kind="xterm", code=0):
        inner, outer = pty.openpty()
        self.addCleanup(os.close, inner)
        termios.tcsetwinsize(outer, (24, columns))
        self.seen.clear()
        with mock.patch.dict(os.environ, TERM=kind):
            running = start_ctl(self.at, *command, stdout=outer, stderr=outer)
        self.addCleanup(running.kill)
        os.close(outer)
        shown = b""
        with contextlib.suppress(OSError):  # reading a closed terminal fails
            while select.select([inner], [], [], PATIENCE_S)[0]:
                shown += os.read(inner, 65_536)
                if CLEAR.encode() in shown:
                    self.seen.set()
        self.assertEqual(running.wait(PATIENCE_S), code, shown)
        return shown.decode()

    def assert_progress(self, amount, result, *command):
        # A serial line has 0 columns.
        for columns, bar in ((100, True), (0, True), (20, False)):
            shown = self.on_a_terminal(columns, *command)
            lines = re.findall(f"(?<={re.escape(CLEAR)})[^\r]+(?={re.escape(CLEAR)})", shown)
            self.assertRegex(lines[0], (r"^\[[#.]{20}\] " if bar else "^") + amount)
            self.assertLess(max(map(len, lines)), columns or 80, lines)
            left = "\n".join(line.split(CLEAR)[-1] for line in shown.split("\r\n"))
            self.assertRegex(left, result)
            self.assertNotRegex(left, r"\[[#.]|…")

    def test_backup_and_restore_keep_to_one_line_and_leave_only_their_result(self):
        self.assert_progress(r"\d+ B, ", "^GROUP ", "backup", *GROUP, self.file)
        self.assert_progress(r"[1-9]\d* B, ", "^GROUP ", "restore", self.file)

    def test_import_keeps_to_one_line_and_leaves_only_its_result(self):
        with SlowNacos(self.seen) as nacos:
            self.assert_progress(r"\d of \d, ", "\nNothing is missing", "import", "nacos",
                                 "--from", nacos.address, "--only", "configs", "--jobs", "1")

    def test_a_pipe_and_a_dumb_terminal_get_no_progress(self):
        self.assertEqual(ctl(self.at, "backup", self.file).stderr, b"")
        self.assertNotIn("\x1b", self.on_a_terminal(80, "backup", self.file, kind="dumb"))

    def test_a_backup_is_not_written_to_a_terminal(self):
        self.assertIn("is a terminal", self.on_a_terminal(80, "backup", "-", code=2))


if __name__ == "__main__":
    unittest.main()
