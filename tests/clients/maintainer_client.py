"""Runs the maintainer client of Nacos 3 against a node of its own."""

import subprocess

import installed
from catalogue import switch_off_probes
from cluster import Cluster
from walk import START_S

NAME = "maintainer"
CLAIM = "every call for services, configurations and the cluster behaves as documented"


def install():
    return installed.application(NAME, "Maintainer")


def check(command):
    with Cluster(1) as cluster:
        cluster.start()
        node = cluster.nodes[0]
        switch_off_probes(node)
        ran = subprocess.run([*map(str, command), node.http_address], capture_output=True,
                             text=True, timeout=START_S, check=False)
        assert ran.returncode == 0, ran.stdout or ran.stderr
