#!/usr/bin/env python3
"""./test lint detects the problems it is meant to. Tests of missing tools are skipped."""

import contextlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts/lint"))

import changes  # noqa: E402  (found through the path above)
import compile_flags  # noqa: E402
import lint  # noqa: E402
import new_files  # noqa: E402
import tools  # noqa: E402
import units  # noqa: E402

HAS_NPM_PACKAGES = (ROOT / "build/lint/npm/installed-lock.json").exists()


class TreeTest(unittest.TestCase):
    """A project of a few files, of which old.py is exempt."""

    def setUp(self):
        place = tempfile.TemporaryDirectory()
        self.addCleanup(place.cleanup)
        self.root = pathlib.Path(place.name).resolve()
        self.put(new_files.EXEMPT, "# Reasons.\nold.py\n")
        self.put("old.py", "import os\n")

    def put(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text, encoding="utf-8")
        return path

    def put_database(self, *sources):
        command = f"c++ -DSEEN -I{self.root} -isystem /usr/include/x -O2 -std=c++23 -o x -c x.cpp"
        self.put("build/release/compile_commands.json", json.dumps(
            [{"file": str(self.root / source), "command": command} for source in sources]))


class NewFilesTest(TreeTest):
    def test_files_are_new_unless_they_are_exempt(self):
        self.put("raft/a.cpp", "")
        self.put("bench/tool", "#!/usr/bin/env python3\n")
        self.put(".ci/run", "#!/bin/sh\n")
        self.put("build/made.py", "")
        self.put("notes.txt", "")
        self.assertEqual(new_files.new_files(self.root),
                         {"c++": ["raft/a.cpp"], "python": ["bench/tool"], "shell": [".ci/run"]})

    def test_only_flake8_checks_the_sdks(self):
        for path in ("sdk/python/a.py", "examples/python/b.py", "sdk/typescript/c.mjs"):
            self.put(path, "")
        self.assertEqual([(tool.name, len(tool.files)) for tool in lint.work(self.root)],
                         [("flake8", 2)])

    def test_an_exempt_file_that_is_gone_is_a_failure(self):
        self.assertEqual(lint.check(self.root), (1, 0))
        (self.root / "old.py").unlink()
        with contextlib.redirect_stdout(io.StringIO()) as said:
            self.assertEqual(lint.check(self.root), (0, 1))
        self.assertIn("old.py is gone", said.getvalue())

    def test_a_tool_without_new_files_does_not_run(self):
        self.assertEqual(lint.work(self.root), [])
        self.put("tests/a_test.py", "")
        self.assertEqual([tool.name for tool in lint.work(self.root)], ["flake8"])


class ChangesTest(TreeTest):
    def setUp(self):
        super().setUp()
        self.put(new_files.EXEMPT, "old.py\ncodec/old.cpp\n")
        self.all = [self.put(path, "") for path in ("http/a.cpp", "http/a.hpp", "http/b.cpp")]
        self.put("codec/old.cpp", "")
        for command in ("init", "add .", "-c user.name=a -c user.email=a@localhost commit -m a"):
            subprocess.run(["git", *command.split()], cwd=self.root, check=True,
                           capture_output=True)
        self.put(changes.PASSED, changes.git(self.root, "rev-parse", "HEAD"))

    def checked(self):
        tools_to_run = lint.work(self.root, changes.files_to_lint(self.root))
        return [path for tool in tools_to_run for path in tool.files]

    def test_only_changed_and_new_files_and_their_counterparts_are_checked(self):
        self.assertEqual(self.checked(), [])
        self.put("http/a.hpp", "int a;\n")
        self.put("node/new.cpp", "")
        self.assertEqual(self.checked(), ["http/a.cpp", "http/a.hpp", "node/new.cpp"])

    def test_one_component_is_checked_without_the_others(self):
        self.put("node/new.cpp", "")
        [tool] = lint.work(self.root, names={"clang-tidy"}, component="http")
        self.assertEqual(tool.files, self.all)

    def test_a_moved_file_has_changed_under_both_paths(self):
        changes.git(self.root, "mv", "old.py", "http/moved.py")
        self.assertEqual(changes.changed_files(self.root),
                         {"old.py", "http/moved.py", changes.PASSED})

    def test_a_file_that_is_no_longer_exempt_is_checked(self):
        self.put(new_files.EXEMPT, "old.py\n")
        self.assertEqual(self.checked(), ["codec/old.cpp"])

    def test_everything_is_checked_when_the_settings_change(self):
        self.put(".clang-tidy", "Checks: '*'\n")
        self.assertEqual(self.checked(), self.all)

    def test_everything_is_checked_without_the_commit_or_without_git(self):
        self.put(changes.PASSED, "1" * 40)
        self.assertEqual(self.checked(), self.all)
        shutil.rmtree(self.root / ".git")
        self.assertEqual(self.checked(), self.all)


class FlagsTest(TreeTest):
    def test_a_source_has_the_flags_of_its_unit_and_a_new_one_those_of_a_neighbour(self):
        unit = self.put("build/release/http_0.cpp", '#include "http/a.cpp"\n')
        self.put_database(unit)
        known = compile_flags.database(self.root, self.root / "build/release")
        flags = ["-DSEEN", f"-I{self.root}", "-isystem/usr/include/x", "-std=c++23"]
        self.assertEqual(known, {"http/a.cpp": flags})
        self.assertEqual(compile_flags.flags_of("http/new.cpp", known), flags)


