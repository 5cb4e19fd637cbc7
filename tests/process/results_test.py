"""./test counts failures, says how to repeat them, and reports times and skipped tests."""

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
PROJECT = """cmake_minimum_required(VERSION 4.4)
project(sample CXX)
enable_testing()
add_executable(broken broken.cpp)
add_test(NAME broken_NOT_BUILT COMMAND broken_NOT_BUILT)  # as Catch2 names it
add_executable(good good.cpp)
add_test(NAME good COMMAND good)
"""
RERUNS = "Failed. These commands run each alone:"


class ScriptsCase(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_stages(self, stages):
        """Returns the exit code and the lines of the output."""
        sources = "".join(f". {ROOT}/scripts/{name}.sh; "
                          for name in ("say", "build", "results", "test", "sdk", "tiers"))
        script = f"{sources} job_count() {{ echo 1; }}; begin_results; {stages}; report"
        done = subprocess.run(
            ["bash", "-uc", script], cwd=self.folder, text=True, capture_output=True, check=False,
            timeout=300,
            env={**os.environ, "TROUPE_ROOT": str(self.folder), "TMPDIR": str(self.folder)})
        return done.returncode, done.stdout.splitlines()

    def write_project(self, commands):
        (self.folder / "CMakePresets.json").write_text(PRESETS)
        (self.folder / "CMakeLists.txt").write_text(
            "cmake_minimum_required(VERSION 4.4)\nproject(sample NONE)\nenable_testing()\n"
            + commands)

    def reruns(self, stages):
        code, lines = self.run_stages(stages)
        self.assertEqual(code, 1)
        return [line.strip() for line in lines[lines.index(RERUNS) + 1:-1]]


class ResultsTest(ScriptsCase):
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

    def test_a_program_that_does_not_compile_or_link_fails_only_its_own_target(self):
        project = PROJECT + "set_property(TARGET broken PROPERTY RUNTIME_OUTPUT_DIRECTORY bin)\n"
        for name, text in (("CMakePresets.json", PRESETS), ("CMakeLists.txt", project),
                           ("good.cpp", "int main() {}")):
            (self.folder / name).write_text(text)
        stages = ("stage both try_build release good broken; build() { die compiled again; };"
                  'for each in good broken; do try_build release $each && say "$each is ok"; done')
        for source in ("not C++", "int missing(); int main() { return missing(); }"):
            (self.folder / "broken.cpp").write_text(source)
            self.assertEqual([line for line in self.run_stages(stages)[1] if " is ok" in line],
                             ["good is ok"], source)
        (self.folder / "CMakeLists.txt").write_text(PROJECT + "not CMake")
        self.assertNotIn("good is ok", self.run_stages(stages)[1])

    def test_a_process_test_that_compiles_runs_beside_no_other(self):
        for name in ("a", "manual", "z"):
            (self.folder / f"{name}_test.py").write_text(
                "import pathlib, unittest\nclass Sample(unittest.TestCase):\n"
                "    def test(self):\n"
                "        done = len(list(pathlib.Path().glob('*.done')))\n"
                f"        self.assertTrue(done == 2 or {name != 'manual'})\n"
                f"        pathlib.Path('{name}.done').touch()\n")
        (self.folder / "tests").symlink_to(ROOT / "tests")
        self.assertEqual(self.run_stages("run_process_tests --folder .")[1][-1],
                         "3 passed, 0 failed")

    def test_the_report_has_the_cpu_time_of_each_stage(self):
        (self.folder / "busy.py").write_text("import time\nwhile time.process_time() < 2: pass\n")
        _, lines = self.run_stages("stage 'busy one' python3 busy.py; stage idle count 1 0")
        times = {found[2]: found[1] for line in lines
                 if (found := re.fullmatch(r" *\d+:\d\d +(\d+:\d\d)  (.*)", line))}
        self.assertEqual(list(times), ["busy one", "idle", "total"])
        self.assertEqual(times["idle"], "0:00")
        self.assertGreaterEqual(times["busy one"], "0:01")

    def test_an_upgrade_without_a_released_program_is_skipped_unless_releases_are_needed(self):
        (self.folder / "sample_test.py").write_text(
            "import unittest\nfrom programs import released_program\n"
            "class Sample(unittest.TestCase):\n"
            "    def test_upgrade(self): released_program(self, 'any')\n"
            "    def test_other(self): pass\n")
        stage = f"stage a count_runner python3 {ROOT}/tests/process/run.py --folder ."
        code, lines = self.run_stages(f"export TROUPE_RELEASED=. TROUPE_NEEDS_RELEASES=1; {stage}")
        self.assertEqual((code, lines[-1]), (1, "1 passed, 1 failed"))
        code, lines = self.run_stages(f"export TROUPE_RELEASED=. TROUPE_NEEDS_RELEASES=; {stage}")
        self.assertEqual((code, lines[-3], lines[-1]), (0, "Skipped:", "1 passed, 0 failed"))
        self.assertRegex(lines[-2], "test_upgrade.*TROUPE_RELEASED")

    def test_a_part_prints_its_output_only_if_it_fails(self):
        _, lines = self.run_stages('test_a() { say "said $1"; count_command "$1"; };'
                                   "part a false; part a true")
        self.assertEqual([line for line in lines if line.startswith("said")], ["said false"])
        self.assertEqual((self.folder / "build/logs/a-true.log").read_text(), "said true\n")

    def test_a_build_excludes_other_builds_of_its_preset_until_it_ends(self):
        is_free = f"flock -n {self.folder}/build/release.log true"
        self.write_project(f'add_custom_target(locked sh -c "! {is_free}" VERBATIM)')
        _, lines = self.run_stages(f"build release locked; count_command {is_free}")
        self.assertEqual(lines[-1], "1 passed, 0 failed")


class RerunTest(ScriptsCase):
    def test_a_part_that_names_no_failed_test_is_repeated_as_a_whole(self):
        self.assertEqual(self.reruns("test_a() { die why; }; part a b 'c d'"), ["./test a b 'c d'"])

    def test_the_command_of_a_unit_test_runs_only_that_test(self):
        name = "a: it's (1+1)* [x] | $HOME?"
        self.write_project(f'add_custom_target(a_tests)\nadd_test(NAME "{name}" COMMAND false)\n'
                           f'add_test(NAME "{name} too" COMMAND true)')
        [command] = self.reruns("part unit")
        _, lines = self.run_stages(command.replace("./test", "part"))
        self.assertEqual(lines[-2:], [f"  {command}", "0 passed, 1 failed"])

    def test_the_command_of_a_process_test_runs_only_that_test(self):
        (self.folder / "tests").symlink_to(ROOT / "tests")
        (self.folder / "sample_test.py").write_text(
            "import unittest\nclass Sample(unittest.TestCase):\n"
            "    def test_bad(self):\n        with self.subTest(a=1): self.fail()\n"
            "    def test_good(self): pass\n")
        [command] = self.reruns("count_runner tests/process/run.py --jobs 2 --folder .")
        _, lines = self.run_stages(f"count_runner {command}")
        self.assertEqual(lines[-2:], [f"  {command}", "0 passed, 1 failed"])

    def test_the_failed_tests_of_an_sdk_are_named_for_each_runner(self):
        for output, only in (("FAILED tests/a.py::test_b[1 2] - why", "'tests/a.py::test_b'"),
                             ("ERROR: test_b (__main__.A.test_b) (n=1)", "test_b"),
                             ("✖ a lane keeps order (0.26ms)", "'a lane keeps order'"),
                             ("✖ build/a.test.js (80.6ms)", "")):
            stages = (f"a_install() {{ :; }}; a_tests() {{ say '{output}'; false; }};"
                      "check_sdk a tests | count_lines")
            self.assertEqual(self.reruns(stages),
                             ["./test sdk a tests" + (only and f" --only {only}")])


class TiersTest(ScriptsCase):
    def run_tier(self, tier, failing=""):
        """Each part is one test that takes four minutes."""
        return self.run_stages(
            "quiet_stage() { :; };"
            "changed_parts() { printf 'unit %s\\n' a b c; };"
            f'part() {{ say "$*"; ((SECONDS += 240)); count_command [ "$*" != "{failing}" ]; }};'
            f"tier_{tier}")

    def test_the_gate_stops_after_a_failed_check_but_not_after_a_failed_test(self):
        for failing, continues in (("docs", False), ("sdk lint", False), ("sdk apps", True)):
            code, lines = self.run_tier("gate", failing)
            self.assertEqual((code, "unit a" in lines), (1, continues), failing)

    def test_the_gate_names_the_tests_that_do_not_fit_and_always_lints(self):
        for tier, late in (("gate", "c"), ("changed --minutes 0", "abc")):
            code, lines = self.run_tier(tier)
            self.assertEqual(code, 0)
            self.assertIn("lint --changed clang-tidy", lines)
            for name in "abc":
                self.assertEqual((f"  ./test unit {name}" in lines, f"unit {name}" in lines),
                                 (name in late, name not in late))

    def test_the_main_tests_start_with_the_engine_and_the_gate_adds_the_slower_unit_tests(self):
        _, lines = self.run_tier("quick")
        self.assertEqual(lines[0], "unit --quick")
        self.assertIn("unit --gate", self.run_tier("gate")[1])


if __name__ == "__main__":
    unittest.main()
