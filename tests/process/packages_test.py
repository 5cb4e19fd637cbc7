"""How ./run treats missing packages. A fake apt-get records its arguments."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from programs import ROOT

SCRIPT = """. scripts/say.sh; . scripts/packages.sh
as_root() { "$@"; }
OS_RELEASE=$TROUPE_ROOT/os-release; install_packages 3>&1"""


class PackagesTest(unittest.TestCase):
    def install_on(self, system, version):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "scripts").mkdir()
        (root / "scripts" / "packages.txt").write_text("libabsent-dev  # the reason\n")
        (root / "os-release").write_text(f'ID={system}\nVERSION_ID="{version}"\n')
        (root / "apt-get").write_text('#!/bin/sh\necho "apt-get $*" >&3\n')
        (root / "apt-get").chmod(0o755)
        return subprocess.run(["bash", "-c", SCRIPT], cwd=ROOT, check=True, text=True,
                              env={"TROUPE_ROOT": root, "PATH": f"{root}:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def test_debian_12_and_13_install_them(self):
        for version in (12, 13):
            self.assertRegex(self.install_on("debian", version), "apt-get .*install.* libabsent")

    def test_other_systems_list_them_with_the_reason(self):
        for system, version in (("debian", 11), ("ubuntu", "24.04"), ("freebsd", 13)):
            printed = self.install_on(system, version)
            self.assertIn("libabsent-dev  # the reason", printed)
            self.assertNotIn("apt-get", printed)


if __name__ == "__main__":
    unittest.main()
