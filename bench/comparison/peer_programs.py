"""peer_programs: builds the systems that Troupe is compared with, from their package registries.

Each has a folder, which the Java peers share. After changing a version here, delete that folder.
"""

import os
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Sequence

BENCH = pathlib.Path(__file__).resolve().parent.parent
RNACOS = "0.8.8"
ETCD = "v3.7.5"
DRAGONBOAT = "v4.0.0-20250723143628-076c7f6497dc"
DRAGONBOAT_MODULE = "github.com/lni/dragonboat/v4"
ETCD_SERVER = "go.etcd.io/etcd/server/v3"
AERON = "1.51.0"
JRAFT = "1.4.1"
JAVA_LOADS = BENCH / "java_loads"
TOOLS = {"go": "Go 1.27", "cargo": "Rust 1.100", "mvn": "Maven 3.10 with Java 25",
         "javac": "Java 25"}


def run(folder: pathlib.Path, tool: str, *arguments: str) -> None:
    if not shutil.which(tool):
        raise SystemExit(f"{tool} is not in PATH; building {folder.name} needs {TOOLS[tool]}")
    folder.mkdir(parents=True, exist_ok=True)
    environment = {**os.environ, "GOWORK": "off"}
    if subprocess.run([tool, *arguments], cwd=folder, env=environment, stdout=sys.stderr,
                      stdin=subprocess.DEVNULL, check=False).returncode != 0:
        raise SystemExit(f"{tool} {arguments[0]} failed; building {folder.name} needs "
                         f"{TOOLS[tool]} and its package registry")


def build_go(folder: pathlib.Path, program: str, package: str) -> None:
    run(folder, "go", "build", "-mod=mod", "-buildvcs=false", "-o", program, package)


def build_go_load(folder: pathlib.Path, source: str, *modules: str, path: str = "load") -> None:
    """Builds bench/SOURCE as FOLDER/load, in a module named `path` that requires `modules`."""
    if not (folder / "go.mod").exists():
        run(folder, "go", "mod", "init", path)
    run(folder, "go", "mod", "edit", "-module", path, "-go", "1.27")
    run(folder, "go", "get", *modules)
    for file in (BENCH / source).glob("*.go"):
        shutil.copy(file, folder)
    build_go(folder, "load", ".")


def build_etcd(peers: pathlib.Path) -> None:
    build_go_load(peers / "etcd", "etcd_load", f"{ETCD_SERVER}@{ETCD}",
                  f"go.etcd.io/etcd/client/v3@{ETCD}")
    build_go(peers / "etcd", "etcd", ETCD_SERVER)


def build_dragonboat(peers: pathlib.Path) -> None:
    """A module below dragonboat's path may import its internal packages."""
    build_go_load(peers / "dragonboat", "dragonboat_load", f"{DRAGONBOAT_MODULE}@{DRAGONBOAT}",
                  path=f"{DRAGONBOAT_MODULE}/load")


def java_class_path(peers: pathlib.Path) -> str:
    return f"{peers / 'java'}:{peers / 'java' / 'lib' / '*'}"


def build_java_loads(peers: pathlib.Path) -> None:
    """Maven writes beside its pom.xml, so it gets a copy."""
    folder = peers / "java"
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copy(JAVA_LOADS / "pom.xml", folder)
    run(folder, "mvn", "--batch-mode", "--quiet", f"-Daeron.version={AERON}",
        f"-Djraft.version={JRAFT}", "-DoutputDirectory=lib", "enforcer:enforce",
        "dependency:copy-dependencies")
    run(folder, "javac", "--release", "25", "-cp", "lib/*", "-d", ".",
        *map(str, JAVA_LOADS.glob("*.java")))


def build_rnacos(peers: pathlib.Path) -> None:
    if not (peers / "rnacos" / "bin" / "rnacos").exists():
        run(peers / "rnacos", "cargo", "install", "rnacos", "--version", RNACOS, "--locked",
            "--root", ".")


def require_conda(installation: pathlib.Path, programs: Sequence[str], packages: Sequence[str],
                  may_install: bool) -> None:
    """Installs `packages` from conda-forge, unless INSTALLATION/bin has all `programs`."""
    if all((installation / "bin" / name).exists() for name in programs):
        return
    if not may_install or not shutil.which("micromamba"):
        raise SystemExit(f"{installation} needs {' and '.join(packages)} from conda-forge; "
                         "to install, put micromamba in PATH and omit --no-install")
    subprocess.run(["micromamba", "create", "--yes", "--prefix", installation, "--channel",
                    "conda-forge", "--override-channels", *packages], stdout=sys.stderr, check=True)


def require_python(installation: pathlib.Path, package: str, may_install: bool) -> None:
    """Creates a virtual environment with `package`, given as NAME==VERSION, unless it exists."""
    if any(installation.glob(f"lib/*/site-packages/{package.partition('=')[0]}")):
        return
    if not may_install:
        raise SystemExit(f"{package} is not installed in {installation}")
    subprocess.run([sys.executable, "-m", "venv", installation], check=True)
    subprocess.run([installation / "bin" / "pip", "install", package], stdout=sys.stderr,
                   check=True)


BUILDERS = {"r-nacos": build_rnacos, "etcd": build_etcd, "dragonboat": build_dragonboat,
            "Aeron Cluster": build_java_loads, "SOFAJRaft": build_java_loads}
