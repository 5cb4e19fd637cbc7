"""The programs that docs/nacos/clients.md shows, run unchanged except for the nodes' ports."""

import os
import re
import shutil
import subprocess
import tempfile

import installed
from programs import ROOT

PAGE = "docs/nacos/clients.md"
TIMEOUT_S = 120
BLOCK = re.compile(r"^```\w+\n(?:# |// )(\S+)\n(.*?)^```$", re.M | re.S)


def block(name, page=PAGE):
    """The block whose first line is a comment with this name."""
    return dict(BLOCK.findall((ROOT / page).read_text(encoding="utf-8")))[name]


def java_tls(authority):
    return [flag.replace("/etc/troupe/authority.pem", str(authority))
            for flag in block("tls.options").split()]


def make_client_certificate(directory):
    subprocess.run(["sh", "-c", block("client.pem")], cwd=directory, check=True,
                   capture_output=True)


def program(name, cluster):
    text = block(name)
    for shown, node in zip((8101, 8102, 8103), cluster.nodes):
        assert str(shown) in text, f"{name} does not name port {shown}"
        text = text.replace(str(shown), str(node.http_port))
    return text


def output(name, cluster, *command, files=(), **settings):
    """What the program prints, in a directory of its own that has these files, too."""
    with tempfile.TemporaryDirectory(prefix="troupe-manual-") as directory:
        for each in files:
            shutil.copy(each, directory)
        with open(f"{directory}/{name}", "w", encoding="utf-8") as source:
            source.write(program(name, cluster))
        ran = subprocess.run([str(part) for part in command], cwd=directory, text=True,
                             capture_output=True, timeout=TIMEOUT_S, check=False, **settings)
        assert ran.returncode == 0, ran.stderr[-500:]
        return ran.stdout


def java(cluster):
    libraries = installed.WHERE / "java-2.5.2"
    told = output("Carts.java", cluster, *installed.JAVA, "-cp", f"{libraries}/*", "Carts.java")
    assert "8080" in told and "greeting: hello" in told, told


def go(cluster):
    module = [installed.SOURCE / "go" / name for name in ("go.mod", "go.sum")]
    told = output("main.go", cluster, "go", "run", ".", files=module,
                  env={**os.environ, **installed.GO_PLACES})
    assert "8080" in told, told


def python(cluster):
    told = output("carts.py", cluster, *installed.interpreter("3.2.0"), "carts.py")
    assert "8080" in told, told


PROGRAMS = {"java 2.5.2": java, "go 2.3.6": go, "python 3.2.0": python}
