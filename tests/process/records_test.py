"""./test ci remembers the parts that have passed, and runs earlier failures first."""

import shutil
import subprocess
import unittest

from programs import ROOT
from results_test import ScriptsCase

PARTS = ["docs", "unit raft:", "process a", "process b", "process manual", "sdk python tests",
         "clients 'python 2'", "asan --fast http:"]
FILES = {
    ".ci/passed": "# A comment.\nold\n",
    ".gitignore": "troupe-results.*\n/build/\n__pycache__/\n",
    "raft/core.cpp": "",
    "sdk/python/client.py": "",
    "tests/CMakeLists.txt": "",
    "tests/http/a_test.cpp": "",
    "tests/process/a_test.py": "import shared\n",
    "tests/process/b_test.py": "",
    "tests/process/shared.py": "",
    "tests/relevant.txt": "",
}
# A part writes its name to build/ran, and then runs build/NAME.sh if that exists.
FAKES = """. scripts/records.sh; mkdir -p build; : >build/ran
ci_parts() { cat build/parts; }
install_tools() { :; }; install_packages() { :; }
build_suites() { say build >>build/ran; }
prepare_process_batch() { build_suites; }; prepare_sdks() { build_suites; }
fake() { say "$*" >>build/ran; count 1 0; [ ! -e "build/$*.sh" ] || . "build/$*.sh"; }
for kind in docs unit process sdk clients asan install; do
  eval "test_$kind() { fake $kind \\"\\$@\\"; }"
done
"""
NAMES = [part.replace("'", "") for part in PARTS]


