"""The files in deploy/kubernetes work. There is no Kubernetes here: each pod is a process with a
loopback address for 0.0.0.0, and a hosts file for the cluster's DNS."""

import http.client
import os
import pathlib
import re
import ssl
import subprocess
import unittest

from cluster import Cluster, Node
from programs import ROOT, program
from waiting import PATIENCE_S, wait_until

FOLDER = ROOT / "deploy" / "kubernetes"
MANIFEST = (FOLDER / "troupe.yml").read_text()
TLS_PATCH = (FOLDER / "tls.yml").read_text()
AUTH_PATCH = (FOLDER / "auth.yml").read_text()


def search_path():
    return os.path.dirname(program("trouped")) + ":" + os.environ["PATH"]


def define_pods(cluster, variables=()):
    script = " ".join(re.search(r"- >-(.*?)env:", MANIFEST, re.S)[1].split())
    hosts = pathlib.Path(cluster.directory) / "hosts"
    hosts.write_text("".join(
        f"127.0.8.{i + 1} troupe-{i}.troupe-nodes troupe-{i}.troupe-nodes.default.svc\n"
        for i in range(5)))
    for node in cluster.nodes:
        node.http_host, node.http_port = f"127.0.8.{node.id}", 8101
        node.command = lambda node=node, pod=f"troupe-{node.id - 1}": [
            "env", f"PATH={search_path()}", f"POD={pod}", "NAMESPACE=default",
            *(one.replace("$(POD)", pod) for one in variables),
            f"TROUPE_DATA_DIR={node.data}", "unshare", "--mount",
            *(["--map-root-user"] if os.geteuid() else []), "sh", "-c",
            f"set -e; mount --bind {hosts} /etc/hosts; "
            + script.replace("0.0.0.0", node.http_host)]


def start_pods(cluster, variables=()):
    define_pods(cluster, variables)
    cluster.start()


def run_documented(cluster, command):
    """A command of the README. `troupe.yml` is a copy in the cluster's directory."""
    words = command.split()
    manifest = pathlib.Path(cluster.directory) / "troupe.yml"
    if words[0] != "kubectl":
        subprocess.run(command, shell=True, cwd=cluster.directory, check=True)
    elif words[1] == "exec":
        subprocess.run([*words[4:], "--endpoints", cluster.nodes[0].http_address], check=True,
                       env={"PATH": search_path()}, stdout=subprocess.DEVNULL)
    elif words[1:3] == ["delete", "pvc"]:
        Node(int(words[3].removeprefix("data-troupe-")) + 1, cluster.directory).lose_data()
    else:
        assert words[1:] == ["apply", "-f", manifest.name], command
        apply(cluster, manifest.read_text())


def apply(cluster, manifest):
    replicas = int(re.search(r"^  replicas: (\d+)$", manifest, re.M)[1])
    while len(cluster.nodes) > replicas:
        node = cluster.nodes.pop()
        node.terminate()
        if "whenScaled: Delete" in manifest:
            node.lose_data()
    while len(cluster.nodes) < replicas:
        cluster.nodes.append(Node(len(cluster.nodes) + 1, cluster.directory))
        define_pods(cluster, ["ZONE=b"])
        cluster.nodes[-1].start()


