"""The Python SDK installs by path, from its wheel and from a git URL.

Run wheels.py first.
"""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from wheels import ENVIRONMENT, ROOT, WHEELS


class InstallTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def assert_installs(self, source):
        """The package runs with nothing but the dependencies that it declares."""
        target = self.directory / "target"
        subprocess.run([ENVIRONMENT / "bin/pip", "install", "--quiet", "--no-compile", "--no-index",
                        "--find-links", WHEELS, "--target", target, source], check=True)
        self.assertTrue((target / "troupe/py.typed").is_file())
        subprocess.run([ENVIRONMENT / "bin/python", "-S", "-c",
                        "import troupe.testing, shop; shop.app.schema()"], check=True,
                       env={"PYTHONPATH": f"{target}:{ROOT / 'examples/python'}"})

    def test_by_path(self):
        self.assert_installs(ROOT / "sdk/python")

    def test_from_the_wheel(self):
        self.assert_installs(max(WHEELS.glob("troupe_sdk-*.whl")))

    def test_from_a_git_url(self):
        repository = self.directory / "repository"
        shutil.copytree(ROOT / "sdk/python", repository / "sdk/python")
        for arguments in (["init", "--quiet"], ["add", "."], ["commit", "--quiet", "-m", "SDK"]):
            subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost",
                            *arguments], cwd=repository, check=True)
        self.assert_installs(f"git+{repository.as_uri()}#subdirectory=sdk/python")


if __name__ == "__main__":
    unittest.main()
