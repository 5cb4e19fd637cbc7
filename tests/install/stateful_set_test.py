"""The command of deploy/kubernetes/troupe.yml forms a cluster. There is no Kubernetes here: each
pod is a process with a loopback address for 0.0.0.0, and a hosts file for the cluster's DNS."""

import os
import pathlib
import re
import unittest

from cluster import Cluster
from programs import ROOT, program


class StatefulSetTest(unittest.TestCase):
    def test_three_pods_become_ready_and_shut_down_gracefully(self):
        manifest = (ROOT / "deploy" / "kubernetes" / "troupe.yml").read_text()
        script = " ".join(re.search(r"exec trouped.*?(?=env:)", manifest, re.S)[0].split())
        path = os.path.dirname(program("trouped")) + ":" + os.environ["PATH"]
        with Cluster(3) as cluster:
            hosts = pathlib.Path(cluster.directory) / "hosts"
            hosts.write_text("".join(
                f"127.0.8.{i + 1} troupe-{i}.troupe-nodes troupe-{i}.troupe-nodes.shop.svc\n"
                for i in range(3)))
            for node in cluster.nodes:
                node.http_host, node.http_port = f"127.0.8.{node.id}", 8101
                node.command = lambda node=node: [
                    "env", f"PATH={path}", f"POD=troupe-{node.id - 1}", "NAMESPACE=shop",
                    f"TROUPE_DATA_DIR={node.data}", "unshare", "--mount",
                    *(["--map-root-user"] if os.geteuid() else []), "sh", "-c",
                    f"mount --bind {hosts} /etc/hosts && "
                    + script.replace("0.0.0.0", node.http_host)]
            cluster.start()
            for node in cluster.nodes:
                self.assertEqual(node.get_json("/admin/v1/node")["id"], node.id)
            self.assertEqual(cluster.nodes[0].terminate()[0], 0)


if __name__ == "__main__":
    unittest.main()
