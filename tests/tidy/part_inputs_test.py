#!/usr/bin/env python3
"""A change to a file of this checkout repeats the parts of ./test ci that use the file."""

import functools
import os
import pathlib
import shlex
import subprocess
import sys
import unittest

import tidy

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts"))

import part_inputs  # noqa: E402  (found through the path above)
import select_tests  # noqa: E402

# They read every file, so the expectations leave them out.
CHECKS = {"docs", "lint --except clang-tidy"}


@functools.cache
def tree():
    paths = []
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [name for name in folders if name not in tidy.GENERATED and name[0] != "."]
        paths += [os.path.relpath(f"{folder}/{name}", ROOT) for name in names]
    return part_inputs.Tree(paths)


@functools.cache
def inputs():
    listed = subprocess.check_output(
        ["bash", "-uc", "for each in say sdk tiers; do . scripts/$each.sh; done; ci_parts"],
        cwd=ROOT, env={**os.environ, "TROUPE_ROOT": str(ROOT)}, text=True)
    return {part: tree().inputs(shlex.split(part)) for part in listed.splitlines()}


def repeated(path):
    assert path in tree().paths, f"{path} does not exist"
    return {part for part, files in inputs().items() if path in files} - CHECKS


def parts(start):
    found = {part for part in inputs() if part.startswith(start)}
    assert found, f"no part starts with {start}"
    return found


class InputsTest(unittest.TestCase):
    def test_a_change_to_the_server_or_its_build_repeats_every_part(self):
        for path in ("raft/core.hpp", "apps/trouped_main.cpp", "web/console.js", "CMakeLists.txt",
                     "tests/CMakeLists.txt", "examples/starter/python/README.md",
                     "scripts/test.sh"):
            self.assertEqual(repeated(path), set(inputs()) - CHECKS, path)

    def test_a_file_in_an_unknown_folder_repeats_every_part(self):
        self.assertIn("new/a.cpp", part_inputs.Tree(["new/a.cpp"]).inputs(["process", "kv"]))

    def test_a_change_to_an_sdk_repeats_its_checks_and_its_users(self):
        for language, path, users in (
                ("python", "sdk/python/src/troupe/__init__.py", {"sdk typescript resharding"}),
                ("typescript", "sdk/typescript/src/index.ts", {"process typescript_sdk"})):
            expected = parts(f"sdk {language}") | parts("generated") | users
            self.assertLessEqual(expected | {"sdk lint", "site", "install", "process manual"},
                                 repeated(path))
            self.assertFalse(repeated(path) & {"process backup", "unit raft:"})

    def test_a_change_to_a_shared_module_repeats_the_tests_that_import_it(self):
        self.assertLessEqual(
            {"process kv", "sdk python bank", "sdk typescript conformance", "install",
             "asan --fast routes:", *parts("clients")}, repeated("tests/process/cluster.py"))
        self.assertIn("process console_keys", repeated("tests/process/browser.py"))
        self.assertNotIn("process kv", repeated("tests/process/browser.py"))
        self.assertIn("process restore", repeated("tests/process/backup_test.py"))

    def test_a_change_to_a_shared_fixture_repeats_the_programs_that_contain_it(self):
        for path in ("tests/persistence/fault_env.hpp", "tests/persistence/fault_env.cpp"):
            self.assertLessEqual({"unit persistence:", "asan --fast cluster:"}, repeated(path))
            self.assertNotIn("unit raft:", repeated(path))

    def test_a_change_to_a_page_a_table_or_a_server_repeats_the_tests_that_name_it(self):
        for path, part in (("docs/tutorials/first-actor.md", "process manual"),
                           ("docs/how-to/deploy.md", "process descriptors"),
                           ("deploy/troupe.service", "process descriptors"),
                           ("tests/nacos/core.table", "process nacos_table"),
                           ("tests/clients/npm/driver.js", "process npm_client"),
                           ("tests/process/crashing_app.cpp", "process actor_crash"),
                           ("examples/shop/shop.hpp", "process shop"),
                           ("bench/arrivals.cpp", "process bench")):
            self.assertIn(part, repeated(path))
            self.assertNotIn("process failover", repeated(path))

    def test_a_corrected_test_repeats_only_the_parts_that_run_or_lint_it(self):
        for path, expected in (
                ("tests/process/garbage_test.py", {"process garbage"}),
                ("tests/http/guard_test.cpp",
                 {"asan --fast http:", "lint clang-tidy --in tests/http"}),
                ("tests/fuzz/entries_fuzz.cpp",
                 {"asan --fast corpus:", "fuzz --link", "lint clang-tidy --in tests/fuzz"}),
                ("tests/sdk/bank_test.py", {"sdk python bank"}),
                ("sdk/python/tests/test_actors.py", {"sdk python tests", "sdk lint"})):
            self.assertEqual(repeated(path), expected)

    def test_every_test_file_is_an_input_of_a_part_that_can_run_it(self):
        running = set().union(*(files for part, files in inputs().items()
                                if part not in CHECKS and "lint" not in part.split()))
        cmake = select_tests.text_of("tests/CMakeLists.txt")
        others = {path for path in part_inputs.matching(tree().paths, part_inputs.TESTS) - running
                  if path.removeprefix("tests/") not in cmake and not path.endswith(".md")}
        self.assertEqual(others, {"tests/sdk/uptime_test.py"})  # ./test all runs it.


if __name__ == "__main__":
    unittest.main()
