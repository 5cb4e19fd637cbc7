"""The public Nacos clients in pinned versions, and the commands that start their drivers.

Downloads are kept in the build directory, so a second run needs no registry.
"""

import os
import pathlib
import shutil
import socket
import subprocess
import sys
import threading

import npm_client
from programs import BUILD

SOURCE = pathlib.Path(__file__).resolve().parent
WHERE = BUILD / "clients"
MAVEN = WHERE / "maven"
TIMEOUT_S = 900
# The drivers are compiled against the newest.
JAVA_NEWEST = "3.3.1"
# Replaces DNS, which does not resolve this host's name to loopback.
HOSTS = WHERE / "hosts"
# Clients keep caches there, which must not reach the next run.
HOME = WHERE / "home"
CLOCK_AHEAD = WHERE / "clock_ahead.so"
# For short-lived JVMs: GC threads, the optimizing compiler and verification do not pay off.
BRIEF = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xverify:none",
         "-XX:+DisplayVMOutputToStderr"]
JAVA = ["java", *BRIEF, "-Xmx1g", f"-Duser.home={HOME}", f"-Djava.io.tmpdir={HOME}",
        f"-Djdk.net.hosts.file={HOSTS}"]
GO_PLACES = {"GOMODCACHE": str(WHERE / "go" / "modules"), "CGO_ENABLED": "0", "GOGC": "400",
             "GOFLAGS": "-modcacherw -buildvcs=false -ldflags=-w"}
TOOLS = {"go": "Go 1.27", "javac": "Java 25", "mvn": "Maven 3.10", "npm": "Node.js 26"}
_maven = threading.Lock()  # Maven does not share its repository with another run.
_folders = {}  # A lock for each folder, because clients that share one install at the same time.


class Unavailable(Exception):
    """The registry that has the client does not answer, or a tool is missing."""


def require(tool):
    if not shutil.which(tool):
        raise Unavailable(f"{tool} is not in PATH; install {TOOLS[tool]}")


def run(command, **settings):
    if command[0] in TOOLS:
        require(command[0])
    try:
        subprocess.run([str(part) for part in command], check=True, timeout=TIMEOUT_S,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **settings)
    except subprocess.CalledProcessError as failure:
        lines = [line for line in failure.stdout.splitlines() if line.strip()]
        # Maven ends with advice that is always the same.
        reason = " ".join([line for line in lines if "ERROR" in line][:3] or lines[-1:])
        raise Unavailable(f"{command[0]}: {reason or failure.returncode}") from None
    except (OSError, subprocess.TimeoutExpired) as failure:
        raise Unavailable(str(failure)) from None


def once(where, what, install):
    """Calls `install` unless `where` already holds `what`. A partial installation is redone."""
    stamp = where / "installed"
    with _folders.setdefault(where, threading.Lock()):
        if stamp.exists() and stamp.read_text(encoding="utf-8") == what:
            return
        shutil.rmtree(where, ignore_errors=True)
        where.mkdir(parents=True)
        install()
        stamp.write_text(what, encoding="utf-8")


def jars(project, name, *settings):
    """The directory with what the pom.xml of `project` asks for."""
    pom = SOURCE / project / "pom.xml"
    where = WHERE / name
    text = "".join(each.read_text(encoding="utf-8") for each in (SOURCE / "pom.xml", pom))
    with _maven:
        once(where, text, lambda: run(
            ["mvn", "-B", "-q", "-f", pom, f"-Dmaven.repo.local={MAVEN}", *settings,
             "enforcer:enforce", "dependency:copy-dependencies", "-DincludeScope=runtime",
             f"-DoutputDirectory={where}"],
            env={**os.environ, "MAVEN_OPTS": " ".join([*BRIEF, os.environ.get("MAVEN_OPTS", "")])}))
    return where


def classes(project, libraries):
    """The directory with the compiled programs of `project`."""
    where = WHERE / f"{project}-classes"
    sources = sorted((SOURCE / project).glob("*.java"))
    text = "".join(each.read_text(encoding="utf-8") for each in (*sources, libraries / "installed"))
    once(where, text, lambda: run(
        ["javac", *(f"-J{flag}" for flag in BRIEF), "-nowarn", "-parameters", "--release", "25",
         "-d", where, "-cp", f"{libraries}/*", *sources]))
    return where


def prepare():
    shutil.rmtree(HOME, ignore_errors=True)
    HOME.mkdir(parents=True)
    HOSTS.write_text(f"127.0.0.1 localhost {socket.gethostname()}\n", encoding="utf-8")
    run(["gcc", "-shared", "-fPIC", "-o", CLOCK_AHEAD, SOURCE / "clock_ahead.c"])


def java(version):
    newest = jars("java", f"java-{JAVA_NEWEST}", f"-Dnacos.version={JAVA_NEWEST}")
    own = jars("java", f"java-{version}", f"-Dnacos.version={version}")
    with _maven:
        compiled = classes("java", newest)
    return [*JAVA, "-cp", f"{compiled}:{own}/*", "Driver"]


def application(project, program, *settings):
    """Builds an application from the sources in its folder."""
    libraries = jars(project, project)
    return [*JAVA, *settings, "-cp", f"{classes(project, libraries)}:{libraries}/*", program]


def spring():
    return application("spring", "shop.Shop")


def dubbo():
    # By default Dubbo probes this host's own address, and adds a stack trace to each log line if it
    # may not. It also reads the same configuration once per service, which the client limits to
    # five times a second unless limitTime allows more.
    return application("dubbo", "shop.DubboDriver", "-Ddubbo.network.interface.ignored=.*",
                       "-Dorg.slf4j.simpleLogger.log.org.apache.dubbo=error", "-DlimitTime=10000")


def go():
    where = WHERE / "go"
    where.mkdir(parents=True, exist_ok=True)
    run(["go", "build", "-o", where / "driver", "."], cwd=SOURCE / "go",
        env={**os.environ, **GO_PLACES})
    return [where / "driver"]


def npm():
    require("npm")
    try:
        return ["node", npm_client.installed() / "driver.js"]
    except (OSError, subprocess.SubprocessError) as failure:
        raise Unavailable(str(failure)) from None


def environment(name, requirements):
    """A Python that has exactly these requirements."""
    where = WHERE / name

    def create():
        run([sys.executable, "-m", "venv", where])
        run([where / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check",
             "--no-compile", "--no-deps", "-r", requirements])

    once(where, requirements.read_text(encoding="utf-8"), create)
    return where / "bin" / "python"


def interpreter(version):
    """A Python that has the client and no other installed packages."""
    shared, own = WHERE / "python", WHERE / f"python-{version}"
    needed = SOURCE / "python" / "requirements.txt"
    pip = [shared / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check",
           "--no-compile", "--no-deps", "--no-build-isolation"]

    def install():
        run([sys.executable, "-m", "venv", shared])
        run([*pip, "setuptools==84.2.1"])  # for source distributions
        run([*pip, "-r", needed])

    once(shared, needed.read_text(encoding="utf-8"), install)
    packages = [f"nacos-sdk-python=={version}"]
    if version.startswith("3."):
        lines = (SOURCE / "python" / "requirements-3.txt").read_text(encoding="utf-8").splitlines()
        packages += [line for line in lines if not line.startswith("#")]
    once(own, " ".join(packages), lambda: run([*pip, "--target", own, *packages]))
    return ["env", f"PYTHONPATH={own}", f"HOME={HOME}", shared / "bin" / "python"]


def python(version):
    return [*interpreter(version), SOURCE / "python" / "driver.py"]
