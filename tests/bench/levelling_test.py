"""The soak's verdict distinguishes a leak from a warm-up and from compaction cycles."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "bench"))

from comparison.levelling import levels_off  # noqa: E402  (found through the path above)


class LevellingTest(unittest.TestCase):
    def test_a_warm_up_and_a_sawtooth_level_off(self) -> None:
        self.assertTrue(levels_off("memory MiB", [min(10 * i, 200) for i in range(60)]))
        self.assertTrue(levels_off("log entries", [i % 13 * 1000 for i in range(60)]))

    def test_a_leak_is_found_under_a_sawtooth(self) -> None:
        self.assertFalse(levels_off("memory MiB", [100 + i + i % 7 * 5 for i in range(60)]))
        self.assertFalse(levels_off("descriptors", [30 + i // 2 for i in range(60)]))

    def test_log_files_may_grow_only_up_to_their_bound(self) -> None:
        self.assertTrue(levels_off("log MiB", range(300)))
        self.assertFalse(levels_off("log MiB", range(600)))


if __name__ == "__main__":
    unittest.main()
