"""Certificates for a cluster under test, and where its nodes find them."""

import pathlib
import shutil
import ssl
import subprocess
import tempfile

from ctl import ctl_json

NOWHERE = "127.0.0.1:1"  # creating certificates contacts no node


def openssl(*arguments):
    subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True)


class Authority:
    """A CA created by troupectl, with a certificate for each node of the cluster."""

    def __init__(self, cluster, name="authority"):
        self.directory = pathlib.Path(cluster.directory) / name
        self.file = self.directory / "authority.pem"
        self.issue(cluster.nodes[0].members)

    def issue(self, *arguments):
        ctl_json(NOWHERE, "certificates", str(self.directory), *arguments)

    def files_of(self, node_id):
        return self.directory / f"node-{node_id}.pem", self.directory / f"node-{node_id}.key"

    def expired(self, node_id):
        _, key = self.files_of(node_id)
        old = self.directory / "expired.pem"
        request = self.directory / "request.pem"
        openssl("req", "-new", "-key", key, "-subj", "/CN=old", "-addext",
                "subjectAltName=IP:127.0.0.1", "-out", request)
        # Only `openssl ca` takes past dates in both OpenSSL 3.0 and 3.5.
        with tempfile.TemporaryDirectory() as folder:
            settings, issued = pathlib.Path(folder, "ca.cnf"), pathlib.Path(folder, "issued")
            issued.touch()
            settings.write_text(f"[old]\ndatabase = {issued}\ncopy_extensions = copy\n"
                                "rand_serial = yes\npolicy = names\n"
                                "[names]\ncommonName = supplied\n")
            openssl("ca", "-batch", "-notext", "-config", settings, "-name", "old",
                    "-md", "default", "-outdir", folder, "-in", request,
                    "-cert", self.file, "-keyfile", self.directory / "authority.key", "-out", old,
                    "-startdate", "20200101000000Z", "-enddate", "20200102000000Z")
        return old, key

    def equip(self, node):
        trust(node, self)
        install(node, self.files_of(node.id))


def path_of(node, what):
    return node.directory / f"tls-{node.id}-{what}"


def trust(node, *authorities):
    fresh = path_of(node, "fresh")
    fresh.write_text("".join(one.file.read_text() for one in authorities))
    fresh.replace(path_of(node, "authority"))


def install(node, files):
    for what, file in zip(("certificate", "key"), files):
        shutil.copy(file, path_of(node, what))


def flags_of(node, mode="all"):
    return [f"--tls-mode={mode}", *(f"--tls-{what}={path_of(node, what)}"
                                    for what in ("certificate", "key", "authority"))]


def trusting(*authorities, shows=None):
    """An SSL context for a client; `shows` is its certificate and key."""
    context = ssl.create_default_context(
        cadata="".join(one.file.read_text() for one in authorities))
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    if shows:
        context.load_cert_chain(*shows)
    return context


def secure(cluster, mode="all"):
    """Configures TLS on nodes that have not started yet, and returns their CA."""
    authority = Authority(cluster)
    for node in cluster.nodes:
        authority.equip(node)
        node.flags += flags_of(node, mode)
        node.tls = trusting(authority)
    return authority
