"""./test counts failures, continues after them, and reports times and skipped tests."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from programs import ROOT

PRESETS = """{"version": 6,
 "configurePresets": [{"name": "release", "generator": "Ninja", "binaryDir": "build/release"}],
 "buildPresets": [{"name": "release", "configurePreset": "release"}],
 "testPresets": [{"name": "release", "configurePreset": "release"}]}"""
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(sample CXX)
enable_testing()
add_executable(broken broken.cpp)
add_test(NAME broken_NOT_BUILT COMMAND broken_NOT_BUILT)  # as Catch2 names it
add_executable(good good.cpp)
add_test(NAME good COMMAND good)
"""


class ResultsTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_stages(self, stages):
        """Returns the exit code and the lines of the output."""
        sources = "".join(f". {ROOT}/scripts/{name}.sh; "
                          for name in ("say", "build", "results", "test"))
        script = f"{sources} job_count() {{ echo 1; }}; begin_results; {stages}; report"
        done = subprocess.run(
            ["bash", "-uc", script], cwd=self.folder, text=True, capture_output=True, check=False,
            timeout=300,
            env={**os.environ, "TROUPE_ROOT": str(self.folder), "TMPDIR": str(self.folder)})
        return done.returncode, done.stdout.splitlines()

    def test_a_stage_that_dies_is_one_failure_and_the_next_one_runs(self):
        code, lines = self.run_stages("stage first die why; stage second count_command true")
        self.assertEqual((code, lines[-2:]), (1, ["No test was skipped.", "1 passed, 1 failed"]))

    def test_a_runner_or_a_script_that_ends_without_a_result_is_a_failure(self):
        (self.folder / "script.sh").write_text("echo ok one; exit 3")
        code, lines = self.run_stages("stage a count_runner true; stage b run_script script.sh")
        self.assertEqual((code, lines[-1]), (1, "1 passed, 2 failed"))

    def test_a_file_that_does_not_compile_fails_once_and_the_other_tests_run(self):
        for name, text in (("CMakePresets.json", PRESETS), ("CMakeLists.txt", PROJECT),
                           ("broken.cpp", "not C++"), ("good.cpp", "int main() {}")):
            (self.folder / name).write_text(text)
        code, lines = self.run_stages("stage first test_unit; stage again try_build release")
        self.assertEqual((code, lines[-1]), (1, "1 passed, 1 failed"))
        self.assertIn("  CMakeFiles/broken.dir/broken.cpp.o", lines)

    def test_the_report_has_the_cpu_time_of_each_stage(self):
        (self.folder / "busy.py").write_text("import time\nwhile time.process_time() < 2: pass\n")
        _, lines = self.run_stages("stage 'busy one' python3 busy.py; stage idle count 1 0")
        times = {found[1]: found[2] for line in lines
                 if (found := re.fullmatch(r"(.*?) +\d+:\d\d +(\d+:\d\d)", line))}
        self.assertEqual(list(times), ["busy one", "idle", "total"])
        self.assertEqual(times["idle"], "0:00")
        self.assertGreaterEqual(times["busy one"], "0:01")

    def test_an_upgrade_without_a_released_program_is_reported_as_skipped(self):
        (self.folder / "sample_test.py").write_text(
            "import unittest\nfrom programs import released_servers\n"
            "class Sample(unittest.TestCase):\n"
            "    def test_upgrade(self): self.assertEqual(released_servers(self), [])\n"
            "    def test_other(self): pass\n")
        code, lines = self.run_stages(
            f"export TROUPE_RELEASED=.; stage a count_runner python3 {ROOT}/tests/process/run.py"
            " --folder .")
        self.assertEqual((code, lines[-3], lines[-1]), (0, "Skipped:", "1 passed, 0 failed"))
        self.assertRegex(lines[-2], "test_upgrade.*TROUPE_RELEASED")


if __name__ == "__main__":
    unittest.main()
