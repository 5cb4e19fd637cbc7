"""build: everything that a comparison runs, installed and built."""

import collections
import shutil
import subprocess
import sys

from . import peer_programs

Programs = collections.namedtuple(
    "Programs", "etcd etcd_load trouped troupe_bench troupe_bench_node")

# They install and build for ./run and ./test, too.
SCRIPTS = ("set -u; TROUPE_ROOT=$PWD; "
           ". scripts/say.sh; . scripts/packages.sh; . scripts/build.sh; ")


def shell(root, command):
    """`command` may use the functions of scripts/. What it prints."""
    done = subprocess.run(["bash", "-c", SCRIPTS + command], cwd=root, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, text=True, check=False)
    print(done.stdout, end="", file=sys.stderr)
    if done.returncode != 0:
        raise SystemExit(done.returncode)
    return done.stdout


def install(root, args, package_list):
    """What the list of scripts/ names and this machine lacks. A service that Debian would start is
    none of our business: ours have their own ports."""
    if not args.no_install:
        shell(root, f"install_packages {package_list}")
    elif missing := shell(root, f"missing_packages {package_list}").split():
        raise SystemExit(f"missing packages: {' '.join(missing)}")


def etcd_program(args):
    if args.etcd_program:
        return shutil.which(args.etcd_program) or args.etcd_program
    return args.peers / "etcd" / "etcd"


def build_troupe(root, preset):
    """The server and every program that loads or watches it: bench/programs/troupe_bench.cpp, …"""
    mains = (root / "bench" / "programs").glob("troupe_bench*.cpp")
    loads = sorted(main.stem.replace("_", "-") for main in mains if "actors" not in main.stem)
    shell(root, f"build {preset} trouped {' '.join(loads)}")


def prepare(root, args, etcd=True, troupe=True):
    """Installs and builds what is measured, as far as `args` allow it."""
    apps = root / "build" / args.preset / "apps"
    if etcd and not args.no_build:
        peer_programs.build_etcd(args.peers)
    if troupe and not args.no_build:
        install(root, args, "packages.txt")
        build_troupe(root, args.preset)
    return Programs(etcd_program(args), args.peers / "etcd" / "load",
                    apps / "trouped", apps / "troupe-bench", apps / "troupe-bench-node")


def first_line(command):
    try:
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
                              check=False)
    except OSError:
        return "?"
    return done.stdout.splitlines()[0] if done.stdout else "?"


def commit(root):
    """Ignores changes in docs/ and the READMEs, which bench/all writes."""
    git = ["git", "-C", str(root)]
    is_changed = first_line([*git, "status", "--porcelain", "--", ".", ":!docs",
                             ":!README*.md"]) != "?"
    return first_line([*git, "describe", "--always"]) + ("-dirty" if is_changed else "")


def versions(root, args):
    return {"etcd": first_line([etcd_program(args), "--version"]),
            "go": first_line(["go", "version"]),
            "troupe": commit(root),
            "preset": args.preset}