class UnitsTest(TreeTest):
    def test_a_folder_is_one_unit_except_for_sources_that_conflict(self) -> None:
        private = "namespace {\nint limit = 1;\n}  // namespace\n"
        main = "int main() {}\n"
        http = [self.put("http/a.cpp", private), self.put("http/kv/b.cpp", main),
                self.put("http/kv/c.cpp", private), self.put("http/kv/d.cpp", main),
                self.put("http/e.cpp", "// Configures a library.\n#define A\n")]
        raft = [self.put("raft/a.cpp", private)]
        self.assertCountEqual(units.plan(self.root, http + raft),
                              [(http[:2], http), (http[2:4], http), (http[4:], http), (raft, raft)])

    def test_a_unit_is_split_at_the_files_with_errors_or_else_in_half(self) -> None:
        unit = units.Unit(list("abcd"), list("abcd"))
        for with_errors, parts in (("b", ["acd", "b"]), ("x", ["ab", "cd"]),
                                   ("abcd", ["ab", "cd"])):
            self.assertEqual(units.split(unit, set(with_errors)),
                             [(list(part), unit.judged) for part in parts])


class ToolsTest(TreeTest):
    def finds(self, check, path, good, bad, what):
        """Expects no findings in the good text, and the given one in the bad text."""
        self.put(path, good)
        self.assertEqual(check(self.root, [path]), "")
        self.put(path, bad)
        self.assertIn(what, check(self.root, [path]))

    @unittest.skipUnless(tools.PYTHON_TOOLS.exists(), "no flake8")
    def test_flake8_finds_an_import_that_is_not_used(self):
        self.finds(tools.flake8, "a.py", "import os\nos.sync()\n", "import os\n", "F401")

    @unittest.skipUnless(tools.PYTHON_TOOLS.exists(), "no mypy")
    def test_mypy_finds_a_wrong_type(self):
        self.finds(tools.mypy, "a.py", "def f() -> int:\n    return 1\n",
                   "def f() -> int:\n    return ''\n", "return-value")

    @unittest.skipUnless(tools.PYTHON_TOOLS.exists(), "no mypy")
    def test_mypy_takes_modules_of_the_same_name(self):
        files = [self.put("a/main.py", "X = 1\n"), self.put("b/main.py", "X = 1\n")]
        self.assertEqual(tools.mypy(self.root, files), "")

    @unittest.skipUnless(shutil.which("shellcheck"), "no shellcheck")
    def test_shellcheck_finds_a_cd_that_may_fail(self):
        self.finds(tools.shellcheck, "a.sh", "#!/bin/sh\ncd /a || exit\n", "#!/bin/sh\ncd /a\n",
                   "SC2164")

    @unittest.skipUnless(shutil.which("clang-tidy-22"), "no clang-tidy-22")
    def test_clang_tidy_finds_faults_in_new_sources_and_headers_alone(self):
        self.put(".clang-tidy", "Checks: bugprone-integer-division\n")
        self.put_database("raft/known.cpp")
        fault = "inline double half{}(int n) {{ return n / 2; }}\n"
        self.put("raft/old.hpp", fault.format("_old"))
        self.put("raft/a.hpp", '#include "raft/old.hpp"\n' + fault.format("_a"))
        self.put("raft/b.cpp",
                 f'#include "raft/a.hpp"\n#ifdef SEEN\n{fault.format("_b")}#endif\n')
        found = tools.clang_tidy(self.root, ["raft/a.hpp", "raft/b.cpp"])
        self.assertIn("raft/a.hpp:2", found)
        self.assertIn("raft/b.cpp:3", found)
        self.assertNotIn("raft/old.hpp:", found)
        # A second function of that name: the two do not compile as one unit.
        self.put("raft/c.cpp", fault.format("_b"))
        found = tools.clang_tidy(self.root, ["raft/b.cpp", "raft/c.cpp"])
        self.assertIn("raft/b.cpp:3", found)
        self.assertIn("raft/c.cpp:1", found)
        self.assertNotIn("redefinition", found)

    @unittest.skipUnless(shutil.which("clang-tidy-22"), "no clang-tidy-22")
    def test_clang_tidy_has_the_standard_library_of_cpp23(self) -> None:
        self.put(".clang-tidy", "Checks: bugprone-integer-division\n")
        # Without this, Clang's configuration file may name a newer library.
        self.enterContext(unittest.mock.patch.dict(os.environ, CLANG_NO_DEFAULT_CONFIG="1"))
        self.put_database("raft/a.cpp")
        self.put("raft/a.cpp", "#include <version>\nint since = __cpp_lib_ranges_to_container;\n")
        self.assertEqual(tools.clang_tidy(self.root, ["raft/a.cpp"]), "")

    @unittest.skipUnless(HAS_NPM_PACKAGES, "no eslint")
    def test_eslint_finds_a_name_that_does_not_exist(self):
        self.borrow_npm_packages()
        self.finds(tools.eslint, "web/a.js", "document.title = '';\n", "documend.title = '';\n",
                   "no-undef")

    @unittest.skipUnless(HAS_NPM_PACKAGES, "no TypeScript")
    def test_typescript_finds_a_wrong_type_in_new_modules_alone(self):
        self.borrow_npm_packages()
        self.put("web/old.js", "export function old(a) { return a.b; }\n")
        module = 'import { old } from "./old.js";\n/** @param {number} n */\n' \
                 "export function twice(n) { return old(n) + n * 2; }\n"
        self.finds(tools.typescript, "web/a.js", module, module + 'twice("a");\n', "TS2345")

    def borrow_npm_packages(self):
        where = self.root / "build/lint"
        where.mkdir(parents=True)
        (where / "npm").symlink_to(ROOT / "build/lint/npm")


if __name__ == "__main__":
    unittest.main()
