"""Packs the programs as a wheel and an npm package, with their libraries.

    server_packages.py DEB OUTPUT             needs the Debian packages that DEB was built with
    server_packages.py BUILD PREFIX OUTPUT    for a portable build, whose libraries are in PREFIX

The tools of requirements.txt must be on the PATH. Both results contain the same files:

    bin/                   the programs, which load their libraries from ../lib
    lib/                   the shared libraries that the manylinux standard does not guarantee
    lib/troupe-mariadb/    libmariadb's plugins; nacos/naming/probes/mysql_probe.cpp loads them
    licenses/              in the wheel, under its .dist-info
"""

import json
import pathlib
import platform
import re
import shutil
import subprocess
import sys
import tempfile

import conda_libraries

HERE = pathlib.Path(__file__).resolve().parent
PROGRAMS = ("trouped", "troupectl", "troupe-simulator")
NPM_PROCESSORS = {"x86_64": "x64", "aarch64": "arm64"}
# A build on Debian 12 must run on Ubuntu 22.04. Others are tagged with whatever they need.
ON_DEBIAN_12 = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"
PLATFORM = f"manylinux_2_35_{platform.machine()}" if ON_DEBIAN_12 else "auto"
SUMMARY = "The Troupe server trouped and its command-line client troupectl"
COMMON_LICENCE = re.compile(r"/usr/share/common-licenses/[\w.+-]*\w")
NOTICE = """Troupe is licensed under Apache 2.0; see LICENSE. This package also contains code of the
Debian packages below. Each has its licence in the file of its name, and common-licenses/ has the
texts that these files refer to. Their source code is at https://snapshot.debian.org/.

The libraries in lib/ are linked dynamically, and you may replace them. Only their names and
library search paths were changed. If this folder has arc4random.c, libcrypt was linked from that
file and Debian's libcrypt.a.

"""


def run(*command: str | pathlib.Path) -> str:
    return subprocess.run(command, check=True, text=True, stdout=subprocess.PIPE).stdout.strip()


def only(folder: pathlib.Path, pattern: str) -> pathlib.Path:
    (found,) = folder.glob(pattern)
    return found


def write_wheel(programs: list[pathlib.Path], plugins: list[pathlib.Path], version: str,
                tree: pathlib.Path) -> None:
    """An unpacked wheel that still needs this system's libraries."""
    package = tree / "troupe_server"
    for folder, files in (("bin", programs), ("lib/troupe-mariadb", plugins)):
        (package / folder).mkdir(parents=True)
        for file in files:
            shutil.copy(file, package / folder)
    shutil.copy(HERE / "troupe_server.py", package / "__init__.py")
    info = tree / f"troupe_server-{version}.dist-info"
    info.mkdir()
    (info / "METADATA").write_text(
        f"Metadata-Version: 2.1\nName: troupe-server\nVersion: {version}\nSummary: {SUMMARY}\n"
        "License: Apache-2.0, and the licences of the libraries in licenses/NOTICE\n")
    (info / "WHEEL").write_text("Wheel-Version: 1.0\nGenerator: troupe\nRoot-Is-Purelib: false\n"
                                f"Tag: py3-none-linux_{platform.machine()}\n")
    # Not files in .data/scripts: auditwheel's launchers for those fail after pip install --user.
    (info / "entry_points.txt").write_text(
        "[console_scripts]\n"
        + "".join(f"{name} = troupe_server:{name.replace('-', '_')}\n" for name in PROGRAMS))


def link_libcrypt(folder: pathlib.Path) -> None:
    """Debian's libcrypt, without its one call that needs glibc 2.36.

    The packages cannot use the system's instead: manylinux does not guarantee a libcrypt.so.1.
    """
    exports = folder / "libcrypt.map"
    exports.write_text("XCRYPT_2.0 { global: crypt*; local: *; };\n")
    run("gcc", "-O2", "-fPIC", "-shared", "-s", "-o", folder / "libcrypt.so.1",
        HERE / "arc4random.c", "-Wl,--whole-archive,-l:libcrypt.a,--no-whole-archive",
        f"-Wl,-soname,libcrypt.so.1,--version-script,{exports},-z,defs,-z,now")


def add_libraries(tree: pathlib.Path, work: pathlib.Path) -> pathlib.Path:
    """Returns another unpacked wheel, tagged with the oldest systems that can run it."""
    run("wheel", "pack", tree, "--dest-dir", work)
    if ON_DEBIAN_12:
        link_libcrypt(work)
    try:
        run("env", f"AUDITWHEEL_LD_LIBRARY_PATH={work}", "auditwheel", "repair", "--plat", PLATFORM,
            "--lib-sdir", "/lib", "--zip-compression-level", "0",
            "--wheel-dir", work / "repaired", only(work, "*.whl"))
    except subprocess.CalledProcessError:
        sys.exit(f"cannot pack the server for the platform {PLATFORM}. If symbols are too recent, "
                 "`objdump -p` shows the versions that each program and library needs.")
    run("wheel", "unpack", only(work / "repaired", "*.whl"), "--dest", work / "unpacked")
    return only(work / "unpacked", "*")


