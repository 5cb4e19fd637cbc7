"""The plugins, paths and licences of the portable build. Independent of package formats."""

import json
import pathlib
import shutil
import subprocess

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


def mariadb_plugins(prefix: pathlib.Path) -> list[pathlib.Path]:
    return [prefix / f"lib/mariadb/plugin/{name}.so" for name in PLUGINS]


def remove_prefix(binary: pathlib.Path, prefix: pathlib.Path) -> None:
    # OpenSSL would read its settings and CAs below the prefix, where any user of another machine
    # might create them. Nothing can exist below /dev/null.
    nowhere = b"/dev/null".ljust(len(bytes(prefix)), b"/")
    binary.write_bytes(binary.read_bytes().replace(bytes(prefix), nowhere))
    subprocess.run(["strip", binary], check=True)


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
