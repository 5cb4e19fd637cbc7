"""The Java client behind nginx, which runs the configurations of the manual."""

import contextlib
import pathlib
import re
import subprocess
import tempfile

import guarded
import installed
import manual
import tls_files
from client_walk import Connection
from cluster import GRPC_OFFSET, LOOPBACK, free_port
from driven import Driven
from programs import ROOT
from waiting import wait_until
from walk import START_S, Walk, instance, same, step, within

PAGE = "docs/how-to/deploy.md"
UNPACKED = ROOT / "build" / "nginx"  # by scripts/clients.sh
NGINX = UNPACKED / "usr" / "sbin" / "nginx"
PLAIN, TLS = 8848, 8443  # the HTTP ports in the manual
DECLARED = "127.0.0.9"  # connections come from 127.0.0.1
# The manual relies on the package's directories, which only root may write.
OWN_FILES = "access_log off; " + " ".join(
    f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))


def install_with_nginx():
    if not NGINX.exists():
        raise installed.Unavailable(f"{NGINX} is missing; ./test clients unpacks it")
    java, *rest = installed.java("2.5.2")
    return [java, f"-Dcom.alibaba.nacos.client.local.ip={DECLARED}", *rest]


def configuration(name, node, ports, certificate, key):
    """The manual's block with the addresses and paths of this test; `node` stands for all three."""
    text = manual.block(name, PAGE)
    text = re.sub(r"listen (\d+)", lambda found: f"listen {LOOPBACK}:{ports[int(found[1])]}", text)
    text = re.sub(r"192\.0\.2\.\d:(\d+)",
                  lambda found: f"{LOOPBACK}:{node.http_port + int(found[1]) - 8101}", text)
    for shown, own in (("/usr/lib", f"{UNPACKED}/usr/lib"), ("http {", f"http {{ {OWN_FILES}"),
                       ("/etc/nginx/proxy.pem", certificate), ("/etc/nginx/proxy.key", key)):
        text = text.replace(shown, str(own))
    return text


@contextlib.contextmanager
def nginx(name, node, authority):
    """Yields the ports that replace those of the manual."""
    ports = {PLAIN: free_port(), TLS: free_port()}
    ports.update({shown + GRPC_OFFSET: own + GRPC_OFFSET for shown, own in ports.items()})
    with tempfile.TemporaryDirectory(prefix="troupe-nginx-") as directory:
        path, log = pathlib.Path(directory) / "nginx.conf", pathlib.Path(directory) / "error.log"
        path.write_text(configuration(name, node, ports, *authority.files_of(node.id)))
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", NGINX, "-p", directory, "-c", path, "-e", log,
             "-g", f"daemon off; master_process off; pid nginx.pid; error_log {log};"])
        try:
            # nginx writes this file after it has opened all its ports.
            wait_until(lambda: process.poll() is not None or (path.parent / "nginx.pid").exists(),
                       "nginx starts")
            assert process.poll() is None, log.read_text()
            yield ports
        finally:
            process.kill()
            process.wait()


class NginxWalk(Walk):
    def launch(self):
        self.open, self.secured = (self.enter_context(guarded.Guarded()) for _ in range(2))
        self.authority = tls_files.secure(self.secured)
        self.open.start()
        self.secured.start()
        java, *rest = self.command
        self.plain_client = self.start(Driven(self.command, START_S))
        # Java's TLS settings are for the whole process.
        self.tls_client = self.start(
            Driven([java, *manual.java_tls(self.authority.file), *rest], START_S))

    def uses(self, name, cluster, client, address):
        """Signs in, and uses configurations, a beta release and instances, with their pushes."""
        def publish(content, **beta):
            with contextlib.closing(cluster.nodes[0].client()) as direct:
                target = f"/nacos/v1/cs/configs?dataId={name}&group=DEFAULT_GROUP&content={content}"
                answer = direct.request("POST", target, None,
                                        {"accessToken": cluster.token, **beta})
            same(answer.body, b"true")

        def receives(content):
            within(5, lambda: content in one.contents_received(name), f"receives {content!r}")

        one = Connection(client, name, address, **guarded.AS_ADMINISTRATOR)
        one.call("watch", dataId=name)
        same(one.call("publish", dataId=name, content="all"), True)
        receives("all")
        publish("proxy", betaIps=LOOPBACK)
        same(one.call("get", dataId=name), "all")
        publish("beta", betaIps=DECLARED)
        receives("beta")
        listeners = cluster.administer("GET", "/nacos/v1/cs/configs/listener", dataId=name,
                                       group="DEFAULT_GROUP").json()
        same(list(listeners["lisentersGroupkeyStatus"]), [DECLARED])
        one.call("subscribe", service=name)
        one.call("register_all", service=name, instances=[
            instance(80, metadata={"protocol": each}) for each in ("dubbo", "tri")])
        within(2, lambda: one.hosts_received(name) == [80, 80], "receives both instances")
        one.call("close")

    @step("without TLS: signs in, gets its beta release, registers and receives pushes")
    def without_tls(self):
        with nginx("nginx.conf", self.open.nodes[0], self.authority) as ports:
            self.uses("plain", self.open, self.plain_client, f"{LOOPBACK}:{ports[PLAIN]}")

    @step("the same with TLS up to nginx")
    def tls_to_nginx(self):
        with nginx("nginx.conf", self.open.nodes[0], self.authority) as ports:
            self.uses("ended", self.open, self.tls_client, f"https://{LOOPBACK}:{ports[TLS]}")

    @step("the same with TLS through nginx, up to the node")
    def tls_to_the_node(self):
        with nginx("passthrough.conf", self.secured.nodes[0], self.authority) as ports:
            self.uses("passed", self.secured, self.tls_client, f"https://{LOOPBACK}:{ports[PLAIN]}")
