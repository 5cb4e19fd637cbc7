"""The files in deploy/kubernetes work. There is no Kubernetes here: each pod is a process with a
loopback address for 0.0.0.0, and a hosts file for the cluster's DNS."""

import contextlib
import http.client
import os
import pathlib
import re
import shlex
import ssl
import subprocess
import unittest

from cluster import Cluster, Node
from http_client import Client
from programs import ROOT, program
from waiting import PATIENCE_S, wait_until

FOLDER = ROOT / "deploy" / "kubernetes"
MANIFEST = (FOLDER / "troupe.yml").read_text()
README = (FOLDER / "README.md").read_text()
# A Secret is a folder, and `in-POD` runs a command in a pod. The tests start the pods themselves.
KUBECTL = """kubectl() {
  if [ "$1" = exec ]; then
    while [ "$2" != -- ]; do shift; done
    pod=$1; shift 2; sh "in-$pod" "$@"
  elif [ "$1" = create ]; then
    mkdir "$4"; secret=$4; shift 4
    for from; do [ "$from" = --from-file ] || find "$from" -type f -exec cp {} "$secret" ';'; done
  fi
}
"""


def search_path():
    return os.path.dirname(program("trouped")) + ":" + os.environ["PATH"]


def documented(heading):
    """The blocks of commands in a section of the README."""
    return re.findall(r"```sh\n(.*?)```", re.search(f"## {heading}.*?\n## ", README, re.S)[0], re.S)


def run_shell(cluster, commands):
    subprocess.run(["sh", "-ec", KUBECTL + commands], cwd=cluster.directory, check=True,
                   env={"PATH": search_path()}, stdout=subprocess.DEVNULL)


def variables_of(cluster):
    """The manifest's variables, with the Secrets' values and folders."""
    folder = pathlib.Path(cluster.directory)
    found = dict(re.findall(r'name: (TROUPE_\w+),?\s+value: "?([^"}\n]+)',
                            MANIFEST.replace("/etc/troupe/", f"{folder}/troupe-")))
    for name, secret, key in re.findall(r"name: (\w+)\n.*{name: ([\w-]+), key: ([\w-]+)", MANIFEST):
        found[name] = (folder / secret / key).read_text()
    return found


def define_pods(cluster, variables=()):
    script = " ".join(re.search(r"- >-(.*?)env:", MANIFEST, re.S)[1].split())
    hosts = pathlib.Path(cluster.directory) / "hosts"
    hosts.write_text("".join(
        f"127.0.8.{i + 1} troupe-{i}.troupe-nodes troupe-{i}.troupe-nodes.default.svc\n"
        for i in range(5)))
    for node in cluster.nodes:
        pod = f"troupe-{node.id - 1}"
        node.http_host, node.http_port, node.tls = f"127.0.8.{node.id}", 8101, unverified()
        node.in_pod = [
            "env", f"PATH={search_path()}", f"POD={pod}", "NAMESPACE=default", *variables,
            *(f"{name}={value}".replace("$(POD)", pod)
              for name, value in variables_of(cluster).items()),
            f"TROUPE_DATA_DIR={node.data}", "unshare", "--mount",
            *(["--map-root-user"] if os.geteuid() else []), "sh", "-c",
            f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
        (hosts.parent / f"in-{pod}").write_text(f'exec {shlex.join(node.in_pod)} "$@"')
        node.command = lambda node=node: [*node.in_pod, "sh", "-ec",
                                          script.replace("0.0.0.0", node.http_host)]


def install(cluster, pods="0 1 2"):
    """As the README does, with certificates for `pods`."""
    secrets, accounts = documented("Install")
    run_shell(cluster, secrets.replace("in 0 1 2;", f"in {pods};"))
    define_pods(cluster)
    cluster.start()
    (pathlib.Path(cluster.directory) / "admin-password").write_text("secret\n")
    run_shell(cluster, accounts)


def node_info(node):
    token = (node.directory / "troupe-hook" / "token").read_text().strip()
    with contextlib.closing(node.client()) as client:
        return client.request("GET", "/admin/v1/node", None, {"accessToken": token}).json()


def run_documented(cluster, command):
    """A command of the README. `troupe.yml` is a copy in the cluster's directory."""
    words = command.split()
    manifest = pathlib.Path(cluster.directory) / "troupe.yml"
    if words[0] != "kubectl" or words[1] == "exec":
        run_shell(cluster, command)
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


def start_pre_stop_hook(node):
    script = re.search(r"preStop: {exec: {command: \[sh, -c, '(.*)'\]}}", MANIFEST)[1]
    return subprocess.Popen([*node.in_pod, "sh", "-c", script], stdout=subprocess.DEVNULL)


def unverified():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


def probe(node, kind):
    """The status that the kubelet gets."""
    path, port = re.search(kind + r"Probe: {httpGet: {path: (\S+), port: (\d+), scheme: HTTPS}",
                           MANIFEST).groups()
    to = http.client.HTTPSConnection(node.http_host, int(port), timeout=PATIENCE_S,
                                     context=unverified())
    try:
        to.request("GET", path)
        return to.getresponse().status
    finally:
        to.close()


class StatefulSetTest(unittest.TestCase):
    def test_three_pods_become_ready_and_the_last_one_stays_only_in_the_nacos_service(self):
        with Cluster(3) as cluster:
            install(cluster)
            for node in cluster.nodes:
                self.assertEqual(node_info(node)["id"], node.id)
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
            wait_until(lambda: len(node_info(node)["members"]) == size,
                       f"node {node.id} has {size} members")

    def test_the_documented_commands_scale_and_an_outdated_manifest_loses_no_volume(self):
        up, down = (block.splitlines() for block in documented("Scale"))
        with Cluster(3) as cluster:
            manifest = pathlib.Path(cluster.directory) / "troupe.yml"
            manifest.write_text(MANIFEST)
            install(cluster, "0 1 2 3 4")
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
            install(cluster)
            _, following, previous = cluster.nodes
            previous.terminate()
            hook = self.enterContext(start_pre_stop_hook(following))
            self.addCleanup(hook.kill)
            self.assertRaises(subprocess.TimeoutExpired, hook.wait, 2)
            previous.start()
            self.assertEqual(hook.wait(PATIENCE_S), 0)

    def test_the_unchanged_manifest_requires_tls_and_an_account_and_passes_all_probes(self):
        self.assertNotIn("insecure", MANIFEST.lower())
        with Cluster(3) as cluster:
            install(cluster)
            for node in cluster.nodes:
                for kind in ("startup", "liveness", "readiness"):
                    wait_until(lambda: probe(node, kind) == 200, f"the {kind} probe")
                for tls, status in ((None, 400), (unverified(), 403)):
                    with contextlib.closing(Client(8101, host=node.http_host, tls=tls)) as client:
                        self.assertEqual(client.request("GET", "/kv/v1/a").status, status)
                for name in variables_of(cluster):
                    self.assertNotIn(f"{name} is not a setting", node.log.read_text())


if __name__ == "__main__":
    unittest.main()
