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
from select_tests import parts, programs_of, table, tests_of, text_of  # noqa: E402


def listed(part):
    return {test.split()[-1] for tests in table().values() for test in tests
            if test.startswith(f"{part} ")}


def shell_list(script, variable):
    return set(re.search(f'^{variable}="(.*)"', text_of(f"scripts/{script}"), re.M)[1].split())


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
        suites = re.findall(r"^ *troupe_suite\(([\w/]+)", text_of("tests/CMakeLists.txt"), re.M)
        always_run, need_sanitizers = {"script", "tidy", "docs"}, {"routes", "corpus"}
        self.assertEqual(listed("unit"), {*select_tests.unit_folders(), *suites, "linearizability"}
                         - always_run - need_sanitizers)

    def test_the_listed_sdk_checks_are_those_that_the_gate_lacks(self):
        self.assertEqual(listed("sdk"), shell_list("sdk.sh", "SDK_CHECKS")
                         - {"lint", "apps", "tests", "conformance"})


class ChoiceTest(unittest.TestCase):
    def test_a_file_without_tests_selects_nothing(self):
        self.assertEqual(parts(["LICENSE", "tests/process/deleted_test.py"]), [])

    def test_the_row_of_a_subfolder_precedes_that_of_its_folder(self):
        tests = tests_of("actors/tls/new.cpp")
        self.assertLess(tests.index("process tls_ports"), tests.index("unit actors"))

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
