"""troupectl new: its files, commands and rejections. tests/install runs the projects."""

import json
import os
import pathlib
import resource
import signal
import subprocess
import tempfile
import unittest

from programs import ROOT, program
from waiting import PATIENCE_S

ODD_NAMES = ("two words", "it's", '"$(touch planted)`touch planted`\\', "-rf", "~", "*", "商店",
             "a\ntouch planted\x1b[2J", os.fsdecode(b"\xff"))


def limit_file_size():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (200, 200))  # Enough only for the first file.


class NewTest(unittest.TestCase):
    def setUp(self):
        self.here = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.version = self.ctl("--version").stdout.split()[1]

    def ctl(self, *arguments, **how):
        return subprocess.run([program("troupectl"), *arguments], cwd=self.here, text=True,
                              capture_output=True, timeout=PATIENCE_S, check=False, **how)

    def create(self, *arguments):
        done = self.ctl("--output", "json", "new", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def contents(self):
        return {path: path.is_file() and path.read_bytes() for path in self.here.rglob("*")}

    def assert_rejected(self, cause, *arguments, code=1, **how):
        before = self.contents()
        done = self.ctl("new", *arguments, **how)
        self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
        self.assertIn(cause, done.stderr)
        self.assertEqual(self.contents(), before)

    def folder_with(self, name, *files):
        for file in files:
            (self.here / name / file).parent.mkdir(parents=True, exist_ok=True)
            (self.here / name / file).write_text("mine")
        return self.here / name

    def wheels(self, name, version):
        return self.folder_with(name, f"troupe_sdk-{version}-py3-none-any.whl",
                                f"troupe_server-{version}-py3-none-manylinux_2_35_x86_64.whl")

    def values_after(self, commands, words):
        self.assertTrue(all(line.isprintable() for line in commands), commands)
        script = "\n".join([*commands, rf"printf '%s\0' {words}"])
        printed = subprocess.check_output(["bash", "-ec", script], cwd=self.here)
        return [pathlib.Path(os.fsdecode(value)) for value in printed.split(b"\0")[:-1]]

    def test_each_project_is_a_copy_of_its_example(self):
        for language in ("python", "typescript", "cpp", "processor"):
            files = self.create(language, language)["files"]
            self.assertCountEqual(os.listdir(self.here / language), files)
            self.assertIn(".gitignore", files)
            for name in files:
                self.assertEqual((self.here / language / name).read_bytes(),
                                 (ROOT / "examples/starter" / language / name).read_bytes())

    def test_an_empty_current_folder_takes_the_project(self):
        self.create("python", ".")
        self.assertTrue((self.here / "app.py").is_file())

    def test_a_folder_with_any_file_is_left_alone(self):
        for name in ("simulation_test.py", ".hidden"):
            self.assert_rejected("is not empty", "python", self.folder_with(f"with{name}", name))

    def test_a_file_and_a_missing_parent_are_rejected(self):
        self.folder_with(".", "file")
        self.assert_rejected("is not a folder", "python", "file")
        self.assert_rejected("No such file", "python", "missing/shop")

    def test_a_symbolic_link_is_not_followed(self):
        (self.here / "empty").mkdir()
        (self.here / "link").symlink_to("empty")
        (self.here / "dangling").symlink_to("missing")
        for name in ("link", "link/", "link/.//", "dangling"):
            self.assert_rejected("is a symbolic link", "python", name)

    def test_a_failed_write_removes_only_what_the_command_created(self):
        (self.here / "empty").mkdir()
        for name in ("new", "empty"):
            self.assert_rejected("File too large", "python", name, preexec_fn=limit_file_size)

    def test_odd_paths_reach_the_shell_unchanged(self):
        for name in ODD_NAMES:
            with self.subTest(name=name):
                wheels = self.wheels(f"wheels {name}", self.version)
                install = self.create("python", "--packages", wheels.name, "--", name)["steps"][0]
                self.assertEqual(self.values_after(install["commands"][:2], '"$PWD" "$PACKAGES"'),
                                 [self.here / name, wheels])
                root = self.folder_with(f"usr {name}", "bin/troupectl", "include/troupe/server.hpp")
                install = self.create("cpp", f"cpp {name}", "--prefix", root.name)["steps"][0]
                self.assertEqual(len(install["commands"]), 2)
                self.assertEqual(
                    self.values_after(install["commands"], '"$troupe_ROOT" "${PATH%%:*}"'),
                    [root, root / "bin"])

    def test_packages_in_the_current_folder_are_not_chosen(self):
        self.wheels(".", self.version)
        printed = self.ctl("new", "python", "shop").stdout
        self.assertIn("set PACKAGES", printed)
        self.assertNotIn("PACKAGES=", printed)

    def test_missing_ambiguous_and_outdated_packages_are_rejected(self):
        option = ("shop", "--packages", "wheels")
        self.assert_rejected("No such file", "python", *option)
        self.wheels("wheels", "0.3.0")
        self.assert_rejected(f"for version {self.version}", "python", *option)
        self.wheels("wheels", self.version)
        self.assert_rejected("has both", "python", *option)
        self.assert_rejected(".tgz", "typescript", *option)
        self.assert_rejected(".deb", "cpp", *option)

    def test_a_prefix_without_the_library_is_rejected(self):
        self.folder_with("usr", "bin/troupectl")
        for template in ("cpp", "processor"):
            self.assert_rejected("has no include/", template, "shop", "--prefix", "usr")

    def test_usage_errors_write_nothing(self):
        self.assert_rejected("typescript", "rust", "shop", code=2)
        self.assert_rejected("empty", "python", "", code=2)
        self.assert_rejected("empty", "python", "shop", "--packages", "", code=2)
        self.assert_rejected("only for cpp", "python", "shop", "--prefix", ".", code=2)
        self.assert_rejected("excludes", "cpp", "shop", "--prefix", ".", "--packages", ".", code=2)


if __name__ == "__main__":
    unittest.main()