class RecordsTest(ScriptsCase):
    def setUp(self):
        super().setUp()
        shutil.copytree(ROOT / "scripts", self.folder / "scripts")
        for path, text in {**FILES, "build/parts": "\n".join(PARTS) + "\n"}.items():
            self.write(path, text)
        for name in ("run.py", "programs.py"):
            shutil.copy(ROOT / "tests/process" / name, self.folder / "tests/process")
        self.git("init -q")
        self.commit()

    def write(self, path, text):
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_text(text)

    def git(self, command):
        return subprocess.check_output(
            ["git", "-c", "user.name=a", "-c", "user.email=a@localhost", *command.split()],
            cwd=self.folder, text=True)

    def commit(self):
        self.git("add .")
        self.git("commit -m a")

    def ci(self, command="tier_ci", passes=True):
        """Returns the parts that ran, in order."""
        code, self.lines = self.run_stages(FAKES + command)
        self.assertEqual(code == 0, passes, "\n".join(self.lines))
        self.steps = (self.folder / "build/ran").read_text().splitlines()
        return [step for step in self.steps if step != "build"]

    def test_a_second_run_skips_and_names_every_part_unless_it_is_fresh(self):
        self.assertCountEqual(self.ci(), NAMES)
        self.commit()
        self.assertEqual(self.ci(), [])
        self.assertIn("  process: a, b, manual", self.lines)
        self.assertCountEqual(self.ci("tier_ci --fresh"), NAMES)

    def test_a_change_repeats_the_parts_that_use_the_file(self):
        self.ci()
        for path, expected in (("raft/core.cpp", NAMES), ("raft/new.cpp", NAMES),
                               ("sdk/python/client.py",
                                ["docs", "process manual", "sdk python tests"]),
                               ("tests/process/shared.py", ["docs", "process a"]),
                               ("tests/process/b_test.py", ["docs", "process b"]),
                               ("tests/http/a_test.cpp", ["docs", "asan --fast http:"])):
            self.write(path, "changed = 1\n")
            self.assertCountEqual(self.ci(), expected, path)
        (self.folder / "tests/process/shared.py").unlink()
        self.assertEqual(self.ci(), ["docs", "process a"])

    def test_a_variable_that_selects_another_program_repeats_every_part(self):
        self.ci()
        self.assertCountEqual(self.ci("export TROUPED=other; tier_ci"), NAMES)

    def test_a_failed_part_runs_first_and_again_until_it_passes(self):
        self.ci()
        self.write("build/clients python 2.sh", "die why")
        self.ci("tier_ci --fresh", passes=False)
        self.assertEqual(self.ci(passes=False), ["clients python 2"])
        (self.folder / "build/clients python 2.sh").unlink()
        self.write("raft/core.cpp", "changed")
        self.assertEqual(self.ci()[:2], ["clients python 2", "docs"])
        self.assertEqual(self.ci(), [])

    def test_the_tests_of_a_changed_file_run_before_the_others(self):
        self.write("tests/relevant.txt", "raft/\n  unit http\n")
        self.write(".ci/passed", self.git("rev-parse HEAD"))
        self.write("raft/core.cpp", "changed")
        self.assertEqual(self.ci()[:3], ["docs", "asan --fast http:", "unit raft:"])

    def test_a_failed_check_ends_the_run_but_a_failed_test_does_not(self):
        self.write("build/docs.sh", "count 0 1")
        self.assertEqual(self.ci(passes=False), ["docs"])
        (self.folder / "build/docs.sh").rename(self.folder / "build/unit raft:.sh")
        self.assertCountEqual(self.ci(passes=False), NAMES)

    def test_a_part_that_skipped_a_test_is_not_remembered(self):
        self.write("build/process a.sh", "skip one reason")
        self.ci()
        self.assertEqual(self.ci(), ["process a"])
        self.assertIn("  one: reason", self.lines)

    def test_a_pass_is_not_remembered_if_an_input_changed_during_the_run(self):
        self.write("build/docs.sh", "echo changed = 1 >tests/process/shared.py")
        self.ci()
        (self.folder / "build/docs.sh").unlink()
        self.write("tests/process/shared.py", "")
        self.assertEqual(self.ci(), ["docs", "process a"])

    def test_the_installation_test_is_remembered_only_for_committed_inputs(self):
        self.write("build/parts", "install\n")
        self.write("raft/new.cpp", "")
        self.ci()
        self.commit()
        self.write("tests/process/b_test.py", "corrected = 1\n")
        self.assertEqual((self.ci(), self.ci()), (["install"], []))

    def test_an_interrupted_run_continues_with_the_part_that_was_running(self):
        self.write("build/clients python 2.sh", "kill $$")
        self.ci(passes=False)
        (self.folder / "build/clients python 2.sh").unlink()
        self.assertEqual(self.ci(), ["clients python 2", "asan --fast http:"])

    def test_a_part_whose_lane_exits_fails_the_run(self):
        self.write("build/parts", "process a\n")
        self.ci("part() { exit; }; tier_ci", passes=False)
        self.assertIn("FAILED: a part of process ended without a result", self.lines)

    def test_process_tests_run_after_their_build_and_one_that_compiles_runs_last(self):
        self.write("build/parts", "process a\nprocess manual\nprocess b\n")
        self.ci()
        self.assertEqual((self.steps[0], self.steps[-1]), ("build", "process manual"))

    def test_without_git_every_part_runs_each_time(self):
        shutil.rmtree(self.folder / ".git")
        self.ci()
        self.assertCountEqual(self.ci(), NAMES)

    def test_only_a_passing_run_on_committed_files_moves_the_commit(self):
        passed = self.folder / ".ci/passed"
        self.write("build/process b.sh", "count 0 1")
        self.ci(passes=False)
        (self.folder / "build/process b.sh").unlink()
        self.write("tests/process/b_test.py", "corrected = 1\n")
        self.ci()
        self.assertEqual(passed.read_text(), FILES[".ci/passed"])
        self.commit()
        self.assertEqual(self.ci(), [])
        self.assertEqual(passed.read_text(), "# A comment.\n" + self.git("rev-parse HEAD"))


if __name__ == "__main__":
    unittest.main()
