"""What ./run does with the directories that it finds, when the cluster has changed since."""

import os
import pathlib
import random
import socket
import subprocess
import tempfile
import unittest

from cluster import LOOPBACK, PORTS
from ctl import ctl
from programs import ROOT, program

JOINS = 4
# As ./run does it, at ports of its own; ends with its input.
RUN = """
set -u
cd "$1"; . scripts/say.sh; . scripts/cluster.sh
NODE_DIR=$2; use_ports "$3" "$4"
trap stop_nodes EXIT
start_nodes
echo "ready: $NODES"
read -r _
"""


def free_base():
    """Ports base + 1 to base + 4, which are free now."""
    while True:
        base = random.choice(PORTS[:-JOINS])
        try:
            for port in range(base + 1, base + JOINS + 1):
                with socket.socket() as probe:
                    probe.bind((LOOPBACK, port))
            return base
        except OSError:
            continue


class RunAgainTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.peers = free_base()
        self.http = free_base()
        while abs(self.http - self.peers) <= JOINS:
            self.http = free_base()

    def address(self, base, node):
        return f"{LOOPBACK}:{base + node}"

    def start(self):
        """The script, and the nodes that it says are ready."""
        script = subprocess.Popen(
            ["bash", "-c", RUN, "run", str(ROOT), str(self.directory), str(self.peers),
             str(self.http)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=dict(os.environ, TROUPED=program("trouped"), TROUPECTL=program("troupectl")))
        self.addCleanup(self.stop, script)
        return script, script.stdout.readline().strip()

    def stop(self, process):
        if process.stdin and not process.stdin.closed:
            process.stdin.close()
        else:
            process.terminate()
        process.wait()
        if process.stdout:
            process.stdout.close()

    def start_fourth(self):
        members = ",".join(f"{i}={self.address(self.peers, i)}" for i in range(1, JOINS + 1))
        node = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program("trouped"), "--node-id", str(JOINS),
             "--join", "--members", members, "--http", self.address(self.http, JOINS),
             "--data-dir", str(self.directory / f"node-{JOINS}")],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(self.stop, node)
        return node

    def member(self, *arguments):
        endpoints = ",".join(self.address(self.http, i) for i in range(1, JOINS + 1))
        done = ctl(endpoints, "member", *arguments)
        self.assertEqual(done.returncode, 0, done.stdout.decode() + done.stderr.decode())

    def change(self):
        self.member("add", str(JOINS), self.address(self.peers, JOINS), "--promote")
        self.member("remove", "1")

    def test_a_fourth_node_joins_and_the_first_leaves_any_number_of_times(self):
        script, said = self.start()
        self.assertEqual(said, "ready: 1 2 3")
        fourth = self.start_fourth()
        self.change()
        self.stop(fourth)
        self.stop(script)
        for _ in range(2):
            script, said = self.start()
            self.assertEqual(said, "ready: 1 2 3 4")
            self.change()
            self.stop(script)


if __name__ == "__main__":
    unittest.main()
