#!/usr/bin/env python3
"""The gate's choice of tests, and that tests/relevant.txt matches the tree."""

import pathlib
import re
import sys
import unittest

import tidy

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts"))

import select_tests  # noqa: E402  (found through the path above)
from select_tests import (parts, programs_of, programs_with, suites, table,  # noqa: E402
                          tests_of, text_of)


def listed(part):
    return {test.split()[-1] for tests in table().values() for test in tests
            if test.startswith(f"{part} ")}


def shell_list(script, variable):
    return set(" ".join(re.findall(rf'^{variable}\+?="(.*)"', text_of(f"scripts/{script}"),
                                   re.M)).split())


class TableTest(unittest.TestCase):
    def test_every_path_exists(self):
        self.assertEqual([prefix for prefix in table() if not any(ROOT.glob(f"{prefix}*"))], [])

    def test_every_source_has_tests(self):
        sources = [str(path.relative_to(ROOT)) for folder in (*tidy.ARROW, "troupe")
                   for path in (ROOT / folder).rglob("*.[ch]pp")]
        self.assertEqual([path for path in sources if not tests_of(path)], [])

    def test_the_listed_process_tests_are_those_that_the_main_tests_lack(self):
        self.assertEqual(listed("process"), set(select_tests.process_tests())
                         - shell_list("test.sh", "QUICK_PROCESS_TESTS"))

    def test_the_listed_unit_tests_are_those_that_the_main_tests_lack(self):
        others = re.findall(r"^ *troupe_suite\(([\w/]+)", text_of("tests/CMakeLists.txt"), re.M)
        always_run, need_sanitizers = {"script", "tidy", "docs"}, {"routes", "corpus"}
        self.assertEqual(listed("unit"), {*select_tests.unit_folders(), *others, "linearizability"}
                         - always_run - need_sanitizers)

    def test_the_listed_sdk_checks_are_those_that_the_gate_lacks(self):
        self.assertEqual(listed("sdk"), shell_list("sdk.sh", "SDK_CHECKS")
                         - {"lint", "apps", "examples", "tests", "conformance"})


class SuitesTest(unittest.TestCase):
    def test_every_registered_test_is_in_a_suite_that_ci_runs(self):
        """The names of Catch2's tests get their prefix from troupe_tests."""
        registered = {prefix for path in ROOT.glob("tests/**/CMakeLists.txt")
                      for prefix in re.findall(r'"([a-z_]+:) ', path.read_text(encoding="utf-8"))}
        registered |= {folder.replace("/", "_") + ":" for folder in programs_with("")}
        self.assertEqual(registered - {"tidy:", "docs:"}, {*suites("release"), *suites("asan")})

    def test_the_tests_that_are_too_slow_for_sanitizers_run_without_them(self):
        for line in re.findall(r"^\w.*", text_of("tests/sanitizers/slow.txt"), re.M):
            suite, name = line.split(" ", 1)
            self.assertIn(suite, suites("release"))
            sources = ROOT.glob(f"tests/{suite[:-1].replace('_', '/')}/**/*_test.cpp")
            self.assertTrue(any(f'"{name}' in path.read_text(encoding="utf-8") for path in sources),
                            line)

    def test_the_main_tests_include_every_layer_of_the_engine(self):
        self.assertLessEqual(set(tidy.ARROW[:tidy.ARROW.index("cluster")]),
                             set(programs_with("QUICK")))

    def test_every_release_that_an_upgrade_test_names_is_built_at_night(self):
        named = re.findall(r'^\w+_RELEASE = "(\w+)"', text_of("tests/process/programs.py"), re.M)
        built = re.findall(r"^\w+", text_of("tests/install/released/commits.txt"), re.M)
        self.assertEqual(named, built)


class ChoiceTest(unittest.TestCase):
    def test_a_file_without_tests_selects_nothing(self):
        self.assertEqual(parts(["LICENSE", "tests/process/deleted_test.py"]), [])

    def test_the_row_of_a_subfolder_precedes_that_of_its_folder(self):
        tests = tests_of("actors/tls/new.cpp")
        self.assertLess(tests.index("process tls_ports"), tests.index("unit node"))

    def test_each_changed_folder_gets_a_test_before_any_gets_two(self):
        self.assertEqual(parts(["backup/a.cpp", "backup/b.cpp", "nacos/state/a.cpp"])[:2],
                         ["unit backup", "unit nacos/state"])

    def test_each_process_test_is_in_exactly_one_short_part(self):
        names = select_tests.process_tests()
        chosen = [part.split()[1:] for part in
                  parts([f"tests/process/{name}_test.py" for name in names], done=["shop"])]
        self.assertCountEqual(sum(chosen, []), set(names) - {"shop"})
        self.assertEqual(max(map(len, chosen)), select_tests.PROCESS_TESTS_PER_PART)

    def test_a_changed_test_selects_itself_first(self):
        self.assertEqual(tests_of("tests/http/guard_test.cpp"), ["unit http"])
        tests = tests_of("tests/process/import_answers_test.py")
        self.assertEqual(tests[0], "process import_answers")
        self.assertIn("process progress", tests)

    def test_a_changed_module_or_server_selects_the_tests_that_use_it(self):
        self.assertIn("process console_keys", tests_of("tests/process/browser.py"))
        self.assertIn("process actor_crash", tests_of("tests/process/crashing_app.cpp"))
        self.assertNotIn("process kv", tests_of("tests/process/crashing_app.cpp"))

    def test_a_process_test_needs_only_the_programs_of_its_modules(self):
        self.assertIn("faulty_server", programs_of("processor_crash"))
        self.assertEqual(programs_of("packages"), set())

    def test_the_manual_needs_every_program_that_a_page_starts(self):
        started = {name for page in ROOT.glob("docs/**/*.md") for name in re.findall(
            r"<!-- test:.* (?:replace_node|start_alone) (\w+)", page.read_text(encoding="utf-8"))}
        self.assertIn("sample_app", started)
        self.assertLessEqual(started, programs_of("manual"))


if __name__ == "__main__":
    unittest.main()
