"""troupectl rejects a server that is older than the previous release."""

import pathlib
import unittest

from cluster import Cluster
from ctl import ctl
from programs import released_program


class ReleaseTest(unittest.TestCase):
    def test_every_command_gets_the_same_error_from_an_old_server_and_changes_nothing(self):
        server = released_program(self, "7da14bb1")
        cluster = self.enterContext(Cluster(1))
        [node] = cluster.nodes
        node.program = server
        cluster.start()
        file = pathlib.Path(cluster.directory, "backup")
        error = f"troupectl: {node.http_address} runs Troupe 0.5.0, but this troupectl needs 0.6.0"
        for command in ("kv put a b", "kv get a", "status", "doctor", f"backup {file}",
                        "group remove g", "finish-upgrade", "node can-stop 1", "config put a"):
            with self.subTest(command):
                done = ctl(node.http_address, *command.split(), stdin=b"text")
                self.assertEqual(done.returncode, 1, done.stderr)
                if command != "status":  # it lists every endpoint that it cannot use
                    self.assertEqual(done.stdout, b"")
                [line] = done.stderr.decode().splitlines()
                self.assertTrue(line.startswith(error), line)
        self.assertEqual(node.get_json("/kv/v1")["items"], [])
        self.assertFalse(file.exists())


if __name__ == "__main__":
    unittest.main()
