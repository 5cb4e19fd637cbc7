"""Programs and nodes report their version and commit, also when built without git."""

import pathlib
import re
import subprocess
import tempfile
import unittest

from cluster import Cluster
from programs import ROOT, program

VERSION = re.search(r"project\(troupe VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]


class ReleaseTest(unittest.TestCase):
    def test_the_programs_the_node_and_the_metrics_report_one_release(self):
        with Cluster(1) as cluster:
            cluster.start()
            shown = cluster.nodes[0].get_json("/admin/v1/node")
            client = cluster.nodes[0].client()
            self.addCleanup(client.close)
            metrics = client.request("GET", "/metrics").body.decode()
        self.assertEqual(shown["version"], VERSION)
        self.assertRegex(shown["commit"], "^([0-9a-f]{1,12}|unknown)$")
        labels = re.search(r"^troupe_build_info{(.*)}", metrics, re.M)[1].split(",")
        self.assertCountEqual(labels, [f'version="{VERSION}"', f'commit="{shown["commit"]}"'])
        for name in ("trouped", "troupectl"):
            self.assertEqual(subprocess.check_output([program(name), "--version"], text=True),
                             f"{name} {VERSION} (commit {shown['commit']})\n")

    def test_sources_without_git_build_and_an_unchanged_commit_recompiles_nothing(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        script = (ROOT / "cmake" / "WriteRelease.cmake").read_text()
        written = folder / "release.cpp"

        def write(archived="", given=""):
            (folder / "script.cmake").write_text(
                re.sub(r'set\(archived ".*"\)', f'set(archived "{archived}")', script))
            subprocess.run(["cmake", f"-DOUT={written}", f"-DSOURCE={folder}", "-DVERSION=1.2.3",
                            f"-DCOMMIT={given}", "-P", folder / "script.cmake"], check=True)
            return re.findall(r'return "(.*)"', written.read_text()), written.stat().st_mtime_ns

        self.assertEqual(write("$Format:%H$")[0], ["1.2.3", "unknown"])
        self.assertEqual(write("ab" * 20)[0], ["1.2.3", "ab" * 6])
        first = write("ab" * 20, given="cd" * 20)
        self.assertEqual(first[0], ["1.2.3", "cd" * 6])
        self.assertEqual(write(given="cd" * 20), first)


if __name__ == "__main__":
    unittest.main()