def start_pre_stop_hook(node, **variables):
    script = re.search(r"preStop: {exec: {command: \[sh, -c, '(.*)'\]}}", MANIFEST)[1]
    return subprocess.Popen(["sh", "-c", script], stdout=subprocess.DEVNULL,
                            env={"PATH": search_path(), "POD": f"troupe-{node.id - 1}",
                                 "TROUPE_ENDPOINTS": node.http_address, **variables})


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
    def test_three_pods_become_ready_and_the_last_one_stays_only_in_the_nacos_service(self):
        with Cluster(3) as cluster:
            start_pods(cluster)
            for node in cluster.nodes:
                self.assertEqual(node.get_json("/admin/v1/node")["id"], node.id)
            for node in cluster.nodes[:2]:
                self.assertEqual(node.terminate()[0], 0)
            last = cluster.nodes[2]
            wait_until(lambda: probe(last, "readiness") == 503, "the last pod is not ready")
            self.assertEqual(probe(last, "liveness"), 200)
        for name, has_unready_pods in (("troupe", False), ("troupe-nacos", True)):
            service = next(part for part in MANIFEST.split("---")
                           if "kind: Service\nmetadata: {name: %s}" % name in part)
            self.assertEqual("\n  publishNotReadyAddresses: true\n" in service, has_unready_pods)
            self.assertIn("{name: tcp-grpc, port: 9101}", service)

    def await_members(self, cluster, size):
        self.assertEqual(len(cluster.nodes), size)
        for node in cluster.nodes:
            wait_until(node.is_ready, f"node {node.id} is ready")
            wait_until(lambda: len(node.get_json("/admin/v1/node")["members"]) == size,
                       f"node {node.id} has {size} members")

    def test_the_documented_commands_scale_and_an_outdated_manifest_loses_no_volume(self):
        section = re.search(r"## Scale.*?(?=\n## )", (FOLDER / "README.md").read_text(), re.S)[0]
        up, down = (block.splitlines() for block in re.findall(r"```sh\n(.*?)```", section, re.S))
        with Cluster(3) as cluster:
            manifest = pathlib.Path(cluster.directory) / "troupe.yml"
            manifest.write_text(MANIFEST)
            start_pods(cluster)
            # The last round adds node 5 again, with an empty volume.
            for commands, size in ((up, 5), (down, 4), (up, 5)):
                for command in commands:
                    run_documented(cluster, command)
                self.await_members(cluster, size)
            apply(cluster, MANIFEST)
            apply(cluster, manifest.read_text())
            self.await_members(cluster, 5)

    def test_a_pod_delays_its_stop_until_the_previous_one_is_back_and_within_its_grace_period(self):
        minutes = int(re.search(r"--wait (\d+)m", MANIFEST)[1])
        grace_s = int(re.search(r"terminationGracePeriodSeconds: (\d+)", MANIFEST)[1])
        self.assertGreaterEqual(grace_s, 60 * minutes + 10)
        with Cluster(3) as cluster:
            start_pods(cluster)
            _, following, previous = cluster.nodes
            previous.terminate()
            hook = self.enterContext(start_pre_stop_hook(following))
            self.addCleanup(hook.kill)
            self.assertRaises(subprocess.TimeoutExpired, hook.wait, 2)
            previous.start()
            self.assertEqual(hook.wait(PATIENCE_S), 0)

    def test_with_the_auth_patch_the_hook_uses_the_documented_token(self):
        commands = re.search(r"## Authentication.*?```sh\n(.*?)kubectl create",
                             (FOLDER / "README.md").read_text(), re.S)[1]
        with Cluster(3) as cluster:
            start_pods(cluster)
            folder = pathlib.Path(cluster.directory)
            (folder / "admin-password").write_text("secret\n")
            subprocess.run(["sh", "-ec", re.sub("kubectl exec .* -- ", "", commands)], cwd=folder,
                           env={"PATH": search_path(), "TROUPE_ENDPOINTS": cluster.endpoints()},
                           check=True, stdout=subprocess.DEVNULL)
            variables = dict(re.findall(r'{name: (\w+), value: "?([^"}]+)',
                                        AUTH_PATCH.replace("/etc/troupe/hook", str(folder))))
            for name, key in re.findall(r"name: (\w+)\n.* key: ([\w-]+)", AUTH_PATCH):
                variables[name] = (folder / key).read_text()
            cluster.kill_all()
            start_pods(cluster, ["=".join(pair) for pair in variables.items()])
            self.assertEqual(start_pre_stop_hook(cluster.nodes[0]).wait(PATIENCE_S), 1)
            self.assertEqual(start_pre_stop_hook(cluster.nodes[0], **variables).wait(PATIENCE_S), 0)
            for name in variables:
                self.assertNotIn(f"{name} is not a setting", cluster.nodes[0].log.read_text())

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
