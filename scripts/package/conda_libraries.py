"""Bundles the libraries of the portable build with its programs. Independent of package formats.

auditwheel cannot do this: it always takes libstdc++ from the system, and conda-forge's libraries
need a newer one than old systems have.
"""

import json
import pathlib
import re
import shutil
import subprocess
import sys

GLIBC = re.compile(r"lib(c|m|dl|rt|pthread|resolv|util)\.so|ld-linux")
# Their headers put code into the programs.
HEADER_PACKAGES = {"cli11", "fmt", "jwt-cpp", "libboost-headers", "msgpack-cxx", "nlohmann_json",
                   "spdlog"}
# As in Debian's libmariadb3. The others would add libcurl and Kerberos.
PLUGINS = ("caching_sha2_password", "client_ed25519", "dialog", "mysql_clear_password",
           "sha256_password")
NOTICE = """Troupe is licensed under Apache 2.0; see LICENSE. This package also contains code of CAF
0.17.6 and of the conda-forge packages below. Each has its licence in the folder of its name. Their
recipes, which name their source archives, are at https://github.com/conda-forge.

The libraries in lib/ are linked dynamically, and you may replace them. Only their symbol tables
and built-in search paths were changed. GCC's libraries are under the GPL with the exception in
their folders; see https://www.gnu.org/licenses/gpl-3.0.txt.

"""


def headers(binary: pathlib.Path) -> str:
    return subprocess.check_output(["objdump", "--private-headers", binary], text=True)


def needed_glibc(binary: pathlib.Path) -> int:
    """The minor version, such as 28 for glibc 2.28."""
    text = headers(binary).replace("GLIBC_ABI_DT_RELR", "GLIBC_2.36")
    return max(map(int, re.findall(r"\bGLIBC_2\.(\d+)", text)), default=0)


def mariadb_plugins(prefix: pathlib.Path) -> list[pathlib.Path]:
    return [prefix / f"lib/mariadb/plugin/{name}.so" for name in PLUGINS]


def relocate(binary: pathlib.Path, prefix: pathlib.Path, search_path: str) -> None:
    # OpenSSL would read its settings and CAs below the prefix, where any user of another machine
    # might create them. Nothing can exist below /dev/null.
    nowhere = b"/dev/null".ljust(len(bytes(prefix)), b"/")
    binary.chmod(0o755)
    binary.write_bytes(binary.read_bytes().replace(bytes(prefix), nowhere))
    subprocess.run(["strip", binary], check=True)
    subprocess.run(["patchelf", "--force-rpath", "--set-rpath", search_path, binary], check=True)


def add_libraries(package: pathlib.Path, prefix: pathlib.Path) -> list[pathlib.Path]:
    """Copies all that bin/ and the plugins need, except glibc, into lib/. Returns every binary."""
    binaries = [*package.glob("bin/*"), *package.glob("lib/*/*.so")]
    for binary in binaries:  # the list grows
        for name in re.findall(r"NEEDED +(\S+)", headers(binary)):
            copy = package / "lib" / name
            if GLIBC.match(name) or copy.exists():
                continue
            found = [*prefix.glob(f"lib/{name}"), *prefix.glob(f"lib/mariadb/{name}")]
            if not found:
                sys.exit(f"{binary.name} needs {name}, which is not in {prefix}")
            shutil.copy(found[0], copy)
            binaries.append(copy)
        up = "../" * len(binary.parent.relative_to(package).parts)
        relocate(binary, prefix, f"$ORIGIN/{up}lib")
    return binaries


def write_licences(libraries: pathlib.Path, prefix: pathlib.Path, folder: pathlib.Path) -> None:
    bundled = {f"{parent}/{path.name}" for path in libraries.iterdir()
               for parent in ("lib", "lib/mariadb")}
    shutil.copytree(prefix / "share/licenses/caf", folder / "caf")
    notice = NOTICE
    for path in sorted(prefix.glob("conda-meta/*.json")):
        record = json.loads(path.read_text(encoding="utf-8"))
        name = record["name"]
        if name not in HEADER_PACKAGES and bundled.isdisjoint(record["files"]):
            continue
        notice += f"{name} {record['version']} {record['build']}: {record['license']}\n"
        texts = pathlib.Path(record["extracted_package_dir"], "info/licenses")
        if not texts.is_dir():  # GCC's libraries install theirs
            texts = next((prefix / file).parent for file in record["files"]
                         if file.startswith("share/licenses/"))
        shutil.copytree(texts, folder / name)
    (folder / "NOTICE").write_text(notice, encoding="utf-8")
