"""Packs the programs as a wheel and an npm package, with their libraries.

    server_packages.py DEB OUTPUT             needs the Debian packages that DEB was built with
    server_packages.py BUILD PREFIX OUTPUT    for a portable build, whose libraries are in PREFIX

patchelf and the tools of requirements.txt must be on the PATH. Both results have these files:

    bin/                   the programs, which load their libraries from ../lib
    lib/                   all the shared libraries that they need, except glibc
    lib/troupe-mariadb/    libmariadb's plugins; nacos/naming/probes/mysql_probe.cpp loads them
    licenses/              in the wheel, under its .dist-info

auditwheel cannot do this: it always takes libstdc++ from the system, whose copy may be too old.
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
GLIBC = re.compile(r"lib(c|m|dl|rt|pthread|resolv|util)\.so|ld-linux")
# A build on Debian 12 must run on Ubuntu 22.04. Others are tagged with whatever they need.
ON_DEBIAN_12 = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"
UBUNTU_22_GLIBC = 35
SUMMARY = "The Troupe server trouped and its command-line client troupectl"
COMMON_LICENCE = re.compile(r"/usr/share/common-licenses/[\w.+-]*\w")
NOTICE = """Troupe is licensed under Apache 2.0; see LICENSE. This package also contains GCC's
runtime libraries, see gcc-runtime, and code of the Debian packages below. Each has its licence in
the file of its name, and common-licenses/ has the texts that these files refer to. The source code
of the Debian packages is at https://snapshot.debian.org/.

The libraries in lib/ are linked dynamically, and you may replace them. Only the search paths of
Debian's libraries were changed. If this folder has arc4random.c, libcrypt was linked from that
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
    # Not files in .data/scripts, whose path to the libraries depends on how pip installs them.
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


def add_libraries(wheel: pathlib.Path, folders: list[pathlib.Path]) -> list[pathlib.Path]:
    """Copies each needed library from the first folder that has it. Returns every binary."""
    package = wheel / "troupe_server"
    binaries = [*package.glob("bin/*"), *package.glob("lib/*/*.so")]
    for binary in binaries:  # the list grows
        binary.chmod(0o755)
        for name in run("patchelf", "--print-needed", binary).split():
            copy = package / "lib" / name
            if GLIBC.match(name) or copy.exists():
                continue
            found = [folder / name for folder in folders if (folder / name).exists()]
            if not found:
                sys.exit(f"{binary.name} needs {name}, which is in none of "
                         + ", ".join(map(str, folders)))
            shutil.copy(found[0], copy)
            binaries.append(copy)
    return binaries


def set_search_paths(wheel: pathlib.Path, binaries: list[pathlib.Path]) -> None:
    for binary in binaries:
        path = (wheel / "troupe_server/lib").relative_to(binary.parent, walk_up=True)
        run("patchelf", "--force-rpath", "--set-rpath", f"$ORIGIN/{path}", binary)


def needed_glibc(binary: pathlib.Path) -> int:
    """The minor version, such as 28 for glibc 2.28."""
    text = run("objdump", "--private-headers", binary).replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36")
    return max(map(int, re.findall(r"\bGLIBC_2\.(\d+)", text)), default=0)


def add_tag(wheel: pathlib.Path, binaries: list[pathlib.Path]) -> None:
    """Tags the wheel with the newest glibc that any binary needs."""
    newest = max(binaries, key=needed_glibc)
    glibc = needed_glibc(newest)
    if ON_DEBIAN_12 and glibc > UBUNTU_22_GLIBC:
        sys.exit(f"{newest.name} needs glibc 2.{glibc}, but the server must run with "
                 f"2.{UBUNTU_22_GLIBC}; `objdump -T` shows the version of each symbol")
    file = only(wheel, "*.dist-info") / "WHEEL"
    file.write_text(file.read_text().replace("-linux_", f"-manylinux_2_{glibc}_"))


def debian_libraries() -> pathlib.Path:
    return pathlib.Path("/usr/lib", run("dpkg-architecture", "--query", "DEB_HOST_MULTIARCH"))


def write_licences(root: pathlib.Path, libraries: pathlib.Path, folder: pathlib.Path) -> None:
    documents = root / "usr/share/doc/troupe"
    shutil.copytree(documents / "licenses", folder)
    packages = {path.name for path in folder.iterdir()} - {"gcc-runtime"}
    for library in libraries.glob("*.so*"):
        if not (root / "usr/lib/troupe" / library.name).exists():
            pattern = f"*/lib/{debian_libraries().name}/{library.name}"
            packages.add(run("dpkg-query", "--search", pattern).split(":")[0])
    for package in packages:
        shutil.copy(f"/usr/share/doc/{package}/copyright", folder / package)
    texts = "".join(path.read_text(encoding="utf-8") for path in folder.iterdir())
    (folder / "common-licenses").mkdir()
    for common in map(pathlib.Path, set(COMMON_LICENCE.findall(texts))):
        if common.is_file():
            shutil.copy(common, folder / "common-licenses")
    shutil.copy(documents / "LICENSE", folder)
    if ON_DEBIAN_12:
        shutil.copy(HERE / "arc4random.c", folder)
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
    root, wheel = work / "debian", work / "wheel"
    run("dpkg-deb", "--extract", deb, root)
    plugins = re.findall(r".*/plugin/\w+\.so$", run("dpkg-query", "--listfiles", "libmariadb3"),
                         re.M)
    write_wheel([*root.glob("usr/bin/*")], [*map(pathlib.Path, plugins)], version, wheel)
    if ON_DEBIAN_12:
        link_libcrypt(work)
    binaries = add_libraries(wheel, [work, root / "usr/lib/troupe", debian_libraries()])
    set_search_paths(wheel, binaries)
    add_tag(wheel, binaries)
    write_licences(root, wheel / "troupe_server/lib", only(wheel, "*.dist-info") / "licenses")
    return wheel, version


def wheel_from_portable(build: pathlib.Path, prefix: pathlib.Path,
                        work: pathlib.Path) -> tuple[pathlib.Path, str]:
    """The unpacked wheel and its version."""
    (version,) = re.findall(r"^CMAKE_PROJECT_VERSION:\w+=(.*)",
                            (build / "CMakeCache.txt").read_text(), re.M)
    wheel = work / "wheel"
    write_wheel([build / "apps" / name for name in PROGRAMS],
                conda_libraries.mariadb_plugins(prefix), version, wheel)
    binaries = add_libraries(wheel, [prefix / "lib", prefix / "lib/mariadb"])
    for binary in binaries:
        conda_libraries.remove_prefix(binary, prefix)
    set_search_paths(wheel, binaries)
    add_tag(wheel, binaries)
    info = only(wheel, "*.dist-info")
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
