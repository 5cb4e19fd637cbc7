"""The files in deploy/kubernetes work. There is no Kubernetes here: each pod is a process with a
loopback address for 0.0.0.0, and a hosts file for the cluster's DNS."""

import http.client
import os
import pathlib
import re
import ssl
import subprocess
import unittest

from cluster import Cluster
from programs import ROOT, program
from waiting import PATIENCE_S, wait_until

FOLDER = ROOT / "deploy" / "kubernetes"
MANIFEST = (FOLDER / "troupe.yml").read_text()
TLS_PATCH = (FOLDER / "tls.yml").read_text()


def search_path():
    return os.path.dirname(program("trouped")) + ":" + os.environ["PATH"]


def start_pods(cluster, variables=()):
    script = " ".join(re.search(r"exec trouped.*?(?=env:)", MANIFEST, re.S)[0].split())
    hosts = pathlib.Path(cluster.directory) / "hosts"
    hosts.write_text("".join(
        f"127.0.8.{i + 1} troupe-{i}.troupe-nodes troupe-{i}.troupe-nodes.default.svc\n"
        for i in range(3)))
    for node in cluster.nodes:
        node.http_host, node.http_port = f"127.0.8.{node.id}", 8101
        node.command = lambda node=node, pod=f"troupe-{node.id - 1}": [
            "env", f"PATH={search_path()}", f"POD={pod}", "NAMESPACE=default",
            *(one.replace("$(POD)", pod) for one in variables),
            f"TROUPE_DATA_DIR={node.data}", "unshare", "--mount",
            *(["--map-root-user"] if os.geteuid() else []), "sh", "-c",
            f"mount --bind {hosts} /etc/hosts && " + script.replace("0.0.0.0", node.http_host)]
    cluster.start()


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def probe(node, kind, patch=""):
    """The status that the kubelet gets."""
    path, port = re.search(kind + r"Probe: {httpGet: {path: (\S+), port: (\d+)", MANIFEST).groups()
    if kind + "Probe: {httpGet: {scheme: HTTPS}}" in patch:
        to = http.client.HTTPSConnection(node.http_host, int(port), timeout=PATIENCE_S,
                                         context=unverified())
    else:
        to = http.client.HTTPConnection(node.http_host, int(port), timeout=PATIENCE_S)
    try:
        to.request("GET", path)
        return to.getresponse().status
    finally:
        to.close()


class StatefulSetTest(unittest.TestCase):
    def test_three_pods_become_ready_and_the_last_one_stays_in_the_service(self):
        with Cluster(3) as cluster:
            start_pods(cluster)
            for node in cluster.nodes:
                self.assertEqual(node.get_json("/admin/v1/node")["id"], node.id)
            for node in cluster.nodes[:2]:
                self.assertEqual(node.terminate()[0], 0)
            last = cluster.nodes[2]
            wait_until(lambda: probe(last, "readiness") == 503, "the last pod is not ready")
            self.assertEqual(probe(last, "liveness"), 200)
        service = next(part for part in MANIFEST.split("---")
                       if "kind: Service\nmetadata: {name: troupe}" in part)
        self.assertIn("\n  publishNotReadyAddresses: true\n", service)
        self.assertIn("{name: tcp-grpc, port: 9101}", service)

    def test_the_documented_certificates_and_the_tls_patch_pass_all_probes(self):
        commands = re.search(r"NAMESPACE=.*?(?=kubectl)", (FOLDER / "README.md").read_text(), re.S)
        with Cluster(3) as cluster:
            subprocess.run(["sh", "-ec", commands[0]], cwd=cluster.directory, check=True,
                           env={"PATH": search_path()}, stdout=subprocess.DEVNULL)
            mounted = TLS_PATCH.replace("/etc/troupe/tls", f"{cluster.directory}/secret")
            for node in cluster.nodes:
                node.tls = unverified()
            start_pods(cluster, ["=".join(pair)
                                 for pair in re.findall(r"{name: (\w+), value: (\S+)}", mounted)])
            for node in cluster.nodes:
                for kind in ("startup", "liveness", "readiness"):
                    wait_until(lambda: probe(node, kind, TLS_PATCH) == 200, f"the {kind} probe")
                self.assertEqual(probe(node, "liveness"), 400)


if __name__ == "__main__":
    unittest.main()