def debian_package_of(library: pathlib.Path) -> str:
    name = re.sub(r"-[0-9a-f]{8}\.", ".", library.name, count=1)  # auditwheel adds a hash
    multiarch = run("dpkg-architecture", "--query", "DEB_HOST_MULTIARCH")
    return run("dpkg-query", "--search", f"*/lib/{multiarch}/{name}").split(":")[0]


def write_licences(root: pathlib.Path, libraries: pathlib.Path, folder: pathlib.Path) -> None:
    documents = root / "usr/share/doc/troupe"
    packages = {path.name for path in (documents / "licenses").iterdir()}
    packages |= {debian_package_of(path) for path in libraries.iterdir() if path.is_file()}
    (folder / "common-licenses").mkdir(parents=True)
    shutil.copy(documents / "LICENSE", folder)
    if ON_DEBIAN_12:
        shutil.copy(HERE / "arc4random.c", folder)
    for package in packages:
        text = pathlib.Path("/usr/share/doc", package, "copyright").read_text(encoding="utf-8")
        (folder / package).write_text(text, encoding="utf-8")
        for common in map(pathlib.Path, COMMON_LICENCE.findall(text)):
            if common.is_file():
                shutil.copy(common, folder / "common-licenses")
    sources = run("dpkg-query", "--show", "--showformat",
                  "${Package}: source package ${source:Package} ${source:Version}\n", *packages)
    (folder / "NOTICE").write_text(f"{NOTICE}{sources}\n")


def pack_for_npm(wheel: pathlib.Path, version: str, folder: pathlib.Path) -> pathlib.Path:
    info = only(wheel, "*.dist-info")
    for source in (wheel / "troupe_server/bin", wheel / "troupe_server/lib", info / "licenses"):
        shutil.copytree(source, folder / source.name)
    glibc = min(map(int, re.findall(r"manylinux_2_(\d+)", (info / "WHEEL").read_text())))
    processor = NPM_PROCESSORS[platform.machine()]
    (folder / "package.json").write_text(json.dumps({
        "name": "troupe-server", "version": version, "private": True,
        "description": f"{SUMMARY}, for glibc 2.{glibc} or later",
        "license": "SEE LICENSE IN licenses/NOTICE",
        "os": ["linux"], "cpu": [processor], "libc": ["glibc"],
        "bin": {name: f"bin/{name}" for name in PROGRAMS}}, indent=2) + "\n")
    run("npm", "pack", folder, "--pack-destination", folder)
    return only(folder, "*.tgz").rename(folder / f"troupe-server-{version}-linux-{processor}.tgz")


def wheel_from_debian(deb: pathlib.Path, work: pathlib.Path) -> tuple[pathlib.Path, str]:
    """The unpacked wheel and its version."""
    version = run("dpkg-deb", "--field", deb, "Version")
    root = work / "debian"
    run("dpkg-deb", "--extract", deb, root)
    plugins = re.findall(r".*/plugin/\w+\.so$", run("dpkg-query", "--listfiles", "libmariadb3"),
                         re.M)
    write_wheel([*root.glob("usr/bin/*")], [*map(pathlib.Path, plugins)], version, work / "wheel")
    wheel = add_libraries(work / "wheel", work)
    write_licences(root, wheel / "troupe_server/lib", only(wheel, "*.dist-info") / "licenses")
    return wheel, version


def wheel_from_portable(build: pathlib.Path, prefix: pathlib.Path,
                        work: pathlib.Path) -> tuple[pathlib.Path, str]:
    """The unpacked wheel, tagged with the newest glibc that any binary needs, and its version."""
    (version,) = re.findall(r"^CMAKE_PROJECT_VERSION:\w+=(.*)",
                            (build / "CMakeCache.txt").read_text(), re.M)
    wheel = work / "wheel"
    write_wheel([build / "apps" / name for name in PROGRAMS],
                conda_libraries.mariadb_plugins(prefix), version, wheel)
    binaries = conda_libraries.add_libraries(wheel / "troupe_server", prefix)
    glibc = max(map(conda_libraries.needed_glibc, binaries))
    info = only(wheel, "*.dist-info")
    tagged = (info / "WHEEL").read_text().replace("-linux_", f"-manylinux_2_{glibc}_")
    (info / "WHEEL").write_text(tagged)
    conda_libraries.write_licences(wheel / "troupe_server/lib", prefix, info / "licenses")
    shutil.copy(HERE.parents[1] / "LICENSE", info / "licenses")
    return wheel, version


def main() -> None:
    built, *prefix, output = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    with tempfile.TemporaryDirectory() as temporary:
        work = pathlib.Path(temporary)
        wheel, version = (wheel_from_portable(built, prefix[0], work) if prefix
                          else wheel_from_debian(built, work))
        run("wheel", "pack", wheel, "--dest-dir", output)
        shutil.move(pack_for_npm(wheel, version, work / "npm"), output)


if __name__ == "__main__":
    main()
